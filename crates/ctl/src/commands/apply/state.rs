//! The state that files describe or that a cluster has. Pure data.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;

use chronik_acl::Binding;
use chronik_admin_types::v1::{QuotaEntity, SchemaProposal, quota_entity_text};
use clap::ValueEnum;
use strum::VariantArray;

/// The `kind` of `export -o json`, whose output is a valid file too.
pub(super) const KIND: &str = "DesiredState";

/// For each type of quota entity: its name in the admin API, its key in a file, and the key for its default. The keys
/// are the flags of `quota set`.
pub(super) const ENTITY_KEYS: [(&str, &str, &str); 3] = [
    ("user", "user", "user_defaults"),
    ("client-id", "client", "client_defaults"),
    ("ip", "ip", "ip_defaults"),
];

/// A top-level key of a file.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum, strum::VariantArray, strum::IntoStaticStr,
)]
#[strum(serialize_all = "snake_case")]
pub enum Section {
    Topics,
    Schemas,
    Users,
    Acls,
    Quotas,
    Groups,
}

impl Section {
    pub(super) fn key(self) -> &'static str {
        self.into()
    }
}

/// Something that one document declares, and that one scope owns.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Object {
    Topic(String),
    Subject(String),
    User(String),
    Acl(Binding),
    Quota(QuotaEntity),
    Group(String),
}

impl Object {
    pub fn section(&self) -> Section {
        match self {
            Self::Topic(_) => Section::Topics,
            Self::Subject(_) => Section::Schemas,
            Self::User(_) => Section::Users,
            Self::Acl(_) => Section::Acls,
            Self::Quota(_) => Section::Quotas,
            Self::Group(_) => Section::Groups,
        }
    }
}

impl fmt::Display for Object {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Topic(name) => write!(f, "topic {name}"),
            Self::Subject(name) => write!(f, "subject {name}"),
            Self::User(name) => write!(f, "user {name}"),
            Self::Acl(binding) => write!(f, "the ACL entry \"{binding}\""),
            Self::Quota(entity) => write!(f, "the quota for {}", quota_entity_text(entity)),
            Self::Group(name) => write!(f, "group {name}"),
        }
    }
}

/// Where the password of a new user is read from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum PasswordSource {
    File(PathBuf),
    Variable(String),
}

/// The limits of a quota, by Kafka's names.
pub(super) type Limits = BTreeMap<String, f64>;

/// The overrides of a group.
pub(super) type Settings = BTreeMap<String, String>;

/// A section that is `None` is not managed, whereas an empty one says that there should be nothing.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct State {
    pub cluster_id: Option<String>,
    pub topics: Option<BTreeMap<String, Topic>>,
    /// The versions of a subject are in their order, and all have the subject's own level.
    pub schemas: Option<Vec<SchemaProposal>>,
    pub users: Option<BTreeSet<String>>,
    pub acls: Option<BTreeSet<Binding>>,
    pub quotas: Option<BTreeMap<QuotaEntity, Limits>>,
    pub groups: Option<BTreeMap<String, Settings>>,
}

/// A count that is `None` is not compared, and a new topic gets the node's default.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Topic {
    pub partitions: Option<i32>,
    pub replication_factor: Option<i16>,
    /// The topic's overrides.
    pub config: BTreeMap<String, String>,
}

impl State {
    /// Returns the managed sections.
    pub fn sections(&self) -> Vec<Section> {
        let is_managed = |section: &Section| match section {
            Section::Topics => self.topics.is_some(),
            Section::Schemas => self.schemas.is_some(),
            Section::Users => self.users.is_some(),
            Section::Acls => self.acls.is_some(),
            Section::Quotas => self.quotas.is_some(),
            Section::Groups => self.groups.is_some(),
        };
        Section::VARIANTS.iter().copied().filter(is_managed).collect()
    }

    /// Adds the objects of another state, and manages its sections too.
    pub fn extend(&mut self, other: Self) {
        fn add<C: Default + IntoIterator + Extend<C::Item>>(section: &mut Option<C>, more: Option<C>) {
            if let Some(more) = more {
                section.get_or_insert_default().extend(more);
            }
        }
        add(&mut self.topics, other.topics);
        add(&mut self.schemas, other.schemas);
        add(&mut self.users, other.users);
        add(&mut self.acls, other.acls);
        add(&mut self.quotas, other.quotas);
        add(&mut self.groups, other.groups);
    }

    /// Removes all other objects. The managed sections stay the same.
    pub fn retain(&mut self, keeps: impl Fn(&Object) -> bool) {
        if let Some(topics) = &mut self.topics {
            topics.retain(|name, _| keeps(&Object::Topic(name.clone())));
        }
        if let Some(schemas) = &mut self.schemas {
            schemas.retain(|it| keeps(&Object::Subject(it.subject.clone())));
        }
        if let Some(users) = &mut self.users {
            users.retain(|name| keeps(&Object::User(name.clone())));
        }
        if let Some(acls) = &mut self.acls {
            acls.retain(|binding| keeps(&Object::Acl(binding.clone())));
        }
        if let Some(quotas) = &mut self.quotas {
            quotas.retain(|entity, _| keeps(&Object::Quota(entity.clone())));
        }
        if let Some(groups) = &mut self.groups {
            groups.retain(|name, _| keeps(&Object::Group(name.clone())));
        }
    }

    /// Stops managing all other sections.
    pub fn keep_only(&mut self, sections: &[Section]) {
        self.topics.take_if(|_| !sections.contains(&Section::Topics));
        self.schemas.take_if(|_| !sections.contains(&Section::Schemas));
        self.users.take_if(|_| !sections.contains(&Section::Users));
        self.acls.take_if(|_| !sections.contains(&Section::Acls));
        self.quotas.take_if(|_| !sections.contains(&Section::Quotas));
        self.groups.take_if(|_| !sections.contains(&Section::Groups));
    }
}
