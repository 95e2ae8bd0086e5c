//! The calls for node settings that are changed at run time.

use reqwest::Method;

use super::{AdminClient, AdminError};
use crate::admin::v1::{AlterSettingsRequest, AlteredSettings, AlteredSettingsWithEffect, LiveSettings};

impl AdminClient {
    /// The node settings that are set at run time.
    pub async fn live_settings(&self) -> Result<LiveSettings, AdminError> {
        self.question("admin/v1/settings").await.map_err(too_old_for("changing settings at run time"))
    }

    /// Sets and removes run-time values of node settings.
    pub async fn alter_settings(
        &self,
        request: &AlterSettingsRequest,
    ) -> Result<AlteredSettings, AdminError> {
        Ok(self.alter_settings_with_effect(request).await?.altered)
    }

    /// Like [`AdminClient::alter_settings`]; the dry run of topic defaults also counts the records that they delete.
    pub async fn alter_settings_with_effect(
        &self,
        request: &AlterSettingsRequest,
    ) -> Result<AlteredSettingsWithEffect, AdminError> {
        let altered = self.change_by(Method::PATCH, "admin/v1/settings", request).await;
        altered.map_err(too_old_for("changing settings at run time"))
    }
}

/// Explains the error of a node that does not have the route.
pub(super) fn too_old_for(feature: &str) -> impl FnOnce(AdminError) -> AdminError {
    move |mut error| {
        if let AdminError::Refused { problem, .. } = &mut error
            && problem.code == "not_found"
        {
            problem.detail = format!("this node's version does not support {feature}");
            problem.hint = "upgrade the node, or use a newer one with --admin".into();
        }
        error
    }
}
