//! TLS between nodes: both sides present a certificate and check that of the other.
//!
//! While a cluster is being switched over to TLS, connections to nodes that do not support it yet may be unencrypted.
//!
//! Must never: speak to a node with a certificate of another CA or for another host, with TLS or without; or
//! let a node in over TLS that shows no certificate of the CA.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use crate::pem;
use chronik_config::NodeTlsConfig;
use chronik_util::HostPort;
use parking_lot::Mutex;
use rustls::client::Resumption;
use rustls::client::danger::ServerCertVerifier;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::NoServerSessionStorage;
use rustls::server::danger::ClientCertVerifier;
use rustls::{ClientConfig, InvalidMessage, ServerConfig};
use tokio::io::BufReader;
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};
use tokio_util::either::Either;
use x509_cert::Certificate as Parsed;
use x509_cert::der::Decode;

use super::clients::ClientVerifier;
use super::rejection::explain;
use super::renewal::Renewed;
use super::servers::ServerVerifier;
use super::trust::{Rules, Trusted};
use super::validity::Validity;
use super::{Certificate, TlsError};
use crate::default_provider;

/// The application protocol between nodes (ALPN, RFC 9113).
const HTTP2: &[u8] = b"h2";
/// The content type of a handshake record, the first byte of a TLS connection (RFC 8446, section 5.1). HTTP/2 begins
/// with a 'P'.
const HANDSHAKE: u8 = 22;
/// Bytes that are read from a socket at once. Without a buffer, rustls reads only 4 KiB at a time.
const READ_BYTES: usize = 128 << 10;
/// Bytes that may be written to a socket at once: as many as rustls can pass in one call, in pieces of 16 KiB.
const WRITE_BYTES: usize = 1 << 20;

/// A connection between nodes, with TLS or without.
pub type NodeStream = Either<TcpStream, TlsStream<BufReader<TcpStream>>>;

/// Both sides of TLS between nodes.
pub struct NodeTls {
    sides: Renewed<Sides>,
    is_required: bool,
    /// The nodes with unencrypted connections. Each is logged only once.
    in_the_clear: Mutex<BTreeSet<HostPort>>,
}

#[derive(Clone)]
struct Sides {
    acceptor: TlsAcceptor,
    connector: TlsConnector,
    validity: Validity,
}

impl NodeTls {
    /// Reads the files. `hosts` are the names by which the other nodes reach this one.
    ///
    /// # Errors
    /// A file is missing or invalid, the key does not belong to the certificate, or other nodes with the same
    /// CAs would reject the certificate.
    pub fn open(config: &NodeTlsConfig, hosts: Vec<String>) -> Result<Self, TlsError> {
        let NodeTlsConfig { cert_file, key_file, ca_file, required } = config.clone();
        let (files, config) = (vec![cert_file, key_file, ca_file], config.clone());
        let sides = Renewed::open("for other nodes".into(), files, move || read(&config, &hosts))?;
        Ok(Self { sides, is_required: required, in_the_clear: Mutex::default() })
    }

    /// Returns when the first certificate of the chain expires, in milliseconds since 1970. Reads the files again if
    /// they have changed.
    pub fn expires_ms(&self) -> i64 {
        self.sides.get().validity.expires_ms
    }

    /// Describes rejected new files, or a certificate that is not valid yet.
    pub fn problem(&self, now_ms: i64) -> Option<String> {
        self.sides.problem(self.sides.get().validity, now_ms)
    }

    /// Does the TLS handshake with a node that has connected, or accepts an unencrypted connection if that is
    /// allowed. The caller limits the time.
    ///
    /// # Errors
    /// The node presents no certificate of the CA, does not speak TLS, or has disconnected (`UnexpectedEof`).
    pub async fn accept(self: &Arc<Self>, stream: TcpStream) -> io::Result<NodeStream> {
        let mut first = [0];
        if stream.peek(&mut first).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        if first != [HANDSHAKE] {
            return if self.is_required { Err(no_tls()) } else { Ok(Either::Left(stream)) };
        }
        let acceptor = self.newest().await?.acceptor;
        let accepted = acceptor.accept(BufReader::with_capacity(READ_BYTES, stream)).await;
        let mut stream = accepted.map_err(in_plain_words)?;
        stream.get_mut().1.set_buffer_limit(Some(WRITE_BYTES));
        Ok(Either::Right(stream.into()))
    }

    /// Does the TLS handshake with a node. If it speaks no TLS and may be spoken to without, connects to the same
    /// address again. The caller limits the time.
    ///
    /// # Errors
    /// The connection fails, or the node presents no certificate of the CA for this host.
    pub async fn connect(self: &Arc<Self>, node: &HostPort, stream: TcpStream) -> io::Result<NodeStream> {
        let address = stream.peer_addr()?;
        let name = ServerName::try_from(node.host.clone()).map_err(io::Error::other)?;
        let stream = BufReader::with_capacity(READ_BYTES, stream);
        match self.newest().await?.connector.connect(name, stream).await {
            Ok(mut stream) => {
                self.in_the_clear.lock().remove(node);
                stream.get_mut().1.set_buffer_limit(Some(WRITE_BYTES));
                Ok(Either::Right(stream.into()))
            }
            Err(error) if !speaks_something_else(&error) => Err(in_plain_words(error)),
            Err(_) if self.is_required => Err(no_tls()),
            Err(_) => {
                if self.in_the_clear.lock().insert(node.clone()) {
                    tracing::warn!(%node, "speaks no TLS yet: traffic to this node is not encrypted");
                }
                let stream = TcpStream::connect(address).await?;
                stream.set_nodelay(true)?;
                Ok(Either::Left(stream))
            }
        }
    }

    async fn newest(self: &Arc<Self>) -> io::Result<Sides> {
        let this = self.clone();
        tokio::task::spawn_blocking(move || this.sides.get()).await.map_err(io::Error::other)
    }
}

/// Returns the certificate that the other side has presented; `None` without TLS.
pub fn shown(stream: &NodeStream) -> Option<Certificate> {
    let Either::Right(stream) = stream else { return None };
    stream.get_ref().1.peer_certificates()?.first().map(Certificate::checked)
}

fn read(config: &NodeTlsConfig, hosts: &[String]) -> Result<Sides, TlsError> {
    let NodeTlsConfig { cert_file, key_file, ca_file, .. } = config;
    let unusable = |cause: &dyn ToString| TlsError::Certificate {
        path: cert_file.display().to_string(),
        cause: cause.to_string(),
    };
    let (chain, key) = pem::pair(cert_file, key_file)?;
    let validity = Validity::of(&chain).map_err(|cause| unusable(&cause))?;
    let trusted = Arc::new(Trusted::read(ca_file, Rules::Strict)?);
    let servers = ServerVerifier::trusting(trusted.clone());
    let clients =
        ClientVerifier::new(trusted, default_provider(), false).map_err(|cause| unusable(&cause))?;
    check(&chain, hosts, &servers, &clients).map_err(|cause| TlsError::Refused {
        cert: cert_file.display().to_string(),
        ca: ca_file.display().to_string(),
        cause: explain(&cause),
    })?;
    let (acceptor, connector) = sides(chain, key, servers, clients).map_err(|cause| unusable(&cause))?;
    Ok(Sides { acceptor, connector, validity })
}

/// Checks this node's own certificate as the other nodes will.
fn check(
    chain: &[CertificateDer<'_>],
    hosts: &[String],
    servers: &ServerVerifier,
    clients: &ClientVerifier,
) -> Result<(), rustls::Error> {
    let Some((own, between)) = chain.split_first() else { return Ok(()) };
    // The CA's clock may be ahead, so a certificate that is not valid yet is accepted here.
    let begins = Parsed::from_der(own).map(|c| c.tbs_certificate().validity().not_before.to_unix_duration());
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    let now = UnixTime::since_unix_epoch(now.max(begins.unwrap_or(Duration::ZERO)));
    clients.verify_client_cert(own, between, now)?;
    for host in hosts {
        let name =
            ServerName::try_from(&**host).map_err(|error| rustls::Error::General(error.to_string()))?;
        servers.verify_server_cert(own, between, &name, &[], now)?;
    }
    Ok(())
}

/// Creates both sides. Sessions are not resumed, so that every connection checks the present certificates.
fn sides(
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
    servers: ServerVerifier,
    clients: ClientVerifier,
) -> Result<(TlsAcceptor, TlsConnector), rustls::Error> {
    let provider = Arc::new(default_provider());
    let mut server = ServerConfig::builder_with_provider(provider.clone())
        .with_safe_default_protocol_versions()?
        .with_client_cert_verifier(Arc::new(clients))
        .with_single_cert(chain.clone(), key.clone_key())?;
    server.session_storage = Arc::new(NoServerSessionStorage {});
    server.send_tls13_tickets = 0;
    let mut client = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(servers))
        .with_client_auth_cert(chain, key)?;
    client.resumption = Resumption::disabled();
    server.alpn_protocols = vec![HTTP2.to_vec()];
    client.alpn_protocols.clone_from(&server.alpn_protocols);
    Ok((Arc::new(server).into(), Arc::new(client).into()))
}

fn no_tls() -> io::Error {
    io::Error::new(
        io::ErrorKind::InvalidData,
        "the peer does not use TLS, which [node_tls] requires of all nodes",
    )
}

fn cause(error: &io::Error) -> Option<&rustls::Error> {
    error.get_ref()?.downcast_ref()
}

/// Whether the other side has responded without TLS: a node without TLS sends its HTTP/2 settings at once.
fn speaks_something_else(error: &io::Error) -> bool {
    matches!(cause(error), Some(rustls::Error::InvalidMessage(InvalidMessage::InvalidContentType)))
}

fn in_plain_words(error: io::Error) -> io::Error {
    match cause(&error) {
        Some(cause) => io::Error::new(error.kind(), explain(cause)),
        None => error,
    }
}

#[cfg(test)]
mod tests;
