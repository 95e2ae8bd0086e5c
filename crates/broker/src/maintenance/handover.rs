//! Before a node stops, it hands over what it leads: clients find another leader at once and lose no time.

use std::time::Duration;

use futures::StreamExt;
use tracing::{info, warn};

use super::Maintenance;
use chronik_cluster::leaders::transfer_targets;
use chronik_raft::METADATA_GROUP;

/// The most transfers of leadership that are in flight at a time.
const MAX_AT_ONCE: usize = 64;
/// How long all transfers may take together. The groups that are left elect a leader once this node is gone.
const WITHIN: Duration = Duration::from_secs(3);
/// The longest wait before them for the members of share groups that hold records.
const SHARE_MEMBERS_TIMEOUT: Duration = Duration::from_secs(5);

impl Maintenance {
    /// Hands leadership of all groups to replicas in sync, the metadata last.
    pub(crate) async fn transfer_all_leaderships(&self) {
        let (metadata, partitions): (Vec<_>, Vec<_>) = self
            .context
            .groups
            .all()
            .into_iter()
            .filter(|g| g.leads().is_some() && g.voters().len() > 1)
            .partition(|g| g.id() == METADATA_GROUP);
        let count = partitions.len() + metadata.len();
        if count == 0 {
            return;
        }
        let replicas = partitions.iter().filter_map(|group| self.context.partitions.get(group.id()));
        let suspensions: Vec<_> =
            replicas.filter_map(|it| it.suspend_deliveries(SHARE_MEMBERS_TIMEOUT)).collect();
        futures::future::join_all(suspensions.iter().map(chronik_partition::Suspension::wait_for_members))
            .await;
        let image = &self.context.metadata.image();
        let all = async {
            for groups in [partitions, metadata] {
                let hand_over = |group: std::sync::Arc<chronik_raft::Group>| async move {
                    let transfer_targets = transfer_targets(&group, image, &self.context.liveness);
                    transfer_targets.is_empty() || group.hand_over(&transfer_targets).await
                };
                let _: Vec<bool> = futures::stream::iter(groups)
                    .map(hand_over)
                    .buffer_unordered(MAX_AT_ONCE)
                    .collect()
                    .await;
            }
        };
        if tokio::time::timeout(WITHIN, all).await.is_ok() {
            info!(count, "handed leadership over");
        } else {
            warn!("could not transfer all leaderships in time; the other nodes will elect new leaders");
        }
    }
}
