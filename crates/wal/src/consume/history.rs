//! The records that consumers have lately read from the files of one group. Pure.
//!
//! The WAL does not know its consumers. It takes a read that begins where another has ended for the same consumer's.

use std::ops::Range;
use std::time::{Duration, Instant};

/// The most consumers of one group that are told apart.
const MAX_CONSUMERS: usize = 8;
/// Records that are read again within this time are worth their place in the page cache.
const REPEAT_WINDOW: Duration = Duration::from_mins(10);
/// A consumer is active for this long after a read. Its next entries are loaded only if it returns within that time.
pub const ACTIVE_TIME: Duration = Duration::from_secs(5);

/// The consumers of a group, the one that has read last at the end.
#[derive(Default)]
pub struct History(Vec<Consumer>);

struct Consumer {
    /// The offsets that it has read.
    offsets: Range<u64>,
    read_at: Instant,
    /// Whether its last read began with records that another one had read.
    repeats: bool,
    /// Whether it was still active at its last read.
    is_steady: bool,
}

impl History {
    /// Records a read of these offsets.
    pub fn record(&mut self, offsets: Range<u64>, now: Instant) {
        self.expire(now);
        let repeats = self.0.iter().any(|other| other.offsets.contains(&offsets.start));
        let earlier =
            self.0.iter().rposition(|it| it.offsets.end == offsets.start).map(|at| self.0.remove(at));
        let is_steady = earlier.as_ref().is_some_and(|it| now < it.read_at + ACTIVE_TIME);
        let offsets = earlier.map_or(offsets.start, |it| it.offsets.start)..offsets.end;
        if self.0.len() == MAX_CONSUMERS {
            self.0.remove(0);
        }
        self.0.push(Consumer { offsets, read_at: now, repeats, is_steady });
    }

    /// Whether an active consumer follows another one. All then read through the page cache, for each other.
    pub fn is_shared(&self, now: Instant) -> bool {
        self.0.iter().any(|it| it.repeats && now < it.read_at + ACTIVE_TIME)
    }

    /// Whether a consumer will probably soon read from this offset on.
    pub fn expects(&self, offset: u64) -> bool {
        self.0.iter().any(|it| it.is_steady && it.offsets.end == offset)
    }

    /// Forgets old reads, and returns whether any is left.
    pub fn expire(&mut self, now: Instant) -> bool {
        self.0.retain(|it| now < it.read_at + REPEAT_WINDOW);
        !self.0.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_is_shared_while_a_consumer_follows_another() {
        let (mut history, start) = (History::default(), Instant::now());
        let mut is_shared_after = |offsets, time| {
            history.record(offsets, start + time);
            history.is_shared(start + time)
        };
        for offsets in [0..10, 500..510, 10..20, 510..520, 100..110] {
            assert!(!is_shared_after(offsets, Duration::ZERO));
        }
        assert!(is_shared_after(19..25, Duration::ZERO));
        assert!(is_shared_after(520..530, Duration::ZERO));
        assert!(!is_shared_after(530..540, ACTIVE_TIME));
        assert!(!is_shared_after(0..10, REPEAT_WINDOW));
        assert!(is_shared_after(500..510, REPEAT_WINDOW));
    }

    #[test]
    fn only_a_consumer_that_has_returned_in_time_is_expected() {
        let (mut history, now) = (History::default(), Instant::now());
        history.record(0..10, now);
        assert!(!history.expects(10));
        history.record(10..20, now);
        assert!(history.expects(20) && !history.expects(10));
        history.record(20..30, now + ACTIVE_TIME);
        assert!(!history.expects(30));
    }

    #[test]
    fn the_number_of_consumers_is_bounded() {
        let (mut history, now) = (History::default(), Instant::now());
        (0..=MAX_CONSUMERS).for_each(|_| history.record(0..10, now));
        assert_eq!(history.0.len(), MAX_CONSUMERS);
        assert!(!history.expire(now + REPEAT_WINDOW));
    }
}
