//! Creating, altering, trimming, deleting and erasing topics.

use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::{Extension, Json};
use chronik_admin_types::v1::{
    ALTER_TOPIC, AlterTopicRequest, CREATE_TOPIC, ChangedValue, CreateTopicRequest, DELETE_TOPIC,
    DELETED_TOPICS, DeleteTopicRequest, DeletedTopics, ERASE_TOPIC, EraseTopicRequest, TOPIC_CLIENTS,
    TOPIC_ERASURES, TRIM_TOPIC, TopicAnswer, TopicClients, TopicErasures, TrimTopicAnswer, TrimTopicRequest,
    UNDELETE_TOPIC, UndeleteTopicRequest,
};

use crate::ResponseFuture;
use crate::api_error::ApiError;
use crate::audit::{Audit, first_values};
use crate::auth::allow_new_name;
use crate::body::{RequestBody, read};
use crate::bound::{self, topics};
use crate::caller::Principal;
use crate::route::{Backend, Route};

/// The operations on topics.
pub trait TopicAdmin {
    /// Creates a topic. Problems: `topic_exists` (409), `invalid_…` (422), `limit_reached`, `feature_level_too_low` (409).
    fn create_topic(&self, request: CreateTopicRequest) -> ResponseFuture<TopicAnswer>;
    /// Adds partitions to a topic and changes its settings; if one of the two is rejected, neither happens.
    /// Problems: `invalid_…` (422), `internal_topic` (409) for another number of partitions.
    fn alter_topic(&self, topic: String, request: AlterTopicRequest) -> ResponseFuture<TopicAnswer>;
    /// Deletes a topic. Problems: `internal_topic` (409).
    fn delete_topic(&self, topic: String, request: DeleteTopicRequest) -> ResponseFuture<TopicAnswer>;
    /// Deletes the oldest records of a topic. Problems: `invalid_request`, `offset_out_of_range` (422), `internal_topic`,
    /// `policy_violation`, `restoring` (409), `leaderless` (503).
    fn trim_topic(&self, topic: String, request: TrimTopicRequest) -> ResponseFuture<TrimTopicAnswer>;
    /// Starts to erase deleted topics. Problems: `topic_exists`, `feature_level_too_low` (409), `archive_unavailable` (503).
    fn erase_topic(&self, topic: String, request: EraseTopicRequest) -> ResponseFuture<TopicErasures>;
    /// The progress of [`Self::erase_topic`].
    fn topic_erasures(&self, topic: String) -> ResponseFuture<TopicErasures>;
    /// The deleted topics that can be brought back.
    fn deleted_topics(&self) -> ResponseFuture<DeletedTopics>;
    /// Brings a deleted topic back. Problems: `topic_exists` (409) if another one has the name.
    fn undelete_topic(&self, topic: String, request: UndeleteTopicRequest) -> ResponseFuture<TopicAnswer>;
    /// The clients that wrote to or read from a topic on any node in the last minutes.
    fn topic_clients(&self, topic: String) -> ResponseFuture<TopicClients>;
}

impl RequestBody for CreateTopicRequest {
    const EXAMPLE: &str = r#"{"topic": "orders", "partitions": 6, "replication_factor": 3, "config": {"retention.ms": "3600000"}}"#;
}

impl RequestBody for AlterTopicRequest {
    const EXAMPLE: &str =
        r#"{"partitions": 12, "config": {"retention.ms": "3600000", "retention.bytes": null}}"#;
}

impl RequestBody for DeleteTopicRequest {
    const EXAMPLE: &str = r#"{"dry_run": true, "reason": "not needed any more"}"#;
}

impl RequestBody for UndeleteTopicRequest {
    const EXAMPLE: &str = r#"{"new_name": "orders-as-they-were"}"#;
}

impl RequestBody for TrimTopicRequest {
    const EXAMPLE: &str = r#"{"partitions": [0], "before_offset": 1200, "dry_run": true}"#;
}

impl RequestBody for EraseTopicRequest {
    const EXAMPLE: &str = r#"{"dry_run": true, "reason": "personal data"}"#;
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::change("topics", &CREATE_TOPIC)
            .summary("Create a topic. 200 for a dry run.")
            .statuses(&[200, 201])
            .handler(create),
        Route::change("topics", &ALTER_TOPIC)
            .summary("Add partitions to a topic and change its settings, atomically.")
            .handler(alter),
        Route::change("topics", &DELETE_TOPIC).summary("Delete a topic.").handler(delete),
        Route::read("topics", &DELETED_TOPICS)
            .summary("List deleted topics that can be restored.")
            .handler(deleted),
        Route::change("topics", &UNDELETE_TOPIC).summary("Restore a deleted topic.").handler(undelete),
        Route::read("topics", &TOPIC_CLIENTS)
            .summary(
                "Clients that produced to or consumed from a topic in the last five minutes, on any node.",
            )
            .handler(clients),
        Route::change("topics", &TRIM_TOPIC)
            .summary("Delete the records before an offset or a time. Check each partition for an error.")
            .handler(trim),
        Route::change("topics", &ERASE_TOPIC)
            .summary("Start to erase a deleted topic from all disks and the archive.")
            .handler(erase),
        Route::read("topics", &TOPIC_ERASURES)
            .summary("The progress of a deleted topic's erasure.")
            .handler(erasure_progress),
    ]
}

async fn create(State(backend): Backend, body: Body) -> Result<(StatusCode, Json<TopicAnswer>), ApiError> {
    let request: CreateTopicRequest = read(body).await?;
    let (topic, dry_run) = (request.topic.clone(), request.dry_run);
    topics::require_creation(&topic)?;
    let audit = Audit::new("topic.create", format!("topic {topic}"), dry_run, request.reason.as_ref());
    let response = match audit.record(backend.create_topic(request)).await {
        Ok(response) => response,
        Err(error) => return Err(topics::without_collision(&*backend, &topic, error).await),
    };
    Ok((if dry_run { StatusCode::OK } else { StatusCode::CREATED }, Json(response)))
}

async fn alter(
    State(backend): Backend,
    Path(topic): Path<String>,
    body: Body,
) -> Result<Json<TopicAnswer>, ApiError> {
    let request: AlterTopicRequest = read(body).await?;
    topics::require_alteration(&topic, &request)?;
    let object = format!("topic {topic}");
    let partitions = request.partitions.map(|_| "partitions".to_owned());
    let set = request.config.keys().cloned().chain(partitions).collect();
    let audit = Audit::new("topic.alter", object, request.dry_run, request.reason.as_ref()).sets(set);
    audit.record(backend.alter_topic(topic, request)).await.map(Json)
}

async fn delete(
    State(backend): Backend,
    Path(topic): Path<String>,
    body: Body,
) -> Result<Json<TopicAnswer>, ApiError> {
    let request: DeleteTopicRequest = read(body).await?;
    topics::require_deletion(&topic)?;
    let object = format!("topic {topic}");
    let audit = Audit::new("topic.delete", object, request.dry_run, request.reason.as_ref());
    // The number of deleted records is noted too. It is not in the metadata.
    audit
        .record_values(backend.delete_topic(topic, request), |response| response.changes.clone())
        .await
        .map(Json)
}

async fn deleted(State(backend): Backend) -> Result<Json<DeletedTopics>, ApiError> {
    let mut deleted = backend.deleted_topics().await?;
    deleted.topics.retain(|it| bound::sees_topic(&it.topic));
    Ok(Json(deleted))
}

async fn undelete(
    State(backend): Backend,
    Extension(key): Extension<Principal>,
    Path(topic): Path<String>,
    body: Body,
) -> Result<Json<TopicAnswer>, ApiError> {
    let request: UndeleteTopicRequest = read(body).await?;
    topics::require_undeletion(&*backend, &topic, &request).await?;
    let object = format!("topic {topic}");
    let audit = Audit::new("topic.undelete", object, request.dry_run, request.reason.as_ref());
    if let Err(refusal) = allow_new_name(&*backend, &key, Some(&topic), request.new_name.as_ref()) {
        audit.end(refusal.code().as_str());
        return Err(refusal);
    }
    let name = request.new_name.clone().unwrap_or_else(|| topic.clone());
    match audit.record(backend.undelete_topic(topic, request)).await {
        Ok(response) => Ok(Json(response)),
        Err(error) => Err(topics::without_collision(&*backend, &name, error).await),
    }
}

async fn clients(State(backend): Backend, Path(topic): Path<String>) -> Result<Json<TopicClients>, ApiError> {
    Ok(Json(backend.topic_clients(topic).await?))
}

async fn trim(
    State(backend): Backend,
    Path(topic): Path<String>,
    body: Body,
) -> Result<Json<TrimTopicAnswer>, ApiError> {
    let request: TrimTopicRequest = read(body).await?;
    let object = format!("topic {topic}");
    let audit =
        Audit::new("records.delete", object, request.dry_run, request.reason.as_ref()).sets(Vec::new());
    let response = audit.record_values(backend.trim_topic(topic, request), log_starts).await?;
    Ok(Json(response))
}

/// The number of deleted records, and the log start offsets that moved.
fn log_starts(response: &TrimTopicAnswer) -> Vec<ChangedValue> {
    let records = ChangedValue { name: "records".into(), old: Some(response.records.to_string()), new: None };
    let moved = response.partitions.iter().filter(|one| one.to > one.from).map(|one| ChangedValue {
        name: format!("{}-{}", response.topic, one.partition),
        old: Some(one.from.to_string()),
        new: Some(format!("{}{}", one.to, if one.error.is_some() { " (failed)" } else { "" })),
    });
    first_values(std::iter::once(records).chain(moved))
}

/// Needs the role `admin`, because it also destroys the topic's backups.
async fn erase(
    State(backend): Backend,
    Path(topic): Path<String>,
    body: Body,
) -> Result<Json<TopicErasures>, ApiError> {
    let request: EraseTopicRequest = read(body).await?;
    let audit = Audit::new("topic.purge", format!("topic {topic}"), request.dry_run, request.reason.as_ref());
    audit.sets(Vec::new()).record_values(backend.erase_topic(topic, request), ids).await.map(Json)
}

async fn erasure_progress(
    State(backend): Backend,
    Path(topic): Path<String>,
) -> Result<Json<TopicErasures>, ApiError> {
    Ok(Json(backend.topic_erasures(topic).await?))
}

fn ids(erasures: &TopicErasures) -> Vec<ChangedValue> {
    let ids = erasures.topics.iter().map(|topic| topic.topic_id.clone());
    first_values(ids.map(|id| ChangedValue { name: "id".into(), old: Some(id), new: None }))
}
