//! The history of a run with transactions: a list of [`Event`]s in any order. In a file each is one line of JSON.
//!
//! These rules hold for every history:
//! - A *partition* is any name that stands for one, such as `orders-0`. Nothing is deleted from it, and only the transactions of
//!   the history write to it.
//! - A *value* is a number that stands for one record in the whole history. What is tried again after an abort has other values.
//! - A *cursor* is any name that stands for a group and a partition, such as `billing/orders-0`. No two transactions commit the
//!   same offset for it, and nobody else commits any.
//! - Once all transactions have ended and their markers are written, each partition gets one [`Event::FinalLog`], and each cursor
//!   one [`Event::FinalOffset`].

use serde::{Deserialize, Serialize};

use crate::history::Name;

/// What a client did or saw.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "did", rename_all = "snake_case")]
pub enum Event {
    /// A producer made a transaction.
    Transaction(Transaction),
    /// A consumer read with `read_committed` during the run.
    Read {
        /// The consumer.
        reader: Name,
        /// The partition.
        partition: Name,
        /// The offset after the last record that the reader got before, or the one at which it began.
        position: i64,
        /// The offsets and the values that it got.
        records: Vec<(i64, u64)>,
    },
    /// The committed offset of a group was seen during the run.
    Offset {
        /// The group and the partition.
        cursor: Name,
        /// The offset.
        offset: i64,
    },
    /// A partition was read from start to end with `read_committed` after the run.
    FinalLog {
        /// The partition.
        partition: Name,
        /// The offsets and the values.
        records: Vec<(i64, u64)>,
    },
    /// The committed offset of a group was asked for after the run.
    FinalOffset {
        /// The group and the partition.
        cursor: Name,
        /// The offset, if there is one.
        offset: Option<i64>,
    },
}

/// A transaction as its producer saw it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transaction {
    /// The producer: a transactional id that is used by one instance at a time. Concurrent instances need
    /// their own names.
    pub producer: Name,
    /// Its number. A later transaction of the same producer has a higher one.
    pub id: u64,
    /// The partitions and the values that it sent or may have sent, in their order.
    #[serde(default)]
    pub writes: Vec<(Name, u64)>,
    /// The cursors and the offsets that it sent or may have sent, each cursor once.
    #[serde(default)]
    pub offsets: Vec<(Name, i64)>,
    /// Values that had been read with `read_committed` before it was asked to end. Without these no cycle can be found.
    #[serde(default)]
    pub reads: Vec<u64>,
    /// How it ended.
    pub outcome: Outcome,
}

/// What a producer knows about the end of its transaction.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// All that it sent was acknowledged, and then its commit was.
    Committed,
    /// No commit was ever asked for, or it certainly has no effect.
    Aborted,
    /// If a commit was requested, all its records were acknowledged, but the outcome is unknown.
    #[default]
    Unknown,
}

impl std::fmt::Display for Transaction {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let outcome = match self.outcome {
            Outcome::Committed => "committed",
            Outcome::Aborted => "aborted",
            Outcome::Unknown => "outcome unknown",
        };
        write!(f, "transaction {} of {} ({outcome})", self.id, self.producer)
    }
}
