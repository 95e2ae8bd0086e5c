//! Undoes the change of an audit entry.
//!
//! An undo is audited under the action of the equivalent change, such as `acl.delete`. Every node, including one
//! of an older version, therefore hides it from the same keys as that change.
//!
//! Must never: let a key tell an entry that it may not see from one that does not exist, or show it who made a
//! change and why.

mod blockers;

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::{Method, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use chronik_admin_types::ErrorCode::{HistoryUnavailable, UnknownAuditEntry};
use chronik_admin_types::Problem;
use chronik_admin_types::v1::{ChangedValue, Object, Role, UNDO, UndoOutcome, UndoRequest, UndoResult};
use chronik_history::entry::is_made;
use chronik_history::{Change, Entry, ExactChange, Ids, Wanted};

use super::observe::may_see;
use crate::api_error::ApiError;
use crate::audit::{Audit, first_values};
use crate::auth::allow;
use crate::body::{RequestBody, read};
use crate::bound::history;
use crate::caller::Principal;
use crate::forward::{self, Call, is_forwarded};
use crate::route::{Backend, Route};
use crate::{AdminBackend, ResponseFuture};

/// The operations on audited changes.
pub trait UndoAdmin {
    /// Restores the values that a change of `object` replaced. Problems: `changed_since`, `already_undone` (409), and those
    /// of the equivalent change.
    fn undo(&self, object: Object, change: Arc<ExactChange>, dry_run: bool) -> ResponseFuture<UndoResult>;
}

impl RequestBody for UndoRequest {
    const EXAMPLE: &str = r#"{"dry_run": true, "reason": "wrong topic"}"#;
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::change("cluster", &UNDO)
            .summary(
                "Undo an audited change of settings, ACLs, quotas or group offsets, unless a value has changed since. \
                 Records that a shorter retention deleted are restored if possible: see outcome. \
                 ACLs need the role admin. The response to such a change names its ids in the header X-Chronik-Undo.",
            )
            .handler(undo),
    ]
}

async fn undo(
    State(backend): Backend,
    Extension(principal): Extension<Principal>,
    Path(id): Path<String>,
    method: Method,
    uri: Uri,
    body: Body,
) -> Result<Response, ApiError> {
    let request: UndoRequest = read(body).await?;
    let rejected = |error: ApiError| {
        let audit = Audit::new("undo", format!("audit entry {id}"), request.dry_run, request.reason.as_ref());
        audit.end(error.code().as_str());
        error
    };
    let Some(author) = Ids::node_of(&id) else { return Err(rejected(unknown(&principal))) };
    let change = match find(&*backend, &id, &principal).await {
        Ok(change) => change,
        // The node that asked reports the error, and audits it with the caller's address.
        Err(error) if is_forwarded() => return Err(error),
        Err(error) => {
            // A new entry is only on the node that made the change, until that node has written it to the topic.
            if author != backend.node_id() && backend.members_alive().contains(&(author, true)) {
                let response =
                    forward::to(&*backend, author, Call::new(&method, &uri).json(&request)).await?;
                if response.status() != StatusCode::NOT_FOUND {
                    return Ok(response);
                }
            }
            return Err(rejected(error));
        }
    };
    let (exact, action) = blockers::check(&change).map_err(|problem| rejected((*problem).into()))?;
    if action.starts_with("acl.") {
        allow(&principal, Role::Admin).map_err(rejected)?;
    }
    history::require_undo(&change.object, &exact).map_err(ApiError::from).map_err(rejected)?;

    let audit = Audit::new(action, change.object.to_string(), request.dry_run, request.reason.as_ref())
        .sets(Vec::new())
        .with_value(ChangedValue { name: "undoes".into(), old: None, new: Some(id.clone()) });
    let undone = backend.undo(change.object.clone(), exact, request.dry_run);
    let mut restored = audit.record_values(undone, audited_values).await?;
    if blockers::adds_partitions(&change) {
        restored.outcome = UndoOutcome::Partial;
        restored.warnings.push("The added partitions stay, because partitions cannot be removed.".into());
    }
    let Change { entry, .. } = change;
    let (at_ms, action, object, dry_run) = (entry.at_ms, entry.action, entry.object, request.dry_run);
    let restored = UndoResult { audit_id: id, at_ms, action, object, dry_run, ..restored };
    Ok(Json(restored).into_response())
}

fn audited_values(report: &UndoResult) -> Vec<ChangedValue> {
    let restored = report.records.iter().fold(0, |sum, topic| topic.restored.saturating_add(sum));
    let records =
        ChangedValue { name: "restored records".into(), old: None, new: Some(restored.to_string()) };
    first_values(report.changes.iter().cloned())
        .into_iter()
        .chain((restored > 0).then_some(records))
        .collect()
}

/// Finds an entry that the caller may see: a change that its events and timelines show, or one of its own.
async fn find(backend: &dyn AdminBackend, id: &str, principal: &Principal) -> Result<Change, ApiError> {
    let (id, key_id, is_admin) = (id.to_owned(), principal.key_id.clone(), principal.role == Role::Admin);
    let view = crate::ambient::view();
    let fits = move |entry: &Entry| {
        let Entry::Change(change) = entry else { return false };
        change.id == id
            && may_see(is_admin, entry)
            && (is_admin || is_made(change) || change.key_id == key_id)
            && history::visible(view.as_ref(), entry).is_some()
    };
    let mut recalled =
        backend.recall(Wanted { since_ms: None, until_ms: None, limit: 1, fits: Box::new(fits) }).await;
    match recalled.entries.pop() {
        Some(Entry::Change(change)) => Ok(change),
        _ if recalled.is_current => Err(unknown(principal)),
        _ => {
            let (detail, hint) =
                ("the audit log cannot be read completely now", "see chronikctl health, and try again");
            Err(Problem::new(503, HistoryUnavailable, "Service Unavailable", detail, hint).into())
        }
    }
}

fn unknown(principal: &Principal) -> ApiError {
    let (detail, hint) = if principal.role == Role::Admin {
        (
            "the audit log has no entry with this id",
            "see the column ID of chronikctl audit; dry runs have no entry",
        )
    } else {
        (
            "the audit log has no entry with this id that the role operator may see",
            "chronikctl events -o json shows ids; undoing a change of ACLs requires the role admin",
        )
    };
    Problem::new(404, UnknownAuditEntry, "Not Found", detail, hint).into()
}
