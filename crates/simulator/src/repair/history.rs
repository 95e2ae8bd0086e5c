//! A random history of a cluster in racks. Most events begin while the cluster still reacts to the previous one.

use std::collections::BTreeSet;
use std::time::Duration;

use chronik_admin_types::ErrorCode::UnknownNode;
use chronik_admin_types::v1::DrainRequest;
use chronik_admin_types::{RebalanceRequest, RemoveNodeRequest};
use chronik_broker::Node;
use chronik_kafka::Backend;
use chronik_kafka::backend::{Identity, NewTopic};
use chronik_metadata::{LEVELS, MIN_SERVING_LEVEL};
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

use super::Run;
use super::rules::partitions;
use crate::clients::Session;
use crate::commands::Commands;
use crate::machine::Machine;
use crate::network::MachineId;

const REPAIR_AFTER: Duration = Duration::from_secs(8);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(4);
const EVENTS_PER_RUN: usize = 6;
const MAX_NODES: usize = 30;
/// The heartbeat interval and the election timeout. Heartbeats between all nodes take most of a run's CPU time.
const TIMING: (Duration, Duration) = (Duration::from_millis(400), Duration::from_millis(1600));

#[derive(Debug, Clone, Copy)]
enum Event {
    /// Up to three nodes join one rack, which may be new.
    Growth,
    Removal,
    ForcedRemoval,
    /// A topic is created while a rack is down.
    RackOutage,
    /// One or two nodes are down until they are rebuilt.
    Deaths,
    /// A node returns with an empty disk, and may die while it is copied to.
    EmptyDisk,
    Topic,
    AssignedTopic,
    /// A node is drained for a while, and restarted.
    Maintenance,
    Rebalance,
}

const EVENTS: [Event; 13] = [
    Event::Growth,
    Event::Growth,
    Event::Removal,
    Event::ForcedRemoval,
    Event::RackOutage,
    Event::RackOutage,
    Event::Deaths,
    Event::Deaths,
    Event::EmptyDisk,
    Event::Topic,
    Event::AssignedTopic,
    Event::Maintenance,
    Event::Rebalance,
];

/// One letter for the rack of each initial node. Small clusters and three racks are the most frequent.
pub fn layout(seed: u64) -> String {
    let mut random = StdRng::seed_from_u64(!seed);
    let small = random.random_range(3..=12).min(random.random_range(3..=12));
    let nodes = if seed.is_multiple_of(20) { MAX_NODES - 2 * (seed / 20 % 9) as usize } else { small };
    let (racks, is_even) = ([2, 3, 3, 3, 4, 5][random.random_range(0..6)], random.random());
    let rack = |node: u8| {
        if is_even || node < racks {
            node % racks
        } else {
            random.random_range(0..racks).min(random.random_range(0..racks))
        }
    };
    (0..nodes as u8).map(rack).map(|rack| char::from(b'a' + rack)).collect()
}

impl Run {
    pub(super) fn play_history(&mut self, seed: u64) -> Result<Vec<String>, String> {
        (self.after, self.rules.has_operator) = (REPAIR_AFTER, true);
        let upgrade_at = self.random.random_ratio(1, 4).then(|| self.random.random_range(0..EVENTS_PER_RUN));
        for machine in self.cluster.machines.values_mut() {
            machine.set_timing(TIMING);
            machine.reinstall(if upgrade_at.is_some() { MIN_SERVING_LEVEL } else { LEVELS.newest });
        }
        let started = self.prepare(seed).and_then(|()| self.configure()).and_then(|()| self.pass(self.after));
        started.map_err(|what| self.finding("the start", &what))?;
        // The topics whose placement only an operator corrects.
        let mut exempt = BTreeSet::new();
        for number in 0..EVENTS_PER_RUN {
            let event = EVENTS[self.random.random_range(0..EVENTS.len())];
            self.cluster.trace.line(self.cluster.now, format_args!("event {event:?}"));
            self.episodes += 1;
            let played = self.play_event(event, &mut exempt).and_then(|()| self.restore());
            played.map_err(|what| self.finding(&format!("the event {event:?}"), &what))?;
            if upgrade_at == Some(number) {
                self.upgrade().map_err(|what| self.finding("the upgrade", &what))?;
            }
        }
        self.check_tolerance(&exempt).map_err(|what| self.finding("the check of the tolerance", &what))?;
        let mut findings = self.audit().map_err(|what| self.finding("the audit", &what))?;
        // This comes last, because its topic may tolerate no fault.
        let mounted = self.start_on_empty_mount_points();
        findings.extend(mounted.err().map(|what| self.finding("the start on empty mount points", &what)));
        Ok(findings)
    }

    fn play_event(&mut self, event: Event, exempt: &mut BTreeSet<String>) -> Result<(), String> {
        let nodes = self.shuffled_members();
        let node = nodes[0];
        match event {
            Event::Growth => self.grow(node),
            Event::Removal => self.remove(node, false),
            Event::ForcedRemoval => self.remove(node, true),
            Event::RackOutage => {
                self.rack_of(node).into_iter().for_each(|node| self.fail(node));
                self.pass(self.after / 2)?;
                self.create_topic(None)?;
                self.pass_part(0.0, 1.5)
            }
            Event::Deaths => {
                let count = self.random.random_range(1..=2);
                self.kill_until_rebuilt(&nodes[..count])
            }
            Event::EmptyDisk => self.empty_disk(node),
            Event::Topic => self.create_topic(None).map(drop),
            Event::AssignedTopic => {
                self.create_topic(Some(nodes[..3].to_vec())).map(|name| exempt.extend([name]))
            }
            Event::Maintenance => {
                self.drain(node, true)?;
                self.fail(node);
                self.pass_part(0.2, 1.5)?;
                self.restore()?;
                self.drain(node, false)
            }
            Event::Rebalance => self.rebalance(),
        }
    }

    fn grow(&mut self, neighbour: MachineId) -> Result<(), String> {
        let known = self.machine(neighbour).config().rack.clone().filter(|_| self.random.random());
        let rack = known.unwrap_or_else(|| self.random.random_range('a'..='e').into());
        for _ in 0..self.random.random_range(1..=3).min(MAX_NODES - self.cluster.members().len()) {
            let id = self.cluster.machines.len() as MachineId + 1;
            self.cluster.join(id);
            let machine = self.machine(id);
            machine.kill();
            machine.set_rack(rack.clone());
            machine.set_timing(TIMING);
            machine.start();
            self.wait_until(&format!("node {id} has not joined"), |run| run.image.registered(id))?;
        }
        Ok(())
    }

    fn remove(&mut self, node: MachineId, force: bool) -> Result<(), String> {
        if partitions(&self.image).any(|(_, p)| p.target().len() >= self.image.brokers().len()) {
            return Ok(());
        }
        if force {
            self.wait_for_sync()?;
            self.rules.faulty.insert(node);
            self.machine(node).cut_power();
            self.machine(node).is_retired = true;
            self.pass_part(0.2, 1.2)?;
        }
        self.insist("the removal", move |via| async move {
            let request = RemoveNodeRequest { node_id: node, force, dry_run: false, reason: None };
            via.remove_node(request).await.err().is_none_or(|problem| problem.code == UnknownNode)
        })?;
        self.wait_until(&format!("node {node} has not left"), |run| {
            !run.image.registered(node) && run.cluster.machines[&node].is_retired
        })
    }

    fn kill_until_rebuilt(&mut self, nodes: &[MachineId]) -> Result<(), String> {
        self.wait_for_sync()?;
        let voters = &self.newest().metadata_voters;
        let has_quorum = 2 * voters.iter().filter(|id| !nodes.contains(id)).count() > voters.len();
        let is_rack = nodes.len() > 1 && self.rack_of(nodes[0]) == nodes.iter().copied().collect();
        nodes.iter().copied().for_each(|node| self.fail(node));
        self.pass(self.after)?;
        nodes.iter().filter(|_| has_quorum && !is_rack).try_for_each(|node| self.wait_for_rebuild(*node))
    }

    fn empty_disk(&mut self, node: MachineId) -> Result<(), String> {
        self.wait_for_sync()?;
        let incarnation = |run: &Self| run.image.broker(node).map(|broker| broker.incarnation);
        let before = incarnation(self);
        self.machine(node).kill();
        self.cluster.replace_disk(node, self.cluster.now + self.after / 4);
        self.wait_until(&format!("node {node} has not returned"), |run| incarnation(run) > before)?;
        if self.random.random() {
            self.fail(node);
            self.wait_for_rebuild(node)?;
        }
        Ok(())
    }

    /// Restarts the nodes in turn, each for much less than the repair time.
    fn upgrade(&mut self) -> Result<(), String> {
        self.wait_for_rest()?;
        // For ten minutes after a join, a new controller may repeat its rebalance.
        let last_join =
            |run: &Self| run.image.operations().rfind(|it| it.kind.joined_node().is_some()).map(|it| it.id);
        let (moves, join) = (self.rules.added.len(), last_join(self));
        for node in self.cluster.members() {
            let machine = self.machine(node);
            machine.upgrade();
            machine.kill();
            machine.start();
            self.wait_until("a node does not start", |run| run.cluster.machines[&node].endpoint().is_some())?;
        }
        self.wait_until("the feature level has not risen", |run| run.image.level() == LEVELS.newest)?;
        self.wait_for_rest()?;
        if self.rules.added.len() == moves || last_join(self) != join {
            Ok(())
        } else {
            Err("replicas have moved".into())
        }
    }

    /// Tries once, and returns the topic's name.
    pub(super) fn create_topic(&mut self, replicas: Option<Vec<MachineId>>) -> Result<String, String> {
        let (name, count) =
            (format!("created-{}", self.cluster.now.as_millis()), self.random.random_range(1..=8));
        let factor = if self.cluster.members().len() > 6 && self.random.random_ratio(1, 4) { 5 } else { 3 };
        let topic = NewTopic {
            name: name.clone(),
            partitions: replicas.is_none().then_some(count),
            replication_factor: replicas.is_none().then_some(factor),
            assignments: (0..count).filter_map(|index| Some((index, replicas.clone()?))).collect(),
            configs: Vec::new(),
        };
        let by = Identity { principal: "User:operator".into(), host: "10.0.0.1".into() };
        self.request(move |via| async move {
            via.create_topics(by, vec![topic], false, REQUEST_TIMEOUT).await[0].is_ok()
        })?;
        Ok(name)
    }

    pub(super) fn rebalance(&mut self) -> Result<(), String> {
        self.insist(
            "a rebalance",
            |via| async move { via.rebalance(RebalanceRequest::default()).await.is_ok() },
        )
    }

    fn drain(&mut self, node: MachineId, drained: bool) -> Result<(), String> {
        self.insist("a drain", move |via| async move {
            via.drain(node, drained, DrainRequest::default()).await.is_ok()
        })
    }

    /// Repeats a request until it succeeds.
    fn insist<F>(
        &mut self,
        name: &str,
        request: impl Fn(Node) -> F + Copy + Send + 'static,
    ) -> Result<(), String>
    where
        F: Future<Output = bool> + Send + 'static,
    {
        let deadline = self.cluster.now + super::PATIENCE;
        while !self.request(request)? {
            if self.cluster.now > deadline {
                return Err(format!("{name} keeps failing"));
            }
        }
        Ok(())
    }

    /// Sends a request to a node without a fault. Returns whether it has succeeded.
    pub(super) fn request<F>(
        &mut self,
        request: impl FnOnce(Node) -> F + Send + 'static,
    ) -> Result<bool, String>
    where
        F: Future<Output = bool> + Send + 'static,
    {
        let mut session = self.operator();
        let call = self.clients.spawn(async move {
            let (_, endpoint, _) = session.connect(None)?;
            session.call(&endpoint, request).await
        });
        Ok(self.complete(call)? == Some(true))
    }

    pub(super) fn operator(&mut self) -> Session {
        Session {
            endpoints: self.sound.clone(),
            ..self.clients.session_in(&mut self.cluster, "operator".into())
        }
    }

    /// Ends the faults, and waits for a snapshot from afterwards.
    pub(super) fn restore(&mut self) -> Result<(), String> {
        self.end_faults();
        self.rules.faulty.clear();
        self.pass_part(0.3, 0.6)
    }

    pub(super) fn shuffled_members(&mut self) -> Vec<MachineId> {
        let mut nodes = self.cluster.members();
        nodes.shuffle(&mut self.random);
        nodes
    }

    /// The members in the node's rack.
    pub(super) fn rack_of(&self, node: MachineId) -> BTreeSet<MachineId> {
        let rack = |id: &MachineId| &self.cluster.machines[id].config().rack;
        self.cluster.members().into_iter().filter(|id| rack(id) == rack(&node)).collect()
    }

    pub(super) fn machine(&mut self, node: MachineId) -> &mut Machine {
        self.cluster.machines.get_mut(&node).expect("it is a member")
    }
}
