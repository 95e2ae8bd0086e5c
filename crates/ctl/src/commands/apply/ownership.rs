//! Assigns each document to a scope, and decides which objects of the cluster the documents own. Pure.
//!
//! Must never: own a section in one scope because the documents of another scope have it; accept an object outside its
//! document's scope, which its owner's next `--prune` would delete.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::document::Document;
use super::field::Place;
use super::scope::{self, Scope};
use super::state::{Object, Section};

/// For each section, the union of the scopes whose documents have that section.
#[derive(Debug, Clone)]
pub(super) struct Ownership(BTreeMap<Section, Scope>);

/// A scope, and its first declaration unless it is that of `--scope`.
type Declared<'d> = (&'d Scope, Option<&'d Place>);

impl Ownership {
    /// Returns `None` if neither the documents nor the command declare a scope. That of the command limits those of the
    /// documents.
    pub fn new(documents: &[Document], named: Option<&Scope>) -> Result<Option<Self>, String> {
        let (mut scopes, mut indexes) = (Vec::<Declared<'_>>::new(), BTreeMap::new());
        let mut by_directory: BTreeMap<&Path, BTreeSet<usize>> = BTreeMap::new();
        for document in documents {
            let Some((scope, place)) = &document.scope else { continue };
            if named.is_some_and(|limit| !limit.includes(scope)) {
                return Err(place.error("it is wider than --scope; narrow it, or change --scope"));
            }
            let index = *indexes.entry(scope).or_insert_with(|| {
                scopes.push((scope, Some(place)));
                scopes.len() - 1
            });
            by_directory.entry(&document.directory).or_default().insert(index);
        }
        if scopes.is_empty() {
            let Some(named) = named else { return Ok(None) };
            scopes.push((named, None));
        }
        reject_overlap(&scopes)?;

        let all: BTreeSet<_> = (0..scopes.len()).collect();
        let mut owners: BTreeMap<Section, BTreeSet<usize>> = BTreeMap::new();
        for document in documents.iter().filter(|it| !it.state.sections().is_empty()) {
            let index = if let Some((own, _)) = &document.scope {
                indexes[own]
            } else {
                let nearest = document.directory.ancestors().find_map(|it| by_directory.get(it));
                only_one(nearest.unwrap_or(&all), &scopes, document)?
            };
            reject_outsiders(document, scopes[index])?;
            for section in document.state.sections() {
                owners.entry(section).or_default().insert(index);
            }
        }
        let union =
            |indexes: BTreeSet<usize>| Scope::of(indexes.into_iter().flat_map(|it| scopes[it].0.parts()));
        let owned = owners.into_iter().filter_map(|(section, indexes)| Some((section, union(indexes)?)));
        Ok(Some(Self(owned.collect())))
    }

    pub fn owns(&self, object: &Object) -> bool {
        self.0.get(&object.section()).is_some_and(|scope| scope.covers(object))
    }
}

fn origin((_, place): Declared<'_>) -> String {
    place.map_or_else(|| "--scope".to_owned(), ToString::to_string)
}

fn reject_overlap(scopes: &[Declared<'_>]) -> Result<(), String> {
    let Some([(wide, one), (narrow, other)]) = scope::overlap(scopes.iter().map(|it| it.0)) else {
        return Ok(());
    };
    Err(format!(
        "{}: scope: {narrow} overlaps {wide} in the scope of {}; narrow one of them, or make the scopes equal",
        origin(scopes[other]),
        origin(scopes[one])
    ))
}

/// Returns the scope of a document that declares none.
fn only_one(
    candidates: &BTreeSet<usize>,
    scopes: &[Declared<'_>],
    document: &Document,
) -> Result<usize, String> {
    let mut candidates = candidates.iter().copied();
    match (candidates.next().unwrap_or_default(), candidates.next()) {
        (only, None) => Ok(only),
        (one, Some(other)) => Err(document.start.error(format!(
            "the scope is unclear, because those of {} and {} differ; declare one in this document, or in its directory",
            origin(scopes[one]),
            origin(scopes[other])
        ))),
    }
}

fn reject_outsiders(document: &Document, declared: Declared<'_>) -> Result<(), String> {
    let Some((object, place)) = document.objects.iter().find(|(object, _)| !declared.0.covers(object)) else {
        return Ok(());
    };
    let remedy = match object {
        Object::Acl(acl) if acl.resource.kind == chronik_acl::ResourceType::Cluster => {
            "move it to files with \"scope: cluster\"".to_owned()
        }
        Object::Acl(_) => "move it to the files of its resource's owner, or widen the scope".to_owned(),
        Object::Subject(name) => {
            format!(
                "move it to the files of its owner, or add {} to the scope",
                chronik_registry::topic_of(name)
            )
        }
        _ => "move it to the files of its owner, or widen the scope".to_owned(),
    };
    Err(place.error(format!("{object} is outside the scope of {}; {remedy}", origin(declared))))
}
