//! `group redeliver --dead-letters`: has a node send a group's dead letters back page by page, and sums up the outcomes.
//!
//! Must never: exit with 0 if the record of a selected letter may have been left out.

use std::collections::BTreeSet;

use chronik_admin_types::ErrorCode::{AclDenied, NoDeadLetterTopic};
use chronik_admin_types::v1::{
    DESCRIBE_GROUP, GROUP_CONFIGS, HIDDEN_NAME, LetterCounts, REDELIVER_LETTERS, RecordOffsetsRequest,
    RedeliverLettersRequest,
};
use chronik_common::admin::command::{CommandError, Report};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_common::process::signals;
use chronik_util::screen::{hanging, visible, width};
use chronik_util::units::count;
use clap::Args;
use serde::Serialize;

use super::selection::{SelectionArgs, discarded_records};
use crate::support::INCOMPLETE;
use crate::support::call::Call;
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::preview::DRY_RUN;
use crate::support::table::listed;
use crate::support::time;

const TOPIC_SETTING: &str = "errors.deadletterqueue.topic.name";
/// The most errors in a summary.
const MAX_ERRORS: usize = 20;

/// The options of `group redeliver` for dead letters.
#[derive(Debug, Clone, Args)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent flags")]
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

    /// Also republish letters that a client may have written; their copies can hold anything
    #[arg(long, requires = "republish")]
    pub include_unverified: bool,
}

/// What became of the selected letters.
#[derive(Debug, Default, Serialize)]
struct Summary {
    group: String,
    dead_letter_topic: String,
    #[serde(flatten)]
    letters: LetterCounts,
    /// Their records are finished and not listed.
    unlisted: u64,
    /// Whether the lists do not cover all letters, so that those may not have been sent back before.
    lists_incomplete: bool,
    /// The partitions of the dead-letter topic that could not be read completely.
    unreadable: Vec<String>,
    /// The first partitions whose letters are not all counted, with the causes.
    errors: Vec<String>,
}

impl Summary {
    fn is_complete(&self) -> bool {
        self.letters.left_out() == 0 && self.unreadable.is_empty() && self.errors.is_empty()
    }
}

pub(super) async fn redeliver(
    call: &Call<'_>,
    selection: &SelectionArgs,
    letters: &DeadLetterArgs,
    change: &ChangeArgs,
) -> Result<Report, CommandError> {
    let (client, group) = (&call.client()?, &selection.group);
    let topic = dead_letter_topic(client, group).await?;
    let pass = |dry_run| Pass { client, selection, letters, change, topic: &topic, dry_run }.run();
    let effect = format!("send dead letters{} back to group {group}", time::phrase("since", selection.since));
    let preview = |plan: &Summary| describe(plan, true, width());
    let summary = call.send_confirmed(change, &effect, Risk::Destructive, pass, preview).await?;
    let dry_run = change.dry_run;
    let text = |width| describe(&summary, dry_run, width) + if dry_run { DRY_RUN } else { "" };
    let report = call.report("DeadLettersRedelivered", &summary, text, || vec![group.clone()])?;
    Ok(report.with_exit_code(if summary.is_complete() { 0 } else { INCOMPLETE }))
}

async fn dead_letter_topic(client: &AdminClient, group: &str) -> Result<String, CommandError> {
    let mut values = client.fetch(&GROUP_CONFIGS, [], &[]).await?.groups.remove(group).unwrap_or_default();
    let mut topic = values.remove(TOPIC_SETTING).filter(|name| !name.is_empty());
    if topic.is_none() && client.is_bound() {
        // The ACLs may hide the group's settings or the topic.
        topic = client.fetch(&DESCRIBE_GROUP, [group], &[]).await?.share.and_then(|it| it.dead_letter_topic);
    }
    let group = visible(group);
    match topic {
        Some(topic) if topic == HIDDEN_NAME => {
            let text = format!(
                "the ACLs hide the dead-letter topic of group '{group}'; ask an administrator to allow read on it"
            );
            Err(CommandError::Foreign { text, code: AclDenied, exit_code: 4 })
        }
        Some(topic) => Ok(topic),
        None => {
            let text = format!("group '{group}' has no dead-letter topic; omit --dead-letters");
            Err(CommandError::Foreign { text, code: NoDeadLetterTopic, exit_code: 1 })
        }
    }
}

/// One read of the dead-letter topic, up to the letters that it has at the beginning.
struct Pass<'a> {
    client: &'a AdminClient,
    selection: &'a SelectionArgs,
    letters: &'a DeadLetterArgs,
    change: &'a ChangeArgs,
    topic: &'a str,
    dry_run: bool,
}

impl Pass<'_> {
    async fn run(self) -> Result<Summary, AdminError> {
        let (client, group, filter) = (self.client, &self.selection.group, self.selection.filter());
        let list = discarded_records(client, group, &filter, 1).await?;
        let is_list_whole = list.unlisted == 0 && list.unavailable.is_empty();
        let request = RecordOffsetsRequest { at_ms: filter.since_ms, ..RecordOffsetsRequest::default() };
        let log = client.record_offsets(self.topic, &request).await?;
        let mut unreadable: BTreeSet<_> = log.unavailable.iter().map(|it| it.partition).collect();
        let mut summary =
            Summary { group: group.clone(), dead_letter_topic: self.topic.to_owned(), ..Summary::default() };
        'partitions: for bounds in log.partitions {
            let without_match =
                if filter.since_ms.is_some() { bounds.end_offset } else { bounds.log_start_offset };
            let mut request = RedeliverLettersRequest {
                partition: bounds.partition,
                offset: bounds.offset_at.unwrap_or(without_match),
                end_offset: Some(bounds.end_offset),
                topic_id: Some(log.topic_id.clone()),
                filter: filter.clone(),
                include_unlisted: self.letters.include_unlisted,
                republish: self.letters.republish,
                include_unverified: self.letters.include_unverified,
                dry_run: self.dry_run,
                reason: self.change.reason.clone(),
            };
            while request.offset < bounds.end_offset {
                let page = match client.send(&REDELIVER_LETTERS, [group], &request).await {
                    // The summary reports the earlier pages.
                    Err(error) if signals::received().is_some() => {
                        summary.errors.push(format!(
                            "{}-{} from offset {}, and in later partitions: {error}",
                            self.topic, bounds.partition, request.offset
                        ));
                        break 'partitions;
                    }
                    page => page?,
                };
                let is_stuck = page.next_offset <= request.offset;
                unreadable.extend((is_stuck || page.has_unreadable).then_some(bounds.partition));
                summary.letters.add(&page.letters);
                summary.errors.extend(page.errors.into_iter().take(MAX_ERRORS - summary.errors.len()));
                request.offset = if is_stuck { bounds.end_offset } else { page.next_offset };
            }
            if bounds.end_offset < bounds.high_watermark && summary.errors.len() < MAX_ERRORS {
                summary.errors.push(format!(
                    "{}-{}: a transaction is open at offset {}; repeat the command when it has ended",
                    self.topic, bounds.partition, bounds.end_offset
                ));
            }
        }
        summary.unlisted = summary.letters.sent_back + summary.letters.unknown;
        summary.lists_incomplete = !is_list_whole || summary.letters.unknown > 0;
        summary.unreadable =
            unreadable.iter().map(|partition| format!("{}-{partition}", self.topic)).collect();
        Ok(summary)
    }
}

fn describe(summary: &Summary, is_plan: bool, width: Option<u16>) -> String {
    let (will, group, counts) =
        (if is_plan { "would" } else { "will" }, visible(&summary.group), &summary.letters);
    let letters = |number: u64| (number > 0).then(|| count(number, "letter"));
    let outcomes = [
        (counts.unfinished, "Waiting for the group already", ""),
        (counts.sent_back, "Sent back before", ""),
        (counts.ignored, "Ignored in favour of a broker's letter for the same offset", ""),
        (
            counts.unknown,
            "Not sent back now, and not known to have been sent back before",
            " The group's list of discarded records does not cover them; they may be from before an upgrade. \
             --since leaves out older letters. --include-unlisted delivers them, even if that repeats their records.",
        ),
        (
            counts.deleted,
            "The record is no longer in the log",
            " --republish writes those again that have a copy.",
        ),
        (
            counts.replaced,
            "The topic has another record at their offset, or none yet",
            " It may have been created again. --include-unlisted --republish writes those again that have a copy.",
        ),
        (
            counts.compacted,
            "Not republished, because the topic is or was compacted",
            " A copy could overwrite a newer value of its key. Read them with chronikctl topic consume.",
        ),
        (
            counts.unverified,
            "Not republished, because a client may have written them",
            " Read them with chronikctl topic consume. --include-unverified writes them anyway.",
        ),
        (counts.deferred, "Still discarded", " Repeat the command when the group has finished the others."),
        (counts.orphaned, "The group does not read their partition", ""),
    ];
    let effects = [
        letters(counts.redelivered)
            .map(|it| format!("Group {group} {will} receive the records of {it} again.")),
        letters(counts.republished)
            .map(|it| format!("All readers of the topics {will} receive the copies in {it}.")),
    ];
    let outcomes = outcomes
        .map(|(number, outcome, remedy)| letters(number).map(|it| format!("{outcome}: {it}.{remedy}")));
    let unreadable = (!summary.unreadable.is_empty())
        .then(|| format!("Not read completely: {}. See chronikctl health.", listed(&summary.unreadable)));
    let errors = summary.errors.iter().map(|error| format!("Not completed in {}.", visible(error)));
    let mut out = String::new();
    for sentence in effects.into_iter().chain(outcomes).chain([unreadable]).flatten().chain(errors) {
        hanging(&mut out, "", &sentence, width);
    }
    if out.is_empty() { "No dead letters match.\n".to_owned() } else { out }
}
