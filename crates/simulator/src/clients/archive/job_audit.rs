//! Compares an operator's views of a share group with what its producer and its members know.
//!
//! 1. Each listed offset is a committed job that was rejected, reached the delivery limit, or was skipped, as its cause says.
//! 2. A job whose acceptance or rejection was confirmed is not waiting, and a rejected one is listed.
//! 3. Each job that was rejected or reached the limit has a dead letter, and no other offset has one. A copy has the job's value.
//! 4. The backlog of each partition is the number of jobs in its log that are neither accepted nor listed.
//! 5. A job that a confirmed skip has named is listed, or was accepted.
//!
//! The views are read one after the other while locks expire, letters are written and logs are compacted. They must
//! therefore agree with these rules eventually, which a lost or miscounted job never does.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use chronik_admin_types::v1::{DiscardCause, DiscardFilter, GroupInfo, ReadRecordsRequest, RecordView};

use super::super::session::Session;
use super::super::shares::{DELIVERY_LIMIT, Fate, Group, SharedNotes};
use super::TABLE;
use super::model::{Record, Records, Topic};
use super::requests::until;
use crate::commands::Queries;

pub const GROUP: Group = Group::Committed;
pub const LETTERS: &str = "dlq.jobs";
/// The operator changes the delivery limit between this and the ledger's.
const LOWEST_LIMIT: i16 = DELIVERY_LIMIT - 1;

/// The name of a topic, and the index of a partition.
pub type Place = (&'static str, i32);
pub type Topics = BTreeMap<&'static str, Topic>;
pub type ByOffset<T> = BTreeMap<Place, BTreeMap<i64, T>>;

/// What the workload knows besides its topics and the members' ledger.
#[derive(Default)]
pub struct Jobs {
    /// The jobs of added partitions.
    pub added: BTreeMap<Place, Records>,
    /// The offsets of the table that the source of a migration had lost to compaction. The group may have passed them.
    pub compacted_at_source: BTreeSet<i64>,
    /// The offsets that a skip may have discarded.
    skippable: BTreeSet<(Place, i64)>,
    /// The offsets that a confirmed skip has named since their last redelivery.
    skipped: BTreeSet<(Place, i64)>,
    /// For a topic that was created again, the offset of the letters before which they belong to its predecessors.
    first_letters: BTreeMap<&'static str, i64>,
    /// The jobs that have had a dead letter before their redelivery.
    redelivered: BTreeSet<(Place, i64)>,
}

/// The views of the operator.
#[derive(Default)]
pub struct Audit {
    pub backlog: i64,
    pub listed: ByOffset<DiscardCause>,
    /// The copies in each job's letters.
    pub letters: ByOffset<Vec<Record>>,
    /// The offsets that the letters of deleted topics name, and whether each has the timestamp of its record.
    pub earlier_letters: ByOffset<bool>,
}

impl Jobs {
    pub fn note_skip(&mut self, place: Place, offsets: Range<i64>, is_confirmed: bool) {
        let each = offsets.map(|offset| (place, offset));
        self.skipped.extend(each.clone().filter(|_| is_confirmed));
        self.skippable.extend(each);
    }

    pub fn note_replacement(&mut self, topic: &'static str, first_letter: i64) {
        self.first_letters.insert(topic, first_letter);
        for offsets in [&mut self.skippable, &mut self.skipped, &mut self.redelivered] {
            offsets.retain(|((name, _), _)| *name != topic);
        }
    }

    /// The number of jobs of a partition that were ever redelivered.
    pub fn redeliveries(&self, place: Place) -> u64 {
        self.redelivered.range((place, 0)..(place, i64::MAX)).count() as u64
    }

    pub fn note_redelivery(
        &mut self,
        place: Place,
        offsets: &BTreeSet<i64>,
        topics: &Topics,
        notes: &SharedNotes,
    ) {
        for offset in offsets {
            notes.lock().queue_at((topics[place.0].id, place.1), GROUP).ledger.redeliver(*offset);
            self.redelivered.insert((place, *offset));
            self.skipped.remove(&(place, *offset));
        }
    }

    fn written<'a>(&'a self, topics: &'a Topics) -> impl Iterator<Item = (Place, &'a Records)> {
        let first = topics.iter().map(|(name, topic)| ((*name, 0), &topic.records));
        first.chain(self.added.iter().map(|(place, records)| (*place, records)))
    }

    /// Waits until the group has every partition with jobs and, if it `must_finish`, until it has no backlog.
    pub async fn wait_for_group(
        &self,
        session: &mut Session,
        topics: &Topics,
        notes: &SharedNotes,
        must_finish: bool,
    ) -> Result<(), String> {
        let mut last = None;
        until!(format!("the group has all partitions, and finishes them: {must_finish}; it is {last:?}"), {
            let group = last.insert(describe(session).await?);
            let mut places = self.written(topics).filter(|(_, records)| !records.is_empty());
            let is_done = |lag| !must_finish || lag == 0;
            (places.all(|(place, _)| backlog(group, place).is_some_and(is_done))
                || notes.lock().finding.is_some())
            .then_some(())
        });
        Ok(())
    }

    /// Reads the views until they agree with the ledger. The group must have no members.
    pub async fn audit(
        &self,
        session: &mut Session,
        topics: &Topics,
        notes: &SharedNotes,
    ) -> Result<Audit, String> {
        let mut wrong = "they cannot be read".to_owned();
        Ok(until!(format!("the operator's views agree with the ledger: {wrong}"), {
            let (_, table) = session.read_all(TABLE, topics[TABLE].id).await?;
            let group = describe(session).await?;
            wrong = format!("the group has unfinished work, or no backlog: {group:?}");
            let mut shares = group.share.iter().flat_map(|share| &share.partitions);
            shares.all(|it| it.acquired + it.archiving == 0).then_some(())?;
            let listed = listed(session, topics).await?;
            let letters = letters(session, topics, &self.first_letters).await?;
            let audit = Audit { backlog: group.summary.lag?, listed, ..letters };
            let checked = self.written(topics).try_for_each(|(place, written)| {
                let mut notes = notes.lock();
                let ledger = &notes.queue_at((topics[place.0].id, place.1), GROUP).ledger;
                let in_log = if place.0 == TABLE { &table } else { written };
                self.check(place, (written, in_log), &audit, backlog(&group, place), |offset| {
                    ledger.fate(offset)
                })
                .map_err(|wrong| format!("in {place:?}, {wrong}"))
            });
            checked.map_err(|what| wrong = what).ok().map(|()| audit)
        }))
    }

    fn check(
        &self,
        place: Place,
        (written, in_log): (&Records, &Records),
        audit: &Audit,
        backlog: Option<i64>,
        fate: impl Fn(i64) -> Fate,
    ) -> Result<(), String> {
        let (no_causes, no_letters) = (BTreeMap::new(), BTreeMap::new());
        let listed = audit.listed.get(&place).unwrap_or(&no_causes);
        let letters = audit.letters.get(&place).unwrap_or(&no_letters);
        for (&offset, &cause) in listed {
            let (fate, has_letter) = (fate(offset), letters.contains_key(&offset));
            let has_reason = match cause {
                DiscardCause::Rejected => fate.may_be_rejected && has_letter,
                DiscardCause::DeliveryLimit => fate.deliveries >= LOWEST_LIMIT && has_letter,
                DiscardCause::Skipped => self.skippable.contains(&(place, offset)),
                DiscardCause::Retention => false,
            };
            if !has_reason || !written.contains_key(&offset) {
                return Err(format!(
                    "offset {offset} is listed as {cause:?} with {fate:?}; it has a letter: {has_letter}"
                ));
            }
        }
        for (&offset, copies) in letters {
            let is_due = listed.contains_key(&offset) || self.redelivered.contains(&(place, offset));
            if !is_due || !written.get(&offset).is_some_and(|job| copies.iter().all(|copy| copy == job)) {
                return Err(format!("offset {offset} has a letter with {copies:?}"));
            }
        }
        let (mut least, mut most) = (0, 0);
        for &offset in written.keys().filter(|offset| !listed.contains_key(offset)) {
            let fate = fate(offset);
            if fate.is_finished && !fate.may_be_accepted {
                return Err(format!("offset {offset} was rejected, and is not listed"));
            }
            let may_wait = !fate.is_finished && in_log.contains_key(&offset);
            let may_be_passed = place.0 == TABLE && self.compacted_at_source.contains(&offset);
            let waits = may_wait && !fate.may_be_accepted && !may_be_passed;
            if waits && self.skipped.contains(&(place, offset)) {
                return Err(format!("offset {offset} was skipped, and is not listed"));
            }
            (least, most) = (least + i64::from(waits), most + i64::from(may_wait));
        }
        if (least..=most).contains(&backlog.unwrap_or(0)) {
            Ok(())
        } else {
            Err(format!("the backlog is {backlog:?}, and {least} to {most} jobs wait"))
        }
    }
}

fn backlog(group: &GroupInfo, place: Place) -> Option<i64> {
    group.partitions.iter().find(|it| (&*it.topic, it.partition) == place)?.lag
}

async fn describe(session: &mut Session) -> Option<GroupInfo> {
    let group = session.call_any(async |node| node.describe_group(GROUP.id().into()).await).await?.ok()?;
    group.share.as_ref()?.unavailable.is_empty().then_some(group)
}

fn place(topics: &Topics, name: &str, partition: i32) -> Place {
    (*topics.get_key_value(name).expect("the group reads only these topics").0, partition)
}

pub async fn listed(session: &mut Session, topics: &Topics) -> Option<ByOffset<DiscardCause>> {
    let list = async |node: chronik_broker::Node| {
        node.discarded_records(GROUP.id().into(), DiscardFilter::default(), usize::MAX).await
    };
    let list = session.call_any(list).await?.ok().filter(|list| list.unavailable.is_empty())?;
    let mut listed = ByOffset::new();
    for range in list.ranges {
        let offsets = (range.first_offset..=range.last_offset).map(|offset| (offset, range.cause));
        listed.entry(place(topics, &range.topic, range.partition)).or_default().extend(offsets);
    }
    Some(listed)
}

/// Returns an audit that has only the letters.
async fn letters(
    session: &mut Session,
    topics: &Topics,
    first_letters: &BTreeMap<&str, i64>,
) -> Option<Audit> {
    let (mut audit, mut offset) = (Audit::default(), 0);
    loop {
        let request =
            ReadRecordsRequest { offset, max_records: Some(1_000), ..ReadRecordsRequest::default() };
        let page =
            session.call_any(async |node| node.read_records(LETTERS.into(), request).await).await?.ok()?;
        for letter in &page.records {
            let at = place(topics, &header::<String>(letter, "topic"), header(letter, "partition"));
            if first_letters.get(at.0).is_some_and(|first| letter.offset < *first) {
                let has_timestamp = letter.headers.iter().any(|it| it.key.ends_with(b".record.timestamp"));
                let of_partition = audit.earlier_letters.entry(at).or_default();
                *of_partition.entry(header(letter, "offset")).or_insert(true) &= has_timestamp;
                continue;
            }
            let copies = audit.letters.entry(at).or_default().entry(header(letter, "offset")).or_default();
            copies.extend(Record::parse(letter.key.as_deref(), letter.value.as_deref()));
        }
        offset = page.next_offset;
        if offset >= page.end_offset {
            return Some(audit);
        }
    }
}

fn header<T: std::str::FromStr>(letter: &RecordView, name: &str) -> T {
    let header = letter.headers.iter().find(|it| it.key.as_text() == Some(&format!("__dlq.errors.{name}")));
    header.and_then(|it| it.value.as_ref()?.as_text()?.parse().ok()).expect("a letter has its headers")
}
