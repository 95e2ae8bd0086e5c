//! Requests to a provider.
//!
//! Must never: follow a redirect, or use plain HTTP beyond this machine.

use std::path::Path;
use std::pin::Pin;
use std::time::Duration;

use chronik_http::{ReadError, Route, root_cause};
use chronik_tls::pem;
use chronik_util::is_local_host;
use oauth2::{AsyncHttpClient, HttpRequest, HttpResponse};
use reqwest::{Client, Url};

use crate::LoginError;

/// How long a provider may take for a response.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// The largest response that is read, in bytes.
const MAX_RESPONSE_BYTES: usize = 1 << 20;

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
        Ok(Self { client: builder.build().map_err(|error| unavailable(url, error))?, url: url.clone() })
    }

    /// Returns the body of a successful GET.
    pub(crate) async fn get(&self) -> Result<Vec<u8>, LoginError> {
        self.successful(self.client.get(self.url.clone())).await
    }

    /// Posts a form, and checks that it was accepted.
    pub(crate) async fn post(&self, form: &[(&str, &str)]) -> Result<(), LoginError> {
        let body = oauth2::url::form_urlencoded::Serializer::new(String::new()).extend_pairs(form).finish();
        let request =
            self.client.post(self.url.clone()).header("content-type", "application/x-www-form-urlencoded");
        self.successful(request.body(body)).await.map(drop)
    }

    async fn successful(&self, request: reqwest::RequestBuilder) -> Result<Vec<u8>, LoginError> {
        let response = self.send(request.build()).await?;
        if !response.status().is_success() {
            return Err(unavailable(&self.url, format!("HTTP status {}", response.status())));
        }
        Ok(response.into_body())
    }

    /// Returns the response, unless its status is a redirect or asks for another attempt.
    async fn send(&self, request: reqwest::Result<reqwest::Request>) -> Result<HttpResponse, LoginError> {
        let failed = |error: reqwest::Error| unavailable(&self.url, root_cause(&error));
        let response = self.client.execute(request.map_err(failed)?).await.map_err(failed)?;
        let status = response.status();
        if status.is_redirection() || status.is_server_error() || status.as_u16() == 429 {
            return Err(unavailable(&self.url, format!("HTTP status {status}")));
        }
        let mut whole = HttpResponse::new(Vec::new());
        (*whole.status_mut(), *whole.headers_mut()) = (status, response.headers().clone());
        *whole.body_mut() =
            chronik_http::read_body(response, MAX_RESPONSE_BYTES).await.map_err(|error| match error {
                ReadError::Connection(error) => failed(error),
                ReadError::TooLarge(_) => unavailable(&self.url, error),
            })?;
        Ok(whole)
    }
}

impl<'c> AsyncHttpClient<'c> for Http {
    type Error = LoginError;
    type Future = Pin<Box<dyn Future<Output = Result<HttpResponse, LoginError>> + Send + 'c>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(self.send(request.try_into()))
    }
}
