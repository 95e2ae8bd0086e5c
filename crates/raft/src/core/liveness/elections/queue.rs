//! The queue of quiesced groups that need an election, and the limit on how many are woken at a time.
//!
//! An election wakes every replica of its group, which takes a millisecond of CPU time. If too many run at
//! once, votes arrive after openraft's timeout and no election is won. If too few run, recovery is slow when
//! the majority is far away. So the limit adapts to election latency, like TCP's congestion window.
//!
//! Must never: do I/O, or read a clock.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use tokio::time::Instant;

use crate::types::GroupId;

/// How many elections may be in flight at a time: at least and at most, and in the beginning.
pub(super) const WINDOW: RangeInclusive<usize> = 16..=128;
pub(super) const FIRST_WINDOW: usize = 64;

/// Quiesced groups without a leader, served round-robin by id.
pub(super) struct ElectionQueue {
    pub(super) groups: BTreeSet<GroupId>,
    /// Where the search for the next group begins.
    next: GroupId,
    /// How many elections may be in flight now.
    pub(super) window: usize,
    /// When another node last won an election while the queue was long.
    pub(super) others_won_at: Option<Instant>,
}

impl ElectionQueue {
    pub(super) fn new() -> Self {
        Self { groups: BTreeSet::new(), next: 0, window: FIRST_WINDOW, others_won_at: None }
    }

    /// The group whose turn it is. After the last one, the first has its turn again.
    pub(super) fn take_turn(&mut self) -> Option<GroupId> {
        let group = *self.groups.range(self.next..).next().or(self.groups.first())?;
        self.next = group.wrapping_add(1);
        Some(group)
    }

    /// Removes a group. When the queue becomes empty, its window is reset.
    pub(super) fn remove(&mut self, group: GroupId) {
        if self.groups.remove(&group) && self.groups.is_empty() {
            *self = Self::new();
        }
    }

    /// Notes how an election of this node has ended: it was won quickly, or else slowly or not at all.
    pub(super) fn note_election(&mut self, was_quick: bool) {
        let window = if was_quick { self.window + 1 } else { self.window - 1 };
        self.window = window.clamp(*WINDOW.start(), *WINDOW.end());
    }

    /// Notes that another node has won an election in one of these groups.
    pub(super) fn note_win_of_another(&mut self, now: Instant) {
        if self.groups.len() > FIRST_WINDOW {
            self.others_won_at = Some(now);
        }
    }
}
