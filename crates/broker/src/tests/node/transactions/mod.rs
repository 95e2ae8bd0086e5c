//! What a node does with transactions that do not end by their producer. The simulator has all that takes several nodes.

mod incomplete;
mod operators;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use kafka_protocol::error::ResponseError;
use tokio::time::sleep;

use crate::Host;
use crate::tests::test_node::{TEST_TIMEOUT, TestNode};
use chronik_history::{Entry, Wanted};
use chronik_kafka::Backend;
use chronik_kafka::backend::{
    Addition, Identity, InTransaction, ProduceBatch, ProduceOptions, ProducerIdentity, TransactionApi,
};
use chronik_log::{BatchBuilder, Limits, ProducerEpoch, validate_produce};
use chronik_metadata::TRANSACTION_STATE;
use chronik_partition::{Isolation, NewBatch};
use chronik_wal::disk::MemoryDisk;

/// A node with the topics "a" and "b", and the producer of the transactional id "tx", whose timeout is ten minutes.
async fn start() -> (TestNode, ProducerIdentity) {
    start_on(MemoryDisk::default()).await
}

async fn start_on(disk: MemoryDisk) -> (TestNode, ProducerIdentity) {
    let alone = TestNode::start_in(Host::simulated(disk, 1), |_| {}).await;
    alone.topic("a", "-1").await;
    alone.topic("b", "-1").await;
    alone.node().topics.ensure_state_topic(TRANSACTION_STATE).await.unwrap();
    sleep(TEST_TIMEOUT).await;
    let producer = alone.node().init_transactions("tx".into(), None, 600_000).await.unwrap();
    (alone, producer)
}

fn tx(is_version_2: bool) -> InTransaction {
    InTransaction { id: "tx".into(), is_version_2 }
}

fn batch(ProducerIdentity { id, epoch }: ProducerIdentity) -> Bytes {
    let mut batch = BatchBuilder::transactional(ProducerEpoch { id, epoch }, 0);
    batch.push(1, None, Some(b"value"));
    batch.finish().unwrap()
}

async fn produce(
    alone: &TestNode,
    topic: &str,
    by: ProducerIdentity,
    transaction: Option<InTransaction>,
) -> Result<i64, ResponseError> {
    let options = ProduceOptions { acks: -1, timeout: TEST_TIMEOUT, transaction: transaction.map(Arc::new) };
    let topic = alone.node().topic(topic).unwrap();
    let batches = vec![ProduceBatch { topic, partition: 0, records: batch(by) }];
    let outcome = alone.node().produce(&Arc::default(), batches, options).await.remove(0);
    outcome.result.map(|appended| appended.base_offset).map_err(|failure| failure.error)
}

/// The last stable offset, and the number of aborted transactions.
async fn stable(alone: &TestNode, topic: &str) -> (i64, usize) {
    let partition = alone.partition(alone.node().topic(topic).unwrap().id);
    let read = partition.read_records(0, 1 << 20, true, Isolation::ReadCommitted).await.unwrap();
    assert_eq!(read.offsets.end, read.last_stable_offset);
    (read.last_stable_offset, read.aborted.len())
}

#[tokio::test(start_paused = true)]
async fn what_no_coordinator_knows_is_aborted_and_what_one_knows_has_its_time() {
    let (alone, producer) = start().await;
    assert_eq!(produce(&alone, "a", producer, Some(tx(true))).await, Ok(0));
    // As if the coordinator had lost track of the partition.
    let bytes = batch(producer);
    let summary = validate_produce(&bytes, &Limits::default()).unwrap();
    let forgotten = NewBatch { bytes, summary, only_in_term: None, insists: false };
    let partition = alone.partition(alone.node().topic("b").unwrap().id);
    partition.append_registered(forgotten, Some(1)).await.unwrap().unwrap();

    sleep(Duration::from_mins(2)).await;
    assert_eq!([stable(&alone, "a").await, stable(&alone, "b").await], [(0, 0), (2, 1)]);
    sleep(Duration::from_mins(9)).await;
    assert_eq!(stable(&alone, "a").await, (2, 1));
    assert_eq!(
        alone.node().end_transaction(tx(true), producer, true).await,
        Err(ResponseError::ProducerFenced)
    );
    alone.stop().await;
}

#[tokio::test(start_paused = true)]
async fn an_abort_in_one_partition_ends_the_whole_transaction() {
    let (alone, producer) = start().await;
    for topic in ["a", "b"] {
        assert_eq!(produce(&alone, topic, producer, Some(tx(true))).await, Ok(0));
    }
    let by = Identity { principal: "User:admin".into(), host: "10.0.0.9".into() };
    assert_eq!(alone.node().abort_transaction(by, ("a".into(), 0), producer).await, Ok(()));
    sleep(TEST_TIMEOUT).await;
    assert_eq!([stable(&alone, "a").await, stable(&alone, "b").await], [(2, 1); 2]);
    assert_eq!(
        produce(&alone, "a", producer, Some(tx(true))).await,
        Err(ResponseError::InvalidProducerEpoch)
    );
    alone.stop().await;
}

#[tokio::test(start_paused = true)]
async fn an_abort_is_audited_only_if_a_transaction_was_open() {
    let (alone, producer) = start().await;
    assert_eq!(produce(&alone, "a", producer, Some(tx(true))).await, Ok(0));
    for topic in ["b", "a", "a"] {
        let by = Identity { principal: "User:admin".into(), host: "10.0.0.9".into() };
        assert_eq!(alone.node().abort_transaction(by, (topic.into(), 0), producer).await, Ok(()));
    }
    let fits = Box::new(
        |entry: &Entry| matches!(entry, Entry::Change(change) if change.action == "transaction.abort"),
    );
    let recalled =
        alone.node().history.recall(Wanted { since_ms: None, until_ms: None, limit: 10, fits }).await;
    let changes = recalled.entries.into_iter().filter_map(Entry::into_change);
    assert_eq!(changes.map(|change| change.object).collect::<Vec<_>>(), ["partition a-0"]);
    alone.stop().await;
}

#[tokio::test(start_paused = true)]
async fn in_the_older_protocol_no_batch_gets_in_before_its_partition_is_added_or_after_the_end() {
    let (alone, producer) = start().await;
    assert_eq!(
        produce(&alone, "a", producer, None).await,
        Err(ResponseError::TransactionalIdAuthorizationFailed)
    );
    assert_eq!(produce(&alone, "a", producer, Some(tx(false))).await, Err(ResponseError::InvalidTxnState));
    let both = Addition::Partitions([("a".into(), 0), ("b".into(), 0)].into());
    alone.node().add_to_transaction("tx".into(), producer, both).await.unwrap();
    assert_eq!(produce(&alone, "a", producer, Some(tx(false))).await, Ok(0));
    assert_eq!(alone.node().end_transaction(tx(false), producer, true).await, Ok(producer));
    assert_eq!(produce(&alone, "b", producer, Some(tx(false))).await, Err(ResponseError::InvalidTxnState));
    sleep(TEST_TIMEOUT).await;
    assert_eq!([stable(&alone, "a").await, stable(&alone, "b").await], [(2, 0), (1, 0)]);
    alone.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_transaction_ends_although_one_of_its_topics_was_deleted() {
    let (alone, producer) = start().await;
    let node = alone.node();
    for topic in ["a", "b"] {
        assert_eq!(produce(&alone, topic, producer, Some(tx(true))).await, Ok(0));
    }
    node.topics.delete(node.context.metadata.image().topic("b").unwrap(), true, TEST_TIMEOUT).await.unwrap();
    let next = node.end_transaction(tx(true), producer, true).await.unwrap();
    assert_eq!(produce(&alone, "a", next, Some(tx(true))).await, Ok(2));
    assert_eq!(stable(&alone, "a").await, (2, 0));
    alone.stop().await;
}
