//! A week of measurements: the health of the cluster, the load of nodes, the traffic and size of topics, and the lag of
//! groups.
//!
//! Each run of a node's process writes its own blocks with a [`Recorder`]. All nodes store the blocks of all runs, and
//! list them in a [`Catalog`]. A block has one writer, so of two copies the higher revision is the right one. A
//! [`Reader`] combines the blocks to answer queries.
//!
//! Must never: report a value that was not measured as zero.

mod block;
mod catalog;
mod encoding;
mod health;
mod reader;
mod recorder;
mod series;
#[cfg(test)]
mod tests;
mod usage;

use uuid::Uuid;

pub use block::BlockId;
pub use catalog::{Catalog, Version};
pub use encoding::{DamagedBlock, EncodedBlock, HEADER_BYTES, revision};
pub use health::HealthState;
pub use reader::{Audience, Reader};
pub use recorder::{Recorder, Sample};

/// The time between two readings, in milliseconds.
pub const STEP_MS: i64 = 10_000;
/// The length of a step after [`FINE_RETENTION_MS`].
pub const COARSE_STEP_MS: i64 = 300_000;
/// An hour, in milliseconds.
pub const HOUR_MS: i64 = 3_600_000;
/// How long the steps of [`STEP_MS`] are kept.
pub const FINE_RETENTION_MS: i64 = 2 * HOUR_MS;
/// How long measurements are kept.
pub const RETENTION_MS: i64 = 7 * 24 * HOUR_MS;
/// The [`Measure::LedShare`] of a node that leads all partitions of a topic.
pub const WHOLE_TOPIC: u64 = 1_000_000_000;

/// A quantity that a node measures. The numbers are stored, so they must not change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u32)]
pub enum Measure {
    /// For how many milliseconds the node has measured.
    Uptime = 1,
    /// For how many milliseconds the node has seen the owner, another node, alive.
    PeerUptime = 2,
    /// The bytes of a topic that the node has accepted from the owner, a principal.
    BytesIn = 3,
    /// The bytes of a topic that it has sent to the owner.
    BytesOut = 4,
    /// The size of the partitions of a topic that it leads.
    LedBytes = 5,
    /// Their share of the topic's partitions, in parts of [`WHOLE_TOPIC`].
    LedShare = 6,
    /// The lag of the owner, a group that the node coordinates, in a topic.
    Lag = 7,
    /// The node's CPU usage, in percent of one core.
    CpuPercent = 8,
    /// Its resident memory.
    Memory = 9,
    /// The free space of its fullest volume.
    DiskFree = 10,
    /// The bytes per second that it appends as a leader.
    RateIn = 11,
    /// The bytes per second that it sends to consumers.
    RateOut = 12,
    /// Its median produce latency, in microseconds.
    ProduceP50 = 13,
    /// The 99th percentile of that latency.
    ProduceP99 = 14,
    /// The 99th percentile of its commit latency.
    CommitP99 = 15,
    /// The 99th percentile of its flush latency.
    FsyncP99 = 16,
}

/// How the values within a step are combined.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Aggregation {
    Sum,
    Max,
    Min,
    /// All series of the measure have the values of the same, last reading.
    Last,
}

impl Measure {
    fn aggregation(self) -> Aggregation {
        match self {
            Self::Uptime | Self::PeerUptime | Self::BytesIn | Self::BytesOut => Aggregation::Sum,
            Self::LedBytes | Self::LedShare => Aggregation::Last,
            Self::DiskFree => Aggregation::Min,
            _ => Aggregation::Max,
        }
    }
}

impl Aggregation {
    fn combine(self, earlier: Option<u64>, later: u64) -> u64 {
        match (self, earlier) {
            (Self::Last, _) | (_, None) => later,
            (Self::Sum, Some(earlier)) => earlier.saturating_add(later),
            (Self::Max, Some(earlier)) => earlier.max(later),
            (Self::Min, Some(earlier)) => earlier.min(later),
        }
    }
}

/// Names a series of a [`Measure`]. The parts that the measure does not have are empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct SeriesKey {
    /// A principal, a group or a node.
    pub owner: String,
    /// The name of a topic.
    pub topic: String,
    /// Distinguishes that topic from earlier and later ones with its name; see [`topic_tag`].
    pub topic_tag: u32,
}

impl SeriesKey {
    /// The key of a topic's series.
    pub fn new(owner: &str, topic: &str, topic_id: Uuid) -> Self {
        Self { owner: owner.to_owned(), topic: topic.to_owned(), topic_tag: topic_tag(topic_id) }
    }
}

/// Shortens the id of a topic.
pub fn topic_tag(id: Uuid) -> u32 {
    crc32c::crc32c(id.as_bytes())
}

fn round_down(ms: i64, step_ms: i64) -> i64 {
    ms - ms.rem_euclid(step_ms)
}

fn round_up(ms: i64, step_ms: i64) -> i64 {
    round_down(ms + step_ms - 1, step_ms)
}
