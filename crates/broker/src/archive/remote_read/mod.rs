//! Reads records that the disks no longer have, because their topic keeps old ones in the object store alone (KIP-405).
//!
//! What the store has of a partition is listed once, and then only what is new. Objects are fetched as a
//! whole, and the next ones ahead of their readers. All of that continues if a reader stops waiting: its
//! retry finds the work done.
//!
//! Must never: pass over a record that should be there.

pub(super) mod cache;

use std::collections::{HashMap, HashSet};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::time::Instant;
use uuid::Uuid;

use super::lazy_store::LazyStore;
use super::shared_task::{SharedTask, begin};
use crate::context::Context;
use cache::{Cache, Local};
use chronik_archive::{Coverage, Layout, Part, Store, StoreError, names};
use chronik_common::blocking;
use chronik_log::batches;
use chronik_partition::RemoteLogReader;

/// How many bytes are fetched ahead of a reader, one object more at most.
const AHEAD_BYTES: u64 = 32 << 20;
/// The most objects that are fetched ahead.
const AHEAD: usize = 16;
/// How many segments are remembered over all partitions, some 50 MB of memory, and of the partition that was
/// read last.
const MAX_SEGMENTS: usize = 1 << 19;

type Key = (Uuid, i32);
type Listed = SharedTask<Result<Arc<Log>, StoreError>>;

/// The records that are in the object store alone.
pub(super) struct RemoteReader {
    /// All partitions hold this, and the node holds the partitions.
    context: Weak<Context>,
    opening: Arc<LazyStore>,
    cache: Cache,
    logs: Mutex<HashMap<Key, (Instant, Listed)>>,
    /// The partitions of which a record was not found.
    doubted: Mutex<HashSet<Key>>,
}

/// The state of a partition that decides which objects are read.
#[derive(Debug, Clone, Copy, Default)]
struct Seen {
    /// When it was recovered with losses: the store may have other records at these offsets since.
    recovered_ms: Option<i64>,
    first_kept: i64,
    local_start: i64,
    /// Whether it was ever cleaned. Then a compacted copy is written before more records leave the disks.
    is_cleaned: bool,
}

/// The remote segments of a partition, as last listed.
struct Log {
    layout: Layout,
    /// The size of each object of the layout, in bytes.
    sizes: Vec<u64>,
    coverage: Coverage,
    /// The partition before the listing.
    seen: Seen,
}

impl Log {
    /// The place in `coverage` of the segment that has `offset`.
    fn find(&self, offset: i64) -> Option<usize> {
        let at = self.coverage.0.partition_point(|(_, offsets)| offsets.end <= offset);
        self.coverage.0.get(at).filter(|(_, offsets)| offsets.contains(&offset)).map(|_| at)
    }

    /// An object, by its place in `coverage`.
    fn object(&self, cluster: &str, (topic, partition): Key, at: usize) -> Option<Wanted> {
        let (stretch, offsets) = self.coverage.0.get(at)?;
        let ((Part { term, first, end }, copy), bytes) =
            self.layout.0.get(*stretch).zip(self.sizes.get(*stretch))?;
        let name = match copy {
            Some(copy) => names::copy_part(cluster, topic, partition, copy, *first, *end),
            None => names::segment(cluster, topic, partition, *term, *first, *end),
        };
        Some(Wanted { name, bytes: *bytes, offsets: offsets.clone() })
    }
}

/// An object, and the offsets that it is to be read for.
struct Wanted {
    name: String,
    bytes: u64,
    offsets: Range<i64>,
}

impl RemoteLogReader for RemoteReader {
    fn read(
        &self,
        topic: Uuid,
        partition: i32,
        offset: i64,
        max_bytes: usize,
    ) -> BoxFuture<'_, Result<Bytes, String>> {
        let read = async move {
            let fetched = self.fetch((topic, partition), offset).await;
            if matches!(fetched, Err(StoreError::Missing(_))) {
                self.doubted.lock().insert((topic, partition));
            }
            let (local, until) = fetched.map_err(|e| e.to_string())?;
            let records = blocking::run(move || local.read(offset, max_bytes)).await;
            let mut records = records.ok_or("the node is stopping")?.map_err(|e| e.to_string())?;
            let (mut has, mut end) = (false, 0);
            for (header, range) in batches(&records).flatten() {
                // Behind that, another object has the records that count.
                if header.base_offset >= until {
                    break;
                }
                has |= (0..header.offsets().map_or(0, i64::from)).contains(&(offset - header.base_offset));
                end = range.end;
            }
            records.truncate(end);
            if has { Ok(records) } else { Err(format!("offset {offset} is missing from the archive")) }
        };
        read.boxed()
    }
}

impl RemoteReader {
    pub(super) fn new(context: &Arc<Context>, opening: Arc<LazyStore>, dir: Option<PathBuf>) -> Self {
        let cache_bytes = context.config.object_store.as_ref().map_or(0, |config| config.cache_bytes);
        let cache = Cache::new(dir, cache_bytes);
        Self {
            context: Arc::downgrade(context),
            opening,
            cache,
            logs: Mutex::default(),
            doubted: Mutex::default(),
        }
    }

    /// Returns the partitions of which a record was not found since the last call.
    pub(super) fn take_doubted(&self) -> HashSet<Key> {
        std::mem::take(&mut *self.doubted.lock())
    }

    /// Gives the disk back what fetched objects take up.
    pub(super) fn free_disk(&self) {
        self.cache.clear();
    }

    /// Forgets all that was fetched and listed, as after a restart.
    #[cfg(test)]
    pub(super) fn forget(&self) {
        self.cache.forget();
        self.logs.lock().clear();
    }

    /// The object that has a record, on this disk, and the offset up to which it is to be read.
    async fn fetch(&self, key: Key, offset: i64) -> Result<(Arc<Local>, i64), StoreError> {
        let store = self.opening.store().await?;
        let stopping = || StoreError::Refused("the node is stopping".to_owned());
        let context = self.context.upgrade().ok_or_else(stopping)?;
        let image = context.metadata.image();
        let cluster = image.cluster_id().unwrap_or_default();
        let partition = image.topic_by_id(&key.0).and_then(|topic| topic.partitions.get(key.1 as usize));
        let recovered_ms = partition.and_then(|partition| Some(partition.recovery.as_ref()?.at_ms));
        let live =
            partition.and_then(|partition| context.partitions.get(partition.group)).ok_or_else(stopping)?;
        let (first_kept, local_start) = (live.first_kept(), live.local_log_start_offset());
        let seen = Seen { recovered_ms, first_kept, local_start, is_cleaned: live.cleaning().is_some() };
        let list = |known| self.list(&store, cluster, key, seen, known);
        let mut log = list(None).await?;
        if log.seen.recovered_ms != recovered_ms {
            log = list(Some((log, false))).await?;
        }
        while seen.is_cleaned && log.seen.local_start < local_start {
            log = list(Some((log, false))).await?;
        }
        if log.find(offset).is_none() {
            log = list(Some((log, true))).await?;
        }
        match self.fetch_from(&store, cluster, key, &log, offset).await {
            // It was listed before the cluster cleaned the store.
            Err(StoreError::Missing(_)) => {
                let log = list(Some((log, false))).await?;
                self.fetch_from(&store, cluster, key, &log, offset).await
            }
            fetched => fetched,
        }
    }

    async fn fetch_from(
        &self,
        store: &Store,
        cluster: &str,
        key: Key,
        log: &Log,
        offset: i64,
    ) -> Result<(Arc<Local>, i64), StoreError> {
        let missing = || StoreError::Missing(format!("offset {offset}"));
        let at = log.find(offset).ok_or_else(missing)?;
        let wanted = log.object(cluster, key, at).ok_or_else(missing)?;
        let local = self.cache.get(store, &wanted.name, wanted.bytes).await?;
        if local.is_half_way(offset) && !self.cache.is_busy() {
            let mut ahead = 0;
            for next in (at + 1..=at + AHEAD).map_while(|next| log.object(cluster, key, next)) {
                drop(self.cache.get(store, &next.name, next.bytes));
                ahead += next.bytes;
                if ahead >= AHEAD_BYTES {
                    break;
                }
            }
        }
        Ok((local, wanted.offsets.end))
    }

    /// What the store has of a partition, as it is known or being listed. If a reader found the cached
    /// listing `outdated`, it is listed again: only what came later, if the rest still counts.
    async fn list(
        &self,
        store: &Store,
        cluster: &str,
        key: Key,
        seen: Seen,
        outdated: Option<(Arc<Log>, bool)>,
    ) -> Result<Arc<Log>, StoreError> {
        let listed = {
            let mut logs = self.logs.lock();
            let is_outdated = |listed: &Listed| match (listed.peek(), &outdated) {
                (Some(Ok(log)), Some((old, _))) => Arc::ptr_eq(log, old),
                (Some(Err(_)), _) => true,
                _ => false,
            };
            if let Some((last_use, listed)) = logs.get_mut(&key).filter(|(_, listed)| !is_outdated(listed)) {
                *last_use = Instant::now();
                listed.clone()
            } else {
                let known = outdated.and_then(|(log, counts)| counts.then_some(log));
                let work = list(store.clone(), cluster.to_owned(), key, seen, known);
                let listed = begin(work, || Err(StoreError::Refused("the node is stopping".to_owned())));
                logs.insert(key, (Instant::now(), listed.clone()));
                listed
            }
        };
        let log = listed.await;
        let mut logs = self.logs.lock();
        let size = |listed: &Listed| {
            listed.peek().and_then(|log| log.as_ref().ok()).map_or(0, |log| log.sizes.len())
        };
        while logs.values().map(|(_, listed)| size(listed)).sum::<usize>() > MAX_SEGMENTS {
            let others = logs.iter().filter(|(other, (_, listed))| **other != key && size(listed) > 0);
            let oldest = others.min_by_key(|(_, (last_use, _))| *last_use).map(|(other, _)| *other);
            let Some(oldest) = oldest else { break };
            logs.remove(&oldest);
        }
        log
    }
}

async fn list(
    store: Store,
    cluster: String,
    (topic, partition): Key,
    seen: Seen,
    known: Option<Arc<Log>>,
) -> Result<Arc<Log>, StoreError> {
    // The parts of compacted copies are listed again, because their names come after those of all originals.
    let all = known.iter().flat_map(|log| log.layout.0.iter().copied().zip(log.sizes.iter().copied()));
    let (mut parts, mut sizes): (Vec<_>, Vec<_>) = all.filter(|((_, copy), _)| copy.is_none()).unzip();
    let last = parts.last().map(|(part, _)| *part);
    for stretch in store.segments_after(&cluster, topic, partition, last).await? {
        parts.push((stretch.part, stretch.copy));
        sizes.push(stretch.object.size);
    }
    let layout = Layout(parts);
    let coverage = layout.coverage(layout.choose(None, seen.first_kept));
    Ok(Arc::new(Log { layout, sizes, coverage, seen }))
}
