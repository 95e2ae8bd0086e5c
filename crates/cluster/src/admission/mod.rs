//! Join admission: decides which nodes may join the cluster and which data directories are rejected.
//!
//! A joining node can contact any node, because its registration goes through the metadata log.
//!
//! Must never: register a data directory under the id of a node that is running with another one, retire a
//! directory that a partition needs, or take a node for a member whose certificate is for another host than that member's.

mod address_change;
mod contacts;
mod gate;
mod renewal;
mod replacement;
mod snapshots;
mod uninvited;

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use chronik_config::NodeConfig;
use chronik_tls::Certificate;
use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::warn;
use uuid::Uuid;

use super::address_book::AddressBook;
use super::join_secret::{JoinSecret, Request};
use super::snapshots::{Report, ReportInbox};
use super::{MetadataLog, ProposalError};
use chronik_metadata::{BrokerId, Command, Endpoints, GroupId, MetadataImage, Outcome};
use chronik_raft::liveness::Liveness;
use chronik_raft::transport::announce::{AnnounceOutcome, Announcement, Credentials};
use chronik_raft::transport::hello::{self, Announced, InitialVoter, Joined, Verdict};
use chronik_raft::transport::server::BoxFuture;
use chronik_raft::transport::{Admission, Dialer, Standing};
use chronik_util::HostPort;
use gate::{Gate, JoiningNode};

pub use contacts::Contacts;
pub use uninvited::config_view;

/// How long a registration may wait for a metadata leader before the joining node is asked to retry.
const REGISTRATION_TIMEOUT: Duration = Duration::from_secs(5);
/// The minimum interval between log lines about peers that claim a node id with the wrong certificate.
const LOG_INTERVAL: Duration = Duration::from_mins(1);

/// Access to this node's cluster metadata and liveness view.
pub trait Registry: Send + Sync + 'static {
    /// The newest image.
    fn image(&self) -> Arc<MetadataImage>;
    /// Whether the broker is alive.
    fn is_alive(&self, broker: BrokerId) -> bool;
    /// Whether the metadata has a leader, and a majority of its voters is alive.
    fn has_leader(&self) -> bool;
    /// The in-sync replicas of a partition; none without a live leader.
    fn isr(&self, group: GroupId) -> Vec<BrokerId>;
    /// Proposes a command, and waits for its outcome.
    fn propose(&self, command: Command) -> BoxFuture<Result<Outcome, ProposalError>>;
    /// Waits until the image has everything that was committed before the call.
    fn catch_up(&self) -> BoxFuture<Result<(), ProposalError>>;
    /// Checks that this data directory of the node responds at the Raft address. The error states what happened instead.
    fn responds_at(&self, node: InitialVoter, raft: String) -> BoxFuture<Result<(), String>>;
}

/// Returns the configuration in force.
type ConfigSource = Arc<dyn Fn() -> Arc<NodeConfig> + Send + Sync>;

/// The [`Registry`] of a running node.
pub struct NodeRegistry {
    /// Its metadata.
    pub metadata: MetadataLog,
    /// Its view of the other nodes.
    pub liveness: Liveness,
    /// Opens its connections.
    pub dialer: Dialer,
    /// Its id and data directory.
    pub me: InitialVoter,
}

impl Registry for NodeRegistry {
    fn image(&self) -> Arc<MetadataImage> {
        self.metadata.image()
    }

    fn is_alive(&self, broker: BrokerId) -> bool {
        self.liveness.is_alive(broker)
    }

    fn has_leader(&self) -> bool {
        self.metadata.leader().is_some()
    }

    fn isr(&self, group: GroupId) -> Vec<BrokerId> {
        self.liveness.leadership(group).map_or_else(Vec::new, |led| led.isr)
    }

    fn propose(&self, command: Command) -> BoxFuture<Result<Outcome, ProposalError>> {
        let log = self.metadata.clone();
        Box::pin(async move { log.propose(command, REGISTRATION_TIMEOUT).await })
    }

    fn catch_up(&self) -> BoxFuture<Result<(), ProposalError>> {
        let log = self.metadata.clone();
        Box::pin(async move { log.catch_up(REGISTRATION_TIMEOUT).await })
    }

    fn responds_at(&self, node: InitialVoter, raft: String) -> BoxFuture<Result<(), String>> {
        let (dialer, me) = (self.dialer.clone(), self.me);
        Box::pin(async move {
            let found = hello::query(&dialer, &raft, me).await.map_err(|e| e.to_string())?;
            let is_same = (found.node_id, found.directory_id) == (node.id, node.directory_id);
            if is_same { Ok(()) } else { Err("another process responds".into()) }
        })
    }
}

/// Decides which nodes may take part in the cluster, based on this node's metadata.
pub struct JoinAdmission {
    me: BrokerId,
    announced: Announced,
    secret: JoinSecret,
    dialer: Dialer,
    addresses: AddressBook,
    snapshot_reports: ReportInbox,
    registry: OnceLock<Arc<dyn Registry>>,
    config: OnceLock<ConfigSource>,
    contacts: Contacts,
    /// When a false claim to each node id was last logged.
    logged: Mutex<BTreeMap<BrokerId, Instant>>,
}

impl JoinAdmission {
    /// Creates the admission check for a starting node, which neither rejects peers nor accepts joins.
    pub fn new(me: BrokerId, announced: Announced, secret: JoinSecret, dialer: Dialer) -> Self {
        let (addresses, snapshot_reports, registry, config, contacts, logged) = Default::default();
        Self {
            me,
            announced,
            secret,
            dialer,
            addresses,
            snapshot_reports,
            registry,
            config,
            contacts,
            logged,
        }
    }

    /// The addresses of the other nodes, with the changes that were accepted here.
    pub fn addresses(&self) -> &AddressBook {
        &self.addresses
    }

    /// The nodes that have contacted this one without belonging to its cluster.
    pub fn contacts(&self) -> &Contacts {
        &self.contacts
    }

    /// Returns whether the node has the join secret or a certificate. If this node has a secret, it needs either.
    fn authenticate(
        &self,
        node: BrokerId,
        registration: &[u8],
        credentials: &Credentials,
    ) -> Result<bool, String> {
        match &credentials.certificate {
            Some(certificate) => self.recognise(node, certificate).map(|()| true),
            None if self.secret.verifies(Request::Join { registration }, &credentials.proof) => Ok(true),
            None if self.secret.is_set() => Err(self.credentials_needed()),
            None => Ok(false),
        }
    }

    /// Requires the join secret or a certificate, if this node is configured with either.
    fn authorize(
        &self,
        node: BrokerId,
        registration: &[u8],
        credentials: &Credentials,
    ) -> Result<(), String> {
        let has_credentials = self.authenticate(node, registration, credentials)?;
        if has_credentials || !self.dialer.uses_tls() { Ok(()) } else { Err(self.credentials_needed()) }
    }

    fn credentials_needed(&self) -> String {
        let remedy = if self.secret.is_set() {
            "the join secret is missing or wrong: set CHRONIK_JOIN_SECRET to the same value as on"
        } else {
            "a node certificate is required: configure [node_tls] as on"
        };
        format!("{remedy} node {}", self.me)
    }

    /// Checks that the certificate is valid for the host where the node is registered, or to which this node has
    /// followed it.
    fn check_certificate(
        &self,
        image: &MetadataImage,
        node: BrokerId,
        certificate: &Certificate,
    ) -> Result<(), String> {
        recognise(image, node, certificate).or_else(|reason| {
            let current = self.addresses.address(image, node).and_then(|address| address.raft.parse().ok());
            current.filter(|current: &HostPort| certificate.is_for(&current.host)).map(drop).ok_or(reason)
        })
    }

    /// Starts using the metadata for decisions. Call this once the metadata group runs on this node.
    pub fn open(&self, registry: impl Registry) {
        drop(self.registry.set(Arc::new(registry)));
    }

    /// Starts deciding on uninvited nodes. `config` returns the configuration in force.
    pub fn configure(&self, config: impl Fn() -> Arc<NodeConfig> + Send + Sync + 'static) {
        drop(self.config.set(Arc::new(config)));
    }
}

impl Admission for JoinAdmission {
    fn join(&self, registration: Bytes, cluster_id: String, credentials: Credentials) -> BoxFuture<Verdict> {
        if let Ok(report) = serde_json::from_slice::<Report>(&registration) {
            let authorized = self.authorize(report.broker.id, &registration, &credentials);
            let verdict = authorized.map_or_else(Verdict::Refused, |()| self.respond_to_report(report));
            return Box::pin(std::future::ready(verdict));
        }
        let cluster = self.announced.get().cluster.clone();
        let (Some(cluster), Some(registry)) = (cluster, self.registry.get().cloned()) else {
            let verdict = Verdict::Later(format!("node {} is still starting", self.me));
            return Box::pin(std::future::ready(verdict));
        };
        if let Ok(command @ Command::RenewBroker { id, .. }) = serde_json::from_slice(&registration) {
            let authorized = check_cluster(&cluster.id, &cluster_id)
                .and_then(|()| self.authorize(id, &registration, &credentials).map_err(Verdict::Refused));
            return match authorized {
                Ok(()) => Box::pin(renewal::admit(
                    registry,
                    self.addresses.clone(),
                    cluster,
                    (id, credentials.raft),
                    command,
                )),
                Err(verdict) => Box::pin(std::future::ready(verdict)),
            };
        }
        let node =
            match check_cluster(&cluster.id, &cluster_id).and_then(|()| JoiningNode::read(&registration)) {
                Ok(node) => node,
                Err(verdict) => return Box::pin(std::future::ready(verdict)),
            };
        let gate = Gate {
            me: self.me,
            cluster,
            registry,
            config: self.config.get().cloned(),
            contacts: self.contacts.clone(),
            policy: chronik_config::policy::Report::decode(&credentials.policy),
            has_credentials: self.authenticate(node.id, &registration, &credentials),
            credentials_needed: self.dialer.uses_tls().then(|| self.credentials_needed()),
            node,
        };
        let addresses = self.addresses.clone();
        Box::pin(async move {
            let incarnation = match gate.admit().await {
                Ok(incarnation) => incarnation,
                Err(verdict) => return verdict,
            };
            let mut members = addresses.members(&gate.registry.image());
            members.remove(&gate.node.id);
            let (cluster_id, founders) = (gate.cluster.id, gate.cluster.founders);
            Verdict::Joined(Joined { cluster_id, incarnation, founders, members })
        })
    }

    fn record_foreign_caller(&self, node: BrokerId, cluster_id: &str, raft: &str) {
        self.contacts.record_caller(node, cluster_id, raft);
    }

    fn announce(
        self: Arc<Self>,
        announcement: Announcement,
        credentials: Credentials,
    ) -> BoxFuture<Option<AnnounceOutcome>> {
        Box::pin(async move {
            let image = self.registry.get()?.image();
            Some(self.decide_address(&image, announcement, &credentials).await)
        })
    }

    fn check_address(&self, node: BrokerId, stated: &str) -> Result<(), String> {
        match self.registry.get().and_then(|registry| self.addresses.address(&registry.image(), node)) {
            Some(known) if known.to_string() != stated => Err(format!(
                "node {} knows node {node} at {}, and has not accepted another address",
                self.me, known.raft
            )),
            _ => Ok(()),
        }
    }

    fn standing(&self, node: BrokerId, directory_id: &str) -> Standing {
        let (Some(registry), Ok(directory)) = (self.registry.get(), directory_id.parse::<Uuid>()) else {
            return Standing::Good;
        };
        standing(&registry.image(), node, directory)
    }

    fn recognise(&self, node: BrokerId, certificate: &Certificate) -> Result<(), String> {
        let Some(registry) = self.registry.get() else { return Ok(()) };
        let recognised = self.check_certificate(&registry.image(), node, certificate);
        if let Err(reason) = &recognised {
            let mut logged = self.logged.lock();
            if logged.get(&node).is_none_or(|at| at.elapsed() >= LOG_INTERVAL) {
                logged.insert(node, Instant::now());
                warn!(node, "refused a node that claims to be this one: {reason}");
            }
        }
        recognised
    }
}

/// Checks that the certificate is valid for the host where the node is registered. A node that is not registered may
/// come from anywhere.
fn recognise(image: &MetadataImage, node: BrokerId, certificate: &Certificate) -> Result<(), String> {
    let Some(Endpoints { raft, wal, .. }) = image.broker(node).map(|broker| &broker.endpoints) else {
        return Ok(());
    };
    if certificate.is_for(&raft.host) || certificate.is_for(&wal.host) {
        return Ok(());
    }
    Err(format!(
        "its certificate is for {}, and not for {}, where node {node} is registered",
        certificate.names().join(", "),
        raft.host
    ))
}

/// Returns whether the cluster accepts this data directory of the node, or has retired it.
pub fn standing(image: &MetadataImage, node: BrokerId, directory: Uuid) -> Standing {
    if !image.is_retired(&directory) {
        return Standing::Good;
    }
    Standing::Retired(match image.broker(node) {
        Some(_) => format!(
            "node {node} was replaced: it runs with another data directory now; this one must not be used again: set it \
             aside until all partitions are available"
        ),
        None => removed(node),
    })
}

fn removed(node: BrokerId) -> String {
    format!(
        "node {node} was removed from the cluster; to join again start it with an empty data directory, and keep this \
         one until all partitions are available"
    )
}

/// A result whose error is any verdict but [`Verdict::Joined`].
type Admissible<T> = Result<T, Verdict>;

fn check_cluster(ours: &str, meant: &str) -> Admissible<()> {
    if meant.is_empty() || meant == ours {
        return Ok(());
    }
    Err(Verdict::Refused(format!(
        "it expects cluster {meant}, but the contacted node belongs to cluster {ours}: check the configured addresses"
    )))
}

#[cfg(test)]
pub(super) mod tests;
