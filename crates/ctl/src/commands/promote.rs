//! `promote`: promotes a standby cluster.

use chronik_admin_types::v1::{PromoteRequest, Promoted};
use chronik_common::admin::Proposal;
use chronik_common::admin::command::{CommandError, CommonArgs, Report};
use chronik_common::admin::units::count;
use chronik_common::screen::hanging;
use clap::Args;

use crate::support::call::{Call, help_end, render_response};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::preview::validate;

/// The arguments of `promote`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["promote --yes --reason 'the other region is lost'"]))]
pub struct PromoteArgs {
    /// Promote without the other cluster's last archived data; use when the object store is also lost
    #[arg(long)]
    pub without_archive: bool,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,

    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

impl PromoteArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client(&self.common)?;
        let effect = "promote the standby";
        call.pass(&self.change, effect, Risk::Destructive)?;
        let request =
            PromoteRequest { without_archive: self.without_archive, reason: self.change.intent.reason };
        if self.change.dry_run {
            return validate(&client, &self.common, effect, Proposal::Promote(&request)).await;
        }
        let promoted = client.promote(&request).await?;
        let shown = |width| render_promoted(&promoted, width);
        render_response(&self.common, "Promoted", &promoted, shown, || vec![promoted.cluster.clone()])
    }
}

fn render_promoted(
    Promoted { cluster, groups, waiting, obstacles }: &Promoted,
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
            "{} are still receiving their last records: see chronikctl backup status.",
            count(*waiting, "partition")
        );
        hanging(&mut out, "", &waiting, width);
    }
    for obstacle in obstacles {
        hanging(&mut out, "Not taken over: ", obstacle, width);
    }
    out
}
