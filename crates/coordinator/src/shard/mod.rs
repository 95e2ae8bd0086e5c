//! One partition of `__consumer_offsets`: its groups, their offsets and timers, and the requests that wait. One task
//! owns all of this (see `task`), so nothing here locks or waits.
//!
//! While no append is in flight, memory and log agree. If it is unknown how an append ended, the shard waits
//! until it is known, however long that takes; the clients that wait for the append get an error meanwhile.
//!
//! Must never change offsets, or give a member an assignment, before the corresponding records are stored.

mod consumer_log;
mod consumers;
mod copied;
mod evidence;
mod expiry;
mod load;
mod offsets;
mod orphans;
mod pending;
mod queue;
mod rewriting;
mod shares;
mod steering;
mod streams;
mod task;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Weak};

use bytes::Bytes;
use chronik_util::now_ms;
use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;
use tokio::sync::oneshot;

use self::consumer_log::GroupWrite;
use self::pending::PendingOffsets;
use self::queue::{AppendQueue, OnStored};
use self::rewriting::Rewriting;
use super::consumer::{ConsumerGroup, StoredRecords};
use super::group::{
    AfterAppend, Effects, Group, GroupLimits, Join, JoinReply, Leave, LeaveResults, Now, Sync, Synced, Ticket,
};
use super::memory_budget::{GroupMemory, Share};
use super::offsets::Offsets;
use super::records::Key;
use super::share::ShareGroup;
use super::streams::StreamsGroup;
use crate::{Catalog, CoordinatorConfig, StateRecord};
pub use consumers::HeartbeatOutcome;
pub use copied::{COPIED_AT_PROMOTION, COPIED_EARLIER, is_copy, visible_epoch};
pub use offsets::{Commit, FencedOffsets, FetchedTopic};
pub use shares::{ShareOutcome, StateOperation};
pub use steering::{LiveOffset, SteeringError};
pub use streams::StreamsOutcome;
pub use task::{Operation, coordinator_error, run};

/// Where a response goes. A dropped receiver (the client went away) is no error.
pub type Responder<T> = oneshot::Sender<Result<T, ResponseError>>;

/// A group with its offsets.
pub struct Entry {
    /// The classic group. It is blank while a group of another kind is set, except that it is dead during a deletion.
    pub group: Group,
    /// The group, if it uses the consumer protocol.
    pub consumer: Option<Box<ConsumerGroup>>,
    /// The group, if it is a Streams group.
    pub streams: Option<Box<StreamsGroup>>,
    /// The records of the consumer protocol, or of a Streams group, that are in the log.
    consumer_records: StoredRecords,
    /// The group, if it is a share group.
    pub share_group: Option<Box<ShareGroup>>,
    /// Alive while the share group has a [`StateOperation`].
    state_operation: Weak<()>,
    /// The offsets that the group has committed.
    pub offsets: Offsets,
    /// The bytes that the group holds, without its offsets.
    share: Share,
    /// The bytes of its offsets.
    offsets_share: Share,
    /// The classic group's metadata as it is in the log.
    stored: Option<Bytes>,
    /// The time under which the group is in `Shard::wakeups`.
    scheduled: Option<u64>,
}

impl Entry {
    pub(crate) fn has_members(&self) -> bool {
        !self.group.members().is_empty()
            || self.consumer.as_ref().is_some_and(|consumer| !consumer.is_empty())
            || self.share_group.as_ref().is_some_and(|share| !share.members().is_empty())
            || self.streams.as_ref().is_some_and(|streams| !streams.is_empty())
    }

    /// Whether the group is classic, or only stores offsets.
    pub fn is_classic(&self) -> bool {
        self.consumer.is_none() && self.share_group.is_none() && self.streams.is_none()
    }

    /// Whether the group holds nothing but offsets.
    fn is_blank(&self) -> bool {
        self.group.is_blank() && self.is_classic() && self.consumer_records.is_empty()
    }
}

/// The state of one partition.
pub struct Shard {
    catalog: Arc<dyn Catalog>,
    limits: GroupLimits,
    max_queued_bytes: usize,
    memory: Arc<GroupMemory>,
    started: tokio::time::Instant,
    groups: HashMap<StrBytes, Entry>,
    /// When each group that has a timer is due.
    wakeups: BTreeSet<(u64, StrBytes)>,
    joins: HashMap<Ticket, Responder<JoinReply>>,
    syncs: HashMap<Ticket, Responder<Synced>>,
    pending: PendingOffsets,
    /// The bytes of `pending`.
    pending_share: Share,
    queue: AppendQueue,
    /// The changes of consumer groups in the append in flight.
    writes: BTreeMap<StrBytes, GroupWrite>,
    rewriting: Rewriting,
}

impl Shard {
    fn new(config: &CoordinatorConfig, memory: Arc<GroupMemory>, catalog: Arc<dyn Catalog>) -> Self {
        Self {
            catalog,
            writes: BTreeMap::new(),
            limits: config.limits(),
            max_queued_bytes: config.max_queued_bytes,
            pending_share: memory.offsets.share(),
            memory,
            started: tokio::time::Instant::now(),
            groups: HashMap::new(),
            wakeups: BTreeSet::new(),
            joins: HashMap::new(),
            syncs: HashMap::new(),
            pending: PendingOffsets::default(),
            queue: AppendQueue::default(),
            rewriting: Rewriting::never(),
        }
    }

    fn now(&self) -> Now {
        let monotonic_ms = u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX);
        Now { monotonic_ms, unix_ms: now_ms() }
    }

    /// The groups of this partition, in no order.
    pub fn groups(&self) -> impl Iterator<Item = &Entry> {
        self.groups.values()
    }

    /// Whether so many records wait to be appended that requests which add more are rejected. A small join or
    /// sync can add the whole metadata of its group.
    fn is_congested(&self) -> bool {
        self.queue.waiting_bytes() > self.max_queued_bytes
    }

    fn has_groups(&self) -> bool {
        !self.groups.is_empty()
    }

    /// Returns the group called `id`, if it exists.
    pub fn group(&self, id: &StrBytes) -> Option<&Entry> {
        self.groups.get(id)
    }

    fn entry(&mut self, id: &StrBytes) -> &mut Entry {
        let (limits, memory) = (self.limits, &self.memory);
        self.groups.entry(id.clone()).or_insert_with(|| Entry {
            group: Group::new(id.clone(), limits),
            consumer: None,
            streams: None,
            consumer_records: StoredRecords::new(),
            share_group: None,
            state_operation: Weak::new(),
            offsets: Offsets::default(),
            share: memory.members.share(),
            offsets_share: memory.offsets.share(),
            stored: None,
            scheduled: None,
        })
    }

    /// Handles `JoinGroup`. Only a newcomer creates a group.
    pub fn join(&mut self, group: &StrBytes, join: Join, responder: Responder<JoinReply>) {
        if self.share_group(group).is_some() || self.joins_streams_group(group, &join) {
            let _ = responder.send(Err(ResponseError::InconsistentGroupProtocol));
            return;
        }
        if self.joins_consumer_group(group, &join) {
            return self.join_consumer_group(group, join, responder);
        }
        if !join.member_id.is_empty() && !self.groups.contains_key(group) {
            let _ = responder.send(Err(ResponseError::UnknownMemberId));
            return;
        }
        let more = match self.groups.get(group) {
            Some(entry) => entry.group.more_bytes_with(&join),
            None => group.len() + join.bytes(),
        };
        if self.is_congested() {
            let _ = responder.send(Err(ResponseError::CoordinatorNotAvailable));
            return;
        }
        if !self.memory.members.admits(more) {
            // Other groups have exhausted the memory budget: the client retries.
            tracing::debug!(%group, bytes = more, "member metadata rejected: the group memory limit is reached");
            let _ = responder.send(Err(ResponseError::CoordinatorNotAvailable));
            return;
        }
        let now = self.now();
        self.joins.insert(join.ticket, responder);
        let effects = self.entry(group).group.join(join, now);
        self.carry_out(group, effects);
        self.store_changes(group);
    }

    /// Handles `SyncGroup`.
    pub fn sync(&mut self, group: &StrBytes, sync: Sync, responder: Responder<Synced>) {
        let (now, is_congested) = (self.now(), self.is_congested());
        let Some(entry) = self.groups.get_mut(group) else {
            let _ = responder.send(Err(ResponseError::UnknownMemberId));
            return;
        };
        if entry.consumer.is_some() {
            return self.sync_consumer_group(group, &sync, responder);
        }
        if is_congested && entry.group.members().is_leader(&sync.member_id) {
            let _ = responder.send(Err(ResponseError::CoordinatorNotAvailable));
            return;
        }
        self.syncs.insert(sync.ticket, responder);
        let effects = entry.group.sync(sync, now);
        self.carry_out(group, effects);
    }

    /// Handles a heartbeat.
    pub fn heartbeat(
        &mut self,
        group: &StrBytes,
        member_id: &StrBytes,
        instance_id: Option<&StrBytes>,
        generation: i32,
    ) -> Result<(), ResponseError> {
        let of_consumer_group = self.with_consumer(group, |consumer, env, _| {
            consumer.classic_heartbeat(member_id, instance_id, generation, env)
        });
        if let Some(result) = of_consumer_group {
            self.store_changes(group);
            return result;
        }
        let now = self.now();
        let entry = self.groups.get_mut(group).ok_or(ResponseError::UnknownMemberId)?;
        let result = entry.group.heartbeat(member_id, instance_id, generation, now);
        self.reschedule(group);
        result
    }

    /// Handles `LeaveGroup`.
    pub fn leave(&mut self, group: &StrBytes, leaving: &[Leave]) -> Result<LeaveResults, ResponseError> {
        if let Some(results) = self.leave_consumer_group(group, leaving) {
            return Ok(results);
        }
        let now = self.now();
        let Some(entry) = self.groups.get_mut(group) else {
            return Ok(vec![Err(ResponseError::UnknownMemberId); leaving.len()]);
        };
        let (results, effects) = entry.group.leave(leaving, now)?;
        self.carry_out(group, effects);
        Ok(results)
    }

    fn carry_out(&mut self, group: &StrBytes, effects: Effects) {
        self.memory.incidents.note_evictions(group, effects.evictions);
        for (ticket, reply) in effects.joins {
            if let Some(responder) = self.joins.remove(&ticket) {
                let _ = responder.send(Ok(reply));
            }
        }
        for (ticket, reply) in effects.syncs {
            if let Some(responder) = self.syncs.remove(&ticket) {
                let _ = responder.send(reply);
            }
        }
        for append in effects.appends {
            let record = Key::Group { group: group.clone() }
                .encode()
                .and_then(|key| Ok((key, append.metadata.encode()?)));
            match record {
                // Kafka cannot store such metadata either: it does not fit into a batch.
                Ok((_, value)) if value.len() > self.limits.max_bytes => {
                    let bytes = value.len();
                    tracing::warn!(%group, bytes, "a group's metadata is too large to be stored; its members must rejoin");
                    self.appended(group, append.then, Err(ResponseError::UnknownServerError));
                }
                Ok((key, value)) => {
                    let record = (key, Some(value.clone()));
                    let then = OnStored::Group { group: group.clone(), value, then: append.then };
                    self.queue.push(vec![record], then);
                }
                Err(error) => {
                    tracing::error!(%group, %error, "a group's metadata cannot be stored; its members must rejoin");
                    self.appended(group, append.then, Err(ResponseError::UnknownServerError));
                }
            }
        }
        self.reschedule(group);
    }

    fn appended(&mut self, group: &StrBytes, then: AfterAppend, result: Result<(), ResponseError>) {
        let now = self.now();
        if let Some(entry) = self.groups.get_mut(group) {
            let effects = entry.group.appended(then, result, now);
            self.carry_out(group, effects);
        }
    }

    /// Keeps `wakeups` and the memory budget in step with the group, and removes a group that holds nothing.
    fn reschedule(&mut self, group: &StrBytes) {
        let Some(entry) = self.groups.get_mut(group) else { return };
        let (consumer, share) = (entry.consumer.as_deref(), entry.share_group.as_deref());
        let own = entry.group.bytes()
            + entry.stored.as_ref().map_or(0, Bytes::len)
            + consumer.map_or(0, ConsumerGroup::bytes)
            + share.map_or(0, ShareGroup::bytes)
            + entry.streams.as_deref().map_or(0, StreamsGroup::bytes);
        // A group that only stores offsets takes nothing from the members of others.
        let only_stores = entry.is_blank() || share.is_some_and(|share| share.members().is_empty());
        let (of_members, of_offsets) = if only_stores { (0, own) } else { (own, 0) };
        entry.share.set(of_members);
        entry.offsets_share.set(of_offsets + entry.offsets.bytes(group));
        let gone = entry.is_blank() && entry.offsets.is_empty();
        let wake_at = match (share, &entry.streams) {
            _ if gone => None,
            (Some(share), _) => share.wake_at(),
            (None, Some(streams)) => streams.wake_at(),
            (None, None) => consumer.map_or(entry.group.wake_at(), ConsumerGroup::wake_at),
        };
        if entry.scheduled != wake_at {
            if let Some(at) = entry.scheduled {
                self.wakeups.remove(&(at, group.clone()));
            }
            if let Some(at) = wake_at {
                self.wakeups.insert((at, group.clone()));
            }
            entry.scheduled = wake_at;
        }
        if gone {
            self.groups.remove(group);
        }
    }

    fn next_wakeup(&self) -> Option<tokio::time::Instant> {
        self.wakeups
            .first()
            .and_then(|(at, _)| self.started.checked_add(std::time::Duration::from_millis(*at)))
    }

    fn tick(&mut self) {
        let now = self.now();
        while let Some((at, group)) = self.wakeups.first().cloned() {
            if at > now.monotonic_ms {
                break;
            }
            self.wakeups.pop_first();
            if let Some(entry) = self.groups.get_mut(&group) {
                entry.scheduled = None;
                if let Some(consumer) = &mut entry.consumer {
                    self.memory.incidents.note_evictions(&group, consumer.tick(now));
                    self.store_changes(&group);
                } else if let Some(share) = &mut entry.share_group {
                    share.tick(now);
                    self.store_changes(&group);
                } else if let Some(streams) = &mut entry.streams {
                    self.memory.incidents.note_evictions(&group, streams.tick(now));
                    self.store_changes(&group);
                } else {
                    let effects = entry.group.tick(now);
                    self.carry_out(&group, effects);
                }
            }
        }
    }

    fn has_parked_requests(&self) -> bool {
        !self.joins.is_empty() || !self.syncs.is_empty()
    }

    /// Returns the records to append next; `None` if there are none, or while an append is in flight.
    fn next_batch(&mut self) -> Option<Vec<StateRecord>> {
        if self.queue.is_busy() {
            return None;
        }
        if let Some(part) = self.next_part() {
            self.queue.begin(OnStored::Part);
            return Some(part);
        }
        loop {
            let records = self.next_queued()?;
            if !records.is_empty() {
                self.rewriting.stores(records.len());
                return Some(records);
            }
            // Responses waited for changes that an earlier append has stored.
            self.append_ended(Ok(0));
        }
    }

    /// Applies the result of the append in flight: the offset of its first record, or an error, which means
    /// that none of its records is stored.
    fn append_ended(&mut self, result: Result<i64, ResponseError>) {
        let result = result.map_err(as_coordinator_error);
        self.writes_ended(result.is_ok());
        for then in self.queue.take_in_flight() {
            self.settle(then, result);
        }
    }

    /// Handles an append that takes too long. The clients that wait for it get an error, but its records may
    /// still be stored: then they take effect, and nothing else is stored before that is known. So a group
    /// whose deletion has had no response is neither alive nor gone until then, and cannot come to life only
    /// to be deleted. The requests that wait behind the append fail permanently.
    fn append_is_late(&mut self) {
        let error = as_coordinator_error(ResponseError::RequestTimedOut);
        for (group, then) in self.queue.reject_in_flight(error) {
            self.appended(&group, then, Err(error));
        }
        for then in self.queue.take_waiting() {
            self.settle(then, Err(error));
        }
    }

    fn settle(&mut self, then: OnStored, stored: Result<i64, ResponseError>) {
        let result = stored.map(|_| ());
        match then {
            OnStored::Consumer { waiter: None, .. } => {}
            OnStored::Consumer { waiter: Some(waiter), .. } => waiter(result),
            OnStored::Part => self.rewriting.part_ended(stored.ok().map(|at| self.pending.first_needed(at))),
            OnStored::Pending { group, producer_id, changes, reply } => {
                if let Ok(at) = stored {
                    for change in changes {
                        self.pending.add(producer_id, at, group.clone(), change);
                    }
                    self.pending_share.set(self.pending.bytes());
                }
                let _ = reply.send(result);
            }
            OnStored::Marker { marker, reply } => {
                if result.is_ok() {
                    self.marker_is_stored(marker);
                }
                let _ = reply.send(result);
            }
            OnStored::Group { group, value, then } => {
                if result.is_ok()
                    && let Some(entry) = self.groups.get_mut(&group)
                {
                    entry.stored = Some(value);
                }
                self.appended(&group, then, result);
            }
            OnStored::Offsets { group, changes, reply } => {
                if result.is_ok() {
                    let offsets = &mut self.entry(&group).offsets;
                    for (partition, offset) in changes {
                        offsets.set(partition, offset);
                    }
                }
                let _ = reply.send(result);
                self.reschedule(&group);
            }
            OnStored::DeleteGroup { group, reply } => {
                if result.is_ok() {
                    if let Some(entry) = self.groups.remove(&group)
                        && let Some(at) = entry.scheduled
                    {
                        self.wakeups.remove(&(at, group));
                    }
                } else if let Some(entry) = self.groups.get_mut(&group) {
                    entry.group.abort_delete();
                }
                let _ = reply.send(result);
            }
        }
    }

    /// Returns `NOT_COORDINATOR` to all waiting clients, because this node no longer leads the partition.
    fn abandon(&mut self) {
        let lost = ResponseError::NotCoordinator;
        for (_, responder) in self.joins.drain() {
            let _ = responder.send(Err(lost));
        }
        for (_, responder) in self.syncs.drain() {
            let _ = responder.send(Err(lost));
        }
        for mut then in self.queue.take_in_flight().into_iter().chain(self.queue.take_waiting()) {
            then.reject(lost);
        }
    }
}

/// Translates the error of a failed append for a client of the coordinator: the client has to retry here, or to look
/// for another coordinator (Kafka's `appendGroupMetadataErrorToResponseError`).
fn as_coordinator_error(error: ResponseError) -> ResponseError {
    match error {
        ResponseError::UnknownTopicOrPartition
        | ResponseError::NotEnoughReplicas
        | ResponseError::NotEnoughReplicasAfterAppend
        | ResponseError::RequestTimedOut => ResponseError::CoordinatorNotAvailable,
        ResponseError::NotLeaderOrFollower | ResponseError::KafkaStorageError => {
            ResponseError::NotCoordinator
        }
        ResponseError::MessageTooLarge
        | ResponseError::RecordListTooLarge
        | ResponseError::InvalidFetchSize => ResponseError::UnknownServerError,
        other => other,
    }
}
