//! The protocol with a provider: discovery, the device flow, refresh and revocation.

use std::path::PathBuf;
use std::time::Duration;

use chronik_util::{now_ms, text_file};
use oauth2::basic::{BasicClient, BasicErrorResponseType, BasicTokenResponse};
use oauth2::{
    AuthType, ClientId, ClientSecret, DeviceAuthorizationUrl, DeviceCodeErrorResponseType, ErrorResponse,
    PkceCodeChallenge, PkceCodeVerifier, RefreshToken, RequestTokenError, Scope,
    StandardDeviceAuthorizationResponse, TokenResponse, TokenUrl,
};
use reqwest::Url;
use serde::{Deserialize, Serialize};

use crate::LoginError;
use crate::http::{Http, is_local, unavailable};
use crate::polling::Polling;

/// Without `offline_access`, most providers issue no refresh token.
const DEFAULT_SCOPES: [&str; 2] = ["openid", "offline_access"];
/// How long before its expiry a token is refreshed, unless that is more than half its lifetime.
const REFRESH_MARGIN_MS: i64 = 30_000;
/// The bounds of the interval between two polls for the user's approval.
const MIN_POLL_INTERVAL: Duration = Duration::from_secs(1);
const MAX_POLL_INTERVAL: Duration = Duration::from_mins(10);

/// A provider, and this program's registration there.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Provider {
    /// The issuer's URL.
    pub issuer: String,
    /// The id of a client that may use the device flow.
    pub client_id: String,
    /// The file that holds the client's secret, unless the client is public. It is read whenever the secret is sent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_secret_file: Option<PathBuf>,
    /// The scopes to request; if empty, `openid` and `offline_access`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub scopes: Vec<String>,
    /// The parameter `audience`, for providers that select the audience by it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub audience: Option<String>,
    /// The parameter `resource` (RFC 8707), likewise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resource: Option<String>,
    /// The CAs that sign the provider's certificates, instead of the system's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_file: Option<PathBuf>,
}

/// What the user must do to approve a login. Both texts come from the provider.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Prompt {
    /// The page to open.
    pub url: String,
    /// The code to enter or to compare there.
    pub code: String,
}

/// The part of a provider's discovery document that is used.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Endpoints {
    issuer: String,
    token_endpoint: Url,
    device_authorization_endpoint: Option<Url>,
    revocation_endpoint: Option<Url>,
    token_endpoint_auth_methods_supported: Option<Vec<String>>,
}

impl Endpoints {
    /// Whether the client secret goes into the form. Otherwise it goes into the header, which is the standard's default.
    fn takes_secret_in_form(&self) -> bool {
        self.token_endpoint_auth_methods_supported.iter().flatten().any(|it| it == "client_secret_post")
    }
}

/// A device code that awaits the user's approval.
pub(crate) struct DeviceCode {
    response: StandardDeviceAuthorizationResponse,
    /// The further parameters of each poll.
    parameters: Vec<(&'static str, String)>,
}

impl DeviceCode {
    pub(crate) fn prompt(&self) -> Prompt {
        let code = &self.response;
        let url =
            code.verification_uri_complete().map_or(code.verification_uri().as_str(), |url| url.secret());
        Prompt { url: url.to_owned(), code: code.user_code().secret().clone() }
    }
}

/// The tokens of a login. Times are in milliseconds since 1970, and absent if the provider stated no lifetime.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Tokens {
    pub access: String,
    pub refresh: Option<String>,
    pub refresh_at_ms: Option<i64>,
    pub expires_at_ms: Option<i64>,
}

impl Tokens {
    /// `previous` is the refresh token that stays valid if the provider issues no new one.
    fn new(response: &BasicTokenResponse, previous: Option<&str>) -> Self {
        let lifetime_ms =
            response.expires_in().map(|time| i64::try_from(time.as_millis()).unwrap_or(i64::MAX));
        let after = |ms: i64| now_ms().saturating_add(ms);
        Self {
            access: response.access_token().secret().clone(),
            refresh: response
                .refresh_token()
                .map(|token| token.secret().as_str())
                .or(previous)
                .map(Into::into),
            refresh_at_ms: lifetime_ms.map(|ms| after(ms - REFRESH_MARGIN_MS.min(ms / 2))),
            expires_at_ms: lifetime_ms.map(after),
        }
    }
}

impl Provider {
    fn http(&self, url: &Url) -> Result<Http, LoginError> {
        Http::new(url, self.ca_file.as_deref())
    }

    fn secret(&self) -> Result<Option<ClientSecret>, LoginError> {
        let Some(path) = &self.client_secret_file else { return Ok(None) };
        let unusable = |cause: &str| LoginError::SecretFile { path: path.clone(), cause: cause.into() };
        if text_file::is_public(path) {
            return Err(unusable("all users can read it"));
        }
        match text_file::read(path).map_err(|error| unusable(&error.to_string()))?.trim() {
            "" => Err(unusable("it is empty")),
            secret => Ok(Some(ClientSecret::new(secret.to_owned()))),
        }
    }

    fn client(&self, endpoints: &Endpoints) -> Result<BasicClient, LoginError> {
        let client = BasicClient::new(ClientId::new(self.client_id.clone()));
        let Some(secret) = self.secret()? else { return Ok(client) };
        let place =
            if endpoints.takes_secret_in_form() { AuthType::RequestBody } else { AuthType::BasicAuth };
        Ok(client.set_client_secret(secret).set_auth_type(place))
    }

    /// Fetches the issuer's endpoints, and checks that they protect tokens as well as the issuer's address does.
    pub(crate) async fn discover(&self) -> Result<Endpoints, LoginError> {
        let base = self.issuer.trim_end_matches('/');
        let url = Url::parse(&format!("{base}/.well-known/openid-configuration"))
            .ok()
            .filter(|url| url.username().is_empty() && url.password().is_none())
            .filter(|url| url.query().is_none() && url.fragment().is_none())
            .filter(|url| url.scheme() == "https" || (url.scheme() == "http" && is_local(url)))
            .ok_or_else(|| LoginError::Settings("the issuer must have the form https://HOST/PATH".into()))?;
        let document = self.http(&url)?.get().await?;
        let endpoints: Endpoints =
            serde_json::from_slice(&document).map_err(|error| unavailable(&url, error))?;
        if endpoints.issuer.trim_end_matches('/') != base {
            let cause = format!("the provider at {base} reports another issuer, {}", endpoints.issuer);
            return Err(LoginError::Settings(cause));
        }
        let is_safe = |it: &Url| it.scheme() == "https" || (url.scheme() == "http" && is_local(it));
        let optional = [&endpoints.device_authorization_endpoint, &endpoints.revocation_endpoint];
        if let Some(plain) =
            optional.into_iter().flatten().chain([&endpoints.token_endpoint]).find(|it| !is_safe(it))
        {
            return Err(LoginError::Settings(format!("the provider's endpoint {plain} does not use TLS")));
        }
        Ok(endpoints)
    }

    /// Begins the device flow.
    pub(crate) async fn request_code(&self, endpoints: &Endpoints) -> Result<DeviceCode, LoginError> {
        let Some(url) = &endpoints.device_authorization_endpoint else {
            return Err(LoginError::Settings(format!("{} does not offer the device flow", self.issuer)));
        };
        let client = self
            .client(endpoints)?
            .set_device_authorization_url(DeviceAuthorizationUrl::from_url(url.clone()));
        let scopes =
            if self.scopes.is_empty() { DEFAULT_SCOPES.map(Into::into).into() } else { self.scopes.clone() };
        let request = |challenge: Option<PkceCodeChallenge>| {
            let mut request =
                client.exchange_device_code().add_scopes(scopes.iter().cloned().map(Scope::new));
            for (name, value) in [
                ("audience", self.audience.clone()),
                ("resource", self.resource.clone()),
                ("code_challenge", challenge.as_ref().map(|it| it.as_str().to_owned())),
                ("code_challenge_method", challenge.as_ref().map(|it| it.method().to_string())),
            ] {
                if let Some(value) = value {
                    request = request.add_extra_param(name, value);
                }
            }
            request
        };
        let http = self.http(url)?;
        let mut verifier = None;
        let mut response: Result<StandardDeviceAuthorizationResponse, _> =
            request(None).request_async(&http).await;
        // PKCE is not part of the device flow, and discovery does not report it for that flow. Keycloak can require it.
        if let Err(RequestTokenError::ServerResponse(error)) = &response
            && *error.error() == BasicErrorResponseType::InvalidRequest
        {
            let (challenge, secret) = PkceCodeChallenge::new_random_sha256();
            verifier = Some(secret);
            response = request(Some(challenge)).request_async(&http).await;
        }
        let response = response.map_err(|error| failure(url, error, LoginError::ClientRejected))?;
        if response.interval() > MAX_POLL_INTERVAL {
            return Err(unavailable(url, "its polling interval is too long"));
        }
        let parameters = [
            ("resource", self.resource.clone()),
            ("code_verifier", verifier.map(PkceCodeVerifier::into_secret)),
            // Version 1 of Entra ID has this name for `device_code`.
            ("code", http.has_quoted_numbers().then(|| response.device_code().secret().clone())),
        ];
        let parameters = parameters.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
        Ok(DeviceCode { response, parameters })
    }

    /// Polls until the user has approved or denied the login, its code has expired, or the provider keeps failing.
    pub(crate) async fn await_approval(
        &self,
        endpoints: &Endpoints,
        code: &DeviceCode,
    ) -> Result<Tokens, LoginError> {
        use DeviceCodeErrorResponseType::{AccessDenied, Basic};
        let url = &endpoints.token_endpoint;
        let client = self.client(endpoints)?.set_token_uri(TokenUrl::from_url(url.clone()));
        let mut request =
            client.exchange_device_access_token(&code.response).set_max_backoff_interval(MAX_POLL_INTERVAL);
        for (name, value) in &code.parameters {
            request = request.add_extra_param(*name, value);
        }
        let polling = Polling::new(self.http(url)?);
        let pause = |interval: Duration| tokio::time::sleep(interval.max(MIN_POLL_INTERVAL));
        match polling.limit(request.request_async(&polling, pause, None)).await? {
            Ok(response) => Ok(Tokens::new(&response, None)),
            Err(RequestTokenError::ServerResponse(error)) => Err(match (error.error(), polling.failure()) {
                (AccessDenied, _) => LoginError::Rejected(error.to_string()),
                (_, Some(failure)) => failure,
                (Basic(kind), None) if is_about_client(kind) => LoginError::ClientRejected(error.to_string()),
                (_, None) => LoginError::Rejected(error.to_string()),
            }),
            Err(error) => Err(failure(url, error, LoginError::Rejected)),
        }
    }

    /// Exchanges a refresh token, which the provider may then no longer accept.
    pub(crate) async fn refresh(&self, endpoints: &Endpoints, token: &str) -> Result<Tokens, LoginError> {
        let url = &endpoints.token_endpoint;
        let client = self.client(endpoints)?.set_token_uri(TokenUrl::from_url(url.clone()));
        let (http, refresh_token) = (self.http(url)?, RefreshToken::new(token.to_owned()));
        let mut request = client.exchange_refresh_token(&refresh_token);
        if let Some(resource) = &self.resource {
            request = request.add_extra_param("resource", resource);
        }
        let ended = |cause| LoginError::Ended(format!("the provider does not refresh its token ({cause})"));
        let response = request.request_async(&http).await.map_err(|error| failure(url, error, ended))?;
        Ok(Tokens::new(&response, Some(token)))
    }

    /// Revokes a refresh token (RFC 7009). The library cannot, if the provider is on this machine without TLS.
    pub(crate) async fn revoke(&self, endpoints: &Endpoints, token: &str) -> Result<(), LoginError> {
        let Some(url) = &endpoints.revocation_endpoint else {
            return Err(LoginError::Settings(format!("{} does not offer revocation", self.issuer)));
        };
        let mut form = vec![("token", token), ("token_type_hint", "refresh_token")];
        let (id, secret) = (self.client_id.as_str(), self.secret()?);
        let mut basic = None;
        match secret.as_ref().map(|it| it.secret().as_str()) {
            None => form.push(("client_id", id)),
            Some(secret) if endpoints.takes_secret_in_form() => {
                form.extend([("client_id", id), ("client_secret", secret)]);
            }
            Some(secret) => basic = Some([id, secret]),
        }
        self.http(url)?.post(&form, basic).await
    }
}

/// Whether an error is about the client's registration or request, and not about the user's code.
fn is_about_client(error: &BasicErrorResponseType) -> bool {
    !matches!(error, BasicErrorResponseType::InvalidGrant | BasicErrorResponseType::Extension(_))
}

/// `rejection` makes the error if the provider has returned one. An unreadable body may hold a token, so it is not quoted.
fn failure<T: ErrorResponse>(
    url: &Url,
    error: RequestTokenError<LoginError, T>,
    rejection: impl FnOnce(String) -> LoginError,
) -> LoginError {
    match error {
        RequestTokenError::ServerResponse(response) => rejection(response.to_string()),
        RequestTokenError::Request(error) => error,
        RequestTokenError::Parse(..) => unavailable(url, "it is not an OAuth response"),
        RequestTokenError::Other(cause) => unavailable(url, cause),
    }
}
