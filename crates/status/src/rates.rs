//! Rates, calculated from two reports of each node. A leader's own average ([`super::bursts`]) takes precedence.

use std::collections::HashMap;
use std::sync::Arc;

use super::merged::{MergedReport, NodeReports};
use super::messages::RaftGroupReport;
use chronik_metadata::{BrokerId, GroupId};

/// Shortest time between two reports that gives a meaningful rate.
const SHORTEST_MS: u64 = 200;

/// The rate of appended records.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Flow {
    /// Records per second.
    pub records: f64,
    /// Bytes of record batches per second.
    pub bytes: f64,
}

/// The offsets and the size of a partition's log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogExtent {
    /// The log start offset.
    pub log_start: i64,
    /// The high watermark.
    pub high_watermark: i64,
    /// Bytes of its record batches.
    pub bytes: u64,
}

impl LogExtent {
    fn of(&RaftGroupReport { log_start, high_watermark, bytes, .. }: &RaftGroupReport) -> Self {
        Self { log_start, high_watermark, bytes }
    }
}

/// The rates of all nodes and partitions.
#[derive(Debug, Clone, Default)]
pub struct Rates {
    /// CPU time in percent of one core, by node.
    pub cpu_percent: HashMap<BrokerId, f64>,
    /// Bytes of record batches sent to consumers, by node.
    pub bytes_out: HashMap<BrokerId, f64>,
    /// Appended records, by group.
    pub flows: HashMap<GroupId, Flow>,
}

impl Rates {
    /// Calculates the rates from two sets of reports.
    pub fn between(before: &NodeReports, after: &NodeReports) -> Self {
        let mut rates = Self::default();
        for (node, after) in after {
            if let Some(before) = before.get(node) {
                rates.add(before, after);
            }
            let led = after.node.flows.iter().filter(|it| after.groups.contains_key(&it.group));
            rates.flows.extend(led.map(|it| (it.group, Flow { records: it.records, bytes: it.bytes })));
        }
        rates
    }

    /// Adds the rates of one node. There are none if the node's process restarted in between, or if the two reports
    /// are too close together.
    fn add(&mut self, before: &MergedReport, after: &MergedReport) {
        let (was, is) = (&before.node, &after.node);
        let elapsed = is.uptime_ms.checked_sub(was.uptime_ms).filter(|ms| *ms >= SHORTEST_MS);
        let Some(seconds) = elapsed.filter(|_| was.life == is.life).map(|ms| ms as f64 / 1000.0) else {
            return;
        };
        if let (Some(earlier), Some(later)) = (was.cpu_us, is.cpu_us) {
            let used = later.saturating_sub(earlier) as f64 / 1e6;
            self.cpu_percent.insert(is.node, used / seconds * 100.0);
        }
        if let (Some(earlier), Some(later)) = (was.bytes_out, is.bytes_out) {
            self.bytes_out.insert(is.node, later.saturating_sub(earlier) as f64 / seconds);
        }
        self.flows.reserve(after.groups.len());
        for (group, later) in &after.groups {
            let Some(earlier) = before.groups.get(group) else { continue };
            if Arc::ptr_eq(earlier, later) {
                self.flows.insert(*group, Flow::default());
            } else if earlier.term == later.term {
                self.flows.insert(*group, flow(LogExtent::of(earlier), LogExtent::of(later), seconds));
            }
        }
    }
}

/// If retention or compaction deleted records, the log's size says nothing about new bytes. They are then estimated
/// from the number of new records and the average size of a record.
pub(crate) fn flow(before: LogExtent, after: LogExtent, seconds: f64) -> Flow {
    let records = (after.high_watermark - before.high_watermark).max(0) as f64;
    let bytes = if after.log_start == before.log_start && after.bytes >= before.bytes {
        after.bytes.saturating_sub(before.bytes) as f64
    } else {
        let held = (after.high_watermark - after.log_start).max(1) as f64;
        records * after.bytes as f64 / held
    };
    Flow { records: records / seconds, bytes: bytes / seconds }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::messages::NodeReport;

    fn report(uptime_ms: u64, cpu_us: u64, group: RaftGroupReport) -> MergedReport {
        let cpu_us = Some(cpu_us);
        let bytes_out = Some(3 * uptime_ms);
        let node_report = NodeReport {
            node: 1,
            uptime_ms,
            cpu_us,
            bytes_out,
            groups: vec![group],
            ..NodeReport::default()
        };
        MergedReport::after(None, node_report, 0).unwrap()
    }

    fn group(high_watermark: i64, log_start: i64, bytes: u64) -> RaftGroupReport {
        RaftGroupReport { group: 7, term: 3, high_watermark, log_start, bytes, ..RaftGroupReport::default() }
    }

    fn rates(before: &MergedReport, after: &MergedReport) -> Rates {
        let mut rates = Rates::default();
        rates.add(before, after);
        rates
    }

    #[test]
    fn growth_is_divided_by_the_time_between() {
        let rates = rates(&report(1000, 0, group(10, 0, 100)), &report(3000, 500_000, group(30, 0, 500)));
        assert_eq!(rates.flows[&7], Flow { records: 10.0, bytes: 200.0 });
        assert!((rates.cpu_percent[&1] - 25.0).abs() < 1e-9);
        assert!((rates.bytes_out[&1] - 3000.0).abs() < 1e-9);
    }

    #[test]
    fn nothing_flows_where_nothing_new_was_reported() {
        let before = report(1000, 0, group(10, 0, 100));
        let mut after = before.clone();
        after.node.uptime_ms = 2000;
        assert_eq!(rates(&before, &after).flows[&7], Flow::default());
    }

    #[test]
    fn deleted_records_do_not_hide_those_that_came() {
        let rates = rates(&report(1000, 0, group(100, 0, 1000)), &report(2000, 0, group(200, 150, 500)));
        assert_eq!(rates.flows[&7], Flow { records: 100.0, bytes: 1000.0 });
    }

    #[test]
    fn a_restart_or_no_time_between_says_nothing() {
        for (before, after) in [(5000, 1000), (1000, 1100)] {
            let rates = rates(&report(before, 9, group(1, 0, 1)), &report(after, 10, group(2, 0, 2)));
            assert!(rates.flows.is_empty() && rates.cpu_percent.is_empty());
        }
    }

    #[test]
    fn a_group_led_in_another_term_is_another_leader_s_to_count() {
        let other = RaftGroupReport { term: 4, ..group(30, 0, 500) };
        assert!(rates(&report(1000, 0, group(10, 0, 100)), &report(3000, 0, other)).flows.is_empty());
    }
}
