//! `health`: whether the cluster is healthy and, if not, why, where, and what to do.

use std::pin::pin;

use chronik_admin_types::v1::{Finding, FindingCode, HealthReport, Severity, Verdict};
use chronik_common::admin::command::{CommandError, INTERRUPTED, Output, Report, TIMED_OUT, present};
use chronik_common::admin::{AdminClient, StreamEvent, WatchItem};
use chronik_common::process::streams::{READER_LEFT, reader_left};
use chronik_util::input::seconds;
use chronik_util::now_ms;
use chronik_util::retry::Backoff;
use chronik_util::screen::{hanging, line};
use chronik_util::units::{duration, grouped, seconds_between};
use clap::Args;
use tokio::time::Instant;

use crate::support::call::{Call, help_end};
use crate::support::table::word;
use crate::support::truncation;
use crate::support::waiting::{deadline_in, until};

/// The exit code for a cluster that is not healthy.
const UNHEALTHY: u8 = 10;
/// The exit code if no node serves, as for every other command.
const UNREACHABLE: u8 = 3;
/// At least one for each node, so that none is repeated.
const MAX_REMEMBERED_ERRORS: usize = 256;

/// The arguments of `health`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "health", "health --follow", "health --wait --timeout 300",
]))]
pub struct HealthArgs {
    /// Stay connected, and report every change in health
    #[arg(short, long, alias = "watch")]
    pub follow: bool,

    /// Wait until the cluster has formed and is healthy; implies --follow
    #[arg(long)]
    pub wait: bool,

    /// Stop watching after this long, such as 90 (seconds) or 5m
    #[arg(long, value_name = "SECONDS", value_parser = seconds)]
    pub timeout: Option<u64>,
}

impl HealthArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let deadline = self.timeout.map(deadline_in);
        let client = match call.client() {
            // A node stores the first key once its cluster has formed.
            Err(CommandError::NoKey(_))
                if self.wait
                    && let Some(file) = call.common.pending_key_file(call.session.environment) =>
            {
                call.note(&format!("Waiting for the node to store the first API key in {}.", file.display()));
                tokio::select! {
                    () = Backoff::POLL.until(|| file.try_exists().unwrap_or(true)) => call.client()?,
                    () = until(deadline) => return Ok(Report::empty(TIMED_OUT)),
                    () = call.session.console.interrupted() => return Ok(Report::empty(INTERRUPTED)),
                }
            }
            client => client?,
        };
        if self.follow || self.wait {
            return self.watch(&client, call, deadline).await;
        }
        report(&client.health_report().await?, call)
    }

    /// Reports each new state on standard error until it is time to stop. While no node responds, this waits
    /// for one that does.
    async fn watch(
        &self,
        client: &AdminClient,
        call: &Call<'_>,
        deadline: Option<Instant>,
    ) -> Result<Report, CommandError> {
        let console = call.session.console;
        let mut interrupted = console.interrupted();
        let mut closed = pin!(reader_left());
        let mut stream = client.watch();
        let mut last_reported = None;
        // The first error of an outage is reported, and then each new diagnosis of a starting node.
        let mut errors = Vec::new();
        loop {
            let item = tokio::select! {
                item = stream.next() => item,
                () = until(deadline) => return Ok(Report::empty(TIMED_OUT)),
                () = &mut interrupted => return Ok(Report::empty(INTERRUPTED)),
                // With `--wait`, 0 would mean that the cluster is healthy.
                () = &mut closed => return Ok(Report::empty(if self.wait { READER_LEFT } else { 0 })),
            };
            let health = match item {
                Some(StreamEvent::Item(WatchItem::Snapshot(snapshot))) => Some(snapshot.health),
                Some(StreamEvent::Item(WatchItem::Delta(delta))) => delta.health,
                Some(StreamEvent::Connected { .. } | StreamEvent::Item(WatchItem::Past(_))) => None,
                Some(StreamEvent::Lost { error, .. }) if error.is_passing() => {
                    if errors.is_empty() || (error.is_starting() && !errors.contains(&error)) {
                        let cause = if self.wait { error.cause() } else { error.to_string() };
                        console.note(&format!("No update: {cause}"));
                        errors.insert(0, error);
                        errors.truncate(MAX_REMEMBERED_ERRORS);
                    }
                    continue;
                }
                Some(StreamEvent::Lost { error, .. }) => return Err(error.into()),
                None => return Err(CommandError::Usage("there is no node to connect to".into())),
            };
            errors.clear();
            let Some(health) = health.filter(|health| last_reported.as_ref() != Some(health)) else {
                continue;
            };
            if self.wait && exit_code(&health) == 0 {
                return report(&health, call);
            }
            console.note(update(&health, call)?.trim_end());
            last_reported = Some(health);
        }
    }
}

fn report(health: &HealthReport, call: &Call<'_>) -> Result<Report, CommandError> {
    let next = |words: &str| call.command(words);
    let report =
        call.report("Health", health, |width| render(health, now_ms(), next, width), || objects(health))?;
    let (named, total) =
        health.findings.iter().fold((0, 0), |sum, it| (sum.0 + it.objects.len(), sum.1 + it.count));
    // The exit code is the verdict, however many objects are named.
    truncation::check_names(call, named, total);
    Ok(report.with_exit_code(exit_code(health)))
}

fn update(health: &HealthReport, call: &Call<'_>) -> Result<String, CommandError> {
    let next = |words: &str| call.command(words);
    // The reader is already running that command.
    let mut shown = health.clone();
    for finding in &mut shown.findings {
        finding.next.take_if(|words| words == "health");
    }
    let output = if call.common.output == Output::Name { Output::Table } else { call.common.output };
    Ok(present(output, "Health", health, |width| render(&shown, now_ms(), next, width), Vec::new)?.text)
}

fn exit_code(health: &HealthReport) -> u8 {
    match health.verdict {
        Verdict::Healthy => 0,
        _ if health.findings.iter().any(|finding| finding.code == FindingCode::NodeNotServing) => UNREACHABLE,
        _ => UNHEALTHY,
    }
}

/// Returns everything that is affected, each object once.
fn objects(health: &HealthReport) -> Vec<String> {
    let mut objects: Vec<_> = health.findings.iter().flat_map(Finding::object_texts).collect();
    objects.sort();
    objects.dedup();
    objects
}

/// Renders the report. `next` turns the words of a command into a complete command line.
fn render(health: &HealthReport, now_ms: i64, next: impl Fn(&str) -> String, width: Option<u16>) -> String {
    let scrubbed = health.scrubbed.map(|all| format!("Scrubbed: {}.\n", all.in_words(now_ms)));
    format!("The cluster {}, as node {} sees it.\n", verdict(health, now_ms), health.node_id)
        + &scrubbed.unwrap_or_default()
        + &render_findings(&health.findings, next, width)
}

/// Returns the verdict, with the time for which it has held if that is known.
fn verdict(health: &HealthReport, now_ms: i64) -> String {
    let verdict = word(health.verdict);
    match health.since_ms {
        Some(since) if health.verdict != Verdict::Healthy => {
            format!("has been {verdict} for {}", duration(seconds_between(since, now_ms)))
        }
        _ => format!("is {verdict}"),
    }
}

/// Shortens a list of objects: consecutive partitions become `orders-3 to orders-11`.
fn folded(objects: &[String]) -> Vec<String> {
    let follows = |a: &String, b: &String| match (topic_partition(a), topic_partition(b)) {
        (Some((topic, number)), Some(next)) => next == (topic, number + 1),
        _ => false,
    };
    let describe = |run: &[String]| match run {
        [first, _, .., last] => vec![format!("{first} to {last}")],
        few => few.to_vec(),
    };
    objects.chunk_by(follows).flat_map(describe).collect()
}

fn topic_partition(object: &str) -> Option<(&str, u64)> {
    let (topic, number) = object.rsplit_once('-')?;
    Some((topic, number.parse::<u32>().ok()?.into()))
}

pub(crate) fn render_findings(
    findings: &[Finding],
    next: impl Fn(&str) -> String,
    width: Option<u16>,
) -> String {
    let mut out = String::new();
    for finding in findings {
        let severity = match finding.severity {
            Severity::Info if finding.code.is_about_tolerance() => "AT RISK",
            Severity::Info => "info",
            Severity::Warning => "WARNING",
            Severity::Critical => "CRITICAL",
        };
        out.push('\n');
        let message = format!("{}: {}", finding.code, finding.message);
        hanging(&mut out, &format!("{severity}  "), &message, width);
        if !finding.objects.is_empty() {
            let shown = u64::try_from(finding.objects.len()).unwrap_or(u64::MAX);
            let more = match finding.count.checked_sub(shown) {
                None | Some(0) => String::new(),
                Some(more) => format!(" and {} more", grouped(more)),
            };
            hanging(
                &mut out,
                "  affected: ",
                &format!("{}{more}", folded(&finding.object_texts()).join(", ")),
                width,
            );
        }
        if let Some(words) = &finding.next {
            line(&mut out, format_args!("  next: {}", next(words)));
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::table::at_each_width;
    use chronik_admin_types::v1::{Affected, Scrubbed};

    #[test]
    fn findings_name_the_reason_the_objects_and_the_next_command() {
        let finding = Finding {
            code: "leaderless_partitions".into(),
            severity: Severity::Critical,
            message: "1,204 partitions without a leader: nothing is served there until a majority is up"
                .into(),
            objects: ["logs-9", "orders-3", "orders-4", "orders-5", "orders-7"].map(Affected::other).into(),
            count: 1204,
            since_ms: None,
            next: Some("partition list --state leaderless".into()),
        };
        let drained = Finding {
            code: "node_drained".into(),
            severity: Severity::Info,
            message: "node 2 is drained".into(),
            objects: vec![Affected::node(2)],
            count: 1,
            since_ms: None,
            next: None,
        };
        let health = HealthReport {
            verdict: Verdict::Critical,
            since_ms: Some(60_000),
            node_id: 1,
            findings: vec![finding, drained],
            scrubbed: Some(Scrubbed { partitions: 1210, scrubbed: 1200, since_ms: Some(20_000) }),
        };
        let next = |words: &str| format!("chronikctl {words} --admin http://host1.example.com:10001");
        insta::assert_snapshot!("health", at_each_width(|width| render(&health, 200_000, next, width)));
        assert_eq!(objects(&health), ["logs-9", "node 2", "orders-3", "orders-4", "orders-5", "orders-7"]);
        assert_eq!(exit_code(&health), 10);
    }
}
