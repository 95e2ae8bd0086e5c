//! Reads the source's topic and broker settings, ACLs, quotas and user names.

use std::collections::{BTreeMap, BTreeSet};

use chronik_acl::{Binding, Protection, WireBinding};
use chronik_quota::{Entity, QuotaChange, Quotas};
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::{
    DescribeAclsRequest, DescribeClientQuotasRequest, DescribeConfigsRequest,
    DescribeUserScramCredentialsRequest,
};

use super::{Source, SourceError, SourceFuture, text};
use crate::not_copied;
use crate::omission::{Omission, Resource};

/// The resource type of topics in `DescribeConfigs`, and the source of a setting that is made on the topic.
const TOPIC: i8 = 2;
const SET_ON_TOPIC: i8 = 1;
/// The resource type of brokers.
const BROKER: i8 = 4;
/// Matches everything, in filters for ACLs.
const ANY: i8 = 1;

/// A setting of a topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Setting {
    /// Its name.
    pub name: String,
    /// The value in force.
    pub value: String,
    /// Whether it is set on the topic, and not a default.
    pub is_override: bool,
}

impl Source {
    /// Returns the settings of those of these topics that the source describes.
    pub fn settings<'a>(&'a self, topics: &'a [&'a str]) -> SourceFuture<'a, BTreeMap<String, Vec<Setting>>> {
        Box::pin(async move {
            let resource = |name: &&str| {
                DescribeConfigsResource::default()
                    .with_resource_type(TOPIC)
                    .with_resource_name(text(name))
                    .with_configuration_keys(None)
            };
            let request = |version| {
                (
                    version,
                    DescribeConfigsRequest::default().with_resources(topics.iter().map(resource).collect()),
                )
            };
            let results = match self.call_any(request).await {
                Err(error) if error.is_refusal => Vec::new(),
                response => response?.results,
            };
            let mut described = BTreeMap::new();
            for result in results.iter().filter(|result| result.error_code == 0) {
                let settings = result.configs.iter().filter_map(|config| {
                    let (name, value) = (config.name.to_string(), config.value.as_ref()?.to_string());
                    Some(Setting { name, value, is_override: config.config_source == SET_ON_TOPIC })
                });
                described.insert(result.resource_name.to_string(), settings.collect());
            }
            Ok(described)
        })
    }

    /// Returns the values of those of these settings that a broker reports.
    pub fn broker_settings<'a>(
        &'a self,
        broker: i32,
        names: &'a [&'a str],
    ) -> SourceFuture<'a, BTreeMap<String, String>> {
        Box::pin(async move {
            let resource = DescribeConfigsResource::default()
                .with_resource_type(BROKER)
                .with_resource_name(text(&broker.to_string()))
                .with_configuration_keys(Some(names.iter().copied().map(text).collect()));
            let request = DescribeConfigsRequest::default().with_resources(vec![resource]);
            let response = self.call(broker, |version| (version, request.clone())).await?;
            let result = response.results.first().ok_or_else(|| SourceError::new("the response is empty"))?;
            SourceError::check(result.error_code)?;
            let settings = result
                .configs
                .iter()
                .filter_map(|config| Some((config.name.to_string(), config.value.as_ref()?.to_string())));
            Ok(settings.collect())
        })
    }

    /// Returns all ACLs, and those that have no equivalent here.
    pub fn acls(&self) -> SourceFuture<'_, (BTreeSet<Binding>, Vec<Omission>)> {
        Box::pin(async move { Ok(self.enforced_acls().await?.unwrap_or_default()) })
    }

    /// Returns the source's protection and its ACLs. `has_login` is whether the link authenticates, which is taken to be
    /// required. Kafka does not reveal `allow.everyone.if.no.acl.found`, so that is taken to be off.
    pub fn protection(&self, has_login: bool) -> SourceFuture<'_, (Protection, BTreeSet<Binding>)> {
        Box::pin(async move {
            let acls = match self.enforced_acls().await {
                Ok(acls) => acls.map(|(bindings, _)| bindings),
                // Only an authorizer denies.
                Err(error) if error.is_denied => Some(BTreeSet::new()),
                Err(error) if error.is_refusal => None,
                Err(error) => return Err(error),
            };
            let protection = Protection {
                requires_login: has_login,
                enforces_acls: acls.is_some(),
                // A link without a login can copy only the topics that anonymous clients may read.
                is_anonymous_super_user: !has_login,
                ..Protection::default()
            };
            Ok((protection, acls.unwrap_or_default()))
        })
    }

    /// Like [`Source::acls`]; `None` if the source has no authorizer.
    fn enforced_acls(&self) -> SourceFuture<'_, Option<(BTreeSet<Binding>, Vec<Omission>)>> {
        Box::pin(async move {
            let all = DescribeAclsRequest::default()
                .with_resource_type_filter(ANY)
                .with_resource_name_filter(None)
                .with_pattern_type_filter(ANY)
                .with_principal_filter(None)
                .with_host_filter(None)
                .with_operation(ANY)
                .with_permission_type(ANY);
            let response = self.call_any(|version| (version, all.clone())).await?;
            if response.error_code == ResponseError::SecurityDisabled.code() {
                return Ok(None);
            }
            SourceError::check(response.error_code)?;
            let (mut bindings, mut invalid) = (BTreeSet::new(), Vec::new());
            for (resource, acl) in
                response.resources.iter().flat_map(|it| it.acls.iter().map(move |acl| (it, acl)))
            {
                let wire = WireBinding {
                    resource_type: resource.resource_type,
                    resource_name: resource.resource_name.to_string(),
                    resource_pattern_type: resource.pattern_type,
                    principal: acl.principal.to_string(),
                    host: acl.host.to_string(),
                    operation: acl.operation,
                    permission_type: acl.permission_type,
                };
                match Binding::try_from(wire) {
                    Ok(binding) => drop(bindings.insert(binding)),
                    Err(error) => invalid.push(Omission::new(
                        Resource::Acl,
                        format_args!("ACL of {} on {}", acl.principal, resource.resource_name),
                        error,
                    )),
                }
            }
            Ok(Some((bindings, invalid)))
        })
    }

    /// Returns all quotas, and those that have no equivalent here.
    pub fn quotas(&self) -> SourceFuture<'_, (Quotas, Vec<Omission>)> {
        Box::pin(async move {
            let response = self.call_any(|version| (version, DescribeClientQuotasRequest::default())).await?;
            SourceError::check(response.error_code)?;
            let (mut quotas, mut invalid) = (Quotas::default(), Vec::new());
            for entry in response.entries.unwrap_or_default() {
                let parts = entry.entity.iter();
                let parts = parts
                    .map(|it| (it.entity_type.to_string(), it.entity_name.as_ref().map(ToString::to_string)));
                let entity = Entity::new(parts).map_err(|error| error.to_string());
                for value in &entry.values {
                    let change = entity.clone().and_then(|entity| {
                        QuotaChange::new(entity, &value.key, Some(value.value))
                            .map_err(|error| error.to_string())
                    });
                    match change {
                        Ok(change) => quotas.make(change),
                        Err(error) => invalid.push(not_copied(format_args!("quota {}", value.key), error)),
                    }
                }
            }
            Ok((quotas, invalid))
        })
    }

    /// Returns the names of the users that have SCRAM credentials.
    pub fn users(&self) -> SourceFuture<'_, Vec<String>> {
        Box::pin(async move {
            // Null means all users too, but Kafka sends no response if it denies that form.
            let all = |version| {
                (version, DescribeUserScramCredentialsRequest::default().with_users(Some(Vec::new())))
            };
            let response = self.call_any(all).await?;
            SourceError::check(response.error_code)?;
            Ok(response.results.iter().map(|result| result.user.to_string()).collect())
        })
    }
}
