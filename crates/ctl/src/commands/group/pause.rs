//! `group pause` and `resume`: take partitions away from a running group, and give them back.

use std::time::{Duration, Instant};

use chronik_admin_types::v1::{GROUP_PAUSE, GroupPause, PAUSE_GROUP, PauseGroupRequest, RESUME_GROUP};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::screen::line;
use clap::Args;

use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::table::listed;

/// How long `pause` waits for the members: three of their default heartbeat intervals.
const WAIT: Duration = Duration::from_secs(15);
const POLL: Duration = Duration::from_millis(200);

/// The arguments of `group pause` and `group resume`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "group pause billing --reason 'the database is down'",
    "group pause billing --topic orders --partition 0,3",
    "group resume billing",
]))]
pub struct PauseArgs {
    /// Name of the group
    #[arg(add = completion::groups())]
    pub group: String,

    /// Only this topic; may be repeated
    #[arg(long = "topic", value_name = "TOPIC", add = completion::topics())]
    pub topics: Vec<String>,

    /// Only these partitions of a single topic, separated by commas
    #[arg(short, long = "partition")]
    #[arg(value_name = "NUMBERS", value_delimiter = ',', requires = "topics")]
    pub partitions: Vec<i32>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl PauseArgs {
    pub(crate) async fn run(self, call: &Call<'_>, pauses: bool) -> Result<Report, CommandError> {
        if !self.partitions.is_empty() && self.topics.len() != 1 {
            return Err(CommandError::Usage("--partition needs exactly one --topic".into()));
        }
        let (client, dry_run) = (call.client()?, self.change.dry_run);
        let (verb, risk) = if pauses { ("pause", Risk::Destructive) } else { ("resume", Risk::Harmless) };
        let part = if self.topics.is_empty() { "" } else { "partitions of " };
        let effect = format!("{verb} {part}group {}", self.group);
        let request = PauseGroupRequest {
            topics: (!self.topics.is_empty()).then_some(self.topics),
            partitions: (!self.partitions.is_empty()).then_some(self.partitions),
            dry_run,
            reason: self.change.reason.clone(),
        };
        let endpoint = if pauses { &PAUSE_GROUP } else { &RESUME_GROUP };
        let send = async |dry_run| {
            client.send(endpoint, [&self.group], &PauseGroupRequest { dry_run, ..request.clone() }).await
        };
        let mut now = if pauses || call.is_protected() {
            call.send_confirmed(&self.change, &effect, risk, send, |plan| describe(plan, true)).await?
        } else {
            call.pass(&self.change, &effect, risk)?;
            send(dry_run).await?
        };
        let began = Instant::now();
        while pauses && !dry_run && !now.still_held.is_empty() && began.elapsed() < WAIT {
            tokio::time::sleep(POLL).await;
            // The change is made, so a failed look at its progress does not fail the command.
            now = client.fetch(&GROUP_PAUSE, [&self.group], &[]).await.unwrap_or(now);
        }
        let text = |_| {
            let mut out = describe(&now, dry_run);
            if dry_run {
                line(&mut out, format_args!("Nothing was changed: this was a dry run."));
            }
            out
        };
        call.report("GroupPause", &now, text, || now.partitions.clone())
    }
}

/// Says what is paused of a group, or what would be.
pub(crate) fn describe(pause: &GroupPause, is_plan: bool) -> String {
    let (mut out, group, is) = (String::new(), &pause.group, if is_plan { "would be" } else { "is" });
    match (pause.all, &*pause.partitions) {
        (true, _) => line(&mut out, format_args!("Group {group} {is} paused.")),
        (false, []) => line(&mut out, format_args!("No partition of group {group} {is} paused.")),
        (false, partitions) => {
            line(&mut out, format_args!("Group {group} {is} paused on {}.", listed(partitions)));
        }
    }
    if !pause.still_held.is_empty() {
        let what = if is_plan { "would give up" } else { "have not yet given up" };
        line(&mut out, format_args!("Its members {what} {}.", listed(&pause.still_held)));
    }
    out
}
