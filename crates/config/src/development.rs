//! The configuration of `chronik-server start --dev`.
//!
//! Must never: take an address, a directory, a peer or an object store from the environment, which may describe a
//! production cluster.

use std::path::Path;

use super::section::SourceFile;
use super::{ConfigError, Environment, Flags, NodeConfig, file, outside, resolve, settings};

/// The variables that apply beside those of the settings under `[broker]`.
const VARIABLES: [&str; 8] = [
    "CHRONIK_ADMIN_API_KEY",
    "CHRONIK_LOG_FORMAT",
    "CHRONIK_LOG_LEVEL",
    "CHRONIK_LOG_RETENTION_BYTES",
    "CHRONIK_LOG_RETENTION_MS",
    "CHRONIK_RETENTION_CHECK_INTERVAL_MS",
    "CHRONIK_THREADS",
    "CHRONIK_WAL_SEGMENT_SIZE",
];
/// The beginnings of the variables of `chronikctl`.
const CLIENT_VARIABLES: [&str; 2] = ["CHRONIK_ADMIN_", "CHRONIK_CONTEXT"];

/// The ports of a development node, all on 127.0.0.1.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DevelopmentPorts {
    /// For Kafka clients.
    pub kafka: u16,
    /// For the admin API.
    pub admin: u16,
    /// For the schema registry.
    pub schema_registry: u16,
}

impl Default for DevelopmentPorts {
    fn default() -> Self {
        Self { kafka: 9092, admin: super::admin_port(1), schema_registry: super::schema_registry::PORT }
    }
}

/// Returns the configuration of a development node.
///
/// # Errors
/// A variable has an invalid value.
pub fn load_development(
    data_dir: &Path,
    ports: DevelopmentPorts,
    environment: &Environment,
) -> Result<NodeConfig, ConfigError> {
    let DevelopmentPorts { kafka, admin, schema_registry } = ports;
    // The node opens no port for other nodes, so these two addresses only have to differ from the others.
    // A new partition elects its leader within half a heartbeat interval.
    let text = format!(
        r#"log_level = "warn"
threads = 1
schema_registry.enabled = true
bind = {{ kafka = "127.0.0.1:{kafka}", admin = "127.0.0.1:{admin}", schema_registry = "127.0.0.1:{schema_registry}", wal = "127.0.0.2:1", raft = "127.0.0.2:2" }}
advertise = {{ kafka = "127.0.0.1:{kafka}", admin = "127.0.0.1:{admin}", wal = "closed.invalid:1", raft = "closed.invalid:2" }}
broker = {{ offsets_topic_num_partitions = 1, group_initial_rebalance_delay_ms = 0 }}
cluster.raft.heartbeat_interval_ms = 20
cluster.storage.wal_segment_size = 4194304
health.disk_low_percent = 0
"#
    );
    let defaults = file::parse_on_host(&SourceFile { name: "of --dev".into(), text }, None)?;
    let environment = environment.clone().without_service_links();
    let (used, mut ignored): (Vec<_>, Vec<_>) = environment.names().partition(|name| {
        VARIABLES.contains(name)
            || settings::ALL.iter().any(|it| it.variable == *name && it.name.starts_with("broker."))
    });
    let used: Environment =
        used.into_iter().filter_map(|name| Some((name, environment.get(name)?))).collect();
    let flags = Flags { data_dir: Some(data_dir.to_owned()), ..Flags::default() };
    let mut config = resolve::resolve(
        outside::from_flags(&flags)?.over(outside::from_environment(&used)?).over(defaults),
    )?;
    ignored.retain(|name| {
        name.starts_with("CHRONIK_") && !CLIENT_VARIABLES.iter().any(|it| name.starts_with(it))
    });
    config
        .origins
        .variable_warnings
        .extend(ignored.iter().map(|name| format!("{name} has no effect with --dev")));
    config.origins.is_development = true;
    Ok(config)
}

impl NodeConfig {
    /// Whether the node was started with `--dev`. It then always is the whole cluster, and accepts the topics of any
    /// other cluster.
    pub fn is_development(&self) -> bool {
        self.origins.is_development
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Formation;

    #[test]
    fn the_variables_of_a_production_node_are_ignored() {
        let environment = Environment::from_iter([
            ("CHRONIK_BIND", "0.0.0.0"),
            ("CHRONIK_CLUSTER_PEERS", "a:1:2:3,b:1:2:3"),
            ("CHRONIK_CONFIG", "/nowhere.toml"),
            ("CHRONIK_DATA_DIR", "/var/lib/chronik"),
            ("CHRONIK_NUM_PARTITIONS", "7"),
            ("OBJECT_STORE_BACKEND", "s3"),
            ("S3_BUCKET", "production"),
        ]);
        let config =
            load_development(Path::new("/tmp/x"), DevelopmentPorts::default(), &environment).unwrap();
        assert_eq!((&config.formation, &config.object_store), (&Formation::Standalone, &None));
        assert_eq!((config.data_dir.to_str(), config.open_ports()), (Some("/tmp/x"), vec![]));
        assert_eq!(config.get(&settings::NUM_PARTITIONS), 7);
        assert_eq!(config.warnings().count(), 4);
    }
}
