//! Threads that read on behalf of others. A system call cannot be cancelled, but the wait for another thread can.
//!
//! Must never: get work that changes a file. Abandoned work may still take effect at any later time.

use std::io;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread;
use std::time::Duration;

use parking_lot::Mutex;

/// How often a caller checks whether it should still wait.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
const MAX_IDLE: usize = 16;
const STACK_BYTES: usize = 256 << 10;

type Job = Box<dyn FnOnce() + Send>;

/// The idle threads. A thread ends when its sender is dropped.
#[derive(Default)]
pub struct Readers(Mutex<Vec<Sender<Job>>>);

impl Readers {
    /// Runs `work` on another thread, and waits until it ends or `check` fails.
    pub fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
        check: impl Fn() -> io::Result<()>,
    ) -> io::Result<T> {
        let ended = || io::Error::other("a thread that reads segments has ended");
        let idle = self.0.lock().pop();
        let (reader, (sender, result)) = (idle.map_or_else(spawn, Ok)?, mpsc::sync_channel(1));
        reader.send(Box::new(move || drop(sender.send(work())))).map_err(|_| ended())?;
        let done = loop {
            match result.recv_timeout(CHECK_INTERVAL) {
                Ok(done) => break done,
                Err(RecvTimeoutError::Timeout) => check()?,
                Err(RecvTimeoutError::Disconnected) => return Err(ended()),
            }
        };
        let mut idle = self.0.lock();
        if idle.len() < MAX_IDLE {
            idle.push(reader);
        }
        Ok(done)
    }
}

fn spawn() -> io::Result<Sender<Job>> {
    let (sender, jobs) = mpsc::channel::<Job>();
    let thread = thread::Builder::new().name("wal-read".into()).stack_size(STACK_BYTES);
    thread.spawn(move || jobs.into_iter().for_each(|job| job())).map(|_| sender)
}
