//! The certificate files of a port: the table `[admin_tls]`, and `tls` of a listener.
//!
//! Must never: read the files. The server of the port reads them, again and again, because certificates are renewed.

use std::path::PathBuf;

use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::layer::{Located, Origin, Setting};
use super::outside::Environment;
use super::section::Section;
use super::shown::at;

/// The files with which a port uses TLS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TlsFiles {
    /// The node's certificate, then the intermediate certificates up to its CA; PEM.
    pub cert_file: PathBuf,
    /// The private key of the first certificate; PEM.
    pub key_file: PathBuf,
    /// The CAs that must have signed the certificates of clients; `None`: clients need no certificate. PEM.
    pub client_ca_file: Option<PathBuf>,
    /// Whether clients without a certificate are served as well.
    pub client_cert_optional: bool,
}

/// The settings of one source, before defaults are applied.
#[derive(Debug, Clone, Default)]
pub(super) struct TlsSettings {
    cert_file: Setting<PathBuf>,
    key_file: Setting<PathBuf>,
    client_ca_file: Setting<PathBuf>,
    /// Where the table stands in the file, if there is one.
    table: Option<Origin>,
}

impl TlsSettings {
    /// Reads a table with the names of the files.
    pub(super) fn from_section(mut section: Section<'_>, table: Option<Origin>) -> Result<Self, ConfigError> {
        let settings = Self {
            cert_file: path(section.text("cert_file")?),
            key_file: path(section.text("key_file")?),
            client_ca_file: path(section.text("client_ca_file")?),
            table,
        };
        section.finish()?;
        Ok(settings)
    }

    /// Reads the environment variables for the admin API.
    pub(super) fn from_environment(environment: &Environment) -> Self {
        let set = |name| path(environment.setting(name));
        Self {
            cert_file: set("CHRONIK_ADMIN_TLS_CERT_FILE"),
            key_file: set("CHRONIK_ADMIN_TLS_KEY_FILE"),
            client_ca_file: set("CHRONIK_ADMIN_TLS_CLIENT_CA_FILE"),
            table: None,
        }
    }

    /// Merges these settings over `lower`, which supplies whatever they do not set.
    pub(super) fn over(self, lower: Self) -> Self {
        Self {
            cert_file: self.cert_file.or(lower.cert_file),
            key_file: self.key_file.or(lower.key_file),
            client_ca_file: self.client_ca_file.or(lower.client_ca_file),
            table: self.table.or(lower.table),
        }
    }

    /// Whether clients are asked for certificates.
    pub(super) fn knows_clients(&self) -> bool {
        self.client_ca_file.is_some()
    }

    /// Returns where each setting of the admin API was made, by its name in the file.
    pub(super) fn origins_of_admin(&self) -> [(&'static str, Option<&Origin>); 3] {
        [
            ("admin_tls.cert_file", at(&self.cert_file)),
            ("admin_tls.key_file", at(&self.key_file)),
            ("admin_tls.client_ca_file", at(&self.client_ca_file)),
        ]
    }

    /// Resolves the files. A part of them alone is a mistake, and so is an empty table. `table` is the
    /// table's name in the file, `port` names what is served.
    pub(super) fn resolve(self, table: &str, port: &str) -> Result<Option<TlsFiles>, ConfigError> {
        let missing = |set: &Origin, what, key: &str| {
            let remedy = format!("set {table}.{key} too, or remove this");
            ConfigError::new(Kind::Missing, set, format!("{port} has no {what} for TLS"), remedy)
        };
        match (self.cert_file, self.key_file, self.client_ca_file) {
            (None, None, None) => match &self.table {
                Some(table) => Err(missing(table, "certificate", "cert_file")),
                None => Ok(None),
            },
            (Some(cert), Some(key), client_ca) => Ok(Some(TlsFiles {
                cert_file: cert.value,
                key_file: key.value,
                client_ca_file: client_ca.map(|file| file.value),
                client_cert_optional: false,
            })),
            (Some(cert), None, _) => Err(missing(&cert.origin, "private key", "key_file")),
            (None, Some(other), _) | (None, None, Some(other)) => {
                Err(missing(&other.origin, "certificate", "cert_file"))
            }
        }
    }
}

pub(super) fn path(text: Setting<String>) -> Setting<PathBuf> {
    text.map(|text| Located::new(PathBuf::from(text.value), text.origin))
}
