//! Limits how many partitions clients may create and delete (KIP-599).

use kafka_protocol::error::ResponseError;

use super::super::{
    backend::{Backend, Failure},
    throttle::Quota,
};
use super::Call;
use chronik_quota::Key;

/// The most partitions that a topic can have. A request for more is rejected later, and until then counts as
/// one for this many.
const MAX_PARTITIONS: usize = 10_000;

/// The quota for creating and deleting partitions of the client that sent a request.
pub(super) struct Mutations {
    quota: Quota,
    /// Whether the client knows the error for an exceeded quota. Other clients are served, and wait
    /// afterwards.
    knows_error: bool,
}

impl Mutations {
    /// Looks up the client's quota. Clients know `THROTTLING_QUOTA_EXCEEDED` from version `known_since` of
    /// the request on.
    pub(super) fn of<B: Backend>(call: &Call<B>, known_since: i16) -> Self {
        let quota = call.session.quota(Key::ControllerMutationRate, &call.request);
        Self { quota, knows_error: call.version() >= known_since }
    }

    /// Charges this many partitions to the quota, or rejects them if the quota is used up.
    ///
    /// A client that does not know the error is not rejected, and waits afterwards.
    pub(super) fn take(&self, partitions: usize) -> Result<(), Failure> {
        if partitions == 0 {
            return Ok(());
        }
        let partitions = partitions.min(MAX_PARTITIONS);
        if self.knows_error && self.quota.is_used_up() {
            let message = "The throttling quota has been exceeded: retry after the throttle time.";
            return Err(Failure::new(ResponseError::ThrottlingQuotaExceeded, message));
        }
        self.quota.take(partitions);
        Ok(())
    }

    /// Gives back partitions that were not created or deleted after all.
    pub(super) fn give_back(&self, partitions: usize) {
        self.quota.give_back(partitions.min(MAX_PARTITIONS));
    }

    /// Returns the throttle time for the response. The client does not wait for partitions that were given
    /// back.
    pub(super) fn throttle_time_ms(&self) -> i32 {
        if !self.knows_error {
            self.quota.is_used_up();
        }
        self.quota.throttle_time_ms()
    }
}
