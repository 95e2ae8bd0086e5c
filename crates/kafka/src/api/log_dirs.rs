//! `DescribeLogDirs` and `AlterReplicaLogDirs` (KIP-113): what this node's log directory holds.
//!
//! A node has only one log directory, so replicas cannot be moved to another. Kafka's reassignment tool
//! nevertheless records the directories of the assignment that it found, and requests them when that
//! assignment is restored.

use std::{
    collections::{HashMap, HashSet},
    slice,
};

use futures::FutureExt;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, DescribeLogDirsRequest,
        DescribeLogDirsResponse, TopicName,
        alter_replica_log_dirs_request::AlterReplicaLogDirTopic,
        alter_replica_log_dirs_response::{AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult},
        describe_log_dirs_response::{DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic},
    },
};

use super::{
    super::backend::{Backend, HeldReplica},
    Call, Pending, code, partitions_by_topic, text,
};

pub(super) fn describe<B: Backend>(call: &Call<B>, request: DescribeLogDirsRequest) -> Pending {
    let described = call.node().log_dir().map(move |mut dir| {
        // Null requests all.
        if let Some(topics) = &request.topics {
            let requested =
                partitions_by_topic(topics.iter().map(|topic| (&**topic.topic, &*topic.partitions)));
            dir.replicas.retain(|one| {
                requested.get(&*one.topic).is_some_and(|requested| requested.contains(&one.partition))
            });
        }
        let topics = dir.replicas.chunk_by(|one, next| one.topic == next.topic).map(respond_topic);
        let result = DescribeLogDirsResult::default()
            .with_topics(topics.collect())
            .with_log_dir(text(dir.path))
            .with_total_bytes(dir.total_bytes)
            .with_usable_bytes(dir.usable_bytes);
        DescribeLogDirsResponse::default().with_results(vec![result])
    });
    call.respond_later(described)
}

fn respond_topic(replicas: &[HeldReplica]) -> DescribeLogDirsTopic {
    let name = replicas.first().map_or_default(|first| TopicName(text(&*first.topic)));
    let partition = |replica: &HeldReplica| {
        DescribeLogDirsPartition::default()
            .with_partition_index(replica.partition)
            .with_partition_size(replica.bytes)
            .with_offset_lag(replica.lag)
    };
    DescribeLogDirsTopic::default().with_name(name).with_partitions(replicas.iter().map(partition).collect())
}

pub(super) fn alter<B: Backend>(call: &Call<B>, request: AlterReplicaLogDirsRequest) -> Pending {
    let altered = call.node().log_dir().map(move |dir| {
        let held = partitions_by_topic(
            dir.replicas.iter().map(|one| (&*one.topic, slice::from_ref(&one.partition))),
        );
        let results = request.dirs.into_iter().flat_map(|requested| {
            let is_ours = *requested.path == *dir.path;
            requested.topics.into_iter().map(move |topic| (is_ours, topic))
        });
        let results = results.map(|(is_ours, topic)| respond_move(&held, is_ours, topic));
        AlterReplicaLogDirsResponse::default().with_results(results.collect())
    });
    call.respond_later(altered)
}

fn respond_move(
    held: &HashMap<&str, HashSet<i32>>,
    to_our_dir: bool,
    topic: AlterReplicaLogDirTopic,
) -> AlterReplicaLogDirTopicResult {
    let held = held.get(&**topic.name);
    let partitions = topic.partitions.iter().map(|index| {
        let error = if !to_our_dir {
            Some(ResponseError::LogDirNotFound)
        } else if !held.is_some_and(|held| held.contains(index)) {
            // The replica may still be on its way. Kafka's tool tries again after this error.
            Some(ResponseError::ReplicaNotAvailable)
        } else {
            None
        };
        AlterReplicaLogDirPartitionResult::default().with_partition_index(*index).with_error_code(code(error))
    });
    let partitions = partitions.collect();
    AlterReplicaLogDirTopicResult::default().with_topic_name(topic.name).with_partitions(partitions)
}
