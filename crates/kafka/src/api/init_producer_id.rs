//! `InitProducerId` for idempotent and for transactional producers.

use chronik_acl::Operation;
use futures::FutureExt;
use kafka_protocol::{
    error::ResponseError,
    messages::{InitProducerIdRequest, InitProducerIdResponse, ProducerId},
};

use super::{
    super::{
        backend::{Backend, ProducerIdentity},
        rights::Rights,
    },
    Call, Pending,
    transactions::{may_write, understood},
};

pub(super) fn start<B: Backend>(call: &Call<B>, request: &InitProducerIdRequest) -> Pending {
    call.session.stats.activity().counters.producer_starts += 1;
    if let Err(error) = check(&call.rights, request) {
        return call.respond(&respond(Err(error)));
    }
    if let Some(id) = &request.transactional_id {
        let known = ProducerIdentity { id: request.producer_id.0, epoch: request.producer_epoch };
        let known = Some(known).filter(|known| known.id >= 0);
        let producer = call.node().init_transactions(id.to_string(), known, request.transaction_timeout_ms);
        let envelope = call.envelope();
        return call.respond_later(producer.map(move |producer| respond(understood(envelope, producer))));
    }
    // An idempotent producer that comes back with an old id gets a new one, as in Kafka.
    call.respond_later(call.node().init_producer_id().map(respond))
}

fn check(rights: &Rights, request: &InitProducerIdRequest) -> Result<(), ResponseError> {
    if let Some(id) = &request.transactional_id {
        may_write(rights, id)?;
        let is_whole = (request.producer_id.0 < 0) == (request.producer_epoch < 0);
        return if is_whole { Ok(()) } else { Err(ResponseError::InvalidRequest) };
    }
    // A client that may write to at least one topic may do so idempotently (KIP-679).
    if rights.may_any_topic(Operation::Write) || rights.may_cluster(Operation::IdempotentWrite) {
        Ok(())
    } else {
        Err(ResponseError::ClusterAuthorizationFailed)
    }
}

fn respond(identity: Result<ProducerIdentity, ResponseError>) -> InitProducerIdResponse {
    match identity {
        Ok(identity) => InitProducerIdResponse::default()
            .with_producer_id(ProducerId(identity.id))
            .with_producer_epoch(identity.epoch),
        Err(error) => InitProducerIdResponse::default()
            .with_error_code(error.code())
            .with_producer_id(ProducerId(-1))
            .with_producer_epoch(-1),
    }
}
