//! What the cluster stores about automatic repair, so that a new controller can continue it.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::broker::BrokerId;
use super::command::Outcome;
use super::image::MetadataImage;
use super::level::PLACEMENT_LEVEL;
use super::partition::{FIRST_PARTITION_GROUP, GroupId, Partition};

/// How far the automatic repair of a broker has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RepairPhase {
    /// Its replicas are being rebuilt on other brokers, because it was missing.
    Rebuilding,
    /// The rebuild has ended. It gets its share of the replicas back once it is stable.
    Rebuilt,
    /// It is giving replicas away, because its disk is filling up.
    Relieving,
    /// The relief has ended. It gets its share back if much of its disk becomes free.
    Relieved,
    /// It is getting its share back.
    Refilling,
    /// It is getting its share, which it lacks for another reason than a repair.
    #[serde(rename = "balancing_reads")]
    Balancing,
}

/// The stored state of automatic repair.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Repairs {
    pub(super) is_default: bool,
    pub(super) phases: BTreeMap<BrokerId, RepairPhase>,
    /// The next group and the next incarnation when the cluster reached `PLACEMENT_LEVEL`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    inherited_below: Option<(GroupId, u32)>,
}

impl Repairs {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl MetadataImage {
    /// Whether the cluster was created at `REPAIR_LEVEL` or above, rather than upgraded to it.
    pub fn repairs_by_default(&self) -> bool {
        self.repairs.is_default
    }

    /// The phase of the broker's automatic repair, if it has one.
    pub fn repair_phase(&self, id: BrokerId) -> Option<RepairPhase> {
        self.repairs.phases.get(&id).copied()
    }

    /// Whether the partition's replicas date from before `PLACEMENT_LEVEL`. An operator may have assigned them, so the
    /// controller does not correct them before an operator has rebalanced all topics.
    pub fn has_inherited_placement(&self, partition: &Partition) -> bool {
        let is_older = |(group, incarnation)| {
            partition.group < group
                && partition.target().iter().all(|replica| replica.incarnation < incarnation)
        };
        self.level() < PLACEMENT_LEVEL || self.repairs.inherited_below.is_some_and(is_older)
    }

    pub(super) fn inherit_placements(&mut self) {
        if self.next_group > FIRST_PARTITION_GROUP {
            Arc::make_mut(&mut self.repairs).inherited_below = Some((self.next_group, self.next_incarnation));
        }
    }

    pub(super) fn release_inherited_placements(&mut self) {
        Arc::make_mut(&mut self.repairs).inherited_below = None;
    }

    pub(super) fn set_repair_phase(&mut self, id: BrokerId, phase: Option<RepairPhase>) -> Outcome {
        let phase = phase.filter(|_| self.registered(id));
        let phases = &mut Arc::make_mut(&mut self.repairs).phases;
        match phase {
            Some(phase) => phases.insert(id, phase),
            None => phases.remove(&id),
        };
        Outcome::RepairPhaseSet
    }
}
