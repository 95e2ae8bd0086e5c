//! Requests to a provider.
//!
//! Must never: follow a redirect, or use plain HTTP beyond this machine.

use std::path::Path;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use chronik_http::{ReadError, Route, root_cause};
use chronik_tls::pem;
use chronik_util::is_local_host;
use oauth2::basic::BasicErrorResponse;
use oauth2::url::form_urlencoded;
use oauth2::{AsyncHttpClient, HttpRequest, HttpResponse};
use reqwest::{Client, Url};
use serde_json::Value;

use crate::LoginError;

/// How long a provider may take for a response.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// The largest response that is read, in bytes.
const MAX_RESPONSE_BYTES: usize = 1 << 20;
/// The OAuth errors that a later attempt may not get, whatever their HTTP status.
const TRANSIENT_ERRORS: [&str; 3] = ["server_error", "slow_down", "temporarily_unavailable"];

/// The outcome of a request of the OAuth library.
pub(crate) type ResponseFuture<'c> =
    Pin<Box<dyn Future<Output = Result<HttpResponse, LoginError>> + Send + 'c>>;

/// Whether an address is one of this machine.
pub(crate) fn is_local(url: &Url) -> bool {
    url.host_str().is_some_and(is_local_host)
}

pub(crate) fn unavailable(url: &Url, cause: impl ToString) -> LoginError {
    LoginError::Unavailable { url: url.to_string(), cause: cause.to_string() }
}

/// The HTTP client for one address of a provider.
pub(crate) struct Http {
    client: Client,
    url: Url,
    has_quoted_numbers: AtomicBool,
}

impl Http {
    /// `ca_file` has the CAs to trust instead of the system's.
    pub(crate) fn new(url: &Url, ca_file: Option<&Path>) -> Result<Self, LoginError> {
        let roots = match ca_file {
            Some(path) => {
                Some(pem::certificates(path).map_err(|error| LoginError::Settings(error.to_string()))?)
            }
            None if url.scheme() == "https" => None,
            None => Some(Vec::new()),
        };
        let tls = chronik_tls::https_config(roots, None).map_err(LoginError::Settings)?;
        let builder =
            chronik_http::client(tls, Route::to(url)).timeout(REQUEST_TIMEOUT).https_only(!is_local(url));
        let client = builder.build().map_err(|error| unavailable(url, error))?;
        Ok(Self { client, url: url.clone(), has_quoted_numbers: false.into() })
    }

    /// Whether a response has had a string in place of a number, as those of version 1 of Entra ID do.
    pub(crate) fn has_quoted_numbers(&self) -> bool {
        self.has_quoted_numbers.load(Ordering::Relaxed)
    }

    /// Returns the body of a successful GET.
    pub(crate) async fn get(&self) -> Result<Vec<u8>, LoginError> {
        self.successful(self.client.get(self.url.clone())).await
    }

    /// Posts a form, and checks that it was accepted. `basic` has a client's id and secret for the header.
    pub(crate) async fn post(
        &self,
        form: &[(&str, &str)],
        basic: Option<[&str; 2]>,
    ) -> Result<(), LoginError> {
        let body = form_urlencoded::Serializer::new(String::new()).extend_pairs(form).finish();
        let mut request =
            self.client.post(self.url.clone()).header("content-type", "application/x-www-form-urlencoded");
        if let Some(basic) = basic {
            let [id, secret] =
                basic.map(|it| form_urlencoded::byte_serialize(it.as_bytes()).collect::<String>());
            request = request.basic_auth(id, Some(secret));
        }
        self.successful(request.body(body)).await.map(drop)
    }

    async fn successful(&self, request: reqwest::RequestBuilder) -> Result<Vec<u8>, LoginError> {
        let response = self.send(request.build()).await?;
        if response.status().is_success() { Ok(response.into_body()) } else { Err(self.failure(&response)) }
    }

    /// Returns the response, whatever its status.
    pub(crate) async fn send(
        &self,
        request: reqwest::Result<reqwest::Request>,
    ) -> Result<HttpResponse, LoginError> {
        let failed = |error: reqwest::Error| unavailable(&self.url, root_cause(&error));
        let response = self.client.execute(request.map_err(failed)?).await.map_err(failed)?;
        let mut whole = HttpResponse::new(Vec::new());
        (*whole.status_mut(), *whole.headers_mut()) = (response.status(), response.headers().clone());
        let body =
            chronik_http::read_body(response, MAX_RESPONSE_BYTES).await.map_err(|error| match error {
                ReadError::Connection(error) => failed(error),
                ReadError::TooLarge(_) => unavailable(&self.url, error),
            })?;
        let repaired = unquote_numbers(&body);
        self.has_quoted_numbers.fetch_or(repaired.is_some(), Ordering::Relaxed);
        *whole.body_mut() = repaired.unwrap_or(body);
        Ok(whole)
    }

    /// Returns a response unless it is a redirect or asks for another attempt.
    pub(crate) fn definitive(&self, response: HttpResponse) -> Result<HttpResponse, LoginError> {
        let status = response.status();
        let is_transient = status.is_server_error() || status.as_u16() == 429;
        if status.is_redirection() || is_transient || has_error(&response, &TRANSIENT_ERRORS) {
            return Err(self.failure(&response));
        }
        Ok(response)
    }

    fn failure(&self, response: &HttpResponse) -> LoginError {
        let error = oauth_error(response).map_or_default(|error| format!(" ({error})"));
        unavailable(&self.url, format!("HTTP status {}{error}", response.status()))
    }
}

impl<'c> AsyncHttpClient<'c> for Http {
    type Error = LoginError;
    type Future = ResponseFuture<'c>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(async move { self.definitive(self.send(request.try_into()).await?) })
    }
}

fn oauth_error(response: &HttpResponse) -> Option<BasicErrorResponse> {
    serde_json::from_slice(response.body()).ok()
}

/// Whether a response has one of these OAuth errors.
pub(crate) fn has_error(response: &HttpResponse, codes: &[&str]) -> bool {
    oauth_error(response).is_some_and(|it| codes.contains(&it.error().as_ref()))
}

/// Returns a body whose durations are numbers, as the library requires; `None` if it has none that is a string.
fn unquote_numbers(body: &[u8]) -> Option<Vec<u8>> {
    let mut json: Value = serde_json::from_slice(body).ok()?;
    let mut is_changed = false;
    for name in ["expires_in", "interval"] {
        if let Some(seconds) = json.get(name).and_then(|it| it.as_str()?.parse::<u64>().ok()) {
            json[name] = seconds.into();
            is_changed = true;
        }
    }
    is_changed.then(|| json.to_string().into_bytes())
}
