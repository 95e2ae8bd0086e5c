//! The records of the topic: those that we write, and those of other registries.

use std::hint::black_box;
use std::time::Instant;

use chronik_registry::http::{self, Route};
use chronik_registry::{Feature, Record, SchemaId, Skipped};
use serde_json::{Value, json};

use crate::harness::{EVERYTHING, Registry, record, referring, replay, with};

pub fn schema_key(subject: &str, version: usize) -> String {
    format!(r#"{{"keytype":"SCHEMA","subject":"{subject}","version":{version},"magic":1}}"#)
}

fn stored(id: i32, text: &str) -> Value {
    json!({ "id": id, "schema": text, "deleted": false })
}

#[test]
fn records_have_the_format_of_confluent() {
    let mut registry = Registry::new();
    registry.register("s", json!({ "schemaType": "JSON", "schema": "{}" }));
    registry.set_level("FULL");
    registry.ok("PUT /mode/t", json!({ "mode": "READONLY" }));
    registry.call("DELETE /subjects/s");
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
    let lines: Vec<_> = registry
        .log
        .iter()
        .map(|(_, record)| text(&record.key) + " " + &text(record.value.as_ref().unwrap()))
        .collect();
    let expected = [
        r#"{"keytype":"CHRONIK_COUNTER","subject":null,"magic":0} {"last":1,"floor":0,"lineage":null,"lead":0}"#,
        r#"{"keytype":"SCHEMA","subject":"s","version":1,"magic":1} {"subject":"s","version":1,"id":1,"schemaType":"JSON","schema":"{}","deleted":false}"#,
        r#"{"keytype":"CONFIG","subject":null,"magic":0} {"compatibilityLevel":"FULL"}"#,
        r#"{"keytype":"MODE","subject":"t","magic":0} {"mode":"READONLY"}"#,
        r#"{"keytype":"DELETE_SUBJECT","subject":"s","magic":0} {"subject":"s","version":1}"#,
    ];
    assert_eq!(lines, expected);
}

#[test]
fn a_stored_fingerprint_keeps_its_meaning() {
    let mut registry = Registry::new();
    // `printf '["JSON","{}",[],null,null]' | sha256sum`
    let fingerprint = "b72c02633308325f65dd9238966cd659a1e0edac1d1e577138293776b1c8381e";
    registry.foreign(r#"{"keytype":"CHRONIK_RETIRED_ID","id":7}"#, json!({ "fingerprint": fingerprint }));
    assert_eq!(registry.register("s", json!({ "schemaType": "JSON", "schema": "{}" })), 7);
}

#[test]
fn records_that_are_not_understood_are_counted() {
    let mut registry = Registry::new();
    registry.foreign(r#"{"keytype":"NOOP","magic":0}"#, Value::Null);
    registry.foreign(r#"{"keytype":"CONTEXT","tenant":"default"}"#, json!({}));
    registry.foreign(&schema_key(":.staging:s", 1), stored(1, "\"int\""));
    registry.foreign("not JSON", json!({}));
    registry.foreign(&schema_key("s", 1), json!({ "id": "one" }));
    registry.foreign(&schema_key("s", 2), json!({ "id": 2, "schema": "<a/>", "schemaType": "XSD" }));
    registry.state.apply(6, None, None);
    assert_eq!(
        registry.state.skipped(),
        Skipped { unknown_type: 1, malformed: 4, in_context: 1, out_of_sequence: 0 }
    );
    assert_eq!(registry.state, Registry::new().state);
}

#[test]
fn redpandas_records_count_only_at_their_offset_and_are_deleted_by_their_own_keys() {
    let mut registry = Registry::new();
    let key =
        |seq| format!(r#"{{"keytype":"SCHEMA","seq":{seq},"node":0,"subject":"s","version":1,"magic":1}}"#);
    registry.foreign(&key(0), stored(1, "\"int\""));
    registry.foreign(&key(0).replace("\"node\":0", "\"node\":1"), stored(1, "\"long\""));
    registry.foreign(&key(2), with(stored(1, "\"int\""), json!({ "deleted": true })));
    assert_eq!(registry.state.skipped().out_of_sequence, 1);
    assert_eq!(registry.call("GET /schemas/ids/1/schema"), "int");

    registry.call("DELETE /subjects/s/versions/1?permanent=true");
    let tombstones = registry.log.iter().filter(|(_, record)| record.value.is_none());
    assert_eq!(tombstones.map(|(_, record)| record.key.clone()).collect::<Vec<_>>(), [key(0), key(2)]);
    registry.compact();
    registry.fails("GET /schemas/ids/1", Value::Null, 40403);
    assert_eq!(registry.register("s", record("R", &[])), 2);
}

#[test]
fn a_text_in_another_canonical_form_is_kept_and_found() {
    let mut registry = Registry::new();
    let text = "{\"fields\": [], \"name\": \"R\", \"type\": \"record\"}\n";
    registry.foreign(r#"{"subject":"s","version":1,"magic":0,"keytype":"SCHEMA"}"#, stored(21, text));
    assert_eq!(registry.register("s", record("R", &[])), 21);
    assert_eq!(registry.register("t", json!({ "schema": text })), 21);
    let before = registry.call("GET /subjects/s/versions/1");
    registry.call("DELETE /subjects/s/versions/1");
    registry.compact();
    assert_eq!(before["schema"], text);
    assert_eq!(
        registry.call("GET /subjects/s/versions/1?deleted=true"),
        with(before, json!({ "deleted": true }))
    );
}

#[test]
fn markers_apply_only_to_earlier_records() {
    let mut registry = Registry::new();
    for version in 1..=3 {
        registry.foreign(&schema_key("s", version), stored(version as i32, "\"int\""));
    }
    registry.foreign(r#"{"keytype":"DELETE_SUBJECT","subject":"s","magic":0}"#, json!({ "version": 2 }));
    registry.foreign(&schema_key("s", 1), stored(1, "\"int\""));
    assert_eq!(registry.call("GET /subjects/s/versions?deletedOnly=true"), json!([2]));
    registry.foreign(r#"{"keytype":"CLEAR_SUBJECT","subject":null,"magic":0}"#, json!({}));
    registry.call("DELETE /subjects/s");
    registry.compact();
    assert_eq!(registry.call("GET /subjects/s/versions?deleted=true"), json!([1, 3]));
}

#[test]
fn the_defects_of_another_registry_are_reported_and_contained() {
    let mut registry = Registry::new();
    let rules = json!({ "domainRules": [{ "name": "encrypt" }] });
    let guid = "00000000-0000-0000-0000-000000000001";
    registry.foreign(&schema_key("a", 1), stored(1, "\"int\""));
    registry.foreign(&schema_key("b", 1), stored(1, "\"long\""));
    registry
        .foreign(&schema_key("c", 1), with(stored(2, "\"int\""), json!({ "ruleSet": rules, "guid": guid })));
    registry.foreign(&schema_key("d", 1), with(referring("R", "T", "absent", 1), json!({ "id": 3 })));
    registry.foreign(r#"{"keytype":"CONFIG","subject":"e","magic":0}"#, json!({ "alias": "a" }));
    let survey = registry.state.survey(EVERYTHING);
    assert_eq!(survey.ambiguous_ids, [SchemaId(1)].into());
    assert_eq!(
        survey.omitted,
        [(Feature::RuleSets, Some("c".into())), (Feature::Aliases, Some("e".into()))].into()
    );
    assert_eq!(json!(survey.dangling), json!([{ "subject": "d", "version": 1 }]));

    assert_eq!(registry.call("GET /schemas/ids/1/schema?subject=b"), "long");
    assert_eq!(registry.register("new", json!({ "schema": "\"long\"" })), 4);
    assert!(
        registry
            .fails("POST /subjects/c/versions", json!({ "schema": "\"long\"" }), 42205)
            .contains("rule sets")
    );
    registry.call("DELETE /subjects/c/versions/1");
    assert_eq!(registry.call(&format!("GET /schemas/guids/{guid}"))["ruleSet"], rules);
}

#[test]
#[ignore = "a measurement, for an optimised build"]
fn speed_of_replay_and_lookup() {
    const COUNT: usize = 50_000;
    let names: Vec<_> = (0..30).map(|n| format!("field_{n}")).collect();
    let fields: Vec<_> = names.iter().map(|name| (name.as_str(), "string")).collect();
    let log: Vec<_> = (0..COUNT)
        .map(|n| {
            let key = schema_key(&format!("topic-{}-value", n % 10_000), n / 10_000 + 1).into();
            let value = with(record(&format!("R{n}"), &fields), json!({ "id": n + 1 })).to_string().into();
            (n as i64, Record { key, value: Some(value) })
        })
        .collect();
    let start = Instant::now();
    let state = replay(&log);
    println!("replay: {:?} for {} bytes", start.elapsed(), state.bytes());

    let paths: Vec<_> = (0..COUNT).map(|n| format!("/schemas/ids/{}", n * 7919 % COUNT + 1)).collect();
    let start = Instant::now();
    for path in &paths {
        let request =
            http::Request { method: "GET", path, query: "subject=other", content_type: None, body: &[] };
        let Ok(Route::Query(query)) = http::route(&request, "") else { panic!() };
        assert_eq!(black_box(http::render(&state.query(&query, EVERYTHING))).0, 200);
    }
    println!("lookup: {:?}", start.elapsed() / COUNT as u32);
}
