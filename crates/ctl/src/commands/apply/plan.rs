//! Compares a file with a cluster, and orders the changes. Pure.
//!
//! Must never: remove anything without `prune`; touch a section that the file omits, or an internal topic; revoke
//! before granting.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use chronik_acl::{Binding, Permission};
use chronik_admin_types::v1::{
    ChangedValue, DependantList, DependantsRequest, Hazards, INHERITED_SETTING, QuotaEntity, SchemaProposal,
    SchemaStatus, SchemaVerdict, TopicAlteration, TopicAnswer, quota_entity_text, streams_application_ids,
};
use chronik_metadata::{SCHEMAS, is_internal};
use chronik_util::CommandLine;
use chronik_util::units::count;
use serde::Serialize;

use super::file::File;
use super::schemas;
use super::state::{State, Topic};
use crate::support::effect;
use crate::support::rule_warnings::normalized;
use crate::support::schemas::violation;

/// What to request of the cluster.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Step {
    CreateTopic(String, Topic),
    AlterTopic {
        name: String,
        partitions: Option<i32>,
        config: BTreeMap<String, Option<String>>,
    },
    DeleteTopic(String),
    /// `None` removes the subject's own level.
    AlterSubject(String, Option<String>),
    /// Its versions are those of the cluster.
    RegisterSchema(SchemaProposal),
    /// A soft deletion of a subject, or of one of its versions.
    DeleteSchema(String, Option<i32>),
    CreateUser(String),
    DeleteUser(String),
    CreateAcl(Binding),
    DeleteAcl(Binding),
    /// A limit that is `None` is removed.
    AlterQuota(QuotaEntity, BTreeMap<String, Option<f64>>),
    AlterGroup(String, Updates<String>),
}

/// The order of changes. A phase begins once all changes of the previous one have succeeded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Phase {
    /// First, because a client with new rights could auto-create a topic with the defaults.
    CreateTopics,
    SetSubjects,
    /// Before the grants, so that the first producer finds its schema.
    RegisterSchemas,
    SetQuotas,
    /// Before the grants, because a group's first fetch fixes its start offsets.
    SetGroups,
    /// Before the entries that allow, so that no client briefly has more rights than the file gives it.
    CreateDenials,
    CreateGrants,
    CreateUsers,
    /// After all additions, because a shorter retention deletes records.
    AlterTopics,
    DeleteUsers,
    DeleteGrants,
    DeleteDenials,
    DeleteQuotas,
    DeleteGroups,
    DeleteSchemas,
    DeleteTopics,
}

impl Phase {
    /// Whether its changes depend on each other, through references and versions.
    pub fn is_sequential(self) -> bool {
        matches!(self, Self::RegisterSchemas | Self::DeleteSchemas)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Action {
    Create,
    Alter,
    Delete,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Status {
    Planned,
    Done,
    /// The request failed. If its response was lost, the change may have been applied.
    Failed,
}

/// The change of one object.
#[derive(Debug, Clone, Serialize)]
pub(super) struct Change {
    pub action: Action,
    /// `topic`, `subject`, `schema`, `user`, `acl`, `quota` or `group`.
    pub object: &'static str,
    pub name: String,
    pub values: Vec<ChangedValue>,
    pub status: Status,
    /// A node's response to the dry run of altering or deleting a topic.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dry_run: Option<TopicAnswer>,
    /// The generated password of a user that was created.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// The hazards that the node found in the dry run.
    #[serde(skip_serializing_if = "Hazards::is_empty")]
    pub destructive: Hazards,
    #[serde(skip)]
    pub step: Step,
}

impl Change {
    fn new(action: Action, step: Step, values: Vec<ChangedValue>) -> Self {
        let (object, name) = match &step {
            Step::CreateTopic(name, _) | Step::AlterTopic { name, .. } | Step::DeleteTopic(name) => {
                ("topic", name.clone())
            }
            Step::AlterSubject(name, _) | Step::DeleteSchema(name, None) => ("subject", name.clone()),
            Step::DeleteSchema(name, Some(version)) => ("schema", format!("{name} v{version}")),
            Step::RegisterSchema(it) => {
                ("schema", format!("{} v{}", it.subject, it.version.unwrap_or_default()))
            }
            Step::CreateUser(name) | Step::DeleteUser(name) => ("user", name.clone()),
            Step::CreateAcl(acl) | Step::DeleteAcl(acl) => ("acl", acl.to_string()),
            Step::AlterQuota(entity, _) => ("quota", quota_entity_text(entity)),
            Step::AlterGroup(name, _) => ("group", name.clone()),
        };
        let status = Status::Planned;
        Self {
            action,
            object,
            name,
            values,
            status,
            dry_run: None,
            password: None,
            error: None,
            destructive: Hazards::new(),
            step,
        }
    }

    pub fn phase(&self) -> Phase {
        match &self.step {
            Step::CreateTopic(..) => Phase::CreateTopics,
            Step::AlterTopic { .. } => Phase::AlterTopics,
            Step::DeleteTopic(_) => Phase::DeleteTopics,
            Step::AlterSubject(..) => Phase::SetSubjects,
            Step::RegisterSchema(_) => Phase::RegisterSchemas,
            Step::DeleteSchema(..) => Phase::DeleteSchemas,
            Step::CreateUser(_) => Phase::CreateUsers,
            Step::DeleteUser(_) => Phase::DeleteUsers,
            Step::CreateAcl(acl) if acl.permission == Permission::Deny => Phase::CreateDenials,
            Step::CreateAcl(_) => Phase::CreateGrants,
            Step::DeleteAcl(acl) if acl.permission == Permission::Deny => Phase::DeleteDenials,
            Step::DeleteAcl(_) => Phase::DeleteGrants,
            Step::AlterQuota(..) if self.action == Action::Delete => Phase::DeleteQuotas,
            Step::AlterQuota(..) => Phase::SetQuotas,
            Step::AlterGroup(..) if self.action == Action::Delete => Phase::DeleteGroups,
            Step::AlterGroup(..) => Phase::SetGroups,
        }
    }

    /// Whether the equivalent single command needs `--yes` in a script, whatever its dependants.
    fn is_destructive(&self) -> bool {
        match &self.step {
            Step::AlterQuota(_, limits) => limits.values().any(Option::is_none),
            Step::AlterTopic { .. } => self.deletes_records() || !self.destructive.is_empty(),
            _ => self.action == Action::Delete,
        }
    }

    /// Whether the equivalent single command needs `--yes` in a script if its dependants are unknown.
    fn can_break_dependants(&self) -> bool {
        matches!(self.step, Step::AlterTopic { partitions: Some(_), .. } | Step::CreateAcl(_))
    }

    fn deletes_streams_topic(&self, groups: Option<&BTreeSet<String>>) -> bool {
        let exists = |id: &str| groups.is_none_or(|groups| groups.contains(id));
        matches!(&self.step, Step::DeleteTopic(name) if streams_application_ids(name).any(exists))
    }

    pub fn deletes_records(&self) -> bool {
        self.dry_run.as_ref().is_some_and(effect::deletes)
    }
}

/// How a cluster differs from a file.
#[derive(Debug, Clone, Default, Serialize)]
pub(super) struct Plan {
    pub cluster_id: Option<String>,
    /// In the order in which they are applied.
    pub changes: Vec<Change>,
    /// What the cluster has and the file does not: further changes that `--prune` would make. It lacks the
    /// settings of topics for which the file has none, because those are read only with `--prune`.
    pub unlisted: Vec<Change>,
    /// The internal topics of Streams applications that the file does not list. They are never deleted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub streams_topics: Vec<String>,
    /// The clients, groups and links that the changes affect.
    #[serde(skip_serializing_if = "DependantList::affects_none")]
    pub dependants: DependantList,
    /// Why the file cannot be applied.
    pub blockers: Vec<String>,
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
pub(super) fn check_cluster(file: &File, named: Option<&str>, actual: Option<&str>) -> Result<(), String> {
    match (named.or(file.state.cluster_id.as_deref()), actual) {
        (None, _) => Ok(()),
        (Some(expected), Some(actual)) if expected == actual => Ok(()),
        (Some(_), None) => Err("the cluster has no id yet; wait until its nodes have started".to_owned()),
        (Some(expected), Some(actual)) if named.is_some() => {
            Err(format!("--cluster-id is {expected}, but this is cluster {actual}; check the context or --admin"))
        }
        (Some(expected), Some(actual)) => Err(file.at_cluster_id(format!(
            "the file is for cluster {expected}, but this is cluster {actual}; check the context or --admin, or pass \
             --cluster-id={actual} to use the file here"
        ))),
    }
}

impl Plan {
    pub fn new(file: &File, cluster: &State, prune: bool) -> Self {
        let mut plan = Self { cluster_id: cluster.cluster_id.clone(), ..Self::default() };
        let wanted = &file.state;
        if let (Some(wanted), Some(found)) = (&wanted.topics, &cluster.topics) {
            plan.topics(file, wanted, found, prune);
        }
        if let (Some(wanted), Some(found)) = (&wanted.users, &cluster.users) {
            plan.members(wanted, found, Step::CreateUser, Step::DeleteUser);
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
        if prune {
            plan.changes.append(&mut plan.unlisted);
        }
        plan.changes.sort_by_key(Change::phase);
        plan.unlisted.sort_by_key(Change::phase);
        plan
    }

    /// Adds the changes of schemas. `wanted` are the file's schemas [with their levels](schemas::with_levels).
    pub fn schemas(
        &mut self,
        file: &File,
        wanted: &[SchemaProposal],
        verdicts: &[SchemaVerdict],
        found: &[SchemaProposal],
        prune: bool,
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
                    let values = vec![value("format", None, Some(proposal.format))];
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
            self.blockers.push(file.at_schema(index, format!("subject {subject}: {problem}")));
        }
        let deletions = schemas::unlisted(wanted, verdicts, found).into_iter().map(|(subject, version)| {
            let values = vec![value("deletion", Some("soft"), None)];
            Change::new(Action::Delete, Step::DeleteSchema(subject.clone(), version), values)
        });
        if prune { &mut self.changes } else { &mut self.unlisted }.extend(deletions);
        self.changes.sort_by_key(Change::phase);
        self.unlisted.sort_by_key(Change::phase);
    }

    /// The topics that the plan creates.
    pub fn new_topics(&self) -> Vec<String> {
        let creations = self.changes.iter().filter(|change| change.phase() == Phase::CreateTopics);
        creations.map(|change| change.name.clone()).collect()
    }

    /// Replaces the creations of these topics by blockers with these reasons.
    pub fn block_creations(&mut self, file: &File, reasons: &BTreeMap<String, String>) {
        self.changes.retain(|it| it.phase() != Phase::CreateTopics || !reasons.contains_key(&it.name));
        for (name, reason) in reasons {
            self.blockers.push(file.at_topic(name, "name", format!("topic {name} {reason}")));
        }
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
                | Step::CreateUser(_)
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

    /// Whether the cluster matches the file.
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
        file: &File,
        wanted: &BTreeMap<String, Topic>,
        found: &BTreeMap<String, Topic>,
        prune: bool,
    ) {
        // Kafka's rule: names that differ only in '.' and '_' collide.
        let folded = |name: &str| name.replace('.', "_");
        let mut taken: BTreeMap<_, _> = found.keys().map(|name| (folded(name), name)).collect();
        for (name, topic) in wanted {
            if let Some(existing) = found.get(name) {
                self.existing_topic(file, name, topic, existing, prune);
                continue;
            }
            if let Some(other) = taken.insert(folded(name), name) {
                let message = format!(
                    "topic {name} collides with {other}, because '.' and '_' count as equal; rename it"
                );
                self.blockers.push(file.at_topic(name, "name", message));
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

    fn existing_topic(&mut self, file: &File, name: &str, wanted: &Topic, found: &Topic, prune: bool) {
        let mut partitions = None;
        match wanted.partitions.zip(found.partitions) {
            Some((new, old)) if new > old => partitions = Some(new),
            Some((new, old)) if new < old => {
                let message = format!(
                    "topic {name} has {old} partitions, which cannot be reduced to {new}; write {old}"
                );
                self.blockers.push(file.at_topic(name, "partitions", message));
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
            self.blockers.push(file.at_topic(name, "replication_factor", message));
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
        create: fn(T) -> Step,
        delete: fn(T) -> Step,
    ) {
        let change = |action, step| Change::new(action, step, Vec::new());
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

/// New values by name; `None` removes a value.
type Updates<T> = BTreeMap<String, Option<T>>;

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

fn value<T: Display>(name: &str, old: Option<T>, new: Option<T>) -> ChangedValue {
    ChangedValue {
        name: name.to_owned(),
        old: old.map(|old| old.to_string()),
        new: new.map(|new| new.to_string()),
    }
}
