//! The clients, groups and dead letters that a change of ACLs takes a right from. The authorizer decides each of their
//! uses before and after the change.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chronik_acl::{
    Authorizer, Binding, Operation, PatternType, Permission, ResourceType, Who, operations_on,
};
use chronik_admin_types::v1::{Dependant, DependantKind, TopicClient};
use chronik_util::blocking;

use super::Snapshot;
use super::clients::group_principals;
use chronik_node::base::context::Context;
use chronik_node::data::access::Access;
use chronik_node::data::group_config::dead_letter_rights::{Rules, owner};
use chronik_node::data::group_config::dead_letter_topic;

/// The most pairs of a connected client and a changed entry that are examined.
const MAX_UNUSED_CHECKS: usize = 100_000;

/// Entries that are created and deleted together.
pub(super) struct AclChange {
    pub(super) created: Vec<Binding>,
    pub(super) deleted: Vec<Binding>,
}

/// The rights before and after a change.
pub(super) struct Rights {
    before: Arc<Authorizer>,
    after: Authorizer,
}

impl AclChange {
    /// Returns the dependants, and the reason if some may be missing.
    pub(super) async fn dependants(
        self,
        access: Arc<Access>,
        snapshot: Arc<Snapshot>,
    ) -> (Vec<Dependant>, Option<String>) {
        let examine = move || {
            let Some(before) = access.newest_acl_authorizer() else { return (Vec::new(), None) };
            let rights = self.rights(before, &snapshot);
            let (mut all, unknown) = self.of_clients_and_groups(&rights, &snapshot);
            all.extend(rights.of_dead_letters(&access.context, &snapshot));
            (all, unknown)
        };
        let stopping = || (Vec::new(), Some("the node is stopping".to_owned()));
        blocking::compute(examine).await.map_or_else(stopping, |(result, _)| result)
    }

    pub(super) fn rights(&self, before: Arc<Authorizer>, snapshot: &Snapshot) -> Rights {
        let mut after = Authorizer::clone(&before);
        for binding in self.deleted.iter().filter(|it| snapshot.image.acls().contains(*it)) {
            after.set(binding, false);
        }
        for binding in &self.created {
            after.set(binding, true);
        }
        Rights { before, after }
    }

    pub(super) fn of_clients_and_groups(
        &self,
        rights: &Rights,
        snapshot: &Snapshot,
    ) -> (Vec<Dependant>, Option<String>) {
        let mut all = rights.of_recent_clients(snapshot);
        let (unused, is_complete) = self.of_unused_rights(rights, snapshot, &all);
        all.extend(unused.into_iter().chain(rights.of_groups(snapshot)));
        (
            all,
            (!is_complete)
                .then(|| "too many connected clients match the entries to examine them all".to_owned()),
        )
    }

    /// The connected clients that lose a right without a recent use, on the resources of the entries that name their
    /// principal. The nodes record no uses of transactional ids and of the cluster, so entries for everyone count there.
    fn of_unused_rights(
        &self,
        rights: &Rights,
        snapshot: &Snapshot,
        active: &[Dependant],
    ) -> (Vec<Dependant>, bool) {
        let mut resources = BTreeMap::<&str, BTreeSet<_>>::new();
        // A first grant ends all other rights on its resource, which is its purpose.
        let denials = self.created.iter().filter(|it| it.permission == Permission::Deny);
        for Binding { principal, resource, .. } in denials.chain(&self.deleted) {
            if principal != chronik_acl::EVERY_PRINCIPAL || !is_recorded(resource.kind) {
                resources.entry(principal).or_default().insert(resource);
            }
        }
        let active: BTreeSet<_> =
            active.iter().map(|it| (&*it.name, it.principal.as_deref(), it.host.as_deref())).collect();
        let mut pairs = snapshot.connected.iter().flat_map(|client| {
            let named =
                [&*client.principal, chronik_acl::EVERY_PRINCIPAL].map(|principal| resources.get(principal));
            named.into_iter().flatten().flatten().map(move |resource| (client, *resource))
        });
        let mut all = Vec::new();
        for (client, resource) in pairs.by_ref().take(MAX_UNUSED_CHECKS) {
            let (who, kind, name) = (who(client), resource.kind, &resource.name);
            let is_listed = active.contains(&(&*client.client_id, Some(who.principal), Some(who.host)));
            let lost = operations_on(kind).iter().filter(|it| rights.is_lost(&who, **it, kind, name));
            let lost: Vec<_> = lost.map(|operation| operation.name().to_lowercase()).collect();
            if lost.is_empty() || (is_listed && is_recorded(kind)) {
                continue;
            }
            let prefixed = if resource.pattern == PatternType::Prefixed { " (prefixed)" } else { "" };
            let text = format!(
                "is connected, and would lose {} on {}{prefixed}",
                lost.join(", "),
                named(kind, name)
            );
            all.push(of_client(client, kind, name, text));
        }
        (all, pairs.next().is_none())
    }
}

impl Rights {
    fn is_lost(&self, who: &Who<'_>, operation: Operation, kind: ResourceType, name: &str) -> bool {
        self.before.may(who, operation, kind, name) && !self.after.may(who, operation, kind, name)
    }

    /// Names the right whose loss ends a use. A client must also describe a resource to find its node.
    fn loss(&self, who: &Who<'_>, used: Operation, kind: ResourceType, name: &str) -> Option<String> {
        let lost = [used, Operation::Describe].into_iter().find(|it| self.is_lost(who, *it, kind, name))?;
        self.before
            .may(who, used, kind, name)
            .then(|| format!("{} on {}", lost.name().to_lowercase(), named(kind, name)))
    }

    fn of_recent_clients(&self, snapshot: &Snapshot) -> Vec<Dependant> {
        let mut all = Vec::new();
        // ACLs do not apply to the keys of the admin API.
        for (topic, client) in
            snapshot.recent.iter().filter(|(_, client)| !client.principal.starts_with("Key:"))
        {
            let Some(topic) = snapshot.image.topic_by_id(topic) else { continue };
            for (age, used) in
                [(client.write_age_ms, Operation::Write), (client.read_age_ms, Operation::Read)]
            {
                let loss = age.and_then(|_| self.loss(&who(client), used, ResourceType::Topic, &topic.name));
                let text = loss.map(|loss| format!("would lose {loss}, which it uses"));
                all.extend(text.map(|text| of_client(client, ResourceType::Topic, &topic.name, text)));
            }
        }
        all
    }

    fn of_groups(&self, snapshot: &Snapshot) -> Vec<Dependant> {
        let mut all = Vec::new();
        for member in group_principals(snapshot, Some(&*self.before)) {
            let topics = member.topics.iter().map(|topic| (ResourceType::Topic, *topic));
            for (kind, name) in [(ResourceType::Group, &*member.report.group)].into_iter().chain(topics) {
                let loss = self.loss(&member.who, Operation::Read, kind, name);
                all.extend(loss.map(|loss| member.dependant(kind, name, &format!("lose {loss}"))));
            }
        }
        all
    }

    fn of_dead_letters(&self, context: &Context, snapshot: &Snapshot) -> Vec<Dependant> {
        let image = &snapshot.image;
        let [before, after] =
            [&*self.before, &self.after].map(|it| Rules::new(&context.config, image, Some(it)));
        let reports: BTreeMap<_, _> = snapshot.groups.iter().map(|it| (it.group.as_str(), it)).collect();
        let denied = dead_letter_topic::configured(image).filter_map(|(group, target)| {
            let partitions = reports.get(group).into_iter().flat_map(|report| &report.share_partitions);
            let sources: BTreeSet<&str> = partitions.map(|(topic, _)| topic.as_str()).collect();
            let denial = |rules: &Rules<'_>| rules.denial(group, sources.iter().copied());
            (denial(&before).is_none() && denial(&after).is_some()).then(|| Dependant {
                principal: owner(image, group).map(|owner| owner.principal.to_owned()),
                consequence: format!("would lose a right that its dead letters to topic {target} need"),
                ..Dependant::new(DependantKind::DeadLetters, group, ResourceType::Topic, target)
            })
        });
        denied.collect()
    }
}

/// Whether the snapshot shows the uses of such resources.
fn is_recorded(kind: ResourceType) -> bool {
    matches!(kind, ResourceType::Topic | ResourceType::Group)
}

fn who(client: &TopicClient) -> Who<'_> {
    Who { principal: &client.principal, host: &client.host }
}

fn named(kind: ResourceType, name: &str) -> String {
    format!("{} {name}", kind.name().to_lowercase().replace('_', " "))
}

fn of_client(client: &TopicClient, kind: ResourceType, name: &str, consequence: String) -> Dependant {
    Dependant {
        principal: Some(client.principal.clone()),
        host: Some(client.host.clone()),
        consequence,
        ..Dependant::new(DependantKind::Client, &client.client_id, kind, name)
    }
}
