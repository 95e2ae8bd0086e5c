//! Passes the fetches and acknowledgements of share consumers to the partitions that this node leads.

use std::sync::Arc;

use futures::FutureExt;
use futures::future::OptionFuture;
use kafka_protocol::error::ResponseError;
use tracing::warn;
use uuid::Uuid;

use crate::Node;
use chronik_kafka::backend::{
    AcknowledgeType, Acknowledgement, AcquireRequest, AcquiredRange, Acquisition, Confirmation, Failure,
    LeaderHint, ShareApi, ShareFailure, ShareMember, ShareSettings, TopicInfo, Watch,
};
use chronik_log::epochs::leader_epoch;
use chronik_log::share::{Action, Demand};
use chronik_node::base::context::Context;
use chronik_node::coordinators::share_partitions::{ForwardedAcknowledgements, SharePartitions, error_code};
use chronik_node::data::group_config::{auto_offset, share_policy};
use chronik_partition::{LivePartition, ShareError, ShareFetch, ShareWaiting, Waiter};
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

    fn start_share(
        &self,
        member: &ShareMember,
        settings: &ShareSettings,
        topic: &Arc<TopicInfo>,
        partition: i32,
        permit: impl Future<Output: Send> + Send + 'static,
    ) -> impl Future<Output = ()> + Send + 'static {
        let (group, position) = (member.group.clone(), auto_offset(settings.offset_reset));
        let partition = replica(&self.context, &topic.id, partition);
        async move {
            if let Ok(partition) = partition {
                // The acquisition tries again, and reports the error.
                drop(partition.start_share(&group, position, permit).await);
            }
        }
    }

    fn acquire(
        &self,
        member: &ShareMember,
        settings: &ShareSettings,
        topic: &Arc<TopicInfo>,
        request: AcquireRequest,
    ) -> impl Future<Output = Result<(Acquisition, Option<Confirmation>), ShareFailure>> + Send + 'static
    {
        let AcquireRequest { max_records, is_record_limit, batch_size, .. } = request;
        let fetch = ShareFetch {
            group: member.group.clone(),
            member: member.id.clone(),
            policy: share_policy(settings),
            auto_offset: auto_offset(settings.offset_reset),
            demand: Demand {
                max_records,
                is_record_limit,
                batch_size,
                has_records: !request.at_least_one_batch,
            },
            max_bytes: request.max_bytes,
            at_least_one_batch: request.at_least_one_batch,
            received: request.received,
            remote_deadline: request.remote_deadline,
        };
        let (context, topic) = (self.context.clone(), topic.id);
        async move {
            let partition = replica(&context, &topic, request.partition)?;
            let id = partition.id();
            let (delivery, confirmation) =
                partition.acquire_shared(&fetch).await.map_err(|e| failure(&context, id, &e))?;
            let confirmation = confirmation.map(|confirmation| {
                async move { confirmation.wait().await.map_err(|e| failure(&context, id, &e)) }.boxed()
            });
            let is_last_attempt =
                delivery.acquired.iter().any(|it| fetch.policy.is_last_attempt(it.delivery_count - 1));
            let ranges = delivery.acquired.into_iter().map(|records| AcquiredRange {
                first_offset: records.offsets.start,
                last_offset: records.offsets.end - 1,
                delivery_count: records.delivery_count,
            });
            Ok((
                Acquisition { records: delivery.pieces, ranges: ranges.collect(), is_last_attempt },
                confirmation,
            ))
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
        let applied = raft_group(&context, &topic.id, partition).map(|id| {
            let apply = |partition: Arc<LivePartition>| {
                partition.acknowledge_shared(&member.group, &member.id, share_policy(settings), &actions)
            };
            (id, context.partitions.get(id).map(apply))
        });
        let member = member.clone();
        async move {
            let (id, commit) = applied?;
            let result = OptionFuture::from(commit).await.unwrap_or(Err(ShareError::NotLeader));
            if matches!(result, Err(ShareError::NotLeader)) {
                let (group, member) = (member.group.to_string(), member.id.to_string());
                let call = ForwardedAcknowledgements { partition: id, group, member, actions };
                if Box::pin(SharePartitions::new(context.clone()).forward(call)).await {
                    return Ok(());
                }
            }
            result.map_err(|e| failure(&context, id, &e))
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
    let id = raft_group(context, topic, index)?;
    context.partitions.get(id).ok_or_else(|| failure(context, id, &ShareError::NotLeader))
}

/// The Raft group of a partition that share groups may read.
fn raft_group(context: &Context, topic: &Uuid, index: i32) -> Result<GroupId, ShareFailure> {
    let image = context.metadata.image();
    let topic = image.topic_by_id(topic).ok_or(ResponseError::UnknownTopicId)?;
    let assigned = topic.partitions.get(index as usize).ok_or(ResponseError::UnknownTopicOrPartition)?;
    if assigned.restoring.is_some() {
        let message =
            "share groups can read the partition once it is restored, or its standby cluster is promoted";
        return Err(Failure::new(ResponseError::KafkaStorageError, message).into());
    }
    Ok(assigned.group)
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

fn action(kind: AcknowledgeType) -> Action {
    match kind {
        AcknowledgeType::Gap | AcknowledgeType::Accept => Action::Accept,
        AcknowledgeType::Release => Action::Release,
        AcknowledgeType::Reject => Action::Reject,
        AcknowledgeType::Renew => Action::Renew,
    }
}
