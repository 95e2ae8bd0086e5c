//! Operations as the admin API shows them: what is planned, what moves, how far it is and what holds it up.

use chronik_admin_types::ErrorCode::UnknownOperation;
use chronik_admin_types::v1::Object;
use chronik_admin_types::{
    BlockedOn, OperationKind as Kind, OperationState as State, OperationView, Operations, PlannedMove,
};

use super::Placement;
use chronik_cluster::now_ms;
use chronik_cluster::reports::Reports;
use chronik_cluster::view::{Condition, describe_load_change, view};
use chronik_metadata::{
    BrokerId, Command, MetadataError, MetadataImage, Operation, OperationKind, OperationState, Progress,
    brokers_of,
};
use chronik_node::base::errors::{ServiceError, unknown};
use chronik_planner::Plan;
use chronik_util::units::count;

/// The most moves that are shown of a plan.
const MOVES_SHOWN: usize = 1000;
/// The most obstacles that are shown of an operation.
const BLOCKERS_SHOWN: usize = 50;

impl Placement {
    /// Lists the operations without their plans: the running one first, then the newest.
    pub async fn operations(&self) -> Operations {
        let image = self.context.metadata.image();
        let reports = match image.running_operation() {
            Some(_) => self.reports(&image).await,
            None => Reports::default(),
        };
        let mut all: Vec<&Operation> = image.operations().rev().collect();
        all.sort_by_key(|op| !op.is_running());
        let brief = |op: &Operation| OperationView {
            plan: Vec::new(),
            ..self.view(&image, op, &self.plan_of(&image, op, &reports), &reports)
        };
        Operations { operations: all.into_iter().map(brief).collect() }
    }

    /// Returns one operation with its plan and its progress.
    pub async fn operation(&self, id: u64) -> Result<OperationView, ServiceError> {
        let image = self.context.metadata.image();
        let operation = image.operation(id).ok_or_else(|| unknown_operation(id))?;
        let reports = if operation.is_running() { self.reports(&image).await } else { Reports::default() };
        Ok(self.view(&image, operation, &self.plan_of(&image, operation, &reports), &reports))
    }

    /// The progress of a running operation according to `image`, as the metadata is to store it. `None` if the operation does not
    /// run.
    pub(crate) async fn progress(&self, image: &MetadataImage, id: u64) -> Option<Progress> {
        let operation = image.operation(id).filter(|operation| operation.is_running())?;
        let reports = self.reports(image).await;
        let plan = self.plan_of(image, operation, &reports);
        let OperationView { percent, partitions_total, partitions_done, bytes_total, bytes_done, .. } =
            self.running_view(image, operation, &plan, &reports);
        Some(Progress { percent, partitions_total, partitions_done, bytes_total, bytes_done })
    }

    fn plan_of(&self, image: &MetadataImage, operation: &Operation, reports: &Reports) -> Plan {
        if operation.is_running() { self.plan(image, &operation.kind, reports) } else { Plan::default() }
    }

    pub(crate) fn dry_view(
        image: &MetadataImage,
        operation: &Operation,
        plan: &Plan,
        reports: &Reports,
    ) -> OperationView {
        let total = plan.moves.len() as u64;
        let mut parts =
            vec![format!("{}: {total} partitions would change, nothing was done", operation.kind)];
        let loads = describe_load_change(
            &view(image, |_| Condition { alive: true, full: false }, None, reports),
            &plan.moves,
        );
        parts.extend((!loads.is_empty()).then_some(loads));
        if matches!(operation.kind, OperationKind::Rebalance { .. }) {
            parts.extend(reports.describe_unknown_loads());
        }
        OperationView {
            operation_id: None,
            state: State::Planning,
            percent: 0,
            partitions_total: total,
            bytes_total: plan.bytes(),
            blocked_on: in_the_way(image, operation).into_iter().chain(blockers(image, plan)).collect(),
            started_at_ms: now_ms(),
            message: parts.join("; "),
            plan: planned(image, plan),
            missing_nodes: reports.missing(),
            ..blank(operation)
        }
    }

    /// The view of the removal of a node that never registered. `subject` is its invitation or its vote.
    pub(crate) fn unregistered_view(subject: &str, kind: OperationKind, dry_run: bool) -> OperationView {
        let (now_ms, state) = (now_ms(), OperationState::Done);
        let done = Operation {
            id: 0,
            kind,
            started_ms: now_ms,
            finished_ms: Some(now_ms),
            state,
            partitions_total: 0,
            progress: None,
        };
        let verb =
            if dry_run { "would be cancelled, nothing was done" } else { "is cancelled: it never joined" };
        OperationView {
            operation_id: None,
            state: if dry_run { State::Planning } else { State::Done },
            percent: if dry_run { 0 } else { 100 },
            message: format!("{subject} {verb}"),
            ..blank(&done)
        }
    }

    pub(crate) fn view(
        &self,
        image: &MetadataImage,
        operation: &Operation,
        plan: &Plan,
        reports: &Reports,
    ) -> OperationView {
        let view = blank(operation);
        match &operation.state {
            OperationState::Running => self.running_view(image, operation, plan, reports),
            OperationState::Done => {
                let view = self.with_progress(operation, view);
                OperationView {
                    state: State::Done,
                    percent: 100,
                    partitions_done: view.partitions_total,
                    bytes_done: view.bytes_total,
                    eta_seconds: None,
                    message: format!("{} is done", operation.kind),
                    ..view
                }
            }
            OperationState::Failed { reason } => OperationView {
                state: State::Failed,
                message: reason.to_string(),
                ..self.with_progress(operation, view)
            },
            OperationState::Cancelled => OperationView {
                state: State::Cancelled,
                message: format!("{} was cancelled", operation.kind),
                ..self.with_progress(operation, view)
            },
        }
    }

    /// Adds the progress that a finished operation had made, according to the metadata or else to what this node has reported.
    fn with_progress(&self, operation: &Operation, view: OperationView) -> OperationView {
        if let Some(progress) = operation.progress {
            return super::progress::with_progress(view, progress);
        }
        match self.progress.lock().get(&operation.id).filter(|it| it.is_from_start && it.has_measured()) {
            Some(tracked) => tracked.complete(view),
            None => OperationView { is_unmeasured: view.partitions_total > 0, ..view },
        }
    }

    fn running_view(
        &self,
        image: &MetadataImage,
        operation: &Operation,
        plan: &Plan,
        reports: &Reports,
    ) -> OperationView {
        let in_flight: Vec<PlannedMove> =
            image.moves().take(MOVES_SHOWN).filter_map(|g| moving(image, g, reports)).collect();
        let lacking: u64 = image.moves().map(|g| lacking(image, g, reports)).sum();
        let partitions = match &operation.kind {
            OperationKind::RemoveNode { node, force: false } => image.replicas_on(*node).count(),
            _ => {
                image.moves().count()
                    + plan.moves.iter().filter(|m| m.bytes > 0 || m.from.len() != m.to.len()).count()
            }
        } as u64;
        let removing = matches!(operation.kind, OperationKind::RemoveNode { .. }) && partitions == 0;
        let state = match (removing, in_flight.is_empty()) {
            (true, _) => State::Removing,
            (false, true) => State::Planning,
            (false, false) => State::Moving,
        };
        let mut blocked_on = blockers(image, plan);
        blocked_on.extend(self.stalled(image));
        blocked_on.truncate(BLOCKERS_SHOWN);
        let message = match state {
            State::Removing => format!("{}: nothing is left to move", operation.kind),
            _ => format!(
                "{}: {} moving, {partitions} left",
                operation.kind,
                count(in_flight.len() as u64, "partition")
            ),
        };
        let mut plan_shown = in_flight;
        plan_shown.extend(planned(image, plan).into_iter().take(MOVES_SHOWN));
        let mut tracked = self.progress.lock();
        tracked.retain(|id, _| image.operation(*id).is_some());
        let tracked = tracked.entry(operation.id).or_default();
        tracked.progress(partitions, operation.partitions_total, lacking + plan.bytes());
        tracked.complete(OperationView { state, blocked_on, message, plan: plan_shown, ..blank(operation) })
    }

    /// Moves that cannot continue now, and why.
    fn stalled(&self, image: &MetadataImage) -> Vec<BlockedOn> {
        let stalled = image.moves().filter_map(|group| {
            let (topic, index, partition) = image.partition(group)?;
            let object = Object::Other(format!("{}-{index}", topic.name));
            if self.context.leadership(group).is_none() {
                return Some(BlockedOn { object, reason: "the partition has no leader".into() });
            }
            let dead = partition.target().iter().find(|r| !self.context.liveness.is_alive(r.broker))?;
            let reason = format!("node {}, the target of a replica, is down", dead.broker);
            Some(BlockedOn { object, reason })
        });
        stalled.take(BLOCKERS_SHOWN).collect()
    }
}

pub(crate) fn unknown_operation(id: u64) -> ServiceError {
    let detail = format!("there is no operation {id}, or it ended long ago");
    unknown(UnknownOperation, detail, None, "chronikctl operation list").with_title("Unknown operation")
}

fn blank(operation: &Operation) -> OperationView {
    let (kind, node_id, force) = match operation.kind {
        OperationKind::RemoveNode { node, force } => (Kind::RemoveNode, Some(node), Some(force)),
        OperationKind::Rebalance { .. } => (Kind::Rebalance, None, None),
        OperationKind::MoveReplicas { .. } => (Kind::MoveReplicas, None, None),
    };
    OperationView {
        operation_id: Some(operation.id),
        kind,
        node_id,
        force,
        state: State::Planning,
        percent: 0,
        partitions_total: operation.partitions_total,
        partitions_done: 0,
        bytes_total: 0,
        bytes_done: 0,
        is_unmeasured: false,
        eta_seconds: None,
        blocked_on: Vec::new(),
        started_at_ms: operation.started_ms,
        finished_at_ms: operation.finished_ms,
        message: String::new(),
        plan: Vec::new(),
        missing_nodes: Vec::new(),
    }
}

pub(crate) fn name_of(image: &MetadataImage, group: u64) -> String {
    match image.partition(group) {
        Some((topic, index, _)) => format!("{}-{index}", topic.name),
        None => format!("group {group}"),
    }
}

fn blockers(image: &MetadataImage, plan: &Plan) -> Vec<BlockedOn> {
    let describe = |b: &chronik_planner::Blocker| BlockedOn {
        object: Object::Other(name_of(image, b.group)),
        reason: b.reason.to_string(),
    };
    plan.blockers.iter().take(BLOCKERS_SHOWN).map(describe).collect()
}

/// The running operation, if the planned one would have to wait for its end.
fn in_the_way(image: &MetadataImage, planned: &Operation) -> Option<BlockedOn> {
    if image.supersede_for(&planned.kind, 0).is_some() {
        return None;
    }
    let command =
        Command::StartOperation { kind: planned.kind.clone(), now_ms: 0, partitions: 0, by_operator: true };
    match image.clone().apply(command) {
        Err(MetadataError::OperationRunning { operation, what }) => {
            let reason = format!("{what} is running, and only one operation can run at a time");
            Some(BlockedOn { object: Object::Operation(operation), reason })
        }
        _ => None,
    }
}

fn planned(image: &MetadataImage, plan: &Plan) -> Vec<PlannedMove> {
    let describe = |m: &chronik_planner::Move| {
        let (topic, partition, _) = image.partition(m.group)?;
        Some(PlannedMove {
            topic: topic.name.clone(),
            partition,
            from: m.from.clone(),
            to: m.to.clone(),
            bytes: m.bytes,
            reason: m.why.to_string(),
        })
    };
    plan.moves.iter().take(MOVES_SHOWN).filter_map(describe).collect()
}

fn moving(image: &MetadataImage, group: u64, reports: &Reports) -> Option<PlannedMove> {
    let (topic, partition, p) = image.partition(group)?;
    Some(PlannedMove {
        topic: topic.name.clone(),
        partition,
        from: brokers_of(&p.replicas),
        to: brokers_of(p.target()),
        bytes: lacking(image, group, reports),
        reason: "it is moving".into(),
    })
}

/// Bytes that the replicas which are being added to a partition still lack.
fn lacking(image: &MetadataImage, group: u64, reports: &Reports) -> u64 {
    let Some((_, _, partition)) = image.partition(group) else { return 0 };
    let whole = reports.bytes.get(&group).copied().unwrap_or(0);
    let added = partition.target().iter().filter(|r| !partition.replicas.contains(r));
    let members = reports.behind.get(&group);
    let lacks = |broker: BrokerId| {
        members.and_then(|b| b.iter().find(|(id, _)| *id == broker)).map_or(whole, |(_, bytes)| *bytes)
    };
    added.map(|r| lacks(r.broker)).sum()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use chronik_metadata::{Assignment, Endpoints, LEVELS, Outcome, Standing};

    /// A cluster of three with a topic on two of them, and an operation that it would begin.
    fn simulated(kind: OperationKind) -> (MetadataImage, Operation) {
        let mut image = MetadataImage::new();
        for id in 1..=3 {
            let at = |port| chronik_util::HostPort::new(format!("host{id}"), port);
            let endpoints = Endpoints { kafka: at(9092), wal: at(9291), raft: at(5001), admin: at(10_000) };
            let directory_id = uuid::Uuid::from_u128(id as u128);
            let (rack, version, standing) = (None, "3".into(), Standing::InitialVoter);
            let levels = LEVELS;
            let command =
                Command::RegisterBroker { id, directory_id, endpoints, rack, version, levels, standing };
            image.apply(command).unwrap();
        }
        let assignment = Assignment::Explicit(vec![vec![1, 2]]);
        let (id, config, unavailable) = (uuid::Uuid::from_u128(9), BTreeMap::new(), [].into());
        image
            .apply(Command::CreateTopic { name: "orders".into(), id, assignment, config, unavailable })
            .unwrap();
        let started = image
            .apply(Command::StartOperation { kind, now_ms: 1, partitions: 0, by_operator: true })
            .unwrap();
        let Outcome::OperationStarted(operation) = started else { panic!("it does not run") };
        (image, operation)
    }

    fn rebalance() -> OperationKind {
        let (topics, replication_factor, leaders_only, reason) = (None, None, true, "why".into());
        OperationKind::Rebalance { topics, replication_factor, leaders_only, reason }
    }

    fn missing(down: &[BrokerId], silent: &[BrokerId]) -> Reports {
        let mut reports = Reports::default();
        reports.down.extend(down);
        reports.silent.extend(silent);
        reports
    }

    fn dry_run(kind: OperationKind, reports: &Reports) -> OperationView {
        let (image, operation) = simulated(kind);
        Placement::dry_view(&image, &operation, &Plan::default(), reports)
    }

    #[test]
    fn a_dry_run_names_the_nodes_whose_loads_it_does_not_know_and_what_comes_of_that() {
        let heard = dry_run(rebalance(), &Reports::default());
        assert!(heard.missing_nodes.is_empty());
        assert!(heard.message.ends_with("nothing was done"), "{}", heard.message);

        let unheard = missing(&[3], &[2]);
        let shown = dry_run(rebalance(), &unheard);
        assert_eq!(shown.missing_nodes, [2, 3]);
        let parts = [heard.message].into_iter().chain(unheard.describe_unknown_loads()).collect::<Vec<_>>();
        assert_eq!(shown.message, parts.join("; "));
    }

    #[test]
    fn a_plan_is_made_while_another_operation_runs_and_names_it() {
        let (image, running) = simulated(OperationKind::RemoveNode { node: 3, force: false });
        let rejected = Placement::simulate(&image, &rebalance(), false).unwrap_err();
        assert_eq!(rejected.code.as_str(), "operation_running");

        let (after, planned) = Placement::simulate(&image, &rebalance(), true).unwrap();
        assert!(after.broker(3).unwrap().draining, "the node still leaves");
        let shown = Placement::dry_view(&image, &planned, &Plan::default(), &Reports::default());
        let [in_the_way] = &shown.blocked_on[..] else { panic!("{:?}", shown.blocked_on) };
        assert_eq!(in_the_way.object, Object::Operation(running.id));

        let (_, same) = Placement::simulate(&image, &running.kind, true).unwrap();
        let shown = Placement::dry_view(&image, &same, &Plan::default(), &Reports::default());
        assert_eq!(shown.blocked_on, [], "it is the one that runs");
    }

    #[test]
    fn the_removal_of_a_node_that_is_down_says_nothing_of_loads() {
        let shown = dry_run(OperationKind::RemoveNode { node: 3, force: true }, &missing(&[3], &[]));
        assert_eq!(shown.missing_nodes, [3]);
        assert!(shown.message.ends_with("nothing was done"), "{}", shown.message);
    }
}
