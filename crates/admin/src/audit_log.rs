//! The route that reads the audit log.

use std::collections::HashSet;

use chronik_admin_types::v1::{AuditEntry, AuditPage, AuditRecord, LIST_AUDIT, Truncation};
use chronik_history::{Change, Entry};
use chronik_status::select::MAX_LIMIT;
use serde::Deserialize;

use crate::api_error::ApiError;
use crate::bound::earlier_objects::history_view;
use crate::bound::history;
use crate::call::Call;
use crate::filter;
use crate::forward::{Outgoing, gather};
use crate::route::Route;

/// Entries in a response if the request names no limit.
const USUAL_LIMIT: usize = 100;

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
    vec![Route::read(&LIST_AUDIT, audit)]
}

/// `GET /admin/v1/audit?limit=&since_ms=&until_ms=&object=`: the newest changes that the cluster remembers; `object` is a part of the
/// object's text.
///
/// The other nodes are asked for the entries that they have not recorded yet, before the topic is read: an entry that
/// is recorded in between is then found in the topic.
async fn audit(call: Call, (): ()) -> Result<AuditPage, ApiError> {
    let wanted: Wanted = filter::read(&call)?;
    let (limit, since_ms, until_ms) = (wanted.limit(), wanted.since_ms, wanted.until_ms);
    // A forwarded request gets only the entries that are not recorded yet, and the requesting node filters them too.
    let view = if call.is_forwarded {
        call.caller.view.clone()
    } else {
        history_view(&call, since_ms, until_ms).await?
    };
    let visible = |entry| with_hazards(history::into_visible(view.as_ref(), entry)?);
    if call.is_forwarded {
        let waiting = call.history.recorder.waiting(usize::MAX);
        let entries = waiting.into_iter().filter_map(visible).filter(|it| wanted.matches(&it.entry));
        return Ok(AuditPage { entries: entries.collect(), ..AuditPage::default() });
    }
    let gathered = gather::<AuditPage>(&call, Outgoing::of(&call)).await;
    let waiting = gathered.responses.into_iter().flat_map(|(_, log)| log.entries);
    let waiting = waiting
        .filter(|it| history::visible(view.as_ref(), &Entry::Change(it.entry.clone().into())).is_some());
    let its_view = view.clone();
    let fits = Box::new(move |entry: &Entry| {
        matches!(entry, Entry::Change(change) if wanted.matches(change))
            && history::visible(its_view.as_ref(), entry).is_some()
    });
    let recalled =
        call.history.recall(chronik_history::Wanted { since_ms, until_ms, limit: limit + 1, fits }).await;
    let recorded = recalled.entries.into_iter().filter_map(visible);
    let mut entries = newest_first(recorded.chain(waiting));
    let next_until_ms = entries.get(limit).map(|omitted| omitted.entry.at_ms).max(recalled.unread_until_ms);
    let truncation = Truncation { truncated: Some(next_until_ms.is_some()), next_until_ms };
    entries.truncate(limit);
    // The topic's leader also has the entries of nodes that are down, so no node is missing.
    let missing_nodes = if recalled.is_current { Vec::new() } else { gathered.missing };
    Ok(AuditPage { entries, missing_nodes, unavailable: !recalled.is_current, truncation })
}

fn with_hazards(entry: Entry) -> Option<AuditRecord> {
    let Entry::Change(Change { entry, destructive, .. }) = entry else { return None };
    Some(AuditRecord { entry, destructive })
}

/// Sorts changes that are given in the order of their recording, and drops repetitions. Changes within one millisecond
/// are sorted by that order.
fn newest_first(changes: impl Iterator<Item = AuditRecord>) -> Vec<AuditRecord> {
    let mut ids = HashSet::new();
    let mut changes: Vec<_> = changes.filter(|change| ids.insert(change.entry.id.clone())).collect();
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
}
