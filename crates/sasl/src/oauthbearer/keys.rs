//! The public keys of the issuer of tokens: a JWK set (RFC 7517).
//!
//! Must never: accept a signature that can be made with the contents of the set. Shared secrets (HMAC) and tokens
//! without a signature (`none`) are therefore not supported.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::signature::{self, EcdsaVerificationAlgorithm, RsaPublicKeyComponents, UnparsedPublicKey};
use serde::Deserialize;

use crate::SaslError;

/// The most keys in a set. A token that does not name its key is checked with each of them.
const MAX_KEYS: usize = 100;

/// Why a key set cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum KeySetError {
    /// The text is not a JWK set.
    #[error("it is not a JWK set: {0}")]
    Malformed(#[from] serde_json::Error),
    /// The set contains no usable key.
    #[error("it holds no RSA key and no key of the curves P-256 and P-384 for signatures")]
    Empty,
    /// The set has too many keys.
    #[error("it holds {0} keys, and {MAX_KEYS} at most are accepted")]
    TooMany(usize),
}

/// Public keys that sign tokens.
#[derive(Debug)]
pub struct KeySet(Vec<Key>);

#[derive(Debug)]
struct Key {
    id: Option<String>,
    /// The only algorithm that the key may be used with, if the set names one.
    algorithm: Option<String>,
    public: Public,
}

enum Public {
    Rsa(RsaPublicKeyComponents<Vec<u8>>),
    Curve {
        /// The name of the only algorithm for this curve.
        algorithm: &'static str,
        verification: &'static EcdsaVerificationAlgorithm,
        point: Vec<u8>,
    },
}

impl std::fmt::Debug for Public {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Rsa(_) => "RSA",
            Self::Curve { algorithm, .. } => algorithm,
        })
    }
}

#[derive(Deserialize)]
struct Document {
    keys: Vec<serde_json::Value>,
}

#[derive(Deserialize)]
struct Jwk {
    kty: String,
    kid: Option<String>,
    #[serde(rename = "use")]
    purpose: Option<String>,
    alg: Option<String>,
    crv: Option<String>,
    n: Option<String>,
    e: Option<String>,
    x: Option<String>,
    y: Option<String>,
}

impl KeySet {
    /// Reads a JWK set. Keys of other types and for other purposes are skipped.
    ///
    /// # Errors
    /// The text is not a JWK set, or contains no usable key.
    pub fn parse(json: &[u8]) -> Result<Self, KeySetError> {
        let Document { keys } = serde_json::from_slice(json)?;
        if keys.len() > MAX_KEYS {
            return Err(KeySetError::TooMany(keys.len()));
        }
        let keys: Vec<Key> = keys.into_iter().filter_map(key).collect();
        if keys.is_empty() { Err(KeySetError::Empty) } else { Ok(Self(keys)) }
    }

    /// Checks a signature. `id` is the key that the token names.
    ///
    /// # Errors
    /// None of these keys has made the signature.
    pub(super) fn verify(
        &self,
        algorithm: &str,
        id: Option<&str>,
        signed: &[u8],
        signature: &[u8],
    ) -> Result<(), SaslError> {
        let is_meant = |key: &&Key| {
            let has_id = id.is_none() || key.id.as_deref() == id;
            has_id && key.algorithm.as_ref().is_none_or(|only| only == algorithm)
        };
        let verifies = |key: &Key| key.public.verifies(algorithm, signed, signature);
        if self.0.iter().filter(is_meant).any(verifies) { Ok(()) } else { Err(SaslError::UnknownKey) }
    }
}

impl Public {
    fn verifies(&self, algorithm: &str, signed: &[u8], signature: &[u8]) -> bool {
        match self {
            Self::Rsa(key) => {
                let parameters = match algorithm {
                    "RS256" => &signature::RSA_PKCS1_2048_8192_SHA256,
                    "RS384" => &signature::RSA_PKCS1_2048_8192_SHA384,
                    "RS512" => &signature::RSA_PKCS1_2048_8192_SHA512,
                    "PS256" => &signature::RSA_PSS_2048_8192_SHA256,
                    "PS384" => &signature::RSA_PSS_2048_8192_SHA384,
                    "PS512" => &signature::RSA_PSS_2048_8192_SHA512,
                    _ => return false,
                };
                key.verify(parameters, signed, signature).is_ok()
            }
            Self::Curve { algorithm: own, verification, point } => {
                algorithm == *own
                    && UnparsedPublicKey::new(*verification, point).verify(signed, signature).is_ok()
            }
        }
    }
}

/// Reads a key; `None` if it cannot be used to check tokens.
fn key(written: serde_json::Value) -> Option<Key> {
    let written: Jwk = serde_json::from_value(written).ok()?;
    if written.purpose.is_some_and(|purpose| purpose != "sig") {
        return None;
    }
    let bytes = |text: Option<String>| URL_SAFE_NO_PAD.decode(text?.trim_end_matches('=')).ok();
    let public = match (&*written.kty, written.crv.as_deref()) {
        ("RSA", _) => {
            let mut n = bytes(written.n)?;
            // Some issuers add a leading zero byte, which ring rejects.
            n.drain(..n.iter().take_while(|byte| **byte == 0).count());
            Public::Rsa(RsaPublicKeyComponents { n, e: bytes(written.e)? })
        }
        ("EC", Some(curve)) => {
            let (algorithm, verification, size): (_, &'static EcdsaVerificationAlgorithm, _) = match curve {
                "P-256" => ("ES256", &signature::ECDSA_P256_SHA256_FIXED, 32),
                "P-384" => ("ES384", &signature::ECDSA_P384_SHA384_FIXED, 48),
                _ => return None,
            };
            let (x, y) = (bytes(written.x)?, bytes(written.y)?);
            if x.len() != size || y.len() != size {
                return None;
            }
            // The uncompressed form of a point in SEC 1.
            Public::Curve { algorithm, verification, point: [&[4], &*x, &*y].concat() }
        }
        _ => return None,
    };
    Some(Key { id: written.kid, algorithm: written.alg, public })
}
