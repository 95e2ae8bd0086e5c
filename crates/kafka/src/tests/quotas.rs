//! Quotas, and how clients that exceed them are slowed down.

use std::{
    collections::BTreeMap,
    sync::mpsc,
    time::{Duration, Instant},
};

use kafka_protocol::{
    error::ResponseError,
    messages::{
        CreateTopicsRequest, DescribeClientQuotasResponse, MetadataRequest, ProduceRequest, ProduceResponse,
        ResponseHeader, ResponseKind,
    },
    protocol::Decodable,
};
use tokio::{
    task::spawn_blocking,
    time::{advance, pause},
};

use super::{
    client::{Connection, Running, frame_of, until},
    fake::FORBIDDEN,
    samples::*,
    share_groups::{acknowledging, acquired},
};

const CLIENT: &[(&str, Option<&str>)] = &[("client-id", Some("test-client"))];
/// Bytes a second.
const LIMIT: u32 = 10_000;
/// The amount that may be used at once: the limit of eleven seconds.
const AT_ONCE: usize = 11 * LIMIT as usize;

async fn limited(key: &str) -> Running {
    let running = Running::new().await;
    limit(&running, key, Some(LIMIT.into())).await;
    running
}

async fn limit(running: &Running, key: &str, limit: Option<f64>) {
    let altered = running.connect().await.call(1, &set_quota(CLIENT, key, limit)).await;
    assert_eq!(altered.entries[0].error_code, 0, "{altered:?}");
}

async fn produce_bytes(connection: &mut Connection, bytes: usize) -> ProduceResponse {
    connection.call(9, &produce_of(9, &[(0, batch(&vec![7; bytes]))])).await
}

/// Stops Tokio's clock, so that only `advance` moves it, however slow the machine is. The clock would advance
/// by itself if no blocking task were running. This one ends when the guard is dropped, or after a minute.
pub(super) fn stop_time() -> mpsc::Sender<()> {
    let (guard, over) = mpsc::channel();
    pause();
    spawn_blocking(move || over.recv_timeout(Duration::from_mins(1)));
    guard
}

/// Advances the clock by the throttle time that a client was given. Timers fire at the next full millisecond.
async fn wait_out_throttle(throttle_time_ms: i32) {
    advance(Duration::from_millis(throttle_time_ms as u64 + 1)).await;
}

#[tokio::test]
async fn a_producer_gets_its_response_at_once_and_its_next_request_is_read_when_it_has_waited() {
    let _still = stop_time();
    let running = limited("producer_byte_rate").await;
    let mut greedy = running.connect().await;
    assert_eq!(produce_bytes(&mut greedy, AT_ONCE / 2).await.throttle_time_ms, 0);
    // Two seconds' worth more than what may be used at once.
    let throttled = produce_bytes(&mut greedy, AT_ONCE / 2 + 2 * LIMIT as usize).await;
    assert_eq!(throttled.responses[0].partition_responses[0].error_code, 0);
    assert!(throttled.throttle_time_ms >= 2_000, "{throttled:?}");

    let correlation_id = greedy.send(12, &metadata(12)).await;
    // Another client id has a limit of its own, which is none here.
    let mut other = running.connect().await;
    other.send_bytes(&frame_of("other", 1, 9, &produce_of(9, &[(0, batch(&vec![7; 3 * AT_ONCE]))]))).await;
    assert_eq!(other.receive::<ProduceRequest>(9, 1).await.throttle_time_ms, 0);
    greedy.stream.try_read(&mut [0]).expect_err("it is not read");
    wait_out_throttle(throttled.throttle_time_ms).await;
    greedy.receive::<MetadataRequest>(12, correlation_id).await;
    assert!(running.traffic.report().throttled_ms > 0);
}

#[tokio::test]
async fn clients_that_share_a_limit_wait_for_each_other_until_it_is_raised() {
    let running = limited("producer_byte_rate").await;
    assert!(produce_bytes(&mut running.connect().await, 2 * AT_ONCE).await.throttle_time_ms > 0);
    assert!(produce_bytes(&mut running.connect().await, 1).await.throttle_time_ms > 0);
    limit(&running, "producer_byte_rate", Some(1e9)).await;
    let mut connection = running.connect().await;
    assert_eq!(produce_bytes(&mut connection, 1).await.throttle_time_ms, 0);
    // A connection that is open learns of it too.
    limit(&running, "producer_byte_rate", Some(1.0)).await;
    assert!(produce_bytes(&mut connection, 1_000).await.throttle_time_ms > 0);
}

#[tokio::test]
async fn a_consumer_gets_what_it_may_and_then_nothing_until_it_has_waited() {
    let _still = stop_time();
    for version in [4, 18] {
        let running = limited("consumer_byte_rate").await;
        let large = AT_ONCE + 2 * LIMIT as usize;
        running.node.append(batch(&vec![1; large]));
        running.node.append(batch(b"next"));
        let mut connection = running.connect().await;
        // The first batch exceeds what may be used at once, and is still returned: otherwise the consumer
        // would never make progress.
        let first = connection.call(version, &fetch_of(version, &[(0, 0)])).await;
        assert_eq!(first.responses[0].partitions[0].records.as_ref().unwrap().len(), large + 61);
        assert!(first.throttle_time_ms > 0);
        // The client does not wait for its throttle time.
        let nothing = connection.call(version, &fetch_of(version, &[(0, 1)])).await;
        assert!(nothing.responses.is_empty() && nothing.throttle_time_ms > 0 && nothing.error_code == 0);
        wait_out_throttle(nothing.throttle_time_ms).await;
        let next = connection.call(version, &fetch_of(version, &[(0, 1)])).await;
        assert_eq!(next.responses[0].partitions[0].records.as_ref().unwrap().len(), 65);
    }
}

#[tokio::test]
async fn a_throttled_share_consumer_acknowledges_records_and_acquires_none() {
    let _still = stop_time();
    let running = limited("consumer_byte_rate").await;
    running.node.append(batch(&vec![1; AT_ONCE + 2 * LIMIT as usize]));
    let mut connection = running.connect().await;
    assert_eq!(acquired(&connection.call(1, &share_fetch(1)).await), [(0, 0)]);
    running.node.append(batch(b"next"));
    let throttled = running.connect().await.call(1, &acknowledging(1, 1)).await;
    assert!(acquired(&throttled).is_empty() && throttled.throttle_time_ms > 0);
    assert_eq!(running.node.shares.lock().calls, ["Renew 0", "Accept 0"]);
    wait_out_throttle(throttled.throttle_time_ms).await;
    assert_eq!(acquired(&connection.call(1, &share_fetch(1).with_share_session_epoch(2)).await), [(0, 1)]);
}

#[tokio::test]
async fn a_client_that_disconnects_is_served_what_has_arrived_and_holds_nothing() {
    let running = limited("producer_byte_rate").await;
    let mut connection = running.connect().await;
    produce_bytes(&mut connection, 100 * AT_ONCE).await;
    let last = produce_of(9, &[(0, batch(b"last"))]).with_acks(0);
    connection.send(9, &last).await;
    drop(connection);
    until(|| running.server.open_connections() == 0).await;
    assert_eq!(running.node.produced().len(), 2);
}

/// What becomes of each topic, and whether the client is throttled.
async fn create(running: &Running, version: i16, request: &CreateTopicsRequest) -> (Vec<i16>, bool) {
    let created = running.connect().await.call(version, request).await;
    (created.topics.iter().map(|topic| topic.error_code).collect(), created.throttle_time_ms > 0)
}

#[tokio::test]
async fn a_client_that_created_too_many_partitions_is_rejected_or_throttled_if_it_does_not_know_the_error() {
    let running = Running::new().await;
    limit(&running, "controller_mutation_rate", Some(0.3)).await;
    let with_many = |name: &str| {
        let mut request = create_topics(7);
        request.topics.truncate(1);
        request.topics[0].name = topic_name(name);
        request.topics[0].num_partitions = 1_000;
        request
    };
    // Neither creates anything.
    create(&running, 7, &with_many("new").with_validate_only(true)).await;
    create(&running, 7, &with_many(FORBIDDEN)).await;
    assert_eq!(create(&running, 7, &create_topics(7)).await, (vec![0, 0], false));
    let exceeded = ResponseError::ThrottlingQuotaExceeded.code();
    assert_eq!(create(&running, 7, &create_topics(7)).await, (vec![exceeded; 2], true));
    assert_eq!(create(&running, 5, &create_topics(5)).await, (vec![0, 0], true));
    let deleted = running.connect().await.call(6, &delete_topics(6)).await;
    assert_eq!(deleted.responses[1].error_code, exceeded);
    let grown = running.connect().await.call(3, &create_partitions(3)).await;
    assert_eq!(grown.results[0].error_code, exceeded);
}

/// Each request takes some CPU time, and so more than next to nothing.
#[tokio::test]
async fn a_client_over_its_request_quota_gets_the_throttle_time_in_every_response_that_begins_with_it() {
    let running = Running::new().await;
    let everybody = set_quota(&[("user", None)], "request_percentage", Some(1e-6));
    assert_eq!(running.connect().await.call(1, &everybody).await.entries[0].error_code, 0);
    let mut unthrottled: BTreeMap<String, Vec<i16>> = BTreeMap::new();
    for sample in SAMPLES.iter().filter(|sample| sample.is_native()) {
        let frame = sample.frame(&sample.body);
        let mut connection = running.connect().await;
        connection.send_bytes(&(frame.len() as i32).to_be_bytes()).await;
        connection.send_bytes(&frame).await;
        let mut reply = connection.receive_frame().await.unwrap();
        let header = sample.served.api.response_header_version(sample.version);
        ResponseHeader::decode(&mut reply, header).unwrap();
        let response = ResponseKind::decode(sample.served.api, &mut reply, sample.version).unwrap();
        if format!("{response:?}").contains("throttle_time_ms: 0") {
            unthrottled.entry(format!("{:?}", sample.served.api)).or_default().push(sample.version);
        }
    }
    unthrottled.retain(|api, _| {
        !["ApiVersions", "OffsetDelete", "Produce"].contains(&api.as_str())
            && !api.ends_with("DelegationToken")
    });
    let without_the_time = [
        ("DescribeGroups", vec![0]),
        ("FindCoordinator", vec![0]),
        ("Heartbeat", vec![0]),
        ("JoinGroup", vec![0, 1]),
        ("LeaveGroup", vec![0]),
        ("ListGroups", vec![0]),
        ("ListOffsets", vec![1]),
        ("Metadata", vec![0, 1, 2]),
        ("OffsetCommit", vec![2]),
        ("OffsetFetch", vec![1, 2]),
        ("SyncGroup", vec![0]),
    ];
    assert_eq!(unthrottled, without_the_time.map(|(api, versions)| (api.to_owned(), versions)).into());
}

#[tokio::test]
async fn an_address_that_connects_too_often_waits_and_is_turned_away_in_the_end() {
    let running = Running::new().await;
    let everybody = set_quota(&[("ip", None)], "connection_creation_rate", Some(1.0));
    assert_eq!(running.connect().await.call(1, &everybody).await.entries[0].error_code, 0);
    let begun = Instant::now();
    let mut connections = Vec::new();
    for _ in 0..40 {
        connections.push(running.connect().await);
    }
    connections[0].call(3, &api_versions(3)).await;
    let elsewhere = std::net::Ipv4Addr::new(127, 0, 0, 2);
    running.connect_from(elsewhere).await.call(3, &api_versions(3)).await;
    connections[11].call(3, &api_versions(3)).await;
    assert!(begun.elapsed() > Duration::from_millis(500));
    assert!(connections[39].is_closed().await);
}

fn quota_lines(response: &DescribeClientQuotasResponse) -> Vec<String> {
    let entries = response.entries.iter().flatten().map(|entry| {
        let entity = entry.entity.iter().map(|part| {
            format!("{}={}", &*part.entity_type, part.entity_name.as_deref().unwrap_or("<default>"))
        });
        let values = entry.values.iter().map(|value| format!("{}={}", &*value.key, value.value));
        entity.chain(values).collect::<Vec<_>>().join(" ")
    });
    entries.collect()
}

#[tokio::test]
async fn quotas_are_described_as_they_were_set_and_only_for_entities_that_have_any() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    let both = &[("client-id", None), ("user", Some("alice"))];
    for (entity, key, limit) in [
        (&both[1..], "producer_byte_rate", Some(1024.0)),
        (&both[1..], "controller_mutation_rate", Some(0.5)),
        (both, "consumer_byte_rate", Some(5.0)),
        (&[("user", None)], "consumer_byte_rate", Some(6.0)),
        (&[("user", None)], "consumer_byte_rate", None),
    ] {
        assert_eq!(connection.call(1, &set_quota(entity, key, limit)).await.entries[0].error_code, 0);
    }
    let described = connection.call(1, &describe_client_quotas(1)).await;
    assert_eq!(
        quota_lines(&described),
        [
            "user=alice producer_byte_rate=1024 controller_mutation_rate=0.5",
            "user=alice client-id=<default> consumer_byte_rate=5"
        ]
    );
    let strict = connection.call(1, &describe_client_quotas(1).with_strict(true)).await;
    assert_eq!(quota_lines(&strict).len(), 1);
}

#[tokio::test]
async fn what_cannot_be_set_is_rejected_by_itself_with_the_reason() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    let alice: &[(&str, Option<&str>)] = &[("user", Some("alice"))];
    let mut request = set_quota(alice, "producer_byte_rate", Some(0.0));
    for (entity, key, limit) in [
        (&[("user", Some("bob"))][..], "connection_creation_rate", 5.0),
        (&[("user", Some("carol"))], "producer_byte_rate", 5.5),
        (&[("user", Some("dave"))], "unheard_of", 5.0),
        (&[("ip", Some("localhost"))], "connection_creation_rate", 5.0),
        (&[("user", Some("fine"))], "producer_byte_rate", 5.0),
    ] {
        request.entries.extend(set_quota(entity, key, Some(limit)).entries);
    }
    let mut twice = request.clone();
    twice.entries.extend(set_quota(&[("user", Some("fine"))], "consumer_byte_rate", Some(5.0)).entries);
    twice.entries.drain(..5);
    let rejected = ResponseError::InvalidRequest.code();
    let response = connection.call(1, &twice).await;
    assert!(response.entries.iter().all(|entry| entry.error_code == rejected), "{response:?}");
    for is_made in [false, true] {
        let response = connection.call(1, &request.clone().with_validate_only(!is_made)).await;
        let codes: Vec<_> = response.entries.iter().map(|entry| entry.error_code).collect();
        assert_eq!(codes, [rejected, rejected, rejected, rejected, rejected, 0]);
        assert!(response.entries[..5].iter().all(|entry| entry.error_message.is_some()));
        let described = connection.call(1, &describe_client_quotas(1)).await;
        assert_eq!(quota_lines(&described).len(), usize::from(is_made));
    }
}
