//! The part of a cluster that a set of files owns. Pure.
//!
//! Must never: let two scopes that do not overlap cover the same object; take an empty name for a prefix of all names.

use std::fmt;
use std::str::FromStr;

use chronik_acl::{Binding, Operation, PatternType, Permission, ResourceType};

use super::field::Field;
use super::state::Object;
use super::syntax::{FileError, Value};
use crate::support::rule_warnings::normalized;

/// The word for the whole cluster.
pub(super) const CLUSTER: &str = "cluster";

/// A name, or all names that begin with the stem. A prefix sorts directly before the patterns that it covers.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct NamePattern {
    stem: String,
    is_exact: bool,
}

impl NamePattern {
    fn parse(text: &str) -> Result<Self, String> {
        let stem = text.strip_suffix('*').unwrap_or(text);
        if stem.is_empty() {
            Err(format!(
                "a name or a prefix is missing; write one such as payments.*, or use the scope {CLUSTER}"
            ))
        } else if stem.contains('*') {
            Err("* can only end a prefix; write one such as payments.*".to_owned())
        } else {
            Ok(Self { stem: stem.to_owned(), is_exact: stem == text })
        }
    }

    /// Also accepts the user's principal.
    fn parse_user(text: &str) -> Result<Self, String> {
        Self::parse(text.strip_prefix("User:").unwrap_or(text))
    }

    fn covers(&self, stem: &str, is_exact: bool) -> bool {
        if self.is_exact { is_exact && stem == self.stem } else { stem.starts_with(&self.stem) }
    }
}

impl fmt::Display for NamePattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.stem, if self.is_exact { "" } else { "*" })
    }
}

/// Sorted patterns, none of which covers another. So only the last one up to a name can cover that name.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Names(Vec<NamePattern>);

impl Names {
    fn new(mut patterns: Vec<NamePattern>) -> Self {
        patterns.sort();
        patterns.dedup_by(|later, kept| kept.covers(&later.stem, later.is_exact));
        Self(patterns)
    }

    pub fn patterns(&self) -> &[NamePattern] {
        &self.0
    }

    fn covers(&self, stem: &str, is_exact: bool) -> bool {
        let end = self.0.partition_point(|it| *it.stem <= *stem);
        self.0[..end].last().is_some_and(|it| it.covers(stem, is_exact))
    }

    fn has(&self, name: &str) -> bool {
        self.covers(name, true)
    }

    fn includes(&self, other: &Self) -> bool {
        other.0.iter().all(|it| self.covers(&it.stem, it.is_exact))
    }
}

/// One value of `--scope`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ScopePart {
    Cluster,
    Resource(NamePattern),
    User(NamePattern),
}

impl FromStr for ScopePart {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (key, pattern) = text.split_once('=').map_or((text, None), |(key, it)| (key, Some(it)));
        match (&*key.to_ascii_lowercase(), pattern) {
            (CLUSTER, None) => Ok(Self::Cluster),
            ("resource" | "resources", Some(pattern)) => NamePattern::parse(pattern).map(Self::Resource),
            ("user" | "users", Some(pattern)) => NamePattern::parse_user(pattern).map(Self::User),
            _ => Err(format!(
                "write resource=NAME, user=NAME or {CLUSTER}; a NAME that ends with * is a prefix"
            )),
        }
    }
}

/// The objects that files may declare, and that `--prune` may delete.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Scope {
    Cluster,
    Part {
        /// Topics, groups, subjects, transactional ids and client ids.
        resources: Names,
        users: Names,
    },
}

impl Scope {
    /// Returns the scope of all these parts; `None` if there are none.
    pub fn of(parts: impl IntoIterator<Item = ScopePart>) -> Option<Self> {
        let (mut resources, mut users) = (Vec::new(), Vec::new());
        for part in parts {
            match part {
                ScopePart::Cluster => return Some(Self::Cluster),
                ScopePart::Resource(pattern) => resources.push(pattern),
                ScopePart::User(pattern) => users.push(pattern),
            }
        }
        let is_empty = resources.is_empty() && users.is_empty();
        (!is_empty).then(|| Self::Part { resources: Names::new(resources), users: Names::new(users) })
    }

    /// Reads the value of the key `scope`.
    pub fn parse(field: &Field<'_>) -> Result<Self, FileError> {
        let invalid =
            || field.error(format!("invalid scope; list its resources or users, or write {CLUSTER}"));
        match &*field.node.value {
            Value::Text(text) if text.eq_ignore_ascii_case(CLUSTER) => return Ok(Self::Cluster),
            Value::Map(_) => {}
            _ => return Err(invalid()),
        }
        let mut parts = Vec::new();
        for (key, list) in field.fields(&["resources", "users"])? {
            for item in list.one_or_more()? {
                let part = match key {
                    "users" => NamePattern::parse_user(item.text()?).map(ScopePart::User),
                    _ => NamePattern::parse(item.text()?).map(ScopePart::Resource),
                };
                parts.push(part.map_err(|why| item.error(why))?);
            }
        }
        Self::of(parts).ok_or_else(invalid)
    }

    /// The inverse of [`Self::of`].
    pub fn parts(&self) -> Vec<ScopePart> {
        let Self::Part { resources, users } = self else { return vec![ScopePart::Cluster] };
        let resources = resources.0.iter().cloned().map(ScopePart::Resource);
        resources.chain(users.0.iter().cloned().map(ScopePart::User)).collect()
    }

    pub fn covers(&self, object: &Object) -> bool {
        let Self::Part { resources, users } = self else { return true };
        match object {
            Object::Topic(name) | Object::Group(name) => resources.has(name),
            Object::Subject(name) => resources.has(chronik_registry::topic_of(name)),
            Object::User(name) => users.has(name),
            // The owner of a resource decides who may use it, whatever team the principal belongs to.
            Object::Acl(binding @ Binding { resource, .. }) => match resource.kind {
                ResourceType::Topic | ResourceType::Group | ResourceType::TransactionalId => {
                    resources.covers(&resource.name, resource.pattern == PatternType::Literal)
                }
                // Any other change on the cluster can widen the user's rights beyond its own resources.
                ResourceType::Cluster
                    if (binding.permission, binding.operation)
                        == (Permission::Allow, Operation::IdempotentWrite) =>
                {
                    normalized(binding.clone())
                        .principal
                        .strip_prefix("User:")
                        .is_some_and(|it| users.has(it))
                }
                _ => false,
            },
            Object::Quota(entity) => match (entity.get("user"), entity.get("client-id")) {
                (Some(Some(user)), _) => users.has(user),
                (None, Some(Some(client))) => resources.has(client),
                _ => false,
            },
        }
    }

    /// Whether it covers everything that the other scope does.
    pub fn includes(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Cluster, _) => true,
            (Self::Part { .. }, Self::Cluster) => false,
            (
                Self::Part { resources, users },
                Self::Part { resources: other_resources, users: other_users },
            ) => resources.includes(other_resources) && users.includes(other_users),
        }
    }
}

/// Finds a pattern that covers a pattern of another scope, and returns both with the indexes of their scopes. The whole
/// cluster has no patterns: its files must include those of all teams anyway.
pub(super) fn overlap<'s>(scopes: impl Iterator<Item = &'s Scope>) -> Option<[(&'s NamePattern, usize); 2]> {
    let (mut all_resources, mut all_users) = (Vec::new(), Vec::new());
    for (index, scope) in scopes.enumerate() {
        if let Scope::Part { resources, users } = scope {
            all_resources.extend(resources.0.iter().map(|it| (it, index)));
            all_users.extend(users.0.iter().map(|it| (it, index)));
        }
    }
    [all_resources, all_users].into_iter().find_map(|mut all| {
        all.sort();
        all.array_windows().find(|[(one, _), (next, _)]| one.covers(&next.stem, next.is_exact)).copied()
    })
}
