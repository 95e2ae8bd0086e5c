//! Carries out the moves of the partitions that this node leads, and keeps the membership of the metadata group.
//!
//! Level-triggered: on every tick, each moving partition is compared with its target and advanced by one step
//! ([`chronik_raft::membership`]). A move therefore survives any failure: the next leader resumes from the
//! current state.
//!
//! A replica counts as caught up if it is alive and its [`Lag`] is about that of a round trip and a flush. A
//! move is done when the target replicas are the only voters, and those of the new ones that are alive are in
//! the ISR. Read replicas stay learners, and no move waits for them.
//!
//! Must never: decide where replicas go (that is in the metadata), wait for one group with the others, or act on
//! an outdated target or leadership. Once a move is finished, nothing compares the group's members with the metadata.

mod failures;
mod outages;
mod scheduler;

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use anyhow::anyhow;
use failures::StepFailures;
use outages::Outages;
use parking_lot::Mutex;
use scheduler::{Awaited, Candidate, MoveScheduler};
use tokio::time::Instant;
use tracing::{debug, info, warn};

use super::MetadataLog;
use super::controller::{is_repair, newcomers, rejects_writes};
use super::live_config::LiveConfig;
use super::read_index::ReadIndex;
use super::view::raft_id;
use super::voters::VoterSelector;
use chronik_metadata::{BrokerId, Command, MetadataImage, min_insync_replicas};
use chronik_raft::liveness::Liveness;
use chronik_raft::membership::{Goal, Members, Step, next_step};
use chronik_raft::{ChangeError, Group, GroupId, Groups, Lag, METADATA_GROUP, RaftNodeId, Replication};

/// How often the groups are checked.
pub const TICK_INTERVAL: Duration = Duration::from_millis(100);
/// The lag of a replica that has caught up, besides its node's latency.
const MAX_LAG: Duration = Duration::from_millis(500);
/// A step that takes longer is abandoned; the next tick sees its result.
const STEP_TIMEOUT: Duration = Duration::from_secs(10);

/// Brings the members of the groups that this node leads to where the metadata wants them.
pub struct Mover {
    metadata: MetadataLog,
    read_index: Arc<ReadIndex>,
    groups: Groups,
    liveness: Liveness,
    config: Arc<LiveConfig>,
    voters: VoterSelector,
    /// Chooses the moves to work on.
    scheduler: Mutex<MoveScheduler>,
    outages: Mutex<Outages>,
    failures: Mutex<StepFailures>,
    /// The groups for which a step is in progress.
    busy: Mutex<HashSet<GroupId>>,
    catch_ups: Mutex<HashMap<GroupId, HashMap<RaftNodeId, CatchUp>>>,
}

/// The progress of a follower.
#[derive(Default)]
struct CatchUp {
    lag: Lag,
    /// Until when it counts as caught up. The followers' rounds end at different ticks.
    until: Option<Instant>,
}

/// The members that a group should have, and the command to propose once it has them.
struct Destination {
    voters: Vec<RaftNodeId>,
    learners: BTreeSet<RaftNodeId>,
    min_in_sync: usize,
    /// The brokers that get a new replica.
    newcomers: Vec<BrokerId>,
    finish: Option<Command>,
}

impl Mover {
    /// Creates a mover with no active moves.
    pub fn new(
        metadata: MetadataLog,
        read_index: Arc<ReadIndex>,
        groups: Groups,
        liveness: Liveness,
        config: Arc<LiveConfig>,
        voters: VoterSelector,
    ) -> Arc<Self> {
        let (scheduler, busy, catch_ups) = (Mutex::default(), Mutex::default(), Mutex::default());
        Arc::new(Self {
            metadata,
            read_index,
            groups,
            liveness,
            config,
            voters,
            scheduler,
            outages: Mutex::default(),
            failures: Mutex::default(),
            busy,
            catch_ups,
        })
    }

    /// Begins the next step of each move that can continue. Returns an error while the last step of one has failed.
    pub fn tick(self: &Arc<Self>) -> anyhow::Result<()> {
        let image = self.metadata.image();
        let led = |group: &GroupId| self.groups.get(*group).is_some_and(|g| g.leads().is_some());
        let moves: Vec<GroupId> = image.moves().filter(led).collect();
        let urgent = self.unthrottle_urgent(&image, &moves);
        let candidate = |group| {
            let repairs = image.partition(group).is_some_and(|(_, _, p)| is_repair(&image, p));
            Candidate { group, repairs, is_urgent: urgent.contains(&group) }
        };
        let mut active = self.scheduler.lock().choose(moves.into_iter().map(candidate));
        active.extend(Some(METADATA_GROUP).filter(led));
        self.catch_ups.lock().retain(|group, _| active.contains(group));
        for group in &active {
            self.advance(&image, *group);
        }
        let Some((group, error)) = self.failures.lock().first_among(&active) else { return Ok(()) };
        Err(match image.partition(group) {
            Some((topic, index, _)) => anyhow!("cannot move {}-{index}: {error}", topic.name),
            None => anyhow!("cannot change the members of the metadata group: {error}"),
        })
    }

    /// Exempts from the throttle the copies that writes wait for. Returns the partitions that reject writes.
    fn unthrottle_urgent(&self, image: &MetadataImage, moves: &[GroupId]) -> BTreeSet<GroupId> {
        let defaults = self.config.topic_defaults().at(image, None);
        let is_blocked =
            |group: &GroupId| rejects_writes(image, &defaults, *group, self.liveness.leadership(*group));
        let urgent = self.outages.lock().update(moves.iter().copied().filter(is_blocked), Instant::now());
        let copies =
            moves.iter().filter_map(|group| image.partition(*group)).flat_map(|(_, _, partition)| {
                let (group, is_urgent) = (partition.group, urgent.contains(&partition.group));
                // A learner's acknowledgement is needed from the moment that its promotion is appended.
                let voters = self.groups.get(group).map_or_default(|it| it.members().voters());
                let added = newcomers(partition).map(|replica| raft_id(*replica));
                added.filter(move |id| is_urgent || voters.contains(id)).map(move |id| (group, id))
            });
        self.groups.set_unthrottled(copies.collect());
        urgent
    }

    fn advance(self: &Arc<Self>, image: &MetadataImage, id: GroupId) {
        let Some(group) = self.groups.get(id) else { return };
        let Some(replication) = group.replication() else { return };
        let caught_up = self.caught_up(id, &replication);
        let plan = match id {
            METADATA_GROUP => Some(self.metadata_plan(image, &group)),
            _ => self.partition_plan(image, id),
        };
        let Some(plan) = plan else { return };
        let goal = Goal { voters: &plan.voters, learners: &plan.learners, min_in_sync: plan.min_in_sync };
        let members = group.members();
        let step = next_step(group.me(), &members, &goal, |id| caught_up.contains(&id));
        if let Step::Await(behind) = &step {
            let awaited = self.awaited(behind, &replication);
            self.scheduler.lock().waits(id, awaited, Instant::now());
            self.failures.lock().clear(id);
            return;
        }
        self.scheduler.lock().resume(id);
        if step == Step::Done && (plan.finish.is_none() || !self.have_arrived(id, &plan.newcomers)) {
            self.failures.lock().clear(id);
            return;
        }
        if !self.busy.lock().insert(id) {
            return;
        }
        let this = self.clone();
        tokio::spawn(async move {
            let _essential = chronik_util::panics::Essential("step of a replica move");
            if id == METADATA_GROUP || this.is_current(&group, &step, &plan, &members).await {
                let taken =
                    tokio::time::timeout(STEP_TIMEOUT, this.take(&group, step.clone(), plan.finish)).await;
                let error = match taken {
                    Ok(result) => result.err().map(|e| format!("move step failed: {}", e.why)),
                    Err(_) => Some("move step timed out".to_owned()),
                };
                this.note_outcome(id, &step, error);
            } else {
                debug!(group = id, ?step, "postponed a move step that may be outdated");
            }
            this.busy.lock().remove(&id);
        });
    }

    fn note_outcome(&self, group: GroupId, step: &Step, error: Option<String>) {
        let Some(error) = error else {
            debug!(group, ?step, "completed a move step");
            return self.failures.lock().clear(group);
        };
        if self.failures.lock().fail(group, &error) {
            warn!(group, ?step, "{error}; retrying");
        }
    }

    /// Confirms what a partition's step was chosen from. The metadata rejects the end of a move to an old target,
    /// but accepts it from a deposed leader. The group rejects a deposed leader's changes, but accepts any target.
    async fn is_current(
        &self,
        group: &Arc<Group>,
        step: &Step,
        plan: &Destination,
        members: &Members,
    ) -> bool {
        if *step == Step::Done {
            let Some(term) = group.leads_a_majority().await else { return false };
            // Until an entry of this term is committed, an earlier leader's change can still take effect.
            return group.applied().is_some_and(|(applied_term, _)| applied_term == term)
                && group.members() == *members;
        }
        self.read_index.clone().confirm().await
            && self
                .partition_plan(&self.metadata.image(), group.id())
                .is_some_and(|now| now.voters == plan.voters && now.learners == plan.learners)
    }

    async fn take(&self, group: &Arc<Group>, step: Step, finish: Option<Command>) -> Result<(), ChangeError> {
        match step {
            Step::AddLearners(ids) => group.add_learners(&ids).await,
            Step::ChangeVoters(ids) => {
                let changed = group.change_voters(&ids).await;
                self.liveness.voters_changed(group.id());
                changed
            }
            Step::DropLearners(ids) => group.drop_learners(&ids).await,
            Step::HandOver(transfer_targets) => {
                info!(group = group.id(), to = %transfer_targets[0], "transferring leadership before leaving the group");
                if group.hand_over(&transfer_targets).await {
                    return Ok(());
                }
                Err(ChangeError {
                    group: group.id(),
                    why: "no remaining replica takes over the leadership".into(),
                })
            }
            Step::Done => {
                let Some(command) = finish else { return Ok(()) };
                let done = self.metadata.propose(command, STEP_TIMEOUT).await;
                done.map(drop).map_err(|e| ChangeError { group: group.id(), why: e.to_string() })
            }
            Step::Await(_) => Ok(()),
        }
    }

    fn awaited(&self, behind: &BTreeSet<RaftNodeId>, replication: &Replication) -> Awaited {
        let followers = replication.followers.iter().filter(|f| behind.contains(&f.node));
        let matched = followers.map(|f| f.matched.unwrap_or(0)).fold(0, u64::saturating_add);
        Awaited { matched, alive: behind.iter().all(|id| self.liveness.is_alive(id.broker())) }
    }

    fn caught_up(&self, group: GroupId, replication: &Replication) -> Vec<RaftNodeId> {
        let (mut catch_ups, now) = (self.catch_ups.lock(), Instant::now());
        let known = catch_ups.entry(group).or_default();
        let caught_up = replication.followers.iter().filter(|follower| {
            let (CatchUp { lag, until }, broker) =
                (known.entry(follower.node).or_default(), follower.node.broker());
            let max_lag = MAX_LAG + self.liveness.latency(broker) * 3;
            if let Some(lag) = lag.observe(follower.matched, replication.last, now) {
                *until = (lag <= max_lag).then(|| now + lag);
            }
            *until >= Some(now) && self.liveness.is_reachable(broker)
        });
        caught_up.map(|follower| follower.node).collect()
    }

    /// Whether all live new replicas are in the ISR, so that they can be relied on once the move is reported
    /// as done.
    fn have_arrived(&self, id: GroupId, newcomers: &[BrokerId]) -> bool {
        let isr = self.liveness.leadership(id).map_or_default(|l| l.isr);
        newcomers.iter().all(|b| isr.contains(b) || !self.liveness.is_alive(*b))
    }

    fn partition_plan(&self, image: &MetadataImage, group: GroupId) -> Option<Destination> {
        let (topic, _, partition) = image.partition(group)?;
        let target = partition.moving.as_ref()?.target.clone();
        let min_in_sync = min_insync_replicas(topic, partition, &self.config.topic_defaults().at(image, None))
            .unsigned_abs() as usize;
        Some(Destination {
            voters: target.iter().copied().map(raft_id).collect(),
            learners: partition.read_replicas.iter().copied().map(raft_id).collect(),
            min_in_sync: min_in_sync.min(partition.replicas.len()),
            newcomers: newcomers(partition).map(|r| r.broker).collect(),
            finish: Some(Command::FinishMove {
                group,
                target,
                read_replicas: partition.read_replicas.clone(),
            }),
        })
    }

    /// Returns the members that the metadata group should have. Every registered broker receives the metadata.
    fn metadata_plan(&self, image: &MetadataImage, group: &Group) -> Destination {
        let voters = self.voters.select(image, &self.liveness, &group.members().voters());
        let all = image.brokers().values().map(|broker| raft_id(broker.metadata_replica()));
        let learners = all.filter(|id| !voters.contains(id)).collect();
        Destination { voters, learners, min_in_sync: 1, newcomers: Vec::new(), finish: None }
    }
}
