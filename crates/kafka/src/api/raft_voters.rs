//! `AddRaftVoter` and `RemoveRaftVoter` (KIP-853). The voters follow from the cluster's nodes, so these fail as
//! they do in a Kafka cluster with a static quorum, and name the command to use.

use kafka_protocol::{
    error::ResponseError,
    messages::{AddRaftVoterRequest, AddRaftVoterResponse, RemoveRaftVoterRequest, RemoveRaftVoterResponse},
};

use super::{
    super::{
        backend::{Backend, Failure},
        session::Session,
    },
    Call, Pending, failed,
};

pub(super) fn add<B: Backend>(call: &Call<B>, request: &AddRaftVoterRequest) -> Pending {
    let (code, message) = failed(rejection(&call.session, request.cluster_id.as_deref(), "add-node"));
    call.respond(&AddRaftVoterResponse::default().with_error_code(code).with_error_message(message))
}

pub(super) fn remove<B: Backend>(call: &Call<B>, request: &RemoveRaftVoterRequest) -> Pending {
    let (code, message) = failed(rejection(&call.session, request.cluster_id.as_deref(), "remove-node"));
    call.respond(&RemoveRaftVoterResponse::default().with_error_code(code).with_error_message(message))
}

fn rejection<B: Backend>(session: &Session<B>, cluster_id: Option<&str>, command: &str) -> Failure {
    let cluster = session.node.cluster(&session.listener);
    if cluster_id.is_some_and(|id| id != cluster.cluster_id) {
        let message = format!("the request is for another cluster; this is {}", cluster.cluster_id);
        return Failure::new(ResponseError::InconsistentClusterId, message);
    }
    let message = format!("this cluster has no separate controllers; use: chronikctl {command}");
    Failure::new(ResponseError::UnsupportedVersion, message)
}
