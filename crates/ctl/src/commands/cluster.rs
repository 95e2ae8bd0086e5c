//! The commands that `chronik-server cluster` has as well, with the flags that every change takes in `chronikctl`.
//!
//! A script has to confirm a lower replication factor, and the other changes only if the context asks for it. Except
//! for `remove-node`, `--context` on the command line is then confirmation enough.

use chronik_admin_types::CancelRequest;
use chronik_admin_types::v1::{ADD_NODE, CANCEL_OPERATION};
use chronik_common::admin::command::{
    self as shared, AddNodeArgs, CancelArgs, CommandError, ListArgs, RebalanceArgs, RemoveNodeArgs, Report,
    ShowArgs, StatusArgs, WatchArgs,
};
use clap::{Args, Subcommand};

use crate::support::call::Call;
use crate::support::confirm::Risk;
use crate::support::preview::validated;

/// A command about a cluster.
#[derive(Debug, Clone, Subcommand)]
pub enum ClusterCommand {
    /// Show the nodes, the leader, every partition, and any problems
    Status(StatusArgs),
    /// Invite a node that has not started yet
    AddNode(WithDryRun<AddNodeArgs>),
    /// Decommission a node: move its replicas away, remove it from the cluster, and wait for completion
    RemoveNode(RemoveNodeArgs),
    /// Spread replicas and leaders evenly over the nodes, and wait for completion
    Rebalance(RebalanceArgs),
    /// List, show, watch and cancel operations, such as replica moves
    #[command(subcommand)]
    Operation(OperationCommand),
}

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
    Cancel(WithDryRun<CancelArgs>),
}

/// Shared arguments, `--dry-run` and `--yes`.
#[derive(Debug, Clone, Args)]
pub struct WithDryRun<A: Args> {
    /// Show the plan and any blockers without changing anything
    #[arg(long)]
    pub dry_run: bool,

    /// Do not ask for confirmation
    #[arg(short, long)]
    pub yes: bool,

    /// The shared arguments.
    #[command(flatten)]
    pub args: A,
}

impl ClusterCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let pass = |what: &str, yes, dry_run| call.pass_with(what, Risk::Harmless, yes, dry_run);
        let operation = |command| shared::ClusterCommand::Operation { command };
        let command = match self {
            Self::Status(args) => shared::ClusterCommand::Status(args),
            Self::AddNode(WithDryRun { dry_run, args, .. }) => {
                let what = format!("invite node {}", args.node_id);
                if dry_run {
                    call.client()?.dry_run(&ADD_NODE, [], &args.request()).await?;
                    return validated(call, &what, None);
                }
                pass(&what, true, false)?;
                shared::ClusterCommand::AddNode(args)
            }
            Self::RemoveNode(args) => {
                // The context's question names the client's cluster, but its refusal comes before the client's error.
                let client = call.client();
                pass(&format!("remove node {}", args.node_id), args.yes, args.follow.dry_run)?;
                return args.run(&client?, call.session).await;
            }
            Self::Rebalance(args) => {
                let client = call.client();
                pass("rebalance the cluster", true, args.follow.dry_run)?;
                return args.run(&client?, call.session, args.yes).await;
            }
            Self::Operation(OperationCommand::List(args)) => operation(shared::OperationCommand::List(args)),
            Self::Operation(OperationCommand::Show(args)) => operation(shared::OperationCommand::Show(args)),
            Self::Operation(OperationCommand::Watch(args)) => {
                operation(shared::OperationCommand::Watch(args))
            }
            Self::Operation(OperationCommand::Cancel(WithDryRun { dry_run, args, .. })) => {
                let what = format!("cancel operation {}", args.id);
                if dry_run {
                    let request = CancelRequest { dry_run, reason: args.reason };
                    call.client()?.dry_run(&CANCEL_OPERATION, [&args.id.to_string()], &request).await?;
                    return validated(call, &format!("{what}, unless it has ended"), None);
                }
                pass(&what, true, false)?;
                operation(shared::OperationCommand::Cancel(args))
            }
        };
        command.execute(call.session).await
    }
}
