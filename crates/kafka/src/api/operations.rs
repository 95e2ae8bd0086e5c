//! The bit fields of authorized operations (KIP-430): what the client that sent the request may do.

use chronik_acl::{CLUSTER_NAME, Operation, ResourceType};

use super::super::rights::Rights;

/// The value if the client did not request the operations.
const NOT_REQUESTED: i32 = i32::MIN;

/// Returns what the client may do with a topic, if it requested that.
pub(super) fn on_topic(rights: &Rights, requested: bool, topic: &str) -> i32 {
    if !requested {
        return NOT_REQUESTED;
    }
    rights.operations(ResourceType::Topic, topic)
}

/// Returns what the client may do with a group, if it requested that.
pub(super) fn on_group(rights: &Rights, requested: bool, group: &str) -> i32 {
    if !requested {
        return NOT_REQUESTED;
    }
    rights.operations(ResourceType::Group, group)
}

/// Returns what the client may do with the cluster, if it requested that. A client that may not describe the
/// cluster gets 0.
pub(super) fn on_cluster(rights: &Rights, requested: bool) -> i32 {
    if !requested {
        return NOT_REQUESTED;
    }
    if !rights.could_cluster(Operation::Describe) {
        return 0;
    }
    rights.operations(ResourceType::Cluster, CLUSTER_NAME)
}
