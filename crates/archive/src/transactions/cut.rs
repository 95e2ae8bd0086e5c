//! Selects the committed transactions that a restore keeps. It aborts the others in all partitions.
//!
//! A transaction is *whole* if the archive has the coordinator's decision, and the marker in each partition that
//! the decision names. It is kept if it is whole and all that it may [depend on](Dependencies) are kept.
//!
//! Must never: keep a transaction after an aborted one of its producer, or abort one older than [`MAX_LAG_MS`].

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;

use chronik_metadata::ProducerIdRange;

use super::Commits;
use crate::PartitionKey;

/// How long before the newest transaction another one can be aborted. Without a limit, one partition that was
/// not archived for a day would cost a day of transactions in the others.
pub const MAX_LAG_MS: i64 = 60_000;
/// A time that is further in the future comes from a wrong clock.
const MAX_AHEAD_MS: i64 = 3_600_000;

/// A coordinator's decision to commit.
#[derive(Debug, Clone)]
pub struct Decision {
    /// The producer id.
    pub producer: i64,
    /// The transaction's serial.
    pub serial: i64,
    /// When it was decided.
    pub ms: i64,
    /// The partitions that get its marker.
    pub partitions: Vec<PartitionKey>,
}

/// A producer as its coordinator's last archived record has it.
#[derive(Debug, Clone, Copy, Default)]
pub struct Producer {
    /// Its transactions up to this serial are decided.
    pub decided: i64,
    /// The time of the record.
    pub ms: i64,
}

/// The end of a partition's archived log.
#[derive(Debug, Clone, Default)]
pub struct PartitionEvidence {
    /// Its commit markers.
    pub commits: Vec<Commits>,
    /// Markers up to this time are before the examined records.
    pub unread_until_ms: i64,
    /// From when the topic is known to have existed. An earlier decision may mean another topic of its name.
    pub exists_from_ms: i64,
    /// The parts of the log that those times refer to.
    pub surroundings: Surroundings,
}

/// The places outside the examined records where a marker may be. Times alone cannot exclude them, because clocks can go back.
#[derive(Debug, Clone, Default)]
pub struct Surroundings {
    /// The commit markers before the examined records.
    pub earlier: Vec<Commits>,
    /// Whether the archive no longer has the records before those.
    pub lacks_start: bool,
    /// Whether records after the examined ones were deleted.
    pub lacks_end: bool,
    /// The last commit markers of this partition in earlier topics of the same name; `None` if there was no such topic.
    pub predecessors: Option<Vec<Commits>>,
}

impl PartitionEvidence {
    fn markers(&self) -> impl Iterator<Item = &Commits> {
        self.surroundings.earlier.iter().chain(&self.commits)
    }

    /// Whether the decision's marker is before the examined records, or in an earlier topic.
    fn had_marker(&self, decision: &Decision) -> bool {
        let Surroundings { earlier, predecessors, .. } = &self.surroundings;
        let mut all = earlier.iter().chain(predecessors.iter().flatten());
        all.any(|it| it.producer == decision.producer && it.serial >= decision.serial)
    }
}

/// The facts from which a [`Cut`] follows.
#[derive(Debug, Clone)]
pub struct Evidence {
    /// The producer ids of the archived cluster. Markers of others were copied there, and stay as they are.
    pub own_ids: ProducerIdRange,
    /// When each coordinator's log got its last record. Producers that were idle for long before are not listed.
    pub coordinators_ms: Vec<i64>,
    /// The recently active producers, by id.
    pub producers: BTreeMap<i64, Producer>,
    /// The recent decisions, ordered by time and, for each producer, by serial.
    pub decisions: Vec<Decision>,
    /// The examined partitions.
    pub partitions: BTreeMap<PartitionKey, PartitionEvidence>,
}

/// The earlier transactions on which a transaction may depend, besides those of its producer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dependencies {
    /// All of them, because it may have read their output.
    All,
    /// Those with a marker in one of its partitions, such as those of the same consumer group. Later uploads
    /// reveal no further ones, so a kept transaction stays kept. A standby needs that: it cannot remove a marker.
    SharedPartitions,
}

/// The transactions that stay committed.
#[derive(Debug, Clone)]
pub struct Cut {
    own_ids: ProducerIdRange,
    /// Markers outside of these times stay as they are.
    period: Range<i64>,
    /// The greatest serial that each producer keeps.
    kept: BTreeMap<i64, i64>,
    /// For each partition, the producers whose later transactions are aborted, with the greatest serial they keep.
    pub aborted: BTreeMap<PartitionKey, BTreeMap<i64, i64>>,
    /// The producers that keep a transaction which is not known to be whole.
    pub doubtful: BTreeSet<i64>,
}

impl Cut {
    /// Whether all these markers stay commits.
    pub fn keeps(&self, commits: &Commits) -> bool {
        !self.period.contains(&commits.last_ms) || !self.is_beyond(commits)
    }

    /// The time before which no transaction is aborted.
    pub fn since_ms(&self) -> i64 {
        self.period.start
    }

    fn is_beyond(&self, commits: &Commits) -> bool {
        self.is_own(commits.producer) && commits.serial > self.last_kept(commits.producer)
    }

    fn last_kept(&self, producer: i64) -> i64 {
        self.kept.get(&producer).copied().unwrap_or(0)
    }

    fn is_own(&self, producer: i64) -> bool {
        // A clone may continue in the range of its original.
        self.own_ids.contains(producer) || self.kept.range(ProducerIdRange::around(producer)).next().is_some()
    }

    /// Lets a producer with recent markers that lack their decision keep the transactions before the period.
    fn keep_old(&mut self, producer: i64, markers: &[(PartitionKey, Commits)]) {
        let all = || markers.iter().map(|(_, commits)| commits);
        let Some(first) = all().filter(|it| !self.keeps(it)).map(|it| it.serial).min() else { return };
        let old = all().filter(|it| it.last_ms < self.since_ms()).map(|it| it.serial);
        let last = old.fold(first.min(self.since_ms()) - 1, i64::max).max(self.last_kept(producer));
        self.kept.insert(producer, last);
    }

    fn abort(&mut self, partition: PartitionKey, producer: i64) {
        let last_kept = self.last_kept(producer);
        self.aborted.entry(partition).or_default().insert(producer, last_kept);
    }
}

/// When each partition got the first marker that is not kept.
#[derive(Default)]
struct Barriers {
    by_partition: HashMap<PartitionKey, i64>,
    earliest: Option<i64>,
}

impl Barriers {
    /// Adds those of a producer's markers that are not kept. None of these was written before `from_ms`.
    fn add(&mut self, cut: &mut Cut, markers: &[(PartitionKey, Commits)], from_ms: i64) {
        for (partition, commits) in markers {
            if !cut.keeps(commits) {
                let ms = commits.first_ms.max(from_ms);
                self.by_partition.entry(*partition).and_modify(|known| *known = ms.min(*known)).or_insert(ms);
                self.add_unplaced(ms);
                cut.abort(*partition, commits.producer);
            }
        }
    }

    fn add_unplaced(&mut self, ms: i64) {
        self.earliest = Some(self.earliest.map_or(ms, |known| known.min(ms)));
    }

    fn precede(&self, decision: &Decision, dependencies: Dependencies) -> bool {
        let first = match dependencies {
            Dependencies::All => self.earliest,
            Dependencies::SharedPartitions => decision
                .partitions
                .iter()
                .filter_map(|partition| self.by_partition.get(partition).copied())
                .min(),
        };
        first.is_some_and(|ms| ms < decision.ms)
    }
}

impl Evidence {
    /// Selects the transactions.
    pub fn cut(&self, dependencies: Dependencies, now_ms: i64) -> Cut {
        let (mut cut, mut barriers) = (self.keeping_all_decided(now_ms), Barriers::default());
        let (mut markers, mut last_serials) = (BTreeMap::<i64, Vec<_>>::new(), HashMap::new());
        let before = cut.since_ms().saturating_sub(MAX_LAG_MS)..cut.since_ms();
        for (partition, commits) in self.commits() {
            markers.entry(commits.producer).or_default().push((partition, commits));
            last_serials.insert((partition, commits.producer), commits.serial);
            // A serial is the time at which its transaction began. Other markers of it may be too old to abort.
            if cut.is_beyond(&commits) && commits.last_ms >= before.start && commits.serial < before.end {
                cut.doubtful.insert(commits.producer);
            }
        }
        for (producer, markers) in &markers {
            cut.keep_old(*producer, markers);
            barriers.add(&mut cut, markers, self.producers.get(producer).map_or(0, |known| known.ms));
        }
        for decision @ &Decision { producer, serial, ms, .. } in &self.decisions {
            let lacking = decision.partitions.iter().filter_map(|key| {
                let has_marker = last_serials.get(&(*key, producer)).is_some_and(|last| *last >= serial);
                let lacks = |it: &&PartitionEvidence| {
                    !has_marker && it.unread_until_ms < ms && !it.had_marker(decision)
                };
                Some((key, self.partitions.get(key).filter(lacks)?))
            });
            let exists_from_ms = lacking.clone().map(|(_, partition)| partition.exists_from_ms).min();
            let is_incomplete = lacking
                .into_iter()
                .any(|(key, it)| it.exists_from_ms <= ms && self.follows_archived_end(decision, *key, it));
            if serial <= cut.last_kept(producer)
                && cut.period.contains(&ms)
                && (is_incomplete || barriers.precede(decision, dependencies))
            {
                cut.kept.insert(producer, serial - 1);
                barriers.add_unplaced(ms);
                barriers.add(&mut cut, markers.get(&producer).map_or(&[], Vec::as_slice), ms);
            }
            if serial > cut.last_kept(producer) {
                for partition in &decision.partitions {
                    cut.abort(*partition, producer);
                }
            } else if is_incomplete
                || exists_from_ms.is_some_and(|from_ms| from_ms.saturating_sub(ms) < MAX_LAG_MS)
            {
                cut.doubtful.insert(producer);
            }
        }
        cut
    }

    /// Whether the order of the log shows that a marker which was not found belongs after the archived records. A producer's
    /// markers are ordered by serial, so an earlier one shows that the log had not reached it.
    fn follows_archived_end(
        &self,
        decision: &Decision,
        key: PartitionKey,
        partition: &PartitionEvidence,
    ) -> bool {
        let precedes = |it: &Commits| it.producer == decision.producer && it.serial <= decision.serial;
        let Surroundings { lacks_start, lacks_end, predecessors, .. } = &partition.surroundings;
        let of_topic = self.partitions.range((key.0, 0)..=(key.0, i32::MAX));
        !lacks_end
            && (!lacks_start || partition.markers().any(precedes))
            && (predecessors.is_none() || of_topic.flat_map(|(_, it)| it.markers()).any(precedes))
    }

    fn commits(&self) -> impl Iterator<Item = (PartitionKey, Commits)> {
        self.partitions
            .iter()
            .flat_map(|(key, partition)| partition.commits.iter().map(|commits| (*key, *commits)))
    }

    fn keeping_all_decided(&self, now_ms: i64) -> Cut {
        let kept = self.producers.iter().map(|(id, producer)| (*id, producer.decided)).collect();
        let (period, (aborted, doubtful)) = (0..now_ms.saturating_add(MAX_AHEAD_MS), Default::default());
        let mut cut = Cut { own_ids: self.own_ids, period, kept, aborted, doubtful };
        let own = self.commits().filter(|(_, commits)| cut.is_own(commits.producer));
        let times =
            own.map(|(_, commits)| commits.last_ms).chain(self.producers.values().map(|known| known.ms));
        let times = times.chain(self.coordinators_ms.iter().copied());
        cut.period.start = times.filter(|ms| cut.period.contains(ms)).max().map_or(0, |ms| ms - MAX_LAG_MS);
        cut
    }
}
