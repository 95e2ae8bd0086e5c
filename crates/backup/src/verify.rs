//! What the archive has: which clusters, and whether the records of a partition can be read back as they were written.
//!
//! Must never: change anything in the store.

use std::collections::{HashMap, HashSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::ErrorCode::{ArchiveUnavailable, NoArchive};
use chronik_admin_types::v1::{ArchivedCluster, ArchivedClusters, LogVerification, MetadataVerification};
use futures::FutureExt;
use futures::future::join_all;
use tokio::time::Instant;
use uuid::Uuid;

use super::Archive;
use super::live_log::{ArchivedOffsets, LeaderLog};
use chronik_archive::compare::LiveLog;
use chronik_archive::search::{Copies, Extent, Search};
use chronik_archive::shared_task::{SharedTask, begin};
use chronik_archive::verify::{
    ClusterSummary, MetadataReadBack, ReadBack, clusters, read_back, read_back_metadata,
};
use chronik_archive::{Store, StoreError};
use chronik_metadata::{MetadataImage, Restoring, Topic, is_tiered};
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::{ServiceError, conflict, partition_named, unavailable};
use chronik_raft::GroupId;

/// How long the tails are remembered after a request.
const REMEMBERED: Duration = Duration::from_mins(1);
/// How long a request waits for its step.
const RESPONDS_WITHIN: Duration = Duration::from_secs(4);
/// The most steps that continue between requests. Each holds an object in memory.
const MAX_STEPS: usize = 4;
/// The most partitions that share one listing of the tails.
const MAX_PARTITIONS_PER_STEP: usize = 200;
/// How long a step waits for the leaders of its further partitions.
const FURTHER_LEADERS_TIMEOUT: Duration = Duration::from_millis(500);
/// For how long a step begins further partitions.
const BEGINS_PARTITIONS_FOR: Duration = Duration::from_secs(1);
/// For how many partitions of the following topics the tails are read in advance.
const PARTITIONS_AHEAD: usize = 2_000;

/// The steps whose result no client has received, by topic, partitions and offset, with the time of the last
/// request.
pub(super) type Steps =
    HashMap<(String, Range<i32>, i64), (SharedTask<Result<LogVerification, ServiceError>>, Instant)>;

/// The tails of the topic that was verified last, and perhaps of those that follow it.
pub(super) struct Verified {
    timeline: String,
    topics: HashSet<Uuid>,
    search: Search,
    used: Instant,
}

/// The offsets that the archive must have of a partition, and the log to compare it with. They must be known before the tails
/// are listed: these records were uploaded before the listing, so it must have them.
#[derive(Default)]
struct Expectation<'c> {
    offsets: ArchivedOffsets,
    group: Option<GroupId>,
    leader: Option<LeaderLog<'c>>,
    leader_error: Option<String>,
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
        partitions: Range<i32>,
        from: i64,
        caller: &Caller,
    ) -> Result<LogVerification, ServiceError> {
        let (key, archive) = ((topic.clone(), partitions.clone(), from), self.clone());
        let step = {
            let mut steps = self.verifying.lock();
            let running = steps.remove(&key).map(|(step, _)| step);
            let caller = caller.clone();
            let work = async move { archive.verify(&topic, partitions, from, &caller).await };
            let stopped = || Err(StoreError::Refused("the node is stopping".to_owned()).into());
            let step = running.or_else(|| (steps.len() < MAX_STEPS).then(|| begin(work, stopped)));
            steps.extend(step.clone().map(|step| (key.clone(), (step, Instant::now()))));
            step
        };
        let Some(step) = step else { return self.verify(&key.0, key.1, from, caller).await };
        let Ok(result) = tokio::time::timeout(RESPONDS_WITHIN, step).await else {
            return Ok(LogVerification::default().continued_at(from));
        };
        self.verifying.lock().remove(&key);
        result
    }

    /// Reads back what a restore would get of the first of these partitions, from an offset on. While there is time, it
    /// continues with the next ones, up to one that fails or lacks records.
    pub async fn verify(
        &self,
        topic: &str,
        partitions: Range<i32>,
        from: i64,
        caller: &Caller,
    ) -> Result<LogVerification, ServiceError> {
        let (image, partition) = (self.context.metadata.image(), partitions.start);
        partition_named(&image, topic, partition, caller)?;
        let store = self.store_for_operators().await?;
        let Some((cluster, topic)) = image.timeline().zip(image.topic(topic)) else {
            return Ok(LogVerification::default());
        };
        // A standby archives only its tiered topics.
        if let Some(assigned) = topic.partitions.get(partition as usize).filter(|_| !is_tiered(topic))
            && let Some(source) = assigned.restoring.as_ref().filter(|source| source.follows)
        {
            return Ok(verification_view(
                self.verify_followed(&store, &topic.name, assigned.group, source, from).await?,
            ));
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
        let further = (partitions.skip(1).take(MAX_PARTITIONS_PER_STEP - 1))
            .take_while(|index| image.timelines().source(topic.id, *index).is_none())
            .map_while(|index| own_group(topic, index));
        // A slow leader delays only the step that begins with its partition.
        let further: Vec<_> = further
            .map(|group| tokio::time::timeout(FURTHER_LEADERS_TIMEOUT, self.expectation(Some(group))))
            .collect();
        let (first, further) = tokio::join!(self.expectation(own_group(topic, partition)), join_all(further));
        let further: Vec<_> = further.into_iter().map_while(Result::ok).collect();
        let tails = self.list_tails(&store, cluster, &topic.name, topic.id).await?;
        let result = self.read_back_step(&tails.search, (topic.id, partition), from, first, further).await;
        self.keep_tails(tails);
        Ok(result?)
    }

    async fn expectation(&self, group: Option<GroupId>) -> Expectation<'_> {
        let Some(id) = group else { return Expectation::default() };
        let leader = LeaderLog { context: &self.context, group: id };
        match leader.archived_offsets().await {
            Ok(offsets) => Expectation { offsets, group, leader: Some(leader), leader_error: None },
            Err(cause) => {
                let live = self.context.partitions.get(id);
                let offsets = live.map_or_default(|it| self.archived_offsets(&it));
                Expectation { offsets, group, leader: None, leader_error: Some(cause.to_string()) }
            }
        }
    }

    async fn read_back_step(
        &self,
        search: &Search,
        (topic, partition): (Uuid, i32),
        from: i64,
        first: Expectation<'_>,
        further: Vec<Expectation<'_>>,
    ) -> Result<LogVerification, StoreError> {
        let began = Instant::now();
        let mut verified = self.read_back_partition(search, (topic, partition), from, &first).await?;
        if verified.missing > 0 {
            if let Some(leader) = &first.leader {
                leader.relist().await;
            }
            return Ok(verified);
        }
        for (index, expected) in (partition + 1..).zip(&further) {
            if verified.next_offset.is_some() || began.elapsed() >= BEGINS_PARTITIONS_FOR {
                break;
            }
            // The offsets and the listing may be out of date by now. The next step decides, with new ones.
            let result = self.read_back_partition(search, (topic, index), 0, expected).await;
            let Some(next) = result.ok().filter(|next| next.missing == 0) else { break };
            (verified.last_partition, verified.next_offset) = (Some(index), next.next_offset);
            verified.include(next);
        }
        Ok(verified)
    }

    async fn read_back_partition(
        &self,
        search: &Search,
        (topic, partition): (Uuid, i32),
        from: i64,
        expected: &Expectation<'_>,
    ) -> Result<LogVerification, StoreError> {
        let mut log = search.log(topic, partition, Copies::Best).await?;
        let Extent { mut start, mut end, .. } = log.extent(&search.store).await?.unwrap_or_default();
        log.ignore_tails_below(expected.offsets.settled);
        (start, end) = (start.max(expected.offsets.start), end.max(expected.offsets.end));
        // Retention may have deleted records during the listing.
        let live = expected.group.and_then(|group| self.context.partitions.get(group));
        start = start.max(live.map_or(0, |live| live.bounds().0));
        let compared = expected.leader.as_ref().map(|leader| leader as &dyn LiveLog);
        let mut verified = read_back(&search.store, &log, start.max(from)..end, compared).await?;
        verified.comparison_error = expected.leader_error.clone().or(verified.comparison_error);
        Ok(verification_view(verified))
    }

    /// Reads back the archive that a partition of a standby follows, from an offset on.
    async fn verify_followed(
        &self,
        store: &Store,
        topic: &str,
        group: GroupId,
        source: &Restoring,
        from: i64,
    ) -> Result<ReadBack, StoreError> {
        // These records were copied from the archive before the listing that follows, so it must have them.
        let copied = self.consumer_groups.readable_offsets(&[group]).await.remove(&group).unwrap_or_default();
        let tails = self.list_tails(store, &source.cluster, topic, source.topic).await?;
        let log = tails.search.log(source.topic, source.partition, Copies::Best).await;
        self.keep_tails(tails);
        let log = log?;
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

    /// Lists the tails, and reads those that are new since the last step. `topic` is the id of the topic `name` in the archive.
    async fn list_tails(
        &self,
        store: &Store,
        cluster: &str,
        name: &str,
        topic: Uuid,
    ) -> Result<Verified, StoreError> {
        let last = self.verified.lock().take().filter(|last| last.timeline == cluster);
        let mut tails = match last {
            Some(last) if last.topics.contains(&topic) => last,
            last => {
                // After a second topic, the others probably follow by name. Each would read all footers again.
                let ahead = last.map(|_| topics_ahead(&self.context.metadata.image(), name));
                Verified {
                    timeline: cluster.to_owned(),
                    topics: ahead.into_iter().flatten().chain([topic]).collect(),
                    search: Search::new(store.clone(), cluster),
                    used: Instant::now(),
                }
            }
        };
        let topics = &tails.topics;
        tails.search.refresh(|of, _| topics.contains(&of)).await?;
        Ok(tails)
    }

    fn keep_tails(&self, tails: Verified) {
        *self.verified.lock() = Some(Verified { used: Instant::now(), ..tails });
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
    LogVerification {
        records,
        bytes,
        missing,
        damaged,
        next_offset,
        last_partition: None,
        compared,
        differing,
        comparison_error,
    }
}

/// The Raft group of a partition that exists and is not being restored.
fn own_group(topic: &Topic, partition: i32) -> Option<GroupId> {
    topic.partitions.get(partition as usize).filter(|it| it.restoring.is_none()).map(|it| it.group)
}

/// The ids under which the archive has the topics from `name` on, up to [`PARTITIONS_AHEAD`].
fn topics_ahead(image: &MetadataImage, name: &str) -> HashSet<Uuid> {
    let (mut ids, mut partitions) = (HashSet::new(), 0);
    for topic in image.topics_from(name) {
        partitions += topic.partitions.len();
        if partitions > PARTITIONS_AHEAD {
            break;
        }
        ids.insert(topic.id);
        ids.extend(topic.partitions.iter().filter_map(|it| Some(it.restoring.as_ref()?.topic)));
    }
    ids
}
