//! No client's requests keep the node from serving others.

use std::net::Ipv4Addr;

use futures::future::join_all;
use kafka_protocol::messages::{
    FetchRequest, ListOffsetsRequest, MetadataRequest, fetch_request::ForgottenTopic,
    metadata_request::MetadataRequestTopic,
};
use tokio::time::Instant;

use super::{
    client::{Connection, Running, frame, until},
    fake::Fake,
    samples::{api_versions, batch, fetch, list_offsets_at, metadata, produce_of, topic_name},
};
use crate::Limits;

const FOREVER: i32 = i32::MAX;
const ELSEWHERE: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);

/// Returns a Fetch request that waits, and is large with fields that its response does not need.
fn bloated(version: i16) -> FetchRequest {
    let nothing = vec![ForgottenTopic::default().with_topic(topic_name("")); 20_000];
    fetch(version).with_max_wait_ms(FOREVER).with_forgotten_topics_data(nothing)
}

/// The whole budget for requests.
fn left(running: &Running) -> (usize, usize) {
    (running.server.budget().frames_left(), running.server.budget().decoded_left())
}

#[tokio::test]
async fn a_waiting_fetch_holds_only_what_it_needs_to_look_again() {
    let running = Running::new().await;
    let whole = left(&running);
    let mut greedy = running.connect().await;
    for _ in 0..4 {
        greedy.send(11, &bloated(11)).await;
    }
    until(|| running.node.waiting() == 1).await;
    // A topic and a partition each, which take the memory of four decoded elements.
    until(|| left(&running) == (whole.0, whole.1 - 4 * 4 * 320)).await;
    running.connect().await.call(12, &metadata(12)).await;
    drop(greedy);
    until(|| running.node.waiting() == 0 && left(&running) == whole).await;
}

#[tokio::test]
async fn records_that_are_not_enough_are_not_held_while_more_are_waited_for() {
    let running = Running::new().await;
    let mut patient = running.connect().await;
    let whole = running.server.budget().responses_left();
    running.node.append(batch(&[7; 1_000]));
    let request = fetch(11).with_max_wait_ms(FOREVER).with_min_bytes(2_000);
    let fetching = patient.send(11, &request).await;
    until(|| running.node.waiting() == 1 && running.server.budget().responses_left() == whole).await;
    running.node.append(batch(&[8; 1_000]));
    let response = patient.receive::<FetchRequest>(11, fetching).await;
    assert_eq!(response.responses[0].partitions[0].records.as_ref().unwrap().len(), 2 * 1_061);
}

#[tokio::test]
async fn a_client_that_is_gone_is_not_waited_for_though_more_of_what_it_sent_is_unread() {
    let limits = Limits { max_in_flight: 2, ..Limits::default() };
    let running = Running::with(Fake::new(), limits).await;
    let whole = left(&running);
    let mut leaving = running.connect().await;
    for _ in 0..5 {
        leaving.send(16, &fetch(16).with_max_wait_ms(FOREVER)).await;
    }
    leaving.send(9, &produce_of(9, &[(2, batch(b"without an answer"))]).with_acks(0)).await;
    until(|| running.node.waiting() == 1).await;
    assert!(running.node.produced().is_empty());
    drop(leaving);
    until(|| running.server.open_connections() == 0 && left(&running) == whole).await;
    assert_eq!((running.node.waiting(), running.node.produced().len()), (0, 1));
}

#[tokio::test(start_paused = true)]
async fn no_wait_is_longer_than_half_a_minute() {
    let running = Running::new().await;
    let mut patient = running.connect().await;
    let sent_at = Instant::now();
    patient.send(16, &fetch(16).with_max_wait_ms(FOREVER)).await;
    patient.stream.readable().await.unwrap();
    assert_eq!(sent_at.elapsed().as_secs(), 30);
    let response = patient.receive::<FetchRequest>(16, 1).await;
    assert_eq!(response.responses[0].partitions[0].error_code, 0);
}

#[tokio::test]
async fn one_address_cannot_exhaust_the_pool() {
    let limits = Limits { request_budget: 8 << 20, max_connections: 400, ..Limits::default() };
    let running = Running::with(Fake::new(), limits).await;
    let whole = left(&running).0;
    let request = frame(1, 9, &produce_of(9, &[(0, batch(&vec![7; 60_000]))]));
    let greedy = join_all((0..300).map(|_| async {
        let mut connection = running.connect_from(ELSEWHERE).await;
        connection.send_bytes(&request[..50_000]).await;
        connection
    }));
    let greedy: Vec<Connection> = greedy.await;
    // Three mebibytes are there for frames of this size: all but the reserve is taken.
    until(|| left(&running).0 < whole - (2 << 20)).await;
    let mut modest = running.connect().await;
    modest.call(9, &produce_of(9, &[(0, batch(&vec![7; 60_000]))])).await;
    drop(greedy);
    until(|| left(&running).0 == whole).await;
}

#[tokio::test]
async fn an_address_that_has_most_of_the_connections_gets_no_more() {
    let limits = Limits { max_connections: 8, ..Limits::default() };
    let running = Running::with(Fake::new(), limits).await;
    let mut greedy = join_all((0..6).map(|_| running.connect_from(ELSEWHERE))).await;
    for connection in &mut greedy {
        connection.call(3, &api_versions(3)).await;
    }
    assert!(running.connect_from(ELSEWHERE).await.is_closed().await);
    running.connect().await.call(3, &api_versions(3)).await;
}

#[tokio::test]
async fn a_query_response_is_not_built_before_it_can_be_written() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    let fetching = connection.send(16, &fetch(16).with_max_wait_ms(FOREVER)).await;
    let describing = connection.send(12, &metadata(12).with_topics(None)).await;
    until(|| running.node.waiting() == 1).await;
    let new = MetadataRequestTopic::default().with_name(Some(topic_name("new")));
    running.connect().await.call(1, &metadata(1).with_topics(Some(vec![new]))).await;
    running.node.append(batch(b"news"));
    connection.receive::<FetchRequest>(16, fetching).await;
    let described = connection.receive::<MetadataRequest>(12, describing).await;
    let names: Vec<_> = described.topics.iter().filter_map(|topic| topic.name.clone()).collect();
    assert!(names.contains(&topic_name("new")), "{names:?}");
}

#[tokio::test]
async fn a_connection_looks_up_one_offset_by_time_at_a_time() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    for _ in 0..50 {
        connection.send(7, &list_offsets_at(7, 1_000)).await;
    }
    for correlation in 1..=50 {
        let response = connection.receive::<ListOffsetsRequest>(7, correlation).await;
        assert_eq!(response.topics[0].partitions[0].timestamp, 1_000);
    }
    assert_eq!(running.node.most_searches(), 1);
}
