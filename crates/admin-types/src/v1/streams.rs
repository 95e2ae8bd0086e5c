//! Streams groups: their topologies and tasks.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The endings of the topics that Kafka Streams creates for itself.
const INTERNAL_SUFFIXES: [&str; 4] =
    ["-changelog", "-repartition", "-subscription-registration-topic", "-subscription-response-topic"];

/// Returns the application ids of which this could be an internal topic, the longest first. Kafka Streams names these
/// topics `APPLICATION_ID-NAME-SUFFIX` with either protocol, and the application id is its group's name.
pub fn streams_application_ids(topic: &str) -> impl Iterator<Item = &str> {
    let stem = INTERNAL_SUFFIXES.iter().find_map(|suffix| topic.strip_suffix(suffix)).unwrap_or_default();
    stem.rmatch_indices('-').map(move |(at, _)| &stem[..at])
}

/// The topology and the tasks of a Streams group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct StreamsDetail {
    /// Why no task can be assigned, such as a missing topic.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
    /// The parts of the topology.
    pub subtopologies: Vec<Subtopology>,
    /// The tasks of each member.
    pub members: Vec<MemberTasks>,
}

/// A part of a topology. It has one task for each partition of its largest input.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Subtopology {
    /// Its id, with which the names of its tasks begin.
    pub id: String,
    /// The number of its tasks; 0 while the group has a problem.
    pub tasks: i32,
    /// The topics that it reads.
    pub inputs: Vec<String>,
    /// The changelog topics of its state stores. Without any, it has no standby tasks.
    pub changelogs: Vec<String>,
}

/// The tasks of a member, named as `subtopology_partition`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MemberTasks {
    /// The member.
    pub member_id: String,
    /// The instance of the application in which the member is a thread.
    pub process_id: String,
    /// The tasks whose records it processes.
    pub active: Vec<String>,
    /// The tasks of whose state it keeps a copy.
    pub standby: Vec<String>,
}
