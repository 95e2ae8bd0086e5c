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
    AlterLinkRequest, ChangeLinkRequest, CompareLinkRequest, CreateLinkRequest, LinkAnswer, LinkComparison,
    LinkDescription, LinkDetail, LinkExtras, LinkPromotion, LinkPromotionWithProgress, LinkVerification,
    Links, PromoteLinkedRequest, ReattachRequest, Reattachment, Role, VerifyLinkRequest, WithLinkExtras,
};
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::ResponseFuture;
use crate::api_error::ApiError;
use crate::audit::Audit;
use crate::auth::allow;
use crate::body::{RequestBody, parse, read, receive};
use crate::caller::Principal;
use crate::route::{Backend, Route};

/// The most topics that an audit entry names.
const MAX_NAMED: usize = 20;

/// Manages cluster links. Problems of every request that names a link: `unknown_link` (404).
pub trait Linking: Send + Sync + 'static {
    /// Lists the links.
    fn links(&self) -> ResponseFuture<Links>;
    /// Describes a link. Only the role admin sees the ACLs and users that are not copied.
    fn link_for(&self, name: String, role: Role) -> ResponseFuture<LinkDetail>;
    /// Describes a link for an admin.
    fn link(&self, name: String) -> ResponseFuture<LinkDetail> {
        self.link_for(name, Role::Admin)
    }
    /// The principal mapping of a link; empty if there is no such link.
    fn link_principals(&self, name: &str) -> BTreeMap<String, String>;
    /// Creates a link. Problems: `link_exists`, `feature_level_too_low` (409), `source_unavailable` (422).
    fn create_link_with(&self, request: CreateLinkRequest, extras: LinkExtras) -> ResponseFuture<LinkAnswer>;
    /// Creates a link without extras.
    fn create_link(&self, request: CreateLinkRequest) -> ResponseFuture<LinkAnswer> {
        self.create_link_with(request, LinkExtras::default())
    }
    /// Changes a link. Problem: `source_unavailable` (422).
    fn alter_link_with(
        &self,
        name: String,
        request: AlterLinkRequest,
        extras: LinkExtras,
    ) -> ResponseFuture<LinkAnswer>;
    /// Changes a link without extras.
    fn alter_link(&self, name: String, request: AlterLinkRequest) -> ResponseFuture<LinkAnswer> {
        self.alter_link_with(name, request, LinkExtras::default())
    }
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
    ) -> ResponseFuture<LinkPromotionWithProgress>;
    /// Promotes for an admin, within one request.
    fn promote_linked(&self, request: PromoteLinkedRequest) -> ResponseFuture<LinkPromotion> {
        let response = self.promote_linked_for(request, None, Role::Admin);
        Box::pin(async move { Ok(response.await?.promotion) })
    }
    /// Promotes for an admin, or returns the progress.
    fn continue_promotion(
        &self,
        request: PromoteLinkedRequest,
        run: String,
    ) -> ResponseFuture<LinkPromotionWithProgress> {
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

impl RequestBody for CreateLinkRequest {
    const EXAMPLE: &str =
        r#"{"name": "old", "connection": {"bootstrap": ["old-kafka:9092"]}, "topics": ["orders*"]}"#;
}

impl RequestBody for AlterLinkRequest {
    const EXAMPLE: &str = r#"{"rate": 52428800}"#;
}

impl RequestBody for ReattachRequest {
    const EXAMPLE: &str = r#"{"topics": ["orders"], "dry_run": true}"#;
}

impl<R: RequestBody> RequestBody for WithLinkExtras<R> {
    const EXAMPLE: &str = R::EXAMPLE;
}

impl RequestBody for LinkExtras {
    const EXAMPLE: &str = r#"{"principals": {"User:sa-1": "User:billing"}}"#;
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
        Route::json::<Links>(TAG, "get", "/admin/v1/links").summary("List cluster links with their lag.").handler(list),
        Route::json::<LinkAnswer>(TAG, "post", "/admin/v1/links")
            .summary("Create a link that copies topics from another cluster. Requires the role admin.")
            .body::<WithLinkExtras<CreateLinkRequest>>()
            .handler(create),
        Route::json::<LinkDescription>(TAG, "get", "/admin/v1/links/{link}")
            .summary("Describe a link: its topics, their lag, and what is not copied. Only the role admin sees ACLs and users.")
            .handler(describe),
        Route::json::<LinkAnswer>(TAG, "patch", "/admin/v1/links/{link}")
            .summary("Change a link's connection, patterns or rate. Requires the role admin.")
            .body::<WithLinkExtras<AlterLinkRequest>>()
            .handler(alter),
        Route::json::<LinkAnswer>(TAG, "delete", "/admin/v1/links/{link}")
            .summary("Delete a link. Its topics stay read-only until they are promoted or deleted.")
            .body::<ChangeLinkRequest>()
            .handler(delete),
        Route::json::<Reattachment>(TAG, "post", "/admin/v1/links/{link}/reattach")
            .summary("Delete promoted topics with what was written to them, and let the link copy them again.")
            .body::<ReattachRequest>()
            .handler(reattach),
        Route::json::<LinkAnswer>(TAG, "post", "/admin/v1/links/{link}/pause")
            .summary("Stop reading from a link's source.")
            .body::<ChangeLinkRequest>()
            .handler(|backend, name, body| pause(backend, name, body, true)),
        Route::json::<LinkAnswer>(TAG, "post", "/admin/v1/links/{link}/resume")
            .summary("Resume a link, and try its stopped partitions again.")
            .body::<ChangeLinkRequest>()
            .handler(|backend, name, body| pause(backend, name, body, false)),
        Route::json::<LinkPromotionWithProgress>(TAG, "post", "/admin/v1/link-promotions")
            .summary("Open linked topics for writes. Check promoted and blockers in the response.")
            .body::<PromoteLinkedRequest>()
            .query(&[("run", "Lets the checks outlast the request: empty at first, and then progress.run of the last response.")])
            .handler(promote),
        Route::json::<LinkComparison>(TAG, "post", "/admin/v1/links/{link}/compare")
            .summary("Compare a link's topics, partition counts, log starts and group offsets with its source.")
            .body::<CompareLinkRequest>()
            .handler(compare),
        Route::json::<LinkVerification>(TAG, "post", "/admin/v1/topics/{topic}/verify-link")
            .summary("Compare a partition of a linked or promoted topic with its source.")
            .body::<VerifyLinkRequest>()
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
) -> Result<Json<LinkDescription>, ApiError> {
    let mut description = LinkDescription::default();
    description.detail = backend.link_for(name.clone(), key.role).await?;
    if key.role == Role::Admin {
        description.principals = backend.link_principals(&name);
    }
    Ok(Json(description))
}

/// Lets an admin's change pass, and audits anybody else's attempt.
fn for_admins(key: &Principal, audit: Audit) -> Result<Audit, ApiError> {
    match allow(key, Role::Admin) {
        Ok(()) => Ok(audit),
        Err(refusal) => {
            audit.end(refusal.code());
            Err(refusal)
        }
    }
}

/// Reads a request and its extras separately: flattening them would accept unknown fields.
async fn read_with_extras<R: RequestBody>(body: Body) -> Result<(R, LinkExtras), ApiError> {
    let bytes = receive::<R>(body).await?;
    let mut fields: Map<String, Value> = serde_json::from_slice(&bytes).unwrap_or_default();
    let count = fields.len();
    fields.retain(|name, _| !LinkExtras::FIELDS.contains(&name.as_str()));
    if fields.len() == count {
        return Ok((parse(&bytes)?, LinkExtras::default()));
    }
    Ok((parse(Value::Object(fields).to_string().as_bytes())?, parse(&bytes)?))
}

async fn create(
    State(backend): Backend,
    Extension(key): Extension<Principal>,
    body: Body,
) -> Result<Json<LinkAnswer>, ApiError> {
    let (request, extras) = read_with_extras::<CreateLinkRequest>(body).await?;
    let audit =
        Audit::new("link.create", format!("link {}", request.name), request.dry_run, request.reason.as_ref());
    for_admins(&key, audit)?.record(backend.create_link_with(request, extras)).await.map(Json)
}

async fn alter(
    State(backend): Backend,
    Extension(key): Extension<Principal>,
    Path(name): Path<String>,
    body: Body,
) -> Result<Json<LinkAnswer>, ApiError> {
    let (request, extras) = read_with_extras::<AlterLinkRequest>(body).await?;
    let audit = Audit::new("link.alter", format!("link {name}"), request.dry_run, request.reason.as_ref());
    for_admins(&key, audit)?.record(backend.alter_link_with(name, request, extras)).await.map(Json)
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
) -> Result<Json<LinkPromotionWithProgress>, ApiError> {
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
        Ok(response) => audit.end(if response.promotion.promoted || dry_run { "ok" } else { "blocked" }),
        Err(error) => audit.end(error.code()),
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
