//! Finds the traffic between racks that a setting would avoid.
//!
//! Must never: suggest fewer replicas or racks, or count a byte in two savings.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use chronik_admin_types::v1::{TrafficFlow, TrafficKind, TrafficSaving};
use chronik_metadata::{
    LEADER_RACKS, MetadataImage, READ_REPLICA_RACKS, Replica, Topic, leader_racks, read_racks,
};
use chronik_util::CommandLine;

/// Smaller savings are left out, in bytes per second.
const MIN_SAVING: f64 = 1024.0;

/// Returns the savings, the largest first.
pub(super) fn find(image: &MetadataImage, flows: &[TrafficFlow]) -> Vec<TrafficSaving> {
    let mut by_topic = BTreeMap::<&str, Vec<&TrafficFlow>>::new();
    for flow in flows {
        by_topic.entry(flow.path.topic.as_deref().unwrap_or_default()).or_default().push(flow);
    }
    let mut savings = Vec::new();
    for (name, flows) in by_topic {
        let Some(topic) = image.topic(name) else { continue };
        let traffic = TopicTraffic { image, topic, flows };
        for (rack, fetches) in traffic.by_client_rack(&[TrafficKind::Fetch]) {
            savings.extend(traffic.client_rack(rack, &fetches));
            savings.extend(traffic.read_replicas(rack, &fetches));
        }
        savings.extend(traffic.leaders().or_else(|| traffic.partitioner()));
    }
    savings.sort_by_key(|saving| Reverse(saving.bytes_per_second));
    savings
}

struct TopicTraffic<'a> {
    image: &'a MetadataImage,
    topic: &'a Topic,
    flows: Vec<&'a TrafficFlow>,
}

impl TopicTraffic<'_> {
    /// Consumers that could read from a replica in their rack.
    fn client_rack(&self, rack: &str, fetches: &[&TrafficFlow]) -> Option<TrafficSaving> {
        let unaware: Vec<_> = fetches.iter().copied().filter(|flow| !flow.path.has_client_rack).collect();
        let saved = crossing(&unaware) - rate(&unaware) * self.share_without_replica(rack);
        let cause = format!("consumers in {rack} ({}) fetch it from other racks", clients(&unaware));
        let setting = format!("client.rack={rack}");
        self.saving(saved, cause, format!("set {setting} in these consumers"), setting)
    }

    /// Consumers that together read more than a replica in their rack would receive.
    fn read_replicas(&self, rack: &str, fetches: &[&TrafficFlow]) -> Option<TrafficSaving> {
        let mut racks = read_racks(&self.topic.config);
        // Voters would leave the rack, so it must have none.
        let is_possible =
            self.has_node(rack) && self.share_without_replica(rack) >= 1.0 && racks.insert(rack);
        let saved = is_possible.then(|| crossing(fetches) - self.write_rate())?;
        let cause = format!("consumers in {rack} ({}) have no replica there", clients(fetches));
        let setting = format!("{READ_REPLICA_RACKS}={}", Vec::from_iter(racks).join(","));
        let remedy = format!("with client.rack={rack} in these consumers: {}", self.command(&setting));
        self.saving(saved, cause, remedy, setting)
    }

    /// Clients that must use the leaders, if leaders in one rack would save at least half of their traffic.
    fn leaders(&self) -> Option<TrafficSaving> {
        let by_rack = self.by_client_rack(&[TrafficKind::Produce, TrafficKind::ShareFetch]);
        let all: Vec<_> = by_rack.values().flatten().copied().collect();
        let may_lead = |rack: &str| self.has_node(rack) && !read_racks(&self.topic.config).contains(rack);
        let eligible = by_rack.iter().filter(|(rack, _)| may_lead(rack));
        let (rack, flows) = eligible.max_by(|(_, a), (_, b)| rate(*a).total_cmp(&rate(*b)))?;
        let saved = crossing(&all) - (rate(&all) - rate(flows));
        if saved * 2.0 < crossing(&all) || leader_racks(&self.topic.config).iter().eq([rack]) {
            return None;
        }
        let cause = format!("clients in {rack} ({}) use leaders in other racks", clients(flows));
        let setting = format!("{LEADER_RACKS}={rack}");
        let rebalance = if self.share_without_replica(rack) > 0.0 { " && chronikctl rebalance" } else { "" };
        self.saving(saved, cause, self.command(&setting) + rebalance, setting)
    }

    /// Producers in several racks that each have leaders.
    fn partitioner(&self) -> Option<TrafficSaving> {
        let mut by_rack = self.by_client_rack(&[TrafficKind::Produce]);
        let leaders = || self.topic.partitions.iter().filter_map(|partition| partition.replicas.first());
        by_rack.retain(|rack, _| leaders().any(|leader| self.is_in(*leader, rack)));
        let flows: Vec<_> = (by_rack.len() > 1).then(|| by_rack.into_values().flatten().collect())?;
        let cause = format!("producers in several racks ({}) use leaders in other racks", clients(&flows));
        let setting = "partitioner.rack.aware=true".to_owned();
        let remedy = format!(
            "if the records have no keys, set client.rack and {setting} in these producers (KIP-1123)"
        );
        self.saving(crossing(&flows), cause, remedy, setting)
    }

    fn saving(&self, saved: f64, cause: String, remedy: String, setting: String) -> Option<TrafficSaving> {
        let (topic, bytes_per_second) = (self.topic.name.clone(), saved.round() as u64);
        (saved >= MIN_SAVING).then_some(TrafficSaving { topic, bytes_per_second, cause, setting, remedy })
    }

    fn command(&self, setting: &str) -> String {
        CommandLine::new("chronikctl topic alter")
            .operand(&self.topic.name)
            .option("--set", setting)
            .to_string()
    }

    /// The flows of these kinds whose client has a known rack.
    fn by_client_rack(&self, kinds: &[TrafficKind]) -> BTreeMap<&str, Vec<&TrafficFlow>> {
        let mut by_rack = BTreeMap::<_, Vec<_>>::new();
        for flow @ TrafficFlow { path, .. } in self.flows.iter().copied() {
            let rack = if path.kind == TrafficKind::Produce { &path.from_rack } else { &path.to_rack };
            if let Some(rack) = rack.as_deref().filter(|_| kinds.contains(&path.kind)) {
                by_rack.entry(rack).or_default().push(flow);
            }
        }
        by_rack
    }

    /// What one more replica would receive. A linked topic has no producers, so its replication is the measure.
    fn write_rate(&self) -> f64 {
        let of_kind = |kind| rate(self.flows.iter().filter(|flow| flow.path.kind == kind));
        let followers = f64::from((self.topic.replication_factor() - 1).max(1));
        of_kind(TrafficKind::Produce).max(of_kind(TrafficKind::Replication) / followers)
    }

    fn share_without_replica(&self, rack: &str) -> f64 {
        let partitions = &self.topic.partitions;
        let without = partitions.iter().filter(|it| !it.members().any(|replica| self.is_in(replica, rack)));
        without.count() as f64 / partitions.len() as f64
    }

    fn is_in(&self, replica: Replica, rack: &str) -> bool {
        self.image.broker(replica.broker).is_some_and(|broker| broker.rack.as_deref() == Some(rack))
    }

    fn has_node(&self, rack: &str) -> bool {
        self.image.brokers_in(rack).next().is_some()
    }
}

fn rate<'a>(flows: impl IntoIterator<Item = &'a &'a TrafficFlow>) -> f64 {
    flows.into_iter().map(|flow| flow.bytes_per_second as f64).sum()
}

fn crossing(flows: &[&TrafficFlow]) -> f64 {
    rate(flows.iter().filter(|flow| flow.path.crosses_racks() == Some(true)))
}

/// Names the busiest client, and counts the others.
fn clients(flows: &[&TrafficFlow]) -> String {
    let mut rates = BTreeMap::<&str, u64>::new();
    for flow in flows.iter().filter(|flow| flow.bytes_per_second > 0) {
        *rates.entry(flow.path.client_id.as_deref().unwrap_or_default()).or_default() +=
            flow.bytes_per_second;
    }
    let busiest = rates.iter().max_by_key(|(_, rate)| **rate).map_or("", |(id, _)| id);
    match rates.len() {
        0 | 1 => format!("{busiest:?}"),
        count => format!("{busiest:?} and {} more", count - 1),
    }
}
