//! Requests that are served on other threads, and responses that count against the budget.

use bytes::Bytes;
use kafka_protocol::{
    error::ResponseError,
    messages::{BrokerId, FetchRequest, FindCoordinatorRequest, ProduceRequest},
};
use tokio::io::AsyncWriteExt;

use super::{
    client::{Running, frame, until},
    fake::Fake,
    samples::*,
};
use crate::{Limits, request::Incoming};

/// A request with a batch for partition 0, and so many empty partitions that it is large.
fn large_produce(payload: &[u8]) -> ProduceRequest {
    let mut partitions = vec![(2, Bytes::new()); 20_000];
    partitions.push((0, batch(payload)));
    produce_of(9, &partitions)
}

#[tokio::test]
async fn a_large_request_keeps_its_place_between_small_ones() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    let small = |payload| produce_of(9, &[(0, batch(payload))]);
    let requests = [small(b"0"), large_produce(b"1"), small(b"2")];
    let pipelined: Vec<_> = (0..).zip(&requests).map(|(number, request)| frame(number, 9, request)).collect();
    connection.send_bytes(&pipelined.concat()).await;
    for number in 0..3 {
        let response = connection.receive::<ProduceRequest>(9, number).await;
        let last = response.responses[0].partition_responses.last().unwrap();
        assert_eq!(last.base_offset, i64::from(number));
    }
}

#[tokio::test]
async fn large_requests_without_a_response_are_served_although_the_client_hangs_up() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    let batches = vec![(0, batch(b"")); 17_000];
    connection.send(9, &produce_of(9, &batches).with_acks(0)).await;
    connection.send(9, &produce(9).with_acks(0)).await;
    connection.stream.shutdown().await.unwrap();
    until(|| running.node.produced().len() == batches.len() + 1).await;
}

#[test]
fn a_serving_thread_checks_a_long_frame_only_if_it_consists_of_record_batches() {
    let is_quick = |frame: &[u8]| {
        let frame = Bytes::copy_from_slice(&frame[4..]);
        Incoming::parse(frame.clone()).unwrap();
        Incoming::parse_if_quick(frame).unwrap().is_some()
    };
    let keys = |count| find_coordinator(4).with_coordinator_keys(vec![s("key"); count]);
    assert!(is_quick(&frame(1, 4, &keys(1_000))));
    assert!(!is_quick(&frame(1, 4, &keys(200_000))));
    assert!(!is_quick(&frame(1, 9, &produce_of(9, &vec![(2, Bytes::new()); 100_000]))));

    let mut request = produce_of(9, &vec![(0, batch(&[0; 4_000])); 1_000]);
    request.topic_data[0].name = topic_name("name");
    let batches = frame(1, 9, &request);
    assert!(is_quick(&batches));

    let mut not_utf8 = batches.to_vec();
    not_utf8[batches.windows(4).position(|bytes| bytes == b"name").unwrap()] = 0xFF;
    assert!(!is_quick(&not_utf8));

    // The tags of the header follow the client id, whose length ends at byte 13.
    let (header, body) = batches.split_at(14 + usize::from(batches[13]));
    assert!(!is_quick(&[header, &[1, 7, 0], &body[1..]].concat()));
}

#[tokio::test]
async fn a_client_that_hangs_up_during_a_long_check_gets_all_responses_in_order() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    let long = find_coordinator(4).with_coordinator_keys(vec![s(&"k".repeat(30_000)); 20]);
    let waiting = fetch(4).with_max_wait_ms(30_000).with_min_bytes(i32::MAX);
    let first = connection.send(4, &waiting).await;
    let second = connection.send(4, &long).await;
    connection.stream.shutdown().await.unwrap();
    connection.receive::<FetchRequest>(4, first).await;
    let response = connection.receive::<FindCoordinatorRequest>(4, second).await;
    assert_eq!(response.coordinators.len(), 20);
}

#[tokio::test]
async fn a_large_request_that_cannot_be_decoded_closes_the_connection() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    let request = find_coordinator(4).with_coordinator_keys(vec![s(""); 5_000]);
    let mut bytes = frame(1, 4, &request).to_vec();
    // The last key becomes null.
    let at = bytes.len() - 2;
    bytes[at] = 0;
    connection.send_bytes(&bytes).await;
    assert!(connection.is_closed().await);
}

#[tokio::test]
async fn an_unread_response_counts_against_the_budget_whatever_its_api() {
    let budget = 512 << 20;
    let running = Running::with(Fake::new(), Limits { response_budget: budget, ..Limits::default() }).await;
    let mut connection = running.connect().await;
    let request = find_coordinator(4).with_coordinator_keys(vec![s(&"k".repeat(30_000)); 1_000]);
    let correlation = connection.send(4, &request).await;
    until(|| running.server.budget().responses_left() < budget - 30_000_000).await;
    connection.receive::<FindCoordinatorRequest>(4, correlation).await;
    until(|| running.server.budget().responses_left() == budget).await;
}

#[tokio::test]
async fn a_string_that_kafka_does_not_read_closes_the_connection() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    let request = |length| find_coordinator(3).with_key(s(&"k".repeat(length)));
    connection.call(3, &request(32_767)).await;
    connection.send(3, &request(32_768)).await;
    assert!(connection.is_closed().await);
}

#[tokio::test]
async fn a_follower_does_not_read_the_guarded_topic() {
    let running = Running::new().await;
    running.node.add_topic("__history");
    let mut request = fetch(4).with_replica_id(BrokerId(2));
    request.topics[0].topic = topic_name("__history");
    let denied = ResponseError::TopicAuthorizationFailed.code();
    for (permissions, code) in
        [("CLUSTER_ACTION CLUSTER", denied), ("CLUSTER_ACTION CLUSTER, READ TOPIC __history", 0)]
    {
        running.node.acls().allow(permissions);
        let response = running.connect().await.call(4, &request).await;
        assert_eq!(response.responses[0].partitions[0].error_code, code);
    }
}
