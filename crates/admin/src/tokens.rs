//! Authentication by the token of an `OpenID` Connect provider, as `Authorization: Bearer`.
//!
//! Must never: log a token, or make a request with a key wait for the provider.

use std::time::Duration;

use chronik_admin_types::ErrorCode;
use chronik_admin_types::v1::SUBJECT_PREFIX;
use chronik_config::{OidcConfig, Person};
use chronik_node::data::access::Access;
use chronik_sasl::SaslError;
use chronik_util::now_ms;

use crate::api_error::ApiError;
use crate::principal::Principal;

/// How long a token with an unknown key waits for new keys. `chronikctl` waits five seconds for the whole response.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns the principal of a token.
pub(super) async fn identify_holder(access: &Access, token: &str) -> Result<Principal, ApiError> {
    let in_force = access.context.live_config.get();
    let Some((tokens, config)) = access.admin_tokens.as_ref().zip(OidcConfig::of(&in_force)) else {
        let hint = "use an API key, or have an admin configure [oidc] on every node";
        return Err(ApiError::unauthorized("this node accepts no tokens", hint));
    };
    let (holder, claims) = tokens.verify(token, REFRESH_TIMEOUT).await.map_err(|error| rejection(&error))?;
    let person = config.person(holder.name, &claims);
    let Person { subject, name, role, allow, principal } =
        person.map_err(|denial| ApiError::forbidden(denial.to_string(), denial.remedy()))?;
    let left_ms = i64::try_from(holder.left.as_millis()).unwrap_or(0);
    Ok(Principal {
        key_id: format!("{SUBJECT_PREFIX}{subject}"),
        key_name: name,
        role,
        allow,
        kafka_principal: principal,
        token_expires_at_ms: Some(now_ms().saturating_add(left_ms)),
    })
}

fn rejection(error: &SaslError) -> ApiError {
    let why = match error {
        SaslError::NoKeys | SaslError::KeysNotRefreshed => {
            let detail = "this node has not obtained the provider's key that signed the token";
            let hint = "try again in a few seconds, or use an API key; the node's log reports if the provider is unreachable";
            return ApiError::new(503, ErrorCode::TokenKeysUnknown, detail, hint);
        }
        SaslError::Token(why) => why,
        _ => "it is not signed by a key of the provider",
    };
    let hint = "get a new one for the issuer and audience in the node's [oidc]: chronikctl context login";
    ApiError::unauthorized(format!("the token is not accepted: {why}"), hint)
}
