//! Keeps the totals of each file's live entries up to date, at a cost that follows the changes and not the data.
//!
//! The totals share the [packs](crate::extent_list) of each group's index, which are copied when they change. An update
//! subtracts the packs that an index no longer has, and adds its new ones. So the writer need not report anything.
//!
//! Must never: count a file as empty while an index refers to it.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use smallvec::SmallVec;

use crate::extent::Extent;
use crate::extent_list::Pack;
use crate::group::{Durable, Group};
use crate::segment::{is_sealed, is_segment};
use crate::slots::SlotReader;
use crate::{GroupId, Shared};

/// The live entries in a file, according to what is durable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Holders {
    /// The number of their extents. A group nearly always has one per file.
    extents: u64,
    /// The same for the groups that are not quarantined.
    pub movable_groups: u64,
    /// Length of the live frames of these groups.
    pub movable_bytes: u64,
    /// Length of the live frames of all groups.
    pub live: u64,
    /// Length of the frames in the same extents that are not live any more.
    pub dead: u64,
    /// The number of live entries.
    pub entries: u64,
}

impl Holders {
    fn combine(self, other: Self, operation: fn(u64, u64) -> u64) -> Self {
        Self {
            extents: operation(self.extents, other.extents),
            movable_groups: operation(self.movable_groups, other.movable_groups),
            movable_bytes: operation(self.movable_bytes, other.movable_bytes),
            live: operation(self.live, other.live),
            dead: operation(self.dead, other.dead),
            entries: operation(self.entries, other.entries),
        }
    }
}

/// The version of a log that the totals include.
#[derive(Default)]
struct LogVersion {
    first: u64,
    is_quarantined: bool,
    packs: Vec<Arc<Pack>>,
    /// The share of each further extent in a sealed file.
    unpacked: SmallVec<(u64, Holders), 1>,
}

impl LogVersion {
    /// Returns the present version of the log, unless that is `self`.
    fn successor(&self, log: &Durable, tail: u64) -> Option<Self> {
        let mut next =
            Self { first: log.state.first_index(), is_quarantined: log.quarantined, ..Self::default() };
        let extents = log.index.list();
        next.unpacked =
            extents.unpacked().filter(|it| is_sealed(it.file, tail)).map(|it| next.share(it)).collect();
        let is_same = (self.first, self.is_quarantined, &self.unpacked)
            == (next.first, next.is_quarantined, &next.unpacked)
            && self.packs.iter().map(Arc::as_ptr).eq(extents.packs().map(Arc::as_ptr));
        (!is_same).then(|| Self { packs: extents.packs().cloned().collect(), ..next })
    }

    /// The file of an extent, and the extent's part in that file's totals.
    fn share(&self, extent: &Extent) -> (u64, Holders) {
        let (range, movable_groups) = (self.first..u64::MAX, u64::from(!self.is_quarantined));
        let live = extent.live_size(&range).frames;
        let (dead, entries) =
            (extent.written_size().frames.saturating_sub(live), extent.next() - extent.clamp(&range).start);
        (
            extent.file,
            Holders { extents: 1, movable_groups, movable_bytes: movable_groups * live, live, dead, entries },
        )
    }

    /// The shares of all extents, except those in packs that count the same in both versions.
    fn shares_beyond<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = (u64, Holders)> + 'a {
        let is_common = |pack: &Arc<Pack>| {
            let found = other.packs.binary_search_by_key(&pack.first(), |it| it.first());
            found.is_ok_and(|at| Arc::ptr_eq(pack, &other.packs[at]))
                && self.is_quarantined == other.is_quarantined
                && (self.first == other.first || self.first.max(other.first) <= pack.first())
        };
        let packed = self.packs.iter().filter(move |pack| !is_common(pack)).flat_map(|pack| pack.extents());
        packed.map(|extent| self.share(&extent)).chain(self.unpacked.iter().copied())
    }
}

/// The totals of all sealed files.
#[derive(Default)]
pub struct Totals {
    logs: BTreeMap<GroupId, LogVersion>,
    by_file: HashMap<u64, Holders>,
    /// The segments whose totals have changed since this set was last emptied.
    pub changed_segments: BTreeSet<u64>,
    /// The WAL files with entries that are not committed.
    pub unsettled: HashSet<u64>,
    /// The groups that are quarantined.
    pub quarantined: HashSet<GroupId>,
    /// How many extents were added or subtracted.
    #[cfg(test)]
    pub visited: u64,
}

impl Totals {
    /// The live entries in a file; `None` if no index refers to it.
    pub fn of(&self, file: u64) -> Option<Holders> {
        self.by_file.get(&file).copied()
    }

    /// Catches up with the logs. The WAL files before `tail` must be sealed. Reads the disk where only the disk knows
    /// how much is live.
    pub fn update(&mut self, shared: &Shared, tail: u64) {
        let (groups, mut logs) = (shared.live_groups(), std::mem::take(&mut self.logs));
        self.unsettled.clear();
        self.quarantined.clear();
        for group in &groups {
            let version = logs.entry(group.id).or_default();
            if self.update_group(group, version, tail) && count_live(shared, group) {
                self.update_group(group, version, tail);
            }
        }
        if logs.len() > groups.len() {
            for (_, version) in
                logs.extract_if(.., |id, _| groups.binary_search_by_key(id, |it| it.id).is_err())
            {
                self.replace(&version, &LogVersion::default());
            }
        }
        self.logs = logs;
    }

    /// Returns whether the log has changed.
    fn update_group(&mut self, group: &Group, version: &mut LogVersion, tail: u64) -> bool {
        let log = group.lock();
        if log.durable.quarantined {
            self.quarantined.insert(group.id);
        } else {
            let uncommitted = log.state.committed.map_or(0, |id| id.index.saturating_add(1));
            self.unsettled
                .extend(log.durable.index.list().in_wal_files(uncommitted).map(|extent| extent.file));
        }
        let Some(next) = version.successor(&log.durable, tail) else { return false };
        drop(log);
        self.replace(version, &next);
        *version = next;
        true
    }

    fn replace(&mut self, old: &LogVersion, new: &LogVersion) {
        new.shares_beyond(old).for_each(|share| self.change(share, |total, part| total + part));
        old.shares_beyond(new).for_each(|share| self.change(share, |total, part| total - part));
    }

    fn change(&mut self, (file, share): (u64, Holders), operation: fn(u64, u64) -> u64) {
        let total = self.by_file.entry(file).or_default();
        *total = total.combine(share, operation);
        if total.extents == 0 {
            self.by_file.remove(&file);
        }
        self.changed_segments.extend(is_segment(file).then_some(file));
        #[cfg(test)]
        {
            self.visited += 1;
        }
    }

    /// Compares the totals with a count from scratch.
    #[cfg(test)]
    pub fn verify(&self) {
        let mut fresh = Self::default();
        self.logs.values().for_each(|version| fresh.replace(&LogVersion::default(), version));
        assert_eq!(self.by_file, fresh.by_file);
    }
}

/// Reads the size of the live entries in the extents of which a part is discarded, and returns whether there were any.
/// An extent that cannot be read keeps the size that was counted last.
fn count_live(shared: &Shared, group: &Group) -> bool {
    let log = group.lock();
    let live = log.durable.state.first_index()..u64::MAX;
    let unknown = log.durable.index.size_of(&live).1;
    drop(log);
    for extent in &unknown {
        let Some(file) = shared.file(extent.file) else { continue };
        match SlotReader::new(group.id, &file, extent, None).size_of(&live) {
            Ok(size) => group.lock().durable.index.count(extent, extent.clamp(&live), size),
            Err(failed) => tracing::debug!("WAL: live bytes not counted: {}", failed.into_error()),
        }
    }
    !unknown.is_empty()
}
