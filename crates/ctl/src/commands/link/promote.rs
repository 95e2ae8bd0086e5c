//! `link promote`: opens linked topics for writes.

use std::time::Duration;

use chronik_admin_types::v1::{PROMOTE_LINKED, PromoteLinkedRequest, PromotionReport};
use chronik_common::admin::command::{CommandError, Report};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_util::input;
use chronik_util::screen::{hanging, line, width};
use chronik_util::units::count;
use clap::Args;

use super::progress::ProgressLine;
use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::confirm::{ChangeArgs, Risk};

/// The exit code if the topics are not ready, or do not accept writes yet.
const NOT_READY: u8 = 10;

/// The arguments of `link promote`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "link promote orders payments --dry-run",
    "link promote --link old --yes",
    "link promote --link old --force --reason 'the other data centre is lost'",
]))]
pub struct PromoteArgs {
    /// The topics; name those together that share transactions or consumer groups
    #[arg(value_name = "TOPIC", required_unless_present = "link", add = completion::topics())]
    pub topics: Vec<String>,

    /// All topics of this link
    #[arg(long, value_name = "NAME", add = completion::links())]
    pub link: Option<String>,

    /// How long the source must have had no writes, at most 10s [default: 500ms]
    #[arg(long, value_name = "DURATION", value_parser = input::duration)]
    pub idle: Option<Duration>,

    /// Promote without evidence, as when the source is gone, and list what is not proven; open transactions are aborted
    #[arg(long)]
    pub force: bool,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl PromoteArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let named = self.link.iter().map(|link| format!("the topics of link {link}"));
        let named = named.chain(self.topics.iter().cloned()).collect::<Vec<_>>().join(", ");
        let mut request = PromoteLinkedRequest {
            topics: self.topics,
            link: self.link,
            idle_ms: self.idle.map(|idle| u64::try_from(idle.as_millis()).unwrap_or(u64::MAX)),
            force: self.force,
            dry_run: true,
            reason: self.change.reason.clone(),
        };
        if call.decides(&self.change) {
            let plan = promote(&client, &request, ProgressLine::new(call)).await?;
            if !is_ready(&plan, &request) {
                return report(call, &plan, &request);
            }
            call.note(&render(&plan, &request, width()));
        }
        call.pass(&self.change, &format!("permanently stop copying {named}"), Risk::Destructive)?;
        request.dry_run = self.change.dry_run;
        report(call, &promote(&client, &request, ProgressLine::new(call)).await?, &request)
    }
}

async fn promote(
    client: &AdminClient,
    request: &PromoteLinkedRequest,
    line: ProgressLine<'_>,
) -> Result<PromotionReport, AdminError> {
    let mut run = String::new();
    loop {
        // An empty `run` begins the checks. The node returns their progress if they take long.
        let response = client.send_with_query(&PROMOTE_LINKED, [], &[("run", run)], request).await?;
        let Some(progress) = response.progress else { return Ok(response) };
        line.show(&progress.step);
        run = progress.run;
    }
}

fn is_ready(promotion: &PromotionReport, request: &PromoteLinkedRequest) -> bool {
    (promotion.blockers.is_empty() || request.force) && promotion.waiting.is_empty()
}

fn report(
    call: &Call<'_>,
    promotion: &PromotionReport,
    request: &PromoteLinkedRequest,
) -> Result<Report, CommandError> {
    let text = |width| render(promotion, request, width);
    let report = call.report("LinkPromotion", promotion, text, || promotion.topics.clone())?;
    Ok(report.with_exit_code(if is_ready(promotion, request) { 0 } else { NOT_READY }))
}

fn render(promotion: &PromotionReport, request: &PromoteLinkedRequest, width: Option<u16>) -> String {
    let mut out = String::new();
    let topics = match &*promotion.topics {
        [one] => format!("topic {one}"),
        all => count(all.len() as u64, "topic"),
    };
    let groups = count(promotion.groups, "group");
    if promotion.promoted {
        line(&mut out, format_args!("Promoted {topics}, with the offsets of {groups}."));
    } else if is_ready(promotion, request) {
        line(&mut out, format_args!("Ready to promote {topics}, with the offsets of {groups}."));
    } else {
        line(&mut out, format_args!("Cannot promote {topics}."));
    }
    let blockers = if request.force { "Not proven" } else { "Blockers" };
    let waiting = "Read-only until all their partitions have a leader; repeat the command to wait";
    for (title, list) in
        [(blockers, &promotion.blockers), ("Warnings", &promotion.warnings), (waiting, &promotion.waiting)]
    {
        if !list.is_empty() {
            line(&mut out, format_args!("{title}:"));
        }
        for entry in list {
            hanging(&mut out, "  ", entry, width);
        }
    }
    out
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn blockers_prevent_a_promotion_and_with_force_list_what_is_not_proven() {
        let blocked = PromotionReport {
            topics: vec!["orders".into()],
            blockers: vec!["orders-0: the copy is 2 records behind".into()],
            ..PromotionReport::default()
        };
        let (usual, forced) =
            (PromoteLinkedRequest::default(), PromoteLinkedRequest { force: true, ..Default::default() });
        assert!(!is_ready(&blocked, &usual) && is_ready(&blocked, &forced));
        assert_eq!(
            render(&blocked, &usual, None),
            "Cannot promote topic orders.\nBlockers:\n  orders-0: the copy is 2 records behind\n"
        );
        let text = render(&PromotionReport { promoted: true, ..blocked }, &forced, None);
        assert!(text.starts_with("Promoted topic orders, with the offsets of 0 groups.\nNot proven:\n"));
    }
}
