//! TLS for the ports of a node. Certificates can be renewed while the node runs.
//!
//! - [`Tls`]: for the admin API and Kafka clients. [`NodeTls`]: between nodes.
//! - [`broker_config`]: for connections to another cluster's brokers. [`https_config`]: for HTTP clients.
//! - `authority`: creates certificates for users without their own CA. Nodes never do that.
//!
//! Must never: fall back to a connection without TLS, or accept clients without a certificate where one is required.

#[cfg(any(test, feature = "authority"))]
pub mod authority;
mod certificate;
mod chain;
mod clients;
mod formats;
mod issuers;
mod nodes;
pub mod pem;
mod rejection;
mod renewal;
mod servers;
mod subject;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
#[cfg(test)]
mod tests;
mod trust;
mod validity;
mod version1;

use std::io;
use std::sync::Arc;

use crate::pem::PemError;
use chronik_config::TlsFiles;
use rustls::crypto::CryptoProvider;
use rustls::server::NoServerSessionStorage;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{CertificateError, InvalidMessage, ServerConfig};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

pub use certificate::{Certificate, hosts};
use clients::ClientVerifier;
pub use nodes::{NodeStream, NodeTls, shown};
pub use rejection::explain;
use renewal::Renewed;
pub use servers::{broker_config, https_config, system_certificates};
use validity::Validity;
use version1::Version1;

/// Why TLS is not possible with the configured files.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file contains no certificate or key, or the key does not belong to the certificate.
    #[error(transparent)]
    Pem(#[from] PemError),
    /// The certificates of the CAs cannot be used.
    #[error("{path} cannot be used to check certificates: {cause}; it must contain CA certificates")]
    Ca {
        /// The file.
        path: String,
        /// Why.
        cause: String,
    },
    /// The certificate cannot be used.
    #[error("{path} cannot be used: {cause}; it must contain a server certificate")]
    Certificate {
        /// The file.
        path: String,
        /// Why.
        cause: String,
    },
    /// Other nodes would reject the certificate.
    #[error(
        "the other nodes would reject {cert}: {cause}; it must be signed by a CA in {ca}, be valid for server and client use, \
         and contain the host names by which they reach this node"
    )]
    Refused {
        /// The file of the certificate.
        cert: String,
        /// The file of the CAs.
        ca: String,
        /// Why.
        cause: String,
    },
}

/// TLS for the connections to a port.
pub struct Tls {
    served: Renewed<(TlsAcceptor, Validity)>,
}

impl Tls {
    /// Reads the files. `port` names the port in the log; `protocols` are the names of the application protocols
    /// (ALPN), empty if they are not negotiated.
    ///
    /// # Errors
    /// A file is missing or invalid, or the key does not belong to the certificate.
    pub fn open(
        port: impl Into<String>,
        files: TlsFiles,
        protocols: &'static [&'static str],
    ) -> Result<Self, TlsError> {
        let TlsFiles { cert_file, key_file, client_ca_file, .. } = files.clone();
        let paths = [Some(cert_file), Some(key_file), client_ca_file].into_iter().flatten().collect();
        let served = Renewed::open(port.into(), paths, move || read(&files, protocols))?;
        Ok(Self { served })
    }

    /// Does the TLS handshake with a client. The caller limits the time.
    ///
    /// # Errors
    /// The handshake fails, or the client has no certificate where one is required.
    pub async fn accept<S>(self: Arc<Self>, stream: S) -> io::Result<TlsStream<S>>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let newest = tokio::task::spawn_blocking(move || self.served.get());
        let (acceptor, _) = newest.await.map_err(io::Error::other)?;
        acceptor.accept(stream).await.map_err(in_plain_words)
    }

    /// Returns when the first certificate of the chain expires, in milliseconds since 1970. Reads the files again if
    /// they have changed.
    pub fn expires_ms(&self) -> i64 {
        self.served.get().1.expires_ms
    }

    /// Describes rejected new files, or a certificate that is not valid yet.
    pub fn problem(&self, now_ms: i64) -> Option<String> {
        self.served.problem(self.served.get().1, now_ms)
    }
}

/// Returns the client's certificate, if it has presented one.
pub fn client_certificate<S>(stream: &TlsStream<S>) -> Option<Certificate> {
    stream.get_ref().1.peer_certificates()?.first().map(Certificate::checked)
}

/// Names the cause of a failed handshake. Most often the client does not use TLS at all.
fn in_plain_words(error: io::Error) -> io::Error {
    let cause = error.get_ref().and_then(|cause| cause.downcast_ref::<rustls::Error>());
    match cause {
        Some(rustls::Error::InvalidMessage(InvalidMessage::InvalidContentType)) => {
            io::Error::new(error.kind(), "the client does not use TLS, but this port requires it")
        }
        // A client withholds a certificate whose type of key the node has not offered to verify.
        Some(rustls::Error::NoCertificatesPresented) => io::Error::new(
            error.kind(),
            format!(
                "no certificate was presented: the client has none from a trusted CA, or its key is Ed448 \
                 or DSA, which are unsupported; {}",
                formats::NEW_KEY
            ),
        ),
        // ring does not distinguish these causes.
        Some(rustls::Error::InvalidCertificate(CertificateError::BadSignature)) => io::Error::new(
            error.kind(),
            "invalid signature: it is by an untrusted CA, the wrong key, or an RSA key of fewer than 2048 bits",
        ),
        Some(cause) => io::Error::new(error.kind(), explain(cause)),
        None => error,
    }
}

/// Creates an acceptor from the files, and returns it with the validity of its chain.
fn read(files: &TlsFiles, protocols: &[&str]) -> Result<(TlsAcceptor, Validity), TlsError> {
    let identity = pem::server_identity(&files.cert_file, &files.key_file)?;
    let validity = Validity::of(&identity.cert).map_err(|cause| unusable(files, &cause))?;
    if identity.cert.first().and_then(Version1::parse).is_some() {
        tracing::warn!("{}", formats::version_1(&files.cert_file, &files.key_file));
    }
    Ok((acceptor(files, protocols, identity)?, validity))
}

fn unusable(files: &TlsFiles, cause: &dyn std::error::Error) -> TlsError {
    TlsError::Certificate { path: files.cert_file.display().to_string(), cause: cause.to_string() }
}

#[expect(deprecated, reason = "ring has no post-quantum algorithms, but builds without cmake")]
fn default_provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

fn acceptor(files: &TlsFiles, protocols: &[&str], identity: CertifiedKey) -> Result<TlsAcceptor, TlsError> {
    let unusable = |cause: rustls::Error| unusable(files, &cause);
    let builder = ServerConfig::builder_with_provider(Arc::new(default_provider()))
        .with_safe_default_protocol_versions()
        .map_err(unusable)?;
    let builder = match &files.client_ca_file {
        Some(path) => builder
            .with_client_cert_verifier(Arc::new(ClientVerifier::open(path, files.client_cert_optional)?)),
        None => builder.with_no_client_auth(),
    };
    let mut config = builder.with_cert_resolver(Arc::new(SingleCertAndKey::from(identity)));
    if files.client_ca_file.is_some() {
        // Sessions are not resumed, so that every connection checks the certificate.
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
    }
    config.alpn_protocols = protocols.iter().map(|name| name.as_bytes().to_vec()).collect();
    Ok(TlsAcceptor::from(Arc::new(config)))
}
