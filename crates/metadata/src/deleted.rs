//! Soft-deleted topics, which can still be undeleted. The brokers keep their partition logs but do not run
//! them.
//!
//! Must never: be visible to clients, or prevent a new topic from using the name.

use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_acl::{Authorizer, Binding, ResourceType};
use rpds::{RedBlackTreeMapSync, RedBlackTreeSetSync};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::command::Outcome;
use super::image::{MetadataImage, Topic};
use super::level::SAFEGUARD_LEVEL;
use super::partition::GroupId;

/// The most partitions that are kept. Those of the topics that were deleted first go when there are more.
pub(crate) const MAX_DELETED_PARTITIONS: usize = 10_000;

/// The groups of deleted topics. Its clones share their memory.
pub type KeptGroups = RedBlackTreeSetSync<GroupId>;

/// A deleted topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeletedTopic {
    /// The topic as it was.
    pub topic: Topic,
    /// When it was deleted, in milliseconds since 1970, by the clock of the proposer.
    pub at_ms: i64,
    /// Its position in the order of deletions; 0 before [`SAFEGUARD_LEVEL`].
    #[serde(default, skip_serializing_if = "is_zero")]
    pub serial: u64,
}

/// The ACL entries that were created or deleted while a topic could be undeleted.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "(u64, Vec<(Binding, u64)>)", into = "(u64, Vec<(Binding, u64)>)")]
pub(crate) struct LaterAcls {
    /// The serial of the last deletion.
    serial: u64,
    /// For each entry, the serial of the last deletion before its last change.
    entries: RedBlackTreeMapSync<Binding, u64>,
}

impl LaterAcls {
    pub(crate) fn is_empty(&self) -> bool {
        self.serial == 0 && self.entries.is_empty()
    }
}

impl From<(u64, Vec<(Binding, u64)>)> for LaterAcls {
    fn from((serial, entries): (u64, Vec<(Binding, u64)>)) -> Self {
        Self { serial, entries: entries.into_iter().collect() }
    }
}

impl From<LaterAcls> for (u64, Vec<(Binding, u64)>) {
    fn from(LaterAcls { serial, entries }: LaterAcls) -> Self {
        (serial, entries.iter().map(|(binding, serial)| (binding.clone(), *serial)).collect())
    }
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_zero(number: &u64) -> bool {
    *number == 0
}

impl MetadataImage {
    /// The deleted topics that can be undeleted, by id.
    pub fn deleted_topics(&self) -> &RedBlackTreeMapSync<Uuid, Arc<DeletedTopic>> {
        &self.deleted
    }

    /// Returns the deleted topic that had this name last.
    pub fn deleted_topic(&self, name: &str) -> Option<&DeletedTopic> {
        let same = self.deleted.values().map(AsRef::as_ref).filter(|deleted| deleted.topic.name == name);
        same.max_by_key(|deleted| deleted.at_ms)
    }

    /// Restricts the current ACLs to the rights that have existed without a break since a topic was deleted. A name
    /// can pass to another owner, who must not get the records of the earlier one.
    pub fn acls_since_deletion(&self, deleted: &DeletedTopic, current: &Authorizer) -> Authorizer {
        let mut authorizer = current.clone();
        for (binding, serial) in &self.later_acls.entries {
            let resource = &binding.resource;
            let applies = resource.kind == ResourceType::Cluster || resource.covers(&deleted.topic.name);
            if applies && *serial >= deleted.serial {
                authorizer.withdraw(binding);
            }
        }
        authorizer
    }

    /// Records that an ACL entry was created or deleted, if a deleted topic needs that.
    pub(super) fn record_later_acl(&mut self, binding: &Binding) {
        let is_relevant = matches!(binding.resource.kind, ResourceType::Topic | ResourceType::Cluster);
        if is_relevant && self.level >= SAFEGUARD_LEVEL && !self.deleted.is_empty() {
            self.later_acls.entries.insert_mut(binding.clone(), self.later_acls.serial);
        }
    }

    /// The groups of the partitions whose topic can be undeleted.
    pub fn kept_groups(&self) -> &KeptGroups {
        &self.kept_groups
    }

    /// Whether the group is one of [`Self::kept_groups`].
    pub fn is_kept(&self, group: GroupId) -> bool {
        self.kept_groups.contains(&group)
    }

    /// The deleted topics of an `earlier` image that later deletions have displaced.
    pub fn displaced_since<'a>(&self, earlier: &'a Self) -> Vec<&'a Topic> {
        let changed = self
            .change_log
            .since(&earlier.change_log)
            .unwrap_or_else(|| earlier.deleted.keys().copied().collect());
        let is_gone = |id: &&Uuid| !self.deleted.contains_key(*id) && self.topic_by_id(id).is_none();
        let gone: Vec<&Topic> =
            changed.iter().filter(is_gone).filter_map(|id| Some(&earlier.deleted.get(id)?.topic)).collect();
        let partitions: usize = gone.iter().map(|topic| topic.partitions.len()).sum();
        if self.kept_groups.size() + partitions > MAX_DELETED_PARTITIONS { gone } else { Vec::new() }
    }

    /// Keeps a topic that has just been removed, and lets go of the oldest ones beyond the limit.
    pub(super) fn keep_deleted(&mut self, topic: Topic, at_ms: i64) {
        self.later_acls.serial += u64::from(self.level >= SAFEGUARD_LEVEL);
        self.put_deleted(DeletedTopic { topic, at_ms, serial: self.later_acls.serial });
        while self.kept_groups.size() > MAX_DELETED_PARTITIONS
            && let Some((_, oldest)) = self.deleted.iter().map(|(id, deleted)| (deleted.at_ms, *id)).min()
        {
            self.forget_deleted(oldest);
        }
    }

    /// Lets go of those of these topics that were soft-deleted at these times.
    pub(super) fn forget_topics(&mut self, topics: &BTreeMap<Uuid, i64>) -> Outcome {
        for (id, at_ms) in topics {
            if self.deleted.get(id).is_some_and(|deleted| deleted.at_ms == *at_ms) {
                self.forget_deleted(*id);
            }
        }
        let oldest = self.deleted.values().map(|deleted| deleted.serial).min().unwrap_or(u64::MAX);
        let needed = self.later_acls.entries.iter().filter(|(_, serial)| **serial >= oldest);
        self.later_acls.entries = needed.map(|(binding, serial)| (binding.clone(), *serial)).collect();
        Outcome::TopicsForgotten
    }

    fn forget_deleted(&mut self, id: Uuid) {
        if let Some(deleted) = self.take_deleted(&id) {
            self.add_tombstone(id, deleted.topic.name.clone(), None);
        }
    }

    /// Counts all topics as deleted at this time.
    pub(super) fn keep_deleted_from(&mut self, at_ms: i64) {
        let updated =
            |deleted: &Arc<DeletedTopic>| Arc::new(DeletedTopic { at_ms, ..DeletedTopic::clone(deleted) });
        self.deleted = self.deleted.iter().map(|(id, deleted)| (*id, updated(deleted))).collect();
    }

    /// Takes a topic out of those that are kept.
    pub(super) fn take_deleted(&mut self, id: &Uuid) -> Option<Arc<DeletedTopic>> {
        let taken = self.deleted.get(id).cloned()?;
        self.deleted.remove_mut(id);
        if self.deleted.is_empty() {
            self.later_acls = LaterAcls::default();
        }
        for partition in &taken.topic.partitions {
            self.kept_groups.remove_mut(&partition.group);
        }
        self.change_log.record(*id);
        Some(taken)
    }

    pub(super) fn put_deleted(&mut self, deleted: DeletedTopic) {
        for partition in &deleted.topic.partitions {
            self.kept_groups.insert_mut(partition.group);
        }
        self.deleted.insert_mut(deleted.topic.id, Arc::new(deleted));
    }
}
