//! Selects the entries that are to become one segment.
//!
//! Must never: select a part of a segment. Start-up drops what is left of a segment within which a newer one begins.

use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;

use crate::extent::Extent;
use crate::group::{Durable, Group};
use crate::segment;

/// Consecutive entries of a group.
pub struct Selection {
    /// The group.
    pub group: Arc<Group>,
    /// Where the entries lie. There is at least one extent.
    pub(super) extents: Vec<Extent>,
    /// Index of the first of them that is live.
    pub(super) first: u64,
}

impl Selection {
    /// Selects the extents of `group` in the WAL files up to `last` that are `wanted`. A new selection begins after each
    /// gap, and with a file that would make it larger than `limit` bytes.
    pub fn in_wal_files(
        group: &Arc<Group>,
        last: u64,
        limit: u64,
        wanted: impl Fn(&Extent) -> bool,
    ) -> Vec<Self> {
        let log = &group.lock().durable;
        let extents = log.index.list().in_wal_files(0).take_while(|extent| extent.file <= last);
        Self::divide(group, log, extents.filter(|extent| wanted(extent)), limit)
    }

    /// Selects each segment of `group` on its own.
    pub fn segments(group: &Arc<Group>) -> Vec<Self> {
        let log = &group.lock().durable;
        Self::divide(group, log, log.index.list().in_segments(), 0)
    }

    /// Joins consecutive selections, if there are several.
    pub fn join(parts: &[Self]) -> Option<Self> {
        let [Self { group, first, .. }, _, ..] = parts else { return None };
        let extents = parts.iter().flat_map(|part| part.extents.iter().cloned()).collect();
        Some(Self { group: group.clone(), extents, first: *first })
    }

    /// A quarantined group has no selections.
    fn divide<'a>(
        group: &Arc<Group>,
        log: &Durable,
        extents: impl Iterator<Item = Cow<'a, Extent>>,
        limit: u64,
    ) -> Vec<Self> {
        let first = log.state.first_index();
        let (mut selections, mut bytes): (Vec<Self>, u64) = (Vec::new(), 0);
        for extent in extents.filter(|_| !log.quarantined) {
            let size = extent.live_size(&(first..u64::MAX)).frames;
            let continues = |last: &Extent| {
                last.next() == extent.first && (last.file == extent.file || bytes + size <= limit)
            };
            if let Some(open) =
                selections.last_mut().filter(|open| open.extents.last().is_some_and(continues))
            {
                bytes += size;
                open.extents.push(extent.into_owned());
            } else {
                bytes = size;
                let (group, first) = (group.clone(), first.max(extent.first));
                selections.push(Self { group, first, extents: vec![extent.into_owned()] });
            }
        }
        selections
    }

    /// Selects entries of `group` from the one at `range.start` on, until they are more than `limit` bytes or
    /// all of `range` is there. Some before and after it may come along. `None` if there are no
    /// such entries in sealed files, or if they may not be moved.
    pub fn within(group: &Arc<Group>, range: Range<u64>, tail: u64, limit: u64) -> Option<Self> {
        let log = group.lock();
        let first = log.durable.state.first_index();
        let sealed = log.durable.index.extents().take_while(|extent| segment::is_sealed(extent.file, tail));
        let all: Vec<_> = sealed.collect();
        let files = all.chunk_by(|one, other| one.file == other.file && segment::is_segment(one.file));
        let (mut chosen, mut bytes): (Vec<&Extent>, u64) = (Vec::new(), 0);
        for file in files {
            let is_before = file.last().is_none_or(|last| last.next() <= range.start.max(first));
            if is_before || bytes > limit || file[0].first >= range.end {
                continue;
            }
            bytes += file.iter().map(|extent| extent.live_size(&(first..u64::MAX)).frames).sum::<u64>();
            chosen.extend(file.iter().map(AsRef::as_ref));
        }
        let consecutive = chosen.is_sorted_by(|one, next| one.next() == next.first);
        let movable = !log.durable.quarantined && consecutive && !chosen.is_empty();
        let extents: Vec<Extent> = chosen.into_iter().cloned().collect();
        movable.then(|| Self { group: group.clone(), first: first.max(extents[0].first), extents })
    }

    /// Leaves out the entries that were purged since the selection. `None` if none is left, or the group is removed.
    pub fn without_purged(mut self) -> Option<Self> {
        let log = self.group.lock();
        self.first = self.first.max(log.durable.state.first_index());
        self.extents.retain(|extent| extent.next() > self.first);
        let is_live = !self.extents.is_empty() && log.durable.index.range().is_some();
        drop(log);
        is_live.then_some(self)
    }

    /// Whether some of the entries were purged since, or their group was removed.
    pub fn has_purged(&self) -> bool {
        let log = &self.group.lock().durable;
        self.first < log.state.first_index() || log.index.range().is_none()
    }

    /// Whether both have an entry at the same index.
    pub fn overlaps(&self, other: &Self) -> bool {
        self.first < other.next() && other.first < self.next()
    }

    /// Index of the first of the entries.
    pub fn first(&self) -> u64 {
        self.first
    }

    /// Index after the last of the entries.
    pub fn next(&self) -> u64 {
        self.extents.last().map_or(self.first, Extent::next)
    }

    /// The file that holds the first of the entries.
    pub fn head(&self) -> u64 {
        self.extents.first().map_or(0, |extent| extent.file)
    }

    /// The length of their frames.
    pub fn bytes(&self) -> u64 {
        self.extents.iter().map(|extent| extent.live_size(&(self.first..u64::MAX)).frames).sum()
    }
}
