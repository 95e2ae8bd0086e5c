//! The beat that the partitions of a node share: rounds that begin together travel in the same frames, and are flushed together, here and
//! on the followers.
//!
//! The next beat comes when the rounds of the last one have ended, as in Nagle's algorithm (RFC 896). So a single record on an idle node
//! goes at once, and the busier processor and disks are, the more each beat carries. A slow round holds up the others for [`LONGEST`] at most.
//!
//! Must never: let a round wait while no other is under way.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};

/// The longest time from one beat to the next. tokio's timers add up to a millisecond.
const LONGEST: Duration = Duration::from_millis(2);

/// The right to begin a round. The next beat waits until it is dropped.
pub(super) struct Turn {
    _under_way: mpsc::Sender<Infallible>,
}

/// The beat of a node.
#[derive(Default)]
pub(super) struct Beat {
    /// Those who wait for the next beat; `None` while no task keeps the beat.
    waiting: Mutex<Option<Vec<oneshot::Sender<Turn>>>>,
}

impl Beat {
    /// Waits for the next beat. There is no turn if the runtime that kept the beat is ending.
    pub(super) async fn next(self: &Arc<Self>) -> Option<Turn> {
        let (give, turn) = oneshot::channel();
        let start = || {
            // The task runs behind those that are ready now, so the other partitions of the same request get into its first beat.
            tokio::spawn(self.clone().keep());
            Vec::new()
        };
        self.waiting.lock().get_or_insert_with(start).push(give);
        turn.await.ok()
    }

    async fn keep(self: Arc<Self>) {
        while let Some(waiting) = self.take_waiting() {
            let (under_way, mut all_ended) = mpsc::channel(1);
            for give in waiting {
                drop(give.send(Turn { _under_way: under_way.clone() }));
            }
            drop(under_way);
            let _ = tokio::time::timeout(LONGEST, all_ended.recv()).await;
        }
    }

    /// Takes those who wait. If there are none, the task has to end.
    fn take_waiting(&self) -> Option<Vec<oneshot::Sender<Turn>>> {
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
    async fn rounds_one_after_the_other_never_wait() {
        let (beat, start) = (Arc::<Beat>::default(), Instant::now());
        for _ in 0..10 {
            assert!(beat.next().await.is_some());
        }
        assert_eq!(start.elapsed(), Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn those_who_come_during_a_round_begin_together_when_it_ends() {
        let (beat, start) = (Arc::<Beat>::default(), Instant::now());
        let first = beat.next().await;
        let round = async {
            tokio::time::sleep(LONGEST / 2).await;
            drop(first);
        };
        let later = join_all((0..3).map(async |_| (beat.next().await, start.elapsed())));
        let ((), later) = tokio::join!(round, later);
        assert!(later.iter().all(|(turn, waited)| turn.is_some() && *waited == LONGEST / 2));
    }

    #[tokio::test(start_paused = true)]
    async fn a_round_that_never_ends_holds_up_one_beat_only() {
        let (beat, start) = (Arc::<Beat>::default(), Instant::now());
        let _stuck = beat.next().await;
        for _ in 0..10 {
            assert!(beat.next().await.is_some());
        }
        assert_eq!(start.elapsed(), LONGEST);
    }
}
