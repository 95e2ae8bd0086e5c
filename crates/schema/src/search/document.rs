//! Follows the path of a condition through JSON text, without converting its numbers.

use std::fmt;

use anyhow::{Result, anyhow, bail};
use serde::Deserializer;
use serde::de::{MapAccess, Visitor};
use serde_json::value::RawValue;

use super::Condition;
use super::operand::FieldValue;
use crate::Format;
use crate::json::Symbol;

/// How many levels are followed, as on the nodes. Each level reads its part of the text once more.
const MAX_DEPTH: usize = 128;

/// Whether any value at the condition's path meets it.
pub(super) fn meets(condition: &Condition, json: &RawValue, format: Format) -> Result<bool> {
    Descent { condition, format }.meets(json.get(), &condition.path, 0)
}

struct Descent<'a> {
    condition: &'a Condition,
    format: Format,
}

impl Descent<'_> {
    fn meets(&self, json: &str, path: &[String], depth: usize) -> Result<bool> {
        if depth > MAX_DEPTH {
            bail!("the value is nested more than {MAX_DEPTH} levels deep");
        }
        let invalid = |_| anyhow!("the value has an invalid escape sequence");
        let found = match (json.as_bytes().first(), path.split_first()) {
            (Some(b'['), first) => {
                let elements: Vec<&RawValue> = serde_json::from_str(json).map_err(invalid)?;
                return match first.and_then(|(name, rest)| Some((name.parse::<usize>().ok()?, rest))) {
                    Some((index, rest)) => self.any(elements.get(index).copied(), rest, depth),
                    None => self.any(elements, path, depth),
                };
            }
            (Some(b'{'), Some((name, rest))) => {
                let members = |name| serde_json::Deserializer::from_str(json).deserialize_map(Members(name));
                let enters_any = self.format == Format::Protobuf
                    && json.starts_with(r#"{"@type":"#)
                    && !name.starts_with('@');
                if enters_any && let Some(error) = members("@error").map_err(invalid)?.first() {
                    bail!("the field is in an Any that is not decoded: {}", error.get().trim_matches('"'));
                }
                return self.any(members(name.as_str()).map_err(invalid)?, rest, depth);
            }
            (_, Some(_)) => return Ok(false),
            (Some(b'{'), None) => Symbol::parse(json)
                .filter(|_| self.format != Format::Json)
                .map_or(FieldValue::Object, FieldValue::Symbol),
            (Some(b'"'), None) => FieldValue::String(serde_json::from_str(json).map_err(invalid)?),
            (Some(b'n'), None) => FieldValue::Null,
            (Some(b't' | b'f'), None) => FieldValue::Boolean(json),
            (_, None) => FieldValue::Number(json),
        };
        self.condition.operand.is_met(self.condition.operator, &found, self.format)
    }

    /// One value that matches decides, even if another cannot be compared.
    fn any<'j>(
        &self,
        values: impl IntoIterator<Item = &'j RawValue>,
        path: &[String],
        depth: usize,
    ) -> Result<bool> {
        let mut outcome = Ok(false);
        for value in values {
            match self.meets(value.get(), path, depth + 1) {
                Ok(true) => return Ok(true),
                other => outcome = outcome.and(other),
            }
        }
        outcome
    }
}

/// Collects the members of an object that have this name.
struct Members<'a>(&'a str);

impl<'de> Visitor<'de> for Members<'_> {
    type Value = Vec<&'de RawValue>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Self::Value, A::Error> {
        let mut found = Vec::new();
        while let Some((name, value)) = members.next_entry::<String, &RawValue>()? {
            found.extend((name == self.0).then_some(value));
        }
        Ok(found)
    }
}
