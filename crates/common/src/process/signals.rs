//! The signals that end a command. A thread receives them, so they work whatever the command is waiting for.
//!
//! A signal ends the process at once, unless the command has [deferred](defer) it because it has something to report.
//! Its requests are then [overdue] after [`GRACE`], and the process ends after [`LAST_RESORT`] more, or at a second signal.
//!
//! Must never: catch a signal that the parent ignores; let an interrupted command exit with 0, unless it has
//! [accepted](accept) the signal.

use std::ffi::c_int;
use std::future::poll_fn;
use std::io::{self, IsTerminal};
use std::pin::pin;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::sync::{Arc, LazyLock, OnceLock, mpsc};
use std::task::{Poll, ready};
use std::time::{Duration, Instant};
use std::{mem, thread};

use signal_hook::consts::{SIGHUP, SIGINT, SIGQUIT, SIGSTOP, SIGTERM, SIGTTIN};
use signal_hook::iterator::Signals;
use signal_hook::{flag, low_level};
use tokio::sync::Notify;

use super::{disposition, job};

/// The exit code that an interrupted command returns. The process exits with that of the actual signal.
pub const INTERRUPTED: u8 = 130;

/// How long the requests in flight may take after a signal.
const GRACE: Duration = Duration::from_secs(5);
/// How long a command may take to report after that. `docker stop` waits 10 s in all.
const LAST_RESORT: Duration = Duration::from_secs(4);
/// A signal that is repeated within this time counts once. `timeout` signals its child, and then its process group.
const DUPLICATE_WINDOW: Duration = Duration::from_millis(200);
/// How long the function of [`before_forced_exit`] may take.
const CLEAN_UP_TIMEOUT: Duration = Duration::from_secs(1);

/// The number of the last signal, or 0. The handler sets it, so no step of the command begins in ignorance of a signal.
static RECEIVED: LazyLock<Arc<AtomicUsize>> = LazyLock::new(Arc::default);
static DEFERRALS: AtomicUsize = AtomicUsize::new(0);
static IS_AWAITED: AtomicBool = AtomicBool::new(false);
static IS_ACCEPTED: AtomicBool = AtomicBool::new(false);
static IS_OVERDUE: AtomicBool = AtomicBool::new(false);
static CHANGED: Notify = Notify::const_new();
static CLEAN_UP: OnceLock<fn()> = OnceLock::new();

/// A signal that ends a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Signal(c_int);

impl Signal {
    /// Its name, such as `SIGTERM`.
    pub fn name(self) -> &'static str {
        low_level::signal_name(self.0).unwrap_or("a signal")
    }

    /// The status that a shell reports for a process that this signal has ended.
    pub fn exit_code(self) -> u8 {
        128 + self.0 as u8
    }

    /// Ends the process after its report. A command that has awaited the signal has an exit code for it. Any other
    /// dies of the signal, so that a shell leaves its loop.
    pub(crate) fn exit(self) -> ! {
        if IS_AWAITED.load(SeqCst) {
            low_level::exit(self.exit_code().into())
        }
        self.force_exit()
    }

    fn force_exit(self) -> ! {
        if let Some(clean_up) = CLEAN_UP.get() {
            let (running, ended) = mpsc::channel::<()>();
            let _ = thread::Builder::new().spawn(move || {
                clean_up();
                drop(running);
            });
            let _ = ended.recv_timeout(CLEAN_UP_TIMEOUT);
        }
        disposition::raise_default(self.0);
        // The kernel discards the signal for process 1 of a container.
        low_level::exit(self.exit_code().into())
    }
}

/// Installs the handlers, and starts the thread. A process calls this once.
pub(crate) fn install() -> io::Result<()> {
    let is_caught = |signal: &c_int| !disposition::is_ignored(*signal);
    let ending: Vec<_> = [SIGINT, SIGTERM, SIGHUP, SIGQUIT].into_iter().filter(is_caught).collect();
    let background_read = io::stdin().is_terminal().then_some(SIGTTIN).filter(is_caught);
    let signals = Signals::new(ending.iter().chain(&background_read))?;
    for signal in ending {
        flag::register_usize(signal, RECEIVED.clone(), signal as usize)?;
    }
    thread::Builder::new().name("signals".into()).spawn(|| receive(signals)).map(drop)
}

fn receive(mut signals: Signals) {
    let mut first: Option<(c_int, Instant)> = None;
    for number in signals.forever() {
        match first {
            _ if number == SIGTTIN => stop_for_input(),
            Some((earlier, at)) if earlier == number && at.elapsed() < DUPLICATE_WINDOW => {}
            None if number != SIGQUIT && is_deferred() => {
                first = Some((number, Instant::now()));
                RECEIVED.store(number as usize, SeqCst);
                CHANGED.notify_waiters();
                if thread::Builder::new().spawn(move || enforce_deadlines(Signal(number))).is_err() {
                    Signal(number).force_exit();
                }
            }
            _ => Signal(number).force_exit(),
        }
    }
}

/// Stops a process that reads its terminal from the background, unless it is ending. `kill` continues a stopped job so
/// that it can handle the signal, and the default action would stop it again first.
fn stop_for_input() {
    // Another thread may be about to run the handler of that signal.
    thread::sleep(Duration::from_millis(50));
    if has_arrived() {
        // The read now fails. Otherwise it would raise SIGTTIN without end, and keep this thread from the other signal.
        disposition::ignore(SIGTTIN);
    } else if !job::is_in_foreground() {
        let _ = low_level::raise(SIGSTOP);
    }
}

fn enforce_deadlines(signal: Signal) {
    thread::sleep(GRACE);
    if received().is_some() {
        IS_OVERDUE.store(true, SeqCst);
        CHANGED.notify_waiters();
        thread::sleep(LAST_RESORT);
        signal.force_exit();
    }
}

/// The signal that has interrupted the command.
pub fn received() -> Option<Signal> {
    let number = RECEIVED.load(SeqCst);
    (number != 0 && !IS_ACCEPTED.load(SeqCst)).then_some(Signal(number as c_int))
}

/// Like [`received`], but also for a signal that was accepted.
pub(super) fn has_arrived() -> bool {
    RECEIVED.load(SeqCst) != 0
}

/// Lets the command report before a signal ends it, from now on. Call it before writing a file.
pub fn defer() {
    mem::forget(Deferral::new());
}

pub(super) fn is_deferred() -> bool {
    DEFERRALS.load(SeqCst) > 0
}

/// Like [`defer`], until it is dropped.
pub(crate) struct Deferral(());

impl Deferral {
    pub(crate) fn new() -> Self {
        let was_deferred = DEFERRALS.fetch_add(1, SeqCst) > 0;
        // The thread may have decided to end the process already.
        if let Some(signal) = received().filter(|_| !was_deferred) {
            signal.force_exit();
        }
        Self(())
    }
}

impl Drop for Deferral {
    fn drop(&mut self) {
        if !has_arrived() {
            DEFERRALS.fetch_sub(1, SeqCst);
        }
    }
}

/// Defers signals, and resolves when one has arrived. The caller must then end the command.
pub fn interrupted() -> impl Future<Output = ()> + Send {
    defer();
    IS_AWAITED.store(true, SeqCst);
    arrival()
}

/// Whether the command has called [`interrupted`].
pub(crate) fn is_awaited() -> bool {
    IS_AWAITED.load(SeqCst)
}

/// Resolves when a signal has arrived, but does not defer it.
pub(crate) async fn arrival() {
    until(|| received().is_some()).await;
}

/// Resolves when the requests of an interrupted command have had their time.
pub(crate) async fn overdue() {
    until(|| IS_OVERDUE.load(SeqCst)).await;
}

/// Evaluates the condition at every poll, because the handler sets its flag before the thread can notify.
async fn until(condition: fn() -> bool) {
    let mut change = pin!(CHANGED.notified());
    poll_fn(|context| {
        while !condition() {
            ready!(change.as_mut().poll(context));
            change.set(CHANGED.notified());
        }
        Poll::Ready(())
    })
    .await;
}

/// Takes a signal that has arrived as the regular end of the command's main phase. The command continues without a
/// deadline and keeps its exit code. A second signal ends the process at once.
pub fn accept() {
    IS_ACCEPTED.store(has_arrived(), SeqCst);
}

/// Registers a function that runs on another thread if a signal ends the process before the command has returned.
pub fn before_forced_exit(clean_up: fn()) {
    CLEAN_UP.get_or_init(|| clean_up);
}
