//! The debug bundle of a node: its whole diagnostic state in one document, to be saved or shared.
//!
//! Every node can return the bundle of every other node. A client therefore needs to send its key only to nodes that
//! it was configured to trust, not to addresses that it learned from the cluster: anybody who may add a node can put
//! any address there.
//!
//! Must never: contain a secret. The bundle consists of answers that contain none.

use axum::Json;
use axum::response::IntoResponse;
use chronik_admin_types::ErrorCode::{HistoryTruncated, HistoryUnavailable};
use chronik_admin_types::Problem;
use chronik_admin_types::v1::{DEBUG_BUNDLE, DebugBundle, NODE_DEBUG_BUNDLE};
use chronik_history::{Entry, Wanted};
use chronik_util::now_ms;

use crate::call::Server;
use crate::forward::{self, Outgoing};
use crate::metrics::Audience;
use crate::parameters::Name;
use crate::problem;
use crate::route::Route;
use crate::status::text_of_metrics;

/// The number of latest changes in a bundle, and of latest events.
const ENTRIES: usize = 200;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read(&DEBUG_BUNDLE, async |call, ()| Ok(debug_bundle(&call).await)),
        Route::json(&NODE_DEBUG_BUNDLE).raw(async |call, Name(id), _| {
            match forward::to_node(&call, &id, Outgoing::get(DEBUG_BUNDLE.path)).await? {
                Some(response) => Ok(response),
                None => Ok(Json(debug_bundle(&call).await).into_response()),
            }
        }),
    ]
}

/// `GET /admin/v1/debug/bundle`: the bundle of this node. A part that is not available is left out, and the bundle
/// says why: it is needed most when something is wrong.
async fn debug_bundle(server: &Server) -> DebugBundle {
    let mut problems = Vec::new();
    let operations = Some(server.placement.operations().await);
    let storage = server.status.storage().await.map_err(|error| problems.push(problem(error))).ok();
    let metrics = text_of_metrics(server, Audience::Unlimited).await;
    let metrics = metrics.map_err(|error| problems.push(error.into_problem())).unwrap_or_default();
    let newest = |fits: fn(&Entry) -> bool| Wanted {
        since_ms: None,
        until_ms: None,
        limit: ENTRIES + 1,
        fits: Box::new(fits),
    };
    let mut changes = server.history.recall(newest(|entry| matches!(entry, Entry::Change(_)))).await;
    let mut happened = server.history.recall(newest(|entry| matches!(entry, Entry::Event(_)))).await;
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
    DebugBundle {
        node_id: server.context.id(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        at_ms: now_ms(),
        health: server.status.health(),
        status: server.status.status(),
        members: server.status.members(),
        config: server.context.config_view(),
        operations,
        storage,
        audit: changes.entries.into_iter().filter_map(Entry::into_change).rev().collect(),
        events: happened.entries.into_iter().filter_map(Entry::into_event).collect(),
        metrics,
        log: server.last_lines.all(),
        problems,
    }
}
