//! `ShareGroupHeartbeat` 1 and `ShareGroupDescribe` 1.

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::ResponseError;
use kafka_protocol::messages::share_group_describe_response::{self as described, DescribedGroup};
use kafka_protocol::messages::share_group_heartbeat_response::{Assignment, TopicPartitions};
use kafka_protocol::messages::{
    ShareGroupDescribeRequest, ShareGroupDescribeResponse, ShareGroupHeartbeatRequest,
    ShareGroupHeartbeatResponse, TopicName,
};
use kafka_protocol::protocol::StrBytes;

use super::confirmation::is_final;
use super::{Client, Coordinator, GroupRequest, detached, detached_option};
use crate::consumer::{HeartbeatReply, LEAVE, Partition, Rejection, by_topic, distinct};
use crate::shard::{Entry, Shard, ShareOutcome};
use crate::share::{ASSIGNOR, SHARE, ShareGroup, ShareHeartbeat, ShareMember};
use crate::{Catalog, OffsetStore};

impl<S: OffsetStore> GroupRequest<S> for ShareGroupHeartbeatRequest {
    async fn handled_by(
        self,
        coordinator: &Coordinator<S>,
        client: Client<'_>,
    ) -> ShareGroupHeartbeatResponse {
        let response = ShareGroupHeartbeatResponse::default();
        match coordinator.share_heartbeat(client, &self).await {
            Ok(reply) => {
                let topic = |(id, partitions)| {
                    TopicPartitions::default().with_topic_id(id).with_partitions(partitions)
                };
                let topics =
                    reply.assignment.map(|partitions| by_topic(&partitions).into_iter().map(topic).collect());
                response
                    .with_member_id(Some(self.member_id))
                    .with_member_epoch(reply.epoch)
                    .with_heartbeat_interval_ms(i32::try_from(reply.interval_ms).unwrap_or(i32::MAX))
                    .with_assignment(topics.map(|topics| Assignment::default().with_topic_partitions(topics)))
            }
            Err(Rejection { error, message }) => {
                response.with_error_code(error.code()).with_error_message(message.map(StrBytes::from_string))
            }
        }
    }
}

impl<S: OffsetStore> Coordinator<S> {
    /// The [partitions to poll](ShareGroup::partitions_to_poll) of each share group that this node coordinates.
    pub async fn share_partitions_to_poll(&self) -> Vec<(String, BTreeSet<Partition>)> {
        let mut all = Vec::new();
        for partition in self.led_partitions() {
            let groups = self.call_shard(partition, |shard, responder| {
                let groups = shard.groups().filter_map(|entry| {
                    let partitions = entry.share_group.as_ref()?.partitions_to_poll();
                    (!partitions.is_empty()).then(|| (entry.group.id().to_string(), partitions))
                });
                let _ = responder.send(Ok(groups.collect::<Vec<_>>()));
            });
            all.extend(groups.await.unwrap_or_default());
        }
        all
    }

    /// Passes the result of a poll to a share group, unless this node no longer coordinates it.
    pub async fn note_available(&self, group: String, poll: BTreeMap<Partition, Option<i64>>) {
        let note = move |shard: &mut Shard, group: &StrBytes| {
            shard.note_available(group, &poll);
            Ok(())
        };
        let _ = self.in_group(&StrBytes::from_string(group), note).await;
    }

    async fn share_heartbeat(
        &self,
        client: Client<'_>,
        request: &ShareGroupHeartbeatRequest,
    ) -> Result<HeartbeatReply, Rejection> {
        let (heartbeat, runner) = (validated(client, request)?, self.runner(&request.group_id)?);
        let group = runner.group.clone();
        let call = move |shard: &mut Shard, responder| shard.share_heartbeat(&group, heartbeat, responder);
        let is_rejection =
            |outcome: &ShareOutcome| outcome.as_ref().is_err_and(|rejection| is_final(rejection.error));
        let (reply, initialization) = self.call_and_confirm(runner.partition, is_rejection, call).await??;
        if let Some(initialization) = initialization {
            // A later heartbeat assigns the partitions, or begins again for those that failed.
            drop(runner.spawn(initialization));
        }
        Ok(reply)
    }
}

/// Checks what does not depend on the group, and copies the fields out of the request.
fn validated(client: Client<'_>, request: &ShareGroupHeartbeatRequest) -> Result<ShareHeartbeat, Rejection> {
    let is_blank = |text: &StrBytes| text.trim().is_empty();
    let (epoch, topics) = (request.member_epoch, request.subscribed_topic_names.as_ref());
    let faults = [
        (is_blank(&request.member_id), "MemberId must not be empty."),
        (is_blank(&request.group_id), "GroupId must not be empty."),
        (request.rack_id.as_ref().is_some_and(is_blank), "RackId must not be empty."),
        (epoch == 0 && topics.is_none_or(Vec::is_empty), "A joining member must subscribe to a topic."),
        (epoch < LEAVE, "MemberEpoch must be at least -1."),
    ];
    if let Some((_, message)) = faults.into_iter().find(|(is_fault, _)| *is_fault) {
        return Err(Rejection::new(ResponseError::InvalidRequest, message));
    }
    Ok(ShareHeartbeat {
        member_id: detached(&request.member_id),
        epoch,
        rack_id: detached_option(request.rack_id.as_ref()),
        client_id: StrBytes::from_string(client.id.to_owned()),
        client_host: StrBytes::from_string(client.host.to_owned()),
        topics: topics.map(|topics| distinct(topics.iter().map(|topic| detached(topic)).collect())),
    })
}

impl<S: OffsetStore> GroupRequest<S> for ShareGroupDescribeRequest {
    /// The groups' `authorized_operations` are left unset.
    async fn handled_by(self, coordinator: &Coordinator<S>, _: Client<'_>) -> ShareGroupDescribeResponse {
        let read =
            |entry: &Entry, catalog: &dyn Catalog| Some(described(entry.share_group.as_deref()?, catalog));
        let results = coordinator.describe_groups(self.group_ids, SHARE, read).await;
        let groups =
            results.into_iter().map(|(id, result)| result.unwrap_or_else(undescribed).with_group_id(id));
        ShareGroupDescribeResponse::default().with_groups(groups.collect())
    }
}

fn undescribed(Rejection { error, message }: Rejection) -> DescribedGroup {
    DescribedGroup::default()
        .with_error_code(error.code())
        .with_error_message(message.map(StrBytes::from_string))
}

fn described(group: &ShareGroup, catalog: &dyn Catalog) -> DescribedGroup {
    let topic = |(id, partitions)| {
        let topic = described::TopicPartitions::default().with_topic_id(id).with_partitions(partitions);
        Some(topic.with_topic_name(TopicName(catalog.topic_name(id)?)))
    };
    let member = |(id, member): (&StrBytes, &ShareMember)| {
        let topics = by_topic(&member.assigned).into_iter().filter_map(topic).collect();
        described::Member::default()
            .with_member_id(id.clone())
            .with_rack_id(member.profile.rack_id.clone())
            .with_member_epoch(member.epoch)
            .with_client_id(member.profile.client_id.clone())
            .with_client_host(member.profile.client_host.clone())
            .with_subscribed_topic_names(member.profile.topics.iter().cloned().map(TopicName).collect())
            .with_assignment(described::Assignment::default().with_topic_partitions(topics))
    };
    let (epoch, assignment_epoch) = group.epochs();
    DescribedGroup::default()
        .with_group_state(StrBytes::from_static_str(group.state()))
        .with_group_epoch(epoch)
        .with_assignment_epoch(assignment_epoch)
        .with_assignor_name(StrBytes::from_static_str(ASSIGNOR))
        .with_members(group.members().iter().map(member).collect())
}
