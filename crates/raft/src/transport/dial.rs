//! Opens connections to other nodes, over TLS if it is configured.
//!
//! Must never: keep a caller waiting for an unresponsive address, or bypass [`NodeTls`] if it is configured.

use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use chronik_tls::NodeTls;
use chronik_util::HostPort;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioIo;
use tokio::time::timeout;
use tonic::codegen::http::Uri;
use tonic::codegen::{BoxFuture, Service, StdError};
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status};
use uuid::Uuid;

use super::Positions;
use super::peer_network::{PeerNetwork, PeerStream};
use super::{PeerAddress, handshake};

/// How long it may take to open a TCP connection to a resolved address, and to get the first response on it.
pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// How long the TLS handshake may take after that.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long all steps may take together, and so how long the resolver may take. By default it waits five seconds for a
/// name server before it tries the next one.
const DIAL_TIMEOUT: Duration = Duration::from_secs(20);

/// Opens connections to other nodes. Cheap to clone.
#[derive(Clone, Default)]
pub struct Dialer {
    tls: Option<Arc<NodeTls>>,
    network: Option<Arc<dyn PeerNetwork>>,
    /// The addresses that this node advertises. Its streams state them.
    pub(super) sender: Option<PeerAddress>,
    /// The settings that this node's join requests state for the cluster's policy.
    pub(super) policy: bytes::Bytes,
    /// The position of this node's WAL, which its streams state too, and those of its peers.
    pub(crate) positions: Option<Positions>,
    /// The name for which certificates must be valid, instead of the host that is dialled.
    server_name: Option<String>,
}

impl Dialer {
    /// Creates a dialer that connects through `tls`, if it is given.
    pub fn new(tls: Option<Arc<NodeTls>>) -> Self {
        Self { tls, ..Self::default() }
    }

    /// Creates a dialer that uses the given network instead of TCP.
    pub fn over(network: Arc<dyn PeerNetwork>) -> Self {
        Self { network: Some(network), ..Self::default() }
    }

    /// Returns the same dialer for a node that advertises these addresses.
    #[must_use]
    pub fn with_sender(self, address: PeerAddress) -> Self {
        Self { sender: Some(address), ..self }
    }

    /// Returns the same dialer for a node whose streams exchange these positions.
    #[must_use]
    pub fn with_positions(self, positions: Positions) -> Self {
        Self { positions: Some(positions), ..self }
    }

    /// Returns a dialer that expects a certificate for this name at every address.
    #[must_use]
    pub fn with_server_name(self, name: String) -> Self {
        Self { server_name: Some(name), ..self }
    }

    /// Whether TLS between nodes is configured.
    pub fn uses_tls(&self) -> bool {
        self.tls.is_some()
    }

    /// Returns the same dialer for a node whose join requests state these settings.
    #[must_use]
    pub fn with_policy(self, policy: bytes::Bytes) -> Self {
        Self { policy, ..self }
    }

    /// Undoes [`Self::with_sender`].
    #[must_use]
    pub fn without_sender(self) -> Self {
        Self { sender: None, ..self }
    }

    /// Connects to the gRPC service at `address`, `host:port`.
    pub(super) async fn connect(&self, address: &str) -> Result<Channel, ConnectError> {
        let connector = Connector { dialer: self.clone(), address: address.to_owned() };
        endpoint(address)?.connect_with_connector(connector).await.map_err(|e| ConnectError::caused_by(&e))
    }

    /// Opens a stream of bytes to `address`, `host:port`.
    pub(super) async fn open(&self, address: &str) -> Result<PeerStream, ConnectError> {
        let uri = endpoint(address)?.uri().clone();
        let dialled = timeout(DIAL_TIMEOUT, self.dial(address, uri)).await;
        dialled.map_err(|e| ConnectError::caused_by(&e))?.map_err(|e| ConnectError::caused_by(&*e))
    }

    async fn dial(&self, address: &str, uri: Uri) -> Result<PeerStream, StdError> {
        if let Some(network) = &self.network {
            return Ok(timeout(CONNECT_TIMEOUT, network.connect(address)).await??);
        }
        let mut tcp = HttpConnector::new();
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(CONNECT_TIMEOUT));
        let Some(tls) = &self.tls else { return Ok(PeerStream::new(tcp.call(uri).await?.into_inner())) };
        let mut node: HostPort = address.parse().map_err(|e| format!("{address}: {e}"))?;
        node.host = self.server_name.clone().unwrap_or(node.host);
        let stream = tcp.call(uri).await?.into_inner();
        Ok(PeerStream::new(timeout(HANDSHAKE_TIMEOUT, tls.connect(&node, stream)).await??))
    }
}

/// Connects a gRPC channel to one node.
#[derive(Clone)]
struct Connector {
    dialer: Dialer,
    address: String,
}

impl Service<Uri> for Connector {
    type Response = TokioIo<PeerStream>;
    type Error = StdError;
    type Future = BoxFuture<Self::Response, StdError>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), StdError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        let Self { dialer, address } = self.clone();
        Box::pin(async move { dialer.dial(&address, uri).await.map(TokioIo::new) })
    }
}

/// The message of a status, or the error that broke the connection. Control characters are removed and the length is
/// limited, because the text may come from any service.
pub(super) fn message_of(status: &Status) -> String {
    const LONGEST: usize = 500;
    let mut cause = None;
    let mut next = std::error::Error::source(status);
    while let Some(error) = next {
        cause = Some(error);
        next = error.source();
    }
    let of_the_way = cause.filter(|error| !error.is::<Status>()).map(ToString::to_string);
    let said = of_the_way.map_or_else(|| status.message().to_owned(), explain);
    said.chars().take(LONGEST).map(|c| if c.is_control() { ' ' } else { c }).collect()
}

/// The transport settings of every gRPC connection between nodes.
fn endpoint(address: &str) -> Result<Endpoint, ConnectError> {
    let endpoint = Endpoint::from_shared(format!("http://{address}"))
        .map_err(|e| ConnectError::new(format!("{address}: {e}")))?;
    Ok(endpoint
        .connect_timeout(DIAL_TIMEOUT)
        .tcp_nodelay(true)
        .initial_stream_window_size(8 * 1024 * 1024)
        .initial_connection_window_size(16 * 1024 * 1024)
        .http2_keep_alive_interval(Duration::from_secs(2))
        .keep_alive_timeout(Duration::from_secs(2)))
}

/// Explains an error of the connection. In TLS 1.3 the other side checks this node's certificate when this
/// node already takes the connection for open. A rejection therefore arrives as an alert.
fn explain(what: String) -> String {
    if what.starts_with("received fatal alert") {
        return format!("it does not accept this node's certificate: {what}");
    }
    what
}

/// Why a connection could not be made, or ended.
#[derive(Debug, thiserror::Error)]
#[error("{what}")]
pub(super) struct ConnectError {
    pub what: String,
    pub kind: ErrorKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ErrorKind {
    /// No process listens there.
    PortClosed,
    /// The peer says that this node's data directory is retired.
    Retired,
    /// Something responds but does not accept the stream: another service, node or build.
    WrongResponse,
    Other,
}

impl ConnectError {
    pub fn new(what: String) -> Self {
        Self { what, kind: ErrorKind::Other }
    }

    pub fn wrong_response(what: String) -> Self {
        Self { what, kind: ErrorKind::WrongResponse }
    }
}

impl ConnectError {
    /// Interprets the status with which the other side ended the stream. Anything at the address may answer
    /// "permission denied", for example a proxy. Only a rejection that names this node's data directory means
    /// that the cluster has retired it.
    pub fn refusal(status: &Status, directory: &Uuid) -> Self {
        let what = message_of(status);
        let named = handshake::value(status.metadata(), handshake::RETIRED);
        match status.code() {
            Code::PermissionDenied if named == directory.to_string() => {
                Self { what, kind: ErrorKind::Retired }
            }
            Code::PermissionDenied => Self::wrong_response(format!(
                "permission denied ({what}), but not by a node of this cluster: check where the address leads, and \
                 any proxy in between"
            )),
            // The peer is still starting.
            Code::Unavailable => Self::new(what),
            _ => Self::wrong_response(what),
        }
    }

    /// The innermost cause says what has happened.
    fn caused_by(error: &(dyn std::error::Error + 'static)) -> Self {
        let mut kind = ErrorKind::Other;
        let mut what = String::new();
        let mut source = Some(error);
        while let Some(cause) = source {
            let io = cause.downcast_ref::<std::io::Error>();
            kind = match io.map(std::io::Error::kind) {
                Some(std::io::ErrorKind::ConnectionRefused) => ErrorKind::PortClosed,
                // The other side does not agree on TLS.
                Some(std::io::ErrorKind::InvalidData) => ErrorKind::WrongResponse,
                _ => kind,
            };
            what = cause.to_string();
            source = cause.source();
        }
        Self { what: explain(what), kind }
    }
}
