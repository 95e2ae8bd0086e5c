//! What operators see of transactions, and what they can do about them.

use chronik_admin_types::v1::{AbortTransactionRequest, TransactionState};
use chronik_coordinator::partition_for;

use super::*;
use chronik_log::Outcome;
use chronik_node::base::caller::Caller;
use chronik_node::coordinators::transactions::admin::choose;
use chronik_node::coordinators::transactions::unfinished::{Inquiry, InquiryResult, Unfinished};
use chronik_status::views;

/// The serial of what is aborted, or the code of the error.
async fn abort(alone: &TestNode, serial: Option<i64>, dry_run: bool) -> Result<i64, String> {
    let request = AbortTransactionRequest { transactional_id: "tx".into(), serial, dry_run, reason: None };
    let response = alone.node().transactions.abort_transaction(request).await;
    response.map(|aborted| aborted.transaction.serial).map_err(|error| error.code.to_string())
}

/// The partitions that health names for their long transactions.
async fn held_back(alone: &TestNode) -> Vec<String> {
    let cluster_snapshot = alone.node().status.cluster_snapshot().await;
    let report = views::health(
        &cluster_snapshot,
        &views::nodes(&cluster_snapshot),
        &views::partitions(&cluster_snapshot),
        None,
    );
    report
        .findings
        .into_iter()
        .filter(|f| f.code == "long_transactions")
        .flat_map(|f| f.object_texts())
        .collect()
}

#[tokio::test(start_paused = true)]
async fn the_transaction_that_was_shown_is_aborted_and_no_later_one() {
    let (alone, producer) = start().await;
    assert_eq!(abort(&alone, None, false).await, Err("unknown_transaction".into()));
    produce(&alone, "a", producer, Some(tx(true))).await.unwrap();
    let shown = abort(&alone, None, true).await.unwrap();
    let next = alone.node().end_transaction(tx(true), producer, true).await.unwrap();
    produce(&alone, "a", next, Some(tx(true))).await.unwrap();
    assert_eq!(abort(&alone, Some(shown), false).await, Err("transaction_decided".into()));

    let later = alone.node().transactions.list_transactions().await.transactions.pop().unwrap();
    assert_eq!((later.state, later.producer_epoch), (TransactionState::Open, next.epoch));
    assert_eq!(abort(&alone, Some(later.serial), false).await, Ok(later.serial));
    sleep(TEST_TIMEOUT).await;
    assert_eq!(stable(&alone, "a").await, (4, 1));
    assert_eq!(alone.node().transactions.list_transactions().await.transactions, []);
    alone.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_decided_transaction_is_rejected_and_silence_is_not_taken_for_none() {
    let (alone, producer) = start().await;
    produce(&alone, "a", producer, Some(tx(true))).await.unwrap();
    let open = alone.node().transactions.unfinished(&Inquiry::default()).await.transactions.remove(0);
    let last = Unfinished { serial: 1, decided: Some(Outcome::Commit), ..open.clone() };
    let chosen = |transactions, silent| {
        choose(InquiryResult { transactions, silent }, 2, "tx", None)
            .map(|one| one.serial)
            .map_err(|error| error.code.to_string())
    };
    let (own, serial) = (partition_for("tx", 2).unwrap(), open.serial);
    assert_eq!(chosen(vec![last.clone()], vec![]), Err("transaction_decided".into()));
    assert_eq!(chosen(vec![], vec![own]), Err("coordinator_unavailable".into()));
    assert_eq!(chosen(vec![last, open], vec![1 - own]), Ok(serial));
    alone.stop().await;
}

#[tokio::test(start_paused = true)]
async fn health_names_a_partition_that_one_transaction_holds_back_until_that_one_ends() {
    let (alone, producer) = start().await;
    produce(&alone, "a", producer, Some(tx(true))).await.unwrap();
    sleep(Duration::from_secs(295)).await;
    assert_eq!(held_back(&alone).await, [""; 0]);
    produce(&alone, "b", producer, Some(tx(true))).await.unwrap();
    sleep(Duration::from_secs(40)).await;
    assert_eq!(held_back(&alone).await, ["a-0"]);
    assert_eq!(alone.node().status.metrics().await.held_back, Some(1));

    let next = alone.node().end_transaction(tx(true), producer, true).await.unwrap();
    produce(&alone, "a", next, Some(tx(true))).await.unwrap();
    sleep(Duration::from_secs(1)).await;
    assert_eq!(held_back(&alone).await, [""; 0], "the next transaction has its own time");
    alone.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_group_that_has_only_a_marker_before_it_is_not_behind() {
    let (alone, producer) = start().await;
    let groups = &alone.node().consumer_groups;
    produce(&alone, "a", producer, Some(tx(true))).await.unwrap();
    alone.node().end_transaction(tx(true), producer, true).await.unwrap();
    assert!(groups.put_offsets("g", vec![("a".into(), 0, 1, String::new())], true).await);
    sleep(TEST_TIMEOUT).await;
    let behind = async || {
        let shown = groups.describe_group("g", &Caller::node()).await.unwrap().partitions.remove(0);
        (shown.high_watermark, shown.lag, shown.first_unread_ms)
    };
    assert_eq!(behind().await, (Some(2), Some(0), None));
    alone.append(alone.node().topic("a").unwrap().id, 77).await;
    assert_eq!(behind().await, (Some(3), Some(1), Some(77)), "the record's age counts, and not the marker's");
    alone.stop().await;
}
