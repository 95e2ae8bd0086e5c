//! Queries: read-only requests whose responses may be thousands of times larger than the request.
//!
//! Thirty bytes can request all topics, or every setting of a thousand topics. So the queries of one
//! connection are served one at a time, each after the previous response has been written. Only a few threads
//! run queries, and they serve no connections. Only a few finished responses may wait for the response
//! budget.

use std::{sync::Arc, task::Poll};

use chronik_util::offload::Offloaded;
use futures::FutureExt;
use kafka_protocol::protocol::Decodable;

use super::{
    super::{backend::Backend, offload::ABORTED, response::Response, schema::Malformed},
    Call, Pending,
};

/// Decodes a query, and runs it. The work begins when the query's turn comes.
pub(super) fn run<B: Backend, R: Decodable + Send + 'static>(
    call: Call<B>,
    handler: fn(&Call<B>, R) -> Pending,
) -> Result<Pending, Malformed> {
    Ok(run_decoded(call.decode()?, call, handler))
}

/// Like [`run`], for a request that the caller has decoded.
pub(super) fn run_decoded<B: Backend, R: Send + 'static>(
    request: R,
    call: Call<B>,
    handler: fn(&Call<B>, R) -> Pending,
) -> Pending {
    let session = Arc::clone(&call.session);
    let (before, turn) = session.turn();
    let query = move || handler(&call, request);
    async move {
        before.over().await;
        let mut handler = Offloaded::new(async move { query().await }.boxed());
        loop {
            // Any poll may produce the response, which then holds this share until it gets its share of the
            // response budget.
            let permit = session.account.query().await;
            let (polled, spent) = handler.poll(session.account.thread().await).await.unwrap_or(ABORTED);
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
