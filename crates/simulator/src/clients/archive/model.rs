//! What a topic must have, according to the responses that its writer got, and the rules that compare a topic
//! with that.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use uuid::Uuid;

/// A record: its key, and a value that no other record has, unless it is a tombstone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Record {
    pub key: u8,
    pub value: Option<u64>,
}

impl Record {
    pub fn parse(key: Option<&[u8]>, value: Option<&[u8]>) -> Option<Self> {
        let value = value.and_then(<[u8]>::first_chunk).copied().map(u64::from_be_bytes);
        Some(Self { key: *key?.first()?, value })
    }
}

/// Records by offset.
pub type Records = BTreeMap<i64, Record>;

/// A topic, which has one partition.
#[derive(Debug, Clone, Default)]
pub struct Topic {
    pub id: Uuid,
    /// Its Raft group, in the sweep.
    pub group: u64,
    /// All that was acknowledged, and committed if it was in a transaction.
    pub records: Records,
    /// Whether the topic, or the one that it was restored from, has ever been compacted.
    pub was_compacted: bool,
    /// Records below this offset may have been deleted for a while.
    pub undeleted_below: i64,
    /// Its offsets at the last checkpoint.
    pub offsets: Range<i64>,
}

impl Topic {
    /// The offsets of those records in `left` that a share group must have received. Each replica and the archive
    /// are compacted separately, so the group's `gaps` may show a log that was compacted further than `left`.
    pub fn owed(&self, left: &Records, gaps: &BTreeSet<i64>) -> Vec<i64> {
        let compacted_to = gaps.iter().rfind(|gap| self.was_compacted && self.records.contains_key(gap));
        let last: BTreeMap<u8, i64> =
            self.records.iter().map(|(offset, record)| (record.key, *offset)).collect();
        let owed = left.range(self.undeleted_below..).filter(|(offset, record)| {
            Some(*offset) > compacted_to || (record.value.is_some() && last.get(&record.key) == Some(offset))
        });
        owed.map(|(offset, _)| *offset).collect()
    }

    /// Checks what a consumer with `read_committed` has found in these offsets.
    pub fn check(&self, offsets: Range<i64>, found: &Records) -> Result<(), String> {
        let written = || self.records.range(offsets.clone());
        if let Some((offset, record)) =
            found.iter().find(|(offset, record)| self.records.get(offset) != Some(record))
        {
            return Err(format!(
                "offset {offset} has {record:?}, and {:?} was committed there",
                self.records.get(offset)
            ));
        }
        let last: BTreeMap<u8, i64> = written().map(|(offset, record)| (record.key, *offset)).collect();
        let may_be_removed = |offset: &i64, record: &Record| {
            let is_replaced = last.get(&record.key) != Some(offset);
            let erases_nothing = || {
                record.value.is_none()
                    && found
                        .values()
                        .rfind(|other| other.key == record.key)
                        .is_none_or(|other| other.value.is_none())
            };
            self.was_compacted && (is_replaced || erases_nothing())
        };
        match written()
            .find(|(offset, record)| !found.contains_key(offset) && !may_be_removed(offset, record))
        {
            Some((offset, record)) => Err(format!("{record:?} is missing at offset {offset} of {offsets:?}")),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compaction_may_remove_replaced_records_and_tombstones_that_erase_nothing() {
        let record = |key, value| Record { key, value };
        let records =
            Records::from([(0, record(1, Some(10))), (1, record(2, Some(11))), (3, record(1, None))]);
        let only =
            |offsets: &[i64]| offsets.iter().map(|offset| (*offset, records[offset])).collect::<Records>();
        let plain = Topic { records: records.clone(), ..Topic::default() };
        let compacted = Topic { was_compacted: true, ..plain.clone() };
        let is_right = |topic: &Topic, found: &[i64]| topic.check(0..4, &only(found)).is_ok();
        assert!(is_right(&plain, &[0, 1, 3]) && !is_right(&plain, &[1, 3]));
        assert!(is_right(&compacted, &[1, 3]) && is_right(&compacted, &[1]));
        assert!(!is_right(&compacted, &[0, 1]), "an erased value is back");
        assert!(!is_right(&compacted, &[3]), "a last value is lost");
        assert!(
            compacted.check(0..4, &Records::from([(1, records[&1]), (2, record(3, Some(12)))])).is_err(),
            "an aborted record is back"
        );
    }

    #[test]
    fn a_share_group_may_miss_only_replaced_records_of_a_log_that_it_saw_compacted() {
        let records: Records = (0..).zip([1, 2, 2, 2, 2].map(|key| Record { key, value: Some(0) })).collect();
        let mut topic = Topic { records: records.clone(), ..Topic::default() };
        assert_eq!(topic.owed(&records, &[2].into()), [0, 1, 2, 3, 4]);
        topic.was_compacted = true;
        assert_eq!(topic.owed(&records, &[2].into()), [0, 3, 4]);
        assert_eq!(topic.owed(&records, &[5].into()), [0, 1, 2, 3, 4], "a marker is no sign of compaction");
    }
}
