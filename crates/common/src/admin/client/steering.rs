//! The calls that change running consumer groups.

use std::time::Duration;

use reqwest::Method;

use super::v1::named;
use super::{AdminClient, AdminError};
use crate::admin::v1::{GroupPause, OffsetsAnswer, PauseGroupRequest, ResetOffsetsRequest, SkipRequest};

/// How long a node may take. It may have to wait for a transaction.
pub(super) const TIMEOUT: Duration = Duration::from_secs(30);
pub(super) const GROUPS: &str = "admin/v1/groups";

impl AdminClient {
    /// Returns what is paused of a group.
    pub async fn group_pause(&self, group: &str) -> Result<GroupPause, AdminError> {
        self.fresh(&named(GROUPS, group, "/pause"), &[]).await
    }

    /// Pauses a group or some of its partitions, or resumes them.
    pub async fn pause_group(
        &self,
        group: &str,
        request: &PauseGroupRequest,
        pauses: bool,
    ) -> Result<GroupPause, AdminError> {
        let path = named(GROUPS, group, if pauses { "/pause" } else { "/resume" });
        self.change_within(TIMEOUT, Method::POST, &path, request).await
    }

    /// Moves a group past a record.
    pub async fn skip_records(
        &self,
        group: &str,
        request: &SkipRequest,
    ) -> Result<OffsetsAnswer, AdminError> {
        self.change_within(TIMEOUT, Method::POST, &named(GROUPS, group, "/skip"), request).await
    }

    /// Sets the offsets of a group that may have members.
    pub async fn reset_live_offsets(
        &self,
        group: &str,
        request: &ResetOffsetsRequest,
    ) -> Result<OffsetsAnswer, AdminError> {
        self.change_within(TIMEOUT, Method::POST, &named(GROUPS, group, "/reset-live-offsets"), request).await
    }
}
