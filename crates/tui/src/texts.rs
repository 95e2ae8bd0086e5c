//! Texts that the dashboard and the commands of `chronikctl` have in common.

use chronik_admin_types::v1::{ObjectUsage, UsageList};
use chronik_common::admin::ids;
use chronik_util::units::{bytes, duration, seconds_between};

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
