//! Request bodies: JSON of bounded size, or MessagePack for records. Unknown fields are rejected.

use std::marker::PhantomData;

use axum::body::{Body, Bytes, to_bytes};
use chronik_admin_types::ErrorCode::InvalidRequest;
use chronik_admin_types::v1::{Declaration, Encoding};
use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer};
use serde_json::error::Category;

use super::api_error::ApiError;

/// Reads the body of an operation. An empty body counts as `{}`.
pub(super) async fn read<T: DeserializeOwned>(declaration: &Declaration, body: Body) -> Result<T, ApiError> {
    parse(declaration, &receive(declaration, body).await?)
}

async fn receive(declaration: &Declaration, body: Body) -> Result<Bytes, ApiError> {
    to_bytes(body, declaration.max_body).await.map_err(|_| too_large(declaration.max_body, hint(declaration)))
}

/// The error about a body that exceeds its limit in bytes.
pub(super) fn too_large(limit: usize, hint: impl Into<String>) -> ApiError {
    let detail = format!("the body was not received or is larger than {limit} bytes");
    ApiError::new(413, InvalidRequest, detail, hint)
}

/// Parses a body that has been received.
pub(super) fn parse<T: DeserializeOwned>(declaration: &Declaration, bytes: &[u8]) -> Result<T, ApiError> {
    let json: &[u8] = if bytes.is_empty() { b"{}" } else { bytes };
    let mut json = serde_json::Deserializer::from_slice(json);
    let (field, error) = match serde_path_to_error::deserialize(&mut json) {
        Ok(read) => match json.end() {
            Ok(()) => return Ok(read),
            Err(error) => (String::new(), error),
        },
        Err(error) => (error.path().to_string(), error.into_inner()),
    };
    Err(invalid(&field, &error, hint(declaration)))
}

/// Like [`parse`], in either encoding.
pub(super) fn parse_as<T: DeserializeOwned>(
    encoding: Encoding,
    declaration: &Declaration,
    bytes: &[u8],
) -> Result<T, ApiError> {
    if encoding == Encoding::Json {
        return parse(declaration, bytes);
    }
    encoding.decode(bytes).map_err(|error| {
        // Tracking the fields takes time, so only an invalid body is read again with them.
        let error = encoding.decode::<WithFieldInError<T>>(bytes).err().unwrap_or(error);
        let hint = format!("{}, or the same fields in MessagePack", hint(declaration));
        ApiError::new(400, InvalidRequest, format!("invalid MessagePack in the request body: {error}"), hint)
    })
}

/// Reads a `T` only to name the field of its error.
struct WithFieldInError<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for WithFieldInError<T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        serde_path_to_error::deserialize(from).map(|_: T| Self(PhantomData)).map_err(|error| {
            let (field, cause) = (error.path().to_string(), error.inner().to_string());
            let text = in_words(&field, &cause);
            D::Error::custom(if text == cause && field != "." { format!("{field}: {cause}") } else { text })
        })
    }
}

fn invalid(field: &str, error: &serde_json::Error, hint: String) -> ApiError {
    let status = match error.classify() {
        Category::Data => 422,
        Category::Io | Category::Syntax | Category::Eof => 400,
    };
    let detail = format!("invalid request body: {}", in_words(field, &error.to_string()));
    ApiError::new(status, InvalidRequest, detail, hint)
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

fn hint(declaration: &Declaration) -> String {
    format!("send JSON such as {}", declaration.example.unwrap_or("{}"))
}
