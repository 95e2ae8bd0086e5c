//! Measures how far a follower is behind a log that keeps growing.
//!
//! A distant follower never has the end of a busy log. So the leader notes where its log ends, and waits until the
//! follower has that entry. These are the rounds of section 4.2.1 of the Raft dissertation.
//!
//! Must never: do I/O or read a clock.

use std::time::Duration;

use tokio::time::Instant;

/// The rounds of one follower.
#[derive(Debug, Clone, Copy, Default)]
pub struct Lag {
    /// The last index of the leader's log when the present round began, and that time.
    round: Option<(Option<u64>, Instant)>,
}

impl Lag {
    /// If the follower has completed its round, begins the next and returns how long ago the leader had no more than
    /// the follower has now.
    pub fn observe(&mut self, matched: Option<u64>, last: Option<u64>, now: Instant) -> Option<Duration> {
        let (end, began) = *self.round.get_or_insert((last, now));
        if matched < end {
            return None;
        }
        self.round = Some((last, now));
        Some(if matched >= last { Duration::ZERO } else { now - began })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_follower_that_is_always_three_entries_behind_lags_by_their_time() {
        let (mut lag, start) = (Lag::default(), Instant::now());
        let mut at =
            |second| lag.observe(Some(second), Some(second + 3), start + Duration::from_secs(second));
        let lags = [0, 1, 2, 3, 4, 6].map(|second| at(second).map(|lag| lag.as_secs()));
        assert_eq!(lags, [None, None, None, Some(3), None, Some(3)]);
        assert_eq!(Lag::default().observe(Some(7), Some(7), start), Some(Duration::ZERO));
    }
}
