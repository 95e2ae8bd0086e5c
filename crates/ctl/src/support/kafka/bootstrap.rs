//! The value of `--bootstrap`, as people copy it from `bootstrap.servers` or `advertised.listeners`.

use std::str::FromStr;

use anyhow::{Result, anyhow, bail};
use chronik_util::HostPort;

/// The brokers to try, in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Bootstrap {
    /// There is at least one.
    pub addresses: Vec<HostPort>,
    /// Whether an address begins with `SSL://` or `SASL_SSL://`. As in Kafka's clients, other listener names are ignored.
    pub needs_tls: bool,
}

impl FromStr for Bootstrap {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> Result<Self> {
        const REMEDY: &str = "write a broker as host:9092, and separate several with commas";
        let (mut addresses, mut needs_tls) = (Vec::new(), false);
        for entry in text.split(',').map(str::trim).filter(|entry| !entry.is_empty()) {
            let (listener, address) = entry.split_once("://").unwrap_or(("", entry));
            match listener.to_ascii_uppercase().as_str() {
                "SSL" | "SASL_SSL" => needs_tls = true,
                "HTTP" | "HTTPS" => bail!("{entry:?} is not a Kafka address; {REMEDY}"),
                _ => {}
            }
            addresses.push(address.parse().map_err(|error| anyhow!("{error}; {REMEDY}"))?);
        }
        if addresses.is_empty() {
            bail!("there is no address; {REMEDY}");
        }
        Ok(Self { addresses, needs_tls })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_and_listener_names_are_accepted() {
        let addresses = vec![HostPort::new("a", 1), HostPort::new("::1", 2)];
        for (text, needs_tls) in [
            ("a:1,[::1]:2", false),
            ("PLAINTEXT://a:1, INTERNAL://[::1]:2,", false),
            ("sasl_ssl://a:1,[::1]:2", true),
        ] {
            assert_eq!(
                text.parse::<Bootstrap>().unwrap(),
                Bootstrap { addresses: addresses.clone(), needs_tls }
            );
        }
        for text in ["", ",", "a:1,b", "https://a:1", "PLAINTEXT://:9092"] {
            assert!(text.parse::<Bootstrap>().unwrap_err().to_string().contains("host:9092"), "{text}");
        }
    }
}
