//! Takes back the last deletion of records: for a while the replicas keep what was deleted on their disks.
//!
//! Must never: keep records that somebody needs the room for.

use super::deletion::DeleteError;
use super::{AppendError, LivePartition};
use chronik_log::{Control, Deleted, Retention};

/// More than this, in bytes, that retention has deleted since is not kept for the sake of a deletion that was smaller.
const MOST_BEHIND: u64 = 64 << 20;

impl LivePartition {
    /// The records that can be undeleted.
    pub fn deleted(&self) -> Option<Deleted> {
        self.state.lock().deleted()
    }

    /// Offset of the first record that is there or can be undeleted.
    pub fn first_kept(&self) -> i64 {
        self.state.lock().first_kept()
    }

    /// Deletes the records below `offset`, as [`LivePartition::propose_log_start`] does, so that they can come back. What was set aside
    /// before them is deleted for good.
    pub async fn set_aside(&self, offset: i64, now_ms: i64) -> Result<i64, DeleteError> {
        self.delete(offset, |below| Control::SetAside { below, at_ms: now_ms }).await
    }

    /// Brings back the records that can be undeleted. Returns the log start offset once a quorum has it.
    pub async fn undelete(&self) -> Result<i64, AppendError> {
        let (_, term) = self.ready().await?;
        self.propose(term, Control::Undelete).await?;
        Ok(self.bounds().0)
    }

    /// Deletes for good what could be undeleted.
    pub async fn forget_deleted(&self) -> Result<(), AppendError> {
        let (_, term) = self.ready().await?;
        self.propose(term, Control::ForgetDeleted).await
    }

    /// Whether the records that can be undeleted keep more on the disks than they are themselves: what was deleted since, or could be in
    /// the object store alone up to `archived`, cannot leave the disks before them.
    pub fn keeps_too_much(&self, archived: i64) -> bool {
        let state = self.state.lock();
        let Some(Deleted { from, until, .. }) = state.deleted() else { return false };
        let bytes_from = |offset| state.all_times().bytes_from(offset, state.high_watermark());
        let (all, later) = (bytes_from(from), bytes_from(until));
        later - bytes_from(state.log_start_offset().max(archived).min(state.high_watermark()))
            > all - later + MOST_BEHIND
    }

    /// Whether retention would at once delete again all that could be undeleted.
    pub fn would_expire_again(&self, retention: Retention, now_ms: i64) -> bool {
        let state = self.state.lock();
        let Some(Deleted { from, until, .. }) = state.deleted() else { return false };
        let expired = retention.log_start(state.all_times(), from..state.high_watermark(), now_ms);
        expired.is_some_and(|offset| offset >= until)
    }
}
