//! Leaders and replicas of partitions, and their recovery after the loss of a majority.

use axum::Json;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::header::IF_MATCH;
use axum::http::{HeaderMap, StatusCode};
use chronik_admin_types::OperationView;
use chronik_admin_types::v1::{
    MOVE_REPLICAS, MoveReplicasRequest, RECOVER_PARTITIONS, RecoveryReport, RecoveryRequest, TRANSFER_LEADER,
    TransferLeaderAnswer, TransferLeaderRequest,
};

use super::number;
use crate::ResponseFuture;
use crate::api_error::ApiError;
use crate::audit::Audit;
use crate::body::{RequestBody, read};
use crate::route::{ACCEPTED_OR_DRY_RUN, Backend, Route};

/// The operations on partitions.
pub trait PartitionAdmin {
    /// Transfers the leadership of a partition. Problems: `not_a_replica` (422), `not_in_sync`, `node_down`,
    /// `node_drained`, `node_demoted`, `volume_impaired` (409), `leaderless`, `transfer_failed` (503).
    fn transfer_leader(
        &self,
        topic: String,
        partition: i32,
        request: TransferLeaderRequest,
    ) -> ResponseFuture<TransferLeaderAnswer>;
    /// Starts to move a partition to other replicas, or plans the move. Problems: `epoch_mismatch` (412) if the
    /// partition's leader epoch is not `expected_epoch`, `operation_running` (409), `invalid_replica_assignment`
    /// (422).
    fn move_replicas(
        &self,
        topic: String,
        partition: i32,
        expected_epoch: Option<i32>,
        request: MoveReplicasRequest,
    ) -> ResponseFuture<OperationView>;
    /// Recovers partitions that have permanently lost a majority of their replicas, each from a surviving
    /// log. Problems: `unknown_node` (404), `node_alive`, `too_few_nodes`, `feature_level_too_low` (409).
    fn recover(&self, request: RecoveryRequest) -> ResponseFuture<RecoveryReport>;
}

impl RequestBody for TransferLeaderRequest {
    const EXAMPLE: &str = r#"{"to": 2, "dry_run": true}"#;
}

impl RequestBody for MoveReplicasRequest {
    const EXAMPLE: &str = r#"{"replicas": [2, 3, 4], "dry_run": true}"#;
}

impl RequestBody for RecoveryRequest {
    const EXAMPLE: &str = r#"{"lost": [2, 3], "dry_run": true}"#;
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::change("partitions", &TRANSFER_LEADER)
            .summary("Transfer a partition's leadership; returns once the new leader has taken over.")
            .handler(transfer_leader),
        Route::change("partitions", &MOVE_REPLICAS)
            .summary("Reassign a partition's replicas. 200 for a dry run.")
            .headers(&[("If-Match", "the leader epoch in quotes: 412 if it does not match")])
            .statuses(ACCEPTED_OR_DRY_RUN)
            .handler(move_replicas),
        Route::change("partitions", &RECOVER_PARTITIONS)
            .summary("Recover partitions that have permanently lost a majority of their replicas, from the surviving ones.")
            .handler(recover),
    ]
}

async fn transfer_leader(
    State(backend): Backend,
    Path((topic, partition)): Path<(String, String)>,
    body: Body,
) -> Result<Json<TransferLeaderAnswer>, ApiError> {
    let partition = number(&partition, "a partition number")?;
    let request: TransferLeaderRequest = read(body).await?;
    let object = format!("partition {topic}-{partition}");
    let audit = Audit::new("leader.transfer", object, request.dry_run, request.reason.as_ref());
    audit.record(backend.transfer_leader(topic, partition, request)).await.map(Json)
}

async fn move_replicas(
    State(backend): Backend,
    Path((topic, partition)): Path<(String, String)>,
    headers: HeaderMap,
    body: Body,
) -> Result<(StatusCode, Json<OperationView>), ApiError> {
    let partition = number(&partition, "a partition number")?;
    let expected_epoch = expected_epoch(&headers)?;
    let request: MoveReplicasRequest = read(body).await?;
    let dry_run = request.dry_run;
    let object = format!("partition {topic}-{partition}");
    let audit = Audit::new("replicas.move", object, dry_run, request.reason.as_ref());
    let response =
        audit.record_operation(backend.move_replicas(topic, partition, expected_epoch, request)).await?;
    Ok((if dry_run { StatusCode::OK } else { StatusCode::ACCEPTED }, Json(response)))
}

/// Parses the leader epoch in `If-Match`, with or without the quotes of an entity tag.
fn expected_epoch(headers: &HeaderMap) -> Result<Option<i32>, ApiError> {
    let Some(value) = headers.get(IF_MATCH) else { return Ok(None) };
    let epoch = value.to_str().ok().and_then(|text| text.trim_matches('"').parse().ok());
    epoch.map(Some).ok_or_else(|| {
        let detail = "If-Match is not a leader epoch";
        let hint = "send the partition's leader_epoch in quotes, such as If-Match: \"5\"";
        ApiError::invalid_request(StatusCode::BAD_REQUEST, detail, hint)
    })
}

async fn recover(State(backend): Backend, body: Body) -> Result<Json<RecoveryReport>, ApiError> {
    let request: RecoveryRequest = read(body).await?;
    let lost = request.lost.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    let object = if lost.is_empty() { "partitions".to_owned() } else { format!("nodes {lost}") };
    let audit = Audit::new("partitions.recover", object, request.dry_run, request.reason.as_ref());
    audit.record(backend.recover(request)).await.map(Json)
}
