//! Responses that need current metadata, or a confirmed leader.

use std::sync::atomic::Ordering;

use kafka_protocol::{
    error::ResponseError::{
        self, LeaderNotAvailable, NotLeaderOrFollower, UnknownTopicId, UnknownTopicOrPartition,
    },
    messages::{FetchRequest, MetadataRequest, ProduceRequest},
    protocol::Request,
};
use uuid::Uuid;

use super::{
    client::{Connection, Running, until},
    samples::{self, topic_name},
};

const NEW: &str = "new";

fn metadata_of_new() -> MetadataRequest {
    let mut request = samples::metadata(12);
    request.topics.as_mut().unwrap()[0].name = Some(topic_name(NEW));
    request
}

fn produce_to_new() -> ProduceRequest {
    let mut request = samples::produce(9);
    request.topic_data[0].name = topic_name(NEW);
    request
}

fn fetch_from_new() -> FetchRequest {
    let mut request = samples::fetch(13);
    request.topics[0].topic_id = Uuid::from_u128(0x5678);
    request
}

/// Returns the errors of requests for a topic or partition that the node does not know.
async fn errors(connection: &mut Connection) -> [ResponseError; 7] {
    let (mut offsets, mut epochs) = (samples::list_offsets(7), samples::offset_for_leader_epoch(4));
    (offsets.topics[0].name, epochs.topics[0].topic) = (topic_name(NEW), topic_name(NEW));
    let mut describe = samples::describe_topic_partitions(0).with_cursor(None);
    describe.topics[0].name = topic_name(NEW);
    let codes = [
        connection.call(13, &fetch_from_new()).await.responses[0].partitions[0].error_code,
        connection.call(9, &produce_to_new()).await.responses[0].partition_responses[0].error_code,
        connection.call(7, &offsets).await.topics[0].partitions[0].error_code,
        connection.call(4, &epochs).await.topics[0].partitions[0].error_code,
        connection.call(2, &samples::delete_records_of("topic", &[(9, 0)])).await.topics[0].partitions[0]
            .error_code,
        connection.call(0, &describe).await.topics[0].error_code,
        connection.call(12, &metadata_of_new()).await.topics[0].error_code,
    ];
    codes.map(|code| ResponseError::try_from_code(code).unwrap())
}

#[tokio::test]
async fn only_a_node_with_current_metadata_reports_a_topic_as_unknown() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    let current = errors(&mut connection).await;
    assert_eq!(current[0], UnknownTopicId);
    assert_eq!(current[1..], [UnknownTopicOrPartition; 6]);
    running.node.is_cut_off.store(true, Ordering::Relaxed);
    let stale = errors(&mut connection).await;
    assert_eq!(stale[..5], [NotLeaderOrFollower; 5]);
    assert_eq!(stale[5..], [LeaderNotAvailable; 2]);
}

#[tokio::test]
async fn a_topic_that_arrives_with_the_confirmation_is_not_unknown() {
    async fn call<R: Request>(version: i16, request: R) -> R::Response {
        let running = Running::new().await;
        *running.node.missed_topic.lock() = Some(NEW);
        running.connect().await.call(version, &request).await
    }
    let retry = NotLeaderOrFollower.code();
    assert_eq!(call(12, metadata_of_new()).await.topics[0].partitions.len(), 1);
    assert_eq!(call(9, produce_to_new()).await.responses[0].partition_responses[0].error_code, retry);
    assert_eq!(call(13, fetch_from_new()).await.responses[0].partitions[0].error_code, retry);
}

#[tokio::test]
async fn ordinary_requests_confirm_nothing() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    connection.call(12, &samples::metadata(12)).await;
    connection.call(9, &samples::produce(9)).await;
    connection.call(13, &samples::fetch(13)).await;
    connection.call(8, &samples::offset_commit(8)).await;
    assert_eq!(running.node.confirmations.load(Ordering::Relaxed), 0);
}

#[tokio::test]
async fn the_partitions_of_a_request_are_confirmed_concurrently() {
    /// Lets the quorum respond only when two confirmations wait for it.
    async fn call<R: Request>(version: i16, request: R) -> R::Response {
        let running = Running::new().await;
        let (mut connection, quorum) = (running.connect().await, running.node.quorum.lock().await);
        let respond = async {
            until(|| running.node.confirmations.load(Ordering::Relaxed) == 2).await;
            drop(quorum);
        };
        tokio::join!(connection.call(version, &request), respond).0
    }
    let fetched = call(12, samples::fetch_of(12, &[(0, 99), (2, 99)])).await;
    assert_eq!(fetched.responses[0].partitions[1].error_code, ResponseError::OffsetOutOfRange.code());

    let mut by_time = samples::list_offsets_at(7, 1_000);
    let partitions = &mut by_time.topics[0].partitions;
    partitions.push(partitions[0].clone().with_partition_index(1));
    assert_eq!(call(7, by_time).await.topics[0].partitions[1].timestamp, 1_000);

    let mut epochs = samples::offset_for_leader_epoch(4);
    let partitions = &mut epochs.topics[0].partitions;
    partitions.push(partitions[0].clone().with_partition(1));
    assert_eq!(call(4, epochs).await.topics[0].partitions[1].end_offset, 99);
}
