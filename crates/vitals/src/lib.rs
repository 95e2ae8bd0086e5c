//! The vital signs of Kafka clients.
//!
//! Each connection counts into an [`Activity`] of its own. Every few seconds the node moves these into its
//! [`History`], from which it makes a [`Report`] for an operator, and into the [`Totals`] of its metrics.
//! The [`Consumption`] of a connection stays with it.
//!
//! Must never: do I/O, read a clock, or grow with the number or length of the names that clients invent.

mod activity;
mod application;
mod consumption;
mod errors;
mod history;
#[cfg(test)]
mod tests;
mod totals;

pub use activity::{
    Activity, ClientKey, CommitWait, Counters, Denial, GroupActivity, MisscaledTimestamp, RecordBytes,
    StreamsStatus,
};
pub use application::{is_streams_thread, stem};
pub use consumption::{
    ConsumerConnection, ConsumerSelection, ConsumerState, Consumption, Departure, LeaveReason, Membership,
    PartitionId, Position, Read,
};
pub use errors::{ErrorCount, Errors};
pub use history::{ClientTable, History, RETENTION_MS, Report, ReportedClient, Selection};
pub use totals::{ClientTotals, Totals};

/// The longest part of a name or message that is kept, in bytes.
pub const MAX_TEXT: usize = 250;

/// Returns at most the first `bytes` of a text.
pub fn prefix(text: &str, bytes: usize) -> &str {
    text.split_at(text.floor_char_boundary(bytes)).0
}
