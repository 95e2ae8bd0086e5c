//! The node knows from the requests which clients use a topic.

use kafka_protocol::error::ResponseError;
use tokio::time::Instant;

use super::{
    client::{Running, frame_of},
    fake::TOPIC_ID,
    samples::{fetch, produce, topic_name},
};
use crate::RecentClient;

#[tokio::test]
async fn producers_and_consumers_are_known_by_name_and_address() {
    let running = Running::new().await;
    let recent = || running.node.clients.of(TOPIC_ID, Instant::now()).clients;
    let (mut producer, mut consumer) = (running.connect().await, running.connect().await);

    let mut rejected = produce(9);
    rejected.topic_data[0].name = topic_name("unknown");
    let response = producer.call(9, &rejected).await;
    let code = response.responses[0].partition_responses[0].error_code;
    assert_eq!(code, ResponseError::UnknownTopicOrPartition.code());
    assert_eq!(recent(), []);

    producer.call(13, &produce(13)).await;
    consumer.send_bytes(&frame_of("billing", 1, 12, &fetch(12))).await;
    consumer.receive_frame().await.unwrap();
    let mut seen = recent();
    seen.sort_by(|a, b| a.client_id.cmp(&b.client_id));
    let summary = |client: &RecentClient| {
        let by = format!("{} at {}", client.by.principal, client.by.host);
        (client.client_id.clone(), by, client.wrote.is_some(), client.read.is_some())
    };
    let by = "User:ANONYMOUS at 127.0.0.1";
    assert_eq!(
        seen.iter().map(summary).collect::<Vec<_>>(),
        [("billing".into(), by.into(), false, true), ("test-client".into(), by.into(), true, false)]
    );
}
