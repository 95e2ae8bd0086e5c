//! Events: a journal of past ones, a stream of new ones, and timelines that explain them.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

use axum::body::Body;
use axum::response::Response;
use chronik_admin_types::v1::{
    ActionSubject, Event, EventKind, EventPage, LIST_EVENTS, STREAM_EVENTS, TIMELINE, TimelinePage,
    event_subkind,
};
use chronik_history::timeline::{may_concern, timeline};
use chronik_history::{Entry, Page, Wanted};
use chronik_node::base::acl_view::AclView;
use chronik_util::now_ms;
use serde::Deserialize;
use serde::de::IntoDeserializer;
use serde::de::value::{Error, StrDeserializer};

use super::query::Query;
use super::stream::{Sink, message, open, sign_of_life};
use crate::api_error::ApiError;
use crate::bound::earlier_objects::history_view;
use crate::bound::history;
use crate::call::{Call, Server};
use crate::parameters::Name;
use crate::route::Route;

/// Events in a response if the request names no limit.
const USUAL_LIMIT: usize = 1000;
/// Event ids that a stream remembers to avoid duplicates.
const REMEMBERED: usize = 5000;
/// The most entries that a timeline is made from.
const MOST_MOMENTS: usize = 10_000;
/// How far back a timeline goes if the request does not say, in milliseconds: a week.
const USUAL_PAST_MS: i64 = 7 * 24 * 60 * 60 * 1000;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::events(&STREAM_EVENTS).raw(events),
        Route::read(&LIST_EVENTS, journal),
        Route::read(&TIMELINE, why),
    ]
}

/// `GET /admin/v1/journal?since_ms=&limit=&kind=&object=`: the newest matching events; `object` is a part of a name.
async fn journal(call: Call, (): ()) -> Result<EventPage, ApiError> {
    let query =
        Query::of(&call.head.uri, &["consistency", "since_ms", "until_ms", "limit", "kind", "object"])?;
    let since_ms: Option<i64> = query.number("since_ms")?;
    let limit = query.limit(USUAL_LIMIT)?;
    let until_ms = query.number("until_ms")?;
    let subkind = query.get("kind").and_then(event_subkind);
    let kind = query.get("kind").filter(|_| subkind.is_none()).map(kind_named).transpose()?;
    let object = query.get("object").map(str::to_owned);
    let fits = move |entry: &Entry| {
        entry.clone().into_event().is_some_and(|event| {
            kind.is_none_or(|kind| event.kind == kind)
                && (subkind.is_none() || event.subkind() == subkind)
                && object.as_ref().is_none_or(|part| event.concerns(part))
        })
    };
    let reader = Reader::of(&call, since_ms, until_ms).await?;
    let fits = reader.clone().selecting(fits);
    let mut recalled =
        call.history.recall(Wanted { since_ms, until_ms, limit: limit + 1, fits: Box::new(fits) }).await;
    let truncation = recalled.keep_newest(limit);
    let events = recalled.entries.into_iter().filter_map(|entry| reader.event(entry)).collect();
    let position = recalled.end.map(|end| (end - 1).to_string());
    Ok(EventPage { events, position, unavailable: !recalled.is_current, truncation })
}

/// What the caller may see of the history.
#[derive(Clone)]
struct Reader {
    /// Whether it may read the audit log.
    is_admin: bool,
    view: Option<AclView>,
}

impl Reader {
    async fn of(call: &Call, since_ms: Option<i64>, until_ms: Option<i64>) -> Result<Self, ApiError> {
        Ok(Self { is_admin: call.caller.is_admin(), view: history_view(call, since_ms, until_ms).await? })
    }

    /// Applies a condition to the visible part of each entry.
    fn selecting(self, fits: impl Fn(&Entry) -> bool) -> impl Fn(&Entry) -> bool {
        move |entry| {
            may_see(self.is_admin, entry)
                && history::visible(self.view.as_ref(), entry).is_some_and(|it| fits(&it))
        }
    }

    fn entry(&self, entry: Entry) -> Option<Entry> {
        history::into_visible(self.view.as_ref(), Some(entry).filter(|it| may_see(self.is_admin, it))?)
    }

    /// Returns the event of an entry if the caller may see it. Only admins see who caused it.
    fn event(&self, entry: Entry) -> Option<Event> {
        let event = self.entry(entry)?.into_event()?;
        Some(if self.is_admin { event } else { Event { by: None, ..event } })
    }
}

/// Only admins may see changes of users, keys and access control lists.
pub(crate) fn may_see(is_admin: bool, entry: &Entry) -> bool {
    use ActionSubject::{Acl, Key, User};
    is_admin || !matches!(entry, Entry::Change(change) if matches!(change.subject(), User | Key | Acl))
}

fn kind_named(name: &str) -> Result<EventKind, ApiError> {
    let named: StrDeserializer<'_, Error> = name.into_deserializer();
    EventKind::deserialize(named).ok().filter(|kind| *kind != EventKind::Other || name == "other").ok_or_else(
        || {
            let detail = format!("there are no events of kind {name}");
            ApiError::bad_request(detail, "see EventKind in GET /admin/docs")
        },
    )
}

/// `GET /admin/v1/why/{object}?since_ms=`: everything that concerns an object, such as `orders`, `orders-3`,
/// `node 2`, `group billing`.
async fn why(call: Call, Name(object): Name) -> Result<TimelinePage, ApiError> {
    let query = Query::declared(&call)?;
    let until_ms = query.number("until_ms")?;
    let since_ms = Some(
        query
            .number("since_ms")?
            .unwrap_or_else(|| until_ms.unwrap_or(i64::MAX).min(now_ms()).saturating_sub(USUAL_PAST_MS)),
    );
    history::require_object(&call.caller, &object)?;
    let (about, reader) = (object.clone(), Reader::of(&call, since_ms, until_ms).await?);
    let fits = Box::new(reader.clone().selecting(move |entry| may_concern(&about, entry)));
    let mut recalled =
        call.history.recall(Wanted { since_ms, until_ms, limit: MOST_MOMENTS + 1, fits }).await;
    let truncation = recalled.keep_newest(MOST_MOMENTS);
    let entries: Vec<_> = recalled.entries.into_iter().filter_map(|entry| reader.entry(entry)).collect();
    let mut history =
        TimelinePage { unavailable: !recalled.is_current, truncation, ..timeline(&object, &entries) };
    if !reader.is_admin {
        for moment in &mut history.moments {
            (moment.by, moment.reason) = (None, None);
        }
    }
    Ok(history)
}

/// `GET /admin/v1/events`: the events after `Last-Event-ID`, or new events only without that header. If events are
/// missing in between, or the id is unknown, the stream starts with `resync` and then sends the newest known events.
async fn events(call: Call, (): (), _: Body) -> Result<Response, ApiError> {
    Query::declared(&call)?;
    let last = call.head.headers.get("last-event-id").and_then(|id| id.to_str().ok());
    // An id that is not an offset comes from a client that wants all known events.
    let from = last.map(|id| id.parse::<i64>().map_or(-1, |offset| offset.saturating_add(1)));
    let reader = Reader::of(&call, from.is_none().then(now_ms), None).await?;
    let (response, sink) = open(&call, &call.dashboards.places)?;
    tokio::spawn(stream_events(call.server.clone(), from, reader, sink));
    Ok(response)
}

/// The latest event ids that a stream has sent. An event that was sent before it was recorded comes again afterwards,
/// under the same id.
#[derive(Default)]
struct NewestIds {
    ids: HashSet<String>,
    order: VecDeque<String>,
}

impl NewestIds {
    fn is_new(&mut self, id: &str) -> bool {
        if !self.ids.insert(id.to_owned()) {
            return false;
        }
        self.order.push_back(id.to_owned());
        if self.order.len() > REMEMBERED
            && let Some(oldest) = self.order.pop_front()
        {
            self.ids.remove(&oldest);
        }
        true
    }
}

async fn stream_events(server: Arc<Server>, mut from: Option<i64>, mut reader: Reader, sink: Sink) {
    let mut sent = NewestIds::default();
    loop {
        let page = tokio::select! {
            page = server.history.follow(from) => page,
            () = sink.closed() => return,
        };
        from = Some(page.next);
        if let Some(view) = &mut reader.view {
            view.renew(server.access.acl_authorizer());
        }
        if !put(page, &reader, &mut sent, &sink).await {
            return;
        }
    }
}

async fn put(page: Page, reader: &Reader, sent: &mut NewestIds, sink: &Sink) -> bool {
    if page.is_gap && !sink.put(message("resync", None, &())).await {
        return false;
    }
    // All entries may be hidden from a bound caller, whose stream must not appear dead.
    let may_be_silent = reader.view.is_some() || (page.entries.is_empty() && page.waiting.is_empty());
    let recorded = page.entries.into_iter().map(|(offset, entry)| (Some(offset), entry));
    let waiting = page.waiting.into_iter().map(|entry| (None, entry));
    for (offset, entry) in recorded.chain(waiting) {
        if let Some(event) = reader.event(entry).filter(|event| sent.is_new(&event.id))
            && !put_event(&event, offset, sink).await
        {
            return false;
        }
    }
    !may_be_silent || sink.put(sign_of_life(page.next.saturating_sub(1))).await
}

async fn put_event(event: &Event, offset: Option<i64>, sink: &Sink) -> bool {
    let id = offset.map(|offset| offset.to_string());
    sink.put(message("event", id.as_deref(), event)).await
}
