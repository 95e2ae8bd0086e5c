//! The health check: what the nodes report agrees with the outcome of the [probes](crate::clients::probes).
//!
//! The rounds take turns: a rolling restart, faults of two nodes, a fault of one node. Every node is polled
//! for its health throughout, while the probes also create and delete topics.
//!
//! Must never: conclude from a fault that clients are affected. Only their operations show that.

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_admin_types::v1::{Finding, HealthReport, Severity, Verdict};
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use tokio::task::JoinHandle;

use crate::clients::{Clients, patient};
use crate::cluster::{Cluster, STEP};
use crate::nemesis::{Fault, Nemesis};
use crate::network::MachineId;

const FAULTS: [Fault; 8] = [
    Fault::Kill,
    Fault::PowerCut,
    Fault::Freeze,
    Fault::Isolate,
    Fault::CutOneWay,
    Fault::CutPort,
    Fault::DiskStalls,
    Fault::DiskIsFull,
];
const FAULT_TIME: Duration = Duration::from_secs(20);
/// The pause between two polls of a node. An election takes a few steps.
const POLL_PAUSE: Duration = Duration::from_millis(20);
/// No node may report "healthy" once an operation has waited for this long.
const DEGRADED_AFTER: Duration = Duration::from_secs(5);
/// Every sound node must report "critical" once an operation has waited for this long.
const CRITICAL_AFTER: Duration = Duration::from_secs(15);
/// Clients are served while no operation has waited for longer than this.
const PROMPT: Duration = Duration::from_secs(1);
/// How long a sound node may report an outage while clients are served.
const FALSE_ALARM: Duration = Duration::from_secs(5);
/// How long all nodes must report a healthy cluster before the next step, and how long that may take.
const SETTLED: Duration = Duration::from_secs(1);
const PATIENCE: Duration = Duration::from_mins(5);

/// Runs the rounds. The probes must be running. The cluster must have no faults, and has none afterwards.
/// The error is a whole sentence.
pub fn run(clients: &mut Clients, cluster: &mut Cluster, seed: u64, rounds: usize) -> Result<(), String> {
    let mut nemesis = Nemesis::new(seed, Duration::ZERO);
    let mut check = Check {
        clients,
        cluster,
        random: StdRng::seed_from_u64(seed),
        phase: Phase::Recovery,
        situation: "the time before the health rounds".into(),
        polls: BTreeMap::new(),
        alarms: BTreeMap::new(),
        unsettled_at: Duration::ZERO,
    };
    for round in 0..rounds {
        let result = match round % 3 {
            0 => check.restart_all(),
            1 => check.break_nodes(&mut nemesis, 2),
            _ => check.break_nodes(&mut nemesis, 1),
        };
        nemesis.repair_everything(check.cluster);
        result?;
        check.phase = Phase::Recovery;
        check.situation.insert_str(0, "the recovery from ");
        check.settle()?;
    }
    Ok(())
}

#[derive(PartialEq)]
enum Phase {
    /// Nothing is critical.
    Routine,
    /// These nodes are faulty, and may see less of the cluster than clients do.
    Faults(Vec<MachineId>),
    /// A client may still wait for a response that a fault has lost.
    Recovery,
}

struct Check<'a> {
    clients: &'a mut Clients,
    cluster: &'a mut Cluster,
    random: StdRng,
    phase: Phase,
    /// The phase in words.
    situation: String,
    polls: BTreeMap<MachineId, JoinHandle<Option<HealthReport>>>,
    /// Since when each node has reported an outage that no client has noticed.
    alarms: BTreeMap<MachineId, Duration>,
    /// When a node last reported a fault, or a client last had to wait.
    unsettled_at: Duration,
}

impl Check<'_> {
    /// Restarts each node once the cluster is healthy again.
    fn restart_all(&mut self) -> Result<(), String> {
        self.settle()?;
        for id in self.cluster.members() {
            (self.phase, self.situation) = (Phase::Routine, format!("a restart of node {id}"));
            self.cluster.trace.line(self.cluster.now, format_args!("{}", self.situation));
            self.cluster.machines[&id].stop();
            self.pass_until("the node does not stop", |check| !check.cluster.machines[&id].is_up())?;
            let back = self.cluster.now + Duration::from_millis(self.random.random_range(0..8_000));
            self.cluster.machines.entry(id).and_modify(|machine| machine.start_at(back));
            self.pass_until("the node does not start", |check| {
                let machine = &check.cluster.machines[&id];
                machine.is_retired || machine.endpoint().is_some()
            })?;
            self.settle()?;
        }
        Ok(())
    }

    fn break_nodes(&mut self, nemesis: &mut Nemesis, count: usize) -> Result<(), String> {
        let mut faulty = self.cluster.members();
        faulty.shuffle(&mut self.random);
        faulty.truncate(count);
        let caused = faulty.iter().map(|id| {
            let fault = FAULTS[self.random.random_range(0..FAULTS.len())];
            nemesis.cause(self.cluster, fault, [*id, *id], FAULT_TIME)
        });
        self.situation = caused.collect::<Vec<_>>().join(" and ");
        self.phase = Phase::Faults(faulty);
        let end = self.cluster.now + FAULT_TIME;
        while self.cluster.now < end {
            self.step()?;
        }
        Ok(())
    }

    fn settle(&mut self) -> Result<(), String> {
        self.unsettled_at = self.clients.now();
        self.pass_until("the cluster does not become healthy and serve all clients", |check| {
            check.clients.now() > check.unsettled_at + PROMPT + SETTLED
        })
    }

    fn pass_until(&mut self, failure: &str, is_done: impl Fn(&Self) -> bool) -> Result<(), String> {
        let deadline = self.cluster.now + PATIENCE;
        while !is_done(self) {
            if self.cluster.now > deadline {
                return Err(format!("During {}, {failure}.", self.situation));
            }
            self.step()?;
        }
        Ok(())
    }

    /// Lets one step pass, and compares the reports that have arrived.
    fn step(&mut self) -> Result<(), String> {
        self.clients.run(STEP);
        self.cluster.step();
        for (id, endpoint) in self.cluster.endpoints.lock().iter() {
            self.polls.entry(*id).or_insert_with(|| {
                let endpoint = endpoint.clone();
                self.clients.spawn(async move {
                    tokio::time::sleep(POLL_PAUSE).await;
                    endpoint.call(patient::health).await?
                })
            });
        }
        let finished: Vec<_> = self.polls.extract_if(.., |_, poll| poll.is_finished()).collect();
        for (id, poll) in finished {
            let Some(report) = self.clients.result(poll) else { continue };
            self.compare(id, &report).map_err(|contradiction| {
                let findings: Vec<_> = report
                    .findings
                    .iter()
                    .filter(|it| it.severity > Severity::Info)
                    .map(|it| (it.code.as_str(), it.object_texts()))
                    .collect();
                format!(
                    "During {}: at {:?}, node {id} reports {:?} {findings:?}, although {contradiction}.",
                    self.situation, self.cluster.now, report.verdict
                )
            })?;
        }
        Ok(())
    }

    fn compare(&mut self, id: MachineId, report: &HealthReport) -> Result<(), String> {
        let now = self.clients.now();
        let (began, operation) = self.clients.progress.oldest().unwrap_or((now, String::new()));
        let waited = now.saturating_sub(began);
        let is_healthy = report.findings.iter().all(patient::is_harmless);
        let is_critical = report.verdict == Verdict::Critical;
        let is_sound = !matches!(&self.phase, Phase::Faults(faulty) if faulty.contains(&id));
        if !is_healthy || waited > PROMPT {
            self.unsettled_at = now;
        }
        let understates =
            (is_healthy && waited > DEGRADED_AFTER) || (is_sound && !is_critical && waited > CRITICAL_AFTER);
        if understates && self.phase != Phase::Recovery {
            return Err(format!("an operation has waited for {waited:?}: {operation}"));
        }
        if is_critical && self.phase == Phase::Routine {
            return Err("this is routine work".into());
        }
        if !is_sound || waited > PROMPT || !report.findings.iter().any(is_outage_of_probes) {
            self.alarms.remove(&id);
        } else if now > *self.alarms.entry(id).or_insert(now) + FALSE_ALARM {
            return Err(format!("all clients have been served for {FALSE_ALARM:?}"));
        }
        Ok(())
    }
}

/// Whether a finding states that the metadata or a partition of the probes is unavailable.
fn is_outage_of_probes(finding: &Finding) -> bool {
    let is_probed =
        |object: &String| object == chronik_status::views::METADATA_NAME || object.starts_with("probe-");
    finding.severity == Severity::Critical && finding.object_texts().iter().any(is_probed)
}
