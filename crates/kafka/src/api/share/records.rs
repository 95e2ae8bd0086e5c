//! `ShareFetch` and `ShareAcknowledge`.
//!
//! A fetch applies its acknowledgements first, and acquires records while they are being committed. A client that has used up
//! its quota acquires nothing, but its acknowledgements count.
//!
//! Must never: report an acknowledgement as successful before it is committed, or close a session before its last
//! acknowledgements are applied.

use std::{collections::BTreeMap, sync::Arc};

use chronik_acl::Operation;
use chronik_quota::Key;
use futures::{FutureExt, future::join};
use kafka_protocol::{error::ResponseError, messages::GroupId, protocol::StrBytes};
use tokio::time::timeout;

use super::{
    access::check_member,
    acknowledgements::{Acknowledgements, Batch},
    acquisition::{Fetch, Limits},
    frame::{Results, frame, rejected},
};
use crate::{
    api::{Call, Pending, fetch::MAX_WAIT, millis, now, unknown_topics::is_unknown},
    backend::{Backend, Failure, ShareFailure, ShareMember},
    budget::Held,
    clients::{RecordedTopics, Use},
    record_bytes::RecordApi,
    request::{Envelope, Request},
    response::Hold,
    rights::Rights,
    schema::Malformed,
    session::Session,
    share_messages::{ShareAcknowledge, ShareFetch},
    share_sessions::{CLOSE, OPEN, PartitionId, ShareSession},
};

/// Takes the [`Acknowledgements`] out of either request; the library has separate types for their topics.
macro_rules! acknowledgements {
    ($request:expr) => {{
        let mut by_partition: BTreeMap<PartitionId, Vec<Batch>> = BTreeMap::new();
        for topic in std::mem::take(&mut $request.base.topics) {
            for partition in topic.partitions {
                let batches = partition.acknowledgement_batches.into_iter();
                let batches =
                    batches.map(|batch| (batch.first_offset, batch.last_offset, batch.acknowledge_types));
                by_partition.entry((topic.topic_id, partition.partition_index)).or_default().extend(batches);
            }
        }
        Acknowledgements { by_partition, is_renewal: $request.is_renew_ack }
    }};
}

fn member(rights: &Rights, group: Option<&GroupId>, id: Option<&StrBytes>) -> Result<ShareMember, Failure> {
    let (group, id) = (group.map_or("", |group| group.as_str()), id.map_or("", StrBytes::as_str));
    check_member(rights, group, id).map(|()| ShareMember { group: group.into(), id: id.into() })
}

pub(in crate::api) fn acknowledge<B: Backend>(call: &Call<B>, mut request: ShareAcknowledge) -> Pending {
    let (node, listener) = (Arc::clone(&call.session.node), Arc::clone(&call.session.listener));
    let (rights, envelope) = (&call.rights, call.envelope());
    let epoch = request.base.share_session_epoch;
    let member = member(rights, request.base.group_id.as_ref(), request.base.member_id.as_ref());
    let session = match member.and_then(|member| node.share_sessions().resume(&member, epoch)) {
        Ok(session) => session,
        Err(failure) => return now(rejected(envelope, &failure)),
    };
    let settings = node.share_settings(&session.member.group);
    let commits = acknowledgements!(request).apply(&*node, rights, &session, &settings);
    if epoch == CLOSE {
        node.share_sessions().close(&*node, &session);
    }
    async move {
        let mut acknowledged = commits.await;
        confirm_unknown(&*node, &mut acknowledged).await;
        frame(envelope, settings.lock_duration, &Results::new(), &acknowledged, || node.cluster(&listener))
            .into_response(0, Hold::default(), true)
    }
    .boxed()
}

pub(in crate::api) fn fetch<B: Backend>(
    connection: &Arc<Session<B>>,
    rights: Rights,
    request: &Request,
    held: &mut Held,
    noted: &mut RecordedTopics,
) -> Result<Pending, Malformed> {
    let (envelope, node, quota) =
        (request.envelope, &*connection.node, connection.quota(Key::ConsumerByteRate, request));
    let mut body: ShareFetch = request.decode_as_sent()?;
    let mut acknowledgements = acknowledgements!(body);
    // The future refers neither to the frame nor to the decoded request.
    held.keep_elements(request.elements as usize);
    let limits = Limits::of(&body, node.settings().fetch_max_bytes.min(quota.most()));
    let begun = limits
        .and_then(|limits| Ok((limits, update_session(connection, &rights, &body, &acknowledgements)?)));
    let (mut limits, session) = match begun {
        Ok(begun) => begun,
        Err(failure) => return Ok(reject_fetch(connection, envelope, failure, body.base.max_wait_ms)),
    };
    let mut usage = connection.noting(request, noted);
    for topic in session.topics().into_iter().filter_map(|id| node.topic_by_id(id)) {
        if rights.could_topic(Operation::Read, &topic.name) {
            usage.note(topic.id, Use::Read);
        }
    }
    let added = acknowledgements.by_partition.extract_if(.., |_, batches| batches.is_empty());
    let added = added.map(|(id, _)| id).collect();
    let settings = node.share_settings(&session.member.group);
    let commits = acknowledgements.apply(node, &rights, &session, &settings);
    let closes = body.base.share_session_epoch == CLOSE;
    if closes {
        node.share_sessions().close(node, &session);
    }
    if closes || quota.is_used_up() {
        limits.total.max_records = 0;
    }
    let ((before, turn), connection) = (connection.turn(), Arc::clone(connection));
    Ok(async move {
        before.over().await;
        let (node, fetch) = (
            &*connection.node,
            Fetch { connection: &*connection, session: &session, settings: &settings, limits, added },
        );
        let (mut acknowledged, (mut acquired, share)) = join(commits, fetch.run(&rights)).await;
        join(confirm_unknown(node, &mut acknowledged), confirm_unknown(node, &mut acquired)).await;
        for ((topic, index), result) in &acquired {
            if let Ok(records) = result {
                connection.stats.count_records(*topic, RecordApi::ShareFetch, records.size());
                connection.stats.activity().count_fetched((*topic, *index), records.size() as u64);
            }
        }
        let framed = frame(envelope, settings.lock_duration, &acquired, &acknowledged, || {
            node.cluster(&connection.listener)
        });
        quota.charge(framed.bytes());
        let throttle_time_ms = quota.throttle_time_ms();
        fetch.extend_locks(&acquired, millis(throttle_time_ms));
        framed.into_response(throttle_time_ms, Hold::new(share, turn), true)
    }
    .boxed())
}

/// Opens or resumes the session of a fetch, and applies the request's partitions to it.
fn update_session<B: Backend>(
    connection: &Session<B>,
    rights: &Rights,
    request: &ShareFetch,
    named: &Acknowledgements,
) -> Result<Arc<ShareSession>, Failure> {
    let (node, request) = (&*connection.node, &request.base);
    let member = member(rights, request.group_id.as_ref(), request.member_id.as_ref())?;
    let sessions = node.share_sessions();
    let session = match request.share_session_epoch {
        OPEN if named.by_partition.values().any(|batches| !batches.is_empty()) => {
            let message = "the request that opens a share session cannot acknowledge records";
            return Err(Failure::new(ResponseError::InvalidRequest, message));
        }
        OPEN => sessions.open(member, &connection.share_sessions)?,
        CLOSE => return sessions.resume(&member, CLOSE),
        epoch => sessions.resume(&member, epoch)?,
    };
    let forgotten = request.forgotten_topics_data.iter().filter(|_| request.share_session_epoch != OPEN);
    let forgotten = forgotten.flat_map(|topic| topic.partitions.iter().map(|index| (topic.topic_id, *index)));
    session
        .update(named.by_partition.keys().copied(), forgotten, &connection.account)
        .inspect_err(|_| sessions.close(node, &session))?;
    Ok(session)
}

/// Clients retry at once when there are too many sessions, so that response takes as long as an empty fetch.
fn reject_fetch<B: Backend>(
    connection: &Session<B>,
    envelope: Envelope,
    failure: Failure,
    max_wait_ms: i32,
) -> Pending {
    let shutdown = connection.shutdown.clone();
    async move {
        if failure.error == ResponseError::ShareSessionLimitReached {
            let _ = timeout(millis(max_wait_ms).min(MAX_WAIT), shutdown.cancelled()).await;
        }
        rejected(envelope, &failure)
    }
    .boxed()
}

/// Replaces the errors about unknown partitions that current metadata does not confirm: see
/// [`unknown_topics`](crate::api::unknown_topics).
async fn confirm_unknown<T>(node: &impl Backend, results: &mut Results<T>) {
    let is_missing = |result: &Result<T, ShareFailure>| {
        result.as_ref().is_err_and(|error| is_unknown(error.failure.error.code()))
    };
    if !results.values().any(is_missing) {
        return;
    }
    let is_current = node.confirm_metadata().await;
    for ((topic, index), result) in results.iter_mut().filter(|(_, result)| is_missing(result)) {
        if !is_current || node.topic_by_id(*topic).is_some_and(|topic| topic.partition(*index).is_some()) {
            *result = Err(ResponseError::NotLeaderOrFollower.into());
        }
    }
}
