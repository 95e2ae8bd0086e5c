//! How far a partition is archived, as its leader finds out from the list of its objects.
//!
//! Records that are missing there are archived again if the disks still have them. Otherwise they are lost, and health reports it.

use tokio::time::Instant;

use chronik_archive::{CompactedCopy, Layout, Part, Start, Stretch};
use chronik_partition::LivePartition;

/// How far a partition is archived.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Course {
    /// The term in which this node found that out. In another one, others may have led meanwhile.
    pub(super) term: u64,
    /// When the objects were listed.
    pub(super) listed: Instant,
    /// Whether they must be listed again, because one seems to be missing.
    pub(super) is_doubted: bool,
    /// The records below this offset are in stretches of their own, and no longer only in tails.
    pub(super) settled: i64,
    /// Since when there are records that are in no stretch.
    pub(super) unsettled_since: Option<Instant>,
    /// The stretch after `settled`, if the records before it are missing.
    pub(super) after_gap: Option<Part>,
    /// Tails go on at this offset.
    pub(super) safe: i64,
    /// The last start that was archived in this term.
    pub(super) start: Option<Start>,
    /// The newest compacted copy that is whole.
    pub(super) copy: Option<CompactedCopy>,
    /// Whether records below `settled` are missing that were cleaned since. Only a compacted copy can replace them.
    pub(super) needs_copy: bool,
    /// How many records are missing that the disks no longer have.
    pub(super) lost: i64,
}

/// The offsets of a log before its objects are listed.
#[derive(Debug, Clone, Copy)]
pub(super) struct Offsets {
    pub(super) log_start: i64,
    /// The first offset on the disks.
    pub(super) local_start: i64,
    /// The offset below which the log is cleaned; 0 if compacted copies cannot be written yet.
    pub(super) cleaned: i64,
}

impl Course {
    /// The course of a log that has these objects.
    pub(super) fn of(
        layout: &Layout,
        Offsets { log_start, local_start, cleaned }: Offsets,
        term: u64,
    ) -> Self {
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
            is_doubted: false,
            settled,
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
    pub(super) fn has_gap(&self) -> bool {
        self.after_gap.is_some() || self.needs_copy
    }
}

/// The layout of the stretches that count for this replica. What a leader wrote in a term counts as far as the replica has records of
/// that term: a partition that was recovered with losses has others behind that (KIP-101).
pub(super) fn own_layout(partition: &LivePartition, stretches: &[Stretch]) -> Layout {
    let own = |stretch: &Stretch| {
        let mut part = stretch.part;
        let known = partition.end_offset_for(i32::try_from(part.term).unwrap_or(i32::MAX));
        part.end = part.end.min(known.map_or(part.end, |(_, end)| end));
        (part.first < part.end).then_some((part, stretch.copy))
    };
    Layout(stretches.iter().filter_map(own).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn missing_objects_are_archived_again_copied_or_lost() {
        let part = |term, first, end| Part { term, first, end };
        let layout = Layout(vec![(part(1, 0, 10), None), (part(3, 20, 30), None)]);
        let course = |local_start, cleaned| {
            let course = Course::of(&layout, Offsets { log_start: 0, local_start, cleaned }, 5);
            (course.settled, course.after_gap, course.safe, course.needs_copy, course.lost)
        };
        assert_eq!(course(0, 0), (10, Some(part(3, 20, 30)), 30, false, 0));
        assert_eq!(course(0, 25), (30, None, 30, true, 0));
        assert_eq!(course(25, 0), (30, None, 30, false, 10));
    }
}
