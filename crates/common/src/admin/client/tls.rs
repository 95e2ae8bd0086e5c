//! The certificates that a client of the admin API trusts, and the one that it presents.

use std::path::PathBuf;

use chronik_tls::pem;
use rustls::ClientConfig;

/// Certificate files for nodes that use TLS. Plain HTTP needs none.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ClientTls {
    /// The CAs that sign the nodes' certificates; no other is trusted. `None`: the system's CAs.
    pub ca_file: Option<PathBuf>,
    /// The client certificate, for nodes that ask for one.
    pub cert_file: Option<PathBuf>,
    /// The private key of that certificate.
    pub key_file: Option<PathBuf>,
}

impl ClientTls {
    /// Reads the files. The system's CAs are looked for only if there is an https address: a machine that has
    /// none can still speak plain HTTP.
    pub(super) fn read(&self, https: bool) -> Result<ClientConfig, String> {
        let roots = match &self.ca_file {
            Some(path) => Some(pem::certificates(path).map_err(|error| error.to_string())?),
            None if https => None,
            None => Some(Vec::new()),
        };
        let identity = match (&self.cert_file, &self.key_file) {
            (Some(cert), Some(key)) => Some(pem::pair(cert, key).map_err(|error| error.to_string())?),
            (None, None) => None,
            (Some(cert), None) => {
                return Err(format!("{} has no private key; specify one with --key-file", cert.display()));
            }
            (None, Some(key)) => {
                return Err(format!("{} has no certificate; specify one with --cert-file", key.display()));
            }
        };
        chronik_tls::https_config(roots, identity).map_err(|cause| format!("{cause}; check --ca-file"))
    }
}
