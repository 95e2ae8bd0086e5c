//! Topics, producers and fetches.

use chronik_log::{BatchBuilder, ProducerEpoch};
use kafka_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_protocol::messages::{
    CreateTopicsRequest, DeleteTopicsRequest, EndTxnRequest, FetchRequest, GroupId, InitProducerIdRequest,
    ListOffsetsRequest, ProduceRequest, ProducerId, TopicName, TransactionalId, TxnOffsetCommitRequest,
};

use super::client::Client;
use super::client::Recipient::{AnyNode, GroupCoordinator, Leader, TransactionCoordinator};
use crate::clients::offsets::text;
use crate::system;

const TIMEOUT_MS: i32 = 10_000;
const EARLIEST: i64 = -2;

pub async fn create_topic(client: &mut Client, topic: &str, settings: &[(&str, &str)]) -> Result<(), String> {
    let config = |(name, value): &(&str, &str)| {
        CreatableTopicConfig::default().with_name(text(name)).with_value(Some(text(value)))
    };
    let topic = CreatableTopic::default()
        .with_name(TopicName(text(topic)))
        .with_num_partitions(1)
        .with_replication_factor(3)
        .with_configs(settings.iter().map(config).collect());
    let request = CreateTopicsRequest::default().with_topics(vec![topic]).with_timeout_ms(TIMEOUT_MS);
    client.call(AnyNode, 7, &request, |it| it.topics[0].error_code).await.map(drop)
}

pub async fn delete_topic(client: &mut Client, topic: &str) -> Result<(), String> {
    let request = DeleteTopicsRequest::default()
        .with_topic_names(vec![TopicName(text(topic))])
        .with_timeout_ms(TIMEOUT_MS);
    client.call(AnyNode, 5, &request, |it| it.responses[0].error_code).await.map(drop)
}

/// Writes as a new idempotent producer.
pub async fn produce(mut client: Client, topic: &str) -> Result<(), String> {
    let producer = init_producer(&mut client, None).await?;
    write(&mut client, topic, None, BatchBuilder::idempotent(producer, 0)).await
}

/// Writes records and an offset under a new transactional id. Without an outcome, the transaction times out.
pub async fn transact(mut client: Client, topic: &str, commits: Option<bool>) -> Result<(), String> {
    let id = client.id.clone();
    let producer = init_producer(&mut client, Some(&id)).await?;
    write(&mut client, topic, Some(&id), BatchBuilder::transactional(producer, 0)).await?;
    let offsets = TxnOffsetCommitRequestTopic::default()
        .with_name(TopicName(text(topic)))
        .with_partitions(vec![TxnOffsetCommitRequestPartition::default()]);
    let request = TxnOffsetCommitRequest::default()
        .with_transactional_id(TransactionalId(text(&id)))
        .with_group_id(GroupId(text(&id)))
        .with_producer_id(ProducerId(producer.id))
        .with_producer_epoch(producer.epoch)
        .with_topics(vec![offsets]);
    client.call(GroupCoordinator(&id), 5, &request, |it| it.topics[0].partitions[0].error_code).await?;
    let Some(commits) = commits else { return Ok(()) };
    let request = EndTxnRequest::default()
        .with_transactional_id(request.transactional_id)
        .with_producer_id(request.producer_id)
        .with_producer_epoch(producer.epoch)
        .with_committed(commits);
    client.call(TransactionCoordinator(&id), 5, &request, |it| it.error_code).await.map(drop)
}

async fn init_producer(client: &mut Client, id: Option<&str>) -> Result<ProducerEpoch, String> {
    let request = InitProducerIdRequest::default()
        .with_transactional_id(id.map(|id| TransactionalId(text(id))))
        .with_transaction_timeout_ms(60_000);
    let response =
        client.call(id.map_or(AnyNode, TransactionCoordinator), 5, &request, |it| it.error_code).await?;
    Ok(ProducerEpoch { id: response.producer_id.0, epoch: response.producer_epoch })
}

/// Writes a new key, and its tombstone.
async fn write(
    client: &mut Client,
    topic: &str,
    transactional_id: Option<&str>,
    mut batch: BatchBuilder,
) -> Result<(), String> {
    for value in [Some(&[b'v'; 200][..]), None] {
        batch.push(system::date_ms(), Some(client.id.as_bytes()), value);
    }
    let data = TopicProduceData::default()
        .with_name(TopicName(text(topic)))
        .with_partition_data(vec![PartitionProduceData::default().with_records(batch.finish())]);
    let request = ProduceRequest::default()
        .with_transactional_id(transactional_id.map(|id| TransactionalId(text(id))))
        .with_acks(-1)
        .with_timeout_ms(TIMEOUT_MS)
        .with_topic_data(vec![data]);
    client
        .call(Leader(topic), 12, &request, |it| it.responses[0].partition_responses[0].error_code)
        .await
        .map(drop)
}

/// Reads a topic from its start, in a fetch session that is never closed.
pub async fn fetch(mut client: Client, topic: &str) -> Result<(), String> {
    let start = ListOffsetsTopic::default()
        .with_name(TopicName(text(topic)))
        .with_partitions(vec![ListOffsetsPartition::default().with_timestamp(EARLIEST)]);
    let request = ListOffsetsRequest::default().with_replica_id((-1).into()).with_topics(vec![start]);
    let listed = client.call(Leader(topic), 7, &request, |it| it.topics[0].partitions[0].error_code).await?;
    let partition = FetchPartition::default()
        .with_fetch_offset(listed.topics[0].partitions[0].offset)
        .with_partition_max_bytes(1 << 20);
    let wanted = FetchTopic::default().with_topic(TopicName(text(topic))).with_partitions(vec![partition]);
    let request = FetchRequest::default()
        .with_session_epoch(0)
        .with_max_wait_ms(200)
        .with_min_bytes(1 << 20)
        .with_topics(vec![wanted]);
    let response =
        client.call(Leader(topic), 12, &request, |it| it.responses[0].partitions[0].error_code).await?;
    if response.session_id == 0 { Err(format!("{} got no fetch session", client.id)) } else { Ok(()) }
}
