//! A topology snapshot holds the cluster's metadata, live nodes and leaders at one moment. This module finds
//! the differences between two snapshots.
//!
//! A node learns this from the metadata and from its peers' gossip, so every node sees the same things, a
//! moment apart. Changes that are undone between two snapshots are missed, except for nodes going up and
//! down, which is counted. Requested changes (topics, settings, keys) are not reported here, because the node
//! that executes them records them.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use chronik_admin_types::v1::{EventDetail, EventKind, Object};
use chronik_metadata::{BrokerId, GroupId, MetadataImage, Operation, OperationState, Topic, brokers_of};
use chronik_raft::liveness::Leadership;

/// The state of the cluster at one moment.
#[derive(Clone, Default)]
pub struct TopologySnapshot {
    /// The metadata image.
    pub image: Arc<MetadataImage>,
    /// The leadership of each group. Successive snapshots share it while none changes.
    pub leaderships: Arc<HashMap<GroupId, Leadership>>,
    /// How often each other node has come or gone. Odd while the node is alive.
    pub passages: HashMap<BrokerId, u64>,
    /// The nodes that had announced a stop when they last went.
    pub stopped: BTreeSet<BrokerId>,
    /// The leader of the metadata group.
    pub leader: Option<BrokerId>,
    /// The term of that leader.
    pub term: Option<u64>,
}

impl TopologySnapshot {
    /// Makes the comparison with a later snapshot report only the nodes whose state differs. A node that was paused in
    /// between has lost contact with nodes that never failed.
    pub fn omit_outages_until(&mut self, later: &Self) {
        for (node, count) in &later.passages {
            let earlier = self.passages.entry(*node).or_default();
            *earlier = count - count.saturating_sub(*earlier) % 2;
        }
    }

    /// Ignores the outdated claims that a node which is down has become the metadata leader, or has joined an ISR. The
    /// claim of a leader counts again when it resumes after a pause, or when another node restores the majority.
    pub fn omit_absent_nodes(&mut self, earlier: &Self, lost: &Lost) {
        let is_down = |id: &BrokerId| self.passages.get(id).is_some_and(|count| count.is_multiple_of(2));
        self.leader = self.leader.filter(|id| !is_down(id) || earlier.leader == Some(*id));
        // Otherwise the snapshot shares the leaderships of the earlier one.
        let Some(leaderships) = Arc::get_mut(&mut self.leaderships) else { return };
        for (group, leadership) in leaderships {
            let last = || lost.get(group).or_else(|| earlier.leaderships.get(group));
            leadership.isr.retain(|id| !is_down(id) || last().is_none_or(|last| last.isr.contains(id)));
        }
    }
}

/// A difference between two snapshots.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Observation {
    /// A change of an object of which there are few, such as a node.
    One {
        /// The kind of event.
        kind: EventKind,
        /// The object that changed.
        object: Object,
        /// The change in words.
        message: String,
        /// The facts that refine the kind.
        detail: Option<EventDetail>,
    },
    /// A change of a partition. Thousands of partitions may change in the same way.
    Partition {
        /// The kind of event.
        kind: EventKind,
        /// The partition's topic.
        topic: Arc<Topic>,
        /// The partition's number.
        index: i32,
        /// The nodes that the change is about: the previous leader, or the replicas that left or joined the ISR.
        from: Vec<BrokerId>,
        /// The state before: the leader, or the whole ISR.
        was: Vec<BrokerId>,
        /// The state after: the leader, or the whole ISR. For a move, the replicas.
        to: Vec<BrokerId>,
    },
}

/// Groups that have lost their leader, with their last leadership.
pub type Lost = HashMap<GroupId, Leadership>;

fn observation(kind: EventKind, object: Object, message: impl Into<String>) -> Observation {
    Observation::One { kind, object, message: message.into(), detail: None }
}

/// Returns what happened between two snapshots. `lost` holds the groups that have lost their leader, from one
/// call to the next. The first leader of a group is not reported: either the partition is new, or this node
/// has just started.
pub fn differences(before: &TopologySnapshot, after: &TopologySnapshot, lost: &mut Lost) -> Vec<Observation> {
    let mut observations = Vec::new();
    nodes(before, after, &mut observations);
    operations(before, after, &mut observations);
    settings(&before.image, &after.image, &mut observations);
    for topic in changed_topics(before, after) {
        let old = before.image.topic_by_id(&topic.id).filter(|old| !Arc::ptr_eq(old, topic));
        for (index, partition) in (0..).zip(&topic.partitions) {
            let mut seen = |(kind, from, was, to)| {
                observations.push(Observation::Partition {
                    kind,
                    topic: topic.clone(),
                    index,
                    from,
                    was,
                    to,
                });
            };
            leadership(before, after, partition.group, lost, &mut seen);
            let was = old.and_then(|old| old.partitions.get(index as usize));
            match was.map(|was| (was.is_reassigning(), partition.is_reassigning())) {
                Some((false, true)) => {
                    seen((EventKind::MoveStarted, vec![], vec![], brokers_of(partition.target())));
                }
                Some((true, false)) => {
                    seen((EventKind::MoveFinished, vec![], vec![], brokers_of(&partition.replicas)));
                }
                _ => {}
            }
        }
    }
    lost.retain(|group, _| after.image.partition_of_group(*group).is_some());
    observations
}

fn settings(before: &MetadataImage, after: &MetadataImage, observations: &mut Vec<Observation>) {
    let access = after.access_changes_since(before).into_iter().map(|it| (EventKind::AccessChanged, it));
    let defaults = after.default_changes_since(before).into_iter().map(|it| (EventKind::Other, it));
    for (kind, change) in access.chain(defaults) {
        let message = format!("the cluster's policy has changed: {change}");
        observations.push(observation(kind, Object::AllNodes, message));
    }
    // A new cluster has no brokers when it gets its first level.
    if after.level() > before.level() && !before.brokers().is_empty() {
        let message = format!("the feature level has risen from {} to {}", before.level(), after.level());
        observations.push(observation(EventKind::Other, Object::Cluster, message));
    }
}

/// The topics whose metadata or leaderships may differ between two snapshots, in order of name.
fn changed_topics<'a>(before: &TopologySnapshot, after: &'a TopologySnapshot) -> Vec<&'a Arc<Topic>> {
    let Some(mut ids) = after.image.topics_changed_since(&before.image) else {
        return after.image.topics().collect();
    };
    if !Arc::ptr_eq(&before.leaderships, &after.leaderships) {
        let changed =
            after.leaderships.iter().filter(|(group, new)| before.leaderships.get(group) != Some(new));
        let leaderless = before.leaderships.keys().filter(|group| !after.leaderships.contains_key(group));
        let groups = changed.map(|(group, _)| group).chain(leaderless);
        ids.extend(groups.filter_map(|group| Some(after.image.partition_of_group(*group)?.topic)));
    }
    let mut topics: Vec<_> = ids.iter().filter_map(|id| after.image.topic_by_id(id)).collect();
    topics.sort_unstable_by(|one, other| one.name.cmp(&other.name));
    topics
}

fn nodes(before: &TopologySnapshot, after: &TopologySnapshot, observations: &mut Vec<Observation>) {
    let known = |snapshot: &TopologySnapshot| -> BTreeSet<BrokerId> {
        snapshot.image.brokers().keys().chain(snapshot.image.invited().keys()).copied().collect()
    };
    let (old, new) = (known(before), known(after));
    for id in new.difference(&old) {
        let joined = after.image.registered(*id);
        let message = format!("node {id} {}", if joined { "has joined" } else { "may join" });
        observations.push(observation(EventKind::NodeAdded, Object::Node(*id), message));
    }
    for id in old.difference(&new) {
        observations.push(observation(
            EventKind::NodeRemoved,
            Object::Node(*id),
            format!("node {id} has left the cluster"),
        ));
    }
    for id in after.image.brokers().keys() {
        for is_up in passages(before, after, *id) {
            let (kind, detail, message) = if is_up {
                (EventKind::NodeUp, None, format!("node {id} is up"))
            } else if after.stopped.contains(id) {
                (EventKind::NodeDown, Some(EventDetail::CleanStop), format!("node {id} has stopped"))
            } else {
                (EventKind::NodeDown, None, format!("lost contact with node {id}"))
            };
            observations.push(Observation::One { kind, object: Object::Node(*id), message, detail });
        }
    }
    if before.leader != after.leader || (after.leader.is_some() && before.term < after.term) {
        let message = match after.leader {
            Some(leader) => format!("node {leader} leads the metadata"),
            None => "the metadata group has no leader".to_owned(),
        };
        observations.push(observation(
            EventKind::ControllerChanged,
            Object::Other("__metadata".into()),
            message,
        ));
    }
}

/// Returns how the node came (`true`) and went (`false`) between two snapshots, in the order of time. Of many
/// changes, only the last two or three are returned, so that they still alternate.
fn passages(before: &TopologySnapshot, after: &TopologySnapshot, id: BrokerId) -> impl Iterator<Item = bool> {
    let of = |snapshot: &TopologySnapshot| snapshot.passages.get(&id).copied().unwrap_or(0);
    let (old, new) = (of(before), of(after));
    let count = new.saturating_sub(old);
    (new - count.min(2 + count % 2)..new).map(|passage| passage.is_multiple_of(2))
}

fn operations(before: &TopologySnapshot, after: &TopologySnapshot, observations: &mut Vec<Observation>) {
    for operation in after.image.operations() {
        let Operation { id, kind, .. } = operation;
        let object = Object::Operation(*id);
        let was = before.image.operation(*id);
        if was.is_none() {
            observations.push(observation(
                EventKind::OperationStarted,
                object.clone(),
                format!("{kind} has started"),
            ));
        }
        if !operation.is_running() && was.is_none_or(Operation::is_running) {
            let end = match &operation.state {
                OperationState::Done | OperationState::Running => "is done".to_owned(),
                OperationState::Failed { reason } => format!("has failed: {reason}"),
                OperationState::Cancelled => "was cancelled".to_owned(),
            };
            observations.push(observation(EventKind::OperationFinished, object, format!("{kind} {end}")));
        }
    }
}

/// A change of a partition: its kind, the nodes that it is about, the state before, and the state after.
type Change = (EventKind, Vec<BrokerId>, Vec<BrokerId>, Vec<BrokerId>);

fn leadership(
    before: &TopologySnapshot,
    after: &TopologySnapshot,
    group: GroupId,
    lost: &mut Lost,
    seen: &mut impl FnMut(Change),
) {
    let (old, new) = (before.leaderships.get(&group), after.leaderships.get(&group));
    let Some(new) = new else {
        if let Some(old) = old
            && lost.insert(group, old.clone()).is_none()
        {
            seen((EventKind::LeaderLost, vec![old.leader], vec![old.leader], vec![]));
        }
        return;
    };
    let regained = lost.remove(&group);
    let Some(last) = regained.as_ref().or(old) else { return };
    if regained.is_some() || (last.leader, last.term) != (new.leader, new.term) {
        let led = old.map(|old| old.leader).into_iter().collect();
        seen((EventKind::LeaderChanged, vec![last.leader], led, vec![new.leader]));
    }
    let (stayed, gone): (Vec<_>, Vec<_>) = last.isr.iter().copied().partition(|node| new.isr.contains(node));
    let back: Vec<BrokerId> = new.isr.iter().filter(|node| !last.isr.contains(node)).copied().collect();
    if !gone.is_empty() {
        seen((EventKind::IsrShrank, gone, last.isr.clone(), stayed.clone()));
    }
    if !back.is_empty() {
        seen((EventKind::IsrExpanded, back, stayed, new.isr.clone()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn led(leader: i32, term: u64, isr: &[i32]) -> TopologySnapshot {
        let leadership = Leadership { leader, term, isr: isr.to_vec(), read_isr: Vec::new() };
        TopologySnapshot {
            leaderships: HashMap::from([(7, leadership)]).into(),
            ..TopologySnapshot::default()
        }
    }

    fn seen(
        before: &TopologySnapshot,
        after: &TopologySnapshot,
        lost: &mut Lost,
    ) -> Vec<(EventKind, Vec<i32>)> {
        let mut observations = Vec::new();
        leadership(before, after, 7, lost, &mut |(kind, from, ..)| observations.push((kind, from)));
        observations
    }

    #[test]
    fn what_was_before_is_what_the_sight_before_left() {
        let (all, few, leaderless) = (led(1, 5, &[1, 2, 3]), led(2, 6, &[2, 4]), TopologySnapshot::default());
        let (mut leader, mut in_sync, mut lost) = (vec![1], vec![1, 2, 3], Lost::new());
        for (before, after) in
            [(&all, &few), (&few, &leaderless), (&leaderless, &all), (&all, &leaderless), (&leaderless, &few)]
        {
            leadership(before, after, 7, &mut lost, &mut |(kind, _, was, to)| {
                let is_led = matches!(kind, EventKind::LeaderChanged | EventKind::LeaderLost);
                let known = if is_led { &mut leader } else { &mut in_sync };
                assert_eq!(*known, was, "{kind:?}");
                *known = to;
            });
            let now = after.leaderships.get(&7);
            assert_eq!(leader.first().copied(), now.map(|now| now.leader));
            assert!(now.is_none_or(|now| now.isr == in_sync));
        }
    }

    #[test]
    fn a_partition_changes_its_leader_and_its_isr() {
        use EventKind::{IsrExpanded, IsrShrank, LeaderChanged};
        let calm = led(1, 5, &[1, 2, 3]);
        let seen =
            |before: &TopologySnapshot, after: &TopologySnapshot| seen(before, after, &mut Lost::new());
        assert_eq!(seen(&calm, &calm), []);
        assert_eq!(seen(&calm, &led(2, 6, &[2, 3])), [(LeaderChanged, vec![1]), (IsrShrank, vec![1])]);
        assert_eq!(seen(&calm, &led(1, 5, &[1, 2])), [(IsrShrank, vec![3])]);
        assert_eq!(seen(&led(1, 5, &[1]), &calm), [(IsrExpanded, vec![2, 3])]);
        assert_eq!(seen(&led(1, 5, &[1, 2]), &led(1, 5, &[1, 3])).len(), 2, "one went, one came");
    }

    #[test]
    fn a_leader_is_lost_once_and_found_again_but_a_first_one_is_no_news() {
        let (calm, leaderless) = (led(1, 5, &[1, 2, 3]), TopologySnapshot::default());
        let mut lost = Lost::new();
        assert_eq!(seen(&leaderless, &calm, &mut lost), []);
        assert_eq!(seen(&calm, &leaderless, &mut lost), [(EventKind::LeaderLost, vec![1])]);
        assert_eq!(seen(&leaderless, &leaderless, &mut lost), []);
        let found = [(EventKind::LeaderChanged, vec![1]), (EventKind::IsrShrank, vec![1, 3])];
        assert_eq!(seen(&leaderless, &led(2, 6, &[2]), &mut lost), found);
    }

    #[test]
    fn an_unchanged_topic_is_compared_only_if_a_leadership_has_changed() {
        let image = Arc::new(crate::values::tests::image());
        let topic = image.topic("orders").unwrap();
        let snapshot = |term: Option<u64>| {
            let leadership = |term| Leadership { leader: 1, term, isr: vec![1], read_isr: Vec::new() };
            let leaderships =
                term.iter().map(|term| (topic.partitions[3].group, leadership(*term))).collect();
            TopologySnapshot {
                image: image.clone(),
                leaderships: Arc::new(leaderships),
                ..TopologySnapshot::default()
            }
        };
        for before in [None, Some(1), Some(2)] {
            for after in [None, Some(1), Some(2)] {
                assert_eq!(
                    changed_topics(&snapshot(before), &snapshot(after)).len(),
                    usize::from(before != after)
                );
            }
        }
        assert_eq!(
            changed_topics(&TopologySnapshot::default(), &snapshot(None)),
            [topic],
            "an unrelated image"
        );
    }

    #[test]
    fn a_node_that_is_down_does_not_become_the_metadata_leader() {
        let leader = |earlier, count| {
            let mut after = TopologySnapshot {
                leader: Some(3),
                passages: [(3, count)].into(),
                ..TopologySnapshot::default()
            };
            let earlier = TopologySnapshot { leader: earlier, ..TopologySnapshot::default() };
            after.omit_absent_nodes(&earlier, &Lost::new());
            after.leader
        };
        assert_eq!([leader(None, 2), leader(None, 3), leader(Some(3), 2)], [None, Some(3), Some(3)]);
    }

    #[test]
    fn a_node_that_is_down_does_not_join_an_isr() {
        let isr = |earlier: &TopologySnapshot, lost: &Lost, count| {
            let mut after = TopologySnapshot { passages: [(3, count)].into(), ..led(1, 5, &[1, 2, 3]) };
            after.omit_absent_nodes(earlier, lost);
            after.leaderships[&7].isr.clone()
        };
        let (shrunk, none) = (led(2, 6, &[1, 2]), Lost::new());
        assert_eq!(isr(&shrunk, &none, 2), [1, 2]);
        assert_eq!(isr(&TopologySnapshot::default(), &shrunk.leaderships, 2), [1, 2], "it had no leader");
        assert_eq!(isr(&shrunk, &none, 3), [1, 2, 3], "the node is up");
        assert_eq!(isr(&led(1, 5, &[1, 2, 3]), &none, 2), [1, 2, 3], "the leader has not removed it yet");
    }

    #[test]
    fn a_metadata_leader_that_is_elected_again_is_reported() {
        let snapshot =
            |term| TopologySnapshot { leader: Some(3), term: Some(term), ..TopologySnapshot::default() };
        let reported = |term| differences(&snapshot(4), &snapshot(term), &mut Lost::new()).len();
        assert_eq!([reported(4), reported(5)], [0, 1]);
    }

    #[test]
    fn a_node_that_came_and_went_between_two_snapshots_is_reported() {
        let snapshot =
            |count| TopologySnapshot { passages: HashMap::from([(3, count)]), ..TopologySnapshot::default() };
        let reported = |before, after| passages(&snapshot(before), &snapshot(after), 3).collect::<Vec<_>>();
        let (up, down) = (true, false);
        assert_eq!(reported(0, 0), [true; 0]);
        assert_eq!(reported(0, 1), [up]);
        assert_eq!(reported(1, 2), [down]);
        assert_eq!(reported(0, 2), [up, down], "there for a moment only");
        assert_eq!(reported(1, 3), [down, up], "started again at once");
        assert_eq!(reported(1, 8), [down, up, down], "only the last of many");
        assert_eq!(reported(1, 9), [down, up]);
        assert_eq!(passages(&TopologySnapshot::default(), &snapshot(1), 3).collect::<Vec<_>>(), [up]);

        let after_pause = |before, after| {
            let (mut before, after) = (snapshot(before), snapshot(after));
            before.omit_outages_until(&after);
            passages(&before, &after, 3).collect::<Vec<_>>()
        };
        assert_eq!([after_pause(1, 3), after_pause(1, 4), after_pause(2, 5)], [vec![], vec![down], vec![up]]);
    }
}
