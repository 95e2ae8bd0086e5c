//! The set-up of every HTTP client, and bounded reads of responses. Each caller adds its own timeouts.
//!
//! Must never: read a response without a limit, or follow a redirect unless the caller has asked for that.

use std::error::Error;
use std::path::Path;
use std::time::Duration;

use chronik_tls::pem;
use chronik_util::may_use_proxy;
use reqwest::{Client, ClientBuilder, Response, StatusCode, Url, redirect};
use rustls::ClientConfig;

/// How many redirects a download follows.
const MAX_REDIRECTS: usize = 3;

/// How a client reaches its servers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Route {
    /// Without a proxy.
    Direct,
    /// Through the proxy that the environment names for the server, if there is one.
    Proxied,
}

impl Route {
    /// Returns the route to an address: only TLS to another machine [may use a proxy](may_use_proxy).
    pub fn to(url: &Url) -> Self {
        if may_use_proxy(url.scheme(), url.host_str()) { Self::Proxied } else { Self::Direct }
    }
}

/// Why there is no document.
#[derive(Debug, thiserror::Error)]
pub enum DownloadError {
    /// TLS cannot be set up.
    #[error("{0}")]
    Tls(String),
    /// The status is not a success.
    #[error("HTTP status {0}")]
    Status(StatusCode),
    /// The response did not arrive, or is too large.
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// Why the body of a response was not read.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The connection has failed or timed out.
    #[error("{}", describe(.0))]
    Connection(reqwest::Error),
    /// The body has more than this many bytes.
    #[error("it is larger than {0} bytes")]
    TooLarge(usize),
}

/// Begins a client. It follows no redirect, which would carry credentials to wherever it points.
pub fn client(tls: ClientConfig, route: Route) -> ClientBuilder {
    let builder = Client::builder()
        .tls_backend_preconfigured(tls)
        .redirect(redirect::Policy::none())
        .user_agent(concat!("chronik/", env!("CARGO_PKG_VERSION")));
    if route == Route::Direct { builder.no_proxy() } else { builder }
}

/// Reads the body of a response, unless it has more than `max_bytes`.
pub async fn read_body(mut response: Response, max_bytes: usize) -> Result<Vec<u8>, ReadError> {
    let announced = response.content_length().map_or(0, |length| length.min(max_bytes as u64) as usize);
    let mut body = Vec::with_capacity(announced);
    while let Some(chunk) = response.chunk().await.map_err(ReadError::Connection)? {
        if body.len() + chunk.len() > max_bytes {
            return Err(ReadError::TooLarge(max_bytes));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}

/// Returns the last of a chain of errors: "Connection refused" rather than "error sending request".
pub fn root_cause(mut error: &dyn Error) -> String {
    while let Some(source) = error.source() {
        error = source;
    }
    error.to_string()
}

/// Like [`root_cause`], with one text for all kinds of timeouts.
pub fn describe(error: &reqwest::Error) -> String {
    if error.is_timeout() { "the request timed out".into() } else { root_cause(error) }
}

/// Fetches a public document from a server that the CAs of `ca_file` verify, or else those of the system.
pub async fn download(
    url: &Url,
    ca_file: Option<&Path>,
    timeout: Duration,
    max_bytes: usize,
) -> Result<Vec<u8>, DownloadError> {
    let roots = ca_file.map(pem::certificates).transpose();
    let roots = roots.map_err(|error| DownloadError::Tls(error.to_string()))?;
    let client = client(chronik_tls::https_config(roots, None).map_err(DownloadError::Tls)?, Route::to(url))
        .timeout(timeout)
        .redirect(redirect::Policy::limited(MAX_REDIRECTS))
        // An https address must not be redirected to one without TLS, where the response could be forged.
        .https_only(url.scheme() == "https")
        .build()
        .map_err(ReadError::Connection)?;
    let response = client.get(url.clone()).send().await.map_err(ReadError::Connection)?;
    if !response.status().is_success() {
        return Err(DownloadError::Status(response.status()));
    }
    Ok(read_body(response, max_bytes).await?)
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::TcpListener;

    use super::*;

    /// Downloads a document from a server that sends this response.
    async fn download_with(status: &str, body: &str) -> Result<Vec<u8>, String> {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/keys", listener.local_addr().unwrap()).parse().unwrap();
        let response = format!("HTTP/1.1 {status}\r\nConnection: close\r\n\r\n{body}");
        let serving = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            let mut request = [0; 1024];
            assert!(stream.read(&mut request).unwrap() > 0);
            // The client may hang up before it has read everything.
            let _ = stream.write_all(response.as_bytes());
        });
        let downloaded = download(&url, None, Duration::from_secs(10), 10).await;
        serving.join().unwrap();
        downloaded.map_err(|error| error.to_string())
    }

    #[tokio::test]
    async fn a_small_document_is_had_and_anything_else_is_not() {
        assert_eq!(download_with("200 OK", "0123456789").await, Ok(b"0123456789".to_vec()));
        assert_eq!(download_with("200 OK", "0123456789+").await, Err("it is larger than 10 bytes".into()));
        assert_eq!(download_with("404 Not Found", "").await, Err("HTTP status 404 Not Found".into()));
        let elsewhere = download_with("302 Found\r\nLocation: http://127.0.0.1:1/", "").await;
        assert_eq!(elsewhere, Err("Connection refused (os error 111)".into()), "it is asked there");
    }
}
