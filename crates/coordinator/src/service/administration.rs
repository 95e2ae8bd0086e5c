//! `DescribeGroups` 0–6 and `ListGroups` 0–5.

use std::collections::{BTreeSet, HashMap};

use kafka_protocol::ResponseError;
use kafka_protocol::messages::describe_groups_response::{DescribedGroup, DescribedGroupMember};
use kafka_protocol::messages::list_groups_response::ListedGroup;
use kafka_protocol::messages::{
    DescribeGroupsRequest, DescribeGroupsResponse, GroupId, ListGroupsRequest, ListGroupsResponse,
};
use kafka_protocol::protocol::StrBytes;

use super::{Client, Coordinator, GroupRequest};
use crate::OffsetStore;
use crate::consumer::CONSUMER;
use crate::group::{Group, Member, State};
use crate::shard::Entry;
use crate::share::SHARE;
use crate::streams::STREAMS;

/// The type of groups that use the classic protocol.
const CLASSIC: &str = "classic";

impl<S: OffsetStore> GroupRequest<S> for DescribeGroupsRequest {
    /// The groups' `authorized_operations` are left unset. As in Kafka, only classic groups are found.
    async fn handled_by(self, coordinator: &Coordinator<S>, client: Client<'_>) -> DescribeGroupsResponse {
        let confirmed = coordinator.confirm_partitions(coordinator.partitions_of(&self.groups)).await;
        let mut groups = Vec::with_capacity(self.groups.len());
        for id in self.groups {
            let described = coordinator
                .read_group(&confirmed, &id, |shard, id| {
                    shard
                        .group(id)
                        .filter(|entry| entry.is_classic())
                        .map(|entry| described(&entry.group))
                        .ok_or(ResponseError::GroupIdNotFound)
                })
                .await;
            groups.push(described.unwrap_or_else(|error| undescribed(client.api_version, id, error)));
        }
        DescribeGroupsResponse::default().with_groups(groups)
    }
}

impl<S: OffsetStore> GroupRequest<S> for ListGroupsRequest {
    /// The groups of every partition that this node leads.
    async fn handled_by(self, coordinator: &Coordinator<S>, _: Client<'_>) -> ListGroupsResponse {
        let types: Vec<_> = [CLASSIC, CONSUMER, SHARE, STREAMS]
            .into_iter()
            .filter(|name| passes(&self.types_filter, name))
            .collect();
        if types.is_empty() {
            return ListGroupsResponse::default();
        }
        // All shards start here, so that they load at the same time.
        let led: BTreeSet<u32> = (0..coordinator.store.partitions())
            .filter(|partition| coordinator.shard(*partition).is_ok())
            .collect();
        let confirmed = coordinator.confirm_partitions(led.clone()).await;
        let mut groups = Vec::new();
        for partition in led {
            if !confirmed.contains(partition) {
                return ListGroupsResponse::default()
                    .with_error_code(ResponseError::CoordinatorLoadInProgress.code());
            }
            let listed = coordinator.call_shard(partition, |shard, responder| {
                let _ = responder.send(Ok(shard.groups().map(listed).collect::<Vec<_>>()));
            });
            match listed.await {
                Ok(listed) => groups.extend(listed),
                Err(ResponseError::NotCoordinator) => {}
                Err(error) => return ListGroupsResponse::default().with_error_code(error.code()),
            }
        }
        // The filter may be long, so it is read once for each state, not for each group.
        let mut wanted = HashMap::new();
        groups.retain(|ListedGroup { group_state: state, group_type, .. }| {
            types.contains(&group_type.as_str())
                && *wanted.entry(state.clone()).or_insert_with(|| passes(&self.states_filter, state))
        });
        ListGroupsResponse::default().with_groups(groups)
    }
}

/// Whether a filter of `ListGroups` lets this value pass.
fn passes(filter: &[StrBytes], value: &str) -> bool {
    filter.is_empty() || filter.iter().any(|wanted| wanted.eq_ignore_ascii_case(value))
}

fn listed(Entry { group, consumer, share_group, streams, .. }: &Entry) -> ListedGroup {
    let (protocol_type, state, group_type) = match (consumer, share_group, streams) {
        (_, Some(share), _) => (StrBytes::from_static_str(SHARE), share.state(), SHARE),
        (_, _, Some(streams)) => (StrBytes::from_static_str(STREAMS), streams.state(), STREAMS),
        (Some(consumer), ..) => (StrBytes::from_static_str(CONSUMER), consumer.state().name(), CONSUMER),
        (None, None, None) => {
            (group.protocol_type().cloned().unwrap_or_default(), group.state().name(), CLASSIC)
        }
    };
    ListedGroup::default()
        .with_group_id(GroupId(group.id().clone()))
        .with_protocol_type(protocol_type)
        .with_group_state(StrBytes::from_static_str(state))
        .with_group_type(StrBytes::from_static_str(group_type))
}

/// Describes a group. As in Kafka, what members offered for the protocol is shown only in a stable group.
fn described(group: &Group) -> DescribedGroup {
    let stable = group.state() == State::Stable;
    let protocol = group.protocol_name().filter(|_| stable).cloned().unwrap_or_default();
    let member = |m: &Member| {
        DescribedGroupMember::default()
            .with_member_id(m.id.clone())
            .with_group_instance_id(m.instance_id.clone())
            .with_client_id(m.client_id.clone())
            .with_client_host(m.client_host.clone())
            .with_member_metadata(if stable { m.metadata(&protocol) } else { bytes::Bytes::new() })
            .with_member_assignment(m.assignment.clone())
    };
    DescribedGroup::default()
        .with_group_id(GroupId(group.id().clone()))
        .with_group_state(StrBytes::from_static_str(group.state().name()))
        .with_protocol_type(group.protocol_type().cloned().unwrap_or_default())
        .with_members(group.members().iter().map(member).collect())
        .with_protocol_data(protocol)
}

/// Up to version 5 a group that does not exist is reported as dead, without an error (KIP-1043).
fn undescribed(api_version: i16, id: GroupId, error: ResponseError) -> DescribedGroup {
    let dead = DescribedGroup::default().with_group_state(StrBytes::from_static_str(State::Dead.name()));
    match error {
        ResponseError::GroupIdNotFound if api_version < 6 => dead.with_group_id(id),
        ResponseError::GroupIdNotFound => dead
            .with_error_code(error.code())
            .with_error_message(Some(StrBytes::from_string(format!("Group {} not found.", id.as_str()))))
            .with_group_id(id),
        _ => DescribedGroup::default().with_group_id(id).with_error_code(error.code()),
    }
}
