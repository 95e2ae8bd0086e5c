//! TLS over loopback, as `chronikctl` sees it, with certificates of authorities made for the test.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::routing::get;
use axum::{Json, Router};
use chronik_admin_types::Health;
use chronik_admin_types::v1::NODE_HEALTH;
use chronik_common::admin::{AdminClient, AdminError, AdminUrl, ClientTls};
use chronik_config::TlsFiles;
use chronik_tls::Tls;
use chronik_tls::testing::{Authority, Folder};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::TIMEOUT;
use crate::server::{Limits, serve_within};

/// The files of a client that trusts this authority.
fn client(folder: &Folder, trusted: &Authority) -> ClientTls {
    ClientTls { ca_file: Some(folder.write("ca.pem", &trusted.pem())), ..ClientTls::default() }
}

struct Served {
    address: SocketAddr,
    _stop_at_the_end: DropGuard,
}

async fn served(files: TlsFiles, limits: Limits) -> Served {
    let tls = Tls::open("the admin API", files, &["http/1.1"]).unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let stop = CancellationToken::new();
    let health = || async { Json(Health { healthy: true, node_id: 7, reasons: vec![] }) };
    let router = Router::new().route("/admin/health", get(health));
    tokio::spawn(serve_within(limits, listener, Some(Arc::new(tls)), move || router.clone(), stop.clone()));
    Served { address, _stop_at_the_end: stop.drop_guard() }
}

fn patient() -> Limits {
    Limits { connections: 8, head: TIMEOUT, connection: TIMEOUT, keep_alive: false }
}

impl Served {
    /// The response that a client with these files receives.
    async fn request(&self, scheme: &str, tls: &ClientTls) -> Result<Health, AdminError> {
        let url: AdminUrl = format!("{scheme}://{}", self.address).parse().unwrap();
        AdminClient::with_tls(vec![url], None, tls).unwrap().fetch_current(&NODE_HEALTH, [], &[]).await
    }
}

#[tokio::test]
async fn only_a_client_that_trusts_the_authority_is_served() {
    let (ours, strange, folder) = (Authority::default(), Authority::default(), Folder::default());
    let node = served(folder.node(&ours), patient()).await;
    assert_eq!(node.request("https", &client(&folder, &ours)).await.unwrap().node_id, 7);
    let error = node.request("https", &client(&folder, &strange)).await.unwrap_err();
    assert_eq!(error.exit_code(), 3);
    assert!(error.to_string().contains("invalid peer certificate"), "{error}");
}

#[tokio::test]
async fn plain_http_is_not_spoken() {
    let (ours, folder) = (Authority::default(), Folder::default());
    let node = served(folder.node(&ours), patient()).await;
    assert_eq!(node.request("http", &ClientTls::default()).await.unwrap_err().exit_code(), 3);
}

#[tokio::test]
async fn clients_without_a_certificate_of_the_authority_are_refused_where_one_is_required() {
    let (nodes, people, strange) = (Authority::default(), Authority::default(), Authority::default());
    let folder = Folder::default();
    let client_ca_file = Some(folder.write("people.pem", &people.pem()));
    let node = served(TlsFiles { client_ca_file, ..folder.node(&nodes) }, patient()).await;
    let with_certificate_of = |authority: &Authority| {
        let (cert, key) = authority.issue();
        let (cert_file, key_file) = (folder.write("me.pem", &cert), folder.write("me.key", &key));
        ClientTls { cert_file: Some(cert_file), key_file: Some(key_file), ..client(&folder, &nodes) }
    };
    assert_eq!(node.request("https", &with_certificate_of(&people)).await.unwrap().node_id, 7);
    assert_eq!(node.request("https", &with_certificate_of(&strange)).await.unwrap_err().exit_code(), 3);
    assert_eq!(node.request("https", &client(&folder, &nodes)).await.unwrap_err().exit_code(), 3);
}

#[tokio::test]
async fn who_does_not_agree_on_tls_in_time_is_cut_off() {
    let (ours, folder) = (Authority::default(), Folder::default());
    let limits =
        Limits { connections: 1, head: Duration::from_millis(50), connection: TIMEOUT, keep_alive: false };
    let node = served(folder.node(&ours), limits).await;
    let mut silent = tokio::net::TcpStream::connect(node.address).await.unwrap();
    silent.write_all(&[0x16]).await.unwrap();
    let mut bytes = Vec::new();
    let ended = tokio::time::timeout(TIMEOUT, silent.read_to_end(&mut bytes)).await;
    assert!(ended.is_ok(), "the connection is still open");
}
