//! The calls for node settings that are changed at run time.

use chronik_admin_types::ErrorCode::NotFound;
use chronik_admin_types::v1::{
    ALTER_SETTINGS, AlterSettingsRequest, LIST_SETTINGS, LiveSettings, SettingsReport,
};

use super::{AdminClient, AdminError};

impl AdminClient {
    /// The node settings that are set at run time.
    pub async fn live_settings(&self) -> Result<LiveSettings, AdminError> {
        self.fetch_current(&LIST_SETTINGS, [], &[])
            .await
            .map_err(too_old_for("changing settings at run time"))
    }

    /// Sets and removes run-time values. A dry run of topic defaults counts the records that they delete.
    pub async fn change_settings(
        &self,
        request: &AlterSettingsRequest,
    ) -> Result<SettingsReport, AdminError> {
        let altered = self.send(&ALTER_SETTINGS, [], request).await;
        altered.map_err(too_old_for("changing settings at run time"))
    }
}

/// Explains the error of a node that does not have the route.
pub(crate) fn too_old_for(feature: &str) -> impl FnOnce(AdminError) -> AdminError {
    move |mut error| {
        if let AdminError::Refused { problem, .. } = &mut error
            && problem.code == NotFound
        {
            problem.detail = format!("this node's version does not support {feature}");
            problem.hint = "upgrade the node, or use a newer one with --admin".into();
        }
        error
    }
}
