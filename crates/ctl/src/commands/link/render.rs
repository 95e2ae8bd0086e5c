//! The pages of `link list` and `link describe`, and what a change prints.

use chronik_admin_types::v1::{LinkAnswer, LinkInfo, LinkView, Links, NotCopied};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::screen::{hanging, line};
use chronik_util::units::{bytes, count, duration, grouped};

use crate::support::call::Call;
use crate::support::table::{facts, known, missing, number, prose, quantity, render, text, word};

/// The most problems, and the most things that are not copied, on a page. JSON has all.
const MAX_SHOWN: usize = 50;
const UNKNOWN_LAG: &str = "the lag of their partitions is unknown";

fn state(link: &LinkView) -> String {
    if link.paused { "paused" } else { "running" }.to_owned()
}

fn time_lag(ms: Option<i64>) -> String {
    known(ms, |ms| duration(ms.unsigned_abs() / 1000))
}

fn lag(records: Option<i64>) -> String {
    known(records, |records| records.to_string())
}

pub(super) fn list(links: &Links, width: Option<u16>) -> String {
    let columns = [
        text("LINK", 0),
        text("STATE", 0),
        quantity("TOPICS", 0),
        quantity("PROMOTED", 2),
        quantity("LAG", 0),
        number("TIME LAG", 0),
        quantity("PROBLEMS", 0),
        prose("SOURCE", 1),
    ];
    let row = |link: &LinkView| {
        let [topics, promoted, problems] =
            [link.topics, link.promoted_topics, link.problems].map(|it| it.to_string());
        let (name, source) = (link.name.clone(), link.bootstrap.join(", "));
        vec![
            name,
            state(link),
            topics,
            promoted,
            lag(link.lag_records),
            time_lag(link.lag_ms),
            problems,
            source,
        ]
    };
    let rows: Vec<_> = links.links.iter().map(row).collect();
    let mut out =
        if rows.is_empty() { "There are no links.\n".to_owned() } else { render(&columns, rows, width) };
    if !links.unlinked_topics.is_empty() {
        hanging(&mut out, "Read-only topics of deleted links: ", &links.unlinked_topics.join(", "), width);
    }
    out + &missing(&links.missing_nodes, UNKNOWN_LAG, width)
}

pub(super) fn description(link: &LinkInfo, width: Option<u16>) -> String {
    let mut out = detail(link, width);
    let mapped: Vec<_> = link.principals.iter().map(|(from, to)| format!("{from} becomes {to}")).collect();
    section(&mut out, "Principals", &mapped, width);
    out
}

fn detail(detail: &LinkInfo, width: Option<u16>) -> String {
    let link = &detail.link;
    let patterns =
        |patterns: &[String]| if patterns.is_empty() { "none".to_owned() } else { patterns.join(", ") };
    let records = known(link.lag_records, |records| count(records.unsigned_abs(), "record"));
    let groups =
        if detail.unknown_groups { "unknown how many are".to_owned() } else { grouped(detail.groups) };
    let mut out = facts(&[
        ("Link", format!("{} ({})", link.name, state(link))),
        ("Source", format!("{} ({})", link.bootstrap.join(", "), link.security_protocol)),
        ("Source cluster", known(link.source_cluster_id.as_ref(), Clone::clone)),
        ("Topics", patterns(&link.topic_patterns)),
        ("Excluded", patterns(&link.exclude_patterns)),
        ("Groups", format!("{} ({groups} copied)", patterns(&link.group_patterns))),
        ("Rate limit", link.rate.map_or_else(|| "none".to_owned(), |rate| format!("{}/s", bytes(rate)))),
        ("Lag", format!("{records}, {}", time_lag(link.lag_ms))),
    ]);
    if !detail.topics.is_empty() {
        let columns = [
            text("TOPIC", 0),
            text("STATE", 0),
            quantity("PARTITIONS", 1),
            quantity("LAG", 0),
            number("TIME LAG", 0),
        ];
        let rows = detail.topics.iter().map(|topic| {
            let partitions = topic.partitions.len().to_string();
            vec![
                topic.topic.clone(),
                word(topic.state),
                partitions,
                lag(topic.lag_records),
                time_lag(topic.lag_ms),
            ]
        });
        out.push('\n');
        out.push_str(&render(&columns, rows, width));
    }
    let of_partitions = detail.topics.iter().flat_map(|topic| {
        topic
            .partitions
            .iter()
            .filter_map(|it| Some(format!("{}-{}: {}", topic.topic, it.partition, it.problem.as_ref()?)))
    });
    section(
        &mut out,
        "Problems",
        &detail.errors.iter().cloned().chain(of_partitions).collect::<Vec<_>>(),
        width,
    );
    not_copied(&mut out, &detail.not_copied, width);
    out + &missing(&detail.missing_nodes, UNKNOWN_LAG, width)
}

pub(super) fn changed(changed: &LinkAnswer, done: &str, rest: &str, width: Option<u16>) -> String {
    let (mut out, is) = (String::new(), if changed.dry_run { "would be" } else { "is" });
    line(&mut out, format_args!("Link {} {is} {done}.", changed.link.name));
    out.push_str(rest);
    not_copied(&mut out, &changed.not_copied, width);
    if changed.dry_run {
        line(&mut out, format_args!("Nothing was changed: this was a dry run."));
    }
    out
}

fn not_copied(out: &mut String, list: &[NotCopied], width: Option<u16>) {
    let entries: Vec<_> = list.iter().map(|entry| format!("{}: {}", entry.object, entry.reason)).collect();
    section(out, "Not copied", &entries, width);
}

pub(super) fn section(out: &mut String, title: &str, entries: &[String], width: Option<u16>) {
    if !entries.is_empty() {
        out.push('\n');
        line(out, format_args!("{title}:"));
    }
    for entry in entries.iter().take(MAX_SHOWN) {
        hanging(out, "  ", entry, width);
    }
    if entries.len() > MAX_SHOWN {
        line(out, format_args!("  and {} more; -o json lists them", entries.len() - MAX_SHOWN));
    }
}

/// Reports a change. `done` is its past participle, and `rest` follows the first line.
pub(super) fn report(
    call: &Call<'_>,
    link: &LinkAnswer,
    done: &str,
    rest: &str,
) -> Result<Report, CommandError> {
    let text = |width| changed(link, done, rest, width);
    call.report("LinkAnswer", link, text, || link.topics.clone())
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::{LinkedPartition, LinkedTopicState, LinkedTopicView};

    use super::*;

    #[test]
    fn a_link_is_shown_with_its_lag_its_problems_and_what_is_not_copied() {
        let link = LinkView {
            name: "old".into(),
            bootstrap: vec!["old-kafka:9093".into()],
            security_protocol: "SASL_SSL".into(),
            topic_patterns: vec!["*".into()],
            group_patterns: vec!["*".into()],
            rate: Some(50 << 20),
            topics: 1,
            lag_records: Some(12_000),
            lag_ms: Some(3_400),
            problems: 1,
            ..LinkView::default()
        };
        let problem = Some("the source was truncated, and differs before offset 7".into());
        let topic = LinkedTopicView {
            topic: "orders".into(),
            state: LinkedTopicState::Stopped,
            lag_records: link.lag_records,
            lag_ms: link.lag_ms,
            partitions: vec![LinkedPartition { problem, ..LinkedPartition::default() }],
        };
        let not_copied =
            vec![NotCopied { object: "user \u{1b}[2Jalice".into(), reason: "create it here".into() }];
        let links = Links {
            links: vec![link.clone()],
            unlinked_topics: vec!["sales".into()],
            missing_nodes: vec![3],
        };
        let one = LinkInfo { link, topics: vec![topic], not_copied, ..LinkInfo::default() };
        let text = format!("{}\n{}", list(&links, Some(100)), detail(&one, Some(100)));
        assert!(!text.contains('\u{1b}'));
        insta::assert_snapshot!("link", text);
    }
}
