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
//! deleted to free space shared its files with other topics. Once the node rejects records, votes and checkpoints still
//! add dead bytes, so the WAL files are also emptied before these reach the last part of the reserve.
//!
//! As a result, WAL files take at most twice the space of their live entries, plus the oldest file. A byte is moved out
//! of a WAL file at most once, and only if it outlives the other bytes of the file. While sorting has a backlog, its
//! [duplicates](super::reclaim::sorting) come on top.
//!
//! Each segment costs a sync, and a file may have entries of thousands of groups. If several files are due, one
//! relocation therefore takes entries from all of them. The more files are due, the less each costs.
//!
//! Small neighbouring segments of a group are merged eight at a time, and medium ones once they fill a segment. So a
//! sorted byte is copied once more, or up to three times if its group is slow.
//! Segments have dead bytes as well, when their first entries are purged: if all segments together have more dead bytes
//! than live ones, the segment with the most dead bytes is rewritten.

use std::ops::Range;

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
    /// The number of live entries in it.
    pub entries: u64,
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
    /// Length of the frames in it that are live, and of their share of the footer.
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

/// The most that one relocation moves.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Bytes, which need free space.
    pub bytes: u64,
    /// Entries, whose positions need memory. The first file may have more.
    pub entries: u64,
}

impl Limits {
    /// The last of the first of these files that are within the limits together.
    pub fn last_of<'a>(self, files: impl Iterator<Item = &'a FileUse>) -> Option<u64> {
        let (mut bytes, mut entries) = (0, 0);
        let within = files.enumerate().take_while(|(number, file)| {
            (bytes, entries) = (bytes + file.cost(), entries + file.entries);
            bytes <= self.bytes && (entries <= self.entries || *number == 0)
        });
        within.last().map(|(_, file)| file.seq)
    }
}

/// The number of small segments of about the same size that are merged into one.
const FAN_IN: usize = 8;
/// A segment is small below this size, at which its requests and its head cost little.
const SMALL_SEGMENT: u64 = 512 << 10;
/// Entries of a group lie in a long run if they cover this many bytes, whose transfer costs more than a request.
const LONG_RUN: u64 = 64 << 10;

/// What a segment takes besides its frames: header page, footer, trailer.
pub const SEGMENT_COST: u64 = 4096 + 256;

impl FileUse {
    /// The space that the live entries would take in segments.
    fn cost(&self) -> u64 {
        self.live + self.groups * SEGMENT_COST
    }

    /// The space that emptying the file would free.
    pub fn dead(&self) -> u64 {
        self.bytes.saturating_sub(self.cost())
    }
}

impl SegmentUse {
    fn dead(&self) -> u64 {
        self.bytes.saturating_sub(self.live + SEGMENT_COST)
    }
}

/// Returns the next step for these sealed files, oldest first, and these segments. The later files may have `tolerated`
/// more dead bytes than there are live ones, and the segments `slack` more.
pub fn plan(files: &[FileUse], tolerated: u64, segments: &[SegmentUse], slack: u64) -> Option<Reclamation> {
    let oldest = due(files, tolerated).next().map(|file| Reclamation::Empty(file.seq));
    oldest.or_else(|| rewrite(segments, slack).map(Reclamation::Rewrite))
}

/// Returns the next step if the disk has little free space. WAL files with `enough` dead bytes are emptied, however
/// many are live.
pub fn plan_when_low(files: &[FileUse], segments: &[SegmentUse], enough: u64) -> Option<Reclamation> {
    let is_worth_it = |dead: u64, bytes: u64| dead > bytes / 8;
    let dead = files.iter().map(FileUse::dead).sum();
    let bytes = files.iter().map(|file| file.bytes).sum();
    let oldest = files.first().filter(|_| dead >= enough || is_worth_it(dead, bytes));
    let worst = segments.iter().filter(|segment| segment.movable).max_by_key(|segment| segment.dead());
    let worst = worst.filter(|segment| is_worth_it(segment.dead(), segment.bytes));
    oldest
        .map(|file| Reclamation::Empty(file.seq))
        .or_else(|| worst.map(|segment| Reclamation::Rewrite(segment.number)))
}

/// Returns the newest file whose entries may move together with those of the oldest. The files up to it are due and
/// within the limits, and all their entries are committed.
pub fn horizon(files: &[FileUse], tolerated: u64, limits: Limits) -> Option<u64> {
    limits.last_of(due(files, tolerated).take_while(|file| file.settled))
}

/// Whether so many `entries`, which take `bytes` of a WAL file, lie in short runs. If the groups write in random
/// order, a run has 1 / (1 − share) entries on average.
pub fn is_scattered(entries: u64, bytes: u64, file_bytes: u64) -> bool {
    let others = file_bytes.saturating_sub(bytes);
    u128::from(bytes) * u128::from(file_bytes)
        < u128::from(LONG_RUN.min(file_bytes / 8)) * u128::from(entries) * u128::from(others)
}

/// Whether the WAL files are worth emptying because sorting has left `duplicated` bytes in them that segments have
/// too. They are not if many `expiring` bytes, which will soon be dead anyway, would have to move.
pub fn has_many_duplicates(files: &[FileUse], duplicated: u64, expiring: u64) -> bool {
    duplicated.min(files.iter().map(FileUse::dead).sum())
        > files.iter().map(|file| file.bytes).sum::<u64>() / 4
        && is_worth_emptying(files, duplicated, expiring)
}

/// Whether the WAL files must be emptied because their `duplicated` bytes are more than the `spare` space that is left.
/// A few do not justify moving everything.
pub fn duplicates_fill_disk(files: &[FileUse], duplicated: u64, spare: u64) -> bool {
    duplicated > spare.max(files.iter().map(|file| file.bytes).sum::<u64>() / 64)
}

/// Whether all entries of the WAL files are worth moving, if their `scattered` bytes cannot be sorted otherwise.
pub fn is_worth_emptying(files: &[FileUse], scattered: u64, expiring: u64) -> bool {
    scattered > files.iter().map(|file| file.bytes).sum::<u64>() / 16
        && expiring <= files.iter().map(|file| file.live).sum::<u64>() / 4
}

/// The use of the files once the live entries of `moved`, which lists the same files, have left them.
pub fn without(files: &[FileUse], moved: &[FileUse]) -> Vec<FileUse> {
    let rest = |(file, moved): (&FileUse, &FileUse)| FileUse {
        live: file.live.saturating_sub(moved.live),
        groups: file.groups.saturating_sub(moved.groups),
        ..*file
    };
    files.iter().zip(moved).map(rest).collect()
}

/// The oldest files that are to be emptied, one after the other.
fn due(files: &[FileUse], tolerated: u64) -> impl Iterator<Item = &FileUse> {
    let mut alive: u64 = files.iter().map(FileUse::cost).sum();
    let mut held_back: u64 = files.iter().map(FileUse::dead).sum();
    files.iter().take_while(move |oldest| {
        held_back -= oldest.dead();
        let sparse = oldest.cost() < oldest.bytes / 2;
        let waits = !oldest.settled && held_back <= oldest.bytes;
        let is_due = !waits && (sparse || held_back > alive + tolerated);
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

/// Returns which of a group's neighbouring segments, with these live bytes, are merged next. The result is never larger
/// than `limit`. Nor is it more than a quarter of a large log, because expired entries stay until their whole
/// segment has expired.
pub fn merge(sizes: &[u64], limit: u64) -> Option<Range<usize>> {
    let limit = limit.min((sizes.iter().sum::<u64>() / 4).max(2 * SMALL_SEGMENT));
    let filled = rows(sizes, limit / 4).find_map(|row| {
        let mut total = 0;
        let too_many = sizes[row.clone()].iter().position(|size| {
            total += size;
            total > limit
        });
        too_many.map(|count| row.start..row.start + count)
    });
    // The sizes of one tier differ by less than a factor of FAN_IN. Smaller neighbours are merged with them.
    let small = SMALL_SEGMENT.min(limit / 4);
    let tiers = [(0, small / 64), (small / 64, small / 8), (small / 8, small)];
    filled.or_else(|| {
        tiers.into_iter().find_map(|(least, bound)| {
            rows(sizes, bound)
                .find(|row| sizes[row.clone()].iter().filter(|size| **size >= least).count() >= FAN_IN)
        })
    })
}

/// The positions of the neighbours whose sizes are all below `bound`.
fn rows(sizes: &[u64], bound: u64) -> impl Iterator<Item = Range<usize>> {
    sizes.split(move |size| *size >= bound).scan(0, |start, row| {
        *start += row.len() + 1;
        Some(*start - row.len() - 1..*start - 1)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const MIB: u64 = 1 << 20;

    fn file(seq: u64, live: u64) -> FileUse {
        FileUse { seq, bytes: MIB, live, groups: 1, entries: 10, settled: true }
    }

    #[test]
    fn the_oldest_file_is_emptied_when_less_than_half_of_it_is_alive() {
        assert_eq!(plan(&[file(1, MIB / 4), file(2, MIB)], 0, &[], 0), Some(Reclamation::Empty(1)));
        assert_eq!(plan(&[file(1, MIB / 2), file(2, MIB / 4)], 0, &[], 0), None);
        assert_eq!(plan(&[], 0, &[], 0), None);
    }

    #[test]
    fn a_file_whose_survivors_would_take_more_space_in_segments_stays() {
        let many_groups = FileUse { bytes: 100 << 10, groups: 20, ..file(1, 5 << 10) };
        assert_eq!(plan(&[many_groups], 0, &[], 0), None);
    }

    #[test]
    fn a_full_oldest_file_is_emptied_when_it_holds_back_more_than_is_alive() {
        let mut files = vec![file(1, MIB)];
        assert_eq!(plan(&files, 0, &[], 0), None);
        files.push(file(2, 0));
        assert_eq!(plan(&files, 0, &[], 0), None);
        files.push(file(3, 0));
        assert_eq!(plan(&files, 0, &[], 0), Some(Reclamation::Empty(1)));
    }

    #[test]
    fn the_horizon_ends_before_a_file_that_is_not_due_not_committed_or_over_the_budget() {
        let mut files = [file(1, 10), file(2, 10), file(3, 10), file(4, MIB), file(5, 10)];
        let up_to = |files: &[FileUse], bytes, entries| horizon(files, 0, Limits { bytes, entries });
        let cost = files[0].cost();
        assert_eq!(
            [cost - 1, cost, 3 * cost - 1, u64::MAX].map(|bytes| up_to(&files, bytes, u64::MAX)),
            [None, Some(1), Some(2), Some(3)]
        );
        assert_eq!([0, 19, 20].map(|entries| up_to(&files, u64::MAX, entries)), [Some(1), Some(1), Some(2)]);
        files[1].settled = false;
        assert_eq!(up_to(&files, u64::MAX, u64::MAX), Some(1));
    }

    #[test]
    fn entries_are_scattered_unless_they_are_large_or_fill_most_of_their_file() {
        let is_scattered = |entry: u64, percent: u64| {
            let bytes = 256 * MIB * percent / 100;
            is_scattered(bytes / entry, bytes, 256 * MIB)
        };
        assert!(is_scattered(240, 1) && is_scattered(240, 99) && is_scattered(16 << 10, 50));
        assert!(!is_scattered(64 << 10, 1) && !is_scattered(16 << 10, 80) && !is_scattered(240, 100));
    }

    #[test]
    fn long_runs_move_only_to_free_many_duplicates_and_not_if_they_expire_soon() {
        let files = [file(1, MIB * 6 / 10), file(2, MIB * 6 / 10)];
        assert!(has_many_duplicates(&files, MIB, 0));
        assert!(!has_many_duplicates(&files, MIB / 4, 0) && !has_many_duplicates(&files, MIB, MIB / 2));
        assert!(!has_many_duplicates(&[file(1, MIB * 8 / 10)], MIB, 0));
    }

    #[test]
    fn in_need_an_eighth_that_is_dead_is_worth_moving_the_rest() {
        let files = |dead| [file(1, MIB), file(2, MIB - 2 * dead)];
        assert_eq!(plan_when_low(&files(MIB / 16), &[], u64::MAX), None);
        assert_eq!(plan_when_low(&files(MIB / 16), &[], MIB / 16), Some(Reclamation::Empty(1)));
        assert_eq!(plan_when_low(&files(MIB / 4), &[], u64::MAX), Some(Reclamation::Empty(1)));
        assert_eq!(plan(&files(MIB / 4), 0, &[], 0), None);
        let segment = |live| SegmentUse { number: 9, bytes: MIB, live, movable: true };
        assert_eq!(plan_when_low(&[], &[segment(MIB - MIB / 16)], 0), None);
        assert_eq!(plan_when_low(&[], &[segment(MIB / 2)], 0), Some(Reclamation::Rewrite(9)));
    }

    #[test]
    fn what_is_not_committed_moves_once_it_holds_back_more_than_its_file() {
        let stuck = FileUse { settled: false, ..file(1, 10) };
        assert_eq!(plan(&[stuck, file(2, 0)], 0, &[], 0), None);
        assert_eq!(plan(&[stuck, file(2, 0), file(3, 0)], 0, &[], 0), Some(Reclamation::Empty(1)));
    }

    #[test]
    fn a_segment_that_may_not_be_moved_stays() {
        let stuck = SegmentUse { number: 9, bytes: MIB, live: 10, movable: false };
        assert_eq!(plan(&[], 0, &[stuck], 0), None);
    }

    #[test]
    fn the_segment_with_most_dead_bytes_is_rewritten_when_most_of_all_is_dead() {
        let segment = |number, live| SegmentUse { number, bytes: MIB, live, movable: true };
        let segments = [segment(1, MIB / 4), segment(2, MIB / 8), segment(3, MIB / 2)];
        assert_eq!(plan(&[], 0, &segments, 0), Some(Reclamation::Rewrite(2)));
        assert_eq!(plan(&[], 0, &segments, 4 * MIB), None);
        assert_eq!(plan(&[], 0, &[segment(1, MIB / 4), segment(2, MIB), segment(3, MIB)], 0), None);
    }

    #[test]
    fn eight_small_segments_of_about_the_same_size_become_one() {
        let merged = |parts: &[&[u64]]| merge(&[&parts.concat()[..], &[128 * MIB]].concat(), 32 * MIB);
        assert_eq!(merged(&[&[9; 7]]), None);
        assert_eq!(merged(&[&[MIB], &[9; 8], &[MIB, 9]]), Some(1..9));
        assert_eq!(merged(&[&[100_000], &[9; 7]]), None, "one is much larger");
        assert_eq!(
            merged(&[&[100_000; 4], &[9], &[100_000; 4]]),
            Some(0..9),
            "a much smaller one comes along"
        );
    }

    #[test]
    fn medium_segments_are_merged_once_they_fill_a_segment_and_large_ones_never() {
        let merged = |parts: &[&[u64]]| merge(&parts.concat(), 32 * MIB);
        assert_eq!(merged(&[&[128 * MIB], &[MIB; 32]]), None);
        assert_eq!(merged(&[&[128 * MIB], &[MIB; 40]]), Some(1..33));
        assert_eq!(merged(&[&[8 * MIB; 40]]), None);
        assert_eq!(merged(&[&[MIB; 40]]), Some(0..10), "a quarter of the log");
    }

    proptest! {
        /// Files are written, each with some share that stays alive forever; the plan is followed.
        #[test]
        fn disk_use_stays_near_twice_what_is_alive(shares in prop::collection::vec(0..=100u64, 1..120)) {
            let (mut files, mut segments, mut moved) = (Vec::new(), 0, 0);
            for (share, seq) in shares.into_iter().zip(1..) {
                files.push(file(seq, MIB * share / 100));
                while files.first().is_some_and(|oldest| oldest.live == 0)
                    || plan(&files, 0, &[], 0).is_some_and(|plan| plan == Reclamation::Empty(files[0].seq))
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
            least in (13..22u32).prop_map(|exponent| 1_u64 << exponent),
            percentages in prop::collection::vec(100..200u64, 1..600),
        ) {
            let (mut segments, mut total, mut copied): (Vec<u64>, u64, u64) = (Vec::new(), 0, 0);
            for new in percentages.into_iter().map(|percent| least * percent / 100) {
                total += new;
                segments.push(new);
                while let Some(range) = merge(&segments, 32 * MIB) {
                    let merged = segments[range.clone()].iter().sum();
                    prop_assert!(range.len() > 1 && merged <= 32 * MIB);
                    copied += merged;
                    segments.splice(range, [merged]);
                }
            }
            prop_assert!(segments.len() as u64 <= 100 + total / (4 * MIB), "{segments:?}");
            prop_assert!(copied <= 4 * total, "{copied} for {total}");
        }
    }
}
