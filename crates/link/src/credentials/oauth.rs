//! Access tokens by OAuth's client credentials grant (RFC 6749, section 4.4).
//!
//! The `oauth2` crate does not fit: it always URL-encodes the secret, which Kafka does not, and it rejects responses
//! without a `token_type`.
//!
//! Must never: follow a redirect, send the secret unencrypted to another host, or quote a response in an error.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use chronik_http::{ReadError, Route, root_cause};
use chronik_util::is_local_host;
use percent_encoding::utf8_percent_encode;
use reqwest::StatusCode;
use reqwest::header::{ACCEPT, CONTENT_TYPE};
use rustls::ClientConfig;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use serde_json::Value;
use tokio::sync::Mutex;
use tokio::time::Instant;
use url::{Url, form_urlencoded};

use super::msk::RESERVED;

const TIMEOUT: Duration = Duration::from_secs(8);
const MAX_RESPONSE_BYTES: usize = 64 << 10;
/// The least time between two requests after a failure or a rejected token.
const BACKOFF: Duration = Duration::from_secs(2);
/// The lifetime of a token whose response states none, and the longest that is believed.
const DEFAULT_LIFETIME: Duration = Duration::from_mins(1);
const MAX_LIFETIME: Duration = Duration::from_hours(24);
/// The error codes of RFC 6749, section 5.2.
const ERRORS: [&str; 6] = [
    "invalid_request",
    "invalid_client",
    "invalid_grant",
    "unauthorized_client",
    "unsupported_grant_type",
    "invalid_scope",
];

/// A token and its lifetime, or why there is none.
type Grant = Result<(String, Duration), String>;

/// A client of an identity provider.
#[derive(PartialEq, Eq)]
pub(super) struct OAuthClient {
    pub(super) endpoint: Url,
    /// The endpoint's CAs in PEM format; `None`: those of the system.
    pub(super) ca: Option<String>,
    pub(super) id: String,
    pub(super) secret: String,
    /// Whether both are URL-encoded for Basic authentication, as RFC 6749 requires and Kafka by default does not.
    pub(super) url_encodes: bool,
    pub(super) scope: Option<String>,
    pub(super) audience: Option<String>,
    /// The SASL extensions (KIP-342) that brokers get with the token.
    pub(super) extensions: Vec<(String, String)>,
}

/// Parses the URL of a token endpoint.
pub(super) fn endpoint(text: &str) -> Result<Url, &'static str> {
    let is_private = |url: &Url| {
        url.scheme() == "https" || (url.scheme() == "http" && url.host_str().is_some_and(is_local_host))
    };
    text.parse().ok().filter(is_private).ok_or("token_url must be an https URL, or an http URL of localhost")
}

impl OAuthClient {
    /// Requests a token.
    pub(super) async fn request(&self) -> Grant {
        let failed = |error: reqwest::Error| {
            format!("the request to the token endpoint failed: {}", root_cause(&error.without_url()))
        };
        let request = self.build(self.tls()?).map_err(failed)?;
        let response = request.send().await.map_err(failed)?;
        let status = response.status();
        match chronik_http::read_body(response, MAX_RESPONSE_BYTES).await {
            Ok(body) => grant(status, &body),
            Err(ReadError::Connection(error)) => Err(failed(error)),
            Err(ReadError::TooLarge(max)) => {
                Err(format!("the token endpoint returned more than {max} bytes"))
            }
        }
    }

    fn tls(&self) -> Result<ClientConfig, String> {
        let trusted: Option<Result<Vec<_>, _>> =
            self.ca.as_ref().map(|pem| CertificateDer::pem_slice_iter(pem.as_bytes()).collect());
        let trusted = trusted.transpose().map_err(|_| "token_ca is not in PEM format".to_owned())?;
        chronik_tls::https_config(trusted, None)
            .map_err(|cause| format!("cannot set up TLS for the token endpoint: {cause}; check token_ca"))
    }

    fn build(&self, tls: ClientConfig) -> reqwest::Result<reqwest::RequestBuilder> {
        let client = chronik_http::client(tls, Route::to(&self.endpoint)).timeout(TIMEOUT);
        let form = form_urlencoded::Serializer::new(String::new())
            .append_pair("grant_type", "client_credentials")
            .extend_pairs(self.scope.iter().map(|scope| ("scope", scope)))
            .extend_pairs(self.audience.iter().map(|audience| ("audience", audience)))
            .finish();
        let encode = |text: &String| {
            if self.url_encodes { utf8_percent_encode(text, RESERVED).to_string() } else { text.clone() }
        };
        let [id, secret] = [&self.id, &self.secret].map(encode);
        let request = client.build()?.post(self.endpoint.clone()).basic_auth(id, Some(secret)).body(form);
        Ok(request
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
            .header(ACCEPT, "application/json"))
    }
}

fn grant(status: StatusCode, body: &[u8]) -> Grant {
    let body: Value = serde_json::from_slice(body).unwrap_or_default();
    if !status.is_success() {
        let code = ERRORS.iter().find(|code| body["error"] == **code).map(|code| format!(": {code}"));
        return Err(format!("the token endpoint returned {status}{}", code.unwrap_or_default()));
    }
    let token = body["access_token"].as_str().ok_or("the token endpoint returned no access_token")?;
    // Some providers send the number as a string.
    let seconds = body["expires_in"].as_u64().or_else(|| body["expires_in"].as_str()?.parse().ok());
    Ok((token.to_owned(), seconds.map_or(DEFAULT_LIFETIME, Duration::from_secs).min(MAX_LIFETIME)))
}

/// Shares a token between connections, and replaces it after half its lifetime.
#[derive(Default)]
pub(super) struct TokenCache {
    /// Locked during a request, so that connections wait for one token.
    last: Mutex<Option<CachedToken>>,
    is_rejected: AtomicBool,
}

struct CachedToken {
    token: Result<String, String>,
    requested: Instant,
    refresh: Instant,
    expiry: Instant,
}

impl TokenCache {
    /// Returns a token. While requests fail, that is the last one until it expires.
    pub(super) async fn token<F: Future<Output = Grant>>(
        &self,
        request: impl FnOnce() -> F,
    ) -> Result<String, String> {
        let mut last = self.last.lock().await;
        let start = Instant::now();
        if let Some(last) = &*last
            && start < last.refresh
            && (start < last.requested + BACKOFF || !self.is_rejected.load(Relaxed))
        {
            return last.token.clone();
        }
        let (granted, now) = (request().await, Instant::now());
        let is_rejected = self.is_rejected.swap(false, Relaxed);
        let (token, refresh, expiry) =
            match (granted, last.take().filter(|old| now < old.expiry && !is_rejected)) {
                (Ok((token, lifetime)), _) => (Ok(token), start + lifetime / 2, start + lifetime),
                (Err(_), Some(old)) => (old.token, old.expiry.min(now + BACKOFF), old.expiry),
                (Err(error), None) => (Err(error), now + BACKOFF, now),
            };
        last.insert(CachedToken { token, requested: now, refresh, expiry }).token.clone()
    }

    /// Notes that a broker has not accepted the token.
    pub(super) fn reject(&self) {
        self.is_rejected.store(true, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_token_is_replaced_early_and_outlasts_an_outage_of_the_endpoint() {
        let cache = TokenCache::default();
        let after = async |seconds, offered: Option<&str>| {
            tokio::time::advance(Duration::from_secs(seconds)).await;
            let granted =
                offered.map(|token| (token.to_owned(), Duration::from_secs(100))).ok_or("down".to_owned());
            cache.token(|| async { granted }).await.unwrap_or_else(|error| error)
        };
        assert_eq!(after(0, Some("a")).await, "a");
        assert_eq!(after(49, Some("b")).await, "a");
        assert_eq!(after(1, Some("b")).await, "b");
        assert_eq!(after(99, None).await, "b");
        assert_eq!(after(1, None).await, "down");
        assert_eq!(after(1, Some("c")).await, "down");
        assert_eq!(after(1, Some("c")).await, "c");
        cache.reject();
        assert_eq!(after(1, Some("d")).await, "c");
        assert_eq!(after(1, Some("d")).await, "d");
    }

    #[test]
    fn only_a_standard_error_code_is_quoted() {
        let error = |body: &str| grant(StatusCode::BAD_REQUEST, body.as_bytes()).unwrap_err();
        assert!(error(r#"{"error": "invalid_scope"}"#).ends_with("400 Bad Request: invalid_scope"));
        assert!(error(r#"{"error": "hunter2 is wrong"}"#).ends_with("400 Bad Request"));
        assert!(grant(StatusCode::OK, b"<html>").is_err());
        let endless = br#"{"access_token": "t", "expires_in": "18446744073709551615"}"#;
        assert_eq!(grant(StatusCode::OK, endless), Ok(("t".into(), MAX_LIFETIME)));
    }

    #[test]
    fn every_name_of_this_machine_is_reached_without_a_proxy() {
        for text in ["https://idp.localhost/token", "http://idp.localhost/token", "https://localhost./token"]
        {
            assert_eq!(Route::to(&endpoint(text).unwrap()), Route::Direct, "{text}");
        }
        assert_eq!(Route::to(&endpoint("https://localhost.test/token").unwrap()), Route::Proxied);
    }

    #[test]
    fn another_host_needs_tls() {
        assert!(endpoint("https://login.test/token").is_ok() && endpoint("http://[::1]:8/").is_ok());
        assert!(endpoint("http://localhost@login.test/").is_err() && endpoint("file:///token").is_err());
    }
}
