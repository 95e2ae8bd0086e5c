//! Finds the ports of a node that other hosts reach without TLS or without authentication, unless the
//! configuration says that this is intended.

use std::fmt;
use std::net::IpAddr;

use super::{KafkaListener, NodeConfig, TlsFiles};
use chronik_util::HostPort;

/// A port with less protection than it could have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OpenPort {
    /// What is served on the port.
    pub service: String,
    /// The address on which it listens.
    pub at: HostPort,
    /// Whether traffic can be read on its way.
    pub lacks_tls: bool,
    /// Whether the port serves unauthenticated clients.
    pub lacks_log_in: bool,
}

impl fmt::Display for OpenPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lacks = match (self.lacks_tls, self.lacks_log_in) {
            (true, true) => "TLS and authentication",
            (true, false) => "TLS",
            (false, _) => "authentication",
        };
        write!(f, "{} at {} without {lacks}", self.service, self.at)
    }
}

impl NodeConfig {
    /// Returns the open ports; none if `insecure` says that they are intended.
    pub fn open_ports(&self) -> Vec<OpenPort> {
        if self.insecure {
            return Vec::new();
        }
        let for_clients = self.kafka_listeners().into_iter().map(|listener| {
            let KafkaListener { name, bind, tls, sasl, .. } = listener;
            let must_show = |tls: &TlsFiles| tls.client_ca_file.is_some() && !tls.client_cert_optional;
            let shows_certificate = tls.as_ref().is_some_and(must_show);
            OpenPort {
                service: format!("Kafka ({name})"),
                at: bind,
                lacks_tls: tls.is_none(),
                lacks_log_in: sasl.is_empty() && !shows_certificate,
            }
        });
        let is_closed = self.node_tls.as_ref().is_some_and(|tls| tls.required);
        let for_nodes =
            [("Raft", &self.bind.raft), ("records", &self.bind.wal)].map(|(service, at)| OpenPort {
                service: service.to_owned(),
                at: at.clone(),
                lacks_tls: !is_closed,
                lacks_log_in: !is_closed,
            });
        // The admin API always asks for a key.
        let for_operators = self.bind.admin.iter().map(|at| OpenPort {
            service: "admin API".to_owned(),
            at: at.clone(),
            lacks_tls: self.admin_tls.is_none(),
            lacks_log_in: false,
        });
        let mut ports: Vec<OpenPort> = for_clients.chain(for_nodes).chain(for_operators).collect();
        ports.retain(|port| (port.lacks_tls || port.lacks_log_in) && !is_loopback(&port.at.host));
        // In the `[cluster]` form one port serves both kinds of traffic between nodes, and is listed once.
        ports.dedup_by(|a, b| a.at == b.at);
        ports
    }
}

pub(super) fn is_loopback(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost") || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

#[cfg(test)]
mod tests {
    use super::super::section::SourceFile;
    use super::super::{file, resolve};

    const PEERS: &str =
        "node_id = 1\n[[peers]]\nid = 1\nkafka = \"n1:9092\"\nwal = \"n1:9291\"\nraft = \"n1:5001\"\n";
    const NODE_TLS: &str = "[node_tls]\ncert_file = \"a\"\nkey_file = \"a\"\nca_file = \"a\"\n";

    fn open(text: &str) -> Vec<String> {
        let layer = file::parse_file(&SourceFile { name: "node.toml".into(), text: text.into() }).unwrap();
        resolve::resolve(layer).unwrap().open_ports().iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_node_alone_serves_this_machine_and_no_other() {
        assert_eq!(open(""), [""; 0]);
    }

    #[test]
    fn what_other_hosts_reach_is_named_until_it_is_closed_or_meant() {
        assert_eq!(
            open(PEERS),
            [
                "Kafka (default) at 0.0.0.0:9092 without TLS and authentication",
                "Raft at 0.0.0.0:5001 without TLS and authentication",
                "records at 0.0.0.0:9291 without TLS and authentication",
                "admin API at 0.0.0.0:10001 without TLS",
            ]
        );
        assert_eq!(open(&format!("insecure = true\n{PEERS}")), [""; 0]);
        let files = "cert_file = \"a\", key_file = \"a\"";
        let closed = format!(
            "{PEERS}{NODE_TLS}[admin_tls]\ncert_file = \"a\"\nkey_file = \"a\"\n\
             [[listeners]]\nname = \"default\"\ntls = {{ {files} }}\nsasl = [\"PLAIN\"]\n\
             [[listeners]]\nname = \"certified\"\nbind = \"0.0.0.0:1\"\ntls = {{ {files}, client_ca_file = \"a\" }}\n"
        );
        assert_eq!(open(&closed), [""; 0]);
    }

    #[test]
    fn half_a_protection_is_named_for_what_it_lacks() {
        let files = "cert_file = \"a\", key_file = \"a\"";
        let half = format!(
            "{PEERS}{NODE_TLS}required = false\n[[listeners]]\nname = \"default\"\ntls = {{ {files} }}\n\
             [[listeners]]\nname = \"plain\"\nbind = \"0.0.0.0:1\"\nsasl = [\"PLAIN\"]\n"
        );
        assert_eq!(
            open(&half)[..3],
            [
                "Kafka (default) at 0.0.0.0:9092 without authentication",
                "Kafka (plain) at 0.0.0.0:1 without TLS",
                "Raft at 0.0.0.0:5001 without TLS and authentication",
            ]
        );
    }
}
