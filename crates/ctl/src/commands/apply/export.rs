//! Writes a [`State`] as a file. Pure.
//!
//! The output is sorted and has no timestamp, so it changes only when the cluster does.
//!
//! Must never: write a file that reads back differently; write a character that a terminal obeys.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use chronik_acl::{PatternType, Permission, WILDCARD};
use chronik_admin_types::v1::SchemaMetadata;
use chronik_util::screen::visible;
use serde::{Serialize, Serializer};

use super::scope::{CLUSTER, Names, Scope};
use super::state::{ENTITY_KEYS, State};
use super::syntax::Format;
use crate::support::table::word;

/// A value of the file. Mappings keep their order.
#[derive(Debug, Clone)]
pub(super) enum Item {
    Text(String),
    /// Text that keeps its lines in the file, if the syntax allows it.
    Lines(String),
    Integer(i64),
    Rate(f64),
    True,
    List(Vec<Item>),
    Map(Entries),
}

type Entries = Vec<(String, Item)>;

impl Serialize for Item {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Text(text) | Self::Lines(text) => serializer.serialize_str(text),
            Self::Integer(number) => serializer.serialize_i64(*number),
            Self::Rate(rate) => serializer.serialize_f64(*rate),
            Self::True => serializer.serialize_bool(true),
            Self::List(items) => serializer.collect_seq(items),
            Self::Map(entries) => serializer.collect_map(entries.iter().map(|(key, item)| (key, item))),
        }
    }
}

fn text(text: &str) -> Item {
    Item::Text(text.to_owned())
}

/// Returns a mapping of the entries that have a value.
fn map<'k>(entries: impl IntoIterator<Item = (&'k str, Option<Item>)>) -> Item {
    Item::Map(entries.into_iter().filter_map(|(key, item)| Some((key.to_owned(), item?))).collect())
}

fn metadata(SchemaMetadata { tags, properties, sensitive }: &SchemaMetadata) -> Item {
    let list = |names: &BTreeSet<String>| Item::List(names.iter().map(|name| text(name)).collect());
    let tags = (!tags.is_empty()).then(|| map(tags.iter().map(|(path, tags)| (&**path, Some(list(tags))))));
    let values = properties.iter().map(|(name, value)| (&**name, Some(text(value))));
    map([
        ("tags", tags),
        ("properties", (!properties.is_empty()).then(|| map(values))),
        ("sensitive", (!sensitive.is_empty()).then(|| list(sensitive))),
    ])
}

/// Returns the state in the layout of a file. ACL entries that differ only in their operation are combined.
pub(super) fn document(state: &State, scope: Option<&Scope>) -> Item {
    let patterns = |names: &Names| {
        let patterns: Vec<_> = names.patterns().iter().map(|it| Item::Text(it.to_string())).collect();
        (!patterns.is_empty()).then_some(Item::List(patterns))
    };
    let scope = scope.map(|scope| match scope {
        Scope::Cluster => text(CLUSTER),
        Scope::Part { resources, users } => {
            map([("resources", patterns(resources)), ("users", patterns(users))])
        }
    });
    let topics = state.topics.as_ref().map(|topics| {
        let topics = topics.iter().map(|(name, topic)| {
            let config = topic.config.iter().map(|(name, value)| (name.as_str(), Some(text(value))));
            map([
                ("name", Some(text(name))),
                ("partitions", topic.partitions.map(|count| Item::Integer(count.into()))),
                ("replication_factor", topic.replication_factor.map(|count| Item::Integer(count.into()))),
                ("config", (!topic.config.is_empty()).then(|| map(config))),
            ])
        });
        topics.collect()
    });
    let schemas = state.schemas.as_ref().map(|schemas| {
        let number = |version: Option<i32>| version.map(|version| Item::Integer(version.into()));
        let subjects = schemas.chunk_by(|one, next| one.subject == next.subject);
        let schemas = subjects.flat_map(|versions| versions.iter().enumerate()).map(|(index, it)| {
            let references = it.references.iter().map(|it| {
                map([
                    ("name", Some(text(&it.name))),
                    ("subject", Some(text(&it.subject))),
                    ("version", number(it.version)),
                ])
            });
            map([
                ("subject", Some(text(&it.subject))),
                ("version", number(it.version)),
                ("compatibility", it.compatibility.as_deref().filter(|_| index == 0).map(text)),
                ("format", Some(Item::Text(word(it.format)))),
                ("references", (!it.references.is_empty()).then(|| Item::List(references.collect()))),
                ("metadata", it.metadata.as_ref().map(metadata)),
                ("schema", Some(Item::Lines(it.schema.clone()))),
            ])
        });
        schemas.collect()
    });
    let acls = state.acls.as_ref().map(|acls| {
        let mut combined: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for acl in acls {
            let rest = (&acl.principal, &acl.resource, &acl.host, acl.permission);
            combined.entry(rest).or_default().push(Item::Text(word(acl.operation)));
        }
        let acls = combined.into_iter().map(|((principal, resource, host, permission), operations)| {
            let pattern = resource.pattern;
            map([
                ("principal", Some(text(principal))),
                ("host", (host != WILDCARD).then(|| text(host))),
                ("permission", (permission != Permission::Allow).then(|| Item::Text(word(permission)))),
                ("operations", Some(Item::List(operations))),
                ("resource_type", Some(Item::Text(word(resource.kind)))),
                ("name", Some(text(&resource.name))),
                ("pattern_type", (pattern != PatternType::Literal).then(|| Item::Text(word(pattern)))),
            ])
        });
        acls.collect()
    });
    let quotas = state.quotas.as_ref().map(|quotas| {
        let quotas = quotas.iter().map(|(entity, limits)| {
            let parts = ENTITY_KEYS.map(|(kind, named, default)| match entity.get(kind) {
                Some(None) => (default, Some(Item::True)),
                name => (named, name.and_then(|name| name.as_deref().map(text))),
            });
            map(parts
                .into_iter()
                .chain(limits.iter().map(|(name, rate)| (name.as_str(), Some(Item::Rate(*rate))))))
        });
        quotas.collect()
    });
    let groups = state.groups.as_ref().map(|groups| {
        let groups = groups.iter().map(|(name, settings)| {
            let config = settings.iter().map(|(name, value)| (name.as_str(), Some(text(value))));
            map([("name", Some(text(name))), ("config", (!settings.is_empty()).then(|| map(config)))])
        });
        groups.collect()
    });
    map([
        ("cluster_id", state.cluster_id.as_deref().map(text)),
        ("scope", scope),
        ("topics", topics.map(Item::List)),
        ("schemas", schemas.map(Item::List)),
        (
            "users",
            state.users.as_ref().map(|users| Item::List(users.iter().map(|user| text(user)).collect())),
        ),
        ("acls", acls.map(Item::List)),
        ("quotas", quotas.map(Item::List)),
        ("groups", groups.map(Item::List)),
    ])
}

/// Renders a [`document`]. Each setting and each user has a line of its own, which keeps diffs small.
pub(super) fn render(document: &Item, format: Format) -> String {
    let Item::Map(sections) = document else { return String::new() };
    let mut lines = Vec::new();
    match format {
        Format::Yaml => yaml(sections, &mut lines),
        Format::Toml => toml(sections, &mut lines),
    }
    lines.join("\n").trim_start().to_owned() + "\n"
}

fn yaml(sections: &Entries, lines: &mut Vec<String>) {
    let pair = |key: &str, item: &Item| format!("{key}: {}", inline(item, Format::Yaml));
    for (section, item) in sections {
        let items = match item {
            Item::List(items) if !items.is_empty() => items,
            _ => {
                lines.push(pair(section, item));
                continue;
            }
        };
        lines.push(format!("{section}:"));
        for item in items {
            let Item::Map(entries) = item else {
                lines.push(format!("  - {}", inline(item, Format::Yaml)));
                continue;
            };
            for (index, (key, item)) in entries.iter().enumerate() {
                let lead = if index == 0 { "  - " } else { "    " };
                if let Item::Map(settings) = item
                    && !settings.is_empty()
                {
                    lines.push(format!("{lead}{key}:"));
                    let setting =
                        |(name, value): &(String, Item)| pair(&inline(&text(name), Format::Yaml), value);
                    lines.extend(settings.iter().map(|entry| format!("      {}", setting(entry))));
                } else {
                    lines.push(format!("{lead}{}", pair(key, item)));
                }
            }
        }
    }
}

fn toml(sections: &Entries, lines: &mut Vec<String>) {
    let pair = |key: &str, item: &Item| format!("{key} = {}", inline(item, Format::Toml));
    // Top-level keys must precede the first table.
    let mut tables = Vec::new();
    for (section, item) in sections {
        match item {
            Item::List(items) if matches!(items.first(), Some(Item::Map(_))) => {
                tables.extend(items.iter().map(|item| (section, item)));
            }
            Item::List(items) if !items.is_empty() => {
                lines.push(format!("{section} = ["));
                lines.extend(items.iter().map(|item| format!("    {},", inline(item, Format::Toml))));
                lines.push("]".to_owned());
            }
            _ => lines.push(pair(section, item)),
        }
    }
    for (section, table) in tables {
        let Item::Map(entries) = table else { continue };
        lines.push(format!("\n[[{section}]]"));
        for (key, item) in entries {
            match item {
                Item::Map(settings) if !settings.is_empty() => {
                    lines.extend(
                        settings.iter().map(|(name, value)| pair(&format!("{key}.{}", quoted(name)), value)),
                    );
                }
                _ => lines.push(pair(key, item)),
            }
        }
    }
}

fn inline(item: &Item, format: Format) -> String {
    match item {
        Item::Text(text) if format == Format::Yaml && is_plain(text) => text.clone(),
        Item::Lines(text) if is_literal(text) => match format {
            Format::Yaml => text.lines().fold("|".to_owned(), |out, line| {
                out + if line.is_empty() { "\n" } else { "\n      " } + line
            }),
            Format::Toml => format!("'''\n{text}'''"),
        },
        Item::Text(text) | Item::Lines(text) => quoted(text),
        Item::Integer(number) => number.to_string(),
        // TOML's integers have 64 bits.
        Item::Rate(rate) if *rate >= 1e18 => format!("{rate:e}"),
        Item::Rate(rate) => rate.to_string(),
        Item::True => "true".to_owned(),
        Item::List(items) => {
            format!("[{}]", items.iter().map(|item| inline(item, format)).collect::<Vec<_>>().join(", "))
        }
        Item::Map(entries) => {
            let separator = if format == Format::Yaml { ":" } else { " =" };
            // In TOML, a dot divides a key.
            let name = |key: &String| {
                if is_plain(key) && !key.contains(['.', ':']) { key.clone() } else { quoted(key) }
            };
            let pairs: Vec<_> = entries
                .iter()
                .map(|(key, item)| format!("{}{separator} {}", name(key), inline(item, format)))
                .collect();
            format!("{{{}}}", pairs.join(", "))
        }
    }
}

/// Whether YAML's and TOML's literal blocks return the text as it is.
fn is_literal(text: &str) -> bool {
    text.strip_suffix('\n').is_some_and(|lines| lines.trim() == lines && !lines.is_empty())
        && !text.contains("'''")
        && text.chars().all(|letter| letter == '\n' || is_shown(letter))
}

fn is_shown(letter: char) -> bool {
    visible(letter.encode_utf8(&mut [0; 4])).chars().eq([letter])
        && !letter.is_control()
        && !matches!(letter, '\u{fffe}' | '\u{ffff}')
}

/// Whether the text needs no quotes in YAML, even if another tool rewrites the file.
fn is_plain(text: &str) -> bool {
    const TYPED: [&str; 9] = ["null", "true", "false", "yes", "no", "on", "off", "y", "n"];
    let is_word = text.starts_with(|letter: char| letter.is_ascii_alphabetic())
        && !text.ends_with(':')
        && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "._-:".contains(letter))
        && !TYPED.iter().any(|typed| typed.eq_ignore_ascii_case(text));
    is_word || text.parse::<i64>().is_ok_and(|number| number.to_string() == text)
}

/// Quotes a text with the escapes that YAML and TOML share.
fn quoted(text: &str) -> String {
    let mut out = String::from('"');
    for letter in text.chars() {
        match letter {
            '"' | '\\' => out.extend(['\\', letter]),
            _ if is_shown(letter) => out.push(letter),
            // Writing to a String cannot fail.
            _ => drop(write!(out, "\\U{:08x}", u32::from(letter))),
        }
    }
    out + "\""
}

/// Returns what `export -o name` prints.
pub(super) fn names(state: &State) -> Vec<String> {
    let topics = state.topics.iter().flatten().map(|(name, _)| format!("topic {name}"));
    let users = state.users.iter().flatten().map(|name| format!("user {name}"));
    let acls = state.acls.iter().flatten().map(|acl| format!("acl {acl}"));
    let quotas = state.quotas.iter().flatten();
    let quotas =
        quotas.map(|(entity, _)| format!("quota {}", chronik_admin_types::v1::quota_entity_text(entity)));
    let groups = state.groups.iter().flatten().map(|(name, _)| format!("group {name}"));
    let schemas = state
        .schemas
        .iter()
        .flatten()
        .map(|it| format!("schema {} v{}", it.subject, it.version.unwrap_or_default()));
    topics.chain(schemas).chain(users).chain(acls).chain(quotas).chain(groups).collect()
}
