//! The API as clients use it.

use chronik_registry::http::{self, Route};
use chronik_registry::{Baseline, Error, Query, Response, Version};
use serde_json::{Value, json};

use crate::harness::{EVERYTHING, Registry, record, referring, with};

fn request<'a>(method: &'a str, path: &'a str, body: &'a str) -> http::Request<'a> {
    http::Request { method, path, query: "", content_type: None, body: body.as_bytes() }
}

#[test]
fn a_schema_is_found_by_id_guid_version_and_text() {
    let mut registry = Registry::new();
    let spaced = json!({ "schema": r#"{ "type": "string" }"#, "id": -1, "references": null, "future": 1 });
    let registered = registry.ok("POST /subjects/a%2Fb+c/versions?normalize=False", spaced.clone());
    // `printf '"string"' | md5sum`
    let guid = "095d71cf-1255-6b9d-5e33-0ad575b3df5d";
    let expected = json!({ "subject": "a/b+c", "version": 1, "id": 1, "guid": guid, "schemaType": "AVRO", "schema": "\"string\"" });
    assert_eq!(registered, expected);
    for path in [
        "/schemas/ids/1?subject=other",
        &format!("/schemas/guids/{guid}"),
        "/subjects/:.:a%2Fb+c/versions/-1",
    ] {
        assert_eq!(registry.call(&format!("GET {path}")), expected);
    }
    assert_eq!(registry.ok("POST /subjects/a%2Fb+c", spaced.clone()), expected);
    assert_eq!(registry.call("GET /schemas/ids/1/schema"), "string");

    let written = registry.log.len();
    assert_eq!(registry.register("a%2Fb+c", spaced.clone()), 1);
    assert_eq!(registry.log.len(), written);
    assert_eq!(registry.register("other", spaced), 1);
    assert_eq!(registry.call("GET /schemas/ids/1/subjects?offset=1&limit=-1"), json!(["other"]));
    assert_eq!(registry.call("GET /subjects?subjectPrefix=:*:a"), json!(["a/b+c"]));
}

#[test]
fn levels_choose_the_versions_and_the_directions() {
    // Version 1 has `a`, and version 2 has `b`. A reader fails on a field that the writer lacks.
    let cases = [
        ("NONE", [true, true, true, true]),
        ("BACKWARD", [true, true, false, false]),
        ("BACKWARD_TRANSITIVE", [true, false, false, false]),
        ("FORWARD", [false, true, false, true]),
        ("FORWARD_TRANSITIVE", [false, false, false, true]),
        ("FULL", [false, true, false, false]),
        ("FULL_TRANSITIVE", [false, false, false, false]),
    ];
    let (a, b) = (("a", "int"), ("b", "int"));
    let mut registry = Registry::new();
    registry.set_level("NONE");
    registry.register("s", record("R", &[a]));
    registry.register("s", record("R", &[b]));
    for (level, expected) in cases {
        registry.set_level(level);
        let verdicts = [&[][..], &[b], &[a], &[a, b]].map(|fields| {
            registry.ok("POST /compatibility/subjects/s/versions", record("R", fields))["is_compatible"]
                == true
        });
        assert_eq!(verdicts, expected, "{level}");
    }
}

#[test]
fn an_incompatibility_names_the_kind_the_field_and_the_remedy() {
    let mut registry = Registry::new();
    registry.register("s", record("Order", &[]));
    let body = record("Order", &[("total", "int")]);
    let message = registry.fails("POST /subjects/s/versions", body.clone(), 409);
    let verdict = registry.ok("POST /compatibility/subjects/s/versions/1?verbose=True", body);
    let reason = verdict["messages"][0].as_str().unwrap();
    assert!(message.ends_with(reason), "{message}");
    for part in ["cannot read version 1", "READER_FIELD_MISSING_DEFAULT_VALUE", "total", "Remedy: "] {
        assert!(reason.contains(part), "{reason}");
    }
}

#[test]
fn chosen_versions_are_checked_even_if_they_are_deleted() {
    let mut registry = Registry::new();
    registry.register("s", record("R", &[]));
    registry.call("DELETE /subjects/s");
    let body = record("R", &[("a", "int")]).to_string();
    let route = http::route(&request("POST", "/compatibility/subjects/s/versions", &body), "");
    let Ok(Route::Query(Query::Compatibility { candidate, .. })) = route else { panic!("{route:?}") };
    let count = |baseline| {
        let query = Query::Compatibility { candidate: candidate.clone(), baseline, verbose: true };
        let Ok(Response::Compatibility { violations, .. }) = registry.state.query(&query, EVERYTHING) else {
            panic!()
        };
        violations.len()
    };
    assert_eq!((count(Baseline::Level), count(Baseline::Written(vec![Version(1)]))), (0, 1));
}

#[test]
fn deletion_is_soft_before_it_is_permanent_and_respects_references() {
    let mut registry = Registry::new();
    registry.register("money", record("Money", &[]));
    let id = registry.register("order", referring("Order", "Money", "money", -1));
    assert_eq!(registry.call("GET /subjects/money/versions/1/referencedby"), json!([id]));
    assert!(registry.fails("DELETE /subjects/money", Value::Null, 42206).contains("subject 'order'"));

    registry.fails("DELETE /subjects/order?permanent=true", Value::Null, 40405);
    registry.fails("DELETE /subjects/order/versions/1?permanent=true", Value::Null, 40407);
    assert_eq!(registry.call("DELETE /subjects/order/versions/latest"), 1);
    registry.fails("DELETE /subjects/order/versions/1", Value::Null, 40406);
    registry.fails("DELETE /subjects/order", Value::Null, 40404);
    assert_eq!(registry.call("GET /subjects?deletedOnly=true"), json!(["order"]));
    assert_eq!(registry.call(&format!("GET /schemas/ids/{id}"))["references"][0]["version"], 1);

    let route = http::route(
        &http::Request { query: "permanent=true", ..request("DELETE", "/subjects/order", "") },
        "",
    );
    let Ok(Route::Change(change)) = route else { panic!("{route:?}") };
    let plan = registry.state.plan(&change, EVERYTHING, 0).unwrap();
    registry.append(plan.records);
    registry.fails(&format!("GET /schemas/ids/{id}"), Value::Null, 40403);
}

#[test]
fn a_lookup_also_tries_the_normalised_form() {
    let mut registry = Registry::new();
    let body = |text: &str| json!({ "schemaType": "JSON", "schema": text });
    let (one, other) = (body(r#"{"type":"string","title":"t"}"#), body(r#"{"title":"t","type":"string"}"#));
    let id = registry.register("s", one.clone());
    assert_eq!(registry.ok("POST /subjects/s", other.clone())["id"], id);
    assert_eq!(registry.ok("POST /subjects/s/versions?normalize=true", other.clone())["id"], id);
    assert_ne!(registry.register("t", other.clone()), id);

    registry.ok("PUT /config", json!({ "normalize": true }));
    assert_eq!(registry.register("u", one), registry.register("v", other));
}

#[test]
fn protobuf_is_the_same_as_text_and_as_a_descriptor() {
    let mut registry = Registry::new();
    let body = |text: &Value| json!({ "schemaType": "PROTOBUF", "schema": text });
    let id = registry.register("s", body(&json!("syntax = \"proto3\"; message M { string a = 1; }")));
    let text = registry.call("GET /schemas/ids/1")["schema"].clone();
    let descriptor = registry.call("GET /schemas/ids/1?format=serialized")["schema"].clone();
    assert!(!descriptor.as_str().unwrap().contains(' '));
    assert_eq!(registry.register("t", body(&descriptor)), id);
    registry.set_mode("IMPORT");
    assert_eq!(
        registry.ok("POST /subjects/u/versions", with(body(&descriptor), json!({ "id": 9 })))["schema"],
        text
    );
}

#[test]
fn metadata_is_inherited_merged_and_searchable() {
    let mut registry = Registry::new();
    let properties = |properties| json!({ "properties": properties });
    let config =
        json!({ "compatibilityGroup": "major", "overrideMetadata": properties(json!({ "team": "a" })) });
    registry.ok("PUT /config/s", config);
    let major = |major| json!({ "metadata": properties(json!({ "major": major, "team": "b" })) });
    let first = with(record("R", &[("a", "int")]), major("1"));
    assert_eq!(registry.register("s", first.clone()), registry.register("s", first));
    let second = registry.ok("POST /subjects/s/versions", record("R", &[]));
    assert_eq!(second["metadata"], properties(json!({ "major": "1", "team": "a" })));

    registry.fails("POST /subjects/s/versions", record("R", &[("b", "int")]), 409);
    registry.register("s", with(record("R", &[("b", "int")]), major("2")));
    assert_eq!(registry.call("GET /subjects/s/metadata?key=major&value=1"), second);
    registry.fails("POST /subjects/s/versions", with(record("R", &[]), json!({ "version": 9 })), 42201);
    assert_eq!(
        registry.ok("POST /subjects/s/versions", with(record("R", &[]), json!({ "version": 4 })))["version"],
        4
    );
}

#[test]
fn a_read_only_registry_still_confirms_known_schemas() {
    let mut registry = Registry::new();
    let id = registry.register("s", record("R", &[]));
    registry.fails("PUT /mode", json!({ "mode": "IMPORT" }), 42205);
    registry.ok("PUT /mode/t", json!({ "mode": "READWRITE" }));
    registry.set_mode("READONLY");
    assert_eq!(registry.register("s", record("R", &[])), id);
    registry.fails("DELETE /subjects/s", Value::Null, 42205);
    registry.register("t", record("T", &[]));
    registry.set_mode("READONLY_OVERRIDE");
    registry.fails("DELETE /subjects/t", Value::Null, 42205);
}

#[test]
fn omitted_features_are_rejected_by_name() {
    let mut registry = Registry::new();
    let rules = json!({ "domainRules": [{ "name": "encrypt" }] });
    for (line, body, name) in [
        ("GET /subjects/:.staging:s/versions", Value::Null, "contexts"),
        ("GET /contexts/.staging/subjects", Value::Null, "contexts"),
        ("PUT /config/s", json!({ "alias": "t" }), "aliases"),
        ("PUT /config", json!({ "defaultRuleSet": rules }), "rule sets"),
        ("PUT /config", json!({ "validateFields": true }), "validateFields"),
        ("POST /subjects/s/versions", with(record("R", &[]), json!({ "ruleSet": rules })), "rule sets"),
        ("POST /dek-registry/v1/keks", Value::Null, "encryption"),
        ("GET /exporters", Value::Null, "exporters"),
        ("POST /associations", Value::Null, "associations"),
        ("GET /schemas/ids/1?format=resolved", Value::Null, "formats"),
    ] {
        assert!(registry.fails(line, body, 42205).contains(name), "{line}");
    }
    assert!(registry.log.is_empty());
    registry.register(
        "s",
        with(record("R", &[]), json!({ "ruleSet": { "domainRules": [], "migrationRules": null } })),
    );
    assert_eq!(registry.call("GET /associations/resources/-/orders?resourceType=topic"), json!([]));
}

#[test]
fn malformed_requests_get_errors_of_http() {
    let mut registry = Registry::new();
    registry.fails("GET /nothing", Value::Null, 404);
    registry.fails("PUT /subjects/s/versions", Value::Null, 405);
    registry.fails("GET /subjects?limit=many", Value::Null, 400);
    registry.fails("GET /subjects/%FF/versions", Value::Null, 400);
    registry.fails("POST /subjects/s/versions", json!({ "schema": {} }), 400);
    registry.fails("DELETE /subjects//versions/1", Value::Null, 42208);
    registry.fails("POST /subjects/a%0Ab/versions", record("R", &[]), 42208);

    let typed = |name| {
        http::route(&http::Request { content_type: Some(name), ..request("PUT", "/config", "{}") }, "")
    };
    assert_eq!(typed("text/plain"), Err(Error::UnsupportedMediaType));
    assert!(typed("Application/JSON; charset=utf-8").is_ok());
    assert_eq!(http::media_type(Some("text/html, application/json;q=0.9")), "application/json");
    assert_eq!(http::media_type(Some("*/*")), http::MEDIA_TYPE);
}
