//! Reports the vital signs and diagnoses of Kafka clients.

use axum::Json;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use chronik_admin_types::v1::{ClientActivity, ClientFilter, LIST_CLIENTS};

use super::api_error::ApiError;
use super::route::{Backend, LIMIT, Route};
use super::{bound, filter};

const PARAMETERS: &[(&str, &str)] = &[
    ("name", "a whole client id, application name, principal, user name, group or IP address"),
    ("client_id", "a substring of the client id"),
    ("principal", "a substring of the principal"),
    ("software", "a substring of the software's name and version, separated by a blank"),
    ("node", "only what this node has measured"),
    ("topic", "only the clients of this topic, with their byte rates in it"),
    ("partition", "narrows the topic to one partition"),
    ("window_secs", "the period to cover: 60 by default; nodes keep at most 1800"),
    LIMIT,
];

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read("nodes", &LIST_CLIENTS)
            .summary("List the recent Kafka clients with their rates, errors, latency and diagnoses.")
            .query(PARAMETERS)
            .handler(list_clients),
    ]
}

async fn list_clients(
    State(backend): Backend,
    query: Result<Query<ClientFilter>, QueryRejection>,
) -> Result<Json<ClientActivity>, ApiError> {
    let filter = filter::read(query, PARAMETERS, |filter| filter.limit)?;
    if filter.partition.is_some() && filter.topic.is_none() {
        return Err(ApiError::invalid_request(
            StatusCode::BAD_REQUEST,
            "the partition has no topic",
            "add the parameter topic",
        ));
    }
    bound::require_visible(filter.topic.as_deref())?;
    Ok(Json(backend.clients(filter).await?))
}
