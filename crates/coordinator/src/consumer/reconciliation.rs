//! Moves a member towards its target. Consumer groups do this with partitions, and Streams groups with tasks.
//!
//! A member first gives up the items that are not in its target. Only then does it get the new epoch, and with it those
//! items of its target that no other member holds. A task that changes between active and standby within one member does
//! so in one assignment, so that the member keeps the task's state open.

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

use super::{LEAVE_TEMPORARILY, Member, MemberState, Rejection};

/// The group's record of which items are held, as one member sees it.
pub(crate) trait Holders<T> {
    /// Whether no member may hold the item, although it is in a target.
    fn is_paused(&self, _item: &T) -> bool {
        false
    }

    /// Gives the item to the member, if it is free. `has_dropped_positions`: the member has provably forgotten all
    /// items that are not assigned to it.
    fn acquire(&mut self, item: &T, has_dropped_positions: bool) -> bool;

    /// Notes that the member no longer holds the item.
    fn release(&mut self, item: &T);

    /// Returns the standby of an active task.
    fn standby_of(&self, _item: &T) -> Option<T> {
        None
    }

    /// Gives a task to a member that holds it in the other role, if no other member prevents that.
    fn acquire_other_role(&mut self, _item: &T) -> bool {
        false
    }
}

/// What a step has changed.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Step {
    /// The assigned items.
    pub has_new_assignment: bool,
    /// Anything that is stored.
    pub has_new_record: bool,
}

impl<T: Copy + Ord, P> Member<T, P> {
    /// Takes the next step towards the target. `owned` is what the member reports that it holds, if it does.
    pub(crate) fn reconcile(
        &mut self,
        assignment_epoch: i32,
        owned: Option<&[T]>,
        holders: &mut impl Holders<T>,
    ) -> Step {
        let still_owns = |items: &BTreeMap<T, i32>| {
            !items.is_empty() && owned.is_none_or(|owned| owned.iter().any(|item| items.contains_key(item)))
        };
        if self.has_reached(assignment_epoch) || still_owns(&self.revoking) {
            return Step::default();
        }
        let before = (self.epoch, self.state);
        let revoked = std::mem::take(&mut self.revoking);
        for item in revoked.keys() {
            holders.release(item);
        }
        self.rebalance_deadline = None;

        let is_wanted = |item: &T| self.target.contains(item) && !holders.is_paused(item);
        let promoted: BTreeSet<_> = self.target.iter().filter_map(|item| holders.standby_of(item)).collect();
        let lost: BTreeMap<_, _> =
            self.assigned.extract_if(.., |item, _| !is_wanted(item) && !promoted.contains(item)).collect();
        let mut has_changed = !lost.is_empty();
        if has_changed {
            self.delivery.revoked();
        }
        if still_owns(&lost) {
            for item in lost.keys() {
                if let Some(standby) = holders.standby_of(item).filter(|it| self.target.contains(it))
                    && holders.acquire_other_role(&standby)
                {
                    self.assigned.insert(standby, self.epoch);
                }
            }
            (self.state, self.revoking) = (MemberState::Revoking, lost);
        } else {
            for item in lost.keys() {
                holders.release(item);
            }
            if self.epoch != assignment_epoch {
                (self.previous_epoch, self.epoch) = (self.epoch, assignment_epoch);
            }
            has_changed |= self.acquire_target(holders);
        }
        let has_new_record = has_changed || !revoked.is_empty() || before != (self.epoch, self.state);
        Step { has_new_assignment: has_changed, has_new_record }
    }

    /// Takes the free items of the target. Returns whether there were any.
    fn acquire_target(&mut self, holders: &mut impl Holders<T>) -> bool {
        let mut has_acquired = false;
        self.state = MemberState::Stable;
        for item in &self.target {
            if self.assigned.contains_key(item) || holders.is_paused(item) {
                continue;
            }
            let standby = holders.standby_of(item).filter(|it| self.assigned.contains_key(it));
            let is_acquired = match standby {
                Some(_) => holders.acquire_other_role(item),
                None => holders.acquire(item, self.delivery.has_dropped_positions()),
            };
            if !is_acquired {
                self.state = MemberState::Waiting;
                continue;
            }
            if let Some(standby) = standby {
                self.assigned.remove(&standby);
                holders.release(&standby);
            }
            self.assigned.insert(*item, self.epoch);
            self.delivery.assigned();
            has_acquired = true;
        }
        has_acquired
    }

    /// Checks the epoch of a heartbeat that neither joins nor leaves.
    pub(crate) fn check_epoch(&self, epoch: i32, owned: Option<&[T]>) -> Result<(), Rejection> {
        // A member gets a new epoch only after it has given up items, so one that reports no change holds no more.
        let missed_response = (self.previous_epoch..self.epoch).contains(&epoch)
            && owned.into_iter().flatten().all(|item| self.holds(item));
        if epoch == self.epoch || missed_response {
            return Ok(());
        }
        let message = format!(
            "The member has epoch {epoch}, but the coordinator expects {}. It must give up its partitions and rejoin.",
            self.epoch
        );
        Err(Rejection::new(ResponseError::FencedMemberEpoch, message))
    }

    /// Completes a heartbeat with `epoch` after its `step`. A member that revokes items must do so by the `deadline`.
    /// Returns whether the member must be stored.
    pub(crate) fn end_heartbeat(
        &mut self,
        epoch: i32,
        owned: Option<&[T]>,
        step: Step,
        deadline: u64,
    ) -> bool {
        if step.has_new_assignment
            && let Some(owned) = owned
        {
            self.note_report(owned);
        }
        if self.state == MemberState::Revoking {
            self.rebalance_deadline.get_or_insert(deadline);
        }
        let has_other_epoch = epoch != self.epoch && epoch != self.previous_epoch;
        if has_other_epoch {
            // The member may repeat this epoch however many responses are lost.
            self.previous_epoch = epoch;
        }
        step.has_new_record || has_other_epoch
    }

    /// Lets a static member keep its assignment while it is away. It must not be counted as a holder meanwhile.
    pub(crate) fn leave_temporarily(&mut self) {
        self.revoking.clear();
        (self.epoch, self.state, self.rebalance_deadline) = (LEAVE_TEMPORARILY, MemberState::Stable, None);
    }

    /// Checks that the member `id` may join with this member's instance id.
    pub(crate) fn check_successor(&self, id: &StrBytes) -> Result<(), Rejection> {
        if self.id == *id || self.epoch == LEAVE_TEMPORARILY {
            return Ok(());
        }
        let message =
            format!("Member {:?} has this instance id and has not left the group.", self.id.as_str());
        Err(Rejection::new(ResponseError::UnreleasedInstanceId, message))
    }

    /// Passes the assignment to the next process of a static member, to which the previous epochs mean nothing.
    pub(crate) fn restart(&mut self) {
        (self.epoch, self.previous_epoch, self.rebalance_deadline) = (0, 0, None);
        self.assigned.values_mut().for_each(|epoch| *epoch = 0);
    }
}
