//! Limits the rate at which a node sends the log to replicas that catch up, so that copying does not take the network
//! and the disks from producers and consumers.
//!
//! This is a token bucket that goes into debt. A message of any size is let through when the bucket is not empty, and the next one
//! waits until the debt is paid. So no message is too large, and the rate holds on average.
//!
//! Must never: delay a voter, the metadata, or a copy that a partition needs to accept writes.
//! Only learners of partitions are throttled ([`super`] asks which they are).

use std::collections::BTreeSet;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};

use crate::types::{GroupId, RaftNodeId};

/// The limit of one node, over all groups and peers.
#[derive(Debug)]
pub struct Throttle {
    bucket: Mutex<Bucket>,
    /// Wakes the waiting senders when the rate changes.
    changed: Notify,
    /// The learners that are not throttled.
    exempt: watch::Sender<BTreeSet<(GroupId, RaftNodeId)>>,
}

#[derive(Debug)]
struct Bucket {
    /// Bytes per second; 0: no limit.
    rate: u64,
    /// The moment at which the debt is paid; in the past if there is no debt.
    paid_up: Instant,
}

/// After a pause, as much may be sent at once as the rate allows in this time.
const BURST: Duration = Duration::from_millis(100);

impl Throttle {
    /// A limit of `rate` bytes per second; 0: none.
    pub fn new(rate: u64) -> Self {
        Self {
            bucket: Mutex::new(Bucket { rate, paid_up: Instant::now() }),
            changed: Notify::new(),
            exempt: watch::Sender::default(),
        }
    }

    /// Changes the limit. The debt was computed at the old rate, so it is dropped, and the waiting senders queue
    /// again.
    pub fn set_rate(&self, rate: u64) {
        let mut bucket = self.bucket.lock();
        if bucket.rate != rate {
            *bucket = Bucket { rate, paid_up: Instant::now() };
            drop(bucket);
            self.changed.notify_waiters();
        }
    }

    /// Replaces the set of learners that are not throttled. Their waiting senders continue.
    pub fn set_exempt(&self, learners: BTreeSet<(GroupId, RaftNodeId)>) {
        self.exempt.send_if_modified(|exempt| std::mem::replace(exempt, learners) != *exempt);
    }

    /// Waits until `bytes` may be sent, or the learner is exempt.
    pub async fn admit_to(&self, learner: (GroupId, RaftNodeId), bytes: usize) {
        let mut exempt = self.exempt.subscribe();
        let exemption = async { drop(exempt.wait_for(|exempt| exempt.contains(&learner)).await) };
        tokio::select! { biased; () = exemption => {}, () = self.admit(bytes) => {} }
    }

    /// Waits until `bytes` may be sent.
    pub async fn admit(&self, bytes: usize) {
        loop {
            let changed = self.changed.notified();
            let wait = self.charge(bytes, Instant::now());
            if wait.is_zero() || timeout(wait, changed).await.is_err() {
                return;
            }
        }
    }

    /// Adds the bytes to the debt, and returns how long their sender has to wait.
    fn charge(&self, bytes: usize, now: Instant) -> Duration {
        let Bucket { rate, paid_up } = &mut *self.bucket.lock();
        if *rate == 0 {
            return Duration::ZERO;
        }
        let nanos = (bytes as u128 * 1_000_000_000) / u128::from(*rate);
        let cost = Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX));
        let from = (*paid_up).max(now.checked_sub(BURST).unwrap_or(now));
        *paid_up = from + cost;
        from.saturating_duration_since(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_holds_on_average_and_no_message_is_too_large() {
        let (throttle, start) = (Throttle::new(1000), Instant::now() + BURST);
        assert_eq!(throttle.charge(5000, start), Duration::ZERO);
        let wait = throttle.charge(1, start);
        assert!(wait > Duration::from_millis(4800) && wait <= Duration::from_secs(5), "{wait:?}");
    }

    #[test]
    fn idle_time_is_saved_up_for_a_moment_only() {
        let (throttle, start) = (Throttle::new(1000), Instant::now());
        let later = start + Duration::from_hours(1);
        assert_eq!(throttle.charge(100, later), Duration::ZERO);
        assert_eq!(throttle.charge(1000, later), Duration::ZERO, "the saved moment");
        assert_eq!(throttle.charge(1, later), Duration::from_secs(1));
    }

    #[tokio::test(start_paused = true)]
    async fn a_new_rate_applies_to_senders_that_already_wait() {
        let (throttle, start) = (Throttle::new(1), Instant::now());
        throttle.admit(1000).await;
        let raise = async {
            tokio::time::sleep(Duration::from_secs(1)).await;
            throttle.set_rate(1000);
        };
        tokio::join!(throttle.admit(1000), throttle.admit(1000), raise);
        assert_eq!(start.elapsed().as_secs(), 2, "one is admitted at the change, the other a second later");
    }

    #[tokio::test(start_paused = true)]
    async fn an_exemption_releases_only_its_learner_and_adds_no_debt() {
        let (throttle, start, replica) = (Throttle::new(1), Instant::now(), RaftNodeId::new(2, 1));
        throttle.admit(100).await;
        tokio::join!(throttle.admit_to((7, replica), 0), async {
            throttle.set_exempt([(7, replica)].into());
        });
        throttle.admit_to((7, replica), 1000).await;
        assert_eq!(start.elapsed(), Duration::ZERO);
        throttle.admit_to((8, replica), 1).await;
        assert_eq!(start.elapsed().as_secs(), 100);
    }

    #[test]
    fn without_a_rate_nothing_waits() {
        let throttle = Throttle::new(0);
        assert_eq!(throttle.charge(usize::MAX, Instant::now()), Duration::ZERO);
    }
}
