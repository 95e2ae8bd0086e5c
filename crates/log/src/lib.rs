//! The pure core of a partition: it checks and reads record batches, and computes the partition's state from its Raft
//! log.
//!
//! A partition is a Raft group. The *body* of a log entry is one or more Kafka record batches (magic 2), exactly as the
//! producers sent them. From the bodies, in log order, every replica computes the same [`PartitionState`]: offsets,
//! high watermark, producer sequences, leader epochs and the time index.
//!
//! | module | subject |
//! |---|---|
//! | [`batch`] | the header of a stored batch; the 16 bytes that Fetch patches |
//! | [`error`] | batch errors and their Kafka error codes |
//! | [`validate`] | validation of the batches of a Produce request |
//! | [`incoming`], [`compressing`] | recompression and timestamps, as the topic requires |
//! | [`Author`] | the marks of batches in a dead-letter topic |
//! | [`compression`], [`records`] | decompressing and reading the records of a batch |
//! | [`search`] | the conditions of an operator's search for records |
//! | [`builder`] | batches that the broker itself writes |
//! | [`producers`], [`in_flight`] | idempotence: new, duplicate and out-of-order batches (KIP-98) |
//! | [`transactions`], [`marker`] | open and aborted transactions, and their markers |
//! | [`epochs`] | the end offset of each leader epoch (KIP-101, KIP-320) |
//! | [`times`] | the time index |
//! | [`retention`] | retention by age and by size |
//! | [`write_times`] | the age of records without a timestamp, or with one in seconds |
//! | [`cleaning`] | log compaction |
//! | [`gaps`] | the offsets without a record, as far as the log has been read |
//! | [`trimming`] | the rest of a batch in which a log starts |
//! | [`share`] | the progress and the locks of share groups (KIP-932) |
//! | [`control`] | control entries |
//! | [`state`] | the state machine: apply, snapshot, log start |
//!
//! This core must never do I/O, read a clock, or change a record; and no input, however
//! hostile, may make it panic or grow without bound.

mod author;
pub mod batch;
pub mod builder;
pub mod cleaning;
pub mod compressing;
pub mod compression;
pub mod control;
pub mod epochs;
pub mod error;
pub mod gaps;
mod gzip;
pub mod in_flight;
pub mod incoming;
#[cfg(test)]
mod interop;
mod lz4;
pub mod marker;
mod message_set;
mod outline;
pub mod prefix;
pub mod producers;
mod range_map;
mod record_bytes;
pub mod records;
pub mod retention;
pub mod search;
mod search_filter;
pub mod share;
pub mod state;
pub mod times;
pub mod transactions;
pub mod trimming;
pub mod validate;
mod wire;
pub mod write_times;
mod zstd_frames;

pub use author::Author;
pub use batch::{BatchHeader, batches, patched_prefix};
pub use builder::{BatchBuilder, gap};
pub use cleaning::{AbortedRecords, Cleaned, Cleaning, LastOffsets, RecordFilter, visit_cleaned};
pub use compressing::Compression;
pub use compression::Codec;
pub use control::{Control, ControlError};
pub use epochs::EpochTable;
pub use error::BatchError;
pub use in_flight::InFlightBatches;
pub use incoming::{Rules, prepare, prepare_if_cheap};
pub use marker::{Marker, NewMarker, Outcome, ProducerEpoch};
pub use prefix::{Chunk, Condenser, Prefix};
pub use producers::{Producers, Sequenced, Verdict};
pub use record_bytes::RecordBytes;
pub use records::{Record, RecordSet};
pub use retention::Retention;
pub use search_filter::{FieldOperator, JsonField, RecordHeader, SearchFilter};
pub use state::{AppliedEntry, ApplyError, Deleted, PartitionState, Position};
pub use times::TimeIndex;
pub use transactions::{Aborted, Participant, Transactions};
pub use trimming::trim_start;
pub use validate::{BatchSummary, Limits, greatest_timestamp, validate_produce};
pub use wire::DecodeError;
pub use write_times::{Stamp, WriteTimes, write_time};
