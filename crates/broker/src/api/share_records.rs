//! Passes the fetches and acknowledgements of share consumers to the partitions that this node leads.

use std::sync::Arc;

use kafka_protocol::error::ResponseError;
use tracing::warn;
use uuid::Uuid;

use crate::Node;
use crate::base::context::Context;
use crate::coordinators::share_partitions::error_code;
use chronik_cluster::now_ms;
use chronik_kafka::backend::{
    AcknowledgeType, Acknowledgement, AcquireRequest, AcquiredRange, Acquisition, Failure, LeaderHint,
    ShareApi, ShareFailure, ShareMember, ShareOffsetReset, ShareSettings, TopicInfo, Watch,
};
use chronik_log::epochs::leader_epoch;
use chronik_log::share::{Action, Demand, SharePolicy};
use chronik_metadata::SHARE_GROUPS_LEVEL;
use chronik_partition::{AutoOffset, LivePartition, ShareError, ShareFetch, ShareWaiting, Waiter};
use chronik_raft::GroupId;

/// A waiting `ShareFetch`'s registrations.
pub struct ShareWatch {
    waiter: Arc<Waiter>,
    _places: Vec<ShareWaiting>,
}

impl Watch for ShareWatch {
    async fn changed(&mut self) -> Vec<usize> {
        self.waiter.hits().await
    }
}

impl ShareApi for Node {
    type ShareWatch = ShareWatch;

    fn acquire(
        &self,
        member: &ShareMember,
        settings: &ShareSettings,
        topic: &Arc<TopicInfo>,
        request: AcquireRequest,
    ) -> impl Future<Output = Result<Acquisition, ShareFailure>> + Send + 'static {
        let AcquireRequest { max_records, is_record_limit, batch_size, .. } = request;
        let fetch = ShareFetch {
            group: member.group.clone(),
            member: member.id.clone(),
            policy: policy(settings),
            auto_offset: auto_offset(settings.offset_reset),
            demand: Demand { max_records, is_record_limit, batch_size },
            max_bytes: request.max_bytes,
            at_least_one_batch: request.at_least_one_batch,
            received: request.received,
            remote_deadline: request.remote_deadline,
        };
        let (context, topic) = (self.context.clone(), topic.id);
        async move {
            let partition = replica(&context, &topic, request.partition)?;
            let delivery =
                partition.acquire_shared(&fetch).await.map_err(|e| failure(&context, partition.id(), &e))?;
            let ranges = delivery.acquired.into_iter().map(|records| AcquiredRange {
                first_offset: records.offsets.start,
                last_offset: records.offsets.end - 1,
                delivery_count: records.delivery_count,
            });
            Ok(Acquisition { records: delivery.pieces, ranges: ranges.collect() })
        }
    }

    fn acknowledge(
        &self,
        member: &ShareMember,
        settings: &ShareSettings,
        topic: &Arc<TopicInfo>,
        partition: i32,
        acknowledgements: Vec<Acknowledgement>,
    ) -> impl Future<Output = Result<(), ShareFailure>> + Send + 'static {
        let convert =
            |one: Acknowledgement| (one.first_offset..one.last_offset.saturating_add(1), action(one.kind));
        let actions: Vec<_> = acknowledgements.into_iter().map(convert).collect();
        let context = self.context.clone();
        let applied = replica(&context, &topic.id, partition).map(|partition| {
            (
                partition.id(),
                partition.acknowledge_shared(&member.group, &member.id, policy(settings), &actions),
            )
        });
        async move {
            let (id, commit) = applied?;
            commit.await.map_err(|e| failure(&context, id, &e))
        }
    }

    fn release(&self, member: &ShareMember, partitions: &[(Uuid, i32)]) {
        for partition in partitions.iter().flat_map(|(topic, index)| replica(&self.context, topic, *index)) {
            partition.release_shared(&member.group, &member.id);
        }
    }

    fn watch_shares(&self, member: &ShareMember, partitions: &[(Uuid, i32)]) -> ShareWatch {
        let waiter = Arc::<Waiter>::default();
        let places = partitions.iter().enumerate().filter_map(|(point, (topic, index))| {
            replica(&self.context, topic, *index).ok()?.wait_shared(&member.group, &member.id, &waiter, point)
        });
        ShareWatch { _places: places.collect(), waiter }
    }
}

/// This node's replica of a partition that share groups may read.
fn replica(context: &Context, topic: &Uuid, index: i32) -> Result<Arc<LivePartition>, ShareFailure> {
    let image = context.metadata.image();
    let topic = image.topic_by_id(topic).ok_or(ResponseError::UnknownTopicId)?;
    let assigned = topic.partitions.get(index as usize).ok_or(ResponseError::UnknownTopicOrPartition)?;
    if image.level() < SHARE_GROUPS_LEVEL {
        let message = "share groups need a newer feature level; finish upgrading the nodes";
        return Err(Failure::new(ResponseError::UnsupportedVersion, message).into());
    }
    if assigned.restoring.is_some() {
        let message =
            "share groups can read the partition once it is restored, or its standby cluster is promoted";
        return Err(Failure::new(ResponseError::KafkaStorageError, message).into());
    }
    context
        .partitions
        .get(assigned.group)
        .ok_or_else(|| failure(context, assigned.group, &ShareError::NotLeader))
}

fn failure(context: &Context, id: GroupId, error: &ShareError) -> ShareFailure {
    let mut failure = ShareFailure::from(Failure::new(error_code(error), error.to_string()));
    match error {
        ShareError::NotLeader => {
            failure.leader = context
                .leadership(id)
                .map(|now| LeaderHint { leader: now.leader, leader_epoch: leader_epoch(now.term) });
        }
        ShareError::Read(cause) => {
            // The cause can name files and buckets, so only the log gets it.
            warn!(group = id, "cannot read for a share group: {cause}");
            failure.failure = error_code(error).into();
        }
        _ => {}
    }
    failure
}

fn policy(settings: &ShareSettings) -> SharePolicy {
    SharePolicy {
        lock_duration: settings.lock_duration,
        delivery_count_limit: settings.delivery_count_limit,
        max_record_locks: settings.max_record_locks,
        read_committed: settings.read_committed,
        has_dead_letters: settings.dead_letter_topic.is_some(),
    }
}

fn auto_offset(reset: ShareOffsetReset) -> AutoOffset {
    match reset {
        ShareOffsetReset::Earliest => AutoOffset::Earliest,
        ShareOffsetReset::Latest => AutoOffset::Latest,
        ShareOffsetReset::ByDuration(age) => AutoOffset::Timestamp(
            now_ms().saturating_sub(age.as_millis().try_into().unwrap_or(i64::MAX)).max(0),
        ),
    }
}

fn action(kind: AcknowledgeType) -> Action {
    match kind {
        AcknowledgeType::Gap | AcknowledgeType::Accept => Action::Accept,
        AcknowledgeType::Release => Action::Release,
        AcknowledgeType::Reject => Action::Reject,
        AcknowledgeType::Renew => Action::Renew,
    }
}
