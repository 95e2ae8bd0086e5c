//! `topic consume`: prints records. It joins no consumer group and commits no offsets.

use chronik_common::admin::command::{CommandError, Report};
use clap::Args;

use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::records::print::PrintArgs;
use crate::support::records::range::RangeArgs;
use crate::support::records::scan::Scan;

/// The arguments of `topic consume`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "topic consume orders --last 10",
    "topic consume orders --partition 3 --offset 1500 --limit 1 --format hex",
    "topic consume orders --last 0 --follow --format '%o %k %s\\n'",
    "topic consume orders --since 2h --until 1h -o json > orders.jsonl",
]))]
pub struct ConsumeArgs {
    /// Name of the topic
    #[arg(add = completion::topics())]
    pub topic: String,

    /// The records to read.
    #[command(flatten)]
    pub range: RangeArgs,

    /// How to print them.
    #[command(flatten)]
    pub print: PrintArgs,
}

impl ConsumeArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        Scan::new(call, &self.topic, &self.range, &self.print, None).await?.run(None).await
    }
}
