//! The metadata image: the state of the cluster at one position of the metadata log.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Bound;
use std::sync::Arc;

use chronik_acl::Binding;
use chronik_quota::Quotas;
use chronik_sasl::Credentials;
use chronik_util::invariant;
use rpds::{RedBlackTreeMapSync, RedBlackTreeSetSync};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::broker::{Broker, BrokerId, Endpoints, FIRST_INCARNATION};
use super::change_log::ChangeLog;
use super::client_metrics::ClientMetricsConfigs;
use super::deleted::{DeletedTopic, KeptGroups, LaterAcls};
use super::erasure::TopicTombstone;
use super::group_config::GroupConfigs;
use super::key::AccessKey;
use super::level::{FIRST_LEVEL, Level};
use super::link::Links;
use super::node_settings::NodeSettings;
use super::operation::Operation;
use super::partition::{FIRST_PARTITION_GROUP, GroupId, Partition, Replica};
use super::placement::{Candidate, Load};
use super::repair::Repairs;
use super::snapshot_recovery::SnapshotRecovery;
use super::timelines::Timelines;
use super::topic_config::BrokerSettings;
use super::topic_name::folded;
use super::transaction_checks::TransactionCheck;
use super::unaudited_acls::UnauditedAcls;
use super::user::HidingKey;

/// A topic. A partition's number is its position in `partitions`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Topic {
    /// Its name.
    pub name: String,
    /// Its id (KIP-516).
    pub id: Uuid,
    /// Whether the topic belongs to the brokers themselves.
    pub internal: bool,
    /// The partitions.
    pub partitions: Vec<Partition>,
    /// Settings that differ from the defaults.
    pub config: BTreeMap<String, String>,
}

impl Topic {
    /// The number of replicas per partition. While the first partition moves, that of its target.
    pub fn replication_factor(&self) -> i16 {
        self.partitions.first().map_or(0, |p| p.target().len() as i16)
    }
}

/// The entries of the access control lists.
pub type AclEntries = RedBlackTreeSetSync<Binding>;

/// The state of the ACLs in an image. It keeps no other part of the image in memory.
#[derive(Debug, Clone)]
pub struct AclVersion(ChangeLog<Binding>);

/// A partition found by its Raft group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PartitionRef {
    /// The topic.
    pub topic: Uuid,
    /// The partition's number.
    pub index: i32,
}

/// The key of the admin API that the cluster has generated. Its `Debug` output hides the key.
///
/// A revoked key is kept as an empty text, because a cluster without a key would generate a new one.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct AdminKey(String);

impl AdminKey {
    /// Wraps a key.
    pub fn new(key: impl Into<String>) -> Self {
        Self(key.into())
    }

    /// Whether the key has been revoked.
    pub fn is_revoked(&self) -> bool {
        self.0.is_empty()
    }

    /// The key itself, to compare with or to write to the key file.
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for AdminKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("AdminKey(…)")
    }
}

/// The metadata of the whole cluster.
///
/// Cloning costs a few pointers, and changing one topic costs the logarithm of the number of topics, so the
/// image is cloned, changed and published for every command. In its serialised form it is the snapshot of the
/// metadata group. The snapshot has no indexes: they are rebuilt, and a snapshot that contradicts itself is
/// rejected.
#[derive(Debug, Clone, Default)]
pub struct MetadataImage {
    pub(super) cluster_id: Option<String>,
    pub(super) level: Level,
    pub(super) admin_key: Option<AdminKey>,
    pub(super) keys: Arc<BTreeMap<String, AccessKey>>,
    pub(super) users: Arc<BTreeMap<String, Credentials>>,
    pub(super) hiding_key: Option<HidingKey>,
    pub(super) acls: Arc<AclEntries>,
    pub(super) quotas: Arc<Quotas>,
    pub(super) broker_settings: Arc<BrokerSettings>,
    pub(super) group_configs: Arc<GroupConfigs>,
    pub(super) client_metrics: Arc<ClientMetricsConfigs>,
    pub(super) node_settings: Arc<NodeSettings>,
    pub(super) brokers: Arc<BTreeMap<BrokerId, Broker>>,
    pub(super) invited: Arc<BTreeMap<BrokerId, Endpoints>>,
    pub(super) retired: Arc<BTreeMap<Uuid, BrokerId>>,
    pub(super) operations: Arc<BTreeMap<u64, Operation>>,
    pub(super) next_group: GroupId,
    pub(super) next_incarnation: u32,
    pub(super) next_operation: u64,
    pub(super) next_producer_id: i64,
    pub(super) snapshot_recovery: Option<Arc<SnapshotRecovery>>,
    pub(super) transaction_checks: Arc<Vec<TransactionCheck>>,
    pub(super) evictions: Arc<BTreeMap<String, crate::ConsumerEviction>>,
    pub(super) recovered_from: Option<(BrokerId, i64)>,
    pub(super) archive_id: Option<String>,
    pub(super) timelines: Timelines,
    pub(super) following: Option<String>,
    pub(super) suspended_until_ms: Option<i64>,
    pub(super) links: Arc<Links>,
    pub(super) repairs: Arc<Repairs>,
    pub(super) has_strict_defaults: bool,
    pub(super) policy: Arc<crate::Policy>,
    pub(super) accepts_exposure: bool,
    pub(super) deleted: RedBlackTreeMapSync<Uuid, Arc<DeletedTopic>>,
    pub(super) later_acls: LaterAcls,
    pub(super) unaudited_acls: UnauditedAcls,
    pub(super) tombstones: Arc<Vec<TopicTombstone>>,
    pub(super) kept_groups: KeptGroups,
    topics: RedBlackTreeMapSync<Uuid, Arc<Topic>>,
    names: RedBlackTreeMapSync<String, Uuid>,
    folded_names: RedBlackTreeMapSync<String, Uuid>,
    groups: RedBlackTreeMapSync<GroupId, (Uuid, i32)>,
    moving: RedBlackTreeSetSync<GroupId>,
    restoring: RedBlackTreeSetSync<GroupId>,
    loads: BTreeMap<BrokerId, Load>,
    pub(super) change_log: ChangeLog<Uuid>,
    pub(super) acl_log: ChangeLog<Binding>,
}

impl MetadataImage {
    /// Returns the metadata of a new cluster.
    pub fn new() -> Self {
        Self {
            level: FIRST_LEVEL,
            next_group: FIRST_PARTITION_GROUP,
            next_incarnation: FIRST_INCARNATION + 1,
            next_operation: 1,
            ..Self::default()
        }
    }

    /// The cluster's id, once it has one.
    pub fn cluster_id(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    /// Clients wait until a partition has all its records from the archive: before that, offsets that they have committed would
    /// seem to be out of range. In a standby they may read what is there.
    pub fn is_readable(&self, partition: &Partition) -> bool {
        partition.restoring.as_ref().is_none_or(|from| from.follows && self.following().is_some())
    }

    /// Whether this standby copies topics that are more open here than in the cluster that it follows.
    pub fn accepts_exposure(&self) -> bool {
        self.accepts_exposure
    }

    /// Whether the cluster was created at [`SAFEGUARD_LEVEL`](super::SAFEGUARD_LEVEL) or above, rather than upgraded to it.
    pub fn has_strict_defaults(&self) -> bool {
        self.has_strict_defaults
    }

    /// The id of the cluster whose standby this one is. What that one archives is taken over here.
    pub fn following(&self) -> Option<&str> {
        self.following.as_deref()
    }

    /// Whether a promotion keeps this standby from copying.
    pub fn is_following_suspended(&self, now_ms: i64) -> bool {
        self.suspended_until_ms.is_some_and(|until_ms| now_ms < until_ms)
    }

    /// The id of the marker object by which nodes recognize the store that has this cluster's archive.
    pub fn archive_id(&self) -> Option<&str> {
        self.archive_id.as_deref()
    }

    /// The feature level in force. Every registered broker knows it.
    pub fn level(&self) -> Level {
        self.level
    }

    /// The newest feature level that every registered broker knows: the cluster can go up to it.
    pub fn common_level(&self) -> Level {
        self.brokers.values().map(|b| b.levels.newest).min().unwrap_or(self.level)
    }

    /// The admin key, once the cluster has one.
    pub fn admin_key(&self) -> Option<&AdminKey> {
        self.admin_key.as_ref()
    }

    /// The API keys by id, without the admin key.
    pub fn keys(&self) -> &BTreeMap<String, AccessKey> {
        &self.keys
    }

    /// The users by name.
    pub fn users(&self) -> &BTreeMap<String, Credentials> {
        &self.users
    }

    /// The key that yields the salts for unknown users, so that a login does not reveal which users exist. `None`
    /// until there have been users.
    pub fn hiding_key(&self) -> Option<&HidingKey> {
        self.hiding_key.as_ref()
    }

    /// The access control lists. Whenever they change, the image gets another `Arc`, so a caller can keep the old one
    /// and compare pointers.
    pub fn acls(&self) -> &Arc<AclEntries> {
        &self.acls
    }

    /// The changes of ACLs that may be missing in the cluster's history.
    pub fn unaudited_acls(&self) -> &UnauditedAcls {
        &self.unaudited_acls
    }

    /// Identifies the state of the ACLs, for [`Self::acls_changed_since`].
    pub fn acl_version(&self) -> AclVersion {
        AclVersion(self.acl_log.clone())
    }

    /// The entries that were created or deleted since an earlier image that this one was derived from. `None` if the
    /// changes are not remembered.
    pub fn acls_changed_since(&self, earlier: &AclVersion) -> Option<BTreeSet<Binding>> {
        self.acl_log.since(&earlier.0)
    }

    /// The quotas of clients. Whenever they change, the image gets another `Arc`, as with [`Self::acls`].
    pub fn quotas(&self) -> &Arc<Quotas> {
        &self.quotas
    }

    /// The settings of brokers that were changed at run time.
    pub fn broker_settings(&self) -> &Arc<BrokerSettings> {
        &self.broker_settings
    }

    /// The registered brokers by id.
    pub fn brokers(&self) -> &BTreeMap<BrokerId, Broker> {
        &self.brokers
    }

    /// One broker.
    pub fn broker(&self, id: BrokerId) -> Option<&Broker> {
        self.brokers.get(&id)
    }

    /// Whether a broker of that id is registered.
    pub fn registered(&self, id: BrokerId) -> bool {
        self.brokers.contains_key(&id)
    }

    /// The brokers that may register but have not yet, with the addresses that they were invited under.
    pub fn invited(&self) -> &BTreeMap<BrokerId, Endpoints> {
        &self.invited
    }

    /// Whether the data directory was that of a broker that has been removed or replaced. It must never serve again.
    pub fn is_retired(&self, directory: &Uuid) -> bool {
        self.retired.contains_key(directory)
    }

    /// The operation that is being carried out. At most one is.
    pub fn running_operation(&self) -> Option<&Operation> {
        self.operations.values().next_back().filter(|o| o.is_running())
    }

    /// Returns the image without the running operation, to plan another one from it. What the operation has changed
    /// stays: a broker that is being removed still gets no replicas.
    #[must_use]
    pub fn without_running_operation(&self) -> Self {
        let mut image = self.clone();
        Arc::make_mut(&mut image.operations).retain(|_, operation| !operation.is_running());
        image
    }

    /// Returns an operation. Only the latest ones are remembered.
    pub fn operation(&self, id: u64) -> Option<&Operation> {
        self.operations.get(&id)
    }

    /// The remembered operations, the oldest first.
    pub fn operations(&self) -> impl DoubleEndedIterator<Item = &Operation> {
        self.operations.values()
    }

    /// Whether a broker of this id was ever removed, or got another data directory.
    pub fn was_removed(&self, id: BrokerId) -> bool {
        self.retired.values().any(|broker| *broker == id)
    }

    /// Whether no broker of this id has ever registered or been removed. Only an initial voter can vote like that.
    pub fn has_never_registered(&self, id: BrokerId) -> bool {
        !self.registered(id) && !self.was_removed(id)
    }

    /// Whether this image includes the command that allocated the incarnation. If not, it is out of date
    /// about a replica with that incarnation.
    pub fn has_allocated_incarnation(&self, incarnation: u32) -> bool {
        incarnation < self.next_incarnation
    }

    /// The lowest producer id that may be allocated now.
    pub fn lowest_producer_id(&self) -> i64 {
        let Some(id) = self.cluster_id().filter(|_| self.level() >= crate::level::PRODUCER_IDS_LEVEL) else {
            return 0;
        };
        crate::ProducerIdRange::of(id).lowest()
    }

    /// Whether this image includes the command that allocated the producer id.
    pub fn has_allocated_producer_id(&self, producer_id: i64) -> bool {
        producer_id < self.next_producer_id
    }

    /// All topics in order of name.
    pub fn topics(&self) -> impl Iterator<Item = &Arc<Topic>> {
        self.names.values().filter_map(|id| self.topics.get(id))
    }

    /// The topics from this name on, in order of name. It does not visit the earlier ones.
    pub fn topics_from<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a Arc<Topic>> {
        let names = self.names.range::<str, _>((Bound::Included(name), Bound::Unbounded));
        names.filter_map(|(_, id)| self.topics.get(id))
    }

    /// The topics that match, in order of name. If few do, this is faster than filtering [`topics`](Self::topics).
    pub(super) fn topics_where(&self, matches: impl Fn(&Topic) -> bool) -> Vec<&Arc<Topic>> {
        let mut topics: Vec<_> = self.topics.values().filter(|topic| matches(topic)).collect();
        topics.sort_unstable_by(|one, other| one.name.cmp(&other.name));
        topics
    }

    /// The topics that were created, changed, deleted or forgotten since an earlier image that this one was derived
    /// from. `None` if any partition may be affected: the brokers have changed, or the changes are not remembered.
    pub fn topics_changed_since(&self, earlier: &Self) -> Option<BTreeSet<Uuid>> {
        self.change_log.since(&earlier.change_log).filter(|_| self.brokers == earlier.brokers)
    }

    /// How many topics there are.
    pub fn topic_count(&self) -> usize {
        self.topics.size()
    }

    /// How many partitions there are.
    pub fn partition_count(&self) -> usize {
        self.groups.size()
    }

    /// A topic by name.
    pub fn topic(&self, name: &str) -> Option<&Arc<Topic>> {
        self.topics.get(self.names.get(name)?)
    }

    /// A topic by id.
    pub fn topic_by_id(&self, id: &Uuid) -> Option<&Arc<Topic>> {
        self.topics.get(id)
    }

    /// Returns the topic whose name is indistinguishable from `name` in metrics, where `a.b` and `a_b` look
    /// the same.
    pub fn colliding_topic(&self, name: &str) -> Option<&Arc<Topic>> {
        self.topics.get(self.folded_names.get(&folded(name))?)
    }

    /// The partition behind a Raft group.
    pub fn partition_of_group(&self, group: GroupId) -> Option<PartitionRef> {
        self.groups.get(&group).map(|&(topic, index)| PartitionRef { topic, index })
    }

    /// Whether the group belonged to a partition that has been deleted permanently. False for a group that
    /// this image does not know yet: an image may be behind, and a caller must not delete a group that is
    /// merely new. Group ids are never reused, so a deleted group stays deleted.
    pub fn was_deleted(&self, group: GroupId) -> bool {
        (FIRST_PARTITION_GROUP..self.next_group).contains(&group)
            && self.partition_of_group(group).is_none()
            && !self.is_kept(group)
    }

    /// The partition behind a Raft group, with its topic and number.
    pub fn partition(&self, group: GroupId) -> Option<(&Topic, i32, &Partition)> {
        let &(topic, index) = self.groups.get(&group)?;
        let topic = self.topics.get(&topic)?;
        Some((topic, index, topic.partitions.get(index as usize)?))
    }

    /// The name of the partition behind a Raft group, for messages.
    pub fn name_of(&self, group: GroupId) -> String {
        match self.partition(group) {
            Some((topic, index, _)) => format!("{}-{index}", topic.name),
            None => format!("of group {group}"),
        }
    }

    /// Whether the replica's disk is permanently gone: its broker has been removed, has come back with
    /// another disk, or has given the replica up in a [renewal](crate::Renewal).
    pub fn is_lost(&self, replica: &Replica) -> bool {
        self.broker(replica.broker).is_none_or(|b| replica.incarnation < b.incarnation)
    }

    /// The same for a replica of the metadata.
    pub fn is_lost_metadata_replica(&self, replica: &Replica) -> bool {
        self.broker(replica.broker).is_none_or(|b| replica.incarnation < b.metadata_replica().incarnation)
    }

    /// Whether a majority of the partition's replicas may still exist, not counting those on the `damaged` brokers.
    /// If so, none of its data needs to be given up. During a move, the voters may be the replicas before it or those
    /// after it, so both must have a majority.
    pub fn has_majority(&self, partition: &Partition, damaged: &[BrokerId]) -> bool {
        self.is_majority_left(&partition.replicas, damaged)
            && self.is_majority_left(partition.target(), damaged)
    }

    /// Whether a majority of these voters may still exist, not counting those on the `damaged` brokers.
    pub fn is_majority_left(&self, voters: &[Replica], damaged: &[BrokerId]) -> bool {
        let is_left = |r: &&Replica| !self.is_lost(r) && !damaged.contains(&r.broker);
        2 * voters.iter().filter(is_left).count() > voters.len()
    }

    /// The broker from whose copy the metadata was recovered after a majority of its voters had been
    /// permanently lost, and the time, in milliseconds since 1970.
    pub fn recovered_from(&self) -> Option<(BrokerId, i64)> {
        self.recovered_from
    }

    /// The groups of the partitions that are moving. The cost depends on their number alone.
    pub fn moves(&self) -> impl Iterator<Item = GroupId> + '_ {
        self.moving.iter().copied()
    }

    /// The groups of the partitions that get records from an archive. The cost depends on their number alone.
    pub fn restores(&self) -> impl Iterator<Item = GroupId> + '_ {
        self.restoring.iter().copied()
    }

    /// The groups of the partitions that have a lost replica, or are moving to one. Looks at every partition.
    pub fn lost_groups(&self) -> impl Iterator<Item = GroupId> + '_ {
        self.partitions().filter(|p| self.has_lost_replica(p)).map(|p| p.group)
    }

    /// Whether the partition has a lost replica, or is moving to one.
    pub fn has_lost_replica(&self, partition: &Partition) -> bool {
        partition.replicas.iter().chain(partition.target()).any(|r| self.is_lost(r))
    }

    /// The groups of the partitions that have, get or give up a replica on the broker. While there are any, the
    /// broker cannot be removed. Looks at every partition; [`MetadataImage::load`] does not.
    pub fn replicas_on(&self, broker: BrokerId) -> impl Iterator<Item = GroupId> + '_ {
        self.partitions().filter(move |p| p.involves(broker)).map(|p| p.group)
    }

    /// The groups of the broker's partitions that have no majority without its disk. The disk may have the only copy
    /// of their records, even if its replica counts as lost. Looks at every partition.
    pub fn dependent_groups(&self, broker: BrokerId) -> impl Iterator<Item = GroupId> + '_ {
        self.partitions()
            .filter(move |p| p.involves(broker) && !self.has_majority(p, &[broker]))
            .map(|p| p.group)
    }

    /// The Raft group of a topic's partition.
    pub fn group_of(&self, topic: &str, index: i32) -> Option<GroupId> {
        Some(self.topic(topic)?.partitions.get(usize::try_from(index).ok()?)?.group)
    }

    /// The partitions of all topics.
    pub fn partitions(&self) -> impl Iterator<Item = &Partition> {
        self.topics().flat_map(|topic| &topic.partitions)
    }

    /// The records that the group's partition has yet to get from an archive.
    pub fn restoring(&self, group: GroupId) -> Option<&crate::Restoring> {
        self.partition(group)?.2.restoring.as_ref()
    }

    /// Whether the group's partition exists, and gets its records neither from an archive nor from a link.
    pub fn is_written_here(&self, group: GroupId) -> bool {
        self.partition(group).is_some_and(|(.., it)| it.restoring.is_none()) && !self.is_linked(group)
    }

    /// Returns the load of a broker. A moving partition counts for each broker that holds or will hold a replica, and
    /// its preferred leader is that of the target.
    pub fn load(&self, broker: BrokerId) -> Load {
        self.loads.get(&broker).copied().unwrap_or_default()
    }

    /// The brokers that can get new replicas, as [`super::place`] wants them: all that are not being removed.
    pub(super) fn candidates(&self, unavailable: &BTreeSet<BrokerId>) -> Vec<Candidate<'_>> {
        self.brokers
            .values()
            .filter(|b| !b.draining)
            .map(|b| Candidate {
                id: b.id,
                rack: b.rack.as_deref(),
                unavailable: unavailable.contains(&b.id),
                is_preferred: false,
                load: self.load(b.id),
                topic_load: None,
            })
            .collect()
    }

    /// Adds a topic, or replaces the one of the same id.
    pub(super) fn put_topic(&mut self, topic: Topic) {
        self.remove_topic(&topic.id);
        for (index, partition) in (0..).zip(&topic.partitions) {
            self.groups.insert_mut(partition.group, (topic.id, index));
            self.index(partition);
        }
        self.names.insert_mut(topic.name.clone(), topic.id);
        self.folded_names.insert_mut(folded(&topic.name), topic.id);
        self.change_log.record(topic.id);
        self.topics.insert_mut(topic.id, Arc::new(topic));
    }

    /// Removes a topic and its entries in the indexes.
    pub(super) fn remove_topic(&mut self, id: &Uuid) -> Option<Arc<Topic>> {
        let topic = self.topics.get(id).cloned()?;
        self.change_log.record(*id);
        self.topics.remove_mut(id);
        self.names.remove_mut(&topic.name);
        self.folded_names.remove_mut(&folded(&topic.name));
        for partition in &topic.partitions {
            self.groups.remove_mut(&partition.group);
            self.unindex(partition);
        }
        Some(topic)
    }

    /// Replaces the partitions that have the same groups. Copies each topic only once.
    pub(super) fn put_partitions(&mut self, changed: impl IntoIterator<Item = Partition>) {
        let mut by_topic: BTreeMap<Uuid, Vec<(usize, Partition)>> = BTreeMap::new();
        for partition in changed {
            if let Some(&(topic, index)) = self.groups.get(&partition.group) {
                by_topic.entry(topic).or_default().push((index as usize, partition));
            }
        }
        for (id, partitions) in by_topic {
            let Some(mut topic) = self.topics.get(&id).map(|t| Topic::clone(t)) else { continue };
            for (index, partition) in partitions {
                invariant!(
                    topic.partitions[index].group == partition.group,
                    "Raft group {} replaces group {} as partition {index} of topic {id}",
                    partition.group,
                    topic.partitions[index].group
                );
                self.unindex(&topic.partitions[index]);
                self.index(&partition);
                topic.partitions[index] = partition;
            }
            self.change_log.record(id);
            self.topics.insert_mut(id, Arc::new(topic));
        }
    }

    fn index(&mut self, partition: &Partition) {
        self.count(partition, 1);
        if partition.moving.is_some() {
            self.moving.insert_mut(partition.group);
        }
        if partition.restoring.is_some() {
            self.restoring.insert_mut(partition.group);
        }
    }

    fn unindex(&mut self, partition: &Partition) {
        self.count(partition, -1);
        self.moving.remove_mut(&partition.group);
        self.restoring.remove_mut(&partition.group);
    }

    fn count(&mut self, partition: &Partition, sign: i64) {
        let holders: BTreeSet<_> =
            partition.replicas.iter().chain(partition.target()).map(|r| r.broker).collect();
        for broker in holders {
            let load = self.loads.entry(broker).or_default();
            invariant!(sign > 0 || load.replicas > 0, "the replica count of broker {broker} falls below 0");
            load.replicas = load.replicas.saturating_add_signed(sign);
        }
        if let Some(leader) = partition.target().first() {
            let load = self.loads.entry(leader.broker).or_default();
            invariant!(
                sign > 0 || load.leaders > 0,
                "the leader count of broker {} falls below 0",
                leader.broker
            );
            load.leaders = load.leaders.saturating_add_signed(sign);
        }
    }
}

impl PartialEq for MetadataImage {
    fn eq(&self, other: &Self) -> bool {
        self.cluster_id == other.cluster_id
            && self.level == other.level
            && self.admin_key == other.admin_key
            && self.keys == other.keys
            && self.accepts_exposure == other.accepts_exposure
            && self.users == other.users
            && self.hiding_key == other.hiding_key
            && self.acls == other.acls
            && self.quotas == other.quotas
            && self.broker_settings == other.broker_settings
            && self.group_configs == other.group_configs
            && self.client_metrics == other.client_metrics
            && self.node_settings == other.node_settings
            && self.has_strict_defaults == other.has_strict_defaults
            && self.policy == other.policy
            && self.brokers == other.brokers
            && self.invited == other.invited
            && self.retired == other.retired
            && self.operations == other.operations
            && self.next_incarnation == other.next_incarnation
            && self.next_operation == other.next_operation
            && self.moving == other.moving
            && self.restoring == other.restoring
            && self.next_group == other.next_group
            && self.next_producer_id == other.next_producer_id
            && self.snapshot_recovery == other.snapshot_recovery
            && self.transaction_checks == other.transaction_checks
            && self.evictions == other.evictions
            && self.recovered_from == other.recovered_from
            && self.links == other.links
            && self.timelines == other.timelines
            && self.deleted == other.deleted
            && self.later_acls == other.later_acls
            && self.unaudited_acls == other.unaudited_acls
            && self.tombstones == other.tombstones
            && self.loads_in_use() == other.loads_in_use()
            && self.topics().eq(other.topics())
    }
}

impl MetadataImage {
    /// Loads without the brokers that carry nothing (any more).
    fn loads_in_use(&self) -> Vec<(BrokerId, Load)> {
        self.loads.iter().filter(|(_, load)| load.replicas > 0).map(|(id, load)| (*id, *load)).collect()
    }
}
