//! `group redeliver`: makes discarded records available to their share group again.

use chronik_admin_types::v1::{PartitionRedelivery, REDELIVER, RedeliverRequest, RedeliveryResult};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::screen::{hanging, width};
use chronik_util::units::count;
use clap::Args;

use super::dead_letters::{self, DeadLetterArgs};
use super::selection::SelectionArgs;
use crate::support::INCOMPLETE;
use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::preview::with_instant;
use crate::support::table::{listed, prose, quantity, render, text};
use crate::support::time;

/// The arguments of `group redeliver`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "group redeliver workers --dry-run",
    "group redeliver workers --cause delivery_limit --since 2h --reason 'the database is back'",
    "group redeliver workers jobs-3 --offsets 120-135",
    "group redeliver workers --dead-letters --since 1d",
]))]
pub struct RedeliverArgs {
    /// The records to deliver again.
    #[command(flatten)]
    pub selection: SelectionArgs,

    /// The options for dead letters.
    #[command(flatten)]
    pub letters: DeadLetterArgs,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl RedeliverArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let report = if self.letters.dead_letters {
            dead_letters::redeliver(call, &self.selection, &self.letters, &self.change).await?
        } else {
            self.redeliver(call).await?
        };
        Ok(with_instant(report, self.selection.since, &self.change, call))
    }

    async fn redeliver(&self, call: &Call<'_>) -> Result<Report, CommandError> {
        let (client, group) = (call.client()?, &self.selection.group);
        let send = async |dry_run| {
            let request = RedeliverRequest {
                filter: self.selection.filter(),
                dry_run,
                reason: self.change.reason.clone(),
            };
            client.send(&REDELIVER, [group], &request).await
        };
        let since = time::phrase("since", self.selection.since);
        let effect = format!("deliver discarded records{since} to group {group} again");
        let preview = |plan: &RedeliveryResult| table(plan, true, width());
        let redelivery = call.send_confirmed(&self.change, &effect, Risk::Destructive, send, preview).await?;
        let note = if self.change.dry_run { "Nothing was changed: this was a dry run.\n" } else { "" };
        let text = |width| table(&redelivery, self.change.dry_run, width) + note;
        let names = || redelivery.partitions.iter().filter(|p| p.records > 0).map(name).collect();
        let mut report = call.report("Redelivery", &redelivery, text, names)?;
        if redelivery.unlisted > 0
            || !redelivery.unconfirmed.is_empty()
            || redelivery.partitions.iter().any(|p| p.deferred > 0)
        {
            report.exit_code = INCOMPLETE;
        }
        Ok(report)
    }
}

fn name(partition: &PartitionRedelivery) -> String {
    format!("{}-{}", partition.topic, partition.partition)
}

fn table(redelivery: &RedeliveryResult, is_plan: bool, width: Option<u16>) -> String {
    let RedeliveryResult { group, partitions, unconfirmed, unlisted, .. } = redelivery;
    let redelivered = partitions.iter().filter(|p| p.records > 0);
    let rows: Vec<_> = redelivered.map(|p| vec![name(p), p.records.to_string(), p.offsets.clone()]).collect();
    let columns = [text("PARTITION", 0), quantity("RECORDS", 0), prose("OFFSETS", 0)];
    let mut out = if rows.is_empty() { String::new() } else { render(&columns, rows, width) + "\n" };
    let records = |field: fn(&PartitionRedelivery) -> u64| {
        Some(partitions.iter().map(field).sum::<u64>()).filter(|sum| *sum > 0).map(|sum| count(sum, "record"))
    };
    let will = if is_plan { "would" } else { "will" };
    let sentences = [
        (partitions.is_empty() && unconfirmed.is_empty() && *unlisted == 0)
            .then(|| "No discarded records match.".to_owned()),
        records(|p| p.records).map(|records| format!("Group {group} {will} receive {records} again.")),
        records(|p| p.deleted).map(|records| format!("No longer in the log: {records}.")),
        records(|p| p.deferred).map(|records| {
            format!("Still discarded: {records}. Repeat the command when the group has finished the others.")
        }),
        (*unlisted > 0).then(|| {
            let remedy = "--dead-letters --include-unlisted delivers those that have a letter, and chronikctl group reset-offsets all, along with the accepted records";
            format!(
                "No longer listed, and so not redelivered: up to {}. {remedy}.",
                count(*unlisted, "older record")
            )
        }),
        (!unconfirmed.is_empty()).then(|| {
            format!(
                "Not confirmed by the leader: {}. See chronikctl health, and try again.",
                listed(unconfirmed)
            )
        }),
    ];
    for sentence in sentences.into_iter().flatten() {
        hanging(&mut out, "", &sentence, width);
    }
    out
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn a_redelivery_accounts_for_every_selected_record() {
        let (topic, offsets) = ("jobs".into(), "7, 12-15".into());
        let partitions =
            vec![PartitionRedelivery { topic, partition: 0, records: 5, offsets, deleted: 2, deferred: 1 }];
        let redelivery = RedeliveryResult {
            group: "workers".into(),
            partitions,
            unconfirmed: vec!["jobs-1".into()],
            ..RedeliveryResult::default()
        };
        insta::assert_snapshot!("redeliver", table(&redelivery, false, Some(80)));
    }
}
