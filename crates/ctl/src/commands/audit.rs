//! `audit`: shows change requests with their callers and results, and denied requests of Kafka clients.

use chronik_admin_types::v1::{AuditEntry, AuditPage, AuditRecord, LIST_AUDIT};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::units::count;
use clap::Args;

use crate::support::call::{Call, help_end};
use crate::support::period::PeriodArgs;
use crate::support::table::{Column, known, missing, number, prose, render, text};
use crate::support::{time, truncation};

/// The arguments of `audit`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["audit --since 24h", "audit --since 02:50 --until 03:10", "audit --object \"topic orders\" -o wide"]))]
pub struct AuditArgs {
    /// The period.
    #[command(flatten)]
    pub period: PeriodArgs,

    /// Only about this object, such as "topic orders"
    #[arg(long)]
    pub object: Option<String>,

    /// Show at most this many of the newest entries
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub limit: u32,
}

impl AuditArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let period = self.period.resolve()?;
        let client = call.client()?;
        let mut query = vec![("limit", self.limit.to_string())];
        query.extend(period.query());
        query.extend(self.object.map(|object| ("object", object)));
        let log = client.fetch(&LIST_AUDIT, [], &query).await?;
        call.warn_if_stale(&client);
        if log.unavailable {
            call.note(truncation::HISTORY_UNAVAILABLE);
        }
        let names =
            || log.entries.iter().map(|it| format!("{} {}", it.entry.action, it.entry.object)).collect();
        let table = |width| match &*log.entries {
            [] if log.missing_nodes.is_empty() => {
                call.next("No matching changes. To see recent events", "events")
            }
            _ => table(&log, width),
        };
        let report = call.report("AuditLog", &log, table, names)?;
        let note = truncation::older_entries(log.truncation, period, log.entries.len(), Some(self.limit));
        Ok(truncation::with_note(report, note, call))
    }
}

const TABLE: [Column; 9] = [
    text("ID", 0),
    text("TIME (UTC)", 0),
    text("BY", 0),
    text("FROM", 3),
    prose("ACTION", 0),
    prose("OBJECT", 0),
    prose("REASON", 1),
    number("OPERATION", 4),
    number("NODE", 5),
];

fn table(log: &AuditPage, width: Option<u16>) -> String {
    let rows = log.entries.iter().map(|AuditRecord { entry, .. }| {
        vec![
            known(Some(&entry.id).filter(|id| !id.is_empty()), Clone::clone),
            time::moment(entry.at_ms),
            entry.by().unwrap_or_default().to_owned(),
            entry.host.clone(),
            action(entry),
            changed(entry),
            entry.reason.clone(),
            known(entry.operation_id, |id| id.to_string()),
            entry.node_id.to_string(),
        ]
    });
    let without = "the cluster's history is unavailable, so the requests that they received are missing";
    render(&TABLE, rows, width) + &missing(&log.missing_nodes, without, width)
}

/// Returns the action, with its outcome if the change was not made.
fn action(entry: &AuditEntry) -> String {
    let mut but = Vec::new();
    if entry.dry_run {
        but.push("dry run".to_owned());
    }
    if entry.result != "ok" {
        but.push(entry.result.clone());
    }
    but.extend(entry.times.map(|times| count(times, "time")));
    if but.is_empty() { entry.action.clone() } else { format!("{} ({})", entry.action, but.join(", ")) }
}

/// Returns the object, with the values that have changed.
fn changed(entry: &AuditEntry) -> String {
    let values = entry.values_text();
    if values.is_empty() { entry.object.to_string() } else { format!("{}: {values}", entry.object) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::table::at_each_width;

    #[test]
    fn an_entry_shows_who_did_what_and_why() {
        let log: AuditPage = serde_json::from_value(serde_json::json!({
            "entries": [
                { "at_ms": 1_000, "node_id": 1, "key_id": "k7", "action": "topic.delete", "object": "topic orders",
                  "dry_run": true, "reason": "test is over", "result": "ok" },
                { "id": "1-5f3a9c20-17", "at_ms": 700, "node_id": 1, "key_id": "k7", "key_name": "ops", "host": "10.0.0.7", "action": "topic.alter",
                  "object": "topic orders", "result": "ok", "values": [
                      { "name": "partitions", "old": "12", "new": "24" }, { "name": "retention.ms", "old": "604800000 (default)", "new": "3600000" }
                  ] },
                { "at_ms": 500, "node_id": 2, "key_id": "", "principal": "User:alice", "host": "10.0.0.1", "action": "read",
                  "object": "topic payroll", "result": "denied", "times": 37 },
                { "at_ms": 0, "node_id": 1, "key_id": "bootstrap", "action": "node.remove", "object": "node 4",
                  "result": "ok", "operation_id": "9" }
            ],
            "missing_nodes": [3]
        }))
        .unwrap();
        insta::assert_snapshot!("audit", at_each_width(|width| table(&log, width)));
    }
}
