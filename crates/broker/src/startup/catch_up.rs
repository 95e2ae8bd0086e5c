//! Finds out whether this node's replicas have caught up with their leaders.
//!
//! Membership in the ISR does not prove that: a new leader counts every reachable follower as in sync at first,
//! and a follower stays in the ISR for `replica.lag.time.max.ms`. So this node also requests the last entry of each
//! leader's log, and must have that entry within [`MAX_LAG`].
//!
//! Must never: count a replica as caught up because its leader is changing, or does not respond.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::time::Duration;

use chronik_metadata::{BrokerId, MetadataImage, Partition, brokers_of};
use chronik_raft::{GroupId, METADATA_GROUP};
use chronik_util::retry::Backoff;
use futures::future::join_all;
use tokio::time::Instant;

use chronik_node::base::context::Context;
use chronik_operations::placement::Placement;

/// How far a replica may lag and still count as caught up. Producers wait that long if its leader then needs it.
pub(super) const MAX_LAG: Duration = Duration::from_secs(2);
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// How long a partition without a leader delays readiness. After that, the cause is not this node.
const ELECTION_WAIT: Duration = Duration::from_secs(30);
/// Limits the size of a leader's response.
const GROUPS_PER_CALL: usize = 4096;

/// The progress of one catch-up.
pub(super) struct CatchUp<'a> {
    context: &'a Context,
    placement: &'a Placement,
    /// The groups in which this node has reached the end of a leader's log.
    caught_up: HashSet<GroupId>,
    elections: Elections,
}

impl<'a> CatchUp<'a> {
    pub(super) fn new(context: &'a Context, placement: &'a Placement) -> Self {
        Self { context, placement, caught_up: HashSet::new(), elections: Elections::default() }
    }

    /// Waits until this node has caught up. Meanwhile `report` gets descriptions of what is pending.
    pub(super) async fn wait(mut self, report: impl Fn(String)) {
        let mut backoff = self.backoff();
        while let Some((description, mut groups)) = self.pending() {
            report(description);
            groups.retain(|group| !self.caught_up.contains(group) && self.is_in_isr(*group));
            let compared = self.compare(groups).await;
            if compared.is_empty() {
                backoff.pause().await;
            }
            self.caught_up
                .extend(compared.into_iter().filter_map(|(group, has_all)| has_all.then_some(group)));
        }
    }

    /// A development node waits only for its own elections and flushes, which end sooner.
    fn backoff(&self) -> Backoff {
        let first =
            if self.context.config.is_development() { Duration::from_millis(1) } else { CHECK_INTERVAL };
        Backoff::doubling(first, CHECK_INTERVAL)
    }

    /// Whether any leader has an entry that this node does not get within [`MAX_LAG`].
    pub(super) async fn lags(self) -> bool {
        let image = self.context.metadata.image();
        let groups = partitions_on(&image, self.context.id()).map(|partition| partition.group);
        let groups = groups.chain([METADATA_GROUP]).collect();
        self.compare(groups).await.iter().any(|(_, has_all)| !has_all)
    }

    /// Returns a description and the groups that have not caught up. The metadata comes first, because it says
    /// which replicas this node has.
    fn pending(&mut self) -> Option<(String, Vec<GroupId>)> {
        if !self.caught_up.contains(&METADATA_GROUP) || !self.is_in_isr(METADATA_GROUP) {
            return Some(("catching up with the metadata".into(), vec![METADATA_GROUP]));
        }
        let Context { metadata, liveness, .. } = self.context;
        let (me, image, alive, now) = (self.context.id(), metadata.image(), liveness.alive(), Instant::now());
        let is_pending = |Partition { group, replicas, .. }: &&Partition| {
            let Some(leadership) = liveness.leadership(*group) else {
                return self.elections.is_expected(*group, &brokers_of(replicas), &alive, now);
            };
            self.elections.end(*group);
            let is_being_rebuilt =
                replicas.iter().any(|replica| replica.broker == me && image.is_lost(replica));
            is_being_rebuilt || !leadership.isr.contains(&me) || !self.caught_up.contains(group)
        };
        let groups: Vec<_> =
            partitions_on(&image, me).filter(is_pending).map(|partition| partition.group).collect();
        (!groups.is_empty()).then(|| (format!("catching up; replicas not in sync: {}", groups.len()), groups))
    }

    /// A learner of the metadata group is in no ISR, and only needs a leader.
    fn is_in_isr(&self, group: GroupId) -> bool {
        let me = self.context.id();
        let votes =
            || self.context.groups.get(group).is_some_and(|g| g.voters().iter().any(|v| v.broker() == me));
        self.context
            .leadership(group)
            .is_some_and(|led| led.isr.contains(&me) || (group == METADATA_GROUP && !votes()))
    }

    /// Returns whether each replica reaches the end of its leader's log in time. Groups without a leader that
    /// responds are left out.
    async fn compare(&self, groups: Vec<GroupId>) -> Vec<(GroupId, bool)> {
        let mut by_leader: BTreeMap<BrokerId, Vec<GroupId>> = BTreeMap::new();
        for group in groups {
            if let Some(leadership) = self.context.leadership(group) {
                by_leader.entry(leadership.leader).or_default().push(group);
            }
        }
        join_all(by_leader.into_iter().map(|(leader, groups)| self.compare_with(leader, groups)))
            .await
            .concat()
    }

    async fn compare_with(&self, leader: BrokerId, groups: Vec<GroupId>) -> Vec<(GroupId, bool)> {
        let mut compared = Vec::new();
        for some in groups.chunks(GROUPS_PER_CALL) {
            let Some(logs) = self.placement.logs_on(&[leader].into(), some).await.remove(&leader) else {
                break;
            };
            let (deadline, mut backoff) = (Instant::now() + MAX_LAG, self.backoff());
            while logs.values().any(|log| self.last_entry(log.group) < log.last)
                && backoff.pause_before(deadline).await
            {}
            compared.extend(logs.values().map(|log| (log.group, self.last_entry(log.group) >= log.last)));
            // The logs of this node's own leaderships are read without waiting.
            tokio::task::yield_now().await;
        }
        compared
    }

    /// The term and index of this replica's last entry. An entry of the metadata counts once it is applied.
    fn last_entry(&self, id: GroupId) -> Option<(u64, u64)> {
        let group = self.context.groups.get(id)?;
        if id == METADATA_GROUP {
            group.applied()
        } else {
            group.log().state().last.map(|last| (last.term, last.index))
        }
    }
}

fn partitions_on(image: &MetadataImage, broker: BrokerId) -> impl Iterator<Item = &Partition> {
    let all = image.topics().flat_map(|topic| &topic.partitions);
    all.filter(move |partition| partition.replicas.iter().any(|replica| replica.broker == broker))
}

/// Since when each partition has been without a leader.
#[derive(Default)]
struct Elections(HashMap<GroupId, Instant>);

impl Elections {
    /// Notes that the partition has no leader. Returns whether it can be expected to elect one soon.
    fn is_expected(
        &mut self,
        group: GroupId,
        replicas: &[BrokerId],
        alive: &[BrokerId],
        now: Instant,
    ) -> bool {
        let has_majority =
            2 * replicas.iter().filter(|replica| alive.contains(replica)).count() > replicas.len();
        has_majority && now < *self.0.entry(group).or_insert(now) + ELECTION_WAIT
    }

    fn end(&mut self, group: GroupId) {
        self.0.remove(&group);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partition_without_a_leader_delays_readiness_only_while_an_election_can_follow() {
        let (mut elections, start) = (Elections::default(), Instant::now());
        assert!(elections.is_expected(7, &[1, 2, 3], &[1, 2], start));
        assert!(!elections.is_expected(7, &[1, 2, 3], &[1, 4], start), "the other replicas are down");
        assert!(!elections.is_expected(7, &[1, 2, 3], &[1, 2], start + ELECTION_WAIT));
    }

    #[test]
    fn a_leader_change_late_in_a_long_catch_up_still_delays_readiness() {
        let (mut elections, start) = (Elections::default(), Instant::now());
        elections.is_expected(7, &[1, 2, 3], &[1, 2], start);
        elections.end(7);
        assert!(elections.is_expected(7, &[1, 2, 3], &[1, 2], start + 2 * ELECTION_WAIT));
    }
}
