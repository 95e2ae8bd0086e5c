//! Finds the variables that were meant for a node, and have no effect. One that resembles a setting stops the start,
//! because the node would run with a default instead. Any other with the prefix `CHRONIK_` causes a warning.
//!
//! Must never: apply such a variable, show its value, which may be a secret, or reject a variable of another program.

use chronik_util::nearest;

use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::layer::Origin;
use super::{Environment, NodeConfig, settings};

const PREFIX: &str = "CHRONIK_";
/// The longest name that a message quotes, in characters.
const MAX_QUOTED: usize = 100;
/// A shorter name is a misspelling only with a single wrong letter: `BROKER_URL` does not mean `BROKER_ID`.
const LONG_NAME: usize = 12;

/// The settings without a declaration that have a variable.
const UNDECLARED: &[(&str, &str)] = &[
    ("admin_api_key", "CHRONIK_ADMIN_API_KEY"),
    ("admin_tls.cert_file", "CHRONIK_ADMIN_TLS_CERT_FILE"),
    ("admin_tls.client_ca_file", "CHRONIK_ADMIN_TLS_CLIENT_CA_FILE"),
    ("admin_tls.key_file", "CHRONIK_ADMIN_TLS_KEY_FILE"),
    ("advertise.kafka", "CHRONIK_ADVERTISE"),
    ("bind.kafka", "CHRONIK_BIND"),
    ("data_dir", "CHRONIK_DATA_DIR"),
    ("log_format", "CHRONIK_LOG_FORMAT"),
    ("min_insync_replicas", "CHRONIK_MIN_INSYNC_REPLICAS"),
    ("node_id", "CHRONIK_NODE_ID"),
    ("object_store.access_key", "S3_ACCESS_KEY"),
    ("object_store.backend", "OBJECT_STORE_BACKEND"),
    ("object_store.bucket", "S3_BUCKET"),
    ("object_store.cache_bytes", "OBJECT_STORE_CACHE_BYTES"),
    ("object_store.endpoint", "S3_ENDPOINT"),
    ("object_store.keep_deleted_ms", "OBJECT_STORE_KEEP_DELETED_MS"),
    ("object_store.path_style", "S3_PATH_STYLE"),
    ("object_store.prefix", "S3_PREFIX"),
    ("object_store.region", "S3_REGION"),
    ("object_store.secret_key", "S3_SECRET_KEY"),
    ("peers", "CHRONIK_CLUSTER_PEERS"),
    ("replication_factor", "CHRONIK_REPLICATION_FACTOR"),
];

/// The settings without a variable of their own.
const FILE_ONLY: &[&str] = &[
    "acl.allow_everyone_if_no_acl_found",
    "acl.enabled",
    "acl.super_users",
    "advertise.admin",
    "advertise.raft",
    "advertise.wal",
    "bind.admin",
    "bind.raft",
    "bind.wal",
    "cluster.seed_nodes",
    "cluster.storage.wal_dir",
    "health.disk_full_percent",
    "health.disk_low_percent",
    "listeners",
    "node_tls.ca_file",
    "node_tls.cert_file",
    "node_tls.key_file",
    "node_tls.required",
    "oauthbearer.ca_file",
    "oauthbearer.expected_audience",
    "oauthbearer.expected_issuer",
    "oauthbearer.jwks_endpoint_url",
    "oauthbearer.sub_claim_name",
    "oidc.audience",
    "oidc.ca_file",
    "oidc.grants",
    "oidc.issuer",
    "oidc.jwks_endpoint_url",
    "oidc.name",
    "oidc.name_claim",
];

/// The variables that a node reads beside those of settings.
const NODE_VARIABLES: &[&str] = &[
    "CHRONIK_ADMIN_API_KEY_FILE",
    "CHRONIK_ADVERTISE_FILE",
    "CHRONIK_CONFIG",
    "CHRONIK_CONFIG_TOML",
    "CHRONIK_DEFAULT_DATA_DIR",
    "CHRONIK_JOIN_SECRET_FILE",
    "CHRONIK_NEWEST_FEATURE_LEVEL",
    "S3_ACCESS_KEY_FILE",
    "S3_SECRET_KEY_FILE",
];

/// The variables of programs that share a shell or a container with a node, without the prefix.
const TOOL_VARIABLES: &[&str] = &[
    // chronikctl
    "ADMIN_CA_FILE",
    "ADMIN_CERT_FILE",
    "ADMIN_KEY_FILE",
    "ADMIN_LOGIN_FILE",
    "ADMIN_TOKEN",
    "ADMIN_TOKEN_FILE",
    "ADMIN_URL",
    "ASSUMED_NODES",
    "CONTEXT",
    "DEPLOYED_NODES",
    "KAFKA_PASSWORD",
    "SCHEMA_REGISTRY_CA_FILE",
    "SCHEMA_REGISTRY_PASSWORD",
    "SCHEMA_REGISTRY_PASSWORD_FILE",
    "SCHEMA_REGISTRY_TIMEOUT",
    "SCHEMA_REGISTRY_URL",
    "SCHEMA_REGISTRY_USER",
    // The build, and the scripts in `tests`
    "BUILD_COMMIT",
    "CHECK",
    "CONGESTION_CONTROL",
    "CTL",
    "DIFFERENTIAL_SEEDS",
    "DNS_DELAY",
    "HANDOVERS",
    "KILL_ROUNDS",
    "LAG_PARTITIONS",
    "OLDER_SERVER",
    "OVERLOAD_SECONDS",
    "PROFILE",
    "SERVER",
    "SHAPE_ROUNDS",
    "SIMULATOR",
    "SNAPSHOT_BYTES",
    "TEST_LOGS",
    "TRANSACTIONS",
];

/// The settings on data and access that Kafka's images take as `KAFKA_…` or `KAFKA_CFG_…`. No client of Kafka has
/// them, so such a variable is left over from the broker that this node replaces.
const KAFKA_BROKER_VARIABLES: &[&str] = &[
    "AUTHORIZER_CLASS_NAME",
    "AUTO_CREATE_TOPICS_ENABLE",
    "BROKER_RACK",
    "DEFAULT_REPLICATION_FACTOR",
    "LOG_DIRS",
    "LOG_RETENTION_BYTES",
    "LOG_RETENTION_HOURS",
    "LOG_RETENTION_MINUTES",
    "LOG_RETENTION_MS",
    "MIN_INSYNC_REPLICAS",
    "NUM_PARTITIONS",
    "OFFSETS_RETENTION_MINUTES",
    "SASL_ENABLED_MECHANISMS",
    "SSL_CLIENT_AUTH",
    "SUPER_USERS",
];

/// Kafka's names and likely guesses, each with the variable or the setting that replaces it.
const ALIASES: &[(&str, &str)] = &[
    ("advertised.listeners", "CHRONIK_ADVERTISE"),
    ("allow.everyone.if.no.acl.found", "acl.allow_everyone_if_no_acl_found"),
    ("authorizer.class.name", "acl.enabled"),
    ("auto.create.topics", "CHRONIK_AUTO_CREATE_TOPICS_ENABLE"),
    ("broker.id", "CHRONIK_NODE_ID"),
    ("config.file", "CHRONIK_CONFIG"),
    ("controller.quorum.voters", "CHRONIK_CLUSTER_PEERS"),
    ("default.replication.factor", "CHRONIK_REPLICATION_FACTOR"),
    ("kafka.port", "CHRONIK_BIND"),
    ("listener.security.protocol.map", "listeners"),
    ("log.dirs", "CHRONIK_DATA_DIR"),
    ("log.retention.hours", "CHRONIK_LOG_RETENTION_MS"),
    ("log.retention.minutes", "CHRONIK_LOG_RETENTION_MS"),
    ("min.isr", "CHRONIK_MIN_INSYNC_REPLICAS"),
    ("port", "CHRONIK_BIND"),
    ("retention.days", "CHRONIK_LOG_RETENTION_MS"),
    ("retention.hours", "CHRONIK_LOG_RETENTION_MS"),
    ("sasl.enabled", "listeners"),
    ("sasl.enabled.mechanisms", "listeners"),
    ("seed.nodes", "cluster.seed_nodes"),
    ("ssl.client.auth", "listeners"),
    ("ssl.keystore.location", "listeners"),
    ("ssl.truststore.location", "listeners"),
    ("super.users", "acl.super_users"),
    ("wal.dir", "cluster.storage.wal_dir"),
];

/// Returns an error for each variable that has no effect and stands for a setting, and a warning for each other one
/// that has the prefix. Both are in the order of the names.
pub(super) fn check(environment: &Environment, config: &NodeConfig) -> (Vec<ConfigError>, Vec<String>) {
    let (mut errors, mut warnings) = (Vec::new(), Vec::new());
    for name in environment.names().filter(|name| !is_read(name)) {
        let upper = name.to_ascii_uppercase();
        let has_prefix = upper.starts_with(PREFIX);
        let meant = if has_prefix { suggestion(&upper) } else { suggestion_without_prefix(&upper, config) };
        match meant {
            Some(meant) => errors.push(error(name, meant)),
            None if has_prefix => warnings.push(warning(name, config)),
            None => {}
        }
    }
    if let Some(bucket) = environment.setting("S3_BUCKET").filter(|_| config.object_store.is_none()) {
        errors.push(ConfigError::new(
            Kind::NoEffect,
            &bucket.origin,
            "nothing is archived without a backend",
            "set OBJECT_STORE_BACKEND to s3, gcs, azure or local, or unset this variable",
        ));
    }
    (errors, warnings)
}

fn error(name: &str, meant: &str) -> ConfigError {
    let detail = if FILE_ONLY.contains(&meant) {
        " in the configuration file"
    } else if meant.ends_with("_MS") && !name.ends_with("_MS") {
        // A retention of 168 hours would otherwise become one of 168 ms.
        ", which takes milliseconds or a duration such as 12h"
    } else {
        ""
    };
    let problem = format!("the variable {} is not a setting", quoted(name));
    let remedy = format!("unset it; did you mean {meant}{detail}?");
    ConfigError::new(Kind::UnknownKey, &Origin::Nowhere, problem, remedy)
}

fn warning(name: &str, config: &NodeConfig) -> String {
    let remedy = if config.is_explicit(&settings::LINK_CREDENTIALS_FILE) {
        "remove it, unless link_credentials_file names it"
    } else {
        "remove it, or find the setting in configuration.md in the guide"
    };
    format!("the variable {} is not a setting, and is ignored; {remedy}", quoted(name))
}

/// Cuts a name before its first unusual character. A malformed line such as `NAME: secret=` puts its value into the name.
fn quoted(name: &str) -> String {
    let is_plain = |letter: &char| letter.is_ascii_alphanumeric() || "_.-".contains(*letter);
    let plain: String = name.chars().take_while(is_plain).take(MAX_QUOTED).collect();
    if plain.len() < name.len() { format!("{plain}…") } else { plain }
}

/// Returns each setting that has a variable, with that variable.
fn settings_with_variables() -> impl Iterator<Item = (&'static str, &'static str)> {
    let declared = settings::ALL.iter().map(|setting| (setting.name, setting.variable));
    declared.chain(UNDECLARED.iter().copied())
}

fn is_read(name: &str) -> bool {
    settings_with_variables().any(|(_, variable)| variable == name)
        || NODE_VARIABLES.contains(&name)
        || name.strip_prefix(PREFIX).is_some_and(|rest| TOOL_VARIABLES.contains(&rest))
}

/// Whether Kubernetes sets such a variable for a service.
pub(super) fn is_service_link(name: &str, value: &str) -> bool {
    let words: Vec<&str> = name.split('_').collect();
    let is_of_port = |window: &[&str]| matches!(window, ["PORT", port, "TCP" | "UDP" | "SCTP"] if port.parse::<u16>().is_ok());
    words.windows(2).any(|pair| matches!(pair, ["SERVICE", "HOST" | "PORT"]))
        || words.windows(3).any(is_of_port)
        || (name.ends_with("_PORT") && matches!(value.split_once("://"), Some(("tcp" | "udp" | "sctp", _))))
}

/// Returns the variable, or else the setting of the file, that `name` resembles most.
fn suggestion(name: &str) -> Option<&'static str> {
    let candidates: Vec<(String, &'static str)> = settings_with_variables()
        .flat_map(|(setting, variable)| [(variable, variable), (setting, variable)])
        .chain(NODE_VARIABLES.iter().chain(FILE_ONLY).map(|own| (*own, *own)))
        .chain(ALIASES.iter().copied())
        .map(|(alias, meant)| (spelling(alias), meant))
        .collect();
    let spellings: Vec<&str> = candidates.iter().map(|(spelt, _)| spelt.as_str()).collect();
    let written = spelling(name);
    let similar = nearest(&written, &spellings)?;
    (written.len() >= LONG_NAME || is_typo(&written, similar)).then_some(())?;
    candidates.iter().find(|(spelt, _)| spelt == similar).map(|(_, meant)| *meant)
}

/// Returns the variable or setting that a name in capitals without the prefix stands for. Most such names belong to
/// other programs, so it must be very close, and the node must lack the setting.
fn suggestion_without_prefix(name: &str, config: &NodeConfig) -> Option<&'static str> {
    let (first, rest) = name.split_once('_')?;
    let meant = if first == "KAFKA" {
        let rest = rest.strip_prefix("CFG_").unwrap_or(rest);
        KAFKA_BROKER_VARIABLES.contains(&rest).then(|| suggestion(rest))?
    } else if name == "OBJECT_STORE_BUCKET" {
        Some("S3_BUCKET")
    } else if is_typo(first, "CHRONIK") {
        // A script may number its nodes, as in `CHRONIK2_…`.
        first.chars().all(|letter| letter.is_ascii_alphabetic()).then(|| suggestion(rest))?
    } else {
        let variables = settings_with_variables().map(|(_, variable)| variable);
        let mut variables = variables.chain(NODE_VARIABLES.iter().copied());
        variables.find(|variable| is_typo(name, variable))
    }?;
    let supplied = meant.strip_suffix("_FILE").filter(|variable| is_read(variable)).unwrap_or(meant);
    let setting = settings_with_variables().find(|(_, variable)| *variable == supplied);
    let setting = setting.map_or(meant, |(setting, _)| setting);
    let is_unused_detail = setting.starts_with("object_store.")
        && !matches!(setting, "object_store.backend" | "object_store.bucket")
        && config.object_store.is_none();
    (!config.is_set(setting) && !is_unused_detail).then_some(meant)
}

/// Whether at most one letter is wrong, missing, added, or swapped with the next.
fn is_typo(written: &str, correct: &str) -> bool {
    written.len().abs_diff(correct.len()) <= 1 && strsim::osa_distance(written, correct) <= 1
}

/// Spells a name like a variable without the prefix, which would make all names look similar.
fn spelling(name: &str) -> String {
    let name = name.to_ascii_uppercase().replace(['.', '-'], "_");
    name.strip_prefix(PREFIX).unwrap_or(&name).to_owned()
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::{Path, PathBuf};

    use super::*;
    use crate::{Flags, load};

    fn loaded(variables: &[(&str, &str)]) -> NodeConfig {
        load(&Flags::default(), &variables.iter().copied().collect()).unwrap()
    }

    fn errors_of(variables: &[(&str, &str)]) -> Vec<String> {
        loaded(variables).start_errors().iter().map(ToString::to_string).collect()
    }

    /// The warnings of a node that starts.
    fn warnings_of(variables: &[(&str, &str)]) -> Vec<String> {
        assert_eq!(errors_of(variables), [""; 0]);
        loaded(variables).warnings().map(str::to_owned).collect()
    }

    fn repository() -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
    }

    fn files(path: PathBuf) -> Vec<PathBuf> {
        if path.is_dir() {
            return fs::read_dir(path).unwrap().flat_map(|entry| files(entry.unwrap().path())).collect();
        }
        vec![path]
    }

    #[test]
    fn a_misspelt_setting_stops_the_start_and_its_value_is_not_shown() {
        for (name, remedy) in [
            ("CHRONIK_ACL_ENABLED", "mean acl.enabled in the configuration file?"),
            ("chronik_acl_enable", "mean acl.enabled in the configuration file?"),
            ("CHRONIK_SUPER_USERS", "mean acl.super_users in the configuration file?"),
            ("CHRONIK_LOG_RETENTION_HOURS", "mean CHRONIK_LOG_RETENTION_MS, which takes milliseconds"),
            ("CHRONIK_LOG_RETENTON_MS", "mean CHRONIK_LOG_RETENTION_MS?"),
            ("CHRONIK_BROKER_RACK", "mean CHRONIK_RACK?"),
            ("CHRONIK_S3_SECRET_KEY", "mean S3_SECRET_KEY?"),
            ("CHRONIK_PORT", "mean CHRONIK_BIND?"),
            ("CHRONIK_RETENTION_MS", "mean CHRONIK_LOG_RETENTION_MS?"),
            ("CHRONIC_DATA_DIR", "mean CHRONIK_DATA_DIR?"),
            ("CHRONIKDATA_DIR", "mean CHRONIK_DATA_DIR?"),
            ("CHRONIK_MIN_ISR", "mean CHRONIK_MIN_INSYNC_REPLICAS?"),
            ("CHRONIK_SASL_ENABLED", "mean listeners in the configuration file?"),
            ("OBJECT_STORE_BUCKET", "mean S3_BUCKET?"),
            ("S3_BUKET", "mean S3_BUCKET?"),
            ("S3_BUCKET", "set OBJECT_STORE_BACKEND"),
            ("OBJECTSTORE_BACKEND", "mean OBJECT_STORE_BACKEND?"),
            ("KAFKA_NUM_PARTITIONS", "mean CHRONIK_NUM_PARTITIONS?"),
            ("KAFKA_CFG_LOG_RETENTION_HOURS", "mean CHRONIK_LOG_RETENTION_MS, which takes milliseconds"),
        ] {
            let [error]: [String; 1] = errors_of(&[(name, "hunter2")]).try_into().expect(name);
            assert!(error.contains(name) && error.contains(remedy), "{error}");
            assert!(!error.contains("hunter2"), "{error}");
        }
        for name in KAFKA_BROKER_VARIABLES {
            assert_eq!(errors_of(&[(&format!("KAFKA_{name}"), "1")]).len(), 1, "{name}");
        }
    }

    #[test]
    fn a_variable_with_the_prefix_that_resembles_no_setting_causes_a_warning() {
        for name in ["CHRONIK_COLOUR", "CHRONIK_HOST", "CHRONIK_BROKER_URL", "CHRONIK_ENDPOINT"] {
            let [warning]: [String; 1] = warnings_of(&[(name, "hunter2")]).try_into().unwrap();
            assert!(warning.contains(name) && !warning.contains("hunter2"), "{warning}");
        }
    }

    #[test]
    fn a_name_without_the_prefix_is_a_mistake_only_if_the_node_lacks_the_setting() {
        let (backend, bucket) = (("OBJECT_STORE_BACKEND", "local"), ("S3_BUCKET", "archive"));
        assert_eq!(errors_of(&[backend, bucket, ("S3_PREFX", "a")]).len(), 1);
        for variables in [
            &[("S3_PREFX", "a")][..],
            &[backend, bucket, ("S3_BUCKET2", "other")],
            &[backend, bucket, ("S3_ACCESS_KEY_ID", "a"), ("S3_ENDPOINT_URL", "b")],
            &[("KAFKA_LOG_RETENTION_HOURS", "24"), ("CHRONIK_LOG_RETENTION_MS", "24h")],
        ] {
            assert_eq!(warnings_of(variables), [""; 0]);
        }
    }

    #[test]
    fn an_ignored_variable_is_not_applied() {
        let variables = [("CHRONIK_ACL_ENABLED", "true"), ("CHRONIK_LOG_RETENTION_HOURS", "-1")];
        let config = load(&Flags::default(), &variables.into_iter().collect()).unwrap();
        assert_eq!(config.view(), load(&Flags::default(), &Environment::default()).unwrap().view());
    }

    #[test]
    fn a_malformed_name_is_cut() {
        let long = format!("{PREFIX}{}", "A".repeat(100_000));
        for name in ["CHRONIK_JOIN_SECRET: hunter2", "CHRONIK_\u{1b}[2Jhunter2", "CHRONIK_é", long.as_str()]
        {
            let [warning]: [String; 1] = warnings_of(&[(name, "1")]).try_into().unwrap();
            assert!(warning.contains("… is not") && !warning.contains("hunter2"), "{warning}");
            assert!(warning.len() < 300, "{warning}");
        }
    }

    #[test]
    fn a_variable_that_a_link_may_need_is_not_simply_to_be_removed() {
        let warnings = warnings_of(&[("CHRONIK_LINK_CREDENTIALS_FILE", "f"), ("CHRONIK_MSK_TOKEN", "t")]);
        assert!(warnings[0].ends_with("unless link_credentials_file names it"), "{warnings:?}");
    }

    #[test]
    fn service_links_and_empty_or_foreign_variables_are_no_mistakes() {
        let warnings = warnings_of(&[
            ("CHRONIK_SERVICE_HOST", "10.0.0.9"),
            ("CHRONIK_SERVICE_PORT", "9092"),
            ("CHRONIK_SERVICE_PORT_KAFKA_TLS", "9093"),
            ("CHRONIK_PORT", "tcp://10.0.0.9:9092"),
            ("CHRONIK_PORT_9092_TCP", "tcp://10.0.0.9:9092"),
            ("CHRONIK_PORT_9092_TCP_ADDR", "10.0.0.9"),
            ("CHRONIK_PORT_9092_TCP_PORT", "9092"),
            ("CHRONIK_PORT_9092_TCP_PROTO", "tcp"),
            ("CHRONIK_0_EXTERNAL_PORT", "tcp://10.0.0.8:9094"),
            ("CHRONIK_0_EXTERNAL_SERVICE_HOST", "10.0.0.8"),
            ("CHRONIK_ACL_ENABLED", ""),
            ("CHRONIK_PROBE_PORT", "tcp://10.0.0.7:9644"),
            ("CHRONIK2_DATA_DIR", "data2"),
            ("KAFKA_PORT", "tcp://10.0.0.6:9092"),
            ("KAFKA_SERVICE_HOST", "10.0.0.6"),
            ("S3_PORT", "tcp://10.0.0.5:9000"),
            ("S3_PORT_9000_TCP_PROTO", "tcp"),
            ("S3_SERVICE_PORT", "9000"),
            ("S3_BUCKET_NAME", "other"),
            ("S3_REGION", "us-west-2"),
            ("R2_BUCKET", "other"),
            ("KAFKA_OPTS", "-Da=b"),
            ("KAFKA_HEAP_OPTS", "-Xmx1g"),
            ("KAFKA_HEARTBEAT_INTERVAL_MS", "3000"),
            ("KAFKA_SSL_TRUSTSTORE_LOCATION", "ca.pem"),
            ("LOG_LEVEL", "debug"),
        ]);
        assert!(warnings.is_empty(), "{warnings:?}");
    }

    #[test]
    fn every_setting_of_the_reference_is_suggested_for_its_name() {
        let page = fs::read_to_string(repository().join("docs/reference/configuration.md")).unwrap();
        let table = page.split("<!--").nth(1).unwrap();
        let rows: Vec<_> = table.lines().filter(|line| line.starts_with("| `")).collect();
        assert!(rows.len() > 100);
        for row in rows {
            let cells: Vec<_> = row.split('|').map(|cell| cell.trim_matches([' ', '`'])).collect();
            let (setting, variable) = (cells[1], cells[4]);
            let suggested = suggestion(setting).unwrap_or_default();
            let is_right = FILE_ONLY.contains(&setting) && suggested == setting || suggested == variable;
            assert!(is_right && !suggested.is_empty(), "add {setting} to UNDECLARED or FILE_ONLY");
        }
    }

    #[test]
    fn every_alias_leads_to_a_variable_or_a_setting() {
        for (alias, meant) in ALIASES {
            assert!(is_read(meant) || FILE_ONLY.contains(meant), "{alias}");
        }
    }

    #[test]
    fn the_variables_of_the_programs_and_the_deployments_are_no_mistakes() {
        let places = [
            "crates/common/src",
            "crates/config/src",
            "crates/ctl/src",
            "deploy/helm/chronik/templates/statefulset.yaml",
            "deploy/image",
            "deploy/systemd",
            "tests/cluster/start.sh",
            "tests/harness",
            "tests/run.sh",
        ];
        let is_bytecode = |path: &Path| path.extension().is_some_and(|extension| extension == "pyc");
        let paths = places.into_iter().flat_map(|place| files(repository().join(place)));
        for path in paths.filter(|path| !path.ends_with("ignored_variables.rs") && !is_bytecode(path)) {
            let bytes = fs::read(&path).unwrap();
            for rest in String::from_utf8_lossy(&bytes).split(PREFIX).skip(1) {
                let stem = rest.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').next().unwrap();
                let name = format!("{PREFIX}{stem}");
                assert!(name.ends_with('_') || is_read(&name), "list {name} of {}", path.display());
            }
        }
    }
}
