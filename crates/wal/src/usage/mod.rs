//! The live data in each file, as input for the reclaimer and the sorter.
//!
//! Must never: visit the segments that have not changed, of which a node has hundreds of thousands.

mod totals;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use self::totals::{Holders, Totals};
use super::file::{PAGE, WalFile};
use super::policy::{FileUse, SEGMENT_COST, SegmentUse};
use super::segment::Segment;
use super::{GroupId, Shared};

/// Follows the use of the disk from one step to the next.
#[derive(Default)]
pub struct UsageTracker {
    /// The live entries of each file.
    pub totals: Totals,
    /// The segments without live entries.
    dead: BTreeSet<u64>,
    /// The segments with both live and dead entries: usually the first one of each log.
    partial: BTreeMap<u64, (Arc<Segment>, SegmentUse)>,
}

impl UsageTracker {
    /// Must be called for each segment, since there may never be an index that refers to it.
    pub fn add_segment(&mut self, number: u64) {
        self.totals.changed_segments.insert(number);
    }

    /// Returns the present use. No segment may be installed meanwhile.
    pub fn update(&mut self, shared: &Shared) -> Usage {
        // List the files first: a sealed file can lose live entries, but never gains any.
        let mut files: Vec<_> = shared.files.read().values().cloned().collect();
        let tail = files.pop().map_or(0, |file| file.seq);
        self.totals.update(shared, tail);
        #[cfg(test)]
        self.totals.verify();
        for number in std::mem::take(&mut self.totals.changed_segments) {
            self.classify(shared, number);
        }
        let (segments, quarantined) = (shared.segments.read(), self.totals.quarantined.clone());
        self.dead.retain(|number| segments.contains_key(number));
        let dead = self.dead.iter().filter_map(|number| segments.get(number).cloned());
        // The index of a quarantined group may be incomplete.
        let dead_segments: Vec<_> =
            dead.filter(|segment| !quarantined.contains(&segment.name.group)).collect();
        let with_dead_entries = dead_segments.iter().chain(self.partial.values().map(|(segment, _)| segment));
        let current = |(segment, usage): &(Arc<Segment>, SegmentUse)| SegmentUse {
            movable: usage.movable && segment.is_readable(),
            ..*usage
        };
        Usage {
            whole_segment_bytes: segments
                .bytes()
                .saturating_sub(with_dead_entries.map(|it| it.file.len()).sum()),
            partial_segments: self.partial.values().map(current).collect(),
            holders: files.iter().filter_map(|file| Some((file.seq, self.totals.of(file.seq)?))).collect(),
            unsettled: self.totals.unsettled.clone(),
            files,
            tail,
            dead_segments,
            quarantined,
        }
    }

    fn classify(&mut self, shared: &Shared, number: u64) {
        self.partial.remove(&number);
        let Some(segment) = shared.segments.read().get(&number).cloned() else { return };
        match self.totals.of(number) {
            None => drop(self.dead.insert(number)),
            Some(holders) if holders.dead > 0 || segment.name.first + holders.entries < segment.next => {
                let usage = describe(shared, &segment, holders);
                self.partial.insert(number, (segment, usage));
            }
            Some(_) => {}
        }
    }
}

/// A segment, as the policy sees it.
fn describe(shared: &Shared, segment: &Segment, holders: Holders) -> SegmentUse {
    let (number, group) = (segment.name.number, shared.live.read().get(&segment.name.group).cloned());
    let begin = group.and_then(|group| {
        let log = &group.lock().durable;
        let first = log.index.at(segment.name.first.max(log.state.first_index()))?;
        (first.file == number).then(|| first.begin())
    });
    // The state at its head is rewritten with the entries.
    let bytes = segment.file.len().saturating_sub(begin.unwrap_or(0).saturating_sub(PAGE));
    // Slots and summaries can be larger than their entries, so a rewrite frees only the dead entries' share.
    let frames = u128::from(holders.live + holders.dead).max(1);
    let live = (u128::from(bytes.saturating_sub(SEGMENT_COST)) * u128::from(holders.live) / frames) as u64;
    SegmentUse { number, bytes, live, movable: holders.movable_groups > 0 }
}

/// The use of the disk at the beginning of a step.
pub struct Usage {
    /// The sealed WAL files, oldest first.
    pub files: Vec<Arc<WalFile>>,
    /// The number of the WAL file after them.
    pub tail: u64,
    /// The segments that can be deleted, oldest first.
    pub dead_segments: Vec<Arc<Segment>>,
    /// The segments with both live and dead entries.
    pub partial_segments: Vec<SegmentUse>,
    /// The length of all other segments.
    pub whole_segment_bytes: u64,
    /// The groups that are quarantined.
    pub quarantined: HashSet<GroupId>,
    holders: HashMap<u64, Holders>,
    unsettled: HashSet<u64>,
}

impl Usage {
    /// The files, as the policy sees them.
    pub fn file_uses(&self) -> Vec<FileUse> {
        let describe = |file: &Arc<WalFile>| {
            let holders = self.holders_of(file.seq);
            FileUse {
                seq: file.seq,
                bytes: file.len(),
                live: holders.movable_bytes,
                groups: holders.movable_groups,
                entries: holders.entries,
                settled: !self.unsettled.contains(&file.seq),
            }
        };
        self.files.iter().map(describe).collect()
    }

    /// Removes the oldest WAL files as long as nothing in them is live, and returns those that can be deleted. The others
    /// stay for their states.
    pub fn take_dead_files(&mut self, shared: &Shared) -> Vec<Arc<WalFile>> {
        let count =
            self.files.iter().take_while(|file| self.holders_of(file.seq).movable_groups == 0).count();
        let mut dead: Vec<_> = self.files.drain(..count).collect();
        dead.truncate(shared.deletable_files(&dead));
        dead
    }

    /// The live entries in a sealed WAL file.
    fn holders_of(&self, file: u64) -> Holders {
        self.holders.get(&file).copied().unwrap_or_default()
    }
}

/// The bytes of segments whose entries also lie in these WAL files. An estimate, since a merged segment has
/// older entries too.
pub fn duplicated_bytes(shared: &Shared, files: &[FileUse]) -> u64 {
    let copied = files.first().map_or(0, |oldest| shared.segments.read().bytes_since(oldest.seq));
    copied.min(files.iter().map(FileUse::dead).sum())
}
