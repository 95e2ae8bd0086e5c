//! Recovery of partitions that have permanently lost a majority of their replicas.

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use chronik_admin_types::v1::{RecoveryAnswer, RecoveryRequest};

use crate::api_error::ApiError;
use crate::audit::Audit;
use crate::body::{RequestBody, read};
use crate::route::{Backend, Route};

impl RequestBody for RecoveryRequest {
    const EXAMPLE: &str = r#"{"lost": [2, 3], "dry_run": true}"#;
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::json::<RecoveryAnswer>("partitions", "post", "/admin/v1/recovery")
            .summary("Recover partitions that have permanently lost a majority of their replicas, from the surviving ones.")
            .body::<RecoveryRequest>().handler(recover),
    ]
}

async fn recover(State(backend): Backend, body: Body) -> Result<Json<RecoveryAnswer>, ApiError> {
    let request: RecoveryRequest = read(body).await?;
    let lost = request.lost.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    let object = if lost.is_empty() { "partitions".to_owned() } else { format!("nodes {lost}") };
    let audit = Audit::new("partitions.recover", object, request.dry_run, request.reason.as_ref());
    audit.record(backend.recover(request)).await.map(Json)
}
