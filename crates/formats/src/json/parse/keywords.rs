//! Reads the keywords of one subschema, and checks them as its draft's metaschema does.
//!
//! Repeated or missing entries of `required` and `enum` are accepted, because their meaning is clear.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anyhow::Result;
use serde_json::{Map, Value};

use super::{Draft, Parser, Place, step};
use crate::json::node::{Bound, Child, Keywords, Node, Range, Types, key};
use crate::json::number::Decimal;
use crate::json::pattern::Pattern;
use crate::json::text::excerpt;

const SCHEMA: &str = "must be a schema, which is an object or, since draft 6, a boolean";
const NAMES: &str = "must be an array of strings";

struct Reader<'p, 'a> {
    parser: &'p mut Parser<'a>,
    id: usize,
    draft: Draft,
    object: &'a Map<String, Value>,
    children: Vec<usize>,
    unknown: BTreeMap<String, String>,
}

/// Reads an object, and adds its subschemas to the parser. Keywords of other drafts are ignored.
pub fn read<'a>(parser: &mut Parser<'a>, id: usize, object: &'a Map<String, Value>) -> Result<Node> {
    let draft = parser.places[id].scope.draft;
    let mut reader = Reader { parser, id, draft, object, children: Vec::new(), unknown: BTreeMap::new() };
    reader.annotations()?;
    let mut keywords = Box::<Keywords>::default();
    reader.values(&mut keywords)?;
    reader.arrays(&mut keywords)?;
    reader.objects(&mut keywords)?;
    reader.combinations(&mut keywords)?;
    if draft <= Draft::Seven && object.get("$ref").is_some_and(Value::is_string) {
        // These drafts ignore the keywords next to a reference.
        *keywords = Keywords::default();
        reader.children.clear();
        reader.unknown.clear();
    }
    reader.references(&mut keywords)?;
    keywords.unknown = reader.unknown;
    let dependent = keywords.dependent_required.iter().flat_map(|(name, names)| names.iter().chain([name]));
    let names = keywords.properties.keys().chain(&keywords.required).chain(dependent);
    let names =
        names.chain(keywords.dependent_schemas.iter().map(|(name, _)| name)).chain(keywords.formats.values());
    let patterns = keywords.pattern_properties.iter().map(|(pattern, _)| pattern).chain(&keywords.pattern);
    let texts = names.chain(keywords.unknown.values()).chain(patterns.map(|pattern| &pattern.text));
    let weight = reader.children.len() + texts.map(|text| 1 + text.len() / 64).sum::<usize>();
    Ok(Node {
        keywords: *keywords,
        children: reader.children,
        has_default: object.contains_key("default"),
        weight,
    })
}

impl<'a> Reader<'_, 'a> {
    fn annotations(&mut self) -> Result<()> {
        type Check = fn(&Value) -> bool;
        let groups: [(&[&str], Draft, Check, &str); 5] = [
            (&["title", "description"], Draft::Four, Value::is_string, "must be a string"),
            (&["examples"], Draft::Six, Value::is_array, "must be an array"),
            (&["$comment"], Draft::Seven, Value::is_string, "must be a string"),
            (&["readOnly", "writeOnly"], Draft::Seven, Value::is_boolean, "must be a boolean"),
            (&["deprecated", "$recursiveAnchor"], Draft::Of2019, Value::is_boolean, "must be a boolean"),
        ];
        for (names, since, is_valid, problem) in groups {
            for name in names {
                if self.draft >= since && self.object.get(*name).is_some_and(|value| !is_valid(value)) {
                    self.parser.reject(self.id, name, problem)?;
                }
            }
        }
        // Definitions constrain nothing until a reference leads to them.
        self.map("definitions")?;
        self.map("$defs")?;
        self.children.clear();
        self.unknown.clear();
        Ok(())
    }

    fn values(&mut self, keywords: &mut Keywords) -> Result<()> {
        let problem = if self.object.get("type").is_some_and(|name| name == "record") {
            "is \"record\", which JSON Schema does not have; if the schema is Avro, name that format"
        } else {
            "must be object, array, string, number, integer, boolean or null, or an array of distinct ones"
        };
        keywords.types = self.get("type", problem, types)?.unwrap_or_default();
        let values = self.get("enum", "must be an array", Value::as_array)?;
        keywords.values =
            values.map(|values| values.iter().map(|value| (key(value), value.clone())).collect());
        if let Some(value) = self.object.get("const").filter(|_| self.draft >= Draft::Six) {
            let key = key(value);
            let is_listed = keywords.values.as_ref().is_none_or(|values| values.contains_key(&key));
            keywords.values = Some(is_listed.then(|| (key, value.clone())).into_iter().collect());
        }
        keywords.maximum = self.bound("maximum", "exclusiveMaximum", |value| value)?;
        keywords.minimum = self.bound("minimum", "exclusiveMinimum", Decimal::negated)?;
        let positive = |value| number(value).filter(|number| *number > Decimal::ZERO);
        keywords.multiple_of = self.get("multipleOf", "must be a number above 0", positive)?;
        keywords.length = self.range("minLength", "maxLength")?;
        if let Some(text) = self.get("pattern", "must be a string", Value::as_str)? {
            keywords.pattern = Some(self.pattern("pattern", text)?);
        }
        let formats = ["format", "contentEncoding", "contentMediaType"];
        for name in &formats[..if self.draft < Draft::Seven { 1 } else { 3 }] {
            if let Some(text) = self.get(name, "must be a string", Value::as_str)?
                && self.draft <= Draft::Seven
            {
                keywords.formats.insert((*name).to_owned(), text.to_owned());
            }
        }
        Ok(())
    }

    fn arrays(&mut self, keywords: &mut Keywords) -> Result<()> {
        if self.draft == Draft::Of2020 {
            keywords.prefix_items = self.list("prefixItems")?;
            keywords.items = self.schema("items")?;
        } else if self.object.get("items").is_some_and(Value::is_array) {
            keywords.prefix_items = self.list("items")?;
            keywords.items = self.schema("additionalItems")?;
        } else {
            keywords.items = self.schema("items")?;
            keywords.unused_items = self.schema("additionalItems")?.filter(|_| keywords.items.is_none());
        }
        keywords.item_count = self.range("minItems", "maxItems")?;
        keywords.unique_items = self.get("uniqueItems", "must be a boolean", Value::as_bool)? == Some(true);
        let mut matches = Range { min: 1, max: None };
        if self.draft >= Draft::Of2019 {
            keywords.unevaluated_items = self.schema("unevaluatedItems")?;
            matches = Range { min: self.count("minContains")?.unwrap_or(1), max: self.count("maxContains")? };
        }
        if self.draft >= Draft::Six {
            keywords.contains = self.schema("contains")?.map(|child| (child, matches));
            keywords.contains_evaluates = keywords.contains.is_some() && self.draft == Draft::Of2020;
        }
        Ok(())
    }

    fn objects(&mut self, keywords: &mut Keywords) -> Result<()> {
        let owned = |(name, child): (&str, Child)| (name.to_owned(), child);
        keywords.properties = self.map("properties")?.into_iter().map(owned).collect();
        for (text, child) in self.map("patternProperties")? {
            keywords.pattern_properties.push((self.pattern("patternProperties", text)?, child));
        }
        keywords.additional_properties = self.schema("additionalProperties")?;
        keywords.property_count = self.range("minProperties", "maxProperties")?;
        keywords.required = self.get("required", NAMES, names)?.unwrap_or_default();
        if self.draft >= Draft::Six {
            keywords.property_names = self.schema("propertyNames")?;
        }
        // The newer metaschemas still describe `dependencies`, and many validators enforce it.
        let dependencies = ["dependencies", "dependentRequired"];
        for keyword in &dependencies[..if self.draft < Draft::Of2019 { 1 } else { 2 }] {
            for (name, value) in
                self.get(keyword, "must be an object", Value::as_object)?.into_iter().flatten()
            {
                if let Some(names) = names(value) {
                    keywords.dependent_required.entry(name.clone()).or_default().extend(names);
                } else if value.is_array() || *keyword == "dependentRequired" {
                    self.invalid(keyword, &format!("has {:?}, which {NAMES}", excerpt(name)))?;
                } else {
                    keywords.dependent_schemas.push((name.clone(), self.child(keyword, name, value)?));
                }
            }
        }
        if self.draft >= Draft::Of2019 {
            keywords.dependent_schemas.extend(self.map("dependentSchemas")?.into_iter().map(owned));
            keywords.unevaluated_properties = self.schema("unevaluatedProperties")?;
        }
        Ok(())
    }

    fn combinations(&mut self, keywords: &mut Keywords) -> Result<()> {
        keywords.all_of = self.list("allOf")?;
        keywords.any_of = self.list("anyOf")?;
        keywords.one_of = self.list("oneOf")?;
        keywords.not = self.schema("not")?;
        if self.draft >= Draft::Seven {
            keywords.condition = self.schema("if")?;
            keywords.then = self.schema("then")?.filter(|_| keywords.condition.is_some());
            keywords.otherwise = self.schema("else")?.filter(|_| keywords.condition.is_some());
        }
        Ok(())
    }

    /// Each reference is a child that is `true` until it is linked.
    fn references(&mut self, keywords: &mut Keywords) -> Result<()> {
        let dynamic = match self.draft {
            Draft::Of2019 => Some("$recursiveRef"),
            Draft::Of2020 => Some("$dynamicRef"),
            _ => None,
        };
        for keyword in ["$ref"].into_iter().chain(dynamic) {
            if let Some(target) = self.get(keyword, "must be a string", Value::as_str)? {
                let child = Child(self.children.len());
                self.children.push(0);
                keywords.all_of.push(child);
                self.parser.references.push(super::Reference { node: self.id, child, keyword, target });
            }
        }
        Ok(())
    }

    /// Converts the value of a keyword, if it is present and well formed.
    fn get<T>(
        &mut self,
        keyword: &str,
        problem: &str,
        convert: impl FnOnce(&'a Value) -> Option<T>,
    ) -> Result<Option<T>> {
        let Some(value) = self.object.get(keyword) else { return Ok(None) };
        let converted = convert(value);
        if converted.is_none() {
            self.invalid(keyword, problem)?;
        }
        Ok(converted)
    }

    fn invalid(&mut self, keyword: &str, problem: &str) -> Result<()> {
        self.parser.reject(self.id, keyword, problem)?;
        self.unknown.entry(keyword.to_owned()).or_insert_with(|| key(&self.object[keyword]));
        Ok(())
    }

    fn bound(
        &mut self,
        plain: &str,
        exclusive: &str,
        orient: fn(Decimal) -> Decimal,
    ) -> Result<Option<Bound>> {
        let bound = |value, inclusive| Bound { value: orient(value), inclusive };
        let value = self.get(plain, "must be a number", number)?;
        if self.draft == Draft::Four {
            let problem = format!("must be a boolean next to {plain} in draft 4");
            let is_exclusive = self.get(exclusive, &problem, |flag| value.and(flag.as_bool()))?;
            return Ok(value.map(|value| bound(value, is_exclusive != Some(true))));
        }
        let strict = self.get(exclusive, "must be a number, unless $schema names draft 4", number)?;
        Ok(value
            .map(|value| bound(value, true))
            .into_iter()
            .chain(strict.map(|value| bound(value, false)))
            .min())
    }

    fn count(&mut self, keyword: &str) -> Result<Option<u64>> {
        self.get(keyword, "must be an integer of at least 0", |value| {
            let whole = value.as_f64().filter(|number| *number >= 0.0 && number.fract() == 0.0);
            value.as_u64().or(whole.map(|number| number as u64))
        })
    }

    fn range(&mut self, min: &str, max: &str) -> Result<Range> {
        Ok(Range { min: self.count(min)?.unwrap_or(0), max: self.count(max)? })
    }

    fn pattern(&mut self, keyword: &str, text: &'a str) -> Result<Arc<Pattern>> {
        if let Some(pattern) = self.parser.patterns.get(text) {
            return Ok(pattern.clone());
        }
        let pattern = Arc::new(Pattern::new(text, self.parser.pattern_memory.clone()));
        if let Err(error) = pattern.check() {
            let problem = format!("has the invalid regular expression {}: {error}", excerpt(text));
            self.parser.reject(self.id, keyword, &problem)?;
        }
        self.parser.patterns.insert(text, pattern.clone());
        Ok(pattern)
    }

    fn child(&mut self, keyword: &str, name: &str, value: &'a Value) -> Result<Child> {
        let allows_boolean = self.draft > Draft::Four || keyword.starts_with("additional");
        if value.is_object() || (value.is_boolean() && allows_boolean) {
            let scope = self.parser.places[self.id].scope;
            let place = Place { scope, parent: Some(self.id), step: step(keyword) + &step(name) };
            self.children.push(self.parser.subschema(value, place)?);
        } else {
            let member =
                if name.is_empty() { String::new() } else { format!("has {:?}, which ", excerpt(name)) };
            self.invalid(keyword, &format!("{member}{SCHEMA}"))?;
            // `true` takes its place, so that its siblings keep their meaning.
            self.children.push(0);
        }
        Ok(Child(self.children.len() - 1))
    }

    fn schema(&mut self, keyword: &str) -> Result<Option<Child>> {
        self.object.get(keyword).map(|value| self.child(keyword, "", value)).transpose()
    }

    fn list(&mut self, keyword: &str) -> Result<Vec<Child>> {
        let filled = |value: &'a Value| value.as_array().filter(|items| !items.is_empty());
        let items = self.get(keyword, "must be an array of at least one schema", filled)?;
        let items = items.into_iter().flatten().enumerate();
        items.map(|(index, item)| self.child(keyword, &index.to_string(), item)).collect()
    }

    fn map(&mut self, keyword: &str) -> Result<Vec<(&'a str, Child)>> {
        let members = self.get(keyword, "must be an object", Value::as_object)?.into_iter().flatten();
        members.map(|(name, value)| Ok((name.as_str(), self.child(keyword, name, value)?))).collect()
    }
}

fn number(value: &Value) -> Option<Decimal> {
    value.as_number().map(Decimal::of)
}

fn names(value: &Value) -> Option<BTreeSet<String>> {
    value.as_array()?.iter().map(|name| name.as_str().map(str::to_owned)).collect()
}

fn types(value: &Value) -> Option<Types> {
    let names = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    let listed = Types::NAMES.iter().filter(|(name, _)| names.iter().any(|value| value == name));
    let is_valid = !names.is_empty() && listed.clone().count() == names.len();
    is_valid.then(|| listed.fold(Types::NONE, |all, (_, types)| all.or(*types)))
}
