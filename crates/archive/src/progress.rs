//! How far a partition is archived, as its leader finds out from the list of its objects.
//!
//! Records that are missing there are archived again if the disks still have them. Otherwise they are lost, and health reports it.

use tokio::time::Instant;

use crate::{CompactedCopy, Layout, Part, Start};

/// How far a partition is archived.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UploadProgress {
    /// The term in which this node found that out. In another one, others may have led meanwhile.
    pub term: u64,
    /// When the objects were listed.
    pub listed: Instant,
    /// Whether they must be listed again, because one seems to be missing.
    pub needs_listing: bool,
    /// The records below this offset are in segments of their own, and no longer only in tails.
    pub settled: i64,
    /// A [claim](chronik_metadata::timelines) covers the records below this offset: they may be uploaded, and their
    /// segments are this history's.
    pub claimed: i64,
    /// Since when there are records that are in no segment.
    pub unsettled_since: Option<Instant>,
    /// The segment after `settled`, if the records before it are missing.
    pub after_gap: Option<Part>,
    /// Tails continue at this offset.
    pub safe: i64,
    /// The last start that was archived in this term.
    pub start: Option<Start>,
    /// The newest compacted copy that is whole.
    pub copy: Option<CompactedCopy>,
    /// Whether records below `settled` are missing that were cleaned since. Only a compacted copy can replace them.
    pub needs_copy: bool,
    /// How many records are missing that the disks no longer have.
    pub lost: i64,
}

/// The offsets of a log before its objects are listed.
#[derive(Debug, Clone, Copy)]
pub struct Offsets {
    /// The log start offset.
    pub log_start: i64,
    /// The first offset on the disks.
    pub local_start: i64,
    /// The offset below which the log is cleaned.
    pub cleaned: i64,
}

impl UploadProgress {
    /// The upload progress of a log that has these objects.
    pub fn of(layout: &Layout, Offsets { log_start, local_start, cleaned }: Offsets, term: u64) -> Self {
        let copy = layout.copies(None).into_iter().find(|copy| layout.is_whole(*copy));
        let coverage = layout.coverage(copy);
        let needs_copy = coverage.reaches(local_start) < cleaned;
        let settled = coverage.reaches(local_start.max(cleaned));
        let after_gap = coverage
            .from(settled)
            .and_then(|(number, offsets)| Some(Part { first: offsets.start, ..layout.0.get(*number)?.0 }));
        Self {
            term,
            listed: Instant::now(),
            needs_listing: false,
            settled,
            claimed: 0,
            unsettled_since: None,
            after_gap,
            safe: coverage.bounds().map_or(0, |all| all.end).max(settled),
            start: None,
            copy,
            needs_copy,
            lost: layout
                .coverage(layout.choose(None, log_start))
                .lacks(&(log_start..local_start.max(log_start))),
        }
    }

    /// Whether objects are missing before the last one.
    pub fn has_gap(&self) -> bool {
        self.after_gap.is_some() || self.needs_copy
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn missing_objects_are_archived_again_copied_or_lost() {
        let part = |term, first, end| Part { term, first, end };
        let layout = Layout(vec![(part(1, 0, 10), None), (part(3, 20, 30), None)]);
        let progress = |local_start, cleaned| {
            let progress = UploadProgress::of(&layout, Offsets { log_start: 0, local_start, cleaned }, 5);
            (progress.settled, progress.after_gap, progress.safe, progress.needs_copy, progress.lost)
        };
        assert_eq!(progress(0, 0), (10, Some(part(3, 20, 30)), 30, false, 0));
        assert_eq!(progress(0, 25), (30, None, 30, true, 0));
        assert_eq!(progress(25, 0), (30, None, 30, false, 10));
    }
}
