//! The messages of a dashboard whose caller is bound to a Kafka principal.
//!
//! All dashboards share one refresh. A bound one checks the ACLs once for each topic that has changed, and copies the
//! JSON of that topic's partitions, which is written once for all of them. After a change of the ACLs it gets its
//! whole state again.

use std::ops::Range;
use std::sync::{Arc, OnceLock};

use axum::body::Bytes;
use chronik_acl::Authorizer;
use chronik_acl::Operation;
use chronik_admin_types::v1::{Delta, GroupSummary, HealthReport, PartitionView, Snapshot};
use chronik_node::base::acl_view::AclView;
use chronik_status::{ClusterSnapshot, views};

use super::stream::message;

use crate::bound::groups;

/// Everything that an unbound dashboard shows, and the snapshot that it was made from.
pub(super) struct State {
    pub shown: Snapshot,
    pub cluster: Arc<ClusterSnapshot>,
}

/// The changes of one refresh.
pub(super) struct Changes {
    delta: Delta,
    topics: OnceLock<Vec<ChangedTopic>>,
}

/// The changed partitions of one topic: their positions in the delta, and their JSON, each after a comma.
struct ChangedTopic(Range<usize>, OnceLock<Vec<u8>>);

impl Changes {
    pub(super) fn new(delta: Delta) -> Self {
        Self { delta, topics: OnceLock::new() }
    }

    /// The JSON of the visible partitions, each after a comma.
    fn partitions(&self, view: &AclView) -> Vec<u8> {
        let topics = self.topics.get_or_init(|| {
            let mut end = 0;
            let positions = by_topic(&self.delta.partitions).map(|partitions| {
                end += partitions.len();
                ChangedTopic(end - partitions.len()..end, OnceLock::new())
            });
            positions.collect()
        });
        let mut visible = Vec::new();
        for ChangedTopic(positions, json) in topics {
            let partitions = &self.delta.partitions[positions.clone()];
            if view.sees_topic(&partitions[0].topic) {
                visible.extend_from_slice(json.get_or_init(|| after_commas(partitions)));
            }
        }
        visible
    }
}

fn by_topic(partitions: &[Arc<PartitionView>]) -> impl Iterator<Item = &[Arc<PartitionView>]> {
    partitions.chunk_by(|a, b| a.topic == b.topic)
}

fn after_commas(partitions: &[Arc<PartitionView>]) -> Vec<u8> {
    let mut json = Vec::new();
    for partition in partitions {
        json.push(b',');
        // This type can always be written as JSON.
        let _ = serde_json::to_writer(&mut json, partition);
    }
    json
}

/// The view of one dashboard, and what it has been sent.
pub(super) struct BoundDashboard {
    view: AclView,
    health: Option<HealthReport>,
    groups: Vec<GroupSummary>,
}

impl BoundDashboard {
    pub(super) fn new(view: AclView) -> Self {
        Self { view, health: None, groups: Vec::new() }
    }

    /// The next message: the visible changes or, without `changes`, the visible state.
    pub(super) fn next(
        &mut self,
        acls: Option<Arc<Authorizer>>,
        state: &State,
        changes: Option<&Changes>,
    ) -> Bytes {
        let has_new_acls = self.view.renew(acls);
        let health = health(&self.view, &state.shown.health, &state.cluster, &state.shown.partitions);
        match changes.filter(|_| !has_new_acls) {
            Some(changes) => self.delta(changes, health),
            None => self.snapshot(&state.shown, health),
        }
    }

    fn snapshot(&mut self, all: &Snapshot, health: HealthReport) -> Bytes {
        let view = &self.view;
        (self.health, self.groups) = (Some(health.clone()), groups::summaries(view, &all.groups));
        let partitions = by_topic(&all.partitions).filter(|it| view.sees_topic(&it[0].topic));
        let sees_operations = view.may_on_cluster(Operation::Describe);
        let visible = Snapshot {
            taken_at_ms: all.taken_at_ms,
            node_id: all.node_id,
            cluster_id: all.cluster_id.clone(),
            leader_id: all.leader_id,
            health,
            nodes: all.nodes.clone(),
            partitions: partitions.flatten().cloned().collect(),
            metadata_raft: all.metadata_raft.clone(),
            groups: self.groups.clone(),
            operations: if sees_operations { all.operations.clone() } else { Vec::new() },
            missing_nodes: all.missing_nodes.clone(),
        };
        message("snapshot", None, &visible)
    }

    fn delta(&mut self, changes: &Changes, health: HealthReport) -> Bytes {
        let (view, all) = (&self.view, &changes.delta);
        let health = Some(health).filter(|new| self.health.as_ref() != Some(new));
        self.health = health.clone().or(self.health.take());
        let groups =
            all.groups.as_ref().map(|it| groups::summaries(view, it)).filter(|new| *new != self.groups);
        if let Some(groups) = &groups {
            self.groups.clone_from(groups);
        }
        let others = Delta {
            taken_at_ms: all.taken_at_ms,
            leader_id: all.leader_id,
            health,
            nodes: all.nodes.clone(),
            partitions: Vec::new(),
            gone_partitions: all
                .gone_partitions
                .iter()
                .filter(|it| view.sees_topic(&it.0))
                .cloned()
                .collect(),
            metadata_raft: all.metadata_raft.clone(),
            groups,
            operations: all.operations.as_ref().filter(|_| view.may_on_cluster(Operation::Describe)).cloned(),
            missing_nodes: all.missing_nodes.clone(),
        };
        // An empty list of partitions is not written, so the field can be appended to the object.
        let others = message("delta", None, &others);
        match (others.strip_suffix(b"}\n\n"), changes.partitions(view).split_first()) {
            (Some(open), Some((_, partitions))) => {
                [open, b",\"partitions\":[", partitions, b"]}\n\n"].concat().into()
            }
            _ => others,
        }
    }
}

/// The part of the cluster's health that the view allows.
pub(super) fn health(
    view: &AclView,
    report: &HealthReport,
    cluster: &ClusterSnapshot,
    partitions: &[impl std::borrow::Borrow<PartitionView>],
) -> HealthReport {
    let (sees_topic, sees_group) = (|it: &str| view.sees_topic(it), |it: &str| view.sees_group(it));
    views::visible_health(report, cluster, partitions, &sees_topic, &sees_group, &|it| {
        view.sees_transaction(it)
    })
}

#[cfg(test)]
mod tests {
    use chronik_status::samples::cluster_snapshot;

    use super::*;
    use crate::bound::testing::view;

    #[test]
    fn a_delta_has_exactly_the_visible_partitions_and_reports_the_health_once() {
        let cluster = cluster_snapshot();
        let sample = views::partitions(&cluster);
        let health = views::health(&cluster, &views::nodes(&cluster), &sample, None);
        let partition = |(topic, partition): (&str, i32)| {
            Arc::new(PartitionView { topic: topic.into(), partition, ..sample[0].clone() })
        };
        let changed = [("a.x", 0), ("a.x", 1), ("a_hidden", 0), ("a.y", 0), ("b", 0)].map(partition);
        let mut all: Delta = serde_json::from_str(r#"{"taken_at_ms": 1}"#).unwrap();
        (all.partitions, all.gone_partitions) = (changed.to_vec(), vec![("a.z".into(), 0), ("b".into(), 1)]);
        let (changes, mut dashboard) = (Changes::new(all), BoundDashboard::new(view()));
        let mut next = || {
            let sent = dashboard.delta(&changes, health.clone());
            serde_json::from_slice::<Delta>(sent.strip_prefix(b"event: delta\ndata: ").unwrap()).unwrap()
        };
        let (first, second) = (next(), next());
        assert_eq!(first.partitions, [0, 1, 3].map(|at| changed[at].clone()));
        assert_eq!(first.gone_partitions, [("a.z".to_owned(), 0)]);
        assert_eq!((first.health.is_some(), second.health.is_some()), (true, false));
    }
}
