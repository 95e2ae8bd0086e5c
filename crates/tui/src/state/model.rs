//! The cluster as described by the last snapshot and the deltas after it, and everything that is derived from that.
//!
//! Derived data is computed once everything that arrived together has been applied, and never while drawing.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use chronik_admin_types::Role;
use chronik_admin_types::v1::{
    Delta, FaultTolerance, PartitionState, PartitionView, RaftView, Scrubbed, Snapshot, ToleranceBuilder,
};

use super::marks::Map;
use super::past::BEHIND_BYTES;

/// The cluster.
#[derive(Debug, Clone, Default)]
pub struct Model {
    /// The cluster as the server describes it; absent before the first snapshot.
    pub cluster: Option<Snapshot>,
    /// The topics, by name.
    pub topics: Vec<Topic>,
    /// Indexes of the partitions whose Raft group is known.
    pub raft: Vec<usize>,
    /// What the map of all partitions shows.
    pub map: Map,
    /// The replica lag of each node.
    pub behind: BTreeMap<i32, Behind>,
    /// How many nodes and racks the cluster can lose.
    pub tolerance: FaultTolerance,
    /// The highest follower lag, in entries.
    raft_worst: u64,
    /// How many partitions are in each state, in the order of [`PartitionState`].
    counts: [u64; 5],
    scrubbed: Scrubbed,
}

/// The lag of the replicas on a node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Behind {
    /// How many of them are behind.
    pub replicas: u64,
    /// Their total lag in bytes.
    pub bytes: u64,
    /// The index of the partition with the highest lag, and that lag in bytes.
    pub worst: (usize, u64),
}

/// A topic, summed up over its partitions.
#[derive(Debug, Clone, PartialEq)]
pub struct Topic {
    /// Its name.
    pub name: String,
    /// The worst state of its partitions.
    pub state: PartitionState,
    /// How many partitions it has.
    pub partitions: u64,
    /// Those that are neither healthy nor moving.
    pub unhealthy: u64,
    /// Bytes of its record batches, as far as they are known.
    pub bytes: Option<u64>,
    /// Bytes appended per second, as far as they are known.
    pub bytes_per_second: Option<f64>,
}

/// Whether a topic is one that the cluster keeps for itself, such as `__consumer_offsets`.
pub fn is_internal(topic: &str) -> bool {
    topic.starts_with("__")
}

impl Topic {
    fn of(first: &PartitionView) -> Self {
        let mut topic = Self {
            name: first.topic.clone(),
            state: first.state,
            partitions: 0,
            unhealthy: 0,
            bytes: None,
            bytes_per_second: None,
        };
        topic.add(first);
        topic
    }

    fn add(&mut self, partition: &PartitionView) {
        self.state = self.state.max(partition.state);
        self.partitions += 1;
        self.unhealthy += u64::from(partition.state > PartitionState::Moving);
        self.bytes = self.bytes.into_iter().chain(partition.bytes).reduce(u64::saturating_add);
        self.bytes_per_second =
            self.bytes_per_second.into_iter().chain(partition.bytes_per_second).reduce(|a, b| a + b);
    }
}

impl Model {
    /// Replaces everything that was known by a snapshot, which has to be sorted by [`sort`]. Call [`Self::derive`]
    /// afterwards.
    pub fn replace(&mut self, snapshot: Snapshot) {
        self.cluster = Some(snapshot);
        self.sum_up();
    }

    /// Applies a delta. Call [`Self::derive`] afterwards. Before the first snapshot a delta changes nothing.
    pub fn apply(&mut self, delta: Delta) {
        let Some(cluster) = &mut self.cluster else { return };
        cluster.taken_at_ms = delta.taken_at_ms;
        cluster.leader_id = delta.leader_id;
        cluster.missing_nodes = delta.missing_nodes;
        set(&mut cluster.health, delta.health);
        set(&mut cluster.nodes, delta.nodes);
        set(&mut cluster.groups, delta.groups);
        set(&mut cluster.operations, delta.operations);
        if delta.metadata_raft.is_some() {
            cluster.metadata_raft = delta.metadata_raft;
        }
        update(&mut cluster.partitions, delta.partitions, &delta.gone_partitions);
        self.sum_up();
    }

    /// Computes what has to be known at every moment, even at those that are passed over on the way to another one.
    fn sum_up(&mut self) {
        self.behind.clear();
        self.raft_worst = 0;
        for (index, partition) in self.cluster.iter().flat_map(|cluster| &cluster.partitions).enumerate() {
            let followers = partition.raft.iter().flat_map(|group| &group.followers);
            for follower in followers.filter(|follower| follower.is_known()) {
                let bytes = follower.trails_by_bytes;
                self.raft_worst = self.raft_worst.max(follower.trails_by);
                if bytes >= BEHIND_BYTES {
                    let behind = self.behind.entry(follower.node_id).or_default();
                    behind.replicas += 1;
                    behind.bytes = behind.bytes.saturating_add(bytes);
                    if bytes > behind.worst.1 {
                        behind.worst = (index, bytes);
                    }
                }
            }
        }
    }

    /// The partitions, by topic and number.
    pub fn partitions(&self) -> &[Arc<PartitionView>] {
        self.cluster.as_ref().map_or(&[], |cluster| &cluster.partitions)
    }

    /// Returns a partition, if it exists.
    pub fn partition(&self, topic: &str, partition: i32) -> Option<&PartitionView> {
        let list = self.partitions();
        let at = list.binary_search_by(|other| key(other).cmp(&(topic, partition)));
        at.ok().map(|index| &*list[index])
    }

    /// The indexes of a topic's partitions.
    pub fn partitions_of(&self, topic: &str) -> Range<usize> {
        let list = self.partitions();
        let until =
            |is_before: fn(&str, &str) -> bool| list.partition_point(|view| is_before(&view.topic, topic));
        until(|name, topic| name < topic)..until(|name, topic| name <= topic)
    }

    /// Returns a Raft group by its place on the screen: that of the metadata comes first, then those of `raft`.
    pub fn raft_group(&self, index: usize) -> Option<&RaftView> {
        let metadata = self.cluster.as_ref().and_then(|cluster| cluster.metadata_raft.as_ref());
        match (metadata, index) {
            (Some(metadata), 0) => Some(metadata),
            (Some(_), index) => self.partition_raft(index - 1),
            (None, index) => self.partition_raft(index),
        }
    }

    /// Returns the age of the group's snapshot, in seconds, if the group has one.
    pub fn snapshot_age(&self, group: &RaftView) -> Option<u64> {
        let age_ms = self.cluster.as_ref()?.taken_at_ms.saturating_sub(group.snapshot_at_ms?);
        // The clocks of two nodes differ a little.
        Some(u64::try_from(age_ms).unwrap_or(0) / 1000)
    }

    /// How many Raft groups are known.
    pub fn raft_groups(&self) -> usize {
        let metadata = self.cluster.as_ref().is_some_and(|cluster| cluster.metadata_raft.is_some());
        self.raft.len() + usize::from(metadata)
    }

    /// The highest follower lag, in entries.
    pub fn raft_worst(&self) -> u64 {
        self.raft_worst
    }

    fn partition_raft(&self, index: usize) -> Option<&RaftView> {
        self.partitions().get(*self.raft.get(index)?)?.raft.as_ref()
    }

    /// Returns how many partitions are in this state.
    pub fn count(&self, state: PartitionState) -> u64 {
        self.counts[state as usize]
    }

    /// How far the partitions have been scrubbed.
    pub fn scrubbed(&self) -> Scrubbed {
        self.scrubbed
    }

    /// Computes the derived data. This is needed after one or several snapshots and deltas were applied.
    pub fn derive(&mut self) {
        let Some(cluster) = &self.cluster else { return };
        self.map = Map::of(&cluster.nodes, &cluster.partitions);
        self.tolerance = tolerance(cluster);
        self.counts = [0; 5];
        self.scrubbed = Scrubbed::of(cluster.partitions.iter().map(|partition| &**partition));
        let mut raft = Vec::new();
        let mut topics: Vec<Topic> = Vec::new();
        for (index, partition) in cluster.partitions.iter().enumerate() {
            self.counts[partition.state as usize] += 1;
            if partition.raft.is_some() {
                raft.push(index);
            }
            // A topic's partitions are next to each other.
            match topics.last_mut().filter(|topic| topic.name == partition.topic) {
                Some(topic) => topic.add(partition),
                None => topics.push(Topic::of(partition)),
            }
        }
        self.topics = topics;
        self.raft = raft;
    }
}

/// Derives the fault tolerance from the views, so that recordings and past moments have it too.
fn tolerance(cluster: &Snapshot) -> FaultTolerance {
    if cluster.leader_id.is_none() {
        return FaultTolerance::default();
    }
    let members = || cluster.nodes.iter().filter(|node| node.role.is_some());
    let voters = || members().filter(|node| node.role != Some(Role::Learner));
    // The leader also knows the voters that have never registered.
    let followers = cluster.metadata_raft.iter().flat_map(|group| &group.followers);
    let voter_count = voters().count().max(1 + followers.filter(|follower| follower.votes).count());
    let mut working: Vec<i32> = voters().filter(|node| node.alive).map(|node| node.node_id).collect();
    working.retain(|node| !lags(cluster.metadata_raft.as_ref(), *node));
    let racks = members().map(|node| (node.node_id, node.rack.as_deref())).collect();
    let mut builder = ToleranceBuilder::new(racks, voter_count, &working);
    let down: Vec<i32> = members().filter(|node| !node.alive).map(|node| node.node_id).collect();
    for partition in &cluster.partitions {
        working.clone_from(&partition.isr);
        working.retain(|node| !down.contains(node) && !lags(partition.raft.as_ref(), *node));
        builder.add_partition(&partition.topic, partition.replicas.len(), partition.min_isr, &working);
    }
    builder.build()
}

/// Whether the group's leader reports that its voter on the node lags.
fn lags(group: Option<&RaftView>, node: i32) -> bool {
    let mut followers = group.into_iter().flat_map(|group| &group.followers);
    followers.any(|it| it.node_id == node && it.votes && it.trails_by_bytes > FaultTolerance::MAX_LAG_BYTES)
}

/// Sorts the partitions of a snapshot by topic and number, as the searches in this model need them.
pub fn sort(snapshot: &mut Snapshot) {
    snapshot.partitions.sort_by(|a, b| key(a).cmp(&key(b)));
}

fn key(partition: &PartitionView) -> (&str, i32) {
    (&partition.topic, partition.partition)
}

fn set<T>(place: &mut T, value: Option<T>) {
    if let Some(value) = value {
        *place = value;
    }
}

/// Applies changes to a sorted list, which stays sorted. New partitions usually come many at a time, so they are sorted
/// in once.
fn update(list: &mut Vec<Arc<PartitionView>>, changed: Vec<Arc<PartitionView>>, gone: &[(String, i32)]) {
    if !gone.is_empty() {
        let gone: std::collections::HashSet<(&str, i32)> =
            gone.iter().map(|(topic, partition)| (topic.as_str(), *partition)).collect();
        list.retain(|partition| !gone.contains(&key(partition)));
    }
    let known = list.len();
    // The changes are sorted as well: where many partitions have changed, the next one is right after the last.
    let mut next = 0;
    for partition in changed {
        let at = match list[..known].get(next) {
            Some(other) if key(other) == key(&partition) => Ok(next),
            _ => list[..known].binary_search_by(|other| key(other).cmp(&key(&partition))),
        };
        match at {
            Ok(index) => {
                list[index] = partition;
                next = index + 1;
            }
            Err(_) => list.push(partition),
        }
    }
    if list.len() > known {
        list.sort_by(|a, b| key(a).cmp(&key(b)));
    }
}
