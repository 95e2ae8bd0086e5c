//! The timelines of the archive. A timeline is a folder in the object store that holds one history of the cluster.
//!
//! Before a node uploads anything, it gets a numbered [`Claim`] here and stores it in the timeline. A copy of the
//! cluster's disks lacks the claims that were made after it was taken, and so recognises the timeline as another
//! history's. It then begins a timeline of its own, in which each partition *inherits* its segments from before the fork.
//!
//! A standby that is promoted leaves a *fence* in its primary's timeline. Once the primary has read it, it rejects records.
//!
//! Must never: take another history's claim for its own, or let a copy delete a timeline that its original abandoned.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::{BrokerId, MetadataImage, Outcome, Topic};

/// How many processes of a node are remembered.
const MAX_PROCESSES: usize = 16;
/// Begins the suffix of the timelines of a clone that has kept its original's cluster id.
pub const CLONE_PREFIX: &str = "clone-";

/// The current timeline, and those that the cluster has left.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Timelines {
    /// The current timeline, unless its name is the cluster id.
    current: Option<String>,
    fork: Option<Fork>,
    is_metadata_recovered: bool,
    last_claim: u64,
    writers: Arc<BTreeMap<BrokerId, Writer>>,
    earlier: Arc<Vec<EarlierTimeline>>,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    fences: BTreeSet<Fence>,
    /// They may still be in the store, or in a listing of it.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    lifted_fences: BTreeSet<Fence>,
}

/// The evidence that a standby of the cluster was promoted.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Fence {
    /// The cluster id of the standby.
    pub standby: String,
    /// A random number, so that lifting one fence does not lift a later one of the same standby.
    pub id: u32,
}

/// Why the cluster must leave its timeline.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Fork {
    /// The operator has declared a rollback, which abandons the timeline.
    Rollback,
    /// The operator has declared this cluster a clone.
    Clone,
    /// Another history has written to the timeline, and this cluster runs where it ran before.
    Divergence,
    /// Another history has written to the timeline, and this cluster may be a clone.
    SuspectedClone,
}

impl Fork {
    /// Whether the new timeline waits for the operator. A clone would copy the whole archive, which few clones need.
    pub fn awaits_operator(self) -> bool {
        matches!(self, Self::Clone | Self::SuspectedClone)
    }
}

/// The evidence that a process has uploaded objects after one entry of the metadata log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Claim {
    /// It grows with each claim of the cluster.
    pub number: u64,
    /// The node.
    pub node: BrokerId,
    /// A random number that the node has drawn at its start.
    pub process: u64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Writer {
    location: String,
    /// The recent processes, each with the number of its last claim, in the order of these numbers.
    processes: Vec<(u64, u64)>,
    /// The last claim of the processes before them.
    forgotten: u64,
}

/// A timeline that the cluster has left, or another one that the operator has abandoned.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EarlierTimeline {
    /// Its name.
    pub name: String,
    /// When it was left or abandoned, in milliseconds since 1970.
    pub at_ms: i64,
    /// If it is abandoned, the time of its last object by the store's clock. A later object proves that it is in use.
    pub ended_ms: Option<i64>,
    /// Whether it was left because a recovery lost the last claims. Its records then continue the surviving logs.
    pub continues_logs: bool,
    /// The partitions that have yet to inherit from it, by topic.
    partitions: BTreeMap<Uuid, BTreeSet<i32>>,
}

/// A change of the [`Timelines`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum TimelineChange {
    /// Numbers a claim, unless the cluster must leave the timeline.
    Claim {
        /// The node.
        node: BrokerId,
        /// See [`Claim::process`].
        process: u64,
        /// Hashes of the node's host name, address and data directory.
        location: String,
    },
    /// Records that another history has written to the timeline.
    Diverge(Fork),
    /// Begins the next timeline, if the cluster must leave this one.
    Begin {
        /// Its name.
        name: String,
        /// The time, in milliseconds since 1970.
        now_ms: i64,
        /// The time of the last object of the timeline that is left.
        last_write_ms: i64,
    },
    /// Records that these partitions have inherited their segments.
    Inherit(Vec<(Uuid, i32)>),
    /// Lets retention and purges delete from another timeline.
    Abandon {
        /// Its name.
        name: String,
        /// The time, in milliseconds since 1970.
        now_ms: i64,
        /// The time of its last object.
        last_write_ms: i64,
    },
    /// Forgets a timeline that is deleted.
    Forget(String),
    /// Records fences that a node has read, unless they were lifted.
    Fence(BTreeSet<Fence>),
    /// Lifts fences.
    Lift(BTreeSet<Fence>),
}

impl Timelines {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Why the cluster must not write to its timeline any more; `None` if it may.
    pub fn fork(&self) -> Option<Fork> {
        self.fork
    }

    /// The number of the last claim in this timeline; 0 if there is none.
    pub fn last_claim(&self) -> u64 {
        self.last_claim
    }

    /// Whether this history has made the claim.
    pub fn has_made(&self, claim: &Claim) -> bool {
        self.writers.get(&claim.node).is_some_and(|writer| {
            let process = writer.processes.iter().find(|(process, _)| *process == claim.process);
            claim.number <= process.map_or(writer.forgotten, |(_, last)| *last)
        })
    }

    /// Where a node ran at its last claim.
    pub fn location(&self, node: BrokerId) -> Option<&str> {
        self.writers.get(&node).map(|writer| writer.location.as_str())
    }

    /// The fences in force. The cluster rejects records while there is one.
    pub fn fences(&self) -> &BTreeSet<Fence> {
        &self.fences
    }

    /// Whether the fence is in force or was lifted.
    pub fn has_recorded(&self, fence: &Fence) -> bool {
        self.fences.contains(fence) || self.lifted_fences.contains(fence)
    }

    /// The timelines that were left or abandoned.
    pub fn earlier(&self) -> &[EarlierTimeline] {
        &self.earlier
    }

    /// The timeline from which a partition has yet to inherit.
    pub fn source(&self, topic: Uuid, partition: i32) -> Option<&EarlierTimeline> {
        self.earlier.iter().find(|one| one.partitions.get(&topic).is_some_and(|all| all.contains(&partition)))
    }

    /// A timeline from which a partition of the topic has yet to inherit.
    pub fn source_of_topic(&self, topic: Uuid) -> Option<&EarlierTimeline> {
        self.earlier.iter().find(|one| one.partitions.contains_key(&topic))
    }

    /// Like [`EarlierTimeline::continues_logs`], for the current timeline.
    pub fn continues_logs(&self) -> bool {
        self.is_metadata_recovered && !matches!(self.fork, Some(Fork::Rollback | Fork::Clone))
    }

    /// Records that the metadata continues from a copy that may lack the last claims.
    pub(super) fn note_metadata_recovery(&mut self) {
        self.is_metadata_recovered = true;
    }

    /// Records that the disks were restored from snapshots. A cluster that may be a clone stays paused, because the
    /// rollback would abandon its original's timeline.
    pub fn note_rollback(&mut self) {
        self.fork = self.fork.filter(|fork| fork.awaits_operator()).or(Some(Fork::Rollback));
        self.is_metadata_recovered = false;
    }

    /// Records that this is a clone of the cluster `original`.
    pub fn note_clone(&mut self, original: impl Into<String>) {
        self.current.get_or_insert_with(|| original.into());
        self.diverge(Fork::Clone);
        self.fences.clear();
    }

    fn diverge(&mut self, fork: Fork) {
        self.fork = Some(fork);
        // The other history may still inherit from them.
        for earlier in Arc::make_mut(&mut self.earlier) {
            (earlier.ended_ms, earlier.continues_logs) = (None, false);
        }
    }

    fn claim(&mut self, node: BrokerId, process: u64, location: String) -> u64 {
        (self.last_claim, self.is_metadata_recovered) = (self.last_claim + 1, false);
        let writer = Arc::make_mut(&mut self.writers).entry(node).or_default();
        writer.location = location;
        writer.processes.retain(|(other, _)| *other != process);
        writer.processes.push((process, self.last_claim));
        if writer.processes.len() > MAX_PROCESSES {
            writer.forgotten = writer.processes.remove(0).1;
        }
        self.last_claim
    }

    fn inherit(&mut self, partitions: &[(Uuid, i32)]) {
        for earlier in Arc::make_mut(&mut self.earlier) {
            for (topic, partition) in partitions {
                earlier.partitions.entry(*topic).or_default().remove(partition);
            }
            earlier.partitions.retain(|_, waiting| !waiting.is_empty());
        }
    }

    fn abandon(&mut self, name: String, at_ms: i64, ended_ms: Option<i64>) {
        let earlier = Arc::make_mut(&mut self.earlier);
        match earlier.iter_mut().find(|one| one.name == name) {
            Some(one) => (one.at_ms, one.ended_ms) = (at_ms, ended_ms),
            None => earlier.push(EarlierTimeline { name, at_ms, ended_ms, ..EarlierTimeline::default() }),
        }
    }
}

impl EarlierTimeline {
    /// The partitions that have yet to inherit from it. Their topics may be deleted.
    pub fn partitions(&self) -> impl Iterator<Item = (Uuid, i32)> {
        self.partitions.iter().flat_map(|(topic, all)| all.iter().map(|partition| (*topic, *partition)))
    }
}

/// The id of the cluster that began a timeline, whose name is `ID` or `ID.SUFFIX`.
pub fn cluster_id_of(timeline: &str) -> &str {
    timeline.split_once('.').map_or(timeline, |(id, _)| id)
}

/// The part of a timeline's name that all timelines of one cluster share: `ID`, or `ID.clone-SUFFIX` for a clone that was
/// not marked, and so has its original's id.
pub fn owner_of(timeline: &str) -> &str {
    let mut parts = timeline.split('.');
    let id = parts.next().unwrap_or(timeline);
    match parts.next().filter(|suffix| suffix.starts_with(CLONE_PREFIX)) {
        Some(suffix) => &timeline[..id.len() + 1 + suffix.len()],
        None => id,
    }
}

impl MetadataImage {
    /// The timelines of the archive.
    pub fn timelines(&self) -> &Timelines {
        &self.timelines
    }

    /// The name of the current timeline, which is the cluster's folder in the object store.
    pub fn timeline(&self) -> Option<&str> {
        self.timelines.current.as_deref().or(self.cluster_id())
    }

    /// Whether a timeline has this cluster's id. Those of a marked clone's original do not.
    pub fn shares_id_with(&self, timeline: &str) -> bool {
        Some(cluster_id_of(timeline)) == self.cluster_id()
    }

    /// The [`owner_of`] this cluster's timelines.
    pub fn timeline_owner(&self) -> Option<&str> {
        self.timeline().filter(|current| self.shares_id_with(current)).map(owner_of).or(self.cluster_id())
    }

    /// Whether a timeline is this cluster's, and not that of its original or of one of its clones.
    pub fn owns_timeline(&self, timeline: &str) -> bool {
        Some(owner_of(timeline)) == self.timeline_owner()
    }

    /// The earlier timelines that this cluster may delete from once they are unused.
    pub fn abandoned_timelines(&self) -> impl Iterator<Item = &EarlierTimeline> {
        self.timelines.earlier.iter().filter(|one| one.ended_ms.is_some() && self.owns_timeline(&one.name))
    }

    /// Whether a topic that exists or can be undeleted has yet to inherit from the timeline.
    pub fn inherits_from(&self, earlier: &EarlierTimeline) -> bool {
        earlier.partitions.keys().any(|id| self.topic_by_id(id).is_some() || self.deleted.contains_key(id))
    }

    pub(super) fn change_timelines(&mut self, current: &str, change: TimelineChange) -> Outcome {
        let (is_current, must_leave) = (self.timeline() == Some(current), self.timelines.fork.is_some());
        match change {
            TimelineChange::Lift(fences) => {
                self.timelines.fences.retain(|fence| !fences.contains(fence));
                self.timelines.lifted_fences.extend(fences);
            }
            TimelineChange::Fence(fences) => {
                if is_current {
                    self.timelines.fences.extend(&fences - &self.timelines.lifted_fences);
                }
            }
            _ if !is_current || must_leave != matches!(change, TimelineChange::Begin { .. }) => {}
            TimelineChange::Claim { node, process, location } => {
                return Outcome::ArchiveClaimed { number: self.timelines.claim(node, process, location) };
            }
            TimelineChange::Diverge(fork) => self.timelines.diverge(fork),
            TimelineChange::Begin { name, now_ms, last_write_ms } => {
                self.begin_timeline(current, name, now_ms, last_write_ms);
            }
            TimelineChange::Inherit(partitions) => self.timelines.inherit(&partitions),
            TimelineChange::Abandon { name, now_ms, last_write_ms } => {
                self.timelines.abandon(name, now_ms, Some(last_write_ms));
            }
            TimelineChange::Forget(name) => {
                Arc::make_mut(&mut self.timelines.earlier).retain(|one| one.name != name);
            }
        }
        Outcome::TimelinesChanged
    }

    fn begin_timeline(&mut self, left: &str, name: String, at_ms: i64, last_write_ms: i64) {
        let before = &self.timelines;
        let mut earlier = before.earlier.to_vec();
        earlier.retain(|one| one.ended_ms.is_some() || self.inherits_from(one));
        // A partition that still inherits from an earlier timeline keeps that source.
        let waiting = |topic: &Topic| {
            let all = 0..topic.partitions.len() as i32;
            let waiting: BTreeSet<i32> =
                all.filter(|index| before.source(topic.id, *index).is_none()).collect();
            (!waiting.is_empty()).then_some((topic.id, waiting))
        };
        // The name stays if nothing was ever archived under it.
        if name != left {
            let deleted = self.deleted.values().map(|deleted| &deleted.topic);
            earlier.push(EarlierTimeline {
                name: left.to_owned(),
                at_ms,
                ended_ms: (before.fork == Some(Fork::Rollback)).then_some(last_write_ms),
                continues_logs: before.continues_logs(),
                partitions: self.topics().map(|topic| &**topic).chain(deleted).filter_map(waiting).collect(),
            });
        }
        self.timelines = Timelines {
            // No standby has taken the place of a clone.
            fences: if owner_of(&name) == owner_of(left) { before.fences.clone() } else { BTreeSet::new() },
            lifted_fences: before.lifted_fences.clone(),
            current: Some(name),
            earlier: Arc::new(earlier),
            ..Timelines::default()
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Command;
    use crate::level::TIMELINE_LEVEL;

    fn cluster() -> MetadataImage {
        let mut image = MetadataImage::new();
        image.apply(Command::SetClusterId { cluster_id: "c".into(), level: TIMELINE_LEVEL }).unwrap();
        image
    }

    fn claim(image: &mut MetadataImage, process: u64) -> Option<Claim> {
        match image.change_timelines("c", TimelineChange::Claim { node: 1, process, location: "here".into() })
        {
            Outcome::ArchiveClaimed { number } => Some(Claim { number, node: 1, process }),
            _ => None,
        }
    }

    fn begin(image: &mut MetadataImage, left: &str, name: &str) {
        image
            .change_timelines(left, TimelineChange::Begin { name: name.into(), now_ms: 9, last_write_ms: 5 });
    }

    #[test]
    fn a_copy_and_its_original_share_only_the_claims_before_the_fork() {
        let mut original = cluster();
        let shared: Vec<_> = (0..40).map(|process| claim(&mut original, process).unwrap()).collect();
        let mut copy: MetadataImage =
            serde_json::from_str(&serde_json::to_string(&original).unwrap()).unwrap();
        let (of_original, of_copy) = (claim(&mut original, 39).unwrap(), claim(&mut copy, 77).unwrap());
        assert_eq!(of_original.number, of_copy.number);
        for (image, own, other) in [(original, of_original, of_copy), (copy, of_copy, of_original)] {
            assert!(shared.iter().chain([&own]).all(|claim| image.timelines.has_made(claim)));
            assert!(!image.timelines.has_made(&other));
        }
    }

    #[test]
    fn a_timeline_is_left_once_and_takes_no_claim_after_the_fork() {
        let mut image = cluster();
        begin(&mut image, "c", "c.0");
        image.timelines.note_rollback();
        assert_eq!((claim(&mut image, 1), image.timeline()), (None, Some("c")));
        begin(&mut image, "c", "c.1");
        begin(&mut image, "c", "c.2");
        assert_eq!((claim(&mut image, 1), image.timeline()), (None, Some("c.1")));
    }

    #[test]
    fn a_recovery_continues_from_the_archive_even_if_it_has_lost_all_claims() {
        let (mut image, (lost, partitions)) = (cluster(), Default::default());
        image.apply(Command::Recover { lost, partitions, metadata_from: Some(1), now_ms: 1 }).unwrap();
        image.timelines.diverge(Fork::SuspectedClone);
        assert!(image.timelines.continues_logs());
        image.timelines.note_rollback();
        assert!(!image.timelines.continues_logs());
    }

    #[test]
    fn a_clone_abandons_nothing_even_after_a_rollback() {
        let mut image = cluster();
        image.timelines.note_rollback();
        begin(&mut image, "c", "c.1");
        assert_eq!(image.timelines.earlier[0].ended_ms, Some(5));
        image.timelines.note_clone("c");
        image.timelines.note_rollback();
        begin(&mut image, "c.1", "d");
        let earlier: Vec<_> = image.timelines.earlier.iter().map(|one| (&*one.name, one.ended_ms)).collect();
        assert_eq!(earlier, [("c.1", None)]);
    }

    #[test]
    fn a_rollback_of_a_suspected_clone_abandons_nothing() {
        let mut image = cluster();
        image.timelines.diverge(Fork::SuspectedClone);
        image.timelines.note_rollback();
        assert_eq!(image.timelines.fork(), Some(Fork::SuspectedClone));
        begin(&mut image, "c", "c.1");
        assert_eq!(image.abandoned_timelines().count(), 0);
    }

    #[test]
    fn an_unmarked_clone_does_not_own_the_timelines_that_its_disks_list_as_abandoned() {
        let mut image = cluster();
        image.timelines.note_rollback();
        begin(&mut image, "c", "c.1");
        assert!(image.abandoned_timelines().map(|one| &one.name).eq(["c"]));
        assert!(!image.owns_timeline("c.clone-2"));
        image.timelines.note_rollback();
        begin(&mut image, "c.1", "c.clone-2");
        assert_eq!(image.abandoned_timelines().count(), 0);
        let owned = ["c", "c.1", "c.clone-2.3", "c.clone-23"].map(|name| image.owns_timeline(name));
        assert_eq!(owned, [false, false, true, false]);
    }

    #[test]
    fn a_fence_outlasts_a_rollback_but_not_a_clone_and_is_lifted_for_good() {
        let fence = |id| BTreeSet::from([Fence { standby: "s".into(), id }]);
        let mut image = cluster();
        image.change_timelines("c", TimelineChange::Fence(fence(1)));
        image.timelines.note_rollback();
        let mut clone = image.clone();
        begin(&mut clone, "c", "c.clone-1");
        clone.change_timelines("c", TimelineChange::Fence(fence(1)));
        assert!(clone.timelines.fences().is_empty());

        begin(&mut image, "c", "c.1");
        assert_eq!(*image.timelines.fences(), fence(1));
        image.change_timelines("c.1", TimelineChange::Lift(fence(1)));
        for id in [1, 2] {
            image.change_timelines("c.1", TimelineChange::Fence(fence(id)));
        }
        assert_eq!(*image.timelines.fences(), fence(2));
    }
}
