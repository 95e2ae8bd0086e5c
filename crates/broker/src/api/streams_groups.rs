//! The members of Streams groups, for Kafka clients.

use chronik_kafka::backend::{Client, StreamsGroupApi};
use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::{StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse};

use crate::Node;

impl StreamsGroupApi for Node {
    fn streams_heartbeat(
        &self,
        client: Client,
        request: StreamsGroupHeartbeatRequest,
    ) -> impl Future<Output = (StreamsGroupHeartbeatResponse, Vec<CreatableTopic>)> + Send + 'static {
        let groups = self.consumer_groups.clone();
        async move {
            let Client { id, host, api_version, .. } = client;
            let client = chronik_coordinator::Client { id: &id, host: &host, api_version };
            let reply = groups.coordinator.streams_heartbeat(client, request).await;
            (reply.response, reply.missing_topics)
        }
    }
}
