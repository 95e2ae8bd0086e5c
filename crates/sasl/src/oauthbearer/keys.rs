//! The public keys of the issuer of tokens: a JWK set (RFC 7517).
//!
//! Must never: accept a signature that can be made with the contents of the set. Shared secrets (HMAC) and tokens
//! without a signature (`none`) are therefore not supported.

use jsonwebtoken::jwk::{AlgorithmParameters, EllipticCurve, Jwk, KeyAlgorithm, PublicKeyUse};
use jsonwebtoken::{DecodingKey, Header};
use serde::Deserialize;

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
    algorithm: Option<KeyAlgorithm>,
    public: DecodingKey,
}

/// A JWK set whose keys are not parsed yet, so that a malformed key does not invalidate the others.
#[derive(Deserialize)]
struct Document {
    keys: Vec<serde_json::Value>,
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

    /// Returns the keys that may have signed a token with this header.
    pub(super) fn candidates(&self, header: &Header) -> impl Iterator<Item = &DecodingKey> {
        self.0
            .iter()
            .filter(|key| header.kid.is_none() || key.id == header.kid)
            .filter(|key| key.algorithm.is_none_or(|only| only == header.alg.into()))
            .map(|key| &key.public)
            .filter(|key| key.family() == header.alg.family())
    }
}

/// Reads a key; `None` if it cannot be used to check tokens.
fn key(json: serde_json::Value) -> Option<Key> {
    let Jwk { common, algorithm } = serde_json::from_value(json).ok()?;
    if common.public_key_use.is_some_and(|purpose| purpose != PublicKeyUse::Signature) {
        return None;
    }
    let public = match algorithm {
        AlgorithmParameters::RSA(key) => DecodingKey::from_rsa_components(unpadded(&key.n), unpadded(&key.e)),
        AlgorithmParameters::EllipticCurve(key) => {
            let (x, y) = (unpadded(&key.x), unpadded(&key.y));
            // The lengths of 32 and 48 bytes in Base64.
            match (key.curve, x.len(), y.len()) {
                (EllipticCurve::P256, 43, 43) | (EllipticCurve::P384, 64, 64) => {
                    DecodingKey::from_ec_components(x, y)
                }
                _ => return None,
            }
        }
        _ => return None,
    };
    Some(Key { id: common.key_id, algorithm: common.key_algorithm, public: public.ok()? })
}

/// Removes the Base64 padding that some issuers add.
fn unpadded(text: &str) -> &str {
    text.trim_end_matches('=')
}
