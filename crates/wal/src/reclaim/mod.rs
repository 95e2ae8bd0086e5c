//! The reclaimer frees disk space: it deletes files in which nothing is live, and moves the live entries of
//! old files to segments. The [sorter](sorting) and compaction move entries in the same way and at the same time, each
//! on its own thread. [Claims](super::relocate::Claims) keep them apart.
//!
//! What is on disk at each step of a relocation (of what is live in the oldest WAL file F, or in a segment
//! that is mostly dead):
//!
//! 1. F, and copies of its live entries under temporary names (`*.seg.new`): one file for each group, which also takes
//!    in its entries in later files that are due. Start-up deletes files with temporary names.
//! 2. The same files, and the copies are synced.
//! 3. F, and the copies get their final names one after the other. F still holds the same entries. If the process dies
//!    now, start-up finds two copies of an entry, and either is right. It uses the newer one.
//! 4. The directory is synced, so the names are durable. Only now do the groups' indexes point to the copies,
//!    for the entries that have not been discarded or purged meanwhile. Then nothing refers to F any more. Reads that
//!    were planned before either still have the file open or are planned again.
//! 5. The copies are added to the [manifest](super::manifest).
//! 6. F is deleted, and the directory is synced.
//!
//! The entries of a quarantined group cannot be moved, since its index may be incomplete. Files from before
//! the start that no other group needs are *set aside* for it: they move to a directory that start-up reads
//! only for such groups, and are deleted once no group is quarantined. Files that the disk could not read completely are
//! set aside as well, because a later read may succeed; deleting those is up to the operator.
//!
//! Sorting and compaction ([`Wal::rewrite`](super::Wal::rewrite)) move only some entries of a WAL file, which then
//! stays. From step 3 on, start-up prefers a segment to WAL files that have the same entries, so that old bodies do not
//! come back.
//!
//! So at every moment each live entry is in a file that is durable under its name. If a step fails, the remaining ones
//! are left to the next run.

mod catalog;
mod deletion;
mod faulty_files;
mod relocation;
mod shrink;
pub mod sorting;

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

pub use self::catalog::Catalog;
use self::relocation::Relocation;
pub use self::relocation::rewrite;
use super::disk::Disk;
use super::manifest::summaries::Summaries;
use super::policy::{self, FileUse, Limits, Reclamation};
use super::relocate::{Rank, Selection};
use super::usage::{Usage, duplicated_bytes};
use super::{Activity, DiskSpaceLevel, Shared, WalError};

/// How many WAL files leave their own volume at once.
const OFFLOADED_FILES: usize = 2;
/// On a full disk, several runs fail each second.
const WARNING_INTERVAL: Duration = Duration::from_mins(1);

/// The directory for files that could not be read. They may hold the only copy of entries, so the operator deletes them.
pub const UNREADABLE: &str = "unreadable";
/// The directory for files that quarantined groups may need.
pub const ASIDE: &str = "aside";

/// The reclaimer or the sorter.
pub trait Worker: Send {
    /// Does one relocation. Returns false if no entry was moved. The error is [`WalError::Closed`] if the WAL is closed
    /// or has failed.
    fn step(&mut self) -> Result<bool, WalError>;

    /// How long the last step has searched for work.
    fn planning_took(&self) -> Duration;
}

/// Frees disk space, step by step.
pub struct Reclaimer {
    shared: Arc<Shared>,
    dir: PathBuf,
    directory: PathBuf,
    catalog: Arc<Mutex<Catalog>>,
    /// The first WAL file of this process. Groups that were quarantined at start-up have no entries in it or in later
    /// files.
    begun: u64,
    has_settled: bool,
    usage_took: Duration,
    warnings: Warnings,
    /// The number of relocations so far.
    turn: usize,
    /// The files whose fault has been logged.
    reported_files: HashSet<u64>,
}

impl Worker for Reclaimer {
    fn step(&mut self) -> Result<bool, WalError> {
        self.shared.check_open()?;
        self.handle_faulty_files();
        let moved = self.delete_and_move();
        self.update_manifest();
        // There may be new segments to merge, or the space for it.
        self.shared.sort.want();
        self.warnings.report(&self.shared, &self.shared.reclaim_error, moved)
    }

    fn planning_took(&self) -> Duration {
        self.usage_took
    }
}

impl Reclaimer {
    /// Returns the reclaimer of a process whose first file is `begun`, and replaces the manifest. If start-up has found
    /// damage, the checkpoint of that file must be durable.
    pub fn new(shared: Arc<Shared>, summaries: Summaries, begun: u64) -> Self {
        let (dir, directory) = (shared.dir.clone(), shared.segment_dir.clone());
        // The copy of an earlier process may have records that are to be erased.
        let _ = shared.options.disk.remove_file(&dir.join(faulty_files::UNFINISHED_COPY));
        let mut reclaimer = Self {
            catalog: Arc::new(Mutex::new(Catalog::new(shared.clone(), summaries))),
            reported_files: HashSet::new(),
            shared,
            dir,
            directory,
            begun,
            has_settled: false,
            usage_took: Duration::ZERO,
            warnings: Warnings::default(),
            turn: 0,
        };
        reclaimer.update_manifest();
        reclaimer
    }

    /// Does a step before the writer has started. Returns whether it has moved entries or deleted a file.
    pub fn free_space_for_start(&mut self) -> bool {
        let shared = self.shared.clone();
        let count = || (shared.files.read().len(), shared.segments.read().len());
        let before = count();
        shared.gauge.look(&*shared.options.disk, &shared.dir, 0, true);
        self.step().unwrap_or(false) || count() != before
    }

    /// The catalog, for the other work that moves entries.
    pub fn catalog(&self) -> Arc<Mutex<Catalog>> {
        self.catalog.clone()
    }

    fn warn(&mut self, error: &WalError) {
        self.warnings.warn(&self.shared, error);
    }

    /// A failure does not stop the reclaimer, which may have to free the space for the manifest.
    fn update_manifest(&mut self) {
        let updated = self.catalog.lock().update_manifest();
        updated.unwrap_or_else(|error| self.warn(&error));
    }

    fn delete_and_move(&mut self) -> Result<bool, WalError> {
        let (shared, mut catalog) = (&self.shared, self.catalog.lock());
        // Until the first sync, a segment that replaces a WAL file may lack a durable name.
        if !self.has_settled {
            catalog.settle()?;
            self.has_settled = true;
        }
        let began = shared.options.clock.now();
        let mut usage = catalog.usage.update(shared);
        drop(catalog);
        self.usage_took = shared.options.clock.now().duration_since(began);
        // A fault of the segment volume keeps no dead WAL file.
        self.delete_segments(&mut usage).and(self.delete_files(&mut usage))?;
        self.catalog.lock().delete_failed_copies()?;
        let claim = |plan: Vec<_>| {
            Relocation::claim(shared, &self.catalog, Rank::Reclaim, |_| {
                plan.into_iter().flat_map(|part| select(shared, part)).collect()
            })
        };
        // Compaction may have claimed the entries of a plan. It triggers another run when it ends.
        let Some(relocation) = self.plans(&usage).into_iter().map(claim).find(|it| !it.is_empty()) else {
            return Ok(false);
        };
        self.turn += 1;
        relocation.run(Activity::Reclaim, &|| true, None)
    }

    /// The next relocation for each purpose that needs one. The purposes take turns, unless space is short.
    fn plans(&self, usage: &Usage) -> Vec<Vec<Reclamation>> {
        let (shared, files, erasure) = (&self.shared, usage.file_uses(), *self.shared.erasure.lock());
        let is_ample = shared.gauge.room() == DiskSpaceLevel::Ample;
        // No file is deleted before all copies exist.
        let space = if is_ample { shared.spare_for_segments() } else { shared.free_for_segments() };
        let limits = Limits { bytes: space / 4, entries: shared.options.relocated_entries() };
        // The sorter frees its own duplicates, within its budget.
        let is_sorting = shared.sorting.lock().has_backlog();
        let tolerated = if is_sorting { duplicated_bytes(shared, &files) } else { 0 };
        let offloaded =
            limits.last_of(files.iter().take(OFFLOADED_FILES)).filter(|_| shared.needs_offloading());
        let horizon =
            policy::horizon(&files, tolerated, limits).max(erasure.horizon(&files, limits)).max(offloaded);
        let extend = |plan| match plan {
            Reclamation::Empty(file) => Reclamation::Empty(horizon.unwrap_or(file)),
            Reclamation::Rewrite(_) => plan,
        };
        let mut plans = [
            Vec::from_iter(self.plan_for_space(usage, &files, tolerated)),
            Vec::from_iter(offloaded.map(Reclamation::Empty)),
            erasure.plan(shared, usage, limits.bytes.min(shared.options.segment_size())),
        ];
        let first = if is_ample { self.turn % plans.len() } else { 0 };
        plans.rotate_left(first);
        plans.into_iter().map(|plan| plan.into_iter().map(extend).collect()).collect()
    }

    fn plan_for_space(&self, usage: &Usage, files: &[FileUse], tolerated: u64) -> Option<Reclamation> {
        let (shared, segments) = (&self.shared, &usage.partial_segments);
        let (file_size, is_ample) =
            (shared.options.clamped_file_size(), shared.gauge.room() == DiskSpaceLevel::Ample);
        let is_short = !is_ample || shared.disk_space().is_ok_and(|space| shared.gauge.is_filling(space));
        // Compaction leaves duplicates too, and new records may have taken the space that was spare.
        let frees_duplicates = shared.segment_volume.is_none()
            && policy::duplicates_fill_disk(
                files,
                duplicated_bytes(shared, files),
                shared.spare_for_segments().max(file_size),
            );
        let enough = if is_ample { u64::MAX } else { shared.gauge.margin() };
        policy::plan(files, tolerated, segments, file_size + usage.whole_segment_bytes)
            .filter(|_| is_ample)
            .or_else(|| policy::plan_when_low(files, segments, enough).filter(|_| is_short))
            .or_else(|| {
                files.first().filter(|_| frees_duplicates).map(|oldest| Reclamation::Empty(oldest.seq))
            })
    }

    fn disk(&self) -> &dyn Disk {
        &*self.shared.options.disk
    }

    fn sync(&self, dir: &Path) -> Result<(), WalError> {
        self.shared.sync_dir(dir)
    }

    /// Whether there is a directory at `path`.
    fn is_dir(&self, path: &Path) -> bool {
        self.disk().metadata(path).is_ok_and(|found| found.is_dir)
    }
}

fn select(shared: &Shared, plan: Reclamation) -> Vec<Selection> {
    match plan {
        Reclamation::Empty(last) => select_up_to(shared, last),
        Reclamation::Rewrite(number) => {
            let owner = shared.segments.read().get(&number).map(|segment| segment.name.group);
            let group = owner.and_then(|id| shared.live.read().get(&id).cloned());
            group.iter().flat_map(Selection::segments).filter(|segment| segment.head() == number).collect()
        }
    }
}

/// Selects all live entries in the WAL files up to and including `last`.
fn select_up_to(shared: &Shared, last: u64) -> Vec<Selection> {
    let select = |group| Selection::in_wal_files(group, last, shared.options.segment_size(), |_| true);
    let groups = shared.live_groups();
    groups.iter().flat_map(select).collect()
}

/// Logs the failures of a worker, at most one per [`WARNING_INTERVAL`].
#[derive(Default)]
struct Warnings {
    last_at: Option<Instant>,
}

impl Warnings {
    fn warn(&mut self, shared: &Shared, error: &WalError) {
        let now = shared.options.clock.now();
        if self.last_at.is_none_or(|at| now.duration_since(at) >= WARNING_INTERVAL) {
            self.last_at = Some(now);
            tracing::warn!(%error, "WAL: cannot maintain the files now; will retry");
        }
    }

    /// Stores the outcome of a step in `last_error`, and converts it to the result of [`Worker::step`].
    fn report(
        &mut self,
        shared: &Shared,
        last_error: &Mutex<Option<String>>,
        moved: Result<bool, WalError>,
    ) -> Result<bool, WalError> {
        *last_error.lock() = moved.as_ref().err().map(ToString::to_string);
        match moved {
            Err(error) if !matches!(error, WalError::Closed) => {
                self.warn(shared, &error);
                Ok(false)
            }
            done => done,
        }
    }
}

impl Shared {
    /// The bytes that new segments can take before the node would reject records.
    fn spare_for_segments(&self) -> u64 {
        let spare = self.free_for_segments().saturating_sub(self.gauge.reserve());
        if self.gauge.room() == DiskSpaceLevel::Ample { spare } else { 0 }
    }

    fn sync_dir(&self, dir: &Path) -> Result<(), WalError> {
        self.options.disk.sync_dir(dir).map_err(WalError::io("sync", dir))
    }

    fn check_open(&self) -> Result<(), WalError> {
        let over = self.reclaim.is_over() || self.queue.has_failed() || self.fault.get().is_some();
        if over { Err(WalError::Closed) } else { Ok(()) }
    }

    #[cfg(test)]
    fn passed(&self, step: Step) {
        if let Some(watch) = &self.options.watch_reclaim {
            watch(step);
        }
    }

    #[cfg(not(test))]
    #[expect(clippy::unused_self)]
    fn passed(&self, _: Step) {}
}

/// The steps between which tests simulate a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// One more segment is finished, under its temporary name.
    Copied,
    /// One more segment has its name.
    Named,
    /// The names are durable.
    NamesDurable,
    /// The indexes point to the segments.
    Installed,
    /// One more dead segment is deleted.
    SegmentDeleted,
    /// One more dead WAL file is deleted, durably.
    FileDeleted,
}
