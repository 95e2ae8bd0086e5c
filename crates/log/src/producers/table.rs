//! The producers of a partition, stored compactly: a node may have thousands in each of thousands of replicas.

use super::{Producer, REMEMBERED_BATCHES, Remembered};

/// A vector that is sorted by producer id. New ids are usually the highest.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Table {
    entries: Vec<(i64, Producer)>,
    /// How many producers have their batches on the heap.
    spilled: usize,
}

impl Table {
    fn position(&self, id: i64) -> Result<usize, usize> {
        self.entries.binary_search_by_key(&id, |(id, _)| *id)
    }

    pub(super) fn get(&self, id: i64) -> Option<&Producer> {
        self.entries.get(self.position(id).ok()?).map(|(_, producer)| producer)
    }

    /// Changes a producer, which is added without batches if it is unknown.
    pub(super) fn update(&mut self, id: i64, change: impl FnOnce(&mut Producer)) {
        let at = self.position(id).unwrap_or_else(|at| {
            if self.entries.len() == self.entries.capacity() {
                self.entries.reserve_exact(self.entries.len() / 4 + 1);
            }
            self.entries.insert(at, (id, Producer::new(0)));
            at
        });
        if let Some((_, producer)) = self.entries.get_mut(at) {
            self.spilled -= usize::from(producer.batches.len() > 1);
            change(producer);
            self.spilled += usize::from(producer.batches.len() > 1);
        }
    }

    pub(super) fn set_all_seen(&mut self, seen_ms: i64) {
        self.entries.iter_mut().for_each(|(_, producer)| producer.seen_ms = seen_ms);
    }

    pub(super) fn retain(&mut self, keep: impl Fn(i64, &Producer) -> bool) {
        self.entries.retain(|(id, producer)| keep(*id, producer));
        self.entries.shrink_to_fit();
        self.spilled = self.iter().filter(|(_, producer)| producer.batches.len() > 1).count();
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (i64, &Producer)> {
        self.entries.iter().map(|(id, producer)| (*id, producer))
    }

    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn bytes(&self) -> usize {
        self.entries.capacity() * size_of::<(i64, Producer)>()
            + self.spilled * size_of::<[Remembered; REMEMBERED_BATCHES]>()
    }
}
