//! How requests name the resource that a configuration belongs to.

use chronik_acl::{Operation, ResourceType};
use kafka_protocol::error::ResponseError;

use super::super::{
    backend::{ConfigResource, Failure},
    rights::{Rights, rejection},
};

pub(super) const TOPIC: i8 = 2;
pub(super) const BROKER: i8 = 4;
pub(super) const CLIENT_METRICS: i8 = 16;
pub(super) const GROUP: i8 = 32;

/// Converts a resource from its type (a code of `ConfigResource.Type`) and its name on the wire.
///
/// # Errors
/// For anything but topics, brokers, groups and subscriptions to client metrics.
pub(super) fn config_resource(kind: i8, name: &str) -> Result<ConfigResource, Failure> {
    match kind {
        TOPIC => Ok(ConfigResource::Topic(name.to_owned())),
        GROUP => Ok(ConfigResource::Group(name.to_owned())),
        CLIENT_METRICS => Ok(ConfigResource::ClientMetrics(name.to_owned())),
        BROKER if name.is_empty() => Ok(ConfigResource::Broker(None)),
        BROKER => name.parse().map(|id| ConfigResource::Broker(Some(id))).map_err(|_| {
            Failure::new(ResponseError::InvalidRequest, format!("broker id must be a number, not '{name}'"))
        }),
        other => Err(Failure::new(
            ResponseError::InvalidRequest,
            format!(
                "unsupported resource type {other}: use topic (2), broker (4), client metrics (16) or group (32)"
            ),
        )),
    }
}

/// Checks that the client may do this with the configuration. The rights for a broker or a subscription are
/// those for the cluster.
pub(super) fn judge(rights: &Rights, operation: Operation, resource: &ConfigResource) -> Result<(), Failure> {
    let (may, kind) = match resource {
        ConfigResource::Topic(name) => (rights.may_topic(operation, name), ResourceType::Topic),
        ConfigResource::Group(id) => (rights.may_group(operation, id), ResourceType::Group),
        ConfigResource::Broker(_) | ConfigResource::ClientMetrics(_) => {
            (rights.may_cluster(operation), ResourceType::Cluster)
        }
    };
    if may { Ok(()) } else { Err(rejection(kind)) }
}
