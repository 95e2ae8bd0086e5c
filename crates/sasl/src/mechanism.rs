//! The SASL mechanisms by which clients log in, and the hash functions of SCRAM.
//!
//! Must never: change a name or a number. Clients send them and credentials are
//! stored with them.

use std::fmt;
use std::num::NonZeroU32;
use std::str::FromStr;

use ring::{digest, hmac, pbkdf2};
use serde::{Deserialize, Serialize};

/// The fewest iterations that a SCRAM credential may have (`ScramMechanism` in
/// Apache Kafka). Its command line tools choose them unless they are told otherwise.
pub const MIN_ITERATIONS: u32 = 4096;

/// The most iterations that a SCRAM credential may have (`ScramMechanism` in
/// Apache Kafka).
pub const MAX_ITERATIONS: u32 = 16384;

/// A SASL mechanism that a listener can offer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Mechanism {
    /// The client sends its password (RFC 4616).
    Plain,
    /// The client proves that it knows its password (RFC 5802).
    Scram(ScramMechanism),
    /// The client presents a token that an issuer has signed (RFC 7628).
    OAuthBearer,
}

/// The text names no SASL mechanism that is known here.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("The SASL mechanism {0:?} is not supported. Use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER.")]
pub struct UnknownMechanism(pub String);

impl Mechanism {
    /// All mechanisms, in the order in which they are offered.
    pub const ALL: [Self; 4] = [
        Self::Plain,
        Self::Scram(ScramMechanism::Sha256),
        Self::Scram(ScramMechanism::Sha512),
        Self::OAuthBearer,
    ];

    /// The name in the request `SaslHandshake`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Plain => "PLAIN",
            Self::Scram(mechanism) => mechanism.name(),
            Self::OAuthBearer => "OAUTHBEARER",
        }
    }
}

impl fmt::Display for Mechanism {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Mechanism {
    type Err = UnknownMechanism;

    /// Names are case-sensitive, as in Apache Kafka.
    fn from_str(name: &str) -> Result<Self, Self::Err> {
        let found = Self::ALL.into_iter().find(|mechanism| mechanism.name() == name);
        found.ok_or_else(|| UnknownMechanism(name.to_owned()))
    }
}

/// A hash function with which SCRAM is used.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ScramMechanism {
    /// RFC 7677.
    #[serde(rename = "SCRAM-SHA-256")]
    Sha256,
    /// The same with SHA-512.
    #[serde(rename = "SCRAM-SHA-512")]
    Sha512,
}

impl ScramMechanism {
    /// All of them, in the order of their numbers.
    pub const ALL: [Self; 2] = [Self::Sha256, Self::Sha512];

    /// The name in the request `SaslHandshake`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Sha256 => "SCRAM-SHA-256",
            Self::Sha512 => "SCRAM-SHA-512",
        }
    }

    /// The number in the requests `DescribeUserScramCredentials` and
    /// `AlterUserScramCredentials` (KIP-554).
    pub const fn number(self) -> i8 {
        match self {
            Self::Sha256 => 1,
            Self::Sha512 => 2,
        }
    }

    /// The mechanism that has this number (KIP-554).
    pub fn from_number(number: i8) -> Option<Self> {
        Self::ALL.into_iter().find(|mechanism| mechanism.number() == number)
    }

    /// `H` of RFC 5802.
    pub(crate) fn hash(self, message: &[u8]) -> digest::Digest {
        digest::digest(self.hmac_algorithm().digest_algorithm(), message)
    }

    /// `HMAC` of RFC 5802.
    pub(crate) fn hmac(self, key: &[u8], message: &[u8]) -> hmac::Tag {
        hmac::sign(&hmac::Key::new(self.hmac_algorithm(), key), message)
    }

    /// `Hi` of RFC 5802. It takes milliseconds of CPU time.
    ///
    /// The password is not normalized by `SASLprep`, because Apache Kafka and its
    /// clients do not do so (`ScramFormatter.normalize`).
    pub(crate) fn salted_password(self, password: &str, salt: &[u8], iterations: NonZeroU32) -> Vec<u8> {
        let algorithm = match self {
            Self::Sha256 => pbkdf2::PBKDF2_HMAC_SHA256,
            Self::Sha512 => pbkdf2::PBKDF2_HMAC_SHA512,
        };
        let mut salted = vec![0; self.hash_bytes()];
        pbkdf2::derive(algorithm, iterations, salt, password.as_bytes(), &mut salted);
        salted
    }

    /// The length of what the hash function returns.
    pub(crate) fn hash_bytes(self) -> usize {
        self.hmac_algorithm().digest_algorithm().output_len()
    }

    fn hmac_algorithm(self) -> hmac::Algorithm {
        match self {
            Self::Sha256 => hmac::HMAC_SHA256,
            Self::Sha512 => hmac::HMAC_SHA512,
        }
    }
}

impl fmt::Display for ScramMechanism {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_those_of_the_protocol() {
        let names = Mechanism::ALL.map(|mechanism| mechanism.to_string());
        assert_eq!(names, ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"]);
        for mechanism in Mechanism::ALL {
            assert_eq!(mechanism.name().parse(), Ok(mechanism));
        }
    }

    #[test]
    fn a_name_in_small_letters_is_not_known() {
        assert_eq!("plain".parse::<Mechanism>(), Err(UnknownMechanism("plain".into())));
    }

    #[test]
    fn numbers_are_those_of_kip_554() {
        let found = [-1, 0, 1, 2, 3].map(ScramMechanism::from_number);
        assert_eq!(found, [None, None, Some(ScramMechanism::Sha256), Some(ScramMechanism::Sha512), None]);
    }
}
