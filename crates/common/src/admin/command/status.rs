//! `status`: the whole cluster.

use chronik_admin_types::Status;
use chronik_admin_types::v1::{FAULT_TOLERANCE, FaultTolerance, LIST_PARTITIONS, STATUS};
use clap::Args;
use serde::Serialize;

use super::{CommandError, CommonArgs, HELP_END, NodeFaults, Report, Session, present};
use crate::admin::render::{is_behind, problems, render_status};

/// The exit code for a cluster that is not known to be healthy.
const UNHEALTHY: u8 = 10;

/// The arguments of `status`.
#[derive(Debug, Clone, Default, Args)]
#[command(after_help = HELP_END)]
pub struct StatusArgs {
    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

/// The structured output.
#[derive(Serialize)]
struct ClusterStatus<'a> {
    #[serde(flatten)]
    status: &'a Status,
    #[serde(skip_serializing_if = "Option::is_none")]
    fault_tolerance: Option<&'a FaultTolerance>,
    #[serde(flatten)]
    faults: &'a NodeFaults,
}

impl StatusArgs {
    pub(super) async fn run(&self, session: &Session<'_>) -> Result<Report, CommandError> {
        let client = session.client(&self.common)?;
        let status = client.fetch_current(&STATUS, [], &[]).await?;
        let lagging = if is_behind(&status) && self.common.output.is_for_people() {
            let worst = [("state", "under_replicated,under_min_isr"), ("sort", "lag")];
            let worst = client
                .fetch(&LIST_PARTITIONS, [], &worst.map(|(name, value)| (name, value.to_owned())))
                .await;
            worst.map_or_default(|worst| worst.partitions)
        } else {
            Vec::new()
        };
        // The status is shown even if this addition fails.
        let tolerance = client.fetch(&FAULT_TOLERANCE, [], &[]).await.ok();
        let faults = NodeFaults::fetch(&client, None).await;
        let is_well = problems(&status).is_empty() && faults.are_sound();
        let next = || format!("\n{}", session.next("For causes and remedies", "health", &self.common));
        let report = present(
            self.common.output,
            "ClusterStatus",
            &ClusterStatus { status: &status, fault_tolerance: tolerance.as_ref(), faults: &faults },
            |_| {
                render_status(&status, &lagging, tolerance.as_ref())
                    + &faults.warnings()
                    + &if is_well { String::new() } else { next() }
            },
            || status.nodes.iter().map(|node| node.node_id.to_string()).collect(),
        )?;
        Ok(report.with_exit_code(if is_well { 0 } else { UNHEALTHY }))
    }
}
