//! Texts that the dashboard and the commands of `chronikctl` have in common.

use chronik_admin_types::v1::{
    Measurements, ObjectUsage, RecordSchema, RecordSchemaStatus, TopicSchemas, TrafficUsage, UsageList,
};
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

/// Returns a sentence for everything that a usage lacks.
pub fn usage_gaps(usage: &TrafficUsage) -> Vec<String> {
    let period_ms = usage.until_ms.abs_diff(usage.since_ms);
    let unrecorded = period_ms.saturating_sub(usage.recorded_ms) / 1000;
    let time = match () {
        () if usage.recorded_ms == 0 => {
            Some("No node has measurements of this period, so the usage is unknown.".to_owned())
        }
        () => (unrecorded >= 60)
            .then(|| format!("No node has measured during {} of this period.", duration(unrecorded))),
    };
    let nodes = (!usage.missing_nodes.is_empty()).then(|| {
        format!("Incomplete: some measurements of these nodes are missing: {}.", ids(&usage.missing_nodes))
    });
    time.into_iter().chain(nodes).collect()
}

/// Divides a series into equal parts, and returns the largest value of each.
pub fn resample(values: &[Option<u64>], parts: usize) -> Vec<Option<f64>> {
    let part = |index: usize| {
        let first = index * values.len() / parts;
        let end = ((index + 1) * values.len() / parts).max(first + 1).min(values.len());
        values[first..end].iter().flatten().max().map(|value| *value as f64)
    };
    (0..parts).map(part).collect()
}

/// Draws a series in at most so many characters. An unknown value leaves a gap.
pub fn spark(values: &[Option<u64>], columns: usize) -> String {
    crate::draw::meter::own_spark(&resample(values, columns.min(values.len())))
}

/// Returns when a series began the rise to its peak, if that rise lasted and far exceeds the values before.
pub fn growth_start(measurements: &Measurements, values: &[Option<u64>]) -> Option<i64> {
    const EARLIER_STEPS: usize = 30;
    // A whole incident can lie within one long step.
    let min_steps = if measurements.step_ms > 60_000 { 1 } else { 3 };
    let known: Vec<(usize, u64)> =
        values.iter().enumerate().filter_map(|(step, value)| Some((step, (*value)?))).collect();
    let (end, &(_, peak)) = known.iter().enumerate().max_by_key(|(_, (_, value))| *value)?;
    let mut start = known[..end].iter().rposition(|(_, value)| *value <= peak / 4)?;
    // The noise of a healthy lag is far below its later growth per step.
    let least_step = (peak - known[start].1) / (end - start) as u64 / 4;
    while start > 0 && known[start - 1].1 + least_step < known[start].1 {
        start -= 1;
    }
    let earlier = known[start.saturating_sub(EARLIER_STEPS)..=start].iter().map(|(_, value)| *value).max()?;
    let has_start = start > 0 || earlier == 0;
    (has_start && end - start >= min_steps && peak >= earlier.saturating_mul(4).saturating_add(10))
        .then(|| measurements.since_ms + (known[start].0 as i64 + 1) * measurements.step_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_lasting_rise_has_a_start() {
        let start = |values: &[u64]| {
            let values: Vec<_> = values.iter().copied().map(Some).collect();
            growth_start(&Measurements { step_ms: 1, ..Measurements::default() }, &values)
        };
        assert_eq!(start(&[3, 5, 2, 4, 100, 200, 190, 400, 500, 20]), Some(4));
        assert_eq!(start(&[0, 100, 200, 300, 0, 100, 200, 300]), None, "a sink that commits rarely");
        assert_eq!(start(&[2, 3, 900, 2]), None, "a burst");
        assert_eq!(start(&[100, 200, 300, 400, 500]), None, "it began earlier");
        let coarse = Measurements { step_ms: 300_000, ..Measurements::default() };
        assert_eq!(growth_start(&coarse, &[2, 3, 900, 2].map(Some)), Some(600_000));
        assert_eq!([start(&[]), start(&[0, 0, 0, 0, 0])], [None; 2]);
    }
}
