//! The runtimes that a node's Raft runs on, and the seed of its random numbers.
//!
//! A node makes one [`Runtimes`] when it starts, and hands it to every part of its Raft. The liveness driver and the control
//! streams get a thread of their own, so that a node that is busy serving is not taken for dead. The groups are on
//! single-threaded runtimes: measured, a group costs half as much there as on a work-stealing runtime at low load, and its batches are
//! larger.
//!
//! To wake another thread costs more than most steps of a round do. So with `threads` at 1 or 2, one thread
//! *serves*: it has the connections of clients, the groups and the bulk streams, and a record leaves it only for
//! the WAL's writer. With more, the work is divided by role, so that a round still stays on one thread of each
//! node: clients use the main runtime, the groups share their threads with the outgoing bulk streams, and the
//! incoming streams have threads of their own.
//!
//! A test or a simulation can run all of this on the current runtime instead ([`Runtimes::current`]). Then all time
//! comes from tokio's clock, which can be paused, and all random numbers follow from a seed.
//!
//! Must never: be kept in a static, or leave a thread behind. One process may run several nodes, one after the other or at once.

use std::io;
use std::num::NonZeroUsize;

use tokio::runtime::{Builder, Handle};
use tokio_util::sync::{CancellationToken, DropGuard};

/// Up to this number of threads, one thread serves. The WAL's writer and the kernel need about as much again.
const SINGLE_THREAD_UP_TO: usize = 2;
/// For this many threads that serve clients, there is one for the groups and one for the incoming bulk streams.
const THREADS_PER_ROLE: usize = 4;

/// The runtimes of one node. Whatever runs on threads of their own ends when this value is dropped.
#[derive(Debug)]
pub struct Runtimes {
    control: Handle,
    serving: Handle,
    following: Handle,
    groups: Vec<Handle>,
    seed: u64,
    _threads: Option<DropGuard>,
}

impl Runtimes {
    /// Starts the runtimes of a node that has this many threads. Each runtime may add `blocking` threads for work
    /// that blocks.
    ///
    /// # Errors
    /// There is no current runtime, or the system gives no more threads.
    pub fn start(threads: NonZeroUsize, blocking: usize) -> io::Result<Self> {
        let end = CancellationToken::new();
        let guard = end.clone().drop_guard();
        let control = start_runtime("control", 1, blocking, &end)?;
        let (serving, following, groups) = if threads.get() <= SINGLE_THREAD_UP_TO {
            let serving = start_runtime("serving", 1, blocking, &end)?;
            (serving.clone(), serving.clone(), vec![serving])
        } else {
            let count = (threads.get() / THREADS_PER_ROLE).max(1);
            let groups = (0..count).map(|n| start_runtime(&format!("raft-{n}"), 1, blocking, &end));
            let serving = Handle::try_current().map_err(io::Error::other)?;
            (serving, start_runtime("follower", count, blocking, &end)?, groups.collect::<io::Result<_>>()?)
        };
        Ok(Self { control, serving, following, groups, seed: rand::random(), _threads: Some(guard) })
    }

    /// Runs everything on the current runtime: for tests and simulations. All random numbers follow from `seed`, so nodes that
    /// talk to each other need different ones.
    ///
    /// # Panics
    /// There is no current runtime.
    pub fn current(seed: u64) -> Self {
        let current = Handle::current();
        Self {
            control: current.clone(),
            serving: current.clone(),
            following: current.clone(),
            groups: vec![current],
            seed,
            _threads: None,
        }
    }

    /// The runtime of the liveness driver and the control streams, which must not wait behind anything else.
    pub fn control(&self) -> &Handle {
        &self.control
    }

    /// The runtime of the clients' connections.
    pub fn serving(&self) -> &Handle {
        &self.serving
    }

    /// The runtime of the incoming bulk streams, on which steady followers append.
    pub fn following(&self) -> &Handle {
        &self.following
    }

    /// The seed of the node's random numbers.
    pub(super) fn seed(&self) -> u64 {
        self.seed
    }

    /// The runtimes that the groups and the outgoing bulk streams are spread over; at least one.
    pub(super) fn groups(&self) -> &[Handle] {
        &self.groups
    }
}

/// Starts a runtime on this many threads of its own. They end when `end` is cancelled.
fn start_runtime(name: &str, threads: usize, blocking: usize, end: &CancellationToken) -> io::Result<Handle> {
    let mut builder = if threads == 1 { Builder::new_current_thread() } else { Builder::new_multi_thread() };
    if threads > 1 {
        builder.worker_threads(threads).thread_name(name);
    }
    let runtime = chronik_util::blocking::configure(&mut builder, blocking).enable_all().build()?;
    let (handle, end) = (runtime.handle().clone(), end.clone());
    let run = move || {
        runtime.block_on(end.cancelled());
        // A read may hang on a broken disk: the thread ends all the same.
        runtime.shutdown_background();
    };
    std::thread::Builder::new().name(name.into()).spawn(run)?;
    Ok(handle)
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::sync::mpsc::{Receiver, Sender, channel};
    use std::thread;
    use std::time::Duration;

    use super::*;

    thread_local! {
        /// Dropped when its thread ends.
        static ALIVE: Cell<Option<Sender<()>>> = const { Cell::new(None) };
    }

    fn start(threads: usize) -> Runtimes {
        Runtimes::start(threads.try_into().unwrap(), 1).unwrap()
    }

    #[tokio::test]
    async fn the_threads_end_with_the_value() {
        let runtimes = start(8);
        let here = thread::current().id();
        let (alive, ended): (Sender<()>, Receiver<()>) = channel();
        for runtime in runtimes.groups().iter().chain([runtimes.control(), runtimes.following()]) {
            let alive = alive.clone();
            let where_it_runs = runtime.spawn(async move {
                ALIVE.set(Some(alive));
                thread::current().id()
            });
            assert_ne!(where_it_runs.await.unwrap(), here);
            runtime.spawn(std::future::pending::<()>());
        }
        drop((alive, runtimes));
        let outcome = ended.recv_timeout(Duration::from_secs(20));
        assert_eq!(outcome, Err(std::sync::mpsc::RecvTimeoutError::Disconnected), "a thread goes on");
    }

    #[tokio::test]
    async fn the_groups_share_the_thread_that_serves_only_with_one_or_two_threads() {
        for (threads, expected) in [(1, vec![true]), (2, vec![true]), (3, vec![false]), (8, vec![false; 2])] {
            let runtimes = start(threads);
            let serves = |runtime: &Handle| runtime.id() == runtimes.serving().id();
            assert_eq!(runtimes.groups().iter().map(serves).collect::<Vec<_>>(), expected);
            assert_eq!(serves(runtimes.following()), expected[0]);
            assert!(!serves(runtimes.control()));
        }
    }

    #[tokio::test]
    async fn everything_can_run_on_the_current_thread() {
        let runtimes = Runtimes::current(1);
        for runtime in runtimes.groups().iter().chain([runtimes.control(), runtimes.serving()]) {
            let where_it_runs = runtime.spawn(async { thread::current().id() });
            assert_eq!(where_it_runs.await.unwrap(), thread::current().id());
        }
    }
}
