//! The name of a group or a user in a request.

use std::collections::HashMap;

use axum::extract::{FromRequestParts, Path, Query};
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};

/// The name in the path or, if that is `-`, in the query parameter `name`. HTTP clients remove the path segments
/// `.` and `..`, and a segment cannot be empty, but Kafka clients may choose all three as names.
pub(super) struct Name(pub String);

impl<S: Send + Sync> FromRequestParts<S> for Name {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Response> {
        let Path(segment) =
            Path::<String>::from_request_parts(parts, state).await.map_err(IntoResponse::into_response)?;
        let query = Query::<HashMap<String, String>>::try_from_uri(&parts.uri).ok();
        let named = query.filter(|_| segment == "-").and_then(|Query(mut query)| query.remove("name"));
        Ok(Self(named.unwrap_or(segment)))
    }
}
