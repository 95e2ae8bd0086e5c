//! Fetches and commits offsets, and checks each response against the model.

use chronik_checker::history::Outcome;
use chronik_kafka::backend::{Coordinated, InTransaction, ProducerIdentity, TransactionApi};
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::offset_commit_request::OffsetCommitRequestPartition;
use kafka_protocol::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use kafka_protocol::messages::txn_offset_commit_request::TxnOffsetCommitRequestPartition;
use kafka_protocol::messages::{GroupId, OffsetFetchRequest, TopicName};
use kafka_protocol::protocol::StrBytes;

use super::{Group, Member, TOPIC};
use crate::activity;
use crate::clients::offsets::{call_coordinator, commit_request, coordinator_of, text};
use crate::clients::session::Session;
use crate::clients::transactions::producer::offset_request;
use crate::parts::Part;

const TRANSACTION_TIMEOUT_MS: i32 = 10_000;

/// Returns the stable offsets of these partitions. `by` is the member id and epoch, if the request has them.
pub(super) async fn fetch(
    session: &mut Session,
    group: &Group,
    by: Option<(StrBytes, i32)>,
    partitions: Vec<i32>,
) -> Vec<(i32, i64)> {
    let ((member_id, epoch), sent) = (by.unzip(), session.now());
    let topic = OffsetFetchRequestTopics::default()
        .with_name(TopicName(text(TOPIC)))
        .with_partition_indexes(partitions);
    let one = OffsetFetchRequestGroup::default()
        .with_group_id(GroupId(text(group.id)))
        .with_member_id(member_id)
        .with_member_epoch(epoch.unwrap_or(-1))
        .with_topics(Some(vec![topic]));
    let request = OffsetFetchRequest::default().with_groups(vec![one]).with_require_stable(true);
    let Some(response) = call_coordinator(session, group.id, 9, request).await else { return Vec::new() };
    let stable =
        response.groups[0].topics.iter().flat_map(|topic| &topic.partitions).filter(|it| it.error_code == 0);
    let offsets: Vec<_> = stable.map(|it| (it.partition_index, it.committed_offset.max(0))).collect();
    for (index, offset) in &offsets {
        group.model.lock().check_fetch(*index, *offset, sent);
    }
    offsets
}

/// Commits a batch once. `producer` is kept from one successful transaction to the next.
pub(super) async fn commit(
    session: &mut Session,
    member: &Member,
    epoch: i32,
    batch: &[(i32, i64)],
    producer: &mut Option<ProducerIdentity>,
) {
    let (group, sent) = (&member.group, session.now());
    let begin =
        |(index, offset): &(i32, i64)| group.model.lock().partition(*index).offset.begin(*offset, sent);
    let writes: Vec<_> = batch.iter().map(begin).collect();
    let codes = if group.is_transactional {
        commit_in_transaction(session, member, epoch, batch, producer).await
    } else {
        commit_directly(session, member, epoch, batch).await
    };
    session.trace(format_args!("commits {batch:?} in epoch {epoch}: {codes:?}"));
    let mut model = group.model.lock();
    for ((&(index, offset), write), code) in batch.iter().zip(writes).zip(codes.unwrap_or_default()) {
        let outcome = match ResponseError::try_from_code(code) {
            None => {
                activity::note(Part::ConsumerGroups);
                model.check_commit(index, offset, sent);
                if let Some(reader) = model.partition(index).readers.get_mut(&member.name) {
                    reader.committed_at = sent;
                }
                Outcome::Done
            }
            Some(error) if error.is_retriable() => Outcome::Unknown,
            Some(_) => {
                model.rejected_commits += 1;
                Outcome::Refused
            }
        };
        model.partition(index).offset.end(write, outcome, session.now());
    }
}

/// Returns the error code of each partition.
async fn commit_directly(
    session: &mut Session,
    member: &Member,
    epoch: i32,
    batch: &[(i32, i64)],
) -> Option<Vec<i16>> {
    let one = |(index, offset): &(i32, i64)| {
        OffsetCommitRequestPartition::default().with_partition_index(*index).with_committed_offset(*offset)
    };
    let mut request = commit_request(member.group.id, TOPIC, 0, 0)
        .with_member_id(member.id.clone())
        .with_generation_id_or_member_epoch(epoch);
    request.topics[0].partitions = batch.iter().map(one).collect();
    let response = call_coordinator(session, member.group.id, 9, request).await?;
    Some(response.topics[0].partitions.iter().map(|partition| partition.error_code).collect())
}

/// Like [`commit_directly`]. After a failure, the next call aborts the transaction by initialising the producer again.
async fn commit_in_transaction(
    session: &mut Session,
    member: &Member,
    epoch: i32,
    batch: &[(i32, i64)],
    producer: &mut Option<ProducerIdentity>,
) -> Option<Vec<i16>> {
    let (id, known) = (member.name.to_string(), producer.take());
    let transaction = InTransaction { id: id.as_str().into(), is_version_2: true };
    let coordinator = coordinator_of(session, Coordinated::Transaction, &id).await?;
    let (_, endpoint, _) = session.connect(Some(coordinator))?;
    let by = match known {
        Some(known) => known,
        None => session
            .call(&endpoint, async move |node| node.init_transactions(id, None, TRANSACTION_TIMEOUT_MS).await)
            .await?
            .ok()?,
    };
    let one = |(index, offset): &(i32, i64)| {
        TxnOffsetCommitRequestPartition::default().with_partition_index(*index).with_committed_offset(*offset)
    };
    let mut request = offset_request(&transaction.id, TOPIC, by, 0)
        .with_group_id(GroupId(text(member.group.id)))
        .with_member_id(member.id.clone())
        .with_generation_id_or_member_epoch(epoch);
    request.topics[0].partitions = batch.iter().map(one).collect();
    let response = call_coordinator(session, member.group.id, 5, request).await?;
    let codes: Vec<_> = response.topics[0].partitions.iter().map(|partition| partition.error_code).collect();
    if codes.iter().all(|code| *code == 0) {
        *producer = Some(
            session
                .call(&endpoint, async move |node| node.end_transaction(transaction, by, true).await)
                .await?
                .ok()?,
        );
    }
    Some(codes)
}
