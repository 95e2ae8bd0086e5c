//! TLS for all ports of a node. The files are opened before anything else, so that a mistake in their configuration has no other
//! effects.

use std::sync::Arc;

use chronik_config::{DnsName, Formation, KafkaListener, NodeConfig, TlsFiles};

use super::StartError;
use chronik_tls::{NodeTls, Tls};

/// The certificates of a node's ports; `None` for a port without TLS.
pub(super) struct PortTls {
    pub(super) admin: Option<Arc<Tls>>,
    pub(super) listeners: Vec<(KafkaListener, Option<Arc<Tls>>)>,
    pub(super) registry: Option<(KafkaListener, Option<Arc<Tls>>)>,
    pub(super) nodes: Option<Arc<NodeTls>>,
}

impl PortTls {
    pub(super) fn open(config: &NodeConfig) -> Result<Self, StartError> {
        let listeners = config.kafka_listeners().into_iter().map(|listener| {
            let tls = open_tls(&format!("the listener {}", listener.name), listener.tls.as_ref(), &[])?;
            Ok((listener, tls))
        });
        let registry = config.registry_listener().map(|listener| {
            let tls = open_tls("the schema registry", listener.tls.as_ref(), &["http/1.1"])?;
            Ok::<_, StartError>((listener, tls))
        });
        Ok(Self {
            listeners: listeners.collect::<Result<_, StartError>>()?,
            admin: open_tls("the admin API", config.admin_tls.as_ref(), &["http/1.1"])?,
            registry: registry.transpose()?,
            nodes: open_node_tls(config)?,
        })
    }

    /// The certificates that clients and operators see.
    pub(super) fn shown(&self) -> Vec<Arc<Tls>> {
        let listeners = self.listeners.iter().chain(&self.registry).filter_map(|(_, tls)| tls.as_ref());
        self.admin.iter().chain(listeners).cloned().collect()
    }
}

fn open_tls(
    port: &str,
    files: Option<&TlsFiles>,
    protocols: &'static [&'static str],
) -> Result<Option<Arc<Tls>>, StartError> {
    let opened = files.map(|files| Tls::open(port, files.clone(), protocols)).transpose();
    let opened = opened.map_err(|source| StartError::Tls { port: port.to_owned(), source })?;
    Ok(opened.map(Arc::new))
}

/// TLS between nodes, if it is configured.
pub(super) fn open_node_tls(config: &NodeConfig) -> Result<Option<Arc<NodeTls>>, StartError> {
    let mut hosts = match config.formation {
        Formation::Standalone => Vec::new(),
        _ => vec![config.advertise.raft.host.clone(), config.advertise.wal.host.clone()],
    };
    if let Some(DnsName::Addresses(name)) = config.discovery() {
        hosts.push(name.host);
    }
    let opened = config.node_tls.as_ref().map(|tls| NodeTls::open(tls, hosts)).transpose();
    let opened =
        opened.map_err(|source| StartError::Tls { port: "the ports for other nodes".into(), source })?;
    Ok(opened.map(Arc::new))
}
