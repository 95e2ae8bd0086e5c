//! Confirms this replica's leadership, for responses that no commit proves (Raft's `ReadIndex`).
//!
//! A leader that was paused or cut off believes for a while that it still leads, and lacks what its successor
//! has committed.
//!
//! Must never: rely on a clock, or on a message that was sent before the call.

use std::time::Duration;

use super::LivePartition;

/// How long a confirmed leader may take to apply what it has committed.
const APPLY_TIMEOUT: Duration = Duration::from_secs(2);

impl LivePartition {
    /// Returns the term that this replica leads, if a majority confirms it. Its state then includes everything
    /// that was committed before the call. This takes a round trip to the followers.
    pub async fn confirm_leadership(&self) -> Option<u64> {
        let (group, term) = (self.group()?, self.ready_term()?);
        // Boxed to keep the futures of requests small that seldom get here.
        Box::pin(async move {
            group.leads_a_majority().await.filter(|confirmed| *confirmed == term)?;
            // Followers serve fetches, and may apply an entry before their leader does.
            let committed = group.replication().and_then(|replication| replication.committed);
            tokio::time::timeout(APPLY_TIMEOUT, self.wait_until_applied(committed.unwrap_or(0)))
                .await
                .ok()?;
            self.ready_term().filter(|ready| *ready == term)
        })
        .await
    }

    async fn wait_until_applied(&self, index: u64) {
        loop {
            let applied = self.applied.notified();
            // The state counts entries from 1, and Raft from 0.
            if self.state.lock().applied().index > index {
                return;
            }
            applied.await;
        }
    }
}
