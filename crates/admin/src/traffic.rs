//! Reports the traffic within and between racks.

use axum::Json;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use chronik_admin_types::v1::{RackTraffic, TrafficFilter};

use super::api_error::ApiError;
use super::route::{Backend, LIMIT, Route};

const MAX_LIMIT: usize = 10_000;
const PARAMETERS: &[(&str, &str)] = &[
    ("node", "only the traffic of this node with its clients, and what it sends to other nodes"),
    ("topic", "only this topic"),
    ("client_id", "a substring of the client id"),
    LIMIT,
];

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::json::<RackTraffic>("nodes", "get", "/admin/v1/traffic")
            .summary("Show the traffic between racks, and the settings that would reduce it.")
            .query(PARAMETERS)
            .handler(traffic),
    ]
}

async fn traffic(
    State(backend): Backend,
    filter: Result<Query<TrafficFilter>, QueryRejection>,
) -> Result<Json<RackTraffic>, ApiError> {
    let Query(filter) = filter.map_err(|rejection| {
        let names: Vec<_> = PARAMETERS.iter().map(|(name, _)| *name).collect();
        let hint = format!("the parameters are {}", names.join(", "));
        ApiError::invalid_request(rejection.status(), rejection.body_text(), hint)
    })?;
    if filter.limit.is_some_and(|limit| !(1..=MAX_LIMIT).contains(&limit)) {
        let hint = format!("use a limit from 1 to {MAX_LIMIT}");
        return Err(ApiError::invalid_request(StatusCode::BAD_REQUEST, "the limit is out of range", hint));
    }
    Ok(Json(backend.traffic(filter).await?))
}
