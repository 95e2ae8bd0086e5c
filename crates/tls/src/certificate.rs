//! The certificate that the other side of a connection has presented.
//!
//! Must never: be created from a certificate that has not been checked.

use std::net::IpAddr;
use std::sync::Arc;

use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::ParsedCertificate;
use x509_cert::Certificate as Parsed;
use x509_cert::der::Decode;
use x509_cert::ext::pkix::SubjectAltName;
use x509_cert::ext::pkix::name::GeneralName;

use super::subject;

/// A certificate of a trusted CA. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Certificate(Arc<CertificateDer<'static>>);

impl Certificate {
    /// Wraps a certificate that has been checked.
    pub(crate) fn checked(certificate: &CertificateDer<'_>) -> Self {
        Self(Arc::new(certificate.clone().into_owned()))
    }

    /// Reads this node's own certificate, which is the first in its file.
    ///
    /// # Errors
    /// The file cannot be read, or has no certificate.
    pub fn read(path: &std::path::Path) -> Result<Self, crate::pem::PemError> {
        Ok(Self::checked(&crate::pem::certificates(path)?[0]))
    }

    /// Whether the certificate is valid for a host name or IP address, by the rules of RFC 9525.
    pub fn is_for(&self, host: &str) -> bool {
        let (Ok(certificate), Ok(name)) = (ParsedCertificate::try_from(&*self.0), ServerName::try_from(host))
        else {
            return false;
        };
        verify_server_name(&certificate, &name).is_ok()
    }

    /// Returns the subject as Apache Kafka writes it, such as `CN=alice,OU=orders`. `None` if the certificate cannot
    /// be parsed here, for example because its serial number is too long.
    pub fn subject(&self) -> Option<String> {
        let parsed = Parsed::from_der(&self.0).ok()?;
        Some(subject::written(parsed.tbs_certificate().subject()))
    }

    /// Returns the host names and IP addresses in the certificate, for messages.
    pub fn names(&self) -> Vec<String> {
        hosts(&self.0)
    }
}

/// Returns the host names and IP addresses that a certificate claims, regardless of its issuer.
pub fn hosts(certificate: &CertificateDer<'_>) -> Vec<String> {
    let describe = |name: GeneralName| match name {
        GeneralName::DnsName(name) => Some(name.to_string()),
        GeneralName::IpAddress(address) => address_of(address.as_bytes()).map(|ip| ip.to_string()),
        _ => None,
    };
    let parsed = Parsed::from_der(certificate).ok();
    let names = parsed.and_then(|c| c.tbs_certificate().get_extension::<SubjectAltName>().ok().flatten());
    names.map_or_default(|(_, SubjectAltName(names))| names.into_iter().filter_map(describe).collect())
}

fn address_of(bytes: &[u8]) -> Option<IpAddr> {
    let (v4, v6) = (<[u8; 4]>::try_from(bytes).ok(), <[u8; 16]>::try_from(bytes).ok());
    v4.map(IpAddr::from).or(v6.map(IpAddr::from))
}
