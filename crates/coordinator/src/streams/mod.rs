//! One Streams group (KIP-1071) as a pure state machine.
//!
//! The members are the threads of an application's *processes*. They send its [`Topology`], whose topics decide the *tasks*
//! ([`Layout`]). Epochs, reconciliation and storage are those of [`crate::consumer`], with tasks in place of partitions.
//!
//! Must never: give an active task to a member while another one holds it, give a member a task that another member
//! of its process holds in any role, read a clock or do I/O.

mod assignment;
mod assignor;
mod description;
mod endpoints;
mod heartbeat;
mod layout;
mod offsets;
mod profile;
mod records;
mod response;
mod storage;
mod tasks;
#[cfg(test)]
mod tests;
mod topology;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, OnceLock};

use kafka_protocol::messages::streams_group_heartbeat_response::EndpointToPartitions;
use kafka_protocol::protocol::StrBytes;

pub use assignor::ASSIGNOR;
pub use heartbeat::StreamsHeartbeat;
pub use layout::Layout;
pub use profile::StreamsProfile;
pub use records::StreamsKey;
pub use response::StreamsReply;
pub use tasks::{Role, Task};
pub use topology::{Topology, inputs};

use self::assignment::AssignorSettings;
use self::profile::TaskOffsets;
use self::tasks::TaskHolders;
use crate::consumer::{Environment, Member, State};
use crate::group::{GroupLimits, Now};
use crate::incidents::Eviction;

/// The group type and protocol type of Streams groups.
pub const STREAMS: &str = "streams";

/// The epoch of a group that no member has joined yet.
const FIRST_EPOCH: i32 = 1;
// Approximate sizes in memory and in records, in bytes.
const GROUP_BYTES: usize = 2_000;
const STRING_BYTES: usize = 64;
/// A task in a target, in an assignment and among the held ones.
const TASK_BYTES: usize = 200;

/// A member.
pub type StreamsMember = Member<Task, StreamsProfile>;

/// One group.
#[derive(Debug)]
pub struct StreamsGroup {
    id: StrBytes,
    limits: GroupLimits,
    epoch: i32,
    /// The group epoch for which the target assignment was computed.
    assignment_epoch: i32,
    /// When that was, in milliseconds since 1970. For an empty group, when its last member left.
    assigned_at_ms: i64,
    /// The earliest time of the next target assignment, on the monotonic clock.
    next_assignment_ms: u64,
    topology: Arc<Topology>,
    layout: Layout,
    /// The version of the catalog that `layout` reflects.
    layout_version: Option<u64>,
    /// The hash of the topics, and the settings, that the group epoch stands for.
    topics_hash: i64,
    assignor_settings: AssignorSettings,
    members: BTreeMap<StrBytes, StreamsMember>,
    /// The member id of each instance id.
    static_ids: HashMap<StrBytes, StrBytes>,
    holders: TaskHolders,
    /// The number of tasks in all targets.
    target_tasks: usize,
    /// The size of the profiles and of `task_offsets`.
    member_bytes: usize,
    /// What each member has reported of its local state. Not stored.
    task_offsets: HashMap<StrBytes, TaskOffsets>,
    /// Changes with the partitions of any endpoint. Not stored.
    endpoint_epoch: i32,
    /// The partitions of all endpoints, once a member has needed them. Not stored.
    endpoints: OnceLock<Vec<EndpointToPartitions>>,
    /// The member that has requested the shutdown of the application. Not stored.
    shutdown_by: Option<StrBytes>,
    /// The records that may differ from the group; `None` if all may.
    outdated: Option<BTreeSet<StreamsKey>>,
    wake_at: Option<u64>,
}

impl StreamsGroup {
    /// Creates a group without members.
    pub fn new(id: StrBytes, limits: GroupLimits, topology: Arc<Topology>) -> Self {
        Self {
            id,
            limits,
            epoch: FIRST_EPOCH,
            assignment_epoch: FIRST_EPOCH,
            assigned_at_ms: 0,
            next_assignment_ms: 0,
            topology,
            layout: Layout::default(),
            layout_version: None,
            topics_hash: 0,
            assignor_settings: AssignorSettings::default(),
            members: BTreeMap::new(),
            static_ids: HashMap::new(),
            holders: TaskHolders::default(),
            target_tasks: 0,
            member_bytes: 0,
            task_offsets: HashMap::new(),
            endpoint_epoch: 0,
            endpoints: OnceLock::new(),
            shutdown_by: None,
            outdated: None,
            wake_at: None,
        }
    }

    /// The topology of the application.
    pub fn topology(&self) -> &Topology {
        &self.topology
    }

    /// The tasks and topics, as of the last heartbeat.
    pub fn layout(&self) -> &Layout {
        &self.layout
    }

    /// The members, ordered by id.
    pub fn members(&self) -> impl Iterator<Item = &StreamsMember> {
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

    /// Returns Kafka's name of the group's state.
    pub fn state(&self) -> &'static str {
        let state = if self.is_empty() {
            State::Empty
        } else if self.layout.problem().is_some() {
            return "NotReady";
        } else if self.epoch > self.assignment_epoch {
            State::Assigning
        } else if self.members().all(|member| member.has_reached(self.assignment_epoch)) {
            State::Stable
        } else {
            State::Reconciling
        };
        state.name()
    }

    /// Returns the approximate size of the group and of its stored records, in bytes.
    pub fn bytes(&self) -> usize {
        let tasks = self.target_tasks.max(self.holders.len());
        GROUP_BYTES + self.id.len() + self.topology.bytes() + self.member_bytes + tasks * TASK_BYTES
    }

    /// When [`StreamsGroup::tick`] is due, on the monotonic clock. May be too early, never too late.
    pub fn wake_at(&self) -> Option<u64> {
        self.wake_at
    }

    /// Removes the members whose session or rebalance timeout has expired.
    pub fn tick(&mut self, now: Now) -> Vec<Eviction> {
        let eviction = |member: &StreamsMember| Eviction {
            client_id: member.profile.client_id.clone(),
            host: member.profile.client_host.clone(),
            cause: member.expired_timeout(now.monotonic_ms),
        };
        let expired = self.members().filter(|member| member.deadline() <= now.monotonic_ms);
        let (ids, evictions): (Vec<_>, _) =
            expired.map(|member| (member.id.clone(), eviction(member))).unzip();
        for id in ids {
            tracing::info!(group = ?self.id, member = ?id, "session or rebalance timeout expired; removing the member");
            self.remove_member(&id, now);
        }
        self.wake_at = self.members().map(Member::deadline).min();
        evictions
    }

    fn restart_session(&mut self, id: &StrBytes, env: &Environment<'_>) {
        let Some(member) = self.members.get_mut(id) else { return };
        (member.session_deadline, member.is_loaded) = (env.now.after(env.settings.session_timeout_ms), false);
        self.wake_at = self.wake_at.into_iter().chain([member.deadline()]).min();
    }

    fn increment_epoch(&mut self) {
        self.epoch = self.epoch.saturating_add(1);
        self.mark(StreamsKey::Epoch);
    }

    /// Removes a member that has left or failed. Its tasks are free at once.
    fn remove_member(&mut self, id: &StrBytes, now: Now) {
        let Some(member) = self.take(id) else { return };
        self.forget_task_offsets(id);
        self.increment_epoch();
        if member.profile.endpoint.is_some() {
            self.endpoints_changed();
        }
        if self.is_empty() {
            (self.assigned_at_ms, self.target_tasks, self.shutdown_by) = (now.unix_ms, 0, None);
            self.assignment_epoch = self.epoch;
            self.mark(StreamsKey::AssignmentEpoch);
        }
    }

    /// Adds a member to the group and to its indexes.
    fn insert(&mut self, member: StreamsMember) {
        if let Some(instance_id) = &member.profile.instance_id {
            self.static_ids.insert(instance_id.clone(), member.id.clone());
        }
        member.held().for_each(|task| self.holders.add(&member.profile.process_id, *task));
        self.member_bytes += self.bytes_of(&member.id, &member.profile);
        self.mark_member(&member.id);
        self.members.insert(member.id.clone(), member);
    }

    /// Takes a member out of the group and its indexes.
    fn take(&mut self, id: &StrBytes) -> Option<StreamsMember> {
        let member = self.members.remove(id)?;
        self.endpoints.take();
        if let Some(instance_id) = &member.profile.instance_id {
            self.static_ids.remove(instance_id);
        }
        member.held().for_each(|task| self.holders.remove(&member.profile.process_id, *task));
        self.member_bytes -= self.bytes_of(&member.id, &member.profile);
        self.mark_member(&member.id);
        Some(member)
    }

    /// Returns the approximate size of a member without its tasks. The keys of its three records contain both ids.
    fn bytes_of(&self, id: &StrBytes, profile: &StreamsProfile) -> usize {
        3 * (self.id.len() + id.len()) + profile.bytes()
    }
}
