//! Takes selections through steps 1 to 5 of a [relocation](super), within the disk budget.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use super::{Catalog, Step};
use crate::disk::Traffic;
use crate::relocate::{self, Claim, Copied, Job, Pace, Rank, Rewrite, Selection};
use crate::{Activity, DiskSpaceLevel, GroupId, Shared, Threads, WalError, parallel};

/// The longest sleep before a relocation checks again whether it must end.
const MAX_SLEEP: Duration = Duration::from_millis(100);

/// Each segment takes a sync, which waits behind the writer on a busy disk. Several threads therefore finish many.
const MAX_THREADS: usize = 8;
const SEGMENTS_PER_THREAD: usize = 16;

/// Rewrites entries: [`Wal::rewrite`](crate::Wal::rewrite).
pub fn rewrite(
    shared: &Shared,
    catalog: &Mutex<Catalog>,
    group: GroupId,
    range: Range<u64>,
    rewrite: &mut Rewrite<'_>,
) -> Result<Option<u64>, WalError> {
    shared.check_open()?;
    let (limit, group) = (shared.options.clamped_file_size() / 2, shared.live.read().get(&group).cloned());
    let relocation = Relocation::claim(shared, catalog, Rank::Compaction, |_| {
        Vec::from_iter(group.and_then(|group| Selection::within(&group, range, shared.tail_file(), limit)))
    });
    let Some(next) = relocation.claims.first().map(|claim| claim.selection.next()) else { return Ok(None) };
    // If all of it is purged meanwhile, that is no reason to stop here.
    let moved = relocation.run(Activity::Compaction, &|| true, Some(rewrite));
    shared.reclaim.want();
    moved?;
    // The caller may rely on the new bodies only if start-up would notice their loss.
    catalog.lock().update_manifest()?;
    Ok(Some(next))
}

/// Entries that are [claimed](relocate::Claims) for new segments, until this is dropped.
pub struct Relocation<'a> {
    shared: &'a Shared,
    catalog: &'a Mutex<Catalog>,
    rank: Rank,
    claims: Vec<Arc<Claim>>,
}

impl<'a> Relocation<'a> {
    /// Claims the selections that `select` returns, as far as other work allows.
    pub fn claim(
        shared: &'a Shared,
        catalog: &'a Mutex<Catalog>,
        rank: Rank,
        select: impl FnOnce(&mut Catalog) -> Vec<Selection>,
    ) -> Self {
        let mut locked = catalog.lock();
        let claim = |selection| shared.claims.add(selection, rank, &shared.next_segment);
        Self { shared, catalog, rank, claims: select(&mut locked).into_iter().filter_map(claim).collect() }
    }

    /// Whether there is nothing to move.
    pub fn is_empty(&self) -> bool {
        self.claims.iter().all(|claim| claim.is_revoked())
    }

    /// Writes a segment for each claim, and puts it in the place of the entries. Returns whether any were moved. Once
    /// `continues` returns false, the segments end with the current source file.
    pub fn run(
        mut self,
        activity: Activity,
        continues: &dyn Fn() -> bool,
        rewrite: Option<&mut Rewrite<'_>>,
    ) -> Result<bool, WalError> {
        if self.claims.is_empty() {
            return Ok(false);
        }
        self.catalog.lock().prepare()?;
        // A claim may be revoked even after its segment was installed.
        let mut installed = HashSet::new();
        let moved = self.copy(activity, continues, rewrite).and_then(|mut copied| {
            let mut catalog = self.catalog.lock();
            copied.retain(|segment| !segment.claim.is_revoked());
            let numbers = copied.iter().map(|segment| segment.name.number).collect();
            let has_moved = catalog.install(copied)?;
            installed = numbers;
            // The reclaimer repeats and reports a failed update, for which it may first have to free space.
            let _ = catalog.update_manifest();
            Ok(has_moved)
        });
        let (shared, was_revoked) = (self.shared, self.is_empty());
        self.catalog.lock().unmerged.extend(self.claims.iter().map(|claim| claim.selection.group.id));
        let failed = self.claims.extract_if(.., |claim| {
            !installed.contains(&claim.number) && (moved.is_err() || claim.is_revoked())
        });
        let undeleted: Vec<_> = failed.filter(|claim| relocate::discard(shared, claim).is_err()).collect();
        self.catalog.lock().undeleted.extend(undeleted);
        moved.or_else(|error| if was_revoked { Ok(false) } else { Err(error) })
    }

    fn copy(
        &self,
        activity: Activity,
        continues: &dyn Fn() -> bool,
        mut rewrite: Option<&mut Rewrite<'_>>,
    ) -> Result<Vec<Copied>, WalError> {
        let (shared, mut copied) = (self.shared, Vec::new());
        let pace = |traffic: Traffic| self.pause(shared.budget.charge(activity, traffic));
        for jobs in relocate::passes(self.jobs(&pace)?, &shared.options) {
            let outputs = relocate::copy(shared, &jobs, &pace, continues, rewrite.as_deref_mut())?;
            let threads = match shared.options.threads {
                Threads::All => outputs.len().div_ceil(SEGMENTS_PER_THREAD).min(MAX_THREADS),
                Threads::Writer | Threads::None => 1,
            };
            let (finished, finishing) = parallel::run(outputs, threads, |output| {
                output.finish().inspect(|_| shared.passed(Step::Copied))
            });
            finishing?;
            copied.extend(finished);
            if !continues() {
                break;
            }
        }
        Ok(copied)
    }

    /// Reads the states with which the segments begin. Without its state, a log can be purged up to the next segment.
    fn jobs(&self, pace: &Pace<'_>) -> Result<Vec<Job>, WalError> {
        let mut by_head = BTreeMap::<u64, Vec<&Arc<Claim>>>::new();
        for claim in &self.claims {
            by_head.entry(claim.selection.head()).or_default().push(claim);
        }
        let (disk, mut jobs) = (&self.shared.options.disk, Vec::new());
        for (head, claims) in by_head {
            let (before, groups) =
                (disk.thread_reads(), claims.iter().map(|it| it.selection.group.id).collect());
            let states = self.shared.states_at_head(head, &groups).unwrap_or_else(|error| {
                if !claims.iter().all(|claim| claim.is_revoked()) {
                    tracing::warn!(%error, "WAL: writing segments without their initial application state");
                }
                HashMap::new()
            });
            let job = |claim: &Arc<Claim>| Job {
                state: states.get(&claim.selection.group.id).cloned(),
                claim: claim.clone(),
            };
            jobs.extend(claims.into_iter().map(job));
            pace(disk.thread_reads().since(before))?;
        }
        Ok(jobs)
    }

    /// Sleeps for `left`, unless space must be freed or the writer needs this thread. Returns an error as soon as the
    /// WAL is closed or all claims are revoked. Optional work gives up its copies when space is short.
    fn pause(&self, mut left: Duration) -> Result<(), WalError> {
        let shared = self.shared;
        loop {
            shared.check_open()?;
            let (nap, is_urgent) = (left.min(MAX_SLEEP), shared.gauge.room() != DiskSpaceLevel::Ample);
            if is_urgent && self.rank == Rank::Optional {
                shared.claims.revoke_optional();
            }
            if self.is_empty() {
                return Err(WalError::io("write to", &shared.segment_dir)(io::ErrorKind::Interrupted.into()));
            }
            if nap.is_zero() || is_urgent || shared.options.threads == Threads::None {
                return Ok(());
            }
            shared.options.clock.sleep(nap);
            left -= nap;
        }
    }
}

impl Drop for Relocation<'_> {
    fn drop(&mut self) {
        self.claims.iter().for_each(|claim| self.shared.claims.remove(claim));
    }
}
