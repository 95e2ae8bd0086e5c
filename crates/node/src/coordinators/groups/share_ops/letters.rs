//! Sends one page of a group's dead letters back. Letters stay in their topic, so the [verdict](Judge) on each rests on
//! the group's list of discarded records, and on the record that the log has at its offset.
//!
//! Must never: remove a deleted record from that list before its copy is written.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chronik_acl::{Operation, ResourceType};
use chronik_admin_types::ErrorCode::{
    Forbidden, InvalidRequest, NoDeadLetterTopic, PartitionUnavailable, TimedOut,
};
use chronik_admin_types::v1::{
    DiscardFilter, IsolationLevel, LetterCounts, LettersOfPartition, LettersRedelivered, ReadRecordsRequest,
    RecordHeader, RedeliverLettersRequest, SearchFilter, SkippedOffsets, WriteRecordsRequest,
};
use chronik_log::share::{OffsetOutcomes, OffsetRedelivery, ShareState};
use chronik_metadata::{Topic, compaction, max_message_bytes};
use futures::{StreamExt, stream};

use super::discarded::check;
use super::leader::{Action, ShareReply};
use super::ranges::render;
use crate::base::caller::Caller;
use crate::base::errors::{ErrorKind, ServiceError, conflict, invalid, shortened, unavailable};
use crate::coordinators::dead_letters::letter::{self, Letter, batch_len};
use crate::coordinators::dead_letters::verdict::{AtOffset, Judge, Plan, Republication};
use crate::coordinators::groups::ConsumerGroups;
use crate::data::group_config::share_settings;
use crate::data::record_access::{AuthoredPage, RecordAccess};

/// The most letters of a request.
const PAGE_LETTERS: u32 = 1_000;
/// One read looks up the records of letters that are less than this many offsets apart.
const LOOKUP_SPAN: i64 = 1_000;
/// How many share partitions are handled at a time. Each holds up to one page of records.
const PARTITIONS_AT_ONCE: usize = 8;

impl ConsumerGroups {
    /// Reads a share group's dead letters, and sends the selected ones back to their partitions.
    pub async fn redeliver_letters(
        &self,
        records: &RecordAccess,
        group: &str,
        request: &RedeliverLettersRequest,
        caller: &Caller,
    ) -> Result<LettersRedelivered, ServiceError> {
        check_record_rights(caller, request.republish && !request.dry_run)?;
        check(&request.filter).map_err(|(cause, remedy)| invalid(InvalidRequest, cause, remedy))?;
        let own =
            BTreeSet::from_iter(self.filtered_partitions(group, &DiscardFilter::default(), caller).await?);
        let (mut response, letters) = self.read_letters(records, group, request, caller).await?;
        let (image, mut by_partition) = (self.context.metadata.image(), BTreeMap::<_, Vec<_>>::new());
        for letter in letters {
            by_partition.entry((letter.topic.clone(), letter.partition)).or_default().push(letter);
        }
        let mut returns = Vec::new();
        for (at, letters) in by_partition {
            match image.topic(&at.0).filter(|_| own.contains(&at)) {
                Some(topic) => {
                    // The group may have got this topic after the route has checked the others.
                    caller.require(Operation::Read, ResourceType::Topic, &topic.name)?;
                    if request.republish {
                        caller.require(Operation::Write, ResourceType::Topic, &topic.name)?;
                    }
                    let (topic, partition) = (topic.clone(), at.1);
                    returns.push(
                        Return { groups: self, records, group, request, caller, topic, partition }
                            .run(letters),
                    );
                }
                None => response.letters.orphaned += letters.len() as u64,
            }
        }
        let mut returns = stream::iter(returns).buffered(PARTITIONS_AT_ONCE);
        while let Some((effect, counts, error)) = returns.next().await {
            response.letters.add(&counts);
            response.errors.extend(error);
            response.partitions.extend((counts.redelivered + counts.republished > 0).then_some(effect));
        }
        Ok(response)
    }

    /// Returns the selected letters of a page, and a response without outcomes.
    async fn read_letters(
        &self,
        records: &RecordAccess,
        group: &str,
        request: &RedeliverLettersRequest,
        caller: &Caller,
    ) -> Result<(LettersRedelivered, Vec<Letter>), ServiceError> {
        let settings = share_settings(&self.context.config, &self.context.metadata.image(), group);
        let Some(topic) = settings.dead_letter_topic else {
            let detail = format!("group '{}' has no dead-letter topic", shortened(group));
            return Err(conflict(NoDeadLetterTopic, detail, "omit --dead-letters"));
        };
        let of_group = RecordHeader { key: letter::GROUP.into(), value: Some(group.into()) };
        let read = ReadRecordsRequest {
            partition: request.partition,
            offset: request.offset,
            end_offset: request.end_offset,
            max_records: Some(PAGE_LETTERS),
            isolation: IsolationLevel::ReadCommitted,
            filter: Some(SearchFilter { headers: vec![of_group], ..SearchFilter::default() }),
            topic_id: request.topic_id.clone(),
            ..ReadRecordsRequest::default()
        };
        let mut read: AuthoredPage = records.read_as(&topic, read, caller).await?;
        let mut found = std::mem::take(&mut read.page.records);
        found.retain(|record| request.filter.since_ms.is_none_or(|since| record.timestamp_ms >= since));
        let letters = found.into_iter().filter_map(|record| {
            let author = read.author(record.offset);
            Letter::parse(record, author, group).filter(|letter| letter.is_selected(&request.filter))
        });
        let has_unreadable = read.page.skipped.iter().any(|it| it.code != SkippedOffsets::DELETED);
        Ok((
            LettersRedelivered {
                next_offset: read.page.next_offset,
                has_unreadable,
                ..LettersRedelivered::default()
            },
            letters.collect(),
        ))
    }
}

/// Rejects a key that may not read dead letters or, if it `writes`, republish them.
fn check_record_rights(caller: &Caller, writes: bool) -> Result<(), ServiceError> {
    let (has_rights, rights) = if writes {
        (caller.has_record_rights(), "the rights records:read and records:write")
    } else {
        (caller.may_read_records(), "the right records:read")
    };
    if has_rights {
        return Ok(());
    }
    let message = format!("sending these dead letters back requires {rights}");
    let remedy = "use such a key; an administrator can create one with chronikctl key create";
    Err(ServiceError::new(ErrorKind::Forbidden, Forbidden, message, remedy))
}

/// The return of the letters of one share partition.
struct Return<'a> {
    groups: &'a ConsumerGroups,
    records: &'a RecordAccess,
    group: &'a str,
    request: &'a RedeliverLettersRequest,
    caller: &'a Caller,
    topic: Arc<Topic>,
    partition: i32,
}

/// What is done so far.
#[derive(Default)]
struct Done {
    redelivered: Vec<i64>,
    republished: Vec<i64>,
    counts: LetterCounts,
}

impl Return<'_> {
    /// Returns the effect and the outcomes, and the error that has ended the work.
    async fn run(self, letters: Vec<Letter>) -> (LettersOfPartition, LetterCounts, Option<String>) {
        let mut done = Done::default();
        let error = self.send_back(letters, &mut done).await.err();
        let Done { redelivered, republished, mut counts } = done;
        (counts.redelivered, counts.republished) = (redelivered.len() as u64, republished.len() as u64);
        let ranges = |offsets: Vec<i64>| render(offsets.into_iter().map(|at| at..at + 1).collect());
        let effect = LettersOfPartition {
            topic: self.topic.name.clone(),
            partition: self.partition,
            redelivered: ranges(redelivered),
            republished: ranges(republished),
        };
        (effect, counts, error.map(|error| format!("{}: {}; {}", self.name(), error.message, error.remedy)))
    }

    fn name(&self) -> String {
        format!("{}-{}", self.topic.name, self.partition)
    }

    fn place(&self) -> [(String, i32); 1] {
        [(self.topic.name.clone(), self.partition)]
    }

    async fn send_back(&self, letters: Vec<Letter>, done: &mut Done) -> Result<(), ServiceError> {
        self.groups.check_not_copied(self.group, &self.place(), self.caller).await?;
        let state = self.groups.exported_state(self.group, &self.topic, self.partition).await?;
        if state.start_offset().is_none() {
            done.counts.orphaned = letters.len() as u64;
            return Ok(());
        }
        let letters = self.look_up(letters).await?;
        let trimmed = self.trimmed(&state, &letters).await?;
        let is_compacted = compaction(&self.topic, &self.groups.context.topic_defaults()).is_some();
        let Plan { redelivered, republished, others } =
            Judge::new(&state, &trimmed, self.request, is_compacted).plan(letters);
        done.counts = others;
        if !redelivered.is_empty() {
            let includes_unlisted = self.request.include_unlisted;
            let request =
                OffsetRedelivery { offsets: redelivered, includes_unlisted, forgets_deleted: false };
            let outcomes = self.at_leader(request, self.request.dry_run).await?;
            done.redelivered = outcomes.redelivered;
            done.counts.unfinished += outcomes.unfinished;
            // The log or the list has changed since it was read, so only a later request can judge some letters.
            done.counts.deferred += outcomes.deferred + outcomes.unlisted + outcomes.deleted.len() as u64;
        }
        self.republish(republished, &mut done.republished).await
    }

    /// Returns the ascending offsets of the deleted records that no member holds, but that `state` has as unfinished until the
    /// group's next fetch.
    async fn trimmed(
        &self,
        state: &ShareState,
        letters: &[(Letter, AtOffset)],
    ) -> Result<Vec<i64>, ServiceError> {
        let deleted =
            letters.iter().filter(|(_, found)| *found == AtOffset::Deleted).map(|(it, _)| it.offset);
        let offsets: Vec<_> = deleted.filter(|at| state.unfinished(*at..at + 1).next().is_some()).collect();
        if offsets.is_empty() {
            return Ok(offsets);
        }
        Ok(self.at_leader(OffsetRedelivery { offsets, ..OffsetRedelivery::default() }, true).await?.deleted)
    }

    /// Compares each letter with the record at its offset.
    async fn look_up(&self, mut letters: Vec<Letter>) -> Result<Vec<(Letter, AtOffset)>, ServiceError> {
        letters.sort_by_key(|letter| letter.offset);
        let mut found = Vec::with_capacity(letters.len());
        while let rest @ [first, ..] = &letters[found.len()..] {
            let near = &rest[..rest.partition_point(|letter| letter.offset - first.offset < LOOKUP_SPAN)];
            let end = near.last().unwrap_or(first).offset + 1;
            let request = ReadRecordsRequest {
                partition: self.partition,
                offset: first.offset,
                end_offset: Some(end),
                max_records: u32::try_from(end - first.offset).ok(),
                isolation: IsolationLevel::ReadUncommitted,
                topic_id: Some(self.topic.id.to_string()),
                ..ReadRecordsRequest::default()
            };
            let page = self.records.read(&self.topic.name, request, self.caller).await?;
            if first.offset >= page.end_offset {
                found.resize(letters.len(), AtOffset::Other);
                break;
            }
            let is_undecodable = |offset| {
                let mut skipped = page.skipped.iter().filter(|it| it.code != SkippedOffsets::DELETED);
                skipped.any(|it| (it.offset..it.end_offset).contains(&offset))
            };
            let read = near.iter().take_while(|letter| letter.offset < page.next_offset);
            let before = found.len();
            found.extend(read.map(|letter| {
                match page.records.binary_search_by_key(&letter.offset, |it| it.offset) {
                    Ok(at) if letter.matches(&page.records[at]) => AtOffset::Record,
                    Ok(_) => AtOffset::Other,
                    // A consumer can read a batch that is too large for this node.
                    Err(_) if is_undecodable(letter.offset) => AtOffset::Record,
                    Err(_) if letter.offset < page.log_start_offset => AtOffset::Deleted,
                    Err(_) => AtOffset::Gap,
                }
            }));
            if found.len() == before {
                let detail = format!("offset {} cannot be read", first.offset);
                return Err(unavailable(PartitionUnavailable, detail, "see chronikctl health"));
            }
        }
        Ok(letters.into_iter().zip(found).collect())
    }

    async fn at_leader(
        &self,
        request: OffsetRedelivery,
        dry_run: bool,
    ) -> Result<OffsetOutcomes, ServiceError> {
        let action = Action::RedeliverOffsets { request, dry_run };
        match self.groups.at_each_leader(self.group, &self.place(), action).await.pop().flatten() {
            Some(ShareReply::OffsetsRedelivered(outcomes)) => Ok(outcomes),
            _ => Err(unavailable(TimedOut, "its leader did not confirm the change", "see chronikctl health")),
        }
    }

    async fn republish(
        &self,
        copies: Vec<Republication>,
        written: &mut Vec<i64>,
    ) -> Result<(), ServiceError> {
        if self.request.dry_run {
            written.extend(copies.iter().map(|copy| copy.offset));
            return Ok(());
        }
        let max_bytes = max_message_bytes(&self.topic, &self.groups.context.topic_defaults()) as usize;
        let (mut offsets, mut records): (Vec<_>, Vec<_>) =
            copies.into_iter().map(|copy| ((copy.offset, copy.is_listed), copy.record)).unzip();
        while !records.is_empty() {
            let len = batch_len(&records, max_bytes);
            let batch = WriteRecordsRequest {
                partition: self.partition,
                records: records.drain(..len).collect(),
                topic_id: Some(self.topic.id.to_string()),
                ..WriteRecordsRequest::default()
            };
            self.records.write(&self.topic.name, batch, self.caller).await?;
            written.extend(offsets[..len].iter().map(|(offset, _)| *offset));
            let listed = offsets.drain(..len).filter_map(|(offset, is_listed)| is_listed.then_some(offset));
            let listed: Vec<_> = listed.collect();
            if !listed.is_empty() {
                let request =
                    OffsetRedelivery { offsets: listed, includes_unlisted: false, forgets_deleted: true };
                self.at_leader(request, false).await?;
            }
        }
        Ok(())
    }
}
