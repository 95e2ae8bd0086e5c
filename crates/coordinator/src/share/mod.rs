//! One share group (KIP-932) as a pure state machine: its members, and the partitions in which it has state.
//!
//! Several members may read a partition at once, so nothing is revoked: a member takes its target assignment at its next
//! heartbeat. Which records are delivered is state of each partition, not of the group.
//!
//! As in [`crate::consumer`], a request changes the group at once, and the caller stores the changes before it responds.
//!
//! Must never: assign a partition whose state is not initialized, change an assignment without its member's epoch, read a
//! clock or do I/O.

mod assignor;
mod heartbeat;
mod partitions;
pub mod records;
mod storage;
#[cfg(test)]
mod tests;
mod unattended;

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::protocol::StrBytes;

pub use assignor::ASSIGNOR;
pub use heartbeat::ShareHeartbeat;
pub use partitions::StateChange;
pub use storage::ShareRecords;

use self::partitions::StatePartitions;
use self::storage::Storage;
use crate::KnownTopic;
use crate::consumer::Partition;
use crate::group::Now;

/// The group type and protocol type of share groups.
pub const SHARE: &str = "share";

/// The epoch of a group that no member has joined yet.
const FIRST_EPOCH: i32 = 1;
// Approximate sizes in memory and in records, in bytes.
const GROUP_BYTES: usize = 2_000;
const MEMBER_BYTES: usize = 600;
const TOPIC_BYTES: usize = 100;
const PARTITION_BYTES: usize = 48;

/// What a member has sent about itself.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ShareProfile {
    /// `client.rack`.
    pub rack_id: Option<StrBytes>,
    /// `client.id`.
    pub client_id: StrBytes,
    /// The client's address.
    pub client_host: StrBytes,
    /// The subscribed topics, sorted and distinct.
    pub topics: Vec<StrBytes>,
}

impl ShareProfile {
    fn bytes(&self) -> usize {
        let texts = self.topics.iter().chain(&self.rack_id).chain([&self.client_id, &self.client_host]);
        MEMBER_BYTES + texts.map(|text| TOPIC_BYTES + 2 * text.len()).sum::<usize>()
    }
}

/// A member.
#[derive(Debug, Default)]
pub struct ShareMember {
    /// What it has sent about itself.
    pub profile: ShareProfile,
    /// The epoch of its assignment.
    pub epoch: i32,
    /// The epoch that it has if the last response was lost.
    previous_epoch: i32,
    /// The partitions that it reads.
    pub assigned: BTreeSet<Partition>,
    target: BTreeSet<Partition>,
    /// The [unattended] partitions that it reads besides its target, and until when, on the monotonic clock.
    extra: BTreeMap<Partition, u64>,
    /// When its session ends, on the monotonic clock.
    deadline_ms: u64,
    /// The size of its profile.
    bytes: usize,
}

/// One group.
#[derive(Debug)]
pub struct ShareGroup {
    epoch: i32,
    /// The group epoch of the target assignment.
    assignment_epoch: i32,
    is_target_outdated: bool,
    /// The earliest time of the next target assignment, on the monotonic clock.
    next_assignment_ms: u64,
    members: BTreeMap<StrBytes, ShareMember>,
    /// The subscribed topics that exist.
    topics: BTreeMap<StrBytes, KnownTopic>,
    /// The subscribed names whose topic was deleted during the subscription. Not stored.
    deleted_names: BTreeSet<StrBytes>,
    /// The version of the catalog that `topics` is from; `None` if subscriptions have changed since.
    catalog_version: Option<u64>,
    partitions: StatePartitions,
    /// The first available offset of each partition that had one at the last poll. Not stored.
    first_available: BTreeMap<Partition, i64>,
    storage: Storage,
}

impl Default for ShareGroup {
    fn default() -> Self {
        Self {
            epoch: FIRST_EPOCH,
            assignment_epoch: FIRST_EPOCH,
            is_target_outdated: true,
            next_assignment_ms: 0,
            members: BTreeMap::new(),
            topics: BTreeMap::new(),
            deleted_names: BTreeSet::new(),
            catalog_version: None,
            partitions: StatePartitions::default(),
            first_available: BTreeMap::new(),
            storage: Storage::of_new_group(),
        }
    }
}

impl ShareGroup {
    /// The group epoch and the assignment epoch.
    pub fn epochs(&self) -> (i32, i32) {
        (self.epoch, self.assignment_epoch)
    }

    /// The members by id.
    pub fn members(&self) -> &BTreeMap<StrBytes, ShareMember> {
        &self.members
    }

    /// Kafka's name of the group's state.
    pub fn state(&self) -> &'static str {
        if self.members.is_empty() { "Empty" } else { "Stable" }
    }

    /// The approximate memory of the group, in bytes.
    pub fn bytes(&self) -> usize {
        let of_member = |member: &ShareMember| {
            member.bytes
                + (member.assigned.len() + member.target.len() + member.extra.len()) * PARTITION_BYTES
        };
        GROUP_BYTES
            + (self.partitions.len() + self.first_available.len()) * PARTITION_BYTES
            + self.members.values().map(of_member).sum::<usize>()
    }

    /// When [`ShareGroup::tick`] is due, on the monotonic clock.
    pub fn wake_at(&self) -> Option<u64> {
        self.members.values().map(|member| member.deadline_ms).min()
    }

    /// Removes the members whose session has ended.
    pub fn tick(&mut self, now: Now) {
        let expired = self.members.iter().filter(|(_, member)| member.deadline_ms <= now.monotonic_ms);
        for id in expired.map(|(id, _)| id.clone()).collect::<Vec<_>>() {
            self.remove(&id);
        }
    }

    fn remove(&mut self, id: &StrBytes) {
        self.members.remove(id);
        self.storage.mark_member(id);
        self.subscriptions_changed();
        if self.members.is_empty() {
            self.topics.clear();
            self.deleted_names.clear();
            self.first_available.clear();
            self.next_assignment_ms = 0;
        }
    }

    fn subscriptions_changed(&mut self) {
        (self.catalog_version, self.is_target_outdated) = (None, true);
        self.raise_epoch();
    }

    fn raise_epoch(&mut self) {
        self.epoch = self.epoch.checked_add(1).unwrap_or(FIRST_EPOCH);
        self.storage.mark(records::ShareKey::Epoch);
    }
}
