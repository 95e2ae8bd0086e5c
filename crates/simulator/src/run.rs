//! A run from its beginning to its judgement.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use chronik_checker::history::Operation;
use chronik_checker::{Report, transactions};
use rustix::time::{ClockId, clock_gettime};
use tokio::task::JoinHandle;

use crate::ambush;
use crate::clients::{Clients, Load};
use crate::cluster::{Cluster, STEP};
use crate::health;
use crate::judge::Replicas;
use crate::liveness::{Check, Summary};
use crate::nemesis::{Fault, Nemesis};
use crate::network::MachineId;
use crate::resources::Resources;
use crate::trace::Trace;

/// How long the cluster may take, in virtual time, until every partition takes writes again once nothing breaks any more; and from
/// then on until it is healthy.
const HEALS_WITHIN: Duration = Duration::from_mins(5);

/// How much longer a run continues for clients that have completed nothing, as in a cluster just upgraded.
const COVERED_WITHIN: Duration = Duration::from_mins(1);

/// How long the cluster continues after it has lost more than it promises to survive.
const AFTERMATH: Duration = Duration::from_mins(5);
/// The `erase_within_ms` with which nodes delete files between the two passes of most copies.
const SHORT_ERASE_WITHIN: Duration = Duration::from_secs(5);

/// What a run is made of. The same plan gives the same run.
#[derive(Clone, Copy, Debug)]
pub struct Plan {
    pub seed: u64,
    pub time: Duration,
    pub nodes: MachineId,
    /// The average time between two faults; `None`: nothing breaks.
    pub faults_every: Option<Duration>,
    /// See [`Nemesis::favour`].
    pub favoured: Option<Fault>,
    /// The number of rounds of the [liveness check](crate::liveness).
    pub liveness_rounds: usize,
    /// The number of rounds of the [health check](crate::health).
    pub health_rounds: usize,
    /// `None`: links and disks have no limit.
    pub resources: Option<Resources>,
    /// Whether two disks are lost at once in the end, which is more than the cluster promises to survive.
    /// Then it need not heal, and it must still never return a false response.
    pub beyond: bool,
    /// Whether the run begins with an [`ambush`] at each step of a transaction.
    pub ambush: bool,
    /// The number of transactional producers.
    pub transactional: usize,
}

/// What came of a run.
pub struct Outcome {
    plan: Plan,
    history: Vec<Operation>,
    report: Report,
    /// How many transactions were committed.
    commits: u64,
    liveness: Summary,
    /// What should not have happened besides, in whole sentences.
    findings: Vec<String>,
    caused: BTreeMap<Fault, u64>,
    /// The virtual time, and the CPU time that it took.
    time: [Duration; 2],
    trace: u32,
}

/// Runs a cluster and judges it.
pub fn run(plan: Plan, trace: &Trace) -> Outcome {
    let began = processor_time();
    let mut cluster = Cluster::empty(plan.seed, trace.clone(), None);
    if plan.favoured == Some(Fault::LeftoverFiles) {
        cluster.erase_within = SHORT_ERASE_WITHIN;
    }
    cluster = cluster.bootstrap(plan.nodes, plan.seed);
    if let Some(resources) = plan.resources {
        resources.apply(&cluster);
    }
    let mut clients = Clients::new();
    let load =
        Load { topics: 3, clients: 4, transactional: plan.transactional, rest: Duration::from_millis(500) };
    clients.start(load, &cluster.endpoints, trace, plan.seed);
    let mut nemesis = plan.faults_every.map(|pause| Nemesis::new(plan.seed, pause).favour(plan.favoured));
    let mut findings = Vec::new();
    if plan.liveness_rounds > 0 {
        findings.extend(Check::new(&mut clients, vec![&mut cluster], plan.seed).stall_all_disks().err());
    }
    clients.start_changes(load, &mut cluster);
    if let Some(nemesis) = nemesis.as_mut().filter(|_| plan.ambush) {
        findings.extend(ambush::run(&mut cluster, &mut clients, nemesis));
    }
    while cluster.now < plan.time {
        clients.run(STEP);
        cluster.step();
        let Some(nemesis) = &mut nemesis else { continue };
        nemesis.act(&mut cluster);
        if nemesis.is_done_with_disk(&cluster) {
            nemesis.replace_disk(&mut cluster);
            let health = clients.wait_for_health(load, &cluster.endpoints, trace, HEALS_WITHIN);
            findings.extend(wait_for(health, &mut clients, &mut cluster));
            nemesis.choose_disk(&cluster);
        }
    }

    if let Some(nemesis) = &mut nemesis {
        nemesis.withdraw(&mut cluster);
    }
    let mut check = Check::new(&mut clients, vec![&mut cluster], plan.seed);
    findings.extend(check.run(plan.liveness_rounds).err());
    let liveness = check.summary;
    findings.extend(health::run(&mut clients, &mut cluster, plan.seed, plan.health_rounds).err());
    findings.extend(wait_for_coverage(&mut clients, &mut cluster));

    if let Some(nemesis) = nemesis.as_mut().filter(|_| plan.beyond) {
        nemesis.lose_two_disks(&mut cluster);
        let end = cluster.now + AFTERMATH;
        while cluster.now < end {
            clients.run(STEP);
            cluster.step();
            nemesis.act(&mut cluster);
        }
    }

    clients.stop();
    if let Some(nemesis) = &mut nemesis {
        nemesis.repair_everything(&mut cluster);
    }
    let finale = clients.finish(load, &cluster.endpoints, trace, HEALS_WITHIN);
    let unserved = wait_for(finale, &mut clients, &mut cluster);
    if !plan.beyond {
        findings.extend(unserved);
        let health = clients.wait_for_health(load, &cluster.endpoints, trace, HEALS_WITHIN);
        findings.extend(wait_for(health, &mut clients, &mut cluster));
        let audit = clients.audit(load, &cluster.endpoints, trace, HEALS_WITHIN);
        findings.extend(wait_for(audit, &mut clients, &mut cluster));
        let report = transactions::check(&clients.transactions.lock().history);
        findings.extend((!report.is_clean()).then(|| report.to_string()));
    }

    let replicas = Replicas::read(&cluster);
    let mut history = std::mem::take(&mut *clients.history.lock());
    history.extend(replicas.readings(cluster.now));
    let report = chronik_checker::check(&history);
    findings.extend(replicas.differing_tables());
    findings.extend(cluster.findings.drain(..).chain(replicas.findings));
    let time = [cluster.now, processor_time().saturating_sub(began)];
    let caused = nemesis.map(|nemesis| nemesis.caused().clone()).unwrap_or_default();
    let commits = clients.transactions.lock().commits.iter().sum();
    Outcome { plan, history, report, commits, liveness, findings, caused, time, trace: trace.checksum() }
}

/// Lets time pass until the clients have completed an operation of each kind. Returns, in whole sentences,
/// the kinds that are still missing after [`COVERED_WITHIN`].
fn wait_for_coverage(clients: &mut Clients, cluster: &mut Cluster) -> Vec<String> {
    let deadline = cluster.now + COVERED_WITHIN;
    while !clients.missing_operations().is_empty() && cluster.now < deadline {
        clients.run(STEP);
        cluster.step();
    }
    clients.missing_operations().iter().map(|kind| format!("The run has completed no {kind}.")).collect()
}

/// Lets time pass until that client has its result.
pub fn wait_for<T>(client: JoinHandle<T>, clients: &mut Clients, cluster: &mut Cluster) -> T {
    while !client.is_finished() {
        clients.run(STEP);
        cluster.step();
    }
    clients.result(client)
}

impl Outcome {
    /// Whether the cluster has kept all its promises.
    pub fn is_good(&self) -> bool {
        self.findings.is_empty() && self.report.is_clean()
    }

    /// Reports what happened, and what was wrong.
    pub fn display(&self) -> impl fmt::Display + '_ {
        fmt::from_fn(|f| {
            for (fault, times) in &self.caused {
                write!(f, "{fault:?} {times}, ")?;
            }
            writeln!(f)?;
            for finding in &self.findings {
                writeln!(f, "{finding}")?;
            }
            write!(f, "{}", self.report.display(&self.history))
        })
    }
}

/// One line.
impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [virtually, really] = self.time.map(|time| time.as_secs_f64());
        write!(
            f,
            "seed {}: {}, {} operations, {} committed transactions, {} faults and {} in {:.0} virtual minutes, {:.0} times as fast as the clock, trace {:08x}",
            self.plan.seed,
            if self.is_good() { "good" } else { "BAD" },
            self.history.len(),
            self.commits,
            self.caused.values().sum::<u64>(),
            self.liveness,
            virtually / 60.0,
            virtually / really,
            self.trace
        )
    }
}

/// The CPU time that this process has taken.
pub fn processor_time() -> Duration {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}
