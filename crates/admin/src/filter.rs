//! Reads the query of a list that the nodes filter.

use axum::extract::Query;
use axum::extract::rejection::QueryRejection;
use axum::http::StatusCode;

use super::api_error::ApiError;

const MAX_LIMIT: usize = 10_000;

/// Returns the filter, or an error that names the parameters or the range of the limit.
pub(super) fn read<F>(
    query: Result<Query<F>, QueryRejection>,
    parameters: &[(&str, &str)],
    limit: fn(&F) -> Option<usize>,
) -> Result<F, ApiError> {
    let Query(filter) = query.map_err(|rejection| {
        let names: Vec<_> = parameters.iter().map(|(name, _)| *name).collect();
        let hint = format!("the parameters are {}", names.join(", "));
        ApiError::invalid_request(rejection.status(), rejection.body_text(), hint)
    })?;
    if limit(&filter).is_some_and(|limit| !(1..=MAX_LIMIT).contains(&limit)) {
        let hint = format!("use a limit from 1 to {MAX_LIMIT}");
        return Err(ApiError::invalid_request(StatusCode::BAD_REQUEST, "the limit is out of range", hint));
    }
    Ok(filter)
}
