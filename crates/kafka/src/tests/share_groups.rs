//! Share sessions, and fetches that acquire records.

use std::{sync::atomic::Ordering, time::Duration};

use kafka_protocol::{
    error::ResponseError,
    messages::{
        ShareFetchRequest, ShareFetchResponse,
        share_fetch_request::{AcknowledgementBatch, FetchPartition},
    },
};

use super::{
    acls::errors,
    client::{Running, until},
    fake::ELSEWHERE,
    quotas::stop_time,
    samples::*,
};
use crate::{
    Limits, RecordApi,
    share_messages::{ShareAcknowledge, ShareFetch},
};

const INVALID: i16 = ResponseError::InvalidRequest.code();
const NO_SESSION: i16 = ResponseError::ShareSessionNotFound.code();
const LIMIT_REACHED: i16 = ResponseError::ShareSessionLimitReached.code();

pub(super) fn fetching(epoch: i32, partitions: &[i32]) -> ShareFetchRequest {
    let mut request = share_fetch(1).with_share_session_epoch(epoch);
    request.topics[0].partitions =
        partitions.iter().map(|index| FetchPartition::default().with_partition_index(*index)).collect();
    request
}

pub(super) fn acknowledging(epoch: i32, kind: i8) -> ShareFetchRequest {
    let mut request = fetching(epoch, &[0]);
    request.topics[0].partitions[0].acknowledgement_batches =
        vec![AcknowledgementBatch::default().with_acknowledge_types(vec![kind])];
    request
}

/// Returns the partition and the offset of each acquired record.
pub(super) fn acquired(response: &ShareFetchResponse) -> Vec<(i32, i64)> {
    let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    partitions
        .flat_map(|p| p.acquired_records.iter().map(|range| (p.partition_index, range.first_offset)))
        .collect()
}

fn calls(running: &Running) -> Vec<String> {
    running.node.shares.lock().calls.clone()
}

#[tokio::test]
async fn a_fetch_waits_for_records() {
    let running = Running::new().await;
    let mut c = running.connect().await;
    let correlation = c.send(1, &fetching(0, &[0]).with_max_wait_ms(30_000)).await;
    until(|| running.node.waiting() == 1).await;
    running.node.append(batch(&[7; 5_000]));
    let response = c.receive::<ShareFetchRequest>(1, correlation).await;
    assert_eq!((acquired(&response), response.acquisition_lock_timeout_ms), (vec![(0, 0)], 30_000));
    assert_eq!(response.responses[0].partitions[0].records, Some(batch(&[7; 5_000])));
    assert_eq!(c.call(1, &fetching(1, &[])).await.responses, []);
}

#[tokio::test]
async fn a_fetch_returns_early_only_while_its_member_holds_records() {
    let running = Running::new().await;
    let mut c = running.connect().await;
    running.node.append(batch(b"a"));
    c.call(1, &fetching(0, &[0])).await;
    let began = tokio::time::Instant::now();
    assert_eq!(acquired(&c.call(1, &fetching(1, &[]).with_max_wait_ms(30_000)).await), []);
    assert!(began.elapsed() < Duration::from_secs(20));
    let began = tokio::time::Instant::now();
    c.call(1, &acknowledging(2, 1).with_max_wait_ms(300)).await;
    assert!(began.elapsed() >= Duration::from_millis(300));
}

#[tokio::test]
async fn record_bytes_are_counted_once_by_request_and_outlive_their_connection() {
    let running = Running::new().await;
    let mut c = running.connect().await;
    c.call(12, &produce_of(12, &[(0, batch(b"a"))])).await;
    c.call(12, &fetch_of(12, &[(0, 0)])).await;
    c.call(1, &fetching(0, &[0])).await;
    drop(c);
    until(|| running.traffic.connections().is_empty()).await;
    let topics = running.traffic.take_record_bytes().into_iter().flat_map(|client| client.topics);
    assert_eq!(
        topics.map(|((_, api), bytes)| (api, bytes as usize)).collect::<Vec<_>>(),
        [RecordApi::Produce, RecordApi::Accepted, RecordApi::Fetch, RecordApi::ShareFetch]
            .map(|api| (api, batch(b"a").len()))
    );
    assert_eq!(running.traffic.take_record_bytes(), []);
}

#[tokio::test]
async fn partitions_take_turns_although_acknowledgements_use_epochs_too() {
    let running = Running::new().await;
    let mut c = running.connect().await;
    for (epoch, expected) in [(0, (0, 0)), (2, (2, 0)), (4, (0, 1))] {
        c.call(12, &produce_of(12, &[(0, batch(b"a")), (2, batch(b"b"))])).await;
        assert_eq!(acquired(&c.call(1, &fetching(epoch, &[0, 2]).with_max_records(1)).await), [expected]);
        assert_eq!(
            errors(&c.call(1, &share_acknowledge(1).with_share_session_epoch(epoch + 1)).await),
            [0; 0]
        );
    }
}

#[tokio::test]
async fn a_session_has_consecutive_epochs_and_is_closed_after_its_last_acknowledgements() {
    let running = Running::new().await;
    let (mut c, mut other) = (running.connect().await, running.connect().await);
    assert_eq!(c.call(1, &acknowledging(1, 1)).await.error_code, NO_SESSION);
    assert_eq!(c.call(1, &acknowledging(0, 1)).await.error_code, INVALID);
    c.call(1, &fetching(0, &[0])).await;
    assert_eq!(
        c.call(1, &acknowledging(2, 1)).await.error_code,
        ResponseError::InvalidShareSessionEpoch.code()
    );
    assert_eq!(errors(&other.call(1, &acknowledging(-1, 3)).await), [0; 0]);
    assert_eq!(calls(&running), ["Reject 0", "release member [0]"]);
    assert_eq!(c.call(1, &fetching(1, &[])).await.error_code, NO_SESSION);
}

#[tokio::test]
async fn only_the_connection_of_the_current_session_releases_records() {
    let running = Running::new().await;
    let (mut old, mut new) = (running.connect().await, running.connect().await);
    running.node.append(batch(b"a"));
    old.call(1, &fetching(0, &[0])).await;
    old.call(1, &fetching(0, &[]).with_member_id(Some(s("witness")))).await;
    new.send(1, &fetching(0, &[2]).with_max_wait_ms(30_000)).await;
    until(|| running.node.waiting() == 1).await;
    drop(old);
    until(|| !calls(&running).is_empty()).await;
    assert_eq!(calls(&running), ["release witness []"]);
    drop(new);
    until(|| calls(&running).len() > 1).await;
    assert_eq!(calls(&running)[1..], ["release member [0, 2]"]);
}

#[tokio::test]
async fn sessions_are_limited_in_number_and_memory() {
    let limits = Limits { request_budget: 8 << 20, ..Limits::default() };
    let running = Running::with(super::fake::Fake::new(), limits).await;
    let mut c = running.connect().await;
    assert_eq!(c.call(1, &fetching(0, &(0..8_000).collect::<Vec<_>>())).await.error_code, LIMIT_REACHED);
    for (member, code) in [("a", 0), ("b", 0), ("c", LIMIT_REACHED), ("a", 0)] {
        assert_eq!(c.call(1, &fetching(0, &[0]).with_member_id(Some(s(member)))).await.error_code, code);
    }
}

#[tokio::test]
async fn locks_are_renewed_only_by_requests_that_announce_it() {
    let running = Running::new().await;
    let mut c = running.connect().await;
    c.call(1, &fetching(0, &[0])).await;
    assert_eq!(errors(&c.call(1, &acknowledging(1, 4)).await), [INVALID]);
    let mut renewal = ShareFetch { base: acknowledging(2, 4), acquire_mode: 0, is_renew_ack: true };
    assert_eq!(c.call(2, &renewal).await.base.error_code, INVALID);
    renewal.base = renewal.base.with_max_bytes(0).with_min_bytes(0).with_max_records(0);
    assert_eq!(errors(&c.call(2, &renewal).await), [0; 0]);
    let accept =
        ShareAcknowledge { base: share_acknowledge(1).with_share_session_epoch(3), is_renew_ack: true };
    assert_eq!(c.call(2, &accept).await.acquisition_lock_timeout_ms, 30_000);
    assert_eq!(calls(&running), ["Renew 0", "Accept 0"]);
}

#[tokio::test]
async fn errors_name_the_leader_and_only_current_metadata_denies_a_partition() {
    let running = Running::new().await;
    let mut c = running.connect().await;
    let request = fetching(0, &[ELSEWHERE, 7]).with_max_wait_ms(30_000);
    let response = c.call(1, &request).await;
    assert_eq!((errors(&response), response.node_endpoints[0].node_id.0), (vec![6, 3], 2));
    running.node.is_cut_off.store(true, Ordering::SeqCst);
    let response = c.call(1, &request).await;
    let leaders: Vec<_> =
        response.responses[0].partitions.iter().map(|p| p.current_leader.leader_id).collect();
    assert_eq!((errors(&response), leaders), (vec![6, 6], vec![2, -1]));
    let begun = std::time::Instant::now();
    assert_eq!(errors(&c.call(1, &fetching(0, &[7]).with_max_wait_ms(500)).await), [6]);
    assert!(begun.elapsed().as_millis() >= 50, "a client must not spin on an error");
}

#[tokio::test]
async fn all_offsets_are_those_of_visible_topics_with_the_errors_of_their_leaders() {
    let running = Running::new().await;
    let (mut c, mut request) = (running.connect().await, describe_share_group_offsets(0));
    request.groups[0].topics = None;
    let response = c.call(0, &request).await;
    let offsets: Vec<_> =
        response.groups[0].topics[0].partitions.iter().map(|p| (p.start_offset, p.error_code)).collect();
    assert_eq!(offsets, [(42, 0), (-1, ResponseError::LeaderNotAvailable.code())]);
    running.node.acls().allow("DESCRIBE GROUP group");
    assert_eq!(c.call(0, &request).await.groups[0].topics, []);
}

#[tokio::test]
async fn slow_partitions_do_not_add_up_to_a_request_timeout() {
    let _still = stop_time();
    let running = Running::new().await;
    running.node.shares.lock().delay = Duration::from_secs(6);
    let mut c = running.connect().await;
    let correlation = c.send(1, &fetching(0, &[0, 2])).await;
    while running.node.shares.lock().next.is_empty() {
        tokio::task::yield_now().await;
    }
    tokio::time::advance(Duration::from_secs(7)).await;
    assert_eq!(errors(&c.receive::<ShareFetchRequest>(1, correlation).await), [0; 0]);
    assert_eq!(running.node.shares.lock().next.len(), 1);
}
