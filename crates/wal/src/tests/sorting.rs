//! Sorting makes a replay cheap, leaves long runs and short-lived entries alone, and yields to flushes.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use super::manual_steps::Stopped;
use super::support::*;
use crate::disk::{Disk, MemoryDisk, Traffic};
use crate::manifest::summaries;
use crate::reclaim::{Step, Worker};
use crate::relocate::{Job, Rank, Selection};
use crate::{Activity, Clock, DiskSpeed, GroupId, Options, Sorting, Threads, Wal};

const DIR: &str = "/wal";
/// The size of a batch with one record of 100 bytes.
const BATCH: usize = 170;
const MINUTE: Duration = Duration::from_mins(1);

struct Node {
    wal: Wal,
    options: Options,
    disk: MemoryDisk,
    clock: Arc<Stopped>,
}

impl Node {
    fn new(change: impl FnOnce(&mut Options)) -> Self {
        let (disk, clock) = (MemoryDisk::default(), Arc::new(Stopped(Mutex::new(Instant::now()))));
        let (shared_disk, threads) = (Arc::new(disk.clone()), Threads::Writer);
        let mut options =
            Options { disk: shared_disk, clock: clock.clone(), threads, file_size: 2 << 20, ..tiny() };
        (options.relocation_bytes, options.open_segments) = (2 << 20, 200);
        change(&mut options);
        let wal = Wal::open(Path::new(DIR), options.clone()).unwrap().0;
        wal.use_short_headers();
        Self { wal, options, disk, clock }
    }

    fn restart(mut self) -> Self {
        drop(self.wal);
        let (wal, recovered) = Wal::open(Path::new(DIR), self.options.clone()).unwrap();
        assert_eq!(recovered.corruptions, []);
        wal.use_short_headers();
        self.wal = wal;
        self
    }

    /// Appends an entry of `size(group)` bytes to each group in each round, and seals the file.
    fn trickle(&self, groups: u64, rounds: u64, size: impl Fn(GroupId) -> usize) {
        for (round, group) in (0..rounds).flat_map(|round| (0..groups).map(move |group| (round, group))) {
            let log = self.wal.group(group);
            let index = log.state().next_index();
            log.append(vec![entry(1, index, 1, &vec![(round + group) as u8; size(group)])], Box::new(drop))
                .unwrap();
            log.save_committed(id(1, index)).unwrap();
        }
        durably(|done| self.wal.group(0).settle(done));
        seal(&self.wal);
    }

    fn sort(&self, after: Duration, expires_soon: fn(GroupId) -> bool) {
        self.wal.sort(Some(Sorting {
            after,
            retention: Arc::new(move |group| (!expires_soon(group)).then_some(Duration::MAX)),
        }));
        self.wal.reclaim().unwrap();
    }

    fn is_sorted(&self, group: GroupId) -> bool {
        self.wal.group(group).is_sorted(0)
    }

    fn cost_of(&self, activity: Activity) -> crate::Cost {
        self.wal.disk_costs().find(|(of, _)| *of == activity).unwrap().1
    }
}

#[test]
fn sorted_small_entries_take_little_more_than_their_bytes_to_store_and_to_read() {
    let node = Node::new(|_| {});
    node.trickle(20, 1000, |_| BATCH);
    let before = everything(&node.wal);
    let (written, read_before) = (node.wal.stats().bytes, node.disk.thread_reads());
    let replay = |node: &Node| node.wal.group(7).metered(Activity::Replay, contents).1.traffic.bytes;
    let scattered = replay(&node);
    node.sort(Duration::ZERO, |_| false);
    let read = node.disk.thread_reads().since(read_before).bytes - scattered;
    assert!(read < written * 3 / 2, "each file is read once: {read} bytes for {written}");
    let node = node.restart();
    node.wal.reclaim().unwrap();
    let (size, stats) = (1000 * BATCH as u64, node.wal.stats());
    assert!(scattered > 10 * size && replay(&node) < size * 5 / 4, "{scattered}, then {}", replay(&node));
    // Tests have a checksum for every three slots, which takes a fortieth more.
    assert!(stats.segment_bytes < 20 * size * 49 / 40 && stats.files == 1, "{stats:?}");
    assert_eq!(everything(&node.wal), before);
}

#[test]
fn long_runs_short_lived_and_few_entries_stay_where_they_are() {
    let node = Node::new(|_| {});
    node.trickle(4, 4, |group| [BATCH, 70_000, BATCH, BATCH][group as usize]);
    node.trickle(3, 20, |group| [BATCH, 70_000, BATCH][group as usize]);
    let before = everything(&node.wal);
    node.sort(Duration::ZERO, |group| group == 2);
    assert_eq!([0, 1, 2, 3].map(|group| node.is_sorted(group)), [true, false, false, false]);
    assert_eq!(node.wal.sort_backlog().unwrap().bytes, 0);
    let node = node.restart();
    assert!(node.is_sorted(0), "start-up prefers the segment to the WAL files");
    assert_eq!(everything(&node.wal), before);
}

#[test]
fn a_missing_segment_is_reported_even_if_the_wal_files_still_have_its_entries() {
    let node = Node::new(|_| {});
    node.trickle(2, 20, |group| [BATCH, 70_000][group as usize]);
    node.sort(Duration::ZERO, |_| false);
    let (before, segment) = (everything(&node.wal), node.wal.space().files.pop().unwrap());
    drop(node.wal);
    node.disk.remove_file(&segment.path).unwrap();
    let (wal, recovered) = Wal::open(Path::new(DIR), node.options).unwrap();
    assert!(matches!(&recovered.corruptions[..], [it] if it.file == segment.path && it.groups.is_empty()));
    assert_eq!((segment.group, everything(&wal)), (Some(0), before));
}

#[test]
fn long_runs_follow_if_sorting_leaves_much_of_their_files_dead_unless_they_expire_soon() {
    for expire_soon in [false, true] {
        let node = Node::new(|_| {});
        node.trickle(11, 50, |group| if group == 0 { 70_000 } else { 5000 });
        node.sort(Duration::ZERO, if expire_soon { |group| group == 0 } else { |_| false });
        assert_eq!((node.is_sorted(0), node.is_sorted(1)), (!expire_soon, true));
    }
}

#[test]
fn new_entries_wait_for_the_delay_and_those_from_before_the_start_do_not() {
    let node = Node::new(|_| {});
    node.trickle(3, 20, |_| BATCH);
    node.sort(MINUTE, |_| false);
    assert_eq!((node.is_sorted(0), node.wal.sort_backlog().unwrap().bytes), (false, 60 * 240));
    node.clock.sleep(2 * MINUTE);
    assert_eq!(node.wal.sort_backlog().unwrap().overdue, MINUTE);
    node.sort(MINUTE, |_| false);
    assert_eq!((node.is_sorted(0), node.wal.sort_backlog().unwrap()), (true, crate::SortBacklog::default()));

    node.trickle(4, 20, |_| BATCH);
    node.sort(MINUTE, |_| false);
    assert!(!node.is_sorted(3));
    let node = node.restart();
    node.sort(MINUTE, |_| false);
    assert!(node.is_sorted(3));
}

#[test]
fn sorting_lags_while_the_flushes_need_the_disk_and_then_keeps_to_the_budget() {
    let node = Node::new(|_| {});
    node.wal.set_disk_speed(DiskSpeed { bytes: 100_000, requests: 1000, is_explicit: true });
    for _ in 0..3 {
        node.clock.sleep(Duration::from_secs(2));
        node.trickle(20, 100, |_| BATCH);
    }
    node.clock.sleep(Duration::from_secs(1));
    node.sort(Duration::ZERO, |_| false);
    assert!(!node.is_sorted(0) && node.wal.sort_backlog().unwrap().bytes > 0);
    node.clock.sleep(MINUTE);
    assert_eq!(node.wal.sort_backlog().unwrap().overdue, MINUTE);
    let began = node.clock.now();
    node.sort(Duration::ZERO, |_| false);
    let (Traffic { bytes, .. }, took) = (node.cost_of(Activity::Sorting).traffic, node.clock.now() - began);
    assert!(node.is_sorted(0) && bytes > 2 * 6000 * BATCH as u64, "{bytes}");
    assert!(took > Duration::from_secs(10), "{took:?}");
}

#[test]
fn a_round_that_meets_an_overload_ends_after_a_file_and_the_next_one_continues() {
    let node = Node::new(|_| {});
    (0..3).for_each(|_| node.trickle(3, 20, |_| BATCH));
    let (before, shared) = (everything(&node.wal), &node.wal.inner.shared);
    let selections =
        |group| Selection::in_wal_files(&node.wal.group(group).group, u64::MAX, u64::MAX, |_| true);
    let claims =
        (0..3).flat_map(selections).map(|it| shared.claims.add(it, Rank::Optional, &shared.next_segment));
    let jobs: Vec<_> = claims.map(|claim| Job { claim: claim.unwrap(), state: None }).collect();
    node.disk.create_dir(&shared.segment_dir).unwrap();
    for output in crate::relocate::copy(shared, &jobs, &|_| Ok(()), &|| false, None).unwrap() {
        let copied = output.finish().unwrap();
        assert_eq!(copied.index.range(), Some(0..20));
        node.disk.rename(&copied.file.path, &shared.segment_dir.join(copied.name.file_name())).unwrap();
        assert!(copied.install(shared, &shared.segment_dir));
    }
    assert_eq!(everything(&node.wal), before);
    let node = node.restart();
    node.sort(Duration::ZERO, |_| false);
    assert!(node.wal.group(2).is_sorted(59));
    assert_eq!(everything(&node.wal), before);
}

#[test]
fn more_groups_than_open_files_and_more_bytes_than_the_buffers_take_several_passes() {
    let node = Node::new(|options| (options.open_segments, options.relocation_bytes) = (3, 30_000));
    node.trickle(20, 100, |group| BATCH * (1 + group as usize % 4));
    let before = everything(&node.wal);
    node.sort(Duration::ZERO, |_| false);
    assert_eq!(node.wal.stats().segments, 20);
    assert_eq!(everything(&node.restart().wal), before);
}

#[test]
fn an_erasure_includes_a_segment_that_is_being_written() {
    let erasure = Arc::new(Mutex::new((None::<Wal>, None)));
    let watched = erasure.clone();
    let purge_and_erase = move |step| {
        let (wal, erasure) = &mut *watched.lock().unwrap();
        if let Some(wal) = wal.take_if(|_| step == Step::Copied) {
            durably(|done| wal.group(0).purge(id(1, 0), 1, done));
            *erasure = Some(wal.erasure(0));
        }
    };
    let node = Node::new(|options| options.watch_reclaim = Some(Arc::new(purge_and_erase)));
    node.trickle(2, 20, |_| BATCH);
    erasure.lock().unwrap().0 = Some(node.wal.clone());
    node.sort(Duration::ZERO, |_| false);
    let erasure = erasure.lock().unwrap().1.unwrap();
    assert!(!node.wal.erase(erasure), "the new segment has the purged entry");
    node.wal.reclaim().unwrap();
    assert!(node.wal.erase(erasure));
}

#[test]
fn start_up_opens_no_segment_and_needs_no_summary() {
    let mut node = Node::new(|_| {});
    node.trickle(200, 10, |_| BATCH);
    node.sort(Duration::ZERO, |_| false);
    let (before, path): (BTreeMap<_, _>, _) = (everything(&node.wal), Path::new(DIR).join(summaries::FILE));
    let intact = node.disk.read_file(&path).unwrap().unwrap();
    let mut flipped = intact.clone();
    flipped[intact.len() / 4] ^= 1;
    for (content, opens_segments) in
        [(&intact[..], false), (&flipped, true), (&intact[..99], true), (&[], true)]
    {
        node.disk.replace_file(&path, content).unwrap();
        for is_slow in [opens_segments, false] {
            let reads = node.disk.thread_reads();
            node = node.restart();
            assert_eq!(node.disk.thread_reads().since(reads).requests > 100, is_slow);
            assert_eq!(everything(&node.wal), before);
        }
    }
}

#[test]
fn the_summaries_of_deleted_segments_do_not_accumulate() {
    let node = Node::new(|_| {});
    for _ in 0..30 {
        node.trickle(100, 8, |_| 8);
        node.sort(Duration::ZERO, |_| false);
        (0..100).for_each(|group| node.wal.group(group).remove(Box::new(drop)).unwrap());
    }
    let size = node.disk.metadata(&Path::new(DIR).join(summaries::FILE)).unwrap().size;
    assert!(size < 1500 * 120, "{size}");
}

#[test]
fn a_long_backlog_is_sorted_from_the_newest_entries_with_the_longest_retention() {
    let node = Node::new(|options| options.file_size = 128 << 10);
    (0..12).for_each(|_| node.trickle(4, 25, |_| 1000));
    let retention = Arc::new(|group| Some(Duration::from_hours(if group < 2 { 2 } else { 200 })));
    node.wal.sort(Some(Sorting { after: Duration::ZERO, retention }));
    assert!(node.wal.inner.workers().unwrap().sorter.lock().step().unwrap());
    let sorted = |index| [0, 1, 2, 3].map(|group| node.wal.group(group).is_sorted(index));
    assert_eq!((sorted(0), sorted(299)), ([false; 4], [false, false, true, true]));
    node.wal.reclaim().unwrap();
    assert_eq!((sorted(0), sorted(299)), ([true; 4], [true; 4]));
    let before = everything(&node.wal);
    assert_eq!(everything(&node.restart().wal), before);
}

/// The group that fills the oldest file of [`temporary_space`].
const DELETED: GroupId = 9;

/// Lets `work` run on 24 MiB of WAL files, of which large entries of group 0 are a little over half, with 8 MiB of
/// spare space. Returns the most space that it has taken.
fn temporary_space(work: impl FnOnce(&Node)) -> u64 {
    let (watched, least) = (Arc::new(Mutex::new(MemoryDisk::default())), Arc::new(Mutex::new(u64::MAX)));
    let (disk, seen) = (watched.clone(), least.clone());
    let watch = move |_| {
        let mut least = seen.lock().unwrap();
        *least = disk.lock().unwrap().free_space().unwrap().min(*least);
    };
    let node = Node::new(|options| {
        options.file_size = 1 << 20;
        options.watch_reclaim = Some(Arc::new(watch));
    });
    *watched.lock().unwrap() = node.disk.clone();
    append(&node.wal.group(DELETED), vec![entry(1, 0, 1, &vec![0; 900_000])]);
    seal(&node.wal);
    (0..24).for_each(|_| node.trickle(5, 6, |group| if group == 0 { 92_000 } else { 19_000 }));
    while !node.wal.inner.shared.gauge.has_next_file() {
        std::thread::yield_now();
    }
    let free = node.wal.inner.shared.gauge.reserve() + (8 << 20);
    node.disk.set_free_space(Some(free));
    work(&node);
    free - *least.lock().unwrap()
}

#[test]
fn sorting_takes_less_than_half_of_the_spare_space() {
    let taken = temporary_space(|node| {
        node.sort(Duration::ZERO, |group| group == DELETED);
        assert!((0..144).all(|index| node.wal.group(1).is_sorted(index)));
    });
    assert!((1..4 << 20).contains(&taken), "{taken}");
}

#[test]
fn the_duplicates_of_compaction_do_not_use_up_the_spare_space() {
    let taken = temporary_space(|node| {
        for (group, index) in (1..5).flat_map(|group| (0..144).step_by(24).map(move |index| (group, index))) {
            node.wal.rewrite(group, index..index + 24, &mut |_, _| None).unwrap();
            node.wal.reclaim().unwrap();
        }
    });
    assert!((1..8 << 20).contains(&taken), "{taken}");
}

#[test]
fn a_step_of_the_reclaimer_visits_only_the_extents_that_have_changed() {
    let visited = [4, 40].map(|rounds| {
        let node = Node::new(|options| options.file_size = 64 << 10);
        for _ in 0..rounds {
            node.trickle(4, 10, |_| 500);
            node.sort(Duration::ZERO, |_| false);
        }
        let visited = || node.wal.inner.workers().unwrap().catalog.lock().usage.totals.visited;
        let before = visited();
        node.trickle(4, 10, |_| 1000);
        durably(|done| node.wal.group(0).purge(id(1, 14), 15, done));
        node.wal.reclaim().unwrap();
        assert_eq!(node.wal.stats().segments, 4 * rounds - 1);
        visited() - before
    });
    assert_eq!(visited[0], visited[1]);
}

#[test]
fn an_erasure_rewrites_many_small_segments_in_one_step() {
    let node = Node::new(|_| {});
    node.trickle(20, 10, |_| BATCH);
    node.sort(Duration::ZERO, |_| false);
    (0..20).for_each(|group| durably(|done| node.wal.group(group).purge(id(1, 0), 1, done)));
    let (erasure, mut reclaimer) = (node.wal.erasure(0), node.wal.inner.workers().unwrap().reclaimer.lock());
    assert!(!node.wal.erase(erasure));
    assert!(reclaimer.step().unwrap() && !reclaimer.step().unwrap() && node.wal.erase(erasure));
}
