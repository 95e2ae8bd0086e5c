//! The HTTP clients of the cloud stores. A request fails when it stalls, and may take any time while it
//! makes progress.
//!
//! The HTTP library's read timeout does that for downloads. It also runs while a body is sent, so uploads have a
//! client of their own.
//!
//! Must never: wait forever for a silent store, or accept an issuer that is not a CA, as the library's own client would.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use chronik_http::Route;
use chronik_util::may_use_proxy;
use futures::{Stream, StreamExt, TryStreamExt, stream};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody, HttpResponse,
    HttpResponseBody, HttpService,
};
use object_store::{ClientConfigKey, ClientOptions};
use rand::seq::SliceRandom;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::{Body, Client, ClientBuilder, Method, NoProxy, Proxy, redirect};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use tokio::sync::Notify;
use tokio::time::timeout;

/// How long a request may make no progress.
const STALL_TIMEOUT: Duration = Duration::from_mins(1);
/// Includes the TLS handshake, whose packets queue behind those of uploads.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(15);
/// The unit in which the progress of an upload is observed, in bytes.
const CHUNK: usize = 64 << 10;
/// How much of an upload can wait in socket buffers, where its progress is not visible, in bytes.
const BUFFERED: usize = 4 << 20;
/// The rate at which these buffers must drain, in bytes per second.
const MIN_RATE: usize = 16 << 10;
/// The services that give a machine its credentials. A proxy would reach those of its own machine.
const NEVER_PROXIED: &str = "169.254.0.0/16,fd00:ec2::/32,metadata.google.internal";
/// The variables whose proxy the HTTP library uses unless the options name one.
const PROXY_VARIABLES: [&str; 6] =
    ["HTTP_PROXY", "http_proxy", "HTTPS_PROXY", "https_proxy", "ALL_PROXY", "all_proxy"];

/// The options of the clients. `variable` returns a variable of the provider, by its name without the prefix.
pub(crate) fn options(endpoint: Option<&str>, variable: impl Fn(&str) -> Option<String>) -> ClientOptions {
    let is_true = |value: String| matches!(&*value.to_lowercase(), "1" | "true" | "on" | "yes" | "y");
    let is_plain = endpoint.is_some_and(|endpoint| endpoint.starts_with("http://"));
    let mut options = ClientOptions::new()
        .with_timeout_disabled()
        .with_allow_http(is_plain || variable("ALLOW_HTTP").is_some_and(is_true));
    if let Some(url) = variable("PROXY_URL") {
        let excludes =
            variable("PROXY_EXCLUDES").map_or(NEVER_PROXIED.into(), |own| format!("{own},{NEVER_PROXIED}"));
        options = options.with_proxy_url(url).with_proxy_excludes(excludes);
        if let Some(pem) = variable("PROXY_CA_CERTIFICATE") {
            options = options.with_proxy_ca_certificate(pem);
        }
    }
    options
}

/// Builds the clients from [`options`].
#[derive(Debug)]
pub(crate) struct Connector;

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let has_own_proxy = options.get_config_value(&ClientConfigKey::ProxyUrl).is_some();
        if !has_own_proxy && PROXY_VARIABLES.iter().all(|name| std::env::var_os(name).is_none()) {
            return Ok(HttpClient::new(Clients::new(options)?));
        }
        // The options cannot turn these variables off, except by naming a proxy that no host uses.
        let direct = options.clone().with_proxy_url("http://proxy.invalid").with_proxy_excludes("*");
        // A redirect must not lead to plain HTTP through an inherited proxy.
        let proxied = if has_own_proxy { options.clone() } else { options.clone().with_allow_http(false) };
        let (direct, proxied) = (Clients::new(&direct)?, Clients::new(&proxied)?);
        Ok(HttpClient::new(ProxyBypass { direct, proxied, has_own_proxy }))
    }
}

/// Whether a request goes to the proxy. The store's own proxy also gets plain HTTP that holds no credential.
fn is_proxied(request: &HttpRequest, has_own_proxy: bool) -> bool {
    let (scheme, headers) = (request.uri().scheme_str().unwrap_or_default(), request.headers());
    if !has_own_proxy {
        return may_use_proxy(scheme, request.uri().host());
    }
    // A signature is valid for one request, unlike a token.
    let is_signature =
        |value: &[u8]| value.starts_with(b"AWS4-HMAC-SHA256 ") || value.starts_with(b"SharedKey ");
    let is_signed = headers.get("authorization").is_some_and(|value| is_signature(value.as_bytes()));
    scheme == "https" || (is_signed && !headers.contains_key("x-amz-security-token"))
}

/// Sends the requests that are not [proxied](is_proxied) directly.
#[derive(Debug)]
struct ProxyBypass {
    direct: Clients,
    proxied: Clients,
    has_own_proxy: bool,
}

#[async_trait]
impl HttpService for ProxyBypass {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let clients = if is_proxied(&request, self.has_own_proxy) { &self.proxied } else { &self.direct };
        clients.call(request).await
    }
}

/// Spreads the connections over all addresses of a store.
struct ShuffledAddresses;

impl Resolve for ShuffledAddresses {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            let mut addresses: Vec<_> = tokio::net::lookup_host((name.as_str(), 0)).await?.collect();
            addresses.shuffle(&mut rand::rng());
            Ok(Box::new(addresses.into_iter()) as Addrs)
        })
    }
}

type BuildError = Box<dyn std::error::Error + Send + Sync>;

fn tls_config(options: &ClientOptions) -> Result<rustls::ClientConfig, BuildError> {
    let mut trusted = chronik_tls::system_certificates();
    let of_proxy = options.get_config_value(&ClientConfigKey::ProxyCaCertificate).unwrap_or_default();
    for certificate in CertificateDer::pem_slice_iter(of_proxy.as_bytes()) {
        trusted.push(certificate?);
    }
    Ok(chronik_tls::https_config(Some(trusted), None)?)
}

fn builder(options: &ClientOptions, tls: rustls::ClientConfig) -> reqwest::Result<ClientBuilder> {
    let value = |key| options.get_config_value(&key);
    let mut builder = chronik_http::client(tls, Route::Proxied)
        .redirect(redirect::Policy::default())
        .dns_resolver(Arc::new(ShuffledAddresses))
        .http1_only()
        .connect_timeout(CONNECT_TIMEOUT)
        .https_only(value(ClientConfigKey::AllowHttp).as_deref() != Some("true"));
    if let Some(url) = value(ClientConfigKey::ProxyUrl) {
        let excludes = value(ClientConfigKey::ProxyExcludes).and_then(|hosts| NoProxy::from_string(&hosts));
        builder = builder.proxy(Proxy::all(url)?.no_proxy(excludes));
    }
    // The size of an object is taken from its `Content-Length`.
    Ok(builder.no_gzip().no_brotli().no_zstd().no_deflate())
}

#[derive(Debug)]
struct Clients {
    uploads: Client,
    others: HttpClient,
}

impl Clients {
    fn new(options: &ClientOptions) -> object_store::Result<Self> {
        let build = || -> Result<Self, BuildError> {
            let tls = tls_config(options)?;
            let others = builder(options, tls.clone())?.read_timeout(STALL_TIMEOUT).build()?;
            Ok(Self { uploads: builder(options, tls)?.build()?, others: HttpClient::new(others) })
        };
        build().map_err(|source| object_store::Error::Generic { store: "HTTP client", source })
    }
}

#[async_trait]
impl HttpService for Clients {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let bytes = request.body().content_length();
        if request.method() != Method::PUT || bytes <= CHUNK {
            return self.others.execute(request).await;
        }
        let ((head, body), progress) = (request.into_parts(), Arc::new(Notify::new()));
        let upload = async {
            let request = self.uploads.put(head.uri.to_string()).headers(head.headers);
            let received = request.body(Body::wrap_stream(chunks(body, progress.clone()))).send().await?;
            let (status, headers) = (received.status(), received.headers().clone());
            let mut response = HttpResponse::new(received.bytes().await?.into());
            (*response.status_mut(), *response.headers_mut()) = (status, headers);
            Ok(response)
        };
        // The library retries this kind of error. The URL may contain a token.
        let failed = |error: reqwest::Error| HttpError::new(HttpErrorKind::Request, error.without_url());
        unless_stalled(upload, bytes, &progress).await?.map_err(failed)
    }
}

/// The body in small chunks. Notifies `progress` whenever the connection takes one.
fn chunks(body: HttpRequestBody, progress: Arc<Notify>) -> impl Stream<Item = Result<Bytes, HttpError>> {
    let split = |mut piece: Bytes| {
        stream::iter(std::iter::from_fn(move || {
            (!piece.is_empty()).then(|| Ok(piece.split_to(CHUNK.min(piece.len()))))
        }))
    };
    HttpResponseBody::new(body)
        .bytes_stream()
        .map_ok(split)
        .try_flatten()
        .inspect(move |_| progress.notify_one())
}

/// Runs an upload of `bytes` as long as it makes progress. TCP detects a dead peer earlier.
async fn unless_stalled<T>(
    upload: impl Future<Output = T>,
    bytes: usize,
    progress: &Notify,
) -> Result<T, HttpError> {
    let limit = STALL_TIMEOUT + Duration::from_secs((bytes.min(BUFFERED) / MIN_RATE) as u64);
    let stalled = async { while timeout(limit, progress.notified()).await.is_ok() {} };
    tokio::select! {
        result = upload => Ok(result),
        () = stalled => {
            let cause = io::Error::other(format!("the upload made no progress for {} s", limit.as_secs()));
            Err(HttpError::new(HttpErrorKind::Timeout, cause))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn an_upload_may_take_an_hour_but_must_not_stall() {
        let body: Vec<u8> = (0..=250).cycle().take(60 * CHUNK + 1).collect();
        let upload = async |pause: Duration| {
            let progress = Arc::new(Notify::new());
            let sent = chunks(body.clone().into(), progress.clone()).then(|chunk| async move {
                tokio::time::sleep(pause).await;
                chunk.unwrap().to_vec()
            });
            unless_stalled(sent.concat(), body.len(), &progress).await
        };
        assert_eq!(upload(Duration::from_mins(1)).await.unwrap(), body);
        assert_eq!(upload(Duration::from_mins(6)).await.unwrap_err().kind(), HttpErrorKind::Timeout);
    }

    #[test]
    fn the_providers_variables_allow_http_and_select_a_proxy() {
        let set =
            std::collections::HashMap::from([("ALLOW_HTTP", "True"), ("PROXY_URL", "http://proxy.test")]);
        let (with, without) =
            (options(None, |name| set.get(name).map(ToString::to_string)), options(None, |_| None));
        let values =
            |key| [&with, &without].map(|options| options.get_config_value(&key).unwrap_or_default());
        assert_eq!(values(ClientConfigKey::AllowHttp), ["true", "false"]);
        assert_eq!(values(ClientConfigKey::ProxyUrl), ["http://proxy.test", ""]);
        assert_eq!(values(ClientConfigKey::ProxyExcludes), [NEVER_PROXIED, ""]);
        assert_eq!(values(ClientConfigKey::Timeout), ["", ""], "a download may take any time");
    }

    #[test]
    fn no_proxy_gets_a_token_in_plaintext() {
        let (signed, bearer) = (("authorization", "AWS4-HMAC-SHA256 x"), ("authorization", "Bearer x"));
        for (url, headers, by_inherited_and_own) in [
            ("https://store.test", vec![bearer], [true, true]),
            ("http://store.test", vec![signed], [false, true]),
            ("http://store.test", vec![signed, ("x-amz-security-token", "x")], [false, false]),
            ("http://store.test", vec![bearer], [false, false]),
            ("http://store.test/?sig=x", vec![], [false, false]),
        ] {
            let mut request = HttpRequest::new(HttpRequestBody::empty());
            *request.uri_mut() = url.parse().unwrap();
            for (name, value) in headers {
                request.headers_mut().insert(name, value.parse().unwrap());
            }
            assert_eq!(
                [false, true].map(|is_own| is_proxied(&request, is_own)),
                by_inherited_and_own,
                "{url}"
            );
        }
    }
}
