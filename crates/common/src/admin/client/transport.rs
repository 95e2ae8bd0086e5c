//! The HTTP clients that reach the nodes, directly or through the proxy that `HTTP_PROXY` and its relatives name.
//!
//! Must never: send a request for this machine to a proxy.

use std::time::Duration;

use chronik_util::is_local_host;
use hyper_util::client::proxy::matcher::Matcher;
use reqwest::{Client, ClientBuilder};

use super::AdminUrl;
use super::exchange::{REQUEST_TIMEOUT, innermost};
use super::tls::Trust;

/// How long a node may take to accept the connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// The clients for this machine, and those for other hosts.
#[derive(Debug, Clone)]
pub(super) struct Transport {
    local: Clients,
    remote: Clients,
}

#[derive(Debug, Clone)]
pub(super) struct Clients {
    pub requests: Client,
    /// Sets no limit to the duration of a response.
    pub streams: Client,
}

impl Transport {
    /// Builds only the clients that these addresses need, because each may load the system's CAs.
    pub(super) fn new(urls: &[AdminUrl], trust: &Trust) -> Result<Self, String> {
        let has_local = urls.iter().any(AdminUrl::is_local);
        let local = Clients::new(trust, has_local)?;
        let is_mixed = has_local && !urls.iter().all(AdminUrl::is_local);
        let remote = if is_mixed { Clients::new(trust, false)? } else { local.clone() };
        Ok(Self { local, remote })
    }

    /// Returns the clients for one of the addresses that [`Self::new`] was given.
    pub(super) fn clients(&self, url: &AdminUrl) -> &Clients {
        if url.is_local() { &self.local } else { &self.remote }
    }
}

impl Clients {
    fn new(trust: &Trust, is_direct: bool) -> Result<Self, String> {
        let build = |builder: ClientBuilder| {
            let builder = if is_direct { builder.no_proxy() } else { builder };
            trust.apply(builder).build().map_err(|error| innermost(&error))
        };
        Ok(Self { requests: build(builder().timeout(REQUEST_TIMEOUT))?, streams: build(builder())? })
    }
}

fn builder() -> ClientBuilder {
    Client::builder()
        .connect_timeout(CONNECT_TIMEOUT)
        // A redirect would carry the key to wherever it points.
        .redirect(reqwest::redirect::Policy::none())
        .user_agent(concat!("chronik/", env!("CARGO_PKG_VERSION")))
}

/// Returns a warning if a proxy can read the key that is sent to one of these addresses. The warning omits the
/// proxy's own credentials.
pub(super) fn proxy_warning(urls: &[AdminUrl], proxies: &Matcher) -> Option<String> {
    urls.iter().filter(|url| !url.is_tls() && !url.is_local()).find_map(|url| {
        let proxy = proxies.intercept(&url.to_string().parse().ok()?)?;
        Some(format!(
            "Warning: the admin API key for {url} goes in plaintext to the proxy {}, which HTTP_PROXY or \
             ALL_PROXY names; use https://, or add the host to NO_PROXY.",
            proxy.uri().authority()?
        ))
    })
}

/// Returns the cause of a request without a response, and the proxy that may have failed in place of the node.
pub(super) fn failure(error: &reqwest::Error) -> String {
    let remote = error.url().filter(|url| !url.host_str().is_some_and(is_local_host));
    let proxy = remote.and_then(|url| Matcher::from_system().intercept(&url.as_str().parse().ok()?));
    match proxy.as_ref().and_then(|proxy| proxy.uri().authority()) {
        Some(proxy) => format!("{}, through the proxy {proxy}", innermost(error)),
        None => innermost(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_http_through_a_proxy_gets_a_warning() {
        let builder = Matcher::builder().all("http://me:secret@proxy.test:3128");
        let proxies = builder.no(".direct.test").build_lossy();
        let warning = |urls: &[&str]| {
            let urls: Vec<AdminUrl> = urls.iter().map(|url| url.parse().unwrap()).collect();
            proxy_warning(&urls, &proxies)
        };
        assert_eq!(warning(&["localhost:1", "[::1]:1", "https://a.test:1", "a.direct.test:1"]), None);
        let text = warning(&["localhost:1", "a.test:1"]).unwrap();
        assert!(text.contains("http://a.test:1 goes in plaintext to the proxy proxy.test:3128,"), "{text}");
        assert!(!text.contains("secret"), "{text}");
    }
}
