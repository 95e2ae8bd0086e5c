//! Operations that change the shape of the cluster, for the admin API: inviting and removing nodes, rebalancing, and their
//! progress.
//!
//! Any node answers. It checks what it can see (which nodes are alive, whether a quorum would be left) and
//! proposes the operation to the metadata; the [controller](chronik_cluster::controller) on the metadata
//! leader carries it out. Progress is computed again each time, from the metadata and the nodes' reports
//! ([`views`]). A node only remembers the progress that it has reported, so that this never falls
//! ([`progress`]).
//!
//! Must never: reject a request without the reason and what to do about it.

mod progress;
mod views;

use chronik_admin_types::ErrorCode::{AddressTaken, Internal, InvalidRequest, QuorumAtRisk};
use chronik_admin_types::v1::Hazard;
use chronik_admin_types::{
    AddNodeAnswer, AddNodeRequest, Membership, OperationView, RebalanceRequest, RemoveNodeRequest,
};
use chronik_config::NODE_IDS;

use super::Placement;
use crate::changes::policy;
use chronik_cluster::invitation::InvitedNode;
use chronik_cluster::reports::Reports;
use chronik_cluster::{ProposalError, now_ms, view};
use chronik_history::Consequences;
use chronik_history::redundancy::Reduction;
use chronik_metadata::{
    BrokerId, Command, Endpoints, MetadataError, MetadataImage, Operation, OperationKind, OperationResult,
    OperationState, Outcome,
};
use chronik_node::base::errors::{ErrorKind, ServiceError, TIMEOUT, conflict, invalid};
use chronik_planner::{Goal, Plan, Reason};
use chronik_raft::transport::hello::InitialVoter;
use chronik_status::views::{fault_tolerance, projected_tolerance};

pub(crate) use progress::HighestProgress;
use views::{name_of, unknown_operation};

impl Placement {
    /// Checks the id and the addresses. Returns the command that invites the node, and a remark for the operator.
    pub async fn invitation(
        &self,
        request: AddNodeRequest,
    ) -> Result<(Command, Option<String>), ServiceError> {
        if self.context.config.is_development() {
            let hint = "create a cluster with chronikctl config create, or start a node without --dev";
            return Err(invalid(InvalidRequest, "no node can join a development node", hint));
        }
        if !NODE_IDS.contains(&i64::from(request.node_id)) {
            let detail = format!("{} is not a valid node id", request.node_id);
            let hint = "use an unused id from 1 to 255";
            return Err(invalid(InvalidRequest, detail, hint).with_title("Invalid request"));
        }
        let AddNodeRequest { node_id, kafka_addr, wal_addr, raft_addr, admin_addr, .. } = request;
        let admin =
            admin_addr.unwrap_or_else(|| raft_addr.with_port(self.context.config.admin_port_of(node_id)));
        let endpoints = Endpoints { kafka: kafka_addr, wal: wal_addr, raft: raft_addr, admin };
        let found = self.probe(node_id, &endpoints).await?;
        Ok((Command::InviteBroker { id: node_id, endpoints }, found))
    }

    /// Invites a node to join the cluster, and reports whether it is already a member.
    pub async fn add_node(&self, request: AddNodeRequest) -> Result<AddNodeAnswer, ServiceError> {
        let node_id = request.node_id;
        let (command, found) = self.invitation(request).await?;
        self.context.metadata.propose(command, TIMEOUT).await?;
        let is_member = self.context.metadata.image().registered(node_id);
        Ok(if is_member {
            AddNodeAnswer {
                node_id,
                state: Membership::Member,
                message: format!("node {node_id} is already a member of the cluster"),
                next: String::new(),
            }
        } else {
            AddNodeAnswer {
                node_id,
                state: Membership::Invited,
                message: format!(
                    "node {node_id} may join the cluster{}",
                    found.map_or_else(String::new, |e| format!("; {e}"))
                ),
                next: format!(
                    "list all nodes and node {node_id} in the [[peers]] of its configuration and start it: chronik-server start --config FILE"
                ),
            }
        })
    }

    /// Rejects the invitation if another node answers at the addresses, whatever host names they use.
    /// Otherwise returns a remark for the operator, if there is one.
    async fn probe(&self, id: BrokerId, endpoints: &Endpoints) -> Result<Option<String>, ServiceError> {
        let image = self.context.metadata.image();
        let me = InitialVoter {
            id: self.context.id(),
            directory_id: image.broker(self.context.id()).map_or_default(|b| b.directory_id),
        };
        let invited = InvitedNode { id, cluster: image.cluster_id().unwrap_or_default(), endpoints };
        invited.probe(self.context.caller.dialer(), me).await.map_err(|detail| {
            let hint = "check the addresses; a node that moves here from another cluster must start with an empty data directory";
            conflict(AddressTaken, detail.to_string(), hint).with_title("Refused")
        })
    }

    /// Starts the removal of a node. One that has never registered only loses its vote or its invitation.
    pub async fn remove_node(&self, request: RemoveNodeRequest) -> Result<OperationView, ServiceError> {
        let RemoveNodeRequest { node_id: node, force, dry_run, .. } = request;
        let kind = OperationKind::RemoveNode { node, force };
        let image = self.context.metadata.image();
        let initial = self.context.initial_voters.iter().find(|voter| voter.id == node);
        if let Some(voter) = initial.filter(|_| image.has_never_registered(node)) {
            self.check_quorum(&image, node, &Plan::default())?;
            let command = Command::RemoveInitialVoter { id: node, directory_id: voter.directory_id };
            image.check_level(&command)?;
            return self
                .remove_unregistered(&format!("the vote of node {node}"), command, kind, dry_run)
                .await;
        }
        if image.invited().contains_key(&node) && !image.registered(node) {
            let command = Command::CancelInvitation { id: node };
            return self
                .remove_unregistered(&format!("the invitation of node {node}"), command, kind, dry_run)
                .await;
        }
        policy::check_removal(&image, node)?;
        let reports = self.reports(&image).await;
        let (after, started) = Self::simulate(&image, &kind, dry_run)?;
        let plan = self.plan(&after, &kind, &reports);
        self.check_quorum(&after, node, &plan)?;
        self.begin(&image, started, kind, plan, dry_run, &reports).await
    }

    /// Removes a node that has not registered. Such a node has no replicas, so this needs no operation.
    async fn remove_unregistered(
        &self,
        subject: &str,
        command: Command,
        kind: OperationKind,
        dry_run: bool,
    ) -> Result<OperationView, ServiceError> {
        if !dry_run {
            self.context.metadata.propose(command, TIMEOUT).await?;
        }
        Ok(Self::unregistered_view(subject, kind, dry_run))
    }

    /// Starts an operation that spreads replicas and leaderships, or only the latter, over the nodes.
    pub async fn rebalance(
        &self,
        request: RebalanceRequest,
        consequences: &Consequences,
    ) -> Result<OperationView, ServiceError> {
        let RebalanceRequest { topics, replication_factor, leaders_only, dry_run, reason } = request;
        let reason = reason.unwrap_or_else(|| "asked for".to_owned());
        let kind = OperationKind::Rebalance { topics, replication_factor, leaders_only, reason };
        let image = self.context.metadata.image();
        let reports = self.reports(&image).await;
        let (after, started) = Self::simulate(&image, &kind, dry_run)?;
        let plan = self.plan(&after, &kind, &reports);
        self.classify(&image, &kind, consequences);
        self.begin(&image, started, kind, plan, dry_run, &reports).await
    }

    /// Starts the operation on a copy of the metadata, and returns that copy with the operation. For a dry run this works even
    /// while another operation runs.
    pub(crate) fn simulate(
        image: &MetadataImage,
        kind: &OperationKind,
        dry_run: bool,
    ) -> Result<(MetadataImage, Operation), ServiceError> {
        let mut after = image.clone();
        if let Some(supersede) = image.supersede_for(kind, now_ms()) {
            after.apply(supersede)?;
        }
        let command = Command::StartOperation {
            kind: kind.clone(),
            now_ms: now_ms(),
            partitions: 0,
            by_operator: true,
        };
        let mut outcome = after.apply(command.clone());
        if dry_run && matches!(outcome, Err(MetadataError::OperationRunning { .. })) {
            after = image.without_running_operation();
            outcome = after.apply(command);
        }
        match outcome {
            Ok(Outcome::OperationStarted(operation)) => Ok((after, operation)),
            Ok(_) => Err(ServiceError::new(
                ErrorKind::Internal,
                Internal,
                "unexpected outcome of the metadata command",
                "report this",
            )),
            Err(e) => Err(e.into()),
        }
    }

    /// Adds the hazard of an operation that leaves partitions with fewer replicas.
    pub(super) fn classify(&self, image: &MetadataImage, kind: &OperationKind, consequences: &Consequences) {
        let reduction = Reduction::of(image, kind, &self.context.topic_defaults());
        consequences.add_hazards(reduction.map(|_| Hazard::FewerReplicas));
    }

    pub(crate) async fn begin(
        &self,
        image: &MetadataImage,
        simulated: Operation,
        kind: OperationKind,
        plan: Plan,
        dry_run: bool,
        reports: &Reports,
    ) -> Result<OperationView, ServiceError> {
        let already_runs = image.running_operation().is_some_and(|running| running.id == simulated.id);
        if dry_run {
            let reduction = Reduction::of(image, &kind, &self.context.topic_defaults());
            let mut view = Self::dry_view(image, &simulated, &plan, reports);
            view.message += &self.describe_tolerance(image, &kind, &plan).await?;
            view.message.extend(reduction.map(|reduction| format!("; {}", reduction.describe())));
            return Ok(view);
        }
        if !already_runs {
            if let Some(supersede) = image.supersede_for(&kind, now_ms()) {
                self.context.metadata.propose(supersede, TIMEOUT).await?;
            }
            let partitions = plan.moves.len() as u64;
            let command = Command::StartOperation { kind, now_ms: now_ms(), partitions, by_operator: true };
            let outcome = self.context.metadata.propose(command, TIMEOUT).await?;
            if let Outcome::OperationStarted(operation) = outcome {
                let known = |image: &MetadataImage| image.operation(operation.id).is_some();
                self.context.wait_until_applied(TIMEOUT, known).await;
                self.progress.lock().entry(operation.id).or_default().is_from_start = true;
                let image = self.context.metadata.image();
                return Ok(self.view(&image, &operation, &plan, reports));
            }
        }
        Ok(self.view(image, &simulated, &plan, reports))
    }

    /// Compares the fault tolerance before and after a plan.
    async fn describe_tolerance(
        &self,
        image: &MetadataImage,
        kind: &OperationKind,
        plan: &Plan,
    ) -> Result<String, ServiceError> {
        let (context, (after, _)) = (&self.context, Self::simulate(image, kind, true)?);
        let voters = context.voter_selector.select(&after, &context.liveness, &context.metadata_voters());
        let voters: Vec<BrokerId> = voters.iter().map(|voter| voter.broker()).collect();
        let Some(snapshot) = self.snapshots.get().and_then(|take| take()) else {
            return Ok("; fault tolerance: unknown".to_owned());
        };
        let snapshot = snapshot.await;
        let then = projected_tolerance(&snapshot, &after, &voters, &plan.moves);
        Ok(format!(
            "; fault tolerance: {} now, {} afterwards",
            fault_tolerance(&snapshot).in_words(),
            then.in_words()
        ))
    }

    /// Rejects the removal of a node if no majority would be left: of the metadata's voters, or of a
    /// partition's replicas.
    fn check_quorum(&self, after: &MetadataImage, node: BrokerId, plan: &Plan) -> Result<(), ServiceError> {
        let alive = |b: BrokerId| self.context.liveness.is_alive(b);
        let at_risk = |detail: String| {
            let hint = "restart the nodes that are down, then try again. If their disks are permanently lost: chronikctl recover --help";
            Err(conflict(QuorumAtRisk, detail, hint).with_title("Quorum at risk"))
        };
        let staying: Vec<BrokerId> =
            self.context.metadata_voters().iter().map(|v| v.broker()).filter(|b| *b != node).collect();
        let down: Vec<String> = staying.iter().filter(|b| !alive(**b)).map(|b| format!("node {b}")).collect();
        if !staying.is_empty() && staying.len() - down.len() < staying.len() / 2 + 1 {
            return at_risk(format!(
                "without node {node} the cluster would have {} voters, of which {} are down ({}): no majority",
                staying.len(),
                down.len(),
                down.join(", ")
            ));
        }
        let without_quorum =
            |b: &&chronik_planner::Blocker| matches!(b.reason, Reason::NoQuorum { .. } | Reason::AllLost);
        if let Some(blocker) = plan.blockers.iter().find(without_quorum) {
            let down: Vec<String> = after
                .partition(blocker.group)
                .map_or_default(|(_, _, p)| p.target().iter().map(|r| r.broker).collect::<Vec<_>>())
                .into_iter()
                .filter(|b| *b != node && !alive(*b))
                .map(|b| format!("node {b} is down"))
                .collect();
            return at_risk(format!(
                "{} would be left without a majority of its replicas: {}{}{}",
                name_of(after, blocker.group),
                blocker.reason,
                if down.is_empty() { "" } else { "; " },
                down.join(", ")
            ));
        }
        Ok(())
    }

    /// Cancels an operation. What it has begun to move goes back to where it was.
    pub async fn cancel_operation(&self, id: u64) -> Result<OperationView, ServiceError> {
        // This node may not know the operation or its moves yet, so the metadata says which operation has ended.
        let now_ms = now_ms();
        let finish = Command::FinishOperation { id, result: OperationResult::Cancelled, now_ms };
        let before = self.context.metadata.image();
        let (outcome, progress) = tokio::join!(
            self.context.metadata.propose(finish, TIMEOUT),
            // The progress cannot be determined any more once the operation has ended.
            self.progress(&before, id)
        );
        let outcome = outcome.map_err(|e| match e {
            ProposalError::Refused(MetadataError::UnknownOperation { .. }) => unknown_operation(id),
            e => e.into(),
        })?;
        let over = |image: &MetadataImage| image.operation(id).is_some_and(|op| !op.is_running());
        self.context.wait_until_applied(TIMEOUT, over).await;
        if let Outcome::OperationFinished(operation) = outcome
            && operation.state == OperationState::Cancelled
            && operation.finished_ms == Some(now_ms)
        {
            // This call has ended the operation. Otherwise another operation may run by now, whose moves must not be touched.
            let turned = self.turn_back(&operation.kind).await;
            if let Some(progress) = progress {
                // If this proposal fails, only this node remembers the progress.
                let _ = self.context.metadata.propose(Command::NoteProgress { id, progress }, TIMEOUT).await;
            }
            turned?;
        }
        self.operation(id).await
    }

    /// Cancels the moves of an operation that has just ended. The caller has waited until this node knows of the end, and so of
    /// all moves.
    async fn turn_back(&self, kind: &OperationKind) -> Result<(), ServiceError> {
        let (groups, by_operator): (Vec<_>, _) = match kind {
            // The replicas on the removed node are lost: there is no way back.
            OperationKind::RemoveNode { force: true, .. } => return Ok(()),
            OperationKind::MoveReplicas { group, .. } => (vec![*group], true),
            // Partitions that an operator has moved meanwhile do not belong to the operation, and continue their moves.
            _ => (self.context.metadata.image().moves().collect(), false),
        };
        if groups.is_empty() {
            return Ok(());
        }
        let command = Command::CancelMoves { groups, by_operator };
        self.context.metadata.propose(command, TIMEOUT).await?;
        Ok(())
    }

    /// The moves that an operation has yet to begin.
    fn plan(&self, image: &MetadataImage, kind: &OperationKind, reports: &Reports) -> Plan {
        let (goal, rebalance) = match *kind {
            OperationKind::RemoveNode { force: true, .. } => (Goal::Repair, None),
            OperationKind::RemoveNode { node, .. } => (Goal::RemoveNode(node), None),
            OperationKind::Rebalance { leaders_only, .. } => (Goal::Rebalance { leaders_only }, Some(kind)),
            // Its only move is in progress from the start.
            OperationKind::MoveReplicas { .. } => return Plan::default(),
        };
        view::plan(image, view::condition(&self.context.liveness), goal, rebalance, reports)
    }
}
