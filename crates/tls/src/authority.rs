//! A certificate authority, and the certificates that it signs.
//!
//! Must never: read or write a file, or sign a certificate that outlives the CA.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer,
    KeyPair, KeyUsagePurpose, SerialNumber,
};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use x509_cert::Certificate as Parsed;
use x509_cert::der::Decode;

use crate::default_provider;

const DAY: Duration = Duration::from_hours(24);
/// How long a CA is valid.
const CA_VALIDITY: Duration = Duration::from_hours(24 * 3650);
/// Certificates become valid earlier by this much, because the clocks of others may be behind.
const CLOCK_SKEW: Duration = Duration::from_hours(1);
/// The longest common name that a certificate can have, in characters (RFC 5280, appendix A.1).
const MAX_NAME: usize = 64;
/// The last line of a certificate (RFC 7468).
const PEM_END: &str = "-----END CERTIFICATE-----";

/// Why a CA cannot be used, or cannot sign.
#[derive(Debug, thiserror::Error)]
pub enum AuthorityError {
    /// The certificate is not one that [`Authority::create`] made with this key.
    #[error(
        "it was not created by this program with the accompanying key; to sign with another authority, use that CA's own tools"
    )]
    Foreign,
    /// The CA certificate has expired, so no peer would trust its signatures.
    #[error("the CA certificate has expired")]
    Expired,
    /// A key cannot be used, or a name cannot be in a certificate.
    #[error(transparent)]
    Unusable(#[from] rcgen::Error),
}

/// A certificate authority with its private key.
pub struct Authority {
    pem: String,
    issuer: Issuer<'static, KeyPair>,
    ends: SystemTime,
}

/// The side of a connection that uses a certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Side {
    /// The server.
    Server,
    /// The client.
    Client,
    /// Both, as nodes do between each other.
    Both,
}

/// The holder of a certificate.
#[derive(Debug, Clone, Copy)]
pub struct Holder<'a> {
    /// The name of a client or node, for people and for rules that map names to users.
    pub name: &'a str,
    /// The host names and IP addresses by which others reach the holder.
    pub hosts: &'a [String],
    /// The side that uses the certificate.
    pub side: Side,
}

/// Creates a private key, as PEM.
pub fn new_key() -> Result<String, AuthorityError> {
    Ok(KeyPair::generate()?.serialize_pem())
}

impl Authority {
    /// Creates a CA with this private key (PEM). `purpose` is the first part of its name.
    pub fn create(purpose: &str, key: &str) -> Result<Self, AuthorityError> {
        let key = KeyPair::from_pem(key)?;
        let ends = SystemTime::now() + CA_VALIDITY;
        let mut params = lasting_until(ends)?;
        params.distinguished_name = named(&format!("{purpose} {}", mark(&key)));
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let pem = params.self_signed(&key)?.pem();
        Ok(Self { pem, issuer: Issuer::new(params, key), ends })
    }

    /// Opens a CA that was created before. `trusted` has its certificate, possibly among others, and `key` is its
    /// private key; both are PEM.
    pub fn open(trusted: &str, key: &str) -> Result<Self, AuthorityError> {
        for certificate in trusted.split_inclusive(PEM_END) {
            match Self::open_one(&format!("{}\n", certificate.trim()), key) {
                Err(AuthorityError::Foreign) => {}
                result => return result,
            }
        }
        Err(AuthorityError::Foreign)
    }

    fn open_one(pem: &str, key: &str) -> Result<Self, AuthorityError> {
        let key = KeyPair::from_pem(key)?;
        let der = CertificateDer::from_pem_slice(pem.as_bytes()).map_err(|_| AuthorityError::Foreign)?;
        let parsed = Parsed::from_der(&der).map_err(|_| AuthorityError::Foreign)?;
        let about = parsed.tbs_certificate();
        // Signed certificates must name the CA exactly as its own certificate does, so only names of the form
        // that `create` makes are accepted.
        let subject = about.subject().to_string();
        let name = subject.strip_prefix("CN=").filter(|name| name.ends_with(&mark(&key)));
        let mut params = CertificateParams::default();
        params.distinguished_name = named(name.ok_or(AuthorityError::Foreign)?);
        let ends = UNIX_EPOCH + about.validity().not_after.to_unix_duration();
        Ok(Self { pem: pem.to_owned(), issuer: Issuer::new(params, key), ends })
    }

    /// Returns the CA's own certificate, as PEM.
    pub fn pem(&self) -> &str {
        &self.pem
    }

    /// Signs a certificate for the holder of this private key; both are PEM. It is valid for `days`, but not
    /// longer than the CA.
    pub fn sign(&self, holder: &Holder<'_>, key: &str, days: u32) -> Result<String, AuthorityError> {
        let now = SystemTime::now();
        if self.ends <= now {
            return Err(AuthorityError::Expired);
        }
        let mut params = lasting_until(self.ends.min(now + DAY * days))?;
        params.subject_alt_names = CertificateParams::new(holder.hosts)?.subject_alt_names;
        // A host name that is too long for the common name is still among the hosts.
        let fits = holder.name.chars().count() <= MAX_NAME;
        params.distinguished_name = if fits { named(holder.name) } else { DistinguishedName::new() };
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = match holder.side {
            Side::Server => vec![ExtendedKeyUsagePurpose::ServerAuth],
            Side::Client => vec![ExtendedKeyUsagePurpose::ClientAuth],
            Side::Both => vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth],
        };
        Ok(params.signed_by(&KeyPair::from_pem(key)?, &self.issuer)?.pem())
    }
}

fn lasting_until(ends: SystemTime) -> Result<CertificateParams, rcgen::Error> {
    let mut params = CertificateParams::default();
    // The library would derive the number from the key, which a renewal keeps (RFC 5280, section 4.1.2.2).
    let mut serial = [0; 16];
    default_provider().secure_random.fill(&mut serial).map_err(|_| rcgen::Error::RingUnspecified)?;
    params.serial_number = Some(SerialNumber::from_slice(&serial));
    params.not_before = (SystemTime::now() - CLOCK_SKEW).into();
    params.not_after = ends.into();
    Ok(params)
}

fn named(name: &str) -> DistinguishedName {
    let mut distinguished = DistinguishedName::new();
    distinguished.push(DnType::CommonName, name);
    distinguished
}

/// The part of a CA's name that distinguishes it from others of the same purpose.
fn mark(key: &KeyPair) -> String {
    let identifier = CertificateParams::default().key_identifier(key);
    let first = identifier.first_chunk().map_or(0, |first| u32::from_be_bytes(*first));
    format!("{first:08x}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::certificate::hosts;

    fn hosts_in(pem: &str) -> Vec<String> {
        hosts(&CertificateDer::from_pem_slice(pem.as_bytes()).unwrap())
    }

    #[test]
    fn an_authority_signs_the_same_after_it_was_kept() {
        let (key, own) = (new_key().unwrap(), new_key().unwrap());
        let made = Authority::create("Chronik", &key).unwrap();
        let kept = Authority::open(made.pem(), &key).unwrap();
        assert_eq!(kept.pem(), made.pem());
        let names = ["n1".to_owned(), "::1".to_owned()];
        let holder = Holder { name: "n1", hosts: &names, side: Side::Both };
        for authority in [made, kept] {
            let signed = authority.sign(&holder, &own, 1).unwrap();
            assert_eq!(hosts_in(&signed), names);
            let issuer = |pem: &str| {
                let der = CertificateDer::from_pem_slice(pem.as_bytes()).unwrap();
                Parsed::from_der(&der).unwrap().tbs_certificate().issuer().to_string()
            };
            assert_eq!(issuer(&signed), issuer(authority.pem()));
        }
    }

    #[test]
    fn a_key_of_another_authority_is_refused() {
        let made = Authority::create("Chronik", &new_key().unwrap()).unwrap();
        let opened = Authority::open(made.pem(), &new_key().unwrap());
        assert!(matches!(opened, Err(AuthorityError::Foreign)));
    }

    #[test]
    fn nothing_outlives_the_authority() {
        let key = new_key().unwrap();
        let mut authority = Authority::create("Chronik", &key).unwrap();
        let holder = Holder { name: "alice", hosts: &[], side: Side::Client };
        let ends = |pem: &str| {
            let der = CertificateDer::from_pem_slice(pem.as_bytes()).unwrap();
            crate::Validity::of(&[der]).unwrap().expires_ms
        };
        let signed = authority.sign(&holder, &new_key().unwrap(), 36_500).unwrap();
        assert_eq!(ends(&signed), ends(authority.pem()));
        authority.ends = SystemTime::now();
        assert!(matches!(authority.sign(&holder, &key, 1), Err(AuthorityError::Expired)));
    }

    #[test]
    fn a_renewal_with_the_same_key_gets_a_new_serial_number() {
        let (authority, key) =
            (Authority::create("Chronik", &new_key().unwrap()).unwrap(), new_key().unwrap());
        let serial = || {
            let pem =
                authority.sign(&Holder { name: "alice", hosts: &[], side: Side::Client }, &key, 1).unwrap();
            let der = CertificateDer::from_pem_slice(pem.as_bytes()).unwrap();
            Parsed::from_der(&der).unwrap().tbs_certificate().serial_number().as_bytes().to_vec()
        };
        assert_ne!(serial(), serial());
    }
}
