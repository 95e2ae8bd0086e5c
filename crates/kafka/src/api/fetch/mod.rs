//! Fetch: reads record batches of many partitions into one response, and waits if there are too few.
//!
//! Fetch sessions (KIP-227) are declined as Kafka declines them when its session cache is full. A full
//! request is served without a session. A request that relies on a session gets an error, and the client then
//! sends a full one. A follower serves what it has; the node decides which replicas may be read.
//!
//! A client that has used up its quota gets an empty response, which says how long it has to wait (KIP-219).
//!
//! Thousands of clients may be waiting at the same time. So a waiting Fetch holds neither its frame nor
//! records, only what it needs to read again.

mod frame;

use std::{collections::HashSet, sync::Arc, time::Duration};

use chronik_acl::Operation;
use futures::FutureExt;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        FetchRequest, TopicName,
        fetch_request::{FetchPartition, FetchTopic},
    },
};
use tokio::{
    task::coop::consume_budget,
    time::{Instant, sleep_until},
};
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use self::frame::Framed;
use super::{
    super::{
        backend::{Backend, ReadOutcome, ReadRequest, TopicInfo, Watch, WatchPoint},
        budget::{Account, Held, Share},
        clients::{UsageRecorder, Use},
        request::Envelope,
        response::Hold,
        rights::Rights,
        session::Session,
        throttle::Quota,
    },
    Pending, epoch, millis, now,
    topic_lookup::{Named, usable_topic},
};

/// Topics are named by id from this version on (KIP-516).
const TOPIC_IDS: i16 = 13;
/// The longest wait. Kafka sets no bound, but a response may be early and empty, and the client then retries.
/// By default clients give up a request after 30 seconds (Java) or a minute (librdkafka), so hardly any
/// requests more. This is also how long a Fetch waits for a client whose machine has disappeared.
const MAX_WAIT: Duration = Duration::from_secs(30);

/// How long a Fetch waits for records from the object store at least, like Kafka's `remote.fetch.max.wait.ms`.
const REMOTE_FETCH_WAIT: Duration = Duration::from_millis(500);

pub(super) fn start<B: Backend>(
    session: &Session<B>,
    rights: &Rights,
    envelope: Envelope,
    quota: Quota,
    mut noting: UsageRecorder<'_>,
    request: FetchRequest,
    held: &mut Held,
) -> Pending {
    // Session epochs 0 and -1 are full requests: 0 requests a session, -1 does not.
    if request.session_epoch > 0 || request.session_epoch < -1 {
        return now(frame::nothing(envelope, Some(ResponseError::FetchSessionIdNotFound), 0));
    }
    if quota.is_used_up() {
        // Without a throttle time, clients take a response without their partitions for an error.
        return now(frame::nothing(envelope, None, quota.throttle_time_ms().max(1)));
    }
    let (before, turn) = session.turn();
    let to_consumer = replica(&request) < 0;
    let fetch = Fetch::new(session, rights, envelope, quota, request);
    for topic in fetch.topics.iter().filter_map(|topic| topic.found.as_ref().ok()) {
        noting.note(topic.id, Use::Read);
    }
    if fetch.topics.iter().all(|topic| topic.found.is_ok()) {
        // No topic's name is a slice of the frame, so the frame can be freed.
        held.keep_elements(fetch.topics.len() + fetch.partitions.len());
    }
    async move {
        before.over().await;
        let (framed, share, quota) = fetch.run().await;
        quota.charge(framed.bytes());
        framed.into_response(quota.throttle_time_ms(), Hold::new(share, turn), to_consumer)
    }
    .boxed()
}

/// One topic of the request, in its order.
struct Topic {
    /// The name as a slice of the frame; empty if the topic was found.
    asked: TopicName,
    id: Uuid,
    found: Result<Arc<TopicInfo>, ResponseError>,
    /// How many partitions of the request belong to this topic.
    partitions: usize,
}

impl Topic {
    fn name(&self) -> &str {
        self.found.as_ref().map_or(&*self.asked, |found| &found.name)
    }
}

/// One partition of the request, in its order.
struct Partition {
    /// Index of its topic in the request.
    topic: usize,
    read: ReadRequest,
}

struct Fetch<B> {
    node: Arc<B>,
    listener: Arc<str>,
    account: Arc<Account>,
    shutdown: CancellationToken,
    envelope: Envelope,
    quota: Quota,
    topics: Vec<Topic>,
    partitions: Vec<Partition>,
    max_bytes: usize,
    min_bytes: usize,
    max_wait: Duration,
    read_committed: bool,
}

impl<B: Backend> Fetch<B> {
    fn new(
        session: &Session<B>,
        rights: &Rights,
        envelope: Envelope,
        quota: Quota,
        request: FetchRequest,
    ) -> Self {
        let node = Arc::clone(&session.node);
        let read_committed = request.isolation_level == 1;
        let max_bytes = bytes(request.max_bytes).min(node.settings().fetch_max_bytes).min(quota.most());
        // A client that claims to be a follower needs the rights of one, which are checked once for all
        // topics.
        let as_follower = (replica(&request) >= 0).then(|| rights.may_cluster(Operation::ClusterAction));
        // The history of changes can be read only with a permission that names it.
        let may_read = |name: &str| match as_follower {
            Some(may) if !rights.is_guarded(name) => may,
            _ => rights.may_topic(Operation::Read, name),
        };
        let max_wait = millis(request.max_wait_ms).min(MAX_WAIT);
        let older_until = Instant::now() + max_wait.max(REMOTE_FETCH_WAIT);
        let mut topics = Vec::with_capacity(request.topics.len());
        let mut partitions = Vec::new();
        let mut seen = HashSet::new();
        for FetchTopic { topic: name, topic_id: id, partitions: asked, .. } in request.topics {
            let named = if envelope.version >= TOPIC_IDS { Named::Id(id) } else { Named::Name(&name) };
            let found = match as_follower {
                Some(false) => Err(ResponseError::TopicAuthorizationFailed),
                _ => usable_topic(&*node, named, may_read),
            };
            let (topic, before) = (topics.len(), partitions.len());
            // A partition named twice is read once, as in Kafka.
            let key = found.as_ref().ok().map(|found| found.id);
            let asked = asked.iter().filter(|asked| key.is_none_or(|id| seen.insert((id, asked.partition))));
            partitions.extend(
                asked
                    .map(|asked| Partition { topic, read: read_request(asked, read_committed, older_until) }),
            );
            let asked = if found.is_ok() { TopicName::default() } else { name };
            topics.push(Topic { asked, id, found, partitions: partitions.len() - before });
        }
        Self {
            account: Arc::clone(&session.account),
            shutdown: session.shutdown.clone(),
            listener: Arc::clone(&session.listener),
            node,
            envelope,
            quota,
            topics,
            partitions,
            max_bytes,
            min_bytes: bytes(request.min_bytes).min(max_bytes),
            max_wait,
            read_committed,
        }
    }

    async fn run(self) -> (Framed, Share, Quota) {
        let deadline = Instant::now() + self.max_wait;
        let mut outcomes = vec![ReadOutcome::default(); self.partitions.len()];
        let mut share = self.read(0..self.partitions.len(), &mut outcomes).await;
        if !self.max_wait.is_zero() && !self.is_enough(&outcomes) {
            let mut watch = self.node.watch(self.watch_points(&outcomes));
            let mut waits = true;
            while waits && !self.is_enough(&outcomes) {
                let mut again = let_go(&mut outcomes);
                drop(share);
                tokio::select! {
                    changed = watch.changed() => again.extend(changed),
                    () = sleep_until(deadline) => waits = false,
                    () = self.shutdown.cancelled() => waits = false,
                }
                again.sort_unstable();
                again.dedup();
                share = self.read(again.into_iter(), &mut outcomes).await;
            }
        }
        let framed = frame::frame(
            self.envelope,
            &self.node.cluster(&self.listener),
            &self.topics,
            &self.partitions,
            &outcomes,
            self.read_committed,
        );
        (framed, share, self.quota)
    }

    /// Reads these partitions (again) in their order, up to the size limit of the response and the node's
    /// budget. The response gets one batch even beyond those limits, so that every consumer makes progress.
    async fn read(&self, which: impl Iterator<Item = usize>, outcomes: &mut [ReadOutcome]) -> Share {
        let mut share = self.account.partial_response(self.max_bytes);
        let granted = share.amount();
        let mut total: usize = outcomes.iter().map(ReadOutcome::size).sum();
        for index in which {
            let (Some(partition), Some(outcome)) = (self.partitions.get(index), outcomes.get_mut(index))
            else {
                continue;
            };
            total -= outcome.size();
            let request = ReadRequest {
                max_bytes: partition.read.max_bytes.min(granted.saturating_sub(total)),
                at_least_one_batch: total == 0,
                ..partition.read
            };
            *outcome = self.read_one(partition.topic, request).await;
            total += outcome.size();
            // There may be many partitions, and this thread serves other clients too.
            consume_budget().await;
        }
        share.keep(total);
        share
    }

    async fn read_one(&self, topic: usize, request: ReadRequest) -> ReadOutcome {
        match self.topics.get(topic).map(|topic| &topic.found) {
            Some(Ok(found)) => self.node.read(Arc::clone(found), request).await,
            Some(Err(error)) => ReadOutcome::failed(*error),
            None => ReadOutcome::failed(ResponseError::UnknownServerError),
        }
    }

    /// Whether the response need not wait: it has enough bytes, or something that the client must know now.
    ///
    /// As in Kafka, a partition with more records than fit counts with its whole limit. Only whole batches are sent, so its
    /// bytes stay below that limit however long the request waits.
    fn is_enough(&self, outcomes: &[ReadOutcome]) -> bool {
        let available = |(partition, outcome): (&Partition, &ReadOutcome)| {
            if outcome.has_more { outcome.size().max(partition.read.max_bytes) } else { outcome.size() }
        };
        let total = self.partitions.iter().zip(outcomes).map(available).fold(0, usize::saturating_add);
        outcomes.is_empty()
            || total >= self.min_bytes
            || outcomes.iter().any(|outcome| outcome.error.is_some() || outcome.diverging.is_some())
    }

    /// Returns a watch point for each partition, in the same order.
    fn watch_points(&self, outcomes: &[ReadOutcome]) -> Vec<WatchPoint> {
        let seen = |outcome: &ReadOutcome| {
            if self.read_committed { outcome.last_stable_offset } else { outcome.high_watermark }
        };
        let topic_id = |partition: &Partition| {
            let topic = self.topics.get(partition.topic)?.found.as_ref().ok()?;
            Some(topic.id)
        };
        self.partitions
            .iter()
            .zip(outcomes)
            .map(|(partition, outcome)| WatchPoint {
                // Every topic was found here: an unknown one is an error, which is returned at once.
                topic_id: topic_id(partition).unwrap_or_default(),
                partition: partition.read.partition,
                seen: seen(outcome),
            })
            .collect()
    }
}

/// Returns the broker id that a follower gives; it is negative for a consumer.
fn replica(request: &FetchRequest) -> i32 {
    request.replica_id.max(request.replica_state.replica_id).0
}

/// Frees the records that were read, because they are too few for a response. Returns the indexes of their
/// partitions, which have to be read again.
fn let_go(outcomes: &mut [ReadOutcome]) -> Vec<usize> {
    let held = outcomes.iter_mut().enumerate().filter(|(_, outcome)| !outcome.records.is_empty());
    held.map(|(index, outcome)| {
        (outcome.records, outcome.aborted) = (Vec::new(), Vec::new());
        index
    })
    .collect()
}

fn read_request(asked: &FetchPartition, read_committed: bool, older_until: Instant) -> ReadRequest {
    ReadRequest {
        partition: asked.partition,
        offset: asked.fetch_offset,
        max_bytes: bytes(asked.partition_max_bytes),
        at_least_one_batch: false,
        current_leader_epoch: epoch(asked.current_leader_epoch),
        last_fetched_epoch: epoch(asked.last_fetched_epoch),
        read_committed,
        older_until,
    }
}

/// Converts a size from the wire. A negative one becomes 0.
fn bytes(size: i32) -> usize {
    usize::try_from(size).unwrap_or(0)
}
