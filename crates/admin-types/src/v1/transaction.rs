//! Transactions that have not ended, and those that a recovery may have split.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::change_requests;
use super::{Access, AclRule, AuditAction, Endpoint, Hazard, HttpMethod, Resource, Scope};

/// The transactions that have not ended.
pub const LIST_TRANSACTIONS: Endpoint<(), TransactionList, 0> = Endpoint::read(
    "/admin/v1/transactions",
    Access::Read,
    &[Resource::Transaction(Scope::Any), Resource::Topic(Scope::Any)],
)
.acl(AclRule::Handler)
.describe("transactions", "List open transactions, oldest first.");
/// Aborts an open transaction.
pub const ABORT_TRANSACTION: Endpoint<AbortTransactionRequest, AbortedTransaction, 0> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/transactions/abort",
    Access::Operator,
    &[Resource::Transaction(Scope::Body("transactional_id")), Resource::Topic(Scope::Any)],
    AuditAction::new("transaction.abort").phrase("aborted").hazard(Hazard::TransactionAbort),
    r#"{"transactional_id": "checkout-1", "dry_run": true}"#,
)
.acl(AclRule::Handler)
.describe("transactions", "Abort the open transaction of a transactional id, in all its partitions.");
/// Acknowledges the transactions that recoveries may have split.
pub const ACKNOWLEDGE_TRANSACTIONS: Endpoint<AcknowledgeTransactionsRequest, AcknowledgedTransactions, 0> =
    Endpoint::change(
        HttpMethod::Post,
        "/admin/v1/transactions/acknowledge",
        Access::Operator,
        &[Resource::Transaction(Scope::Any), Resource::Topic(Scope::Any), Resource::Group(Scope::Any)],
        AuditAction::new("transaction.acknowledge").phrase("had its incomplete transactions acknowledged"),
        r#"{"dry_run": true}"#,
    )
    .describe(
        "transactions",
        "Acknowledge the transactions that a recovery may have split, and release their ids.",
    );

pub(super) const ACTIONS: &[AuditAction] = &[ABORT_TRANSACTION.action(), ACKNOWLEDGE_TRANSACTIONS.action()];

change_requests!(AbortTransactionRequest, AcknowledgeTransactionsRequest);

/// `GET /admin/v1/transactions`: the transactions that are open, or decided and still without some of their markers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TransactionList {
    /// The oldest first. An id is here twice if its next transaction is open while the last one lacks markers.
    pub transactions: Vec<TransactionView>,
    /// The partitions of `__transaction_state` whose coordinator did not respond: their transactions are
    /// missing.
    #[serde(default)]
    pub missing_partitions: Vec<u32>,
    /// The number of further transactions, whose ids a bound caller may not describe.
    #[serde(default)]
    pub hidden: u64,
    /// How many of the hidden transactions include each topic that the caller may describe.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub hidden_by_topic: BTreeMap<String, u64>,
}

/// The state of a transaction.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum TransactionState {
    /// It is not decided. Kafka calls this `Ongoing`.
    #[default]
    Open,
    /// It is committed, and its markers are being written. Kafka calls this `PrepareCommit`.
    Committing,
    /// It is aborted, and its markers are being written. Kafka calls this `PrepareAbort`.
    Aborting,
}

/// A transaction, as its coordinator knows it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TransactionView {
    /// The `transactional.id` of its producer.
    pub transactional_id: String,
    /// Distinguishes it from other transactions with this id.
    pub serial: i64,
    /// Its state.
    pub state: TransactionState,
    /// When it began, in milliseconds since 1970; absent once it is decided.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started_ms: Option<i64>,
    /// The coordinator aborts it when it has been open for this many milliseconds.
    pub timeout_ms: i32,
    /// The id of its producer.
    pub producer_id: i64,
    /// The epoch of its producer.
    pub producer_epoch: i16,
    /// Its partitions, by topic and number.
    pub partitions: Vec<TransactionPartition>,
}

/// A partition that takes part in a transaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TransactionPartition {
    /// The topic.
    pub topic: String,
    /// The number of the partition.
    pub partition: i32,
}

/// `POST /admin/v1/transactions/abort`. The id is not in the path, because it may be any text, such as `..`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AbortTransactionRequest {
    /// The transactional id whose open transaction is aborted.
    pub transactional_id: String,
    /// Only the transaction with this serial. Without it, a request that is repeated may abort a later transaction too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub serial: Option<i64>,
    /// Only report which transaction would be aborted.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to an [`AbortTransactionRequest`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AbortedTransaction {
    /// The transaction as it was before.
    pub transaction: TransactionView,
    /// Whether this was a dry run.
    pub dry_run: bool,
}

/// `POST /admin/v1/transactions/acknowledge`: ends the findings about incomplete transactions, and releases their ids.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AcknowledgeTransactionsRequest {
    /// Only the findings about recoveries up to this time, in milliseconds since 1970. A dry run returns it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until_ms: Option<i64>,
    /// Only report the findings.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to an [`AcknowledgeTransactionsRequest`]. Apart from the ids, it has up to 20 entries per recovery.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AcknowledgedTransactions {
    /// The time of the last recovery with findings, in milliseconds since 1970; 0 if there is none.
    pub until_ms: i64,
    /// Descriptions of the producers whose transactions may be incomplete, or could not be verified.
    pub producers: Vec<String>,
    /// The commands that set groups back to their offsets from before those transactions.
    pub rewinds: Vec<String>,
    /// The transactional ids that were held.
    pub released: Vec<String>,
    /// Whether this was a dry run.
    pub dry_run: bool,
}
