//! Operations on the log of a replica that does not run, to recover from a disk snapshot or a lost majority.
//!
//! Must never: give a new replica an entry that was not committed, unless it is the group's only member.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use chronik_util::clock::system_ms;
use chronik_wal::{GroupLog, Vote};
use prost::Message;

use super::bootstrap::{begin_rebootstrap_term, membership};
use super::dirty::DirtySet;
use super::log::{durable, durable_blocking, to_io};
use super::machine::{Machine, StateMachine};
use crate::codec::{decode_checkpoint, encode_state, entry_from_wal, id_from_wal, invalid};
use crate::types::{RaftNodeId, StoredMembership, term_of};
use crate::wire;

/// How many bytes of a log are read at once.
const READ_BYTES: usize = 4 << 20;

/// The state of a group after the last entry of a log.
#[derive(Debug)]
pub struct LogEnd {
    /// The term and index of that entry.
    pub last: (u64, u64),
    /// The voters: one set, or two during a change of members.
    pub voter_sets: Vec<Vec<RaftNodeId>>,
}

/// Applies the checkpoint and all later entries to `app`, whether or not they are committed. Reads the disk, and
/// writes nothing.
pub fn replay(log: &GroupLog, checkpoint: Option<&Bytes>, app: Arc<dyn StateMachine>) -> io::Result<LogEnd> {
    let checkpoint = checkpoint.map(|bytes| decode_checkpoint(bytes)).transpose()?;
    let dirty = Arc::<DirtySet>::default().flag(log.id());
    let (machine, _) = Machine::open(RaftNodeId::from_raw(0), app, log.clone(), checkpoint, dirty)?;
    let (next, end) = (|| machine.applied().map_or(0, |index| index + 1), log.state().next_index());
    while next() < end {
        let first = next();
        let entries = log.read(first..end, READ_BYTES).map_err(to_io)?.into_iter().map(entry_from_wal);
        machine.apply_all(entries.collect::<io::Result<Vec<_>>>()?.into_iter());
        if next() == first {
            return Err(invalid(format!("entry {first} cannot be applied")));
        }
    }
    let last = machine.applied_id().ok_or_else(|| invalid("the log is empty"))?;
    let members = machine.membership();
    let sets = members.membership().get_joint_config().iter();
    let voter_sets = sets.map(|set| set.iter().copied().map(RaftNodeId::from_raw).collect()).collect();
    Ok(LogEnd { last: (term_of(&last), last.index), voter_sets })
}

/// Re-bootstraps the group with `me` as its only member, and replaces the log by a snapshot with this `state`. Returns
/// the new checkpoint once it is durable. After a crash, [`replay`] yields either the old state or the new one.
pub async fn replace_log(log: &GroupLog, me: RaftNodeId, state: Bytes) -> io::Result<Bytes> {
    let (term, before) = (begin_rebootstrap_term(log, me).await?, log.state());
    let last = chronik_wal::LogId { term, leader: me.raw(), index: before.next_index() };
    let members = StoredMembership::new(Some(id_from_wal(last)), membership(&[me]));
    let base = encode_state(Some(&id_from_wal(last)), &members, state);
    let base = wire::Snapshot { end: before.end, taken_at_ms: system_ms(), ..base };
    let checkpoint = wire::Snapshot { base: Some(Box::new(base.clone())), replica: me.raw(), ..base };
    let checkpoint = Bytes::from(checkpoint.encode_to_vec());
    durable(|done| log.save_app_state(checkpoint.clone(), done)).await?;
    durable_blocking(log, move |log, done| log.purge(last, before.end, done)).await?;
    Ok(checkpoint)
}

/// The index of the last entry that the log has and knows to be committed. `None` also while it installs a snapshot.
pub(crate) fn committed_index(log: &GroupLog, checkpoint: &wire::Snapshot) -> Option<u64> {
    let (state, index) = (log.state(), |snapshot: &wire::Snapshot| snapshot.last.map(|id| id.index));
    let last = state.last.filter(|_| !log.is_quarantined())?.index;
    let base = checkpoint.base.as_deref().and_then(index);
    let applied = index(checkpoint).filter(|applied| *applied <= last);
    let committed = state.committed.map(|id| id.index.min(last));
    committed.max(applied).max(base).filter(|index| *index <= last)
}

/// Discards the entries after `index`, and forgets the leader. Durable on return.
pub(crate) async fn keep_prefix(log: &GroupLog, index: u64) -> io::Result<()> {
    durable_blocking(log, move |log, done| log.truncate_after(Some(index), done)).await?;
    let Some(vote) = log.state().vote else { return Ok(()) };
    durable(|done| log.save_vote(Vote { committed: false, ..vote }, done)).await
}
