//! Transactions in the admin API: those that have not ended, and the abort of one.
//!
//! Must never: abort another transaction than the one whose serial is named, or say that there is none while its coordinator is silent.

use chronik_admin_types::ErrorCode::{
    CoordinatorUnavailable, TimedOut, TransactionDecided, UnknownTransaction,
};
use chronik_admin_types::v1::{
    AbortTransactionRequest, AbortedTransaction, TransactionList, TransactionPartition, TransactionState,
    TransactionView,
};
use kafka_protocol::error::ResponseError;

use super::Transactions;
use super::unfinished::{Inquiry, InquiryResult, Unfinished};
use crate::base::errors::{ErrorKind, ServiceError, conflict, shortened, unavailable, unknown};
use chronik_cluster::calls::Timeouts;
use chronik_coordinator::partition_for;
use chronik_log::Outcome;
use chronik_metadata::TRANSACTION_STATE;

const LIST: &str = "chronikctl transaction list";

impl Transactions {
    /// The unfinished transactions of all coordinators that answer, the oldest first.
    pub async fn list_transactions(&self) -> TransactionList {
        let unfinished = self.unfinished_within(Timeouts::DEFAULT, &Inquiry::default()).await;
        let mut transactions: Vec<_> = unfinished.transactions.into_iter().map(view).collect();
        // A serial is taken from the clock when its transaction begins.
        transactions.sort_by_key(|one| (one.started_ms.unwrap_or(one.serial), one.serial, one.producer_id));
        TransactionList { transactions, missing_partitions: unfinished.silent, ..TransactionList::default() }
    }

    /// Aborts the open transaction of a transactional id for an operator.
    pub async fn abort_transaction(
        &self,
        request: AbortTransactionRequest,
    ) -> Result<AbortedTransaction, ServiceError> {
        let AbortTransactionRequest { transactional_id: id, serial, dry_run, .. } = request;
        let unfinished = self.unfinished_within(Timeouts::DEFAULT, &Inquiry::default()).await;
        let partitions =
            self.context.metadata.image().topic(TRANSACTION_STATE).map_or(0, |topic| topic.partitions.len());
        let open = choose(unfinished, partitions as u32, &id, serial)?;
        if !dry_run {
            self.abort(&open).await.map_err(|error| not_aborted(&id, error))?;
        }
        Ok(AbortedTransaction { transaction: view(open), dry_run })
    }
}

/// The open transaction that an operator means. `partitions` is the number of those of `__transaction_state`.
pub fn choose(
    unfinished: InquiryResult,
    partitions: u32,
    id: &str,
    serial: Option<i64>,
) -> Result<Unfinished, ServiceError> {
    if partition_for(id, partitions).is_some_and(|partition| unfinished.silent.contains(&partition)) {
        let detail = format!("the coordinator of '{}' is not responding", shortened(id));
        return Err(unavailable(CoordinatorUnavailable, detail, "see chronikctl health, and try again"));
    }
    let is_meant = |one: &Unfinished| one.id == id && serial.is_none_or(|serial| one.serial == serial);
    match unfinished.transactions.into_iter().filter(is_meant).max_by_key(|one| one.serial) {
        Some(one) => match one.decided {
            None => Ok(one),
            Some(Outcome::Commit) => Err(decided(id, "is already committed and is waiting for its markers")),
            Some(Outcome::Abort) => Err(decided(id, "is already aborted and is waiting for its markers")),
        },
        None if serial.is_some() => Err(not_aborted(id, ResponseError::InvalidTxnState)),
        None => {
            let detail = format!("'{}' has no open transaction", shortened(id));
            Err(unknown(UnknownTransaction, detail, None, LIST))
        }
    }
}

fn decided(id: &str, how: &str) -> ServiceError {
    let detail = format!("this transaction of '{}' {how}: nothing was done", shortened(id));
    conflict(TransactionDecided, detail, format!("see {LIST}"))
}

fn not_aborted(id: &str, error: ResponseError) -> ServiceError {
    if matches!(error, ResponseError::InvalidTxnState | ResponseError::TransactionalIdNotFound) {
        return decided(id, "is no longer open");
    }
    // The abort may be stored all the same. After `Unavailable` a client would retry, and might hit the next
    // transaction.
    let detail = format!("the coordinator of '{}' has not confirmed the abort: {error}", shortened(id));
    ServiceError::new(
        ErrorKind::TimedOut,
        TimedOut,
        detail,
        format!("check whether the change was applied before you retry: {LIST}"),
    )
}

fn view(one: Unfinished) -> TransactionView {
    let partitions = one.partitions.into_iter();
    TransactionView {
        transactional_id: one.id,
        serial: one.serial,
        state: match one.decided {
            None => TransactionState::Open,
            Some(Outcome::Commit) => TransactionState::Committing,
            Some(Outcome::Abort) => TransactionState::Aborting,
        },
        // Of a decided one, this may be the beginning of the next.
        started_ms: one.decided.is_none().then_some(one.started_ms),
        timeout_ms: one.timeout_ms,
        producer_id: one.producer.id,
        producer_epoch: one.producer.epoch,
        partitions: partitions.map(|(topic, partition)| TransactionPartition { topic, partition }).collect(),
    }
}
