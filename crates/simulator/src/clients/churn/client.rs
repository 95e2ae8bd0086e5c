//! A Kafka client with its own client id and address, which sends frames to the nodes' Kafka servers.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use chronik_broker::Node;
use chronik_config::DEFAULT_LISTENER;
use chronik_kafka::Server;
use chronik_kafka::backend::Coordinated;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{RequestHeader, ResponseHeader};
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion, Request};
use rand::RngExt;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
use tokio::time::{sleep, timeout};

use crate::clients::offsets::{coordinator_of, text};
use crate::clients::session::{PATIENCE, Session};
use crate::network::MachineId;

/// How often a request is sent, and the pause between two attempts.
pub const ATTEMPTS: usize = 100;
pub const BACKOFF: Duration = Duration::from_millis(200);

/// The Kafka server of each node.
pub type Servers = Arc<BTreeMap<MachineId, Arc<Server<Node>>>>;

/// The recipient of a request.
#[derive(Clone, Copy, Debug)]
pub enum Recipient<'a> {
    AnyNode,
    /// The leader of this topic's first partition.
    Leader(&'a str),
    GroupCoordinator(&'a str),
    TransactionCoordinator(&'a str),
}

/// A client. Its connections end when it is dropped.
pub struct Client {
    pub session: Session,
    /// The client id.
    pub id: String,
    address: SocketAddr,
    servers: Servers,
    connections: BTreeMap<MachineId, DuplexStream>,
}

impl Client {
    pub fn new(mut session: Session, servers: Servers, id: String) -> Self {
        let address = (Ipv4Addr::from_bits(session.random.random_range(10 << 24..11 << 24)), 1).into();
        Self { session, id, address, servers, connections: BTreeMap::new() }
    }

    /// Another client, whose id begins with this one's.
    pub fn fork(&mut self, suffix: &str) -> Self {
        Self::new(self.session.fork(), self.servers.clone(), format!("{}-{suffix}", self.id))
    }

    /// Repeats a request until `error_code` finds no error in its response.
    pub async fn call<R: Request>(
        &mut self,
        recipient: Recipient<'_>,
        version: i16,
        request: &R,
        error_code: fn(&R::Response) -> i16,
    ) -> Result<R::Response, String> {
        let mut error = None;
        for _ in 0..ATTEMPTS {
            if let Ok(Some(response)) = timeout(PATIENCE, self.exchange(recipient, version, request)).await {
                error = ResponseError::try_from_code(error_code(&response));
                if error.is_none() {
                    return Ok(response);
                }
            }
            sleep(BACKOFF).await;
        }
        Err(format!("{} got {error:?} from {recipient:?} for API {}", self.id, R::KEY))
    }

    async fn exchange<R: Request>(
        &mut self,
        recipient: Recipient<'_>,
        version: i16,
        request: &R,
    ) -> Option<R::Response> {
        let node = self.find(recipient).await?;
        let mut stream = match self.connections.remove(&node) {
            Some(stream) => stream,
            None => self.dial(node).await?,
        };
        let header = RequestHeader::default()
            .with_request_api_key(R::KEY)
            .with_request_api_version(version)
            .with_client_id(Some(text(&self.id)));
        let mut frame = BytesMut::new();
        header.encode(&mut frame, R::header_version(version)).expect("the header is valid");
        request.encode(&mut frame, version).expect("the request is valid");
        stream.write_u32(frame.len() as u32).await.ok()?;
        stream.write_all(&frame).await.ok()?;
        let mut frame = vec![0; stream.read_u32().await.ok()? as usize];
        stream.read_exact(&mut frame).await.ok()?;
        self.connections.insert(node, stream);
        let mut frame = Bytes::from(frame);
        ResponseHeader::decode(&mut frame, R::Response::header_version(version))
            .expect("the header is valid");
        Some(R::Response::decode(&mut frame, version).expect("the response is valid"))
    }

    async fn find(&mut self, recipient: Recipient<'_>) -> Option<MachineId> {
        let session = &mut self.session;
        match recipient {
            Recipient::AnyNode => Some(session.connect(None)?.0),
            Recipient::Leader(topic) => session.topic(topic).await?.partition(0)?.leader,
            Recipient::GroupCoordinator(group) => coordinator_of(session, Coordinated::Group, group).await,
            Recipient::TransactionCoordinator(id) => {
                coordinator_of(session, Coordinated::Transaction, id).await
            }
        }
    }

    async fn dial(&mut self, node: MachineId) -> Option<DuplexStream> {
        let (near, far) = tokio::io::duplex(1 << 20);
        let (server, address) = (self.servers.get(&node)?.clone(), self.address);
        let serving = async move { server.serve_stream(DEFAULT_LISTENER, far, address).await };
        let (_, endpoint, _) = self.session.connect(Some(node))?;
        endpoint.call(async move |_| drop(tokio::spawn(serving))).await?;
        Some(near)
    }
}
