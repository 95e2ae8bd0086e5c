//! How far consumer groups are behind: the age of their unread records, and the records that retention deletes before they are
//! read.
//!
//! The leader of a partition knows the [backlog](super::backlog) at an offset. The coordinator of a group knows what the
//! group has committed, and asks the leaders: at most every [`FRESH`], and only when it is asked itself, as other nodes do once a
//! minute.
//!
//! Must never: invent a lag. What a leader did not say is absent.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::{ExpiringRecords, GroupPartition};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use super::ConsumerGroups;
use super::assessments::find_stuck;
use super::share_ops::GroupShares;
use crate::base::metrics::{GroupLag, ShareMetrics};
use crate::data::group_config::dead_letter_rights::Rules;
use crate::data::group_config::dead_letter_topic;
use chronik_cluster::now_ms;
use chronik_coordinator::GroupReport;
use chronik_status::consumers::{Assessment, Gravity, Trends};
use chronik_status::{ExpiringReport, ShareGroupReport, StuckGroupReport};

/// Answers of the leaders are used again while they are younger than this.
const FRESH: Duration = Duration::from_secs(5);
/// Answers that are younger than this can be used while the leaders are asked again.
pub const USABLE: Duration = Duration::from_mins(1);
/// The most groups that one node reports, and the most partitions of each.
const MAX_REPORTED: usize = 100;

/// What this node has found out lately about the lags of groups.
#[derive(Default)]
pub(crate) struct Lags {
    /// Held while the leaders are queried: concurrent callers wait and get the same results.
    refreshing: tokio::sync::Mutex<Trends>,
    last: Mutex<Option<(Instant, TopicLags)>>,
}

/// The lags of the groups that this node coordinates, by group and topic.
pub type TopicLags = Arc<LagReport>;

/// The result of one examination of these groups.
pub struct LagReport {
    topics: Vec<TopicLag>,
    /// The number of committed offsets that it has examined.
    pub offsets: usize,
    /// The assessments of their consumers, by group.
    pub(super) assessments: BTreeMap<String, Vec<Assessment>>,
    /// The stuck groups that have no committed offset, and so no entry in `topics`.
    stuck_without_offsets: Vec<StuckGroupReport>,
    /// The groups whose dead letters no principal's rights cover, with the reasons.
    uncovered: Vec<(String, String)>,
    /// The groups whose dead-letter topic is unusable, with the causes.
    unusable: Vec<(String, String)>,
}

impl std::ops::Deref for LagReport {
    type Target = [TopicLag];

    fn deref(&self) -> &[TopicLag] {
        &self.topics
    }
}

/// How far a group is behind in a topic.
#[derive(Debug, Default, PartialEq)]
pub struct TopicLag {
    /// The id of the group.
    pub group: String,
    /// The name of the topic.
    pub topic: String,
    /// The records that the group has not read; `None` if the leader of any partition did not answer.
    records: Option<i64>,
    /// The timestamp of the oldest unread record, of those that are known.
    first_unread_ms: Option<i64>,
    /// Whether a leader has said how many records are unread, but not how old they are and when they expire.
    is_partial: bool,
    /// The unread records that retention deletes soon; `partitions` are those that lose some.
    expiring: Option<ExpiringRecords>,
    partitions: Vec<i32>,
    /// Where the group is stuck, in any of its topics. Only its first topic has this.
    stuck: Option<StuckGroupReport>,
    /// What else health reports about a share group. Only its first topic has this.
    share_findings: Option<ShareGroupReport>,
    share_metrics: Option<ShareMetrics>,
}

impl ConsumerGroups {
    /// How far the groups that this node coordinates are behind, as of a moment ago. If the leaders take
    /// longer than `max_wait`, this returns the previous answer, or `None` if there is none; the new answer
    /// is kept for the next caller.
    pub async fn topic_lags(self: &Arc<Self>, max_wait: Duration) -> Option<TopicLags> {
        let groups = self.clone();
        let refresh = tokio::spawn(async move { groups.refresh_lags().await });
        match timeout(max_wait, refresh).await {
            Ok(found) => found.ok()?,
            // Nodes ask each other once a minute: the last response stays valid while the next is in flight.
            Err(_) => self.last_lags(3 * USABLE),
        }
    }

    /// Returns the result of the last measurement if it is younger than `age`. Queries no node.
    pub fn last_lags(&self, age: Duration) -> Option<TopicLags> {
        let last = self.lags.last.lock();
        last.as_ref().filter(|(at, _)| at.elapsed() < age).map(|(_, known)| known.clone())
    }

    async fn refresh_lags(&self) -> Option<TopicLags> {
        let mut trends = self.lags.refreshing.lock().await;
        if let Some(known) = self.last_lags(FRESH) {
            return Some(known);
        }
        let (groups, shares) = self.coordinated_partitions().await?;
        let assessments = self.assess(&groups, &mut trends).await;
        let topics = groups.iter().flat_map(|(group, partitions)| {
            let assessed = assessments.get(&group.group).map_or(&[][..], Vec::as_slice);
            lags_of(group, partitions, shares.get(&group.group), assessed)
        });
        let without_offsets = groups.iter().filter(|(_, partitions)| partitions.is_empty());
        let gravest = without_offsets.filter_map(|(group, _)| assessments.get(&group.group)?.first());
        let stuck_without_offsets = gravest.filter(|it| it.gravity == Gravity::Stuck).map(|it| {
            StuckGroupReport { group: it.group.clone(), partition: it.partition.clone(), has_consumer: true }
        });
        let uncovered = self.uncovered_dead_letters(groups.iter().map(|(report, _)| report));
        let known = Arc::new(LagReport {
            topics: topics.collect(),
            offsets: groups.iter().map(|(_, partitions)| partitions.len()).sum(),
            stuck_without_offsets: stuck_without_offsets.collect(),
            assessments,
            uncovered,
            unusable: self.unusable_dead_letter_topics(),
        });
        *self.lags.last.lock() = Some((Instant::now(), Arc::clone(&known)));
        Some(known)
    }

    /// A group can have settings before it exists, so this checks all that no other node coordinates.
    fn checks_settings_of(&self, group: &str) -> bool {
        self.coordinator_of(group).is_none_or(|node| node == self.context.id())
    }

    fn unusable_dead_letter_topics(&self) -> Vec<(String, String)> {
        let image = self.context.metadata.image();
        let own = dead_letter_topic::unusable(&self.context, &image)
            .filter(|(group, _)| self.checks_settings_of(group));
        own.take(MAX_REPORTED).map(|(group, cause)| (group.to_owned(), cause)).collect()
    }

    fn uncovered_dead_letters<'r>(
        &self,
        reports: impl Iterator<Item = &'r GroupReport>,
    ) -> Vec<(String, String)> {
        let (image, authorizer) = (self.context.metadata.image(), self.topics.access.acl_authorizer());
        let partitions: HashMap<_, _> =
            reports.map(|report| (&*report.group, &report.share_partitions)).collect();
        let sources = |group: &str| {
            let topics =
                partitions.get(group).copied().into_iter().flatten().map(|(topic, _)| topic.as_str());
            self.checks_settings_of(group).then(|| topics.collect())
        };
        let uncovered = Rules::new(&self.context.config, &image, authorizer.as_deref()).uncovered(sources);
        uncovered.into_iter().take(MAX_REPORTED).map(|(group, reason)| (group.to_owned(), reason)).collect()
    }
}

fn lags_of(
    report: &GroupReport,
    partitions: &[GroupPartition],
    shares: Option<&GroupShares>,
    assessments: &[Assessment],
) -> Vec<TopicLag> {
    let mut topics = by_topic(&report.group, partitions);
    if let (Some(shares), Some(first)) = (shares, topics.first_mut()) {
        (first.stuck, first.share_findings) = shares.findings(report, partitions, now_ms());
        for topic in &mut topics {
            topic.share_metrics = shares.metrics(&topic.topic);
        }
    } else if let Some(first) = topics.first_mut() {
        first.stuck = find_stuck(report, partitions, assessments, now_ms());
    }
    topics
}

/// The stuck groups, those with a consumer first.
pub fn stuck_groups(lags: &LagReport) -> Vec<StuckGroupReport> {
    let mut reports: Vec<_> =
        lags.iter().filter_map(|topic| topic.stuck.as_ref()).chain(&lags.stuck_without_offsets).collect();
    reports.sort_by_key(|stuck| (!stuck.has_consumer, &stuck.group));
    reports.into_iter().take(MAX_REPORTED).cloned().collect()
}

/// The share groups that need attention. Those that have only discarded records come last.
pub fn share_findings(lags: &LagReport) -> Vec<ShareGroupReport> {
    let reports = lags.iter().filter_map(|topic| topic.share_findings.clone());
    let mut reports: BTreeMap<_, _> = reports.map(|report| (report.group.clone(), report)).collect();
    for (group, reason) in &lags.uncovered {
        let new = || ShareGroupReport { group: group.clone(), ..ShareGroupReport::default() };
        reports.entry(group.clone()).or_insert_with(new).uncovered_dead_letters = Some(reason.clone());
    }
    for (group, cause) in &lags.unusable {
        let new = || ShareGroupReport { group: group.clone(), ..ShareGroupReport::default() };
        reports.entry(group.clone()).or_insert_with(new).unusable_dead_letter_topic = Some(cause.clone());
    }
    let mut reports: Vec<_> = reports.into_values().collect();
    reports.sort_by_key(|it| {
        (
            it.blocking_record.is_none() && it.dead_letter_error.is_none(),
            it.uncovered_dead_letters.is_none() && it.unusable_dead_letter_topic.is_none(),
        )
    });
    reports.truncate(MAX_REPORTED);
    reports
}

/// Sums up the partitions of a group by topic.
fn by_topic(group: &str, partitions: &[GroupPartition]) -> Vec<TopicLag> {
    let mut partitions: Vec<_> = partitions.iter().collect();
    partitions.sort_by(|one, other| one.topic.cmp(&other.topic));
    let topics = || partitions.chunk_by(|one, next| one.topic == next.topic);
    // A `TopicLag` is large, and most groups have one: spare capacity would be most of what a health check allocates.
    let mut lags = Vec::with_capacity(topics().count());
    lags.extend(topics().map(|partitions| topic_lag(group, &partitions[0].topic, partitions)));
    lags
}

fn topic_lag(group: &str, name: &str, partitions: &[&GroupPartition]) -> TopicLag {
    let mut topic =
        TopicLag { group: group.to_owned(), topic: name.to_owned(), records: Some(0), ..TopicLag::default() };
    for partition in partitions {
        topic.records = topic.records.zip(partition.lag).map(|(sum, lag)| sum.saturating_add(lag));
        topic.first_unread_ms =
            [topic.first_unread_ms, partition.first_unread_ms].into_iter().flatten().min();
        topic.is_partial |= partition.lag.is_some_and(|lag| lag > partition.held.unwrap_or(0))
            && partition.first_unread_ms.is_none();
        if let Some(more) = partition.expiring {
            let known = topic.expiring.unwrap_or(ExpiringRecords { records: 0, at_ms: i64::MAX });
            let records = known.records.saturating_add(more.records);
            topic.expiring = Some(ExpiringRecords { records, at_ms: known.at_ms.min(more.at_ms) });
            topic.partitions.push(partition.partition);
        }
    }
    topic
}

impl TopicLag {
    /// The records that the group has not read, if every leader has responded.
    pub fn records(&self) -> Option<u64> {
        self.records.map(|records| records.max(0).unsigned_abs())
    }

    /// The lag as Prometheus gets it.
    pub fn measured(&self, now_ms: i64) -> GroupLag {
        let whole = |number: i64| u64::try_from(number).unwrap_or(0);
        let age = self.first_unread_ms.map(|at| Duration::from_millis(whole(now_ms.saturating_sub(at))));
        GroupLag {
            group: self.group.clone(),
            topic: self.topic.clone(),
            records: self.records.map(whole),
            age: if self.records == Some(0) { Some(Duration::ZERO) } else { age },
            expiring: self
                .records
                .filter(|_| !self.is_partial)
                .map(|_| self.expiring.map_or(0, |expiring| whole(expiring.records))),
            share: self.share_metrics.clone(),
        }
    }
}

/// The groups that lose records soon, the first to lose some first.
pub fn expiring(topics: &[TopicLag]) -> Vec<ExpiringReport> {
    let mut reports: Vec<ExpiringReport> = topics
        .iter()
        .filter_map(|TopicLag { group, topic, expiring, partitions, .. }| {
            let ExpiringRecords { records, at_ms } = (*expiring)?;
            let partitions = partitions.iter().copied().take(MAX_REPORTED).collect();
            Some(ExpiringReport { group: group.clone(), topic: topic.clone(), partitions, records, at_ms })
        })
        .collect();
    reports.sort_by_key(|one| one.at_ms);
    reports.truncate(MAX_REPORTED);
    reports
}

#[cfg(test)]
mod tests {
    use super::*;

    fn partition(
        topic: &str,
        partition: i32,
        lag: Option<i64>,
        first_unread_ms: Option<i64>,
    ) -> GroupPartition {
        GroupPartition {
            topic: topic.into(),
            partition,
            high_watermark: lag,
            lag,
            first_unread_ms,
            ..GroupPartition::default()
        }
    }

    #[test]
    fn a_group_is_as_far_behind_in_a_topic_as_in_all_its_partitions_together() {
        let expires = |records, at_ms| Some(ExpiringRecords { records, at_ms });
        let partitions = [
            GroupPartition { expiring: expires(2, 90), ..partition("orders", 0, Some(3), Some(70)) },
            GroupPartition { expiring: expires(4, 80), ..partition("orders", 2, Some(4), Some(50)) },
            partition("orders", 3, Some(0), None),
            partition("payments", 0, Some(0), None),
            partition("refunds", 0, Some(9), Some(40)),
            partition("refunds", 1, None, None),
        ];
        let topics = by_topic("billing", &partitions);
        let measured: Vec<_> = topics.iter().map(|topic| topic.measured(5_050)).collect();
        let shown =
            measured.iter().map(|m| (&*m.topic, m.records, m.age.map(|age| age.as_secs()), m.expiring));
        assert_eq!(
            shown.collect::<Vec<_>>(),
            [
                ("orders", Some(7), Some(5), Some(6)),
                ("payments", Some(0), Some(0), Some(0)),
                ("refunds", None, Some(5), None)
            ],
            "a sum without a partition whose leader is silent would look better than things are"
        );
        let reports = expiring(&topics);
        assert_eq!(
            (reports.len(), &reports[0].partitions[..], reports[0].records, reports[0].at_ms),
            (1, &[0, 2][..], 6, 80)
        );
    }
}
