//! Share sessions: the partitions that each member of a share group fetches from this node.
//!
//! A session is found by group and member from any connection, and ends with the connection that opened it. The member's
//! records are then released. A member that opens another session keeps its records.
//!
//! Must never: release records because a connection has ended whose session was replaced.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::{Arc, Weak},
    time::Duration,
};

use chronik_limits::{self as limits, Usage};
use kafka_protocol::error::ResponseError;
use parking_lot::Mutex;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use crate::{
    backend::{Failure, ShareApi, ShareMember},
    budget::{Account, ELEMENT_BYTES, Share},
};

/// The epoch of the request that opens a session.
pub(crate) const OPEN: i32 = 0;
/// The epoch of the request that closes it.
pub(crate) const CLOSE: i32 = -1;
/// The approximate size of a session without its partitions, in bytes.
const SESSION_BYTES: usize = 1_000;

/// The shortest wait of a fetch whose member holds records.
const MIN_HOLDER_WAIT: Duration = Duration::from_millis(10);

/// A topic id and a partition.
pub(crate) type PartitionId = (Uuid, i32);

/// The share sessions of a node.
#[derive(Debug)]
pub struct ShareSessions {
    limit: usize,
    by_member: Mutex<HashMap<ShareMember, Arc<ShareSession>>>,
}

/// The sessions that one connection has opened.
#[derive(Debug, Default)]
pub(crate) struct OpenedSessions(Mutex<Vec<Weak<ShareSession>>>);

#[derive(Debug)]
pub(crate) struct ShareSession {
    pub(crate) member: ShareMember,
    /// Cancelled when the session is closed or replaced.
    pub(crate) ended: CancellationToken,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// The epoch of the last request.
    epoch: i32,
    /// How many fetches there were.
    fetches: usize,
    partitions: BTreeMap<PartitionId, Slot>,
    /// The delivered offsets minus the acknowledged ones, and the time of the last delivery.
    unacknowledged: u64,
    delivered_at: Option<Instant>,
    memory: Share,
}

#[derive(Debug, Clone, Copy, Default)]
struct Slot {
    /// A forgotten partition keeps its slot if the member may still hold records in it.
    is_fetched: bool,
    has_acquired: bool,
    /// Whether the last response that had the partition had no error for it.
    is_reported: bool,
}

impl ShareSessions {
    /// Creates a table for at most `limit` sessions (`group.share.max.share.sessions`).
    pub fn new(limit: usize) -> Self {
        Self { limit, by_member: Mutex::default() }
    }

    /// The usage of the limit on sessions.
    pub fn limit_usage(&self) -> Usage {
        limits::SHARE_SESSIONS.usage(self.by_member.lock().len(), self.limit)
    }

    /// Opens a session, in place of the member's earlier one.
    pub(crate) fn open(
        &self,
        member: ShareMember,
        owner: &OpenedSessions,
    ) -> Result<Arc<ShareSession>, Failure> {
        let mut all = self.by_member.lock();
        let mut state = State::default();
        if let Some(old) = all.get(&member) {
            old.ended.cancel();
            let old = old.state.lock();
            let used = old.partitions.iter().filter(|(_, slot)| slot.has_acquired);
            state.partitions =
                used.map(|(id, _)| (*id, Slot { has_acquired: true, ..Slot::default() })).collect();
        } else if all.len() >= self.limit {
            let message = format!(
                "this broker has {} share sessions; broker.group_share_max_share_sessions sets the limit",
                self.limit
            );
            return Err(Failure::new(ResponseError::ShareSessionLimitReached, message));
        }
        let session = Arc::new(ShareSession {
            member: member.clone(),
            ended: CancellationToken::new(),
            state: Mutex::new(state),
        });
        all.insert(member, Arc::clone(&session));
        drop(all);
        let mut opened = owner.0.lock();
        opened.retain(|session| session.strong_count() > 0);
        opened.push(Arc::downgrade(&session));
        Ok(session)
    }

    /// Returns the member's session, if `epoch` is its next one or [`CLOSE`].
    pub(crate) fn resume(&self, member: &ShareMember, epoch: i32) -> Result<Arc<ShareSession>, Failure> {
        if epoch == OPEN {
            return Err(ResponseError::InvalidShareSessionEpoch.into());
        }
        let session =
            self.by_member.lock().get(member).cloned().ok_or(ResponseError::ShareSessionNotFound)?;
        if epoch != CLOSE {
            let mut state = session.state.lock();
            if epoch != state.epoch.checked_add(1).unwrap_or(1) {
                return Err(ResponseError::InvalidShareSessionEpoch.into());
            }
            state.epoch = epoch;
        }
        Ok(session)
    }

    /// Ends a session and releases the member's records, unless the member has a newer session. May be repeated.
    pub(crate) fn close(&self, node: &impl ShareApi, session: &Arc<ShareSession>) {
        // Held during the release, so that a new session cannot acquire records before it.
        let mut all = self.by_member.lock();
        if all.get(&session.member).is_none_or(|current| Arc::ptr_eq(current, session)) {
            all.remove(&session.member);
            session.ended.cancel();
            let partitions: Vec<_> = session.state.lock().partitions.keys().copied().collect();
            node.release(&session.member, &partitions);
        }
    }

    /// Closes the sessions of a connection that has ended.
    pub(crate) fn close_all(&self, node: &impl ShareApi, owner: &OpenedSessions) {
        let opened = std::mem::take(&mut *owner.0.lock());
        for session in opened.iter().filter_map(Weak::upgrade) {
            self.close(node, &session);
        }
    }
}

impl ShareSession {
    /// Adds and forgets partitions. If that exceeds the node's memory for sessions, the caller must close the session.
    pub(crate) fn update(
        &self,
        added: impl Iterator<Item = PartitionId>,
        forgotten: impl Iterator<Item = PartitionId>,
        account: &Account,
    ) -> Result<(), Failure> {
        let State { partitions, memory, .. } = &mut *self.state.lock();
        for id in added {
            partitions.entry(id).or_default().is_fetched = true;
        }
        for id in forgotten {
            if partitions.remove(&id).is_some_and(|slot| slot.has_acquired) {
                partitions.insert(id, Slot { has_acquired: true, ..Slot::default() });
            }
        }
        let needed = SESSION_BYTES + self.member.group.len() + partitions.len() * ELEMENT_BYTES;
        memory.add(account.session_memory(needed.saturating_sub(memory.amount())));
        memory.keep(needed);
        if memory.amount() < needed {
            let message = "this broker's memory for sessions is used up; use fewer consumers or partitions";
            return Err(Failure::new(ResponseError::ShareSessionLimitReached, message));
        }
        Ok(())
    }

    /// The topics that the member fetches.
    pub(crate) fn topics(&self) -> BTreeSet<Uuid> {
        self.state.lock().partitions.iter().filter(|(_, slot)| slot.is_fetched).map(|(id, _)| id.0).collect()
    }

    /// Returns the partitions of the next fetch. They take turns at the front, so that none starves.
    pub(crate) fn next_fetch(&self) -> Vec<PartitionId> {
        let mut state = self.state.lock();
        let mut fetched: Vec<_> =
            state.partitions.iter().filter(|(_, slot)| slot.is_fetched).map(|(id, _)| *id).collect();
        let front = state.fetches.checked_rem(fetched.len()).unwrap_or(0);
        fetched.rotate_left(front);
        state.fetches = state.fetches.wrapping_add(1);
        fetched
    }

    /// Notes that a response delivers so many offsets.
    pub(crate) fn note_delivered(&self, offsets: u64) {
        let mut state = self.state.lock();
        state.unacknowledged = state.unacknowledged.saturating_add(offsets);
        state.delivered_at = Some(Instant::now());
    }

    /// Notes that a request acknowledges so many offsets.
    pub(crate) fn note_acknowledged(&self, offsets: u64) {
        let mut state = self.state.lock();
        state.unacknowledged = state.unacknowledged.saturating_sub(offsets);
    }

    /// How long a fetch may wait. A client that fetches ahead sends no acknowledgement until that fetch returns, and its
    /// records meanwhile keep the window from moving for the whole group. The wait doubles while it holds them.
    pub(crate) fn limit_wait(&self, requested: Duration) -> Duration {
        let state = self.state.lock();
        let held_since = state.delivered_at.filter(|_| state.unacknowledged > 0);
        held_since.map_or(requested, |since| requested.min(since.elapsed().max(MIN_HOLDER_WAIT)))
    }

    /// Notes the result of a fetch in a partition. Returns whether the response must contain the partition.
    pub(crate) fn note_result(&self, id: PartitionId, has_records: bool, has_error: bool) -> bool {
        let mut state = self.state.lock();
        let was_reported = state
            .partitions
            .get_mut(&id)
            .is_some_and(|slot| std::mem::replace(&mut slot.is_reported, !has_error));
        if has_records {
            state.partitions.entry(id).or_default().has_acquired = true;
        }
        has_records || has_error || !was_reported
    }
}
