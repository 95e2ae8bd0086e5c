//! Selects from a partition's list of discarded records, and counts and renders ranges of offsets.

use std::ops::Range;

use chronik_admin_types::v1::{DiscardCause, DiscardFilter};
use chronik_log::share::{Cause, Discarded, ShareState};
use chronik_util::units::offset_range;

/// The most ranges that [`render`] names.
const MAX_NAMED: usize = 10;

pub(super) fn discard_cause(cause: Cause) -> DiscardCause {
    match cause {
        Cause::Rejected => DiscardCause::Rejected,
        Cause::DeliveryLimit => DiscardCause::DeliveryLimit,
        Cause::Skipped => DiscardCause::Skipped,
        Cause::Retention => DiscardCause::Retention,
    }
}

/// Returns the selected parts of the ranges, split at the log start offset.
pub(super) fn select<'a>(
    ranges: impl Iterator<Item = &'a Discarded>,
    filter: &DiscardFilter,
    log_start: i64,
) -> Vec<Discarded> {
    let matching = ranges.filter(|range| {
        filter.cause.is_none_or(|cause| cause == discard_cause(range.cause))
            && filter.since_ms.is_none_or(|since| range.at_ms >= since)
    });
    let parts = matching.flat_map(|range| {
        let start = range.offsets.start.max(filter.first_offset.unwrap_or(0));
        let end = range.offsets.end.min(filter.last_offset.unwrap_or(i64::MAX).saturating_add(1));
        [start..end.min(log_start), start.max(log_start)..end].map(|offsets| Discarded { offsets, ..*range })
    });
    parts.filter(|part| !part.offsets.is_empty()).collect()
}

/// The number of records that the list has dropped, unless the filter provably selects none of them.
pub(super) fn unlisted(state: &ShareState, filter: &DiscardFilter, selected: &[Discarded]) -> u64 {
    let are_older = state.discarded().next().is_some_and(|oldest| Some(oldest.at_ms) < filter.since_ms);
    let requested =
        filter.last_offset.map(|last| last.abs_diff(filter.first_offset.unwrap_or(0)).saturating_add(1));
    let has_all = requested == Some(count(selected.iter().map(|range| &range.offsets)));
    if are_older || has_all { 0 } else { state.unlisted() }
}

/// Returns the parts of `offsets` that are in `only`, ascending and without overlaps.
pub(super) fn restrict(offsets: Range<i64>, only: Option<Vec<Range<i64>>>) -> Vec<Range<i64>> {
    let Some(mut parts) = only else { return vec![offsets] };
    parts.sort_by_key(|part| part.start);
    let mut start = offsets.start;
    parts.retain_mut(|part| {
        *part = part.start.max(start)..part.end.min(offsets.end);
        start = start.max(part.end);
        part.start < part.end
    });
    parts
}

pub(super) fn count<'a>(ranges: impl IntoIterator<Item = &'a Range<i64>>) -> u64 {
    ranges.into_iter().map(|range| range.end.abs_diff(range.start)).sum()
}

/// Renders ranges in order, with adjacent ones joined: `7, 12-15`.
pub(super) fn render(mut ranges: Vec<Range<i64>>) -> String {
    ranges.sort_by_key(|range| range.start);
    let mut runs = ranges.chunk_by(|a, b| a.end == b.start);
    let mut names: Vec<_> = runs
        .by_ref()
        .take(MAX_NAMED)
        .map(|run| offset_range(run[0].start, run[run.len() - 1].end - 1))
        .collect();
    names.extend(runs.next().map(|_| "…".to_owned()));
    names.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_selection_is_cut_to_the_filter_and_at_the_log_start() {
        let list = [(0..10, Cause::Skipped, 1), (12..14, Cause::Rejected, 2), (20..21, Cause::Rejected, 3)]
            .map(|(offsets, cause, at_ms)| Discarded { offsets, cause, delivery_count: 1, at_ms });
        let all = DiscardFilter::default;
        for (filter, expected) in [
            (DiscardFilter { last_offset: Some(i64::MAX), ..all() }, vec![0..5, 5..10, 12..14, 20..21]),
            (DiscardFilter { first_offset: Some(9), last_offset: Some(12), ..all() }, vec![9..10, 12..13]),
            (DiscardFilter { cause: Some(DiscardCause::Skipped), ..all() }, vec![0..5, 5..10]),
            (DiscardFilter { since_ms: Some(2), ..all() }, vec![12..14, 20..21]),
        ] {
            let selected: Vec<_> =
                select(list.iter(), &filter, 5).into_iter().map(|part| part.offsets).collect();
            assert_eq!(selected, expected, "{filter:?}");
        }
    }

    #[test]
    fn a_skip_is_restricted_to_its_previewed_ranges() {
        assert_eq!(restrict(3..20, Some(vec![12..30, 0..5, 4..7, 5..6, 40..50])), [3..5, 5..7, 12..20]);
        assert!(restrict(3..20, Some(Vec::new())).is_empty());
        assert_eq!(count(&restrict(3..20, None)), 17);
    }

    #[test]
    fn rendered_ranges_are_joined_and_bounded() {
        assert_eq!(render(vec![14..16, 7..8, 12..14]), "7, 12-15");
        assert!(render((0..99).map(|n| 2 * n..2 * n + 1).collect()).ends_with("16, 18, …"));
    }
}
