//! The part of a verification that is not about records: topics, partition counts, log starts and group offsets.
//!
//! Must never: leave out of the result what it could not compare.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::ErrorCode::NotLinked;
use chronik_admin_types::v1::{CompareLinkRequest, LinkComparison, LinkProgress};
use chronik_link::inventory::{log_start_difference, missing_topics, topic_difference};
use chronik_link::shown;
use chronik_link::views::Round;
use chronik_metadata::{MetadataImage, Topic};
use chronik_util::retry::Backoff;
use tokio::time::Instant;
use uuid::Uuid;

use super::Links;
use super::evidence::watched;
use super::manage::link_named;
use super::runs::{Gauge, Polled, Runs};
use super::survey::{CHECK_INTERVAL, ELECTED_WITHIN, Survey, cut};
use super::verify::origin;
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::{ServiceError, conflict, topic_named};

/// How long a running link may take to copy a commit, plus the time of some readings of all groups.
const COPIED_WITHIN: Duration = Duration::from_secs(8);
const COPIED_WITHIN_READINGS: u32 = 4;

/// The comparisons in progress, by link and topics.
pub(super) type Comparisons = Runs<(String, Vec<String>), String, Result<LinkComparison, ServiceError>>;

impl Links {
    /// Starts or polls a comparison of a link's topics with their source. Returns its progress until it is done.
    pub async fn compare(
        self: Arc<Self>,
        link: String,
        request: CompareLinkRequest,
        caller: &Caller,
    ) -> Result<LinkComparison, ServiceError> {
        let (id, links) = (self.run_id(request.run.as_deref()), self.clone());
        let subject = (link.clone(), request.topics.clone());
        let caller = caller.clone();
        let begin = |gauge| async move { links.compare_link(&link, &request.topics, &gauge, &caller).await };
        match self.comparisons.poll(id, subject, begin).await? {
            Polled::Done(result) => result,
            Polled::Running(step) => {
                let progress = Some(LinkProgress { run: id.simple().to_string(), step });
                Ok(LinkComparison { progress, ..LinkComparison::default() })
            }
        }
    }

    async fn compare_link(
        &self,
        name: &str,
        named: &[String],
        gauge: &Gauge,
        caller: &Caller,
    ) -> Result<LinkComparison, ServiceError> {
        let image = self.current_image().await?;
        let link = link_named(&image, name)?;
        let mut names: BTreeSet<&String> = named.iter().collect();
        let (mut result, mut topics) = (LinkComparison::default(), Vec::new());
        if named.is_empty() {
            names.extend(image.copied_by(link.id).map(|(topic, _)| &topic.name));
            // A promoted topic may have been deleted since.
            names.extend(
                link.promoted
                    .iter()
                    .filter(|(_, it)| image.topic_by_id(&it.id).is_some())
                    .map(|(name, _)| name),
            );
        }
        for name in names {
            let topic = topic_named(&image, name, caller)?;
            let Some((_, source_id, ends)) = origin(&image, topic).filter(|(own, ..)| own.id == link.id)
            else {
                let message = format!("topic '{name}' does not belong to link {}", link.name);
                return Err(conflict(NotLinked, message, "see chronikctl link describe"));
            };
            // Partitions that were added after the promotion are no copies.
            let mut copy = Topic::clone(topic);
            copy.partitions.truncate(ends.map_or(usize::MAX, <[i64]>::len));
            result.topics.insert(name.clone(), copy.partitions.len() as i32);
            result.promoted_topics += u64::from(ends.is_some());
            topics.push((Arc::new(copy), source_id));
        }
        match self.survey(&link, gauge).await {
            Ok(survey) => {
                if named.is_empty() {
                    result.differences = missing_topics(&image, &link, &survey.topology);
                    result.errors = survey.hidden_topics().await;
                }
                let defaults = self.context.topic_defaults();
                for (topic, _) in &topics {
                    result.differences.extend(topic_difference(&image, topic, &survey.topology, &defaults));
                }
                self.compare_log_starts(&survey, &image, &topics, &mut result).await;
                topics.retain(|(topic, _)| !link.promoted.contains_key(&topic.name));
                self.compare_groups(&survey, &topics, &mut result).await;
            }
            Err(error) => {
                result
                    .errors
                    .push(format!("topics, partition counts, log starts and group offsets: {error}"));
            }
        }
        Ok(LinkComparison { differences: cut(result.differences), errors: cut(result.errors), ..result })
    }

    async fn compare_log_starts(
        &self,
        survey: &Survey<'_>,
        image: &MetadataImage,
        topics: &[(Arc<Topic>, Uuid)],
        result: &mut LinkComparison,
    ) {
        let groups: Vec<_> =
            topics.iter().flat_map(|(topic, _)| &topic.partitions).map(|it| it.group).collect();
        let first = survey.bounds(topics).await;
        let began = Instant::now();
        let mut backoff = Backoff::fixed(CHECK_INTERVAL);
        loop {
            let readable = self.consumer_groups.readable_offsets(&groups).await;
            let last = survey.bounds(topics).await;
            let (mut differences, mut errors) = (Vec::new(), Vec::new());
            for (topic, _) in topics {
                for (index, partition) in topic.partitions.iter().enumerate() {
                    let name = format!("{}-{index}", topic.name);
                    match (readable.get(&partition.group), watched(&first, &last, partition.group)) {
                        (None, _) => errors.push(format!("{name}: the log start: it has no leader here")),
                        (_, Err(error)) => errors.push(format!("{name}: the log start: {error}")),
                        (Some(here), Ok([first, last])) if image.is_linked(partition.group) => {
                            let difference =
                                log_start_difference(here.start, first.log_start..=last.log_start);
                            differences.extend(difference.map(|text| format!("{name}: {text}")));
                        }
                        // After the promotion each side has its own retention.
                        (Some(here), Ok([_, last])) => {
                            let deleted =
                                log_start_difference(here.start.min(last.log_end), 0..=last.log_start);
                            errors.extend(deleted.map(|text| format!("{name}: {text}")));
                        }
                    }
                }
            }
            let awaits_copy = !differences.is_empty() && began.elapsed() < survey.patience;
            let awaits_leader =
                groups.iter().any(|group| !readable.contains_key(group)) && began.elapsed() < ELECTED_WITHIN;
            if !awaits_copy && !awaits_leader {
                result.differences.extend(differences);
                return result.errors.extend(errors);
            }
            backoff.pause().await;
        }
    }

    async fn compare_groups(
        &self,
        survey: &Survey<'_>,
        topics: &[(Arc<Topic>, Uuid)],
        result: &mut LinkComparison,
    ) {
        let earlier_bounds = survey.bounds(topics).await;
        let (names, began) = (topics.iter().map(|(topic, _)| topic.name.clone()).collect(), Instant::now());
        let (committed, errors) = survey.committed(&names, false).await;
        let repetitions = self.repetitions(&committed, &earlier_bounds).into_iter();
        result.differences.extend(repetitions.filter(|it| it.exceeds_window).map(|it| it.text));
        let patience = COPIED_WITHIN + began.elapsed() * COPIED_WITHIN_READINGS;
        let deadline = if survey.link.is_paused { began } else { Instant::now() + patience };
        // An offset beyond the source's own log is copied as the end of that log.
        let bounds = survey.bounds(topics).await.into_iter();
        let ends = bounds.map(|(group, bounds)| (group, bounds.map_or(i64::MAX, |it| it.log_end))).collect();
        let mut round = Round { errors, ..Round::default() };
        let differing =
            self.compare_offsets(survey.source(), committed, &ends, deadline, survey.gauge, &mut round).await;
        result
            .differences
            .extend(differing.iter().map(|(group, it)| format!("group {}: {}", shown(group), it.text)));
        result.errors.extend(round.errors);
        result.groups = round.groups;
    }
}
