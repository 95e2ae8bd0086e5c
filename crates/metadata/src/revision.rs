//! Revisions: the exact values that a command replaced, and the command that restores them.

use std::collections::BTreeMap;

use chronik_acl::Binding;
use chronik_config::ChangedValue;
use chronik_quota::{Entity, Key, QuotaChange};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::broker::BrokerId;
use super::command::Command;
use super::error::MetadataError;
use super::image::MetadataImage;

/// An ACL binding has a single value with this name. It is [`PRESENT`] if the binding exists.
const ACL: &str = "ACL";
const PRESENT: &str = "present";

/// An object in the metadata that has named values.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case", deny_unknown_fields)]
pub enum Subject {
    /// The settings that a topic overrides.
    Topic {
        /// The topic's id, which a later topic of the same name does not share.
        id: Uuid,
    },
    /// Kafka's dynamic broker settings.
    Brokers {
        /// The broker; `None`: all of them.
        broker: Option<BrokerId>,
    },
    /// The run-time values of node settings.
    Nodes {
        /// The node; `None`: all of them.
        node: Option<BrokerId>,
    },
    /// The limits of a quota entity.
    Quota {
        /// The entity.
        entity: Entity,
    },
    /// An ACL binding.
    Acl {
        /// The binding.
        binding: Binding,
    },
}

impl Subject {
    /// The word for a value that this subject does not have.
    pub fn no_value(&self) -> &'static str {
        if matches!(self, Self::Acl { .. }) { "absent" } else { "unset" }
    }
}

/// The values of one subject that a command changed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Revision {
    /// The object that changed.
    pub subject: Subject,
    /// The values as the metadata stores them. `None` is a value that is not set, whatever its default.
    pub values: Vec<ChangedValue>,
}

impl Revision {
    /// The creation of an ACL if it `exists` afterwards, and its deletion otherwise.
    pub fn of_acl(binding: Binding, exists: bool) -> Self {
        let value = |is_present: bool| is_present.then(|| PRESENT.to_owned());
        let values = vec![ChangedValue { name: ACL.to_owned(), old: value(!exists), new: value(exists) }];
        Self { subject: Subject::Acl { binding }, values }
    }

    /// The earlier values by name.
    pub fn earlier(&self) -> BTreeMap<String, Option<String>> {
        self.values.iter().map(|value| (value.name.clone(), value.old.clone())).collect()
    }

    /// Returns the command that restores the earlier values unconditionally.
    pub(crate) fn inverse(&self) -> Result<Command, MetadataError> {
        Ok(match self.subject.clone() {
            Subject::Topic { id } => Command::AlterTopicConfig { topic: id, changes: self.earlier() },
            Subject::Brokers { broker } => Command::AlterBrokerConfig { broker, changes: self.earlier() },
            Subject::Nodes { node } => Command::AlterNodeSettings { node, changes: self.earlier() },
            Subject::Quota { entity } => {
                let change = |value: &ChangedValue| {
                    let limit = value.old.as_deref().map(str::parse).transpose().ok()?;
                    Some(QuotaChange { entity: entity.clone(), key: Key::from_name(&value.name)?, limit })
                };
                let changes = self.values.iter().map(change).collect::<Option<_>>();
                let reason = "the earlier values are not valid quotas".to_owned();
                Command::AlterQuotas { changes: changes.ok_or(MetadataError::InvalidRequest { reason })? }
            }
            Subject::Acl { binding } if self.values.iter().any(|value| value.old.is_some()) => {
                Command::CreateAcls { bindings: vec![binding] }
            }
            Subject::Acl { binding } => Command::DeleteAcls { bindings: vec![binding] },
        })
    }
}

impl Command {
    /// The sorted names of the values that this command sets, by subject; `None` if its changes cannot be tracked.
    pub fn subjects(&self) -> Option<BTreeMap<Subject, Vec<String>>> {
        let mut subjects: BTreeMap<Subject, Vec<String>> = BTreeMap::new();
        match self {
            Self::AlterTopicConfig { topic, changes } | Self::AlterTopic { topic, changes, .. } => {
                subjects.insert(Subject::Topic { id: *topic }, changes.keys().cloned().collect());
            }
            Self::AlterBrokerConfig { broker, changes } => {
                subjects.insert(Subject::Brokers { broker: *broker }, changes.keys().cloned().collect());
            }
            Self::AlterNodeSettings { node, changes } => {
                subjects.insert(Subject::Nodes { node: *node }, changes.keys().cloned().collect());
            }
            Self::AlterQuotas { changes } => {
                for QuotaChange { entity, key, .. } in changes {
                    let names = subjects.entry(Subject::Quota { entity: entity.clone() }).or_default();
                    if let Err(at) = names.binary_search_by(|name| name.as_str().cmp(key.name())) {
                        names.insert(at, key.name().to_owned());
                    }
                }
            }
            Self::CreateAcls { bindings } | Self::DeleteAcls { bindings } => {
                for binding in bindings {
                    subjects.insert(Subject::Acl { binding: binding.clone() }, [ACL.to_owned()].into());
                }
            }
            Self::Revert { revision } => {
                subjects.insert(revision.subject.clone(), revision.earlier().into_keys().collect());
            }
            _ => return None,
        }
        Some(subjects)
    }
}

impl MetadataImage {
    /// A value of a subject; `None` if it is not set or the subject does not exist.
    pub(crate) fn value(&self, subject: &Subject, name: &str) -> Option<String> {
        match subject {
            Subject::Topic { id } => self.topic_by_id(id)?.config.get(name).cloned(),
            Subject::Brokers { broker } => self.broker_settings().of(*broker).get(name).cloned(),
            Subject::Nodes { node } => self.node_settings().of(*node).get(name).cloned(),
            Subject::Quota { entity } => self.quotas().limit(entity, Key::from_name(name)?).map(String::from),
            Subject::Acl { binding } => self.acls().contains(binding).then(|| PRESENT.to_owned()),
        }
    }

    /// Whether all values are as they were before the revision.
    pub fn is_reverted(&self, Revision { subject, values }: &Revision) -> bool {
        values.iter().all(|value| self.value(subject, &value.name) == value.old)
    }
}
