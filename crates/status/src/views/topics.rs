//! Views of topics: sums over their partitions, and their settings.

use chronik_admin_types::v1::{PartitionState, PartitionView, TopicConfigEntry, TopicView};

use crate::ClusterSnapshot;
use chronik_metadata::{ConfigEntry, Topic, TopicDefaults, describe};

/// Returns all topics, by name. `partitions` must be the views of all partitions, by topic and number.
pub fn topics(snapshot: &ClusterSnapshot, partitions: &[PartitionView]) -> Vec<TopicView> {
    partitions
        .chunk_by(|a, b| a.topic == b.topic)
        .filter_map(|of_one| Some(topic(snapshot, snapshot.image.topic(&of_one.first()?.topic)?, of_one)))
        .collect()
}

fn topic(snapshot: &ClusterSnapshot, topic: &Topic, partitions: &[PartitionView]) -> TopicView {
    let sick = |p: &&PartitionView| !matches!(p.state, PartitionState::Healthy | PartitionState::Moving);
    let records = |p: &PartitionView| Some(p.high_watermark? - p.log_start_offset?);
    let reports = topic.partitions.iter().filter_map(|p| Some(snapshot.led_group(p.group)?.group));
    let mut with_records = reports.filter(|report| report.high_watermark > report.log_start);
    TopicView {
        topic: topic.name.clone(),
        topic_id: topic.id.to_string(),
        internal: topic.internal,
        partitions: partitions.len() as u64,
        replication_factor: partitions.first().map_or(0, |p| p.replicas.len() as u64),
        state: partitions.iter().map(|p| p.state).max().unwrap_or(PartitionState::Healthy),
        unhealthy_partitions: partitions.iter().filter(sick).count() as u64,
        records: partitions.iter().filter_map(records).sum(),
        is_upper_bound: with_records.any(|it| it.has_unused_offsets || it.uncompacted_bytes.is_some()),
        bytes: partitions.iter().filter_map(|p| p.bytes).sum(),
        records_per_second: total(partitions.iter().filter_map(|p| p.records_per_second)),
        bytes_per_second: total(partitions.iter().filter_map(|p| p.bytes_per_second)),
        unknown_partitions: partitions.iter().filter(|p| records(p).is_none()).map(|p| p.partition).collect(),
    }
}

/// Returns the settings that matter for a topic, and its overrides, by name.
pub fn topic_config(topic: &Topic, defaults: &TopicDefaults) -> Vec<TopicConfigEntry> {
    let entry = |entry: ConfigEntry| TopicConfigEntry {
        origin: if entry.is_default() { "default" } else { "topic" }.to_owned(),
        name: entry.name.to_owned(),
        value: entry.value,
    };
    let is_shown = |entry: &ConfigEntry| entry.has_effect || !entry.is_default();
    describe(topic, defaults).into_iter().filter(is_shown).map(entry).collect()
}

/// Returns the sum of the rates. Without any it is 0, where `Iterator::sum` returns -0.
fn total(rates: impl Iterator<Item = f64>) -> f64 {
    rates.fold(0.0, |sum, rate| sum + rate)
}
