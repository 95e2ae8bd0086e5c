//! `UnregisterBroker` (KIP-631). It never removes a node: `chronikctl remove-node` does, after it has moved the replicas.

use kafka_protocol::{
    error::ResponseError,
    messages::{UnregisterBrokerRequest, UnregisterBrokerResponse},
};

use super::{super::backend::Backend, Call, Pending, text};

pub(super) fn handle<B: Backend>(call: &Call<B>, request: &UnregisterBrokerRequest) -> Pending {
    let id = request.broker_id.0;
    let (error, message) = if call.node().is_registered(id) {
        let message =
            format!("broker {id} is a member of Raft groups; remove it with: chronikctl remove-node {id}");
        (ResponseError::InvalidRequest, message)
    } else {
        (ResponseError::BrokerIdNotRegistered, format!("broker {id} is not registered"))
    };
    let response = UnregisterBrokerResponse::default().with_error_code(error.code());
    call.respond(&response.with_error_message(Some(text(message))))
}
