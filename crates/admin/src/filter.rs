//! Reads the query of a request into a struct.

use axum::extract::Query;
use axum::http::Uri;
use chronik_status::select::MAX_LIMIT;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::api_error::ApiError;
use crate::call::Call;

/// Returns the filter, or an error that names the declared parameters.
pub(super) fn read<F: DeserializeOwned>(call: &Call) -> Result<F, ApiError> {
    parse(call, &call.head.uri)
}

/// Like [`read`], for a query that may also have the parameter `cursor`.
pub(super) fn read_with_cursor<F: DeserializeOwned>(call: &Call) -> Result<(F, Option<String>), ApiError> {
    #[derive(Deserialize)]
    struct Page {
        cursor: Option<String>,
    }
    let pairs = call.head.uri.query().unwrap_or_default().split('&');
    let others: Vec<_> = pairs.filter(|pair| !pair.starts_with("cursor=")).collect();
    let uri = format!("/?{}", others.join("&")).parse::<Uri>().map_err(ApiError::internal)?;
    Ok((parse(call, &uri)?, read::<Page>(call)?.cursor))
}

fn parse<F: DeserializeOwned>(call: &Call, uri: &Uri) -> Result<F, ApiError> {
    let Query(filter) = Query::try_from_uri(uri).map_err(|rejection| {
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
