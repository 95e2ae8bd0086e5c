//! A binding: one entry of an access control list.
//!
//! Must never: accept what Kafka's controller rejects.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::codes::{Operation, PatternType, Permission, ResourceType};

/// As the literal name of a resource, it stands for all resources of the type; as a host, for all hosts.
pub const WILDCARD: &str = "*";

/// The principal of bindings that apply to every client, including principals of other types than `User`.
pub const EVERY_PRINCIPAL: &str = "User:*";

/// The name of the only resource of the type [`ResourceType::Cluster`].
pub const CLUSTER_NAME: &str = "kafka-cluster";

/// The resources that a binding applies to.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Pattern {
    /// Their type.
    pub kind: ResourceType,
    /// Their name, what it begins with, or [`WILDCARD`].
    pub name: String,
    /// Whether `name` is the whole name or a prefix.
    pub pattern: PatternType,
}

impl Pattern {
    /// Whether the pattern covers a resource of this name. The type is not compared.
    pub fn covers(&self, name: &str) -> bool {
        match self.pattern {
            PatternType::Literal => self.name == name || self.name == WILDCARD,
            PatternType::Prefixed => name.starts_with(&self.name),
        }
    }
}

/// Allows or denies a principal an operation on resources.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Binding {
    /// The resources.
    pub resource: Pattern,
    /// The principal that the binding applies to: a type and a name, such as `User:alice`, or [`EVERY_PRINCIPAL`].
    pub principal: String,
    /// The address from which the principal comes, as [`host_text`](crate::host_text) writes it, or
    /// [`WILDCARD`].
    pub host: String,
    /// The operation.
    pub operation: Operation,
    /// Whether it is allowed or denied.
    pub permission: Permission,
}

/// Formats a binding for people, such as `topic orders: allow User:alice read`.
impl fmt::Display for Binding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Pattern { kind, name, pattern } = &self.resource;
        let small = |name: &str| name.to_lowercase();
        let prefixed = if *pattern == PatternType::Prefixed { " (prefixed)" } else { "" };
        let (permission, operation) = (small(self.permission.name()), small(self.operation.name()));
        write!(f, "{} {name}{prefixed}: {permission} {} {operation}", small(kind.name()), self.principal)?;
        if self.host == WILDCARD { Ok(()) } else { write!(f, " from {}", self.host) }
    }
}

impl Binding {
    /// Checks name and principal, as Kafka does before it creates a binding (`AclApis.handleCreateAcls`, then
    /// `AclControlManager.validateNewAcl`). Every host is valid: the metadata may contain an empty one, which matches
    /// no client.
    pub fn validate(&self) -> Result<(), InvalidBinding> {
        validate_name(Some(self.resource.kind), &self.resource.name)?;
        validate_principal(&self.principal)
    }
}

/// A binding in a `CreateAcls` request (`AclCreation`). Its numbers may be invalid.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WireBinding {
    /// The number of a [`ResourceType`].
    pub resource_type: i8,
    /// The name in the pattern.
    pub resource_name: String,
    /// The number of a [`PatternType`].
    pub resource_pattern_type: i8,
    /// The principal.
    pub principal: String,
    /// The host.
    pub host: String,
    /// The number of an [`Operation`].
    pub operation: i8,
    /// The number of a [`Permission`].
    pub permission_type: i8,
}

/// Why a binding cannot be created. Kafka returns `INVALID_REQUEST`, with the text of this error as the
/// message.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidBinding {
    /// The resource of type `CLUSTER` has only one valid name.
    #[error("The only valid name for the CLUSTER resource is {}", CLUSTER_NAME)]
    ClusterName,
    /// The resource has no name.
    #[error("Invalid empty resource name")]
    EmptyName,
    /// The number is not that of a [`ResourceType`].
    #[error("Invalid resourceType {0}")]
    ResourceType(&'static str),
    /// The number is not that of a [`PatternType`].
    #[error("Invalid patternType {0}")]
    PatternType(&'static str),
    /// The number is not that of an [`Operation`].
    #[error("Invalid operation {0}")]
    Operation(&'static str),
    /// The number is not that of a [`Permission`].
    #[error("Invalid permissionType {0}")]
    Permission(&'static str),
    /// The principal has no type.
    #[error(
        "Could not parse principal from `{0}` (no colon is present separating the principal type from the \
         principal name)"
    )]
    Principal(String),
    /// The host is the empty text.
    #[error("Host pattern cannot be null or empty")]
    EmptyHost,
}

impl TryFrom<WireBinding> for Binding {
    type Error = InvalidBinding;

    /// Converts the binding. The checks are in Kafka's order, so that the first error is the same.
    fn try_from(wire: WireBinding) -> Result<Self, InvalidBinding> {
        let kind = ResourceType::from_code(wire.resource_type);
        validate_name(kind, &wire.resource_name)?;
        let resource = Pattern {
            kind: kind.ok_or(InvalidBinding::ResourceType(placeholder(wire.resource_type)))?,
            name: wire.resource_name,
            pattern: PatternType::from_code(wire.resource_pattern_type)
                .ok_or(InvalidBinding::PatternType(placeholder(wire.resource_pattern_type)))?,
        };
        let operation = Operation::from_code(wire.operation)
            .ok_or(InvalidBinding::Operation(placeholder(wire.operation)))?;
        let permission = Permission::from_code(wire.permission_type)
            .ok_or(InvalidBinding::Permission(placeholder(wire.permission_type)))?;
        validate_principal(&wire.principal)?;
        if wire.host.is_empty() {
            return Err(InvalidBinding::EmptyHost);
        }
        Ok(Self { resource, principal: wire.principal, host: wire.host, operation, permission })
    }
}

fn validate_name(kind: Option<ResourceType>, name: &str) -> Result<(), InvalidBinding> {
    if kind == Some(ResourceType::Cluster) && name != CLUSTER_NAME {
        return Err(InvalidBinding::ClusterName);
    }
    if name.is_empty() {
        return Err(InvalidBinding::EmptyName);
    }
    Ok(())
}

fn validate_principal(principal: &str) -> Result<(), InvalidBinding> {
    if principal.contains(':') { Ok(()) } else { Err(InvalidBinding::Principal(principal.to_owned())) }
}

/// Kafka's name for a number that is not valid in a binding.
fn placeholder(code: i8) -> &'static str {
    match code {
        1 => "ANY",
        2 => "MATCH",
        _ => "UNKNOWN",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wire() -> WireBinding {
        WireBinding {
            resource_type: 2,
            resource_name: "orders".to_owned(),
            resource_pattern_type: 4,
            principal: "User:alice".to_owned(),
            host: "*".to_owned(),
            operation: 3,
            permission_type: 3,
        }
    }

    #[test]
    fn a_pattern_covers_names() {
        let cases = [
            (PatternType::Literal, "orders", "orders", true),
            (PatternType::Literal, "orders", "orders-eu", false),
            (PatternType::Literal, "*", "orders", true),
            (PatternType::Prefixed, "orders", "orders", true),
            (PatternType::Prefixed, "orders", "orders-eu", true),
            (PatternType::Prefixed, "orders", "order", false),
            (PatternType::Prefixed, "*", "orders", false),
            (PatternType::Prefixed, "*", "*orders", true),
        ];
        for (pattern, name, resource, covered) in cases {
            let pattern = Pattern { kind: ResourceType::Topic, name: name.to_owned(), pattern };
            assert_eq!(pattern.covers(resource), covered, "{pattern:?} and {resource}");
        }
    }

    #[test]
    fn a_binding_is_read_from_numbers() {
        let binding = Binding::try_from(wire()).unwrap();
        assert_eq!(binding.resource.kind, ResourceType::Topic);
        assert_eq!(binding.resource.pattern, PatternType::Prefixed);
        assert_eq!((binding.operation, binding.permission), (Operation::Read, Permission::Allow));
        assert_eq!(binding.validate(), Ok(()));
        assert_eq!(binding.to_string(), "topic orders (prefixed): allow User:alice read");
        let from_home = Binding { host: "10.0.0.1".to_owned(), ..binding };
        assert!(from_home.to_string().ends_with("read from 10.0.0.1"));
    }

    #[test]
    fn a_binding_is_refused_with_the_message_of_kafka() {
        let cases = [
            (WireBinding { resource_type: 1, ..wire() }, "Invalid resourceType ANY"),
            (WireBinding { resource_type: 99, ..wire() }, "Invalid resourceType UNKNOWN"),
            (WireBinding { resource_pattern_type: 1, ..wire() }, "Invalid patternType ANY"),
            (WireBinding { resource_pattern_type: 2, ..wire() }, "Invalid patternType MATCH"),
            (WireBinding { resource_pattern_type: 0, ..wire() }, "Invalid patternType UNKNOWN"),
            (WireBinding { operation: 1, ..wire() }, "Invalid operation ANY"),
            (WireBinding { operation: -1, ..wire() }, "Invalid operation UNKNOWN"),
            (WireBinding { permission_type: 4, ..wire() }, "Invalid permissionType UNKNOWN"),
            (WireBinding { resource_name: String::new(), ..wire() }, "Invalid empty resource name"),
            (
                WireBinding { resource_type: 4, ..wire() },
                "The only valid name for the CLUSTER resource is kafka-cluster",
            ),
            (
                WireBinding { principal: "alice".to_owned(), ..wire() },
                "Could not parse principal from `alice` (no colon is present separating the principal type from \
                 the principal name)",
            ),
            (WireBinding { host: String::new(), ..wire() }, "Host pattern cannot be null or empty"),
        ];
        for (wire, message) in cases {
            assert_eq!(Binding::try_from(wire).unwrap_err().to_string(), message);
        }
    }

    #[test]
    fn the_name_is_looked_at_first_and_the_principal_last() {
        let nameless = WireBinding { resource_name: String::new(), resource_type: 0, ..wire() };
        assert_eq!(Binding::try_from(nameless), Err(InvalidBinding::EmptyName));
        let typeless = WireBinding { principal: String::new(), permission_type: 0, ..wire() };
        assert_eq!(Binding::try_from(typeless), Err(InvalidBinding::Permission("UNKNOWN")));
    }

    #[test]
    fn a_binding_is_stored_with_readable_names() {
        let stored = serde_json::to_value(Binding::try_from(wire()).unwrap()).unwrap();
        let expected = serde_json::json!({
            "resource": { "kind": "topic", "name": "orders", "pattern": "prefixed" },
            "principal": "User:alice",
            "host": "*",
            "operation": "read",
            "permission": "allow",
        });
        assert_eq!(stored, expected);
        assert_eq!(serde_json::from_value::<Binding>(stored).unwrap(), Binding::try_from(wire()).unwrap());
    }
}
