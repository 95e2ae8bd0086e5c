//! Undoes the change of an audit entry.
//!
//! An undo is audited under the action of the equivalent change, such as `acl.delete`. It is therefore hidden
//! from the same keys as that change.
//!
//! Must never: let a key tell an entry that it may not see from one that does not exist, or show it who made a
//! change and why.

mod blockers;

use axum::Json;
use axum::body::Body;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use chronik_admin_types::ErrorCode::{HistoryUnavailable, UnknownAuditEntry};
use chronik_admin_types::v1::{
    ActionSubject, ChangedValue, Object, Role, UNDO, UndoOutcome, UndoRequest, UndoResult,
};
use chronik_history::entry::is_made;
use chronik_history::{Change, Entry, Ids, Wanted};

use super::observe::may_see;
use crate::api_error::ApiError;
use crate::audit::{Audited, ChangeCall, first_values, new_value};
use crate::auth::allow;
use crate::body::read;
use crate::bound::earlier_objects::history_view;
use crate::bound::history;
use crate::call::Call;
use crate::forward::{self, Outgoing};
use crate::parameters::Name;
use crate::principal::Principal;
use crate::route::Route;

/// The route writes its own response, because that may come from another node.
pub(super) fn routes() -> Vec<Route> {
    vec![Route::json_with_body(&UNDO).raw(undo)]
}

async fn undo(call: Call, Name(id): Name, body: Body) -> Result<Response, ApiError> {
    let request: UndoRequest = read(&call.declaration, body).await?;
    let call = ChangeCall::new(call, UNDO.action(), &request);
    let rejected = |error| call.audit(Object::Other(format!("audit entry {id}"))).fail(error);
    let Some(author) = Ids::node_of(&id) else { return Err(rejected(unknown(&call.principal))) };
    let change = match find(&call, &id).await {
        Ok(change) => change,
        // The node that asked reports the error, and audits it with the caller's address.
        Err(error) if call.is_forwarded => return Err(error),
        Err(error) => {
            // A new entry is only on the node that made the change, until that node has written it to the topic.
            if author != call.context.id()
                && forward::require_member(&call, author).is_ok()
                && call.context.liveness.is_alive(author)
            {
                let response = forward::to(&call, author, Outgoing::of(&call).json(&request)).await?;
                if response.status() != StatusCode::NOT_FOUND {
                    return Ok(response);
                }
            }
            return Err(rejected(error));
        }
    };
    let (exact, action) = blockers::check(&change).map_err(|problem| rejected((*problem).into()))?;
    if action.subject() == ActionSubject::Acl {
        allow(&call.principal, Role::Admin).map_err(rejected)?;
    }
    history::require_undo(&call.caller, &change.object, &exact).map_err(ApiError::from).map_err(rejected)?;

    let audit = call.audit_as(action, change.object.clone()).sets(Vec::new());
    let audit = audit.with_value(new_value("undoes", id.clone()));
    let undone = call.undo.undo(&change.object, &exact, request.dry_run, &call.caller, &call.consequences);
    let Audited { result: mut restored, trace } = audit.record_values(undone, audited_values).await?;
    if blockers::adds_partitions(&change) {
        restored.outcome = UndoOutcome::Partial;
        restored.warnings.push("The added partitions stay, because partitions cannot be removed.".into());
    }
    let Change { entry, .. } = change;
    let (at_ms, action, object, dry_run) = (entry.at_ms, entry.action, entry.object, request.dry_run);
    let restored = UndoResult { audit_id: id, at_ms, action, object, dry_run, ..restored };
    Ok(trace.respond(call.status(), Some(Json(restored).into_response())))
}

fn audited_values(report: &UndoResult) -> Vec<ChangedValue> {
    let restored = report.records.iter().fold(0, |sum, topic| topic.restored.saturating_add(sum));
    let records = new_value("restored records", restored.to_string());
    first_values(report.changes.iter().cloned())
        .into_iter()
        .chain((restored > 0).then_some(records))
        .collect()
}

/// Finds an entry that the caller may see: a change that its events and timelines show, or one of its own.
async fn find(call: &Call, id: &str) -> Result<Change, ApiError> {
    let principal = &call.principal;
    let (id, key_id, is_admin) = (id.to_owned(), principal.key_id.clone(), principal.role == Role::Admin);
    let view = history_view(call, None, None).await?;
    let fits = move |entry: &Entry| {
        let Entry::Change(change) = entry else { return false };
        change.id == id
            && may_see(is_admin, entry)
            && (is_admin || is_made(change) || change.key_id == key_id)
            && history::visible(view.as_ref(), entry).is_some()
    };
    let mut recalled =
        call.history.recall(Wanted { since_ms: None, until_ms: None, limit: 1, fits: Box::new(fits) }).await;
    match recalled.entries.pop() {
        Some(Entry::Change(change)) => Ok(change),
        _ if recalled.is_current => Err(unknown(principal)),
        _ => {
            let (detail, hint) =
                ("the audit log cannot be read completely now", "see chronikctl health, and try again");
            Err(ApiError::new(503, HistoryUnavailable, detail, hint))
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
    ApiError::new(404, UnknownAuditEntry, detail, hint)
}
