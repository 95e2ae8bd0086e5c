//! Reads the documents of one file. Pure.
//!
//! Must never: ignore a key; take a section without a value for an empty one; take an empty file for a valid one.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use chronik_admin_types::v1::SchemaProposal;

use super::entries;
use super::field::{Declarations, Field, Place};
use super::scope::Scope;
use super::state::{KIND, Object, PasswordSource, State};
use super::syntax::{self, FileError, Format, Node};

const KEYS: [&str; 10] =
    ["cluster_id", "scope", "topics", "schemas", "users", "acls", "quotas", "groups", "kind", "version"];

/// Where a schema is declared, and the file that has its text.
#[derive(Debug, Clone)]
pub(super) struct SchemaSource {
    pub place: Place,
    pub path: Option<PathBuf>,
}

/// A TOML file, or one document of a YAML file.
#[derive(Debug)]
pub(super) struct Document {
    pub start: Place,
    /// The directory of its file.
    pub directory: PathBuf,
    pub cluster_id: Option<(String, Place)>,
    pub scope: Option<(Scope, Place)>,
    /// Its schemas are in the order in which they are written.
    pub state: State,
    /// Every declaration, including the repeated ones, which the state cannot hold.
    pub objects: Vec<(Object, Place)>,
    /// The places of the topics' keys, by topic and key.
    pub topic_keys: BTreeMap<(String, String), Place>,
    /// One for each schema of the state.
    pub schemas: Vec<SchemaSource>,
    pub passwords: BTreeMap<String, PasswordSource>,
}

impl Document {
    /// Returns at least one document. `name` is the name that messages give the file.
    pub fn parse_all(
        name: &str,
        directory: &Path,
        bytes: &[u8],
        format: Format,
    ) -> Result<Vec<Self>, String> {
        let file = Rc::from(name);
        let parse = |root: &Node| Self::parse(&file, directory, root);
        let documents = syntax::parse(bytes, format).and_then(|roots| roots.iter().map(parse).collect());
        documents.map_err(|error| error.in_file(name))
    }

    /// The files of its schemas and passwords.
    pub fn referenced_files(&self) -> impl Iterator<Item = &PathBuf> {
        let passwords = self.passwords.values().filter_map(|source| match source {
            PasswordSource::File(path) => Some(path),
            PasswordSource::Variable(_) => None,
        });
        self.schemas.iter().filter_map(|it| it.path.as_ref()).chain(passwords)
    }

    fn parse(file: &Rc<str>, directory: &Path, root: &Node) -> Result<Self, FileError> {
        let root = Field { node: root, key: String::new() };
        let fields = root.fields(&KEYS)?;
        if let Some(kind) = fields.get("kind")
            && kind.text()? != KIND
        {
            return Err(kind.error(format!("expected {KIND}; use the output of chronikctl export")));
        }
        let mut document = Self {
            start: Place::new(file, &root),
            directory: directory.to_owned(),
            cluster_id: None,
            scope: None,
            state: State::default(),
            objects: Vec::new(),
            topic_keys: BTreeMap::new(),
            schemas: Vec::new(),
            passwords: BTreeMap::new(),
        };
        if fields.keys().all(|key| ["kind", "version"].contains(key)) {
            return Err(
                root.error("the file manages nothing; add topics, schemas, users, acls, quotas or groups")
            );
        }
        for (key, field) in &fields {
            match *key {
                "cluster_id" => document.cluster_id = Some((field.text()?.to_owned(), document.place(field))),
                "scope" => document.scope = Some((Scope::parse(field)?, document.place(field))),
                "topics" => document.topics(field)?,
                "schemas" => document.schemas(field)?,
                "users" => document.users(field)?,
                "acls" => document.acls(field)?,
                "quotas" => document.quotas(field)?,
                "groups" => document.groups(field)?,
                _ => {}
            }
        }
        Ok(document)
    }

    fn place(&self, field: &Field<'_>) -> Place {
        Place::new(&self.start.file, field)
    }

    fn declare(&mut self, object: Object, field: &Field<'_>) {
        self.objects.push((object, self.place(field)));
    }

    fn topics(&mut self, list: &Field<'_>) -> Result<(), FileError> {
        let mut topics = BTreeMap::new();
        for entry in list.items()? {
            let (name, topic, fields) = entries::topic(&entry)?;
            self.declare(Object::Topic(name.to_owned()), entry.required(&fields, "name")?);
            for (key, field) in &fields {
                self.topic_keys.insert((name.to_owned(), (*key).to_owned()), self.place(field));
            }
            topics.insert(name.to_owned(), topic);
        }
        self.state.topics = Some(topics);
        Ok(())
    }

    /// The nodes validate the schemas. A subject is declared once, so all its versions must be in one document, which
    /// gives them an order.
    fn schemas(&mut self, list: &Field<'_>) -> Result<(), FileError> {
        let (mut all, mut seen) = (Vec::<SchemaProposal>::new(), Declarations::default());
        let mut levels: BTreeMap<String, Option<String>> = BTreeMap::new();
        for entry in list.items()? {
            let (proposal, path) = entries::schema(&entry)?;
            let subject = &proposal.subject;
            if let Some(version) = proposal.version {
                let what = format!("version {version} of subject {subject}");
                seen.once((subject.clone(), version), &entry, what)?;
            }
            if !levels.contains_key(subject) {
                self.declare(Object::Subject(subject.clone()), &entry);
            }
            let known = levels.entry(subject.clone()).or_default();
            if let Some(level) = &proposal.compatibility
                && let Some(other) = known.replace(level.clone()).filter(|other| other != level)
            {
                return Err(
                    entry.error(format!("subject {subject} also has the compatibility {other}; keep one"))
                );
            }
            let path = path.map(|path| self.directory.join(path));
            self.schemas.push(SchemaSource { place: self.place(&entry), path });
            all.push(proposal);
        }
        for proposal in &mut all {
            proposal.compatibility = levels.get(&proposal.subject).cloned().flatten();
        }
        self.state.schemas = Some(all);
        Ok(())
    }

    fn users(&mut self, list: &Field<'_>) -> Result<(), FileError> {
        self.state.users.get_or_insert_default();
        for entry in list.items()? {
            let (name, source) = entries::user(&entry, &self.directory)?;
            self.declare(Object::User(name.to_owned()), &entry);
            self.passwords.extend(source.map(|source| (name.to_owned(), source)));
            self.state.users.get_or_insert_default().insert(name.to_owned());
        }
        Ok(())
    }

    fn acls(&mut self, list: &Field<'_>) -> Result<(), FileError> {
        self.state.acls.get_or_insert_default();
        for entry in list.items()? {
            for (binding, operation) in entries::acls(&entry)? {
                self.declare(Object::Acl(binding.clone()), &operation);
                self.state.acls.get_or_insert_default().insert(binding);
            }
        }
        Ok(())
    }

    fn quotas(&mut self, list: &Field<'_>) -> Result<(), FileError> {
        let mut quotas = BTreeMap::new();
        for entry in list.items()? {
            let (entity, limits) = entries::quota(&entry)?;
            self.declare(Object::Quota(entity.clone()), &entry);
            quotas.insert(entity, limits);
        }
        self.state.quotas = Some(quotas);
        Ok(())
    }

    fn groups(&mut self, list: &Field<'_>) -> Result<(), FileError> {
        let mut groups = BTreeMap::new();
        for entry in list.items()? {
            let (named, settings) = entries::group(&entry)?;
            self.declare(Object::Group(named.text()?.to_owned()), &named);
            groups.insert(named.text()?.to_owned(), settings);
        }
        self.state.groups = Some(groups);
        Ok(())
    }
}
