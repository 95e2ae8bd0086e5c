//! Counts the large responses of requests other than Fetch and [queries](super::query) against the
//! response budget, so that clients that do not read cannot fill the node's memory.
//!
//! A response takes its share only after the connection's previous large response has been written. Otherwise
//! it could hold the budget that an earlier response waits for.

use std::sync::Arc;

use futures::FutureExt;
use kafka_protocol::protocol::Encodable;

use super::{
    super::{backend::Backend, budget::SMALL, response::Response, session::Session},
    Call, Pending,
};
use crate::vitals::errors::ErrorCodes;

/// For a response whose size is proportional to its request. It is encoded within the request's own share.
pub(super) fn after_encoding<B: Backend>(session: &Session<B>, response: Pending) -> Pending {
    let ((before, turn), account) = (session.turn(), Arc::clone(&session.account));
    async move {
        let mut response = response.await;
        let bytes = response.bytes();
        let Response::Frame { hold, .. } = &mut response else {
            // Nothing is written, so the next response has to wait for the previous one.
            before.over().await;
            return response;
        };
        let mut share = None;
        if bytes > SMALL && !hold.is_budgeted() {
            before.over().await;
            share = Some(account.response(bytes).await);
        }
        hold.add(share, turn);
        response
    }
    .boxed()
}

/// For a response that shares its bytes with the node's state until it is encoded, such as the metadata of all
/// members of a group.
pub(super) fn before_encoding<B: Backend, R: Encodable + ErrorCodes + Send>(
    call: &Call<B>,
    response: impl Future<Output = R> + Send + 'static,
) -> Pending {
    let (session, envelope) = (&call.session, call.envelope());
    let ((before, turn), account) = (session.turn(), Arc::clone(&session.account));
    async move {
        let response = response.await;
        let bytes = response.compute_size(envelope.native_version()).unwrap_or(0);
        let mut share = None;
        if bytes > SMALL {
            before.over().await;
            share = Some(account.response(bytes).await);
        }
        let mut encoded = Response::encode(envelope, &response);
        if let Response::Frame { hold, .. } = &mut encoded {
            hold.add(share, turn);
        }
        encoded
    }
    .boxed()
}
