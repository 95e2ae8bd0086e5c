//! Verifies the certificates of clients. Ports for Kafka and admin clients follow Kafka's rules, and ports
//! for other nodes the strict ones.
//!
//! Must never: accept an expired certificate, or a client that has not proved that it has the private key.

mod algorithms;
#[cfg(test)]
mod tests;

use std::path::Path;
use std::sync::Arc;

use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, SignatureVerificationAlgorithm, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{VerifierBuilderError, WebPkiClientVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};
use webpki::KeyUsage;

use crate::TlsError;
use crate::trust::{Rules, Trusted};
use crate::version1::parsable;

#[derive(Debug)]
pub(crate) struct ClientVerifier {
    standard: Arc<dyn ClientCertVerifier>,
    trusted: Arc<Trusted>,
    algorithms: &'static [&'static dyn SignatureVerificationAlgorithm],
}

impl ClientVerifier {
    /// Trusts the certificates of a file. If certificates are optional, clients without one are accepted, but
    /// not clients with an untrusted one.
    pub fn open(path: &Path, is_optional: bool) -> Result<Self, TlsError> {
        Self::new(Arc::new(Trusted::read(path, Rules::Kafka)?), algorithms::provider(), is_optional)
            .map_err(|error| TlsError::Ca { path: path.display().to_string(), cause: error.to_string() })
    }

    pub fn new(
        trusted: Arc<Trusted>,
        provider: CryptoProvider,
        is_optional: bool,
    ) -> Result<Self, VerifierBuilderError> {
        let algorithms = provider.signature_verification_algorithms.all;
        let builder = WebPkiClientVerifier::builder_with_provider(trusted.roots.clone(), Arc::new(provider));
        let builder = if is_optional { builder.allow_unauthenticated() } else { builder };
        Ok(Self { standard: builder.build()?, trusted, algorithms })
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn verify_client_cert(
        &self,
        own: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.trusted.verify(own, intermediates, KeyUsage::client_auth(), self.algorithms, now)?;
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
