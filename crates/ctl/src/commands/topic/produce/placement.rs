//! Chooses the partitions of records. Pure.
//!
//! Must never: guess the partition of a key, because compaction joins a key's records only within a partition.

use std::collections::BTreeSet;

use chronik_admin_types::v1::{NewRecord, Partitioning, ProducerInfo};
use chronik_partitioner::{Evidence, Partitioner, Sample};
use chronik_util::units::count;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, value_parser};
use strum::VariantArray;

use super::order_check::OrderCheck;
use super::report::Failure;
use crate::support::records::parsed::{Line, Origin};
use crate::support::records::writer::Chunk;

/// How partitions are chosen.
#[derive(Debug, Clone, Default, Args)]
#[group(multiple = false)]
pub struct PlacementArgs {
    /// Partition of every record [default: that of a JSON line, or else where the topic's producers put the key]
    #[arg(short, long, value_name = "N", value_parser = value_parser!(i32).range(0..))]
    pub partition: Option<i32>,

    /// Ignore the partitions of JSON lines
    #[arg(long)]
    pub repartition: bool,

    /// Keep the partitions of JSON lines, even if the topic's producers put their keys elsewhere
    #[arg(long)]
    pub keep_partitions: bool,
}

/// Parses the value of `--partitioner`.
pub(super) fn partitioners() -> impl TypedValueParser<Value = Partitioner> {
    let value =
        |partitioner: &Partitioner| PossibleValue::new(<&str>::from(partitioner)).help(partitioner.clients());
    PossibleValuesParser::new(Partitioner::VARIANTS.iter().map(value))
        .try_map(|name| name.parse::<Partitioner>())
}

/// How one record is placed.
#[derive(Clone, Copy)]
enum Rule<'a> {
    Any,
    Fixed(i32),
    ByKey(&'a [u8]),
    /// A copy from a topic with as many partitions keeps its partition, unless that would split the key.
    Kept(&'a [u8], i32),
}

/// How much some lines depend on the topic's [`Partitioning`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Need {
    Nothing,
    /// They have a partition without it, but it may reveal a mistake or an earlier partition.
    Check,
    Required,
    /// They have a tombstone, whose key may be anywhere in the topic.
    AllKeys,
}

/// The state of placing the records of one command.
pub(super) struct Placement<'a> {
    args: &'a PlacementArgs,
    chosen: Option<Partitioner>,
    topic: &'a ProducerInfo,
    /// `None` until it has been requested.
    partitioning: Option<Partitioning>,
    /// Whether it covers all keys, as far as the node could read them.
    has_all_keys: bool,
    /// Whether `murmur2` places the keys on which the candidates differ.
    prefers_default: bool,
    /// Present if the topic is compacted, and the user has not accepted every order.
    order: Option<OrderCheck>,
    /// Selects the partition of records without a key. As in the Java client, it changes with every batch.
    sticky: u64,
    /// Messages for the user, and how many of them have been shown.
    notes: Vec<String>,
    shown: usize,
    has_noted_count: bool,
}

impl<'a> Placement<'a> {
    pub(super) fn new(
        args: &'a PlacementArgs,
        chosen: Option<Partitioner>,
        topic: &'a ProducerInfo,
        accepts_any_order: bool,
        seed: u64,
    ) -> Self {
        Self {
            args,
            chosen,
            topic,
            partitioning: None,
            has_all_keys: false,
            prefers_default: false,
            order: (topic.requires_keys && !accepts_any_order).then(OrderCheck::default),
            sticky: seed,
            notes: Vec::new(),
            shown: 0,
            has_noted_count: false,
        }
    }

    /// Returns whether [`Self::learn`] must be called before these lines are placed.
    pub(super) fn need(&self, lines: &[Line]) -> Need {
        let need = |line: &Line| match self.rule(line) {
            Rule::ByKey(_) if self.chosen.is_none() && self.deletes(&line.record) && !self.has_all_keys => {
                Need::AllKeys
            }
            _ if self.partitioning.is_some() => Need::Nothing,
            Rule::ByKey(_) if self.chosen.is_none() => Need::Required,
            Rule::ByKey(_) if self.deletes(&line.record) => Need::Check,
            Rule::Kept(..) => Need::Check,
            _ => Need::Nothing,
        };
        lines.iter().map(need).max().unwrap_or(Need::Nothing)
    }

    /// Whether the lines beside this one may decide the partitioner, because the topic may have no keys.
    pub(super) fn may_adopt_source(&self, line: &Line) -> bool {
        self.other_count(line).is_some()
            && self.partitioning.is_none()
            && self.need(std::slice::from_ref(line)) >= Need::Required
    }

    /// Takes the result of sampling the topic. A topic without keys adopts the partitioner of a copy's source.
    pub(super) fn learn(&mut self, mut partitioning: Partitioning, lines: &[Line]) {
        let need = self.need(lines);
        self.has_all_keys = need == Need::AllKeys || partitioning.evidence == Evidence::NoKeys;
        if let Some(chosen) = self.chosen {
            partitioning.candidates = vec![chosen];
        } else if partitioning.evidence == Evidence::NoKeys
            && let Some(count @ 2..) = lines.iter().find_map(|line| self.other_count(line))
            && let candidates = source_sample(lines, Some(count)).recognise(count).candidates
            && !candidates.is_empty()
        {
            self.prefers_default = candidates.contains(&Partitioner::Murmur2);
            partitioning.candidates = candidates;
        } else if let [only] = partitioning.candidates[..]
            && only != Partitioner::Murmur2
            && !partitioning.is_conclusive()
            && need >= Need::Required
        {
            self.note(format!(
                "The topic has few keys. They fit the partitioner {only} ({}); --partitioner selects another one.",
                only.clients()
            ));
        }
        if partitioning.is_incomplete {
            self.note(UNEXAMINED_NOTE.into());
        }
        self.partitioning = Some(partitioning);
    }

    /// Whether a tombstone may have missed its key, because the node could not examine all keys.
    pub(super) fn may_miss_keys(&self) -> bool {
        self.partitioning.as_ref().is_some_and(|found| found.is_incomplete)
    }

    /// Lets `murmur2` place the keys on which the candidates differ, with a warning.
    pub(super) fn prefer_default(&mut self) {
        self.prefers_default = true;
    }

    /// Goes on as if the topic had no keys, with a warning.
    pub(super) fn proceed_unsampled(&mut self, cause: &str, lines: &[Line]) {
        let is_guess = self.need(lines) >= Need::Required;
        self.learn(Sample::default().recognise(self.topic.partition_count), lines);
        self.note(if is_guess {
            format!(
                "Warning: the partitioner of the topic's producers is unknown, because {cause}. Keys are placed with {}; \
                 --partitioner selects another one.",
                self.candidate_names()
            )
        } else {
            format!("Warning: it is unknown whether the keys have records in other partitions: {cause}.")
        });
    }

    /// Returns the messages that have not been shown yet.
    pub(super) fn new_notes(&mut self) -> &[String] {
        &self.notes[std::mem::replace(&mut self.shown, self.notes.len())..]
    }

    /// Places all lines, or none.
    pub(super) fn place(&mut self, lines: Vec<Line>) -> Result<Chunk, Failure> {
        let count = self.topic.partition_count;
        self.check_unknown_source(&lines)?;
        self.sticky = self.sticky.wrapping_add(1);
        let mut chunk = Chunk::new();
        let mut add = |partition: i32, number: u64, record: NewRecord| {
            let (numbers, records) = chunk.entry(partition).or_default();
            numbers.push(number);
            records.push(record);
        };
        for line in lines {
            let partition = match self.rule(&line) {
                Rule::Any => (self.sticky % count.max(1) as u64) as i32,
                Rule::Fixed(partition) => partition,
                Rule::Kept(key, partition) => self.check_kept(key, partition, line.number)?,
                Rule::ByKey(key) => {
                    let partition = self.by_key(key, line.number)?;
                    for other in self.other_partitions(key, &line)? {
                        if other != partition {
                            self.note(OTHER_PARTITIONS_NOTE.into());
                            add(other, line.number, line.record.clone());
                        }
                    }
                    self.note_other_count(&line);
                    partition
                }
            };
            if let Some(order) = &mut self.order {
                order.check(&line, partition)?;
            }
            add(partition, line.number, line.record);
        }
        if self.order.as_ref().is_some_and(OrderCheck::is_incomplete) {
            self.note(UNCHECKED_ORDER_NOTE.into());
        }
        Ok(chunk)
    }

    /// Returns the partition that a line or the arguments prescribe, which may not exist.
    pub(super) fn prescribed(&self, line: &Line) -> Option<i32> {
        match self.rule(line) {
            Rule::Fixed(partition) | Rule::Kept(_, partition) => Some(partition),
            Rule::Any | Rule::ByKey(_) => None,
        }
    }

    fn rule<'l>(&self, line: &'l Line) -> Rule<'l> {
        let PlacementArgs { partition, repartition, keep_partitions } = *self.args;
        let named = line.origin.partition().filter(|_| !repartition);
        let rule = match (partition, line.record.key.as_deref(), named) {
            (Some(partition), ..) | (None, None, Some(partition)) => Rule::Fixed(partition),
            (None, None, None) => Rule::Any,
            (None, Some(key), None) => Rule::ByKey(key),
            (None, Some(key), Some(partition)) => match line.origin {
                _ if keep_partitions => Rule::Fixed(partition),
                _ if self.chosen.is_some() || self.other_count(line).is_some() => Rule::ByKey(key),
                Origin::Copied { .. } => Rule::Kept(key, partition),
                _ => Rule::Fixed(partition),
            },
        };
        match rule {
            Rule::ByKey(_) | Rule::Kept(_, 0) if self.topic.partition_count == 1 => Rule::Fixed(0),
            rule => rule,
        }
    }

    /// Returns the partition count of a copy's source, if the topic has another one.
    fn other_count(&self, line: &Line) -> Option<i32> {
        let Origin::Copied { count, .. } = line.origin else { return None };
        count.filter(|count| *count != self.topic.partition_count)
    }

    fn deletes(&self, record: &NewRecord) -> bool {
        self.topic.requires_keys && record.value.is_none()
    }

    fn by_key(&mut self, key: &[u8], line: u64) -> Result<i32, Failure> {
        let count = self.topic.partition_count;
        let candidates = match (self.chosen, &self.partitioning) {
            (Some(chosen), _) => return Ok(chosen.partition(key, count)),
            (None, Some(found)) => match found.partition(key, count) {
                Some(partition) => return Ok(partition),
                None if self.prefers_default => {
                    self.note(DEFAULT_NOTE.into());
                    return Ok(Partitioner::Murmur2.partition(key, count));
                }
                None => &found.candidates[..],
            },
            (None, None) => &[],
        };
        let choices: Vec<_> = candidates
            .iter()
            .map(|it| format!("{it} ({}) chooses partition {}", it.clients(), it.partition(key, count)))
            .collect();
        let reason = if choices.is_empty() {
            "no known partitioner explains the topic's keys: its producers differ, choose partitions in another way, \
             or have written too few keys since partitions were added"
                .into()
        } else {
            format!("the topic's keys are few, or its producers differ: {}", choices.join(", and "))
        };
        Err(Failure::unplaced(line, &format!("{reason}. Pass --partitioner NAME or --partition N")))
    }

    /// A key's older records stay in their partition when partitions are added or the producer changes, so a tombstone must
    /// follow them.
    fn other_partitions(&mut self, key: &[u8], line: &Line) -> Result<BTreeSet<i32>, Failure> {
        let Some(found) = self.partitioning.as_ref().filter(|_| self.deletes(&line.record)) else {
            return Ok(BTreeSet::new());
        };
        let others = found.other_partitions(key, self.topic.partition_count);
        if found.has_strays && self.chosen.is_none() {
            let reason = format!(
                "{STRAYS} Pass its partition with --partition N. With --partitioner {}, the command skips this check, and such keys remain",
                self.candidate_names()
            );
            return Err(Failure::unplaced(line.number, &reason));
        }
        if found.has_strays {
            self.note(format!("Warning: {STRAYS}"));
        }
        Ok(others)
    }

    fn check_kept(&self, key: &[u8], partition: i32, line: u64) -> Result<i32, Failure> {
        let count = self.topic.partition_count;
        let found = self.partitioning.as_ref().filter(|found| found.is_conclusive());
        let contradicted = found.filter(|found| !found.explains(key, partition, count));
        let Some(usual) = contradicted.and_then(|found| found.partition(key, count)) else {
            return Ok(partition);
        };
        let reason = format!(
            "the line has partition {partition}, but the topic's producers put the key into partition {usual}"
        );
        Err(Failure::unplaced(line, &format!("{reason}. {COPY_REMEDY}")))
    }

    /// Rejects copied lines without a `partition_count` if their keys were placed among fewer partitions.
    fn check_unknown_source(&self, lines: &[Line]) -> Result<(), Failure> {
        let is_unknown = |line: &&Line| {
            matches!((line.origin, self.rule(line)), (Origin::Copied { count: None, .. }, Rule::Kept(..)))
        };
        let Some(first) = lines.iter().find(is_unknown) else { return Ok(()) };
        let (count, sample) = (self.topic.partition_count, source_sample(lines, None));
        let found = sample.recognise(count);
        // If the present count is needed too, the source has grown to it.
        let mut earlier = found.growth().map(|earlier| earlier.partition_count);
        let Some(source) = earlier.find(|source| sample.recognise(*source).candidates == found.candidates)
        else {
            return Ok(());
        };
        let reason =
            format!("the lines' keys were placed among {source} partitions, but the topic has {count}");
        Err(Failure::unplaced(first.number, &format!("{reason}. {COPY_REMEDY}")))
    }

    fn note_other_count(&mut self, line: &Line) {
        let Some(source) = self.other_count(line).filter(|_| self.chosen.is_none()) else { return };
        if std::mem::replace(&mut self.has_noted_count, true) {
            return;
        }
        self.note(format!(
            "The source has {} and this topic has {}, so the keys are repartitioned with {}.",
            count(source.unsigned_abs().into(), "partition"),
            self.topic.partition_count,
            self.candidate_names()
        ));
    }

    fn candidate_names(&self) -> String {
        let candidates = self.partitioning.iter().flat_map(|it| &it.candidates);
        candidates.map(<&str>::from).collect::<Vec<_>>().join(" or ")
    }

    fn note(&mut self, text: String) {
        if !self.notes.contains(&text) {
            self.notes.push(text);
        }
    }
}

const OTHER_PARTITIONS_NOTE: &str = "Some keys date from a smaller partition count or another producer, so tombstones also go to the partitions that their keys had then.";
const STRAYS: &str = "some of the topic's keys are not where its partitioner puts them, so a tombstone may miss its key. topic search --key shows where a key is.";
const UNEXAMINED_NOTE: &str = "Warning: not all of the topic's keys could be read in time, so a tombstone may miss a key that another partitioner has placed. Check with topic search --key. If all producers use one partitioner, pass --partitioner.";
const DEFAULT_NOTE: &str = "Warning: the keys so far fit several partitioners. Where these differ, keys are placed with murmur2, as Java does it; --partitioner selects another one.";
const UNCHECKED_ORDER_NOTE: &str = "Warning: the keys are too many to check them all. An older record may replace a newer one from another partition.";
const COPY_REMEDY: &str = "Pass --repartition to place the keys anew, or --keep-partitions";

/// Collects the keys of the lines that were copied from a topic with this partition count.
fn source_sample(lines: &[Line], source_count: Option<i32>) -> Sample {
    let mut sample = Sample::default();
    for line in lines {
        if let (Some(key), Origin::Copied { partition, count, .. }) = (&line.record.key, line.origin)
            && count == source_count
        {
            sample.add(key, partition);
        }
    }
    sample
}

#[cfg(test)]
mod tests {
    use chronik_partitioner::Partitioner::{Crc32, Fnv1a, Murmur2};

    use super::*;

    const KEYS: u64 = 40;

    fn key(number: u64) -> Vec<u8> {
        format!("user-{number}").into_bytes()
    }

    fn partitions(partitioner: Partitioner, count: i32) -> Vec<BTreeSet<i32>> {
        (0..KEYS).map(|number| [partitioner.partition(&key(number), count)].into()).collect()
    }

    /// Writes tombstones to a compacted topic of six partitions, and returns the partitions of each line.
    fn place(
        args: &PlacementArgs,
        chosen: Option<Partitioner>,
        producers: &[(Partitioner, i32)],
        origin: impl Fn(&[u8]) -> Origin,
    ) -> Result<Vec<BTreeSet<i32>>, String> {
        let topic = ProducerInfo { partition_count: 6, requires_keys: true, ..ProducerInfo::default() };
        let (mut sample, mut lines) = (Sample::default(), Vec::new());
        for (number, key) in (0..KEYS).map(|number| (number, key(number))) {
            for (partitioner, count) in producers {
                sample.add(&key, partitioner.partition(&key, *count));
            }
            let record = NewRecord { key: Some(key[..].into()), ..NewRecord::default() };
            lines.push(Line { number, record, origin: origin(&key) });
        }
        let mut placement = Placement::new(args, chosen, &topic, false, 0);
        if placement.need(&lines) != Need::Nothing {
            placement.learn(sample.recognise(6), &lines);
        }
        let mut found = vec![BTreeSet::new(); KEYS as usize];
        for (partition, (numbers, _)) in placement.place(lines).map_err(|failure| failure.message)? {
            for number in numbers {
                found[number as usize].insert(partition);
            }
        }
        Ok(found)
    }

    fn copied(partitioner: Partitioner, count: i32, states_count: bool) -> impl Fn(&[u8]) -> Origin {
        move |key| Origin::Copied {
            partition: partitioner.partition(key, count),
            count: states_count.then_some(count),
            offset: None,
        }
    }

    #[test]
    fn a_key_follows_the_producers_unless_they_differ() {
        let text = |chosen, producers: &[_]| {
            place(&PlacementArgs::default(), chosen, producers, |_| Origin::Unplaced)
        };
        assert_eq!(text(None, &[]), Ok(partitions(Murmur2, 6)));
        assert_eq!(text(None, &[(Crc32, 6)]), Ok(partitions(Crc32, 6)));
        assert!(text(None, &[(Crc32, 6), (Murmur2, 6)]).unwrap_err().contains("--partitioner"));
        assert_eq!(text(Some(Fnv1a), &[(Crc32, 6), (Murmur2, 6)]), Ok(partitions(Fnv1a, 6)));
    }

    #[test]
    fn a_tombstone_also_goes_to_the_earlier_partition_of_its_key() {
        let both = partitions(Crc32, 4).into_iter().zip(partitions(Crc32, 6)).map(|(old, new)| &old | &new);
        let expected = Ok(both.collect());
        for chosen in [None, Some(Crc32)] {
            assert_eq!(
                place(&PlacementArgs::default(), chosen, &[(Crc32, 4)], |_| Origin::Unplaced),
                expected
            );
        }
    }

    #[test]
    fn the_first_tombstone_needs_all_keys_and_reports_if_some_were_not_read() {
        let topic = ProducerInfo { partition_count: 6, requires_keys: true, ..ProducerInfo::default() };
        let lines = |value: Option<&str>| {
            let record =
                NewRecord { key: Some("k".into()), value: value.map(Into::into), ..NewRecord::default() };
            [Line { number: 1, record, origin: Origin::Unplaced }]
        };
        let (args, values, tombstones) = (PlacementArgs::default(), lines(Some("v")), lines(None));
        let found = Partitioning {
            evidence: Evidence::Conclusive,
            candidates: vec![Crc32],
            ..Partitioning::default()
        };
        let mut placement = Placement::new(&args, None, &topic, false, 0);
        assert_eq!(placement.need(&values), Need::Required);
        placement.learn(found.clone(), &values);
        assert_eq!((placement.need(&values), placement.need(&tombstones)), (Need::Nothing, Need::AllKeys));
        assert!(!placement.may_miss_keys());
        placement.learn(Partitioning { is_incomplete: true, ..found }, &tombstones);
        assert_eq!((placement.need(&tombstones), placement.may_miss_keys()), (Need::Nothing, true));
        assert_eq!(placement.new_notes(), [UNEXAMINED_NOTE]);
    }

    #[test]
    fn a_copy_warns_if_its_first_keys_do_not_reveal_the_partitioner() {
        let agree = |key: &Vec<u8>, count| Crc32.partition(key, count) == Murmur2.partition(key, count);
        let key = (0..KEYS).map(key).find(|key| agree(key, 2) && !agree(key, 6)).unwrap();
        let record = NewRecord { key: Some(key[..].into()), ..NewRecord::default() };
        let lines = vec![Line { number: 1, record, origin: copied(Crc32, 2, true)(&key) }];
        let (args, topic) =
            (PlacementArgs::default(), ProducerInfo { partition_count: 6, ..ProducerInfo::default() });
        let mut placement = Placement::new(&args, None, &topic, false, 0);
        placement.learn(Sample::default().recognise(6), &lines);
        assert!(placement.place(lines).unwrap().contains_key(&Murmur2.partition(&key, 6)));
        assert_eq!(placement.new_notes()[0], DEFAULT_NOTE);
    }

    #[test]
    fn a_copy_keeps_its_partitions_unless_that_splits_keys() {
        let usual = PlacementArgs::default();
        let keep = PlacementArgs { keep_partitions: true, ..usual.clone() };
        let anew = PlacementArgs { repartition: true, ..usual.clone() };
        assert_eq!(place(&usual, None, &[], copied(Crc32, 6, true)), Ok(partitions(Crc32, 6)));
        assert_eq!(place(&usual, None, &[], copied(Crc32, 6, false)), Ok(partitions(Crc32, 6)));
        for count in [3, 12] {
            assert_eq!(place(&usual, None, &[], copied(Crc32, count, true)), Ok(partitions(Crc32, 6)));
            assert_eq!(
                place(&usual, None, &[(Fnv1a, 6)], copied(Crc32, count, true)),
                Ok(partitions(Fnv1a, 6))
            );
            assert_eq!(place(&anew, None, &[], copied(Crc32, count, true)), Ok(partitions(Crc32, 6)));
        }
        assert_eq!(place(&keep, None, &[(Fnv1a, 6)], copied(Crc32, 3, true)), Ok(partitions(Crc32, 3)));
        assert!(
            place(&usual, None, &[(Fnv1a, 6)], copied(Crc32, 6, true)).unwrap_err().contains(COPY_REMEDY)
        );
        assert!(
            place(&usual, None, &[], copied(Crc32, 3, false)).unwrap_err().contains("among 3 partitions")
        );
        assert_eq!(
            place(&usual, None, &[(Fnv1a, 6)], |_| Origin::Named(2)),
            Ok(vec![[2].into(); KEYS as usize])
        );
    }
}
