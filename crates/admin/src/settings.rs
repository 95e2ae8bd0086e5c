//! Node settings that are changed at run time, for one node or for all.

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use chronik_admin_types::v1::{
    ALTER_SETTINGS, AlterSettingsRequest, LIST_SETTINGS, LiveSettings, SettingsReport, settings_scope,
};

use super::ResponseFuture;
use super::api_error::ApiError;
use super::audit::Audit;
use super::body::{RequestBody, read};
use super::route::{Backend, Route};

/// Where the run-time values of node settings are stored.
pub trait SettingsStore: Send + Sync + 'static {
    /// All values, as this node knows them.
    fn live_settings(&self) -> LiveSettings;
    /// Sets and removes values. Problems: `unknown_node` (404), `feature_level_too_low` (409), `unknown_setting`,
    /// `restart_required`, `invalid_config` (422), `no_leader` (503).
    fn alter_settings(&self, request: AlterSettingsRequest) -> ResponseFuture<SettingsReport>;
}

impl RequestBody for AlterSettingsRequest {
    const EXAMPLE: &str = r#"{"node_id": 2, "settings": {"replica_move_rate": "100MiB", "log_level": null}}"#;
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read("nodes", &LIST_SETTINGS)
            .summary("List the node settings and topic defaults that are set at run time.")
            .handler(list_settings),
        Route::change("nodes", &ALTER_SETTINGS)
            .summary("Set or remove run-time values of node settings or topic defaults, for one node or all.")
            .handler(alter_settings),
    ]
}

async fn list_settings(State(backend): Backend) -> Json<LiveSettings> {
    Json(backend.live_settings())
}

async fn alter_settings(State(backend): Backend, body: Body) -> Result<Json<SettingsReport>, ApiError> {
    let request: AlterSettingsRequest = read(body).await?;
    let action = if request.settings.values().any(Option::is_some) { "config.set" } else { "config.unset" };
    let audit = Audit::new(action, settings_scope(request.node_id), request.dry_run, request.reason.as_ref());
    // The response has the exact values, so other changes of the same node are left out of the entry.
    let audit = audit.sets(Vec::new());
    audit.record_values(backend.alter_settings(request), |response| response.changes.clone()).await.map(Json)
}
