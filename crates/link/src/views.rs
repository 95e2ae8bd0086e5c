//! Describes a link from the metadata and the reports of the nodes.
//!
//! Must never: invent a lag, or show credentials.

use std::collections::BTreeMap;

use chronik_admin_types::units::count;
use chronik_admin_types::v1::{LinkInfo, LinkView, LinkedPartition, LinkedTopicState, LinkedTopicView};
use chronik_metadata::link::{Link, LinkedTopic};
use chronik_metadata::{GroupId, MetadataImage, Topic};
use serde::{Deserialize, Serialize};

use crate::omission::Omission;
use crate::progress::PartitionReport;

/// The problem of each partition of an [exposed](LinkedTopic::is_exposed) topic.
pub const EXPOSED: &str = "copying has stopped, because the topic is protected at the source but open here";

/// The reports of the leaders.
pub type Reports = BTreeMap<GroupId, PartitionReport>;

/// The outcome of the last round in which the metadata leader copied what is not records.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Round {
    /// What went wrong.
    pub errors: Vec<String>,
    /// What is left out.
    pub not_copied: Vec<Omission>,
    /// How many groups got their offsets.
    pub groups: u64,
    /// The promoted partitions that have grown at the source: topic, partition, and the source's high watermark.
    pub written: Vec<(String, i32, i64)>,
}

/// Says that a promoted partition, which was copied up to `end`, has grown at the source.
pub fn written_text(end: i64, source_end: i64) -> String {
    format!(
        "the source has {} from offset {end} on that this cluster lacks",
        count(source_end.abs_diff(end), "record")
    )
}

/// Describes a link. There is no `round` unless a metadata leader has completed and reported one.
pub fn detail(image: &MetadataImage, link: &Link, reports: &Reports, round: Option<Round>) -> LinkInfo {
    let has_counted = |round: &Round| round.groups > 0 || (round.errors.is_empty() && !link.is_paused);
    let unknown_groups = !link.options.groups.is_empty() && !round.as_ref().is_some_and(has_counted);
    let round = round.unwrap_or_default();
    let copied = image.copied_by(link.id).map(|(topic, linked)| copied_topic(topic, linked, reports));
    let mut topics: Vec<_> = copied.collect();
    let (lag_records, lag_ms) = lags(topics.iter().map(|topic| (topic.lag_records, topic.lag_ms)));
    let copied = topics.len() as u64;
    let written: BTreeMap<_, _> = round.written.iter().map(|(topic, at, end)| ((topic, *at), *end)).collect();
    for (name, promoted) in &link.promoted {
        let partition = |(partition, end): (i32, &i64)| {
            let source_end_offset = written.get(&(name, partition)).copied();
            let problem = source_end_offset.map(|source_end| written_text(*end, source_end));
            LinkedPartition { partition, end_offset: Some(*end), source_end_offset, lag_ms: None, problem }
        };
        let is_writable = image.linked(&promoted.id).is_none();
        topics.push(LinkedTopicView {
            topic: name.clone(),
            state: if is_writable { LinkedTopicState::Promoted } else { LinkedTopicState::Promoting },
            partitions: (0..).zip(&promoted.ends).map(partition).collect(),
            ..LinkedTopicView::default()
        });
    }
    topics.sort_by(|one, other| one.topic.cmp(&other.topic));
    let problems =
        topics.iter().flat_map(|topic| &topic.partitions).filter(|it| it.problem.is_some()).count();
    let has_sasl =
        link.connection.credentials.as_ref().map_or(link.connection.login.is_some(), |it| it.has_sasl);
    let security_protocol = match (has_sasl, link.connection.tls) {
        (false, false) => "PLAINTEXT",
        (false, true) => "SSL",
        (true, false) => "SASL_PLAINTEXT",
        (true, true) => "SASL_SSL",
    };
    let view = LinkView {
        name: link.name.clone(),
        bootstrap: link.connection.bootstrap.iter().map(ToString::to_string).collect(),
        security_protocol: security_protocol.to_owned(),
        source_cluster_id: link.cluster.clone(),
        paused: link.is_paused,
        topic_patterns: link.options.topics.clone(),
        exclude_patterns: link.options.exclude.clone(),
        group_patterns: link.options.groups.clone(),
        rate: link.options.rate,
        topics: copied,
        promoted_topics: link.promoted.len() as u64,
        lag_records,
        lag_ms,
        problems: (problems + round.errors.len()) as u64,
    };
    let Round { errors, not_copied, groups, .. } = round;
    let not_copied = not_copied.into_iter().map(Into::into).collect();
    LinkInfo {
        link: view,
        topics,
        groups,
        unknown_groups,
        errors,
        not_copied,
        missing_nodes: Vec::new(),
        ..LinkInfo::default()
    }
}

fn copied_topic(topic: &Topic, linked: &LinkedTopic, reports: &Reports) -> LinkedTopicView {
    let reported = || topic.partitions.iter().map(|partition| reports.get(&partition.group));
    let partition = |(partition, report): (i32, Option<&PartitionReport>)| {
        let error = report.and_then(|report| report.error.as_ref()).filter(|_| !linked.is_stopped(partition));
        let faults = linked.faults_of(partition).map(ToString::to_string);
        let exposure = linked.is_exposed.then(|| EXPOSED.to_owned());
        let problems: Vec<_> = faults.chain(exposure).chain(error.map(|(error, _)| error.clone())).collect();
        LinkedPartition {
            partition,
            end_offset: report.map(|report| report.end),
            source_end_offset: report.and_then(|report| report.source_end),
            lag_ms: report.and_then(|report| report.lag_ms),
            problem: (!problems.is_empty()).then(|| problems.join("; ")),
        }
    };
    let (lag_records, lag_ms) =
        lags(reported().map(|it| it.map_or((None, None), |it| (it.lag_records(), it.lag_ms))));
    let is_stopped = linked.is_exposed || linked.faults.iter().any(|fault| fault.kind.stops());
    LinkedTopicView {
        topic: topic.name.clone(),
        state: if is_stopped { LinkedTopicState::Stopped } else { LinkedTopicState::Copying },
        lag_records,
        lag_ms,
        partitions: (0..).zip(reported()).map(partition).collect(),
    }
}

/// The sum of the lags in records, and the greatest time lag. Each is `None` if one of its parts is.
pub fn lags(parts: impl Iterator<Item = (Option<i64>, Option<i64>)>) -> (Option<i64>, Option<i64>) {
    parts.fold((Some(0), Some(0)), |(records, ms), (more_records, more_ms)| {
        (
            records.zip(more_records).map(|(sum, more)| sum.saturating_add(more)),
            ms.zip(more_ms).map(|(greatest, other)| greatest.max(other)),
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::{LINK, image};

    #[test]
    fn the_lag_of_a_link_is_unknown_while_that_of_a_partition_is() {
        let image = image(&["a", "b"], &["own"]);
        let report = |group, lag_ms| {
            (
                group,
                PartitionReport { end: 3, source_end: Some(10), lag_ms: Some(lag_ms), ..Default::default() },
            )
        };
        let lag = |reports: Reports| {
            let view = detail(&image, image.link(&LINK).unwrap(), &reports, None).link;
            (view.topics, view.lag_records, view.lag_ms)
        };
        assert_eq!(lag([report(1, 5), report(2, 8)].into()), (2, Some(14), Some(8)));
        assert_eq!(lag([report(1, 5)].into()), (2, None, None));
    }

    #[test]
    fn no_groups_are_counted_without_a_round_that_has_read_them() {
        let image = image(&["a"], &[]);
        let is_unknown =
            |round| detail(&image, image.link(&LINK).unwrap(), &Reports::new(), round).unknown_groups;
        let failed = Round { errors: vec!["the source is down".into()], ..Round::default() };
        assert!(is_unknown(None) && is_unknown(Some(failed.clone())));
        assert!(!is_unknown(Some(Round::default())) && !is_unknown(Some(Round { groups: 2, ..failed })));
    }
}
