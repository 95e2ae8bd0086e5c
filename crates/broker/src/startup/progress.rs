//! The progress of a start, from which the admin API [diagnoses](chronik_status::views::starting) a node that does
//! not serve yet.
//!
//! Must never: influence the start, or let a request wait for another node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chronik_admin::StartingNode;
use chronik_cluster::MetadataLog;
use chronik_cluster::joining::JoiningNode;
use chronik_cluster::wait_reasons::WaitReasons;
use chronik_config::NodeConfig;
use chronik_metadata::{AdminKey, BrokerId, MetadataImage};
use chronik_node::base::readiness::Readiness;
use chronik_node::data::access::keys::{FirstKey, has_generated_form};
use chronik_raft::METADATA_GROUP;
use chronik_raft::transport::hello::Announced;
use chronik_status::views::starting::{NodeState, Stage, Start};
use chronik_wal::Wal;
use chronik_wal::disk::Disk;
use parking_lot::Mutex;

use super::admin_key::stored_admin_key;
use super::member::configured_peers;
use super::peer_states::peer_states;

/// The pause between two queries of the other nodes.
pub(super) const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The progress of this node's start.
pub(super) struct Progress {
    pub(super) readiness: Readiness,
    pub(super) wait_reasons: WaitReasons,
    config: NodeConfig,
    /// From `admin.key`, for as long as the metadata is not read.
    stored_key: Option<AdminKey>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    stage: Stage,
    nodes: BTreeMap<BrokerId, NodeState>,
    member: Option<(JoiningNode, Announced, Wal)>,
    stored_image: Option<Arc<MetadataImage>>,
    metadata: Option<MetadataLog>,
}

impl Progress {
    pub(super) fn new(config: &NodeConfig, disk: &dyn Disk) -> Self {
        let (readiness, wait_reasons, state) = Default::default();
        Self {
            readiness,
            wait_reasons,
            config: config.clone(),
            stored_key: stored_admin_key(disk, config),
            state,
        }
    }

    /// Begins a stage, and forgets the evidence of the previous one.
    pub(super) fn begin(&self, stage: Stage) {
        self.readiness.set_not_ready(stage.describe());
        self.wait_reasons.clear();
        let mut state = self.state.lock();
        (state.stage, state.nodes) = (stage, BTreeMap::new());
    }

    /// Supplies the means to query the other nodes, and to compare this one with them.
    pub(super) fn set_member(&self, node: &JoiningNode, announced: &Announced, wal: &Wal) {
        self.state.lock().member = Some((node.clone(), announced.clone(), wal.clone()));
    }

    /// Supplies the keys and addresses of a node that may not start its replica of the metadata.
    pub(super) fn set_stored_image(&self, image: Option<Arc<MetadataImage>>) {
        self.state.lock().stored_image = image;
    }

    /// Supplies the running replica of the metadata.
    pub(super) fn set_metadata(&self, metadata: &MetadataLog) {
        let mut state = self.state.lock();
        (state.metadata, state.stored_image) = (Some(metadata.clone()), None);
    }

    fn image(&self) -> Option<Arc<MetadataImage>> {
        let state = self.state.lock();
        state.metadata.as_ref().map(|metadata| metadata.image()).or_else(|| state.stored_image.clone())
    }

    /// Updates the states of the nodes.
    pub(super) async fn poll(self: Arc<Self>) {
        let stage = self.state.lock().stage;
        let nodes = self.node_states().await.unwrap_or_default();
        let mut state = self.state.lock();
        if state.stage == stage {
            state.nodes = nodes;
        }
    }

    /// Returns `None` if the node is not waiting for a metadata leader.
    async fn node_states(&self) -> Option<BTreeMap<BrokerId, NodeState>> {
        let (node, announced, wal) = {
            let state = self.state.lock();
            let has_leader = state.metadata.as_ref().is_some_and(|metadata| metadata.leader().is_some());
            state.member.clone().filter(|_| {
                matches!(state.stage, Stage::Renewing | Stage::Registering | Stage::RaisingLevel)
                    && !has_leader
            })?
        };
        // Without a quorum, only the configuration has the address of a node that has moved, so it comes first.
        let mut addresses: Vec<_> =
            configured_peers(&self.config).into_iter().map(|(id, peer)| (id, peer.raft)).collect();
        if let Some(image) = self.image() {
            addresses.retain(|(id, _)| image.registered(*id) || !image.was_removed(*id));
            let registered =
                image.brokers().values().map(|broker| (broker.id, broker.endpoints.raft.to_string()));
            let further: Vec<_> =
                registered.filter(|it| it.0 != node.id && !addresses.contains(it)).collect();
            addresses.extend(further);
        }
        let own = announced.get();
        let mut nodes = peer_states(&node, &own.cluster.as_ref()?.id, &addresses).await;
        let last = wal.group(METADATA_GROUP).state().last.map(|last| (last.term, last.index));
        let metadata = own.outdated_metadata.or(last).unwrap_or_default();
        nodes.insert(
            node.id,
            NodeState::Running { metadata, has_lost_writes: own.outdated_metadata.is_some() },
        );
        Some(nodes)
    }

    /// The state that the admin API reports, and the keys that it accepts for that.
    pub(super) fn starting_node(&self) -> StartingNode {
        let image = self.image();
        let generated = image.as_deref().and_then(MetadataImage::admin_key).or(self.stored_key.as_ref());
        // Only the metadata shows whether such a key has been revoked.
        let configured =
            self.config.admin_api_key.as_ref().filter(|key| image.is_some() || !has_generated_form(key));
        let first_key = FirstKey::new(configured, generated);
        let state = self.state.lock();
        let start = Start {
            stage: state.stage,
            nodes: state.nodes.clone(),
            wait_reasons: self.wait_reasons.current(),
        };
        StartingNode { node_id: self.config.node_id, start, image, first_key }
    }
}
