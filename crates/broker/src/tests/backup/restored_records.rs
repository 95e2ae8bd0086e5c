//! Restores on a single node, from archives that lack the records.

use std::collections::{BTreeMap, BTreeSet};

use chronik_admin_types::v1::PromoteRequest;
use chronik_backup::restore::records::{LAST_RECORDS_WITHIN, LedPartition, RestoreError};
use chronik_log::{BatchBuilder, ProducerEpoch};
use chronik_metadata::link::{Link, LinkChange, LinkedTopic};
use chronik_metadata::{Command, Restoring};
use tokio::time::Instant;
use uuid::Uuid;

use super::{archived_in, until};
use crate::tests::test_node::{TEST_TIMEOUT, TestNode};

/// The first five offsets of a partition that no archive has.
fn source() -> Restoring {
    Restoring {
        cluster: "lost".into(),
        topic: Uuid::from_u128(7),
        partition: 0,
        start: 0,
        end: 5,
        missing: 0,
        follows: false,
        copy_ms: None,
        accepted_below: 0,
        max_end: None,
        is_exposed: false,
        at_ms: None,
        aborted: Vec::new(),
    }
}

#[tokio::test]
async fn a_link_does_not_continue_transactions_that_are_open_at_a_narrow_gap() {
    let alone = TestNode::start(|_| {}).await;
    let (metadata, link) = (&alone.node().context.metadata, Uuid::from_u128(100));
    let paused = Link { id: link, name: "old".into(), is_paused: true, ..Link::default() };
    metadata.propose(LinkChange::Create(paused).into(), TEST_TIMEOUT).await.unwrap();
    // Two transactions are open at a gap of one offset, and at one of two.
    for (end, is_stopped) in [(3, true), (4, false)] {
        let (name, id) = (format!("orders-{end}"), Uuid::from_u128(200 + end as u128));
        let add = LinkChange::AddTopic {
            name: name.clone(),
            id,
            partitions: 1,
            replication_factor: 1,
            linked: LinkedTopic { link, ..LinkedTopic::default() },
            unavailable: BTreeSet::new(),
        };
        metadata.propose(add.into(), TEST_TIMEOUT).await.unwrap();
        until("it is led", async || alone.find(id).is_some_and(|it| it.ready_term().is_some())).await;
        let partition = alone.partition(id);
        let term = partition.ready_term().unwrap();
        let open = [8, 9].map(|id| {
            let mut batch = BatchBuilder::transactional(ProducerEpoch { id, epoch: 0 }, 0);
            batch.push(1, None, None);
            batch.finish().unwrap()
        });
        partition.restore(term, 0, vec![open.into()]).await.unwrap();
        partition.skip_to(term, end).await.unwrap();
        let led = LedPartition { partition, term, name, from: source(), is_standby: false };
        alone.node().archive.seal(&led).await.unwrap();
        assert_eq!(metadata.image().linked(&id).unwrap().is_stopped(0), is_stopped);
    }
    alone.stop().await;
}

#[tokio::test]
async fn the_task_names_a_partition_that_cannot_be_restored_and_the_cause() {
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    let context = &alone.node().context;
    let restore = Command::RestoreTopic {
        name: "orders".into(),
        // As in a recovery, the records are the topic's own.
        id: source().topic,
        replication_factor: 1,
        config: BTreeMap::new(),
        partitions: vec![source()],
        origin: None,
        unavailable: BTreeSet::new(),
    };
    context.metadata.propose(restore, TEST_TIMEOUT).await.unwrap();
    let expected = format!("cannot restore orders-0: {}", RestoreError::Gone(5));
    let is_reported =
        async || context.tasks.statuses().iter().any(|it| it.last_error.as_ref() == Some(&expected));
    until("the cause is reported", is_reported).await;
    alone.stop().await;
}

#[tokio::test]
async fn a_promoted_partition_waits_for_a_lost_store_until_the_operator_does_without_it() {
    // Without a store, every read fails and no task restores the partition.
    let alone = TestNode::start(|_| {}).await;
    let (archive, metadata) = (&alone.node().archive, &alone.node().context.metadata);
    let restore = Command::RestoreTopic {
        name: "orders".into(),
        id: Uuid::from_u128(8),
        replication_factor: 1,
        config: BTreeMap::new(),
        partitions: vec![Restoring { follows: true, ..source() }],
        origin: None,
        unavailable: BTreeSet::new(),
    };
    let follow = |cluster| Command::Follow { cluster };
    for command in [follow(Some(source().cluster)), restore, follow(None)] {
        metadata.propose(command, TEST_TIMEOUT).await.unwrap();
    }
    let waiting = || archive.led_from_archive(|_, _, _| true);
    until("it is led", async || !waiting().is_empty()).await;
    let accepts_writes = async || {
        let mut silent = Instant::now().checked_sub(LAST_RECORDS_WITHIN);
        assert!(archive.restore_all_records(waiting(), &mut silent).await.is_err());
        metadata.image().restores().next().is_none()
    };
    assert!(!accepts_writes().await);
    let request = PromoteRequest { without_archive: true, ..PromoteRequest::default() };
    let (promoted, ()) =
        tokio::join!(archive.clone().promote(request), until("it continues", accepts_writes));
    assert_eq!(promoted.unwrap().waiting, 0);
    alone.stop().await;
}
