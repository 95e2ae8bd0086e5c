//! Renders replica lag.

use chronik_admin_types::v1::{Follower, PartitionView};
use chronik_util::screen::{line, paragraph};
use chronik_util::units::{bytes, duration, entries};

use std::cmp::Reverse;

/// How many replicas are listed at most.
const SHOWN: usize = 20;

/// Renders a line for each replica that is out of sync, as far as its leader knows what the replica lacks; the furthest
/// behind comes first.
pub fn render_lag(partitions: &[PartitionView]) -> String {
    let mut lagging: Vec<_> = partitions.iter().flat_map(lagging).collect();
    lagging.sort_by_key(|(_, follower)| Reverse(follower.trails_by_bytes));
    let omitted = lagging.len().saturating_sub(SHOWN);
    let mut out = String::new();
    if !lagging.is_empty() {
        paragraph(&mut out, format_args!("Replication Lag:"));
    }
    for (PartitionView { topic, partition, replicas, isr, max_lag_ms, .. }, follower) in
        lagging.into_iter().take(SHOWN)
    {
        let (node, lag) = (follower.node_id, entries(follower.trails_by));
        // With several, the partition only tells for how long the worst has been behind.
        let is_alone = replicas.iter().filter(|node| !isr.contains(node)).count() == 1;
        let since = max_lag_ms.filter(|_| is_alone);
        let since = since.map_or_else(String::new, |ms| format!(", for {}", duration(ms / 1000)));
        let size = bytes(follower.trails_by_bytes);
        line(&mut out, format_args!("  {topic}-{partition}: node {node} is behind by {lag}, {size}{since}"));
    }
    if omitted > 0 {
        line(&mut out, format_args!("  and {omitted} more"));
    }
    out
}

fn lagging(partition: &PartitionView) -> impl Iterator<Item = (&PartitionView, &Follower)> {
    let followers = partition.raft.iter().flat_map(|raft| &raft.followers);
    let is_missed = |node| partition.replicas.contains(node) && !partition.isr.contains(node);
    let lagging = followers.filter(move |f| is_missed(&f.node_id) && f.is_known() && f.trails_by > 0);
    lagging.map(move |follower| (partition, follower))
}
