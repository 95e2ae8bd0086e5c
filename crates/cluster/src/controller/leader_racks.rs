//! Keeps the preferred leaders in the racks that their topics prefer. Leadership then follows
//! ([`leaders`](crate::leaders)).
//!
//! Must never: copy a replica, or reorder a partition whose leader an operator has chosen.

use chronik_metadata::{MetadataImage, Partition, Topic};
use chronik_planner::{Goal, plan};
use tracing::info;

use super::Controller;
use crate::ProposalError;
use crate::reports::Reports;
use crate::view::{condition, requests, view};

/// The most partitions that one command reorders.
const MAX_CHANGES: usize = 1024;

impl Controller {
    pub(super) async fn apply_leader_racks(
        &mut self,
        image: &MetadataImage,
        generation: u64,
    ) -> Result<(), ProposalError> {
        let state = Some((generation, self.alive(image)));
        if self.leader_racks_applied == state {
            return Ok(());
        }
        let mut moves = Vec::new();
        if !self.out_of_rack_order.update(image, |topic| needs_reordering(image, topic)).is_empty() {
            let mut view = view(image, condition(&self.liveness), None, &Reports::default());
            for partition in &mut view.partitions {
                partition.fixed |=
                    image.partition(partition.group).is_some_and(|(_, _, it)| it.has_pinned_leader());
            }
            moves = plan(&view, Goal::LeaderRacks).moves;
        }
        if moves.is_empty() {
            self.leader_racks_applied = state;
            return Ok(());
        }
        moves.truncate(MAX_CHANGES);
        info!(partitions = moves.len(), "moving preferred leaders into the racks that their topics prefer");
        self.start(requests(image, moves), 0).await
    }
}

fn needs_reordering(image: &MetadataImage, topic: &Topic) -> bool {
    let candidates = image.leader_candidates(&topic.config);
    let is_in_order = |it: &Partition| {
        it.has_pinned_leader()
            || it.target().is_sorted_by_key(|replica| !candidates.contains(&replica.broker))
    };
    !candidates.is_empty() && !topic.partitions.iter().all(is_in_order)
}
