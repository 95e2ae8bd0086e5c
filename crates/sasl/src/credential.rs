//! The stored form of a password (RFC 5802, section 3).
//!
//! A stolen credential is not enough to authenticate, but an attacker can try out passwords with it, and can
//! impersonate the broker.
//!
//! Must never: contain a password, or show keys or salts in logs.

use std::fmt;
use std::num::NonZeroU32;

use ring::hmac;
use serde::{Deserialize, Serialize};
use subtle::ConstantTimeEq;

use crate::{MAX_ITERATIONS, MIN_ITERATIONS, ScramMechanism};

/// The longest salt, in bytes.
pub const MAX_SALT_BYTES: usize = 1024;

/// Distinguishes the passwords of one user and mechanism. It is derived from the stored key, so clients must
/// not learn it.
pub type PasswordId = u32;

/// Why a credential cannot be made.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CredentialError {
    /// There are too few iterations; this is their number.
    #[error("Too few iterations: {0}. Use at least {min}.", min = MIN_ITERATIONS)]
    TooFewIterations(u32),
    /// There are too many iterations; this is their number.
    #[error("Too many iterations: {0}. Use at most {max}.", max = MAX_ITERATIONS)]
    TooManyIterations(u32),
    /// The salt is empty or too long; this is its length in bytes.
    #[error("The salt has {0} bytes. Use 1 to {max}.", max = MAX_SALT_BYTES)]
    SaltLength(usize),
    /// The password is empty.
    #[error("The password is empty. Choose another one.")]
    NoPassword,
}

/// The stored form of a user's password, for one SCRAM mechanism.
///
/// The previous password may stay valid for a while. Both are hashed with the same salt, because a client gets the
/// salt before it shows which password it knows.
///
/// In JSON, bytes are base64 text.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScramCredential {
    mechanism: ScramMechanism,
    iterations: NonZeroU32,
    #[serde(with = "base64_text")]
    salt: Vec<u8>,
    #[serde(flatten)]
    keys: Keys,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    previous: Option<Previous>,
}

/// The keys derived from a salted password.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Keys {
    #[serde(with = "base64_text")]
    stored_key: Vec<u8>,
    #[serde(with = "base64_text")]
    server_key: Vec<u8>,
}

/// The previous password.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Previous {
    #[serde(flatten)]
    keys: Keys,
    /// When it ceases to be valid, in milliseconds since 1970.
    until_ms: i64,
}

impl ScramCredential {
    /// Creates the credential for a password. This takes milliseconds of CPU time.
    ///
    /// The salt should be the bytes of a `random_text`.
    pub fn from_password(
        mechanism: ScramMechanism,
        password: &str,
        salt: Vec<u8>,
        iterations: u32,
    ) -> Result<Self, CredentialError> {
        if password.is_empty() {
            return Err(CredentialError::NoPassword);
        }
        let iterations = check(&salt, iterations)?;
        let salted_password = mechanism.salted_password(password, &salt, iterations);
        let keys = Keys::new(mechanism, &salted_password);
        Ok(Self { mechanism, iterations, salt, keys, previous: None })
    }

    /// Creates the credential for a password that a client has salted, as in the request `AlterUserScramCredentials`
    /// (KIP-554).
    ///
    /// Like Apache Kafka, this accepts salted passwords of any length. A credential made from one of the
    /// wrong length never authenticates.
    pub fn from_salted_password(
        mechanism: ScramMechanism,
        salted_password: &[u8],
        salt: Vec<u8>,
        iterations: u32,
    ) -> Result<Self, CredentialError> {
        if salted_password.is_empty() {
            return Err(CredentialError::NoPassword);
        }
        let iterations = check(&salt, iterations)?;
        let keys = Keys::new(mechanism, salted_password);
        Ok(Self { mechanism, iterations, salt, keys, previous: None })
    }

    /// Creates the credential for a new password. The present password stays valid until `until_ms`. Times
    /// are in milliseconds since 1970. This takes milliseconds of CPU time.
    ///
    /// If `password` is the present one, the previous password is kept if it is still valid at `now_ms`, but not
    /// prolonged. A repeated request therefore neither ends nor prolongs the validity of a password.
    pub fn replaced(&self, password: &str, now_ms: i64, until_ms: i64) -> Result<Self, CredentialError> {
        if password.is_empty() {
            return Err(CredentialError::NoPassword);
        }
        let salted_password = self.mechanism.salted_password(password, &self.salt, self.iterations);
        let keys = Keys::new(self.mechanism, &salted_password);
        let is_the_same = keys == self.keys;
        let previous = if is_the_same {
            self.old(now_ms).map(|old| Previous { until_ms: old.until_ms.min(until_ms), ..old.clone() })
        } else {
            Some(Previous { keys: self.keys.clone(), until_ms })
        };
        Ok(Self { keys, previous, ..self.clone() })
    }

    /// Returns the credential of the previous password alone, valid or not; `None` if there is no previous one.
    pub fn before(&self) -> Option<Self> {
        let keys = self.previous.as_ref()?.keys.clone();
        Some(Self { keys, previous: None, ..self.clone() })
    }

    /// Creates a credential that never authenticates.
    ///
    /// Its stored key is zero, and no client key with this hash is known.
    pub(crate) fn without_password(mechanism: ScramMechanism, salt: Vec<u8>, iterations: NonZeroU32) -> Self {
        let key = vec![0; mechanism.hash_bytes()];
        let keys = Keys { stored_key: key.clone(), server_key: key };
        Self { mechanism, iterations, salt, keys, previous: None }
    }

    /// The mechanism that the credential is for.
    pub const fn mechanism(&self) -> ScramMechanism {
        self.mechanism
    }

    /// How often the password was hashed.
    pub const fn iterations(&self) -> u32 {
        self.iterations.get()
    }

    /// The salt. Every client that begins to log in gets it.
    pub fn salt(&self) -> &[u8] {
        &self.salt
    }

    /// Whether the credential contains a previous password, valid or not.
    pub const fn has_previous(&self) -> bool {
        self.previous.is_some()
    }

    /// Returns when the previous password ceases to be valid; `None` if it is not valid at `now_ms`. Times are in
    /// milliseconds since 1970.
    pub fn previous_until_ms(&self, now_ms: i64) -> Option<i64> {
        self.old(now_ms).map(|old| old.until_ms)
    }

    /// Whether this credential may replace `known`.
    ///
    /// It may not if it keeps a previous password other than the one that it replaces. In that case the password was
    /// changed in the meantime, perhaps because it had leaked.
    pub fn may_replace(&self, known: Option<&Self>) -> bool {
        let Some(kept) = &self.previous else { return true };
        known.is_some_and(|known| {
            let is_the_same = known.keys == self.keys;
            let replaced =
                if is_the_same { known.previous.as_ref().map(|old| &old.keys) } else { Some(&known.keys) };
            replaced == Some(&kept.keys)
        })
    }

    /// Whether a password is valid at `now_ms`, in milliseconds since 1970. This takes milliseconds of CPU
    /// time, whatever the result.
    pub fn verifies(&self, password: &str, now_ms: i64) -> bool {
        self.identify(password, now_ms).is_some()
    }

    /// The id of the present password.
    pub fn password_id(&self) -> PasswordId {
        self.keys.id()
    }

    /// Whether the password with this id is the present one, or a previous one that is still valid.
    pub fn accepts(&self, id: PasswordId, now_ms: i64) -> bool {
        self.both_keys(now_ms).iter().any(|keys| keys.id() == id)
    }

    /// Like [`Self::verifies`], and returns the id of a valid password.
    pub(crate) fn identify(&self, password: &str, now_ms: i64) -> Option<PasswordId> {
        let salted_password = self.mechanism.salted_password(password, &self.salt, self.iterations);
        let stored_key = stored_key(self.mechanism, &salted_password);
        let checked = self.both_keys(now_ms).map(|keys| (keys, stored_key.ct_eq(&keys.stored_key)));
        checked.into_iter().find(|(_, is_equal)| bool::from(*is_equal)).map(|(keys, _)| keys.id())
    }

    /// Returns the `ServerSignature` of RFC 5802, which proves that the broker knows the credential. `None` if the
    /// `ClientProof` does not prove that the client knows a password that is valid at `now_ms`.
    pub(crate) fn server_signature(
        &self,
        auth_message: &str,
        proof: &[u8],
        now_ms: i64,
    ) -> Option<(hmac::Tag, PasswordId)> {
        let checked = self
            .both_keys(now_ms)
            .map(|keys| (keys, keys.verify_proof(self.mechanism, auth_message.as_bytes(), proof)));
        let (keys, _) = checked.into_iter().find(|(_, is_proven)| *is_proven)?;
        Some((self.mechanism.hmac(&keys.server_key, auth_message.as_bytes()), keys.id()))
    }

    /// Returns the keys of the valid passwords. If there is only one, it is returned twice, so that the
    /// duration of authentication does not reveal whether a password has been changed.
    fn both_keys(&self, now_ms: i64) -> [&Keys; 2] {
        [&self.keys, self.old(now_ms).map_or(&self.keys, |old| &old.keys)]
    }

    /// Returns the previous password, if it is valid.
    fn old(&self, now_ms: i64) -> Option<&Previous> {
        self.previous.as_ref().filter(|old| now_ms < old.until_ms)
    }
}

impl Keys {
    fn new(mechanism: ScramMechanism, salted_password: &[u8]) -> Self {
        let stored_key = stored_key(mechanism, salted_password);
        let server_key = mechanism.hmac(salted_password, b"Server Key").as_ref().to_vec();
        Self { stored_key, server_key }
    }

    fn id(&self) -> PasswordId {
        let hash = ScramMechanism::Sha256.hash(&self.stored_key);
        hash.as_ref().first_chunk().copied().map_or(0, PasswordId::from_be_bytes)
    }

    /// Whether the `ClientProof` of RFC 5802 was made with the password of these keys.
    fn verify_proof(&self, mechanism: ScramMechanism, auth_message: &[u8], proof: &[u8]) -> bool {
        let signature = mechanism.hmac(&self.stored_key, auth_message);
        let signature = signature.as_ref();
        if proof.len() != signature.len() {
            return false;
        }
        let client_key: Vec<u8> = proof.iter().zip(signature).map(|(a, b)| a ^ b).collect();
        mechanism.hash(&client_key).as_ref().ct_eq(&self.stored_key).into()
    }
}

impl fmt::Debug for ScramCredential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ScramCredential")
            .field("mechanism", &self.mechanism)
            .field("iterations", &self.iterations)
            .finish_non_exhaustive()
    }
}

/// `StoredKey` of RFC 5802.
fn stored_key(mechanism: ScramMechanism, salted_password: &[u8]) -> Vec<u8> {
    let client_key = mechanism.hmac(salted_password, b"Client Key");
    mechanism.hash(client_key.as_ref()).as_ref().to_vec()
}

/// Returns the iterations if they and the salt are within the limits.
pub(crate) fn check(salt: &[u8], iterations: u32) -> Result<NonZeroU32, CredentialError> {
    if salt.is_empty() || salt.len() > MAX_SALT_BYTES {
        return Err(CredentialError::SaltLength(salt.len()));
    }
    check_iterations(iterations)
}

/// Returns the iterations if they are within the limits.
pub(crate) fn check_iterations(iterations: u32) -> Result<NonZeroU32, CredentialError> {
    if iterations > MAX_ITERATIONS {
        return Err(CredentialError::TooManyIterations(iterations));
    }
    let enough = NonZeroU32::new(iterations).filter(|iterations| iterations.get() >= MIN_ITERATIONS);
    enough.ok_or(CredentialError::TooFewIterations(iterations))
}

/// Bytes as text in base64.
mod base64_text {
    use base64::Engine;
    use base64::engine::general_purpose::STANDARD;
    use serde::{Deserialize, Deserializer, Serializer, de::Error};

    pub(super) fn serialize<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&STANDARD.encode(bytes))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
        let text = String::deserialize(deserializer)?;
        STANDARD.decode(text).map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SALT: &[u8] = b"1omfro7zwmumr3umxudzyj6scf";

    fn credential(mechanism: ScramMechanism, password: &str) -> ScramCredential {
        ScramCredential::from_password(mechanism, password, SALT.to_vec(), MIN_ITERATIONS).unwrap()
    }

    #[test]
    fn only_the_password_is_verified() {
        for mechanism in ScramMechanism::ALL {
            let credential = credential(mechanism, "pencil");
            assert!(credential.verifies("pencil", 0));
            assert!(!credential.verifies("Pencil", 0));
            assert!(!credential.verifies("", 0));
        }
    }

    /// Which of these passwords count.
    fn counting<'p>(credential: &ScramCredential, now_ms: i64, passwords: &[&'p str]) -> Vec<&'p str> {
        passwords.iter().copied().filter(|password| credential.verifies(password, now_ms)).collect()
    }

    #[test]
    fn the_password_before_counts_until_its_time_and_the_one_before_that_does_not() {
        let all = ["first", "second", "third"];
        for mechanism in ScramMechanism::ALL {
            let first = credential(mechanism, "first");
            let second = first.replaced("second", 0, 100).unwrap();
            assert_eq!(counting(&second, 99, &all), ["first", "second"]);
            assert_eq!(counting(&second, 100, &all), ["second"]);
            assert_eq!((second.previous_until_ms(99), second.previous_until_ms(100)), (Some(100), None));
            assert!(!first.has_previous() && second.has_previous());

            let third = second.replaced("third", 50, 200).unwrap();
            assert_eq!(counting(&third, 60, &all), ["second", "third"]);
            assert_eq!(third.salt(), SALT, "a client is told the same");
        }
    }

    #[test]
    fn the_same_password_again_ends_none_and_brings_none_back() {
        let second = credential(ScramMechanism::Sha256, "first").replaced("second", 0, 100).unwrap();
        let again = second.replaced("second", 50, 150).unwrap();
        assert_eq!(counting(&again, 99, &["first", "second"]), ["first", "second"]);
        assert_eq!(counting(&again, 100, &["first", "second"]), ["second"], "none is prolonged");
        let too_late = second.replaced("second", 100, 200).unwrap();
        assert_eq!(counting(&too_late, 100, &["first", "second"]), ["second"]);
        assert!(!too_late.has_previous());
    }

    #[test]
    fn a_password_is_kept_only_by_what_replaces_it() {
        let first = credential(ScramMechanism::Sha256, "first");
        let second = first.replaced("second", 0, 100).unwrap();
        assert!(second.may_replace(Some(&first)));
        assert!(second.may_replace(Some(&second)), "it may come twice");
        assert!(second.replaced("second", 0, 200).unwrap().may_replace(Some(&second)));

        let changed_meanwhile = credential(ScramMechanism::Sha256, "another");
        let ended_meanwhile = credential(ScramMechanism::Sha256, "second");
        for known in [None, Some(&changed_meanwhile), Some(&ended_meanwhile)] {
            assert!(!second.may_replace(known));
            assert!(first.may_replace(known), "it keeps none");
        }
    }

    #[test]
    fn a_password_is_taken_byte_for_byte() {
        let (composed, decomposed) = ("\u{e9}", "e\u{301}");
        assert!(!credential(ScramMechanism::Sha256, composed).verifies(decomposed, 0));
    }

    #[test]
    fn a_client_may_salt_the_password_itself() {
        for mechanism in ScramMechanism::ALL {
            let iterations = NonZeroU32::new(MIN_ITERATIONS).unwrap();
            let salted = mechanism.salted_password("pencil", SALT, iterations);
            let made =
                ScramCredential::from_salted_password(mechanism, &salted, SALT.to_vec(), MIN_ITERATIONS);
            assert_eq!(made, Ok(credential(mechanism, "pencil")));
        }
    }

    #[test]
    fn iterations_and_salts_have_limits() {
        let make = |salt: usize, iterations| {
            let salt = vec![1; salt];
            ScramCredential::from_salted_password(ScramMechanism::Sha256, b"salted", salt, iterations)
                .map(|credential| credential.iterations())
        };
        assert_eq!(make(1, 4096), Ok(4096));
        assert_eq!(make(1, 16384), Ok(16384));
        assert_eq!(make(1, 0), Err(CredentialError::TooFewIterations(0)));
        assert_eq!(make(1, 4095), Err(CredentialError::TooFewIterations(4095)));
        assert_eq!(make(1, 16385), Err(CredentialError::TooManyIterations(16385)));
        assert_eq!(make(0, 4096), Err(CredentialError::SaltLength(0)));
        assert_eq!(make(MAX_SALT_BYTES + 1, 4096), Err(CredentialError::SaltLength(MAX_SALT_BYTES + 1)));
    }

    #[test]
    fn an_empty_password_is_refused() {
        let mechanism = ScramMechanism::Sha256;
        let from_password = ScramCredential::from_password(mechanism, "", SALT.to_vec(), MIN_ITERATIONS);
        assert_eq!(from_password, Err(CredentialError::NoPassword));
        let from_salted =
            ScramCredential::from_salted_password(mechanism, b"", SALT.to_vec(), MIN_ITERATIONS);
        assert_eq!(from_salted, Err(CredentialError::NoPassword));
        let replaced = credential(mechanism, "pencil").replaced("", 0, 100);
        assert_eq!(replaced, Err(CredentialError::NoPassword));
    }

    #[test]
    fn json_has_bytes_in_base64_and_comes_back_the_same() {
        let credential = credential(ScramMechanism::Sha512, "pencil");
        let json = serde_json::to_value(&credential).unwrap();
        assert_eq!(json["mechanism"], "SCRAM-SHA-512");
        assert_eq!(json["salt"], "MW9tZnJvN3p3bXVtcjN1bXh1ZHp5ajZzY2Y=");
        assert!(json["stored_key"].is_string() && json.get("previous").is_none(), "{json}");
        assert_eq!(serde_json::from_value::<ScramCredential>(json).unwrap(), credential);

        let replaced = credential.replaced("pen", 0, 100).unwrap();
        let json = serde_json::to_value(&replaced).unwrap();
        assert_eq!(json["previous"]["until_ms"], 100);
        assert_eq!(serde_json::from_value::<ScramCredential>(json).unwrap(), replaced);
    }

    #[test]
    fn logs_show_neither_keys_nor_salts() {
        let shown = format!("{:?}", credential(ScramMechanism::Sha256, "pencil"));
        assert_eq!(shown, "ScramCredential { mechanism: Sha256, iterations: 4096, .. }");
    }
}
