//! What the archive has: which clusters, and whether the records of a partition can be read back as they were written.
//!
//! Must never: change anything in the store.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::ErrorCode::{ArchiveUnavailable, NoArchive};
use chronik_admin_types::v1::{ArchivedCluster, ArchivedClusters, LogVerification, MetadataVerification};
use futures::FutureExt;
use tokio::time::Instant;
use uuid::Uuid;

use super::Archive;
use super::live_log::{ArchivedOffsets, LeaderLog};
use chronik_archive::compare::LiveLog;
use chronik_archive::search::{ArchivedLog, Copies, Extent, Search};
use chronik_archive::shared_task::{SharedTask, begin};
use chronik_archive::verify::{
    ClusterSummary, MetadataReadBack, ReadBack, clusters, read_back, read_back_metadata,
};
use chronik_archive::{Store, StoreError};
use chronik_metadata::{Restoring, is_tiered};
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::{ServiceError, conflict, partition_named, unavailable};
use chronik_raft::GroupId;

/// How long the tails are remembered after a request.
const REMEMBERED: Duration = Duration::from_mins(1);
/// How long a request waits for its step.
const RESPONDS_WITHIN: Duration = Duration::from_secs(4);
/// The most steps that continue between requests. Each holds an object in memory.
const MAX_STEPS: usize = 4;

/// The steps whose result no client has received, by topic, partition and offset, with the time of the last
/// request.
pub(super) type Steps =
    HashMap<(String, i32, i64), (SharedTask<Result<LogVerification, ServiceError>>, Instant)>;

/// The tails of the topic that was verified last.
pub(super) struct Verified {
    timeline: String,
    topic: Uuid,
    search: Search,
    used: Instant,
}

impl Archive {
    /// The clusters in the store.
    pub async fn clusters(&self) -> Result<ArchivedClusters, ServiceError> {
        let store = self.store_for_operators().await?;
        let image = self.context.metadata.image();
        let clusters = clusters(&store, image.timeline().filter(|_| self.fork().is_none())).await?;
        Ok(ArchivedClusters { clusters: clusters.into_iter().map(cluster_view).collect() })
    }

    /// Like [`Self::verify`], but responds in time over a slow connection: the download continues, and the
    /// response makes the client request the same offset again.
    pub async fn verify_step(
        self: Arc<Self>,
        topic: String,
        partition: i32,
        from: i64,
        caller: &Caller,
    ) -> Result<LogVerification, ServiceError> {
        let (key, archive) = ((topic.clone(), partition, from), self.clone());
        let step = {
            let mut steps = self.verifying.lock();
            let running = steps.remove(&key).map(|(step, _)| step);
            let caller = caller.clone();
            let work = async move { archive.verify(&topic, partition, from, &caller).await };
            let stopped = || Err(StoreError::Refused("the node is stopping".to_owned()).into());
            let step = running.or_else(|| (steps.len() < MAX_STEPS).then(|| begin(work, stopped)));
            steps.extend(step.clone().map(|step| (key.clone(), (step, Instant::now()))));
            step
        };
        let Some(step) = step else { return self.verify(&key.0, partition, from, caller).await };
        let Ok(result) = tokio::time::timeout(RESPONDS_WITHIN, step).await else {
            return Ok(LogVerification::default().continued_at(from));
        };
        self.verifying.lock().remove(&key);
        result
    }

    /// Reads back what a restore would get of a partition of this cluster, from an offset on.
    pub async fn verify(
        &self,
        topic: &str,
        partition: i32,
        from: i64,
        caller: &Caller,
    ) -> Result<LogVerification, ServiceError> {
        let image = self.context.metadata.image();
        partition_named(&image, topic, partition, caller)?;
        let store = self.store_for_operators().await?;
        let Some((cluster, topic)) = image.timeline().zip(image.topic(topic)) else {
            return Ok(LogVerification::default());
        };
        // A standby archives only its tiered topics.
        if let Some(assigned) = topic.partitions.get(partition as usize).filter(|_| !is_tiered(topic))
            && let Some(source) = assigned.restoring.as_ref().filter(|source| source.follows)
        {
            return Ok(verification_view(self.verify_followed(&store, assigned.group, source, from).await?));
        }
        self.check_claims(&store, cluster).await?;
        if let Some(source) = image.timelines().source(topic.id, partition) {
            let detail = format!("topic {} is still being copied from timeline {}", topic.name, source.name);
            return Err(unavailable(
                ArchiveUnavailable,
                detail,
                "try again when chronikctl backup status shows no lag",
            ));
        }
        let assigned =
            topic.partitions.get(partition as usize).filter(|assigned| assigned.restoring.is_none());
        let live = assigned.and_then(|assigned| self.context.partitions.get(assigned.group));
        let leader = assigned.map(|assigned| LeaderLog { context: &self.context, group: assigned.group });
        // These records were uploaded before the listing that follows, so it must have them.
        let (expected, leader, leader_error) = match leader {
            Some(leader) => match leader.archived_offsets().await {
                Ok(offsets) => (offsets, Some(leader), None),
                Err(cause) => (
                    live.as_deref().map(|it| self.archived_offsets(it)).unwrap_or_default(),
                    None,
                    Some(cause.to_string()),
                ),
            },
            None => (ArchivedOffsets::default(), None, None),
        };
        let mut log = self.log_to_verify(&store, cluster, topic.id, partition).await?;
        let Extent { mut start, mut end, .. } = log.extent(&store).await?.unwrap_or_default();
        log.ignore_tails_below(expected.settled);
        (start, end) = (start.max(expected.start), end.max(expected.end));
        // Retention may have deleted records during the listing.
        start = start.max(live.map_or(0, |live| live.bounds().0));
        let compared = leader.as_ref().map(|leader| leader as &dyn LiveLog);
        let mut verified = read_back(&store, &log, start.max(from)..end, compared).await?;
        verified.comparison_error = leader_error.or(verified.comparison_error);
        if let Some(leader) = leader.filter(|_| verified.missing > 0) {
            leader.relist().await;
        }
        Ok(verification_view(verified))
    }

    /// Reads back the archive that a partition of a standby follows, from an offset on.
    async fn verify_followed(
        &self,
        store: &Store,
        group: GroupId,
        source: &Restoring,
        from: i64,
    ) -> Result<ReadBack, StoreError> {
        // These records were copied from the archive before the listing that follows, so it must have them.
        let copied = self.consumer_groups.readable_offsets(&[group]).await.remove(&group).unwrap_or_default();
        let log = self.log_to_verify(store, &source.cluster, source.topic, source.partition).await?;
        let Extent { start, end, .. } = log.extent(store).await?.unwrap_or_default();
        read_back(store, &log, start.max(copied.start).max(from)..end.max(copied.end), None).await
    }

    /// Reads back this cluster's settings, indexes and footers of tails whose names sort `after` this one. A standby reads
    /// those of its primary.
    pub async fn verify_metadata(&self, after: &str) -> Result<MetadataVerification, ServiceError> {
        let (store, image) = (self.store_for_operators().await?, self.context.metadata.image());
        let Some(cluster) = image.following().or(image.timeline()) else {
            return Ok(MetadataVerification { lacks_settings: true, ..MetadataVerification::default() });
        };
        let MetadataReadBack { lacks_settings, damaged, without_checksum, last } =
            read_back_metadata(&store, cluster, after).await?;
        Ok(MetadataVerification { lacks_settings, damaged, without_checksum, last })
    }

    /// The log of a partition. The tails are read once for all partitions of a topic that are verified one after the other.
    async fn log_to_verify(
        &self,
        store: &Store,
        cluster: &str,
        topic: Uuid,
        partition: i32,
    ) -> Result<ArchivedLog, StoreError> {
        let known =
            self.verified.lock().take().filter(|known| known.topic == topic && known.timeline == cluster);
        let mut search = known.map_or_else(|| Search::new(store.clone(), cluster), |known| known.search);
        search.refresh(|of, _| of == topic).await?;
        let log = search.log(topic, partition, Copies::Best).await;
        *self.verified.lock() =
            Some(Verified { timeline: cluster.to_owned(), topic, search, used: Instant::now() });
        log
    }

    /// Frees the memory of a verification that has ended.
    pub(super) fn forget_verified(&self) {
        self.verifying.lock().retain(|_, (step, used)| {
            used.elapsed() < 2 * RESPONDS_WITHIN || step.clone().now_or_never().is_none()
        });
        self.verified.lock().take_if(|known| known.used.elapsed() >= REMEMBERED);
    }

    pub(super) async fn store_for_operators(&self) -> Result<Store, ServiceError> {
        if self.context.config.object_store.is_none() {
            let hint = "set OBJECT_STORE_BACKEND and S3_BUCKET on all nodes: see backup.md in the guide";
            return Err(conflict(NoArchive, "no object store is configured", hint));
        }
        Ok(self.store().await?)
    }
}

fn cluster_view(
    ClusterSummary { cluster, own, topics, first_ms, last_ms }: ClusterSummary,
) -> ArchivedCluster {
    ArchivedCluster { cluster, own, topics, first_ms, last_ms }
}

fn verification_view(read: ReadBack) -> LogVerification {
    let ReadBack { records, bytes, missing, damaged, next_offset, compared, differing, comparison_error } =
        read;
    LogVerification { records, bytes, missing, damaged, next_offset, compared, differing, comparison_error }
}
