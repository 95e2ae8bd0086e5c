//! `backup …`: what of the cluster is in an object store.

mod timeline;
mod verify;

use chronik_admin_types::v1::{
    ARCHIVED_CLUSTERS, ArchivedCluster, ArchivedClusters, BACKUP_STATUS, BackupStatus, Following,
    RestoreProgress, StoppedRestore,
};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::screen::{hanging, line};
use chronik_util::units::{duration, grouped};
use clap::Subcommand;

use crate::support::INCOMPLETE;
use crate::support::call::{Call, help_end};
use crate::support::confirm::ChangeArgs;
use crate::support::table::{Column, known, number, render, text};
use crate::support::time;

/// `backup …`.
#[derive(Debug, Clone, Subcommand)]
pub enum BackupCommand {
    /// Show the backup lag and the archive status of each node
    #[command(after_help = help_end(&["backup status", "backup status -o json"]))]
    Status,
    /// List the clusters in the object store, and their timelines
    #[command(after_help = help_end(&["backup list"]))]
    List,
    /// Read this cluster's topics back from the archive and compare them with the live logs
    ///
    /// This reads all records that a restore without --at would use, which takes time and may incur charges from the storage provider.
    Verify(verify::VerifyArgs),
    /// Resume archiving after it was paused in a clone, or in a cluster that has moved
    ///
    /// A clone begins a new timeline. The store copies the segments from before the fork, so that timeline takes as much space as they do.
    Resume(timeline::ResumeArgs),
    /// Let retention and purges delete an earlier timeline of this cluster
    ///
    /// The timeline stays restorable for as long as deleted topics do, a week by default.
    Abandon(timeline::AbandonArgs),
    /// Accept records again after the promotion of a standby has fenced this cluster
    ///
    /// The promoted cluster keeps accepting records too. Stop it first, or give the two clusters separate clients.
    #[command(after_help = help_end(&["backup unfence --yes --reason 'the promotion was a drill'"]))]
    Unfence(ChangeArgs),
}

impl BackupCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        match self {
            Self::Status => status(call).await,
            Self::List => list(call).await,
            Self::Verify(args) => args.run(call).await,
            Self::Resume(args) => args.run(call).await,
            Self::Abandon(args) => args.run(call).await,
            Self::Unfence(change) => timeline::unfence(call, &change).await,
        }
    }
}

async fn status(call: &Call<'_>) -> Result<Report, CommandError> {
    let client = call.client()?;
    let status = client.fetch(&BACKUP_STATUS, [], &[]).await?;
    call.warn_if_stale(&client);
    let behind = || {
        let behind = status.nodes.iter().filter(|node| node.behind_ms != Some(0));
        behind.map(|node| node.node_id.to_string()).collect()
    };
    let report = call.report("BackupStatus", &status, |width| render_status(&status, width), behind)?;
    Ok(report.with_exit_code(if is_intact(&status) { 0 } else { INCOMPLETE }))
}

/// Whether the archive lacks no tiered records, and nothing keeps archiving, a restore or a standby from continuing.
fn is_intact(status: &BackupStatus) -> bool {
    status.incomplete.is_empty()
        && status.stopped.is_empty()
        && status.nodes.iter().all(|node| node.trouble.is_none())
        && status.following.as_ref().is_none_or(|following| following.trouble.is_empty())
}

async fn list(call: &Call<'_>) -> Result<Report, CommandError> {
    let found = call.client()?.fetch(&ARCHIVED_CLUSTERS, [], &[]).await?;
    let names = || found.clusters.iter().map(|cluster| cluster.cluster.clone()).collect();
    call.report("ArchivedClusters", &found, |width| render_clusters(&found, width), names)
}

const CLUSTERS: [Column; 5] =
    [text("CLUSTER", 0), text("", 0), number("TOPICS", 1), text("FROM", 0), text("UNTIL", 0)];

fn render_clusters(found: &ArchivedClusters, width: Option<u16>) -> String {
    let row = |cluster: &ArchivedCluster| {
        vec![
            cluster.cluster.clone(),
            if cluster.own { "this one".into() } else { String::new() },
            cluster.topics.to_string(),
            known(cluster.first_ms, time::moment),
            known(cluster.last_ms, time::moment),
        ]
    };
    render(&CLUSTERS, found.clusters.iter().map(row), width)
}

const NODES: [Column; 3] = [number("NODE", 0), text("STORE", 0), text("BEHIND", 0)];

fn render_status(status: &BackupStatus, width: Option<u16>) -> String {
    let mut out = render_archive(status, width);
    if let Some(RestoreProgress { partitions, records, restored }) = status.restoring {
        let number = |records: i64| grouped(records.unsigned_abs());
        let which = if partitions == 1 {
            "1 partition is".into()
        } else {
            format!("{} partitions are", grouped(partitions))
        };
        let text =
            format!("{which} being restored: {} of {} records done.", number(restored), number(records));
        hanging(&mut out, "", &text, width);
    }
    if let Some(Following { cluster, behind_ms, trouble }) = &status.following {
        let until = match behind_ms {
            Some(ms) => format!("standby lag is {}", duration(ms.unsigned_abs().div_ceil(1000))),
            None => "standby lag is not yet known on all nodes".to_owned(),
        };
        hanging(&mut out, "", &format!("This is the standby of cluster {cluster}: {until}."), width);
        for trouble in trouble {
            hanging(&mut out, "Not following: ", trouble, width);
        }
    }
    for StoppedRestore { topic, partition, cause, .. } in &status.stopped {
        hanging(&mut out, "Stopped: ", &format!("{topic}-{partition}: {cause}"), width);
    }
    if !status.stopped.is_empty() {
        hanging(&mut out, "", "Repair the archive, or repeat the restore with --accept-loss.", width);
    }
    out
}

fn render_archive(status: &BackupStatus, width: Option<u16>) -> String {
    if status.nodes.iter().all(|node| node.store.is_none()) {
        return "The cluster is not archived: no object store is configured.\n".to_owned();
    }
    let behind = |ms: i64| match ms.unsigned_abs() / 1000 {
        0 => "nothing".to_owned(),
        seconds => duration(seconds),
    };
    let rows = status.nodes.iter().map(|node| {
        vec![
            node.node_id.to_string(),
            known(node.store.clone(), |store| store),
            known(node.behind_ms, behind),
        ]
    });
    let mut out = render(&NODES, rows, width);
    out.push('\n');
    for node in &status.nodes {
        if let Some(trouble) = &node.trouble {
            hanging(&mut out, &format!("Node {}: ", node.node_id), trouble, width);
        }
    }
    let text = match status.behind_ms {
        None if status.nodes.iter().all(|node| node.store.is_some() && node.trouble.is_none()) => {
            Some("The backup lag is unknown until new leaders have listed the archive.".to_owned())
        }
        None => Some("Not every node is archiving the partitions it leads.".to_owned()),
        Some(ms) if ms < 1000 => {
            status.incomplete.is_empty().then(|| "All records are in the archive.".to_owned())
        }
        Some(ms) => Some(format!("Backup lag: {}.", behind(ms))),
    };
    if let Some(text) = text {
        line(&mut out, format_args!("{text}"));
    }
    if !status.incomplete.is_empty() {
        let partitions = status.incomplete.join(", ");
        let text = format!(
            "Tiered records of {partitions} are missing from the archive: see chronikctl backup verify."
        );
        hanging(&mut out, "", &text, width);
    }
    out
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::NodeBackup;

    use super::*;

    fn node(node_id: i32, behind_ms: Option<i64>, trouble: Option<&str>) -> NodeBackup {
        let store = behind_ms.map(|_| "s3 chronik-prod-backups".to_owned());
        NodeBackup { node_id, store, behind_ms, trouble: trouble.map(ToOwned::to_owned) }
    }

    #[test]
    fn the_status_says_what_would_be_lost() {
        let status = |behind_ms, third| BackupStatus {
            behind_ms,
            nodes: vec![node(1, Some(0), None), node(2, Some(4200), None), third],
            ..BackupStatus::default()
        };
        let following = Following {
            cluster: "28ec53d931a948c58c8cff9c2c402d97".into(),
            behind_ms: Some(6_300),
            trouble: vec!["node 2: topic 'later' already exists".into()],
        };
        let restoring = RestoreProgress { partitions: 12, records: 4_000_000, restored: 1_250_000 };
        let trouble = "the object store: 403 Forbidden: the bucket belongs to somebody else";
        let shown = [
            BackupStatus::default(),
            status(Some(4200), node(3, Some(0), None)),
            status(Some(7_300_000), node(3, Some(7_300_000), Some(trouble))),
            status(None, node(3, None, None)),
            BackupStatus {
                restoring: Some(restoring),
                following: Some(following),
                ..status(Some(0), node(3, Some(0), None))
            },
        ];
        insta::assert_snapshot!(
            "backup_status",
            shown.map(|status| render_status(&status, Some(80))).join("\n")
        );
    }

    #[test]
    fn an_archive_with_lost_records_or_an_unknown_lag_is_not_called_complete() {
        let nodes = vec![node(1, Some(0), None)];
        let complete = BackupStatus { behind_ms: Some(0), nodes, ..BackupStatus::default() };
        let lost = BackupStatus { incomplete: vec!["orders-3".into()], ..complete.clone() };
        let unknown = BackupStatus { behind_ms: None, ..complete };
        for (status, expected) in [(lost, "orders-3 are missing"), (unknown, "lag is unknown")] {
            let text = render_status(&status, None);
            assert!(text.contains(expected) && !text.contains("All records"), "{text}");
        }
    }

    #[test]
    fn a_paused_archive_is_not_intact() {
        let status =
            |trouble| BackupStatus { nodes: vec![node(1, Some(0), trouble)], ..BackupStatus::default() };
        assert!(is_intact(&status(None)) && !is_intact(&status(Some("archiving is paused"))));
    }

    #[test]
    fn clusters_are_listed_with_their_times() {
        let cluster = |cluster: &str, own| ArchivedCluster {
            cluster: cluster.into(),
            own,
            topics: 3,
            first_ms: Some(1_800_000_000_000),
            last_ms: (!own).then_some(1_800_086_400_000),
        };
        let clusters = vec![
            cluster("28ec53d931a948c58c8cff9c2c402d97", true),
            cluster("9f3c53d931a948c58c8cff9c2c402d97", false),
        ];
        insta::assert_snapshot!("archived", render_clusters(&ArchivedClusters { clusters }, Some(120)));
    }
}
