//! Finds the chain of a private key in a file of certificates. A file that was exported from a keystore has all its
//! entries in any order, such as the CA before the certificate of the key.

use std::slice;
use std::sync::Arc;

use rustls::pki_types::CertificateDer;
use rustls::sign::{CertifiedKey, SigningKey};
use x509_cert::Certificate as Parsed;
use x509_cert::der::Decode;

use crate::validity::Validity;
use crate::version1::parsable;

/// Checks that the certificate has the public part of the key.
pub(crate) fn check_key(
    certificate: &CertificateDer<'static>,
    key: &Arc<dyn SigningKey>,
) -> Result<(), rustls::Error> {
    CertifiedKey::new(vec![parsable(certificate)], key.clone()).keys_match()
}

/// Returns the certificate of the key, followed by its issuers; `None` if the key has no certificate. A file that
/// begins with that certificate is used as it is. Otherwise, of several such certificates, the last to expire is chosen.
pub(crate) fn of_key(
    file: &[CertificateDer<'static>],
    key: &Arc<dyn SigningKey>,
) -> Option<Vec<CertificateDer<'static>>> {
    if check_key(file.first()?, key).is_ok() {
        return Some(file.to_vec());
    }
    let expiry =
        |it: &CertificateDer<'static>| Validity::of(slice::from_ref(it)).map_or(0, |it| it.expires_ms);
    let own = file.iter().filter(|it| check_key(it, key).is_ok()).max_by_key(|it| expiry(it))?;
    let subjects: Vec<_> = file.iter().filter_map(|it| Some((names(it)?.0, it))).collect();
    let (mut chain, mut position) = (vec![own.clone()], 0);
    while let Some((_, issuer)) = chain.get(position).and_then(names) {
        for (subject, certificate) in &subjects {
            if *subject == issuer && !chain.contains(*certificate) {
                chain.push(CertificateDer::clone(certificate));
            }
        }
        position += 1;
    }
    Some(chain)
}

/// Returns the subject and the issuer as text, because equal names may have different encodings.
fn names(certificate: &CertificateDer<'_>) -> Option<(String, String)> {
    let parsed = Parsed::from_der(certificate).ok()?;
    let tbs = parsed.tbs_certificate();
    Some((tbs.subject().to_string(), tbs.issuer().to_string()))
}

#[cfg(test)]
mod tests {
    use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, date_time_ymd};
    use rustls::pki_types::PrivateKeyDer;

    use crate::testing::Folder;
    use crate::{broker_config, pem};

    fn params(name: &str, is_ca: bool) -> CertificateParams {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = if is_ca { IsCa::Ca(BasicConstraints::Unconstrained) } else { IsCa::NoCa };
        params
    }

    #[test]
    fn the_chain_of_the_key_is_found_among_the_entries_of_a_keystore() {
        let [root, unrelated] = ["root", "unrelated"].map(|name| {
            CertifiedIssuer::self_signed(params(name, true), KeyPair::generate().unwrap()).unwrap()
        });
        let team =
            CertifiedIssuer::signed_by(params("team", true), KeyPair::generate().unwrap(), &root).unwrap();
        let (folder, key, mut expired) =
            (Folder::default(), KeyPair::generate().unwrap(), params("own", false));
        expired.not_after = date_time_ymd(2001, 1, 1);
        let [own, expired] = [params("own", false), expired].map(|it| it.signed_by(&key, &team).unwrap());
        let entries = [root.pem(), unrelated.pem(), own.pem(), expired.pem(), root.pem(), team.pem()];
        let (cert_file, key_file) =
            (folder.write("own.pem", &entries.concat()), folder.write("own.key", &key.serialize_pem()));

        let expected = [own.der().clone(), team.der().clone(), root.der().clone()];
        assert_eq!(pem::pair(&cert_file, &key_file).unwrap().0, expected);
        assert_eq!(pem::server_identity(&cert_file, &key_file).unwrap().cert, expected);
        // A link receives the text of the files.
        let identity =
            (pem::certificates(&cert_file).unwrap(), PrivateKeyDer::Pkcs8(key.serialize_der().into()));
        assert!(broker_config(Some(Vec::new()), Some(identity)).is_ok());

        let error = pem::pair(&folder.write("cas.pem", &entries[..2].concat()), &key_file).unwrap_err();
        assert!(matches!(error, pem::PemError::Unfit { .. }), "{error}");
    }
}
