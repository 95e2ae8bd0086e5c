//! How much of the cluster's limits the metadata uses.

use chronik_limits::{self as limits, Usage};

use crate::apply::MAX_PARTITIONS;
use crate::deleted::MAX_DELETED_PARTITIONS;
use crate::group_config::MAX_GROUPS;
use crate::{MAX_ACLS, MAX_KEYS, MAX_QUOTAS, MAX_USERS, MetadataImage};

impl MetadataImage {
    /// The usage of each limit of the cluster.
    pub fn limit_usage(&self) -> Vec<Usage> {
        let deleted = limits::DELETED_PARTITIONS.usage(self.kept_groups.size(), MAX_DELETED_PARTITIONS);
        vec![
            limits::PARTITIONS.usage(self.partition_count(), MAX_PARTITIONS),
            // It rejects nothing. An event reports each topic that it purges.
            Usage { is_reached: false, ..deleted },
            limits::ACLS.usage(self.acls.size(), MAX_ACLS),
            limits::USERS.usage(self.users.len(), MAX_USERS),
            limits::API_KEYS.usage(self.keys.len(), MAX_KEYS),
            limits::QUOTAS.usage(self.quotas.len(), MAX_QUOTAS),
            limits::CONFIGURED_GROUPS.usage(self.group_configs.len(), MAX_GROUPS),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_states_the_enforced_values() {
        for Usage { limit, max, .. } in MetadataImage::new().limit_usage() {
            assert_eq!(limit.value.replace(',', ""), format!("{max} in the cluster"));
        }
    }
}
