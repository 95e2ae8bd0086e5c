//! Explains the denials at the Kafka port that come from an API key's role, whatever the ACLs allow.

use chronik_acl::{Operation, ResourceType};
use chronik_kafka::KeyRights;
use chronik_metadata::{MetadataImage, is_internal};

/// Whether the principal is that of an API key whose role and rights do not include the operation.
pub fn role_denies(
    image: &MetadataImage,
    principal: &str,
    operation: Operation,
    kind: ResourceType,
    name: &str,
) -> bool {
    let is_internal = kind == ResourceType::Topic && is_internal(name);
    let key = principal.strip_prefix("User:").and_then(|id| image.keys().get(id));
    key.is_some_and(|key| {
        !KeyRights::new(key.role, &key.allow).allows_in_general(operation, kind, is_internal)
    })
}
