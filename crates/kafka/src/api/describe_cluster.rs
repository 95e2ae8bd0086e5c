//! `DescribeCluster` (KIP-700, KIP-919): brokers and controller.

use kafka_protocol::{
    error::ResponseError,
    messages::{
        BrokerId, DescribeClusterRequest, DescribeClusterResponse,
        describe_cluster_response::DescribeClusterBroker,
    },
};

use super::{
    super::backend::{Backend, BrokerInfo},
    Call, Pending, operations, text,
};

/// The only kind of endpoint there is: every node is a broker.
const BROKERS: i8 = 1;
const CONTROLLERS: i8 = 2;

pub(super) fn handle<B: Backend>(call: &Call<B>, request: &DescribeClusterRequest) -> Pending {
    if call.version() >= 1 && request.endpoint_type != BROKERS {
        let error = match request.endpoint_type {
            CONTROLLERS => ResponseError::MismatchedEndpointType,
            _ => ResponseError::UnsupportedEndpointType,
        };
        let response = DescribeClusterResponse::default()
            .with_error_code(error.code())
            .with_error_message(Some(text("This is a broker listener: use endpoint type 1")));
        return call.respond(&response);
    }
    let cluster = call.node().cluster(&call.session.listener);
    let brokers = if request.include_fenced_brokers {
        call.node().registered_brokers(&call.session.listener)
    } else {
        cluster.brokers.clone()
    };
    let describe =
        |broker: &BrokerInfo| respond_broker(broker).with_is_fenced(cluster.broker(broker.id).is_none());
    let response = DescribeClusterResponse::default()
        .with_endpoint_type(BROKERS)
        .with_cluster_id(text(&*cluster.cluster_id))
        .with_controller_id(BrokerId(cluster.controller.unwrap_or(-1)))
        .with_brokers(brokers.iter().map(describe).collect())
        .with_cluster_authorized_operations(operations::on_cluster(
            &call.rights,
            request.include_cluster_authorized_operations,
        ));
    call.respond(&response)
}

fn respond_broker(broker: &BrokerInfo) -> DescribeClusterBroker {
    DescribeClusterBroker::default()
        .with_broker_id(BrokerId(broker.id))
        .with_host(text(&*broker.host))
        .with_port(i32::from(broker.port))
        .with_rack(broker.rack.as_deref().map(text))
}
