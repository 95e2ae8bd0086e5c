//! Verifies the certificates of servers, and configures the clients that connect to them.
//!
//! Under Kafka's rules, which apply to brokers, the common name of a certificate can be its host name.
//!
//! Must never: skip the check of the host name, or use the common name of a certificate that has DNS names or whose
//! chain constrains names.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_name;
use rustls::crypto::{self, WebPkiSupportedAlgorithms};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{ClientConfig, DigitallySignedStruct, Error, SignatureScheme};
use webpki::KeyUsage;
use x509_cert::Certificate;
use x509_cert::der::Decode;
use x509_cert::der::asn1::ObjectIdentifier;
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{NameConstraints, SubjectAltName};

use crate::pem::Pair;
use crate::trust::{Rules, Trusted};
use crate::version1::parsable;
use crate::{chain, default_provider};

const COMMON_NAME: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.5.4.3");

/// Configures a client of Kafka brokers. It trusts these certificates, or else the system's CAs, and presents the
/// client certificate if there is one.
///
/// # Errors
/// A certificate or the key is invalid, or the system has no CAs.
pub fn broker_config(
    trusted: Option<Vec<CertificateDer<'static>>>,
    identity: Option<Pair>,
) -> Result<ClientConfig, String> {
    client_config(trusted, identity, Rules::Kafka)
}

/// Like [`broker_config`], for an HTTP client. The server needs a certificate of version 3 with alternative names.
///
/// # Errors
/// As for [`broker_config`].
pub fn https_config(
    trusted: Option<Vec<CertificateDer<'static>>>,
    identity: Option<Pair>,
) -> Result<ClientConfig, String> {
    let mut config = client_config(trusted, identity, Rules::Strict)?;
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    Ok(config)
}

/// Returns the usable certificates of the system's store, or of `SSL_CERT_FILE` and `SSL_CERT_DIR`. Not all need be CAs.
pub fn system_certificates() -> Vec<CertificateDer<'static>> {
    let mut certificates = rustls_native_certs::load_native_certs().certs;
    certificates.retain(|certificate| webpki::anchor_from_trusted_cert(certificate).is_ok());
    certificates
}

fn client_config(
    trusted: Option<Vec<CertificateDer<'static>>>,
    identity: Option<Pair>,
    rules: Rules,
) -> Result<ClientConfig, String> {
    let provider = Arc::new(default_provider());
    let (certificates, rules) = if let Some(certificates) = trusted {
        (certificates, rules)
    } else {
        let system = Some(system_certificates()).filter(|all| !all.is_empty());
        (system.ok_or("the system has no CA certificates; install them, or name a CA file")?, Rules::Strict)
    };
    let trusted = Trusted::new(certificates, rules)
        .map_err(|error| format!("the CA certificate is invalid: {error}"))?;
    let verifier = ServerVerifier::trusting(Arc::new(trusted));
    let builder = ClientConfig::builder_with_provider(provider.clone())
        .with_safe_default_protocol_versions()
        .map_err(|error| error.to_string())?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));
    let Some((file, key)) = identity else { return Ok(builder.with_no_client_auth()) };
    let signer =
        provider.key_provider.load_private_key(key.clone_key()).map_err(|error| error.to_string())?;
    let chain = chain::of_key(&file, &signer).unwrap_or(file);
    builder.with_client_auth_cert(chain, key).map_err(|error| error.to_string())
}

#[derive(Debug)]
pub(crate) struct ServerVerifier {
    trusted: Arc<Trusted>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerVerifier {
    pub fn trusting(trusted: Arc<Trusted>) -> Self {
        Self { trusted, algorithms: default_provider().signature_verification_algorithms }
    }
}

impl ServerCertVerifier for ServerVerifier {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let trusted = &self.trusted;
        trusted.verify(own, intermediates, KeyUsage::server_auth(), self.algorithms.all, now)?;
        let copy = parsable(own);
        let parsed = ParsedCertificate::try_from(&copy)?;
        // Name constraints are checked only against the alternative names.
        let is_unconstrained = || {
            trusted.roots.roots.iter().all(|root| root.name_constraints.is_none())
                && intermediates.iter().all(allows_all_names)
        };
        match verify_server_name(&parsed, host) {
            Err(_) if trusted.rules == Rules::Kafka && has_common_name(&copy, host) && is_unconstrained() => {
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
        KeyUsagePurpose, date_time_ymd,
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

    fn trusting(certificate: &CertificateDer<'static>, rules: Rules) -> ServerVerifier {
        ServerVerifier::trusting(Arc::new(Trusted::new(vec![certificate.clone()], rules).unwrap()))
    }

    /// Verifies a chain for the host `kafka.test`.
    fn verify(verifier: &ServerVerifier, chain: &[CertificateDer<'_>]) -> Result<(), String> {
        let host = ServerName::try_from("kafka.test").unwrap();
        let verified = verifier.verify_server_cert(&chain[0], &chain[1..], &host, &[], UnixTime::now());
        verified.map(drop).map_err(|error| crate::explain(&error))
    }

    fn accepts(trusted: &CertificateDer<'static>, own: &CertificateDer<'_>, host: &str) -> bool {
        let (verifier, host) = (trusting(trusted, Rules::Kafka), host.try_into().unwrap());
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
    fn only_a_ca_issues_certificates_whether_it_is_trusted_or_an_intermediate() {
        use KeyUsagePurpose::{DigitalSignature, KeyCertSign};
        let (root, ca) = (self_signed(params("root", &[], true)), IsCa::Ca(BasicConstraints::Constrained(0)));
        for (is_ca, key_usages, as_anchor, as_intermediate) in [
            (ca, vec![], true, true),
            (ca, vec![DigitalSignature, KeyCertSign], true, true),
            (ca, vec![DigitalSignature], false, false),
            (IsCa::ExplicitNoCa, vec![], false, false),
            (IsCa::ExplicitNoCa, vec![KeyCertSign], false, false),
            (IsCa::NoCa, vec![], false, false),
            (IsCa::NoCa, vec![KeyCertSign], true, false),
        ] {
            let case = format!("{is_ca:?} {key_usages:?}");
            let mut issuer = params("issuer", &["other.test"], false);
            (issuer.is_ca, issuer.key_usages) = (is_ca, key_usages);
            let issuer = CertifiedIssuer::signed_by(issuer, KeyPair::generate().unwrap(), &root).unwrap();
            let own = params("own", &["kafka.test"], false).signed_by(&KeyPair::generate().unwrap(), &issuer);
            let chain = [own.unwrap().der().clone(), issuer.der().clone()];
            for rules in [Rules::Strict, Rules::Kafka] {
                for (trusted, sent, expected) in [(&issuer, 1, as_anchor), (&root, 2, as_intermediate)] {
                    let error = verify(&trusting(trusted.der(), rules), &chain[..sent]).err();
                    assert_eq!(error.is_none(), expected, "{case}: {error:?}");
                    assert!(error.is_none_or(|error| error.contains("is not a CA")), "{case}");
                }
            }
        }
    }

    #[test]
    fn the_strict_rules_accept_a_pinned_certificate_but_no_common_name() {
        for (alternatives, expected) in [(&["kafka.test"][..], true), (&[][..], false)] {
            let chain = [self_signed(params("kafka.test", alternatives, false)).der().clone()];
            assert_eq!(verify(&trusting(&chain[0], Rules::Kafka), &chain), Ok(()));
            assert_eq!(verify(&trusting(&chain[0], Rules::Strict), &chain).is_ok(), expected);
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
