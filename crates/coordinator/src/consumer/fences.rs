//! Keeps positions from before an operator's offset out of the log.
//!
//! Epochs do not suffice: a client may give up a partition and get it back in the background, and then commit the batch
//! that its application was processing, with the new epoch. So a repositioned partition is *fenced*: only its holder may
//! commit, and only after it has fetched the offset. A batch lasts no longer than the member's rebalance timeout
//! (`max.poll.interval.ms`), so the fences end that long after the last of these partitions was assigned again.

use std::collections::BTreeMap;

use kafka_protocol::protocol::StrBytes;
use serde::{Deserialize, Serialize};

use super::{Committer, ConsumerGroup, Member, Partition};
use crate::group::Now;

/// The repositioned partitions that have been assigned again.
#[derive(Debug, Default)]
pub(super) struct Fences {
    /// Whether the holder of each partition has fetched the offset since it got the partition.
    pub fetched: BTreeMap<Partition, bool>,
    /// When all fences end, on the monotonic clock.
    pub deadline: Option<u64>,
}

/// Where a member's positions come from, as far as this coordinator has seen.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum PositionSource {
    /// From the committed offsets. Assumed for classic members, and for those that joined another coordinator.
    #[default]
    Coordinator,
    /// It has neither fetched nor committed offsets yet.
    Undecided,
    /// It commits offsets and has never fetched one.
    Application,
}

/// Why the offsets of a running group cannot be set safely.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SteeringObstacle {
    /// The member with this client id seeks to positions of its own, so it would ignore the offset.
    OwnPositions(String),
    /// Transactions commit offsets without naming a member, so old positions cannot be told from new ones.
    AnonymousTransactions,
}

/// The sender of an `OffsetFetch`.
#[derive(Debug, Clone, Default)]
pub struct Fetcher {
    /// The member, if the request names one. librdkafka never does.
    pub member_id: Option<StrBytes>,
    /// `client.id`, which identifies the sender otherwise.
    pub client_id: StrBytes,
}

impl Fetcher {
    fn may_be(&self, member: &Member) -> bool {
        let named = self.member_id.as_ref().filter(|id| !id.is_empty());
        named.map_or_else(|| self.client_id == member.profile.client_id, |id| *id == member.id)
    }
}

impl ConsumerGroup {
    /// Whether a commit for this partition may have a position from before an operator's offset.
    pub fn is_fenced(&self, by: Committer<'_>, partition: &Partition) -> bool {
        let is_other = || self.members.get(by.member_id).is_some_and(|member| !member.holds(partition));
        self.repositioned.contains(partition)
            || self.fences.fetched.get(partition).is_some_and(|has_fetched| !has_fetched || is_other())
    }

    /// Notes that a client fetches the offsets of these partitions. Returns whether the response must wait until the
    /// group is stored, because the next coordinator would reject the client's commits otherwise.
    pub fn note_fetch(&mut self, by: &Fetcher, partitions: impl Iterator<Item = Partition>) -> bool {
        let mut fenced: Vec<_> = partitions.filter(|at| self.fences.fetched.contains_key(at)).collect();
        fenced.sort_unstable();
        let mut must_wait = false;
        for member in self.members.values_mut().filter(|member| by.may_be(member)) {
            member.position_source = PositionSource::Coordinator;
            if fenced.is_empty() {
                continue;
            }
            for partition in member.held().filter(|at| fenced.binary_search(at).is_ok()) {
                self.outdated.epochs |= self.fences.fetched.insert(*partition, true) == Some(false);
                must_wait = true;
            }
        }
        must_wait
    }

    /// Notes what kind of client has committed offsets.
    pub fn note_commit(&mut self, by: Committer<'_>) {
        if by.in_transaction {
            self.has_anonymous_transactions = by.member_id.is_empty() && !self.is_empty();
        }
        if let Some(member) = self.members.get_mut(by.member_id)
            && member.position_source == PositionSource::Undecided
        {
            member.position_source = PositionSource::Application;
        }
    }

    /// Returns why offsets must not be set while the present members run, if a reason is known.
    pub fn steering_obstacle(&self) -> Option<SteeringObstacle> {
        self.members()
            .find(|member| member.position_source == PositionSource::Application)
            .map(|member| SteeringObstacle::OwnPositions(member.profile.client_id.to_string()))
            .or(self.has_anonymous_transactions.then_some(SteeringObstacle::AnonymousTransactions))
    }

    /// Gives new fences their deadline.
    pub(super) fn schedule_fences(&mut self, now: Now) {
        if self.fences.deadline.is_none() && !self.fences.fetched.is_empty() {
            let longest = self.members().map(|member| member.profile.rebalance_timeout_ms).max();
            self.fences.deadline = Some(now.after(longest.unwrap_or(0)));
        }
    }

    pub(super) fn expire_fences(&mut self, now: Now) {
        if self.fences.deadline.is_some_and(|at| at <= now.monotonic_ms) {
            self.fences = Fences::default();
            self.outdated.epochs = true;
        }
    }
}
