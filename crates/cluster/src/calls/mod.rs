//! Calls: requests that one node makes of another.
//!
//! A call's type defines its request, method and response type ([`Call`]). A [`Caller`] sends the call, and
//! the other node's [`Handlers`] dispatch it to a service. Most calls are JSON ([`json_call!`]); those that
//! carry records or are sent every second have their own encoding.
//!
//! A call goes to named nodes or to the [`leaders`] of partitions, and this node may be among them. Its
//! [`error`]s are typed, and [`responses`] of many keep the missing ones in sight.
//!
//! A request that reaches the wrong node is forwarded at most once. One whose stream is cut takes another
//! route ([`relay`]).

mod error;
mod handlers;
mod leaders;
mod message;
mod relay;
mod responses;

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::{Either, TryFutureExt, join_all};
use tokio::sync::oneshot;

use chronik_raft::METADATA_GROUP;
use chronik_raft::liveness::Liveness;
use chronik_raft::transport::{Class, Dialer, LinkError, Peers, wire, wire::envelope::Body};

pub use crate::json_call;
pub use error::{CallError, PeerError};
pub use handlers::Handlers;
pub use leaders::{LeaderCall, Timeouts};
pub use message::{Call, CodecError, Json, Message, Raw, ReplyCodec, read_json, write_json};
use relay::Relayed;
pub use responses::Responses;

/// How long a node may take for a request that involves no long work.
pub const CALL_TIMEOUT: Duration = Duration::from_secs(2);

/// The method of a call. The numbers are sent between nodes, so they must not change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u32)]
pub enum Method {
    /// Propose a metadata command to the metadata leader.
    ProposeMetadata = 1,
    /// Append record batches at the partition's leader.
    Produce = 2,
    /// Look up an offset at the partition's leader.
    ListOffset = 3,
    /// Move the log start offset at the partition's leader.
    DeleteRecords = 4,
    /// Report the size of the node's groups and the progress of replicas that are being added.
    Report = 5,
    /// Hand leadership of a partition to its preferred replica, or to one that is named.
    HandOver = 6,
    /// Answer a request of the admin API that another node has authenticated.
    Admin = 7,
    /// Report on the node itself, and on the groups that it leads.
    Survey = 8,
    /// Verify the node's copy of a group's log, on behalf of a node whose own copy is corrupt.
    Vouch = 9,
    /// Report what the node has of groups that have no leader.
    Logs = 10,
    /// Report checksums of the last entries of logs that were restored from snapshots.
    Fingerprints = 119,
    /// Read the cluster history topic.
    History = 11,
    /// Return the blocks of measurements that the caller lacks. Number 12 was another method.
    FetchMeasurements = 160,
    /// Keep a copy of the caller's newest blocks of measurements.
    StoreMeasurements = 161,
    /// Measure the speed of the node's disk and network.
    Benchmark = 162,
    /// Discard the bytes of such a measurement.
    Discard = 163,
    /// Report the traffic that the node has counted.
    Traffic = 95,
    /// Report the vital signs of the node's clients.
    Clients = 94,
    /// Respond at once, so that the caller can measure the round trip.
    Echo = 96,
    /// Report the node's clock and its agreed time.
    Clock = 97,
    /// Read a range of a group's log from disk and return its checksum.
    Scrub = 13,
    /// Deliver the result of comparing a group's replicas.
    Scrubbed = 14,
    /// Confirm the metadata leader's leadership, and report its commit index.
    ReadIndex = 15,
    /// Query consumer groups at their coordinator, and partition offsets at their leader.
    Groups = 20,
    /// Report how a topic change affects the partitions that the node leads, and which clients used the topic
    /// there recently.
    Effect = 21,
    /// Bring back the records that were deleted last, at the partition's leader.
    UndeleteRecords = 22,
    /// Report how far retention and compaction have come in partitions that the node leads.
    LogMarks = 70,
    /// Restore the records that a change of settings has deleted, at the leader of the partitions.
    UndoDeletions = 71,
    /// Report how full the node's disk is.
    DiskUsage = 110,
    /// Report when topics, users and API keys were last used.
    Usage = 117,
    /// Report the compaction progress of the node's replica of a partition.
    Cleaned = 23,
    /// Add partitions to a transaction, at its coordinator.
    Register = 24,
    /// Append the marker of a transaction, at the leader of the partitions.
    WriteMarkers = 25,
    /// List the open transactions that the node coordinates.
    Unfinished = 26,
    /// Abort a transaction for an operator, at its coordinator.
    AbortTransaction = 27,
    /// Looks up the outcomes of transactions that are open at the end of a recovered log.
    TransactionOutcomes = 28,
    /// Report the last markers that partitions had at a recovery, at their leader.
    SurvivingMarkers = 140,
    /// Compare those markers with the logs of the node's transaction coordinators.
    CompareMarkers = 141,
    /// Look up group offsets from before incomplete transactions, at their coordinator.
    Rewinds = 142,
    /// Report on the linked partitions that the node leads, or compare one with its source.
    Link = 40,
    /// Keep producers out of the node's replicas of an empty topic, or let them in again.
    Fence = 41,
    /// Report the checksums of a partition's batches, at its leader.
    BatchChecksums = 131,
    /// Report how far a partition is archived, at its leader.
    ArchivedOffsets = 132,
    /// List the archived objects of a partition again, at its leader.
    RelistArchive = 133,
    /// Archive the newest records and settings now.
    FlushArchive = 134,
    /// Look up the readable offsets of partitions for an operator, at their leader.
    RecordOffsets = 50,
    /// Read or search records for an operator, at the partition's leader.
    ReadRecords = 51,
    /// Read or change the state of a share group, at the leader of the partitions.
    ShareState = 80,
    /// Keep the locks of a share partition whose leadership is about to be transferred.
    ShareLocks = 81,
    /// Apply acknowledgements that a partition's previous leader has received, at its leader.
    ShareAcknowledge = 82,
    /// Read the schema registry's topic, at its leader.
    ReadSchemas = 150,
    /// Append a change to that topic at a given offset, at its leader.
    AppendSchemas = 151,
    /// Report the schema ids in the records of partitions, at their leader.
    ScanSchemaIds = 152,
    /// Handle, or pass on, a call whose own stream is cut.
    Relay = 60,
}

impl Method {
    /// Whether the call may be relayed. Records may not, because relayed calls take the control streams.
    fn may_be_relayed(self) -> bool {
        !matches!(
            self,
            Self::Produce
                | Self::ReadRecords
                | Self::ReadSchemas
                | Self::AppendSchemas
                | Self::Discard
                | Self::Relay
        )
    }

    /// Whether every request of this method may be repeated at a leader after an unknown outcome.
    fn is_idempotent(self) -> bool {
        matches!(
            self,
            Self::Effect
                | Self::Link
                | Self::LogMarks
                | Self::ShareState
                | Self::Unfinished
                | Self::ReadSchemas
                | Self::AppendSchemas
                | Self::ScanSchemaIds
        )
    }

    /// Returns the stream that the call takes: bulk data must not delay control messages.
    fn class(self) -> Class {
        match self {
            Self::ProposeMetadata | Self::HandOver | Self::Relay | Self::ReadIndex | Self::Clock => {
                Class::Control
            }
            Self::Produce
            | Self::ListOffset
            | Self::DeleteRecords
            | Self::Report
            | Self::Admin
            | Self::Survey
            | Self::Vouch
            | Self::Logs
            | Self::Fingerprints
            | Self::History
            | Self::FetchMeasurements
            | Self::StoreMeasurements
            | Self::Benchmark
            | Self::Discard
            | Self::Traffic
            | Self::Clients
            | Self::Echo
            | Self::Scrub
            | Self::Scrubbed
            | Self::Groups
            | Self::Effect
            | Self::UndeleteRecords
            | Self::LogMarks
            | Self::UndoDeletions
            | Self::DiskUsage
            | Self::Usage
            | Self::Cleaned
            | Self::Register
            | Self::WriteMarkers
            | Self::Unfinished
            | Self::AbortTransaction
            | Self::TransactionOutcomes
            | Self::SurvivingMarkers
            | Self::CompareMarkers
            | Self::Rewinds
            | Self::Link
            | Self::Fence
            | Self::BatchChecksums
            | Self::ArchivedOffsets
            | Self::RelistArchive
            | Self::FlushArchive
            | Self::RecordOffsets
            | Self::ReadRecords
            | Self::ShareState
            | Self::ShareLocks
            | Self::ReadSchemas
            | Self::AppendSchemas
            | Self::ScanSchemaIds
            | Self::ShareAcknowledge => Class::Bulk,
        }
    }
}

/// Makes calls. Cheap to clone.
#[derive(Clone)]
pub struct Caller {
    peers: Peers,
    liveness: Liveness,
    handlers: Handlers,
}

impl Caller {
    /// Calls other nodes over these peers' streams, and this node through its handlers.
    pub fn new(peers: Peers, liveness: Liveness, handlers: Handlers) -> Self {
        Self { peers, liveness, handlers }
    }

    /// This node's broker id.
    pub fn me(&self) -> i32 {
        self.peers.me()
    }

    /// What opens connections to other nodes.
    pub fn dialer(&self) -> &Dialer {
        self.peers.dialer()
    }

    /// Whether the node accepts this node's control stream at the moment.
    pub fn is_accepted_by(&self, node: i32) -> bool {
        self.peers.link(node, Class::Control).is_some_and(|link| link.is_up())
    }

    /// Returns the nodes whose address is served by something that rejects this node's streams, with its
    /// message.
    pub fn wrong_responses(&self) -> BTreeMap<i32, String> {
        self.peers.wrong_responses()
    }

    /// Calls another node, without a timeout: the call ends when the node responds or becomes unreachable.
    ///
    /// The request is sent before this method returns, so that the calls of one method keep their order.
    /// It takes nothing of the stream's byte budget: data that is passed on is held by the budget of the
    /// listener that it came from.
    pub fn call<C: Call>(
        &self,
        node: i32,
        call: C,
    ) -> impl Future<Output = Result<C::Reply, CallError>> + Send + use<C> {
        let sent = self.send(node, C::METHOD, call.encode());
        async move {
            match sent?.await {
                Ok(Ok(Body::CallReply(reply))) => Ok(C::ReplyCodec::decode(reply.payload)?),
                Ok(Ok(_)) => Err(CallError::Malformed("not a reply to a call".into())),
                Ok(Err(e)) => Err(e.into()),
                Err(_) => Err(CallError::Interrupted(node)),
            }
        }
    }

    /// Calls a node, which may be this one. Calls to another node keep their order, as with [`Caller::call`].
    pub fn call_node<C: Call>(
        &self,
        node: i32,
        call: C,
        timeout: Duration,
    ) -> impl Future<Output = Result<C::Reply, CallError>> + Send + use<C> {
        let reply = if node == self.me() {
            Either::Left(self.handlers.call_locally(call).map_err(move |error| CallError::Peer(node, error)))
        } else {
            Either::Right(self.call(node, call))
        };
        async move { tokio::time::timeout(timeout, reply).await.unwrap_or(Err(CallError::TimedOut(node))) }
    }

    /// Calls these nodes concurrently. A node that is known to be down causes no delay.
    pub async fn call_nodes<C: Call + Clone>(
        &self,
        nodes: Vec<i32>,
        call: C,
        timeout: Duration,
    ) -> Responses<i32, C::Reply> {
        let calls: Vec<_> = nodes.iter().map(|node| self.call_node(*node, call.clone(), timeout)).collect();
        let results = join_all(calls).await;
        Responses(nodes.into_iter().zip(results).collect())
    }

    fn send(
        &self,
        node: i32,
        method: Method,
        encoded: Result<Message, CodecError>,
    ) -> Result<oneshot::Receiver<Result<Body, LinkError>>, CallError> {
        let message = encoded?;
        let link = self.peers.link(node, method.class()).ok_or(CallError::Unreachable(node))?;
        if method.may_be_relayed() && !link.accepts_calls() {
            let direct = Some(node).filter(|node| self.liveness.is_reachable(*node));
            if let Some(next) = direct.or_else(|| self.liveness.relay_to(node)) {
                let relayed = Relayed { from: self.me(), to: node, method: method as u32, message };
                return self.send(next, Method::Relay, relayed.encode());
            }
        }
        let Message { header, body } = message;
        let call = Body::Call(wire::Call { method: method as u32, header, body });
        Ok(link.request(METADATA_GROUP, 0, call, None))
    }
}
