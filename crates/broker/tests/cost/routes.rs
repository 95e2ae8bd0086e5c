//! Requests to the admin API in which arrays are repeated and strings are lengthened. They are made from the `OpenAPI`
//! document that the node serves, so a new route needs nothing here.

use serde_json::{Map, Value, json};

use crate::subject::{Subject, loopback_address, numbered};

/// The size to which a body is inflated; the API accepts 64 KiB.
const BODY_BYTES: usize = 60_000;
/// The size to which a parameter is inflated; the API accepts a head of 16 KiB.
const PARAMETER_BYTES: usize = 15_000;

/// Returns requests with their descriptions. Those that can be dry runs are.
pub fn inflations(document: &Value) -> Vec<(String, String)> {
    let mut all = Vec::new();
    for (template, methods) in document["paths"].as_object().unwrap() {
        for (method, route) in methods.as_object().unwrap() {
            if !route["responses"]["200"]["content"]["text/event-stream"].is_null() {
                continue;
            }
            let method = method.to_uppercase();
            let mut add = |what: String, target: &str, body: &Value| {
                let body = if body.is_null() { String::new() } else { body.to_string() };
                all.push((
                    format!("{method} {template}, {what}"),
                    Subject::http_request(&method, target, &body),
                ));
            };
            let content = &route["requestBody"]["content"]["application/json"];
            let reference = content["schema"]["$ref"].as_str().and_then(|path| document.pointer(&path[1..]));
            let example = example(&content["example"], reference.unwrap_or(&Value::Null));
            let parameters = route["parameters"].as_array().map_or_default(Vec::as_slice);
            for (what, target) in targets(template, parameters) {
                add(what, &target, &example);
            }
            for (what, body) in bodies(&example, "") {
                add(what, &path(template, ""), &body);
            }
        }
    }
    all
}

/// The example of a body, about the topic that exists, and with a value for each string, list and map that it lacks.
fn example(example: &Value, schema: &Value) -> Value {
    let mut example: Value =
        serde_json::from_str(&example.to_string().replace("\"orders\"", "\"topic\"")).unwrap();
    // The node connects to an invited node and to a link's source, so these get closed ports at this test's own address.
    for (port, name) in (1..).zip(["kafka_addr", "wal_addr", "raft_addr"]) {
        if let Some(address) = example.get_mut(name) {
            *address = json!(format!("{}:{port}", loopback_address()));
        }
    }
    if let Some(address) = example.pointer_mut("/connection/bootstrap/0") {
        *address = json!(format!("{}:1", loopback_address()));
    }
    for (name, property) in schema["properties"].as_object().into_iter().flatten() {
        let is = |kind: &str| property["type"] == kind || property["type"][0] == kind;
        let value = match () {
            () if name == "dry_run" => json!(true),
            () if !example[name].is_null() => continue,
            () if is("array") && property["items"]["type"] == "integer" => json!([0]),
            () if is("array") && property["items"]["type"] == "string" => json!(["topic"]),
            () if is("object") => json!({ "retention.ms": "1000" }),
            () if is("string") && name == "reason" => json!("because"),
            () => continue,
        };
        example[name] = value;
    }
    example
}

/// Fills in the parameters of a path with objects that exist, except for the one called `long`.
fn path(template: &str, long: &str) -> String {
    let segment = |segment: &str| match segment.strip_prefix('{').and_then(|name| name.strip_suffix('}')) {
        Some(name) if name == long => "x".repeat(PARAMETER_BYTES),
        Some("topic" | "object") => "topic".to_owned(),
        Some("group") => "group".to_owned(),
        Some("name") => "topic-0".to_owned(),
        Some(_) => "1".to_owned(),
        None => segment.to_owned(),
    };
    template.split('/').map(segment).collect::<Vec<_>>().join("/")
}

fn targets(template: &str, parameters: &[Value]) -> Vec<(String, String)> {
    let usual = path(template, "");
    let mut all = vec![("as it is".to_owned(), usual.clone())];
    for parameter in parameters {
        let name = parameter["name"].as_str().unwrap();
        if parameter["in"] == "path" {
            all.push((format!("{name} long"), path(template, name)));
        } else if parameter["in"] == "query" {
            let list = vec!["leaderless"; PARAMETER_BYTES / 11].join(",");
            all.push((format!("{name} long"), format!("{usual}?{name}={}", "x".repeat(PARAMETER_BYTES))));
            all.push((format!("{name} repeated"), format!("{usual}?{name}={list}")));
        }
    }
    all
}

/// Returns copies of `value`, in each of which one string, list or map is inflated.
fn bodies(value: &Value, at: &str) -> Vec<(String, Value)> {
    let count = |element: &Value| BODY_BYTES / (number(element, 9_999).to_string().len() + 1);
    let mut all = Vec::new();
    match value {
        Value::String(text) => {
            all.push((format!("{at} long"), json!(text.clone() + &"x".repeat(BODY_BYTES))));
        }
        Value::Array(elements) if !elements.is_empty() => {
            let first = &elements[0];
            all.push((format!("{at} identical"), json!(vec![first; count(first)])));
            all.push((format!("{at} numbered"), (0..count(first)).map(|n| number(first, n)).collect()));
            all.extend(bodies(first, at).into_iter().map(|(what, element)| (what, json!([element]))));
        }
        Value::Object(fields) => {
            for (name, field) in fields {
                for (what, inflated) in bodies(field, &format!("{at}.{name}")) {
                    let mut fields = fields.clone();
                    fields.insert(name.clone(), inflated);
                    all.push((what, fields.into()));
                }
            }
            if let Some((name, field)) = fields.iter().next().filter(|_| !at.is_empty()) {
                let entries = (0..count(&json!([name, field]))).map(|n| (numbered(name, n), field.clone()));
                all.push((format!("{at} with many keys"), entries.collect::<Map<_, _>>().into()));
            }
        }
        _ => {}
    }
    all
}

/// The `n`th copy of an element.
fn number(element: &Value, n: usize) -> Value {
    match element {
        Value::String(text) => json!(numbered(text, n)),
        Value::Number(_) => json!(n),
        Value::Object(fields) if fields.contains_key("principal") => {
            let mut element = element.clone();
            element["principal"] = number(&element["principal"], n);
            element
        }
        other => other.clone(),
    }
}
