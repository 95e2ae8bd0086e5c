//! Recognises a topic's partitioner from the partitions in which its keys are.
//!
//! The simplest explanation of the sample counts. In this order, these are:
//!
//! 1. one partitioner that places all keys, or all but a few, with the present partition count;
//! 2. two partitioners that do so together, because the producers differ;
//! 3. one partitioner with earlier counts too. Kafka does not record those, and some counts fit a small sample by
//!    chance, so this explanation must be improbable otherwise.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use strum::VariantArray;
use utoipa::ToSchema;

use crate::{Partitioner, Strays, modulo};

/// A partitioner may miss one key in this many, such as a record that was written to a partition by hand.
const KEYS_PER_STRAY: usize = 50;
/// The most partition counts that explain one sample.
const MAX_COUNTS: usize = 5;
/// The fewest keys that show an earlier count, if they are so few that they could be strays.
pub(crate) const MIN_KEYS_OF_COUNT: usize = 4;
/// Earlier counts, or a rare partitioner, explain a sample only if they would fit it by chance with at most this
/// probability.
pub(crate) const MAX_CHANCE: f64 = 0.01;
/// The number of keys from which one candidate is no coincidence, even with two partitions.
const CONCLUSIVE_KEYS: usize = 16;

/// How well a sample identifies the partitioner. It is no number of keys, because a caller who may only write could
/// then find out whether the topic has a certain key.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Evidence {
    /// No record with a key was found.
    #[default]
    NoKeys,
    /// The keys are few, and each candidate explains all of them.
    FewKeys,
    /// Enough keys have identified one partitioner.
    Conclusive,
    /// No single partitioner explains the keys beyond doubt.
    Inconclusive,
}

/// The result of examining a topic's keys.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Partitioning {
    /// How certain the candidates are.
    pub evidence: Evidence,
    /// The partitioners that the producers may use. There are several if the keys are few or the producers differ,
    /// and none if no known partitioner explains the keys. Without keys it is `murmur2`.
    pub candidates: Vec<Partitioner>,
    /// The partition counts that the topic had earlier, for each partitioner that explains the keys with them.
    pub earlier_counts: Vec<EarlierCount>,
    /// Another partitioner that has placed a small share of the keys, such as that of an earlier producer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub minority: Option<Partitioner>,
    /// Whether some keys are in partitions that none of the above explains.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_strays: bool,
    /// Whether all keys were to be examined, but some records could not be read in time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_incomplete: bool,
}

/// A smaller partition count with which a partitioner has placed some of a topic's keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct EarlierCount {
    /// The partitioner.
    pub partitioner: Partitioner,
    /// The count.
    pub partition_count: i32,
}

impl Partitioning {
    /// Whether enough keys have identified one partitioner.
    pub fn is_conclusive(&self) -> bool {
        self.evidence == Evidence::Conclusive
    }

    /// Returns the partition of a key, if there are candidates and all of them choose the same.
    pub fn partition(&self, key: &[u8], count: i32) -> Option<i32> {
        let mut partitions = self.candidates.iter().map(|candidate| candidate.partition(key, count));
        let first = partitions.next()?;
        partitions.all(|other| other == first).then_some(first)
    }

    /// Returns the earlier partition counts of the candidates.
    pub fn growth(&self) -> impl Iterator<Item = &EarlierCount> {
        self.earlier_counts.iter().filter(|earlier| self.candidates.contains(&earlier.partitioner))
    }

    /// Returns the partitions to which the candidates sent a key before partitions were added, or the minority sends it.
    pub fn other_partitions(&self, key: &[u8], count: i32) -> BTreeSet<i32> {
        let earlier =
            self.growth().map(|earlier| earlier.partitioner.partition(key, earlier.partition_count));
        earlier.chain(self.minority.map(|minority| minority.partition(key, count))).collect()
    }

    /// Whether a candidate sends the key to this partition, or did so earlier.
    pub fn explains(&self, key: &[u8], partition: i32, count: i32) -> bool {
        self.candidates.iter().any(|it| it.is_random(key) || it.partition(key, count) == partition)
            || self.other_partitions(key, count).contains(&partition)
    }
}

/// A key in a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Placed {
    partition: i32,
    /// By partitioner; `None` if it chooses at random.
    hashes: [Option<u32>; Partitioner::VARIANTS.len()],
}

impl Placed {
    pub(crate) fn new(key: &[u8], partition: i32) -> Self {
        let hash = |partitioner: Partitioner| (!partitioner.is_random(key)).then(|| partitioner.hash(key));
        Self { partition, hashes: std::array::from_fn(|index| hash(Partitioner::VARIANTS[index])) }
    }

    pub(crate) fn fits(&self, partitioner: Partitioner, count: i32) -> bool {
        self.hashes[partitioner as usize].is_none_or(|hash| modulo(hash, count) == self.partition)
    }
}

/// Keys with their partitions. It holds only hashes, and each key once for a partition.
#[derive(Debug, Clone, Default)]
pub struct Sample {
    keys: BTreeSet<Placed>,
    /// Those of them that have a value.
    with_values: BTreeSet<Placed>,
}

impl Sample {
    /// Adds the key of a record that has a value.
    pub fn add(&mut self, key: &[u8], partition: i32) {
        let placed = Placed::new(key, partition);
        self.keys.insert(placed);
        self.with_values.insert(placed);
    }

    /// Adds the key of a tombstone.
    pub fn add_tombstone(&mut self, key: &[u8], partition: i32) {
        self.keys.insert(Placed::new(key, partition));
    }

    /// Returns the number of keys.
    pub fn size(&self) -> usize {
        self.keys.len()
    }

    /// Finds the partitioners that explain the sample of a topic that has `count` partitions.
    ///
    /// Tombstones count only if the other keys are not conclusive, because one may have gone to several partitions.
    pub fn recognise(&self, count: i32) -> Partitioning {
        let values =
            (self.with_values.len() < self.size()).then(|| Self::of(self.with_values.clone()).explain(count));
        values.filter(Partitioning::is_conclusive).unwrap_or_else(|| self.explain(count))
    }

    /// Finds two partitioners that together place the keys that have values, if each places some that the other does not,
    /// and that is unlikely to be chance.
    pub fn mixture(&self, count: i32) -> Option<[Partitioner; 2]> {
        let all = Partitioner::VARIANTS;
        let pairs =
            all.iter().enumerate().flat_map(|(at, one)| all[at + 1..].iter().map(|other| [*one, *other]));
        pairs.into_iter().find(|[one, other]| {
            let keys = |fits| {
                self.with_values
                    .iter()
                    .filter(|it| (it.fits(*one, count), it.fits(*other, count)) == fits)
                    .count()
            };
            let chance =
                |keys: usize| f64::from(all.len() as u8) * f64::from(count).powi(-(keys.min(64) as i32));
            self.are_strays(keys((false, false)))
                && [(true, false), (false, true)].map(keys).into_iter().all(|it| chance(it) <= MAX_CHANCE)
        })
    }

    pub(crate) fn of(keys: BTreeSet<Placed>) -> Self {
        Self { keys, with_values: BTreeSet::new() }
    }

    fn explain(&self, count: i32) -> Partitioning {
        if self.keys.is_empty() {
            return Partitioning { candidates: vec![Partitioner::Murmur2], ..Partitioning::default() };
        }
        let evidence = |candidates: &[Partitioner], otherwise: Evidence| {
            if candidates.len() == 1 && self.size() >= CONCLUSIVE_KEYS {
                Evidence::Conclusive
            } else {
                otherwise
            }
        };
        let misses = |used: &[Partitioner]| {
            self.keys.iter().filter(|key| !used.iter().any(|it| key.fits(*it, count))).count()
        };
        let mut exact = all_that(|it| misses(&[it]) == 0);
        if self.chance(&[count], count) > MAX_CHANCE {
            exact.retain(|it| !matches!(it, Partitioner::Fnv1aReference | Partitioner::KafkajsLegacy));
        }
        if !exact.is_empty() {
            let evidence = evidence(&exact, Evidence::FewKeys);
            return Partitioning { evidence, candidates: exact, ..Partitioning::default() };
        }

        let counts: Vec<_> = Partitioner::VARIANTS.iter().map(|it| self.counts(*it, count)).collect();
        let mut candidates = all_that(|it| self.size() >= KEYS_PER_STRAY && self.are_strays(misses(&[it])));
        if candidates.is_empty() {
            candidates = all_that(|it| Partitioner::VARIANTS.iter().any(|other| misses(&[it, *other]) == 0));
        }
        if candidates.is_empty() {
            let is_significant = |counts: &Vec<i32>| self.chance(counts, count) <= MAX_CHANCE;
            candidates = all_that(|it| counts[it as usize].as_ref().is_some_and(is_significant));
        }
        let earlier_counts = Partitioner::VARIANTS.iter().zip(counts).flat_map(|(&partitioner, counts)| {
            let earlier = counts.into_iter().flatten().filter(move |earlier| *earlier < count);
            earlier.map(move |partition_count| EarlierCount { partitioner, partition_count })
        });
        let evidence = evidence(&candidates, Evidence::Inconclusive);
        let found = Partitioning {
            evidence,
            candidates,
            earlier_counts: earlier_counts.collect(),
            ..Partitioning::default()
        };
        Strays::among(&self.keys, found, count).explain()
    }

    /// Begins to examine the keys beyond the sample, which has the partitioning `found`.
    pub fn strays(&self, found: Partitioning, count: i32) -> Strays {
        Strays::among(&self.with_values, found, count)
    }

    fn are_strays(&self, keys: usize) -> bool {
        keys * KEYS_PER_STRAY <= self.size()
    }

    /// Returns a few partition counts up to `count` with which the partitioner places all keys but strays, if there are
    /// such.
    fn counts(&self, partitioner: Partitioner, count: i32) -> Option<Vec<i32>> {
        let (mut rest, mut counts): (Vec<_>, _) = (self.keys.iter().collect(), Vec::new());
        let mut last_explained = 0;
        while !rest.is_empty() {
            let explained = |count: i32| rest.iter().filter(|key| key.fits(partitioner, count)).count();
            // Of equal counts the last one wins, so the present one is preferred.
            let best = (1..=count).max_by_key(|count| explained(*count))?;
            let (explained, remaining_counts) = (explained(best), MAX_COUNTS - counts.len());
            // A count that leaves about as many keys as it explains has fitted strays by chance.
            if self.are_strays(rest.len()) && rest.len() * 2 <= last_explained {
                if remaining_counts == 0 || explained < MIN_KEYS_OF_COUNT || explained * 2 <= rest.len() {
                    break;
                }
            } else if explained * remaining_counts * 3 < rest.len() * 2 {
                return None;
            }
            rest.retain(|key| !key.fits(partitioner, best));
            counts.push(best);
            last_explained = explained;
        }
        counts.sort_unstable();
        Some(counts)
    }

    /// Estimates the probability that an unrelated hash fits the sample with as many counts as these.
    pub(crate) fn chance(&self, counts: &[i32], count: i32) -> f64 {
        let of_key = |key: &Placed| {
            let possible = counts.iter().filter(|count| **count > key.partition);
            1.0 - possible.map(|count| 1.0 - 1.0 / f64::from(*count)).product::<f64>()
        };
        let choices = f64::from(count).powi(counts.iter().filter(|earlier| **earlier < count).count() as i32);
        let hashed = self.keys.iter().filter(|key| key.hashes.iter().all(Option::is_some));
        choices * hashed.map(of_key).product::<f64>()
    }
}

fn all_that(test: impl Fn(Partitioner) -> bool) -> Vec<Partitioner> {
    Partitioner::VARIANTS.iter().copied().filter(|partitioner| test(*partitioner)).collect()
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::Partitioner::{Crc32, Fnv1a, Murmur2};
    use super::*;

    fn key(number: i32) -> Vec<u8> {
        format!("user-{number}").into_bytes()
    }

    /// Each producer writes a range of keys while the topic has some number of partitions.
    fn sample(producers: &[(Partitioner, i32, Range<i32>)]) -> Sample {
        let mut sample = Sample::default();
        for (partitioner, count, numbers) in producers {
            for key in numbers.clone().map(key) {
                sample.add(&key, partitioner.partition(&key, *count));
            }
        }
        sample
    }

    fn growth(found: &Partitioning) -> Vec<i32> {
        found.growth().map(|earlier| earlier.partition_count).collect()
    }

    #[test]
    fn a_topic_without_keys_uses_murmur2() {
        let found = Sample::default().recognise(6);
        assert_eq!((&found.candidates[..], found.evidence), (&[Murmur2][..], Evidence::NoKeys));
    }

    #[test]
    fn every_partitioner_is_recognised() {
        for &partitioner in Partitioner::VARIANTS {
            for count in [3, 6, 16, 1000] {
                let found = sample(&[(partitioner, count, 0..24)]).recognise(count);
                assert_eq!(found.candidates, [partitioner], "{count}");
                assert!(found.is_conclusive() && found.earlier_counts.is_empty());
            }
        }
    }

    #[test]
    fn candidates_place_only_the_keys_on_which_they_agree() {
        let agree = |number: &i32| Murmur2.partition(&key(*number), 6) == Crc32.partition(&key(*number), 6);
        let (same, other) = ((0..100).find(agree).unwrap(), (0..100).find(|it| !agree(it)).unwrap());
        let found = sample(&[(Crc32, 6, same..same + 1)]).recognise(6);
        assert!(found.candidates.starts_with(&[Murmur2, Crc32]), "{found:?}");
        assert_eq!(found.partition(&key(same), 6), Some(Crc32.partition(&key(same), 6)));
        assert_eq!((found.partition(&key(other), 6), found.evidence), (None, Evidence::FewKeys));
    }

    #[test]
    fn one_key_identifies_no_rare_partitioner() {
        for number in 0..50 {
            let found = sample(&[(Partitioner::KafkajsLegacy, 6, number..number + 1)]).recognise(6);
            assert_ne!(found.candidates, [Partitioner::KafkajsLegacy]);
        }
    }

    #[test]
    fn strays_neither_hide_nor_feign_an_earlier_count() {
        for partition in 0..12 {
            for counts in [&[12][..], &[5, 12]] {
                let producers: Vec<_> = counts.iter().map(|count| (Crc32, *count, 0..200)).collect();
                let mut sample = sample(&producers);
                for number in 1000..1003 {
                    sample.add(&key(number), partition);
                }
                let found = sample.recognise(12);
                assert_eq!(
                    (&found.candidates[..], &growth(&found)[..]),
                    (&[Crc32][..], &counts[..counts.len() - 1])
                );
            }
        }
    }

    #[test]
    fn the_few_keys_of_another_producer_are_explained_or_reported() {
        let minority = sample(&[(Crc32, 6, 0..10), (Murmur2, 6, 10..610)]).recognise(6);
        assert_eq!(
            (&minority.candidates[..], minority.minority, minority.has_strays),
            (&[Murmur2][..], Some(Crc32), false)
        );
        let grown = sample(&[(Crc32, 3, 0..2), (Crc32, 5, 2..302)]).recognise(5);
        assert_eq!((&grown.candidates[..], grown.minority, grown.has_strays), (&[Crc32][..], None, true));
    }

    #[test]
    fn tombstones_count_only_if_the_values_are_too_few() {
        for (values, candidates) in [(0..40, &[Murmur2][..]), (0..0, &[Crc32])] {
            let mut sample = sample(&[(Murmur2, 6, values)]);
            for key in (0..40).map(key) {
                sample.add_tombstone(&key, Crc32.partition(&key, 6));
            }
            assert_eq!(sample.recognise(6).candidates, candidates);
        }
    }

    #[test]
    fn a_small_share_of_old_keys_shows_an_earlier_count() {
        let found = sample(&[(Crc32, 5, 0..20), (Crc32, 12, 20..2000)]).recognise(12);
        assert_eq!((found.is_conclusive(), growth(&found)), (true, vec![5]));
    }

    #[test]
    fn earlier_partition_counts_are_found() {
        for &partitioner in Partitioner::VARIANTS {
            for (counts, now) in
                [(&[3][..], 6), (&[3, 6], 6), (&[1, 6], 6), (&[4, 7, 12], 12), (&[5, 10], 50)]
            {
                let producers: Vec<_> = counts.iter().map(|count| (partitioner, *count, 0..60)).collect();
                let found = sample(&producers).recognise(now);
                assert_eq!(found.candidates, [partitioner], "{counts:?}");
                let earlier: Vec<_> = counts.iter().copied().filter(|count| *count < now).collect();
                assert_eq!(growth(&found), earlier, "{partitioner}");
            }
        }
    }

    #[test]
    fn a_key_is_placed_rightly_or_not_at_all_and_its_earlier_partition_is_known() {
        let growths = (2..14).flat_map(|now| (1..=now).map(move |earlier| (earlier, now)));
        for ((earlier, now), &partitioner) in
            growths.flat_map(|it| Partitioner::VARIANTS.iter().map(move |used| (it, used)))
        {
            for (old, all) in [(30, 30), (30, 60), (30, 400), (370, 400)] {
                let found =
                    sample(&[(partitioner, earlier, 0..old), (partitioner, now, old..all)]).recognise(now);
                let case = format!("{partitioner} {earlier} {now} {old} {all}: {found:?}");
                assert!(found.candidates.contains(&partitioner) || (earlier, old) == (1, all), "{case}");
                let found = Partitioning { candidates: vec![partitioner], ..found };
                assert!(
                    (0..old).map(key).all(|key| found.explains(
                        &key,
                        partitioner.partition(&key, earlier),
                        now
                    )),
                    "{case}"
                );
            }
        }
    }

    #[test]
    fn keys_from_the_time_of_one_partition_identify_no_partitioner() {
        let found = sample(&[(Crc32, 1, 0..60)]).recognise(6);
        assert_eq!((found.partition(b"k", 6), &found.candidates[..]), (None, &[][..]));
        assert_eq!(growth(&Partitioning { candidates: vec![Fnv1a], ..found }), [1]);
    }

    #[test]
    fn differing_producers_are_all_candidates_unless_one_has_written_almost_nothing() {
        assert_eq!(
            sample(&[(Crc32, 6, 0..40), (Murmur2, 6, 40..46)]).recognise(6).candidates,
            [Murmur2, Crc32]
        );
        for (keys, is_stray) in [(49, true), (48, false)] {
            let mut sample = sample(&[(Crc32, 6, 0..keys)]);
            let by_hand =
                (100..200).map(key).find(|key| Murmur2.partition(key, 6) != Crc32.partition(key, 6));
            sample.add(by_hand.as_ref().unwrap(), Murmur2.partition(by_hand.as_ref().unwrap(), 6));
            assert_eq!(sample.recognise(6).candidates == [Crc32], is_stray, "{keys}");
        }
    }

    #[test]
    fn a_custom_partitioner_is_not_taken_for_a_known_one() {
        for count in 2..40 {
            let mut sample = Sample::default();
            for number in 0..60 {
                sample.add(&key(number), number % count);
            }
            assert_eq!(sample.recognise(count).candidates, [], "{count}");
        }
    }

    #[test]
    fn librdkafka_spreads_the_empty_key() {
        let mut sample = sample(&[(Crc32, 6, 0..24)]);
        for partition in 0..6 {
            sample.add(b"", partition);
        }
        let found = sample.recognise(6);
        assert_eq!(found.candidates, [Crc32]);
        assert!(found.explains(b"", 5, 6));
    }

    #[test]
    fn a_mixture_needs_two_partitioners_and_is_not_a_former_partition_count() {
        let mixture = |count, place: fn(usize, &[u8]) -> i32| {
            let mut sample = Sample::default();
            for (n, key) in (0..200).map(|n| (n, format!("customer-{n}"))) {
                sample.add(key.as_bytes(), place(n, key.as_bytes()));
            }
            sample.mixture(count)
        };
        let (java, librdkafka) = (Partitioner::Murmur2, Partitioner::Crc32);
        assert_eq!(
            mixture(6, |n, key| Partitioner::VARIANTS[n % 2].partition(key, 6)),
            Some([java, librdkafka])
        );
        assert_eq!(mixture(6, |_, key| Partitioner::Crc32.partition(key, 6)), None);
        assert_eq!(mixture(6, |n, key| Partitioner::Crc32.partition(key, 4 + n as i32 % 2 * 2)), None);
        assert_eq!(mixture(2, |n, _| n as i32 % 2), None);
    }
}
