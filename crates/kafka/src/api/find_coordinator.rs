//! `FindCoordinator`: which broker coordinates a group or a transactional id. A request has one key below
//! version 4, and many from it on.

use std::sync::Arc;

use chronik_acl::{Operation, ResourceType};
use futures::FutureExt;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        BrokerId, FindCoordinatorRequest, FindCoordinatorResponse, find_coordinator_response::Coordinator,
    },
    protocol::StrBytes,
};

use super::{
    super::{
        backend::{Backend, BrokerInfo, Coordinated, Failure},
        rights::{Rights, rejection},
    },
    Call, Pending, failed, next_result, text,
};

/// A request has many keys from this version on (KIP-699).
const BATCHED: i16 = 4;
/// Key types.
const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;
const SHARE: i8 = 2;

pub(super) fn start<B: Backend>(call: &Call<B>, request: FindCoordinatorRequest) -> Pending {
    call.session.stats.activity().counters.group_lookups += u64::from(request.key_type == GROUP);
    let version = call.version();
    let keys = if version < BATCHED { vec![request.key] } else { request.coordinator_keys };
    let judged: Vec<Result<(), Failure>> =
        keys.iter().map(|key| judge(&call.rights, version, request.key_type, key)).collect();
    if !matches!(request.key_type, GROUP | TRANSACTION) || judged.iter().all(Result::is_err) {
        let reject = |judged: Result<(), Failure>| judged.and_then(|()| Err(reject(request.key_type)));
        let found = keys.into_iter().zip(judged).map(|(key, judged)| respond(key, reject(judged)));
        return call.respond(&respond_all(version, found.collect()));
    }
    let allowed = keys.iter().zip(&judged).filter(|(_, judged)| judged.is_ok());
    let kind = if request.key_type == GROUP { Coordinated::Group } else { Coordinated::Transaction };
    let allowed = allowed.map(|(key, _)| key.to_string()).collect();
    let found = call.node().find_coordinators(Arc::clone(&call.session.listener), kind, allowed);
    call.respond_later(found.map(move |found| {
        let mut found = found.into_iter();
        let coordinators = keys
            .into_iter()
            .zip(judged)
            .map(|(key, judged)| respond(key, judged.and_then(|()| next_result(&mut found))));
        respond_all(version, coordinators.collect())
    }))
}

/// Checks that the client may look for the coordinator.
fn judge(rights: &Rights, version: i16, key_type: i8, key: &str) -> Result<(), Failure> {
    /// Share groups have coordinators from this version on.
    const SHARE_GROUPS: i16 = 6;
    let (may, kind) = match key_type {
        GROUP => (rights.may_group(Operation::Describe, key), ResourceType::Group),
        TRANSACTION => {
            let kind = ResourceType::TransactionalId;
            (rights.may(Operation::Describe, kind, key), kind)
        }
        SHARE if version >= SHARE_GROUPS => {
            (rights.may_cluster(Operation::ClusterAction), ResourceType::Cluster)
        }
        _ => return Ok(()),
    };
    if may { Ok(()) } else { Err(rejection(kind)) }
}

fn reject(key_type: i8) -> Failure {
    let message = match key_type {
        SHARE => "there are no share coordinators: partition leaders keep the state".to_owned(),
        other => format!("unknown coordinator type {other}"),
    };
    Failure::new(ResponseError::InvalidRequest, message)
}

fn respond(key: StrBytes, broker: Result<BrokerInfo, Failure>) -> Coordinator {
    let coordinator = Coordinator::default().with_key(key);
    match broker {
        Ok(broker) => coordinator
            .with_node_id(BrokerId(broker.id))
            .with_host(text(broker.host))
            .with_port(i32::from(broker.port)),
        Err(failure) => {
            let (code, message) = failed(failure);
            coordinator
                .with_error_code(code)
                .with_error_message(message)
                .with_node_id(BrokerId(-1))
                .with_port(-1)
        }
    }
}

fn respond_all(version: i16, coordinators: Vec<Coordinator>) -> FindCoordinatorResponse {
    /// Errors have a message from this version on.
    const ERROR_MESSAGES: i16 = 1;
    let response = FindCoordinatorResponse::default();
    if version >= BATCHED {
        return response.with_coordinators(coordinators);
    }
    let Some(only) = coordinators.into_iter().next() else {
        return response.with_error_code(ResponseError::UnknownServerError.code());
    };
    response
        .with_error_code(only.error_code)
        .with_error_message(only.error_message.filter(|_| version >= ERROR_MESSAGES))
        .with_node_id(only.node_id)
        .with_host(only.host)
        .with_port(only.port)
}
