//! The requests of classic group members. They go to the coordinator as they were decoded, if the client has the
//! rights for them.

use chronik_acl::Operation;
use futures::FutureExt;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        HeartbeatRequest, HeartbeatResponse, JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest,
        LeaveGroupResponse, SyncGroupRequest, SyncGroupResponse,
    },
    protocol::StrBytes,
};

use super::{
    super::{backend::Backend, vitals::membership::MemberRequest},
    Call, Pending,
    budgeted::before_encoding,
};

const DENIED: i16 = ResponseError::GroupAuthorizationFailed.code();

pub(super) fn join<B: Backend>(call: &Call<B>, request: JoinGroupRequest) -> Pending {
    if !may_join(call, &request.group_id) {
        return call.respond(&rejected_join(call.version()));
    }
    let is_new = request.member_id.is_empty() && request.group_instance_id.is_none();
    let count = MemberRequest::join(is_new, request.rebalance_timeout_ms)
        .counter(&call.session.stats, &request.group_id);
    before_encoding(call, call.forward(request).inspect(|it| count(it.error_code)))
}

pub(super) fn sync<B: Backend>(call: &Call<B>, request: SyncGroupRequest) -> Pending {
    if !may_join(call, &request.group_id) {
        return call.respond(&rejected_sync(call.version(), &request));
    }
    before_encoding(call, call.forward(request))
}

pub(super) fn heartbeat<B: Backend>(call: &Call<B>, request: HeartbeatRequest) -> Pending {
    if !may_join(call, &request.group_id) {
        return call.respond(&HeartbeatResponse::default().with_error_code(DENIED));
    }
    let count = MemberRequest::HEARTBEAT.counter(&call.session.stats, &request.group_id);
    call.respond_later(call.forward(request).inspect(|it| count(it.error_code)))
}

pub(super) fn leave<B: Backend>(call: &Call<B>, request: LeaveGroupRequest) -> Pending {
    if !may_join(call, &request.group_id) {
        return call.respond(&LeaveGroupResponse::default().with_error_code(DENIED));
    }
    let reason = request.members.first().and_then(|member| member.reason.as_deref());
    let count = MemberRequest::leave(reason).counter(&call.session.stats, &request.group_id);
    call.respond_later(call.forward(request).inspect(|it| count(it.error_code)))
}

fn may_join<B: Backend>(call: &Call<B>, group: &str) -> bool {
    call.rights.may_group(Operation::Read, group)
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
