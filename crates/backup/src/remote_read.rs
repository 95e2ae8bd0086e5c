//! Gives partitions their tiered records (KIP-405), through [`chronik_archive::remote_read`].

use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use uuid::Uuid;

use chronik_archive::lazy_store::LazyStore;
use chronik_archive::remote_read::{CachedSegment, ReadScope, SegmentFetcher};
use chronik_archive::{PartitionKey, StoreError};
use chronik_node::base::context::Context;
use chronik_partition::{LivePartition, RemoteLogReader};

/// The records that are in the object store alone.
pub(super) struct RemoteReader {
    /// All partitions hold this, and the node holds the partitions.
    context: Weak<Context>,
    lazy_store: Arc<LazyStore>,
    pub(super) segments: SegmentFetcher,
    /// The partitions of which a record was not found.
    incomplete: Mutex<HashSet<PartitionKey>>,
}

impl RemoteLogReader for RemoteReader {
    fn read(
        &self,
        topic: Uuid,
        partition: i32,
        offset: i64,
        max_bytes: usize,
    ) -> BoxFuture<'_, anyhow::Result<Bytes>> {
        let read = async move {
            let fetched = self.fetch((topic, partition), offset).await;
            if matches!(fetched, Err(StoreError::Missing(_))) {
                self.incomplete.lock().insert((topic, partition));
            }
            fetched?.read(offset, max_bytes).await
        };
        read.boxed()
    }

    fn segment_timestamp(&self, topic: Uuid, partition: i32, offset: i64) -> BoxFuture<'_, Option<i64>> {
        let read = async move {
            let (store, key) = (self.lazy_store.store().await.ok()?, (topic, partition));
            let (cluster, seen) = self.locate(key).await.ok()?;
            self.segments.first_timestamp(&store, &cluster, key, seen, offset).await
        };
        read.boxed()
    }
}

impl RemoteReader {
    pub(super) fn new(context: &Arc<Context>, lazy_store: Arc<LazyStore>, dir: Option<PathBuf>) -> Self {
        let cache_bytes = context.config.object_store.as_ref().map_or(0, |config| config.cache_bytes);
        let segments = SegmentFetcher::new(dir, cache_bytes);
        Self { context: Arc::downgrade(context), lazy_store, segments, incomplete: Mutex::default() }
    }

    /// Returns the partitions of which a record was not found since the last call.
    pub(super) fn take_incomplete(&self) -> HashSet<PartitionKey> {
        std::mem::take(&mut *self.incomplete.lock())
    }

    /// Returns the segment that has a record, once it is in the cache.
    async fn fetch(&self, key: PartitionKey, offset: i64) -> Result<CachedSegment, StoreError> {
        let store = self.lazy_store.store().await?;
        let (cluster, seen) = self.locate(key).await?;
        self.segments.fetch(&store, &cluster, key, seen, offset).await
    }

    /// The timeline and the state of the partition, which decide which objects are read.
    async fn locate(&self, key: PartitionKey) -> Result<(String, ReadScope), StoreError> {
        let stopping = || StoreError::Refused("the node is stopping".to_owned());
        let context = self.context.upgrade().ok_or_else(stopping)?;
        let mut image = context.metadata.image();
        // Once the partition has inherited, it tiers records at offsets where the earlier timeline has others.
        if image.timelines().fork().is_some() || image.timelines().source(key.0, key.1).is_some() {
            image = context.current_image().await.map_err(|error| StoreError::Paused(error.message))?;
        }
        let source = image.timelines().source(key.0, key.1).map(|source| source.name.as_str());
        let partition = image.topic_by_id(&key.0).and_then(|topic| topic.partitions.get(key.1 as usize));
        let recovered_ms = partition.and_then(|partition| Some(partition.recovery.as_ref()?.at_ms));
        let live =
            partition.and_then(|partition| context.partitions.get(partition.group)).ok_or_else(stopping)?;
        Ok((
            source.or(image.timeline()).unwrap_or_default().to_owned(),
            ReadScope { recovered_ms, ..read_scope(&live) },
        ))
    }
}

/// The part of a [`ReadScope`] that the log knows.
pub(super) fn read_scope(partition: &LivePartition) -> ReadScope {
    let (first_kept, local_start) = (partition.first_kept(), partition.local_log_start_offset());
    ReadScope {
        recovered_ms: None,
        first_kept,
        local_start,
        cleaned: partition.cleaning().map(|order| order.below),
    }
}
