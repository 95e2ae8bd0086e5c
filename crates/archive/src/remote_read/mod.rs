//! Reads records that the disks no longer have, because their topic keeps old ones in the object store alone (KIP-405).
//!
//! What the store has of a partition is listed once, and then only what is new. Objects are fetched as a
//! whole, and the next ones ahead of their readers. All of that continues if a reader stops waiting: its
//! retry finds the work done.
//!
//! Must never: pass over a record that should be there.

mod cache;

use std::collections::HashMap;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context as _, anyhow};
use bytes::Bytes;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::shared_task::{SharedTask, begin};
use crate::{Coverage, Layout, Part, PartitionKey, RemoteSegment, Store, StoreError, names};
use cache::{Cache, Local};
use chronik_log::batches;
use chronik_util::blocking;

/// How many bytes are fetched ahead of a reader, one object more at most.
const AHEAD_BYTES: u64 = 32 << 20;
/// The most objects that are fetched ahead.
const AHEAD: usize = 16;
/// How many segments are remembered over all partitions, some 50 MB of memory, and of the partition that was
/// read last.
const MAX_SEGMENTS: usize = 1 << 19;

type Listed = SharedTask<Result<Arc<Log>, StoreError>>;

/// Finds and fetches remote segments. It caches them, and their listings.
pub struct SegmentFetcher {
    cache: Cache,
    logs: Mutex<HashMap<PartitionKey, (Instant, Listed)>>,
}

/// A remote segment in the local cache.
pub struct CachedSegment {
    local: Arc<Local>,
    /// The offset up to which it is to be read.
    until: i64,
}

/// The state of a partition that decides which objects are read.
#[derive(Debug, Clone, Copy, Default)]
pub struct ReadScope {
    /// When it was recovered with losses: the store may have other records at these offsets since.
    pub recovered_ms: Option<i64>,
    /// The first offset that is kept, including records that can be undeleted.
    pub first_kept: i64,
    /// The first offset on the disks.
    pub local_start: i64,
    /// The offset below which it is cleaned, if it ever was. Then a compacted copy is written before more records
    /// leave the disks.
    pub cleaned: Option<i64>,
}

impl ReadScope {
    /// A copy that is cleaned further than the log may lack records that only another history has replaced.
    pub(crate) fn may_read(&self, segment: &RemoteSegment) -> bool {
        segment.copy.is_none_or(|copy| Some(copy.cleaned) <= self.cleaned)
    }
}

/// The remote segments of a partition, as last listed.
struct Log {
    timeline: String,
    layout: Layout,
    /// The size of each object of the layout, in bytes.
    sizes: Vec<u64>,
    coverage: Coverage,
    /// The partition before the listing.
    seen: ReadScope,
}

impl Log {
    /// The place in `coverage` of the segment that has `offset`.
    fn find(&self, offset: i64) -> Option<usize> {
        let at = self.coverage.0.partition_point(|(_, offsets)| offsets.end <= offset);
        self.coverage.0.get(at).filter(|(_, offsets)| offsets.contains(&offset)).map(|_| at)
    }

    /// An object, by its place in `coverage`.
    fn object(&self, cluster: &str, (topic, partition): PartitionKey, at: usize) -> Option<Wanted> {
        let (number, offsets) = self.coverage.0.get(at)?;
        let ((Part { term, first, end }, copy), bytes) =
            self.layout.0.get(*number).zip(self.sizes.get(*number))?;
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

impl CachedSegment {
    /// Reads whole batches, about `max_bytes` of them, that include the one with `offset`.
    pub async fn read(self, offset: i64, max_bytes: usize) -> anyhow::Result<Bytes> {
        let Self { local, until } = self;
        let records = blocking::run(move || local.read(offset, max_bytes)).await;
        let mut records = records.context("the node is stopping")??;
        let (mut has, mut end) = (false, 0);
        for (header, range) in batches(&records).flatten() {
            // Beyond that, another object has the records that count.
            if header.base_offset >= until {
                break;
            }
            has |= (0..header.offsets().map_or(0, i64::from)).contains(&(offset - header.base_offset));
            end = range.end;
        }
        records.truncate(end);
        if has { Ok(records) } else { Err(anyhow!("offset {offset} is missing from the archive")) }
    }
}

impl SegmentFetcher {
    /// Up to `cache_bytes` of segments are kept in `dir`, or in memory.
    pub fn new(dir: Option<PathBuf>, cache_bytes: u64) -> Self {
        Self { cache: Cache::new(dir, cache_bytes), logs: Mutex::default() }
    }

    /// Evicts the segments that were not requested recently, to free disk space.
    pub fn free_disk(&self) {
        self.cache.clear();
    }

    /// Evicts the segments and listings that were not requested for `time`, so that deleted records and topics
    /// leave the cache.
    pub fn evict_unused(&self, time: std::time::Duration) {
        self.cache.evict_unused(time);
        self.logs.lock().retain(|_, (last_use, _)| last_use.elapsed() < time);
    }

    /// Forgets all that was fetched and listed, as after a restart.
    pub fn forget(&self) {
        self.cache.forget();
        self.logs.lock().clear();
    }

    /// Returns the segment that has the record at `offset`, once it is in the cache.
    pub async fn fetch(
        &self,
        store: &Store,
        cluster: &str,
        key: PartitionKey,
        seen: ReadScope,
        offset: i64,
    ) -> Result<CachedSegment, StoreError> {
        let list = |known| self.list(store, cluster, key, seen, known);
        let mut log = list(None).await?;
        if log.seen.recovered_ms != seen.recovered_ms {
            log = list(Some((log, false))).await?;
        }
        while log.timeline != cluster || seen.cleaned.is_some() && log.seen.local_start < seen.local_start {
            log = list(Some((log, false))).await?;
        }
        if log.find(offset).is_none() {
            log = list(Some((log, true))).await?;
        }
        match self.fetch_from(store, cluster, key, &log, offset).await {
            // It was listed before the cluster cleaned the store.
            Err(StoreError::Missing(_)) => {
                let log = list(Some((log, false))).await?;
                self.fetch_from(store, cluster, key, &log, offset).await
            }
            fetched => fetched,
        }
    }

    /// Reads only the greatest timestamp of the first batch in the segment that has `offset`. `None` if there
    /// is none, or after any error.
    pub async fn first_timestamp(
        &self,
        store: &Store,
        cluster: &str,
        key: PartitionKey,
        seen: ReadScope,
        offset: i64,
    ) -> Option<i64> {
        /// The position of that field in a batch header.
        const MAX_TIMESTAMP: Range<u64> = 35..43;
        let mut log = self.list(store, cluster, key, seen, None).await.ok()?;
        if log.timeline != cluster || log.find(offset).is_none() {
            log = self.list(store, cluster, key, seen, Some((log, false))).await.ok()?;
        }
        let wanted = log.object(cluster, key, log.find(offset)?)?;
        let field = store.read(&wanted.name, MAX_TIMESTAMP).await.ok()?;
        Some(i64::from_be_bytes(*field.first_chunk()?)).filter(|timestamp| *timestamp >= 0)
    }

    async fn fetch_from(
        &self,
        store: &Store,
        cluster: &str,
        key: PartitionKey,
        log: &Log,
        offset: i64,
    ) -> Result<CachedSegment, StoreError> {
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
        Ok(CachedSegment { local, until: wanted.offsets.end })
    }

    /// What the store has of a partition, as it is known or being listed. If a reader found the cached
    /// listing `outdated`, it is listed again: only what came later, if the rest still counts.
    async fn list(
        &self,
        store: &Store,
        cluster: &str,
        key: PartitionKey,
        seen: ReadScope,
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
    (topic, partition): PartitionKey,
    seen: ReadScope,
    known: Option<Arc<Log>>,
) -> Result<Arc<Log>, StoreError> {
    // The parts of compacted copies are listed again, because their names come after those of all originals.
    let all = known.iter().flat_map(|log| log.layout.0.iter().copied().zip(log.sizes.iter().copied()));
    let (mut parts, mut sizes): (Vec<_>, Vec<_>) = all.filter(|((_, copy), _)| copy.is_none()).unzip();
    let last = parts.last().map(|(part, _)| *part);
    let listed = store.segments_after(&cluster, topic, partition, last).await?;
    for segment in listed.into_iter().filter(|segment| seen.may_read(segment)) {
        parts.push((segment.part, segment.copy));
        sizes.push(segment.object.size);
    }
    let layout = Layout(parts);
    let coverage = layout.coverage(layout.choose(None, seen.first_kept));
    Ok(Arc::new(Log { timeline: cluster, layout, sizes, coverage, seen }))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use uuid::Uuid;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_listing_of_a_partition_that_is_no_longer_read_is_evicted() {
        const HOUR: Duration = Duration::from_hours(1);
        let (fetcher, store) = (SegmentFetcher::new(None, 1 << 20), Store::in_memory());
        let [deleted, active] = [1, 2].map(|topic| (Uuid::from_u128(topic), 0));
        for key in [active, deleted, active] {
            fetcher.list(&store, "cluster", key, ReadScope::default(), None).await.unwrap();
            tokio::time::advance(HOUR).await;
        }
        fetcher.evict_unused(2 * HOUR);
        assert_eq!(fetcher.logs.lock().keys().copied().collect::<Vec<_>>(), [active]);
    }
}
