//! The memory for frames of one size class.
//!
//! Frames of other classes never wait for it, so a few large frames that stall do not hold up the many small
//! ones.

use std::sync::Arc;

use tokio::select;

use super::pool::{Allowance, BudgetPool, Share};

/// The largest frame that usual producers send.
pub(super) const USUAL: usize = 1024 * 1024;
/// The first reservation step for a frame that is not small.
const FIRST: usize = 64 * 1024;

#[derive(Debug)]
pub(super) struct Lane {
    /// Memory that frames reserve step by step, as their bytes arrive.
    pub(super) steps: BudgetPool,
    /// Memory for one whole frame, used when no more steps are left.
    pub(super) whole: BudgetPool,
}

impl Lane {
    /// Creates a lane with `bytes` bytes for frames of up to `up_to` bytes.
    pub(super) fn new(up_to: usize, bytes: usize) -> Self {
        let whole = up_to.min(bytes / 2);
        Self { steps: BudgetPool::new(bytes - whole), whole: BudgetPool::without_reserve(whole) }
    }

    #[cfg(test)]
    pub(super) fn left(&self) -> usize {
        self.steps.left() + self.whole.left()
    }
}

/// How much of a frame may be in memory. Dropping the reservation releases it.
#[derive(Debug)]
pub(crate) struct Reservation {
    lane: Arc<Lane>,
    allowance: Allowance,
    size: usize,
    bytes: usize,
    share: Share,
}

impl Reservation {
    /// Creates an empty reservation for a frame of `size` bytes.
    pub(super) fn new(lane: Arc<Lane>, allowance: Allowance, size: usize) -> Self {
        Self { lane, allowance, size, bytes: 0, share: Share::default() }
    }

    /// Bytes of the frame that may be in memory.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Whether frames of this size wait for memory.
    pub(crate) fn is_contended(&self) -> bool {
        self.lane.steps.is_exhausted()
    }

    /// Reserves the rest of the frame, if that much is free now and no other frame waits.
    pub(crate) fn try_complete(&mut self) {
        if self.is_contended() {
            return;
        }
        let missing = self.size - self.bytes;
        let rest = self.lane.steps.take_some(missing, &self.allowance);
        if rest.amount() == missing {
            self.bytes = self.size;
            self.share.add(rest);
        }
    }

    /// Waits to reserve the next step, or the whole frame.
    ///
    /// A step at most quadruples the reservation, so that only bytes that arrive take much memory. Frames
    /// that all hold steps and wait for more could deadlock. Therefore each of them also waits on the pool
    /// for whole frames. The frame that is served there releases its steps, and needs nothing further.
    pub(crate) async fn grow(&mut self) {
        let step = match self.bytes {
            0 => FIRST,
            // Large steps up to the usual size, because each step may copy what came before.
            bytes if bytes < USUAL => bytes.saturating_mul(4),
            bytes => bytes.saturating_mul(2),
        };
        let bytes = step.min(self.size);
        select! {
            biased;
            more = self.lane.steps.take(bytes - self.bytes, &self.allowance) => {
                self.bytes = bytes;
                self.share.add(more);
            }
            whole = self.lane.whole.take_common(self.size) => {
                self.bytes = self.size;
                self.share = whole;
            }
        }
    }
}
