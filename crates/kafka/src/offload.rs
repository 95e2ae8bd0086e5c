//! Checks and handles large requests on threads that serve no connections.
//!
//! A handler may need a fraction of a second between two awaits if its request has hundreds of thousands of
//! elements, or its response is large. On a serving thread, that would delay every other client.

use std::{sync::Arc, task::Poll, time::Duration};

use bytes::Bytes;
use chronik_util::{blocking, offload::Offloaded};
use futures::FutureExt;
use tokio::sync::oneshot;

use super::{
    api::{self, Pending},
    backend::Backend,
    budget::{Account, Held},
    clients::RecordedTopics,
    request::Incoming,
    response::Response,
    schema::Malformed,
    session::Session,
};

/// The result of polling a handler that has panicked, or whose runtime is stopping.
pub(crate) const ABORTED: (Poll<Response>, Duration) = (Poll::Ready(Response::Close), Duration::ZERO);

/// Like [`Incoming::parse`], for a frame that is not [quick](Incoming::parse_if_quick) to check.
pub(crate) async fn parse(frame: Bytes, account: &Account) -> Result<Incoming, Malformed> {
    let thread = account.large_request_thread().await;
    let parse = move || {
        let _thread = thread;
        Incoming::parse(frame)
    };
    blocking::run(parse).await.unwrap_or(Err(Malformed::NotChecked))
}

/// Resolves when a request has taken its place in the order of the connection's requests.
pub(crate) type Started = oneshot::Receiver<Result<(), Malformed>>;

/// Like [`api::start`], for a [large](Incoming::is_large) request. The next request of the connection must not
/// start before [`Started`] resolves.
pub(crate) fn start<B: Backend>(
    session: &Arc<Session<B>>,
    incoming: Incoming,
    mut held: Held,
) -> (Pending, Started) {
    let (started, is_started) = oneshot::channel();
    let (session, account) = (Arc::clone(session), Arc::clone(&session.account));
    let handler = async move {
        match api::start(&session, incoming, &mut held, &mut RecordedTopics::default()) {
            Ok(response) => {
                drop(started.send(Ok(())));
                let response = response.await;
                drop(held);
                response
            }
            Err(malformed) => {
                drop(started.send(Err(malformed)));
                Response::Nothing
            }
        }
    };
    let mut handler = Offloaded::new(handler.boxed());
    let response = async move {
        loop {
            let polled = handler.poll(account.large_request_thread().await).await;
            if let (Poll::Ready(response), _) = polled.unwrap_or(ABORTED) {
                return response;
            }
            handler.woken().await;
        }
    };
    (response.boxed(), is_started)
}
