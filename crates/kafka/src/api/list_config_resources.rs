//! `ListConfigResources` (KIP-1142): the topics, brokers, groups and subscriptions that have a configuration.
//!
//! Version 0 lists only subscriptions to client metrics (KIP-1000). Loggers have no configurations here.

use kafka_protocol::{
    error::ResponseError,
    messages::{
        ListConfigResourcesRequest, ListConfigResourcesResponse,
        list_config_resources_response::ConfigResource,
    },
};

use super::{
    super::backend::Backend,
    Call, Pending,
    config_resource::{BROKER, CLIENT_METRICS, GROUP, TOPIC},
    text,
};

/// The codes of all resource types: topic, broker, broker logger, client metrics and group.
const TYPES: [i8; 5] = [TOPIC, BROKER, 8, CLIENT_METRICS, GROUP];

pub(super) fn handle<B: Backend>(call: &Call<B>, request: ListConfigResourcesRequest) -> Pending {
    let response = ListConfigResourcesResponse::default();
    let types = &request.resource_types;
    if !types.iter().all(|kind| TYPES.contains(kind)) {
        return call.respond(&response.with_error_code(ResponseError::UnsupportedVersion.code()));
    }
    let is_wanted = |kind| call.version() >= 1 && (types.is_empty() || types.contains(&kind));
    let resource = |kind, name: String| {
        ConfigResource::default().with_resource_type(kind).with_resource_name(text(name))
    };
    let mut resources = Vec::new();
    if is_wanted(BROKER) {
        let cluster = call.node().cluster(&call.session.listener);
        resources.extend(cluster.brokers.iter().map(|broker| resource(BROKER, broker.id.to_string())));
    }
    if is_wanted(TOPIC) {
        resources.extend(call.node().topics().iter().map(|topic| resource(TOPIC, topic.name.clone())));
    }
    if call.version() == 0 || is_wanted(CLIENT_METRICS) {
        let subscriptions = call.node().metrics_subscriptions();
        resources.extend(subscriptions.names().map(|name| resource(CLIENT_METRICS, name.clone())));
    }
    if is_wanted(GROUP) {
        resources.extend(call.node().configured_groups().into_iter().map(|group| resource(GROUP, group)));
    }
    call.respond(&response.with_config_resources(resources))
}
