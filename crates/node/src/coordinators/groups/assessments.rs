//! Collects the fetch positions that [`chronik_status::consumers`] needs, and passes its assessments between nodes.
//!
//! A coordinator assesses its groups whenever it refreshes their lags. Other nodes request the results.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::{GroupPartition, partition_named};
use chronik_cluster::now_ms;
use chronik_coordinator::{GroupReport, MemberReport};
use chronik_metadata::{BrokerId, Command, ConsumerEviction, SAFEGUARD_LEVEL};
use chronik_status::StuckGroupReport;
use chronik_status::consumers::{Assessment, Examination, Gravity, Group, Member, Trends};
use chronik_vitals::{ConsumerConnection, ConsumerSelection};
use kafka_protocol::error::ResponseError;

use super::ConsumerGroups;
use super::offsets::stuck_on;
use super::requests::{Assessments, Consumers};
use super::steering::is_paused;
use crate::base::errors::TIMEOUT;

/// How long a coordinator waits for new assessments, before it responds with the previous ones.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(1);
/// The most assessments in a response, apart from those of stuck groups.
const MAX_REPORTED: usize = 1_000;
/// The most evictions that one assessment stores.
const MAX_STORED: usize = 100;

impl ConsumerGroups {
    /// Assesses the groups that this node coordinates.
    pub(super) async fn assess(
        &self,
        reports: &[(GroupReport, Vec<GroupPartition>)],
        trends: &mut Trends,
    ) -> BTreeMap<String, Vec<Assessment>> {
        let consumer_groups = reports.iter().filter(|(report, _)| !report.is_share_group);
        let groups: Vec<_> = consumer_groups.map(|(report, partitions)| group(report, partitions)).collect();
        let (members, image) =
            (self.traffic.consumers(&ConsumerSelection::Members), self.context.metadata.image());
        let examination = Examination::new(&groups, &members, &image, now_ms());
        if image.level() >= SAFEGUARD_LEVEL {
            self.store_evictions(examination.eviction_changes().take(MAX_STORED).collect());
        }
        let (readers, is_complete) = match examination.readers() {
            Some(selection) => self.fetch_positions(selection).await,
            None => (Vec::new(), true),
        };
        let mut by_group = BTreeMap::<_, Vec<_>>::new();
        for assessment in examination.finish(&readers, is_complete, trends) {
            by_group.entry(assessment.group.clone()).or_default().push(assessment);
        }
        by_group
    }

    /// No assessment waits for the metadata. After a failure, the next one finds the same changes.
    fn store_evictions(&self, changes: BTreeMap<String, Option<ConsumerEviction>>) {
        if changes.is_empty() {
            return;
        }
        let metadata = self.context.metadata.clone();
        tokio::spawn(async move {
            if let Err(error) = metadata.propose(Command::RecordEvictions { changes }, TIMEOUT).await {
                tracing::debug!("cannot store the evictions of consumers yet: {error}");
            }
        });
    }

    /// The selected connections of all nodes, and whether every live node has responded.
    pub(super) async fn fetch_positions(
        &self,
        selection: ConsumerSelection,
    ) -> (Vec<ConsumerConnection>, bool) {
        let (replies, missing) = self.query_nodes(self.context.members(), Consumers(selection)).await;
        let mut all = Vec::new();
        for (mut connections, their_ms) in replies.into_values() {
            let ahead_ms = now_ms().saturating_sub(their_ms);
            for connection in &mut connections {
                connection.shift(ahead_ms);
            }
            all.append(&mut connections);
        }
        (all, missing.into_iter().all(|node| !self.context.liveness.is_alive(node)))
    }

    /// The assessments of one group that this node coordinates, or of all.
    pub(super) async fn assessments_here(
        self: &Arc<Self>,
        group: Option<String>,
    ) -> Result<Vec<Assessment>, ResponseError> {
        let lags = self.topic_lags(REFRESH_TIMEOUT).await.ok_or(ResponseError::CoordinatorLoadInProgress)?;
        if let Some(group) = group {
            return Ok(lags.assessments.get(&group).cloned().unwrap_or_default());
        }
        let mut all: Vec<_> = lags.assessments.values().flatten().collect();
        all.sort_by_key(|it| it.gravity);
        all.truncate(all.partition_point(|it| it.gravity == Gravity::Stuck) + MAX_REPORTED);
        Ok(all.into_iter().cloned().collect())
    }

    /// The assessments of these coordinators, and the nodes that have returned none.
    pub async fn assessments(
        &self,
        nodes: Vec<BrokerId>,
        group: Option<&str>,
    ) -> (BTreeMap<BrokerId, Vec<Assessment>>, Vec<BrokerId>) {
        self.query_nodes(nodes, Assessments(group.map(str::to_owned))).await
    }
}

fn group<'a>(report: &'a GroupReport, partitions: &'a [GroupPartition]) -> Group<'a> {
    let member = |MemberReport { member_id, client_id, host, assignment, .. }: &'a MemberReport| Member {
        id: member_id,
        client_id,
        host,
        assignment,
    };
    Group {
        name: &report.group,
        members: report.members.iter().map(member).collect(),
        partitions: unpaused(report, partitions).collect(),
        has_offsets: !partitions.is_empty(),
        is_settled: report.state == "Stable" && !report.is_paused && report.paused.is_empty(),
    }
}

pub(super) fn unpaused<'a>(
    report: &'a GroupReport,
    partitions: &'a [GroupPartition],
) -> impl Iterator<Item = &'a GroupPartition> {
    partitions.iter().filter(|it| !is_paused(report, &it.topic, it.partition))
}

/// Finds the partition on which a consumer of the group is stuck, or else one that waits without a consumer.
/// The assessments may be a few seconds older than the offsets.
pub(super) fn find_stuck(
    report: &GroupReport,
    partitions: &[GroupPartition],
    assessments: &[Assessment],
    now_ms: i64,
) -> Option<StuckGroupReport> {
    let stuck = assessments.iter().filter(|it| it.gravity == Gravity::Stuck && it.group == report.group);
    let stuck: Vec<_> = stuck.filter_map(|it| partition_named(&it.partition)).collect();
    let awaits_assignment =
        !report.members.is_empty() && report.members.iter().all(|it| it.assignment.is_empty());
    [true, false].into_iter().find_map(|has_consumer| {
        let is_candidate = |it: &&GroupPartition| {
            if has_consumer {
                stuck.contains(&(&it.topic, it.partition))
            } else {
                it.member_id.is_none() && !awaits_assignment
            }
        };
        let partition = stuck_on(unpaused(report, partitions).filter(is_candidate), now_ms)?;
        Some(StuckGroupReport { group: report.group.clone(), partition, has_consumer })
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn an_abandoned_topic_neither_counts_as_a_stuck_consumer_nor_hides_one() {
        let report =
            GroupReport { group: "billing".into(), state: "Stable".into(), ..GroupReport::default() };
        let partitions = [("old", 0, None), ("orders", 30_000, Some("member"))].map(|(topic, unread_ms, member)| {
            let times = json!({
                "topic": topic, "partition": 0, "committed": 0, "first_unread_ms": unread_ms, "committed_since_ms": 0,
                "member_id": member,
            });
            from_value::<GroupPartition>(times).unwrap()
        });
        let stuck = |gravity, now_ms| {
            let assessment = json!({
                "group": "billing", "partition": "orders-0", "clients": [], "gravity": gravity, "diagnosis": {},
            });
            let found = find_stuck(&report, &partitions, &[from_value(assessment).unwrap()], now_ms);
            found.map(|stuck| (stuck.partition, stuck.has_consumer))
        };
        assert_eq!(stuck(Gravity::Stuck, 59_000), None);
        assert_eq!(stuck(Gravity::Stuck, 60_000), Some(("old-0".into(), false)));
        assert_eq!(stuck(Gravity::Stuck, 90_000), Some(("orders-0".into(), true)));
        assert_eq!(stuck(Gravity::Observation, 90_000), Some(("old-0".into(), false)));
    }
}
