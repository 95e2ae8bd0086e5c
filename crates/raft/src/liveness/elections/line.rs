//! Sleepers that wait in line for an election, and how many of them may be woken at a time.
//!
//! An election wakes every replica of its group, which takes a millisecond of processor time. If too many run at once, their votes come later
//! than openraft waits for them, and the nodes are busy with elections that nobody wins. If too few do, a distant majority is slow to
//! reach. So the number follows how long elections take, as TCP's congestion window follows its packets.
//!
//! Must never: do I/O, or read a clock.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use tokio::time::Instant;

use crate::types::GroupId;

/// How many elections may be under way at a time: at least and at most, and in the beginning.
pub(super) const WINDOW: RangeInclusive<usize> = 16..=128;
pub(super) const FIRST_WINDOW: usize = 64;

/// Sleepers without a leader. They take turns in the order of their ids.
pub(super) struct Line {
    pub(super) groups: BTreeSet<GroupId>,
    /// Where the search for the next group begins.
    next: GroupId,
    /// How many elections may be under way now.
    pub(super) window: usize,
    /// When another node last won an election while the line was long.
    pub(super) others_won_at: Option<Instant>,
}

impl Line {
    pub(super) fn new() -> Self {
        Self { groups: BTreeSet::new(), next: 0, window: FIRST_WINDOW, others_won_at: None }
    }

    /// The group whose turn it is. After the last one, the first has its turn again.
    pub(super) fn take_turn(&mut self) -> Option<GroupId> {
        let group = *self.groups.range(self.next..).next().or(self.groups.first())?;
        self.next = group.wrapping_add(1);
        Some(group)
    }

    /// Takes a group out. The end of the line is the end of what it has learned.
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
