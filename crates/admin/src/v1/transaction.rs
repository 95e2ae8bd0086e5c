//! Transactions that have not ended.

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use chronik_common::admin::v1::{AbortTransactionRequest, AbortedTransaction, UnfinishedTransactions};

use crate::audit::Audit;
use crate::body::{RequestBody, read};
use crate::refusal::Refusal;
use crate::routes::Backend;

impl RequestBody for AbortTransactionRequest {
    const EXAMPLE: &str = r#"{"transactional_id": "checkout-1", "dry_run": true}"#;
}

pub(super) async fn list(State(backend): Backend) -> Result<Json<UnfinishedTransactions>, Refusal> {
    Ok(Json(backend.list_transactions().await?))
}

pub(super) async fn abort(State(backend): Backend, body: Body) -> Result<Json<AbortedTransaction>, Refusal> {
    let request: AbortTransactionRequest = read(body).await?;
    let object = format!("transaction {}", request.transactional_id);
    let audit = Audit::new("transaction.abort", object, request.dry_run, request.reason.as_ref());
    audit.record(backend.abort_transaction(request)).await.map(Json)
}
