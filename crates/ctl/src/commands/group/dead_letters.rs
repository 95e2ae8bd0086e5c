//! `group redeliver --dead-letters`: reads a group's dead-letter topic, and sends the records of its letters back.
//!
//! Letters stay in their topic. The group's list of discarded records therefore decides which ones are still due.
//!
//! Must never: remove a deleted record from that list before its copy is written.

use std::collections::BTreeMap;
use std::str::FromStr;

use chronik_admin_types::v1::{
    DiscardCause, DiscardFilter, GROUP_CONFIGS, NewRecord, REDELIVER_OFFSETS, ReadRecordsRequest,
    RecordHeader, RecordOffsetsRequest, RecordView, RedeliverOffsetsRequest, SearchFilter, SkippedOffsets,
    WriteRecordsRequest,
};
use chronik_common::admin::command::{CommandError, CommonArgs, Report};
use chronik_common::admin::units::count;
use chronik_common::admin::{AdminClient, AdminError};
use chronik_common::screen::{hanging, visible, width};
use clap::Args;
use serde::Serialize;

use super::offsets::DRY_RUN_NOTE;
use super::selection::SelectionArgs;
use crate::support::call::{Call, render_response};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::records::scan::INCOMPLETE;
use crate::support::table::listed;

const TOPIC_SETTING: &str = "errors.deadletterqueue.topic.name";
const HEADER_PREFIX: &str = "__dlq.errors.";
/// The most letters in a page. Their offsets fit into one request.
const PAGE_LETTERS: u32 = 1_000;
/// Copies share a batch up to this size.
const BATCH_BYTES: usize = 64 << 10;

/// The options of `group redeliver` for dead letters.
#[derive(Debug, Clone, Args)]
pub struct DeadLetterArgs {
    /// Select the records by the letters in the group's dead-letter topic; needs records:read
    #[arg(long)]
    pub dead_letters: bool,

    /// Also deliver records that are no longer listed as discarded; this repeats those that were sent back before
    #[arg(long, requires = "dead_letters")]
    pub include_unlisted: bool,

    /// Write the copies of deleted records to their partition again, for all its readers; needs records:write
    #[arg(long, requires = "dead_letters")]
    pub republish: bool,
}

/// What became of the selected letters.
#[derive(Debug, Default, Serialize)]
struct Summary {
    group: String,
    dead_letter_topic: String,
    redelivered: u64,
    republished: u64,
    /// Their records wait for the group already.
    unfinished: u64,
    /// Their records are finished and not listed.
    unlisted: u64,
    /// Whether a list has dropped records, so that those letters may not have been sent back before.
    lists_incomplete: bool,
    deleted: u64,
    deferred: u64,
    /// Their partition is gone, or the group no longer reads it.
    orphaned: u64,
    /// The partitions of the dead-letter topic that could not be read completely.
    unreadable: Vec<String>,
}

impl Summary {
    fn is_complete(&self) -> bool {
        self.deleted + self.deferred + self.orphaned == 0
            && self.unreadable.is_empty()
            && !(self.unlisted > 0 && self.lists_incomplete)
    }
}

/// The letters of a page, by the topic, the partition and the offset of their records.
type Letters = BTreeMap<(String, i32), BTreeMap<i64, RecordView>>;

pub(super) async fn redeliver(
    call: &Call<'_>,
    selection: &SelectionArgs,
    letters: &DeadLetterArgs,
    change: &ChangeArgs,
    common: &CommonArgs,
) -> Result<Report, CommandError> {
    let (client, group) = (&call.client(common)?, &selection.group);
    let mut values = client.fetch(&GROUP_CONFIGS, [], &[]).await?.groups.remove(group).unwrap_or_default();
    let Some(topic) = values.remove(TOPIC_SETTING).filter(|name| !name.is_empty()) else {
        let text = format!("group '{}' has no dead-letter topic; omit --dead-letters", visible(group));
        return Err(CommandError::Foreign { text, code: "no_dead_letter_topic", exit_code: 1 });
    };
    let pass = |dry_run| {
        Pass { client, selection, letters, change, topic: &topic, dry_run, summary: Summary::default() }.run()
    };
    if call.decides(change) {
        call.session.console.note(&describe(&pass(true).await?, true, width()));
    }
    call.pass(change, &format!("send dead letters back to group {group}"), Risk::Destructive)?;
    let dry_run = change.dry_run;
    let summary = pass(dry_run).await?;
    let text = |width| describe(&summary, dry_run, width) + if dry_run { DRY_RUN_NOTE } else { "" };
    let report = render_response(common, "DeadLettersRedelivered", &summary, text, || vec![group.clone()])?;
    Ok(Report { exit_code: if summary.is_complete() { 0 } else { INCOMPLETE }, ..report })
}

/// One read of the dead-letter topic, up to the letters that it has at the beginning.
struct Pass<'a> {
    client: &'a AdminClient,
    selection: &'a SelectionArgs,
    letters: &'a DeadLetterArgs,
    change: &'a ChangeArgs,
    topic: &'a str,
    dry_run: bool,
    summary: Summary,
}

impl Pass<'_> {
    async fn run(mut self) -> Result<Summary, AdminError> {
        let (client, group, filter) = (self.client, &self.selection.group, self.selection.filter());
        let list = client.discarded_records(group, &filter, 1).await?;
        self.summary.lists_incomplete = list.unlisted > 0 || !list.unavailable.is_empty();
        let request = RecordOffsetsRequest { at_ms: filter.since_ms, ..RecordOffsetsRequest::default() };
        let log = client.record_offsets(self.topic, &request).await?;
        let mut unreadable: Vec<_> = log.unavailable.iter().map(|it| it.partition).collect();
        let of_group = RecordHeader { key: "__dlq.errors.group".into(), value: Some(group.as_str().into()) };
        for bounds in log.partitions {
            let mut request = ReadRecordsRequest {
                partition: bounds.partition,
                offset: bounds.offset_at.unwrap_or(bounds.log_start_offset),
                end_offset: Some(bounds.end_offset),
                max_records: Some(PAGE_LETTERS),
                filter: Some(SearchFilter { headers: vec![of_group.clone()], ..SearchFilter::default() }),
                topic_id: Some(log.topic_id.clone()),
                ..ReadRecordsRequest::default()
            };
            while request.offset < bounds.end_offset {
                let page = client.read_records(self.topic, &request).await?;
                let is_stuck = page.next_offset <= request.offset;
                if is_stuck || page.skipped.iter().any(|it| it.code != SkippedOffsets::DELETED) {
                    unreadable.push(bounds.partition);
                }
                for ((topic, partition), letters) in select(page.records, &filter) {
                    self.send_back(topic, partition, letters).await?;
                }
                request.offset = if is_stuck { bounds.end_offset } else { page.next_offset };
            }
        }
        unreadable.dedup();
        let unreadable = unreadable.iter().map(|partition| format!("{}-{partition}", self.topic)).collect();
        Ok(Summary {
            group: group.clone(),
            dead_letter_topic: self.topic.to_owned(),
            unreadable,
            ..self.summary
        })
    }

    async fn send_back(
        &mut self,
        topic: String,
        partition: i32,
        mut letters: BTreeMap<i64, RecordView>,
    ) -> Result<(), AdminError> {
        let mut request = RedeliverOffsetsRequest {
            topic,
            partition,
            offsets: letters.keys().copied().collect(),
            include_unlisted: self.letters.include_unlisted,
            forget_deleted: false,
            dry_run: self.dry_run,
            reason: self.change.intent.reason.clone(),
        };
        let (group, summary) = (&self.selection.group, &mut self.summary);
        let response = match self.client.send(&REDELIVER_OFFSETS, [group], &request).await {
            Err(AdminError::Refused { problem, .. })
                if matches!(&*problem.code, "unknown_topic" | "unknown_partition" | "not_subscribed") =>
            {
                summary.orphaned += letters.len() as u64;
                return Ok(());
            }
            response => response?,
        };
        summary.redelivered += response.records;
        summary.unfinished += response.unfinished;
        summary.unlisted += response.unlisted;
        summary.deferred += response.deferred;
        let copies =
            response.deleted.iter().filter_map(|offset| Some((*offset, copy(letters.remove(offset)?)?)));
        let mut copies: Vec<_> = copies.filter(|_| self.letters.republish).collect();
        summary.republished += copies.len() as u64;
        summary.deleted += (response.deleted.len() - copies.len()) as u64;
        while !self.dry_run && !copies.is_empty() {
            let mut bytes = 0;
            let fitting = copies.iter().take_while(|(_, record)| {
                bytes += size(record);
                bytes <= BATCH_BYTES
            });
            let len = fitting.count().max(1);
            let (offsets, records) = copies.drain(..len).unzip();
            let batch = WriteRecordsRequest {
                partition,
                records,
                reason: request.reason.clone(),
                ..Default::default()
            };
            self.client.write_records(&request.topic, &batch).await?;
            (request.offsets, request.forget_deleted) = (offsets, true);
            self.client.send(&REDELIVER_OFFSETS, [group], &request).await?;
        }
        Ok(())
    }
}

fn header<T: FromStr>(letter: &RecordView, name: &str) -> Option<T> {
    let is_named =
        |it: &&RecordHeader| it.key.strip_prefix(HEADER_PREFIX.as_bytes()) == Some(name.as_bytes());
    letter.headers.iter().rfind(is_named)?.value.as_ref()?.as_text()?.parse().ok()
}

/// Groups the letters that the filter selects. Other records of the topic are ignored.
fn select(records: Vec<RecordView>, filter: &DiscardFilter) -> Letters {
    let mut letters = Letters::new();
    for letter in records {
        let origin = || {
            Some((
                header::<String>(&letter, "topic")?,
                header(&letter, "partition")?,
                header(&letter, "offset")?,
            ))
        };
        let Some((topic, partition, offset)) = origin() else { continue };
        let is_over_limit =
            header::<String>(&letter, "message").is_some_and(|text| text.contains("delivery count"));
        let cause = if is_over_limit { DiscardCause::DeliveryLimit } else { DiscardCause::Rejected };
        if filter.topic.as_ref().is_none_or(|only| *only == topic)
            && filter.partition.is_none_or(|only| only == partition)
            && (filter.first_offset.unwrap_or(0)..=filter.last_offset.unwrap_or(i64::MAX - 1))
                .contains(&offset)
            && filter.cause.is_none_or(|only| only == cause)
        {
            letters.entry((topic, partition)).or_default().insert(offset, letter);
        }
    }
    letters
}

/// The record that a letter is a copy of, if it is one.
fn copy(RecordView { key, value, mut headers, .. }: RecordView) -> Option<NewRecord> {
    headers.retain(|header| !header.key.starts_with(HEADER_PREFIX.as_bytes()));
    (key.is_some() || value.is_some()).then_some(NewRecord { timestamp_ms: None, key, value, headers })
}

fn size(record: &NewRecord) -> usize {
    let headers = record.headers.iter().flat_map(|header| header.value.iter().chain([&header.key]));
    record.key.iter().chain(&record.value).chain(headers).map(|bytes| bytes.len() + 16).sum()
}

fn describe(summary: &Summary, is_plan: bool, width: Option<u16>) -> String {
    let (will, group) = (if is_plan { "would" } else { "will" }, &summary.group);
    let letters = |number: u64| (number > 0).then(|| count(number, "letter"));
    let sentences = [
        letters(summary.redelivered).map(|it| format!("Group {group} {will} receive the records of {it} again.")),
        letters(summary.republished).map(|it| format!("All readers of the topics {will} receive the copies in {it}.")),
        letters(summary.unfinished).map(|it| format!("Waiting for the group already: {it}.")),
        letters(summary.unlisted).map(|it| {
            if summary.lists_incomplete {
                format!("Sent back before, or too old to be listed: {it}. --include-unlisted delivers them anyway.")
            } else {
                format!("Sent back before: {it}.")
            }
        }),
        letters(summary.deleted).map(|it| {
            format!("The record is no longer in the log: {it}. --republish writes those again that have a copy.")
        }),
        letters(summary.deferred)
            .map(|it| format!("Still discarded: {it}. Repeat the command when the group has finished the others.")),
        letters(summary.orphaned).map(|it| format!("The group no longer reads their partition: {it}.")),
        (!summary.unreadable.is_empty())
            .then(|| format!("Not read completely: {}. See chronikctl health.", listed(&summary.unreadable))),
    ];
    let mut out = String::new();
    for sentence in sentences.into_iter().flatten() {
        hanging(&mut out, "", &sentence, width);
    }
    if out.is_empty() { "No dead letters match.\n".to_owned() } else { out }
}
