//! One classic consumer group as a pure state machine: requests and times go in, [`Effects`] come out
//! (responses to send, metadata to store). It behaves like Kafka's `ClassicGroup`, error codes included
//! (KIP-62, KIP-134, KIP-345, KIP-394, KIP-814).
//!
//! Must never read a clock, draw a random number or do I/O: every run of the same inputs gives the same outputs,
//! which is how its tests can be transcripts.

mod join;
mod members;
mod rebalance;
mod session;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use chronik_util::invariant;
use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

pub use join::Join;
pub use members::{Member, Members, Protocol, size_of_protocols};
pub(crate) use members::{count_down, find_member};
pub use session::{Leave, LeaveResults, Sync};

use super::incidents::Eviction;
use super::records::{GroupMetadata, MemberMetadata};

/// The number of a parked request. The shard knows which client waits for its response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ticket(pub u64);

/// A moment, on two clocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Now {
    /// Milliseconds of a clock that never goes back. All deadlines are on this clock.
    pub monotonic_ms: u64,
    /// Milliseconds since 1970, for what is stored.
    pub unix_ms: i64,
}

impl Now {
    /// Returns the time that is so many milliseconds later, on the monotonic clock.
    pub fn after(self, milliseconds: u64) -> u64 {
        self.monotonic_ms.saturating_add(milliseconds)
    }
}

/// The limits that the operator sets for groups.
#[derive(Debug, Clone, Copy)]
pub struct GroupLimits {
    /// `group.initial.rebalance.delay.ms`: how long an empty group waits for more members.
    pub initial_rebalance_delay_ms: u64,
    /// `group.max.size`: how many members a group accepts.
    pub max_size: usize,
    /// `group.consumer.max.size`: the same for a group of the consumer protocol.
    pub consumer_max_size: usize,
    /// The most members of a share group.
    pub share_max_size: usize,
    /// The most bytes that the members of a group may hold together, and that its stored metadata may have.
    pub max_bytes: usize,
    /// How long the first join of a member may stay parked, in milliseconds.
    pub new_member_join_timeout_ms: u64,
}

/// How many member ids a group may have handed out (KIP-394) that are not in use yet. This bounds the memory
/// taken by clients that request ids and never return. Each id is forgotten after its session timeout.
pub const MAX_PENDING_JOINS: usize = 10_000;
/// The approximate size of a group without its strings and members, in bytes.
const GROUP: usize = 500;
/// The approximate size of a member that has been given an id and has not joined yet, in bytes.
const PENDING_JOIN: usize = 200;

/// The state of a group, as in Kafka.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
pub enum State {
    /// The group has no members. It may have committed offsets.
    Empty,
    /// Waiting for the members to join.
    PreparingRebalance,
    /// Waiting for the leader's assignment.
    CompletingRebalance,
    /// The assignment is stored, and every member can get its part.
    Stable,
    /// Being deleted.
    Dead,
}

impl State {
    /// The name that clients see.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// A successful `JoinGroup`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Joined {
    /// The id of the member that joined.
    pub member_id: StrBytes,
    /// The generation that the member belongs to.
    pub generation: i32,
    /// Type of the group's protocol, such as `consumer`.
    pub protocol_type: Option<StrBytes>,
    /// The protocol that was selected.
    pub protocol_name: Option<StrBytes>,
    /// The member that computes the assignment.
    pub leader: StrBytes,
    /// KIP-814: a returning static leader must not compute a new assignment.
    pub skip_assignment: bool,
    /// The metadata of all members. Empty unless this member is the leader.
    pub members: Vec<JoinedMember>,
}

/// What the leader learns about a member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JoinedMember {
    /// Member id.
    pub member_id: StrBytes,
    /// Instance id of a static member.
    pub instance_id: Option<StrBytes>,
    /// Its metadata for the selected protocol.
    pub metadata: Bytes,
}

/// A rejected `JoinGroup`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JoinRejected {
    /// The error that the client gets.
    pub error: ResponseError,
    /// The member id that the client gets. With `MEMBER_ID_REQUIRED` it is the id to join with.
    pub member_id: StrBytes,
}

/// A successful `SyncGroup`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Synced {
    /// Type of the group's protocol.
    pub protocol_type: Option<StrBytes>,
    /// The protocol of this generation.
    pub protocol_name: Option<StrBytes>,
    /// The member's part of the assignment.
    pub assignment: Bytes,
}

/// Response to a `JoinGroup`.
pub type JoinReply = Result<Joined, JoinRejected>;
/// Response to a `SyncGroup`.
pub type SyncReply = Result<Synced, ResponseError>;

/// Group metadata that must be committed before the group goes on.
#[derive(Debug, Clone, PartialEq)]
pub struct Append {
    /// The metadata to store.
    pub metadata: GroupMetadata,
    /// What to do next. The caller hands it back to [`Group::appended`] once the append has succeeded or failed.
    pub then: AfterAppend,
}

/// What the group does once an [`Append`] has ended.
#[derive(Debug, Clone, PartialEq)]
pub enum AfterAppend {
    /// Nothing: the group has become empty.
    Nothing,
    /// Gives the members the assignment of a generation.
    Assign {
        /// The generation that the leader's `SyncGroup` named.
        generation: i32,
        /// Assignment of each member.
        assignments: BTreeMap<StrBytes, Bytes>,
    },
    /// Lets in a static member that returned under a new id.
    ReplaceStatic(Box<StaticReplacement>),
}

/// A static member that returned to a stable group (KIP-345), and what is needed to undo this if it cannot be stored.
#[derive(Debug, Clone, PartialEq)]
pub struct StaticReplacement {
    instance_id: StrBytes,
    old_id: StrBytes,
    new_id: StrBytes,
    old_protocols: Vec<Protocol>,
    old_rebalance_timeout_ms: u64,
    old_session_timeout_ms: u64,
    old_leader: StrBytes,
    generation: i32,
    can_skip_assignment: bool,
}

/// What the caller has to do after a step of the group.
#[derive(Debug, Default, PartialEq)]
pub struct Effects {
    /// Responses to parked or just received `JoinGroup` requests.
    pub joins: Vec<(Ticket, JoinReply)>,
    /// Responses to parked or just received `SyncGroup` requests.
    pub syncs: Vec<(Ticket, SyncReply)>,
    /// Metadata to commit, in this order.
    pub appends: Vec<Append>,
    /// The members that were removed after a timeout.
    pub evictions: Vec<Eviction>,
}

impl Effects {
    fn reject_join(&mut self, ticket: Ticket, error: ResponseError, member_id: &StrBytes) {
        self.joins.push((ticket, Err(JoinRejected { error, member_id: member_id.clone() })));
    }

    fn reject_sync(&mut self, ticket: Ticket, error: ResponseError) {
        self.syncs.push((ticket, Err(error)));
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum JoinTimer {
    /// First rebalance of an empty group: every newcomer extends the delay, up to `remaining_ms`.
    Initial { delay_ms: u64, remaining_ms: u64 },
    /// Members that have not joined when the timer fires are removed.
    Rebalance,
}

/// One group.
#[derive(Debug)]
pub struct Group {
    id: StrBytes,
    limits: GroupLimits,
    state: State,
    previous_state: State,
    state_since_unix_ms: Option<i64>,
    generation: i32,
    protocol_type: Option<StrBytes>,
    protocol_name: Option<StrBytes>,
    members: Members,
    /// The ids that were handed out with `MEMBER_ID_REQUIRED`, and the time at which each is forgotten.
    pending_joins: BTreeMap<StrBytes, u64>,
    /// Members of this generation that have not sent their `SyncGroup`.
    pending_syncs: BTreeSet<StrBytes>,
    new_member_added: bool,
    join_timer: Option<(u64, JoinTimer)>,
    sync_deadline: Option<u64>,
    /// The session, from its last request to its timeout, of the member that was last removed for missing a rebalance.
    evicted_session: Option<std::ops::Range<u64>>,
    /// When the group is to be woken: never later than the earliest deadline, and exact after [`Group::tick`].
    wake_at: Option<u64>,
}

impl Group {
    /// Creates a group without members.
    pub fn new(id: StrBytes, limits: GroupLimits) -> Self {
        Self {
            id,
            limits,
            state: State::Empty,
            previous_state: State::Dead,
            state_since_unix_ms: None,
            generation: 0,
            protocol_type: None,
            protocol_name: None,
            members: Members::default(),
            pending_joins: BTreeMap::new(),
            pending_syncs: BTreeSet::new(),
            new_member_added: false,
            join_timer: None,
            sync_deadline: None,
            evicted_session: None,
            wake_at: None,
        }
    }

    /// Restores a group from its stored metadata. Every member has a full session timeout from now on to show up.
    pub fn restore(id: StrBytes, limits: GroupLimits, stored: GroupMetadata, now: Now) -> (Self, Effects) {
        let mut group = Self::new(id, limits);
        group.generation = stored.generation;
        group.protocol_type = Some(stored.protocol_type).filter(|t| !t.is_empty());
        group.protocol_name = stored.protocol;
        group.state_since_unix_ms = Some(stored.state_timestamp_ms).filter(|t| *t >= 0);
        for member in stored.members {
            let session_timeout_ms = u64::try_from(member.session_timeout_ms).unwrap_or(0);
            let rebalance_timeout_ms =
                u64::try_from(member.rebalance_timeout_ms).unwrap_or(session_timeout_ms);
            let id = member.member_id.clone();
            if group.members.contains(&id) {
                continue;
            }
            group.members.add(Member {
                id: member.member_id,
                instance_id: member.instance_id,
                client_id: member.client_id,
                client_host: member.client_host,
                rebalance_timeout_ms,
                session_timeout_ms,
                protocols: vec![Protocol {
                    name: group.protocol_name.clone().unwrap_or_default(),
                    metadata: member.subscription,
                }],
                assignment: member.assignment,
                awaiting_join: None,
                awaiting_sync: None,
                is_new: false,
                is_loaded: false,
                session_deadline: None,
            });
            group.restart_session(&id, now);
            group.members.mark_loaded(&id);
        }
        if let Some(leader) = stored.leader {
            group.members.restore_leader(leader);
        }
        if !group.members.is_empty() {
            group.state = State::Stable;
        }
        let mut effects = Effects::default();
        if group.members.len() > limits.max_size {
            group.prepare_rebalance(now, &mut effects);
        }
        (group, effects)
    }

    /// Continues a consumer group as a classic one. It rebalances, so that the members' own assignor takes over.
    pub fn downgraded(id: StrBytes, limits: GroupLimits, stored: GroupMetadata, now: Now) -> (Self, Effects) {
        let (mut group, mut effects) = Self::restore(id, limits, stored, now);
        if group.state == State::Stable {
            group.prepare_rebalance(now, &mut effects);
        }
        (group, effects)
    }

    /// The group's id.
    pub fn id(&self) -> &StrBytes {
        &self.id
    }

    /// The state of the group.
    pub fn state(&self) -> State {
        self.state
    }

    /// Returns since when the group is in its state, in milliseconds since 1970, if that is known.
    pub fn state_since_ms(&self) -> Option<i64> {
        self.state_since_unix_ms
    }

    /// Returns the approximate size of the group in memory, in bytes. Includes its members and those who are about to
    /// join.
    pub fn bytes(&self) -> usize {
        let protocol_type = self.protocol_type.as_ref().map_or(0, |name| name.len());
        GROUP + self.id.len() + protocol_type + self.pending_joins.len() * PENDING_JOIN + self.members.bytes()
    }

    /// Whether the group has neither members nor pending members.
    pub fn has_no_members(&self) -> bool {
        self.state == State::Empty && self.pending_joins.is_empty()
    }

    /// The current generation; grows with every rebalance.
    pub fn generation(&self) -> i32 {
        self.generation
    }

    /// Type of the protocol, once a member has joined.
    pub fn protocol_type(&self) -> Option<&StrBytes> {
        self.protocol_type.as_ref()
    }

    /// The selected protocol.
    pub fn protocol_name(&self) -> Option<&StrBytes> {
        self.protocol_name.as_ref()
    }

    /// The members.
    pub fn members(&self) -> &Members {
        &self.members
    }

    /// Whether the group holds no state, so that it can be dropped.
    pub fn is_blank(&self) -> bool {
        self.has_no_members() && self.generation == 0
    }

    /// When [`Group::tick`] is due, in milliseconds of the monotonic clock. May be too early, never
    /// too late.
    pub fn wake_at(&self) -> Option<u64> {
        self.wake_at
    }

    /// Begins the deletion of the group: further joins are rejected.
    ///
    /// # Errors
    /// `NON_EMPTY_GROUP` while there are members. `COORDINATOR_NOT_AVAILABLE` while another deletion is in
    /// progress, which may still fail.
    pub fn begin_delete(&mut self) -> Result<(), ResponseError> {
        match self.state {
            State::Empty => {
                invariant!(
                    self.members.is_empty(),
                    "group {:?} is deleted with {} members",
                    self.id,
                    self.members.len()
                );
                self.state = State::Dead;
                Ok(())
            }
            State::Dead => Err(ResponseError::CoordinatorNotAvailable),
            _ => Err(ResponseError::NonEmptyGroup),
        }
    }

    /// Takes the deletion back, because it could not be stored.
    pub fn abort_delete(&mut self) {
        if self.state == State::Dead {
            self.state = State::Empty;
        }
    }

    fn transition(&mut self, to: State, now: Now) {
        let is_legal = match self.state {
            State::Empty | State::Stable => to == State::PreparingRebalance,
            State::PreparingRebalance => matches!(to, State::Empty | State::CompletingRebalance),
            State::CompletingRebalance => matches!(to, State::PreparingRebalance | State::Stable),
            State::Dead => false,
        };
        invariant!(is_legal, "group {:?} changes from {} to {}", self.id, self.state.name(), to.name());
        self.previous_state = self.state;
        self.state = to;
        self.state_since_unix_ms = Some(now.unix_ms);
    }

    fn wake_by(&mut self, deadline: u64) {
        self.wake_at = Some(self.wake_at.map_or(deadline, |at| at.min(deadline)));
    }

    fn restart_session(&mut self, id: &StrBytes, now: Now) {
        if let Some(timeout) = self.members.get(id).map(|m| m.session_timeout_ms) {
            self.expire_session_at(id, now.monotonic_ms.saturating_add(timeout));
        }
    }

    fn expire_session_at(&mut self, id: &StrBytes, deadline: u64) {
        self.members.set_session_deadline(id, Some(deadline));
        self.wake_by(deadline);
    }

    /// Returns the group as it is stored, with these assignments in place of the current ones.
    fn metadata(&self, assignment_of: impl Fn(&Member) -> Bytes) -> GroupMetadata {
        let protocol = self.protocol_name.clone();
        GroupMetadata {
            protocol_type: self.protocol_type.clone().unwrap_or_default(),
            generation: self.generation,
            leader: self.members.leader().cloned(),
            state_timestamp_ms: self.state_since_unix_ms.unwrap_or(-1),
            members: self
                .members
                .iter()
                .map(|m| MemberMetadata {
                    member_id: m.id.clone(),
                    instance_id: m.instance_id.clone(),
                    client_id: m.client_id.clone(),
                    client_host: m.client_host.clone(),
                    rebalance_timeout_ms: i32::try_from(m.rebalance_timeout_ms).unwrap_or(i32::MAX),
                    session_timeout_ms: i32::try_from(m.session_timeout_ms).unwrap_or(i32::MAX),
                    subscription: m.metadata(protocol.as_deref().unwrap_or_default()),
                    assignment: assignment_of(m),
                })
                .collect(),
            protocol,
        }
    }
}
