//! The measurements of nodes and consumer groups over the last week.

use std::collections::{BTreeMap, HashMap};

use chronik_admin_types::v1::{GroupSummary, NodePast, NodeView};

use super::series::Series;

/// What is measured of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "they are called as in NodeView")]
pub enum Measure {
    /// In percent of all processors that the node may use.
    Cpu,
    Memory,
    DiskFree,
    BytesIn,
    BytesOut,
    ProduceP50,
    ProduceP99,
    CommitP99,
    FsyncP99,
    /// The lag of the node's replicas, in bytes.
    Behind,
}

/// How many consumer groups' lag is remembered. Each takes 24 KiB.
const MOST_GROUPS: usize = 500;
/// How many measures there are.
const MEASURES: usize = Measure::Behind as usize + 1;

/// The measurements.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Numbers {
    nodes: BTreeMap<i32, [Series; MEASURES]>,
    /// The lag of each consumer group, in records.
    groups: HashMap<String, Series>,
}

/// Returns how many processors a node may use; 1 if that is not known.
pub(crate) fn cores(cores: Option<u32>) -> f64 {
    f64::from(cores.unwrap_or(1).max(1))
}

impl Numbers {
    pub(super) fn learn(&mut self, at_ms: i64, nodes: &[NodeView], behind: &BTreeMap<i32, u64>) {
        self.nodes.retain(|id, _| nodes.iter().any(|node| node.node_id == *id));
        for node in nodes {
            let series = self.nodes.entry(node.node_id).or_default();
            let mut push = |measure: Measure, value: Option<f64>| {
                if let Some(value) = value {
                    series[measure as usize].push(at_ms, value);
                }
            };
            let whole = |value: Option<u64>| value.map(|value| value as f64);
            push(Measure::Cpu, node.cpu_percent.map(|percent| percent / cores(node.cores)));
            push(Measure::Memory, whole(node.memory_bytes));
            push(Measure::DiskFree, whole(node.disk_free_bytes));
            push(Measure::BytesIn, node.bytes_in_per_second);
            push(Measure::BytesOut, node.bytes_out_per_second);
            push(Measure::ProduceP50, whole(node.produce_p50_us));
            push(Measure::ProduceP99, whole(node.produce_p99_us));
            push(Measure::CommitP99, whole(node.commit_p99_us));
            push(Measure::FsyncP99, whole(node.fsync_p99_us));
            push(Measure::Behind, whole(Some(behind.get(&node.node_id).copied().unwrap_or(0))));
        }
    }

    pub(super) fn learn_groups(&mut self, at_ms: i64, groups: &[GroupSummary]) {
        self.groups.retain(|name, _| groups.binary_search_by(|group| group.group.as_str().cmp(name)).is_ok());
        for (group, lag) in groups.iter().filter_map(|group| Some((group, group.lag?))) {
            if self.groups.len() >= MOST_GROUPS && !self.groups.contains_key(&group.group) {
                continue;
            }
            if !self.groups.contains_key(&group.group) {
                self.groups.insert(group.group.clone(), Series::default());
            }
            if let Some(series) = self.groups.get_mut(&group.group) {
                series.push(at_ms, lag as f64);
            }
        }
    }

    /// Takes what a node remembers of the time before the dashboard was opened.
    pub(super) fn precede(&mut self, past: &NodePast, of_cores: Option<u32>) {
        let series = self.nodes.entry(past.node_id).or_default();
        let share = |percent: u64| (percent as f64 / cores(of_cores)).round() as u64;
        let of_all: Vec<Option<u64>> = past.cpu_percent.iter().map(|percent| percent.map(share)).collect();
        for (measure, values) in [
            (Measure::Cpu, &of_all),
            (Measure::Memory, &past.memory_bytes),
            (Measure::DiskFree, &past.disk_free_bytes),
            (Measure::BytesIn, &past.bytes_in_per_second),
            (Measure::BytesOut, &past.bytes_out_per_second),
            (Measure::ProduceP50, &past.produce_p50_us),
            (Measure::ProduceP99, &past.produce_p99_us),
            (Measure::CommitP99, &past.commit_p99_us),
            (Measure::FsyncP99, &past.fsync_p99_us),
        ] {
            series[measure as usize].precede(past.until_ms, past.step_ms, values);
        }
    }

    /// Returns what is known of one measure of a node.
    pub fn node(&self, node: i32, measure: Measure) -> Option<&Series> {
        self.nodes.get(&node).map(|series| &series[measure as usize])
    }

    /// Returns the lag of a consumer group, in records.
    pub fn group(&self, group: &str) -> Option<&Series> {
        self.groups.get(group)
    }

    /// Returns the sum over all nodes, for each part of the window. This makes sense for rates.
    pub fn total(&self, measure: Measure, window: (i64, i64), parts: usize) -> Vec<Option<f64>> {
        self.over_nodes(measure, window, parts, |sum, value| sum + value)
    }

    /// Returns the largest value of all nodes, for each part of the window.
    pub fn worst(&self, measure: Measure, window: (i64, i64), parts: usize) -> Vec<Option<f64>> {
        self.over_nodes(measure, window, parts, f64::max)
    }

    fn over_nodes(
        &self,
        measure: Measure,
        window: (i64, i64),
        parts: usize,
        join: impl Fn(f64, f64) -> f64,
    ) -> Vec<Option<f64>> {
        let mut joined = vec![None; parts];
        for series in self.nodes.values() {
            for (place, value) in joined.iter_mut().zip(series[measure as usize].window(window, parts)) {
                *place = match (*place, value) {
                    (Some(had), Some(value)) => Some(join(had, value)),
                    (had, value) => had.or(value),
                };
            }
        }
        joined
    }
}
