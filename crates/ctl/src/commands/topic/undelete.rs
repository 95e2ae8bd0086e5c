//! `topic undelete` and `topic list --deleted`: brings deleted topics back, and deleted records, as long as they are kept.

use chronik_admin_types::v1::{DELETED_TOPICS, DeletedTopics, UNDELETE_TOPIC, UndeleteTopicRequest};
use chronik_common::admin::command::{CommandError, Report};
use clap::Args;

use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::pattern::MatchArgs;
use crate::support::table::{Column, quantity, render, text};
use crate::support::{completion, effect, time};

/// The arguments of `topic undelete`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "topic undelete orders",
    "topic undelete orders --as orders-as-they-were",
    "topic undelete orders --records",
]))]
pub struct UndeleteArgs {
    /// Name or id of the deleted topic; if several had this name, the most recently deleted is restored
    #[arg(add = completion::deleted_topics())]
    pub topic: String,

    /// Name of the restored topic [default: the one that it had]
    #[arg(long = "as", value_name = "NAME")]
    pub new_name: Option<String>,

    /// Restore the most recently deleted records of an existing topic, deleted on request or by a shorter
    /// retention
    #[arg(long, conflicts_with = "new_name")]
    pub records: bool,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl UndeleteArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let what = if self.records { "records of topic" } else { "topic" };
        call.pass(&self.change, &format!("undelete {what} {}", self.topic), Risk::Harmless)?;
        let request = UndeleteTopicRequest {
            new_name: self.new_name,
            records: self.records,
            dry_run: self.change.dry_run,
            reason: self.change.reason,
        };
        let back = client.send(&UNDELETE_TOPIC, [&self.topic], &request).await?;
        let describe = |width| effect::render_effect(&back, width);
        call.report("TopicUndeleted", &back, describe, || vec![back.topic.clone()])
    }
}

/// Lists the topics that can be restored.
pub(crate) async fn list(call: &Call<'_>, matching: &MatchArgs) -> Result<Report, CommandError> {
    let client = call.client()?;
    let mut deleted = client.fetch(&DELETED_TOPICS, [], &[]).await?;
    deleted.topics.retain(|topic| matching.matches(&topic.topic));
    call.warn_if_stale(&client);
    let names = || deleted.topics.iter().map(|topic| topic.topic.clone()).collect();
    let shown = |width| match &*deleted.topics {
        [] if matching.is_given() => matching.no_match("deleted topic"),
        [] => "There are no topics that can be undeleted.\n".to_owned(),
        _ => table(&deleted, width),
    };
    call.report("DeletedTopics", &deleted, shown, names)
}

const TABLE: [Column; 5] =
    [text("TOPIC", 0), quantity("PARTITIONS", 1), text("DELETED", 0), text("KEPT UNTIL", 0), text("ID", 2)];

fn table(deleted: &DeletedTopics, width: Option<u16>) -> String {
    let rows = deleted.topics.iter().map(|topic| {
        vec![
            topic.topic.clone(),
            topic.partitions.to_string(),
            time::moment(topic.deleted_at_ms),
            time::moment(topic.kept_until_ms),
            topic.topic_id.clone(),
        ]
    });
    render(&TABLE, rows, width)
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::DeletedTopicView;

    use super::*;
    use crate::support::table::at_each_width;

    #[test]
    fn the_list_says_until_when_a_topic_is_kept() {
        let orders = DeletedTopicView {
            topic: "orders".into(),
            topic_id: "1hG7".into(),
            partitions: 12,
            deleted_at_ms: 1_800_000_000_000,
            kept_until_ms: 1_800_086_400_000,
        };
        let deleted = DeletedTopics { topics: vec![orders] };
        insta::assert_snapshot!("deleted_topics", at_each_width(|width| table(&deleted, width)));
    }
}
