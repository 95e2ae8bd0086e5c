//! Judges the fault tolerance after a [history](super::history): by trying all placements, and then by stopping nodes.
//!
//! Must never: use the planner, or the nodes' own computation of tolerances.

use std::collections::BTreeSet;
use std::time::Duration;

use chronik_kafka::Backend;
use chronik_metadata::{METADATA_GROUP, brokers_of};
use chronik_status::{ClusterSnapshot, views};
use rand::RngExt;

use super::rules::partitions;
use super::{PATIENCE, Run, WRITE_BOUND};
use crate::clients::repair::write_one;
use crate::network::MachineId;

const MAX_VOTERS: usize = 7;

type Nodes = BTreeSet<MachineId>;

/// How many racks, and how many nodes, a group can lose that has so many voters in each rack.
fn tolerated(counts: &[usize]) -> (usize, usize) {
    let all: usize = counts.iter().sum();
    let lost = |set: &u32| {
        (0..counts.len()).filter(|rack| set >> rack & 1 == 1).map(|rack| counts[rack]).sum::<usize>()
    };
    let fatal = (1..1 << counts.len()).filter(|set| 2 * lost(set) >= all).map(u32::count_ones).min();
    (fatal.unwrap_or(1) as usize - 1, (all - 1) / 2)
}

/// The best tolerance among all ways to add this many voters to the racks after those in `counts`.
fn best(racks: &[Nodes], counts: &[usize], voters: usize) -> Option<(usize, usize)> {
    let Some(rack) = racks.get(counts.len()) else { return (voters == 0).then(|| tolerated(counts)) };
    (0..=voters.min(rack.len()))
        .filter_map(|count| best(racks, &[counts, &[count]].concat(), voters - count))
        .max()
}

/// The topic and the voters of each Raft group. The metadata has no topic.
fn groups(snapshot: &ClusterSnapshot) -> impl Iterator<Item = (Option<&String>, Nodes)> {
    let partitions = partitions(&snapshot.image)
        .map(|(topic, p)| (Some(&topic.name), Nodes::from_iter(brokers_of(&p.replicas))));
    partitions.chain([(None, snapshot.metadata_voters.clone())])
}

impl Run {
    /// `exempt` are the topics that may wait for an operator.
    pub(super) fn check_tolerance(&mut self, exempt: &BTreeSet<String>) -> Result<(), String> {
        let racks: BTreeSet<Nodes> = self.cluster.members().into_iter().map(|id| self.rack_of(id)).collect();
        let racks = Vec::from_iter(racks);
        self.wait_for_rest()?;
        if !self.check_placement(&racks, exempt)? {
            self.rebalance()?;
            self.wait_for_rest()?;
            self.check_placement(&racks, &BTreeSet::new())?;
        }
        let count = self.random.random_range(1..=3);
        let some = self.shuffled_members().into_iter().take(count).collect();
        racks.iter().chain([&some]).try_for_each(|nodes| self.check_stop(nodes))?;
        self.check_lost_quorum()?;
        self.wait_for_sync()
    }

    /// Returns whether the exempt topics are placed optimally too.
    fn check_placement(&self, racks: &[Nodes], exempt: &BTreeSet<String>) -> Result<bool, String> {
        let (snapshot, mut is_optimal, mut lowest) = (self.newest(), true, [usize::MAX; 2]);
        for (topic, voters) in groups(snapshot) {
            let actual = tolerated(&racks.iter().map(|rack| (rack & &voters).len()).collect::<Vec<_>>());
            let sizes = if topic.is_some() { voters.len()..=voters.len() } else { 1..=MAX_VOTERS };
            let possible = sizes.filter_map(|size| best(racks, &[], size)).max().unwrap_or_default();
            lowest = [lowest[0].min(actual.0), lowest[1].min(actual.1)];
            is_optimal &= actual >= possible;
            if actual < possible && !topic.is_some_and(|topic| exempt.contains(topic)) {
                let name = topic.map_or("the metadata", String::as_str);
                return Err(format!(
                    "{name} on {voters:?} tolerates {actual:?}, not {possible:?}, in the racks {racks:?}"
                ));
            }
        }
        let figure = views::fault_tolerance(snapshot);
        if [&figure.racks, &figure.nodes].map(|loss| loss.as_ref().map_or(0, |it| it.count as usize))
            != lowest
        {
            return Err(format!("the cluster reports {figure:?}, and tolerates {lowest:?}"));
        }
        let health = views::health(snapshot, &views::nodes(snapshot), &views::partitions(snapshot), None);
        let has = |code: &str| health.findings.iter().any(|finding| finding.code == code);
        let is_unexplained = is_optimal && lowest[0] == 0 && racks.len() > 1 && !has("too_few_racks");
        if has("rack_tolerance_reduced") == is_optimal || is_unexplained {
            return Err(format!("the findings {:?} do not match the tolerance {lowest:?}", health.findings));
        }
        Ok(is_optimal)
    }

    /// `can-stop` must be right. If it agrees, the nodes fail, and the others must serve.
    fn check_stop(&mut self, nodes: &Nodes) -> Result<(), String> {
        self.wait_for_sync()?;
        let is_safe = groups(self.newest()).all(|(_, voters)| 2 * (&voters - nodes).len() > voters.len());
        let verdict =
            views::can_stop_nodes(self.newest(), nodes).map_err(|id| format!("node {id} is unknown"))?;
        if verdict.can_stop != is_safe {
            return Err(format!("can-stop is wrong: {verdict:?}"));
        }
        if !is_safe {
            return Ok(());
        }
        let deadline = self.cluster.now + WRITE_BOUND;
        nodes.iter().copied().for_each(|node| self.fail(node));
        self.step()?;
        self.write_everywhere(nodes)?;
        self.wait_until("a coordinator or the metadata has no leader", |run| {
            let is_led =
                |group| run.newest().leaderships.get(&group).is_some_and(|led| !nodes.contains(&led.leader));
            is_led(METADATA_GROUP) && partitions(&run.image).all(|(_, p)| is_led(p.group))
        })?;
        if self.cluster.now > deadline {
            return Err(format!("clients have waited for over {WRITE_BOUND:?} without the nodes {nodes:?}"));
        }
        self.restore()
    }

    /// Without a majority of the metadata voters, a new producer gets an id, and partitions with a majority accept writes.
    fn check_lost_quorum(&mut self) -> Result<(), String> {
        self.wait_for_sync()?;
        let voters = &self.newest().metadata_voters;
        let nodes: Nodes = voters.iter().copied().take(voters.len().div_ceil(2)).collect();
        nodes.iter().copied().for_each(|node| self.fail(node));
        self.pass(self.after / 2)?;
        if !self.request(|via| async move { via.init_producer_id().await.is_ok() })? {
            return Err("a producer gets no id without the metadata".into());
        }
        self.write_everywhere(&nodes)?;
        self.restore()
    }

    /// Writes a record to each partition of the history's topics that has a majority without the `failed` nodes.
    fn write_everywhere(&mut self, failed: &Nodes) -> Result<(), String> {
        let (mut session, image, failed) = (self.operator(), self.image.clone(), failed.clone());
        self.complete(self.clients.spawn(async move {
            for topic in image
                .topics()
                .filter(|it| ["created-", "topic-"].iter().any(|start| it.name.starts_with(start)))
            {
                for (index, p) in (0..).zip(&topic.partitions) {
                    if 2 * p.replicas.iter().filter(|r| failed.contains(&r.broker)).count() < p.replicas.len()
                    {
                        write_one(&mut session, &topic.name, index).await;
                    }
                }
            }
        }))
    }

    /// Waits until any one node could be stopped, and no repair is pending.
    pub(super) fn wait_for_sync(&mut self) -> Result<(), String> {
        let waited = self.wait_until("the cluster is not in sync", |run| run.unrest().is_none());
        waited.map_err(|what| format!("{what}: {}", self.unrest().unwrap_or_default()))
    }

    /// Returns why the cluster is not in sync.
    fn unrest(&self) -> Option<String> {
        let snapshot = self.newest();
        if !self.notices.is_empty() || self.image.lost_groups().next().is_some() {
            return Some("a repair is pending".into());
        }
        let sizes = partitions(&self.image).map(|(_, p)| (p.group, p.replicas.len()));
        for (group, voters) in sizes.chain([(METADATA_GROUP, snapshot.metadata_voters.len())]) {
            let (led, report) =
                (snapshot.leaderships.get(&group), snapshot.led_group(group).map(|it| it.group));
            let has_reported = report.is_some_and(|it| it.followers.iter().all(|it| it.matched.is_some()));
            if !has_reported || led.is_none_or(|led| led.isr.len() != voters) {
                return Some(format!("group {group} has {led:?} and {report:?}"));
            }
        }
        let mut verdicts = self.cluster.members().into_iter().map(|id| views::can_stop(snapshot, id));
        verdicts.find(|it| it.as_ref().is_none_or(|it| !it.can_stop)).map(|it| format!("{it:?}"))
    }

    /// Waits until no replica has moved and no voter has changed for twice the repair time.
    pub(super) fn wait_for_rest(&mut self) -> Result<(), String> {
        let state = |run: &Self| (run.rules.added.len(), run.newest().metadata_voters.clone());
        let (deadline, mut since) = (self.cluster.now + PATIENCE, self.cluster.now);
        while self.cluster.now < since + 2 * self.after || self.unrest().is_some() {
            let before = state(self);
            self.pass(Duration::from_secs(1))?;
            if state(self) != before || !self.notices.is_empty() {
                since = self.cluster.now;
            }
            if self.cluster.now > deadline {
                return Err(format!(
                    "the cluster has not come to rest after {PATIENCE:?}: {:?}",
                    self.unrest()
                ));
            }
        }
        Ok(())
    }

    pub(super) fn newest(&self) -> &ClusterSnapshot {
        self.snapshot.as_ref().expect("the cluster has formed")
    }
}
