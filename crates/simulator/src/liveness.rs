//! The liveness check: a healthy majority keeps serving, whatever is wrong with another node.
//!
//! Each round begins with a healthy cluster, and gives a lasting fault to the node in one role. Every
//! operation of the [probes](crate::clients::probes) must complete within its bound: at the onset of the
//! fault, while it lasts, and while the node recovers. Groups have three voters, so one node is faulty at a
//! time, however large the cluster.
//!
//! Must never: repair a fault before the bound of the operations that it delays has passed.

use std::fmt;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use crate::clients::probes::{COPY_BOUND, PARTITIONS, Role, SILENT_COPY_BOUND, Topic, operator};
use crate::clients::{Clients, patient};
use crate::cluster::{Cluster, STEP};
use crate::drive::STALLED;
use crate::nemesis::{Fault, Nemesis};
use crate::network::MachineId;
use crate::volumes;

/// The faults of a round, with their weights.
const FAULTS: [(Fault, u32); 11] = [
    (Fault::DiskStalls, 6),
    (Fault::SlowDisk, 4),
    (Fault::DiskIsFull, 3),
    (Fault::CutPort, 8),
    (Fault::CutPortBetweenTwo, 4),
    (Fault::Isolate, 1),
    (Fault::CutOneWay, 2),
    (Fault::CutBetweenTwo, 1),
    (Fault::Kill, 1),
    (Fault::PowerCut, 1),
    (Fault::Freeze, 1),
];

/// The faults of most rounds on machines with two volumes.
const VOLUME_FAULTS: [(Fault, u32); 3] =
    [(Fault::VolumeFails, 8), (Fault::DiskStalls, 1), (Fault::DiskIsFull, 1)];

/// How long a fault lasts, with weights. In the longer time, leaderships would return to a preferred leader.
const DURATIONS: [(Duration, u32); 2] = [(Duration::from_secs(12), 7), (LONG, 1)];
const LONG: Duration = Duration::from_secs(45);
/// How long a cluster may take to become healthy, and its probes to begin.
const PATIENCE: Duration = Duration::from_mins(5);
/// The most elections of one group in a round. The operators' transfers and drains are among them.
const MAX_TERMS: i32 = 12;
/// The topics of the probes in the first cluster and in the second.
const TOPICS: [&str; 2] = ["probe", "target-probe"];

/// What the rounds have measured.
#[derive(Clone, Copy, Default)]
pub struct Summary {
    rounds: usize,
    longest: Duration,
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} liveness rounds (slowest operation {:.1} s)", self.rounds, self.longest.as_secs_f64())
    }
}

/// The check of one cluster, or of the source and the target of a link. Errors are whole sentences.
pub struct Check<'a> {
    clients: &'a mut Clients,
    clusters: Vec<&'a mut Cluster>,
    random: StdRng,
    /// The latest fault in words. Operations have no bound before the first.
    situation: Option<String>,
    pub summary: Summary,
}

impl<'a> Check<'a> {
    pub fn new(clients: &'a mut Clients, clusters: Vec<&'a mut Cluster>, seed: u64) -> Self {
        let random = StdRng::seed_from_u64(seed);
        Self { clients, clusters, random, situation: None, summary: Summary::default() }
    }

    /// Stalls all disks of a new cluster at once. No node is better than another, so no leader may change, and
    /// no change may be acknowledged. This ends before the operator or the automatic rebalancing moves one.
    pub fn stall_all_disks(&mut self) -> Result<(), String> {
        self.pass(Duration::from_secs(6))?;
        let before = self.leaders(0)?;
        let stall = Duration::from_millis(self.random.random_range(3_000..10_000));
        self.clusters[0].trace.line(self.now(), format_args!("all disks stall for {stall:?}"));
        self.set_flush_times(STALLED)?;
        let session = self.clients.session_in(self.clusters[0], "operator".into());
        let change = self.clients.spawn(operator::change_setting(session, "topic-0"));
        self.pass(stall)?;
        let is_acknowledged = change.is_finished() && self.clients.result(change);
        self.set_flush_times(Duration::ZERO)?;
        if is_acknowledged {
            return Err("A change of the metadata was acknowledged while all disks stalled.".into());
        }
        self.pass(Duration::from_secs(3))?;
        let after = self.leaders(0)?;
        match before.iter().find(|(group, leader)| after.get(*group) != Some(leader)) {
            Some((group, leader)) => Err(format!(
                "A stall of all disks has changed the leader and epoch of {group} from {leader:?} to {:?}.",
                after.get(group)
            )),
            None if before.is_empty() => Err("A new cluster has no leader.".into()),
            None => Ok(()),
        }
    }

    /// Changes the disks of the first cluster, a few milliseconds apart.
    fn set_flush_times(&mut self, flush_time: Duration) -> Result<(), String> {
        for id in self.clusters[0].members() {
            self.clusters[0].machines[&id].drive.set_flush_time(flush_time);
            let skew = STEP * self.random.random_range(0..10);
            self.pass(skew)?;
        }
        Ok(())
    }

    /// Starts the probes and runs the rounds. The clusters must have no faults, and have none afterwards.
    pub fn run(&mut self, rounds: usize) -> Result<(), String> {
        let topics = TOPICS.map(Topic::new);
        self.prepare(&topics)?;
        let mut nemesis = Nemesis::new(self.random.random(), Duration::ZERO);
        for round in 0..rounds {
            let which = self.random.random_range(0..self.clusters.len());
            let roles = [
                Role::PartitionLeader(self.random.random_range(0..PARTITIONS)),
                Role::GroupCoordinator,
                Role::TransactionCoordinator,
                Role::MetadataLeader,
            ];
            self.summary.rounds += 1;
            let before = self.leaders(which)?;
            let served = self.round(&mut nemesis, which, &topics[which], roles[round % roles.len()]);
            nemesis.repair_everything(self.clusters[which]);
            served?;
            self.situation = self.situation.take().map(|it| it.replacen("During", "After", 1));
            self.wait_for_health(which)?;
            self.check_elections(which, &before)?;
        }
        Ok(())
    }

    /// Fails if nodes have deposed each other in turn, also in a group that no probe uses.
    fn check_elections(&mut self, which: usize, before: &operator::Leaders) -> Result<(), String> {
        for (group, (_, epoch)) in self.leaders(which)? {
            let terms = before.get(&group).map_or(0, |(_, before)| epoch - before);
            if terms > MAX_TERMS {
                return Err(self.finding(&format!("{group} has had {terms} elections")));
            }
        }
        Ok(())
    }

    /// Waits until the clusters are healthy and every probe works.
    fn prepare(&mut self, topics: &[Topic; 2]) -> Result<(), String> {
        self.clusters.iter_mut().for_each(|cluster| cluster.upgrade());
        for (which, topic) in topics.iter().enumerate().take(self.clusters.len()) {
            self.wait_for_health(which)?;
            self.clients.start_probes(self.clusters[which], topic);
        }
        if let [source, target] = &mut self.clusters[..] {
            self.clients.start_copy_probes(source, target, &topics[0]);
        }
        let deadline = self.now() + PATIENCE;
        while let Some(idle) = self.clients.progress.idle().pop() {
            if self.now() > deadline {
                return Err(format!("Without any fault, {idle}."));
            }
            self.pass(Duration::from_secs(1))?;
        }
        Ok(())
    }

    fn round(
        &mut self,
        nemesis: &mut Nemesis,
        which: usize,
        topic: &Topic,
        role: Role,
    ) -> Result<(), String> {
        let mut client = self.clients.operator_of(self.clusters[which], topic);
        let ((faulty, _), client) = self.wait_for(async move { (client.find(role).await, client) })?;
        let mut others = self.clusters[which].members();
        others.retain(|id| *id != faulty);
        let other = others[self.random.random_range(0..others.len())];
        let hits_volume =
            self.clusters[which].machines[&faulty].has_second_volume() && self.random.random_ratio(3, 4);
        let fault = self.choose(if hits_volume { &VOLUME_FAULTS[..] } else { &FAULTS });
        let is_source_silent =
            which + 1 < self.clusters.len() && matches!(fault, Fault::Freeze | Fault::PowerCut);
        let time = if is_source_silent { LONG } else { self.choose(&DURATIONS) };
        self.clients.progress.set_copy_bound(if is_source_silent { SILENT_COPY_BOUND } else { COPY_BOUND });
        let what = nemesis.cause(self.clusters[which], fault, [faulty, other], time);
        self.situation =
            Some(format!("During {what} from {:?}, aimed at the {role:?} of {}", self.now(), topic.name));
        self.clients.keep(operator::intervene(client, faulty));
        self.clients.progress.reset();
        self.pass(time)?;
        self.check_volume(which, faulty, topic)?;
        self.clients.progress.idle().pop().map_or(Ok(()), |idle| Err(self.finding(&idle)))
    }

    fn check_volume(&mut self, which: usize, node: MachineId, topic: &Topic) -> Result<(), String> {
        let Some(volume) = self.clusters[which].machines[&node].faulty_volume() else { return Ok(()) };
        let mut session = self.clients.session_in(self.clusters[which], "operator".into());
        let health = self.wait_for(async move { patient::query_health(&mut session).await })?;
        let (health, leaders) =
            (health.ok_or_else(|| self.finding("health is unknown"))?, self.leaders(which)?);
        volumes::judge((node, volume), &health, &leaders, topic.name).map_err(|what| self.finding(&what))
    }

    fn choose<T: Copy>(&mut self, weighted: &[(T, u32)]) -> T {
        weighted.choose_weighted(&mut self.random, |(_, weight)| *weight).expect("weights are positive").0
    }

    fn leaders(&mut self, which: usize) -> Result<operator::Leaders, String> {
        let session = self.clients.session_in(self.clusters[which], "operator".into());
        self.wait_for(operator::leaders(session))
    }

    fn wait_for_health(&mut self, which: usize) -> Result<(), String> {
        let session = self.clients.session_in(self.clusters[which], "patient".into());
        self.wait_for(patient::wait_for_nodes(session, PATIENCE))?.pop().map_or(Ok(()), Err)
    }

    fn wait_for<T: Send + 'static>(
        &mut self,
        client: impl Future<Output = T> + Send + 'static,
    ) -> Result<T, String> {
        let task = self.clients.spawn(client);
        while !task.is_finished() {
            self.pass(STEP)?;
        }
        Ok(self.clients.result(task))
    }

    /// Lets time pass, unless an operation exceeds its bound.
    fn pass(&mut self, time: Duration) -> Result<(), String> {
        let end = self.now() + time;
        while self.now() < end {
            self.clients.run(STEP);
            self.clusters.iter_mut().for_each(|cluster| cluster.step());
            if self.situation.is_some() {
                let age =
                    self.clients.progress.check(self.clients.now()).map_err(|late| self.finding(&late))?;
                self.summary.longest = self.summary.longest.max(age);
            }
        }
        Ok(())
    }

    fn finding(&self, what: &str) -> String {
        format!("{}: at {:?}, {what}.", self.situation.as_deref().unwrap_or_default(), self.now())
    }

    fn now(&self) -> Duration {
        self.clusters[0].now
    }
}
