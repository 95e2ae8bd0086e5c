//! Counts the panics of a server process, and ends the process if a task panics that the node cannot do without.
//!
//! Any other panic ends only its own request, or its task is restarted.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

/// The exit code after a panic of an [`Essential`] task: that of any Rust program that panics.
const EXIT_PANICKED: i32 = 101;

static IS_WATCHED: AtomicBool = AtomicBool::new(false);
static PANICS: Mutex<Option<Panics>> = Mutex::new(None);

/// The panics of this process.
#[derive(Debug, Clone)]
pub struct Panics {
    /// Their number.
    pub count: u64,
    /// When the last one happened.
    pub last_at: Instant,
    /// Its place in the source code. The message is left out, because it may contain a client's data.
    pub last_location: String,
}

/// Begins to count panics, and passes each to `log`. Only the server calls this, so that a panic never ends a test
/// program or a simulation.
pub fn watch(log: fn(&std::panic::PanicHookInfo<'_>)) {
    IS_WATCHED.store(true, Ordering::Relaxed);
    std::panic::set_hook(Box::new(move |panic| {
        {
            let mut panics = PANICS.lock().unwrap_or_else(PoisonError::into_inner);
            let count = panics.as_ref().map_or(0, |earlier| earlier.count) + 1;
            let last_location = panic.location().map_or_default(ToString::to_string);
            *panics = Some(Panics { count, last_at: Instant::now(), last_location });
        }
        log(panic);
    }));
}

/// Returns the panics since [`watch`], if there were any.
pub fn so_far() -> Option<Panics> {
    PANICS.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// A guard, with the name of the task that holds it. If that task panics, the process exits at once.
///
/// It is for tasks whose state cannot be rebuilt in the running node. An orderly stop might wait for the task for ever.
/// To the other nodes the exit is a crash, which loses no acknowledged record.
#[must_use = "it guards the task only while it is held"]
pub struct Essential<'a>(pub &'a str);

impl Drop for Essential<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() && IS_WATCHED.load(Ordering::Relaxed) {
            let message =
                format!("stopping; the node must be restarted: its task '{}' has panicked\n", self.0);
            drop(std::io::Write::write_all(&mut std::io::stderr(), message.as_bytes()));
            std::process::exit(EXIT_PANICKED);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[tokio::test]
    #[allow(clippy::panic, reason = "the subject of the test")]
    async fn only_the_panic_of_an_essential_task_ends_the_process() {
        const IS_CHILD: &str = "CHRONIK_TEST_PANICS";
        if std::env::var_os(IS_CHILD).is_none() {
            let mut child = Command::new(std::env::current_exe().unwrap());
            let output = child.args(["panics::", "--nocapture"]).env(IS_CHILD, "1").output().unwrap();
            let errors = String::from_utf8(output.stderr).unwrap();
            assert_eq!(output.status.code(), Some(EXIT_PANICKED), "{errors}");
            assert!(errors.contains("counted 1\n") && errors.contains("'second' has panicked"), "{errors}");
            return;
        }
        watch(|_| {});
        let task = |name, panics: bool| {
            tokio::spawn(async move {
                let _essential = Essential(name);
                tokio::task::yield_now().await;
                assert!(!panics);
                std::future::pending::<()>().await;
            })
        };
        let cancelled = task("first", false);
        tokio::spawn(async { panic!("in a request") }).await.unwrap_err();
        cancelled.abort();
        cancelled.await.unwrap_err();
        eprintln!("counted {}", so_far().unwrap().count);
        task("second", true).await.unwrap_err();
    }
}
