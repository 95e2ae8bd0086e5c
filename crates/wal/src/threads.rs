//! Runs the writer, the reclaimer and the sorter: on threads of the WAL, or in calls to [`Wal::step`](super::Wal::step).
//!
//! Must never: ignore a panic of the writer. No request would ever complete again.

use std::io;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, OnceLock};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use parking_lot::Mutex;

use super::disk::DiskLock;
use super::opening::Preparation;
use super::reclaim::sorting::Sorter;
use super::reclaim::{self, Catalog, Reclaimer, Worker};
use super::relocate::Rewrite;
use super::trigger::Trigger;
use super::writer::Writer;
use super::{GroupId, Shared, Threads, WalError};

/// The name of the writer's thread.
const WRITER: &str = "wal-writer";
/// How long a worker pauses after a run, as a multiple of its last search for work. Every purge triggers a run, and each
/// run goes through all groups.
const PAUSE_FACTOR: u32 = 20;
const MAX_PAUSE: Duration = Duration::from_secs(1);

/// The work that moves entries. In a server, each worker is locked only by its own thread.
pub struct Workers {
    /// The state that they share.
    pub catalog: Arc<Mutex<Catalog>>,
    /// The reclaimer.
    pub reclaimer: Mutex<Reclaimer>,
    /// The sorter.
    pub sorter: Mutex<Sorter>,
}

/// An open WAL.
pub struct Inner {
    /// What the handles, the writer and the readers share.
    pub shared: Arc<Shared>,
    /// The writer, if it has no thread.
    writer: Mutex<Option<Writer>>,
    /// What is to be done before the first write.
    pub preparation: Mutex<Option<Preparation>>,
    workers: OnceLock<Arc<Workers>>,
    threads: Mutex<Vec<JoinHandle<()>>>,
    /// The lock of the directory. A thread that outlives the WAL keeps it.
    lock: Arc<DiskLock>,
}

impl Inner {
    /// Returns a WAL that does no work yet.
    pub fn new(shared: Shared, preparation: Preparation, lock: DiskLock) -> Self {
        let (writer, workers, threads) = Default::default();
        let (shared, preparation) = (Arc::new(shared), Mutex::new(Some(preparation)));
        Self { shared, writer, preparation, workers, threads, lock: Arc::new(lock) }
    }

    /// Starts the threads that the options ask for.
    pub fn start(&self, writer: Writer, reclaimer: Reclaimer) -> io::Result<()> {
        let (catalog, sorter) = (reclaimer.catalog(), Sorter::new(&reclaimer).into());
        let workers =
            self.workers.get_or_init(|| Arc::new(Workers { catalog, reclaimer: reclaimer.into(), sorter }));
        let (threads, shared) = (self.shared.options.threads, self.shared.clone());
        shared.reclaim.want();
        if threads == Threads::None {
            *self.writer.lock() = Some(writer);
        } else {
            self.spawn(WRITER, move || write(&shared, writer))?;
        }
        if threads == Threads::All {
            let (shared, own) = (self.shared.clone(), workers.clone());
            self.spawn("wal-reclaim", move || work(&shared, &shared.reclaim, &own.reclaimer))?;
            let (shared, own) = (self.shared.clone(), workers.clone());
            self.spawn("wal-sort", move || work(&shared, &shared.sort, &own.sorter))?;
        }
        Ok(())
    }

    /// The workers, once the WAL has begun.
    pub fn workers(&self) -> Result<&Workers, WalError> {
        self.workers.get().map(Arc::as_ref).ok_or(WalError::Closed)
    }

    fn spawn(&self, name: &str, work: impl FnOnce() + Send + 'static) -> io::Result<()> {
        let lock = self.lock.clone();
        let work = move || {
            work();
            drop(lock);
        };
        let thread = thread::Builder::new().name(name.into()).spawn(work)?;
        self.threads.lock().push(thread);
        Ok(())
    }

    /// [`Wal::step`](super::Wal::step).
    pub fn step(&self) -> bool {
        let writes = self.step_of_writer();
        let Some(workers) = self.workers.get().filter(|_| self.shared.options.threads != Threads::All) else {
            return writes;
        };
        let step = |trigger: &Trigger, worker: &Mutex<dyn Worker>| {
            let is_wanted = trigger.take();
            if is_wanted && worker.lock().step().unwrap_or(false) {
                trigger.want();
            }
            is_wanted
        };
        let reclaims = step(&self.shared.reclaim, &workers.reclaimer);
        step(&self.shared.sort, &workers.sorter) || reclaims || writes
    }

    fn step_of_writer(&self) -> bool {
        let mut manual_steps = self.writer.lock();
        let Some(writer) = manual_steps.as_mut() else { return false };
        fatal_if_it_panics(&self.shared, || writer.step()).flatten().unwrap_or_else(|| {
            *manual_steps = None;
            false
        })
    }

    /// [`Wal::reclaim`](super::Wal::reclaim).
    pub fn reclaim(&self) -> Result<(), WalError> {
        let workers = self.workers()?;
        let (mut sorter, mut reclaimer) = (workers.sorter.lock(), workers.reclaimer.lock());
        while reclaimer.step()? || sorter.step()? {}
        Ok(())
    }

    /// [`Wal::rewrite`](super::Wal::rewrite).
    pub fn rewrite(
        &self,
        group: GroupId,
        range: Range<u64>,
        rewrite: &mut Rewrite<'_>,
    ) -> Result<Option<u64>, WalError> {
        reclaim::rewrite(&self.shared, &self.workers()?.catalog, group, range, rewrite)
    }

    /// Waits for a thread that uses the segment volume, and returns true if a fault there may keep it from ending.
    fn is_held_by_volume(&self, thread: &JoinHandle<()>) -> bool {
        let volume = self.shared.segment_volume.as_ref().filter(|_| thread.thread().name() != Some(WRITER));
        volume.is_some_and(|volume| !volume.wait_unless_stalled(|| thread.is_finished()))
    }

    /// Ends all work. The writer first writes what is queued.
    pub fn close(&self) {
        self.shared.queue.close();
        self.shared.reclaim.end();
        self.shared.sort.end();
        let manual_steps = self.writer.lock().take();
        if let Some(writer) = manual_steps {
            write(&self.shared, writer);
        }
        for thread in std::mem::take(&mut *self.threads.lock()) {
            // The last handle may be dropped by a callback, on the writer's own thread.
            if thread.thread().id() != thread::current().id() && !self.is_held_by_volume(&thread) {
                let _ = thread.join();
            }
        }
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.close();
    }
}

fn write(shared: &Shared, writer: Writer) {
    fatal_if_it_panics(shared, || writer.run());
}

/// Runs work of the writer. If it panics, as a callback may, the WAL has failed.
fn fatal_if_it_panics<T>(shared: &Shared, work: impl FnOnce() -> T) -> Option<T> {
    let done = catch_unwind(AssertUnwindSafe(work)).ok();
    if done.is_none() {
        drop(shared.queue.fail());
        (shared.options.on_fatal)("WAL: the writer has panicked; nothing more is acknowledged");
    }
    done
}

/// Runs a worker whenever a run is wanted. If it panics, the WAL has failed, because the disk would fill up.
fn work(shared: &Shared, trigger: &Trigger, worker: &Mutex<dyn Worker>) {
    let run = || {
        while trigger.next() {
            // An error means that the WAL is closed or has failed; then there are no more runs.
            while worker.lock().step().unwrap_or(false) {}
            let pause = worker.lock().planning_took() * PAUSE_FACTOR;
            trigger.rest(pause.min(MAX_PAUSE));
        }
    };
    if catch_unwind(AssertUnwindSafe(run)).is_err() {
        drop(shared.queue.fail());
        (shared.options.on_fatal)("WAL: the reclaimer has panicked; nothing more is acknowledged");
    }
    trigger.end();
}
