//! Share consumers. Unlike the other clients they send Kafka frames, because a share session belongs to a connection.
//!
//! A [`member`] has a [`fetcher`] for each node, and all of them write to the [`ledger`]. The
//! [workload of the archive](super::archive) produces the records, and uses the [`admin`] requests.

pub mod admin;
mod fetcher;
mod ledger;
mod member;
pub mod wire;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use parking_lot::Mutex;
use uuid::Uuid;

use super::archive::Records;
use ledger::Ledger;
pub use ledger::{Acknowledgement, DELIVERY_LIMIT, Fate, LOCK_MS, RETRY_BACKOFF_MS};
pub use member::consume;

/// The topics that all members subscribe to.
const TOPICS: [&str; 5] = ["table", "one", "two", "copy", "second"];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Group {
    /// Begins at the log start, with `read_committed` and a retry delay.
    Committed,
    /// Begins at the log end, so it skips records if its state is lost.
    Latest,
}

impl Group {
    pub const ALL: [Self; 2] = [Self::Committed, Self::Latest];

    pub fn id(self) -> &'static str {
        match self {
            Self::Committed => "committed",
            Self::Latest => "latest",
        }
    }
}

/// One group in one partition.
#[derive(Debug, Clone, Default)]
pub struct Queue {
    pub ledger: Ledger,
    /// The records that were delivered since the last check.
    pub delivered: Records,
    /// The offsets of delivered batches that had no record.
    pub gaps: BTreeSet<i64>,
}

/// A topic id and an index.
pub type Partition = (Uuid, i32);

pub type Queues = BTreeMap<(Partition, Group), Queue>;

/// What the consumers of a run share.
#[derive(Default)]
pub struct Notes {
    pub queues: Queues,
    pub counts: Counts,
    /// The first rule that was broken.
    pub finding: Option<String>,
    pub is_stopping: bool,
}

pub type SharedNotes = Arc<Mutex<Notes>>;

impl Notes {
    /// The queue of a topic's first partition.
    pub fn queue(&mut self, topic: Uuid, group: Group) -> &mut Queue {
        self.queue_at((topic, 0), group)
    }

    pub fn queue_at(&mut self, partition: Partition, group: Group) -> &mut Queue {
        self.queues.entry((partition, group)).or_default()
    }
}

/// How often each outcome has occurred.
#[derive(Debug, Clone, Copy, Default)]
pub struct Counts {
    accepted: u64,
    rejected: u64,
    released: u64,
    renewed: u64,
    pub over_limit: u64,
}

impl Counts {
    /// A finding, if the run has left a rule unused.
    pub fn missing(self) -> Option<String> {
        [self.accepted, self.rejected, self.released, self.renewed, self.over_limit]
            .contains(&0)
            .then(|| format!("The run lacks an outcome: {self}."))
    }
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { accepted, rejected, released, renewed, over_limit } = self;
        write!(f, "{accepted} records accepted, {rejected} rejected, {released} released, ")?;
        write!(f, "{renewed} renewed, {over_limit} over the limit")
    }
}
