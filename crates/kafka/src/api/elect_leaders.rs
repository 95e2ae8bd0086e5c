//! `ElectLeaders` (KIP-183, KIP-460): gives partitions back to their preferred leaders.
//!
//! Unclean elections are never held: a leader that a majority of the replicas did not elect could be one
//! that lacks acknowledged records.

use std::{
    collections::{BTreeSet, HashMap, HashSet},
    sync::Arc,
};

use futures::{FutureExt, future::join};
use kafka_protocol::{
    error::ResponseError,
    messages::{
        ElectLeadersRequest, ElectLeadersResponse, TopicName,
        elect_leaders_request::TopicPartitions,
        elect_leaders_response::{PartitionResult, ReplicaElectionResult},
    },
};

use super::{
    super::{
        backend::{Backend, Failure, PartitionInfo, TopicInfo},
        session::Session,
    },
    Call, Pending, failed, millis, next_result, text, unknown_partition,
};

/// `ElectionType` of Kafka.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Election {
    Preferred,
    Unclean,
}

/// The partitions of a topic for which the request wants an election.
struct RequestedTopic {
    name: TopicName,
    topic: Option<Arc<TopicInfo>>,
    partitions: Vec<i32>,
}

pub(super) fn start<B: Backend>(call: &Call<B>, request: ElectLeadersRequest) -> Pending {
    // Version 0 does not have this field, which is then decoded as 0: it has only preferred elections.
    let election = match request.election_type {
        0 => Election::Preferred,
        1 => Election::Unclean,
        _ => {
            let code = ResponseError::InvalidRequest.code();
            return call.respond(&ElectLeadersResponse::default().with_error_code(code));
        }
    };
    let all = request.topic_partitions.is_none();
    let requested = match request.topic_partitions {
        Some(topics) => named(&call.session, topics),
        None => every_partition(&call.session),
    };
    let (mut possible, mut leaders) = (Vec::new(), BTreeSet::new());
    let mut checked = Vec::with_capacity(requested.len());
    for RequestedTopic { name, topic, partitions } in requested {
        let results = partitions.into_iter().map(|partition| {
            let info = topic.as_ref().and_then(|topic| topic.partition(partition));
            let result = check(election, info);
            // The result states that the preferred replica leads, so that broker must be alive.
            let is_led = election == Election::Preferred && is_not_needed(&result);
            let leader = info.and_then(|info| info.leader).filter(|_| is_led);
            leaders.extend(leader);
            if let (Ok(()), Some(topic)) = (&result, &topic) {
                possible.push((Arc::clone(topic), partition));
            }
            (partition, result, leader)
        });
        checked.push((name, results.collect::<Vec<_>>()));
    }
    let elected = call.node().elect_leaders(call.identity(), possible, millis(request.timeout_ms));
    let results = join(elected, call.node().unresponsive_brokers(leaders));
    call.respond_confirmed(results.map(move |(elected, unresponsive)| {
        let mut elected = elected.into_iter();
        let topics = checked.into_iter().map(|(name, results)| {
            let results = results.into_iter().map(|(partition, result, leader)| {
                if leader.is_some_and(|leader| unresponsive.contains(&leader)) {
                    return (partition, Err(preferred_leader_unavailable()));
                }
                (partition, result.and_then(|()| next_result(&mut elected)))
            });
            // If the request is for all partitions, the response leaves out those that needed no election.
            let reported = results.filter(|(_, result)| !(all && is_not_needed(result))).map(respond);
            ReplicaElectionResult::default().with_topic(name).with_partition_result(reported.collect())
        });
        let topics = topics.filter(|topic| !topic.partition_result.is_empty());
        ElectLeadersResponse::default().with_replica_election_results(topics.collect())
    }))
}

/// Returns the partitions that the request names, each once.
fn named<B: Backend>(session: &Session<B>, topics: Vec<TopicPartitions>) -> Vec<RequestedTopic> {
    let mut seen: HashMap<TopicName, HashSet<i32>> = HashMap::new();
    let requested = topics.into_iter().map(|TopicPartitions { topic: name, mut partitions, .. }| {
        let seen = seen.entry(name.clone()).or_default();
        partitions.retain(|partition| seen.insert(*partition));
        RequestedTopic { topic: session.node.topic(&name), name, partitions }
    });
    requested.collect()
}

fn every_partition<B: Backend>(session: &Session<B>) -> Vec<RequestedTopic> {
    let requested = session.node.topics().into_iter().map(|topic| RequestedTopic {
        name: TopicName(text(&*topic.name)),
        partitions: topic.partitions.iter().map(|partition| partition.index).collect(),
        topic: Some(topic),
    });
    requested.collect()
}

/// Checks everything that does not need an election.
fn check(election: Election, partition: Option<&PartitionInfo>) -> Result<(), Failure> {
    let partition = partition.ok_or_else(unknown_partition)?;
    let preferred = partition.replicas.first();
    match (election, partition.leader) {
        (Election::Preferred, leader) if leader.as_ref() == preferred => {
            Err(ResponseError::ElectionNotNeeded.into())
        }
        (Election::Preferred, _) if preferred.is_none_or(|id| !partition.isr.contains(id)) => {
            Err(preferred_leader_unavailable())
        }
        (Election::Preferred, _) => Ok(()),
        (Election::Unclean, Some(_)) => Err(ResponseError::ElectionNotNeeded.into()),
        (Election::Unclean, None) => Err(Failure::new(
            ResponseError::EligibleLeadersNotAvailable,
            "unclean leader election is not supported: restart brokers until a majority of the replicas is alive",
        )),
    }
}

fn preferred_leader_unavailable() -> Failure {
    Failure::new(
        ResponseError::PreferredLeaderNotAvailable,
        "the preferred leader is not alive or not in sync: try again once it is",
    )
}

fn is_not_needed(result: &Result<(), Failure>) -> bool {
    matches!(result, Err(failure) if failure.error == ResponseError::ElectionNotNeeded)
}

fn respond((partition, result): (i32, Result<(), Failure>)) -> PartitionResult {
    let (code, message) = result.map_or_else(failed, |()| (0, None));
    PartitionResult::default().with_partition_id(partition).with_error_code(code).with_error_message(message)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn partition(leader: Option<i32>, isr: &[i32]) -> PartitionInfo {
        let replicas = vec![1, 2, 3];
        PartitionInfo { index: 0, leader, leader_epoch: 5, replicas, isr: isr.to_vec(), offline: vec![] }
    }

    fn rejection(election: Election, partition: Option<&PartitionInfo>) -> Option<ResponseError> {
        check(election, partition).err().map(|failure| failure.error)
    }

    #[test]
    fn a_preferred_leader_that_is_in_sync_is_elected_unless_it_leads() {
        let rejection = |leader, isr| rejection(Election::Preferred, Some(&partition(leader, isr)));
        assert_eq!(rejection(Some(2), &[1, 2, 3]), None);
        assert_eq!(rejection(Some(1), &[1, 2, 3]), Some(ResponseError::ElectionNotNeeded));
        assert_eq!(rejection(Some(2), &[2, 3]), Some(ResponseError::PreferredLeaderNotAvailable));
        assert_eq!(rejection(None, &[]), Some(ResponseError::PreferredLeaderNotAvailable));
    }

    #[test]
    fn no_leader_is_ever_elected_uncleanly() {
        let rejection = |leader, isr| rejection(Election::Unclean, Some(&partition(leader, isr)));
        assert_eq!(rejection(Some(2), &[2]), Some(ResponseError::ElectionNotNeeded));
        assert_eq!(rejection(None, &[]), Some(ResponseError::EligibleLeadersNotAvailable));
    }

    #[test]
    fn a_partition_that_is_not_there_is_unknown() {
        for election in [Election::Preferred, Election::Unclean] {
            assert_eq!(rejection(election, None), Some(ResponseError::UnknownTopicOrPartition));
        }
    }
}
