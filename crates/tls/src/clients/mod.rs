//! Verifies the certificates of clients. Like Kafka, and unlike rustls alone, it accepts version 1
//! certificates, and certificates that are themselves in the file of trusted ones.
//!
//! Must never: accept an expired certificate, or a client that has not proved that it has the private key.

mod algorithms;
#[cfg(test)]
mod tests;

use std::path::Path;
use std::sync::Arc;

use rustls::client::danger::HandshakeSignatureValid;
use rustls::pki_types::{CertificateDer, SignatureVerificationAlgorithm, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, Error, RootCertStore, SignatureScheme};
use webpki::KeyUsage;

use crate::validity::check_dates;
use crate::version1::{Version1, parsable};
use crate::{TlsError, authorities, pem};

#[derive(Debug)]
pub(crate) struct ClientVerifier {
    standard: Arc<dyn ClientCertVerifier>,
    trusted: Vec<CertificateDer<'static>>,
    roots: Arc<RootCertStore>,
    algorithms: &'static [&'static dyn SignatureVerificationAlgorithm],
}

impl ClientVerifier {
    /// Trusts the certificates of a file. If certificates are optional, clients without one are accepted, but
    /// not clients with an untrusted one.
    pub fn open(path: &Path, is_optional: bool) -> Result<Self, TlsError> {
        let (roots, provider) = (Arc::new(authorities(path)?), Arc::new(algorithms::provider()));
        let algorithms = provider.signature_verification_algorithms.all;
        let builder = WebPkiClientVerifier::builder_with_provider(roots.clone(), provider);
        let builder = if is_optional { builder.allow_unauthenticated() } else { builder };
        let standard = builder
            .build()
            .map_err(|error| TlsError::Ca { path: path.display().to_string(), cause: error.to_string() })?;
        Ok(Self { standard, trusted: pem::certificates(path)?, roots, algorithms })
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn verify_client_cert(
        &self,
        own: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        if self.trusted.contains(own) {
            check_dates(own, now)?;
        } else if let Some(old) = Version1::parse(own) {
            old.verify(KeyUsage::client_auth(), intermediates, &self.roots, self.algorithms, now)?;
        } else {
            self.standard.verify_client_cert(own, intermediates, now)?;
        }
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.standard.verify_tls12_signature(message, &parsable(own), signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.standard.verify_tls13_signature(message, &parsable(own), signed)
    }

    fn client_auth_mandatory(&self) -> bool {
        self.standard.client_auth_mandatory()
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.standard.root_hint_subjects()
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.standard.supported_verify_schemes()
    }
}
