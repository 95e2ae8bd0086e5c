//! The pure core of a partition: it checks and reads record batches, and computes the partition's state from its Raft
//! log.
//!
//! A partition is a Raft group. The *body* of a log entry is one or more Kafka record batches (magic 2), exactly as the
//! producers sent them. From the bodies, in log order, every replica computes the same [`PartitionState`]: offsets,
//! high watermark, producer sequences, leader epochs and the time index.
//!
//! | module | what it answers |
//! |---|---|
//! | [`batch`] | what does the header of a stored batch say; which 16 bytes does Fetch patch |
//! | [`error`] | what is wrong with a batch, and what does the client hear |
//! | [`validate`] | may this batch of a Produce request enter the log |
//! | [`incoming`], [`compressing`] | what does the topic make of it before |
//! | [`compression`], [`records`] | which records are in a batch |
//! | [`builder`] | a batch from a few records that the broker itself writes |
//! | [`producers`], [`tail`] | is this batch new, a duplicate, or out of order (KIP-98) |
//! | [`transactions`], [`marker`] | which transactions are open or were aborted, and what ends one |
//! | [`epochs`] | where did a leader epoch end (KIP-101, KIP-320) |
//! | [`times`] | where to look for a timestamp |
//! | [`retention`] | which records are old, or too many, and may go |
//! | [`cleaning`] | which records of a compacted topic may go, and what is left of their batches |
//! | [`control`] | what is in the log beside records |
//! | [`state`] | all of it together: apply, snapshot, log start |
//!
//! This core must never do I/O, read a clock, or change a record; and no input, however
//! hostile, may make it panic or grow without bound.

pub mod batch;
pub mod builder;
pub mod cleaning;
pub mod compressing;
pub mod compression;
pub mod control;
pub mod epochs;
pub mod error;
pub mod incoming;
#[cfg(test)]
mod interop;
mod lz4;
pub mod marker;
mod message_set;
mod outline;
pub mod prefix;
pub mod producers;
pub mod records;
pub mod retention;
pub mod state;
pub mod tail;
pub mod times;
pub mod transactions;
pub mod validate;
mod wire;

pub use batch::{BatchHeader, batches, patched_prefix};
pub use builder::{BatchBuilder, gap};
pub use cleaning::{AbortedRecords, Cleaned, Cleaning, LastOffsets, Sieve};
pub use compressing::Compression;
pub use compression::Codec;
pub use control::{Control, ControlError};
pub use epochs::EpochTable;
pub use error::BatchError;
pub use incoming::{Rules, prepare, prepare_if_cheap};
pub use marker::{Marker, NewMarker, Outcome, ProducerEpoch};
pub use prefix::{Chunk, Condenser, Prefix};
pub use producers::{Producers, Sequenced, Verdict};
pub use records::{Record, RecordSet};
pub use retention::Retention;
pub use state::{AppliedEntry, ApplyError, Deleted, PartitionState, Position};
pub use tail::Tail;
pub use times::TimeIndex;
pub use transactions::{Aborted, Participant, Transactions};
pub use validate::{BatchSummary, Limits, greatest_timestamp, validate_produce};
pub use wire::DecodeError;
