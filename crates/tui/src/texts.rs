//! Texts that the dashboard and the commands of `chronikctl` have in common.

use chronik_admin_types::v1::{ObjectUsage, RecordSchema, RecordSchemaStatus, TopicSchemas, UsageList};
use chronik_common::admin::ids;
use chronik_util::units::{bytes, count, duration, seconds_between};

/// Names the schema of keys or values: `orders-value v2`, `unknown id 7`, `no id`.
pub fn record_schema(schema: &RecordSchema) -> String {
    match (schema.status, schema.subject.as_ref().zip(schema.version), &schema.id) {
        (RecordSchemaStatus::SoftDeleted, Some((subject, version)), _) => {
            format!("{subject} v{version} (deleted)")
        }
        (_, Some((subject, version)), _) => format!("{subject} v{version}"),
        (RecordSchemaStatus::NoId, ..) => "no id".to_owned(),
        (.., Some(id)) => format!("unknown id {id}"),
        (.., None) => "unknown id".to_owned(),
    }
}

/// Says what a report of a topic's schemas lacks, if anything.
pub fn missing_schemas(report: &TopicSchemas) -> Option<String> {
    let (records, partitions) = (report.unscanned_records, &report.unknown_partitions);
    let parts = [
        (records > 0).then(|| format!("{} not scanned yet", count(records, "record"))),
        (!partitions.is_empty())
            .then(|| format!("{} not readable", count(partitions.len() as u64, "partition"))),
        (!report.missing_nodes.is_empty())
            .then(|| format!("no groups from node {}", ids(&report.missing_nodes))),
    ];
    let parts: Vec<_> = parts.into_iter().flatten().collect();
    (!parts.is_empty()).then(|| format!("Incomplete: {}.", parts.join("; ")))
}

/// Renders the limit of a quota with its unit: `10.0 MiB/s`, `200 %`, `0.5/s`.
pub fn quota_limit(name: &str, limit: f64) -> String {
    match name {
        "request_percentage" => format!("{limit} %"),
        name if name.ends_with("_byte_rate") => format!("{}/s", bytes(limit.round() as u64)),
        _ => format!("{limit}/s"),
    }
}

/// Renders a last use, given the time from which the records are complete. `≤` marks one that a later, unrecorded
/// use may have followed.
pub fn last_use(last_ms: Option<i64>, since_ms: Option<i64>, now_ms: i64) -> String {
    match (last_ms, since_ms) {
        (Some(last), Some(since)) if last >= since => format!("{} ago", age(last, now_ms)),
        (Some(last), _) => format!("≤{} ago", age(last, now_ms)),
        (None, Some(since)) => format!("none in {}", age(since, now_ms)),
        (None, None) => "unknown".to_owned(),
    }
}

/// Explains why uses of these objects may be missing, unless their records are complete.
pub fn missing_uses(report: &UsageList, objects: &[&ObjectUsage]) -> Option<String> {
    let idle_since = |usage: &&ObjectUsage| usage.recorded_since_ms.max(usage.last_use_ms);
    let cause = if !report.missing_nodes.is_empty() {
        format!("these nodes are down or have an older version: {}", ids(&report.missing_nodes))
    } else if objects.iter().any(|usage| usage.recorded_since_ms.is_none()) {
        "the records are complete only from feature level 18".to_owned()
    } else {
        let restart_ms =
            report.unclean_restart_ms.filter(|at| objects.iter().any(|it| idle_since(it) < Some(*at)))?;
        format!(
            "a node stopped without saving its last ones, and restarted {} ago",
            age(restart_ms, report.now_ms)
        )
    };
    Some(format!("Uses may be missing, because {cause}."))
}

/// Renders the age of a moment for a table.
pub fn age(at_ms: i64, now_ms: i64) -> String {
    largest_unit(&duration(seconds_between(at_ms, now_ms)))
}

/// Shortens an age for a table, where the largest unit is enough: `5 min`.
pub fn largest_unit(age: &str) -> String {
    age.split(' ').take(2).collect::<Vec<_>>().join(" ")
}
