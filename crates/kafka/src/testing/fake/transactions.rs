//! The transactional id "tx", whose producer 4711 has a transaction open in epoch 0.

use futures::future::ready;
use kafka_protocol::error::ResponseError;

use super::Node;
use crate::backend::{
    Addition, Identity, InTransaction, ProducerIdentity, ProducerInfo, TransactionApi, TransactionInfo,
};

const PRODUCER: ProducerIdentity = ProducerIdentity { id: 4711, epoch: 0 };
const NEXT: ProducerIdentity = ProducerIdentity { epoch: 1, ..PRODUCER };

fn check(producer: ProducerIdentity) -> Result<(), ResponseError> {
    if producer == PRODUCER { Ok(()) } else { Err(ResponseError::ProducerFenced) }
}

fn open(id: String) -> TransactionInfo {
    let (state, partitions) = ("Ongoing".to_owned(), [("topic".to_owned(), 0)].into());
    TransactionInfo { id, state, producer: PRODUCER, timeout_ms: 60_000, started_ms: 1, partitions }
}

impl TransactionApi for Node {
    fn init_transactions(
        &self,
        _: String,
        _: Option<ProducerIdentity>,
        _: i32,
    ) -> impl Future<Output = Result<ProducerIdentity, ResponseError>> + Send + 'static {
        ready(Ok(NEXT))
    }

    fn add_to_transaction(
        &self,
        _: String,
        producer: ProducerIdentity,
        _: Addition,
    ) -> impl Future<Output = Result<(), ResponseError>> + Send + 'static {
        ready(check(producer))
    }

    fn end_transaction(
        &self,
        transaction: InTransaction,
        producer: ProducerIdentity,
        _: bool,
    ) -> impl Future<Output = Result<ProducerIdentity, ResponseError>> + Send + 'static {
        ready(check(producer).map(|()| if transaction.is_version_2 { NEXT } else { PRODUCER }))
    }

    fn describe_transaction(
        &self,
        id: String,
    ) -> impl Future<Output = Result<TransactionInfo, ResponseError>> + Send {
        ready(Ok(open(id)))
    }

    fn list_transactions(&self) -> impl Future<Output = Result<Vec<TransactionInfo>, ResponseError>> + Send {
        ready(Ok(vec![open("tx".to_owned())]))
    }

    fn describe_producers(&self, _: &str, _: i32) -> Result<Vec<ProducerInfo>, ResponseError> {
        Ok(vec![ProducerInfo {
            producer: PRODUCER,
            last_sequence: 0,
            last_timestamp: 1,
            coordinator_epoch: -1,
            open_since: 0,
        }])
    }

    fn abort_transaction(
        &self,
        _: Identity,
        _: (String, i32),
        producer: ProducerIdentity,
    ) -> impl Future<Output = Result<(), ResponseError>> + Send {
        ready(check(producer))
    }
}
