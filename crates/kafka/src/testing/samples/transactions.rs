//! Requests about the transactional id "tx".

use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, DescribeProducersRequest, DescribeTransactionsRequest,
    EndTxnRequest, ListTransactionsRequest, ProducerId, TransactionalId, TxnOffsetCommitRequest,
    WriteTxnMarkersRequest,
    add_partitions_to_txn_request::AddPartitionsToTxnTopic,
    describe_producers_request::TopicRequest,
    txn_offset_commit_request::{TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic},
    write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic},
};

use super::{group, name_or_id, s, topic_name, when};

const PRODUCER: ProducerId = ProducerId(4711);

fn id() -> TransactionalId {
    TransactionalId(s("tx"))
}

pub(crate) fn add_partitions_to_txn(_: i16) -> AddPartitionsToTxnRequest {
    let topic = AddPartitionsToTxnTopic::default().with_name(topic_name("topic")).with_partitions(vec![0]);
    AddPartitionsToTxnRequest::default()
        .with_v3_and_below_transactional_id(id())
        .with_v3_and_below_producer_id(PRODUCER)
        .with_v3_and_below_topics(vec![topic])
}

pub(crate) fn add_offsets_to_txn(_: i16) -> AddOffsetsToTxnRequest {
    AddOffsetsToTxnRequest::default()
        .with_transactional_id(id())
        .with_producer_id(PRODUCER)
        .with_group_id(group())
}

pub(crate) fn end_txn(_: i16) -> EndTxnRequest {
    EndTxnRequest::default().with_transactional_id(id()).with_producer_id(PRODUCER).with_committed(true)
}

pub(crate) fn write_txn_markers(_: i16) -> WriteTxnMarkersRequest {
    let topic =
        WritableTxnMarkerTopic::default().with_name(topic_name("topic")).with_partition_indexes(vec![0]);
    let marker = WritableTxnMarker::default().with_producer_id(PRODUCER).with_topics(vec![topic]);
    WriteTxnMarkersRequest::default().with_markers(vec![marker])
}

pub(crate) fn txn_offset_commit(version: i16) -> TxnOffsetCommitRequest {
    let partition = TxnOffsetCommitRequestPartition::default()
        .with_committed_offset(42)
        .with_committed_metadata(Some(s("note")));
    let topic = TxnOffsetCommitRequestTopic::default()
        .with_name(name_or_id(version >= 6))
        .with_partitions(vec![partition]);
    TxnOffsetCommitRequest::default()
        .with_transactional_id(id())
        .with_group_id(group())
        .with_producer_id(PRODUCER)
        .with_member_id(when(version >= 3, s("member")))
        .with_group_instance_id(when(version >= 3, Some(s("instance"))))
        .with_topics(vec![topic])
}

pub(crate) fn describe_producers(_: i16) -> DescribeProducersRequest {
    let topic = TopicRequest::default().with_name(topic_name("topic")).with_partition_indexes(vec![0]);
    DescribeProducersRequest::default().with_topics(vec![topic])
}

pub(crate) fn describe_transactions(_: i16) -> DescribeTransactionsRequest {
    DescribeTransactionsRequest::default().with_transactional_ids(vec![id()])
}

pub(crate) fn list_transactions(version: i16) -> ListTransactionsRequest {
    ListTransactionsRequest::default()
        .with_state_filters(vec![s("Ongoing"), s("Pondering")])
        .with_producer_id_filters(vec![PRODUCER])
        .with_transactional_id_pattern(when(version >= 2, Some(s("t."))))
}
