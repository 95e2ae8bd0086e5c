//! What the model's brokers return to a link. Like Kafka, they leave out of lists what the user may not describe.

use chronik_acl::{Operation, PatternType, Permission, ResourceType};
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::api_versions_response::ApiVersion;
use kafka_protocol::messages::describe_acls_response::{AclDescription, DescribeAclsResource};
use kafka_protocol::messages::fetch_request::FetchPartition;
use kafka_protocol::messages::fetch_response::{
    AbortedTransaction, EpochEndOffset, FetchableTopicResponse, PartitionData,
};
use kafka_protocol::messages::list_groups_response::ListedGroup;
use kafka_protocol::messages::list_offsets_response::{
    ListOffsetsPartitionResponse, ListOffsetsTopicResponse,
};
use kafka_protocol::messages::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use kafka_protocol::messages::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};
use kafka_protocol::messages::{
    ApiKey, ApiVersionsResponse, DescribeAclsResponse, FetchRequest, FetchResponse, ListGroupsResponse,
    ListOffsetsRequest, ListOffsetsResponse, MetadataResponse, OffsetFetchRequest, OffsetFetchResponse,
    TopicName,
};
use kafka_protocol::protocol::StrBytes;
use rand::RngExt;

use super::{BROKERS, Fault, Kafka, PRODUCER, Partition, offsets_partition};

pub(super) const PORT: u16 = 9092;

pub(super) fn host(broker: i32) -> String {
    format!("node-{broker}")
}

fn text(text: &str) -> StrBytes {
    StrBytes::from_string(text.to_owned())
}

impl Kafka {
    pub(super) fn has(&self, fault: Fault) -> bool {
        self.faults.contains(&fault)
    }

    pub(super) fn api_versions(&self) -> ApiVersionsResponse {
        let newest = [
            (ApiKey::ApiVersions, 3),
            (ApiKey::Metadata, 12),
            (ApiKey::Fetch, 12),
            (ApiKey::ListOffsets, 8),
            (ApiKey::ListGroups, 4),
            (ApiKey::DescribeAcls, 2),
            (ApiKey::OffsetFetch, if self.is_old { 7 } else { 8 }),
        ];
        let offer = |(api, version)| ApiVersion::default().with_api_key(api as i16).with_max_version(version);
        ApiVersionsResponse::default().with_api_keys(newest.map(offer).into())
    }

    pub(super) fn metadata(&self, broker: i32) -> MetadataResponse {
        let brokers = BROKERS.into_iter().filter(|id| !self.has(Fault::Offline(*id))).map(|id| {
            MetadataResponseBroker::default()
                .with_node_id(id.into())
                .with_host(text(&host(id)))
                .with_port(PORT.into())
        });
        let partition = |(index, partition): (i32, &Partition)| {
            let leader = if self.has(Fault::Offline(partition.leader)) { -1 } else { partition.leader };
            MetadataResponsePartition::default()
                .with_partition_index(index)
                .with_leader_id(leader.into())
                .with_leader_epoch(partition.epoch)
        };
        let visible = self.topics.iter().filter(|(name, _)| !self.has(Fault::TopicHidden((*name).clone())));
        let topics = visible.map(|(name, topic)| {
            MetadataResponseTopic::default()
                .with_name(Some(text(name).into()))
                .with_topic_id(topic.id)
                .with_partitions((0..).zip(&topic.partitions).map(partition).collect())
        });
        MetadataResponse::default()
            .with_cluster_id(Some(text(&self.prefix)))
            .with_controller_id(broker.into())
            .with_brokers(brokers.collect())
            .with_topics(topics.collect())
    }

    fn led(&self, broker: i32, topic: &str, index: i32, epoch: i32) -> Result<&Partition, ResponseError> {
        match self.topics.get(topic).and_then(|topic| topic.partitions.get(index as usize)) {
            _ if self.has(Fault::TopicHidden(topic.into())) => Err(ResponseError::TopicAuthorizationFailed),
            None => Err(ResponseError::UnknownTopicOrPartition),
            Some(partition) if epoch >= 0 && epoch != partition.epoch => {
                Err(ResponseError::FencedLeaderEpoch)
            }
            Some(partition) if partition.leader != broker => Err(ResponseError::NotLeaderOrFollower),
            Some(partition) => Ok(partition),
        }
    }

    pub(super) fn list_offsets(&self, broker: i32, request: &ListOffsetsRequest) -> ListOffsetsResponse {
        let topics = request.topics.iter().map(|topic| {
            let partitions = topic.partitions.iter().map(|requested| {
                let response =
                    ListOffsetsPartitionResponse::default().with_partition_index(requested.partition_index);
                let offset = match self.led(
                    broker,
                    &topic.name,
                    requested.partition_index,
                    requested.current_leader_epoch,
                ) {
                    Err(error) => return response.with_error_code(error.code()),
                    Ok(partition) if requested.timestamp == -4 && self.has(Fault::SlowRemoteStorage) => {
                        partition.high_watermark()
                    }
                    Ok(partition) if matches!(requested.timestamp, -2 | -4) => partition.log_start,
                    Ok(partition) if request.replica_id.0 != -1 => partition.log.len(),
                    Ok(partition) if request.isolation_level == 1 => partition.last_stable_offset(),
                    Ok(partition) => partition.high_watermark(),
                };
                response.with_offset(offset as i64)
            });
            ListOffsetsTopicResponse::default()
                .with_name(topic.name.clone())
                .with_partitions(partitions.collect())
        });
        ListOffsetsResponse::default().with_topics(topics.collect())
    }

    pub(super) fn fetch(&mut self, broker: i32, request: &FetchRequest) -> FetchResponse {
        if self.has(Fault::Throttled) && self.random.random_ratio(2, 3) {
            return FetchResponse::default().with_throttle_time_ms(self.random.random_range(1..4_000));
        }
        let is_late = self.has(Fault::SlowRemoteStorage) && self.random.random_ratio(3, 4);
        let mut budget = if is_late { 0 } else { request.max_bytes };
        let topics = request.topics.iter().map(|topic| {
            let partitions = topic.partitions.iter().map(|requested| {
                let data = if self.has(Fault::ReadDenied(topic.topic.to_string())) {
                    Err(ResponseError::TopicAuthorizationFailed)
                } else {
                    self.led(broker, &topic.topic, requested.partition, requested.current_leader_epoch)
                        .and_then(|partition| {
                            partition.read(requested, request.isolation_level == 1, &mut budget)
                        })
                };
                data.unwrap_or_else(|error| PartitionData::default().with_error_code(error.code()))
                    .with_partition_index(requested.partition)
            });
            FetchableTopicResponse::default()
                .with_topic(topic.topic.clone())
                .with_partitions(partitions.collect())
        });
        FetchResponse::default().with_responses(topics.collect())
    }

    fn coordinates(&self, broker: i32, group: &str) -> bool {
        let (topic, index) = offsets_partition(group);
        self.topics[&topic].partitions[index].leader == broker
    }

    pub(super) fn list_groups(&self, broker: i32) -> ListGroupsResponse {
        if self.has(Fault::CoordinatorLoading(broker)) {
            return ListGroupsResponse::default()
                .with_error_code(ResponseError::CoordinatorLoadInProgress.code());
        }
        let is_hidden =
            |group: &str| self.has(Fault::ClusterHidden) && self.has(Fault::GroupHidden(group.into()));
        let names = self.groups.keys().filter(|group| self.coordinates(broker, group) && !is_hidden(group));
        let listed = |name: &String| {
            let state = if self.has(Fault::GroupActive(name.clone())) { "Stable" } else { "Empty" };
            ListedGroup::default().with_group_id(text(name).into()).with_group_state(text(state))
        };
        ListGroupsResponse::default().with_groups(names.map(listed).collect())
    }

    /// A group's error code, and the topic, partition, offset and error code of each of its commits.
    fn committed(&self, broker: i32, group: &str, stable: bool) -> (i16, Vec<(TopicName, i32, i64, i16)>) {
        let error = match () {
            () if self.has(Fault::GroupHidden(group.into())) => ResponseError::GroupAuthorizationFailed,
            () if !self.coordinates(broker, group) => ResponseError::NotCoordinator,
            () if self.has(Fault::CoordinatorLoading(broker)) => ResponseError::CoordinatorLoadInProgress,
            () => {
                let all = self.groups.get(group).into_iter().flatten();
                let rows =
                    all.filter(|(at, _)| !self.has(Fault::TopicHidden(at.0.clone()))).map(|(at, offset)| {
                        let is_unstable =
                            stable && self.pending.iter().any(|it| it.0 == group && it.1 == *at);
                        let code = if is_unstable { ResponseError::UnstableOffsetCommit.code() } else { 0 };
                        (text(&at.0).into(), at.1 as i32, *offset as i64, code)
                    });
                return (0, rows.collect());
            }
        };
        (error.code(), Vec::new())
    }

    pub(super) fn offset_fetch(&self, broker: i32, request: &OffsetFetchRequest) -> OffsetFetchResponse {
        if request.groups.is_empty() {
            let (code, rows) = self.committed(broker, &request.group_id, request.require_stable);
            let topics = rows.into_iter().map(|(topic, index, offset, code)| {
                let partition = OffsetFetchResponsePartition::default()
                    .with_partition_index(index)
                    .with_committed_offset(offset)
                    .with_error_code(code);
                OffsetFetchResponseTopic::default().with_name(topic).with_partitions(vec![partition])
            });
            return OffsetFetchResponse::default().with_error_code(code).with_topics(topics.collect());
        }
        let groups = request.groups.iter().map(|group| {
            let (code, rows) = self.committed(broker, &group.group_id, request.require_stable);
            let topics = rows.into_iter().map(|(topic, index, offset, code)| {
                let partition = OffsetFetchResponsePartitions::default()
                    .with_partition_index(index)
                    .with_committed_offset(offset)
                    .with_error_code(code);
                OffsetFetchResponseTopics::default().with_name(topic).with_partitions(vec![partition])
            });
            OffsetFetchResponseGroup::default()
                .with_group_id(group.group_id.clone())
                .with_error_code(code)
                .with_topics(topics.collect())
        });
        OffsetFetchResponse::default().with_groups(groups.collect())
    }

    pub(super) fn describe_acls(&self) -> DescribeAclsResponse {
        if self.has(Fault::ClusterHidden) {
            return DescribeAclsResponse::default()
                .with_error_code(ResponseError::ClusterAuthorizationFailed.code());
        }
        let denials = self.faults.iter().filter_map(|fault| {
            let (kind, name, operation) = match fault {
                Fault::TopicHidden(name) => (ResourceType::Topic, name, Operation::All),
                Fault::ReadDenied(name) => (ResourceType::Topic, name, Operation::Read),
                Fault::GroupHidden(name) => (ResourceType::Group, name, Operation::All),
                _ => return None,
            };
            let acl = AclDescription::default()
                .with_principal(text("User:ANONYMOUS"))
                .with_host(text("*"))
                .with_operation(operation.code())
                .with_permission_type(Permission::Deny.code());
            let resource = DescribeAclsResource::default()
                .with_resource_type(kind.code())
                .with_resource_name(text(name));
            Some(resource.with_pattern_type(PatternType::Literal.code()).with_acls(vec![acl]))
        });
        DescribeAclsResponse::default().with_resources(denials.collect())
    }
}

impl Partition {
    fn read(
        &self,
        requested: &FetchPartition,
        read_committed: bool,
        budget: &mut i32,
    ) -> Result<PartitionData, ResponseError> {
        let from = requested.fetch_offset as usize;
        let data = PartitionData::default()
            .with_log_start_offset(self.log_start as i64)
            .with_high_watermark(self.high_watermark() as i64)
            .with_last_stable_offset(self.last_stable_offset() as i64);
        let epoch_end = self.log.partition_point(|(_, epoch)| *epoch <= requested.last_fetched_epoch);
        if requested.last_fetched_epoch >= 0 && epoch_end < from {
            return Ok(data.with_diverging_epoch(EpochEndOffset::default().with_end_offset(epoch_end as i64)));
        }
        if !(self.log_start..=self.log.len()).contains(&from) {
            return Err(ResponseError::OffsetOutOfRange);
        }
        let end = if read_committed { self.last_stable_offset() } else { self.high_watermark() };
        let mut records = Vec::new();
        for (batch, _) in &self.log[from..end.max(from)] {
            if records.len() as i32 >= requested.partition_max_bytes.min(*budget) {
                break;
            }
            records.extend_from_slice(batch);
        }
        *budget -= records.len() as i32;
        let aborted = self.aborted.iter().filter(|(_, marker)| *marker >= from).map(|(first, _)| {
            AbortedTransaction::default()
                .with_producer_id(PRODUCER.id.into())
                .with_first_offset(*first as i64)
        });
        Ok(data
            .with_records(Some(records.into()))
            .with_aborted_transactions(read_committed.then(|| aborted.collect())))
    }
}
