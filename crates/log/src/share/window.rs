//! The window: the offsets in which new records are acquired. It begins at the first record that is available or
//! locked, and so passes those that wait for a retry or a dead letter. It never moves back to them.
//!
//! Must never: let the waiting records make the state grow without bound.

use super::partition::{Now, SharePartition};
use crate::range_map::length;

/// The window passes no further waiting record while this many ranges of offsets are unfinished.
pub(super) const MAX_WAITING_RANGES: usize = 10_000;

impl SharePartition {
    pub(super) fn window_start(&self) -> i64 {
        self.state.window_start.max(self.passed)
    }

    fn may_pass(&self) -> bool {
        self.state.unfinished.iter().len().max(self.delayed.iter().len()) < MAX_WAITING_RANGES
    }

    /// Moves the window, and notes since when its first record is in flight.
    pub(super) fn note_front(&mut self, now: Now) {
        let from = self.window_start();
        let first = if self.may_pass() {
            self.available.first_from(from).into_iter().chain(self.locks.first_from(from)).min()
        } else {
            self.state.unfinished.first_from(from)
        };
        let first = first.unwrap_or(from);
        self.passed = first;
        let next = self.available.within(first..i64::MAX).next();
        if next.is_none_or(|(offsets, deliveries)| offsets.start == first && deliveries.count == 0) {
            self.front = None;
        } else if self.front.is_none_or(|(offset, _)| offset != first) {
            self.front = Some((first, now.instant));
        }
    }

    /// How many new records from `offset` on the lock limit allows.
    pub(super) fn capacity_at(&self, offset: i64) -> i64 {
        let (start, unfinished) = (self.window_start(), &self.state.unfinished);
        let used = if offset < start {
            // Redelivered records may lie far apart, so they have a limit on their number instead of a window.
            let archiving = unfinished.within(0..start).filter(|(_, record)| record.archiving.is_some());
            let waiting =
                archiving.map(|(part, _)| length(&part)).sum::<i64>() + self.delayed.count(0..start);
            unfinished.count(0..start)
                - self.available.count(0..start)
                - if self.may_pass() { waiting } else { 0 }
        } else {
            // A deleted record that is still locked does not hold up the window.
            length(&(unfinished.first_from(start.max(self.log_start)).unwrap_or(offset)..offset))
        };
        i64::from(self.policy.max_record_locks) - used
    }
}
