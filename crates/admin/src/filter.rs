//! Reads the query of a request into a struct.

use axum::extract::Query;
use chronik_status::select::MAX_LIMIT;
use serde::de::DeserializeOwned;

use crate::api_error::ApiError;
use crate::call::Call;

/// Returns the filter, or an error that names the declared parameters.
pub(super) fn read<F: DeserializeOwned>(call: &Call) -> Result<F, ApiError> {
    let Query(filter) = Query::try_from_uri(&call.head.uri).map_err(|rejection| {
        let names: Vec<_> = call.declaration.query.iter().map(|(name, _)| *name).collect();
        ApiError::invalid_query(&rejection, format!("the parameters are {}", names.join(", ")))
    })?;
    Ok(filter)
}

/// Rejects a limit that is out of range.
pub(super) fn check_limit(limit: Option<usize>) -> Result<(), ApiError> {
    if limit.is_some_and(|limit| !(1..=MAX_LIMIT).contains(&limit)) {
        let hint = format!("use a limit from 1 to {MAX_LIMIT}");
        return Err(ApiError::bad_request("the limit is out of range", hint));
    }
    Ok(())
}
