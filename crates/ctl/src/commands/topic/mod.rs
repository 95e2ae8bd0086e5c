//! `topic`: manages topics and their settings.

mod consume;
mod list;
mod matching;
mod produce;
mod purge;
mod search;
mod trim;
mod undelete;

use std::collections::BTreeMap;
use std::ffi::OsString;

use anyhow::{Result, anyhow};
use chronik_admin_types::v1::{
    ALTER_TOPIC, AlterTopicRequest, CREATE_TOPIC, CreateTopicRequest, DELETE_TOPIC, DESCRIBE_TOPIC,
    DeleteTopicRequest, DependantList, DependantsRequest, TOPIC_CLIENTS, TOPIC_USAGE, TopicAlteration,
    TopicAnswer, TopicDetail, TopicSchemas,
};
use chronik_common::admin::AdminClient;
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::screen::width;
use chronik_util::units::{bytes, grouped};
use clap::{Args, Subcommand};

use self::consume::ConsumeArgs;
use self::list::ListArgs;
use self::produce::ProduceArgs;
use self::purge::PurgeArgs;
use self::search::SearchArgs;
use self::trim::TrimArgs;
use self::undelete::UndeleteArgs;
use crate::commands::partition;
use crate::commands::traffic::Excerpt;
use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::input::topic_setting;
use crate::support::pattern::MatchArgs;
use crate::support::preview::{self, Preview};
use crate::support::schemas;
use crate::support::table::wrapped;
use crate::support::table::{facts, render, text, whole};
use crate::support::usage::{LastUses, READ, WRITE};
use crate::support::{completion, dependants, effect, undo};

/// The subcommands for topics.
#[derive(Debug, Clone, Subcommand)]
pub enum TopicCommand {
    /// List the topics: state, size, rate, last write and last read
    List(ListArgs),
    /// Show one topic, its settings and its partitions
    #[command(after_help = help_end(&["topic describe orders"]))]
    Describe(TopicArgs),
    /// Show the clients that produced to or consumed from a topic in the last five minutes
    #[command(after_help = help_end(&["topic clients orders"]))]
    Clients(TopicArgs),
    /// Print a topic's records; needs the right records:read
    Consume(ConsumeArgs),
    /// Find records by key, text, header or field; needs the right records:read
    ///
    /// A record must meet all conditions. The partitions' leaders search their logs and send only the matches,
    /// except that chronikctl itself decodes and compares Avro and Protobuf for --field. The other
    /// conditions apply to the raw bytes. Progress, and a summary of what was and was not read, go to standard error.
    Search(SearchArgs),
    /// Write one record for each line of the input; needs the right records:write
    ///
    /// If the topic has a schema in the schema registry, or --proto names one, keys and values are JSON, as
    /// "topic consume" prints it. The command encodes them, and stops at a line that does not fit.
    Produce(ProduceArgs),
    /// Create a topic
    Create(CreateArgs),
    /// Add partitions to a topic, or change its settings
    Alter(AlterArgs),
    /// Delete the records before an offset or a time
    Trim(TrimArgs),
    /// Delete a topic and all its records; it can be undeleted for a day
    Delete(DeleteArgs),
    /// Restore a deleted topic and its records
    Undelete(UndeleteArgs),
    /// Erase a deleted topic from all disks and the archive now; needs the role admin
    ///
    /// Waits until every node and the archive have confirmed the erasure. A node that is down erases its disk when it
    /// returns. Exits with 10 if records may be left somewhere.
    Purge(PurgeArgs),
}

/// The arguments of `topic describe` and `topic clients`.
#[derive(Debug, Clone, Args)]
pub struct TopicArgs {
    /// Name of the topic
    #[arg(add = completion::topics())]
    pub topic: String,
}

/// The arguments of `topic create`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "topic create orders --partitions 12 --replication-factor 3",
    "topic create orders --set retention.ms=7d --set retention.bytes=10GB --dry-run",
]))]
pub struct CreateArgs {
    /// Name of the topic
    pub topic: String,

    /// Number of partitions [default: the node's]
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
    pub partitions: Option<i32>,

    /// Number of replicas per partition [default: the node's]
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(i16).range(1..=255))]
    pub replication_factor: Option<i16>,

    /// A setting that differs from the default; may be repeated
    #[arg(long = "set", value_name = "NAME=VALUE", value_parser = setting)]
    pub set: Vec<(String, String)>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

/// The arguments of `topic alter`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "topic alter orders --partitions 24", "topic alter orders --set retention.ms=86400000 --unset segment.bytes",
    "topic alter --match 'logs-*' --set retention.ms=3d --dry-run",
]))]
#[group(id = "what", required = true, multiple = true, args = ["partitions", "set", "unset"])]
pub struct AlterArgs {
    /// Name of the topic
    #[arg(add = completion::topics(), required_unless_present = "patterns", conflicts_with = "patterns")]
    pub topic: Option<String>,

    /// The patterns of names.
    #[command(flatten)]
    pub matching: MatchArgs,

    /// New number of partitions; it can only grow
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
    pub partitions: Option<i32>,

    /// A setting to change; may be repeated
    #[arg(long = "set", value_name = "NAME=VALUE", value_parser = setting)]
    pub set: Vec<(String, String)>,

    /// A setting to reset to its default; may be repeated
    #[arg(long, value_name = "NAME")]
    pub unset: Vec<String>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

/// The arguments of `topic delete`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "topic delete orders", "topic delete --match 'test-*'", "topic delete orders --yes --reason \"test is over\"",
]))]
pub struct DeleteArgs {
    /// Name of the topic
    #[arg(add = completion::topics(), required_unless_present = "patterns", conflicts_with = "patterns")]
    pub topic: Option<String>,

    /// The patterns of names.
    #[command(flatten)]
    pub matching: MatchArgs,

    /// Delete the topic permanently, so that it cannot be undeleted; "topic purge" then erases its bytes at once
    #[arg(long)]
    pub permanent: bool,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

/// Turns `--config NAME=VALUE` into `--set` where a topic is created or altered, because that is how Kafka's own tool
/// spells it. The name of a configuration file stays as it is: no setting has a slash or a capital letter in its name.
pub(crate) fn as_kafka_sets(mut arguments: Vec<OsString>) -> Vec<OsString> {
    let is_setting = |text: &str| {
        let name = text.split_once('=').map_or("", |(name, _)| name);
        !name.is_empty() && name.chars().all(|c| c.is_ascii_lowercase() || c == '.')
    };
    let begins = |pair: &[OsString]| pair[0] == "topic" && (pair[1] == "create" || pair[1] == "alter");
    let Some(command) = arguments.windows(2).position(begins) else { return arguments };
    for index in command + 2..arguments.len() {
        let next = arguments.get(index + 1).and_then(|next| next.to_str());
        let set = match arguments[index].to_str() {
            Some("--config") if next.is_some_and(is_setting) => "--set".into(),
            Some(word) => match word.strip_prefix("--config=") {
                Some(text) if is_setting(text) => format!("--set={text}").into(),
                _ => continue,
            },
            None => continue,
        };
        arguments[index] = set;
    }
    arguments
}

/// Reads `NAME=VALUE`, and converts the value, which may be empty.
pub(crate) fn setting(text: &str) -> Result<(String, String)> {
    match text.split_once('=') {
        Some((name, value)) if !name.is_empty() => Ok((name.to_owned(), topic_setting(name, value)?)),
        _ => Err(anyhow!("\"{text}\" is not a setting; use NAME=VALUE, such as retention.ms=86400000")),
    }
}

impl TopicCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        match self {
            Self::List(args) => args.run(call).await,
            Self::Describe(args) => args.describe(call).await,
            Self::Clients(args) => args.clients(call).await,
            Self::Consume(args) => args.run(call).await,
            Self::Search(args) => args.run(call).await,
            Self::Produce(args) => args.run(call).await,
            Self::Create(args) => args.run(call).await,
            Self::Alter(args) => args.run(call).await,
            Self::Trim(args) => args.run(call).await,
            Self::Delete(args) => args.run(call).await,
            Self::Purge(args) => args.run(call).await,
            Self::Undelete(args) => args.run(call).await,
        }
    }
}

/// A topic's description, with the schemas in its records if it has a subject.
#[derive(serde::Serialize)]
struct WithSchemas<'a, T> {
    #[serde(flatten)]
    topic: T,
    #[serde(skip_serializing_if = "Option::is_none")]
    schemas: Option<&'a TopicSchemas>,
    #[serde(skip_serializing_if = "Option::is_none")]
    schemas_error: Option<&'a String>,
}

impl TopicArgs {
    async fn describe(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let topic = client.fetch(&DESCRIBE_TOPIC, [&self.topic], &[]).await?;
        call.warn_if_stale(&client);
        let (traffic, uses, schemas) = tokio::join!(
            Excerpt::fetch(&client, call, vec![("topic", self.topic.clone())]),
            LastUses::fetch(&client, &TOPIC_USAGE, Some(&self.topic)),
            client.topic_schemas(&self.topic)
        );
        let table = |width| {
            let schemas = schemas.as_ref().map_or_default(|schemas| match schemas {
                Ok(report) => format!("\nSchemas in the retained records:\n{}", schemas::uses(report, width)),
                Err(cause) => format!(
                    "\n{}",
                    wrapped(&format!("The schemas in the records are unknown: {cause}."), width)
                ),
            });
            describe(&topic, &uses, width) + &schemas + &traffic.render(width)
        };
        let body = WithSchemas {
            topic: uses.attach(&self.topic, &topic),
            schemas: schemas.as_ref().and_then(|it| it.as_ref().ok()),
            schemas_error: schemas.as_ref().and_then(|it| it.as_ref().err()),
        };
        call.report("Topic", &body, table, || vec![self.topic.clone()])
    }

    async fn clients(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let response = client.fetch(&TOPIC_CLIENTS, [&self.topic], &[]).await?;
        call.warn_if_stale(&client);
        let names = || response.clients.iter().map(|client| client.client_id.clone()).collect();
        call.report("TopicClients", &response, |width| effect::clients(&response, width), names)
    }
}

impl CreateArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        call.pass(&self.change, &format!("create topic {}", self.topic), Risk::Harmless)?;
        let request = CreateTopicRequest {
            topic: self.topic,
            partitions: self.partitions,
            replication_factor: self.replication_factor,
            config: self.set.into_iter().collect(),
            dry_run: self.change.dry_run,
            reason: self.change.reason,
        };
        let created = client.send(&CREATE_TOPIC, [], &request).await?;
        if request.replication_factor == Some(2) {
            call.note(
                "warning: unlike in Kafka, a partition with two replicas stops if either fails. Use three.",
            );
        }
        done(call, "TopicCreated", &created)
    }
}

impl AlterArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let set = self.set.into_iter().map(|(name, value)| (name, Some(value)));
        let config = set.chain(self.unset.into_iter().map(|name| (name, None))).collect();
        match &self.topic {
            Some(topic) => alter(call, self.change, topic, self.partitions, config).await,
            None => matching::alter(call, &self.change, &self.matching, self.partitions, config).await,
        }
    }
}

/// Changes a topic. That needs a confirmation if it is destructive or affects a dependant.
pub(crate) async fn alter(
    call: &Call<'_>,
    change: ChangeArgs,
    topic: &str,
    partitions: Option<i32>,
    config: BTreeMap<String, Option<String>>,
) -> Result<Report, CommandError> {
    let client = call.client()?;
    let what = format!("change topic {topic}");
    let mut request = AlterTopicRequest { partitions, config, dry_run: true, reason: change.reason.clone() };
    let mut affected = DependantList::default();
    if !change.dry_run && !change.yes {
        let alteration = TopicAlteration { partitions, config: request.config.clone() };
        let alter_topics = BTreeMap::from([(topic.to_owned(), alteration)]);
        affected =
            dependants::find(&client, &DependantsRequest { alter_topics, ..DependantsRequest::default() })
                .await;
    }
    // To add partitions deletes nothing, but it can stop a Streams application, and it cannot be undone.
    let needs_consent = affected.affects_any() || (partitions.is_some() && !affected.affects_none());
    let dry_run = async |client: &AdminClient| {
        let plan = client.send(&ALTER_TOPIC, [topic], &request).await?;
        let mut text = effect::render_effect(&plan, width());
        // The dry run names the known dependants itself.
        text.extend(
            (needs_consent && !affected.affects_any()).then(|| dependants::render(&affected, width())),
        );
        Ok(Preview { text, deletes_records: effect::deletes(&plan), needs_consent })
    };
    if request.config.is_empty() && !needs_consent && !call.is_protected() {
        call.pass(&change, &what, Risk::Harmless)?;
    } else {
        preview::review(call, &client, &change, &what, dry_run).await?;
    }
    request.dry_run = change.dry_run;
    let report = done(call, "TopicAltered", &client.send(&ALTER_TOPIC, [topic], &request).await?)?;
    Ok(undo::with_hint(report, call, &client))
}

impl DeleteArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let Some(topic) = &self.topic else {
            return matching::delete(call, &self.change, &self.matching, self.permanent).await;
        };
        let client = call.client()?;
        let send = async |dry_run| {
            let request =
                DeleteTopicRequest { dry_run, for_good: self.permanent, reason: self.change.reason.clone() };
            client.send(&DELETE_TOPIC, [topic], &request).await
        };
        let what = format!("delete topic {topic} and all its records");
        let preview = |plan: &TopicAnswer| effect::render_effect(plan, width());
        if topic == chronik_metadata::SCHEMAS {
            call.note("Warning: a schema registry keeps its schemas in this topic. Records cannot be decoded without them.");
        }
        let deleted = call.send_confirmed(&self.change, &what, Risk::Final(topic), send, preview).await?;
        done(call, "TopicDeleted", &deleted)
    }
}

fn done(call: &Call<'_>, kind: &str, changed: &TopicAnswer) -> Result<Report, CommandError> {
    call.report(kind, changed, |width| effect::render_effect(changed, width), || vec![changed.topic.clone()])
}

fn describe(topic: &TopicDetail, uses: &LastUses, width: Option<u16>) -> String {
    let summary = &topic.summary;
    let mut head = vec![
        ("Topic", summary.topic.clone()),
        ("Id", summary.topic_id.clone()),
        ("State", summary.state.in_words().to_owned()),
        ("Partitions", summary.partitions.to_string()),
        ("Replicas", summary.replication_factor.to_string()),
        (
            "Records",
            format!(
                "{}{} ({}/s)",
                if summary.is_upper_bound { "at most " } else { "" },
                grouped(summary.records.unsigned_abs()),
                grouped(whole(summary.records_per_second))
            ),
        ),
        ("Bytes", format!("{} ({}/s)", bytes(summary.bytes), bytes(whole(summary.bytes_per_second)))),
        ("Last write", uses.fact(&summary.topic, WRITE)),
        ("Last read", uses.fact(&summary.topic, READ)),
    ];
    if !summary.unknown_partitions.is_empty() {
        let unknown = summary.unknown_partitions.len();
        let totals = head.iter_mut().filter(|(name, _)| ["Records", "Bytes"].contains(name));
        for (_, total) in totals {
            *total = if unknown as u64 == summary.partitions {
                "unknown".into()
            } else {
                format!("{total} in the reported partitions")
            };
        }
        head.push(("Not counted", format!("{unknown} of the partitions, which no leader has reported")));
    }
    let uncompacted: Vec<u64> =
        topic.partition_views.iter().filter_map(|one| one.uncompacted_bytes).collect();
    if !uncompacted.is_empty() {
        head.push(("Compacted", format!("all but {}", bytes(uncompacted.iter().sum()))));
    }
    let head = facts(&head) + &uses.caveat(width);
    let settings = topic
        .config
        .iter()
        .filter(|entry| !is_about_tiers(&entry.name) || entry.origin != "default")
        .map(|entry| vec![entry.name.clone(), entry.value.clone(), entry.origin.clone()]);
    let settings = if topic.config.is_empty() {
        "The settings are hidden: they need describe_configs on the topic.\n".to_owned()
    } else {
        render(&[text("SETTING", 0), text("VALUE", 0), text("ORIGIN", 0)], settings, width)
    };
    let mut partitions = topic.partition_views.clone();
    partition::worst_first(&mut partitions);
    format!("{head}\n{settings}\n{}", partition::list(&partitions, None, width))
}

/// Most topics keep all records locally, so tiered-storage settings would only clutter the output.
fn is_about_tiers(setting: &str) -> bool {
    setting.starts_with("remote.") || setting.starts_with("local.")
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::{TopicConfigEntry, Topics};

    use super::*;
    use crate::support::table::at_each_width;

    fn topics() -> Topics {
        let orders = serde_json::from_value(serde_json::json!({
            "topic": "orders", "topic_id": "1hG7", "partitions": 2, "replication_factor": 3,
            "state": "under_replicated", "unhealthy_partitions": 1, "records": "123456789", "bytes": "5368709120",
            "records_per_second": 1200.4, "bytes_per_second": 1_048_576.0
        }))
        .unwrap();
        Topics { topics: vec![orders], missing_nodes: vec![3] }
    }

    #[test]
    fn a_setting_may_be_given_as_kafkas_tool_takes_it() {
        for (typed, meant) in [
            (
                "topic create a --config retention.ms=1 --config=x=",
                "topic create a --set retention.ms=1 --set=x=",
            ),
            ("--context c topic alter a --config x=y=z", "--context c topic alter a --set x=y=z"),
            ("topic create a --config ./a=b.toml", "topic create a --config ./a=b.toml"),
            ("topic create a --config node1.toml --set x=y", "topic create a --config node1.toml --set x=y"),
            ("topic list --config x=y", "topic list --config x=y"),
            ("topic create a --config", "topic create a --config"),
        ] {
            let words = |line: &str| line.split(' ').map(OsString::from).collect::<Vec<_>>();
            assert_eq!(as_kafka_sets(words(typed)), words(meant));
        }
    }

    #[test]
    fn the_list_fits_80_columns_and_says_what_is_missing() {
        insta::assert_snapshot!(
            "topic_list",
            at_each_width(|width| list::table(&topics(), &LastUses::default(), list::Sort::State, width))
        );
    }

    #[test]
    fn a_topic_is_described() {
        let detail = TopicDetail {
            summary: topics().topics.remove(0),
            config: vec![TopicConfigEntry {
                name: "retention.ms".into(),
                value: "1".into(),
                origin: "topic".into(),
            }],
            partition_views: partition::tests::partitions(),
        };
        insta::assert_snapshot!(
            "topic_describe",
            at_each_width(|width| describe(&detail, &LastUses::default(), width))
        );
    }

    #[test]
    fn a_setting_has_a_name() {
        assert_eq!(setting("a=b=c").unwrap(), ("a".into(), "b=c".into()));
        assert_eq!(setting("a=").unwrap(), ("a".into(), String::new()));
        assert!(setting("=b").is_err() && setting("a").is_err());
    }
}
