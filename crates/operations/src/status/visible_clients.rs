//! Restricts the vital signs of clients, their traffic and the evidence for their diagnoses to the view of a bound
//! caller.

use std::collections::BTreeSet;

use chronik_admin_types::v1::{ClientActivity, HIDDEN_NAME, TrafficFlow, TransactionView};
use chronik_node::base::acl_view::AclView;
use chronik_status::consumers::Assessment;
use chronik_vitals::{Activity, Report};
use kafka_protocol::error::ResponseError::TopicAuthorizationFailed;

/// Keeps the clients of the caller's principal, and the failed logins as its user.
pub(super) fn own_clients(view: &AclView, report: &mut Report) {
    report.clients.retain_mut(|client| {
        if client.key.principal.is_some() {
            let is_own = view.is_own_client(client.key.principal.as_deref());
            if is_own {
                hide_topics(view, &mut client.activity);
            }
            return is_own;
        }
        // Until they have logged in, all clients with the same id share one entry.
        let mut errors = std::mem::take(&mut client.activity).errors;
        errors.retain(|error| error.api.is_none() && error.resource == view.user());
        client.activity.count_errors(&errors);
        !client.activity.errors.entries().is_empty()
    });
}

/// Removes the names of hidden topics that the client may know only by their ids.
fn hide_topics(view: &AclView, Activity { denials, errors, .. }: &mut Activity) {
    let named: BTreeSet<_> = denials.iter().filter(|it| it.is_named).map(|it| it.name.clone()).collect();
    let is_known = |name: &str| name.is_empty() || named.contains(name) || view.sees_topic(name);
    for denial in denials.iter_mut().filter(|it| !it.is_named && !view.sees_topic(&it.name)) {
        HIDDEN_NAME.clone_into(&mut denial.name);
    }
    errors.retain(|it| it.error() != TopicAuthorizationFailed || is_known(&it.resource));
}

/// A hidden transaction stays without its id, because it still explains why a consumer waits.
pub(super) fn evidence(
    view: &AclView,
    transactions: &mut [TransactionView],
    assessments: &mut Vec<Assessment>,
) {
    for transaction in transactions {
        transaction.partitions.retain(|partition| view.sees_topic(&partition.topic));
        if !view.sees_transaction(&transaction.transactional_id) {
            HIDDEN_NAME.clone_into(&mut transaction.transactional_id);
        }
    }
    assessments.retain(|it| {
        view.sees_group(&it.group) && (it.partition.is_empty() || view.sees_partition(&it.partition))
    });
}

/// Keeps the traffic of visible topics. The meters do not know a client's principal, so all client ids are hidden.
pub(super) fn flows(view: &AclView, flows: &mut Vec<TrafficFlow>) {
    flows.retain(|flow| flow.path.topic.as_ref().is_some_and(|topic| view.sees_topic(topic)));
    for id in flows.iter_mut().filter_map(|flow| flow.path.client_id.as_mut()) {
        HIDDEN_NAME.clone_into(id);
    }
}

/// Drops the commands for hidden transactions.
pub(super) fn drop_hidden_commands(list: &mut ClientActivity) {
    let all = list.clients.iter_mut().chain(list.applications.iter_mut().map(|it| &mut it.vitals));
    for diagnosis in all.flat_map(|client| &mut client.diagnoses) {
        diagnosis.command.take_if(|command| command.contains(HIDDEN_NAME));
    }
}
