//! The configuration in force on this node: the one that it started with, and over it the values that operators
//! have set at run time. Those are in the metadata, so a node that restarts or joins gets them like any other change.

use std::sync::Arc;

use chronik_config::NodeConfig;
use chronik_metadata::NodeSettings;
use chronik_raft::Groups;
use parking_lot::Mutex;
use tokio::sync::watch;
use tracing::{info, warn};

use super::MetadataLog;

/// A node's current configuration.
pub struct LiveConfig {
    at_start: NodeConfig,
    metadata: MetadataLog,
    groups: Groups,
    /// The values from which `current` was computed, whether the cluster is older than automatic repair, and whether
    /// it has strict defaults. The lock orders concurrent refreshes.
    applied: Mutex<(Arc<NodeSettings>, (bool, bool))>,
    current: watch::Sender<Arc<NodeConfig>>,
}

impl LiveConfig {
    /// Applies the values that the metadata has now.
    pub fn new(at_start: NodeConfig, metadata: MetadataLog, groups: Groups) -> Arc<Self> {
        let current = watch::Sender::new(Arc::new(at_start.clone()));
        let config = Self { at_start, metadata, groups, applied: Mutex::default(), current };
        config.refresh();
        Arc::new(config)
    }

    /// The configuration in force.
    pub fn get(&self) -> Arc<NodeConfig> {
        self.current.borrow().clone()
    }

    /// Returns a receiver of each later configuration.
    pub fn changes(&self) -> watch::Receiver<Arc<NodeConfig>> {
        self.current.subscribe()
    }

    /// Applies the values that the metadata has now, if they have changed for this node.
    pub fn refresh(&self) {
        let mut applied = self.applied.lock();
        let image = self.metadata.image();
        let defaults @ (predates_repair, is_strict) =
            (!image.repairs_by_default(), image.has_strict_defaults());
        let (stored, me) = (image.node_settings().clone(), Some(self.at_start.node_id));
        let (all, own) = (stored.of(None), stored.of(me));
        if all == applied.0.of(None) && own == applied.0.of(me) && defaults == applied.1 {
            return;
        }
        let (config, skipped) = self.at_start.with_live_values(all, own);
        let config = if predates_repair { config.without_default_repair() } else { config };
        let config = if is_strict { config.with_strict_defaults() } else { config };
        info!(all_nodes = ?all, this_node = ?own, "applying live settings");
        for error in skipped {
            warn!("ignoring a live setting that another version has set: {error}");
        }
        self.groups.set_catch_up_rate(config.upkeep.replica_move_rate.unwrap_or(0));
        self.current.send_replace(Arc::new(config));
        *applied = (stored, defaults);
    }
}
