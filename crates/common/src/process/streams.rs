//! Standard input, output and error, whose other ends may stall or leave.
//!
//! A blocked system call cannot be cancelled. So while signals are deferred, another thread makes the call, and the
//! command stops waiting for that thread after a signal.
//!
//! Must never: make a stream non-blocking, because other processes share it; drop output without a signal.

use std::io::{self, BufRead, ErrorKind, Write};
use std::os::fd::{AsFd, OwnedFd};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use rustix::fs::{FileType, fstat};
use tokio::io::Interest;
use tokio::net::unix::pipe;

use super::signals::{self, Deferral};

/// The interval at which a waiting command checks for a signal.
const SIGNAL_CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// The number of such intervals that a write may take after a signal.
const WRITE_INTERVALS: u32 = 10;

/// The exit code of a command that has stopped waiting because its reader has left, as after SIGPIPE.
pub const READER_LEFT: u8 = 141;

/// A stream that the process writes to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stream {
    /// Standard output.
    Output,
    /// Standard error.
    Error,
}

/// How a stream is written while signals are deferred.
enum Writer {
    /// Directly, because a regular file does not stall.
    Direct,
    Thread(Sender<Vec<u8>>, Receiver<io::Result<()>>),
    /// Not at all, because a write is still blocked.
    Stalled,
}

impl Stream {
    /// Writes without buffering. After a signal, this fails if the reader does not take the bytes within a second.
    pub fn write(self, bytes: &[u8]) -> io::Result<()> {
        static WRITERS: [Mutex<Option<Writer>>; 2] = [Mutex::new(None), Mutex::new(None)];
        if bytes.is_empty() || !signals::is_deferred() {
            return self.write_directly(bytes);
        }
        let mut writer = WRITERS[self as usize].lock().unwrap_or_else(PoisonError::into_inner);
        let result = match writer.get_or_insert_with(|| self.writer().unwrap_or(Writer::Direct)) {
            Writer::Direct => return self.write_directly(bytes),
            Writer::Thread(blocks, results) => {
                blocks.send(bytes.to_vec()).ok().and_then(|()| wait(results, WRITE_INTERVALS))
            }
            Writer::Stalled => None,
        };
        result.unwrap_or_else(|| {
            *writer = Some(Writer::Stalled);
            Err(io::Error::new(ErrorKind::TimedOut, "the reader has stopped reading"))
        })
    }

    /// Resolves when the reader has left, even if nothing is being written. Never resolves for a file.
    pub async fn closed(self) {
        // The unchecked conversion leaves the stream in blocking mode.
        if let Ok(pipe) = self.duplicate().and_then(pipe::Sender::from_owned_fd_unchecked) {
            while let Ok(state) = pipe.ready(Interest::WRITABLE | Interest::ERROR).await {
                if state.is_write_closed() || state.is_error() {
                    return;
                }
                // This clears the readiness, so that the next call waits for a change.
                let _ = pipe.try_io(|| Err::<(), _>(ErrorKind::WouldBlock.into()));
            }
        }
        std::future::pending::<()>().await;
    }

    fn write_directly(self, bytes: &[u8]) -> io::Result<()> {
        match self {
            _ if bytes.is_empty() => Ok(()),
            Self::Output => io::stdout().write_all(bytes).and_then(|()| io::stdout().flush()),
            Self::Error => io::stderr().write_all(bytes),
        }
    }

    fn writer(self) -> io::Result<Writer> {
        if FileType::from_raw_mode(fstat(self.duplicate()?)?.st_mode) == FileType::RegularFile {
            return Ok(Writer::Direct);
        }
        let ((blocks, queue), (outcomes, results)) = (mpsc::channel::<Vec<u8>>(), mpsc::channel());
        thread::Builder::new()
            .spawn(move || queue.iter().try_for_each(|block| outcomes.send(self.write_directly(&block))))?;
        Ok(Writer::Thread(blocks, results))
    }

    fn duplicate(self) -> io::Result<OwnedFd> {
        match self {
            Self::Output => io::stdout().as_fd().try_clone_to_owned(),
            Self::Error => io::stderr().as_fd().try_clone_to_owned(),
        }
    }
}

/// Resolves when the reader of either stream has left. It is for commands that only watch, on standard error.
pub async fn reader_left() {
    tokio::select! {
        () = Stream::Output.closed() => {}
        () = Stream::Error.closed() => {}
    }
}

/// Writes a question to standard error, and reads a line of standard input. Fails at a signal.
pub(crate) fn prompt(question: &str) -> io::Result<String> {
    let _deferral = Deferral::new();
    Stream::Error.write(question.as_bytes())?;
    let (sender, lines) = mpsc::channel();
    thread::Builder::new().spawn(move || {
        let mut line = String::new();
        let read = io::stdin().lock().read_line(&mut line);
        sender.send(read.map(|_| line))
    })?;
    let line = wait(&lines, 0)
        .filter(|_| !signals::has_arrived())
        .unwrap_or_else(|| Err(io::Error::new(ErrorKind::Interrupted, "the command was interrupted")));
    if !line.as_ref().is_ok_and(|line| line.ends_with('\n')) {
        // After a signal or Ctrl-D, the cursor is still in the line of the question.
        let _ = Stream::Error.write(b"\n");
    }
    line
}

/// Waits for the result of a thread, but after a signal only for this many intervals.
fn wait<T>(results: &Receiver<T>, mut intervals: u32) -> Option<T> {
    loop {
        match results.recv_timeout(SIGNAL_CHECK_INTERVAL) {
            Err(RecvTimeoutError::Timeout) => {
                intervals = intervals.checked_sub(signals::has_arrived().into())?;
            }
            result => return result.ok(),
        }
    }
}
