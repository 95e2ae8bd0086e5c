//! Recognises this machine's hosts, and the requests that an HTTP client must send without a proxy.

use std::net::IpAddr;

/// Whether the host of a URL means this machine, whatever DNS returns. An IPv6 address may have its brackets.
pub fn is_local_host(host: &str) -> bool {
    if let Ok(address) = host.trim_matches(['[', ']']).parse::<IpAddr>() {
        let address = address.to_canonical();
        return address.is_loopback() || address.is_unspecified();
    }
    // RFC 6761 reserves every name under `localhost`.
    host.trim_end_matches('.').rsplit('.').next().is_some_and(|label| label.eq_ignore_ascii_case("localhost"))
}

/// Whether a request may pass through a proxy. A proxy could read the credentials in plain HTTP, and would take a
/// local host for its own machine.
pub fn may_use_proxy(scheme: &str, host: Option<&str>) -> bool {
    scheme == "https" && !host.is_some_and(is_local_host)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_and_addresses_of_this_machine_are_local() {
        for host in "127.0.0.1 127.8.0.2 [::1] [::ffff:7f00:1] 0.0.0.0 LocalHost. a.localhost".split(' ') {
            assert!(is_local_host(host), "{host}");
        }
        for host in ["", "192.0.2.1", "[2001:db8::1]", "localhost.example", "mylocalhost", "127.0.0.1.a"] {
            assert!(!is_local_host(host), "{host}");
        }
    }

    #[test]
    fn only_tls_to_another_host_may_use_a_proxy() {
        assert!(may_use_proxy("https", Some("node.test")));
        assert!(!may_use_proxy("http", Some("node.test")) && !may_use_proxy("https", Some("localhost")));
    }
}
