//! The superseded list of transactions.

use chronik_admin_types::v1::TransactionView;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// `GET /admin/v1/transactions`: the transactions that are open, or decided and still without some of their markers.
///
/// Superseded by `TransactionList`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UnfinishedTransactions {
    /// The oldest first. An id is here twice if its next transaction is open while the last one lacks markers.
    pub transactions: Vec<TransactionView>,
    /// The partitions of `__transaction_state` whose coordinator did not respond: their transactions are
    /// missing.
    #[serde(default)]
    pub missing_partitions: Vec<u32>,
}
