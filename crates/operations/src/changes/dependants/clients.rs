//! Collects the clients and groups of all nodes, and relates them to each other.
//!
//! Must never: claim that a client belongs to a group for another reason than that a member has the same name and address.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chronik_acl::{Authorizer, Operation, ResourceType, Who, host_text};
use chronik_admin_types::v1::{Dependant, DependantKind, TopicClient, streams_application_ids};
use chronik_cluster::calls::CALL_TIMEOUT;
use chronik_coordinator::{GroupReport, GroupSelection, MemberReport};
use chronik_kafka::RecentClient;
use chronik_metadata::{BrokerId, Topic};
use tokio::time::Instant;
use uuid::Uuid;

use super::topics::rival_applications;
use super::{Dependants, Snapshot};
use crate::changes::topic_query::{TopicQuery, TopicReply};

/// The most connected clients that a node reports.
const MAX_CONNECTED: usize = 10_000;

impl Dependants {
    /// Takes a snapshot of the groups and clients of one topic, or of all.
    pub(super) async fn snapshot(&self, only: Option<&Topic>) -> Snapshot {
        let topic = only.map(|topic| topic.id);
        let query = topic.map_or(TopicQuery::AllClients, TopicQuery::Clients);
        let calls = self.context.caller.call_nodes(self.context.members(), query, CALL_TIMEOUT);
        let (replies, (groups, without_groups)) = tokio::join!(calls, self.groups_of(only));
        let (mut by_topic, mut connections, mut without_clients) =
            (BTreeMap::<_, Vec<_>>::new(), Vec::new(), Vec::new());
        for (node, reply) in replies {
            let (recent, connected, is_incomplete) = match (reply, topic) {
                (Ok(TopicReply::AllClients { recent, connected, is_incomplete }), _) => {
                    (recent, connected, is_incomplete)
                }
                (Ok(TopicReply::Clients { clients, is_incomplete }), Some(topic)) => {
                    (clients.into_iter().map(|client| (topic, client)).collect(), Vec::new(), is_incomplete)
                }
                _ => (Vec::new(), Vec::new(), true),
            };
            for (topic, client) in recent {
                by_topic.entry(topic).or_default().push(client);
            }
            connections.extend(connected);
            without_clients.extend(is_incomplete.then_some(node));
        }
        let recent =
            by_topic.into_iter().flat_map(|(topic, all)| merged(all).into_iter().map(move |it| (topic, it)));
        let (image, recent, connected) =
            (self.context.metadata.image(), recent.collect(), merged(connections));
        Snapshot { image, recent, connected, groups, without_clients, without_groups }
    }

    /// Returns the groups that decide the dependants of a topic, or all groups, and the nodes whose groups may be missing.
    async fn groups_of(&self, topic: Option<&Topic>) -> (Vec<GroupReport>, Vec<BrokerId>) {
        let selection = topic.map(|topic| GroupSelection {
            topic: Some(topic.name.clone()),
            groups: streams_application_ids(&topic.name).map(str::to_owned).collect(),
        });
        let (reports, mut missing) = self.consumer_groups.selected_group_reports(selection).await;
        let mut groups: Vec<_> = reports.into_iter().map(|(_, report)| report).collect();
        let rivals = topic.map(|_| rival_applications(&self.context.metadata.image(), &groups));
        // If nodes are missing, the result is reported as incomplete, and a second request would wait for them again.
        if let Some(rivals) = rivals.filter(|rivals| !rivals.is_empty() && missing.is_empty()) {
            let selection = GroupSelection { topic: None, groups: rivals.clone() };
            let (reports, silent) = self.consumer_groups.selected_group_reports(Some(selection)).await;
            groups.extend(reports.into_iter().map(|(_, it)| it).filter(|it| rivals.contains(&it.group)));
            missing = silent;
        }
        (groups, missing)
    }

    /// This node's recent clients of a topic.
    pub(crate) fn clients_here(&self, topic: Uuid) -> TopicReply {
        let recent = self.clients.of(topic, Instant::now());
        TopicReply::Clients {
            clients: recent.clients.into_iter().map(shown).collect(),
            is_incomplete: recent.is_incomplete,
        }
    }

    /// This node's recent clients of all topics, and its connected ones.
    pub(crate) fn all_clients_here(&self) -> TopicReply {
        let (recent, is_incomplete) = self.clients.select(None, Instant::now());
        let connections = self.traffic.connections();
        let connected = connections.iter().filter_map(|it| {
            let (client_id, principal) = (it.client_id().unwrap_or_default(), it.principal()?);
            Some(without_times(client_id.to_owned(), principal.to_owned(), host_text(it.peer().ip())))
        });
        let mut connected = merged(connected.collect());
        let is_incomplete = is_incomplete || connected.len() > MAX_CONNECTED;
        connected.truncate(MAX_CONNECTED);
        let recent = recent.into_iter().map(|(topic, client)| (topic, shown(client))).collect();
        TopicReply::AllClients { recent, connected, is_incomplete }
    }
}

/// A client that this node served lately.
fn shown(client: RecentClient) -> TopicClient {
    let ms = |age: Duration| age.as_millis() as u64;
    TopicClient {
        client_id: client.client_id,
        principal: client.by.principal.to_string(),
        host: client.by.host.to_string(),
        write_age_ms: client.wrote.map(ms),
        read_age_ms: client.read.map(ms),
        ..TopicClient::default()
    }
}

pub(super) fn without_times(client_id: String, principal: String, host: String) -> TopicClient {
    TopicClient { client_id, principal, host, ..TopicClient::default() }
}

/// A principal with which members of a group are connected from one address.
pub(super) struct GroupPrincipal<'a> {
    pub(super) report: &'a GroupReport,
    pub(super) who: Who<'a>,
    /// The topics that are assigned to those members.
    pub(super) topics: BTreeSet<&'a str>,
    /// Whether no other principal has a client with the id and address of such a member.
    is_certain: bool,
}

impl GroupPrincipal<'_> {
    /// The group as a dependant. `consequence` follows "would" or "may".
    pub(super) fn dependant(
        &self,
        resource_type: ResourceType,
        resource: &str,
        consequence: &str,
    ) -> Dependant {
        Dependant {
            principal: Some(self.who.principal.to_owned()),
            consequence: format!("{} {consequence}", if self.is_certain { "would" } else { "may" }),
            ..Dependant::new(DependantKind::Group, &self.report.group, resource_type, resource)
        }
    }
}

/// Returns the principals of all members. A group stores none, so they are those of the connected clients with a member's
/// id and address that may read the group.
pub(super) fn group_principals<'a>(
    snapshot: &'a Snapshot,
    authorizer: Option<&Authorizer>,
) -> Vec<GroupPrincipal<'a>> {
    let mut clients = BTreeMap::<(&str, String), Vec<Who<'a>>>::new();
    for TopicClient { client_id, principal, host, .. } in &snapshot.connected {
        clients.entry((client_id, host.clone())).or_default().push(Who { principal, host });
    }
    let mut all = BTreeMap::new();
    for report in &snapshot.groups {
        let may_read = |who: &&Who<'_>| {
            authorizer.is_none_or(|it| it.may(who, Operation::Read, ResourceType::Group, &report.group))
        };
        for member in &report.members {
            let named = clients.get(&(&*member.client_id, address(&member.host))).into_iter().flatten();
            let candidates: Vec<Who<'a>> = named.filter(may_read).copied().collect();
            for &who in &candidates {
                let new = || GroupPrincipal { report, who, topics: BTreeSet::new(), is_certain: false };
                let principal = all.entry((&report.group, who.principal, who.host)).or_insert_with(new);
                principal.topics.extend(member.assignment.iter().map(|(topic, _)| topic.as_str()));
                principal.is_certain |= candidates.len() == 1;
            }
        }
    }
    all.into_values().collect()
}

/// Merges the entries of clients that are connected to several nodes.
pub(super) fn merged(clients: Vec<TopicClient>) -> Vec<TopicClient> {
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
pub(super) fn with_groups(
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
            stands_for_group: None,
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
