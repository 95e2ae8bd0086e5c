//! Keeps retention and compaction from removing records early because their batch header has a wrong timestamp.
//!
//! The leader of each partition marks the offset from which headers are reliable. It reads the records below the mark once,
//! when the time index says that they are old enough to be removed.

use std::ops::Range;
use std::time::Duration;

use tokio::time::{Instant, timeout};
use tracing::warn;

use super::Maintenance;
use chronik_partition::{Checked, LivePartition, ReadError};

/// How long one partition is read in one round of retention or compaction. The next round continues.
pub(super) const READ_TIME: Duration = Duration::from_secs(30);
/// How long the leader waits for a quorum to have the mark.
const MARK_TIMEOUT: Duration = Duration::from_secs(10);

impl Maintenance {
    /// Writes the mark if this node leads the partition and the mark is missing. A quiesced group is not woken for it.
    pub(super) async fn mark_validated(&self, partition: &LivePartition) {
        if partition.has_validation_mark() || partition.ready_term().is_none() {
            return;
        }
        let is_active =
            partition.bounds().1 > 0 && partition.group().is_some_and(|group| !group.is_quiesced());
        if is_active && self.context.metadata.image().is_written_here(partition.id()) {
            // After a failure, the next round tries again.
            drop(timeout(MARK_TIMEOUT, partition.propose_validation_mark()).await);
        }
    }

    /// Checks that the records in `offsets`, which the time index takes for old, are older than `oldest_kept` (ms since the epoch).
    pub async fn check_age(
        &self,
        partition: &LivePartition,
        offsets: Range<i64>,
        oldest_kept: i64,
    ) -> Checked {
        let none = Checked::Below(offsets.start);
        let checked = partition.check_age(offsets, oldest_kept, Instant::now() + READ_TIME);
        let error = match timeout(2 * READ_TIME, checked).await {
            Ok(Ok(checked)) => return checked,
            Ok(Err(error)) => error,
            Err(_) => ReadError::Unavailable("the read timed out".to_owned()),
        };
        self.warn_of_unknown_age(partition, &error);
        none
    }

    pub(super) fn warn_of_unknown_age(&self, partition: &LivePartition, error: &ReadError) {
        // A client has deleted the records meanwhile.
        if matches!(error, ReadError::OutOfRange { .. }) {
            return;
        }
        let image = self.context.metadata.image();
        let topic = image.topic_by_id(&partition.topic()).map(|topic| topic.name.as_str());
        warn!(
            topic,
            partition = partition.index(),
            "old records are kept because their age cannot be checked: {error}"
        );
    }
}
