//! Erasure: removes dead bytes from the disk on request, however few they are.
//!
//! The [policy](super::policy) frees space only where that pays, and an idle node never fills its newest
//! file. An erasure ends that file, moves the live entries of the old files to segments, and rewrites the
//! segments that begin with purged entries. A request is not stored: the caller repeats it after a restart.
//!
//! Must never: report an erasure as complete while one of its files exists.

use std::sync::atomic::Ordering::Relaxed;

use super::policy::{FileUse, Limits, Reclamation};
use super::reclaim::{ASIDE, UNREADABLE};
use super::relocate::Rank;
use super::segment::Segment;
use super::usage::Usage;
use super::{Shared, Wal};

/// The most WAL files in one relocation, during which no other space is freed.
const FILES_AT_ONCE: usize = 8;

/// The files from which dead bytes are to be removed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Erasure {
    last_file: u64,
    last_segment: u64,
}

impl Erasure {
    /// The newest WAL file that is to be deleted.
    pub(super) fn last_file(self) -> u64 {
        self.last_file
    }

    /// The next relocation that this erasure needs. It rewrites one segment, or as many as have `bytes` together.
    pub(super) fn plan(self, shared: &Shared, usage: &Usage, bytes: u64) -> Vec<Reclamation> {
        if let Some(oldest) = usage.files.first().filter(|file| file.seq <= self.last_file) {
            return vec![Reclamation::Empty(oldest.seq)];
        }
        let (mut plan, mut total) = (Vec::new(), 0);
        for partial in usage.partial_segments.iter().filter(|it| it.movable && it.number <= self.last_segment)
        {
            let segment = shared.segments.read().get(&partial.number).cloned();
            let Some(segment) = segment.filter(|segment| self.includes(shared, segment)) else { continue };
            total += segment.file.len();
            if total > bytes && !plan.is_empty() {
                break;
            }
            plan.push(Reclamation::Rewrite(partial.number));
        }
        plan
    }

    /// Like [`policy::horizon`](super::policy::horizon), for the files of this erasure.
    pub(super) fn horizon(self, files: &[FileUse], limits: Limits) -> Option<u64> {
        limits.last_of(
            files.iter().take(FILES_AT_ONCE).take_while(|file| file.settled && file.seq <= self.last_file),
        )
    }

    /// Whether the segment has to be deleted or rewritten.
    fn includes(self, shared: &Shared, segment: &Segment) -> bool {
        let group = shared.live.read().get(&segment.name.group).cloned();
        group.is_none_or(|group| {
            let durable = &group.lock().durable;
            segment.name.number <= self.last_segment
                && !durable.quarantined
                && segment.name.first < durable.state.first_index()
        })
    }
}

impl Wal {
    /// Describes an erasure of the bytes that are durably dead now, in all segments and in the WAL files up to
    /// and including `last_file`.
    pub fn erasure(&self, last_file: u64) -> Erasure {
        // This includes the segments that are being written: their entries may have been purged since they were read.
        let last_segment = self.inner.shared.next_segment.load(Relaxed) - 1;
        Erasure { last_file: last_file.min(self.tail_file()), last_segment }
    }

    /// Starts or continues an erasure, and returns whether it is complete. Does not wait: call it until it
    /// returns true. The erasure copies all live entries of its WAL files, one file at a time.
    pub fn erase(&self, erasure: Erasure) -> bool {
        let shared = &self.inner.shared;
        let has_files = shared.files.read().range(..=erasure.last_file).next().is_some();
        let has_segments = || {
            let segments: Vec<_> = shared.segments.read().values().cloned().collect();
            segments.iter().any(|segment| erasure.includes(shared, segment))
        };
        // A copy becomes a segment before its claim ends, so the claims are checked first.
        let outdated_copies = shared.claims.outdated_up_to(erasure.last_segment);
        if outdated_copies == Some(Rank::Optional) {
            shared.claims.revoke_optional();
        }
        let mut wanted = shared.erasure.lock();
        if !has_files && outdated_copies.is_none() && !has_segments() {
            if *wanted == erasure {
                *wanted = Erasure::default();
            }
            // A segment leaves the map before its file is deleted.
            return shared.deleting.try_lock().is_some() && !has_segments();
        }
        wanted.last_file = wanted.last_file.max(erasure.last_file);
        wanted.last_segment = wanted.last_segment.max(erasure.last_segment);
        drop(wanted);
        // Without a prepared file, the writer would stop until the disk has space for one.
        if self.tail_file() == erasure.last_file && shared.gauge.has_next_file() {
            shared.queue.end_file(erasure.last_file);
        }
        shared.reclaim.want();
        false
    }

    /// Whether files that were set aside because of corruption may exist. No erasure touches them. Reads the
    /// disk.
    pub fn has_files_set_aside(&self) -> bool {
        let shared = &self.inner.shared;
        let dirs = [shared.dir.join(ASIDE), shared.dir.join(UNREADABLE), shared.segment_dir.join(UNREADABLE)];
        dirs.iter().any(|dir| match shared.options.disk.list(dir) {
            Ok(names) => !names.is_empty(),
            Err(error) => error.kind() != std::io::ErrorKind::NotFound,
        })
    }
}
