//! The recent activity of a node's clients, in intervals of seconds for the last minute and of minutes before.
//!
//! Must never: omit a client without reporting an overflow.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::{Activity, ClientKey, ErrorCount, RecordBytes, stem};

/// How long activity is kept, unless the memory is needed.
pub const RETENTION_MS: u64 = 30 * 60_000;
const FINE_INTERVAL_MS: u64 = 5_000;
const COARSE_INTERVAL_MS: u64 = 60_000;
pub(crate) const MAX_HISTORY_BYTES: usize = 32 << 20;
const MAX_TABLE_BYTES: usize = 6 << 20;
/// A larger table admits no further client.
const ADMISSION_BYTES: usize = MAX_TABLE_BYTES / 4 * 3;
/// The most clients of a table that have not authenticated, so that they cannot displace the others.
const MAX_UNAUTHENTICATED: usize = 200;
const MAX_REPORT_BYTES: usize = 2 << 20;
/// The partitions that are kept of each activity, in the first quarter of a table and in the rest.
const BUSIEST_PARTITIONS: [usize; 2] = [64, 6];
/// The most topics that are reported of a producer.
const MAX_PRODUCED_TOPICS: usize = 16;

/// The activity of clients, within a fixed amount of memory.
#[derive(Debug, Default)]
pub struct ClientTable {
    pub(crate) clients: BTreeMap<ClientKey, Box<Activity>>,
    bytes: usize,
    unauthenticated: usize,
    has_overflowed: bool,
}

impl ClientTable {
    /// Adds to the activity of a client, as far as the memory allows.
    pub fn add(&mut self, key: ClientKey, mut activity: Activity) {
        activity.keep_busiest_partitions(BUSIEST_PARTITIONS[usize::from(self.bytes > MAX_TABLE_BYTES / 4)]);
        let unauthenticated = self.unauthenticated + usize::from(key.principal.is_none());
        match self.clients.get_mut(&key) {
            Some(sum) if self.bytes < MAX_TABLE_BYTES => {
                self.bytes -= sum.heap_bytes();
                sum.add(&activity);
                self.bytes += sum.heap_bytes();
            }
            Some(sum) => {
                sum.counters.add(&activity.counters);
                self.has_overflowed = true;
            }
            None if self.bytes < ADMISSION_BYTES && unauthenticated <= MAX_UNAUTHENTICATED => {
                self.unauthenticated = unauthenticated;
                self.bytes += entry_bytes(&key, &activity);
                self.clients.insert(key, Box::new(activity));
            }
            None => self.has_overflowed = true,
        }
    }

    /// Adds all clients of another table.
    pub fn append(&mut self, other: Self) {
        self.has_overflowed |= other.has_overflowed;
        for (key, activity) in other.clients {
            self.add(key, *activity);
        }
    }

    /// The errors of all clients.
    pub fn errors(&self) -> impl Iterator<Item = (&ClientKey, &ErrorCount)> {
        self.clients.iter().flat_map(|(key, it)| it.errors.entries().iter().map(move |error| (key, error)))
    }
}

fn entry_bytes(key: &ClientKey, activity: &Activity) -> usize {
    let names = key.client_id.len() + key.principal.as_ref().map_or(0, String::len);
    2 * size_of::<ClientKey>() + names + size_of::<Activity>() + activity.heap_bytes()
}

#[derive(Debug)]
struct Interval {
    start_ms: u64,
    end_ms: u64,
    table: ClientTable,
}

impl Interval {
    /// Whether it has the memory for the table's clients.
    fn can_take(&self, table: &ClientTable) -> bool {
        let new = table.clients.iter().filter(|(key, _)| !self.table.clients.contains_key(key));
        let bytes: usize = new.map(|(key, activity)| entry_bytes(key, activity)).sum();
        self.table.bytes + bytes < ADMISSION_BYTES
    }
}

/// Selects the clients of a [`Report`].
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Selection {
    /// The period to cover. It is extended to whole intervals.
    pub window_ms: u64,
    /// A whole client id, its [`stem`], or a principal, user name, group or IP address.
    pub name: Option<String>,
    /// Further clients that have this name. Only the coordinator of a group knows its clients.
    pub also_named: BTreeSet<ClientKey>,
    /// A substring of the client id.
    pub client_id: Option<String>,
    /// A substring of the principal.
    pub principal: Option<String>,
    /// A substring of the software.
    pub software: Option<String>,
    /// The id and name of a topic that the clients use or fail to use.
    pub topic: Option<(Uuid, String)>,
    /// Narrows `topic` to one partition.
    pub partition: Option<i32>,
}

impl Selection {
    fn matches(&self, key: &ClientKey, activity: &Activity) -> bool {
        let contains = |text: Option<&str>, part: Option<&str>| {
            part.is_none_or(|part| text.is_some_and(|text| text.contains(part)))
        };
        let errors = || activity.errors.entries().iter();
        let has_name = |name: &str| {
            [Some(&*key.client_id), Some(stem(&key.client_id)), key.principal.as_deref(), key.user()]
                .contains(&Some(name))
                || activity.groups.contains_key(name)
                || self.also_named.contains(key)
                || name.parse().is_ok_and(|host| activity.hosts.contains(&host))
                // The resource of a failed login is its user.
                || (key.principal.is_none()
                    && errors().any(|error| error.resource == name.trim_start_matches("User:")))
        };
        let uses = |topic: &str| {
            self.bytes(activity) != RecordBytes::default()
                || (self.partition.is_none() && errors().any(|error| error.resource == topic))
        };
        self.name.as_deref().is_none_or(has_name)
            && contains(Some(&key.client_id), self.client_id.as_deref())
            && contains(key.principal.as_deref(), self.principal.as_deref())
            && contains(activity.software.as_deref(), self.software.as_deref())
            && self.topic.as_ref().is_none_or(|(_, name)| uses(name))
    }

    /// Whether the client may belong to the application of the named client.
    fn is_related(&self, key: &ClientKey) -> bool {
        self.name.as_deref().is_some_and(|name| stem(name) == stem(&key.client_id))
    }

    fn bytes(&self, activity: &Activity) -> RecordBytes {
        let Some((topic, _)) = self.topic else {
            let counters = &activity.counters;
            return RecordBytes { produced: counters.produced_bytes, fetched: counters.fetched_bytes };
        };
        let selected = (topic, self.partition.unwrap_or(0))..=(topic, self.partition.unwrap_or(i32::MAX));
        let mut sum = RecordBytes::default();
        activity.partitions.range(selected).for_each(|(_, bytes)| sum.add(*bytes));
        sum
    }
}

/// What one node has measured.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    /// The node's clock, in milliseconds since 1970.
    pub now_ms: i64,
    /// The period that it covers.
    pub window_ms: u64,
    /// Whether clients or their details are missing.
    pub has_overflowed: bool,
    /// The clients.
    pub clients: Vec<ReportedClient>,
}

/// A client in a [`Report`].
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ReportedClient {
    /// Its key.
    pub key: ClientKey,
    /// Its activity.
    pub activity: Activity,
    /// Its bytes in the selected partitions.
    pub bytes: RecordBytes,
    /// The time since the start of its first interval.
    pub span_ms: u64,
    /// Some of the topics that it has written to.
    pub produced_topics: BTreeSet<Uuid>,
    /// False if it is reported only because it may explain the problems of a selected client.
    pub is_selected: bool,
}

/// The recent activity of all clients. Its times are milliseconds since the node started.
#[derive(Debug, Default)]
pub struct History {
    /// Consecutive intervals, oldest first.
    intervals: VecDeque<Interval>,
}

impl History {
    /// Records the activity since the last call.
    pub fn record(&mut self, uptime_ms: u64, table: ClientTable) {
        match self.intervals.back_mut() {
            Some(last) if uptime_ms <= last.start_ms + FINE_INTERVAL_MS && last.can_take(&table) => {
                last.end_ms = last.end_ms.max(uptime_ms);
                last.table.append(table);
            }
            last => {
                let start_ms = last.map_or(0, |last| last.end_ms);
                self.intervals.push_back(Interval { start_ms, end_ms: uptime_ms.max(start_ms), table });
                self.coarsen(uptime_ms);
            }
        }
        let is_expired = |first: &Interval| first.end_ms + RETENTION_MS < uptime_ms;
        while self.bytes() > MAX_HISTORY_BYTES || self.intervals.front().is_some_and(is_expired) {
            self.intervals.pop_front();
        }
    }

    fn coarsen(&mut self, uptime_ms: u64) {
        for next in std::mem::take(&mut self.intervals) {
            match self.intervals.back_mut() {
                Some(last)
                    if next.end_ms + COARSE_INTERVAL_MS <= uptime_ms
                        && next.end_ms <= last.start_ms + COARSE_INTERVAL_MS
                        && last.can_take(&next.table) =>
                {
                    last.end_ms = next.end_ms;
                    last.table.append(next.table);
                }
                _ => self.intervals.push_back(next),
            }
        }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.intervals.iter().map(|interval| interval.table.bytes).sum()
    }

    /// Whether the client has had this error before.
    pub fn has_error(&self, key: &ClientKey, error: &ErrorCount) -> bool {
        let activities = self.intervals.iter().rev().filter_map(|interval| interval.table.clients.get(key));
        activities.flat_map(|it| it.errors.entries()).any(|it| (it.api, it.code) == (error.api, error.code))
    }

    /// Reports the selected clients up to the last [`record`](Self::record). If they are too many, those with errors
    /// and the busiest are kept.
    pub fn report(&self, selection: &Selection, now_ms: i64) -> Report {
        let end_ms = self.intervals.back().map_or(0, |last| last.end_ms);
        let intervals = || self.intervals.iter().filter(|it| end_ms - it.end_ms < selection.window_ms);
        let mut clients = BTreeMap::<&ClientKey, Box<ReportedClient>>::new();
        for (key, activity) in intervals().flat_map(|interval| &interval.table.clients) {
            let is_selected = selection.matches(key, activity);
            if is_selected || activity.has_changed_membership() || selection.is_related(key) {
                clients.entry(key).or_default().is_selected |= is_selected;
            }
        }
        for interval in intervals() {
            for (key, activity) in &interval.table.clients {
                let Some(client) = clients.get_mut(key) else { continue };
                client.span_ms = client.span_ms.max(end_ms - interval.start_ms);
                client.bytes.add(selection.bytes(activity));
                client.activity.add(activity);
                for ((topic, _), bytes) in std::mem::take(&mut client.activity.partitions) {
                    if bytes.produced > 0 && client.produced_topics.len() < MAX_PRODUCED_TOPICS {
                        client.produced_topics.insert(topic);
                    }
                }
            }
        }
        let mut clients = Vec::from_iter(clients);
        clients.sort_by_key(|(key, it)| {
            let is_failing = it.activity.counters.errors > 0;
            Reverse((
                it.is_selected,
                key.principal.is_some(),
                is_failing,
                it.bytes.produced + it.bytes.fetched,
            ))
        });
        let mut report = Report {
            now_ms,
            window_ms: intervals().next().map_or(0, |first| end_ms - first.start_ms),
            has_overflowed: intervals().any(|interval| interval.table.has_overflowed),
            clients: Vec::new(),
        };
        let mut bytes = 0;
        for (key, client) in clients {
            bytes += entry_bytes(key, &client.activity);
            if bytes > MAX_REPORT_BYTES {
                report.has_overflowed = true;
                break;
            }
            report.clients.push(ReportedClient { key: key.clone(), ..*client });
        }
        report
    }
}
