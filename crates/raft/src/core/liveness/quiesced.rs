//! The quiesced groups whose ISR the leader still has to check.
//!
//! The ISR of a quiesced group changes only when a peer's reachability does. Then every quiesced group must
//! be checked, and there may be a hundred thousand. A batch is checked at each heartbeat, so that gossip is
//! not delayed. A group that wakes before its turn is checked like any awake group.
//!
//! Must never: do I/O, read a clock, or forget a quiesced group before it has been checked.

use std::collections::BTreeSet;

use tokio::time::Instant;

use crate::types::GroupId;

/// The most quiesced groups that are checked in one heartbeat, which takes some milliseconds.
const BATCH_LIMIT: usize = 2048;

/// The quiesced groups that are due.
#[derive(Default)]
pub(crate) struct QuiescedGroups {
    due: BTreeSet<GroupId>,
    /// Where the next turn begins. A quiesced group that is due again waits for all the others.
    next: GroupId,
    /// Since when each peer had been reachable at the last heartbeat.
    contacts: Vec<Option<Instant>>,
}

impl QuiescedGroups {
    /// Makes `all` groups due if a peer has come or gone, however briefly. `contacts` says since when each peer has been reachable.
    pub(crate) fn note_contacts(
        &mut self,
        contacts: Vec<Option<Instant>>,
        all: impl FnOnce() -> Vec<GroupId>,
    ) {
        if std::mem::replace(&mut self.contacts, contacts) != self.contacts {
            self.due = all().into_iter().collect();
        }
    }

    /// Lets the next [`Self::note_contacts`] make all groups due.
    pub(crate) fn forget_contacts(&mut self) {
        self.contacts.clear();
    }

    /// Makes a group due: it has just quiesced, or has outstanding work.
    pub(crate) fn add(&mut self, group: GroupId) {
        self.due.insert(group);
    }

    /// Lets the next turn begin with this group, because it is the first for which this turn had no heartbeat left.
    pub(crate) fn resume_at(&mut self, group: GroupId) {
        self.next = group;
    }

    /// Takes those whose turn it is.
    pub(crate) fn take(&mut self) -> Vec<GroupId> {
        let in_turn = self.due.range(self.next..).chain(self.due.range(..self.next));
        let taken: Vec<GroupId> = in_turn.copied().take(BATCH_LIMIT).collect();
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
        let (mut quiesced, start) = (QuiescedGroups::default(), Instant::now());
        let mut due_with = |contact| {
            quiesced.note_contacts(vec![contact], || vec![1, 2]);
            quiesced.take().len()
        };
        let back = start + Duration::from_millis(1);
        assert_eq!(
            [Some(start), Some(start), Some(back), Some(back), None, None].map(&mut due_with),
            [2, 0, 2, 0, 2, 0]
        );
    }

    #[test]
    fn the_first_that_got_no_heartbeat_is_the_first_of_the_next_turn() {
        let mut quiesced = QuiescedGroups::default();
        quiesced.note_contacts(vec![None], || vec![1, 2, 3]);
        for group in quiesced.take() {
            quiesced.add(group);
        }
        quiesced.resume_at(3);
        assert_eq!(quiesced.take(), [3, 1, 2]);
    }

    #[test]
    fn those_that_stay_due_do_not_keep_the_others_waiting() {
        let mut quiesced = QuiescedGroups::default();
        let all = 0..3 * BATCH_LIMIT as GroupId;
        quiesced.note_contacts(vec![None], || all.clone().collect());
        let mut seen = Vec::new();
        for _ in 0..3 {
            let taken = quiesced.take();
            assert_eq!(taken.len(), BATCH_LIMIT);
            for group in &taken {
                quiesced.add(*group);
            }
            seen.extend(taken);
        }
        assert!(seen.into_iter().eq(all));
    }
}
