//! Fetches that wait for a partition's high watermark to move.
//!
//! A fetch that waits for many partitions registers with each of them, and is woken with the list of those that have moved.
//! Neither side has to look at partitions without new records. A registration ends when its [`Waiting`] is dropped.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::LivePartition;

#[derive(Default)]
pub(super) struct Waiters {
    next: Mutex<Registered>,
}

#[derive(Default)]
struct Registered {
    next_id: u64,
    waiting: HashMap<u64, (Arc<Waiter>, usize)>,
}

impl Waiters {
    fn register(&self, waiter: Arc<Waiter>, point: usize) -> u64 {
        let mut registered = self.next.lock();
        registered.next_id += 1;
        let id = registered.next_id;
        registered.waiting.insert(id, (waiter, point));
        id
    }

    fn remove(&self, id: u64) {
        self.next.lock().waiting.remove(&id);
    }

    pub(super) fn wake_all(&self) {
        let registered = self.next.lock();
        for (waiter, point) in registered.waiting.values() {
            waiter.hit(*point);
        }
    }
}

/// A fetch that waits for one or more partitions. It knows each of them by a number of its choice, the *point*.
#[derive(Default)]
pub struct Waiter {
    hits: Mutex<BTreeSet<usize>>,
    notify: Notify,
}

impl Waiter {
    pub(super) fn hit(&self, point: usize) {
        if self.hits.lock().insert(point) {
            self.notify.notify_one();
        }
    }

    /// Waits until some partition has moved. Returns the points of all such partitions, each once and in ascending order.
    pub async fn hits(&self) -> Vec<usize> {
        loop {
            let hits = std::mem::take(&mut *self.hits.lock());
            if !hits.is_empty() {
                return hits.into_iter().collect();
            }
            self.notify.notified().await;
        }
    }
}

/// A registration with one partition; ends when dropped.
pub struct Waiting {
    partition: Arc<LivePartition>,
    id: u64,
}

impl Waiting {
    /// Registers the waiter with the partition, under the number `point`. The waiter is woken at once if the high
    /// watermark is already beyond `seen`.
    pub fn new(partition: Arc<LivePartition>, waiter: &Arc<Waiter>, point: usize, seen: i64) -> Self {
        let id = partition.waiters.register(waiter.clone(), point);
        if partition.bounds().1 > seen {
            waiter.hit(point);
        }
        Self { partition, id }
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        self.partition.waiters.remove(self.id);
    }
}
