//! The cluster snapshot: everything that a node knows about the cluster at one moment.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use chronik_config::HealthLimits;

use super::merged::{MergedReport, NodeReports};
use super::messages::RaftGroupReport;
use super::rates::Rates;
use chronik_metadata::{BrokerId, GroupId, MetadataImage, TopicDefaults};
use chronik_raft::liveness::{Condition, Leadership, WalFault};

/// The cluster as one node sees it.
#[derive(Clone)]
pub struct ClusterSnapshot {
    /// When it was taken, in milliseconds since 1970.
    pub taken_at_ms: i64,
    /// The node that took it.
    pub me: BrokerId,
    /// The leader of the metadata group, if there is one.
    pub leader: Option<BrokerId>,
    /// The voters of the metadata group.
    pub metadata_voters: BTreeSet<BrokerId>,
    /// The metadata image.
    pub image: Arc<MetadataImage>,
    /// The defaults for topics without settings of their own.
    pub defaults: TopicDefaults,
    /// The limits of free disk space below which the cluster is not healthy.
    pub limits: HealthLimits,
    /// The nodes that are alive, as far as this node can tell.
    pub alive: BTreeSet<BrokerId>,
    /// The nodes whose last departure was a clean stop.
    pub stopped: BTreeSet<BrokerId>,
    /// The nodes that reject records because their disks are full.
    pub full_disks: BTreeSet<BrokerId>,
    /// What this node and the reachable ones have measured of their disks, threads and streams.
    pub conditions: BTreeMap<BrokerId, Condition>,
    /// The nodes that have announced an exit because of their WAL volume, and have sent no gossip since.
    pub wal_faults: BTreeMap<BrokerId, WalFault>,
    /// What responds at the address of a node but does not belong to the cluster, by node, in words.
    pub wrong_responses: BTreeMap<BrokerId, String>,
    /// The leaders of the groups. Groups without a live leader are omitted.
    pub leaderships: HashMap<GroupId, Leadership>,
    /// The groups that lack a leader or a sufficient ISR, but have enough live replicas and are not overdue.
    pub electing: HashSet<GroupId>,
    /// The reports of the nodes that answered.
    pub reports: NodeReports,
    /// Registered nodes that did not respond in time.
    pub missing: Vec<BrokerId>,
    /// The rates since the previous snapshot.
    pub rates: Arc<Rates>,
    /// CPU time that this node used to collect the reports of the others.
    pub processor_time: Duration,
}

/// A leader's report on its group.
#[derive(Debug, Clone, Copy)]
pub struct LedGroup<'a> {
    /// The leader.
    pub by: &'a MergedReport,
    /// The report.
    pub group: &'a Arc<RaftGroupReport>,
}

impl<'a> LedGroup<'a> {
    /// Returns the report on a group by its leader of the latest term.
    pub fn find(reports: &'a NodeReports, group: GroupId) -> Option<Self> {
        let led = reports.values().filter_map(|by| Some(Self { by, group: by.groups.get(&group)? }));
        led.max_by_key(|led| led.group.term)
    }
}

impl ClusterSnapshot {
    /// Snapshots share their reports while these are younger than this. The leaderships are always current.
    pub const MAX_REPORT_AGE: Duration = Duration::from_millis(900);

    /// Takes a snapshot that shows which followers lag. Only the report of a new leader does, so this may take a second one
    /// after a `pause`.
    ///
    /// # Errors
    /// The error of `take`.
    pub async fn with_lags<E, T: Future<Output = Result<Arc<Self>, E>>, P: Future<Output = ()>>(
        take: impl Fn() -> T,
        pause: impl FnOnce(Duration) -> P,
    ) -> Result<Arc<Self>, E> {
        let snapshot = take().await?;
        if snapshot.leader.is_none() || !snapshot.has_outdated_reports() {
            return Ok(snapshot);
        }
        pause(Self::MAX_REPORT_AGE).await;
        take().await
    }

    /// Whether a leader's report predates its election, or the first response of a follower in its ISR.
    pub fn has_outdated_reports(&self) -> bool {
        let mut reporting = self.leaderships.iter().filter(|(_, it)| self.reports.contains_key(&it.leader));
        reporting.any(|(group, leadership)| {
            self.led_group(*group).is_none_or(|led| {
                led.group.followers.iter().any(|it| it.matched.is_none() && leadership.isr.contains(&it.node))
            })
        })
    }

    /// Returns the leaders' reports on all groups, as far as the leaders answered.
    pub fn groups(&self) -> HashMap<GroupId, LedGroup<'_>> {
        let mut groups: HashMap<GroupId, LedGroup<'_>> = HashMap::new();
        for by in self.reports.values() {
            for (id, group) in &by.groups {
                // If two nodes believe to lead a group, the one with the later term is right.
                if groups.get(id).is_none_or(|known| known.group.term < group.term) {
                    groups.insert(*id, LedGroup { by, group });
                }
            }
        }
        groups
    }

    /// Returns the leader's report on one group, if the leader answered.
    pub fn group(&self, group: GroupId) -> Option<LedGroup<'_>> {
        LedGroup::find(&self.reports, group)
    }

    /// Returns the report on a group by the leader in `leaderships`, if that node answered. A report from an earlier
    /// term is out of date and not returned.
    pub fn led_group(&self, group: GroupId) -> Option<LedGroup<'_>> {
        let leadership = self.leaderships.get(&group)?;
        let by = self.reports.get(&leadership.leader)?;
        let group = by.groups.get(&group).filter(|led| led.term >= leadership.term)?;
        Some(LedGroup { by, group })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::{NODES, change_known, cluster_snapshot};

    #[test]
    fn a_report_from_before_an_election_is_outdated_but_a_missing_one_is_not() {
        let mut snapshot = cluster_snapshot();
        assert!(!snapshot.has_outdated_reports());
        let leadership = snapshot.leaderships.get_mut(&chronik_metadata::METADATA_GROUP).unwrap();
        leadership.term += 100;
        let leader = leadership.leader;
        assert!(snapshot.has_outdated_reports());
        snapshot.reports.remove(&leader);
        assert!(!snapshot.has_outdated_reports());
    }

    #[test]
    fn of_two_nodes_that_believe_to_lead_a_group_the_one_of_the_later_term_does() {
        let mut snapshot = cluster_snapshot();
        let group = RaftGroupReport::clone(snapshot.reports[&NODES[0]].groups.values().next().unwrap());
        let later = RaftGroupReport { term: group.term + 1, ..group.clone() };
        change_known(&mut snapshot, NODES[1], |known| {
            drop(known.groups.insert(group.group, Arc::new(later)));
        });
        for led in [snapshot.group(group.group), snapshot.groups().get(&group.group).copied()] {
            assert_eq!(led.map(|led| (led.by.node.node, led.group.term)), Some((NODES[1], group.term + 1)));
        }
    }
}
