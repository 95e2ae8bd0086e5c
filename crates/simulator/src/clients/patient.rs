//! The operator who waits until the cluster says that it is healthy, before the next disk may fail.

use std::time::Duration;

use chronik_admin_types::v1::{Finding, HealthReport, Severity};
use chronik_broker::Node;
use chronik_status::views;
use tokio::time::{Instant, sleep};

use super::session::Session;
use crate::commands::Queries;

/// For how long the cluster has to say so without a break: its report may be some seconds old.
const STEADILY: Duration = Duration::from_secs(10);

/// Waits until the cluster is healthy. Returns, in whole sentences, what was still wrong when the time is over.
pub async fn run(session: Session, patience: Duration) -> Vec<String> {
    wait(session, patience, STEADILY, |report| report.findings.iter().all(is_harmless)).await
}

/// Like [`run`], before a fault that loses no data. The object store may have any fault.
pub async fn wait_for_nodes(session: Session, patience: Duration) -> Vec<String> {
    let is_healthy =
        |report: &HealthReport| report.findings.iter().all(|it| is_harmless(it) || blames_store(it));
    wait(session, patience, STEADILY / 2, is_healthy).await
}

/// Whether a finding shows only a fault of the object store. The tasks that delete objects fail with it.
fn blames_store(finding: &Finding) -> bool {
    let nodes = finding.object_texts();
    let mut tasks = nodes.iter().flat_map(|node| node.split("; "));
    finding.code.as_str().starts_with("archive_")
        || finding.code == "task_failing"
            && tasks.all(|task| task.contains("archive ") && task.contains(": the object store: "))
}

/// Whether a finding shows no fault of the cluster. The simulated groups commit arbitrary offsets, so they can
/// be stuck.
pub fn is_harmless(finding: &Finding) -> bool {
    finding.severity == Severity::Info
        || matches!(finding.code.as_str(), "stuck_groups" | "share_window_blocked")
}

async fn wait(
    mut session: Session,
    patience: Duration,
    steadily: Duration,
    is_healthy: fn(&HealthReport) -> bool,
) -> Vec<String> {
    let began = Instant::now();
    let mut healthy_since = began;
    while healthy_since.elapsed() < steadily {
        sleep(Duration::from_secs(1)).await;
        let report = query_health(&mut session).await;
        if report.as_ref().is_some_and(is_healthy) {
            continue;
        }
        healthy_since = Instant::now();
        if began.elapsed() > patience {
            let findings = report.map_or_default(|report| report.findings);
            let findings: Vec<String> =
                findings.iter().map(|it| format!("{} {:?}", it.message, it.object_texts())).collect();
            return vec![format!("The cluster is not healthy after {} s: {findings:?}.", patience.as_secs())];
        }
    }
    session.trace(format_args!("is told that the cluster is healthy"));
    Vec::new()
}

/// The health as any node reports it.
pub async fn query_health(session: &mut Session) -> Option<HealthReport> {
    let (_, endpoint, _) = session.connect(None)?;
    session.call(&endpoint, health).await?
}

/// The health of the cluster as a node sees it.
pub async fn health(node: Node) -> Option<HealthReport> {
    let snapshot = node.cluster_snapshot().await.ok()?;
    Some(views::health(&snapshot, &views::nodes(&snapshot), &views::partitions(&snapshot), None))
}
