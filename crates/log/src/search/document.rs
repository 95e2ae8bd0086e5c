//! Follows the path of a comparison through JSON text, without converting its numbers or building the document.

use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

use super::comparison::{Comparison, Dialect, Incomparable};
use super::operand::{FieldValue, Symbol};

/// How many levels are followed. Each level reads its part of the text once more.
pub(super) const MAX_DEPTH: usize = 128;

type Outcome = Result<bool, Incomparable>;

/// Whether any value at the comparison's path meets it. An array, and an object that the path enters, are validated.
pub(super) fn meets(comparison: &Comparison, json: &str, dialect: Dialect) -> Outcome {
    Descent { comparison, dialect }.meets(json, &comparison.path, 0)
}

struct Descent<'a> {
    comparison: &'a Comparison,
    dialect: Dialect,
}

impl Descent<'_> {
    fn meets(&self, json: &str, path: &[String], depth: usize) -> Outcome {
        if depth > MAX_DEPTH {
            return Err(Incomparable::TooDeep);
        }
        let found = match (json.as_bytes().first(), path.split_first()) {
            (Some(b'['), first) => {
                return match first.and_then(|(name, rest)| Some((name.parse::<usize>().ok()?, rest))) {
                    Some((index, rest)) => self.any(json, Step::Element(index), rest, depth),
                    None => self.any(json, Step::AnyElement, path, depth),
                };
            }
            (Some(b'{'), Some((name, rest))) => {
                if self.dialect == Dialect::Protobuf
                    && json.starts_with(r#"{"@type":"#)
                    && !name.starts_with('@')
                {
                    require_decoded(json)?;
                }
                return self.any(json, Step::Member(name), rest, depth);
            }
            (_, Some(_)) => return Ok(false),
            (Some(b'{'), None) if self.dialect == Dialect::Json => FieldValue::Object,
            (Some(b'{'), None) => Symbol::parse(json).map_or(FieldValue::Object, FieldValue::Symbol),
            (Some(b'"'), None) => {
                FieldValue::String(serde_json::from_str(json).map_err(|_| Incomparable::Invalid)?)
            }
            (Some(b'n'), None) => FieldValue::Null,
            (Some(b't' | b'f'), None) => FieldValue::Boolean(json),
            (_, None) => FieldValue::Number(json),
        };
        let Some(operator) = self.comparison.operator else { return Ok(true) };
        self.comparison.operand.is_met(operator, &found, self.dialect).map_err(Incomparable::Mismatch)
    }

    /// One value that matches decides, even if another cannot be compared.
    fn any(&self, json: &str, step: Step<'_>, path: &[String], depth: usize) -> Outcome {
        let mut outcome = Ok(false);
        step.visit(json, &mut |value| {
            if outcome != Ok(true) {
                let found = self.meets(value, path, depth + 1);
                if found == Ok(true) || outcome.is_ok() {
                    outcome = found;
                }
            }
        })?;
        outcome
    }
}

/// Fails if a Protobuf `Any` has an error in place of its fields.
fn require_decoded(json: &str) -> Result<(), Incomparable> {
    let mut first = None;
    Step::Member("@error").visit(json, &mut |error| {
        first.get_or_insert_with(|| error.trim_matches('"').to_owned());
    })?;
    first.map_or(Ok(()), |error| Err(Incomparable::UndecodedAny(error)))
}

/// Selects values of an object or an array.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Step<'a> {
    Member(&'a str),
    Element(usize),
    AnyElement,
}

impl Step<'_> {
    /// Passes the text of each selected value to `visit`.
    fn visit(self, json: &str, visit: &mut dyn FnMut(&str)) -> Result<(), Incomparable> {
        let mut parser = serde_json::Deserializer::from_str(json);
        let visited = parser.deserialize_any(Selection { step: self, visit });
        visited.and_then(|()| parser.end()).map_err(|_| Incomparable::Invalid)
    }
}

struct Selection<'a> {
    step: Step<'a>,
    visit: &'a mut dyn FnMut(&str),
}

impl<'de> Visitor<'de> for Selection<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object or an array")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<(), A::Error> {
        let mut index = 0;
        while let Some(element) = elements.next_element::<&RawValue>()? {
            if self.step == Step::AnyElement || self.step == Step::Element(index) {
                (self.visit)(element.get());
            }
            index += 1;
        }
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<(), A::Error> {
        while let Some(is_selected) = members.next_key_seed(IsSelected(self.step))? {
            let value: &RawValue = members.next_value()?;
            if is_selected {
                (self.visit)(value.get());
            }
        }
        Ok(())
    }
}

/// Compares the name of an object's member without copying it.
struct IsSelected<'a>(Step<'a>);

impl<'de> DeserializeSeed<'de> for IsSelected<'_> {
    type Value = bool;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<bool, D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl Visitor<'_> for IsSelected<'_> {
    type Value = bool;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a name")
    }

    fn visit_str<E: Error>(self, name: &str) -> Result<bool, E> {
        Ok(self.0 == Step::Member(name))
    }
}
