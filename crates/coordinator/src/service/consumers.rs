//! `ConsumerGroupHeartbeat` 0–1 and `ConsumerGroupDescribe` 0–1, and an operator's changes to running groups.

use std::collections::BTreeSet;
use std::sync::Arc;

use chronik_util::{blocking, now_ms};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::consumer_group_describe_response::{self as described, DescribedGroup};
use kafka_protocol::messages::consumer_group_heartbeat_response::{Assignment, TopicPartitions};
use kafka_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse, TopicName,
};
use kafka_protocol::protocol::StrBytes;
use tokio::sync::oneshot;

use super::confirmation::is_final;
use super::membership::within;
use super::{Client, Coordinator, GroupRequest, detached, detached_option};
use crate::consumer::{
    Assignor, CONSUMER, ConsumerGroup, Heartbeat, HeartbeatReply, LEAVE_TEMPORARILY, Member, Partition,
    Rejection, Resolution, by_topic, pattern,
};
use crate::shard::{Entry, HeartbeatOutcome, LiveOffset, Responder, Shard, SteeringError};
use crate::{Catalog, OffsetStore};

/// Says whether a client may describe a topic.
pub type MayDescribe = Arc<dyn Fn(&str) -> bool + Send + Sync>;

impl<S: OffsetStore> Coordinator<S> {
    /// Handles `ConsumerGroupHeartbeat`. A regular expression matches only the topics that `may_describe` accepts.
    pub async fn consumer_heartbeat(
        &self,
        client: Client<'_>,
        request: ConsumerGroupHeartbeatRequest,
        may_describe: MayDescribe,
    ) -> ConsumerGroupHeartbeatResponse {
        let response = ConsumerGroupHeartbeatResponse::default();
        match self.try_heartbeat(client, request, may_describe).await {
            Ok((member_id, reply)) => {
                let topic = |(id, partitions)| {
                    TopicPartitions::default().with_topic_id(id).with_partitions(partitions)
                };
                let assignment = reply.assignment.map(|partitions| {
                    Assignment::default()
                        .with_topic_partitions(by_topic(&partitions).into_iter().map(topic).collect())
                });
                response
                    .with_member_id(Some(member_id))
                    .with_member_epoch(reply.epoch)
                    .with_heartbeat_interval_ms(i32::try_from(reply.interval_ms).unwrap_or(i32::MAX))
                    .with_assignment(assignment)
            }
            Err(Rejection { error, message }) => {
                response.with_error_code(error.code()).with_error_message(message.map(StrBytes::from_string))
            }
        }
    }

    async fn try_heartbeat(
        &self,
        client: Client<'_>,
        request: ConsumerGroupHeartbeatRequest,
        may_describe: MayDescribe,
    ) -> Result<(StrBytes, HeartbeatReply), Rejection> {
        let mut heartbeat = validated(client, &request)?;
        let (partition, group) = (self.partition_of(&request.group_id)?, detached(&request.group_id));
        let member_id = heartbeat.member_id.clone();
        drop(request);
        loop {
            let group = group.clone();
            let call =
                move |shard: &mut Shard, responder| shard.consumer_heartbeat(&group, heartbeat, responder);
            let is_rejection = |outcome: &_| matches!(outcome, HeartbeatOutcome::Reply(Err(rejection)) if is_final(rejection.error));
            match self.call_and_confirm(partition, is_rejection, call).await? {
                HeartbeatOutcome::Reply(reply) => return Ok((member_id, reply?)),
                HeartbeatOutcome::Resolve(regex, returned) => {
                    let resolution = self.resolve(regex.clone(), may_describe.clone()).await?;
                    heartbeat = Heartbeat { resolved: Some((regex, resolution)), ..*returned };
                }
            }
        }
    }

    /// Evaluates a regular expression on a thread that serves no requests.
    async fn resolve(&self, regex: StrBytes, may_describe: MayDescribe) -> Result<Resolution, Rejection> {
        let (turn, store) = (self.regex_turn.clone().lock_owned().await, self.store.clone());
        let work = move || {
            let (_turn, version) = (turn, store.version());
            let topics = pattern::matching(&regex, store.topic_names(), &*may_describe)?;
            Ok(Resolution { topics, version, resolved_at_ms: now_ms() })
        };
        blocking::run(work).await.ok_or(ResponseError::CoordinatorNotAvailable)?.map_err(|cause: String| {
            let message = format!("The subscribed regular expression is not valid: {}.", within(&cause, 500));
            Rejection::new(ResponseError::InvalidRegularExpression, message)
        })
    }

    /// Pauses or resumes these partitions (topic and partition) of a consumer group, or all of them. Returns when that
    /// is stored; the members follow at their next heartbeat.
    ///
    /// # Errors
    /// See [`SteeringError`].
    pub async fn pause(
        &self,
        group: String,
        partitions: Option<Vec<(String, i32)>>,
        pauses: bool,
    ) -> Result<(), SteeringError> {
        self.steer(group, move |shard, group, stored| {
            shard.pause(group, partitions.as_deref(), pauses, stored)
        })
        .await
    }

    /// Sets offsets of a consumer group, which may have members. Returns when they are stored; the members continue there
    /// after their next heartbeats.
    ///
    /// # Errors
    /// See [`SteeringError`]. All offsets are set, or none.
    pub async fn set_live_offsets(
        &self,
        group: String,
        offsets: Vec<LiveOffset>,
    ) -> Result<(), SteeringError> {
        self.steer(group, move |shard, group, stored| shard.set_live_offsets(group, offsets, stored)).await
    }

    async fn steer(
        &self,
        group: String,
        change: impl FnOnce(&mut Shard, &StrBytes, Responder<()>) -> Result<(), SteeringError> + Send + 'static,
    ) -> Result<(), SteeringError> {
        let (stored, is_stored) = oneshot::channel();
        self.in_confirmed_group(&StrBytes::from_string(group), move |shard, group| {
            Ok(change(shard, group, stored))
        })
        .await??;
        Ok(is_stored.await.unwrap_or(Err(ResponseError::NotCoordinator))?)
    }
}

/// Checks what Kafka checks before it looks at the group, and copies the fields out of the request.
fn validated(client: Client<'_>, request: &ConsumerGroupHeartbeatRequest) -> Result<Heartbeat, Rejection> {
    let is_blank = |text: &StrBytes| text.trim().is_empty();
    let (epoch, joins) = (request.member_epoch, request.member_epoch == 0);
    let has_subscription =
        request.subscribed_topic_names.is_some() || request.subscribed_topic_regex.is_some();
    // From version 1 on, members choose their own ids (KIP-1082).
    let gets_id = joins && client.api_version == 0 && request.member_id.is_empty();
    let faults = [
        (!gets_id && is_blank(&request.member_id), "MemberId must not be empty."),
        (is_blank(&request.group_id), "GroupId must not be empty."),
        (request.instance_id.as_ref().is_some_and(is_blank), "InstanceId must not be empty."),
        (request.rack_id.as_ref().is_some_and(is_blank), "RackId must not be empty."),
        (joins && request.rebalance_timeout_ms == -1, "A joining member must send RebalanceTimeoutMs."),
        (
            joins && request.topic_partitions.as_ref().is_none_or(|owned| !owned.is_empty()),
            "A joining member must send an empty list of TopicPartitions.",
        ),
        (
            joins && !has_subscription,
            "A joining member must send SubscribedTopicNames or SubscribedTopicRegex.",
        ),
        (
            epoch == LEAVE_TEMPORARILY && request.instance_id.is_none(),
            "Only a member with an InstanceId can leave temporarily.",
        ),
        (epoch < LEAVE_TEMPORARILY, "MemberEpoch is invalid."),
    ];
    if let Some((_, message)) = faults.into_iter().find(|(is_fault, _)| *is_fault) {
        return Err(Rejection::new(ResponseError::InvalidRequest, message));
    }
    let assignor = |name: &StrBytes| {
        Assignor::named(name).ok_or_else(|| {
            let message =
                format!("The assignor {:?} is not supported; use uniform or range.", within(name, 100));
            Rejection::new(ResponseError::UnsupportedAssignor, message)
        })
    };
    Ok(Heartbeat {
        assignor: request.server_assignor.as_ref().map(assignor).transpose()?,
        member_id: if gets_id {
            StrBytes::from_string(uuid::Uuid::new_v4().to_string())
        } else {
            detached(&request.member_id)
        },
        epoch,
        instance_id: detached_option(request.instance_id.as_ref()),
        rack_id: detached_option(request.rack_id.as_ref()),
        client_id: StrBytes::from_string(within(client.id, i16::MAX as usize).to_owned()),
        client_host: StrBytes::from_string(client.host.to_owned()),
        rebalance_timeout_ms: (request.rebalance_timeout_ms != -1)
            .then(|| u64::try_from(request.rebalance_timeout_ms).unwrap_or(0)),
        topics: request
            .subscribed_topic_names
            .as_ref()
            .map(|names| names.iter().map(|name| detached(name)).collect()),
        regex: detached_option(request.subscribed_topic_regex.as_ref()),
        owned: request.topic_partitions.as_ref().map(|topics| {
            topics
                .iter()
                .flat_map(|topic| topic.partitions.iter().map(|partition| (topic.topic_id, *partition)))
                .collect()
        }),
        resolved: None,
    })
}

impl<S: OffsetStore> GroupRequest<S> for ConsumerGroupDescribeRequest {
    /// The groups' `authorized_operations` are left unset. For a classic group the error is `GROUP_ID_NOT_FOUND`, upon
    /// which clients use `DescribeGroups`.
    async fn handled_by(self, coordinator: &Coordinator<S>, _: Client<'_>) -> ConsumerGroupDescribeResponse {
        let read = |entry: &Entry, catalog: &dyn Catalog| Some(describe(entry.consumer.as_deref()?, catalog));
        let results = coordinator.describe_groups(self.group_ids, CONSUMER, read).await;
        let groups =
            results.into_iter().map(|(id, result)| result.unwrap_or_else(undescribed).with_group_id(id));
        ConsumerGroupDescribeResponse::default().with_groups(groups.collect())
    }
}

fn undescribed(Rejection { error, message }: Rejection) -> DescribedGroup {
    DescribedGroup::default()
        .with_error_code(error.code())
        .with_error_message(message.map(StrBytes::from_string))
}

fn describe(group: &ConsumerGroup, catalog: &dyn Catalog) -> DescribedGroup {
    let member = |member: &Member| {
        let profile = &member.profile;
        let target = member.target.iter().filter(|partition| !group.paused().contains(partition));
        described::Member::default()
            .with_member_id(member.id.clone())
            .with_instance_id(profile.instance_id.clone())
            .with_rack_id(profile.rack_id.clone())
            .with_member_epoch(member.epoch)
            .with_client_id(profile.client_id.clone())
            .with_client_host(profile.client_host.clone())
            .with_subscribed_topic_names(profile.subscription.topics.iter().cloned().map(TopicName).collect())
            .with_subscribed_topic_regex(Some(profile.subscription.regex.clone().unwrap_or_default()))
            .with_assignment(named(member.held().collect::<BTreeSet<_>>().into_iter(), catalog))
            .with_target_assignment(named(target, catalog))
            .with_member_type(i8::from(!member.is_classic()))
    };
    DescribedGroup::default()
        .with_group_state(StrBytes::from_static_str(group.state().name()))
        .with_group_epoch(group.epoch())
        .with_assignment_epoch(group.assignment_epoch())
        .with_assignor_name(StrBytes::from_static_str(group.assignor().name()))
        .with_members(group.members().map(member).collect())
}

fn named<'a>(
    partitions: impl Iterator<Item = &'a Partition>,
    catalog: &dyn Catalog,
) -> described::Assignment {
    let topics = by_topic(partitions).into_iter().filter_map(|(id, partitions)| {
        let name = TopicName(catalog.topic_name(id)?);
        Some(
            described::TopicPartitions::default()
                .with_topic_id(id)
                .with_topic_name(name)
                .with_partitions(partitions),
        )
    });
    described::Assignment::default().with_topic_partitions(topics.collect())
}
