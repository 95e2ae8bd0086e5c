//! The operations of the admin API: [`lists`], [`checks`] and [`changes`], and the conversions that they share.

mod changes;
mod checks;
mod lists;

use std::sync::Arc;

use chronik_acl::ResourceType;
use chronik_admin_types::v1::{
    ChangedValue, INHERITED_SETTING, SchemaFormat, SchemaMetadata, SchemaReference,
};
use chronik_formats::Format;
use chronik_node::base::caller::Caller;
use chronik_registry::{
    Candidate, Change, Config, ConfigUpdate, Encoding, Error, Metadata, Reference, Resource, Revision,
    Subject, Update, Version, topic_of,
};

pub use self::lists::{SchemaFilter, SubjectFilter};
use crate::Rights;

/// The rights of an admin API's caller. The route has checked its role.
fn rights_of(caller: &Caller) -> Rights {
    let view = caller.view.clone();
    Arc::new(move |operation, resource| match (&view, resource) {
        (None, _) => true,
        (Some(view), Resource::Registry) => view.may_on_cluster(operation),
        (Some(view), Resource::Subject(subject)) => {
            view.may(operation, ResourceType::Topic, topic_of(subject))
        }
    })
}

fn format_of(format: Format) -> SchemaFormat {
    match format {
        Format::Avro => SchemaFormat::Avro,
        Format::Protobuf => SchemaFormat::Protobuf,
        Format::Json => SchemaFormat::Json,
    }
}

fn candidate(
    subject: &str,
    format: SchemaFormat,
    text: String,
    references: Vec<SchemaReference>,
    metadata: Option<SchemaMetadata>,
) -> Candidate {
    let reference = |it: SchemaReference| Reference {
        name: it.name,
        subject: it.subject.into(),
        version: it.version.map_or(Version::LATEST, Version),
    };
    let format = match format {
        SchemaFormat::Avro => Format::Avro,
        SchemaFormat::Protobuf => Format::Protobuf,
        SchemaFormat::Json => Format::Json,
    };
    let references = references.into_iter().map(reference).collect();
    let metadata = metadata.map(|SchemaMetadata { tags, properties, sensitive }| Metadata {
        tags,
        properties,
        sensitive,
    });
    Candidate { subject: subject.into(), format, text, references, metadata, normalize: false }
}

fn registration(candidate: Candidate, version: Option<Version>) -> Change {
    Change::Register { candidate, version, encoding: Encoding::default() }
}

/// Parses the value of a setting; `None` if it is to be inherited.
fn setting<T: std::str::FromStr>(text: &str, invalid: Error) -> Result<Option<T>, Error> {
    if text.eq_ignore_ascii_case(INHERITED_SETTING) {
        return Ok(None);
    }
    text.replace('-', "_").parse().map(Some).map_err(|_| invalid)
}

/// Returns the change that gives a subject or the registry this level; `None` if it has it.
fn level_change(own: Option<Config>, subject: Option<&Subject>, text: &str) -> Result<Option<Change>, Error> {
    let (mut own, level, subject) =
        (own.unwrap_or_default(), setting(text, Error::InvalidLevel)?, subject.cloned());
    if std::mem::replace(&mut own.level, level) == level {
        return Ok(None);
    }
    Ok(Some(if own == Config::default() {
        Change::DeleteConfig { subject }
    } else {
        let update =
            ConfigUpdate { level: level.map_or(Update::Remove, Update::Set), ..ConfigUpdate::default() };
        Change::SetConfig { subject, update }
    }))
}

/// The values of a revision, for people.
pub fn changed_values(revision: &Revision) -> Vec<ChangedValue> {
    fn value(name: impl Into<String>, [old, new]: [Option<impl ToString>; 2]) -> ChangedValue {
        ChangedValue {
            name: name.into(),
            old: old.map(|it| it.to_string()),
            new: new.map(|it| it.to_string()),
        }
    }
    let versions =
        revision.versions().map(|(version, old, new)| value(format!("version {version}"), [old, new]));
    let mut values: Vec<_> = versions.collect();
    if let Some((old, new)) = revision.config.clone() {
        let mut configs = [old, new].map(Option::unwrap_or_default);
        values.push(value("compatibility", configs.each_mut().map(|config| config.level.take())));
        let others = configs.map(|it| serde_json::to_string(&it).ok().filter(|_| it != Config::default()));
        values.push(value("other settings", others));
    }
    values.extend(revision.mode.map(|modes| value("mode", modes.into())));
    values.retain(|value| value.old != value.new);
    values
}
