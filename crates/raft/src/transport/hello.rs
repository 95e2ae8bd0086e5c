//! The requests that a new node sends before anything else: whether there is a cluster ("hello"), and whether
//! it may join ("join").
//!
//! Must never: decide whether a node bootstraps, joins or waits. That is for the layer above.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use chronik_util::VersionRange;
use serde::{Deserialize, Serialize};
use tonic::{Code, Status};
use uuid::Uuid;

use super::dial::{ConnectError, Dialer, ErrorKind, message_of};
use super::handshake::{agree, spoken};
use super::peers::PeerAddress;
use super::wire::join_reply::Outcome;
use super::wire::peer_client::PeerClient;
use super::{PROTOCOLS, wire};

/// A peer that accepts the connection and then says nothing must not hold up the others.
const HELLO_TIMEOUT: Duration = Duration::from_secs(2);
/// The timeout of a join, which waits for the metadata log.
const JOIN_TIMEOUT: Duration = Duration::from_secs(15);

/// A first voter of the metadata group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct InitialVoter {
    /// Its broker id.
    pub id: i32,
    /// Its data directory when the cluster was bootstrapped.
    pub directory_id: Uuid,
}

/// A cluster, as one of its nodes describes it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cluster {
    /// Its id.
    pub id: String,
    /// The first voters of its metadata group; empty if the build that bootstrapped the cluster did not write
    /// them down.
    pub founders: Vec<InitialVoter>,
    /// Whether it has committed something: others can join.
    pub formed: bool,
    /// The feature level that it was bootstrapped at: the newest that all initial voters knew.
    pub founding_level: u32,
}

/// What a node tells other nodes about itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Introduction {
    /// Its data directory.
    pub directory_id: Uuid,
    /// The nodes with which this node would bootstrap a cluster, or which it joins. While it has no cluster, it tells only them
    /// the id of its data directory, so that no other node can bootstrap a cluster with it.
    pub peers: Vec<i32>,
    /// The feature levels of the metadata that it knows.
    pub levels: VersionRange,
    /// The addresses that it advertises.
    pub address: PeerAddress,
    /// Its cluster, once it has one.
    pub cluster: Option<Cluster>,
    /// Term and index of the last usable entry in its copy of the metadata, while it waits to replace that copy.
    pub outdated_metadata: Option<(u64, u64)>,
    /// Whether its data directory is marked as a snapshot, so that it waits for the other marked nodes.
    pub is_marked: bool,
}

/// What this node tells other nodes about itself at present. Cheap to clone.
#[derive(Clone)]
pub struct Announced(Arc<ArcSwap<Introduction>>);

impl Announced {
    /// Starts with this introduction.
    pub fn new(introduction: Introduction) -> Self {
        Self(Arc::new(ArcSwap::from_pointee(introduction)))
    }

    /// The present introduction.
    pub fn get(&self) -> Arc<Introduction> {
        self.0.load_full()
    }

    /// Announces that this node belongs to the cluster, without a mark. Call this only once that is on disk.
    pub fn belongs_to(&self, cluster: Cluster) {
        self.0.rcu(|now| Introduction {
            cluster: Some(cluster.clone()),
            is_marked: false,
            ..Introduction::clone(now)
        });
    }

    /// Adds to [`Introduction::peers`] the nodes to which this one sends join requests. They verify its address with a
    /// hello request.
    pub fn respond_to(&self, nodes: impl IntoIterator<Item = i32>) {
        let nodes: Vec<i32> = nodes.into_iter().collect();
        self.0.rcu(|now| {
            let added = nodes.iter().filter(|node| !now.peers.contains(node));
            let peers = now.peers.iter().chain(added).copied().collect();
            Introduction { peers, ..Introduction::clone(now) }
        });
    }

    /// Sets [`Introduction::outdated_metadata`].
    pub fn set_outdated_metadata(&self, outdated_metadata: Option<(u64, u64)>) {
        self.0.rcu(|now| Introduction { outdated_metadata, ..Introduction::clone(now) });
    }

    /// Announces that the cluster has committed something, so that others can join.
    pub fn formed(&self) {
        self.0.rcu(|now| {
            let cluster = now.cluster.clone().map(|cluster| Cluster { formed: true, ..cluster });
            Introduction { cluster, ..Introduction::clone(now) }
        });
    }
}

/// A peer's response to a hello request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerStatus {
    /// The peer's broker id.
    pub node_id: i32,
    /// Its data directory.
    pub directory_id: Uuid,
    /// The feature levels of the metadata that it knows.
    pub levels: VersionRange,
    /// Its cluster; `None` while it has none.
    pub cluster: Option<Cluster>,
    /// Term and index of the last entry in its copy of the metadata; 0 while it has none.
    pub metadata: (u64, u64),
    /// Whether it has lost part of that copy, and so does not vote with it.
    pub awaits_renewal: bool,
    /// See [`Introduction::is_marked`].
    pub is_marked: bool,
    /// The Raft address that it advertises; empty if it runs an older build.
    pub raft: String,
}

/// A peer's response to a join request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// The node is registered.
    Joined(Joined),
    /// The node can never join, for this reason.
    Refused(String),
    /// The node cannot join now, for this reason, and should ask again.
    Later(String),
    /// A renewal does not name the incarnation of the node's metadata replica, which is this one.
    OtherIncarnation(u32),
}

/// What a node that joined needs to know.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Joined {
    /// The cluster that it has joined.
    pub cluster_id: String,
    /// The incarnation of the node that has joined.
    pub incarnation: u32,
    /// The first voters of the cluster's metadata group.
    pub founders: Vec<InitialVoter>,
    /// Where the other registered nodes listen.
    pub members: BTreeMap<i32, PeerAddress>,
}

/// Why a hello or join request failed. It can always be retried, because the process now at the address may
/// not be the peer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum HelloError {
    /// Nothing there takes connections.
    #[error("{0}")]
    NoConnection(String),
    /// Something accepts the connection but does not respond: a node that is not ready or speaks another
    /// protocol, or not a node at all.
    #[error("{0}")]
    NoResponse(String),
}

impl From<Status> for HelloError {
    fn from(status: Status) -> Self {
        Self::NoResponse(match status.code() {
            Code::Unimplemented => {
                "the service at this address is not a Chronik node, or runs an older build: check the address or upgrade the node"
                    .into()
            }
            _ => message_of(&status),
        })
    }
}

/// Queries the peer at `address` (`host:port` of its `raft` port) about its cluster.
pub async fn query(dialer: &Dialer, address: &str, me: InitialVoter) -> Result<PeerStatus, HelloError> {
    let request = wire::HelloRequest {
        node_id: me.id as u32,
        directory_id: me.directory_id.to_string(),
        protocol: PROTOCOLS.newest,
        oldest_protocol: PROTOCOLS.oldest,
    };
    let mut client = client(dialer, address).await?;
    let reply = within(HELLO_TIMEOUT, async { Ok(client.hello(request).await?.into_inner()) });
    let reply = reply.await?;
    let node_id = reply.node_id as i32;
    let speaks = spoken(reply.oldest_protocol, reply.protocol);
    agree(me.id, PROTOCOLS, node_id, speaks).map_err(HelloError::NoResponse)?;
    let directory_id = parse_directory(&reply.directory_id)?;
    let founders = read_founders(&reply.founders)?;
    let levels = VersionRange { oldest: reply.oldest_level, newest: reply.newest_level };
    let cluster = Cluster {
        id: reply.cluster_id,
        founders,
        formed: reply.formed,
        founding_level: reply.founding_level,
    };
    let cluster = Some(cluster).filter(|c| !c.id.is_empty());
    let metadata = (reply.metadata_term, reply.metadata_index);
    Ok(PeerStatus {
        node_id,
        directory_id,
        levels,
        cluster,
        metadata,
        awaits_renewal: reply.awaits_renewal,
        is_marked: reply.is_marked,
        raft: reply.raft,
    })
}

/// Queries the peer at `address` (`host:port` of its `raft` port) to register a node with its cluster. `registration` is
/// the metadata command that does it; `cluster_id` is empty if any cluster will do. `proof`: see
/// [`Credentials`](super::announce::Credentials).
pub async fn join(
    dialer: &Dialer,
    address: &str,
    registration: bytes::Bytes,
    cluster_id: &str,
    proof: bytes::Bytes,
) -> Result<Verdict, HelloError> {
    let request = wire::JoinRequest {
        registration,
        protocol: PROTOCOLS.newest,
        oldest_protocol: PROTOCOLS.oldest,
        cluster_id: cluster_id.to_owned(),
        proof,
        raft: dialer.sender.as_ref().map_or_default(|sender| sender.raft.clone()),
        policy: dialer.policy.clone(),
    };
    let mut client = client(dialer, address).await?;
    let reply = within(JOIN_TIMEOUT, async { Ok(client.join(request).await?.into_inner()) });
    match reply.await?.outcome {
        Some(Outcome::Joined(joined)) => Ok(Verdict::Joined(joined.try_into()?)),
        Some(Outcome::Refused(reason)) => Ok(Verdict::Refused(reason)),
        Some(Outcome::Later(reason)) => Ok(Verdict::Later(reason)),
        Some(Outcome::OtherIncarnation(incarnation)) => Ok(Verdict::OtherIncarnation(incarnation)),
        None => Err(HelloError::NoResponse("unknown response type".into())),
    }
}

pub(super) async fn within<T>(
    timeout: Duration,
    question: impl Future<Output = Result<T, HelloError>>,
) -> Result<T, HelloError> {
    let response = tokio::time::timeout(timeout, question).await;
    response.unwrap_or_else(|_| Err(HelloError::NoResponse(format!("no answer within {timeout:?}"))))
}

pub(super) async fn client(
    dialer: &Dialer,
    address: &str,
) -> Result<PeerClient<tonic::transport::Channel>, HelloError> {
    let error = |ConnectError { what, kind }| match kind {
        ErrorKind::WrongResponse => HelloError::NoResponse(what),
        _ => HelloError::NoConnection(format!("{what} at {address}")),
    };
    Ok(PeerClient::new(dialer.connect(address).await.map_err(error)?))
}

fn parse_directory(text: &str) -> Result<Uuid, HelloError> {
    text.parse()
        .map_err(|e| HelloError::NoResponse(format!("\"{text}\" is not the id of a data directory: {e}")))
}

fn read_founders(founders: &[wire::InitialVoter]) -> Result<Vec<InitialVoter>, HelloError> {
    let read = |f: &wire::InitialVoter| {
        Ok(InitialVoter { id: f.node_id as i32, directory_id: parse_directory(&f.directory_id)? })
    };
    founders.iter().map(read).collect()
}

impl From<&InitialVoter> for wire::InitialVoter {
    fn from(founder: &InitialVoter) -> Self {
        Self { node_id: founder.id as u32, directory_id: founder.directory_id.to_string() }
    }
}

impl TryFrom<wire::Joined> for Joined {
    type Error = HelloError;

    fn try_from(joined: wire::Joined) -> Result<Self, HelloError> {
        let address = |m: wire::Member| (m.node_id as i32, PeerAddress { raft: m.raft, wal: m.wal });
        Ok(Self {
            founders: read_founders(&joined.founders)?,
            cluster_id: joined.cluster_id,
            incarnation: joined.incarnation,
            members: joined.members.into_iter().map(address).collect(),
        })
    }
}

impl From<Joined> for wire::Joined {
    fn from(joined: Joined) -> Self {
        let member = |(id, address): (i32, PeerAddress)| wire::Member {
            node_id: id as u32,
            raft: address.raft,
            wal: address.wal,
        };
        Self {
            founders: joined.founders.iter().map(Into::into).collect(),
            cluster_id: joined.cluster_id,
            incarnation: joined.incarnation,
            members: joined.members.into_iter().map(member).collect(),
        }
    }
}

impl From<Verdict> for wire::JoinReply {
    fn from(verdict: Verdict) -> Self {
        let outcome = match verdict {
            Verdict::Joined(joined) => Outcome::Joined(joined.into()),
            Verdict::Refused(reason) => Outcome::Refused(reason),
            Verdict::Later(reason) => Outcome::Later(reason),
            Verdict::OtherIncarnation(incarnation) => Outcome::OtherIncarnation(incarnation),
        };
        Self { outcome: Some(outcome) }
    }
}
