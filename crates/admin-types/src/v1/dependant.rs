//! The clients, groups and links that a change of topics, users or ACLs would affect.

use std::collections::BTreeMap;
use std::fmt;

use chronik_acl::ResourceType;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{Access, AclEntry, AclRule, Endpoint, Resource, Scope};

/// Returns the dependants that some changes would affect, and changes nothing. Changes of users or ACLs need the role
/// `admin`.
pub const FIND_DEPENDANTS: Endpoint<DependantsRequest, DependantList, 0> = Endpoint::read_with_body(
    "/admin/v1/dependants",
    Access::Read,
    &[
        Resource::Topic(Scope::Any),
        Resource::Group(Scope::Any),
        Resource::Client(Scope::Any),
        Resource::Link(Scope::Any),
        Resource::User(Scope::Any),
        Resource::Acl(Scope::Any),
    ],
    r#"{"alter_topics": {"orders": {"partitions": 24}}, "delete_topics": ["carts"]}"#,
)
.acl(AclRule::Handler)
.slow()
.describe(
    "cluster",
    "List the clients, groups, Streams applications and links that changes would affect, without making \
     them. Changes of users and ACLs need the role admin.",
)
// A request has all changes of a file, because one ACL entry can replace another.
.max_body(4 << 20);

/// `POST /admin/v1/dependants`. The changes are examined together. Unknown objects and invalid changes affect nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DependantsRequest {
    /// Changes of topics, by name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub alter_topics: BTreeMap<String, TopicAlteration>,
    /// The topics to delete.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub delete_topics: Vec<String>,
    /// The users that get a new password, each with whether its current password stays valid.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub set_passwords: BTreeMap<String, bool>,
    /// The users to delete.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub delete_users: Vec<String>,
    /// The ACL entries to create.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub create_acls: Vec<AclEntry>,
    /// The ACL entries to delete.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub delete_acls: Vec<AclEntry>,
}

/// A change of a topic's partitions or settings.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct TopicAlteration {
    /// The new number of partitions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partitions: Option<i32>,
    /// New values of settings; `null` restores the default.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub config: BTreeMap<String, Option<String>>,
}

/// The dependants that a change would affect.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct DependantList {
    /// The first 1,000, in the order of their kinds. A dependant has one entry for each consequence.
    pub affected: Vec<Dependant>,
    /// The number of further entries.
    pub omitted: u64,
    /// The number of affected dependants that the caller may not see.
    pub hidden: u64,
    /// The reasons why further dependants may exist, such as a node that did not respond.
    pub unknown_because: Vec<String>,
}

impl DependantList {
    /// Whether any dependant is known to be affected.
    pub fn affects_any(&self) -> bool {
        !self.affected.is_empty() || self.hidden > 0
    }

    /// Whether it is certain that no dependant is affected.
    pub fn affects_none(&self) -> bool {
        !self.affects_any() && self.unknown_because.is_empty()
    }
}

/// Something that depends on a topic, a user or an ACL.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
pub struct Dependant {
    /// What it is.
    pub kind: DependantKind,
    /// The client id, group, link or source cluster.
    pub name: String,
    /// Its principal, such as `User:alice`, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principal: Option<String>,
    /// The address of a client.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// The type of the resource that it needs, such as `topic`, `group` or `user`.
    #[schema(value_type = String, example = "topic")]
    pub resource_type: ResourceType,
    /// The name of that resource, or the prefix of an ACL.
    pub resource: String,
    /// The effect of the change, as a phrase that follows the dependant's name.
    pub consequence: String,
}

impl Dependant {
    /// Creates a dependant that is not affected, and whose principal is unknown.
    pub fn new(kind: DependantKind, name: &str, resource_type: ResourceType, resource: &str) -> Self {
        let (name, resource) = (name.to_owned(), resource.to_owned());
        Self { kind, name, principal: None, host: None, resource_type, resource, consequence: String::new() }
    }

    /// Returns its kind and its name, such as `cluster link old`.
    pub fn title(&self) -> String {
        let kind = match self.kind {
            DependantKind::StreamsApplication => "Streams application",
            DependantKind::DeadLetters => "dead letters of group",
            DependantKind::Link => "cluster link",
            DependantKind::Restore => "restore from",
            DependantKind::Group => "group",
            DependantKind::Client => "client",
            DependantKind::Other => "dependant",
        };
        format!("{kind} {}", if self.name.is_empty() { "(unnamed)" } else { &self.name })
    }
}

/// A sentence without its full stop: `client shop on 10.0.0.1 (User:alice) would lose write on topic orders`.
impl fmt::Display for Dependant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.kind {
            DependantKind::DeadLetters => write!(f, "group {}", self.name)?,
            _ => f.write_str(&self.title())?,
        }
        self.host.iter().try_for_each(|host| write!(f, " on {host}"))?;
        self.principal.iter().try_for_each(|principal| write!(f, " ({principal})"))?;
        write!(f, " {}", self.consequence)
    }
}

/// The kind of a [`Dependant`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum DependantKind {
    /// A Kafka Streams application, with either protocol. Its name is that of its group.
    StreamsApplication,
    /// The dead letters of a share group.
    DeadLetters,
    /// A cluster link.
    Link,
    /// A restore, or a standby's copy.
    Restore,
    /// A consumer group or a share group.
    Group,
    /// A client.
    Client,
    /// A kind that this version does not know.
    #[serde(other)]
    Other,
}
