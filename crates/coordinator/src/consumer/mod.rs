//! One group of the consumer protocol (KIP-848) as a pure state machine.
//!
//! The *group epoch* grows whenever members, subscriptions or topics change. An assignor then computes the *target
//! assignment*, and each member moves towards its target with its own heartbeats (`reconciliation`).
//!
//! A request changes the group at once, and the group notes which of its records are out of date (`storage`). The
//! caller must store them before it sends a response that depends on them.
//!
//! Must never: give a partition to a member while another one holds it, read a clock or do I/O.

mod admission;
mod assignment;
mod assignors;
mod classic;
mod conversion;
mod delivery;
mod embedded;
mod fences;
mod heartbeat;
mod holders;
mod member;
mod offsets;
pub mod pattern;
mod reconciliation;
pub mod records;
mod steering;
mod storage;
#[cfg(test)]
pub(crate) mod tests;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

pub use assignment::Resolution;
pub(crate) use assignment::hash as topics_hash;
pub use assignors::Assignor;
pub(crate) use delivery::Delivery;
pub use embedded::CONSUMER;
pub(crate) use embedded::named_partitions;
pub use fences::{Fetcher, SteeringObstacle};
pub use heartbeat::{Heartbeat, HeartbeatReply, LEAVE, LEAVE_TEMPORARILY, Rejection};
pub(crate) use member::distinct;
pub use member::{ClassicMetadata, Member, MemberState, Profile, Subscription};
pub use offsets::Committer;
pub(crate) use reconciliation::{Holders, Step};
pub use steering::Paused;
pub use storage::{RecordChanges, StoredRecords};

use self::assignment::ResolvedRegex;
use self::fences::Fences;
use self::storage::Outdated;
use crate::group::{GroupLimits, Now, count_down};
use crate::incidents::{Eviction, EvictionCause};
use crate::{Catalog, GroupSettings, KnownTopic};

/// A topic id and a partition.
pub type Partition = (Uuid, i32);

/// The epoch of a group that no member has joined yet.
const FIRST_EPOCH: i32 = 1;
/// The approximate size of a group without its members and topics, in bytes.
const GROUP_BYTES: usize = 2_000;
/// The approximate size of a partition in one assignment, in memory and in its record.
const PARTITION_BYTES: usize = 64;

/// What a step of a group needs to know besides the request.
#[derive(Clone, Copy)]
pub struct Environment<'a> {
    /// The current time.
    pub now: Now,
    /// The topics of the cluster.
    pub catalog: &'a dyn Catalog,
    /// The settings of this group.
    pub settings: GroupSettings,
}

/// The state of a group, as in Kafka.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
pub enum State {
    /// The group has no members.
    Empty,
    /// The target assignment is out of date.
    Assigning,
    /// Some members have not reached their target.
    Reconciling,
    /// Every member has its target.
    Stable,
}

impl State {
    /// The name that clients see.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// One group.
#[derive(Debug)]
pub struct ConsumerGroup {
    id: StrBytes,
    limits: GroupLimits,
    epoch: i32,
    /// The group epoch for which the target assignment was computed.
    assignment_epoch: i32,
    /// When that was, in milliseconds since 1970; 0 if never. For an empty group, when its last member left.
    assigned_at_ms: i64,
    /// The earliest time of the next target assignment, on the monotonic clock.
    next_assignment_ms: u64,
    members: BTreeMap<StrBytes, Member>,
    /// The member id of each instance id.
    static_ids: HashMap<StrBytes, StrBytes>,
    classic_members: usize,
    /// How many classic members offer each protocol.
    protocol_support: HashMap<StrBytes, usize>,
    profile_bytes: usize,
    /// How many members hold each partition. More than one only if a classic group had assigned it twice.
    holders: HashMap<Partition, usize>,
    /// The subscribed topics that exist.
    topics: BTreeMap<StrBytes, KnownTopic>,
    /// The approximate size of `topics` and of the target assignment.
    topics_bytes: usize,
    /// A hash of `topics`. It is stored, so that the next coordinator notices changes too.
    topics_hash: i64,
    /// The version of the catalog that `topics` reflects; `None` if they must be looked up again.
    topics_version: Option<u64>,
    regexes: BTreeMap<StrBytes, ResolvedRegex>,
    regex_bytes: usize,
    paused: Paused,
    /// The partitions whose offset an operator has set, and that have not been assigned since.
    repositioned: BTreeSet<Partition>,
    fences: Fences,
    /// Whether the last transactional commit named no member, although the group had members.
    has_anonymous_transactions: bool,
    outdated: Outdated,
    wake_at: Option<u64>,
}

impl ConsumerGroup {
    /// Creates a group without members.
    pub fn new(id: StrBytes, limits: GroupLimits) -> Self {
        Self {
            id,
            limits,
            epoch: FIRST_EPOCH,
            assignment_epoch: FIRST_EPOCH,
            assigned_at_ms: 0,
            next_assignment_ms: 0,
            members: BTreeMap::new(),
            static_ids: HashMap::new(),
            classic_members: 0,
            protocol_support: HashMap::new(),
            profile_bytes: 0,
            holders: HashMap::new(),
            topics: BTreeMap::new(),
            topics_bytes: 0,
            topics_hash: 0,
            topics_version: None,
            regexes: BTreeMap::new(),
            regex_bytes: 0,
            paused: Paused::default(),
            repositioned: BTreeSet::new(),
            fences: Fences::default(),
            has_anonymous_transactions: false,
            outdated: Outdated::everything(),
            wake_at: None,
        }
    }

    /// The group's id.
    pub fn id(&self) -> &StrBytes {
        &self.id
    }

    /// The group epoch.
    pub fn epoch(&self) -> i32 {
        self.epoch
    }

    /// The epoch of the target assignment.
    pub fn assignment_epoch(&self) -> i32 {
        self.assignment_epoch
    }

    /// The members, ordered by id.
    pub fn members(&self) -> impl Iterator<Item = &Member> {
        self.members.values()
    }

    /// Whether the group has no members.
    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Returns since when the group has had no members, in milliseconds since 1970.
    pub fn empty_since_ms(&self) -> Option<i64> {
        self.is_empty().then_some(self.assigned_at_ms)
    }

    /// Returns the state of the group.
    pub fn state(&self) -> State {
        if self.is_empty() {
            State::Empty
        } else if self.epoch > self.assignment_epoch {
            State::Assigning
        } else if self.members().all(|member| member.has_reached(self.assignment_epoch)) {
            State::Stable
        } else {
            State::Reconciling
        }
    }

    /// Returns the approximate size of the group and of its stored records, in bytes.
    pub fn bytes(&self) -> usize {
        let steered = self.paused.len() + self.repositioned.len() + self.fences.fetched.len();
        let partitions = 2 * self.holders.len() + steered;
        let fixed = GROUP_BYTES + self.id.len();
        fixed + self.profile_bytes + self.regex_bytes + self.topics_bytes + partitions * PARTITION_BYTES
    }

    /// When [`ConsumerGroup::tick`] is due, on the monotonic clock. May be too early, never too late.
    pub fn wake_at(&self) -> Option<u64> {
        self.wake_at.into_iter().chain(self.fences.deadline).min()
    }

    /// Removes the members whose session or rebalance timeout has expired, and ends the fences that are due.
    pub fn tick(&mut self, now: Now) -> Vec<Eviction> {
        self.expire_fences(now);
        let expired = self.members().filter(|member| member.deadline() <= now.monotonic_ms);
        let expired: Vec<_> =
            expired.map(|it| (it.id.clone(), it.expired_timeout(now.monotonic_ms))).collect();
        let mut evictions = Vec::new();
        for (id, cause) in expired {
            let timeout = if cause == EvictionCause::Rebalance { "rebalance" } else { "session" };
            tracing::info!(group = ?self.id, member = ?id, "{timeout} timeout expired; removing the member");
            evictions.extend(self.eviction(&id, cause));
            self.remove_member(&id, now);
        }
        self.wake_at = self.members().map(Member::deadline).min();
        evictions
    }

    /// Describes the eviction of a member; `None` if there is no such member.
    pub(crate) fn eviction(&self, id: &StrBytes, cause: EvictionCause) -> Option<Eviction> {
        let Profile { client_id, client_host, .. } = &self.members.get(id)?.profile;
        Some(Eviction { client_id: client_id.clone(), host: client_host.clone(), cause })
    }

    /// Starts the next session of a member.
    fn restart_session(&mut self, id: &StrBytes, env: &Environment<'_>) {
        let Some(member) = self.members.get_mut(id) else { return };
        let classic = member.profile.classic.as_ref().map(|classic| classic.session_timeout_ms);
        let timeout = classic.unwrap_or(env.settings.session_timeout_ms);
        (member.session_deadline, member.is_loaded) = (env.now.after(timeout), false);
        let deadline = member.deadline();
        self.wake_at = Some(self.wake_at.map_or(deadline, |at| at.min(deadline)));
    }

    fn increment_epoch(&mut self) {
        self.epoch = self.epoch.saturating_add(1);
        self.outdated.epochs = true;
    }

    /// Removes a member that has left or failed. Its partitions are free at once.
    fn remove_member(&mut self, id: &StrBytes, now: Now) {
        if self.take(id).is_none() {
            return;
        }
        self.increment_epoch();
        if self.is_empty() {
            (self.assignment_epoch, self.assigned_at_ms) = (self.epoch, now.unix_ms);
            (self.next_assignment_ms, self.topics_bytes) = (0, 0);
            self.topics.clear();
            self.repositioned.clear();
            (self.fences, self.has_anonymous_transactions) = (Fences::default(), false);
            self.forget_unused_regexes();
        }
    }

    /// Adds a member to the group and to its indexes.
    fn insert(&mut self, member: Member) {
        if let Some(instance_id) = &member.profile.instance_id {
            self.static_ids.insert(instance_id.clone(), member.id.clone());
        }
        if let Some(classic) = &member.profile.classic {
            self.classic_members += 1;
            for protocol in &classic.protocols {
                *self.protocol_support.entry(protocol.name.clone()).or_default() += 1;
            }
        }
        for partition in member.held() {
            *self.holders.entry(*partition).or_default() += 1;
        }
        self.profile_bytes += self.bytes_of(&member.id, &member.profile);
        self.outdated.members.insert(member.id.clone());
        self.members.insert(member.id.clone(), member);
    }

    /// Takes a member out of the group and its indexes.
    fn take(&mut self, id: &StrBytes) -> Option<Member> {
        let member = self.members.remove(id)?;
        if let Some(instance_id) = &member.profile.instance_id {
            self.static_ids.remove(instance_id);
        }
        if let Some(classic) = &member.profile.classic {
            self.classic_members -= 1;
            for protocol in &classic.protocols {
                count_down(&mut self.protocol_support, &protocol.name);
            }
        }
        member.held().for_each(|partition| count_down(&mut self.holders, partition));
        self.profile_bytes -= self.bytes_of(&member.id, &member.profile);
        self.outdated.members.insert(member.id.clone());
        Some(member)
    }

    /// Returns the approximate size of a member without its partitions. The keys of its three records contain both ids.
    fn bytes_of(&self, id: &StrBytes, profile: &Profile) -> usize {
        3 * (self.id.len() + id.len()) + profile.bytes()
    }
}

/// Groups sorted partitions by topic.
pub fn by_topic<'a>(partitions: impl IntoIterator<Item = &'a Partition>) -> Vec<(Uuid, Vec<i32>)> {
    let mut topics: Vec<(Uuid, Vec<i32>)> = Vec::new();
    for &(topic, partition) in partitions {
        match topics.last_mut() {
            Some((last, partitions)) if *last == topic => partitions.push(partition),
            _ => topics.push((topic, vec![partition])),
        }
    }
    topics
}
