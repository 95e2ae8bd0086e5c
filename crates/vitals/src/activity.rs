//! The requests of a client during some period. Activities of connections, periods and nodes add up.
//!
//! Nodes of different versions exchange these types, so a field is never renamed.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use chronik_acl::{Operation, ResourceType};
use chronik_quota::Key;
use kafka_protocol::error::ResponseError;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::{Errors, MAX_TEXT, prefix};

/// The most hosts and denials that are kept.
const MAX_NAMES: usize = 8;
/// The most groups. All consumers of some libraries have the same client id.
const MAX_GROUPS: usize = 64;
/// The most topics for which waits for transactions are kept.
const MAX_HELD_TOPICS: usize = 64;

/// The connections with the same key count as one client, as they do for quotas.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ClientKey {
    /// Empty if it has sent none.
    pub client_id: String,
    /// `None` if it has not authenticated.
    pub principal: Option<String>,
}

impl ClientKey {
    /// The principal without its type.
    pub fn user(&self) -> Option<&str> {
        self.principal.as_deref()?.split_once(':').map(|(_, name)| name)
    }
}

macro_rules! counters {
    ($($(#[$doc:meta])* $field:ident,)*) => {
        /// The sums of an [`Activity`].
        #[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(default)]
        pub struct Counters {
            $($(#[$doc])* pub $field: u64,)*
        }

        impl Counters {
            pub(crate) fn add(&mut self, other: &Self) {
                $(self.$field = self.$field.saturating_add(other.$field);)*
            }
        }
    };
}

counters! {
    /// Opened connections.
    connections,
    /// Connections that ended within seconds.
    short_connections,
    /// Requests of all APIs.
    requests,
    /// Error codes in responses, and connections that the node closed for an error.
    errors,
    /// Failed attempts to authenticate.
    failed_logins,
    /// Operations that ACLs have denied.
    denials,
    /// Produce requests with an accepted batch.
    produces,
    /// Accepted batches.
    batches,
    /// Their records.
    records,
    /// Their bytes.
    produced_bytes,
    /// Bytes of fetched batches.
    fetched_bytes,
    /// `OffsetCommit` requests.
    commits,
    /// Look-ups of a group's coordinator.
    group_lookups,
    /// `InitProducerId` requests.
    producer_starts,
    /// The time of each connection that produced, in milliseconds.
    producing_ms,
    /// The time of each connection that committed offsets, in milliseconds.
    committing_ms,
    /// The time of `produces` outside a [`CommitWait`], in microseconds.
    queue_us,
    /// Their wait for the leader's flush, in microseconds.
    flush_us,
    /// Their further wait for a follower, in microseconds.
    follower_us,
}

/// How long a leader waited for the commit of a batch. Zero if that was not measured.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CommitWait {
    /// For its own flush.
    pub flush: Duration,
    /// Then for the follower that completed the quorum.
    pub follower: Option<(i32, Duration)>,
}

impl CommitWait {
    /// Both waits together.
    pub fn total(&self) -> Duration {
        self.flush + self.follower.unwrap_or_default().1
    }
}

/// An operation that ACLs have denied.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Denial {
    /// The operation.
    pub operation: Operation,
    /// The type of the resource.
    pub kind: ResourceType,
    /// The name of the resource.
    pub name: String,
    /// An address from which it was attempted.
    pub host: IpAddr,
    /// Whether the client is known to have sent this name. Otherwise it may know only the id of the topic.
    #[serde(default)]
    pub is_named: bool,
}

/// How the members of a client came and went in one group.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct GroupActivity {
    /// New members, other than static ones.
    pub joins: u64,
    /// Members that left.
    pub leaves: u64,
    /// Heartbeats of members that the coordinator had removed.
    pub evictions: u64,
    /// When the first member left, in milliseconds since 1970.
    pub first_leave_ms: Option<i64>,
    /// When the last member joined.
    pub last_join_ms: Option<i64>,
    /// Members that left, and stated that they had exceeded `max.poll.interval.ms`.
    pub poll_timeouts: u64,
    /// Members that left without a reason, late enough for that, and rejoined on the same connection.
    pub overdue_rejoins: u64,
    /// A status that has kept a member of a Streams group from getting tasks.
    pub streams_status: Option<StreamsStatus>,
}

/// A status in a response to `StreamsGroupHeartbeat`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StreamsStatus {
    /// Whether a source topic is missing. Otherwise the topology does not fit the group or its topics.
    pub lacks_source: bool,
    /// The coordinator's explanation.
    pub detail: String,
}

impl GroupActivity {
    fn add(&mut self, other: &Self) {
        self.joins += other.joins;
        self.leaves += other.leaves;
        self.evictions += other.evictions;
        self.first_leave_ms = self.first_leave_ms.into_iter().chain(other.first_leave_ms).min();
        self.last_join_ms = self.last_join_ms.max(other.last_join_ms);
        self.poll_timeouts += other.poll_timeouts;
        self.overdue_rejoins += other.overdue_rejoins;
        if other.streams_status.is_some() {
            self.streams_status.clone_from(&other.streams_status);
        }
    }
}

/// Bytes of record batches.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordBytes {
    /// Accepted from the client.
    pub produced: u64,
    /// Sent to the client.
    pub fetched: u64,
}

impl RecordBytes {
    /// Adds both directions.
    pub fn add(&mut self, other: Self) {
        self.produced += other.produced;
        self.fetched += other.fetched;
    }
}

/// A timestamp that is no plausible time in milliseconds, but is one in another unit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct MisscaledTimestamp {
    /// The id of the topic.
    pub topic: Uuid,
    /// The timestamp.
    pub value: i64,
}

impl MisscaledTimestamp {
    /// The unit in which it is a time between 2001 and 2250.
    pub fn unit(self) -> Option<&'static str> {
        match self.value {
            1_000_000_000..10_000_000_000 => Some("seconds"),
            1_000_000_000_000_000..10_000_000_000_000_000 => Some("microseconds"),
            1_000_000_000_000_000_000..9_000_000_000_000_000_000 => Some("nanoseconds"),
            _ => None,
        }
    }
}

/// The requests of a client during some period.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Activity {
    /// The sums.
    pub counters: Counters,
    /// Some of its addresses.
    pub hosts: BTreeSet<IpAddr>,
    /// The name and version of its library.
    pub software: Option<String>,
    /// Its errors.
    pub errors: Errors,
    /// Its latest denials.
    pub denials: Vec<Denial>,
    /// The size of its largest batch that was rejected as too large.
    pub oversized_bytes: u64,
    /// Its last timestamp in a wrong unit.
    pub misscaled: Option<MisscaledTimestamp>,
    /// The delay by each quota, in microseconds.
    pub throttled_us: BTreeMap<Key, u64>,
    /// [`Counters::follower_us`] by follower.
    pub follower_us: BTreeMap<i32, u64>,
    /// Some of its groups.
    pub groups: BTreeMap<String, GroupActivity>,
    /// The partitions in which it waited for an open transaction: one bit for each index, modulo 64.
    held: BTreeMap<Uuid, u64>,
    #[serde(skip)]
    pub(crate) partitions: BTreeMap<(Uuid, i32), RecordBytes>,
}

impl Activity {
    /// Counts an accepted batch.
    pub fn count_batch(&mut self, partition: (Uuid, i32), bytes: u64, records: u64) {
        self.counters.batches += 1;
        self.counters.records += records;
        self.counters.produced_bytes += bytes;
        self.partitions.entry(partition).or_default().produced += bytes;
    }

    /// Checks the unit of a batch's largest timestamp.
    pub fn note_timestamp(&mut self, topic: Uuid, value: i64) {
        let timestamp = MisscaledTimestamp { topic, value };
        if timestamp.unit().is_some() {
            self.misscaled = Some(timestamp);
        }
    }

    /// Counts a Produce request that took `total`, with the longest wait of its batches.
    pub fn count_produce(&mut self, total: Duration, wait: CommitWait) {
        // The wait may be that of a neighbouring entry, and so exceed the total.
        let flush = wait.flush.min(total);
        self.counters.produces += 1;
        self.counters.flush_us += micros(flush);
        self.counters.queue_us += micros(total.saturating_sub(wait.total()));
        if let Some((follower, waited)) = wait.follower {
            let waited = micros(waited.min(total.saturating_sub(flush)));
            self.counters.follower_us += waited;
            *self.follower_us.entry(follower).or_default() += waited;
        }
    }

    /// Counts fetched batches.
    pub fn count_fetched(&mut self, partition: (Uuid, i32), bytes: u64) {
        if bytes > 0 {
            self.counters.fetched_bytes += bytes;
            self.partitions.entry(partition).or_default().fetched += bytes;
        }
    }

    /// Counts the errors of a response, or of a closed connection.
    pub fn count_errors(&mut self, errors: &Errors) {
        for error in errors.entries() {
            self.counters.errors += error.count;
            if error.error() == ResponseError::SaslAuthenticationFailed {
                self.counters.failed_logins += error.count;
            }
        }
        self.errors.add(errors);
    }

    /// Counts a delay by a quota.
    pub fn count_throttle(&mut self, quota: Key, delay: Duration) {
        *self.throttled_us.entry(quota).or_default() += micros(delay);
    }

    /// Counts a denied operation.
    pub fn count_denial(&mut self, mut denial: Denial) {
        self.counters.denials += 1;
        denial.name = prefix(&denial.name, MAX_TEXT).to_owned();
        self.keep_denial(&denial);
    }

    fn keep_denial(&mut self, new: &Denial) {
        let is_same =
            |it: &&mut Denial| (it.operation, it.kind, &it.name) == (new.operation, new.kind, &new.name);
        if let Some(kept) = self.denials.iter_mut().find(is_same) {
            kept.is_named |= new.is_named;
            return;
        }
        if self.denials.len() >= MAX_NAMES {
            self.denials.remove(0);
        }
        self.denials.push(new.clone());
    }

    /// Counts a request to a group's coordinator, and the change of membership that it made, if any.
    pub fn count_group(&mut self, group: &str, change: &GroupActivity) {
        let group = prefix(group, MAX_TEXT);
        if let Some(activity) = self.groups.get_mut(group) {
            activity.add(change);
        } else if self.groups.len() < MAX_GROUPS {
            self.groups.insert(group.to_owned(), change.clone());
        }
    }

    /// Counts an `OffsetCommit` request.
    pub fn count_commit(&mut self, group: &str) {
        self.counters.commits += 1;
        self.count_group(group, &GroupActivity::default());
    }

    /// Notes that an open transaction keeps the client from reading on.
    pub fn note_held(&mut self, (topic, index): (Uuid, i32)) {
        self.hold(topic, 1 << index.rem_euclid(64));
    }

    fn hold(&mut self, topic: Uuid, partitions: u64) {
        if self.held.len() < MAX_HELD_TOPICS || self.held.contains_key(&topic) {
            *self.held.entry(topic).or_default() |= partitions;
        }
    }

    /// Whether an open transaction has kept the client waiting anywhere.
    pub fn was_held(&self) -> bool {
        !self.held.is_empty()
    }

    /// Whether that was in this partition, or in one whose index differs by a multiple of 64.
    pub fn was_held_in(&self, (topic, index): (Uuid, i32)) -> bool {
        self.held.get(&topic).is_some_and(|partitions| partitions & (1 << index.rem_euclid(64)) != 0)
    }

    /// Adds the activity of another connection, period or node.
    pub fn add(&mut self, other: &Self) {
        self.counters.add(&other.counters);
        for host in &other.hosts {
            if self.hosts.len() < MAX_NAMES {
                self.hosts.insert(*host);
            }
        }
        if other.software.is_some() {
            self.software.clone_from(&other.software);
        }
        self.errors.add(&other.errors);
        for denial in &other.denials {
            self.keep_denial(denial);
        }
        self.misscaled = other.misscaled.or(self.misscaled);
        self.oversized_bytes = self.oversized_bytes.max(other.oversized_bytes);
        for (quota, delay) in &other.throttled_us {
            *self.throttled_us.entry(*quota).or_default() += delay;
        }
        for (follower, waited) in &other.follower_us {
            *self.follower_us.entry(*follower).or_default() += waited;
        }
        for (group, activity) in &other.groups {
            self.count_group(group, activity);
        }
        for (topic, partitions) in &other.held {
            self.hold(*topic, *partitions);
        }
        for (partition, bytes) in &other.partitions {
            self.partitions.entry(*partition).or_default().add(*bytes);
        }
    }

    /// Converts its times to a clock that is `ahead_ms` ahead.
    pub fn shift(&mut self, ahead_ms: i64) {
        let groups = self.groups.values_mut().flat_map(|it| [&mut it.first_leave_ms, &mut it.last_join_ms]);
        for time in self.errors.times_mut().chain(groups.flatten()) {
            *time = time.saturating_add(ahead_ms);
        }
    }

    pub(crate) fn has_changed_membership(&self) -> bool {
        self.groups.values().any(|group| *group != GroupActivity::default())
    }

    pub(crate) fn keep_busiest_partitions(&mut self, count: usize) {
        if self.partitions.len() > count {
            let mut all = Vec::from_iter(std::mem::take(&mut self.partitions));
            all.select_nth_unstable_by_key(count, |(_, bytes)| Reverse(bytes.produced + bytes.fetched));
            self.partitions = all.into_iter().take(count).collect();
        }
    }

    /// An estimate of the memory that it has allocated.
    pub(crate) fn heap_bytes(&self) -> usize {
        /// A node of a B-tree has space for 11 entries, and is about half full.
        fn tree<T>(entries: usize) -> usize {
            entries.div_ceil(6) * (11 * size_of::<T>() + 16)
        }
        let names = self.groups.keys().chain(self.denials.iter().map(|it| &it.name)).chain(&self.software);
        let statuses = self.groups.values().flat_map(|it| &it.streams_status).map(|it| &it.detail);
        names.chain(statuses).map(String::len).sum::<usize>()
            + self.errors.bytes()
            + self.denials.capacity() * size_of::<Denial>()
            + tree::<IpAddr>(self.hosts.len())
            + tree::<(Key, u64)>(self.throttled_us.len())
            + tree::<(i32, u64)>(self.follower_us.len())
            + tree::<(String, GroupActivity)>(self.groups.len())
            + tree::<(Uuid, u64)>(self.held.len())
            + tree::<(Uuid, i32, RecordBytes)>(self.partitions.len())
    }
}

fn micros(time: Duration) -> u64 {
    time.as_micros() as u64
}
