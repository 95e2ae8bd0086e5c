//! Job control: Ctrl-Z, `fg` and `bg`. The kernel stops and continues a command, which needs [`JobControl`] only if it
//! changes the terminal's modes.
//!
//! Must never: count the time for which the process was stopped against a node.

use std::future::pending;
use std::io;
use std::time::Duration;

use rustix::process::{getpgrp, kill_current_process_group};
use rustix::termios::tcgetpgrp;
use signal_hook::consts::{SIGCONT, SIGTSTP};
use tokio::signal::unix::{Signal, SignalKind, signal};

use super::disposition;

/// The most time that one stop of the process takes from a [`timeout`].
const STEP: Duration = Duration::from_millis(500);

/// Whether the process may use its terminal. It may use one that is not its controlling terminal.
pub fn is_in_foreground() -> bool {
    let foreground = tcgetpgrp(io::stdin()).or_else(|_| tcgetpgrp(io::stdout()));
    foreground.ok().is_none_or(|group| group == getpgrp())
}

/// Returns `None` if `work` has not finished after the process has run for `limit`.
pub(crate) async fn timeout<T>(limit: Duration, work: impl Future<Output = T>) -> Option<T> {
    let expiry = async {
        // At least two steps, so that `work` gets one after a stop.
        let steps = (limit.div_duration_f32(STEP) as u32).max(2);
        for _ in 0..steps {
            tokio::time::sleep(limit / steps).await;
        }
    };
    tokio::select! {
        biased;
        output = work => Some(output),
        () = expiry => None,
    }
}

/// A signal of job control.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JobSignal {
    /// SIGTSTP: the receiver should restore the terminal, and call [`JobControl::stop`].
    Stop,
    /// SIGCONT: the process was stopped, and the shell may have changed the terminal meanwhile.
    Continue,
}

/// Defers SIGTSTP until it is dropped. A process creates at most one.
#[derive(Debug)]
pub struct JobControl {
    /// `None` if the parent ignores the signal.
    stops: Option<Signal>,
    continuations: Signal,
}

impl JobControl {
    /// Installs the handlers.
    pub fn take() -> io::Result<Self> {
        let listen = |number| signal(SignalKind::from_raw(number));
        let stops = (!disposition::is_ignored(SIGTSTP)).then(|| listen(SIGTSTP)).transpose()?;
        Ok(Self { stops, continuations: listen(SIGCONT)? })
    }

    /// Waits for the next signal. It is safe to cancel.
    pub async fn next(&mut self) -> JobSignal {
        let stop = async {
            match &mut self.stops {
                Some(stops) => stops.recv().await,
                None => pending().await,
            }
        };
        tokio::select! {
            _ = stop => JobSignal::Stop,
            _ = self.continuations.recv() => JobSignal::Continue,
        }
    }

    /// Stops this process, and returns when it continues. Without a shell that could continue it, nothing happens.
    pub fn stop(&self) {
        if self.stops.is_some() {
            disposition::raise_default(SIGTSTP);
        }
    }

    /// Like [`Self::stop`], for all processes of the job, as a terminal does at Ctrl-Z.
    pub fn stop_job(&self) {
        if self.stops.is_some() {
            disposition::with_default(SIGTSTP, || {
                // This cannot fail, because the group contains this process.
                let _ = kill_current_process_group(rustix::process::Signal::TSTP);
            });
        }
    }
}

impl Drop for JobControl {
    fn drop(&mut self) {
        if self.stops.is_some() {
            disposition::restore_default(SIGTSTP);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_timeout_outlasts_a_stop_of_the_process() {
        let limit = Duration::from_millis(20);
        let work = async {
            tokio::task::yield_now().await;
            std::thread::sleep(5 * limit);
            tokio::time::sleep(Duration::from_millis(1)).await;
        };
        assert_eq!(timeout(limit, work).await, Some(()));
        assert_eq!(timeout(limit, pending::<()>()).await, None);
    }
}
