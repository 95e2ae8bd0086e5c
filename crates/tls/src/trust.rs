//! Validates the chains of clients, servers and other nodes against a file of trusted certificates, or the system's store.
//!
//! A certificate that is itself in the file is *pinned*.
//!
//! Must never: accept a certificate that is not pinned if one of its issuers may not issue certificates.

use std::path::Path;
use std::sync::Arc;

use rustls::pki_types::{CertificateDer, SignatureVerificationAlgorithm, TrustAnchor, UnixTime};
use rustls::{CertificateError, Error, ExtendedKeyPurpose, OtherError, RootCertStore};
use webpki::{EndEntityCert, KeyUsage, VerifiedPath};

use crate::issuers::may_issue;
use crate::validity::check_dates;
use crate::version1::Version1;
use crate::{TlsError, pem};

/// Selects the certificates that are acceptable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rules {
    /// Only certificates that rustls accepts. A pinned one must be self-signed, and not marked as a CA.
    Strict,
    /// Also those of version 1 and all pinned ones, as in Kafka.
    Kafka,
}

/// The certificates of a file.
#[derive(Debug)]
pub(crate) struct Trusted {
    pub rules: Rules,
    /// An anchor for each certificate.
    pub roots: Arc<RootCertStore>,
    /// The anchors that may issue certificates.
    issuers: Vec<TrustAnchor<'static>>,
    certificates: Vec<CertificateDer<'static>>,
}

impl Trusted {
    pub fn new(certificates: Vec<CertificateDer<'static>>, rules: Rules) -> Result<Self, Error> {
        let mut roots = RootCertStore::empty();
        certificates.iter().try_for_each(|certificate| roots.add(certificate.clone()))?;
        let issuers = certificates.iter().zip(&roots.roots).filter(|(certificate, _)| may_issue(certificate));
        let issuers = issuers.map(|(_, anchor)| anchor.clone()).collect();
        Ok(Self { rules, roots: Arc::new(roots), issuers, certificates })
    }

    pub fn read(path: &Path, rules: Rules) -> Result<Self, TlsError> {
        Self::new(pem::certificates(path)?, rules)
            .map_err(|error| TlsError::Ca { path: path.display().to_string(), cause: error.to_string() })
    }

    /// Validates a chain. The caller checks the host name.
    pub fn verify(
        &self,
        own: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        usage: KeyUsage,
        algorithms: &[&dyn SignatureVerificationAlgorithm],
        now: UnixTime,
    ) -> Result<(), CertificateError> {
        if self.rules == Rules::Kafka {
            if self.certificates.contains(own) {
                return check_dates(own, now);
            }
            if let Some(old) = Version1::parse(own) {
                return old.verify(algorithms, |copy, algorithms| {
                    self.find_path(copy, intermediates, usage, algorithms, now)
                });
            }
        }
        self.find_path(own, intermediates, usage, algorithms, now)
    }

    fn find_path(
        &self,
        own: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        usage: KeyUsage,
        algorithms: &[&dyn SignatureVerificationAlgorithm],
        now: UnixTime,
    ) -> Result<(), CertificateError> {
        let check_issuers = |path: &VerifiedPath<'_>| -> Result<(), webpki::Error> {
            let has_issuers = self.issuers.contains(path.anchor())
                && path.intermediate_certificates().all(|issuer| may_issue(&issuer.der()));
            if has_issuers || self.certificates.contains(own) {
                Ok(())
            } else {
                Err(webpki::Error::EndEntityUsedAsCa)
            }
        };
        let (parsed, anchors) = (EndEntityCert::try_from(own).map_err(rejection)?, &self.roots.roots);
        parsed
            .verify_for_usage(algorithms, anchors, intermediates, now, usage, None, Some(&check_issuers))
            .map(drop)
            .map_err(rejection)
    }
}

/// Converts an error as rustls does, which keeps that function private. The variant selects the alert for the peer.
fn rejection(error: webpki::Error) -> CertificateError {
    let purpose = |oid: Vec<usize>| match oid.as_slice() {
        KeyUsage::CLIENT_AUTH_REPR => ExtendedKeyPurpose::ClientAuth,
        KeyUsage::SERVER_AUTH_REPR => ExtendedKeyPurpose::ServerAuth,
        _ => ExtendedKeyPurpose::Other(oid),
    };
    match error {
        webpki::Error::BadDer | webpki::Error::BadDerTime | webpki::Error::TrailingData(_) => {
            CertificateError::BadEncoding
        }
        webpki::Error::UnknownIssuer => CertificateError::UnknownIssuer,
        webpki::Error::InvalidSignatureForPublicKey => CertificateError::BadSignature,
        webpki::Error::InvalidCertValidity => CertificateError::Expired,
        webpki::Error::CertExpired { time, not_after } => {
            CertificateError::ExpiredContext { time, not_after }
        }
        webpki::Error::CertNotValidYet { time, not_before } => {
            CertificateError::NotValidYetContext { time, not_before }
        }
        webpki::Error::RequiredEkuNotFoundContext(usages) => CertificateError::InvalidPurposeContext {
            required: purpose(usages.required.oid_values().collect()),
            presented: usages.present.into_iter().map(purpose).collect(),
        },
        other => CertificateError::Other(OtherError(Arc::new(other))),
    }
}
