//! Work that is done once for all who ask for it, and that goes on if they stop waiting.

use futures::FutureExt;
use futures::future::{BoxFuture, Shared};

/// Work that was begun; whoever waits for it gets its result.
pub(super) type Begun<T> = Shared<BoxFuture<'static, T>>;

/// Begins `work`. The result is `stopped` if the node stops before it is done.
pub(super) fn begin<T: Clone + Send + Sync + 'static>(
    work: impl Future<Output = T> + Send + 'static,
    stopped: impl FnOnce() -> T + Send + 'static,
) -> Begun<T> {
    tokio::spawn(work).map(move |done| done.unwrap_or_else(|_| stopped())).boxed().shared()
}
