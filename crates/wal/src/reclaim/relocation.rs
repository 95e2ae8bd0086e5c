//! Takes selections through steps 1 to 4 of a [relocation](super), within the disk budget.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::ops::Range;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use bytes::Bytes;

use super::{Reclaimer, Step};
use crate::disk::Traffic;
use crate::relocate::{self, Copied, Job, Pace, Rewrite, Selection};
use crate::{Activity, DiskSpaceLevel, GroupId, Threads, WalError, parallel};

/// The longest sleep before the reclaimer checks again whether the WAL is being closed.
const MAX_SLEEP: Duration = Duration::from_millis(100);

/// Each segment takes a sync, which waits behind the writer on a busy disk. Several threads therefore finish many.
const MAX_THREADS: usize = 8;
const SEGMENTS_PER_THREAD: usize = 16;

impl Reclaimer {
    /// Rewrites entries: [`Wal::rewrite`](crate::Wal::rewrite).
    pub fn rewrite(
        &mut self,
        group: GroupId,
        range: Range<u64>,
        rewrite: &mut Rewrite<'_>,
    ) -> Result<Option<u64>, WalError> {
        self.check_open()?;
        let limit = self.shared.options.clamped_file_size() / 2;
        let group = self.shared.live.read().get(&group).cloned();
        let selection =
            group.and_then(|group| Selection::within(&group, range, self.shared.tail_file(), limit));
        let Some(selection) = selection else { return Ok(None) };
        let next = selection.next();
        // If all of it was purged meanwhile, that is no reason to stop here.
        self.relocate(vec![selection], Activity::Compaction, Some(rewrite))?;
        self.shared.reclaim.want();
        // The caller may rely on the new bodies only if start-up would notice their loss.
        self.manifest.update(&self.shared)?;
        Ok(Some(next))
    }

    /// Writes a segment for each selection, and puts it in the place of the entries. Returns whether any were moved.
    pub(super) fn relocate(
        &mut self,
        selections: Vec<Selection>,
        activity: Activity,
        rewrite: Option<&mut Rewrite<'_>>,
    ) -> Result<bool, WalError> {
        self.prepare()?;
        let mut copied = Vec::new();
        let copying = self.copy(selections, activity, rewrite, &mut copied);
        if let Err(error) = copying.and_then(|()| self.name(&copied)) {
            self.unsettled = true;
            self.discard(&copied);
            return Err(error);
        }
        self.summaries.append(&self.shared, &copied);
        let mut has_moved = false;
        for segment in copied {
            self.shared.counters.relocated_bytes.fetch_add(segment.file.len(), Relaxed);
            has_moved |= segment.install(&self.shared, &self.directory);
        }
        self.may_merge = true;
        self.passed(Step::Installed);
        Ok(has_moved)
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

    /// Adds the finished segments to `copied`. Sorting ends after the current WAL file if the flushes need the disk.
    fn copy(
        &self,
        selections: Vec<Selection>,
        activity: Activity,
        mut rewrite: Option<&mut Rewrite<'_>>,
        copied: &mut Vec<Copied>,
    ) -> Result<(), WalError> {
        let pace = |traffic: Traffic| self.rest(self.shared.budget.charge(activity, traffic));
        let continues = || activity != Activity::Sorting || self.shared.budget.has_spare_load();
        for jobs in relocate::passes(self.jobs(selections, &pace)?, &self.shared.options) {
            let outputs = relocate::copy(&self.shared, &jobs, &pace, &continues, rewrite.as_deref_mut())?;
            let threads = match self.shared.options.threads {
                Threads::All => outputs.len().div_ceil(SEGMENTS_PER_THREAD).min(MAX_THREADS),
                Threads::Writer | Threads::None => 1,
            };
            let (finished, finishing) = parallel::run(outputs, threads, |output| {
                output.finish().inspect(|_| self.passed(Step::Copied))
            });
            copied.extend(finished);
            finishing?;
            if !continues() {
                break;
            }
        }
        Ok(())
    }

    /// Numbers the selections, and reads the states with which their segments begin.
    fn jobs(&self, selections: Vec<Selection>, pace: &Pace<'_>) -> Result<Vec<Job>, WalError> {
        let mut by_head = BTreeMap::<u64, Vec<Job>>::new();
        for selection in selections {
            // The number comes first: an erasure that does not include it has seen no later purge than the copy.
            let number = self.shared.next_segment.fetch_add(1, Relaxed);
            if let Some(selection) = selection.without_purged() {
                by_head.entry(selection.head()).or_default().push(Job { selection, state: None, number });
            }
        }
        for (head, jobs) in &mut by_head {
            let before = self.disk().thread_reads();
            let states = self.states_at_head(*head, &jobs.iter().map(|job| job.selection.group.id).collect());
            for job in jobs {
                job.state = states.get(&job.selection.group.id).cloned();
            }
            pace(self.disk().thread_reads().since(before))?;
        }
        Ok(by_head.into_values().flatten().collect())
    }

    /// Sleeps for `left`, unless space must be freed or the writer needs this thread. Ends early with an error if the
    /// WAL is closed.
    fn rest(&self, mut left: Duration) -> Result<(), WalError> {
        loop {
            self.check_open()?;
            let nap = left.min(MAX_SLEEP);
            let is_urgent = self.shared.gauge.room() != DiskSpaceLevel::Ample;
            if nap.is_zero() || is_urgent || self.shared.options.threads == Threads::None {
                return Ok(());
            }
            self.shared.options.clock.sleep(nap);
            left -= nap;
        }
    }

    /// Where the states cannot be read, the logs can be purged up to the next segment.
    fn states_at_head(&self, file: u64, groups: &HashSet<GroupId>) -> HashMap<GroupId, Bytes> {
        self.shared.states_at_head(file, groups).unwrap_or_else(|error| {
            tracing::warn!(%error, "WAL: writing segments without their initial application state");
            HashMap::new()
        })
    }

    /// Gives the copies their names, durably.
    fn name(&self, copied: &[Copied]) -> Result<(), WalError> {
        for segment in copied {
            let (temporary, named) = (&segment.file.path, self.directory.join(segment.name.file_name()));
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
}
