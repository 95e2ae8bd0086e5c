//! The name of a group or a user in a request.

use axum::extract::{FromRequestParts, Path, Query};
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use serde::Deserialize;

use crate::api_error::ApiError;

#[derive(Deserialize)]
struct Parameters {
    name: Option<String>,
}

/// The name in the path or, if that is `-`, in the query parameter `name`. HTTP clients remove the path segments
/// `.` and `..`, and a segment cannot be empty, but Kafka clients may choose all three as names.
pub(super) struct Name(pub String);

impl<S: Send + Sync> FromRequestParts<S> for Name {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Response> {
        let Path(segment) =
            Path::<String>::from_request_parts(parts, state).await.map_err(IntoResponse::into_response)?;
        let Query(Parameters { name }) = Query::try_from_uri(&parts.uri).map_err(|rejection| {
            ApiError::invalid_request(rejection.status(), rejection.body_text(), "the parameters are name")
                .into_response()
        })?;
        Ok(Self(name.filter(|_| segment == "-").unwrap_or(segment)))
    }
}
