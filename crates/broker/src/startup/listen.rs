//! Opens a node's listening sockets.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use chronik_config::{ALL_INTERFACES, Formation, NodeConfig};
use chronik_util::HostPort;
use tokio::net::{TcpListener, TcpSocket, lookup_host};
use tokio::runtime::Handle;
use tracing::warn;

use super::StartError;

/// Connections that wait to be accepted. A client beyond them repeats its attempt only after a second or
/// more. The kernel lowers this to `net.core.somaxconn`.
const BACKLOG: u16 = u16::MAX;
/// How long the start waits for the addresses of this node's own name.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) async fn bind(address: &HostPort, purpose: &'static str) -> Result<TcpListener, StartError> {
    let bound = match address.host.as_str() {
        ALL_INTERFACES => match dual_stack(address.port) {
            // The machine may have no IPv6.
            Err(e) if e.kind() != io::ErrorKind::AddrInUse => {
                TcpListener::bind((Ipv4Addr::UNSPECIFIED, address.port)).await
            }
            bound => bound,
        },
        host => TcpListener::bind((host, address.port)).await,
    };
    let bound = bound.and_then(with_backlog);
    bound.map_err(|source| StartError::Bind { address: address.clone(), purpose, source })
}

/// [`TcpListener::bind`] has a backlog of 128. Listening again changes it.
fn with_backlog(listener: TcpListener) -> io::Result<TcpListener> {
    rustix::net::listen(&listener, BACKLOG.into())?;
    Ok(listener)
}

fn dual_stack(port: u16) -> io::Result<TcpListener> {
    let socket = TcpSocket::new_v6()?;
    rustix::net::sockopt::set_ipv6_v6only(&socket, false)?;
    socket.set_reuseaddr(true)?;
    socket.bind((Ipv6Addr::UNSPECIFIED, port).into())?;
    socket.listen(BACKLOG.into())
}

/// Binds a listener whose connections are served by that runtime.
pub(super) async fn bind_on(
    runtime: &Handle,
    address: HostPort,
    purpose: &'static str,
) -> Result<TcpListener, StartError> {
    let bound = runtime.spawn(async move { bind(&address, purpose).await }).await;
    bound.map_err(|e| StartError::Metadata(io::Error::other(e)))?
}

/// Makes the ports that listen on all IPv4 interfaces by default listen on IPv6 too, if the host that other nodes
/// dial has only IPv6 addresses. Warns about ports that are configured for IPv4 only.
pub(super) async fn add_ipv6_if_needed(config: &mut NodeConfig) {
    let is_set = ["bind.kafka", "bind.wal", "bind.raft", "bind.admin"].map(|name| config.is_set(name));
    let bind = &mut config.bind;
    let ports = [&mut bind.kafka, &mut bind.wal, &mut bind.raft].into_iter().chain(&mut bind.admin);
    let is_set = is_set.into_iter().chain(is_set.last().copied());
    let ipv4_only: Vec<_> = ports.zip(is_set).filter(|(port, _)| port.host == "0.0.0.0").collect();
    let own = &config.advertise.raft;
    if ipv4_only.is_empty() || config.formation == Formation::Standalone || !has_only_ipv6(own).await {
        return;
    }
    for (port, is_set) in ipv4_only {
        if is_set {
            warn!(
                "{port} accepts only IPv4, but {} has only IPv6 addresses; to accept both, bind to *",
                own.host
            );
        } else {
            port.host = ALL_INTERFACES.into();
        }
    }
}

/// Returns `None` if the name cannot be resolved in time.
pub(super) async fn look_up(address: &HostPort) -> Option<Vec<SocketAddr>> {
    let found =
        tokio::time::timeout(LOOKUP_TIMEOUT, lookup_host((address.host.as_str(), address.port))).await;
    Some(found.ok()?.ok()?.collect())
}

async fn has_only_ipv6(address: &HostPort) -> bool {
    look_up(address).await.is_some_and(|found| found.iter().all(SocketAddr::is_ipv6))
}
