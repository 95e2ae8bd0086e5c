//! Bulk links to the real service, which use direct streams. The other tests' puppets speak only gRPC.

use chronik_tls::NodeTls;
use chronik_tls::testing::{Authority, Folder};
use chronik_wal::Wal;
use futures::StreamExt;

use super::secured::{HERE, Register, dialer, tls};
use super::*;
use crate::transport::direct::{opening, stream};
use crate::transport::server::{BoxFuture, Parts, Service};
use crate::transport::wire::CallReply;
use crate::transport::wire::peer_client::PeerClient;
use crate::{GroupId, RaftNodeId};

/// Returns the body of each call.
struct Echo(Wal);

impl CallHandler for Echo {
    fn call(&self, _: i32, _: u32, _: Bytes, body: Vec<Bytes>) -> BoxFuture<Result<Bytes, String>> {
        Box::pin(std::future::ready(Ok(body.concat().into())))
    }
}

impl Replicas for Echo {
    fn deliver(&self, _: GroupId, _: RaftNodeId, message: Body) -> BoxFuture<Result<Body, String>> {
        Box::pin(std::future::ready(Ok(message)))
    }

    fn wal(&self) -> &Wal {
        &self.0
    }
}

async fn start(service: Service, tls: Option<Arc<NodeTls>>) -> String {
    let disk = Arc::new(chronik_wal::disk::MemoryDisk::default());
    let options = chronik_wal::Options { disk, file_size: 1 << 20, ..Default::default() };
    let echo = Arc::new(Echo(Wal::open(std::path::Path::new("/wal"), options).unwrap().0));
    service.parts.get_or_init(|| Parts {
        groups: echo.clone(),
        calls: echo,
        events: Arc::new(Events::default()),
    });
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(serve(listener, tls, service, std::future::pending()));
    address
}

fn echo() -> Body {
    Body::CallReply(CallReply { payload: vec![7; 1 << 20].into() })
}

#[tokio::test]
async fn a_link_carries_calls_and_pings_until_the_peer_stops() {
    let (authority, folder) = (Authority::default(), Folder::default());
    for tls in [None, Some(tls(&folder.peer("node", &authority, HERE)))] {
        let service = Service { me: PEER, ..service::service(true) };
        let address = start(service.clone(), tls.clone()).await;
        let (link, mut events) = link_by(Dialer::new(tls), &address);
        is_up(&mut events).await;
        link.ping();
        for response in [0; 8].map(|_| link.request(0, 0, question(), None)) {
            assert_eq!(soon("a response", response).await.unwrap().unwrap(), echo());
        }
        assert!(!link.awaits_ping());
        service.stop.cancel();
        assert_eq!(next(&mut events).await, Some(LinkEvent::Changed(LinkState::Broken)));
    }
}

#[tokio::test]
async fn a_link_opens_a_direct_stream_also_after_a_rejection() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (link, mut events) = link_to(&listener.local_addr().unwrap().to_string());
    let respond = async |response: Status| {
        let (mut socket, _) = soon("a connection", listener.accept()).await.unwrap();
        opening::read(&mut socket).await.unwrap();
        opening::write(&mut socket, &response).await.unwrap();
        PeerStream::new(socket)
    };
    respond(retired(MY_DIRECTORY)).await;
    assert_eq!(next(&mut events).await, Some(LinkEvent::Retired("node 1 was removed".into())));

    let accepted = respond(opening::with_headers(service::said("", None))).await;
    let (receipts, mut requests) = stream::split(accepted, ME);
    tokio::spawn(receipts.run(futures::stream::pending()));
    is_up(&mut events).await;
    link.notify(0, question());
    assert_eq!(requests.next().await.unwrap().unwrap().envelopes[0].body, Some(question()));
}

#[tokio::test]
async fn a_direct_stream_passes_the_checks_of_every_stream() {
    let (authority, folder) = (Authority::default(), Folder::default());
    let service = Service { admission: Arc::new(Register), ..service::service(true) };
    let address = start(service, Some(tls(&folder.peer("server", &authority, HERE)))).await;
    for (host, key, value, expected) in [
        ("node2", handshake::CLUSTER, CLUSTER, Code::Ok),
        ("node3", handshake::CLUSTER, CLUSTER, Code::Unauthenticated),
        ("node2", handshake::CLUSTER, "another", Code::FailedPrecondition),
        ("node2", handshake::CLASS, "control", Code::InvalidArgument),
    ] {
        let mut headers = service::said("", None);
        headers.insert(handshake::CLASS, "bulk".parse().unwrap());
        headers.insert(key, value.parse().unwrap());
        let headers = handshake::with_checksum(headers);
        let mut socket =
            dialer(&tls(&folder.peer("client", &authority, &[host]))).open(&address).await.unwrap();
        opening::write(&mut socket, &opening::with_headers(headers)).await.unwrap();
        assert_eq!(opening::read(&mut socket).await.unwrap().code(), expected);

        let (writer, mut responses) = stream::split(socket, ME);
        tokio::spawn(writer.run(one_call()));
        assert_eq!(responses.next().await.unwrap().is_ok(), expected == Code::Ok);
    }
}

#[tokio::test]
async fn a_peer_before_2_6_is_rejected_with_the_remedy() {
    let address = start(service::service(true), None).await;
    let mut request = Request::new(one_call());
    *request.metadata_mut() = service::said("", None);
    request.metadata_mut().remove("chronik-checksum").unwrap();
    let mut client = PeerClient::new(Dialer::default().connect(&address).await.unwrap());
    let rejection = client.link(request).await.unwrap_err();
    assert_eq!(rejection.code(), Code::FailedPrecondition);
    assert_eq!(
        rejection.message(),
        "node 2 runs a version before 2.6: upgrade all nodes to 2.6 first, or stop all nodes and start them with the \
         new version"
    );
}

#[tokio::test]
async fn a_bulk_stream_also_runs_over_grpc() {
    let address = start(service::service(true), None).await;
    let mut request = Request::new(one_call());
    *request.metadata_mut() = service::said(handshake::CLASS, Some("bulk"));
    let mut client = PeerClient::new(Dialer::default().connect(&address).await.unwrap());
    let mut responses = client.link(request).await.unwrap().into_inner();
    assert_eq!(responses.message().await.unwrap().unwrap().envelopes[0].body, Some(echo()));
}

fn one_call() -> impl futures::Stream<Item = Frame> {
    let envelopes = vec![Envelope { id: 1, group: 0, to: 0, body: Some(question()), position: None }];
    futures::stream::iter([Frame { envelopes }]).chain(futures::stream::pending())
}
