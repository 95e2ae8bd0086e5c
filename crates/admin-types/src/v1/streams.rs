//! Streams groups: their topologies and tasks.

use std::ops::Deref;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{DESCRIBE_GROUP, Endpoint, GroupDescription, GroupListing, LIST_GROUPS};

/// Like [`LIST_GROUPS`], with the names of the Streams groups.
pub const LIST_GROUPS_WITH_TYPES: Endpoint<(), TypedGroupListing, 0> =
    Endpoint::new(LIST_GROUPS.method, LIST_GROUPS.path);
/// Like [`DESCRIBE_GROUP`], with the tasks of a Streams group.
pub const DESCRIBE_GROUP_WITH_TASKS: Endpoint<(), GroupWithTasks> =
    Endpoint::new(DESCRIBE_GROUP.method, DESCRIBE_GROUP.path);

/// `GET /admin/v1/groups`: groups of all types.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TypedGroupListing {
    /// All groups, and the names of the share groups.
    #[serde(flatten)]
    pub listing: GroupListing,
    /// The names of the Streams groups, sorted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub streams_groups: Vec<String>,
}

/// `GET /admin/v1/groups/{group}`: a group of any type. A member of a Streams group is assigned the input partitions of
/// its active tasks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupWithTasks {
    /// Its members and partitions.
    #[serde(flatten)]
    pub description: GroupDescription,
    /// Present for a Streams group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub streams: Option<StreamsDetail>,
}

impl Deref for GroupWithTasks {
    type Target = GroupDescription;

    fn deref(&self) -> &GroupDescription {
        &self.description
    }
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
