//! The right and the ACLs that an endpoint needs, and the resources that it touches.

use chronik_acl::Operation;

use super::{Right, Role};

/// The response header whose presence shows that the caller is bound to a Kafka principal, so that lists may be partial.
pub const BOUND_HEADER: &str = "x-chronik-bound";

/// Replaces a name that the caller may not see, where a response cannot omit it.
pub const HIDDEN_NAME: &str = "(hidden)";

/// The role or right that every request to an endpoint needs. A handler can require more because of a request's
/// content, for example if it names an internal topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    /// No key.
    Open,
    /// The role `read`.
    Read,
    /// The role `operator`.
    Operator,
    /// The role `admin`.
    Admin,
    /// The role `admin`. An operator's request reaches the handler, which denies it with an entry in the audit log.
    AuditedAdmin,
    /// The right `records:read`, with any role.
    ReadRecords,
    /// The right `records:write`, with any role.
    WriteRecords,
    /// The role `admin`, or any role for a bound caller. The handler limits such a caller to its own principal.
    AdminOrBound,
}

impl Access {
    /// Returns the lowest role with which a request can succeed.
    pub const fn role(self) -> Role {
        match self {
            Self::Open | Self::Read | Self::ReadRecords | Self::WriteRecords => Role::Read,
            Self::Operator => Role::Operator,
            Self::Admin | Self::AuditedAdmin | Self::AdminOrBound => Role::Admin,
        }
    }

    /// Returns the lowest role with which a request reaches its handler.
    pub const fn admitted_role(self) -> Role {
        if matches!(self, Self::AuditedAdmin) { Role::Operator } else { self.role() }
    }

    /// Returns the right that a key needs besides its role.
    pub const fn right(self) -> Option<Right> {
        match self {
            Self::ReadRecords => Some(Right::ReadRecords),
            Self::WriteRecords => Some(Right::WriteRecords),
            Self::Open
            | Self::Read
            | Self::Operator
            | Self::Admin
            | Self::AuditedAdmin
            | Self::AdminOrBound => None,
        }
    }
}

/// What a caller that is bound to a Kafka principal needs besides its [`Access`]. The operations are those of the
/// equivalent Kafka request. Under every rule, the handler omits the names that the caller may not see.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AclRule {
    /// No ACL suffices. This is the rule of an endpoint that declares none.
    Denied,
    /// No ACL is needed, because the response names only nodes.
    Nodes,
    /// The handler checks the resources that the request names, and filters the response.
    Handler,
    /// This operation on the topic in the path.
    Topic(Operation),
    /// This operation on the group in the path.
    Group(Operation),
    /// This operation on the cluster.
    Cluster(Operation),
}

/// A kind of resource that a request can change, or that its response can name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Resource {
    /// Resources of every kind, as in events, health findings and restores.
    Everything,
    /// The cluster's membership, settings and placement.
    Cluster,
    /// The object store and its timelines.
    Archive,
    /// Nodes.
    Node(Scope),
    /// Removals, rebalances and replica moves.
    Operation(Scope),
    /// Topics, with their partitions and records.
    Topic(Scope),
    /// Consumer groups, share groups and Streams groups.
    Group(Scope),
    /// Subjects of the schema registry.
    Subject(Scope),
    /// Transactional ids.
    Transaction(Scope),
    /// Clients and their connections.
    Client(Scope),
    /// Cluster links.
    Link(Scope),
    /// Users of the Kafka port.
    User(Scope),
    /// ACL entries.
    Acl(Scope),
    /// Client quotas.
    Quota(Scope),
    /// API keys.
    Key(Scope),
}

impl Resource {
    /// Returns which resources of this kind a request touches.
    pub const fn scope(self) -> Scope {
        match self {
            Self::Everything | Self::Cluster | Self::Archive => Scope::Any,
            Self::Node(scope)
            | Self::Operation(scope)
            | Self::Topic(scope)
            | Self::Group(scope)
            | Self::Subject(scope)
            | Self::Transaction(scope)
            | Self::Client(scope)
            | Self::Link(scope)
            | Self::User(scope)
            | Self::Acl(scope)
            | Self::Quota(scope)
            | Self::Key(scope) => scope,
        }
    }
}

/// Which resources of a kind a request touches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// The one that this parameter of the path names. For a group or user, `-` refers to the query parameter `name`.
    Path(&'static str),
    /// Those that this field of the body names. If it is absent or empty, the request can touch any.
    Body(&'static str),
    /// Any, depending on the cluster's state.
    Any,
}
