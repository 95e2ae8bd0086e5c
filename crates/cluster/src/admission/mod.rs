//! Join admission: decides which nodes may join the cluster and which data directories are rejected.
//!
//! A joining node can contact any node, because its registration goes through the metadata log.
//!
//! Must never: register a data directory under the id of a node that is running with another one, retire a
//! directory that a partition needs, or take a node for a member whose certificate is for another host than that member's.

mod address_change;
mod renewal;
mod replacement;
mod snapshots;

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use chronik_tls::Certificate;
use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::warn;
use uuid::Uuid;

use super::address_book::AddressBook;
use super::join_secret::{JoinSecret, Request};
use super::snapshots::{Report, ReportInbox};
use super::{MetadataLog, ProposalError};
use chronik_metadata::{BrokerId, Command, Endpoints, GroupId, MetadataError, MetadataImage, Outcome};
use chronik_raft::liveness::Liveness;
use chronik_raft::transport::announce::{AnnounceOutcome, Announcement, Credentials};
use chronik_raft::transport::hello::{Announced, Joined, Verdict};
use chronik_raft::transport::server::BoxFuture;
use chronik_raft::transport::{Admission, Dialer, Standing};
use chronik_util::HostPort;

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
}

impl Registry for (MetadataLog, Liveness) {
    fn image(&self) -> Arc<MetadataImage> {
        self.0.image()
    }

    fn is_alive(&self, broker: BrokerId) -> bool {
        self.1.is_alive(broker)
    }

    fn has_leader(&self) -> bool {
        self.0.leader().is_some()
    }

    fn isr(&self, group: GroupId) -> Vec<BrokerId> {
        self.1.leadership(group).map_or_else(Vec::new, |led| led.isr)
    }

    fn propose(&self, command: Command) -> BoxFuture<Result<Outcome, ProposalError>> {
        let log = self.0.clone();
        Box::pin(async move { log.propose(command, REGISTRATION_TIMEOUT).await })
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
    /// When a false claim to each node id was last logged.
    logged: Mutex<BTreeMap<BrokerId, Instant>>,
}

impl JoinAdmission {
    /// Creates the admission check for a starting node, which neither rejects peers nor accepts joins.
    pub fn new(me: BrokerId, announced: Announced, secret: JoinSecret, dialer: Dialer) -> Self {
        let (addresses, snapshot_reports, registry, logged) = Default::default();
        Self { me, announced, secret, dialer, addresses, snapshot_reports, registry, logged }
    }

    /// The addresses of the other nodes, with the changes that were accepted here.
    pub fn addresses(&self) -> &AddressBook {
        &self.addresses
    }

    /// Requires the join secret or a certificate if this node has a secret. If it has only TLS, a node without a
    /// certificate needs an invitation.
    fn authorize_join(
        &self,
        node: BrokerId,
        needs_invitation: bool,
        registration: &[u8],
        credentials: &Credentials,
    ) -> Result<(), String> {
        match &credentials.certificate {
            Some(certificate) => self.recognise(node, certificate),
            None if self.secret.verifies(Request::Join { registration }, &credentials.proof) => Ok(()),
            None if self.secret.is_set() || (self.dialer.uses_tls() && !needs_invitation) => {
                Err(self.credentials_needed())
            }
            None => Ok(()),
        }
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
}

impl Admission for JoinAdmission {
    fn join(&self, registration: Bytes, cluster_id: String, credentials: Credentials) -> BoxFuture<Verdict> {
        if let Ok(report) = serde_json::from_slice::<Report>(&registration) {
            let authorized = self.authorize_join(report.broker.id, false, &registration, &credentials);
            let verdict = authorized.map_or_else(Verdict::Refused, |()| self.respond_to_report(report));
            return Box::pin(std::future::ready(verdict));
        }
        let cluster = self.announced.get().cluster.clone();
        let (Some(cluster), Some(registry)) = (cluster, self.registry.get().cloned()) else {
            let verdict = Verdict::Later(format!("node {} is still starting", self.me));
            return Box::pin(std::future::ready(verdict));
        };
        if let Ok(command @ Command::RenewBroker { id, .. }) = serde_json::from_slice(&registration) {
            let authorized = check_cluster(&cluster.id, &cluster_id).and_then(|()| {
                self.authorize_join(id, false, &registration, &credentials).map_err(Verdict::Refused)
            });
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
        let me = self.me;
        let newcomer = JoiningNode::read(&registration).and_then(|newcomer| {
            check_cluster(&cluster.id, &cluster_id)?;
            self.authorize_join(newcomer.id, newcomer.needs_invitation, &registration, &credentials)
                .map_err(Verdict::Refused)?;
            Ok(newcomer)
        });
        let addresses = self.addresses.clone();
        Box::pin(async move {
            let admitted = async {
                let newcomer = newcomer?;
                let image = registry.image();
                newcomer.check_image(&image, &cluster.id, |b| b == me || registry.is_alive(b))?;
                if image.broker(newcomer.id).is_some_and(|known| known.directory_id != newcomer.directory_id)
                {
                    replacement::check(&image, newcomer.id, &*registry)
                        .map_err(|obstacle| Verdict::Later(obstacle.to_string()))?;
                }
                let incarnation = newcomer.register(&*registry, &cluster.id).await?;
                let mut members = addresses.members(&registry.image());
                members.remove(&newcomer.id);
                Ok(Joined { cluster_id: cluster.id, incarnation, founders: cluster.founders, members })
            };
            admitted.await.map_or_else(|verdict| verdict, Verdict::Joined)
        })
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

/// A node that requests to join.
struct JoiningNode {
    id: BrokerId,
    directory_id: Uuid,
    endpoints: Endpoints,
    needs_invitation: bool,
    registration: Command,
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

impl JoiningNode {
    fn read(registration: &[u8]) -> Admissible<Self> {
        let command = serde_json::from_slice(registration)
            .map_err(|e| Verdict::Refused(format!("its registration cannot be read: {e}")))?;
        match &command {
            Command::RegisterBroker { standing: chronik_metadata::Standing::InitialVoter, .. } => {
                Err(Verdict::Refused("an initial voter cannot send a join request".into()))
            }
            Command::RegisterBroker { id, directory_id, endpoints, standing, .. } => Ok(Self {
                id: *id,
                directory_id: *directory_id,
                endpoints: endpoints.clone(),
                needs_invitation: *standing == chronik_metadata::Standing::Member,
                registration: command,
            }),
            _ => Err(Verdict::Refused("the request is not a registration".into())),
        }
    }

    /// Rejects a node that the metadata would reject anyway, which saves an entry in the log. Also rejects a
    /// node that would replace one that is alive: that cannot be seen when the entry is applied. This image
    /// may be behind.
    fn check_image(
        &self,
        image: &MetadataImage,
        cluster: &str,
        is_alive: impl Fn(BrokerId) -> bool,
    ) -> Admissible<()> {
        let known = image.broker(self.id);
        if image.is_retired(&self.directory_id) {
            return Err(Verdict::Refused(removed(self.id)));
        }
        if known.is_none_or(|b| b.directory_id != self.directory_id) && is_alive(self.id) {
            let at = known.map(|b| format!(" at {}", b.endpoints.raft)).unwrap_or_default();
            return Err(Verdict::Refused(format!(
                "node {} is running{at} with another data directory: stop it first, or give this node another node_id",
                self.id
            )));
        }
        if self.needs_invitation && known.is_none() && !image.invited().contains_key(&self.id) {
            return Err(self.not_invited(cluster));
        }
        Ok(())
    }

    async fn register(&self, registry: &dyn Registry, cluster: &str) -> Admissible<u32> {
        match registry.propose(self.registration.clone()).await {
            Ok(Outcome::BrokerRegistered { incarnation }) => Ok(incarnation),
            Ok(other) => Err(Verdict::Later(format!("unexpected response to a registration: {other:?}"))),
            Err(ProposalError::Refused(MetadataError::NotInvited { .. })) => Err(self.not_invited(cluster)),
            Err(ProposalError::Refused(MetadataError::DirectoryRetired { .. })) => {
                Err(Verdict::Refused(removed(self.id)))
            }
            Err(ProposalError::Refused(e @ MetadataError::DirectoryNeeded { .. })) => {
                Err(Verdict::Later(e.to_string()))
            }
            Err(ProposalError::Refused(e)) => Err(Verdict::Refused(e.to_string())),
            Err(e @ (ProposalError::NoLeader(_) | ProposalError::TimedOut(_))) => {
                Err(Verdict::Later(e.to_string()))
            }
        }
    }

    fn not_invited(&self, cluster: &str) -> Verdict {
        let Endpoints { kafka, wal, raft, .. } = &self.endpoints;
        Verdict::Later(format!(
            "node {id} is not a member of cluster {cluster}: run `chronikctl add-node {id} --kafka {kafka} --wal {wal} \
             --raft {raft}` on any node",
            id = self.id
        ))
    }
}

#[cfg(test)]
pub(super) mod tests;
