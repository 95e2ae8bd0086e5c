//! The log of the metadata group: the newest metadata, and proposals to change it.
//!
//! Any node may propose: a node that does not lead the group passes the proposal to the one that does.
//!
//! Must never: write a command to the log that a registered broker may not know.

use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use chronik_util::retry::Backoff;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use tracing::error;

use super::calls::{Call, Caller, CodecError, Json, Message, Method, PeerError, write_json};
use super::metadata_state::MetadataState;
use chronik_metadata::{Command, MetadataError, MetadataImage, Outcome};
use chronik_raft::liveness::Liveness;
use chronik_raft::{GroupId, Groups, METADATA_GROUP, ProposeError, RaftNodeId, Reply};
use chronik_wal::Body;

/// Encodes a value as it is written to the log.
pub(super) fn encode(value: &impl Serialize) -> Bytes {
    match serde_json::to_vec(value) {
        Ok(bytes) => bytes.into(),
        Err(e) => {
            error!("cannot encode metadata: {e}");
            Bytes::new()
        }
    }
}

/// Why a proposal has no outcome.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ProposalError {
    /// The metadata rejects the command.
    #[error(transparent)]
    Refused(#[from] MetadataError),
    /// The metadata group had no leader in all this time: nothing was proposed.
    #[error("there was no metadata leader for {0:?}: check that a majority of the nodes is up")]
    NoLeader(Duration),
    /// The command was proposed, and no response came in time. It may still be carried out.
    #[error("the metadata leader did not respond within {0:?}: the change may still be applied")]
    TimedOut(Duration),
}

/// The metadata of the cluster, on this node. Cheap to clone.
#[derive(Clone)]
pub struct MetadataLog {
    state: Arc<MetadataState>,
    groups: Groups,
    liveness: Liveness,
    caller: Caller,
    has_started: Arc<AtomicBool>,
}

/// A command that one node proposes through another, encoded as in the log.
pub struct Proposal(Bytes);

/// The response to a [`Proposal`].
#[derive(Serialize, Deserialize)]
pub enum Proposed {
    /// The command was applied, or rejected.
    Done(Result<Outcome, MetadataError>),
    /// The node does not lead the metadata group: nothing was proposed.
    NotLeader,
}

impl Call for Proposal {
    const METHOD: Method = Method::ProposeMetadata;
    type Reply = Proposed;
    type ReplyCodec = Json;

    fn encode(self) -> Result<Message, CodecError> {
        Ok(Message { header: Bytes::new(), body: vec![self.0] })
    }

    fn decode(message: Message) -> Result<Self, CodecError> {
        message.body.into_iter().next().map(Self).ok_or(CodecError::Invalid("there is no command"))
    }
}

const STALL_CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// How long a request waits at a node that is cut off. The other nodes may be able to serve its client.
const CUT_OFF_PATIENCE: Duration = Duration::from_secs(2);

/// The newest image and its changes are read from the state.
impl Deref for MetadataLog {
    type Target = MetadataState;

    fn deref(&self) -> &MetadataState {
        &self.state
    }
}

impl MetadataLog {
    /// The log of a metadata group that `groups` runs with this state.
    pub fn new(state: Arc<MetadataState>, groups: Groups, liveness: Liveness, caller: Caller) -> Self {
        Self { state, groups, liveness, caller, has_started: Arc::default() }
    }

    /// To be called once the node has read its log at the start: forgets the deletions in that log, which may be old.
    pub fn has_started(&self) {
        self.state.forget_deletions();
        self.has_started.store(true, Ordering::Relaxed);
    }

    /// Returns the broker that leads the metadata group now. Also `None` while this node does not hear a majority of
    /// the voters: a leader that has lost them may not know it yet, and can commit nothing.
    pub fn leader(&self) -> Option<i32> {
        let claimed = self.liveness.leadership(METADATA_GROUP).map(|l| l.leader);
        claimed.filter(|_| self.hears_a_majority())
    }

    /// Whether this node hears a majority of the metadata group's voters. Otherwise it does not learn what changes.
    pub fn hears_a_majority(&self) -> bool {
        self.groups.get(METADATA_GROUP).is_none_or(|group| self.liveness.hears_a_majority(&group))
    }

    /// Whether a majority of the voters, this node included, accepts this node's streams, because their metadata says
    /// that it belongs to the cluster. `false` as long as this node does not know the voters.
    pub fn is_accepted_by_majority(&self) -> bool {
        let accepts = |voter: RaftNodeId| {
            voter.broker() == self.caller.me() || self.caller.is_accepted_by(voter.broker())
        };
        let group = self.groups.get(METADATA_GROUP);
        group.is_some_and(|group| !group.voters().is_empty() && group.is_majority(accepts))
    }

    /// Proposes a command through whichever node leads, and waits until the leader has applied it. This node may
    /// apply it later: [`MetadataLog::wait_for`] waits for that. A node that hears no majority gives up early.
    ///
    /// A command may be applied twice if a response is lost; all commands tolerate that.
    pub async fn propose(&self, command: Command, timeout: Duration) -> Result<Outcome, ProposalError> {
        let deadline = Instant::now() + timeout;
        let body = write_json(&command)
            .map_err(|error| MetadataError::InvalidRequest { reason: error.to_string() })?;
        let (mut was_proposed, mut cut_off_since, mut waited) = (false, None, timeout);
        let mut backoff = Backoff::POLL;
        while Instant::now() < deadline {
            if self.gives_up(&mut cut_off_since, !self.hears_a_majority()) {
                waited = CUT_OFF_PATIENCE;
                break;
            }
            if let Some(leader) = self.leader() {
                was_proposed = true;
                let attempt = self.attempt(leader, body.clone());
                if let Ok(Some(result)) = tokio::time::timeout_at(deadline, attempt).await {
                    return Ok(result?);
                }
            }
            backoff.pause_before(deadline).await;
        }
        Err(if was_proposed { ProposalError::TimedOut(waited) } else { ProposalError::NoLeader(waited) })
    }

    /// Proposes the command that `plan` makes of the newest image. Replans as long as the command is rejected
    /// because a partition has changed meanwhile. Returns `None` if there is nothing to propose. `failed`
    /// turns the error of a proposal into that of the caller.
    pub async fn propose_planned<E>(
        &self,
        timeout: Duration,
        plan: impl Fn(&MetadataImage) -> Result<Option<Command>, E>,
        failed: impl Fn(ProposalError) -> E,
    ) -> Result<Option<Outcome>, E> {
        let deadline = Instant::now() + timeout;
        loop {
            let mut changes = self.changes();
            let Some(command) = plan(&self.image())? else { return Ok(None) };
            let stale = match self.propose(command, deadline.saturating_duration_since(Instant::now())).await
            {
                Err(e @ ProposalError::Refused(MetadataError::StaleMove { .. })) => e,
                done => return done.map(Some).map_err(failed),
            };
            // This node may not have heard of the change yet.
            if !matches!(tokio::time::timeout_at(deadline, changes.changed()).await, Ok(Ok(()))) {
                return Err(failed(stale));
            }
        }
    }

    /// Waits until this node knows everything that the cluster had agreed on at the time of the call.
    ///
    /// It does so by allocating a producer id that is never used. Producer ids are allocated in log order, so
    /// an image that includes this allocation includes everything before it.
    pub async fn catch_up(&self, timeout: Duration) -> Result<(), ProposalError> {
        let deadline = Instant::now() + timeout;
        let outcome = self.propose(Command::AllocateProducerIds { count: 1 }, timeout).await?;
        let passed = |image: &MetadataImage| match outcome {
            Outcome::ProducerIds { first, .. } => image.has_allocated_producer_id(first),
            _ => false,
        };
        if self.wait_for(deadline, passed).await { Ok(()) } else { Err(ProposalError::TimedOut(timeout)) }
    }

    /// The term in which this node leads the metadata group, once its image has all entries of the earlier leaders.
    pub(crate) fn leading_term(&self) -> Option<u64> {
        self.groups.get(METADATA_GROUP)?.leads().filter(|term| self.state.has_reached(*term))
    }

    /// Proposes a command once, and only while this node leads in `term`, so that it follows no entry of a later leader.
    /// Returns `None` if the term has ended.
    pub(crate) async fn propose_in(
        &self,
        term: u64,
        command: &Command,
    ) -> Option<Result<Outcome, MetadataError>> {
        self.append(term, encode(command)).await
    }

    async fn attempt(&self, leader: i32, body: Bytes) -> Option<Result<Outcome, MetadataError>> {
        // The recovery of the metadata proposes on a node that has no handlers.
        if leader == self.caller.me() {
            return self.propose_here(body).await;
        }
        match self.caller.call(leader, Proposal(body)).await {
            Ok(Proposed::Done(result)) => Some(result),
            Ok(Proposed::NotLeader) | Err(_) => None,
        }
    }

    async fn propose_here(&self, body: Bytes) -> Option<Result<Outcome, MetadataError>> {
        let term = self.groups.get(METADATA_GROUP)?.leads()?;
        self.append(term, body).await
    }

    async fn append(&self, term: u64, body: Bytes) -> Option<Result<Outcome, MetadataError>> {
        let group = self.groups.get(METADATA_GROUP)?;
        if let Err(refusal) = self.state.check(&body) {
            // A leader that was just elected may not know yet to which feature level the cluster has gone up.
            return self.state.has_reached(term).then_some(Err(refusal));
        }
        let command = chronik_raft::Command { count: 0, base: 0, body: Body::One(body) };
        let result = tokio::select! {
            biased;
            result = group.propose(term, command) => result,
            () = group.steps_down(term) => return None,
        };
        match result {
            Ok(Reply::Bytes(bytes)) => serde_json::from_slice(&bytes).ok(),
            Ok(_) | Err(ProposeError::NotLeader { .. } | ProposeError::Stopped { .. }) => None,
        }
    }

    /// Proposes a command for another node, if this node leads the metadata group.
    ///
    /// # Errors
    /// None.
    pub async fn propose_for_peer(self, Proposal(body): Proposal) -> Result<Proposed, PeerError> {
        Ok(self.propose_here(body).await.map_or(Proposed::NotLeader, Proposed::Done))
    }

    /// Waits until `ready` holds for the image, at most until the deadline. Returns whether it holds. A stalled node
    /// gives up early if the metadata leader works: it will not apply the change soon, and its client can go elsewhere.
    /// So does a node that is cut off from the leader.
    pub async fn wait_for(&self, deadline: Instant, ready: impl Fn(&MetadataImage) -> bool) -> bool {
        let (mut changes, mut cut_off_since) = (self.changes(), None);
        loop {
            if ready(&self.image()) {
                return true;
            }
            let misses_leader = self.leader().is_some_and(|leader| !self.liveness.is_reachable(leader));
            if self.gives_up(&mut cut_off_since, misses_leader || !self.hears_a_majority()) {
                return false;
            }
            let next_check = deadline.min(Instant::now() + STALL_CHECK_INTERVAL);
            match tokio::time::timeout_at(next_check, changes.changed()).await {
                Ok(Ok(())) => {}
                Err(_) if next_check < deadline && !self.is_left_behind() => {}
                _ => return ready(&self.image()),
            }
        }
    }

    /// Tracks `since` when a request has found this node cut off, and returns whether that is too long. A
    /// starting node has no clients, and keeps waiting.
    fn gives_up(&self, since: &mut Option<Instant>, is_cut_off: bool) -> bool {
        *since = is_cut_off.then(|| since.unwrap_or_else(Instant::now));
        since.is_some_and(|since| since.elapsed() >= CUT_OFF_PATIENCE)
            && self.has_started.load(Ordering::Relaxed)
    }

    /// Whether this node is stalled or very slow, and the metadata leader is not.
    pub(crate) fn is_left_behind(&self) -> bool {
        self.liveness.is_unresponsive(self.liveness.me())
            && self.leader().is_some_and(|leader| !self.liveness.is_unresponsive(leader))
    }

    /// Returns the Raft group of partition `index` of the topic, if it exists.
    pub fn group_of(&self, topic: &str, index: i32) -> Option<GroupId> {
        self.image().group_of(topic, index)
    }
}
