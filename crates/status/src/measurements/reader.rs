//! Reads the series of a period from the blocks of all nodes, and finds out for which times they are complete.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use chronik_admin_types::v1::HIDDEN_NAME;
use chronik_metadata::{BrokerId, MetadataImage};

use super::encoding::{StoredBlock, StoredSeries};
use super::{
    BlockId, COARSE_STEP_MS, Catalog, EncodedBlock, FINE_RETENTION_MS, HOUR_MS, Measure, RETENTION_MS,
    STEP_MS, WHOLE_TOPIC, round_down, round_up, topic_tag,
};

/// The shares of a topic's leaders are rounded, so their sum differs from [`WHOLE_TOPIC`] by up to this.
const SHARE_TOLERANCE: u64 = 1000;

/// The part of the measurements that a caller sees who is bound to a principal.
#[derive(Clone, Copy)]
pub struct Audience<'a> {
    /// Its principal.
    pub principal: &'a str,
    /// Whether it may describe a topic.
    pub sees_topic: &'a dyn Fn(&str) -> bool,
    /// Whether it may describe a group.
    pub sees_group: &'a dyn Fn(&str) -> bool,
}

/// Answers queries.
pub struct Reader<'a> {
    /// The blocks.
    pub catalog: &'a Catalog,
    /// Returns a block; `None` if it cannot be read.
    pub read: &'a dyn Fn(BlockId) -> Option<EncodedBlock>,
    /// The metadata.
    pub image: &'a MetadataImage,
    /// `None` if the caller sees everything.
    pub audience: Option<Audience<'a>>,
    /// The responding node.
    pub me: BrokerId,
    /// The nodes that may be serving clients, and whose newest blocks could not be fetched.
    pub silent_nodes: &'a [BrokerId],
    /// The time.
    pub now_ms: i64,
}

/// A series of one block, as the caller may see it.
pub(super) struct Series<'a> {
    pub(super) block: BlockId,
    pub(super) measure: Measure,
    pub(super) owner: &'a str,
    pub(super) topic: &'a str,
    stored: &'a StoredSeries,
    steps: u64,
}

impl Series<'_> {
    /// Its known values in the period, each with the start of its step.
    pub(super) fn values(&self) -> impl Iterator<Item = (i64, u64)> {
        let (start_ms, step_ms) = (self.block.start_ms, self.block.resolution.step_ms());
        let steps = (0..i64::from(self.steps.bit_width())).zip(self.stored.values());
        let selected = steps.filter(|(step, _)| (self.steps >> step) & 1 == 1);
        selected.filter_map(move |(step, value)| Some((start_ms + step * step_ms, value?)))
    }

    /// Whether it is of an earlier topic, whose name another one has now.
    pub(super) fn is_replaced(&self, image: &MetadataImage) -> bool {
        image.topic(self.topic).is_some_and(|topic| topic_tag(topic.id) != self.stored.topic_tag)
    }

    pub(super) fn sum(&self) -> u64 {
        self.values().fold(0, |sum, (_, value)| sum.saturating_add(value))
    }
}

/// A period that is divided into equal steps.
#[derive(Debug, Clone)]
pub(super) struct Grid {
    pub(super) period: Range<i64>,
    pub(super) step_ms: i64,
}

impl Grid {
    pub(super) fn len(&self) -> usize {
        (round_up((self.period.end - self.period.start).max(0), self.step_ms) / self.step_ms) as usize
    }

    /// The index of the step that contains a time of the period.
    pub(super) fn index(&self, at_ms: i64) -> usize {
        ((at_ms - self.period.start) / self.step_ms) as usize
    }
}

/// For how long the nodes have measured in one step of a [`Grid`], and for how long others have seen them alive.
#[derive(Debug, Clone, Default)]
pub(super) struct Coverage {
    measured_ms: BTreeMap<BrokerId, u64>,
    /// By the node and its observer.
    alive_ms: BTreeMap<(BrokerId, BrokerId), u64>,
    is_awaited: BTreeSet<BrokerId>,
}

impl Coverage {
    pub(super) fn recorded_ms(&self) -> u64 {
        self.measured_ms.values().copied().max().unwrap_or(0)
    }

    /// A node that was down has served no client, so it is not missing.
    pub(super) fn missing_nodes(&self) -> impl Iterator<Item = BrokerId> {
        let measured_ms = |node| self.measured_ms.get(node).copied().unwrap_or(0);
        let alive =
            self.alive_ms.iter().filter(move |((node, _), ms)| **ms >= measured_ms(node) + STEP_MS as u64);
        alive.map(|((node, _), _)| *node).chain(self.is_awaited.iter().copied())
    }

    /// The rate of these bytes, if the step is complete and long enough to have one.
    pub(super) fn rate(&self, bytes: u64) -> Option<u64> {
        let is_known = self.recorded_ms() >= 1000 && self.missing_nodes().next().is_none();
        is_known.then(|| (u128::from(bytes) * 1000 / u128::from(self.recorded_ms())) as u64)
    }
}

/// The sizes of one topic, by the start of the step. Each is the sum of the bytes and of the shares of its leaders.
#[derive(Debug, Default)]
pub(super) struct Sizes(BTreeMap<i64, (u64, u64)>);

impl Sizes {
    pub(super) const MEASURES: &[Measure] = &[Measure::LedBytes, Measure::LedShare];

    pub(super) fn add(&mut self, series: &Series<'_>) {
        for (at_ms, value) in series.values() {
            let (bytes, share) = self.0.entry(at_ms).or_default();
            let sum = if series.measure == Measure::LedBytes { bytes } else { share };
            *sum = sum.saturating_add(value);
        }
    }

    /// The steps in which each partition had exactly one leader, oldest first.
    pub(super) fn known(&self) -> impl DoubleEndedIterator<Item = (i64, u64)> {
        let whole = self.0.iter().filter(|(_, (_, share))| share.abs_diff(WHOLE_TOPIC) <= SHARE_TOLERANCE);
        whole.map(|(at_ms, (bytes, _))| (*at_ms, *bytes))
    }

    pub(super) fn last(&self) -> Option<u64> {
        self.known().next_back().map(|(_, bytes)| bytes)
    }
}

impl Reader<'_> {
    /// The length of the steps that are kept of a time.
    pub(super) fn step_at(&self, at_ms: i64) -> i64 {
        if at_ms >= self.now_ms - FINE_RETENTION_MS { STEP_MS } else { COARSE_STEP_MS }
    }

    /// Limits a requested period to the last week, and extends it to whole steps.
    pub(super) fn period(&self, since_ms: Option<i64>, until_ms: Option<i64>) -> Range<i64> {
        let within = |ms: i64| ms.clamp(self.now_ms - RETENTION_MS, self.now_ms);
        let until_ms = within(until_ms.unwrap_or(self.now_ms));
        let since_ms = within(since_ms.unwrap_or(until_ms - HOUR_MS)).min(until_ms);
        round_down(since_ms, self.step_at(since_ms))..round_up(until_ms, self.step_at(until_ms))
    }

    /// The blocks of a period, each with its selected steps. A damaged block is a time without measurements.
    pub(super) fn blocks(&self, period: &Range<i64>) -> impl Iterator<Item = (BlockId, u64, StoredBlock)> {
        let read = |(id, steps)| Some((id, steps, StoredBlock::of(&(self.read)(id)?.bytes).ok()?));
        self.catalog.select(period).filter_map(read)
    }

    /// Visits the series of these measures in a period, if the caller sees them and `topic` is theirs or `None`.
    pub(super) fn scan(
        &self,
        period: &Range<i64>,
        measures: &[Measure],
        topic: Option<&str>,
        mut visit: impl FnMut(&Series<'_>),
    ) {
        for (block, steps, content) in self.blocks(period) {
            for &measure in measures {
                let all = content.series(measure).into_iter().flatten();
                for stored in all.filter(|it| topic.is_none_or(|topic| topic == it.topic)) {
                    if let Some(owner) = self.visible_owner(measure, &stored) {
                        visit(&Series {
                            block,
                            measure,
                            owner,
                            topic: &stored.topic,
                            stored: &stored,
                            steps,
                        });
                    }
                }
            }
        }
    }

    /// A bound caller sees its own traffic, and that of the present topics that it may describe. An earlier topic with
    /// the same name may have belonged to another team.
    fn visible_owner<'s>(&self, measure: Measure, series: &'s StoredSeries) -> Option<&'s str> {
        let Some(audience) = self.audience.filter(|_| !series.topic.is_empty()) else {
            return Some(&series.owner);
        };
        let sees_topic = || {
            self.image.topic(&series.topic).is_some_and(|topic| topic_tag(topic.id) == series.topic_tag)
                && (audience.sees_topic)(&series.topic)
        };
        match measure {
            Measure::BytesIn | Measure::BytesOut if series.owner == audience.principal => Some(&series.owner),
            Measure::BytesIn | Measure::BytesOut => sees_topic().then_some(HIDDEN_NAME),
            Measure::Lag if !(audience.sees_group)(&series.owner) => None,
            _ => sees_topic().then_some(&series.owner),
        }
    }

    /// Returns the coverage of each step, and the start of the first measurement.
    pub(super) fn coverage(&self, grid: &Grid) -> (Vec<Coverage>, Option<i64>) {
        let (mut steps, mut first_ms) = (vec![Coverage::default(); grid.len()], None::<i64>);
        let mut ends_ms = BTreeMap::<BrokerId, i64>::new();
        self.scan(&grid.period, &[Measure::Uptime, Measure::PeerUptime], None, |series| {
            let (node, step_ms) = (series.block.node, series.block.resolution.step_ms());
            for (at_ms, ms) in series.values() {
                let step = &mut steps[grid.index(at_ms)];
                if let Ok(peer) = series.owner.parse() {
                    *step.alive_ms.entry((peer, node)).or_default() += ms;
                } else if step_ms <= grid.step_ms {
                    *step.measured_ms.entry(node).or_default() += ms;
                    first_ms = Some(first_ms.map_or(at_ms, |first| first.min(at_ms)));
                    let end_ms = ends_ms.entry(node).or_default();
                    *end_ms = (*end_ms).max(at_ms + ms.cast_signed());
                }
            }
        });
        for node in self.silent_nodes {
            let from_ms = ends_ms.get(node).map_or(grid.period.start, |end_ms| *end_ms);
            if from_ms < grid.period.end {
                steps.iter_mut().skip(grid.index(from_ms)).for_each(|step| _ = step.is_awaited.insert(*node));
            }
        }
        (steps, first_ms)
    }
}

/// Changes the value of a name, and copies the name only if it is new.
pub(super) fn update<V: Default>(map: &mut BTreeMap<String, V>, name: &str, change: impl FnOnce(&mut V)) {
    match map.get_mut(name) {
        Some(value) => change(value),
        None => change(map.entry(name.to_owned()).or_default()),
    }
}
