//! The debug bundle of a node: its whole diagnostic state in one document, to be saved or shared.
//!
//! Every node can return the bundle of every other node. A client therefore needs to send its key only to nodes that
//! it was configured to trust, not to addresses that it learned from the cluster: anybody who may add a node can put
//! any address there.
//!
//! Must never: contain a secret. The bundle consists of answers that contain none.

use axum::extract::{Path, State};
use axum::http::{Method, Uri};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use chronik_admin_types::ErrorCode::{HistoryTruncated, HistoryUnavailable, Internal};
use chronik_admin_types::Problem;
use chronik_admin_types::v1::{DEBUG_BUNDLE, DebugBundle, NODE_DEBUG_BUNDLE};
use chronik_history::{Entry, Wanted};
use chronik_util::now_ms;

use super::api_error::ApiError;
use super::forward::{self, Call};
use super::metrics::{Audience, metrics_text};
use super::rejected_requests::Counts;
use super::route::{Backend, Route};

/// The number of latest changes in a bundle, and of latest events.
const ENTRIES: usize = 200;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read("nodes", &DEBUG_BUNDLE)
            .summary("Debug bundle of this node, without secrets.")
            .handler(debug_bundle),
        Route::read("nodes", &NODE_DEBUG_BUNDLE)
            .summary("Debug bundle of any node, without secrets; the request is forwarded to it.")
            .handler(debug_bundle_of),
    ]
}

/// `GET /admin/v1/debug/bundle/{id}`: the bundle of that node. Problems: those of [`forward::to_node`].
async fn debug_bundle_of(
    backend: Backend,
    refused: Counts,
    Path(id): Path<String>,
) -> Result<Response, ApiError> {
    // The other node is asked for its own bundle, a route that every version has.
    let own = Call::new(&Method::GET, &Uri::from_static(DEBUG_BUNDLE.path));
    match forward::to_node(&*backend.0, &id, own).await? {
        Some(response) => Ok(response),
        None => Ok(debug_bundle(backend, refused).await.into_response()),
    }
}

/// `GET /admin/v1/debug/bundle`: the bundle of this node. A part that is not available is left out, and the bundle
/// says why: it is needed most when something is wrong.
async fn debug_bundle(State(backend): Backend, Extension(refused): Counts) -> Json<DebugBundle> {
    let mut problems = Vec::new();
    let operations = backend.operations().await.map_err(|problem| problems.push(problem)).ok();
    let storage = backend.storage().await.map_err(|problem| problems.push(problem)).ok();
    let metrics =
        metrics_text(refused.measured(&*backend).await, Audience::Unlimited).await.unwrap_or_else(|error| {
            let hint = "report this as a bug in Chronik";
            problems.push(Problem::new(500, Internal, "Internal Server Error", error.to_string(), hint));
            String::new()
        });
    let changes = Wanted {
        since_ms: None,
        until_ms: None,
        limit: ENTRIES + 1,
        fits: Box::new(|entry| matches!(entry, Entry::Change(_))),
    };
    let mut changes = backend.recall(changes).await;
    let events = Wanted {
        since_ms: None,
        until_ms: None,
        limit: ENTRIES + 1,
        fits: Box::new(|entry| matches!(entry, Entry::Event(_))),
    };
    let mut happened = backend.recall(events).await;
    if !changes.is_current || !happened.is_current {
        let detail =
            "the cluster's history is unavailable, so the audit log and the events may be incomplete";
        problems.push(Problem::new(
            503,
            HistoryUnavailable,
            "History unavailable",
            detail,
            "see chronikctl health",
        ));
    }
    for (recalled, what, command) in [(&mut changes, "changes", "audit"), (&mut happened, "events", "events")]
    {
        if let Some(until_ms) = recalled.keep_newest(ENTRIES).next_until_ms {
            let detail = format!("the bundle has only the newest {} {what}", recalled.entries.len());
            let hint = format!("for older ones, see chronikctl {command} --until {until_ms}");
            problems.push(Problem::new(206, HistoryTruncated, "Partial Content", detail, hint));
        }
    }
    Json(DebugBundle {
        node_id: backend.node_id(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        at_ms: now_ms(),
        health: backend.health(),
        status: backend.status(),
        members: backend.members(),
        config: backend.config(),
        operations,
        storage,
        audit: changes.entries.into_iter().filter_map(Entry::into_change).rev().collect(),
        events: happened.entries.into_iter().filter_map(Entry::into_event).collect(),
        metrics,
        log: backend.last_lines(),
        problems,
    })
}
