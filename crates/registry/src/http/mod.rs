//! Confluent's REST API as two functions: [`route`] reads a request, and [`render`] writes a response.
//!
//! Neither parses a schema or needs the state.

mod bodies;
mod parameters;
mod routes;

use serde_json::json;

pub use self::routes::route;
use crate::schema::to_json;
use crate::{Change, Error, Query, Response};

/// The media type of the API.
pub const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";
/// The media types of responses, in the order of preference.
const MEDIA_TYPES: [&str; 3] = [MEDIA_TYPE, "application/vnd.schemaregistry+json", "application/json"];

/// An HTTP request.
#[derive(Debug, Clone, Copy)]
pub struct Request<'a> {
    /// Its method, in capitals.
    pub method: &'a str,
    /// Its path, still percent-encoded.
    pub path: &'a str,
    /// Its query string, without the question mark.
    pub query: &'a str,
    /// Its header `Content-Type`.
    pub content_type: Option<&'a str>,
    /// Its body. Reading can stop beyond [`BODY_BYTES`](crate::limits::BODY_BYTES).
    pub body: &'a [u8],
}

/// What a request asks for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Route {
    /// Pass it to [`State::query`](crate::State::query).
    Query(Query),
    /// Pass it to a [`Draft`](crate::Draft).
    Change(Change),
    /// Every authenticated caller gets this response.
    Constant(Response),
}

/// Whether a request has the parameter `force=true`.
pub fn is_forced(request: &Request<'_>) -> bool {
    parameters::Parameters::new(request.query).flag("force")
}

/// Returns the status and the body of a response.
pub fn render(result: &Result<Response, Error>) -> (u16, Vec<u8>) {
    match result {
        Ok(Response::Text(text)) => (200, text.clone().into_bytes()),
        Ok(response) => (200, to_json(response)),
        Err(error) => (error.status(), error_body(error.code(), &error.to_string())),
    }
}

/// The body of an error, also for those of the server, such as 401 or 50003 for a failure to reach the leader.
pub fn error_body(code: u32, message: &str) -> Vec<u8> {
    to_json(&json!({ "error_code": code, "message": message }))
}

/// The `Content-Type` of the response to a request with this header `Accept`.
pub fn media_type(accept: Option<&str>) -> &'static str {
    let is_accepted =
        |name: &&str| accept.is_some_and(|list| list.split(',').any(|item| is_media_type(item, name)));
    MEDIA_TYPES.into_iter().find(is_accepted).unwrap_or(MEDIA_TYPE)
}

fn is_media_type(header: &str, name: &str) -> bool {
    header.split(';').next().is_some_and(|essence| essence.trim().eq_ignore_ascii_case(name))
}
