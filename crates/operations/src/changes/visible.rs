//! Withholds the names of other principals' groups and clients from previews. One row counts those that are hidden.

use chronik_acl::ResourceType;
use chronik_admin_types::units::count;
use chronik_admin_types::v1::{Effect, GroupLoss, TopicClient};
use chronik_node::base::caller::Caller;

/// Replaces the groups and clients that the caller may not see.
pub(super) fn hide_dependants(effect: &mut Effect, caller: &Caller) {
    let Some(view) = &caller.view else { return };
    let hidden: Vec<_> = effect.groups.extract_if(.., |loss| !view.sees_group(&loss.group)).collect();
    if let Some(records) = hidden.iter().map(|loss| loss.records).max() {
        let is_upper_bound = hidden.iter().any(|loss| loss.is_upper_bound);
        effect.groups.push(GroupLoss {
            group: counted(hidden.len(), "hidden group"),
            records,
            is_upper_bound,
        });
    }
    clients(&mut effect.clients, caller);
}

/// Replaces the clients that the caller may not see.
pub(super) fn clients(clients: &mut Vec<TopicClient>, caller: &Caller) {
    let Some(view) = &caller.view else { return };
    let is_visible = |client: &TopicClient| match &client.stands_for_group {
        Some(group) => view.sees_group(group),
        None => !client.principal.is_empty() && view.sees(ResourceType::User, &client.principal),
    };
    let hidden: Vec<_> = clients.extract_if(.., |client| !is_visible(client)).collect();
    for client in clients.iter_mut() {
        client.groups.retain(|group| view.sees_group(group));
    }
    if !hidden.is_empty() {
        clients.push(TopicClient {
            client_id: counted(hidden.len(), "hidden client"),
            write_age_ms: hidden.iter().filter_map(|client| client.write_age_ms).min(),
            read_age_ms: hidden.iter().filter_map(|client| client.read_age_ms).min(),
            ..TopicClient::default()
        });
    }
}

fn counted(number: usize, noun: &str) -> String {
    format!("({})", count(number as u64, noun))
}
