//! Limits how many instances of openraft a node starts at once, and paces the starts if its address space is limited.
//!
//! Running instances can delay a start, but never prevent it. Two nodes whose candidates had used up a strict limit
//! could not wake the voters that the other one waits for.
//!
//! Must never: hold a slot while waiting for another node.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio::sync::{Mutex, OwnedSemaphorePermit, Semaphore, SemaphorePermit};

/// The most instances that may be starting at a time.
pub(crate) const MAX_STARTS: usize = 256;
/// The most replicas that wake themselves in one heartbeat interval. The other slots stay free for elections.
pub(crate) const MAX_BACKGROUND_STARTS: usize = MAX_STARTS / 2;

/// The slots of one node. They are granted in the order of the requests.
pub(crate) struct Starts {
    slots: Semaphore,
    background: Semaphore,
    heartbeat: Duration,
    limit: OnceLock<InstanceLimit>,
}

/// The instances that fit into a limited address space.
struct InstanceLimit {
    max: usize,
    free: Arc<Semaphore>,
    /// Held by the first start that waits.
    queue: Mutex<()>,
}

impl Starts {
    pub(super) fn new(heartbeat: Duration) -> Self {
        Self {
            slots: Semaphore::new(MAX_STARTS),
            background: Semaphore::new(MAX_BACKGROUND_STARTS),
            heartbeat,
            limit: OnceLock::new(),
        }
    }

    /// Sets how many instances fit into the address space. Only the first call has an effect.
    pub(crate) fn limit_instances(&self, max: usize) {
        let free = Arc::new(Semaphore::new(max));
        self.limit.get_or_init(|| InstanceLimit { max, free, queue: Mutex::default() });
    }

    pub(crate) fn max_instances(&self) -> Option<usize> {
        Some(self.limit.get()?.max)
    }

    /// How many more instances this node's candidacies may start. Half of the limit is kept for its voters.
    pub(crate) fn spare_instances(&self) -> usize {
        self.limit.get().map_or(usize::MAX, |it| it.free.available_permits().saturating_sub(it.max / 2))
    }

    /// Waits for the address space of an instance, which holds the result. If no instance ends for a heartbeat
    /// interval, one start exceeds the limit.
    pub(super) async fn reserve(&self) -> Option<OwnedSemaphorePermit> {
        let limit = self.limit.get()?;
        let _first = limit.queue.lock().await;
        tokio::time::timeout(self.heartbeat, limit.free.clone().acquire_owned()).await.ok()?.ok()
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
