//! A member's background thread.

use std::time::Duration;

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use kafka_protocol::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, GroupId, TopicName,
};
use rand::RngExt;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};
use uuid::Uuid;

use super::{BACKOFF, Library, Member, TOPIC};
use crate::clients::offsets::{call_coordinator, text};
use crate::clients::session::{PATIENCE, Session};

/// The default of `max.poll.interval.ms`. It is longer than a group may take to settle.
const REBALANCE_TIMEOUT_MS: i32 = 300_000;

pub(super) async fn run(mut session: Session, member: &Member, topic_id: Uuid) {
    let (mut interval, mut sends_all) = (Duration::from_secs(5), true);
    loop {
        let request = next_request(member, topic_id, sends_all);
        let reports = member.state.lock().must_acknowledge;
        let Some(response) = send(&mut session, member, request, interval).await else {
            sends_all |= member.library == Library::Java;
            sleep(BACKOFF).await;
            continue;
        };
        if let Some(error) = ResponseError::try_from_code(response.error_code) {
            session.trace(format_args!("gets {error:?} for a heartbeat"));
            if !error.is_retriable() {
                if !member.group.phase().has_failures {
                    let finding =
                        format!("{} got {error:?} without a failure at {}", member.name, session.now());
                    member.group.model.lock().finding.get_or_insert(finding);
                }
                member.lose_partitions(&session);
            }
            sends_all |= member.library == Library::Java || error != ResponseError::CoordinatorLoadInProgress;
            sleep(BACKOFF).await;
            continue;
        }
        (interval, sends_all) = (Duration::from_millis(response.heartbeat_interval_ms as u64), false);
        accept(&session, member, response, reports);
        let due = Instant::now() + interval;
        while Instant::now() < due && !member.state.lock().must_acknowledge {
            sleep(BACKOFF).await;
        }
    }
}

pub(super) async fn leave(session: &mut Session, member: &Member) {
    loop {
        let response = call_coordinator(session, member.group.id, 1, request(member, -1)).await;
        if response.is_some_and(|it| {
            ResponseError::try_from_code(it.error_code).is_none_or(|error| !error.is_retriable())
        }) {
            return;
        }
        sleep(BACKOFF).await;
    }
}

fn request(member: &Member, epoch: i32) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest::default()
        .with_group_id(GroupId(text(member.group.id)))
        .with_member_id(member.id.clone())
        .with_member_epoch(epoch)
}

fn next_request(member: &Member, topic_id: Uuid, sends_all: bool) -> ConsumerGroupHeartbeatRequest {
    let state = member.state.lock();
    let mut request = request(member, state.epoch);
    if sends_all {
        request.rebalance_timeout_ms = REBALANCE_TIMEOUT_MS;
        request.subscribed_topic_names = Some(vec![TopicName(text(TOPIC))]);
    }
    if sends_all || state.must_acknowledge {
        let owned = TopicPartitions::default()
            .with_topic_id(topic_id)
            .with_partitions(state.owned.iter().copied().collect());
        request.topic_partitions = Some(if state.owned.is_empty() { Vec::new() } else { vec![owned] });
    }
    request
}

/// Returns `None` if all attempts have timed out or lost their connection.
async fn send(
    session: &mut Session,
    member: &Member,
    request: ConsumerGroupHeartbeatRequest,
    interval: Duration,
) -> Option<ConsumerGroupHeartbeatResponse> {
    let (attempts, timeout) = if member.library == Library::Java { (1, PATIENCE) } else { (3, interval) };
    let owned = request
        .topic_partitions
        .as_ref()
        .map(|topics| topics.iter().flat_map(|topic| &topic.partitions).collect::<Vec<_>>());
    for _ in 0..attempts {
        session.trace(format_args!("reports {owned:?} in epoch {}", request.member_epoch));
        let deadline = Instant::now() + timeout;
        let response =
            timeout_at(deadline, call_coordinator(session, member.group.id, 1, request.clone())).await;
        if member.group.phase().has_changes && session.random.random_ratio(1, 5) {
            session.trace(format_args!("loses the response"));
            if member.library == Library::Librdkafka {
                sleep_until(deadline).await;
            }
        } else if let Ok(response) = response {
            return response;
        }
    }
    None
}

fn accept(session: &Session, member: &Member, response: ConsumerGroupHeartbeatResponse, has_reported: bool) {
    let mut state = member.state.lock();
    state.epoch = response.member_epoch;
    state.must_acknowledge &= !has_reported;
    if let Some(assignment) = response.assignment {
        state.target = assignment.topic_partitions.into_iter().flat_map(|topic| topic.partitions).collect();
        session.trace(format_args!("is assigned {:?} in epoch {}", state.target, state.epoch));
    }
    drop(state);
    if member.library == Library::Java {
        member.reconcile(session);
    }
}
