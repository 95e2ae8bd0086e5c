//! Merges neighbouring segments of a group, as the [policy](crate::policy::merge) says.

use std::collections::HashSet;

use super::Reclaimer;
use crate::relocate::Selection;
use crate::usage::Usage;
use crate::{Activity, WalError, policy};

impl Reclaimer {
    /// Merges segments of at most about `budget` bytes. Returns false if there are none to merge.
    pub(super) fn merge(&mut self, usage: &Usage, budget: u64) -> Result<bool, WalError> {
        let limit = self.shared.options.segment_size();
        if !self.may_merge || budget < limit {
            return Ok(false);
        }
        let mut segments: Vec<_> = usage.segments.iter().filter(|segment| segment.is_readable()).collect();
        segments.sort_by_key(|segment| segment.name);
        let (mut selections, mut bytes, mut entries) = (Vec::new(), 0, 0);
        for row in
            segments.chunk_by(|one, next| one.name.group == next.name.group && one.next >= next.name.first)
        {
            let sizes: Vec<u64> =
                row.iter().map(|segment| usage.holders_of(segment.name.number).live).collect();
            let Some(merged) = policy::merge(&sizes, limit) else { continue };
            let Some(group) = self.shared.live.read().get(&row[0].name.group).cloned() else { continue };
            let numbers: HashSet<u64> =
                row[merged.clone()].iter().map(|segment| segment.name.number).collect();
            let neighbours = Selection::all(&group, u64::MAX, |extent| numbers.contains(&extent.file));
            selections.extend(neighbours.into_iter().filter(Selection::spans_files));
            bytes += sizes[merged].iter().sum::<u64>();
            entries += numbers.iter().map(|number| usage.holders_of(*number).entries).sum::<u64>();
            let is_full = bytes + limit > budget.min(self.shared.options.clamped_file_size());
            if !selections.is_empty() && (is_full || entries > self.shared.options.relocated_entries()) {
                break;
            }
        }
        if selections.is_empty() {
            self.may_merge = false;
            return Ok(false);
        }
        // Merging cannot wait for spare load indefinitely, because it bounds the number of files.
        let activity =
            if self.shared.budget.has_spare_load() { Activity::Sorting } else { Activity::Reclaim };
        self.relocate(selections, activity, None)
    }
}
