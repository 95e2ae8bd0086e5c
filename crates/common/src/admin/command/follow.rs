//! What a command does once the cluster has accepted an operation: it shows the plan of a dry run, leaves the operation
//! to itself, or waits for its end.

use std::time::Duration;

use chronik_admin_types::{OperationState, OperationView};
use chronik_util::CommandLine;
use chronik_util::input::seconds;
use clap::Args;
use serde::Serialize;

use super::wait::{Waited, wait};
use super::{CommandError, CommonArgs, Output, Report, Session, present};
use crate::admin::client::AdminClient;
use crate::admin::render::{render_operation, render_plan};
use crate::process::signals::INTERRUPTED;

/// The exit code of an operation that failed or was cancelled.
const NOT_DONE: u8 = 1;
/// The exit code of a dry run that found a blocker.
const IN_THE_WAY: u8 = 10;
/// The exit code of a wait that took too long, while the operation goes on.
pub const TIMED_OUT: u8 = 11;

/// The arguments of commands that start an operation.
#[derive(Debug, Clone, Default, Args)]
pub struct FollowArgs {
    /// Show the plan and any blockers without changing anything
    #[arg(long, conflicts_with_all = ["no_wait", "timeout"])]
    pub dry_run: bool,

    /// Start the operation without waiting for it to finish
    #[arg(long, conflicts_with = "timeout")]
    pub no_wait: bool,

    /// Stop waiting after this long, such as 90 (seconds) or 5m; the operation continues
    #[arg(long, value_name = "SECONDS", value_parser = seconds)]
    pub timeout: Option<u64>,

    /// Reason to record in the audit log
    #[arg(long, value_name = "TEXT")]
    pub reason: Option<String>,
}

/// Shows the operation that was started, or waits for its end.
///
/// # Errors
/// If the cluster can no longer be asked about the operation.
pub async fn conclude(
    view: OperationView,
    client: &AdminClient,
    follow: &FollowArgs,
    common: &CommonArgs,
    session: &Session<'_>,
) -> Result<Report, CommandError> {
    if follow.dry_run {
        let exit_code = if view.blocked_on.is_empty() { 0 } else { IN_THE_WAY };
        return Ok(show(view, common.output, render_plan)?.with_exit_code(exit_code));
    }
    if follow.no_wait && !view.state.is_finished() {
        session.console.note(&goes_on(&view, common, session.program));
        return show(view, common.output, render_operation);
    }
    watch(view, client, follow.timeout, common, session).await
}

/// Waits for the end of an operation, then shows it.
pub(super) async fn watch(
    view: OperationView,
    client: &AdminClient,
    timeout: Option<u64>,
    common: &CommonArgs,
    session: &Session<'_>,
) -> Result<Report, CommandError> {
    let hint = goes_on(&view, common, session.program);
    let waited = wait(view, client, timeout.map(Duration::from_secs), session.console).await;
    if !matches!(waited, Ok(Waited::Finished(_))) {
        session.console.note(&hint);
    }
    let (view, exit_code) = match waited? {
        Waited::Finished(view) => {
            let exit_code = if view.state == OperationState::Done { 0 } else { NOT_DONE };
            (view, exit_code)
        }
        Waited::TimedOut(view) => (view, TIMED_OUT),
        Waited::Interrupted(view) => (view, INTERRUPTED),
    };
    Ok(show(view, common.output, render_operation)?.with_exit_code(exit_code))
}

/// Renders an operation in the requested output format.
pub(super) fn show(
    view: OperationView,
    output: Output,
    render: impl FnOnce(&OperationView, Option<u16>) -> String,
) -> Result<Report, CommandError> {
    let name = view.operation_id.map(|id| id.to_string());
    let body = Body { operation: view };
    let table = |width| render(&body.operation, width);
    present(output, "Operation", &body, table, || name.into_iter().collect())
}

/// The operation has a name of its own in the envelope, because both have a field `kind`.
#[derive(Serialize)]
struct Body {
    operation: OperationView,
}

/// Returns the commands with which an operation that goes on can be watched or cancelled.
fn goes_on(view: &OperationView, common: &CommonArgs, program: &str) -> String {
    let id = view.operation_id.unwrap_or_default();
    let command = |verb| CommandLine::new("operation").words(verb).operand(id).then(common.as_typed());
    let (watch, cancel) = (command("watch"), command("cancel"));
    format!(
        "Operation {id} continues in the background. To wait for it to finish:\n  {program} {watch}\nTo cancel it:\n  {program} {cancel}"
    )
}
