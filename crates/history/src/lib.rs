//! The cluster's history: the audit log, events, and their causes.
//!
//! All entries are in the topic [`CLUSTER_HISTORY`](chronik_metadata::CLUSTER_HISTORY), one JSON object per
//! record ([`entry`]), so that every Kafka consumer can read them. The node that executes a change records it
//! ([`recorder`]), with the [`values`] before and after. Events are the differences between two topology
//! snapshots ([`topology`]); similar ones are gathered into one event ([`gathering`]), which the leader of
//! the metadata group records. [`deletions`] reports what retention deletes, and [`timeline`] relates events
//! to their causes. [`destructive`] defines which changes can remove records or offsets. A change passes its hazards
//! and its [`exact`] values to the audit through [`Consequences`].
//!
//! Everything is pure, except for the recorder, which keeps unrecorded entries in a file, and the [`note`]s that it
//! receives. Must never: hold a secret, or one entry for each of thousands of partitions that one cause has touched.

pub mod acl_entries;
mod changes;
mod consequences;
pub mod deletions;
pub mod destructive;
pub mod duplicates;
pub mod entry;
pub mod exact;
pub mod findings;
pub mod gathering;
pub mod group_events;
pub mod note;
pub mod recorder;
pub mod redundancy;
pub mod timeline;
pub mod topology;
pub mod usage;
pub mod values;

use chronik_admin_types::v1::Truncation;

pub use chronik_metadata::Subject;
pub use consequences::Consequences;
pub use deletions::Deletions;
pub use entry::{Change, Entry};
pub use exact::ExactChange;
pub use gathering::Gatherer;
pub use note::Note;
pub use recorder::{Ids, Recorder};
pub use timeline::timeline;
pub use topology::TopologySnapshot;
pub use values::{Values, values_of, values_of_topic};

/// The filter of a request for entries. The newest matching ones are returned.
pub struct Wanted {
    /// Only entries since this time, in milliseconds since 1970.
    pub since_ms: Option<i64>,
    /// Only entries up to and including this time.
    pub until_ms: Option<i64>,
    /// The most entries to return.
    pub limit: usize,
    /// Only entries for which this function returns true.
    pub fits: Box<dyn Fn(&Entry) -> bool + Send + Sync>,
}

impl Wanted {
    /// Whether an entry matches, apart from the limit.
    pub fn includes(&self, entry: &Entry) -> bool {
        self.since_ms.is_none_or(|since| entry.at_ms() >= since)
            && self.until_ms.is_none_or(|until| entry.at_ms() <= until)
            && (self.fits)(entry)
    }
}

/// The entries that match a request.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Recalled {
    /// Oldest first.
    pub entries: Vec<Entry>,
    /// The end offset of the topic; `None` if the topic cannot be read at the moment. Then `entries` has only those
    /// that this node has not recorded yet.
    pub end: Option<i64>,
    /// If the search stopped early, the time up to which entries may be missing.
    pub unread_until_ms: Option<i64>,
    /// Whether the topic's leader was read. Otherwise the newest entries may be missing.
    pub is_current: bool,
}

impl Recalled {
    /// Keeps the newest entries, and reports whether any are missing. The request must have wanted more than `limit`.
    pub fn keep_newest(&mut self, limit: usize) -> Truncation {
        let omitted = self.entries.drain(..self.entries.len().saturating_sub(limit));
        let next_until_ms = omitted.map(|entry| entry.at_ms()).max().max(self.unread_until_ms);
        Truncation { truncated: Some(next_until_ms.is_some()), next_until_ms }
    }
}

/// The entries from some offset on.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Page {
    /// The recorded entries with their offsets.
    pub entries: Vec<(i64, Entry)>,
    /// The offset of the next request.
    pub next: i64,
    /// Whether entries between the requested offset and the first returned one may be missing.
    pub is_gap: bool,
    /// Entries of this node that are not recorded yet, because the topic has no leader.
    pub waiting: Vec<Entry>,
}
