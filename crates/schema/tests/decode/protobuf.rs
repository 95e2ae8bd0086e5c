//! How Protobuf names are resolved, and records that could be misread. `tests/cluster/test_protobuf.py` compares with protoc.

use chronik_schema::{Decoder, Field, Prefix};
use serde_json::json;

use crate::local::load_with;
use crate::{Mock, field, first_message, varint};

type Files<'a> = &'a [(&'a str, &'a str)];

fn with_syntax(text: &str) -> String {
    if text.starts_with("syntax") { text.to_owned() } else { format!("syntax = 'proto3'; {text}") }
}

fn local(files: Files<'_>, messages: &[&str], prefix: Option<Prefix>) -> anyhow::Result<Decoder> {
    let texts: Vec<_> = files.iter().map(|(name, text)| (*name, with_syntax(text))).collect();
    let files: Vec<_> = texts.iter().map(|(name, text)| (*name, text.as_bytes())).collect();
    load_with(&files, messages, prefix)
}

async fn decode(decoder: &Decoder, bytes: &[u8]) -> String {
    let outcome = decoder.decode("t", Field::Value, bytes, &[]).await.unwrap();
    outcome.map_or_else(|undecoded| undecoded.error, |decoded| decoded.data.to_string())
}

/// Returns why a value that may be valid is not decoded.
async fn doubt(decoder: &Decoder, bytes: &[u8]) -> String {
    let undecoded = decoder.decode("t", Field::Value, bytes, &[]).await.unwrap().unwrap_err();
    assert!(undecoded.may_be_valid, "{}", undecoded.error);
    undecoded.error
}

/// A registry whose schema is the first file. A file refers to those whose names it quotes, in the version that its own
/// name has after `@`, or else in the only one.
fn registry(files: Files<'_>) -> Mock {
    let files: Vec<_> = files.iter().map(|(name, text)| ((*name).to_owned(), with_syntax(text))).collect();
    Mock::new(move |path| {
        let subject = path.strip_prefix("/subjects/s").and_then(|rest| rest.split('/').next());
        let (own, text) = &files[subject.map_or(0, |number| number.parse().unwrap())];
        let reference = |(number, (name, _)): (usize, &(String, String))| {
            let (name, version) = name.split_once('@').unwrap_or((name, ""));
            let is_imported = text.contains(&format!("'{name}'"));
            (is_imported && (version.is_empty() || own.contains(version)))
                .then(|| json!({"name": name, "subject": format!("s{number}"), "version": 1}))
        };
        let references: Vec<_> = files.iter().enumerate().filter_map(reference).collect();
        let schema =
            json!({"schemaType": "PROTOBUF", "schema": text, "references": references, "subject": "t-value"});
        (200, schema.to_string())
    })
}

/// Checks the JSON, or a part of the error, of the first file's message, from local files and from a registry.
async fn check(files: Files<'_>, payload: &[u8], expected: &str) {
    let from_files = match local(files, &[], None) {
        Ok(decoder) => decode(&decoder, payload).await,
        Err(error) => error.to_string(),
    };
    for found in [from_files, registry(files).decode(1, &first_message(payload)).await] {
        let is_error = !expected.starts_with('{') && !found.starts_with('{');
        assert!(found == expected || (is_error && found.contains(expected)), "{found}\nis not\n{expected}");
    }
}

#[tokio::test]
async fn a_type_comes_only_from_imports_and_their_public_imports() {
    let files = |payment, via| {
        [
            (
                "order.proto",
                "import 'delivery.proto'; import 'payment.proto'; message Order { acme.shop.Payment p = 1; }",
            ),
            (
                "delivery.proto",
                "package acme.shop; enum Status { PACKED = 0; DELIVERED = 1; } message acme {}",
            ),
            ("payment.proto", payment),
            ("via.proto", via),
            ("common.proto", "package acme; enum Status { OK = 0; FAILED = 1; }"),
        ]
    };
    let (payload, failed) = (field(1, &[8, 1]), r#"{"p":{"s":"FAILED"}}"#);
    for payment in [
        "package acme.shop; import 'via.proto'; message Payment { Status s = 1; }",
        "package acme.shop; import 'via.proto'; message Payment { acme.Status s = 1; }",
    ] {
        check(&files(payment, "import public 'common.proto';"), &payload, failed).await;
        check(&files(payment, "import 'common.proto';"), &payload, "which it does not import").await;
    }
}

#[tokio::test]
async fn each_file_gets_the_version_that_it_refers_to() {
    let mock = registry(&[
        ("root", "import 'old.proto'; import 'new.proto'; message M { Old old = 1; New new = 2; }"),
        ("old.proto", "import 'state.proto'; message Old { State s = 1; }"),
        ("new.proto", "import 'state.proto'; message New { State s = 1; }"),
        ("state.proto@old", "enum State { NONE = 0; OPEN = 1; }"),
        ("state.proto@new", "enum State { NONE = 0; PAID = 1; }"),
    ]);
    let payload = first_message(&[field(1, &[8, 1]), field(2, &[8, 1])].concat());
    assert_eq!(mock.decode(1, &payload).await, r#"{"old":{"s":"OPEN"},"new":{"s":"PAID"}}"#);
}

#[tokio::test]
async fn an_any_is_decoded_only_if_one_version_has_its_type() {
    let root = "import 'old.proto'; import 'new.proto'; import 'google/protobuf/any.proto'; \
                message M { google.protobuf.Any a = 1; }";
    let mock = registry(&[
        ("root", root),
        ("old.proto", "import 'event.proto';"),
        ("new.proto", "import 'event.proto';"),
        ("event.proto@old", "message Both { int32 euros = 1; } message Old { int32 n = 1; }"),
        ("event.proto@new", "message Both { int32 cents = 1; } message New { int32 n = 1; }"),
    ]);
    let payload =
        |url: &str| first_message(&field(1, &[field(1, url.as_bytes()), field(2, &[8, 7])].concat()));
    for url in ["t/Old", "t/New"] {
        assert_eq!(mock.decode(1, &payload(url)).await, format!(r#"{{"a":{{"@type":"{url}","n":7}}}}"#));
    }
    let both = mock.decode(1, &payload("t/Both")).await;
    assert!(both.contains(r#""@error":"the schema refers to several versions"#), "{both}");
}

#[tokio::test]
async fn a_projects_file_takes_precedence_over_a_built_in_one() {
    let timestamp = "package google.protobuf; message Timestamp { int64 seconds = 1; int32 nanos = 2; }";
    let other = "package google.protobuf; message Timestamp { int32 year = 1; }";
    for (path, text, name, expected) in [
        ("timestamp.proto", timestamp, "google.protobuf.Timestamp", r#""1970-01-01T00:00:07Z""#),
        ("timestamp.proto", other, "google.protobuf.Timestamp", r#"{"year":7}"#),
        (
            "google/type/date.proto",
            "package google.type; message Date { int32 n = 1; }",
            "google.type.Date",
            r#"{"n":7}"#,
        ),
        (
            "google/type/own.proto",
            "package google.type; message Own { int32 n = 1; }",
            "google.type.Own",
            r#"{"n":7}"#,
        ),
        ("confluent/envelope.proto", "message Envelope { int32 n = 1; }", "Envelope", r#"{"n":7}"#),
    ] {
        let root = format!("import '{path}'; message M {{ {name} f = 1; }}");
        check(&[("m.proto", &root), (path, text)], &field(1, &[8, 7]), &format!(r#"{{"f":{expected}}}"#))
            .await;
    }
    let files = |copy| {
        [
            ("m.proto", "import 'copy.proto'; import 'n.proto'; message M { N n = 1; }"),
            (
                "n.proto",
                "import 'google/protobuf/timestamp.proto'; message N { google.protobuf.Timestamp t = 1; }",
            ),
            ("copy.proto", copy),
        ]
    };
    let payload = field(1, &field(1, &[8, 7]));
    check(&files(timestamp), &payload, r#"{"n":{"t":"1970-01-01T00:00:07Z"}}"#).await;
    check(&files(other), &payload, "google.protobuf.Timestamp is in ").await;
}

#[tokio::test]
async fn an_error_names_the_file_or_import_that_causes_it() {
    let item = "import 'validate/validate.proto'; message Item { string sku = 1 [(validate.rules).string.min_len = 1]; }";
    let order =
        "import 'gogoproto/gogo.proto'; import 'item.proto'; import 'price.proto'; import 'tax.proto';
        message Order { Item item = 1 [(gogoproto.nullable) = false]; Price price = 2; }";
    let files = [("order.proto", order), ("item.proto", item)];
    check(&files, b"", "'Price' is not defined; the import \"price.proto\" of ").await;
    check(&files, b"", "was not found, nor \"tax.proto\": ").await;
    for (text, cause) in [
        ("message B { Absent a = 1; }", "'Absent' is not defined"),
        ("message B {\n int32 }", "2: expected"),
        ("message B { int32 a = 1; int32 b = 1; }", "number '1'"),
        (
            "syntax = 'proto2'; message B { extensions 1; } extend B { optional bool x = 1; optional bool y = 1; }",
            "both extend B",
        ),
    ] {
        let files = [("a.proto", "import 'b.proto'; message A {}"), ("b.proto", text)];
        check(&files, b"", cause).await;
        check(&files, b"", "b.proto").await;
    }
    let editions =
        Mock::serving(json!({"schemaType": "PROTOBUF", "schema": "edition = '2023'; message M {}"}));
    editions.rejects(&[0], "not editions; write a copy").await;
}

#[tokio::test]
async fn a_missing_import_that_could_have_a_nearer_type_is_an_error() {
    let common = ("common.proto", "package acme; enum Status { OK = 0; FAILED = 1; }");
    let root = |import, field| {
        format!("package acme.shop; import 'common.proto'; import '{import}'; message M {{ {field}; }}")
    };
    let failed = r#"{"s":"FAILED"}"#;
    for (text, expected) in [
        (
            root("shop/status.proto", "Status s = 1"),
            "may be acme.Status or a type in the import \"shop/status.proto\"",
        ),
        (root("shop/status.proto", "acme.Status s = 1"), failed),
        (root("validate/validate.proto", "Status s = 1 [(validate.rules).enum.defined_only = true]"), failed),
    ] {
        check(&[("m.proto", &text), common], &[8, 1], expected).await;
    }
    let other = "package shop; import 'common.proto'; import 'options.proto'; message M { acme.Status s = 1 [(pii) = true]; }";
    check(&[("m.proto", other), common], &[8, 1], failed).await;
}

#[tokio::test]
async fn a_single_extension_number_can_have_options() {
    let text = "syntax = 'proto2'; message M { optional int32 extensions = 1 [deprecated = true];
        extensions 2 [verification = UNVERIFIED]; extensions 3,4[(a) = { b: [1, 2] }]; extensions 5 to 6 [(a) = {}]; }
        extend M { optional int32 x = 2; optional int32 y = 4; }";
    check(&[("m.proto", text)], &[8, 1, 16, 2, 32, 4], r#"{"extensions":1,"[x]":2,"[y]":4}"#).await;
}

#[tokio::test]
async fn a_string_that_is_not_utf8_hides_no_other_field() {
    let text = "syntax = 'proto2'; message M { optional string s = 1; optional int32 n = 2; repeated M m = 3;
        map<string, string> e = 4; optional group G = 5 { optional string s = 1; } extensions 6; }
        extend M { optional string x = 6; }";
    let bad = field(1, b"K\xf6ln");
    let entries =
        [field(4, &[&bad[..], &field(2, b"\xe2\x82")].concat()), field(4, &field(1, b"K\xf7ln"))].concat();
    let payload =
        [&bad[..], &[16, 3], &field(3, &bad), &entries, &[43], &bad, &[44], &field(6, b"\xff")].concat();
    let expected = r#"{"s":"K?ln","n":3,"m":[{"s":"K?ln","m":[],"e":{}}],"e":{"K?F6ln":"?","K?F7ln":""},"g":{"s":"K?ln"},"[x]":"?"}"#;
    check(&[("m.proto", text)], &payload, &expected.replace('?', "\u{fffd}")).await;
    check(&[("m.proto", text)], &payload[..payload.len() - 1], "cannot be read as Protobuf").await;
}

#[tokio::test]
async fn what_does_not_fit_the_schema_is_visible() {
    let text = "syntax = 'proto2'; enum E { option allow_alias = true; A = 1; B = 1; C = 1; }
        message M { optional google.protobuf.StringValue w = 1; optional google.protobuf.Timestamp t = 2;
        optional google.protobuf.Duration d = 3; optional E e = 4; optional R r = 5; optional google.protobuf.Any a = 6;
        message R { required int32 id = 1; } }";
    for (payload, expected) in [
        (field(1, &[16, 1]), r#"{"w":{"value":"","@unknown_fields":[2]}}"#),
        (
            field(2, &[&[16][..], &varint(1_000_000_000)].concat()),
            r#"{"t":{"seconds":"0","nanos":1000000000}}"#,
        ),
        (field(3, &[&[8, 1, 16][..], &varint(usize::MAX)].concat()), r#"{"d":{"seconds":"1","nanos":-1}}"#),
        (vec![32, 1], r#"{"e":"A"}"#),
        (vec![32, 9], r#"{"e":9}"#),
        (field(5, b""), r#"{"r":{"@missing_fields":["id"]}}"#),
        (field(6, b""), r#"{"a":{}}"#),
    ] {
        check(&[("m.proto", text)], &payload, expected).await;
    }
    let decoder = local(&[("m.proto", text)], &[], None).unwrap();
    assert!(decode(&decoder, b"hi").await.contains("only fields that M lacks"));
    let packed = field(6, &[field(1, b"x/M"), field(2, b"\xff")].concat());
    assert!(decode(&decoder, &packed).await.starts_with(r#"{"a":{"@type":"x/M","@error":"failed to decode"#));
}

const FLOW: Files<'_> =
    &[("flow.proto", "message Flow { uint32 kind = 1; uint32 packets = 2; string site = 3; }")];

#[tokio::test]
async fn a_message_after_any_prefix_is_decoded() {
    let detecting = local(FLOW, &["Flow"], None).unwrap();
    for prefix in [Prefix::None, Prefix::Varint, Prefix::Fixed32, Prefix::Grpc, Prefix::Confluent] {
        let named = local(FLOW, &["Flow"], Some(prefix)).unwrap();
        // About one length in eight is also the tag of an unknown field that covers the first two.
        for length in 0..300 {
            let site = "x".repeat(length);
            let message = [&[8, 5, 16, 6][..], &field(3, site.as_bytes())].concat();
            let size = u32::try_from(message.len()).unwrap().to_be_bytes();
            let start = match prefix {
                Prefix::None => Vec::new(),
                Prefix::Varint => varint(message.len()),
                Prefix::Fixed32 => size.to_vec(),
                Prefix::Grpc => [&[0][..], &size].concat(),
                Prefix::Confluent => vec![0, 0, 0, 0, 20, 0],
            };
            let (bytes, expected) =
                ([start, message].concat(), format!(r#"{{"kind":5,"packets":6,"site":"{site}"}}"#));
            assert_eq!(decode(&named, &bytes).await, expected, "{prefix}");
            let decoded = detecting.decode("t", Field::Value, &bytes, &[]).await.unwrap().unwrap();
            assert_eq!(decoded.data.get(), expected, "{prefix}");
            assert_eq!(decoded.schema_id.is_some(), prefix == Prefix::Confluent, "{prefix}");
        }
    }
}

#[tokio::test]
async fn only_a_garbled_reading_gives_way_and_only_to_an_exact_one() {
    let files = [("m.proto", "message M { int32 a = 1; int32 b = 2; int32 c = 3; int32 d = 4; }")];
    let decoder = local(&files, &[], None).unwrap();
    // After the length 8, these have the fields 8 and 4.
    let exact = b"\x08\x45\x10\x41\x18\x3e\x20\x8b\x02";
    assert_eq!(decode(&decoder, exact).await, r#"{"a":69,"b":65,"c":62,"d":267}"#);
    let with_unknown_field = b"\x08\x45\x10\x41\x28\x3e\x20\x8b\x02";
    assert!(doubt(&decoder, with_unknown_field).await.contains("two readings"));
    // After the length 8, this has the fields 2 and 21 in order, as the record of a newer writer could.
    assert!(doubt(&decoder, b"\x08\x10\x10\xad\x01\x18\x01\x20\x01").await.contains("two readings"));
}

#[tokio::test]
async fn a_value_with_two_readings_needs_its_prefix_named() {
    let with = |prefix| local(FLOW, &["Flow"], prefix).unwrap();
    // Field 2 with the value 26, or the length 16 and then field 3.
    let both = b"\x10\x1a\x08a\x1a\x05hello\x08\x01\x08\x01\x08\x01";
    assert!(doubt(&with(None), both).await.contains("pass --proto-prefix none or --proto-prefix varint"));
    assert!(decode(&with(Some(Prefix::Varint)), both).await.starts_with(r#"{"kind":1,"packets":0,"#));
    assert!(decode(&with(Some(Prefix::Grpc)), both).await.contains("does not have the prefix grpc"));
    let two = r#"[{"kind":1,"packets":0,"site":""},{"kind":2,"packets":0,"site":""}]"#;
    assert_eq!(decode(&with(None), b"\x02\x08\x01\x02\x08\x02").await, two);
    let without_indexes = b"\0\0\0\0\x63\x08\x04\x10\x06\x10\x1a\x08a\x1a\x05hello";
    assert!(doubt(&with(None), without_indexes).await.contains("could also be fields"));
    // The length 7, or the schema id 1800 with the indexes 8 and 3.
    let fixed = b"\0\0\0\x07\x08\x04\x10\x06\x1a\x01x";
    assert!(doubt(&with(None), fixed).await.contains("--proto-prefix confluent or --proto-prefix fixed32"));
    let several = local(&[("m.proto", "message A {} message B {}")], &[], None).unwrap();
    assert!(doubt(&several, b"").await.contains("pass --proto-message"));
}
