//! Routes under `/admin/v1` that change topics, partitions, nodes, consumer groups and transactions, one file per kind of object:
//!
//! | Route | Answer |
//! |---|---|
//! | `POST /admin/v1/topics` | 201; 200 for a dry run |
//! | `PATCH`, `DELETE /admin/v1/topics/{topic}` | 200 |
//! | `GET /admin/v1/topics/{topic}/clients` | 200 |
//! | `GET /admin/v1/deleted-topics`, `POST /admin/v1/topics/{topic}/undelete` | 200 |
//! | `POST /admin/v1/partitions/{topic}/{partition}/leader` | 200 once the new leader leads |
//! | `POST /admin/v1/partitions/{topic}/{partition}/replicas` | 202: the operation; 200 for a dry run: its plan |
//! | `POST /admin/v1/recovery` | 200: what is left of partitions without a majority |
//! | `GET /admin/v1/backup/clusters`, `…/verify/{topic}/{partition}/{offset}` | 200: what the archive has |
//! | `POST /admin/v1/restore` | 200: what is restored from the archive, in the background |
//! | `POST /admin/v1/promote` | 200: a standby goes on by itself |
//! | `POST /admin/v1/nodes/{id}/drain`, `…/undrain` | 200: what moves, in the background |
//! | `GET /admin/v1/groups`, `…/groups/{group}` | 200 |
//! | `POST /admin/v1/groups/{group}/reset-offsets` | 200 |
//! | `DELETE /admin/v1/groups/{group}` | 200 |
//! | `GET /admin/v1/transactions` | 200 |
//! | `POST /admin/v1/transactions/abort` | 200 once the abort is decided; its markers follow |
//!
//! The trait [`Act`] is what these routes need of the node. Must never: know anything of the broker.

mod act;
mod consumer;
mod drain;
mod observe;
mod partition;
mod recovery;
mod restore;
mod topic;
mod transaction;

use std::sync::Arc;

use axum::Router;
use axum::http::StatusCode;
use axum::routing::{get, patch, post};

pub use act::Act;
pub use observe::Observe;
pub(super) use observe::{Endless, SIGHTS, routes as sights};

use super::AdminBackend;
use super::refusal::Refusal;

const TOPICS: &str = "/admin/v1/topics";
const TOPIC: &str = "/admin/v1/topics/{topic}";
const DELETED_TOPICS: &str = "/admin/v1/deleted-topics";
const UNDELETE: &str = "/admin/v1/topics/{topic}/undelete";
const TOPIC_CLIENTS: &str = "/admin/v1/topics/{topic}/clients";
const LEADER: &str = "/admin/v1/partitions/{topic}/{partition}/leader";
const REPLICAS: &str = "/admin/v1/partitions/{topic}/{partition}/replicas";
const RECOVERY: &str = "/admin/v1/recovery";
const CLUSTERS: &str = "/admin/v1/backup/clusters";
const VERIFY: &str = "/admin/v1/backup/verify/{topic}/{partition}/{offset}";
const RESTORE: &str = "/admin/v1/restore";
const PROMOTE: &str = "/admin/v1/promote";
const DRAIN: &str = "/admin/v1/nodes/{id}/drain";
const UNDRAIN: &str = "/admin/v1/nodes/{id}/undrain";
const GROUPS: &str = "/admin/v1/groups";
const GROUP: &str = "/admin/v1/groups/{group}";
const RESET_OFFSETS: &str = "/admin/v1/groups/{group}/reset-offsets";
const TRANSACTIONS: &str = "/admin/v1/transactions";
const ABORT_TRANSACTION: &str = "/admin/v1/transactions/abort";

/// The paths of these routes.
pub(super) const ACTS: [&str; 19] = [
    TOPICS,
    TOPIC,
    DELETED_TOPICS,
    UNDELETE,
    TOPIC_CLIENTS,
    LEADER,
    REPLICAS,
    RECOVERY,
    CLUSTERS,
    VERIFY,
    RESTORE,
    PROMOTE,
    DRAIN,
    UNDRAIN,
    GROUPS,
    GROUP,
    RESET_OFFSETS,
    TRANSACTIONS,
    ABORT_TRANSACTION,
];

/// These routes, without a fallback for other methods.
pub(super) fn routes() -> Router<Arc<dyn AdminBackend>> {
    Router::new()
        .route(TOPICS, post(topic::create))
        .route(TOPIC, patch(topic::alter).delete(topic::delete))
        .route(DELETED_TOPICS, get(topic::deleted))
        .route(UNDELETE, post(topic::undelete))
        .route(TOPIC_CLIENTS, get(topic::clients))
        .route(LEADER, post(partition::transfer_leader))
        .route(REPLICAS, post(partition::move_replicas))
        .route(RECOVERY, post(recovery::recover))
        .route(CLUSTERS, get(restore::clusters))
        .route(VERIFY, get(restore::verify))
        .route(RESTORE, post(restore::restore))
        .route(PROMOTE, post(restore::promote))
        .route(DRAIN, post(drain::drain))
        .route(UNDRAIN, post(drain::undrain))
        .route(GROUPS, get(consumer::list))
        .route(GROUP, get(consumer::describe).delete(consumer::delete))
        .route(RESET_OFFSETS, post(consumer::reset_offsets))
        .route(TRANSACTIONS, get(transaction::list))
        .route(ABORT_TRANSACTION, post(transaction::abort))
}

/// Parses a whole number in a path.
fn number(text: &str, what: &str) -> Result<i32, Refusal> {
    text.parse().ok().filter(|number| *number >= 0).ok_or_else(|| {
        let detail = format!("{what} is a whole number from 0 on");
        Refusal::invalid_request(StatusCode::BAD_REQUEST, detail, "see chronikctl status")
    })
}
