//! `node scale-down`: decommissions the nodes with the highest ids, before an orchestrator deletes them.

use std::time::Duration;

use chronik_admin_types::ErrorCode::OperationRunning;
use chronik_admin_types::v1::{LIST_NODES, LIST_OPERATIONS, REMOVE_NODE};
use chronik_admin_types::{OperationView, RemoveNodeRequest};
use chronik_common::admin::command::{
    CommandError, FollowArgs, INTERRUPTED, Report, TIMED_OUT, conclude, node_id,
};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_util::input::seconds;
use clap::Args;
use serde::Serialize;
use tokio::time::{Instant, sleep};

use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::waiting::retried;

const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// The arguments of `node scale-down`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["node scale-down 3 --dry-run", "node scale-down 3 --timeout 3600"]))]
pub struct ScaleDownArgs {
    /// The highest node id that stays
    #[arg(value_name = "ID", value_parser = node_id())]
    pub highest: i32,

    /// Stop after this long, such as 90 (seconds) or 5m; a removal in progress continues
    #[arg(long, value_name = "SECONDS", value_parser = seconds, conflicts_with = "dry_run")]
    pub timeout: Option<u64>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

#[derive(Serialize)]
struct ScaledDown {
    removed: Vec<i32>,
}

/// Returns the number of nodes that the orchestrator runs now, or else the number that it assumes.
fn deployed_nodes(call: &Call<'_>) -> Option<i32> {
    let environment = call.session.environment;
    environment.get("CHRONIK_DEPLOYED_NODES").or(environment.get("CHRONIK_ASSUMED_NODES"))?.parse().ok()
}

impl ScaleDownArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        // A question names the client's cluster. A deployment that does not shrink needs no client.
        let client = call.client();
        call.pass(&self.change, &format!("remove all nodes above node {}", self.highest), Risk::Harmless)?;
        if let Some(deployed) = deployed_nodes(call).filter(|deployed| *deployed <= self.highest)
            && let Err(error) = check_reachable(call).await
        {
            let text = format!(
                "The cluster's nodes are unknown: {error}\nThe deployment has {deployed} nodes, so none was removed.\n"
            );
            return call.report("ScaledDown", &ScaledDown { removed: vec![] }, |_| text, Vec::new);
        }
        let client = client?;
        let started = Instant::now();
        let mut removed = Vec::new();
        // The nodes are listed again after each removal, because one may have joined meanwhile.
        while let Some(node) = self.next_node(&client, &removed).await? {
            let (view, is_removal) = self.start_or_find_running(&client, node).await?;
            if is_removal && !self.change.dry_run {
                call.target.note_change(true);
                call.target.announce(call.session.console);
            }
            let timeout = self.timeout.map(|seconds| seconds.saturating_sub(started.elapsed().as_secs()));
            let follow = FollowArgs { dry_run: self.change.dry_run, timeout, ..FollowArgs::default() };
            let report = conclude(view, &client, &follow, &call.common, call.session).await?;
            let must_stop = if is_removal {
                report.exit_code != 0
            } else {
                [TIMED_OUT, INTERRUPTED].contains(&report.exit_code)
            };
            if must_stop || self.change.dry_run {
                return Ok(report);
            }
            removed.extend(is_removal.then_some(node));
        }
        let names: Vec<String> = removed.iter().map(ToString::to_string).collect();
        let text = match &*names {
            [] => format!("The cluster has no node above node {}.\n", self.highest),
            _ => format!("Removed nodes: {}.\n", names.join(", ")),
        };
        call.report("ScaledDown", &ScaledDown { removed }, |_| text, || names)
    }

    /// Returns the highest id that is to be removed. The responding node may still list the last one that was
    /// `removed`.
    async fn next_node(&self, client: &AdminClient, removed: &[i32]) -> Result<Option<i32>, AdminError> {
        let ids = retried(|| client.fetch(&LIST_NODES, [], &[])).await?.into_views().map(|node| node.node_id);
        Ok(ids.filter(|id| *id > self.highest && removed.last() != Some(id)).max())
    }

    /// Starts the removal of a node. If another operation is running, returns that one and `false`.
    async fn start_or_find_running(
        &self,
        client: &AdminClient,
        node_id: i32,
    ) -> Result<(OperationView, bool), AdminError> {
        let (dry_run, reason) = (self.change.dry_run, self.change.reason.clone());
        let request = RemoveNodeRequest { node_id, force: false, dry_run, reason };
        loop {
            match retried(|| client.send(&REMOVE_NODE, [], &request)).await {
                Err(AdminError::Refused { problem, .. }) if problem.code == OperationRunning && !dry_run => {
                    let operations =
                        retried(|| client.fetch_current(&LIST_OPERATIONS, [], &[])).await?.operations;
                    match operations.into_iter().find(|operation| !operation.state.is_finished()) {
                        Some(running) => return Ok((running, false)),
                        None => sleep(RETRY_PAUSE).await,
                    }
                }
                started => return Ok((started?, true)),
            }
        }
    }
}

async fn check_reachable(call: &Call<'_>) -> Result<(), CommandError> {
    call.client()?.fetch(&LIST_NODES, [], &[]).await?;
    Ok(())
}
