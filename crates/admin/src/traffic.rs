//! Reports the traffic within and between racks.

use axum::Json;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use chronik_admin_types::v1::{RACK_TRAFFIC, RackTraffic, TrafficFilter};

use super::api_error::ApiError;
use super::route::{Backend, LIMIT, Route};
use super::{bound, filter};

const PARAMETERS: &[(&str, &str)] = &[
    ("node", "only the traffic of this node with its clients, and what it sends to other nodes"),
    ("topic", "only this topic"),
    ("client_id", "a substring of the client id"),
    LIMIT,
];

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read("nodes", &RACK_TRAFFIC)
            .summary("Show the traffic between racks, and the settings that would reduce it.")
            .query(PARAMETERS)
            .handler(traffic),
    ]
}

async fn traffic(
    State(backend): Backend,
    filter: Result<Query<TrafficFilter>, QueryRejection>,
) -> Result<Json<RackTraffic>, ApiError> {
    let filter = filter::read(filter, PARAMETERS, |filter| filter.limit)?;
    bound::require_visible(filter.topic.as_deref())?;
    Ok(Json(backend.traffic(filter).await?))
}
