//! A follower without openraft. It accepts what its leader adds to the end of its log, and what it has already.
//!
//! Must never: acknowledge a message before everything that it names is on this node's disk, or commit an entry
//! that the message does not prove to be the leader's.

use chronik_util::invariant;

use super::{Action, Actions, Append, EntryId, LogEntry, View, Vote};
use crate::types::RaftNodeId;

/// A follower in the steady state.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Follower {
    pub(super) vote: Vote,
    pub(super) last: EntryId,
    pub(super) committed: u64,
    /// Whether the WAL has failed a request, so that `last` and `committed` may be ahead of it.
    pub(super) has_failed: bool,
}

impl Follower {
    pub(super) fn append<E: LogEntry>(
        &mut self,
        append: &Append<'_, E>,
        view: &impl View,
        out: &mut Actions,
    ) {
        if append.vote != self.vote || self.has_failed {
            return out.push(Action::Delegate);
        }
        let last = self.last;
        let has = |id: EntryId| id == last || (id.index < last.index && view.id_at(id.index) == Some(id));
        let skip = append.entries.iter().take_while(|entry| has(entry.id())).count();
        let new = &append.entries[skip..];
        if !append.prev.is_none_or(has)
            || new.first().is_some_and(|first| first.id().index != last.index + 1)
            || !new.iter().all(|entry| entry.is_command() && entry.id().term == self.vote.term)
        {
            return out.push(Action::Delegate);
        }
        let Some(matched) = append.entries.last().map(E::id).or(append.prev) else {
            return out.push(Action::Acknowledge);
        };
        self.last = new.last().map_or(last, E::id);
        let is_durable = new.is_empty() && view.is_durable(matched.index);
        out.push(if is_durable { Action::Acknowledge } else { Action::AppendReceived { skip } });
        // Later entries of this log may be those of an earlier leader.
        let committed = append.commit.unwrap_or(0).min(matched.index);
        if committed > self.committed {
            self.committed = committed;
            out.push(Action::Commit(committed));
            invariant!(
                committed <= self.last.index,
                "a follower commits entry {committed}, but its log ends at {}",
                self.last.index
            );
        }
    }

    /// Leaves the error to openraft, which meets it too and ends the replica.
    pub(super) fn on_storage_failed(&mut self, out: &mut Actions) {
        self.has_failed = true;
        out.push(Action::ScheduleWake);
    }
}

/// Whether a quiesced replica would accept the message without any change: it follows that leader already, and
/// has the entry that the message names. The commit index is no news, because it has applied all that it has.
pub(super) fn changes_nothing<E>(me: RaftNodeId, append: &Append<'_, E>, view: &impl View) -> bool {
    append.entries.is_empty()
        && view.vote().is_some_and(|vote| vote == append.vote && vote.committed && vote.leader != me)
        && append.prev.is_none_or(|prev| view.id_at(prev.index) == Some(prev))
}
