//! Queries: read-only requests whose responses may be thousands of times larger than the request.
//!
//! Thirty bytes can request all topics, or every setting of a thousand topics. So the queries of one
//! connection are served one at a time, each after the previous response has been written. Only a few threads
//! run queries, and they serve no connections. Only a few finished responses may wait for the response
//! budget.

use std::{sync::Arc, task::Poll};

use futures::FutureExt;

use super::{
    super::{backend::Backend, offload::Offloaded, response::Response, session::Session},
    Pending,
};

/// Runs a query. The work begins when the query's turn comes.
pub(super) fn run<B: Backend>(
    session: &Arc<Session<B>>,
    query: impl FnOnce(&Session<B>) -> Pending + Send + 'static,
) -> Pending {
    let (before, turn) = session.turn();
    let (session, for_query) = (Arc::clone(session), Arc::clone(session));
    async move {
        before.over().await;
        let mut handler = Offloaded::new(async move { query(&for_query).await }.boxed());
        loop {
            // Any poll may produce the response, which then holds this share until it gets its share of the
            // response budget.
            let permit = session.account.query().await;
            let (polled, spent) = handler.poll(session.account.thread().await).await;
            session.throttle.charge_time_elsewhere(spent);
            if let Poll::Ready(mut response) = polled {
                let share = session.account.response(response.bytes()).await;
                if let Response::Frame { hold, .. } = &mut response {
                    hold.add(Some(share), turn);
                }
                return response;
            }
            drop(permit);
            handler.woken().await;
        }
    }
    .boxed()
}
