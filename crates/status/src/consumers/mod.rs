//! Assesses why consumer groups do not advance. The coordinator compares a group's committed offsets with the fetch
//! positions and memberships of its connections. `health`, `group`, `why` and `top` all show these assessments.
//!
//! [`Examination::new`] selects the partitions that need an explanation. The caller then collects the positions that
//! [`Examination::readers`] names, and passes them to [`Examination::finish`].
//!
//! Must never: report a problem if a healthy application would send the same requests.

mod commits;
mod condition;
mod isolation;
mod setup;
mod stalls;
#[cfg(test)]
mod tests;
mod trends;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use chronik_admin_types::v1::{Diagnosis, GroupPartition};
use chronik_metadata::{ConsumerEviction, MetadataImage};
use chronik_vitals::{
    ClientKey, ConsumerConnection, ConsumerSelection, MAX_TEXT, Membership, PartitionId, prefix, stem,
};
use serde::{Deserialize, Serialize};

use condition::Condition;
pub use isolation::{LastMembers, ReadersByClient};
pub use trends::Trends;

/// A group is stuck once it has had unread records for this long without advancing, in milliseconds.
pub const STUCK_MS: i64 = 60_000;
/// Evictions and crash loops are recognised after this time without progress.
const STALLED_MS: i64 = 10_000;
/// A closed connection counts for this long.
const CLOSED_MAX_AGE_MS: i64 = 60 * 60_000;
/// The most assessments of one group, and the most clients of one assessment.
const MAX_PER_GROUP: usize = 5;
const MAX_CLIENTS: usize = 32;
/// A partition is hot if it gets this percentage of its topic's records, or this multiple of an equal share.
const HOT_PERCENT: u64 = 75;
const HOT_FACTOR: u64 = 4;
/// The most partitions that are examined of a group without committed offsets.
const MAX_UNCOMMITTED: usize = 16;

/// A group, as its coordinator reports it. Share groups are not assessed.
pub struct Group<'a> {
    /// Its name.
    pub name: &'a str,
    /// Its members.
    pub members: Vec<Member<'a>>,
    /// Its partitions with a committed offset, except paused ones.
    pub partitions: Vec<&'a GroupPartition>,
    /// Whether it has any committed offset.
    pub has_offsets: bool,
    /// Whether its assignment is final, and not paused.
    pub is_settled: bool,
}

/// A member of a [`Group`].
#[derive(Clone, Copy)]
pub struct Member<'a> {
    /// Its member id.
    pub id: &'a str,
    /// Its client id.
    pub client_id: &'a str,
    /// Its address.
    pub host: &'a str,
    /// Its partitions.
    pub assignment: &'a [(String, i32)],
}

impl<'a> Member<'a> {
    /// Its client id, as far as connections keep it.
    fn name(&self) -> &'a str {
        prefix(self.client_id, MAX_TEXT)
    }
}

impl Group<'_> {
    /// Whether it has members, none of which has a partition.
    pub fn awaits_assignment(&self) -> bool {
        !self.members.is_empty() && self.members.iter().all(|member| member.assignment.is_empty())
    }
}

/// How grave an [`Assessment`] is, the gravest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Gravity {
    /// A problem that has stopped the group for a minute. Health warns of it.
    Stuck,
    /// Another problem.
    Problem,
    /// Behaviour that is normal for some applications.
    #[serde(other)]
    Observation,
}

/// One result about a group. Nodes of different versions exchange it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assessment {
    /// The group.
    pub group: String,
    /// The partition, such as `orders-3`; empty if it concerns none.
    pub partition: String,
    /// Some of the clients that it concerns.
    pub clients: BTreeSet<ClientKey>,
    /// Its gravity.
    pub gravity: Gravity,
    /// Its description.
    pub diagnosis: Diagnosis,
}

/// Since when a partition has had unread records while its committed offset has not advanced.
pub fn waiting_since_ms(partition: &GroupPartition) -> Option<i64> {
    Some(partition.first_unread_ms?.max(partition.committed_since_ms?))
}

/// A connection that is or was a member of a group.
#[derive(Clone, Copy)]
struct Participant<'a> {
    connection: &'a ConsumerConnection,
    membership: &'a Membership,
}

/// A partition that has waited for a while.
struct Stall<'a> {
    partition: &'a GroupPartition,
    id: PartitionId,
    since_ms: i64,
    member: Option<Member<'a>>,
}

/// A group, and the parts of it that need an explanation.
struct Subject<'a> {
    group: &'a Group<'a>,
    participants: Vec<Participant<'a>>,
    /// For each member, and for the unassigned partitions, the one with the oldest unread records.
    stalls: Vec<Stall<'a>>,
    /// Some present and former partitions of a group without committed offsets, with their members.
    uncommitted: BTreeMap<PartitionId, Option<Member<'a>>>,
    /// Some partitions in which its consumers have recently begun without a committed offset.
    new_partitions: BTreeSet<PartitionId>,
    /// The eviction that an earlier coordinator has stored, unless a consumer has used the group since.
    inherited: Option<&'a ConsumerEviction>,
}

impl<'a> Subject<'a> {
    fn new(
        group: &'a Group<'a>,
        participants: Vec<Participant<'a>>,
        image: &'a MetadataImage,
        now_ms: i64,
    ) -> Self {
        let inherited = image.evictions().get(prefix(group.name, MAX_TEXT)).filter(|stored| {
            stored.is_recent(now_ms)
                && group.members.is_empty()
                && participants.iter().all(|it| it.membership.last_request_ms < stored.last_request_ms)
        });
        let mut oldest = BTreeMap::<Option<&str>, (&GroupPartition, i64)>::new();
        for &partition in &group.partitions {
            if let Some(since_ms) = waiting_since_ms(partition).filter(|since| now_ms - since >= STALLED_MS) {
                let rank =
                    |(it, since): (&GroupPartition, i64)| (now_ms - since < STUCK_MS, it.first_unread_ms);
                let known = oldest.entry(partition.member_id.as_deref()).or_insert((partition, since_ms));
                *known = std::cmp::min_by_key(*known, (partition, since_ms), |it| rank(*it));
            }
        }
        let members: HashMap<_, _> =
            group.members.iter().filter(|_| !oldest.is_empty()).map(|it| (it.id, *it)).collect();
        let stalls = oldest.into_iter().filter_map(|(member_id, (partition, since_ms))| {
            let id = (image.topic(&partition.topic)?.id, partition.partition);
            Some(Stall { partition, id, since_ms, member: member_id.and_then(|id| members.get(id)).copied() })
        });
        let assigned =
            group.members.iter().flat_map(|member| member.assignment.iter().map(|it| (it, Some(*member))));
        let former = participants.iter().rev().flat_map(|it| &it.membership.partitions).map(|it| (it, None));
        let mut uncommitted = BTreeMap::new();
        for ((topic, index), member) in
            assigned.chain(former).take(if group.has_offsets { 0 } else { MAX_UNCOMMITTED })
        {
            if let Some(topic) = image.topic(topic) {
                uncommitted.entry((topic.id, *index)).or_insert(member);
            }
        }
        let new_partitions = setup::new_partitions(&participants, image, now_ms);
        Self { group, participants, stalls: stalls.collect(), uncommitted, new_partitions, inherited }
    }

    fn needs_readers(&self) -> bool {
        !self.stalls.is_empty() || !self.group.has_offsets || !self.new_partitions.is_empty()
    }

    /// The stems of the client ids of its present and former members.
    fn stems(&self) -> BTreeSet<&'a str> {
        let former = self.participants.iter().map(|it| &*it.connection.key.client_id);
        self.group.members.iter().map(Member::name).chain(former).map(stem).collect()
    }

    /// The clients of its latest connections with a matching id.
    fn clients(&self, matches: impl Fn(&str) -> bool) -> BTreeSet<ClientKey> {
        let keys = self.participants.iter().rev().map(|it| &it.connection.key);
        keys.filter(|key| matches(&key.client_id)).take(MAX_CLIENTS).cloned().collect()
    }

    /// The members without a partition, while others have some. Streams gives such members standby tasks.
    fn idle_members(&self) -> Vec<&'a str> {
        let is_known = self.group.is_settled && !self.group.awaits_assignment();
        let idle = self.group.members.iter().filter(|it| is_known && it.assignment.is_empty());
        idle.map(Member::name).filter(|name| !chronik_vitals::is_streams_thread(name)).collect()
    }
}

/// The positions that the nodes have reported.
struct Readers<'a> {
    by_stem: HashMap<&'a str, Vec<&'a ConsumerConnection>>,
    /// Whether every node has reported.
    is_complete: bool,
}

/// A condition, with the partition and the clients that it concerns.
struct Finding<'a> {
    condition: Condition,
    partition: Option<(&'a str, i32)>,
    clients: BTreeSet<ClientKey>,
}

/// An assessment of the groups of one coordinator.
pub struct Examination<'a> {
    subjects: Vec<Subject<'a>>,
    image: &'a MetadataImage,
    now_ms: i64,
}

impl<'a> Examination<'a> {
    /// `members` are the coordinator's connections that have been members of groups.
    pub fn new(
        groups: &'a [Group<'a>],
        members: &'a [ConsumerConnection],
        image: &'a MetadataImage,
        now_ms: i64,
    ) -> Self {
        let mut by_group = HashMap::<&str, Vec<_>>::new();
        for connection in members {
            if connection.state.closed_ms.is_none_or(|closed| now_ms - closed < CLOSED_MAX_AGE_MS) {
                for membership in &connection.state.memberships {
                    by_group
                        .entry(&membership.group)
                        .or_default()
                        .push(Participant { connection, membership });
                }
            }
        }
        let subjects = groups.iter().filter_map(|group| {
            let participants = by_group.remove(prefix(group.name, MAX_TEXT)).unwrap_or_default();
            let is_used = !participants.is_empty()
                || !group.members.is_empty()
                || image.evictions().contains_key(prefix(group.name, MAX_TEXT));
            is_used.then(|| Subject::new(group, participants, image, now_ms))
        });
        Self { subjects: subjects.collect(), image, now_ms }
    }

    /// The changes that bring the stored evictions of these groups up to date.
    pub fn eviction_changes(&self) -> impl Iterator<Item = (String, Option<ConsumerEviction>)> {
        self.subjects.iter().filter(|it| it.inherited.is_none()).filter_map(|subject| {
            let (group, found) =
                (prefix(subject.group.name, MAX_TEXT), stalls::lasting_eviction(subject, self.now_ms));
            let stored = self.image.evictions().get(group).map(|it| it.last_request_ms);
            (stored != found.as_ref().map(|it| it.last_request_ms)).then(|| (group.to_owned(), found))
        })
    }

    /// The connections whose positions are needed; `None` if there are none.
    pub fn readers(&self) -> Option<ConsumerSelection> {
        let subjects = || self.subjects.iter().filter(|it| it.needs_readers());
        let stems: BTreeSet<_> = subjects().flat_map(Subject::stems).map(str::to_owned).collect();
        let stalled = subjects().flat_map(|it| &it.stalls).map(|stall| stall.id);
        let without_offsets =
            subjects().flat_map(|it| it.uncommitted.keys().chain(&it.new_partitions)).copied();
        let partitions = stalled.chain(without_offsets).collect();
        (!stems.is_empty()).then_some(ConsumerSelection::Readers { stems, partitions })
    }

    /// Returns the assessments by group, the gravest of each group first. `is_complete` is false if a node has not reported.
    pub fn finish(
        self,
        readers: &[ConsumerConnection],
        is_complete: bool,
        trends: &mut Trends,
    ) -> Vec<Assessment> {
        let mut by_stem = HashMap::<&str, Vec<_>>::new();
        for reader in readers {
            by_stem.entry(stem(&reader.key.client_id)).or_default().push(reader);
        }
        let (readers, now_ms) = (Readers { by_stem, is_complete }, self.now_ms);
        trends.update(self.subjects.iter().map(|it| it.group));
        trends.habits.update(self.subjects.iter().map(|it| it.group), now_ms);
        let mut all = Vec::new();
        for subject in &self.subjects {
            let mut findings = stalls::explain(subject, &readers, &trends.habits, now_ms);
            if !subject.group.has_offsets {
                findings.extend(stalls::never_committed(subject, &readers, self.image, now_ms));
            }
            findings.extend(capacity(subject, trends, now_ms));
            findings.extend(setup::began_at_end(subject, &readers, self.image));
            findings.extend(setup::shared_group(subject));
            let mut assessments: Vec<_> =
                findings.into_iter().map(|it| it.assess(subject.group.name, now_ms)).collect();
            assessments.sort_by_key(|it| it.gravity);
            all.extend(assessments.into_iter().take(MAX_PER_GROUP));
        }
        all
    }
}

/// Finds a member that falls behind, or else members without a partition.
fn capacity<'a>(subject: &Subject<'a>, trends: &Trends, now_ms: i64) -> Option<Finding<'a>> {
    let (group, idle) = (subject.group, subject.idle_members());
    let (members, idle_members) = (group.members.len() as u64, idle.len() as u64);
    let slow = group.partitions.iter().filter(|it| trends.falls_behind(group.name, it, now_ms));
    if let Some(partition) = slow.min_by_key(|it| it.first_unread_ms) {
        let member = group.members.iter().find(|it| Some(it.id) == partition.member_id.as_deref())?;
        let assigned = group.members.iter().flat_map(|it| it.assignment);
        let partitions = assigned.filter(|(topic, _)| *topic == partition.topic).count() as u64;
        let lagging = || group.partitions.iter().filter(|it| trends.lags(group.name, it));
        let can_grow = lagging().filter(|it| it.member_id == partition.member_id).count() > 1;
        let is_alone = partitions > 1 && lagging().filter(|it| it.topic == partition.topic).count() == 1;
        let is_hot =
            |percent: &u64| partitions > 1 && *percent >= HOT_PERCENT.min(HOT_FACTOR * 100 / partitions);
        let lag = partition.lag?.unsigned_abs();
        let condition = match trends.percent_of_topic(group.name, partition).filter(is_hot) {
            Some(percent) => Condition::HotPartition { lag, percent, partitions },
            None => Condition::Slow {
                lag,
                oldest_ms: partition.first_unread_ms?,
                members,
                idle_members,
                can_grow,
                is_alone,
            },
        };
        let clients = subject.clients(|id| id == member.name());
        return Some(Finding {
            condition,
            partition: Some((&partition.topic, partition.partition)),
            clients,
        });
    }
    (!idle.is_empty()).then(|| {
        let idle = BTreeSet::from_iter(idle);
        let clients = subject.clients(|id| idle.contains(id));
        Finding { condition: Condition::IdleMembers { members, idle_members }, partition: None, clients }
    })
}
