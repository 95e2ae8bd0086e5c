//! A partition's role in transactions: it appends their batches and markers, and reports which are open.
//!
//! Markers wait in the same queue as batches, and share their entries. Like a batch, a marker is on the disks
//! of a quorum when it is acknowledged.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::accumulator::Item;
use super::{AppendError, Appending, LivePartition, NewBatch};
use chronik_log::transactions::Participant;
use chronik_log::{Control, NewMarker, ProducerEpoch};

/// A transaction that has records in the partition, and no marker yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OpenTransaction {
    /// Its producer.
    pub producer: ProducerEpoch,
    /// The offset of its first record.
    pub first: i64,
    /// The base offset of its last batch.
    pub last_batch: i64,
}

impl OpenTransaction {
    /// The marker that aborts it without a coordinator, unless it has grown or ended by then.
    pub fn abandon(&self) -> NewMarker {
        NewMarker::Abandoned { producer_id: self.producer.id, last_batch: self.last_batch }
    }
}

/// A producer that the partition remembers (KIP-664).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ActiveProducer {
    /// Its id and its greatest epoch.
    pub producer: ProducerEpoch,
    /// The sequence number of its last record in that epoch; −1: none.
    pub last_sequence: i32,
    /// The greatest timestamp of its last batch, in ms since the epoch; −1: none.
    pub last_timestamp: i64,
    /// The coordinator epoch of its last marker; −1: none.
    pub coordinator_epoch: i32,
    /// The first offset of its open transaction.
    pub open_since: Option<i64>,
}

impl LivePartition {
    /// Like [`LivePartition::append`]. The batch may open a transaction if `registered` is the serial of one
    /// to which the coordinator has added this partition.
    pub fn append_registered(self: &Arc<Self>, batch: NewBatch, registered: Option<i64>) -> Appending {
        self.enqueue(Item::Batch(batch, registered))
    }

    /// Queues a marker. If it is not needed, the result is [`AppendError::Ended`](super::AppendError::Ended).
    /// See [`NewBatch`] for `only_in_term`.
    pub fn append_marker(self: &Arc<Self>, marker: NewMarker, only_in_term: Option<u64>) -> Appending {
        self.enqueue(Item::Marker(marker, only_in_term))
    }

    /// The offset up to which consumers with `read_committed` read, as far as this replica knows.
    pub fn last_stable_offset(&self) -> i64 {
        self.state.lock().last_stable_offset()
    }

    /// Whether the producer has an open transaction here, so that its batches need not be registered.
    pub fn is_in_transaction(&self, producer: ProducerEpoch) -> bool {
        self.state.lock().transactions().of(producer.id).is_open_in(producer.epoch)
    }

    /// Whether the marker's transaction has ended here, so that appending the marker would change nothing.
    pub fn has_ended(&self, marker: NewMarker) -> bool {
        self.state.lock().transactions().of(marker.producer_id()).takes_marker(marker).is_none()
    }

    /// The serial of the producer's last marker; 0 if the partition knows of none.
    pub fn last_serial(&self, producer_id: i64) -> i64 {
        self.state.lock().transactions().of(producer_id).ended
    }

    /// The transactional producers by id, including those that have expired.
    pub fn participants(&self) -> Vec<(i64, Participant)> {
        self.state.lock().transactions().remembered().collect()
    }

    /// The open transactions, the oldest first.
    pub fn open_transactions(&self) -> Vec<OpenTransaction> {
        let state = self.state.lock();
        let open = |(first, id)| {
            let known = state.transactions().of(id);
            OpenTransaction {
                producer: ProducerEpoch { id, epoch: known.epoch },
                first,
                last_batch: known.last_batch,
            }
        };
        state.transactions().open().map(open).collect()
    }

    /// Whether a producer has appended nothing from the offset `idle_since` on, and can expire.
    pub fn has_idle_producers(&self, idle_since: i64) -> bool {
        let state = self.state.lock();
        state.producers().any_idle_since(idle_since, state.transactions())
            || state.transactions().any_idle_since(idle_since)
    }

    /// Proposes [`Control::ExpireProducers`], unless that would change nothing.
    pub async fn expire_producers(&self, idle_since: i64) -> Result<(), AppendError> {
        if !self.has_idle_producers(idle_since) {
            return Ok(());
        }
        let (_, term) = self.ready().await?;
        self.propose(term, Control::ExpireProducers(idle_since)).await
    }

    /// The producers that the partition remembers, by id.
    pub fn active_producers(&self) -> Vec<ActiveProducer> {
        let state = self.state.lock();
        let ids: BTreeSet<i64> =
            state.producers().iter().map(|(id, _)| id).chain(state.transactions().participants()).collect();
        let active = |id| {
            let (known, sequenced) = (state.transactions().of(id), state.producers().get(id));
            let wrote_in = sequenced.map_or(-1, chronik_log::producers::Producer::epoch);
            let last = sequenced.and_then(|producer| producer.batches().last());
            ActiveProducer {
                producer: ProducerEpoch { id, epoch: known.epoch.max(wrote_in) },
                last_sequence: last.filter(|_| wrote_in >= known.epoch).map_or(-1, |last| last.last),
                last_timestamp: last.map_or(-1, |last| last.timestamp),
                coordinator_epoch: known.coordinator_epoch,
                open_since: known.open_since,
            }
        };
        ids.into_iter().map(active).collect()
    }
}
