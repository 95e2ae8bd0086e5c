//! One change of a plan: its request, its place in the order, and its outcome. Pure.

use std::collections::{BTreeMap, BTreeSet};

use chronik_acl::{Binding, Permission};
use chronik_admin_types::v1::{
    ChangedValue, Hazards, QuotaEntity, SchemaProposal, TopicAnswer, quota_entity_text,
    streams_application_ids,
};
use serde::Serialize;

use super::state::{Object, PasswordSource, Topic};
use crate::support::effect;

/// New values by name; `None` removes a value.
pub(super) type Updates<T> = BTreeMap<String, Option<T>>;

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
    /// Without a source, the cluster generates the password.
    CreateUser(String, Option<PasswordSource>),
    DeleteUser(String),
    CreateAcl(Binding),
    DeleteAcl(Binding),
    /// A limit that is `None` is removed.
    AlterQuota(QuotaEntity, BTreeMap<String, Option<f64>>),
    AlterGroup(String, Updates<String>),
}

impl Step {
    /// The object that it changes.
    pub fn object(&self) -> Object {
        match self {
            Self::CreateTopic(name, _) | Self::AlterTopic { name, .. } | Self::DeleteTopic(name) => {
                Object::Topic(name.clone())
            }
            Self::AlterSubject(name, _) | Self::DeleteSchema(name, _) => Object::Subject(name.clone()),
            Self::RegisterSchema(it) => Object::Subject(it.subject.clone()),
            Self::CreateUser(name, _) | Self::DeleteUser(name) => Object::User(name.clone()),
            Self::CreateAcl(acl) | Self::DeleteAcl(acl) => Object::Acl(acl.clone()),
            Self::AlterQuota(entity, _) => Object::Quota(entity.clone()),
            Self::AlterGroup(name, _) => Object::Group(name.clone()),
        }
    }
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
    /// Before the grants, so that the next owner of a name neither gets the earlier settings nor sees them in the history.
    DeleteGroups,
    /// Before the entries that allow, so that no client briefly has more rights than the file gives it.
    CreateDenials,
    CreateGrants,
    CreateUsers,
    /// After all additions, because a shorter retention deletes records.
    AlterTopics,
    /// Before the users, whose deletion may replace their entries by denials that the next run would delete.
    DeleteGrants,
    DeleteUsers,
    DeleteDenials,
    DeleteQuotas,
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
    pub fn new(action: Action, step: Step, values: Vec<ChangedValue>) -> Self {
        let (object, name) = match &step {
            Step::CreateTopic(name, _) | Step::AlterTopic { name, .. } | Step::DeleteTopic(name) => {
                ("topic", name.clone())
            }
            Step::AlterSubject(name, _) | Step::DeleteSchema(name, None) => ("subject", name.clone()),
            Step::DeleteSchema(name, Some(version)) => ("schema", format!("{name} v{version}")),
            Step::RegisterSchema(it) => {
                ("schema", format!("{} v{}", it.subject, it.version.unwrap_or_default()))
            }
            Step::CreateUser(name, _) | Step::DeleteUser(name) => ("user", name.clone()),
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
            Step::CreateUser(..) => Phase::CreateUsers,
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
    pub fn is_destructive(&self) -> bool {
        match &self.step {
            Step::AlterQuota(_, limits) => limits.values().any(Option::is_none),
            Step::AlterTopic { .. } => self.deletes_records() || !self.destructive.is_empty(),
            _ => self.action == Action::Delete,
        }
    }

    /// Whether the equivalent single command needs `--yes` in a script if its dependants are unknown.
    pub fn can_break_dependants(&self) -> bool {
        matches!(self.step, Step::AlterTopic { partitions: Some(_), .. } | Step::CreateAcl(_))
    }

    pub fn deletes_streams_topic(&self, groups: Option<&BTreeSet<String>>) -> bool {
        let exists = |id: &str| groups.is_none_or(|groups| groups.contains(id));
        matches!(&self.step, Step::DeleteTopic(name) if streams_application_ids(name).any(exists))
    }

    pub fn deletes_records(&self) -> bool {
        self.dry_run.as_ref().is_some_and(effect::deletes)
    }
}
