//! A registry whose topic is a list, and builders of requests.

use std::collections::HashMap;

use chronik_registry::http::{self, Route};
use chronik_registry::{Authorizer, Draft, History, Record, State};
use serde_json::{Value, json};

pub const EVERYTHING: Authorizer<'static> = &|_, _| true;

#[derive(Clone)]
pub struct Registry {
    pub state: State,
    pub log: Vec<(i64, Record)>,
    pub next_offset: i64,
    pub max_bytes: usize,
}

impl Registry {
    pub fn new() -> Self {
        Self { state: State::default(), log: Vec::new(), next_offset: 0, max_bytes: usize::MAX }
    }

    pub fn append(&mut self, records: Vec<Record>) {
        for record in records {
            self.state.apply(self.next_offset, Some(&record.key), record.value.as_deref());
            self.log.push((self.next_offset, record));
            self.next_offset += 1;
        }
    }

    /// Registers a schema in a process with this history, at this many seconds since 2026. Returns its id.
    pub fn register_in(&mut self, lineage: u64, is_first_change: bool, seconds: i64, name: &str) -> i64 {
        let history = History {
            lineage,
            was_recovered: lineage > 1,
            is_first_change,
            now_ms: (1_767_225_600 + seconds) * 1000,
        };
        let mut draft = Draft::new(&self.state, self.next_offset, &history, usize::MAX);
        let (path, body) = (format!("/subjects/{name}/versions"), record(name, &[]).to_string());
        let request = http::Request {
            method: "POST",
            path: &path,
            query: "",
            content_type: None,
            body: body.as_bytes(),
        };
        let Ok(Route::Change(change)) = http::route(&request, "") else { panic!() };
        let response = serde_json::to_value(draft.apply(&change, EVERYTHING).unwrap()).unwrap();
        self.append(draft.records().to_vec());
        assert!(draft.records().is_empty() || self.state == *draft.state());
        response["id"].as_i64().unwrap()
    }

    /// Appends a record as another registry would. `null` is a tombstone.
    pub fn foreign(&mut self, key: &str, value: Value) {
        let value = (!value.is_null()).then(|| value.to_string().into());
        self.append(vec![Record { key: key.to_owned().into(), value }]);
    }

    /// Compacts the first records, and checks that a replay gives the same state.
    pub fn compact_first(&mut self, count: usize, keep_tombstones: bool) {
        let rest = self.log.split_off(count);
        let last: HashMap<_, _> =
            self.log.iter().map(|(offset, record)| (record.key.clone(), *offset)).collect();
        self.log.retain(|(offset, record)| {
            last[&record.key] == *offset && (keep_tombstones || record.value.is_some())
        });
        self.log.extend(rest);
        let replayed = replay(&self.log);
        assert_eq!(replayed, self.state);
        self.state = replayed;
    }

    pub fn compact(&mut self) {
        self.compact_first(self.log.len(), false);
    }

    /// Sends a request such as `GET /subjects`. A body that is not JSON is returned as a string.
    pub fn send_as(&mut self, authorizer: Authorizer<'_>, line: &str, body: Value) -> (u16, Value) {
        let (method, target) = line.split_once(' ').unwrap();
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let body = body.to_string();
        let request = http::Request {
            method,
            path,
            query,
            content_type: Some(http::MEDIA_TYPE),
            body: body.as_bytes(),
        };
        let result = http::route(&request, "cluster-1").and_then(|route| match route {
            Route::Constant(response) => Ok(response),
            Route::Query(query) => self.state.query(&query, authorizer),
            Route::Change(change) => {
                let plan = self.state.plan(&change, authorizer, self.max_bytes)?;
                self.append(plan.records);
                Ok(plan.response)
            }
        });
        let (status, body) = http::render(&result);
        (status, serde_json::from_slice(&body).unwrap_or_else(|_| String::from_utf8(body).unwrap().into()))
    }

    pub fn send(&mut self, line: &str, body: Value) -> (u16, Value) {
        self.send_as(EVERYTHING, line, body)
    }

    #[track_caller]
    pub fn ok(&mut self, line: &str, body: Value) -> Value {
        let (status, body) = self.send(line, body);
        assert_eq!(status, 200, "{line}: {body}");
        body
    }

    #[track_caller]
    pub fn call(&mut self, line: &str) -> Value {
        self.ok(line, Value::Null)
    }

    /// Returns the message of the error.
    #[track_caller]
    pub fn fails(&mut self, line: &str, body: Value, code: u32) -> String {
        let (_, body) = self.send(line, body);
        assert_eq!(body["error_code"], code, "{line}: {body}");
        body["message"].as_str().unwrap().to_owned()
    }

    /// Returns the id.
    #[track_caller]
    pub fn register(&mut self, subject: &str, body: Value) -> i64 {
        self.ok(&format!("POST /subjects/{subject}/versions"), body)["id"].as_i64().unwrap()
    }

    #[track_caller]
    pub fn purge(&mut self, subject: &str) {
        self.call(&format!("DELETE /subjects/{subject}"));
        self.call(&format!("DELETE /subjects/{subject}?permanent=true"));
    }

    #[track_caller]
    pub fn set_mode(&mut self, mode: &str) {
        self.ok("PUT /mode?force=true", json!({ "mode": mode }));
    }

    #[track_caller]
    pub fn set_level(&mut self, level: &str) {
        self.ok("PUT /config", json!({ "compatibility": level }));
    }
}

pub fn replay(log: &[(i64, Record)]) -> State {
    let mut state = State::default();
    for (offset, record) in log {
        state.apply(*offset, Some(&record.key), record.value.as_deref());
    }
    state
}

/// The body that submits an Avro record, whose fields have these names and types.
pub fn record(name: &str, fields: &[(&str, &str)]) -> Value {
    let fields: Vec<_> =
        fields.iter().map(|(name, kind)| format!(r#"{{"name":"{name}","type":"{kind}"}}"#)).collect();
    json!({ "schema": format!(r#"{{"type":"record","name":"{name}","fields":[{}]}}"#, fields.join(",")) })
}

/// Like [`record`], with one field of a type from another subject.
pub fn referring(name: &str, kind: &str, subject: &str, version: i32) -> Value {
    let references = json!([{ "name": kind, "subject": subject, "version": version }]);
    with(record(name, &[("used", kind)]), json!({ "references": references }))
}

/// Adds fields to an object.
pub fn with(mut body: Value, fields: Value) -> Value {
    body.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    body
}
