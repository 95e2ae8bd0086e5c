//! The query for the bytes that topics and principals have written, read and stored.
//!
//! A log does not record its producers. A topic's stored bytes are therefore divided among the principals that wrote its
//! latest bytes.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use chronik_admin_types::v1::{
    OTHER_NAME, TrafficUsage, TrafficUsageFilter, UNKNOWN_PRINCIPAL, UsageGrouping, UsageRow,
};

use super::block::Resolution;
use super::reader::{Coverage, Grid, Sizes, update};
use super::{COARSE_STEP_MS, Measure, RETENTION_MS, Reader, STEP_MS, round_down, round_up};
use crate::select::DEFAULT_LIMIT;

const SEPARATORS: [char; 3] = ['.', '-', '_'];
/// A size counts for this many steps, so that an election does not make it unknown.
const SIZE_STEPS: i64 = 3;
/// A topic's known producers also get the rest of its size if that is at most one part in this many. Transaction
/// markers, for example, have no producer.
const NEGLIGIBLE: u64 = 50;

#[derive(Default)]
struct Sums {
    bytes_in: u64,
    bytes_out: u64,
    stored_bytes: u64,
    lacks_size: bool,
}

/// The part of a topic's size that has no principal yet.
struct Remainder {
    size: u64,
    bytes: u64,
    last_writer: Option<String>,
}

impl Reader<'_> {
    /// The usage in a period.
    pub fn usage(&self, filter: &TrafficUsageFilter) -> TrafficUsage {
        let (period, topic) = (self.period(filter.since_ms, filter.until_ms), filter.topic.as_deref());
        let prefixes: Vec<&str> =
            filter.prefixes.iter().flat_map(|all| all.split(',')).filter(|it| !it.is_empty()).collect();
        let mut rows: BTreeMap<String, Sums> =
            prefixes.iter().map(|it| ((*it).to_owned(), Sums::default())).collect();
        let is_listed = |name: &str| topic.is_some() || !self.is_internal(name);
        let mut add = |topic: &str, principal: &str, change: &dyn Fn(&mut Sums)| {
            if filter.principal.as_ref().is_none_or(|only| only == principal) {
                let name = match filter.by {
                    UsageGrouping::Topic => topic,
                    UsageGrouping::Principal => principal,
                    UsageGrouping::Prefix => prefix(topic, &prefixes),
                };
                update(&mut rows, name, change);
            }
        };
        self.scan(&period, &[Measure::BytesIn, Measure::BytesOut], topic, |series| {
            let bytes = series.sum();
            if bytes > 0 && is_listed(series.topic) {
                let is_in = series.measure == Measure::BytesIn;
                add(series.topic, series.owner, &|sums| {
                    *(if is_in { &mut sums.bytes_in } else { &mut sums.bytes_out }) += bytes;
                });
            }
        });
        let sizes = self.sizes(period.end, topic);
        let has_sizes = sizes.is_some();
        let mut store = |topic: &str, principal: &str, size: Option<u64>| {
            add(topic, principal, &|sums| {
                sums.stored_bytes += size.unwrap_or(0);
                sums.lacks_size |= size.is_none();
            });
        };
        let mut sizes = sizes.unwrap_or_default();
        sizes.retain(|name, _| is_listed(name));
        if filter.by == UsageGrouping::Principal || filter.principal.is_some() {
            self.attribute(sizes, period.end, topic, &mut store);
        } else {
            for (topic, size) in sizes {
                store(&topic, "", size);
            }
        }
        let mut rows: Vec<UsageRow> = (rows.into_iter())
            .map(|(name, Sums { bytes_in, bytes_out, stored_bytes, lacks_size })| UsageRow {
                name,
                bytes_in,
                bytes_out,
                stored_bytes: (has_sizes && !lacks_size).then_some(stored_bytes),
            })
            .collect();
        rows.sort_by_key(|row| Reverse((row.bytes_in.saturating_add(row.bytes_out), row.stored_bytes)));
        let total = rows.len() as u64;
        rows.truncate(filter.limit.unwrap_or(DEFAULT_LIMIT));
        let (coverage, first_ms) =
            self.coverage(&Grid { period: period.clone(), step_ms: self.step_at(period.start) });
        TrafficUsage {
            since_ms: first_ms.unwrap_or(period.start),
            until_ms: period.end.min(self.now_ms),
            recorded_ms: coverage.iter().map(Coverage::recorded_ms).sum(),
            by: filter.by,
            rows,
            total,
            missing_nodes: Vec::from_iter(
                coverage.iter().flat_map(Coverage::missing_nodes).collect::<BTreeSet<_>>(),
            ),
        }
    }

    fn is_internal(&self, topic: &str) -> bool {
        topic.starts_with('_') && self.image.topic(topic).is_some_and(|topic| topic.internal)
    }

    /// The sizes of the topics that existed at the end of a step; `None` if no node has measured then.
    fn sizes(&self, end_ms: i64, topic: Option<&str>) -> Option<BTreeMap<String, Option<u64>>> {
        let step_ms = self.step_at(end_ms - SIZE_STEPS * STEP_MS);
        let period = round_up(end_ms, step_ms) - SIZE_STEPS * step_ms..end_ms;
        let (mut sizes, mut last_ms) = (BTreeMap::<String, (Sizes, i64)>::new(), None);
        self.scan(&period, &[Measure::Uptime], None, |it| {
            last_ms = last_ms.max(it.values().last().map(|it| it.0));
        });
        self.scan(&period, Sizes::MEASURES, topic, |series| {
            if let Some((at_ms, _)) = series.values().last() {
                update(&mut sizes, series.topic, |(sizes, seen_ms)| {
                    sizes.add(series);
                    *seen_ms = at_ms.max(*seen_ms);
                });
            }
        });
        let last_ms = last_ms?;
        sizes.retain(|name, (_, seen_ms)| *seen_ms >= last_ms || self.image.topic(name).is_some());
        let mut sizes: BTreeMap<_, _> =
            sizes.into_iter().map(|(name, (sizes, _))| (name, sizes.last())).collect();
        if end_ms >= self.now_ms {
            // A topic without any leader has no series.
            let present =
                self.image.topics().map(|it| &it.name).filter(|name| topic.is_none_or(|it| it == *name));
            for name in present.filter(|name| self.audience.is_none_or(|it| (it.sees_topic)(name))) {
                update(&mut sizes, name, |_| {});
            }
        }
        Some(sizes)
    }

    /// Divides the sizes among the principals that have written them, from the newest block to the oldest.
    fn attribute(
        &self,
        sizes: BTreeMap<String, Option<u64>>,
        mut end_ms: i64,
        only: Option<&str>,
        store: &mut dyn FnMut(&str, &str, Option<u64>),
    ) {
        let (mut remainders, mut unsized_topics) = (BTreeMap::new(), BTreeSet::new());
        for (topic, size) in sizes {
            match size {
                Some(0) => {}
                Some(size) => {
                    drop(remainders.insert(topic, Remainder { size, bytes: size, last_writer: None }));
                }
                None => drop(unsized_topics.insert(topic)),
            }
        }
        // The sizes of the present are those of the present topics.
        let is_present = end_ms >= self.now_ms - STEP_MS;
        while end_ms > self.now_ms - RETENTION_MS && !(remainders.is_empty() && unsized_topics.is_empty()) {
            let is_recent = self.step_at(end_ms) == STEP_MS;
            let start = round_down(
                end_ms - 1,
                if is_recent { COARSE_STEP_MS } else { Resolution::Coarse.block_ms() },
            );
            let mut written = BTreeMap::<String, BTreeMap<String, u64>>::new();
            self.scan(&(start..end_ms), &[Measure::BytesIn], only, |series| {
                if is_present && series.is_replaced(self.image) {
                    return;
                }
                if remainders.contains_key(series.topic) {
                    update(&mut written, series.topic, |it| {
                        update(it, series.owner, |sum| *sum += series.sum());
                    });
                } else if unsized_topics.contains(series.topic) && series.sum() > 0 {
                    store(series.topic, series.owner, None);
                }
            });
            for (topic, writers) in written {
                let total: u64 = writers.values().sum();
                let Some(remainder) = remainders.get_mut(&topic).filter(|_| total > 0) else { continue };
                let taken = remainder.bytes.min(total);
                for (principal, bytes) in writers.iter().filter(|(_, bytes)| **bytes > 0) {
                    let share = u128::from(taken) * u128::from(*bytes) / u128::from(total);
                    store(&topic, principal, Some(share as u64));
                }
                remainder.bytes -= taken;
                remainder.last_writer =
                    writers.into_iter().max_by_key(|(_, bytes)| *bytes).map(|(name, _)| name);
            }
            remainders.retain(|_, remainder| remainder.bytes > 0);
            end_ms = start;
        }
        for (topic, Remainder { size, bytes, last_writer }) in remainders {
            let writer = last_writer.filter(|_| bytes <= size / NEGLIGIBLE);
            store(&topic, writer.as_deref().unwrap_or(UNKNOWN_PRINCIPAL), Some(bytes));
        }
    }
}

/// The longest of the prefixes that a name has or, without any, the name up to its first separator.
fn prefix<'n>(name: &'n str, prefixes: &[&str]) -> &'n str {
    if prefixes.is_empty() {
        let separator = name.char_indices().skip(1).find(|(_, letter)| SEPARATORS.contains(letter));
        return separator.map_or(name, |(at, _)| &name[..=at]);
    }
    let fitting = prefixes.iter().filter(|prefix| name.starts_with(**prefix));
    fitting.map(|prefix| prefix.len()).max().map_or(OTHER_NAME, |length| &name[..length])
}
