//! Compiles the JSON of Avro schemas, and resolves their names as Java's Avro 1.12 does.
//!
//! Names, defaults and unions are not validated: older and other clients have registered invalid ones, and reading does not
//! depend on them. A logical type that is unknown or invalid is ignored, as the specification demands.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use anyhow::{Context, Result, bail};
use serde_json::Value;

use super::Avro;
use super::types::{Binary, Named, Temporal, Type};
use crate::scalars::{MICROSECOND, MILLISECOND};
use crate::schema::{Source, check_name};

/// The most types, fields and symbols in a schema and its references.
const MAX_NODES: usize = 400_000;
/// The most full names. Each has a copy of its namespace.
const MAX_NAMED_TYPES: usize = 50_000;
/// The estimated memory of a compiled type, field or symbol without its name, in bytes.
const NODE_BYTES: usize = 128;

/// A full name that has been used or defined.
struct Slot {
    name: Arc<str>,
    /// The description of the source that has used it first, and therefore defines it.
    source: Arc<str>,
    /// Whether a definition has begun.
    is_declared: bool,
    definition: Option<Named>,
    /// An enclosing record without a namespace, which has the same short name. Java 1.11 takes it if this type stays undefined.
    fallback: Option<usize>,
}

#[derive(Default)]
struct Parser {
    /// The description of the source that is being parsed.
    source: Arc<str>,
    slots: Vec<Slot>,
    indexes: HashMap<Arc<str>, usize>,
    nodes: usize,
}

/// Compiles the last source. Each source can use the named types of all earlier ones.
pub(super) fn compile(sources: &[Source]) -> Result<Avro> {
    let (mut parser, mut root, mut bytes) = (Parser::default(), Type::Null, 0);
    for source in sources {
        parser.source = source.description().into();
        bytes += parser.source.len() + source.text.len();
        root = parser.document(&source.text).map_err(|error| source.error(error))?;
    }
    bytes += parser.nodes * NODE_BYTES + parser.slots.iter().map(|slot| slot.name.len()).sum::<usize>();
    let named = parser.slots.into_iter().map(|slot| slot.definition).collect::<Option<_>>();
    Ok(Avro { root, named: named.context("a type is not defined")?, bytes })
}

impl Parser {
    fn document(&mut self, text: &str) -> Result<Type> {
        let first = self.slots.len();
        let root = self.parse(&serde_json::from_slice(&without_comments(text))?, "")?;
        for Slot { name, definition, fallback, .. } in &mut self.slots[first..] {
            *definition = definition.take().or(fallback.map(Named::Alias));
            if definition.is_none() {
                bail!("the type {name} is not defined; register the schema with a reference to it");
            }
        }
        Ok(root)
    }

    /// `serde_json` has limited the recursion. The empty namespace stands for none.
    fn parse(&mut self, schema: &Value, namespace: &str) -> Result<Type> {
        self.count()?;
        let kind = match schema {
            Value::String(name) => return self.by_name(name, &Value::Null, namespace),
            Value::Array(branches) => {
                let branches = branches.iter().map(|branch| self.parse(branch, namespace));
                return branches.collect::<Result<_>>().map(Type::Union);
            }
            _ => schema.get("type").context("a type is not a name, a union or an object with \"type\"")?,
        };
        let mut inner = |attribute| {
            let inner =
                schema.get(attribute).with_context(|| format!("a type {kind} has no \"{attribute}\""))?;
            self.parse(inner, namespace).map(Box::new)
        };
        match kind.as_str() {
            Some("array") => inner("items").map(Type::Array),
            Some("map") => inner("values").map(Type::Map),
            Some(kind @ ("record" | "error" | "enum" | "fixed")) => self.define(kind, schema, namespace),
            Some(name) => self.by_name(name, schema, namespace),
            None => self.parse(kind, namespace),
        }
    }

    fn by_name(&mut self, name: &str, attributes: &Value, namespace: &str) -> Result<Type> {
        Ok(match name {
            "null" => Type::Null,
            "boolean" => Type::Boolean,
            "int" => Type::Int(temporal(name, attributes)),
            "long" => Type::Long(temporal(name, attributes)),
            "float" => Type::Float,
            "double" => Type::Double,
            "string" => Type::String,
            "bytes" => Type::Bytes(binary(attributes, None)),
            _ => self.reference(name, namespace)?,
        })
    }

    /// A type without a namespace has no other spelling inside a namespace. An unknown name is a forward reference.
    fn reference(&mut self, name: &str, namespace: &str) -> Result<Type> {
        let full = full_name(name, namespace)?;
        let declared = |name: &str| self.indexes.get(name).copied().filter(|at| self.slots[*at].is_declared);
        let has_ended = |index: usize| self.slots[index].definition.is_some();
        Ok(match (declared(&full), declared(name)) {
            (Some(enclosing), Some(bare)) if !has_ended(enclosing) && has_ended(bare) => {
                Type::Ambiguous(Arc::clone(&self.slots[enclosing].name))
            }
            (Some(index), _) => Type::Named(index),
            (None, Some(bare)) if has_ended(bare) => Type::Named(bare),
            (None, enclosing) => {
                let index = self.slot(&full)?;
                self.slots[index].fallback = self.slots[index].fallback.or(enclosing);
                Type::Named(index)
            }
        })
    }

    fn define(&mut self, kind: &str, schema: &Value, enclosing: &str) -> Result<Type> {
        let name = schema["name"].as_str().with_context(|| format!("a type \"{kind}\" has no name"))?;
        let name = full_name(name, schema["namespace"].as_str().unwrap_or(enclosing))?;
        let index = self.slot(&name)?;
        self.slots[index].is_declared = true;
        let list = |attribute: &str| {
            schema[attribute]
                .as_array()
                .with_context(|| format!("the {kind} {name} has no list of {attribute}"))
        };
        let definition = match kind {
            "enum" => {
                let symbols = list("symbols")?.iter().map(|symbol| self.member(symbol, &name));
                Named::Enum(symbols.map(|symbol| symbol.map(str::to_owned)).collect::<Result<_>>()?)
            }
            "fixed" => {
                let size = schema["size"].as_u64().and_then(|size| u32::try_from(size).ok());
                let size = size.with_context(|| format!("the fixed type {name} has no valid size"))?;
                Named::Fixed(size as usize, binary(schema, Some(size)))
            }
            _ => Named::Record(self.fields(list("fields")?, &name)?),
        };
        let slot = &mut self.slots[index];
        match &slot.definition {
            None => slot.definition = Some(definition),
            Some(Named::Conflict { .. }) => {}
            Some(earlier) if *earlier == definition => {}
            Some(_) => {
                let sources = [&slot.source, &self.source].map(Arc::clone);
                slot.definition = Some(Named::Conflict { name: Arc::clone(&slot.name), sources });
            }
        }
        Ok(Type::Named(index))
    }

    fn fields(&mut self, fields: &[Value], record: &str) -> Result<Vec<(String, Type)>> {
        let namespace = record.rsplit_once('.').map_or("", |(namespace, _)| namespace);
        let (mut names, mut parsed) = (HashSet::new(), Vec::new());
        for field in fields {
            let name = self.member(&field["name"], record)?;
            if !names.insert(name) {
                bail!("the record {record} has two fields named {name}");
            }
            let kind =
                field.get("type").with_context(|| format!("the field {name} of {record} has no type"))?;
            parsed.push((name.to_owned(), self.parse(kind, namespace)?));
        }
        Ok(parsed)
    }

    /// Checks the name of a field or symbol.
    fn member<'v>(&mut self, name: &'v Value, owner: &str) -> Result<&'v str> {
        self.count()?;
        let name = name.as_str().with_context(|| format!("a field or symbol of {owner} has no name"))?;
        check_name(name).map(|()| name)
    }

    fn slot(&mut self, name: &str) -> Result<usize> {
        if let Some(index) = self.indexes.get(name) {
            return Ok(*index);
        }
        let (index, name) = (self.slots.len(), Arc::<str>::from(name));
        if index == MAX_NAMED_TYPES {
            bail!("it has more than {MAX_NAMED_TYPES} named types");
        }
        self.indexes.insert(Arc::clone(&name), index);
        self.slots.push(Slot {
            name,
            source: Arc::clone(&self.source),
            is_declared: false,
            definition: None,
            fallback: None,
        });
        Ok(index)
    }

    fn count(&mut self) -> Result<()> {
        self.nodes += 1;
        if self.nodes > MAX_NODES {
            bail!("it has more than {MAX_NODES} types, fields and symbols");
        }
        Ok(())
    }
}

/// A name with a dot is full already, and a leading dot selects the empty namespace.
fn full_name(name: &str, namespace: &str) -> Result<String> {
    check_name(name)?;
    let (namespace, name) = name.rsplit_once('.').unwrap_or((namespace, name));
    check_name(namespace)?;
    Ok(if namespace.is_empty() { name.to_owned() } else { format!("{namespace}.{name}") })
}

fn temporal(base: &str, attributes: &Value) -> Option<Temporal> {
    Some(match (base, attributes["logicalType"].as_str()?) {
        ("int", "date") => Temporal::Date,
        ("int", "time-millis") => Temporal::Time(MILLISECOND),
        ("long", "time-micros") => Temporal::Time(MICROSECOND),
        ("long", "timestamp-millis") => Temporal::Timestamp(MILLISECOND),
        ("long", "timestamp-micros") => Temporal::Timestamp(MICROSECOND),
        ("long", "timestamp-nanos") => Temporal::Timestamp(1),
        ("long", "local-timestamp-millis") => Temporal::LocalTimestamp(MILLISECOND),
        ("long", "local-timestamp-micros") => Temporal::LocalTimestamp(MICROSECOND),
        ("long", "local-timestamp-nanos") => Temporal::LocalTimestamp(1),
        _ => return None,
    })
}

/// `size` is that of a fixed type.
fn binary(attributes: &Value, size: Option<u32>) -> Binary {
    match (attributes["logicalType"].as_str(), size) {
        (Some("decimal"), _) => decimal(attributes, size).unwrap_or(Binary::Plain),
        (Some("big-decimal"), None) => Binary::BigDecimal,
        (Some("uuid"), Some(16)) => Binary::Uuid,
        (Some("duration"), Some(12)) => Binary::Duration,
        _ => Binary::Plain,
    }
}

fn decimal(attributes: &Value, size: Option<u32>) -> Option<Binary> {
    let int = |value: &Value| i32::try_from(value.as_i64()?).ok();
    let (precision, scale) = (int(&attributes["precision"])?, attributes.get("scale").map_or(Some(0), int)?);
    let fits = |size| f64::from(precision) <= (8.0 * f64::from(size) - 1.0) * std::f64::consts::LOG10_2;
    (precision > 0 && (0..=precision).contains(&scale) && size.is_none_or(fits))
        .then_some(Binary::Decimal { scale })
}

/// Replaces comments, which Java's parser allows, with blanks. Positions in errors stay right.
fn without_comments(text: &str) -> Vec<u8> {
    let (mut bytes, mut at, mut in_string) = (text.as_bytes().to_vec(), 0, false);
    while at < bytes.len() {
        let end = match (in_string, &bytes[at..]) {
            (false, [b'/', b'/', ..]) => text[at..].find('\n').map_or(text.len(), |length| at + length),
            (false, [b'/', b'*', ..]) => {
                text[at + 2..].find("*/").map_or(text.len(), |length| at + length + 4)
            }
            (_, rest) => {
                in_string ^= rest[0] == b'"';
                at += if rest[0] == b'\\' { 2 } else { 1 };
                continue;
            }
        };
        bytes[at..end].iter_mut().filter(|byte| **byte != b'\n').for_each(|byte| *byte = b' ');
        at = end;
    }
    bytes
}
