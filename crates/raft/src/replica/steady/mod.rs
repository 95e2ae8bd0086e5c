//! The steady state: while a group's leader and members do not change, its replicas append, commit and apply
//! entries without an [instance](super::instance) of openraft. The leader
//! appends and sends in the proposer's call, and commits in the pass that handles a flush or a frame of responses.
//!
//! Each replica decides on its own. The messages are Raft's ordinary `Append` and its response, so a replica does not
//! know whether its peers run openraft. Whatever the [`leader`] or a [`follower`] cannot handle ends the steady state
//! and starts an instance ([`Group::awake`]). The crate's README has the safety argument.
//!
//! Must never: change a vote, a membership or an existing entry; count an entry before it is on that replica's disk;
//! or touch the log or the state machine after [`Steady::end`].

mod follower;
mod leader;
mod notifications;
mod tracker;
mod transitions;

use std::collections::VecDeque;
use std::sync::{Arc, Weak};

use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;

use self::leader::Leading;
pub(crate) use self::notifications::Notifications;
use crate::codec::entry_to_wal;
use crate::core::Replication;
use crate::replica::group::Group;
use crate::storage::flushes::Flushed;
use crate::types::{Entry, EntryPayload, LogId, RaftNodeId, term_of};
use chronik_wal::WalError;

/// One period that a replica spends in the steady state. Responses and flushes that arrive after its end have no
/// effect on a later one.
pub(crate) struct Steady {
    group: Weak<Group>,
    /// The term and the leader of the replica's durable vote.
    term: u64,
    leader: RaftNodeId,
    state: Mutex<State>,
}

struct State {
    has_ended: bool,
    /// The last entry of the log.
    last: LogId,
    /// The number of records in the log.
    end: u64,
    /// The entries at the end of the log that are not known to be committed.
    uncommitted: VecDeque<Entry>,
    appended_at: Instant,
    /// `None` on a follower.
    leading: Option<Leading>,
}

impl State {
    /// The index of the last entry that is known to be committed. It has been applied.
    fn committed(&self) -> u64 {
        self.last.index - self.uncommitted.len() as u64
    }

    fn replication(&self) -> Option<Replication> {
        let (followers, committed) = (self.leading.as_ref()?.tracker.progress(), Some(self.committed()));
        Some(Replication { last: Some(self.last.index), committed, applied: committed, followers })
    }
}

impl Steady {
    /// Locks the state, unless this period has ended.
    fn lock(&self) -> Option<MutexGuard<'_, State>> {
        Some(self.state.lock()).filter(|state| !state.has_ended)
    }

    /// Ends this period. Returns the term and the followers' progress, if this replica leads.
    pub(crate) fn end(&self) -> Option<(u64, Replication)> {
        let mut state = self.state.lock();
        state.has_ended = true;
        Some((self.term, state.replication()?))
    }

    /// The progress of the followers, if this replica leads.
    pub(crate) fn replication(&self) -> Option<Replication> {
        self.state.lock().replication()
    }

    /// Queues entries of this term in the WAL. They must continue the log. `flushed` is notified when the whole log up to
    /// them is on this node's disk. On an error nothing has changed.
    fn append(
        &self,
        group: &Group,
        state: &mut State,
        entries: &[Entry],
        flushed: Flushed,
    ) -> Result<(), WalError> {
        let stored = entries.iter().map(|entry| entry_to_wal(entry.clone(), self.leader.raw())).collect();
        group.flushes.append(group.log(), stored, flushed)?;
        for mut entry in entries.iter().cloned() {
            if let EntryPayload::Normal(command) = &mut entry.payload {
                command.base = state.end;
                state.end += u64::from(command.count);
            }
            state.last = entry.log_id;
            state.uncommitted.push_back(entry);
        }
        if !entries.is_empty() {
            state.appended_at = Instant::now();
            group.machine.dirty().raise();
        }
        Ok(())
    }
}

/// Applies the entries up to `index`, which must be committed, and responds to their proposers. Returns whether there
/// were any.
fn commit(group: &Arc<Group>, state: &mut State, index: u64) -> bool {
    let count = state.uncommitted.partition_point(|entry| entry.log_id.index <= index);
    let Some(last) = count.checked_sub(1).map(|at| state.uncommitted[at].log_id) else { return false };
    let id = chronik_wal::LogId { term: term_of(&last), leader: 0, index: last.index };
    if group.log().save_committed(id).is_err() {
        // The WAL has failed, or no longer has the group. Waking finds that too, and ends the group.
        group.leave_steady_state();
        return false;
    }
    group.machine.apply_all(state.uncommitted.drain(..count));
    true
}
