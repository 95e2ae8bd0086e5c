//! `IncrementalAlterConfigs` (KIP-339), and `AlterConfigs`, with which older clients replace whole
//! configurations.

use std::collections::HashSet;

use chronik_acl::Operation;
use futures::{FutureExt, future::BoxFuture};
use kafka_protocol::{
    error::ResponseError,
    messages::{
        AlterConfigsRequest, AlterConfigsResponse, IncrementalAlterConfigsRequest,
        IncrementalAlterConfigsResponse, alter_configs_request, alter_configs_response,
        incremental_alter_configs_request, incremental_alter_configs_response,
    },
    protocol::StrBytes,
};

use super::{
    super::{
        backend::{AlterConfig, Backend, ConfigChange, ConfigOp, ConfigResource, Failure},
        rights::Rights,
    },
    Call, Pending,
    config_resource::{config_resource, judge},
    each_once, failed, invalid, next_result, repeated,
    topic_lookup::check_name,
};

/// A resource, by its type and name on the wire, and the change of its configuration.
struct ResourceChange {
    kind: i8,
    name: StrBytes,
    change: Result<ConfigChange, Failure>,
}

/// The result for one resource.
struct ResourceResult {
    kind: i8,
    name: StrBytes,
    result: Result<(), Failure>,
}

pub(super) fn incremental<B: Backend>(call: &Call<B>, request: IncrementalAlterConfigsRequest) -> Pending {
    let requested = request.resources.into_iter().map(|resource| ResourceChange {
        kind: resource.resource_type,
        name: resource.resource_name,
        change: operations(resource.configs),
    });
    let altered = alter(call, requested.collect(), request.validate_only);
    call.respond_confirmed(altered.map(|altered| {
        let responses = altered.into_iter().map(|ResourceResult { kind, name, result }| {
            let (code, message) = result.map_or_else(failed, |()| (0, None));
            incremental_alter_configs_response::AlterConfigsResourceResponse::default()
                .with_resource_type(kind)
                .with_resource_name(name)
                .with_error_code(code)
                .with_error_message(message)
        });
        IncrementalAlterConfigsResponse::default().with_responses(responses.collect())
    }))
}

pub(super) fn replacing<B: Backend>(call: &Call<B>, request: AlterConfigsRequest) -> Pending {
    let requested = request.resources.into_iter().map(|resource| ResourceChange {
        kind: resource.resource_type,
        name: resource.resource_name,
        change: entries(resource.configs),
    });
    let altered = alter(call, requested.collect(), request.validate_only);
    call.respond_confirmed(altered.map(|altered| {
        let responses = altered.into_iter().map(|ResourceResult { kind, name, result }| {
            let (code, message) = result.map_or_else(failed, |()| (0, None));
            alter_configs_response::AlterConfigsResourceResponse::default()
                .with_resource_type(kind)
                .with_resource_name(name)
                .with_error_code(code)
                .with_error_message(message)
        });
        AlterConfigsResponse::default().with_responses(responses.collect())
    }))
}

/// Passes the valid changes to the node. A resource that is named more than once gets a single response, an
/// error.
fn alter<B: Backend>(
    call: &Call<B>,
    requested: Vec<ResourceChange>,
    validate_only: bool,
) -> BoxFuture<'static, Vec<ResourceResult>> {
    let twice = repeated(requested.iter().map(|requested| (requested.kind, requested.name.clone())));
    let mut changes = Vec::new();
    let mut checked = Vec::with_capacity(requested.len());
    for ResourceChange { kind, name, change } in
        each_once(requested, |requested| (requested.kind, requested.name.clone()))
    {
        let change = if twice.contains(&(kind, name.clone())) {
            Err(invalid("each resource must appear at most once"))
        } else {
            to_make(&call.rights, kind, &name, change)
        };
        let submitted = change.map(|change| change.map(|change| changes.push(change)));
        checked.push((kind, name, submitted));
    }
    let altered = call.node().alter_configs(call.identity(), changes, validate_only);
    let respond = move |altered: Vec<Result<(), Failure>>| {
        let mut altered = altered.into_iter();
        let results = checked.into_iter().map(|(kind, name, submitted)| {
            let result =
                submitted.and_then(|requested| requested.map_or(Ok(()), |()| next_result(&mut altered)));
            ResourceResult { kind, name, result }
        });
        results.collect()
    };
    altered.map(respond).boxed()
}

/// Whether a change of a group's settings names a dead-letter topic, or has records copied to it.
fn directs_records(change: &ConfigChange) -> bool {
    let directs = |name: &str, value: &str| match name {
        "errors.deadletterqueue.topic.name" => !value.is_empty(),
        "errors.deadletterqueue.copy.record.enable" => !value.eq_ignore_ascii_case("false"),
        _ => false,
    };
    match change {
        ConfigChange::Replace(values) => values.iter().any(|(name, value)| directs(name, value)),
        ConfigChange::Incremental(operations) => operations.iter().any(|(name, operation)| match operation {
            ConfigOp::Set(value) | ConfigOp::Append(value) => directs(name, value),
            ConfigOp::Delete | ConfigOp::Subtract(_) => false,
        }),
    }
}

/// Returns the change that the node shall make, or `None` if there is nothing to do. As in Kafka, every
/// client learns that the form of its request is wrong. Other errors are only for clients that may alter the
/// configuration.
fn to_make(
    rights: &Rights,
    kind: i8,
    name: &str,
    change: Result<ConfigChange, Failure>,
) -> Result<Option<AlterConfig>, Failure> {
    let resource = config_resource(kind, name)?;
    if !matches!(&change, Err(failure) if failure.error == ResponseError::InvalidRequest) {
        judge(rights, Operation::AlterConfigs, &resource)?;
    }
    match &resource {
        ConfigResource::Topic(name) if name.is_empty() => {
            return Err(invalid("the topic name is empty; the defaults of topics are broker settings"));
        }
        ConfigResource::Topic(name) => check_name(name)?,
        _ => {}
    }
    let change = change?;
    if matches!(resource, ConfigResource::Group(_))
        && directs_records(&change)
        && !rights.key_may_direct_records()
    {
        let message = "with ACLs, a key needs records:read and records:write to configure dead letters";
        return Err(Failure::new(ResponseError::GroupAuthorizationFailed, message));
    }
    let nothing = matches!(&change, ConfigChange::Incremental(operations) if operations.is_empty());
    Ok((!nothing).then_some(AlterConfig { resource, change }))
}

fn operations(
    configs: Vec<incremental_alter_configs_request::AlterableConfig>,
) -> Result<ConfigChange, Failure> {
    /// Codes of `AlterConfigOp.OpType`.
    const SET: i8 = 0;
    const DELETE: i8 = 1;
    const APPEND: i8 = 2;
    const SUBTRACT: i8 = 3;
    check_keys(configs.iter().map(|config| &config.name))?;
    let mut operations = Vec::with_capacity(configs.len());
    for config in configs {
        let name = config.name.to_string();
        let value = || value_of(&config.name, config.value.clone());
        let operation = match config.config_operation {
            SET => ConfigOp::Set(value()?),
            DELETE => ConfigOp::Delete,
            APPEND => ConfigOp::Append(value()?),
            SUBTRACT => ConfigOp::Subtract(value()?),
            other => {
                return Err(invalid(&format!("unknown operation {other} on '{name}': expected 0 to 3")));
            }
        };
        operations.push((name, operation));
    }
    Ok(ConfigChange::Incremental(operations))
}

fn entries(configs: Vec<alter_configs_request::AlterableConfig>) -> Result<ConfigChange, Failure> {
    check_keys(configs.iter().map(|config| &config.name))?;
    let entries = configs
        .into_iter()
        .map(|config| Ok((config.name.to_string(), value_of(&config.name, config.value)?)));
    entries.collect::<Result<_, _>>().map(ConfigChange::Replace)
}

fn check_keys<'a>(names: impl Iterator<Item = &'a StrBytes>) -> Result<(), Failure> {
    let mut seen = HashSet::new();
    for name in names {
        if !seen.insert(name) {
            return Err(invalid(&format!("duplicate key '{name}': specify each key once")));
        }
    }
    Ok(())
}

fn value_of(name: &str, value: Option<StrBytes>) -> Result<String, Failure> {
    let value = value.ok_or_else(|| invalid(&format!("'{name}' cannot be null: delete it instead")))?;
    Ok(value.to_string())
}
