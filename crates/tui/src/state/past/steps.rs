//! What changed in the cluster, and how it was before each change. To undo all changes from the present back to a
//! moment gives the cluster of that moment.
//!
//! Must never hold more than [`LARGEST`]: the oldest changes go first.

use std::collections::{BTreeMap, HashSet, VecDeque};
use std::mem::size_of;
use std::sync::Arc;

use chronik_admin_types::OperationView;
use chronik_admin_types::v1::{Delta, HealthReport, NodeView, PartitionState, PartitionView, Snapshot};

use super::series::{DAY_MS, DAY_STEP_MS};

/// How many bytes the changes of partitions may take.
const LARGEST: usize = 12 << 20;
/// The estimated size of a topic's name, in bytes.
const NAME: usize = 40;
/// How many changes of everything else are kept.
const MOST: usize = 3_600;

/// What thousands of partitions have in common. Each shape is held in memory only once.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Shape {
    pub(super) state: PartitionState,
    pub(super) leader: Option<i32>,
    pub(super) replicas: Vec<i32>,
    pub(super) isr: Vec<i32>,
    pub(super) adding: Vec<i32>,
    pub(super) removing: Vec<i32>,
}

impl Shape {
    fn of(view: &PartitionView) -> Self {
        Self {
            state: view.state,
            leader: view.leader,
            replicas: view.replicas.clone(),
            isr: view.isr.clone(),
            adding: view.adding.clone(),
            removing: view.removing.clone(),
        }
    }

    /// Gives a partition this shape. Its offsets and sizes of that time are not known.
    pub(super) fn apply(&self, view: &mut PartitionView) {
        view.state = self.state;
        view.leader = self.leader;
        view.replicas.clone_from(&self.replicas);
        view.isr.clone_from(&self.isr);
        view.adding.clone_from(&self.adding);
        view.removing.clone_from(&self.removing);
    }
}

/// A partition, by topic and number.
pub(super) type Name = (Arc<str>, i32);

/// What was before a change of partitions: their shapes, or `None` for partitions that did not exist.
#[derive(Debug, Clone)]
struct Step {
    at_ms: i64,
    before: Vec<(Name, Option<Arc<Shape>>)>,
}

/// What was before each change.
#[derive(Debug, Clone, Default)]
pub(super) struct Steps {
    partitions: VecDeque<Step>,
    shapes: HashSet<Arc<Shape>>,
    bytes: usize,
    /// The time of the last change that was dropped because the buffer was full.
    since_ms: i64,
    /// From this many shapes on, it is worth looking for shapes that nothing uses any more.
    prune_at: usize,
    /// What was true before each change of the rest of the cluster, and until when.
    health: VecDeque<(i64, HealthReport)>,
    nodes: VecDeque<(i64, Vec<NodeView>)>,
    operations: VecDeque<(i64, Vec<OperationView>)>,
    leaders: VecDeque<(i64, Option<i32>)>,
}

impl Steps {
    /// Takes a delta before it is applied to `cluster`.
    pub(super) fn learn(&mut self, cluster: &Snapshot, delta: &Delta) {
        let at_ms = delta.taken_at_ms;
        let mut before = Vec::new();
        for view in &delta.partitions {
            match find(&cluster.partitions, &view.topic, view.partition) {
                Some(known) if same(known, view) => {}
                Some(known) => {
                    let shape = self.shape(known);
                    before.push((name(known), Some(shape)));
                }
                None => before.push((name(view), None)),
            }
        }
        for (topic, partition) in &delta.gone_partitions {
            if let Some(known) = find(&cluster.partitions, topic, *partition) {
                let shape = self.shape(known);
                before.push((name(known), Some(shape)));
            }
        }
        self.keep(Step { at_ms, before });
        if delta.health.as_ref().is_some_and(|health| *health != cluster.health) {
            note(&mut self.health, at_ms, cluster.health.clone());
        }
        if delta.nodes.as_ref().is_some_and(|nodes| !alike(nodes, &cluster.nodes)) {
            note(&mut self.nodes, at_ms, cluster.nodes.clone());
        }
        if delta.operations.as_ref().is_some_and(|operations| *operations != cluster.operations) {
            note(&mut self.operations, at_ms, cluster.operations.clone());
        }
        if delta.leader_id != cluster.leader_id {
            note(&mut self.leaders, at_ms, cluster.leader_id);
        }
    }

    /// Returns the shape of a partition. Each shape is held once, and dropped when nothing uses it any more.
    fn shape(&mut self, view: &PartitionView) -> Arc<Shape> {
        if self.shapes.len() > self.prune_at {
            self.shapes.retain(|shape| Arc::strong_count(shape) > 1);
            self.prune_at = self.shapes.len().max(5_000) * 2;
        }
        let shape = Shape::of(view);
        if let Some(known) = self.shapes.get(&shape) {
            return known.clone();
        }
        let shape = Arc::new(shape);
        self.shapes.insert(shape.clone());
        shape
    }

    fn keep(&mut self, step: Step) {
        if step.before.is_empty() {
            return;
        }
        let at_ms = step.at_ms;
        self.bytes += size(&step);
        self.partitions.push_back(step);
        while self.bytes > LARGEST || self.partitions.front().is_some_and(|step| step.at_ms < at_ms - DAY_MS)
        {
            let Some(oldest) = self.partitions.pop_front() else { break };
            self.bytes -= size(&oldest);
            self.since_ms = oldest.at_ms;
        }
    }

    pub(super) fn since_ms(&self) -> i64 {
        self.since_ms
    }

    /// Returns when something changed for the first time from a moment on.
    pub(super) fn next_after(&self, moment: i64) -> Option<i64> {
        let partitions = self.partitions.get(self.partitions.partition_point(|step| step.at_ms < moment));
        let nodes = self.nodes.get(self.nodes.partition_point(|(at, _)| *at < moment));
        partitions.map(|step| step.at_ms).into_iter().chain(nodes.map(|(at, _)| *at)).min()
    }

    /// Returns how the partitions that changed after a moment were at that moment.
    pub(super) fn partitions_at(&self, moment: i64) -> BTreeMap<(&str, i32), Option<&Arc<Shape>>> {
        let after = self.partitions.iter().rev().take_while(|step| step.at_ms > moment);
        // The oldest of these changes comes last and decides.
        after
            .flat_map(|step| &step.before)
            .map(|((topic, index), shape)| ((&**topic, *index), shape.as_ref()))
            .collect()
    }

    pub(super) fn health_at(&self, moment: i64) -> Option<&HealthReport> {
        at(&self.health, moment)
    }

    pub(super) fn nodes_at(&self, moment: i64) -> Option<&Vec<NodeView>> {
        at(&self.nodes, moment)
    }

    pub(super) fn operations_at(&self, moment: i64) -> Option<&Vec<OperationView>> {
        at(&self.operations, moment)
    }

    /// Returns the leader of the metadata at a moment. `now` is the present leader.
    pub(super) fn leader_at(&self, moment: i64, now: Option<i32>) -> Option<i32> {
        at(&self.leaders, moment).map_or(now, |leader| *leader)
    }
}

fn note<T>(kept: &mut VecDeque<(i64, T)>, until_ms: i64, was: T) {
    kept.push_back((until_ms, was));
    if kept.len() > MOST {
        // The oldest state that began and ended within one step of the day goes first, so that the day stays covered.
        let is_brief = |at: &usize| kept[at - 1].0 / DAY_STEP_MS == kept[*at].0 / DAY_STEP_MS;
        if let Some(at) = (1..kept.len()).find(is_brief) {
            kept.remove(at);
        }
    }
    while kept.len() > MOST || kept.front().is_some_and(|(at, _)| *at < until_ms - DAY_MS) {
        kept.pop_front();
    }
}

/// Returns what was true at a moment, if it has changed since then.
fn at<T>(kept: &VecDeque<(i64, T)>, moment: i64) -> Option<&T> {
    kept.get(kept.partition_point(|(until, _)| *until <= moment)).map(|(_, was)| was)
}

/// Whether two lists of nodes differ in numbers only.
fn alike(a: &[NodeView], b: &[NodeView]) -> bool {
    let shape = |node: &NodeView| (node.node_id, node.alive, node.drained, node.state, node.role);
    a.len() == b.len() && a.iter().zip(b).all(|(a, b)| shape(a) == shape(b))
}

fn same(a: &PartitionView, b: &PartitionView) -> bool {
    a.state == b.state
        && a.leader == b.leader
        && a.isr == b.isr
        && a.replicas == b.replicas
        && a.adding == b.adding
        && a.removing == b.removing
}

fn size(step: &Step) -> usize {
    size_of::<Step>() + step.before.capacity() * (size_of::<(Name, Option<Arc<Shape>>)>() + NAME)
}

pub(super) fn name(view: &PartitionView) -> Name {
    (view.topic.as_str().into(), view.partition)
}

pub(super) fn find<'a>(
    partitions: &'a [Arc<PartitionView>],
    topic: &str,
    index: i32,
) -> Option<&'a Arc<PartitionView>> {
    let at = partitions.binary_search_by(|view| (view.topic.as_str(), view.partition).cmp(&(topic, index)));
    partitions.get(at.ok()?)
}
