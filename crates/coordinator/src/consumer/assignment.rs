//! Keeps the target assignment in step with the subscriptions and with the topics of the cluster.
//!
//! Nothing here runs by itself: heartbeats find out that the catalog has changed, so a group without members costs nothing.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use super::assignors::{Assignor, Cohort};
use super::member::STRING_BYTES;
use super::{ConsumerGroup, Environment, Member, PARTITION_BYTES, Subscription};
use crate::KnownTopic;

/// The least time between two evaluations of a regular expression while the catalog changes, in milliseconds.
const MIN_REGEX_AGE_MS: u64 = 10_000;
/// The time after which a regular expression is evaluated again in any case, because ACLs may have changed.
const MAX_REGEX_AGE_MS: u64 = 600_000;

/// The topics that match a regular expression.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Resolution {
    /// The names, sorted.
    pub topics: Vec<StrBytes>,
    /// The version of the catalog that they come from.
    pub version: u64,
    /// When they were found, in milliseconds since 1970.
    pub resolved_at_ms: i64,
}

#[derive(Debug)]
pub(super) struct ResolvedRegex {
    pub resolution: Resolution,
    /// The version of the catalog and the monotonic time of the last evaluation on this coordinator.
    pub evaluated: Option<(u64, u64)>,
}

impl ConsumerGroup {
    /// Whether the caller must evaluate the expression before the heartbeat. An outdated expression is reported to one
    /// member only.
    pub(super) fn needs_resolution(&mut self, regex: &StrBytes, env: &Environment<'_>) -> bool {
        let Some(known) = self.regexes.get_mut(regex) else { return true };
        let (version, now) = (env.catalog.version(), env.now.monotonic_ms);
        let is_outdated = known.evaluated.is_none_or(|(then, at)| {
            now.saturating_sub(at) >= if then == version { MAX_REGEX_AGE_MS } else { MIN_REGEX_AGE_MS }
        });
        if is_outdated {
            known.evaluated = Some((version, now));
        }
        is_outdated
    }

    /// Notes what an expression matches. The group epoch grows if that has changed.
    pub(super) fn resolve(&mut self, regex: StrBytes, resolution: Resolution, env: &Environment<'_>) {
        let evaluated = Some((resolution.version, env.now.monotonic_ms));
        match self.regexes.get_mut(&regex) {
            Some(known) if known.resolution.topics == resolution.topics => {
                known.evaluated = evaluated;
                return;
            }
            Some(_) => self.increment_epoch(),
            None => {}
        }
        self.set_regex(regex, Some(ResolvedRegex { resolution, evaluated }));
    }

    pub(super) fn set_regex(&mut self, regex: StrBytes, resolved: Option<ResolvedRegex>) {
        if let Some(before) = self.regexes.remove(&regex) {
            self.regex_bytes -= self.bytes_of_regex(&regex, &before.resolution);
        }
        if let Some(resolved) = resolved {
            self.regex_bytes += self.bytes_of_regex(&regex, &resolved.resolution);
            self.regexes.insert(regex.clone(), resolved);
        }
        self.outdated.regexes.insert(regex);
    }

    pub(super) fn bytes_of_regex(&self, regex: &StrBytes, resolution: &Resolution) -> usize {
        let strings = resolution.topics.iter().chain([regex, &self.id]);
        strings.map(|text| STRING_BYTES + 2 * text.len()).sum()
    }

    pub(super) fn forget_unused_regexes(&mut self) {
        let used: HashSet<_> = self.members().filter_map(|m| m.profile.subscription.regex.as_ref()).collect();
        let unused: Vec<_> = self.regexes.keys().filter(|regex| !used.contains(regex)).cloned().collect();
        for regex in unused {
            self.set_regex(regex, None);
        }
    }

    /// Returns the names that a subscription stands for. A name may occur twice.
    pub(super) fn names<'a>(&'a self, subscription: &'a Subscription) -> impl Iterator<Item = &'a StrBytes> {
        let matched = subscription.regex.as_ref().and_then(|regex| self.regexes.get(regex));
        subscription.topics.iter().chain(matched.into_iter().flat_map(|known| &known.resolution.topics))
    }

    /// Returns the names of all topics to which a member is subscribed.
    pub fn subscribed_topics(&self) -> BTreeSet<StrBytes> {
        let distinct: HashSet<_> = self.members().map(|member| &member.profile.subscription).collect();
        distinct.into_iter().flat_map(|subscription| self.names(subscription)).cloned().collect()
    }

    /// Returns the assignor that most members prefer.
    pub fn assignor(&self) -> Assignor {
        let votes = |assignor| self.members().filter(|m| m.profile.assignor == Some(assignor)).count();
        if votes(Assignor::Range) > votes(Assignor::Uniform) { Assignor::Range } else { Assignor::Uniform }
    }

    /// Notices changes of topics, and computes a new target assignment if one is due.
    pub(super) fn update_assignment(&mut self, env: &Environment<'_>) {
        if self.epoch == self.assignment_epoch && self.topics_version != Some(env.catalog.version()) {
            let before = self.topics_hash;
            self.look_up_topics(env);
            if self.topics_hash != before {
                self.increment_epoch();
            }
        }
        if self.epoch > self.assignment_epoch && env.now.monotonic_ms >= self.next_assignment_ms {
            self.assign(env);
        }
    }

    fn look_up_topics(&mut self, env: &Environment<'_>) {
        self.topics_version = Some(env.catalog.version());
        let found = |name: StrBytes| env.catalog.topic(&name).map(|topic| (name, topic));
        self.topics = self.subscribed_topics().into_iter().filter_map(found).collect();
        self.topics_hash = hash(&self.topics);
        let bytes = |topic: &KnownTopic| STRING_BYTES + topic.partitions as usize * PARTITION_BYTES;
        self.topics_bytes = self.topics.values().map(bytes).sum();
    }

    /// Computes the target assignment for the current group epoch.
    pub(super) fn assign(&mut self, env: &Environment<'_>) {
        self.forget_unused_regexes();
        self.look_up_topics(env);
        // Static members come first, by instance id, so that their ranges do not depend on their member ids.
        let mut members: Vec<&Member> = self.members().collect();
        members.sort_by_key(|member| (member.profile.instance_id.is_none(), &member.profile.instance_id));
        let previous: Vec<_> = members.iter().map(|member| &member.target).collect();
        let targets = self.assignor().assign(&self.cohorts(&members), &previous);
        let changed = members.iter().zip(targets).filter(|(member, target)| member.target != *target);
        let changed: Vec<_> = changed.map(|(member, target)| (member.id.clone(), target)).collect();
        for (id, target) in changed {
            if let Some(member) = self.members.get_mut(&id) {
                member.target = target;
                self.outdated.members.insert(id);
            }
        }
        let subscribed: HashSet<Uuid> = self.topics.values().map(|topic| topic.id).collect();
        self.repositioned.retain(|at| subscribed.contains(&at.0) || self.holders.contains_key(at));
        (self.assignment_epoch, self.assigned_at_ms) = (self.epoch, env.now.unix_ms);
        self.next_assignment_ms = env.now.after(env.settings.assignment_interval_ms);
        self.outdated.epochs = true;
    }

    fn cohorts(&self, members: &[&Member]) -> Vec<Cohort> {
        let (mut cohorts, mut indexes) = (Vec::new(), HashMap::new());
        for (index, member) in members.iter().enumerate() {
            let subscription = &member.profile.subscription;
            let cohort = *indexes.entry(subscription).or_insert_with(|| {
                let names: BTreeSet<_> = self.names(subscription).collect();
                let topics = names.into_iter().filter_map(|name| self.topics.get(name)).copied().collect();
                cohorts.push(Cohort { topics, members: Vec::new() });
                cohorts.len() - 1
            });
            cohorts[cohort].members.push(index);
        }
        cohorts
    }
}

/// Returns FNV-1a of the topics' ids and sizes. The value is stored, so it must not depend on the build.
pub(crate) fn hash(topics: &BTreeMap<StrBytes, KnownTopic>) -> i64 {
    let bytes = |topic: &KnownTopic| topic.id.into_bytes().into_iter().chain(topic.partitions.to_be_bytes());
    let step = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
    topics.values().flat_map(bytes).fold(0xcbf2_9ce4_8422_2325, step) as i64
}
