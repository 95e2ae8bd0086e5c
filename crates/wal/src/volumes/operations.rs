//! Distinguishes a stalled volume from a busy one, by its unfinished operations.
//!
//! On a busy volume, operations wait long and then complete. A quick completion proves nothing, because the kernel's
//! caches outlive the device.
//!
//! Must never: do I/O or read a clock.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// An operation has waited for the device if it took one part in this many of the timeout.
const SLOW_DIVISOR: u32 = 20;
/// Writes get so many timeouts: a sync may have much to write, and no client waits for it.
const WRITE_TIMEOUTS: u32 = 5;

/// Whether an operation changes the volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Direction {
    Read,
    Write,
}

/// Identifies an unfinished operation.
pub type Ticket = (Direction, u64);

/// The unfinished operations of a volume.
#[derive(Debug)]
pub struct Operations {
    timeout: Duration,
    begun: BTreeMap<Ticket, Instant>,
    count: u64,
    /// When the last slow operation completed.
    progressed_at: Option<Instant>,
}

impl Operations {
    pub fn new(timeout: Duration) -> Self {
        Self { timeout, begun: BTreeMap::new(), count: 0, progressed_at: None }
    }

    pub fn begin(&mut self, direction: Direction, now: Instant) -> Ticket {
        self.count += 1;
        self.begun.insert((direction, self.count), now);
        (direction, self.count)
    }

    pub fn end(&mut self, ticket: Ticket, now: Instant) {
        if self.begun.remove(&ticket).is_some_and(|at| now.duration_since(at) >= self.timeout / SLOW_DIVISOR)
        {
            self.progressed_at = Some(now);
        }
    }

    /// Whether an operation has waited for its timeout, in which the device has made no progress.
    pub fn is_stalled(&self, direction: Direction, now: Instant) -> bool {
        let timeout = self.timeout * if direction == Direction::Write { WRITE_TIMEOUTS } else { 1 };
        let oldest = self.begun.range((direction, 0)..=(direction, u64::MAX)).next();
        oldest.is_some_and(|(_, &at)| now.duration_since(self.progressed_at.unwrap_or(at).max(at)) >= timeout)
    }
}

#[cfg(test)]
mod tests {
    use super::Direction::{Read, Write};
    use super::*;

    #[test]
    fn only_the_completion_of_a_slow_operation_is_progress() {
        let (mut operations, start) = (Operations::new(Duration::from_secs(2)), Instant::now());
        let at = |seconds| start + Duration::from_secs(seconds);
        let [first, second, _] = [Read, Read, Write].map(|direction| operations.begin(direction, start));
        operations.end(second, at(1));
        let cached = operations.begin(Read, at(2));
        operations.end(cached, at(2));
        assert_eq!([2, 3].map(|time| operations.is_stalled(Read, at(time))), [false, true]);
        operations.end(first, at(4));
        assert!(!operations.is_stalled(Read, at(60)));
        assert_eq!([13, 14].map(|time| operations.is_stalled(Write, at(time))), [false, true]);
    }
}
