//! Work that may take longer than an admin request. It runs as a task, and each request waits a few seconds for it.
//!
//! Must never: keep work running whose client is gone, or give a result to a request about something else.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::AbortOnDropHandle;
use uuid::Uuid;

use chronik_admin_types::ErrorCode::CheckFailed;
use chronik_node::base::errors::{ServiceError, unavailable};

/// How long a request waits, and how long a run waits for the next request.
const WAIT: Duration = Duration::from_secs(3);
const KEPT_FOR: Duration = Duration::from_secs(30);
/// The most runs of one kind on a node.
const MAX_RUNS: usize = 4;

/// Where a run reports how far it has come.
pub(super) type Gauge<P = String> = Arc<Mutex<P>>;

/// What a request gets.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Polled<P, T> {
    Running(P),
    Done(T),
}

struct Run<S, P, T> {
    subject: S,
    task: AbortOnDropHandle<T>,
    gauge: Gauge<P>,
    polled_at: Instant,
    _permit: OwnedSemaphorePermit,
}

type Waiting<S, P, T> = Mutex<BTreeMap<Uuid, Run<S, P, T>>>;

/// The runs of one kind, each with a subject `S`, a progress `P` and a result `T`.
pub(super) struct Runs<S, P, T> {
    waiting: Arc<Waiting<S, P, T>>,
    permits: Arc<Semaphore>,
}

impl<S, P, T> Default for Runs<S, P, T> {
    fn default() -> Self {
        Self { waiting: Arc::default(), permits: Arc::new(Semaphore::new(MAX_RUNS)) }
    }
}

impl<S: PartialEq + Send + 'static, P: Clone + Default + Send + 'static, T: Send + 'static> Runs<S, P, T> {
    /// Waits for a run. An unknown one begins under the same id, so requests may alternate between nodes.
    pub(super) async fn poll<F: Future<Output = T> + Send + 'static>(
        &self,
        id: Uuid,
        subject: S,
        begin: impl FnOnce(Gauge<P>) -> F,
    ) -> Result<Polled<P, T>, ServiceError> {
        let failed = |message: String| unavailable(CheckFailed, message, "try again in 30 seconds");
        let known = self.waiting.lock().remove(&id).filter(|run| run.subject == subject);
        let mut run = if let Some(run) = known {
            run
        } else {
            let permit = self.permits.clone().try_acquire_owned();
            let permit =
                permit.map_err(|_| failed(format!("the node is running {MAX_RUNS} other checks")))?;
            let gauge = Gauge::default();
            let task = AbortOnDropHandle::new(tokio::spawn(begin(gauge.clone())));
            Run { subject, task, gauge, polled_at: Instant::now(), _permit: permit }
        };
        if let Ok(ended) = timeout(WAIT, &mut run.task).await {
            return ended.map(Polled::Done).map_err(|_| failed("the check was interrupted".into()));
        }
        let (progress, waiting) = (run.gauge.lock().clone(), Arc::downgrade(&self.waiting));
        self.waiting.lock().insert(id, Run { polled_at: Instant::now(), ..run });
        tokio::spawn(async move {
            sleep(KEPT_FOR).await;
            if let Some(waiting) = waiting.upgrade() {
                waiting.lock().retain(|_, run| run.polled_at.elapsed() < KEPT_FOR);
            }
        });
        Ok(Polled::Running(progress))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_run_continues_only_for_its_subject_and_while_it_is_polled() {
        let runs = Runs::default();
        let poll = |id: usize, subject: &'static str| {
            runs.poll(Uuid::from_u128(id as u128), subject, move |gauge| async move {
                *gauge.lock() = 1;
                sleep(WAIT * 3 / 2).await;
                subject
            })
        };
        assert_eq!(poll(0, "one").await, Ok(Polled::Running(1)));
        assert_eq!(poll(0, "other").await, Ok(Polled::Running(1)));
        assert_eq!(poll(0, "other").await, Ok(Polled::Done("other")));
        for id in 0..=MAX_RUNS {
            assert_eq!(poll(id, "one").await.is_ok(), id < MAX_RUNS);
        }
        sleep(KEPT_FOR + WAIT).await;
        assert_eq!(poll(0, "one").await, Ok(Polled::Running(1)));
    }
}
