//! The settings of the simulated nodes.

use std::path::PathBuf;
use std::time::Duration;

use chronik_config::{Environment, Flags, Formation, NodeConfig, ObjectStoreConfig, load};

use crate::damage::{DATA_DIR, WAL_DIR};
use crate::network::MachineId;
use crate::store::KEEP_DELETED;

/// The settings `retention_check_interval_ms` of clusters with an object store, and `erase_within_ms` of most.
pub const RETENTION_CHECK: Duration = Duration::from_secs(20);
pub const ERASE_WITHIN: Duration = Duration::from_mins(8);

/// The variable that enables the schema registry.
pub const REGISTRY: &str = "CHRONIK_SCHEMA_REGISTRY_ENABLED";

/// The settings in which clusters differ.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Environment variables, which take precedence over the usual ones.
    pub variables: Vec<(&'static str, String)>,
    pub erase_within: Duration,
    /// The size of a WAL file. It may be below the minimum of the setting.
    pub wal_file_size: u64,
    /// Whether the WAL's caches, index and buffers hold only a few entries.
    pub has_small_buffers: bool,
    /// The newest feature level of the initial nodes, if they run an older version.
    pub old_level: Option<u32>,
    /// Whether the nodes set `auto_join` and have a join secret.
    pub admits_new_nodes: bool,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            variables: Vec::new(),
            erase_within: ERASE_WITHIN,
            wal_file_size: 1 << 20,
            has_small_buffers: false,
            old_level: None,
            admits_new_nodes: true,
        }
    }
}

impl Settings {
    /// The configuration of a node. With `initial_voters`, it finds the others by DNS.
    pub fn configuration(
        &self,
        id: MachineId,
        formation: Formation,
        initial_voters: Option<MachineId>,
        has_store: bool,
    ) -> NodeConfig {
        let mut environment = initial_voters.map_or_else(Environment::default, |count| {
            Environment::default()
                .or("CHRONIK_NODE_ID", id.to_string())
                .or("CHRONIK_DISCOVERY_DNS", "nodes")
                .or("CHRONIK_DISCOVERY_INITIAL_VOTERS", count.to_string())
                .or("CHRONIK_ADVERTISE_HOST", "node")
                // As a default, it would give way to the value of a single node.
                .or("CHRONIK_REPLICATION_FACTOR", "3")
        });
        if self.admits_new_nodes {
            environment = environment
                .or("CHRONIK_AUTO_JOIN", "true")
                .or("CHRONIK_JOIN_SECRET", "the secret of the simulation");
        }
        for (name, value) in &self.variables {
            environment = environment.or(name, value);
        }
        let environment = environment
            .or("CHRONIK_ERASE_WITHIN_MS", self.erase_within.as_millis().to_string())
            .or("CHRONIK_FEATURE_LEVEL_AFTER_MS", "20000")
            .or("CHRONIK_SORT_AFTER_MS", "5000")
            .or("CHRONIK_SCRUB_INTERVAL_MS", "120000")
            // A run that checks automatic repair switches it on.
            .or("CHRONIK_AUTO_REPAIR", "false")
            // A machine may change its address and lose writes at once, and no original stays behind.
            .or("CHRONIK_REBUILD_AT_NEW_ADDRESS", "true");
        let mut config = load(&Flags::default(), &environment).expect("the settings are consistent");
        config.node_id = id;
        config.rack = Some(format!("rack-{id}"));
        config.data_dir = PathBuf::from(DATA_DIR);
        config.wal_dir = PathBuf::from(WAL_DIR);
        config.wal_file_size = self.wal_file_size;
        config.formation = formation;
        config.offsets_topic_partitions = 2;
        config.replication_factor = 3;
        config.min_insync_replicas = 2;
        if has_store {
            let store = ObjectStoreConfig::directory("memory".as_ref());
            config.object_store = Some(ObjectStoreConfig { keep_deleted: KEEP_DELETED, ..store });
            config.upkeep.undelete_within = Some(KEEP_DELETED);
            config.upkeep.retention_check_interval = RETENTION_CHECK;
        }
        config
    }
}
