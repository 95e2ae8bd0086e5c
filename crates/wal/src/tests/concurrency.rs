//! Required work proceeds while sorting pauses, and sorting's outdated copies never replace its results.

use std::path::Path;
use std::sync::{Arc, Mutex, mpsc};
use std::time::{Duration, Instant};

use proptest::prelude::*;

use super::manual_steps::Stopped;
use super::support::*;
use crate::disk::{Disk, MemoryDisk};
use crate::reclaim::Worker;
use crate::{Clock, DiskSpeed, GroupId, Options, Threads, Wal};

const GROUPS: u64 = 4;

type Interruption = Box<dyn FnOnce() + Send>;

/// Runs other work within a pause, on the thread that pauses. That deadlocks if the pause holds a lock that it needs.
struct Interrupting {
    time: Stopped,
    /// The work, and the number of pauses before it.
    next: Mutex<Option<(Interruption, usize)>>,
}

impl Clock for Interrupting {
    fn now(&self) -> Instant {
        self.time.now()
    }

    fn sleep(&self, time: Duration) {
        self.time.sleep(time);
        let next = self.next.lock().unwrap().take();
        match next {
            Some((work, 0)) => work(),
            _ => *self.next.lock().unwrap() = next.map(|(work, pauses)| (work, pauses - 1)),
        }
    }
}

#[derive(Clone)]
struct Node {
    wal: Wal,
    disk: MemoryDisk,
    clock: Arc<Interrupting>,
}

impl Node {
    fn new() -> Self {
        let clock =
            Arc::new(Interrupting { time: Stopped(Mutex::new(Instant::now())), next: Mutex::default() });
        let disk = MemoryDisk::default();
        let options = Options {
            disk: Arc::new(disk.clone()),
            clock: clock.clone(),
            threads: Threads::Writer,
            ..tiny()
        };
        let wal = Wal::open(Path::new("/wal"), options).unwrap().0;
        wal.set_disk_speed(DiskSpeed { bytes: 1 << 30, requests: 50, is_explicit: true });
        Self { wal, disk, clock }
    }

    /// Writes a WAL file with so many committed entries of each group. The writer waits in a callback until all are
    /// queued: each flush takes space, so the entries might not fit if the scheduler chose the number of flushes.
    fn write_file(&self, entries: u64, size: usize) {
        let (queued, all_queued) = mpsc::channel::<()>();
        self.wal.group(0).settle(Box::new(move |_| all_queued.recv().unwrap())).unwrap();
        for log in (0..entries * GROUPS).map(|turn| self.wal.group(turn % GROUPS)) {
            let (term, index) = (self.wal.tail_file(), log.state().next_index());
            log.append(vec![entry(term, index, 1, &vec![index as u8; size])], Box::new(drop)).unwrap();
        }
        for log in (0..GROUPS).map(|group| self.wal.group(group)) {
            log.save_committed(log.state().last.unwrap()).unwrap();
        }
        queued.send(()).unwrap();
        durably(|done| self.wal.group(0).settle(done));
        seal(&self.wal);
    }

    fn with_three_files() -> Self {
        let node = Self::new();
        (0..3).for_each(|_| node.write_file(30, 400));
        node
    }

    /// Does a step of the sorter, and `work` in one of its pauses. Returns whether there were so many pauses.
    fn sort_around(&self, pauses: usize, work: impl FnOnce(&Self) + Send + 'static) -> bool {
        let node = self.clone();
        *self.clock.next.lock().unwrap() = Some((Box::new(move || work(&node)), pauses));
        request_sorting(&self.wal);
        self.wal.inner.workers().unwrap().sorter.lock().step().unwrap();
        assert_eq!(self.wal.retry_failed_reclaim(), Ok(()));
        self.clock.next.lock().unwrap().take().is_none()
    }

    fn reclaim(&self) {
        while self.wal.inner.workers().unwrap().reclaimer.lock().step().unwrap() {}
    }

    /// Halves the bodies of the entries around this one.
    fn compact(&self, group: GroupId, index: u64) {
        self.wal.rewrite(group, index..index + 1, &mut |_, body| Some(body.slice(..body.len() / 2))).unwrap();
    }

    fn purge(&self, group: GroupId, entries: usize) {
        let log = self.wal.group(group);
        if let Some(last) = contents(&log).into_iter().take(entries).next_back() {
            durably(|done| log.purge(last.id, last.base + 1, done));
        }
    }

    fn copies(&self) -> usize {
        self.disk
            .list(Path::new("/wal/segments"))
            .unwrap_or_default()
            .iter()
            .filter(|it| it.contains(".new"))
            .count()
    }

    fn logs(wal: &Wal) -> Vec<Vec<crate::Entry>> {
        (0..GROUPS).map(|group| contents(&wal.group(group))).collect()
    }

    fn assert_survives_a_crash(&self) {
        let expected = Self::logs(&self.wal);
        let options =
            Options { disk: Arc::new(self.disk.crash(|| false)), threads: Threads::Writer, ..tiny() };
        let (wal, recovered) = Wal::open(Path::new("/wal"), options).unwrap();
        assert_eq!(recovered.corruptions, []);
        assert_eq!(Self::logs(&wal), expected);
    }
}

#[test]
fn compaction_does_not_wait_for_sorting_which_keeps_its_other_copies() {
    let node = Node::with_three_files();
    assert!(node.sort_around(20, |node| node.compact(0, 0)));
    assert_eq!(contents(&node.wal.group(0))[0].body.len(), 200);
    assert!(node.wal.group(0).is_sorted(89) && node.wal.group(1).is_sorted(0));
    assert_eq!(node.copies(), 0);
    node.assert_survives_a_crash();
}

#[test]
fn a_file_that_sorting_reads_is_deleted_as_soon_as_it_is_dead() {
    let node = Node::with_three_files();
    assert!(node.sort_around(3, |node| {
        (0..GROUPS).for_each(|group| node.purge(group, 30));
        node.reclaim();
        assert_eq!(node.wal.stats().files, 3);
    }));
    assert!(node.wal.group(0).is_sorted(30) && node.wal.damaged().is_empty());
}

#[test]
fn an_erasure_ends_the_round_and_is_incomplete_while_its_copies_exist() {
    let node = Node::with_three_files();
    assert!(node.sort_around(40, |node| {
        node.purge(0, 1);
        let erasure = node.wal.erasure(1);
        node.wal.erase(erasure);
        node.reclaim();
        assert!(node.wal.stats().files == 3 && node.copies() > 0 && !node.wal.erase(erasure));
    }));
    assert!(node.copies() == 0 && !node.wal.group(1).is_sorted(89) && node.wal.erase(node.wal.erasure(1)));
}

#[test]
fn compaction_keeps_the_files_that_it_reads() {
    let node = Node::with_three_files();
    let mut free_all = |_: &_, _: &_| {
        (0..GROUPS).for_each(|group| node.purge(group, 90));
        node.reclaim();
        None
    };
    assert_eq!(node.wal.rewrite(0, 0..90, &mut free_all).unwrap(), Some(90));
    assert_eq!(node.wal.stats().files, 4);
    node.reclaim();
    assert_eq!((node.wal.stats().files, node.wal.stats().segments), (1, 0));
}

fn act(node: &Node, (action, group, amount): (u8, GroupId, u64)) {
    let log = node.wal.group(group);
    match action {
        0 | 1 => node.compact(group, log.state().first_index() + amount),
        2 => node.purge(group, amount as usize),
        3 => durably(|done| log.truncate_after(Some(log.state().first_index() + amount), done)),
        4 => durably(|done| log.remove(done)),
        5 => node.write_file(10, 8 * amount as usize),
        6 => drop(node.wal.erase(node.wal.erasure(amount.min(node.wal.tail_file() - 1)))),
        _ => node.reclaim(),
    }
}

proptest! {
    #![proptest_config(cases(24))]

    #[test]
    fn sorting_and_merging_undo_nothing_that_happens_during_their_pauses(
        rounds in prop::collection::vec((0..25_usize, prop::collection::vec((0..10_u8, 0..GROUPS, 0..50_u64), 0..6)), 1..14),
        size in prop::sample::select(vec![100, 400]),
    ) {
        let node = Node::with_three_files();
        for (pauses, actions) in rounds {
            node.write_file(10, size);
            let expected = Arc::new(Mutex::new(Node::logs(&node.wal)));
            let changed = expected.clone();
            node.sort_around(pauses, move |node| {
                for action in actions {
                    act(node, action);
                }
                *changed.lock().unwrap() = Node::logs(&node.wal);
            });
            prop_assert_eq!(&Node::logs(&node.wal), &*expected.lock().unwrap());
            prop_assert_eq!((node.copies(), node.wal.damaged()), (0, vec![]));
        }
        node.assert_survives_a_crash();
    }
}
