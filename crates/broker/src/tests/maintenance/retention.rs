//! Retention in a node that runs alone.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use chronik_admin_types::v1::UndeleteTopicRequest;
use kafka_protocol::error::ResponseError;
use uuid::Uuid;

use crate::tests::test_node::{TEST_TIMEOUT, TestNode, one_record};
use chronik_cluster::now_ms;
use chronik_coordinator::{Logged, StateLog};
use chronik_history::Consequences;
use chronik_kafka::backend::Failure;
use chronik_log::{BatchBuilder, BatchHeader, BatchSummary, Codec, Compression, Retention, Rules, prepare};
use chronik_metadata::{CONSUMER_OFFSETS, Command};
use chronik_node::base::caller::Caller;
use chronik_node::coordinators::state_topic::StateTopic;
use chronik_partition::{Checked, LivePartition, NewBatch};

async fn alone(retention_check_interval: Duration) -> TestNode {
    TestNode::start(|config| config.upkeep.retention_check_interval = retention_check_interval).await
}

fn code(result: Result<i64, Failure>) -> Result<i64, ResponseError> {
    result.map_err(|e| e.error)
}

#[tokio::test]
async fn a_round_deletes_what_is_old_where_the_topic_lets_it() {
    let alone = alone(Duration::from_hours(1)).await;
    let (kept, limited) = (alone.topic("kept", "-1").await, alone.topic("limited", "60000").await);
    for topic in [kept, limited] {
        alone.append(topic, 1_000).await;
        alone.append(topic, now_ms()).await;
    }
    alone.node().maintenance.enforce_retention().await.unwrap();
    assert_eq!(alone.partition(kept).bounds(), (0, 2));
    assert_eq!(alone.partition(limited).bounds(), (1, 2));
    alone.stop().await;
}

#[tokio::test]
async fn rounds_come_by_themselves() {
    let alone = alone(Duration::from_millis(20)).await;
    let topic = alone.topic("limited", "60000").await;
    alone.append(topic, 1_000).await;
    let deadline = Instant::now() + TEST_TIMEOUT;
    while alone.partition(topic).bounds() != (1, 1) {
        assert!(Instant::now() < deadline, "nothing is deleted");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    alone.stop().await;
}

#[tokio::test]
async fn records_are_deleted_when_a_client_requests_it() {
    let alone = alone(Duration::from_hours(1)).await;
    let (topic, node) = (alone.topic("orders", "-1").await, alone.node());
    for timestamp in [1, 2, 3] {
        alone.append(topic, timestamp).await;
    }
    let delete = async |offset| code(node.records.delete_records(topic, 0, offset, TEST_TIMEOUT).await);
    assert_eq!(delete(1).await, Ok(1));
    assert_eq!(delete(4).await, Err(ResponseError::OffsetOutOfRange));
    assert_eq!(delete(-1).await, Ok(3));
    let elsewhere = node.records.delete_records(topic, 1, -1, TEST_TIMEOUT).await;
    assert_eq!(code(elsewhere), Err(ResponseError::UnknownTopicOrPartition));
    alone.stop().await;
}

#[tokio::test]
async fn the_brokers_own_topics_are_left_alone() {
    let alone = alone(Duration::from_hours(1)).await;
    let offsets = alone.node().topics.ensure_state_topic(CONSUMER_OFFSETS).await.unwrap();
    assert_eq!(offsets.name, CONSUMER_OFFSETS);
    alone.append(offsets.id, 1_000).await;
    alone.node().maintenance.enforce_retention().await.unwrap();
    let deletion = alone.node().records.delete_records(offsets.id, 0, -1, TEST_TIMEOUT).await;
    assert_eq!(code(deletion), Err(ResponseError::InvalidTopicException));
    assert_eq!(alone.partition(offsets.id).bounds(), (0, 1));
    alone.stop().await;
}

#[tokio::test]
async fn only_the_coordinator_lets_the_log_of_offsets_begin_later() {
    let alone = alone(Duration::from_hours(1)).await;
    let node = alone.node();
    let offsets = node.topics.ensure_state_topic(CONSUMER_OFFSETS).await.unwrap();
    let store = StateTopic::new(&node.context, CONSUMER_OFFSETS);
    let led = async {
        while store.leads(0).is_none() {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    tokio::time::timeout(TEST_TIMEOUT, led).await.unwrap();
    let term = store.leads(0).unwrap();
    for (at, key) in ["old", "new", "newer"].into_iter().enumerate() {
        let records = vec![(Bytes::from(key), None)];
        assert_eq!(store.append(0, term, records).await, Ok(at as i64));
    }
    assert_eq!(store.let_begin(0, 1).await, Ok(()));
    assert_eq!(alone.partition(offsets.id).bounds(), (1, 3));
    let mut read = Vec::new();
    let mut visit = |logged| {
        if let Logged::Record((key, _)) = logged {
            read.push(key);
        }
    };
    store.replay(0, &mut visit).await.unwrap();
    assert_eq!(read, ["new", "newer"]);
    alone.stop().await;
}

#[tokio::test]
async fn the_last_deletion_of_records_can_be_taken_back() {
    let alone = alone(Duration::from_hours(1)).await;
    let (topic, node) = (alone.topic("orders", "-1").await, alone.node());
    for timestamp in [1, 2, 3] {
        alone.append(topic, timestamp).await;
    }
    let partition = alone.partition(topic);
    let undelete = async |dry_run| {
        let request = UndeleteTopicRequest { records: true, dry_run, ..UndeleteTopicRequest::default() };
        let response = node.topic_changes.undelete_topic("orders".to_owned(), request, &Caller::node()).await;
        response.map(|response| response.message).map_err(|error| error.code.to_string())
    };
    assert_eq!(undelete(false).await.unwrap_err(), "nothing_deleted");
    node.records.delete_records(topic, 0, 2, TEST_TIMEOUT).await.unwrap();
    assert_eq!(undelete(true).await.unwrap(), "topic orders: 2 records would be undeleted");
    assert_eq!(partition.bounds(), (2, 3));
    assert_eq!(undelete(false).await.unwrap(), "topic orders: 2 records undeleted");
    assert_eq!((partition.bounds(), partition.deleted()), ((0, 3), None));
    assert_eq!(partition.read(0, 1, true).await.unwrap().offsets, 0..1);

    // An operator mistakes milliseconds for seconds.
    let retain = async |ms: &str| {
        let changes = [("retention.ms".to_owned(), Some(ms.to_owned()))].into();
        let command = Command::AlterTopicConfig { topic, changes };
        node.topics.change(command, false, TEST_TIMEOUT, &Consequences::default()).await.unwrap();
        node.maintenance.enforce_retention().await.unwrap();
    };
    node.maintenance.enforce_retention().await.unwrap();
    retain("3600").await;
    assert_eq!(partition.bounds(), (3, 3));
    assert_eq!(undelete(false).await.unwrap_err(), "not_undeleted", "they would be deleted again at once");
    retain("-1").await;
    assert_eq!(undelete(false).await.unwrap(), "topic orders: 3 records undeleted");
    assert_eq!(partition.bounds(), (0, 3));

    // What retention deletes day by day must free its space.
    retain("1000").await;
    partition.forget_deleted().await.unwrap();
    alone.append(topic, 4).await;
    node.maintenance.enforce_retention().await.unwrap();
    assert_eq!((partition.bounds(), partition.deleted()), ((4, 4), None));
    alone.stop().await;
}

/// A batch as brokers before feature level 11 stored it: its header has `claimed` for the greatest timestamp.
async fn append_unvalidated(partition: &Arc<LivePartition>, codec: Codec, timestamp: i64, claimed: i64) {
    let rules = Rules { compression: Some(Compression::usual(codec)), ..Rules::default() };
    let mut bytes = prepare(one_record(timestamp), &rules).unwrap().0.to_vec();
    bytes[35..43].copy_from_slice(&claimed.to_be_bytes());
    let summary = BatchSummary::of(&BatchHeader::parse(&bytes).unwrap()).unwrap();
    let batch = NewBatch { bytes: bytes.into(), summary, only_in_term: None, insists: false };
    partition.append(batch).await.unwrap().unwrap();
}

#[tokio::test]
async fn stored_records_are_kept_although_their_header_says_that_they_are_old() {
    let alone = alone(Duration::from_hours(1)).await;
    let node = alone.node();
    for (codec, claimed) in [(Codec::None, -1), (Codec::None, 1_000), (Codec::Gzip, -1), (Codec::Zstd, 1_000)]
    {
        let topic = alone.topic(&format!("{codec}{claimed}"), "3600000").await;
        let partition = alone.partition(topic);
        append_unvalidated(&partition, codec, 1_000, 1_000).await;
        append_unvalidated(&partition, codec, now_ms() - 60_000, claimed).await;
        append_unvalidated(&partition, codec, 1_000, 1_000).await;
        for _ in 0..2 {
            node.maintenance.enforce_retention().await.unwrap();
            assert_eq!(partition.bounds(), (1, 3), "{codec}, {claimed}");
        }
        assert!(partition.has_validation_mark());

        let changes = [("retention.ms".to_owned(), Some("1000".to_owned()))].into();
        node.topics
            .change(
                Command::AlterTopicConfig { topic, changes },
                false,
                TEST_TIMEOUT,
                &Consequences::default(),
            )
            .await
            .unwrap();
        node.maintenance.enforce_retention().await.unwrap();
        assert_eq!(partition.bounds(), (3, 3));
    }
    alone.stop().await;
}

#[tokio::test]
async fn retention_by_size_does_not_depend_on_timestamps() {
    let alone = alone(Duration::from_hours(1)).await;
    let topic =
        alone.topic_with("small", &[("retention.ms", "3600000"), ("retention.bytes", "100000")]).await;
    let partition = alone.partition(topic);
    for _ in 0..4 {
        append_unvalidated(&partition, Codec::None, now_ms(), 1_000).await;
    }
    alone.node().maintenance.enforce_retention().await.unwrap();
    assert_eq!(partition.bounds(), (2, 4));
    alone.stop().await;
}

#[tokio::test]
async fn records_after_the_mark_are_not_read_until_a_restore_removes_the_mark() {
    let alone = alone(Duration::from_hours(1)).await;
    let partition = alone.partition(alone.topic("orders", "3600000").await);
    partition.propose_validation_mark().await.unwrap();
    append_unvalidated(&partition, Codec::None, now_ms(), 1_000).await;
    let maintenance = &alone.node().maintenance;
    assert_eq!(maintenance.check_age(&partition, 0..1, 2_000).await, Checked::AllOlder);
    partition.seal(partition.ready_term().unwrap(), || true).await.unwrap();
    assert_eq!(maintenance.check_age(&partition, 0..1, 2_000).await, Checked::NewerAt(0));
    alone.stop().await;
}

const HOUR_MS: i64 = 3_600_000;

/// Appends records that are so small that they share an interval of the time index.
async fn trickle(partition: &Arc<LivePartition>, timestamps: &[i64]) {
    for timestamp in timestamps {
        let mut builder = BatchBuilder::new();
        builder.push(*timestamp, None, Some(b"small"));
        let (bytes, summary) = prepare(builder.finish().unwrap(), &Rules::default()).unwrap();
        let batch = NewBatch { bytes, summary, only_in_term: None, insists: false };
        partition.append(batch).await.unwrap().unwrap();
    }
}

async fn preview(alone: &TestNode, topic: Uuid, at_ms: i64) -> i64 {
    let context = &alone.node().context;
    context
        .expired(&alone.partition(topic), context.metadata.image().topic_by_id(&topic).unwrap(), at_ms)
        .await
}

async fn set_retention(alone: &TestNode, topic: Uuid, ms: i64) {
    let changes = [("retention.ms".to_owned(), Some(ms.to_string()))].into();
    alone
        .node()
        .topics
        .change(Command::AlterTopicConfig { topic, changes }, false, TEST_TIMEOUT, &Consequences::default())
        .await
        .unwrap();
}

async fn restarted(alone: TestNode, topic: Uuid) -> TestNode {
    let (alone, deadline) = (Box::pin(alone.restart()).await, Instant::now() + TEST_TIMEOUT);
    while alone.find(topic).is_none_or(|partition| partition.ready_term().is_none()) {
        assert!(Instant::now() < deadline, "the partition has no leader");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    alone
}

#[tokio::test]
async fn an_expired_record_waits_for_newer_ones_no_longer_than_the_stated_delay() {
    let (alone, now) = (alone(Duration::from_hours(1)).await, now_ms());
    for (segment_ms, delay_ms) in [("1000", 1_000), ("604800000", HOUR_MS / 10)] {
        let topic =
            alone.topic_with(segment_ms, &[("retention.ms", "3600000"), ("segment.ms", segment_ms)]).await;
        let (partition, old) = (alone.partition(topic), now - 2 * HOUR_MS);
        alone.node().maintenance.baselines.lock().observe(&alone.node().context);
        trickle(&partition, &[old, old + delay_ms, old + delay_ms + 1, now, old]).await;
        assert_eq!(preview(&alone, topic, old + HOUR_MS + delay_ms).await, 0);
        assert_eq!(preview(&alone, topic, old + HOUR_MS + delay_ms + 1).await, 2);
        assert_eq!(preview(&alone, topic, now).await, 3);
        alone.node().maintenance.enforce_retention().await.unwrap();
        assert_eq!((partition.bounds(), partition.deleted()), ((3, 5), None));
    }
    alone.stop().await;
}

#[tokio::test]
async fn records_without_a_timestamp_age_from_their_first_check_across_restarts() {
    let alone = alone(Duration::from_hours(1)).await;
    let (topic, before) = (alone.topic("orders", "3600000").await, now_ms());
    trickle(&alone.partition(topic), &[1_000, -1, 1_000, -1]).await;
    alone.node().maintenance.enforce_retention().await.unwrap();
    let after = now_ms();
    assert_eq!(alone.partition(topic).bounds(), (1, 4), "old neighbours do not make them old");
    let alone = restarted(alone, topic).await;
    trickle(&alone.partition(topic), &[-1]).await;
    assert_eq!(preview(&alone, topic, before + HOUR_MS).await, 1);
    assert_eq!(preview(&alone, topic, after + HOUR_MS + 1).await, 4);
    alone.stop().await;
}

#[tokio::test]
async fn a_shortened_retention_sets_records_aside_in_young_topics_and_after_restarts() {
    let mut alone = alone(Duration::from_hours(1)).await;
    for (is_checked, restarts) in [(false, false), (false, true), (true, true)] {
        let topic = alone.topic(&format!("{is_checked}-{restarts}"), "-1").await;
        trickle(&alone.partition(topic), &[1_000, 2_000]).await;
        if is_checked {
            alone.node().maintenance.enforce_retention().await.unwrap();
        }
        set_retention(&alone, topic, HOUR_MS).await;
        if restarts {
            alone = restarted(alone, topic).await;
        }
        alone.node().maintenance.enforce_retention().await.unwrap();
        let deleted = alone.partition(topic).deleted().unwrap();
        assert_eq!((deleted.from, deleted.until, deleted.by_retention), (0, 2, true));

        alone = restarted(alone, topic).await;
        let partition = alone.partition(topic);
        trickle(&partition, &[3_000]).await;
        alone.node().maintenance.enforce_retention().await.unwrap();
        assert_eq!(
            (partition.bounds(), partition.deleted()),
            ((3, 3), Some(deleted)),
            "the period continues"
        );

        set_retention(&alone, topic, -1).await;
        assert_eq!(partition.undelete().await, Ok(0));
        set_retention(&alone, topic, HOUR_MS).await;
        alone.node().maintenance.enforce_retention().await.unwrap();
        assert_eq!((partition.bounds(), partition.first_kept()), ((3, 3), 0), "the same mistake again");
    }
    alone.stop().await;
}

#[tokio::test]
async fn a_check_that_deletes_nothing_does_not_forget_that_retention_was_shortened() {
    let alone = alone(Duration::from_hours(1)).await;
    let topic = alone.topic("orders", "-1").await;
    alone.node().maintenance.baselines.lock().observe(&alone.node().context);
    trickle(&alone.partition(topic), &[now_ms()]).await;
    set_retention(&alone, topic, HOUR_MS).await;
    alone.node().maintenance.enforce_retention().await.unwrap();
    assert_eq!(alone.partition(topic).baseline(), Some(Retention::default()));
    alone.stop().await;
}
