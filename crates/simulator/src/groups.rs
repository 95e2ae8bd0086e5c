//! A run that checks the readers and positions of consumer groups, and the tasks of a Streams group, with [these clients](crate::clients::groups).
//!
//! In each round the groups change for a while, and must then settle. In two rounds of three, nodes only stall, and no
//! member may be fenced. The third has the random faults, and members that crash.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::clients::groups::Library::{Java, Librdkafka};
use crate::clients::groups::{Group, Library, Phase, consume, operator, streams};
use crate::clients::{Clients, patient};
use crate::cluster::{Cluster, STEP};
use crate::nemesis::{Fault, Nemesis};
use crate::run::Plan;
use crate::trace::Trace;

/// The id of each group, its clients, and whether they use transactions.
const GROUPS: [(&str, &[Library], bool); 4] = [
    ("java", &[Java], false),
    ("librdkafka", &[Librdkafka], false),
    ("both", &[Java, Librdkafka], false),
    ("transactional", &[Java, Librdkafka], true),
];
const MEMBERS: usize = 3;
const CHANGING: Duration = Duration::from_secs(30);
/// Covers a long batch, the wait for a report, and several heartbeats.
const SETTLES_WITHIN: Duration = Duration::from_mins(1);
/// The default session timeout, which a group takes in addition after failures.
const SESSION: Duration = Duration::from_secs(45);
const PATIENCE: Duration = Duration::from_mins(5);
const POLL: Duration = Duration::from_millis(500);

struct Run {
    cluster: Cluster,
    clients: Clients,
    groups: [Arc<Group>; GROUPS.len()],
    streams: Arc<Mutex<streams::Model>>,
    /// The longest time that the groups took to settle.
    slowest: Duration,
}

/// Runs the cluster. Returns a summary in one line, and what was wrong, in whole sentences.
pub fn run(plan: Plan, trace: &Trace) -> (String, Vec<String>) {
    let mut cluster = Cluster::new(plan.nodes, plan.seed, trace.clone(), None);
    cluster.upgrade();
    let groups = GROUPS.map(|(id, libraries, is_transactional)| {
        Arc::new(Group { id, libraries, is_transactional, model: Mutex::default() })
    });
    let mut run =
        Run { cluster, clients: Clients::new(), groups, streams: Arc::default(), slowest: Duration::ZERO };
    let result = run.start().and_then(|()| run.rounds(plan));
    let mut findings: Vec<String> = result.err().into_iter().chain(run.cluster.findings.drain(..)).collect();
    let resets: u64 = run.groups.iter().map(|group| group.model.lock().resets).sum();
    let rejected: u64 = run.groups.iter().map(|group| group.model.lock().rejected_commits).sum();
    if findings.is_empty() && (resets == 0 || rejected == 0) {
        findings.push("The run has had no reset, or no late commit.".into());
    }
    let line = format!(
        "seed {}: {}, {resets} resets and {rejected} rejected commits in {} virtual minutes, settled within {} s, trace {:08x}",
        plan.seed,
        if findings.is_empty() { "good" } else { "BAD" },
        run.cluster.now.as_secs() / 60,
        run.slowest.as_secs(),
        trace.checksum()
    );
    (line, findings)
}

impl Run {
    fn start(&mut self) -> Result<(), String> {
        let session = self.clients.session_in(&mut self.cluster, "operator".into());
        let created =
            self.complete(async { tokio::time::timeout(PATIENCE, operator::create_topic(session)).await })?;
        let topic_id = created.map_err(|_| "The topic cannot be created and filled.")?;
        for group in &self.groups {
            let mut session =
                |role: &str| self.clients.session_in(&mut self.cluster, format!("{}-{role}", group.id));
            for n in 0..MEMBERS {
                self.clients.keep(consume(session(&n.to_string()), group.clone(), topic_id));
            }
            self.clients.keep(operator::steer(session("operator"), group.clone()));
            self.clients.keep(operator::monitor(session("monitor"), group.clone()));
        }
        let session = self.clients.session_in(&mut self.cluster, "streams-operator".into());
        self.clients.keep(streams::configure(session));
        for (n, process) in streams::PROCESSES.into_iter().enumerate() {
            let session = self.clients.session_in(&mut self.cluster, format!("streams-{n}"));
            self.clients.keep(streams::run(session, self.streams.clone(), process));
        }
        self.settle(SETTLES_WITHIN)
    }

    fn rounds(&mut self, plan: Plan) -> Result<(), String> {
        let mut nemesis = plan.faults_every.map(|pause| Nemesis::new(plan.seed, pause));
        if let Some(nemesis) = &mut nemesis {
            // A damaged disk would outlast its round.
            nemesis.spared.extend([Fault::DiskRots, Fault::DiskFails, Fault::Join]);
        }
        for round in 1.. {
            match &mut nemesis {
                Some(nemesis) if round % 3 == 0 => self.round_with_failures(nemesis)?,
                other => self.round_without_failures(other.is_some())?,
            }
            if self.cluster.now >= plan.time {
                break;
            }
        }
        Ok(())
    }

    fn round_without_failures(&mut self, stalls: bool) -> Result<(), String> {
        self.enter(Phase { has_changes: true, has_failures: false });
        self.pass(CHANGING / 2, None)?;
        if stalls {
            self.stall()?;
        }
        self.pass(CHANGING / 2, None)?;
        self.enter(Phase::default());
        self.settle(SETTLES_WITHIN)
    }

    fn round_with_failures(&mut self, nemesis: &mut Nemesis) -> Result<(), String> {
        self.enter(Phase { has_changes: true, has_failures: true });
        self.pass(2 * CHANGING, Some(nemesis))?;
        self.enter(Phase { has_changes: false, has_failures: true });
        nemesis.withdraw(&mut self.cluster);
        let session = self.clients.session_in(&mut self.cluster, "patient".into());
        if let Some(finding) = self.complete(patient::run(session, PATIENCE))?.pop() {
            return Err(finding);
        }
        self.settle(SESSION + SETTLES_WITHIN)?;
        // A member without partitions may not have learned yet that its session has expired.
        self.pass(CHANGING, None)
    }

    /// Pauses one node, or all of them, for up to 8 s.
    fn stall(&mut self) -> Result<(), String> {
        let mut nodes = self.cluster.members();
        if self.cluster.draw(2) == 0 {
            nodes = vec![nodes[self.cluster.draw(nodes.len())]];
        }
        let time = Duration::from_millis(self.cluster.draw(8_000) as u64);
        self.cluster.trace.line(self.cluster.now, format_args!("nodes {nodes:?} stall for {time:?}"));
        for machine in self.cluster.machines.values_mut().filter(|machine| nodes.contains(&machine.id)) {
            machine.freeze(self.cluster.now);
        }
        self.pass(time, None)?;
        for machine in self.cluster.machines.values_mut().filter(|machine| nodes.contains(&machine.id)) {
            machine.thaw(self.cluster.now);
        }
        Ok(())
    }

    fn enter(&self, phase: Phase) {
        self.cluster.trace.line(self.cluster.now, format_args!("{phase:?}"));
        for group in &self.groups {
            group.model.lock().phase = phase;
        }
        self.streams.lock().phase = phase;
    }

    fn settle(&mut self, within: Duration) -> Result<(), String> {
        let since = self.clients.now();
        loop {
            self.pass(POLL, None)?;
            let now = self.clients.now();
            self.slowest = self.slowest.max(now.saturating_sub(since));
            let unsettled = self.groups.iter().find_map(|group| {
                Some((
                    group.id,
                    group.model.lock().unsettled(since.as_micros() as u64, now.as_micros() as u64)?,
                ))
            });
            let of_streams =
                || Some((streams::GROUP, self.streams.lock().unsettled(since.as_micros() as u64)?));
            let Some((id, state)) = unsettled.or_else(of_streams) else { return Ok(()) };
            if now >= since + within {
                return Err(format!("Group {id} has not settled within {within:?}: {state}."));
            }
        }
    }

    fn pass(&mut self, time: Duration, mut nemesis: Option<&mut Nemesis>) -> Result<(), String> {
        let end = self.cluster.now + time;
        while self.cluster.now < end {
            self.clients.run(STEP);
            self.cluster.step();
            if let Some(nemesis) = &mut nemesis {
                nemesis.act(&mut self.cluster);
            }
        }
        let finding = |group: &Arc<Group>| {
            Some(format!("In group {}, {}.", group.id, group.model.lock().finding.take()?))
        };
        let of_streams = || Some(format!("In the Streams group, {}.", self.streams.lock().finding.take()?));
        self.groups.iter().find_map(finding).or_else(of_streams).map_or(Ok(()), Err)
    }

    fn complete<T: Send + 'static>(
        &mut self,
        client: impl Future<Output = T> + Send + 'static,
    ) -> Result<T, String> {
        let task = self.clients.spawn(client);
        while !task.is_finished() {
            self.pass(STEP, None)?;
        }
        Ok(self.clients.result(task))
    }
}
