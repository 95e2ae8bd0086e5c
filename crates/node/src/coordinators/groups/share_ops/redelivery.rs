//! Redelivers discarded records at their partition's leader.
//!
//! Must never: count an offset that is known to have no record as redelivered.

use chronik_admin_types::v1::DiscardFilter;
use chronik_log::gaps::Gaps;
use chronik_log::share::OffsetRedelivery;

use super::leader::{LedShare, ShareReply};
use super::ranges;

impl LedShare {
    pub(super) async fn redeliver(&self, filter: &DiscardFilter, dry_run: bool) -> Option<ShareReply> {
        let (state, log_start) = self.view().map_or_default(|view| (view.state, view.log.start));
        let selected = ranges::select(state.discarded(), filter, log_start);
        let unlisted = ranges::unlisted(&state, filter, &selected);
        let (deleted, mut offsets): (Vec<_>, Vec<_>) =
            selected.into_iter().map(|range| range.offsets).partition(|range| range.start < log_start);
        offsets.sort_by_key(|range| range.start);
        let requested = offsets.clone();
        if !dry_run && !offsets.is_empty() {
            offsets = self.partition.redeliver_share(&self.group, &offsets).await.ok()?;
        }
        let count = |gaps: &Gaps| [&requested, &offsets].map(|ranges| gaps.records(ranges).unsigned_abs());
        let [existing, records] = self.with_gaps(&requested, count).await;
        Some(ShareReply::Redelivered {
            records,
            offsets: ranges::render(offsets),
            deleted: ranges::count(&deleted) + ranges::count(&requested) - existing,
            deferred: existing.saturating_sub(records),
            unlisted,
        })
    }

    pub(super) async fn redeliver_offsets(
        &self,
        request: &OffsetRedelivery,
        dry_run: bool,
    ) -> Option<ShareReply> {
        let view = self.view()?;
        let in_log = request.offsets.iter().filter(|offset| view.log.contains(offset));
        let mut existing: Vec<_> = in_log.map(|offset| *offset..offset + 1).collect();
        existing.sort_by_key(|range| range.start);
        let without_gaps = |gaps: &Gaps| {
            let records = existing.iter().filter(|range| gaps.within((*range).clone()).next().is_none());
            records.map(|range| range.start).collect::<Vec<_>>()
        };
        let records = self.with_gaps(&existing, without_gaps).await;
        let has_record = |offset| records.binary_search(&offset).is_ok();
        Some(ShareReply::OffsetsRedelivered(if dry_run {
            view.state.plan_redelivery(request, has_record)
        } else {
            self.partition.redeliver_share_offsets(&self.group, request, has_record).await.ok()?
        }))
    }
}
