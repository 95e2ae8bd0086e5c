//! Creating, altering and deleting topics.

use axum::Json;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use chronik_admin_types::v1::{
    AlterTopicRequest, CreateTopicRequest, DeleteTopicRequest, DeletedTopics, TopicAnswer, TopicClients,
    UndeleteTopicRequest,
};

use crate::api_error::ApiError;
use crate::audit::Audit;
use crate::body::{RequestBody, read};
use crate::route::{Backend, Route};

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

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::json::<TopicAnswer>("topics", "post", "/admin/v1/topics")
            .summary("Create a topic. 200 for a dry run.")
            .body::<CreateTopicRequest>()
            .statuses(&[200, 201])
            .handler(create),
        Route::json::<TopicAnswer>("topics", "patch", "/admin/v1/topics/{topic}")
            .summary("Add partitions to a topic and change its settings, atomically.")
            .body::<AlterTopicRequest>()
            .handler(alter),
        Route::json::<TopicAnswer>("topics", "delete", "/admin/v1/topics/{topic}")
            .summary("Delete a topic.")
            .body::<DeleteTopicRequest>()
            .handler(delete),
        Route::json::<DeletedTopics>("topics", "get", "/admin/v1/deleted-topics")
            .summary("List deleted topics that can be restored.")
            .handler(deleted),
        Route::json::<TopicAnswer>("topics", "post", "/admin/v1/topics/{topic}/undelete")
            .summary("Restore a deleted topic.")
            .body::<UndeleteTopicRequest>()
            .handler(undelete),
        Route::json::<TopicClients>("topics", "get", "/admin/v1/topics/{topic}/clients")
            .summary(
                "Clients that produced to or consumed from a topic in the last five minutes, on any node.",
            )
            .handler(clients),
    ]
}

async fn create(State(backend): Backend, body: Body) -> Result<(StatusCode, Json<TopicAnswer>), ApiError> {
    let request: CreateTopicRequest = read(body).await?;
    let dry_run = request.dry_run;
    let object = format!("topic {}", request.topic);
    let audit = Audit::new("topic.create", object, dry_run, request.reason.as_ref());
    let answer = audit.record(backend.create_topic(request)).await?;
    Ok((if dry_run { StatusCode::OK } else { StatusCode::CREATED }, Json(answer)))
}

async fn alter(
    State(backend): Backend,
    Path(topic): Path<String>,
    body: Body,
) -> Result<Json<TopicAnswer>, ApiError> {
    let request: AlterTopicRequest = read(body).await?;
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
    let object = format!("topic {topic}");
    let audit = Audit::new("topic.delete", object, request.dry_run, request.reason.as_ref());
    // The number of deleted records is noted too. It is not in the metadata.
    audit.record_values(backend.delete_topic(topic, request), |answer| answer.changes.clone()).await.map(Json)
}

async fn deleted(State(backend): Backend) -> Result<Json<DeletedTopics>, ApiError> {
    Ok(Json(backend.deleted_topics().await?))
}

async fn undelete(
    State(backend): Backend,
    Path(topic): Path<String>,
    body: Body,
) -> Result<Json<TopicAnswer>, ApiError> {
    let request: UndeleteTopicRequest = read(body).await?;
    let object = format!("topic {topic}");
    let audit = Audit::new("topic.undelete", object, request.dry_run, request.reason.as_ref());
    audit.record(backend.undelete_topic(topic, request)).await.map(Json)
}

async fn clients(State(backend): Backend, Path(topic): Path<String>) -> Result<Json<TopicClients>, ApiError> {
    Ok(Json(backend.topic_clients(topic).await?))
}
