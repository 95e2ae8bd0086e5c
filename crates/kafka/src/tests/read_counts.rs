//! How many reads and round trips a fetch takes.

use std::sync::atomic::Ordering::Relaxed;

use kafka_protocol::{
    error::ResponseError,
    messages::{FetchRequest, FetchResponse},
};

use super::{
    acls::errors,
    client::{Running, until},
    samples::{batch, fetch_of, share_acknowledge},
    share_groups::{acquired, fetching},
};

/// The size of a batch.
const SIZE: i32 = 1_000;
/// Partitions that the node leads.
const PARTITIONS: std::ops::Range<i32> = 2..42;

fn append(running: &Running, partition: i32) {
    running.node.append_to("topic", partition, batch(&[7; SIZE as usize - 61]));
}

/// Starts a node with so many batches in each of the [`PARTITIONS`].
async fn with_backlog(batches: usize) -> Running {
    let running = Running::new().await;
    running.node.set_partitions(PARTITIONS.end);
    for _ in 0..batches {
        PARTITIONS.for_each(|partition| append(&running, partition));
    }
    running
}

fn fetch_of_all(partition_max_bytes: i32) -> FetchRequest {
    let mut request = fetch_of(11, &PARTITIONS.map(|partition| (partition, 0)).collect::<Vec<_>>());
    for partition in &mut request.topics[0].partitions {
        partition.partition_max_bytes = partition_max_bytes;
    }
    request
}

/// Returns the number of batches of each partition that has any.
fn batches(response: &FetchResponse) -> Vec<i32> {
    let records = response.responses[0].partitions.iter().filter_map(|partition| partition.records.as_ref());
    records.map(|records| records.len() as i32 / SIZE).filter(|batches| *batches > 0).collect()
}

#[tokio::test]
async fn a_full_response_reads_no_records_of_the_remaining_partitions() {
    let running = with_backlog(3).await;
    let request = fetch_of_all(2 * SIZE).with_max_bytes(5 * SIZE + 10);
    let response = running.connect().await.call(11, &request).await;
    assert_eq!((batches(&response), running.node.record_reads.load(Relaxed)), (vec![2, 2, 1], 3));
    assert!(response.responses[0].partitions.iter().all(|partition| partition.high_watermark == 3));
}

#[tokio::test]
async fn a_batch_that_does_not_fit_leaves_the_space_to_later_partitions() {
    let running = with_backlog(0).await;
    append(&running, 2);
    running.node.append_to("topic", 3, batch(&[7; 10_000]));
    append(&running, 4);
    let request = fetch_of_all(1 << 20).with_max_bytes(5 * SIZE);
    assert_eq!(batches(&running.connect().await.call(11, &request).await), [1, 1]);
}

#[tokio::test]
async fn a_fetch_that_waits_for_min_bytes_reads_each_partition_once() {
    let running = with_backlog(0).await;
    append(&running, 2);
    let (node, mut connection) = (&running.node, running.connect().await);
    let request = fetch_of_all(1 << 20).with_min_bytes(20 * SIZE).with_max_wait_ms(30_000);
    let correlation = connection.send(11, &request).await;
    until(|| node.waiting() == 1).await;
    for batch in 1..20 {
        let before = node.reads.load(Relaxed);
        assert_eq!(node.record_reads.load(Relaxed), 0);
        append(&running, 2 + batch % 2);
        until(|| node.reads.load(Relaxed) > before).await;
    }
    let response = connection.receive::<FetchRequest>(11, correlation).await;
    assert_eq!((batches(&response), node.record_reads.load(Relaxed)), (vec![10, 10], 2));
}

#[tokio::test]
async fn a_partition_counts_towards_min_bytes_only_up_to_its_limit() {
    let running = with_backlog(0).await;
    (0..2).for_each(|_| append(&running, 2));
    let (node, mut connection) = (&running.node, running.connect().await);
    let request = fetch_of_all(2 * SIZE).with_min_bytes(3 * SIZE).with_max_wait_ms(30_000);
    let correlation = connection.send(11, &request).await;
    until(|| node.waiting() == 1).await;
    let before = node.reads.load(Relaxed);
    append(&running, 2);
    until(|| node.reads.load(Relaxed) > before).await;
    append(&running, 3);
    assert_eq!(batches(&connection.receive::<FetchRequest>(11, correlation).await), [2, 1]);
}

#[tokio::test]
async fn older_records_end_the_wait_for_min_bytes() {
    let running = with_backlog(1).await;
    running.node.is_cold.store(true, Relaxed);
    let request = fetch_of_all(SIZE).with_min_bytes(100 * SIZE).with_max_wait_ms(30_000);
    let began = tokio::time::Instant::now();
    assert_eq!(batches(&running.connect().await.call(11, &request).await), [1; 40]);
    assert!(began.elapsed().as_secs() < 30);
}

/// Awaits a request for which the quorum responds `trips` times, each time only when all [`PARTITIONS`] wait for it.
async fn within_round_trips<T>(running: &Running, trips: usize, request: impl Future<Output = T>) -> T {
    let (node, mut quorum) = (&running.node, running.node.quorum.lock().await);
    node.confirmations.store(0, Relaxed);
    let respond = async move {
        for trip in 1..=trips {
            until(|| node.confirmations.load(Relaxed) as usize == trip * PARTITIONS.len()).await;
            drop(quorum);
            quorum = node.quorum.lock().await;
        }
        quorum
    };
    tokio::join!(request, respond).0
}

#[tokio::test]
async fn the_partitions_of_a_share_request_need_their_round_trips_together() {
    let running = with_backlog(1).await;
    let (mut connection, partitions) = (running.connect().await, PARTITIONS.collect::<Vec<_>>());
    // The first fetch also commits the start offsets.
    for (request, trips) in [(fetching(0, &partitions), 2), (fetching(1, &[]), 1)] {
        let request = request.with_forgotten_topics_data(Vec::new());
        let response = within_round_trips(&running, trips, connection.call(1, &request)).await;
        assert_eq!(acquired(&response).len(), PARTITIONS.len());
        PARTITIONS.for_each(|partition| append(&running, partition));
    }
    let mut request = share_acknowledge(1).with_share_session_epoch(2);
    let sample = request.topics[0].partitions[0].clone();
    request.topics[0].partitions =
        PARTITIONS.map(|index| sample.clone().with_partition_index(index)).collect();
    assert_eq!(errors(&within_round_trips(&running, 1, connection.call(1, &request)).await), [0; 0]);
}

#[tokio::test]
async fn a_share_fetch_withholds_only_the_records_of_an_unconfirmed_partition() {
    let running = with_backlog(1).await;
    running.node.shares.lock().deposed = Some(3);
    let request = fetching(0, &[2, 3, 4]);
    let response = running.connect().await.call(1, &request).await;
    assert_eq!(acquired(&response), [(2, 0), (4, 0)]);
    assert_eq!(errors(&response), [ResponseError::NotLeaderOrFollower.code()]);
}

#[tokio::test]
async fn older_records_are_read_concurrently_and_fill_the_response_in_the_same_way() {
    let running = with_backlog(3).await;
    let mut connection = running.connect().await;
    for (max_bytes, limit) in
        [(1 << 20, 2 * SIZE), (31 * SIZE + 10, 2 * SIZE + 500), (9 * SIZE, 4 * SIZE), (1 << 20, 1)]
    {
        let request = fetch_of_all(limit).with_max_bytes(max_bytes);
        running.node.is_cold.store(false, Relaxed);
        let from_memory = connection.call(11, &request).await;
        running.node.is_cold.store(true, Relaxed);
        assert_eq!(batches(&connection.call(11, &request).await), batches(&from_memory));
        assert!(batches(&from_memory).iter().sum::<i32>() * SIZE <= max_bytes);
    }
    assert_eq!(running.node.most_searches(), 8);
}
