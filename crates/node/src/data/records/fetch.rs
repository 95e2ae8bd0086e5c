//! Reads for consumers from this node's own log, whether it leads the partition or not, up to the high watermark that it knows.
//!
//! Must never: return an offset, the end of an epoch or `OFFSET_OUT_OF_RANGE` unless a leader has confirmed its
//! leadership since the request arrived.

use std::collections::BTreeSet;
use std::fmt;
use std::future::ready;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use kafka_protocol::error::ResponseError;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use tracing::warn;
use uuid::Uuid;

use super::streamed::Streamed;
use super::{Pipeline, Records};
use crate::base::errors::from_code;
use chronik_cluster::calls::{CALL_TIMEOUT, Method, PeerError, json_call};
use chronik_kafka::backend::{
    EpochEnd, FoundOffset, OffsetQuery, OffsetSpec, ReadOutcome, ReadRequest, TopicInfo, Watch, WatchPoint,
};
use chronik_log::epochs::leader_epoch;
use chronik_metadata::is_tiered;
use chronik_partition::{Isolation, LivePartition, ReadError, Slice, Waiter, Waiting};
use chronik_raft::GroupId;
use chronik_wal::Delivery;

/// An offset look-up that is passed on to the partition's leader.
#[derive(Debug, Serialize, Deserialize)]
pub struct ForwardedLookup {
    group: GroupId,
    /// As in the protocol: -1 latest, -2 earliest, -3 greatest timestamp, -4 earliest on the disks, -5 latest in the archive, else
    /// milliseconds.
    timestamp: i64,
    current_leader_epoch: Option<i32>,
    #[serde(default)]
    read_committed: bool,
}

const FAILURE_LOG_INTERVAL: Duration = Duration::from_mins(1);

/// There is no such offset.
const NOTHING: FoundOffset = FoundOffset { timestamp: -1, offset: -1, leader_epoch: -1 };

/// The response to a forwarded look-up: (timestamp, offset, leader epoch), or an error code.
type LookupResponse = Result<(i64, i64, i32), i16>;

json_call!(Method::ListOffset, ForwardedLookup => LookupResponse);

impl Records {
    /// See [`chronik_kafka::Backend::read`].
    pub async fn read(&self, topic: &TopicInfo, request: ReadRequest) -> ReadOutcome {
        // Reads are boxed, because a Fetch may wait for thousands of confirmations.
        let outcome = Box::pin(self.read_here(topic, request, Delivery::Complete)).await;
        let group = self.context.group_of(&topic.id, request.partition);
        match group {
            Some(group) if is_ahead(&request, &outcome) => {
                let end = self.offset_at_leader(group, OffsetSpec::Latest).await;
                let error = end.filter(|end| request.offset > *end).map(|_| ResponseError::OffsetOutOfRange);
                ReadOutcome { error, ..outcome }
            }
            _ if !outcome.moves_consumer() => outcome,
            None => ReadOutcome::failed(ResponseError::UnknownTopicOrPartition),
            Some(group) if self.context.confirmed_leader(group).await.is_some() => {
                Box::pin(self.read_here(topic, request, Delivery::Complete)).await
            }
            Some(group)
                if outcome.error.is_some() && self.is_deleted_at_leader(group, request.offset).await =>
            {
                outcome
            }
            Some(group) => self.redirect(group, ResponseError::NotLeaderOrFollower),
        }
    }

    /// See [`chronik_kafka::Backend::try_read`].
    pub async fn try_read(&self, topic: &TopicInfo, request: ReadRequest) -> Option<ReadOutcome> {
        Some(self.read_here(topic, request, Delivery::Streamed).await)
            .filter(|outcome| !outcome.moves_consumer() && !is_ahead(&request, outcome))
    }

    /// See [`chronik_kafka::Backend::recent_bytes`].
    pub fn recent_bytes(
        &self,
        topic: &TopicInfo,
        partition: i32,
        offsets: Range<i64>,
        enough: usize,
    ) -> Option<usize> {
        self.context
            .partitions
            .get(self.context.group_of(&topic.id, partition)?)?
            .recent_bytes(offsets, enough)
    }

    async fn read_here(&self, topic: &TopicInfo, request: ReadRequest, delivery: Delivery) -> ReadOutcome {
        let Some(group) = self.context.group_of(&topic.id, request.partition) else {
            return ReadOutcome::failed(ResponseError::UnknownTopicOrPartition);
        };
        let Some(partition) = self.context.partitions.get(group) else {
            return self.redirect(group, ResponseError::NotLeaderOrFollower);
        };
        if let Some(error) = self.epoch_error(&partition, request.current_leader_epoch) {
            return self.redirect(group, error);
        }
        if let Some(diverging) = divergence(&partition, &request) {
            return ReadOutcome { diverging: Some(diverging), ..outcome(partition.empty_slice()) };
        }
        let read = match read_in_time(&partition, &request, delivery).await {
            Ok(slice) => {
                partition.count_traffic(slice.size);
                let readable =
                    if request.read_committed { slice.last_stable_offset } else { slice.high_watermark };
                let has_more = slice.offsets.end.max(request.offset) < readable;
                ReadOutcome { has_more, ..outcome(slice) }
            }
            Err(ReadError::OutOfRange { log_start_offset, high_watermark, .. }) => {
                out_of_range(&partition, request.offset, log_start_offset, high_watermark)
            }
            Err(e) => {
                self.log_failure(group, format_args!("cannot read offset {}: {e}", request.offset));
                ReadOutcome::failed(ResponseError::KafkaStorageError)
            }
        };
        if read.error.is_none() && read.records.is_empty() && !read.has_more && self.is_cut_off(&partition) {
            // A consumer that waited here for more records would wait in vain.
            return self.redirect(group, ResponseError::NotLeaderOrFollower);
        }
        read
    }

    /// Logs one failure of a partition in each [`FAILURE_LOG_INTERVAL`], because clients retry many times a second.
    fn log_failure(&self, group: GroupId, failure: fmt::Arguments<'_>) {
        let (since, groups) = &mut *self.logged_failures.lock();
        if since.elapsed() >= FAILURE_LOG_INTERVAL {
            (*since, *groups) = (Instant::now(), BTreeSet::new());
        }
        if groups.insert(group) {
            warn!(partition = self.context.metadata.image().name_of(group), "{failure}");
        }
    }

    fn redirect(&self, group: GroupId, error: ResponseError) -> ReadOutcome {
        ReadOutcome { leader: self.hint(group), ..ReadOutcome::failed(error) }
    }

    /// Whether another node leads, and its log starts after `offset`. A follower's own log start offset proves
    /// nothing, because deleted records can be undeleted.
    async fn is_deleted_at_leader(&self, group: GroupId, offset: i64) -> bool {
        self.offset_at_leader(group, OffsetSpec::Earliest).await.is_some_and(|log_start| offset < log_start)
    }

    /// Looks up an offset at another node that confirms its leadership.
    async fn offset_at_leader(&self, group: GroupId, spec: OffsetSpec) -> Option<i64> {
        let leader = self.context.leadership(group).map(|known| known.leader);
        let leader = leader.filter(|leader| self.reaches(*leader))?;
        let timestamp = to_timestamp(spec);
        let lookup = ForwardedLookup { group, timestamp, current_leader_epoch: None, read_committed: false };
        let found = self.context.caller.call_node(leader, lookup, CALL_TIMEOUT).await;
        found.ok()?.ok().map(|(_, offset, _)| offset)
    }

    /// Whether this replica receives nothing new: its leader cannot replicate to it or, if no leader is known, it
    /// hears no majority.
    fn is_cut_off(&self, partition: &LivePartition) -> bool {
        match self.context.leadership(partition.id()) {
            Some(l) => !self.context.replicates(l.leader, self.context.id()),
            None => partition.group().is_some_and(|group| !self.context.liveness.hears_a_majority(&group)),
        }
    }

    /// Compares the leader epoch that a client believes in with the newest one that this replica has seen.
    fn epoch_error(&self, partition: &LivePartition, believed: Option<i32>) -> Option<ResponseError> {
        let believed = believed?;
        let known =
            self.context.leadership(partition.id()).map_or(0, |l| l.term).max(partition.applied_term());
        match believed.cmp(&leader_epoch(known)) {
            std::cmp::Ordering::Less => Some(ResponseError::FencedLeaderEpoch),
            std::cmp::Ordering::Equal => None,
            std::cmp::Ordering::Greater => Some(ResponseError::UnknownLeaderEpoch),
        }
    }

    /// Returns where `epoch` ends in a partition, after confirming that this node leads it.
    pub async fn offset_for_leader_epoch(
        &self,
        topic: &TopicInfo,
        partition: i32,
        current_leader_epoch: Option<i32>,
        epoch: i32,
    ) -> Result<EpochEnd, ResponseError> {
        let group =
            self.context.group_of(&topic.id, partition).ok_or(ResponseError::UnknownTopicOrPartition)?;
        let partition = self.context.partitions.get(group).ok_or(ResponseError::NotLeaderOrFollower)?;
        if let Some(error) = self.epoch_error(&partition, current_leader_epoch) {
            return Err(error);
        }
        // A follower or a deposed leader may not know where an epoch ended, and its client would discard records.
        partition.confirm_leadership().await.ok_or(ResponseError::NotLeaderOrFollower)?;
        let is_copy = self.context.metadata.image().is_copy(group);
        let (epoch, end_offset) = partition.end_offset_for_consumer(epoch, is_copy).unwrap_or((-1, -1));
        Ok(EpochEnd { epoch, end_offset })
    }

    /// Finds the offset that one partition of a `ListOffsets` request selects.
    pub async fn list_offset(
        &self,
        conn: &Pipeline,
        topic: &TopicInfo,
        query: OffsetQuery,
    ) -> Result<FoundOffset, ResponseError> {
        self.list_offset_with_permit(conn, topic, query, ready(())).await
    }

    /// See [`chronik_kafka::Backend::list_offset_with_permit`].
    pub async fn list_offset_with_permit(
        &self,
        conn: &Pipeline,
        topic: &TopicInfo,
        query: OffsetQuery,
        permit: impl Future,
    ) -> Result<FoundOffset, ResponseError> {
        let group = self
            .context
            .group_of(&topic.id, query.partition)
            .ok_or(ResponseError::UnknownTopicOrPartition)?;
        if self.context.leads(group) {
            return self
                .list_offset_here(group, query.spec, query.current_leader_epoch, query.read_committed, permit)
                .await;
        }
        let leader = self
            .context
            .leadership(group)
            .filter(|l| l.leader != self.context.id())
            .ok_or(ResponseError::NotLeaderOrFollower)?;
        // A leader of an older release would take this look-up for one by timestamp.
        if query.spec == OffsetSpec::EarliestPendingUpload || !conn.may_forward(group) {
            return Err(ResponseError::NotLeaderOrFollower);
        }
        let lookup = ForwardedLookup {
            group,
            timestamp: to_timestamp(query.spec),
            current_leader_epoch: query.current_leader_epoch,
            read_committed: query.read_committed,
        };
        let _permit = permit.await;
        let response = self.context.caller.call(leader.leader, lookup).await;
        match response.map_err(|_| ResponseError::NotLeaderOrFollower)? {
            Ok((timestamp, offset, leader_epoch)) => Ok(FoundOffset { timestamp, offset, leader_epoch }),
            Err(code) => Err(from_code(code)),
        }
    }

    async fn list_offset_here(
        &self,
        group: GroupId,
        spec: OffsetSpec,
        current_leader_epoch: Option<i32>,
        read_committed: bool,
        permit: impl Future,
    ) -> Result<FoundOffset, ResponseError> {
        let partition = self.context.partitions.get(group).ok_or(ResponseError::NotLeaderOrFollower)?;
        if let Some(error) = self.epoch_error(&partition, current_leader_epoch) {
            return Err(error);
        }
        // A leader that has not caught up with its own term does not know the high watermark yet.
        partition.ready_term().ok_or(ResponseError::LeaderNotAvailable)?;
        let term = partition.confirm_leadership().await.ok_or(ResponseError::NotLeaderOrFollower)?;
        let _permit = permit.await;
        let (log_start, high_watermark) = partition.bounds();
        let readable = if read_committed { partition.last_stable_offset() } else { high_watermark };
        let end = |offset| FoundOffset { timestamp: -1, offset, leader_epoch: leader_epoch(term) };
        let record = |offset| match partition.epoch_of(offset) {
            Some(leader_epoch) => FoundOffset { leader_epoch, ..end(offset) },
            None => end(offset),
        };
        let found = match spec {
            OffsetSpec::Earliest => return Ok(record(log_start)),
            OffsetSpec::Latest => return Ok(end(readable)),
            OffsetSpec::EarliestLocal => {
                return Ok(record(partition.local_log_start_offset().max(log_start)));
            }
            OffsetSpec::LatestTiered => {
                let archived = self.tiered_below(&partition).filter(|offset| *offset > log_start);
                return Ok(archived.map_or(NOTHING, |offset| record(offset - 1)));
            }
            OffsetSpec::EarliestPendingUpload => {
                return Ok(self
                    .tiered_below(&partition)
                    .map_or(NOTHING, |offset| record(offset.max(log_start))));
            }
            OffsetSpec::MaxTimestamp => partition.newest().await,
            OffsetSpec::Timestamp(target) => partition.first_not_before(target).await,
        };
        match found {
            Ok(Some(f)) if !read_committed || f.offset < readable => {
                Ok(FoundOffset { timestamp: f.timestamp, offset: f.offset, leader_epoch: f.leader_epoch })
            }
            Ok(_) => Ok(NOTHING),
            Err(e) => {
                self.log_failure(group, format_args!("cannot look up an offset: {e}"));
                Err(ResponseError::KafkaStorageError)
            }
        }
    }

    /// The offset below which the records are in the object store, if the topic is tiered and the offset is known.
    fn tiered_below(&self, partition: &LivePartition) -> Option<i64> {
        let image = self.context.metadata.image();
        image.topic_by_id(&partition.topic()).filter(|topic| is_tiered(topic))?;
        partition.archived_below()
    }

    /// Looks up an offset for a client of another node.
    pub async fn look_up_forwarded(
        self: Arc<Self>,
        lookup: ForwardedLookup,
    ) -> Result<LookupResponse, PeerError> {
        let found = if self.context.leads(lookup.group) {
            self.list_offset_here(
                lookup.group,
                from_timestamp(lookup.timestamp),
                lookup.current_leader_epoch,
                lookup.read_committed,
                ready(()),
            )
            .await
        } else {
            Err(ResponseError::NotLeaderOrFollower)
        };
        Ok(found.map(|f| (f.timestamp, f.offset, f.leader_epoch)).map_err(|e| e.code()))
    }

    /// Watches these partitions for a waiting fetch. Those without a replica on this node are ignored.
    pub fn watch(&self, points: Vec<WatchPoint>) -> FetchWatch {
        let waiter = Arc::new(Waiter::default());
        let image = self.context.metadata.image();
        let group = |topic: &Uuid, partition: i32| {
            let index = usize::try_from(partition).ok()?;
            Some(image.topic_by_id(topic)?.partitions.get(index)?.group)
        };
        let waiting = points
            .into_iter()
            .enumerate()
            .filter_map(|(i, point)| {
                let partition = self.context.partitions.get(group(&point.topic_id, point.partition)?)?;
                Some(Waiting::new(partition, &waiter, i, point.seen))
            })
            .collect();
        FetchWatch { waiter, _waiting: waiting }
    }
}

/// Whether the consumer is ahead of this replica. Only the leader knows if the replica lags or the offset is out
/// of range.
fn is_ahead(request: &ReadRequest, outcome: &ReadOutcome) -> bool {
    outcome.error.is_none() && outcome.diverging.is_none() && request.offset > outcome.high_watermark
}

/// Reads records. If they have to come from the object store and that takes longer than the client waits, it gets none this time.
async fn read_in_time(
    partition: &Arc<LivePartition>,
    request: &ReadRequest,
    delivery: Delivery,
) -> Result<Slice, ReadError> {
    let isolation =
        if request.read_committed { Isolation::ReadCommitted } else { Isolation::ReadUncommitted };
    let read = partition.consume(
        request.offset,
        request.max_bytes,
        request.at_least_one_batch,
        isolation,
        request.older_until,
        delivery,
    );
    if request.offset >= partition.local_log_start_offset() {
        return read.await;
    }
    tokio::time::timeout_at(request.older_until, read).await.unwrap_or_else(|_| Ok(partition.empty_slice()))
}

fn outcome(slice: Slice) -> ReadOutcome {
    let mut aborted: Vec<_> = slice.aborted.iter().map(|one| (one.producer_id, one.first)).collect();
    // This is the order in which consumers need them.
    aborted.sort_unstable_by_key(|(_, first)| *first);
    ReadOutcome {
        high_watermark: slice.high_watermark,
        last_stable_offset: slice.last_stable_offset,
        log_start_offset: slice.log_start_offset,
        aborted,
        records: slice.pieces,
        streamed: slice.stream.map(|stream| Arc::new(Streamed::new(stream)) as _),
        ..ReadOutcome::default()
    }
}

fn out_of_range(
    partition: &LivePartition,
    offset: i64,
    log_start_offset: i64,
    high_watermark: i64,
) -> ReadOutcome {
    // A follower, or a leader that is just taking over, may not know yet how much is committed. An error would send the
    // consumer to another offset, so it waits unless the leader confirms the error: see `is_ahead`.
    let may_lag = offset > high_watermark && partition.ready_term().is_none();
    ReadOutcome {
        error: (!may_lag).then_some(ResponseError::OffsetOutOfRange),
        high_watermark,
        last_stable_offset: partition.last_stable_offset().min(high_watermark),
        log_start_offset,
        ..ReadOutcome::default()
    }
}

/// A waiting fetch's registrations.
pub struct FetchWatch {
    waiter: Arc<Waiter>,
    _waiting: Vec<Waiting>,
}

impl Watch for FetchWatch {
    async fn changed(&mut self) -> Vec<usize> {
        self.waiter.hits().await
    }
}

/// Where the client's log diverges from this one, if it does (KIP-595's truncation detection on Fetch).
fn divergence(partition: &LivePartition, request: &ReadRequest) -> Option<EpochEnd> {
    let fetched = request.last_fetched_epoch?;
    // Only a leader that has caught up with its own term knows where an epoch really ended.
    partition.ready_term()?;
    let (epoch, end_offset) = partition.end_offset_for(fetched)?;
    (epoch < fetched || end_offset < request.offset).then_some(EpochEnd { epoch, end_offset })
}

fn to_timestamp(spec: OffsetSpec) -> i64 {
    match spec {
        OffsetSpec::Latest => -1,
        OffsetSpec::Earliest => -2,
        OffsetSpec::MaxTimestamp => -3,
        OffsetSpec::EarliestLocal => -4,
        OffsetSpec::LatestTiered => -5,
        OffsetSpec::EarliestPendingUpload => -6,
        OffsetSpec::Timestamp(ms) => ms,
    }
}

fn from_timestamp(timestamp: i64) -> OffsetSpec {
    match timestamp {
        -1 => OffsetSpec::Latest,
        -2 => OffsetSpec::Earliest,
        -3 => OffsetSpec::MaxTimestamp,
        -4 => OffsetSpec::EarliestLocal,
        -5 => OffsetSpec::LatestTiered,
        -6 => OffsetSpec::EarliestPendingUpload,
        ms => OffsetSpec::Timestamp(ms),
    }
}
