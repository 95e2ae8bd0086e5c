//! The proxies from which a listener accepts the PROXY protocol.

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use ipnet::IpNet;

use super::error::ConfigError;
use super::section::{Section, parse};

/// The address ranges whose connections begin with a PROXY header. The default has none.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TrustedProxies(Vec<IpNet>);

impl TrustedProxies {
    /// Whether a connection from this address comes through a proxy.
    pub fn contains(&self, address: IpAddr) -> bool {
        let address = address.to_canonical();
        self.0.iter().any(|range| range.contains(&address))
    }

    /// Whether the listener does not use the PROXY protocol.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Reads the key of a table of `[[listeners]]`.
    pub(super) fn from_section(section: &mut Section<'_>) -> Result<Self, ConfigError> {
        let remedy = "list the addresses of the proxies, such as [\"10.0.0.5\", \"10.0.1.0/24\"]";
        let mut ranges = Vec::new();
        for text in section.texts("proxy_protocol_from")? {
            ranges.extend(parse::<Self>(text, remedy)?.value.0);
        }
        Ok(Self(ranges))
    }
}

/// Reads one address or range.
impl FromStr for TrustedProxies {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Ok(Self(vec![super::client_racks::parse_range(text)?]))
    }
}

impl fmt::Display for TrustedProxies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.iter().map(ToString::to_string).collect::<Vec<_>>().join(" or "))
    }
}

#[cfg(test)]
mod tests {
    use super::super::section::SourceFile;
    use super::super::{NodeConfig, file, resolve};
    use super::*;

    fn configured(proxies: &str) -> Result<NodeConfig, ConfigError> {
        let text = format!("[[listeners]]\nname = \"default\"\nproxy_protocol_from = {proxies}\n");
        resolve::resolve(file::parse_file(&SourceFile { name: "node.toml".into(), text })?)
    }

    #[test]
    fn only_the_listed_addresses_are_proxies_and_only_on_their_listener() {
        let config = configured("[\"10.0.0.5\", \"fd00::/8\"]").unwrap();
        let proxies = config.trusted_proxies("default");
        let addresses = ["10.0.0.5", "::ffff:10.0.0.5", "fd00::1", "10.0.0.6"];
        assert_eq!(
            addresses.map(|address| proxies.contains(address.parse().unwrap())),
            [true, true, true, false]
        );
        assert!(config.trusted_proxies("outside").is_empty());
        let entry = config.view().entries.into_iter().find(|entry| entry.name == "listeners").unwrap();
        assert!(entry.value.unwrap().ends_with(", PROXY protocol from 10.0.0.5/32 or fd00::/8"));
    }

    #[test]
    fn a_host_name_is_no_address_of_a_proxy() {
        assert_eq!(
            configured("[\"lb.example.com\"]").unwrap_err().to_string(),
            "node.toml, line 3, listeners.proxy_protocol_from: \"lb.example.com\" is not an IP address or range; \
             list the addresses of the proxies, such as [\"10.0.0.5\", \"10.0.1.0/24\"]"
        );
    }
}
