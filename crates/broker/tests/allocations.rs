//! Counts the allocations of an entry on three nodes, from the Produce request to its response, and those of
//! operations on one group.
//!
//! The nodes run on the test's thread, with their disks in memory. Each Produce request has one batch of an idempotent
//! producer for every partition that its node leads, as with keyed records.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking, in its helpers too")]

use std::alloc::System;
use std::fmt::Write;
use std::net::TcpListener;
use std::time::{Duration, Instant};

use bytes::{Buf, BufMut, Bytes, BytesMut};
use chronik_broker::last_lines::LastLines;
use chronik_broker::{Host, Running, start};
use chronik_config::{Environment, Flags, load};
use chronik_history::Consequences;
use chronik_log::BatchBuilder;
use chronik_node::base::caller::Caller;
use chronik_util::retry::Backoff;
use chronik_wal::disk::MemoryDisk;
use futures::future::join_all;
use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{
    CreateTopicsRequest, MetadataRequest, MetadataResponse, ProduceRequest, ProduceResponse, TopicName,
};
use kafka_protocol::protocol::{Decodable, Request, StrBytes};
use serde_json::{from_value, json};
use stats_alloc::{Region, StatsAlloc};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::Mutex;

#[global_allocator]
static ALLOCATOR: StatsAlloc<System> = StatsAlloc::system();
/// The allocator counts for all threads, so the tests take turns.
static TURN: Mutex<()> = Mutex::const_new(());

/// About four of them belong to the disks in memory.
const MAX_ALLOCATIONS_PER_ENTRY: usize = 40;
const PARTITIONS: usize = 90;
/// The requests to each node in one measurement.
const REQUESTS: i32 = 10;
const TIMEOUT: Duration = Duration::from_mins(1);
/// A version that all three APIs of this test have, without tagged fields.
const VERSION: i16 = 4;

fn topic() -> TopicName {
    StrBytes::from_static_str("orders").into()
}

/// Starts the nodes 1, 2 and 3, and returns a connection to each.
async fn start_cluster() -> (Vec<Running>, Vec<TcpStream>) {
    // No other test binds ports at this address.
    let [_, _, high, low] = std::process::id().to_be_bytes();
    let free =
        [(); 3].map(|()| [(); 4].map(|()| TcpListener::bind(format!("127.77.{high}.{low}:0")).unwrap()));
    let addresses = free.map(|ports| ports.map(|port| port.local_addr().unwrap()));
    let mut peers = String::new();
    for (id, [kafka, wal, raft, _]) in (1..).zip(&addresses) {
        writeln!(peers, "[[peers]]\nid = {id}\nkafka = '{kafka}'\nwal = '{wal}'\nraft = '{raft}'").unwrap();
    }
    let nodes = (1..).zip(&addresses).map(|(id, [.., admin])| {
        let file = tempfile::NamedTempFile::new().unwrap();
        // The first scrub would read every entry again.
        let settings = format!("enabled = true\nnode_id = {id}\ndata_dir = '/data'\nscrub_interval_ms = 0");
        let text = format!("{settings}\n[bind]\nadmin = '{admin}'\n{peers}");
        std::fs::write(&file, text).unwrap();
        let flags = Flags { config: Some(file.path().into()), ..Flags::default() };
        let environment =
            Environment::default().or("CHRONIK_ADMIN_API_KEY", "the-key-of-the-allocation-test");
        let mut config = load(&flags, &environment).unwrap();
        config.wal_file_size = 64 << 20;
        start(config, Host::simulated(MemoryDisk::default(), id), LastLines::default())
    });
    let nodes = join_all(nodes).await.into_iter().map(Result::unwrap).collect();
    let connections = join_all(addresses.map(|[kafka, ..]| TcpStream::connect(kafka))).await;
    (nodes, connections.into_iter().map(Result::unwrap).collect())
}

fn frame<R: Request>(request: &R) -> BytesMut {
    let mut frame = BytesMut::zeroed(4);
    for field in [R::KEY, VERSION, 0, 1, -1] {
        frame.put_i16(field);
    }
    request.encode(&mut frame, VERSION).unwrap();
    let length = (frame.len() as u32 - 4).to_be_bytes();
    frame[..4].copy_from_slice(&length);
    frame
}

async fn exchange(connection: &mut TcpStream, frame: &[u8]) -> Vec<u8> {
    connection.write_all(frame).await.unwrap();
    let mut response = vec![0; connection.read_u32().await.unwrap() as usize];
    connection.read_exact(&mut response).await.unwrap();
    response
}

fn decode<R: Decodable>(response: Vec<u8>) -> R {
    let mut response = Bytes::from(response);
    response.advance(4);
    R::decode(&mut response, VERSION).unwrap()
}

fn batch(producer: i64, sequence: i32) -> Bytes {
    let mut builder = BatchBuilder::new();
    builder.push(1_000, Some(b"key"), Some(&[7; 100]));
    let mut batch = builder.finish().unwrap().to_vec();
    let identity = [&producer.to_be_bytes()[..], &[0, 0], &sequence.to_be_bytes()].concat();
    batch[43..57].copy_from_slice(&identity);
    let crc = crc32c::crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&crc.to_be_bytes());
    batch.into()
}

/// Returns the allocations and reallocations per entry; `None` unless every partition has accepted all its batches.
async fn measure(connections: &mut [TcpStream], producer: i64) -> Option<usize> {
    let metadata = frame(&MetadataRequest::default().with_topics(None));
    let metadata: MetadataResponse = decode(exchange(&mut connections[0], &metadata).await);
    let partitions = &metadata.topics.iter().find(|it| it.name == Some(topic()))?.partitions;
    let request = |sequence, node: usize| {
        let data = PartitionProduceData::default().with_records(Some(batch(producer, sequence)));
        let led = partitions.iter().filter(|partition| partition.leader_id.0 == node as i32 + 1);
        let data = led.map(|partition| data.clone().with_index(partition.partition_index)).collect();
        let topics = vec![TopicProduceData::default().with_name(topic()).with_partition_data(data)];
        (
            node,
            frame(&ProduceRequest::default().with_acks(-1).with_timeout_ms(10_000).with_topic_data(topics)),
        )
    };
    let requests: Vec<_> =
        (0..REQUESTS).flat_map(|sequence| [0, 1, 2].map(|node| request(sequence, node))).collect();
    let mut responses = Vec::with_capacity(requests.len());

    let region = Region::new(&ALLOCATOR);
    for (node, frame) in &requests {
        responses.push(exchange(&mut connections[*node], frame).await);
    }
    let counts = region.change();

    let topics = responses.into_iter().flat_map(|response| decode::<ProduceResponse>(response).responses);
    let entries = topics.flat_map(|topic| topic.partition_responses).filter(|it| it.error_code == 0).count();
    (entries == PARTITIONS * REQUESTS as usize)
        .then(|| (counts.allocations + counts.reallocations).div_ceil(entries))
}

fn creation(partitions: usize) -> BytesMut {
    let orders = CreatableTopic::default().with_name(topic()).with_replication_factor(3);
    let topics = vec![orders.with_num_partitions(partitions as i32)];
    frame(&CreateTopicsRequest::default().with_topics(topics).with_timeout_ms(10_000))
}

#[tokio::test]
async fn an_entry_takes_few_allocations_on_three_nodes() {
    let _turn = TURN.lock().await;
    let ((_nodes, mut connections), creation) = (start_cluster().await, creation(PARTITIONS));
    let (deadline, mut counts, mut backoff) = (Instant::now() + TIMEOUT, Vec::new(), Backoff::POLL);
    // Elections, openraft before the steady state, and background work can only add to a count.
    for producer in 0.. {
        if let Some(count) = measure(&mut connections, producer).await {
            counts.push(count);
        } else {
            exchange(&mut connections[0], &creation).await;
            backoff.pause().await;
        }
        if counts.iter().filter(|count| **count <= MAX_ALLOCATIONS_PER_ENTRY).count() == 10 {
            return println!("allocations per entry: {counts:?}");
        }
        assert!(
            Instant::now() < deadline,
            "more than {MAX_ALLOCATIONS_PER_ENTRY} allocations per entry: {counts:?}"
        );
    }
}

#[tokio::test]
async fn offsets_for_a_new_group_take_fewer_allocations_than_there_are_groups() {
    const GROUPS: usize = 1000;
    let _turn = TURN.lock().await;
    let (nodes, mut connections) = start_cluster().await;
    let (groups, caller, consequences) =
        (&nodes[0].node.consumer_groups, Caller::node(), Consequences::default());
    let reset =
        |dry_run| from_value(json!({ "topics": ["orders"], "to": "earliest", "dry_run": dry_run })).unwrap();
    let (deadline, mut backoff) = (Instant::now() + 2 * TIMEOUT, Backoff::POLL);
    for group in (0..GROUPS).map(|number| format!("group-{number}")) {
        while let Err(error) = groups.reset_offsets(group.clone(), reset(false), &caller, &consequences).await
        {
            assert!(Instant::now() < deadline, "{error}");
            exchange(&mut connections[0], &creation(1)).await;
            backoff.pause().await;
        }
    }
    // Background work can only add to a count.
    loop {
        let copy = from_value(json!({ "source": "group-0", "dry_run": true })).unwrap();
        let region = Region::new(&ALLOCATOR);
        let copied = groups.copy_offsets("new".into(), copy, &caller, &consequences).await;
        let steered = groups.reset_live_offsets("new".into(), reset(true), &caller, &consequences).await;
        let count = region.change().allocations;
        if copied.is_ok() && steered.is_ok() && count < GROUPS {
            return println!("{count} allocations");
        }
        assert!(Instant::now() < deadline, "{count} allocations: {copied:?}, {steered:?}");
        backoff.pause().await;
    }
}
