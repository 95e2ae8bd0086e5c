//! Server-sent events: their format, and the limits on streams.
//!
//! Must never: buffer more for a slow reader than its channel holds, or send anything after the reader's key was
//! revoked or its token has expired.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::HeaderName;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use chronik_admin_types::ErrorCode::TooManyStreams;
use chronik_admin_types::Problem;
use serde::Serialize;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio_stream::StreamExt;
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::api_error::ApiError;
use crate::auth;
use crate::call::{Call, Server};
use crate::principal::Principal;

/// Streams served at one time. The other connections remain for plain requests.
pub(super) const MAX_STREAMS: usize = 64;
/// Places that bound callers cannot take, so that teams never lock the operators out.
const RESERVED_STREAMS: usize = 8;
/// Messages that may wait for a reader.
const WAITING: usize = 4;
/// A stream is closed if its reader has accepted nothing for this long.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);
/// Unless this header is `no`, nginx holds messages back until they fill a buffer.
const PROXY_BUFFERING: HeaderName = HeaderName::from_static("x-accel-buffering");

/// Marks a response as a stream, so that its connection may exceed the usual lifetime. It is one of the
/// request's extensions.
#[derive(Debug, Clone, Default)]
pub(crate) struct Endless {
    is_stream: Arc<AtomicBool>,
    /// Cancelled when the stream has ended.
    over: CancellationToken,
}

impl Endless {
    /// Whether the response is a stream.
    pub(crate) fn is_set(&self) -> bool {
        self.is_stream.load(Ordering::Acquire)
    }

    /// Waits until the stream has ended.
    pub(crate) async fn over(&self) {
        self.over.cancelled().await;
    }
}

/// Formats a message: its name, its id if it has one, and its data as JSON.
pub(super) fn message(name: &str, id: Option<&str>, data: &impl Serialize) -> Bytes {
    let mut text = format!("event: {name}\n").into_bytes();
    if let Some(id) = id {
        text.extend_from_slice(format!("id: {id}\n").as_bytes());
    }
    text.extend_from_slice(b"data: ");
    // The JSON of these types contains no line breaks and can always be written.
    if serde_json::to_writer(&mut text, data).is_err() {
        text.extend_from_slice(b"null");
    }
    text.extend_from_slice(b"\n\n");
    text.into()
}

/// A comment that shows that the connection is alive. Its id lets a reader resume without a gap, even if it has had no
/// event yet.
pub(super) fn sign_of_life(id: i64) -> Bytes {
    format!("id: {id}\n: alive\n\n").into()
}

/// The sending end of a stream.
pub(super) struct Sink {
    messages: mpsc::Sender<Bytes>,
    right: Right,
    _place: OwnedSemaphorePermit,
    _over: DropGuard,
}

impl Sink {
    /// Sends a message. Returns `false` if the reader has disconnected, does not read, or its key was revoked.
    pub(super) async fn put(&self, message: Bytes) -> bool {
        self.right.holds() && self.messages.send_timeout(message, WRITE_TIMEOUT).await.is_ok()
    }

    /// Waits until the reader has disconnected.
    pub(super) async fn closed(&self) {
        self.messages.closed().await;
    }
}

/// The key or token that a stream was opened with. It may be revoked or expire while the stream is open.
struct Right {
    server: Arc<Server>,
    principal: Principal,
    host: String,
}

impl Right {
    fn holds(&self) -> bool {
        auth::renew(&self.server, &self.principal, &self.host)
    }
}

/// Takes a place for a stream. Problem: `too_many_streams` (503).
fn place(call: &Call, places: &Arc<Semaphore>) -> Result<OwnedSemaphorePermit, ApiError> {
    let reserved = call.caller.view.as_ref().map_or(0, |_| RESERVED_STREAMS);
    let place = places.clone().try_acquire_owned().ok();
    place.filter(|_| places.available_permits() >= reserved).ok_or_else(|| {
        Problem::new(
            503,
            TooManyStreams,
            "Too many streams",
            format!("this node serves {} streams already", MAX_STREAMS - reserved),
            "use another node, or close a dashboard",
        )
        .into()
    })
}

/// Creates a stream for a caller, if one of the places is free. Returns the response and the sending end.
pub(super) fn open(call: &Call, places: &Arc<Semaphore>) -> Result<(Response, Sink), ApiError> {
    let place = place(call, places)?;
    let right = Right {
        server: call.server.clone(),
        principal: call.principal.clone(),
        host: call.caller.host.clone(),
    };
    let endless = call.head.extensions.get::<Endless>().cloned().unwrap_or_default();
    endless.is_stream.store(true, Ordering::Release);
    let over = endless.over.clone().drop_guard();
    let (messages, receiver) = mpsc::channel(WAITING);
    let body = Body::from_stream(ReceiverStream::new(receiver).map(Ok::<_, Infallible>));
    let headers = [(CONTENT_TYPE, "text/event-stream"), (CACHE_CONTROL, "no-store"), (PROXY_BUFFERING, "no")];
    Ok(((headers, body).into_response(), Sink { messages, right, _place: place, _over: over }))
}
