//! Gathers the facts for [automatic repair](crate::repair), and carries out its decisions.

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_metadata::{Broker, BrokerId, MetadataImage, OperationKind};
use chronik_planner::Goal;
use chronik_raft::GroupId;
use chronik_wal::VolumeState;
use tokio::time::Instant;

use super::{Controller, MoveSlots, PROPOSAL_TIMEOUT};
use crate::ProposalError;
use crate::automation::{Automation, Stage};
use crate::disk_usage::{self, DiskUsage};
use crate::repair::{Contact, Facts, Policy, Presences, Repairer, Sizes, Step, Task};
use crate::view::requests;

/// The source of the notices.
const SOURCE: &str = "replicas";
/// The longest time between two measurements of the disks.
const DISK_INTERVAL: Duration = Duration::from_secs(10);
/// A decision examines every partition. This is the pause after it for each of them, while a repair runs.
const PAUSE_PER_PARTITION: Duration = Duration::from_micros(20);
/// How many times as long the pause is otherwise.
const IDLE_FACTOR: u32 = 10;

/// The controller's state of automatic repair.
#[derive(Default)]
pub(super) struct AutoRepair {
    automation: Automation,
    presences: Presences,
    repairer: Repairer,
    disks: BTreeMap<BrokerId, DiskUsage>,
    /// When the disks were measured, and the nodes that were reachable then.
    measured: Option<(Instant, Vec<BrokerId>)>,
    next_decision: Option<Instant>,
}

impl AutoRepair {
    pub(super) fn new(automation: Automation) -> Self {
        Self { automation, ..Self::default() }
    }

    /// Withdraws the notices, because this node does not lead the metadata group.
    pub(super) fn forget(&mut self) {
        (self.repairer, self.measured) = (Repairer::default(), None);
        self.automation.announce(SOURCE, Vec::new());
    }
}

impl Controller {
    /// Runs on every node.
    pub(super) fn observe_presences(&mut self) {
        let (image, liveness, policy) =
            (self.metadata.image(), &self.liveness, Policy::of(&self.config.get()));
        // The space of replicas that were given away must be free before the disk is low.
        let limit = policy.is_enabled.then_some(policy.disk_percent);
        self.groups.wal().reclaim_eagerly_above(limit.unwrap_or(100));
        if !self.metadata.leader().is_some_and(|leader| liveness.is_alive(leader)) {
            return;
        }
        let contact = |&Broker { id, drained, .. }: &Broker| match () {
            () if !liveness.is_alive(id) => Contact::Missing,
            () if id != liveness.me() && !liveness.is_reachable(id) => Contact::Indirect,
            () if liveness.segment_volume(id).is_some_and(|it| it.state != VolumeState::Healthy) => {
                Contact::FaultyVolume
            }
            () if drained || !liveness.accepts_replicas(id) => Contact::Unfit,
            () if liveness.is_fit(id) => Contact::Usable,
            () => Contact::Unfit,
        };
        let contacts = image.brokers().values().map(|broker| (broker.id, contact(broker)));
        self.auto_repair.presences.observe(contacts, &policy, Instant::now());
        let has_failed = |b: &&Broker| !b.drained && self.auto_repair.presences.has_failed(b.id, &policy);
        self.voters.set_failed(image.brokers().values().filter(has_failed).map(|b| b.id).collect());
    }

    pub(super) async fn repair_automatically(&mut self) -> Result<(), ProposalError> {
        if self.auto_repair.next_decision.is_some_and(|at| Instant::now() < at) {
            return Ok(());
        }
        self.measure_disks().await;
        let mut sizes = Sizes::new();
        if self
            .with_facts(|facts, repairer| repairer.tasks(facts, Instant::now()).iter().any(Task::needs_sizes))
        {
            self.refresh_reports(&self.metadata.image()).await;
            self.observe_presences();
            sizes = self.sizes();
        }
        let now = Instant::now();
        let decision = self.with_facts(|facts, repairer| repairer.decide(facts, &sizes, now));
        let is_busy = decision.step.is_some() || decision.notices.iter().any(|it| it.stage == Stage::Running);
        let pause = PAUSE_PER_PARTITION * self.metadata.image().partition_count() as u32;
        self.auto_repair.next_decision = Some(now + if is_busy { pause } else { pause * IDLE_FACTOR });
        self.auto_repair.automation.announce(SOURCE, decision.notices);
        match decision.step {
            Some(step) => self.take_repair_step(step).await,
            None => Ok(()),
        }
    }

    fn with_facts<T>(&mut self, decide: impl FnOnce(&Facts, &mut Repairer) -> T) -> T {
        let (image, policy) = (&self.metadata.image(), Policy::of(&self.config.get()));
        let MoveSlots { repairs: slots, others: spreading_slots, urgent: urgent_slots } =
            self.move_slots(image);
        let is_urgent = &self.urgency(image);
        let AutoRepair { presences, disks, repairer, .. } = &mut self.auto_repair;
        let leadership = &|group| self.liveness.leadership(group);
        decide(
            &Facts {
                image,
                policy,
                presences,
                disks,
                leadership,
                slots,
                spreading_slots,
                urgent_slots,
                is_urgent,
            },
            repairer,
        )
    }

    /// The sizes of the partitions of which a replica in sync has reported.
    fn sizes(&self) -> Sizes {
        let Some((_, reports)) = &self.reports else { return Sizes::new() };
        let missing = reports.missing();
        let is_complete = |group: GroupId| {
            self.liveness.leadership(group).is_none_or(|led| led.isr.iter().any(|id| !missing.contains(id)))
        };
        reports
            .bytes
            .iter()
            .map(|(group, bytes)| (*group, *bytes))
            .filter(|(group, _)| is_complete(*group))
            .collect()
    }

    async fn measure_disks(&mut self) {
        let (image, config) = (self.metadata.image(), self.config.get());
        let (policy, state) = (Policy::of(&config), &mut self.auto_repair);
        if !policy.is_enabled || image.brokers().len() < 2 {
            (state.disks, state.measured) = Default::default();
            return;
        }
        let reachable: Vec<_> =
            image.brokers().keys().copied().filter(|id| self.liveness.is_reachable(*id)).collect();
        let interval = DISK_INTERVAL.min(policy.notice());
        if state.measured.as_ref().is_some_and(|(at, nodes)| at.elapsed() < interval && *nodes == reachable) {
            return;
        }
        state.disks = disk_usage::collect(&self.caller, &image, &self.liveness).await;
        state.measured = Some((Instant::now(), reachable));
    }

    async fn take_repair_step(&mut self, step: Step) -> Result<(), ProposalError> {
        // The leadership may have ended while the nodes were polled.
        if !self.leads() {
            return Ok(());
        }
        if step.balances_leaders {
            self.balance_preferred_leaders(&self.metadata.image()).await?;
        }
        for command in step.commands {
            self.metadata.propose(command, PROPOSAL_TIMEOUT).await?;
        }
        if let Some(message) = step.record {
            self.auto_repair.automation.record(step.node, message);
        }
        Ok(())
    }

    async fn balance_preferred_leaders(&mut self, image: &MetadataImage) -> Result<(), ProposalError> {
        let (leaders_only, reason) = (true, String::new());
        let kind = OperationKind::Rebalance { topics: None, replication_factor: None, leaders_only, reason };
        let plan = self.plan(image, Goal::Rebalance { leaders_only }, Some(&kind)).await;
        self.start(requests(image, plan.moves), 0).await
    }
}
