//! Transactions that have not ended, and those that a recovery may have split.

use std::collections::BTreeSet;

use chronik_acl::{Operation, ResourceType};
use chronik_admin_types::v1::{
    ABORT_TRANSACTION, ACKNOWLEDGE_TRANSACTIONS, LIST_TRANSACTIONS, Object, TransactionList,
};

use crate::api_error::ApiError;
use crate::call::Call;
use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read(&LIST_TRANSACTIONS, list),
        Route::change(&ABORT_TRANSACTION, async |call, (), request| {
            // Kafka's clients abort a transaction by fencing its producer.
            call.caller.require(
                Operation::Write,
                ResourceType::TransactionalId,
                &request.transactional_id,
            )?;
            let audit = call.audit(Object::Transaction(request.transactional_id.clone()));
            let mut aborted = audit.record(call.transactions.abort_transaction(request)).await?;
            aborted.result.transaction.partitions.retain(|it| call.caller.sees_topic(&it.topic));
            Ok(aborted)
        }),
        Route::change(&ACKNOWLEDGE_TRANSACTIONS, async |call, (), request| {
            call.audit(Object::Other("the cluster".into()))
                .record(call.transactions.acknowledge(request))
                .await
        }),
    ]
}

async fn list(call: Call, (): ()) -> Result<TransactionList, ApiError> {
    let mut list = call.transactions.list_transactions().await;
    for transaction in &mut list.transactions {
        transaction.partitions.retain(|it| call.caller.sees_topic(&it.topic));
    }
    let is_visible = |id: &str| call.caller.is_allowed(|view| view.sees_transaction(id));
    for hidden in list.transactions.extract_if(.., |it| !is_visible(&it.transactional_id)) {
        list.hidden += 1;
        for topic in hidden.partitions.into_iter().map(|it| it.topic).collect::<BTreeSet<_>>() {
            *list.hidden_by_topic.entry(topic).or_default() += 1;
        }
    }
    Ok(list)
}
