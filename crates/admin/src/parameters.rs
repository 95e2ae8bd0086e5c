//! The parameters in the path of a request. A handler's pattern, such as `NodeId(node)`, selects how they are parsed.

use axum::extract::{FromRequestParts, Path, Query};
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use serde::Deserialize;

use crate::api_error::ApiError;

/// The values that a handler takes from a request whose path has `N` parameters. They are parsed before the body.
pub(crate) trait Parameters<const N: usize>: Sized + Send {
    fn parse(segments: [String; N], head: &Parts) -> Result<Self, ApiError>;
}

impl Parameters<0> for () {
    fn parse([]: [String; 0], _: &Parts) -> Result<Self, ApiError> {
        Ok(())
    }
}

/// The only parameter, as text.
pub(crate) struct Name(pub String);

impl Parameters<1> for Name {
    fn parse([name]: [String; 1], _: &Parts) -> Result<Self, ApiError> {
        Ok(Self(name))
    }
}

/// Several parameters, as text.
pub(crate) struct Names<const N: usize>(pub [String; N]);

impl<const N: usize> Parameters<N> for Names<N> {
    fn parse(names: [String; N], _: &Parts) -> Result<Self, ApiError> {
        Ok(Self(names))
    }
}

/// The id of a node.
pub(crate) struct NodeId(pub i32);

impl Parameters<1> for NodeId {
    fn parse([id]: [String; 1], _: &Parts) -> Result<Self, ApiError> {
        number(&id, "a node id").map(Self)
    }
}

/// A topic and the number of one of its partitions.
pub(crate) struct Partition(pub String, pub i32);

impl Parameters<2> for Partition {
    fn parse([topic, partition]: [String; 2], _: &Parts) -> Result<Self, ApiError> {
        Ok(Self(topic, number(&partition, "a partition number")?))
    }
}

/// Parses an integer in a path.
pub(crate) fn number(text: &str, what: &str) -> Result<i32, ApiError> {
    text.parse().ok().filter(|number| *number >= 0).ok_or_else(|| {
        let detail = format!("{what} must be a non-negative integer");
        ApiError::bad_request(detail, "see chronikctl status")
    })
}

#[derive(Deserialize)]
struct NameQuery {
    name: Option<String>,
}

/// Returns the names and the decoded values of the parameters in a path.
///
/// The group or user `-` stands for the query parameter `name`. HTTP clients remove the path segments `.` and `..`, and
/// a segment cannot be empty, but Kafka clients may choose all three as names.
pub(crate) async fn segments(head: &mut Parts) -> Result<Vec<(String, String)>, Response> {
    let path = Path::<Vec<(String, String)>>::from_request_parts(head, &()).await;
    let Path(mut segments) = path.map_err(IntoResponse::into_response)?;
    for (_, value) in segments.iter_mut().filter(|(kind, _)| kind == "group" || kind == "user") {
        let Query(NameQuery { name }) = Query::try_from_uri(&head.uri).map_err(|rejection| {
            ApiError::invalid_query(&rejection, "the parameters are name").into_response()
        })?;
        if let Some(name) = name.filter(|_| value == "-") {
            *value = name;
        }
    }
    Ok(segments)
}
