//! The Kafka adapter for transaction requests.

use futures::future::try_join_all;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{TxnOffsetCommitRequest, TxnOffsetCommitResponse};

use crate::Node;
use chronik_admin_types::v1::{ABORT_TRANSACTION, Object};
use chronik_coordinator::transactions::{Partitions, Transaction};
use chronik_kafka::backend::{
    Addition, Client, GroupApi, Identity, InTransaction, ProducerIdentity, ProducerInfo, TransactionApi,
    TransactionInfo,
};
use chronik_log::{Outcome, ProducerEpoch};
use chronik_metadata::CONSUMER_OFFSETS;
use chronik_node::data::transaction_registrar::Writer;
use chronik_partition::ActiveProducer;

impl TransactionApi for Node {
    fn init_transactions(
        &self,
        id: String,
        known: Option<ProducerIdentity>,
        timeout_ms: i32,
    ) -> impl Future<Output = Result<ProducerIdentity, ResponseError>> + Send + 'static {
        let service = self.transactions.clone();
        async move { service.coordinator.init(&id, known.map(inside), timeout_ms).await.map(outside) }
    }

    fn add_to_transaction(
        &self,
        id: String,
        producer: ProducerIdentity,
        addition: Addition,
    ) -> impl Future<Output = Result<(), ResponseError>> + Send + 'static {
        let node = self.clone();
        async move {
            let partitions = match addition {
                Addition::Partitions(partitions) => partitions,
                Addition::Offsets(group) => {
                    offsets_of(&node, &group).await.ok_or(ResponseError::CoordinatorNotAvailable)?
                }
            };
            node.transactions.coordinator.add(&id, inside(producer), &partitions).await.map(drop)
        }
    }

    fn end_transaction(
        &self,
        transaction: InTransaction,
        producer: ProducerIdentity,
        commits: bool,
    ) -> impl Future<Output = Result<ProducerIdentity, ResponseError>> + Send + 'static {
        let Writer { id, producer, protocol } = Writer::new(&transaction, inside(producer));
        let (service, outcome) =
            (self.transactions.clone(), if commits { Outcome::Commit } else { Outcome::Abort });
        async move { service.coordinator.end(&id, producer, outcome, protocol).await.map(outside) }
    }

    async fn describe_transaction(&self, id: String) -> Result<TransactionInfo, ResponseError> {
        Ok(info(&id, &self.transactions.coordinator.describe(&id).await?))
    }

    async fn list_transactions(&self) -> Result<Vec<TransactionInfo>, ResponseError> {
        let coordinator = &self.transactions.coordinator;
        let list = |partition| async move {
            coordinator.confirm_leadership(partition).await?;
            coordinator.list(partition, false, |id, known| Some(info(id, known))).await
        };
        let lists = try_join_all(coordinator.follow_leadership().into_iter().map(list)).await;
        // This is the one error after which clients ask again.
        Ok(lists.map_err(|_| ResponseError::CoordinatorLoadInProgress)?.into_iter().flatten().collect())
    }

    fn describe_producers(&self, topic: &str, partition: i32) -> Result<Vec<ProducerInfo>, ResponseError> {
        let group =
            self.context.metadata.group_of(topic, partition).ok_or(ResponseError::UnknownTopicOrPartition)?;
        let partition = self.context.partitions.get(group).ok_or(ResponseError::NotLeaderOrFollower)?;
        let info = |active: ActiveProducer| ProducerInfo {
            producer: outside(active.producer),
            last_sequence: active.last_sequence,
            last_timestamp: active.last_timestamp,
            coordinator_epoch: active.coordinator_epoch,
            open_since: active.open_since.unwrap_or(-1),
        };
        Ok(partition.active_producers().into_iter().map(info).collect())
    }

    async fn abort_transaction(
        &self,
        by: Identity,
        (topic, index): (String, i32),
        producer: ProducerIdentity,
    ) -> Result<(), ResponseError> {
        let group =
            self.context.metadata.group_of(&topic, index).ok_or(ResponseError::UnknownTopicOrPartition)?;
        let note =
            self.audit.note(&by, ABORT_TRANSACTION.action(), Object::Partition(topic.clone(), index), false);
        let aborted = self.transactions.abort_in(group, inside(producer)).await;
        if aborted == Ok(false) {
            note.withdraw();
        } else {
            self.audit.end(note, aborted.err());
        }
        aborted.map(drop)
    }
}

/// The group's partition of `__consumer_offsets` is registered like any other that a transaction writes to.
impl GroupApi<TxnOffsetCommitRequest> for Node {
    fn call_coordinator(
        &self,
        client: Client,
        request: TxnOffsetCommitRequest,
    ) -> impl Future<Output = TxnOffsetCommitResponse> + Send + 'static {
        /// The producer speaks `transaction.version` 2 from this version on.
        const TRANSACTIONS_2: i16 = 5;
        let (id, is_version_2) =
            (request.transactional_id.as_str().into(), client.api_version >= TRANSACTIONS_2);
        let (service, groups) = (self.transactions.clone(), self.consumer_groups.clone());
        let register = move |index: u32, producer| async move {
            let group = service
                .context
                .metadata
                .group_of(CONSUMER_OFFSETS, index as i32)
                .ok_or(ResponseError::NotCoordinator)?;
            service
                .registrar
                .register(Writer::new(&InTransaction { id, is_version_2 }, producer), group)
                .await
        };
        async move { groups.coordinator.commit_pending(client.api_version, &request, register).await }
    }
}

/// The partition that has the offsets of a group.
async fn offsets_of(node: &Node, group: &str) -> Option<Partitions> {
    node.topics.ensure_state_topic(CONSUMER_OFFSETS).await.ok()?;
    let index = node.consumer_groups.coordinator.partition_for(group)?;
    Some([(CONSUMER_OFFSETS.to_owned(), index as i32)].into())
}

fn info(id: &str, known: &Transaction) -> TransactionInfo {
    let (state, partitions) = known.state();
    TransactionInfo {
        id: id.to_owned(),
        state: format!("{state:?}"),
        producer: outside(known.producer),
        timeout_ms: known.timeout_ms,
        started_ms: known.started_ms,
        partitions: partitions.clone(),
    }
}

fn inside(ProducerIdentity { id, epoch }: ProducerIdentity) -> ProducerEpoch {
    ProducerEpoch { id, epoch }
}

fn outside(ProducerEpoch { id, epoch }: ProducerEpoch) -> ProducerIdentity {
    ProducerIdentity { id, epoch }
}
