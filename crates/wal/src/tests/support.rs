//! Helpers of the tests.

use std::collections::{BTreeMap, HashMap};
use std::path::Path;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use bytes::Bytes;
use proptest::prelude::ProptestConfig;
use tempfile::TempDir;

use crate::disk::{Disk, LocalDisk};
use crate::extent::Located;
use crate::file::{Opened, PAGE, WalFile, parse_name};
use crate::frame::{FrameType, HEADER_LEN, Header};
use crate::index::LogIndex;
use crate::scan::{ScanItem, Scanner};
use crate::slots::SlotReader;
use crate::{
    Body, Done, Entry, GroupId, GroupLog, GroupState, LogId, Options, Recovered, Sorting, Threads, Wal,
};

/// How often a property is tried: `PROPTEST_CASES` if set, else `cases`.
pub fn cases(cases: u32) -> ProptestConfig {
    let default = ProptestConfig { max_shrink_iters: 200, ..ProptestConfig::default() };
    if std::env::var_os("PROPTEST_CASES").is_some() { default } else { ProptestConfig { cases, ..default } }
}

/// A directory in memory where there is such a thing: these tests are about content, and an fsync is
/// free there.
pub fn scratch() -> TempDir {
    tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap()
}

/// The disk on which [`scratch`] is.
pub fn local() -> Arc<dyn Disk> {
    Arc::new(LocalDisk)
}

/// Options with tiny files, so that tests need many of them. The log is never considered quiet: marks would otherwise
/// depend on how fast a test is.
pub fn tiny() -> Options {
    Options {
        file_size: 64 << 10,
        cache_bytes: 8 << 10,
        lag_cache_bytes: 32 << 10,
        leader_cache_bytes: 16 << 10,
        index_bytes: 100,
        relocation_bytes: 16 << 10,
        open_segments: 2,
        checkpoint_state_bytes: Some(500),
        quiet: Duration::MAX,
        ..Options::default()
    }
}

pub fn open(dir: &Path) -> (Wal, Recovered) {
    Wal::open(dir, tiny()).unwrap()
}

/// Opens a directory that must not be corrupt.
pub fn open_sound(dir: &Path) -> Wal {
    let (wal, recovered) = open(dir);
    assert_eq!(recovered.corruptions, []);
    wal
}

/// Opens a WAL without corruption that writes a mark whenever the queue is empty: see [`wait_for_mark`].
pub fn resting(dir: &Path) -> Wal {
    let (wal, recovered) = Wal::open(dir, Options { quiet: Duration::ZERO, ..tiny() }).unwrap();
    assert_eq!(recovered.corruptions, []);
    wal
}

/// Opens a WAL without corruption that frees space only on request.
pub fn manual_steps(dir: &Path) -> Wal {
    let (wal, recovered) = Wal::open(dir, Options { threads: Threads::Writer, ..tiny() }).unwrap();
    assert_eq!(recovered.corruptions, []);
    wal
}

pub fn id(term: u64, index: u64) -> LogId {
    LogId { term, leader: 1, index }
}

pub fn entry(term: u64, index: u64, count: u32, body: &[u8]) -> Entry {
    let body = Body::from(Bytes::copy_from_slice(body));
    Entry { id: id(term, index), kind: 3, count, base: 0, body }
}

/// Calls `act` with a callback, and waits until the change is durable.
pub fn durably(act: impl FnOnce(Done) -> Result<(), crate::WalError>) {
    let (sender, receiver) = mpsc::channel();
    act(Box::new(move |result| sender.send(result).unwrap())).unwrap();
    receiver.recv().unwrap().unwrap();
}

pub fn append(log: &GroupLog, entries: Vec<Entry>) {
    durably(|done| log.append(entries, done));
}

/// Appends `count` entries of one record each.
pub fn fill(log: &GroupLog, term: u64, count: u64) {
    let first = log.state().next_index();
    append(log, (first..first + count).map(|index| entry(term, index, 1, &index.to_le_bytes())).collect());
}

/// Begins a new file, and waits for it.
pub fn seal(wal: &Wal) {
    let tail = wal.tail_file();
    wal.inner.shared.queue.end_file(tail);
    while wal.tail_file() == tail {
        std::thread::yield_now();
    }
}

/// Requests that all scattered entries are sorted at once, into segments with short headers.
pub fn request_sorting(wal: &Wal) {
    wal.use_short_headers();
    wal.sort(Some(Sorting { after: Duration::ZERO, retention: Arc::new(|_| Some(Duration::MAX)) }));
}

/// Begins a new file, and erases all earlier ones.
pub fn erase(wal: &Wal) {
    let erasure = wal.erasure(wal.tail_file());
    seal(wal);
    while !wal.erase(erasure) {
        wal.reclaim().unwrap();
    }
}

/// The durable application states.
pub fn app_states(wal: &Wal) -> HashMap<GroupId, Bytes> {
    let groups = wal.inner.shared.live_groups();
    groups.iter().filter_map(|group| Some((group.id, group.lock().durable.app.clone()?))).collect()
}

/// Everything that a group holds.
pub fn contents(log: &GroupLog) -> Vec<Entry> {
    let state = log.state();
    log.read(state.first_index()..state.next_index(), usize::MAX).unwrap()
}

/// State and entries of a group.
pub type Content = (GroupState, Vec<Entry>);

/// Everything that a WAL holds, save groups of which nothing is known.
pub fn everything(wal: &Wal) -> BTreeMap<GroupId, Content> {
    let logs = wal.groups().into_iter().map(|id| (id, wal.group(id)));
    logs.map(|(id, log)| (id, (log.state(), contents(&log))))
        .filter(|(_, (state, _))| *state != GroupState::default())
        .collect()
}

/// Copies the files as they are: what a crash of the process would leave. No space may be given back
/// at the same time: of a file that is moved, the copy would have neither the old nor the new place.
pub fn copy_of(dir: &Path) -> TempDir {
    let copy = scratch();
    copy_into(dir, copy.path());
    copy
}

fn copy_into(from: &Path, to: &Path) {
    for file in std::fs::read_dir(from).unwrap() {
        let file = file.unwrap();
        let copy = to.join(file.file_name());
        if file.file_type().unwrap().is_dir() {
            std::fs::create_dir(&copy).unwrap();
            copy_into(&file.path(), &copy);
        } else {
            // The preallocator may rename or delete while we look.
            let _ = std::fs::copy(file.path(), copy);
        }
    }
}

/// The WAL files, oldest first.
pub fn files(dir: &Path) -> Vec<std::path::PathBuf> {
    let mut files: Vec<_> = std::fs::read_dir(dir).unwrap().map(|file| file.unwrap().path()).collect();
    files.retain(|path| path.extension().is_some_and(|extension| extension == "wal"));
    files.sort();
    files
}

/// The segment files.
pub fn segments(dir: &Path) -> Vec<std::path::PathBuf> {
    let Ok(names) = std::fs::read_dir(dir.join("segments")) else { return vec![] };
    let mut files: Vec<_> = names.map(|file| file.unwrap().path()).collect();
    files.sort();
    files
}

/// Where an entry of `group` lies.
pub fn place_of(
    group: GroupId,
    index: &LogIndex,
    entry: u64,
    file: impl Fn(u64) -> Option<Arc<WalFile>>,
) -> Located {
    let extent = index.at(entry).unwrap();
    SlotReader::new(group, &file(extent.file).unwrap(), &extent, None).get(entry).unwrap()
}

/// The frames of the newest file, with their offsets.
pub fn tail_frames(dir: &Path) -> (u64, Vec<(u64, Header)>) {
    let path = files(dir).pop().unwrap();
    let seq = parse_name(path.file_name().unwrap().to_str().unwrap()).unwrap();
    let Opened::Intact(file) = WalFile::open(&local(), &path, seq).unwrap() else {
        panic!("{}", path.display())
    };
    let mut scanner = Scanner::new(&file);
    let mut frames = Vec::new();
    while let ScanItem::Frame { offset, header } = scanner.next().unwrap() {
        frames.push((offset, header));
    }
    (seq, frames)
}

/// File and offset at which the acknowledged frames end.
pub fn end_of(dir: &Path) -> (u64, u64) {
    let (seq, frames) = tail_frames(dir);
    let acknowledged = frames.iter().rev().find(|(_, header)| header.frame != FrameType::Synced).unwrap();
    (seq, acknowledged.0 + acknowledged.1.frame_len())
}

/// Whether the idle writer marks the end of what is durable: not if the newest file has no page left.
pub fn has_space_for_mark(dir: &Path) -> bool {
    end_of(dir).1.next_multiple_of(PAGE) + HEADER_LEN as u64
        <= std::fs::metadata(files(dir).pop().unwrap()).unwrap().len()
}

/// Waits until the idle writer has marked the end of what is durable. The WAL must be a [`resting`] one.
pub fn wait_for_mark(dir: &Path) {
    assert!(has_space_for_mark(dir), "there will be no mark");
    while tail_frames(dir).1.last().is_none_or(|(_, header)| header.frame != FrameType::Synced) {
        std::thread::yield_now();
    }
}
