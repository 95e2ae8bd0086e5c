//! Makes finished records new again for an operator.
//!
//! Must never: change a record that is unfinished, or repeat an unlisted one unless that was requested.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::partition::{Deliveries, SharePartition};
use super::state::{ShareState, Unfinished};
use crate::range_map::{RangeMap, overlap};

/// A request to redeliver single records, such as those that dead letters name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OffsetRedelivery {
    /// Their offsets.
    pub offsets: Vec<i64>,
    /// Whether finished records that are not listed are delivered again too.
    pub includes_unlisted: bool,
    /// Whether those that the log lacks leave the list, because they have been written again.
    pub forgets_deleted: bool,
}

/// What an [`OffsetRedelivery`] does with each of its offsets.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OffsetOutcomes {
    /// These become new.
    pub redelivered: Vec<i64>,
    /// The log no longer has these.
    pub deleted: Vec<i64>,
    /// So many stay discarded, because too many ranges wait.
    pub deferred: u64,
    /// So many are unfinished.
    pub unfinished: u64,
    /// So many are finished and not listed.
    pub unlisted: u64,
}

impl ShareState {
    /// How many further ranges may wait for their redelivery.
    fn redelivery_capacity(&self) -> usize {
        self.discarded.capacity().saturating_sub(self.unfinished.within(0..self.window_start).count())
    }

    /// Decides about each offset of a request. `has_record` reports whether the log has it.
    pub fn plan_redelivery(
        &self,
        request: &OffsetRedelivery,
        has_record: impl Fn(i64) -> bool,
    ) -> OffsetOutcomes {
        let (listed, mut outcomes) = (self.discarded.offsets(), OffsetOutcomes::default());
        let (mut offsets, mut capacity) = (request.offsets.clone(), self.redelivery_capacity());
        offsets.sort_unstable();
        offsets.dedup();
        for offset in offsets {
            let begins_range = outcomes.redelivered.last().is_none_or(|last| last + 1 < offset);
            if self.unfinished.contains(offset) || self.start_offset().is_none() {
                outcomes.unfinished += 1;
            } else if !listed.contains(offset) && !request.includes_unlisted {
                outcomes.unlisted += 1;
            } else if !has_record(offset) {
                outcomes.deleted.push(offset);
            } else if begins_range && capacity == 0 {
                outcomes.deferred += 1;
            } else {
                capacity -= usize::from(begins_range);
                outcomes.redelivered.push(offset);
            }
        }
        outcomes
    }
}

impl SharePartition {
    /// Makes the listed records among these offsets new again, if the log has them. Returns their offsets.
    /// At most as many ranges wait before the window as the list can have.
    pub fn redeliver(&mut self, offsets: &[Range<i64>], log: &Range<i64>) -> Vec<Range<i64>> {
        if self.state.start_offset().is_none() {
            return Vec::new();
        }
        let wanted: RangeMap<()> = offsets.iter().map(|offsets| overlap(offsets, log)).collect();
        let listed = self.state.discarded.offsets();
        let parts = listed.iter().flat_map(|(offsets, ())| wanted.within(offsets)).map(|(part, ())| part);
        let parts: Vec<_> = parts.take(self.state.redelivery_capacity()).collect();
        self.unlist(&parts, &[]);
        parts
    }

    /// Carries out [`ShareState::plan_redelivery`].
    pub fn redeliver_offsets(
        &mut self,
        request: &OffsetRedelivery,
        has_record: impl Fn(i64) -> bool,
    ) -> OffsetOutcomes {
        let outcomes = self.state.plan_redelivery(request, has_record);
        let ranges = |offsets: &[i64]| offsets.iter().map(|at| *at..at.saturating_add(1)).collect::<Vec<_>>();
        let forgotten = if request.forgets_deleted { ranges(&outcomes.deleted) } else { Vec::new() };
        self.unlist(&ranges(&outcomes.redelivered), &forgotten);
        outcomes
    }

    /// Stores the whole state, because replicas would search the list once for each range.
    fn unlist(&mut self, redelivered: &[Range<i64>], forgotten: &[Range<i64>]) {
        if redelivered.is_empty() && forgotten.is_empty() {
            return;
        }
        self.set_flags(|state| {
            state.discarded.remove(&redelivered.iter().chain(forgotten).cloned().collect());
            for offsets in redelivered {
                state.unfinished.insert(offsets.clone(), Unfinished::default());
            }
        });
        for offsets in redelivered {
            self.available.insert(offsets.clone(), Deliveries::default());
        }
    }
}
