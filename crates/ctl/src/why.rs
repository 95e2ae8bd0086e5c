//! `why`: shows what has happened to an object, and what explains it.

use chronik_common::admin::command::{CommandError, CommonArgs, Report};
use chronik_common::admin::units::count;
use chronik_common::admin::v1::{Moment, Timeline};
use clap::Args;

use crate::call::{Call, answer, help_end};
use crate::complete;
use crate::table::{Column, prose, render, text};
use crate::time;

/// The arguments of `why`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["why orders-3", "why topic orders --since 24h", "why node 2", "why group billing"]))]
pub struct WhyArgs {
    /// Name of the topic, partition, node, group, user or key, optionally preceded by its kind
    #[arg(required = true, num_args = 1..=2, value_name = "OBJECT", add = complete::objects())]
    pub object: Vec<String>,

    /// Only since a time, such as 2026-11-28T08:00:00Z, or 24h for a day ago [default: a week]
    #[arg(long, value_name = "TIME", value_parser = time::since)]
    pub since: Option<i64>,

    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

impl WhyArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client(&self.common)?;
        let since: Vec<_> = self.since.map(|ms| ("since_ms", ms.to_string())).into_iter().collect();
        let timeline = client.why(&self.object.join(" "), &since).await?;
        let names = || timeline.moments.iter().map(|moment| moment.id.clone()).collect();
        let table = |width| match &*timeline.moments {
            [] => {
                let nothing = format!("No events for {} in this period", timeline.object);
                call.next(&format!("{nothing}. To see all events"), "events", &self.common)
            }
            _ => render_timeline(&timeline, width),
        };
        answer(&self.common, "Timeline", &timeline, table, names)
    }
}

const TABLE: [Column; 4] = [text("TIME (UTC)", 0), prose("WHAT", 0), text("BY", 0), prose("REASON", 1)];

fn render_timeline(timeline: &Timeline, width: Option<u16>) -> String {
    let row = |moment: &Moment| {
        let is_explained = timeline.moments.iter().any(|other| Some(&other.id) == moment.cause.as_ref());
        let branch = if is_explained { "└ " } else { "" };
        let explains = match moment.explains {
            0 => String::new(),
            some => format!("; explains {}", count(some, "partition")),
        };
        let what = format!("{branch}{}{explains}", moment.message);
        let [by, reason] = [&moment.by, &moment.reason].map(|text| text.clone().unwrap_or_default());
        vec![time::moment(moment.at_ms), what, by, reason]
    };
    render(&TABLE, &timeline.moments.iter().map(row).collect::<Vec<_>>(), width)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::table::at_each_width;

    #[test]
    fn what_follows_stands_beneath_what_explains_it() {
        let timeline: Timeline = serde_json::from_value(serde_json::json!({
            "object": "orders-3",
            "moments": [
                { "id": "1", "at_ms": 0, "message": "lost contact with node 2", "explains": 92 },
                { "id": "2", "at_ms": 90, "message": "92 partitions: leader node 2 → nodes 1, 3", "cause": "1" },
                { "id": "3", "at_ms": 60_000, "message": "topic orders updated: retention.ms 604800000 (default) → 3600000",
                  "by": "User:alice", "reason": "disk is full" },
            ]
        }))
        .unwrap();
        insta::assert_snapshot!("why", at_each_width(|width| render_timeline(&timeline, width)));
    }
}
