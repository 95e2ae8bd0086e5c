//! Dry runs of the changes that have no plan to show. The response is 204, or the problem that the change would get.
//!
//! The request types of these routes are released without a field `dry_run`, so it is read separately. Older nodes
//! reject it as an unknown field.
//!
//! Must never: take a `dry_run` that it cannot read for `false`.

use std::collections::BTreeMap;

use axum::body::Body;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use chronik_admin_types::AddNodeRequest;
use chronik_admin_types::v1::{AclEntry, PromoteRequest, QuotaEntity};
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::api_error::ApiError;
use crate::body::{RequestBody, parse, receive};
use crate::{ResponseFuture, StoredKey};

/// A change to validate.
pub enum Proposal {
    /// The invitation of a node.
    AddNode(AddNodeRequest),
    /// The promotion of a standby.
    Promote(PromoteRequest),
    /// A new API key.
    CreateKey(StoredKey),
    /// The password of a new or existing user.
    SetPassword {
        /// The user.
        name: String,
        /// The password.
        password: String,
    },
    /// Limits of a quota; `None` removes one.
    AlterQuota(QuotaEntity, BTreeMap<String, Option<f64>>),
    /// New ACL entries.
    CreateAcls(Vec<AclEntry>),
}

/// What dry runs need of the node.
pub trait DryRun {
    /// Returns the problem that the change would get, without making it.
    fn validate(&self, proposal: Proposal) -> ResponseFuture<()>;
}

#[derive(Deserialize)]
struct Flag {
    dry_run: bool,
}

impl RequestBody for Flag {
    const EXAMPLE: &str = r#"{"dry_run": true}"#;
}

/// Reads a body, and whether it requests a dry run.
pub(super) async fn read<T: RequestBody>(body: Body) -> Result<(T, bool), ApiError> {
    let bytes = receive::<T>(body).await?;
    let mut fields: Map<String, Value> = serde_json::from_slice(&bytes).unwrap_or_default();
    if fields.remove("dry_run").is_none() {
        return Ok((parse(&bytes)?, false));
    }
    let Flag { dry_run } = parse(&bytes)?;
    Ok((parse(Value::Object(fields).to_string().as_bytes())?, dry_run))
}

/// The response to a change that was made, or to a dry run that found no problem.
pub(super) fn respond(dry_run: bool, made: impl IntoResponse) -> Response {
    if dry_run { passed() } else { made.into_response() }
}

/// The response to a dry run that found no problem.
pub(super) fn passed() -> Response {
    StatusCode::NO_CONTENT.into_response()
}
