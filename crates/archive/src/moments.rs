//! The end offset of a partition's log over time. Point-in-time restore uses this, because producers set
//! record timestamps and may set any value.
//!
//! Must never: read a clock, or grow without a limit.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

/// The maximum number of moments kept: 15 minutes at one per second. Beyond that, every second one is
/// dropped, so that a store that is unreachable for hours costs precision and not memory.
const MAX_MOMENTS: usize = 1024;

/// At this time, in milliseconds since 1970, the log ended at this offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Moment(pub i64, pub i64);

/// The moments of one partition, in their order.
#[derive(Debug, Clone, Default)]
pub struct Moments(VecDeque<Moment>);

impl Moments {
    /// Notes where the log ends now. Nothing happens if it has not grown. If the clock was set back, the moments that are now in the
    /// future are dropped.
    pub fn note(&mut self, now_ms: i64, end: i64) {
        while self.0.pop_back_if(|last| last.0 > now_ms).is_some() {}
        if self.0.back().is_some_and(|last| end <= last.1 || now_ms == last.0) {
            return;
        }
        if self.0.len() >= MAX_MOMENTS {
            let mut stays = false;
            self.0.retain(|_| {
                stays = !stays;
                stays
            });
        }
        self.0.push_back(Moment(now_ms, end));
    }

    /// Forgets the moments at which the log ended at `offset` or before it.
    pub fn forget_below(&mut self, offset: i64) {
        while self.0.front().is_some_and(|first| first.1 <= offset) {
            self.0.pop_front();
        }
    }

    /// The moments at which the records from `first` up to `end` were written. All of them existed at the
    /// last moment, which is `now_ms` if no other is known.
    pub fn of(&self, first: i64, end: i64, now_ms: i64) -> Vec<Moment> {
        let mut found = Vec::new();
        for Moment(ms, at) in self.0.iter().copied().filter(|moment| moment.1 > first) {
            found.push(Moment(ms, at.min(end)));
            if at >= end {
                return found;
            }
        }
        found.push(Moment(now_ms, end));
        found
    }

    /// Where the log ended at a time, as far as that is known.
    pub fn end_at(&self, at_ms: i64) -> Option<i64> {
        self.0.iter().rfind(|moment| moment.0 <= at_ms).map(|moment| moment.1)
    }

    /// When the record at `offset` was written; `None` if that is not known.
    pub fn written_ms(&self, offset: i64) -> Option<i64> {
        self.0.iter().find(|moment| moment.1 > offset).map(|moment| moment.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_were_there_at_the_first_moment_whose_end_lies_beyond_them() {
        let mut moments = Moments::default();
        for (ms, end) in [(1000, 10), (2000, 10), (3000, 25), (8000, 30), (4000, 40)] {
            moments.note(ms, end);
        }
        assert_eq!(moments.of(0, 30, 9000), [Moment(1000, 10), Moment(3000, 25), Moment(4000, 30)]);
        assert_eq!(moments.of(10, 25, 9000), [Moment(3000, 25)]);
        assert_eq!(moments.of(30, 45, 9000), [Moment(4000, 40), Moment(9000, 45)]);
        assert_eq!(
            (moments.written_ms(9), moments.written_ms(10), moments.written_ms(40)),
            (Some(1000), Some(3000), None)
        );
        moments.forget_below(25);
        assert_eq!(moments.of(0, 40, 9000), [Moment(4000, 40)]);
    }

    #[test]
    fn many_moments_cost_precision_and_no_memory() {
        let mut moments = Moments::default();
        for second in 1..=10_000 {
            moments.note(second * 1000, second);
        }
        assert!(moments.0.len() <= MAX_MOMENTS);
        let known = moments.of(0, 10_000, i64::MAX);
        assert_eq!(known.last(), Some(&Moment(10_000_000, 10_000)));
        assert!(
            known.is_sorted_by_key(|moment| moment.0) && known.first().is_some_and(|first| first.0 < 100_000)
        );
    }
}
