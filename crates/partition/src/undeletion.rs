//! Undoes the last deletion of records. The replicas keep deleted records on disk for a while to allow this.
//!
//! Must never: keep deleted records when their disk space is needed.

use super::deletion::DeleteError;
use super::{AppendError, LivePartition};
use chronik_log::{Control, Deleted, Retention};

/// If retention has since deleted more than this many bytes, they are not kept for the sake of a smaller
/// deletion.
const MAX_EXTRA_BYTES: u64 = 64 << 20;

impl LivePartition {
    /// The records that can be undeleted.
    pub fn deleted(&self) -> Option<Deleted> {
        self.state.lock().deleted()
    }

    /// Offset of the first record that exists or can be undeleted.
    pub fn first_kept(&self) -> i64 {
        self.state.lock().first_kept()
    }

    /// Deletes the records below `offset`, as [`LivePartition::propose_log_start`] does, but keeps them for
    /// undeletion. What was set aside before them is deleted permanently.
    pub async fn set_aside(&self, offset: i64, now_ms: i64) -> Result<i64, DeleteError> {
        self.delete(offset, |below| Control::SetAside { below, at_ms: now_ms }).await
    }

    /// Brings back the records that can be undeleted. Returns the log start offset once a quorum has it.
    pub async fn undelete(&self) -> Result<i64, AppendError> {
        let (_, term) = self.ready().await?;
        self.propose(term, Control::Undelete).await?;
        Ok(self.bounds().0)
    }

    /// Like [`Self::undelete`], for the records from `offset` on.
    pub async fn undelete_from(&self, offset: i64) -> Result<i64, AppendError> {
        let (_, term) = self.ready().await?;
        self.propose(term, Control::UndeleteFrom(offset.max(0))).await?;
        Ok(self.bounds().0)
    }

    /// Retention holds this lock from reading the topic's settings until its deletion has ended. An undeletion
    /// that holds it is therefore not followed by a deletion under earlier settings.
    pub async fn lock_log_start(&self) -> tokio::sync::MutexGuard<'_, ()> {
        self.log_start_lock.lock().await
    }

    /// See [`PartitionState::baseline`](chronik_log::PartitionState::baseline).
    pub fn baseline(&self) -> Option<Retention> {
        self.state.lock().baseline()
    }

    /// Proposes a [`Control::Retain`]. Returns the log start offset.
    pub async fn retain(
        &self,
        baseline: Retention,
        below: i64,
        set_aside_ms: Option<i64>,
    ) -> Result<i64, DeleteError> {
        let (_, term) = self.ready().await?;
        self.propose(term, Control::Retain { baseline, below, set_aside_ms }).await?;
        Ok(self.bounds().0)
    }

    /// Permanently deletes the records that could be undeleted.
    pub async fn forget_deleted(&self) -> Result<(), AppendError> {
        let (_, term) = self.ready().await?;
        self.propose(term, Control::ForgetDeleted).await
    }

    /// Whether the records that can be undeleted hold back more disk space than they take themselves. Records
    /// that were deleted since, or that need only be in the object store (up to `archived`), cannot leave the
    /// disks before them.
    pub fn keeps_too_much(&self, archived: i64) -> bool {
        let state = self.state.lock();
        let Some(Deleted { from, until, .. }) = state.deleted() else { return false };
        let bytes_from = |offset| state.all_times().bytes_from(offset, state.high_watermark());
        let (all, later) = (bytes_from(from), bytes_from(until));
        later - bytes_from(state.log_start_offset().max(archived).min(state.high_watermark()))
            > all - later + MAX_EXTRA_BYTES
    }
}
