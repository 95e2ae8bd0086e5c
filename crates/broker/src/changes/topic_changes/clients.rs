//! Merges what the nodes know about the clients of a topic, for operators.
//!
//! Must never: claim that a client belongs to a group for another reason than that a member of the same name and address reads
//! the topic.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::time::Duration;

use chronik_acl::host_text;
use chronik_admin_types::v1::{TopicClient, streams_application_ids};

use crate::data::group_config::dead_letter_topic;
use chronik_coordinator::{GroupReport, MemberReport};
use chronik_kafka::RecentClient;
use chronik_metadata::{MetadataImage, Topic};

/// A client that this node served lately.
pub(crate) fn shown(client: RecentClient) -> TopicClient {
    let ms = |age: Duration| age.as_millis() as u64;
    TopicClient {
        client_id: client.client_id,
        principal: client.by.principal.to_string(),
        host: client.by.host.to_string(),
        groups: Vec::new(),
        write_age_ms: client.wrote.map(ms),
        read_age_ms: client.read.map(ms),
    }
}

/// Returns the group of the Streams application of which this is an internal topic, by its name.
pub(super) fn streams_application<'t>(topic: &'t str, groups: &[GroupReport]) -> Option<&'t str> {
    streams_application_ids(topic).find(|id| groups.iter().any(|report| report.group == *id))
}

/// The cluster link, restore, standby, share groups and Streams application that depend on a topic, even while no
/// client uses it. The time of their last write is not known.
pub(crate) fn dependants(
    image: &MetadataImage,
    topic: &Topic,
    reports: &[GroupReport],
) -> impl Iterator<Item = TopicClient> {
    let application = streams_application(&topic.name, reports).map(|id| format!("Streams application {id}"));
    let link = image.linked(&topic.id).and_then(|linked| image.link(&linked.link));
    let restoring = topic.partitions.iter().find_map(|partition| partition.restoring.as_ref());
    let copy = match link {
        Some(link) => Some(format!("cluster link {}", link.name)),
        None => restoring.map(|source| format!("restore from {}", source.cluster)),
    };
    let groups = dead_letter_topic::configured(image).filter(|(_, target)| *target == topic.name);
    groups.map(|(group, _)| format!("dead letters of group {group}")).chain(copy).chain(application).map(
        |client_id| TopicClient {
            client_id,
            principal: String::new(),
            host: String::new(),
            groups: Vec::new(),
            write_age_ms: None,
            read_age_ms: None,
        },
    )
}

/// Merges the entries of clients that are connected to several nodes.
pub(crate) fn merged(clients: Vec<TopicClient>) -> Vec<TopicClient> {
    let mut each = BTreeMap::new();
    for client in clients {
        match each.entry((client.client_id.clone(), client.principal.clone(), client.host.clone())) {
            Entry::Vacant(place) => drop(place.insert(client)),
            Entry::Occupied(mut known) => {
                let known: &mut TopicClient = known.get_mut();
                known.write_age_ms = newer(known.write_age_ms, client.write_age_ms);
                known.read_age_ms = newer(known.read_age_ms, client.read_age_ms);
            }
        }
    }
    each.into_values().collect()
}

fn newer(a: Option<u64>, b: Option<u64>) -> Option<u64> {
    [a, b].into_iter().flatten().min()
}

/// Adds the consumer groups for which the clients read the topic. A Fetch request does not name its group, so clients are matched
/// with members by client id and address.
pub(crate) fn with_groups(
    mut clients: Vec<TopicClient>,
    topic: &str,
    groups: &[GroupReport],
) -> Vec<TopicClient> {
    for client in clients.iter_mut().filter(|client| client.read_age_ms.is_some()) {
        let reads = |member: &MemberReport| {
            member.client_id == client.client_id
                && address(&member.host) == client.host
                && member.assignment.iter().any(|(assigned, _)| assigned == topic)
        };
        let named = groups.iter().filter(|group| group.members.iter().any(reads));
        client.groups = named.map(|group| group.group.clone()).collect();
    }
    clients
}

/// The address of a member, which groups keep in Kafka's form, `/10.0.0.9`.
fn address(host: &str) -> String {
    let host = host.trim_start_matches('/');
    host.parse().map_or_else(|_| host.to_owned(), host_text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn client(client_id: &str, host: &str, wrote: Option<u64>, read: Option<u64>) -> TopicClient {
        TopicClient {
            client_id: client_id.into(),
            principal: "User:shop".into(),
            host: host.into(),
            groups: vec![],
            write_age_ms: wrote,
            read_age_ms: read,
        }
    }

    #[test]
    fn a_client_of_several_nodes_is_one() {
        let reported = vec![
            client("b", "10.0.0.1", Some(7), None),
            client("a", "10.0.0.1", None, Some(3)),
            client("b", "10.0.0.1", Some(5), Some(9)),
        ];
        let each = [client("a", "10.0.0.1", None, Some(3)), client("b", "10.0.0.1", Some(5), Some(9))];
        assert_eq!(merged(reported), each);
    }

    #[test]
    fn a_reader_has_the_groups_whose_member_of_that_name_and_address_reads_the_topic() {
        let member = |client_id: &str, host: &str, topic: &str| MemberReport {
            member_id: "m".into(),
            instance_id: None,
            client_id: client_id.into(),
            host: host.into(),
            assignment: vec![(topic.into(), 0)],
        };
        let group = |name: &str, member| GroupReport {
            group: name.into(),
            state: "Stable".into(),
            protocol: "range".into(),
            members: vec![member],
            ..GroupReport::default()
        };
        let groups = [
            group("billing", member("app", "/10.0.0.1", "orders")),
            group("of another topic", member("app", "/10.0.0.1", "payments")),
            group("from elsewhere", member("app", "/10.0.0.2", "orders")),
            group("v6", member("app", "/::1", "orders")),
        ];
        let clients = vec![
            client("app", "10.0.0.1", None, Some(1)),
            client("app", "0:0:0:0:0:0:0:1", None, Some(1)),
            client("app", "10.0.0.2", Some(1), None),
        ];
        let groups: Vec<_> =
            with_groups(clients, "orders", &groups).into_iter().map(|client| client.groups).collect();
        assert_eq!(groups, [vec!["billing".to_owned()], vec!["v6".to_owned()], vec![]]);
    }
}
