//! Starts the changes that give partitions the read replicas that their topics ask for.

use chronik_metadata::{Command, MetadataImage, Topic};
use chronik_raft::GroupId;
use tracing::info;

use super::{Controller, PROPOSAL_TIMEOUT};
use crate::ProposalError;

/// How many partitions change their read replicas at a time. A change ends before the new replica has caught up.
const MAX_CHANGES: usize = 64;

impl Controller {
    pub(super) async fn place_read_replicas(
        &mut self,
        image: &MetadataImage,
        generation: u64,
    ) -> Result<(), ProposalError> {
        let mut available = self.alive(image);
        available.retain(|broker| self.liveness.accepts_replicas(*broker));
        let state = (generation, available);
        if self.read_replicas_placed.as_ref() == Some(&state)
            || self.with_read_replicas.update(image, Topic::uses_read_replicas).is_empty()
        {
            return Ok(());
        }
        let mut changes = image.plan_read_replicas(&state.1);
        if changes.is_empty() {
            self.read_replicas_placed = Some(state);
            return Ok(());
        }
        let is_led = |group: &GroupId| self.liveness.leadership(*group).is_some();
        let moving = image.moves().filter(is_led).filter_map(|group| image.partition(group));
        let in_progress = moving.filter(|(_, _, partition)| !partition.is_reassigning()).count();
        changes.retain(|change| is_led(&change.group));
        changes.truncate(MAX_CHANGES.saturating_sub(in_progress));
        if changes.is_empty() {
            return Ok(());
        }
        info!(partitions = changes.len(), "changing read replicas");
        self.metadata.propose(Command::SetReadReplicas { changes }, PROPOSAL_TIMEOUT).await.map(drop)
    }
}
