//! The fake as a [`Backend`].

use std::{
    collections::BTreeSet,
    ops::Range,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use chronik_acl::{Authorizer, Binding, Filter};
use chronik_quota::{QuotaChange, Quotas};
use futures::future::ready;
use kafka_protocol::error::ResponseError;
use uuid::Uuid;

use super::{ELSEWHERE, FORBIDDEN, Fake, FakeWatch, admin::log_dir, topic};
use crate::{AuditCounter, Clients, backend::*};

/// The node as the server holds it: a watch needs to share it.
pub(crate) struct Node(pub(crate) Arc<Fake>);

fn entry(name: &str, sensitive: bool) -> ConfigEntry {
    ConfigEntry {
        name: name.to_owned(),
        value: Some("value".to_owned()),
        read_only: false,
        sensitive,
        source: ConfigSource::Topic,
        kind: ConfigKind::Long,
        documentation: Some("what it is for".to_owned()),
        synonyms: vec![("log.".to_owned() + name, Some("other".to_owned()), ConfigSource::Default)],
    }
}

impl Node {
    /// Resolves with `value` after a confirmation of leadership.
    pub(super) fn confirmed<T: Send>(&self, value: T) -> impl Future<Output = T> + Send + use<T> {
        let node = Arc::clone(&self.0);
        async move {
            node.confirmations.fetch_add(1, Ordering::Relaxed);
            // Unconstrained, so that a confirmation which is counted has its place in the queue.
            drop(tokio::task::unconstrained(node.quorum.lock()).await);
            value
        }
    }
}

impl Backend for Node {
    type Watch = FakeWatch;
    type Connection = ();

    /// Broker 2 alone has the listener `outside`.
    fn cluster(&self, listener: &str) -> Arc<ClusterInfo> {
        let broker = |id: i32, rack: Option<&str>| BrokerInfo {
            id,
            host: if listener == "outside" { format!("outside{id}") } else { format!("host{id}") },
            port: 9091 + id as u16,
            rack: rack.map(str::to_owned),
        };
        Arc::new(ClusterInfo {
            stopped: Vec::new(),
            cluster_id: "cluster".to_owned(),
            controller: Some(2),
            brokers: [broker(1, None), broker(2, Some("rack"))]
                .into_iter()
                .filter(|broker| listener != "outside" || broker.id == 2)
                .collect(),
        })
    }

    fn registered_brokers(&self, listener: &str) -> Vec<BrokerInfo> {
        let stopped = BrokerInfo { id: 3, host: "host3".to_owned(), port: 9094, rack: None };
        self.cluster(listener).brokers.iter().cloned().chain([stopped]).collect()
    }

    fn is_registered(&self, broker: i32) -> bool {
        matches!(broker, 1 | 2)
    }

    fn describe_quorum(&self) -> impl Future<Output = Option<Quorum>> + Send + 'static {
        let member = |id| QuorumMember {
            id,
            directory_id: Uuid::from_u128(9),
            host: format!("host{id}"),
            port: 5001,
            votes: id == 2,
            log_end_offset: 40,
            last_contact_ms: Some(1_000),
            last_caught_up_ms: None,
        };
        ready(Some(Quorum { leader: 2, epoch: 3, high_watermark: 40, members: vec![member(1), member(2)] }))
    }

    fn confirm_metadata(&self) -> impl Future<Output = bool> + Send + 'static {
        self.0.confirmations.fetch_add(1, Ordering::Relaxed);
        if let Some(name) = self.0.missed_topic.lock().take() {
            self.0.add_topic(name);
        }
        ready(!self.is_cut_off())
    }

    fn replicates_to(&self, _broker: i32) -> bool {
        true
    }

    fn is_cut_off(&self) -> bool {
        self.0.is_cut_off.load(Ordering::Relaxed)
    }

    fn authorizer(&self) -> Option<Arc<Authorizer>> {
        self.0.acls().authorizer()
    }

    fn audit_counter(&self) -> &Arc<AuditCounter> {
        &self.0.audit_counter
    }

    fn clients(&self) -> &Clients {
        &self.0.clients
    }

    fn acls(&self, filter: &Filter) -> Vec<Binding> {
        self.0.acls().selected(filter)
    }

    fn create_acls(
        &self,
        _by: Identity,
        bindings: Vec<Binding>,
    ) -> impl Future<Output = Vec<Result<(), Failure>>> + Send + 'static {
        let created = vec![Ok(()); bindings.len()];
        self.0.acls().bindings.extend(bindings);
        ready(created)
    }

    fn delete_acls(
        &self,
        _by: Identity,
        filters: Vec<Filter>,
    ) -> impl Future<Output = Result<Vec<Vec<Binding>>, Failure>> + Send + 'static {
        ready(Ok(self.0.acls().delete(&filters)))
    }

    fn quotas(&self) -> Arc<Quotas> {
        Arc::clone(&self.0.quotas.lock())
    }

    fn alter_quotas(
        &self,
        _by: Identity,
        changes: Vec<QuotaChange>,
        validate_only: bool,
    ) -> impl Future<Output = Result<(), Failure>> + Send + 'static {
        if !validate_only {
            let mut quotas = self.0.quotas.lock();
            for change in changes {
                Arc::make_mut(&mut quotas).make(change);
            }
        }
        ready(Ok(()))
    }

    fn settings(&self) -> Settings {
        self.0.settings.clone()
    }

    fn topics(&self) -> Vec<Arc<TopicInfo>> {
        self.0.state.lock().topics.iter().map(|(info, _)| Arc::clone(info)).collect()
    }

    fn topic(&self, name: &str) -> Option<Arc<TopicInfo>> {
        self.topics().into_iter().find(|topic| topic.name == name)
    }

    fn topic_by_id(&self, id: Uuid) -> Option<Arc<TopicInfo>> {
        self.topics().into_iter().find(|topic| topic.id == id)
    }

    fn auto_create(
        &self,
        _by: Identity,
        names: Vec<String>,
    ) -> impl Future<Output = Vec<Result<(), ResponseError>>> + Send {
        let mut state = self.0.state.lock();
        let create = |name: String| {
            if name == FORBIDDEN {
                return Err(ResponseError::PolicyViolation);
            }
            let id = Uuid::from_u128(0x5000 + state.topics.len() as u128);
            state.topics.push(topic(&name, id, 1));
            Ok(())
        };
        ready(names.into_iter().map(create).collect())
    }

    fn produce(
        &self,
        _conn: &Arc<()>,
        batches: Vec<ProduceBatch>,
        ProduceOptions { acks, .. }: ProduceOptions,
    ) -> impl Future<Output = Vec<ProduceOutcome>> + Send + 'static {
        let append = |ProduceBatch { topic, partition, records }| {
            let noted = (topic.name.clone(), partition, acks, records.clone());
            self.0.state.lock().produced.push(noted);
            if partition == ELSEWHERE {
                let leader = Some(LeaderHint { leader: 2, leader_epoch: 5 });
                let result = Err(Failure::new(ResponseError::NotLeaderOrFollower, "broker 2 leads it"));
                return ProduceOutcome { result, leader };
            }
            if partition < 0 || partition as usize >= topic.partitions.len() {
                return ProduceOutcome {
                    result: Err(ResponseError::UnknownTopicOrPartition.into()),
                    leader: None,
                };
            }
            let base_offset = self.0.append_to(&topic.name, partition, records);
            let wait = chronik_vitals::CommitWait::default();
            let appended = Appended { base_offset, log_append_time: -1, log_start_offset: 0, wait };
            ProduceOutcome { result: Ok(appended), leader: None }
        };
        ready(batches.into_iter().map(append).collect())
    }

    fn is_internal_topic(name: &str) -> bool {
        name.starts_with("__")
    }

    fn broker_id(&self) -> i32 {
        1
    }

    fn metadata_generation(&self) -> u64 {
        self.0.generation.load(Ordering::Relaxed)
    }

    fn leadership_generation(&self) -> u64 {
        0
    }

    fn read(
        &self,
        topic: Arc<TopicInfo>,
        request: ReadRequest,
    ) -> impl Future<Output = ReadOutcome> + Send + 'static {
        self.confirmed(self.0.read_now(&topic, &request))
    }

    fn try_read(
        &self,
        topic: Arc<TopicInfo>,
        request: ReadRequest,
    ) -> impl Future<Output = Option<ReadOutcome>> + Send + 'static {
        self.0.reads.fetch_add(1, Ordering::Relaxed);
        let has_space = request.max_bytes > 0 || request.at_least_one_batch;
        self.0.record_reads.fetch_add(has_space.into(), Ordering::Relaxed);
        let (node, outcome) = (Arc::clone(&self.0), self.0.read_now(&topic, &request));
        async move {
            if has_space && node.is_cold.load(Ordering::Relaxed) {
                node.search().await;
            }
            Some(outcome).filter(|outcome| !outcome.moves_consumer())
        }
    }

    fn recent_bytes(
        &self,
        topic: &TopicInfo,
        partition: i32,
        offsets: Range<i64>,
        _: usize,
    ) -> Option<usize> {
        let state = self.0.state.lock();
        let (_, logs) = state.topics.iter().find(|(info, _)| info.id == topic.id)?;
        let batches = logs[partition as usize].batches.iter().filter(|(base, _)| offsets.contains(base));
        (!self.0.is_cold.load(Ordering::Relaxed)).then(|| batches.map(|(_, batch)| batch.len()).sum())
    }

    fn watch(&self, points: Vec<WatchPoint>) -> FakeWatch {
        self.0.state.lock().waiting += 1;
        FakeWatch { node: Arc::clone(&self.0), points, appends: self.0.appends.subscribe() }
    }

    fn list_offset_with_permit(
        &self,
        _conn: &Arc<()>,
        topic: Arc<TopicInfo>,
        query: OffsetQuery,
        permit: impl Future<Output: Send> + Send + 'static,
    ) -> impl Future<Output = Result<FoundOffset, ResponseError>> + Send + 'static {
        let node = self.confirmed(Arc::clone(&self.0));
        async move {
            let (node, _permit) = (node.await, permit.await);
            let end = {
                let state = node.state.lock();
                let (_, logs) = state.topics.iter().find(|(info, _)| info.id == topic.id).unwrap();
                logs.get(query.partition as usize).ok_or(ResponseError::UnknownTopicOrPartition)?.end
            };
            let (timestamp, offset) = match query.spec {
                OffsetSpec::Earliest | OffsetSpec::EarliestLocal => (-1, 0),
                OffsetSpec::LatestTiered | OffsetSpec::EarliestPendingUpload => (-1, -1),
                OffsetSpec::Latest => (-1, end),
                OffsetSpec::MaxTimestamp => (777, 1),
                OffsetSpec::Timestamp(timestamp) => {
                    node.search().await;
                    (timestamp, 0)
                }
            };
            Ok(FoundOffset { timestamp, offset, leader_epoch: 5 })
        }
    }

    fn offset_for_leader_epoch(
        &self,
        _topic: Arc<TopicInfo>,
        _partition: i32,
        _current_leader_epoch: Option<i32>,
        leader_epoch: i32,
    ) -> impl Future<Output = Result<EpochEnd, ResponseError>> + Send + 'static {
        self.confirmed(Ok(EpochEnd { epoch: leader_epoch, end_offset: 99 }))
    }

    fn delete_records(
        &self,
        _by: Identity,
        topic: Arc<TopicInfo>,
        partition: i32,
        offset: i64,
        _timeout: Duration,
    ) -> impl Future<Output = Result<i64, ResponseError>> + Send + 'static {
        let state = self.0.state.lock();
        let (_, logs) = state.topics.iter().find(|(info, _)| info.id == topic.id).unwrap();
        let end = logs[partition as usize].end;
        ready(match offset {
            _ if partition == ELSEWHERE => Err(ResponseError::NotLeaderOrFollower),
            -1 => Ok(end),
            offset if offset > end => Err(ResponseError::OffsetOutOfRange),
            offset => Ok(offset),
        })
    }

    fn create_topics(
        &self,
        _by: Identity,
        topics: Vec<NewTopic>,
        _validate_only: bool,
        _timeout: Duration,
    ) -> impl Future<Output = Vec<Result<CreatedTopic, Failure>>> + Send + 'static {
        let create = |topic: NewTopic| {
            if topic.name == FORBIDDEN {
                return Err(Failure::new(ResponseError::PolicyViolation, "may not be created"));
            }
            Ok(CreatedTopic {
                id: Uuid::from_u128(1),
                partitions: topic.partitions.unwrap_or(topic.assignments.len() as i32),
                replication_factor: topic.replication_factor.unwrap_or(2),
                configs: vec![entry("retention.ms", false)],
            })
        };
        ready(topics.into_iter().map(create).collect())
    }

    fn delete_topics(
        &self,
        _by: Identity,
        topics: Vec<TopicRef>,
        _timeout: Duration,
    ) -> impl Future<Output = Vec<Result<DeletedTopic, Failure>>> + Send + 'static {
        let delete = |topic| {
            let found = match topic {
                TopicRef::Name(name) => self.topic(&name).ok_or(ResponseError::UnknownTopicOrPartition),
                TopicRef::Id(id) => self.topic_by_id(id).ok_or(ResponseError::UnknownTopicId),
            };
            found
                .map(|topic| DeletedTopic { name: topic.name.clone(), id: topic.id })
                .map_err(|error| Failure::new(error, "there is none"))
        };
        ready(topics.into_iter().map(delete).collect())
    }

    fn create_partitions(
        &self,
        _by: Identity,
        topics: Vec<MorePartitions>,
        _validate_only: bool,
        _timeout: Duration,
    ) -> impl Future<Output = Vec<Result<(), Failure>>> + Send + 'static {
        let create = |topic: MorePartitions| {
            let found = self.topic(&topic.topic).map(|_| ());
            found.ok_or_else(|| Failure::new(ResponseError::UnknownTopicOrPartition, "there is none"))
        };
        ready(topics.into_iter().map(create).collect())
    }

    fn describe_configs(
        &self,
        resources: Vec<ConfigResource>,
    ) -> impl Future<Output = Vec<Result<Vec<ConfigEntry>, Failure>>> + Send + 'static {
        let entries = |_| Ok(vec![entry("retention.ms", false), entry("secret", true)]);
        ready(resources.into_iter().map(entries).collect())
    }

    fn metrics_subscriptions(&self) -> Arc<crate::telemetry::Subscriptions> {
        Arc::default()
    }

    fn configured_groups(&self) -> Vec<String> {
        Vec::new()
    }

    fn alter_configs(
        &self,
        _by: Identity,
        changes: Vec<AlterConfig>,
        validate_only: bool,
    ) -> impl Future<Output = Vec<Result<(), Failure>>> + Send + 'static {
        let mut admin = self.0.admin();
        ready(changes.into_iter().map(|change| admin.alter_config(change, validate_only)).collect())
    }

    fn alter_reassignments(
        &self,
        _by: Identity,
        changes: Vec<Reassign>,
        allow_replication_factor_change: bool,
        _timeout: Duration,
    ) -> impl Future<Output = Vec<Result<(), Failure>>> + Send + 'static {
        let mut admin = self.0.admin();
        ready(
            changes
                .into_iter()
                .map(|change| admin.reassign(change, allow_replication_factor_change))
                .collect(),
        )
    }

    fn list_reassignments(&self) -> Vec<Reassignment> {
        self.0.admin().reassignments()
    }

    fn elect_leaders(
        &self,
        _by: Identity,
        partitions: Vec<(Arc<TopicInfo>, i32)>,
        timeout: Duration,
    ) -> impl Future<Output = Vec<Result<(), Failure>>> + Send + 'static {
        let mut admin = self.0.admin();
        ready(partitions.iter().map(|(topic, partition)| admin.elect(topic, *partition, timeout)).collect())
    }

    fn unresponsive_brokers(
        &self,
        mut brokers: BTreeSet<i32>,
    ) -> impl Future<Output = BTreeSet<i32>> + Send + 'static {
        let dead = self.0.admin().dead_broker;
        brokers.retain(|broker| Some(*broker) == dead);
        ready(brokers)
    }

    fn log_dir(&self) -> impl Future<Output = LogDir> + Send + 'static {
        ready(log_dir())
    }

    fn init_producer_id(
        &self,
    ) -> impl Future<Output = Result<ProducerIdentity, ResponseError>> + Send + 'static {
        ready(Ok(ProducerIdentity { id: 4711, epoch: 0 }))
    }

    fn find_coordinators(
        &self,
        listener: Arc<str>,
        _kind: Coordinated,
        groups: Vec<String>,
    ) -> impl Future<Output = Vec<Result<BrokerInfo, Failure>>> + Send + 'static {
        let cluster = self.cluster(&listener);
        let find = |group: String| match group.as_str() {
            "group" => Ok(cluster.broker(2).unwrap().clone()),
            _ => Err(Failure::new(ResponseError::CoordinatorNotAvailable, "not yet")),
        };
        ready(groups.into_iter().map(find).collect())
    }
}
