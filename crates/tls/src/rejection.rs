//! Explains why a peer's certificate was rejected.

use rustls::{CertificateError, Error};

const ALGORITHM: &str = "the certificate uses an unsupported algorithm, such as SHA-1 or DSA; sign it \
                         again with openssl x509 -sha256, using RSA, P-256, P-384 or Ed25519 keys";

/// Returns the cause of a failed handshake, with its remedy where there is one.
pub fn explain(error: &Error) -> String {
    match error {
        Error::NoCertificatesPresented => "no certificate was presented".into(),
        Error::InvalidCertificate(CertificateError::NotValidForNameContext { expected, .. }) => {
            format!("the certificate is not valid for {}", expected.to_str())
        }
        Error::InvalidCertificate(cause) => {
            of_certificate(cause).map_or_else(|| error.to_string(), Into::into)
        }
        _ => error.to_string(),
    }
}

fn of_certificate(error: &CertificateError) -> Option<&'static str> {
    Some(match error {
        // A bad signature comes from a CA that has the same name as a trusted one.
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "the certificate is signed by an untrusted CA"
        }
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => {
            "the certificate has expired; renew it"
        }
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
            "the certificate is not valid yet; check the clocks"
        }
        CertificateError::UnsupportedSignatureAlgorithmContext { .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => ALGORITHM,
        CertificateError::Other(other) => match other.0.downcast_ref()? {
            webpki::Error::UnsupportedSignatureAlgorithmContext(_)
            | webpki::Error::UnsupportedSignatureAlgorithmForPublicKeyContext(_) => ALGORITHM,
            webpki::Error::CaUsedAsEndEntity => {
                "the certificate is marked as a CA, as by openssl req -x509; have a trusted CA issue one, or add it \
                 to the file of trusted certificates, such as client_ca_file"
            }
            webpki::Error::EndEntityUsedAsCa => {
                "an issuer of the certificate is not a CA; issue that one again with basicConstraints=CA:TRUE and \
                 keyUsage=keyCertSign, or have a trusted CA sign the certificate"
            }
            webpki::Error::UnsupportedCertVersion => {
                "the chain has an issuer of X.509 version 1; issue that certificate again with basicConstraints=CA:TRUE"
            }
            _ => return None,
        },
        _ => return None,
    })
}
