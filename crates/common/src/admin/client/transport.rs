//! The HTTP clients that reach the nodes, directly or through the proxy that `HTTPS_PROXY` or `ALL_PROXY` names.
//!
//! Must never: send plain HTTP, or a request for this machine, to a proxy.

use std::time::Duration;

use chronik_http::Route;
use chronik_util::{is_local_host, may_use_proxy};
use hyper_util::client::proxy::matcher::Matcher;
use reqwest::{Client, Url};
use rustls::ClientConfig;

use super::AdminUrl;

/// How long a node may take to accept the connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// The client that ignores the proxy, and the one that uses it. Neither limits the duration of a response.
#[derive(Debug, Clone)]
pub(super) struct Transport {
    direct: Client,
    proxied: Client,
}

impl Transport {
    /// Builds only the clients that these addresses need, because each may load the system's CAs.
    pub(super) fn new(urls: &[AdminUrl], tls: &ClientConfig) -> reqwest::Result<Self> {
        let build = |route| chronik_http::client(tls.clone(), route).connect_timeout(CONNECT_TIMEOUT).build();
        let has_direct = urls.iter().any(AdminUrl::is_direct);
        let direct = build(if has_direct { Route::Direct } else { Route::Proxied })?;
        let is_mixed = has_direct && !urls.iter().all(AdminUrl::is_direct);
        let proxied = if is_mixed { build(Route::Proxied)? } else { direct.clone() };
        Ok(Self { direct, proxied })
    }

    /// Returns the client for one of the addresses that [`Self::new`] was given.
    pub(super) fn client(&self, url: &AdminUrl) -> &Client {
        if url.is_direct() { &self.direct } else { &self.proxied }
    }
}

/// Returns the cause of a request without a response, and the part that a proxy may have in it.
pub(super) fn failure(error: &reqwest::Error) -> String {
    with_proxy(chronik_http::describe(error), error.url())
}

pub(super) fn with_proxy(cause: String, url: Option<&Url>) -> String {
    cause + &url.and_then(|url| proxy_note(url, &Matcher::from_system())).unwrap_or_default()
}

/// Names the proxy that was used or bypassed for another host, without the proxy's own credentials.
fn proxy_note(url: &Url, proxies: &Matcher) -> Option<String> {
    if url.host_str().is_some_and(is_local_host) {
        return None;
    }
    let proxy = proxies.intercept(&url.as_str().parse().ok()?)?;
    let proxy = proxy.uri().authority()?;
    Some(if may_use_proxy(url.scheme(), url.host_str()) {
        format!(", through the proxy {proxy}")
    } else {
        format!(", without the proxy {proxy}, which is used only for https://")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_says_whether_the_proxy_was_used() {
        let builder = Matcher::builder().all("http://me:secret@proxy.test:3128");
        let proxies = builder.no(".direct.test").build_lossy();
        let note = |url: &str| proxy_note(&url.parse().unwrap(), &proxies);
        assert_eq!(
            ["https://localhost:1", "http://[::1]:1", "https://a.direct.test:1"].map(note),
            [None, None, None]
        );
        assert_eq!(note("https://a.test:1").unwrap(), ", through the proxy proxy.test:3128");
        assert!(note("http://a.test:1").unwrap().starts_with(", without the proxy proxy.test:3128,"));
    }
}
