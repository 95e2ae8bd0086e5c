//! Compares a coordinator's log with the markers that partitions had at a recovery. A transaction may be incomplete
//! if a recovered partition lacks its commit marker, a recovered coordinator lacks the decision for a marker, or the
//! recovered metadata lacks one of its partitions.
//!
//! Must never: report a transaction that began after the recovery, or take a deleted marker for a lost one.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use chronik_coordinator::transactions::{Ending, Partitions, Phase, Transaction};
use chronik_log::Outcome;
use serde::{Deserialize, Serialize};

use super::topics::Location;

/// A marker of an unknown producer counts if it is at most this much older than the partition's last one.
/// Coordinators forget the producers of older markers without any loss.
const UNKNOWN_PRODUCER_MAX_AGE_MS: i64 = 600_000;

/// A serial for each producer id. A serial is the time at which its transaction began.
pub(super) type Serials = BTreeMap<i64, i64>;

/// The last markers of a partition.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct LastMarkers {
    pub(super) partition: (String, i32),
    /// `None` if the partition has lost nothing.
    pub(super) recovered_ms: Option<i64>,
    pub(super) serials: Serials,
    /// The producers among them that have expired in the partition. A coordinator may have forgotten them too.
    pub(super) expired: BTreeSet<i64>,
    /// The producers that may have had a later marker, which retention, compaction or tiering has removed.
    #[serde(default)]
    pub(super) uncertain: BTreeSet<i64>,
}

impl LastMarkers {
    fn newest(&self) -> i64 {
        self.serials.values().copied().max().unwrap_or(0)
    }
}

/// The input of a comparison.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Evidence {
    pub(super) partitions: Vec<LastMarkers>,
    /// The recovery has aborted the later transactions of these producers in all recovered partitions.
    pub(super) aborted_after: Serials,
    /// Whether all logs are from one snapshot of one disk. That has the records of every decision that it has.
    #[serde(default)]
    pub(super) is_one_disk: bool,
}

impl Evidence {
    fn is_aborted(&self, markers: &LastMarkers, producer: i64, serial: i64) -> bool {
        markers.recovered_ms.is_some() && self.aborted_after.get(&producer).is_some_and(|kept| serial > *kept)
    }

    /// Adds the producers with recent markers of which no coordinator has a record.
    pub(super) fn add_unknown(&self, result: &mut Discrepancies) {
        for markers in &self.partitions {
            let since = markers.newest() - UNKNOWN_PRODUCER_MAX_AGE_MS;
            for (&producer, &last) in &markers.serials {
                if last > since
                    && !markers.expired.contains(&producer)
                    && !result.known.contains(&producer)
                    && !self.is_aborted(markers, producer, last)
                {
                    result.add(producer, Suspect { last, ..Suspect::default() });
                }
            }
        }
    }
}

/// The transactions of one producer that may be incomplete.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Suspect {
    /// The transactional id; empty if it is lost.
    pub(super) id: String,
    /// The bounds of their serials. `first` is at most 1 if it is unknown.
    pub(super) first: i64,
    pub(super) last: i64,
    /// The partitions that are known to lack markers.
    pub(super) partitions: Partitions,
}

impl Suspect {
    fn add_to(self, suspects: &mut BTreeMap<i64, Self>, producer: i64) {
        let all = suspects.entry(producer).or_insert_with(|| self.clone());
        (all.first, all.last) = (all.first.min(self.first), all.last.max(self.last));
        all.partitions.extend(self.partitions);
    }
}

/// The result of a comparison.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Discrepancies {
    /// By producer id.
    pub(super) suspects: BTreeMap<i64, Suspect>,
    /// The producers whose commits can be neither confirmed nor refuted, because their markers are deleted.
    #[serde(default)]
    pub(super) unverified: BTreeMap<i64, Suspect>,
    /// The producers of the evidence that a coordinator's log has.
    known: BTreeSet<i64>,
}

impl Discrepancies {
    fn add(&mut self, producer: i64, new: Suspect) {
        new.add_to(&mut self.suspects, producer);
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.known.extend(other.known);
        for (producer, suspect) in other.suspects {
            self.add(producer, suspect);
        }
        for (producer, suspect) in other.unverified {
            suspect.add_to(&mut self.unverified, producer);
        }
    }
}

/// A producer in the coordinator's log.
struct History {
    id: String,
    /// The serial in its first record. A rewrite of the log has removed the earlier decisions.
    oldest: i64,
    /// The serial up to which the log had decisions when it was recovered.
    decided: i64,
    /// The serial of the last commit that was compared. Several records can repeat a commit.
    compared: i64,
    /// That commit's discrepancies, while the log does not show that its markers were written.
    unconfirmed: Discrepancies,
}

/// A pass over one coordinator's log.
pub(super) struct Comparison<'e> {
    evidence: &'e Evidence,
    /// Each partition's markers, with their newest serial.
    partitions: HashMap<&'e (String, i32), (&'e LastMarkers, i64)>,
    producers: HashMap<i64, History>,
    result: Discrepancies,
}

impl<'e> Comparison<'e> {
    pub(super) fn new(evidence: &'e Evidence) -> Self {
        let partitions = evidence.partitions.iter().map(|it| (&it.partition, (it, it.newest()))).collect();
        Self { evidence, partitions, producers: HashMap::new(), result: Discrepancies::default() }
    }

    /// Adds the next record, which `is_new` if it was written after the coordinator's recovery.
    pub(super) fn add(
        &mut self,
        id: &str,
        state: &Transaction,
        is_new: bool,
        locate: impl Fn(&Ending, &(String, i32)) -> Location,
    ) {
        let producer = state.ending.as_ref().map_or(state.producer.id, |ending| ending.producer.id);
        let history = self.producers.entry(producer).or_insert_with(|| History {
            id: id.to_owned(),
            oldest: state.serial,
            decided: 0,
            compared: 0,
            unconfirmed: Discrepancies::default(),
        });
        if !is_new {
            history.decided = state.serial.saturating_sub((state.phase == Phase::Ongoing).into());
            if state.ending.as_ref().is_none_or(|it| it.serial != history.compared) {
                self.result.merge(std::mem::take(&mut history.unconfirmed));
            }
        }
        let is_next = |it: &&Ending| it.outcome == Outcome::Commit && it.serial != history.compared;
        let Some(commit) = state.ending.as_ref().filter(is_next) else { return };
        let (last, oldest) = (commit.serial, history.oldest);
        history.compared = last;
        // A snapshot of the only disk may precede the markers of a commit, but not its records.
        let result =
            if self.evidence.is_one_disk && !is_new { &mut history.unconfirmed } else { &mut self.result };
        let suspect =
            |first, partition| Suspect { id: id.to_owned(), first, last, partitions: [partition].into() };
        for named in &commit.partitions {
            let partition = match locate(commit, named) {
                Location::Topic(topic) => (topic, named.1),
                Location::Deleted => continue,
                Location::Lost => {
                    result.add(producer, suspect(if oldest < last { last } else { 1 }, named.clone()));
                    continue;
                }
            };
            let Some(&(markers, newest)) = self.partitions.get(&partition) else { continue };
            let surviving = markers.serials.get(&producer).copied();
            // A partition forgets idle producers. The marker of a later transaction shows that it has their records.
            let is_lacking = surviving.map_or(state.updated_ms >= newest, |serial| serial < last);
            if is_lacking
                && markers.recovered_ms.is_some_and(|ms| last <= ms)
                && !self.evidence.is_aborted(markers, producer, last)
            {
                let whole = surviving.unwrap_or(0);
                let is_uncertain = markers.uncertain.contains(&producer);
                suspect(if oldest <= whole { last } else { whole + 1 }, partition).add_to(
                    if is_uncertain { &mut result.unverified } else { &mut result.suspects },
                    producer,
                );
            }
        }
    }

    /// The result, after the last record of a log that begins at `start`. `recovered_end` is its end at its recovery,
    /// if it had one.
    pub(super) fn finish(mut self, start: i64, recovered_end: Option<i64>) -> Discrepancies {
        // After a rewrite, the log no longer shows which decisions it had at the recovery.
        let is_recovered = recovered_end.is_some_and(|end| start == 0 || start < end);
        for markers in &self.evidence.partitions {
            for (&producer, &last) in &markers.serials {
                let Some(History { id, decided, .. }) = self.producers.get(&producer) else { continue };
                self.result.known.insert(producer);
                if is_recovered && last > *decided && !self.evidence.is_aborted(markers, producer, last) {
                    let (id, first) = (id.clone(), decided + 1);
                    self.result.add(producer, Suspect { id, first, last, partitions: Partitions::new() });
                }
            }
        }
        self.result
    }
}

#[cfg(test)]
mod tests {
    use chronik_coordinator::transactions::Protocol;

    use super::*;

    /// The suspect serials of a partition that is recovered at the time 45, after commits with these serials.
    fn suspects(commits: &[i64], last_marker: i64, aborted_after: Option<i64>) -> Option<(i64, i64)> {
        let aborted_after = aborted_after.into_iter().map(|serial| (1, serial)).collect();
        compare(commits, 0, &Evidence { aborted_after, ..evidence(markers(last_marker)) })
    }

    fn evidence(markers: LastMarkers) -> Evidence {
        Evidence { partitions: vec![markers], ..Evidence::default() }
    }

    fn markers(last: i64) -> LastMarkers {
        let (partition, serials) = (("a".to_owned(), 0), [(1, last)].into());
        LastMarkers { partition, recovered_ms: Some(45), serials, ..LastMarkers::default() }
    }

    fn compare(commits: &[i64], start: i64, evidence: &Evidence) -> Option<(i64, i64)> {
        discrepancies(commits, start, evidence).suspects.get(&1).map(|suspect| (suspect.first, suspect.last))
    }

    /// The coordinator's log begins at `start`, and ended at the offset 5 when it was recovered.
    fn discrepancies(commits: &[i64], start: i64, evidence: &Evidence) -> Discrepancies {
        let partitions = Partitions::from([evidence.partitions[0].partition.clone()]);
        let (mut comparison, mut state) = (Comparison::new(evidence), Transaction::new(1, None, 1000));
        for &serial in commits {
            state.add(state.producer, &partitions, serial).unwrap();
            state.end(state.producer, Outcome::Commit, Protocol::Older, None).unwrap();
            comparison.add("id", &state, serial > 45, |_, (topic, _)| Location::Topic(topic.clone()));
            state.ending = None;
        }
        let mut result = comparison.finish(start, Some(5));
        evidence.add_unknown(&mut result);
        result
    }

    #[test]
    fn lost_markers_and_lost_decisions_are_reported() {
        assert_eq!(suspects(&[10, 20, 30, 50], 10, None), Some((20, 30)));
        assert_eq!(suspects(&[30], 10, None), Some((11, 30)), "the coordinator has rewritten its log");
        assert_eq!(suspects(&[10, 50], 30, None), Some((11, 30)));
        assert_eq!(suspects(&[], 30, None), Some((0, 30)));
    }

    #[test]
    fn whole_and_aborted_transactions_are_not_reported() {
        assert_eq!(suspects(&[10, 20, 50], 20, None), None);
        assert_eq!(suspects(&[10, 20], 10, Some(10)), None);
        assert_eq!(suspects(&[10], 20, Some(10)), None);
    }

    #[test]
    fn a_marker_that_may_be_deleted_is_not_called_lost() {
        let uncertain = evidence(LastMarkers { uncertain: [1].into(), ..markers(10) });
        let result = discrepancies(&[10, 20], 0, &uncertain);
        assert!(result.suspects.is_empty() && result.unverified[&1].last == 20);
        assert!(discrepancies(&[10], 0, &uncertain).unverified.is_empty());
    }

    #[test]
    fn the_only_disk_has_the_records_of_a_commit_whose_markers_were_being_written() {
        let one_disk = Evidence { is_one_disk: true, ..evidence(markers(10)) };
        assert_eq!(compare(&[10, 20, 50], 0, &one_disk), None);
        assert_eq!(
            compare(&[10, 20, 30], 0, &one_disk),
            Some((20, 20)),
            "the next commit follows its markers"
        );
        assert_eq!(suspects(&[10, 20], 10, None), Some((20, 20)), "another disk may be older");
    }

    #[test]
    fn commits_in_a_partition_that_the_metadata_lacks_are_reported() {
        let evidence = Evidence::default();
        let (mut comparison, mut state) = (Comparison::new(&evidence), Transaction::new(1, None, 1000));
        for (serial, index) in [(10, 0), (20, 1), (30, 1), (40, 0)] {
            state.add(state.producer, &[("a".to_owned(), index)].into(), serial).unwrap();
            state.end(state.producer, Outcome::Commit, Protocol::Older, None).unwrap();
            comparison.add(
                "id",
                &state,
                false,
                |_, at| if at.1 > 0 { Location::Lost } else { Location::Deleted },
            );
            state.ending = None;
        }
        let suspect = Suspect { id: "id".into(), first: 20, last: 30, partitions: [("a".into(), 1)].into() };
        assert_eq!(comparison.finish(0, None).suspects, [(1, suspect)].into());
    }

    #[test]
    fn neither_an_expired_producer_nor_a_later_rewrite_is_a_loss() {
        let expired = evidence(LastMarkers { expired: [1].into(), ..markers(20) });
        assert_eq!(compare(&[10, 20], 0, &expired), None);
        assert_eq!(compare(&[], 0, &expired), None, "the coordinator has forgotten it too");
        assert_eq!(compare(&[50], 5, &evidence(markers(20))), None);
    }
}
