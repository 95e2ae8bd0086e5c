//! The calls that pause and resume consumer groups.

use chronik_admin_types::v1::{GROUP_PAUSE, GroupPause, PAUSE_GROUP, PauseGroupRequest, RESUME_GROUP};

use super::{AdminClient, AdminError};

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
}
