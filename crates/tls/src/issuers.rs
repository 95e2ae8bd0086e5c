//! Decides whether a certificate may issue others. webpki ignores the key usage of all certificates, and the basic
//! constraints of trusted ones.
//!
//! Only these two extensions are decoded, because a complete parser rejects some CAs that are in use.

use rustls::pki_types::CertificateDer;
use x509_cert::der::asn1::AnyRef;
use x509_cert::der::{Decode, Tagged};

use crate::version1::{Version1, fields};

/// The object identifiers 2.5.29.15 and 2.5.29.19 (RFC 5280, section 4.2.1).
const KEY_USAGE: &[u8] = &[0x55, 0x1d, 15];
const BASIC_CONSTRAINTS: &[u8] = &[0x55, 0x1d, 19];
/// The bit `keyCertSign` in the first byte of the key usage.
const KEY_CERT_SIGN: u8 = 0x04;

/// Whether Java or OpenSSL accepts the certificate as an issuer. One of version 1 cannot be marked as a CA.
pub(crate) fn may_issue(certificate: &CertificateDer<'_>) -> bool {
    is_marked_as_ca(certificate) || Version1::parse(certificate).is_some()
}

/// Whether the certificate has `CA:TRUE` or `keyCertSign`, and no extension that contradicts it.
pub(crate) fn is_marked_as_ca(certificate: &[u8]) -> bool {
    // A bit string begins with the number of its unused bits.
    let signs_certificates = extension(certificate, KEY_USAGE)
        .map(|usage| usage.value().get(1).is_some_and(|bits| bits & KEY_CERT_SIGN != 0));
    // The sequence begins with the tag, the length and the value of a boolean, or omits it if it is false.
    let is_ca = extension(certificate, BASIC_CONSTRAINTS)
        .map(|constraints| matches!(constraints.value(), [1, 1, 1..=255, ..]));
    matches!((is_ca, signs_certificates), (Some(true), None | Some(true)) | (None, Some(true)))
}

/// Returns the value of an extension.
fn extension<'a>(certificate: &'a [u8], id: &[u8]) -> Option<AnyRef<'a>> {
    let [tbs, _, _] = fields(certificate)?;
    let last = tbs.decode_as::<Vec<AnyRef<'a>>>().ok()?.pop().filter(|it| it.tag().is_context_specific())?;
    let extensions = Vec::<Vec<AnyRef<'a>>>::from_der(last.value()).ok()?;
    extensions.iter().find_map(|extension| match extension.as_slice() {
        [name, .., content] if name.value() == id => AnyRef::from_der(content.value()).ok(),
        _ => None,
    })
}
