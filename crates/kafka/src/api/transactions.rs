//! The requests of transactional producers: `AddPartitionsToTxn`, `AddOffsetsToTxn`, `TxnOffsetCommit` and
//! `EndTxn` (KIP-98, KIP-890).

use std::{collections::BTreeSet, sync::Arc};

use chronik_acl::{Operation, ResourceType};
use futures::{FutureExt, future::Either, future::ready};
use kafka_protocol::{
    error::ResponseError,
    messages::{
        AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, AddPartitionsToTxnRequest,
        AddPartitionsToTxnResponse, ApiKey, EndTxnRequest, EndTxnResponse, ProducerId,
        TxnOffsetCommitRequest, TxnOffsetCommitResponse,
        add_partitions_to_txn_response::{AddPartitionsToTxnPartitionResult, AddPartitionsToTxnTopicResult},
        txn_offset_commit_request::TxnOffsetCommitRequestTopic,
        txn_offset_commit_response::{TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic},
    },
};

use super::{
    super::{
        backend::{Addition, Backend, InTransaction, ProducerIdentity, TopicInfo},
        request::Envelope,
        rights::Rights,
    },
    Call, Pending, code,
    topic_ids::TopicIds,
    topic_lookup::{Named, usable_topic},
};

pub(super) fn may_write(rights: &Rights, id: &str) -> Result<(), ResponseError> {
    let may = rights.may(Operation::Write, ResourceType::TransactionalId, id);
    may.then_some(()).ok_or(ResponseError::TransactionalIdAuthorizationFailed)
}

fn may_commit_offsets(rights: &Rights, id: &str, group: &str) -> Result<(), ResponseError> {
    may_write(rights, id)?;
    rights.may_group(Operation::Read, group).then_some(()).ok_or(ResponseError::GroupAuthorizationFailed)
}

/// Puts an error so that the client understands it: older ones do not know `PRODUCER_FENCED` (KIP-588).
pub(super) fn understood<T>(
    envelope: Envelope,
    result: Result<T, ResponseError>,
) -> Result<T, ResponseError> {
    let known_since = if envelope.api() == ApiKey::InitProducerId { 4 } else { 2 };
    match result {
        Err(ResponseError::ProducerFenced) if envelope.version < known_since => {
            Err(ResponseError::InvalidProducerEpoch)
        }
        other => other,
    }
}

/// Waits for the coordinator's response, if it was called.
fn coordinator_response<T>(
    envelope: Envelope,
    called: Result<impl Future<Output = Result<T, ResponseError>>, ResponseError>,
) -> impl Future<Output = Result<T, ResponseError>> {
    match called {
        Ok(response) => Either::Left(response.map(move |response| understood(envelope, response))),
        Err(error) => Either::Right(ready(Err(error))),
    }
}

/// As in Kafka, no partition is added if one of them cannot be.
pub(super) fn add_partitions<B: Backend>(call: &Call<B>, request: AddPartitionsToTxnRequest) -> Pending {
    let id = request.v3_and_below_transactional_id.to_string();
    let producer = ProducerIdentity {
        id: request.v3_and_below_producer_id.0,
        epoch: request.v3_and_below_producer_epoch,
    };
    let allowed = may_write(&call.rights, &id);
    let (mut attempted, mut partitions, mut topics) = (allowed, BTreeSet::new(), Vec::new());
    for topic in request.v3_and_below_topics {
        let may = |name: &str| call.rights.may_topic(Operation::Write, name);
        // A marker would be written to the partition, and clients do not write to internal topics.
        let writable = |found: Arc<TopicInfo>| {
            if found.internal { Err(ResponseError::TopicAuthorizationFailed) } else { Ok(found) }
        };
        let found = allowed
            .and_then(|()| usable_topic(call.node(), Named::Name(&topic.name), may))
            .and_then(writable);
        let mut rejections = Vec::with_capacity(topic.partitions.len());
        for index in topic.partitions {
            let rejection = match &found {
                Ok(found) => {
                    found.partition(index).is_none().then_some(ResponseError::UnknownTopicOrPartition)
                }
                Err(error) => Some(*error),
            };
            if rejection.is_some() {
                attempted = Err(ResponseError::OperationNotAttempted);
            } else {
                partitions.insert((topic.name.to_string(), index));
            }
            rejections.push((index, rejection));
        }
        topics.push((topic.name, rejections));
    }
    let added =
        attempted.map(|()| call.node().add_to_transaction(id, producer, Addition::Partitions(partitions)));
    let respond = move |added: Result<(), ResponseError>| {
        let partition = |(index, rejection): (i32, Option<ResponseError>)| {
            AddPartitionsToTxnPartitionResult::default()
                .with_partition_index(index)
                .with_partition_error_code(code(rejection.or(added.err())))
        };
        let topics = topics.into_iter().map(|(name, partitions)| {
            AddPartitionsToTxnTopicResult::default()
                .with_name(name)
                .with_results_by_partition(partitions.into_iter().map(partition).collect())
        });
        AddPartitionsToTxnResponse::default().with_results_by_topic_v3_and_below(topics.collect())
    };
    call.respond_confirmed(coordinator_response(call.envelope(), added).map(respond))
}

pub(super) fn add_offsets<B: Backend>(call: &Call<B>, request: &AddOffsetsToTxnRequest) -> Pending {
    let (id, group) = (request.transactional_id.to_string(), request.group_id.to_string());
    let producer = ProducerIdentity { id: request.producer_id.0, epoch: request.producer_epoch };
    let added = may_commit_offsets(&call.rights, &id, &group)
        .map(|()| call.node().add_to_transaction(id, producer, Addition::Offsets(group)));
    let respond =
        |added: Result<(), _>| AddOffsetsToTxnResponse::default().with_error_code(code(added.err()));
    call.respond_later(coordinator_response(call.envelope(), added).map(respond))
}

pub(super) fn commit_offsets<B: Backend>(call: &Call<B>, mut request: TxnOffsetCommitRequest) -> Pending {
    /// Topics are named by id from this version on (KIP-1319).
    const TOPIC_IDS: i16 = 6;
    if let Err(error) = may_commit_offsets(&call.rights, &request.transactional_id, &request.group_id) {
        let topics = request.topics.into_iter().map(|topic| not_committed(topic, error)).collect();
        return call.respond(&TxnOffsetCommitResponse::default().with_topics(topics));
    }
    let (metadata, mut ids) = (Arc::clone(&call.session.node), TopicIds::new(call.version() >= TOPIC_IDS));
    let unknown = request.topics.extract_if(.., |topic| !ids.resolve(&*metadata, &mut topic.name));
    let unknown: Vec<_> = unknown.map(|topic| not_committed(topic, ResponseError::UnknownTopicId)).collect();
    let rejected;
    (request.topics, rejected) =
        call.rights.divide(Operation::Read, ResourceType::Topic, request.topics, |topic| &topic.name);
    let rejected =
        rejected.into_iter().map(|topic| not_committed(topic, ResponseError::TopicAuthorizationFailed));
    let respond = move |mut response: TxnOffsetCommitResponse| {
        response.topics.extend(rejected);
        for topic in &mut response.topics {
            if !ids.restore(&*metadata, &mut topic.name) {
                for partition in &mut topic.partitions {
                    partition.error_code = ResponseError::UnknownTopicId.code();
                }
            }
        }
        response.topics.extend(unknown);
        response
    };
    call.respond_confirmed(call.forward(request).map(respond))
}

fn not_committed(topic: TxnOffsetCommitRequestTopic, error: ResponseError) -> TxnOffsetCommitResponseTopic {
    let rejected = TxnOffsetCommitResponsePartition::default().with_error_code(error.code());
    let partitions = topic
        .partitions
        .iter()
        .map(|requested| rejected.clone().with_partition_index(requested.partition_index));
    TxnOffsetCommitResponseTopic::default().with_partitions(partitions.collect()).with_name(topic.name)
}

pub(super) fn end<B: Backend>(call: &Call<B>, request: &EndTxnRequest) -> Pending {
    /// The producer speaks `transaction.version` 2 from this version on.
    const TRANSACTIONS_2: i16 = 5;
    let is_version_2 = call.version() >= TRANSACTIONS_2;
    let transaction = InTransaction { id: request.transactional_id.as_str().into(), is_version_2 };
    let producer = ProducerIdentity { id: request.producer_id.0, epoch: request.producer_epoch };
    let ended = may_write(&call.rights, &transaction.id)
        .map(|()| call.node().end_transaction(transaction, producer, request.committed));
    let respond = move |ended: Result<ProducerIdentity, ResponseError>| match ended {
        Ok(next) if is_version_2 => {
            EndTxnResponse::default().with_producer_id(ProducerId(next.id)).with_producer_epoch(next.epoch)
        }
        other => EndTxnResponse::default().with_error_code(code(other.err())),
    };
    call.respond_later(coordinator_response(call.envelope(), ended).map(respond))
}
