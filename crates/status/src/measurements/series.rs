//! The queries for values over time, and for all values at one time.

use std::collections::BTreeMap;

use chronik_admin_types::v1::{
    MeasurementFilter, Measurements, NodePast, Past, PastGroup, PastState, PastTopic, Samples,
};
use chronik_metadata::BrokerId;

use super::reader::{Grid, Series, Sizes, update};
use super::{COARSE_STEP_MS, HOUR_MS, Measure, RETENTION_MS, Reader, STEP_MS, round_down, round_up};

/// The most steps of a response. Longer periods get longer steps.
const MAX_STEPS: i64 = 400;
const DAY_MS: i64 = 24 * HOUR_MS;
const TRAFFIC: &[Measure] = &[Measure::BytesIn, Measure::BytesOut];
const LOAD: [Measure; 9] = [
    Measure::CpuPercent,
    Measure::Memory,
    Measure::DiskFree,
    Measure::RateIn,
    Measure::RateOut,
    Measure::ProduceP50,
    Measure::ProduceP99,
    Measure::CommitP99,
    Measure::FsyncP99,
];

/// The lags of one group, by topic and the start of the step.
#[derive(Default)]
struct Lags(BTreeMap<String, BTreeMap<i64, u64>>);

impl Lags {
    /// Two nodes report a group while its coordinator moves.
    fn add(&mut self, series: &Series<'_>) {
        update(&mut self.0, series.topic, |steps| {
            for (at_ms, lag) in series.values() {
                steps.entry(at_ms).and_modify(|known| *known = lag.max(*known)).or_insert(lag);
            }
        });
    }

    fn totals(self) -> BTreeMap<i64, u64> {
        let mut totals = BTreeMap::<_, u64>::new();
        for (at_ms, lag) in self.0.into_values().flatten() {
            totals.entry(at_ms).and_modify(|sum| *sum = sum.saturating_add(lag)).or_insert(lag);
        }
        totals
    }
}

impl Reader<'_> {
    /// The series of an object.
    pub fn measurements(&self, filter: &MeasurementFilter) -> Measurements {
        let period = self.period(filter.since_ms, filter.until_ms);
        let unit_ms = self.step_at(period.start);
        let step_ms = round_up((period.end - period.start) / MAX_STEPS + 1, unit_ms);
        let (grid, topic) = (Grid { period, step_ms }, filter.topic.as_deref());
        let mut found = Measurements { since_ms: grid.period.start, step_ms, ..Measurements::default() };
        if let Some(node) = filter.node {
            let load =
                self.loads(&grid).remove(&node).unwrap_or_else(|| LOAD.map(|_| vec![None; grid.len()]));
            let [
                cpu_percent,
                _,
                disk_free_bytes,
                bytes_in_per_second,
                bytes_out_per_second,
                _,
                produce_p99_us,
                ..,
            ] = load;
            return Measurements {
                bytes_in_per_second,
                bytes_out_per_second,
                cpu_percent,
                disk_free_bytes,
                produce_p99_us,
                ..found
            };
        }
        if let Some(group) = &filter.group {
            let mut lags = Lags::default();
            self.scan(&grid.period, &[Measure::Lag], topic, |series| {
                if series.owner == group {
                    lags.add(series);
                }
            });
            found.lag = vec![None; grid.len()];
            for (at_ms, lag) in lags.totals() {
                let step = &mut found.lag[grid.index(at_ms)];
                *step = (*step).max(Some(lag));
            }
            return found;
        }
        let mut bytes = [(); 2].map(|()| vec![0_u64; grid.len()]);
        self.scan(&grid.period, TRAFFIC, topic, |series| {
            if filter.principal.as_ref().is_none_or(|principal| principal == series.owner) {
                let sums = &mut bytes[usize::from(series.measure == Measure::BytesOut)];
                series.values().for_each(|(at_ms, value)| sums[grid.index(at_ms)] += value);
            }
        });
        let (coverage, _) = self.coverage(&grid);
        [found.bytes_in_per_second, found.bytes_out_per_second] =
            bytes.map(|sums| coverage.iter().zip(sums).map(|(step, bytes)| step.rate(bytes)).collect());
        if topic.is_some() && filter.principal.is_none() {
            let mut sizes = Sizes::default();
            self.scan(&grid.period, Sizes::MEASURES, topic, |series| sizes.add(series));
            found.stored_bytes = vec![None; grid.len()];
            sizes.known().for_each(|(at_ms, bytes)| found.stored_bytes[grid.index(at_ms)] = Some(bytes));
        }
        found
    }

    /// The [`LOAD`] of each node that has measured some.
    fn loads(&self, grid: &Grid) -> BTreeMap<BrokerId, [Samples; LOAD.len()]> {
        let mut nodes = BTreeMap::new();
        self.scan(&grid.period, &LOAD, None, |series| {
            let all = nodes.entry(series.block.node).or_insert_with(|| LOAD.map(|_| vec![None; grid.len()]));
            for (_, steps) in LOAD.iter().zip(all).filter(|(measure, _)| **measure == series.measure) {
                for (at_ms, value) in series.values() {
                    let step = &mut steps[grid.index(at_ms)];
                    *step = Some(series.measure.aggregation().combine(*step, value));
                }
            }
        });
        nodes
    }

    /// The last hour, the last day, and the rest of the week, for a new dashboard. They have only finished steps.
    pub fn dashboard_history(&self) -> [Past; 3] {
        let verdicts = self.verdicts(self.now_ms - RETENTION_MS);
        [(HOUR_MS, 0, STEP_MS), (DAY_MS, 0, COARSE_STEP_MS), (RETENTION_MS, DAY_MS, COARSE_STEP_MS)].map(
            |(oldest_ms, newest_ms, step_ms)| {
                let [start, end] =
                    [oldest_ms, newest_ms].map(|age_ms| round_down(self.now_ms - age_ms, step_ms));
                let grid = Grid { period: start..end, step_ms };
                let nodes = self.loads(&grid).into_iter().map(|(node, load)| node_past(node, &grid, load));
                let first = verdicts.partition_point(|from| from.at_ms <= start).saturating_sub(1);
                let last = verdicts.partition_point(|from| from.at_ms <= self.now_ms - newest_ms);
                Past { nodes: nodes.collect(), verdicts: verdicts[first..last].to_vec() }
            },
        )
    }

    /// The health at a moment, and the topics and groups in its step.
    pub fn state(&self, at_ms: Option<i64>) -> PastState {
        let at_ms = at_ms.unwrap_or(self.now_ms);
        let step_ms = self.step_at(at_ms);
        if !(self.now_ms - RETENTION_MS..=self.now_ms + STEP_MS).contains(&at_ms) {
            return PastState { at_ms, step_ms, ..PastState::default() };
        }
        // The lags of a step are measured at its end.
        let start = round_down(at_ms.min(self.now_ms - STEP_MS - 1000), step_ms);
        let grid = Grid { period: start..start + step_ms, step_ms };
        let mut topics = BTreeMap::<String, ([u64; 2], Sizes)>::new();
        let mut groups = BTreeMap::<String, Lags>::new();
        self.scan(&grid.period, &[TRAFFIC, Sizes::MEASURES, &[Measure::Lag]].concat(), None, |series| {
            match series.measure {
                _ if series.values().next().is_none() => {}
                Measure::Lag => update(&mut groups, series.owner, |lags| lags.add(series)),
                Measure::BytesIn => update(&mut topics, series.topic, |(bytes, _)| bytes[0] += series.sum()),
                Measure::BytesOut => update(&mut topics, series.topic, |(bytes, _)| bytes[1] += series.sum()),
                _ => update(&mut topics, series.topic, |(_, sizes)| sizes.add(series)),
            }
        });
        let coverage = self.coverage(&grid).0.pop().unwrap_or_default();
        let topics = topics.into_iter().map(|(topic, (bytes, sizes))| {
            let [bytes_in_per_second, bytes_out_per_second] = bytes.map(|bytes| coverage.rate(bytes));
            PastTopic { topic, bytes_in_per_second, bytes_out_per_second, stored_bytes: sizes.last() }
        });
        let groups = groups
            .into_iter()
            .filter_map(|(group, lags)| Some(PastGroup { group, lag: lags.totals().into_values().max()? }));
        let health = self.health_at(at_ms.min(self.now_ms));
        PastState { at_ms, step_ms, health, topics: topics.collect(), groups: groups.collect() }
    }
}

/// Leaves out the steps before a node's first value, and after its last.
fn node_past(node_id: BrokerId, grid: &Grid, load: [Samples; LOAD.len()]) -> NodePast {
    let is_known = |step: &usize| load.iter().any(|values| values[*step].is_some());
    let first = (0..grid.len()).find(is_known).unwrap_or(0);
    let end = (0..grid.len()).rfind(is_known).map_or(0, |last| last + 1);
    let [
        cpu_percent,
        memory_bytes,
        disk_free_bytes,
        bytes_in_per_second,
        bytes_out_per_second,
        produce_p50_us,
        produce_p99_us,
        commit_p99_us,
        fsync_p99_us,
    ] = load.map(|values| values[first..end].to_vec());
    NodePast {
        node_id,
        until_ms: grid.period.start + end as i64 * grid.step_ms,
        step_ms: grid.step_ms,
        cpu_percent,
        memory_bytes,
        disk_free_bytes,
        bytes_in_per_second,
        bytes_out_per_second,
        produce_p50_us,
        produce_p99_us,
        commit_p99_us,
        fsync_p99_us,
    }
}
