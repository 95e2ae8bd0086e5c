//! The flags for a Kafka port that is secured by TLS or SASL.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use chronik_client::{Login, Security, Tls};
use chronik_tls::pem;
use clap::{Args, ValueEnum};

use crate::support::input::password_file;

/// The variable that holds the password, unless a file does.
pub const PASSWORD: &str = "CHRONIK_KAFKA_PASSWORD";

/// The flags for a secured Kafka.
#[derive(Debug, Clone, Default, Args)]
pub struct SecurityArgs {
    /// Connect with TLS
    #[arg(long)]
    pub tls: bool,

    /// CA certificates for verifying the brokers, instead of the system's; implies --tls
    #[arg(long, value_name = "FILE")]
    pub ca_file: Option<PathBuf>,

    /// Client certificate to present to the brokers; implies --tls
    #[arg(long, value_name = "FILE", requires = "key_file")]
    pub cert_file: Option<PathBuf>,

    /// Private key of that certificate
    #[arg(long, value_name = "FILE", requires = "cert_file")]
    pub key_file: Option<PathBuf>,

    /// Authenticate as this user
    #[arg(long, value_name = "NAME")]
    pub user: Option<String>,

    /// File that holds the password, instead of the environment variable
    #[arg(long, value_name = "FILE", requires = "user")]
    pub password_file: Option<PathBuf>,

    /// SASL mechanism
    #[arg(
        long,
        value_name = "MECHANISM",
        value_enum,
        ignore_case = true,
        default_value_t,
        requires = "user"
    )]
    pub sasl: Mechanism,
}

/// The SASL mechanism. PLAIN sends the password unprotected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub enum Mechanism {
    /// SCRAM-SHA-512
    #[default]
    #[value(name = "scram-sha-512")]
    ScramSha512,
    /// SCRAM-SHA-256
    #[value(name = "scram-sha-256")]
    ScramSha256,
    /// PLAIN, which sends the password to the broker: use only with --tls or on a trusted network
    Plain,
}

impl Mechanism {
    /// Kafka's name for it.
    pub fn name(self) -> &'static str {
        match self {
            Self::ScramSha512 => "SCRAM-SHA-512",
            Self::ScramSha256 => "SCRAM-SHA-256",
            Self::Plain => "PLAIN",
        }
    }
}

impl SecurityArgs {
    /// Reads the files and the password. `variable` is the value of the environment variable for the password.
    pub fn read(self, variable: Option<&str>) -> Result<Security> {
        let uses_tls = self.tls || self.ca_file.is_some() || self.cert_file.is_some();
        let tls = uses_tls.then(|| self.read_tls()).transpose()?;
        let login = match self.user {
            Some(user) => {
                let password = password(self.password_file.as_deref(), variable)?;
                Some(Login::new(self.sasl.name(), user, password)?)
            }
            None => None,
        };
        Ok(Security { tls, login, ..Security::default() })
    }

    fn read_tls(&self) -> Result<Tls> {
        let roots = self.ca_file.as_deref().map(pem::certificates).transpose()?;
        let files = self.cert_file.as_deref().zip(self.key_file.as_deref());
        let identity = files.map(|(cert, key)| pem::pair(cert, key)).transpose();
        Tls::new(roots, identity?)
    }
}

/// Reads the password from the file, or else takes the value of the variable.
pub fn password(file: Option<&Path>, variable: Option<&str>) -> Result<String> {
    let Some(path) = file else {
        return variable
            .map(str::to_owned)
            .with_context(|| format!("there is no password; set {PASSWORD} or pass --password-file"));
    };
    password_file(path)
}
