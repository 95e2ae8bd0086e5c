//! The reclaimer frees disk space: it deletes files in which nothing is live, and moves the live entries of
//! old files to segments. It also [sorts](sorting) and [merges](merging) entries in the same way.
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
//! 6. F is deleted, and the directory is synced. Only then does the next relocation begin: start-up must never find a
//!    deleted file again beside a segment that was written later.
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

mod deletion;
mod faulty_files;
mod merging;
mod relocation;
mod shrink;
pub mod sorting;

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::disk::Disk;
use super::extent::Extent;
use super::manifest::Manifest;
use super::manifest::summaries::Summaries;
use super::policy::{self, Limits, Reclamation};
use super::relocate::Selection;
use super::usage::Usage;
use super::{Activity, DiskSpaceLevel, Shared, WalError};

/// How long the reclaimer pauses after a run, as a multiple of the time that its last usage scan took. Every
/// purge triggers a run, and each run goes through all groups.
const PAUSE_FACTOR: u32 = 20;
const MAX_PAUSE: Duration = Duration::from_secs(1);
/// How many WAL files leave their own volume at once.
const OFFLOADED_FILES: usize = 2;
/// On a full disk, several runs fail each second.
const WARNING_INTERVAL: Duration = Duration::from_mins(1);

/// The directory for files that could not be read. They may hold the only copy of entries, so the operator deletes them.
pub const UNREADABLE: &str = "unreadable";
/// The directory for files that quarantined groups may need.
pub const ASIDE: &str = "aside";

/// Frees disk space, step by step.
pub struct Reclaimer {
    shared: Arc<Shared>,
    dir: PathBuf,
    directory: PathBuf,
    /// Whether the directory of the segments may have changes that are not durable, made by this process or by one that
    /// has died.
    unsettled: bool,
    /// The first WAL file of this process. Groups that were quarantined at start-up have no entries in it or in later
    /// files.
    begun: u64,
    usage_took: Duration,
    warned_at: Option<Instant>,
    manifest: Manifest,
    summaries: Summaries,
    /// Whether a segment was added since the last search for segments to merge.
    may_merge: bool,
    /// The files whose fault has been logged.
    reported_files: HashSet<u64>,
}

impl Reclaimer {
    /// Returns the reclaimer of a WAL that has begun its first file, and replaces the manifest.
    pub fn new(shared: Arc<Shared>, mut summaries: Summaries) -> Self {
        let (dir, directory, begun) = (shared.dir.clone(), shared.segment_dir.clone(), shared.tail_file());
        summaries.append(&shared, &[]);
        // The copy of an earlier process may have records that are to be erased.
        let _ = shared.options.disk.remove_file(&dir.join(faulty_files::UNFINISHED_COPY));
        let mut reclaimer = Self {
            manifest: Manifest::new(&dir),
            reported_files: HashSet::new(),
            shared,
            dir,
            directory,
            summaries,
            may_merge: true,
            unsettled: true,
            begun,
            usage_took: Duration::ZERO,
            warned_at: None,
        };
        reclaimer.update_manifest();
        reclaimer
    }

    /// How long the next run should wait.
    pub fn pause(&self) -> Duration {
        (self.usage_took * PAUSE_FACTOR).min(MAX_PAUSE)
    }

    /// Frees all space that can be freed now. The error is [`WalError::Closed`] if the WAL is closed or has failed.
    pub fn run(&mut self) -> Result<(), WalError> {
        while self.step()? {}
        Ok(())
    }

    /// Deletes dead files, then does one relocation. Returns false if no entry was moved.
    pub fn step(&mut self) -> Result<bool, WalError> {
        self.check_open()?;
        self.handle_faulty_files();
        let moved = self.delete_and_move();
        self.update_manifest();
        *self.shared.reclaim_error.lock() = moved.as_ref().err().map(ToString::to_string);
        match moved {
            Err(error) if !matches!(error, WalError::Closed) => {
                self.warn(&error);
                Ok(false)
            }
            done => done,
        }
    }

    fn warn(&mut self, error: &WalError) {
        let now = self.shared.options.clock.now();
        if self.warned_at.is_none_or(|at| now.duration_since(at) >= WARNING_INTERVAL) {
            self.warned_at = Some(now);
            tracing::warn!(%error, "WAL: cannot maintain the files now; will retry");
        }
    }

    /// A failure does not stop the reclaimer, which may have to free the space for the manifest.
    fn update_manifest(&mut self) {
        // A killed process may have left segments whose names a power cut would still undo.
        if let Err(error) = self.settle().and_then(|()| self.manifest.update(&self.shared)) {
            self.warn(&error);
        }
    }

    fn delete_and_move(&mut self) -> Result<bool, WalError> {
        self.settle()?;
        let began = self.shared.options.clock.now();
        let mut usage = Usage::take(&self.shared);
        self.usage_took = self.shared.options.clock.now().duration_since(began);
        self.delete_segments(&mut usage)?;
        self.delete_files(&mut usage)?;
        let slack = self.shared.options.clamped_file_size();
        let (files, segments) = (usage.file_uses(), usage.segment_uses());
        let plan = match self.shared.gauge.room() {
            DiskSpaceLevel::Ample
                if self.shared.disk_space().is_ok_and(|it| self.shared.gauge.is_filling(it)) =>
            {
                policy::plan(&files, &segments, slack).or_else(|| policy::plan_when_low(&files, &segments))
            }
            DiskSpaceLevel::Ample => policy::plan(&files, &segments, slack),
            DiskSpaceLevel::Low | DiskSpaceLevel::Full => policy::plan_when_low(&files, &segments),
        };
        let erasure = *self.shared.erasure.lock();
        // No file is deleted before all copies exist.
        let budget = self.shared.free_for_segments() / 4;
        let limits = Limits { bytes: budget, entries: self.shared.options.relocated_entries() };
        let offloaded =
            limits.last_of(files.iter().take(OFFLOADED_FILES)).filter(|_| self.shared.needs_offloading());
        let plan = plan.or(offloaded.map(Reclamation::Empty)).or_else(|| erasure.plan(&self.shared, &usage));
        let selections = match plan {
            Some(Reclamation::Empty(file)) => {
                let horizon =
                    policy::horizon(&files, limits).max(erasure.horizon(&files, limits)).max(offloaded);
                self.select_up_to(horizon.unwrap_or(file))
            }
            Some(Reclamation::Rewrite(number)) => {
                let owner = usage.segments.iter().find(|segment| segment.name.number == number);
                let group = owner.and_then(|it| self.shared.live.read().get(&it.name.group).cloned());
                group
                    .map(|group| Selection::all(&group, u64::MAX, |it| it.file == number))
                    .unwrap_or_default()
            }
            None => {
                let budget = if self.shared.gauge.room() == DiskSpaceLevel::Ample { budget } else { 0 };
                return Ok(self.merge(&usage, budget)? || self.sort(&usage, budget)?);
            }
        };
        self.relocate(selections, Activity::Reclaim, None)
    }

    /// Selects all live entries in the WAL files up to and including `last`.
    fn select_up_to(&self, last: u64) -> Vec<Selection> {
        let (limit, wanted) = (self.shared.options.segment_size(), |extent: &Extent| extent.file <= last);
        self.shared.live_groups().iter().flat_map(|group| Selection::all(group, limit, wanted)).collect()
    }

    /// Syncs the directory of the segments, and the entry for it in the WAL directory, if that may be necessary.
    fn settle(&mut self) -> Result<(), WalError> {
        let exists =
            || self.disk().exists(&self.directory).map_err(WalError::io("look for", &self.directory));
        if self.unsettled && exists()? {
            self.sync(&self.dir)?;
            self.sync(&self.directory)?;
        }
        self.unsettled = false;
        Ok(())
    }

    fn disk(&self) -> &dyn Disk {
        &*self.shared.options.disk
    }

    fn sync(&self, dir: &Path) -> Result<(), WalError> {
        self.disk().sync_dir(dir).map_err(WalError::io("sync", dir))
    }

    /// Whether there is a directory at `path`.
    fn is_dir(&self, path: &Path) -> bool {
        self.disk().metadata(path).is_ok_and(|found| found.is_dir)
    }

    fn check_open(&self) -> Result<(), WalError> {
        let over = self.shared.reclaim.is_over() || self.shared.queue.has_failed();
        if over { Err(WalError::Closed) } else { Ok(()) }
    }

    #[cfg(test)]
    fn passed(&self, step: Step) {
        if let Some(watch) = &self.shared.options.watch_reclaim {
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
