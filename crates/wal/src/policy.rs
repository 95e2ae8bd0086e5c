//! Decides when entries are moved to segments, and which. Pure.
//!
//! A WAL file can be deleted only when it is the oldest and nothing in it is live. The live entries of the
//! oldest file are moved to segments
//!
//! - when they take less than half of the file: half of the space comes back at once, or
//! - when the later files have more dead bytes than all files have live ones: then the oldest file holds back
//!   more than it costs to move everything.
//!
//! Entries that are not committed yet will usually be committed or truncated soon. So a file with such
//! entries waits, but only until the later files would free more than its own size: the group of these
//! entries may have lost its quorum permanently.
//!
//! On a disk with little free space it is enough that an eighth of the bytes is dead: a topic that was
//! deleted to free space shared its files with other topics.
//!
//! As a result, WAL files take at most twice the space of their live entries, plus the oldest file. A byte is moved out
//! of a WAL file at most once, and only if it outlives the other bytes of the file.
//!
//! Each segment costs a sync, and a file may have entries of thousands of groups. If several files are due, one
//! relocation therefore takes entries from all of them. The more files are due, the less each costs.
//!
//! Four segments of about the same size are merged into one when the next segment of the group is written, up to a
//! limit. So a group has a few segments for each fourfold growth of its data, and a byte is copied about once for each.
//! Segments have dead bytes as well, when their first entries are purged: if all segments together have more dead bytes
//! than live ones, the segment with the most dead bytes is rewritten.

/// A sealed WAL file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileUse {
    /// Its sequence number.
    pub seq: u64,
    /// Its length.
    pub bytes: u64,
    /// Length of the frames in it that are live.
    pub live: u64,
    /// The number of groups with live frames in it.
    pub groups: u64,
    /// Whether all live entries in it are committed.
    pub settled: bool,
}

/// A segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SegmentUse {
    /// Its number.
    pub number: u64,
    /// Its length.
    pub bytes: u64,
    /// Length of the frames in it that are live.
    pub live: u64,
    /// Whether the live frames may be moved.
    pub movable: bool,
}

/// A step that frees space.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reclamation {
    /// Move the live entries of this WAL file, the oldest, to segments.
    Empty(u64),
    /// Move the live entries of this segment to a new one.
    Rewrite(u64),
}

/// The number of segments of about the same size that are merged into one.
const FAN_IN: usize = 4;

/// What a segment takes besides its frames: header page, footer, trailer.
const SEGMENT_COST: u64 = 4096 + 256;

impl FileUse {
    /// The space that the live entries would take in segments.
    fn cost(&self) -> u64 {
        self.live + self.groups * SEGMENT_COST
    }

    fn dead(&self) -> u64 {
        self.bytes.saturating_sub(self.cost())
    }
}

impl SegmentUse {
    fn dead(&self) -> u64 {
        self.bytes.saturating_sub(self.live + SEGMENT_COST)
    }
}

/// Returns the next step for these sealed files, oldest first, and these segments. Segments may have `slack` more dead
/// bytes than live ones.
pub fn plan(files: &[FileUse], segments: &[SegmentUse], slack: u64) -> Option<Reclamation> {
    let oldest = due(files).next().map(|file| Reclamation::Empty(file.seq));
    oldest.or_else(|| rewrite(segments, slack).map(Reclamation::Rewrite))
}

/// Returns the next step if the disk has little free space.
pub fn plan_when_low(files: &[FileUse], segments: &[SegmentUse]) -> Option<Reclamation> {
    let is_worth_it = |dead: u64, bytes: u64| dead > bytes / 8;
    let dead = files.iter().map(FileUse::dead).sum();
    let oldest = files.first().filter(|_| is_worth_it(dead, files.iter().map(|file| file.bytes).sum()));
    let worst = segments.iter().filter(|segment| segment.movable).max_by_key(|segment| segment.dead());
    let worst = worst.filter(|segment| is_worth_it(segment.dead(), segment.bytes));
    oldest
        .map(|file| Reclamation::Empty(file.seq))
        .or_else(|| worst.map(|segment| Reclamation::Rewrite(segment.number)))
}

/// Returns the newest file whose entries may move together with those of the oldest. The files up to it are due,
/// and have at most `budget` live bytes, all of them committed.
pub fn horizon(files: &[FileUse], mut budget: u64) -> Option<u64> {
    let affordable = due(files).map_while(|file| {
        budget = budget.checked_sub(file.live)?;
        file.settled.then_some(file.seq)
    });
    affordable.last()
}

/// The oldest files that are to be emptied, one after the other.
fn due(files: &[FileUse]) -> impl Iterator<Item = &FileUse> {
    let mut alive: u64 = files.iter().map(FileUse::cost).sum();
    let mut held_back: u64 = files.iter().map(FileUse::dead).sum();
    files.iter().take_while(move |oldest| {
        held_back -= oldest.dead();
        let sparse = oldest.cost() < oldest.bytes / 2;
        let waits = !oldest.settled && held_back <= oldest.bytes;
        let is_due = !waits && (sparse || held_back > alive);
        alive -= oldest.cost();
        is_due
    })
}

fn rewrite(segments: &[SegmentUse], slack: u64) -> Option<u64> {
    let dead: u64 = segments.iter().map(SegmentUse::dead).sum();
    let alive: u64 = segments.iter().map(|segment| segment.live + SEGMENT_COST).sum();
    let candidates = segments.iter().filter(|segment| segment.movable && segment.dead() > segment.live);
    let worst = candidates.max_by_key(|segment| segment.dead())?;
    (dead > alive + slack).then_some(worst.number)
}

/// Returns how many of a group's newest segments are merged into a new one with `new` live bytes. `sizes` are the live
/// bytes of the group's segments, in order. Merging never makes a segment larger than `limit`.
pub fn absorbed(sizes: &[u64], new: u64, limit: u64) -> usize {
    let (mut total, mut taken) = (new, 0);
    loop {
        let mut grown = total;
        let similar = sizes[..sizes.len() - taken].iter().rev().take_while(|size| {
            let fits = tier(**size) <= tier(total) && grown.saturating_add(**size) <= limit;
            grown += if fits { **size } else { 0 };
            fits
        });
        let similar = similar.count();
        if similar < FAN_IN - 1 {
            return taken;
        }
        (total, taken) = (grown, taken + similar);
    }
}

/// Sizes of one tier differ by less than a factor of [`FAN_IN`].
fn tier(size: u64) -> u32 {
    size.max(1).ilog(FAN_IN as u64)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const MIB: u64 = 1 << 20;

    fn file(seq: u64, live: u64) -> FileUse {
        FileUse { seq, bytes: MIB, live, groups: 1, settled: true }
    }

    #[test]
    fn the_oldest_file_is_emptied_when_less_than_half_of_it_is_alive() {
        assert_eq!(plan(&[file(1, MIB / 4), file(2, MIB)], &[], 0), Some(Reclamation::Empty(1)));
        assert_eq!(plan(&[file(1, MIB / 2), file(2, MIB / 4)], &[], 0), None);
        assert_eq!(plan(&[], &[], 0), None);
    }

    #[test]
    fn a_file_whose_survivors_would_take_more_space_in_segments_stays() {
        let many_groups = FileUse { bytes: 100 << 10, groups: 20, ..file(1, 5 << 10) };
        assert_eq!(plan(&[many_groups], &[], 0), None);
    }

    #[test]
    fn a_full_oldest_file_is_emptied_when_it_holds_back_more_than_is_alive() {
        let mut files = vec![file(1, MIB)];
        assert_eq!(plan(&files, &[], 0), None);
        files.push(file(2, 0));
        assert_eq!(plan(&files, &[], 0), None);
        files.push(file(3, 0));
        assert_eq!(plan(&files, &[], 0), Some(Reclamation::Empty(1)));
    }

    #[test]
    fn the_horizon_ends_before_a_file_that_is_not_due_not_committed_or_over_the_budget() {
        let mut files = [file(1, 10), file(2, 10), file(3, 10), file(4, MIB), file(5, 10)];
        assert_eq!(
            [9, 10, 29, u64::MAX].map(|budget| horizon(&files, budget)),
            [None, Some(1), Some(2), Some(3)]
        );
        files[1].settled = false;
        assert_eq!(horizon(&files, u64::MAX), Some(1));
    }

    #[test]
    fn in_need_an_eighth_that_is_dead_is_worth_moving_the_rest() {
        let files = |dead| [file(1, MIB), file(2, MIB - 2 * dead)];
        assert_eq!(plan_when_low(&files(MIB / 16), &[]), None);
        assert_eq!(plan_when_low(&files(MIB / 4), &[]), Some(Reclamation::Empty(1)));
        assert_eq!(plan(&files(MIB / 4), &[], 0), None);
        let segment = |live| SegmentUse { number: 9, bytes: MIB, live, movable: true };
        assert_eq!(plan_when_low(&[], &[segment(MIB - MIB / 16)]), None);
        assert_eq!(plan_when_low(&[], &[segment(MIB / 2)]), Some(Reclamation::Rewrite(9)));
    }

    #[test]
    fn what_is_not_committed_moves_once_it_holds_back_more_than_its_file() {
        let stuck = FileUse { settled: false, ..file(1, 10) };
        assert_eq!(plan(&[stuck, file(2, 0)], &[], 0), None);
        assert_eq!(plan(&[stuck, file(2, 0), file(3, 0)], &[], 0), Some(Reclamation::Empty(1)));
    }

    #[test]
    fn a_segment_that_may_not_be_moved_stays() {
        let stuck = SegmentUse { number: 9, bytes: MIB, live: 10, movable: false };
        assert_eq!(plan(&[], &[stuck], 0), None);
    }

    #[test]
    fn the_segment_with_most_dead_bytes_is_rewritten_when_most_of_all_is_dead() {
        let segment = |number, live| SegmentUse { number, bytes: MIB, live, movable: true };
        let segments = [segment(1, MIB / 4), segment(2, MIB / 8), segment(3, MIB / 2)];
        assert_eq!(plan(&[], &segments, 0), Some(Reclamation::Rewrite(2)));
        assert_eq!(plan(&[], &segments, 4 * MIB), None);
        assert_eq!(plan(&[], &[segment(1, MIB / 4), segment(2, MIB), segment(3, MIB)], 0), None);
    }

    #[test]
    fn four_segments_of_about_the_same_size_become_one() {
        assert_eq!(absorbed(&[9, 9], 9, 1000), 0);
        assert_eq!(absorbed(&[9, 9, 9], 9, 1000), 3);
        assert_eq!(absorbed(&[900, 5, 15, 9], 9, 1000), 3);
        assert_eq!(absorbed(&[20, 9, 9], 9, 1000), 0, "one is much larger");
        assert_eq!(absorbed(&[2, 1, 3], 9, 1000), 3, "much smaller ones count");
    }

    #[test]
    fn merging_goes_on_while_the_result_finds_its_like() {
        assert_eq!(absorbed(&[40, 50, 40, 9, 9, 9], 9, 1000), 6);
        assert_eq!(absorbed(&[40, 50, 40, 9, 9, 9], 9, 100), 3, "up to the limit");
        assert_eq!(absorbed(&[9, 9, 9], 9, 30), 0);
    }

    proptest! {
        /// Files are written, each with some share that stays alive forever; the plan is followed.
        #[test]
        fn disk_use_stays_near_twice_what_is_alive(shares in prop::collection::vec(0..=100u64, 1..120)) {
            let (mut files, mut segments, mut moved) = (Vec::new(), 0, 0);
            for (share, seq) in shares.into_iter().zip(1..) {
                files.push(file(seq, MIB * share / 100));
                while files.first().is_some_and(|oldest| oldest.live == 0)
                    || plan(&files, &[], 0).is_some_and(|plan| plan == Reclamation::Empty(files[0].seq))
                {
                    let oldest = files.remove(0);
                    moved += oldest.live;
                    segments += oldest.live;
                }
                let alive: u64 = files.iter().map(FileUse::cost).sum();
                let on_disk = files.len() as u64 * MIB;
                prop_assert!(on_disk <= 2 * alive + 2 * MIB, "{on_disk} on disk, {alive} alive");
                prop_assert!(moved <= seq * MIB);
            }
            prop_assert_eq!(moved, segments);
        }

        #[test]
        fn a_group_has_few_segments_and_its_bytes_are_copied_few_times(
            sizes in prop::collection::vec(1..5000u64, 1..200),
        ) {
            let total: u64 = sizes.iter().sum();
            let (mut segments, mut copied): (Vec<u64>, u64) = (Vec::new(), 0);
            for new in sizes {
                let kept = segments.len() - absorbed(&segments, new, u64::MAX);
                let merged = segments.split_off(kept).iter().sum::<u64>() + new;
                copied += merged;
                segments.push(merged);
            }
            let tiers = u64::from(tier(total)) + 1;
            prop_assert!(segments.len() as u64 <= 3 * tiers, "{segments:?}");
            prop_assert!(copied <= 4 * total * tiers, "{copied} for {total}");
        }
    }
}
