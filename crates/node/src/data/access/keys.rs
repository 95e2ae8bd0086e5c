//! Changes the keys of the admin API.

use tokio::time::Instant;

use super::Access;
use crate::base::errors::{ServiceError, TIMEOUT};
use chronik_metadata::{Command, MetadataImage};

impl Access {
    /// Proposes a change of the keys, and waits until this node knows it, so that the next request to this node sees the change.
    pub async fn change_keys(
        &self,
        command: Command,
        known: impl Fn(&MetadataImage) -> bool,
    ) -> Result<(), ServiceError> {
        self.context.metadata.propose(command, TIMEOUT).await?;
        self.context.metadata.wait_for(Instant::now() + TIMEOUT, known).await;
        Ok(())
    }
}
