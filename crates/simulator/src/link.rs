//! The connections of a cluster link. The nodes of the source serve the Kafka protocol on their cluster's network, and those of
//! the target connect to that network from outside.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use chronik_broker::Node;
use chronik_client::{Dialer, Stream};
use chronik_config::DEFAULT_LISTENER;
use chronik_kafka::{Limits, Server};
use chronik_raft::transport::PeerNetwork;
use chronik_util::HostPort;
use futures::StreamExt;
use parking_lot::Mutex;
use rand::RngExt;
use rand::rngs::StdRng;

use crate::activity;
use crate::cluster::Cluster;
use crate::network::{MachineId, Network};
use crate::parts::Part;

/// The number that a machine of the target has in the source's network is its own plus this.
const OUTSIDE: MachineId = 500;

/// The network of the cluster that this one links to. Clones are the same one.
#[derive(Clone, Default)]
pub struct Uplink(Arc<Mutex<Option<Network>>>);

impl Uplink {
    pub fn connect_to(&self, source: &Network) {
        *self.0.lock() = Some(source.clone());
    }

    /// Whether the cluster takes part in a run with links.
    pub fn is_connected(&self) -> bool {
        self.0.lock().is_some()
    }

    /// Opens connections for one life of a machine.
    pub fn dialer(&self, machine: MachineId, life: u64) -> Dialer {
        let uplink = self.clone();
        Arc::new(move |address| {
            let network = uplink.0.lock().clone().expect("only a cluster with an uplink has links");
            network.power_on(OUTSIDE + machine, life);
            let connecting = network.of(OUTSIDE + machine).connect(address);
            Box::pin(async { Ok(Box::new(connecting.await?) as Box<dyn Stream>) })
        })
    }
}

/// Serves Kafka clients at this address until the process ends.
pub async fn serve(node: Node, network: Arc<dyn PeerNetwork>, address: HostPort) {
    let server = Server::new(Arc::new(node), Limits::default(), Arc::default());
    let mut incoming = network.listen(&address).expect("a simulated port is free");
    for port in (1..=u16::MAX).cycle() {
        let Some(Ok(stream)) = incoming.next().await else { return };
        let (server, peer) = (server.clone(), SocketAddr::from((Ipv4Addr::new(10, 0, 0, 2), port)));
        tokio::spawn(async move { server.serve_stream(DEFAULT_LISTENER, stream, peer).await });
    }
}

/// Cuts the network between the two clusters from time to time.
pub struct Cuts {
    random: StdRng,
    next: Duration,
    is_cut: bool,
    pub caused: u64,
}

impl Cuts {
    pub fn new(random: StdRng) -> Self {
        Self { random, next: Duration::from_secs(25), is_cut: false, caused: 0 }
    }

    pub fn act(&mut self, source: &Cluster, target: &Cluster) {
        if source.now < self.next {
            return;
        }
        self.is_cut = !self.is_cut;
        self.next = source.now
            + Duration::from_millis(self.random.random_range(0..if self.is_cut { 60_000 } else { 240_000 }));
        source
            .trace
            .line(source.now, format_args!("the network between the clusters is cut: {}", self.is_cut));
        if !self.is_cut {
            return source.network.heal();
        }
        self.caused += 1;
        activity::note(Part::LinkCuts);
        let share = [0.3, 1.0][self.random.random_range(0..2)];
        for (one, other) in source
            .machines
            .keys()
            .flat_map(|one| target.machines.keys().map(move |other| (*one, OUTSIDE + other)))
        {
            for (from, to) in [(one, other), (other, one)] {
                if self.random.random_bool(share) {
                    source.network.cut(from, to);
                }
            }
        }
    }
}
