//! The records view: one record of a partition, in place of the table.
//!
//! `seek` finds the record, `search` one that meets conditions, `content` turns it into lines that are safe to draw, and `pane` has the state and the keys.
//!
//! Must never let the bytes of a record reach the terminal as control sequences, or reach a recording.

pub mod content;
pub mod pane;
mod search;
pub mod seek;

use chronik_schema::search::Query;
use content::Content;

/// Which record is wanted. All of them are read with `read_committed`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Seek {
    /// The last record of a partition of this topic, whichever has the latest timestamp.
    Topic(String),
    /// A record of a partition.
    Partition(PartitionName, At),
    /// The record at a group's committed offset. Without a partition: in the one that the group is stuck on, or else
    /// in the one with the highest lag.
    Group(String, Option<PartitionName>),
    /// A record of a partition, among those that meet these conditions.
    Matching(PartitionName, At, Query),
}

/// A position in a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum At {
    /// The first record.
    Oldest,
    /// The last record.
    Newest,
    /// The last record before this offset.
    Before(i64),
    /// The first record after this offset.
    After(i64),
}

/// A topic and the number of one of its partitions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionName {
    /// The topic.
    pub topic: String,
    /// The number.
    pub partition: i32,
}

impl std::fmt::Display for PartitionName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}-{}", self.topic, self.partition)
    }
}

/// The result of a [`Seek`], with the record as it was read or as it is shown.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SeekResult<R = Content> {
    /// The partition that was read.
    pub partition: PartitionName,
    /// The offsets that can be read from it.
    pub offsets: std::ops::Range<i64>,
    /// The record, if there is one.
    pub record: Option<R>,
    /// Sentences that say what the record is, or why it is not the one that was wanted.
    pub notes: Vec<String>,
}
