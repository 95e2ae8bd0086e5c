//! `backup resume`, `backup abandon` and `backup unfence`: the operator's decisions about the timelines of the archive.

use chronik_admin_types::v1::{
    ABANDON_TIMELINE, ChangedTimeline, CopyRole, LIFT_FENCE, RESUME_ARCHIVING, TimelineRequest,
};
use chronik_common::admin::command::{CommandError, Report};
use clap::Args;

use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::table::wrapped;

const ABANDON_WARNING: &str = "Warning: purges erase topics in an abandoned timeline at once.";

/// The arguments of `backup resume`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["backup resume --clone", "backup resume --moved --yes"]))]
pub struct ResumeArgs {
    /// This cluster has replaced the one that wrote the archive, which never starts again
    #[arg(long, conflicts_with = "clone")]
    pub moved: bool,

    /// This cluster is a copy, and the archive so far stays with its original
    #[arg(long)]
    pub clone: bool,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

/// The arguments of `backup abandon`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["backup abandon 28ec53d931a948c58c8cff9c2c402d97 --yes"]))]
pub struct AbandonArgs {
    /// The timeline, as backup list shows it
    pub timeline: String,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl ResumeArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let mut request = request(&self.change);
        if self.moved {
            call.pass(&self.change, "take over the archive, and delete from it", Risk::Destructive)?;
            request.role = Some(CopyRole::Moved);
        } else {
            call.pass(&self.change, "resume archiving", Risk::Harmless)?;
            request.role = self.clone.then_some(CopyRole::Clone);
        }
        let response = client.send(&RESUME_ARCHIVING, [], &request).await?;
        let name = &response.timeline;
        let text = match (response.changed, self.change.dry_run) {
            (false, _) => format!("Archiving is not paused. The timeline is {name}."),
            (true, true) if self.moved => {
                format!("Archiving would resume in timeline {name}. Nothing was changed.")
            }
            (true, true) => "Archiving would resume in a new timeline. Nothing was changed.".to_owned(),
            (true, false) => format!("Archiving resumes in timeline {name}: see chronikctl backup status."),
        };
        report(call, &response, &text)
    }
}

impl AbandonArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let (client, name) = (call.client()?, &self.timeline);
        call.note(ABANDON_WARNING);
        call.pass(&self.change, &format!("abandon timeline {name}"), Risk::Destructive)?;
        let response = client.send(&ABANDON_TIMELINE, [name], &request(&self.change)).await?;
        let text = match (response.changed, self.change.dry_run) {
            (false, _) => format!("Timeline {name} is already abandoned."),
            (true, true) => format!("Timeline {name} would be abandoned. Nothing was changed."),
            (true, false) => format!(
                "Timeline {name} is abandoned, and will be deleted after object_store.keep_deleted_ms."
            ),
        };
        report(call, &response, &text)
    }
}

pub(super) async fn unfence(call: &Call<'_>, change: &ChangeArgs) -> Result<Report, CommandError> {
    let client = call.client()?;
    call.pass(change, "accept records beside the promoted standby", Risk::Destructive)?;
    let response = client.send(&LIFT_FENCE, [], &request(change)).await?;
    let text = match (response.changed, change.dry_run) {
        (false, _) => "This cluster is not fenced.",
        (true, true) => "The fence would be lifted. Nothing was changed.",
        (true, false) => "The fence is lifted: this cluster accepts records again.",
    };
    report(call, &response, text)
}

fn request(change: &ChangeArgs) -> TimelineRequest {
    let mut request = TimelineRequest::default();
    (request.dry_run, request.reason) = (change.dry_run, change.reason.clone());
    request
}

fn report(call: &Call<'_>, response: &ChangedTimeline, text: &str) -> Result<Report, CommandError> {
    let shown = |width| wrapped(text, width);
    call.report("ChangedTimeline", response, shown, || vec![response.timeline.clone()])
}
