//! Discovery by DNS: looks up the Raft addresses of the cluster's nodes.
//!
//! Must never: be trusted to be complete or current. The node at each address says who it is.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::anyhow;
use chronik_config::DnsName;
use chronik_raft::transport::Dialer;
use chronik_util::HostPort;
use futures::future::BoxFuture;
use hickory_resolver::TokioResolver;
use hickory_resolver::config::{ConnectionConfig, LookupIpStrategy};
use hickory_resolver::net::runtime::TokioRuntimeProvider;
use hickory_resolver::proto::rr::RData;
use hickory_resolver::system_conf::read_system_conf;
use tokio::time::timeout;

/// The system's resolver waits five seconds for a name server before it tries the next one.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(14);
/// A firewall may allow DNS only over UDP.
const TCP_TIMEOUT: Duration = Duration::from_secs(2);
/// The most addresses that are used: one in each address family for each node id.
pub(super) const MAX_ADDRESSES: usize = 2 * 255;

/// Looks up a name, and returns the addresses in its records.
pub type Resolver = Arc<dyn Fn(DnsName) -> BoxFuture<'static, anyhow::Result<Vec<HostPort>>> + Send + Sync>;

/// Returns a resolver that uses the name servers of this machine, and caches nothing.
pub fn system_resolver() -> Resolver {
    Arc::new(|name| {
        Box::pin(async move {
            match name {
                DnsName::Addresses(address) => addresses(&address).await,
                DnsName::Service(name) => services(&name).await,
            }
        })
    })
}

async fn addresses(name: &HostPort) -> anyhow::Result<Vec<HostPort>> {
    let found = tokio::net::lookup_host((name.host.as_str(), name.port)).await?;
    let mut found: BTreeSet<IpAddr> = found.map(|address| address.ip()).collect();
    let families = match (found.iter().any(IpAddr::is_ipv4), found.iter().any(IpAddr::is_ipv6)) {
        (true, true) => LookupIpStrategy::Ipv4AndIpv6,
        (true, false) => LookupIpStrategy::Ipv4Only,
        (false, _) => LookupIpStrategy::Ipv6Only,
    };
    if let Some(resolver) = tcp_resolver(families)
        && let Ok(Ok(all)) = timeout(TCP_TIMEOUT, resolver.lookup_ip(name.host.as_str())).await
    {
        found.extend(all.iter());
    }
    Ok(found.iter().map(|address| HostPort::new(address.to_string(), name.port)).collect())
}

async fn services(name: &str) -> anyhow::Result<Vec<HostPort>> {
    if let Some(resolver) = tcp_resolver(LookupIpStrategy::default())
        && let Ok(Ok(all)) = timeout(TCP_TIMEOUT, srv_targets(&resolver, name)).await
    {
        return Ok(all);
    }
    let resolver = TokioResolver::builder_tokio().and_then(hickory_resolver::ResolverBuilder::build);
    srv_targets(&resolver?, name).await
}

/// Returns a resolver that queries the system's name servers over TCP. Over UDP, Consul returns three records
/// and does not flag the response as truncated.
fn tcp_resolver(families: LookupIpStrategy) -> Option<TokioResolver> {
    let (mut config, mut options) = read_system_conf().ok()?;
    for server in &mut config.name_servers {
        server.connections = vec![ConnectionConfig::tcp()];
    }
    (options.edns0, options.ip_strategy) = (true, families);
    TokioResolver::builder_with_config(config, TokioRuntimeProvider::default())
        .with_options(options)
        .build()
        .ok()
}

async fn srv_targets(resolver: &TokioResolver, name: &str) -> anyhow::Result<Vec<HostPort>> {
    let found = resolver.srv_lookup(name).await.map_err(|e| {
        if e.is_no_records_found() {
            anyhow!("it has no SRV records; for A and AAAA records, add the Raft port to discovery.dns")
        } else {
            e.into()
        }
    })?;
    let target = |data: &RData| match data {
        // The target "." says that there is no such service.
        RData::SRV(record) if !record.target.is_root() => {
            Some(HostPort::new(record.target.to_ascii().trim_end_matches('.'), record.port))
        }
        _ => None,
    };
    Ok(found.answers().iter().filter_map(|record| target(&record.data)).collect())
}

/// A DNS name that leads to the nodes of a cluster.
#[derive(Clone)]
pub struct Discovery {
    /// `discovery.dns`.
    pub name: DnsName,
    /// `discovery.initial_voters`.
    pub initial_voters: i32,
    /// Looks up the name.
    pub resolver: Resolver,
}

impl Discovery {
    /// Returns the addresses that the name has now.
    pub async fn addresses(&self) -> anyhow::Result<BTreeSet<String>> {
        let found = timeout(LOOKUP_TIMEOUT, (self.resolver)(self.name.clone())).await;
        let found = found.unwrap_or_else(|_| Err(anyhow!("the name server does not respond")));
        match found {
            Ok(found) if !found.is_empty() => {
                Ok(found.iter().take(MAX_ADDRESSES).map(ToString::to_string).collect())
            }
            Ok(_) => Err(anyhow!("{} has no records yet", self.name)),
            Err(cause) => Err(anyhow!("cannot resolve {}: {cause}", self.name)),
        }
    }

    /// Returns the dialer for these addresses. The certificate at an address of an A or AAAA record must be valid for
    /// the name that was looked up.
    pub fn dialer(&self, dialer: &Dialer) -> Dialer {
        match &self.name {
            DnsName::Addresses(name) => dialer.clone().with_server_name(name.host.clone()),
            DnsName::Service(_) => dialer.clone(),
        }
    }
}
