//! Node settings, as the admin API changes them.

use chronik_admin::{Answer, SettingsStore};
use chronik_common::admin::v1::{AlterSettingsRequest, AlteredSettings, LiveSettings};

use super::problem::problem;
use crate::{Node, node_settings};

impl SettingsStore for Node {
    fn live_settings(&self) -> LiveSettings {
        node_settings::list(&self.context)
    }

    fn alter_settings(&self, request: AlterSettingsRequest) -> Answer<AlteredSettings> {
        let context = self.context.clone();
        Box::pin(async move { node_settings::alter(&context, request).await.map_err(problem) })
    }
}
