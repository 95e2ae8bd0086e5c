//! `group delete-offsets`: deletes the committed offsets of a group in one topic.

use chronik_admin_types::v1::{DELETE_OFFSETS, DeleteOffsetsRequest, DeletedOffset, DeletedOffsets};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::screen::{hanging, width};
use chronik_util::units::count;
use clap::Args;

use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::effect::{UPPER_BOUND, aborted_note};
use crate::support::preview::DRY_RUN;
use crate::support::table::{known, number, quantity, render, text};
use crate::support::{completion, undo};

/// The arguments of `group delete-offsets`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "group delete-offsets billing --topic orders-v1 --dry-run",
    "group delete-offsets billing --topic orders-v1 --yes",
]))]
pub struct DeleteOffsetsArgs {
    /// Name of the group; it may have members that read other topics
    #[arg(add = completion::groups())]
    pub group: String,

    /// The topic; no member may be subscribed to it
    #[arg(long, add = completion::topics())]
    pub topic: String,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl DeleteOffsetsArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let effect = format!("delete the offsets of group {} in topic {}", self.group, self.topic);
        let send = async |dry_run| {
            let request = DeleteOffsetsRequest {
                topic: self.topic.clone(),
                dry_run,
                reason: self.change.reason.clone(),
            };
            client.send(&DELETE_OFFSETS, [&self.group], &request).await
        };
        let preview = |plan: &DeletedOffsets| describe(plan, width());
        let deleted = call.send_confirmed(&self.change, &effect, Risk::Destructive, send, preview).await?;
        let note = if deleted.dry_run { DRY_RUN } else { "" };
        let names = || deleted.offsets.iter().map(|offset| name(&deleted, offset)).collect();
        let table = |width| describe(&deleted, width) + note;
        let report = call.report("OffsetsDeleted", &deleted, table, names)?;
        Ok(undo::with_hint(report, call, &client))
    }
}

fn name(deleted: &DeletedOffsets, offset: &DeletedOffset) -> String {
    format!("{}-{}", deleted.topic, offset.partition)
}

fn describe(deleted: &DeletedOffsets, width: Option<u16>) -> String {
    let row = |offset: &DeletedOffset| {
        vec![name(deleted, offset), offset.committed.to_string(), known(offset.lag, |lag| lag.to_string())]
    };
    let rows = deleted.offsets.iter().map(row);
    let mut out = render(&[text("PARTITION", 0), number("COMMITTED", 0), quantity("LAG", 0)], rows, width);
    if deleted.offsets.iter().any(|offset| offset.is_upper_bound) {
        out += UPPER_BOUND;
    }
    out += &aborted_note(deleted.offsets.iter().map(|offset| offset.aborted));
    let sentence = format!(
        "{} {} of group {}. If it reads {} again, auto.offset.reset decides where it starts.",
        if deleted.dry_run { "This deletes" } else { "Deleted" },
        count(deleted.offsets.len() as u64, "offset"),
        deleted.group,
        deleted.topic,
    );
    out.push('\n');
    hanging(&mut out, "", &sentence, width);
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_preview_shows_each_offset_and_the_consequence() {
        let offset =
            |partition, lag| DeletedOffset { partition, committed: 1_200, lag, ..DeletedOffset::default() };
        let offsets = vec![offset(0, Some(34)), offset(1, None)];
        let plan = DeletedOffsets { group: "billing".into(), topic: "orders".into(), dry_run: true, offsets };
        insta::assert_snapshot!("group_delete_offsets", describe(&plan, Some(80)));
    }
}
