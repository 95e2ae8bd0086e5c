//! Sorting: moves entries that lie scattered among those of other groups to segments, so that a replay reads only
//! its own group, in few requests.
//!
//! The caller [requests](Wal::sort) it periodically. The sorter, which also [merges](merging) segments, runs beside the
//! reclaimer and compaction. It leaves them any entries that they claim, and lags while the disk has no
//! [spare load](crate::budget).
//!
//! WAL files are deleted only from the oldest on. Until then, their sorted entries take space twice. These *duplicates*
//! get a quarter of the spare space; beyond that, the sorter empties the oldest files completely.
//!
//! Must never: be needed for durability or for freeing space, or make other work wait.

mod merging;
mod survey;

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use self::survey::Survey;
use super::relocation::Relocation;
use super::{Catalog, Reclaimer, Warnings, Worker, select_up_to};
use crate::disk::DiskSpace;
use crate::policy::{self, FileUse, Limits};
use crate::relocate::Rank;
use crate::usage::duplicated_bytes;
use crate::{Activity, GroupId, Shared, Wal, WalError};

/// A round takes at most the bytes of this many WAL files, and begins as soon as so many wait.
const FILES_PER_ROUND: u64 = 4;
/// With a backlog of more rounds than this, the entries that will be kept longest are sorted first.
const LAGGING_ROUNDS: u64 = 2;
/// The duplicates, and the copies of one round, each take at most one part in this many of the spare space.
const SPACE_PARTS: u64 = 4;

/// The time until a round that has failed, or found no free space, is repeated.
const RETRY_BACKOFF: Duration = Duration::from_secs(30);

/// What is sorted, and when.
#[derive(Clone)]
pub struct Sorting {
    /// How long entries wait after their file was sealed, so that segments become larger.
    pub after: Duration,
    /// How long a group's entries stay on this disk; `None` if they leave it so soon that moving them does not pay.
    pub retention: Arc<dyn Fn(GroupId) -> Option<Duration> + Send + Sync>,
}

/// The entries that wait for sorting.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SortBacklog {
    /// The length of their frames.
    pub bytes: u64,
    /// How long ago sorting was due and had not begun, or had not caught up since.
    pub overdue: Duration,
}

/// What the callers and the sorter know about sorting.
#[derive(Default)]
pub struct SortState {
    /// The request that the sorter has not taken yet.
    request: Option<Sorting>,
    /// The newest WAL file at the last survey.
    surveyed_tail: u64,
    backlog_bytes: u64,
    /// When the work that the last survey has found is due; `None` if it has found none.
    due_at: Option<Instant>,
    /// When the last round has failed, or found no free space.
    failed_at: Option<Instant>,
}

impl SortState {
    /// Whether entries wait for sorting.
    pub fn has_backlog(&self) -> bool {
        self.backlog_bytes > 0
    }
}

impl Wal {
    /// Has the sorter sort the entries that are due, or with `None` nothing more. Does not wait: call it every few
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
            shared.sort.want();
        }
    }

    /// Returns what waits for sorting. Entries in the newest file do not count yet. `None` if sorting is off, or has
    /// not surveyed the files yet.
    pub fn sort_backlog(&self) -> Option<SortBacklog> {
        let shared = &self.inner.shared;
        let state = shared.sorting.lock();
        let due_at = state.due_at.filter(|_| state.has_backlog());
        let overdue = due_at.map(|at| shared.options.clock.now().saturating_duration_since(at));
        (state.surveyed_tail > 0)
            .then(|| SortBacklog { bytes: state.backlog_bytes, overdue: overdue.unwrap_or_default() })
    }

    /// Gives small entries short headers in all segments from now on. Version 2.4 cannot open the WAL then.
    pub fn use_short_headers(&self) {
        self.inner.shared.uses_short_headers.store(true, Relaxed);
    }
}

/// The entries that a round moves.
enum Round {
    /// The scattered ones of a survey in the WAL files from the first number to the second.
    Scattered(Survey, u64, u64),
    /// All in the WAL files up to this one, which can then be deleted.
    Whole(u64),
}

/// Sorts and merges, step by step.
pub struct Sorter {
    shared: Arc<Shared>,
    catalog: Arc<Mutex<Catalog>>,
    /// The first WAL file of this process.
    begun: u64,
    survey_took: Duration,
    warnings: Warnings,
}

impl Worker for Sorter {
    fn step(&mut self) -> Result<bool, WalError> {
        self.shared.check_open()?;
        self.survey_took = Duration::ZERO;
        let moved = self.merge_or_sort();
        if matches!(moved, Ok(true)) {
            self.shared.reclaim.want();
        }
        self.warnings.report(&self.shared, &self.shared.sort_error, moved)
    }

    fn planning_took(&self) -> Duration {
        self.survey_took
    }
}

impl Sorter {
    /// Returns the sorter that works beside this reclaimer.
    pub fn new(reclaimer: &Reclaimer) -> Self {
        let (shared, catalog) = (reclaimer.shared.clone(), reclaimer.catalog());
        Self {
            shared,
            catalog,
            begun: reclaimer.begun,
            survey_took: Duration::ZERO,
            warnings: Warnings::default(),
        }
    }

    fn merge_or_sort(&mut self) -> Result<bool, WalError> {
        let shared = self.shared.clone();
        let is_requested = shared.sorting.lock().request.is_some();
        if !is_requested && self.catalog.lock().unmerged.is_empty() {
            return Ok(false);
        }
        let mut usage = self.catalog.lock().usage.update(&shared);
        let dead_segments: u64 = usage.dead_segments.iter().map(|segment| segment.file.len()).sum();
        let deletable =
            dead_segments + usage.take_dead_files(&shared).iter().map(|file| file.len()).sum::<u64>();
        let (files, tail) = (usage.file_uses(), usage.tail);
        // It would keep the space of the files that are deleted during the round.
        drop(usage);
        let budget = (shared.spare_for_segments() / SPACE_PARTS).saturating_sub(deletable);
        if self.merge(budget)? {
            return Ok(true);
        }
        let Some(request) = shared.sorting.lock().request.take() else { return Ok(false) };
        let sorted = self.sort(request, &files, tail, budget);
        let has_failed = sorted.as_ref().map_or(true, |moved| moved.is_none() && deletable == 0);
        shared.sorting.lock().failed_at = has_failed.then(|| shared.options.clock.now());
        Ok(sorted? == Some(true))
    }

    fn merge(&self, budget: u64) -> Result<bool, WalError> {
        let shared = &self.shared;
        // Merging cannot wait for spare load indefinitely, because it bounds the number of files.
        let activity = if shared.budget.has_spare_load() { Activity::Sorting } else { Activity::Reclaim };
        let select = |catalog: &mut Catalog| merging::select(shared, catalog, budget);
        Relocation::claim(shared, &self.catalog, Rank::Optional, select).run(activity, &|| true, None)
    }

    /// Does a round of at most `budget` bytes if one is due. Returns whether it has moved entries; `None` if it lacks
    /// the space.
    fn sort(
        &mut self,
        request: Sorting,
        files: &[FileUse],
        tail: u64,
        budget: u64,
    ) -> Result<Option<bool>, WalError> {
        let (shared, now) = (&self.shared, self.shared.options.clock.now());
        let survey = Survey::take(shared.live_groups(), files, &request);
        self.survey_took = shared.options.clock.now().duration_since(now);
        let backlog_bytes: u64 = survey.files().map(|file| file.live).sum();
        let newest = survey.files().next_back().map(|file| file.seq);
        let is_last_round = newest.is_some() && self.limits(budget).last_of(survey.files()) == newest;
        let is_early = is_last_round
            && backlog_bytes < self.round_bytes()
            && survey.files().all(|file| file.seq >= self.begun);
        let has_duplicates =
            policy::has_many_duplicates(files, duplicated_bytes(shared, files), survey.expiring);

        let mut state = shared.sorting.lock();
        let due_at = if is_early { now + request.after } else { now };
        state.due_at =
            (backlog_bytes > 0 || has_duplicates).then(|| due_at.min(state.due_at.unwrap_or(due_at)));
        (state.backlog_bytes, state.surveyed_tail) = (backlog_bytes, tail);
        if state.due_at.is_none_or(|at| at > now) || !shared.budget.has_spare_load() {
            return Ok(Some(false));
        }
        drop(state);

        let Some(round) = self.plan(survey, files, &request, budget) else { return Ok(None) };
        let (&Round::Whole(last) | &Round::Scattered(_, _, last)) = &round;
        let relocation = Relocation::claim(shared, &self.catalog, Rank::Optional, |_| match round {
            Round::Scattered(survey, first, last) => survey.select(shared, &(first..=last)),
            Round::Whole(last) => select_up_to(shared, last),
        });
        tracing::debug!(backlog_bytes, "WAL: sorting");
        // Sorting may be switched off meanwhile.
        let continues = || shared.budget.has_spare_load() && shared.sorting.lock().due_at.is_some();
        let has_moved = relocation.run(Activity::Sorting, &continues, None)?;
        let mut state = shared.sorting.lock();
        if has_moved && state.due_at.is_some() {
            if is_last_round && Some(last) >= newest && shared.budget.has_spare_load() {
                state.due_at = Some(shared.options.clock.now() + request.after);
            }
            state.request.get_or_insert(request);
        }
        Ok(Some(has_moved))
    }

    fn plan(&self, mut survey: Survey, files: &[FileUse], request: &Sorting, budget: u64) -> Option<Round> {
        let (backlog, duplicated) =
            (survey.files().map(|file| file.live).sum::<u64>(), duplicated_bytes(&self.shared, files));
        let (limits, duplicating) =
            (self.limits(budget), self.limits(self.space_for_duplicates(duplicated, budget)));
        if backlog > LAGGING_ROUNDS * self.round_bytes() {
            let longest = Survey::take(survey.kept_longest(self.round_bytes()), files, request);
            if let Some(first) = duplicating.last_of(longest.files().rev()) {
                return Some(Round::Scattered(longest, first, files.last()?.seq));
            }
        }
        // If the rest of the files would be moved next, one pass moves everything.
        let moved_next = policy::horizon(&policy::without(files, &survey.scattered), 0, limits);
        let fitting = Limits { bytes: budget, entries: u64::MAX }.last_of(files.iter());
        if let Some(last) =
            limits.last_of(survey.files()).filter(|last| Some(*last) <= moved_next.min(fitting))
        {
            return Some(Round::Whole(last));
        }
        if let Some(last) = duplicating.last_of(survey.files()) {
            return Some(Round::Scattered(survey, 0, last));
        }
        let pays = policy::is_worth_emptying(files, backlog + duplicated, survey.expiring);
        limits.last_of(files.iter()).filter(|_| pays).map(Round::Whole)
    }

    /// How much of the `budget` may become duplicates, beside those that exist.
    fn space_for_duplicates(&self, duplicated: u64, budget: u64) -> u64 {
        let shared = &self.shared;
        // The entries must move to the other volume anyway.
        if shared.segment_volume.is_some() {
            return budget;
        }
        let allowed = (budget + duplicated / SPACE_PARTS).saturating_sub(duplicated).min(self.round_bytes());
        // Self-repair would move replicas away from a disk that is filling.
        let fills = |space: DiskSpace| {
            shared.gauge.is_filling(DiskSpace { free: space.free.saturating_sub(allowed), ..space })
        };
        if shared.disk_space().is_ok_and(fills) { 0 } else { allowed }
    }

    fn round_bytes(&self) -> u64 {
        FILES_PER_ROUND * self.shared.options.clamped_file_size()
    }

    fn limits(&self, bytes: u64) -> Limits {
        Limits { bytes: bytes.min(self.round_bytes()), entries: self.shared.options.relocated_entries() }
    }
}
