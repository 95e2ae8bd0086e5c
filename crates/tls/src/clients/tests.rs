//! Handshakes with unusual client certificates, in TLS 1.2 and 1.3.

use chronik_config::TlsFiles;
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, SigningKey, date_time_ymd,
};
use rustls::ClientConfig;
use rustls::pki_types::{PrivateKeyDer, ServerName};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio_rustls::TlsConnector;
use x509_cert::der::Encode;
use x509_cert::der::asn1::{AnyRef, BitStringRef};

use super::*;
use crate::default_provider;
use crate::testing::{Authority, Folder};
use crate::version1::{fields, sequence};
use crate::{Tls, client_certificate};

type Issuer = CertifiedIssuer<'static, KeyPair>;

const CA: IsCa = IsCa::Ca(BasicConstraints::Unconstrained);
const UNTRUSTED: &str = "untrusted CA";

fn new_key() -> KeyPair {
    KeyPair::generate().unwrap()
}

fn params(name: &str, is_ca: IsCa) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, name);
    params.is_ca = is_ca;
    params
}

fn self_signed(name: &str) -> Issuer {
    Issuer::self_signed(params(name, CA), new_key()).unwrap()
}

fn version_1(params: &CertificateParams, key: &KeyPair, issuer: &Issuer) -> CertificateDer<'static> {
    let modern = params.signed_by(key, issuer).unwrap();
    let [tbs, algorithm, _] = fields(modern.der()).unwrap();
    let tbs = tbs.decode_as::<Vec<AnyRef<'_>>>().unwrap()[1..7].to_vec().to_der().unwrap();
    let signature = BitStringRef::from_bytes(&issuer.key().sign(&tbs).unwrap()).unwrap().to_der().unwrap();
    sequence(&[&tbs, &algorithm.to_der().unwrap(), &signature]).unwrap().into()
}

/// Asserts that the subject of an accepted client, or else the node's error, contains `expected`.
async fn check(trusted: &Issuer, chain: &[&CertificateDer<'static>], key: &KeyPair, expected: &str) {
    let (folder, server_ca, provider) =
        (Folder::default(), Authority::default(), Arc::new(default_provider()));
    let client_ca_file = Some(folder.write("trusted.pem", &trusted.pem()));
    let port =
        Arc::new(Tls::open("a test", TlsFiles { client_ca_file, ..folder.node(&server_ca) }, &[]).unwrap());
    let key = provider.key_provider.load_private_key(PrivateKeyDer::Pkcs8(key.serialize_der().into()));
    let identity = CertifiedKey::new(chain.iter().copied().cloned().collect(), key.unwrap());
    let roots = Trusted::read(&folder.write("ca.pem", &server_ca.pem()), Rules::Strict).unwrap().roots;
    for version in rustls::ALL_VERSIONS {
        let config = ClientConfig::builder_with_provider(provider.clone())
            .with_protocol_versions(&[version])
            .unwrap()
            .with_root_certificates(roots.clone())
            .with_client_cert_resolver(Arc::new(SingleCertAndKey::from(identity.clone())));
        let (near, far) = tokio::io::duplex(1 << 16);
        let client =
            TlsConnector::from(Arc::new(config)).connect(ServerName::try_from("localhost").unwrap(), near);
        let outcome = match tokio::join!(port.clone().accept(far), client).0 {
            Ok(stream) => client_certificate(&stream).unwrap().subject().unwrap(),
            Err(error) => error.to_string(),
        };
        assert!(outcome.contains(expected), "{version:?}: expected {expected}, got {outcome}");
    }
}

#[tokio::test]
async fn a_version_1_certificate_needs_a_trusted_issuer_and_its_own_key() {
    let (ca, key) = (self_signed("ca"), new_key());
    let alice = version_1(&params("alice", IsCa::NoCa), &key, &ca);
    check(&ca, &[&alice], &key, "CN=alice").await;
    check(&ca, &[&alice], &new_key(), "signature").await;
    check(&self_signed("other"), &[&alice], &key, UNTRUSTED).await;
    check(&self_signed("ca"), &[&alice], &key, UNTRUSTED).await;
}

#[tokio::test]
async fn only_a_ca_of_version_3_is_an_intermediate() {
    let (ca, key) = (self_signed("ca"), new_key());
    for (is_ca, expected) in [(CA, "CN=alice"), (IsCa::NoCa, "is not a CA")] {
        let team = Issuer::signed_by(params("team", is_ca), new_key(), &ca).unwrap();
        let alice = version_1(&params("alice", IsCa::NoCa), &key, &team);
        check(&ca, &[&alice, team.der()], &key, expected).await;
        let old_team = version_1(&params("team", CA), team.key(), &ca);
        check(&ca, &[&alice, &old_team], &key, "version 1").await;
    }
}

#[test]
fn a_version_1_certificate_with_any_changed_byte_is_rejected() {
    let (ca, folder) = (self_signed("ca"), Folder::default());
    let verifier = ClientVerifier::open(&folder.write("ca.pem", &ca.pem()), false).unwrap();
    let accepts = |bytes: &[u8]| verifier.verify_client_cert(&bytes.into(), &[], UnixTime::now()).is_ok();
    let alice = version_1(&params("alice", IsCa::NoCa), &new_key(), &ca);
    assert!(accepts(&alice));
    for at in 0..alice.len() {
        let mut changed = alice.to_vec();
        changed[at] ^= 1;
        assert!(!accepts(&changed) && !accepts(&alice[..at]), "byte {at}");
    }
}

#[tokio::test]
async fn a_self_signed_certificate_is_accepted_if_it_is_itself_trusted() {
    let (alice, namesake) = (self_signed("alice"), self_signed("alice"));
    check(&alice, &[alice.der()], alice.key(), "CN=alice").await;
    check(&alice, &[alice.der()], namesake.key(), "signature").await;
    check(&alice, &[namesake.der(), alice.der()], namesake.key(), "marked as a CA").await;
}

#[tokio::test]
async fn a_trusted_client_cannot_issue_a_certificate_for_another_principal() {
    let alice = Issuer::self_signed(params("alice", IsCa::ExplicitNoCa), new_key()).unwrap();
    check(&alice, &[alice.der()], alice.key(), "CN=alice").await;
    let (admin, key) = (params("admin", IsCa::NoCa), new_key());
    check(&alice, &[admin.signed_by(&key, &alice).unwrap().der()], &key, "is not a CA").await;
    check(&alice, &[&version_1(&admin, &key, &alice)], &key, "is not a CA").await;
}

#[test]
fn a_trusted_certificate_of_version_1_may_issue_others() {
    let ca = self_signed("ca");
    let trusted = Trusted::new(vec![version_1(&params("ca", CA), ca.key(), &ca)], Rules::Kafka).unwrap();
    let verifier = ClientVerifier::new(Arc::new(trusted), default_provider(), false).unwrap();
    let alice = params("alice", IsCa::NoCa).signed_by(&new_key(), &ca).unwrap();
    assert!(verifier.verify_client_cert(alice.der(), &[], UnixTime::now()).is_ok());
}

#[tokio::test]
async fn dates_are_checked_for_both_kinds() {
    for (year, expected) in [(2001, "has expired"), (3001, "not valid yet")] {
        let (ca, mut dated) = (self_signed("ca"), params("alice", CA));
        (dated.not_before, dated.not_after) = (date_time_ymd(year, 1, 1), date_time_ymd(year, 2, 1));
        let alice = Issuer::self_signed(dated.clone(), new_key()).unwrap();
        check(&alice, &[alice.der()], alice.key(), expected).await;
        check(&ca, &[&version_1(&dated, alice.key(), &ca)], alice.key(), expected).await;
    }
}
