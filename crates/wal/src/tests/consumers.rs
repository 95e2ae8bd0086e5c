//! Consumers read long runs past the page cache and ahead, and other entries in streams.

use std::io::IoSlice;
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

use bytes::Bytes;
use parking_lot::Mutex;

use super::support::*;
use crate::consume::MAX_LOADS;
use crate::disk::{Access, MemoryDisk, Traffic};
use crate::file::PAGE;
use crate::{
    Activity, Clock, Consumed, Delivery, Entry, EntryStream, GroupLog, Options, Threads, Wal, WalError,
};

const BODY: usize = 16_000;
/// The entries of a fetch.
const STEP: u64 = 10;
const FETCH: usize = STEP as usize * BODY;
const ENTRIES: u64 = 6 * STEP;

struct ManualClock(Mutex<Instant>);

impl Clock for ManualClock {
    fn now(&self) -> Instant {
        *self.0.lock()
    }

    fn sleep(&self, _: Duration) {}
}

/// A WAL whose entries are only in a sealed file, and the log of its first group.
struct Sealed {
    wal: Wal,
    log: GroupLog,
    disk: MemoryDisk,
    clock: Arc<ManualClock>,
}

impl Sealed {
    /// So many groups have written in turn.
    fn new(groups: u64) -> Self {
        Self::with(groups, Options::default())
    }

    fn with(groups: u64, options: Options) -> Self {
        let (disk, clock) = (MemoryDisk::default(), Arc::new(ManualClock(Mutex::new(Instant::now()))));
        let (file_size, threads) = (4 << 20, Threads::Writer);
        let options =
            Options { disk: Arc::new(disk.clone()), clock: clock.clone(), file_size, threads, ..options };
        let wal = written(Path::new("/wal"), &options, groups);
        let log = wal.group(1);
        // This loads the positions.
        log.headers(0..ENTRIES, usize::MAX).unwrap();
        Self { wal, log, disk, clock }
    }

    /// Consumes and checks these entries, and returns the traffic for that.
    fn consume(&self, indexes: Range<u64>) -> Traffic {
        let max_bytes = indexes.clone().count() * BODY;
        let read = |log: &GroupLog| complete(log, indexes.start..ENTRIES, max_bytes).unwrap();
        let (entries, cost) = self.log.metered(Activity::Replay, read);
        assert!(entries == expected(indexes.clone()), "{indexes:?}");
        cost.traffic
    }

    fn load_ahead(&self, from: u64) -> Traffic {
        self.log.metered(Activity::Replay, |log| log.consume_ahead(from..ENTRIES, FETCH)).1.traffic
    }

    /// Fetches twice, so that the entries of the third fetch are loaded ahead.
    fn begin_replay(&self) {
        self.consume(0..STEP);
        self.consume(STEP..2 * STEP);
        assert_eq!(self.load_ahead(2 * STEP).requests, 1);
    }

    fn replay(&self) -> u64 {
        let fetch = |from| self.consume(from..from + STEP).bytes + self.load_ahead(from + STEP).bytes;
        (0..ENTRIES).step_by(STEP as usize).map(fetch).sum()
    }

    fn lent_bytes(&self) -> usize {
        self.wal.inner.shared.consumers.pool.usage().1
    }
}

fn written(dir: &Path, options: &Options, groups: u64) -> Wal {
    let open = || Wal::open(dir, options.clone()).unwrap().0;
    let wal = open();
    for entry in expected(0..ENTRIES) {
        for log in (1..=groups).map(|group| wal.group(group)) {
            append(&log, vec![entry.clone()]);
            log.save_committed(entry.id).unwrap();
        }
    }
    wal.close().unwrap();
    drop(wal);
    open()
}

fn complete(log: &GroupLog, range: Range<u64>, max_bytes: usize) -> Result<Vec<Entry>, WalError> {
    let Consumed { entries, stream } = log.consume(range, max_bytes, Delivery::Complete)?;
    assert_eq!(stream, None);
    Ok(entries)
}

/// Requests all entries. Checks the first, and returns the stream of the others.
fn stream(log: &GroupLog) -> EntryStream {
    let Consumed { entries, stream } = log.consume(0..ENTRIES, usize::MAX, Delivery::Streamed).unwrap();
    assert_eq!(entries, expected(0..1));
    stream.unwrap()
}

/// Returns the entries of each read, and the error that has ended the stream.
fn drain(mut stream: EntryStream) -> (Vec<Vec<Entry>>, Option<WalError>) {
    let mut reads = Vec::new();
    while !stream.is_empty() {
        match stream.read_cached().map_or_else(|| stream.read(), Ok) {
            Ok(entries) => reads.push(entries),
            Err(error) => return (reads, Some(error)),
        }
    }
    (reads, None)
}

fn corrupt_entry(wal: &Wal, index: u64) {
    let (place, shared) =
        (*wal.group(1).plan(index..ENTRIES, 1).unwrap()[0].located().unwrap(), &wal.inner.shared);
    let file = shared.options.disk.open(&shared.file(place.file).unwrap().path, Access::Write).unwrap();
    file.write_all_at(&mut [IoSlice::new(b"x")], place.end() - 1).unwrap();
}

fn expected(indexes: Range<u64>) -> Vec<Entry> {
    indexes.map(|index| Entry { base: index, ..entry(1, index, 1, &vec![index as u8; BODY]) }).collect()
}

#[test]
fn a_replay_reads_each_long_run_once_and_directly_and_a_second_one_through_the_page_cache() {
    let sealed = Sealed::new(1);
    let bytes = sealed.replay();
    assert_eq!((sealed.disk.direct_read_bytes(), sealed.lent_bytes()), (bytes, 0));
    assert!(bytes < ENTRIES * BODY as u64 * 105 / 100, "{bytes}");
    assert!(sealed.replay() <= bytes);
    assert_eq!(sealed.disk.direct_read_bytes(), bytes);
}

#[test]
fn short_runs_pass_through_the_page_cache_into_the_pool() {
    let sealed = Sealed::new(2);
    sealed.replay();
    let _response = complete(&sealed.log, 0..ENTRIES, FETCH).unwrap();
    assert_eq!((sealed.disk.direct_read_bytes(), sealed.lent_bytes() / FETCH), (0, 1));
}

#[test]
fn the_next_fetch_of_a_steady_consumer_reads_nothing_whatever_its_size() {
    let sealed = Sealed::new(1);
    sealed.consume(0..STEP);
    assert_eq!(sealed.load_ahead(STEP), Traffic::default(), "it may not continue");
    sealed.consume(STEP..20);
    assert_eq!(sealed.load_ahead(20).requests, 1);
    assert_eq!(sealed.load_ahead(20), Traffic::default());
    assert_eq!([sealed.consume(20..23), sealed.consume(23..24)], [Traffic::default(); 2]);
    assert_eq!(sealed.consume(24..45).bytes / BODY as u64, 15);
    assert_eq!(sealed.load_ahead(24), Traffic::default(), "it has passed these");
    assert_eq!(sealed.lent_bytes(), 0);
}

#[test]
fn a_consumer_that_does_not_return_leaves_no_memory() {
    let sealed = Sealed::new(1);
    sealed.begin_replay();
    sealed.wal.free_idle_buffers();
    assert_eq!(sealed.lent_bytes() / FETCH, 1);
    *sealed.clock.0.lock() += Duration::from_secs(10);
    sealed.wal.free_idle_buffers();
    sealed.wal.free_idle_buffers();
    assert_eq!(sealed.wal.inner.shared.consumers.pool.usage(), (0, 0));
    sealed.consume(2 * STEP..3 * STEP);
}

#[test]
fn without_spare_memory_nothing_is_loaded_ahead() {
    let sealed = Sealed::with(1, Options { read_buffer_bytes: 0, ..Options::default() });
    sealed.consume(0..STEP);
    sealed.consume(STEP..2 * STEP);
    assert_eq!(sealed.load_ahead(2 * STEP), Traffic::default());
    assert_eq!(sealed.disk.direct_read_bytes() / FETCH as u64, 2);
}

#[test]
fn a_stalled_disk_holds_a_limited_number_of_the_threads_that_load_ahead() {
    let disk = MemoryDisk::default();
    let clock = Arc::new(ManualClock(Mutex::new(Instant::now())));
    let options = Options {
        disk: Arc::new(disk.clone()),
        clock,
        threads: Threads::Writer,
        ..Options::with_file_size(8 << 20)
    };
    let (open, groups) =
        (|| Wal::open(Path::new("/wal"), options.clone()).unwrap().0, 1..=MAX_LOADS as u64 + 1);
    let wal = open();
    for log in groups.clone().map(|group| wal.group(group)) {
        append(&log, expected(0..3 * STEP));
        log.save_committed(expected(0..3 * STEP).pop().unwrap().id).unwrap();
    }
    wal.close().unwrap();
    drop(wal);
    let wal = open();
    for (group, from) in groups.clone().flat_map(|group| [(group, 0), (group, STEP)]) {
        complete(&wal.group(group), from..3 * STEP, FETCH).unwrap();
    }

    let (sender, loaded) = mpsc::channel();
    std::thread::scope(|scope| {
        let _stall = disk.stall_direct_io();
        for log in groups.map(|group| wal.group(group)) {
            let (load, sender) =
                (|log: &GroupLog| log.consume_ahead(2 * STEP..3 * STEP, FETCH), sender.clone());
            scope.spawn(move || {
                sender.send(log.metered(Activity::Replay, load).1.traffic.bytes / FETCH as u64)
            });
        }
        assert_eq!(loaded.recv_timeout(Duration::from_mins(1)), Ok(0));
    });
    assert_eq!(loaded.try_iter().collect::<Vec<_>>(), [1; MAX_LOADS]);
}

#[test]
fn a_disk_that_rejects_direct_reads_is_read_once_through_the_page_cache() {
    for alignment in [None, Some(1024 * PAGE)] {
        let sealed = Sealed::new(1);
        sealed.disk.set_direct_alignment(alignment);
        assert_eq!((sealed.replay() / BODY as u64, sealed.disk.direct_read_bytes()), (ENTRIES, 0));
    }
}

#[test]
fn a_stream_reads_nothing_in_advance_and_then_one_buffer_at_a_time() {
    let Sealed { log, .. } = &Sealed::new(2);
    let (stream, cost) = log.metered(Activity::Replay, stream);
    assert_eq!(cost.traffic.bytes / BODY as u64, 1);
    assert!(stream.headers().eq(expected(1..ENTRIES).iter().map(Entry::header)));
    let (reads, _) = drain(stream);
    assert_eq!(reads.iter().map(Vec::len).collect::<Vec<_>>(), [16, 16, 16, 11]);
    assert_eq!(reads.concat(), expected(1..ENTRIES));
}

#[test]
fn a_stream_of_long_runs_reads_them_once_and_a_few_entries_are_not_streamed() {
    let Sealed { log, disk, .. } = &Sealed::new(1);
    let stream = stream(log);
    assert_eq!(disk.direct_read_bytes() / BODY as u64, ENTRIES);
    let ((reads, _), cost) = log.metered(Activity::Replay, |_| drain(stream));
    assert_eq!((reads.len(), cost.traffic), (4, Traffic::default()));
    assert_eq!(reads.concat(), expected(1..ENTRIES));
    let is_streamed = |range| log.consume(range, usize::MAX, Delivery::Streamed).unwrap().stream.is_some();
    assert_eq!([0..17, 0..18].map(is_streamed), [false, true]);
}

#[test]
fn entries_that_are_tiny_or_mostly_without_records_are_not_streamed() {
    for (bytes, count, is_streamed) in [(1000, 1, true), (50, 1, false), (1000, 0, false)] {
        let options = Options {
            disk: Arc::new(MemoryDisk::default()),
            cache_bytes: 0,
            ..Options::with_file_size(4 << 20)
        };
        let wal = Wal::open(Path::new("/wal"), options).unwrap().0;
        append(&wal.group(1), (0..3000).map(|index| entry(1, index, count, &vec![1; bytes])).collect());
        let consumed = wal.group(1).consume(0..3000, usize::MAX, Delivery::Streamed).unwrap();
        assert_eq!(consumed.stream.is_some(), is_streamed, "{bytes} bytes, {count} records");
    }
}

#[test]
fn a_stream_ends_at_a_corrupt_entry_and_the_next_fetch_is_complete() {
    let dir = tempfile::tempdir().unwrap();
    for wal in
        [Sealed::new(1).wal, Sealed::new(2).wal, written(dir.path(), &Options::with_file_size(4 << 20), 2)]
    {
        let log = &wal.group(1);
        corrupt_entry(&wal, 20);
        let (reads, error) = drain(stream(log));
        assert_eq!(reads.concat(), expected(1..20));
        assert!(matches!(error, Some(WalError::Corrupt { index: 20, .. })), "{error:?}");
        assert_eq!(log.consume(0..ENTRIES, usize::MAX, Delivery::Streamed).unwrap().entries, expected(0..20));
    }
}

#[test]
fn a_stream_follows_moved_entries_and_holds_no_file() {
    let Sealed { log, wal, .. } = &Sealed::new(2);
    let (stream, file) = (stream(log), log.file_of(1).unwrap());
    let file = Arc::downgrade(&wal.inner.shared.file(file).unwrap());
    erase(wal);
    assert!(file.upgrade().is_none() && log.is_sorted(1));
    assert_eq!(drain(stream).0.concat(), expected(1..ENTRIES));
}

#[test]
fn a_stream_fails_after_a_rewrite_or_a_purge_and_suspends_further_ones() {
    let rewrite = |sealed: &Sealed| {
        sealed.wal.rewrite(1, 0..ENTRIES, &mut |_, _| Some(Bytes::from(vec![255; BODY - 1]))).unwrap();
    };
    let purge = |sealed: &Sealed| durably(|done| sealed.log.purge(id(1, 1), 2, done));
    for change in [rewrite, purge] {
        let sealed = Sealed::with(2, Options { long_run_bytes: 4 << 20, ..Options::default() });
        let stream = stream(&sealed.log);
        change(&sealed);
        assert!(matches!(drain(stream), (reads, Some(_)) if reads.is_empty()));
        let is_streamed =
            || sealed.log.consume(2..ENTRIES, usize::MAX, Delivery::Streamed).unwrap().stream.is_some();
        assert!(!is_streamed());
        *sealed.clock.0.lock() += Duration::from_mins(1);
        assert!(is_streamed());
    }
}

#[test]
fn a_consumer_gets_the_entries_before_a_corrupt_one_and_the_damage_is_reported() {
    // The first is read on demand, and the second ahead.
    for corrupt in [STEP + 5, 2 * STEP + 5] {
        let Sealed { log, wal, .. } = &Sealed::new(1);
        corrupt_entry(wal, corrupt);
        let mut received = Vec::new();
        let error = loop {
            match complete(log, received.len() as u64..ENTRIES, FETCH) {
                Ok(entries) => received.extend(entries),
                Err(error) => break error,
            }
            log.consume_ahead(received.len() as u64..ENTRIES, FETCH);
        };
        assert_eq!(received, expected(0..corrupt));
        assert!(matches!(error, WalError::Corrupt { index, .. } if index == corrupt));
        assert_eq!(log.damaged_entry(), Some(corrupt));
        assert_eq!(
            complete(log, corrupt + 1..ENTRIES, FETCH).unwrap(),
            expected(corrupt + 1..corrupt + 1 + STEP)
        );
    }
}

#[test]
fn entries_that_were_loaded_ahead_are_not_served_after_a_rewrite_a_truncation_or_a_purge() {
    let next = |sealed: &Sealed| complete(&sealed.log, 2 * STEP..2 * STEP + 1, FETCH);
    let begun = || {
        let sealed = Sealed::new(1);
        sealed.begin_replay();
        sealed
    };

    let rewritten = begun();
    let cleaned = Bytes::from(vec![255; BODY]);
    rewritten.wal.rewrite(1, 0..ENTRIES, &mut |_, _| Some(cleaned.clone())).unwrap();
    assert_eq!(next(&rewritten).unwrap()[0].body.to_bytes(), cleaned);

    let truncated = begun();
    durably(|done| truncated.log.truncate_after(Some(2 * STEP - 1), done));
    assert_eq!(next(&truncated).unwrap(), []);

    let purged = begun();
    let file = Arc::downgrade(&purged.wal.inner.shared.file(purged.log.file_of(0).unwrap()).unwrap());
    durably(|done| purged.log.purge(id(1, ENTRIES - 1), ENTRIES, done));
    erase(&purged.wal);
    assert!(matches!(next(&purged), Err(WalError::Purged { .. })));
    assert!(file.upgrade().is_none(), "the block keeps the deleted file");
}

#[test]
fn threads_that_replay_a_real_file_and_load_ahead_get_its_entries() {
    let dir = tempfile::tempdir().unwrap();
    let wal = written(dir.path(), &Options::with_file_size(4 << 20), 1);
    let log = &wal.group(1);
    std::thread::scope(|scope| {
        for step in [STEP, STEP, STEP + 2] {
            scope.spawn(move || {
                let max_bytes = step as usize * BODY;
                for from in (0..ENTRIES).step_by(step as usize) {
                    assert_eq!(complete(log, from..ENTRIES, max_bytes).unwrap(), expected(from..from + step));
                    scope.spawn(move || log.consume_ahead(from + step..ENTRIES, max_bytes));
                }
            });
        }
    });
}
