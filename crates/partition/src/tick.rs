//! The batching tick that the partitions of a node share. Proposals that begin together are sent in the same
//! frames and flushed together, on this node and on the followers.
//!
//! The next tick comes when the proposals of the last one have ended, as in Nagle's algorithm (RFC 896). A
//! single record on an idle node is therefore sent at once, and the busier the CPU and disks are, the more
//! each tick carries. A slow proposal delays the others by at most [`MAX_INTERVAL`].
//!
//! Must never: let a proposal wait while no other is in flight.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};

/// The longest time from one tick to the next. tokio's timers add up to a millisecond.
const MAX_INTERVAL: Duration = Duration::from_millis(2);

/// Permission to begin a proposal. The next tick waits until it is dropped.
pub(super) struct Permit {
    _in_flight: mpsc::Sender<Infallible>,
}

/// The batching tick of a node.
#[derive(Default)]
pub(super) struct BatchingTick {
    /// The waiters for the next tick; `None` while no task drives the tick.
    waiting: Mutex<Option<Vec<oneshot::Sender<Permit>>>>,
}

impl BatchingTick {
    /// Waits for the next tick. There is no permit if the runtime that drove the tick is shutting down.
    pub(super) async fn next(self: &Arc<Self>) -> Option<Permit> {
        let (sender, turn) = oneshot::channel();
        let start = || {
            // The task runs after those that are ready now, so the other partitions of the same request get
            // into its first tick.
            tokio::spawn(self.clone().drive());
            Vec::new()
        };
        self.waiting.lock().get_or_insert_with(start).push(sender);
        turn.await.ok()
    }

    async fn drive(self: Arc<Self>) {
        while let Some(waiting) = self.take_waiting() {
            let (in_flight, mut all_ended) = mpsc::channel(1);
            for sender in waiting {
                drop(sender.send(Permit { _in_flight: in_flight.clone() }));
            }
            drop(in_flight);
            let _ = tokio::time::timeout(MAX_INTERVAL, all_ended.recv()).await;
        }
    }

    /// Takes the waiters. If there are none, the task has to end.
    fn take_waiting(&self) -> Option<Vec<oneshot::Sender<Permit>>> {
        let mut waiting = self.waiting.lock();
        let taken = waiting.take().filter(|taken| !taken.is_empty())?;
        *waiting = Some(Vec::new());
        Some(taken)
    }
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;
    use tokio::time::Instant;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn proposals_one_after_the_other_never_wait() {
        let (tick, start) = (Arc::<BatchingTick>::default(), Instant::now());
        for _ in 0..10 {
            assert!(tick.next().await.is_some());
        }
        assert_eq!(start.elapsed(), Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn waiters_that_arrive_during_a_proposal_begin_together_when_it_ends() {
        let (tick, start) = (Arc::<BatchingTick>::default(), Instant::now());
        let first = tick.next().await;
        let round = async {
            tokio::time::sleep(MAX_INTERVAL / 2).await;
            drop(first);
        };
        let later = join_all((0..3).map(async |_| (tick.next().await, start.elapsed())));
        let ((), later) = tokio::join!(round, later);
        assert!(later.iter().all(|(turn, waited)| turn.is_some() && *waited == MAX_INTERVAL / 2));
    }

    #[tokio::test(start_paused = true)]
    async fn a_proposal_that_never_ends_holds_up_one_tick_only() {
        let (tick, start) = (Arc::<BatchingTick>::default(), Instant::now());
        let _stuck = tick.next().await;
        for _ in 0..10 {
            assert!(tick.next().await.is_some());
        }
        assert_eq!(start.elapsed(), MAX_INTERVAL);
    }
}
