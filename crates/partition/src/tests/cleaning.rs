//! Cleaning a compacted log, while producers and consumers go on.

use std::collections::BTreeMap;

use super::*;
use crate::CleanedLog;
use chronik_log::{RecordSet, batches};

/// Records with these keys, each with a value that makes it large enough to fill files soon.
fn keyed(keys: &[u8], value: Option<u8>) -> Bytes {
    let mut builder = BatchBuilder::new();
    for key in keys {
        let value = value.map(|value| vec![value; 5_000]);
        builder.push(1_000, Some(&[*key]), value.as_deref());
    }
    builder.finish().unwrap()
}

/// The offset, key and value of every record, as read by a consumer that begins at `offset`.
async fn consume(node: &Node, mut offset: i64) -> Vec<(i64, u8, Option<u8>)> {
    let mut all = Vec::new();
    while offset < node.partition.bounds().1 {
        let slice = node
            .partition
            .read_records(offset, 20_000, true, crate::Isolation::ReadUncommitted)
            .await
            .unwrap();
        for (header, range) in batches(&slice.pieces.concat()).map(Result::unwrap) {
            assert!(header.count > 0 && header.base_offset + i64::from(header.last_offset_delta) >= offset);
            for record in
                RecordSet::open(&slice.pieces.concat()[range], 0).unwrap().iter().map(Result::unwrap)
            {
                let at = header.base_offset + i64::from(record.offset_delta);
                all.push((at, record.key.unwrap()[0], record.value.map(|value| value[0])));
            }
        }
        offset = slice.offsets.end;
    }
    all
}

async fn clean(node: &Node, before: CleanedLog) -> CleanedLog {
    node.partition.clean(&node.wal, before).await.unwrap()
}

#[tokio::test]
async fn the_last_record_of_each_key_stays_and_a_consumer_may_begin_anywhere() {
    let node = Node::open(tempfile::tempdir().unwrap(), SMALL_FILES).await;
    for round in 0..40 {
        node.append(&keyed(&[1, 2, 3, round], Some(round))).await.unwrap();
    }
    node.append(&keyed(&[2], None)).await.unwrap();
    let (all, bytes) = (consume(&node, 0).await, node.partition.log_bytes());
    assert_eq!(clean(&node, CleanedLog::default()).await, CleanedLog::default(), "nobody asked for it");

    node.partition.propose_cleaning(161, 0, 1).await.unwrap();
    let done = clean(&node, CleanedLog::default()).await;
    assert!((1..161).contains(&done.below), "the rest is in the file that is being written: {done:?}");
    node.wal.end_file(node.wal.tail_file());
    until("a new file was begun", || node.partition.group().unwrap().log().sealed_next() > 41).await;
    let done = clean(&node, done).await;
    assert_eq!((done.below, done.tombstones), (161, 1));

    let last: BTreeMap<u8, i64> = all.iter().map(|one| (one.1, one.0)).collect();
    let expected: Vec<_> = all.into_iter().filter(|one| last[&one.1] == one.0).collect();
    assert_eq!(consume(&node, 0).await, expected);
    for offset in [1, 77, 149, 150] {
        let from = expected.iter().filter(|one| one.0 >= offset - 3).copied().collect::<Vec<_>>();
        assert!(from.ends_with(&consume(&node, offset).await), "from {offset}");
    }
    assert!(node.partition.log_bytes() < bytes / 2, "{bytes} bytes became {}", node.partition.log_bytes());
    let node = node.restart().await;
    assert_eq!(consume(&node, 0).await, expected);
}

#[tokio::test]
async fn tombstones_are_removed_when_the_leader_orders_it() {
    let node = Node::open(tempfile::tempdir().unwrap(), SMALL_FILES).await;
    for keys in [[1, 2], [3, 4]] {
        node.append(&keyed(&keys, Some(1))).await.unwrap();
    }
    node.append(&keyed(&[1, 3], None)).await.unwrap();
    node.append(&keyed(&[5], Some(1))).await.unwrap();
    node.wal.end_file(node.wal.tail_file());
    node.partition.propose_cleaning(6, 0, 1).await.unwrap();
    until("a new file was begun", || node.partition.group().unwrap().log().sealed_next() > 4).await;
    let done = clean(&node, CleanedLog::default()).await;
    assert_eq!(done, CleanedLog { below: 6, no_tombstones: 0, tombstones: 2, unreadable: 0 });
    let expected = [(1, 2, Some(1)), (3, 4, Some(1)), (4, 1, None), (5, 3, None), (6, 5, Some(1))];
    assert_eq!(consume(&node, 0).await, expected);
    node.partition.propose_cleaning(6, 6, 2).await.unwrap();
    let done = clean(&node, done).await;
    assert_eq!(done, CleanedLog { below: 6, no_tombstones: 6, tombstones: 0, unreadable: 0 });
    assert_eq!(consume(&node, 0).await, [expected[0], expected[1], expected[4]]);
}

#[tokio::test]
async fn times_are_found_although_their_records_are_gone() {
    let node = Node::open(tempfile::tempdir().unwrap(), SMALL_FILES).await;
    for (key, timestamp) in [(1, 100), (2, 900), (1, 300), (2, 500)] {
        let mut builder = BatchBuilder::new();
        builder.push(timestamp, Some(&[key]), Some(b"value"));
        node.append(&builder.finish().unwrap()).await.unwrap();
    }
    let offset = |found: Option<TimestampOffset>| found.map(|found| (found.offset, found.timestamp));
    assert_eq!(offset(node.partition.newest().await.unwrap()), Some((1, 900)));
    node.partition.propose_cleaning(4, 0, 1).await.unwrap();
    node.wal.end_file(node.wal.tail_file());
    until("a new file was begun", || node.partition.group().unwrap().log().sealed_next() > 4).await;
    assert_eq!(clean(&node, CleanedLog::default()).await.below, 4);
    assert_eq!(offset(node.partition.newest().await.unwrap()), Some((3, 500)));
    assert_eq!(offset(node.partition.first_not_before(0).await.unwrap()), Some((2, 300)));
    assert_eq!(offset(node.partition.first_not_before(501).await.unwrap()), None);
}

/// Ends the WAL's file, so that all that is in the log can be cleaned.
async fn seal(node: &Node) {
    let log = node.partition.group().unwrap().log().clone();
    let next = log.state().next_index();
    node.wal.end_file(node.wal.tail_file());
    until("a new file was begun", || log.sealed_next() >= next).await;
}

#[tokio::test]
async fn records_that_are_undeleted_bring_no_deleted_key_back() {
    let node = Node::open(tempfile::tempdir().unwrap(), SMALL_FILES).await;
    for (key, value) in [(1, Some(1)), (1, None), (2, Some(1)), (3, Some(1))] {
        node.append(&keyed(&[key], value)).await.unwrap();
    }
    node.partition.set_aside(2, 1).await.unwrap();
    node.partition.propose_cleaning(4, 0, 1).await.unwrap();
    seal(&node).await;
    let done = clean(&node, CleanedLog::default()).await;
    node.partition.undelete().await.unwrap();
    assert_eq!(consume(&node, 0).await, [(1, 1, None), (2, 2, Some(1)), (3, 3, Some(1))]);
    node.partition.propose_cleaning(4, 4, 2).await.unwrap();
    clean(&node, done).await;
    assert_eq!(consume(&node, 0).await, [(2, 2, Some(1)), (3, 3, Some(1))]);
}

#[tokio::test]
async fn what_is_deleted_meanwhile_need_not_be_cleaned() {
    let node = Node::open(tempfile::tempdir().unwrap(), SMALL_FILES).await;
    for key in 0..4 {
        node.append(&keyed(&[key], Some(1))).await.unwrap();
    }
    for tombstones in [0, 2] {
        node.partition.propose_cleaning(2, tombstones, 1).await.unwrap();
    }
    node.partition.propose_log_start(3).await.unwrap();
    let done = clean(&node, CleanedLog::default()).await;
    assert!(done.fulfils(&node.partition.cleaning().unwrap()), "{done:?}");
}

#[tokio::test]
async fn a_prefix_that_ended_at_the_end_of_the_log_is_not_purged_once_a_record_follows() {
    let node = Node::start().await;
    for value in 0..200 {
        node.append(&keyed(&[value % 2], Some(value))).await.unwrap();
    }
    node.partition.propose_cleaning(200, 0, 1).await.unwrap();
    let node = node.restart().await;
    assert_eq!(clean(&node, CleanedLog::default()).await.below, 200);
    node.partition.rewrite_prefix(node.term(), 200, 0, || true).await.unwrap();
    let chunk = node.partition.state.lock().prefix().find(0).unwrap();
    node.append(&keyed(&[2], Some(0))).await.unwrap();

    let node = node.restart().await;
    node.partition.purge_before_prefix(&node.wal).await.unwrap();
    let group = node.partition.group().unwrap();
    until("the log is purged", || group.log().state().first_index() >= chunk).await;
    assert_eq!(consume(&node, 0).await, [(198, 0, Some(198)), (199, 1, Some(199)), (200, 2, Some(0))]);
    assert_eq!(node.partition.lost_prefix_end(), None);

    group.purge_through(chunk, Arc::new(PartitionMachine(lone_partition()))).await.unwrap();
    until("the loss is reported", || node.partition.lost_prefix_end() == Some(200)).await;
}
