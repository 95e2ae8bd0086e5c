//! The driver as its node's replicas see it.

use std::time::Duration;

use chronik_wal::DiskSpaceLevel;

use super::Liveness;
use crate::replica::group::Group;
use crate::replica::node::Cluster;
use crate::types::GroupId;

impl Cluster for Liveness {
    fn can_replicate(&self, from: i32, to: i32) -> bool {
        self.can_replicate(from, to)
    }

    fn can_take_over(&self, group: &Group, broker: i32) -> bool {
        self.can_take_over(group, broker)
    }

    fn is_reachable(&self, broker: i32) -> bool {
        self.is_reachable(broker)
    }

    fn latency(&self, broker: i32) -> Duration {
        self.latency(broker)
    }

    fn room(&self, broker: i32) -> DiskSpaceLevel {
        self.room(broker)
    }

    fn is_read_replica_in_sync(&self, group: GroupId, broker: i32) -> bool {
        self.is_read_replica_in_sync(group, broker)
    }

    fn leads(&self, group: GroupId, term: u64) {
        self.leads(group, term);
    }

    fn renounces(&self, group: GroupId, term: u64) {
        // The replica has voted in a later term, so a successor is about to claim the group.
        self.inner.claims.write().keep_as_former(group, self.me(), term);
        self.renounces(group, term);
        if let Some(group) = self.groups().and_then(|groups| groups.get(group)) {
            group.discard_unsent();
        }
    }

    fn voters_changed(&self, group: GroupId) {
        self.voters_changed(group);
    }
}
