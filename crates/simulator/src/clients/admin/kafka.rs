//! The content that only Kafka clients can create. Each function returns `None` if it must be called again.

use std::sync::Arc;
use std::time::Duration;

use chronik_broker::Node;
use chronik_kafka::backend::{Coordinated, InTransaction, ProduceOptions, TransactionApi};
use chronik_kafka::share_messages::{ShareAcknowledge, ShareFetch};
use chronik_log::{BatchBuilder, ProducerEpoch};
use kafka_protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use kafka_protocol::messages::share_acknowledge_request::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch,
};
use kafka_protocol::messages::share_fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::{
    ConsumerGroupHeartbeatRequest, GroupId, ShareAcknowledgeRequest, ShareFetchRequest,
    ShareGroupHeartbeatRequest, TopicName,
};
use tokio::time::sleep;

use super::super::offsets::{call_coordinator, coordinator_of};
use super::super::session::{Session, produce_batch};
use super::super::shares::Acknowledgement::{Accept, Reject, Release};
use super::super::shares::wire::Wire;
use super::super::shares::{Acknowledgement, admin};

const MEMBER: &str = "member";
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);
const TRANSACTION_TIMEOUT_MS: i32 = 900_000;
/// The outcomes of a partition's first records. The member releases all others.
const OUTCOMES: [Acknowledgement; 6] = [Accept, Accept, Reject, Reject, Release, Accept];

/// Keeps a member in a group of the consumer protocol. It takes its partitions, and commits nothing.
pub async fn stay_in_group(mut session: Session, group: &'static str, topic: &'static str) {
    let mut request = ConsumerGroupHeartbeatRequest::default()
        .with_group_id(GroupId(group.into()))
        .with_member_id(MEMBER.into())
        .with_rebalance_timeout_ms(60_000)
        .with_subscribed_topic_names(Some(vec![TopicName(topic.into())]))
        .with_topic_partitions(Some(Vec::new()));
    loop {
        let heartbeat = call_coordinator(&mut session, group, 1, request.clone());
        let response = tokio::time::timeout(HEARTBEAT_INTERVAL * 3, heartbeat).await.ok().flatten();
        if let Some(response) = response.filter(|it| it.error_code == 0) {
            request.member_epoch = response.member_epoch;
            if let Some(assignment) = response.assignment {
                let owned = assignment.topic_partitions.into_iter().map(|it| {
                    TopicPartitions::default().with_topic_id(it.topic_id).with_partitions(it.partitions)
                });
                request.topic_partitions = Some(owned.collect());
            }
        }
        sleep(HEARTBEAT_INTERVAL).await;
    }
}

/// Consumes a topic in a share group, and leaves finished, discarded and released records in each partition.
pub async fn share(session: &mut Session, group: &'static str, topic: &'static str) -> Option<()> {
    admin::set(session, group, vec![("share.auto.offset.reset", "earliest".into())]).await?;
    let mut heartbeat = ShareGroupHeartbeatRequest::default()
        .with_group_id(GroupId(group.into()))
        .with_member_id(MEMBER.into())
        .with_subscribed_topic_names(Some(vec![TopicName(topic.into())]));
    let mut coordinator = Wire::to_coordinator(session, group).await?;
    loop {
        let response = coordinator.call(1, &heartbeat).await.filter(|it| it.error_code == 0)?;
        heartbeat.member_epoch = response.member_epoch;
        if response.assignment.is_some_and(|it| !it.topic_partitions.is_empty()) {
            break;
        }
        sleep(HEARTBEAT_INTERVAL / 10).await;
    }
    let topic = session.topic(topic).await?;
    for partition in &topic.partitions {
        let mut leader = Wire::open(&session.connect(partition.leader)?.1).await?;
        let wanted = vec![FetchPartition::default().with_partition_index(partition.index)];
        let base = ShareFetchRequest::default()
            .with_group_id(Some(GroupId(group.into())))
            .with_member_id(Some(MEMBER.into()))
            .with_max_wait_ms(2_000)
            .with_min_bytes(1)
            .with_max_bytes(1 << 20)
            .with_max_records(500)
            .with_batch_size(500)
            .with_topics(vec![FetchTopic::default().with_topic_id(topic.id).with_partitions(wanted)]);
        let fetched = leader.call(1, &ShareFetch { base, acquire_mode: 0, is_renew_ack: false }).await?.base;
        let last = fetched.responses.first()?.partitions.first()?.acquired_records.last()?.last_offset;
        let outcomes = OUTCOMES.into_iter().chain(std::iter::repeat(Release)).take(last as usize + 1);
        let batch = AcknowledgementBatch::default()
            .with_last_offset(last)
            .with_acknowledge_types(outcomes.map(|outcome| outcome as i8).collect());
        let acknowledged = AcknowledgePartition::default()
            .with_partition_index(partition.index)
            .with_acknowledgement_batches(vec![batch]);
        let base = ShareAcknowledgeRequest::default()
            .with_group_id(Some(GroupId(group.into())))
            .with_member_id(Some(MEMBER.into()))
            .with_share_session_epoch(-1)
            .with_topics(vec![
                AcknowledgeTopic::default().with_topic_id(topic.id).with_partitions(vec![acknowledged]),
            ]);
        leader.call(1, &ShareAcknowledge { base, is_renew_ack: false }).await?;
    }
    coordinator.call(1, &heartbeat.with_member_epoch(-1)).await.map(drop)
}

/// Leaves a transaction open, with a record in each partition of a topic.
pub async fn open_transaction(session: &mut Session, id: &'static str, topic: &'static str) -> Option<()> {
    let coordinator = coordinator_of(session, Coordinated::Transaction, id).await?;
    let (_, endpoint, _) = session.connect(Some(coordinator))?;
    let init =
        async move |node: Node| node.init_transactions(id.to_owned(), None, TRANSACTION_TIMEOUT_MS).await;
    let producer = session.call(&endpoint, init).await?.ok()?;
    let topic = session.topic(topic).await?;
    for partition in &topic.partitions {
        let mut batch =
            BatchBuilder::transactional(ProducerEpoch { id: producer.id, epoch: producer.epoch }, 0);
        batch.push(crate::system::date_ms(), None, Some(b"undecided"));
        let (batch, topic, index) = (batch.finish()?, topic.clone(), partition.index);
        let transaction = Some(Arc::new(InTransaction { id: id.into(), is_version_2: true }));
        let options = ProduceOptions { acks: -1, timeout: Duration::from_secs(10), transaction };
        let (_, endpoint, connection) = session.connect(partition.leader)?;
        let produce =
            async move |node: Node| produce_batch(&node, &connection, topic, index, batch, options).await;
        session.call(&endpoint, produce).await?.result.ok()?;
    }
    Some(())
}
