//! A long-running request. It survives a client disconnect; a retry receives its result.
//!
//! Must never: begin the same work twice at a time.

use std::time::Duration;

use parking_lot::Mutex;

use chronik_admin_types::ErrorCode::{ArchiveUnavailable, RestoreRunning};
use chronik_archive::shared_task::{SharedTask, begin};
use chronik_node::base::errors::{ServiceError, unavailable};

/// How long a client waits for the response. The admin API closes connections that take longer than half a
/// minute.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(20);

/// The request that is being carried out, or was last, and what comes of it.
pub(super) struct InFlight<Q, A>(Mutex<Option<(Q, SharedResponse<A>)>>);

type SharedResponse<A> = SharedTask<Result<A, ServiceError>>;

impl<Q, A> Default for InFlight<Q, A> {
    fn default() -> Self {
        Self(Mutex::new(None))
    }
}

impl<Q: PartialEq, A: Clone + Send + Sync + 'static> InFlight<Q, A> {
    /// Carries out a request by `work`, unless that is being done. If it takes long, the response is `restore_running`, and the same
    /// request polls again.
    pub(super) async fn run<W>(&self, request: Q, work: impl FnOnce() -> W) -> Result<A, ServiceError>
    where
        W: Future<Output = Result<A, ServiceError>> + Send + 'static,
    {
        let running = {
            let mut known = self.0.lock();
            match &*known {
                Some((same, running)) if *same == request && running.peek().is_none() => running.clone(),
                _ => {
                    let stopped = || {
                        unavailable(
                            ArchiveUnavailable,
                            "the node is stopping",
                            "send the request to another node",
                        )
                    };
                    known.insert((request, begin(work(), move || Err(stopped())))).1.clone()
                }
            }
        };
        tokio::time::timeout(RESPONSE_TIMEOUT, running).await.unwrap_or_else(|_| {
            let hint = "repeat the same request: it waits for the result and does not start a second search";
            Err(unavailable(RestoreRunning, "the archive is still being searched", hint))
        })
    }
}
