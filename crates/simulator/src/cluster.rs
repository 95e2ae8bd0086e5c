//! The machines of a cluster, their network, and the time that passes for all of them.
//!
//! Time advances in steps. In each step every machine runs for the same time, one after the other, in an
//! order that changes; what they send each other arrives between two steps. So the order of everything
//! follows from the seed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chronik_config::{Formation, NodeConfig, Peer, Seed};
use chronik_metadata::{LEVELS, MIN_SERVING_LEVEL};
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{Rng, RngExt, SeedableRng};

use crate::dns::{RAFT_PORT, WAL_PORT};
use crate::link::Uplink;
use crate::machine::{Ending, Endpoint, Machine, STARTED_AGAIN_AFTER};
use crate::network::{MachineId, Network};
use crate::settings::Settings;
use crate::store::SharedStore;
use crate::system;
use crate::trace::Trace;

/// How long a step is. A message between machines arrives after the step in which it was sent.
pub const STEP: Duration = Duration::from_millis(5);

/// The ways to the nodes that serve, for clients.
pub type Endpoints = Arc<Mutex<BTreeMap<MachineId, Endpoint>>>;

/// A cluster.
pub struct Cluster {
    pub machines: BTreeMap<MachineId, Machine>,
    pub network: Network,
    pub now: Duration,
    pub endpoints: Endpoints,
    pub trace: Trace,
    /// What should not have happened, in whole sentences.
    pub findings: Vec<String>,
    pub uplink: Uplink,
    /// The settings of new machines.
    pub settings: Settings,
    store: Option<SharedStore>,
    /// The number of initial voters, if the nodes find each other by DNS.
    discovery: Option<MachineId>,
    random: StdRng,
}

impl Cluster {
    /// Starts a cluster of so many nodes, which bootstrap it together. In every third cluster without a store they run an older
    /// version. With an odd seed they find each other by DNS.
    pub fn new(size: MachineId, seed: u64, trace: Trace, store: Option<SharedStore>) -> Self {
        let mut cluster = Self::empty(seed, trace, store);
        let older = cluster
            .random
            .random_ratio(1, 3)
            .then(|| cluster.random.random_range(MIN_SERVING_LEVEL..LEVELS.newest));
        cluster.settings.old_level = older.filter(|_| cluster.store.is_none());
        cluster.bootstrap(size, seed)
    }

    /// Starts the nodes of an empty cluster, with its settings.
    pub fn bootstrap(mut self, size: MachineId, seed: u64) -> Self {
        self.discovery = (seed % 2 == 1).then_some(size);
        let address = |id, port| self.network.dns().address(id, port);
        let peer = |id| Peer {
            id,
            kafka: address(id, 9092),
            wal: address(id, WAL_PORT),
            raft: address(id, RAFT_PORT),
        };
        let formation = Formation::Peers((1..=size).map(peer).collect());
        for id in 1..=size {
            self.add(id, formation.clone(), self.settings.old_level);
        }
        self
    }

    /// A network without machines.
    pub fn empty(seed: u64, trace: Trace, store: Option<SharedStore>) -> Self {
        let mut random = StdRng::seed_from_u64(seed);
        Self {
            machines: BTreeMap::new(),
            network: Network::new(random.next_u64()),
            now: Duration::ZERO,
            endpoints: Endpoints::default(),
            trace,
            findings: Vec::new(),
            uplink: Uplink::default(),
            settings: Settings::default(),
            store,
            discovery: None,
            random,
        }
    }

    /// Adds a machine whose node joins the cluster, and starts it.
    pub fn join(&mut self, id: MachineId) {
        let seeds = self.machines.keys().filter(|known| **known != id);
        let seeds =
            seeds.map(|id| Seed { id: *id, address: self.network.dns().address(*id, RAFT_PORT) }).collect();
        self.add(id, Formation::Seeds(seeds), None);
    }

    /// Replaces the disk of a machine that is off by an empty one, and starts the machine some time later. Its node finds the cluster by
    /// its configuration. The operator names other nodes there if all but one have left, and the last may be about to.
    pub fn replace_disk(&mut self, id: MachineId, back: Duration) {
        let mut members = self.members();
        members.retain(|member| *member != id);
        let Some(machine) = self.machines.get_mut(&id) else { return };
        machine.lose_disk();
        machine.start_at(back);
        let known: Vec<MachineId> = match &machine.config().formation {
            Formation::Peers(peers) => peers.iter().map(|peer| peer.id).collect(),
            Formation::Seeds(seeds) => seeds.iter().map(|seed| seed.id).collect(),
            Formation::Standalone => Vec::new(),
        };
        if known.iter().filter(|known| members.contains(known)).count() < 2 {
            let seeds =
                members.into_iter().map(|id| Seed { id, address: self.network.dns().address(id, RAFT_PORT) });
            machine.configure(Formation::Seeds(seeds.collect()));
        }
    }

    /// The configuration of a node of this cluster that has these settings.
    pub fn configuration(&self, settings: &Settings, id: MachineId, formation: Formation) -> NodeConfig {
        settings.configuration(id, formation, self.discovery, self.store.is_some())
    }

    fn add(&mut self, id: MachineId, formation: Formation, newest_feature_level: Option<u32>) {
        let config = self.configuration(&self.settings, id, formation);
        let config = NodeConfig { newest_feature_level, ..config };
        self.install(config).start();
    }

    /// Adds a machine with an empty disk, which is off.
    pub fn install(&mut self, config: NodeConfig) -> &mut Machine {
        let id = config.node_id;
        let mut machine = Machine::new(id, config, self.network.clone(), self.random.next_u64());
        machine.store.clone_from(&self.store);
        machine.has_small_buffers = self.settings.has_small_buffers;
        machine.uplink = self.uplink.clone();
        machine.update_addresses();
        self.network.dns().list(id);
        self.machines.entry(id).insert_entry(machine).into_mut()
    }

    /// Updates all configurations after machines have moved. Nodes that serve keep running with their old ones.
    pub fn update_addresses(&mut self) {
        for machine in self.machines.values_mut() {
            machine.update_addresses();
            if machine.is_up() && machine.endpoint().is_none() {
                machine.kill();
                machine.start_at(self.now);
            }
        }
    }

    /// Restarts the nodes of an older version, which may have no transactions, with the newest.
    pub fn upgrade(&mut self) {
        for machine in self.machines.values_mut() {
            if machine.upgrade() {
                machine.kill();
                machine.start();
            }
        }
    }

    /// Cuts the power of all machines, and destroys their disks.
    pub fn destroy(&mut self) {
        for machine in self.machines.values_mut() {
            machine.cut_power();
            machine.lose_disk();
        }
    }

    /// Lets time pass for everybody.
    pub fn step(&mut self) {
        self.now += STEP;
        system::set_time(self.now);
        self.network.deliver(self.now);
        let mut order: Vec<MachineId> = self.machines.keys().copied().collect();
        order.shuffle(&mut self.random);
        for id in order {
            let Some(machine) = self.machines.get_mut(&id) else { continue };
            let ending = machine.run(self.now, STEP);
            if machine.has_sound_disk() && machine.has_found_loss() {
                self.findings.push(format!("Node {id} reports lost writes on a sound disk."));
                machine.disk_to_damage();
            }
            if let Some(ending) = ending {
                let why = match ending {
                    Ending::Stopped => "has stopped".to_owned(),
                    Ending::Retired(why) => format!("is retired: {why}"),
                    Ending::Failed(why) => format!("has failed: {why}"),
                    Ending::Damaged(why) => {
                        if machine.has_sound_disk() {
                            self.findings.push(format!("Node {id} does not start on a sound disk: {why}."));
                        }
                        self.replace_disk(id, self.now + STARTED_AGAIN_AFTER);
                        format!("gets an empty disk: {why}")
                    }
                };
                self.trace.line(self.now, format_args!("node {id} {why}"));
            }
        }
        self.open_endpoints();
    }

    fn open_endpoints(&self) {
        let mut endpoints = self.endpoints.lock();
        for (id, machine) in &self.machines {
            match machine.endpoint() {
                Some(endpoint) if !endpoints.get(id).is_some_and(|known| known.is_same(&endpoint)) => {
                    endpoints.insert(*id, endpoint);
                }
                Some(_) => {}
                None => drop(endpoints.remove(id)),
            }
        }
    }

    /// The machines whose nodes belong to the cluster.
    pub fn members(&self) -> Vec<MachineId> {
        let members = self.machines.values().filter(|machine| !machine.is_retired);
        members.map(|machine| machine.id).collect()
    }

    /// One of the numbers below `end`.
    pub fn draw(&mut self, end: usize) -> usize {
        self.random.random_range(0..end)
    }
}
