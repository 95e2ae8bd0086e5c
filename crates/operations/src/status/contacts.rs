//! The nodes outside the cluster in a node's report.

use chronik_status::RejectedNodeReport;

use super::StatusService;

impl StatusService {
    pub(super) fn rejected_nodes(&self) -> Vec<RejectedNodeReport> {
        let rejected = self.context.contacts.rejected(&self.context.metadata.image());
        rejected.into_iter().map(|(id, description)| RejectedNodeReport { id, description }).collect()
    }

    /// Only a node that has bootstrapped its cluster alone may have done so because it had lost its disk.
    pub(super) fn foreign_callers(&self) -> Vec<String> {
        let (context, image) = (&self.context, self.context.metadata.image());
        match (context.initial_voters.as_slice(), image.cluster_id()) {
            ([first], Some(own)) if first.id == context.id() => context.contacts.callers_outside(own),
            _ => Vec::new(),
        }
    }
}
