//! The key or token with which a client authenticates.
//!
//! Must never: show a secret, or send the token of a login to a node that the login was not made for.

use std::fmt;
use std::path::PathBuf;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::SeqCst;

use chronik_admin_types::ErrorCode::{NoToken, ProviderUnavailable, TooManyFailures};
use chronik_admin_types::v1::MAX_HEAD;
use chronik_admin_types::{API_KEY_HEADER, Problem};
use chronik_config::ApiKey;
use chronik_login::{Login, LoginError};
use chronik_util::text_file;
use reqwest::RequestBuilder;

use super::AdminError;
use crate::process::signals::Deferral;

/// The title of a problem with which a node has rejected a request that had a token.
pub(super) const TOKEN_REJECTED: &str = "Token rejected";
/// The title of a problem of this machine: it has no token to send.
pub(super) const NO_TOKEN: &str = "No token";
/// The remedy for a token that does not fit into a request.
pub(super) const SHRINK_TOKEN: &str = "have the provider put fewer groups or roles into the token";
/// The largest token, in bytes. The rest of a request's head is for its path and its other headers.
const MAX_TOKEN_BYTES: usize = MAX_HEAD - 4 * 1024;

/// The number of this process's refreshes.
static REFRESHES: AtomicUsize = AtomicUsize::new(0);

/// A refresh of a login's token. The process must outlast it, because the provider may have replaced the refresh token.
pub(in crate::admin) struct Refresh {
    _signals: Deferral,
}

impl Refresh {
    fn begin() -> Self {
        let signals = Deferral::new();
        REFRESHES.fetch_add(1, SeqCst);
        Self { _signals: signals }
    }

    pub(in crate::admin) fn is_in_flight() -> bool {
        REFRESHES.load(SeqCst) > 0
    }
}

impl Drop for Refresh {
    fn drop(&mut self) {
        REFRESHES.fetch_sub(1, SeqCst);
    }
}

/// The source of a client's secret.
#[derive(Debug, Clone)]
pub(in crate::admin) enum Credential {
    Key(ApiKey),
    Token(Token),
    /// It is read for every request, because CI systems replace it while a job runs.
    TokenFile(PathBuf),
    Login(Login),
}

/// A bearer token.
#[derive(Clone, PartialEq, Eq)]
pub(in crate::admin) struct Token(String);

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token(…)")
    }
}

impl Token {
    /// Checks the form of a token. The error does not contain the text.
    pub(in crate::admin) fn parse(text: &str) -> Result<Self, &'static str> {
        let text = text.trim();
        if text.split('.').count() != 3 || !text.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err("it is not a JWT");
        }
        Ok(Self(text.to_owned()))
    }
}

/// The secret of one request.
#[derive(PartialEq, Eq)]
pub(super) enum Secret {
    None,
    Key(ApiKey),
    Token(Token),
}

impl Secret {
    pub(super) fn add_to(&self, request: RequestBuilder) -> RequestBuilder {
        match self {
            Self::None => request,
            Self::Key(key) => request.header(API_KEY_HEADER, key.reveal()),
            Self::Token(token) => request.bearer_auth(&token.0),
        }
    }

    /// Marks a node's rejection of a token, so that the error does not speak of a key.
    pub(super) fn label(&self, problem: &mut Problem) {
        if matches!(self, Self::Token(_)) && matches!(problem.status, 401 | 403) {
            TOKEN_REJECTED.clone_into(&mut problem.title);
        }
    }
}

impl super::AdminClient {
    /// Authenticates with a token that a provider has just issued, instead of any other credential.
    ///
    /// # Errors
    /// If no node could accept the token.
    pub fn with_provider_token(self, token: &str) -> Result<Self, AdminError> {
        match provider_token(token) {
            Ok(token) => Ok(self.with_credential(Credential::Token(token))),
            Err(problem) => Err(AdminError::Unauthorized { url: self.cluster(), problem }),
        }
    }

    /// Returns the secret for a request to a node.
    pub(super) async fn secret(&self, node: &str) -> Result<Secret, Box<Problem>> {
        self.secret_other_than(node, None).await
    }

    /// Returns a new token if the node has rejected `sent` as invalid. Such a request had no effect, so it can be
    /// repeated. The node's clock may be ahead, or the provider may have withdrawn its signing key.
    pub(super) async fn successor(
        &self,
        node: &str,
        sent: &Secret,
        problem: &Problem,
    ) -> Result<Option<Secret>, Box<Problem>> {
        match sent {
            Secret::Token(token) if problem.status == 401 || problem.code == TooManyFailures => {
                Ok(Some(self.secret_other_than(node, Some(&token.0)).await?).filter(|secret| secret != sent))
            }
            _ => Ok(None),
        }
    }

    async fn secret_other_than(&self, node: &str, rejected: Option<&str>) -> Result<Secret, Box<Problem>> {
        let token = match &self.credential {
            None => return Ok(Secret::None),
            Some(Credential::Key(key)) => return Ok(Secret::Key(key.clone())),
            Some(Credential::Token(token)) => token.clone(),
            Some(Credential::TokenFile(path)) => text_file::read(path)
                .map_err(|error| error.to_string())
                .and_then(|text| Ok(Token::parse(&text)?))
                .map_err(|cause| {
                    let detail = format!("cannot use the token in {}: {cause}", path.display());
                    no_token(detail, "check CHRONIK_ADMIN_TOKEN_FILE")
                })?,
            Some(Credential::Login(login)) => {
                provider_token(&login.token(node, rejected, Refresh::begin).await.map_err(login_problem)?)?
            }
        };
        // A node would close the connection, and its response might not arrive.
        if token.0.len() > MAX_TOKEN_BYTES {
            let detail = format!("the token has {} bytes, and nodes accept {MAX_TOKEN_BYTES}", token.0.len());
            return Err(no_token(detail, SHRINK_TOKEN).into());
        }
        Ok(Secret::Token(token))
    }
}

fn provider_token(text: &str) -> Result<Token, Box<Problem>> {
    Token::parse(text).map_err(|cause| {
        let hint = "have it issue JWT access tokens for the admin API's audience; it may need --scope, --audience or \
                    --resource in chronikctl context login";
        no_token(format!("cannot use the provider's token: {cause}"), hint).into()
    })
}

fn no_token(detail: String, hint: &str) -> Problem {
    Problem::new(401, NoToken, NO_TOKEN, detail, hint)
}

fn login_problem(error: LoginError) -> Problem {
    if error.is_transient() {
        return Problem::new(503, ProviderUnavailable, NO_TOKEN, error.to_string(), error.remedy());
    }
    no_token(error.to_string(), error.remedy())
}
