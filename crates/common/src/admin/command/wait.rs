//! Waiting for the end of an operation. The operation runs in the cluster:
//! nothing that happens here stops it.

use std::collections::BTreeSet;
use std::pin::pin;
use std::time::{Duration, Instant};

use chronik_admin_types::v1::DESCRIBE_OPERATION;
use chronik_admin_types::{OperationState, OperationView};
use tokio::time::sleep;

use super::{CommandError, Console};
use crate::admin::client::{AdminClient, AdminError};
use crate::admin::render::progress_line;

/// The pause between two requests for the operation's state.
const POLL: Duration = Duration::from_millis(500);
/// How long a wait goes on while no node responds. An election takes a fraction of that.
const PATIENCE: Duration = Duration::from_mins(1);

/// How a wait ended, with the operation as it was last seen.
#[derive(Debug)]
pub(super) enum Waited {
    /// The operation ended.
    Finished(OperationView),
    /// The wait took too long.
    TimedOut(OperationView),
    /// The user interrupted the wait.
    Interrupted(OperationView),
}

/// Reports the progress of an operation until it ends.
pub(super) async fn wait(
    mut view: OperationView,
    client: &AdminClient,
    timeout: Option<Duration>,
    console: &dyn Console,
) -> Result<Waited, CommandError> {
    let mut interrupted = console.interrupted();
    let mut time_is_up = pin!(async {
        match timeout {
            Some(timeout) => sleep(timeout).await,
            None => std::future::pending().await,
        }
    });
    let mut narrator = Narrator { console, last_step: None, blockers: BTreeSet::new() };
    loop {
        if view.state.is_finished() {
            return Ok(Waited::Finished(view));
        }
        let Some(id) = view.operation_id else {
            return Err(CommandError::Internal(
                "the node started an operation but returned no operation id".into(),
            ));
        };
        narrator.report(&view);
        tokio::select! {
            next = look_again(client, id, console) => view = next?,
            () = &mut time_is_up => return Ok(Waited::TimedOut(view)),
            () = &mut interrupted => return Ok(Waited::Interrupted(view)),
        }
    }
}

/// Polls the operation after a pause. Retries while no node responds, or only nodes without a leader do: a
/// cluster looks like that from outside when it loses a node, perhaps the one that is being removed.
async fn look_again(
    client: &AdminClient,
    id: u64,
    console: &dyn Console,
) -> Result<OperationView, AdminError> {
    let started = Instant::now();
    let mut has_warned = false;
    loop {
        sleep(POLL).await;
        match client.fetch_current(&DESCRIBE_OPERATION, [&id.to_string()], &[]).await {
            Err(error) if error.is_passing() && started.elapsed() < PATIENCE => {
                if !has_warned {
                    console.note(&format!("Operation {id}: no response, retrying: {error}"));
                    has_warned = true;
                }
            }
            response => return response,
        }
    }
}

/// Reports what has changed since the last report.
struct Narrator<'c> {
    console: &'c dyn Console,
    last_step: Option<(OperationState, u8, u64)>,
    blockers: BTreeSet<String>,
}

impl Narrator<'_> {
    fn report(&mut self, view: &OperationView) {
        let blockers: BTreeSet<_> =
            view.blocked_on.iter().map(|b| format!("  waiting for {}: {}", b.object, b.reason)).collect();
        for blocker in blockers.difference(&self.blockers) {
            self.console.note(blocker);
        }
        self.blockers = blockers;
        // In a log, a new number of bytes or a new estimate is no reason for another line.
        let step = (view.state, view.percent, view.partitions_done);
        if self.console.rewrites() || self.last_step != Some(step) {
            self.console.progress(&progress_line(view));
        }
        self.last_step = Some(step);
    }
}
