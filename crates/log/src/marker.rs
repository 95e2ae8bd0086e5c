//! Markers: the control batches that end a transaction in a partition (KIP-98).
//!
//! A marker is Kafka's, with one more field at the end of its value, which clients skip: the *serial* of the
//! transaction. The coordinator gives each transaction of a producer a greater one. So a partition recognises
//! a duplicate marker, however late, even if the producer's epoch stays the same from one transaction to the
//! next.

use bytes::{Buf, BufMut, Bytes};
use serde::{Deserialize, Serialize};

use super::batch::{CONTROL, TRANSACTIONAL};
use super::builder::BatchBuilder;
use super::records::RecordSet;

/// The keys of control records: version 0, and the type.
const ABORT: [u8; 4] = [0, 0, 0, 0];
const COMMIT: [u8; 4] = [0, 0, 0, 1];

/// A producer id with one of its epochs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ProducerEpoch {
    /// Producer id.
    pub id: i64,
    /// Producer epoch.
    pub epoch: i16,
}

/// How a transaction ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// Its records count.
    Commit,
    /// Consumers with `read_committed` skip its records.
    Abort,
}

/// The content of a marker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Marker {
    /// The producer, with the lowest epoch in which it may write from now on.
    pub producer: ProducerEpoch,
    /// How the transaction ends.
    pub outcome: Outcome,
    /// The leader epoch of the coordinator that has sent the marker.
    pub coordinator_epoch: i32,
    /// The serial of the transaction; 0 in a marker that Kafka has written.
    pub serial: i64,
}

/// A marker that is to be appended, and what identifies its transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum NewMarker {
    /// The coordinator has decided.
    Decided {
        /// The marker.
        marker: Marker,
        /// The producer's epoch during the transaction. With KIP-890 that of the marker is the next one.
        epoch: i16,
    },
    /// No coordinator knows the open transaction, so it is aborted.
    Abandoned {
        /// Producer id.
        producer_id: i64,
        /// The base offset of the producer's last batch when the coordinators were asked.
        last_batch: i64,
    },
}

impl NewMarker {
    /// How the transaction is to end.
    pub fn outcome(&self) -> Outcome {
        match self {
            Self::Decided { marker, .. } => marker.outcome,
            Self::Abandoned { .. } => Outcome::Abort,
        }
    }

    /// The id of the producer whose transaction is to end.
    pub fn producer_id(&self) -> i64 {
        match self {
            Self::Decided { marker, .. } => marker.producer.id,
            Self::Abandoned { producer_id, .. } => *producer_id,
        }
    }
}

impl Marker {
    /// Returns the control batch, which takes one offset. `timestamp` is in ms since the epoch.
    pub fn encode(&self, timestamp: i64) -> Bytes {
        let mut value = Vec::with_capacity(14);
        value.put_i16(0); // version
        value.put_i32(self.coordinator_epoch);
        value.put_i64(self.serial);
        let key = if self.outcome == Outcome::Commit { COMMIT } else { ABORT };
        let mut batch = BatchBuilder::of(self.producer, -1, TRANSACTIONAL | CONTROL);
        batch.push(timestamp, Some(&key), Some(&value));
        batch.close(0)
    }

    /// Reads a batch; `None` if it is not a marker.
    pub fn decode(batch: &[u8]) -> Option<Self> {
        // Markers are never compressed.
        let records = RecordSet::open(batch, 0).ok()?;
        let header = Some(records.header()).filter(|header| header.is_control())?;
        let record = records.iter().next()?.ok()?;
        let outcome = match *record.key?.first_chunk()? {
            COMMIT => Outcome::Commit,
            ABORT => Outcome::Abort,
            _ => return None,
        };
        let mut value = record.value?.get(2..)?;
        Some(Self {
            producer: header.producer(),
            outcome,
            coordinator_epoch: value.try_get_i32().ok()?,
            serial: value.try_get_i64().unwrap_or(0),
        })
    }
}
