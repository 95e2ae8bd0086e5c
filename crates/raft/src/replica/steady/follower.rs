//! A follower in the steady state. It accepts what its leader adds to the end of its log, and what it has already.
//!
//! Must never: report success before everything that the message names is on this node's disk, or apply an entry that
//! the message does not prove to be the leader's.

use std::io;
use std::sync::Arc;

use openraft::raft::AppendEntriesRequest;
use tokio::sync::oneshot;

use super::commit;
use crate::codec::{id_to_wire, vote_of};
use crate::replica::group::Group;
use crate::storage::flushes::Flushed;
use crate::types::{Entry, EntryPayload, LogId, TypeConfig, term_of};

/// An accepted message. It waits for this flush, if for any.
pub(crate) struct Accepted(Option<oneshot::Receiver<io::Result<()>>>);

impl Accepted {
    /// Waits until this node's disk has the log up to the end of the message.
    pub(crate) async fn durable(self) -> io::Result<()> {
        let Some(flushed) = self.0 else { return Ok(()) };
        flushed.await.map_err(|_| io::Error::other("the WAL was closed"))?
    }
}

impl Group {
    /// Accepts the message without openraft; `None` if that is not possible, and nothing has changed. Its entries must be
    /// consecutive, and must follow the entry that it names as the previous one.
    pub(crate) fn accept_in_steady_state(
        self: &Arc<Self>,
        message: &AppendEntriesRequest<TypeConfig>,
    ) -> Option<Accepted> {
        let steady = if message.entries.is_empty() { self.steady() } else { self.steady_or_begin() }?;
        let mut state = steady.lock().filter(|state| state.leading.is_none())?;
        if message.vote != vote_of(steady.term, steady.leader.raw(), true) {
            return None;
        }
        let last = state.last;
        let has = |id: &LogId| *id == last || (id.index < last.index && self.has_entry(id_to_wire(id)));
        let held = message.entries.iter().take_while(|entry| has(&entry.log_id)).count();
        let new = &message.entries[held..];
        let is_command = |entry: &Entry| {
            matches!(entry.payload, EntryPayload::Normal(_)) && term_of(&entry.log_id) == steady.term
        };
        if !message.prev_log_id.as_ref().is_none_or(has)
            || new.first().is_some_and(|first| first.log_id.index != last.index + 1)
            || !new.iter().all(is_command)
        {
            return None;
        }
        let matched = message.entries.last().map(|entry| entry.log_id).or(message.prev_log_id);
        let Some(matched) = matched.map(|id| id.index) else { return Some(Accepted(None)) };
        let mut flushed = None;
        if !new.is_empty() || !self.log().is_durable(matched) {
            let (sender, receiver) = oneshot::channel();
            steady.append(self, &mut state, new, Flushed::Follower(sender)).ok()?;
            flushed = Some(receiver);
        }
        if let Some(committed) = message.leader_commit {
            // Later entries of this log may be those of an earlier leader.
            commit(self, &mut state, committed.index.min(matched));
        }
        Some(Accepted(flushed))
    }
}
