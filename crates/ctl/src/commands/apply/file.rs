//! Reads a file into a [`State`], and validates it by the nodes' own rules. Pure.
//!
//! Must never: ignore a key; take a section without a value for an empty one; accept an internal topic.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use chronik_acl::{
    Binding, CLUSTER_NAME, Operation, Pattern, PatternType, Permission, ResourceType, WILDCARD,
};
use chronik_admin_types::v1::{
    QuotaEntity, SchemaFormat, SchemaProposal, SchemaReference, quota_entity_text,
};
use chronik_config::validate_topic_name;
use chronik_metadata::{ConfigError, check_acl, is_internal, tidy, validate_config};
use chronik_quota::{Entity, Key, QuotaChange};
use chronik_registry::Level;
use chronik_util::nearest;
use serde::Serialize;
use strum::{IntoEnumIterator, VariantNames};

use super::schemas;
use super::state::{ENTITY_KEYS, KIND, Limits, Settings, State, Topic};
use super::syntax::{self, FileError, Format, Node, Value};
use crate::support::input;
use crate::support::table::word;

/// Converts the value of a topic setting to the form that the nodes store.
fn setting_value(name: &str, text: &str) -> anyhow::Result<String> {
    let mut value = input::topic_setting(name, text)?;
    tidy(name, &mut value);
    Ok(value)
}

/// A valid file.
#[derive(Debug, Clone, Default)]
pub(super) struct File {
    /// The name that messages give it.
    pub name: String,
    pub state: State,
    /// The line and the key of `cluster_id`, and of the topics and their counts, for mistakes that only the cluster
    /// reveals.
    positions: BTreeMap<String, (usize, String)>,
    /// The schemas that are in files of their own, by their index.
    schema_files: Vec<(usize, String)>,
}

impl File {
    pub fn parse(name: &str, bytes: &[u8], format: Format) -> Result<Self, FileError> {
        let root = syntax::parse(bytes, format)?;
        let root = Field { node: &root, key: String::new() };
        let fields = root.fields(&[
            "cluster_id",
            "topics",
            "schemas",
            "users",
            "acls",
            "quotas",
            "groups",
            "kind",
            "version",
        ])?;
        let mut file = Self { name: name.to_owned(), ..Self::default() };
        if let Some(kind) = fields.get("kind")
            && kind.text()? != KIND
        {
            return Err(kind.error(format!("expected {KIND}; use the output of chronikctl export")));
        }
        if let Some(id) = fields.get("cluster_id") {
            file.state.cluster_id = Some(id.text()?.to_owned());
            file.remember("cluster_id".to_owned(), id);
        }
        file.state.topics = fields.get("topics").map(|list| file.topics(list)).transpose()?;
        file.state.schemas = fields.get("schemas").map(|list| file.schemas(list)).transpose()?;
        file.state.users = fields.get("users").map(users).transpose()?;
        file.state.acls = fields.get("acls").map(acls).transpose()?;
        file.state.quotas = fields.get("quotas").map(quotas).transpose()?;
        file.state.groups = fields.get("groups").map(|list| file.groups(list)).transpose()?;
        if file.state.sections().is_empty() {
            return Err(
                root.error("the file manages nothing; add topics, schemas, users, acls, quotas or groups")
            );
        }
        Ok(file)
    }

    /// Fills in the schemas that are in files of their own.
    pub fn load_schemas(&mut self, read: impl Fn(&str) -> Result<String, String>) -> Result<(), String> {
        for (index, path) in std::mem::take(&mut self.schema_files) {
            let Some(mut schemas) = self.state.schemas.take() else { break };
            schemas[index].schema = read(&path).map_err(|why| self.at_schema(index, why))?;
            self.state.schemas = Some(schemas);
        }
        Ok(())
    }

    /// Renders a message about the schema with this index.
    pub fn at_schema(&self, index: usize, message: String) -> String {
        self.at(&format!("schema {index}"), message)
    }

    /// Renders a message about `cluster_id`.
    pub fn at_cluster_id(&self, message: String) -> String {
        self.at("cluster_id", message)
    }

    /// Renders a message about a key of a topic.
    pub fn at_topic(&self, topic: &str, key: &str, message: String) -> String {
        self.at(&format!("{topic}/{key}"), message)
    }

    /// Renders a message about a group.
    pub fn at_group(&self, group: &str, message: String) -> String {
        self.at(&format!("group {group}"), message)
    }

    fn at(&self, position: &str, message: String) -> String {
        match self.positions.get(position).cloned() {
            Some((line, key)) => FileError { line, key, message }.in_file(&self.name),
            None => message,
        }
    }

    fn remember(&mut self, position: String, field: &Field<'_>) {
        self.positions.insert(position, (field.node.line, field.key.clone()));
    }

    fn topics(&mut self, list: &Field<'_>) -> Result<BTreeMap<String, Topic>, FileError> {
        let (mut topics, mut seen) = (BTreeMap::new(), Declarations::default());
        for entry in list.items()? {
            let fields = entry.fields(&["name", "partitions", "replication_factor", "config"])?;
            let named = entry.required(&fields, "name")?;
            let name = named.text()?;
            validate_topic_name(name)
                .map_err(|why| named.error(format!("invalid name: {why}; rename the topic")))?;
            if is_internal(name) {
                return Err(named.error(format!("the nodes manage the internal topic {name}; remove it")));
            }
            seen.once(name, named, format_args!("topic {name}"))?;
            let count = |key, max| fields.get(key).map(|field| field.count(max)).transpose();
            let topic = Topic {
                partitions: count("partitions", i32::MAX)?,
                replication_factor: count("replication_factor", 255)?.map(|count| count as i16),
                config: fields.get("config").map(config).transpose()?.unwrap_or_default(),
            };
            for (key, field) in &fields {
                self.remember(format!("{name}/{key}"), field);
            }
            topics.insert(name.to_owned(), topic);
        }
        Ok(topics)
    }

    /// The nodes validate the schemas. The result has each of them after those that it refers to.
    fn schemas(&mut self, list: &Field<'_>) -> Result<Vec<SchemaProposal>, FileError> {
        let (entries, mut seen, mut levels) = (list.items()?, Declarations::default(), BTreeMap::new());
        let (mut all, mut paths) = (Vec::new(), Vec::new());
        for entry in &entries {
            let (proposal, path) = schema(entry)?;
            let subject = &proposal.subject;
            if let Some(version) = proposal.version {
                seen.once(
                    (subject.clone(), version),
                    entry,
                    format_args!("version {version} of subject {subject}"),
                )?;
            }
            if let Some(level) = &proposal.compatibility
                && let Some(other) =
                    levels.insert(subject.clone(), level.clone()).filter(|other| other != level)
            {
                return Err(
                    entry.error(format!("subject {subject} also has the compatibility {other}; keep one"))
                );
            }
            all.push(proposal);
            paths.push(path);
        }
        let order = schemas::order(&all).map_err(|index| {
            entries[index].error("its references lead to a cycle; give each reference a version")
        })?;
        let mut ordered = Vec::new();
        for (position, index) in order.into_iter().enumerate() {
            self.remember(format!("schema {position}"), &entries[index]);
            self.schema_files.extend(paths[index].take().map(|path| (position, path)));
            let proposal = std::mem::take(&mut all[index]);
            ordered
                .push(SchemaProposal { compatibility: levels.get(&proposal.subject).cloned(), ..proposal });
        }
        Ok(ordered)
    }

    /// The nodes validate the settings, in the dry run of `apply`.
    fn groups(&mut self, list: &Field<'_>) -> Result<BTreeMap<String, Settings>, FileError> {
        let (mut groups, mut seen) = (BTreeMap::new(), Declarations::default());
        for entry in list.items()? {
            let fields = entry.fields(&["name", "config"])?;
            let named = entry.required(&fields, "name")?;
            let name = named.text()?;
            seen.once(name, named, format_args!("group {name}"))?;
            self.remember(format!("group {name}"), named);
            let mut config = Settings::new();
            for (name, text, field) in fields.get("config").map(settings).transpose()?.unwrap_or_default() {
                let value = input::group_setting(&name, &text).map_err(|why| field.error(why))?;
                config.insert(name, value);
            }
            groups.insert(name.to_owned(), config);
        }
        Ok(groups)
    }
}

/// Returns the name, the text and the field of each setting.
fn settings<'n>(map: &Field<'n>) -> Result<Vec<(String, String, Field<'n>)>, FileError> {
    let (mut settings, mut seen) = (Vec::new(), Declarations::default());
    let mut pending: Vec<_> =
        map.entries()?.into_iter().map(|(name, field)| (name.to_owned(), field)).collect();
    while let Some((name, field)) = pending.pop() {
        let text = match &*field.node.value {
            // TOML reads an unquoted `retention.ms = 1` as a table.
            Value::Map(entries) if !entries.is_empty() => {
                pending.extend(
                    field.entries()?.into_iter().map(|(rest, field)| (format!("{name}.{rest}"), field)),
                );
                continue;
            }
            Value::List(_) => {
                field.items()?.iter().map(Field::text).collect::<Result<Vec<_>, _>>()?.join(",")
            }
            _ => field.text()?.to_owned(),
        };
        seen.once(name.clone(), &field, "the setting")?;
        settings.push((name, text, field));
    }
    Ok(settings)
}

fn config(map: &Field<'_>) -> Result<BTreeMap<String, String>, FileError> {
    let mut config = BTreeMap::new();
    for (name, text, field) in settings(map)? {
        let value = setting_value(&name, &text).map_err(|why| field.error(why))?;
        let setting = BTreeMap::from([(name, value)]);
        validate_config(&setting).map_err(|error| match &error {
            ConfigError::Unknown { name, known } => {
                field.unknown(name, &known.split(", ").collect::<Vec<_>>())
            }
            _ => field.error(error),
        })?;
        config.extend(setting);
    }
    validate_config(&config).map_err(|error| map.error(error))?;
    Ok(config)
}

/// Returns an entry of `schemas`, and the file that has its text.
fn schema(entry: &Field<'_>) -> Result<(SchemaProposal, Option<String>), FileError> {
    const FORMATS: [SchemaFormat; 3] = [SchemaFormat::Avro, SchemaFormat::Protobuf, SchemaFormat::Json];
    let fields =
        entry.fields(&["subject", "version", "compatibility", "format", "references", "schema", "file"])?;
    let text = |key| fields.get(key).map(|field| field.text().map(str::to_owned)).transpose();
    let version = |fields: &Fields<'_>| fields.get("version").map(|field| field.count(i32::MAX)).transpose();
    let (schema, path) = (text("schema")?, text("file")?);
    if schema.is_some() == path.is_some() {
        return Err(entry.error("it needs exactly one of the keys schema and file"));
    }
    let format = match path.as_ref().and_then(|path| SchemaFormat::of_file(path.as_ref())) {
        Some(format) if !fields.contains_key("format") => format,
        _ => entry.required(&fields, "format")?.one_of(&FORMATS)?,
    };
    let mut references = Vec::new();
    for reference in fields.get("references").map(Field::items).transpose()?.unwrap_or_default() {
        let fields = reference.fields(&["name", "subject", "version"])?;
        let text = |key| reference.required(&fields, key)?.text().map(str::to_owned);
        references.push(SchemaReference {
            name: text("name")?,
            subject: text("subject")?,
            version: version(&fields)?,
        });
    }
    let level = fields.get("compatibility").map(|field| {
        let unknown = |_| field.error(format!("invalid level; use one of {}", Level::VARIANTS.join(", ")));
        field.text()?.replace('-', "_").parse::<Level>().map(|level| level.to_string()).map_err(unknown)
    });
    let proposal = SchemaProposal {
        subject: entry.required(&fields, "subject")?.text()?.to_owned(),
        version: version(&fields)?,
        compatibility: level.transpose()?,
        format,
        schema: schema.unwrap_or_default(),
        references,
    };
    Ok((proposal, path))
}

fn users(list: &Field<'_>) -> Result<BTreeSet<String>, FileError> {
    let mut seen = Declarations::default();
    for entry in list.items()? {
        let name = entry.text()?;
        if !chronik_sasl::is_user_name(name) {
            return Err(entry.error("invalid user name; use 1 to 1024 bytes without NUL"));
        }
        seen.once(name.to_owned(), &entry, format_args!("user {name}"))?;
    }
    Ok(seen.0.into_keys().collect())
}

fn acls(list: &Field<'_>) -> Result<BTreeSet<Binding>, FileError> {
    const KEYS: [&str; 7] =
        ["principal", "host", "permission", "operations", "resource_type", "name", "pattern_type"];
    let mut seen = Declarations::default();
    for entry in list.items()? {
        let fields = entry.fields(&KEYS)?;
        let principal = entry.required(&fields, "principal")?;
        let principal = match principal.text()? {
            "" => return Err(principal.error("the principal is empty; name a user, such as User:alice")),
            typed if typed.contains(':') => typed.to_owned(),
            user => format!("User:{user}"),
        };
        let kind = entry.required(&fields, "resource_type")?.one_of(ResourceType::VALUES)?;
        let name = match fields.get("name") {
            None if kind == ResourceType::Cluster => CLUSTER_NAME,
            _ => entry.required(&fields, "name")?.text()?,
        };
        let pattern =
            fields.get("pattern_type").map_or(Ok(PatternType::Literal), |f| f.one_of(PatternType::VALUES))?;
        let permission =
            fields.get("permission").map_or(Ok(Permission::Allow), |f| f.one_of(Permission::VALUES))?;
        let host = fields.get("host").map_or(Ok(WILDCARD), Field::text)?;
        let operations = entry.required(&fields, "operations")?;
        let listed = match *operations.node.value {
            Value::Text(_) => vec![operations.clone()],
            _ => operations.items()?,
        };
        if listed.is_empty() {
            return Err(operations.error("the list is empty; name an operation, such as read"));
        }
        for operation in listed {
            let binding = Binding {
                resource: Pattern { kind, name: name.to_owned(), pattern },
                principal: principal.clone(),
                host: host.to_owned(),
                operation: operation.one_of(Operation::VALUES)?,
                permission,
            };
            check_acl(&binding).map_err(|error| entry.error(error))?;
            seen.once(binding, &operation, "this ACL entry")?;
        }
    }
    Ok(seen.0.into_keys().collect())
}

fn quotas(list: &Field<'_>) -> Result<BTreeMap<QuotaEntity, Limits>, FileError> {
    let keys: Vec<_> = ENTITY_KEYS
        .iter()
        .flat_map(|(_, named, default)| [*named, *default])
        .chain(Key::iter().map(Key::name))
        .collect();
    let (mut quotas, mut seen) = (BTreeMap::new(), Declarations::default());
    for entry in list.items()? {
        let fields = entry.fields(&keys)?;
        let mut parts = Vec::new();
        for (kind, named, default) in ENTITY_KEYS {
            if let Some(field) = fields.get(named) {
                parts.push((kind.to_owned(), Some(field.text()?.to_owned())));
            }
            if let Some(field) = fields.get(default) {
                if !field.text()?.eq_ignore_ascii_case("true") {
                    return Err(field.error("expected true; otherwise remove the key"));
                }
                parts.push((kind.to_owned(), None));
            }
        }
        let entity = Entity::new(parts).map_err(|error| entry.error(error))?;
        let mut limits = Limits::new();
        for (name, field) in fields.iter().filter(|(name, _)| Key::from_name(name).is_some()) {
            let rate = input::quota_limit(name, field.text()?).map_err(|why| field.error(why))?;
            QuotaChange::new(entity.clone(), name, Some(rate)).map_err(|error| field.error(error))?;
            limits.insert((*name).to_owned(), rate);
        }
        if limits.is_empty() {
            return Err(entry.error("the quota has no limit; add one, such as producer_byte_rate"));
        }
        let entity: QuotaEntity =
            entity.parts().map(|(kind, name)| (kind.name().to_owned(), name.map(str::to_owned))).collect();
        seen.once(entity.clone(), &entry, format_args!("the quota for {}", quota_entity_text(&entity)))?;
        quotas.insert(entity, limits);
    }
    Ok(quotas)
}

/// The line on which each object was declared.
struct Declarations<T>(BTreeMap<T, usize>);

impl<T> Default for Declarations<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<T: Ord> Declarations<T> {
    fn once(&mut self, object: T, field: &Field<'_>, what: impl Display) -> Result<(), FileError> {
        match self.0.insert(object, field.node.line) {
            Some(first) => Err(field.error(format!("{what} is also on line {first}; remove one"))),
            None => Ok(()),
        }
    }
}

/// A node with the path of its key.
#[derive(Clone)]
struct Field<'n> {
    node: &'n Node,
    key: String,
}

type Fields<'n> = BTreeMap<&'n str, Field<'n>>;

impl<'n> Field<'n> {
    fn error(&self, message: impl Display) -> FileError {
        FileError { line: self.node.line, key: self.key.clone(), message: message.to_string() }
    }

    fn expected(&self, what: &str) -> FileError {
        let found = match *self.node.value {
            Value::Null => "no value",
            Value::Text(_) => "a single value",
            Value::List(_) => "a list",
            Value::Map(_) => "a mapping",
        };
        self.error(format!("found {found}; write {what}"))
    }

    fn unknown(&self, name: &str, known: &[&str]) -> FileError {
        self.error(match nearest(name, known) {
            Some(similar) => format!("unknown key; did you mean {similar}?"),
            None => format!("unknown key; use one of {}", known.join(", ")),
        })
    }

    fn text(&self) -> Result<&'n str, FileError> {
        match &*self.node.value {
            Value::Text(text) => Ok(text),
            _ => Err(self.expected("a string or a number")),
        }
    }

    fn count(&self, max: i32) -> Result<i32, FileError> {
        let text = self.text()?;
        let count = text.parse().ok().filter(|count| (1..=max).contains(count));
        count.ok_or_else(|| self.error(format!("\"{text}\" is invalid; use a whole number from 1 to {max}")))
    }

    /// Reads one of Kafka's names in any spelling, such as `describe_configs` or `DescribeConfigs`.
    fn one_of<T: Copy + Serialize + Display>(&self, values: &[T]) -> Result<T, FileError> {
        let letters = |text: &str| text.replace(['-', '_'], "").to_lowercase();
        let text = self.text()?;
        let wanted = letters(text);
        values.iter().copied().find(|value| letters(&value.to_string()) == wanted).ok_or_else(|| {
            let words: Vec<_> = values.iter().map(word).collect();
            self.error(format!("\"{text}\" is invalid; use one of {}", words.join(", ")))
        })
    }

    fn items(&self) -> Result<Vec<Self>, FileError> {
        let Value::List(items) = &*self.node.value else {
            return Err(self.expected("a list, or [] for none"));
        };
        Ok(items
            .iter()
            .enumerate()
            .map(|(index, node)| Self { node, key: format!("{}[{index}]", self.key) })
            .collect())
    }

    fn entries(&self) -> Result<Fields<'n>, FileError> {
        let Value::Map(entries) = &*self.node.value else {
            return Err(self.expected("a mapping of keys to values"));
        };
        let dot = if self.key.is_empty() { "" } else { "." };
        let field = |name, node| Self { node, key: format!("{}{dot}{name}", self.key) };
        Ok(entries.iter().map(|(name, node)| (name.as_str(), field(name, node))).collect())
    }

    /// Returns the entries of a mapping that may have only these keys.
    fn fields(&self, known: &[&str]) -> Result<Fields<'n>, FileError> {
        let fields = self.entries()?;
        match fields.iter().find(|(name, _)| !known.contains(name)) {
            Some((name, field)) => Err(field.unknown(name, known)),
            None => Ok(fields),
        }
    }

    fn required<'f>(&self, fields: &'f Fields<'n>, key: &str) -> Result<&'f Self, FileError> {
        fields.get(key).ok_or_else(|| self.error(format!("the key {key} is missing; add it")))
    }
}
