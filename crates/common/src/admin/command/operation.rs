//! `operation`: lists, shows, awaits and cancels operations of the cluster.

use chronik_admin_types::CancelRequest;
use chronik_admin_types::v1::{CANCEL_OPERATION, DESCRIBE_OPERATION, LIST_OPERATIONS};
use chronik_util::input::seconds;
use chronik_util::now_ms;
use clap::{Args, Subcommand};

use super::follow::{show, watch};
use super::{CommandError, CommonArgs, HELP_END, Report, Session, present};
use crate::admin::AdminClient;
use crate::admin::render::{render_operation, render_operations};
use crate::process::streams::{READER_LEFT, reader_left};

/// What `operation list` says if there is nothing to list.
const NOTHING_MOVES: &str = "There are no operations. To see what a rebalance would move";

/// The subcommands of `operation`.
#[derive(Debug, Clone, Subcommand)]
pub enum OperationCommand {
    /// Show the running operation and the latest finished ones
    List(ListArgs),
    /// Show an operation's progress, blockers and current moves
    Show(ShowArgs),
    /// Wait for an operation to finish
    Watch(WatchArgs),
    /// Cancel an operation; completed moves are not undone
    Cancel(CancelArgs),
}

/// The arguments of `operation list`.
#[derive(Debug, Clone, Args)]
#[command(after_help = HELP_END)]
pub struct ListArgs {
    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

/// The arguments of `operation show`.
#[derive(Debug, Clone, Args)]
#[command(after_help = HELP_END)]
pub struct ShowArgs {
    /// Id of the operation
    pub id: u64,

    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

/// The arguments of `operation watch`.
#[derive(Debug, Clone, Args)]
#[command(after_help = HELP_END)]
pub struct WatchArgs {
    /// Id of the operation
    pub id: u64,

    /// Stop waiting after this long, such as 90 (seconds) or 5m; the operation continues
    #[arg(long, value_name = "SECONDS", value_parser = seconds)]
    pub timeout: Option<u64>,

    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

/// The arguments of `operation cancel`.
#[derive(Debug, Clone, Args)]
#[command(after_help = HELP_END)]
pub struct CancelArgs {
    /// Id of the operation
    pub id: u64,

    /// Reason to record in the audit log
    #[arg(long, value_name = "TEXT")]
    pub reason: Option<String>,

    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

impl OperationCommand {
    pub(super) fn common(&self) -> &CommonArgs {
        match self {
            Self::List(args) => &args.common,
            Self::Show(args) => &args.common,
            Self::Watch(args) => &args.common,
            Self::Cancel(args) => &args.common,
        }
    }

    pub(super) async fn run(self, session: &Session<'_>) -> Result<Report, CommandError> {
        let (client, common) = (session.client(self.common())?, self.common());
        let view = match &self {
            Self::List(_) => return list(&client, common, session).await,
            Self::Show(ShowArgs { id, .. }) | Self::Watch(WatchArgs { id, .. }) => {
                client.fetch_current(&DESCRIBE_OPERATION, [&id.to_string()], &[]).await?
            }
            Self::Cancel(CancelArgs { id, reason, .. }) => {
                let request = CancelRequest { dry_run: false, reason: reason.clone() };
                client.send(&CANCEL_OPERATION, [&id.to_string()], &request).await?
            }
        };
        match &self {
            Self::Watch(args) => tokio::select! {
                biased;
                report = watch(view, &client, args.timeout, common, session) => report,
                () = reader_left() => Ok(Report::empty(READER_LEFT)),
            },
            _ => show(view, common.output, render_operation),
        }
    }
}

async fn list(
    client: &AdminClient,
    common: &CommonArgs,
    session: &Session<'_>,
) -> Result<Report, CommandError> {
    let operations = client.fetch_current(&LIST_OPERATIONS, [], &[]).await?;
    let table = |width| match &*operations.operations {
        [] => session.next(NOTHING_MOVES, "rebalance --dry-run", common),
        _ => render_operations(&operations, now_ms(), width),
    };
    let ids = operations.operations.iter().filter_map(|operation| operation.operation_id);
    present(common.output, "Operations", &operations, table, || ids.map(|id| id.to_string()).collect())
}
