//! The hosts of a cluster that `config create` has written, and the configuration of each.
//!
//! Must never: change the id or the peers of an existing host. The first nodes form a cluster only if their peers agree.

use std::fmt::Write as _;
use std::path::Path;
use std::str::FromStr;

use chronik_config::NODE_IDS;
use chronik_util::HostPort;
use rustls::pki_types::ServerName;
use serde::{Deserialize, Serialize};

use crate::commands::cert;

pub(super) const KAFKA_PORT: u16 = 9092;
pub(super) const WAL_PORT: u16 = 9291;
pub(super) const RAFT_PORT: u16 = 5001;
pub(super) const ADMIN_PORT: u16 = 10_001;

/// The value of `--node`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct NewHost {
    name: String,
    rack: Option<String>,
}

/// Reads a host name or an IP address.
pub(super) fn host_name(text: &str) -> Result<String, String> {
    let name = text.trim().trim_start_matches('[').trim_end_matches([']', '.']).to_ascii_lowercase();
    let is_unspecified = name.parse::<std::net::IpAddr>().is_ok_and(|it| it.is_unspecified());
    if ServerName::try_from(name.as_str()).is_err() || is_unspecified {
        return Err(
            "use the name or IP address by which nodes and clients reach the host, without a port".into()
        );
    }
    Ok(name)
}

impl FromStr for NewHost {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (name, rack) =
            text.split_once('=').map_or((text, None), |(name, rack)| (name, Some(rack.trim())));
        // A configuration file has placeholders in braces.
        if rack.is_some_and(|rack| {
            rack.is_empty() || rack.contains(|it: char| it.is_control() || ",={}".contains(it))
        }) {
            return Err("write HOST or HOST=RACK, with one --node for each host".into());
        }
        Ok(Self { name: host_name(name)?, rack: rack.map(str::to_owned) })
    }
}

/// The content of `cluster.toml`.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Layout {
    /// Further names in the certificates for clients.
    #[serde(default)]
    pub aliases: Vec<String>,
    #[serde(default)]
    pub hosts: Vec<Host>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Host {
    pub node_id: i32,
    pub name: String,
    pub rack: Option<String>,
    /// The highest id among its peers.
    last_peer: i32,
}

impl Host {
    pub(super) fn at(&self, port: u16) -> HostPort {
        HostPort::new(&self.name, port)
    }
}

impl Layout {
    /// Adds the hosts that it lacks.
    pub(super) fn add(&mut self, new: Vec<NewHost>) -> Result<(), String> {
        let known = self.hosts.len();
        let mut last_id = self.hosts.iter().map(|host| host.last_peer).max().unwrap_or(0);
        for NewHost { name, rack } in new {
            match self.hosts.iter().position(|host| host.name == name) {
                Some(index) if index >= known => {
                    return Err(format!("{name} is named twice; a host runs one node"));
                }
                Some(index) if rack.is_some() && self.hosts[index].rack != rack => {
                    return Err(format!(
                        "{name} already has another rack or none; to change that, edit cluster.toml and the node's file"
                    ));
                }
                Some(_) => {}
                None => {
                    last_id += 1;
                    self.hosts.push(Host { node_id: last_id, name, rack, last_peer: 0 });
                }
            }
        }
        for host in &mut self.hosts[known..] {
            host.last_peer = last_id;
        }
        let (with_rack, without): (Vec<_>, Vec<_>) = self.hosts.iter().partition(|host| host.rack.is_some());
        match (with_rack.first(), without.first()) {
            (None, None) => Err("name the hosts, as in --node host1=a --node host2=b --node host3=c".into()),
            (Some(one), Some(other)) => Err(format!(
                "{} has a rack, but {} has none; give all hosts a rack, or none",
                one.name, other.name
            )),
            _ if !NODE_IDS.contains(&i64::from(last_id)) => {
                Err(format!("a cluster has at most {} nodes", NODE_IDS.end()))
            }
            _ => Ok(()),
        }
    }

    /// Returns a host's `chronik.toml`.
    pub(super) fn configuration(&self, host: &Host) -> String {
        let rack = host
            .rack
            .as_ref()
            .map_or_default(|rack| format!("rack = {}\n", toml::Value::from(rack.as_str())));
        let mut text = format!(
            r#"# Written by chronikctl config create for {name}. Check changes with:
#   chronik-server start --check --config /etc/chronik/chronik.toml
node_id = {node_id}
data_dir = "/var/lib/chronik"
admin_port = {ADMIN_PORT}

# A further node joins without chronikctl add-node, if it has a certificate from the CA of the nodes.
auto_join = true
metrics_require_key = true

[broker]
{rack}auto_create_topics_enable = false

[schema_registry]
enabled = true

# Clients may do only what an ACL allows. The user admin, once you create it, may do everything.
[acl]
enabled = true
super_users = ["User:admin"]

{tls}"#,
            name = host.name,
            node_id = host.node_id,
            tls = cert::settings(Path::new(cert::ON_A_HOST))
        );
        for peer in self.hosts.iter().filter(|peer| peer.node_id <= host.last_peer) {
            let [kafka, wal, raft] = [KAFKA_PORT, WAL_PORT, RAFT_PORT].map(|port| peer.at(port));
            let _ = write!(
                text,
                "\n[[peers]]\nid = {}\nkafka = \"{kafka}\"\nwal = \"{wal}\"\nraft = \"{raft}\"\n",
                peer.node_id
            );
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use chronik_config::{Environment, Flags, Formation, load};

    use super::*;

    fn add(layout: &mut Layout, hosts: &str) -> Result<(), String> {
        layout.add(hosts.split_whitespace().map(str::parse).collect::<Result<_, _>>()?)
    }

    #[test]
    fn a_later_host_lists_all_peers_and_leaves_the_others_unchanged() {
        let mut layout = Layout::default();
        add(&mut layout, "One=a 10.0.0.2=b [fd00::3]=c").unwrap();
        let before = layout.configuration(&layout.hosts[0]);
        add(&mut layout, "one four=a").unwrap();
        assert_eq!(layout.configuration(&layout.hosts[0]), before);
        let environment =
            Environment::from_iter([("CHRONIK_CONFIG_TOML", layout.configuration(&layout.hosts[3]))]);
        let config = load(&Flags::default(), &environment).unwrap();
        assert!(matches!(&config.formation, Formation::Peers(peers) if peers.len() == 4));
        assert_eq!((config.node_id, config.rack.as_deref()), (4, Some("a")));
        assert!(config.start_errors().is_empty() && config.open_ports().is_empty() && config.acl.enabled);
    }

    #[test]
    fn contradictory_hosts_are_rejected() {
        for (hosts, expected) in [
            ("", "name the hosts"),
            ("a A", "named twice"),
            ("a=1 b", "give all hosts a rack"),
            ("a:9092", "without a port"),
            ("../a", "without a port"),
            ("a=1,b=2", "one --node for each host"),
        ] {
            assert!(add(&mut Layout::default(), hosts).unwrap_err().contains(expected), "{hosts}");
        }
    }
}
