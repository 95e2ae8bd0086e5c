//! The configuration in force on this node: the one that it started with, and over it the values that operators have
//! set at run time and the cluster's policy. Those are in the metadata, so a node that restarts or joins gets them like
//! any other change.

use std::sync::Arc;

use chronik_config::NodeConfig;
use chronik_config::policy::{InForce, Report};
use chronik_metadata::{BrokerId, DynamicDefaults, MetadataImage, NodeSettings, TopicDefaults};
use chronik_raft::Groups;
use parking_lot::Mutex;
use tokio::sync::watch;
use tracing::{info, warn};

use super::MetadataLog;

/// A node's current configuration.
pub struct LiveConfig {
    at_start: NodeConfig,
    report: Report,
    initial_voters: Vec<BrokerId>,
    metadata: MetadataLog,
    groups: Groups,
    /// What `current` was computed from. The lock orders concurrent refreshes.
    applied: Mutex<Sources>,
    current: watch::Sender<Arc<NodeConfig>>,
}

/// The parts of the metadata that a node's configuration depends on.
#[derive(Default, PartialEq)]
struct Sources {
    settings: Arc<NodeSettings>,
    predates_repair: bool,
    is_strict: bool,
    policy: Option<InForce>,
}

impl LiveConfig {
    /// Applies the values that the metadata has now to the node's `own` configuration. Only now can the node inherit
    /// an object store.
    pub fn new(
        own: NodeConfig,
        initial_voters: Vec<BrokerId>,
        metadata: MetadataLog,
        groups: Groups,
    ) -> Arc<Self> {
        let report = own.policy_report();
        let policy = metadata.image().policy_of(Some(own.node_id)).unwrap_or_default();
        let at_start = own.with_inherited_store(&policy);
        let (current, applied) = (watch::Sender::new(Arc::new(at_start.clone())), Mutex::default());
        let config = Self { at_start, report, initial_voters, metadata, groups, applied, current };
        config.refresh();
        Arc::new(config)
    }

    /// The configuration in force.
    pub fn get(&self) -> Arc<NodeConfig> {
        self.current.borrow().clone()
    }

    /// The node's own configuration, with the object store that it has inherited.
    pub fn at_start(&self) -> &NodeConfig {
        &self.at_start
    }

    /// What the node's own configuration contributes to the policy.
    pub fn report(&self) -> &Report {
        &self.report
    }

    /// The defaults of topic settings in force, without Kafka's dynamic broker settings.
    pub fn topic_defaults(&self) -> TopicDefaults {
        let config = self.current.borrow();
        TopicDefaults {
            min_insync_replicas: config.min_insync_replicas,
            max_message_bytes: config.message_max_bytes,
            retention_ms: config.upkeep.log_retention_ms,
            retention_bytes: config.upkeep.log_retention_bytes,
            at_run_time: DynamicDefaults::NOTHING,
        }
    }

    /// Returns a receiver of each later configuration.
    pub fn changes(&self) -> watch::Receiver<Arc<NodeConfig>> {
        self.current.subscribe()
    }

    /// Applies the values that the metadata has now, if they have changed for this node.
    pub fn refresh(&self) {
        let mut applied = self.applied.lock();
        let sources = self.sources(&self.metadata.image());
        if sources == *applied {
            return;
        }
        let (all, own) = (sources.settings.of(None), sources.settings.of(Some(self.at_start.node_id)));
        let (mut config, skipped) = self.at_start.with_live_values(all, own);
        if sources.predates_repair {
            config = config.without_default_repair();
        }
        if sources.is_strict {
            config = config.with_strict_defaults();
        }
        if let Some(policy) = &sources.policy {
            config = config.with_policy(policy);
        }
        if config != *self.get() {
            let values = sources.policy.iter().flat_map(|policy| &policy.values);
            let policy: Vec<_> =
                values.map(|(setting, value)| format!("{}={value}", setting.name())).collect();
            info!(all_nodes = ?all, this_node = ?own, policy = %policy.join(" "), "applying live settings");
            self.groups.set_catch_up_rate(config.upkeep.replica_move_rate.unwrap_or(0));
            self.current.send_replace(Arc::new(config));
        }
        for error in skipped {
            warn!("ignoring a live setting that another version has set: {error}");
        }
        *applied = sources;
    }

    fn sources(&self, image: &MetadataImage) -> Sources {
        // While a cluster forms, its first topics must not get fewer replicas than the later ones.
        let awaited = self.initial_voters.iter().filter(|id| image.has_never_registered(**id)).count();
        let policy = image.policy_of(Some(self.at_start.node_id));
        Sources {
            settings: image.node_settings().clone(),
            predates_repair: !image.repairs_by_default(),
            is_strict: image.has_strict_defaults(),
            policy: policy.map(|policy| InForce { nodes: policy.nodes + awaited, ..policy }),
        }
    }
}
