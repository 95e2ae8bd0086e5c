//! Two nodes on loopback, with certificates of CAs made for the test.

use std::net::Ipv4Addr;

use rcgen::{CertificateParams, CertifiedIssuer, KeyPair};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::*;
use crate::testing::{Authority, Folder};

const HERE: &[&str] = &["localhost"];

fn node(config: &NodeTlsConfig) -> Arc<NodeTls> {
    let mut tls = NodeTls::open(config, Vec::new()).unwrap();
    tls.sides.look_interval = Duration::ZERO;
    Arc::new(tls)
}

/// The same, not demanding TLS yet.
fn lenient(config: &NodeTlsConfig) -> Arc<NodeTls> {
    node(&NodeTlsConfig { required: false, ..config.clone() })
}

/// The result of a connection from one node to the other, on both sides. Data is sent both ways, because only
/// then does a client learn whether the server accepted its certificate.
async fn meet(client: &Arc<NodeTls>, server: &Arc<NodeTls>) -> [io::Result<NodeStream>; 2] {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let serves = async {
        loop {
            let (stream, _) = listener.accept().await.unwrap();
            match server.accept(stream).await {
                // A client that got a plaintext response reconnects.
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {}
                Err(error) => return Err(error),
                Ok(mut stream) => {
                    stream.write_all(b"!").await?;
                    stream.read_exact(&mut [0]).await?;
                    return Ok(stream);
                }
            }
        }
    };
    let connects = async {
        let tcp = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await?;
        let mut stream = client.connect(&HostPort::new("localhost", port), tcp).await?;
        stream.write_all(b"?").await?;
        stream.read_exact(&mut [0]).await?;
        Ok(stream)
    };
    let (connected, served) = tokio::join!(connects, serves);
    [connected, served]
}

fn refused(side: io::Result<NodeStream>) -> String {
    side.map(|_| "no refusal").unwrap_err().to_string()
}

#[tokio::test]
async fn nodes_of_one_authority_know_each_other_by_their_hosts() {
    let (ours, folder) = (Authority::default(), Folder::default());
    let client = node(&folder.peer("client", &ours, &["node1.example.com", "10.0.0.1"]));
    let server = node(&folder.peer("server", &ours, HERE));
    let [connected, served] = meet(&client, &server).await;
    let certificate = shown(&served.unwrap()).unwrap();
    assert!(certificate.is_for("node1.example.com") && certificate.is_for("10.0.0.1"));
    assert!(
        !certificate.is_for("node2.example.com")
            && !certificate.is_for("")
            && !certificate.is_for("10.0.0.2")
    );
    assert_eq!(certificate.names(), ["node1.example.com", "10.0.0.1"]);
    assert!(shown(&connected.unwrap()).unwrap().is_for("localhost"));
}

#[tokio::test]
async fn a_certificate_of_another_authority_or_for_another_host_opens_nothing() {
    let (ours, strange, folder) = (Authority::default(), Authority::default(), Folder::default());
    let server = folder.peer("server", &ours, HERE);
    for server in [node(&server), lenient(&server)] {
        let mut stranger = folder.peer("stranger", &strange, HERE);
        let [connected, _] = meet(&lenient(&stranger), &server).await;
        assert_eq!(refused(connected), "the certificate is signed by an untrusted CA");

        // It trusts the server, and is not trusted by it.
        stranger.ca_file = folder.write("both.pem", &(ours.pem() + &strange.pem()));
        let [_, served] = meet(&node(&stranger), &server).await;
        assert_eq!(refused(served), "the certificate is signed by an untrusted CA");
    }
    let elsewhere = node(&folder.peer("elsewhere", &ours, &["node3"]));
    let [connected, _] = meet(&lenient(&folder.peer("client", &ours, HERE)), &elsewhere).await;
    assert_eq!(refused(connected), "the certificate is not valid for localhost");
}

#[tokio::test]
async fn who_shows_no_certificate_is_refused() {
    let (ours, folder) = (Authority::default(), Folder::default());
    let server = node(&folder.peer("server", &ours, HERE));
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let accepted = async { server.accept(listener.accept().await.unwrap().0).await };
    let (_client, accepted) = tokio::join!(ours.connect(stream), accepted);
    assert_eq!(refused(accepted), "no certificate was presented");
}

/// What is on the way to a node that is not there yet: HTTP/2 without TLS.
async fn say_settings(listener: TcpListener) -> TcpStream {
    loop {
        let (mut stream, _) = listener.accept().await.unwrap();
        stream.write_all(&[0, 0, 0, 4, 0, 0, 0, 0, 0]).await.unwrap();
        let mut first = [0];
        stream.peek(&mut first).await.unwrap();
        if first != [HANDSHAKE] {
            return stream;
        }
    }
}

#[tokio::test]
async fn without_tls_a_node_is_only_spoken_to_while_that_is_allowed() {
    let (ours, folder) = (Authority::default(), Folder::default());
    let config = folder.peer("node", &ours, HERE);
    for (tls, spoken_to) in [(lenient(&config), true), (node(&config), false)] {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let address = listener.local_addr().unwrap();
        let older = tokio::spawn(say_settings(listener));
        let older_node = HostPort::new("localhost", address.port());
        let connected = tls.connect(&older_node, TcpStream::connect(address).await.unwrap()).await;
        assert_eq!(tls.in_the_clear.lock().contains(&older_node), spoken_to);
        match connected {
            Ok(mut stream) => {
                assert!(spoken_to && shown(&stream).is_none());
                stream.write_all(b"PRI").await.unwrap();
                older.await.unwrap();
            }
            Err(error) => {
                assert!(!spoken_to);
                assert_eq!(
                    error.to_string(),
                    "the peer does not use TLS, which [node_tls] requires of all nodes"
                );
            }
        }

        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let mut older = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        older.write_all(b"PRI").await.unwrap();
        let accepted = tls.accept(listener.accept().await.unwrap().0).await;
        assert_eq!(accepted.is_ok(), spoken_to);
        if let Ok(mut stream) = accepted {
            let mut said = [0; 3];
            stream.read_exact(&mut said).await.unwrap();
            assert_eq!(&said, b"PRI", "nothing of it was taken away");
        }
    }
}

#[tokio::test]
async fn nodes_that_need_no_tls_speak_it_as_soon_as_both_can() {
    let (ours, folder) = (Authority::default(), Folder::default());
    let config = folder.peer("node", &ours, HERE);
    for (client, server) in [(lenient(&config), node(&config)), (node(&config), lenient(&config))] {
        assert!(meet(&client, &server).await.iter().flatten().all(|side| shown(side).is_some()));
    }
}

#[tokio::test]
async fn a_renewed_certificate_is_shown_from_the_next_connection_on() {
    let (ours, folder) = (Authority::default(), Folder::default());
    let client = node(&folder.peer("client", &ours, HERE));
    let server = node(&folder.peer("server", &ours, HERE));
    let shown_by_client = async || shown(meet(&client, &server).await[1].as_ref().unwrap()).unwrap();
    assert!(!shown_by_client().await.is_for("node1"));
    folder.peer("client", &ours, &["localhost", "node1"]);
    assert!(shown_by_client().await.is_for("node1"));
    let (cert, key) = Authority::default().issue_for(&["node2"]);
    folder.write("client.pem", &cert);
    folder.write("client.key", &key);
    assert!(shown_by_client().await.is_for("node1"), "the others would refuse the new one");
}

#[test]
fn a_certificate_that_the_others_would_refuse_is_reported_at_the_start() {
    let (ours, folder) = (Authority::default(), Folder::default());
    let config = folder.peer("node", &ours, &["node1"]);
    let error_of = |config: &NodeTlsConfig, host: &str| {
        let refused = NodeTls::open(config, vec!["node1".into(), host.into()]).err().unwrap().to_string();
        refused.replace(&folder.path().display().to_string(), "DIR")
    };
    assert_eq!(
        error_of(&config, "10.0.0.1"),
        "the other nodes would reject DIR/node.pem: the certificate is not valid for 10.0.0.1; it must be signed by a \
         CA in DIR/node-ca.pem, be valid for server and client use, and contain the host names by which they reach this node"
    );
    let ca_file = folder.write("other.pem", &Authority::default().pem());
    let refused = error_of(&NodeTlsConfig { ca_file, ..config }, "node1");
    assert!(refused.contains("the certificate is signed by an untrusted CA"), "{refused}");
}

#[tokio::test]
async fn nodes_may_share_a_self_signed_certificate_which_cannot_issue_others() {
    let (folder, other_key) = (Folder::default(), KeyPair::generate().unwrap());
    let params = CertificateParams::new(vec!["localhost".to_owned()]).unwrap();
    let shared = CertifiedIssuer::self_signed(params.clone(), KeyPair::generate().unwrap()).unwrap();
    let config = |cert: &str, key: &KeyPair| NodeTlsConfig {
        cert_file: folder.write("node.pem", cert),
        key_file: folder.write("node.key", &key.serialize_pem()),
        ca_file: folder.write("ca.pem", &shared.pem()),
        required: true,
    };
    let tls = node(&config(&shared.pem(), shared.key()));
    assert!(meet(&tls, &tls).await.iter().all(Result::is_ok));
    let issued = config(&params.signed_by(&other_key, &shared).unwrap().pem(), &other_key);
    let error = NodeTls::open(&issued, Vec::new()).err().unwrap().to_string();
    assert!(error.contains("an issuer of the certificate is not a CA"), "{error}");
}
