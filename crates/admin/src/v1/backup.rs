//! Inspects the archive and restores topics from it.

use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use chronik_admin_types::v1::{
    ABANDON_TIMELINE, ARCHIVED_CLUSTERS, ArchivedClusters, ChangedTimeline, LIFT_FENCE, LogVerification,
    MetadataVerification, PROMOTE, PromoteRequest, Promoted, RESTORE, RESUME_ARCHIVING, RestoreRequest,
    RestoreResult, Role, TimelineRequest, VERIFY_BACKUP, VERIFY_BACKUP_METADATA,
};

use super::number;
use super::observe::query::Query;
use crate::api_error::ApiError;
use crate::audit::Audit;
use crate::auth::{allow, allow_new_name};
use crate::body::{RequestBody, read};
use crate::caller::Principal;
use crate::dry_run::{self, Proposal};
use crate::route::{Backend, Route};
use crate::{Caller, ResponseFuture};

/// The operations on the archive.
pub trait BackupAdmin {
    /// The clusters in the object store. Problems: `no_archive` (409), `archive_unavailable` (503), as in the next three.
    fn archived_clusters(&self) -> ResponseFuture<ArchivedClusters>;
    /// Reads back what the archive has of a partition, from an offset on.
    fn verify_backup(&self, topic: String, partition: i32, from: i64) -> ResponseFuture<LogVerification>;
    /// Reads back the archived settings, indexes and footers of shared objects whose names sort `after` this one.
    fn verify_backup_metadata(&self, after: String) -> ResponseFuture<MetadataVerification>;
    /// Restores topics from the archive. Problems: `unknown_cluster`, `unknown_topic` (404), `no_archive`, `feature_level_too_low`
    /// (409), `archive_unavailable`, `too_few_nodes` (503).
    ///
    /// Users and ACLs are restored only for an admin. If either cluster has ACLs, the topics of another timeline need
    /// the right to read records: `forbidden` (403).
    fn restore(&self, request: RestoreRequest, by: Caller) -> ResponseFuture<RestoreResult>;
    /// Resumes paused archiving. Problems: `role_required`, `timeline_in_use` (409).
    fn resume_archiving(&self, request: TimelineRequest) -> ResponseFuture<ChangedTimeline>;
    /// Abandons a timeline. Problems: `unknown_cluster` (404), `timeline_in_use` (409).
    fn abandon_timeline(&self, name: String, request: TimelineRequest) -> ResponseFuture<ChangedTimeline>;
    /// Lifts the fences of promoted standbys.
    fn lift_fence(&self, request: TimelineRequest) -> ResponseFuture<ChangedTimeline>;
    /// Promotes a standby. Problems: `not_a_standby`, `primary_active`, `archive_incomplete` (409).
    fn promote(&self, request: PromoteRequest) -> ResponseFuture<Promoted>;
}

impl RequestBody for RestoreRequest {
    const EXAMPLE: &str =
        r#"{"topic": "orders", "new_name": "orders-at-noon", "at_ms": 1800000000000, "dry_run": true}"#;
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read("partitions", &ARCHIVED_CLUSTERS)
            .summary("List the clusters in the object store.")
            .handler(clusters),
        Route::read("partitions", &VERIFY_BACKUP)
            .summary("Verify a partition's archive by reading it back for a few seconds, starting at an offset.")
            .handler(verify),
        Route::read("partitions", &VERIFY_BACKUP_METADATA)
            .summary("Verify the archived settings, indexes and footers of shared objects by reading them back for a few seconds.")
            .query(&[("after", "the field last of the previous response")])
            .handler(verify_metadata),
        Route::change("partitions", &RESUME_ARCHIVING)
            .summary("Resume paused archiving, after a move or in a clone.")
            .handler(resume),
        Route::change("partitions", &ABANDON_TIMELINE)
            .summary("Let retention and purges delete from a timeline that no cluster uses.")
            .handler(abandon),
        Route::change("partitions", &LIFT_FENCE)
            .summary("Lift the fence that a promoted standby has left, so that the cluster accepts records again.")
            .handler(unfence),
        Route::change("partitions", &RESTORE)
            .summary("Restore topics from the archive. Users and ACLs are restored only with the role admin, which follow requires.").handler(restore),
        Route::change("partitions", &PROMOTE)
            .summary("Promote a standby, so that it accepts records.")
            .reads_dry_run().handler(promote),
    ]
}

async fn restore(
    State(backend): Backend,
    Extension(key): Extension<Principal>,
    body: Body,
) -> Result<Json<RestoreResult>, ApiError> {
    let request: RestoreRequest = read(body).await?;
    let named = request.new_name.as_ref().or(request.topic.as_ref());
    let object = named.map_or_else(|| "all topics".to_owned(), |topic| format!("topic {topic}"));
    let audit = Audit::new("topic.restore", object, request.dry_run, request.reason.as_ref());
    // A standby takes over the users and ACLs of the cluster that it follows.
    let role = if request.follow { Role::Admin } else { Role::Operator };
    let (name, new_name) = (request.topic.as_ref(), request.new_name.as_ref());
    if let Err(refusal) = allow(&key, role).and_then(|()| allow_new_name(&*backend, &key, name, new_name)) {
        audit.end(refusal.code().as_str());
        return Err(refusal);
    }
    audit.record(backend.restore(request, key.into())).await.map(Json)
}

impl RequestBody for PromoteRequest {
    const EXAMPLE: &str = r#"{"reason": "the other region is lost"}"#;
}

async fn promote(State(backend): Backend, body: Body) -> Result<Response, ApiError> {
    let (request, dry_run) = dry_run::read::<PromoteRequest>(body).await?;
    let audit = Audit::new("cluster.promote", "the cluster".to_owned(), dry_run, request.reason.as_ref());
    if dry_run {
        return audit.record(backend.validate(Proposal::Promote(request))).await.map(|()| dry_run::passed());
    }
    Ok(Json(audit.record(backend.promote(request)).await?).into_response())
}

impl RequestBody for TimelineRequest {
    const EXAMPLE: &str = r#"{"dry_run": true}"#;
}

async fn resume(State(backend): Backend, body: Body) -> Result<Json<ChangedTimeline>, ApiError> {
    let request: TimelineRequest = read(body).await?;
    let audit = Audit::new("backup.resume", "archiving".to_owned(), request.dry_run, request.reason.as_ref());
    audit.record(backend.resume_archiving(request)).await.map(Json)
}

async fn abandon(
    State(backend): Backend,
    Path(name): Path<String>,
    body: Body,
) -> Result<Json<ChangedTimeline>, ApiError> {
    let request: TimelineRequest = read(body).await?;
    let audit =
        Audit::new("backup.abandon", format!("timeline {name}"), request.dry_run, request.reason.as_ref());
    audit.record(backend.abandon_timeline(name, request)).await.map(Json)
}

async fn unfence(State(backend): Backend, body: Body) -> Result<Json<ChangedTimeline>, ApiError> {
    let request: TimelineRequest = read(body).await?;
    let audit =
        Audit::new("backup.unfence", "the fence".to_owned(), request.dry_run, request.reason.as_ref());
    audit.record(backend.lift_fence(request)).await.map(Json)
}

async fn clusters(State(backend): Backend) -> Result<Json<ArchivedClusters>, ApiError> {
    Ok(Json(backend.archived_clusters().await?))
}

async fn verify(
    State(backend): Backend,
    Path((topic, partition, from)): Path<(String, String, String)>,
) -> Result<Json<LogVerification>, ApiError> {
    let partition = number(&partition, "a partition")?;
    let from = from.parse().ok().filter(|offset| *offset >= 0).ok_or_else(|| {
        let detail = "an offset must be a non-negative integer";
        ApiError::invalid_request(StatusCode::BAD_REQUEST, detail, "start at 0")
    })?;
    Ok(Json(backend.verify_backup(topic, partition, from).await?))
}

async fn verify_metadata(State(backend): Backend, uri: Uri) -> Result<Json<MetadataVerification>, ApiError> {
    let query = Query::of(&uri, &["after"])?;
    Ok(Json(backend.verify_backup_metadata(query.get("after").unwrap_or_default().to_owned()).await?))
}
