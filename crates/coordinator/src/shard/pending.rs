//! Offsets that are committed within transactions (KIP-98, KIP-447).
//!
//! They are in the log as a transactional batch, and *pending* in memory, until the marker of their transaction is in the log too. If it
//! commits, they take effect at that place of the log. Markers pass through the shard's queue, so that memory follows the log's order.
//!
//! Must never: show a pending offset, or let a consumer that requests stable offsets begin at one that a
//! transaction may still replace.

use std::collections::{BTreeMap, BTreeSet};

use chronik_log::{NewMarker, Outcome, ProducerEpoch};
use chronik_util::invariant;
use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

use super::offsets::records_of;
use super::queue::{OffsetChange, OnStored};
use super::{Commit, Responder, Shard, as_coordinator_error};
use crate::TransactionStep;
use crate::offsets::{TopicPartition, offset_bytes};
use crate::records::CommittedOffset;

/// New offsets, by group and partition.
type Changes = BTreeMap<(StrBytes, TopicPartition), Option<CommittedOffset>>;

/// The offsets of open transactions.
#[derive(Debug, Default)]
pub struct PendingOffsets {
    /// For each producer id, an offset of the log that is not beyond its first record, and what its records say.
    by_producer: BTreeMap<i64, (i64, Changes)>,
    /// The approximate size of all changes.
    bytes: usize,
}

fn bytes_of(group: &StrBytes, (topic, _): &TopicPartition, offset: Option<&CommittedOffset>) -> usize {
    group.len() + topic.len() + offset.map_or(0, offset_bytes)
}

impl PendingOffsets {
    /// Notes an offset whose record is in the log at `at` or after it.
    pub fn add(&mut self, producer_id: i64, at: i64, group: StrBytes, (partition, offset): OffsetChange) {
        let (_, changes) = self.by_producer.entry(producer_id).or_insert((at, Changes::new()));
        self.bytes += bytes_of(&group, &partition, offset.as_ref());
        if let Some(before) = changes.insert((group.clone(), partition.clone()), offset) {
            self.bytes -= bytes_of(&group, &partition, before.as_ref());
        }
    }

    /// The approximate size of all pending offsets, in bytes.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Ends a transaction, and returns the offsets that take effect.
    pub fn end(&mut self, producer_id: i64, outcome: Outcome) -> Changes {
        let (_, changes) = self.by_producer.remove(&producer_id).unwrap_or_default();
        for ((group, partition), offset) in &changes {
            self.bytes -= bytes_of(group, partition, offset.as_ref());
        }
        invariant!(
            !self.by_producer.is_empty() || self.bytes == 0,
            "no transaction is open, but {} bytes of offsets count as pending",
            self.bytes
        );
        if outcome == Outcome::Commit { changes } else { Changes::new() }
    }

    /// The partitions of one group that have a pending offset.
    fn partitions_of<'a>(&'a self, group: &'a StrBytes) -> impl Iterator<Item = &'a TopicPartition> {
        let of_producer = move |(_, changes): &'a (i64, Changes)| {
            let from_group = changes.range((group.clone(), (StrBytes::new(), i32::MIN))..);
            from_group.map_while(move |((owner, partition), _)| (owner == group).then_some(partition))
        };
        self.by_producer.values().flat_map(of_producer)
    }

    /// The group and partition of each pending offset.
    pub fn places(&self) -> impl Iterator<Item = &(StrBytes, TopicPartition)> {
        self.by_producer.values().flat_map(|(_, changes)| changes.keys())
    }

    /// The offset beyond which the log start offset must not move, or `at` if that is lower.
    pub fn first_needed(&self, at: i64) -> i64 {
        self.by_producer.values().map(|(first, _)| *first).fold(at, i64::min)
    }
}

impl Shard {
    /// Handles `TxnOffsetCommit`, and responds once the offsets are stored. See [`TransactionStep`] for
    /// `registered`.
    pub fn commit_pending(
        &mut self,
        group: &StrBytes,
        commit: Commit,
        producer: ProducerEpoch,
        registered: i64,
        reply: Responder<()>,
    ) {
        let changes = self.prepare_commit(group, commit, true).map(|(changes, _)| changes);
        match changes.and_then(|changes| Ok((records_of(group, &changes)?, changes))) {
            Ok((records, changes)) if !changes.is_empty() => {
                let then =
                    OnStored::Pending { group: group.clone(), producer_id: producer.id, changes, reply };
                self.queue.push_step(TransactionStep::Offsets { producer, registered, records }, then);
            }
            nothing => drop(reply.send(nothing.map(drop))),
        }
        self.reschedule(group);
    }

    /// Appends a marker, and responds once its transaction has ended here.
    pub fn append_marker(&mut self, marker: NewMarker, reply: Responder<()>) {
        self.queue.push_step(TransactionStep::Marker(marker), OnStored::Marker { marker, reply });
    }

    /// The partitions whose offsets in this group an open transaction may still change.
    pub fn unstable(&self, group: &StrBytes) -> BTreeSet<TopicPartition> {
        let queued =
            self.queue.pending().filter(|(owner, _)| *owner == group).map(|(_, partition)| partition);
        self.pending.partitions_of(group).chain(queued).cloned().collect()
    }

    pub(super) fn unstable_places(&self) -> impl Iterator<Item = (&StrBytes, &TopicPartition)> {
        self.pending.places().map(|(group, partition)| (group, partition)).chain(self.queue.pending())
    }

    /// Returns the steps to append next; `None` if it is not their turn.
    pub(super) fn next_steps(&mut self) -> Option<Vec<TransactionStep>> {
        let steps = self.queue.next_steps()?;
        let records = |step: &TransactionStep| match step {
            TransactionStep::Offsets { records, .. } => records.len(),
            TransactionStep::Marker(_) => 1,
        };
        self.rewriting.stores(steps.iter().map(records).sum());
        Some(steps)
    }

    /// Applies the results of the steps in flight: see
    /// [`OffsetStore::append_steps`](crate::OffsetStore::append_steps).
    pub(super) fn steps_ended(&mut self, results: Vec<Result<Option<i64>, ResponseError>>) {
        for (then, result) in self.queue.take_in_flight().into_iter().zip(results) {
            match (then, result.map_err(as_coordinator_error).transpose()) {
                (then, Some(stored)) => self.settle(then, stored),
                (OnStored::Marker { reply, .. }, None) => drop(reply.send(Ok(()))),
                (_, None) => {}
            }
        }
    }

    pub(super) fn marker_is_stored(&mut self, new: NewMarker) {
        for ((group, partition), offset) in self.pending.end(new.producer_id(), new.outcome()) {
            self.entry(&group).offsets.set(partition, offset);
            self.reschedule(&group);
        }
        self.pending_share.set(self.pending.bytes());
    }
}
