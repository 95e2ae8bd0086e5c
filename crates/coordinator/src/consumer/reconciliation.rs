//! Admits members and moves each one towards its target, whichever protocol it uses.
//!
//! A member first gives up the partitions that are not in its target. Only then does it get the new epoch, and with it
//! those partitions of its target that no other member holds.

use std::collections::{BTreeMap, HashSet};

use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

use super::{ConsumerGroup, Environment, Member, MemberState, Partition, Profile, Rejection, release};

impl ConsumerGroup {
    /// Checks that the group can hold a member with this profile in place of the member `replaced`, if that exists.
    /// `admits` says whether the node has memory for so many more bytes.
    pub(super) fn check_capacity(
        &self,
        replaced: &StrBytes,
        bytes: usize,
        admits: &dyn Fn(usize) -> bool,
    ) -> Result<(), Rejection> {
        let before = self.members.get(replaced).map(|member| self.bytes_of(&member.id, &member.profile));
        if before.is_none() && self.members.len() >= self.limits.consumer_max_size {
            let message =
                format!("The group has reached its limit of {} members.", self.limits.consumer_max_size);
            return Err(Rejection::new(ResponseError::GroupMaxSizeReached, message));
        }
        let more = bytes.saturating_sub(before.unwrap_or(0));
        if more > 0 && self.profile_bytes + self.regex_bytes + more > self.limits.max_bytes {
            let message = format!("The group's subscriptions would exceed {} bytes.", self.limits.max_bytes);
            return Err(Rejection::new(ResponseError::GroupMaxSizeReached, message));
        }
        if !admits(more) {
            let message = "The coordinator has no memory for further members.";
            return Err(Rejection::new(ResponseError::CoordinatorNotAvailable, message));
        }
        Ok(())
    }

    /// Adds the member `id`, or gives it a new profile. It takes over the partitions of `replaced`, which is the member
    /// itself or the previous holder of its instance id.
    pub(super) fn admit(
        &mut self,
        id: &StrBytes,
        replaced: &StrBytes,
        profile: Profile,
        env: &Environment<'_>,
    ) {
        if id != replaced {
            self.remove_member(id, env.now);
        }
        let before = self.take(replaced);
        let changes_assignment = before.as_ref().is_none_or(|before| {
            (&before.profile.subscription, before.profile.assignor)
                != (&profile.subscription, profile.assignor)
        });
        let mut member = Member { id: id.clone(), profile, ..before.unwrap_or_default() };
        if id != replaced {
            // The instance has restarted: epochs of its previous process mean nothing to it.
            (member.epoch, member.previous_epoch, member.rebalance_deadline) = (0, 0, None);
            member.assigned.values_mut().for_each(|epoch| *epoch = 0);
        }
        if changes_assignment {
            self.increment_epoch();
            // The next target assignment may be some time away. Topics that the member has left go at once.
            let names = self.names(&member.profile.subscription);
            let subscribed: HashSet<_> = names.filter_map(|name| Some(env.catalog.topic(name)?.id)).collect();
            let before = member.target.len();
            member.target.retain(|(topic, _)| subscribed.contains(topic));
            if member.target.len() < before && member.state == MemberState::Stable {
                member.state = MemberState::Waiting;
            }
        }
        self.insert(member);
    }

    /// Takes the next step towards the member's target. `owned` is what the member reports that it holds, if it does.
    /// Returns whether the assigned partitions have changed.
    pub(super) fn reconcile(&mut self, id: &StrBytes, owned: Option<&[Partition]>) -> bool {
        let Some(member) = self.members.get_mut(id) else { return false };
        let still_owns = |partitions: &BTreeMap<Partition, i32>| {
            !partitions.is_empty()
                && owned.is_none_or(|owned| owned.iter().any(|p| partitions.contains_key(p)))
        };
        if member.has_reached(self.assignment_epoch) || still_owns(&member.revoking) {
            return false;
        }
        let before = (member.epoch, member.state);
        let revoked = std::mem::take(&mut member.revoking);
        release(&mut self.holders, revoked.keys());
        member.rebalance_deadline = None;

        let is_wanted =
            |partition: &Partition| member.target.contains(partition) && !self.paused.contains(partition);
        let lost: BTreeMap<_, _> =
            member.assigned.extract_if(.., |partition, _| !is_wanted(partition)).collect();
        let mut has_changed = !lost.is_empty();
        if has_changed {
            member.delivery.revoked();
        }
        if still_owns(&lost) {
            (member.state, member.revoking) = (MemberState::Revoking, lost);
        } else {
            release(&mut self.holders, lost.keys());
            if member.epoch != self.assignment_epoch {
                (member.previous_epoch, member.epoch) = (member.epoch, self.assignment_epoch);
            }
            member.state = MemberState::Stable;
            for partition in &member.target {
                if member.assigned.contains_key(partition) || self.paused.contains(partition) {
                    continue;
                }
                // A member must see an assignment without a repositioned partition, or it would keep its position.
                let is_fenced =
                    self.repositioned.contains(partition) || self.fences.fetched.contains_key(partition);
                let is_early = is_fenced && !member.delivery.has_dropped_positions();
                if is_early || self.holders.contains_key(partition) {
                    member.state = MemberState::Waiting;
                    continue;
                }
                self.holders.insert(*partition, 1);
                member.assigned.insert(*partition, member.epoch);
                member.delivery.assigned();
                if self.repositioned.remove(partition) {
                    self.fences.deadline = None;
                }
                if is_fenced {
                    // A classic member rejoins between two batches, so its generation proves where a position is from.
                    self.fences.fetched.insert(*partition, member.is_classic());
                    self.outdated.epochs = true;
                }
                has_changed = true;
            }
        }
        if has_changed || !revoked.is_empty() || before != (member.epoch, member.state) {
            self.outdated.members.insert(member.id.clone());
        }
        has_changed
    }
}
