//! The middle steps of a start: the node opens its ports for other nodes, enters a cluster, and learns the cluster's metadata.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use chronik_config::settings;
use chronik_config::{Formation, NodeConfig};
use chronik_node::base::tasks::Tasks;
use chronik_util::{HostPort, VersionRange};
use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tracing::error;

use super::admin_key::remove_admin_key;
use super::progress::Progress;
use super::registration::{joining_node, register};
use super::storage::Storage;
use super::watchers::follow_members;
use super::{Host, StartError, bind_on, positions};
use chronik_cluster::MetadataLog;
use chronik_cluster::address_book::peer_address;
use chronik_cluster::admission::{JoinAdmission, NodeRegistry};
use chronik_cluster::announcer::Announcer;
use chronik_cluster::calls::{Caller, Handlers};
use chronik_cluster::identity::{DataDir, Identity};
use chronik_cluster::joining::{self, Entry, JoiningNode};
use chronik_cluster::metadata_state::MetadataState;
use chronik_cluster::retirement::retirement;
use chronik_cluster::snapshots::SnapshotUse;
use chronik_cluster::view::raft_id;
use chronik_metadata::LEVELS;
use chronik_raft::liveness::Liveness;
use chronik_raft::transport::announce::Announcement;
use chronik_raft::transport::hello::{Announced, InitialVoter};
use chronik_raft::transport::server::{Parts, Service, serve, serve_network};
use chronik_raft::transport::{Dialer, PeerAddress, Peers, Positions};
use chronik_raft::{Group, GroupSpec, Groups, METADATA_GROUP, RaftNodeId, Timing};
use chronik_status::views::starting::Stage;
use chronik_tls::NodeTls;

/// A node that belongs to a cluster: its Raft runs, and others can call it.
pub(super) struct Member {
    pub(super) identity: Identity,
    pub(super) liveness: Liveness,
    pub(super) peers: Peers,
    pub(super) groups: Groups,
    /// Which services answer the other nodes.
    pub(super) handlers: Handlers,
    pub(super) positions: Positions,
    pub(super) data_dir: DataDir,
    /// How this node introduces itself to other nodes.
    announced: Announced,
    pub(super) admission: Arc<JoinAdmission>,
    /// What this node uses to find the others and to prove its membership.
    me: JoiningNode,
}

/// Resolves when the cluster reports that another process is running as this node.
pub(super) type Duplicate = Shared<BoxFuture<'static, String>>;

impl Member {
    /// Opens the ports for other nodes, and enters the cluster that this node belongs to. On its first start the node founds or
    /// joins a cluster, and waits for that as long as it takes.
    pub(super) async fn enter(
        config: &NodeConfig,
        mut storage: Storage,
        tls: Option<&Arc<NodeTls>>,
        host: &Host,
        tasks: &Tasks,
        progress: &Progress,
    ) -> Result<Self, StartError> {
        let (known, directory_id) = (storage.identity.take(), storage.directory_id);
        let (timing, me) = (timing(config), config.node_id);
        let runtimes = &host.runtimes;
        let dialer = host.network.clone().map_or_else(|| Dialer::new(tls.cloned()), Dialer::over);
        let node = joining_node(config, directory_id, host, dialer, progress.wait_reasons.clone());
        let announced = Announced::new(joining::introduction(&node, &config.formation, known.as_ref()));
        progress.set_member(&node, &announced, &storage.wal);
        progress.begin(if known.is_some() { Stage::Registering } else { Stage::Joining });
        let dialer = node.dialer.clone();
        let admission =
            Arc::new(JoinAdmission::new(me, announced.clone(), node.secret.clone(), dialer.clone()));
        let parts = Arc::new(OnceLock::new());
        let service = Service {
            me,
            announced: announced.clone(),
            admission: admission.clone(),
            stop: tasks.stop_signal(),
            parts: parts.clone(),
        };
        if !config.is_development() {
            serve_peers(config, tls, &service, host, tasks).await?;
        }
        let Entry { identity, members } = match known {
            None => {
                joining::enter(&storage.data_dir, &node, &config.formation, &announced, admission.contacts())
                    .await?
            }
            Some(ref identity @ Identity { snapshot_mark: Some(ref mark), .. }) => {
                let inbox = admission.snapshot_reports();
                let entry = storage
                    .continue_from_snapshot(
                        (&node, identity),
                        mark,
                        (config, host),
                        (inbox, &announced),
                        progress,
                    )
                    .await?;
                if mark.purpose == SnapshotUse::Clone {
                    remove_admin_key(&*host.wal.disk, config)?;
                }
                entry
            }
            Some(identity) => match storage.needed_renewal(&identity) {
                None => Entry { identity, members: configured_peers(config) },
                Some(renewal) => {
                    let addresses = configured_peers(config).into_values().map(|it| it.raft).collect();
                    storage
                        .renew(config, (&node, &identity), renewal, addresses, &announced, progress)
                        .await?
                }
            },
        };

        let Storage { wal, checkpoints, data_dir, .. } = storage;
        wal.begin()?;
        let positions = positions::load(&data_dir, &wal, &identity);
        tasks.essential("peer positions", &Handle::current(), |task, stop| {
            positions::store(data_dir.clone(), positions.clone(), task, stop)
        });
        let dialer = dialer.with_positions(positions.clone());
        let liveness = Liveness::new(me, timing, runtimes);
        let (cluster_id, events) = (identity.cluster_id.clone(), Arc::new(liveness.clone()));
        let peers = Peers::new(me, cluster_id, directory_id, dialer, events, runtimes);
        let groups = Groups::new(wal, peers.clone(), liveness.clone(), timing, runtimes, checkpoints)
            .map_err(StartError::Metadata)?;
        let handlers = Handlers::default();
        drop(parts.set(Parts {
            groups: Arc::new(groups.clone()),
            calls: Arc::new(handlers.clone()),
            events: Arc::new(liveness.clone()),
        }));
        for (id, address) in &members {
            peers.connect(*id, address);
        }
        Ok(Self {
            identity,
            liveness,
            peers,
            groups,
            handlers,
            positions,
            data_dir,
            announced,
            admission,
            me: node,
        })
    }

    /// Starts this node's replica of the metadata, and returns once the node is registered there and may serve.
    pub(super) async fn register(
        &self,
        config: &NodeConfig,
        host: &Host,
        tasks: &Tasks,
        progress: &Progress,
    ) -> Result<(MetadataLog, Arc<Group>, Duplicate), StartError> {
        let Self { identity, liveness, peers, groups, handlers, data_dir, announced, admission, .. } = self;
        progress.begin(Stage::Registering);
        let (founders, levels) = (founders(config, identity), known_levels(config));
        let (metadata, group) =
            start_metadata(groups, liveness, peers, &founders, identity, levels, None).await?;
        progress.set_metadata(&metadata);
        handlers.serve(&metadata, MetadataLog::propose_for_peer);
        admission.open(NodeRegistry {
            metadata: metadata.clone(),
            liveness: liveness.clone(),
            dialer: self.me.dialer.clone(),
            me: InitialVoter { id: identity.node_id, directory_id: identity.directory_id },
        });
        tasks.spawn(
            "peer connections",
            &(peers.clone(), metadata.clone(), admission.addresses().clone()),
            follow_members,
        );
        let duplicate = self.start_announcer(config, &metadata, tasks);
        tasks.essential("liveness", host.runtimes.control(), |_, stop| {
            liveness.clone().run(peers.clone(), stop.cancelled_owned())
        });
        tokio::select! {
            // An entry that this version does not know comes first: even a registered node must not serve clients with outdated
            // metadata.
            biased;
            why = metadata.lost() => return Err(StartError::MetadataLost(why)),
            loss = positions::loss(&self.positions, groups.wal()) => return Err(loss),
            registered = register(config, &*host.wal.disk, identity, &metadata, (peers, &self.positions, liveness), &self.me, progress) => registered?,
            why = duplicate.clone() => {
                // A directory at the address that it has registered itself may be the original.
                if metadata.image().broker(config.node_id).is_none_or(|me| me.endpoints.raft != config.advertise.raft) {
                    data_dir.mark_as_copy(identity)?;
                }
                return Err(StartError::Duplicate(why));
            }
            reason = retirement(&metadata, liveness) => return Err(StartError::Retired(reason)),
            why = group.ended() => return Err(StartError::MetadataStopped(why)),
        }
        if !identity.registered {
            data_dir.store(&Identity { registered: true, ..identity.clone() })?;
            announced.formed();
        }
        // Until now, the node could return to the version that wrote its data.
        groups.wal().use_state_references();
        groups.wal().use_short_headers();
        metadata.has_started();
        let brokers: Vec<_> = metadata.image().brokers().keys().copied().collect();
        liveness.wait_for_first_gossip(&brokers).await;
        Ok((metadata, group, duplicate))
    }

    fn start_announcer(&self, config: &NodeConfig, metadata: &MetadataLog, tasks: &Tasks) -> Duplicate {
        let JoiningNode { id, directory_id, ref endpoints, .. } = self.me;
        let cluster_id = self.identity.cluster_id.clone();
        let announcer = Announcer {
            announcement: Announcement {
                cluster_id,
                node_id: id,
                directory_id,
                address: peer_address(endpoints),
            },
            configured: configured_peers(config).into_values().map(|address| address.raft).collect(),
            node: self.me.clone(),
            addresses: self.admission.addresses().clone(),
            metadata: metadata.clone(),
            liveness: self.liveness.clone(),
        };
        let (report, reported) = oneshot::channel();
        let announcing = announcer.run().map(|reason| drop(report.send(reason)));
        tasks.essential("announcements", &Handle::current(), |_, stop| {
            stop.run_until_cancelled_owned(announcing)
        });
        let reported = async {
            let Ok(reason) = reported.await else { return std::future::pending().await };
            reason
        };
        reported.boxed().shared()
    }
}

pub(super) fn timing(config: &NodeConfig) -> Timing {
    Timing {
        heartbeat: config.heartbeat_interval,
        sleep_after: config.sleep_after,
        election: config.election_timeout,
        replica_lag_max: config.get(&settings::REPLICA_LAG_TIME_MAX),
        catch_up_rate: config.upkeep.replica_move_rate.unwrap_or(0),
    }
}

/// The addresses of the other nodes from the configuration, for a node that has an identity already. It learns of further nodes
/// from the metadata.
pub(super) fn configured_peers(config: &NodeConfig) -> BTreeMap<i32, PeerAddress> {
    let address =
        |raft: &HostPort, wal: &HostPort| PeerAddress { raft: raft.to_string(), wal: wal.to_string() };
    match &config.formation {
        Formation::Standalone => BTreeMap::new(),
        Formation::Peers(peers) => {
            let others = peers.iter().filter(|p| p.id != config.node_id);
            others.map(|p| (p.id, address(&p.raft, &p.wal))).collect()
        }
        Formation::Seeds(seeds) => seeds.iter().map(|s| (s.id, address(&s.address, &s.address))).collect(),
    }
}

/// The first voters of the metadata group; empty if this node is not one of them.
pub(super) fn founders(config: &NodeConfig, identity: &Identity) -> Vec<i32> {
    match &config.formation {
        _ if !identity.is_initial_voter() => Vec::new(),
        // The identity was written by an older build, which took the initial voters from the configuration.
        Formation::Peers(peers) if identity.founders.is_empty() => peers.iter().map(|p| p.id).collect(),
        _ if identity.founders.is_empty() => vec![identity.node_id],
        _ => identity.founders.iter().map(|f| f.id).collect(),
    }
}

/// The feature levels that this node knows, as it reports them to the others.
pub(super) fn known_levels(config: &NodeConfig) -> VersionRange {
    let newest = config.newest_feature_level.map_or(LEVELS.newest, |level| level.min(LEVELS.newest));
    VersionRange { newest, ..LEVELS }
}

async fn serve_peers(
    config: &NodeConfig,
    tls: Option<&Arc<NodeTls>>,
    service: &Service,
    host: &Host,
    tasks: &Tasks,
) -> Result<(), StartError> {
    let runtimes = &host.runtimes;
    let mut listeners = vec![(&config.bind.raft, "Raft", runtimes.control())];
    if config.bind.wal != config.bind.raft {
        listeners.push((&config.bind.wal, "WAL replication", runtimes.following()));
    }
    for (address, purpose, runtime) in listeners {
        let (name, tls, service) = (format!("{purpose} listener"), tls.cloned(), service.clone());
        let address = address.clone();
        if let Some(network) = &host.network {
            let incoming = network.listen(&address);
            let incoming = incoming.map_err(|source| StartError::Bind { address, purpose, source })?;
            tasks.essential(&name, runtime, |_, stop| {
                serve_network(incoming, service, stop.cancelled_owned())
            });
            continue;
        }
        let listener = bind_on(runtime, address, purpose).await?;
        tasks.essential(&name, runtime, |_, stop| async move {
            if let Err(e) = serve(listener, tls, service, stop.cancelled_owned()).await {
                error!("the peer listener ended: {e}");
            }
        });
    }
    Ok(())
}

/// Starts this node's replica of the metadata. `predecessor`: see [`GroupSpec`].
pub(super) async fn start_metadata(
    groups: &Groups,
    liveness: &Liveness,
    peers: &Peers,
    founders: &[i32],
    identity: &Identity,
    levels: VersionRange,
    predecessor: Option<RaftNodeId>,
) -> Result<(MetadataLog, Arc<Group>), StartError> {
    let state = Arc::new(MetadataState::new(levels));
    let replica = |id: i32| RaftNodeId::new(id, chronik_metadata::FIRST_INCARNATION);
    let spec = GroupSpec {
        id: METADATA_GROUP,
        me: raft_id(identity.metadata_replica()),
        founders: founders.iter().map(|id| replica(*id)).collect(),
        predecessor,
        preference: Vec::new(),
        app: state.clone(),
    };
    let group = groups.start(spec).await.map_err(StartError::Metadata)?;
    let log = MetadataLog::new(
        state,
        groups.clone(),
        liveness.clone(),
        Caller::new(peers.clone(), liveness.clone(), Handlers::default()),
    );
    Ok((log, group))
}
