//! The nodes of a cluster that was restored from snapshots agree on the copy of the metadata that continues.
//!
//! The operator puts a [`SnapshotMark`] on each data directory. A marked node starts no Raft group, and sends its
//! [`Report`] to the others. The node with the newest copy, the *source*, recovers the metadata once it has all
//! reports. It then responds to each report with that node's new incarnation.
//!
//! Must never: do I/O, or let two nodes that know of each other both become the source.

#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chronik_config::NODE_IDS;
use chronik_metadata::{BrokerId, MetadataImage, RestoredBroker, listed};
use chronik_raft::transport::hello::InitialVoter;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// What the snapshots were restored for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SnapshotUse {
    /// The cluster returns to their state.
    Rollback,
    /// They become another cluster, while the original may continue.
    Clone,
}

impl SnapshotUse {
    /// The command that marks a data directory for this use.
    pub fn command(self) -> &'static str {
        match self {
            Self::Rollback => "chronik-server mark-restored",
            Self::Clone => "chronik-server mark-cloned",
        }
    }
}

/// The operator's statement that a data directory was restored from a snapshot, and that the loss is accepted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SnapshotMark {
    /// Distinguishes this restore from others of the same snapshot.
    pub id: Uuid,
    /// What it was restored for.
    pub purpose: SnapshotUse,
    /// The nodes that have no snapshot.
    pub lost: BTreeSet<BrokerId>,
    /// Whether a rollback leaves out the revocations and erasures that the archive records.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ignores_archive: bool,
}

/// A node's copy of the metadata, with its uncommitted entries.
#[derive(Debug, Clone)]
pub struct MetadataCopy {
    /// Term and index of the last entry.
    pub last: (u64, u64),
    /// The metadata after that entry.
    pub image: Arc<MetadataImage>,
}

/// What a marked node sends to the others, as a join request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Report {
    pub(crate) broker: RestoredBroker,
    pub(crate) purpose: SnapshotUse,
    pub(crate) lost: BTreeSet<BrokerId>,
    pub(crate) cluster_id: String,
    pub(crate) founders: Vec<InitialVoter>,
    /// [`MetadataCopy::last`], if the node has a usable copy.
    pub(crate) metadata: Option<(u64, u64)>,
    /// The [`history`] of that copy.
    pub(crate) history: Option<(BrokerId, i64)>,
    /// The Raft addresses of the nodes whose reports it has, including its own.
    pub(crate) peers: BTreeMap<BrokerId, String>,
    /// The error of its last [decision](decide).
    pub(crate) wait_reason: Option<String>,
}

pub(crate) type Reports = BTreeMap<BrokerId, Report>;

/// The latest report of each node, including this one. Empty unless this node has started with a mark.
#[derive(Debug, Default)]
pub struct ReportInbox(Mutex<Reports>);

impl ReportInbox {
    /// Begins to accept the reports that match this node's.
    pub(crate) fn open(&self, own: Report) {
        self.0.lock().insert(own.broker.id, own);
    }

    pub(crate) fn reports(&self) -> Reports {
        self.0.lock().clone()
    }

    /// Stores a report on the node `me`. The error is for the sender's log.
    pub(crate) fn receive(&self, me: BrokerId, report: Report) -> Result<(), String> {
        let (mut reports, sender) = (self.0.lock(), report.broker.id);
        // This node may still be reading its metadata. The sender repeats the report.
        let Some(own) = reports.get(&me) else { return Ok(()) };
        if own.purpose != report.purpose {
            return Err(format!("node {me} was started without `{}`", report.purpose.command()));
        }
        // If the cloning is repeated, some nodes may have the new cluster id already.
        let is_same_clone =
            own.purpose == SnapshotUse::Clone && !own.founders.is_empty() && own.founders == report.founders;
        if own.cluster_id != report.cluster_id && !is_same_clone {
            return Err(format!("node {me} belongs to cluster {}: check the addresses", own.cluster_id));
        }
        if sender != me && NODE_IDS.contains(&sender.into()) {
            reports.insert(sender, report);
        }
        Ok(())
    }
}

/// Identifies the history of a cluster that was rolled back or cloned, by its last recovery.
pub(crate) fn history(image: &MetadataImage) -> Option<(BrokerId, i64)> {
    image.snapshot_recovery().and(image.recovered_from())
}

/// Returns the members that continue, if `me` is the source. `image` is its copy of the metadata, and `unmarked` are the
/// members that run without a mark. The error says what the node waits for.
pub(crate) fn decide(
    me: BrokerId,
    image: Option<&MetadataImage>,
    reports: &Reports,
    unmarked: &BTreeSet<BrokerId>,
) -> Result<Vec<RestoredBroker>, String> {
    let usable = reports.values().filter(|report| report.metadata.is_some());
    let Some(source) = usable.max_by_key(|report| (report.metadata, Reverse(report.broker.id))) else {
        return Err("no marked node has a usable copy of the metadata yet: mark and start the others".into());
    };
    let Some(image) = image.filter(|_| source.broker.id == me) else {
        let reason = source.wait_reason.as_deref().unwrap_or("it is collecting the reports");
        return Err(format!(
            "node {} has the newest metadata, and last reported: {reason}",
            source.broker.id
        ));
    };
    let command = source.purpose.command();
    if let Some(id) = unmarked.first() {
        return Err(format!(
            "node {id} is running without a mark. If its disk was restored too, stop it and run `{command}` there. If \
             this node is a copy that is to run beside it, stop this node, give it peers of its own and run \
             `chronik-server mark-cloned`"
        ));
    }
    // This node may have recovered with these marks already, and then crashed.
    let is_foreign = |report: &&Report| {
        report.metadata.is_some()
            && report.history != source.history
            && image.snapshot_recovery().and_then(|it| it.incarnation(&report.broker.mark)).is_none()
    };
    if let Some(other) = reports.values().find(is_foreign) {
        return Err(format!(
            "the snapshots of nodes {me} and {} belong to different histories, because a rollback or a cloning lies \
             between them: restore all nodes from one set of snapshots",
            other.broker.id
        ));
    }
    let is_member = |broker: &RestoredBroker| {
        image.broker(broker.id).is_some_and(|member| member.directory_id == broker.directory_id)
    };
    // A node that has this node's report cannot become the source itself.
    let is_present = |id: &BrokerId| {
        let report = reports.get(id).filter(|report| *id == me || report.peers.contains_key(&me));
        report.is_some_and(|report| is_member(&report.broker) || !image.registered(*id))
    };
    let is_lost = |id: &BrokerId| reports.values().any(|report| report.lost.contains(id));
    // A node that has joined after this node's snapshot has newer metadata.
    let others = reports.values().flat_map(|report| report.peers.keys());
    let expected: BTreeSet<BrokerId> = image.brokers().keys().chain(others).copied().collect();
    let missing: Vec<BrokerId> = expected.into_iter().filter(|id| !is_present(id) && !is_lost(id)).collect();
    if !missing.is_empty() {
        return Err(format!(
            "the snapshots of nodes {} are missing: run `{command}` there and start them, or repeat it here with --lost",
            listed(&missing)
        ));
    }
    Ok(reports.values().map(|report| report.broker.clone()).filter(is_member).collect())
}
