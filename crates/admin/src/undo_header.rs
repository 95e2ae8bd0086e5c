//! The response header that names the audit entries by which a change can be undone.

use std::cell::RefCell;

use axum::extract::Request;
use axum::http::{HeaderName, HeaderValue};
use axum::middleware::Next;
use axum::response::Response;
use chronik_admin_types::v1::UNDO_HEADER;

pub(super) const UNDO: HeaderName = HeaderName::from_static(UNDO_HEADER);
/// A change with more entries gets no header, because a partial list would undo only a part of it.
const MAX_IDS: usize = 20;

tokio::task_local! {
    static IDS: RefCell<Vec<String>>;
}

/// Adds an audit id to the response of the running handler.
pub(super) fn add(id: String) {
    // Outside of a handler there is no response.
    let _ = IDS.try_with(|ids| ids.borrow_mut().push(id));
}

/// Middleware that sets the header.
pub(super) async fn set_header(request: Request, next: Next) -> Response {
    let handler = async { (next.run(request).await, IDS.with(RefCell::take)) };
    let (mut response, ids) = IDS.scope(RefCell::default(), handler).await;
    if (1..=MAX_IDS).contains(&ids.len())
        && let Ok(value) = HeaderValue::try_from(ids.join(","))
    {
        response.headers_mut().insert(UNDO, value);
    }
    response
}
