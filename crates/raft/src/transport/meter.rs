//! Measures Raft's calls to one peer: how long the responses take, and how many calls fail. Also counts the
//! corrupt messages from that peer.
//!
//! Must never: allocate or lock for an intact message. Every message of every group passes here.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use chronik_util::{Latency, LatencyHistogram};
use tracing::warn;

/// How many corrupt messages of a peer each get a line in the log.
const ALWAYS_LOGGED: u64 = 100;

/// Counts the calls of all groups to one peer, over both of its links.
#[derive(Default)]
pub struct RpcMeter {
    latency: LatencyHistogram,
    errors: AtomicU64,
    corrupt_messages: AtomicU64,
}

impl RpcMeter {
    /// Records that a call got its response, and after what time.
    pub(super) fn record_response(&self, after: Duration) {
        self.latency.record(after);
    }

    /// Records that a call could not be sent, was rejected, or lost its connection, or that an attempt to connect failed.
    pub(super) fn failed(&self) {
        self.errors.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts and logs a message from the peer that was rejected as corrupt. Later ones are logged less often.
    pub(crate) fn record_corruption(&self, peer: i32, cause: &str) {
        let count = self.corrupt_messages.fetch_add(1, Ordering::Relaxed) + 1;
        if count <= ALWAYS_LOGGED || count.is_power_of_two() {
            warn!(
                peer,
                count,
                "rejected a corrupt message: {cause}; if this recurs, check the network and the memory of both nodes"
            );
        }
    }

    /// The number of messages from the peer that were rejected as corrupt.
    pub fn corrupt_messages(&self) -> u64 {
        self.corrupt_messages.load(Ordering::Relaxed)
    }

    /// The latency of the answered calls.
    pub fn latency(&self) -> Latency {
        self.latency.snapshot()
    }

    /// The number of calls without a usable response, and of failed attempts to connect.
    pub fn errors(&self) -> u64 {
        self.errors.load(Ordering::Relaxed)
    }
}
