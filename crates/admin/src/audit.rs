//! The audit of changes: every change leaves a line in the node's log and an entry in the cluster's history, whatever
//! its result.
//!
//! The function of a change names its object, and lets the audit run the change. The action, the caller, the reason and
//! the dry run come from the declaration and the request:
//!
//! ```ignore
//! call.audit(Object::Node(node)).record(call.placement.drain(node, true, call.dry_run)).await
//! ```
//!
//! Only an audit produces the [`Audited`] result that [`Route::change`](crate::route::Route::change) needs.

use std::ops::Deref;

use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use chronik_admin_types::v1::{
    AuditAction, AuditEntry, ChangeRequest, ChangedValue, DESTRUCTIVE_HEADER, Hazard, Hazards, Object,
    UNDO_HEADER,
};
use chronik_admin_types::{OperationView, Problem};
use chronik_history::{Consequences, ExactChange, Note};

use crate::api_error::ApiError;
use crate::auth::{allow, is_self_service};
use crate::call::Call;
use crate::idempotency::Repeated;

pub(crate) const UNDO: HeaderName = HeaderName::from_static(UNDO_HEADER);
pub(crate) const DESTRUCTIVE: HeaderName = HeaderName::from_static(DESTRUCTIVE_HEADER);
/// A change with more entries gets no undo header, because a partial list would undo only a part of it.
const MAX_UNDO_IDS: usize = 20;
/// The most offsets that an entry shows.
pub(crate) const MAX_VALUES: usize = 1000;

/// The first values of a change, followed by the number of the others.
pub(crate) fn first_values(mut values: impl Iterator<Item = ChangedValue>) -> Vec<ChangedValue> {
    let mut first: Vec<_> = values.by_ref().take(MAX_VALUES).collect();
    let omitted = values.count();
    if omitted > 0 {
        first.push(new_value("omitted values", omitted.to_string()));
    }
    first
}

/// A value of an entry that has no earlier value.
pub(crate) fn new_value(name: impl Into<String>, value: String) -> ChangedValue {
    ChangedValue { name: name.into(), old: None, new: Some(value) }
}

/// The [`Call`] of a change.
pub(crate) struct ChangeCall {
    call: Call,
    action: AuditAction,
    reason: String,
    pub dry_run: bool,
    /// Receives the hazards and the exact values from the service that makes the change.
    pub consequences: Consequences,
}

impl Deref for ChangeCall {
    type Target = Call;

    fn deref(&self) -> &Call {
        &self.call
    }
}

impl ChangeCall {
    pub(crate) fn new(call: Call, action: AuditAction, request: &dyn ChangeRequest) -> Self {
        let reason = request.reason().unwrap_or_default().to_owned();
        Self { call, action, reason, dry_run: request.dry_run(), consequences: Consequences::default() }
    }

    /// The declared status of a success.
    pub(crate) fn status(&self) -> StatusCode {
        let declared = self.declaration.statuses;
        let status = match (self.dry_run, self.declaration.has_plan) {
            (true, false) => return StatusCode::NO_CONTENT,
            (true, true) => declared.first(),
            (false, _) => declared.last(),
        };
        status.and_then(|status| StatusCode::from_u16(*status).ok()).unwrap_or(StatusCode::OK)
    }

    /// Begins the audit of a change of `object`, before the change is made.
    pub(crate) fn audit(&self, object: Object) -> Audit<'_> {
        self.audit_as(self.action, object)
    }

    /// Like [`Self::audit`], for a request whose content decides the action.
    pub(crate) fn audit_as(&self, action: AuditAction, object: Object) -> Audit<'_> {
        let entry = AuditEntry {
            key_id: self.caller.key_id.clone(),
            key_name: self.caller.key_name.clone(),
            host: self.caller.host.clone(),
            action: action.name.to_owned(),
            object,
            dry_run: self.dry_run,
            reason: self.reason.clone(),
            ..AuditEntry::default()
        };
        Audit { call: self, note: Note::begin(Some(self.history.recorder.clone()), entry) }
    }
}

/// The result of a change that has been audited.
pub(crate) struct Audited<T> {
    pub result: T,
    pub trace: Trace,
}

/// The facts about a change that its response has besides the body.
#[derive(Default)]
pub(crate) struct Trace {
    hazards: Hazards,
    /// The audit entries by which the change can be undone.
    undo_ids: Vec<String>,
    /// If the response has a secret, the problem that a repeated request gets instead.
    pub when_repeated: Option<Problem>,
}

impl Trace {
    /// Adds another audit entry of the same request.
    pub(crate) fn extend(&mut self, other: Self) {
        self.hazards.extend(other.hazards);
        self.undo_ids.extend(other.undo_ids);
    }

    /// Writes the response to a change, or to its dry run.
    pub(crate) fn respond(self, status: StatusCode, body: Option<Response>) -> Response {
        let mut response = match body.filter(|_| status != StatusCode::NO_CONTENT) {
            Some(body) if !body.status().is_success() => return body,
            Some(mut body) => {
                *body.status_mut() = status;
                if let Some(problem) = self.when_repeated {
                    body.extensions_mut().insert(Repeated(problem));
                }
                body
            }
            None => StatusCode::NO_CONTENT.into_response(),
        };
        if (1..=MAX_UNDO_IDS).contains(&self.undo_ids.len())
            && let Ok(value) = HeaderValue::try_from(self.undo_ids.join(","))
        {
            response.headers_mut().insert(UNDO, value);
        }
        if !self.hazards.is_empty()
            && let Ok(value) = HeaderValue::try_from(Hazard::list(&self.hazards))
        {
            response.headers_mut().insert(DESTRUCTIVE, value);
        }
        response
    }
}

/// The audit entry of a running change. If it is dropped, its result is `abandoned`.
pub(crate) struct Audit<'a> {
    call: &'a ChangeCall,
    note: Note,
}

impl Audit<'_> {
    /// Records a value whatever the result.
    pub(crate) fn with_value(mut self, value: ChangedValue) -> Self {
        self.note.changes(vec![value]);
        self
    }

    /// Names the values that this change sets. Other values may change at the same time for another reason.
    pub(crate) fn sets(mut self, names: Vec<String>) -> Self {
        self.note.sets(names);
        self
    }

    /// Runs the change and records its result.
    pub(crate) fn record<T>(
        self,
        change: impl Future<Output = Result<T, impl Into<ApiError>>>,
    ) -> impl Future<Output = Result<Audited<T>, ApiError>> {
        self.record_with(Box::pin(change), |_, _| Some(OK))
    }

    /// Like [`Self::record`], for a change that starts an operation; records the operation's id.
    pub(crate) fn record_operation(
        self,
        change: impl Future<Output = Result<OperationView, impl Into<ApiError>>>,
    ) -> impl Future<Output = Result<Audited<OperationView>, ApiError>> {
        self.record_with(Box::pin(change), |note, operation| {
            note.starts(operation.operation_id);
            Some(OK)
        })
    }

    /// Like [`Self::record`], for a change of values that are not in the metadata; records these values.
    pub(crate) fn record_values<T>(
        self,
        change: impl Future<Output = Result<T, impl Into<ApiError>>>,
        values: impl FnOnce(&T) -> Vec<ChangedValue>,
    ) -> impl Future<Output = Result<Audited<T>, ApiError>> {
        self.record_with(Box::pin(change), |note, result| {
            note.changes(values(result));
            Some(OK)
        })
    }

    /// Like [`Self::record_values`], for a request that changes nothing but these values. Without any, its result is
    /// `unchanged`, and it causes no event.
    pub(crate) fn record_effects<T>(
        self,
        change: impl Future<Output = Result<T, impl Into<ApiError>>>,
        effects: impl FnOnce(&T) -> Vec<ChangedValue>,
    ) -> impl Future<Output = Result<Audited<T>, ApiError>> {
        self.record_with(Box::pin(change), |note, result| {
            let values = effects(result);
            let outcome = if values.is_empty() { "unchanged" } else { OK };
            note.changes(values);
            Some(outcome)
        })
    }

    /// Runs the change. After a success, `complete` adds to the entry and returns its result, or `None` if a later
    /// request makes the change and this one needs no entry.
    pub(crate) async fn record_with<T>(
        mut self,
        change: impl Future<Output = Result<T, impl Into<ApiError>>>,
        complete: impl FnOnce(&mut Note, &T) -> Option<&'static str>,
    ) -> Result<Audited<T>, ApiError> {
        // Authentication lets an operator reach an `AuditedAdmin` endpoint, so that its attempt gets an entry.
        let (principal, access) = (&self.call.principal, self.call.declaration.access);
        if !is_self_service(access, principal)
            && let Err(denial) = allow(principal, access.role())
        {
            return Err(self.fail(denial));
        }
        let result = match change.await {
            Ok(result) => result,
            Err(error) => return Err(self.fail(error.into())),
        };
        let Some(outcome) = complete(&mut self.note, &result) else {
            self.note.withdraw();
            return Ok(Audited { result, trace: Trace::default() });
        };
        Ok(Audited { result, trace: self.end(outcome) })
    }

    /// Ends the audit with an error, and returns the error.
    pub(crate) fn fail(self, error: ApiError) -> ApiError {
        self.end(error.code().as_str());
        error
    }

    fn end(mut self, outcome: &str) -> Trace {
        self.note.add_hazards(self.call.consequences.take_hazards());
        let mut exact = self.call.consequences.take_exact();
        // A change of several objects cannot be undone by the values of one.
        let exact = exact.pop().filter(|_| exact.is_empty());
        self.end_exact(outcome, exact)
    }

    /// Ends one of several entries of a request, with the values from which its change can be undone.
    pub(crate) fn end_exact(mut self, outcome: &str, exact: Option<ExactChange>) -> Trace {
        self.note.set_exact(exact);
        let hazards = self.note.hazards().clone();
        Trace { hazards, undo_ids: Vec::from_iter(self.note.end_with_id(outcome)), when_repeated: None }
    }
}

/// The result of an entry whose change was made.
pub(crate) const OK: &str = "ok";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_counts_the_values_that_it_omits() {
        let value = ChangedValue { name: "orders-0".into(), old: None, new: None };
        let listed = |count| first_values(std::iter::repeat_n(value.clone(), count));
        assert_eq!(listed(MAX_VALUES).len(), MAX_VALUES);
        assert_eq!(listed(MAX_VALUES + 2)[MAX_VALUES..], [new_value("omitted values", "2".into())]);
    }

    #[test]
    fn a_response_names_all_its_undo_ids_or_none() {
        let has_header = |count| {
            let trace = Trace { undo_ids: vec!["1-0-0".into(); count], ..Trace::default() };
            trace.respond(StatusCode::OK, Some(Response::default())).headers().contains_key(UNDO)
        };
        assert_eq!([0, 1, MAX_UNDO_IDS, MAX_UNDO_IDS + 1].map(has_header), [false, true, true, false]);
    }

    #[test]
    fn a_dry_run_without_a_plan_has_no_secret_to_withhold() {
        let is_withheld = |status| {
            let problem = Problem::new(409, chronik_admin_types::ErrorCode::SecretShownOnce, "", "", "");
            let trace = Trace { when_repeated: Some(problem), ..Trace::default() };
            trace.respond(status, Some(Response::default())).extensions().get::<Repeated>().is_some()
        };
        assert_eq!([StatusCode::CREATED, StatusCode::NO_CONTENT].map(is_withheld), [true, false]);
    }
}
