//! Soft-deleted topics, which can still be undeleted. The brokers keep their partition logs but do not run
//! them.
//!
//! Must never: be visible to clients, or prevent a new topic from using the name.

use std::collections::BTreeMap;
use std::sync::Arc;

use rpds::{RedBlackTreeMapSync, RedBlackTreeSetSync};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::command::Outcome;
use super::image::{MetadataImage, Topic};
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
    pub(super) fn keep_deleted(&mut self, deleted: DeletedTopic) {
        self.put_deleted(deleted);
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
