//! The last week: measurements, conditions, and what undoes each change, so that the dashboard can go back to any
//! moment of it.
//!
//! Its size is bounded to about 40 MiB, the measurements included. The oldest data goes first.

pub mod numbers;
mod rewind;
mod samples;
pub mod series;
mod steps;

use std::collections::BTreeMap;

use chronik_admin_types::v1::{self, Delta, NodeView, Snapshot, Verdict};

pub use numbers::{Measure, Numbers};
use samples::Samples;
pub use series::{DAY_MS, HOUR_MS, Series, WEEK_MS};
use steps::Steps;

use crate::draw::hour::Condition;

/// The longest time between two updates from a large cluster, in milliseconds.
const LOOK_MS: i64 = 6_000;
/// A follower that lags by at least this many bytes counts as behind.
pub const BEHIND_BYTES: u64 = 64 << 10;

/// The last week.
#[derive(Debug, Clone, Default)]
pub struct Past {
    /// The measurements of nodes and groups.
    pub numbers: Numbers,
    /// When the condition of the cluster changed, and to what; oldest first.
    conditions: Vec<(i64, Condition)>,
    samples: Samples,
    steps: Steps,
    /// When the first snapshot was taken. What was before it is known from events only.
    first_ms: Option<i64>,
}

impl Past {
    /// Takes a snapshot. `known` is the one that it replaces, if there is one.
    pub(super) fn learn_snapshot(&mut self, known: Option<&Snapshot>, snapshot: &Snapshot) {
        match known {
            Some(known) => self.steps.learn(known, &difference(known, snapshot)),
            None => self.first_ms = Some(snapshot.taken_at_ms),
        }
    }

    /// Takes a delta before it is applied to `cluster`.
    pub(super) fn learn_delta(&mut self, cluster: &Snapshot, delta: &Delta) {
        self.steps.learn(cluster, delta);
    }

    /// Records the cluster's current numbers. `behind` has each node's replica lag in bytes.
    pub(super) fn learn_numbers(&mut self, cluster: &Snapshot, behind: &BTreeMap<i32, u64>) {
        let at_ms = cluster.taken_at_ms;
        self.numbers.learn(at_ms, &cluster.nodes, behind);
        self.numbers.learn_groups(at_ms, &cluster.groups);
        self.samples.learn(at_ms, &cluster.partitions);
        let is_behind = behind.values().any(|bytes| *bytes >= BEHIND_BYTES);
        let condition = match cluster.health.verdict {
            Verdict::Healthy if is_behind => Condition::Behind,
            verdict => verdict.into(),
        };
        self.note(at_ms, condition);
    }

    /// Takes what the nodes remember of the time before the dashboard was opened.
    pub(super) fn learn_before(&mut self, past: &v1::Past, nodes: &[NodeView]) {
        for node in &past.nodes {
            let cores =
                nodes.iter().find(|other| other.node_id == node.node_id).and_then(|other| other.cores);
            self.numbers.precede(node, cores);
        }
        let first = self.conditions.first().map_or(i64::MAX, |(at, _)| *at);
        let changes = past.verdicts.iter().flat_map(|from| {
            [Some((from.at_ms, from.verdict.into())), from.until_ms.map(|at_ms| (at_ms, Condition::Unknown))]
        });
        self.conditions.splice(0..0, changes.flatten().filter(|(at_ms, _)| *at_ms < first));
    }

    fn note(&mut self, at_ms: i64, condition: Condition) {
        if self.conditions.last().is_none_or(|(_, last)| *last != condition) {
            self.conditions.push((at_ms, condition));
            let old = self.conditions.partition_point(|(at, _)| *at < at_ms - WEEK_MS);
            // The last of the old ones was in force until the first one that is kept.
            self.conditions.drain(..old.saturating_sub(1));
        }
    }

    /// Notes that the connection was lost: from then on the cluster's condition is unknown.
    pub(super) fn lose(&mut self, at_ms: i64) {
        self.note(at_ms, Condition::Unknown);
    }

    /// Returns when the condition of the cluster changed, and to what; oldest first.
    pub fn conditions(&self) -> &[(i64, Condition)] {
        &self.conditions
    }

    /// Whether a moment is before the dashboard's first snapshot.
    pub fn is_before_start(&self, moment: i64) -> bool {
        self.first_ms.is_some_and(|first| moment < first)
    }

    /// Returns the condition of the cluster at a moment.
    pub fn condition(&self, moment: i64) -> Condition {
        let next = self.conditions.partition_point(|(at, _)| *at <= moment);
        next.checked_sub(1).map_or(Condition::Unknown, |index| self.conditions[index].1)
    }

    /// Returns the moment from which on changes are known. For older ones there was no room.
    pub(super) fn since_ms(&self) -> i64 {
        self.steps.since_ms()
    }

    /// Returns when the dashboard received the changes up to a moment: the cluster sends updates every few
    /// seconds.
    pub(super) fn received_at(&self, moment: i64) -> i64 {
        self.steps.next_after(moment).filter(|at| at - moment <= LOOK_MS).unwrap_or(moment)
    }

    /// Returns by how many bytes the worst follower of a partition was behind, and when.
    pub fn behind<'a>(
        &'a self,
        window: (i64, i64),
        topic: &'a str,
        partition: i32,
    ) -> impl Iterator<Item = (i64, f64)> + 'a {
        self.samples.behind(window, topic, partition)
    }
}

/// Returns what a snapshot changes in what was known, in the form of a delta.
fn difference(known: &Snapshot, snapshot: &Snapshot) -> Delta {
    let is_there = |topic: &str, index| steps::find(&snapshot.partitions, topic, index).is_some();
    let gone = known.partitions.iter().filter(|view| !is_there(&view.topic, view.partition));
    Delta {
        taken_at_ms: snapshot.taken_at_ms,
        leader_id: snapshot.leader_id,
        health: Some(snapshot.health.clone()),
        nodes: Some(snapshot.nodes.clone()),
        gone_partitions: gone.map(|view| (view.topic.clone(), view.partition)).collect(),
        partitions: snapshot.partitions.clone(),
        metadata_raft: None,
        groups: None,
        operations: Some(snapshot.operations.clone()),
        missing_nodes: Vec::new(),
    }
}
