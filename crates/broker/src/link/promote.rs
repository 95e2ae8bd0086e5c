//! Promotes linked topics: checks that their copies are complete, copies settings, ACLs and group offsets once more, and
//! proposes the promotion. The leaders of the partitions then [seal](super::seal) them.
//!
//! Until the proposal nothing is changed that a round would not change too. After it, the leaders finish without this request.
//!
//! Must never: promote some of the topics and not the others, or promote in spite of a blocker unless that is forced.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chronik_common::admin::v1::{LinkPromotion, PromoteLinkedRequest};
use chronik_link::promotion::{Blocker, SourceEnd, blocker};
use chronik_link::source::{Place, Source, Topology, Which};
use chronik_link::views::{Reports, Round};
use chronik_link::{acls, shown};
use chronik_metadata::link::{Link, LinkChange, LinkedTopic};
use chronik_metadata::{CONSUMER_OFFSETS, MetadataImage, Topic};
use chronik_raft::GroupId;
use tokio::time::{Instant, sleep, timeout_at};
use tracing::info;
use uuid::Uuid;

use super::Links;
use super::manage::link_named;
use super::offsets::{self, Committed};
use crate::errors::{ServiceError, conflict, invalid, topic_named, unavailable};

/// For how long the source must have had no writes, unless the request says otherwise, and the most that it may say.
const IDLE_MS: u64 = 500;
const MAX_IDLE_MS: u64 = 10_000;
/// How long the source may take for all its answers.
const SOURCE_TIMEOUT: Duration = Duration::from_secs(8);
/// How long a blocker that may pass is waited for, and how often it is looked at.
const PASSES_WITHIN: Duration = Duration::from_secs(2);
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// How long the response waits for the seals.
const SEALED_WITHIN: Duration = Duration::from_secs(5);
/// The most blockers and warnings in a response.
const MAX_LISTED: usize = 200;

type Copy = (Arc<Topic>, Arc<LinkedTopic>);
type SourceEnds = BTreeMap<GroupId, Result<SourceEnd, String>>;

/// What is known of the topics before their promotion.
#[derive(Default)]
struct Examination {
    reports: Reports,
    blockers: Vec<String>,
    warnings: Vec<String>,
    committed: Committed,
}

/// Finds the topics of a request. Some may be promoted already.
fn select(image: &MetadataImage, request: &PromoteLinkedRequest) -> Result<Vec<Arc<Topic>>, ServiceError> {
    let mut ids = BTreeSet::new();
    for name in &request.topics {
        let id = topic_named(image, name)?.id;
        let is_promoted =
            image.links().any(|link| link.promoted.get(name).is_some_and(|promoted| promoted.id == id));
        if image.linked(&id).is_none() && !is_promoted {
            let message = format!("topic '{name}' is not a linked topic, and already accepts writes");
            return Err(conflict("not_linked", message, "see chronikctl link describe"));
        }
        ids.insert(id);
    }
    if let Some(name) = &request.link {
        let link = link_named(image, name)?;
        ids.extend(image.copied_by(link.id).map(|(topic, _)| topic.id));
        ids.extend(link.promoted.values().map(|promoted| promoted.id));
    }
    let mut topics: Vec<_> = ids.iter().filter_map(|id| image.topic_by_id(id)).cloned().collect();
    topics.sort_by(|one, other| one.name.cmp(&other.name));
    if topics.is_empty() {
        return Err(invalid(
            "invalid_request",
            "there is no topic to promote",
            "name topics, or a link that has some",
        ));
    }
    Ok(topics)
}

fn cut(mut list: Vec<String>) -> Vec<String> {
    if let Some(more) = list.len().checked_sub(MAX_LISTED).filter(|more| *more > 0) {
        list.truncate(MAX_LISTED);
        list.push(format!("and {more} more"));
    }
    list
}

impl Links {
    pub(crate) async fn promote(&self, request: PromoteLinkedRequest) -> Result<LinkPromotion, ServiceError> {
        let idle_ms = request.idle_ms.unwrap_or(IDLE_MS);
        if idle_ms > MAX_IDLE_MS {
            let message = format!("the idle time may be at most {MAX_IDLE_MS} ms");
            return Err(invalid(
                "invalid_request",
                message,
                "wait before you promote, or give a shorter time",
            ));
        }
        let image = self.current_image().await?;
        let topics = select(&image, &request)?;
        let mut by_link: BTreeMap<Uuid, Vec<Copy>> = BTreeMap::new();
        for topic in &topics {
            if let Some(linked) = image.linked(&topic.id).filter(|linked| linked.unsealed.is_none()) {
                by_link.entry(linked.link).or_default().push((topic.clone(), linked.clone()));
            }
        }
        let (mut found, idle) = (Examination::default(), Duration::from_millis(idle_ms));
        let deadline = Instant::now() + idle + SOURCE_TIMEOUT;
        for (id, copies) in &by_link {
            if let Some(link) = image.link(id) {
                self.examine(link, copies, &request, idle, deadline, &mut found).await;
            } else {
                found
                    .warnings
                    .push("the link was deleted, so what the source has got since is not known".to_owned());
                self.check_partitions(*id, copies, None, true, &mut found).await;
            }
        }
        let Examination { reports, mut blockers, mut warnings, committed } = found;
        let mut promotion = LinkPromotion { groups: committed.len() as u64, ..LinkPromotion::default() };
        if !request.dry_run && (blockers.is_empty() || request.force) {
            let mut round = Round::default();
            self.store_offsets(committed, &reports, true, &mut round).await;
            warnings.extend(round.not_copied.iter().map(|it| format!("{}: {}", it.object, it.reason)));
            blockers.extend(round.errors);
            promotion.groups = round.groups;
            promotion.promoted = blockers.is_empty() || request.force;
        }
        if promotion.promoted {
            let ends = |(topic, _): &Copy| {
                let ends = topic.partitions.iter().map(|partition| Some(reports.get(&partition.group)?.end));
                ends.collect::<Option<_>>().map(|ends| (topic.id, ends)).ok_or_else(|| {
                    let message = format!("a partition of topic '{}' has no leader", topic.name);
                    unavailable("leaderless", message, "see chronikctl health")
                })
            };
            self.propose(LinkChange::Promote(
                by_link.values().flatten().map(ends).collect::<Result<_, _>>()?,
            ))
            .await?;
            info!(topics = topics.len(), forced = !blockers.is_empty(), "linked topics are promoted");
            let is_open =
                |image: &MetadataImage| topics.iter().all(|topic| image.linked(&topic.id).is_none());
            self.context.metadata.wait_for(Instant::now() + SEALED_WITHIN, is_open).await;
            let image = self.context.metadata.image();
            let waiting = topics.iter().filter(|topic| image.linked(&topic.id).is_some());
            promotion.waiting = waiting.map(|topic| topic.name.clone()).collect();
        }
        let topics = topics.iter().map(|topic| topic.name.clone()).collect();
        Ok(LinkPromotion { topics, blockers: cut(blockers), warnings: cut(warnings), ..promotion })
    }

    /// Examines the topics of one link.
    async fn examine(
        &self,
        link: &Link,
        copies: &[Copy],
        request: &PromoteLinkedRequest,
        idle: Duration,
        deadline: Instant,
        found: &mut Examination,
    ) {
        if link.is_paused {
            found.blockers.push(format!("link {} is paused; resume it", link.name));
        }
        let mut names: Vec<&str> = copies.iter().map(|(topic, _)| topic.name.as_str()).collect();
        names.push(CONSUMER_OFFSETS);
        let watched = async {
            let remote = self.remote(link)?;
            let topology = remote.source.topology(Some(&names)).await.map_err(|error| error.message)?;
            let ends = self.watch_source(link, &remote.source, &topology, copies, idle).await;
            Ok((remote, topology, ends))
        };
        let late = || "the source did not respond in time".to_owned();
        let (remote, topology, ends) =
            match timeout_at(deadline, watched).await.unwrap_or_else(|_| Err(late())) {
                Ok(watched) => watched,
                Err(error) => {
                    let groups = copies.iter().flat_map(|(topic, _)| &topic.partitions);
                    let ends = groups.map(|partition| (partition.group, Err(error.clone()))).collect();
                    found.blockers.push(
                    "group offsets, settings and ACLs are as of the last round; consumers may repeat records"
                        .to_owned(),
                );
                    return self.check_partitions(link.id, copies, Some(&ends), false, found).await;
                }
            };
        for (topic, _) in copies {
            if topology
                .topics
                .get(&topic.name)
                .is_some_and(|theirs| theirs.leaders.len() > topic.partitions.len())
            {
                found.blockers.push(format!(
                    "topic {}: the source has more partitions; wait for the link to add them",
                    topic.name
                ));
            }
        }
        self.check_partitions(link.id, copies, Some(&ends), !link.is_paused, found).await;

        let names: Vec<String> = copies.iter().map(|(topic, _)| topic.name.clone()).collect();
        let applies = !request.dry_run && (found.blockers.is_empty() || request.force);
        // As in the periodic copy, the offsets of a topic that was truncated or created again are left out.
        let is_intact = |(topic, linked): &&Copy| {
            topology.topics.get(&topic.name).is_some_and(|theirs| theirs.is(linked.source_id))
                && !linked.faults.iter().any(|fault| fault.kind.stops())
        };
        let intact = copies.iter().filter(is_intact).map(|(topic, _)| topic.name.clone()).collect();
        let mut round = Round::default();
        let last_round = async {
            if applies {
                self.follow_topics(link, &remote.source, &topology, &names, &mut round).await;
                self.follow_access(link.id, &remote.source, &mut round).await;
            }
            offsets::read(link, &remote.source, &topology, &intact, true, &mut round).await
        };
        let committed = timeout_at(deadline, last_round).await;
        found.blockers.extend(round.errors.into_iter().chain(committed.is_err().then(late)));
        let is_relevant = |object: &str, reason: &str| !object.starts_with("ACL ") || reason == acls::FENCE;
        let relevant = round.not_copied.iter().filter(|it| is_relevant(&it.object, &it.reason));
        found.warnings.extend(relevant.map(|it| format!("{}: {}", it.object, it.reason)));
        for (group, offsets) in committed.unwrap_or_default() {
            if group.is_active {
                let warning =
                    "it still has members at the source; what they commit from now on is not copied";
                found.warnings.push(format!("group {}: {warning}", shown(&group.name)));
            }
            found.committed.push((group, offsets));
        }
    }

    /// Finds the source's ends, and watches them until they are known to have been unchanged for `idle`.
    async fn watch_source(
        &self,
        link: &Link,
        source: &Source,
        topology: &Topology,
        copies: &[Copy],
        idle: Duration,
    ) -> SourceEnds {
        let (mut ends, mut groups, mut places) = (SourceEnds::new(), Vec::new(), Vec::<Place>::new());
        for (topic, linked) in copies {
            for (index, partition) in (0..).zip(&topic.partitions) {
                match topology.place(&topic.name, linked.source_id, index) {
                    Ok(place) => {
                        groups.push(partition.group);
                        places.push(place);
                    }
                    Err(unplaced) => drop(ends.insert(partition.group, Err(unplaced.to_string()))),
                }
            }
        }
        let (first, gathered) = tokio::join!(source.offsets(&places, Which::End), self.gather(link.id));
        let known_idle = groups.iter().zip(&first).map(|(group, end)| {
            let report =
                gathered.reports.get(group).filter(|report| report.source_end == end.as_ref().ok().copied());
            report.map_or(0, |report| report.idle_ms)
        });
        let known_idle = Duration::from_millis(known_idle.min().unwrap_or(u64::MAX));
        sleep(idle.saturating_sub(known_idle)).await;
        // The high watermark is read last, so that it shows whatever was written meanwhile.
        let stable = source.offsets(&places, Which::Stable).await;
        let last = source.offsets(&places, Which::End).await;
        for ((group, first), (stable, last)) in
            groups.into_iter().zip(first).zip(stable.into_iter().zip(last))
        {
            let end = first.and_then(|first| {
                let (last_stable_offset, high_watermark) = (stable?, last?);
                Ok(SourceEnd { high_watermark, last_stable_offset, has_grown: high_watermark != first })
            });
            ends.insert(group, end.map_err(|error| error.message));
        }
        ends
    }

    /// Asks the leaders here, and adds the blockers of the partitions. If it `waits`, those that may pass get a moment.
    async fn check_partitions(
        &self,
        link: Uuid,
        copies: &[Copy],
        ends: Option<&SourceEnds>,
        waits: bool,
        found: &mut Examination,
    ) {
        let deadline = Instant::now() + PASSES_WITHIN;
        loop {
            let mut reports = self.gather(link).await.reports;
            let mut blockers: Vec<(String, Blocker)> = Vec::new();
            for (topic, linked) in copies {
                for (index, partition) in (0..).zip(&topic.partitions) {
                    let source = ends.and_then(|ends| ends.get(&partition.group));
                    let found = blocker(linked, index, reports.get(&partition.group), source);
                    blockers.extend(found.map(|blocker| (format!("{}-{index}", topic.name), blocker)));
                }
            }
            let may_pass = !blockers.is_empty() && blockers.iter().all(|(_, blocker)| blocker.may_pass);
            if !(waits && may_pass && Instant::now() < deadline) {
                found
                    .blockers
                    .extend(blockers.into_iter().map(|(name, blocker)| format!("{name}: {}", blocker.text)));
                return found.reports.append(&mut reports);
            }
            sleep(CHECK_INTERVAL).await;
        }
    }
}
