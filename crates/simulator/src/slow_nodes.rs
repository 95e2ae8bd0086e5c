//! A run that checks the demotion of slow nodes: a node that is slower than its peers loses its leaderships, and
//! regains them after a stable period. Nothing else changes a leader, and producers are served throughout.
//!
//! Every [`Round`] is run once, in a random order, and again until the time is over.
//!
//! Must never: read a node's own verdict where the leaders that clients see can show it.

use std::collections::BTreeSet;
use std::time::Duration;

use chronik_admin_types::v1::AlterSettingsRequest;
use chronik_broker::Node;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

use crate::clients::probes::operator::{self, Leaders};
use crate::clients::probes::{PARTITIONS, Topic};
use crate::clients::{Clients, patient};
use crate::cluster::{Cluster, STEP};
use crate::commands::Commands;
use crate::network::MachineId;
use crate::run::Plan;
use crate::trace::Trace;

const TOPIC: &str = "probe";
const SECOND: Duration = Duration::from_secs(1);
/// `leader_rebalance_after_ms`, which is the first stable period.
const STABLE_PERIOD: Duration = Duration::from_secs(12);
/// A slow node leads nothing after this time.
const DEMOTED_WITHIN: Duration = Duration::from_secs(30);
/// How long a node may take to notice that it has recovered, and to get its leaderships.
const MARGIN: Duration = Duration::from_secs(8);
const PATIENCE: Duration = Duration::from_mins(2);

#[derive(Debug, Clone, Copy)]
enum Round {
    /// One node has the fault until well after its demotion.
    Lasting(Fault),
    /// All nodes have the fault.
    Everywhere(Fault),
    /// A disk is slow for less than the countdown.
    Brief,
    /// A disk is slow again whenever a little more than the first stable period has passed.
    Intermittent,
    /// A disk is slow while `auto_repair` is off.
    SwitchedOff,
}

#[derive(Debug, Clone, Copy)]
enum Fault {
    Disk,
    Network,
}

/// Returns the summary, and the findings in whole sentences.
pub fn run(plan: Plan, trace: &Trace) -> (String, Vec<String>) {
    let mut check = Check {
        cluster: Cluster::new(plan.nodes, plan.seed, trace.clone(), None),
        clients: Clients::new(),
        random: StdRng::seed_from_u64(plan.seed),
        situation: None,
        rounds: 0,
    };
    let failure = check.run(plan.time).err();
    let Check { cluster, situation, rounds, .. } = &check;
    let situation = situation.as_deref().unwrap_or("the start");
    let mut findings = cluster.findings.clone();
    findings.extend(failure.map(|what| format!("During {situation}: at {:?}, {what}.", cluster.now)));
    let line = format!(
        "seed {}: {}, {rounds} rounds with slow nodes in {} virtual minutes, trace {:08x}",
        plan.seed,
        if findings.is_empty() { "good" } else { "BAD" },
        cluster.now.as_secs() / 60,
        trace.checksum()
    );
    (line, findings)
}

struct Check {
    cluster: Cluster,
    clients: Clients,
    random: StdRng,
    /// The round in words. Producers have no bound before the first.
    situation: Option<String>,
    rounds: usize,
}

impl Check {
    fn run(&mut self, time: Duration) -> Result<(), String> {
        self.cluster.upgrade();
        let session = self.clients.session_in(&mut self.cluster, "patient".into());
        self.wait_for(patient::wait_for_nodes(session, PATIENCE))?.pop().map_or(Ok(()), Err)?;
        self.set("leader_rebalance_after_ms", STABLE_PERIOD.as_millis().to_string())?;
        self.clients.start_produce_probes(&mut self.cluster, &Topic::new(TOPIC));
        self.pass(STABLE_PERIOD + MARGIN)?;
        let mut rounds = vec![Round::Brief, Round::Intermittent, Round::SwitchedOff];
        rounds.extend(
            [Fault::Disk, Fault::Network]
                .into_iter()
                .flat_map(|it| [Round::Lasting(it), Round::Everywhere(it)]),
        );
        while self.rounds == 0 || self.cluster.now < time {
            rounds.shuffle(&mut self.random);
            rounds.iter().try_for_each(|round| self.round(*round))?;
        }
        Ok(())
    }

    fn round(&mut self, round: Round) -> Result<(), String> {
        // This makes the nodes forget their demotions.
        self.set("auto_repair", false.to_string())?;
        self.pass(2 * SECOND)?;
        self.set("auto_repair", (!matches!(round, Round::SwitchedOff)).to_string())?;
        let before = self.leaders()?;
        let partition = format!("{TOPIC}-{}", self.random.random_range(0..PARTITIONS));
        let &(node, _) = before.get(&partition).ok_or_else(|| format!("{partition} has no leader"))?;
        let situation = self.situation.insert(format!("the round {round:?} of node {node}"));
        self.cluster.trace.line(self.cluster.now, format_args!("{situation}"));
        self.rounds += 1;
        match round {
            Round::Lasting(fault) => self.lasting(fault, node, &before),
            Round::Intermittent => self.intermittent(node, &before),
            Round::Everywhere(fault) => {
                self.harmless(fault, &self.cluster.members(), DEMOTED_WITHIN, &before)
            }
            Round::Brief => self.harmless(Fault::Disk, &[node], 7 * SECOND, &before),
            Round::SwitchedOff => self.harmless(Fault::Disk, &[node], DEMOTED_WITHIN, &before),
        }
    }

    fn lasting(&mut self, fault: Fault, node: MachineId, before: &Leaders) -> Result<(), String> {
        self.slow_down(fault, &[node]);
        let codes = self.wait_for_demotion(node)?;
        let warning = match fault {
            Fault::Disk => "disk_slow",
            Fault::Network => "commits_slow",
        };
        if !codes.contains(warning) || !codes.contains("repair_scheduled") {
            return Err(format!("health has reported only {codes:?} before the demotion"));
        }
        let demoted = self.leaders()?;
        self.pass(STABLE_PERIOD + MARGIN)?;
        self.speed_up();
        self.pass(STABLE_PERIOD.saturating_sub(2 * SECOND))?;
        self.expect_unchanged(&demoted)?;
        self.expect_return(before, 2 * SECOND)
    }

    fn intermittent(&mut self, node: MachineId, before: &Leaders) -> Result<(), String> {
        self.slow_down(Fault::Disk, &[node]);
        self.wait_for_demotion(node)?;
        self.speed_up();
        self.expect_return(before, STABLE_PERIOD)?;
        self.slow_down(Fault::Disk, &[node]);
        self.wait_for_demotion(node)?;
        let demoted = self.leaders()?;
        for _ in 0..2 {
            self.speed_up();
            self.pass(STABLE_PERIOD + MARGIN / 2)?;
            self.slow_down(Fault::Disk, &[node]);
            self.pass(MARGIN)?;
        }
        self.expect_unchanged(&demoted)?;
        self.speed_up();
        self.expect_return(before, 2 * STABLE_PERIOD)
    }

    fn harmless(
        &mut self,
        fault: Fault,
        nodes: &[MachineId],
        time: Duration,
        before: &Leaders,
    ) -> Result<(), String> {
        self.slow_down(fault, nodes);
        self.pass(time)?;
        self.speed_up();
        // The time for which a node was slow counts towards its next countdown for a while.
        self.pass(if nodes.len() == 1 { DEMOTED_WITHIN } else { MARGIN })?;
        self.expect_unchanged(before)
    }

    /// Returns the codes of the findings that have named the node meanwhile.
    fn wait_for_demotion(&mut self, node: MachineId) -> Result<BTreeSet<String>, String> {
        let (deadline, mut codes) = (self.cluster.now + DEMOTED_WITHIN, BTreeSet::new());
        while let Some((group, _)) = self.leaders()?.into_iter().find(|(_, (leader, _))| *leader == node) {
            if self.cluster.now > deadline {
                return Err(format!("the slow node still leads {group}"));
            }
            let findings = self.request(patient::health)?.into_iter().flat_map(|report| report.findings);
            codes.extend(
                findings
                    .filter(|it| it.object_texts() == [format!("node {node}")])
                    .map(|it| it.code.to_string()),
            );
            self.pass(SECOND)?;
        }
        // The last transfer may still be in flight.
        self.pass(2 * SECOND)?;
        Ok(codes)
    }

    fn expect_unchanged(&mut self, before: &Leaders) -> Result<(), String> {
        let now = self.leaders()?;
        before.iter().find(|(group, was)| now.get(*group) != Some(was)).map_or(Ok(()), |(group, was)| {
            Err(format!("the leader and epoch of {group} have changed from {was:?} to {:?}", now.get(group)))
        })
    }

    fn expect_return(&mut self, before: &Leaders, after: Duration) -> Result<(), String> {
        self.pass(after + MARGIN)?;
        let now = self.leaders()?;
        let mut partitions = before.iter().filter(|(group, _)| group.starts_with(TOPIC));
        let moved = partitions.find(|(group, (was, _))| now.get(*group).is_none_or(|(is, _)| is != was));
        moved.map_or(Ok(()), |(group, (was, _))| Err(format!("node {was} does not lead {group} again")))
    }

    /// The delays stay below those at which a leader steps down: a flush of 200 ms can span three heartbeats, and
    /// then counts as 300 ms.
    fn slow_down(&mut self, fault: Fault, nodes: &[MachineId]) {
        let longest = if matches!(fault, Fault::Disk) { 190 } else { 200 };
        for node in nodes {
            let delay = Duration::from_millis(self.random.random_range(120..=longest));
            self.cluster
                .trace
                .line(self.cluster.now, format_args!("{fault:?} of node {node} is slow: {delay:?}"));
            match fault {
                Fault::Disk => self.cluster.machines[node].drive.set_flush_time(delay),
                // The delays of two slow machines add up.
                Fault::Network if nodes.len() > 1 => self.cluster.network.set_machine_delay(*node, delay / 4),
                Fault::Network => self.cluster.network.set_machine_delay(*node, delay * 2 / 3),
            }
        }
    }

    fn speed_up(&self) {
        for (id, machine) in &self.cluster.machines {
            machine.drive.set_flush_time(Duration::ZERO);
            self.cluster.network.set_machine_delay(*id, Duration::ZERO);
        }
    }

    fn set(&mut self, name: &str, value: String) -> Result<(), String> {
        let settings = [(name.to_owned(), Some(value))].into();
        let request = AlterSettingsRequest { settings, ..AlterSettingsRequest::default() };
        let response = self.request(move |node| node.alter_settings(request))?;
        response.map(drop).map_err(|problem| format!("{name} cannot be set: {}", problem.detail))
    }

    fn leaders(&mut self) -> Result<Leaders, String> {
        let session = self.clients.session_in(&mut self.cluster, "operator".into());
        let leaders = self.wait_for(operator::leaders(session))?;
        if leaders.is_empty() { Err("a node knows no leader".into()) } else { Ok(leaders) }
    }

    fn request<F>(&mut self, request: impl FnOnce(Node) -> F + Send + 'static) -> Result<F::Output, String>
    where
        F: Future<Output: Send> + Send + 'static,
    {
        let endpoint = self.cluster.machines[&1].endpoint().ok_or("node 1 is down")?;
        self.wait_for(async move { endpoint.call(request).await })?
            .ok_or_else(|| "node 1 does not respond".into())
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

    /// Lets time pass, unless a producer waits for too long.
    fn pass(&mut self, time: Duration) -> Result<(), String> {
        let end = self.cluster.now + time;
        while self.cluster.now < end {
            self.clients.run(STEP);
            self.cluster.step();
            if self.situation.is_some() {
                self.clients.progress.check(self.clients.now())?;
            }
        }
        Ok(())
    }
}
