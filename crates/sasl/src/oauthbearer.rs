//! SASL OAUTHBEARER: the client presents a token that an issuer has signed (RFC 7628).
//!
//! [`Login`] is the client's only message, [`KeySet`] holds the public keys of the issuer, and [`TokenRules`]
//! determine which tokens are accepted.
//!
//! Must never: show a token in a log, or keep it longer than the login takes.

mod claims;
mod keys;
mod mismatch;
mod provider;
mod token;

use std::fmt;

pub use claims::Claims;
pub use keys::{KeySet, KeySetError};
pub use mismatch::{Field, Mismatch};
pub use token::{Holder, TokenRules, find_issuer};

use crate::SaslError;
use crate::message::{MAX_TOKEN_MESSAGE_BYTES, decode_name, text_within};

/// Separates the parts of the message, and appears twice at its end.
const SEPARATOR: char = '\u{1}';

/// The client's message.
#[derive(Clone, PartialEq, Eq)]
pub struct Login {
    authorization_id: Option<String>,
    token: String,
}

impl Login {
    /// Reads the only message of the client: `n,[a=authzid],^Aauth=Bearer token^A[name=value^A…]^A`.
    pub fn parse(message: &[u8]) -> Result<Self, SaslError> {
        const NO_HEADER: SaslError = SaslError::Malformed("it does not begin with n,,");
        let text = text_within(message, MAX_TOKEN_MESSAGE_BYTES)?;
        let (flag, rest) = text.split_once(',').ok_or(NO_HEADER)?;
        let (authorization_id, rest) = rest.split_once(',').ok_or(NO_HEADER)?;
        if !matches!(flag, "n" | "y") {
            return Err(NO_HEADER);
        }
        let authorization_id = match authorization_id {
            "" => None,
            id => {
                let name = id.strip_prefix("a=").and_then(decode_name);
                Some(name.ok_or(SaslError::Malformed("the authorization id (a=) is not valid"))?)
            }
        };
        let pairs = rest.strip_prefix(SEPARATOR).and_then(|rest| rest.strip_suffix(SEPARATOR));
        let pairs = pairs.ok_or(SaslError::Malformed("its fields are malformed or out of order"))?;
        let credentials = pairs.split(SEPARATOR).find_map(|pair| pair.strip_prefix("auth="));
        let token = credentials.and_then(|credentials| credentials.split_once(' '));
        let token = token.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"));
        let (_, token) = token.ok_or(SaslError::Malformed("it has no token (auth=Bearer …)"))?;
        Ok(Self { authorization_id, token: token.trim_start().to_owned() })
    }

    /// The token.
    pub fn token(&self) -> &str {
        &self.token
    }

    /// Checks that the client wants to act as this user.
    ///
    /// # Errors
    /// The message names another user.
    pub fn acts_as(&self, user: &str) -> Result<(), SaslError> {
        let is_other = self.authorization_id.as_ref().is_some_and(|id| id != user);
        if is_other { Err(SaslError::AuthorizationId) } else { Ok(()) }
    }
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Login").field("authorization_id", &self.authorization_id).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_client_sends_a_token_and_perhaps_more() {
        for message in [
            "n,,\u{1}auth=Bearer a.b.c\u{1}\u{1}",
            "n,,\u{1}host=h\u{1}auth=bearer  a.b.c\u{1}traceId=1\u{1}\u{1}",
            "n,a=al=2Cice,\u{1}auth=Bearer a.b.c\u{1}\u{1}",
        ] {
            let login = Login::parse(message.as_bytes()).unwrap();
            assert_eq!(login.token(), "a.b.c");
            assert_eq!(login.acts_as("al,ice"), Ok(()));
        }
        let login = Login::parse(b"n,a=alice,\x01auth=Bearer t\x01\x01").unwrap();
        assert_eq!(login.acts_as("bob"), Err(SaslError::AuthorizationId));
        assert!(!format!("{login:?}").contains("Bearer"));
    }

    #[test]
    fn messages_of_another_form_are_refused() {
        for message in [
            "",
            "n,,",
            "auth=Bearer t",
            "n,,auth=Bearer t",
            "p=tls-unique,,\u{1}auth=Bearer t\u{1}\u{1}",
            "n,alice,\u{1}auth=Bearer t\u{1}\u{1}",
            "n,,\u{1}auth=Basic t\u{1}\u{1}",
            "n,,\u{1}auth=Bearer\u{1}\u{1}",
            "n,,\u{1}\u{1}",
            "n,,\u{1}",
        ] {
            assert!(matches!(Login::parse(message.as_bytes()), Err(SaslError::Malformed(_))), "{message:?}");
        }
    }

    proptest! {
        #[test]
        fn no_bytes_make_it_panic(bytes: Vec<u8>, text in "[nyp]?,(a=.{0,3})?,\u{1}?(auth=[Bb]earer .{0,9})?\u{1}{0,2}") {
            let _ = Login::parse(&bytes);
            let _ = Login::parse(text.as_bytes());
        }
    }
}
