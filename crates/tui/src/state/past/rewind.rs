//! Computes the cluster as it was at a moment of the last week: the cluster as it is, with everything undone that came
//! after.
//!
//! What changed while the dashboard was open is known exactly. Earlier changes are undone according to the cluster's
//! events. Offsets and sizes of that time are not known, and therefore absent.

use std::collections::HashMap;
use std::sync::Arc;

use chronik_admin_types::OperationView;
use chronik_admin_types::v1::{
    Event, EventKind, GroupSummary, HealthReport, NodeView, Object, PartitionState, PartitionView, Snapshot,
    Verdict, numbers as indexes,
};

use super::numbers::cores;
use super::{Measure, Past};
use crate::draw::hour::Condition;
use crate::state::journal::Journal;

impl Past {
    /// Returns the cluster as it was at a moment.
    pub(in crate::state) fn rewind(&self, now: &Snapshot, journal: &Journal, moment: i64) -> Snapshot {
        let is_before = self.is_before_start(moment);
        // Only events from before the first snapshot are undone: the dashboard has seen all later changes itself.
        let first = self.first_ms.unwrap_or(i64::MAX);
        let undone = journal.events.iter().filter(|event| (moment + 1..=first).contains(&event.at_ms));
        let undone: Vec<&Event> = if is_before { undone.collect() } else { Vec::new() };
        let mut partitions = self.partitions(now, moment);
        undo_partitions(&mut partitions, &undone);
        restore_isrs(&mut partitions, journal, moment);
        if is_before && self.condition(moment) == Condition::Healthy {
            partitions.iter_mut().for_each(make_healthy);
        }
        let partitions: Vec<_> = partitions.into_iter().map(Arc::new).collect();
        let mut nodes = self.steps.nodes_at(moment).unwrap_or(&now.nodes).clone();
        undo_nodes(&mut nodes, &undone);
        for node in &mut nodes {
            self.measure(node, &partitions, moment);
        }
        Snapshot {
            taken_at_ms: moment,
            leader_id: self.steps.leader_at(moment, now.leader_id),
            health: if is_before { self.verdict_at(now, moment) } else { self.health_at(now, moment) },
            nodes,
            partitions,
            metadata_raft: None,
            groups: now.groups.iter().map(|group| self.group_at(group, moment)).collect(),
            operations: self.operations_at(now, moment),
            missing_nodes: Vec::new(),
            node_id: now.node_id,
            cluster_id: now.cluster_id.clone(),
        }
    }

    fn partitions(&self, now: &Snapshot, moment: i64) -> Vec<PartitionView> {
        let mut changed = self.steps.partitions_at(moment);
        let mut partitions = Vec::with_capacity(now.partitions.len());
        for view in &now.partitions {
            let mut then = self.bare(view, moment);
            match changed.remove(&(view.topic.as_str(), view.partition)) {
                Some(None) => continue,
                Some(Some(shape)) => shape.apply(&mut then),
                None => {}
            }
            partitions.push(then);
        }
        // Partitions that have been deleted since then.
        for ((topic, partition), shape) in changed {
            if let Some(shape) = shape {
                let mut then = self.bare(&nothing(topic, partition), moment);
                shape.apply(&mut then);
                partitions.push(then);
            }
        }
        partitions
    }

    /// Returns a partition with what was measured of it at a moment.
    fn bare(&self, view: &PartitionView, moment: i64) -> PartitionView {
        let measured = self.samples.at(moment, &view.topic, view.partition);
        PartitionView {
            bytes_per_second: measured.map(|(load, _)| load),
            max_lag_bytes: measured.map(|(_, behind)| behind),
            min_isr: view.min_isr,
            replicas: view.replicas.clone(),
            isr: view.isr.clone(),
            adding: view.adding.clone(),
            removing: view.removing.clone(),
            leader: view.leader,
            state: view.state,
            ..nothing(&view.topic, view.partition)
        }
    }

    fn measure(&self, node: &mut NodeView, partitions: &[Arc<PartitionView>], moment: i64) {
        let id = node.node_id;
        let held = || partitions.iter().filter(move |view| view.replicas.contains(&id));
        node.leaders = partitions.iter().filter(|view| view.leader == Some(id)).count() as u64;
        node.replicas = held().count() as u64;
        node.preferred = held().filter(|view| view.replicas.first() == Some(&id)).count() as u64;
        node.out_of_sync = held().filter(|view| !view.isr.contains(&id)).count() as u64;
        let at = |measure| self.numbers.node(id, measure).and_then(|series| series.at(moment));
        let whole = |measure| at(measure).map(|value| value as u64);
        node.cpu_percent = at(Measure::Cpu).map(|share| share * cores(node.cores));
        node.bytes_in_per_second = at(Measure::BytesIn);
        node.bytes_out_per_second = at(Measure::BytesOut);
        node.memory_bytes = whole(Measure::Memory);
        node.disk_free_bytes = whole(Measure::DiskFree);
        node.produce_p50_us = whole(Measure::ProduceP50);
        node.produce_p99_us = whole(Measure::ProduceP99);
        node.commit_p99_us = whole(Measure::CommitP99);
        node.fsync_p99_us = whole(Measure::FsyncP99);
        node.disk_full_in_seconds = None;
        (node.uptime_seconds, node.records_in_per_second, node.log_bytes, node.wal_bytes) =
            (None, None, None, None);
    }

    fn operations_at(&self, now: &Snapshot, moment: i64) -> Vec<OperationView> {
        let known = self.steps.operations_at(moment).unwrap_or(&now.operations).iter();
        known.filter(|operation| operation.started_at_ms <= moment).cloned().collect()
    }

    /// Returns a group with its lag at a moment. The state that it was in is not remembered.
    fn group_at(&self, group: &GroupSummary, moment: i64) -> GroupSummary {
        let lag = self.numbers.group(&group.group).and_then(|series| series.at(moment));
        GroupSummary {
            state: "-".into(),
            lag: lag.map(|lag| lag as i64),
            max_lag: None,
            first_unread_ms: None,
            stuck_on: None,
            ..group.clone()
        }
    }

    fn health_at(&self, now: &Snapshot, moment: i64) -> HealthReport {
        self.steps.health_at(moment).unwrap_or(&now.health).clone()
    }

    /// Returns the verdict at a moment. The nodes have the findings from before the dashboard was opened.
    fn verdict_at(&self, now: &Snapshot, moment: i64) -> HealthReport {
        let next = self.conditions.partition_point(|(at, _)| *at <= moment);
        let from = next.checked_sub(1).map(|index| self.conditions[index]);
        let verdict = match from.map(|(_, condition)| condition) {
            Some(Condition::Critical) => Verdict::Critical,
            Some(Condition::Degraded) => Verdict::Degraded,
            _ => Verdict::Healthy,
        };
        HealthReport {
            verdict,
            since_ms: from.map(|(at, _)| at),
            node_id: now.node_id,
            findings: Vec::new(),
            scrubbed: None,
        }
    }
}

/// Undoes what events say about leaders and replicas in sync. The newest event comes first.
fn undo_partitions(partitions: &mut Vec<PartitionView>, events: &[&Event]) {
    let created: Vec<String> = events
        .iter()
        .filter(|event| event.kind == EventKind::TopicCreated)
        .map(|event| event.object.name())
        .collect();
    partitions.retain(|view| !created.contains(&view.topic));
    if events.iter().all(|event| event.changes.is_empty()) {
        return;
    }
    let places: HashMap<(String, i32), usize> =
        partitions.iter().enumerate().map(|(at, view)| ((view.topic.clone(), view.partition), at)).collect();
    for event in events {
        let is_leader = matches!(event.kind, EventKind::LeaderChanged | EventKind::LeaderLost);
        for change in &event.changes {
            let touched = change.partitions.iter().flat_map(|(topic, ranges)| {
                indexes(ranges).filter_map(|index| places.get(&(topic.clone(), index)))
            });
            for &at in touched {
                let view = &mut partitions[at];
                if is_leader {
                    view.leader = change.leader_before;
                } else {
                    view.isr.clone_from(&change.isr_before);
                }
                view.state = state(view);
            }
        }
    }
}

fn undo_nodes(nodes: &mut [NodeView], events: &[&Event]) {
    for event in events {
        let was_alive = match event.kind {
            EventKind::NodeDown => true,
            EventKind::NodeUp => false,
            _ => continue,
        };
        let lost = nodes.iter_mut().find(|node| event.object == Object::Node(node.node_id));
        if let Some(node) = lost {
            node.alive = was_alive;
        }
    }
}

/// Corrects a partition at a moment with a healthy verdict. Events that would undo a later outage can be missing.
fn make_healthy(view: &mut PartitionView) {
    view.isr.clone_from(&view.replicas);
    view.leader = view.leader.or(view.replicas.first().copied());
    view.state = state(view);
}

/// A partition that is leaderless now has no ISR from which changes could be undone. It had that of its last earlier change,
/// or else all its replicas.
fn restore_isrs(partitions: &mut [PartitionView], journal: &Journal, moment: i64) {
    let lacks_isr = |view: &&mut PartitionView| view.leader.is_some() && view.isr.is_empty();
    let mut lacking: HashMap<(String, i32), &mut PartitionView> = partitions
        .iter_mut()
        .filter(lacks_isr)
        .map(|view| ((view.topic.clone(), view.partition), view))
        .collect();
    let set = |view: &mut PartitionView, isr: Vec<i32>| {
        view.isr = isr;
        view.state = state(view);
    };
    let earlier =
        journal.events.iter().filter(|event| event.at_ms <= moment).flat_map(|event| &event.changes);
    for change in earlier.filter(|change| !change.isr.is_empty()) {
        if lacking.is_empty() {
            return;
        }
        for (topic, ranges) in &change.partitions {
            for view in indexes(ranges).filter_map(|index| lacking.remove(&(topic.clone(), index))) {
                set(view, change.isr.clone());
            }
        }
    }
    for view in lacking.into_values() {
        set(view, view.replicas.clone());
    }
}

/// Returns the worst state that is true of a partition, by the same rules as the server.
fn state(view: &PartitionView) -> PartitionState {
    let in_sync = view.isr.len();
    match () {
        () if view.leader.is_none() => PartitionState::Leaderless,
        () if in_sync < (view.min_isr.max(0) as usize).min(view.replicas.len()) => {
            PartitionState::UnderMinIsr
        }
        () if view.replicas.iter().any(|id| !view.isr.contains(id)) => PartitionState::UnderReplicated,
        () if !view.adding.is_empty() => PartitionState::Moving,
        () => PartitionState::Healthy,
    }
}

fn nothing(topic: &str, partition: i32) -> PartitionView {
    PartitionView {
        topic: topic.to_owned(),
        partition,
        state: PartitionState::Healthy,
        leader: None,
        leader_epoch: None,
        replicas: Vec::new(),
        isr: Vec::new(),
        adding: Vec::new(),
        removing: Vec::new(),
        min_isr: 1,
        high_watermark: None,
        log_start_offset: None,
        bytes: None,
        records_per_second: None,
        bytes_per_second: None,
        max_lag_bytes: None,
        max_lag_ms: None,
        recovered: None,
        scrubbed_at_ms: None,
        difference: None,
        uncompacted_bytes: None,
        raft: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partition_that_has_lost_its_leader_since_had_its_last_known_isr() {
        let led = |index| PartitionView {
            leader: Some(1),
            replicas: vec![1, 2],
            min_isr: 1,
            ..nothing("a", index)
        };
        let shrank = serde_json::json!({ "id": "1", "at_ms": 5, "kind": "isr_shrank", "object": "a-1", "message": "",
            "changes": [{ "partitions": { "a": "1" }, "isr_before": [1, 2], "isr": [1] }] });
        let (mut partitions, mut journal) = ([led(0), led(1)], Journal::default());
        journal.events.push_back(serde_json::from_value(shrank).unwrap());
        restore_isrs(&mut partitions, &journal, 10);
        assert_eq!(partitions.map(|it| it.state), [PartitionState::Healthy, PartitionState::UnderReplicated]);
    }
}
