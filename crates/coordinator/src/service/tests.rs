//! The coordinator over a `__consumer_offsets` in memory: what clients see, what is in the log,
//! and what happens when the leader changes.

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::Weak;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Duration;

use bytes::BytesMut;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::leave_group_request::MemberIdentity;
use kafka_protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_protocol::messages::offset_delete_request::{
    OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use kafka_protocol::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use kafka_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use kafka_protocol::messages::{
    ConsumerGroupDescribeRequest, DescribeGroupsRequest, GroupId, HeartbeatRequest, JoinGroupRequest,
    JoinGroupResponse, LeaveGroupRequest, ListGroupsRequest, OffsetCommitRequest, OffsetDeleteRequest,
    OffsetFetchRequest, SyncGroupRequest, SyncGroupResponse, TopicName,
};
use kafka_protocol::protocol::Encodable;
use tokio::sync::Semaphore;

use super::*;
use crate::{Catalog, GroupSettings, KnownTopic, Logged, StateLog, StateRecord, TransactionStep};

mod copied;
mod deletion;
mod deposed;
mod expiry;
mod membership;
mod offsets;
mod shares;
mod steering;
mod takeover;

/// `__consumer_offsets` with one log that several coordinators can share, as nodes do.
#[derive(Default)]
struct Log {
    records: Mutex<Vec<(u32, StateRecord)>>,
    /// The log start of each partition.
    starts: Mutex<BTreeMap<u32, usize>>,
    batches: AtomicU64,
    topics: Mutex<Topics>,
    /// The deleted topics that can be brought back.
    kept_topics: Mutex<Vec<Uuid>>,
    /// The recovery that every partition has had.
    recoveries: Mutex<Vec<crate::LogRecovery>>,
}

/// The number of each topic that was deleted (0) or created again. All other topics exist, and are the first of their
/// name.
type Topics = BTreeMap<String, u128>;

/// A node, with its view of the log: whether it leads, and whether the quorum answers.
struct Node {
    me: Weak<Self>,
    log: Arc<Log>,
    /// The leader term; 0 while the node does not lead.
    term: AtomicU64,
    /// The term in which the node is elected but not ready; 0 if there is none.
    elected_term: AtomicU64,
    /// Appends and replays wait for a permit.
    appends: Semaphore,
    replays: Semaphore,
    append_error: Mutex<Option<ResponseError>>,
    topic_exists: AtomicBool,
    /// The topics, as far as this node has heard of them.
    topics: Mutex<Topics>,
    /// Whether the node is unable to find out what it has missed.
    is_cut_off: AtomicBool,
    /// Whether another node leads, although this one believes that it does.
    is_deposed: AtomicBool,
    confirmations: AtomicU64,
}

const PARTITIONS: u32 = 3;
/// How many partitions each topic has that groups read.
const TOPIC_PARTITIONS: i32 = 1000;

impl Node {
    fn leading(log: &Arc<Log>, term: u64) -> Arc<Self> {
        Arc::new_cyclic(|me| Self {
            me: me.clone(),
            log: log.clone(),
            term: AtomicU64::new(term),
            elected_term: AtomicU64::new(0),
            appends: Semaphore::new(1_000_000),
            replays: Semaphore::new(1_000_000),
            append_error: Mutex::new(None),
            topic_exists: AtomicBool::new(true),
            topics: Mutex::new(log.topics.lock().clone()),
            is_cut_off: AtomicBool::new(false),
            is_deposed: AtomicBool::new(false),
            confirmations: AtomicU64::new(0),
        })
    }

    fn set_term(&self, term: u64) {
        // An append is entirely before or after the change.
        let _log = self.log.records.lock();
        self.term.store(term, Ordering::SeqCst);
    }

    async fn store(&self, partition: u32, term: u64, records: Vec<StateRecord>) -> Result<i64, i16> {
        self.appends.acquire().await.map_err(|_| -1i16)?.forget();
        if let Some(error) = *self.append_error.lock() {
            return Err(error.code());
        }
        let mut log = self.log.records.lock();
        if self.leads(partition) != Some(term) {
            return Err(ResponseError::NotCoordinator.code());
        }
        self.log.batches.fetch_add(1, Ordering::SeqCst);
        let at = log.len() as i64;
        log.extend(records.into_iter().map(|record| (partition, record)));
        Ok(at)
    }
}

impl Catalog for Node {
    fn topic(&self, name: &str) -> Option<KnownTopic> {
        let number = self.topics.lock().get(name).copied().unwrap_or(1);
        (number > 0).then(|| KnownTopic { id: Uuid::from_u128(number), partitions: TOPIC_PARTITIONS })
    }

    fn topic_name(&self, id: Uuid) -> Option<StrBytes> {
        self.topic_names().into_iter().find(|name| self.topic(name).is_some_and(|topic| topic.id == id))
    }

    fn recoveries(&self, _: &str, _: i32) -> Vec<crate::LogRecovery> {
        self.log.recoveries.lock().clone()
    }

    fn topic_names(&self) -> Vec<StrBytes> {
        self.topics.lock().keys().map(|name| text(name)).chain([text("t")]).collect()
    }

    fn version(&self) -> u64 {
        self.topics.lock().values().map(|number| *number as u64 + 1).sum()
    }

    fn group_settings(&self, _: &str) -> GroupSettings {
        GroupSettings { assignment_interval_ms: 0, ..GroupSettings::default() }
    }
}

impl OffsetStore for Node {
    fn can_return(&self, topic: Uuid) -> bool {
        self.log.kept_topics.lock().contains(&topic)
    }

    fn elected_term(&self, partition: u32) -> Option<u64> {
        self.leads(partition).or(Some(self.elected_term.load(Ordering::SeqCst)).filter(|term| *term > 0))
    }

    async fn confirm_topics(&self) -> bool {
        !self.is_cut_off.load(Ordering::SeqCst)
    }

    async fn append_steps(&self, _: u32, _: u64, _: Vec<TransactionStep>) -> Vec<Result<Option<i64>, i16>> {
        unreachable!("transactions are tested with a shard and with whole nodes")
    }
}

impl StateLog for Node {
    fn partitions(&self) -> u32 {
        if self.topic_exists.load(Ordering::SeqCst) { PARTITIONS } else { 0 }
    }

    /// The append goes on even if no client waits for it any more, as in a quorum.
    async fn append(&self, partition: u32, term: u64, records: Vec<StateRecord>) -> Result<i64, i16> {
        let me = self.me.upgrade().ok_or(-1i16)?;
        tokio::spawn(async move { me.store(partition, term, records).await }).await.map_err(|_| -1i16)?
    }

    async fn let_begin(&self, partition: u32, offset: i64) -> Result<(), i16> {
        self.log.starts.lock().insert(partition, offset as usize);
        Ok(())
    }

    async fn replay(&self, partition: u32, visit: &mut (dyn FnMut(Logged) + Send)) -> Result<(), i16> {
        self.replays.acquire().await.map_err(|_| -1i16)?.forget();
        let start = self.log.starts.lock().get(&partition).copied().unwrap_or(0);
        for (at, (key, value)) in self.log.records.lock().iter().skip(start) {
            if *at == partition {
                visit(Logged::Record((key.clone(), value.clone())));
            }
        }
        Ok(())
    }

    async fn know_all_topics(&self) -> Result<(), i16> {
        if self.is_cut_off.load(Ordering::SeqCst) {
            return Err(ResponseError::CoordinatorNotAvailable.code());
        }
        self.topics.lock().clone_from(&self.log.topics.lock());
        Ok(())
    }

    async fn confirm_leadership(&self, partition: u32) -> Option<u64> {
        self.confirmations.fetch_add(1, Ordering::SeqCst);
        self.leads(partition).filter(|_| !self.is_deposed.load(Ordering::SeqCst))
    }

    fn leads(&self, _: u32) -> Option<u64> {
        Some(self.term.load(Ordering::SeqCst)).filter(|term| *term > 0)
    }
}

impl Coordinator<Node> {
    async fn call<R: GroupRequest<Node>>(&self, api_version: i16, request: R) -> R::Response {
        request.handled_by(self, Client { id: "client", host: "/10.0.0.1", api_version }).await
    }
}

fn coordinator(node: &Arc<Node>) -> Arc<Coordinator<Node>> {
    let config =
        CoordinatorConfig { initial_rebalance_delay: Duration::ZERO, ..CoordinatorConfig::default() };
    Arc::new(Coordinator::new(node.clone(), config))
}

fn single_node() -> (Arc<Node>, Arc<Coordinator<Node>>) {
    let node = Node::leading(&Arc::default(), 1);
    let coordinator = coordinator(&node);
    (node, coordinator)
}

fn text(s: &str) -> StrBytes {
    StrBytes::from_string(s.to_owned())
}

fn group(s: &str) -> GroupId {
    GroupId(text(s))
}

fn topic(s: &str) -> TopicName {
    TopicName(text(s))
}

fn join(member_id: &StrBytes) -> JoinGroupRequest {
    // What a consumer that is subscribed to topic "t" sends: version 0, one topic, no user data.
    let subscription = b"\0\0\0\0\0\x01\0\x01t\xff\xff\xff\xff";
    JoinGroupRequest::default()
        .with_group_id(group("g"))
        .with_session_timeout_ms(10_000)
        .with_rebalance_timeout_ms(10_000)
        .with_member_id(member_id.clone())
        .with_protocol_type(text("consumer"))
        .with_protocols(vec![
            JoinGroupRequestProtocol::default()
                .with_name(text("range"))
                .with_metadata(Bytes::from_static(subscription)),
        ])
}

async fn join_as(c: &Coordinator<Node>, version: i16, member_id: &StrBytes) -> JoinGroupResponse {
    let response = c.call(version, join(member_id)).await;
    encodes(&response, version);
    response
}

fn sync(joined: &JoinGroupResponse, assignment: &'static str) -> SyncGroupRequest {
    SyncGroupRequest::default()
        .with_group_id(group("g"))
        .with_generation_id(joined.generation_id)
        .with_member_id(joined.member_id.clone())
        .with_assignments(vec![
            SyncGroupRequestAssignment::default()
                .with_member_id(joined.member_id.clone())
                .with_assignment(Bytes::from_static(assignment.as_bytes())),
        ])
}

fn heartbeat(joined: &JoinGroupResponse) -> HeartbeatRequest {
    HeartbeatRequest::default()
        .with_group_id(group("g"))
        .with_generation_id(joined.generation_id)
        .with_member_id(joined.member_id.clone())
}

/// One member in a stable group, as kcat would join: `JoinGroup` and `SyncGroup` version 0.
async fn one_member(c: &Coordinator<Node>) -> (JoinGroupResponse, SyncGroupResponse) {
    let joined = join_as(c, 0, &StrBytes::new()).await;
    assert_eq!(joined.error_code, 0);
    let synced = c.call(0, sync(&joined, "p0")).await;
    encodes(&synced, 0);
    (joined, synced)
}

fn commit(generation: i32, member_id: &StrBytes, partition: i32, offset: i64) -> OffsetCommitRequest {
    OffsetCommitRequest::default()
        .with_group_id(group("g"))
        .with_generation_id_or_member_epoch(generation)
        .with_member_id(member_id.clone())
        .with_topics(vec![OffsetCommitRequestTopic::default().with_name(topic("t")).with_partitions(vec![
                OffsetCommitRequestPartition::default()
                    .with_partition_index(partition)
                    .with_committed_offset(offset)
                    .with_committed_metadata(Some(text("note"))),
            ])])
}

/// Commits as a simple consumer does; returns the partition's error code.
async fn commit_simple(c: &Coordinator<Node>, version: i16, partition: i32, offset: i64) -> i16 {
    let response = c.call(version, commit(-1, &StrBytes::new(), partition, offset)).await;
    encodes(&response, version);
    response.topics[0].partitions[0].error_code
}

/// Returns every (partition, offset) of topic "t", by a request for all topics of the group.
async fn committed(c: &Coordinator<Node>) -> Vec<(i32, i64)> {
    let request = OffsetFetchRequest::default().with_group_id(group("g")).with_topics(None);
    let response = c.call(5, request).await;
    assert_eq!(response.error_code, 0);
    response
        .topics
        .iter()
        .flat_map(|t| t.partitions.iter().map(|p| (p.partition_index, p.committed_offset)))
        .collect()
}

fn encodes(message: &impl Encodable, version: i16) {
    let mut bytes = BytesMut::new();
    message.encode(&mut bytes, version).unwrap_or_else(|error| panic!("version {version}: {error}"));
}

/// Lets other tasks run until `condition` holds.
async fn until(condition: impl Fn() -> bool) {
    tokio::time::timeout(Duration::from_secs(10), async {
        while !condition() {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    })
    .await
    .expect("the condition holds in time");
}

/// Waits until the node has received the request `waiting`, which it does not respond to yet.
async fn started<T: Send + 'static>(
    waiting: impl Future<Output = T> + Send + 'static,
) -> tokio::task::JoinHandle<T> {
    let handle = tokio::spawn(waiting);
    tokio::task::yield_now().await;
    handle
}

#[test]
fn groups_are_spread_as_in_kafka() {
    // Values of Java's String.hashCode.
    assert_eq!(java_hash(""), 0);
    assert_eq!(java_hash("my-group"), 1_906_497_762);
    assert_eq!(java_hash("polygenelubricants"), 0, "Integer.MIN_VALUE has no absolute value");
    assert_eq!(java_hash("\u{1F980}"), 1_772_802);
}

#[tokio::test]
async fn without_the_topic_there_is_no_coordinator() {
    let (node, c) = single_node();
    node.topic_exists.store(false, Ordering::SeqCst);
    assert_eq!(c.partition_for("g"), None);
    let unavailable = ResponseError::CoordinatorNotAvailable.code();
    assert_eq!(join_as(&c, 3, &StrBytes::new()).await.error_code, unavailable);
    let request = OffsetFetchRequest::default().with_group_id(group("g")).with_topics(Some(vec![
        OffsetFetchRequestTopic::default().with_name(topic("t")).with_partition_indexes(vec![0]),
    ]));
    let v1 = c.call(1, request.clone()).await;
    encodes(&v1, 1);
    assert_eq!(v1.topics[0].partitions[0].error_code, unavailable);
    assert_eq!(c.call(2, request).await.error_code, unavailable);
}

#[tokio::test]
async fn a_group_that_holds_nothing_is_forgotten() {
    let (node, c) = single_node();
    let request = join(&StrBytes::new()).with_protocols(vec![]);
    assert_eq!(c.call(3, request).await.error_code, ResponseError::InconsistentGroupProtocol.code());
    assert_eq!(c.call(5, ListGroupsRequest::default()).await.groups.len(), 0);
    assert!(node.log.records.lock().is_empty());
}

#[tokio::test]
async fn tasks_end_with_the_coordinator() {
    let (node, c) = single_node();
    assert_eq!(commit_simple(&c, 8, 0, 1).await, 0);
    drop(c);
    until(|| Arc::strong_count(&node) == 1).await;
}
