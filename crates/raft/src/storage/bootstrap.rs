//! Group bootstrap: the membership entry that begins a log, and the one written after a majority is lost.
//!
//! Every initial voter of a new group writes the same entry at index 0 in term 0, as openraft's `initialize`
//! would. Unlike that call, it does not become a candidate: three candidates split the vote, and a topic with
//! thousands of partitions would hold all its elections at once. The entry counts as committed from the
//! start, because every log of the group begins with it and no leader can replace it. The replica can
//! therefore stay quiesced until its turn to campaign. If the node crashes before the entry is durable, the
//! next start writes it.
//!
//! A group is *re-bootstrapped* after a majority of its members is permanently lost: one surviving replica
//! continues alone with its log. This must be requested explicitly, because entries that only the lost
//! members acknowledged are lost. If those members return, their messages are ignored: the survivor has a new
//! Raft id, and every message names the replica that it is meant for.
//!
//! Durability order: first a vote in a term that has had no leader; then, after the last entry, a membership
//! entry with this replica as the only member; last, the mark that the log belongs to this replica. If the
//! node crashes before the mark, the next start repeats the bootstrap, which is harmless. Once the replica
//! has elected itself, the membership entry and all earlier entries are committed.

use std::collections::BTreeSet;
use std::io;

use chronik_wal::{GroupLog, Vote};

use super::log::{durable, to_io};
use crate::codec::entry_to_wal;
use crate::types::{Entry, EntryPayload, METADATA_GROUP, Membership, RaftNodeId, log_id};

/// The least distance of the new term from every term that the log knows of. The lost members may have had
/// leaders in later terms, and two leaders in one term would make two different logs look alike.
const TERM_GAP: u64 = 1_000;

/// The term in which a log of term `known` is re-bootstrapped. The gap grows with the term, so that a group
/// reaches any term in few [skips](skip_limit).
fn rebootstrap_term(known: u64) -> u64 {
    known + TERM_GAP + known / 8
}

/// The greatest term that a group may skip to while a member is in term `known`. That member may be the only
/// survivor. The rest of the gap is left for ordinary elections.
pub(crate) fn skip_limit(known: u64) -> u64 {
    rebootstrap_term(known) - TERM_GAP / 2
}

/// Begins an empty log with the group's first voters. The entry is durable on return.
pub(crate) async fn bootstrap(log: &GroupLog, founders: &[RaftNodeId]) -> io::Result<()> {
    let entry = entry_to_wal(Entry { log_id: log_id(0, 0), payload: voters(founders) }, 0);
    let id = entry.id;
    durable(|done| log.append(vec![entry], done)).await?;
    // The metadata group never quiesces, and applies nothing before it has a leader.
    if log.id() == METADATA_GROUP { Ok(()) } else { log.save_committed(id).map_err(to_io) }
}

/// Makes this replica the only member of the log's group. The change is durable on return.
pub(crate) async fn rebootstrap(log: &GroupLog, me: RaftNodeId) -> io::Result<()> {
    let log_id = log_id(begin_rebootstrap_term(log, me).await?, log.state().next_index());
    let entry = entry_to_wal(Entry { log_id, payload: voters(&[me]) }, me.raw());
    durable(|done| log.append(vec![entry], done)).await
}

/// Votes for this replica in a term that has had no leader. Returns the term once the vote is durable.
pub(super) async fn begin_rebootstrap_term(log: &GroupLog, me: RaftNodeId) -> io::Result<u64> {
    let state = log.state();
    let known = state.vote.map_or(0, |vote| vote.term).max(state.last.map_or(0, |last| last.term));
    let term = rebootstrap_term(known);
    durable(|done| log.save_vote(Vote { term, leader: me.raw(), committed: false }, done)).await?;
    Ok(term)
}

fn voters(replicas: &[RaftNodeId]) -> EntryPayload {
    EntryPayload::Membership(membership(replicas))
}

pub(super) fn membership(voters: &[RaftNodeId]) -> Membership {
    let ids: BTreeSet<u64> = voters.iter().map(|replica| replica.raw()).collect();
    Membership::new_with_defaults(vec![ids], [])
}
