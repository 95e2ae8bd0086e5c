//! Verifies the certificates of Kafka brokers against a file of trusted ones. Like Kafka's clients, and unlike rustls
//! alone, it accepts version 1 certificates, certificates that are themselves trusted, and a host name in the common name.
//!
//! Must never: skip the check of the host name, or use the common name of a certificate that has DNS names or whose
//! chain constrains names.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{self, WebPkiSupportedAlgorithms};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use webpki::KeyUsage;
use x509_cert::Certificate;
use x509_cert::der::Decode;
use x509_cert::der::asn1::ObjectIdentifier;
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{NameConstraints, SubjectAltName};

use crate::validity::check_dates;
use crate::version1::{Version1, parsable};

const COMMON_NAME: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.5.4.3");

#[derive(Debug)]
struct BrokerVerifier {
    trusted: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    algorithms: WebPkiSupportedAlgorithms,
}

/// Returns a verifier of brokers that trusts these certificates.
///
/// # Errors
/// One of them is invalid.
pub fn broker_verifier(trusted: Vec<CertificateDer<'static>>) -> Result<Arc<dyn ServerCertVerifier>, Error> {
    let mut roots = RootCertStore::empty();
    trusted.iter().try_for_each(|certificate| roots.add(certificate.clone()))?;
    let algorithms = crate::default_provider().signature_verification_algorithms;
    Ok(Arc::new(BrokerVerifier { trusted, roots, algorithms }))
}

impl ServerCertVerifier for BrokerVerifier {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let copy = parsable(own);
        let (parsed, algorithms) = (ParsedCertificate::try_from(&copy)?, self.algorithms.all);
        if self.trusted.contains(own) {
            check_dates(own, now)?;
        } else if let Some(old) = Version1::parse(own) {
            old.verify(KeyUsage::server_auth(), intermediates, &self.roots, algorithms, now)?;
        } else {
            verify_server_cert_signed_by_trust_anchor(&parsed, &self.roots, intermediates, now, algorithms)?;
        }
        // Name constraints are checked only against the alternative names.
        let is_unconstrained = || {
            self.roots.roots.iter().all(|root| root.name_constraints.is_none())
                && intermediates.iter().all(allows_all_names)
        };
        match verify_server_name(&parsed, host) {
            Err(_) if has_common_name(&copy, host) && is_unconstrained() => {
                Ok(ServerCertVerified::assertion())
            }
            result => result.map(|()| ServerCertVerified::assertion()),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls12_signature(message, &parsable(own), signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls13_signature(message, &parsable(own), signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

fn allows_all_names(issuer: &CertificateDer<'_>) -> bool {
    Certificate::from_der(issuer)
        .is_ok_and(|it| matches!(it.tbs_certificate().get_extension::<NameConstraints>(), Ok(None)))
}

/// Whether the certificate has no DNS names, and its last common name is the host's or a wildcard for its first label.
fn has_common_name(certificate: &CertificateDer<'_>, host: &ServerName<'_>) -> bool {
    let (ServerName::DnsName(host), Ok(certificate)) = (host, Certificate::from_der(certificate)) else {
        return false;
    };
    let Ok(alternatives) = certificate.tbs_certificate().get_extension::<SubjectAltName>() else {
        return false;
    };
    if alternatives.iter().flat_map(|(_, names)| &names.0).any(|name| matches!(name, GeneralName::DnsName(_)))
    {
        return false;
    }
    let names =
        certificate.tbs_certificate().subject().iter().filter(|attribute| attribute.oid == COMMON_NAME);
    let Some(name) = names.last().and_then(|name| std::str::from_utf8(name.value.value()).ok()) else {
        return false;
    };
    match (name.strip_prefix("*."), host.as_ref().split_once('.')) {
        (Some(domain), Some((_, of_host))) => domain.eq_ignore_ascii_case(of_host),
        _ => name.eq_ignore_ascii_case(host.as_ref()),
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{
        BasicConstraints, CertificateParams, CertifiedIssuer, DnType, GeneralSubtree, IsCa, KeyPair,
        date_time_ymd,
    };

    use super::*;

    fn params(common_name: &str, alternatives: &[&str], is_ca: bool) -> CertificateParams {
        let mut params =
            CertificateParams::new(alternatives.iter().map(ToString::to_string).collect::<Vec<_>>()).unwrap();
        params.distinguished_name.push(DnType::CommonName, common_name);
        params.is_ca = if is_ca { IsCa::Ca(BasicConstraints::Unconstrained) } else { IsCa::ExplicitNoCa };
        params
    }

    fn self_signed(params: CertificateParams) -> CertifiedIssuer<'static, KeyPair> {
        CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap()
    }

    fn accepts(trusted: &CertificateDer<'static>, own: &CertificateDer<'_>, host: &str) -> bool {
        let (verifier, host) = (broker_verifier(vec![trusted.clone()]).unwrap(), host.try_into().unwrap());
        verifier.verify_server_cert(own, &[], &host, &[], UnixTime::now()).is_ok()
    }

    #[test]
    fn the_common_name_counts_only_without_dns_names_and_name_constraints() {
        let mut constrained = params("CA", &[], true);
        let permitted_subtrees = vec![GeneralSubtree::DnsName("other.test".into())];
        constrained.name_constraints =
            Some(rcgen::NameConstraints { permitted_subtrees, excluded_subtrees: Vec::new() });
        let (ca, constrained) = (self_signed(params("CA", &[], true)), self_signed(constrained));
        for (issuer, name, alternatives, host, expected) in [
            (&ca, "Kafka.test", &[][..], "kafka.test", true),
            (&ca, "*.kafka.test", &["10.0.0.1"], "b1.kafka.test", true),
            (&ca, "*.test", &[], "b1.kafka.test", false),
            (&ca, "other.test", &[], "kafka.test", false),
            (&ca, "kafka.test", &["other.test"], "kafka.test", false),
            (&ca, "10.0.0.1", &[], "10.0.0.1", false),
            (&constrained, "kafka.test", &[], "kafka.test", false),
        ] {
            let own =
                params(name, alternatives, false).signed_by(&KeyPair::generate().unwrap(), issuer).unwrap();
            assert_eq!(accepts(issuer.der(), own.der(), host), expected, "{name} for {host}");
        }
    }

    #[test]
    fn a_self_signed_certificate_must_be_trusted_current_and_for_the_host() {
        let mut expired = params("kafka.test", &[], true);
        expired.not_after = date_time_ymd(2001, 1, 1);
        let [own, other] = [(); 2].map(|()| self_signed(params("kafka.test", &[], true)));
        let expired = self_signed(expired);
        assert!(accepts(own.der(), own.der(), "kafka.test"));
        assert!(
            !accepts(own.der(), own.der(), "other.test") && !accepts(other.der(), own.der(), "kafka.test")
        );
        assert!(!accepts(expired.der(), expired.der(), "kafka.test"));
    }
}
