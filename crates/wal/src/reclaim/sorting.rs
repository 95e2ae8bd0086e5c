//! Sorting: moves entries that lie scattered among those of other groups to segments, so that a replay reads only
//! its own group, in few requests.
//!
//! The caller [requests](Wal::sort) it periodically. Sorting comes after all other work of the reclaimer, and lags
//! while the flushes leave no [spare load](crate::budget).
//!
//! Must never: be needed for durability or for freeing space.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use super::Reclaimer;
use crate::extent::Extent;
use crate::group::Group;
use crate::policy::{self, FileUse};
use crate::relocate::Selection;
use crate::usage::Usage;
use crate::{Activity, GroupId, Shared, Wal, WalError};

/// A group with fewer scattered entries is left alone: reading them costs little more than writing a segment.
const MIN_ENTRIES: u64 = if cfg!(test) { 8 } else { 64 };
/// A round takes at most the bytes of this many WAL files, and begins as soon as so many wait.
const FILES_PER_ROUND: u64 = 4;

/// The time until a round that has failed, or found no free space, is repeated.
const RETRY_BACKOFF: Duration = Duration::from_secs(30);

/// What is sorted, and when.
#[derive(Clone)]
pub struct Sorting {
    /// How long entries wait after their file was sealed, so that segments become larger.
    pub after: Duration,
    /// Whether a group's entries will be purged so soon that moving them does not pay.
    pub expires_soon: Arc<dyn Fn(GroupId) -> bool + Send + Sync>,
}

/// The entries that wait for sorting.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SortBacklog {
    /// The length of their frames.
    pub bytes: u64,
    /// How long ago sorting was due and had not begun, or had not caught up since.
    pub overdue: Duration,
}

/// What the callers and the reclaimer know about sorting.
#[derive(Default)]
pub struct SortState {
    /// The request that the reclaimer has not taken yet.
    request: Option<Sorting>,
    /// The newest WAL file at the last survey.
    surveyed_tail: u64,
    backlog_bytes: u64,
    /// When the work that the last survey has found is due; `None` if it has found none.
    due_at: Option<Instant>,
    /// When the last round began, unless it has moved entries.
    failed_at: Option<Instant>,
}

impl Wal {
    /// Has the reclaimer sort the entries that are due, or with `None` nothing more. Does not wait: call it every few
    /// seconds.
    pub fn sort(&self, request: Option<Sorting>) {
        let shared = &self.inner.shared;
        let (tail, now) = (shared.tail_file(), shared.options.clock.now());
        let mut state = shared.sorting.lock();
        let Some(request) = request else { return *state = SortState::default() };
        state.due_at = state.due_at.map(|at| at.min(now + request.after));
        let is_due = state.due_at.is_some_and(|at| at <= now)
            && state.failed_at.is_none_or(|at| at + RETRY_BACKOFF <= now)
            && shared.budget.has_spare_load();
        if is_due || state.surveyed_tail != tail {
            state.request = Some(request);
            shared.reclaim.want();
        }
    }

    /// Returns what waits for sorting. Entries in the newest file do not count yet. `None` if sorting is off, or has
    /// not surveyed the files yet.
    pub fn sort_backlog(&self) -> Option<SortBacklog> {
        let shared = &self.inner.shared;
        let state = shared.sorting.lock();
        let due_at = state.due_at.filter(|_| state.backlog_bytes > 0);
        let overdue = due_at.map(|at| shared.options.clock.now().saturating_duration_since(at));
        (state.surveyed_tail > 0)
            .then(|| SortBacklog { bytes: state.backlog_bytes, overdue: overdue.unwrap_or_default() })
    }

    /// Gives small entries short headers in all segments from now on. Version 2.4 cannot open the WAL then.
    pub fn use_short_headers(&self) {
        self.inner.shared.uses_short_headers.store(true, Relaxed);
    }
}

/// The scattered entries in the sealed WAL files.
struct Survey {
    /// The groups whose entries are to be sorted.
    groups: Vec<Arc<Group>>,
    /// Each file, with only these entries as its live ones.
    scattered: BTreeMap<u64, FileUse>,
    /// The bytes in the oldest file that expire soon.
    expiring: u64,
}

impl Survey {
    fn take(shared: &Shared, files: &[FileUse], request: &Sorting) -> Self {
        let unused = |file: &FileUse| (file.seq, FileUse { live: 0, groups: 0, entries: 0, ..*file });
        let mut survey =
            Self { groups: Vec::new(), scattered: files.iter().map(unused).collect(), expiring: 0 };
        for group in shared.live_groups() {
            let log = group.lock();
            let live = log.durable.state.first_index()..u64::MAX;
            let extents = log.durable.index.extents().filter(|_| !log.durable.quarantined);
            let (mut in_oldest, mut scattered) = (0, Vec::new());
            for extent in extents {
                let bytes = extent.live_size(&live).frames;
                if files.first().is_some_and(|oldest| oldest.seq == extent.file) {
                    in_oldest += bytes;
                }
                if survey.includes(&extent) {
                    scattered.push((extent.file, bytes, extent.next() - extent.clamp(&live).start));
                }
            }
            drop(log);
            let has_enough = scattered.iter().map(|(.., entries)| entries).sum::<u64>() >= MIN_ENTRIES;
            if (has_enough || in_oldest > 0) && (request.expires_soon)(group.id) {
                survey.expiring += in_oldest;
            } else if has_enough {
                survey.add(group, scattered);
            }
        }
        survey
    }

    /// Adds a group with the file, the bytes and the number of entries of each of its scattered extents.
    fn add(&mut self, group: Arc<Group>, extents: Vec<(u64, u64, u64)>) {
        for (file, bytes, entries) in extents {
            self.scattered.entry(file).and_modify(|file| {
                file.live += bytes;
                file.groups += 1;
                file.entries += entries;
            });
        }
        self.groups.push(group);
    }

    /// Whether the extent is in a sealed WAL file, and scattered there.
    fn includes(&self, extent: &Extent) -> bool {
        let (entries, bytes) = (extent.next() - extent.first, extent.written_size().frames);
        self.scattered.get(&extent.file).is_some_and(|file| policy::is_scattered(entries, bytes, file.bytes))
    }

    /// The files with entries to sort, oldest first.
    fn files(&self) -> impl Iterator<Item = &FileUse> {
        self.scattered.values().filter(|file| file.entries > 0)
    }

    /// The use of these files once they are sorted.
    fn remainder(&self, files: &[FileUse]) -> Vec<FileUse> {
        let without = |(file, sorted): (&FileUse, &FileUse)| FileUse {
            live: file.live.saturating_sub(sorted.live),
            groups: file.groups.saturating_sub(sorted.groups),
            ..*file
        };
        files.iter().zip(self.scattered.values()).map(without).collect()
    }
}

impl Reclaimer {
    /// Does a round of sorting if one is requested and due. It copies at most `budget` bytes. Returns whether it has
    /// moved entries.
    pub(super) fn sort(&mut self, usage: &Usage, budget: u64) -> Result<bool, WalError> {
        let shared = self.shared.clone();
        let Some(request) = shared.sorting.lock().request.take() else { return Ok(false) };
        let (files, now) = (usage.file_uses(), shared.options.clock.now());
        let survey = Survey::take(&shared, &files, &request);
        let backlog_bytes: u64 = survey.files().map(|file| file.live).sum();
        let round_bytes = FILES_PER_ROUND * shared.options.clamped_file_size();
        let limits =
            policy::Limits { bytes: budget.min(round_bytes), entries: shared.options.relocated_entries() };
        let last = limits.last_of(survey.files());
        let is_last_round = last.is_some() && last == survey.files().last().map(|file| file.seq);
        let is_early =
            is_last_round && backlog_bytes < round_bytes && survey.files().all(|file| file.seq >= self.begun);
        let has_duplicates = policy::has_many_duplicates(&files, usage.duplicated_bytes(), survey.expiring);

        let mut state = shared.sorting.lock();
        let due_at = if is_early { now + request.after } else { now };
        state.due_at =
            (backlog_bytes > 0 || has_duplicates).then(|| due_at.min(state.due_at.unwrap_or(due_at)));
        (state.backlog_bytes, state.surveyed_tail) = (backlog_bytes, usage.tail);
        if state.due_at.is_none_or(|at| at > now) || !shared.budget.has_spare_load() {
            return Ok(false);
        }
        state.failed_at = Some(now);
        drop(state);

        let selections = match last {
            // If the rest of these files would be moved next, one pass moves everything.
            Some(last) if policy::horizon(&survey.remainder(&files), limits) >= Some(last) => {
                self.select_up_to(last)
            }
            Some(last) => {
                let wanted = |extent: &Extent| extent.file <= last && survey.includes(extent);
                let select = |group| Selection::all(group, shared.options.segment_size(), wanted);
                survey.groups.iter().flat_map(select).collect()
            }
            None if has_duplicates => {
                limits.last_of(files.iter()).map(|last| self.select_up_to(last)).unwrap_or_default()
            }
            None => Vec::new(),
        };
        tracing::debug!(segments = selections.len(), backlog_bytes, "WAL: sorting");
        if selections.is_empty() || !self.relocate(selections, Activity::Sorting, None)? {
            return Ok(false);
        }
        let mut state = shared.sorting.lock();
        state.failed_at = None;
        // Sorting may have been switched off meanwhile.
        if state.due_at.is_some() {
            if is_last_round && shared.budget.has_spare_load() {
                state.due_at = Some(shared.options.clock.now() + request.after);
            }
            state.request.get_or_insert(request);
        }
        Ok(true)
    }
}
