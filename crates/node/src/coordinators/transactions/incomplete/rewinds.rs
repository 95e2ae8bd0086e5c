//! Finds the offsets that groups had before transactions that may be incomplete, in a log of `__consumer_offsets`.
//!
//! Must never: report an offset that one of those transactions has committed.

use std::collections::{BTreeMap, HashMap};
use std::ops::RangeInclusive;

use bytes::Bytes;
use chronik_coordinator::records::{CommittedOffset, Key};
use chronik_coordinator::{Logged, StateRecord};
use chronik_log::{Marker, Outcome};
use chronik_metadata::Rewind;

use crate::coordinators::state_topic::visit_batch;

/// The serials of the transactions, by producer id.
pub(super) type Periods = BTreeMap<i64, RangeInclusive<i64>>;

/// A pass over the log.
#[derive(Default)]
pub(super) struct RewindSearch {
    /// The offset under each key. One from outside a transaction has its commit time, because it may be a copy that
    /// a rewrite of the log has made.
    current: HashMap<Bytes, (i64, Option<i64>)>,
    pending: HashMap<i64, Vec<StateRecord>>,
    earlier: BTreeMap<Bytes, Option<i64>>,
}

impl RewindSearch {
    /// Adds the next batch.
    pub(super) fn add(&mut self, batch: &[u8], periods: &Periods) {
        visit_batch(batch, &mut |logged| match logged {
            Logged::Record(record) => self.set(record, false),
            Logged::Pending(producer, record) => self.pending.entry(producer).or_default().push(record),
            Logged::Marker(producer, outcome) => {
                let serial = Marker::decode(batch).map_or(0, |marker| marker.serial);
                let period = periods.get(&producer).filter(|period| period.contains(&serial));
                let committed = self.pending.remove(&producer).filter(|_| outcome == Outcome::Commit);
                for record in committed.into_iter().flatten() {
                    if let Some(period) = period {
                        let before =
                            self.current.get(&record.0).filter(|(_, ms)| *ms < Some(*period.start()));
                        self.earlier.entry(record.0.clone()).or_insert(before.map(|(offset, _)| *offset));
                    }
                    self.set(record, true);
                }
            }
        });
    }

    fn set(&mut self, (key, value): StateRecord, is_transactional: bool) {
        let value = value.filter(|_| matches!(Key::decode(key.clone()), Ok(Key::Offset { .. })));
        match value.map(CommittedOffset::decode) {
            Some(Ok(it)) => {
                self.current.insert(key, (it.offset, (!is_transactional).then_some(it.commit_timestamp_ms)))
            }
            _ => self.current.remove(&key),
        };
    }

    /// The result, after the last batch.
    pub(super) fn finish(self) -> Vec<Rewind> {
        let rewind = |(key, offset)| {
            let Ok(Key::Offset { group, topic, partition }) = Key::decode(key) else { return None };
            Some(Rewind { group: group.to_string(), topic: topic.to_string(), partition, offset })
        };
        self.earlier.into_iter().filter_map(rewind).collect()
    }
}
