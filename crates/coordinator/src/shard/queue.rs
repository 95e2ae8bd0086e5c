//! Records that wait to be appended to one partition, and what takes effect once they are stored.
//!
//! While one append is in flight, the next records gather here, so that a busy partition spends one Raft
//! round on many commits. The order is kept: what was queued first is stored first and takes effect first.

use std::collections::VecDeque;

use bytes::Bytes;
use chronik_log::NewMarker;
use chronik_util::invariant;
use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;
use tokio::sync::oneshot;

use crate::group::AfterAppend;
use crate::offsets::TopicPartition;
use crate::records::CommittedOffset;
use crate::{StateRecord, TransactionStep};

/// A partition with its new offset; `None` removes the offset.
pub type OffsetChange = (TopicPartition, Option<CommittedOffset>);

/// Receives whether the records were stored.
pub type Reply = oneshot::Sender<Result<(), ResponseError>>;

/// Sends a response that has waited until a consumer group is stored, or the error in its place.
pub type Waiter = Box<dyn FnOnce(Result<(), ResponseError>) + Send>;

/// What takes effect once its records are stored.
pub enum OnStored {
    /// The changes of a consumer group are stored (see `consumer_log`).
    Consumer {
        /// The group.
        group: StrBytes,
        /// The response that waits for them.
        waiter: Option<Waiter>,
    },
    /// A step of the group's state machine.
    Group {
        /// The group.
        group: StrBytes,
        /// The group's metadata as it is stored.
        value: Bytes,
        /// What the group waits for.
        then: AfterAppend,
    },
    /// A part of the live records is rewritten (see `rewriting`).
    Part,
    /// Offsets are set or removed.
    Offsets {
        /// The group.
        group: StrBytes,
        /// The changes.
        changes: Vec<OffsetChange>,
        /// Receives the result.
        reply: Reply,
    },
    /// Offsets are pending until their transaction ends.
    Pending {
        /// The group.
        group: StrBytes,
        /// The producer of the transaction.
        producer_id: i64,
        /// The changes.
        changes: Vec<OffsetChange>,
        /// Receives the result.
        reply: Reply,
    },
    /// A transaction ends.
    Marker {
        /// Its marker.
        marker: NewMarker,
        /// Receives the result.
        reply: Reply,
    },
    /// The group is deleted.
    DeleteGroup {
        /// The group.
        group: StrBytes,
        /// Receives the result.
        reply: Reply,
    },
}

impl OnStored {
    fn group(&self) -> Option<&StrBytes> {
        match self {
            Self::Consumer { group, .. }
            | Self::Group { group, .. }
            | Self::Offsets { group, .. }
            | Self::DeleteGroup { group, .. }
            | Self::Pending { group, .. } => Some(group),
            Self::Part | Self::Marker { .. } => None,
        }
    }

    /// Sends an error to the waiting client, if any. The rest may still take effect.
    pub fn reject(&mut self, error: ResponseError) {
        match self {
            Self::Part | Self::Group { .. } => {}
            Self::Consumer { waiter, .. } => {
                if let Some(waiter) = waiter.take() {
                    waiter(Err(error));
                }
            }
            Self::Offsets { reply, .. }
            | Self::DeleteGroup { reply, .. }
            | Self::Pending { reply, .. }
            | Self::Marker { reply, .. } => {
                let _ = std::mem::replace(reply, oneshot::channel().0).send(Err(error));
            }
        }
    }
}

fn bytes_of(records: &[StateRecord]) -> usize {
    records.iter().map(|(key, value)| key.len() + value.as_ref().map_or(0, Bytes::len)).sum()
}

struct Waiting {
    records: Vec<StateRecord>,
    /// In place of the records: what a transaction writes needs a batch of its own.
    step: Option<TransactionStep>,
    bytes: usize,
    then: OnStored,
}

/// Requests are combined into batches of at most this size. A larger request has a batch of its own.
pub const BATCH_BYTES: usize = 512 << 10;

/// The queue of one partition.
#[derive(Default)]
pub struct AppendQueue {
    waiting: VecDeque<Waiting>,
    waiting_bytes: usize,
    in_flight: Vec<OnStored>,
}

impl AppendQueue {
    /// Returns the bytes of the records that wait.
    pub fn waiting_bytes(&self) -> usize {
        self.waiting_bytes
    }

    /// Whether an append is in flight.
    pub fn is_busy(&self) -> bool {
        !self.in_flight.is_empty()
    }

    /// Queues records.
    pub fn push(&mut self, records: Vec<StateRecord>, then: OnStored) {
        let bytes = bytes_of(&records);
        self.waiting_bytes += bytes;
        self.waiting.push_back(Waiting { records, step: None, bytes, then });
    }

    /// Queues something that has no records of its own, and holds about `bytes` of memory.
    pub fn push_waiting(&mut self, bytes: usize, then: OnStored) {
        let bytes = bytes + size_of::<Waiting>();
        self.waiting_bytes += bytes;
        self.waiting.push_back(Waiting { records: Vec::new(), step: None, bytes, then });
    }

    /// Drops the waiting generations of a classic group that has become a consumer group.
    pub fn discard_generations(&mut self, of: &StrBytes) {
        self.waiting.retain(|waiting| {
            let is_obsolete = matches!(&waiting.then, OnStored::Group { group, .. } if group == of);
            self.waiting_bytes -= if is_obsolete { waiting.bytes } else { 0 };
            !is_obsolete
        });
    }

    /// Queues a step of a transaction.
    pub fn push_step(&mut self, step: TransactionStep, then: OnStored) {
        let bytes = match &step {
            TransactionStep::Offsets { records, .. } => bytes_of(records),
            TransactionStep::Marker(marker) => size_of_val(marker),
        };
        self.waiting_bytes += bytes;
        self.waiting.push_back(Waiting { records: Vec::new(), step: Some(step), bytes, then });
    }

    /// Returns the steps at the head of the queue; `None` while an append is in flight or none is there.
    pub fn next_steps(&mut self) -> Option<Vec<TransactionStep>> {
        if self.is_busy() {
            return None;
        }
        let mut steps = Vec::new();
        while let Some(next) = self.waiting.pop_front_if(|next| next.step.is_some()) {
            self.waiting_bytes -= next.bytes;
            steps.extend(next.step);
            self.in_flight.push(next.then);
        }
        (!steps.is_empty()).then_some(steps)
    }

    /// Returns the records of the next append; `None` while an append is in flight or no records are next. `changes`
    /// returns further records of each group that the append concerns. If it fails, so does the request.
    pub fn next_batch(
        &mut self,
        mut changes: impl FnMut(&StrBytes) -> Result<Vec<StateRecord>, ResponseError>,
    ) -> Option<Vec<StateRecord>> {
        if self.is_busy() {
            return None;
        }
        let (mut records, mut bytes) = (Vec::new(), 0);
        while let Some(mut next) = self.waiting.pop_front_if(|next| {
            next.step.is_none() && (self.in_flight.is_empty() || bytes + next.bytes <= BATCH_BYTES)
        }) {
            self.waiting_bytes -= next.bytes;
            match next.then.group().map_or(Ok(Vec::new()), &mut changes) {
                Ok(changed) => {
                    bytes += bytes_of(&changed);
                    records.extend(changed);
                }
                Err(error) => next.then.reject(error),
            }
            bytes += next.bytes;
            records.extend(next.records);
            self.in_flight.push(next.then);
        }
        invariant!(
            !self.waiting.is_empty() || self.waiting_bytes == 0,
            "an empty append queue counts {} waiting bytes",
            self.waiting_bytes
        );
        self.is_busy().then_some(records)
    }

    /// Notes that an append of records that did not wait here has begun.
    pub fn begin(&mut self, then: OnStored) {
        self.in_flight.push(then);
    }

    /// Sends an error to the clients that wait for the append in flight, and returns the steps of groups that
    /// wait for it. What the append changes is kept, and takes effect if its records are stored after all.
    pub fn reject_in_flight(&mut self, error: ResponseError) -> Vec<(StrBytes, AfterAppend)> {
        let mut steps = Vec::new();
        for then in &mut self.in_flight {
            match then {
                OnStored::Part | OnStored::Group { then: AfterAppend::Nothing, .. } => {}
                OnStored::Group { group, then, .. } => {
                    steps.push((group.clone(), std::mem::replace(then, AfterAppend::Nothing)));
                }
                other => other.reject(error),
            }
        }
        steps
    }

    /// Returns what takes effect, or fails, because the append in flight has ended.
    pub fn take_in_flight(&mut self) -> Vec<OnStored> {
        std::mem::take(&mut self.in_flight)
    }

    /// Empties the queue, and returns what waited in it.
    pub fn take_waiting(&mut self) -> Vec<OnStored> {
        self.waiting_bytes = 0;
        self.waiting.drain(..).map(|waiting| waiting.then).collect()
    }

    fn all(&self) -> impl Iterator<Item = &OnStored> {
        self.in_flight.iter().chain(self.waiting.iter().map(|waiting| &waiting.then))
    }

    /// Returns the groups and partitions of the offsets that will be pending once they are stored.
    pub fn pending(&self) -> impl Iterator<Item = (&StrBytes, &TopicPartition)> {
        let of_commits = self.all().filter_map(|then| match then {
            OnStored::Pending { group, changes, .. } => {
                Some(changes.iter().map(move |(partition, _)| (group, partition)))
            }
            _ => None,
        });
        of_commits.flatten()
    }

    /// Returns the groups of everything that is in flight or in the queue. A group may occur several times.
    pub fn groups(&self) -> impl Iterator<Item = &StrBytes> {
        self.all().filter_map(OnStored::group)
    }

    /// Returns the partitions of `group` whose offsets will be changed by an append in flight or in the
    /// queue.
    pub fn partitions_of(&self, group: &StrBytes) -> Vec<TopicPartition> {
        let of_group = self.changes().filter(|(owner, _)| *owner == group);
        of_group.map(|(_, (partition, _))| partition.clone()).collect()
    }

    /// Returns the changes of offsets that are in flight or in the queue, each with its group, in order.
    pub fn changes(&self) -> impl Iterator<Item = (&StrBytes, &OffsetChange)> {
        let of_commits = self.all().filter_map(|then| match then {
            OnStored::Offsets { group, changes, .. } => {
                Some(changes.iter().map(move |change| (group, change)))
            }
            _ => None,
        });
        of_commits.flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(bytes: usize) -> StateRecord {
        (Bytes::from(vec![0; bytes]), None)
    }

    fn nothing() -> OnStored {
        OnStored::Group { group: StrBytes::new(), value: Bytes::new(), then: AfterAppend::Nothing }
    }

    #[test]
    fn small_requests_share_a_batch_and_a_large_one_has_its_own() {
        let mut queue = AppendQueue::default();
        for bytes in [10, 20, BATCH_BYTES, BATCH_BYTES * 2, 30] {
            queue.push(vec![record(bytes)], nothing());
        }
        let mut batches = Vec::new();
        while let Some(batch) = queue.next_batch(|_| Ok(Vec::new())) {
            assert!(queue.next_batch(|_| Ok(Vec::new())).is_none(), "one append at a time");
            batches.push(batch.iter().map(|(key, _)| key.len()).collect::<Vec<_>>());
            assert_eq!(queue.take_in_flight().len(), batch.len());
        }
        assert_eq!(batches, [vec![10, 20], vec![BATCH_BYTES], vec![BATCH_BYTES * 2], vec![30]]);
        assert_eq!(queue.waiting_bytes(), 0);
    }
}
