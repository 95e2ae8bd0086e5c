//! `DescribeConfigs` of topics, brokers and groups.

use std::collections::HashSet;

use chronik_acl::Operation;
use futures::FutureExt;
use kafka_protocol::{
    messages::{
        DescribeConfigsRequest, DescribeConfigsResponse,
        describe_configs_request::DescribeConfigsResource,
        describe_configs_response::{
            DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym,
        },
    },
    protocol::StrBytes,
};

use super::{
    super::backend::{Backend, ConfigEntry, ConfigResource, Failure},
    Call, Pending,
    config_resource::{BROKER, config_resource, judge},
    each_once, failed, next_result, text,
    topic_lookup::check_name,
};

/// The parts of each entry that the client requests.
#[derive(Clone, Copy)]
struct Detail {
    synonyms: bool,
    documentation: bool,
    /// The response has types from version 3 on (KIP-569).
    types: bool,
}

pub(super) fn start<B: Backend>(call: &Call<B>, request: DescribeConfigsRequest) -> Pending {
    let detail = Detail {
        synonyms: request.include_synonyms,
        documentation: request.include_documentation,
        types: call.version() >= 3,
    };
    // `1`, `01` and `+1` are the same broker.
    let name = |requested: &DescribeConfigsResource| {
        let broker =
            requested.resource_name.parse::<i32>().ok().filter(|_| requested.resource_type == BROKER);
        (requested.resource_type, broker.ok_or_else(|| requested.resource_name.clone()))
    };
    let requested = each_once(request.resources, name);
    let known: Vec<Result<ConfigResource, Failure>> = requested
        .iter()
        .map(|requested| {
            let resource = config_resource(requested.resource_type, &requested.resource_name)?;
            judge(&call.rights, Operation::DescribeConfigs, &resource)?;
            if let ConfigResource::Topic(name) = &resource {
                check_name(name)?;
            }
            Ok(resource)
        })
        .collect();
    let sound = known.iter().filter_map(|resource| resource.as_ref().ok().cloned()).collect();
    let described = call.node().describe_configs(sound);
    call.respond_confirmed(described.map(move |described| {
        let mut described = described.into_iter();
        let results = requested.into_iter().zip(known).map(|(requested, known)| {
            let entries = known.and_then(|_| next_result(&mut described));
            respond(detail, requested, entries)
        });
        DescribeConfigsResponse::default().with_results(results.collect())
    }))
}

fn respond(
    detail: Detail,
    requested: DescribeConfigsResource,
    entries: Result<Vec<ConfigEntry>, Failure>,
) -> DescribeConfigsResult {
    let result = DescribeConfigsResult::default()
        .with_resource_type(requested.resource_type)
        .with_resource_name(requested.resource_name);
    match entries {
        Err(failure) => {
            let (code, message) = failed(failure);
            result.with_error_code(code).with_error_message(message)
        }
        Ok(entries) => {
            // Null or an empty list requests all keys.
            let keys: HashSet<StrBytes> =
                requested.configuration_keys.unwrap_or_default().into_iter().collect();
            let wanted = |entry: &ConfigEntry| keys.is_empty() || keys.contains(entry.name.as_bytes());
            let entries = entries.into_iter().filter(wanted).map(|entry| respond_entry(detail, entry));
            result.with_configs(entries.collect())
        }
    }
}

fn respond_entry(detail: Detail, entry: ConfigEntry) -> DescribeConfigsResourceResult {
    let shown = |value: Option<String>| value.filter(|_| !entry.sensitive).map(text);
    let synonyms = entry.synonyms.into_iter().filter(|_| detail.synonyms).map(|(name, value, source)| {
        DescribeConfigsSynonym::default()
            .with_name(text(name))
            .with_value(shown(value))
            .with_source(source as i8)
    });
    DescribeConfigsResourceResult::default()
        .with_synonyms(synonyms.collect())
        .with_name(text(entry.name))
        .with_value(shown(entry.value))
        .with_read_only(entry.read_only)
        .with_config_source(entry.source as i8)
        .with_is_sensitive(entry.sensitive)
        .with_config_type(if detail.types { entry.kind as i8 } else { 0 })
        .with_documentation(entry.documentation.filter(|_| detail.documentation).map(text))
}
