//! `link reattach`: discards promoted topics, so that their link copies them again.

use chronik_admin_types::v1::{REATTACH, ReattachRequest, Reattachment, TopicAnswer};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::screen::{hanging, width};
use chronik_util::units::count;
use clap::Args;

use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::{completion, effect};

/// The arguments of `link reattach`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "link reattach old orders payments --dry-run",
    "link reattach old --all --yes --reason 'the rehearsal is over'",
]))]
pub struct ReattachArgs {
    /// Name of the link
    #[arg(add = completion::links())]
    pub name: String,

    /// The promoted topics; name those together that share consumer groups
    #[arg(value_name = "TOPIC", required_unless_present = "all", add = completion::topics())]
    pub topics: Vec<String>,

    /// All topics that the link has promoted
    #[arg(long, conflicts_with = "topics")]
    pub all: bool,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl ReattachArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let (client, reason) = (call.client()?, self.change.reason.clone());
        let mut request = ReattachRequest { topics: self.topics, all: self.all, dry_run: true, reason };
        if call.decides(&self.change) {
            let plan = client.send(&REATTACH, [&self.name], &request).await?;
            call.note(&render(&plan, width()));
            // The confirmation does not cover a topic that is promoted after the preview.
            (request.topics, request.all) = (names(&plan), false);
        }
        let what = format!("delete promoted topics of link {} and copy them again", self.name);
        call.pass(&self.change, &what, Risk::Final(&self.name))?;
        request.dry_run = self.change.dry_run;
        let done = client.send(&REATTACH, [&self.name], &request).await?;
        call.report("Reattachment", &done, |width| render(&done, width), || names(&done))
    }
}

fn names(reattachment: &Reattachment) -> Vec<String> {
    reattachment.topics.iter().map(|topic| topic.topic.clone()).collect()
}

fn render(reattachment: &Reattachment, width: Option<u16>) -> String {
    let mut out = String::new();
    let verb = if reattachment.dry_run { "would be deleted and" } else { "was deleted, and is" };
    for topic in &reattachment.topics {
        let message = format!(
            "topic {} {verb} copied again, without {} written here and {} that the source has deleted",
            topic.topic,
            count(topic.written_here.unsigned_abs(), "record"),
            count(topic.deleted_at_source.unsigned_abs(), "record"),
        );
        let (topic, effect) = (topic.topic.clone(), topic.effect.clone());
        out += &effect::render_effect(
            &TopicAnswer { topic, partitions: 0, message, changes: Vec::new(), effect },
            width,
        );
    }
    hanging(&mut out, "", "Groups get the source's offsets again once they have no members here.", width);
    out
}
