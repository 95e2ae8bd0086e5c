//! The address of an admin API.

use std::fmt;
use std::str::FromStr;

use chronik_util::{HostPort, may_use_proxy};
use reqwest::Url;

/// The address of an admin API: `http://host:port`, or `https://host:port` if the API uses TLS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AdminUrl(Url);

impl AdminUrl {
    /// The address of a node's admin API.
    ///
    /// # Errors
    /// If no URL can hold the host.
    pub fn of(address: &HostPort, tls: bool) -> Result<Self, String> {
        format!("{}://{address}", if tls { "https" } else { "http" }).parse()
    }

    /// Reads the addresses that a user has given. A TLS option makes `https` the default scheme.
    ///
    /// # Errors
    /// If an address is invalid, or if there is a TLS option and all addresses ask for plain HTTP. Some may, because
    /// nodes get TLS one by one.
    pub fn parse_all<'a>(
        texts: impl IntoIterator<Item = &'a str>,
        has_tls_option: bool,
    ) -> Result<Vec<Self>, String> {
        let scheme = if has_tls_option { "https" } else { "http" };
        let urls: Vec<_> =
            texts.into_iter().map(|text| Self::parse(text, scheme)).collect::<Result<_, _>>()?;
        match urls.first() {
            Some(plain) if has_tls_option && !urls.iter().any(Self::is_tls) => Err(format!(
                "{plain} would get the key in plaintext, although a TLS option is set; write https://, or remove \
                 --ca-file, --cert-file, --key-file and their variables, such as CHRONIK_ADMIN_CA_FILE"
            )),
            _ => Ok(urls),
        }
    }

    /// Whether the admin API uses TLS.
    pub fn is_tls(&self) -> bool {
        self.0.scheme() == "https"
    }

    /// Whether requests must not pass through a proxy.
    pub(super) fn is_direct(&self) -> bool {
        !may_use_proxy(self.0.scheme(), self.0.host_str())
    }

    /// Returns the URL of a route, which is given without its leading slash.
    pub(super) fn route(&self, path: &str) -> Result<Url, String> {
        self.0.join(path).map_err(|error| error.to_string())
    }

    fn parse(text: &str, default_scheme: &str) -> Result<Self, String> {
        let text = text.trim();
        let full = if text.contains("://") { text.to_owned() } else { format!("{default_scheme}://{text}") };
        let url = Url::parse(&full).map_err(|error| format!("\"{text}\" is not a URL: {error}"))?;
        let bare = url.path() == "/" && url.query().is_none() && url.has_host();
        match url.scheme() {
            "http" | "https" if bare => Ok(Self(url)),
            scheme @ ("http" | "https") => {
                Err(format!("\"{text}\" must contain only a scheme, host and port; use {scheme}://host:port"))
            }
            other => {
                Err(format!("\"{text}\": {other} is not a scheme of the admin API; use http:// or https://"))
            }
        }
    }
}

impl FromStr for AdminUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::parse(text, "http")
    }
}

impl fmt::Display for AdminUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.as_str().trim_end_matches('/'))
    }
}
