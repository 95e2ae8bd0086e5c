//! Decides on the join request of an empty data directory, and registers it.
//!
//! An id that is a member's or is invited belongs to an address. A node takes such an id only if it has credentials, or
//! responds when this member calls that address. Any other id needs a cluster that admits [`uninvited`] nodes.
//!
//! Must never: rely on the standing or the addresses that a request states, or admit a node on outdated metadata.

use std::sync::Arc;

use chronik_config::NODE_IDS;
use chronik_config::policy::{AdminPort, Report};
use chronik_metadata::{BrokerId, Command, Endpoints, MetadataError, MetadataImage, Outcome, Standing};
use chronik_raft::transport::hello::{Cluster, InitialVoter, Verdict};
use uuid::Uuid;

use super::{Admissible, ConfigSource, Contacts, Registry, removed, replacement, uninvited};
use crate::ProposalError;

/// A node that requests to join.
pub(super) struct JoiningNode {
    pub id: BrokerId,
    pub directory_id: Uuid,
    pub endpoints: Endpoints,
    registration: Command,
}

impl JoiningNode {
    pub fn read(registration: &[u8]) -> Admissible<Self> {
        let command = serde_json::from_slice(registration)
            .map_err(|e| Verdict::Refused(format!("its registration cannot be read: {e}")))?;
        match &command {
            Command::RegisterBroker { standing: Standing::InitialVoter, .. } => {
                Err(Verdict::Refused("an initial voter cannot send a join request".into()))
            }
            Command::RegisterBroker { id, directory_id, endpoints, .. } => Ok(Self {
                id: *id,
                directory_id: *directory_id,
                endpoints: endpoints.clone(),
                registration: command,
            }),
            _ => Err(Verdict::Refused("the request is not a registration".into())),
        }
    }

    /// Its addresses, as flags of `chronikctl`.
    fn flags(&self) -> String {
        let Endpoints { kafka, wal, raft, .. } = &self.endpoints;
        format!("--kafka {kafka} --wal {wal} --raft {raft}")
    }
}

/// One join request, and the member that decides on it.
pub(super) struct Gate {
    pub me: BrokerId,
    pub cluster: Cluster,
    pub registry: Arc<dyn Registry>,
    /// `None` while this member starts.
    pub config: Option<ConfigSource>,
    pub contacts: Contacts,
    pub node: JoiningNode,
    /// What the node's configuration contributes to the cluster's policy.
    pub policy: Report,
    /// Whether the node has the join secret or a node certificate, or why its request is rejected.
    pub has_credentials: Result<bool, String>,
    /// The rejection of an uninvited node without credentials, if the cluster has any.
    pub credentials_needed: Option<String>,
}

impl Gate {
    /// Registers the node, and returns its incarnation.
    pub async fn admit(&self) -> Admissible<u32> {
        // Catching up writes to the log, which a node that keeps being rejected must not cause.
        self.check().await?;
        self.check_policy()?;
        self.registry.catch_up().await.map_err(|e| Verdict::Later(e.to_string()))?;
        let standing = self.check().await?;
        self.check_policy()?;
        self.register(standing).await
    }

    fn check_policy(&self) -> Admissible<()> {
        let image = self.registry.image();
        let policy = image.policy_of(Some(self.node.id)).unwrap_or_default();
        policy.admit(&self.policy).map_err(|why| self.reject(Verdict::Refused, why))?;
        let has_tls =
            |id: &BrokerId| image.policy().report(*id).is_some_and(|it| it.admin_port == AdminPort::Tls);
        if self.policy.admin_port == AdminPort::Open
            && has_tls(&self.me)
            && image.brokers().keys().all(has_tls)
        {
            let why = "all members serve the admin API with TLS, and this node would serve it to other hosts \
                       without: add [admin_tls] to its configuration";
            return Err(self.reject(Verdict::Refused, why.into()));
        }
        Ok(())
    }

    /// Returns what entitles the node to register. The image may be behind.
    async fn check(&self) -> Admissible<Standing> {
        let (image, id) = (self.registry.image(), self.node.id);
        let has_credentials =
            self.has_credentials.clone().map_err(|why| self.reject(Verdict::Refused, why))?;
        self.check_directory(&image).map_err(|why| self.reject(Verdict::Refused, why))?;
        if let Some(member) = image.broker(id) {
            if !has_credentials {
                self.check_at_members_address(&image, &member.endpoints).await?;
            }
            if member.directory_id != self.node.directory_id {
                replacement::check(&image, id, &*self.registry)
                    .map_err(|obstacle| self.reject(Verdict::Later, obstacle.to_string()))?;
            }
            return Ok(Standing::Member);
        }
        if let Some(invited) = image.invited().get(&id) {
            if !has_credentials {
                self.check_at_invited_address(invited).await?;
            }
            return Ok(Standing::Member);
        }
        self.check_uninvited(&image, has_credentials).map(|()| Standing::SelfInvited)
    }

    /// Makes the rejection visible on this member.
    fn reject(&self, verdict: fn(String) -> Verdict, reason: String) -> Verdict {
        let JoiningNode { id, directory_id, endpoints, .. } = &self.node;
        self.contacts.reject(*id, *directory_id, &endpoints.raft.to_string(), &reason);
        verdict(reason)
    }

    /// Rejects a retired directory, and one that would replace a node that is alive: that cannot be seen when the
    /// registration is applied.
    fn check_directory(&self, image: &MetadataImage) -> Result<(), String> {
        let JoiningNode { id, directory_id, .. } = self.node;
        let known = image.broker(id);
        if image.is_retired(&directory_id) {
            return Err(removed(id));
        }
        if known.is_none_or(|b| b.directory_id != directory_id)
            && (id == self.me || self.registry.is_alive(id))
        {
            let at = known.map_or_default(|b| format!(" at {}", b.endpoints.raft));
            return Err(format!(
                "node {id} is running{at} with another data directory: a further node needs its own node_id and \
                 files; only to replace node {id}, stop it first"
            ));
        }
        Ok(())
    }

    async fn responds_at(&self, endpoints: &Endpoints) -> Result<(), String> {
        let node = InitialVoter { id: self.node.id, directory_id: self.node.directory_id };
        self.registry.responds_at(node, endpoints.raft.to_string()).await
    }

    async fn check_at_members_address(&self, image: &MetadataImage, member: &Endpoints) -> Admissible<()> {
        self.responds_at(member).await.map_err(|cause| {
            let is_unused =
                |id: &i32| !image.registered(*id) && !image.invited().contains_key(id) && !image.was_removed(*id);
            let unused = NODE_IDS.map(|id| id as i32).find(is_unused).map_or("ID".into(), |id| id.to_string());
            let reason = format!(
                "node {id} is a member at {}, and this empty data directory does not respond there ({cause}): start \
                 it at that address, or set the same join_secret on all nodes. To replace node {id} by another \
                 node, set node_id = {unused} and run `chronikctl node replace {id} --with {unused} {}`",
                member.raft,
                self.node.flags(),
                id = self.node.id
            );
            self.reject(Verdict::Later, reason)
        })
    }

    async fn check_at_invited_address(&self, invited: &Endpoints) -> Admissible<()> {
        self.responds_at(invited).await.map_err(|cause| {
            let reason = format!(
                "node {id} is invited at {}, and does not respond there ({cause}): if that address is wrong, run \
                 `chronikctl remove-node {id}`, and then `chronikctl add-node {id} {}`",
                invited.raft,
                self.node.flags(),
                id = self.node.id
            );
            self.reject(Verdict::Later, reason)
        })
    }

    fn check_uninvited(&self, image: &MetadataImage, has_credentials: bool) -> Admissible<()> {
        let Some(config) = &self.config else {
            return Err(Verdict::Later(format!("node {} is still starting", self.me)));
        };
        let is_formed_from_seeds = uninvited::is_formed_from_seeds(image, &self.cluster.founders, self.me);
        uninvited::check(&config(), image, is_formed_from_seeds).map_err(|closed| {
            let reason = format!("{}. The cluster requires that because {closed}", self.invitation_needed());
            self.reject(Verdict::Later, reason)
        })?;
        match &self.credentials_needed {
            Some(reason) if !has_credentials => Err(self.reject(Verdict::Refused, reason.clone())),
            _ => Ok(()),
        }
    }

    fn invitation_needed(&self) -> String {
        format!(
            "node {id} is not a member of cluster {}: run `chronikctl add-node {id} {}` on any node",
            self.cluster.id,
            self.node.flags(),
            id = self.node.id
        )
    }

    async fn register(&self, entitlement: Standing) -> Admissible<u32> {
        let mut registration = self.node.registration.clone();
        if let Command::RegisterBroker { standing, .. } = &mut registration {
            *standing = entitlement;
        }
        match self.registry.propose(registration).await {
            Ok(Outcome::BrokerRegistered { incarnation }) => Ok(incarnation),
            Ok(other) => Err(Verdict::Later(format!("unexpected response to a registration: {other:?}"))),
            Err(ProposalError::Refused(MetadataError::NotInvited { .. })) => {
                Err(self.reject(Verdict::Later, self.invitation_needed()))
            }
            Err(ProposalError::Refused(MetadataError::DirectoryRetired { .. })) => {
                Err(self.reject(Verdict::Refused, removed(self.node.id)))
            }
            Err(ProposalError::Refused(e @ MetadataError::DirectoryNeeded { .. })) => {
                Err(Verdict::Later(e.to_string()))
            }
            Err(ProposalError::Refused(e)) => Err(self.reject(Verdict::Refused, e.to_string())),
            Err(e @ (ProposalError::NoLeader(_) | ProposalError::TimedOut(_))) => {
                Err(Verdict::Later(e.to_string()))
            }
        }
    }
}
