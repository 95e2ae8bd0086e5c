//! The clients of the [liveness check](crate::liveness). Each repeats one kind of operation, and retries it
//! until it succeeds.

mod client;
pub mod operator;
mod progress;

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use chronik_admin_types::v1::{AlterTopicRequest, DeleteTopicRequest};
use chronik_broker::Node;
use chronik_kafka::Backend;
use chronik_kafka::backend::{
    GroupApi, InTransaction, NewTopic, ProduceOptions, ProducerIdentity, ReadRequest, TransactionApi,
};
use chronik_log::{BatchBuilder, ProducerEpoch, batches};
use kafka_protocol::error::ResponseError;
use rand::RngExt;
use tokio::time::sleep;

use self::client::BACKOFF;
pub use self::client::{Client, Role};
pub use self::progress::Progress;
use super::consumer::read_request;
use super::offsets::{self, commit_request, fetch_request};
use super::session::{Connection, PATIENCE, Session, produce_batch};
use super::transactions::producer::offset_request;
use super::{Clients, table};
use crate::cluster::Cluster;
use crate::commands::Commands;
use crate::machine::Machine;

/// The longest time that an operation may take.
const BOUND: Duration = Duration::from_secs(5);
/// The longest time until an acknowledged record can be read from its copy in a linked cluster.
pub const COPY_BOUND: Duration = Duration::from_secs(10);
/// The same while a node of the source is silent. The link is a Kafka client there: a fetch and then a Metadata
/// request may each take its request timeout of 10 s.
pub const SILENT_COPY_BOUND: Duration = Duration::from_secs(25);
/// The number of partitions of the probes' topic.
pub const PARTITIONS: i32 = 3;
/// The topic that is created and deleted again and again, and the pause in between.
const NEW_TOPIC: &str = "new";
const NEW_TOPIC_PAUSE: Duration = Duration::from_secs(1);
/// `transaction.timeout.ms`.
const TRANSACTION_TIMEOUT_MS: i32 = 60_000;

/// The topic of a cluster's probes. Their group and their transactional id have its name.
#[derive(Clone)]
pub struct Topic {
    pub name: &'static str,
    /// The offset after the last acknowledged record of each partition.
    ends: Arc<[AtomicI64; PARTITIONS as usize]>,
}

impl Topic {
    pub fn new(name: &'static str) -> Self {
        Self { name, ends: Arc::default() }
    }

    fn end(&self, partition: i32) -> &AtomicI64 {
        &self.ends[partition as usize]
    }
}

impl Clients {
    /// Starts the probes of a cluster.
    pub fn start_probes(&self, cluster: &mut Cluster, topic: &Topic) {
        self.keep(create_topic(self.session_in(cluster, "operator".into()), topic.name));
        if cluster.machines.values().any(Machine::has_second_volume) {
            self.keep(replay(self.probe(cluster, topic, "replay")));
        }
        let mut probe = |kind: &str| self.probe(cluster, topic, kind);
        for partition in 0..PARTITIONS {
            self.keep(produce(probe(&format!("produce-{partition}")), topic.clone(), partition));
            self.keep(fetch(probe(&format!("fetch-{partition}")), topic.clone(), partition));
        }
        self.keep(commit(probe("commit")));
        self.keep(transact(probe("transaction")));
        self.keep(change_metadata(probe("metadata")));
        self.keep(use_new_topics(probe("new-topic")));
    }

    /// Starts only the probes that produce.
    pub fn start_produce_probes(&self, cluster: &mut Cluster, topic: &Topic) {
        self.keep(create_topic(self.session_in(cluster, "operator".into()), topic.name));
        for partition in 0..PARTITIONS {
            self.keep(produce(
                self.probe(cluster, topic, &format!("produce-{partition}")),
                topic.clone(),
                partition,
            ));
        }
    }

    /// Links `target` to the topic of `source`, and starts the probes that read the copy.
    pub fn start_copy_probes(&self, source: &Cluster, target: &mut Cluster, topic: &Topic) {
        let address = |id| source.network.dns().address(id, 9092).to_string();
        let bootstrap = source.members().into_iter().map(address).collect();
        self.keep(operator::create_link(self.operator_of(target, topic), bootstrap));
        for partition in 0..PARTITIONS {
            let client = self.probe(target, topic, &format!("copy-{partition}"));
            self.progress.mark_as_copy(&client.session);
            self.keep(fetch(client, topic.clone(), partition));
        }
    }

    /// A client whose operations have no bound.
    pub fn operator_of(&self, cluster: &mut Cluster, topic: &Topic) -> Client {
        let session = self.session_in(cluster, format!("{}-operator", topic.name));
        Client::new(session, topic.name, Progress::default())
    }

    fn probe(&self, cluster: &mut Cluster, topic: &Topic, kind: &str) -> Client {
        let session = self.session_in(cluster, format!("{}-{kind}", topic.name));
        self.progress.register(&session, BOUND);
        Client::new(session, topic.name, self.progress.clone())
    }
}

impl Client {
    fn begin(&self) {
        self.progress.begin(&self.session);
    }

    async fn complete_and_rest(&mut self) {
        self.progress.complete(&self.session);
        self.session.rest().await;
    }

    /// Appends one record, and returns its offset.
    async fn append(
        &mut self,
        partition: i32,
        mut batch: BatchBuilder,
        transaction: Option<InTransaction>,
    ) -> i64 {
        batch.push(crate::system::date_ms(), None, Some(b"probe"));
        let (name, batch): (_, Bytes) = (self.name, batch.finish().unwrap_or_default());
        let options = ProduceOptions { acks: -1, timeout: PATIENCE, transaction: transaction.map(Arc::new) };
        let request = move |node: Node, connection: Connection, _| async move {
            let topic = node.topic(name).ok_or(ResponseError::UnknownTopicOrPartition)?;
            produce_batch(&node, &connection, topic, partition, batch, options).await.result
        };
        self.retry(Role::PartitionLeader(partition), request).await.base_offset
    }
}

async fn create_topic(mut session: Session, name: &'static str) {
    while session.topic(name).await.is_none() {
        table::create(&mut session, name, PARTITIONS, &[]).await;
        session.rest().await;
    }
}

async fn produce(mut client: Client, topic: Topic, partition: i32) {
    loop {
        client.begin();
        let offset = client.append(partition, BatchBuilder::new(), None).await;
        topic.end(partition).store(offset + 1, Ordering::Relaxed);
        client.complete_and_rest().await;
    }
}

/// Reads all that was acknowledged. With `read_committed`, that takes the markers of transactions too.
async fn fetch(mut client: Client, topic: Topic, partition: i32) {
    let (name, mut position) = (topic.name, 0);
    loop {
        let end = topic.end(partition).load(Ordering::Relaxed);
        if end <= position {
            sleep(BACKOFF).await;
            continue;
        }
        client.begin();
        while position < end {
            let request = move |node: Node, _, current_leader_epoch| async move {
                let topic = node.topic(name).ok_or(ResponseError::UnknownTopicOrPartition)?;
                let request = read_request(partition, position, 1 << 20);
                let read = node
                    .read(topic, ReadRequest { read_committed: true, current_leader_epoch, ..request })
                    .await;
                read.error.map_or(Ok(read.records.concat()), Err)
            };
            let bytes = client.retry(Role::PartitionLeader(partition), request).await;
            match batches(&bytes).flatten().last() {
                Some((last, _)) => position = last.base_offset + i64::from(last.last_offset_delta) + 1,
                None => sleep(BACKOFF).await,
            }
        }
        client.complete_and_rest().await;
    }
}

/// Reads the oldest record of each partition in turn, which may be in a segment.
async fn replay(mut client: Client) {
    let name = client.name;
    for partition in (0..PARTITIONS).cycle() {
        client.begin();
        let request = move |node: Node, _, current_leader_epoch| async move {
            let topic = node.topic(name).ok_or(ResponseError::UnknownTopicOrPartition)?;
            let request = ReadRequest { current_leader_epoch, ..read_request(partition, 0, 1) };
            node.read(topic, request).await.error.map_or(Ok(()), Err)
        };
        client.retry(Role::PartitionLeader(partition), request).await;
        client.complete_and_rest().await;
    }
}

/// Commits an offset, and fetches it.
async fn commit(mut client: Client) {
    for offset in 0..=i64::MAX {
        client.begin();
        let (name, sender) = (client.name, offsets::client(&client.session, 7));
        let request = move |node: Node, _, _| async move {
            let request = commit_request(name, name, 1, offset).with_generation_id_or_member_epoch(-1);
            result_of(
                node.call_coordinator(sender.clone(), request).await.topics[0].partitions[0].error_code,
            )?;
            result_of(node.call_coordinator(sender, fetch_request(name, name, 1)).await.error_code)
        };
        client.retry(Role::GroupCoordinator, request).await;
        client.complete_and_rest().await;
    }
}

/// Commits a transaction with a record and an offset. Some begin with `InitProducerId`.
async fn transact(mut client: Client) {
    let (name, mut identity) = (client.name, None);
    for offset in 0..=i64::MAX {
        client.begin();
        let init = move |node: Node, _, _| async move {
            node.init_transactions(name.to_owned(), None, TRANSACTION_TIMEOUT_MS).await
        };
        let me: ProducerIdentity = match identity.filter(|_| client.session.random.random_ratio(4, 5)) {
            Some(known) => known,
            None => client.retry(Role::TransactionCoordinator, init).await,
        };
        let transaction = InTransaction { id: name.into(), is_version_2: true };
        let partition = client.session.random.random_range(0..PARTITIONS);
        let batch = BatchBuilder::transactional(ProducerEpoch { id: me.id, epoch: me.epoch }, 0);
        client.append(partition, batch, Some(transaction.clone())).await;
        let (sender, request) = (offsets::client(&client.session, 5), offset_request(name, name, me, offset));
        let commit = move |node: Node, _, _| async move {
            result_of(node.call_coordinator(sender, request).await.topics[0].partitions[0].error_code)
        };
        client.retry(Role::GroupCoordinator, commit).await;
        let end = move |node: Node, _, _| async move { node.end_transaction(transaction, me, true).await };
        identity = Some(client.retry(Role::TransactionCoordinator, end).await);
        client.complete_and_rest().await;
    }
}

/// Gives a setting of the topic a new value.
async fn change_metadata(mut client: Client) {
    for bytes in 1_000_000..=i32::MAX {
        client.begin();
        let config = [("max.message.bytes".to_owned(), Some(bytes.to_string()))].into();
        let (name, request) = (client.name, AlterTopicRequest { config, ..AlterTopicRequest::default() });
        let alter = move |node: Node, _, _| async move { node.alter_topic(name.to_owned(), request).await };
        client.retry(Role::MetadataLeader, alter).await;
        client.complete_and_rest().await;
    }
}

/// Creates a topic, writes to it and deletes it. Its first election may have a faulty candidate.
async fn use_new_topics(mut client: Client) {
    client.name = NEW_TOPIC;
    let by = client.session.identity();
    let create = move |node: Node, _, _| async move {
        let (name, assignments, configs) = (NEW_TOPIC.to_owned(), Vec::new(), Vec::new());
        let topic = NewTopic { name, partitions: Some(1), replication_factor: None, assignments, configs };
        let failure = node.create_topics(by, vec![topic], false, PATIENCE).await.remove(0).err();
        failure.filter(|it| it.error != ResponseError::TopicAlreadyExists).map_or(Ok(()), Err)
    };
    let delete = |node: Node, _, _| async move {
        let request = DeleteTopicRequest { for_good: true, ..DeleteTopicRequest::default() };
        let problem = node.delete_topic(NEW_TOPIC.to_owned(), request).await.err();
        problem.filter(|it| it.status != 404).map_or(Ok(()), Err)
    };
    loop {
        client.begin();
        client.retry(Role::MetadataLeader, create.clone()).await;
        client.complete_and_rest().await;
        client.begin();
        client.append(0, BatchBuilder::new(), None).await;
        client.complete_and_rest().await;
        client.begin();
        client.retry(Role::MetadataLeader, delete).await;
        client.complete_and_rest().await;
        sleep(NEW_TOPIC_PAUSE).await;
    }
}

fn result_of(code: i16) -> Result<(), ResponseError> {
    ResponseError::try_from_code(code).map_or(Ok(()), Err)
}
