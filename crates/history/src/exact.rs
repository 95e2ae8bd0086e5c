//! The exact values of a change, from which it can be undone. The values in an audit entry itself are text for
//! people: they are shortened, and do not tell an unset value from a default.
//!
//! The code that makes a change adds its exact values to the change's [`Consequences`](crate::Consequences).

use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_admin_types::v1::{
    ALTER_BROKER, ALTER_QUOTA, ALTER_SETTINGS, ALTER_SUBJECT, ALTER_TOPIC, AuditAction, CREATE_ACLS,
    DELETE_ACLS, DELETE_SCHEMA, Hazards, REGISTER_SCHEMA, RESET_OFFSETS, UNSET_SETTINGS,
};
use chronik_metadata::{Revision, Subject};
use serde::{Deserialize, Deserializer, Serialize};
use uuid::Uuid;

/// The values of one object before and after a change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ExactChange {
    /// Settings, a quota or an ACL.
    Metadata(Revision),
    /// Settings that put records at risk. Recorded from feature level 14 on.
    Destructive {
        /// The settings.
        revision: Revision,
        /// The logs of the topics at risk, just before the change.
        logs: BTreeMap<Uuid, TopicMarks>,
    },
    /// The committed offsets of a group.
    Offsets(OffsetsRevision),
    /// The versions and settings of a subject.
    Schemas(Box<chronik_registry::Revision>),
    /// The values were too large for the history.
    TooLarge,
    /// A newer version recorded values that this version cannot read.
    Unknown,
}

impl ExactChange {
    /// The audit action of the change that undoes this one; `None` if there are no values to restore.
    pub fn undo_action(&self) -> Option<AuditAction> {
        match self {
            Self::Metadata(Revision { values, .. }) if values.is_empty() => None,
            Self::Metadata(Revision { subject, values })
            | Self::Destructive { revision: Revision { subject, values }, .. } => Some(match subject {
                Subject::Topic { .. } => ALTER_TOPIC.action(),
                Subject::Brokers { .. } => ALTER_BROKER,
                Subject::Nodes { .. } if values.iter().any(|value| value.old.is_some()) => {
                    ALTER_SETTINGS.action()
                }
                Subject::Nodes { .. } => UNSET_SETTINGS,
                Subject::Quota { .. } => ALTER_QUOTA.action(),
                Subject::Acl { .. } if values.iter().any(|value| value.old.is_some()) => CREATE_ACLS.action(),
                Subject::Acl { .. } => DELETE_ACLS.action(),
            }),
            Self::Offsets(revision) => (!revision.topics.is_empty()).then_some(RESET_OFFSETS.action()),
            Self::Schemas(revision) => match revision.versions().next() {
                Some((_, before, after)) if before.is_none_or(|it| it.deleted) && after.is_some() => {
                    Some(DELETE_SCHEMA.action())
                }
                Some(_) => Some(REGISTER_SCHEMA.action()),
                None => (!revision.is_empty()).then_some(ALTER_SUBJECT.action()),
            },
            Self::TooLarge | Self::Unknown => None,
        }
    }
}

/// The logs of a topic before a destructive change of its settings.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicMarks {
    /// How the change puts this topic at risk.
    pub hazards: Hazards,
    /// By partition; `None` if its leader did not respond.
    pub partitions: Vec<Option<LogMarks>>,
}

/// How far retention and compaction have come in a partition. The default is an untouched log.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LogMarks {
    /// The log start offset.
    pub start: i64,
    /// The offsets below which the leader has ordered the removal of superseded records, and of tombstones.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cleaning: Option<(i64, i64)>,
    /// Whether the leader has yet to execute that order.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_cleaning: bool,
}

/// A committed offset and its metadata string.
pub type Committed = (i64, String);

/// The committed offsets of a group that a change replaced.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OffsetsRevision {
    /// The group id.
    pub group: String,
    /// The topics in which offsets changed.
    pub topics: Vec<TopicOffsets>,
}

impl OffsetsRevision {
    /// Each changed offset: topic, partition, before, after.
    pub fn offsets(&self) -> impl Iterator<Item = (&str, i32, Option<&Committed>, Option<&Committed>)> {
        self.topics.iter().flat_map(|TopicOffsets { topic, partitions, .. }| {
            partitions.iter().map(|(partition, old, new)| (&**topic, *partition, old.as_ref(), new.as_ref()))
        })
    }
}

/// The changed offsets of one topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TopicOffsets {
    /// The topic's name.
    pub topic: String,
    /// Its id, which a later topic of the same name does not share.
    pub id: Uuid,
    /// Partition, before, after. These are tuples because a group may have thousands of them.
    pub partitions: Vec<(i32, Option<Committed>, Option<Committed>)>,
}

/// Reads the values of an entry. Values that this version does not know must not make the whole entry unreadable.
pub(crate) fn lenient<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Arc<ExactChange>>, D::Error> {
    let json = serde_json::Value::deserialize(from)?;
    Ok(Some(Arc::new(serde_json::from_value(json).unwrap_or(ExactChange::Unknown))))
}

/// The values that a request about several objects reported, for the audit entries of these objects.
pub struct BySubject(BTreeMap<Subject, Revision>);

impl BySubject {
    /// Indexes the changes of the metadata.
    pub fn new(changes: Vec<ExactChange>) -> Self {
        let revisions = changes.into_iter().filter_map(|change| match change {
            ExactChange::Metadata(revision) => Some((revision.subject.clone(), revision)),
            _ => None,
        });
        Self(revisions.collect())
    }

    /// Takes the values of a subject. If the request names it twice, the second mention has changed nothing.
    pub fn take(&mut self, subject: Subject) -> Option<ExactChange> {
        let values = std::mem::take(&mut self.0.get_mut(&subject)?.values);
        Some(ExactChange::Metadata(Revision { subject, values }))
    }
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::{AuditEntry, Hazard};

    use super::*;
    use crate::{Entry, Recorder, Values};

    fn offsets(count: i32) -> ExactChange {
        let partitions = (0..count).map(|p| (p, Some((1 << 30, String::new())), Some((7, String::new()))));
        let topic =
            TopicOffsets { topic: "t".into(), id: Uuid::from_u128(1), partitions: partitions.collect() };
        ExactChange::Offsets(OffsetsRevision { group: "g".into(), topics: vec![topic] })
    }

    fn recorded(principal: &str, exact: ExactChange) -> Entry {
        let recorder = Recorder::open(1, 7, None, |_| Values::default());
        let change = AuditEntry { principal: principal.into(), result: "ok".into(), ..AuditEntry::default() };
        recorder.note_exact(change, Some(exact), [Hazard::OffsetReset].into());
        recorder.waiting(1).remove(0)
    }

    fn exact_of(entry: Entry) -> ExactChange {
        let Entry::Change(change) = entry else { panic!("{entry:?}") };
        (*change.exact.unwrap()).clone()
    }

    #[test]
    fn exact_values_do_not_keep_other_versions_from_reading_an_entry() {
        /// An entry as the versions before feature level 12 declare it.
        #[derive(Deserialize)]
        #[serde(tag = "type", rename_all = "snake_case")]
        enum Released {
            Change(AuditEntry),
        }
        let entry = recorded("", offsets(2));
        let json = serde_json::to_string(&entry).unwrap();
        assert_eq!(serde_json::from_str::<Entry>(&json).unwrap(), entry);
        let Released::Change(read) = serde_json::from_str(&json).unwrap();
        assert_eq!(Some(read), entry.into_change());

        let newer = serde_json::from_str(&json.replace("\"offsets\"", "\"share_offsets\"")).unwrap();
        assert_eq!(exact_of(newer), ExactChange::Unknown);
    }

    #[test]
    fn settings_are_recorded_without_log_marks_that_are_too_large() {
        let revision = Revision { subject: Subject::Brokers { broker: None }, values: Vec::new() };
        let with_marks = |count| {
            let partitions = vec![Some(LogMarks { start: 1 << 30, ..LogMarks::default() }); count];
            let logs = [(Uuid::from_u128(1), TopicMarks { partitions, ..TopicMarks::default() })].into();
            ExactChange::Destructive { revision: revision.clone(), logs }
        };
        let stored = serde_json::to_string(&recorded("User:alice", with_marks(3_000))).unwrap();
        assert_eq!(exact_of(serde_json::from_str(&stored).unwrap()), with_marks(3_000));
        assert_eq!(exact_of(recorded("User:alice", with_marks(4_000))), ExactChange::Metadata(revision));
    }

    #[test]
    fn exact_values_are_recorded_completely_or_not_at_all() {
        for (principal, fits, too_many) in [("", 25_000, 50_000), ("User:alice", 2_000, 4_000)] {
            assert_eq!(exact_of(recorded(principal, offsets(fits))), offsets(fits));
            assert_eq!(exact_of(recorded(principal, offsets(too_many))), ExactChange::TooLarge);
        }
    }
}
