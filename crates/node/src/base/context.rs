//! What every service of a node builds on: its configuration, the metadata, which nodes are alive and which of them lead, the
//! replicas on this node, and calls to other nodes.
//!
//! Must never: keep what belongs to one service.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use chronik_admin_types::ErrorCode::NoLeader;
use chronik_config::NodeConfig;
use futures::future::join_all;
use tokio::time::Instant;
use uuid::Uuid;

use crate::base::errors::{ServiceError, unavailable};
use crate::base::host_name::HostName;
use crate::base::partitions::Partitions;
use crate::base::resources::Resources;
use crate::base::tasks::Tasks;
use chronik_cluster::MetadataLog;
use chronik_cluster::admission::Contacts;
use chronik_cluster::automation::Automation;
use chronik_cluster::calls::Caller;
use chronik_cluster::live_config::LiveConfig;
use chronik_cluster::read_index::ReadIndex;
use chronik_cluster::voters::VoterSelector;
use chronik_log::Retention;
use chronik_metadata::{
    BrokerId, Command, MetadataError, MetadataImage, Replica, Topic, TopicDefaults, brokers_of, is_tiered,
    local_retention_bytes, local_retention_ms,
};
use chronik_partition::LivePartition;
use chronik_raft::liveness::{Leadership, Liveness};
use chronik_raft::transport::hello::InitialVoter;
use chronik_raft::{GroupId, Groups, METADATA_GROUP, RaftNodeId};
use chronik_status::{ClocksBehindReport, ClusterSnapshot};
use chronik_wal::DiskSpaceLevel;

/// How often leadership is checked while a caller waits for a change of it.
const LEADERSHIP_POLL: Duration = Duration::from_millis(20);

/// Generates unique ids.
pub type NewId = Arc<dyn Fn() -> Uuid + Send + Sync>;

/// The parts of a node that all of its services share.
pub struct Context {
    /// The configuration at the start. Settings that can change at run time or belong to the cluster are read from
    /// `live_config`.
    pub config: NodeConfig,
    /// The current configuration, with the changes made at run time.
    pub live_config: Arc<LiveConfig>,
    /// This node's replica of the cluster's metadata, which also takes proposals.
    pub metadata: MetadataLog,
    /// Confirms that this node's metadata is current.
    pub read_index: Arc<ReadIndex>,
    /// The Raft groups of this node, including the metadata group.
    pub groups: Groups,
    /// Tracks which nodes are alive.
    pub liveness: Liveness,
    /// The replicas of partitions on this node.
    pub partitions: Partitions,
    /// The ranges of records that this node has deleted.
    pub deleted_ranges: super::deleted_ranges::DeletedRanges,
    /// Sends calls to other nodes and to the leaders of partitions.
    pub caller: Caller,
    /// The notices and records of this node's automatic actions.
    pub automation: Automation,
    /// Selects the nodes that should vote in the metadata group.
    pub voter_selector: VoterSelector,
    /// Present while this node dates by the lower bound of time.
    pub clocks_behind: parking_lot::Mutex<Option<ClocksBehindReport>>,
    /// The nodes that have bootstrapped the cluster.
    pub initial_voters: Vec<InitialVoter>,
    /// The nodes that have contacted this one without belonging to its cluster.
    pub contacts: Contacts,
    /// The supervised background tasks of this node.
    pub tasks: Tasks,
    /// Generates unique ids, such as those of new links.
    pub new_id: NewId,
    /// The name of the host on which this node runs.
    pub host_name: HostName,
    /// Whether this node has read a fence in the archive that the metadata lacks.
    pub has_unrecorded_fence: AtomicBool,
    /// The memory and file descriptors that the node may use.
    pub resources: Resources,
}

impl Context {
    /// Whether a topic was deleted so recently that a client's request must not create it again.
    pub fn blocks_auto_creation(&self, topic: &str) -> bool {
        !self.config.is_development() && self.metadata.was_deleted_lately(topic)
    }

    /// This node's broker id.
    pub fn id(&self) -> BrokerId {
        self.caller.me()
    }

    /// The configuration in force, for operators.
    pub fn config_view(&self) -> chronik_config::ConfigView {
        let (config, image) = (self.live_config.get(), self.metadata.image());
        chronik_cluster::admission::config_view(&config, &image, &self.initial_voters, self.id())
    }

    /// Returns the error that a command would get, by applying it to a copy of the metadata.
    pub fn validate(&self, command: Command) -> Result<(), MetadataError> {
        (*self.metadata.image()).clone().apply(command).map(drop)
    }

    /// Whether this node rejects the records of clients, because a standby of the cluster was promoted.
    pub fn is_fenced(&self) -> bool {
        // The flag is cleared after the metadata has recorded the fence, so it is read first.
        self.has_unrecorded_fence.load(Ordering::Acquire)
            || !self.metadata.image().timelines().fences().is_empty()
    }

    /// Whether a listener of this node has to stay closed, because the cluster's policy requires a login on it.
    pub fn has_closed_listener(&self) -> bool {
        self.live_config.report().meets < self.live_config.get().required_logins()
    }

    /// Whether the cluster's policy requires this node to archive.
    pub fn policy_has_store(&self) -> bool {
        self.metadata.image().policy_of(Some(self.id())).is_some_and(|policy| policy.store().is_some())
    }

    /// The voters of the metadata group.
    pub fn metadata_voters(&self) -> BTreeSet<RaftNodeId> {
        self.groups.get(METADATA_GROUP).map_or_default(|group| group.members().voters())
    }

    /// The cluster according to the metadata and gossip, without any node's report.
    pub fn cluster_snapshot(&self) -> ClusterSnapshot {
        self.snapshot_with(self.metadata.image(), self.liveness.leaderships())
    }

    /// Like [`Self::cluster_snapshot`], with the leaderships of only this topic.
    pub fn topic_snapshot(&self, topic: &str) -> ClusterSnapshot {
        let image = self.metadata.image();
        let partitions = image.topic(topic).into_iter().flat_map(|topic| &topic.partitions);
        let leaderships =
            partitions.filter_map(|it| Some((it.group, self.liveness.leadership(it.group)?))).collect();
        self.snapshot_with(image, leaderships)
    }

    fn snapshot_with(
        &self,
        image: Arc<MetadataImage>,
        leaderships: HashMap<GroupId, Leadership>,
    ) -> ClusterSnapshot {
        let members = || image.brokers().keys().copied();
        ClusterSnapshot {
            taken_at_ms: chronik_cluster::now_ms(),
            me: self.id(),
            leader: self.metadata.leader(),
            metadata_voters: self.metadata_voters().iter().map(|voter| voter.broker()).collect(),
            defaults: self.topic_defaults(),
            limits: self.config.health,
            alive: self.liveness.alive().into_iter().collect(),
            stopped: self.liveness.stopped_peers(),
            full_disks: members().filter(|id| self.liveness.room(*id) == DiskSpaceLevel::Full).collect(),
            conditions: self.liveness.conditions(),
            wal_faults: self.liveness.wal_faults(),
            wrong_responses: self.caller.wrong_responses(),
            leaderships,
            electing: HashSet::new(),
            missing: members().collect(),
            reports: BTreeMap::new(),
            rates: Arc::default(),
            processor_time: Duration::ZERO,
            image,
        }
    }

    /// Returns an image with every change that was committed before the call.
    pub async fn current_image(&self) -> Result<Arc<MetadataImage>, ServiceError> {
        if self.read_index.clone().confirm().await {
            return Ok(self.metadata.image());
        }
        let message = "no metadata leader confirms that this node's metadata is current";
        Err(unavailable(NoLeader, message, "see chronikctl health"))
    }

    /// Waits until this node's metadata shows a change, so that the caller's next request sees it. The change is
    /// made even if that takes longer than `timeout`.
    pub async fn wait_until_applied(&self, timeout: Duration, is_applied: impl Fn(&MetadataImage) -> bool) {
        self.metadata.wait_for(Instant::now() + timeout, is_applied).await;
    }

    /// Calls `on_change` now, and after each change of the metadata.
    pub async fn follow_metadata(&self, on_change: impl Fn()) {
        let mut changes = self.metadata.changes();
        on_change();
        while changes.changed().await.is_ok() {
            on_change();
        }
    }

    /// The group's leader, as far as this node knows.
    pub fn leadership(&self, group: GroupId) -> Option<Leadership> {
        self.liveness.leadership(group)
    }

    /// Whether this node leads the group.
    pub fn leads(&self, group: GroupId) -> bool {
        self.groups.get(group).is_some_and(|group| group.leads().is_some())
    }

    /// Whether this node is the metadata leader.
    pub fn leads_metadata(&self) -> bool {
        self.metadata.leader() == Some(self.id())
    }

    /// Returns this node's replica if it can [confirm](LivePartition::confirm_leadership) that it leads.
    pub async fn confirmed_leader(&self, group: GroupId) -> Option<Arc<LivePartition>> {
        let partition = self.partitions.get(group)?;
        partition.confirm_leadership().await.map(|_| partition)
    }

    /// Returns those of the groups in which this node can confirm that it leads.
    pub async fn confirm_leaderships(&self, groups: Vec<GroupId>) -> BTreeSet<GroupId> {
        let confirmed = join_all(groups.into_iter().map(|group| self.confirmed_leader(group))).await;
        confirmed.into_iter().flatten().map(|partition| partition.id()).collect()
    }

    /// Returns the result of `read`, and those of the groups that this node led from its beginning to its
    /// end.
    pub async fn while_leading<T>(
        &self,
        mut groups: Vec<GroupId>,
        read: impl Future<Output = T>,
    ) -> (T, Vec<GroupId>) {
        let term = |group: GroupId| self.partitions.get(group)?.ready_term();
        let terms: BTreeMap<_, _> = groups.iter().map(|group| (*group, term(*group))).collect();
        let result = read.await;
        groups.retain(|group| terms[group].is_some() && terms[group] == term(*group));
        (result, groups)
    }

    /// The ids of all registered brokers.
    pub fn members(&self) -> Vec<BrokerId> {
        self.metadata.image().brokers().keys().copied().collect()
    }

    /// The nodes to name as missing if these partitions gave no response: those that are down, and for each
    /// partition its leader or, if it has none although its replicas are up, all of them. If all partitions have
    /// responded, nothing is missing, whichever nodes are down.
    pub fn missing_nodes(&self, silent: &[GroupId]) -> BTreeSet<BrokerId> {
        if silent.is_empty() {
            return BTreeSet::new();
        }
        let image = self.metadata.image();
        let mut missing: BTreeSet<_> =
            self.members().into_iter().filter(|id| !self.liveness.is_alive(*id)).collect();
        for (_, _, partition) in silent.iter().filter_map(|group| image.partition(*group)) {
            let replicas = brokers_of(&partition.replicas);
            match self.leadership(partition.group) {
                Some(known) => missing.extend([known.leader]),
                None if replicas.iter().all(|id| self.liveness.is_alive(*id)) => missing.extend(replicas),
                None => missing.extend(replicas.into_iter().filter(|id| !self.liveness.is_alive(*id))),
            }
        }
        missing
    }

    /// Whether the records of a leader on the broker `from` get into the log on the broker `to`.
    pub fn replicates(&self, from: BrokerId, to: BrokerId) -> bool {
        from == to
            || (self.liveness.can_replicate(from, to) && self.liveness.room(to) != DiskSpaceLevel::Full)
    }

    /// Waits until `shown` holds for the leadership of the group, or until the deadline. Returns whether it holds.
    pub async fn wait_for_leadership(
        &self,
        group: GroupId,
        deadline: Instant,
        shown: impl Fn(&Leadership) -> bool,
    ) -> bool {
        while !self.leadership(group).is_some_and(|now| shown(&now)) {
            if Instant::now() >= deadline {
                return false;
            }
            // A change between the check and this wait is not signalled, so the wait is short and the check is repeated.
            let look = deadline.min(Instant::now() + LEADERSHIP_POLL);
            drop(tokio::time::timeout_at(look, self.liveness.changed()).await);
        }
        true
    }

    /// The Raft group of a topic's partition.
    pub fn group_of(&self, topic: &Uuid, partition: i32) -> Option<GroupId> {
        let image = self.metadata.image();
        Some(image.topic_by_id(topic)?.partitions.get(usize::try_from(partition).ok()?)?.group)
    }

    /// The values of the settings that a topic does not set itself.
    pub fn topic_defaults(&self) -> TopicDefaults {
        self.live_config.topic_defaults().at(&self.metadata.image(), Some(self.id()))
    }

    /// What stays on the brokers' disks of a topic whose old records are in the object store alone; `None` for all others.
    pub fn local_retention(&self, topic: &Topic) -> Option<Retention> {
        let defaults = &self.topic_defaults();
        let (ms, bytes) = (local_retention_ms(topic, defaults), local_retention_bytes(topic, defaults));
        (is_tiered(topic) && self.config.object_store.is_some()).then_some(Retention { ms, bytes })
    }

    /// Whether records that are deleted from a partition now can be undeleted for a while: the volumes of its
    /// segments must have space for them.
    pub fn keeps_deleted_records(&self, group: GroupId) -> bool {
        let image = self.metadata.image();
        let has_room = |Replica { broker, .. }| {
            let segments = self.liveness.segment_volume(broker).map(|volume| volume.level);
            segments.unwrap_or_else(|| self.liveness.room(broker)) == DiskSpaceLevel::Ample
        };
        self.config.upkeep.undelete_within.is_some()
            && image.partition(group).is_some_and(|(_, _, partition)| partition.members().all(has_room))
    }

    /// Whether this node's disk has ample free space.
    pub fn has_room(&self) -> bool {
        self.groups.wal().room() == DiskSpaceLevel::Ample
    }

    /// The brokers that get new partitions only if no others are left: those that are down, or whose disks are nearly full.
    pub fn unavailable(&self) -> BTreeSet<BrokerId> {
        let is_fit = |b: &BrokerId| self.liveness.is_alive(*b) && self.liveness.accepts_replicas(*b);
        self.metadata.image().brokers().keys().copied().filter(|b| !is_fit(b)).collect()
    }
}

/// The Raft groups of a topic, by partition.
pub fn groups_of(topic: &Topic) -> BTreeMap<i32, GroupId> {
    (0..).zip(&topic.partitions).map(|(index, partition)| (index, partition.group)).collect()
}
