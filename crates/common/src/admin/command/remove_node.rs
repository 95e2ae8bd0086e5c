//! `remove-node`: moves everything off a node and takes it out of the cluster.

use chronik_admin_types::RemoveNodeRequest;
use chronik_admin_types::v1::REMOVE_NODE;
use clap::Args;

use super::follow::{FollowArgs, conclude};
use super::{CommandError, CommonArgs, Console, HELP_END, Report, Session, cluster_line, node_id};
use crate::admin::AdminClient;

/// The arguments of `remove-node`.
#[derive(Debug, Clone, Args)]
#[command(after_help = HELP_END)]
pub struct RemoveNodeArgs {
    /// Id of the node to remove
    #[arg(value_name = "ID", value_parser = node_id())]
    pub node_id: i32,

    /// Remove the node first, then rebuild its replicas from the others; for a permanently failed node
    #[arg(long)]
    pub force: bool,

    /// Do not ask to confirm --force
    #[arg(short, long)]
    pub yes: bool,

    /// Options for following the operation.
    #[command(flatten)]
    pub follow: FollowArgs,

    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

impl RemoveNodeArgs {
    /// Runs the command with this client.
    ///
    /// # Errors
    /// If the user does not confirm, or a request fails.
    pub async fn run(&self, client: &AdminClient, session: &Session<'_>) -> Result<Report, CommandError> {
        let prompts = self.force && !self.yes && !self.follow.dry_run && session.console.is_attended();
        if prompts {
            confirm(self.node_id, &cluster_line(client), session.console)?;
        }
        let request = RemoveNodeRequest {
            node_id: self.node_id,
            force: self.force,
            dry_run: self.follow.dry_run,
            reason: self.follow.reason.clone(),
        };
        let view = client.send(&REMOVE_NODE, [], &request).await?;
        if !prompts && !self.follow.dry_run {
            session.console.note(&cluster_line(client));
        }
        conclude(view, client, &self.follow, &self.common, session).await
    }
}

/// The id has to be typed: a habit of typing "y" removes the wrong node.
fn confirm(node_id: i32, cluster: &str, console: &dyn Console) -> Result<(), CommandError> {
    let question = format!(
        "{cluster}\nNode {node_id} will be removed immediately, before its replicas are rebuilt elsewhere. If it is still running, data that exists only on this node is lost.\nType its id to confirm: "
    );
    let typed = console.prompt(&question).map_err(|error| CommandError::NotConfirmed(error.to_string()))?;
    if typed.trim() == node_id.to_string() {
        return Ok(());
    }
    Err(CommandError::NotConfirmed(format!("\"{}\" is not the id of node {node_id}", typed.trim())))
}
