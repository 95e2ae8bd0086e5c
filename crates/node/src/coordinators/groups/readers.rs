//! Finds the groups that are at certain offsets, at all coordinators.

use std::collections::BTreeMap;

use chronik_cluster::calls::Timeouts;
use chronik_coordinator::{Position, Reader};
use chronik_metadata::CONSUMER_OFFSETS;
use chronik_raft::GroupId;

use super::ConsumerGroups;
use super::requests::Readers;

impl ConsumerGroups {
    /// The groups that the positions select, sorted by name. Those of a coordinator that does not respond, or that has an
    /// older version, are missing.
    pub(super) async fn readers(&self, positions: Vec<Position>) -> Vec<Reader> {
        let topic = self.context.metadata.image().topic(CONSUMER_OFFSETS).cloned();
        let Some(topic) = topic.filter(|_| !positions.is_empty()) else { return Vec::new() };
        let partitions = topic.partitions.iter().map(|it| (it.group, it.group)).collect();
        let by_partition = |_, (readers, led): (Vec<Reader>, Vec<GroupId>)| {
            let mut lists: BTreeMap<GroupId, _> = led.into_iter().map(|it| (it, Vec::new())).collect();
            for reader in readers {
                if let Some(list) = self.partition_of(&reader.group).and_then(|it| lists.get_mut(&it)) {
                    list.push(reader);
                }
            }
            lists.into_iter().collect()
        };
        let request = |led| Readers(led, positions.clone());
        let responses = self.query_leaders(&partitions, Timeouts::DEFAULT, request, by_partition);
        let (lists, silent) = responses.await.split();
        if !silent.is_empty() {
            tracing::debug!(
                partitions = silent.len(),
                "the events of groups without a coordinator are missing"
            );
        }
        let mut readers: Vec<Reader> = lists.into_values().flatten().collect();
        readers.sort_by(|a, b| a.group.cmp(&b.group));
        readers
    }
}
