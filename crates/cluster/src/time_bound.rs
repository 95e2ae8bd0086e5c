//! The lower bound of time: the last [agreed time](crate::agreed_time), which outlives restarts.
//!
//! If most clocks are far behind the bound, either they are wrong now, or they were wrong before. The nodes cannot
//! know which. They date by the bound and expire by the clocks. That ends when the clocks are corrected, or when
//! the operator discards the bound by raising `clock_epoch`.
//!
//! The bound stands still while all nodes are down, and a date that is too early shortens a retention. So the nodes
//! meanwhile prefer any clock that is ahead of the bound.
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
        Self { time_ms: Some(self.far_ahead_of(agreed.earliest).unwrap_or(agreed.earliest)), ..self }
    }

    /// Returns the bound if the nodes do not follow a step back from it to this time.
    pub fn far_ahead_of(self, time_ms: i64) -> Option<i64> {
        self.time_ms.filter(|bound| bound.saturating_sub(time_ms) > MAX_STEP_BACK_MS)
    }

    /// Returns the time by which to date: the given one or, if the bound is far ahead of it, the latest of the bound
    /// and the nodes' `clocks`.
    pub fn date(self, time_ms: i64, clocks: impl IntoIterator<Item = i64>) -> i64 {
        self.far_ahead_of(time_ms).map_or(time_ms, |bound| clocks.into_iter().fold(bound, i64::max))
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
            assert_eq!(NOW.date(step, [step]), step);
        }
        for step in [-MAX_STEP_BACK_MS - 1, i64::MIN] {
            assert_eq!(NOW.follow(at(step)).date(step, [step]), 0);
        }
    }

    #[test]
    fn a_single_clock_dates_only_while_the_majority_is_far_behind() {
        assert_eq!(NOW.date(-TEN_YEARS, [-TEN_YEARS, 500, -TEN_YEARS]), 500);
        assert_eq!(NOW.date(0, [0, TEN_YEARS, 0]), 0);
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
        assert_eq!(reset.max(wrong).date(0, []), 0, "a node returns with the old bound");
        assert_eq!(reset.max(TimeBound { epoch: 1, time_ms: None }).date(-TEN_YEARS, []), 0);
    }
}
