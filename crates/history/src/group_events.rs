//! Events about evicted members, expired offsets and unread records, merged so that their number is bounded.
//!
//! An event has one group and one kind. The first is due at once, and later occurrences are merged for an interval that
//! doubles while they continue. Each kind also has a budget for all groups together.
//!
//! Must never: name two groups in one event, or name a topic that is not a key of the event's `partitions`.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use chronik_admin_types::v1::{Event, EventDetail, EventKind, GroupEventKind, Object, ranges};
use chronik_util::units::{count, duration, seconds_between};

use super::recorder::Ids;

/// The interval after a group's first event of a kind, in milliseconds.
const MIN_INTERVAL_MS: i64 = 60_000;
const MAX_INTERVAL_MS: i64 = 3_600_000;
/// The most events of one kind at once. The budget regains one in each `REFILL_INTERVAL_MS`.
const BURST: i64 = 200;
const REFILL_INTERVAL_MS: i64 = 60_000;
/// How often the events beyond the budget are counted in an event of the node, in milliseconds.
const SUMMARY_INTERVAL_MS: i64 = 600_000;
/// The most pairs of group and kind that are followed, and the most partitions of all their pending events.
const MAX_SERIES: usize = 10_000;
const MAX_PARTITIONS: usize = 200_000;
/// The most topics of an event, and the most ranges and clients in its message.
const MAX_TOPICS: usize = 100;
const MAX_RANGES: usize = 20;
const MAX_CLIENTS: usize = 3;
/// The longest name of a group or client in an event, in bytes.
const MAX_NAME: usize = 1024;

/// Offsets of one partition that a group has not read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnreadRange {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The offsets. For an expired offset, the range begins with it and may be empty.
    pub offsets: Range<i64>,
    /// For skipped records, the first of these offsets that is still in the log.
    pub kept_from: Option<i64>,
}

/// The occurrences that are not reported yet, and the state of the limits.
#[derive(Debug, Default)]
pub struct GroupEvents {
    series: BTreeMap<(GroupEventKind, String), Series>,
    budgets: BTreeMap<GroupEventKind, Budget>,
    pending_partitions: usize,
}

/// The events of one group and kind.
#[derive(Debug, Default)]
struct Series {
    pending: Option<Pending>,
    due_ms: i64,
    interval_ms: i64,
}

#[derive(Debug, Default)]
struct Pending {
    first_ms: i64,
    last_ms: i64,
    /// The number of evicted members, by cause.
    causes: BTreeMap<&'static str, u64>,
    clients: BTreeSet<String>,
    /// By topic: its partitions, and the number of their offsets.
    topics: BTreeMap<String, (BTreeSet<i32>, u64)>,
    ranges: Vec<UnreadRange>,
    further_ranges: u64,
    offsets: u64,
}

#[derive(Debug, Default)]
struct Budget {
    /// When the budget is full again.
    full_ms: i64,
    omitted: u64,
    summary_due_ms: i64,
}

impl Budget {
    fn take(&mut self, now_ms: i64) -> bool {
        let full_ms = self.full_ms.max(now_ms) + REFILL_INTERVAL_MS;
        let is_allowed = full_ms - now_ms <= BURST * REFILL_INTERVAL_MS;
        if is_allowed {
            self.full_ms = full_ms;
        } else {
            self.omitted += 1;
        }
        is_allowed
    }
}

impl GroupEvents {
    /// Adds an evicted member. `cause` follows a number of members, as in "2 exceeded max.poll.interval.ms".
    pub fn note_eviction(&mut self, group: &str, client: &str, cause: &'static str, now_ms: i64) {
        let Some(pending) = self.pending(GroupEventKind::MemberEvicted, group, now_ms) else { return };
        *pending.causes.entry(cause).or_default() += 1;
        if pending.clients.len() < MAX_CLIENTS {
            pending.clients.insert(shortened(client));
        }
    }

    /// Adds offsets that have expired, were deleted or were skipped.
    pub fn note_offsets(&mut self, kind: GroupEventKind, group: &str, range: UnreadRange, now_ms: i64) {
        let has_space = self.pending_partitions < MAX_PARTITIONS;
        let is_new = self.pending(kind, group, now_ms).is_some_and(|pending| pending.add(range, has_space));
        self.pending_partitions += usize::from(is_new);
    }

    fn pending(&mut self, kind: GroupEventKind, group: &str, now_ms: i64) -> Option<&mut Pending> {
        let key = (kind, shortened(group));
        if self.series.len() >= MAX_SERIES && !self.series.contains_key(&key) {
            self.budgets.entry(kind).or_default().omitted += 1;
            return None;
        }
        let series = self.series.entry(key).or_default();
        if series.is_over(now_ms) {
            *series = Series::default();
        }
        let pending =
            series.pending.get_or_insert_with(|| Pending { first_ms: now_ms, ..Pending::default() });
        pending.last_ms = now_ms;
        Some(pending)
    }

    /// Whether [`Self::due`] has nothing left to report or to forget.
    pub fn is_idle(&self) -> bool {
        self.series.is_empty() && self.budgets.values().all(|budget| budget.omitted == 0)
    }

    /// Returns the events of `node` that are due at `now_ms`, in milliseconds since 1970. Those beyond the budget are
    /// only logged.
    pub fn due(&mut self, node: i32, now_ms: i64, ids: &Ids) -> Vec<Event> {
        self.series.retain(|_, series| !series.is_over(now_ms));
        let mut events = Vec::new();
        for ((kind, group), series) in &mut self.series {
            // After the clock has gone back, an event must not wait until it has caught up.
            series.due_ms = series.due_ms.min(now_ms + series.interval_ms);
            let Some(pending) = series.pending.take_if(|_| series.due_ms <= now_ms) else { continue };
            self.pending_partitions -= pending.topics.values().map(|(all, _)| all.len()).sum::<usize>();
            series.interval_ms = (series.interval_ms * 2).clamp(MIN_INTERVAL_MS, MAX_INTERVAL_MS);
            series.due_ms = now_ms + series.interval_ms;
            let event = pending.into_event(*kind, group);
            tracing::info!(event = ?event.message, "group event");
            if self.budgets.entry(*kind).or_default().take(now_ms) {
                events.push(Event { id: ids.next(), ..event });
            }
        }
        for (kind, budget) in &mut self.budgets {
            if budget.omitted > 0 && budget.summary_due_ms <= now_ms {
                budget.summary_due_ms = now_ms + SUMMARY_INTERVAL_MS;
                let omitted = count(std::mem::take(&mut budget.omitted), "further event");
                events.push(Event {
                    id: ids.next(),
                    at_ms: now_ms,
                    object: Object::Node(node),
                    detail: Some(EventDetail::Group(*kind)),
                    message: format!("{}: node {node} omitted {omitted}; see its log", kind.name()),
                    ..Event::default()
                });
            }
        }
        events
    }
}

impl Series {
    /// Whether nothing has happened for two intervals since the last event.
    fn is_over(&self, now_ms: i64) -> bool {
        self.pending.is_none() && now_ms >= self.due_ms + self.interval_ms
    }
}

impl Pending {
    /// Returns whether the range has added a partition. The first one is always added.
    fn add(&mut self, range: UnreadRange, has_space: bool) -> bool {
        let offsets = u64::try_from(range.offsets.end.saturating_sub(range.offsets.start)).unwrap_or(0);
        self.offsets = self.offsets.saturating_add(offsets);
        let is_listed = self.topics.len() < MAX_TOPICS || self.topics.contains_key(&range.topic);
        if !(is_listed && (has_space || self.topics.is_empty())) {
            self.further_ranges += 1;
            return false;
        }
        let (partitions, sum) = self.topics.entry(range.topic.clone()).or_default();
        *sum = sum.saturating_add(offsets);
        let is_new = partitions.insert(range.partition);
        let precedes = |earlier: &&mut UnreadRange| {
            (&earlier.topic, earlier.partition, earlier.offsets.end, earlier.kept_from)
                == (&range.topic, range.partition, range.offsets.start, range.kept_from)
        };
        if let Some(earlier) = self.ranges.iter_mut().find(precedes) {
            earlier.offsets.end = range.offsets.end;
        } else if self.ranges.len() < MAX_RANGES {
            self.ranges.push(range);
        } else {
            self.further_ranges += 1;
        }
        is_new
    }

    fn into_event(mut self, kind: GroupEventKind, group: &str) -> Event {
        self.ranges.sort_by_key(|range| (range.topic.clone(), range.partition, range.offsets.start));
        let period = match seconds_between(self.first_ms, self.last_ms) {
            0..10 => String::new(),
            seconds => format!(" within {}", duration(seconds)),
        };
        let further =
            (self.further_ranges > 0).then(|| format!("and {}", count(self.further_ranges, "other")));
        let listed: Vec<_> = self.ranges.iter().map(|range| range_text(kind, range)).chain(further).collect();
        let (offsets, listed) = (count(self.offsets, "offset"), listed.join(", "));
        let text = match kind {
            GroupEventKind::MemberEvicted => {
                let members = count(self.causes.values().sum(), "member");
                let causes: Vec<_> =
                    self.causes.iter().map(|(cause, number)| format!("{number} {cause}")).collect();
                let clients = Vec::from_iter(self.clients).join(", ");
                format!("lost {members}{period}: {} ({clients})", causes.join(", "))
            }
            GroupEventKind::OffsetsExpired => {
                format!(
                    "lost its unused offsets{period}, so auto.offset.reset decides where it continues: {listed}"
                )
            }
            GroupEventKind::UnreadDeleted => {
                format!("lost {offsets}{period}, deleted before it had committed them: {listed}")
            }
            GroupEventKind::RecordsSkipped => {
                format!("skipped {offsets}{period}, because its position had left the log: {listed}")
            }
        };
        let deleted = self.topics.iter().filter(|_| kind == GroupEventKind::UnreadDeleted);
        Event {
            at_ms: self.last_ms,
            kind: EventKind::Other,
            object: Object::Group(group.to_owned()),
            detail: Some(EventDetail::Group(kind)),
            message: format!("{}: group {group} {text}", kind.name()),
            records: deleted.map(|(topic, (_, offsets))| (topic.clone(), *offsets)).collect(),
            partitions: self.topics.iter().map(|(topic, (all, _))| (topic.clone(), ranges(all))).collect(),
            ..Event::default()
        }
    }
}

fn range_text(kind: GroupEventKind, range: &UnreadRange) -> String {
    let UnreadRange { topic, partition, offsets, kept_from } = range;
    let from = |first: i64| match offsets.end.saturating_sub(1) {
        last if last <= first => first.to_string(),
        last => format!("{first} to {last}"),
    };
    let (start, is_expiry) = (offsets.start, kind == GroupEventKind::OffsetsExpired);
    match kept_from {
        _ if is_expiry && offsets.is_empty() => format!("{topic}-{partition} at {start}"),
        _ if is_expiry => format!("{topic}-{partition} at {start} ({} unread)", from(start)),
        Some(kept) => format!("{topic}-{partition} from {} ({} still in the log)", from(start), from(*kept)),
        None => format!("{topic}-{partition} from {}", from(start)),
    }
}

fn shortened(name: &str) -> String {
    let (kept, rest) = name.split_at(name.floor_char_boundary(MAX_NAME));
    if rest.is_empty() { kept.to_owned() } else { format!("{kept}…") }
}

#[cfg(test)]
mod tests {
    use GroupEventKind::{OffsetsExpired, RecordsSkipped, UnreadDeleted};

    use super::*;

    const HOUR_MS: i64 = 3_600_000;

    fn range(topic: &str, partition: i32, offsets: Range<i64>) -> UnreadRange {
        UnreadRange { topic: topic.into(), partition, offsets, kept_from: None }
    }

    fn due(events: &mut GroupEvents, now_ms: i64) -> Vec<Event> {
        events.due(1, now_ms, &Ids::new(1, 7))
    }

    #[test]
    fn each_event_has_one_group_with_its_topics_and_ranges() {
        let mut events = GroupEvents::default();
        let skipped = UnreadRange { kept_from: Some(50), ..range("orders", 0, 1..1000) };
        events.note_offsets(RecordsSkipped, "billing", skipped, 0);
        events.note_offsets(UnreadDeleted, "audit", range("orders", 2, 1..50), 0);
        events.note_offsets(UnreadDeleted, "audit", range("orders", 2, 50..60), 0);
        events.note_offsets(OffsetsExpired, "old", range("orders", 1, 7..7), 0);
        events.note_offsets(OffsetsExpired, "old", range("orders", 0, 5..9), 0);
        let recorded = due(&mut events, 0);
        let messages: Vec<_> = recorded.iter().map(|event| event.message.as_str()).collect();
        assert_eq!(
            messages,
            [
                "offsets_expired: group old lost its unused offsets, so auto.offset.reset decides where it continues: orders-0 at 5 (5 to 8 unread), orders-1 at 7",
                "unread_deleted: group audit lost 59 offsets, deleted before it had committed them: orders-2 from 1 to 59",
                "records_skipped: group billing skipped 999 offsets, because its position had left the log: orders-0 from 1 to 999 (50 to 999 still in the log)",
            ]
        );
        let deleted = &recorded[1];
        assert_eq!(
            (&deleted.object, deleted.subkind()),
            (&Object::Group("audit".into()), Some("unread_deleted"))
        );
        assert_eq!((deleted.partitions["orders"].as_str(), deleted.records["orders"]), ("2", 59));
        assert_eq!(deleted.kind, EventKind::Other, "version 2.5 reads this kind");
    }

    #[test]
    fn a_crash_loop_leaves_an_event_an_hour_and_no_eviction_is_uncounted() {
        let (mut events, mut recorded) = (GroupEvents::default(), Vec::new());
        for now_ms in (0..27 * HOUR_MS).step_by(10_000) {
            if now_ms < 24 * HOUR_MS {
                events.note_eviction("billing", "app on 10.0.0.1", "timed out", now_ms);
            }
            recorded.extend(due(&mut events, now_ms));
        }
        assert_eq!(
            recorded[0].message,
            "member_evicted: group billing lost 1 member: 1 timed out (app on 10.0.0.1)"
        );
        let members = |event: &Event| event.message.split(' ').nth(4).unwrap().parse::<u64>().unwrap();
        assert_eq!((recorded.len(), recorded.iter().map(members).sum::<u64>()), (30, 24 * 360));
        assert!(events.is_idle());
        events.note_eviction("billing", "app", "timed out", 27 * HOUR_MS);
        assert_eq!(due(&mut events, 27 * HOUR_MS).len(), 1, "after a quiet time the next one is due at once");
    }

    #[test]
    fn ten_thousand_partitions_or_topics_are_one_small_event() {
        let mut events = GroupEvents::default();
        for index in 0..10_000 {
            events.note_offsets(UnreadDeleted, "a", range("orders", index, 0..10), 0);
            events.note_offsets(UnreadDeleted, "b", range(&format!("t{index}"), 0, 0..10), 0);
        }
        let recorded = due(&mut events, 0);
        assert_eq!((recorded.len(), events.pending_partitions), (2, 0));
        assert_eq!(recorded[0].partitions["orders"], "0-9999");
        for event in recorded {
            assert!(event.message.contains("100,000 offsets") && event.message.ends_with("and 9,980 others"));
            assert!(serde_json::to_string(&event).unwrap().len() < 4096);
        }
    }

    #[test]
    fn the_groups_beyond_the_budget_are_counted_and_leave_the_other_kinds_their_budget() {
        let mut events = GroupEvents::default();
        for group in 0..5_000 {
            events.note_eviction(&format!("g{group}"), "app", "timed out", 0);
        }
        events.note_offsets(RecordsSkipped, "billing", range("orders", 0, 0..1), 0);
        let recorded = due(&mut events, 0);
        let [.., skipped, summary] = &*recorded else { panic!("{recorded:?}") };
        assert_eq!((recorded.len(), &skipped.object), (202, &Object::Group("billing".into())));
        assert_eq!(summary.message, "member_evicted: node 1 omitted 4,800 further events; see its log");
        events.note_eviction("later", "app", "timed out", REFILL_INTERVAL_MS);
        assert_eq!(due(&mut events, REFILL_INTERVAL_MS).len(), 1);
    }
}
