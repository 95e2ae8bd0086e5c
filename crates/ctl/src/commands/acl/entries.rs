//! Turns the arguments of a command into access control entries: one for each combination of the given values.
//!
//! Must never: mean more than `kafka-acls` does by the same words.

use anyhow::{Result, anyhow};
use chronik_acl::{CLUSTER_NAME, Operation, PatternType, Permission, ResourceType, UnknownName, WILDCARD};
use chronik_admin_types::v1::{AclEntry, AclFilter, AclPattern};
use chronik_common::admin::command::CommandError;
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};

use crate::support::completion;

/// Entries, as all combinations of what is given.
#[derive(Debug, Clone, Args)]
pub struct EntryArgs {
    /// Principal, such as User:alice, or User:* for all users; may be repeated
    #[arg(long, value_name = "TYPE:NAME", value_parser = principal)]
    pub principal: Vec<String>,

    /// Only for clients at this address; may be repeated
    #[arg(long = "ip", value_name = "ADDRESS")]
    pub host: Vec<String>,

    /// Operation, such as read, write, describe or all; may be repeated
    #[arg(long, value_parser = operation, add = completion::acl_operations(), conflicts_with_all = ["producer", "consumer"])]
    pub operation: Vec<Operation>,

    /// Producer permissions: write, describe and create on the topic
    #[arg(long, conflicts_with = "deny")]
    pub producer: bool,

    /// Consumer permissions: read and describe on the topic, and read on the group
    #[arg(long, conflicts_with = "deny")]
    pub consumer: bool,

    /// Deny the operation, even if another entry allows it
    #[arg(long)]
    pub deny: bool,

    /// What it is about.
    #[command(flatten)]
    pub resource: ResourceArgs,

    /// Whether the name is a literal resource name or a prefix
    #[arg(long, value_parser = pattern(), ignore_case = true, default_value = "literal")]
    pub pattern_type: PatternType,
}

/// Resources by their names.
#[derive(Debug, Clone, Args)]
pub struct ResourceArgs {
    /// A topic, or * for all; may be repeated
    #[arg(long, value_name = "NAME", add = completion::topics())]
    pub topic: Vec<String>,

    /// A consumer group, or * for all; may be repeated
    #[arg(long, value_name = "NAME", add = completion::groups())]
    pub group: Vec<String>,

    /// A transactional.id, or * for all; may be repeated
    #[arg(long, value_name = "NAME")]
    pub transactional_id: Vec<String>,

    /// The cluster itself
    #[arg(long)]
    pub cluster: bool,
}

/// Reads a principal. A name without a type is the name of a user.
pub(super) fn principal(text: &str) -> Result<String> {
    match text.split_once(':') {
        _ if text.is_empty() => Err(anyhow!("the principal is empty; specify a user, such as User:alice")),
        Some(_) => Ok(text.to_owned()),
        None => Ok(format!("User:{text}")),
    }
}

/// Reads an operation in any spelling: Kafka's documentation has `DescribeConfigs`, its tools print `DESCRIBE_CONFIGS`.
pub(super) fn operation(text: &str) -> Result<Operation, UnknownName> {
    let letters = |text: &str| text.replace(['-', '_'], "").to_lowercase();
    let named = Operation::VALUES.iter().find(|operation| letters(operation.name()) == letters(text));
    named.map_or_else(|| text.parse(), |operation| Ok(*operation))
}

fn pattern() -> impl TypedValueParser<Value = PatternType> {
    PossibleValuesParser::new(["literal", "prefixed"]).try_map(|text| text.parse::<PatternType>())
}

impl ResourceArgs {
    pub(super) fn named(&self) -> Vec<(ResourceType, String)> {
        let of = |kind, names: &[String]| names.iter().map(|name| (kind, name.clone())).collect();
        let mut resources: Vec<_> = of(ResourceType::Topic, &self.topic);
        resources.extend::<Vec<_>>(of(ResourceType::Group, &self.group));
        resources.extend::<Vec<_>>(of(ResourceType::TransactionalId, &self.transactional_id));
        resources.extend(self.cluster.then(|| (ResourceType::Cluster, CLUSTER_NAME.to_owned())));
        resources
    }
}

impl EntryArgs {
    fn permission(&self) -> Permission {
        if self.deny { Permission::Deny } else { Permission::Allow }
    }

    /// Returns the resources, each with the operations that the entries are about.
    fn grants(&self) -> Result<Vec<(ResourceType, String, Vec<Operation>)>, CommandError> {
        let lacks = |what: &str| Err(CommandError::Usage(what.to_owned()));
        let resources = self.resource.named();
        if !self.producer && !self.consumer {
            let operations = |(kind, name)| (kind, name, self.operation.clone());
            return Ok(resources.into_iter().map(operations).collect());
        }
        if self.resource.topic.is_empty() {
            return lacks("no topic: add --topic NAME");
        }
        if self.consumer && self.resource.group.is_empty() {
            return lacks("no consumer group: add --group NAME");
        }
        let mut grants = Vec::new();
        for (kind, name) in resources {
            let mut operations = Vec::new();
            if self.producer {
                operations.extend(for_producer(kind));
            }
            if self.consumer {
                operations.extend(for_consumer(kind));
            }
            if operations.is_empty() {
                return lacks(&format!(
                    "--producer and --consumer do not apply to {kind} {name}: use --operation"
                ));
            }
            operations.sort_unstable();
            operations.dedup();
            grants.push((kind, name, operations));
        }
        Ok(grants)
    }

    pub(super) fn to_create(&self) -> Result<Vec<AclEntry>, CommandError> {
        let grants = self.grants()?;
        let missing = [
            (self.principal.is_empty(), "no principal: add --principal User:NAME"),
            (grants.is_empty(), "no resource: add --topic, --group, --transactional-id or --cluster"),
            (
                grants.iter().any(|(.., operations)| operations.is_empty()),
                "no operation: add --operation, --producer or --consumer",
            ),
        ];
        if let Some((_, what)) = missing.into_iter().find(|(is_missing, _)| *is_missing) {
            return Err(CommandError::Usage(what.to_owned()));
        }
        let everywhere = [WILDCARD.to_owned()];
        let hosts = if self.host.is_empty() { &everywhere[..] } else { &self.host[..] };
        let mut entries = Vec::new();
        for principal in &self.principal {
            for host in hosts {
                for (resource_type, name, operations) in &grants {
                    entries.extend(operations.iter().map(|operation| AclEntry {
                        principal: principal.clone(),
                        host: host.clone(),
                        permission: self.permission(),
                        operation: *operation,
                        resource_type: *resource_type,
                        name: name.clone(),
                        pattern_type: self.pattern_type,
                    }));
                }
            }
        }
        Ok(entries)
    }

    /// Returns filters for the entries to delete. An argument that is not given matches every value, except for the
    /// permission: without `--deny` no denial is deleted.
    pub(super) fn to_delete(&self) -> Result<Vec<AclFilter>, CommandError> {
        let grants = self.grants()?;
        if self.principal.is_empty() && grants.is_empty() {
            let text = "this would delete all entries: specify a principal or a resource";
            return Err(CommandError::Usage(text.into()));
        }
        let resources: Vec<_> = if grants.is_empty() {
            vec![(None, None, &self.operation)]
        } else {
            grants
                .iter()
                .map(|(kind, name, operations)| (Some(*kind), Some(name.clone()), operations))
                .collect()
        };
        let pattern_type = match self.pattern_type {
            _ if grants.is_empty() => AclPattern::Any,
            PatternType::Literal => AclPattern::Literal,
            PatternType::Prefixed => AclPattern::Prefixed,
        };
        let mut filters = Vec::new();
        for principal in each(&self.principal) {
            for host in each(&self.host) {
                for (resource_type, name, operations) in &resources {
                    filters.extend(each(operations).into_iter().map(|operation| AclFilter {
                        principal: principal.clone(),
                        host: host.clone(),
                        permission: Some(self.permission()),
                        operation,
                        resource_type: *resource_type,
                        name: name.clone(),
                        pattern_type,
                    }));
                }
            }
        }
        Ok(filters)
    }
}

/// Returns each value. If there are none, returns a single `None`, which matches every value.
fn each<T: Clone>(values: &[T]) -> Vec<Option<T>> {
    if values.is_empty() { vec![None] } else { values.iter().cloned().map(Some).collect() }
}

/// The operations that `kafka-acls --producer` allows.
fn for_producer(kind: ResourceType) -> &'static [Operation] {
    match kind {
        ResourceType::Topic => &[Operation::Write, Operation::Describe, Operation::Create],
        ResourceType::TransactionalId => &[Operation::Write, Operation::Describe],
        _ => &[],
    }
}

/// The operations that `kafka-acls --consumer` allows.
fn for_consumer(kind: ResourceType) -> &'static [Operation] {
    match kind {
        ResourceType::Topic => &[Operation::Read, Operation::Describe],
        ResourceType::Group => &[Operation::Read],
        _ => &[],
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Debug, Parser)]
    struct Line {
        #[command(flatten)]
        entries: EntryArgs,
    }

    fn typed(line: &str) -> EntryArgs {
        Line::try_parse_from(["acl"].into_iter().chain(line.split(' '))).unwrap().entries
    }

    fn created(line: &str) -> Vec<String> {
        typed(line).to_create().unwrap().iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_producer_and_a_consumer_get_what_kafka_acls_gives_them() {
        assert_eq!(
            created("--principal User:a --producer --topic t --transactional-id x"),
            [
                "topic t: allow User:a write",
                "topic t: allow User:a create",
                "topic t: allow User:a describe",
                "transactional_id x: allow User:a write",
                "transactional_id x: allow User:a describe",
            ]
        );
        assert_eq!(
            created("--principal a --consumer --topic t --group g"),
            ["topic t: allow User:a read", "topic t: allow User:a describe", "group g: allow User:a read"]
        );
    }

    #[test]
    fn entries_are_all_combinations() {
        assert_eq!(
            created(
                "--principal User:a --principal User:b --deny --operation DescribeConfigs --topic t. --pattern-type prefixed --ip 10.0.0.1"
            ),
            [
                "topic t. (prefixed): deny User:a describe_configs from 10.0.0.1",
                "topic t. (prefixed): deny User:b describe_configs from 10.0.0.1",
            ]
        );
        assert_eq!(
            created("--principal User:* --operation describe --cluster"),
            ["cluster kafka-cluster: allow User:* describe"]
        );
    }

    #[test]
    fn what_is_missing_is_named() {
        let refused = |line: &str| typed(line).to_create().unwrap_err().to_string();
        let text = [
            "--topic t --operation read",
            "--principal a --operation read",
            "--principal a --topic t",
            "--principal a --producer",
            "--principal a --consumer --topic t",
            "--principal a --producer --topic t --group g",
        ]
        .map(refused);
        insta::assert_snapshot!("acl_refused", text.join("\n"));
    }

    #[test]
    fn what_was_created_is_deleted_by_the_same_arguments_and_nothing_by_none() {
        for line in [
            "--principal User:a --producer --topic t",
            "--principal User:a --principal User:b --operation read --operation write --topic t --group g --ip h",
            "--principal User:a --deny --operation all --topic t --pattern-type prefixed",
        ] {
            let (entries, filters) = (typed(line).to_create().unwrap(), typed(line).to_delete().unwrap());
            let filters: Vec<chronik_acl::Filter> = filters.into_iter().map(Into::into).collect();
            assert!(
                entries.iter().all(|entry| filters.iter().any(|f| f.matches(&entry.clone().into()))),
                "{line}"
            );
        }
        assert!(typed("--operation read").to_delete().is_err());
        let of_one: chronik_acl::Filter = typed("--principal User:a").to_delete().unwrap().remove(0).into();
        let entry = |line: &str| typed(line).to_create().unwrap().remove(0).into();
        assert!(of_one.matches(&entry("--principal a --operation read --topic t. --pattern-type prefixed")));
        assert!(!of_one.matches(&entry("--principal a --deny --operation read --topic t")));
    }
}
