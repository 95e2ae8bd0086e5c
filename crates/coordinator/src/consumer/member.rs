//! A member of a consumer group.

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::protocol::StrBytes;

use super::delivery::Delivery;
use super::fences::PositionSource;
use super::{Assignor, Partition};
use crate::group::{Protocol, size_of_protocols};
use crate::incidents::EvictionCause;

/// The approximate size of a member without its strings and partitions, in bytes.
const MEMBER_BYTES: usize = 1_200;
/// The approximate size of a string in a list, without its text.
pub(super) const STRING_BYTES: usize = 64;

/// The topics that a member wants to read.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Subscription {
    /// Topic names, sorted and distinct.
    pub topics: Vec<StrBytes>,
    /// A regular expression for further topics; never empty.
    pub regex: Option<StrBytes>,
}

/// What only a member that uses the classic protocol has.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClassicMetadata {
    /// The session timeout that the member chose, in milliseconds.
    pub session_timeout_ms: u64,
    /// The protocols that it offers, in its order of preference; distinct, and at least one.
    pub protocols: Vec<Protocol>,
}

/// What a member has said about itself.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Profile {
    /// `group.instance.id` of a static member.
    pub instance_id: Option<StrBytes>,
    /// `client.rack`.
    pub rack_id: Option<StrBytes>,
    /// `client.id`.
    pub client_id: StrBytes,
    /// The client's address, as Kafka prints it.
    pub client_host: StrBytes,
    /// The subscription.
    pub subscription: Subscription,
    /// How long the member may take to give up partitions, in milliseconds.
    pub rebalance_timeout_ms: u64,
    /// The assignor that it prefers.
    pub assignor: Option<Assignor>,
    /// Set if it uses the classic protocol.
    pub classic: Option<ClassicMetadata>,
}

impl Profile {
    /// Returns the approximate size of a member with this profile, in memory and in its record.
    pub(super) fn bytes(&self) -> usize {
        let optional = [&self.instance_id, &self.rack_id, &self.subscription.regex].into_iter().flatten();
        let strings = optional.chain([&self.client_id, &self.client_host]).chain(&self.subscription.topics);
        let protocols = self.classic.iter().flat_map(|classic| &classic.protocols);
        MEMBER_BYTES
            + strings.map(|text| STRING_BYTES + 2 * text.len()).sum::<usize>()
            + 2 * size_of_protocols(protocols.map(|protocol| (protocol.name.len(), protocol.metadata.len())))
    }
}

/// How far a member has come towards its target. The numbers are those of Kafka's records.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum MemberState {
    /// It has its target of the member epoch.
    #[default]
    Stable = 0,
    /// It must give up partitions before it gets the next epoch.
    Revoking = 1,
    /// It waits for partitions that other members still hold.
    Waiting = 2,
}

/// A member with the profile `P`, which is assigned items of type `T`. In a Streams group these are tasks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Member<T = Partition, P = Profile> {
    /// The member id.
    pub id: StrBytes,
    /// What the member has said about itself.
    pub profile: P,
    /// The member epoch; for a classic member, its generation.
    pub epoch: i32,
    /// The earliest epoch that the member may still have, if responses were lost.
    pub previous_epoch: i32,
    /// How far the member has come towards `target`.
    pub state: MemberState,
    /// The partitions that it may read, each with the epoch in which it got the partition (KIP-1251).
    pub assigned: BTreeMap<T, i32>,
    /// The partitions that it must give up, with the same epochs.
    pub revoking: BTreeMap<T, i32>,
    /// Its part of the target assignment.
    pub target: BTreeSet<T>,
    pub(crate) session_deadline: u64,
    /// Whether its session began when the group was loaded, and it has not renewed it since.
    pub(crate) is_loaded: bool,
    /// When the member is removed unless it has given up `revoking`, or has rejoined or synchronised.
    pub(crate) rebalance_deadline: Option<u64>,
    pub(crate) delivery: Delivery,
    pub(super) position_source: PositionSource,
}

impl Member {
    /// Whether the member uses the classic protocol.
    pub fn is_classic(&self) -> bool {
        self.profile.classic.is_some()
    }
}

impl<T: Ord, P> Member<T, P> {
    /// The items that no other member may get.
    pub fn held(&self) -> impl Iterator<Item = &T> {
        self.assigned.keys().chain(self.revoking.keys())
    }

    pub(crate) fn holds(&self, item: &T) -> bool {
        self.assigned.contains_key(item) || self.revoking.contains_key(item)
    }

    /// Whether the member has held the item without a break since `epoch`.
    pub(crate) fn has_held(&self, item: &T, epoch: i32) -> bool {
        self.assigned.get(item).or_else(|| self.revoking.get(item)).is_some_and(|since| *since <= epoch)
    }

    pub(crate) fn has_reached(&self, assignment_epoch: i32) -> bool {
        self.state == MemberState::Stable && self.epoch == assignment_epoch
    }

    /// The timeout that has expired, once the [deadline](Self::deadline) has passed.
    pub(crate) fn expired_timeout(&self, now_ms: u64) -> EvictionCause {
        if self.is_loaded {
            EvictionCause::Absent
        } else if self.session_deadline <= now_ms {
            EvictionCause::Session
        } else {
            EvictionCause::Rebalance
        }
    }

    pub(crate) fn deadline(&self) -> u64 {
        self.rebalance_deadline.map_or(self.session_deadline, |at| at.min(self.session_deadline))
    }
}

/// Sorts topic names and drops repetitions.
pub(crate) fn distinct(mut topics: Vec<StrBytes>) -> Vec<StrBytes> {
    topics.sort_unstable();
    topics.dedup();
    topics
}
