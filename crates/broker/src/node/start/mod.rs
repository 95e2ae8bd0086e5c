//! Starts and stops a node.
//!
//! The steps of a start: TLS → data directory and WAL ([`storage`]) → the ports for other nodes, the cluster, its metadata
//! ([`member`]) → services → Kafka listeners → admin API. Each step needs the ones before it; the first two happen before anybody
//! can talk to the node. The caller supplies the disk, threads, time and random ids ([`world`]).
//!
//! Must never: serve clients before this node's own registration is committed, or say that it is healthy before its replicas
//! are open.

mod error;
mod following;
mod member;
mod port_tls;
mod storage;
mod world;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use chronik_common::HostPort;
use chronik_common::config::{KafkaListener, NodeConfig};
use futures::future::BoxFuture;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;
use tokio_util::task::{AbortOnDropHandle, TaskTracker};
use tracing::{error, info, warn};

use super::core::{Core, topic_defaults};
use super::history::watch_the_cluster;
use super::ports::Ports;
use super::registration::announce_listeners;
use super::{Node, Partitions, admin, calls, observatory};
use crate::last_lines::LastLines;
use chronik_admin::Api;
use chronik_cluster::calls::Caller;
use chronik_cluster::controller::Controller;
use chronik_cluster::leaders::Leaders;
use chronik_cluster::mover::Mover;
use chronik_cluster::retirement::retirement;
use chronik_kafka::Listener;
use chronik_raft::{Group, Runtimes};
use chronik_sasl::Mechanism;
use chronik_tls::Tls;
use chronik_wal::{Threads, Wal};

pub use error::StartError;
use following::{follow_leadership, follow_metadata};
use member::Member;
pub(super) use member::{founders, known_levels, start_metadata, timing};
use port_tls::PortTls;
pub(super) use port_tls::open_node_tls;
use storage::Storage;
pub use world::{NewId, Rest, World};

/// A node that runs.
pub struct Running {
    /// The node.
    pub node: Node,
    metadata: Arc<Group>,
    stop: CancellationToken,
    tasks: TaskTracker,
    wal: Wal,
    _wal_work: Option<AbortOnDropHandle<()>>,
    _runtimes: Runtimes,
}

impl Running {
    /// Waits until this node cannot follow the metadata any more, and returns the reason: its replica of the metadata has stopped
    /// after an error, or has met something that only newer versions know. The node must then be stopped and started again.
    ///
    /// A partition's replica is started again in the running node. The metadata replica is not, because everything that the node
    /// does follows its image of the metadata, which must never go back in time. A restart brings everything up in order, and the
    /// other nodes take over at once, as from any node that stops.
    pub async fn failure(&self) -> String {
        tokio::select! {
            why = self.node.core.metadata.lost() => why,
            why = self.metadata.ended() => format!("this node's replica of the metadata has stopped: {why}"),
        }
    }

    /// Waits until this node is removed from the cluster or replaced, and returns the reason. The node must then be stopped.
    pub async fn retirement(&self) -> String {
        retirement(&self.node.core.metadata, &self.node.core.liveness).await
    }

    /// The counters of the node's WAL.
    pub fn wal_stats(&self) -> chronik_wal::Stats {
        self.wal.stats()
    }

    /// Stops the node: it hands over its leaderships, accepts no new requests, finishes the running ones, and closes the WAL.
    pub fn stop(self) -> BoxFuture<'static, ()> {
        Box::pin(self.bring_down())
    }

    async fn bring_down(self) {
        self.node.upkeep.hand_everything_over().await;
        self.stop.cancel();
        self.tasks.close();
        if tokio::time::timeout(Duration::from_secs(10), self.tasks.wait()).await.is_err() {
            warn!("some connections did not end in time");
        }
        for group in self.node.core.groups.all() {
            self.node.core.groups.stop(group.id()).await;
        }
        if let Err(e) = self.wal.close() {
            error!("closing the WAL: {e}");
        }
    }
}

pub(in crate::node) async fn bind(
    address: &HostPort,
    purpose: &'static str,
) -> Result<TcpListener, StartError> {
    TcpListener::bind((address.host.as_str(), address.port)).await.map_err(|source| StartError::Bind {
        address: address.clone(),
        purpose,
        source,
    })
}

/// Binds a listener whose connections are served by that runtime.
async fn bind_on(
    runtime: &Handle,
    address: HostPort,
    purpose: &'static str,
) -> Result<TcpListener, StartError> {
    let bound = runtime.spawn(async move { bind(&address, purpose).await }).await;
    bound.map_err(|e| StartError::Metadata(std::io::Error::other(e)))?
}

/// Starts a node, and returns when it serves clients. `world` supplies the disk, threads, time and random ids; the debug bundle
/// of the node contains `last_lines`.
///
/// The future is boxed, like that of [`Running::stop`], so that the node is compiled with this library, and not again with every
/// program that runs one.
pub fn start(
    config: NodeConfig,
    world: World,
    last_lines: LastLines,
) -> BoxFuture<'static, Result<Running, StartError>> {
    Box::pin(bring_up(config, world, last_lines))
}

async fn bring_up(config: NodeConfig, world: World, last_lines: LastLines) -> Result<Running, StartError> {
    let tls = PortTls::open(&config)?;
    let storage = Storage::open(&config, &world)?;
    let wal = storage.wal.clone();
    let wal_work =
        (world.wal.threads != Threads::All).then(|| storage::work(wal.clone(), world.rest.clone()));
    let (stop, tasks) = (CancellationToken::new(), TaskTracker::new());
    let member = Member::enter(&config, storage, tls.nodes.as_ref(), &world, &stop, &tasks).await?;
    let (metadata, metadata_group) = member.register(&config, &world, &stop, &tasks).await?;

    let ports = Ports { tls: tls.shown(), node_tls: tls.nodes, ..Ports::default() };
    let Member { identity, liveness, peers, groups, handlers, .. } = member;
    let (partitions, caller) = (Partitions::new(config.node_id, groups.clone()), Caller::new(peers));
    let World { runtimes, new_id, wires, keeps_notes, store, resources, .. } = world;
    let core = Core { config, metadata, groups, liveness, partitions, caller, new_id, resources };
    let node = Node::new(core, ports, last_lines, keeps_notes, store);
    calls::serve(&node, &handlers);
    node.core.partitions.reconcile(&node.core.metadata.image()).await;
    begin(&node, runtimes.serving(), &stop, &tasks);
    if let Some(tokens) = node.access.tokens.clone() {
        let (ready, is_ready) = oneshot::channel();
        tasks.spawn(tokens.run(ready, stop.clone()));
        // Clients that log in with a token before the keys are known would be refused.
        let _ = is_ready.await;
    }
    let has_ports = wires.is_none();
    if has_ports {
        serve_clients(&node, tls.listeners, runtimes.serving(), &stop, &tasks).await?;
    }
    node.ports.is_serving.store(true, Ordering::Release);
    tasks.spawn(announce_listeners(node.core.clone(), stop.clone()));
    let api = Api::new(Arc::new(node.clone()), node.history.recorder.clone()).with_tls(tls.admin);
    calls::serve_admin(&api, &handlers);
    if has_ports {
        admin::serve(&node, &api, &stop, &tasks).await?;
    }
    info!(node = node.id(), cluster = %identity.cluster_id, "serving");
    Ok(Running { node, metadata: metadata_group, stop, tasks, wal, _wal_work: wal_work, _runtimes: runtimes })
}

/// Starts the background tasks of a node.
fn begin(node: &Node, serving: &Handle, stop: &CancellationToken, tasks: &TaskTracker) {
    let Core { config, metadata, groups, liveness, caller, .. } = &*node.core;
    let upkeep = &config.upkeep;
    let mover = Mover::new(metadata.clone(), groups.clone(), liveness.clone(), topic_defaults(config));
    tasks.spawn(mover.run(stop.clone()));
    let controller = Controller::new(
        metadata.clone(),
        groups.clone(),
        liveness.clone(),
        caller.clone(),
        node.upkeep.loads().clone(),
        upkeep,
    );
    tasks.spawn(controller.run(stop.clone()));
    let leaders = Leaders {
        metadata: metadata.clone(),
        groups: groups.clone(),
        liveness: liveness.clone(),
        settled: upkeep.auto_leader_rebalance.then_some(upkeep.leader_rebalance_after),
    };
    tasks.spawn(leaders.run(stop.clone()));
    tasks.spawn(follow_metadata(node.clone(), stop.clone()));
    // It starts the tasks of the coordinators, which belong where their clients are served.
    tasks.spawn_on(follow_leadership(node.clone(), stop.clone()), serving);
    tasks.spawn(watch_the_cluster(node.history.clone(), stop.clone()));
    tasks.spawn(super::audit::run(node.audit.clone(), stop.clone()));
    tasks.spawn(super::history::record(node.history.clone(), stop.clone()));
    tasks.spawn(observatory::measure(node.observatory.clone(), stop.clone()));
    tasks.spawn(observatory::judge(node.observatory.clone(), stop.clone()));
    tasks.spawn(super::transactions::watch(node.transactions.clone(), stop.clone()));
    node.archive.begin(stop, tasks);
    node.upkeep.begin(stop, tasks);
}

async fn serve_clients(
    node: &Node,
    listeners: Vec<(KafkaListener, Option<Arc<Tls>>)>,
    serving: &Handle,
    stop: &CancellationToken,
    tasks: &TaskTracker,
) -> Result<(), StartError> {
    let server = chronik_kafka::Server::new(
        Arc::new(node.clone()),
        chronik_kafka::Limits {
            max_reauth: node.core.config.connections_max_reauth,
            ..node.core.resources.kafka_limits()
        },
        node.ports.traffic.clone(),
    );
    let mut open = Vec::new();
    for (listener, tls) in listeners {
        let is_legible =
            |mechanism: &Mechanism| matches!(mechanism, Mechanism::Plain | Mechanism::OAuthBearer);
        if tls.is_none() && listener.sasl.iter().any(is_legible) {
            warn!(
                "anyone on the network path can read the passwords and tokens that clients send to the listener {}: give it TLS, or take PLAIN and OAUTHBEARER away",
                listener.name
            );
        }
        let socket = bind_on(serving, listener.bind.clone(), "Kafka clients").await?;
        let KafkaListener { name, principal_mapping, sasl, .. } = listener;
        open.push(Listener { name: name.into(), socket, tls, principal_mapping, sasl });
    }
    for listener in open {
        tasks.spawn_on(server.clone().serve(listener, stop.clone()), serving);
    }
    Ok(())
}
