//! Certificate authorities for tests, and files with certificates that they signed.

#![expect(clippy::unwrap_used, clippy::missing_panics_doc, reason = "it is for tests alone")]

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use chronik_config::{NodeTlsConfig, TlsFiles};
pub use rcgen::DnType;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, IsCa, KeyPair};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tempfile::TempDir;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsConnector;
pub use tokio_rustls::client::TlsStream;

use super::Certificate;
use crate::default_provider;

/// A certificate authority.
pub struct Authority(CertifiedIssuer<'static, KeyPair>);

impl Default for Authority {
    fn default() -> Self {
        let mut params = CertificateParams::new(vec![]).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        Self(CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap())
    }
}

impl Authority {
    /// Creates a certificate for this machine; returns it and its private key, as PEM.
    pub fn issue(&self) -> (String, String) {
        self.issue_for(&["127.0.0.1", "localhost"])
    }

    /// Creates a certificate for these hosts; returns it and its private key, as PEM.
    pub fn issue_for(&self, hosts: &[&str]) -> (String, String) {
        let key = KeyPair::generate().unwrap();
        let hosts: Vec<String> = hosts.iter().map(ToString::to_string).collect();
        let params = CertificateParams::new(hosts).unwrap();
        (params.signed_by(&key, &self.0).unwrap().pem(), key.serialize_pem())
    }

    /// Creates a certificate for these hosts, in the form in which the other side of a connection sees it.
    pub fn certificate(&self, hosts: &[&str]) -> Certificate {
        Certificate::checked(&CertificateDer::from_pem_slice(self.issue_for(hosts).0.as_bytes()).unwrap())
    }

    /// Creates a certificate with this subject; returns it and its private key, as PEM. `subject` begins with the
    /// part that is written last.
    pub fn issue_to(&self, subject: &[(DnType, &str)]) -> (String, String) {
        let key = KeyPair::generate().unwrap();
        let mut params = CertificateParams::new(vec![]).unwrap();
        params.distinguished_name = DistinguishedName::new();
        for (kind, value) in subject {
            params.distinguished_name.push(kind.clone(), *value);
        }
        (params.signed_by(&key, &self.0).unwrap().pem(), key.serialize_pem())
    }

    /// Does the TLS handshake as a client that trusts only this CA.
    ///
    /// # Errors
    /// The other side speaks no TLS, or has a certificate of another CA.
    pub async fn connect<S: AsyncRead + AsyncWrite + Unpin>(&self, stream: S) -> io::Result<TlsStream<S>> {
        self.connect_with(None, stream).await
    }

    /// Like [`Self::connect`], with a client certificate and its private key, as PEM.
    ///
    /// # Errors
    /// As for [`Self::connect`]. If the other side rejects the certificate, this only shows later.
    pub async fn connect_with<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        own: Option<&(String, String)>,
        stream: S,
    ) -> io::Result<TlsStream<S>> {
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_slice(self.pem().as_bytes()).unwrap()).unwrap();
        let config = ClientConfig::builder_with_provider(Arc::new(default_provider()))
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_root_certificates(roots);
        let config = match own {
            Some((cert, key)) => {
                let cert = CertificateDer::from_pem_slice(cert.as_bytes()).unwrap();
                let key = PrivateKeyDer::from_pem_slice(key.as_bytes()).unwrap();
                config.with_client_auth_cert(vec![cert], key).unwrap()
            }
            None => config.with_no_client_auth(),
        };
        let name = ServerName::try_from("localhost").unwrap();
        TlsConnector::from(Arc::new(config)).connect(name, stream).await
    }

    /// Returns the CA's own certificate, as PEM.
    pub fn pem(&self) -> String {
        self.0.pem()
    }
}

/// A temporary folder for the files of a node and its clients.
pub struct Folder(TempDir);

impl Default for Folder {
    fn default() -> Self {
        Self(tempfile::tempdir().unwrap())
    }
}

impl Folder {
    /// Returns the path of the folder.
    pub fn path(&self) -> &Path {
        self.0.path()
    }

    /// Writes a file, replacing an existing one.
    pub fn write(&self, name: &str, text: &str) -> PathBuf {
        let path = self.0.path().join(name);
        std::fs::write(&path, text).unwrap();
        path
    }

    /// Writes a node's files, with a certificate of this CA.
    pub fn node(&self, authority: &Authority) -> TlsFiles {
        let (cert, key) = authority.issue();
        TlsFiles {
            cert_file: self.write("node.pem", &cert),
            key_file: self.write("node.key", &key),
            client_ca_file: None,
            client_cert_optional: false,
        }
    }

    /// Writes the files of the node `name`, with a certificate of this CA for these hosts. The node trusts
    /// only this CA.
    pub fn peer(&self, name: &str, authority: &Authority, hosts: &[&str]) -> NodeTlsConfig {
        let (cert, key) = authority.issue_for(hosts);
        NodeTlsConfig {
            cert_file: self.write(&format!("{name}.pem"), &cert),
            key_file: self.write(&format!("{name}.key"), &key),
            ca_file: self.write(&format!("{name}-ca.pem"), &authority.pem()),
            required: true,
        }
    }
}
