//! The transactional ids of one partition of `__transaction_state`, and which of them have to be written.
//!
//! A change is made in memory at once, and stored with the next *flush*, which has one record for each id
//! that has changed, however often. So memory is ahead of the log: no change may be reported, and no marker
//! sent, before its flush is stored. If a flush fails, the ledger is thrown away and read again.
//!
//! The log stays short as that of consumer groups does: when enough of it is out of date, all ids are written once more, some with each
//! flush, and then the log begins at the first of these flushes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chronik_util::invariant;
use tokio::time::Instant;

use super::records::{decode_key, encode_key};
use super::transaction::{Ending, Phase, Transaction};
use crate::StateRecord;
use crate::memory_budget::{MemoryBudget, Share};
use crate::records::RecordError;

/// How many records may be out of date, however few ids there are.
const SUPERSEDED_RECORDS: usize = 20_000;
/// The size in bytes from which on a flush takes no further record.
const FLUSH_BYTES: usize = 512 << 10;
/// No producer has this id. Its tombstone is what a coordinator writes to find out whether it still leads.
pub const LEADERSHIP_PROBE_ID: &str = "";

/// Counts changes. A change is stored once [`Ledger::has_stored`] says so of its ticket.
pub type Ticket = u64;

struct Entry {
    transaction: Transaction,
    /// The ticket of its last change.
    ticket: Ticket,
    share: Share,
}

/// Records to append, and what follows once they are stored.
#[derive(Default)]
pub struct Flush {
    /// The records.
    pub records: Vec<StateRecord>,
    /// The decisions in these records whose markers are not being written yet.
    pub endings: Vec<(String, Ending)>,
    /// All changes before this one are in the records, or stored already.
    below: Ticket,
    bytes: usize,
}

/// All ids are being rewritten.
struct Pass {
    left: Vec<String>,
    /// The offset of its first flush.
    begins_at: Option<i64>,
}

/// The ids of a partition.
pub struct Ledger {
    budget: Arc<MemoryBudget>,
    ids: BTreeMap<String, Entry>,
    /// When each open transaction is aborted.
    deadlines: BTreeMap<String, Instant>,
    /// The ids whose markers are being written.
    ending: BTreeSet<String>,
    /// The ids that have changed, each with the ticket of the first change that is in no flush.
    changed: BTreeMap<String, Ticket>,
    /// The ids whose last marker is written. No request waits for that to be stored, and the next
    /// transaction's record often implies it anyway.
    completed: BTreeSet<String>,
    last_ticket: Ticket,
    stored_below: Ticket,
    /// How many records there are since the log start offset, or since the pass began.
    logged: usize,
    pass: Option<Pass>,
}

impl Ledger {
    /// A ledger without ids.
    pub fn new(budget: Arc<MemoryBudget>) -> Self {
        let (ids, deadlines, ending, changed, completed) = Default::default();
        Self {
            budget,
            ids,
            deadlines,
            ending,
            changed,
            completed,
            last_ticket: 0,
            stored_below: 1,
            logged: 0,
            pass: None,
        }
    }

    /// Applies the next record of the log.
    pub fn replay(&mut self, (key, value): StateRecord) -> Result<(), RecordError> {
        self.logged += 1;
        let id = decode_key(key)?;
        match value {
            Some(value) => self.insert(id, Transaction::decode(value)?),
            None => drop(self.ids.remove(&id)),
        }
        Ok(())
    }

    /// Goes on with what the last coordinator has left unfinished. Returns whether there is any such thing.
    pub fn take_over(&mut self, now_ms: i64) -> bool {
        let unfinished = self.ids_where(|transaction| !transaction.is_at_rest());
        for id in &unfinished {
            self.note_change(id, now_ms);
        }
        !unfinished.is_empty()
    }

    /// Adds an id.
    pub fn insert(&mut self, id: String, transaction: Transaction) {
        let mut share = self.budget.share();
        share.set(bytes_of(&id, &transaction));
        self.ids.insert(id, Entry { transaction, ticket: 0, share });
    }

    /// An id, with the ticket of its last change.
    pub fn get(&self, id: &str) -> Option<(&Transaction, Ticket)> {
        self.ids.get(id).map(|entry| (&entry.transaction, entry.ticket))
    }

    /// An id that is to be changed. [`Ledger::note_change`] must follow.
    pub fn get_mut(&mut self, id: &str) -> Option<&mut Transaction> {
        self.ids.get_mut(id).map(|entry| &mut entry.transaction)
    }

    /// All ids, in order.
    pub fn iter(&self) -> impl Iterator<Item = (&String, &Transaction)> {
        self.ids.iter().map(|(id, entry)| (id, &entry.transaction))
    }

    fn ids_where(&self, is_wanted: impl Fn(&Transaction) -> bool) -> Vec<String> {
        self.iter().filter(|(_, transaction)| is_wanted(transaction)).map(|(id, _)| id.clone()).collect()
    }

    /// Has the id written with one of the next flushes.
    pub fn note_change(&mut self, id: &str, now_ms: i64) -> Ticket {
        self.last_ticket += 1;
        self.changed.entry(id.to_owned()).or_insert(self.last_ticket);
        self.completed.remove(id);
        if let Some(Entry { transaction, ticket, share }) = self.ids.get_mut(id) {
            (*ticket, transaction.updated_ms) = (self.last_ticket, now_ms);
            share.set(bytes_of(id, transaction));
            if transaction.phase == Phase::Ongoing {
                self.deadlines.entry(id.to_owned()).or_insert_with(|| deadline(transaction, now_ms));
            } else {
                self.deadlines.remove(id);
            }
        }
        self.last_ticket
    }

    /// The ticket of the last change of any id.
    pub fn last_ticket(&self) -> Ticket {
        self.last_ticket
    }

    /// Whether a change, and all before it, are on the disks of a quorum.
    pub fn has_stored(&self, ticket: Ticket) -> bool {
        ticket < self.stored_below
    }

    /// Notes that all markers of the id's last decision are written.
    pub fn complete(&mut self, id: String) {
        if let Some(transaction) = self.get_mut(&id) {
            transaction.ending = None;
        }
        let was_ending = self.ending.remove(&id);
        invariant!(
            was_ending,
            "the markers of transactional id {id:?} were written without a flushed decision"
        );
        self.completed.insert(id);
    }

    /// Whether [`Ledger::tick`] has nothing to look at.
    pub fn is_idle(&self) -> bool {
        self.deadlines.is_empty() && self.completed.is_empty()
    }

    /// Has the completed ids written. Returns the id and the serial of each transaction whose time is over.
    pub fn tick(&mut self, now_ms: i64) -> Vec<(String, i64)> {
        for id in std::mem::take(&mut self.completed) {
            self.note_change(&id, now_ms);
        }
        let now = Instant::now();
        let over = self.deadlines.iter().filter(|(_, deadline)| **deadline <= now);
        over.filter_map(|(id, _)| Some((id.clone(), self.ids.get(id)?.transaction.serial))).collect()
    }

    /// Removes the ids without an open transaction that were last used at `last_use_ms` or before.
    pub fn forget_expired(&mut self, last_use_ms: i64, now_ms: i64) {
        for id in self.ids_where(|one| one.is_at_rest() && one.updated_ms <= last_use_ms) {
            self.ids.remove(&id);
            self.note_change(&id, now_ms);
        }
    }

    /// Returns the next flush, which has no records if there is nothing to write. The one before must be stored.
    pub fn next_flush(&mut self) -> Result<Flush, RecordError> {
        if self.pass.is_none() && self.logged >= 2 * self.ids.len() + SUPERSEDED_RECORDS {
            // The log has to begin with some record, even if there is no id.
            let left = self.ids.keys().cloned().chain([LEADERSHIP_PROBE_ID.to_owned()]).collect();
            (self.pass, self.logged) = (Some(Pass { left, begins_at: None }), 0);
        }
        let mut flush = Flush { below: self.last_ticket + 1, ..Flush::default() };
        let mut changed: Vec<_> = std::mem::take(&mut self.changed).into_iter().collect();
        changed.sort_unstable_by_key(|(_, ticket)| *ticket);
        for (id, ticket) in changed {
            if flush.bytes < FLUSH_BYTES {
                self.write(id, &mut flush)?;
            } else {
                flush.below = flush.below.min(ticket);
                self.changed.insert(id, ticket);
            }
        }
        while flush.bytes < 2 * FLUSH_BYTES
            && let Some(id) = self.pass.as_mut().and_then(|pass| pass.left.pop())
        {
            self.write(id, &mut flush)?;
        }
        Ok(flush)
    }

    fn write(&mut self, id: String, flush: &mut Flush) -> Result<(), RecordError> {
        let transaction = self.ids.get(&id).map(|entry| &entry.transaction);
        let (key, value) = (encode_key(&id)?, transaction.map(Transaction::encode).transpose()?);
        flush.bytes += key.len() + value.as_ref().map_or(0, bytes::Bytes::len);
        flush.records.push((key, value));
        self.logged += 1;
        if let Some(ending) = transaction.and_then(|transaction| transaction.ending.as_ref())
            && self.ending.insert(id.clone())
        {
            flush.endings.push((id, ending.clone()));
        }
        Ok(())
    }

    /// Notes that a flush is stored from the offset `at` on. Returns the offset at which the log may begin now, if that is news.
    pub fn flush_is_stored(&mut self, flush: &Flush, at: i64) -> Option<i64> {
        invariant!(
            self.stored_below <= flush.below,
            "the changes before ticket {} were stored, but now only those before {} are",
            self.stored_below,
            flush.below
        );
        self.stored_below = flush.below;
        self.pass.as_mut()?.begins_at.get_or_insert(at);
        self.pass.take_if(|pass| pass.left.is_empty())?.begins_at
    }
}

/// About how many bytes of memory an id takes.
fn bytes_of(id: &str, transaction: &Transaction) -> usize {
    let ending = transaction.ending.iter().flat_map(|ending| &ending.partitions);
    let partitions = transaction.partitions.iter().chain(ending).map(|one| size_of_val(one) + one.0.len());
    size_of::<(String, Entry)>() + id.len() + partitions.sum::<usize>()
}

/// When an open transaction is aborted. Wall-clock time gives the part of its timeout that passed under other
/// coordinators; later clock jumps have no effect.
fn deadline(transaction: &Transaction, now_ms: i64) -> Instant {
    let passed_ms = now_ms.saturating_sub(transaction.started_ms).max(0);
    let left_ms = i64::from(transaction.timeout_ms).saturating_sub(passed_ms).max(0);
    Instant::now() + Duration::from_millis(left_ms.unsigned_abs())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A ledger with its log.
    struct Fixture {
        ledger: Ledger,
        log: Vec<StateRecord>,
        start: usize,
    }

    impl Fixture {
        fn new() -> Self {
            Self { ledger: Ledger::new(MemoryBudget::new(usize::MAX)), log: Vec::new(), start: 0 }
        }

        fn set(&mut self, id: &str, producer_id: i64) -> Ticket {
            self.ledger.insert(id.to_owned(), Transaction::new(producer_id, None, 1000));
            self.ledger.note_change(id, 0)
        }

        fn flush(&mut self) {
            let flush = self.ledger.next_flush().unwrap();
            let start = self.ledger.flush_is_stored(&flush, self.log.len() as i64);
            self.start = start.map_or(self.start, |start| start as usize);
            self.log.extend(flush.records);
        }

        fn log_says_all(&self) -> bool {
            let mut read = Self::new().ledger;
            for record in &self.log[self.start..] {
                read.replay(record.clone()).unwrap();
            }
            read.iter().eq(self.ledger.iter())
        }
    }

    #[test]
    fn a_change_that_did_not_fit_into_a_flush_does_not_count_as_stored() {
        let mut kept = Fixture::new();
        let tickets: Vec<_> = (0..30).map(|n| kept.set(&format!("{n:030000}"), n)).collect();
        kept.flush();
        assert_eq!(tickets.iter().filter(|ticket| kept.ledger.has_stored(**ticket)).count(), kept.log.len());
        assert!(!kept.ledger.has_stored(tickets[29]));
        kept.flush();
        assert!(kept.ledger.has_stored(tickets[29]) && kept.log_says_all());
    }

    #[test]
    fn the_log_stays_short_and_keeps_the_ids_that_rest() {
        let mut kept = Fixture::new();
        for n in 0..100 {
            kept.set(&format!("{n:030000}"), n);
        }
        for n in 0..3 * SUPERSEDED_RECORDS {
            kept.set("busy", n as i64);
            kept.flush();
            assert!(kept.log.len() - kept.start < SUPERSEDED_RECORDS + 400);
        }
        assert!(kept.log_says_all());
    }

    #[test]
    fn an_unused_id_expires_unless_it_is_open() {
        let mut kept = Fixture::new();
        kept.set("open", 1);
        kept.set("resting", 2);
        kept.ledger.get_mut("open").unwrap().phase = Phase::Ongoing;
        kept.flush();
        kept.ledger.forget_expired(-1, 999);
        assert_eq!(kept.ledger.iter().count(), 2);
        kept.ledger.forget_expired(0, 1_000);
        kept.flush();
        assert_eq!(kept.ledger.ids_where(|_| true), ["open"]);
        assert!(kept.log_says_all());
    }
}
