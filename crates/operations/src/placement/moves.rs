//! Moves a partition to the replicas that an operator names, as an operation.

use chronik_admin_types::ErrorCode::EpochMismatch;
use chronik_admin_types::v1::{MoveReplicasRequest, Object};
use chronik_admin_types::{BlockedOn, OperationView};

use super::Placement;
use chronik_history::Consequences;
use chronik_log::epochs::leader_epoch;
use chronik_metadata::{BrokerId, OperationKind, brokers_of};
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::{ErrorKind, ServiceError, partition_named};
use chronik_planner::{Move, Plan, Why};

impl Placement {
    /// Starts an operation that moves one partition, unless its leader epoch differs from `expected_epoch`.
    pub async fn move_replicas(
        &self,
        topic: &str,
        index: i32,
        expected_epoch: Option<i32>,
        request: MoveReplicasRequest,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<OperationView, ServiceError> {
        let MoveReplicasRequest { replicas, dry_run, .. } = request;
        let image = self.context.metadata.image();
        let partition = partition_named(&image, topic, index, caller)?;
        let name = format!("{topic}-{index}");
        let epoch = self.context.leadership(partition.group).map(|l| leader_epoch(l.term));
        check_epoch(&name, epoch, expected_epoch)?;
        let kind = OperationKind::MoveReplicas {
            group: partition.group,
            partition: name,
            replicas: replicas.clone(),
        };
        let (_, simulated) = Self::simulate(&image, &kind, dry_run)?;
        let reports = self.reports(&image).await;
        let from = brokers_of(&partition.replicas);
        let added = replicas.iter().filter(|node| !from.contains(node)).count() as u64;
        let size = reports.bytes.get(&partition.group).copied().unwrap_or(0);
        let down = self.down_among(&replicas);
        let planned = Move {
            group: partition.group,
            from,
            to: replicas,
            renew: Vec::new(),
            bytes: size.saturating_mul(added),
            why: Why::Requested,
        };
        // Once the operation has started, its move is in the metadata and not in the plan.
        let moves = if dry_run && planned.from != planned.to { vec![planned] } else { Vec::new() };
        let plan = Plan { moves, blockers: Vec::new() };
        self.classify(&image, &kind, consequences);
        let mut view = self.begin(&image, simulated, kind, plan, dry_run, &reports).await?;
        if dry_run {
            view.blocked_on.extend(down);
        }
        Ok(view)
    }

    /// The nodes that are down, so that the move would have to wait for them.
    fn down_among(&self, replicas: &[BrokerId]) -> Vec<BlockedOn> {
        let down = replicas.iter().filter(|node| !self.context.liveness.is_alive(**node));
        let blocker = |node: &i32| BlockedOn { object: Object::Node(*node), reason: "it is down".into() };
        down.map(blocker).collect()
    }
}

/// Rejects a request that expects another leader epoch: its sender has seen an older state of the partition.
pub(crate) fn check_epoch(name: &str, now: Option<i32>, expected: Option<i32>) -> Result<(), ServiceError> {
    if expected.is_none() || expected == now {
        return Ok(());
    }
    let detail = match now {
        Some(epoch) => format!("{name} has leader epoch {epoch}, not the one in If-Match"),
        None => format!("{name} has no leader, so the leader epoch in If-Match does not match"),
    };
    let hint = "read the partition again, and send If-Match with its current leader epoch";
    Err(ServiceError::new(ErrorKind::Stale, EpochMismatch, detail, hint))
}
