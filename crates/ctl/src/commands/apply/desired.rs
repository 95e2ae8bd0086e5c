//! Merges documents into one desired state. Pure.
//!
//! Must never: let one declaration replace another; allow `prune` without a scope.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::path::Path;

use chronik_acl::Permission;

use super::document::{Document, SchemaSource};
use super::field::Place;
use super::ownership::Ownership;
use super::schemas;
use super::scope::Scope;
use super::state::{Object, PasswordSource, Section, State};
use crate::support::rule_warnings::normalized;

/// What the command line adds to the documents.
#[derive(Debug, Clone, Default)]
pub(super) struct Options {
    pub scope: Option<Scope>,
    /// All sections if it is empty.
    pub only: Vec<Section>,
    pub prune: bool,
}

/// What the cluster should have, with the place of each declaration.
#[derive(Debug, Clone, Default)]
pub(super) struct Desired {
    /// It has each schema after those that it refers to.
    pub state: State,
    pub passwords: BTreeMap<String, PasswordSource>,
    pub has_several_files: bool,
    prune: bool,
    ownership: Option<Ownership>,
    cluster_id: Option<Place>,
    /// It includes the sections that `--only` leaves out.
    places: BTreeMap<Object, Place>,
    topic_keys: BTreeMap<(String, String), Place>,
    schemas: Vec<SchemaSource>,
}

impl Desired {
    pub fn merge(documents: Vec<Document>, options: &Options) -> Result<Self, String> {
        let ownership = Ownership::new(&documents, options.scope.as_ref())?;
        let files: BTreeSet<_> = documents.iter().map(|it| it.start.file.clone()).collect();
        let mut desired =
            Self { has_several_files: files.len() > 1, prune: options.prune, ownership, ..Self::default() };
        for document in documents {
            desired.add(document)?;
        }
        desired.order_schemas()?;
        let (name, has) = match files.first() {
            Some(only) if files.len() == 1 => (&**only, "has"),
            _ => ("the files", "have"),
        };
        if desired.state.sections().is_empty() {
            return Err(format!(
                "{name} {has} no section; add topics, schemas, users, acls, quotas or groups"
            ));
        }
        if !options.only.is_empty() {
            desired.state.keep_only(&options.only);
            if desired.state.sections().is_empty() {
                return Err(format!("{name} {has} none of the sections of --only; name another section"));
            }
        }
        if options.prune && desired.ownership.is_none() {
            return Err(format!(
                "--prune needs a scope, and {name} {has} none. If other files declare it, pass their whole \
                 directory. Otherwise add one such as \"scope: {{resources: [payments.*], users: [payments]}}\", or \
                 pass --scope. If everything else in the cluster is to be deleted, use \"scope: cluster\""
            ));
        }
        Ok(desired)
    }

    fn add(&mut self, document: Document) -> Result<(), String> {
        if let Some((id, place)) = document.cluster_id {
            match self.state.cluster_id.as_ref().zip(self.cluster_id.as_ref()) {
                Some((other, first)) if *other != id => {
                    return Err(place.error(format!("it is {id}, but {other} at {first}; keep one")));
                }
                Some(_) => {}
                None => (self.state.cluster_id, self.cluster_id) = (Some(id), Some(place)),
            }
        }
        for (object, place) in document.objects {
            if let Some(first) = self.places.get(&object) {
                let remedy = match object {
                    Object::Subject(_) => "put all its versions into one document",
                    _ => "remove one",
                };
                return Err(place.error(format!("{object} is also declared at {first}; {remedy}")));
            }
            self.places.insert(object, place);
        }
        self.state.extend(document.state);
        self.topic_keys.extend(document.topic_keys);
        self.schemas.extend(document.schemas);
        self.passwords.extend(document.passwords);
        Ok(())
    }

    fn order_schemas(&mut self) -> Result<(), String> {
        let Some(all) = &mut self.state.schemas else { return Ok(()) };
        let order = schemas::order(all).map_err(|index| {
            self.schemas[index].place.error("its references lead to a cycle; give each reference a version")
        })?;
        *all = order.iter().map(|index| std::mem::take(&mut all[*index])).collect();
        self.schemas = order.iter().map(|index| self.schemas[*index].clone()).collect();
        Ok(())
    }

    /// Fills in the schemas that are in files of their own.
    pub fn load_schemas(&mut self, read: impl Fn(&Path) -> Result<String, String>) -> Result<(), String> {
        for (proposal, source) in self.state.schemas.iter_mut().flatten().zip(&self.schemas) {
            if let Some(path) = &source.path {
                proposal.schema = read(path).map_err(|why| source.place.error(why))?;
            }
        }
        Ok(())
    }

    /// Whether the objects that it [owns](Self::owns) and does not list are deleted. If so, it has a scope.
    pub fn prunes(&self) -> bool {
        self.prune
    }

    /// Whether the documents are responsible for an object. Without a scope, any object may be theirs.
    pub fn owns(&self, object: &Object) -> bool {
        self.ownership.as_ref().is_none_or(|it| it.owns(object))
    }

    /// For each principal, the place of an entry that allows it something.
    pub fn grants(&self) -> BTreeMap<String, &Place> {
        let grants = self.places.iter().filter_map(|(object, place)| match object {
            Object::Acl(it) if it.permission == Permission::Allow => {
                Some((normalized(it.clone()).principal, place))
            }
            _ => None,
        });
        grants.collect()
    }

    pub fn place(&self, object: &Object) -> Option<&Place> {
        self.places.get(object)
    }

    /// Renders a message about an object.
    pub fn at(&self, object: &Object, message: impl Display) -> String {
        located(self.place(object), message)
    }

    /// Renders a message about the schema with this index.
    pub fn at_schema(&self, index: usize, message: impl Display) -> String {
        located(self.schemas.get(index).map(|it| &it.place), message)
    }

    /// Renders a message about `cluster_id`.
    pub fn at_cluster_id(&self, message: impl Display) -> String {
        located(self.cluster_id.as_ref(), message)
    }

    /// Renders a message about a key of a topic.
    pub fn at_topic(&self, topic: &str, key: &str, message: impl Display) -> String {
        located(self.topic_keys.get(&(topic.to_owned(), key.to_owned())), message)
    }
}

fn located(place: Option<&Place>, message: impl Display) -> String {
    place.map_or_else(|| message.to_string(), |place| place.error(&message))
}
