//! Collects the usage of all [limits](chronik_limits) from the services that enforce them.

use chronik_limits::Usage;
use chronik_status::LimitReport;

use super::StatusService;

impl StatusService {
    /// The usage of this node's limits, and optionally of the cluster's.
    pub(super) fn limit_usage(&self, with_cluster: bool) -> Vec<Usage> {
        let mut all = self.ports.traffic.limit_usage();
        all.extend(self.consumer_groups.coordinator.limit_usage());
        all.extend([
            self.consumer_groups.share_sessions.limit_usage(),
            self.transactions.coordinator.limit_usage(),
            self.registry.limit_usage(),
            self.context.partitions.shared.producer_memory.usage(),
        ]);
        all.extend(self.context.groups.address_space_usage());
        if with_cluster {
            all.extend(self.context.metadata.image().limit_usage());
        }
        all
    }

    pub(super) fn limit_reports(&self) -> Vec<LimitReport> {
        let all = self.limit_usage(self.context.leads_metadata());
        let report = |Usage { limit, used, max, is_reached }| LimitReport {
            name: limit.name.into(),
            used,
            max,
            is_reached,
        };
        all.into_iter().filter(Usage::is_near).map(report).collect()
    }
}
