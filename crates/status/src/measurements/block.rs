//! The measurements of one run of a node during a fixed period, while they are being written.
//!
//! Must never: grow with the names that clients invent, or leave out bytes because a table is full.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;

use chronik_admin_types::v1::OTHER_NAME;
use chronik_metadata::BrokerId;
use serde::{Deserialize, Serialize};

use super::{Aggregation, COARSE_STEP_MS, HOUR_MS, HealthState, Measure, STEP_MS, SeriesKey, round_down};

/// The most series of one measure. Further traffic is added up without its names, and further sizes and lags are
/// unknown.
pub(super) const MAX_SERIES: usize = 20_000;
/// Beyond this many changes of the health, a step keeps only its first one, and those for the worse.
const MAX_HEALTH_STATES: usize = 200;

/// The length of a block's steps. A fine block is one step of a coarse block.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    strum::Display,
    strum::EnumString,
)]
#[strum(serialize_all = "snake_case")]
pub(super) enum Resolution {
    Fine,
    Coarse,
}

impl Resolution {
    pub(super) fn step_ms(self) -> i64 {
        match self {
            Self::Fine => STEP_MS,
            Self::Coarse => COARSE_STEP_MS,
        }
    }

    pub(super) fn block_ms(self) -> i64 {
        match self {
            Self::Fine => COARSE_STEP_MS,
            Self::Coarse => 4 * HOUR_MS,
        }
    }
}

/// Identifies a block. Its text is the name of its file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct BlockId {
    pub(super) start_ms: i64,
    pub(super) resolution: Resolution,
    /// The node that has written it.
    pub node: BrokerId,
    pub(super) run: u64,
}

impl BlockId {
    /// The block of the same run that has this resolution and contains this time.
    pub(super) fn at(self, resolution: Resolution, at_ms: i64) -> Self {
        Self { start_ms: round_down(at_ms, resolution.block_ms()), resolution, ..self }
    }

    pub(super) fn period(self) -> Range<i64> {
        self.start_ms..self.start_ms.saturating_add(self.resolution.block_ms())
    }

    /// Whether its steps are five minutes long.
    pub fn is_coarse(self) -> bool {
        self.resolution == Resolution::Coarse
    }

    /// Reads the name of a file.
    pub fn parse(name: &str) -> Option<Self> {
        let [start_ms, resolution, node, run] = name.split('.').collect::<Vec<_>>()[..] else { return None };
        let id = Self {
            start_ms: start_ms.parse().ok()?,
            resolution: resolution.parse().ok()?,
            node: node.parse().ok()?,
            run: u64::from_str_radix(run, 16).ok()?,
        };
        (id.to_string() == name).then_some(id)
    }
}

impl fmt::Display for BlockId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}.{:x}", self.start_ms, self.resolution, self.node, self.run)
    }
}

/// The values of a series by step. Each is stored plus one, and 0 is unknown, which takes half the memory of an `Option`.
#[derive(Debug, Clone, Default)]
pub(super) struct Values(pub(super) Vec<u64>);

impl Values {
    fn get(&self, step: usize) -> Option<u64> {
        self.0.get(step)?.checked_sub(1)
    }

    fn add(&mut self, step: usize, value: u64, aggregation: Aggregation) {
        let combined = aggregation.combine(self.get(step), value);
        if self.0.len() <= step {
            self.0.resize(step + 1, 0);
        }
        self.0[step] = combined.saturating_add(1);
    }
}

/// The series of one measure.
#[derive(Debug, Clone, Default)]
pub(super) struct Table {
    pub(super) series: BTreeMap<SeriesKey, Values>,
}

impl Table {
    /// A group gets all its topics or none, because a part of its lag would be a wrong one.
    fn admits(&self, measure: Measure, key: &SeriesKey) -> bool {
        let has_owner = || {
            let first = SeriesKey { owner: key.owner.clone(), ..SeriesKey::default() };
            self.series.range(first..).next().is_some_and(|(other, _)| other.owner == key.owner)
        };
        self.series.len() < MAX_SERIES
            || (measure == Measure::Lag && self.series.len() < 2 * MAX_SERIES && has_owner())
    }
}

/// An open block.
#[derive(Debug, Clone)]
pub(super) struct Block {
    pub(super) id: BlockId,
    /// Grows with every change in the run.
    pub(super) revision: u64,
    /// When the run began.
    pub(super) started_ms: i64,
    /// The end of the time that it has recorded.
    pub(super) until_ms: i64,
    pub(super) tables: BTreeMap<Measure, Table>,
    /// The state at its start, and the changes.
    pub(super) health: Vec<HealthState>,
    /// The last step that has the sizes of topics.
    sized_step: Option<usize>,
}

impl Block {
    pub(super) fn new(id: BlockId, started_ms: i64) -> Self {
        let (tables, health) = Default::default();
        Self { id, revision: 0, started_ms, until_ms: id.start_ms, tables, health, sized_step: None }
    }

    pub(super) fn step_of(&self, at_ms: i64) -> usize {
        ((at_ms - self.id.start_ms) / self.id.resolution.step_ms()) as usize
    }

    pub(super) fn add(&mut self, step: usize, measure: Measure, key: &SeriesKey, value: u64) {
        let (table, aggregation) = (self.tables.entry(measure).or_default(), measure.aggregation());
        if let Some(values) = table.series.get_mut(key) {
            return values.add(step, value, aggregation);
        }
        let key = if table.admits(measure, key) {
            key.clone()
        } else if aggregation == Aggregation::Sum {
            SeriesKey { owner: OTHER_NAME.into(), topic: OTHER_NAME.into(), topic_tag: 0 }
        } else {
            return;
        };
        table.series.entry(key).or_default().add(step, value, aggregation);
    }

    /// Removes the sizes of the last step, before they are measured again.
    pub(super) fn begin_sizes(&mut self, step: usize) {
        if self.sized_step.replace(step) == Some(step) {
            let sizes =
                self.tables.iter_mut().filter(|(measure, _)| measure.aggregation() == Aggregation::Last);
            sizes.flat_map(|(_, table)| table.series.values_mut()).for_each(|values| values.0.truncate(step));
        }
    }

    pub(super) fn add_health(&mut self, state: HealthState) {
        let is_kept = self.health.last().is_none_or(|last| {
            !last.is_like(&state)
                && (self.health.len() < MAX_HEALTH_STATES
                    || state.verdict > last.verdict
                    || self.step_of(state.at_ms) > self.step_of(last.at_ms))
        });
        if is_kept {
            self.health.push(state);
        }
    }

    /// Adds a closed fine block as one step.
    pub(super) fn append(&mut self, fine: &Self) {
        let step = self.step_of(fine.id.start_ms);
        for (measure, table) in &fine.tables {
            for (key, values) in &table.series {
                let known = values.0.iter().filter_map(|value| value.checked_sub(1));
                let value = match measure.aggregation() {
                    Aggregation::Last => fine.sized_step.and_then(|step| values.get(step)),
                    aggregation => known.reduce(|earlier, later| aggregation.combine(Some(earlier), later)),
                };
                if let Some(value) = value {
                    self.add(step, *measure, key, value);
                }
            }
        }
        fine.health.iter().for_each(|state| self.add_health(state.clone()));
        (self.revision, self.until_ms) = (fine.revision, fine.until_ms);
    }
}
