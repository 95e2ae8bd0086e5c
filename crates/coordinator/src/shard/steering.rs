//! Pauses partitions of a running consumer group, and sets its offsets.
//!
//! New offsets are stored in one batch with the revocation of their partitions. From then on, commits of earlier
//! positions are rejected (`consumer/fences`).

use std::collections::{BTreeSet, HashMap};

use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Responder, Shard};
use crate::consumer::{ConsumerGroup, Partition, Paused};
use crate::group::State;
use crate::offsets::TopicPartition;
use crate::records::CommittedOffset;

/// A new offset for a partition of a running group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LiveOffset {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The offset at which the group continues.
    pub offset: i64,
    /// The committed offset from which `offset` was computed, if it was; -1 if the group had none.
    pub expected: Option<i64>,
}

/// Why a running group was not changed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SteeringError {
    /// The group does not exist.
    UnknownGroup,
    /// The group uses the classic protocol, in which the members assign partitions themselves.
    ClassicGroup,
    /// This partition does not exist.
    UnknownPartition(String, i32),
    /// The group is paused as a whole, so single partitions cannot be resumed.
    AllPaused,
    /// The group has committed another offset for this partition than was expected.
    OffsetMoved(String, i32),
    /// An open transaction has an offset for this partition, and would replace the new one. A retry may succeed.
    OpenTransaction(String, i32),
    /// A Kafka error code of the coordinator. The change may have been made.
    Unavailable(i16),
}

impl From<ResponseError> for SteeringError {
    fn from(error: ResponseError) -> Self {
        Self::Unavailable(error.code())
    }
}

impl Shard {
    fn steerable(&self, group: &StrBytes) -> Result<&ConsumerGroup, SteeringError> {
        let entry = self.groups.get(group).filter(|entry| entry.group.state() != State::Dead);
        let consumer = entry.ok_or(SteeringError::UnknownGroup)?.consumer.as_deref();
        let consumer = consumer.ok_or(SteeringError::ClassicGroup)?;
        if self.is_congested() { Err(ResponseError::CoordinatorNotAvailable.into()) } else { Ok(consumer) }
    }

    fn partition(&self, topic: &str, partition: i32) -> Result<Partition, SteeringError> {
        let known = self.catalog.topic(topic).filter(|known| (0..known.partitions).contains(&partition));
        known
            .map(|known| (known.id, partition))
            .ok_or_else(|| SteeringError::UnknownPartition(topic.to_owned(), partition))
    }

    /// Pauses or resumes these partitions, or the whole group. `stored` gets the result of storing that.
    pub fn pause(
        &mut self,
        group: &StrBytes,
        partitions: Option<&[(String, i32)]>,
        pauses: bool,
        stored: Responder<()>,
    ) -> Result<(), SteeringError> {
        let before = self.steerable(group)?.paused();
        let with_ids =
            |named: &[(String, i32)]| named.iter().map(|(topic, p)| self.partition(topic, *p)).collect();
        let selected: Option<BTreeSet<Partition>> = partitions.map(with_ids).transpose()?;
        let paused = match (before, selected) {
            (_, None) if !pauses => Paused::default(),
            (Paused::All, Some(_)) if !pauses => return Err(SteeringError::AllPaused),
            (_, None) | (Paused::All, _) => Paused::All,
            (Paused::Partitions(before), Some(selected)) => {
                Paused::Partitions(if pauses { before | &selected } else { before - &selected })
            }
        };
        self.with_consumer(group, |consumer, env, _| consumer.set_paused(paused, env));
        self.respond_when_stored(group, 0, stored, ());
        Ok(())
    }

    /// Returns the groups that have paused partitions of topics that are not kept, each with the rest of its pause.
    pub fn orphaned_pauses(&self, is_kept: &dyn Fn(Uuid) -> bool) -> Vec<(StrBytes, Paused)> {
        let consumers = self.groups().filter_map(|entry| entry.consumer.as_deref());
        consumers
            .filter_map(|group| Some((group.id().clone(), group.paused().without_deleted(is_kept)?)))
            .collect()
    }

    /// Ends the pauses of topics that are not kept. The caller makes sure that this node knows all topics.
    pub fn forget_orphaned_pauses(&mut self, is_kept: &dyn Fn(Uuid) -> bool) {
        for (group, paused) in self.orphaned_pauses(is_kept) {
            self.with_consumer(&group, |consumer, env, _| consumer.set_paused(paused, env));
            self.store_changes(&group);
        }
    }

    /// Sets offsets, and makes the members continue there. `stored` gets the result of storing that.
    pub fn set_live_offsets(
        &mut self,
        group: &StrBytes,
        offsets: Vec<LiveOffset>,
        stored: Responder<()>,
    ) -> Result<(), SteeringError> {
        self.steerable(group)?;
        let (unstable, now) = (self.unstable(group), self.now());
        let queued = self.queue.changes().filter(|(owner, _)| *owner == group);
        let queued: HashMap<&TopicPartition, _> =
            queued.map(|(_, (at, offset))| (at, offset.as_ref())).collect();
        let (mut partitions, mut changes) = (BTreeSet::new(), Vec::new());
        for LiveOffset { topic, partition, offset, expected } in offsets {
            let (topic_id, _) = self.partition(&topic, partition)?;
            let at = (StrBytes::from_string(topic.clone()), partition);
            if unstable.contains(&at) {
                return Err(SteeringError::OpenTransaction(topic, partition));
            }
            let committed = queued
                .get(&at)
                .copied()
                .unwrap_or_else(|| self.groups.get(group)?.offsets.get(&at.0, partition))
                .filter(|committed| committed.is_of(topic_id))
                .map_or(-1, |committed| committed.offset);
            if expected.is_some_and(|expected| expected != committed) {
                return Err(SteeringError::OffsetMoved(topic, partition));
            }
            partitions.insert((topic_id, partition));
            let committed = CommittedOffset::new(topic_id, offset, StrBytes::new());
            changes.push((at, Some(CommittedOffset { commit_timestamp_ms: now.unix_ms, ..committed })));
        }
        if !changes.is_empty() {
            self.with_consumer(group, |consumer, env, _| consumer.reposition(&partitions, env));
        }
        self.change_offsets(group, changes, stored);
        self.reschedule(group);
        Ok(())
    }
}
