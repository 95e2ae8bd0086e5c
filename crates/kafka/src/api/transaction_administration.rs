//! The requests of `kafka-transactions`: `ListTransactions`, `DescribeTransactions`, `DescribeProducers` and
//! `WriteTxnMarkers` (KIP-664).
//!
//! Must never: let a client commit by a marker. Only a coordinator knows all partitions of a transaction.

use std::{
    collections::{BTreeMap, HashSet},
    sync::Arc,
};

use chronik_acl::{Operation, ResourceType};
use chronik_util::concurrently;
use chronik_util::now_ms;
use futures::{StreamExt, future::ready, stream};
use kafka_protocol::{
    error::ResponseError,
    messages::{
        DescribeProducersRequest, DescribeProducersResponse, DescribeTransactionsRequest,
        DescribeTransactionsResponse, ListTransactionsRequest, ListTransactionsResponse, ProducerId,
        TopicName, TransactionalId, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
        describe_producers_response::{PartitionResponse, ProducerState, TopicResponse},
        describe_transactions_response::{TopicData, TransactionState},
        list_transactions_response,
        write_txn_markers_response::{
            WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
        },
    },
};
use regex_lite::{Regex, RegexBuilder};
use tokio::sync::Semaphore;

use super::{
    super::{
        backend::{Backend, ProducerIdentity, ProducerInfo, TransactionInfo},
        rights::Rights,
    },
    CONCURRENT_CONFIRMATIONS, Call, Pending, code, each_once, text,
    topic_lookup::check_name,
};

/// The states that Kafka has names for.
const STATES: [&str; 8] = [
    "Empty",
    "Ongoing",
    "PrepareCommit",
    "PrepareAbort",
    "CompleteCommit",
    "CompleteAbort",
    "Dead",
    "PrepareEpochFence",
];
/// The most bytes that a compiled pattern for transactional ids may take.
const PATTERN_BYTES: usize = 64 << 10;
/// What a compiled pattern may take however many ids there are: about 250 characters.
const MIN_PATTERN_BYTES: usize = 8 << 10;
/// The limit of the compiled pattern's bytes times the bytes of all ids.
const MATCHING_WORK: usize = 1 << 32;

/// A list of all ids may be as large as all that the coordinator keeps, so there is one at a time.
static LISTING: Semaphore = Semaphore::const_new(1);

pub(super) fn list<B: Backend>(call: &Call<B>, request: ListTransactionsRequest) -> Pending {
    let rights = call.rights.clone();
    let node = Arc::clone(&call.session.node);
    call.respond_later(async move {
        let _listing = LISTING.acquire().await;
        let all = node.list_transactions().await;
        let reject = |error: ResponseError| ListTransactionsResponse::default().with_error_code(error.code());
        all.and_then(|all| select(&rights, request, all)).unwrap_or_else(reject)
    })
}

fn select(
    rights: &Rights,
    request: ListTransactionsRequest,
    all: Vec<TransactionInfo>,
) -> Result<ListTransactionsResponse, ResponseError> {
    let pattern = request.transactional_id_pattern.as_deref().filter(|pattern| !pattern.is_empty());
    let compile = |pattern| whole(pattern, all.iter().map(|one| one.id.len()).sum());
    let pattern =
        pattern.map(|pattern| compile(pattern).ok_or(ResponseError::InvalidRegularExpression)).transpose()?;
    let states: HashSet<&str> = request.state_filters.iter().map(|state| &**state).collect();
    let producers: HashSet<ProducerId> = request.producer_id_filters.into_iter().collect();
    let now_ms = now_ms();
    let is_wanted = |one: &TransactionInfo| {
        (states.is_empty() || states.contains(&*one.state))
            && (producers.is_empty() || producers.contains(&ProducerId(one.producer.id)))
            && (request.duration_filter < 0
                || now_ms.saturating_sub(one.started_ms) > request.duration_filter)
            && rights.could(Operation::Describe, ResourceType::TransactionalId, &one.id)
            && pattern.as_ref().is_none_or(|pattern| pattern.is_match(&one.id))
    };
    let listed = all.into_iter().filter(is_wanted).map(|one| {
        list_transactions_response::TransactionState::default()
            .with_transactional_id(TransactionalId(text(one.id)))
            .with_producer_id(ProducerId(one.producer.id))
            .with_transaction_state(text(one.state))
    });
    let unknown = request.state_filters.iter().filter(|state| !STATES.contains(&state.as_str())).cloned();
    Ok(ListTransactionsResponse::default()
        .with_transaction_states(listed.collect())
        .with_unknown_state_filters(unknown.collect()))
}

/// Compiles a pattern that has to match an id as a whole (KIP-1152). Matching takes time in proportion to the
/// compiled pattern times the bytes of all ids, so a node with many ids accepts only small patterns.
fn whole(pattern: &str, id_bytes: usize) -> Option<Regex> {
    let size = (MATCHING_WORK / id_bytes.max(1)).clamp(MIN_PATTERN_BYTES, PATTERN_BYTES);
    RegexBuilder::new(&format!("^(?:{pattern})$")).size_limit(size).build().ok()
}

pub(super) fn describe<B: Backend>(call: &Call<B>, request: DescribeTransactionsRequest) -> Pending {
    let rights = call.rights.clone();
    let node = Arc::clone(&call.session.node);
    call.respond_later(async move {
        let (node, rights) = (&node, &rights);
        let describe = |id: TransactionalId| async move {
            let found = if rights.may(Operation::Describe, ResourceType::TransactionalId, &id) {
                node.describe_transaction(id.to_string()).await
            } else {
                Err(ResponseError::TransactionalIdAuthorizationFailed)
            };
            let state = match found {
                Ok(found) => described(rights, found),
                Err(error) => TransactionState::default().with_error_code(error.code()),
            };
            state.with_transactional_id(id)
        };
        let states = stream::iter(each_once(request.transactional_ids, Clone::clone)).map(describe);
        DescribeTransactionsResponse::default()
            .with_transaction_states(states.buffered(CONCURRENT_CONFIRMATIONS).collect().await)
    })
}

fn described(rights: &Rights, found: TransactionInfo) -> TransactionState {
    let mut topics: BTreeMap<String, Vec<i32>> = BTreeMap::new();
    for (topic, index) in found.partitions {
        topics.entry(topic).or_default().push(index);
    }
    topics.retain(|topic, _| rights.could_topic(Operation::Describe, topic));
    let topic = |(name, partitions)| {
        TopicData::default().with_topic(TopicName(text(name))).with_partitions(partitions)
    };
    TransactionState::default()
        .with_transaction_state(text(found.state))
        .with_transaction_timeout_ms(found.timeout_ms)
        .with_transaction_start_time_ms(found.started_ms)
        .with_producer_id(ProducerId(found.producer.id))
        .with_producer_epoch(found.producer.epoch)
        .with_topics(topics.into_iter().map(topic).collect())
}

pub(super) fn describe_producers<B: Backend>(call: &Call<B>, request: DescribeProducersRequest) -> Pending {
    let state = |known: ProducerInfo| {
        ProducerState::default()
            .with_producer_id(ProducerId(known.producer.id))
            .with_producer_epoch(known.producer.epoch.into())
            .with_last_sequence(known.last_sequence)
            .with_last_timestamp(known.last_timestamp)
            .with_coordinator_epoch(known.coordinator_epoch)
            .with_current_txn_start_offset(known.open_since)
    };
    let topics = each_once(request.topics, |topic| topic.name.clone()).into_iter().map(|topic| {
        let allowed = check_name(&topic.name).map_err(|failure| failure.error).and_then(|()| {
            let may = call.rights.may_topic(Operation::Read, &topic.name);
            may.then_some(()).ok_or(ResponseError::TopicAuthorizationFailed)
        });
        let partitions = each_once(topic.partition_indexes, |index| *index).into_iter().map(|index| {
            let partition = PartitionResponse::default().with_partition_index(index);
            match allowed.and_then(|()| call.node().describe_producers(&topic.name, index)) {
                Ok(producers) => partition.with_active_producers(producers.into_iter().map(state).collect()),
                Err(error) => partition.with_error_code(error.code()),
            }
        });
        TopicResponse::default().with_partitions(partitions.collect()).with_name(topic.name)
    });
    let response = DescribeProducersResponse::default().with_topics(topics.collect());
    call.respond_confirmed(ready(response))
}

pub(super) fn write_markers<B: Backend>(call: &Call<B>, request: WriteTxnMarkersRequest) -> Pending {
    let may =
        call.rights.could_cluster(Operation::Alter) || call.rights.may_cluster(Operation::ClusterAction);
    let (node, by) = (Arc::clone(&call.session.node), call.identity());
    call.respond_later(async move {
        let mut aborts = Vec::new();
        for marker in &request.markers {
            let producer = ProducerIdentity { id: marker.producer_id.0, epoch: marker.producer_epoch };
            for topic in &marker.topics {
                let found = node.topic(&topic.name);
                aborts.extend(topic.partition_indexes.iter().map(|index| {
                    match found.as_ref().filter(|found| found.partition(*index).is_some()) {
                        _ if !may => Err(ResponseError::ClusterAuthorizationFailed),
                        None => Err(ResponseError::UnknownTopicOrPartition),
                        Some(_) if marker.transaction_result => Err(ResponseError::InvalidRequest),
                        Some(found) => Ok((Arc::clone(found), *index, producer)),
                    }
                }));
            }
        }
        let (node, by) = (&node, &by);
        let results = concurrently(aborts, |abort| async move {
            let (topic, index, producer) = abort?;
            node.abort_transaction(by.clone(), (topic.name.clone(), index), producer).await
        });
        let mut codes = results.await.into_iter().map(|result| code(result.err()));
        let markers = request.markers.into_iter().map(|marker| {
            let topics = marker.topics.into_iter().map(|topic| {
                let partitions = topic.partition_indexes.into_iter().zip(&mut codes).map(|(index, code)| {
                    WritableTxnMarkerPartitionResult::default()
                        .with_partition_index(index)
                        .with_error_code(code)
                });
                WritableTxnMarkerTopicResult::default()
                    .with_name(topic.name)
                    .with_partitions(partitions.collect())
            });
            WritableTxnMarkerResult::default()
                .with_producer_id(marker.producer_id)
                .with_topics(topics.collect())
        });
        WriteTxnMarkersResponse::default().with_markers(markers.collect())
    })
}
