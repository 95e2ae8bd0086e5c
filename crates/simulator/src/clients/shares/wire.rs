//! Kafka requests as frames, on a connection to a node's Kafka server.
//!
//! No request times out during a fault, so the checker sees every record that a living node delivers.

use std::sync::Arc;
use std::time::Duration;

use chronik_client::{Caller, Connection, Dialer, Security, Stream};
use chronik_kafka::backend::Coordinated;
use kafka_protocol::protocol::{Decodable, Request};

use super::super::offsets::coordinator_of;
use super::super::session::Session;
use crate::machine::Endpoint;

const CALLER: Caller =
    Caller { client_id: "share-consumer", patience: Duration::from_hours(1), max_response_bytes: 100 << 20 };

pub struct Wire {
    connection: Connection,
    endpoint: Endpoint,
}

impl Wire {
    pub async fn open(endpoint: &Endpoint) -> Option<Self> {
        let (server, endpoint) = (endpoint.clone(), endpoint.clone());
        let dialer: Dialer =
            Arc::new(move |_| Box::pin(std::future::ready(Ok(Box::new(server.dial()) as Box<dyn Stream>))));
        let security = Security { tls: None, login: None, dialer: Some(dialer), provider: None };
        Some(Self { connection: security.open("node:9092", CALLER).await.ok()?, endpoint })
    }

    pub async fn to_coordinator(session: &mut Session, group: &str) -> Option<Self> {
        let coordinator = coordinator_of(session, Coordinated::Group, group).await?;
        Self::open(&session.connect(Some(coordinator))?.1).await
    }

    /// `None`: the connection or the node has ended.
    pub async fn call<R: Request>(&mut self, version: i16, request: &R) -> Option<R::Response> {
        let mut body = self.connection.call_raw(version, request).await.ok()?;
        let response = R::Response::decode(&mut body, version).expect("a node's response is valid");
        (!self.endpoint.has_failed()).then_some(response)
    }
}
