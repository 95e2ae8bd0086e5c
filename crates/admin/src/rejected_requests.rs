//! Requests that were rejected because they had no valid key or an insufficient role. They are counted for
//! `/metrics` and written to the node's log.
//!
//! Must never: log a key, or let unauthenticated clients fill the log.

use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::http::{Method, Uri};
use chronik_kafka::LogRateLimiter;
use tokio::time::Instant;

/// Longest part of a method or path that is logged, in characters.
const SHOWN: usize = 200;

/// The statuses that are counted: no valid key, no sufficient role, too many wrong keys from one address.
const STATUSES: [u16; 3] = [401, 403, 429];

/// The rejected requests since this node started.
#[derive(Debug, Default)]
pub(super) struct RejectedRequests {
    counts: [AtomicU64; STATUSES.len()],
    lines: LogRateLimiter,
}

impl RejectedRequests {
    /// Notes a rejection. `key` is the id of the key, if it has one. Rejections with status 429 are only counted, because
    /// the attempts before them are in the log.
    pub(super) fn note(
        &self,
        status: u16,
        peer: Option<IpAddr>,
        method: &Method,
        uri: &Uri,
        key: Option<&str>,
    ) {
        let Some(at) = STATUSES.iter().position(|known| *known == status) else { return };
        self.counts[at].fetch_add(1, Ordering::Relaxed);
        let (Some(peer), true) = (peer, status != 429) else { return };
        let Some(held_back) = self.lines.may_log(Instant::now()) else { return };
        let method = shown(method.as_str());
        let path = shown(uri.path());
        let key = key.unwrap_or_default();
        // The `Debug` format escapes line breaks in untrusted text.
        tracing::warn!(status, %peer, ?method, ?path, key, held_back, "the admin API refused a request");
    }

    /// Returns each status with its count.
    pub(super) fn counts(&self) -> impl Iterator<Item = (u16, u64)> {
        STATUSES.into_iter().zip(self.counts.iter().map(|count| count.load(Ordering::Relaxed)))
    }
}

fn shown(text: &str) -> String {
    text.chars().take(SHOWN).collect()
}
