//! Which nodes to ask, and with which key or token.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use chronik_admin_types::ADMIN_KEY_FILE;
use chronik_config::{
    ApiKey, CLUSTER_CONFIG_FILE, Environment, Flags, Formation, NodeConfig, SERVICE_VARIABLES_FILE, load,
};
use chronik_login::Login;
use chronik_util::{CommandLine, text_file};
use clap::{Args, ValueEnum};

use super::CommandError;
use crate::admin::client::{AdminClient, AdminUrl, ClientTls, Credential, Token};

/// The settings that locate a standalone node.
const ADDRESS_SETTINGS: [&str; 5] =
    ["admin_port", "bind.admin", "advertise.admin", "bind.kafka", "advertise.kafka"];

/// The arguments that every command has.
#[derive(Debug, Clone, Default, Args)]
pub struct CommonArgs {
    /// Admin API of a node, http://host:port or https://host:port; may be repeated, and the others are fallbacks
    #[arg(long, value_name = "URL")]
    pub admin: Vec<String>,

    /// A node's configuration file, used to find the nodes and this machine's admin API key
    #[arg(short, long, value_name = "FILE")]
    pub config: Option<PathBuf>,

    /// File that holds the admin API key
    #[arg(long, value_name = "FILE")]
    pub api_key_file: Option<PathBuf>,

    /// CA certificates for the nodes' certificates, instead of the system's
    #[arg(long, value_name = "FILE")]
    pub ca_file: Option<PathBuf>,

    /// Client certificate, for nodes that require one
    #[arg(long, value_name = "FILE")]
    pub cert_file: Option<PathBuf>,

    /// Private key of that certificate
    #[arg(long, value_name = "FILE")]
    pub key_file: Option<PathBuf>,

    /// Output format
    #[arg(short, long, value_enum, ignore_case = true, default_value_t)]
    pub output: Output,
}

/// How a response is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub enum Output {
    /// Human-readable text, fitted to the terminal; the layout may change
    #[default]
    Table,
    /// Text with all columns
    Wide,
    /// One JSON object; fields are only ever added
    Json,
    /// The same object as YAML
    Yaml,
    /// Names only, one per line
    Name,
}

impl Output {
    /// Whether a user reads the output. The formats for scripts must not change.
    pub fn is_for_people(self) -> bool {
        matches!(self, Self::Table | Self::Wide)
    }

    /// Whether a program parses the output, and the errors too.
    pub fn is_structured(self) -> bool {
        matches!(self, Self::Json | Self::Yaml)
    }
}

impl CommonArgs {
    /// Returns a client for the nodes that the flags, the environment or the configuration name.
    ///
    /// # Errors
    /// If a flag, a variable or the configuration cannot be used, or if there is no API key.
    pub fn client(&self, environment: &Environment) -> Result<AdminClient, CommandError> {
        let (urls, config) = self.target_nodes(environment)?;
        let mut tls = self.tls(environment);
        tls.ca_file = tls.ca_file.or_else(|| authority_of(config.as_ref()?));
        let credential = match self.find_token(environment)? {
            Some(token) => token,
            None => Credential::Key(self.find_key(environment, config)?),
        };
        let client = AdminClient::with_tls(urls, None, &tls).map_err(CommandError::Usage)?;
        Ok(client.with_credential(credential))
    }

    /// Returns the file of the CAs that [`Self::client`] trusts; `None` for those of the system.
    pub fn trusted_authorities(&self, environment: &Environment) -> Option<PathBuf> {
        self.tls(environment).ca_file.or_else(|| authority_of(&self.target_nodes(environment).ok()?.1?))
    }

    /// Returns the file in which the configured node will store the first key, if it has not done so yet.
    pub fn pending_key_file(&self, environment: &Environment) -> Option<PathBuf> {
        let path = self.target_nodes(environment).ok()?.1?.data_dir.join(ADMIN_KEY_FILE);
        path.try_exists().is_ok_and(|exists| !exists).then_some(path)
    }

    /// Returns the token of `CHRONIK_ADMIN_TOKEN`, of its `_FILE`, or of a context's login, unless a key is given.
    fn find_token(&self, environment: &Environment) -> Result<Option<Credential>, CommandError> {
        let key = environment.get("CHRONIK_ADMIN_API_KEY").or(environment.get("CHRONIK_ADMIN_API_KEY_FILE"));
        if self.api_key_file.is_some() || key.is_some() {
            return Ok(None);
        }
        if let Some(token) = environment.get("CHRONIK_ADMIN_TOKEN") {
            let token = Token::parse(token).map_err(|cause| {
                CommandError::Usage(format!(
                    "CHRONIK_ADMIN_TOKEN: {cause}; an API key belongs in CHRONIK_ADMIN_API_KEY"
                ))
            })?;
            return Ok(Some(Credential::Token(token)));
        }
        let file = environment.get("CHRONIK_ADMIN_TOKEN_FILE").map(|path| Credential::TokenFile(path.into()));
        Ok(file.or_else(|| {
            environment.get("CHRONIK_ADMIN_LOGIN_FILE").map(|path| Credential::Login(Login::at(path)))
        }))
    }

    /// Returns the addresses that [`Self::client`] contacts.
    ///
    /// # Errors
    /// If a flag, a variable or the configuration cannot be used.
    pub fn addresses(&self, environment: &Environment) -> Result<Vec<AdminUrl>, CommandError> {
        Ok(self.target_nodes(environment)?.0)
    }

    /// Takes each file from its flag, or else from its environment variable.
    fn tls(&self, environment: &Environment) -> ClientTls {
        let file =
            |flag: &Option<PathBuf>, name| flag.clone().or_else(|| environment.get(name).map(PathBuf::from));
        ClientTls {
            ca_file: file(&self.ca_file, "CHRONIK_ADMIN_CA_FILE"),
            cert_file: file(&self.cert_file, "CHRONIK_ADMIN_CERT_FILE"),
            key_file: file(&self.key_file, "CHRONIK_ADMIN_KEY_FILE"),
        }
    }

    /// Returns these arguments for another command line.
    pub fn as_typed(&self) -> CommandLine {
        let path = |path: &PathBuf| path.display().to_string();
        let admin = self.admin.iter().map(|url| ("--admin", url.clone()));
        let files = [
            ("--config", &self.config),
            ("--api-key-file", &self.api_key_file),
            ("--ca-file", &self.ca_file),
            ("--cert-file", &self.cert_file),
            ("--key-file", &self.key_file),
        ];
        let files = files.into_iter().filter_map(|(flag, file)| Some((flag, path(file.as_ref()?))));
        admin.chain(files).fold(CommandLine::default(), |line, (flag, value)| line.option(flag, value))
    }

    /// Returns the nodes to contact: those of `--admin`, else of `--config`, else of `CHRONIK_ADMIN_URL`, else of the file
    /// of the environment or of this machine's service, else this machine. Nodes from a configuration with
    /// `[admin_tls]` are contacted over TLS, and so are all nodes if there is a TLS option.
    fn target_nodes(
        &self,
        environment: &Environment,
    ) -> Result<(Vec<AdminUrl>, Option<NodeConfig>), CommandError> {
        self.config.as_deref().map(require_settings).transpose()?;
        let variable = environment.get("CHRONIK_ADMIN_URL").map(|urls| urls.split(',').map(str::trim));
        let named: Option<Vec<&str>> = match (self.admin.is_empty(), &self.config, variable) {
            (false, _, _) => Some(self.admin.iter().flat_map(|urls| urls.split(',')).collect()),
            (true, None, Some(urls)) => Some(urls.collect()),
            _ => None,
        };
        let has_tls_option = self.tls(environment) != ClientTls::default();
        if let Some(named) = named {
            return Ok((AdminUrl::parse_all(named, has_tls_option).map_err(CommandError::Usage)?, None));
        }
        let config = self.read_config(environment)?;
        let named_file = self.config.as_deref().or_else(|| environment.get("CHRONIK_CONFIG").map(Path::new));
        if let Some(path) = named_file {
            require_address(path, &config)?;
        }
        let tls = has_tls_option || config.admin_tls.is_some();
        let urls: Result<_, _> = config.admin_addresses().iter().map(|at| AdminUrl::of(at, tls)).collect();
        Ok((urls.map_err(CommandError::Usage)?, Some(config)))
    }

    fn read_config(&self, environment: &Environment) -> Result<NodeConfig, CommandError> {
        let of_the_service = Some(PathBuf::from(CLUSTER_CONFIG_FILE)).filter(|file| file.exists());
        let flags = Flags { config: self.config.clone(), default_config: of_the_service, ..Flags::default() };
        Ok(load(&flags, environment)?)
    }

    /// Returns the API key: from `--api-key-file`, else from `CHRONIK_ADMIN_API_KEY` or its `_FILE`, else from the data directory
    /// or the service's variables, which only the node's own user or root can read. Nodes that `--admin` names may be sent the key of a configuration
    /// that was named too, but never the key of this machine's service.
    fn find_key(
        &self,
        environment: &Environment,
        config: Option<NodeConfig>,
    ) -> Result<ApiKey, CommandError> {
        if let Some(path) = &self.api_key_file {
            return read_key(path).map_err(CommandError::Usage);
        }
        if let Some(key) = environment.get("CHRONIK_ADMIN_API_KEY") {
            return key
                .parse()
                .map_err(|error| CommandError::Usage(format!("CHRONIK_ADMIN_API_KEY: {error}")));
        }
        if let Some(path) = environment.get("CHRONIK_ADMIN_API_KEY_FILE") {
            return read_key(Path::new(path)).map_err(CommandError::Usage);
        }
        let names_both =
            !self.admin.is_empty() && (self.config.is_some() || environment.get("CHRONIK_CONFIG").is_some());
        let config = if names_both { Some(self.read_config(environment)?) } else { config };
        let Some(config) = config else {
            return Err(CommandError::NoKey("set CHRONIK_ADMIN_API_KEY or pass --api-key-file".into()));
        };
        let named = Flags { config: self.config.clone(), ..Flags::default() }.config_file(environment);
        let is_of_service = named.is_none_or(|path| path == Path::new(CLUSTER_CONFIG_FILE));
        let stored = read_key(&config.data_dir.join(ADMIN_KEY_FILE));
        stored.or_else(|why| is_of_service.then(key_of_service).flatten().ok_or(why)).map_err(|why| {
            CommandError::NoKey(format!("set CHRONIK_ADMIN_API_KEY or pass --api-key-file ({why})"))
        })
    }
}

/// Returns the first key from the variables of this machine's service.
fn key_of_service() -> Option<ApiKey> {
    let text = text_file::read(SERVICE_VARIABLES_FILE).ok()?;
    let value = text.lines().rev().find_map(|line| line.trim().strip_prefix("CHRONIK_ADMIN_API_KEY="))?;
    value.trim_matches(['"', '\'']).parse().ok()
}

/// Returns the CA of a node's admin API, if its certificate is in a directory that `cert create` has written.
fn authority_of(config: &NodeConfig) -> Option<PathBuf> {
    let certificate = &config.admin_tls.as_ref()?.cert_file;
    let [authority, of_nodes] = ["ca.pem", "nodes-ca.pem"].map(|name| certificate.with_file_name(name));
    (certificate.ends_with("server.pem") && authority.exists() && of_nodes.exists()).then_some(authority)
}

/// Rejects a configuration file that has only comments and white space, such as one whose download has failed.
///
/// # Errors
/// If the file is empty. Other faults are reported when it is loaded.
pub fn require_settings(path: &Path) -> Result<(), CommandError> {
    let is_blank = |line: &str| line.is_empty() || line.starts_with('#');
    // A pipe can be read only once.
    if path.is_file() && text_file::read(path).is_ok_and(|text| text.lines().map(str::trim).all(is_blank)) {
        let text = format!("{} has no settings; pass a node's configuration to --config", path.display());
        return Err(CommandError::Usage(text));
    }
    Ok(())
}

/// Rejects a configuration that leads to this machine only by default. That of a standalone node may have no address, but
/// then its data directory is here.
fn require_address(path: &Path, config: &NodeConfig) -> Result<(), CommandError> {
    let has_address = !matches!(config.formation, Formation::Standalone)
        || ADDRESS_SETTINGS.iter().any(|name| config.is_set(name));
    let has_node = || {
        // Only the node's user may be able to read the directory.
        let identity = std::fs::metadata(config.data_dir.join("identity.json"));
        identity.err().is_none_or(|error| error.kind() == ErrorKind::PermissionDenied)
    };
    if has_address || (path.is_file() && has_node()) {
        return Ok(());
    }
    Err(CommandError::Usage(format!(
        "{} has no address, and no node has its data in {}; name a node's configuration, or pass --admin",
        path.display(),
        config.data_dir.display()
    )))
}

fn read_key(path: &Path) -> Result<ApiKey, String> {
    let text = text_file::read(path).map_err(|error| format!("{}: {error}", path.display()))?;
    text.parse().map_err(|error| format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hint_repeats_the_arguments_as_a_shell_takes_them() {
        let common = CommonArgs {
            admin: vec!["http://a:1".into(), "b:2".into()],
            api_key_file: Some("/my keys/it's".into()),
            ca_file: Some("ca.pem".into()),
            ..CommonArgs::default()
        };
        assert_eq!(
            common.as_typed().to_string(),
            r"--admin http://a:1 --admin b:2 --api-key-file '/my keys/it'\''s' --ca-file ca.pem"
        );
        let common = CommonArgs { config: Some("/etc/chronik/node1.toml".into()), ..CommonArgs::default() };
        assert_eq!(common.as_typed().to_string(), "--config /etc/chronik/node1.toml");
    }

    #[test]
    fn a_configuration_that_names_no_node_does_not_mean_localhost() {
        let folder = tempfile::tempdir().unwrap();
        let (file, data) = (folder.path().join("node.toml"), folder.path().join("data"));
        let environment = Environment::from_iter([("CHRONIK_DATA_DIR", data.to_str().unwrap())]);
        let first_node = |text: &str| {
            std::fs::write(&file, text).unwrap();
            let common = CommonArgs { config: Some(file.clone()), ..CommonArgs::default() };
            common.target_nodes(&environment).map(|(urls, _)| urls[0].to_string()).map_err(|e| e.to_string())
        };
        assert!(first_node("node_id = 1\n").unwrap_err().contains("has no address"));
        assert_eq!(first_node("[advertise]\nadmin = \"a:1\"\n").unwrap(), "http://a:1");

        std::fs::create_dir(&data).unwrap();
        std::fs::write(data.join("identity.json"), "{}").unwrap();
        assert_eq!(first_node("node_id = 1\n").unwrap(), "http://localhost:10001");
        for text in ["", " \r\n", "# node_id = 1\n", "\u{feff}", "\u{feff}# a comment"] {
            assert!(first_node(text).unwrap_err().contains("has no settings"), "{text:?}");
        }
        let device = CommonArgs { config: Some("/dev/null".into()), ..CommonArgs::default() };
        assert_eq!(device.target_nodes(&environment).unwrap_err().exit_code(), 2);
    }

    #[test]
    fn the_flag_takes_a_list_as_the_variable_does() {
        let common =
            CommonArgs { admin: vec!["a:1, https://b:2".into(), "c:3".into()], ..CommonArgs::default() };
        let (urls, _) = common.target_nodes(&Environment::default()).unwrap();
        let urls: Vec<_> = urls.iter().map(ToString::to_string).collect();
        assert_eq!(urls, ["http://a:1", "https://b:2", "http://c:3"]);
    }

    #[test]
    fn a_tls_option_implies_https() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("node.toml");
        std::fs::write(&file, "[advertise]\nadmin = \"a:1\"\n").unwrap();
        for variable in ["CHRONIK_ADMIN_CA_FILE", "CHRONIK_ADMIN_CERT_FILE", "CHRONIK_ADMIN_KEY_FILE"] {
            let urls = |common: CommonArgs| {
                let urls = common.addresses(&Environment::from_iter([(variable, "some.pem")]));
                urls.map(|urls| urls.iter().map(ToString::to_string).collect::<Vec<_>>())
            };
            let named = |admin: &str| urls(CommonArgs { admin: vec![admin.into()], ..CommonArgs::default() });
            assert_eq!(named("a:1,http://b:2").unwrap(), ["https://a:1", "http://b:2"]);
            assert_eq!(named("http://a:1").unwrap_err().exit_code(), 2);
            let configured = CommonArgs { config: Some(file.clone()), ..CommonArgs::default() };
            assert_eq!(urls(configured).unwrap(), ["https://a:1"]);
        }
    }
}
