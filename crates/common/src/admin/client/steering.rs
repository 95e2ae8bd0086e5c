//! The calls that change running consumer groups.

use super::{AdminClient, AdminError};
use crate::admin::v1::{
    GROUP_PAUSE, GroupPause, OffsetsAnswer, PAUSE_GROUP, PauseGroupRequest, RESET_LIVE_OFFSETS, RESUME_GROUP,
    ResetOffsetsRequest, SKIP_RECORDS, SkipRequest,
};

impl AdminClient {
    /// Returns what is paused of a group.
    pub async fn group_pause(&self, group: &str) -> Result<GroupPause, AdminError> {
        self.fetch(&GROUP_PAUSE, [group], &[]).await
    }

    /// Pauses a group or some of its partitions, or resumes them.
    pub async fn pause_group(
        &self,
        group: &str,
        request: &PauseGroupRequest,
        pauses: bool,
    ) -> Result<GroupPause, AdminError> {
        self.send(if pauses { &PAUSE_GROUP } else { &RESUME_GROUP }, [group], request).await
    }

    /// Moves a group past a record.
    pub async fn skip_records(
        &self,
        group: &str,
        request: &SkipRequest,
    ) -> Result<OffsetsAnswer, AdminError> {
        self.send(&SKIP_RECORDS, [group], request).await
    }

    /// Sets the offsets of a group that may have members.
    pub async fn reset_live_offsets(
        &self,
        group: &str,
        request: &ResetOffsetsRequest,
    ) -> Result<OffsetsAnswer, AdminError> {
        self.send(&RESET_LIVE_OFFSETS, [group], request).await
    }
}
