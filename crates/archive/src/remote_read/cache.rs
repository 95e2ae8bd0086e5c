//! Objects that were fetched from the store, on this node's disk: consumers read an object in many steps, and many consumers read the
//! same.
//!
//! The files have no names. The system frees them when the last reader closes them, even if the process is
//! killed.
//!
//! Must never: give out records whose checksum was wrong when they arrived, or take more of the disk than it may.

use std::collections::HashMap;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::Instant;

use crate::shared_task::{SharedTask, begin};
use crate::{Store, StoreError, object};
use chronik_log::batches;
use chronik_util::blocking;

/// How many objects are fetched at the same time. Each is in memory until it is on the disk.
const AT_ONCE: usize = 3;
/// How long an object stays after it was requested, even if the cache is over its limit.
const IN_USE: Duration = Duration::from_secs(10);
/// The cache takes at most this fraction of the disk space available to it.
const PART_OF_FREE: u64 = 4;
/// How far apart the batches are, in bytes, whose place in the file is known.
const MARKS: u64 = 64 << 10;

/// An object that is on the disk, or will be soon.
pub(super) type Fetched = SharedTask<Result<Arc<Local>, StoreError>>;

/// The objects on the disk. Those that were used last stay.
#[derive(Debug)]
pub(super) struct Cache {
    /// `None` if the node has no real disk. The objects are then kept in memory.
    dir: Option<PathBuf>,
    most_bytes: u64,
    slots: Mutex<HashMap<String, Slot>>,
    turns: Arc<Semaphore>,
}

#[derive(Debug)]
struct Slot {
    bytes: u64,
    last_use: Instant,
    fetched: Fetched,
}

impl Cache {
    pub(super) fn new(dir: Option<PathBuf>, most_bytes: u64) -> Self {
        Self { dir, most_bytes, slots: Mutex::default(), turns: Arc::new(Semaphore::new(AT_ONCE)) }
    }

    /// Returns the object of this name and size. It is fetched first if it is not there, and the fetch
    /// continues if the caller stops waiting.
    pub(super) fn get(&self, store: &Store, name: &str, bytes: u64) -> Fetched {
        let mut slots = self.slots.lock();
        if let Some(slot) = slots.get_mut(name)
            // What has failed is tried again.
            && !matches!(slot.fetched.clone().now_or_never(), Some(Err(_)))
        {
            slot.last_use = Instant::now();
            return slot.fetched.clone();
        }
        slots.remove(name);
        let free = self
            .dir
            .as_ref()
            .and_then(|dir| rustix::fs::statvfs(dir).ok())
            .map_or(0, |disk| disk.f_bavail * disk.f_frsize);
        let capacity = (free + slots.values().map(|slot| slot.bytes).sum::<u64>()) / PART_OF_FREE;
        shrink(&mut slots, self.most_bytes.min(capacity).saturating_sub(bytes));
        let work = fetch(store.clone(), name.to_owned(), self.dir.clone(), self.turns.clone());
        let fetched = begin(work, || Err(StoreError::Refused("the node is stopping".to_owned())));
        let slot = Slot { bytes, last_use: Instant::now(), fetched: fetched.clone() };
        slots.insert(name.to_owned(), slot);
        fetched
    }

    /// Whether objects are being fetched already, as many as can be at a time.
    pub(super) fn is_busy(&self) -> bool {
        self.turns.available_permits() == 0
    }

    /// Evicts all objects that were not requested recently, because disk space is low.
    pub(super) fn clear(&self) {
        shrink(&mut self.slots.lock(), 0);
    }

    pub(super) fn evict_unused(&self, time: Duration) {
        self.slots.lock().retain(|_, slot| slot.last_use.elapsed() < time.max(IN_USE));
    }

    pub(super) fn forget(&self) {
        self.slots.lock().clear();
    }
}

/// Lets go of the objects that were not used for the longest time, until the rest has at most this size. Keep
/// an object until its reader has it: the reader may retry only after it has arrived.
fn shrink(slots: &mut HashMap<String, Slot>, most_bytes: u64) {
    while slots.values().map(|slot| slot.bytes).sum::<u64>() > most_bytes {
        // The future may not have been polled yet: `peek` would not know.
        let is_there = |slot: &Slot| slot.fetched.clone().now_or_never().is_some();
        let is_free = |slot: &Slot| slot.last_use.elapsed() >= IN_USE && is_there(slot);
        let oldest = slots.iter().filter(|(_, slot)| is_free(slot)).min_by_key(|(_, slot)| slot.last_use);
        let Some(name) = oldest.map(|(name, _)| name.clone()) else { return };
        slots.remove(&name);
    }
}

async fn fetch(
    store: Store,
    name: String,
    dir: Option<PathBuf>,
    turns: Arc<Semaphore>,
) -> Result<Arc<Local>, StoreError> {
    let _turn = turns.acquire_owned().await;
    let all = store.read_all(&name).await?;
    let runs = object::read_footer(&all, all.len() as u64).unwrap_or_default().runs;
    let corrupt = || StoreError::Corrupt(name.clone());
    let run = runs.first().ok_or_else(corrupt)?;
    let range = run.range();
    let records = all.slice(range.start as usize..range.end as usize);
    if !run.is_intact(&records) {
        return Err(corrupt());
    }
    let kept = blocking::run(move || Local::keep(dir.as_deref(), &records)).await;
    kept.map(Arc::new).ok_or_else(|| StoreError::Refused("the node is stopping".to_owned()))
}

/// The records of an object on this disk.
#[derive(Debug)]
pub(super) struct Local {
    records: Records,
    bytes: u64,
    /// The offsets of some batches, and where they begin in the file; the first one among them.
    marks: Vec<(i64, u64)>,
}

#[derive(Debug)]
enum Records {
    OnDisk(File),
    InMemory(Bytes),
}

impl Local {
    fn keep(dir: Option<&std::path::Path>, records: &Bytes) -> Self {
        let write = || {
            let file = tempfile::tempfile_in(dir.ok_or(std::io::ErrorKind::NotFound)?)?;
            file.write_all_at(records, 0)?;
            Ok::<_, std::io::Error>(file)
        };
        // A full disk does not prevent reads.
        let kept = write().map_or_else(|_| Records::InMemory(records.clone()), Records::OnDisk);
        let mut marks: Vec<(i64, u64)> = Vec::new();
        for (header, range) in batches(records).flatten() {
            let at = range.start as u64;
            if marks.last().is_none_or(|last| at >= last.1 + MARKS) {
                marks.push((header.base_offset, at));
            }
        }
        Self { records: kept, bytes: records.len() as u64, marks }
    }

    /// Reads whole batches: the one that has `offset`, and those after it, until they are at least `enough` bytes or the object ends.
    /// Some batches before it may come first. Blocks the thread.
    pub(super) fn read(&self, offset: i64, enough: usize) -> std::io::Result<Bytes> {
        let before = self.marks.partition_point(|mark| mark.0 <= offset).saturating_sub(1);
        let start = self.marks.get(before).map_or(0, |mark| mark.1);
        let mut later = self.marks.iter().skip(before + 1).filter(|mark| mark.0 > offset).map(|mark| mark.1);
        let end = later.find(|at| at - start >= enough as u64).unwrap_or(self.bytes);
        match &self.records {
            Records::InMemory(records) => Ok(records.slice(start as usize..end as usize)),
            Records::OnDisk(file) => {
                let mut read = vec![0; (end - start) as usize];
                file.read_exact_at(&mut read, start)?;
                Ok(read.into())
            }
        }
    }

    /// Whether `offset` is in the second half of the object: a sequential reader will soon need the next one.
    pub(super) fn is_half_way(&self, offset: i64) -> bool {
        self.marks.get(self.marks.len() / 2).is_none_or(|middle| offset >= middle.0)
    }
}
