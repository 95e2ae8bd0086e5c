//! Deleting the oldest records of a topic.

use axum::Json;
use axum::body::Body;
use axum::extract::{Path, State};
use chronik_admin_types::v1::{ChangedValue, TrimTopicAnswer, TrimTopicRequest};

use crate::api_error::ApiError;
use crate::audit::{Audit, MAX_VALUES};
use crate::body::{RequestBody, read};
use crate::route::{Backend, Route};

impl RequestBody for TrimTopicRequest {
    const EXAMPLE: &str = r#"{"partitions": [0], "before_offset": 1200, "dry_run": true}"#;
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::json::<TrimTopicAnswer>("topics", "post", "/admin/v1/topics/{topic}/trim")
            .summary("Delete the records before an offset or a time. Check each partition for an error.")
            .body::<TrimTopicRequest>()
            .handler(trim),
    ]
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
    audit.record_values(backend.trim_topic(topic, request), log_starts).await.map(Json)
}

/// The number of deleted records, and the log start offsets that moved.
fn log_starts(answer: &TrimTopicAnswer) -> Vec<ChangedValue> {
    let records = ChangedValue { name: "records".into(), old: Some(answer.records.to_string()), new: None };
    let moved = answer.partitions.iter().filter(|one| one.to > one.from).map(|one| ChangedValue {
        name: format!("{}-{}", answer.topic, one.partition),
        old: Some(one.from.to_string()),
        new: Some(format!("{}{}", one.to, if one.error.is_some() { " (failed)" } else { "" })),
    });
    std::iter::once(records).chain(moved).take(MAX_VALUES).collect()
}
