//! The sleepers whose ISR a leader has yet to look at.
//!
//! Nothing happens in a group that sleeps, so its ISR changes only when a peer comes or goes. Then every sleeper has to be looked at, and
//! there may be a hundred thousand. They take turns, some at each heartbeat, so that the gossip is not kept waiting. A sleeper that wakes
//! before its turn is looked at like any group that is awake.
//!
//! Must never: do I/O, read a clock, or forget a sleeper before it has been looked at.

use std::collections::BTreeSet;

use tokio::time::Instant;

use crate::types::GroupId;

/// The most sleepers that are looked at in one heartbeat, which takes some milliseconds.
const AT_A_TIME: usize = 2048;

/// The sleepers that are due.
#[derive(Default)]
pub(super) struct Sleepers {
    due: BTreeSet<GroupId>,
    /// Where the next turn begins. A sleeper that is due again waits for all the others.
    next: GroupId,
    /// Since when each peer had been reachable at the last heartbeat.
    contacts: Vec<Option<Instant>>,
}

impl Sleepers {
    /// Makes `all` groups due if a peer has come or gone, however briefly. `contacts` says since when each peer has been reachable.
    pub(super) fn note_contacts(
        &mut self,
        contacts: Vec<Option<Instant>>,
        all: impl FnOnce() -> Vec<GroupId>,
    ) {
        if std::mem::replace(&mut self.contacts, contacts) != self.contacts {
            self.due = all().into_iter().collect();
        }
    }

    /// Makes a group due: it has fallen asleep, or something in it is outstanding.
    pub(super) fn add(&mut self, group: GroupId) {
        self.due.insert(group);
    }

    /// Lets the next turn begin with this group, because it is the first for which this turn had no heartbeat left.
    pub(super) fn resume_at(&mut self, group: GroupId) {
        self.next = group;
    }

    /// Takes those whose turn it is.
    pub(super) fn take(&mut self) -> Vec<GroupId> {
        let in_turn = self.due.range(self.next..).chain(self.due.range(..self.next));
        let taken: Vec<GroupId> = in_turn.copied().take(AT_A_TIME).collect();
        for group in &taken {
            self.due.remove(group);
        }
        self.next = taken.last().map_or(0, |last| last.wrapping_add(1));
        taken
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn none_is_due_until_a_peer_comes_or_goes() {
        let (mut sleepers, start) = (Sleepers::default(), Instant::now());
        let mut due_with = |contact| {
            sleepers.note_contacts(vec![contact], || vec![1, 2]);
            sleepers.take().len()
        };
        let back = start + Duration::from_millis(1);
        assert_eq!(
            [Some(start), Some(start), Some(back), Some(back), None, None].map(&mut due_with),
            [2, 0, 2, 0, 2, 0]
        );
    }

    #[test]
    fn the_first_that_got_no_heartbeat_is_the_first_of_the_next_turn() {
        let mut sleepers = Sleepers::default();
        sleepers.note_contacts(vec![None], || vec![1, 2, 3]);
        for group in sleepers.take() {
            sleepers.add(group);
        }
        sleepers.resume_at(3);
        assert_eq!(sleepers.take(), [3, 1, 2]);
    }

    #[test]
    fn those_that_stay_due_do_not_keep_the_others_waiting() {
        let mut sleepers = Sleepers::default();
        let all = 0..3 * AT_A_TIME as GroupId;
        sleepers.note_contacts(vec![None], || all.clone().collect());
        let mut seen = Vec::new();
        for _ in 0..3 {
            let taken = sleepers.take();
            assert_eq!(taken.len(), AT_A_TIME);
            for group in &taken {
                sleepers.add(*group);
            }
            seen.extend(taken);
        }
        assert!(seen.into_iter().eq(all));
    }
}
