//! The partitions in which a share group has state, or may have.
//!
//! The state is in each partition's own log. A change takes three steps: the group stores its intent, the partitions' leaders
//! make the change, and the group stores the result. So the group lists every topic that may have state, whichever step
//! fails.
//!
//! `share.auto.offset.reset` applies only to the partitions that a topic has when the group first lists it. Any other is
//! *added*, and the group reads it from its start (KAFKA-20742). An added partition is never listed as initializing: its topic
//! is listed already, and every retry and every later coordinator can then distinguish the two kinds.
//!
//! Must never: use state again whose deletion has begun, or skip the first records of an added partition.

use std::collections::BTreeSet;

use uuid::Uuid;

use super::records::ShareKey;
use super::{PARTITION_BYTES, ShareGroup};
use crate::Catalog;
use crate::consumer::Partition;

/// A change of a group's state in one partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StateChange {
    /// Creates the state, unless it exists.
    Initialize,
    /// Creates the state with the log start offset, unless it exists.
    InitializeAtStart,
    /// Replaces the state by one with this start offset.
    Reset(i64),
    /// Deletes the state.
    Delete,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct StatePartitions {
    pub initializing: BTreeSet<Partition>,
    pub initialized: BTreeSet<Partition>,
    /// The topics in which the state is being deleted.
    pub deleting: BTreeSet<Uuid>,
    /// Whether a partition of a subscribed topic is not initialized. Not stored.
    pub is_incomplete: bool,
}

impl StatePartitions {
    pub(super) fn len(&self) -> usize {
        self.initializing.len() + self.initialized.len() + self.deleting.len()
    }

    fn has_topic(&self, topic: Uuid) -> bool {
        [&self.initializing, &self.initialized]
            .iter()
            .any(|partitions| partitions.range((topic, 0)..=(topic, i32::MAX)).next().is_some())
    }

    fn is_added(&self, partition: &Partition) -> bool {
        !self.initialized.contains(partition)
            && !self.initializing.contains(partition)
            && self.has_topic(partition.0)
    }
}

impl ShareGroup {
    /// The partitions whose state is initialized.
    pub fn initialized(&self) -> &BTreeSet<Partition> {
        &self.partitions.initialized
    }

    /// The topics in which the group may have state.
    pub fn state_topics(&self) -> BTreeSet<Uuid> {
        let StatePartitions { initializing, initialized, deleting, .. } = &self.partitions;
        initializing.iter().chain(initialized).map(|(topic, _)| topic).chain(deleting).copied().collect()
    }

    fn missing(&self) -> impl Iterator<Item = Partition> {
        let subscribed =
            self.topics.values().flat_map(|topic| (0..topic.partitions).map(|index| (topic.id, index)));
        subscribed.filter(|partition| !self.partitions.initialized.contains(partition))
    }

    pub(super) fn check_completeness(&mut self) {
        let is_incomplete = self.missing().next().is_some();
        self.partitions.is_incomplete = is_incomplete;
    }

    /// The partitions of subscribed topics that have yet to be initialized.
    pub fn uninitialized(&self) -> Vec<Partition> {
        if self.partitions.is_incomplete { self.missing().collect() } else { Vec::new() }
    }

    /// The added partitions that have yet to be initialized, whether or not a member is subscribed to their topic.
    pub fn added(&self, catalog: &dyn Catalog) -> Vec<Partition> {
        existing_partitions(&self.state_topics(), catalog).filter(|it| self.partitions.is_added(it)).collect()
    }

    /// Returns the changes that initialize these partitions. A topic that replaces a deleted one while members are
    /// subscribed to its name is read from its start too, because all its records are newer than the subscription.
    pub fn initializations(&self, partitions: &[Partition]) -> Vec<(Partition, StateChange)> {
        let replacements: BTreeSet<_> =
            self.deleted_names.iter().filter_map(|name| Some(self.topics.get(name)?.id)).collect();
        let change = |partition: &Partition| {
            if self.partitions.is_added(partition) || replacements.contains(&partition.0) {
                StateChange::InitializeAtStart
            } else {
                StateChange::Initialize
            }
        };
        partitions.iter().map(|partition| (*partition, change(partition))).collect()
    }

    /// The bytes by which the group grows if it lists these partitions.
    pub fn growth(&self, partitions: &[Partition]) -> usize {
        partitions.iter().filter(|partition| !self.partitions.initialized.contains(partition)).count()
            * PARTITION_BYTES
    }

    /// Notes that these partitions are about to get state. Returns those of their topics whose deletion must be completed first.
    pub fn begin_initialization(&mut self, partitions: &[Partition]) -> BTreeSet<Uuid> {
        let of_new_topics: Vec<_> =
            partitions.iter().filter(|(topic, _)| !self.partitions.has_topic(*topic)).collect();
        let StatePartitions { initializing, deleting, .. } = &mut self.partitions;
        initializing.extend(of_new_topics);
        self.storage.mark(ShareKey::Partitions);
        partitions.iter().map(|(topic, _)| *topic).filter(|topic| deleting.contains(topic)).collect()
    }

    /// Notes that these partitions have state. The next heartbeat assigns them.
    pub fn complete_initialization(&mut self, partitions: &[Partition]) {
        for partition in partitions {
            self.partitions.initializing.remove(partition);
            if self.partitions.initialized.insert(*partition) {
                (self.is_target_outdated, self.next_assignment_ms) = (true, 0);
                self.storage.mark(ShareKey::Partitions);
            }
        }
        self.check_completeness();
    }

    /// Notes that the state in these topics is about to be deleted.
    pub fn begin_deletion(&mut self, topics: &BTreeSet<Uuid>) {
        let StatePartitions { initializing, initialized, deleting, .. } = &mut self.partitions;
        for partitions in [initializing, initialized] {
            partitions.retain(|(topic, _)| !topics.contains(topic));
        }
        deleting.extend(topics);
        self.storage.mark(ShareKey::Partitions);
    }

    /// Notes that these topics have no state any more.
    pub fn complete_deletion(&mut self, topics: &BTreeSet<Uuid>) {
        self.partitions.deleting.retain(|topic| !topics.contains(topic));
        self.storage.mark(ShareKey::Partitions);
    }
}

impl StateChange {
    /// Returns the changes that delete the state in all partitions of those topics that exist.
    pub fn deletions(topics: &BTreeSet<Uuid>, catalog: &dyn Catalog) -> Vec<(Partition, Self)> {
        existing_partitions(topics, catalog).map(|partition| (partition, Self::Delete)).collect()
    }
}

fn existing_partitions(topics: &BTreeSet<Uuid>, catalog: &dyn Catalog) -> impl Iterator<Item = Partition> {
    let existing = topics
        .iter()
        .filter_map(|id| catalog.topic(&catalog.topic_name(*id)?).filter(|topic| topic.id == *id));
    existing.flat_map(|topic| (0..topic.partitions).map(move |index| (topic.id, index)))
}
