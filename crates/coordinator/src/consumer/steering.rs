//! An operator's changes to a running group: pausing partitions, and setting their offsets.
//!
//! Clients need to know neither. A paused partition stays in the target assignment but is assigned to no member. A
//! partition whose offset is set is revoked and assigned again, so that its reader fetches the new offset.

use std::collections::BTreeSet;

use uuid::Uuid;

use super::{ConsumerGroup, Environment, MemberState, Partition};

/// The partitions that no member may read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Paused {
    /// All partitions, including those of topics that the group subscribes to later.
    All,
    /// These partitions.
    Partitions(BTreeSet<Partition>),
}

impl Default for Paused {
    fn default() -> Self {
        Self::Partitions(BTreeSet::new())
    }
}

impl Paused {
    /// Whether this partition is paused.
    pub fn contains(&self, partition: &Partition) -> bool {
        match self {
            Self::All => true,
            Self::Partitions(partitions) => partitions.contains(partition),
        }
    }

    /// Whether nothing is paused.
    pub fn is_empty(&self) -> bool {
        matches!(self, Self::Partitions(partitions) if partitions.is_empty())
    }

    /// Returns the pause without the partitions of topics that are not kept; `None` if it has no such partition.
    pub fn without_deleted(&self, is_kept: &dyn Fn(Uuid) -> bool) -> Option<Self> {
        let Self::Partitions(partitions) = self else { return None };
        let kept: BTreeSet<_> = partitions.iter().copied().filter(|(topic, _)| is_kept(*topic)).collect();
        (kept.len() < partitions.len()).then_some(Self::Partitions(kept))
    }

    /// How many partitions are listed.
    pub(super) fn len(&self) -> usize {
        match self {
            Self::All => 0,
            Self::Partitions(partitions) => partitions.len(),
        }
    }
}

impl ConsumerGroup {
    /// What is paused.
    pub fn paused(&self) -> &Paused {
        &self.paused
    }

    /// Replaces what is paused. Members give up or get these partitions at their next heartbeat.
    pub fn set_paused(&mut self, paused: Paused, env: &Environment<'_>) {
        if paused != self.paused {
            self.paused = paused;
            self.increment_epoch();
            self.assign(env);
        }
    }

    /// Revokes partitions whose offsets the caller sets. They are assigned again in a new epoch, and fenced.
    pub fn reposition(&mut self, partitions: &BTreeSet<Partition>, env: &Environment<'_>) {
        if self.is_empty() {
            return;
        }
        for member in self.members.values_mut() {
            let before = member.revoking.len();
            member
                .revoking
                .extend(member.assigned.extract_if(.., |partition, _| partitions.contains(partition)));
            if member.revoking.len() > before {
                member.state = MemberState::Revoking;
                member.delivery.revoked();
                self.outdated.members.insert(member.id.clone());
            }
        }
        self.repositioned.extend(partitions);
        self.increment_epoch();
        self.assign(env);
    }
}
