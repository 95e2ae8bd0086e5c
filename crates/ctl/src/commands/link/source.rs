//! The flags that say how the nodes connect to a link's source. The files are read here, and their content is sent to the
//! cluster.

use std::path::{Path, PathBuf};

use chronik_admin_types::v1::{LinkConnection, LinkSasl, LinkTls};
use chronik_common::admin::command::CommandError;
use chronik_tls::pem;
use clap::Args;

use crate::support::call::Call;
use crate::support::kafka::bootstrap::Bootstrap;
use crate::support::kafka::security::{Mechanism, PASSWORD, password};

/// How the source is secured. The flags without `source` in their names concern this cluster's admin API.
#[derive(Debug, Clone, Args)]
pub struct SourceArgs {
    /// Connect to the source with TLS
    #[arg(long, requires = "bootstrap")]
    pub tls: bool,

    /// CA certificates for verifying the source's brokers, instead of those of the nodes' systems; implies --tls
    #[arg(long, value_name = "FILE", requires = "bootstrap")]
    pub source_ca_file: Option<PathBuf>,

    /// Client certificate to present to the source; implies --tls
    #[arg(long, value_name = "FILE", requires = "bootstrap", requires = "source_key_file")]
    pub source_cert_file: Option<PathBuf>,

    /// Private key of that certificate
    #[arg(long, value_name = "FILE", requires = "source_cert_file")]
    pub source_key_file: Option<PathBuf>,

    /// Authenticate at the source as this user
    #[arg(long, value_name = "NAME", requires = "bootstrap")]
    pub user: Option<String>,

    /// File that holds the password, instead of CHRONIK_KAFKA_PASSWORD
    #[expect(clippy::doc_markdown, reason = "this is the help text")]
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

    /// Use this entry of the nodes' credentials file, which can also be for OAUTHBEARER or Amazon MSK IAM
    #[arg(long, value_name = "NAME", requires = "bootstrap")]
    #[arg(conflicts_with_all = ["user", "password_file", "sasl", "source_ca_file", "source_cert_file", "source_key_file"])]
    pub credentials: Option<String>,
}

impl SourceArgs {
    pub(super) fn read(self, bootstrap: &Bootstrap, call: &Call<'_>) -> Result<LinkConnection, CommandError> {
        let unusable = |error: pem::PemError| CommandError::Usage(error.to_string());
        if let Some(path) = &self.source_ca_file {
            pem::certificates(path).map_err(unusable)?;
        }
        if let Some((certificate, key)) =
            self.source_cert_file.as_deref().zip(self.source_key_file.as_deref())
        {
            pem::pair(certificate, key).map_err(unusable)?;
        }
        let text = |path: Option<&Path>| path.map(pem::read_text).transpose().map_err(unusable);
        let tls = LinkTls {
            ca: text(self.source_ca_file.as_deref())?,
            certificate: text(self.source_cert_file.as_deref())?,
            key: text(self.source_key_file.as_deref())?,
        };
        let login = |user| {
            let password = password(self.password_file.as_deref(), call.session.environment.get(PASSWORD))?;
            anyhow::Ok(LinkSasl { mechanism: self.sasl.name().to_owned(), user, password })
        };
        Ok(LinkConnection {
            bootstrap: bootstrap.addresses.iter().map(ToString::to_string).collect(),
            tls: (self.tls || bootstrap.needs_tls || tls != LinkTls::default()).then_some(tls),
            sasl: self.user.map(login).transpose().map_err(CommandError::usage)?,
        })
    }
}
