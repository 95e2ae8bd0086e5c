//! `restore`: restores topics from an object store.

use chronik_admin_types::v1::{RestoreRequest, RestoreResult};
use chronik_common::admin::command::{CommandError, CommonArgs, Report};
use chronik_common::admin::units::grouped;
use chronik_common::screen::{hanging, line};
use clap::Args;

use crate::support::call::{Call, help_end, render_response};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::table::{Column, number, prose, render, text};
use crate::support::{completion, time};

/// The exit code if a topic cannot be restored.
const BLOCKED: u8 = 10;

/// The arguments of `restore`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "restore orders --as orders-at-noon --at 2026-11-28T12:00:00Z",
    "restore --all --dry-run",
    "restore --all --follow --yes",
    "restore --all --cluster-id 28ec53d931a948c58c8cff9c2c402d97",
]))]
pub struct RestoreArgs {
    /// The topic
    #[arg(required_unless_present = "all", conflicts_with = "all", add = completion::topics())]
    pub topic: Option<String>,

    /// All topics of another cluster, with users, access control lists and quotas
    #[arg(long)]
    pub all: bool,

    /// Name of the restored topic [default: the one that it had]
    #[arg(long = "as", value_name = "NAME", conflicts_with = "all")]
    pub new_name: Option<String>,

    /// Restore to a point in time, such as 2026-11-28T08:00:00Z, or 2h for two hours ago [default: as it was last]
    #[arg(long, value_name = "TIME", value_parser = time::since)]
    pub at: Option<i64>,

    /// Keep following the other cluster's archive as a standby, until `promote`
    #[arg(long, requires = "all", conflicts_with = "at")]
    pub follow: bool,

    /// Id of the cluster that archived it [default: this one for a topic, the only other one for --all]
    #[arg(long = "cluster-id", alias = "cluster", value_name = "ID")]
    pub cluster: Option<String>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,

    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

impl RestoreArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client(&self.common)?;
        let what =
            self.topic.as_ref().map_or_else(|| "all topics".to_owned(), |topic| format!("topic {topic}"));
        // Users and access control lists of a standby become those of the other cluster.
        let risk = if self.follow { Risk::Destructive } else { Risk::Harmless };
        call.pass(&self.change, &format!("restore {what}"), risk)?;
        let request = RestoreRequest {
            cluster: self.cluster,
            topic: self.topic,
            new_name: self.new_name,
            at_ms: self.at,
            follow: self.follow,
            dry_run: self.change.dry_run,
            reason: self.change.intent.reason,
        };
        let restored = client.restore_topics(&request).await?;
        let shown = |width| {
            let mut out = render_restored(&restored, &request, width);
            for warning in &restored.warnings {
                hanging(&mut out, "Warning: ", warning, width);
            }
            out
        };
        let names = || {
            let topics = restored.topics.iter().filter(|topic| topic.obstacle.is_none());
            topics.map(|topic| topic.topic.clone()).collect()
        };
        let report = render_response(&self.common, "Restored", &restored, shown, names)?;
        let is_blocked = restored.topics.iter().any(|topic| topic.obstacle.is_some());
        Ok(Report { exit_code: if is_blocked { BLOCKED } else { 0 }, ..report })
    }
}

const TOPICS: [Column; 5] = [
    text("TOPIC", 0),
    number("PARTITIONS", 1),
    number("RECORDS", 0),
    number("MISSING", 0),
    prose("NOT RESTORED", 1),
];

fn render_restored(restored: &RestoreResult, request: &RestoreRequest, width: Option<u16>) -> String {
    let dry_run = request.dry_run;
    let number = |records: i64| grouped(records.unsigned_abs());
    let rows: Vec<_> = restored
        .topics
        .iter()
        .map(|topic| {
            vec![
                topic.topic.clone(),
                topic.partitions.to_string(),
                number(topic.records),
                number(topic.missing),
                topic.obstacle.clone().unwrap_or_default(),
            ]
        })
        .collect();
    let mut out = render(&TOPICS, &rows, width);
    out.push('\n');
    if restored.topics.iter().all(|topic| topic.obstacle.is_some()) {
        line(&mut out, format_args!("No topic is restored."));
        return out;
    }
    let RestoreResult { cluster, groups, users, acls, quotas, .. } = restored;
    let with = [
        (*groups, "the offsets of", "consumer group", "consumer groups"),
        (*users, "", "user", "users"),
        (*acls, "", "access control entry", "access control entries"),
        (*quotas, "", "client with quotas", "clients with quotas"),
    ];
    let text = with.iter().filter(|(number, ..)| *number > 0).map(|(number, of, one, many)| {
        format!("{of} {} {}", grouped(*number), if *number == 1 { one } else { many }).trim_start().to_owned()
    });
    let text = text.collect::<Vec<_>>().join(", ");
    let with = if text.is_empty() { text } else { format!(", with {text}") };
    let what = if dry_run { "would come" } else { "come" };
    hanging(&mut out, "", &format!("They {what} from cluster {cluster}{with}."), width);
    if request.topic.is_none() && users + acls == 0 {
        let why = "No users or ACLs are restored: the archive has none, or the key lacks the role admin.";
        hanging(&mut out, "", why, width);
    }
    if request.follow {
        let following =
            "This cluster becomes a standby: it follows the other cluster until chronikctl promote.";
        hanging(&mut out, "", following, width);
    } else if !dry_run {
        let waiting = "Clients of a partition wait until it is fully restored: see chronikctl health.";
        hanging(&mut out, "", waiting, width);
    }
    out
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::build;
    use chronik_admin_types::v1::RestoredTopic;

    use super::*;
    use crate::support::table::at_each_width;

    #[test]
    fn restored_topics_are_listed_with_what_is_missing() {
        let topic = |topic: &str, records, missing, obstacle: Option<&str>| RestoredTopic {
            topic: topic.into(),
            partitions: 12,
            records,
            missing,
            obstacle: obstacle.map(ToOwned::to_owned),
        };
        let restored = build!(RestoreResult {
            cluster: "28ec53d931a948c58c8cff9c2c402d97".into(),
            topics: vec![
                topic("orders", 6_060_051, 0, None),
                topic("payments", 51, 3, Some("topic 'payments' exists already")),
            ],
            groups: 3,
            users: 1,
            acls: 7,
            quotas: 0,
        });
        insta::assert_snapshot!(
            "restored",
            at_each_width(|width| render_restored(&restored, &RestoreRequest::default(), width))
        );
    }
}
