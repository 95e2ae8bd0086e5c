//! Decides in which of its groups this node checks whether they have a live leader.
//!
//! A search through a hundred thousand groups takes longer than the gossip can wait, and while leaders are elected there is a reason to look
//! every few milliseconds. So whatever changes a claim, or starts or stops a group, names that group, and only the named ones are checked. All
//! are checked when a node has died or come back, when a peer has replaced all its claims, and as a safeguard from time to time.
//!
//! Must never: let a change pass without a check.

use std::collections::BTreeSet;

use crate::types::GroupId;

/// All groups are checked at least once in this many calls.
const FULL_SWEEP_EVERY: u32 = 1000;

/// The groups to check.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Sweep {
    All,
    Only(Vec<GroupId>),
}

/// What has changed since the last check.
#[derive(Debug, Default)]
pub(crate) struct Sweeps {
    named: BTreeSet<GroupId>,
    /// The brokers that were alive at the last check, in ascending order; `None` if all groups are due.
    alive: Option<Vec<i32>>,
    passed: u32,
}

impl Sweeps {
    /// Notes that the groups may have got or lost a leader. The change itself must be visible to other threads before this call.
    pub(crate) fn note(&mut self, groups: impl IntoIterator<Item = GroupId>) {
        if self.alive.is_some() {
            self.named.extend(groups);
        }
    }

    /// The same for all groups.
    pub(crate) fn note_all(&mut self) {
        *self = Self::default();
    }

    /// Takes the groups that are to be checked now, while these brokers are `alive`.
    pub(crate) fn take(&mut self, alive: &[i32]) -> Sweep {
        let mut alive = alive.to_vec();
        alive.sort_unstable();
        self.passed += 1;
        if self.alive.as_ref() == Some(&alive) && self.passed < FULL_SWEEP_EVERY {
            return Sweep::Only(std::mem::take(&mut self.named).into_iter().collect());
        }
        *self = Self { alive: Some(alive), ..Self::default() };
        Sweep::All
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NONE: Sweep = Sweep::Only(Vec::new());

    #[test]
    fn all_groups_are_checked_at_first_and_then_each_named_one_once() {
        let mut sweeps = Sweeps::default();
        assert_eq!([sweeps.take(&[1]), sweeps.take(&[1])], [Sweep::All, NONE]);
        sweeps.note([7, 3, 7]);
        assert_eq!([sweeps.take(&[1]), sweeps.take(&[1])], [Sweep::Only(vec![3, 7]), NONE]);
    }

    #[test]
    fn all_are_checked_when_a_node_dies_or_comes_back() {
        let mut sweeps = Sweeps::default();
        let taken = [&[1, 2][..], &[2, 1], &[1], &[1], &[1, 2]].map(|alive| sweeps.take(alive));
        assert_eq!(taken, [Sweep::All, NONE, Sweep::All, NONE, Sweep::All]);
    }

    #[test]
    fn all_are_checked_when_any_may_have_changed() {
        let mut sweeps = Sweeps::default();
        sweeps.take(&[1]);
        sweeps.note_all();
        sweeps.note([7]);
        assert_eq!([sweeps.take(&[1]), sweeps.take(&[1])], [Sweep::All, NONE]);
    }

    #[test]
    fn all_are_checked_now_and_then_although_nothing_changes() {
        let mut sweeps = Sweeps::default();
        assert_eq!((0..FULL_SWEEP_EVERY * 3).filter(|_| sweeps.take(&[1]) == Sweep::All).count(), 3);
    }
}
