//! Responds to the [report](crate::snapshots) of a node that was restored from a snapshot.
//!
//! Must never: change the metadata. The report may come from a clone of this cluster.

use chronik_raft::transport::hello::{Joined, Verdict};

use super::JoinAdmission;
use crate::snapshots::{Report, ReportInbox};

impl JoinAdmission {
    /// The reports that this node has received before its metadata group started.
    pub fn snapshot_reports(&self) -> &ReportInbox {
        &self.snapshot_reports
    }

    pub(super) fn respond_to_report(&self, report: Report) -> Verdict {
        let (me, sender) = (self.me, report.broker.id);
        let starting = || Verdict::Later(format!("node {me} is still starting"));
        let (Some(registry), Some(cluster)) = (self.registry.get(), self.announced.get().cluster.clone())
        else {
            return self.snapshot_reports.receive(me, report).map_or_else(Verdict::Refused, |()| starting());
        };
        let image = registry.image();
        match image.snapshot_recovery().and_then(|recovery| recovery.incarnation(&report.broker.mark)) {
            Some(incarnation) => {
                let mut members = self.addresses.members(&image);
                members.remove(&sender);
                Verdict::Joined(Joined {
                    cluster_id: cluster.id,
                    incarnation,
                    founders: cluster.founders,
                    members,
                })
            }
            None if image.cluster_id().is_none() => starting(),
            None => Verdict::Refused(format!(
                "node {me} of cluster {} runs without this snapshot of node {sender}; see snapshots.md",
                cluster.id
            )),
        }
    }
}
