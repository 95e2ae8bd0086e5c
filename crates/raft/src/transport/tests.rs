//! Links over real loopback streams, to peers that the test controls.

mod bulk;
mod secured;
mod service;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chronik_tls::Certificate;
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio_stream::wrappers::{TcpListenerStream, UnboundedReceiverStream};
use tonic::metadata::MetadataMap;
use tonic::{Code, Request, Response, Status, Streaming};
use uuid::Uuid;

use super::link::{LinkEvent, LinkState, Target};
use super::wire::envelope::Body;
use super::wire::peer_server::{Peer, PeerServer};
use super::wire::{Call, Envelope, Frame, Gossip, HelloReply, HelloRequest, JoinReply, JoinRequest};
use super::*;
use crate::Runtimes;

const TIMEOUT: Duration = Duration::from_secs(20);
const CLUSTER: &str = "c";
const ME: i32 = 1;
const PEER: i32 = 2;
const MY_DIRECTORY: Uuid = Uuid::from_u128(1);

async fn soon<T>(what: &str, future: impl Future<Output = T>) -> T {
    tokio::time::timeout(TIMEOUT, future).await.unwrap_or_else(|_| panic!("not within {TIMEOUT:?}: {what}"))
}

/// How a test's peer behaves.
#[derive(Clone, Copy, PartialEq)]
enum Manner {
    /// Takes the stream and never answers a request.
    Mute,
    /// Takes the stream and does not even read it.
    Deaf,
    /// Behaves like the builds that did not say which protocol they speak.
    Old,
    /// Rejects this node's data directory, like a node of a cluster that has retired it.
    Refusing,
    /// Denies permission like a proxy, and echoes the request's metadata.
    Forbidding,
}

/// The rejection of a data directory that the cluster has retired.
fn retired(directory: Uuid) -> Status {
    let mut words = MetadataMap::new();
    words.insert(handshake::RETIRED, directory.to_string().parse().unwrap());
    Status::with_metadata(Code::PermissionDenied, "node 1 was removed", words)
}

/// A peer that the test controls.
struct Puppet {
    manner: Manner,
    streams: UnboundedSender<TheirSide>,
}

/// The peer's side of a stream.
struct TheirSide {
    said: MetadataMap,
    /// This node's certificate, if it uses TLS.
    shown: Option<Certificate>,
    requests: Streaming<Frame>,
    responses: UnboundedSender<Result<Frame, Status>>,
}

impl TheirSide {
    /// Waits until the stream ends at this node.
    async fn ends(&mut self) {
        soon("the end of the stream", async { while let Ok(Some(_)) = self.requests.message().await {} })
            .await;
    }
}

impl Puppet {
    async fn listen(manner: Manner) -> (String, UnboundedReceiver<TheirSide>) {
        let (streams, opened) = unbounded_channel();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let server =
            tonic::transport::Server::builder().add_service(PeerServer::new(Self { manner, streams }));
        tokio::spawn(server.serve_with_incoming(TcpListenerStream::new(listener)));
        (address, opened)
    }
}

#[tonic::async_trait]
impl Peer for Puppet {
    async fn hello(&self, _: Request<HelloRequest>) -> Result<Response<HelloReply>, Status> {
        Ok(Response::new(HelloReply { node_id: PEER as u32, ..HelloReply::default() }))
    }

    async fn join(&self, _: Request<JoinRequest>) -> Result<Response<JoinReply>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn announce(
        &self,
        _: Request<wire::AnnounceRequest>,
    ) -> Result<Response<wire::AnnounceReply>, Status> {
        Err(Status::unimplemented("an older build"))
    }

    type LinkStream = UnboundedReceiverStream<Result<Frame, Status>>;

    async fn link(&self, request: Request<Streaming<Frame>>) -> Result<Response<Self::LinkStream>, Status> {
        let (responses, rx) = unbounded_channel();
        let (said, shown) = (request.metadata().clone(), listener::certificate(&request));
        if self.manner == Manner::Refusing {
            return Err(retired(MY_DIRECTORY));
        }
        if self.manner == Manner::Forbidding {
            let denied = Status::with_metadata(Code::PermissionDenied, "RBAC: access denied", said.clone());
            drop(self.streams.send(TheirSide { said, shown, requests: request.into_inner(), responses }));
            return Err(denied);
        }
        drop(self.streams.send(TheirSide { said, shown, requests: request.into_inner(), responses }));
        let mut response = Response::new(UnboundedReceiverStream::new(rx));
        handshake::advertise_protocols(response.metadata_mut());
        if self.manner != Manner::Old {
            *response.metadata_mut() = handshake::with_checksum(response.metadata().clone());
        }
        Ok(response)
    }
}

/// A port where nothing listens.
async fn closed_port() -> String {
    TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap().to_string()
}

/// A link, and the events that it reports. They end with the link's task.
fn link_to(address: &str) -> (Link, UnboundedReceiver<LinkEvent>) {
    link_by(Dialer::default(), address)
}

fn link_by(dialer: Dialer, address: &str) -> (Link, UnboundedReceiver<LinkEvent>) {
    let (events, received) = unbounded_channel();
    let target = Target {
        me: ME,
        peer: PEER,
        address: address.to_owned(),
        dialer,
        cluster_id: CLUSTER.into(),
        directory_id: MY_DIRECTORY,
        class: Class::Bulk,
    };
    let on_event = Arc::new(move |event| drop(events.send(event)));
    (Link::start(target, 1 << 20, Arc::default(), on_event, &Handle::current()), received)
}

async fn next(events: &mut UnboundedReceiver<LinkEvent>) -> Option<LinkEvent> {
    soon("an event of the link", events.recv()).await
}

async fn is_up(events: &mut UnboundedReceiver<LinkEvent>) {
    assert_eq!(next(events).await, Some(LinkEvent::Changed(LinkState::Up)));
}

fn question() -> Body {
    Body::Call(Call { method: 1, header: Bytes::new(), body: vec![Bytes::from(vec![7; 1 << 20])] })
}

#[tokio::test]
async fn a_link_says_who_it_is_and_what_it_speaks() {
    let (address, mut opened) = Puppet::listen(Manner::Mute).await;
    let (_link, mut events) = link_to(&address);
    is_up(&mut events).await;
    let said = opened.recv().await.unwrap().said;
    let value = |key| handshake::value(&said, key);
    assert_eq!(value("chronik-directory"), MY_DIRECTORY.to_string());
    assert_eq!(value("chronik-protocol"), PROTOCOLS.newest.to_string());
    assert_eq!(value("chronik-protocol-oldest"), PROTOCOLS.oldest.to_string());
    assert_eq!((value("chronik-cluster"), value("chronik-from"), value("chronik-to")), (CLUSTER, "1", "2"));
}

#[tokio::test]
async fn a_link_whose_port_is_closed_ends_with_its_last_handle() {
    let (link, mut events) = link_to(&closed_port().await);
    assert_eq!(next(&mut events).await, Some(LinkEvent::Changed(LinkState::Refused)));
    let other = link.clone();
    drop(link);
    assert!(next(&mut events).await.is_some(), "there is another handle");
    drop(other);
    while next(&mut events).await.is_some() {}
}

#[tokio::test]
async fn a_link_that_waits_for_a_response_to_its_handshake_ends_with_its_last_handle() {
    // This listener accepts connections and never sends anything.
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (link, mut events) = link_to(&silent.local_addr().unwrap().to_string());
    let _connection = soon("a connection", silent.accept()).await.unwrap();
    drop(link);
    assert_eq!(next(&mut events).await, None);
}

#[tokio::test]
async fn a_link_that_waits_for_capacity_on_the_wire_ends_with_its_last_handle() {
    let (address, mut opened) = Puppet::listen(Manner::Deaf).await;
    let (link, mut events) = link_to(&address);
    is_up(&mut events).await;
    let _unread = opened.recv().await.unwrap();
    let pending: Vec<_> = (0..64).map(|_| link.request(0, 0, question(), None)).collect();
    drop(link);
    assert_eq!(next(&mut events).await, None);
    for response in pending {
        assert!(matches!(soon("a failure", response).await, Ok(Err(LinkError::Broken(PEER)))));
    }
}

#[tokio::test]
async fn a_link_to_an_older_build_does_not_come_up() {
    let (address, mut opened) = Puppet::listen(Manner::Old).await;
    let (link, mut events) = link_to(&address);
    for _ in 0..2 {
        soon("a try", opened.recv()).await.unwrap();
    }
    assert!(!link.is_up() && events.try_recv().is_err());
    assert_eq!(
        link.wrong_response(),
        Some(format!("node 2 runs a version before 2.6: {}", chronik_util::UPGRADE_REMEDY))
    );
}

#[tokio::test]
async fn a_link_reports_that_the_peer_refuses_this_nodes_directory() {
    let gone = Some(LinkEvent::Retired("node 1 was removed".into()));
    let (address, _) = Puppet::listen(Manner::Refusing).await;
    let (_link, mut events) = link_to(&address);
    assert_eq!(next(&mut events).await, gone);

    let (address, mut opened) = Puppet::listen(Manner::Mute).await;
    let (_link, mut events) = link_to(&address);
    is_up(&mut events).await;
    let theirs = opened.recv().await.unwrap();
    theirs.responses.send(Err(retired(MY_DIRECTORY))).unwrap();
    assert_eq!(next(&mut events).await, gone, "also in the middle of a conversation");
}

#[tokio::test]
async fn permission_denied_is_no_word_about_this_node_unless_its_directory_is_named() {
    let (address, mut opened) = Puppet::listen(Manner::Forbidding).await;
    let (_link, mut events) = link_to(&address);
    for _ in 0..3 {
        soon("a try", opened.recv()).await.unwrap();
    }
    assert!(events.try_recv().is_err());

    let (address, mut opened) = Puppet::listen(Manner::Mute).await;
    let (_link, mut events) = link_to(&address);
    is_up(&mut events).await;
    let theirs = opened.recv().await.unwrap();
    theirs.responses.send(Err(retired(Uuid::from_u128(2)))).unwrap();
    assert_eq!(next(&mut events).await, Some(LinkEvent::Changed(LinkState::Broken)), "another directory");
}

#[test]
fn what_an_unauthenticated_peer_says_is_shown_without_what_a_terminal_obeys_and_not_at_any_length() {
    let said = format!("\u{1b}[2Jgo\naway{}", " now".repeat(1000));
    let shown = dial::message_of(&Status::unknown(said));
    assert!(shown.starts_with(" [2Jgo away now") && shown.len() == 500, "{shown}");
}

/// Records the events that it receives.
#[derive(Default)]
struct Events {
    disconnected: Mutex<Vec<i32>>,
    retired: Mutex<Option<UnboundedSender<(i32, String)>>>,
}

impl PeerEvents for Events {
    fn link_changed(&self, _: i32, _: Class, _: LinkState) {}
    fn session_started(&self, _: i32) {}
    fn session_ended(&self, _: i32) {}
    fn gossip(&self, _: i32, _: Gossip) {}

    fn leader_heard(&self, _: u64) -> Option<i32> {
        None
    }

    fn retired(&self, peer: i32, reason: &str) {
        if let Some(message) = &*self.retired.lock() {
            drop(message.send((peer, reason.to_owned())));
        }
    }

    fn disconnected(&self, peer: i32) {
        self.disconnected.lock().push(peer);
    }
}

fn peers() -> (Peers, Arc<Events>) {
    let events = Arc::new(Events::default());
    let dialer = Dialer::default();
    (Peers::new(ME, CLUSTER.into(), MY_DIRECTORY, dialer, events.clone(), &Runtimes::current(1)), events)
}

fn both_ports(address: &str) -> PeerAddress {
    PeerAddress { raft: address.to_owned(), wal: address.to_owned() }
}

/// Returns the bulk link to the peer once it is up, and the peer's ends of both streams.
async fn connected(peers: &Peers, opened: &mut UnboundedReceiver<TheirSide>) -> (Link, [TheirSide; 2]) {
    let mut sides = [0, 1].map(|_| None);
    for side in &mut sides {
        *side = soon("a stream", opened.recv()).await;
    }
    let link = peers.link(PEER, Class::Bulk).unwrap();
    soon("the link is up", async {
        while !link.is_up() {
            tokio::task::yield_now().await;
        }
    })
    .await;
    (link, sides.map(Option::unwrap))
}

#[tokio::test]
async fn what_waits_for_a_peer_fails_when_it_is_disconnected() {
    let (address, mut opened) = Puppet::listen(Manner::Mute).await;
    let (peers, events) = peers();
    peers.connect(PEER, &both_ports(&address));
    let (link, mut sides) = connected(&peers, &mut opened).await;
    let pending = link.request(0, 0, question(), None);

    peers.disconnect(PEER);
    assert!(matches!(soon("a failure", pending).await, Ok(Err(LinkError::Broken(PEER)))));
    assert!(matches!(link.request(0, 0, question(), None).await, Ok(Err(LinkError::Down(PEER)))));
    assert!(peers.link(PEER, Class::Bulk).is_none() && peers.ids().is_empty());
    for side in &mut sides {
        side.ends().await;
    }
    peers.disconnect(PEER);
    assert_eq!(*events.disconnected.lock(), [PEER], "told once");
}

#[tokio::test]
async fn responses_and_failures_of_rafts_messages_are_counted_and_no_others() {
    let (address, mut opened) = Puppet::listen(Manner::Mute).await;
    let (peers, _) = peers();
    peers.connect(PEER, &both_ports(&address));
    let (link, sides) = connected(&peers, &mut opened).await;
    let meter = peers.meters().remove(0).1;

    // Only Raft's messages name a replica that they are meant for.
    let call = link.request(0, 0, question(), None);
    let [completed, refused, lost] = [0; 3].map(|_| link.request(0, 7, question(), None));
    for (id, body) in [(1, question()), (2, question()), (3, Body::Failure("no".into()))] {
        let envelope = Envelope { id, group: 0, to: 0, body: Some(body), position: None };
        for side in &sides {
            side.responses.send(Ok(Frame { envelopes: vec![envelope.clone()] })).unwrap();
        }
    }
    assert!(soon("an answer", call).await.unwrap().is_ok());
    assert!(soon("an answer", completed).await.unwrap().is_ok());
    assert!(matches!(soon("a refusal", refused).await, Ok(Err(LinkError::Refused(PEER, _)))));
    peers.disconnect(PEER);
    assert!(matches!(soon("a failure", lost).await, Ok(Err(LinkError::Broken(PEER)))));
    assert!(matches!(link.request(0, 7, question(), None).await, Ok(Err(LinkError::Down(PEER)))));
    assert_eq!((meter.latency().count, meter.errors()), (1, 3));
}

#[tokio::test]
async fn the_errors_of_an_unreachable_peer_rise_although_nothing_is_sent_to_it() {
    let (peers, _) = peers();
    peers.connect(PEER, &both_ports(&closed_port().await));
    let meter = peers.meter(PEER);
    soon("repeated attempts of both links are counted", async {
        while meter.errors() < 4 {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    })
    .await;
}

#[tokio::test]
async fn a_peer_that_moved_is_found_at_its_new_address() {
    let (old_address, mut opened) = Puppet::listen(Manner::Mute).await;
    let (peers, events) = peers();
    peers.connect(PEER, &both_ports(&old_address));
    let (old, mut old_sides) = connected(&peers, &mut opened).await;

    let (address, mut opened) = Puppet::listen(Manner::Mute).await;
    peers.connect(PEER, &both_ports(&address));
    connected(&peers, &mut opened).await;
    for side in &mut old_sides {
        side.ends().await;
    }
    assert!(!old.is_up(), "whoever holds it sees it go down");
    assert!(events.disconnected.lock().is_empty());
}

#[tokio::test]
async fn a_node_is_notified_that_its_directory_is_retired() {
    let (address, _) = Puppet::listen(Manner::Refusing).await;
    let (peers, events) = peers();
    let (sender, mut received) = unbounded_channel();
    *events.retired.lock() = Some(sender);
    peers.connect(PEER, &both_ports(&address));
    assert_eq!(soon("a word", received.recv()).await, Some((PEER, "node 1 was removed".into())));
}

#[tokio::test]
async fn a_grpc_stream_on_which_a_ping_gets_no_response_is_opened_again() {
    let (address, mut opened) = Puppet::listen(Manner::Mute).await;
    let (link, mut events) = link_to(&address);
    is_up(&mut events).await;
    let _first = opened.recv().await;
    link.ping();
    assert!(tokio::time::timeout(Duration::from_mins(1), opened.recv()).await.unwrap().is_some());
}
