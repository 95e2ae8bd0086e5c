//! The serialised form of the image: the snapshot of the metadata group.
//!
//! Indexes are left out and rebuilt. Snapshots of earlier versions can be read; a snapshot that contradicts
//! itself is rejected.

use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_acl::Binding;
use chronik_quota::Quotas;
use chronik_sasl::Credentials;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::broker::{Broker, BrokerId, Endpoints, FIRST_INCARNATION};
use super::client_metrics::ClientMetricsConfigs;
use super::deleted::{DeletedTopic, LaterAcls};
use super::erasure::TopicTombstone;
use super::group_config::GroupConfigs;
use super::image::{AdminKey, MetadataImage, Topic};
use super::key::AccessKey;
use super::level::{Level, first_level};
use super::link::Links;
use super::node_settings::NodeSettings;
use super::operation::Operation;
use super::partition::GroupId;
use super::policy::Policy;
use super::repair::Repairs;
use super::snapshot_recovery::SnapshotRecovery;
use super::timelines::Timelines;
use super::topic_config::BrokerSettings;
use super::transaction_checks::TransactionCheck;
use super::unaudited_acls::UnauditedAcls;
use super::user::HidingKey;

/// The snapshot as it is written.
#[derive(Serialize)]
struct SerializeView<'a> {
    level: Level,
    cluster_id: Option<&'a str>,
    admin_key: Option<&'a AdminKey>,
    keys: Vec<&'a AccessKey>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    users: &'a BTreeMap<String, Credentials>,
    #[serde(skip_serializing_if = "Option::is_none")]
    hiding_key: Option<&'a HidingKey>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    acls: Vec<&'a Binding>,
    #[serde(skip_serializing_if = "Quotas::is_empty")]
    quotas: &'a Quotas,
    #[serde(skip_serializing_if = "BrokerSettings::is_empty")]
    broker_settings: &'a BrokerSettings,
    #[serde(skip_serializing_if = "NodeSettings::is_empty")]
    node_settings: &'a NodeSettings,
    #[serde(skip_serializing_if = "GroupConfigs::is_empty")]
    group_configs: &'a GroupConfigs,
    #[serde(skip_serializing_if = "ClientMetricsConfigs::is_empty")]
    client_metrics: &'a ClientMetricsConfigs,
    next_group: GroupId,
    next_incarnation: u32,
    next_operation: u64,
    next_producer_id: i64,
    brokers: Vec<&'a Broker>,
    invited: &'a BTreeMap<BrokerId, Endpoints>,
    retired: &'a BTreeMap<Uuid, BrokerId>,
    operations: Vec<&'a Operation>,
    #[serde(skip_serializing_if = "Option::is_none")]
    snapshot_recovery: Option<&'a SnapshotRecovery>,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    transaction_checks: &'a [TransactionCheck],
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    evictions: &'a BTreeMap<String, crate::ConsumerEviction>,
    #[serde(skip_serializing_if = "Option::is_none")]
    recovered_from: Option<(BrokerId, i64)>,
    #[serde(skip_serializing_if = "Option::is_none")]
    following: Option<&'a str>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    accepts_exposure: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    suspended_until_ms: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    archive_id: Option<&'a str>,
    #[serde(skip_serializing_if = "Links::is_empty")]
    links: &'a Links,
    #[serde(skip_serializing_if = "Timelines::is_empty")]
    timelines: &'a Timelines,
    #[serde(skip_serializing_if = "Repairs::is_empty")]
    repairs: &'a Repairs,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    has_strict_defaults: bool,
    #[serde(skip_serializing_if = "Policy::is_empty")]
    policy: &'a Policy,
    topics: Vec<&'a Topic>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    deleted: Vec<&'a DeletedTopic>,
    #[serde(skip_serializing_if = "LaterAcls::is_empty")]
    later_acls: &'a LaterAcls,
    #[serde(skip_serializing_if = "UnauditedAcls::is_unused")]
    unaudited_acls: &'a UnauditedAcls,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    tombstones: &'a [TopicTombstone],
}

/// The snapshot as it is read. What has a default is missing in snapshots of versions that could not change
/// the cluster's topology.
#[derive(Deserialize)]
struct Read {
    #[serde(default = "first_level")]
    level: Level,
    cluster_id: Option<String>,
    admin_key: Option<AdminKey>,
    #[serde(default)]
    keys: Vec<AccessKey>,
    #[serde(default)]
    users: BTreeMap<String, Credentials>,
    #[serde(default)]
    hiding_key: Option<HidingKey>,
    #[serde(default)]
    acls: Vec<Binding>,
    #[serde(default)]
    quotas: Quotas,
    #[serde(default)]
    broker_settings: BrokerSettings,
    #[serde(default)]
    node_settings: NodeSettings,
    #[serde(default)]
    group_configs: GroupConfigs,
    #[serde(default)]
    client_metrics: ClientMetricsConfigs,
    next_group: GroupId,
    #[serde(default = "first_allocated_incarnation")]
    next_incarnation: u32,
    #[serde(default = "first_operation")]
    next_operation: u64,
    next_producer_id: i64,
    brokers: Vec<Broker>,
    #[serde(default)]
    invited: BTreeMap<BrokerId, Endpoints>,
    #[serde(default)]
    retired: BTreeMap<Uuid, BrokerId>,
    #[serde(default)]
    operations: Vec<Operation>,
    #[serde(default)]
    snapshot_recovery: Option<SnapshotRecovery>,
    #[serde(default)]
    transaction_checks: Vec<TransactionCheck>,
    #[serde(default)]
    evictions: BTreeMap<String, crate::ConsumerEviction>,
    #[serde(default)]
    recovered_from: Option<(BrokerId, i64)>,
    #[serde(default)]
    following: Option<String>,
    #[serde(default)]
    suspended_until_ms: Option<i64>,
    #[serde(default)]
    accepts_exposure: bool,
    #[serde(default)]
    archive_id: Option<String>,
    #[serde(default)]
    links: Links,
    #[serde(default)]
    timelines: Timelines,
    #[serde(default)]
    repairs: Repairs,
    #[serde(default)]
    has_strict_defaults: bool,
    #[serde(default)]
    policy: Policy,
    topics: Vec<Topic>,
    #[serde(default)]
    deleted: Vec<DeletedTopic>,
    #[serde(default)]
    later_acls: LaterAcls,
    #[serde(default)]
    unaudited_acls: UnauditedAcls,
    #[serde(default)]
    tombstones: Vec<TopicTombstone>,
}

/// Returns the feature level of a snapshot without reading the rest. A build must not read a snapshot of a newer
/// level than it knows: it would silently drop the parts that it does not know.
///
/// # Errors
/// The bytes are not a snapshot.
pub fn level_of_snapshot(snapshot: &[u8]) -> serde_json::Result<Level> {
    #[derive(Deserialize)]
    struct Head {
        #[serde(default = "first_level")]
        level: Level,
    }
    serde_json::from_slice(snapshot).map(|head: Head| head.level)
}

fn first_allocated_incarnation() -> u32 {
    FIRST_INCARNATION + 1
}

fn first_operation() -> u64 {
    1
}

impl Serialize for MetadataImage {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        SerializeView {
            level: self.level,
            cluster_id: self.cluster_id(),
            admin_key: self.admin_key(),
            keys: self.keys.values().collect(),
            users: &self.users,
            hiding_key: self.hiding_key(),
            acls: self.acls.iter().collect(),
            quotas: &self.quotas,
            broker_settings: &self.broker_settings,
            node_settings: &self.node_settings,
            group_configs: &self.group_configs,
            client_metrics: &self.client_metrics,
            next_group: self.next_group,
            next_incarnation: self.next_incarnation,
            next_operation: self.next_operation,
            next_producer_id: self.next_producer_id,
            brokers: self.brokers.values().collect(),
            invited: &self.invited,
            retired: &self.retired,
            operations: self.operations().collect(),
            snapshot_recovery: self.snapshot_recovery(),
            transaction_checks: self.transaction_checks(),
            evictions: self.evictions(),
            recovered_from: self.recovered_from,
            archive_id: self.archive_id(),
            following: self.following(),
            suspended_until_ms: self.suspended_until_ms,
            accepts_exposure: self.accepts_exposure,
            links: &self.links,
            timelines: &self.timelines,
            repairs: &self.repairs,
            has_strict_defaults: self.has_strict_defaults,
            policy: &self.policy,
            topics: self.topics().map(AsRef::as_ref).collect(),
            tombstones: &self.tombstones,
            later_acls: &self.later_acls,
            unaudited_acls: &self.unaudited_acls,
            deleted: self.deleted.values().map(AsRef::as_ref).collect(),
        }
        .serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for MetadataImage {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Read::deserialize(deserializer)?.try_into().map_err(serde::de::Error::custom)
    }
}

impl TryFrom<Read> for MetadataImage {
    type Error = String;

    fn try_from(read: Read) -> Result<Self, String> {
        check_counters(&read)?;
        let mut image = Self::new();
        image.level = read.level;
        image.cluster_id = read.cluster_id;
        image.admin_key = read.admin_key;
        image.keys = Arc::new(read.keys.into_iter().map(|k| (k.id.clone(), k)).collect());
        image.users = Arc::new(read.users);
        image.hiding_key = read.hiding_key;
        image.acls = Arc::new(read.acls.into_iter().collect());
        image.quotas = Arc::new(read.quotas);
        image.broker_settings = Arc::new(read.broker_settings);
        image.group_configs = Arc::new(read.group_configs);
        image.client_metrics = Arc::new(read.client_metrics);
        image.node_settings = Arc::new(read.node_settings);
        image.next_group = read.next_group;
        image.next_incarnation = read.next_incarnation;
        image.next_operation = read.next_operation;
        image.next_producer_id = read.next_producer_id;
        image.snapshot_recovery = read.snapshot_recovery.map(Arc::new);
        image.transaction_checks = Arc::new(read.transaction_checks);
        image.evictions = Arc::new(read.evictions);
        image.recovered_from = read.recovered_from;
        image.archive_id = read.archive_id;
        image.following = read.following;
        image.suspended_until_ms = read.suspended_until_ms;
        image.accepts_exposure = read.accepts_exposure;
        image.links = Arc::new(read.links);
        image.timelines = read.timelines;
        image.repairs = Arc::new(read.repairs);
        image.has_strict_defaults = read.has_strict_defaults;
        image.policy = Arc::new(read.policy);
        image.brokers = Arc::new(read.brokers.into_iter().map(|b| (b.id, b)).collect());
        image.invited = Arc::new(read.invited);
        image.retired = Arc::new(read.retired);
        image.operations = Arc::new(read.operations.into_iter().map(|o| (o.id, o)).collect());
        image.tombstones = Arc::new(read.tombstones);
        image.later_acls = read.later_acls;
        image.unaudited_acls = read.unaudited_acls;
        for deleted in read.deleted {
            image.put_deleted(deleted);
        }
        let mut partitions = 0;
        for topic in read.topics {
            if image.topic_by_id(&topic.id).is_some() || image.colliding_topic(&topic.name).is_some() {
                return Err(format!("the snapshot holds topic '{}' twice", topic.name));
            }
            partitions += topic.partitions.len();
            image.put_topic(topic);
        }
        if image.partition_count() == partitions {
            Ok(image)
        } else {
            Err("the snapshot gives one Raft group to two partitions".into())
        }
    }
}

/// Checks that every number in use is below its counter. Allocating a number twice would give two logs the
/// same id.
fn check_counters(read: &Read) -> Result<(), String> {
    if let Some(broker) = read.brokers.iter().find(|b| b.incarnation >= read.next_incarnation) {
        return Err(not_allocated(format!("broker {}", broker.id), "incarnation", broker.incarnation));
    }
    if let Some(operation) = read.operations.iter().find(|o| o.id >= read.next_operation) {
        return Err(not_allocated("an operation".into(), "number", operation.id));
    }
    for topic in read.topics.iter().chain(read.deleted.iter().map(|deleted| &deleted.topic)) {
        for partition in &topic.partitions {
            let name = || format!("topic '{}'", topic.name);
            if partition.group >= read.next_group {
                return Err(not_allocated(name(), "group", partition.group));
            }
            if let Some(replica) = partition.members().find(|r| r.incarnation >= read.next_incarnation) {
                return Err(not_allocated(name(), "incarnation", replica.incarnation));
            }
        }
    }
    Ok(())
}

fn not_allocated(object: String, what: &str, number: impl std::fmt::Display) -> String {
    format!("the snapshot contradicts itself: {object} uses {what} {number}, which has not been allocated")
}
