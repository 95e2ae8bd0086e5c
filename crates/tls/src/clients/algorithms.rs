//! The signature algorithms of client certificates: those of ring, and ECDSA with P-521, which ring lacks.

use std::sync::LazyLock;

use p521::ecdsa::signature::hazmat::PrehashVerifier;
use p521::ecdsa::{Signature, VerifyingKey};
use rustls::SignatureScheme;
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms};
use rustls::pki_types::{AlgorithmIdentifier, InvalidSignature, SignatureVerificationAlgorithm, alg_id};
use sha2::{Digest, Sha256, Sha384, Sha512};

use crate::default_provider;

/// The provider that verifies clients.
pub(super) fn provider() -> CryptoProvider {
    CryptoProvider { signature_verification_algorithms: *ALGORITHMS, ..default_provider() }
}

/// TLS 1.3 uses only the first algorithm of a scheme. In TLS 1.2 a scheme names only the hash, for any curve.
static ALGORITHMS: LazyLock<WebPkiSupportedAlgorithms> = LazyLock::new(|| {
    let ring = default_provider().signature_verification_algorithms;
    let (mut all, mut mapping) = (ring.all.to_vec(), ring.mapping.to_vec());
    for (scheme, algorithm) in [
        (SignatureScheme::ECDSA_NISTP256_SHA256, &P521::Sha256 as &dyn SignatureVerificationAlgorithm),
        (SignatureScheme::ECDSA_NISTP384_SHA384, &P521::Sha384),
        (SignatureScheme::ECDSA_NISTP521_SHA512, &P521::Sha512),
    ] {
        all.push(algorithm);
        match mapping.iter_mut().find(|(known, _)| *known == scheme) {
            Some((_, algorithms)) => *algorithms = [*algorithms, &[algorithm]].concat().leak(),
            // Last, so that clients with other curves prefer the hashes that ring supports for them.
            None => mapping.push((scheme, vec![algorithm].leak())),
        }
    }
    WebPkiSupportedAlgorithms { all: all.leak(), mapping: mapping.leak() }
});

/// ECDSA with a P-521 key and one of these hashes.
#[derive(Debug)]
enum P521 {
    Sha256,
    Sha384,
    Sha512,
}

impl SignatureVerificationAlgorithm for P521 {
    fn verify_signature(&self, key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        let hash = match self {
            Self::Sha256 => Sha256::digest(message).to_vec(),
            Self::Sha384 => Sha384::digest(message).to_vec(),
            Self::Sha512 => Sha512::digest(message).to_vec(),
        };
        VerifyingKey::from_sec1_bytes(key)
            .and_then(|key| key.verify_prehash(&hash, &Signature::from_der(signature)?))
            .map_err(|_| InvalidSignature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        alg_id::ECDSA_P521
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        match self {
            Self::Sha256 => alg_id::ECDSA_SHA256,
            Self::Sha384 => alg_id::ECDSA_SHA384,
            Self::Sha512 => alg_id::ECDSA_SHA512,
        }
    }
}

#[cfg(test)]
mod tests {
    use p521::ecdsa::SigningKey;
    use p521::ecdsa::signature::hazmat::PrehashSigner;

    use super::*;

    #[test]
    fn a_p521_signature_holds_only_for_its_key_and_message() {
        let [own, other] = [1, 2].map(|byte| SigningKey::from_slice(&[byte; 65]).unwrap());
        let public = |key: &SigningKey| key.verifying_key().to_sec1_point(false).as_bytes().to_vec();
        for (algorithm, hash) in [
            (P521::Sha256, Sha256::digest(b"text").to_vec()),
            (P521::Sha384, Sha384::digest(b"text").to_vec()),
            (P521::Sha512, Sha512::digest(b"text").to_vec()),
        ] {
            let signature: Signature = own.sign_prehash(&hash).unwrap();
            let holds = |key: &[u8], message: &[u8]| {
                algorithm.verify_signature(key, message, signature.to_der().as_bytes()).is_ok()
            };
            assert!(holds(&public(&own), b"text"));
            assert!(
                !holds(&public(&own), b"test") && !holds(&public(&other), b"text") && !holds(&[], b"text")
            );
        }
    }
}
