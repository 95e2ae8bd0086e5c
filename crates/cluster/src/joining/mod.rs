//! The first start of a node. With an empty data directory, it contacts the configured nodes and bootstraps
//! or joins a cluster. It waits indefinitely and logs what it is waiting for.
//!
//! Must never: leave a node with an identity that the others do not know of. The identity is durable before
//! it is announced, and the directory id before any message is sent.

mod first_seed;
mod renewal;
mod snapshots;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chronik_config::{Formation, NODE_IDS, Peer};
use chronik_util::VersionRange;
use chronik_util::retry::Backoff;
use futures::future::join_all;
use tracing::info;
use uuid::Uuid;

use super::address_book::peer_address;
use super::admission::Contacts;
use super::bootstrap::{
    BootstrapError, Decision, HelloResponses, Undecided, decide_among_peers, decide_by_discovery,
    decide_by_seeds,
};
use super::discovery::Discovery;
use super::identity::{DataDir, Identity, IdentityError};
use super::join_secret::{JoinSecret, Request};
use super::metadata_log::encode;
use super::wait_reasons::WaitReasons;
use chronik_metadata::{Command, Endpoints, FIRST_INCARNATION, FIRST_LEVEL, Level, Standing};
use chronik_raft::transport::hello::{self, Announced, Cluster, InitialVoter, Introduction, Joined, Verdict};
use chronik_raft::transport::{Dialer, PeerAddress};

pub use snapshots::RecoveryRole;

/// The pause between hello requests while a cluster is being bootstrapped.
const HELLO_PAUSE: Duration = Duration::from_millis(100);
/// The pause between join requests.
const JOIN_PAUSE: Duration = Duration::from_millis(500);

/// The pause between DNS lookups.
const LOOKUP_PAUSE: Duration = Duration::from_millis(250);

/// A node that has no cluster yet.
#[derive(Clone)]
pub struct JoiningNode {
    /// Its configured `node_id`.
    pub id: i32,
    /// The id of its data directory ([`DataDir::id`]).
    pub directory_id: Uuid,
    /// The id of the cluster, if this node bootstraps one.
    pub new_cluster: Uuid,
    /// The addresses at which other nodes will reach it.
    pub endpoints: Endpoints,
    /// Its failure domain, if one is configured.
    pub rack: Option<String>,
    /// The version of its software.
    pub version: String,
    /// The feature levels of the metadata that it knows.
    pub levels: VersionRange,
    /// What opens its connections to the others.
    pub dialer: Dialer,
    /// The DNS name by which it finds the others, instead of its configured peers.
    pub discovery: Option<Discovery>,
    /// Whether it sets `auto_join`. The members decide by their own setting.
    pub auto_join: bool,
    /// Proves that it may join.
    pub secret: JoinSecret,
    /// Why it has not been admitted yet.
    pub wait_reasons: WaitReasons,
}

/// The result of bootstrapping or joining a cluster.
#[derive(Debug, Clone)]
pub struct Entry {
    /// The node's identity, which is on its disk already.
    pub identity: Identity,
    /// Where the other members listen, as far as the node knows.
    pub members: BTreeMap<i32, PeerAddress>,
}

/// Why a fresh node cannot start.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// The node's identity cannot be stored.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The responses of the configured nodes rule out that the node can start.
    #[error(transparent)]
    BootstrapError(#[from] BootstrapError),
    /// The cluster rejects it.
    #[error("cluster {cluster} rejected node {node}: {reason}")]
    Refused {
        /// The cluster.
        cluster: String,
        /// This node.
        node: i32,
        /// Why, and what to do.
        reason: String,
    },
}

/// Returns the introduction that a starting node announces.
pub fn introduction(node: &JoiningNode, formation: &Formation, identity: Option<&Identity>) -> Introduction {
    let peers = match formation {
        _ if node.discovery.is_some() => NODE_IDS.map(|id| id as i32).collect(),
        Formation::Peers(peers) => peers.iter().map(|p| p.id).filter(|id| *id != node.id).collect(),
        Formation::Standalone | Formation::Seeds(_) => Vec::new(),
    };
    let (directory_id, levels, address) = (node.directory_id, node.levels, peer_address(&node.endpoints));
    Introduction {
        directory_id,
        peers,
        levels,
        address,
        cluster: identity.map(Identity::cluster),
        outdated_metadata: None,
        is_marked: identity.is_some_and(|identity| identity.snapshot_mark.is_some()),
    }
}

/// Finds out where a fresh node belongs, stores its identity durably, and then announces it.
pub async fn enter(
    data_dir: &DataDir,
    newcomer: &JoiningNode,
    formation: &Formation,
    announced: &Announced,
    contacts: &Contacts,
) -> Result<Entry, JoinError> {
    let entry = match (formation, &newcomer.discovery) {
        (_, Some(discovery)) => newcomer.enter_by_discovery(discovery).await?,
        (Formation::Peers(peers), None) => {
            let address = |p: &Peer| PeerAddress { raft: p.raft.to_string(), wal: p.wal.to_string() };
            let others = peers.iter().filter(|p| p.id != newcomer.id);
            newcomer.enter_among_peers(others.map(|p| (p.id, address(p))).collect()).await?
        }
        (Formation::Seeds(seeds), None) if !seeds.is_empty() => {
            let addresses = seeds.iter().map(|s| (s.id, s.address.to_string())).collect();
            newcomer.enter_by_seeds(&addresses, announced).await?
        }
        (Formation::Seeds(_), None) => newcomer.enter_as_first_seed(announced, contacts).await?,
        (Formation::Standalone, None) => {
            newcomer.bootstrap(vec![newcomer.as_initial_voter()], newcomer.levels.newest, BTreeMap::new())
        }
    };
    data_dir.store(&entry.identity)?;
    announced.belongs_to(entry.identity.cluster());
    Ok(entry)
}

/// The `host:port` of the `raft` port of each node that is polled.
type PeerAddresses = BTreeMap<i32, String>;

impl JoiningNode {
    /// Returns the id and the data directory by which this node introduces itself.
    pub fn as_initial_voter(&self) -> InitialVoter {
        InitialVoter { id: self.id, directory_id: self.directory_id }
    }

    /// These Raft addresses and those in DNS, each with its dialer.
    async fn targets(&self, addresses: &BTreeSet<String>) -> Vec<(Dialer, String)> {
        let mut targets: Vec<_> = addresses.iter().map(|it| (self.dialer.clone(), it.clone())).collect();
        if let Some(discovery) = &self.discovery {
            let discovered = discovery.addresses().await.unwrap_or_default();
            targets.extend(discovered.into_iter().map(|it| (discovery.dialer(&self.dialer), it)));
        }
        targets
    }

    async fn enter_among_peers(&self, members: BTreeMap<i32, PeerAddress>) -> Result<Entry, JoinError> {
        let addresses: PeerAddresses =
            members.iter().map(|(id, address)| (*id, address.raft.clone())).collect();
        let decide =
            |responses: &HelloResponses| decide_among_peers(self.as_initial_voter(), self.levels, responses);
        match self.poll_until_decided(&addresses, decide).await? {
            Decision::Bootstrap(founders, level) => Ok(self.bootstrap(founders, level, members)),
            Decision::AlreadyInitialVoter(cluster) => Ok(self.initial_voter_entry(cluster, members)),
            Decision::Join(cluster) => self.join(&addresses, &cluster, self.standing()).await,
        }
    }

    fn standing(&self) -> Standing {
        if self.auto_join { Standing::SelfInvited } else { Standing::Member }
    }

    /// Looks the name up again before each attempt. The initial voters learn each other's addresses afterwards, from
    /// their announcements.
    async fn enter_by_discovery(&self, discovery: &Discovery) -> Result<Entry, JoinError> {
        let (me, dialer) = (self.as_initial_voter(), discovery.dialer(&self.dialer));
        let mut backoff = Backoff::fixed(LOOKUP_PAUSE);
        loop {
            let mut members = PeerAddresses::new();
            let decision = async {
                let query = async |address: String| {
                    let response = hello::query(&dialer, &address, me).await;
                    (address, response)
                };
                let addresses = discovery.addresses().await.map_err(|error| error.to_string())?;
                let responses = join_all(addresses.into_iter().map(query)).await;
                let with_cluster = responses.iter().filter_map(|(address, response)| {
                    let response = response.as_ref().ok().filter(|response| response.cluster.is_some())?;
                    Some((response.node_id, address.clone()))
                });
                members.extend(with_cluster);
                decide_by_discovery(
                    me,
                    self.levels,
                    discovery.initial_voters,
                    &responses.into_iter().collect(),
                )
            };
            match decision.await {
                Ok(Decision::Bootstrap(voters, level)) => {
                    return Ok(self.bootstrap(voters, level, BTreeMap::new()));
                }
                Ok(Decision::AlreadyInitialVoter(cluster)) => {
                    return Ok(self.initial_voter_entry(cluster, BTreeMap::new()));
                }
                Ok(Decision::Join(cluster)) => {
                    let attempt = self.try_join(&dialer, &members, &cluster, self.standing());
                    if let Some(entry) = attempt.await? {
                        return Ok(entry);
                    }
                }
                Err(reason) => self.wait_reasons.log_once(self.id, &reason),
            }
            backoff.pause().await;
        }
    }

    async fn enter_by_seeds(
        &self,
        addresses: &PeerAddresses,
        announced: &Announced,
    ) -> Result<Entry, JoinError> {
        let cluster = self.poll_until_decided(addresses, decide_by_seeds).await?;
        announced.respond_to(addresses.keys().copied());
        self.join(addresses, &cluster, Standing::SelfInvited).await
    }

    async fn query_all(&self, addresses: &PeerAddresses) -> HelloResponses {
        let responses = addresses.iter().map(|(id, address)| async {
            (*id, hello::query(&self.dialer, address, self.as_initial_voter()).await)
        });
        join_all(responses).await.into_iter().collect()
    }

    /// Polls all nodes until their responses allow a decision.
    async fn poll_until_decided<T>(
        &self,
        addresses: &PeerAddresses,
        decide: impl Fn(&HelloResponses) -> Result<T, Undecided>,
    ) -> Result<T, BootstrapError> {
        let mut backoff = Backoff::fixed(HELLO_PAUSE);
        loop {
            match decide(&self.query_all(addresses).await) {
                Ok(decision) => return Ok(decision),
                Err(Undecided::Wait(reason)) => self.wait_reasons.log_once(self.id, &reason),
                Err(Undecided::BootstrapError(e)) => return Err(e),
            }
            backoff.pause().await;
        }
    }

    fn bootstrap(
        &self,
        founders: Vec<InitialVoter>,
        level: Level,
        members: BTreeMap<i32, PeerAddress>,
    ) -> Entry {
        let id = self.new_cluster.simple().to_string();
        let nodes: Vec<i32> = founders.iter().map(|f| f.id).collect();
        info!(cluster = %id, ?nodes, level, "bootstrapped a cluster");
        self.initial_voter_entry(Cluster { id, founders, formed: false, founding_level: level }, members)
    }

    fn initial_voter_entry(&self, cluster: Cluster, members: BTreeMap<i32, PeerAddress>) -> Entry {
        let Cluster { id: cluster_id, founders, founding_level, .. } = cluster;
        let identity = self.identity(cluster_id, FIRST_INCARNATION, founders);
        Entry { identity: Identity { founding_level, ..identity }, members }
    }

    /// Repeats the join request until a node gives a final response.
    async fn join(
        &self,
        addresses: &PeerAddresses,
        cluster: &Cluster,
        standing: Standing,
    ) -> Result<Entry, JoinError> {
        let mut backoff = Backoff::fixed(JOIN_PAUSE);
        loop {
            if let Some(entry) = self.try_join(&self.dialer, addresses, cluster, standing).await? {
                return Ok(entry);
            }
            backoff.pause().await;
        }
    }

    /// Sends the join request to each node in turn. `None`: none gave a final response.
    async fn try_join(
        &self,
        dialer: &Dialer,
        addresses: &PeerAddresses,
        cluster: &Cluster,
        standing: Standing,
    ) -> Result<Option<Entry>, JoinError> {
        // This replaces the reason from the search for the cluster, which has ended.
        self.wait_reasons.record(
            self.id,
            "this node's data directory is empty, so it counts towards no majority: if it should have data, stop \
             the node and mount its volume",
        );
        let registration = encode(&self.registration(standing));
        let proof = self.secret.prove(Request::Join { registration: &registration });
        for (peer, address) in addresses {
            match hello::join(dialer, address, registration.clone(), &cluster.id, proof.clone()).await {
                Ok(Verdict::Joined(joined)) => return Ok(Some(self.joined(joined))),
                Ok(Verdict::Refused(reason)) => {
                    return Err(JoinError::Refused { cluster: cluster.id.clone(), node: self.id, reason });
                }
                Ok(Verdict::Later(reason)) => self.wait_reasons.log_once(*peer, &reason),
                Ok(Verdict::OtherIncarnation(_)) => {
                    self.wait_reasons.log_once(*peer, "unexpected response to a registration");
                }
                Err(e) => {
                    self.wait_reasons
                        .log_once(*peer, &format!("node {peer} at {address} does not answer: {e}"));
                }
            }
        }
        Ok(None)
    }

    /// Returns the metadata command that makes this node a member. The node that lets it in must be able to read the
    /// command, whatever the feature level of the cluster: a field of a newer level belongs into the registration
    /// that follows at every start.
    fn registration(&self, standing: Standing) -> Command {
        Command::RegisterBroker {
            id: self.id,
            directory_id: self.directory_id,
            endpoints: self.endpoints.clone(),
            rack: self.rack.clone(),
            version: self.version.clone(),
            levels: self.levels,
            standing,
        }
    }

    fn joined(&self, joined: Joined) -> Entry {
        let Joined { cluster_id, incarnation, founders, members } = joined;
        info!(cluster = %cluster_id, incarnation, "joined a cluster");
        Entry { identity: self.identity(cluster_id, incarnation, founders), members }
    }

    fn identity(&self, cluster_id: String, incarnation: u32, founders: Vec<InitialVoter>) -> Identity {
        Identity {
            cluster_id,
            node_id: self.id,
            incarnation,
            metadata_incarnation: None,
            snapshot_mark: None,
            directory_id: self.directory_id,
            registered: false,
            founders,
            founding_level: FIRST_LEVEL,
        }
    }
}

#[cfg(test)]
mod tests;
