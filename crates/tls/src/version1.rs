//! X.509 version 1 certificates, which `openssl x509 -req` creates before OpenSSL 3.2.
//!
//! webpki parses only version 3. A version 1 certificate means the same as one of version 3 without
//! extensions, so webpki gets a copy with the version field added, and validates the chain as usual. The
//! issuer's signature is verified over the original bytes.
//!
//! Must never: change anything but the version, or convert an intermediate, which could not be marked as a CA.

use rustls::pki_types::{
    AlgorithmIdentifier, CertificateDer, InvalidSignature, SignatureVerificationAlgorithm,
};
use x509_cert::der::asn1::AnyRef;
use x509_cert::der::{Decode, Encode, Tag, Tagged};

/// `[0] EXPLICIT INTEGER 2` (RFC 5280, section 4.1).
const VERSION_3: &[u8] = &[0xa0, 3, 2, 1, 2];
/// Serial number, signature algorithm, issuer, validity, subject and public key.
const FIELDS: usize = 6;

/// A version 1 certificate.
#[derive(Debug)]
pub(crate) struct Version1 {
    /// The `TBSCertificate` that the issuer signed.
    signed: Vec<u8>,
    /// The `TBSCertificate` of the copy.
    converted: Vec<u8>,
    copy: CertificateDer<'static>,
}

impl Version1 {
    /// Returns `None` for anything but a version 1 certificate.
    pub fn parse(certificate: &CertificateDer<'_>) -> Option<Self> {
        let [tbs, algorithm, signature] = fields(certificate)?;
        let signed = tbs.to_der().ok()?;
        let [first, ..] = fields::<FIELDS>(&signed)?;
        if first.tag() != Tag::Integer {
            return None;
        }
        let converted = sequence(&[VERSION_3, tbs.value()])?;
        let copy = sequence(&[&converted, &algorithm.to_der().ok()?, &signature.to_der().ok()?])?.into();
        Some(Self { signed, converted, copy })
    }

    /// Calls `validate` with the copy, and with algorithms that verify its signature over the original bytes.
    pub fn verify<T>(
        &self,
        algorithms: &[&dyn SignatureVerificationAlgorithm],
        validate: impl FnOnce(&CertificateDer<'_>, &[&dyn SignatureVerificationAlgorithm]) -> T,
    ) -> T {
        let adapters: Vec<_> =
            algorithms.iter().map(|&algorithm| OverOriginal { algorithm, of: self }).collect();
        let algorithms: Vec<&dyn SignatureVerificationAlgorithm> =
            adapters.iter().map(|it| it as _).collect();
        validate(&self.copy, &algorithms)
    }
}

/// Returns a certificate of any version in a form from which rustls can read the public key.
pub(crate) fn parsable<'a>(certificate: &CertificateDer<'a>) -> CertificateDer<'a> {
    Version1::parse(certificate).map_or_else(|| certificate.clone(), |old| old.copy)
}

/// Splits a DER sequence of exactly `N` fields.
pub(crate) fn fields<const N: usize>(der: &[u8]) -> Option<[AnyRef<'_>; N]> {
    Vec::<AnyRef<'_>>::from_der(der).ok()?.try_into().ok()
}

/// Joins encoded fields into a DER sequence.
pub(crate) fn sequence(parts: &[&[u8]]) -> Option<Vec<u8>> {
    AnyRef::new(Tag::Sequence, &parts.concat()).ok()?.to_der().ok()
}

/// An algorithm that verifies the signature of the copy over the original bytes.
#[derive(Debug)]
struct OverOriginal<'a> {
    algorithm: &'a dyn SignatureVerificationAlgorithm,
    of: &'a Version1,
}

impl SignatureVerificationAlgorithm for OverOriginal<'_> {
    fn verify_signature(&self, key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        let message = if message == self.of.converted { &self.of.signed } else { message };
        self.algorithm.verify_signature(key, message, signature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.algorithm.public_key_alg_id()
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.algorithm.signature_alg_id()
    }
}
