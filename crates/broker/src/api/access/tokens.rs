//! The tokens of the admin API.

use std::time::Duration;

use chronik_admin::{TokenChecker, TokenError};
use chronik_config::{OidcConfig, Person};
use chronik_sasl::SaslError;
use futures::future::BoxFuture;

use crate::Node;

/// How long a token with an unknown key waits for new keys. `chronikctl` waits five seconds for the whole response.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(2);

impl TokenChecker for Node {
    fn check_token(&self, token: String) -> BoxFuture<'static, Result<(Person, Duration), TokenError>> {
        let access = self.access.clone();
        Box::pin(async move {
            let in_force = access.context.live_config.get();
            let configured = access.admin_tokens.as_ref().zip(OidcConfig::of(&in_force));
            let (tokens, config) = configured.ok_or(TokenError::NotConfigured)?;
            let (holder, claims) =
                tokens.verify(&token, REFRESH_TIMEOUT).await.map_err(|error| match error {
                    SaslError::NoKeys | SaslError::KeysNotRefreshed => TokenError::KeysUnavailable,
                    SaslError::Token(why) => TokenError::Invalid(why),
                    _ => TokenError::Invalid("it is not signed by a key of the provider"),
                })?;
            Ok((config.person(holder.name, &claims).map_err(TokenError::Denied)?, holder.left))
        })
    }
}
