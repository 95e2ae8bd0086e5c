//! Changes client quotas.

use std::time::Duration;

use chronik_quota::QuotaChange;
use tokio::time::Instant;

use super::Access;
use chronik_cluster::ProposalError;
use chronik_history::Consequences;
use chronik_metadata::{Command, MetadataImage};

/// How long a change may wait for the metadata's leader, and then for this node to know it.
const TIMEOUT: Duration = Duration::from_secs(10);

impl Access {
    /// Makes the changes and waits until this node applies them. With `validate_only`, only checks whether they can be made.
    pub async fn change_quotas(
        &self,
        changes: Vec<QuotaChange>,
        validate_only: bool,
        consequences: &Consequences,
    ) -> Result<(), ProposalError> {
        let metadata = &self.context.metadata;
        let command = Command::AlterQuotas { changes: changes.clone() };
        if validate_only {
            // A copy of the metadata applies the same rules.
            (*metadata.image()).clone().apply(command)?;
            return Ok(());
        }
        if changes.is_empty() {
            return Ok(());
        }
        self.context.propose_tracked(command, TIMEOUT, consequences).await?;
        let is_known = |image: &MetadataImage| changes.iter().all(|change| image.quotas().has(change));
        metadata.wait_for(Instant::now() + TIMEOUT, is_known).await;
        Ok(())
    }
}
