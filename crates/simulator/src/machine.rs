//! One machine: a disk, a clock, and the process of a node, which can die in every way.
//!
//! The process is a tokio runtime of its own with paused time, so all its tasks end at once when it is killed, and its clock can be
//! slow, fast, or stand still.

use std::cell::Cell;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use chronik_broker::last_lines::LastLines;
use chronik_broker::{Host, HostName, Node, StartError, start};
use chronik_cluster::identity::IdentityError;
use chronik_config::DEFAULT_LISTENER;
use chronik_config::{Advertised, Formation, NodeConfig, Peer, settings};
use chronik_kafka::{Limits, Server};
use chronik_util::clock::NodeClock;
use chronik_util::{HostPort, clock};
use chronik_wal::disk::{Access, Disk, MemoryDisk, is_unreadable};
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::io::DuplexStream;
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::sync::{Notify, watch};
use tokio::time::Instant;

use crate::damage::{SECOND_VOLUME, WAL_DIR, read_wal};
use crate::dns::{RAFT_PORT, WAL_PORT};
use crate::drive::Drive;
use crate::link::{self, Uplink};
use crate::network::{MachineId, Network};
use crate::store::SharedStore;
use crate::volumes::FaultyVolume;
use crate::{errors, system};

/// How long the service manager waits before it starts a process again.
pub const STARTED_AGAIN_AFTER: Duration = Duration::from_secs(1);

/// A machine.
pub struct Machine {
    pub id: MachineId,
    config: NodeConfig,
    network: Network,
    random: StdRng,
    disk: MemoryDisk,
    /// Whether the disk has lost something that was synced to it.
    has_rotted: bool,
    /// Whether the disk has been full, has rejected writes, or comes from a snapshot.
    has_had_disk_fault: Cell<bool>,
    /// This fault outlasts a restart.
    faulty_volume: Option<FaultyVolume>,
    process: Option<Process>,
    /// How often the machine was started.
    life: u64,
    /// When the service manager starts the process; `None`: it runs, or it is meant to be down.
    starts_at: Option<Duration>,
    /// Since when the process stands still.
    frozen_since: Option<Duration>,
    /// How much faster than it should the clock of the machine runs, in parts of a million.
    pub drift: i32,
    /// How far the date of the machine is off, in milliseconds.
    pub date_is_off_by: i64,
    /// The time that the process has agreed with the other nodes.
    node_clock: Arc<NodeClock>,
    pub drive: Drive,
    /// Whether the caches, the index and the buffers of the WAL hold only a few entries.
    pub has_small_buffers: bool,
    /// The WAL option of that name. If it is `None`, each life chooses.
    pub checkpoint_state_bytes: Option<u64>,
    /// The cluster does not want this node any more.
    pub is_retired: bool,
    /// The object store, if the node has one.
    pub store: Option<SharedStore>,
    /// The name of its host. Without one it is a pod, for which a new address is no move.
    pub host_name: Option<String>,
    /// Where its links connect.
    pub uplink: Uplink,
}

/// The process of a node.
struct Process {
    runtime: Runtime,
    /// Until when the process has run, by its own clock.
    ran_until: Instant,
    /// Whether the WAL had lost writes when the process started.
    starts_with_loss: bool,
    life: Arc<Life>,
}

/// What is known of a process from outside.
#[derive(Default)]
struct Life {
    node: Mutex<Option<Node>>,
    config: Mutex<Option<watch::Receiver<Arc<NodeConfig>>>>,
    /// Serves the connections of [`Endpoint::dial`].
    server: Mutex<Option<Arc<Server<Node>>>>,
    /// Set when the process would have ended by itself: nothing that it does from then on happens.
    is_over: AtomicBool,
    has_failed: AtomicBool,
    ending: Mutex<Option<Ending>>,
    stop: Notify,
    is_frozen: AtomicBool,
}

/// Why a process has ended by itself.
#[derive(Debug, Clone)]
pub enum Ending {
    /// It was asked to.
    Stopped,
    /// The cluster has removed the node.
    Retired(String),
    /// The service manager starts it again.
    Failed(String),
    /// It cannot start on this disk, and says so: the operator has to put in an empty one.
    Damaged(String),
}

/// The way from a client to a node that runs.
#[derive(Clone)]
pub struct Endpoint {
    node: Node,
    runtime: Handle,
    life: Arc<Life>,
}

/// How long groups may be idle before they quiesce, chosen at random at each start. Mostly they do between
/// two records, so that every fault meets groups that are quiesced, quiescing and waking.
const SLEEPS_AFTER: [Duration; 3] =
    [Duration::from_millis(50), Duration::from_millis(500), Duration::from_secs(10)];

impl Endpoint {
    /// Whether this leads to the same process.
    pub fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.life, &other.life)
    }

    /// Whether the process stands still.
    pub fn is_frozen(&self) -> bool {
        self.life.is_frozen.load(Ordering::Relaxed)
    }

    /// Whether the process has ended by itself, so that what it has sent since does not count.
    pub fn has_failed(&self) -> bool {
        self.life.has_failed.load(Ordering::Relaxed)
    }

    /// Opens a connection to the node's Kafka server. It ends with the process.
    pub fn dial(&self) -> DuplexStream {
        let (client, stream) = tokio::io::duplex(4 << 20);
        let (node, life) = (self.node.clone(), self.life.clone());
        self.runtime.spawn(async move {
            let new = || Server::new(Arc::new(node), Limits::default(), Arc::default());
            let server = life.server.lock().get_or_insert_with(new).clone();
            server.serve_stream(DEFAULT_LISTENER, stream, ([10, 0, 0, 1], 1).into()).await;
        });
        client
    }

    /// Calls the node. `None`: it has died before the response.
    pub async fn call<T: Send + 'static, F: Future<Output = T> + Send + 'static>(
        &self,
        question: impl FnOnce(Node) -> F + Send + 'static,
    ) -> Option<T> {
        let node = self.node.clone();
        let response = self.runtime.spawn(async move { question(node).await }).await.ok()?;
        (!self.life.is_over.load(Ordering::Relaxed)).then_some(response)
    }
}

impl Machine {
    /// A machine with an empty disk, which is off.
    pub fn new(id: MachineId, config: NodeConfig, network: Network, seed: u64) -> Self {
        Self {
            id,
            config,
            network,
            random: StdRng::seed_from_u64(seed),
            disk: MemoryDisk::default(),
            has_rotted: false,
            has_had_disk_fault: Cell::new(false),
            faulty_volume: None,
            process: None,
            life: 0,
            starts_at: None,
            frozen_since: None,
            drift: 0,
            date_is_off_by: 0,
            node_clock: Arc::default(),
            drive: Drive::default(),
            has_small_buffers: false,
            checkpoint_state_bytes: None,
            is_retired: false,
            store: None,
            host_name: None,
            uplink: Uplink::default(),
        }
    }

    /// Whether the process runs, as far as one can see from outside.
    pub fn is_up(&self) -> bool {
        self.process.is_some()
    }

    /// The way to the node, once it serves.
    pub fn endpoint(&self) -> Option<Endpoint> {
        let Process { runtime, life, .. } = self.process.as_ref()?;
        let node = life.node.lock().clone()?;
        Some(Endpoint { node, runtime: runtime.handle().clone(), life: life.clone() })
    }

    /// What is on the disk, as another process would find it, with unlimited space.
    pub fn disk(&self) -> MemoryDisk {
        let copy = self.disk.kill();
        copy.set_free_space(None);
        copy
    }

    /// Whether the disk still has all that was synced to it.
    pub fn has_sound_disk(&self) -> bool {
        !self.has_rotted
    }

    /// The configuration of the node.
    pub fn config(&self) -> &NodeConfig {
        &self.config
    }

    /// The configuration in force, once the node serves.
    pub fn config_in_force(&self) -> Option<Arc<NodeConfig>> {
        let config = self.process.as_ref()?.life.config.lock();
        config.as_ref().map(|config| config.borrow().clone())
    }

    /// Changes how the node finds its cluster, from its next start on.
    pub fn configure(&mut self, formation: Formation) {
        self.config.formation = formation;
    }

    /// The configuration for the node's next start.
    pub fn config_mut(&mut self) -> &mut NodeConfig {
        &mut self.config
    }

    /// Changes the node's rack, from its next start on.
    pub fn set_rack(&mut self, rack: String) {
        self.config.rack = Some(rack);
    }

    /// Changes the heartbeat interval and the election timeout, from the node's next start on.
    pub fn set_timing(&mut self, timing: (Duration, Duration)) {
        (self.config.heartbeat_interval, self.config.election_timeout) = timing;
    }

    /// Changes how often retention runs, from the node's next start on.
    pub fn set_retention_check_interval(&mut self, interval: Duration) {
        self.config.upkeep.retention_check_interval = interval;
    }

    /// Writes the current addresses of all machines into the configuration, for the next start.
    pub fn update_addresses(&mut self) {
        let (dns, config) = (self.network.dns(), &mut self.config);
        let [kafka, wal, raft, admin] =
            [9092, WAL_PORT, RAFT_PORT, 8080].map(|port| dns.address(self.id, port));
        (config.bind.wal, config.bind.raft) = (wal.clone(), raft.clone());
        config.advertise = Advertised { kafka, wal, raft, admin };
        let update = |id, address: &mut HostPort| *address = dns.address(id, address.port);
        match &mut config.formation {
            Formation::Peers(peers) => {
                for Peer { id, kafka, wal, raft } in peers {
                    for address in [kafka, wal, raft] {
                        update(*id, address);
                    }
                }
            }
            Formation::Seeds(seeds) => seeds.iter_mut().for_each(|seed| update(seed.id, &mut seed.address)),
            Formation::Standalone => {}
        }
    }

    /// Starts the process.
    pub fn start(&mut self) {
        if self.process.is_some() || self.is_retired {
            return;
        }
        self.starts_at = None;
        self.life += 1;
        self.set_faulty_volume(self.faulty_volume);
        let starts_with_loss = read_wal(&self.disk).is_ok_and(|(_, recovered)| recovered.has_lost_writes);
        self.network.power_on(self.id, self.life);
        self.node_clock = Arc::default();
        self.set_clock();
        let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
        let runtime = runtime.expect("a runtime without I/O needs nothing of the system");
        let life = Arc::new(Life::default());
        let (seed, disk, network) =
            (self.random.random::<u64>(), self.disk.clone(), self.network.of(self.id));
        let sleep_after = SLEEPS_AFTER[self.random.random_range(0..SLEEPS_AFTER.len())];
        let (config, about, drive) =
            (NodeConfig { sleep_after, ..self.config.clone() }, life.clone(), self.drive.clone());
        let store = self.store.as_ref().map(SharedStore::for_node);
        let resolver = self.network.dns().resolver(self.id);
        let (uplink, dialer) = (self.uplink.clone(), self.uplink.dialer(self.id, self.life));
        let has_small_buffers = self.has_small_buffers;
        // Simulated states are too small to exceed the default.
        let state_bytes =
            self.checkpoint_state_bytes.or([Some(0), Some(500), None, None, None][(seed % 5) as usize]);
        let pod = HostName::Pod(self.config.advertise.raft.host.clone());
        let name = self.host_name.clone().map_or(pod, HostName::Machine);
        let ran_until = runtime.block_on(async move {
            let mut host = Host { name, ..Host::simulated(disk.clone(), seed) };
            if has_small_buffers {
                (host.wal.index_bytes, host.wal.relocation_bytes, host.wal.open_segments) =
                    (4 << 10, 64 << 10, 2);
            }
            if has_small_buffers || seed.is_multiple_of(3) {
                // Simulated clients write too little to fill the usual caches.
                (host.wal.cache_bytes, host.wal.lag_cache_bytes) = (16 << 10, 64 << 10);
            }
            host.wal.checkpoint_state_bytes = state_bytes;
            disk.set_direct_alignment(MemoryDisk::DIRECT_ALIGNMENTS[seed as usize % 4]);
            drive.attach(&mut host, disk);
            let dying = about.clone();
            host.wal.on_fatal = Arc::new(move |why| {
                dying.is_over.store(true, Ordering::Relaxed);
                dying.has_failed.store(true, Ordering::Relaxed);
                *dying.ending.lock() = Some(Ending::Failed(why.to_owned()));
            });
            (host.network, host.store, host.resolver) = (Some(network), store, resolver);
            host.dialer = Some(dialer);
            tokio::spawn(run(config, host, about, uplink));
            Instant::now()
        });
        self.process = Some(Process { runtime, ran_until, starts_with_loss, life });
    }

    /// Starts again with an empty disk, and with a version that has no feature level above this one.
    pub fn reinstall(&mut self, level: u32) {
        self.kill();
        self.lose_disk();
        self.config.newest_feature_level = Some(level);
        self.start();
    }

    /// Installs the newest version, which the next process runs. Returns whether it was another one before.
    pub fn upgrade(&mut self) -> bool {
        self.config.newest_feature_level.take().is_some()
    }

    /// Lets the service manager start the process at that time.
    pub fn start_at(&mut self, at: Duration) {
        self.starts_at = Some(at);
    }

    /// Asks the process to stop, as `systemctl stop` does.
    pub fn stop(&self) {
        if let Some(process) = &self.process {
            process.life.stop.notify_one();
        }
    }

    /// Kills the process. What it has written is still in the page cache.
    pub fn kill(&mut self) {
        let disk = self.disk.kill();
        self.end_process(disk);
    }

    /// Cuts the power. Whatever was not synced is lost, or not.
    pub fn cut_power(&mut self) {
        let random = &mut self.random;
        let odds = [0.0, 0.5, 1.0, random.random()][random.random_range(0..4)];
        let disk = self.disk.crash(|| random.random_bool(odds));
        self.network.power_off(self.id);
        self.end_process(disk);
    }

    /// Replaces the disk by an empty one. The process must not run.
    pub fn lose_disk(&mut self) {
        assert!(self.process.is_none(), "a disk is not taken out of a machine that runs");
        self.disk = MemoryDisk::default();
        self.has_rotted = false;
        self.has_had_disk_fault.set(false);
    }

    /// Kills the process, and replaces the disk by another one, which counts as sound.
    pub fn insert_disk(&mut self, disk: MemoryDisk) {
        self.end_process(disk);
        (self.has_rotted, self.starts_at) = (false, None);
        self.has_had_disk_fault.set(true);
    }

    /// Returns the disk itself, which no longer counts as sound.
    pub fn disk_to_damage(&mut self) -> MemoryDisk {
        self.has_rotted = true;
        self.disk.clone()
    }

    /// Kills the process, and returns the disk itself for a change that loses nothing.
    pub fn disk_to_change(&mut self) -> MemoryDisk {
        self.kill();
        self.disk.clone()
    }

    /// Whether the node is starting, and has found that it has lost acknowledged writes.
    pub fn has_found_loss(&self) -> bool {
        let is_starting = self.process.as_ref().is_some_and(|process| process.life.node.lock().is_none());
        let is_recorded = || self.disk.exists(&self.config.wal_dir.join("LOST_WRITES")).unwrap_or(false);
        is_starting
            && (self.process.as_ref().is_some_and(|process| process.starts_with_loss) || is_recorded())
    }

    /// Lets the disk reject every change after so many more, until the process is started again.
    pub fn fail_disk_after(&self, changes: u64) {
        self.has_had_disk_fault.update(|before| before || changes < u64::MAX);
        self.disk.fail_after(changes);
    }

    /// Whether the segments have a volume of their own.
    pub fn has_second_volume(&self) -> bool {
        self.config.get(&settings::SEGMENT_DIR).is_some()
    }

    pub fn faulty_volume(&self) -> Option<FaultyVolume> {
        self.faulty_volume
    }

    /// Mounts both volumes, if the machine has two, and gives at most one of them a fault.
    pub fn set_faulty_volume(&mut self, faulty: Option<FaultyVolume>) {
        if !self.has_second_volume() {
            return;
        }
        self.faulty_volume = faulty;
        self.has_had_disk_fault.update(|before| before || faulty.is_some());
        for dir in [WAL_DIR, SECOND_VOLUME] {
            self.disk.set_volume(dir.as_ref(), faulty.filter(|it| it.0 == dir).map(|it| it.1));
        }
    }

    /// Fills the disk until `free` bytes are left. `None` frees it again.
    pub fn set_free_space(&self, free: Option<u64>) {
        self.has_had_disk_fault.update(|before| before || free.is_some());
        self.disk.set_free_space(free);
    }

    /// Damages something on the disk, and says what.
    pub fn rot(&mut self) -> Option<(PathBuf, u64)> {
        let random = &mut self.random;
        let damaged = self.disk.rot(|below| random.random_range(0..below));
        self.has_rotted |= damaged.is_some();
        damaged
    }

    fn end_process(&mut self, disk: MemoryDisk) {
        if let Some(Process { runtime, life, .. }) = self.process.take() {
            life.is_over.store(true, Ordering::Relaxed);
            *life.node.lock() = None;
            *life.server.lock() = None;
            drop(runtime);
        }
        self.frozen_since = None;
        discard(&std::mem::replace(&mut self.disk, disk));
    }

    /// Lets the process stand still, as a machine does that is being moved.
    pub fn freeze(&mut self, now: Duration) {
        if let Some(process) = &self.process {
            process.life.is_frozen.store(true, Ordering::Relaxed);
            self.frozen_since.get_or_insert(now);
        }
    }

    /// Lets the process continue. It finds that time has passed.
    pub fn thaw(&mut self, now: Duration) {
        let Some(missed) = self.frozen_since.take().map(|since| now.saturating_sub(since)) else { return };
        self.set_clock();
        if let Some(process) = &mut self.process {
            process.runtime.block_on(async move { tokio::time::advance(missed).await });
            process.ran_until += missed;
            process.life.is_frozen.store(false, Ordering::Relaxed);
        }
    }

    /// Runs the process for `time`, and returns why it has ended, if it has.
    pub fn run(&mut self, now: Duration, time: Duration) -> Option<Ending> {
        if self.starts_at.is_some_and(|at| at <= now) {
            self.start();
        }
        if self.frozen_since.is_some() {
            return None;
        }
        self.set_clock();
        let process = self.process.as_mut()?;
        process.ran_until += time.mul_f64(1.0 + f64::from(self.drift) / 1e6);
        let until = process.ran_until;
        errors::watch(self.id, now, self.has_rotted || self.has_had_disk_fault.get(), || {
            process.runtime.block_on(async move { tokio::time::sleep_until(until).await });
        });
        let ending = process.life.ending.lock().take()?;
        match &ending {
            Ending::Stopped => {}
            Ending::Retired(_) => self.is_retired = true,
            Ending::Failed(_) | Ending::Damaged(_) => self.starts_at = Some(now + STARTED_AGAIN_AFTER),
        }
        self.kill();
        Some(ending)
    }

    fn set_clock(&self) {
        clock::simulate(system::date_ms() + self.date_is_off_by);
        clock::simulate_node(self.node_clock.clone());
    }
}

/// Gives back the memory of a disk that will not be used again. The services of a node refer to each other,
/// so whatever they have open stays open in this process.
fn discard(disk: &MemoryDisk) {
    disk.fail_after(u64::MAX);
    for dir in [WAL_DIR, SECOND_VOLUME] {
        disk.set_volume(dir.as_ref(), None);
    }
    let mut directories = vec![PathBuf::from("/")];
    while let Some(directory) = directories.pop() {
        for path in disk.list(&directory).unwrap_or_default().iter().map(|name| directory.join(name)) {
            match disk.metadata(&path) {
                Ok(found) if found.is_dir => directories.push(path),
                _ => drop(disk.open(&path, Access::Replace).and_then(|file| file.sync_all())),
            }
        }
    }
}

/// Whether stored data keeps the node from starting. After a failed write it only has to be started again.
fn needs_empty_disk(error: &StartError) -> bool {
    match error {
        StartError::Identity(IdentityError::Io { source, .. }) => is_unreadable(source),
        error => matches!(
            error,
            StartError::Identity(_)
                | StartError::NotRenewed { .. }
                | StartError::Wal(chronik_wal::WalError::MixedCopies { .. })
        ),
    }
}

/// What `chronik-server` does, from its start to its end.
async fn run(config: NodeConfig, host: Host, life: Arc<Life>, uplink: Uplink) {
    let (network, address) = (host.network.clone(), config.advertise.kafka.clone());
    let ending = match start(config, host, LastLines::default()).await {
        Err(StartError::Retired(why)) => Ending::Retired(why),
        Err(error) if needs_empty_disk(&error) => Ending::Damaged(error.to_string()),
        Err(error) => Ending::Failed(format!("it cannot start: {error}")),
        Ok(running) => {
            *life.node.lock() = Some(running.node.clone());
            *life.config.lock() = Some(running.config());
            if let Some(network) = network.filter(|_| uplink.is_connected()) {
                tokio::spawn(link::serve(running.node.clone(), network, address));
            }
            let ending = tokio::select! {
                () = life.stop.notified() => Ending::Stopped,
                why = running.retirement() => Ending::Retired(why),
                why = running.failure() => Ending::Failed(why),
                loss = running.loss() => {
                    life.ending.lock().get_or_insert(Ending::Failed(loss.to_string()));
                    return;
                }
            };
            running.stop().await;
            ending
        }
    };
    life.ending.lock().get_or_insert(ending);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_write_of_the_identity_is_no_reason_to_replace_the_disk() {
        let path = PathBuf::from("identity.json");
        let failed = |source| StartError::from(IdentityError::Io { path: path.clone(), source });
        assert!(!needs_empty_disk(&failed(std::io::ErrorKind::StorageFull.into())));
        assert!(needs_empty_disk(&failed(chronik_wal::disk::unreadable())));
        assert!(needs_empty_disk(&IdentityError::Damaged { path, reason: String::new() }.into()));
    }
}
