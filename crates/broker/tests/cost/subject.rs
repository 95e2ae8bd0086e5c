//! The node under test, with its state. It runs on the test's thread, in virtual time and on a disk in memory.

use std::net::TcpListener;
use std::time::Duration;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use chronik_broker::last_lines::LastLines;
use chronik_broker::{Host, Running, start};
use chronik_config::{Environment, Flags, load};
use chronik_util::HostPort;
use chronik_wal::disk::MemoryDisk;
use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_protocol::messages::{
    ConsumerGroupHeartbeatRequest, CreateAclsRequest, CreateTopicsRequest, DeleteAclsRequest,
    FindCoordinatorRequest, InitProducerIdRequest, OffsetCommitRequest,
};
use kafka_protocol::protocol::{Decodable, HeaderVersion, Request, StrBytes};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use uuid::Uuid;

use crate::meter::{Counts, Meter};

const KEY: &str = "the-key-of-the-cost-test";
/// The partitions of `topic`. The topics `topic1`, `topic2` and so on have one each.
const PARTITIONS: i32 = 200;
const TOPICS: usize = 200;
const GROUPS: usize = 2_000;
const ACLS: usize = 100;
/// By this time after a change of ACLs, the node has looked for its audit entries. That is no cost of a later request.
const ACL_COMPARISON: Duration = Duration::from_secs(6);

/// What one request has cost.
pub struct Cost {
    pub counts: Counts,
    pub response_bytes: usize,
    /// The entries that the node has appended to its WAL meanwhile.
    pub entries: usize,
    /// The ACLs that the response lists as deleted.
    pub deleted_acls: usize,
}

pub struct Subject {
    running: Running,
    kafka: HostPort,
    admin: HostPort,
    pub topic_ids: Vec<Uuid>,
}

/// The names that numbered copies have: `topic`, `topic1`, `topic2` and so on.
pub fn numbered(name: &str, number: usize) -> String {
    if number == 0 { name.to_owned() } else { format!("{name}{number}") }
}

/// An address at which no other test binds ports.
pub fn loopback_address() -> String {
    let [_, _, high, low] = std::process::id().to_be_bytes();
    format!("127.77.{high}.{low}")
}

fn text(text: impl Into<String>) -> StrBytes {
    StrBytes::from_string(text.into())
}

fn acl(principal: &str, permission: &str, kind: &str, name: &str) -> Value {
    json!({
        "principal": principal, "host": "*", "permission": permission, "operation": "all",
        "resource_type": kind, "name": name, "pattern_type": "literal",
    })
}

impl Subject {
    pub async fn start(seed: u64) -> Self {
        chronik_util::clock::simulate(1_800_000_000_000);
        let flags = Flags { data_dir: Some("/data".into()), ..Flags::default() };
        let mut config = load(&flags, &Environment::default().or("CHRONIK_ADMIN_API_KEY", KEY)).unwrap();
        let host = loopback_address();
        let free = [(); 4].map(|()| TcpListener::bind((&*host, 0)).unwrap());
        let [kafka, admin, wal, raft] =
            free.map(|port| HostPort::new(&host, port.local_addr().unwrap().port()));
        (config.bind.kafka, config.bind.admin) = (kafka.clone(), vec![admin.clone()]);
        (config.bind.wal, config.bind.raft) = (wal, raft);
        config.wal_file_size = 64 << 20;
        config.offsets_topic_partitions = 2;
        config.group_initial_rebalance_delay = Duration::ZERO;
        config.acl.enabled = true;
        // Waking a quiesced group allocates its queues, whichever request does it.
        config.sleep_after = Duration::from_hours(24);
        let mut host = Host::simulated(MemoryDisk::default(), seed);
        host.rest = std::sync::Arc::new(|| Duration::from_millis(1));
        let running = start(config, host, LastLines::default()).await.unwrap();
        let mut subject = Self { running, kafka, admin, topic_ids: Vec::new() };
        subject.fill().await;
        subject
    }

    async fn fill(&mut self) {
        self.permit("allow").await;
        let others: Vec<_> =
            (0..ACLS).map(|n| acl("User:other", "allow", "topic", &numbered("topic", n))).collect();
        self.change("POST", "/admin/v1/acls", &json!({ "acls": others })).await;
        let topic = |number| {
            let topic = CreatableTopic::default().with_name(text(numbered("topic", number)).into());
            topic.with_num_partitions(if number == 0 { PARTITIONS } else { 1 }).with_replication_factor(1)
        };
        let topics = CreateTopicsRequest::default().with_topics((0..TOPICS).map(topic).collect());
        self.topic_ids = self.request(&topics, 7).await.topics.iter().map(|topic| topic.topic_id).collect();
        assert!(!self.topic_ids.contains(&Uuid::nil()));
        for key_type in [0, 1] {
            self.request(&FindCoordinatorRequest::default().with_key(text("key")).with_key_type(key_type), 1)
                .await;
        }
        for number in 1..GROUPS {
            self.commit(&numbered("group", number), 1, "").await;
        }
        self.commit("group", PARTITIONS, "").await;
        tokio::time::sleep(ACL_COMPARISON).await;
    }

    /// Allows or denies everything to the Kafka client.
    pub async fn permit(&self, permission: &str) {
        let denials = json!({ "filters": [{ "permission": "deny" }] });
        self.change("DELETE", "/admin/v1/acls", &denials).await;
        let resources =
            [("cluster", "kafka-cluster"), ("topic", "*"), ("group", "*"), ("transactional_id", "*")];
        let acls = resources.map(|(kind, name)| acl("User:*", permission, kind, name));
        self.change("POST", "/admin/v1/acls", &json!({ "acls": acls })).await;
        // The second change may be compared after the first.
        tokio::time::sleep(2 * ACL_COMPARISON).await;
    }

    /// Commits offsets for the first partitions of `topic`.
    pub async fn commit(&self, group: &str, partitions: i32, metadata: &str) {
        let partition = OffsetCommitRequestPartition::default().with_committed_metadata(Some(text(metadata)));
        let partitions = (0..partitions).map(|index| partition.clone().with_partition_index(index));
        let topic = OffsetCommitRequestTopic::default().with_name(text("topic").into());
        let request = OffsetCommitRequest::default().with_group_id(text(group).into());
        let response =
            self.request(&request.with_topics(vec![topic.with_partitions(partitions.collect())]), 2).await;
        assert_eq!(response.topics[0].partitions[0].error_code, 0);
    }

    /// Lets the member of the samples join the group `consumers`, or join it again. Returns its epoch.
    pub async fn consumer_member(&self) -> i32 {
        let request = ConsumerGroupHeartbeatRequest::default()
            .with_group_id(text("consumers").into())
            .with_member_id(text("member"))
            .with_instance_id(Some(text("instance")))
            .with_rebalance_timeout_ms(60_000)
            .with_subscribed_topic_names(Some(vec![text("topic").into()]))
            .with_subscribed_topic_regex(Some(text("")))
            .with_topic_partitions(Some(Vec::new()));
        let response = self.request(&request, 1).await;
        assert_eq!(response.error_code, 0, "{response:?}");
        response.member_epoch
    }

    /// Starts a new epoch of the transactional id `tx`, and returns the producer id and the epoch.
    pub async fn transactional_producer(&self) -> (i64, i16) {
        let request = InitProducerIdRequest::default().with_transactional_id(Some(text("tx").into()));
        let request = request.with_transaction_timeout_ms(600_000);
        for _ in 0..100 {
            let response = self.request(&request, 0).await;
            if response.error_code == 0 {
                return (response.producer_id.0, response.producer_epoch);
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        panic!("the transaction coordinator gives out no producer id");
    }

    async fn request<R: Request>(&self, request: &R, version: i16) -> R::Response {
        let mut frame = BytesMut::zeroed(4);
        for field in [R::KEY, version, 0, 1, -1] {
            frame.put_i16(field);
        }
        frame.put_bytes(0, usize::from(R::header_version(version) == 2));
        request.encode(&mut frame, version).unwrap();
        let length = (frame.len() as u32 - 4).to_be_bytes();
        frame[..4].copy_from_slice(&length);
        decode::<R>(self.exchange(&frame).await, version)
    }

    async fn exchange(&self, frame: &[u8]) -> Bytes {
        let mut stream = connect(&self.kafka);
        stream.write_all(frame).await.unwrap();
        let mut response = vec![0; stream.read_u32().await.unwrap() as usize];
        stream.read_exact(&mut response).await.unwrap();
        response.into()
    }

    async fn change(&self, method: &str, path: &str, body: &Value) {
        let (status, response) = self.http(&Self::http_request(method, path, &body.to_string())).await;
        assert!(status < 300, "{method} {path}: {response}");
    }

    pub fn http_request(method: &str, path: &str, body: &str) -> String {
        let length = body.len();
        format!("{method} {path} HTTP/1.0\r\nX-API-Key: {KEY}\r\nContent-Length: {length}\r\n\r\n{body}")
    }

    /// Returns the status and the body of the response.
    pub async fn http(&self, request: &str) -> (u16, String) {
        let response = String::from_utf8(self.http_exchange(request).await).unwrap();
        (response[9..12].parse().unwrap(), response.split_once("\r\n\r\n").unwrap().1.to_owned())
    }

    async fn http_exchange(&self, request: &str) -> Vec<u8> {
        let (mut stream, mut response) = (connect(&self.admin), Vec::new());
        stream.write_all(request.as_bytes()).await.unwrap();
        stream.read_to_end(&mut response).await.unwrap();
        response
    }

    pub async fn cost_of_kafka_request(&self, frame: &[u8]) -> Cost {
        let (mut cost, response) = self.cost(self.exchange(frame)).await;
        let mut header = &frame[4..];
        let (key, version) = (header.get_i16(), header.get_i16());
        if [CreateAclsRequest::KEY, DeleteAclsRequest::KEY].contains(&key) && cost.entries > 0 {
            tokio::time::sleep(ACL_COMPARISON).await;
        }
        // kafka-protocol cannot decode version 0, which therefore has the stricter bound.
        if key == DeleteAclsRequest::KEY && version > 0 {
            let results = decode::<DeleteAclsRequest>(response, version).filter_results;
            cost.deleted_acls = results.iter().map(|result| result.matching_acls.len()).sum();
        }
        cost
    }

    pub async fn cost_of_http_request(&self, request: &str) -> Cost {
        let (cost, _) = self.cost(async { self.http_exchange(request).await.into() }).await;
        if request.contains("acls") && cost.entries > 0 {
            tokio::time::sleep(ACL_COMPARISON).await;
        }
        cost
    }

    async fn cost(&self, exchange: impl Future<Output = Bytes>) -> (Cost, Bytes) {
        // What the last request has left to do is not counted for this one.
        tokio::time::sleep(Duration::from_millis(20)).await;
        let (before, meter) = (self.running.wal_stats().frames, Meter::start());
        let response = exchange.await;
        let counts = meter.stop();
        let entries = (self.running.wal_stats().frames - before) as usize;
        (Cost { counts, response_bytes: response.len(), entries, deleted_acls: 0 }, response)
    }
}

fn decode<R: Request>(mut response: Bytes, version: i16) -> R::Response {
    response.advance(4 + usize::from(R::Response::header_version(version) == 1));
    R::Response::decode(&mut response, version).unwrap()
}

/// Connects without yielding, since the clock would advance meanwhile.
fn connect(address: &HostPort) -> TcpStream {
    let stream = std::net::TcpStream::connect((&*address.host, address.port)).unwrap();
    stream.set_nonblocking(true).unwrap();
    stream.set_nodelay(true).unwrap();
    TcpStream::from_std(stream).unwrap()
}
