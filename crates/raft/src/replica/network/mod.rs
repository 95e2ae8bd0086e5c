//! openraft's network traits over the shared links.

mod commit_notifications;
pub(crate) mod throttle;

use std::collections::VecDeque;
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use futures::{FutureExt, Stream, StreamExt};
use openraft::OptionalSend;
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, StreamAppendResult, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use prost::Message;
use tokio::sync::oneshot;

use self::commit_notifications::CommitNotifications;
pub(super) use self::commit_notifications::MAX_NOTIFICATION_DELAY;
use self::throttle::Throttle;
use super::full_disk::wait_for_disk_space;
use super::node::Cluster;
use super::sent_bytes::SentBytes;
use crate::codec::{entry_to_wire, id_from_wire, id_to_wire, vote_from_wire, vote_to_wire};
use crate::storage::machine::Learners;
use crate::storage::placeholders::{self, Placeholders};
use crate::transport::link::{Link, LinkError};
use crate::transport::{Class, Peers};
use crate::types::{GroupId, LogId, METADATA_GROUP, RaftNodeId, Snapshot, TypeConfig, Vote};
use crate::wire::{self, append_reply::Status, envelope::Body};

/// The most `Append` messages of one group that may be in flight to one follower.
const PIPELINE: usize = 64;

/// Makes a group's connections to its other members.
#[derive(Clone)]
pub(crate) struct Factory {
    pub(crate) group: GroupId,
    pub(crate) peers: Peers,
    /// The group's learners, to which replication may be throttled.
    pub(crate) learners: Learners,
    pub(crate) throttle: Arc<Throttle>,
    pub(crate) sent_bytes: Arc<SentBytes>,
    /// Knows whose disk is full.
    pub(crate) liveness: Arc<dyn Cluster>,
    pub(crate) placeholders: Arc<Placeholders>,
}

/// A group's connection to one member.
pub(crate) struct Network {
    of: Factory,
    target: RaftNodeId,
    /// The stream for log entries; votes always take the control stream.
    appends: Class,
}

impl RaftNetworkFactory<TypeConfig> for Factory {
    type Network = Network;

    async fn new_client(&mut self, target: u64, _node: &openraft::EmptyNode) -> Network {
        self.network(target, if self.group == METADATA_GROUP { Class::Control } else { Class::Bulk })
    }

    async fn new_heartbeat_client(&mut self, target: u64, _node: &openraft::EmptyNode) -> Network {
        self.network(target, Class::Control)
    }
}

impl Factory {
    /// Waits until `bytes` may be sent to a member. Only a partition's learners that catch up are throttled. The
    /// metadata must not queue behind their data: it cancels their moves, and changes the rate.
    pub(crate) async fn admit(&self, to: RaftNodeId, bytes: usize) {
        let is_learner = self.group != METADATA_GROUP && self.learners.read().contains(&to.raw());
        if is_learner && !self.liveness.is_read_replica_in_sync(self.group, to.broker()) {
            self.throttle.admit(bytes).await;
        }
    }

    /// Counts a message that is about to be sent. Attempts to reach a node that is down send nothing.
    fn count_sent(&self, link: &Link, to: RaftNodeId, bytes: usize) {
        if link.is_up() {
            self.sent_bytes.count(self.group, to, bytes);
        }
    }

    pub(crate) fn network(&self, target: u64, appends: Class) -> Network {
        Network { of: self.clone(), target: RaftNodeId::from_raw(target), appends }
    }
}

type RpcError = RPCError<TypeConfig>;

fn unreachable_peer(e: &LinkError) -> RpcError {
    RPCError::Unreachable(Unreachable::new(e))
}

fn malformed(e: &io::Error) -> RpcError {
    RPCError::Network(NetworkError::new(e))
}

impl Network {
    fn link(&self, class: Class) -> Result<Link, RpcError> {
        let broker = self.target.broker();
        self.of.peers.link(broker, class).ok_or_else(|| unreachable_peer(&LinkError::Down(broker)))
    }

    async fn request(&self, class: Class, body: Body, option: &RPCOption) -> Result<Body, RpcError> {
        let response = self.link(class)?.request(self.of.group, self.target.raw(), body, None);
        match tokio::time::timeout(option.hard_ttl(), response).await {
            Ok(Ok(Ok(body))) => Ok(body),
            Ok(Ok(Err(e))) => Err(unreachable_peer(&e)),
            Ok(Err(_)) | Err(_) => Err(unreachable_peer(&LinkError::Broken(self.target.broker()))),
        }
    }

    async fn request_vote(
        &self,
        rpc: VoteRequest<TypeConfig>,
        pre_vote: bool,
        option: &RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RpcError> {
        let body = Body::Vote(wire::Vote {
            vote: Some(vote_to_wire(&rpc.vote)),
            last: rpc.last_log_id.as_ref().map(id_to_wire),
            leadership_transfer: rpc.leadership_transfer,
            pre_vote,
        });
        match self.request(Class::Control, body, option).await? {
            Body::VoteReply(r) => {
                let vote = vote_from_wire(r.vote).map_err(|e| malformed(&e))?;
                Ok(VoteResponse::new(vote, id_from_wire(r.last), r.granted))
            }
            _ => Err(unexpected()),
        }
    }
}

fn unexpected() -> RpcError {
    malformed(&io::Error::new(io::ErrorKind::InvalidData, "the response type does not match the request"))
}

fn append_to_wire(rpc: AppendEntriesRequest<TypeConfig>) -> wire::Append {
    wire::Append {
        vote: Some(vote_to_wire(&rpc.vote)),
        prev: rpc.prev_log_id.as_ref().map(id_to_wire),
        commit: rpc.leader_commit.as_ref().map(id_to_wire),
        entries: rpc.entries.into_iter().map(entry_to_wire).collect(),
    }
}

fn append_reply(body: Body) -> Result<AppendEntriesResponse<TypeConfig>, RpcError> {
    let Body::AppendReply(reply) = body else { return Err(unexpected()) };
    Ok(match reply.status() {
        Status::Success => AppendEntriesResponse::Success,
        Status::Partial => AppendEntriesResponse::PartialSuccess(id_from_wire(reply.matched)),
        Status::Conflict => AppendEntriesResponse::Conflict,
        Status::HigherVote => {
            AppendEntriesResponse::HigherVote(vote_from_wire(reply.vote).map_err(|e| malformed(&e))?)
        }
    })
}

impl RaftNetworkV2<TypeConfig> for Network {
    type SnapshotData = Bytes;

    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<TypeConfig>, RpcError> {
        append_reply(self.request(self.appends, Body::Append(append_to_wire(rpc)), &option).await?)
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        _option: RPCOption,
    ) -> BoxFuture<'s, Result<BoxStream<'s, Result<StreamAppendResult<TypeConfig>, RpcError>>, RpcError>>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + OptionalSend + Unpin + 'static,
    {
        Box::pin(async move {
            let peer = self.target.broker();
            let Some(link) = self.of.peers.link(peer, self.appends) else {
                // The peer was removed, or is not known yet. openraft pauses after an error, but only when it is asked for the next
                // message: an error before that would be followed by the next attempt at once, without end.
                let down = input.take(1).map(move |_| Err(unreachable_peer(&LinkError::Down(peer))));
                return Ok(Box::pin(down) as BoxStream<'s, _>);
            };
            let destination = Arc::new(Destination { of: self.of.clone(), to: self.target.raw(), link });
            let pipeline = Pipeline {
                peer,
                destination,
                input: Some(CommitNotifications::new(input, self.appends == Class::Bulk)),
                admitting: None,
                in_flight: VecDeque::new(),
                failed: false,
            };
            Ok(Box::pin(pipeline) as BoxStream<'s, _>)
        })
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RpcError> {
        self.request_vote(rpc, false, &option).await
    }

    async fn pre_vote(
        &mut self,
        rpc: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RpcError> {
        self.request_vote(rpc, true, &option).await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let message = wire::Snapshot::decode(snapshot.snapshot)
            .map_err(|e| StreamingError::Network(NetworkError::new(&e)))?;
        let message = wire::Snapshot { vote: Some(vote_to_wire(&vote)), ..message };
        self.of.admit(self.target, message.encoded_len()).await;
        self.of.count_sent(&self.link(self.appends)?, self.target, message.encoded_len());
        let response = self.request(self.appends, Body::Snapshot(message), &option);
        let response = tokio::select! {
            response = response => response.map_err(StreamingError::from)?,
            closed = cancel => return Err(StreamingError::Closed(closed)),
        };
        match response {
            Body::SnapshotReply(reply) => {
                let vote =
                    vote_from_wire(reply.vote).map_err(|e| StreamingError::Network(NetworkError::new(&e)))?;
                Ok(SnapshotResponse::new(vote))
            }
            _ => Err(unexpected().into()),
        }
    }

    async fn transfer_leader(
        &mut self,
        req: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RpcError> {
        let body = Body::TransferLeader(wire::TransferLeader {
            from: Some(vote_to_wire(req.from_leader())),
            to: *req.to_node_id(),
            last: req.last_log_id().map(id_to_wire),
        });
        match self.request(Class::Control, body, &option).await? {
            // A rejection means that the transfer does not happen; see `Group::hand_over` for what follows.
            Body::TransferLeaderReply(_) => Ok(Ok(())),
            _ => Err(unexpected()),
        }
    }
}

/// Sends `Append` messages as they come, without waiting for responses, and yields the responses in order.
struct Pipeline<S> {
    peer: i32,
    destination: Arc<Destination>,
    input: Option<CommitNotifications<S>>,
    /// A message that waits for capacity in the link's byte budget.
    admitting: Option<Pin<Box<dyn Future<Output = InFlight> + Send>>>,
    in_flight: VecDeque<InFlight>,
    failed: bool,
}

/// What a pipeline needs to send a message to one member.
struct Destination {
    of: Factory,
    to: u64,
    link: Link,
}

struct InFlight {
    prev: Option<LogId>,
    last: Option<LogId>,
    /// Whether entries were held back: the peer's disk is full.
    held_back: bool,
    /// Whether the message had placeholders, and only probes whether the peer has the last of them.
    is_probe: bool,
    response: oneshot::Receiver<Result<Body, LinkError>>,
}

impl<S> Unpin for Pipeline<S> {}

impl<S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Unpin> Pipeline<S> {
    /// Sends the messages that are ready, as far as `PIPELINE` and the link's byte budget allow.
    fn admit(&mut self, cx: &mut Context<'_>) {
        loop {
            if let Some(admitting) = &mut self.admitting {
                let Poll::Ready(in_flight) = admitting.poll_unpin(cx) else { return };
                self.in_flight.push_back(in_flight);
                self.admitting = None;
            }
            if self.in_flight.len() >= PIPELINE {
                return;
            }
            let Some(input) = &mut self.input else { return };
            match input.poll_next_unpin(cx) {
                Poll::Pending => return,
                Poll::Ready(None) => self.input = None,
                Poll::Ready(Some(rpc)) => self.admitting = Some(send(self.destination.clone(), rpc)),
            }
        }
    }
}

fn send(
    destination: Arc<Destination>,
    mut rpc: AppendEntriesRequest<TypeConfig>,
) -> Pin<Box<dyn Future<Output = InFlight> + Send>> {
    Box::pin(async move {
        let (Factory { group, liveness, .. }, to, link) =
            (&destination.of, destination.to, &destination.link);
        let is_probe = placeholders::take_out(&mut rpc);
        let peer = RaftNodeId::from_raw(to).broker();
        let held_back = wait_for_disk_space(&mut rpc.entries, peer, &**liveness).await;
        let prev = rpc.prev_log_id;
        let last = rpc.entries.last().map(|e| e.log_id).or(prev);
        let message = append_to_wire(rpc);
        let size = message.encoded_len();
        destination.of.admit(RaftNodeId::from_raw(to), size).await;
        let budget = link.reserve(size).await;
        if !message.entries.is_empty() {
            destination.of.count_sent(link, RaftNodeId::from_raw(to), size);
        }
        let response = link.request(*group, to, Body::Append(message), budget);
        InFlight { prev, last, held_back, is_probe, response }
    })
}

impl<S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Unpin> Stream for Pipeline<S> {
    type Item = Result<StreamAppendResult<TypeConfig>, RpcError>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = &mut *self;
        if this.failed {
            return Poll::Ready(None);
        }
        this.admit(cx);
        let Some(front) = this.in_flight.front_mut() else {
            let done = this.input.is_none() && this.admitting.is_none();
            return if done { Poll::Ready(None) } else { Poll::Pending };
        };
        let Poll::Ready(response) = front.response.poll_unpin(cx) else { return Poll::Pending };
        let Some(InFlight { prev, last, held_back, is_probe, .. }) = this.in_flight.pop_front() else {
            return Poll::Ready(None);
        };
        let result = match response {
            // Nothing precedes the start of a log, so nothing can conflict there.
            Ok(Ok(body)) => append_reply(body)
                .and_then(|reply| match reply {
                    AppendEntriesResponse::Conflict if prev.is_none() => Err(unexpected()),
                    // This says nothing of the entry that openraft has asked for, so it has to ask again.
                    AppendEntriesResponse::Conflict if is_probe => {
                        this.destination.of.placeholders.note_behind();
                        Err(malformed(&io::Error::other("the follower lacks older entries")))
                    }
                    reply => Ok(reply),
                })
                .map(|reply| {
                    let partial = matches!(&reply, AppendEntriesResponse::PartialSuccess(m) if *m != last);
                    (reply.into_stream_result(prev, last), partial || held_back)
                }),
            Ok(Err(e)) => Err(unreachable_peer(&e)),
            Err(_) => Err(unreachable_peer(&LinkError::Broken(this.peer))),
        };
        // After anything but full success the follower may lack what the later messages build on: start over.
        this.failed = !matches!(&result, Ok((Ok(_), false)));
        Poll::Ready(Some(result.map(|(r, _)| r)))
    }
}
