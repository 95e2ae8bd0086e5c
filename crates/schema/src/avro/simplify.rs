//! Reduces a schema to what reading needs, and limits its size.
//!
//! The library copies a type for each of its aliases and for each record around it. It also rejects defaults of the wrong
//! type, which older Java clients have registered.

use anyhow::{Result, bail};
use serde_json::Value;

use crate::schema::check_name;

/// The limit on the sum of the depths of all types, fields and symbols, which is how many copies the library makes.
const MAX_COPIES: usize = 400_000;
/// The estimated memory of a compiled type, field or symbol, in bytes.
const NODE_BYTES: usize = 512;

#[derive(Default)]
pub(super) struct Simplifier {
    nodes: usize,
    copies: usize,
}

impl Simplifier {
    /// Simplifies a type or a field that is inside `depth` records. `serde_json` has limited the recursion.
    pub fn simplify(&mut self, schema: &mut Value, depth: usize) -> Result<()> {
        self.nodes += 1;
        self.copies += depth;
        if self.copies > MAX_COPIES {
            bail!("it has too many types and fields");
        }
        match schema {
            Value::String(name) => check_name(name),
            Value::Array(items) => items.iter_mut().try_for_each(|item| self.simplify(item, depth)),
            Value::Object(object) => {
                // A UUID in a string is shown as it is, valid or not.
                let is_string = object.get("type").is_some_and(|name| name == "string");
                object.retain(|key, value| match key.as_str() {
                    "type" | "fields" | "symbols" | "items" | "values" => true,
                    "name" | "namespace" => value.is_string(),
                    "size" | "precision" | "scale" => value.is_number(),
                    "logicalType" => value.is_string() && !is_string,
                    _ => false,
                });
                // An error is a record, but the library does not know the type.
                if object.contains_key("fields") && object.get("type").is_some_and(|name| name == "error") {
                    object.insert("type".into(), "record".into());
                }
                let is_copied = object.contains_key("fields") || object.contains_key("logicalType");
                object
                    .iter_mut()
                    .try_for_each(|(_, value)| self.simplify(value, depth + usize::from(is_copied)))
            }
            _ => Ok(()),
        }
    }

    pub fn bytes(&self) -> usize {
        self.nodes * NODE_BYTES
    }
}
