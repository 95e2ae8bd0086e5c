//! A run that rolls back and clones whole clusters, which share an object store and run an
//! [exactly-once application](crate::clients::archive::pipeline). In the end, production is lost or fenced at a
//! random instant, and the application continues on a restore and on a promoted standby. The README has the rules.

mod deletions;
mod fork;
mod owners;
mod sequel;
mod world;

use std::time::Duration;

use chronik_admin_types::v1::CopyRole;
use chronik_broker::SnapshotUse;
use rand::{Rng, RngExt};

use crate::activity;
use crate::clients::archive::histories::{self as operator, Extent};
use crate::clients::archive::pipeline::{Ledger, Pipeline, Progress};
use crate::cluster::Cluster;
use crate::machine::Machine;
use crate::network::MachineId;
use crate::parts::Part;
use crate::run::{Plan, processor_time};
use crate::settings::REGISTRY;
use crate::snapshots;
use crate::store::KEEP_DELETED;
use crate::system::date_ms;
use crate::trace::Trace;
use deletions::Deletions;
pub use fork::{Fork, Original};
pub use sequel::Sequel;
pub use world::SPARED;
use world::SiteId::{self, Production};
use world::World;

/// The heartbeat interval and the election timeout, which are long to save CPU time.
const TIMING: (Duration, Duration) = (Duration::from_millis(400), Duration::from_millis(1600));
const RETENTION_CHECK_INTERVAL: Duration = Duration::from_secs(3);
/// `keep_deleted_ms` of a cluster whose garbage collection the run waits for.
const SHORT_KEEP_DELETED: Duration = Duration::from_mins(1);

/// How a copy of production is made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    /// Simultaneous snapshots are simply started.
    Unmarked,
    /// The operator marks simultaneous snapshots as restored or cloned.
    Marked,
    /// The same with staggered snapshots.
    Staggered,
}

/// The number of nodes, and the method of the first fork.
const CASES: [(MachineId, Method); 5] = [
    (1, Method::Unmarked),
    (1, Method::Marked),
    (3, Method::Unmarked),
    (3, Method::Marked),
    (3, Method::Staggered),
];

struct Scenario {
    world: World,
    /// Production's timeline, and the work that it has certainly archived there.
    timeline: String,
    archived: Progress,
    /// The stages that have begun, in words.
    stages: Vec<String>,
    /// Present if the latest snapshots were staggered.
    deletions: Option<Deletions>,
    /// The descriptions of the transactions that staggered snapshots have split.
    split: Vec<String>,
}

/// Runs the clusters. Returns a summary in one line, and what was wrong, in whole sentences.
pub fn run(plan: Plan, trace: &Trace) -> (String, Vec<String>) {
    let began = processor_time();
    let (nodes, method) = CASES[(plan.seed / 2) as usize % CASES.len()];
    let mut scenario = Scenario::new(World::new(plan, trace));
    let result = scenario.run(nodes, method, plan.seed.is_multiple_of(2));
    let Scenario { world, stages, .. } = scenario;
    let (virtually, really) =
        (world.now().as_secs_f64(), processor_time().saturating_sub(began).as_secs_f64());
    let line = format!(
        "seed {}: {}, cluster of {nodes}, {}, {} faults in {:.0} virtual minutes, {:.0} times as fast as the clock, trace {:08x}",
        plan.seed,
        if result.is_ok() { "good" } else { "BAD" },
        stages.join(", "),
        world.faults + world.store.faults(),
        virtually / 60.0,
        virtually / really,
        trace.checksum()
    );
    (line, result.err().into_iter().collect())
}

impl Scenario {
    fn new(world: World) -> Self {
        Self {
            world,
            timeline: String::new(),
            archived: Progress::default(),
            stages: Vec::new(),
            deletions: None,
            split: Vec::new(),
        }
    }

    fn run(&mut self, nodes: MachineId, mut method: Method, mut rolls_back: bool) -> Result<(), String> {
        self.bootstrap(Production, nodes);
        self.world.call(Production, Pipeline::create_topics)?;
        if let Some(schemas) = self.world.site(Production).schemas.clone() {
            self.world.call(Production, |session| schemas.prepare(session))?;
        }
        self.world.start_pipeline(Production);
        self.world.pass(3..6)?;
        self.checkpoint()?;
        loop {
            let is_last = self.world.random.random_ratio(3, 4);
            if rolls_back {
                self.roll_back(method, None, is_last)?;
            } else {
                self.clone_production(method)?;
            }
            if is_last {
                if self.world.random.random_ratio(1, 3) {
                    self.move_production()?;
                }
                let fences = self.world.random.random_ratio(1, 4);
                return self.lose_production(nodes, fences);
            }
            method = CASES[self.world.random.random_range(0..if nodes == 1 { 2 } else { CASES.len() })].1;
            rolls_back = self.world.random.random();
        }
    }

    /// Rolls production back to an earlier `fork`, or to a new one.
    fn roll_back(&mut self, method: Method, fork: Option<Fork>, is_last: bool) -> Result<(), String> {
        self.stages.push(format!("rollback ({method:?})"));
        let fork = fork.map_or_else(|| self.fork(method, false), Ok)?;
        let (mut copy, ledger) = self.copy(fork);
        let has_diverged = self.world.random.random();
        if has_diverged {
            self.deletions.iter().try_for_each(|it| it.purge_after(&mut self.world))?;
            self.checkpoint()?;
        }
        let abandoned = self.world.destroy(Production).fork(self.archived);
        let (old_timeline, forked_at) = (self.timeline.clone(), self.world.now());
        // With so short a retention, later snapshots could outlive their tiered records.
        let expires = is_last && method != Method::Unmarked && self.world.random.random_ratio(1, 3);
        if expires {
            shorten_retention(&mut copy);
        }
        if method != Method::Unmarked {
            snapshots::mark(&mut copy, SnapshotUse::Rollback)?;
        }
        self.world.add(Production, copy);
        activity::note(Part::Rollbacks);
        self.world.start_faults(Production);
        self.continue_pipeline(Production, ledger, method)?;
        self.checkpoint()?;
        if let Some(deletions) = &self.deletions {
            deletions.audit(&mut self.world, Production)?;
            if has_diverged {
                deletions.audit_purge_after(&mut self.world)?;
            }
        }
        self.world.call(Production, operator::wait_tiered)?;
        // A history that has archived nothing since the snapshots needs no timeline of its own.
        let is_separate = has_diverged || self.timeline != old_timeline;
        if expires {
            self.wait_for_garbage_collection()?;
        } else if is_separate && self.world.now() < forked_at + KEEP_DELETED * 3 / 4 {
            self.stages.push("restore of the abandoned history".into());
            self.check_restore(old_timeline, Extent::Latest, abandoned)?;
        }
        self.world.audit(Production)
    }

    fn clone_production(&mut self, method: Method) -> Result<(), String> {
        let has_moved = self.world.random.random_ratio(3, 4);
        let pauses = has_moved || method != Method::Unmarked;
        let is_original_off = pauses && self.world.random.random();
        self.stages
            .push(format!("clone ({method:?}{})", if is_original_off { ", original off" } else { "" }));
        let fork = self.fork(method, is_original_off)?;
        let (mut copy, ledger) = self.copy(fork);
        if has_moved {
            copy.machines.values_mut().for_each(|machine| machine.host_name = Some("clone".into()));
            if self.world.random.random() {
                copy.machines.keys().for_each(|id| copy.network.dns().rename(*id));
                copy.update_addresses();
            }
        }
        // With production's host names, addresses and directories, only a later claim tells a clone from a restart.
        if !pauses {
            self.checkpoint()?;
            self.world.start_pipeline(Production);
        }
        shorten_retention(&mut copy);
        if method != Method::Unmarked {
            snapshots::mark(&mut copy, SnapshotUse::Clone)?;
        }
        self.world.add(SiteId::Clone, copy);
        if let Some(schemas) = &mut self.world.site(SiteId::Clone).schemas {
            // While its original is off, a clone equals a rollback, and cannot learn that it is a copy.
            schemas.original =
                (method == Method::Unmarked && !is_original_off).then(|| self.timeline.clone());
        }
        activity::note(Part::Clones);
        self.world.start_faults(SiteId::Clone);
        self.continue_pipeline(SiteId::Clone, ledger, method)?;
        self.world.stop_faults();
        self.world.stop_pipeline(SiteId::Clone)?;
        if !is_original_off {
            self.checkpoint()?;
        }
        self.deletions.iter().try_for_each(|it| it.audit(&mut self.world, SiteId::Clone))?;
        self.world.audit(SiteId::Clone)?;
        if self.world.random.random_ratio(2, 3) {
            self.stages.push("restore of the clone".into());
            if pauses {
                self.world
                    .call(SiteId::Clone, |session| operator::resume_archiving(session, CopyRole::Clone))?;
            }
            let timeline = self.world.call(SiteId::Clone, operator::wait_archived)?;
            self.world.call(SiteId::Clone, operator::wait_tiered)?;
            self.world.audit(SiteId::Clone)?;
            let ledger = self.world.site(SiteId::Clone).pipeline.ledger();
            self.check_restore(timeline, Extent::Latest, ledger)?;
        }
        self.world
            .call(SiteId::Clone, |session| operator::abandon_original(session, self.timeline.clone()))?;
        self.world.call(SiteId::Clone, operator::delete_topics)?;
        self.world.pass(10..20)?;
        if self.world.random.random_ratio(1, 3) {
            self.wait_for_garbage_collection()?;
        }
        self.world.destroy(SiteId::Clone);
        if is_original_off {
            self.world.power_on(Production);
            self.checkpoint()?;
        }
        self.world.call(Production, operator::wait_tiered)?;
        self.world.audit(Production)
    }

    /// Gives production new hosts. That needs the operator only if no node stays where it was.
    fn move_production(&mut self) -> Result<(), String> {
        let all = self.world.site(Production).cluster.members();
        let at_once = if self.world.random.random() { all.len() } else { 1 };
        self.stages.push(format!("move of {at_once} at a time"));
        let timeline = self.timeline.clone();
        for moved in all.chunks(at_once) {
            for (id, machine) in &mut self.world.site(Production).cluster.machines {
                if moved.contains(id) {
                    machine.cut_power();
                    machine.host_name = Some("new".into());
                }
            }
            self.world.power_on(Production);
            if at_once == all.len() {
                self.world
                    .call(Production, |session| operator::resume_archiving(session, CopyRole::Moved))?;
            }
            self.world.start_pipeline(Production);
            self.world.pass(1..3)?;
            self.checkpoint()?;
        }
        if self.timeline != timeline {
            return Err(format!("Production has left timeline {timeline}, although it has only moved."));
        }
        Ok(())
    }

    /// Destroys or fences production in the middle of its work. A standby and a restore must continue that work.
    fn lose_production(&mut self, nodes: MachineId, fences: bool) -> Result<(), String> {
        self.stages.push("promotion".into());
        let standby_nodes = if self.world.random.random_ratio(1, 3) { nodes } else { 1 };
        self.bootstrap(SiteId::Standby, standby_nodes);
        self.world.call(SiteId::Standby, |session| {
            operator::restore(session, self.timeline.clone(), Extent::Follow)
        })?;
        self.world.start_pipeline(Production);
        self.world.call(SiteId::Standby, operator::promote_too_early)?;
        self.world.start_faults(Production);
        self.world.start_faults(SiteId::Standby);
        self.world.pass(3..10)?;
        let at_ms = date_ms();
        self.world.pass(3..10)?;
        activity::note(Part::Takeovers);
        let (ledger, promoted) = if fences {
            self.stages.push("fence".into());
            self.world.stop_faults();
            let pipeline = self.world.release_pipeline(Production);
            let promoted = self.world.call(SiteId::Standby, |session| operator::promote(session, true))?;
            self.world.call(Production, operator::wait_fenced)?;
            pipeline.iter().for_each(tokio::task::JoinHandle::abort);
            self.world.power_off(Production);
            self.world.power_on(Production);
            self.world.call(Production, operator::check_fenced)?;
            (self.world.destroy(Production), promoted)
        } else {
            let ledger = self.world.destroy(Production);
            self.world.stop_faults();
            (ledger, self.world.call(SiteId::Standby, |session| operator::promote(session, false))?)
        };
        let ledger = ledger.fork(self.archived);
        self.check_successor(SiteId::Standby, ledger.clone(), &promoted.obstacles)?;
        self.stages.push("restore".into());
        self.check_restore(self.timeline.clone(), Extent::Latest, ledger.clone())?;
        self.stages.push("restore to a time".into());
        self.check_restore(self.timeline.clone(), Extent::Until(at_ms), ledger)
    }

    /// Takes snapshots of production, and lets it continue unless it `stops`.
    fn fork(&mut self, method: Method, stops: bool) -> Result<Fork, String> {
        let pipeline = self.world.site(Production).pipeline.clone();
        let fork = Fork::take(&mut self.world, &pipeline, method, self.stages.len())?;
        if stops {
            self.world.power_off(Production);
        }
        self.world.pass(2..20)?;
        Ok(fork)
    }

    /// Returns a cluster with the disks of a fork, which is off, and its ledger.
    fn copy(&mut self, Fork { snapshots, ledger, deletions }: Fork) -> (Cluster, Ledger) {
        let world = &mut self.world;
        let mut copy =
            Cluster::empty(world.random.next_u64(), world.trace.clone(), Some(world.store.clone()));
        snapshots.restore(&mut copy);
        copy.machines.values_mut().for_each(configure);
        self.deletions = deletions;
        (copy, ledger)
    }

    /// Starts the application as soon as a copy serves, and lets it work for a while. Transactions may be torn only
    /// if the cluster reports that, and one disk has no torn ones.
    fn continue_pipeline(&mut self, id: SiteId, ledger: Ledger, method: Method) -> Result<(), String> {
        self.world.attach(id, ledger)?;
        self.world.start_pipeline(id);
        if method != Method::Unmarked {
            let incomplete = self.world.call(id, operator::acknowledge_transactions)?;
            if !incomplete.is_empty() {
                let is_whole =
                    |producer: &String| self.deletions.iter().any(|it| it.is_whole_transaction(producer));
                if incomplete.iter().any(is_whole) || self.world.site(id).cluster.machines.len() == 1 {
                    return Err(format!("{id:?} calls whole transactions incomplete: {incomplete:?}."));
                }
                self.stages.push("acknowledgement".into());
                self.split.extend(incomplete);
                self.world.site(id).pipeline.allow_torn_transactions();
            }
        }
        self.world.pass(5..25)
    }

    /// Ends the faults and production's application. Production must then archive everything unaided.
    fn checkpoint(&mut self) -> Result<(), String> {
        self.world.stop_faults();
        self.world.stop_pipeline(Production)?;
        self.timeline = self.world.call(Production, operator::wait_archived)?;
        self.archived = self.world.site(Production).pipeline.ledger().durable;
        Ok(())
    }

    fn check_restore(&mut self, timeline: String, extent: Extent, ledger: Ledger) -> Result<(), String> {
        self.bootstrap(SiteId::Restore, 1);
        let warnings =
            self.world.call(SiteId::Restore, |session| operator::restore(session, timeline, extent))?;
        self.check_successor(SiteId::Restore, ledger, &warnings)
    }

    /// Checks a cluster that has its records from the archive, before and after the application continues there.
    fn check_successor(&mut self, id: SiteId, ledger: Ledger, warnings: &[String]) -> Result<(), String> {
        // No object is lost, and no fault since the last checkpoint has lasted for a minute.
        if let Some(warning) = warnings.iter().find(|warning| self.is_unfounded(warning)) {
            return Err(format!("{id:?} warns about an undamaged archive: {warning}"));
        }
        self.world.attach(id, ledger)?;
        self.world.audit(id)?;
        self.world.start_pipeline(id);
        self.world.pass(1..3)?;
        self.world.stop_pipeline(id)?;
        self.world.audit(id)?;
        self.world.destroy(id);
        Ok(())
    }

    /// Whether a warning doubts a whole transaction. The archive shows a split one while it is its producer's last,
    /// which it never is for the application's processors.
    fn is_unfounded(&self, warning: &str) -> bool {
        let Some((names, _)) = warning.split_once(" may be incomplete") else { return false };
        let is_split =
            |name: &str| !name.starts_with("'processor-") && self.split.iter().any(|it| it.starts_with(name));
        !names.trim_start_matches("transactions of ").split(", ").all(is_split)
    }

    fn wait_for_garbage_collection(&mut self) -> Result<(), String> {
        self.stages.push("garbage collection".into());
        let seconds = SHORT_KEEP_DELETED.as_secs();
        self.world.pass(seconds * 3 / 2..seconds * 2)
    }

    fn bootstrap(&mut self, id: SiteId, nodes: MachineId) {
        let world = &mut self.world;
        let seed = world.random.next_u64();
        let mut cluster = Cluster::empty(seed, world.trace.clone(), Some(world.store.clone()));
        cluster.settings.variables.push((REGISTRY, world.schemas.is_some().to_string()));
        let mut cluster = cluster.bootstrap(nodes, seed);
        cluster.destroy();
        for machine in cluster.machines.values_mut() {
            configure(machine);
            if nodes == 1 {
                let config = machine.config_mut();
                (config.replication_factor, config.min_insync_replicas) = (1, 1);
            }
        }
        world.add(id, cluster);
    }
}

fn configure(machine: &mut Machine) {
    machine.set_timing(TIMING);
    machine.set_retention_check_interval(RETENTION_CHECK_INTERVAL);
}

fn shorten_retention(cluster: &mut Cluster) {
    for store in
        cluster.machines.values_mut().filter_map(|machine| machine.config_mut().object_store.as_mut())
    {
        store.keep_deleted = SHORT_KEEP_DELETED;
    }
}
