//! Where the replicas of partitions are and which of them lead, as operators and Kafka clients ask for it.
//!
//! - [`operations`]: adding and removing nodes, rebalancing, and the progress of these operations;
//! - [`moves`]: moving the replicas of one partition for an operator; [`reassignment`]: the same for Kafka clients;
//! - [`leadership`]: transferring the leadership of a partition; [`drain`]: keeping leaderships away from a node;
//! - [`replacement`]: checking and following the replacement of a node that has lost its disk;
//! - [`recovery`]: continuing partitions that have lost a majority permanently, with what is left of their
//!   [`logs`], which [`fingerprints`] compares.

mod drain;
pub mod fingerprints;
mod leadership;
mod logs;
mod moves;
mod operations;
mod reassignment;
mod recovery;
mod replacement;
#[cfg(test)]
pub(crate) mod samples;
#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use chronik_cluster::calls::PeerError;
use chronik_status::ClusterSnapshot;
use futures::future::BoxFuture;
use parking_lot::Mutex;

use chronik_backup::Archive;
use chronik_cluster::disk_usage::{self, DiskUsage, DiskUsageRequest};
use chronik_cluster::loads::Loads;
use chronik_cluster::reports::{self, Report, ReportRequest, Reports};
use chronik_metadata::MetadataImage;
use chronik_node::base::audit::Audit;
use chronik_node::base::context::Context;

/// Takes a snapshot that shows which replicas lag; `None` once the node has stopped.
type SnapshotSource = Box<dyn Fn() -> Option<BoxFuture<'static, Arc<ClusterSnapshot>>> + Send + Sync>;

/// The service that moves replicas and leaderships.
pub struct Placement {
    context: Arc<Context>,
    audit: Audit,
    /// How busy the partitions are that this node leads.
    loads: Loads,
    archive: Arc<Archive>,
    /// The progress of operations that this node has reported, by their ids.
    progress: Mutex<HashMap<u64, operations::HighestProgress>>,
    /// Set by the status service, which is a higher layer.
    pub(crate) snapshots: OnceLock<SnapshotSource>,
}

impl Placement {
    /// Creates the service, without starting any task.
    pub fn new(context: Arc<Context>, audit: Audit, loads: Loads, archive: Arc<Archive>) -> Self {
        Self { context, audit, loads, archive, progress: Mutex::default(), snapshots: OnceLock::new() }
    }

    /// Collects from all nodes how large and how busy their groups are, and how far the moving ones have come.
    async fn reports(&self, image: &MetadataImage) -> Reports {
        let Context { groups, caller, liveness, .. } = &*self.context;
        reports::collect(groups, &self.loads, caller, image, liveness).await
    }

    /// This node's part of the reports, for another node.
    pub async fn report(self: Arc<Self>, ReportRequest: ReportRequest) -> Result<Report, PeerError> {
        let report = reports::local(&self.context.groups, &self.context.metadata.image(), &self.loads).await;
        report.ok_or_else(|| "the node is stopping".into())
    }

    /// Responds to the controller's request for the usage of this node's disk.
    pub async fn report_disk_usage(self: Arc<Self>, _: DiskUsageRequest) -> Result<DiskUsage, PeerError> {
        let Context { groups, metadata, .. } = &*self.context;
        let usage = disk_usage::local(groups, &metadata.image()).await;
        usage.ok_or_else(|| "the disk's usage cannot be measured".into())
    }
}
