//! The clusters of a combined run, their clients and their faults.

use std::time::Duration;

use rand::rngs::StdRng;
use rand::{Rng, RngExt, SeedableRng};
use tokio::task::AbortHandle;

use super::deviation::Deviation;
use super::observer;
use super::outsiders::Outsiders;
use super::scenario::Scenario;
use crate::clients::archive::pipeline::{Ledger, Pipeline};
use crate::clients::archive::schemas::Schemas;
use crate::clients::{Clients, Session, operator, patient};
use crate::cluster::{Cluster, STEP};
use crate::judge::Replicas;
use crate::link::Cuts;
use crate::liveness::{Check, Summary};
use crate::nemesis::{Fault, Nemesis};
use crate::parts::Part;
use crate::resources::Resources;
use crate::settings::Settings;
use crate::store::SharedStore;
use crate::trace::Trace;
use crate::{activity, ambush, clocks, health};

/// How long the cluster may take, once nothing breaks any more, to accept writes or to become healthy.
pub const HEALING_TIMEOUT: Duration = Duration::from_mins(5);
/// How long a new cluster has no fault.
const START_TIME: Duration = Duration::from_secs(10);
/// How long the cluster continues after it has lost more than it promises to survive.
const AFTERMATH: Duration = Duration::from_mins(5);
/// The longest pause of nodes in a round without faults. No session expires in it.
const LONGEST_STALL_MS: u64 = 8_000;

/// A cluster and the source of its faults.
pub struct Site {
    pub cluster: Cluster,
    pub nemesis: Nemesis,
    outsiders: Outsiders,
    deviation: Deviation,
    started_at: Duration,
}

pub struct World {
    pub scenario: Scenario,
    pub trace: Trace,
    pub clients: Clients,
    /// The cluster that the workloads use.
    pub primary: Site,
    /// Its standby, or the target of its link.
    pub secondary: Option<Site>,
    /// The nodes use it only with [`Part::Archive`].
    pub store: SharedStore,
    /// It runs only with [`Part::Pipeline`].
    pub pipeline: Pipeline,
    /// Present with [`Part::Registry`].
    pub schemas: Option<Schemas>,
    /// What should not have happened, in whole sentences.
    pub findings: Vec<String>,
    pub liveness: Summary,
    /// The number of operations that the checker has verified.
    pub operations: usize,
    operator: Option<AbortHandle>,
    link_cuts: Cuts,
    /// When the current period with faults began.
    faulty_since: Option<Duration>,
    /// The number of faults of the clusters that are lost.
    earlier_faults: u64,
    random: StdRng,
}

impl Site {
    fn new(scenario: &Scenario, settings: Settings, store: &SharedStore, trace: &Trace, seed: u64) -> Self {
        let store = scenario.parts.has(Part::Archive).then(|| store.clone());
        let mut cluster = Cluster::empty(seed, trace.clone(), store);
        cluster.settings = settings;
        let cluster = cluster.bootstrap(scenario.plan.nodes, seed);
        if scenario.parts.has(Part::FiniteResources) {
            Resources::of(scenario.plan.seed).apply(&cluster);
        }
        let mut nemesis = Nemesis::new(seed, scenario.plan.faults_every.unwrap_or_default());
        nemesis.limit_to(&scenario.parts, scenario.favoured, scenario.most_nodes);
        let outsiders = Outsiders::new(&scenario.parts, !seed);
        let deviation = Deviation::new(&scenario.parts, scenario.most_nodes, seed.rotate_left(1));
        Self { cluster, nemesis, outsiders, deviation, started_at: Duration::ZERO }
    }

    fn faults(&self) -> u64 {
        self.nemesis.caused().values().sum()
    }
}

impl World {
    pub fn new(scenario: Scenario, trace: &Trace) -> Self {
        let mut random = StdRng::seed_from_u64(scenario.plan.seed);
        let store = SharedStore::new(random.next_u64());
        let primary = Site::new(&scenario, scenario.settings.clone(), &store, trace, random.next_u64());
        let mut world = Self {
            schemas: scenario.parts.has(Part::Registry).then(Schemas::default),
            scenario,
            trace: trace.clone(),
            clients: Clients::new(),
            primary,
            secondary: None,
            store,
            pipeline: Pipeline::new(0, Ledger::default()),
            findings: Vec::new(),
            liveness: Summary::default(),
            operations: 0,
            operator: None,
            link_cuts: Cuts::new(StdRng::from_rng(&mut random)),
            faulty_since: None,
            earlier_faults: 0,
            random,
        };
        let (session, parts) = (world.session("observer"), world.scenario.parts.clone());
        world.clients.spawn(observer::watch_primary(session, parts));
        world.add_secondary();
        world
    }

    /// Starts the second cluster, if the run has one.
    pub fn add_secondary(&mut self) {
        let Some(role) = [Part::Standby, Part::Link].into_iter().find(|part| self.has(*part)) else { return };
        let settings = Settings { old_level: None, ..self.scenario.settings.clone() };
        let mut site = Site::new(&self.scenario, settings, &self.store, &self.trace, self.random.next_u64());
        (site.cluster.now, site.started_at) = (self.now(), self.now());
        site.nemesis.set_next_fault(self.now() + START_TIME);
        if role == Part::Link {
            self.primary.cluster.uplink.connect_to(&self.primary.cluster.network);
            site.cluster.uplink.connect_to(&self.primary.cluster.network);
        }
        let session = self.clients.session_in(&mut site.cluster, "observer".into());
        self.clients.spawn(observer::watch_secondary(session, role));
        self.secondary = Some(site);
    }

    /// Starts the operator of the first cluster, if the run has any command.
    pub fn start_operator(&mut self) {
        if self.scenario.parts.iter().any(Part::is_command) {
            let session = self.session("operator");
            let commands = operator::run(session, self.scenario.parts.clone(), self.scenario.commands_every);
            self.operator = Some(self.clients.keep_abortable(commands));
        }
    }

    pub fn stop_operator(&mut self) {
        if let Some(operator) = self.operator.take() {
            operator.abort();
        }
    }

    /// Destroys the first cluster. The second takes its place.
    pub fn fail_over(&mut self) {
        self.trace.line(self.now(), format_args!("the cluster is lost"));
        self.clients.stop();
        self.judge();
        self.primary.cluster.destroy();
        self.primary.cluster.endpoints.lock().clear();
        self.earlier_faults += self.primary.faults();
        self.primary = self.secondary.take().expect("the run has a second cluster");
    }

    /// Checks the registry of a promoted cluster, which begins a new history.
    pub fn audit_promoted_registry(&mut self) -> Result<(), String> {
        let Some(schemas) = self.schemas.as_ref().map(Schemas::fork) else { return Ok(()) };
        let site = self.secondary.as_mut().unwrap_or(&mut self.primary);
        let session = self.clients.session_in(&mut site.cluster, "promoted".into());
        self.wait_for(schemas.audit(session))
    }

    pub fn has(&self, part: Part) -> bool {
        self.scenario.parts.has(part)
    }

    pub fn now(&self) -> Duration {
        self.primary.cluster.now
    }

    /// The number of faults so far.
    pub fn faults(&self) -> u64 {
        let of_sites: u64 = self.secondary.iter().chain([&self.primary]).map(Site::faults).sum();
        of_sites + self.earlier_faults + self.store.faults() + self.link_cuts.caused
    }

    /// A new client of the first cluster.
    pub fn session(&mut self, name: &str) -> Session {
        self.clients.session_in(&mut self.primary.cluster, name.to_owned())
    }

    fn sites(&mut self) -> impl Iterator<Item = &mut Site> {
        std::iter::once(&mut self.primary).chain(&mut self.secondary)
    }

    pub fn step(&mut self) {
        self.clients.run(STEP);
        self.sites().for_each(|site| site.cluster.step());
        let Some(since) = self.faulty_since else { return };
        self.sites().for_each(|site| site.nemesis.act(&mut site.cluster));
        self.primary.outsiders.act(&mut self.primary.cluster);
        // A deviation may add a node.
        if !self.primary.nemesis.spared.contains(&Fault::Join) {
            self.primary.deviation.act(&mut self.primary.cluster);
        }
        let now = self.now();
        if self.has(Part::StoreFaults)
            && let Some(conditions) = self.store.act(now)
        {
            self.trace.line(now, format_args!("{conditions}"));
        }
        if let Some(target) = self.secondary.as_ref().filter(|_| self.scenario.parts.has(Part::LinkCuts)) {
            self.link_cuts.act(&self.primary.cluster, &target.cluster);
        }
        if self.has(Part::WrongClocks) {
            clocks::correct_if_undecidable(&mut self.primary.cluster);
            activity::note_if(clocks::is_one_wrong(&self.primary.cluster), Part::WrongClocks);
        }
        for machine in self.primary.cluster.machines.values_mut() {
            let is_due = now >= since + self.scenario.upgrades_every * machine.id as u32;
            if is_due && machine.is_up() && machine.upgrade() {
                self.trace.line(now, format_args!("node {} is upgraded", machine.id));
                activity::note(Part::Upgrade);
                machine.kill();
                machine.start();
            }
        }
    }

    pub fn pass(&mut self, time: Duration) {
        let end = self.now() + time;
        while self.now() < end {
            self.step();
        }
    }

    /// Runs a client to its end.
    pub fn wait_for<T: Send + 'static>(&mut self, client: impl Future<Output = T> + Send + 'static) -> T {
        let task = self.clients.spawn(client);
        while !task.is_finished() {
            self.step();
        }
        self.clients.result(task)
    }

    /// Lets time pass without faults. Halfway, one node or all may stand still, unless that would delay an expiry.
    pub fn pass_calmly(&mut self, time: Duration) {
        self.pass(time / 2);
        if self.has(Part::Pauses) && !self.has(Part::Expiry) && self.scenario.plan.faults_every.is_some() {
            let (now, mut nodes) = (self.now(), self.primary.cluster.members());
            if self.random.random() {
                nodes = vec![nodes[self.random.random_range(0..nodes.len())]];
            }
            let stall = Duration::from_millis(self.random.random_range(0..LONGEST_STALL_MS));
            self.trace.line(now, format_args!("nodes {nodes:?} stall for {stall:?}"));
            let machines = self.primary.cluster.machines.values_mut();
            machines.filter(|machine| nodes.contains(&machine.id)).for_each(|machine| machine.freeze(now));
            self.pass(stall);
            let now = self.now();
            self.primary.cluster.machines.values_mut().for_each(|machine| machine.thaw(now));
        }
        self.pass(time / 2);
    }

    /// Sets one clock wrong, if the run has wrong clocks and all are correct. The end of the faults corrects it.
    pub fn set_clock_wrong(&mut self) {
        if self.has(Part::WrongClocks) && !clocks::is_one_wrong(&self.primary.cluster) {
            // The nodes agree on the time first.
            self.pass(START_TIME.saturating_sub(self.now()));
            clocks::set_one_wrong(&mut self.primary.cluster);
        }
    }

    pub fn start_faults(&mut self) {
        let now = self.now();
        if self.scenario.plan.faults_every.is_none() {
            return self.primary.cluster.upgrade();
        }
        self.faulty_since = Some(now);
        // The second cluster may still be rebuilding its bad disk.
        self.primary.nemesis.choose_disk(&self.primary.cluster);
        for site in self.sites() {
            site.nemesis.set_next_fault(now.max(site.started_at + START_TIME));
        }
        if self.has(Part::WrongClocks) {
            clocks::restart_wrong_node(&mut self.primary.cluster);
        }
    }

    /// Replaces the disk that may lose data, if the run loses disks.
    pub fn replace_disk(&mut self) {
        if self.has_faults() && self.has(Part::LostDisks) {
            self.primary.nemesis.replace_disk(&mut self.primary.cluster);
        }
    }

    /// Repairs everything, and completes the upgrade.
    pub fn end_faults(&mut self) {
        self.faulty_since = None;
        self.store.repair();
        for site in self.sites() {
            site.outsiders.withdraw(&mut site.cluster);
            site.deviation.withdraw(&mut site.cluster);
            site.nemesis.withdraw(&mut site.cluster);
            site.cluster.network.heal();
            site.cluster.upgrade();
        }
    }

    pub fn has_faults(&self) -> bool {
        self.faulty_since.is_some()
    }

    pub fn wait_for_health(&mut self) -> Result<(), String> {
        let session = self.session("patient");
        self.wait_for(patient::run(session, HEALING_TIMEOUT)).pop().map_or(Ok(()), Err)
    }

    pub fn ambush(&mut self) -> Result<(), String> {
        let Site { cluster, nemesis, .. } = &mut self.primary;
        ambush::run(cluster, &mut self.clients, nemesis).map_or(Ok(()), Err)
    }

    /// Stalls all disks of the new cluster, which must change no leader.
    pub fn stall_all_disks(&mut self) -> Result<(), String> {
        Check::new(&mut self.clients, vec![&mut self.primary.cluster], self.scenario.plan.seed)
            .stall_all_disks()
    }

    /// Plays the rounds of the liveness check and the health check.
    pub fn check_liveness(&mut self) -> Result<(), String> {
        let Scenario { plan, liveness_rounds, health_rounds, .. } = self.scenario;
        if liveness_rounds + health_rounds == 0 {
            return Ok(());
        }
        clocks::correct(&mut self.primary.cluster);
        let sites = std::iter::once(&mut self.primary).chain(&mut self.secondary);
        let mut check =
            Check::new(&mut self.clients, sites.map(|site| &mut site.cluster).collect(), plan.seed);
        let result = check.run(liveness_rounds);
        self.liveness = check.summary;
        result?;
        health::run(&mut self.clients, &mut self.primary.cluster, plan.seed, health_rounds)
    }

    /// Replaces two disks at once, and continues with the random faults.
    pub fn lose_two_disks(&mut self) {
        self.start_faults();
        self.primary.nemesis.lose_two_disks(&mut self.primary.cluster);
        self.pass(AFTERMATH);
        self.faulty_since = None;
        self.primary.nemesis.repair_everything(&mut self.primary.cluster);
    }

    /// Checks every response that the clients of the first cluster have recorded, and compares its replicas.
    pub fn judge(&mut self) {
        self.primary.outsiders.withdraw(&mut self.primary.cluster);
        let replicas = Replicas::read(&self.primary.cluster);
        let mut history = std::mem::take(&mut *self.clients.history.lock());
        self.operations += history.len();
        history.extend(replicas.readings(self.now()));
        let report = chronik_checker::check(&history);
        let mut findings = Vec::from_iter((!report.is_clean()).then(|| report.display(&history).to_string()));
        findings
            .extend([replicas.differing_tables(), replicas.overgrown_tables(), replicas.findings].concat());
        self.sites().for_each(|site| findings.append(&mut site.cluster.findings));
        self.findings.append(&mut findings);
    }
}
