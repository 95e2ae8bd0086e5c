//! Leadership transfers. Where this node is a non-preferred leader, it transfers leadership back once the
//! preferred leader has been up for a while. While this node is drained or [demoted](crate::demotion), its disk
//! is nearly full, its segment volume is unreadable, or its `wal` port is cut off, it transfers all its leaderships,
//! the metadata group last.
//!
//! Must never: touch a partition that is being moved, or leave one without a leader (see [`Group::hand_over`]).
//!
//! [`Group::hand_over`]: chronik_raft::Group::hand_over

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::debug;

use super::MetadataLog;
use super::live_config::LiveConfig;
use super::transfer_pace::TransferPace;
use super::view::raft_id;
use chronik_metadata::{BrokerId, MetadataImage, OperationKind, Partition, Topic, brokers_of};
use chronik_planner::{Handover, Leadership, leadership_moves};
use chronik_raft::liveness::{Impairment, Liveness};
use chronik_raft::{Group, GroupId, Groups, METADATA_GROUP, RaftNodeId};
use chronik_wal::DiskSpaceLevel;

const TICK_INTERVAL: Duration = Duration::from_secs(1);
/// How many leaderships of busy partitions are handed back in one tick. While one changes hands, the partition takes no
/// writes for a moment.
const MAX_BUSY_PER_TICK: usize = 16;
/// The additional limit for quiesced partitions. It is more than the pace lets begin in one tick.
const MAX_QUIESCED_PER_TICK: usize = 128;
/// How many leaderships a node that should not lead transfers in one tick. The next tick follows at once.
const MAX_DRAINED_PER_TICK: usize = 64;

/// The liveness generation, and the brokers that can take their leaderships back.
type Situation = (u64, Vec<BrokerId>);

/// Hands the leaderships of this node to the brokers that should have them.
pub struct Leaders {
    metadata: MetadataLog,
    groups: Groups,
    liveness: Liveness,
    /// Says whether leaderships are handed back without a rebalance, and when.
    config: Arc<LiveConfig>,
    /// The image and the situation in which this node led no partition that prefers one of the situation's brokers.
    at_rest: Option<(Arc<MetadataImage>, Situation)>,
    /// The quiesced group whose return has begun last. The next tick continues after it, so that transfers which keep
    /// failing do not hold back the others.
    last_returned: GroupId,
    /// The moving partitions that this node has handed to a replica that leaves them. That replica returns the leadership
    /// before the move's last step, which would never be taken if it got the leadership again.
    handed_to_leaving: Mutex<BTreeSet<GroupId>>,
}

impl Leaders {
    /// Creates the task's state.
    pub fn new(metadata: MetadataLog, groups: Groups, liveness: Liveness, config: Arc<LiveConfig>) -> Self {
        Self {
            metadata,
            groups,
            liveness,
            config,
            at_rest: None,
            last_returned: METADATA_GROUP,
            handed_to_leaving: Mutex::default(),
        }
    }

    /// Transfers some of the leaderships that this node should not have. Returns the time from this tick to the next.
    pub async fn tick(&mut self) -> Duration {
        let at_rest = self.at_rest.take();
        // A transfer needs the disk. A stalled node steps down instead, unless the others are stalled too.
        if self.liveness.impairment(self.liveness.me()).is_some_and(Impairment::is_stall) {
            return TICK_INTERVAL;
        }
        // The stop makes its own transfers.
        if self.liveness.is_stopping(self.liveness.me()) {
            return TICK_INTERVAL;
        }
        let generation = self.liveness.generation();
        let image = self.metadata.image();
        self.reconnect_metadata(&image).await;
        if !may_lead(&image, &self.liveness, self.liveness.me()) && !self.is_merely_slow(&image) {
            return if self.drain_leaderships(&image).await { Duration::ZERO } else { TICK_INTERVAL };
        }
        let rebalancing =
            image.running_operation().is_some_and(|op| matches!(op.kind, OperationKind::Rebalance { .. }));
        let upkeep = self.config.get().upkeep.clone();
        let automatic = upkeep.auto_leader_rebalance.then_some(upkeep.leader_rebalance_after);
        let settled = if rebalancing { Some(Duration::ZERO) } else { automatic };
        let Some(settled) = settled else { return TICK_INTERVAL };
        let up_for = self.up_for(&image, settled);
        let situation = (generation, up_for.keys().copied().collect::<Vec<_>>());
        let earlier = at_rest.filter(|(_, earlier)| *earlier == situation);
        let topics = match earlier.and_then(|(earlier, _)| image.topics_changed_since(&earlier)) {
            Some(changed) => changed.iter().filter_map(|id| image.topic_by_id(id)).collect(),
            None => image.topics().collect(),
        };
        let non_preferred_leaders = self.non_preferred_leaders(topics, &up_for);
        if non_preferred_leaders.is_empty() {
            self.at_rest = Some((image, situation));
        } else {
            self.restore(&image, &non_preferred_leaders, &up_for, settled).await;
        }
        TICK_INTERVAL
    }

    /// Whether this node's only fault is a slow disk. It then gets no leaderships, but keeps its own until it is demoted.
    fn is_merely_slow(&self, image: &MetadataImage) -> bool {
        let (liveness, me) = (&self.liveness, self.liveness.me());
        liveness.impairment(me) == Some(Impairment::DiskSlow)
            && liveness.is_connected(me)
            && liveness.room(me) == DiskSpaceLevel::Ample
            && !(liveness.is_demoted(me) || liveness.is_unresponsive(me) || is_drained(image, me))
    }

    /// Hands over what this node leads although it should not, where a more suitable broker is in the ISR. Returns
    /// whether anything was handed over; there may then be more.
    async fn drain_leaderships(&self, image: &MetadataImage) -> bool {
        let led = self.groups.all().into_iter().filter(|g| g.leads().is_some());
        let (metadata, partitions): (Vec<_>, Vec<_>) = led.partition(|g| g.id() == METADATA_GROUP);
        let own = suitability(image, &self.liveness, self.liveness.me());
        let pace = if own == Suitability::Drained { TransferPace::PLANNED } else { TransferPace::URGENT };
        let moving = |id: GroupId| image.partition(id).map(|(.., it)| it).filter(|it| it.moving.is_some());
        self.handed_to_leaving.lock().retain(|id| moving(*id).is_some());
        for groups in [partitions, metadata] {
            let transfers = groups.into_iter().filter_map(|group| {
                let mut transfer_targets = transfer_targets(&group, image, &self.liveness);
                transfer_targets.retain(|target| suitability(image, &self.liveness, target.broker()) > own);
                if group.id() == METADATA_GROUP && !self.misses_nodes(self.liveness.me()) {
                    transfer_targets.retain(|target| !self.misses_nodes(target.broker()));
                }
                let staying = moving(group.id()).map(|partition| brokers_of(partition.target()));
                let is_leaving =
                    |id: &RaftNodeId| staying.as_ref().is_some_and(|all| !all.contains(&id.broker()));
                if self.handed_to_leaving.lock().contains(&group.id()) {
                    transfer_targets.retain(|target| !is_leaving(target));
                }
                let may_return = transfer_targets.iter().any(is_leaving);
                (!transfer_targets.is_empty()).then_some(async move {
                    let is_handed = group.hand_over(&transfer_targets).await;
                    if is_handed && may_return {
                        self.handed_to_leaving.lock().insert(group.id());
                    }
                    is_handed
                })
            });
            let transfers: Vec<_> = transfers.take(MAX_DRAINED_PER_TICK).collect();
            let handed = pace.run(transfers, None).await;
            if handed.contains(&true) {
                debug!(count = handed.len(), "transferred leaderships: this node should not lead");
                return true;
            }
        }
        false
    }

    /// Hands the metadata group to a voter that reaches all nodes, if this one leads it and does not. A node gets the
    /// metadata only from its leader, so a drained voter is chosen if there is no other.
    async fn reconnect_metadata(&self, image: &MetadataImage) {
        let Some(group) = self.groups.get(METADATA_GROUP).filter(|group| group.leads().is_some()) else {
            return;
        };
        if !self.misses_nodes(self.liveness.me()) {
            return;
        }
        let mut targets = transfer_targets(&group, image, &self.liveness);
        let conditions = self.liveness.conditions();
        let reaches_all = |broker| conditions.get(&broker).is_some_and(|it| it.control_cuts.is_empty());
        targets.retain(|target| reaches_all(target.broker()) && self.liveness.is_fit(target.broker()));
        if !targets.is_empty() {
            group.hand_over(&targets).await;
        }
    }

    /// Whether the broker reports that it is cut off from a node that is alive.
    fn misses_nodes(&self, broker: BrokerId) -> bool {
        let condition = self.liveness.conditions().remove(&broker).unwrap_or_default();
        condition.control_cuts.iter().any(|peer| self.liveness.is_alive(*peer))
    }

    /// The partitions that this node leads in place of their preferred leader, if that is one of these brokers.
    fn non_preferred_leaders(
        &self,
        topics: Vec<&Arc<Topic>>,
        brokers: &BTreeMap<BrokerId, Duration>,
    ) -> Vec<MisplacedLeader> {
        let may_go_back = |partition: &&Partition| {
            partition.moving.is_none()
                && partition.replicas.first().is_some_and(|first| brokers.contains_key(&first.broker))
        };
        let partitions = topics.into_iter().flat_map(|topic| &topic.partitions);
        partitions.filter(may_go_back).filter_map(|partition| self.seen(partition)).collect()
    }

    /// Hands leaderships back to their preferred leaders for one tick, those of busy partitions first.
    async fn restore(
        &mut self,
        image: &MetadataImage,
        non_preferred_leaders: &[MisplacedLeader],
        up_for: &BTreeMap<BrokerId, Duration>,
        settled: Duration,
    ) {
        let [busy, mut quiesced] =
            [(false, MAX_BUSY_PER_TICK), (true, usize::MAX)].map(|(is_quiesced, limit)| {
                let partitions =
                    non_preferred_leaders.iter().filter(|s| s.is_quiesced == is_quiesced).map(|s| {
                        Leadership {
                            group: s.group,
                            leader: Some(s.leader),
                            replicas: &s.replicas,
                            isr: &s.isr,
                        }
                    });
                leadership_moves(partitions, up_for, settled, limit)
            });
        let next = quiesced.partition_point(|handover| handover.group <= self.last_returned);
        quiesced.rotate_left(next);
        quiesced.truncate(MAX_QUIESCED_PER_TICK);
        let transfers: Vec<_> =
            busy.iter().chain(&quiesced).map(|handover| self.hand_back(image, *handover)).collect();
        let pace = TransferPace::of_returns(image.brokers().len());
        let begun = pace.run(transfers, Some(Instant::now() + TICK_INTERVAL)).await.len();
        quiesced.truncate(begun.saturating_sub(busy.len()));
        if let Some(last) = quiesced.last() {
            self.last_returned = last.group;
        }
    }

    /// Returns `None` if the preferred leader cannot take over.
    async fn hand_back(&self, image: &MetadataImage, handover: Handover) -> Option<()> {
        let target = raft_id(image.partition(handover.group)?.2.replica_on(handover.to)?);
        let group = self.groups.get(handover.group).filter(|g| !g.is_damaged(target))?;
        // Once leadership has been offered, this leader takes no more writes: so the other node has to answer
        // first.
        if !group.is_acknowledged_by(target).await {
            return None;
        }
        let gone = group.hand_over(&[target]).await;
        debug!(
            group = handover.group,
            to = handover.to,
            gone,
            "transferred leadership to the preferred leader"
        );
        Some(())
    }

    /// The partition, if this node leads it.
    fn seen(&self, partition: &Partition) -> Option<MisplacedLeader> {
        let group = self.groups.get(partition.group).filter(|group| group.leads().is_some())?;
        let chronik_raft::liveness::Leadership { leader, isr, .. } = self.liveness.leadership(group.id())?;
        let (replicas, is_quiesced) = (brokers_of(&partition.replicas), group.is_quiesced());
        Some(MisplacedLeader { group: group.id(), leader, replicas, isr, is_quiesced })
    }

    /// How long the other brokers that may lead have been up and fit, if that is at least `settled`.
    fn up_for(&self, image: &MetadataImage, settled: Duration) -> BTreeMap<BrokerId, Duration> {
        let staying =
            image.brokers().values().filter(|b| !b.draining && may_lead(image, &self.liveness, b.id));
        let up_for = staying.filter_map(|b| Some((b.id, self.liveness.fit_for(b.id)?)));
        up_for.filter(|(_, up_for)| *up_for >= settled).collect()
    }
}

/// Whether leaderships are kept away from the broker.
pub fn is_drained(image: &MetadataImage, broker: BrokerId) -> bool {
    image.broker(broker).is_some_and(chronik_metadata::Broker::avoids_leadership)
}

/// Whether the broker should lead: it is not drained, demoted or stopping, it is fit, and its disk has space for records.
pub fn may_lead(image: &MetadataImage, liveness: &Liveness, broker: BrokerId) -> bool {
    suitability(image, liveness, broker) == Suitability::Suitable
}

/// How suitable a broker is as a leader, the least suitable first. Clients can still use a drained leader. A
/// demoted broker takes over from a drained one, which is about to stop.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Suitability {
    Impaired,
    Drained,
    Demoted,
    Suitable,
}

fn suitability(image: &MetadataImage, liveness: &Liveness, broker: BrokerId) -> Suitability {
    if liveness.is_stopping(broker)
        || !liveness.is_fit(broker)
        || liveness.room(broker) != DiskSpaceLevel::Ample
    {
        Suitability::Impaired
    } else if is_drained(image, broker) {
        Suitability::Drained
    } else if liveness.is_demoted(broker) {
        Suitability::Demoted
    } else {
        Suitability::Suitable
    }
}

/// Returns the voters that can take over a group that this node leads: those in the ISR that are alive. The preferred
/// leader comes first; voters that should not lead, or have a damaged log, come last.
pub fn transfer_targets(group: &Group, image: &MetadataImage, liveness: &Liveness) -> Vec<RaftNodeId> {
    let isr = liveness.leadership(group.id()).map_or_default(|l| l.isr);
    let preferred = image.partition(group.id()).map_or_default(|(_, _, p)| p.target().to_vec());
    let preferred: Vec<RaftNodeId> = preferred.into_iter().map(raft_id).collect();
    let can_lead = |v: &RaftNodeId| {
        isr.contains(&v.broker())
            && liveness.is_reachable(v.broker())
            && liveness.can_take_over(group, v.broker())
    };
    let mut transfer_targets: Vec<RaftNodeId> =
        group.voters().into_iter().filter(|v| *v != group.me() && can_lead(v)).collect();
    transfer_targets.sort_by_key(|target| {
        let place = preferred.iter().position(|p| p == target).unwrap_or(usize::MAX);
        (group.is_damaged(*target), Reverse(suitability(image, liveness, target.broker())), place)
    });
    transfer_targets
}

/// A partition that is not led by its preferred leader.
struct MisplacedLeader {
    group: GroupId,
    leader: BrokerId,
    replicas: Vec<BrokerId>,
    isr: Vec<BrokerId>,
    is_quiesced: bool,
}
