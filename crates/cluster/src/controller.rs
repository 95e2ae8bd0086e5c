//! The controller: decides which replicas move. It is active on the leader of the metadata group.
//!
//! Like the [mover](super::mover) that executes its decisions, it is level-triggered: on every tick it
//! compares the desired state in the metadata (the running operation, lost replicas) with the current state,
//! replans, and starts as many moves as the limit allows. A new controller resumes from the metadata alone.
//!
//! A [`rebalance`] is the exception: its plan runs to completion before the next one is made.
//!
//! Once a rolling upgrade is over, the controller raises the cluster to the newer feature level ([`feature_level`]).
//!
//! It moves replicas away from missing nodes and filling disks, and into unused racks, without an operation
//! ([`auto_repair`]).
//!
//! While the cluster is otherwise idle, it balances leaders by load ([`balance`]) on the schedule in
//! [`balance_schedule`].
//!
//! Must never: act when it does not lead the metadata group (its proposals would be passed on, and be made twice).

mod auto_repair;
mod balance;
mod balance_schedule;
mod feature_level;
mod internal_topics;
mod joined_brokers;
mod leader_racks;
mod move_slots;
mod read_replicas;
mod rebalance;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use auto_repair::AutoRepair;
use balance_schedule::BalanceSchedule;
use feature_level::FeatureLevelUpgrade;
use joined_brokers::{BrokerObservation, JoinedBrokers};
use move_slots::{DownBrokers, MoveSlots};
pub(crate) use move_slots::{is_repair, newcomers, rejects_writes};
use tokio::time::Instant;
use tracing::{info, warn};
use uuid::Uuid;

use super::automation::Automation;
use super::calls::Caller;
use super::live_config::LiveConfig;
use super::loads::Loads;
use super::reports::{self, Reports};
use super::view::{condition, plan, requests};
use super::voters::VoterSelector;
use super::{MetadataLog, ProposalError, expiry_ms, now_ms};
use chronik_config::settings;
use chronik_metadata::{
    Broker, BrokerId, Command, FIRST_INCARNATION, FailureReason, MetadataError, MetadataImage, MoveRequest,
    Operation, OperationKind, OperationResult, OperationState, Partition, Replica, Topic, TopicSelection,
};
use chronik_planner::{Goal, Plan};
use chronik_raft::liveness::Liveness;
use chronik_raft::{GroupId, Groups, METADATA_GROUP, Replication};
use chronik_wal::DiskSpaceLevel;

/// The pause between two ticks.
pub const TICK_INTERVAL: Duration = Duration::from_millis(250);
const PROPOSAL_TIMEOUT: Duration = Duration::from_secs(10);
/// How long node reports are cached.
const REPORT_MAX_AGE: Duration = Duration::from_secs(10);

/// Decides which replicas move.
pub struct Controller {
    metadata: MetadataLog,
    groups: Groups,
    liveness: Liveness,
    caller: Caller,
    loads: Loads,
    config: Arc<LiveConfig>,
    auto_repair: AutoRepair,
    voters: VoterSelector,
    /// When leaders are spread by load.
    balance_schedule: BalanceSchedule,
    /// Decides when to raise the feature level.
    level_upgrade: FeatureLevelUpgrade,
    /// How long deleted topics can be undeleted.
    undelete_within: Duration,
    /// Which brokers are down, and since when.
    down_brokers: DownBrokers,
    started: Instant,
    reports: Option<(Instant, Reports)>,
    /// The metadata generation and the live brokers for which there was nothing to repair.
    sound: Option<(u64, BTreeSet<BrokerId>)>,
    /// When a blocked repair is planned again, since disk space can become free at any time.
    repair_retry: Option<Instant>,
    /// The metadata generation and the available brokers for which all read replicas were in place.
    read_replicas_placed: Option<(u64, BTreeSet<BrokerId>)>,
    /// The metadata generation and the live brokers for which all replicas were in the order of their leader racks.
    leader_racks_applied: Option<(u64, BTreeSet<BrokerId>)>,
    /// The metadata generation and the available brokers for which no internal topic could get more replicas.
    internal_topics_replicated: Option<(u64, BTreeSet<BrokerId>)>,
    /// The topics that have lost replicas, those that use read replicas, and those whose leaders are in the wrong racks.
    with_lost_replicas: TopicSelection,
    with_read_replicas: TopicSelection,
    out_of_rack_order: TopicSelection,
    /// The id of the operation that was running at the last tick.
    operation: Option<u64>,
    /// Since when the running operation has had nothing left to move.
    settled: Option<Instant>,
    /// Since when the running rebalance has waited for a node's report.
    reports_awaited_since: Option<Instant>,
    /// The moves of the current rebalance plan that have not started yet, and the number of plans so far.
    pending_moves: VecDeque<MoveRequest>,
    plans: u32,
    /// Which brokers wait for their share of the replicas.
    joined_brokers: JoinedBrokers,
    /// The last superseded rebalance for which a new plan was made.
    resumed: Option<u64>,
}

impl Controller {
    /// Creates a controller with no pending decisions.
    #[allow(clippy::too_many_arguments, reason = "it acts through each of these parts")]
    pub fn new(
        metadata: MetadataLog,
        groups: Groups,
        liveness: Liveness,
        caller: Caller,
        loads: Loads,
        config: Arc<LiveConfig>,
        automation: Automation,
        voters: VoterSelector,
    ) -> Self {
        let upkeep = config.get().upkeep.clone();
        Self {
            metadata,
            groups,
            liveness,
            caller,
            loads,
            config,
            auto_repair: AutoRepair::new(automation),
            voters,
            balance_schedule: BalanceSchedule::new(None),
            level_upgrade: FeatureLevelUpgrade::new(upkeep.feature_level_after),
            undelete_within: upkeep.undelete_within.unwrap_or_default(),
            down_brokers: DownBrokers::default(),
            started: Instant::now(),
            reports: None,
            sound: None,
            repair_retry: None,
            read_replicas_placed: None,
            leader_racks_applied: None,
            internal_topics_replicated: None,
            with_lost_replicas: TopicSelection::default(),
            with_read_replicas: TopicSelection::default(),
            out_of_rack_order: TopicSelection::default(),
            operation: None,
            settled: None,
            reports_awaited_since: None,
            pending_moves: VecDeque::new(),
            plans: 0,
            joined_brokers: JoinedBrokers::default(),
            resumed: None,
        }
    }

    /// Takes the decisions that are due, if this node leads the metadata. The next tick repeats one that fails.
    pub async fn tick(&mut self) -> Result<(), ProposalError> {
        self.observe_presences();
        if !self.leads() {
            self.auto_repair.forget();
            self.sound = None;
            self.forget_operation();
            self.balance_schedule.forget();
            self.level_upgrade.forget();
            let image = self.metadata.image();
            self.joined_brokers.follow(newest_automatic_rebalance(&image), Instant::now());
            self.note_joined_brokers(&image);
            self.down_brokers = DownBrokers::default();
            return Ok(());
        }
        match self.look().await {
            Err(e) if is_stale_move(&e) => info!("the controller is replanning: {e}"),
            result => result?,
        }
        Ok(())
    }

    fn leads(&self) -> bool {
        self.groups.get(METADATA_GROUP).is_some_and(|group| group.leads().is_some())
    }

    async fn look(&mut self) -> Result<(), ProposalError> {
        if let Err(e) = self.repair_automatically().await {
            info!("automatic repair is replanning: {e}");
        }
        if !self.leads() {
            return Ok(());
        }
        let generation = self.metadata.generation();
        let image = self.metadata.image();
        self.note_joined_brokers(&image);
        self.upgrade_feature_level(&image).await?;
        self.cancel_stalled_moves(&image).await?;
        self.repair(&image, generation).await?;
        self.place_read_replicas(&image, generation).await?;
        self.purge_deleted_topics(&image).await?;
        // An operation may be cancelled and the next one started between two ticks.
        let running = image.running_operation().map(|operation| operation.id);
        if std::mem::replace(&mut self.operation, running) != running {
            self.forget_operation();
        }
        if let Some(operation) = image.running_operation() {
            return self.advance_operation(&image, operation).await;
        }
        self.apply_leader_racks(&image, generation).await?;
        self.rebalance_for_new_broker(&image, generation).await?;
        self.replicate_internal_topics(&image, generation).await?;
        let upkeep = self.config.get().upkeep.clone();
        self.balance_schedule
            .set_interval(upkeep.leader_load_check_interval.filter(|_| upkeep.auto_leader_rebalance));
        self.even_load(&image, generation).await
    }

    /// Ends a rolling upgrade: from then on, the cluster writes what only the newer version knows.
    async fn upgrade_feature_level(&mut self, image: &MetadataImage) -> Result<(), ProposalError> {
        let Some(group) = self.groups.get(METADATA_GROUP) else { return Ok(()) };
        let voters = group.members().voters().iter().map(|voter| voter.broker()).collect();
        let Some(level) = self.level_upgrade.due(image, &voters, &self.alive(image), Instant::now()) else {
            return Ok(());
        };
        self.metadata.propose(Command::RaiseLevel { level }, PROPOSAL_TIMEOUT).await?;
        info!(level, "raised the feature level: all nodes support the new level");
        Ok(())
    }

    /// Permanently deletes soft-deleted topics whose undelete window has expired.
    async fn purge_deleted_topics(&mut self, image: &MetadataImage) -> Result<(), ProposalError> {
        let oldest_ms = expiry_ms().saturating_sub_unsigned(self.undelete_within.as_millis() as u64);
        let due = image.deleted_topics().iter().filter(|(_, deleted)| deleted.at_ms <= oldest_ms);
        let topics: BTreeMap<Uuid, i64> = due.map(|(id, deleted)| (*id, deleted.at_ms)).collect();
        if topics.is_empty() {
            return Ok(());
        }
        info!(
            topics = topics.len(),
            "permanently deleting soft-deleted topics; they can no longer be undeleted"
        );
        self.metadata.propose(Command::ForgetTopics { topics }, PROPOSAL_TIMEOUT).await.map(drop)
    }

    /// Cancels moves to nodes that remain down, so that they can be replanned.
    async fn cancel_stalled_moves(&mut self, image: &MetadataImage) -> Result<(), ProposalError> {
        let now = Instant::now();
        self.down_brokers.note(image, &self.alive(image), now);
        let groups = self.down_brokers.moves_to_cancel(image, now);
        if groups.is_empty() {
            return Ok(());
        }
        info!(moves = groups.len(), "cancelling moves to nodes that remain down");
        let command = Command::CancelMoves { groups, by_operator: false };
        self.metadata.propose(command, PROPOSAL_TIMEOUT).await.map(drop)
    }

    /// Replaces lost replicas: those of brokers that were removed by force, or came back with an empty disk.
    async fn repair(&mut self, image: &MetadataImage, generation: u64) -> Result<(), ProposalError> {
        let alive = self.alive(image);
        let is_unchanged = self.sound.as_ref().is_some_and(|(g, a)| *g == generation && *a == alive);
        if is_unchanged && self.repair_retry.is_none_or(|at| Instant::now() < at) {
            return Ok(());
        }
        (self.sound, self.repair_retry) = (None, None);
        let has_lost = |topic: &Topic| topic.partitions.iter().any(|it| image.has_lost_replica(it));
        let topics = self.with_lost_replicas.update(image, has_lost);
        let needs_repair = |it: &Partition| image.has_lost_replica(it) && !image.awaits_snapshot_recovery(it);
        if !topics.iter().any(|topic| topic.partitions.iter().any(needs_repair)) {
            self.sound = Some((generation, alive));
            return Ok(());
        }
        let plan = self.plan(image, Goal::Repair, None).await;
        let mut moves = requests(image, plan.moves);
        let awaited = self.down_brokers.postpone(image, &mut moves, Instant::now());
        if moves.is_empty() {
            for node in awaited.iter().filter(|_| !is_unchanged) {
                info!("the lost replicas of node {node} wait for it to start");
            }
            for blocker in plan.blockers.iter().take(3).filter(|_| !is_unchanged) {
                warn!(group = blocker.group, "a lost replica cannot be replaced now: {}", blocker.reason);
            }
            self.sound = Some((generation, alive));
            self.repair_retry = Some(Instant::now() + REPORT_MAX_AGE);
        }
        let (slots, is_urgent) = (self.move_slots(image), self.urgency(image));
        moves.sort_by_cached_key(|request| !is_urgent(request.group));
        let urgent = moves.partition_point(|request| is_urgent(request.group));
        self.start(moves, slots.repairs.max(slots.urgent.min(urgent))).await
    }

    async fn advance_operation(
        &mut self,
        image: &MetadataImage,
        operation: &Operation,
    ) -> Result<(), ProposalError> {
        match &operation.kind {
            OperationKind::RemoveNode { node, force: false } => {
                self.remove_node(image, operation, *node).await
            }
            OperationKind::RemoveNode { node, force: true } => {
                let open = image.lost_groups().any(|group| !has_lost_all_replicas(image, group));
                if open || image.moves().next().is_some() {
                    return Ok(());
                }
                info!(node, "node removed and its replicas rebuilt");
                self.finish(operation, OperationResult::Done).await
            }
            OperationKind::Rebalance { leaders_only, .. } => {
                self.rebalance(image, operation, Goal::Rebalance { leaders_only: *leaders_only }).await
            }
            OperationKind::MoveReplicas { group, replicas, .. } => match move_result(image, *group, replicas)
            {
                Some(result) => self.finish(operation, result).await,
                None => Ok(()),
            },
        }
    }

    fn forget_operation(&mut self) {
        // The next operation must not plan from loads that are older than its dry run.
        self.reports = None;
        (self.settled, self.reports_awaited_since, self.plans) = (None, None, 0);
        self.pending_moves.clear();
    }

    async fn remove_node(
        &mut self,
        image: &MetadataImage,
        operation: &Operation,
        node: BrokerId,
    ) -> Result<(), ProposalError> {
        if !image.registered(node) {
            return self.finish(operation, OperationResult::Done).await;
        }
        if image.replicas_on(node).next().is_some() {
            let plan = self.plan(image, Goal::RemoveNode(node), None).await;
            let mut moves = requests(image, plan.moves);
            self.down_brokers.postpone(image, &mut moves, Instant::now());
            let room = self.move_slots(image).others;
            return self.start_for(operation, moves, room).await;
        }
        let members = self.groups.get(METADATA_GROUP).map_or_default(|g| g.members());
        if members.voters().iter().any(|v| v.broker() == node) {
            // The mover first takes the node out of the voters, so that the quorum never counts on a node that is
            // gone.
            return Ok(());
        }
        self.metadata.propose(Command::RemoveBroker { id: node }, PROPOSAL_TIMEOUT).await?;
        info!(node, "node removed: it holds no more replicas");
        self.finish(operation, OperationResult::Done).await
    }

    fn note_joined_brokers(&mut self, image: &MetadataImage) {
        let seen = |b: &Broker| BrokerObservation {
            id: b.id,
            incarnation: b.incarnation,
            is_empty: image.load(b.id).replicas == 0,
        };
        let brokers: Vec<BrokerObservation> = image.brokers().values().map(seen).collect();
        self.joined_brokers.note(&brokers, image.running_operation().is_some());
        self.joined_brokers.note_progress(newest_automatic_rebalance(image), Instant::now());
    }

    /// Starts a rebalance if a broker has joined and waits for its share, or if a removal has superseded that rebalance.
    async fn rebalance_for_new_broker(
        &mut self,
        image: &MetadataImage,
        generation: u64,
    ) -> Result<(), ProposalError> {
        if !self.config.get().upkeep.auto_rebalance || image.partition_count() == 0 {
            return Ok(());
        }
        let newcomer = image.brokers().values().find(|b| {
            // A broker that a repair has emptied gets its share back only once it is stable.
            let is_repaired =
                image.repair_phase(b.id).is_some() && self.config.get().get(&settings::AUTO_REPAIR);
            let is_new = self.joined_brokers.waits(b.id, b.incarnation) && !is_repaired;
            is_new && b.incarnation > FIRST_INCARNATION && !b.draining && self.liveness.is_alive(b.id)
        });
        let newcomer = newcomer.filter(|b| self.follows_the_metadata(b.id));
        let superseded = image.superseded_rebalance().filter(|rebalance| self.resumed != Some(rebalance.id));
        let interrupted = superseded.and_then(|rebalance| rebalance.kind.joined_node());
        let Some(node) = newcomer.map(|b| b.id).or(interrupted) else { return Ok(()) };
        let alive = self.alive(image);
        let kind = OperationKind::automatic_rebalance(node);
        let plan = self.plan(image, Goal::Rebalance { leaders_only: false }, Some(&kind)).await;
        if self.metadata.generation() != generation {
            return Ok(());
        }
        if !plan.moves.is_empty() {
            info!(moves = plan.moves.len(), bytes = plan.bytes(), "rebalancing: node {node} joined");
            let partitions = plan.moves.len() as u64;
            let command = Command::StartOperation { kind, now_ms: now_ms(), partitions, by_operator: false };
            self.metadata.propose(command, PROPOSAL_TIMEOUT).await?;
        }
        self.resumed = superseded.map(|rebalance| rebalance.id).or(self.resumed);
        if let Some(newcomer) = newcomer {
            self.joined_brokers.mark_balanced(newcomer.id, newcomer.incarnation, &alive);
        }
        Ok(())
    }

    /// Whether the broker receives the metadata and keeps up, so that it can be assigned replicas.
    fn follows_the_metadata(&self, broker: BrokerId) -> bool {
        let Some(group) = self.groups.get(METADATA_GROUP) else { return false };
        let voters = self.voters.select(&self.metadata.image(), &self.liveness, &group.members().voters());
        let should_vote = voters.iter().any(|voter| voter.broker() == broker);
        broker == self.caller.me()
            || group.replication().is_some_and(|known| keeps_up(&known, broker, should_vote))
    }

    /// Returns how many moves may be started now.
    fn move_slots(&self, image: &MetadataImage) -> MoveSlots {
        let can_advance = |partition: &Partition| {
            let takes_records = |r: &Replica| {
                let has_room = self.liveness.room(r.broker) != DiskSpaceLevel::Full;
                self.liveness.is_alive(r.broker) && has_room && !image.is_lost(r)
            };
            self.liveness.leadership(partition.group).is_some() && newcomers(partition).all(takes_records)
        };
        let limit = self.config.get().get(&settings::MAX_CONCURRENT_MOVES);
        MoveSlots::beside(image, limit, can_advance, self.urgency(image))
    }

    /// Returns a check of whether a partition rejects writes until it gets another replica.
    fn urgency<'a>(&self, image: &'a MetadataImage) -> impl Fn(GroupId) -> bool + use<'a> {
        let (defaults, liveness) = (self.config.topic_defaults().at(image, None), self.liveness.clone());
        move |group| rejects_writes(image, &defaults, group, liveness.leadership(group))
    }

    /// Starts as many moves as there are free slots.
    async fn start(&self, moves: Vec<MoveRequest>, room: usize) -> Result<(), ProposalError> {
        let moves: Vec<MoveRequest> = moves
            .into_iter()
            // A move that only reorders the replicas completes at once and needs no slot.
            .scan(room, |room, m| {
                let fits = is_reordering(&m) || *room > 0;
                *room = room.saturating_sub(usize::from(!is_reordering(&m)));
                fits.then_some(m)
            })
            .collect();
        if moves.is_empty() {
            return Ok(());
        }
        self.metadata.propose(Command::MoveReplicas { moves }, PROPOSAL_TIMEOUT).await.map(drop)
    }

    /// Starts moves of an operation, which may have been cancelled while they were planned.
    ///
    /// The node that cancels an operation reverts the moves that precede the cancellation in the log. The controller
    /// reverts those that follow it.
    async fn start_for(
        &self,
        operation: &Operation,
        moves: Vec<MoveRequest>,
        room: usize,
    ) -> Result<(), ProposalError> {
        let state = || self.metadata.image().operation(operation.id).map(|now| now.state.clone());
        if moves.is_empty() || state() != Some(OperationState::Running) {
            return Ok(());
        }
        let groups = moves.iter().map(|m| m.group).collect();
        self.start(moves, room).await?;
        if state() == Some(OperationState::Cancelled) {
            self.metadata
                .propose(Command::CancelMoves { groups, by_operator: false }, PROPOSAL_TIMEOUT)
                .await?;
        }
        Ok(())
    }

    async fn finish(&mut self, operation: &Operation, result: OperationResult) -> Result<(), ProposalError> {
        self.forget_operation();
        let command = Command::FinishOperation { id: operation.id, result, now_ms: now_ms() };
        self.metadata.propose(command, PROPOSAL_TIMEOUT).await.map(drop)
    }

    async fn plan(&mut self, image: &MetadataImage, goal: Goal, rebalance: Option<&OperationKind>) -> Plan {
        self.refresh_reports(image).await;
        let none = Reports::default();
        let reports = self.reports.as_ref().map_or(&none, |(_, reports)| reports);
        plan(image, condition(&self.liveness), goal, rebalance, reports)
    }

    async fn refresh_reports(&mut self, image: &MetadataImage) {
        let stale = self.reports.as_ref().is_none_or(|(at, _)| at.elapsed() > REPORT_MAX_AGE);
        if stale {
            let Self { groups, loads, caller, liveness, .. } = self;
            let reports = reports::collect(groups, loads, caller, image, liveness).await;
            self.reports = Some((Instant::now(), reports));
        }
    }

    fn alive(&self, image: &MetadataImage) -> BTreeSet<BrokerId> {
        image.brokers().keys().copied().filter(|b| self.liveness.is_alive(*b)).collect()
    }
}

/// Whether all replicas of the group are lost, so that it cannot be repaired.
fn has_lost_all_replicas(image: &MetadataImage, group: GroupId) -> bool {
    image.partition(group).is_some_and(|(_, _, p)| p.target().iter().all(|r| image.is_lost(r)))
}

fn is_reordering(request: &MoveRequest) -> bool {
    let keeps = |r: &Replica| request.replicas.contains(&r.broker) && !request.renew.contains(&r.broker);
    request.from.as_ref().is_some_and(|from| from.len() == request.replicas.len() && from.iter().all(keeps))
}

fn newest_automatic_rebalance(image: &MetadataImage) -> Option<u64> {
    image
        .operations()
        .rev()
        .find(|operation| operation.kind.joined_node().is_some())
        .map(|operation| operation.id)
}

/// Whether a partition was given other replicas after its move had been planned.
fn is_stale_move(e: &ProposalError) -> bool {
    matches!(e, ProposalError::Refused(MetadataError::StaleMove { .. }))
}

/// Returns the result of a partition's move; `None` while it is in progress.
fn move_result(image: &MetadataImage, group: GroupId, wanted: &[BrokerId]) -> Option<OperationResult> {
    let failed =
        |reason: &str| Some(OperationResult::Failed { reason: FailureReason::Other(reason.to_owned()) });
    let Some((_, _, partition)) = image.partition(group) else {
        return failed("the partition was deleted");
    };
    if !partition.target().iter().map(|r| &r.broker).eq(wanted) {
        return failed(
            "the partition was reassigned in the meantime; move it again if that was not intended",
        );
    }
    partition.moving.is_none().then_some(OperationResult::Done)
}

/// Whether a follower has nearly all of the log, and votes if it should.
fn keeps_up(replication: &Replication, broker: BrokerId, should_vote: bool) -> bool {
    let last = replication.last.unwrap_or(0);
    replication.followers.iter().any(|follower| {
        follower.node.broker() == broker
            && (follower.votes || !should_vote)
            && follower.matched.is_some_and(|matched| matched + 16 >= last)
    })
}

#[cfg(test)]
mod tests {
    use chronik_raft::{Progress, RaftNodeId};

    use super::*;

    /// What the leader, node 1, knows of `voters` nodes that vote, itself among them, and of one more that does not.
    fn with_a_learner(voters: i32, matched: u64) -> Replication {
        let follower = |id, votes, matched| Progress {
            node: RaftNodeId::new(id, 1),
            votes,
            matched: Some(matched),
            acked: None,
        };
        let followers = (2..=voters).map(|id| follower(id, true, 100));
        let followers = followers.chain([follower(voters + 1, false, matched)]).collect();
        Replication { last: Some(100), followers, ..Replication::default() }
    }

    #[test]
    fn a_node_that_will_never_vote_gets_its_share_as_well() {
        assert!(!keeps_up(&with_a_learner(3, 100), 4, true), "it is about to vote");
        assert!(keeps_up(&with_a_learner(7, 100), 8, false));
        assert!(!keeps_up(&with_a_learner(7, 50), 8, false), "it lacks too much");
        assert!(keeps_up(&with_a_learner(3, 100), 3, true));
    }
}
