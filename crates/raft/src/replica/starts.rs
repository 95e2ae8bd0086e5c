//! Limits how many instances of openraft a node starts at once.
//!
//! Instances that already run do not count. Two nodes whose candidates had used up such a limit could not wake the
//! voters that the other one waits for.
//!
//! Must never: hold a slot while waiting for another node.

use std::time::Duration;

use tokio::sync::{Semaphore, SemaphorePermit};

/// The most instances that may be starting at a time.
pub(crate) const MAX_STARTS: usize = 256;
/// The most replicas that wake themselves in one heartbeat interval. The other slots stay free for elections.
pub(crate) const MAX_BACKGROUND_STARTS: usize = MAX_STARTS / 2;

/// The slots of one node. They are granted in the order of the requests.
pub(crate) struct Starts {
    slots: Semaphore,
    background: Semaphore,
    heartbeat: Duration,
}

impl Starts {
    pub(super) fn new(heartbeat: Duration) -> Self {
        Self {
            slots: Semaphore::new(MAX_STARTS),
            background: Semaphore::new(MAX_BACKGROUND_STARTS),
            heartbeat,
        }
    }

    /// Waits for a slot, which is free again when the result is dropped.
    pub(crate) async fn slot(&self) -> Option<SemaphorePermit<'_>> {
        self.slots.acquire().await.ok()
    }

    /// Paces a wake that no caller waits for, because one broken stream causes it in thousands of groups. `wake`
    /// returns whether it has started an instance.
    pub(super) async fn in_background(&self, wake: impl Future<Output = bool>) {
        let _turn = self.background.acquire().await;
        if wake.await {
            tokio::time::sleep(self.heartbeat).await;
        }
    }
}
