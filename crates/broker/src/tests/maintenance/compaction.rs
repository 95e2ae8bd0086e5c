//! Compaction on a node that runs alone.

use std::sync::Arc;
use std::time::Duration;

use chronik_cluster::now_ms;
use chronik_log::{
    BatchBuilder, Limits, Marker, NewMarker, Outcome, ProducerEpoch, RecordSet, batches, validate_produce,
};
use chronik_partition::{CleanedLog, LivePartition, NewBatch};
use futures::StreamExt;

use crate::tests::test_node::{TEST_TIMEOUT, TestNode};

const COMPACTED: [(&str, &str); 3] =
    [("cleanup.policy", "compact"), ("segment.ms", "1"), ("min.cleanable.dirty.ratio", "0.1")];

/// A node that compacts only when it is asked to.
async fn alone() -> TestNode {
    TestNode::start(|config| config.upkeep.retention_check_interval = Duration::from_hours(1)).await
}

/// Appends one record with this key, and a value if it is not a tombstone.
async fn append(partition: &Arc<LivePartition>, key: u8, value: Option<u8>) {
    append_at(partition, now_ms() - 1_000, key, value).await;
}

async fn append_at(partition: &Arc<LivePartition>, timestamp: i64, key: u8, value: Option<u8>) {
    let mut builder = BatchBuilder::new();
    builder.push(timestamp, Some(&[key]), value.as_ref().map(std::slice::from_ref));
    let bytes = builder.finish().unwrap();
    let summary = validate_produce(&bytes, &Limits::default()).unwrap();
    let batch = NewBatch { bytes, summary, only_in_term: None, insists: false };
    partition.append(batch).await.unwrap().unwrap();
}

/// The offsets and keys of all records that a consumer gets.
async fn read(partition: &Arc<LivePartition>) -> Vec<(i64, u8)> {
    let (mut all, mut next) = (Vec::new(), 0);
    while next < partition.bounds().1 {
        let slice = partition
            .read_records(next, 1 << 20, true, chronik_partition::Isolation::ReadUncommitted)
            .await
            .unwrap();
        let bytes = slice.pieces.concat();
        for (header, range) in batches(&bytes).map(Result::unwrap) {
            for record in RecordSet::open(&bytes[range], 0).unwrap().iter().map(Result::unwrap) {
                all.push((header.base_offset + i64::from(record.offset_delta), record.key.unwrap()[0]));
            }
        }
        next = slice.offsets.end;
    }
    all
}

async fn compact(alone: &TestNode) {
    alone.node().maintenance.request_compactions().await;
    alone.node().maintenance.clean_all().await.unwrap();
}

/// Lets the node compact until the log has exactly these records.
async fn compact_until(alone: &TestNode, partition: &Arc<LivePartition>, expected: &[(i64, u8)]) {
    let compact = async {
        while read(partition).await != expected {
            compact(alone).await;
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    let is_done = tokio::time::timeout(TEST_TIMEOUT, compact).await.is_ok();
    assert!(is_done, "there is {:?}, asked for {:?}", read(partition).await, partition.cleaning());
}

#[tokio::test]
async fn the_last_record_of_each_key_stays_and_tombstones_go_in_their_time() {
    let alone = alone().await;
    let settings = [&COMPACTED[..], &[("delete.retention.ms", "0")]].concat();
    let partition = alone.partition(alone.topic_with("table", &settings).await);
    for (key, value) in [(1, Some(1)), (2, Some(1)), (1, Some(2)), (2, None), (3, Some(1)), (3, Some(2))] {
        append(&partition, key, value).await;
    }
    compact_until(&alone, &partition, &[(2, 1), (4, 3), (5, 3)]).await;
    append(&partition, 4, Some(1)).await;
    compact_until(&alone, &partition, &[(2, 1), (5, 3), (6, 4)]).await;
    alone.stop().await;
}

#[tokio::test]
async fn the_entries_of_replaced_records_are_purged_although_the_first_record_stays() {
    let alone = alone().await;
    let eager = [("min.cleanable.dirty.ratio", "0"), ("delete.retention.ms", "0")];
    let settings = [&COMPACTED[..2], &eager].concat();
    let partition = alone.partition(alone.topic_with("table", &settings).await);
    append(&partition, 0, Some(1)).await;
    futures::stream::iter(0..300).for_each(|_| append(&partition, 1, Some(1))).await;
    let log = partition.group().unwrap().log().clone();
    let purge = async {
        while log.state().next_index() - log.state().first_index() > 20 {
            compact(&alone).await;
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(TEST_TIMEOUT, purge).await.unwrap();
    assert_eq!(read(&partition).await, [(0, 0), (299, 1), (300, 1)]);

    // Records in the prefix are cleaned like any others.
    append(&partition, 0, None).await;
    append(&partition, 2, Some(1)).await;
    compact_until(&alone, &partition, &[(300, 1), (302, 2)]).await;
    drop(log);
    alone.stop().await;
}

#[tokio::test]
async fn records_count_as_compacted_when_they_are_and_not_when_that_is_requested() {
    let alone = alone().await;
    // No round of the node cleans this topic: the test does.
    let partition = alone.partition(alone.topic_with("table", &[]).await);
    for key in [1, 1, 1] {
        append(&partition, key, Some(1)).await;
    }
    let all = partition.uncompacted_bytes();
    partition.propose_cleaning(3, 0, now_ms()).await.unwrap();
    assert!(all > 0 && partition.uncompacted_bytes() == all);
    let wal = alone.node().context.groups.wal().clone();
    wal.end_file(wal.tail_file());
    let clean = async {
        while partition.clean(&wal, CleanedLog::default()).await.unwrap().below < 3 {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(TEST_TIMEOUT, clean).await.unwrap();
    assert_eq!(partition.uncompacted_bytes(), 0);
    drop(wal);
    alone.stop().await;
}

#[tokio::test]
async fn what_is_young_or_alone_or_not_to_be_compacted_stays() {
    let alone = alone().await;
    let young = [&COMPACTED[..], &[("min.compaction.lag.ms", "3600000")]].concat();
    let open = [("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0")];
    let topics = [
        alone.topic_with("young", &young).await,
        alone.topic_with("open", &open).await,
        alone.topic_with("deleted", &COMPACTED[1..]).await,
    ];
    for topic in topics {
        let partition = alone.partition(topic);
        for key in [1, 1, 1] {
            append(&partition, key, Some(1)).await;
        }
        compact(&alone).await;
        assert_eq!((read(&partition).await.len(), partition.cleaning()), (3, None));
    }
    alone.stop().await;
}

#[tokio::test]
async fn a_trickle_is_compacted_after_the_maximum_lag_as_far_as_the_minimum_lag_allows() {
    let alone = alone().await;
    let settings = [COMPACTED[0], ("max.compaction.lag.ms", "7200000"), ("min.compaction.lag.ms", "3600000")];
    let partition = alone.partition(alone.topic_with("table", &settings).await);
    for minutes in [130, 70, 50, 0] {
        append_at(&partition, now_ms() - minutes * 60_000, 1, Some(1)).await;
    }
    alone.node().maintenance.request_compactions().await;
    assert_eq!(partition.cleaning().map(|order| order.below), Some(2));
    alone.stop().await;
}

#[tokio::test]
async fn the_last_record_deletes_its_key_after_the_maximum_lag_even_without_timestamps() {
    let alone = alone().await;
    let settings = [COMPACTED[0], ("max.compaction.lag.ms", "1"), ("delete.retention.ms", "0")];
    let partition = alone.partition(alone.topic_with("table", &settings).await);
    append_at(&partition, -1, 1, Some(1)).await;
    append_at(&partition, -1, 1, None).await;
    alone.node().maintenance.enforce_retention().await.unwrap();
    compact_until(&alone, &partition, &[(1, 1)]).await;
    compact(&alone).await;
    assert!(partition.cleaning().unwrap().tombstones <= 1, "the last offset keeps its record");
    append(&partition, 2, Some(1)).await;
    compact_until(&alone, &partition, &[(2, 2)]).await;
    alone.stop().await;
}

#[tokio::test]
async fn old_transaction_markers_leave_a_small_topic() {
    let alone = alone().await;
    for (ms, left) in [("0", &[(2, 1)][..]), ("3600000", &[(1, 0), (2, 1)])] {
        let settings = [COMPACTED[0], ("max.compaction.lag.ms", "1"), ("delete.retention.ms", ms)];
        let partition = alone.partition(alone.topic_with(ms, &settings).await);
        append(&partition, 1, Some(1)).await;
        let producer = ProducerEpoch { id: 9, epoch: 0 };
        let marker = Marker { producer, outcome: Outcome::Commit, coordinator_epoch: 0, serial: 1 };
        partition.append_marker(NewMarker::Decided { marker, epoch: 0 }, None).await.unwrap().unwrap();
        append(&partition, 1, Some(2)).await;
        compact_until(&alone, &partition, left).await;
        compact(&alone).await;
        assert_eq!(read(&partition).await, left);
    }
    alone.stop().await;
}
