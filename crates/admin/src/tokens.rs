//! Authentication by the token of an `OpenID` Connect provider, as `Authorization: Bearer`.
//!
//! Must never: log a token, or make a request with a key wait for the provider.

use std::time::Duration;

use axum::http::HeaderMap;
use chronik_admin_types::ErrorCode::{Forbidden, TokenKeysUnknown, Unauthorized};
use chronik_admin_types::v1::SUBJECT_PREFIX;
use chronik_admin_types::{API_KEY_HEADER, Problem};
use chronik_config::{Denial, Person};
use chronik_util::now_ms;
use futures::future::BoxFuture;

use super::AdminBackend;
use super::auth::offered;
use super::caller::Principal;

/// Why a token opens nothing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TokenError {
    /// This node has no provider.
    NotConfigured,
    /// The provider's current keys are not known.
    KeysUnavailable,
    /// The token is forged, has expired, or is meant for another service; the text says which.
    Invalid(&'static str),
    /// The token is valid, but grants nothing.
    Denied(Denial),
}

/// Checks the tokens of the admin API.
pub trait TokenChecker: Send + Sync + 'static {
    /// Returns the holder of a token, and how much longer the token is valid. May wait a few seconds for the
    /// provider's new keys.
    fn check_token(&self, token: String) -> BoxFuture<'static, Result<(Person, Duration), TokenError>>;
}

/// Returns the bearer credential of a request if it has the three parts of a JWT.
pub(super) fn offered_token(headers: &HeaderMap) -> Option<&str> {
    let bearer = offered(headers).filter(|_| !headers.contains_key(API_KEY_HEADER))?;
    std::str::from_utf8(bearer).ok().filter(|token| token.split('.').count() == 3)
}

/// Returns the principal of a token.
pub(super) async fn identify_holder(backend: &dyn AdminBackend, token: &str) -> Result<Principal, Problem> {
    let checked = backend.check_token(token.to_owned());
    let (Person { subject, name, role, allow, principal }, left) = checked.await.map_err(problem)?;
    Ok(Principal {
        key_id: format!("{SUBJECT_PREFIX}{subject}"),
        key_name: name,
        role,
        allow,
        kafka_principal: principal,
        token_expires_at_ms: Some(now_ms().saturating_add(i64::try_from(left.as_millis()).unwrap_or(0))),
    })
}

fn problem(error: TokenError) -> Problem {
    let unauthorized = |detail: String, hint| Problem::new(401, Unauthorized, "Unauthorized", detail, hint);
    match error {
        TokenError::NotConfigured => unauthorized(
            "this node accepts no tokens".into(),
            "use an API key, or have an admin configure [oidc] on every node",
        ),
        TokenError::KeysUnavailable => Problem::new(
            503,
            TokenKeysUnknown,
            "Service Unavailable",
            "this node has not obtained the provider's key that signed the token",
            "try again in a few seconds, or use an API key; the node's log reports if the provider is unreachable",
        ),
        TokenError::Invalid(why) => unauthorized(
            format!("the token is not accepted: {why}"),
            "get a new one for the issuer and audience in the node's [oidc]: chronikctl context login",
        ),
        TokenError::Denied(denial) => {
            Problem::new(403, Forbidden, "Forbidden", denial.to_string(), denial.remedy())
        }
    }
}
