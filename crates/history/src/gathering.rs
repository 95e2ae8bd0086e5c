//! Turns the differences between topology snapshots into events: one event for all partitions that the same
//! cause has affected in the same way.
//!
//! The loss of a node is reported at once. Its consequences arrive over several seconds, partition by partition. They
//! are reported when no more have arrived for [`QUIET_MS`], or after [`MAX_DELAY_MS`], and name the event
//! that explains them. All changes of leaders are reported at the same time, and so are all changes of ISRs:
//! thereby no event is older than one that has reported an earlier change of the same partition.
//!
//! Must never: read a clock.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chronik_admin_types::v1::{Event, EventKind, Object, ranges};
use chronik_metadata::BrokerId;
use chronik_metadata::named_nodes;

use super::changes::Changes;
use super::recorder::Ids;
use super::topology::Observation;

/// Gathered changes are reported when no similar ones have arrived for this long, in milliseconds.
pub const QUIET_MS: i64 = 1000;
/// Gathered changes are reported after this time in any case, in milliseconds.
const MAX_DELAY_MS: i64 = 10_000;
/// For how long the return of a node explains that leaderships and ISRs return to it, in milliseconds.
const COMING_MS: i64 = 600_000;
/// Topics in one event; an event must fit into a record.
const TOPICS_AT_ONCE: usize = 5000;

/// What the changes in one event have in common.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Like {
    kind: EventKind,
    /// The node that the changes are about.
    node: Option<BrokerId>,
    /// When that node came or went, in milliseconds since 1970, if this explains the changes. Earlier changes have
    /// another cause, and a node may come and go within a second.
    passed_ms: Option<i64>,
}

impl Like {
    /// Returns the family of the kind. All gathered changes of a family are reported at the same time.
    fn family(self) -> EventKind {
        match self.kind {
            EventKind::LeaderLost => EventKind::LeaderChanged,
            EventKind::IsrExpanded => EventKind::IsrShrank,
            kind => kind,
        }
    }
}

/// Similar changes that have arrived so far.
#[derive(Debug, Default)]
struct Gathered {
    since_ms: i64,
    newest_ms: i64,
    cause: Option<String>,
    from: BTreeSet<BrokerId>,
    to: BTreeSet<BrokerId>,
    /// The partitions by topic, each with its last leader if the leaders have changed.
    partitions: BTreeMap<String, BTreeMap<i32, Option<BrokerId>>>,
}

/// The last time that a node came or went.
struct Passage {
    is_up: bool,
    at_ms: i64,
    id: String,
}

/// Turns observations into events.
pub struct Gatherer {
    ids: Arc<Ids>,
    open: BTreeMap<Like, Gathered>,
    /// The states before and after the gathered changes, by family.
    changes: BTreeMap<EventKind, Changes>,
    passages: BTreeMap<BrokerId, Passage>,
    /// The id of the event that reported the start of the running operation.
    operation: Option<String>,
}

impl Gatherer {
    /// Creates a gatherer whose events get their ids from `ids`.
    pub fn new(ids: Arc<Ids>) -> Self {
        let (open, changes) = (BTreeMap::new(), BTreeMap::new());
        Self { ids, open, changes, passages: BTreeMap::new(), operation: None }
    }

    /// Takes the observations of a moment, in milliseconds since 1970, and returns the events that are reported at
    /// once.
    pub fn take_in(&mut self, at_ms: i64, observations: Vec<Observation>) -> Vec<Event> {
        let mut events = Vec::new();
        for observation in observations {
            match observation {
                Observation::One { kind, object, message, detail } => {
                    let id = self.ids.next();
                    if let (EventKind::NodeUp | EventKind::NodeDown, &Object::Node(node)) = (kind, &object) {
                        let is_up = kind == EventKind::NodeUp;
                        self.passages.insert(node, Passage { is_up, at_ms, id: id.clone() });
                    }
                    match kind {
                        EventKind::OperationStarted => self.operation = Some(id.clone()),
                        EventKind::OperationFinished => self.operation = None,
                        _ => {}
                    }
                    events.push(Event { id, at_ms, kind, object, message, detail, ..Event::default() });
                }
                Observation::Partition { kind, topic, index, from, was, to } => {
                    let like = self.gather(at_ms, kind, &topic.name, index, &from, &to);
                    if matches!(like.family(), EventKind::LeaderChanged | EventKind::IsrShrank) {
                        let changes = self.changes.entry(like.family()).or_default();
                        changes.note(&topic.name, index, &was, &to);
                    }
                }
            }
        }
        events
    }

    fn gather(
        &mut self,
        at_ms: i64,
        kind: EventKind,
        topic: &str,
        index: i32,
        from: &[BrokerId],
        to: &[BrokerId],
    ) -> Like {
        if kind == EventKind::LeaderChanged {
            self.forget_loss(topic, index);
        }
        let (node, cause) = self.explain(at_ms, kind, from, to);
        let passage = node.filter(|_| cause.is_some()).and_then(|node| self.passages.get(&node));
        let like = Like { kind, node, passed_ms: passage.map(|passage| passage.at_ms) };
        let gathered = self.open.entry(like).or_insert_with(|| Gathered {
            since_ms: at_ms,
            cause,
            ..Gathered::default()
        });
        gathered.newest_ms = at_ms;
        gathered.from.extend(from);
        let leader = to.first().copied().filter(|_| kind == EventKind::LeaderChanged);
        if leader.is_none() {
            gathered.to.extend(to);
        }
        match gathered.partitions.get_mut(topic) {
            Some(indexes) => drop(indexes.insert(index, leader)),
            None => drop(gathered.partitions.insert(topic.to_owned(), BTreeMap::from([(index, leader)]))),
        }
        like
    }

    /// Removes the loss of a leader if the partition has a new one before the loss was reported: then only the leader
    /// has changed.
    fn forget_loss(&mut self, topic: &str, index: i32) {
        self.open.retain(|like, gathered| {
            if like.kind == EventKind::LeaderLost
                && let Some(indexes) = gathered.partitions.get_mut(topic)
                && indexes.remove(&index).is_some()
                && indexes.is_empty()
            {
                gathered.partitions.remove(topic);
            }
            !gathered.partitions.is_empty()
        });
    }

    /// Returns the node that a change is about, and the id of the event that explains it.
    fn explain(
        &self,
        at_ms: i64,
        kind: EventKind,
        from: &[BrokerId],
        to: &[BrokerId],
    ) -> (Option<BrokerId>, Option<String>) {
        let passage = |node: &BrokerId, is_up: bool| {
            let passage = self.passages.get(node).filter(|passage| passage.is_up == is_up)?;
            (!is_up || at_ms - passage.at_ms < COMING_MS).then(|| passage.id.clone())
        };
        let about = |nodes: &[BrokerId], is_up| {
            nodes.iter().find_map(|node| Some((Some(*node), Some(passage(node, is_up)?))))
        };
        let first = (from.first().copied(), None);
        match kind {
            EventKind::LeaderChanged => about(from, false).or_else(|| about(to, true)).unwrap_or(first),
            EventKind::IsrExpanded => about(from, true).unwrap_or(first),
            EventKind::MoveStarted | EventKind::MoveFinished => (None, self.operation.clone()),
            _ => about(from, false).unwrap_or(first),
        }
    }

    /// Returns when [`Self::settled`] may have something to report, in milliseconds since 1970; `None` if nothing is
    /// gathered.
    pub fn due_ms(&self) -> Option<i64> {
        self.due().into_values().min()
    }

    /// Returns when each family is reported.
    fn due(&self) -> BTreeMap<EventKind, i64> {
        let mut times: BTreeMap<EventKind, (i64, i64)> = BTreeMap::new();
        for (like, Gathered { since_ms, newest_ms, .. }) in &self.open {
            let (since, newest) = times.entry(like.family()).or_insert((*since_ms, *newest_ms));
            (*since, *newest) = ((*since).min(*since_ms), (*newest).max(*newest_ms));
        }
        let due = |(since, newest): (i64, i64)| (newest + QUIET_MS).min(since + MAX_DELAY_MS);
        times.into_iter().map(|(family, times)| (family, due(times))).collect()
    }

    /// Returns the events that are complete at `now_ms`.
    pub fn settled(&mut self, now_ms: i64) -> Vec<Event> {
        let due = self.due();
        let is_due = |like: &Like, _: &mut Gathered| due.get(&like.family()).is_some_and(|at| *at <= now_ms);
        let settled: Vec<(Like, Gathered)> = self.open.extract_if(.., is_due).collect();
        let mut events = Vec::new();
        for (like, gathered) in settled {
            let changes = self.changes.entry(like.family()).or_default();
            events.extend(gathered.into_events(like, &self.ids, changes));
        }
        events
    }

    /// Called after a pause of this node: the earlier return of a node does not explain the changes that follow.
    pub fn forget_returns(&mut self) {
        self.passages.retain(|_, passage| !passage.is_up);
    }

    /// The previous leader of the metadata group has already recorded the event `own`, under the id
    /// `recorded`. Later events name `recorded` as their cause.
    pub fn is_known_as(&mut self, own: &str, recorded: &str) {
        let causes = self.open.values_mut().filter_map(|gathered| gathered.cause.as_mut());
        let ids = self.passages.values_mut().map(|passage| &mut passage.id);
        causes
            .chain(ids)
            .chain(&mut self.operation)
            .filter(|id| *id == own)
            .for_each(|id| recorded.clone_into(id));
    }
}

impl Gathered {
    fn into_events(self, like: Like, ids: &Ids, changes: &mut Changes) -> Vec<Event> {
        let Self { since_ms, cause, from, mut to, partitions, .. } = self;
        to.extend(partitions.values().flat_map(BTreeMap::values).flatten());
        let topics: Vec<(String, BTreeSet<i32>)> =
            partitions.into_iter().map(|(topic, indexes)| (topic, indexes.into_keys().collect())).collect();
        let mut event = |topics: &[(String, BTreeSet<i32>)]| {
            let touched = topics.iter().map(|(topic, indexes)| (topic.clone(), ranges(indexes))).collect();
            Event {
                id: ids.next(),
                at_ms: since_ms,
                kind: like.kind,
                changes: changes.take(like.kind, topics),
                cause: cause.clone(),
                ..Event::of_partitions(touched, in_words(like.kind, &from, &to, cause.is_some()))
            }
        };
        topics.chunks(TOPICS_AT_ONCE).map(&mut event).collect()
    }
}

/// Describes the change for people.
fn in_words(kind: EventKind, from: &BTreeSet<BrokerId>, to: &BTreeSet<BrokerId>, has_cause: bool) -> String {
    let [lost, has] = [from, to].map(|ids| named_nodes(&ids.iter().copied().collect::<Vec<_>>()));
    match kind {
        EventKind::LeaderLost if has_cause => format!("no leader after losing {lost}"),
        // A leader that is up also steps down if it loses its majority.
        EventKind::LeaderLost => format!("no leader any more; it was {lost}"),
        EventKind::LeaderChanged if from == to => format!("{has} elected again"),
        EventKind::LeaderChanged => format!("leader {lost} → {has}"),
        EventKind::IsrShrank => format!("{lost} out of sync"),
        EventKind::IsrExpanded => format!("{lost} back in sync"),
        EventKind::MoveStarted => format!("moving to {has}"),
        _ => format!("moved to {has}"),
    }
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::{PartitionChange, numbers};
    use chronik_metadata::Topic;
    use uuid::Uuid;

    use super::*;

    fn topic(name: &str) -> Arc<Topic> {
        let (name, id) = (name.to_owned(), Uuid::nil());
        Arc::new(Topic { name, id, internal: false, partitions: vec![], config: BTreeMap::new() })
    }

    fn passes(node: BrokerId, kind: EventKind) -> Observation {
        Observation::One { kind, object: Object::Node(node), message: String::new(), detail: None }
    }

    fn seen(
        kind: EventKind,
        topic: &Arc<Topic>,
        index: i32,
        from: &[BrokerId],
        to: &[BrokerId],
    ) -> Observation {
        let is_led = matches!(kind, EventKind::LeaderLost | EventKind::LeaderChanged);
        let was = if is_led { from } else { &[1, 2, 3] };
        let [from, was, to] = [from, was, to].map(<[_]>::to_vec);
        Observation::Partition { kind, topic: topic.clone(), index, from, was, to }
    }

    fn gatherer() -> Gatherer {
        Gatherer::new(Arc::new(Ids::new(1, 7)))
    }

    #[test]
    fn what_follows_from_a_nodes_going_is_apart_from_what_came_before() {
        use EventKind::{LeaderChanged, NodeDown, NodeUp};
        let (orders, mut gatherer) = (topic("orders"), gatherer());
        gatherer.take_in(0, vec![seen(LeaderChanged, &orders, 2, &[2], &[3])]);
        gatherer.take_in(0, vec![passes(2, NodeUp)]);
        gatherer.take_in(100, vec![seen(LeaderChanged, &orders, 0, &[1], &[2])]);
        let [down] = &gatherer.take_in(200, vec![passes(2, NodeDown)])[..] else {
            panic!("it is reported at once")
        };
        gatherer.take_in(300, vec![seen(LeaderChanged, &orders, 1, &[2], &[3])]);
        let events = gatherer.settled(1300);
        let reported: Vec<_> = events
            .iter()
            .map(|event| (event.object.to_string(), event.cause.as_ref() == Some(&down.id)))
            .collect();
        let expected = [("orders-2", false), ("orders-0", false), ("orders-1", true)];
        assert_eq!(reported, expected.map(|(object, is_explained)| (object.to_owned(), is_explained)));
    }

    #[test]
    fn an_event_names_the_last_leader_of_its_own_changes() {
        let (orders, mut gatherer) = (topic("orders"), gatherer());
        for to in [1, 2] {
            gatherer.take_in(0, vec![seen(EventKind::LeaderChanged, &orders, 0, &[1], &[to])]);
        }
        gatherer.take_in(0, vec![seen(EventKind::LeaderChanged, &orders, 0, &[2], &[3])]);
        let messages: Vec<_> = gatherer.settled(1000).into_iter().map(|event| event.message).collect();
        assert_eq!(messages, ["orders-0: leader node 1 → node 2", "orders-0: leader node 2 → node 3"]);
    }

    #[test]
    fn a_return_before_a_pause_explains_no_election_after_it() {
        let (orders, mut gatherer) = (topic("orders"), gatherer());
        gatherer.take_in(0, vec![passes(2, EventKind::NodeUp)]);
        gatherer.forget_returns();
        gatherer.take_in(60_000, vec![seen(EventKind::LeaderChanged, &orders, 0, &[1], &[2])]);
        let causes: Vec<_> = gatherer.settled(61_000).into_iter().map(|event| event.cause).collect();
        assert_eq!(causes, [None]);
    }

    #[test]
    fn a_node_lost_with_10_000_partitions_is_three_events() {
        use EventKind::{IsrShrank, LeaderChanged, LeaderLost, NodeDown};
        let topics: Vec<_> = (0..100).map(|number| topic(&format!("topic-{number}"))).collect();
        let mut gatherer = gatherer();
        let [down] = &gatherer.take_in(0, vec![passes(2, NodeDown)])[..] else {
            panic!("it is reported at once")
        };
        let all = || topics.iter().flat_map(|topic| (0..100).map(move |index| (topic, index)));
        let lost = all().filter(|(_, index)| index % 3 == 0).map(|(t, i)| seen(LeaderLost, t, i, &[2], &[]));
        assert_eq!(gatherer.take_in(100, lost.collect()), []);
        for (at, index) in (0..100).enumerate() {
            let found = topics.iter().filter(|_| index % 3 == 0);
            let found = found.map(|topic| seen(LeaderChanged, topic, index, &[2], &[1 + index % 2 * 2]));
            let shrunk = topics.iter().map(|topic| seen(IsrShrank, topic, index, &[2], &[1, 3]));
            gatherer.take_in(200 + at as i64, found.chain(shrunk).collect());
        }
        assert_eq!(gatherer.settled(1200), [], "more may come");
        assert_eq!(gatherer.due_ms(), Some(1299));
        let events = gatherer.settled(1299);
        let reported: Vec<_> =
            events.iter().map(|event| (event.message.as_str(), event.cause.as_deref())).collect();
        let cause = Some(down.id.as_str());
        assert_eq!(
            reported,
            [
                ("3400 partitions: leader node 2 → nodes 1, 3", cause),
                ("10000 partitions: node 2 out of sync", cause)
            ]
        );
        assert!(events[0].touches("topic-7", Some(33)) && !events[0].touches("topic-7", Some(34)));
        let leaders: Vec<_> = events[0].changes.iter().map(|c| (c.leader_before, c.leader)).collect();
        assert_eq!(
            leaders,
            [(Some(2), Some(1)), (Some(2), Some(3))],
            "a moment without a leader is not reported"
        );
        assert_eq!(
            events[0].changes[1].partitions["topic-7"],
            "3,9,15,21,27,33,39,45,51,57,63,69,75,81,87,93,99"
        );
        let [PartitionChange { isr_before, isr, partitions, .. }] = &events[1].changes[..] else { panic!() };
        assert_eq!((&isr_before[..], &isr[..], partitions.len()), (&[1, 2, 3][..], &[1, 3][..], 100));
        let bytes = events.iter().map(|event| serde_json::to_vec(event).unwrap().len()).sum::<usize>();
        assert!(bytes < 32 << 10, "{bytes} bytes for all of it");
        assert_eq!(gatherer.due_ms(), None);
    }

    #[test]
    fn what_comes_back_to_a_node_is_explained_by_its_return_for_a_while() {
        use EventKind::{IsrExpanded, LeaderChanged, NodeUp};
        let (orders, mut gatherer) = (topic("orders"), gatherer());
        let up = gatherer.take_in(0, vec![passes(2, NodeUp)]).remove(0);
        gatherer.take_in(10, vec![seen(IsrExpanded, &orders, 3, &[2], &[1, 2])]);
        gatherer.take_in(20, vec![seen(LeaderChanged, &orders, 3, &[1], &[2])]);
        let events = gatherer.settled(5000);
        let reported: Vec<_> = events.iter().map(|e| (e.object.to_string(), e.message.as_str())).collect();
        let expected = ["orders-3: leader node 1 → node 2", "orders-3: node 2 back in sync"];
        assert_eq!(reported, expected.map(|message| ("orders-3".to_owned(), message)));
        assert!(events.iter().all(|event| event.cause.as_ref() == Some(&up.id)));
        gatherer.take_in(COMING_MS, vec![seen(LeaderChanged, &orders, 3, &[1], &[2])]);
        assert_eq!(gatherer.settled(2 * COMING_MS)[0].cause, None);
    }

    #[test]
    fn from_the_newest_event_backwards_each_change_begins_where_the_one_before_it_ended() {
        use EventKind::{LeaderChanged, LeaderLost, NodeDown};
        let (orders, mut gatherer, mut events) = (topic("orders"), gatherer(), Vec::new());
        gatherer.take_in(0, vec![passes(1, NodeDown), passes(2, NodeDown)]);
        // One partition is led by one node after the other, while others keep what is gathered about each of them open.
        let (mut leader, mut look) = (vec![1], 0);
        for at_ms in (0..30_000).step_by(400) {
            let next = if look % 5 == 4 { vec![] } else { vec![1 + look % 3] };
            if next != leader {
                let kind = if next.is_empty() { LeaderLost } else { LeaderChanged };
                let from = if leader.is_empty() { vec![3] } else { leader.clone() };
                let change = Observation::Partition {
                    kind,
                    topic: orders.clone(),
                    index: 0,
                    from,
                    was: leader.clone(),
                    to: next.clone(),
                };
                leader = next;
                gatherer.take_in(at_ms, vec![change]);
            }
            let other = seen(LeaderChanged, &orders, look + 1, &[1 + look % 2], &[3]);
            gatherer.take_in(at_ms, vec![other]);
            events.extend(gatherer.settled(at_ms));
            look += 1;
        }
        events.extend(gatherer.settled(i64::MAX));
        events.sort_by_key(|event| event.at_ms);
        let mut now = leader.first().copied();
        let mut reported = 0;
        for change in events.iter().rev().flat_map(|event| &event.changes) {
            if numbers(&change.partitions["orders"]).any(|index| index == 0) {
                assert_eq!(change.leader, now);
                now = change.leader_before;
                reported += 1;
            }
        }
        assert_eq!(now, Some(1));
        assert!((2..=4).contains(&reported), "{reported} times in 30 seconds");
    }

    #[test]
    fn a_loss_that_lasts_is_reported_and_names_what_another_node_has_recorded() {
        let (orders, mut gatherer) = (topic("orders"), gatherer());
        let down = gatherer.take_in(0, vec![passes(2, EventKind::NodeDown)]).remove(0);
        gatherer.take_in(0, vec![seen(EventKind::LeaderLost, &orders, 0, &[2], &[])]);
        gatherer.is_known_as(&down.id, "3-x-9");
        let lost = gatherer.settled(QUIET_MS).remove(0);
        assert_eq!(lost.message, "orders-0: no leader after losing node 2");
        assert_eq!(lost.cause.as_deref(), Some("3-x-9"));
    }
}
