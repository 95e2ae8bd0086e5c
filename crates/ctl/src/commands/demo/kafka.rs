//! The few Kafka requests that the demonstration's load needs.

use std::time::Duration;

use bytes::Bytes;
use chronik_client::{Caller, checked};
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{
    BrokerId, CreateTopicsRequest, FetchRequest, InitProducerIdRequest, MetadataRequest, ProduceRequest,
    ProducerId, TopicName,
};
use kafka_protocol::protocol::StrBytes;

/// The topic of the demonstration.
const TOPIC: &str = "demo";
/// How long a leader may wait for the other replicas. This is less than a node has to answer, because an
/// error from the leader says more than no response.
const TIMEOUT_MS: i32 = 3000;
const FETCH_BYTES: i32 = 8 << 20;
/// The largest response is that to a fetch, plus a margin for its headers.
const CALLER: Caller = Caller {
    client_id: "chronikctl demo",
    patience: Duration::from_secs(5),
    max_response_bytes: 2 * FETCH_BYTES as usize,
};

/// Why a request was not answered as it should have been.
pub type Failure = String;

fn topic() -> TopicName {
    TopicName(StrBytes::from_static_str(TOPIC))
}

/// A connection to a node.
pub struct Connection(chronik_client::Connection);

impl Connection {
    pub async fn open(address: &str) -> Result<Self, Failure> {
        let opened = chronik_client::Connection::open(address, CALLER).await;
        Ok(Self(opened.map_err(|failure| format!("{address}: {failure}"))?))
    }

    /// Creates the topic. A topic that exists is no failure, because an earlier response may have been lost.
    pub async fn create_topic(&mut self, partitions: i32) -> Result<(), Failure> {
        let topic = CreatableTopic::default()
            .with_name(topic())
            .with_num_partitions(partitions)
            .with_replication_factor(3);
        let request = CreateTopicsRequest::default().with_topics(vec![topic]).with_timeout_ms(TIMEOUT_MS);
        let response = self.0.call(5, &request).await?;
        let code = response.topics.first().map_or(0, |topic| topic.error_code);
        if code == ResponseError::TopicAlreadyExists.code() { Ok(()) } else { Ok(checked(code)?) }
    }

    /// Returns the address of each partition's leader, by the partition's number. Partitions without a leader are left
    /// out.
    pub async fn leaders(&mut self) -> Result<Vec<(i32, String)>, Failure> {
        let wanted = MetadataRequestTopic::default().with_name(Some(topic()));
        let request =
            MetadataRequest::default().with_topics(Some(vec![wanted])).with_allow_auto_topic_creation(false);
        let response = self.0.call(9, &request).await?;
        let address = |id: BrokerId| {
            let broker = response.brokers.iter().find(|broker| broker.node_id == id)?;
            Some(format!("{}:{}", broker.host.as_str(), broker.port))
        };
        let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
        Ok(partitions.filter_map(|p| Some((p.partition_index, address(p.leader_id)?))).collect())
    }

    /// Returns a producer id, by which the nodes recognise batches that are sent again.
    pub async fn producer_id(&mut self) -> Result<i64, Failure> {
        let request = InitProducerIdRequest::default()
            .with_transactional_id(None)
            .with_producer_id(ProducerId(-1))
            .with_producer_epoch(-1);
        let response = self.0.call(4, &request).await?;
        checked(response.error_code)?;
        Ok(response.producer_id.0)
    }

    /// Writes a batch, and waits until it is acknowledged with acks=all.
    pub async fn produce(&mut self, partition: i32, batch: Bytes) -> Result<(), Failure> {
        let data = PartitionProduceData::default().with_index(partition).with_records(Some(batch));
        let data = TopicProduceData::default().with_name(topic()).with_partition_data(vec![data]);
        let request =
            ProduceRequest::default().with_acks(-1).with_timeout_ms(TIMEOUT_MS).with_topic_data(vec![data]);
        let response = self.0.call(9, &request).await?;
        let partition = response.responses.first().and_then(|topic| topic.partition_responses.first());
        Ok(checked(partition.ok_or("the response contains no partition")?.error_code)?)
    }

    /// Returns the batches from an offset on, as many as fit into a response, and the high watermark.
    pub async fn fetch(&mut self, partition: i32, offset: i64) -> Result<(Bytes, i64), Failure> {
        let wanted = FetchPartition::default()
            .with_partition(partition)
            .with_fetch_offset(offset)
            .with_partition_max_bytes(FETCH_BYTES);
        let wanted = FetchTopic::default().with_topic(topic()).with_partitions(vec![wanted]);
        let request = FetchRequest::default()
            .with_replica_id(BrokerId(-1))
            .with_min_bytes(0)
            .with_max_bytes(FETCH_BYTES)
            .with_topics(vec![wanted]);
        let response = self.0.call(11, &request).await?;
        checked(response.error_code)?;
        let data = response.responses.into_iter().flat_map(|topic| topic.partitions).next();
        let data = data.ok_or("the response contains no partition")?;
        checked(data.error_code)?;
        Ok((data.records.unwrap_or_default(), data.high_watermark))
    }
}
