//! Which topics or ACL entries have changed between two images, so that a node's work for a change does not grow with
//! the number of the others. The log is local to a process: it is neither stored nor compared.

use std::collections::BTreeSet;
use std::sync::Arc;

use rpds::RedBlackTreeMapSync;

/// How many changes a log remembers.
const REMEMBERED: u64 = 1_024;

#[derive(Debug, Clone)]
pub(super) struct ChangeLog<T> {
    /// Shared by an image and its successors. An image that is read from a snapshot has another one.
    origin: Arc<()>,
    /// The number of changes so far.
    count: u64,
    /// The subject of each of the last changes, by its number.
    subjects: RedBlackTreeMapSync<u64, T>,
}

impl<T> Default for ChangeLog<T> {
    fn default() -> Self {
        Self { origin: Arc::default(), count: 0, subjects: RedBlackTreeMapSync::default() }
    }
}

impl<T: Clone + Ord> ChangeLog<T> {
    pub(super) fn record(&mut self, subject: T) {
        self.subjects.insert_mut(self.count, subject);
        if let Some(oldest) = self.count.checked_sub(REMEMBERED) {
            self.subjects.remove_mut(&oldest);
        }
        self.count += 1;
    }

    /// The subjects that have changed since an earlier state of this log; `None` if that is not known.
    pub(super) fn since(&self, earlier: &Self) -> Option<BTreeSet<T>> {
        let changes = self.count.checked_sub(earlier.count)?;
        let is_known = Arc::ptr_eq(&self.origin, &earlier.origin) && changes <= REMEMBERED;
        is_known.then(|| self.subjects.range(earlier.count..).map(|(_, subject)| subject.clone()).collect())
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    #[test]
    fn changes_are_known_only_from_a_recent_ancestor() {
        let (mut log, id) = (ChangeLog::default(), Uuid::from_u128);
        log.record(id(1));
        let earlier = log.clone();
        assert_eq!(log.since(&earlier), Some(BTreeSet::new()));
        for _ in 0..REMEMBERED {
            log.record(id(2));
        }
        assert_eq!(log.since(&earlier), Some([id(2)].into()));
        assert_eq!((earlier.since(&log), earlier.since(&ChangeLog::default())), (None, None));
        log.record(id(3));
        assert_eq!(log.since(&earlier), None);
    }
}
