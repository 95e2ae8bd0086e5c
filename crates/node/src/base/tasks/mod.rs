//! Runs the background tasks of a node, and records how each of them fares.
//!
//! A task that panics is started again after a pause, with fresh local state. If a task cannot be restarted, it is
//! [essential](Tasks::essential), and its panic ends the process. A task that keeps failing is a health finding, and so
//! is one whose [pass](Task::pass) hangs. The waits between passes have no limit.
//!
//! Must never: let a task disappear unnoticed, or restart one without a pause.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::fmt::Display;
use std::future::poll_fn;
use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::time::Duration;

use chronik_util::panics::Essential;
use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::time::{Instant, sleep};
use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::TaskTracker;
use tracing::{debug, info, warn};

/// The pause before a restart. It doubles with each panic that follows a restart within the maximum.
const MIN_RESTART_BACKOFF: Duration = Duration::from_secs(1);
const MAX_RESTART_BACKOFF: Duration = Duration::from_mins(1);
/// A task keeps failing once so many passes in a row have failed, over at least this time. An election takes less.
const FAILING_PASSES: u64 = 3;
const FAILING_DURATION: Duration = Duration::from_mins(1);
/// A pass hangs if nothing has woken it for this long. Each of its steps, such as a write or a request, takes less.
const MAX_STEP_DURATION: Duration = Duration::from_mins(15);
/// A pass whose work does not grow with the amount of data also hangs if it takes this long.
const MAX_PASS_DURATION: Duration = Duration::from_hours(1);
/// The longest pause before a periodic task repeats a pass that has failed.
pub const RETRY_INTERVAL: Duration = Duration::from_secs(30);

/// The tasks of a node, or a [part](Tasks::part) of them. Cheap to clone.
#[derive(Clone, Default)]
pub struct Tasks {
    stop: CancellationToken,
    tracker: TaskTracker,
    by_name: Arc<Mutex<BTreeMap<String, Weak<Mutex<TaskStatus>>>>>,
}

/// The outcomes of a task's passes.
#[derive(Debug, Clone, Default)]
pub struct TaskStatus {
    /// The name under which the task was spawned.
    pub name: String,
    /// When a pass last succeeded; `None` before the first success.
    pub last_success: Option<Instant>,
    /// The message of the latest failure.
    pub last_error: Option<String>,
    /// The failed passes and the panics since the task began.
    pub failures: u64,
    /// When the failures since the last success began, and their number.
    streak: Option<(Instant, u64)>,
    /// Whether the failures since the last success are a health finding.
    pub keeps_failing: bool,
    /// The running passes, by number.
    passes: BTreeMap<u64, Pass>,
}

/// A pass that is running.
#[derive(Debug, Clone, Copy)]
struct Pass {
    began: Instant,
    max_duration: Duration,
    last_polled: Instant,
}

impl Pass {
    fn hangs_for(&self) -> Option<Duration> {
        let overdue = Some(self.began.elapsed()).filter(|it| *it >= self.max_duration);
        overdue.or(Some(self.last_polled.elapsed()).filter(|it| *it >= MAX_STEP_DURATION))
    }
}

impl TaskStatus {
    /// For how long a running pass has hung, if one does.
    pub fn hangs_for(&self) -> Option<Duration> {
        self.passes.values().filter_map(Pass::hangs_for).max()
    }
}

/// Lists a pass until it ends, also by a panic or a cancellation.
struct RunningPass<'t> {
    task: &'t Task,
    number: u64,
}

impl<'t> RunningPass<'t> {
    fn begin(task: &'t Task, max_duration: Duration) -> Self {
        let (mut status, began) = (task.0.lock(), Instant::now());
        let number = status.passes.last_key_value().map_or(0, |(last, _)| last + 1);
        status.passes.insert(number, Pass { began, max_duration, last_polled: began });
        Self { task, number }
    }

    fn record_poll(&self) {
        self.task.0.lock().passes.entry(self.number).and_modify(|pass| pass.last_polled = Instant::now());
    }
}

impl Drop for RunningPass<'_> {
    fn drop(&mut self) {
        self.task.0.lock().passes.remove(&self.number);
    }
}

/// The handle through which a task records the outcome of each pass.
#[derive(Clone)]
pub struct Task(Arc<Mutex<TaskStatus>>);

/// The timing of a periodic task. A plain duration is the pause before each [pass](Task::pass).
#[derive(Clone, Copy)]
pub struct Period {
    interval: Duration,
    max_duration: Duration,
}

impl Period {
    /// The pause before each [long pass](Task::long_pass).
    pub fn with_long_passes(interval: Duration) -> Self {
        Self { interval, max_duration: Duration::MAX }
    }
}

impl From<Duration> for Period {
    fn from(interval: Duration) -> Self {
        Self { interval, max_duration: MAX_PASS_DURATION }
    }
}

/// The result of a pass of a periodic task.
pub trait Outcome {
    /// Returns the error if the pass has failed.
    fn into_result(self) -> Result<(), impl Display>;
}

impl Outcome for () {
    fn into_result(self) -> Result<(), impl Display> {
        Ok::<(), Infallible>(())
    }
}

impl<E: Display> Outcome for Result<(), E> {
    fn into_result(self) -> Result<(), impl Display> {
        self
    }
}

impl Tasks {
    /// Runs `run` until it returns or the tasks stop, and again after each panic.
    pub fn spawn<S, F>(&self, name: &str, service: &S, run: impl Fn(S, Task) -> F + Send + 'static)
    where
        S: Clone + Send + 'static,
        F: Future<Output = ()> + Send + 'static,
    {
        let service = service.clone();
        self.supervise(name, Box::new(move |task| run(service.clone(), task).boxed()));
    }

    /// Runs a [pass](Task::pass) again and again, with a pause before each.
    pub fn every<S, F>(
        &self,
        name: &str,
        period: impl Into<Period>,
        service: &S,
        pass: impl Fn(S) -> F + Copy + Send + Sync + 'static,
    ) where
        S: Clone + Send + 'static,
        F: Future<Output: Outcome> + Send + 'static,
    {
        let Period { interval, max_duration } = period.into();
        self.spawn(name, service, move |service, task| async move {
            let mut pause = interval;
            loop {
                sleep(pause).await;
                let has_succeeded = task
                    .record(task.watch(max_duration, Box::pin(pass(service.clone()))).await.into_result());
                pause = if has_succeeded { interval } else { interval.min(RETRY_INTERVAL) };
            }
        });
    }

    /// Runs a task that cannot be restarted: if it panics, the process exits. The task is not cancelled; it gets the
    /// signal to stop, so that it can finish its work.
    pub fn essential<F>(&self, name: &str, runtime: &Handle, run: impl FnOnce(Task, CancellationToken) -> F)
    where
        F: Future + Send + 'static,
    {
        let (name, task) = (name.to_owned(), self.register(name));
        let running = run(task.clone(), self.stop.clone()).map(drop).boxed();
        let guarded = async move {
            let (_essential, _listed) = (Essential(&name), task);
            running.await;
        };
        self.tracker.spawn_on(guarded, runtime);
    }

    fn register(&self, name: &str) -> Task {
        let status = Arc::new(Mutex::new(TaskStatus { name: name.to_owned(), ..TaskStatus::default() }));
        self.by_name.lock().insert(name.to_owned(), Arc::downgrade(&status));
        Task(status)
    }

    fn supervise(&self, name: &str, run: Box<dyn Fn(Task) -> BoxFuture<'static, ()> + Send>) {
        let task = self.register(name);
        let restarting = async move {
            let mut backoff = Duration::ZERO;
            loop {
                let (started, running) = (Instant::now(), run(task.clone()));
                if AssertUnwindSafe(running).catch_unwind().await.is_ok() {
                    return;
                }
                task.record(Err("it has panicked, and is restarted"));
                let is_repeated = started.elapsed() < MAX_RESTART_BACKOFF;
                backoff = if is_repeated { backoff * 2 } else { Duration::ZERO };
                backoff = backoff.clamp(MIN_RESTART_BACKOFF, MAX_RESTART_BACKOFF);
                sleep(backoff).await;
            }
        };
        self.tracker.spawn(self.stop.clone().run_until_cancelled_owned(restarting));
    }

    /// Returns a runner for tasks that can be stopped before the others. Dropping the guard stops them too.
    pub fn part(&self) -> (Self, DropGuard) {
        let stop = self.stop.child_token();
        let part = Self { stop: stop.clone(), tracker: TaskTracker::new(), by_name: self.by_name.clone() };
        (part, stop.drop_guard())
    }

    /// The signal that the tasks stop.
    pub fn stop_signal(&self) -> CancellationToken {
        self.stop.clone()
    }

    /// Stops all tasks, and waits until they have ended.
    pub async fn stop(&self) {
        self.stop.cancel();
        self.tracker.close();
        self.tracker.wait().await;
    }

    /// The status of each running task, by name.
    pub fn statuses(&self) -> Vec<TaskStatus> {
        let mut by_name = self.by_name.lock();
        by_name.retain(|_, status| status.strong_count() > 0);
        by_name.values().filter_map(|status| Some(status.upgrade()?.lock().clone())).collect()
    }
}

impl Task {
    /// Runs a pass, which must neither wait for long nor retry without end. A task may run several at a time.
    pub fn pass<F: Future>(&self, work: F) -> impl Future<Output = F::Output> {
        self.watch(MAX_PASS_DURATION, Box::pin(work))
    }

    /// Like [`Self::pass`], for work that may take any time while its steps complete.
    pub fn long_pass<F: Future>(&self, work: F) -> impl Future<Output = F::Output> {
        self.watch(Duration::MAX, Box::pin(work))
    }

    async fn watch<F: Future>(&self, max_duration: Duration, mut work: Pin<Box<F>>) -> F::Output {
        let running = RunningPass::begin(self, max_duration);
        poll_fn(|context| {
            running.record_poll();
            work.as_mut().poll(context)
        })
        .await
    }

    /// Records a pass that has succeeded.
    pub fn succeed(&self) {
        let mut status = self.0.lock();
        if status.streak.take().is_some() {
            info!(task = status.name, "a background task has recovered");
        }
        (status.last_success, status.keeps_failing) = (Some(Instant::now()), false);
    }

    /// Records the outcome of a pass, and returns whether it has succeeded. The first of several failures is logged.
    pub fn record(&self, result: Result<(), impl Display>) -> bool {
        result.map(|()| self.succeed()).map_err(|error| self.fail(error.to_string())).is_ok()
    }

    /// Like [`Self::record`], for a task whose service logs its errors and has a health finding for them.
    pub fn record_reported(&self, result: Result<(), impl Display>) {
        let Err(error) = result else { return self.succeed() };
        let mut status = self.0.lock();
        (status.last_error, status.failures) = (Some(error.to_string()), status.failures + 1);
        (status.streak, status.keeps_failing) = (None, false);
    }

    fn fail(&self, error: String) {
        let mut status = self.0.lock();
        let (since, count) = status.streak.map_or((Instant::now(), 1), |(since, count)| (since, count + 1));
        let keeps_failing = count >= FAILING_PASSES && since.elapsed() >= FAILING_DURATION;
        if count == 1 {
            warn!(task = status.name, "a background task has failed; retrying: {error}");
        } else if keeps_failing && !status.keeps_failing {
            warn!(task = status.name, "a background task keeps failing: {error}");
        } else {
            debug!(task = status.name, "a background task has failed again: {error}");
        }
        (status.streak, status.keeps_failing) = (Some((since, count)), keeps_failing);
        (status.last_error, status.failures) = (Some(error), status.failures + 1);
    }
}
