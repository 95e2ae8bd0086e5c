//! The measurements of a topic, group or node in the period of `--since`, and the principals that wrote to its topics.

use chronik_admin_types::v1::{
    MEASUREMENTS, MeasurementFilter, Measurements, Samples, TRAFFIC_USAGE, TrafficUsage, TrafficUsageFilter,
    UsageGrouping,
};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_tui::texts::{growth_start, spark};
use chronik_util::screen::line;
use chronik_util::units::{bytes, duration, grouped};
use serde::Serialize;

use crate::commands::traffic::usage;
use crate::support::period::Period;
use crate::support::table::{number, render, text, wrapped};
use crate::support::time;

const SPARK_COLUMNS: usize = 20;
/// The most topics of a group, and the most principals of each.
const MAX_TOPICS: usize = 3;
const MAX_PRINCIPALS: usize = 5;

#[derive(Serialize)]
pub(super) struct Measured {
    #[serde(flatten)]
    series: Measurements,
    /// When the lag began to grow towards its peak.
    #[serde(skip_serializing_if = "Option::is_none")]
    lag_grew_since_ms: Option<i64>,
    topics: Vec<TopicUsage>,
}

#[derive(Serialize)]
struct TopicUsage {
    topic: String,
    usage: TrafficUsage,
}

impl Measured {
    /// `topics` are those that the object is or reads.
    pub(super) async fn fetch(
        client: &AdminClient,
        object: MeasurementFilter,
        topics: &[String],
        period: Period,
    ) -> Result<Self, AdminError> {
        let Period { since_ms, until_ms } = period;
        let series = client
            .fetch_current(&MEASUREMENTS, [], &MeasurementFilter { since_ms, until_ms, ..object }.query())
            .await?;
        let lag_grew_since_ms = growth_start(&series, &series.lag);
        // Traffic after the peak has not caused the lag.
        let peak = series.lag.iter().enumerate().max_by_key(|(_, lag)| **lag).map(|(step, _)| step as i64);
        let peak_end_ms = peak.map(|step| series.since_ms + (step + 1) * series.step_ms);
        let until_ms = lag_grew_since_ms.and(peak_end_ms).or(until_ms);
        let mut measured = Self { series, lag_grew_since_ms, topics: Vec::new() };
        for topic in topics.iter().take(MAX_TOPICS) {
            let filter = TrafficUsageFilter {
                since_ms: lag_grew_since_ms.or(since_ms),
                until_ms,
                by: UsageGrouping::Principal,
                topic: Some(topic.clone()),
                limit: Some(MAX_PRINCIPALS),
                ..TrafficUsageFilter::default()
            };
            let usage = client.fetch_current(&TRAFFIC_USAGE, [], &filter.query()).await?;
            measured.topics.push(TopicUsage { topic: topic.clone(), usage });
        }
        Ok(measured)
    }

    pub(super) fn render(&self, width: Option<u16>) -> String {
        type Unit = fn(u64) -> String;
        let (it, rate): (_, Unit) = (&self.series, |value| format!("{}/s", bytes(value)));
        let all: [(&str, &Samples, Unit); 7] = [
            ("lag", &it.lag, grouped),
            ("in", &it.bytes_in_per_second, rate),
            ("out", &it.bytes_out_per_second, rate),
            ("size", &it.stored_bytes, bytes),
            ("CPU", &it.cpu_percent, |percent| format!("{percent} %")),
            ("disk free", &it.disk_free_bytes, bytes),
            ("produce p99", &it.produce_p99_us, |us| format!("{}.{} ms", us / 1000, us % 1000 / 100)),
        ];
        let Some(first) =
            all.iter().filter_map(|(_, values, _)| values.iter().position(Option::is_some)).min()
        else {
            return "No measurements are known for this period.\n\n".to_owned();
        };
        let at = |step: usize| time::moment(it.since_ms + step as i64 * it.step_ms);
        let row = |(name, values, unit): &(&str, &Samples, Unit)| {
            let known = || values.iter().enumerate().filter_map(|(step, value)| Some((step, (*value)?)));
            let (step, peak) = known().rev().max_by_key(|(_, value)| *value)?;
            let [start, end] = [known().next()?, known().next_back()?].map(|(_, value)| unit(value));
            Some(vec![
                (*name).to_owned(),
                spark(&values[first..], SPARK_COLUMNS),
                start,
                end,
                unit(peak),
                at(step),
            ])
        };
        let columns = [
            text("MEASURE", 0),
            text("COURSE", 2),
            number("FIRST", 1),
            number("LAST", 0),
            number("PEAK", 0),
            text("PEAK AT (UTC)", 0),
        ];
        let step = duration(it.step_ms.unsigned_abs() / 1000);
        let mut out = wrapped(&format!("Measured since {} UTC, in steps of {step}:", at(first)), width);
        out += &render(&columns, all.iter().filter_map(row), width);
        if let Some(since_ms) = self.lag_grew_since_ms {
            line(&mut out, format_args!("The lag began to grow at {} UTC.", time::moment(since_ms)));
        } else if it.lag.iter().flatten().any(|lag| *lag > 0) {
            let advice =
                "No single rise of the lag begins in this period. Select another with --since and --until.";
            out += &wrapped(advice, width);
        }
        for TopicUsage { topic, usage } in &self.topics {
            out.push('\n');
            out += &wrapped(&format!("Topic {topic}"), width);
            out += &usage::table(usage, width);
        }
        out + "\n"
    }
}
