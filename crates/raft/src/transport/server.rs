//! The responding side of peer streams.
//!
//! Must never: talk to a node of another cluster, to a node that expects another node here, to one that speaks no common
//! protocol, to one with a data directory that the cluster has retired, or to one that shows another node's certificate.

use std::future::{Future, ready};
use std::io;
use std::pin::Pin;
use std::sync::Arc;

use bytes::Bytes;
use chronik_tls::{Certificate, NodeTls};
use chronik_wal::Wal;
use futures::stream::{BoxStream, StreamExt};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::metadata::MetadataMap;
use tonic::transport::server::Router;
use tonic::{Code, Request, Response, Status, Streaming};
use tracing::debug;

use super::announce::{AnnounceOutcome, Announcement, Credentials};
use super::direct::{opening, stream};
use super::hello::{Announced, Introduction, Verdict};
use super::lanes::FRAME_BYTES;
use super::link::LinkState;
use super::listener::{Connection, Source};
use super::peer_network::PeerStream;
use super::session::Session;
use super::wire::envelope::Body;
use super::wire::peer_server::{Peer, PeerServer};
use super::wire::{
    AnnounceReply, AnnounceRequest, Frame, Gossip, HelloReply, HelloRequest, JoinReply, JoinRequest,
};
use super::{Class, MAX_FRAME_BYTES, PROTOCOLS, Positions, RpcMeter, handshake, listener};
use crate::types::{GroupId, METADATA_GROUP, RaftNodeId};

/// The largest HTTP/2 frame that a peer may send. It holds a whole [`Frame`] of messages, which would take 64 HTTP/2
/// frames of the default size of 16 KiB.
const HTTP2_FRAME_BYTES: u32 = FRAME_BYTES as u32;

/// A future that borrows nothing, so that the caller may keep it.
pub type BoxFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// Serves requests of higher layers (forwarded produce, metadata proposals, ...).
pub trait CallHandler: Send + Sync + 'static {
    /// Starts the request before it returns. The future resolves to the response, or to the reason why there
    /// is none.
    fn call(
        &self,
        from: i32,
        method: u32,
        header: Bytes,
        body: Vec<Bytes>,
    ) -> BoxFuture<Result<Bytes, String>>;
}

/// Receives Raft's messages.
pub trait Replicas: Send + Sync + 'static {
    /// Returns the response of the replica `to`, or the reason why there is none. Messages take effect in the
    /// order in which their futures are first polled.
    fn deliver(&self, group: GroupId, to: RaftNodeId, message: Body) -> BoxFuture<Result<Body, String>>;
    /// The WAL that the replicas write to.
    fn wal(&self) -> &Wal;
    /// The meter that counts a peer's corrupt messages.
    fn meter(&self, _peer: i32) -> Arc<RpcMeter> {
        Arc::default()
    }
    /// The positions that the node's streams exchange, if they do.
    fn positions(&self) -> Option<&Positions> {
        None
    }
}

/// Decides which nodes may take part in the cluster.
pub trait Admission: Send + Sync + 'static {
    /// Registers a node with the cluster. `registration` is the metadata command that does it. `cluster_id` is the cluster that
    /// the node means to join; it is empty if the node does not know.
    fn join(&self, registration: Bytes, cluster_id: String, credentials: Credentials) -> BoxFuture<Verdict>;
    /// Decides whether this node uses the address that a node of its cluster announces. `None`: it cannot decide yet.
    fn announce(
        self: Arc<Self>,
        announcement: Announcement,
        credentials: Credentials,
    ) -> BoxFuture<Option<AnnounceOutcome>>;
    /// Checks that a stream comes from the process that this node dials. `stated` is the [`PeerAddress`](super::PeerAddress)
    /// that the sender advertises.
    fn check_address(&self, node: i32, stated: &str) -> Result<(), String>;
    /// Whether this data directory of the node may take part. An unknown node may, because this node's metadata may be behind.
    fn standing(&self, node: i32, directory_id: &str) -> Standing;
    /// Checks that the certificate belongs to that node; the error says why it does not. A node that is not
    /// known yet may have any certificate of the CA.
    fn recognise(&self, node: i32, certificate: &Certificate) -> Result<(), String>;
    /// Records that a node has called this one by its id, as a member of a cluster to which it does not belong. `raft`
    /// is the address that the caller advertises.
    fn record_foreign_caller(&self, _node: i32, _cluster_id: &str, _raft: &str) {}
}

/// Whether a data directory may take part in the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Standing {
    /// It may take part.
    Good,
    /// It must never take part again, for this reason: its node was removed, or runs with another directory now.
    Retired(String),
}

/// Receives what the streams show about the peers.
pub trait PeerEvents: Send + Sync + 'static {
    /// A stream to the peer came up or went down.
    fn link_changed(&self, peer: i32, class: Class, state: LinkState);
    /// The peer opened a control stream: a new session, whose first gossip is complete.
    fn session_started(&self, peer: i32);
    /// The peer's control stream ended.
    fn session_ended(&self, peer: i32);
    /// The leader of the group, if this node hears it or is the leader itself. This node then rejects the
    /// pre-votes of other candidates.
    fn leader_heard(&self, group: u64) -> Option<i32>;
    /// A gossip of the peer has arrived, so the peer is alive.
    fn gossip(&self, peer: i32, gossip: Gossip);
    /// The peer rejects this node because the cluster has retired this node's data directory, for that
    /// reason. Called again at every attempt to connect to the peer.
    fn retired(&self, peer: i32, reason: &str);
    /// This node has closed its links to the peer ([`super::Peers::disconnect`]).
    fn disconnected(&self, peer: i32);
}

/// The peer service of a node.
#[derive(Clone)]
pub struct Service {
    /// This node's broker id.
    pub me: i32,
    /// What this node says about itself.
    pub announced: Announced,
    /// Decides who may take part.
    pub admission: Arc<dyn Admission>,
    /// Ends all streams when the node stops.
    pub stop: CancellationToken,
    /// The parts that exist only once the node has joined.
    pub parts: Arc<std::sync::OnceLock<Parts>>,
}

/// The parts of the node that handle requests.
pub struct Parts {
    /// All Raft groups of this node.
    pub groups: Arc<dyn Replicas>,
    /// Handles the requests of higher layers.
    pub calls: Arc<dyn CallHandler>,
    /// The liveness driver.
    pub events: Arc<dyn PeerEvents>,
}

/// Serves the peer protocol on a bound listener until the future `stop` resolves. Connections are accepted through
/// `tls`, if it is given.
pub async fn serve(
    listener: tokio::net::TcpListener,
    tls: Option<Arc<NodeTls>>,
    service: Service,
    stop: impl Future<Output = ()>,
) -> Result<(), tonic::transport::Error> {
    serve_source(Source::Tcp(listener, tls), service, stop).await
}

/// Like [`serve`], for the connections of a simulated network.
pub async fn serve_network(
    network: BoxStream<'static, io::Result<PeerStream>>,
    service: Service,
    stop: impl Future<Output = ()>,
) -> Result<(), tonic::transport::Error> {
    serve_source(Source::Network(network.fuse().boxed()), service, stop).await
}

async fn serve_source(
    source: Source,
    service: Service,
    stop: impl Future<Output = ()>,
) -> Result<(), tonic::transport::Error> {
    let router = router(service.clone());
    let grpc = listener::connections(source).filter_map(move |mut connection| {
        let Some(headers) = connection.direct.take() else { return ready(Some(io::Result::Ok(connection))) };
        let serving = service.clone().serve_direct(connection, headers);
        tokio::spawn(service.stop.clone().run_until_cancelled_owned(serving));
        ready(None)
    });
    router.serve_with_incoming_shutdown(grpc, stop).await
}

fn router(service: Service) -> Router {
    let service = PeerServer::new(service)
        .max_decoding_message_size(MAX_FRAME_BYTES)
        .max_encoding_message_size(MAX_FRAME_BYTES);
    tonic::transport::Server::builder()
        .initial_stream_window_size(8 * 1024 * 1024)
        .initial_connection_window_size(16 * 1024 * 1024)
        .max_frame_size(HTTP2_FRAME_BYTES)
        .add_service(service)
}

#[tonic::async_trait]
impl Peer for Service {
    async fn hello(&self, request: Request<HelloRequest>) -> Result<Response<HelloReply>, Status> {
        let hello = request.into_inner();
        let from = hello.node_id as i32;
        let speaks = handshake::spoken(hello.oldest_protocol, hello.protocol);
        handshake::agree(self.me, PROTOCOLS, from, speaks).map_err(Status::failed_precondition)?;
        Ok(Response::new(self.introduce(from)?))
    }

    async fn join(&self, request: Request<JoinRequest>) -> Result<Response<JoinReply>, Status> {
        let certificate = listener::certificate(&request);
        let JoinRequest { registration, protocol, oldest_protocol, cluster_id, proof, raft, policy } =
            request.into_inner();
        let speaks = handshake::spoken(oldest_protocol, protocol);
        if PROTOCOLS.common(speaks).is_none() {
            let verdict = Verdict::Refused(format!(
                "node {} speaks protocol {PROTOCOLS}, the joining node speaks {speaks}: upgrade the older one",
                self.me
            ));
            return Ok(Response::new(verdict.into()));
        }
        let credentials =
            Credentials { certificate, proof, raft: Some(raft).filter(|raft| !raft.is_empty()), policy };
        let verdict = self.admission.join(registration, cluster_id, credentials).await;
        Ok(Response::new(verdict.into()))
    }

    async fn announce(&self, request: Request<AnnounceRequest>) -> Result<Response<AnnounceReply>, Status> {
        let certificate = listener::certificate(&request);
        let credentials =
            Credentials { certificate, proof: request.get_ref().proof.clone(), ..Credentials::default() };
        let announcement = Announcement::try_from(request.into_inner())?;
        self.check_cluster(&announcement.cluster_id)?;
        let outcome = self.admission.clone().announce(announcement, credentials).await;
        let outcome = outcome.ok_or_else(|| self.still_starting())?;
        Ok(Response::new(AnnounceReply { node_id: self.me as u32, outcome: Some(outcome.into()) }))
    }

    type LinkStream = ReceiverStream<Result<Frame, Status>>;

    async fn link(&self, request: Request<Streaming<Frame>>) -> Result<Response<Self::LinkStream>, Status> {
        let session = self.admit(request.metadata(), listener::certificate(&request))?;
        let (out, rx) = mpsc::channel(2);
        let mut response = Response::new(ReceiverStream::new(rx));
        *response.metadata_mut() = session.acceptance();
        tokio::spawn(session.run(request.into_inner().boxed(), out));
        Ok(response)
    }
}

/// The node that opens a stream.
pub(super) struct Sender {
    id: i32,
    directory: String,
    /// The addresses that it advertises; empty if it states none.
    address: String,
    class: Class,
    /// The protocol that both sides use.
    protocol: u32,
}

impl Service {
    /// Checks the node that opens a stream of either kind.
    fn admit(&self, headers: &MetadataMap, certificate: Option<Certificate>) -> Result<Session, Status> {
        handshake::verify(headers, handshake::value(headers, handshake::FROM))?;
        self.record_foreign_caller(headers);
        let Sender { id: from, directory, address, class, protocol } = self.check(headers)?;
        self.check_certificate(from, certificate.as_ref())?;
        self.check_address(from, &address)?;
        let parts = self.parts.get().ok_or_else(|| self.still_starting())?;
        if let Some(positions) = parts.groups.positions() {
            positions.check(from, headers).map_err(Status::unavailable)?;
        }
        debug!(peer = from, %class, protocol, "incoming stream");
        Ok(Session { service: self.clone(), from, directory, address, class, certificate })
    }

    fn record_foreign_caller(&self, headers: &MetadataMap) {
        let value = |key| handshake::value(headers, key);
        let cluster_id = value(handshake::CLUSTER);
        if self.announced.get().cluster.as_ref().is_none_or(|own| own.id != cluster_id)
            && value(handshake::TO).parse() == Ok(self.me)
            && let Ok(from) = value(handshake::FROM).parse()
            && let Some((raft, _)) = value(handshake::ADDRESS).split_once(',')
        {
            self.admission.record_foreign_caller(from, cluster_id, raft);
        }
    }

    async fn serve_direct(self, connection: Connection, headers: MetadataMap) -> io::Result<()> {
        let Connection { stream: mut socket, certificate, .. } = connection;
        let admitted = self.admit(&headers, certificate).and_then(|session| match session.class {
            Class::Bulk => Ok(session),
            Class::Control => Err(Status::invalid_argument("a control stream must use gRPC")),
        });
        let session = match admitted {
            Ok(session) => session,
            Err(rejection) => return opening::write(&mut socket, &rejection).await,
        };
        opening::write(&mut socket, &opening::with_headers(session.acceptance())).await?;
        let (writer, requests) = stream::split(socket, session.from);
        let (out, responses) = mpsc::channel(2);
        // A later rejection only ends the stream. The peer gets the reason when it reconnects.
        let responses = tokio_stream::StreamExt::map_while(ReceiverStream::new(responses), Result::ok);
        tokio::select! { () = session.run(requests, out) => {}, () = writer.run(responses) => {} }
        Ok(())
    }

    fn still_starting(&self) -> Status {
        Status::unavailable(format!("node {} is still starting", self.me))
    }

    fn introduce(&self, to: i32) -> Result<HelloReply, Status> {
        let introduction = self.announced.get();
        let Introduction { directory_id, peers, levels, address, cluster, outdated_metadata, is_marked } =
            &*introduction;
        if cluster.is_none() && !peers.contains(&to) {
            return Err(Status::unavailable(format!(
                "node {} has no cluster yet, and its configuration does not name node {to}",
                self.me
            )));
        }
        let cluster = cluster.as_ref();
        let metadata =
            self.parts.get().and_then(|parts| parts.groups.wal().group(METADATA_GROUP).state().last);
        let (metadata_term, metadata_index) =
            outdated_metadata.or(metadata.map(|last| (last.term, last.index))).unwrap_or_default();
        Ok(HelloReply {
            node_id: self.me as u32,
            cluster_id: cluster.map_or_default(|c| c.id.clone()),
            directory_id: directory_id.to_string(),
            founders: cluster.map_or_default(|c| c.founders.iter().map(Into::into).collect()),
            formed: cluster.is_some_and(|c| c.formed),
            protocol: PROTOCOLS.newest,
            oldest_protocol: PROTOCOLS.oldest,
            oldest_level: levels.oldest,
            newest_level: levels.newest,
            founding_level: cluster.map_or_default(|c| c.founding_level),
            metadata_term,
            metadata_index,
            awaits_renewal: outdated_metadata.is_some(),
            is_marked: *is_marked,
            raft: address.raft.clone(),
        })
    }

    fn check_cluster(&self, theirs: &str) -> Result<(), Status> {
        match &self.announced.get().cluster {
            None => Err(self.still_starting()),
            Some(ours) if ours.id == theirs => Ok(()),
            Some(ours) => Err(Status::failed_precondition(format!(
                "node {} belongs to cluster {}, not to cluster {theirs}: check the peers' addresses",
                self.me, ours.id
            ))),
        }
    }

    pub(super) fn check(&self, said: &MetadataMap) -> Result<Sender, Status> {
        let value = |key| handshake::value(said, key);
        if self.announced.get().cluster.is_none() {
            return Err(self.still_starting());
        }
        let from = value(handshake::FROM).parse().map_err(|_| Status::invalid_argument("no sender"))?;
        self.check_cluster(value(handshake::CLUSTER))?;
        if value(handshake::TO) != self.me.to_string() {
            return Err(Status::failed_precondition(format!(
                "this is node {}, not node {}: check the peers' addresses",
                self.me,
                value(handshake::TO)
            )));
        }
        if from == self.me {
            return Err(Status::failed_precondition(format!("two nodes claim the id {from}")));
        }
        let protocol = handshake::agree(self.me, PROTOCOLS, from, handshake::protocols(said))
            .map_err(Status::failed_precondition)?;
        let directory = value(handshake::DIRECTORY).to_owned();
        self.check_standing(from, &directory)?;
        let class = if value(handshake::CLASS) == "control" { Class::Control } else { Class::Bulk };
        Ok(Sender { id: from, directory, address: value(handshake::ADDRESS).to_owned(), class, protocol })
    }

    /// Rejects a second process that runs as the node, on a copy of its data directory.
    pub(super) fn check_address(&self, node: i32, stated: &str) -> Result<(), Status> {
        if stated.is_empty() {
            return Ok(());
        }
        self.admission.check_address(node, stated).map_err(Status::failed_precondition)
    }

    /// Checks again with every gossip whether the sender may take part, because a node may be removed or replaced while
    /// its stream is open.
    pub(super) fn check_standing_on_gossip(
        &self,
        node: i32,
        directory: &str,
        frame: &Frame,
    ) -> Result<(), Status> {
        if frame.envelopes.iter().any(|e| matches!(e.body, Some(Body::Gossip(_)))) {
            self.check_standing(node, directory)?;
        }
        Ok(())
    }

    /// Checks that the certificate belongs to the node that the sender claims to be. Without TLS there is nothing to check.
    pub(super) fn check_certificate(
        &self,
        node: i32,
        certificate: Option<&Certificate>,
    ) -> Result<(), Status> {
        certificate
            .map_or(Ok(()), |shown| self.admission.recognise(node, shown))
            .map_err(Status::unauthenticated)
    }

    /// Rejects a data directory that the cluster has retired. The rejection names the directory, by which the
    /// other side recognises it.
    fn check_standing(&self, node: i32, directory: &str) -> Result<(), Status> {
        match self.admission.standing(node, directory) {
            Standing::Good => Ok(()),
            Standing::Retired(reason) => {
                let mut words = MetadataMap::new();
                if let Ok(directory) = directory.parse() {
                    words.insert(handshake::RETIRED, directory);
                }
                Err(Status::with_metadata(Code::PermissionDenied, reason, words))
            }
        }
    }
}
