//! Explains the keys that a topic's partitioner does not explain, in memory that does not grow with their number.

use std::collections::BTreeSet;

use strum::VariantArray;

use crate::Partitioner;
use crate::recognition::{MAX_CHANCE, MIN_KEYS_OF_COUNT, Partitioning, Placed, Sample};

/// This many keys show another partitioner beyond doubt.
const MAX_KEYS: usize = 100;

/// The keys that are not where the candidates of a [`Partitioning`] put them, now or with an earlier partition count.
#[derive(Debug, Clone)]
pub struct Strays {
    found: Partitioning,
    count: i32,
    /// The first of them.
    keys: BTreeSet<Placed>,
    /// The partitioners that have placed all of them.
    fitting: Vec<Partitioner>,
}

impl Strays {
    /// Begins with those among `keys`, in a topic that has `count` partitions.
    pub(crate) fn among(keys: &BTreeSet<Placed>, found: Partitioning, count: i32) -> Self {
        let mut strays =
            Self { found, count, keys: BTreeSet::new(), fitting: Partitioner::VARIANTS.to_vec() };
        for key in keys {
            strays.examine(*key);
        }
        strays
    }

    /// Examines the key of a further record that has a value.
    pub fn add(&mut self, key: &[u8], partition: i32) {
        self.examine(Placed::new(key, partition));
    }

    fn examine(&mut self, key: Placed) {
        if self.found.candidates.iter().any(|it| key.fits(*it, self.count))
            || self.found.growth().any(|earlier| key.fits(earlier.partitioner, earlier.partition_count))
        {
            return;
        }
        self.fitting.retain(|it| key.fits(*it, self.count));
        if self.keys.len() < MAX_KEYS {
            self.keys.insert(key);
        }
    }

    /// Whether no further key can change the result, because no partitioner explains these.
    pub fn are_unexplained(&self) -> bool {
        self.fitting.is_empty()
    }

    /// Completes the partitioning with the partitioner that has placed all of them, or with the fact that none has.
    pub fn explain(self) -> Partitioning {
        let Self { found, count, keys, fitting } = self;
        let sample = Sample::of(keys);
        let is_significant =
            sample.size() >= MIN_KEYS_OF_COUNT && sample.chance(&[count], count) <= MAX_CHANCE;
        let minority = match fitting[..] {
            [only] if is_significant => Some(only),
            _ => None,
        };
        Partitioning { minority, has_strays: minority.is_none() && sample.size() > 0, ..found }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Partitioner::{Crc32, Fnv1a, Murmur2};

    #[test]
    fn one_key_of_a_third_partitioner_counts_after_any_number_of_others() {
        let key = |number: i32| format!("user-{number}").into_bytes();
        let mut strays = Sample::default().strays(Sample::default().recognise(6), 6);
        for (partitioner, numbers) in [(Murmur2, 0..1000), (Crc32, 1000..2000)] {
            for key in numbers.map(key) {
                strays.add(&key, partitioner.partition(&key, 6));
            }
        }
        let found = strays.clone().explain();
        assert_eq!((found.minority, found.has_strays, strays.keys.len()), (Some(Crc32), false, MAX_KEYS));
        let differs =
            |key: &Vec<u8>| [Murmur2, Crc32].iter().all(|it| it.partition(key, 6) != Fnv1a.partition(key, 6));
        let key = (0..100).map(key).find(differs).unwrap();
        strays.add(&key, Fnv1a.partition(&key, 6));
        assert!(strays.are_unexplained());
        let found = strays.explain();
        assert_eq!((found.minority, found.has_strays), (None, true));
    }
}
