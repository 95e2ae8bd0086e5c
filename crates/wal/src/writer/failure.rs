//! Ends the writer after an error, in three steps:
//!
//! 1. It cuts off the pages that the failed flush was to write; nothing in them was acknowledged. Linux 7.3 cannot read
//!    the pages that it could not write before the file system is mounted again. The next start would find the end of
//!    the log unreadable, and would have to treat that as corruption of acknowledged data.
//! 2. It stands still, like a stalled disk, while the node reports the fault of its volume to its peers.
//! 3. It calls `on_fatal`, and fails all requests.
//!
//! Must never: cut off anything of an earlier flush, or keep the process from ending. A disk that fails may also hang.

use std::io;
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use rustix::io::Errno;

use super::Writer;
use crate::disk_pressure::is_out_of_space;
use crate::file::{PAGE, WalFile};
use crate::{Threads, VolumeState};

/// How long the disk has to cut the file.
const TRUNCATE_TIMEOUT: Duration = Duration::from_secs(1);

/// An error after which the writer acknowledges nothing.
pub struct Failure {
    message: String,
    /// False if the WAL was closed while it waited for free space, which is no reason to end the process.
    is_fatal: bool,
    /// When step 3 is due.
    pub ends_at: Instant,
}

impl Writer {
    /// Does all steps.
    pub(super) fn fail(&mut self, error: &io::Error) {
        let (failure, options) = (self.stop(error), &self.shared.options);
        let remaining = failure.ends_at.saturating_duration_since(options.clock.now());
        if !remaining.is_zero() {
            options.clock.sleep(remaining);
        }
        self.end(&failure);
    }

    /// Does step 1.
    pub(super) fn stop(&self, error: &io::Error) -> Failure {
        let (shared, now) = (&self.shared, self.shared.options.clock.now());
        let is_fatal = !(is_out_of_space(error) && shared.queue.is_closing());
        if is_fatal
            && !shared.fail_if_unmounted()
            && let Some(state) = fault_of(error)
        {
            shared.fault.get_or_init(|| state);
        }
        let (fault, path) = (shared.fault.get().copied(), self.file.path.display());
        let cut = if is_fatal { self.cut_off() } else { Ok(()) };
        let (cause, remedy) = if fault == Some(VolumeState::Unmounted) {
            (format!("the volume of {} is not mounted", shared.dir.display()), "Mount it")
        } else {
            (format!("cannot write to {path}: {error}"), "Check the disk")
        };
        let remount = cut.err().map_or_else(String::new, |error| {
            format!(", and mount it again or restart the machine, since the last write could not be truncated ({error})")
        });
        let message =
            format!("WAL: {cause}; nothing more is acknowledged. {remedy}{remount}, then start the node");
        tracing::error!("{message}");
        let delay = fault.map_or(Duration::ZERO, |_| shared.options.fault_report_delay);
        Failure { message, is_fatal, ends_at: now + delay }
    }

    /// Does step 3.
    pub(super) fn end(&mut self, failure: &Failure) {
        let waiting = self.shared.queue.fail();
        if failure.is_fatal {
            (self.shared.options.on_fatal)(&failure.message);
        }
        let begun = std::mem::take(&mut self.pieces).into_iter().filter_map(|piece| piece.done);
        let queued = std::mem::take(&mut self.ops).into_iter().chain(waiting.ops).map(|op| op.done);
        begun.chain(queued).for_each(|done| done(Err(io::Error::other(failure.message.clone()))));
    }

    fn cut_off(&self) -> io::Result<()> {
        let end = self.flush_start.next_multiple_of(PAGE);
        if self.shared.options.threads == Threads::None {
            self.file.cut(end)
        } else {
            cut_in_time(self.file.clone(), end)
        }
    }
}

/// The fault of the volume that an error shows; `None` if the process lacks a resource.
fn fault_of(error: &io::Error) -> Option<VolumeState> {
    match (error.kind(), Errno::from_io_error(error)) {
        (_, Some(Errno::MFILE | Errno::NFILE | Errno::NOMEM)) => None,
        (io::ErrorKind::ReadOnlyFilesystem | io::ErrorKind::PermissionDenied, _) => {
            Some(VolumeState::ReadOnly)
        }
        _ => Some(VolumeState::Failed),
    }
}

fn cut_in_time(file: Arc<WalFile>, end: u64) -> io::Result<()> {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || sender.send(file.cut(end)));
    receiver.recv_timeout(TRUNCATE_TIMEOUT).unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
}
