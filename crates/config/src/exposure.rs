//! Finds the ports of a node that other hosts reach without TLS or without authentication, unless the
//! configuration says that this is intended. Those that would defeat a login or ACLs stop the start.

use std::fmt;

use chronik_sasl::Mechanism;
use chronik_util::HostPort;

use super::addresses::is_loopback;
use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::layer::Origin;
use super::settings;
use super::{Formation, KafkaListener, NodeConfig};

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
        if self.get(&settings::INSECURE) {
            return Vec::new();
        }
        let kafka = self.kafka_listeners().into_iter().map(|it| (format!("Kafka ({})", it.name), it));
        let registry = self.registry_listener().map(|it| ("schema registry".to_owned(), it));
        let for_clients = kafka.chain(registry).map(|(service, listener)| OpenPort {
            service,
            lacks_tls: listener.tls.is_none(),
            lacks_log_in: !listener.requires_login(),
            at: listener.bind,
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

    /// Returns an error for each open port that reveals credentials, or bypasses logins and ACLs.
    pub(super) fn exposure_errors(&self) -> Vec<ConfigError> {
        if self.get(&settings::INSECURE) {
            return Vec::new();
        }
        let bypass = if self.has_access_control() { self.unauthenticated_nodes() } else { None };
        let registry = self.registry_listener().and_then(|it| readable_registry_credentials(&it));
        self.kafka_listeners().iter().filter_map(readable_credentials).chain(registry).chain(bypass).collect()
    }

    /// Whether the node applies ACLs, or a client can log in on one of its listeners.
    pub fn has_access_control(&self) -> bool {
        let has_login = |listener: &KafkaListener| {
            !listener.sasl.is_empty() || listener.tls.as_ref().is_some_and(|tls| tls.client_ca_file.is_some())
        };
        self.acl.enabled || self.kafka_listeners().iter().any(has_login)
    }

    /// Returns the error for ports on which any host can pose as a node. With `node_tls.required = false` it still can,
    /// but a running cluster has no other way to TLS.
    fn unauthenticated_nodes(&self) -> Option<ConfigError> {
        let ports = [&self.bind.raft, &self.bind.wal];
        let open = ports.into_iter().find(|at| self.node_tls.is_none() && !is_loopback(&at.host))?;
        let problem = format!(
            "any host that reaches {open} can pose as a node, and bypass the logins and ACLs of this cluster"
        );
        let advice = match self.formation {
            Formation::Standalone => "or bind only bind.kafka and bind.admin to other hosts",
            _ => "with required = false until every node of a running cluster has it",
        };
        let remedy = format!(
            "run `chronikctl cert create --config FILE` and add the [node_tls] that it prints, {advice}; if only nodes \
             can reach the Raft and WAL ports, set insecure = true instead"
        );
        Some(ConfigError::new(Kind::Missing, &Origin::Nowhere, problem, remedy))
    }
}

/// HTTP has no SCRAM, so the registry's clients send their passwords whatever the listener's mechanisms.
fn readable_registry_credentials(registry: &KafkaListener) -> Option<ConfigError> {
    let KafkaListener { name, bind, tls, sasl, .. } = registry;
    (!sasl.is_empty() && tls.is_none() && !is_loopback(&bind.host)).then_some(())?;
    let problem = format!(
        "the schema registry accepts logins without TLS at {bind}, so anyone on the network path can read the credentials"
    );
    let remedy = format!("add tls to the listener {name}, or set insecure = true if the network is trusted");
    Some(ConfigError::new(Kind::Contradiction, &Origin::Nowhere, problem, remedy))
}

/// Returns the error for a listener to which other hosts would send passwords or tokens without TLS.
fn readable_credentials(listener: &KafkaListener) -> Option<ConfigError> {
    let KafkaListener { name, bind, tls, sasl, .. } = listener;
    let mechanism = sasl.iter().find(|it| matches!(it, Mechanism::Plain | Mechanism::OAuthBearer))?;
    (tls.is_none() && !is_loopback(&bind.host)).then_some(())?;
    let problem = format!(
        "the listener {name} accepts {} without TLS at {bind}, so anyone on the network path can read the credentials",
        mechanism.name()
    );
    let remedy = "add tls to it, use SCRAM, or set insecure = true if the network is trusted";
    Some(ConfigError::new(Kind::Contradiction, &Origin::Nowhere, problem, remedy))
}

#[cfg(test)]
mod tests {
    use super::super::section::SourceFile;
    use super::super::{NodeConfig, file, resolve};

    const PEERS: &str =
        "node_id = 1\n[[peers]]\nid = 1\nkafka = \"n1:9092\"\nwal = \"n1:9291\"\nraft = \"n1:5001\"\n";
    const NODE_TLS: &str = "[node_tls]\ncert_file = \"a\"\nkey_file = \"a\"\nca_file = \"a\"\n";

    fn resolved(text: &str) -> NodeConfig {
        let layer = file::parse_file(&SourceFile { name: "node.toml".into(), text: text.into() }).unwrap();
        resolve::resolve(layer).unwrap()
    }

    fn open(text: &str) -> Vec<String> {
        resolved(text).open_ports().iter().map(ToString::to_string).collect()
    }

    fn errors(text: &str) -> Vec<String> {
        resolved(text).start_errors().iter().map(ToString::to_string).collect()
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

    #[test]
    fn other_hosts_send_passwords_and_tokens_only_with_tls_unless_that_is_waived() {
        let tokens = "oauthbearer = { jwks_endpoint_url = 'file:///keys', expected_issuer = 'us' }";
        let tls = "tls = { cert_file = 'a', key_file = 'a' }";
        for (top, host, mechanism, more, is_accepted) in [
            ("", "0.0.0.0", "PLAIN", "", false),
            ("", "10.0.0.1", "PLAIN", "", false),
            (tokens, "0.0.0.0", "OAUTHBEARER", "", false),
            ("", "127.0.0.1", "PLAIN", "", true),
            ("", "0.0.0.0", "SCRAM-SHA-512", "", true),
            ("", "0.0.0.0", "PLAIN", tls, true),
            ("insecure = true", "0.0.0.0", "PLAIN", "", true),
        ] {
            let text = format!(
                "{top}\n[[listeners]]\nname = 'a'\nbind = '{host}:1'\nsasl = ['{mechanism}']\n{more}"
            );
            assert_eq!(errors(&text).is_empty(), is_accepted, "{text}");
        }
    }

    #[test]
    fn a_cluster_with_logins_or_acls_authenticates_the_nodes_of_other_hosts() {
        let local = PEERS.replace("n1", "localhost");
        let seeds = "[cluster]\nnode_id = 1\nadvertised_node_addr = 'n1:9093'\n";
        let certified = "tls = { cert_file = 'a', key_file = 'a', client_ca_file = 'a' }";
        for security in [
            "[acl]\nenabled = true\n",
            "[[listeners]]\nname = 'default'\nsasl = ['SCRAM-SHA-512']\n",
            &format!("[[listeners]]\nname = 'second'\nbind = '0.0.0.0:1'\n{certified}\n"),
        ] {
            for (nodes, is_accepted) in [
                (PEERS.to_owned(), false),
                (seeds.to_owned(), false),
                (format!("{local}[bind]\nwal = '[::]:9291'\n"), false),
                ("[bind]\nraft = '10.0.0.1:5001'\n".to_owned(), false),
                (format!("{PEERS}{NODE_TLS}"), true),
                (format!("{PEERS}{NODE_TLS}required = false\n"), true),
                (format!("insecure = true\n{PEERS}"), true),
                (local.clone(), true),
                ("[bind]\nkafka = '0.0.0.0:9092'\n".to_owned(), true),
            ] {
                let errors = errors(&format!("{nodes}{security}"));
                assert_eq!(errors.is_empty(), is_accepted, "{nodes}{security}");
                assert!(errors.iter().all(|error| error.contains("chronikctl cert create")), "{errors:?}");
            }
        }
        assert_eq!(errors(PEERS), [""; 0]);
    }

    #[test]
    fn all_necessary_changes_are_named_at_once() {
        assert_eq!(errors(&format!("{PEERS}[[listeners]]\nname = 'default'\nsasl = ['PLAIN']\n")).len(), 2);
    }
}
