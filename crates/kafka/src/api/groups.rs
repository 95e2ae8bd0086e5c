//! The consumer-group APIs. Requests go to the coordinator as they were decoded, if the client has the rights
//! for them.

use std::sync::Arc;

use chronik_acl::Operation;
use futures::FutureExt;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        ApiKey, HeartbeatRequest, HeartbeatResponse, JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest,
        LeaveGroupResponse, SyncGroupRequest, SyncGroupResponse,
    },
    protocol::{Encodable, StrBytes},
};

use super::{
    super::{
        backend::Backend,
        request::{Envelope, Request},
        response::Response,
        rights::Rights,
        schema::Malformed,
        session::Session,
        vitals::{errors::ErrorCodes, membership::MemberRequest},
    },
    Pending,
    budgeted::before_encoding,
    consumer_groups, group_administration as administration, group_offsets as offsets, later, now, query,
    share, streams_groups,
};

const DENIED: i16 = ResponseError::GroupAuthorizationFailed.code();

pub(super) fn start<B: Backend>(
    session: &Arc<Session<B>>,
    rights: Rights,
    request: &Request,
) -> Result<Pending, Malformed> {
    let node = &session.node;
    let client = session.client(request);
    let envelope = request.envelope;
    let version = envelope.version;
    let may_join = |group: &str| rights.may_group(Operation::Read, group);
    Ok(match envelope.api() {
        ApiKey::JoinGroup => {
            let decoded: JoinGroupRequest = request.decode()?;
            if !may_join(&decoded.group_id) {
                return Ok(reject(envelope, &rejected_join(version)));
            }
            let is_new = decoded.member_id.is_empty() && decoded.group_instance_id.is_none();
            let count = MemberRequest::join(is_new, decoded.rebalance_timeout_ms)
                .counter(&session.stats, &decoded.group_id);
            let joined = node.call_coordinator(client, decoded);
            before_encoding(session, envelope, joined.inspect(|it| count(it.error_code)))
        }
        ApiKey::SyncGroup => {
            let decoded: SyncGroupRequest = request.decode()?;
            if !may_join(&decoded.group_id) {
                return Ok(reject(envelope, &rejected_sync(version, &decoded)));
            }
            before_encoding(session, envelope, node.call_coordinator(client, decoded))
        }
        ApiKey::Heartbeat => {
            let decoded: HeartbeatRequest = request.decode()?;
            if !may_join(&decoded.group_id) {
                return Ok(reject(envelope, &HeartbeatResponse::default().with_error_code(DENIED)));
            }
            let count = MemberRequest::HEARTBEAT.counter(&session.stats, &decoded.group_id);
            later(envelope, node.call_coordinator(client, decoded).inspect(|it| count(it.error_code)))
        }
        ApiKey::LeaveGroup => {
            let decoded: LeaveGroupRequest = request.decode()?;
            if !may_join(&decoded.group_id) {
                return Ok(reject(envelope, &LeaveGroupResponse::default().with_error_code(DENIED)));
            }
            let reason = decoded.members.first().and_then(|member| member.reason.as_deref());
            let count = MemberRequest::leave(reason).counter(&session.stats, &decoded.group_id);
            later(envelope, node.call_coordinator(client, decoded).inspect(|it| count(it.error_code)))
        }
        ApiKey::ConsumerGroupHeartbeat => {
            consumer_groups::heartbeat(session, &rights, client, envelope, request.decode()?)
        }
        ApiKey::ConsumerGroupDescribe => {
            let decoded = request.decode()?;
            query::run(session, move |session| {
                consumer_groups::describe(session, rights, client, envelope, decoded)
            })
        }
        ApiKey::StreamsGroupHeartbeat => streams_groups::heartbeat(session, rights, client, request)?,
        ApiKey::StreamsGroupDescribe => {
            let decoded = request.decode()?;
            query::run(session, move |session| {
                streams_groups::describe(session, rights, client, envelope, decoded)
            })
        }
        ApiKey::OffsetCommit => offsets::commit(session, &rights, client, envelope, request.decode()?),
        ApiKey::OffsetFetch => {
            let decoded = request.decode()?;
            query::run(session, move |session| offsets::fetch(session, rights, client, envelope, decoded))
        }
        ApiKey::OffsetDelete => offsets::delete(session, &rights, client, envelope, request.decode()?),
        ApiKey::DescribeGroups => {
            let decoded = request.decode()?;
            query::run(session, move |session| {
                administration::describe(session, rights, client, envelope, decoded)
            })
        }
        ApiKey::ListGroups => {
            let decoded = request.decode()?;
            query::run(session, move |session| {
                administration::list(session, rights, client, envelope, decoded)
            })
        }
        ApiKey::DeleteGroups => administration::delete(session, &rights, client, envelope, request.decode()?),
        _ => return share::start(session, rights, request),
    })
}

fn reject(envelope: Envelope, response: &(impl Encodable + ErrorCodes)) -> Pending {
    now(Response::encode(envelope, response))
}

fn rejected_join(version: i16) -> JoinGroupResponse {
    /// The protocol's name may be null from this version on.
    const NULL_PROTOCOL: i16 = 7;
    JoinGroupResponse::default()
        .with_error_code(DENIED)
        .with_protocol_name((version < NULL_PROTOCOL).then(StrBytes::default))
}

/// As in Kafka, a missing protocol is reported before the client's missing rights.
fn rejected_sync(version: i16, request: &SyncGroupRequest) -> SyncGroupResponse {
    /// The protocol's type and name are required from this version on (KIP-559).
    const NAMES_PROTOCOL: i16 = 5;
    let is_named = request.protocol_type.is_some() && request.protocol_name.is_some();
    let code = if version >= NAMES_PROTOCOL && !is_named {
        ResponseError::InconsistentGroupProtocol.code()
    } else {
        DENIED
    };
    SyncGroupResponse::default().with_error_code(code)
}
