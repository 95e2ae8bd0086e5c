//! `JoinGroup` 0–9, `SyncGroup` 0–5, Heartbeat 0–4, `LeaveGroup` 0–5.

use std::collections::HashSet;

use kafka_protocol::ResponseError;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::join_group_response::JoinGroupResponseMember;
use kafka_protocol::messages::leave_group_response::MemberResponse;
use kafka_protocol::messages::{
    HeartbeatRequest, HeartbeatResponse, JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest,
    LeaveGroupResponse, SyncGroupRequest, SyncGroupResponse,
};
use kafka_protocol::protocol::StrBytes;

use super::{Client, Coordinator, GroupRequest, code, detached, detached_bytes, detached_option};
use crate::OffsetStore;
use crate::group::{Join, JoinRejected, JoinReply, Joined, Leave, Protocol, Sync, Synced, size_of_protocols};
use crate::shard::Shard;

/// Kafka's limit of names (`Topic.MAX_NAME_LENGTH`), which its clients apply to instance ids.
const MAX_NAME: usize = 249;

impl<S: OffsetStore> GroupRequest<S> for JoinGroupRequest {
    /// Responds when the rebalance that the request belongs to has gathered its members.
    async fn handled_by(self, coordinator: &Coordinator<S>, client: Client<'_>) -> JoinGroupResponse {
        let reply = coordinator.join(client, &self).await;
        let reply = reply.unwrap_or_else(|error| Err(JoinRejected { error, member_id: self.member_id }));
        join_response(client.api_version, reply)
    }
}

impl<S: OffsetStore> GroupRequest<S> for SyncGroupRequest {
    /// Responds when the leader's assignment is stored.
    async fn handled_by(self, coordinator: &Coordinator<S>, client: Client<'_>) -> SyncGroupResponse {
        match coordinator.sync(client.api_version, &self).await {
            Ok(synced) => SyncGroupResponse::default()
                .with_protocol_type(synced.protocol_type)
                .with_protocol_name(synced.protocol_name)
                .with_assignment(synced.assignment),
            Err(error) => SyncGroupResponse::default().with_error_code(error.code()),
        }
    }
}

impl<S: OffsetStore> GroupRequest<S> for HeartbeatRequest {
    async fn handled_by(self, coordinator: &Coordinator<S>, _: Client<'_>) -> HeartbeatResponse {
        let Self { group_id, generation_id, member_id, group_instance_id, .. } = self;
        let result = if group_id.is_empty() {
            Err(ResponseError::InvalidGroupId)
        } else {
            coordinator
                .in_group(&group_id, move |shard, group| {
                    shard.heartbeat(group, &member_id, group_instance_id.as_ref(), generation_id)
                })
                .await
        };
        // While the group is loading, it is not known whether the member belongs to it.
        let result = if result == Err(ResponseError::CoordinatorLoadInProgress) { Ok(()) } else { result };
        HeartbeatResponse::default().with_error_code(code(result))
    }
}

impl<S: OffsetStore> GroupRequest<S> for LeaveGroupRequest {
    /// One member leaves up to version 2, several from version 3 on.
    async fn handled_by(self, coordinator: &Coordinator<S>, client: Client<'_>) -> LeaveGroupResponse {
        let leaving = leaving_members(client.api_version, &self);
        let result = if self.group_id.is_empty() {
            Err(ResponseError::InvalidGroupId)
        } else {
            coordinator.leave(&self.group_id, leaving.clone(), names_poll_timeout(&self)).await
        };
        match result {
            Err(error) => LeaveGroupResponse::default().with_error_code(error.code()),
            Ok(results) if client.api_version < 3 => {
                LeaveGroupResponse::default().with_error_code(results.first().map_or(0, |r| code(*r)))
            }
            Ok(results) => LeaveGroupResponse::default().with_members(
                leaving
                    .into_iter()
                    .zip(results)
                    .map(|(member, result)| {
                        MemberResponse::default()
                            .with_member_id(member.member_id)
                            .with_group_instance_id(member.instance_id)
                            .with_error_code(code(result))
                    })
                    .collect(),
            ),
        }
    }
}

impl<S: OffsetStore> Coordinator<S> {
    async fn join(&self, client: Client<'_>, request: &JoinGroupRequest) -> Result<JoinReply, ResponseError> {
        let partition = self.check_join(request)?;
        let (group, join) = (detached(&request.group_id), self.join_input(client, request));
        self.call_confirmed(partition, move |shard, responder| shard.join(&group, join, responder)).await
    }

    fn check_join(&self, request: &JoinGroupRequest) -> Result<u32, ResponseError> {
        if request.group_id.is_empty() {
            return Err(ResponseError::InvalidGroupId);
        }
        let session = u128::try_from(request.session_timeout_ms).unwrap_or(0);
        let (least, most) = (self.config.min_session_timeout, self.config.max_session_timeout);
        if session < least.as_millis() || session > most.as_millis() {
            return Err(ResponseError::InvalidSessionTimeout);
        }
        if request.group_instance_id.as_ref().is_some_and(|id| id.len() > MAX_NAME) {
            return Err(ResponseError::InvalidRequest);
        }
        // These names are stored with 16-bit lengths.
        let storable = |text: &StrBytes| i16::try_from(text.len()).is_ok();
        if !storable(&request.protocol_type) || !request.protocols.iter().all(|p| storable(&p.name)) {
            return Err(ResponseError::InconsistentGroupProtocol);
        }
        // Checked before anything is copied.
        let lengths = request.protocols.iter().map(|p| (p.name.len(), p.metadata.len()));
        if size_of_protocols(lengths) > self.config.group_max_bytes {
            return Err(ResponseError::GroupMaxSizeReached);
        }
        self.partition_of(&request.group_id)
    }

    fn join_input(&self, client: Client<'_>, request: &JoinGroupRequest) -> Join {
        let milliseconds = |ms: i32| u64::try_from(ms).unwrap_or(0);
        let session_timeout_ms = milliseconds(request.session_timeout_ms);
        let instance_id = detached_option(request.group_instance_id.as_ref());
        let prefix = instance_id.as_deref().unwrap_or_else(|| within(client.id, MAX_NAME));
        Join {
            ticket: self.next_ticket(),
            member_id: detached(&request.member_id),
            new_member_id: StrBytes::from_string(format!("{prefix}-{}", uuid::Uuid::new_v4())),
            client_id: StrBytes::from_string(within(client.id, i16::MAX as usize).to_owned()),
            client_host: StrBytes::from_string(client.host.to_owned()),
            // Version 0 has no rebalance timeout.
            rebalance_timeout_ms: if client.api_version == 0 {
                session_timeout_ms
            } else {
                milliseconds(request.rebalance_timeout_ms)
            },
            session_timeout_ms,
            protocol_type: detached(&request.protocol_type),
            protocols: distinct(&request.protocols),
            requires_known_id: client.api_version >= 4,
            can_skip_assignment: client.api_version >= 9,
            instance_id,
        }
    }

    /// The members leave before the confirmation, because a client may disconnect without waiting for it.
    async fn leave(
        &self,
        group_id: &StrBytes,
        leaving: Vec<Leave>,
        is_poll_timeout: bool,
    ) -> Result<Vec<Result<(), ResponseError>>, ResponseError> {
        let (partition, group) = (self.partition_of(group_id)?, detached(group_id));
        let leave = if is_poll_timeout { Shard::leave_after_poll_timeout } else { Shard::leave };
        self.call_confirmed(partition, move |shard, responder| {
            let _ = responder.send(leave(shard, &group, &leaving));
        })
        .await
    }

    async fn sync(&self, api_version: i16, request: &SyncGroupRequest) -> Result<Synced, ResponseError> {
        if request.group_id.is_empty() {
            return Err(ResponseError::InvalidGroupId);
        }
        // KIP-559: from version 5 on both must be named.
        if api_version >= 5 && (request.protocol_type.is_none() || request.protocol_name.is_none()) {
            return Err(ResponseError::InconsistentGroupProtocol);
        }
        let partition = self.partition_of(&request.group_id)?;
        let group = detached(&request.group_id);
        let sync = Sync {
            ticket: self.next_ticket(),
            generation: request.generation_id,
            member_id: detached(&request.member_id),
            instance_id: detached_option(request.group_instance_id.as_ref()),
            protocol_type: detached_option(request.protocol_type.as_ref()),
            protocol_name: detached_option(request.protocol_name.as_ref()),
            assignments: request
                .assignments
                .iter()
                .map(|a| (detached(&a.member_id), detached_bytes(&a.assignment)))
                .collect(),
        };
        self.call_confirmed(partition, move |shard, responder| shard.sync(&group, sync, responder)).await
    }
}

/// Whether a consumer leaves because of `max.poll.interval.ms`. Java's reason is "consumer poll timeout has expired."
fn names_poll_timeout(request: &LeaveGroupRequest) -> bool {
    let is_timeout =
        |reason: &StrBytes| reason.contains("poll timeout") || reason.contains("max.poll.interval");
    matches!(&*request.members, [member] if member.reason.as_ref().is_some_and(is_timeout))
}

fn leaving_members(api_version: i16, request: &LeaveGroupRequest) -> Vec<Leave> {
    if api_version < 3 {
        return vec![Leave { member_id: detached(&request.member_id), instance_id: None }];
    }
    let leave = |m: &kafka_protocol::messages::leave_group_request::MemberIdentity| Leave {
        member_id: detached(&m.member_id),
        instance_id: detached_option(m.group_instance_id.as_ref()),
    };
    request.members.iter().map(leave).collect()
}

/// Returns the protocols. If a name occurs several times, the first one counts.
fn distinct(protocols: &[JoinGroupRequestProtocol]) -> Vec<Protocol> {
    let mut seen = HashSet::new();
    protocols
        .iter()
        .filter(|p| seen.insert(&p.name))
        .map(|p| Protocol { name: detached(&p.name), metadata: detached_bytes(&p.metadata) })
        .collect()
}

/// The longest beginning of `text` that has at most `length` bytes.
pub(super) fn within(text: &str, length: usize) -> &str {
    text.get(..text.floor_char_boundary(length)).unwrap_or_default()
}

fn join_response(api_version: i16, reply: JoinReply) -> JoinGroupResponse {
    // Up to version 6 the protocol name cannot be null.
    let none = || (api_version < 7).then(StrBytes::new);
    match reply {
        Err(JoinRejected { error, member_id }) => JoinGroupResponse::default()
            .with_error_code(error.code())
            .with_member_id(member_id)
            .with_protocol_name(none()),
        Ok(Joined {
            member_id,
            generation,
            protocol_type,
            protocol_name,
            leader,
            skip_assignment,
            members,
        }) => JoinGroupResponse::default()
            .with_generation_id(generation)
            .with_protocol_type(protocol_type)
            .with_protocol_name(protocol_name.or_else(none))
            .with_leader(leader)
            .with_skip_assignment(skip_assignment)
            .with_member_id(member_id)
            .with_members(
                members
                    .into_iter()
                    .map(|m| {
                        JoinGroupResponseMember::default()
                            .with_member_id(m.member_id)
                            .with_group_instance_id(m.instance_id)
                            .with_metadata(m.metadata)
                    })
                    .collect(),
            ),
    }
}
