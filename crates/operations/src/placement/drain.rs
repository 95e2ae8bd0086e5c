//! Keeps leaderships away from a node, so that clients do not notice when it stops.
//!
//! The metadata marks the node as drained; the node itself then hands over the groups that it leads
//! ([`chronik_cluster::leaders`]). The answer lists the moves that are to be expected from what this node knows now.

use chronik_admin_types::BlockedOn;
use chronik_admin_types::v1::{DrainAnswer, LeadershipMove, Object};

use super::Placement;
use chronik_metadata::{BrokerId, Command, MetadataError, MetadataImage, brokers_of, named_nodes};
use chronik_node::base::errors::{ServiceError, TIMEOUT};
use chronik_raft::GroupId;
use chronik_raft::liveness::Leadership;

/// The most leaderships that an answer lists.
const MOVES_SHOWN: usize = 1000;
/// The most obstacles that an answer lists.
const BLOCKERS_SHOWN: usize = 50;

/// The leaderships that move, and what stands in the way of others.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct DrainPlan {
    pub(crate) moves: Vec<LeadershipMove>,
    pub(crate) blocked_on: Vec<BlockedOn>,
}

impl Placement {
    /// Marks a node as drained or ends that, and returns the expected moves of leadership.
    pub async fn drain(
        &self,
        node: BrokerId,
        drained: bool,
        dry_run: bool,
    ) -> Result<DrainAnswer, ServiceError> {
        let image = self.context.metadata.image();
        if !image.registered(node) {
            let known = image.brokers().keys().copied().collect();
            return Err(MetadataError::UnknownBroker { id: node, known }.into());
        }
        let leadership = |group| self.context.leadership(group);
        let may_lead = |b: BrokerId| {
            self.context.liveness.is_alive(b) && image.broker(b).is_some_and(|b| !b.avoids_leadership())
        };
        let DrainPlan { mut moves, mut blocked_on } = if drained {
            relief(&image, node, leadership, may_lead)
        } else {
            returns(&image, node, leadership, self.context.liveness.is_alive(node))
        };
        if !dry_run {
            let command = Command::SetDrained { id: node, drained };
            self.context.metadata.propose(command, TIMEOUT).await?;
            let shown = |image: &MetadataImage| image.broker(node).is_none_or(|b| b.drained == drained);
            self.context.wait_until_applied(TIMEOUT, shown).await;
        }
        let moves_total = moves.len() as u64;
        moves.truncate(MOVES_SHOWN);
        blocked_on.truncate(BLOCKERS_SHOWN);
        Ok(DrainAnswer { node_id: node, drained, moves, moves_total, blocked_on })
    }
}

/// Where the leaderships of a node go once the node is drained.
pub(crate) fn relief(
    image: &MetadataImage,
    node: BrokerId,
    leadership: impl Fn(GroupId) -> Option<Leadership>,
    may_lead: impl Fn(BrokerId) -> bool,
) -> DrainPlan {
    let mut relief = DrainPlan::default();
    for topic in image.topics() {
        for (index, partition) in (0..).zip(&topic.partitions) {
            let Some(led) = leadership(partition.group).filter(|l| l.leader == node) else { continue };
            let replicas = brokers_of(&partition.replicas);
            let transferee =
                replicas.iter().copied().find(|b| *b != node && led.isr.contains(b) && may_lead(*b));
            if let Some(to) = transferee {
                let topic = topic.name.clone();
                relief.moves.push(LeadershipMove { topic, partition: index, from: Some(node), to });
            } else {
                let reason = if replicas.len() < 2 {
                    "it has no other replica; move one to another node first".to_owned()
                } else {
                    let others: Vec<_> = replicas.into_iter().filter(|it| *it != node).collect();
                    format!(
                        "its other replicas, on {}, are down, behind, drained or impaired; start or undrain one",
                        named_nodes(&others)
                    )
                };
                let object = Object::Other(format!("{}-{index}", topic.name));
                relief.blocked_on.push(BlockedOn { object, reason });
            }
        }
    }
    relief
}

/// The leaderships that a node gets back once it is not drained any more: those of the partitions that prefer it as their leader,
/// if its replica is in sync.
pub(crate) fn returns(
    image: &MetadataImage,
    node: BrokerId,
    leadership: impl Fn(GroupId) -> Option<Leadership>,
    alive: bool,
) -> DrainPlan {
    let mut relief = DrainPlan::default();
    for topic in image.topics() {
        for (index, partition) in (0..).zip(&topic.partitions) {
            let preferred = partition.replicas.first().is_some_and(|r| r.broker == node);
            let Some(led) = leadership(partition.group).filter(|l| preferred && l.leader != node) else {
                continue;
            };
            if alive && led.isr.contains(&node) {
                let (topic, from) = (topic.name.clone(), Some(led.leader));
                relief.moves.push(LeadershipMove { topic, partition: index, from, to: node });
            } else {
                let object = Object::Other(format!("{}-{index}", topic.name));
                let reason = format!("node {node} is not in sync");
                relief.blocked_on.push(BlockedOn { object, reason });
            }
        }
    }
    relief
}
