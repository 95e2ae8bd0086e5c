//! `why`: shows what has happened to an object, and what explains it.

mod client;
mod load;
mod measured;
mod producers;
mod schemas;

use std::time::Duration;

use chronik_admin_types::v1::{
    CHANGING_GROUP_ID, ConnectionList, DESCRIBE_GROUP, GroupInfo, HOT_PARTITION, LIST_CONNECTIONS,
    MeasurementFilter, Moment, Object, TIMELINE, TimelinePage, partition_named,
};
use chronik_common::admin::command::{CommandError, Report};
use chronik_common::admin::{AdminClient, AdminError, explain_share, explain_stuck, lag_notes};
use chronik_util::screen::hanging;
use chronik_util::units::count;
use chronik_util::{CommandLine, now_ms};
use clap::Args;
use serde::Serialize;

use self::load::PartitionLoad;
use self::measured::Measured;
use self::producers::ProducerChecks;
use self::schemas::Stops;
use crate::support::call::{Call, help_end};
use crate::support::period::PeriodArgs;
use crate::support::share_group::{next_steps, total};
use crate::support::table::{Column, missing, prose, render, text};
use crate::support::{client_metrics, completion, time, truncation, vitals};

/// How long to wait for the state of a consumer group. The timeline must be available while its coordinator is not.
const GROUP_TIMEOUT: Duration = Duration::from_secs(5);
/// The most consumers whose metrics are shown.
const MAX_CONSUMERS: usize = 20;

/// The timeline of an object and, for a consumer group, its current state.
#[derive(Serialize)]
struct Explanation {
    #[serde(flatten)]
    timeline: TimelinePage,
    #[serde(skip_serializing_if = "Option::is_none")]
    group: Option<GroupInfo>,
    #[serde(skip_serializing_if = "Option::is_none")]
    consumers: Option<ConnectionList>,
    #[serde(skip_serializing_if = "Option::is_none")]
    load: Option<PartitionLoad>,
    #[serde(skip_serializing_if = "Option::is_none")]
    schemas: Option<Stops>,
    #[serde(skip_serializing_if = "Option::is_none")]
    producers: Option<ProducerChecks>,
    #[serde(skip_serializing_if = "Option::is_none")]
    measurements: Option<Measured>,
}

/// The arguments of `why`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["why orders-3", "why topic orders --since 24h", "why node 2", "why group billing", "why client checkout"]))]
#[command(mut_arg("since", |since| since.help("Only since a time, such as 03:00 (UTC), 2026-11-28T08:00:00Z, or 24h for a day ago; also shows the measurements of that period [default: a week]")))]
pub struct WhyArgs {
    /// Name of the topic, partition, node, group, user or key, optionally preceded by its kind; or `client` and a client id, application, user, group or IP address
    #[arg(required = true, num_args = 1..=2, value_name = "OBJECT", add = completion::objects())]
    pub object: Vec<String>,

    /// The period.
    #[command(flatten)]
    pub period: PeriodArgs,
}

impl WhyArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let period = self.period.resolve()?;
        if let [kind, name] = &*self.object
            && kind == "client"
        {
            if period.until_ms.is_some() {
                let remedy = "omit --until, and use the chronik_client_* metrics for earlier times";
                return Err(CommandError::Usage(format!(
                    "a client is diagnosed up to the present; {remedy}"
                )));
            }
            return client::run(call, name, period.since_ms).await;
        }
        let client = call.client()?;
        let object = self.object.join(" ");
        let timeline = client.fetch(&TIMELINE, [&object], &period.query()).await?;
        if timeline.unavailable {
            call.note(truncation::HISTORY_UNAVAILABLE);
        }
        let named = Object::from(object.as_str());
        let mut group = match &named {
            Object::Group(name) => group_state(&client, name).await.unwrap_or_else(|cause| {
                call.note(&format!("The current state of the group is unknown: {cause}"));
                None
            }),
            // A name without a kind may be a group's.
            _ if self.object.len() == 1 => group_state(&client, &object).await.ok().flatten(),
            _ => None,
        };
        if let Some(group) = group.as_mut().filter(|it| it.summary.members > 0 || it.partitions.is_empty()) {
            add_client_observations(call, &client, group).await;
        }
        let (consumers, schemas) = match &group {
            Some(group) => {
                tokio::join!(
                    busiest_consumers(&client, &group.summary.group),
                    Stops::fetch(&client, group, now_ms())
                )
            }
            None => (None, None),
        };
        let partition = match &named {
            Object::Partition(topic, index) => Some((topic.as_str(), *index)),
            _ => partition_named(&object).filter(|_| self.object.len() == 1),
        };
        let hot = group.as_ref().and_then(hot_partition);
        let load = match partition.or(hot).filter(|_| period.until_ms.is_none()) {
            Some((topic, index)) => PartitionLoad::fetch(call, &client, topic, index).await,
            None => None,
        };
        let hot = hot.map(|(topic, index)| format!("{topic}-{index}"));
        let topic = match &named {
            Object::Topic(name) => Some(name.clone()),
            _ => (self.object.len() == 1 && group.is_none() && partition.is_none()).then(|| object.clone()),
        };
        let producers = match topic.as_ref().filter(|_| period.until_ms.is_none()) {
            Some(topic) => ProducerChecks::fetch(call, &client, topic).await,
            None => None,
        };
        let mut measurements = None;
        if let Some((filter, topics)) =
            measured_object(&named, group.as_ref(), topic).filter(|_| self.period.is_given())
        {
            match Measured::fetch(&client, filter, &topics, period).await {
                Ok(measured) => measurements = Some(measured),
                Err(error) => call.note(&format!("The measurements are unknown: {error}")),
            }
        }
        let explanation = Explanation { timeline, group, consumers, load, schemas, producers, measurements };
        let Explanation { timeline, group, consumers, load, schemas, producers, measurements } = &explanation;
        let names = || timeline.moments.iter().map(|moment| moment.id.clone()).collect();
        let table = |width| {
            let reported = consumers.as_ref().map_or_default(|it| render_consumers(it, width));
            let command = |words: &str| call.command(words);
            let state = group.as_ref().map(|group| {
                let advice = vitals::advice(&group.diagnoses, &group.observations, &command, width);
                let stops = schemas.as_ref().map_or_default(|stops| stops.render(call, width));
                render_group(group, schemas.is_some(), now_ms(), width) + &stops + &advice + &reported + "\n"
            });
            let history = match (&*timeline.moments, group) {
                ([], Some(group)) => {
                    let describe = CommandLine::new("group describe").operand(&group.summary.group);
                    let purpose = "No events in this period. To see its partitions and members";
                    call.next(purpose, &describe.to_string())
                }
                ([], None) => {
                    let nothing = format!("No events for {} in this period", timeline.object);
                    call.next(&format!("{nothing}. To see all events"), "events")
                }
                _ => render_timeline(timeline, width),
            };
            let next = group.as_ref().and_then(|it| Some(next_steps(it, it.share.as_ref()?, call)));
            let load = load.as_ref().map_or_default(|load| load.render(hot.as_deref(), width));
            let producers = producers.as_ref().map_or_default(|it| it.render(&command, width));
            let measured = measurements.as_ref().map_or_default(|it| it.render(width));
            state.unwrap_or_default() + &load + &producers + &measured + &history + &next.unwrap_or_default()
        };
        let report = call.report("Timeline", &explanation, table, names)?;
        let note = truncation::older_entries(timeline.truncation, period, timeline.moments.len(), None);
        Ok(truncation::with_note(report, note, call))
    }
}

/// Selects the measurements of an object, and returns the topics whose principals explain them.
fn measured_object(
    named: &Object,
    group: Option<&GroupInfo>,
    topic: Option<String>,
) -> Option<(MeasurementFilter, Vec<String>)> {
    let none = MeasurementFilter::default();
    Some(match (named, group) {
        (_, Some(GroupInfo { summary, partitions, .. })) => {
            let mut topics = summary.topics.clone();
            let lag = |topic: &String| {
                partitions.iter().filter(|it| it.topic == *topic).filter_map(|it| it.lag).sum::<i64>()
            };
            topics.sort_by_cached_key(|topic| -lag(topic));
            (MeasurementFilter { group: Some(summary.group.clone()), ..none }, topics)
        }
        (Object::Group(name), None) => (MeasurementFilter { group: Some(name.clone()), ..none }, Vec::new()),
        (Object::Node(id), None) => (MeasurementFilter { node: Some(*id), ..none }, Vec::new()),
        _ => (MeasurementFilter { topic: topic.clone(), ..none }, vec![topic?]),
    })
}

/// The partition whose keys explain the group's lag, if there is one.
fn hot_partition(group: &GroupInfo) -> Option<(&str, i32)> {
    let is_hot = group.diagnoses.iter().any(|it| it.code == HOT_PARTITION);
    let oldest = group.partitions.iter().filter(|it| is_hot && it.first_unread_ms.is_some());
    oldest.min_by_key(|it| it.first_unread_ms).map(|it| (it.topic.as_str(), it.partition))
}

/// Adds the observations that need the clients or the groups of all nodes.
async fn add_client_observations(call: &Call<'_>, client: &AdminClient, group: &mut GroupInfo) {
    let query = [("name", group.summary.group.clone())];
    let list = tokio::time::timeout(GROUP_TIMEOUT, vitals::fetch_optional(call, client, &query)).await;
    let observations =
        list.into_iter().flatten().flat_map(|it| it.applications).flat_map(|it| it.observations);
    group.observations.extend(observations.filter(|it| it.code == CHANGING_GROUP_ID).take(1));
}

const TABLE: [Column; 4] = [text("TIME (UTC)", 0), prose("WHAT", 0), text("BY", 0), prose("REASON", 1)];

fn render_timeline(timeline: &TimelinePage, width: Option<u16>) -> String {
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
    render(&TABLE, timeline.moments.iter().map(row), width)
}

/// Returns the state of a consumer group, `None` if there is no such group, or the reason why that is unknown.
async fn group_state(client: &AdminClient, name: &str) -> Result<Option<GroupInfo>, String> {
    match tokio::time::timeout(GROUP_TIMEOUT, client.fetch(&DESCRIBE_GROUP, [name], &[])).await {
        Ok(Ok(group)) => Ok(Some(group)),
        Ok(Err(AdminError::Refused { problem, .. })) if problem.status == 404 => Ok(None),
        Ok(Err(error)) => Err(error.to_string()),
        Err(_) => Err("its coordinator does not respond".to_owned()),
    }
}

/// Returns the group's consumers that push metrics; `None` if there are none, or if the node cannot list them.
async fn busiest_consumers(client: &AdminClient, group: &str) -> Option<ConnectionList> {
    let query =
        [("group", group.to_owned()), ("sort", "busy".to_owned()), ("limit", MAX_CONSUMERS.to_string())];
    let listed =
        tokio::time::timeout(GROUP_TIMEOUT, client.fetch_current(&LIST_CONNECTIONS, [], &query)).await;
    listed.ok()?.ok().filter(|listed| listed.total > 0)
}

fn render_consumers(consumers: &ConnectionList, width: Option<u16>) -> String {
    let mut out = client_metrics::tables(&consumers.connections, width);
    if consumers.total > consumers.connections.len() as u64 {
        hanging(
            &mut out,
            "",
            &format!("These are the busiest of {}.", count(consumers.total, "consumer")),
            width,
        );
    }
    out + &missing(&consumers.missing_nodes, "the consumers that report to them are missing.", width)
}

fn render_group(group: &GroupInfo, has_schema_finding: bool, now_ms: i64, width: Option<u16>) -> String {
    let summary = &group.summary;
    let lag = summary.lag.map_or("unknown".to_owned(), |lag| count(lag.unsigned_abs(), "record"));
    let members = count(summary.members, "member");
    let mut sentences = vec![format!("Group {}: {}, {members}, lag {lag}.", summary.group, summary.state)];
    sentences.extend(lag_notes(group));
    let mut problems = match &group.share {
        Some(share) => {
            let (acquired, discarded) = (total(share, |p| p.acquired), total(share, |p| p.discarded));
            sentences
                .push(format!("It is a share group that holds {acquired} and has discarded {discarded}."));
            explain_share(group, share, now_ms)
        }
        None => explain_stuck(group, now_ms),
    };
    let problem =
        group.streams.as_ref().and_then(|streams| streams.problem.as_ref()).filter(|_| summary.members > 0);
    problems.extend(problem.map(|problem| format!("No task is assigned. {problem}")));
    let is_in_doubt = has_schema_finding || !group.diagnoses.is_empty() || !group.observations.is_empty();
    if problems.is_empty() && !is_in_doubt && summary.stuck_on.is_none() && summary.lag.is_some() {
        sentences.push("It is not stuck.".to_owned());
    }
    let mut out = String::new();
    for sentence in sentences.into_iter().chain(problems) {
        hanging(&mut out, "", &sentence, width);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::table::at_each_width;

    #[test]
    fn a_group_is_stuck_only_if_the_node_reports_it() {
        let mut group: GroupInfo = serde_json::from_value(serde_json::json!({
            "group": "billing", "state": "Stable", "coordinator": 1, "members": 1, "lag": "940",
            "stuck_on": "orders-1",
            "members_detail": [{ "member_id": "m", "client_id": "app\u{1b}[2J", "host": "10.0.0.7" }],
            "partitions": [
                { "topic": "orders", "partition": 0, "committed": "9", "lag": "900", "committed_since_ms": 0 },
                { "topic": "orders", "partition": 1, "committed": "5", "lag": "40", "committed_since_ms": 0,
                  "member_id": "m" },
            ]
        }))
        .unwrap();
        assert_eq!(
            render_group(&group, false, 75_000, None),
            "Group billing: Stable, 1 member, lag 940 records.\n\
             Stuck on orders-1: committed offset 5 has not advanced for 1 min 15 s (lag: 40 records).\n\
             The partition is assigned to app\\u001b[2J on 10.0.0.7.\n"
        );
        group.summary.stuck_on = None;
        assert!(render_group(&group, false, 75_000, None).ends_with("940 records.\nIt is not stuck.\n"));
    }

    #[test]
    fn what_follows_stands_beneath_what_explains_it() {
        let timeline: TimelinePage = serde_json::from_value(serde_json::json!({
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
