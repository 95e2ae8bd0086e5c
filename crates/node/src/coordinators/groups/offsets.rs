//! Where committed offsets are reset to, and how far behind a group is.
//!
//! Must never: invent a lag or an offset where the log's bounds are not known.

use std::ops::Range;

use chronik_admin_types::v1::{GroupPartition, ResetTo};
use chronik_status::consumers::{STUCK_MS, waiting_since_ms};

/// What a partition's log holds, as its leader says.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    pub(crate) log_start: i64,
    /// The offset after the last committed record.
    pub high_watermark: i64,
}

impl Bounds {
    /// The offsets of the log from a committed one on.
    pub(crate) fn after(self, committed: i64) -> Range<i64> {
        self.clamp(committed)..self.high_watermark
    }

    fn clamp(self, offset: i64) -> i64 {
        offset.clamp(self.log_start, self.high_watermark.max(self.log_start))
    }
}

/// Where a reset takes an offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Destination {
    pub(crate) offset: i64,
    /// The offset that was asked for, if it lies outside the log.
    pub(crate) out_of_range: Option<i64>,
}

/// Returns where a reset takes an offset, or `None` if the offset is to be shifted and none is committed. `found` is the offset
/// of the first record at or after the time asked for, if there is one.
pub(crate) fn destination(
    to: ResetTo,
    committed: Option<i64>,
    bounds: Bounds,
    found: Option<i64>,
) -> Option<Destination> {
    let requested = match to {
        ResetTo::Earliest => bounds.log_start,
        ResetTo::Latest => bounds.high_watermark,
        ResetTo::Offset(offset) => offset,
        ResetTo::ShiftBy(by) => committed?.saturating_add(by),
        ResetTo::TimestampMs(_) => found.unwrap_or(bounds.high_watermark),
    };
    let offset = bounds.clamp(requested);
    Some(Destination { offset, out_of_range: Some(requested).filter(|requested| *requested != offset) })
}

/// The lag of all partitions together, and the largest lag of one partition. Both are `None` if the lag of any partition is not
/// known: a sum without it would look better than things are.
pub(crate) fn lags(partitions: &[GroupPartition]) -> (Option<i64>, Option<i64>) {
    let each: Option<Vec<i64>> = partitions.iter().map(|p| p.lag).collect();
    let each = each.filter(|each| !each.is_empty());
    let sum = each.as_ref().map(|each| each.iter().fold(0i64, |sum, lag| sum.saturating_add(*lag)));
    (sum, each.and_then(|each| each.into_iter().max()))
}

/// A partition that has had unread records for a minute without a change of its committed offset. Of several such
/// partitions, the one with the oldest unread records. The assessment of a consumer can overrule this.
pub(crate) fn stuck_on<'a>(
    partitions: impl IntoIterator<Item = &'a GroupPartition>,
    now_ms: i64,
) -> Option<String> {
    let is_stuck = |p: &&GroupPartition| {
        waiting_since_ms(p).is_some_and(|since| now_ms.saturating_sub(since) >= STUCK_MS)
    };
    let culprit = partitions.into_iter().filter(is_stuck).min_by_key(|p| p.first_unread_ms);
    culprit.map(|p| format!("{}-{}", p.topic, p.partition))
}

#[cfg(test)]
mod tests {
    use super::*;

    const BOUNDS: Bounds = Bounds { log_start: 10, high_watermark: 100 };

    fn partition(lag: Option<i64>) -> GroupPartition {
        GroupPartition { topic: "t".into(), high_watermark: lag, lag, ..GroupPartition::default() }
    }

    #[test]
    fn an_offset_moves_to_its_target_as_far_as_the_log_reaches() {
        for (to, offset, out_of_range) in [
            (ResetTo::Earliest, 10, None),
            (ResetTo::Latest, 100, None),
            (ResetTo::Offset(42), 42, None),
            (ResetTo::Offset(100), 100, None),
            (ResetTo::Offset(0), 10, Some(0)),
            (ResetTo::Offset(101), 100, Some(101)),
            (ResetTo::ShiftBy(-20), 30, None),
            (ResetTo::ShiftBy(-1000), 10, Some(-950)),
            (ResetTo::ShiftBy(i64::MAX), 100, Some(i64::MAX)),
            (ResetTo::TimestampMs(7), 77, None),
        ] {
            let destined = Destination { offset, out_of_range };
            assert_eq!(destination(to, Some(50), BOUNDS, Some(77)), Some(destined), "{to:?}");
        }
    }

    #[test]
    fn a_time_that_is_younger_than_all_records_is_the_end() {
        let end = Destination { offset: 100, out_of_range: None };
        assert_eq!(destination(ResetTo::TimestampMs(7), None, BOUNDS, None), Some(end));
    }

    #[test]
    fn nothing_is_shifted_that_was_never_committed() {
        assert_eq!(destination(ResetTo::ShiftBy(1), None, BOUNDS, None), None);
    }

    #[test]
    fn an_empty_log_has_one_place_only() {
        let empty = Bounds { log_start: 5, high_watermark: 5 };
        let only = Destination { offset: 5, out_of_range: Some(9) };
        assert_eq!(destination(ResetTo::Offset(9), None, empty, None), Some(only));
    }

    #[test]
    fn what_was_deleted_before_is_not_unread() {
        assert_eq!([5, 20, 140].map(|committed| BOUNDS.after(committed)), [10..100, 20..100, 100..100]);
    }

    #[test]
    fn a_group_is_stuck_where_it_has_had_something_to_read_for_long_and_has_not_come_further() {
        let at = |partition, first_unread_ms, committed_since_ms| GroupPartition {
            partition,
            first_unread_ms,
            committed_since_ms,
            ..super::tests::partition(Some(1))
        };
        let now = 1_000_000;
        let (long, lately) = (Some(now - STUCK_MS), Some(now - STUCK_MS + 1));
        assert_eq!(stuck_on(&[at(0, long, long)], now).as_deref(), Some("t-0"));
        assert_eq!(stuck_on(&[at(0, Some(5), lately)], now), None, "it reads old records, and comes further");
        assert_eq!(stuck_on(&[at(0, lately, Some(5))], now), None, "there was nothing to read until now");
        assert_eq!(
            stuck_on(&[at(0, None, Some(5)), at(1, Some(5), None)], now),
            None,
            "not reported, no guess"
        );
        let both = [at(0, long, long), at(1, Some(5), long), at(2, Some(1), lately)];
        assert_eq!(stuck_on(&both, now).as_deref(), Some("t-1"));
    }

    #[test]
    fn lag_is_never_a_guess() {
        assert_eq!(lags(&[partition(Some(3)), partition(Some(9))]), (Some(12), Some(9)));
        assert_eq!(lags(&[partition(Some(3)), partition(None)]), (None, None));
        assert_eq!(lags(&[]), (None, None));
    }
}
