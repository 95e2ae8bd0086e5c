//! The changes of ACLs that may be missing in the cluster's history, because the node that made them can fail before it
//! writes their entries. The metadata leader compares them with the history, and then confirms them.

use chronik_acl::Binding;
use rpds::QueueSync;
use serde::{Deserialize, Serialize};

/// The changes since the last confirmation.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Stored", into = "Stored")]
pub struct UnauditedAcls {
    /// The number of confirmed changes.
    confirmed: u64,
    since_ms: i64,
    changes: QueueSync<(Binding, bool)>,
}

#[derive(Serialize, Deserialize)]
struct Stored {
    confirmed: u64,
    since_ms: i64,
    changes: Vec<(Binding, bool)>,
}

impl UnauditedAcls {
    /// Each changed entry and whether it existed afterwards, oldest first.
    pub fn changes(&self) -> &QueueSync<(Binding, bool)> {
        &self.changes
    }

    /// A time before all these changes, in milliseconds since 1970, by the clock of an earlier metadata leader.
    pub fn since_ms(&self) -> i64 {
        self.since_ms
    }

    /// The number of all changes so far, including the confirmed ones.
    pub fn total(&self) -> u64 {
        self.confirmed + self.changes.len() as u64
    }

    pub(crate) fn is_unused(&self) -> bool {
        self.total() == 0
    }

    pub(crate) fn push(&mut self, binding: Binding, exists: bool) {
        self.changes.enqueue_mut((binding, exists));
    }

    pub(crate) fn confirm(&mut self, total: u64, at_ms: i64) {
        while self.confirmed < total && self.changes.dequeue_mut() {
            self.confirmed += 1;
            self.since_ms = at_ms;
        }
    }
}

impl From<Stored> for UnauditedAcls {
    fn from(Stored { confirmed, since_ms, changes }: Stored) -> Self {
        Self { confirmed, since_ms, changes: changes.into_iter().collect() }
    }
}

impl From<UnauditedAcls> for Stored {
    fn from(UnauditedAcls { confirmed, since_ms, changes }: UnauditedAcls) -> Self {
        Self { confirmed, since_ms, changes: changes.iter().cloned().collect() }
    }
}
