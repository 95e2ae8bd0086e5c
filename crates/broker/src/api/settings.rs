//! Node settings, as the admin API changes them.

use chronik_admin::ambient::consequences;
use chronik_admin::{ResponseFuture, SettingsStore};
use chronik_admin_types::v1::{AlterSettingsRequest, LiveSettings, SettingsReport};

use super::problem::problem;
use crate::Node;
use chronik_operations::changes::node_settings;

impl SettingsStore for Node {
    fn live_settings(&self) -> LiveSettings {
        node_settings::list(&self.context)
    }

    fn alter_settings(&self, request: AlterSettingsRequest) -> ResponseFuture<SettingsReport> {
        let (context, topics) = (self.context.clone(), self.topic_changes.clone());
        Box::pin(async move {
            let altered = node_settings::alter(&context, request, &consequences()).await.map_err(problem)?;
            let changes = node_settings::topic_defaults_of(&context, &altered.changes);
            let effect = if altered.dry_run {
                topics.effect_of_defaults(altered.node_id, changes).await
            } else {
                None
            };
            Ok(SettingsReport { effect, ..altered })
        })
    }
}
