//! Collects the evidence for a promotion. Whatever is not proven becomes a blocker:
//!
//! 1. Every selected topic and partition exists here, and the source hides none.
//! 2. Each partition has the source's offsets from its log start to its log end, and no open transaction.
//! 3. No selected group has members at the source, or would get finished records again. The offsets of every one were
//!    read, stored and read back.
//! 4. The first two still hold after the third, which can take minutes.
//!
//! Must never: change anything that a round of the link would not change too.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use anyhow::anyhow;
use chronik_link::inventory::{missing_topics, topic_difference};
use chronik_link::omission::{Omission, Resource};
use chronik_link::promotion::{Watched, blocker};
use chronik_link::shown;
use chronik_link::views::{Reports, Round};
use chronik_metadata::link::{FaultKind, Link};
use chronik_metadata::{MetadataImage, Topic};
use chronik_raft::GroupId;
use chronik_util::retry::Backoff;
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use super::Links;
use super::offsets::{Committed, Ends, intact_topics};
use super::runs::Gauge;
use super::survey::{CHECK_INTERVAL, SourceBounds, Survey};

/// For how long the source must have had no writes, unless the request says otherwise.
pub(super) const IDLE: Duration = Duration::from_millis(500);

/// What the evidence is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// Health, which does not need the groups while something else blocks.
    Health,
    DryRun,
    Promotion,
    ForcedPromotion,
}

/// The topics of one link that are to be promoted.
#[derive(Clone)]
pub(super) struct Candidates {
    /// The metadata in which they were selected. A topic that the link creates later counts as missing.
    pub(super) image: Arc<MetadataImage>,
    pub(super) link: Uuid,
    /// Each with its id at the source.
    pub(super) topics: Vec<(Arc<Topic>, Uuid)>,
    /// Whether they must be all that the link selects.
    pub(super) is_whole_link: bool,
}

/// What is known of the topics before their promotion.
#[derive(Default)]
pub(super) struct Evidence {
    /// How far each partition is copied.
    pub(super) ends: Ends,
    pub(super) blockers: Vec<String>,
    pub(super) warnings: Vec<String>,
    /// Further warnings, which not every key may see.
    pub(super) not_copied: Vec<Omission>,
    /// How many groups have got their offsets, or would get them.
    pub(super) groups: u64,
}

/// The reports of the leaders here, and the offsets of those that a quorum confirms.
struct Copies {
    reports: Reports,
    readable: BTreeMap<GroupId, Range<i64>>,
}

impl Candidates {
    pub(super) fn groups(&self) -> Vec<GroupId> {
        self.topics.iter().flat_map(|(topic, _)| &topic.partitions).map(|partition| partition.group).collect()
    }
}

/// Pairs two readings of a partition.
pub(super) fn watched(first: &SourceBounds, last: &SourceBounds, group: GroupId) -> Watched {
    let [first, last] = [first, last].map(|all| all.get(&group).cloned().ok_or("it was not looked up")?);
    Ok([first?, last?])
}

impl Links {
    pub(super) async fn examine(
        &self,
        candidates: &Candidates,
        purpose: Purpose,
        idle: Duration,
        gauge: &Gauge,
    ) -> Evidence {
        let examined = match candidates.image.link(&candidates.link) {
            Some(link) => self.examine_source(link, candidates, purpose, idle, gauge).await,
            None => Err(anyhow!("the link was deleted, so only --force can promote its topics")),
        };
        match examined {
            Ok(evidence) => evidence,
            Err(error) => self.without_source(candidates, &error.to_string()).await,
        }
    }

    /// The evidence if the source cannot be read.
    pub(super) async fn without_source(&self, candidates: &Candidates, error: &str) -> Evidence {
        let copies = self.copies(candidates).await;
        let (mut evidence, _) = self.judge(candidates, &copies, |_| Err(error.to_owned()));
        let stale = "topics, group offsets, settings and ACLs are as of the last round, so consumers may repeat records";
        evidence.blockers.insert(0, format!("{error}; {stale}"));
        evidence
    }

    async fn examine_source(
        &self,
        link: &Link,
        candidates: &Candidates,
        purpose: Purpose,
        idle: Duration,
        gauge: &Gauge,
    ) -> anyhow::Result<Evidence> {
        let survey = self.survey(link, gauge).await?;
        let mut rest = Evidence::default();
        if purpose != Purpose::Health {
            // First, so that it does not delay the promotion after the last check.
            rest.warnings = survey.compare_broker_settings(&self.context.live_config.get()).await;
        }
        let (first, gathered) = tokio::join!(survey.bounds(&candidates.topics), self.gather(link.id));
        let known_idle = first.iter().filter_map(|(group, bounds)| {
            let end = Some(bounds.as_ref().ok()?.log_end);
            Some(gathered.reports.get(group).filter(|it| it.source_end == end).map_or(0, |it| it.idle_ms))
        });
        let known_idle = Duration::from_millis(known_idle.min().unwrap_or(u64::MAX));
        sleep(idle.saturating_sub(known_idle)).await;

        let mut evidence = self.check_topics(&survey, candidates, &first).await;
        let is_ready = evidence.blockers.is_empty();
        if purpose == Purpose::Health && !is_ready {
            return Ok(evidence);
        }
        let applies = purpose == Purpose::ForcedPromotion || (purpose == Purpose::Promotion && is_ready);
        if applies {
            self.copy_configuration(&survey, candidates, &mut rest).await;
        }
        let stores_for = applies.then_some(purpose);
        self.check_groups(&survey, candidates, &first, &evidence.ends, stores_for, &mut rest).await;
        if applies {
            // One broker's metadata may be stale.
            survey.source().rotate();
            evidence = self.check_topics(&self.survey(link, gauge).await?, candidates, &first).await;
        }
        evidence.blockers.extend(rest.blockers);
        evidence.warnings.extend(rest.warnings);
        Ok(Evidence { groups: rest.groups, not_copied: rest.not_copied, ..evidence })
    }

    /// Checks the topics and their partitions. Blockers that may pass get a moment.
    async fn check_topics(
        &self,
        survey: &Survey<'_>,
        candidates: &Candidates,
        first: &SourceBounds,
    ) -> Evidence {
        let (Candidates { image, topics, .. }, mut blockers) = (candidates, Vec::new());
        if survey.link.is_paused && !topics.is_empty() {
            blockers.push(format!("link {} is paused; resume it", survey.link.name));
        }
        if candidates.is_whole_link {
            blockers.extend(missing_topics(image, survey.link, &survey.topology));
            blockers.extend(survey.hidden_topics().await);
        }
        let defaults = self.context.topic_defaults();
        blockers.extend(
            topics
                .iter()
                .filter_map(|(topic, _)| topic_difference(image, topic, &survey.topology, &defaults)),
        );
        let (deadline, mut backoff) = (Instant::now() + survey.patience, Backoff::fixed(CHECK_INTERVAL));
        loop {
            // The source is read last, so that it shows whatever was written meanwhile.
            let copies = self.copies(candidates).await;
            let last = survey.bounds(topics).await;
            let (evidence, may_pass) = self.judge(candidates, &copies, |group| watched(first, &last, group));
            if evidence.blockers.is_empty() || !may_pass || !backoff.pause_before(deadline).await {
                blockers.extend(evidence.blockers);
                return Evidence { blockers, ..evidence };
            }
        }
    }

    async fn copies(&self, candidates: &Candidates) -> Copies {
        let mut reports = self.gather(candidates.link).await.reports;
        let mut readable = self.consumer_groups.readable_offsets(&candidates.groups()).await;
        for (group, report) in &mut reports {
            // A deposed leader may have sent the report.
            report.is_checked &= readable.get(group).is_some_and(|offsets| offsets.end == report.end);
        }
        // A leader stores a fault before it appends, so current metadata has all faults of these offsets.
        if self.current_image().await.is_err() {
            readable.clear();
        }
        Copies { reports, readable }
    }

    /// Judges each partition. Also returns whether all blockers may pass.
    fn judge(
        &self,
        candidates: &Candidates,
        copies: &Copies,
        source: impl Fn(GroupId) -> Watched,
    ) -> (Evidence, bool) {
        let (image, mut evidence, mut may_pass) = (self.context.metadata.image(), Evidence::default(), true);
        let copied: BTreeSet<Uuid> = image.copied_by(candidates.link).map(|(topic, _)| topic.id).collect();
        for (topic, _) in &candidates.topics {
            let name = &topic.name;
            let Some(linked) = image.linked(&topic.id).filter(|linked| linked.unsealed.is_none()) else {
                evidence
                    .blockers
                    .push(format!("topic {name}: it was promoted or deleted meanwhile; try again"));
                continue;
            };
            let is_copied = copied.contains(&topic.id);
            if !is_copied {
                evidence.blockers.push(format!(
                    "topic {name}: the link excludes it, so records and offsets may be missing"
                ));
            }
            let overtaken = linked.faults.iter().filter(|fault| fault.kind == FaultKind::Overtaken);
            evidence.warnings.extend(overtaken.map(|fault| format!("{name}-{}: {fault}", fault.partition)));
            for (index, group) in (0..).zip(topic.partitions.iter().map(|partition| partition.group)) {
                let (report, readable) = (copies.reports.get(&group), copies.readable.get(&group));
                let end = report.map(|it| it.end).max(readable.map(|it| it.end));
                evidence.ends.extend(end.map(|end| (group, end)));
                let here = report.zip(readable.map(|it| it.start));
                if is_copied && let Some(blocker) = blocker(linked, index, here, &source(group)) {
                    may_pass &= blocker.may_pass;
                    evidence.blockers.push(format!("{name}-{index}: {}", blocker.text));
                }
            }
        }
        (evidence, may_pass)
    }

    async fn copy_configuration(
        &self,
        survey: &Survey<'_>,
        candidates: &Candidates,
        evidence: &mut Evidence,
    ) {
        let names: Vec<String> = candidates.topics.iter().map(|(topic, _)| topic.name.clone()).collect();
        if names.is_empty() {
            return;
        }
        *survey.gauge.lock() = "Copying settings, ACLs and quotas".into();
        let mut round = Round::default();
        // A forced promotion takes the topics with the partitions that were examined.
        let mut topology = survey.topology.clone();
        for (topic, _) in &candidates.topics {
            topology
                .topics
                .entry(topic.name.clone())
                .and_modify(|it| it.leaders.truncate(topic.partitions.len()));
        }
        self.follow_topics(survey.link, survey.source(), &topology, &names, &mut round).await;
        self.follow_access(survey.link.id, survey.source(), &mut round).await;
        evidence.blockers.extend(round.errors);
        evidence.not_copied.extend(round.not_copied.into_iter().filter(|it| it.resource != Resource::Acl));
    }

    async fn check_groups(
        &self,
        survey: &Survey<'_>,
        candidates: &Candidates,
        bounds: &SourceBounds,
        ends: &Ends,
        stores_for: Option<Purpose>,
        evidence: &mut Evidence,
    ) {
        let names: BTreeSet<String> = candidates.topics.iter().map(|(topic, _)| topic.name.clone()).collect();
        let topics = &names & &intact_topics(&candidates.image, survey.link, &survey.topology);
        let (mut committed, unknown) = survey.committed(&topics, true).await;
        evidence.blockers.extend(unknown);
        for (group, _) in committed.iter().filter(|(group, _)| group.is_active) {
            let blocker =
                "it still has members at the source, whose further commits would not be copied; stop them";
            evidence.blockers.push(format!("group {}: {blocker}", shown(&group.name)));
        }
        self.pass_finished(&mut committed, bounds);
        evidence.blockers.extend(self.repetitions(&committed, bounds).into_iter().map(|it| it.text));
        // Stored offsets are protected from periodic copies for minutes, so a refusal should come first.
        if stores_for == Some(Purpose::Promotion) {
            let mut trial = Evidence::default();
            self.check_offsets(survey, committed.clone(), ends, false, &mut trial).await;
            evidence.blockers.extend(trial.blockers);
            if !evidence.blockers.is_empty() {
                evidence.groups = trial.groups;
                return evidence.warnings.extend(trial.warnings);
            }
        }
        self.check_offsets(survey, committed, ends, stores_for.is_some(), evidence).await;
    }

    async fn check_offsets(
        &self,
        survey: &Survey<'_>,
        mut committed: Committed,
        ends: &Ends,
        stores: bool,
        evidence: &mut Evidence,
    ) {
        // Without ends no offset is stored, and the coordinators only report which groups would take theirs.
        let (mut round, no_ends) = (Round::default(), Ends::new());
        let begun = self
            .store_offsets(&committed, if stores { ends } else { &no_ends }, true, survey.gauge, &mut round)
            .await;
        evidence.groups = round.groups;
        committed.retain(|(group, _)| (stores && round.errors.is_empty()) || begun.contains(&group.name));
        let compared =
            self.compare_offsets(survey.source(), committed, ends, Instant::now(), survey.gauge, &mut round);
        for (group, difference) in compared.await {
            let text = format!("group {}: {}", shown(&group), difference.text);
            if !begun.contains(&group) {
                evidence.blockers.push(format!("{text}; try again"));
            } else if difference.is_ahead {
                evidence.warnings.push(format!("{text}; it has begun here, and keeps its own"));
            } else {
                evidence
                    .blockers
                    .push(format!("{text}; it has begun here, so let it catch up, or delete it here"));
            }
        }
        evidence.blockers.extend(round.errors);
    }
}
