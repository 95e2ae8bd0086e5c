//! Parses YAML and TOML into trees whose nodes know their lines. Pure.
//!
//! Scalars stay text, so YAML's guesses about types never change a name such as `no` or `1.10`.
//!
//! Must never: use unbounded memory or stack, whatever the input; let a repeated key replace the first.

use std::collections::{BTreeMap, HashMap};
use std::path::Path;
use std::rc::Rc;

use chronik_util::text_file;
use clap::ValueEnum;
use granit_parser::{Event, Parser, ScalarStyle};
use toml::Spanned;
use toml::de::DeValue;

/// The deepest nesting. A valid file needs less than half of it.
const MAX_DEPTH: usize = 32;
/// How much the aliases of a file may expand to, in bytes.
const MAX_EXPANSION: usize = 32 << 20;
/// What a node counts towards that limit, besides its text.
const NODE_SIZE: usize = 16;

/// The syntax of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Format {
    Yaml,
    Toml,
}

impl Format {
    /// Everything but `.toml` is read as YAML, which includes JSON.
    pub(super) fn of(path: &Path) -> Self {
        let is_toml = path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("toml"));
        if is_toml { Self::Toml } else { Self::Yaml }
    }
}

/// A mistake in a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct FileError {
    /// Counted from 1.
    pub line: usize,
    /// The path of the key, such as `topics[0].partitions`; empty if the mistake has no key.
    pub key: String,
    /// The cause and the remedy.
    pub message: String,
}

impl FileError {
    fn at(line: usize, message: impl Into<String>) -> Self {
        Self { line, key: String::new(), message: message.into() }
    }

    /// Renders `FILE:LINE: KEY: MESSAGE`.
    pub fn in_file(&self, file: &str) -> String {
        let separator = if self.key.is_empty() { "" } else { ": " };
        format!("{file}:{}: {}{separator}{}", self.line, self.key, self.message)
    }
}

/// A value with its line. The value of a key has the line of the key.
#[derive(Debug, Clone)]
pub(super) struct Node {
    pub line: usize,
    /// Shared, so that an alias copies nothing.
    pub value: Rc<Value>,
}

#[derive(Debug)]
pub(super) enum Value {
    Null,
    Text(String),
    List(Vec<Node>),
    Map(BTreeMap<String, Node>),
}

/// Parses a file, which may begin with a byte order mark, into its documents. An empty file is one empty mapping.
pub(super) fn parse(bytes: &[u8], format: Format) -> Result<Vec<Node>, FileError> {
    let decoded = text_file::decode(bytes);
    let lines = Lines::of(decoded.text.as_bytes());
    let first_replaced = decoded.text.find(char::REPLACEMENT_CHARACTER).unwrap_or_default();
    let text =
        decoded.well_formed().map_err(|error| FileError::at(lines.at(first_replaced), error.to_string()))?;
    let text = text.as_ref();
    // YAML's parser may take a NUL for the end of the input, and --prune would delete what follows it.
    if let Some(offset) = text.find('\0') {
        return Err(FileError::at(lines.at(offset), "the file contains a NUL character; remove it"));
    }
    match format {
        Format::Yaml => yaml(text),
        Format::Toml => {
            let root = toml::de::DeTable::parse(text).map_err(|error| {
                let span = error.span().unwrap_or_default();
                let found = text.get(span.clone()).filter(|found| found.len() <= 80).unwrap_or_default();
                let message = format!("invalid TOML: {}; fix the syntax", error.message());
                FileError { line: lines.at(span.start), key: found.trim().to_owned(), message }
            })?;
            Ok(vec![from_toml(&Spanned::new(root.span(), DeValue::Table(root.into_inner())), &lines, 0)?])
        }
    }
}

/// The offsets of the line breaks.
struct Lines(Vec<usize>);

impl Lines {
    fn of(bytes: &[u8]) -> Self {
        Self(bytes.iter().enumerate().filter(|(_, byte)| **byte == b'\n').map(|(at, _)| at).collect())
    }

    fn at(&self, offset: usize) -> usize {
        1 + self.0.partition_point(|end| *end < offset)
    }
}

fn too_deep(line: usize) -> FileError {
    FileError::at(line, format!("values are nested more than {MAX_DEPTH} levels deep; flatten them"))
}

fn from_toml(value: &Spanned<DeValue<'_>>, lines: &Lines, depth: usize) -> Result<Node, FileError> {
    let line = lines.at(value.span().start);
    if depth > MAX_DEPTH {
        return Err(too_deep(line));
    }
    let value = match value.get_ref() {
        DeValue::String(text) => Value::Text(text.to_string()),
        DeValue::Integer(number) => Value::Text(
            i128::from_str_radix(number.as_str(), number.radix())
                .map_or_else(|_| number.to_string(), |number| number.to_string()),
        ),
        DeValue::Float(number) => Value::Text(number.as_str().to_owned()),
        DeValue::Boolean(flag) => Value::Text(flag.to_string()),
        DeValue::Datetime(time) => Value::Text(time.to_string()),
        DeValue::Array(items) => {
            Value::List(items.iter().map(|item| from_toml(item, lines, depth + 1)).collect::<Result<_, _>>()?)
        }
        DeValue::Table(table) => {
            let mut entries = BTreeMap::new();
            for (key, value) in table {
                let node = Node { line: lines.at(key.span().start), ..from_toml(value, lines, depth + 1)? };
                entries.insert(key.get_ref().to_string(), node);
            }
            Value::Map(entries)
        }
    };
    Ok(Node { line, value: Rc::new(value) })
}

/// A node with the size and the height that it has once its aliases are expanded.
#[derive(Clone)]
struct Measured {
    node: Node,
    size: usize,
    height: usize,
    /// Whether it is `<<` without quotes.
    is_merge_key: bool,
}

/// A list or a mapping whose end has not been read yet. The children of a mapping alternate between keys and values.
struct Open {
    line: usize,
    anchor: usize,
    children: Vec<Measured>,
}

fn yaml(text: &str) -> Result<Vec<Node>, FileError> {
    let mut open: Vec<Open> = Vec::new();
    let mut anchors: HashMap<usize, Measured> = HashMap::new();
    let mut roots = Vec::new();
    let mut expansion = 0;
    for event in Parser::new_from_str(text) {
        let (event, span) = event.map_err(|error| {
            FileError::at(error.marker().line(), format!("invalid YAML: {}; fix the syntax", error.info()))
        })?;
        let line = span.start.line();
        let (complete, anchor) = match event {
            Event::Scalar { tag: Some(_), .. }
            | Event::SequenceStart { tag: Some(_), .. }
            | Event::MappingStart { tag: Some(_), .. } => {
                return Err(FileError::at(
                    line,
                    "YAML tags are not supported; remove the tag, or quote the value",
                ));
            }
            Event::Scalar { value: text, style, anchor_id: anchor, .. } => {
                let is_plain = matches!(style, ScalarStyle::Plain { .. });
                let is_merge_key = is_plain && text == "<<";
                let is_null = is_plain && matches!(&*text, "" | "~" | "null" | "Null" | "NULL");
                let size = NODE_SIZE + text.len();
                let value = if is_null { Value::Null } else { Value::Text(text.into_owned()) };
                (
                    Measured { node: Node { line, value: Rc::new(value) }, size, height: 0, is_merge_key },
                    anchor,
                )
            }
            Event::SequenceStart { anchor_id: anchor, .. }
            | Event::MappingStart { anchor_id: anchor, .. } => {
                if open.len() >= MAX_DEPTH {
                    return Err(too_deep(line));
                }
                open.push(Open { line, anchor, children: Vec::new() });
                continue;
            }
            Event::SequenceEnd { .. } | Event::MappingEnd { .. } => {
                let Some(Open { line, anchor, children }) = open.pop() else { continue };
                let size = NODE_SIZE + children.iter().map(|child| child.size).sum::<usize>();
                let height = 1 + children.iter().map(|child| child.height).max().unwrap_or(0);
                if height > MAX_DEPTH {
                    return Err(too_deep(line));
                }
                let merges = children.iter().step_by(2).any(|key| key.is_merge_key);
                let nodes: Vec<_> = children.into_iter().map(|child| child.node).collect();
                let value = if matches!(event, Event::MappingEnd { .. }) {
                    mapping(&nodes, merges)?
                } else {
                    Value::List(nodes)
                };
                (
                    Measured {
                        node: Node { line, value: Rc::new(value) },
                        size,
                        height,
                        is_merge_key: false,
                    },
                    anchor,
                )
            }
            Event::Alias { anchor_id: anchor, .. } => {
                let Some(target) = anchors.get(&anchor) else {
                    return Err(FileError::at(
                        line,
                        "the alias is inside its own anchor; write the value out",
                    ));
                };
                expansion += target.size;
                if expansion > MAX_EXPANSION {
                    let limit = MAX_EXPANSION >> 20;
                    return Err(FileError::at(
                        line,
                        format!("aliases expand to more than {limit} MiB; use fewer"),
                    ));
                }
                (target.clone(), 0)
            }
            _ => continue,
        };
        if anchor != 0 {
            anchors.insert(anchor, complete.clone());
        }
        match open.last_mut() {
            Some(parent) => parent.children.push(complete),
            // An empty document, as after a trailing `---`.
            None if matches!(*complete.node.value, Value::Null) => {}
            None => roots.push(complete.node),
        }
    }
    if roots.is_empty() {
        roots.push(Node { line: 1, value: Rc::new(Value::Map(BTreeMap::new())) });
    }
    Ok(roots)
}

/// Builds a mapping from alternating keys and values. Its own keys take precedence over those merged with `<<`.
fn mapping(nodes: &[Node], merges: bool) -> Result<Value, FileError> {
    let mut entries = BTreeMap::new();
    for [key, value] in nodes.as_chunks().0 {
        let Value::Text(name) = &*key.value else {
            return Err(FileError::at(key.line, "a key must be a string; quote it"));
        };
        if let Some(first) = entries.insert(name.clone(), Node { line: key.line, ..value.clone() }) {
            let message = format!("the key is already on line {}; remove one", first.line);
            return Err(FileError { line: key.line, key: name.clone(), message });
        }
    }
    if merges && let Some(merge) = entries.remove("<<") {
        let sources = match &*merge.value {
            Value::List(sources) => sources.as_slice(),
            _ => std::slice::from_ref(&merge),
        };
        for source in sources {
            let Value::Map(merged) = &*source.value else {
                return Err(FileError::at(merge.line, "<< merges only mappings; give it an alias of one"));
            };
            for (name, node) in merged {
                entries.entry(name.clone()).or_insert_with(|| node.clone());
            }
        }
    }
    Ok(Value::Map(entries))
}
