//! `[node_tls]`: the files with which nodes use TLS to each other. The `tls_…` keys of `[cluster.network]`
//! mean the same.
//!
//! Must never: read the files, or take a configuration in which the other node's certificate is not checked.

use std::path::PathBuf;

use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::layer::{Located, Origin, Setting};
use super::section::Section;
use super::shown::at;
use super::tls::path;

/// How nodes use TLS to each other.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeTlsConfig {
    /// The node's certificate, then the intermediate certificates up to its CA; PEM.
    pub cert_file: PathBuf,
    /// The private key of the first certificate; PEM.
    pub key_file: PathBuf,
    /// The CAs that sign the certificates of the other nodes; PEM.
    pub ca_file: PathBuf,
    /// Whether connections from nodes without TLS are rejected.
    pub required: bool,
}

/// The settings as the file has them: all three files or none.
#[derive(Debug, Clone, Default)]
pub(super) struct NodeTlsSettings {
    cert_file: Setting<PathBuf>,
    key_file: Setting<PathBuf>,
    ca_file: Setting<PathBuf>,
    required: Setting<bool>,
}

impl NodeTlsSettings {
    /// Reads the table `[node_tls]`, which begins at `table`.
    pub(super) fn from_section(mut section: Section<'_>, table: &Origin) -> Result<Self, ConfigError> {
        let settings = Self {
            cert_file: path(section.text("cert_file")?),
            key_file: path(section.text("key_file")?),
            ca_file: path(section.text("ca_file")?),
            required: section.boolean("required")?,
        };
        section.finish()?;
        let keys = ["node_tls.cert_file", "node_tls.key_file", "node_tls.ca_file"];
        settings.complete(table, keys)
    }

    /// Returns these settings, or else those of `[cluster.network]`. To set both is a mistake.
    pub(super) fn or_network(self, network: &mut Section<'_>) -> Result<Self, ConfigError> {
        let (enabled, verify) = (network.boolean("tls_enabled")?, network.boolean("verify_peer")?);
        let older = Self {
            cert_file: path(network.text("tls_cert_path")?),
            key_file: path(network.text("tls_key_path")?),
            ca_file: path(network.text("tls_ca_path")?),
            required: None,
        };
        let set = older.first().or(at(&verify)).or(at(&enabled));
        if let (Some(older), Some(table)) = (set, self.first()) {
            let problem = format!("TLS between nodes is also set at {table}");
            return Err(ConfigError::new(Kind::Contradiction, older, problem, "keep [node_tls] alone"));
        }
        let Some(Located { origin, .. }) = enabled.filter(|enabled| enabled.value) else {
            let checks = verify.filter(|verify| verify.value);
            return match older.first().or(at(&checks)) {
                None => Ok(self),
                Some(idle) => Err(ConfigError::new(
                    Kind::NoEffect,
                    idle,
                    "it has no effect without TLS between nodes",
                    "set cluster.network.tls_enabled = true, or remove this",
                )),
            };
        };
        if let Some(Located { value: false, origin }) = verify {
            let problem = "TLS protects nothing if the other node's certificate is not checked";
            let remedy = "remove it, and set tls_ca_path to the CA of the node certificates";
            return Err(ConfigError::new(Kind::Contradiction, &origin, problem, remedy));
        }
        let keys =
            ["cluster.network.tls_cert_path", "cluster.network.tls_key_path", "cluster.network.tls_ca_path"];
        older.complete(&origin, keys)
    }

    /// Returns where the first of the files was named.
    fn first(&self) -> Option<&Origin> {
        at(&self.cert_file).or(at(&self.key_file)).or(at(&self.ca_file))
    }

    /// Rejects the settings if a file is missing. `keys` are the names of the keys for certificate, private
    /// key and CA.
    fn complete(self, table: &Origin, keys: [&str; 3]) -> Result<Self, ConfigError> {
        let files = [&self.cert_file, &self.key_file, &self.ca_file];
        let what = ["the node's certificate", "its private key", "the CA of the node certificates"];
        let missing = files.into_iter().zip(what).zip(keys).find(|((file, _), _)| file.is_none());
        let Some(((_, what), key)) = missing else { return Ok(self) };
        let problem = format!("TLS between nodes needs {what}");
        Err(ConfigError::new(Kind::Missing, table, problem, format!("add {key} = \"/path/to/file.pem\"")))
    }

    /// Returns the source of each setting, by its name in the file.
    pub(super) fn origins(&self) -> [(&'static str, Option<&Origin>); 4] {
        [
            ("node_tls.cert_file", at(&self.cert_file)),
            ("node_tls.key_file", at(&self.key_file)),
            ("node_tls.ca_file", at(&self.ca_file)),
            ("node_tls.required", at(&self.required)),
        ]
    }

    pub(super) fn resolve(self) -> Option<NodeTlsConfig> {
        Some(NodeTlsConfig {
            cert_file: self.cert_file?.value,
            key_file: self.key_file?.value,
            ca_file: self.ca_file?.value,
            required: self.required.is_none_or(|required| required.value),
        })
    }
}

impl NodeTlsConfig {
    /// Every setting with its value, by its name in the file.
    pub(super) fn values(&self) -> [(&'static str, Option<String>); 4] {
        [
            ("node_tls.cert_file", Some(self.cert_file.display().to_string())),
            ("node_tls.key_file", Some(self.key_file.display().to_string())),
            ("node_tls.ca_file", Some(self.ca_file.display().to_string())),
            ("node_tls.required", Some(self.required.to_string())),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::super::section::SourceFile;
    use super::super::{NodeConfig, file, resolve};
    use super::*;

    const TABLE: &str = "[node_tls]\ncert_file = \"n.pem\"\nkey_file = \"n.key\"\nca_file = \"ca.pem\"\n";
    const NETWORK: &str = "[cluster.network]\ntls_enabled = true\ntls_cert_path = \"n.pem\"\n\
                           tls_key_path = \"n.key\"\ntls_ca_path = \"ca.pem\"\n";

    fn settle(text: &str) -> Result<NodeConfig, ConfigError> {
        resolve::resolve(file::parse_file(&SourceFile { name: "node.toml".into(), text: text.into() })?)
    }

    fn refusal(text: &str) -> String {
        settle(text).unwrap_err().to_string()
    }

    fn files(required: bool) -> NodeTlsConfig {
        let [cert_file, key_file, ca_file] = ["n.pem", "n.key", "ca.pem"].map(PathBuf::from);
        NodeTlsConfig { cert_file, key_file, ca_file, required }
    }

    #[test]
    fn nodes_speak_tls_if_files_are_configured_and_then_demand_it() {
        let node_tls = |text: &str| settle(text).unwrap().node_tls;
        assert_eq!(node_tls(""), None);
        assert_eq!(node_tls(TABLE), Some(files(true)));
        assert_eq!(node_tls(&format!("{TABLE}required = false\n")), Some(files(false)));
    }

    #[test]
    fn the_older_keys_mean_the_same() {
        let node_tls = |text: &str| settle(text).unwrap().node_tls;
        assert_eq!(node_tls(NETWORK), Some(files(true)));
        assert_eq!(node_tls(&format!("{NETWORK}verify_peer = true\n")), Some(files(true)));
        assert_eq!(node_tls("[cluster.network]\ntls_enabled = false\nverify_peer = false\n"), None);
        let view = settle(NETWORK).unwrap().view();
        let shown = view.entries.iter().find(|entry| entry.name == "node_tls.ca_file").unwrap();
        assert_eq!((shown.value.as_deref(), &*shown.origin), (Some("ca.pem"), "file node.toml, line 5"));
    }

    #[test]
    fn tls_without_a_check_of_the_other_node_is_refused() {
        assert_eq!(
            refusal(&format!("{NETWORK}verify_peer = false\n")),
            "node.toml, line 6, cluster.network.verify_peer: TLS protects nothing if the other node's certificate \
             is not checked; remove it, and set tls_ca_path to the CA of the node certificates"
        );
    }

    #[test]
    fn both_forms_at_once_are_a_contradiction() {
        for older in [NETWORK, "[cluster.network]\ntls_enabled = false\n"] {
            assert_eq!(
                refusal(&format!("{TABLE}{older}")),
                format!(
                    "node.toml, line {}: TLS between nodes is also set at node.toml, line 2, node_tls.cert_file; \
                     keep [node_tls] alone",
                    if older == NETWORK {
                        "7, cluster.network.tls_cert_path"
                    } else {
                        "6, cluster.network.tls_enabled"
                    }
                )
            );
        }
    }

    #[test]
    fn a_part_of_the_files_is_a_mistake() {
        assert_eq!(
            refusal("[node_tls]\ncert_file = \"n.pem\"\nkey_file = \"n.key\"\n"),
            "node.toml, line 1, node_tls: TLS between nodes needs the CA of the node certificates; \
             add node_tls.ca_file = \"/path/to/file.pem\""
        );
        assert_eq!(
            refusal("[cluster.network]\ntls_enabled = true\n"),
            "node.toml, line 2, cluster.network.tls_enabled: TLS between nodes needs the node's certificate; \
             add cluster.network.tls_cert_path = \"/path/to/file.pem\""
        );
        assert_eq!(
            refusal("[cluster.network]\ntls_ca_path = \"ca.pem\"\n"),
            "node.toml, line 2, cluster.network.tls_ca_path: it has no effect without TLS between nodes; \
             set cluster.network.tls_enabled = true, or remove this"
        );
    }
}
