//! The lower bound of time: the last [agreed time](crate::agreed_time), which outlives restarts.
//!
//! If most clocks are far behind the bound, either they are wrong now, or they were wrong before. The nodes cannot
//! know which. They date by the bound and expire by the clocks, which deletes nothing early in both cases. That
//! ends when the clocks are corrected, or when the operator discards the bound by raising `clock_epoch`.
//!
//! Must never: read a clock, advance the bound to a time that no majority has reached, or let anything expire by it.

use chronik_util::clock::Bounds;
use serde::{Deserialize, Serialize};

/// The largest step back that the nodes follow unaided. It exceeds the error of a clock in the wrong time zone.
const MAX_STEP_BACK_MS: i64 = 24 * 60 * 60 * 1000;

/// A time that the cluster has reached. Of two bounds, the greater one counts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TimeBound {
    /// The highest `clock_epoch` so far. A node that was down while it was raised cannot bring its bound back.
    pub epoch: u16,
    /// An offset from the monotonic clock; in files and responses, ms since 1970. `None` until the first agreement.
    pub time_ms: Option<i64>,
}

impl TimeBound {
    /// Converts between an offset and a date.
    #[must_use]
    pub fn shifted(self, by_ms: i64) -> Self {
        Self { time_ms: self.time_ms.map(|ms| ms.saturating_add(by_ms)), ..self }
    }

    /// Returns the bound after an agreement. It follows the agreed time, except for a large step back.
    #[must_use]
    pub fn follow(self, agreed: Bounds) -> Self {
        Self { time_ms: Some(self.date(agreed.earliest)), ..self }
    }

    /// Returns the time by which to date: the given one, or the bound if that is far ahead of it.
    pub fn date(self, time_ms: i64) -> i64 {
        self.time_ms.filter(|bound| bound.saturating_sub(time_ms) > MAX_STEP_BACK_MS).unwrap_or(time_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEN_YEARS: i64 = 3653 * 86_400_000;
    const NOW: TimeBound = TimeBound { epoch: 0, time_ms: Some(0) };

    fn at(time: i64) -> Bounds {
        Bounds { earliest: time, latest: time }
    }

    #[test]
    fn dates_follow_the_clocks_unless_they_go_back_by_more_than_a_day() {
        for step in [TEN_YEARS, -1, -MAX_STEP_BACK_MS] {
            assert_eq!(NOW.follow(at(step)), NOW.shifted(step));
            assert_eq!(NOW.date(step), step);
        }
        for step in [-MAX_STEP_BACK_MS - 1, i64::MIN] {
            assert_eq!(NOW.follow(at(step)).date(step), 0);
        }
    }

    #[test]
    fn one_of_two_clocks_does_not_move_the_bound() {
        assert_eq!(NOW.follow(Bounds { earliest: 0, latest: TEN_YEARS }), NOW);
        assert_eq!(NOW.follow(Bounds { earliest: -TEN_YEARS, latest: 0 }), NOW);
    }

    #[test]
    fn a_new_epoch_discards_all_earlier_bounds_and_protects_again() {
        let wrong = NOW.shifted(TEN_YEARS);
        let reset = wrong.max(TimeBound { epoch: 1, time_ms: None }).follow(at(0));
        assert_eq!(reset.max(wrong).date(0), 0, "a node returns with the old bound");
        assert_eq!(reset.max(TimeBound { epoch: 1, time_ms: None }).date(-TEN_YEARS), 0);
    }
}
