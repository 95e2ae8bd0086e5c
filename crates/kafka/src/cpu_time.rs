//! Charges clients for the CPU time that their requests take (KIP-124).
//!
//! The charge covers the threads that decode, check and handle a request on the node that it was sent to. It
//! does not cover reading from the socket, encryption, and the cost of writing and replicating the records.
//!
//! Must never: measure anything for clients that are not limited.

use std::{future::poll_fn, time::Duration};

use chronik_util::blocking::processor_time;
use futures::FutureExt;

use super::{api::Pending, request::Envelope, schema::Malformed, throttle::Quota};

/// Starts a request, and charges `quota` for the CPU time that it takes until it completes.
pub(crate) fn charged(
    quota: Quota,
    envelope: Envelope,
    begin: impl FnOnce() -> Result<Pending, Malformed>,
) -> Result<Pending, Malformed> {
    if !quota.is_limited() {
        return begin();
    }
    let before = processor_time();
    let mut pending = begin()?;
    let mut spent = since(before);
    Ok(async move {
        let mut response = poll_fn(|context| {
            let before = processor_time();
            let polled = pending.poll_unpin(context);
            spent += since(before);
            polled
        })
        .await;
        quota.charge_time(spent);
        response.name_throttle_time(envelope, quota.throttle_time_ms());
        response
    }
    .boxed())
}

/// Returns the CPU time that this thread has used since `before`, which must be of the same thread.
fn since(before: Duration) -> Duration {
    processor_time().saturating_sub(before)
}
