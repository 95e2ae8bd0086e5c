//! Erasing deleted topics. It needs the role `admin`, because it also destroys their backups.

use axum::Json;
use axum::body::Body;
use axum::extract::{Path, State};
use chronik_admin_types::v1::{ChangedValue, EraseTopicRequest, TopicErasures};

use crate::api_error::ApiError;
use crate::audit::{Audit, MAX_VALUES};
use crate::body::{RequestBody, read};
use crate::route::{Backend, Route};

impl RequestBody for EraseTopicRequest {
    const EXAMPLE: &str = r#"{"dry_run": true, "reason": "personal data"}"#;
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::json::<TopicErasures>("topics", "post", "/admin/v1/erasures/{topic}")
            .summary("Start to erase a deleted topic from all disks and the archive.")
            .body::<EraseTopicRequest>()
            .handler(erase),
        Route::json::<TopicErasures>("topics", "get", "/admin/v1/erasures/{topic}")
            .summary("The progress of a deleted topic's erasure.")
            .handler(progress),
    ]
}

async fn erase(
    State(backend): Backend,
    Path(topic): Path<String>,
    body: Body,
) -> Result<Json<TopicErasures>, ApiError> {
    let request: EraseTopicRequest = read(body).await?;
    let audit = Audit::new("topic.purge", format!("topic {topic}"), request.dry_run, request.reason.as_ref());
    audit.sets(Vec::new()).record_values(backend.erase_topic(topic, request), ids).await.map(Json)
}

async fn progress(
    State(backend): Backend,
    Path(topic): Path<String>,
) -> Result<Json<TopicErasures>, ApiError> {
    Ok(Json(backend.topic_erasures(topic).await?))
}

fn ids(erasures: &TopicErasures) -> Vec<ChangedValue> {
    let topics = erasures.topics.iter().take(MAX_VALUES);
    topics
        .map(|topic| ChangedValue { name: "id".into(), old: Some(topic.topic_id.clone()), new: None })
        .collect()
}
