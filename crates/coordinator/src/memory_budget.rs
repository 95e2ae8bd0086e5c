//! Limits the bytes that the groups of a node hold in memory. Any client may join or create a group, and
//! member metadata is kept for as long as the member's session.
//!
//! Must never reject a member of ordinary size because others have exhausted the share for large members.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use chronik_limits::{LastRejection, Limit, Usage};
use chronik_util::invariant;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::CoordinatorConfig;
use crate::incidents::Incidents;
use crate::recent_fetches::RecentFetches;

/// A member that needs no more bytes than this may also use the last quarter of the budget.
const ORDINARY: usize = 16 << 10;

/// The bytes that all groups of a node share.
#[derive(Debug)]
pub struct MemoryBudget {
    most: usize,
    taken: AtomicUsize,
    rejection: LastRejection,
}

impl MemoryBudget {
    /// Creates a budget of `most` bytes.
    pub fn new(most: usize) -> Arc<Self> {
        Arc::new(Self { most, taken: AtomicUsize::new(0), rejection: LastRejection::default() })
    }

    /// Whether the budget admits a member that needs this many more bytes.
    pub fn admits(&self, bytes: usize) -> bool {
        self.fits(bytes, bytes <= ORDINARY)
    }

    /// Whether this many more bytes fit. The last quarter is the reserve.
    pub fn fits(&self, bytes: usize, may_use_reserve: bool) -> bool {
        let most = if may_use_reserve { self.most } else { self.most / 4 * 3 };
        let fits = bytes == 0 || self.taken.load(Ordering::Relaxed).saturating_add(bytes) <= most;
        if !fits {
            self.rejection.record();
        }
        fits
    }

    /// The usage of the limit that this budget enforces.
    pub fn usage(&self, limit: &'static Limit) -> Usage {
        limit.usage(self.taken.load(Ordering::Relaxed), self.most).reached_by(&self.rejection)
    }

    /// Returns the share of one group, which takes no bytes yet.
    pub fn share(self: &Arc<Self>) -> Share {
        Share { budget: self.clone(), bytes: 0 }
    }
}

/// What the consumer groups of a node share.
#[derive(Debug)]
pub struct GroupMemory {
    /// For members and what they report about themselves.
    pub members: Arc<MemoryBudget>,
    /// For committed offsets, and those of open transactions.
    pub offsets: Arc<MemoryBudget>,
    /// When a commit was last rejected because `offsets` was full.
    pub last_rejection: Mutex<Option<Instant>>,
    pub(crate) incidents: Incidents,
    pub(crate) fetches: Mutex<RecentFetches>,
}

impl GroupMemory {
    /// Creates the budgets from the settings.
    pub fn new(config: &CoordinatorConfig) -> Arc<Self> {
        Arc::new(Self {
            members: MemoryBudget::new(config.members_max_bytes),
            offsets: MemoryBudget::new(config.offsets_max_bytes),
            last_rejection: Mutex::default(),
            incidents: Incidents::default(),
            fetches: Mutex::default(),
        })
    }
}

/// The bytes that one group takes. Dropping the share gives them back.
#[derive(Debug)]
pub struct Share {
    budget: Arc<MemoryBudget>,
    bytes: usize,
}

impl Share {
    /// Sets how many bytes the group takes.
    pub fn set(&mut self, bytes: usize) {
        self.budget.taken.fetch_add(bytes, Ordering::Relaxed);
        let taken = self.budget.taken.fetch_sub(self.bytes, Ordering::Relaxed);
        invariant!(
            self.bytes <= taken,
            "{} bytes return to a budget of which only {taken} are taken",
            self.bytes
        );
        self.bytes = bytes;
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.set(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_quarter_is_for_ordinary_members() {
        let budget = MemoryBudget::new(400 << 10);
        let (mut large, mut ordinary) = (budget.share(), budget.share());
        assert!(budget.admits(300 << 10) && !budget.admits(301 << 10));
        large.set(300 << 10);
        assert!(budget.admits(ORDINARY) && !budget.admits(ORDINARY + 1));
        ordinary.set(100 << 10);
        assert!(budget.admits(0) && !budget.admits(1));
        large.set(1);
        drop(ordinary);
        assert!(budget.admits(299 << 10));
    }
}
