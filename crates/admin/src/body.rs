//! Request bodies: JSON of bounded size. Unknown fields are rejected.

use axum::body::{Body, Bytes, to_bytes};
use axum::http::StatusCode;
use chronik_admin_types::v1::{
    AlterQuotaRequest, CreateAclsRequest, CreateUserRequest, DeleteAclsRequest, DeleteQuotaRequest,
    DeleteUserRequest, NewKeyRequest, RevokeKeyRequest, SetPasswordRequest,
};
use chronik_admin_types::{AddNodeRequest, CancelRequest, RebalanceRequest, RemoveNodeRequest};
use serde::de::DeserializeOwned;
use serde_json::error::Category;

use super::api_error::ApiError;

/// Largest request body, in bytes.
pub(super) const MAX_BODY: usize = 64 * 1024;

/// What a route expects in the body.
pub(super) trait RequestBody: DeserializeOwned {
    /// A valid body, for the error message about an invalid one.
    const EXAMPLE: &str;
}

impl RequestBody for AddNodeRequest {
    const EXAMPLE: &str =
        r#"{"node_id": 4, "kafka_addr": "host4:9092", "wal_addr": "host4:9291", "raft_addr": "host4:5001"}"#;
}

impl RequestBody for RemoveNodeRequest {
    const EXAMPLE: &str = r#"{"node_id": 4, "force": false, "dry_run": true}"#;
}

impl RequestBody for RebalanceRequest {
    const EXAMPLE: &str = r#"{"topics": ["orders"], "replication_factor": 3, "dry_run": true}"#;
}

impl RequestBody for CancelRequest {
    const EXAMPLE: &str = r#"{"reason": "too slow"}"#;
}

impl RequestBody for NewKeyRequest {
    const EXAMPLE: &str = r#"{"name": "the dashboard", "role": "read"}"#;
}

impl RequestBody for RevokeKeyRequest {
    const EXAMPLE: &str = r#"{"reason": "its owner left"}"#;
}

impl RequestBody for CreateUserRequest {
    const EXAMPLE: &str = r#"{"name": "orders-service"}"#;
}

impl RequestBody for SetPasswordRequest {
    const EXAMPLE: &str = r#"{"reason": "its laptop was lost"}"#;
}

impl RequestBody for DeleteUserRequest {
    const EXAMPLE: &str = r#"{"reason": "the service is gone"}"#;
}

impl RequestBody for AlterQuotaRequest {
    const EXAMPLE: &str =
        r#"{"entity": {"user": "orders-service"}, "limits": {"producer_byte_rate": 10485760}}"#;
}

impl RequestBody for DeleteQuotaRequest {
    const EXAMPLE: &str = r#"{"entity": {"user": "orders-service"}}"#;
}

impl RequestBody for CreateAclsRequest {
    const EXAMPLE: &str = r#"{"acls": [{"principal": "User:alice", "host": "*", "permission": "allow", "operation": "read", "resource_type": "topic", "name": "orders", "pattern_type": "literal"}]}"#;
}

impl RequestBody for DeleteAclsRequest {
    const EXAMPLE: &str = r#"{"filters": [{"principal": "User:alice"}], "reason": "she has left"}"#;
}

/// Reads a body. An empty body counts as `{}`.
pub(super) async fn read<T: RequestBody>(body: Body) -> Result<T, ApiError> {
    parse(&receive::<T>(body).await?)
}

/// Receives a body without parsing it.
pub(super) async fn receive<T: RequestBody>(body: Body) -> Result<Bytes, ApiError> {
    receive_at_most::<T>(body, MAX_BODY).await
}

/// Like [`receive`], for a route with its own limit in bytes.
pub(super) async fn receive_at_most<T: RequestBody>(body: Body, limit: usize) -> Result<Bytes, ApiError> {
    to_bytes(body, limit).await.map_err(|_| {
        let detail = format!("the body was not received or is larger than {limit} bytes");
        ApiError::invalid_request(StatusCode::PAYLOAD_TOO_LARGE, detail, hint::<T>())
    })
}

/// Parses a body that has been received.
pub(super) fn parse<T: RequestBody>(bytes: &[u8]) -> Result<T, ApiError> {
    let json: &[u8] = if bytes.is_empty() { b"{}" } else { bytes };
    let mut json = serde_json::Deserializer::from_slice(json);
    let (field, error) = match serde_path_to_error::deserialize(&mut json) {
        Ok(read) => match json.end() {
            Ok(()) => return Ok(read),
            Err(error) => (String::new(), error),
        },
        Err(error) => (error.path().to_string(), error.into_inner()),
    };
    Err(invalid(&field, &error, hint::<T>()))
}

fn invalid(field: &str, error: &serde_json::Error, hint: String) -> ApiError {
    let status = match error.classify() {
        Category::Data => StatusCode::UNPROCESSABLE_ENTITY,
        Category::Io | Category::Syntax | Category::Eof => StatusCode::BAD_REQUEST,
    };
    let detail = format!("invalid request body: {}", in_words(field, &error.to_string()));
    ApiError::invalid_request(status, detail, hint)
}

/// Rewrites an error that names Rust's types in words for people. Other errors stay as they are.
fn in_words(field: &str, error: &str) -> String {
    let field = if field == "." { "the body" } else { field };
    let Some((found, wanted)) = error.rsplit_once(", expected ") else { return error.to_owned() };
    if let Some(found) = found.strip_prefix("invalid type: ") {
        let wanted = wanted.split(" at line ").next().unwrap_or(wanted);
        return format!("{field}: expected {}, got {}", kind(wanted), kind(found));
    }
    match found.strip_prefix("invalid value: integer ") {
        Some(number) => format!("{field}: {} is out of range", number.trim_matches('`')),
        None => error.to_owned(),
    }
}

fn kind(name: &str) -> &str {
    match name.trim_start_matches("a ").split(' ').next().unwrap_or(name) {
        "string" => "a string",
        "integer" | "i8" | "i16" | "i32" | "i64" | "u8" | "u16" | "u32" | "u64" | "usize" => "an integer",
        "floating" => "a fraction",
        "f32" | "f64" => "a number",
        "boolean" => "true or false",
        "sequence" => "a list",
        "map" | "struct" => "an object",
        _ => name,
    }
}

fn hint<T: RequestBody>() -> String {
    format!("send JSON such as {}", T::EXAMPLE)
}
