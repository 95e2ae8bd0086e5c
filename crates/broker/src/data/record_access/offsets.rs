//! Looks up the offsets that can be read from the partitions of a topic, with one call per leader.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chronik_common::admin::v1::{
    IsolationLevel, PartitionOffsets, RecordOffsets, RecordOffsetsRequest, UnavailablePartition,
};
use futures::future::join_all;
use futures::{StreamExt, stream};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout_at};

use super::{RecordAccess, same_topic, topic_id};
use crate::base::errors::{ServiceError, partition_named};
use chronik_cluster::calls::{JsonCall, Method};
use chronik_metadata::BrokerId;
use chronik_raft::GroupId;

/// How long a leader may take to respond.
const CALL_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a leader looks up times. It reports the partitions that remain as unavailable.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);
/// The most lookups of one call that read the log at a time.
const PARALLEL_LOOKUPS: usize = 4;

/// Asks a leader for the offsets of its partitions.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct OffsetsCall {
    partitions: Vec<(i32, GroupId)>,
    at_ms: Option<i64>,
    isolation: IsolationLevel,
}

type Outcomes = Vec<Result<PartitionOffsets, UnavailablePartition>>;

impl JsonCall for OffsetsCall {
    const METHOD: Method = Method::RecordOffsets;
    type Reply = Outcomes;
}

impl RecordAccess {
    pub(crate) async fn offsets(
        self: Arc<Self>,
        name: &str,
        request: RecordOffsetsRequest,
    ) -> Result<RecordOffsets, ServiceError> {
        let image = self.context.metadata.image();
        let topic = same_topic(&image, name, request.topic_id.as_deref())?;
        let partition_count = topic.partitions.len() as i32;
        let mut wanted: BTreeSet<i32> = request.partitions.into_iter().collect();
        if wanted.is_empty() {
            wanted.extend(0..partition_count);
        }
        let mut offsets = RecordOffsets { topic_id: topic_id(topic), partition_count, ..Default::default() };
        let mut by_leader: BTreeMap<BrokerId, Vec<_>> = BTreeMap::new();
        for partition in wanted {
            let group = partition_named(&image, name, partition)?.group;
            match self.leader_for_reads(group) {
                Ok(leader) => by_leader.entry(leader).or_default().push((partition, group)),
                Err(reason) => offsets.unavailable.push(UnavailablePartition { partition, reason }),
            }
        }
        let calls = by_leader.into_iter().map(|(leader, partitions)| {
            let call = OffsetsCall { partitions, at_ms: request.at_ms, isolation: request.isolation };
            self.clone().offsets_at(leader, call)
        });
        for outcome in join_all(calls).await.into_iter().flatten() {
            match outcome {
                Ok(found) => offsets.partitions.push(found),
                Err(missing) => offsets.unavailable.push(missing),
            }
        }
        offsets.partitions.sort_by_key(|found| found.partition);
        offsets.unavailable.sort_by_key(|missing| missing.partition);
        Ok(offsets)
    }

    async fn offsets_at(self: Arc<Self>, leader: BrokerId, call: OffsetsCall) -> Outcomes {
        let partitions = call.partitions.clone();
        let reply = if leader == self.context.id() {
            self.offsets_here(call).await.ok()
        } else {
            self.context.caller.call_within(CALL_TIMEOUT, leader, call).await
        };
        reply.unwrap_or_else(|| {
            let reason = || format!("its leader, node {leader}, did not respond");
            partitions
                .iter()
                .map(|&(partition, _)| Err(UnavailablePartition { partition, reason: reason() }))
                .collect()
        })
    }

    /// Looks up the offsets of partitions that this node leads.
    pub(crate) async fn offsets_here(self: Arc<Self>, call: OffsetsCall) -> Result<Outcomes, String> {
        let OffsetsCall { partitions, at_ms, isolation } = call;
        let deadline = Instant::now() + LOOKUP_TIMEOUT;
        let replicas = join_all(partitions.iter().map(|(_, group)| self.led(*group))).await;
        let lookups = partitions.into_iter().zip(replicas).map(|((partition, _), replica)| async move {
            let unavailable = |reason: String| UnavailablePartition { partition, reason };
            let replica = replica.map_err(unavailable)?;
            let too_slow = || unavailable("the lookup by time took too long".into());
            let offset_at = match at_ms {
                Some(_) if Instant::now() >= deadline => return Err(too_slow()),
                Some(at_ms) => timeout_at(deadline, replica.first_not_before(at_ms.max(0)))
                    .await
                    .map_err(|_| too_slow())?
                    .map_err(|error| unavailable(error.to_string()))?
                    .map(|found| found.offset),
                None => None,
            };
            let bounds = replica.empty_slice();
            Ok(PartitionOffsets {
                partition,
                log_start_offset: bounds.log_start_offset,
                end_offset: super::read::end_offset(&bounds, isolation),
                high_watermark: bounds.high_watermark,
                offset_at,
            })
        });
        let lookups: Vec<_> = lookups.collect();
        Ok(stream::iter(lookups).buffer_unordered(PARALLEL_LOOKUPS).collect().await)
    }
}
