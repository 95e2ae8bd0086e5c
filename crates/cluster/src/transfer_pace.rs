//! Spreads leadership transfers over time.
//!
//! A transfer starts openraft on every replica, on the threads that replicate all other partitions. So even the
//! transfers of idle partitions delay producers if many run at once.
//!
//! Must never: drop a transfer that has begun, or let transfers that wait keep the others from beginning.

use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::{Instant, sleep_until};

/// The least time between two returns of a leadership to one node, from all other nodes together.
const RETURN_INTERVAL: Duration = Duration::from_millis(8);
/// Limits one node's time between two returns in a large cluster.
const MAX_RETURN_INTERVAL: Duration = Duration::from_millis(250);
/// The least time between two starts while the limit of running transfers is reached. Those may be waiting for a share
/// group, which takes no CPU time.
const CONGESTED_INTERVAL: Duration = Duration::from_millis(100);

/// How quickly a node begins transfers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TransferPace {
    /// The least time between two starts.
    interval: Duration,
    /// With this many running transfers, the next waits for one of them, or for [`CONGESTED_INTERVAL`].
    max_running: usize,
}

impl TransferPace {
    /// For a node that serves its clients badly, or has no time left.
    pub const URGENT: Self = Self { interval: Duration::ZERO, max_running: 64 };
    /// For a healthy node that an operator is waiting to stop.
    pub const PLANNED: Self = Self { interval: Duration::from_millis(4), max_running: 16 };

    /// For returns to the preferred leader in a cluster of this size. After a restart, all other nodes return their
    /// leaderships to the same one.
    pub(crate) fn of_returns(brokers: usize) -> Self {
        let senders = brokers.saturating_sub(1).max(1) as u32;
        Self { interval: (RETURN_INTERVAL * senders).min(MAX_RETURN_INTERVAL), max_running: 4 }
    }

    /// Begins the transfers in order, until the deadline if there is one. Returns the results of all that have begun.
    pub async fn run<F: Future>(self, transfers: Vec<F>, deadline: Option<Instant>) -> Vec<F::Output> {
        let (mut running, mut results) = (FuturesUnordered::<F>::new(), Vec::new());
        let mut last_start = None;
        for transfer in transfers {
            while let Some(due) = self.next_start(last_start, running.len()) {
                tokio::select! {
                    biased;
                    Some(result) = running.next() => results.push(result),
                    () = sleep_until(due) => {}
                }
            }
            if deadline.is_some_and(|deadline| Instant::now() >= deadline) {
                break;
            }
            running.push(transfer);
            last_start = Some(Instant::now());
        }
        while let Some(result) = running.next().await {
            results.push(result);
        }
        results
    }

    /// When the next transfer may begin; `None` if it may begin now.
    fn next_start(self, last_start: Option<Instant>, running: usize) -> Option<Instant> {
        let least = if running < self.max_running { Duration::ZERO } else { CONGESTED_INTERVAL };
        let due = last_start? + self.interval.max(least);
        (Instant::now() < due).then_some(due)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs six transfers that each take `millis`, and returns the millisecond at which each has begun.
    async fn starts(pace: TransferPace, millis: u64, limit: Option<Duration>) -> Vec<u128> {
        let began = Instant::now();
        let transfer = |_| async move {
            let start = began.elapsed().as_millis();
            tokio::time::sleep(Duration::from_millis(millis)).await;
            start
        };
        let mut starts = pace.run((0..6).map(transfer).collect(), limit.map(|limit| began + limit)).await;
        starts.sort_unstable();
        starts
    }

    #[tokio::test(start_paused = true)]
    async fn returns_begin_one_by_one_and_more_slowly_if_more_nodes_send_them() {
        assert_eq!(starts(TransferPace::of_returns(3), 1, None).await, [0, 16, 32, 48, 64, 80]);
        assert_eq!(starts(TransferPace::of_returns(6), 1, None).await, [0, 40, 80, 120, 160, 200]);
        assert_eq!(starts(TransferPace::URGENT, 1, None).await, [0; 6]);
    }

    #[tokio::test(start_paused = true)]
    async fn slow_transfers_delay_the_next_but_do_not_block_it() {
        assert_eq!(starts(TransferPace::of_returns(3), 90, None).await, [0, 16, 32, 48, 90, 106]);
        assert_eq!(starts(TransferPace::of_returns(3), 60_000, None).await, [0, 16, 32, 48, 148, 248]);
    }

    #[tokio::test(start_paused = true)]
    async fn no_transfer_begins_after_the_deadline_and_the_running_ones_finish() {
        let limit = Some(Duration::from_millis(40));
        assert_eq!(starts(TransferPace::of_returns(3), 500, limit).await, [0, 16, 32]);
    }
}
