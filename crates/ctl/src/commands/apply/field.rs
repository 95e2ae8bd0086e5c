//! Reads typed values from the tree of a document, and remembers where they are. Pure.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::rc::Rc;

use chronik_util::nearest;
use serde::Serialize;

use super::syntax::{FileError, Node, Value};
use crate::support::table::word;

/// Where a value is written, for the mistakes that only other files or the cluster reveal.
#[derive(Debug, Clone)]
pub(super) struct Place {
    pub file: Rc<str>,
    line: usize,
    key: String,
}

impl Place {
    pub fn new(file: &Rc<str>, field: &Field<'_>) -> Self {
        Self { file: file.clone(), line: field.node.line, key: field.key.clone() }
    }

    /// Renders `FILE:LINE: KEY: MESSAGE`.
    pub fn error(&self, message: impl Display) -> String {
        FileError { line: self.line, key: self.key.clone(), message: message.to_string() }.in_file(&self.file)
    }
}

/// Formats `FILE:LINE`.
impl Display for Place {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

/// The line on which each key was declared.
pub(super) struct Declarations<T>(BTreeMap<T, usize>);

impl<T> Default for Declarations<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<T: Ord> Declarations<T> {
    pub fn once(&mut self, object: T, field: &Field<'_>, what: impl Display) -> Result<(), FileError> {
        match self.0.insert(object, field.node.line) {
            Some(first) => Err(field.error(format!("{what} is also on line {first}; remove one"))),
            None => Ok(()),
        }
    }
}

/// A node with the path of its key.
#[derive(Clone)]
pub(super) struct Field<'n> {
    pub node: &'n Node,
    pub key: String,
}

pub(super) type Fields<'n> = BTreeMap<&'n str, Field<'n>>;

impl<'n> Field<'n> {
    pub fn error(&self, message: impl Display) -> FileError {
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

    pub fn unknown(&self, name: &str, known: &[&str]) -> FileError {
        self.error(match nearest(name, known) {
            Some(similar) => format!("unknown key; did you mean {similar}?"),
            None => format!("unknown key; use one of {}", known.join(", ")),
        })
    }

    pub fn text(&self) -> Result<&'n str, FileError> {
        match &*self.node.value {
            Value::Text(text) => Ok(text),
            _ => Err(self.expected("a string or a number")),
        }
    }

    pub fn count(&self, max: i32) -> Result<i32, FileError> {
        let text = self.text()?;
        let count = text.parse().ok().filter(|count| (1..=max).contains(count));
        count.ok_or_else(|| self.error(format!("\"{text}\" is invalid; use a whole number from 1 to {max}")))
    }

    /// Reads one of Kafka's names in any spelling, such as `describe_configs` or `DescribeConfigs`.
    pub fn one_of<T: Copy + Serialize + Display>(&self, values: &[T]) -> Result<T, FileError> {
        let letters = |text: &str| text.replace(['-', '_'], "").to_lowercase();
        let text = self.text()?;
        let wanted = letters(text);
        values.iter().copied().find(|value| letters(&value.to_string()) == wanted).ok_or_else(|| {
            let words: Vec<_> = values.iter().map(word).collect();
            self.error(format!("\"{text}\" is invalid; use one of {}", words.join(", ")))
        })
    }

    pub fn items(&self) -> Result<Vec<Self>, FileError> {
        let Value::List(items) = &*self.node.value else {
            return Err(self.expected("a list, or [] for none"));
        };
        Ok(items
            .iter()
            .enumerate()
            .map(|(index, node)| Self { node, key: format!("{}[{index}]", self.key) })
            .collect())
    }

    /// Returns the items of a list, or a single value as the only item.
    pub fn one_or_more(&self) -> Result<Vec<Self>, FileError> {
        if matches!(*self.node.value, Value::Text(_)) { Ok(vec![self.clone()]) } else { self.items() }
    }

    pub fn entries(&self) -> Result<Fields<'n>, FileError> {
        let Value::Map(entries) = &*self.node.value else {
            return Err(self.expected("a mapping of keys to values"));
        };
        let dot = if self.key.is_empty() { "" } else { "." };
        let field = |name, node| Self { node, key: format!("{}{dot}{name}", self.key) };
        Ok(entries.iter().map(|(name, node)| (name.as_str(), field(name, node))).collect())
    }

    /// Returns the entries of a mapping that may have only these keys.
    pub fn fields(&self, known: &[&str]) -> Result<Fields<'n>, FileError> {
        let fields = self.entries()?;
        match fields.iter().find(|(name, _)| !known.contains(name)) {
            Some((name, field)) => Err(field.unknown(name, known)),
            None => Ok(fields),
        }
    }

    pub fn required<'f>(&self, fields: &'f Fields<'n>, key: &str) -> Result<&'f Self, FileError> {
        fields.get(key).ok_or_else(|| self.error(format!("the key {key} is missing; add it")))
    }
}
