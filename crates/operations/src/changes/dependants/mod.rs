//! The one lookup of the dependants of topics, users and ACLs, which serves every preview.
//!
//! It takes one [`Snapshot`] of the clients and groups of all nodes. [`topics`], [`acls`] and [`users`] derive the
//! dependants from it, each with the consequence of the change.
//!
//! Must never: report that nothing is affected while a node has not responded, or name what the caller may not see.

mod acls;
mod clients;
#[cfg(test)]
mod tests;
mod topics;
mod users;

use std::collections::BTreeSet;
use std::sync::Arc;

use chronik_acl::{Binding, Permission, ResourceType};
use chronik_admin_types::v1::{Dependant, DependantKind, DependantList, DependantsRequest, TopicClient};
use chronik_coordinator::GroupReport;
use chronik_kafka::{Clients, Traffic};
use chronik_metadata::{BrokerId, Command, MetadataImage, Topic};
use chronik_util::units::count;
use uuid::Uuid;

use chronik_node::base::caller::Caller;
use chronik_node::base::context::Context;
use chronik_node::base::errors::listed;
use chronik_node::coordinators::groups::ConsumerGroups;
use chronik_node::data::access::Access;
use chronik_node::data::usage::Usage;
pub(crate) use topics::TopicChange;
use users::UserChange;

/// The most dependants in a list, and in the message of a dry run.
const MAX_LISTED: usize = 1000;
const MAX_IN_MESSAGE: usize = 3;

/// The changes whose dependants are looked up together.
#[derive(Default)]
pub(crate) struct Changes<'a> {
    topics: Vec<TopicChange<'a>>,
    users: Vec<(String, UserChange)>,
    created_acls: Vec<Binding>,
    deleted_acls: Vec<Binding>,
}

impl<'a> Changes<'a> {
    pub(crate) fn of_topic(change: TopicChange<'a>) -> Self {
        Self { topics: vec![change], ..Self::default() }
    }

    pub(crate) fn of_acls(created_acls: Vec<Binding>, deleted_acls: Vec<Binding>) -> Self {
        Self { created_acls, deleted_acls, ..Self::default() }
    }
}

/// What the nodes know of their clients and groups.
#[derive(Default)]
struct Snapshot {
    image: Arc<MetadataImage>,
    /// The clients of the last five minutes, each with a topic that it has used.
    recent: Vec<(Uuid, TopicClient)>,
    /// The clients with an open connection; empty if only one topic was looked up.
    connected: Vec<TopicClient>,
    /// If only one topic was looked up, the groups that have nothing to do with it may be left out.
    groups: Vec<GroupReport>,
    /// The nodes whose clients may be missing, and those whose groups may be.
    without_clients: Vec<BrokerId>,
    without_groups: Vec<BrokerId>,
}

/// The result of a lookup. Its dependants are those that the caller may see. The tables of an effect count the hidden
/// groups and clients themselves, so `recent` and `groups` have all.
pub(crate) struct Lookup {
    /// Sorted. Those of a topic are included even if they are not affected.
    dependants: Vec<Dependant>,
    /// The number of affected dependants that the caller may not see.
    hidden: u64,
    unknown_because: Vec<String>,
    recent: Vec<(Uuid, TopicClient)>,
    pub(crate) groups: Vec<GroupReport>,
    pub(crate) missing_nodes: Vec<BrokerId>,
    /// The nodes whose groups may be missing, if a change can affect a Streams application.
    without_applications: Vec<BrokerId>,
}

/// The service that looks up dependants.
pub struct Dependants {
    pub(crate) context: Arc<Context>,
    pub(crate) consumer_groups: Arc<ConsumerGroups>,
    pub(crate) access: Arc<Access>,
    pub(crate) usage: Arc<Usage>,
    pub(crate) clients: Arc<Clients>,
    pub(crate) traffic: Arc<Traffic>,
}

impl Dependants {
    /// Looks up the dependants of changes on all nodes.
    pub(crate) async fn find(&self, changes: Changes<'_>, caller: &Caller) -> Lookup {
        let Changes { topics, users, created_acls, deleted_acls } = changes;
        let revokes_rights = self.access.acl_settings().is_some_and(|settings| {
            let restricts =
                |it: &Binding| it.permission == Permission::Deny || settings.allow_everyone_if_no_acl_found;
            !deleted_acls.is_empty() || created_acls.iter().any(restricts)
        });
        let deletes_users = users.iter().any(|(_, change)| *change == UserChange::Deletion);
        // An alteration of a topic affects no client.
        let needs_clients =
            revokes_rights || deletes_users || topics.iter().any(|change| change.after.is_none());
        let snapshot = match (&*topics, revokes_rights || deletes_users) {
            ([], false) => Snapshot::default(),
            ([one], false) => self.snapshot(Some(one.before)).await,
            _ => self.snapshot(None).await,
        };
        let snapshot = Arc::new(snapshot);
        let (mut dependants, mut unknown_because) = self.of_users(&snapshot, users).await;
        dependants.extend(topics::dependants(&self.context.topic_defaults(), &snapshot, &topics));
        if revokes_rights {
            let change = acls::AclChange { created: created_acls, deleted: deleted_acls };
            let (of_acls, unknown) = change.dependants(self.access.clone(), snapshot.clone()).await;
            dependants.extend(of_acls);
            unknown_because.extend(unknown);
        }
        let mut lookup = Lookup::new(&snapshot, dependants, caller);
        if !needs_clients && snapshot.without_groups.is_empty() {
            lookup.unknown_because.clear();
        }
        lookup.unknown_because.extend(unknown_because);
        if topics.iter().any(|change| change.can_affect_streams(&self.context.topic_defaults())) {
            lookup.without_applications.clone_from(&snapshot.without_groups);
        }
        lookup
    }

    /// Like [`Self::find`], with only those dependants of a topic that the metadata names. It calls no node.
    pub(crate) fn find_in_metadata(&self, change: TopicChange<'_>, caller: &Caller) -> Lookup {
        let snapshot = Snapshot { image: self.context.metadata.image(), ..Snapshot::default() };
        Lookup::new(
            &snapshot,
            topics::dependants(&self.context.topic_defaults(), &snapshot, &[change]),
            caller,
        )
    }

    /// Responds to a request of the admin API.
    pub async fn preview(&self, request: DependantsRequest, caller: &Caller) -> DependantList {
        let DependantsRequest {
            alter_topics,
            delete_topics,
            set_passwords,
            delete_users,
            create_acls,
            delete_acls,
            ..
        } = request;
        let is_current = self.context.current_image().await.is_ok();
        let image = self.context.metadata.image();
        let (mut altered, mut sizes) = ((*image).clone(), Vec::new());
        for (name, alteration) in alter_topics {
            let Some(topic) = image.topic(&name) else { continue };
            let changes = alteration.config;
            if changes.is_empty()
                || altered.apply(Command::AlterTopicConfig { topic: topic.id, changes }).is_ok()
            {
                sizes.push((topic, alteration.partitions.and_then(|total| usize::try_from(total).ok())));
            }
        }
        let alterations = sizes.into_iter().filter_map(|(before, total)| {
            let change = TopicChange::alteration(before, altered.topic_by_id(&before.id)?);
            Some(TopicChange { partitions: total.unwrap_or(change.partitions), ..change })
        });
        let deleted: BTreeSet<_> = delete_topics.into_iter().collect();
        let deletions = deleted.iter().filter_map(|name| Some(TopicChange::deletion(image.topic(name)?)));
        let rotations = set_passwords
            .into_iter()
            .map(|(user, keeps_current)| (user, UserChange::Password { keeps_current }));
        let users = rotations
            .chain(BTreeSet::from_iter(delete_users).into_iter().map(|user| (user, UserChange::Deletion)));
        let bindings = |entries: Vec<_>| entries.into_iter().map(Binding::from).collect();
        let changes = Changes {
            topics: alterations.chain(deletions).collect(),
            users: users.filter(|(user, _)| image.users().contains_key(user)).collect(),
            created_acls: bindings(create_acls),
            deleted_acls: bindings(delete_acls),
        };
        let mut list = self.find(changes, caller).await.affected();
        list.unknown_because.extend((!is_current).then(|| "this node's metadata may be stale".to_owned()));
        list
    }
}

impl Lookup {
    fn new(snapshot: &Snapshot, dependants: Vec<Dependant>, caller: &Caller) -> Self {
        let (mut dependants, mut hidden): (Vec<_>, Vec<_>) =
            dependants.into_iter().partition(|it| is_visible(it, caller));
        dependants.sort();
        dependants.dedup();
        hidden.retain(|it| !it.consequence.is_empty());
        let hidden: BTreeSet<_> =
            hidden.iter().map(|it| (it.kind, &it.name, &it.principal, &it.host)).collect();
        let missing = snapshot.without_clients.iter().chain(&snapshot.without_groups).copied();
        let missing_nodes = Vec::from_iter(missing.collect::<BTreeSet<_>>());
        Self {
            dependants,
            hidden: hidden.len() as u64,
            unknown_because: nodes_text(&missing_nodes)
                .map(|nodes| format!("the clients or groups of {nodes} are missing"))
                .into_iter()
                .collect(),
            recent: snapshot.recent.clone(),
            groups: snapshot.groups.clone(),
            missing_nodes,
            without_applications: Vec::new(),
        }
    }

    /// The dependants that the changes affect.
    pub(crate) fn affected(&self) -> DependantList {
        let affected = || self.dependants.iter().filter(|it| !it.consequence.is_empty());
        DependantList {
            affected: affected().take(MAX_LISTED).cloned().collect(),
            omitted: affected().count().saturating_sub(MAX_LISTED) as u64,
            hidden: self.hidden,
            unknown_because: self.unknown_because.clone(),
        }
    }

    /// The recent clients of the one topic that was looked up, and as further entries without a time its links, dead
    /// letters and Streams applications.
    pub(crate) fn topic_clients(&self, topic: &Topic) -> Vec<TopicClient> {
        let recent = self.recent.iter().map(|(_, client)| client.clone());
        let standing = self.standing().map(|it| {
            let is_group = matches!(it.kind, DependantKind::DeadLetters | DependantKind::StreamsApplication);
            TopicClient {
                stands_for_group: is_group.then(|| it.name.clone()),
                ..clients::without_times(it.title(), String::new(), String::new())
            }
        });
        clients::with_groups(clients::merged(recent.chain(standing).collect()), &topic.name, &self.groups)
    }

    /// The dependants that the tables of a topic's effect do not explain.
    fn standing(&self) -> impl Iterator<Item = &Dependant> {
        self.dependants.iter().filter(|it| !matches!(it.kind, DependantKind::Group | DependantKind::Client))
    }

    /// The end of the message about a change of a topic; empty if there is nothing to warn of.
    pub(crate) fn warning(&self) -> String {
        let mut parts: Vec<_> =
            self.standing().filter(|it| !it.consequence.is_empty()).map(ToString::to_string).collect();
        let others = parts.len().saturating_sub(MAX_IN_MESSAGE) as u64;
        parts.truncate(MAX_IN_MESSAGE);
        parts.extend((others > 0).then(|| format!("it affects {}", count(others, "further dependant"))));
        parts.extend(
            (self.hidden > 0)
                .then(|| format!("it affects {} that you may not see", count(self.hidden, "other"))),
        );
        parts.extend(nodes_text(&self.without_applications).map(|nodes| {
            format!("whether a Streams application depends on it is unknown, because the groups of {nodes} are missing")
        }));
        if parts.is_empty() { String::new() } else { format!(". Warning: {}", parts.join("; ")) }
    }
}

fn is_visible(dependant: &Dependant, caller: &Caller) -> bool {
    let may_see = |kind: ResourceType, name: &str| caller.is_allowed(|view| view.sees(kind, name));
    let principal = dependant.principal.as_deref();
    let own = match dependant.kind {
        DependantKind::Client => may_see(ResourceType::User, principal.unwrap_or_default()),
        DependantKind::Link | DependantKind::Restore => {
            may_see(ResourceType::Cluster, chronik_acl::CLUSTER_NAME)
        }
        _ => {
            may_see(ResourceType::Group, &dependant.name)
                && principal.is_none_or(|it| may_see(ResourceType::User, it))
        }
    };
    own && may_see(dependant.resource_type, &dependant.resource)
}

fn nodes_text(nodes: &[BrokerId]) -> Option<String> {
    let plural = if nodes.len() == 1 { "" } else { "s" };
    listed(nodes.iter().map(ToString::to_string)).map(|ids| format!("node{plural} {ids}"))
}
