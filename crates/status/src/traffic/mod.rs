//! The traffic within and between racks. Each node has [`Meters`], and [`report`] adds up their flows.
//!
//! A byte is counted once: by the node that a client is connected to, or by the node that sends it to another.

mod meters;
mod savings;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use chronik_admin_types::v1::{RackTraffic, TrafficFilter, TrafficFlow, TrafficPath};
use chronik_metadata::MetadataImage;

pub use meters::{Counters, Meters};

const DEFAULT_LIMIT: usize = 1000;

/// Combines the flows of the nodes and of the topic that the filter selects.
pub fn report(image: &MetadataImage, mut flows: Vec<TrafficFlow>, filter: &TrafficFilter) -> RackTraffic {
    if let Some(part) = &filter.client_id {
        flows.retain(|flow| flow.path.client_id.as_ref().is_some_and(|id| id.contains(part)));
    }
    let has_whole_topics = filter.node.is_none() && filter.client_id.is_none();
    let mut savings = if has_whole_topics { savings::find(image, &flows) } else { Vec::new() };
    let pairs = sums(&flows, TrafficPath::pair);
    flows.retain(|flow| flow.path.crosses_racks() == Some(true));
    let mut flows = sums(&flows, TrafficPath::clone);
    let (total, limit) = (flows.len() as u64, filter.limit.unwrap_or(DEFAULT_LIMIT));
    flows.truncate(limit);
    savings.truncate(limit);
    let racks: BTreeSet<_> = image.brokers().values().filter_map(|broker| broker.rack.clone()).collect();
    RackTraffic {
        racks: racks.into_iter().collect(),
        pairs,
        flows,
        total,
        savings,
        missing_nodes: Vec::new(),
    }
}

fn sums(flows: &[TrafficFlow], key: fn(&TrafficPath) -> TrafficPath) -> Vec<TrafficFlow> {
    let mut sums = BTreeMap::<_, (u64, u64)>::new();
    for flow in flows {
        let (bytes, rate) = sums.entry(key(&flow.path)).or_default();
        *bytes = bytes.saturating_add(flow.bytes);
        *rate = rate.saturating_add(flow.bytes_per_second);
    }
    let flow = |(path, (bytes, bytes_per_second))| TrafficFlow { path, bytes, bytes_per_second };
    let mut sums: Vec<_> = sums.into_iter().map(flow).collect();
    sums.sort_by_key(|flow| Reverse((flow.bytes_per_second, flow.bytes)));
    sums
}
