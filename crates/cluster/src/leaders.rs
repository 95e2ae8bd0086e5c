//! Hands leaderships over. What this node leads in place of the preferred leader goes back once that broker has been
//! up for a while. And while this node is drained, or its disk nearly full, it hands over everything that it leads,
//! the metadata group last.
//!
//! Must never: touch a partition that is being moved, or leave one without a leader (see [`Group::hand_over`]).
//!
//! [`Group::hand_over`]: chronik_raft::Group::hand_over

use std::collections::BTreeMap;
use std::time::Duration;

use tokio_util::sync::CancellationToken;
use tracing::debug;

use super::MetadataLog;
use super::view::raft_id;
use chronik_metadata::{BrokerId, MetadataImage, OperationKind, Partition, brokers_of};
use chronik_planner::{Leadership, leadership_moves};
use chronik_raft::liveness::Liveness;
use chronik_raft::{Group, GroupId, Groups, METADATA_GROUP, RaftNodeId};
use chronik_wal::Room;

const LOOK: Duration = Duration::from_secs(1);
/// How many leaderships are handed back at a time. While one changes hands, the partition takes no writes for a
/// moment.
const MAX_AT_ONCE: usize = 16;
/// How many are handed back besides in partitions that sleep, where nobody notices.
const MAX_SLEEPERS_AT_ONCE: usize = 256;
/// How many leaderships a drained node hands over at a time. These are more, because somebody waits to stop the node.
const MAX_RELIEVED: usize = 64;

/// Hands the leaderships of this node to the brokers that should have them.
pub struct Leaders {
    /// The cluster's metadata.
    pub metadata: MetadataLog,
    /// The groups of this node.
    pub groups: Groups,
    /// Which brokers are alive, and what they lead.
    pub liveness: Liveness,
    /// How long the preferred leader must have been up; `None`: only a rebalance hands leaderships back.
    pub settled: Option<Duration>,
}

impl Leaders {
    /// Runs until `stop`.
    pub async fn run(self, stop: CancellationToken) {
        let mut tick = tokio::time::interval(LOOK);
        tick.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        // The generations of metadata and liveness in which this node was found to stand in for none of these brokers.
        let mut at_rest = None;
        loop {
            tokio::select! {
                () = stop.cancelled() => return,
                _ = tick.tick() => {}
            }
            let generations = (self.metadata.generation(), self.liveness.generation());
            let image = self.metadata.image();
            if !may_lead(&image, &self.liveness, self.liveness.me()) {
                if self.relieve(&image).await {
                    tick.reset_immediately();
                }
                continue;
            }
            let rebalancing = image
                .running_operation()
                .is_some_and(|op| matches!(op.kind, OperationKind::Rebalance { .. }));
            let settled = if rebalancing { Some(Duration::ZERO) } else { self.settled };
            let Some(settled) = settled else { continue };
            let up_for = self.up_for(&image, settled);
            let situation = Some((generations, up_for.keys().copied().collect::<Vec<_>>()));
            if at_rest != situation {
                let stand_ins = self.stand_ins(&image, &up_for);
                at_rest = situation.filter(|_| stand_ins.is_empty());
                self.restore(&image, &stand_ins, &up_for, settled).await;
            }
        }
    }

    /// Hands over what this node leads although it should not, where a broker that may lead is in the ISR. Returns
    /// whether anything was handed over; there may then be more.
    async fn relieve(&self, image: &MetadataImage) -> bool {
        let led = self.groups.all().into_iter().filter(|g| g.leads().is_some());
        let (metadata, partitions): (Vec<_>, Vec<_>) = led.partition(|g| g.id() == METADATA_GROUP);
        for groups in [partitions, metadata] {
            let relief = groups.into_iter().filter_map(|group| {
                let mut heirs = heirs(&group, image, &self.liveness);
                heirs.retain(|heir| may_lead(image, &self.liveness, heir.broker()));
                (!heirs.is_empty()).then_some(async move { group.hand_over(&heirs).await })
            });
            let handed = futures::future::join_all(relief.take(MAX_RELIEVED)).await;
            if handed.contains(&true) {
                debug!(
                    count = handed.len(),
                    "handed leaderships over: this node is drained, or its disk nearly full"
                );
                return true;
            }
        }
        false
    }

    /// The partitions that this node leads in place of their preferred leader, if that is one of these brokers.
    fn stand_ins(&self, image: &MetadataImage, brokers: &BTreeMap<BrokerId, Duration>) -> Vec<Seen> {
        let may_go_back = |partition: &&Partition| {
            partition.moving.is_none()
                && partition.replicas.first().is_some_and(|first| brokers.contains_key(&first.broker))
        };
        let partitions = image.topics().flat_map(|topic| &topic.partitions);
        partitions.filter(may_go_back).filter_map(|partition| self.seen(partition)).collect()
    }

    async fn restore(
        &self,
        image: &MetadataImage,
        stand_ins: &[Seen],
        up_for: &BTreeMap<BrokerId, Duration>,
        settled: Duration,
    ) {
        let moves = [(false, MAX_AT_ONCE), (true, MAX_SLEEPERS_AT_ONCE)].map(|(is_asleep, limit)| {
            let partitions = stand_ins.iter().filter(|s| s.is_asleep == is_asleep).map(|s| Leadership {
                group: s.group,
                leader: Some(s.leader),
                replicas: &s.replicas,
                isr: &s.isr,
            });
            leadership_moves(partitions, up_for, settled, limit)
        });
        let handing = moves.into_iter().flatten().map(|handover| async move {
            let replica = image.partition(handover.group)?.2.replica_on(handover.to)?;
            let group = self.groups.get(handover.group).filter(|g| !g.is_damaged(raft_id(replica)))?;
            // Once leadership has been offered, this leader takes no more writes: so the other node has to answer
            // first.
            if !group.is_answered_by(raft_id(replica)).await {
                return None;
            }
            let gone = group.hand_over(&[raft_id(replica)]).await;
            debug!(
                group = handover.group,
                to = handover.to,
                gone,
                "handed leadership to the preferred leader"
            );
            Some(())
        });
        futures::future::join_all(handing).await;
    }

    /// The partition, if this node leads it.
    fn seen(&self, partition: &Partition) -> Option<Seen> {
        let group = self.groups.get(partition.group).filter(|group| group.leads().is_some())?;
        let chronik_raft::liveness::Leadership { leader, isr, .. } = self.liveness.leadership(group.id())?;
        let (replicas, is_asleep) = (brokers_of(&partition.replicas), group.is_asleep());
        Some(Seen { group: group.id(), leader, replicas, isr, is_asleep })
    }

    /// How long the other brokers that may lead have been up, if that is at least `settled`.
    fn up_for(&self, image: &MetadataImage, settled: Duration) -> BTreeMap<BrokerId, Duration> {
        let staying =
            image.brokers().values().filter(|b| !b.draining && may_lead(image, &self.liveness, b.id));
        let up_for = staying.filter_map(|b| Some((b.id, self.liveness.alive_for(b.id)?)));
        up_for.filter(|(_, up_for)| *up_for >= settled).collect()
    }
}

/// Whether leaderships are kept away from the broker.
pub fn is_drained(image: &MetadataImage, broker: BrokerId) -> bool {
    image.broker(broker).is_some_and(|b| b.drained)
}

/// Whether the broker should lead: it is not drained, and its disk has room for records.
pub fn may_lead(image: &MetadataImage, liveness: &Liveness, broker: BrokerId) -> bool {
    !is_drained(image, broker) && liveness.room(broker) == Room::Ample
}

/// Returns the voters that can take over a group that this node leads: those in the ISR that are alive. The preferred
/// leader comes first; voters that should not lead, or have a damaged log, come last.
pub fn heirs(group: &Group, image: &MetadataImage, liveness: &Liveness) -> Vec<RaftNodeId> {
    let isr = liveness.leadership(group.id()).map(|l| l.isr).unwrap_or_default();
    let preferred = image.partition(group.id()).map(|(_, _, p)| p.target().to_vec()).unwrap_or_default();
    let preferred: Vec<RaftNodeId> = preferred.into_iter().map(raft_id).collect();
    let can_lead = |v: &RaftNodeId| isr.contains(&v.broker()) && liveness.is_reachable(v.broker());
    let mut heirs: Vec<RaftNodeId> =
        group.voters().into_iter().filter(|v| *v != group.me() && can_lead(v)).collect();
    heirs.sort_by_key(|heir| {
        let place = preferred.iter().position(|p| p == heir).unwrap_or(usize::MAX);
        (group.is_damaged(*heir), !may_lead(image, liveness, heir.broker()), place)
    });
    heirs
}

/// A partition that is not led by its preferred leader.
struct Seen {
    group: GroupId,
    leader: BrokerId,
    replicas: Vec<BrokerId>,
    isr: Vec<BrokerId>,
    is_asleep: bool,
}
