//! Compares the desired state with a cluster, and orders the changes. Pure.
//!
//! Must never: remove anything without `prune`, or outside the scope; touch a section that the files omit, or an internal
//! topic; revoke before granting.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use chronik_acl::Binding;
use chronik_admin_types::v1::{
    ChangedValue, DependantList, DependantsRequest, INHERITED_SETTING, SchemaProposal, SchemaStatus,
    SchemaVerdict, TopicAlteration,
};
use chronik_metadata::{SCHEMAS, is_internal};
use chronik_util::CommandLine;
use chronik_util::units::count;
use serde::Serialize;

use super::change::{Action, Change, Phase, Step, Updates};
use super::desired::Desired;
use super::schemas;
use super::state::{Object, PasswordSource, State, Topic};
use crate::support::acl_effects::AclChanges;
use crate::support::rule_warnings::normalized;
use crate::support::schemas::{metadata_text, violation};

/// How a cluster differs from the files.
#[derive(Debug, Clone, Default, Serialize)]
pub(super) struct Plan {
    pub cluster_id: Option<String>,
    /// In the order in which they are applied.
    pub changes: Vec<Change>,
    /// What the cluster has in the scope and the files do not: further changes that `--prune` would make.
    pub unlisted: Vec<Change>,
    /// The internal topics of Streams applications that the files do not list. They are never deleted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub streams_topics: Vec<String>,
    /// The subjects and versions that the files do not list, and that are kept because of a reference.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub referenced_schemas: Vec<String>,
    /// The clients, groups and links that the changes affect.
    #[serde(skip_serializing_if = "DependantList::affects_none")]
    pub dependants: DependantList,
    /// What was not compared or looked up, and the rules that outlive a deleted user.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// Why the files cannot be applied.
    pub blockers: Vec<String>,
    #[serde(skip)]
    pub has_several_files: bool,
}

/// What the user is asked before a plan is applied.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Confirmation {
    pub effect: String,
    pub is_destructive: bool,
    /// What the user must type, if topics are deleted.
    pub phrase: Option<String>,
}

/// Checks that the file is meant for the cluster. `named` is the value of `--cluster-id`.
pub(super) fn check_cluster(
    desired: &Desired,
    named: Option<&str>,
    actual: Option<&str>,
) -> Result<(), String> {
    match (named.or(desired.state.cluster_id.as_deref()), actual) {
        (None, _) => Ok(()),
        (Some(expected), Some(actual)) if expected == actual => Ok(()),
        (Some(_), None) => Err("the cluster has no id yet; wait until its nodes have started".to_owned()),
        (Some(expected), Some(actual)) if named.is_some() => {
            Err(format!("--cluster-id is {expected}, but this is cluster {actual}; check the context or --admin"))
        }
        (Some(expected), Some(actual)) => Err(desired.at_cluster_id(format!(
            "the file is for cluster {expected}, but this is cluster {actual}; check the context or --admin, or pass \
             --cluster-id={actual} to use the file here"
        ))),
    }
}

impl Plan {
    pub fn new(desired: &Desired, cluster: &State) -> Self {
        let (cluster_id, has_several_files) = (cluster.cluster_id.clone(), desired.has_several_files);
        let mut plan = Self { cluster_id, has_several_files, ..Self::default() };
        let (wanted, prune) = (&desired.state, desired.prunes());
        if let (Some(wanted), Some(found)) = (&wanted.topics, &cluster.topics) {
            plan.topics(desired, wanted, found, prune);
        }
        if let (Some(wanted), Some(found)) = (&wanted.users, &cluster.users) {
            let create = |name: String| {
                let source = desired.passwords.get(&name).cloned();
                Step::CreateUser(name, source)
            };
            plan.members(wanted, found, create, Step::DeleteUser);
        }
        if let (Some(wanted), Some(found)) = (&wanted.acls, &cluster.acls) {
            // Kafka clients can store an entry in a spelling that the admin API would change. Any other entry is
            // spelled as that API stores it, or every run would create it again.
            let stored =
                |acl: &Binding| if found.contains(acl) { acl.clone() } else { normalized(acl.clone()) };
            plan.members(&wanted.iter().map(stored).collect(), found, Step::CreateAcl, Step::DeleteAcl);
        }
        if let (Some(wanted), Some(found)) = (&wanted.quotas, &cluster.quotas) {
            plan.settings(wanted, found, prune, Step::AlterQuota);
        }
        if let (Some(wanted), Some(found)) = (&wanted.groups, &cluster.groups) {
            plan.settings(wanted, found, prune, Step::AlterGroup);
        }
        for changes in [&mut plan.changes, &mut plan.unlisted] {
            changes.retain(|change| desired.owns(&change.step.object()));
        }
        if prune {
            plan.changes.append(&mut plan.unlisted);
        }
        plan.changes.sort_by_key(Change::phase);
        plan.unlisted.sort_by_key(Change::phase);
        plan
    }

    /// Adds the changes of schemas. `wanted` are the desired schemas [with their levels](schemas::with_levels).
    pub fn schemas(
        &mut self,
        desired: &Desired,
        wanted: &[SchemaProposal],
        verdicts: &[SchemaVerdict],
        found: &[SchemaProposal],
    ) {
        let (own, mut numbers, mut listed) = (schemas::levels(found), BTreeMap::new(), BTreeSet::new());
        for (index, (proposal, verdict)) in wanted.iter().zip(verdicts).enumerate() {
            let subject = &proposal.subject;
            let (old, new) = (own.get(subject).copied(), proposal.compatibility.as_ref());
            if listed.insert(subject) && old != new {
                let level = new.filter(|level| *level != INHERITED_SETTING);
                let values = vec![value("compatibility", old, level)];
                let change =
                    Change::new(Action::Alter, Step::AlterSubject(subject.clone(), level.cloned()), values);
                if new.is_some() { &mut self.changes } else { &mut self.unlisted }.push(change);
            }
            let mut step = SchemaProposal { version: verdict.version, ..proposal.clone() };
            for it in &mut step.references {
                it.version = numbers.get(&(it.subject.clone(), it.version)).copied().unwrap_or(it.version);
            }
            numbers.extend(proposal.version.map(|label| ((subject.clone(), Some(label)), verdict.version)));
            let violations =
                verdict.violations.iter().map(|it| format!("{} Remedy: {}.", violation(it), it.remedy));
            let problem = match verdict.status {
                SchemaStatus::Registered => continue,
                SchemaStatus::Compatible => {
                    let mut values = vec![value("format", None, Some(proposal.format))];
                    values.extend(
                        proposal.metadata.as_ref().map(|it| value("metadata", None, Some(metadata_text(it)))),
                    );
                    self.changes.push(Change::new(Action::Create, Step::RegisterSchema(step), values));
                    continue;
                }
                SchemaStatus::Incompatible => {
                    format!(
                        "the schema is incompatible ({}). {} If that is intended, apply it with the compatibility NONE first.",
                        verdict.compatibility,
                        violations.collect::<Vec<_>>().join(" ")
                    )
                }
                SchemaStatus::Unknown if verdict.is_scan_incomplete => {
                    format!(
                        "{}; repeat the command to continue the scan",
                        verdict.error.clone().unwrap_or_default()
                    )
                }
                SchemaStatus::Rejected | SchemaStatus::Unknown => verdict.error.clone().unwrap_or_default(),
            };
            self.blockers.push(desired.at_schema(index, format!("subject {subject}: {problem}")));
        }
        let owns = |subject: &str| desired.owns(&Object::Subject(subject.to_owned()));
        let omitted = schemas::unlisted(wanted, verdicts, found, owns);
        self.referenced_schemas.extend(omitted.referenced.into_iter().map(|(subject, version)| {
            version.map_or_else(
                || format!("subject {subject}"),
                |version| format!("schema {subject} v{version}"),
            )
        }));
        let deletions = omitted.deletions.into_iter().map(|(subject, version)| {
            let values = vec![value("deletion", Some("soft"), None)];
            Change::new(Action::Delete, Step::DeleteSchema(subject.clone(), version), values)
        });
        if desired.prunes() { &mut self.changes } else { &mut self.unlisted }.extend(deletions);
        self.changes.sort_by_key(Change::phase);
        self.unlisted.sort_by_key(Change::phase);
    }

    /// The names of the objects that the changes of this phase create.
    pub fn created(&self, phase: Phase) -> Vec<String> {
        let creations = self.changes.iter().filter(|it| it.phase() == phase && it.action == Action::Create);
        creations.map(|change| change.name.clone()).collect()
    }

    pub fn acl_changes(&self) -> AclChanges {
        let mut changes = AclChanges::default();
        for change in &self.changes {
            match &change.step {
                Step::CreateAcl(acl) => changes.created.push(acl.clone()),
                Step::DeleteAcl(acl) => changes.deleted.extend([acl.clone()]),
                _ => {}
            }
        }
        changes
    }

    /// Replaces the creations of these objects by blockers with these reasons.
    pub fn block_creations(&mut self, desired: &Desired, reasons: &BTreeMap<Object, String>) {
        self.changes.retain(|it| it.action != Action::Create || !reasons.contains_key(&it.step.object()));
        for (object, reason) in reasons {
            self.blockers.push(desired.at(object, format!("{object} {reason}")));
        }
    }

    /// Drops the creation of the registry's topic. The export of a cluster with another registry lists it.
    pub fn skip_registry_topic(&mut self, desired: &Desired) {
        let topic = Object::Topic(SCHEMAS.to_owned());
        self.changes.retain(|change| change.step.object() != topic);
        self.warnings
            .push(desired.at(&topic, format!("{topic} is skipped, because the schema registry manages it")));
    }

    /// The topics that [`Self::keep_streams_topics`] keeps if their application exists.
    pub fn streams_candidates(&self) -> Vec<String> {
        let deletions =
            self.changes.iter().chain(&self.unlisted).filter(|change| change.deletes_streams_topic(None));
        deletions.map(|change| change.name.clone()).collect()
    }

    /// The request for the dependants of all changes; `None` if they cannot have any.
    pub fn dependants_request(&self) -> Option<DependantsRequest> {
        let mut request = DependantsRequest::default();
        for change in &self.changes {
            match change.step.clone() {
                Step::AlterTopic { name, partitions, config } => {
                    request.alter_topics.insert(name, TopicAlteration { partitions, config });
                }
                Step::DeleteTopic(name) => request.delete_topics.push(name),
                Step::DeleteUser(name) => request.delete_users.push(name),
                Step::CreateAcl(acl) => request.create_acls.push(acl.into()),
                Step::DeleteAcl(acl) => request.delete_acls.push(acl.into()),
                Step::CreateTopic(..)
                | Step::CreateUser(..)
                | Step::AlterQuota(..)
                | Step::AlterGroup(..)
                | Step::AlterSubject(..)
                | Step::RegisterSchema(_)
                | Step::DeleteSchema(..) => {}
            }
        }
        (request != DependantsRequest::default()).then_some(request)
    }

    /// Removes the deletions of the topics that Streams applications have created for their state. If not all `groups`
    /// are known, the names of the topics decide.
    pub fn keep_streams_topics(&mut self, groups: Option<&BTreeSet<String>>) {
        for changes in [&mut self.changes, &mut self.unlisted] {
            let kept = changes.extract_if(.., |change| change.deletes_streams_topic(groups));
            self.streams_topics.extend(kept.map(|change| change.name));
        }
    }

    /// Whether the cluster matches the files.
    pub fn is_empty(&self) -> bool {
        self.changes.is_empty() && self.blockers.is_empty()
    }

    pub fn confirmation(&self) -> Confirmation {
        let of_phase = |phase| self.changes.iter().filter(move |change| change.phase() == phase);
        let deleted: Vec<_> = of_phase(Phase::DeleteTopics).collect();
        let trimmed = of_phase(Phase::AlterTopics).filter(|change| change.deletes_records()).count();
        let topics = |number: usize| count(number as u64, "topic");
        let mut losses = Vec::new();
        let phrase = match deleted[..] {
            [] => None,
            [one] => {
                losses.push(format!("topic {} and all its records", one.name));
                Some(one.name.clone())
            }
            _ => {
                losses.push(format!("{} and all their records", topics(deleted.len())));
                Some(format!("delete {} topics", deleted.len()))
            }
        };
        if trimmed > 0 {
            losses.push(format!("records of {}", topics(trimmed)));
        }
        let mut effect = format!("apply {}", count(self.changes.len() as u64, "change"));
        if !losses.is_empty() {
            effect = format!("{effect} and delete {}", losses.join(", and "));
        }
        let is_destructive = self.changes.iter().any(Change::is_destructive)
            || self.dependants.affects_any()
            || (!self.dependants.affects_none() && self.changes.iter().any(Change::can_break_dependants));
        Confirmation { effect, is_destructive, phrase }
    }

    fn topics(
        &mut self,
        desired: &Desired,
        wanted: &BTreeMap<String, Topic>,
        found: &BTreeMap<String, Topic>,
        prune: bool,
    ) {
        // Kafka's rule: names that differ only in '.' and '_' collide.
        let folded = |name: &str| name.replace('.', "_");
        let mut taken: BTreeMap<_, _> = found.keys().map(|name| (folded(name), name)).collect();
        for (name, topic) in wanted {
            if let Some(existing) = found.get(name) {
                self.existing_topic(desired, name, topic, existing, prune);
                continue;
            }
            if let Some(other) = taken.insert(folded(name), name) {
                let place =
                    desired.place(&Object::Topic(other.clone())).map_or_default(|it| format!(" at {it}"));
                let message = format!(
                    "topic {name} collides with {other}{place}, because '.' and '_' count as equal; rename it"
                );
                self.blockers.push(desired.at_topic(name, "name", message));
            }
            let partitions = topic.partitions.map(|count| value("partitions", None, Some(count)));
            let replicas =
                topic.replication_factor.map(|count| value("replication_factor", None, Some(count)));
            let settings = topic.config.iter().map(|(name, new)| value(name, None, Some(new)));
            let values = partitions.into_iter().chain(replicas).chain(settings).collect();
            self.changes.push(Change::new(
                Action::Create,
                Step::CreateTopic(name.clone(), topic.clone()),
                values,
            ));
        }
        for name in
            found.keys().filter(|name| !wanted.contains_key(*name) && !is_internal(name) && *name != SCHEMAS)
        {
            self.unlisted.push(Change::new(Action::Delete, Step::DeleteTopic(name.clone()), Vec::new()));
        }
    }

    fn existing_topic(&mut self, desired: &Desired, name: &str, wanted: &Topic, found: &Topic, prune: bool) {
        let mut partitions = None;
        match wanted.partitions.zip(found.partitions) {
            Some((new, old)) if new > old => partitions = Some(new),
            Some((new, old)) if new < old => {
                let message = format!(
                    "topic {name} has {old} partitions, which cannot be reduced to {new}; write {old}"
                );
                self.blockers.push(desired.at_topic(name, "partitions", message));
            }
            _ => {}
        }
        if let Some((new, old)) = wanted.replication_factor.zip(found.replication_factor)
            && new != old
        {
            let rebalance = CommandLine::new("chronikctl rebalance")
                .option("--topic", name)
                .option("--replication-factor", new);
            let message = format!(
                "topic {name} has replication factor {old}, and apply moves no replicas; write {old}, or first run {rebalance}"
            );
            self.blockers.push(desired.at_topic(name, "replication_factor", message));
        }
        let alter = |partitions: Option<i32>, config: BTreeMap<String, Option<String>>| {
            let added = partitions.map(|new| value("partitions", found.partitions, Some(new)));
            let values: Vec<_> = added.into_iter().chain(values(&found.config, &config)).collect();
            let step = Step::AlterTopic { name: name.to_owned(), partitions, config };
            (!values.is_empty()).then(|| Change::new(Action::Alter, step, values))
        };
        let (config, unlisted) = differences(&wanted.config, &found.config, prune);
        self.changes.extend(alter(partitions, config));
        self.unlisted.extend(alter(None, unlisted));
    }

    fn members<T: Ord + Clone>(
        &mut self,
        wanted: &BTreeSet<T>,
        found: &BTreeSet<T>,
        create: impl Fn(T) -> Step,
        delete: fn(T) -> Step,
    ) {
        let change = |action, step: Step| {
            let source = match &step {
                Step::CreateUser(_, Some(PasswordSource::File(path))) => {
                    Some(value("password_file", None, Some(path.display())))
                }
                Step::CreateUser(_, Some(PasswordSource::Variable(name))) => {
                    Some(value("password_env", None, Some(name)))
                }
                _ => None,
            };
            Change::new(action, step, Vec::from_iter(source))
        };
        self.changes.extend(wanted.difference(found).map(|new| change(Action::Create, create(new.clone()))));
        self.unlisted.extend(found.difference(wanted).map(|old| change(Action::Delete, delete(old.clone()))));
    }

    /// Plans the changes of objects that consist only of their values.
    fn settings<K: Ord + Clone, T: Clone + PartialEq + Display>(
        &mut self,
        wanted: &BTreeMap<K, BTreeMap<String, T>>,
        found: &BTreeMap<K, BTreeMap<String, T>>,
        prune: bool,
        step: fn(K, Updates<T>) -> Step,
    ) {
        let none = BTreeMap::new();
        for entity in wanted.keys().chain(found.keys()).collect::<BTreeSet<_>>() {
            let (action, new, old) = match (wanted.get(entity), found.get(entity)) {
                (Some(new), Some(old)) => (Action::Alter, new, old),
                (Some(new), None) => (Action::Create, new, &none),
                (None, old) => (Action::Delete, &none, old.unwrap_or(&none)),
            };
            let alter = |updates: Updates<T>| {
                let values = values(old, &updates);
                (!values.is_empty()).then(|| Change::new(action, step(entity.clone(), updates), values))
            };
            let (updates, unlisted) = differences(new, old, prune);
            self.changes.extend(alter(updates));
            self.unlisted.extend(alter(unlisted));
        }
    }
}

/// Returns the updates to make, and the removals that are left undone without `prune`.
fn differences<T: Clone + PartialEq>(
    wanted: &BTreeMap<String, T>,
    found: &BTreeMap<String, T>,
    prune: bool,
) -> (Updates<T>, Updates<T>) {
    let changed = wanted.iter().filter(|(name, new)| found.get(*name) != Some(new));
    let mut updates: Updates<T> = changed.map(|(name, new)| (name.clone(), Some(new.clone()))).collect();
    let mut removals =
        found.keys().filter(|name| !wanted.contains_key(*name)).map(|name| (name.clone(), None)).collect();
    if prune {
        updates.append(&mut removals);
    }
    (updates, removals)
}

fn values<T: Display>(found: &BTreeMap<String, T>, updates: &Updates<T>) -> Vec<ChangedValue> {
    updates.iter().map(|(name, new)| value(name, found.get(name), new.as_ref())).collect()
}

pub(super) fn value<T: Display>(name: &str, old: Option<T>, new: Option<T>) -> ChangedValue {
    ChangedValue {
        name: name.to_owned(),
        old: old.map(|old| old.to_string()),
        new: new.map(|new| new.to_string()),
    }
}
