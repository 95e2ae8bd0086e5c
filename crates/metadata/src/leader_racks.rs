//! The brokers that a topic prefers as its leaders.

use std::collections::BTreeMap;

use crate::broker::BrokerId;
use crate::image::MetadataImage;
use crate::topic_config::{leader_racks, read_racks};

impl MetadataImage {
    /// The brokers in the racks that a topic with these settings prefers for its leaders. A rack of its read replicas
    /// does not count, because its voters avoid that rack.
    pub fn leader_candidates(&self, config: &BTreeMap<String, String>) -> Vec<BrokerId> {
        let in_rack =
            |rack| self.brokers().values().filter(move |broker| broker.rack.as_deref() == Some(rack));
        leader_racks(config)
            .difference(&read_racks(config))
            .copied()
            .flat_map(in_rack)
            .map(|broker| broker.id)
            .collect()
    }
}
