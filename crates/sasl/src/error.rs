//! Why authentication failed.
//!
//! The text of an error goes both to the client (error code 58,
//! `SASL_AUTHENTICATION_FAILED`) and to the log of the broker. Where Apache Kafka
//! has a text for the client, the text is the same.
//!
//! Must never: reveal whether a user exists.

use crate::oauthbearer::Mismatch;
use crate::{Mechanism, ScramMechanism};

/// Why a client could not log in.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SaslError {
    /// The message is too long.
    #[error("The SASL message has {bytes} bytes. At most {limit} are accepted.")]
    TooLong {
        /// Its length.
        bytes: usize,
        /// The greatest length for its mechanism.
        limit: usize,
    },
    /// The message does not have the form that its RFC requires.
    #[error("The SASL message is not valid: {0}.")]
    Malformed(&'static str),
    /// A PLAIN message does not have three parts separated by NUL; this is their number.
    #[error("Invalid SASL/PLAIN response: expected 3 tokens, got {0}")]
    PartsOfPlain(usize),
    /// The user name is empty.
    #[error("Authentication failed: username not specified")]
    NoUserName,
    /// The password is empty.
    #[error("Authentication failed: password not specified")]
    NoPassword,
    /// The client wants to act as another user.
    #[error("Authentication failed: Client requested an authorization id that is different from username")]
    AuthorizationId,
    /// The client wants to bind the login to the TLS connection (`SCRAM-…-PLUS`).
    #[error("Channel binding is not supported. Configure the client to log in without it.")]
    ChannelBinding,
    /// The client wants to log in with a delegation token (KIP-48).
    #[error("Delegation tokens are not supported. Log in with the name and password of a user.")]
    DelegationToken,
    /// The token is not accepted.
    #[error("The token is not accepted: {0}.")]
    Token(&'static str),
    /// A field of the token does not have the expected value.
    #[error("The token is not accepted: {0}.")]
    TokenField(#[from] Mismatch),
    /// No known key has signed the token. The issuer may have newer keys.
    #[error("The token is not accepted: it is not signed by any known key.")]
    UnknownKey,
    /// The keys of the issuer are not known yet.
    #[error("No token is accepted: the issuer's signing keys have not been loaded yet.")]
    NoKeys,
    /// The token's key is not known, and the issuer's keys could not be read again in time.
    #[error("The key of the token is not known, and the issuer's keys have not been refreshed yet.")]
    KeysNotRefreshed,
    /// There is no such user, or the password is wrong.
    #[error("{}", invalid_credentials(*.0))]
    InvalidCredentials(Mechanism),
}

impl SaslError {
    /// There is no such user, or its password is not the one that the client knows.
    pub(crate) const fn wrong_proof(mechanism: ScramMechanism) -> Self {
        Self::InvalidCredentials(Mechanism::Scram(mechanism))
    }
}

fn invalid_credentials(mechanism: Mechanism) -> String {
    match mechanism {
        Mechanism::Plain => "Authentication failed: Invalid username or password".to_owned(),
        mechanism => format!(
            "Authentication failed during authentication due to invalid credentials \
             with SASL mechanism {mechanism}"
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrong_passwords_are_reported_in_the_words_of_kafka() {
        assert_eq!(
            SaslError::InvalidCredentials(Mechanism::Plain).to_string(),
            "Authentication failed: Invalid username or password"
        );
        assert_eq!(
            SaslError::wrong_proof(ScramMechanism::Sha256).to_string(),
            "Authentication failed during authentication due to invalid credentials \
             with SASL mechanism SCRAM-SHA-256"
        );
    }
}
