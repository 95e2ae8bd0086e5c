//! Measures Raft's calls to one peer: how long the responses take, and how many calls fail.
//!
//! Must never: allocate or lock. Every message of every group passes here.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use chronik_util::{Latency, LatencyHistogram};

/// Counts the calls of all groups to one peer, over both of its links.
#[derive(Default)]
pub struct RpcMeter {
    latency: LatencyHistogram,
    errors: AtomicU64,
}

impl RpcMeter {
    /// Records that a call got its response, and after what time.
    pub(super) fn record_response(&self, after: Duration) {
        self.latency.record(after);
    }

    /// Records that a call could not be sent, was rejected, or lost its connection.
    pub(super) fn failed(&self) {
        self.errors.fetch_add(1, Ordering::Relaxed);
    }

    /// The latency of the answered calls.
    pub fn latency(&self) -> Latency {
        self.latency.snapshot()
    }

    /// The number of calls without a usable response.
    pub fn errors(&self) -> u64 {
        self.errors.load(Ordering::Relaxed)
    }
}
