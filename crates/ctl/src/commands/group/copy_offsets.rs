//! `group copy-offsets`: gives a group the committed offsets of another.

use chronik_admin_types::v1::{COPY_OFFSETS, CopyOffsetsRequest, OffsetsReport};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::screen::{hanging, width};
use chronik_util::units::count;
use clap::Args;

use super::offsets::{names, new_offsets};
use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::preview::DRY_RUN;
use crate::support::{INCOMPLETE, completion, undo};

/// The arguments of `group copy-offsets`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "group copy-offsets billing billing-v2 --dry-run",
    "group copy-offsets billing billing-v2 --topic orders --yes",
]))]
pub struct CopyArgs {
    /// Group to copy from; it may have members
    #[arg(add = completion::groups())]
    pub source: String,

    /// Group to copy to; it is created if it does not exist, and must have no members
    #[arg(add = completion::groups())]
    pub target: String,

    /// Only this topic; may be repeated
    #[arg(long = "topic", value_name = "TOPIC", add = completion::topics())]
    pub topics: Vec<String>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl CopyArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let effect = format!("copy the offsets of group {} to group {}", self.source, self.target);
        let topics = (!self.topics.is_empty()).then_some(self.topics);
        let send = async |dry_run| {
            let (source, reason) = (self.source.clone(), self.change.reason.clone());
            let request = CopyOffsetsRequest { source, topics: topics.clone(), dry_run, reason };
            client.send(&COPY_OFFSETS, [&self.target], &request).await
        };
        let preview = |plan: &OffsetsReport| describe(plan, true, width());
        let copied = call.send_confirmed(&self.change, &effect, Risk::Destructive, send, preview).await?;
        let note = if self.change.dry_run { DRY_RUN } else { "" };
        let text = |width| describe(&copied, self.change.dry_run, width) + note;
        let report = call.report("OffsetsCopied", &copied, text, || names(&copied))?;
        let exit_code = if copied.repeated > Some(0) { INCOMPLETE } else { 0 };
        Ok(undo::with_hint(report.with_exit_code(exit_code), call, &client))
    }
}

fn describe(result: &OffsetsReport, is_plan: bool, width: Option<u16>) -> String {
    let mut out = new_offsets(result, is_plan, width);
    if let Some(repeated @ 1..) = result.repeated {
        let warning = format!(
            "group {} gets {} that the source has finished, because only start offsets are copied. To avoid that, \
             copy when the source has no records in flight or waiting for a retry.",
            result.group,
            count(repeated, "record")
        );
        out.push('\n');
        hanging(&mut out, "Warning: ", &warning, width);
    }
    out
}
