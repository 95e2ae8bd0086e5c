//! Registers this node with the cluster.
//!
//! Must never: continue before the registration of this node is in the metadata that it knows.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chronik_config::{NodeConfig, settings};
use chronik_node::data::access::keys::is_issued;
use chronik_util::HostPort;
use chronik_util::retry::Backoff;
use tokio::time::Instant;
use tracing::{info, warn};
use uuid::Uuid;

use super::admin_key::keep_admin_key;
use super::progress::Progress;
use super::{Host, StartError, known_levels};
use chronik_cluster::address_book::peer_address;
use chronik_cluster::direct_upgrade::reach_serving_level;
use chronik_cluster::discovery::Discovery;
use chronik_cluster::identity::Identity;
use chronik_cluster::join_secret::JoinSecret;
use chronik_cluster::joining::JoiningNode;
use chronik_cluster::wait_reasons::WaitReasons;
use chronik_cluster::{MetadataLog, ProposalError};
use chronik_metadata::{
    AdminKey, BrokerId, Command, Endpoints, MIN_SERVING_LEVEL, MetadataError, MetadataImage, Outcome,
    Standing,
};
use chronik_node::base::context::Context;
use chronik_node::base::tasks::Task;
use chronik_raft::liveness::Liveness;
use chronik_raft::transport::{Dialer, Peers, Positions, hello};
use chronik_status::views::starting::Stage;
use chronik_wal::disk::Disk;

fn endpoints(config: &NodeConfig) -> Endpoints {
    Endpoints {
        kafka: config.advertise.kafka.clone(),
        wal: config.advertise.wal.clone(),
        raft: config.advertise.raft.clone(),
        admin: config.advertise.admin.clone(),
    }
}

pub(super) fn joining_node(
    config: &NodeConfig,
    directory_id: Uuid,
    host: &Host,
    dialer: Dialer,
    wait_reasons: WaitReasons,
) -> JoiningNode {
    let initial_voters = config.get(&settings::INITIAL_VOTERS);
    JoiningNode {
        id: config.node_id,
        directory_id,
        new_cluster: (host.new_id)(),
        endpoints: endpoints(config),
        rack: config.rack.clone(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        levels: known_levels(config),
        dialer: dialer
            .with_sender(peer_address(&endpoints(config)))
            .with_policy(config.policy_report().encode().into()),
        discovery: config.discovery().map(|name| Discovery {
            name,
            initial_voters,
            resolver: host.resolver.clone(),
        }),
        auto_join: config.get(&settings::AUTO_JOIN),
        secret: JoinSecret::of(config),
        wait_reasons,
    }
}

/// How long one attempt waits for the cluster before a warning is logged.
const REGISTRATION_PATIENCE: Duration = Duration::from_secs(10);

/// Registers this node with the cluster. Waits for a metadata leader and the serving level as long as it takes. If the
/// cluster knows the node under another incarnation, reports that to `positions` and never returns.
pub(super) async fn register(
    config: &NodeConfig,
    disk: &dyn Disk,
    identity: &Identity,
    metadata: &MetadataLog,
    (peers, positions, liveness): (&Peers, &Positions, &Liveness),
    node: &JoiningNode,
    progress: &Progress,
) -> Result<(), StartError> {
    if config.is_development() {
        // A proposal without a leader would pause for much longer than this election takes.
        Backoff::fixed(Duration::from_millis(1)).until(|| metadata.leader().is_some()).await;
    }
    let (cluster_id, level) = (identity.cluster_id.clone(), identity.founding_level);
    propose_until_done(metadata, peers, Command::SetClusterId { cluster_id, level }).await?;
    let own = identity.metadata_replica().incarnation;
    // An image from before a renewal would start the replicas that this node has given up.
    let is_applied = |image: &MetadataImage| {
        image.broker(identity.node_id).is_some_and(|b| {
            let is_renewed = b.incarnation >= identity.incarnation && b.metadata_replica().incarnation >= own;
            let is_current =
                (&b.endpoints, &b.version, b.levels) == (&node.endpoints, &node.version, node.levels);
            b.directory_id == identity.directory_id && is_renewed && is_current
        })
    };
    // A leader that raises the level for absent nodes may overwrite a registration that arrives at that moment.
    loop {
        if let Outcome::BrokerRegistered { incarnation } =
            register_endpoints(config, identity, metadata, (peers, liveness), node).await?
            && incarnation != own
        {
            positions.report_loss(format!(
                "the cluster knows it as incarnation {incarnation}, and its disk as {own}"
            ));
            return std::future::pending().await;
        }
        if !metadata.wait_for(Instant::now() + REGISTRATION_PATIENCE, is_applied).await {
            warn!("waiting for this node's registration to appear in the metadata");
            continue;
        }
        super::policy::report_at_start(config, metadata).await;
        if metadata.image().level() < MIN_SERVING_LEVEL {
            progress.begin(Stage::RaisingLevel);
            reach_serving_level(node, metadata).await;
        }
        if is_applied(&metadata.image()) {
            break;
        }
    }
    if config.admin_api_key.as_ref().is_none_or(is_issued) {
        let drawn = AdminKey::new(Uuid::new_v4().simple().to_string());
        if let Outcome::AdminKey { key } =
            propose_until_done(metadata, peers, Command::SetAdminKey { key: drawn }).await?
        {
            keep_admin_key(disk, config, &key)?;
        }
    }
    Ok(())
}

/// Registers this node's addresses, which may still be registered to another node.
///
/// If that node is down and this one responds at its Raft address, this node does not wait for it: with an empty disk,
/// it would in turn wait for this node's replicas. Otherwise a node that has moved releases its own previous addresses,
/// in case they were swapped, and waits for the other node.
async fn register_endpoints(
    config: &NodeConfig,
    identity: &Identity,
    metadata: &MetadataLog,
    (peers, liveness): (&Peers, &Liveness),
    node: &JoiningNode,
) -> Result<Outcome, StartError> {
    let registration_as = |standing, endpoints| Command::RegisterBroker {
        id: config.node_id,
        directory_id: identity.directory_id,
        endpoints,
        rack: config.rack.clone(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        levels: known_levels(config),
        standing,
    };
    let standing = if identity.is_initial_voter() { Standing::InitialVoter } else { Standing::Member };
    let registration = |endpoints| registration_as(standing, endpoints);
    let has_moved = || {
        metadata.image().broker(config.node_id).is_some_and(|me| me.endpoints.raft != config.advertise.raft)
    };
    let mut is_released = false;
    loop {
        let mut result = propose_until_done(metadata, peers, registration(endpoints(config))).await;
        let relocation = registration_as(Standing::Relocated, endpoints(config));
        if let Err(StartError::Refused(MetadataError::AddressTaken { owner, .. })) = result
            && metadata.image().registered(node.id)
            && metadata.image().check_level(&relocation).is_ok()
            && is_vacated(owner, node, liveness).await
        {
            result = propose_until_done(metadata, peers, relocation).await;
            if result.is_ok() {
                info!(peer = owner, "registered the previous addresses of a node that is down");
            }
        }
        match result {
            Err(StartError::Refused(taken @ MetadataError::AddressTaken { .. })) if has_moved() => {
                let reason = format!("{taken}. If that node has moved too, start it at its new address");
                if node.wait_reasons.record(config.node_id, &reason) {
                    warn!("waiting for another node to register its new address: {reason}");
                }
                if !is_released {
                    let nowhere =
                        |port| HostPort::new(format!("node-{}-is-moving.invalid", config.node_id), port);
                    let [kafka, wal, raft, admin] = [1, 2, 3, 4].map(nowhere);
                    propose_until_done(metadata, peers, registration(Endpoints { kafka, wal, raft, admin }))
                        .await?;
                    let release = Command::SetListeners { id: config.node_id, listeners: BTreeMap::new() };
                    // The level has not been raised yet, and the earliest ones have no listeners.
                    if metadata.image().check_level(&release).is_ok() {
                        propose_until_done(metadata, peers, release).await?;
                    }
                    is_released = true;
                }
                // Registrations that are rejected take space in the log too.
                let before = metadata.image();
                let has_changed = |image: &MetadataImage| image.brokers() != before.brokers();
                metadata.wait_for(Instant::now() + REGISTRATION_PATIENCE, has_changed).await;
            }
            registered => return registered,
        }
    }
}

/// Whether `owner` is down, and this node responds at the Raft address that it advertises. A node with a wrong address in
/// its configuration does not.
async fn is_vacated(owner: BrokerId, node: &JoiningNode, liveness: &Liveness) -> bool {
    liveness.wait_for_first_gossip(&[owner]).await;
    let response =
        hello::query(&node.dialer, &node.endpoints.raft.to_string(), node.as_initial_voter()).await;
    response.is_ok_and(|found| (found.node_id, found.directory_id) == (node.id, node.directory_id))
        && !liveness.is_alive(owner)
}

async fn propose_until_done(
    metadata: &MetadataLog,
    peers: &Peers,
    command: Command,
) -> Result<Outcome, StartError> {
    loop {
        match metadata.propose(command.clone(), REGISTRATION_PATIENCE).await {
            Ok(outcome) => return Ok(outcome),
            Err(ProposalError::Refused(e @ MetadataError::DirectoryRetired { .. })) => {
                return Err(StartError::Retired(e.to_string()));
            }
            Err(ProposalError::Refused(e)) => return Err(StartError::Refused(e)),
            Err(e @ (ProposalError::NoLeader(_) | ProposalError::TimedOut(_))) => {
                let missing = |(id, address)| format!("; no connection to node {id} at {address}");
                let missing: String = peers.unconnected().into_iter().map(missing).collect();
                warn!(
                    "waiting for quorum: {e}{missing}; start the missing nodes, or correct their addresses in this \
                     node's configuration; see disasters.md"
                );
            }
        }
    }
}

/// Keeps this node's further listeners in the metadata equal to its configuration.
///
/// A listener whose address another node still has is withdrawn until that address is free. Its previous address is
/// thereby released, so that nodes which have swapped addresses do not wait for each other.
pub(super) async fn announce_listeners(context: Arc<Context>, task: Task) {
    let (config, metadata) = (&context.config, &context.metadata);
    let further = config.further_listeners.iter();
    let listeners: BTreeMap<_, _> = further.map(|l| (l.name.clone(), l.advertise.clone())).collect();
    let mut changes = metadata.changes();
    let mut backoff = Backoff::fixed(REGISTRATION_PATIENCE);
    loop {
        changes.mark_unchanged();
        let image = metadata.image();
        let mut free = listeners.clone();
        free.retain(|_, address| image.check_free(config.node_id, [&*address]).is_ok());
        let is_known = image.broker(config.node_id).is_none_or(|me| me.listeners == free);
        if !is_known {
            let command = Command::SetListeners { id: config.node_id, listeners: free };
            if !task.record(metadata.propose(command, REGISTRATION_PATIENCE).await.map(drop)) {
                backoff.pause().await;
                continue;
            }
        }
        let changed = if task.record(image.check_free(config.node_id, listeners.values())) {
            changes.changed().await
        } else {
            // A conflict becomes a health finding only if it is recorded repeatedly.
            tokio::time::timeout(REGISTRATION_PATIENCE, changes.changed()).await.unwrap_or(Ok(()))
        };
        if changed.is_err() {
            return;
        }
    }
}
