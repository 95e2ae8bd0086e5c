//! `topic list`: the topics with their state, size, rate and last uses.

use chronik_admin_types::v1::{LIST_TOPICS, TOPIC_USAGE, TopicView, Topics};
use chronik_common::admin::command::{CommandError, Output, Report};
use chronik_util::units::{bytes, grouped};
use clap::{Args, ValueEnum};
use serde::Serialize;

use super::undelete;
use crate::support::call::{Call, help_end};
use crate::support::pattern::MatchArgs;
use crate::support::table::{missing_or_unreported, number, quantity, render, text, whole};
use crate::support::usage::{ANY_USE, LastUses, READ, WRITE, WithUsage};

/// The arguments of `topic list`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "topic list", "topic list --match '*-changelog' --sort bytes", "topic list --sort last-use", "topic list --internal -o name",
]))]
pub struct ListArgs {
    /// Include internal topics
    #[arg(long)]
    pub internal: bool,

    /// List the deleted topics that can be undeleted
    #[arg(long, conflicts_with_all = ["internal", "sort"])]
    pub deleted: bool,

    /// The patterns of names.
    #[command(flatten)]
    pub matching: MatchArgs,

    /// Order of the list, with the worst, largest or longest unused first [default: state in tables, otherwise name]
    #[arg(long, value_enum, ignore_case = true)]
    pub sort: Option<Sort>,
}

/// The orders of topics.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Sort {
    Name,
    State,
    Partitions,
    Records,
    Bytes,
    Rate,
    LastWrite,
    LastRead,
    LastUse,
}

#[derive(Serialize)]
struct Listing<'a> {
    topics: Vec<WithUsage<'a, TopicView>>,
    missing_nodes: &'a [i32],
}

impl ListArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        if self.deleted {
            return undelete::list(call, &self.matching).await;
        }
        let client = call.client()?;
        let query = self.internal.then(|| ("internal", "true".to_owned()));
        let mut all = client.fetch(&LIST_TOPICS, [], query.as_slice()).await?;
        call.warn_if_stale(&client);
        all.topics.retain(|topic| self.matching.matches(&topic.topic));
        let sort =
            self.sort.unwrap_or(if call.common.output.is_for_people() { Sort::State } else { Sort::Name });
        let uses = if all.topics.is_empty() || (call.common.output == Output::Name && !sort.is_by_use()) {
            LastUses::default()
        } else {
            LastUses::fetch(&client, &TOPIC_USAGE, None).await
        };
        sort.apply(&mut all.topics, &uses);
        let names = || all.topics.iter().map(|topic| topic.topic.clone()).collect();
        let table = |width| match &*all.topics {
            [] if self.matching.is_given() => self.matching.no_match("topic"),
            [] if client.is_bound() => {
                "There are no topics that the caller's ACLs allow it to describe.\n".to_owned()
            }
            [] => call.next("There are no topics. To create one", "topic create NAME"),
            _ => table(&all, &uses, sort, width),
        };
        let topics = all.topics.iter().map(|topic| uses.attach(&topic.topic, topic)).collect();
        call.report("Topics", &Listing { topics, missing_nodes: &all.missing_nodes }, table, names)
    }
}

impl Sort {
    fn is_by_use(self) -> bool {
        matches!(self, Self::LastWrite | Self::LastRead | Self::LastUse)
    }

    fn apply(self, topics: &mut [TopicView], uses: &LastUses) {
        let idle = |a: &TopicView, activity| uses.idle_order(&a.topic, activity);
        topics.sort_by(|a, b| match self {
            Self::Name => a.topic.cmp(&b.topic),
            Self::State => b.state.cmp(&a.state),
            Self::Partitions => b.partitions.cmp(&a.partitions),
            Self::Records => b.records.cmp(&a.records),
            Self::Bytes => b.bytes.cmp(&a.bytes),
            Self::Rate => b.bytes_per_second.total_cmp(&a.bytes_per_second),
            Self::LastWrite => idle(a, WRITE).cmp(&idle(b, WRITE)),
            Self::LastRead => idle(a, READ).cmp(&idle(b, READ)),
            Self::LastUse => idle(a, ANY_USE).cmp(&idle(b, ANY_USE)),
        });
    }
}

pub(super) fn table(topics: &Topics, uses: &LastUses, sort: Sort, width: Option<u16>) -> String {
    let rank = |column, usual| if sort == column { 0 } else { usual };
    let columns = [
        text("TOPIC", 0),
        text("STATE", 0),
        quantity("PARTITIONS", rank(Sort::Partitions, 2)),
        quantity("REPLICAS", 3),
        quantity("UNHEALTHY", 1),
        quantity("RECORDS", rank(Sort::Records, 4)),
        number("BYTES", rank(Sort::Bytes, 2)),
        quantity("RECORDS/S", 6),
        number("BYTES/S", rank(Sort::Rate, 4)),
        text("LAST WRITE", rank(Sort::LastWrite, rank(Sort::LastUse, 5))),
        text("LAST READ", rank(Sort::LastRead, rank(Sort::LastUse, 5))),
    ];
    let row = |topic: &TopicView| {
        vec![
            topic.topic.clone(),
            topic.state.in_words().to_owned(),
            topic.partitions.to_string(),
            topic.replication_factor.to_string(),
            topic.unhealthy_partitions.to_string(),
            format!(
                "{}{}",
                if topic.is_upper_bound { "≤" } else { "" },
                grouped(topic.records.unsigned_abs())
            ),
            bytes(topic.bytes),
            format!("{:.0}", topic.records_per_second),
            bytes(whole(topic.bytes_per_second)),
            uses.cell(&topic.topic, WRITE),
            uses.cell(&topic.topic, READ),
        ]
    };
    let unknown = topics.topics.iter().map(|topic| topic.unknown_partitions.len() as u64).sum();
    render(&columns, topics.topics.iter().map(row), width)
        + &missing_or_unreported(
            &topics.missing_nodes,
            "totals exclude the partitions that they lead",
            unknown,
            width,
        )
        + &uses.caveat(width)
}
