//! Detects whether a producer sends requests without waiting for the earlier responses.
//!
//! All batches of a request arrive before any of their results is awaited. So a batch that arrives while a result is
//! awaited belongs to a later request.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// How long a connection counts as pipelined after its requests have overlapped.
const PIPELINED_FOR: Duration = Duration::from_millis(100);

/// The overlap of the Produce requests of one connection.
#[derive(Debug, Default)]
pub(super) struct Overlap {
    /// Has one more reference for each result that is awaited.
    awaited: Arc<()>,
    pipelined_until: Mutex<Option<Instant>>,
}

impl Overlap {
    /// Notes that a batch has arrived. Returns whether the connection is pipelined.
    pub(super) fn arrive(&self, now: Instant) -> bool {
        let mut until = self.pipelined_until.lock();
        if Arc::strong_count(&self.awaited) > 1 {
            *until = Some(now + PIPELINED_FOR);
        }
        Some(now) < *until
    }

    /// Awaits the result of a batch.
    pub(super) async fn track<T>(&self, result: impl Future<Output = T>) -> T {
        let _awaited = self.awaited.clone();
        result.await
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn only_a_batch_of_a_later_request_makes_a_connection_pipelined_for_a_while() {
        let (overlap, now) = (Overlap::default(), Instant::now());
        let mut result = overlap.track(std::future::pending::<()>()).boxed();
        assert!(!overlap.arrive(now));
        assert!((&mut result).now_or_never().is_none());
        assert!(overlap.arrive(now));
        drop(result);
        assert!(overlap.arrive(now) && !overlap.arrive(now + PIPELINED_FOR));
    }
}
