//! `link`: copies topics from another Kafka-compatible cluster at the same offsets.
//!
//! Must never: print the credentials of the source.

mod define;
mod progress;
mod promote;
mod reattach;
mod render;
mod source;
mod verify;

use chronik_admin_types::v1::{
    ChangeLinkRequest, DELETE_LINK, DESCRIBE_LINK, LIST_LINKS, PAUSE_LINK, RESUME_LINK,
};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::units::count;
use clap::{Args, Subcommand, ValueEnum};

use self::render::report;
use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::pattern::MatchArgs;

/// The commands about cluster links.
#[derive(Debug, Clone, Subcommand)]
pub enum LinkCommand {
    /// Start copying topics, group offsets, ACLs and quotas from another cluster
    Create(define::CreateArgs),
    /// List the links with their lag
    #[command(after_help = help_end(&["link list", "link list -o json"]))]
    List(ListArgs),
    /// Show a link's topics, their lag and problems, and what is not copied
    Describe(DescribeArgs),
    /// Change a link's addresses, credentials, patterns or rate
    Alter(define::AlterArgs),
    /// Stop reading from the source
    #[command(after_help = help_end(&["link pause old --reason 'maintenance at the source'"]))]
    Pause(NamedArgs),
    /// Resume a link, and try its stopped partitions again
    #[command(after_help = help_end(&["link resume old"]))]
    Resume(NamedArgs),
    /// Compare topics, records and group offsets with the source; exit with 10 if any differs
    Verify(verify::VerifyArgs),
    /// Open linked topics for writes; exit with 10 if they are not ready
    Promote(promote::PromoteArgs),
    /// End a rehearsal: delete promoted topics here, and copy them again
    Reattach(reattach::ReattachArgs),
    /// Delete a link; its topics stay read-only until they are promoted or deleted
    #[command(after_help = help_end(&["link delete old --dry-run", "link delete old --yes"]))]
    Delete(NamedArgs),
}

/// The arguments of `link list`.
#[derive(Debug, Clone, Args)]
pub struct ListArgs {
    /// The patterns of names.
    #[command(flatten)]
    pub matching: MatchArgs,

    /// Order of the list, with the largest first [default: name]
    #[arg(long, value_enum, ignore_case = true)]
    pub sort: Option<Sort>,
}

/// The orders of links.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Sort {
    Name,
    Topics,
    Lag,
    TimeLag,
    Problems,
}

/// The arguments of `link describe`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["link describe old", "link describe old -o json"]))]
pub struct DescribeArgs {
    /// Name of the link
    #[arg(add = completion::links())]
    pub name: String,
}

/// The arguments of `link pause`, `resume` and `delete`.
#[derive(Debug, Clone, Args)]
pub struct NamedArgs {
    /// Name of the link
    #[arg(add = completion::links())]
    pub name: String,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl LinkCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        match self {
            Self::Create(args) => args.run(call).await,
            Self::Alter(args) => args.run(call).await,
            Self::Verify(args) => args.run(call).await,
            Self::Promote(args) => args.run(call).await,
            Self::Reattach(args) => args.run(call).await,
            Self::Pause(args) => args.pause(call, true).await,
            Self::Resume(args) => args.pause(call, false).await,
            Self::Delete(args) => args.delete(call).await,
            Self::List(args) => args.run(call).await,
            Self::Describe(DescribeArgs { name }) => {
                let link = call.client()?.fetch_current(&DESCRIBE_LINK, [&name], &[]).await?;
                let names = || link.topics.iter().map(|topic| topic.topic.clone()).collect();
                call.report("LinkDetail", &link, |width| render::description(&link, width), names)
            }
        }
    }
}

impl ListArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let mut links = call.client()?.fetch_current(&LIST_LINKS, [], &[]).await?;
        links.links.retain(|link| self.matching.matches(&link.name));
        links.links.sort_by(|a, b| match self.sort.unwrap_or(Sort::Name) {
            Sort::Name => a.name.cmp(&b.name),
            Sort::Topics => b.topics.cmp(&a.topics),
            Sort::Lag => b.lag_records.cmp(&a.lag_records),
            Sort::TimeLag => b.lag_ms.cmp(&a.lag_ms),
            Sort::Problems => b.problems.cmp(&a.problems),
        });
        let names = || links.links.iter().map(|link| link.name.clone()).collect();
        let table = |width| match &*links.links {
            [] if self.matching.is_given() => self.matching.no_match("link"),
            _ => render::list(&links, width),
        };
        call.report("Links", &links, table, names)
    }
}

impl NamedArgs {
    fn request(&self) -> ChangeLinkRequest {
        ChangeLinkRequest { dry_run: self.change.dry_run, reason: self.change.reason.clone() }
    }

    async fn pause(self, call: &Call<'_>, pauses: bool) -> Result<Report, CommandError> {
        let (client, verb) = (call.client()?, if pauses { "pause" } else { "resume" });
        call.pass(&self.change, &format!("{verb} link {}", self.name), Risk::Harmless)?;
        let endpoint = if pauses { &PAUSE_LINK } else { &RESUME_LINK };
        let changed = client.send(endpoint, [&self.name], &self.request()).await?;
        report(call, &changed, &format!("{verb}d"), "")
    }

    async fn delete(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        call.pass(
            &self.change,
            &format!("delete link {}, which cannot be resumed afterwards", self.name),
            Risk::Destructive,
        )?;
        let deleted = client.send(&DELETE_LINK, [&self.name], &self.request()).await?;
        let rest = match deleted.topics.len() as u64 {
            0 => String::new(),
            topics => format!("Read-only until promoted or deleted: {}.\n", count(topics, "topic")),
        };
        report(call, &deleted, "deleted", &rest)
    }
}
