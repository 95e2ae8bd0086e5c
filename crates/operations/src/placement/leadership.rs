//! Transfers the leadership of a partition, and answers once the new leader leads.
//!
//! The new leader first becomes the preferred leader. Otherwise the leadership would return to the old one as soon as that has
//! been up for a while.

use chronik_admin_types::ErrorCode::{
    Leaderless, NodeDemoted, NodeDown, NodeDrained, NotAReplica, NotInSync, TransferFailed, VolumeImpaired,
};
use chronik_admin_types::v1::{LeadershipMove, TransferLeaderAnswer, TransferLeaderRequest};
use tokio::time::Instant;

use super::Placement;
use chronik_cluster::leaders::is_drained;
use chronik_metadata::{BrokerId, Command, MetadataImage, MoveRequest, Partition, brokers_of, listed};
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::{ServiceError, TIMEOUT, conflict, invalid, partition_named, unavailable};
use chronik_raft::GroupId;

/// The replica that is to lead a partition, and what is known about it.
#[derive(Clone, Copy)]
pub(crate) struct TransferTarget<'a> {
    pub(crate) name: &'a str,
    pub(crate) node: BrokerId,
    pub(crate) replicas: &'a [BrokerId],
    pub(crate) isr: &'a [BrokerId],
    pub(crate) alive: bool,
    pub(crate) drained: bool,
}

impl TransferTarget<'_> {
    /// Rejects a node that could not lead the partition, or would not keep the leadership.
    pub(crate) fn check(&self) -> Result<(), ServiceError> {
        let Self { name, node, replicas, isr, alive, drained } = self;
        if !replicas.contains(node) {
            let detail = format!(
                "node {node} has no replica of {name}: its replicas are on nodes {}",
                listed(replicas)
            );
            let hint = "choose one of these, or move a replica to the node first";
            return Err(invalid(NotAReplica, detail, hint));
        }
        if !alive {
            let detail = format!("node {node} is down");
            return Err(conflict(NodeDown, detail, "choose another replica, or start the node"));
        }
        if *drained {
            let detail = format!("node {node} is drained: leaderships are kept away from it");
            return Err(conflict(
                NodeDrained,
                detail,
                format!("choose another replica, or undrain node {node}"),
            ));
        }
        if !isr.contains(node) {
            let detail = format!("node {node} is not in sync for {name}: in-sync replicas: {}", listed(isr));
            return Err(conflict(
                NotInSync,
                detail,
                "wait until it has caught up, or choose one that is in sync",
            ));
        }
        Ok(())
    }
}

impl Placement {
    /// Moves a partition's leadership to the requested replica, by default to its first.
    pub async fn transfer_leader(
        &self,
        topic: String,
        partition: i32,
        request: TransferLeaderRequest,
        caller: &Caller,
    ) -> Result<TransferLeaderAnswer, ServiceError> {
        let image = self.context.metadata.image();
        let found = partition_named(&image, &topic, partition, caller)?;
        let name = format!("{topic}-{partition}");
        let replicas = brokers_of(&found.replicas);
        let Some(to) = request.to.or_else(|| replicas.first().copied()) else {
            return Err(invalid(NotAReplica, format!("{name} has no replicas"), "move it to a node"));
        };
        let Some(leadership) = self.context.leadership(found.group) else {
            let hint = "see chronikctl health: a majority of its replicas must be up";
            return Err(unavailable(Leaderless, format!("{name} has no leader"), hint));
        };
        let from = leadership.leader;
        let response = |message: String| TransferLeaderAnswer {
            change: LeadershipMove { topic: topic.clone(), partition, from: Some(from), to },
            message,
        };
        let transferee = TransferTarget {
            name: &name,
            node: to,
            replicas: &replicas,
            isr: &leadership.isr,
            alive: self.context.liveness.is_alive(to),
            drained: is_drained(&image, to),
        };
        if from != to {
            transferee.check()?;
            if !self.context.liveness.can_read_segments(to) {
                let detail = format!("node {to} cannot read its segment volume");
                return Err(conflict(
                    VolumeImpaired,
                    detail,
                    "choose another replica, or see chronikctl health",
                ));
            }
            if self.context.liveness.is_demoted(to) {
                let detail = format!("node {to} is or recently was slow: leaderships are kept away from it");
                let hint = "choose another replica, or see chronikctl health for when it may lead again";
                return Err(conflict(NodeDemoted, detail, hint));
            }
        }
        if request.dry_run {
            return Ok(response(format!("node {to} would lead {name}, nothing was done")));
        }
        self.prefer(found.group, to).await?;
        if from == to {
            self.confirm_leader(found.group, to).await.map_err(|_| {
                let detail = format!("node {to} was the leader of {name}, but does not respond");
                unavailable(TransferFailed, detail, "see chronikctl node list, and try again")
            })?;
            return Ok(response(format!("node {to} already leads {name}")));
        }
        self.make_leader(found.group, to, Instant::now() + TIMEOUT).await.map_err(|e| {
            let why = e.message.unwrap_or_default();
            let detail = format!("node {to} does not lead {name} yet: {why}");
            let hint = "see chronikctl partition list for the current leader, and try again";
            unavailable(TransferFailed, detail, hint)
        })?;
        Ok(response(format!("node {to} leads {name}")))
    }

    /// Makes a replica the preferred leader, and pins the partition, so that the leadership stays.
    async fn prefer(&self, group: GroupId, to: BrokerId) -> Result<(), ServiceError> {
        let plan = |image: &MetadataImage| Ok(image.partition(group).and_then(|(_, _, p)| preference(p, to)));
        self.context.metadata.propose_planned(TIMEOUT, plan, ServiceError::from).await.map(drop)
    }
}

/// The command that makes the replica on node `to` the preferred leader. `None` if it is that already, or while the partition
/// moves: then the move decides the order of the replicas.
fn preference(partition: &Partition, to: BrokerId) -> Option<Command> {
    let mut replicas = brokers_of(&partition.replicas);
    let place = replicas.iter().position(|replica| *replica == to)?;
    replicas[..=place].rotate_right(1);
    let is_so = place == 0 && partition.has_pinned_leader();
    let request = MoveRequest { by_operator: true, ..MoveRequest::planned(partition, replicas) };
    (!is_so && partition.moving.is_none()).then(|| Command::MoveReplicas { moves: vec![request] })
}
