//! Changes users and their credentials.

use std::time::Duration;

use tokio::time::Instant;

use super::Access;
use chronik_cluster::ProposalError;
use chronik_metadata::{Command, HidingKey, MetadataImage};
use chronik_sasl::UserChange;

/// How long a change may wait for the metadata's leader, and then for this node to know it.
pub const TIMEOUT: Duration = Duration::from_secs(10);

impl Access {
    pub async fn change_users(&self, changes: Vec<UserChange>) -> Result<(), ProposalError> {
        let hiding_key = HidingKey::new(rand::random());
        let command = Command::AlterUsers { changes: changes.clone(), hiding_key };
        self.context.metadata.propose(command, TIMEOUT).await?;
        // Once the caller has the answer, the new password is valid on this node.
        let is_known = |image: &MetadataImage| changes.iter().all(|change| change.is_made(image.users()));
        self.context.metadata.wait_for(Instant::now() + TIMEOUT, is_known).await;
        Ok(())
    }
}
