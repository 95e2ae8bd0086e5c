//! Drafts, references, invalid schemas and the stored text.

use super::*;

#[test]
fn the_stored_text_keeps_the_order_of_keys_and_the_normal_form_sorts_them() {
    let text = "\n{ \"type\" : \"object\",\n\t\"required\": [ \"z\" , \"a\" ], \"properties\": {\"z\": { }, \"a\": true }\r\n} ";
    let schema = parse_text(text).unwrap();
    assert_eq!(
        schema.canonical(),
        r#"{"type":"object","required":["z","a"],"properties":{"z":{},"a":true}}"#
    );
    assert_eq!(
        schema.normalized(),
        r#"{"properties":{"a":true,"z":{}},"required":["z","a"],"type":"object"}"#
    );
}

#[test]
fn values_are_spelled_as_java_spells_them() {
    for (written, stored) in [
        ("1.0", "1.0"),
        ("-1.50", "-1.50"),
        ("-0", "0"),
        ("-0.0", "0.0"),
        ("1e3", "1E+3"),
        ("12.5e-1", "1.25"),
        ("0.000001", "0.000001"),
        ("0.00000012", "1.2E-7"),
        ("123456789012345678901234567890", "123456789012345678901234567890"),
        (r#""\u00e9\/\u001f\n\"""#, r#""é/\u001F\n\"""#),
        (r#"{"b":1,"a":2,"b":3}"#, r#"{"b":3,"a":2}"#),
    ] {
        let canonical = parse_text(&format!(r#"{{"default":{written}}}"#)).unwrap().canonical();
        assert_eq!(canonical, format!(r#"{{"default":{stored}}}"#));
        assert_eq!(parse_text(&canonical).unwrap().canonical(), canonical);
    }
}

#[test]
fn a_text_that_is_no_schema_is_rejected() {
    for (text, expected) in [
        ("{\n\"a\" 1}", "invalid JSON: expected `:` at line 2"),
        ("{} {}", "invalid JSON: trailing characters"),
        ("", "invalid JSON"),
        ("[]", "must be an object or a boolean"),
        (r#"{"maximum":1e999}"#, "out of range"),
        (r#"{"maximum":1e99999999999}"#, "out of range"),
        (r#"{"title":"\ud800"}"#, "unpaired surrogate"),
    ] {
        let error = parse_text(text).err().unwrap();
        assert!(error.contains(expected), "{text}: {error}");
    }
    assert!(Schema::parse(&[], Validation::Strict).is_err());
}

#[test]
fn an_invalid_keyword_is_named_by_its_pointer_unless_parsing_is_lenient() {
    for (schema, expected) in [
        (json!({"properties": {"a/b": {"type": "text"}}}), "#/properties/a~1b/type must be object, array"),
        (json!({"type": ["null", "null"]}), "#/type must be"),
        (json!({"type": "record", "fields": []}), "if the schema is Avro"),
        (json!({"items": [{}, {"minLength": -1}]}), "#/items/1/minLength must be an integer"),
        (json!({"definitions": {"a": {"required": true}}}), "#/definitions/a/required must be an array"),
        (json!({"properties": {"a": "string"}}), "#/properties has \"a\", which must be a schema"),
        (json!({"dependencies": {"a": [1]}}), "#/dependencies has \"a\", which must be an array"),
        (json!({"anyOf": []}), "#/anyOf must be an array of at least one"),
        (json!({"multipleOf": 0}), "#/multipleOf must be a number above 0"),
        (json!({"title": 1}), "#/title must be a string"),
        (json!({"pattern": "(?=a"}), "#/pattern has the invalid regular expression"),
        (json!({"patternProperties": {"[": {}}}), "#/patternProperties has the invalid regular expression"),
        (json!({"minimum": 0, "exclusiveMinimum": true}), "#/exclusiveMinimum must be a number"),
        (in_draft(DRAFT_4, json!({"exclusiveMinimum": 0})), "#/exclusiveMinimum must be a boolean"),
        (in_draft(DRAFT_4, json!({"not": true})), "#/not must be a schema"),
        (in_draft(DRAFT_2020, json!({"items": [{}]})), "#/items must be a schema"),
        (json!({"$schema": "http://json-schema.org/draft-03/schema#"}), "#/$schema must be the URI"),
        (
            json!({"not": {"$ref": "#/definitions/a"}}),
            "#/not/$ref refers to #/definitions/a, which is unknown",
        ),
        (json!({"$ref": "https://example.invalid/a.json"}), "nothing is downloaded"),
    ] {
        assert!(rejection(&schema).contains(expected), "{}", rejection(&schema));
        assert!(
            Schema::parse(&[source("", &schema.to_string(), &[])], Validation::Lenient).is_ok(),
            "{schema}"
        );
    }
}

#[test]
fn an_invalid_keyword_of_a_stored_schema_is_never_taken_for_harmless() {
    let lenient = |text: &str| Schema::parse(&[source("", text, &[])], Validation::Lenient).unwrap();
    let old = lenient(r#"{"$ref": "gone.json"}"#);
    let kinds = |new: &str, direction| -> Vec<_> {
        lenient(new).incompatibilities(&old, direction).unwrap().iter().map(|found| found.kind).collect()
    };
    assert!(kinds(r#"{"$ref": "gone.json", "title": "a"}"#, Direction::Forward).is_empty());
    assert!(kinds("{}", Direction::Backward).is_empty());
    assert_eq!(kinds("{}", Direction::Forward), ["KEYWORD_NOT_COMPARABLE"]);
    assert_eq!(kinds(r#"{"$ref": "other.json"}"#, Direction::Backward), ["KEYWORD_NOT_COMPARABLE"]);
    assert!(old.validate(&json!(1)).unwrap_err().to_string().contains("cannot be validated"));
}

#[test]
fn local_references_find_pointers_anchors_and_identifiers() {
    let text = json!({"type": "string"});
    for schema in [
        json!({"$ref": "#/definitions/a~1b%20c", "definitions": {"a/b c": text}}),
        json!({"$ref": "#/components/0", "components": [{"$ref": "#/components/1"}, text]}),
        json!({"$ref": "#a", "definitions": {"x": {"$id": "#a", "type": "string"}}}),
        json!({"$id": "http://a.invalid/b/c", "allOf": [{"$ref": "../d#/not"}], "$defs": {"x": {"$id": "/d", "not": text}}}),
        json!({"$id": "urn:example:a", "allOf": [{"$ref": "urn:example:a#/$defs/x"}], "$defs": {"x": text}}),
        in_draft(DRAFT_4, json!({"$ref": "#a", "definitions": {"x": {"id": "#a", "type": "string"}}})),
        in_draft(DRAFT_2019, json!({"$ref": "#a", "$defs": {"x": {"$anchor": "a", "type": "string"}}})),
        in_draft(
            DRAFT_2020,
            json!({"$dynamicRef": "#a", "$defs": {"x": {"$dynamicAnchor": "a", "type": "string"}}}),
        ),
    ] {
        assert!(parse(&schema).validate(&json!("a")).is_ok(), "{schema}");
        assert!(parse(&schema).validate(&json!(1)).is_err(), "{schema}");
    }
}

#[test]
fn each_source_sees_its_own_version_of_a_name() {
    let sources = [
        source("id.json", r#"{"type": "integer"}"#, &[]),
        source("id.json", r#"{"type": "string"}"#, &[]),
        source("shop/Order", r#"{"$defs": {"line": {"properties": {"id": {"$ref": "id.json"}}}}}"#, &[0]),
        source(
            "",
            r#"{"$id": "https://a.invalid/root", "items": [{"$ref": "id.json"}, {"$ref": "shop/Order#/$defs/line"}]}"#,
            &[1, 2],
        ),
    ];
    let schema = Schema::parse(&sources, Validation::Strict).unwrap();
    schema.validate(&json!(["a", {"id": 1}])).unwrap();
    assert!(schema.validate(&json!([1])).is_err());
    assert!(schema.validate(&json!(["a", {"id": "a"}])).is_err());
}

#[test]
fn a_change_or_an_error_in_a_referenced_source_is_found() {
    let with = |text: &str| {
        let root = source("", r#"{"properties": {"price": {"$ref": "money.json"}}}"#, &[0]);
        Schema::parse(&[source("money.json", text, &[]), root], Validation::Strict)
    };
    let [old, new] = [r#"{"type": "number"}"#, r#"{"type": "integer"}"#].map(|text| with(text).unwrap());
    let found = new.incompatibilities(&old, Direction::Backward).unwrap();
    assert_eq!((found[0].kind, &*found[0].path), ("TYPE_NARROWED", "price"));
    let error = with("{").err().unwrap().to_string();
    assert!(error.starts_with("money.json (version 1 of subject shared): invalid JSON"), "{error}");
}

#[test]
fn a_dynamic_reference_leads_to_the_outermost_anchor_or_is_rejected() {
    let tree = in_draft(DRAFT_2020, json!({"$dynamicAnchor": "node", "items": {"$dynamicRef": "#node"}}))
        .to_string();
    let short =
        in_draft(DRAFT_2020, json!({"$dynamicAnchor": "node", "$ref": "tree", "maxItems": 1})).to_string();
    let schema =
        Schema::parse(&[source("tree", &tree, &[]), source("", &short, &[0])], Validation::Strict).unwrap();
    schema.validate(&json!([[1]])).unwrap();
    assert!(schema.validate(&json!([[1, 2]])).is_err());
    let sources =
        [source("tree", &tree, &[]), source("short", &short, &[0]), source("", r#"{"$ref": "short"}"#, &[1])];
    let error = Schema::parse(&sources, Validation::Strict).err().unwrap();
    assert!(error.to_string().contains("several possible targets"), "{error}");
}
