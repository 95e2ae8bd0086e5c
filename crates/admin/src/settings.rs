//! The configuration of a node, and the settings that are changed at run time, for one node or for all.

use axum::Json;
use axum::response::IntoResponse;
use chronik_admin_types::v1::{
    ALTER_SETTINGS, AlterSettingsRequest, LIST_SETTINGS, NODE_CONFIG, Object, SettingsReport, UNSET_SETTINGS,
};
use chronik_operations::changes::node_settings;

use crate::api_error::ApiError;
use crate::audit::{Audited, ChangeCall};
use crate::forward::{self, Outgoing};
use crate::parameters::Name;
use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![
        // Only the node itself knows its configuration.
        Route::json(&NODE_CONFIG).raw(async |call, Name(id), _| {
            let response = forward::to_node(&call, &id, Outgoing::of(&call)).await?;
            Ok(response.unwrap_or_else(|| Json(call.context.config_view()).into_response()))
        }),
        Route::read(&LIST_SETTINGS, async |call, ()| Ok(node_settings::list(&call.context))),
        Route::change(&ALTER_SETTINGS, alter),
    ]
}

async fn alter(
    call: ChangeCall,
    (): (),
    request: AlterSettingsRequest,
) -> Result<Audited<SettingsReport>, ApiError> {
    let scope = request.node_id.map_or(Object::AllNodes, Object::Node);
    let sets_values = request.settings.values().any(Option::is_some);
    let audit = if sets_values { call.audit(scope) } else { call.audit_as(UNSET_SETTINGS, scope) };
    let change =
        node_settings::alter_with_effect(&call.context, &call.topic_changes, request, &call.consequences);
    // The response has the exact values, so other changes of the same node are left out of the entry.
    audit.sets(Vec::new()).record_values(change, |report| report.changes.clone()).await
}
