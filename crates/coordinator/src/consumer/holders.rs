//! Decides which partitions a member of a consumer group may take.

use std::collections::{BTreeSet, HashMap};

use kafka_protocol::protocol::StrBytes;

use super::fences::Fences;
use super::{ConsumerGroup, Holders, Partition, Paused, Step};
use crate::group::count_down;

/// The parts of a group that a member's step changes.
struct Readers<'a> {
    holders: &'a mut HashMap<Partition, usize>,
    paused: &'a Paused,
    repositioned: &'a mut BTreeSet<Partition>,
    fences: &'a mut Fences,
    is_epoch_record_outdated: &'a mut bool,
    is_classic: bool,
}

impl Holders<Partition> for Readers<'_> {
    fn is_paused(&self, partition: &Partition) -> bool {
        self.paused.contains(partition)
    }

    fn acquire(&mut self, partition: &Partition, has_dropped_positions: bool) -> bool {
        // A member must see an assignment without a repositioned partition, or it would keep its position.
        let is_fenced = self.repositioned.contains(partition) || self.fences.fetched.contains_key(partition);
        if (is_fenced && !has_dropped_positions) || self.holders.contains_key(partition) {
            return false;
        }
        self.holders.insert(*partition, 1);
        if self.repositioned.remove(partition) {
            self.fences.deadline = None;
        }
        if is_fenced {
            // A classic member rejoins between two batches, so its generation proves where a position is from.
            self.fences.fetched.insert(*partition, self.is_classic);
            *self.is_epoch_record_outdated = true;
        }
        true
    }

    fn release(&mut self, partition: &Partition) {
        count_down(self.holders, partition);
    }
}

impl ConsumerGroup {
    /// Takes the next step towards the member's target. `owned` is what the member reports that it holds, if it does.
    pub(super) fn reconcile(&mut self, id: &StrBytes, owned: Option<&[Partition]>) -> Step {
        let Some(member) = self.members.get_mut(id) else { return Step::default() };
        let mut readers = Readers {
            holders: &mut self.holders,
            paused: &self.paused,
            repositioned: &mut self.repositioned,
            fences: &mut self.fences,
            is_epoch_record_outdated: &mut self.outdated.epochs,
            is_classic: member.is_classic(),
        };
        let step = member.reconcile(self.assignment_epoch, owned, &mut readers);
        if step.has_new_record {
            self.outdated.members.insert(id.clone());
        }
        step
    }
}
