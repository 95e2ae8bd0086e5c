//! The commands of the [job queue's](super::jobs) operator, and the rules for their results.
//!
//! 1. A redelivery removes exactly the selected jobs from the list, apart from compacted ones, and counts them.
//! 2. A letter of a deleted topic redelivers no job of its successor, if it has its record's timestamp.
//! 3. No more letters count as sent back than were, and the other letters of a topic that was never replaced are recognised.
//! 4. Nothing is republished, because only compaction removes jobs.

use std::collections::BTreeSet;

use chronik_admin_types::v1::{
    DiscardCause, DiscardFilter, LetterCounts, RedeliverLettersRequest, RedeliverOffsetsRequest,
    RedeliverRequest, Right, SkipRecordsRequest,
};
use chronik_node::base::caller::Caller;
use rand::RngExt;
use rand::seq::IteratorRandom;

use super::super::session::Session;
use super::super::shares::SharedNotes;
use super::job_audit::{Audit, GROUP, Jobs, LETTERS, Place, listed};
use super::requests::until;
use super::{TABLE, Workload};
use crate::commands::Commands;
use crate::parts::Part;

/// A redelivery that has succeeded.
struct Redelivery {
    place: Place,
    /// The listed jobs that it must deliver.
    selected: BTreeSet<i64>,
    /// Further offsets that it may deliver.
    permitted: BTreeSet<i64>,
    /// The number in the response to its last attempt.
    records: u64,
    attempts: u64,
}

impl Workload {
    /// Skips the blocking job, or some or all up to one of the newest. A request without a response may take effect at any
    /// later time, or never.
    pub(super) async fn skip_jobs(&mut self, session: &mut Session, jobs: &mut Jobs, name: &'static str) {
        let newest = self.topics[name].records.keys().rev().take(20).copied();
        let Some(last) = newest.choose(&mut self.random) else { return };
        let (from, through) = match self.random.random_range(0..5) {
            0 => (None, None),
            1 | 2 => (None, Some(last)),
            _ => (Some((last - self.random.random_range(0..5)).max(0)), Some(last)),
        };
        let request = SkipRecordsRequest {
            topic: Some(name.into()),
            partition: Some(0),
            from,
            through,
            ..SkipRecordsRequest::default()
        };
        let response =
            session.call_any(async |node| node.skip_records(GROUP.id().into(), request).await).await;
        session.trace(format_args!("skips {name} from {from:?} through {through:?}: {response:?}"));
        let (offsets, is_confirmed) = match (response, through) {
            (Some(Err(problem)), _) if problem.status < 500 => return,
            (response, Some(last)) => (from.unwrap_or(0)..last + 1, response.is_some_and(|it| it.is_ok())),
            (Some(Ok(report)), None) => {
                (report.changes.first().map_or(0..0, |it| it.from.unwrap_or(0)..it.to), true)
            }
            // The blocking job may be one that is written later.
            (_, None) => (0..last + 1_000, false),
        };
        jobs.note_skip((name, 0), offsets, is_confirmed);
    }

    /// Redelivers the jobs of one partition: by cause, by offset or by their dead letters. Returns their number.
    pub(super) async fn redeliver_jobs(
        &mut self,
        session: &mut Session,
        jobs: &mut Jobs,
        audit: &Audit,
        notes: &SharedNotes,
    ) -> Result<u64, String> {
        let mut records = 0;
        for place in audit.earlier_letters.keys() {
            records += self.redeliver_letters(session, jobs, *place, audit, notes).await?;
        }
        let others = audit.listed.iter().filter(|(place, _)| !audit.earlier_letters.contains_key(place));
        let Some((&place, listed)) = others.choose(&mut self.random) else { return Ok(records) };
        if self.random.random() {
            return Ok(records + self.redeliver_letters(session, jobs, place, audit, notes).await?);
        }
        let cause = listed.values().copied().choose(&mut self.random).filter(|_| self.random.random());
        let selected = listed.iter().filter(|(_, it)| cause.is_none_or(|cause| cause == **it));
        let selected: BTreeSet<_> = selected.map(|(offset, _)| *offset).collect();
        let (offsets, mut attempts) =
            (self.random.random_ratio(1, 3).then(|| Vec::from_iter(selected.clone())), 0);
        let reported = until!(format!("jobs of {place:?} are redelivered"), {
            attempts += 1;
            request_redelivery(session, place, cause, offsets.clone()).await
        });
        let redelivery =
            Redelivery { place, selected, permitted: BTreeSet::new(), records: reported, attempts };
        Ok(records + self.check_redelivery(session, jobs, redelivery, audit, notes).await?)
    }

    /// Sends back all letters that name a partition. Returns the number of redelivered jobs.
    pub(super) async fn redeliver_letters(
        &self,
        session: &mut Session,
        jobs: &mut Jobs,
        place: Place,
        audit: &Audit,
        notes: &SharedNotes,
    ) -> Result<u64, String> {
        let mut attempts = 0;
        let (counts, pages) = until!(format!("the letters of {place:?} are sent back"), {
            attempts += 1;
            send_letters_back(session, place).await
        });
        let earlier = audit.earlier_letters.get(&place);
        let has_letter = |offset: &i64| audit.letters.get(&place).is_some_and(|it| it.contains_key(offset));
        let selected =
            audit.listed.get(&place).into_iter().flat_map(|it| it.keys().copied()).filter(has_letter);
        let untimed = earlier.into_iter().flatten().filter(|(_, has_timestamp)| !**has_timestamp);
        let (selected, permitted) = (selected.collect(), untimed.map(|(offset, _)| *offset).collect());
        let sent_before = jobs.redeliveries(place);
        let redelivery = Redelivery { place, selected, permitted, records: counts.redelivered, attempts };
        let records = self.check_redelivery(session, jobs, redelivery, audit, notes).await?;
        // Before an upgrade, letters have no identity.
        let knows_all = earlier.is_none() && !self.has(Part::Upgrade);
        let strange = counts.unknown + counts.replaced + counts.unverified;
        if counts.sent_back > pages * sent_before || (knows_all && strange > 0) || counts.republished > 0 {
            return Err(format!(
                "{sent_before} jobs of {place:?} were redelivered before, and its letters have {counts:?}."
            ));
        }
        Ok(records)
    }

    /// Compares the list with that of the `audit`, and returns the number of jobs that have left it.
    async fn check_redelivery(
        &self,
        session: &mut Session,
        jobs: &mut Jobs,
        Redelivery { place, selected, permitted, records, attempts }: Redelivery,
        audit: &Audit,
        notes: &SharedNotes,
    ) -> Result<u64, String> {
        let after = until!("the discarded jobs are listed", listed(session, &self.topics).await);
        let before = audit.listed.get(&place).into_iter().flat_map(|it| it.keys().copied());
        let removed: BTreeSet<_> =
            before.filter(|offset| after.get(&place).is_none_or(|it| !it.contains_key(offset))).collect();
        session.trace(format_args!("redelivers {selected:?} of {place:?}: {records} records, {removed:?}"));
        // An earlier attempt may have had the effect. Compaction may have removed records that the audit has seen.
        let (count, is_table) = (removed.len() as u64, place.0 == TABLE);
        let least = if attempts > 1 || is_table { 0 } else { count };
        if !(least..=count).contains(&records)
            || !removed.is_subset(&(&selected | &permitted))
            || !(is_table || selected.is_subset(&removed))
        {
            return Err(format!(
                "The redelivery of {selected:?} in {place:?} reports {records} records, and has taken {removed:?}."
            ));
        }
        jobs.note_redelivery(place, &removed, &self.topics, notes);
        Ok(count)
    }
}

fn only((topic, partition): Place) -> DiscardFilter {
    DiscardFilter { topic: Some(topic.to_owned()), partition: Some(partition), ..DiscardFilter::default() }
}

/// Returns the number of redelivered records.
async fn request_redelivery(
    session: &mut Session,
    place: Place,
    cause: Option<DiscardCause>,
    offsets: Option<Vec<i64>>,
) -> Option<u64> {
    let group = GROUP.id().to_owned();
    if let Some(offsets) = offsets {
        let (topic, partition) = (place.0.to_owned(), place.1);
        let request =
            RedeliverOffsetsRequest { topic, partition, offsets, ..RedeliverOffsetsRequest::default() };
        return Some(
            session.call_any(async |node| node.redeliver_offsets(group, request).await).await?.ok()?.records,
        );
    }
    let request =
        RedeliverRequest { filter: DiscardFilter { cause, ..only(place) }, ..RedeliverRequest::default() };
    let response = session.call_any(async |node| node.redeliver(group, request).await).await?.ok()?;
    response.unconfirmed.is_empty().then(|| response.partitions.iter().map(|it| it.records).sum())
}

/// Does what `group redeliver --dead-letters --republish` does. Returns the outcomes and the number of pages.
async fn send_letters_back(session: &mut Session, place: Place) -> Option<(LetterCounts, u64)> {
    let (_, log) = session.offsets(LETTERS, None).await?;
    let (mut counts, mut pages, mut offset) = (LetterCounts::default(), 0, log.start);
    while offset < log.end {
        let request = RedeliverLettersRequest {
            offset,
            filter: only(place),
            republish: true,
            ..RedeliverLettersRequest::default()
        };
        let by = Caller {
            rights: [Right::ReadRecords, Right::WriteRecords].into(),
            ..Caller::unbound(chronik_admin_types::v1::Role::Operator)
        };
        let send =
            async |node: chronik_broker::Node| node.redeliver_letters(GROUP.id().into(), request, by).await;
        let page = session.call_any(send).await?.ok().filter(|page| page.errors.is_empty())?;
        // After a migration, the coordinator may not know every partition yet.
        (page.letters.orphaned == 0).then_some(())?;
        counts.add(&page.letters);
        (pages, offset) = (pages + 1, page.next_offset);
    }
    Some((counts, pages))
}
