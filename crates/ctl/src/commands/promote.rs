//! `promote`: promotes a standby cluster.

use std::pin::pin;
use std::time::Duration;

use chronik_admin_types::ErrorCode::{ArchiveIncomplete, PrimaryActive};
use chronik_admin_types::v1::{PROMOTE, PromoteRequest, Promoted};
use chronik_common::admin::command::{CommandError, Report};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_util::screen::{hanging, visible};
use chronik_util::units::count;
use clap::Args;

use crate::support::INCOMPLETE;
use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::preview::validated;

/// How long the command may take before it explains why.
const NOTE_DELAY: Duration = Duration::from_secs(5);
const WAITING: &str = "The promotion waits until the primary has been silent for 45 s.";

/// The arguments of `promote`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["promote --yes --reason 'the other region is lost'"]))]
pub struct PromoteArgs {
    /// Promote without the other cluster's last archived data; use when the object store is also lost
    #[arg(long)]
    pub without_archive: bool,

    /// Promote at once, even if the primary is running. It is fenced, and its newest records are not taken over
    #[arg(long)]
    pub force: bool,

    /// Promote even if records are missing or corrupt in the archive. They are skipped permanently
    #[arg(long)]
    pub accept_loss: bool,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl PromoteArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let effect = "promote the standby";
        call.pass(&self.change, effect, Risk::Destructive)?;
        let request = PromoteRequest {
            without_archive: self.without_archive,
            force: self.force,
            accept_loss: self.accept_loss,
            dry_run: self.change.dry_run,
            reason: self.change.reason,
        };
        if self.change.dry_run {
            client.dry_run(&PROMOTE, [], &request).await?;
            let report = validated(call, effect, None)?;
            let losses = overridden(&client, &request).await?;
            for loss in &losses {
                call.note(&visible(&format!("Warning: {loss}.")));
            }
            return Ok(report.with_exit_code(if losses.is_empty() { 0 } else { INCOMPLETE }));
        }
        let mut promotion = pin!(client.send_until_complete(&PROMOTE, &request));
        let promoted = if let Ok(result) = tokio::time::timeout(NOTE_DELAY, &mut promotion).await {
            result?
        } else {
            if !self.force {
                call.note(WAITING);
            }
            promotion.await?
        };
        let shown = |width| render_promoted(&promoted, width);
        let report = call.report("Promoted", &promoted, shown, || vec![promoted.cluster.clone()])?;
        Ok(report.with_exit_code(exit_code(&promoted, self.without_archive)))
    }
}

/// The losses that only the request's flags permit.
async fn overridden(client: &AdminClient, request: &PromoteRequest) -> Result<Vec<String>, AdminError> {
    let unforced = PromoteRequest { force: false, ..request.clone() };
    let unaccepted = PromoteRequest { accept_loss: false, ..request.clone() };
    let mut losses = Vec::new();
    for stricter in [unforced, unaccepted].iter().filter(|it| *it != request) {
        match client.dry_run(&PROMOTE, [], stricter).await {
            Err(AdminError::Refused { problem, .. }) if problem.code == PrimaryActive => losses.push(format!(
                "{}, so it may be running. It would be fenced, and its newest records would not be taken over",
                problem.detail
            )),
            Err(AdminError::Refused { problem, .. }) if problem.code == ArchiveIncomplete => {
                losses.push(problem.detail.clone());
            }
            other => other?,
        }
    }
    Ok(losses)
}

/// `--without-archive` accepts the loss of what only the archive has.
fn exit_code(promoted: &Promoted, without_archive: bool) -> u8 {
    let lacks_data = promoted.primary_was_active || !promoted.obstacles.is_empty() && !without_archive;
    if lacks_data || promoted.waiting > 0 { INCOMPLETE } else { 0 }
}

fn render_promoted(
    Promoted { cluster, groups, waiting, obstacles, fenced, fence_error, primary_was_active }: &Promoted,
    width: Option<u16>,
) -> String {
    let mut out = String::new();
    let groups = count(*groups, "consumer group");
    let text = format!(
        "This cluster no longer follows {cluster} and accepts writes. It has the offsets of {groups} from that cluster."
    );
    hanging(&mut out, "", &text, width);
    if *waiting > 0 {
        let waiting = format!(
            "{} are still receiving their last records: see chronikctl backup status. If the store is lost, repeat \
             the command with --without-archive.",
            count(*waiting, "partition")
        );
        hanging(&mut out, "", &waiting, width);
    }
    for obstacle in obstacles {
        hanging(&mut out, "Not taken over: ", obstacle, width);
    }
    if *primary_was_active {
        let text = "the newest records of the primary, which may still be running";
        hanging(&mut out, "Not taken over: ", text, width);
    }
    if *fenced {
        hanging(
            &mut out,
            "",
            "The primary is fenced: it rejects records as soon as it reads the store.",
            width,
        );
    } else {
        let cause = fence_error.as_deref().unwrap_or("the responding node leaves none");
        let text = format!("{cause}. Make sure that the primary stays stopped.");
        hanging(&mut out, "No fence may reach the primary: ", &text, width);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_complete_promotion_exits_with_zero() {
        let unfenced = Promoted { fence_error: Some("the store is lost".into()), ..Promoted::default() };
        assert!(
            render_promoted(&unfenced, None).contains("No fence may reach the primary: the store is lost")
        );
        let lacking = Promoted { obstacles: vec!["offsets".into()], ..Promoted::default() };
        let forced = Promoted { primary_was_active: true, ..Promoted::default() };
        let waiting = Promoted { waiting: 1, ..Promoted::default() };
        let codes =
            [unfenced, lacking, forced, waiting].map(|it| [false, true].map(|flag| exit_code(&it, flag)));
        assert_eq!(codes, [[0, 0], [INCOMPLETE, 0], [INCOMPLETE; 2], [INCOMPLETE; 2]]);
    }
}
