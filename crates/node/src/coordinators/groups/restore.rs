//! Stores offsets that come from a backup.

use std::collections::HashMap;

use chronik_cluster::calls::Timeouts;
use chronik_metadata::CONSUMER_OFFSETS;
use chronik_util::retry::{Backoff, retry};
use tokio::time::Instant;
use tracing::warn;

use super::ConsumerGroups;
use super::queries::{UNTIL_READY, no_coordinator};
use super::requests::RestoreOffsets;
use super::revisions::Offset;
use crate::base::errors::ServiceError;

impl ConsumerGroups {
    /// Whether the group's coordinator reports any member. An unknown group has none.
    pub async fn has_members(&self, group: &str) -> Result<bool, ServiceError> {
        Ok(self.find_group(group, Timeouts::DEFAULT).await?.is_some_and(|it| !it.members.is_empty()))
    }

    /// Sets offsets of a group, which need not exist: topic, partition, offset, metadata. Those that it has committed already stay, unless they are
    /// to be replaced. Returns whether it has all of them: one with members takes none.
    pub async fn put_offsets(&self, group: &str, offsets: Vec<Offset>, replaces: bool) -> bool {
        if let Err(error) = self.topics.ensure_state_topic(CONSUMER_OFFSETS).await {
            warn!(group, "cannot set its offsets: {error}");
            return false;
        }
        let attempt = || self.put_missing_offsets(group, offsets.clone(), replaces);
        retry(Instant::now() + UNTIL_READY.retry, Backoff::POLL, attempt).await == Ok(true)
    }

    /// Reads the committed offsets first, so that it can be repeated after an unknown outcome.
    async fn put_missing_offsets(
        &self,
        group: &str,
        mut offsets: Vec<Offset>,
        replaces: bool,
    ) -> Result<bool, ServiceError> {
        let committed = self.find_group(group, Timeouts::ONCE).await?.into_iter().flat_map(|it| it.offsets);
        let committed: HashMap<_, _> =
            committed.map(|(topic, partition, at)| ((topic, partition), at)).collect();
        offsets.retain(|(topic, partition, offset, _)| {
            committed.get(&(topic.clone(), *partition)).is_none_or(|known| replaces && known != offset)
        });
        if offsets.is_empty() {
            return Ok(true);
        }
        match self.query_coordinator(group, RestoreOffsets(group.to_owned(), offsets), Timeouts::ONCE).await?
        {
            Err(error) if error.is_retriable() => Err(no_coordinator()),
            outcome => Ok(outcome.is_ok()),
        }
    }
}
