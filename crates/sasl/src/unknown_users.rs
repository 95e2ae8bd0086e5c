//! Credentials for users that do not exist, so that a client cannot find out which users do.
//!
//! The broker continues as if the user had an unknown password. The login fails at the same point as with a
//! wrong password, and takes the same time.
//!
//! This hides only users whose credentials have the usual number of iterations, and a salt from `random_text` or from
//! Apache Kafka's tools. Other clients that create users are free to choose both.
//!
//! Must never: return another salt when the same user is asked for again.

use std::num::NonZeroU32;

use ring::hmac;

use crate::{MIN_ITERATIONS, ScramCredential, ScramMechanism, random_text};

/// The number of iterations that Apache Kafka's tools choose, and so most credentials have.
const ITERATIONS: NonZeroU32 = NonZeroU32::MIN.saturating_add(MIN_ITERATIONS - 1);

/// Makes credentials for users who do not exist.
#[derive(Debug, Clone)]
pub struct UnknownUsers(hmac::Key);

impl UnknownUsers {
    /// `secret` must be the same on all brokers of a cluster, and must survive restarts.
    pub fn new(secret: &[u8; 32]) -> Self {
        Self(hmac::Key::new(hmac::HMAC_SHA256, secret))
    }

    /// Returns a credential that never authenticates. It is always the same for the same user.
    pub fn credential(&self, mechanism: ScramMechanism, user: &str) -> ScramCredential {
        let tag = hmac::sign(&self.0, format!("{mechanism} {user}").as_bytes());
        let random = tag.as_ref().first_chunk().copied().unwrap_or_default();
        ScramCredential::without_password(mechanism, random_text(random).into_bytes(), ITERATIONS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn salt(secret: u8, mechanism: ScramMechanism, user: &str) -> Vec<u8> {
        let unknown_users = UnknownUsers::new(&[secret; 32]);
        unknown_users.credential(mechanism, user).salt().to_vec()
    }

    #[test]
    fn the_salt_depends_on_the_secret_the_mechanism_and_the_name() {
        let alice = salt(1, ScramMechanism::Sha256, "alice");
        assert_eq!(alice, salt(1, ScramMechanism::Sha256, "alice"));
        assert_ne!(alice, salt(2, ScramMechanism::Sha256, "alice"));
        assert_ne!(alice, salt(1, ScramMechanism::Sha512, "alice"));
        assert_ne!(alice, salt(1, ScramMechanism::Sha256, "bob"));
    }

    #[test]
    fn the_salt_looks_like_one_that_kafka_made() {
        let salt = salt(1, ScramMechanism::Sha256, "alice");
        assert!((20..=26).contains(&salt.len()), "{salt:?}");
        assert!(salt.iter().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'z')), "{salt:?}");
    }

    #[test]
    fn the_iterations_are_those_that_tools_choose() {
        assert_eq!(ITERATIONS.get(), MIN_ITERATIONS);
    }
}
