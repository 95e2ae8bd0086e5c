//! Applies committed entries: connects openraft's state machine trait with a [`StateMachine`].
//!
//! The state of a group (its position, membership and the application's own state) is kept consistent under one
//! lock, so that a WAL checkpoint taken at any moment is a state that the group really had.
//!
//! A snapshot is the state at the purge point, called the *base*. A follower whose log ends before the purge point receives the
//! base and then the log, so that it has every record that is retained. The base is part of each stored state. It is made
//! durable before the log is purged up to it ([`Machine::rebase`]), and before an installed snapshot counts as applied.
//!
//! Must never: apply an entry twice or out of order, or drop the response to a proposal.

use std::collections::BTreeSet;
use std::io;
use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use chronik_util::clock::system_ms;
use chronik_util::invariant;
use futures::future::BoxFuture;
use futures::{Stream, TryStreamExt};
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::{OptionalSend, RaftLogReader, RaftSnapshotBuilder};
use parking_lot::{Mutex, RwLock};
use prost::Message;
use tokio::sync::oneshot;
use tokio_util::sync::DropGuard;

use super::dirty::DirtyFlag;
use super::log::{durable, to_io};
use super::reader::LogReader;
use super::responders::Responders;
use crate::codec::{decode_checkpoint, decode_state, encode_state, id_from_wal, id_from_wire, invalid};
use crate::types::{
    Command, Entry, EntryPayload, LogId, METADATA_GROUP, RaftNodeId, Reply, Snapshot, SnapshotMeta,
    StoredMembership, TypeConfig, term_of,
};
use crate::wire;
use chronik_wal::GroupLog;

/// A committed entry as the application sees it.
#[derive(Debug)]
pub struct Applied<'a> {
    /// The entry's index in the group's Raft log.
    pub index: u64,
    /// The term in which the entry was proposed.
    pub term: u64,
    /// The content of the entry.
    pub payload: Payload<'a>,
}

/// The content of a committed entry.
#[derive(Debug)]
pub enum Payload<'a> {
    /// Nothing: a new leader's first entry.
    Blank,
    /// A change of the group's members.
    Membership,
    /// A command of the application.
    Data(&'a Command),
}

/// The application's part of a Raft group: it turns committed entries into its state.
///
/// Calls come one at a time, in log order. All methods must be quick and must not block.
pub trait StateMachine: Send + Sync + 'static {
    /// Applies one entry and returns the response to its proposer. `None` means that the application can
    /// apply neither this entry nor any later one, and that its state stays as it is. The replica still keeps
    /// the log and votes, and a newer version of the program may be able to apply the entry.
    fn apply(&self, entry: &Applied<'_>) -> Option<Reply>;
    /// Called after a run of entries was applied, to wake the tasks that wait for them.
    fn settled(&self) {}
    /// Encodes the state after the last applied entry.
    fn encode(&self) -> Bytes;
    /// The number of records up to the last applied entry, which is the base offset of the next record.
    fn end_offset(&self) -> u64;
    /// Resets the application to its state before the first entry.
    fn reset(&self);
    /// Replaces the state with one that [`StateMachine::encode`] has returned.
    fn restore(&self, state: &[u8]) -> io::Result<()>;
    /// Called on the leader before it offers the leadership to one of `targets`. The offer waits for the future, while
    /// proposals continue. Its output is dropped when the transfer has succeeded or failed.
    fn prepare_transfer(&self, _targets: &[RaftNodeId]) -> Option<BoxFuture<'static, Box<dyn Send>>> {
        None
    }
}

#[derive(Default)]
struct Position {
    last: Option<LogId>,
    membership: StoredMembership,
    /// The state at the purge point, once there is one.
    base: Option<Box<wire::Snapshot>>,
    responders: Responders,
}

/// The learners by the last applied membership entry. Replication to them is throttled.
pub(crate) type Learners = Arc<RwLock<BTreeSet<u64>>>;

/// openraft's handle of a group's state machine.
#[derive(Clone)]
pub(crate) struct Machine {
    me: u64,
    position: Arc<Mutex<Position>>,
    learners: Learners,
    log: GroupLog,
    pub(crate) app: Arc<dyn StateMachine>,
    dirty: Arc<DirtyFlag>,
    /// See [`Machine::with_guard`].
    _guard: Option<Arc<DropGuard>>,
}

impl Machine {
    /// Starts from the state in a WAL checkpoint, or from an empty one.
    ///
    /// A checkpointed state may be ahead of the log: the leader applies an entry as soon as a quorum of other voters has it on
    /// disk, possibly before its own disk has it. Such a state is dropped, and rebuilt from the base and the log. An installed
    /// snapshot is the exception: it equals its base, and may be ahead because the log continues after it.
    ///
    /// Also returns whether a state was dropped. If so, the caller must save the present state in place of the
    /// checkpoint ([`Machine::claim_log`]) before the log grows past the dropped one: if the other replicas are lost,
    /// the log may continue with different entries.
    pub(crate) fn open(
        me: RaftNodeId,
        app: Arc<dyn StateMachine>,
        log: GroupLog,
        checkpoint: Option<wire::Snapshot>,
        dirty: Arc<DirtyFlag>,
    ) -> io::Result<(Self, bool)> {
        let (position, learners) = (Arc::default(), Learners::default());
        let machine = Self { me: me.raw(), position, learners, log, app, dirty, _guard: None };
        machine.app.reset();
        let Some(mut state) = checkpoint else { return Ok((machine, false)) };
        let base = state.base.take();
        let end = machine.log.state().last.map(|id| id.index);
        let index = |s: &wire::Snapshot| s.last.map(|id| id.index);
        if index(&state) <= end || base.as_deref().is_some_and(|b| b.last == state.last) {
            machine.become_state(state, base)?;
            return Ok((machine, false));
        }
        if let Some(base) = base {
            machine.become_state(wire::Snapshot::clone(&base), Some(base))?;
        }
        Ok((machine, true))
    }

    fn become_state(&self, state: wire::Snapshot, base: Option<Box<wire::Snapshot>>) -> io::Result<()> {
        let (last, membership, state) = decode_state(state)?;
        let mut position = self.position.lock();
        self.app.restore(&state)?;
        self.note_learners(&membership);
        *position = Position { last, membership, base, responders: Responders::default() };
        Ok(())
    }

    /// Returns a handle for openraft. `guard` is dropped when openraft can no longer apply anything through it.
    pub(crate) fn with_guard(&self, guard: DropGuard) -> Self {
        Self { _guard: Some(Arc::new(guard)), ..self.clone() }
    }

    /// Returns a receiver for the response to the last entry of the log, which must not have been applied.
    pub(crate) fn response_to(&self, entry: LogId) -> oneshot::Receiver<Reply> {
        self.position.lock().responders.add(entry)
    }

    /// Closes the receivers for the entries after the index `last`, which will not be applied here.
    pub(crate) fn fail_responses_after(&self, last: Option<u64>) {
        self.position.lock().responders.truncate_after(last);
    }

    /// Applies committed entries. They must follow the last applied one.
    pub(crate) fn apply_all(&self, entries: impl Iterator<Item = Entry>) {
        for entry in entries {
            self.apply_one(entry.log_id, &entry.payload);
        }
        self.dirty.raise();
        self.app.settled();
    }

    fn note_learners(&self, membership: &StoredMembership) {
        *self.learners.write() = membership.membership().learner_ids().collect();
    }

    /// The members that do not vote.
    pub(crate) fn learners(&self) -> Learners {
        self.learners.clone()
    }

    /// The state for a WAL checkpoint.
    pub(crate) fn checkpoint(&self) -> Bytes {
        self.encode(&self.position.lock()).encode_to_vec().into()
    }

    fn encode(&self, position: &Position) -> wire::Snapshot {
        let state = encode_state(position.last.as_ref(), &position.membership, self.app.encode());
        let (end, base) = (self.app.end_offset(), position.base.clone());
        wire::Snapshot { end, base, replica: self.me, taken_at_ms: system_ms(), ..state }
    }

    /// Saves the present state in the WAL, together with this replica's id as the owner of the log. Durable on return.
    pub(crate) async fn claim_log(&self) -> io::Result<()> {
        durable(|done| self.log.save_app_state(self.checkpoint(), done)).await
    }

    /// The index of the last entry applied.
    pub(crate) fn applied(&self) -> Option<u64> {
        self.applied_id().map(|id| id.index)
    }

    /// The id of the last entry applied.
    pub(crate) fn applied_id(&self) -> Option<LogId> {
        self.position.lock().last
    }

    /// The members by the last membership entry applied.
    pub(crate) fn membership(&self) -> StoredMembership {
        self.position.lock().membership.clone()
    }

    /// Says that the group has changed.
    pub(crate) fn dirty(&self) -> &Arc<DirtyFlag> {
        &self.dirty
    }

    /// Applies the entries after the state, if the whole log is known to be committed. Such a group can
    /// begin quiesced. Any other is left to openraft.
    pub(crate) async fn replay_if_committed(&self) -> io::Result<()> {
        let (state, next) = (self.log.state(), self.applied().map_or(0, |index| index + 1));
        let is_committed = state.committed.map(id_from_wal) == state.last.map(id_from_wal);
        if !is_committed || next < state.first_index() {
            return Ok(());
        }
        let mut reader = LogReader::new(self.log.clone(), Arc::default());
        let mut entries = pin!(reader.entries_stream(next..state.next_index()).await);
        while let Some(entry) = entries.try_next().await? {
            self.apply_one(entry.log_id, &entry.payload);
        }
        Ok(())
    }

    /// Returns the checkpoint of the state after the entry at `index`, which must have been applied. It is computed by applying the
    /// log from the base on to `scratch`.
    pub(crate) async fn checkpoint_at(
        &self,
        index: u64,
        scratch: Arc<dyn StateMachine>,
    ) -> io::Result<Bytes> {
        let copy =
            Self { position: Arc::default(), learners: Learners::default(), app: scratch, ..self.clone() };
        let base = self.position.lock().base.clone();
        if let Some(base) = base {
            copy.become_state(*base, None)?;
        }
        let mut reader = LogReader::new(self.log.clone(), Arc::default());
        let next = copy.applied().map_or(0, |applied| applied + 1);
        let mut entries = pin!(reader.entries_stream(next..(index + 1).max(next)).await);
        while let Some(entry) = entries.try_next().await? {
            if entry.log_id.index != copy.applied().map_or(0, |applied| applied + 1) {
                return Err(invalid(format!("the entry before {} cannot be applied", entry.log_id.index)));
            }
            copy.apply_one(entry.log_id, &entry.payload);
            tokio::task::coop::consume_budget().await;
        }
        Ok(copy.checkpoint())
    }

    /// The last entry of the base, if there is a base.
    pub(crate) fn base(&self) -> Option<LogId> {
        id_from_wire(self.position.lock().base.as_deref()?.last)
    }

    /// The size of the encoded base in bytes, if there is a base.
    pub(crate) fn base_bytes(&self) -> Option<u64> {
        self.position.lock().base.as_deref().map(|base| base.encoded_len() as u64)
    }

    /// When the base's state was encoded, in milliseconds since 1970, if there is a base that has this time.
    pub(crate) fn base_taken_at_ms(&self) -> Option<i64> {
        self.position.lock().base.as_deref().map(|base| base.taken_at_ms).filter(|at| *at > 0)
    }

    /// The number of records up to the base, if the base is at `upto`.
    pub(crate) fn end_at(&self, upto: &LogId) -> Option<u64> {
        let position = self.position.lock();
        let base = position.base.as_deref()?;
        (id_from_wire(base.last).as_ref() == Some(upto)).then_some(base.end)
    }

    /// Makes the state in a WAL checkpoint the new base, if it is newer than the present base and its index is at most
    /// `limit`. Returns the index of the new base once it is durable; `None` if the base has not changed.
    pub(crate) async fn rebase(&self, checkpoint: &[u8], limit: u64) -> io::Result<Option<u64>> {
        let mut base = decode_checkpoint(checkpoint)?;
        (base.base, base.replica) = (None, 0);
        let Some(index) = base.last.map(|id| id.index).filter(|index| *index <= limit) else {
            return Ok(None);
        };
        if self.base().is_some_and(|present| present.index >= index) {
            return Ok(None);
        }
        // If the terms differ, the state belongs to a history that ended when a majority was lost.
        let here = self.log.id_at(index).map_err(to_io)?.map(|id| id.term);
        if here != base.last.map(|id| id.term) {
            return Ok(None);
        }
        let state = {
            let mut position = self.position.lock();
            position.base = Some(Box::new(base));
            self.encode(&position)
        };
        durable(|done| self.log.save_app_state(state.encode_to_vec().into(), done)).await?;
        self.dirty.raise();
        Ok(Some(index))
    }

    fn apply_one(&self, log_id: LogId, payload: &EntryPayload) -> Reply {
        let mut position = self.position.lock();
        let carried = match payload {
            EntryPayload::Blank => Payload::Blank,
            EntryPayload::Normal(command) => Payload::Data(command),
            EntryPayload::Membership(_) => Payload::Membership,
        };
        let entry = Applied { index: log_id.index, term: term_of(&log_id), payload: carried };
        let reply = self.app.apply(&entry);
        position.responders.respond(log_id, reply.as_ref().unwrap_or(&Reply::None));
        let Some(reply) = reply else { return Reply::None };
        if let Some(last) = position.last {
            invariant!(
                log_id.index.checked_sub(1) == Some(last.index),
                "group {} applied entry {} after entry {}",
                self.log.id(),
                log_id.index,
                last.index
            );
        }
        if let EntryPayload::Membership(m) = payload {
            position.membership = StoredMembership::new(Some(log_id), m.clone());
            self.note_learners(&position.membership);
        }
        position.last = Some(log_id);
        reply
    }
}

/// Converts the base to openraft's snapshot. The snapshot's data is the whole encoded message.
fn snapshot_of(base: &wire::Snapshot) -> io::Result<Snapshot> {
    let (last_log_id, last_membership, _) = decode_state(base.clone())?;
    Ok(Snapshot {
        meta: SnapshotMeta { last_log_id, last_membership },
        snapshot: base.encode_to_vec().into(),
    })
}

impl RaftStateMachine<TypeConfig> for Machine {
    type SnapshotData = Bytes;
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        let position = self.position.lock();
        Ok((position.last, position.membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + OptionalSend,
    {
        while let Some((entry, responder)) = entries.try_next().await? {
            let reply = self.apply_one(entry.log_id, &entry.payload);
            if let Some(responder) = responder {
                responder.send(reply);
            }
            if self.log.id() == METADATA_GROUP {
                // A command can take milliseconds, and one request proposes hundreds.
                tokio::task::yield_now().await;
            }
        }
        self.dirty.raise();
        self.app.settled();
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    /// Replaces the state with the leader's snapshot. It is durable on return, because openraft purges the log next.
    /// The state in memory changes first: a WAL file that begins in the meantime takes the state from there, and the
    /// state in a newer file takes precedence over what was written before.
    async fn install_snapshot(&mut self, _meta: &SnapshotMeta, snapshot: Bytes) -> io::Result<()> {
        let base = wire::Snapshot::decode(snapshot).map_err(|e| invalid(format!("snapshot: {e}")))?;
        self.become_state(base.clone(), Some(Box::new(base)))?;
        durable(|done| self.log.save_app_state(self.checkpoint(), done)).await?;
        self.app.settled();
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        self.position.lock().base.as_deref().map(snapshot_of).transpose()
    }
}

impl RaftSnapshotBuilder<TypeConfig> for Machine {
    type SnapshotData = Bytes;

    /// Returns the base, which is the only snapshot of a group: see the module's documentation.
    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        match self.position.lock().base.as_deref() {
            Some(base) => snapshot_of(base),
            None => Err(invalid("a snapshot was requested before the log had a purge point")),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use chronik_wal::{Options, Wal};
    use futures::poll;

    use super::*;
    use crate::storage::dirty::DirtySet;

    /// A state machine whose state is a number.
    #[derive(Default)]
    struct Number(AtomicU64);

    impl StateMachine for Number {
        fn apply(&self, _entry: &Applied<'_>) -> Option<Reply> {
            Some(Reply::None)
        }

        fn encode(&self) -> Bytes {
            self.0.load(Ordering::SeqCst).to_string().into()
        }

        fn end_offset(&self) -> u64 {
            0
        }

        fn reset(&self) {
            self.0.store(0, Ordering::SeqCst);
        }

        fn restore(&self, state: &[u8]) -> io::Result<()> {
            let number = std::str::from_utf8(state).ok().and_then(|text| text.parse().ok());
            self.0.store(number.ok_or_else(|| invalid("not a number"))?, Ordering::SeqCst);
            Ok(())
        }
    }

    #[tokio::test]
    async fn a_wal_file_that_begins_while_a_snapshot_is_installed_has_its_state() {
        let dir = tempfile::tempdir().unwrap();
        let (wal, _) = Wal::open(dir.path(), Options::with_file_size(1 << 20)).unwrap();
        let app = Arc::new(Number::default());
        let me = RaftNodeId::new(1, 1);
        let dirty = Arc::<DirtySet>::default().flag(1);
        let mut machine = Machine::open(me, app.clone(), wal.group(1), None, dirty).unwrap().0;
        let last = Some(wire::LogId { term: 3, index: 8 });
        let sent = encode_state(id_from_wire(last).as_ref(), &StoredMembership::default(), "7".into());

        let meta = snapshot_of(&sent).unwrap().meta;
        let mut installing = machine.clone();
        let mut install = Box::pin(installing.install_snapshot(&meta, sent.encode_to_vec().into()));
        let _ = poll!(&mut install);
        let checkpoint = decode_checkpoint(&machine.checkpoint()).unwrap();
        assert_eq!((checkpoint.last, checkpoint.base.unwrap().last), (last, last));
        install.await.unwrap();
        assert_eq!(app.0.load(Ordering::SeqCst), 7);
        assert!(machine.get_current_snapshot().await.unwrap().is_some());
    }
}
