//! Finds the entries that wait for sorting.

use std::cmp::Reverse;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use super::Sorting;
use crate::Shared;
use crate::extent::Extent;
use crate::group::Group;
use crate::policy::{self, FileUse};
use crate::relocate::Selection;

/// A group with fewer scattered entries is left alone: reading them costs little more than writing a segment.
const MIN_ENTRIES: u64 = if cfg!(test) { 8 } else { 64 };

/// A group whose entries are to be sorted.
struct Candidate {
    group: Arc<Group>,
    retention: Duration,
    bytes: u64,
}

/// The scattered entries in the sealed WAL files.
pub struct Survey {
    candidates: Vec<Candidate>,
    /// Each file, with only these entries as its live ones.
    pub scattered: Vec<FileUse>,
    /// The live bytes in these files that expire soon.
    pub expiring: u64,
}

impl Survey {
    /// Surveys these groups in the sealed `files`.
    pub fn take(groups: Vec<Arc<Group>>, files: &[FileUse], request: &Sorting) -> Self {
        let unused = |file: &FileUse| FileUse { live: 0, groups: 0, entries: 0, ..*file };
        let mut survey =
            Self { candidates: Vec::new(), scattered: files.iter().map(unused).collect(), expiring: 0 };
        for group in groups {
            survey.add(group, request);
        }
        survey
    }

    fn add(&mut self, group: Arc<Group>, request: &Sorting) {
        let log = group.lock();
        let live = log.durable.state.first_index()..u64::MAX;
        let (mut sealed, mut scattered) = (0, Vec::new());
        for extent in log.durable.index.list().in_wal_files(0).filter(|_| !log.durable.quarantined) {
            let bytes = extent.live_size(&live).frames;
            if self.scattered.last().is_some_and(|newest| extent.file <= newest.seq) {
                sealed += bytes;
            }
            let entries = extent.next() - extent.clamp(&live).start;
            scattered.extend(self.position_of(&extent).map(|position| (position, bytes, entries)));
        }
        drop(log);
        let has_enough = scattered.iter().map(|(.., entries)| entries).sum::<u64>() >= MIN_ENTRIES;
        if sealed == 0 {
            return;
        }
        let Some(retention) = (request.retention)(group.id) else { return self.expiring += sealed };
        if has_enough {
            self.candidates.push(Candidate {
                group,
                retention,
                bytes: scattered.iter().map(|it| it.1).sum(),
            });
            for (position, bytes, entries) in scattered {
                let file = &mut self.scattered[position];
                (file.live, file.groups, file.entries) =
                    (file.live + bytes, file.groups + 1, file.entries + entries);
            }
        }
    }

    /// The position of the extent's file, if the extent is scattered there.
    fn position_of(&self, extent: &Extent) -> Option<usize> {
        let (entries, bytes) = (extent.next() - extent.first, extent.written_size().frames);
        let position = self.scattered.binary_search_by_key(&extent.file, |file| file.seq).ok();
        position.filter(|position| policy::is_scattered(entries, bytes, self.scattered[*position].bytes))
    }

    /// The files with entries to sort, oldest first.
    pub fn files(&self) -> impl DoubleEndedIterator<Item = &FileUse> {
        self.scattered.iter().filter(|file| file.entries > 0)
    }

    /// The groups with the longest retention that have `bytes` to sort together. Those with the same retention stay
    /// together, since each further round reads their files again.
    pub fn kept_longest(&mut self, bytes: u64) -> Vec<Arc<Group>> {
        self.candidates.sort_by_key(|candidate| Reverse(candidate.retention));
        let mut total = 0;
        let classes =
            self.candidates.chunk_by(|one, other| one.retention == other.retention).take_while(|class| {
                let is_needed = total < bytes;
                total += class.iter().map(|candidate| candidate.bytes).sum::<u64>();
                is_needed
            });
        classes.flatten().map(|candidate| candidate.group.clone()).collect()
    }

    /// Selects the scattered entries in these files.
    pub fn select(&self, shared: &Shared, files: &RangeInclusive<u64>) -> Vec<Selection> {
        let wanted = |extent: &Extent| extent.file >= *files.start() && self.position_of(extent).is_some();
        let select = |it: &Candidate| {
            Selection::in_wal_files(&it.group, *files.end(), shared.options.segment_size(), wanted)
        };
        self.candidates.iter().flat_map(select).collect()
    }
}
