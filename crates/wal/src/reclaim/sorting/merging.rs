//! Selects neighbouring segments of a group to be merged, as the [policy](crate::policy::merge) says.

use std::sync::Arc;

use crate::group::Group;
use crate::reclaim::Catalog;
use crate::relocate::Selection;
use crate::{Shared, policy};

/// Selects segments of at most about `budget` bytes, among the groups that have received one.
pub fn select(shared: &Shared, catalog: &mut Catalog, budget: u64) -> Vec<Selection> {
    let (budget, limit) = (budget.min(shared.options.clamped_file_size()), shared.options.segment_size());
    let (mut selections, mut bytes, mut entries) = (Vec::new(), 0, 0);
    while bytes + limit <= budget
        && entries <= shared.options.relocated_entries()
        && let Some(id) = catalog.unmerged.pop_first()
    {
        let group = shared.live.read().get(&id).cloned();
        if let Some(selection) = group.and_then(|group| next_of(shared, &group)) {
            bytes += selection.bytes();
            entries += selection.next() - selection.first();
            selections.push(selection);
        }
    }
    selections
}

fn next_of(shared: &Shared, group: &Arc<Group>) -> Option<Selection> {
    let mut segments = Selection::segments(group);
    segments
        .retain(|one| shared.segments.read().get(&one.head()).is_some_and(|segment| segment.is_readable()));
    segments.chunk_by(|one, next| one.next() == next.first()).find_map(|row| {
        let sizes: Vec<u64> = row.iter().map(Selection::bytes).collect();
        Selection::join(&row[policy::merge(&sizes, shared.options.segment_size())?])
    })
}
