//! Ends a command after a signal, and reports the changes that it has sent.
//!
//! Must never: drop a command while it may still get the response to a change, which may hold the only copy of a secret.

use std::time::Duration;

use chronik_util::retry::Backoff;

use super::{CommandError, Console, Report};
use crate::admin::client::{AdminError, Changes, Refresh};
use crate::process::signals::{self, Signal};

/// The code of the problem that an interrupted command prints with `-o json`.
pub(super) const CODE: &str = "interrupted";
/// How long a command may take to report once its requests have ended.
const REPORT_TIMEOUT: Duration = Duration::from_secs(1);

/// Runs the one command of this process, with the signal handling of [`signals`].
pub async fn supervise(
    console: &dyn Console,
    command: impl Future<Output = Result<Report, CommandError>>,
) -> Result<Report, CommandError> {
    signals::install().map_err(|error| CommandError::Internal(format!("cannot handle signals: {error}")))?;
    let result = tokio::select! {
        biased;
        result = command => Some(result),
        () = expiry(console) => None,
    };
    // A refresh is a task of its own, and outlives a request that is cancelled.
    Backoff::POLL.until(|| !Refresh::is_in_flight()).await;
    let error = match result {
        Some(Err(error)) if signals::received().is_some() => Some(error),
        Some(result) => return result,
        None => None,
    };
    // The dashboard sends its changes in tasks of their own.
    while Changes::of_process().in_flight > 0 {
        tokio::time::sleep(REPORT_TIMEOUT / 10).await;
    }
    Err(signals::received().map_or(AdminError::Interrupted.into(), |signal| explain(error, signal)))
}

/// Resolves when an interrupted command has had its time to report.
async fn expiry(console: &dyn Console) {
    signals::arrival().await;
    let is_busy = || signals::is_awaited() || Changes::of_process().in_flight > 0;
    let responses = async {
        let mut has_noted = !console.rewrites();
        while is_busy() {
            tokio::time::sleep(REPORT_TIMEOUT).await;
            // The command may have accepted the signal meanwhile.
            signals::arrival().await;
            if is_busy() && !std::mem::replace(&mut has_noted, true) {
                console.note("Waiting for the requests in flight. Press Ctrl-C again to quit at once.");
            }
        }
    };
    tokio::select! {
        () = responses => {}
        () = signals::overdue() => {}
    }
    tokio::time::sleep(REPORT_TIMEOUT).await;
}

/// Reports the signal and the changes, and the error of the command unless it follows from the signal.
fn explain(error: Option<CommandError>, signal: Signal) -> CommandError {
    let mut parts = vec![format!("interrupted by {}", signal.name())];
    let changes = Changes::of_process().describe();
    match error {
        Some(CommandError::NotConfirmed(_) | CommandError::Admin(AdminError::Interrupted))
            if changes.is_none() =>
        {
            parts.push("nothing was changed".into());
        }
        None
        | Some(
            CommandError::NotConfirmed(_)
            | CommandError::Admin(
                AdminError::Interrupted | AdminError::Unreachable(_) | AdminError::ResponseLost { .. },
            ),
        ) => {}
        Some(error) => parts.push(error.to_string()),
    }
    parts.extend(changes);
    CommandError::Foreign { text: parts.join("; "), code: CODE.into(), exit_code: signal.exit_code() }
}
