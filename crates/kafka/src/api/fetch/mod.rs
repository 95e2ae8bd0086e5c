//! Fetch: reads record batches of many partitions into one response, and waits if there are too few.
//!
//! Every replica serves what it has committed; `nearest` decides where a consumer with a rack reads. `sessions` keeps a
//! client's partitions between its requests.
//!
//! A client that has used up its quota gets an empty response, which says how long it has to wait (KIP-219).
//!
//! Thousands of clients may be waiting at the same time. So a waiting Fetch holds neither its frame nor
//! records. It counts the bytes that arrive, and reads them when they are enough (`pass`).

mod frame;
mod nearest;
mod pass;
mod selection;
mod sessions;

use std::{sync::Arc, time::Duration};

use chronik_acl::Operation;
use futures::FutureExt;
use kafka_protocol::{error::ResponseError, messages::FetchRequest, protocol::StrBytes};
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

pub(crate) use self::sessions::FetchSession;
use self::{
    pass::Pass,
    selection::Partition,
    sessions::{Conditions, FetchState},
};
use super::{
    super::{
        backend::{Backend, ReadRequest, Watch},
        budget::{Account, ELEMENT_BYTES, Held, SMALL, Share},
        clients::{UsageRecorder, Use},
        connection_stats::ConnectionStats,
        record_bytes::RecordApi,
        request::Envelope,
        response::Hold,
        rights::Rights,
        session::Session,
        throttle::Quota,
        vitals::errors::ErrorCollector,
    },
    Pending, code, millis, now,
    topic_lookup::usable_topic,
    unknown_topics::is_unknown,
    writer::Framed,
};

/// Topics are named by id from this version on (KIP-516).
const TOPIC_IDS: i16 = 13;
/// The longest wait. Kafka sets no bound, but a response may be early and empty, and the client then retries.
/// By default clients give up a request after 30 seconds (Java) or a minute (librdkafka), so hardly any
/// requests more. This is also how long a Fetch waits for a client whose machine has disappeared.
pub(super) const MAX_WAIT: Duration = Duration::from_secs(30);
/// How long a fetch waits for the memory of its first batch.
const MEMORY_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a Fetch waits for records from the object store at least, like Kafka's `remote.fetch.max.wait.ms`.
pub(super) const REMOTE_FETCH_WAIT: Duration = Duration::from_millis(500);

pub(super) fn start<B: Backend>(
    session: &Session<B>,
    rights: &Rights,
    envelope: Envelope,
    quota: Quota,
    mut noting: UsageRecorder<'_>,
    mut request: FetchRequest,
    held: &mut Held,
) -> Pending {
    let sessions = Arc::clone(&session.fetches);
    let mut state =
        match sessions.take(request.session_id, request.session_epoch, envelope.version >= TOPIC_IDS) {
            Ok(state) => state,
            Err(error) => return now(frame::nothing(envelope, Some(error), 0, 0)),
        };
    let is_incremental = request.session_epoch > 0;
    let has_added = state.selection.update(std::mem::take(&mut request.topics));
    let has_removed =
        is_incremental && state.selection.forget(std::mem::take(&mut request.forgotten_topics_data));
    if has_added || has_removed {
        state.watch = None;
    }
    if state.id != 0
        && (state.selection.partitions.is_empty() || !state.fits(&session.account, &request.rack_id))
    {
        if is_incremental && !state.selection.partitions.is_empty() {
            return now(frame::nothing(envelope, Some(ResponseError::FetchSessionIdNotFound), 0, 0));
        }
        state.id = 0;
    }
    if quota.is_used_up() {
        // A session cannot begin with an empty response.
        let id = if is_incremental { state.id } else { 0 };
        if is_incremental {
            sessions.put_back(state);
        }
        // Without a throttle time, clients take a response without their partitions for an error.
        return now(frame::nothing(envelope, None, id, quota.throttle_time_ms().max(1)));
    }
    session.stats.set_rack(&request.rack_id);
    let (before, turn) = session.turn();
    let mut fetch = Fetch::new(session, envelope, quota, &request, state);
    fetch.refresh(rights, &mut noting);
    // Nothing refers to the frame any more. A session's memory is counted with the sessions.
    let bytes = if fetch.state.id == 0 { fetch.state.selection.bytes() + request.rack_id.len() } else { 0 };
    held.keep_elements(bytes.div_ceil(ELEMENT_BYTES));
    async move {
        before.over().await;
        let (framed, share) = fetch.run().await;
        let Fetch { quota, state, conditions, .. } = fetch;
        sessions.put_back(state);
        quota.charge(framed.bytes());
        framed.into_response(quota.throttle_time_ms(), Hold::new(share, turn), !conditions.is_follower)
    }
    .boxed()
}

struct Fetch<B: Backend> {
    node: Arc<B>,
    listener: Arc<str>,
    account: Arc<Account>,
    connection: Arc<ConnectionStats>,
    shutdown: CancellationToken,
    envelope: Envelope,
    quota: Quota,
    state: FetchState<B::Watch>,
    conditions: Conditions,
    /// The brokers that can serve the client in its rack, if it is a consumer with a rack.
    near: Option<Vec<i32>>,
    max_bytes: usize,
    min_bytes: usize,
    max_wait: Duration,
    remote_deadline: Instant,
}

impl<B: Backend> Fetch<B> {
    fn new(
        session: &Session<B>,
        envelope: Envelope,
        quota: Quota,
        request: &FetchRequest,
        state: FetchState<B::Watch>,
    ) -> Self {
        let node = Arc::clone(&session.node);
        let max_bytes = bytes(request.max_bytes).min(node.settings().fetch_max_bytes).min(quota.most());
        let max_wait = millis(request.max_wait_ms).min(MAX_WAIT);
        let conditions = Conditions {
            leadership_generation: node.leadership_generation(),
            read_committed: request.isolation_level == 1,
            is_follower: replica(request) >= 0,
            rack: StrBytes::from_string(request.rack_id.as_str().to_owned()),
        };
        Self {
            account: Arc::clone(&session.account),
            connection: Arc::clone(&session.stats),
            shutdown: session.shutdown.clone(),
            listener: Arc::clone(&session.listener),
            near: (!conditions.rack.is_empty() && !conditions.is_follower).then(|| {
                nearest::brokers_in(&node.cluster(&session.listener), &conditions.rack, |id| {
                    node.replicates_to(id)
                })
            }),
            node,
            envelope,
            quota,
            state,
            conditions,
            max_bytes,
            min_bytes: bytes(request.min_bytes).min(max_bytes),
            max_wait,
            remote_deadline: Instant::now() + max_wait.max(REMOTE_FETCH_WAIT),
        }
    }

    /// Makes all partitions due, unless their last outcomes are still valid. A change of other topics leaves them valid.
    fn refresh(&mut self, rights: &Rights, noting: &mut UsageRecorder<'_>) {
        let (generation, is_due) =
            (self.node.metadata_generation(), self.state.needs_full_read(&self.conditions));
        if is_due || generation != self.state.metadata_generation {
            self.state.metadata_generation = generation;
            if self.find_topics(rights, noting) || is_due {
                self.state.begin_full_read(&self.conditions);
            }
        }
    }

    /// Looks up the topics, and checks that the client may read them. Returns whether any result has changed.
    fn find_topics(&mut self, rights: &Rights, noting: &mut UsageRecorder<'_>) -> bool {
        // A client that claims to be a follower needs the rights of one, which are checked once for all
        // topics.
        let as_follower = self.conditions.is_follower.then(|| rights.may_cluster(Operation::ClusterAction));
        // The history of changes can be read only with a permission that names it.
        let may_read = |name: &str| match as_follower {
            Some(may) if !rights.is_guarded(name) => may,
            _ => rights.may_topic(Operation::Read, name),
        };
        let mut has_changed = false;
        for topic in &mut self.state.selection.topics {
            let named = topic.named(self.envelope.version >= TOPIC_IDS);
            let found = match as_follower {
                Some(false) => Err(ResponseError::TopicAuthorizationFailed),
                _ => usable_topic(&*self.node, named, may_read),
            };
            if let Ok(found) = &found {
                noting.note(found.id, Use::Read);
            }
            has_changed |= found != topic.found;
            topic.found = found;
        }
        has_changed
    }

    async fn run(&mut self) -> (Framed, Share) {
        let read_committed = self.conditions.read_committed;
        let changed = self.state.watch.as_mut().and_then(|watch| watch.changed().now_or_never());
        changed.into_iter().flatten().for_each(|index| self.state.selection.make_due(index));
        let mut share = self.wait_and_read().await;
        if self.record_bytes() > share.amount().max(SMALL) {
            drop(share);
            share = Box::pin(self.budget_first_batch()).await;
        }
        self.confirm_unknown().await;
        self.note_resets();
        self.count_outcomes();
        let FetchState { id, selection, watch, .. } = &mut self.state;
        let framed =
            frame::frame(self.envelope, *id, || self.node.cluster(&self.listener), selection, read_committed);
        if *id != 0 {
            // A partition with an error may have no replica here to register with.
            if selection.due_partitions().any(|partition| partition.outcome.error.is_some()) {
                *watch = None;
            } else if watch.is_none() {
                *watch = Some(self.node.watch(selection.watch_points(read_committed)));
            }
            selection.responded(read_committed);
        }
        (framed, share)
    }

    /// Waits until the partitions have `min_bytes`, or something that the client must know now, and reads them.
    async fn wait_and_read(&mut self) -> Share {
        let (deadline, read_committed) = (Instant::now() + self.max_wait, self.conditions.read_committed);
        let waits = !self.max_wait.is_zero() && !self.state.selection.partitions.is_empty();
        let mut min_bytes = if waits { self.min_bytes } else { 0 };
        let (mut changed, mut missing) = (self.state.selection.due.clone(), min_bytes);
        loop {
            missing = self.pass().count(changed, missing).await;
            if missing == 0 {
                let indexes = self.state.selection.take_backlogs();
                let share = self.read(indexes).await;
                let is_useful = |it: &Partition| !it.outcome.records.is_empty() || it.needs_action();
                if min_bytes == 0 || self.state.selection.due_partitions().any(is_useful) {
                    return share;
                }
                // The records cannot be read now. After an empty response, the client would retry without a pause.
                missing = min_bytes;
            }
            let (node, selection) = (&self.node, &self.state.selection);
            let watch =
                self.state.watch.get_or_insert_with(|| node.watch(selection.watch_points(read_committed)));
            let woken = tokio::select! {
                changed = watch.changed() => Some(changed),
                () = sleep_until(deadline) => None,
                () = self.shutdown.cancelled() => None,
            };
            if woken.is_none() {
                (min_bytes, missing) = (0, 0);
            }
            changed = woken.unwrap_or_default();
        }
    }

    /// Reads these partitions, none of which holds records, up to the size limit of the response and the node's budget.
    async fn read(&mut self, indexes: Vec<usize>) -> Share {
        let mut share = self.account.partial_response(if indexes.is_empty() { 0 } else { self.max_bytes });
        let bytes = self.pass().read(indexes, share.amount()).await;
        share.keep(bytes);
        share
    }

    fn pass(&mut self) -> Pass<'_, B> {
        Pass {
            node: &*self.node,
            near: self.near.as_deref(),
            read_committed: self.conditions.read_committed,
            remote_deadline: self.remote_deadline,
            selection: &mut self.state.selection,
            unconfirmed: Vec::new(),
        }
    }

    fn count_outcomes(&self) {
        let (selection, mut collector) = (&self.state.selection, ErrorCollector::new(self.envelope.api()));
        let (mut activity, mut consumption) = (self.connection.activity(), self.connection.consumption());
        let now_ms = chronik_util::now_ms();
        consumption.note_fetch(self.conditions.read_committed, now_ms);
        for Partition { topic, read, outcome, .. } in selection.due_partitions() {
            let (topic, ReadRequest { partition, offset, .. }) = (&selection.topics[*topic], *read);
            let message = (outcome.error == Some(ResponseError::OffsetOutOfRange))
                .then(|| format!("partition {partition} has no offset {offset}"));
            collector.code(code(outcome.error), topic.name(), message.as_deref());
            let (Ok(topic), None) = (&topic.found, outcome.error) else { continue };
            self.connection.count_records(topic.id, RecordApi::Fetch, outcome.size());
            activity.count_fetched((topic.id, partition), outcome.size() as u64);
            consumption.note_position(
                (topic.id, partition),
                offset,
                outcome.log_start_offset,
                !outcome.records.is_empty(),
                now_ms,
            );
            let unstable = outcome.last_stable_offset..outcome.high_watermark;
            if self.conditions.read_committed && unstable.contains(&offset) {
                activity.note_held((topic.id, partition));
            }
        }
        activity.count_errors(&collector.errors);
    }

    fn note_resets(&self) {
        let selection = &self.state.selection;
        let outcomes = selection.due_partitions().filter_map(|Partition { topic, read, outcome, .. }| {
            let topic = selection.topics[*topic].found.as_ref().ok()?;
            Some(((topic.id, read.partition), read.offset, outcome.error))
        });
        self.connection.resets.note(outcomes, &self.connection, self.node.clients().resets());
    }

    fn record_bytes(&self) -> usize {
        self.state.selection.due_partitions().map(|partition| partition.outcome.size()).sum()
    }

    /// Counts a batch that was read beyond the budget. If that has to wait, the batch is freed meanwhile. The response
    /// has no records if the wait is too long.
    async fn budget_first_batch(&mut self) -> Share {
        let (account, bytes) = (Arc::clone(&self.account), self.record_bytes());
        let mut waiting = std::pin::pin!(tokio::task::unconstrained(account.first_batch(bytes)));
        if let Some(share) = (&mut waiting).now_or_never() {
            return share;
        }
        let again = self.let_go();
        let waiting = self.shutdown.run_until_cancelled(tokio::time::timeout(MEMORY_TIMEOUT, waiting));
        let Some(Ok(share)) = waiting.await else { return Share::default() };
        let ordinary = self.read(again).await;
        if ordinary.amount() >= self.record_bytes() { ordinary } else { share }
    }

    /// Replaces the errors about unknown partitions that current metadata does not confirm: see
    /// [`unknown_topics`](super::unknown_topics).
    async fn confirm_unknown(&mut self) {
        let selection = &mut self.state.selection;
        if !selection.due_partitions().any(|partition| is_unknown(code(partition.outcome.error))) {
            return;
        }
        let (is_current, by_id) = (self.node.confirm_metadata().await, self.envelope.version >= TOPIC_IDS);
        let topics: Vec<_> =
            selection.topics.iter().map(|topic| topic.named(by_id).find(&*self.node)).collect();
        for Partition { topic, read, outcome, .. } in &mut selection.partitions {
            let exists =
                || topics[*topic].as_ref().is_some_and(|topic| topic.partition(read.partition).is_some());
            if is_unknown(code(outcome.error)) && (!is_current || exists()) {
                outcome.error = Some(ResponseError::NotLeaderOrFollower);
            }
        }
    }

    /// Frees the records that were read. Returns the indexes of their partitions, which have to be read again.
    fn let_go(&mut self) -> Vec<usize> {
        let selection = &mut self.state.selection;
        let has_records = |index: &usize| {
            let outcome = &mut selection.partitions[*index].outcome;
            (outcome.aborted, outcome.streamed) = (Vec::new(), None);
            !std::mem::take(&mut outcome.records).is_empty()
        };
        selection.due.iter().copied().filter(has_records).collect()
    }
}

/// Returns the broker id that a follower gives; it is negative for a consumer.
fn replica(request: &FetchRequest) -> i32 {
    request.replica_id.max(request.replica_state.replica_id).0
}

/// Converts a size from the wire. A negative one becomes 0.
fn bytes(size: i32) -> usize {
    usize::try_from(size).unwrap_or(0)
}
