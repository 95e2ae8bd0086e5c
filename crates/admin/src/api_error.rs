//! Problems as HTTP responses.

use axum::Json;
use axum::extract::rejection::QueryRejection;
use axum::http::header::{ALLOW, CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use chronik_admin_types::ErrorCode::{
    self, InvalidRequest, MethodNotAllowed, QuotaExceeded, TooManyFailures,
};
use chronik_admin_types::{PROBLEM_JSON, Problem};
use chronik_node::base::errors::ServiceError;

/// A problem as an HTTP response.
pub(crate) struct ApiError {
    problem: Box<Problem>,
    /// For 405: the methods that the route has.
    allow: Option<String>,
    /// For 429 and 503: the seconds to wait before the next attempt.
    retry_after: u64,
}

impl From<Problem> for ApiError {
    fn from(problem: Problem) -> Self {
        Self { problem: Box::new(problem), allow: None, retry_after: 1 }
    }
}

impl From<ServiceError> for ApiError {
    fn from(error: ServiceError) -> Self {
        crate::problem(error).into()
    }
}

impl ApiError {
    /// A problem whose title is the name of its status.
    pub(super) fn new(
        status: u16,
        code: ErrorCode,
        detail: impl Into<String>,
        hint: impl Into<String>,
    ) -> Self {
        let title = StatusCode::from_u16(status).ok().and_then(|status| status.canonical_reason());
        Problem::new(status, code, title.unwrap_or("Bad Request"), detail, hint).into()
    }

    /// The HTTP status.
    pub(super) fn status(&self) -> u16 {
        self.problem.status
    }

    /// The code of the problem.
    pub(super) fn code(&self) -> &ErrorCode {
        &self.problem.code
    }

    /// A request whose path, query or headers are invalid.
    pub(super) fn bad_request(detail: impl Into<String>, hint: impl Into<String>) -> Self {
        Self::new(400, InvalidRequest, detail, hint)
    }

    /// The query does not have the parameters of the route.
    pub(super) fn invalid_query(rejection: &QueryRejection, hint: impl Into<String>) -> Self {
        Self::bad_request(rejection.body_text(), hint)
    }

    /// The request has no valid key or token.
    pub(super) fn unauthorized(detail: impl Into<String>, hint: &str) -> Self {
        Self::new(401, ErrorCode::Unauthorized, detail, hint)
    }

    /// The key or token does not allow the request.
    pub(super) fn forbidden(detail: String, hint: impl Into<String>) -> Self {
        Self::new(403, ErrorCode::Forbidden, detail, hint)
    }

    /// A bug.
    pub(super) fn internal(error: impl std::fmt::Display) -> Self {
        let hint = "report this as a bug in Chronik";
        Self::new(500, ErrorCode::Internal, error.to_string(), hint)
    }

    pub(super) fn into_problem(self) -> Problem {
        *self.problem
    }

    /// The user of a bound caller has used up a quota.
    pub(super) fn quota_exceeded(principal: &str, quota: &str, wait: std::time::Duration) -> Self {
        let retry_after = wait.as_secs().saturating_add(1);
        let detail = format!("{principal} has exceeded its quota {quota}");
        let hint = format!("wait {retry_after} s, or ask an administrator to raise the quota");
        Self { retry_after, ..Self::new(429, QuotaExceeded, detail, hint) }
    }

    /// The caller has sent too many wrong keys, and may try again after `retry_after` seconds.
    pub(super) fn too_many_failures(retry_after: u64) -> Self {
        let detail = "too many requests with a wrong key came from this address";
        let hint = format!("wait {retry_after} s, then send a valid key; valid keys are never rate-limited");
        Self { retry_after, ..Self::new(429, TooManyFailures, detail, hint) }
    }

    /// The route does not have the method. `allow` lists those that it has.
    pub(super) fn method_not_allowed(allow: String) -> Self {
        let (detail, hint) = ("this route does not support this method", format!("use {allow}"));
        Self { allow: Some(allow), ..Self::new(405, MethodNotAllowed, detail, hint) }
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let code = StatusCode::from_u16(self.problem.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let mut response = (code, Json(self.problem)).into_response();
        let headers = response.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static(PROBLEM_JSON));
        if code == StatusCode::UNAUTHORIZED {
            headers.insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        if [StatusCode::TOO_MANY_REQUESTS, StatusCode::SERVICE_UNAVAILABLE].contains(&code) {
            headers.insert(RETRY_AFTER, HeaderValue::from(self.retry_after));
        }
        if let Some(Ok(allow)) = self.allow.map(HeaderValue::try_from) {
            headers.insert(ALLOW, allow);
        }
        response
    }
}
