//! Cluster links. Only an admin may set where a link connects, because the nodes then send credentials there, and copy ACLs
//! from there.

use std::collections::BTreeMap;

use axum::body::Body;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Path, Query, State};
use axum::http::HeaderMap;
use axum::http::header::USER_AGENT;
use axum::{Extension, Json};
use chronik_admin_types::v1::{
    ALTER_LINK, Access, COMPARE_LINK, CREATE_LINK, ChangeLinkRequest, CompareLinkRequest, DELETE_LINK,
    DESCRIBE_LINK, LIST_LINKS, LinkAnswer, LinkComparison, LinkInfo, LinkVerification, Links, NewLinkRequest,
    PAUSE_LINK, PROMOTE_LINKED, PromoteLinkedRequest, PromotionReport, REATTACH, RESUME_LINK,
    ReattachRequest, Reattachment, Role, UpdateLinkRequest, VERIFY_LINK, VerifyLinkRequest,
};
use serde::Deserialize;

use crate::ResponseFuture;
use crate::api_error::ApiError;
use crate::audit::Audit;
use crate::auth::allow;
use crate::body::{RequestBody, read};
use crate::caller::Principal;
use crate::route::{Backend, Route};

/// The most topics that an audit entry names.
const MAX_NAMED: usize = 20;

/// Manages cluster links. Problems of every request that names a link: `unknown_link` (404).
pub trait Linking: Send + Sync + 'static {
    /// Lists the links.
    fn links(&self) -> ResponseFuture<Links>;
    /// Describes a link. Only the role admin sees the ACLs and users that are not copied.
    fn link_for(&self, name: String, role: Role) -> ResponseFuture<LinkInfo>;
    /// Describes a link for an admin.
    fn link(&self, name: String) -> ResponseFuture<LinkInfo> {
        self.link_for(name, Role::Admin)
    }
    /// The principal mapping of a link; empty if there is no such link.
    fn link_principals(&self, name: &str) -> BTreeMap<String, String>;
    /// Creates a link. Problems: `link_exists`, `feature_level_too_low` (409), `source_unavailable` (422).
    fn create_link(&self, request: NewLinkRequest) -> ResponseFuture<LinkAnswer>;
    /// Changes a link. Problem: `source_unavailable` (422).
    fn alter_link(&self, name: String, request: UpdateLinkRequest) -> ResponseFuture<LinkAnswer>;
    /// Pauses or resumes a link.
    fn pause_link(
        &self,
        name: String,
        request: ChangeLinkRequest,
        pauses: bool,
    ) -> ResponseFuture<LinkAnswer>;
    /// Deletes promoted topics, so that the link copies them again. Problems: `not_promoted`, `not_at_source`,
    /// `link_paused`, `feature_level_too_low` (409), `source_unavailable` (422), `leaderless` (503).
    fn reattach(&self, name: String, request: ReattachRequest) -> ResponseFuture<Reattachment>;
    /// Deletes a link, and keeps its topics.
    fn delete_link(&self, name: String, request: ChangeLinkRequest) -> ResponseFuture<LinkAnswer>;
    /// Promotes linked topics, or reports the blockers. With a `run`, which is empty at first, it returns the
    /// progress if the checks take long. Only the role admin sees warnings about ACLs. Problems:
    /// `unknown_topic` (404), `not_linked` (409).
    fn promote_linked_for(
        &self,
        request: PromoteLinkedRequest,
        run: Option<String>,
        role: Role,
    ) -> ResponseFuture<PromotionReport>;
    /// Promotes for an admin, within one request.
    fn promote_linked(&self, request: PromoteLinkedRequest) -> ResponseFuture<PromotionReport> {
        self.promote_linked_for(request, None, Role::Admin)
    }
    /// Promotes for an admin, or returns the progress.
    fn continue_promotion(
        &self,
        request: PromoteLinkedRequest,
        run: String,
    ) -> ResponseFuture<PromotionReport> {
        self.promote_linked_for(request, Some(run), Role::Admin)
    }
    /// Compares what is not records with the source. Problems: `unknown_topic` (404), `not_linked` (409).
    fn compare_link(&self, name: String, request: CompareLinkRequest) -> ResponseFuture<LinkComparison>;
    /// Compares a partition with its source for a few seconds. Problems: `not_linked` (409), `verification_failed` (503).
    fn verify_link(&self, topic: String, request: VerifyLinkRequest) -> ResponseFuture<LinkVerification>;
    /// Like [`Self::verify_link`], but records that were not compared are the problem `verification_incomplete` (409).
    fn verify_link_completely(
        &self,
        topic: String,
        request: VerifyLinkRequest,
    ) -> ResponseFuture<LinkVerification>;
}

impl RequestBody for NewLinkRequest {
    const EXAMPLE: &str =
        r#"{"name": "old", "connection": {"bootstrap": ["old-kafka:9092"]}, "topics": ["orders*"]}"#;
}

impl RequestBody for UpdateLinkRequest {
    const EXAMPLE: &str = r#"{"rate": 52428800}"#;
}

impl RequestBody for ReattachRequest {
    const EXAMPLE: &str = r#"{"topics": ["orders"], "dry_run": true}"#;
}

impl RequestBody for ChangeLinkRequest {
    const EXAMPLE: &str = r#"{"reason": "maintenance at the source"}"#;
}

impl RequestBody for PromoteLinkedRequest {
    const EXAMPLE: &str = r#"{"topics": ["orders"], "dry_run": true}"#;
}

impl RequestBody for CompareLinkRequest {
    const EXAMPLE: &str = r#"{"topics": ["orders"]}"#;
}

impl RequestBody for VerifyLinkRequest {
    const EXAMPLE: &str = r#"{"partition": 0}"#;
}

pub(super) fn routes() -> Vec<Route> {
    const TAG: &str = "links";
    vec![
        Route::read(TAG, &LIST_LINKS).summary("List cluster links with their lag.").handler(list),
        Route::change(TAG, &CREATE_LINK)
            .summary("Create a link that copies topics from another cluster. Requires the role admin.")
            .handler(create),
        Route::read(TAG, &DESCRIBE_LINK)
            .summary("Describe a link: its topics, their lag, and what is not copied. Only the role admin sees ACLs and users.")
            .handler(describe),
        Route::change(TAG, &ALTER_LINK)
            .summary("Change a link's connection, patterns or rate. Requires the role admin.")
            .handler(alter),
        Route::change(TAG, &DELETE_LINK)
            .summary("Delete a link. Its topics stay read-only until they are promoted or deleted.")
            .handler(delete),
        Route::change(TAG, &REATTACH)
            .summary("Delete promoted topics with what was written to them, and let the link copy them again.")
            .handler(reattach),
        Route::change(TAG, &PAUSE_LINK)
            .summary("Stop reading from a link's source.")
            .handler(|backend, name, body| pause(backend, name, body, true)),
        Route::change(TAG, &RESUME_LINK)
            .summary("Resume a link, and try its stopped partitions again.")
            .handler(|backend, name, body| pause(backend, name, body, false)),
        Route::change(TAG, &PROMOTE_LINKED)
            .summary("Open linked topics for writes. Check promoted and blockers in the response.")
            .query(&[("run", "Lets the checks outlast the request: empty at first, and then progress.run of the last response.")])
            .handler(promote),
        Route::change(TAG, &COMPARE_LINK)
            .summary("Compare a link's topics, partition counts, log starts and group offsets with its source.")
            .handler(compare),
        Route::change(TAG, &VERIFY_LINK)
            .summary("Compare a partition of a linked or promoted topic with its source.")
            .query(&[("partial", "With false, records that were not compared are an error. The default is true, except for older versions of chronikctl.")])
            .handler(verify),
    ]
}

async fn list(State(backend): Backend) -> Result<Json<Links>, ApiError> {
    Ok(Json(backend.links().await?))
}

async fn describe(
    State(backend): Backend,
    Extension(key): Extension<Principal>,
    Path(name): Path<String>,
) -> Result<Json<LinkInfo>, ApiError> {
    let mut description = backend.link_for(name.clone(), key.role).await?;
    if key.role == Role::Admin {
        description.principals = backend.link_principals(&name);
    }
    Ok(Json(description))
}

/// Lets an admin's change pass, and audits anybody else's attempt.
fn authorize(key: &Principal, access: Access, audit: Audit) -> Result<Audit, ApiError> {
    match allow(key, access.role()) {
        Ok(()) => Ok(audit),
        Err(refusal) => {
            audit.end(refusal.code().as_str());
            Err(refusal)
        }
    }
}

async fn create(
    State(backend): Backend,
    Extension(key): Extension<Principal>,
    body: Body,
) -> Result<Json<LinkAnswer>, ApiError> {
    let request: NewLinkRequest = read(body).await?;
    let audit =
        Audit::new("link.create", format!("link {}", request.name), request.dry_run, request.reason.as_ref());
    authorize(&key, CREATE_LINK.access, audit)?.record(backend.create_link(request)).await.map(Json)
}

async fn alter(
    State(backend): Backend,
    Extension(key): Extension<Principal>,
    Path(name): Path<String>,
    body: Body,
) -> Result<Json<LinkAnswer>, ApiError> {
    let request: UpdateLinkRequest = read(body).await?;
    let audit = Audit::new("link.alter", format!("link {name}"), request.dry_run, request.reason.as_ref());
    authorize(&key, ALTER_LINK.access, audit)?.record(backend.alter_link(name, request)).await.map(Json)
}

async fn delete(
    State(backend): Backend,
    Path(name): Path<String>,
    body: Body,
) -> Result<Json<LinkAnswer>, ApiError> {
    let request: ChangeLinkRequest = read(body).await?;
    let audit = Audit::new("link.delete", format!("link {name}"), request.dry_run, request.reason.as_ref());
    audit.record(backend.delete_link(name, request)).await.map(Json)
}

async fn reattach(
    State(backend): Backend,
    Path(name): Path<String>,
    body: Body,
) -> Result<Json<Reattachment>, ApiError> {
    let request: ReattachRequest = read(body).await?;
    let mut objects = vec![format!("link {name}")];
    objects.extend(request.topics.iter().take(MAX_NAMED).map(|topic| format!("topic {topic}")));
    objects.extend((request.topics.len() > MAX_NAMED).then(|| "further topics".to_owned()));
    objects.extend(request.all.then(|| "all promoted topics".to_owned()));
    let audit = Audit::new("link.reattach", objects.join(", "), request.dry_run, request.reason.as_ref());
    audit.record(backend.reattach(name, request)).await.map(Json)
}

async fn pause(
    State(backend): Backend,
    Path(name): Path<String>,
    body: Body,
    pauses: bool,
) -> Result<Json<LinkAnswer>, ApiError> {
    let request: ChangeLinkRequest = read(body).await?;
    let action = if pauses { "link.pause" } else { "link.resume" };
    let audit = Audit::new(action, format!("link {name}"), request.dry_run, request.reason.as_ref());
    audit.record(backend.pause_link(name, request, pauses)).await.map(Json)
}

#[derive(Deserialize)]
struct PromotionQuery {
    run: Option<String>,
}

async fn promote(
    State(backend): Backend,
    Extension(key): Extension<Principal>,
    query: Result<Query<PromotionQuery>, QueryRejection>,
    body: Body,
) -> Result<Json<PromotionReport>, ApiError> {
    let Query(PromotionQuery { run }) = query.map_err(|rejection| {
        ApiError::invalid_request(rejection.status(), rejection.body_text(), "the only parameter is run")
    })?;
    let request: PromoteLinkedRequest = read(body).await?;
    let topics = request.topics.iter().take(MAX_NAMED).map(|topic| format!("topic {topic}"));
    let mut objects: Vec<_> = request.link.iter().map(|link| format!("link {link}")).chain(topics).collect();
    objects.extend((request.topics.len() > MAX_NAMED).then(|| "further topics".to_owned()));
    let object = objects.join(", ") + if request.force { " by force" } else { "" };
    let (dry_run, audit) =
        (request.dry_run, Audit::new("link.promote", object, request.dry_run, request.reason.as_ref()));
    let response = backend.promote_linked_for(request, run, key.role).await.map_err(ApiError::from);
    match &response {
        Ok(response) if response.progress.is_some() => audit.withdraw(),
        Ok(response) => audit.end(if response.promoted || dry_run { "ok" } else { "blocked" }),
        Err(error) => audit.end(error.code().as_str()),
    }
    response.map(Json)
}

async fn compare(
    State(backend): Backend,
    Path(name): Path<String>,
    body: Body,
) -> Result<Json<LinkComparison>, ApiError> {
    Ok(Json(backend.compare_link(name, read(body).await?).await?))
}

#[derive(Deserialize)]
struct VerificationQuery {
    partial: Option<bool>,
}

async fn verify(
    State(backend): Backend,
    Path(topic): Path<String>,
    query: Result<Query<VerificationQuery>, QueryRejection>,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<LinkVerification>, ApiError> {
    let Query(VerificationQuery { partial }) = query.map_err(|rejection| {
        ApiError::invalid_request(rejection.status(), rejection.body_text(), "partial is true or false")
    })?;
    // A chronikctl that lacks the parameter prints "Equal" for a partial result.
    let is_chronikctl =
        headers.get(USER_AGENT).is_some_and(|agent| agent.as_bytes().starts_with(b"chronik/"));
    let request = read(body).await?;
    Ok(Json(if partial.unwrap_or(!is_chronikctl) {
        backend.verify_link(topic, request).await?
    } else {
        backend.verify_link_completely(topic, request).await?
    }))
}
