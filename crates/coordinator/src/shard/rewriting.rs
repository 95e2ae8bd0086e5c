//! Keeps the log of a partition short. The log contains every commit that there ever was, and only the last one of
//! each partition counts. So when enough records are out of date, the shard writes all live ones once more, as
//! ordinary records, and moves the log start offset to the first of them. The next leader of the partition then reads
//! little, however much was committed.
//!
//! What is on disk at each step:
//!
//! 1. Before, the log contains the whole state from its start on.
//! 2. While the live records are being written, in parts and between the records of clients, the log still contains
//!    the whole state, and some of it twice. A part is made while no append is in flight, when memory and log
//!    agree: it never brings back what is out of date. A node that takes over now reads the whole log, and
//!    starts again.
//! 3. When the last part is committed, everything that is live has a record in or after the first part: it was
//!    written with a part, or it has changed since, and was written then.
//! 4. Only then does the log start offset move to the first part. This, too, is an entry that a quorum commits. If
//!    no node proposes it, because the leader has changed, the log stays longer than necessary until the next
//!    time. It does not move beyond the offsets of transactions that were open when the first part was
//!    stored: no part has them.
//!
//! Must never: discard a record that this node cannot decode. A log that has such records is left unchanged.

use bytes::Bytes;
use kafka_protocol::protocol::StrBytes;

use super::queue::BATCH_BYTES;
use super::{Entry, Shard};
use crate::StateRecord;
use crate::offsets::TopicPartition;
use crate::records::{Key, RecordError};

/// How long the log is, and what is being rewritten.
#[derive(Debug)]
pub struct Rewriting {
    /// How many records there are from the log start offset on.
    logged: u64,
    /// The next pass begins when `logged` reaches this number.
    limit: u64,
    /// How many records may be out of date, however few are live.
    slack: u64,
    pass: Option<Pass>,
    /// The offset to which the log start offset may move.
    start: Option<i64>,
}

#[derive(Debug)]
struct Pass {
    /// The groups that are still to be written, the next one last.
    groups: Vec<StrBytes>,
    /// The last offset of the next group that is written already, if any.
    after: Option<TopicPartition>,
    /// The offset of the first part, once that part is stored.
    begins_at: Option<i64>,
    /// How many records were stored since the pass began.
    logged: u64,
    /// How many of them the pass wrote.
    written: u64,
    /// Whether a part was just written, so that it is the clients' turn.
    yields: bool,
}

impl Rewriting {
    /// For a log of `logged` records, of which `live` are live.
    pub fn new(logged: u64, live: u64, slack: u64) -> Self {
        Self { logged, limit: limit(live, slack), slack, pass: None, start: None }
    }

    /// For a log that must never be rewritten.
    pub fn never() -> Self {
        Self { logged: 0, limit: u64::MAX, slack: 0, pass: None, start: None }
    }

    /// Counts records that are being appended.
    pub fn stores(&mut self, records: usize) {
        let records = records as u64;
        self.logged = self.logged.saturating_add(records);
        if let Some(pass) = &mut self.pass {
            pass.logged += records;
            pass.yields = false;
        }
    }

    /// Ends a part. `at` is where the log could begin if it is the first one, or `None` if the part could not be stored.
    pub fn part_ended(&mut self, at: Option<i64>) {
        let Some(mut pass) = self.pass.take() else { return };
        let Some(at) = at else {
            // Try again later: at once, a full disk would be tried over and over.
            self.limit = self.logged.saturating_add(self.slack.max(1));
            return;
        };
        let begins_at = *pass.begins_at.get_or_insert(at);
        if pass.groups.is_empty() {
            self.start = Some(begins_at);
            (self.logged, self.limit) = (pass.logged, limit(pass.written, self.slack));
        } else {
            self.pass = Some(pass);
        }
    }

    /// Returns the offset to which the log start offset may move, once.
    pub fn take_start(&mut self) -> Option<i64> {
        self.start.take()
    }
}

/// Returns how long the log gets before the next pass begins: long enough that no more is rewritten than
/// clients have written meanwhile.
fn limit(live: u64, slack: u64) -> u64 {
    live.saturating_mul(2).saturating_add(slack.max(1))
}

impl Shard {
    /// Returns the next part of the records to rewrite, if it is time for it. No append may be in flight.
    pub(super) fn next_part(&mut self) -> Option<Vec<StateRecord>> {
        let Rewriting { logged, limit, .. } = self.rewriting;
        if self.rewriting.pass.is_none() && logged < limit {
            return None;
        }
        let begin = || Pass {
            groups: self.groups.keys().cloned().collect(),
            after: None,
            begins_at: None,
            logged: 0,
            written: 0,
            yields: false,
        };
        let mut pass = self.rewriting.pass.take().unwrap_or_else(begin);
        if pass.yields && self.queue.waiting_bytes() > 0 {
            self.rewriting.pass = Some(pass);
            return None;
        }
        match self.write_part(&mut pass) {
            Ok(records) => {
                pass.written += records.len() as u64;
                self.rewriting.pass = Some(pass);
                self.rewriting.stores(records.len());
                self.rewriting.pass.iter_mut().for_each(|pass| pass.yields = true);
                Some(records)
            }
            Err(error) => {
                tracing::error!(%error, "cannot rewrite consumer group records; the log is not truncated");
                self.rewriting = Rewriting::never();
                None
            }
        }
    }

    fn write_part(&self, pass: &mut Pass) -> Result<Vec<StateRecord>, RecordError> {
        let (mut records, mut bytes) = (Vec::new(), 0);
        while let Some(id) = pass.groups.last().cloned() {
            if let Some(entry) = self.groups.get(&id) {
                let after = pass.after.take();
                // The records of a consumer group are consistent only together, so they go into one part.
                for (key, value) in entry.consumer_records.iter().filter(|_| after.is_none()) {
                    let key = Key::Consumer { group: id.clone(), key: key.clone() }.encode()?;
                    bytes += key.len() + value.len();
                    records.push((key, Some(value.clone())));
                }
                for (key, value) in entry.share_group.iter().flat_map(|share| share.stored()) {
                    let key = Key::Share { group: id.clone(), key: key.clone() }.encode()?;
                    bytes += key.len() + value.len();
                    records.push((key, Some(value.clone())));
                }
                for (place, record) in live(&id, entry, after.as_ref()) {
                    let (key, value) = record?;
                    bytes += key.len() + value.len();
                    records.push((key, Some(value)));
                    if bytes >= BATCH_BYTES {
                        pass.after = Some(place);
                        return Ok(records);
                    }
                }
            }
            pass.groups.pop();
            pass.after = None;
            if bytes >= BATCH_BYTES {
                return Ok(records);
            }
        }
        if records.is_empty() {
            // The log has to begin with some record: a tombstone for the metadata of a group without a name,
            // which no client can join.
            records.push((Key::Group { group: StrBytes::new() }.encode()?, None));
        }
        Ok(records)
    }
}

/// A record, and its place among the records of its group.
type Live = (TopicPartition, Result<(Bytes, Bytes), RecordError>);

/// Returns the live records of a group: all of them, its metadata first, or only the offsets that come after
/// `after`.
fn live<'a>(
    id: &'a StrBytes,
    entry: &'a Entry,
    after: Option<&'a TopicPartition>,
) -> impl Iterator<Item = Live> + 'a {
    let generation = entry.stored.as_ref().filter(|_| after.is_none()).map(|stored| {
        let key = Key::Group { group: id.clone() }.encode();
        // This place sorts before all offsets.
        ((StrBytes::new(), i32::MIN), key.map(|key| (key, stored.clone())))
    });
    let is_written =
        move |topic: &StrBytes, partition: i32| after.is_some_and(|(t, p)| (topic, partition) <= (t, *p));
    let offsets = entry.offsets.iter().filter(move |(topic, partition, _)| !is_written(topic, *partition));
    let offsets = offsets.map(move |(topic, partition, offset)| {
        let key = Key::Offset { group: id.clone(), topic: topic.clone(), partition };
        let record = key.encode().and_then(|key| Ok((key, offset.encode()?)));
        ((topic.clone(), partition), record)
    });
    generation.into_iter().chain(offsets)
}

#[cfg(test)]
mod tests;
