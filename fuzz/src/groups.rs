//! The brokers' own topics: `__consumer_offsets`, from which the coordinator loads groups, and the cluster's history. Members of
//! groups choose much of what is in them.

use std::ops::ControlFlow;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use bytes::Bytes;
use chronik_coordinator::records::{
    CommittedOffset, GroupMetadata, Key, assigned_partitions, subscribed_topics,
};
use chronik_coordinator::transactions::Transaction;
use chronik_coordinator::{Client, Coordinator, CoordinatorConfig, GroupRequest};
use chronik_history::{Entry, entry, timeline};
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use kafka_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, DescribeGroupsRequest, GroupId,
    HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest, ListGroupsRequest, OffsetFetchRequest,
    SyncGroupRequest,
};
use kafka_protocol::protocol::StrBytes;
use serde_json::Value;

use crate::input::Input;
use crate::json::document;
use crate::offsets::Offsets;
use crate::samples;
use crate::simulation::{BEGIN_MS, pass, run};

/// The group that requests are about.
pub const GROUP: &str = "group";

static ENTRIES: LazyLock<Vec<Value>> = LazyLock::new(samples::entries);

/// The first byte says what the rest is: records of `__consumer_offsets` and requests to the coordinator that has loaded
/// them, or the cluster's history.
pub fn groups(input: &[u8]) {
    let mut input = Input::new(input);
    match input.byte() % 8 {
        0..=2 => record(input.piece(), input.rest()),
        3..=5 => run(coordinate(&mut input)),
        6 => history(&stored(input.rest())),
        _ => history(&entries_from_json(&mut input)),
    }
}

/// Reads a record. What can be read can be written, and is then the same.
fn record(key: &[u8], value: &[u8]) {
    let (key, value) = (Bytes::copy_from_slice(key), Bytes::copy_from_slice(value));
    if let Ok(key) = Key::decode(key) {
        assert_eq!(Key::decode(key.encode().expect("short names")), Ok(key));
    }
    if let Ok(offset) = CommittedOffset::decode(value.clone())
        && let Ok(written) = offset.encode()
    {
        assert_eq!(CommittedOffset::decode(written), Ok(offset));
    }
    if let Ok(transaction) = Transaction::decode(value.clone())
        && let Ok(written) = transaction.encode()
    {
        assert!(Transaction::decode(written).is_ok());
    }
    if let Ok(group) = GroupMetadata::decode(value.clone())
        && let Ok(written) = group.encode()
    {
        assert_eq!(GroupMetadata::decode(written), Ok(group));
    }
    let _ = (subscribed_topics(&value), assigned_partitions(&value));
}

/// Loads groups from records, and lets clients go on with them.
async fn coordinate(input: &mut Input<'_>) {
    let store = Arc::new(Offsets::default());
    for _ in 0..input.byte() % 16 {
        let (key, value) = (Bytes::copy_from_slice(input.piece()), Bytes::copy_from_slice(input.piece()));
        store.records.lock().push((key, Some(value).filter(|value| !value.is_empty())));
    }
    let config = CoordinatorConfig {
        initial_rebalance_delay: Duration::ZERO,
        retention_check_interval: Duration::from_hours(24),
        ..CoordinatorConfig::default()
    };
    let coordinator = Arc::new(Coordinator::new(store.clone(), config.clone()));
    coordinator.report().await.expect("whatever cannot be read is skipped");
    while !input.is_empty() {
        let (what, number, bytes) = (input.byte(), input.number(), Bytes::copy_from_slice(input.piece()));
        send_request(&coordinator, what, number, &bytes).await;
    }
    pass(Duration::from_hours(8 * 24)).await;
    coordinator.report().await.expect("it goes on");
    let next = Coordinator::new(store, config);
    next.report().await.expect("the next leader can go on");
}

/// Sends a request of a member.
async fn send_request(coordinator: &Coordinator<Offsets>, what: u8, number: u64, bytes: &Bytes) {
    let text = || StrBytes::from_string(String::from_utf8_lossy(bytes).into_owned());
    let group = GroupId(StrBytes::from_static_str(GROUP));
    let generation = number as i32;
    match what % 8 {
        7 if what >= 128 => {
            let heartbeat = ConsumerGroupHeartbeatRequest::default()
                .with_group_id(group.clone())
                .with_member_id(StrBytes::from_string((number >> 32 & 3).to_string()))
                .with_member_epoch(generation % 8)
                .with_rebalance_timeout_ms(1_000)
                .with_subscribed_topic_regex(Some(text()))
                .with_topic_partitions(Some(Vec::new()));
            let client = Client { id: "fuzz", host: "/127.0.0.1", api_version: 1 };
            coordinator.consumer_heartbeat(client, heartbeat, Arc::new(|_| true)).await;
            await_response(coordinator, ConsumerGroupDescribeRequest::default().with_group_ids(vec![group]))
                .await;
        }
        0 | 1 => {
            let protocol = JoinGroupRequestProtocol::default()
                .with_name(StrBytes::from_static_str("range"))
                .with_metadata(bytes.clone());
            let join = JoinGroupRequest::default()
                .with_group_id(group)
                .with_session_timeout_ms(10_000)
                .with_rebalance_timeout_ms(generation)
                .with_protocol_type(StrBytes::from_static_str("consumer"))
                .with_protocols(vec![protocol]);
            await_response(coordinator, join).await;
        }
        2 => {
            let assignment = SyncGroupRequestAssignment::default()
                .with_member_id(StrBytes::from_static_str("member"))
                .with_assignment(bytes.clone());
            let sync = SyncGroupRequest::default()
                .with_group_id(group)
                .with_generation_id(generation)
                .with_member_id(StrBytes::from_static_str("member"))
                .with_assignments(vec![assignment]);
            await_response(coordinator, sync).await;
        }
        3 => {
            let beat = HeartbeatRequest::default()
                .with_group_id(group)
                .with_generation_id(generation)
                .with_member_id(text());
            await_response(coordinator, beat).await;
        }
        4 => {
            await_response(
                coordinator,
                LeaveGroupRequest::default().with_group_id(group).with_member_id(text()),
            )
            .await;
        }
        5 => await_response(coordinator, DescribeGroupsRequest::default().with_groups(vec![group])).await,
        6 => {
            await_response(coordinator, OffsetFetchRequest::default().with_group_id(group).with_topics(None))
                .await;
            await_response(coordinator, ListGroupsRequest::default()).await;
        }
        _ => pass(Duration::from_millis(number.min(1 << 32))).await,
    }
}

/// Waits for a response for as long as a client does.
async fn await_response<R: GroupRequest<Offsets>>(coordinator: &Coordinator<Offsets>, request: R) {
    let client = Client { id: "client", host: "/10.0.0.1", api_version: 2 };
    let _ = tokio::time::timeout(Duration::from_secs(30), request.handled_by(coordinator, client)).await;
}

/// Entries from record batches, as the topic has them.
fn stored(batches: &[u8]) -> Vec<Entry> {
    let mut entries = Vec::new();
    entry::read(batches, |stored| {
        entries.push(stored.entry);
        ControlFlow::Continue(())
    });
    entries
}

/// Entries from the documents that `json` makes. They come back from the topic as they were written to it.
fn entries_from_json(input: &mut Input<'_>) -> Vec<Entry> {
    let mut entries = Vec::new();
    while !input.is_empty() {
        entries.extend(serde_json::from_slice::<Entry>(&document(input.piece(), &ENTRIES)).ok());
    }
    let shared: Vec<_> = entries.iter().cloned().map(Into::into).collect();
    if let Some((batch, count)) = entry::batch(&shared, BEGIN_MS) {
        assert_eq!(stored(&batch), entries[..count]);
    }
    entries
}

/// Returns the history of an object.
fn history(entries: &[Entry]) {
    for object in ["topic orders", "orders-3", "node 2"] {
        let _ = timeline(object, entries);
    }
    for entry in entries {
        let _ = entry.clone().into_event();
    }
}
