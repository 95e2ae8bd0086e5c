//! The interface of the [`Core`](super::Core): what it reads, the events that it handles, and its actions.
//!
//! Entries appear only as ids. Their bodies stay with the caller.

use smallvec::SmallVec;
use tokio::time::Instant;

use super::membership::Members;
use super::progress::Replication;
use crate::types::RaftNodeId;

/// Identifies an entry in all logs of a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct EntryId {
    pub(crate) term: u64,
    pub(crate) index: u64,
}

/// A replica's vote.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Vote {
    pub(crate) term: u64,
    pub(crate) leader: RaftNodeId,
    /// Whether a majority is known to have cast the same vote.
    pub(crate) committed: bool,
}

/// Counts a replica's stays in the steady state. A late event of one period has no effect on the next.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Period(pub(super) u64);

/// The state that the core shares with openraft and the liveness driver. Every method only reads memory.
pub(crate) trait View {
    fn vote(&self) -> Option<Vote>;
    /// The last entry of the log, which may not be durable yet.
    fn last(&self) -> Option<EntryId>;
    /// `None` if the log ends before `index`, or has been purged beyond it.
    fn id_at(&self, index: u64) -> Option<EntryId>;
    /// Whether the log is on this node's disk up to `index`.
    fn is_durable(&self, index: u64) -> bool;
    fn applied(&self) -> Option<EntryId>;
    fn members(&self) -> Members;
    /// The newest known term, if this replica has won it since it was started.
    fn elected(&self) -> Option<u64>;
    /// Whether this replica was elected in `term` and has not stepped down.
    fn leads(&self, term: u64) -> bool;
    /// Whether the control streams to the replica's node work.
    fn is_reachable(&self, replica: RaftNodeId) -> bool;
    /// Whether the replica is *available*: it is reachable, and neither its disk nor its bulk stream has a fault.
    fn is_available(&self, replica: RaftNodeId) -> bool;

    /// Whether every entry of the log is applied, and so committed.
    fn has_applied_all(&self) -> bool {
        self.last().is_some_and(|last| self.applied() == Some(last))
    }
}

/// An entry in a leader's message.
pub(crate) trait LogEntry {
    fn id(&self) -> EntryId;
    /// False for a membership entry and for a leader's first entry.
    fn is_command(&self) -> bool;
}

/// An incoming `Append`. Its entries must be consecutive, and must follow `prev`.
pub(crate) struct Append<'a, E> {
    pub(crate) vote: Vote,
    pub(crate) prev: Option<EntryId>,
    pub(crate) entries: &'a [E],
    pub(crate) commit: Option<u64>,
}

/// An outgoing `Append`, with the entries after `prev` up to the index `last`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Request {
    pub(crate) to: RaftNodeId,
    pub(crate) term: u64,
    pub(crate) prev: EntryId,
    pub(crate) last: u64,
    pub(crate) commit: u64,
}

/// What became of a [`Request`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Outcome {
    /// The follower's disk has the log up to the end of the request, which was `sent` at that time.
    Accepted { sent: Option<Instant> },
    /// The follower has a later vote, a conflicting log or a full disk.
    Rejected,
    /// The request or its response was lost.
    Lost,
    /// The request was not sent, because the stream's byte budget is used up.
    Congested,
}

/// The entries that a follower has not been sent: those `after` an index.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Backlog {
    pub(crate) to: RaftNodeId,
    pub(crate) after: u64,
}

/// The phase that is to follow an instance of openraft.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Successor {
    Quiesced,
    /// On a leader, every available follower must have the log up to the index `matched`.
    Steady {
        matched: u64,
    },
}

/// An input of the core.
pub(crate) enum Event<'a, E> {
    /// A command is proposed for this term.
    Propose { term: u64 },
    /// A leader's message has arrived.
    Append(Append<'a, E>),
    /// Something that was started in this period of the steady state has completed.
    Completed(Period, Completion),
    /// A steady leader is to check the selected followers.
    Heartbeat(&'a (dyn Fn(RaftNodeId) -> bool + Sync)),
    /// A quiesced leader is to check its reachable followers.
    Probe,
    /// The result of [`Action::Probe`].
    Probed(Request, Outcome),
    /// Something needs openraft.
    Wake,
    /// The instance seems unneeded. If it leads, it reports its followers' progress.
    Stop(Successor, Option<Replication>),
    /// The result of [`Change::FlushLog`].
    LogFlushed,
    /// The result of [`Change::StartInstance`], or of [`Change::StopInstance`] if a caller holds the instance.
    InstanceRuns,
    /// The result of [`Change::StopInstance`]: openraft no longer writes or applies anything.
    InstanceStopped,
    /// The result of [`Change::LoadUnapplied`].
    Loaded { entries: u64, has_membership: bool },
    /// The replica ends permanently.
    End,
}

/// The result of an action of the steady state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Completion {
    /// The leader's disk has the log up to this index.
    Flushed(u64),
    /// The WAL has failed an append, a flush or a commit. The rest of that step's actions were dropped.
    StorageFailed,
    Response(Request, Outcome),
    /// This many entries were read; 0 if they are purged or unreadable.
    BacklogRead(Backlog, u64),
    /// No entry has carried the commit index in time.
    NotificationDue,
    /// Nothing has been appended for a while.
    Idle,
}

/// An output of the core. The caller executes the actions of a step in order, and steps nothing in between
/// but their own failures.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Action {
    /// Only openraft can handle the event: wake the replica, and pass it on.
    Delegate,
    /// A period of the steady state has begun. Report [`Completion::Idle`] whenever that is true.
    BeginPeriod,
    /// Append the proposal with this id, and report [`Completion::Flushed`].
    AppendProposal(EntryId),
    /// Append the message's entries except the first `skip`. Acknowledge it when the whole log is durable.
    AppendReceived { skip: usize },
    /// Acknowledge the message now.
    Acknowledge,
    /// Apply the entries up to this index, and respond to their proposers.
    Commit(u64),
    /// Send the request on the bulk stream, and report [`Completion::Response`].
    Replicate(Request),
    /// Send the request on the control stream, and report [`Completion::Response`] if it went out.
    Heartbeat(Request),
    /// Send the request on the control stream, and report [`Event::Probed`] if there is a response.
    Probe(Request),
    /// Read some of the backlog when the stream has capacity, and report [`Completion::BacklogRead`].
    ReadBacklog(Backlog),
    /// Report [`Completion::NotificationDue`] after a delay.
    ScheduleNotification,
    /// Wake the replica soon, if it then still [needs openraft](super::Core::needs_openraft).
    ScheduleWake,
    /// Take the next step of a change of phase.
    Change(Change),
}

/// A step of a change of phase. At most one is in flight.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Change {
    /// Wait until the whole log is on this node's disk.
    FlushLog,
    StartInstance,
    StopInstance,
    /// Read the entries that are not applied into memory.
    LoadUnapplied,
}

/// The actions of one step. A proposal to seven followers needs no allocation.
pub(crate) type Actions = SmallVec<Action, 8>;
