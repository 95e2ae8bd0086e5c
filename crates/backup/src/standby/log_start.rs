//! Moves the log start of a standby's partition with that of the partition that it follows, forwards and backwards.
//!
//! The standby keeps the records that can be undeleted in the other cluster, so that it can undelete them too.

use crate::restore::records::{LedPartition, RestoreError};
use chronik_cluster::now_ms;

/// Lets the log begin at `start`, and keeps the records from `kept` on.
pub(crate) async fn follow_start(
    LedPartition { partition, .. }: &LedPartition,
    start: i64,
    kept: i64,
) -> Result<(), RestoreError> {
    let end = partition.bounds().1;
    let (start, kept) = (start.min(end), kept.min(end));
    if start < partition.bounds().0 && partition.deleted().is_some() {
        partition.undelete().await?;
    }
    if start < partition.bounds().0 {
        return Err(RestoreError::Undeleted(start));
    }
    if kept >= partition.bounds().0 && partition.deleted().is_some() {
        partition.forget_deleted().await?;
    }
    if kept > partition.bounds().0 {
        partition.propose_log_start(kept).await?;
    }
    if start > partition.bounds().0 {
        // Setting records aside again would delete the earlier ones permanently.
        match partition.deleted() {
            Some(_) => partition.propose_log_start(start).await?,
            None => partition.set_aside(start, now_ms()).await?,
        };
    }
    Ok(())
}
