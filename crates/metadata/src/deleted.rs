//! Soft-deleted topics, which can still be undeleted. The brokers keep their partition logs but do not run
//! them.
//!
//! Must never: be visible to clients, or prevent a new topic from using the name.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::command::Outcome;
use super::image::{MetadataImage, Topic};
use super::partition::GroupId;

/// The most partitions that are kept. Those of the topics that were deleted first go when there are more.
pub(crate) const MAX_DELETED_PARTITIONS: usize = 10_000;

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
    pub fn deleted_topics(&self) -> &BTreeMap<Uuid, Arc<DeletedTopic>> {
        &self.deleted
    }

    /// Returns the deleted topic that had this name last.
    pub fn deleted_topic(&self, name: &str) -> Option<&DeletedTopic> {
        let same = self.deleted.values().map(AsRef::as_ref).filter(|deleted| deleted.topic.name == name);
        same.max_by_key(|deleted| deleted.at_ms)
    }

    /// The groups of the partitions whose topic can be undeleted.
    pub fn kept_groups(&self) -> &Arc<BTreeSet<GroupId>> {
        &self.kept_groups
    }

    /// Whether the group is one of [`Self::kept_groups`].
    pub fn is_kept(&self, group: GroupId) -> bool {
        self.kept_groups.contains(&group)
    }

    /// The deleted topics of an `earlier` image that later deletions have displaced.
    pub fn displaced_since<'a>(&self, earlier: &'a Self) -> Vec<&'a Topic> {
        if Arc::ptr_eq(&self.deleted, &earlier.deleted) {
            return Vec::new();
        }
        let is_gone =
            |topic: &&Topic| !self.deleted.contains_key(&topic.id) && self.topic_by_id(&topic.id).is_none();
        let gone: Vec<&Topic> =
            earlier.deleted.values().map(|deleted| &deleted.topic).filter(is_gone).collect();
        let partitions: usize = gone.iter().map(|topic| topic.partitions.len()).sum();
        if self.kept_groups.len() + partitions > MAX_DELETED_PARTITIONS { gone } else { Vec::new() }
    }

    /// Keeps a topic that has just been removed, and lets go of the oldest ones beyond the limit.
    pub(super) fn keep_deleted(&mut self, deleted: DeletedTopic) {
        let mut all = BTreeMap::clone(&self.deleted);
        all.insert(deleted.topic.id, Arc::new(deleted));
        while all.values().map(|deleted| deleted.topic.partitions.len()).sum::<usize>()
            > MAX_DELETED_PARTITIONS
        {
            let oldest = all.values().min_by_key(|deleted| (deleted.at_ms, deleted.topic.id));
            let Some(oldest) = oldest.cloned() else { break };
            all.remove(&oldest.topic.id);
            self.add_tombstone(oldest.topic.id, oldest.topic.name.clone(), None);
        }
        self.set_deleted(all);
    }

    /// Lets go of those of these topics that were soft-deleted at these times.
    pub(super) fn forget_topics(&mut self, topics: &BTreeMap<Uuid, i64>) -> Outcome {
        let mut all = BTreeMap::clone(&self.deleted);
        for (id, deleted) in all.extract_if(.., |id, deleted| topics.get(id) == Some(&deleted.at_ms)) {
            self.add_tombstone(id, deleted.topic.name.clone(), None);
        }
        self.set_deleted(all);
        Outcome::TopicsForgotten
    }

    /// Counts all topics as deleted at this time.
    pub(super) fn keep_deleted_from(&mut self, at_ms: i64) {
        let updated =
            |deleted: &Arc<DeletedTopic>| Arc::new(DeletedTopic { at_ms, ..DeletedTopic::clone(deleted) });
        self.set_deleted(self.deleted.iter().map(|(id, deleted)| (*id, updated(deleted))).collect());
    }

    /// Takes a topic out of those that are kept.
    pub(super) fn take_deleted(&mut self, id: &Uuid) -> Option<Arc<DeletedTopic>> {
        let mut all = BTreeMap::clone(&self.deleted);
        let taken = all.remove(id)?;
        self.set_deleted(all);
        Some(taken)
    }

    pub(super) fn set_deleted(&mut self, deleted: BTreeMap<Uuid, Arc<DeletedTopic>>) {
        for forgotten in self.deleted.keys().filter(|id| !deleted.contains_key(id)) {
            self.change_log.record(*forgotten);
        }
        let partitions = deleted.values().flat_map(|deleted| &deleted.topic.partitions);
        self.kept_groups = Arc::new(partitions.map(|partition| partition.group).collect());
        self.deleted = Arc::new(deleted);
    }
}
