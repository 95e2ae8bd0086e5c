//! `group skip`: moves a group past records that its consumers cannot process.

use chronik_admin_types::v1::{SKIP_RECORDS, SkipRecordsRequest};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::screen::width;
use clap::Args;

use super::offsets::{new_offsets, offsets_report};
use super::selection::offsets;
use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::input::topic_partition;

/// The arguments of `group skip`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["group skip billing --dry-run", "group skip billing orders-3 --through 1200", "group skip workers jobs-0 --offsets 20"]))]
pub struct SkipArgs {
    /// Name of the group
    #[arg(add = completion::groups())]
    pub group: String,

    /// The partition, such as orders-3 [default: the one that the group is stuck on]
    #[arg(value_name = "TOPIC-PARTITION", value_parser = topic_partition, add = completion::partitions())]
    pub partition: Option<(String, i32)>,

    /// Skip all records up to and including this offset; without it, a share group passes over records that wait for a retry [default: only the first uncommitted record]
    #[arg(long, value_name = "OFFSET", requires = "partition")]
    pub through: Option<i64>,

    /// In a share group, skip only this offset, or a range such as 120-135
    #[arg(long, value_name = "RANGE", requires = "partition", conflicts_with = "through", value_parser = offsets)]
    pub offsets: Option<(i64, i64)>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl SkipArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let (topic, partition) = self.partition.unzip();
        let reason = self.change.reason.clone();
        let (from, last) = self.offsets.unzip();
        let through = last.or(self.through);
        let mut request = SkipRecordsRequest {
            topic,
            partition,
            from,
            through,
            dry_run: true,
            reason,
            ..SkipRecordsRequest::default()
        };
        if call.decides(&self.change) {
            let plan = client.send(&SKIP_RECORDS, [&self.group], &request).await?;
            call.note(&new_offsets(&plan, true, width()));
            // The user confirms these records, and not those that are next or redelivered by then.
            request.ranges = plan.ranges;
            if let Some(change) = plan.changes.into_iter().next() {
                (request.topic, request.partition) = (Some(change.topic), Some(change.partition));
                request.through = Some(change.to - 1);
                // Without `from`, the skip would also cover the earlier records that the plan keeps.
                request.from = request.from.or(change.from.filter(|_| plan.keeps_earlier));
            }
        }
        call.pass(&self.change, &format!("make group {} skip records", self.group), Risk::Destructive)?;
        request.dry_run = self.change.dry_run;
        let skipped = client.send(&SKIP_RECORDS, [&self.group], &request).await?;
        offsets_report(call, "RecordsSkipped", &skipped, request.dry_run)
    }
}
