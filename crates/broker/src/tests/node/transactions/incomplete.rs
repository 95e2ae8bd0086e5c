//! The check for incomplete transactions after a rollback, and the hold of their ids.

use chronik_admin_types::v1::{AcknowledgeTransactionsRequest, Severity};
use chronik_metadata::{Command, TransactionCheck};
use chronik_node::base::caller::Caller;
use chronik_status::views;

use super::*;

/// The warnings about transactions, each with its objects.
fn warnings(alone: &TestNode) -> Vec<String> {
    let snapshot = alone.node().context.cluster_snapshot();
    let report = views::health(&snapshot, &views::nodes(&snapshot), &views::partitions(&snapshot), None);
    let found = report.findings.into_iter().filter(|it| it.code.as_str().contains("transactions"));
    found
        .filter(|it| it.severity == Severity::Warning)
        .map(|it| format!("{}: {}", it.code, it.object_texts().join(", ")))
        .collect()
}

/// Commits a transaction with a record in each topic, and waits for its markers.
async fn commit(alone: &TestNode, topics: &[&str]) {
    let producer = init(alone, "tx").await;
    for topic in topics {
        produce(alone, topic, producer, Some(tx(true))).await.unwrap();
    }
    alone.node().end_transaction(tx(true), producer, true).await.unwrap();
    init(alone, "tx").await;
}

/// Waits until the coordinator accepts the id.
async fn init(alone: &TestNode, id: &str) -> ProducerIdentity {
    let accepted = async {
        loop {
            match alone.node().init_transactions(id.into(), None, 600_000).await {
                Ok(producer) => return producer,
                Err(_) => sleep(Duration::from_millis(10)).await,
            }
        }
    };
    tokio::time::timeout(TEST_TIMEOUT, accepted).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_transaction_is_whole_although_its_topic_was_created_again() {
    let disk = MemoryDisk::default();
    let (alone, _) = start_on(disk.clone()).await;
    commit(&alone, &["a", "b"]).await;
    let deleted = alone.node().context.metadata.image().topic("b").unwrap().clone();
    alone.node().topics.delete(&deleted, true, TEST_TIMEOUT).await.unwrap();
    alone.topic("b", "-1").await;
    commit(&alone, &["a"]).await;
    let alone = alone.roll_back(&disk).await;
    sleep(TEST_TIMEOUT).await;
    assert_eq!(alone.node().context.metadata.image().transaction_checks().len(), 1);
    assert_eq!(warnings(&alone), [""; 0]);
    alone.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_transaction_is_whole_although_its_marker_is_deleted_and_its_producer_has_written_again() {
    let disk = MemoryDisk::default();
    let (alone, _) = start_on(disk.clone()).await;
    for _ in 0..2 {
        commit(&alone, &["a"]).await;
    }
    let request = chronik_admin_types::v1::TrimTopicRequest { before_offset: Some(4), ..Default::default() };
    alone.node().topic_changes.trim_topic("a".into(), request, &Caller::node()).await.unwrap();
    let alone = alone.roll_back(&disk).await;
    commit(&alone, &["a"]).await;
    assert!(warnings(&alone).concat().starts_with("transactions_unchecked"), "the check has yet to run");
    sleep(TEST_TIMEOUT).await;
    assert_eq!(warnings(&alone), [""; 0]);
    alone.stop().await;
}

#[tokio::test(start_paused = true)]
async fn an_unknown_outcome_is_a_warning_and_holds_only_its_id_until_it_is_acknowledged() {
    let disk = MemoryDisk::default();
    let (alone, producer) = start_on(disk.clone()).await;
    // As if the coordinator had lost the transaction.
    let bytes = batch(producer);
    let summary = validate_produce(&bytes, &Limits::default()).unwrap();
    let open = NewBatch { bytes, summary, only_in_term: None, insists: false };
    let partition = alone.partition(alone.node().topic("a").unwrap().id);
    partition.append_registered(open, Some(1)).await.unwrap().unwrap();
    let alone = alone.roll_back(&disk).await;
    sleep(TEST_TIMEOUT).await;

    let (node, held) = (alone.node(), Err(ResponseError::CoordinatorNotAvailable));
    let acknowledge = async |dry_run| {
        let request = AcknowledgeTransactionsRequest { dry_run, ..AcknowledgeTransactionsRequest::default() };
        node.transactions.acknowledge(request).await.unwrap().released
    };
    assert_eq!(acknowledge(true).await, ["tx"]);
    assert_eq!(warnings(&alone), ["incomplete_transactions: 'tx' (outcome unknown, aborted in a-0)"]);
    assert_eq!(node.init_transactions("tx".into(), None, 600_000).await.map(drop), held);
    let both = Addition::Partitions([("a".into(), 0), ("b".into(), 0)].into());
    assert_eq!(node.add_to_transaction("tx".into(), producer, both).await, held);
    init(&alone, "other").await;

    assert_eq!(acknowledge(false).await, ["tx"]);
    assert_eq!(warnings(&alone), [""; 0]);
    commit(&alone, &["a"]).await;
    alone.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_held_id_can_end_its_open_transaction_but_begin_no_other() {
    let (alone, producer) = start().await;
    produce(&alone, "a", producer, Some(tx(true))).await.unwrap();
    let (node, held) = (alone.node(), ["tx".to_owned()].into());
    let check = TransactionCheck { recovered_ms: 1, needs_acknowledgement: true, held, ..Default::default() };
    node.context.metadata.propose(Command::RecordTransactionCheck { check }, TEST_TIMEOUT).await.unwrap();
    produce(&alone, "b", producer, Some(tx(true))).await.unwrap();
    let next = node.end_transaction(tx(true), producer, true).await.unwrap();
    sleep(TEST_TIMEOUT).await;
    assert!(produce(&alone, "a", next, Some(tx(true))).await.unwrap_err().is_retriable());
    alone.stop().await;
}
