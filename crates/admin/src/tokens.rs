//! Authentication by the token of an `OpenID` Connect provider, as `Authorization: Bearer`.
//!
//! Must never: log a token, or make a request with a key wait for the provider.

use std::time::Duration;

use chronik_admin_types::ErrorCode;
use chronik_admin_types::v1::subject_id;
use chronik_config::{OidcConfig, Person};
use chronik_node::data::access::{Access, Tokens};
use chronik_sasl::SaslError;
use chronik_sasl::oauthbearer::Field;
use chronik_util::now_ms;

use crate::api_error::ApiError;
use crate::principal::Principal;

/// How long a token with an unknown key waits for new keys. `chronikctl` waits five seconds for the whole response.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns the principal of a token.
pub(super) async fn identify_holder(access: &Access, token: &str) -> Result<Principal, ApiError> {
    let in_force = access.context.live_config.get();
    let no_tokens = || {
        let hint = "use an API key, or have an admin configure [oidc] on every node";
        ApiError::unauthorized("this node accepts no tokens", hint)
    };
    let config = OidcConfig::of(&in_force).ok_or_else(no_tokens)?;
    let issuer = config.issuer_of(token).map_err(|error| rejection(&error))?;
    let tokens = access.admin_tokens.get(&issuer.name).ok_or_else(no_tokens)?;
    let (holder, claims) = tokens.verify(token, REFRESH_TIMEOUT).await.map_err(|error| match error {
        SaslError::NoKeys | SaslError::KeysNotRefreshed => missing_key(tokens),
        error => rejection(&error),
    })?;
    let person = config.person(issuer, holder.name, &claims);
    let Person { subject, name, role, allow, principal } =
        person.map_err(|denial| ApiError::forbidden(denial.to_string(), denial.remedy()))?;
    let left_ms = i64::try_from(holder.left.as_millis()).unwrap_or(0);
    Ok(Principal {
        key_id: subject_id(issuer.name.as_deref(), &subject),
        key_name: name,
        role,
        allow,
        kafka_principal: principal,
        token_expires_at_ms: Some(now_ms().saturating_add(left_ms)),
    })
}

fn missing_key(tokens: &Tokens) -> ApiError {
    const DETAIL: &str = "this node has not obtained the provider's key that signed the token";
    let (detail, hint) = match tokens.failure() {
        Some(failure) => (
            format!("{DETAIL}: {}", failure.error),
            "use an API key; if the provider is running, an admin must check oidc.jwks_endpoint_url and oidc.ca_file",
        ),
        None => (DETAIL.into(), "try again in a few seconds, or use an API key"),
    };
    ApiError::new(503, ErrorCode::TokenKeysUnknown, detail, hint)
}

fn rejection(error: &SaslError) -> ApiError {
    let (why, hint) = match error {
        SaslError::TokenField(mismatch) => (mismatch.to_string(), remedy(&mismatch.field)),
        SaslError::Token(why) => (
            (*why).to_owned(),
            "get a new one, as with chronikctl context login; if it is new, compare the clocks of node and provider",
        ),
        _ => (
            "it is not signed by any key that its issuer publishes".into(),
            "request a token for the admin API and not for the provider's own API, or correct oidc.jwks_endpoint_url",
        ),
    };
    ApiError::unauthorized(format!("the token is not accepted: {why}"), hint)
}

fn remedy(field: &Field) -> &'static str {
    match field {
        Field::Issuer => {
            "check --issuer and --scope of the login, since a provider may use another issuer for its own API or for \
             older token versions; or have an admin correct oidc.issuer"
        }
        Field::Audience => {
            "request the expected one with --scope, --audience or --resource, or have the provider add it, as Keycloak \
             does with an audience mapper; or have an admin correct oidc.audience"
        }
        Field::Type => "send an access token that was issued for the admin API",
        Field::Name(_) => "have the provider put that claim into access tokens",
    }
}
