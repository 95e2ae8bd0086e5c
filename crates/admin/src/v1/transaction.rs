//! Transactions that have not ended, and those that a recovery may have split.

use std::collections::BTreeSet;

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use chronik_acl::{Operation, ResourceType};
use chronik_admin_types::v1::{
    ABORT_TRANSACTION, ACKNOWLEDGE_TRANSACTIONS, AbortTransactionRequest, AbortedTransaction,
    AcknowledgeTransactionsRequest, AcknowledgedTransactions, LIST_TRANSACTIONS, TransactionList,
};

use crate::ResponseFuture;
use crate::api_error::ApiError;
use crate::audit::Audit;
use crate::body::{RequestBody, read};
use crate::bound;
use crate::route::{Backend, Route};

/// The operations on transactions.
pub trait TransactionAdmin {
    /// The transactions that have not ended, of all coordinators that answer.
    fn list_transactions(&self) -> ResponseFuture<TransactionList>;
    /// Aborts the open transaction of a transactional id; safe to repeat only if the request has a serial. Problems:
    /// `unknown_transaction` (404), `transaction_decided` (409), `coordinator_unavailable` (503), `timed_out` (504).
    fn abort_transaction(&self, request: AbortTransactionRequest) -> ResponseFuture<AbortedTransaction>;
    /// Ends the findings about incomplete transactions, and releases their ids. Problem: `transactions_unchecked` (409).
    fn acknowledge_transactions(
        &self,
        request: AcknowledgeTransactionsRequest,
    ) -> ResponseFuture<AcknowledgedTransactions>;
}

impl RequestBody for AcknowledgeTransactionsRequest {
    const EXAMPLE: &str = r#"{"dry_run": true}"#;
}

impl RequestBody for AbortTransactionRequest {
    const EXAMPLE: &str = r#"{"transactional_id": "checkout-1", "dry_run": true}"#;
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read("transactions", &LIST_TRANSACTIONS)
            .summary("List open transactions, oldest first.")
            .handler(list),
        Route::change("transactions", &ABORT_TRANSACTION)
            .summary("Abort the open transaction of a transactional id, in all its partitions.")
            .handler(abort),
        Route::change("transactions", &ACKNOWLEDGE_TRANSACTIONS)
            .summary("Acknowledge the transactions that a recovery may have split, and release their ids.")
            .handler(acknowledge),
    ]
}

async fn list(State(backend): Backend) -> Result<Json<TransactionList>, ApiError> {
    let mut list = backend.list_transactions().await?;
    for transaction in &mut list.transactions {
        transaction.partitions.retain(|it| bound::sees_topic(&it.topic));
    }
    let is_visible = |id: &str| bound::is_allowed(|view| view.sees_transaction(id));
    for hidden in list.transactions.extract_if(.., |it| !is_visible(&it.transactional_id)) {
        list.hidden += 1;
        for topic in hidden.partitions.into_iter().map(|it| it.topic).collect::<BTreeSet<_>>() {
            *list.hidden_by_topic.entry(topic).or_default() += 1;
        }
    }
    Ok(Json(list))
}

async fn abort(State(backend): Backend, body: Body) -> Result<Json<AbortedTransaction>, ApiError> {
    let request: AbortTransactionRequest = read(body).await?;
    // Kafka's clients abort a transaction by fencing its producer.
    bound::require(Operation::Write, ResourceType::TransactionalId, &request.transactional_id)?;
    let object = format!("transaction {}", request.transactional_id);
    let audit = Audit::new("transaction.abort", object, request.dry_run, request.reason.as_ref());
    let mut aborted = audit.record(backend.abort_transaction(request)).await?;
    aborted.transaction.partitions.retain(|it| bound::sees_topic(&it.topic));
    Ok(Json(aborted))
}

async fn acknowledge(
    State(backend): Backend,
    body: Body,
) -> Result<Json<AcknowledgedTransactions>, ApiError> {
    let request: AcknowledgeTransactionsRequest = read(body).await?;
    let object = "the cluster".to_owned();
    let audit = Audit::new("transaction.acknowledge", object, request.dry_run, request.reason.as_ref());
    Ok(Json(audit.record(backend.acknowledge_transactions(request)).await?))
}
