//! The response headers that say whether a change is destructive, and by which audit entries it can be undone.

use std::cell::RefCell;

use axum::extract::Request;
use axum::http::{HeaderName, HeaderValue};
use axum::middleware::Next;
use axum::response::Response;
use chronik_admin_types::v1::{DESTRUCTIVE_HEADER, Hazard, Hazards, UNDO_HEADER};

pub(super) const UNDO: HeaderName = HeaderName::from_static(UNDO_HEADER);
pub(super) const DESTRUCTIVE: HeaderName = HeaderName::from_static(DESTRUCTIVE_HEADER);
/// A change with more entries gets no undo header, because a partial list would undo only a part of it.
const MAX_IDS: usize = 20;

#[derive(Default)]
struct Headers {
    ids: Vec<String>,
    hazards: Hazards,
}

tokio::task_local! {
    static HEADERS: RefCell<Headers>;
}

/// Adds the hazards of a change, and its audit id if it can be undone, to the response of the running handler.
pub(super) fn add(hazards: Hazards, id: Option<String>) {
    // Outside of a handler there is no response.
    let _ = HEADERS.try_with(|headers| {
        let mut headers = headers.borrow_mut();
        headers.hazards.extend(hazards);
        headers.ids.extend(id);
    });
}

/// Middleware that sets the headers.
pub(super) async fn set(request: Request, next: Next) -> Response {
    let handler = async { (next.run(request).await, HEADERS.with(RefCell::take)) };
    let (mut response, Headers { ids, hazards }) = HEADERS.scope(RefCell::default(), handler).await;
    if (1..=MAX_IDS).contains(&ids.len())
        && let Ok(value) = HeaderValue::try_from(ids.join(","))
    {
        response.headers_mut().insert(UNDO, value);
    }
    if !hazards.is_empty()
        && response.status().is_success()
        && let Ok(value) = HeaderValue::try_from(Hazard::list(&hazards))
    {
        response.headers_mut().insert(DESTRUCTIVE, value);
    }
    response
}
