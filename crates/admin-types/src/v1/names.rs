//! The names of objects, without their state.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{Access, AclRule, Endpoint, Resource, Scope};

/// Lists names for shell completion. The node responds from its own metadata, and calls no other node.
pub const LIST_NAMES: Endpoint<(), NameList, 0> =
    Endpoint::read("/admin/v1/names", Access::Read, &[Resource::Cluster, Resource::Topic(Scope::Any)])
        .acl(AclRule::Handler)
        .describe(
            "cluster",
            "List the names of topics or partitions, or the ids of nodes, as this node knows them.",
        )
        .query(&[
            ("kind", "topic (the default), partition or node"),
            ("prefix", "only the names that begin with this text"),
        ]);

/// The kind of objects whose names are listed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NameKind {
    /// Topics, including the internal ones.
    #[default]
    Topic,
    /// Their partitions, such as `orders-3`.
    Partition,
    /// The members of the cluster, and the nodes that are invited to join.
    Node,
}

/// `GET /admin/v1/names`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NameList {
    /// The names.
    pub names: Vec<String>,
}
