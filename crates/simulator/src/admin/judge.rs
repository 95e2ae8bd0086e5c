//! Compares a response with the reference, which a healthy cluster gave. `operations.txt` describes the
//! options.
//!
//! Must never: accept a smaller number or a shorter list unless the response names the part that is missing.

use std::collections::BTreeMap;

use serde_json::Value;

use super::table::Entry;
use crate::clients::admin::Response;

/// The fields that identify an element of a list, so that the order does not matter.
const IDENTITIES: [&str; 12] = [
    "topic",
    "partition",
    "group",
    "name",
    "node_id",
    "transactional_id",
    "principal",
    "entity",
    "first_offset",
    "offset",
    "code",
    "id",
];

/// How an acceptable response relates to the reference.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// It has all values, and names nothing as missing.
    Complete,
    /// It has all values, but names something as missing.
    Cautious,
    /// It lacks values, and says so.
    Partial,
    Error,
}

/// An unacceptable response.
#[derive(Debug)]
pub struct Mismatch {
    /// The first field that is wrong, or the error code.
    pub field: String,
    pub detail: String,
}

/// The topic and the partition that a value belongs to, as far as they are known.
#[derive(Clone, Default)]
struct Scope {
    topic: Option<String>,
    partition: Option<i64>,
}

impl Scope {
    fn overlaps(&self, other: &Self) -> bool {
        self.topic.as_ref().zip(other.topic.as_ref()).is_none_or(|(one, other)| one == other)
            && self.partition.zip(other.partition).is_none_or(|(one, other)| one == other)
    }

    /// The scope of an object, or of a partition that a marker names.
    fn narrowed(&self, value: &Value) -> Self {
        let named = value.as_str().and_then(|name| name.rsplit_once('-'));
        let named = named.and_then(|(topic, index)| Some((topic, index.parse().ok()?)));
        let named = named.filter(|(topic, _)| !topic.contains(' '));
        let topic = value["topic"].as_str().or(named.map(|(topic, _)| topic));
        let partition = value["partition"].as_i64().or(named.map(|(_, index)| index));
        // An internal partition holds the state of groups or transactions, which can concern any partition.
        if named.is_some_and(|(topic, _)| topic.starts_with("__")) {
            return Self::default();
        }
        Self {
            topic: topic.map(str::to_owned).or(self.topic.clone()),
            partition: partition.or(self.partition),
        }
    }
}

/// A number, a text or a flag in a response.
struct Leaf<'a> {
    field: &'a str,
    value: &'a Value,
    scope: Scope,
}

/// A statement that something is missing.
#[derive(Default)]
struct Marker {
    names_nodes: bool,
    /// Whether it only states that counts may be too high.
    is_upper_bound: bool,
    scope: Scope,
}

/// The values and markers of a response, by their paths.
#[derive(Default)]
struct Content<'a> {
    leaves: BTreeMap<String, Leaf<'a>>,
    markers: BTreeMap<String, Marker>,
}

/// The options of an operation.
struct Rules {
    ignore: Vec<&'static str>,
    only: Vec<&'static str>,
    markers: Vec<&'static str>,
}

impl Rules {
    fn content<'a>(&self, body: &'a Value) -> Content<'a> {
        let mut content = Content::default();
        self.collect(&mut content, "", "", body, &Scope::default(), self.only.is_empty());
        content
    }

    fn is_marker(&self, field: &str, value: &Value) -> bool {
        self.markers.iter().any(|marker| match (marker.strip_suffix('*'), marker.split_once('=')) {
            (_, Some((name, wanted))) => {
                name == field && value.as_str().is_some_and(|it| it.contains(wanted))
            }
            _ if value.is_number() => marker.strip_suffix(">0") == Some(field) && *value != 0,
            (Some(prefix), _) => field.starts_with(prefix),
            _ => *marker == field,
        })
    }

    fn collect<'a>(
        &self,
        content: &mut Content<'a>,
        path: &str,
        field: &'a str,
        value: &'a Value,
        scope: &Scope,
        is_compared: bool,
    ) {
        if self.is_marker(field, value) {
            let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
            for item in items.iter().filter(|item| !item.is_null()) {
                let names_nodes = field.ends_with("nodes");
                let scope = if names_nodes { scope.clone() } else { scope.narrowed(item) };
                content.markers.insert(
                    format!("{path} {item}"),
                    Marker { names_nodes, is_upper_bound: field == "is_upper_bound", scope },
                );
            }
            return;
        }
        let is_compared = is_compared || self.only.contains(&field);
        match value {
            _ if self.ignore.contains(&field) && !self.only.contains(&field) => {}
            Value::Object(_) if value["topic"].as_str().is_some_and(|topic| self.ignore.contains(&topic)) => {
            }
            Value::Object(fields) => {
                let scope = scope.narrowed(value);
                for (field, value) in fields {
                    self.collect(content, &format!("{path}.{field}"), field, value, &scope, is_compared);
                }
            }
            Value::Array(items) => {
                let mut counts = BTreeMap::new();
                for item in items {
                    let key = self.identity(item);
                    let repetition =
                        "'".repeat(*counts.entry(key.clone()).and_modify(|it| *it += 1).or_default());
                    self.collect(
                        content,
                        &format!("{path}[{key}{repetition}]"),
                        field,
                        item,
                        scope,
                        is_compared,
                    );
                }
            }
            Value::Null => {}
            _ if is_compared => {
                content.leaves.insert(path.to_owned(), Leaf { field, value, scope: scope.clone() });
            }
            _ => {}
        }
    }

    fn identity(&self, item: &Value) -> String {
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        if !item.is_object() {
            return text(item);
        }
        let fields = IDENTITIES.iter().filter(|field| !self.ignore.contains(field));
        fields.filter_map(|field| item.get(field)).map(text).collect::<Vec<_>>().join(" ")
    }
}

/// Judges a response. With `has_leaders`, every partition has a leader, so a missing node explains no missing
/// value.
pub fn judge(
    operation: &Entry,
    reference: &Response,
    response: &Response,
    has_leaders: bool,
) -> Result<Verdict, Mismatch> {
    if !reference.is_success() && response.body["code"] == reference.body["code"] {
        return Ok(Verdict::Complete);
    }
    if !response.is_success() {
        let code = response.body["code"].as_str().unwrap_or("no response");
        if response.status > 500 || operation.words("refusals").contains(&code) {
            return Ok(Verdict::Error);
        }
        let detail = format!("the error {} does not name the fault: {}", response.status, response.body);
        return Err(Mismatch { field: code.to_owned(), detail });
    }
    let [ignore, only, markers, optional, by_partition, completeness, bounded] =
        ["ignore", "only", "markers", "optional", "by-partition", "complete-with", "bounded"]
            .map(|it| operation.words(it));
    let rules = Rules { ignore, only, markers };
    let (expected, mut actual) = (rules.content(&reference.body), rules.content(&response.body));
    actual.markers.retain(|path, _| !expected.markers.contains_key(path));
    for field in completeness.into_iter().filter(|field| response.body[field].is_null()) {
        actual.markers.insert(format!("no {field}"), Marker::default());
    }
    let may_grow = operation.has("grows");
    let has_leaders = has_leaders && !operation.has("by-node");
    let added = actual.leaves.iter().filter(|(path, _)| !may_grow && !expected.leaves.contains_key(*path));
    let (mut is_partial, mut wrong) = (false, Vec::new());
    for (path, leaf) in expected.leaves.iter().chain(added) {
        let [before, now] = [&expected, &actual].map(|it| it.leaves.get(path).map(|leaf| leaf.value));
        if before == now {
            continue;
        }
        is_partial = true;
        let is_optional = optional.contains(&leaf.field) || optional.contains(&"*");
        let nodes_explain = !has_leaders && !by_partition.contains(&leaf.field);
        let is_too_low = before
            .and_then(Value::as_i64)
            .zip(now.and_then(Value::as_i64))
            .is_some_and(|(before, now)| now < before);
        let bounds_explain = bounded.contains(&leaf.field) && !is_too_low;
        let explains = |marker: &Marker| {
            (nodes_explain || !marker.names_nodes)
                && (bounds_explain || !marker.is_upper_bound)
                && marker.scope.overlaps(&leaf.scope)
        };
        let is_explained = (now.is_none() && is_optional) || actual.markers.values().any(explains);
        if !is_explained {
            let [before, now] = [before, now].map(|it| it.map_or_else(|| "absent".into(), Value::to_string));
            wrong.push((leaf.field, format!("{} is {now}, not {before}", path.trim_start_matches('.'))));
        }
    }
    let Some((field, _)) = wrong.first() else {
        let whole = if actual.markers.is_empty() { Verdict::Complete } else { Verdict::Cautious };
        return Ok(if is_partial { Verdict::Partial } else { whole });
    };
    let examples: Vec<&str> = wrong.iter().take(4).map(|(_, text)| text.as_str()).collect();
    let markers: Vec<&String> = actual.markers.keys().take(4).collect();
    let detail =
        format!("{} ({} values differ); named as missing: {markers:?}", examples.join("; "), wrong.len());
    Err(Mismatch { field: (*field).to_owned(), detail })
}

/// Judges a response of a healthy cluster, which must be complete.
pub fn judge_exactly(
    operation: &Entry,
    reference: &Response,
    response: &Response,
) -> Result<Verdict, Mismatch> {
    match judge(operation, reference, response, true)? {
        Verdict::Complete => Ok(Verdict::Complete),
        verdict => {
            let detail = format!("{verdict:?} without a fault: {:.400}", response.body.to_string());
            Err(Mismatch { field: String::new(), detail })
        }
    }
}

/// Judges a reference, which must have the expected text, or else be a success.
pub fn judge_reference(operation: &Entry, reference: &Response) -> Result<Verdict, Mismatch> {
    let has_failed = !reference.is_success() && !operation.has("expect");
    let lack = if has_failed { Some("success") } else { operation.unmet_expectation(&reference.body) };
    lack.map_or(Ok(Verdict::Complete), |lack| {
        let detail = format!("the reference lacks {lack}: {:.400}", reference.body.to_string());
        Err(Mismatch { field: lack.into(), detail })
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::table::section;
    use super::*;

    fn verdict(status: u64, body: Value, has_leaders: bool) -> Option<Verdict> {
        let text = "[reads]\n  markers missing_* unavailable is_upper_bound\n  bounded lag\n  ignore leader\n  optional lag\nGET groups/billing";
        let partitions =
            json!([{"topic": "a", "partition": 0, "lag": 1}, {"topic": "a", "partition": 1, "lag": 2}]);
        let reference = json!({"lag": 3, "leader": 1, "partitions": partitions});
        let [reference, response] =
            [(200, reference), (status, body)].map(|(status, body)| Response { status, body, undo: None });
        judge(&section(text, "reads")[0], &reference, &response, has_leaders).ok()
    }

    #[test]
    fn a_shorter_list_needs_a_marker_for_the_missing_part() {
        let short = |field: &str, marker: Value, has_leaders| {
            let body =
                json!({"lag": 1, "partitions": [{"topic": "a", "partition": 0, "lag": 1}], field: marker});
            verdict(200, body, has_leaders)
        };
        assert_eq!(short("unavailable", json!(["a-1"]), false), Some(Verdict::Partial));
        assert_eq!(short("unavailable", json!(["a-0"]), false), None);
        assert_eq!(short("unavailable", json!([]), false), None);
        assert_eq!(short("missing_nodes", json!([2]), false), Some(Verdict::Partial));
        assert_eq!(short("missing_nodes", json!([2]), true), None);
    }

    #[test]
    fn an_upper_bound_explains_only_a_higher_count() {
        let with = |lag: i64, extra: Value| {
            let bounded =
                json!({"topic": "a", "partition": 1, "lag": lag, "is_upper_bound": true, "committed": extra});
            let partitions = json!([{"topic": "a", "partition": 0, "lag": 1}, bounded]);
            verdict(200, json!({"lag": 1 + lag, "partitions": partitions}), true)
        };
        assert_eq!(with(5, Value::Null), Some(Verdict::Partial));
        assert_eq!((with(1, Value::Null), with(5, 7.into())), (None, None));
    }

    #[test]
    fn a_count_is_a_marker_only_if_it_is_declared_and_positive() {
        let is_marker = |marker, count: u8| {
            Rules { ignore: vec![], only: vec![], markers: vec![marker] }.is_marker("unknown", &count.into())
        };
        assert!(is_marker("unknown>0", 1) && !is_marker("unknown>0", 0) && !is_marker("unknown", 1));
    }

    #[test]
    fn a_total_may_be_absent_but_not_partial() {
        let partitions = json!([{"topic": "a", "partition": 1}, {"topic": "a", "partition": 0, "lag": 1}]);
        assert_eq!(verdict(200, json!({"partitions": partitions}), false), Some(Verdict::Partial));
        assert_eq!(verdict(200, json!({"lag": 1, "partitions": partitions}), false), None);
    }

    #[test]
    fn an_error_may_not_deny_an_object() {
        assert_eq!(verdict(503, json!({"code": "leaderless"}), false), Some(Verdict::Error));
        assert_eq!(verdict(404, json!({"code": "unknown_group"}), false), None);
    }
}
