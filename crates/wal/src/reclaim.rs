//! The reclaimer frees disk space: it deletes files in which nothing is live, and moves the live entries of
//! old files to segments.
//!
//! What is on disk at each step of a relocation (of what is live in the oldest WAL file F, or in a segment
//! that is mostly dead):
//!
//! 1. F, and copies of its live entries under temporary names (`*.seg.new`): one file for each group, which also takes
//!    in small segments of that group, and its entries in later files that are due. Start-up deletes files with
//!    temporary names.
//! 2. The same files, and the copies are synced.
//! 3. F, and the copies get their final names one after the other. F and the merged segments still hold the same
//!    entries. If the process dies now, start-up finds two copies of an entry, and either is right: an entry in F is
//!    used before one in a segment, and one in a newer segment before one in an older segment.
//! 4. The directory is synced, so the names are durable. Only now do the groups' indexes point to the copies,
//!    for the entries that have not been discarded or purged meanwhile. Then nothing refers to F and the
//!    merged segments any more. Reads that were planned before either still have the file open or are planned
//!    again.
//! 5. The copies are added to the [manifest](super::manifest). The merged segments are deleted, and the directory is synced.
//! 6. F is deleted, and the directory is synced. Only then does the next relocation begin: start-up must never find a
//!    deleted file again beside a segment that was written later.
//!
//! The entries of a quarantined group cannot be moved, since its index may be incomplete. Files from before
//! the start that no other group needs are *set aside* for it: they move to a directory that start-up does
//! not read, and are deleted once no group is quarantined. Files that the disk could not read completely are
//! set aside as well, because a later read may succeed; deleting those is up to the operator.
//!
//! Entries whose bodies shrink ([`Wal::rewrite`](super::Wal::rewrite)) are relocated in the same way, but
//! their source files are kept. From step 3 on, start-up prefers a segment to WAL files that have the same
//! entries, so that the old bodies do not come back.
//!
//! So at every moment each live entry is in a file that is durable under its name. If a step fails, the remaining ones
//! are left to the next run.

mod deletion;
mod faulty_files;
mod shrink;

use std::collections::{HashMap, HashSet};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use bytes::Bytes;

use super::disk::Disk;
use super::file::FIRST_SEGMENT;
use super::manifest::Manifest;
use super::policy::{self, Reclamation};
use super::relocate::{Copied, Rewrite, Selection};
use super::segment;
use super::space::movable_groups;
use super::usage::Usage;
use super::{DiskSpaceLevel, GroupId, Shared, Threads, WalError, disk_pressure, parallel};

/// The longest sleep before the reclaimer checks again whether the WAL is being closed.
const MAX_SLEEP: Duration = Duration::from_millis(100);

/// How long the reclaimer pauses after a run, as a multiple of the time that its last usage scan took. Every
/// purge triggers a run, and each run goes through all groups.
const PAUSE_FACTOR: u32 = 20;
const MAX_PAUSE: Duration = Duration::from_secs(1);
/// On a full disk, several runs fail each second.
const WARNING_INTERVAL: Duration = Duration::from_mins(1);

/// The directory for files that could not be read. They may hold the only copy of entries, so the operator deletes them.
pub const UNREADABLE: &str = "unreadable";
/// The directory for files that quarantined groups may need.
pub const ASIDE: &str = "aside";

/// A small segment takes many short reads and a sync, each of which waits behind the writer on a busy disk. While
/// several files are due, several threads therefore write segments.
const MAX_THREADS: usize = 8;
const GROUPS_PER_THREAD: usize = 16;

/// A segment that is to be written.
struct CopyJob {
    selection: Selection,
    /// The state at the head of the file in which the entries begin, if it has been read already.
    state: Option<Bytes>,
    number: u64,
}

/// Frees disk space, step by step.
pub struct Reclaimer {
    shared: Arc<Shared>,
    dir: PathBuf,
    directory: PathBuf,
    /// Number of the segment to come.
    next_number: u64,
    /// Whether the directory of the segments may have changes that are not durable, made by this process or by one that
    /// has died.
    unsettled: bool,
    /// The first WAL file of this process. Groups that were quarantined at start-up have no entries in it or in later
    /// files.
    begun: u64,
    usage_took: Duration,
    warned_at: Option<Instant>,
    manifest: Manifest,
    /// The files whose fault has been logged.
    reported_files: HashSet<u64>,
}

impl Reclaimer {
    /// Returns the reclaimer of a WAL that has begun its first file, and replaces the manifest.
    pub fn new(shared: Arc<Shared>) -> Self {
        let newest = shared.segments.read().last_key_value().map(|(number, _)| *number);
        let next_number = newest.map_or(FIRST_SEGMENT, |newest| newest + 1);
        let (dir, directory) = (shared.dir.clone(), segment::directory(&shared.dir));
        let begun = shared.files.read().last_key_value().map_or(0, |(seq, _)| *seq);
        // The copy of an earlier process may have records that are to be erased.
        let _ = shared.options.disk.remove_file(&dir.join(faulty_files::UNFINISHED_COPY));
        let mut reclaimer = Self {
            manifest: Manifest::new(&dir),
            reported_files: HashSet::new(),
            shared,
            dir,
            directory,
            next_number,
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

    /// Deletes dead files, then writes at most one segment for each group. Returns false if no file had to be moved,
    /// or if not all of it could be.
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
        if let Err(error) = self.manifest.update(&self.shared) {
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
            DiskSpaceLevel::Ample if self.shared.gauge.is_filling(self.disk(), &self.dir) => {
                policy::plan(&files, &segments, slack).or_else(|| policy::plan_when_low(&files, &segments))
            }
            DiskSpaceLevel::Ample => policy::plan(&files, &segments, slack),
            DiskSpaceLevel::Low | DiskSpaceLevel::Full => policy::plan_when_low(&files, &segments),
        };
        let erasure = *self.shared.erasure.lock();
        match plan.or_else(|| erasure.plan(&self.shared, &usage)) {
            None => Ok(false),
            Some(Reclamation::Empty(file) | Reclamation::Rewrite(file)) => {
                // No file is deleted before all copies exist.
                let budget = disk_pressure::free(self.disk(), &self.dir).unwrap_or(0) / 4;
                let horizon = policy::horizon(&files, budget).max(erasure.horizon(&files, budget));
                self.relocate(file, horizon.unwrap_or(file).max(file))
            }
        }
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

    /// Writes one segment for each group with live entries in the files from `first` to `horizon`. That empties at
    /// least the first of them. Returns false if some entries could not be moved.
    fn relocate(&mut self, first: u64, horizon: u64) -> Result<bool, WalError> {
        self.prepare()?;
        let (mut jobs, mut groups) = (Vec::new(), 0);
        for (file, holders) in movable_groups(&self.shared, &(first..=horizon)) {
            groups += holders.len();
            jobs.extend(self.select(file, horizon, &holders));
        }
        let is_behind = horizon > first && self.shared.options.threads == Threads::All;
        let threads = if is_behind { jobs.len().div_ceil(GROUPS_PER_THREAD).min(MAX_THREADS) } else { 1 };
        let (copied, copying) = self.copy_all(jobs, threads);
        let all = copied.len() == groups;
        Ok(self.install(copied, copying)? && all)
    }

    /// Rewrites entries: [`Wal::rewrite`](super::Wal::rewrite).
    pub fn rewrite(
        &mut self,
        group: GroupId,
        range: Range<u64>,
        rewrite: &mut Rewrite<'_>,
    ) -> Result<Option<u64>, WalError> {
        self.check_open()?;
        let tail = self.shared.files.read().last_key_value().map_or(0, |(seq, _)| *seq);
        let limit = self.shared.options.clamped_file_size() / 2;
        let group = self.shared.live.read().get(&group).cloned();
        let selection = group.and_then(|group| Selection::within(&group, range, tail, limit));
        let Some(selection) = selection else { return Ok(None) };
        let next = selection.next();
        self.prepare()?;
        let job = self.job(selection, None);
        let copied = self.copy(job, &mut |_| Ok(()), Some(rewrite));
        let (copied, copying) = copied.map_or_else(|e| (vec![], Err(e)), |copied| (vec![copied], Ok(())));
        // If all of it was purged meanwhile, that is no reason to stop here.
        self.install(copied, copying)?;
        self.shared.reclaim.want();
        // The caller may rely on the new bodies only if start-up would notice their loss.
        self.manifest.update(&self.shared)?;
        Ok(Some(next))
    }

    /// Makes sure that segments can be written.
    fn prepare(&mut self) -> Result<(), WalError> {
        if !self.is_dir(&self.directory) {
            // Set first: the directory may be created and yet not be durable.
            self.unsettled = true;
            self.disk().create_dir(&self.directory).map_err(WalError::io("create", &self.directory))?;
        }
        self.settle()
    }

    /// Puts finished copies in the place of the entries. Returns false if nothing of one of them is live any
    /// more. If `copying` has failed, discards them.
    fn install(&mut self, copied: Vec<Copied>, copying: Result<(), WalError>) -> Result<bool, WalError> {
        if let Err(error) = copying.and_then(|()| self.name(&copied)) {
            self.unsettled = true;
            self.discard(&copied);
            return Err(error);
        }
        let mut all = true;
        for segment in copied {
            self.shared.counters.relocated_bytes.fetch_add(segment.len(), Relaxed);
            all &= segment.install(&self.shared, &self.directory);
        }
        self.passed(Step::Installed);
        Ok(all)
    }

    /// Plans a segment for each holder of `file`.
    fn select(&mut self, file: u64, horizon: u64, holders: &[GroupId]) -> Vec<CopyJob> {
        let merged_up_to = self.shared.options.clamped_file_size() / 8;
        let mut states = self.states_at_head(file, holders.iter().copied().collect());
        let jobs = holders.iter().filter_map(|holder| {
            let group = self.shared.live.read().get(holder).cloned()?;
            let selection = Selection::of(&self.shared, &group, file, horizon, merged_up_to)?;
            let state = states.remove(holder).filter(|_| selection.head() == Some(file));
            Some(self.job(selection, state))
        });
        jobs.collect()
    }

    fn job(&mut self, selection: Selection, state: Option<Bytes>) -> CopyJob {
        self.next_number += 1;
        CopyJob { selection, state, number: self.next_number - 1 }
    }

    /// Skips the groups that have been removed meanwhile. The replicas of a deleted topic are removed one after the
    /// other, so their files become due while some are still live.
    fn copy_all(&self, jobs: Vec<CopyJob>, threads: usize) -> (Vec<Copied>, Result<(), WalError>) {
        let rate = self.shared.options.relocation_bytes_per_second;
        let clock = &self.shared.options.clock;
        let (begun, written) = (clock.now(), AtomicU64::new(0));
        let (copied, copying) = parallel::run(jobs, threads, |job| {
            let mut pace = |bytes| {
                self.rest(pause(rate, written.fetch_add(bytes, Relaxed), clock.now().duration_since(begun)))
            };
            let is_live = self.shared.live.read().contains_key(&job.selection.group());
            is_live.then(|| self.copy(job, &mut pace, None)).transpose()
        });
        (copied.into_iter().flatten().collect(), copying)
    }

    fn copy(
        &self,
        CopyJob { selection, state, number }: CopyJob,
        pace: &mut dyn FnMut(u64) -> Result<(), WalError>,
        rewrite: Option<&mut Rewrite<'_>>,
    ) -> Result<Copied, WalError> {
        let group = selection.group();
        let read = |head| self.states_at_head(head, [group].into()).remove(&group);
        let state = state.or_else(|| selection.head().and_then(read));
        let copied = selection.copy(&self.shared, state, &self.directory, number, pace, rewrite)?;
        self.passed(Step::Copied);
        Ok(copied)
    }

    /// Sleeps for `left`. Ends early with an error if the WAL is closed.
    fn rest(&self, mut left: Duration) -> Result<(), WalError> {
        loop {
            self.check_open()?;
            let nap = left.min(MAX_SLEEP);
            if nap.is_zero() {
                return Ok(());
            }
            self.shared.options.clock.sleep(nap);
            left -= nap;
        }
    }

    /// The states that the new segments begin with. Where they cannot be read, the logs can be purged up to the next segment.
    fn states_at_head(&self, file: u64, groups: HashSet<GroupId>) -> HashMap<GroupId, Bytes> {
        self.shared.states_at_head(file, &groups).unwrap_or_else(|error| {
            tracing::warn!(%error, "WAL: writing segments without their initial application state");
            HashMap::new()
        })
    }

    /// Gives the copies their names, durably.
    fn name(&self, copied: &[Copied]) -> Result<(), WalError> {
        for segment in copied {
            let named = self.directory.join(segment.name.file_name());
            let temporary = segment.temporary_path();
            self.disk().rename(temporary, &named).map_err(WalError::io("rename", temporary))?;
            self.passed(Step::Named);
        }
        self.sync(&self.directory)?;
        self.passed(Step::NamesDurable);
        Ok(())
    }

    /// Deletes the copies of a relocation that has failed. Nothing refers to them, so errors are ignored.
    fn discard(&self, copied: &[Copied]) {
        let named = copied.iter().map(|segment| segment.name.file_name());
        let unfinished = self.disk().list(&self.directory).unwrap_or_default();
        let unfinished = unfinished.into_iter().filter(|name| name.ends_with(".seg.new"));
        for name in named.chain(unfinished) {
            let _ = self.disk().remove_file(&self.directory.join(name));
        }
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

/// Returns how long to sleep so that at most `rate` bytes are written per second; 0: no limit.
fn pause(rate: u64, written: u64, elapsed: Duration) -> Duration {
    if rate == 0 {
        return Duration::ZERO;
    }
    let micros = u128::from(written) * 1_000_000 / u128::from(rate);
    Duration::from_micros(u64::try_from(micros).unwrap_or(u64::MAX)).saturating_sub(elapsed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_limit_is_kept_over_the_whole_relocation() {
        let seconds = Duration::from_secs;
        assert_eq!(pause(0, u64::MAX, seconds(0)), seconds(0));
        assert_eq!(pause(1000, 3000, seconds(1)), seconds(2));
        assert_eq!(pause(1000, 3000, seconds(9)), seconds(0));
    }
}
