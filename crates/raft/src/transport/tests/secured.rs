//! Links over TLS, with certificates of authorities made for the test.

use chronik_config::NodeTlsConfig;
use chronik_tls::NodeTls;
use chronik_tls::testing::{Authority, Folder};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::*;
use crate::transport::announce::{AnnounceOutcome, Announcement, Credentials};
use crate::transport::server::{BoxFuture, Service};
use crate::transport::wire::peer_client::PeerClient;

pub(super) const HERE: &[&str] = &["127.0.0.1"];

pub(super) fn tls(config: &NodeTlsConfig) -> Arc<NodeTls> {
    Arc::new(NodeTls::open(config, Vec::new()).unwrap())
}

/// Like `tls`, but without requiring TLS.
fn lenient(config: &NodeTlsConfig) -> Arc<NodeTls> {
    tls(&NodeTlsConfig { required: false, ..config.clone() })
}

pub(super) fn dialer(tls: &Arc<NodeTls>) -> Dialer {
    Dialer::new(Some(tls.clone()))
}

impl Puppet {
    /// A peer that takes the stream and never answers by itself.
    async fn listen_over(tls: &Arc<NodeTls>) -> (String, UnboundedReceiver<TheirSide>) {
        let (streams, opened) = unbounded_channel();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let puppet = PeerServer::new(Self { manner: Manner::Mute, streams });
        let server = tonic::transport::Server::builder()
            .add_service(puppet.max_decoding_message_size(MAX_FRAME_BYTES));
        let connections = listener::connections(listener::Source::Tcp(listener, Some(tls.clone())));
        let connections = futures::StreamExt::map(connections, std::io::Result::Ok);
        tokio::spawn(server.serve_with_incoming(connections));
        (address, opened)
    }
}

/// The reason why no link to the address comes up.
async fn refusal(dialer: Dialer, address: &str) -> String {
    let (link, mut events) = link_by(dialer, address);
    let refused = soon("a refusal", async {
        loop {
            if let Some(response) = link.wrong_response() {
                return response;
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    });
    let refused = refused.await;
    assert!(events.try_recv().is_err(), "it was never up");
    refused
}

#[tokio::test]
async fn two_nodes_talk_over_tls() {
    let (ours, folder) = (Authority::default(), Folder::default());
    let (address, mut opened) = Puppet::listen_over(&tls(&folder.peer("server", &ours, HERE))).await;
    let client = tls(&folder.peer("client", &ours, &["node1"]));
    let (link, mut events) = link_by(dialer(&client), &address);
    is_up(&mut events).await;
    let mut theirs = opened.recv().await.unwrap();
    assert!(theirs.shown.is_some_and(|certificate| certificate.is_for("node1")));

    let response = link.request(0, 0, question(), None);
    let request = soon("a request", theirs.requests.message()).await.unwrap().unwrap();
    assert_eq!(request.envelopes[0].body, Some(question()), "a MiB comes as it was sent");
    theirs.responses.send(Ok(request)).unwrap();
    assert_eq!(soon("an answer", response).await.unwrap().unwrap(), question());
}

#[tokio::test]
async fn unauthenticated_peers_get_nothing() {
    let (ours, strange, folder) = (Authority::default(), Authority::default(), Folder::default());
    let server = folder.peer("server", &ours, HERE);
    let (address, mut opened) = Puppet::listen_over(&tls(&server)).await;

    let mut plain = TcpStream::connect(&address).await.unwrap();
    plain.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.unwrap();
    let mut heard = Vec::new();
    // The connection may end with a reset, because the other side has not read what was sent.
    drop(soon("an end", plain.read_to_end(&mut heard)).await);
    assert_eq!(heard, b"");

    let without_certificate = ours.connect(TcpStream::connect(&address).await.unwrap()).await;
    if let Ok(mut stream) = without_certificate {
        let mut heard = Vec::new();
        soon("an end", stream.read_to_end(&mut heard)).await.unwrap_err();
        assert_eq!(heard, b"");
    }

    let mut config = folder.peer("stranger", &strange, HERE);
    let refused = refusal(dialer(&lenient(&config)), &address).await;
    assert_eq!(refused, "the certificate is signed by an untrusted CA");
    config.ca_file = folder.write("both.pem", &(ours.pem() + &strange.pem()));
    let refused = refusal(dialer(&lenient(&config)), &address).await;
    assert_eq!(refused, "it does not accept this node's certificate: received fatal alert: DecryptError");
    assert!(opened.try_recv().is_err(), "no request came in");
}

#[tokio::test]
async fn a_node_that_needs_no_tls_yet_talks_to_one_without_it_either_way() {
    let (ours, folder) = (Authority::default(), Folder::default());
    let switching = lenient(&folder.peer("node", &ours, HERE));
    let (with_tls, mut from_older) = Puppet::listen_over(&switching).await;
    let (without, mut from_switching) = Puppet::listen(Manner::Mute).await;
    let (_older, mut events) = link_to(&with_tls);
    is_up(&mut events).await;
    let older_side = from_older.recv().await.unwrap();
    assert!(older_side.shown.is_none());
    let (_switching, mut events) = link_by(dialer(&switching), &without);
    is_up(&mut events).await;
    assert!(from_switching.recv().await.unwrap().shown.is_none());

    let (_both, mut events) = link_by(dialer(&switching), &with_tls);
    is_up(&mut events).await;
    assert!(from_older.recv().await.unwrap().shown.is_some(), "TLS as soon as both speak it");
}

#[tokio::test]
async fn a_node_that_demands_tls_does_not_talk_without_it() {
    let (ours, folder) = (Authority::default(), Folder::default());
    let (older, mut opened) = Puppet::listen(Manner::Mute).await;
    let refused = refusal(dialer(&tls(&folder.peer("node", &ours, HERE))), &older).await;
    assert_eq!(refused, "the peer does not use TLS, which [node_tls] requires of all nodes");
    assert!(opened.try_recv().is_err());
}

#[tokio::test]
async fn a_certificate_that_was_renewed_under_a_link_is_shown_by_the_next_one() {
    let (ours, folder) = (Authority::default(), Folder::default());
    let (address, mut opened) = Puppet::listen_over(&tls(&folder.peer("server", &ours, HERE))).await;
    let client = tls(&folder.peer("client", &ours, &["old"]));
    let (link, mut events) = link_by(dialer(&client), &address);
    is_up(&mut events).await;
    let mut theirs = opened.recv().await.unwrap();
    assert!(theirs.shown.as_ref().is_some_and(|certificate| certificate.is_for("old")));
    folder.peer("client", &ours, &["new"]);
    let _pending = link.request(0, 0, question(), None);
    soon("a request", theirs.requests.message()).await.unwrap().unwrap();
    // Certificate files are checked once a second. Until then the link comes back with the old certificate.
    while theirs.shown.is_none_or(|certificate| !certificate.is_for("new")) {
        drop((theirs.requests, theirs.responses));
        theirs = soon("another stream", opened.recv()).await.unwrap();
    }
}

#[tokio::test]
async fn unauthenticated_peers_that_say_nothing_keep_no_node_waiting() {
    let (ours, folder) = (Authority::default(), Folder::default());
    let node = tls(&folder.peer("node", &ours, HERE));
    let (address, _opened) = Puppet::listen_over(&node).await;
    let mut silent = Vec::new();
    for _ in 0..200 {
        silent.push(TcpStream::connect(&address).await.unwrap());
    }
    let (_link, mut events) = link_by(dialer(&node), &address);
    is_up(&mut events).await;
    let oldest = &mut silent[0];
    assert_eq!(soon("its end", oldest.read(&mut [0])).await.unwrap(), 0, "it gave way");
}

/// An admission that knows node 2 by the host name `node2`.
pub(super) struct Register;

impl Admission for Register {
    fn join(&self, _: Bytes, _: String, credentials: Credentials) -> BoxFuture<hello::Verdict> {
        let names = credentials.certificate.map(|certificate| certificate.names().join(", "));
        Box::pin(std::future::ready(hello::Verdict::Later(names.unwrap_or_default())))
    }

    fn announce(self: Arc<Self>, _: Announcement, _: Credentials) -> BoxFuture<Option<AnnounceOutcome>> {
        Box::pin(std::future::ready(None))
    }

    fn check_address(&self, _: i32, _: &str) -> Result<(), String> {
        Ok(())
    }

    fn standing(&self, _: i32, _: &str) -> Standing {
        Standing::Good
    }

    fn recognise(&self, node: i32, certificate: &Certificate) -> Result<(), String> {
        let is_it = node != PEER || certificate.is_for("node2");
        if is_it { Ok(()) } else { Err(format!("its certificate is not for node{node}")) }
    }
}

#[tokio::test]
async fn a_node_with_the_certificate_of_another_one_is_rejected() {
    let (ours, folder) = (Authority::default(), Folder::default());
    let service = Service { admission: Arc::new(Register), ..service::service(true) };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let server = tls(&folder.peer("server", &ours, HERE));
    tokio::spawn(serve(listener, Some(server), service, std::future::pending()));

    let claims_to_be_node_2 = async |host: &str| {
        let client = dialer(&tls(&folder.peer("client", &ours, &[host])));
        let mut request = Request::new(tokio_stream::empty());
        *request.metadata_mut() = service::said("", None);
        let refused =
            PeerClient::new(client.connect(&address).await.unwrap()).link(request).await.unwrap_err();
        (refused.code(), refused.message().to_owned())
    };
    let refused = (Code::Unauthenticated, "its certificate is not for node2".to_owned());
    assert_eq!(claims_to_be_node_2("node3").await, refused);
    assert_eq!(
        claims_to_be_node_2("node2").await.0,
        Code::Unavailable,
        "it is let in, to a node that is starting"
    );

    let client = dialer(&tls(&folder.peer("client", &ours, &["node4"])));
    let verdict = hello::join(&client, &address, Bytes::new(), CLUSTER, Bytes::new()).await.unwrap();
    assert_eq!(verdict, hello::Verdict::Later("node4".into()), "who lets it in knows the certificate");
}
