//! The audit of changes: every change leaves a line in the node's log and an entry in the cluster's history, whatever
//! its result.
//!
//! A handler that changes something describes the change first and then lets the audit wait for the response:
//!
//! ```ignore
//! let audit = Audit::new("topic.delete", format!("topic {name}"), request.dry_run, request.reason.as_ref());
//! audit.record(backend.delete_topic(request)).await
//! ```
//!
//! The audit takes the caller from the running handler ([`caller::current`]).

use std::collections::HashSet;

use axum::Json;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::http::{Method, Uri};
use chronik_admin_types::OperationView;
use chronik_admin_types::v1::{AuditEntry, AuditPage, AuditRecord, ChangedValue, LIST_AUDIT, Truncation};
use chronik_history::{Change, Entry, ExactChange, Note};
use chronik_status::select::MAX_LIMIT;
use serde::Deserialize;

use super::ResponseFuture;
use super::api_error::ApiError;
use super::bound::history;
use super::caller::{self, Caller, Principal};
use super::change_headers;
use super::forward::{Call, gather, is_forwarded};
use super::route::{Backend, Route};

/// Entries in a response if the request names no limit.
const USUAL_LIMIT: usize = 100;
/// The most offsets that an entry shows.
pub(super) const MAX_VALUES: usize = 1000;

/// The first values of a change, followed by the number of the others.
pub(super) fn first_values(mut values: impl Iterator<Item = ChangedValue>) -> Vec<ChangedValue> {
    let mut first: Vec<_> = values.by_ref().take(MAX_VALUES).collect();
    let omitted = values.count();
    if omitted > 0 {
        first.push(ChangedValue { name: "omitted values".into(), old: None, new: Some(omitted.to_string()) });
    }
    first
}

/// The note of one change.
pub(super) struct Audit(Note);

impl Audit {
    /// Begins the audit of a change of `object`, before the change is made.
    pub(super) fn new(action: &str, object: String, dry_run: bool, reason: Option<&String>) -> Self {
        let (by, recorder) = match caller::current() {
            Some(Caller { principal: Principal { key_id, key_name, .. }, host, recorder, .. }) => {
                (AuditEntry { key_id, key_name, host, ..AuditEntry::default() }, Some(recorder))
            }
            None => (AuditEntry::default(), None),
        };
        let reason = reason.cloned().unwrap_or_default();
        Self(Note::begin(
            recorder,
            AuditEntry { action: action.to_owned(), object: object.into(), dry_run, reason, ..by },
        ))
    }

    /// Ends the audit with the result: `ok`, or the code of a problem.
    pub(super) fn end(self, result: &str) {
        self.end_exact(result, None);
    }

    /// Like [`Self::end`], with the values from which the change can be undone.
    pub(super) fn end_exact(mut self, result: &str, exact: Option<ExactChange>) {
        self.0.set_exact(exact);
        change_headers::add(self.0.hazards().clone(), self.0.end_with_id(result));
    }

    /// Ends the audit without an entry, because a later request makes the change.
    pub(super) fn withdraw(self) {
        self.0.withdraw();
    }

    /// Notes a value whatever the result.
    pub(super) fn with_value(mut self, value: ChangedValue) -> Self {
        self.0.changes(vec![value]);
        self
    }

    /// Waits for the response and notes its result.
    pub(super) async fn record<T>(self, response: ResponseFuture<T>) -> Result<T, ApiError> {
        self.note(response, |_, _| {}).await
    }

    /// Like [`Self::record`], for a change that starts an operation; notes the operation's id.
    pub(super) async fn record_operation(
        self,
        response: ResponseFuture<OperationView>,
    ) -> Result<OperationView, ApiError> {
        self.note(response, |note, operation| note.starts(operation.operation_id)).await
    }

    /// Like [`Self::record`], for a change of values that are not in the metadata; notes these values.
    pub(super) async fn record_values<T>(
        self,
        response: ResponseFuture<T>,
        values: impl FnOnce(&T) -> Vec<ChangedValue>,
    ) -> Result<T, ApiError> {
        self.note(response, |note, response| note.changes(values(response))).await
    }

    /// Like [`Self::record_values`], for a request that changes nothing but these values. Without any, its result is
    /// `unchanged`, and it causes no event.
    pub(super) async fn record_effects<T>(
        mut self,
        response: ResponseFuture<T>,
        effects: impl FnOnce(&T) -> Vec<ChangedValue>,
    ) -> Result<T, ApiError> {
        let response = response.await.map_err(ApiError::from);
        let result = match response.as_ref().map(effects) {
            Ok(values) if values.is_empty() => "unchanged",
            Ok(values) => {
                self.0.changes(values);
                "ok"
            }
            Err(error) => error.code().as_str(),
        };
        self.end(result);
        response
    }

    /// Names the values that this change sets. Other values may change at the same time for another reason.
    pub(super) fn sets(mut self, names: Vec<String>) -> Self {
        self.0.sets(names);
        self
    }

    async fn note<T>(
        mut self,
        response: ResponseFuture<T>,
        annotate: impl FnOnce(&mut Note, &T),
    ) -> Result<T, ApiError> {
        let (response, consequences) = crate::ambient::collect(response).await;
        self.0.add_hazards(consequences.take_hazards());
        let mut exact = consequences.take_exact();
        let response = response.map_err(ApiError::from);
        if let Ok(response) = &response {
            annotate(&mut self.0, response);
        }
        // A change of several objects cannot be undone by the values of one.
        let exact = exact.pop().filter(|_| exact.is_empty());
        self.end_exact(response.as_ref().err().map_or("ok", |error| error.code().as_str()), exact);
        response
    }
}

/// The filter of a request for the audit log.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Wanted {
    limit: Option<usize>,
    since_ms: Option<i64>,
    until_ms: Option<i64>,
    object: Option<String>,
}

impl Wanted {
    fn limit(&self) -> usize {
        self.limit.unwrap_or(USUAL_LIMIT).min(MAX_LIMIT)
    }

    fn matches(&self, entry: &AuditEntry) -> bool {
        self.since_ms.is_none_or(|since| entry.at_ms >= since)
            && self.until_ms.is_none_or(|until| entry.at_ms <= until)
            && self.object.as_ref().is_none_or(|object| entry.object.to_string().contains(object.as_str()))
    }
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read("keys", &LIST_AUDIT)
            .summary("Audit log: who requested each change, and its outcome.")
            .query(&[
                ("limit", "at most 10,000; default 100"),
                ("since_ms", "earliest time, in milliseconds since the Unix epoch"),
                ("until_ms", "latest time; next_until_ms continues a truncated response"),
                ("object", "a substring of the object's description"),
            ])
            .handler(audit),
    ]
}

/// `GET /admin/v1/audit?limit=&since_ms=&until_ms=&object=`: the newest changes that the cluster remembers; `object` is a part of the
/// object's text.
///
/// The other nodes are asked for the entries that they have not recorded yet, before the topic is read: an entry that
/// is recorded in between is then found in the topic.
async fn audit(
    State(backend): Backend,
    wanted: Result<Query<Wanted>, QueryRejection>,
    method: Method,
    uri: Uri,
) -> Result<Json<AuditPage>, ApiError> {
    let Query(wanted) = wanted.map_err(|rejection| {
        let hint = "the parameters are limit, since_ms, until_ms, object";
        ApiError::invalid_request(rejection.status(), rejection.body_text(), hint)
    })?;
    let (limit, since_ms, until_ms) = (wanted.limit(), wanted.since_ms, wanted.until_ms);
    let view = crate::ambient::view();
    let visible = |entry| with_hazards(history::into_visible(view.as_ref(), entry)?);
    if is_forwarded() {
        let waiting = caller::current().map(|caller| caller.recorder.waiting(usize::MAX)).unwrap_or_default();
        let entries = waiting.into_iter().filter_map(visible).filter(|it| wanted.matches(&it.entry));
        return Ok(Json(AuditPage { entries: entries.collect(), ..AuditPage::default() }));
    }
    // Older nodes reject `until_ms`, so this node filters their entries.
    let uri = if until_ms.is_some() { Uri::from_static(LIST_AUDIT.path) } else { uri };
    let gathered = gather::<AuditPage>(&*backend, Call::new(&method, &uri)).await;
    let waiting = gathered.responses.into_iter().flat_map(|(_, log)| log.entries);
    let waiting: Vec<_> = waiting.filter(|it| wanted.matches(&it.entry)).collect();
    let its_view = view.clone();
    let fits = Box::new(move |entry: &Entry| {
        matches!(entry, Entry::Change(change) if wanted.matches(change))
            && history::visible(its_view.as_ref(), entry).is_some()
    });
    let recalled =
        backend.recall(chronik_history::Wanted { since_ms, until_ms, limit: limit + 1, fits }).await;
    let recorded = recalled.entries.into_iter().filter_map(visible);
    let mut entries = newest_first(recorded.chain(waiting));
    let next_until_ms = entries.get(limit).map(|omitted| omitted.entry.at_ms).max(recalled.unread_until_ms);
    let truncation = Truncation { truncated: Some(next_until_ms.is_some()), next_until_ms };
    entries.truncate(limit);
    // The topic's leader also has the entries of nodes that are down, so no node is missing.
    let missing_nodes = if recalled.is_current { Vec::new() } else { gathered.missing };
    Ok(Json(AuditPage { entries, missing_nodes, unavailable: !recalled.is_current, truncation }))
}

fn with_hazards(entry: Entry) -> Option<AuditRecord> {
    let Entry::Change(Change { entry, destructive, .. }) = entry else { return None };
    Some(AuditRecord { entry, destructive })
}

/// Sorts changes that are given in the order of their recording, and drops repetitions. Changes within one millisecond
/// are sorted by that order.
fn newest_first(changes: impl Iterator<Item = AuditRecord>) -> Vec<AuditRecord> {
    let mut ids = HashSet::new();
    // Nodes of earlier versions return everything that they remember, without ids.
    let mut changes: Vec<_> =
        changes.filter(|change| change.entry.id.is_empty() || ids.insert(change.entry.id.clone())).collect();
    changes.sort_by_key(|change| change.entry.at_ms);
    changes.reverse();
    changes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_within_one_millisecond_are_shown_newest_first_and_once() {
        let change = |(id, at_ms): (&str, i64)| AuditEntry { id: id.into(), at_ms, ..AuditEntry::default() };
        let recorded = [("b", 5), ("c", 5), ("a", 5), ("early", 4), ("c", 5)];
        let shown = newest_first(
            recorded.into_iter().filter_map(|it| with_hazards(Entry::Change(change(it).into()))),
        );
        assert_eq!(
            shown.iter().map(|change| change.entry.id.as_str()).collect::<Vec<_>>(),
            ["a", "c", "b", "early"]
        );
    }

    #[test]
    fn an_entry_counts_the_values_that_it_omits() {
        let value = ChangedValue { name: "orders-0".into(), old: None, new: None };
        let listed = |count| first_values(std::iter::repeat_n(value.clone(), count));
        assert_eq!(listed(MAX_VALUES).len(), MAX_VALUES);
        let omitted = ChangedValue { name: "omitted values".into(), old: None, new: Some("2".into()) };
        assert_eq!(listed(MAX_VALUES + 2)[MAX_VALUES..], [omitted]);
    }
}
