//! Keeps producers out of an empty partition while its topic is replaced.
//!
//! The fence is in this replica's memory, and expires in case its caller fails. A batch that is in flight may
//! still become durable, but its producer gets a retriable error.
//!
//! Must never: acknowledge a batch while the fence lasts.

use std::time::Duration;

use tokio::time::Instant;

use super::LivePartition;

impl LivePartition {
    /// Fences this replica for `duration` from now on, if it has applied no record. Returns whether it did.
    pub fn fence_if_empty(&self, duration: Duration) -> bool {
        // A batch is applied under this lock, and the fence is checked after that.
        let state = self.state.lock();
        let is_empty = state.high_watermark() == 0;
        if is_empty {
            *self.fenced_until.lock() = Some(Instant::now() + duration);
        }
        is_empty
    }

    /// Ends the fence.
    pub fn unfence(&self) {
        *self.fenced_until.lock() = None;
    }

    /// Whether producers are kept out.
    pub fn is_fenced(&self) -> bool {
        self.fenced_until.lock().is_some_and(|until| Instant::now() < until)
    }
}
