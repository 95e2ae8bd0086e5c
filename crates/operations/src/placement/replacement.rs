//! Checks that a node that has lost its disk can be replaced, and reports how far its replicas are rebuilt.
//!
//! The [controller](chronik_cluster::controller) rebuilds them once the node registers an empty directory or is removed.
//!
//! Must never: report a replacement as done while a replica is lost or not in sync.

use chronik_admin_types::ErrorCode::{InvalidRequest, NodeRunning};
use chronik_admin_types::v1::{NodeReplacement, ReplacementState};
use chronik_config::NODE_IDS;

use super::Placement;
use chronik_metadata::{BrokerId, GroupId, METADATA_GROUP, MetadataError, MetadataImage, Replica};
use chronik_node::base::errors::{ServiceError, conflict, invalid};

/// The most partitions that a response names.
const MAX_LISTED: usize = 10;

impl Placement {
    /// The state of a node's replacement by `successor`, or else by itself with an empty disk.
    pub async fn replacement(
        &self,
        node: BrokerId,
        successor: Option<BrokerId>,
    ) -> Result<NodeReplacement, ServiceError> {
        // Read before the image, which then has the registration of a node that has just returned.
        let is_alive = self.context.liveness.is_alive(node);
        let image = self.context.current_image().await?;
        if !image.registered(node) && !image.was_removed(node) {
            let known = image.brokers().keys().copied().collect();
            return Err(MetadataError::UnknownBroker { id: node, known }.into());
        }
        if let Some(id) = successor.filter(|id| *id == node || !NODE_IDS.contains(&i64::from(*id))) {
            let remedy = "name another node from 1 to 255, or none if the node keeps its id";
            return Err(invalid(InvalidRequest, format!("node {id} cannot replace node {node}"), remedy));
        }
        if successor.is_some() && is_alive && image.registered(node) {
            let remedy = format!("stop it if its disk has failed, or use chronikctl node remove {node}");
            return Err(conflict(NodeRunning, format!("node {node} is running"), remedy));
        }
        let is_in_isr = |group| self.context.leadership(group).is_some_and(|led| led.isr.contains(&node));
        let mut replacement = assess(&image, node, is_alive, is_in_isr);
        if replacement.state == ReplacementState::Done && self.has_lost_metadata_voter(&image, node) {
            replacement.state = ReplacementState::Rebuilding;
        }
        Ok(replacement)
    }

    fn has_lost_metadata_voter(&self, image: &MetadataImage, node: BrokerId) -> bool {
        self.context.groups.get(METADATA_GROUP).is_none_or(|group| {
            group.voters().iter().any(|voter| {
                voter.broker() == node
                    && image
                        .is_lost_metadata_replica(&Replica { broker: node, incarnation: voter.incarnation() })
            })
        })
    }
}

/// The disk of a node that is down counts as lost.
fn assess(
    image: &MetadataImage,
    node: BrokerId,
    is_alive: bool,
    is_in_isr: impl Fn(GroupId) -> bool,
) -> NodeReplacement {
    let is_member = image.registered(node);
    let is_down = is_member && !is_alive;
    let mut replacement = NodeReplacement { node_id: node, is_member, ..NodeReplacement::default() };
    for (topic, index, partition) in image.replicas_on(node).filter_map(|group| image.partition(group)) {
        let is_lost = is_down || partition.members().any(|one| one.broker == node && image.is_lost(&one));
        let lags = partition.target().iter().any(|one| one.broker == node) && !is_in_isr(partition.group);
        replacement.pending_replicas += u64::from(is_lost || lags);
        if !image.has_majority(partition, is_down.then_some(node).as_slice()) {
            replacement.without_majority_total += 1;
            if replacement.without_majority.len() < MAX_LISTED {
                replacement.without_majority.push(format!("{}-{index}", topic.name));
            }
        }
    }
    replacement.state = match (is_down, replacement.pending_replicas) {
        (true, _) => ReplacementState::Waiting,
        (false, 0) => ReplacementState::Done,
        (false, _) => ReplacementState::Rebuilding,
    };
    replacement
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;
    use crate::placement::samples::cluster;
    use chronik_metadata::{Broker, Command, Standing};

    #[test]
    fn a_replacement_is_done_only_when_no_replica_is_lost_or_lags() {
        let mut image = cluster(&[&[1, 2, 3], &[3, 1, 2]]);
        let state = |image: &MetadataImage, is_alive, lagging| {
            let replacement = assess(image, 3, is_alive, |group| Some(group) != lagging);
            assert_eq!(replacement.without_majority_total, 0);
            (replacement.state, replacement.pending_replicas)
        };
        assert_eq!(state(&image, true, None), (ReplacementState::Done, 0));
        assert_eq!(state(&image, true, Some(1)), (ReplacementState::Rebuilding, 1));
        assert_eq!(state(&image, false, None), (ReplacementState::Waiting, 2));

        let Broker { id, endpoints, rack, version, levels, .. } = image.broker(3).unwrap().clone();
        let (directory_id, standing) = (Uuid::from_u128(33), Standing::Member);
        image
            .apply(Command::RegisterBroker { id, directory_id, endpoints, rack, version, levels, standing })
            .unwrap();
        assert_eq!(state(&image, true, None), (ReplacementState::Rebuilding, 2), "whatever a stale ISR says");
    }

    #[test]
    fn partitions_that_lose_their_majority_with_the_disk_are_named() {
        let image = cluster(&[&[1, 2], &[2, 3]]);
        assert_eq!(assess(&image, 3, false, |_| true).without_majority, ["orders-1"]);
        assert_eq!(assess(&image, 3, true, |_| true).without_majority_total, 0);
    }
}
