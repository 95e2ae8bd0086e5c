//! Reads the entries of a document's sections, and validates them by the nodes' own rules. Pure.
//!
//! Must never: ignore a key; accept an internal topic; quote a password.

use std::collections::BTreeMap;
use std::path::Path;

use chronik_acl::{
    Binding, CLUSTER_NAME, Operation, Pattern, PatternType, Permission, ResourceType, WILDCARD,
};
use chronik_admin_types::v1::{QuotaEntity, SchemaFormat, SchemaMetadata, SchemaProposal, SchemaReference};
use chronik_config::validate_topic_name;
use chronik_metadata::{ConfigError, check_acl, is_internal, tidy, validate_config};
use chronik_quota::{Entity, Key, QuotaChange};
use chronik_registry::Level;
use strum::{IntoEnumIterator, VariantNames};

use super::field::{Declarations, Field, Fields};
use super::state::{ENTITY_KEYS, Limits, PasswordSource, Settings, Topic};
use super::syntax::{FileError, Value};
use crate::support::input;

/// Returns an entry of `topics` with its name and its fields.
pub(super) fn topic<'n>(entry: &Field<'n>) -> Result<(&'n str, Topic, Fields<'n>), FileError> {
    let fields = entry.fields(&["name", "partitions", "replication_factor", "config"])?;
    let named = entry.required(&fields, "name")?;
    let name = named.text()?;
    validate_topic_name(name).map_err(|why| named.error(format!("invalid name: {why}; rename the topic")))?;
    if is_internal(name) {
        return Err(named.error(format!("the nodes manage the internal topic {name}; remove it")));
    }
    let count = |key, max| fields.get(key).map(|field| field.count(max)).transpose();
    let topic = Topic {
        partitions: count("partitions", i32::MAX)?,
        replication_factor: count("replication_factor", 255)?.map(|count| count as i16),
        config: fields.get("config").map(topic_config).transpose()?.unwrap_or_default(),
    };
    Ok((name, topic, fields))
}

/// Returns the field with the name of an entry of `groups`, and its settings. The nodes validate those, in the dry run
/// of `apply`.
pub(super) fn group<'n>(entry: &Field<'n>) -> Result<(Field<'n>, Settings), FileError> {
    let fields = entry.fields(&["name", "config"])?;
    let (named, mut config) = (entry.required(&fields, "name")?.clone(), Settings::new());
    for (name, text, field) in fields.get("config").map(settings).transpose()?.unwrap_or_default() {
        let value = input::group_setting(&name, &text).map_err(|why| field.error(why))?;
        config.insert(name, value);
    }
    Ok((named, config))
}

/// Converts the value of a topic setting to the form that the nodes store.
fn setting_value(name: &str, text: &str) -> anyhow::Result<String> {
    let mut value = input::topic_setting(name, text)?;
    tidy(name, &mut value);
    Ok(value)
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

fn topic_config(map: &Field<'_>) -> Result<BTreeMap<String, String>, FileError> {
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
pub(super) fn schema(entry: &Field<'_>) -> Result<(SchemaProposal, Option<String>), FileError> {
    const FORMATS: [SchemaFormat; 3] = [SchemaFormat::Avro, SchemaFormat::Protobuf, SchemaFormat::Json];
    let fields = entry.fields(&[
        "subject",
        "version",
        "compatibility",
        "format",
        "references",
        "metadata",
        "schema",
        "file",
    ])?;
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
        metadata: fields.get("metadata").map(schema_metadata).transpose()?,
    };
    Ok((proposal, path))
}

fn schema_metadata(field: &Field<'_>) -> Result<SchemaMetadata, FileError> {
    let fields = field.fields(&["tags", "properties", "sensitive"])?;
    let entries = |key| fields.get(key).map(Field::entries).transpose().map(Option::unwrap_or_default);
    let text = |field: &Field<'_>| field.text().map(str::to_owned);
    let texts = |list: &Field<'_>| list.items()?.iter().map(text).collect::<Result<_, _>>();
    let mut metadata = SchemaMetadata::default();
    for (path, tags) in entries("tags")? {
        metadata.tags.insert(path.to_owned(), texts(&tags)?);
    }
    for (name, value) in entries("properties")? {
        metadata.properties.insert(name.to_owned(), text(&value)?);
    }
    metadata.sensitive = fields.get("sensitive").map(texts).transpose()?.unwrap_or_default();
    Ok(metadata)
}

/// Returns an entry of `users`, which is a name or a mapping. A password file is relative to `directory`.
pub(super) fn user<'n>(
    entry: &Field<'n>,
    directory: &Path,
) -> Result<(&'n str, Option<PasswordSource>), FileError> {
    let (name, source) = if matches!(*entry.node.value, Value::Map(_)) {
        if let Some(field) = entry.entries()?.get("password") {
            return Err(field.error("a file cannot hold a password; use password_env or password_file"));
        }
        let fields = entry.fields(&["name", "password_env", "password_file"])?;
        let source = match (fields.get("password_env"), fields.get("password_file")) {
            (Some(_), Some(_)) => {
                return Err(entry.error("it has both password_env and password_file; remove one"));
            }
            (Some(variable), None) => Some(PasswordSource::Variable(variable_name(variable)?.to_owned())),
            (None, Some(file)) => Some(PasswordSource::File(directory.join(file.text()?))),
            (None, None) => None,
        };
        (entry.required(&fields, "name")?.text()?, source)
    } else {
        (entry.text()?, None)
    };
    if !chronik_sasl::is_user_name(name) {
        return Err(entry.error("invalid user name; use 1 to 1024 bytes without NUL"));
    }
    Ok((name, source))
}

/// The error omits the text, which is the password if a shell or a template has expanded `$NAME`.
fn variable_name<'n>(field: &Field<'n>) -> Result<&'n str, FileError> {
    let name = field.text()?;
    let is_valid = name.starts_with(|letter: char| !letter.is_ascii_digit())
        && name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_');
    if is_valid {
        Ok(name)
    } else {
        Err(field.error("invalid name of a variable; write one such as SHOP_PASSWORD, without $"))
    }
}

/// Returns an entry of `acls` as one binding for each operation, with the field of that operation.
pub(super) fn acls<'n>(entry: &Field<'n>) -> Result<Vec<(Binding, Field<'n>)>, FileError> {
    const KEYS: [&str; 7] =
        ["principal", "host", "permission", "operations", "resource_type", "name", "pattern_type"];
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
    let listed = operations.one_or_more()?;
    if listed.is_empty() {
        return Err(operations.error("the list is empty; name an operation, such as read"));
    }
    let mut bindings = Vec::new();
    for operation in listed {
        let binding = Binding {
            resource: Pattern { kind, name: name.to_owned(), pattern },
            principal: principal.clone(),
            host: host.to_owned(),
            operation: operation.one_of(Operation::VALUES)?,
            permission,
        };
        check_acl(&binding).map_err(|error| entry.error(error))?;
        bindings.push((binding, operation));
    }
    Ok(bindings)
}

/// Returns an entry of `quotas`.
pub(super) fn quota(entry: &Field<'_>) -> Result<(QuotaEntity, Limits), FileError> {
    let keys: Vec<_> = ENTITY_KEYS
        .iter()
        .flat_map(|(_, named, default)| [*named, *default])
        .chain(Key::iter().map(Key::name))
        .collect();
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
    Ok((entity, limits))
}
