//! What is in the archive, and restoring topics from there.

use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::{Extension, Json};
use chronik_common::admin::v1::{
    ArchivedClusters, PromoteRequest, Promoted, RestoreAnswer, RestoreRequest, Role, VerifiedLog,
};

use super::number;
use crate::audit::Audit;
use crate::auth::allow;
use crate::body::{RequestBody, read};
use crate::caller::Principal;
use crate::refusal::Refusal;
use crate::routes::Backend;

impl RequestBody for RestoreRequest {
    const EXAMPLE: &str =
        r#"{"topic": "orders", "new_name": "orders-at-noon", "at_ms": 1800000000000, "dry_run": true}"#;
}

pub(super) async fn restore(
    State(backend): Backend,
    Extension(key): Extension<Principal>,
    body: Body,
) -> Result<Json<RestoreAnswer>, Refusal> {
    let request: RestoreRequest = read(body).await?;
    let named = request.new_name.as_ref().or(request.topic.as_ref());
    let object = named.map_or_else(|| "all topics".to_owned(), |topic| format!("topic {topic}"));
    let audit = Audit::new("topic.restore", object, request.dry_run, request.reason.as_ref());
    // A standby takes over the users and ACLs of the cluster that it follows.
    if request.follow
        && let Err(refusal) = allow(&key, Role::Admin)
    {
        audit.end(refusal.code());
        return Err(refusal);
    }
    audit.record(backend.restore(request, key.into())).await.map(Json)
}

impl RequestBody for PromoteRequest {
    const EXAMPLE: &str = r#"{"reason": "the other region is lost"}"#;
}

pub(super) async fn promote(State(backend): Backend, body: Body) -> Result<Json<Promoted>, Refusal> {
    let request: PromoteRequest = read(body).await?;
    let audit = Audit::new("cluster.promote", "the cluster".to_owned(), false, request.reason.as_ref());
    audit.record(backend.promote(request)).await.map(Json)
}

pub(super) async fn clusters(State(backend): Backend) -> Result<Json<ArchivedClusters>, Refusal> {
    Ok(Json(backend.archived_clusters().await?))
}

pub(super) async fn verify(
    State(backend): Backend,
    Path((topic, partition, from)): Path<(String, String, String)>,
) -> Result<Json<VerifiedLog>, Refusal> {
    let partition = number(&partition, "a partition")?;
    let from = from.parse().ok().filter(|offset| *offset >= 0).ok_or_else(|| {
        let detail = "an offset is a whole number from 0 on";
        Refusal::invalid_request(StatusCode::BAD_REQUEST, detail, "begin with 0")
    })?;
    Ok(Json(backend.verify_backup(topic, partition, from).await?))
}
