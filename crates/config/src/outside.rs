//! Settings that come from outside the file: environment variables and flags.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::str::FromStr;

use super::declaration::DeclaredValues;
use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::ignored_variables::is_service_link;
use super::layer::{Addresses, Layer, Located, Origin, Setting};
use super::log_format::log_format;
use super::object_store::ObjectStoreSettings;
use super::section::parse;
use super::tls::TlsSettings;
use super::tls::path;
use super::{ApiKey, NODE_IDS, Peer, placeholders};
use chronik_util::{HostPort, input, text_file};

/// Each of these names a file that holds the value of the variable without `_FILE`.
const FILE_VARIABLES: [&str; 5] = [
    "CHRONIK_ADMIN_API_KEY_FILE",
    "CHRONIK_ADVERTISE_FILE",
    "CHRONIK_JOIN_SECRET_FILE",
    "S3_ACCESS_KEY_FILE",
    "S3_SECRET_KEY_FILE",
];

/// Environment variables by name. An empty one counts as unset.
#[derive(Debug, Clone, Default)]
pub struct Environment(BTreeMap<String, String>);

impl Environment {
    /// Returns the variables of this process. Bytes that are not UTF-8 are replaced by a readable character,
    /// and the value is rejected where a setting needs it. `HOSTNAME` defaults to the name of this machine.
    pub fn of_process() -> Self {
        let readable = |s: std::ffi::OsString| s.to_string_lossy().into_owned();
        let variables: Self =
            std::env::vars_os().map(|(name, value)| (readable(name), readable(value))).collect();
        variables.or("HOSTNAME", rustix::system::uname().nodename().to_string_lossy())
    }

    /// Returns the value of one variable; `None` if it is unset or empty.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str).filter(|value| !value.is_empty())
    }

    /// Returns the names of the variables that are set, in order.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str).filter(|name| self.get(name).is_some())
    }

    /// Returns the same environment without the variables that Kubernetes sets for services. Those of a service
    /// `chronik-probe` include the name of a setting.
    pub(super) fn without_service_links(mut self) -> Self {
        self.0.retain(|name, value| !is_service_link(name, value));
        self
    }

    pub(super) fn setting(&self, name: &'static str) -> Setting<String> {
        let supplies = |file: &&str| file.strip_suffix("_FILE") == Some(name) && self.get(file).is_some();
        let origin = Origin::Variable(FILE_VARIABLES.into_iter().find(supplies).unwrap_or(name));
        self.get(name).map(|value| Located::new(value.to_owned(), origin))
    }

    /// Returns a variable with its placeholders replaced.
    pub(super) fn expanded(&self, name: &'static str) -> Result<Setting<String>, ConfigError> {
        self.setting(name).map(|text| placeholders::expand(text, self.get("HOSTNAME"))).transpose()
    }

    /// Returns the same environment with the variables that `…_FILE` variables supply.
    pub(super) fn with_files(mut self) -> Result<Self, ConfigError> {
        for variable in FILE_VARIABLES {
            let (Some(path), Some(name)) = (self.setting(variable), variable.strip_suffix("_FILE")) else {
                continue;
            };
            let error = |kind, problem: String, remedy| ConfigError::new(kind, &path.origin, problem, remedy);
            if self.get(name).is_some() {
                return Err(error(Kind::Contradiction, format!("{name} is also set"), "keep one of the two"));
            }
            let text = text_file::read(&path.value).map_err(|cause| {
                if cause.kind() == ErrorKind::InvalidData {
                    let problem = format!("{} is not text", path.value);
                    return error(Kind::Unreadable, problem, "save it as UTF-8");
                }
                let problem = format!("cannot read {}: {cause}", path.value);
                error(Kind::Unreadable, problem, "check the path and its permissions")
            })?;
            let value = text.trim();
            if value.is_empty() {
                return Err(error(
                    Kind::BadValue,
                    format!("{} is empty", path.value),
                    "write the value into it",
                ));
            }
            self = self.or(name, value);
        }
        Ok(self)
    }

    /// Returns the same environment with `name` set to `value`, unless it was set already.
    #[must_use]
    pub fn or(mut self, name: &str, value: impl Into<String>) -> Self {
        if self.get(name).is_none() {
            self.0.insert(name.to_owned(), value.into());
        }
        self
    }

    /// Returns the same environment with `name` unset.
    #[must_use]
    pub fn without(mut self, name: &str) -> Self {
        self.0.remove(name);
        self
    }
}

impl<N: Into<String>, V: Into<String>> FromIterator<(N, V)> for Environment {
    fn from_iter<I: IntoIterator<Item = (N, V)>>(variables: I) -> Self {
        Self(variables.into_iter().map(|(name, value)| (name.into(), value.into())).collect())
    }
}

/// What was given on the command line.
#[derive(Debug, Clone, Default)]
pub struct Flags {
    /// `--config`.
    pub config: Option<PathBuf>,
    /// The file to read if neither `--config` nor `CHRONIK_CONFIG` names one;
    /// `None`: no file.
    pub default_config: Option<PathBuf>,
    /// `--data-dir`.
    pub data_dir: Option<PathBuf>,
    /// `--node-id`.
    pub node_id: Option<i32>,
    /// `--bind`, as `CHRONIK_BIND`.
    pub bind: Option<String>,
    /// `--advertise`, as `CHRONIK_ADVERTISE`.
    pub advertise: Option<String>,
}

impl Flags {
    /// Returns the configuration file to read, if any.
    pub fn config_file(&self, environment: &Environment) -> Option<PathBuf> {
        let named = environment.get("CHRONIK_CONFIG").map(PathBuf::from);
        self.config.clone().or(named).or_else(|| self.default_config.clone())
    }
}

pub(super) fn from_flags(flags: &Flags) -> Result<Layer, ConfigError> {
    let node_id = flags.node_id.map(|id| Located::new(id, Origin::Flag("--node-id")));
    if let Some(id) = &node_id
        && !NODE_IDS.contains(&i64::from(id.value))
    {
        return Err(out_of_range(&id.origin, &id.value.to_string(), &NODE_IDS));
    }
    let text = |value: &Option<String>, name| value.clone().map(|v| Located::new(v, Origin::Flag(name)));
    Ok(Layer {
        node_id,
        data_dir: flags.data_dir.clone().map(|path| Located::new(path, Origin::Flag("--data-dir"))),
        bind: host_for_all(text(&flags.bind, "--bind"))?,
        advertise: host_for_all(text(&flags.advertise, "--advertise"))?,
        ..Layer::default()
    })
}

pub(super) fn from_environment(environment: &Environment) -> Result<Layer, ConfigError> {
    Ok(Layer {
        node_id: number(environment.expanded("CHRONIK_NODE_ID")?)?,
        data_dir: path(environment.setting("CHRONIK_DATA_DIR")),
        replication_factor: number(environment.setting("CHRONIK_REPLICATION_FACTOR"))?,
        min_insync_replicas: number(environment.setting("CHRONIK_MIN_INSYNC_REPLICAS"))?,
        bind: host_for_all(environment.expanded("CHRONIK_BIND")?)?,
        advertise: host_for_all(environment.expanded("CHRONIK_ADVERTISE")?)?,
        peers: environment.setting("CHRONIK_CLUSTER_PEERS").map(peers).transpose()?,
        log_format: log_format(environment.setting("CHRONIK_LOG_FORMAT"))?,
        declared: DeclaredValues::from_environment(environment)?,
        hostname: environment.get("HOSTNAME").map(str::to_owned),
        admin_api_key: environment.setting("CHRONIK_ADMIN_API_KEY").map(api_key).transpose()?,
        admin_tls: TlsSettings::from_environment(environment),
        object_store: ObjectStoreSettings::from_environment(environment)?,
        newest_feature_level: whole_number(environment.setting("CHRONIK_NEWEST_FEATURE_LEVEL"), 19..=255)?,
        ..Layer::default()
    })
}

/// Reads a node id or a replication factor. Neither can be greater than the largest possible number of nodes.
fn number<T: TryFrom<i64>>(text: Setting<String>) -> Result<Setting<T>, ConfigError> {
    whole_number(text, NODE_IDS)
}

/// Reads an integer within a range. A variable whose name ends with its unit also takes a duration or a size.
pub(super) fn whole_number<T: TryFrom<i64>>(
    text: Setting<String>,
    range: RangeInclusive<i64>,
) -> Result<Setting<T>, ConfigError> {
    let Some(text) = text else { return Ok(None) };
    let in_unit = match &text.origin {
        Origin::Variable(name) => match name.rsplit('_').next() {
            Some("MS") => Some(input::milliseconds(&text.value)),
            Some("BYTES" | "SIZE") => Some(input::bytes(&text.value)),
            _ if name.ends_with("_RATE") || name.ends_with("_BYTES_PER_SECOND") => {
                Some(input::bytes(text.value.trim().trim_end_matches("/s")))
            }
            _ => None,
        },
        _ => None,
    };
    let in_unit = in_unit.transpose().map_err(|why| {
        let (problem, remedy) = why.split_once("; ").unwrap_or((&why, "correct the value"));
        ConfigError::new(Kind::BadValue, &text.origin, problem.to_owned(), remedy.to_owned())
    })?;
    let number = in_unit.or_else(|| i64::from_str(text.value.trim()).ok()).filter(|n| range.contains(n));
    match number.and_then(|n| T::try_from(n).ok()) {
        Some(number) => Ok(Some(Located::new(number, text.origin))),
        None => Err(out_of_range(&text.origin, &text.value, &range)),
    }
}

fn out_of_range(origin: &Origin, value: &str, range: &RangeInclusive<i64>) -> ConfigError {
    let remedy = format!("use an integer from {} to {}", range.start(), range.end());
    ConfigError::new(Kind::BadValue, origin, format!("\"{value}\" is not a valid value"), remedy)
}

/// Reads `true` or `false`, in any of their usual spellings.
pub(super) fn boolean(text: Setting<String>) -> Result<Setting<bool>, ConfigError> {
    let Some(text) = text else { return Ok(None) };
    let Some(value) = input::boolean(&text.value) else {
        let problem = format!("{:?} is not a boolean", text.value);
        return Err(ConfigError::new(Kind::BadValue, &text.origin, problem, "use true or false"));
    };
    Ok(Some(Located::new(value, text.origin)))
}

/// Reads `host`, or `host:port` with the port for Kafka clients.
fn host_for_all(text: Setting<String>) -> Result<Addresses, ConfigError> {
    let Some(text) = text else { return Ok(Addresses::default()) };
    if let Ok(kafka) = text.value.parse::<HostPort>() {
        let host = Some(Located::new(kafka.host.clone(), text.origin.clone()));
        return Ok(Addresses { host, kafka: Some(Located::new(kafka, text.origin)), ..Addresses::default() });
    }
    let host = host(text.clone()).map_err(|_| {
        let problem = format!("\"{}\" is neither a host nor host:port", text.value);
        let remedy = "use a host name or an IP address, optionally with the Kafka port";
        ConfigError::new(Kind::BadValue, &text.origin, problem, remedy)
    })?;
    Ok(Addresses { host: Some(host), ..Addresses::default() })
}

/// Reads a host name or an IP address.
pub(super) fn host(text: Located<String>) -> Result<Located<String>, ConfigError> {
    let bare = text.value.trim_start_matches('[').trim_end_matches(']');
    let address = HostPort::new(bare, 1).to_string().parse::<HostPort>().map_err(|_| {
        let problem = format!("\"{}\" is not a host", text.value.escape_debug());
        ConfigError::new(
            Kind::BadValue,
            &text.origin,
            problem,
            "use a host name or an IP address, without a port",
        )
    })?;
    Ok(Located::new(address.host, text.origin))
}

/// Reads `host:kafka:wal:raft,…`. The ids of these nodes count from 1.
fn peers(text: Located<String>) -> Result<Located<Vec<Located<Peer>>>, ConfigError> {
    let entries: Vec<_> = text.value.split(',').map(str::trim).collect();
    if entries.len() as i64 > *NODE_IDS.end() {
        let problem = format!("{} peers are listed", entries.len());
        let remedy = format!("a cluster has at most {} nodes", NODE_IDS.end());
        return Err(ConfigError::new(Kind::BadValue, &text.origin, problem, remedy));
    }
    let peers = (1..).zip(entries).map(|(id, entry)| match peer(id, entry) {
        Some(peer) => Ok(Located::new(peer, text.origin.clone())),
        None => Err(ConfigError::new(
            Kind::BadValue,
            &text.origin,
            format!("\"{entry}\" is not a peer"),
            "write each as host:kafka_port:wal_port:raft_port, separated by commas",
        )),
    });
    let peers = peers.collect::<Result<_, _>>()?;
    Ok(Located::new(peers, text.origin))
}

fn peer(id: i32, entry: &str) -> Option<Peer> {
    let mut parts = entry.rsplitn(4, ':');
    let (raft, wal, kafka, host) = (parts.next()?, parts.next()?, parts.next()?, parts.next()?);
    let at = |port: &str| format!("{host}:{port}").parse().ok();
    Some(Peer { id, kafka: at(kafka)?, wal: at(wal)?, raft: at(raft)? })
}

fn api_key(text: Located<String>) -> Result<Located<ApiKey>, ConfigError> {
    parse(text, "use at least 8 printable ASCII characters without spaces")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn variable(name: &'static str, value: &str) -> Setting<String> {
        Environment::default().or(name, value).setting(name)
    }

    #[test]
    fn variables_take_the_unit_of_their_name() {
        let read =
            |name, value| whole_number::<i64>(variable(name, value), -1..=1 << 40).ok()?.map(|n| n.value);
        assert_eq!(read("CHRONIK_LOG_RETENTION_MS", "7d"), Some(604_800_000));
        assert_eq!(read("CHRONIK_LOG_RETENTION_MS", "-1"), Some(-1));
        assert_eq!(read("CHRONIK_LOG_RETENTION_BYTES", "1 GB"), Some(1_000_000_000));
        assert_eq!(read("CHRONIK_WAL_SEGMENT_SIZE", "64MiB"), Some(64 << 20));
        assert_eq!(read("CHRONIK_REPLICA_MOVE_RATE", "16 MiB/s"), Some(16 << 20));
        assert_eq!(read("CHRONIK_LOG_RETENTION_BYTES", "2TiB"), None);
        assert_eq!(read("CHRONIK_THREADS", "1kB"), None);
        assert!(boolean(variable("CHRONIK_AUTO_REBALANCE", "TRUE")).unwrap().unwrap().value);
    }

    #[test]
    fn a_secret_that_is_not_text_is_rejected_with_the_cause() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, b"s\xe4c").unwrap();
        let environment = Environment::default().or("S3_SECRET_KEY_FILE", file.path().to_str().unwrap());
        let error = environment.with_files().unwrap_err().to_string();
        assert!(error.ends_with("is not text; save it as UTF-8"), "{error}");
    }
}
