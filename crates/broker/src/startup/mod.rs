//! Starts and stops a node.
//!
//! The steps of a start: TLS → the probe port, and the admin port with the diagnosis ([`progress`]) →
//! data directory and WAL ([`storage`]) → the ports for other nodes, the cluster, a [`renewal`] if the WAL has
//! lost writes, the metadata ([`member`]) → services → Kafka listeners → the whole admin API → [`readiness`].
//! The caller supplies the disk, threads, time and random ids ([`host`]).
//!
//! Must never: start a replica or a service before this node's own registration is committed and the cluster has the
//! [serving level](chronik_metadata::MIN_SERVING_LEVEL), or say that it is healthy before its replicas are open.

mod admin_key;
mod background;
mod catch_up;
mod check;
mod clocks;
mod error;
mod host;
mod listen;
mod member;
mod metadata_recovery;
mod peer_states;
mod policy;
mod port_tls;
mod positions;
mod progress;
mod readiness;
mod registration;
mod renewal;
mod snapshots;
mod storage;
mod watchers;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use chronik_config::{KafkaListener, NodeConfig, settings};
use futures::future::BoxFuture;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio_util::sync::DropGuard;
use tokio_util::task::AbortOnDropHandle;
use tracing::{error, info, warn};

use crate::api::peers;
use crate::node::Node;
use chronik_admin::{AdminPort, Api, RegistryPort};
use chronik_cluster::automation::Automation;
use chronik_cluster::calls::Caller;
use chronik_cluster::live_config::LiveConfig;
use chronik_cluster::read_index::ReadIndex;
use chronik_cluster::retirement::retirement;
use chronik_cluster::voters::VoterSelector;
use chronik_kafka::Listener;
use chronik_node::base::context::Context;
use chronik_node::base::last_lines::LastLines;
use chronik_node::base::partitions::Partitions;
use chronik_node::base::ports::Ports;
use chronik_node::base::readiness::Readiness;
use chronik_node::base::tasks::Tasks;
use chronik_operations::Services;
use chronik_raft::transport::Positions;
use chronik_raft::{Group, Runtimes};
use chronik_status::views::starting::Stage;
use chronik_tls::Tls;
use chronik_wal::{Threads, Wal};
use registration::announce_listeners;

pub use check::{Mistake, check_files, check_first_start};
pub use error::StartError;
pub use host::Host;
use listen::{bind, bind_on};
use member::{Duplicate, Member};
use member::{founders, known_levels, start_metadata, timing};
pub use metadata_recovery::{RecoveryError, recover_metadata};
use port_tls::PortTls;
use port_tls::open_node_tls;
use progress::Progress;
pub use snapshots::mark::{MarkAction, mark_snapshot};
use storage::Storage;

/// A node that runs.
pub struct Running {
    /// The node.
    pub node: Node,
    metadata: Arc<Group>,
    duplicate: Duplicate,
    readiness: (Tasks, DropGuard),
    _probes: Option<AbortOnDropHandle<()>>,
    wal: Wal,
    positions: Positions,
    _wal_work: Option<AbortOnDropHandle<()>>,
    _runtimes: Runtimes,
}

impl Running {
    /// Waits until this node cannot follow the metadata any more, and returns the reason: its replica of the metadata has stopped
    /// after an error, or has met something that only newer versions know, or another process has taken its place. The node
    /// must then be stopped and started again.
    ///
    /// A partition's replica is started again in the running node. The metadata replica is not, because everything that the node
    /// does follows its image of the metadata, which must never go back in time. A restart brings everything up in order, and the
    /// other nodes take over at once, as from any node that stops.
    pub async fn failure(&self) -> String {
        tokio::select! {
            why = self.node.context.metadata.lost() => why,
            why = self.duplicate.clone() => why,
            why = self.metadata.ended() => format!("this node's replica of the metadata has stopped: {why}"),
        }
    }

    /// Waits until a peer shows that this node has lost acknowledged writes, and returns the error. The node must then
    /// be started again. It need not be stopped first, since it has nothing to hand over.
    pub async fn loss(&self) -> StartError {
        positions::loss(&self.positions, &self.wal).await
    }

    /// Waits until this node is removed from the cluster or replaced, and returns the reason. The node must then be stopped.
    pub async fn retirement(&self) -> String {
        retirement(&self.node.context.metadata, &self.node.context.liveness).await
    }

    /// Returns a receiver of the node's configuration, including the settings that are changed at run time.
    pub fn config(&self) -> watch::Receiver<Arc<NodeConfig>> {
        self.node.context.live_config.changes()
    }

    /// The counters of the node's WAL.
    pub fn wal_stats(&self) -> chronik_wal::Stats {
        self.wal.stats()
    }

    /// Stops the node: it archives its last records, hands over its leaderships, accepts no new requests, finishes the running ones, and closes the WAL.
    pub fn stop(self) -> BoxFuture<'static, ()> {
        Box::pin(self.bring_down())
    }

    async fn bring_down(self) {
        self.readiness.0.stop().await;
        self.node.ports.readiness.set_not_ready("stopping");
        self.node.archive.flush().await;
        self.node.maintenance.transfer_all_leaderships().await;
        self.node.ports.is_closing.store(true, Ordering::Release);
        self.node.context.liveness.ignore_closed_connections();
        if tokio::time::timeout(Duration::from_secs(10), self.node.context.tasks.stop()).await.is_err() {
            warn!("some connections did not end in time");
        }
        self.node.audit.note_counted();
        self.node.maintenance.save_scrub_states().await;
        self.node.usage.clone().close().await;
        self.node.status.save_measurements().await;
        for group in self.node.context.groups.all() {
            self.node.context.groups.stop(group.id()).await;
        }
        if let Err(e) = self.wal.close() {
            error!("closing the WAL: {e}");
        }
    }
}

/// Starts a node, and returns when it serves clients. `host` supplies the disk, threads, time and random ids;
/// the debug bundle of the node contains `last_lines`.
///
/// The future is boxed, like that of [`Running::stop`], so that the node is compiled with this library, and not again with every
/// program that runs one.
pub fn start(
    config: NodeConfig,
    host: Host,
    last_lines: LastLines,
) -> BoxFuture<'static, Result<Running, StartError>> {
    Box::pin(bring_up(config, host, last_lines))
}

async fn bring_up(mut config: NodeConfig, host: Host, last_lines: LastLines) -> Result<Running, StartError> {
    let (has_ports, tasks) = (host.network.is_none(), Tasks::default());
    if has_ports {
        listen::add_ipv6_if_needed(&mut config).await;
    }
    let tls = PortTls::open(&config)?;
    let progress = Arc::new(Progress::new(&config, &*host.wal.disk));
    let readiness = progress.readiness.clone();
    let diagnosed = progress.clone();
    let admin_port = AdminPort::new(move || diagnosed.starting_node(), readiness.clone(), tls.admin.clone());
    let (mut probes, mut admin_listeners, diagnosis) = (None, Ok(()), tasks.part());
    progress.begin(Stage::ReadingWal);
    if has_ports {
        probes = serve_probes(&config, &readiness).await?;
        admin_listeners = serve_admin(&config, &admin_port, &tasks).await;
        diagnosis.0.every("diagnosis", progress::POLL_INTERVAL, &progress, Progress::poll);
    }
    let storage = Storage::open(&config, &host)?;
    // If the node is running already, the lock of its WAL gives the better error.
    admin_listeners?;
    let wal = storage.wal.clone();
    let wal_work = (host.wal.threads != Threads::All).then(|| storage::work(wal.clone(), &host));
    let member = Member::enter(&config, storage, tls.nodes.as_ref(), &host, &tasks, &progress).await?;
    let (metadata, metadata_group, duplicate) = member.register(&config, &host, &tasks, &progress).await?;
    drop(diagnosis);
    progress.begin(Stage::OpeningReplicas);

    let ports =
        Ports { tls: tls.shown(), node_tls: tls.nodes, readiness: readiness.clone(), ..Ports::default() };
    let Member { identity, liveness, peers, groups, handlers, positions, data_dir, admission, .. } = member;
    let (partitions, caller) = (
        Partitions::new(config.node_id, groups.clone()),
        Caller::new(peers, liveness.clone(), handlers.clone()),
    );
    partitions.shared.producer_memory.set_limit(host.resources.producer_state());
    if let Some(bytes) = host.resources.address_space {
        groups.limit_address_space(bytes / 2);
    }
    handlers.serve_relayed(&caller, host.runtimes.serving());
    let disk = host.wal.disk.clone();
    let Host { name: host_name, runtimes, new_id, keeps_state_files, store, dialer, resources, .. } = host;
    let initial_voters = identity.founders.iter().map(|voter| voter.id).collect();
    let live_config = LiveConfig::new(config, initial_voters, metadata.clone(), groups.clone());
    let in_force = live_config.clone();
    admission.configure(move || {
        in_force.refresh();
        in_force.get()
    });
    let read_index = ReadIndex::new(metadata.clone(), groups.clone(), caller.clone());
    let context = Context {
        deleted_ranges: chronik_node::base::deleted_ranges::DeletedRanges::default(),
        config: live_config.at_start().clone(),
        live_config,
        metadata,
        read_index,
        groups,
        liveness,
        partitions,
        caller,
        automation: Automation::default(),
        voter_selector: VoterSelector::default(),
        clocks_behind: parking_lot::Mutex::default(),
        initial_voters: identity.founders.clone(),
        contacts: admission.contacts().clone(),
        tasks: tasks.clone(),
        new_id,
        host_name,
        has_unrecorded_fence: false.into(),
        resources,
    };
    let node = Node(Services::new(context, ports, last_lines, keeps_state_files, store, dialer));
    clocks::start(node.context.clone(), data_dir, &handlers).await;
    peers::serve(&node, &handlers);
    node.context.partitions.reconcile(&node.context.metadata.image()).await;
    background::start_tasks(&node, runtimes.serving());
    for (issuer, tokens) in &node.access.admin_tokens {
        tokens.start_for_admins(issuer.as_deref(), &tasks);
    }
    if let Some(tokens) = &node.access.tokens {
        // Clients that log in with a token before the keys are known would be rejected.
        tokens.start(&tasks).await;
    }
    node.archive.read_fences_at_start().await;
    if has_ports {
        serve_clients(&node, tls.listeners, runtimes.serving()).await?;
        if let Some((listener, tls)) = tls.registry {
            serve_registry(&node, listener, tls, runtimes.serving()).await?;
        }
    }
    node.ports.is_serving.store(true, Ordering::Release);
    tasks.spawn("advertised listeners", &node.context, announce_listeners);
    tasks.spawn("first API key", &(node.context.clone(), disk), admin_key::await_revocation);
    let api = Api::new(node.0.clone());
    api.serve_peers(&handlers);
    admin_port.open(api);
    info!(node = node.id(), cluster = %identity.cluster_id, "serving");
    let readiness = tasks.part();
    readiness.0.spawn("readiness", &node.0, |node, task| {
        readiness::report(node.context, node.placement, node.ports.readiness.clone(), task)
    });
    Ok(Running {
        node,
        metadata: metadata_group,
        duplicate,
        readiness,
        _probes: probes,
        wal,
        positions,
        _wal_work: wal_work,
        _runtimes: runtimes,
    })
}

/// Serves the probe port, if there is one, until the handle is dropped.
async fn serve_probes(
    config: &NodeConfig,
    readiness: &Readiness,
) -> Result<Option<AbortOnDropHandle<()>>, StartError> {
    let port = config.get(&settings::PROBE_PORT);
    let Some(admin) = config.bind.admin.first().filter(|_| port != 0) else { return Ok(None) };
    let listener = bind(&admin.with_port(port), "probes").await?;
    let serving = chronik_admin::serve_probes(readiness.clone(), listener);
    Ok(Some(AbortOnDropHandle::new(tokio::spawn(async move {
        let _essential = chronik_util::panics::Essential("probe listener");
        serving.await;
    }))))
}

async fn serve_clients(
    node: &Node,
    listeners: Vec<(KafkaListener, Option<Arc<Tls>>)>,
    serving: &Handle,
) -> Result<(), StartError> {
    let (config, resources) = (&node.context.config, node.context.resources);
    let connections = config.get(&settings::MAX_CONNECTIONS);
    let limits = chronik_kafka::Limits {
        max_reauth: config.get(&settings::CONNECTIONS_MAX_REAUTH),
        max_connections_per_ip: Some(config.get(&settings::MAX_CONNECTIONS_PER_IP)).filter(|max| *max > 0),
        ..resources.kafka_limits(connections)
    };
    if limits.max_connections < connections {
        warn!(
            open_files = resources.descriptors,
            connections = limits.max_connections,
            "the limit of open files allows only this many client connections; raise it with ulimit -Hn or LimitNOFILE"
        );
    }
    let server = chronik_kafka::Server::new(Arc::new(node.clone()), limits, node.ports.traffic.clone());
    let mut open = Vec::new();
    for (listener, tls) in listeners {
        let socket = bind_on(serving, listener.bind.clone(), "Kafka clients").await?;
        let meets = listener.meets();
        let KafkaListener { name, principal_mapping, sasl, .. } = listener;
        let proxies = config.trusted_proxies(&name);
        open.push((Listener { name: name.into(), socket, tls, principal_mapping, sasl, proxies }, meets));
    }
    for (listener, meets) in open {
        let (name, server) = (format!("Kafka listener {}", listener.name), server.clone());
        let config = node.context.live_config.changes();
        node.context.tasks.essential(&name, serving, |_, stop| async move {
            let allowed = policy::reject_until_allowed(&listener.socket, meets, config);
            if stop.run_until_cancelled(allowed).await.is_some() {
                server.serve(listener, stop).await;
            }
        });
    }
    Ok(())
}

async fn serve_registry(
    node: &Node,
    listener: KafkaListener,
    tls: Option<Arc<Tls>>,
    serving: &Handle,
) -> Result<(), StartError> {
    let socket = bind_on(serving, listener.bind.clone(), "the schema registry").await?;
    let (port, config) = (RegistryPort::new(node.0.clone(), &listener), node.context.live_config.changes());
    node.context.tasks.essential("schema registry listener", serving, |_, stop| async move {
        let allowed = policy::reject_until_allowed(&socket, listener.meets(), config);
        if stop.run_until_cancelled(allowed).await.is_some() {
            port.serve(socket, tls, stop).await;
        }
    });
    Ok(())
}

/// Serves the admin API on every configured address.
async fn serve_admin(config: &NodeConfig, port: &AdminPort, tasks: &Tasks) -> Result<(), StartError> {
    for address in &config.bind.admin {
        let listener = bind(address, "the admin API").await?;
        let (name, runtime) = (format!("admin listener {address}"), Handle::current());
        tasks.essential(&name, &runtime, |_, stop| port.clone().serve(listener, stop));
    }
    Ok(())
}
