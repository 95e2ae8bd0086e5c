//! The part of the driver that keeps a planned restart from looking like a failure.
//!
//! A node announces its stop in its gossip. Its peers then give it no leaderships, and report its departure as a stop
//! and not as a failure.  After its start, the node waits for its peers'
//! first gossip, so that it does not report their partitions as leaderless.
//!
//! Must never: let a start or a stop wait long for a peer.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

use chronik_util::retry::Backoff;
use tokio::time::Instant;

use super::Liveness;

/// The longest wait for the peers' gossip.
const GOSSIP_TIMEOUT: Duration = Duration::from_secs(1);
const CHECK_INTERVAL: Duration = Duration::from_millis(5);
/// The time of a gossip is rounded up by at most this much.
const ROUNDING: Duration = Duration::from_millis(1);

impl Liveness {
    /// Waits until each of these brokers has sent its claims, or has refused a connection.
    pub async fn wait_for_first_gossip(&self, brokers: &[i32]) {
        let is_awaited =
            |broker: i32| broker != self.inner.me && self.inner.contacts.lock().awaits_first_gossip(broker);
        wait_briefly(|| !brokers.iter().any(|broker| is_awaited(*broker))).await;
    }

    /// Announces that this node is about to stop, and waits until the reachable peers have received that.
    pub async fn announce_stop(&self) {
        self.inner.is_stopping.store(true, Ordering::SeqCst);
        self.wait_for_round_trip().await;
    }

    /// Waits until the reachable peers have confirmed a gossip that this node sends after the call.
    pub async fn wait_for_round_trip(&self) {
        let since = Instant::now() + ROUNDING;
        wait_briefly(|| self.inner.contacts.lock().all_confirm_after(since, Instant::now())).await;
    }

    /// Ignores the end of every connection from now on, because this node is about to close them itself. Its last responses
    /// would otherwise report the peers as dead, and all partitions as leaderless.
    pub fn ignore_closed_connections(&self) {
        self.inner.is_closing.store(true, Ordering::SeqCst);
    }

    /// Whether the broker, which may be this one, has announced a stop and has not been heard since a new start.
    pub fn is_stopping(&self, broker: i32) -> bool {
        if broker == self.inner.me {
            self.inner.is_stopping.load(Ordering::SeqCst)
        } else {
            self.inner.contacts.lock().is_stopping(broker)
        }
    }

    /// The peers that had announced a stop when they last became unreachable.
    pub fn stopped_peers(&self) -> BTreeSet<i32> {
        self.inner.contacts.lock().stopped()
    }
}

async fn wait_briefly(condition: impl FnMut() -> bool) {
    drop(tokio::time::timeout(GOSSIP_TIMEOUT, Backoff::fixed(CHECK_INTERVAL).until(condition)).await);
}
