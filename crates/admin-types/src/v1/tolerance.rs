//! How many nodes and racks the cluster can lose.

use std::collections::{BTreeMap, BTreeSet};

use chronik_planner::Tolerance;
use chronik_util::majority;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::STALE;
use super::{Access, AclRule, Endpoint, Resource, Scope};
use crate::units::count;

/// The cluster's present fault tolerance.
pub const FAULT_TOLERANCE: Endpoint<(), FaultTolerance, 0> = Endpoint::read(
    "/admin/v1/fault-tolerance",
    Access::Read,
    &[Resource::Cluster, Resource::Topic(Scope::Any)],
)
.acl(AclRule::Handler)
.describe("cluster", "How many nodes and racks the cluster can lose now, and what limits that.")
.query(&[STALE]);

/// The most topics in [`ToleratedLoss::limiting_topics`].
const MAX_LISTED_TOPICS: usize = 20;

/// `GET /admin/v1/fault-tolerance`: how many more nodes, or racks, can fail in the worst case while the metadata has a
/// quorum and every partition accepts writes with `acks=all`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FaultTolerance {
    /// The tolerated loss of nodes. Unknown while the responding node has no metadata leader.
    pub nodes: Option<ToleratedLoss>,
    /// The tolerated loss of racks. Also null if the nodes are not in different racks.
    pub racks: Option<ToleratedLoss>,
}

/// A figure of [`FaultTolerance`], and its cause.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ToleratedLoss {
    /// How many can fail.
    pub count: u64,
    /// Whether one more failure can stop the metadata.
    pub limited_by_metadata: bool,
    /// The topics in which one more failure can stop a partition; at most 20.
    pub limiting_topics: Vec<String>,
    /// The number of all such topics.
    pub limiting_topics_total: u64,
}

impl FaultTolerance {
    /// A replica that lags by at most this many bytes counts as caught up, because that much may be in flight. ISR
    /// membership does not prove that: a new leader counts every live replica until the allowed lag time has passed.
    pub const MAX_LAG_BYTES: u64 = 4 << 20;

    /// Returns the figures, such as `2 nodes or 1 rack`.
    pub fn in_words(&self) -> String {
        match (&self.nodes, &self.racks) {
            (None, _) => "unknown".into(),
            (Some(nodes), Some(racks)) if nodes.count > 0 => match racks.count {
                0 => format!("{} but no rack", count(nodes.count, "node")),
                racks => format!("{} or {}", count(nodes.count, "node"), count(racks, "rack")),
            },
            (Some(nodes), _) => count(nodes.count, "node"),
        }
    }

    /// Returns the figures, and the cause of the lower one.
    pub fn with_cause(&self) -> String {
        let lowest = [&self.nodes, &self.racks].into_iter().flatten().min_by_key(|loss| loss.count);
        let Some(lowest) = lowest else { return self.in_words() };
        let topics = match &*lowest.limiting_topics {
            [] => None,
            [topic] => Some(format!("topic {topic}")),
            _ => Some(count(lowest.limiting_topics_total, "topic")),
        };
        let metadata = lowest.limited_by_metadata.then(|| "the metadata".to_owned());
        let causes: Vec<String> = metadata.into_iter().chain(topics).collect();
        format!("{}, limited by {}", self.in_words(), causes.join(" and "))
    }
}

/// Computes a [`FaultTolerance`] from the Raft groups of a cluster.
#[derive(Debug)]
pub struct ToleranceBuilder<'a> {
    racks: BTreeMap<i32, Option<&'a str>>,
    /// For nodes and for racks: the lowest tolerance so far, and the topics that have it. `None` is the metadata.
    lowest: [(usize, BTreeSet<Option<&'a str>>); 2],
}

impl<'a> ToleranceBuilder<'a> {
    /// Takes the rack of each member, the number of metadata voters, and those of them that work.
    pub fn new(racks: BTreeMap<i32, Option<&'a str>>, voters: usize, working: &[i32]) -> Self {
        let mut builder = Self { racks, lowest: std::array::from_fn(|_| (usize::MAX, BTreeSet::new())) };
        builder.add(None, majority(voters), working);
        builder
    }

    /// Adds a partition with this number of voters, of which those on the `working` nodes are in sync.
    pub fn add_partition(&mut self, topic: &'a str, voters: usize, min_isr: i32, working: &[i32]) {
        self.add(Some(topic), majority(voters).max(min_isr.max(0) as usize), working);
    }

    fn add(&mut self, topic: Option<&'a str>, required: usize, working: &[i32]) {
        let Tolerance { nodes, racks } = Tolerance::of(working.iter().map(|id| self.racks.get(id)), required);
        for ((lowest, topics), tolerated) in self.lowest.iter_mut().zip([nodes, racks]) {
            if tolerated < *lowest {
                *lowest = tolerated;
                topics.clear();
            }
            if tolerated == *lowest {
                topics.insert(topic);
            }
        }
    }

    /// Returns the tolerance of the weakest groups.
    pub fn build(self) -> FaultTolerance {
        let [nodes, racks] = self.lowest.map(|(count, topics)| ToleratedLoss {
            count: count as u64,
            limited_by_metadata: topics.contains(&None),
            limiting_topics: topics.iter().flatten().take(MAX_LISTED_TOPICS).map(|it| (*it).into()).collect(),
            limiting_topics_total: topics.iter().flatten().count() as u64,
        });
        let has_racks = self.racks.values().min() != self.racks.values().max();
        FaultTolerance { nodes: Some(nodes), racks: has_racks.then_some(racks) }
    }
}
