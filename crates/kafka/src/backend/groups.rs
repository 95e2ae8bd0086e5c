//! Requests to the group coordinator.

use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::{StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse};
use kafka_protocol::protocol::Request;

use super::Identity;

/// The client that sent a request to the group coordinator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Client {
    /// The client id that the client gives itself, empty if none.
    pub id: String,
    /// Its address, in Kafka's form: `/127.0.0.1`.
    pub host: String,
    /// The principal and host of the client's connection.
    pub identity: Identity,
    /// The version of the API, which decides what some fields mean.
    pub api_version: i16,
}

/// A consumer-group API that the group coordinator serves.
pub trait GroupApi<R: Request> {
    /// Passes the decoded request to the group coordinator, and resolves with the coordinator's response.
    fn call_coordinator(
        &self,
        client: Client,
        request: R,
    ) -> impl Future<Output = R::Response> + Send + 'static;
}

/// The members of Streams groups.
pub trait StreamsGroupApi {
    /// Passes a heartbeat to the group coordinator. Resolves with the response, and the internal topics that the group lacks.
    fn streams_heartbeat(
        &self,
        client: Client,
        request: StreamsGroupHeartbeatRequest,
    ) -> impl Future<Output = (StreamsGroupHeartbeatResponse, Vec<CreatableTopic>)> + Send + 'static;
}

/// What has a coordinator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Coordinated {
    /// A consumer group.
    Group,
    /// A transactional id.
    Transaction,
}
