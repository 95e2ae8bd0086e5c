//! Malformed records and schemas, and a failing registry. `tests/cluster/test_schemas.py` checks well-formed records against
//! Confluent's serializers.
#![expect(clippy::unwrap_used, reason = "test helpers")]

mod avro;
mod encode;
mod local;
mod pages;
mod protobuf;
mod search;
mod subjects;

use std::collections::HashMap;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use chronik_schema::{Credentials, Decoder, Field, RegistryConfig, check_url};
use proptest::prelude::*;
use prost::encoding::encode_varint;
use serde_json::{Value, json};

/// A registry on loopback, and a decoder that uses it.
struct Mock {
    config: RegistryConfig,
    decoder: Decoder,
    requests: Arc<AtomicUsize>,
}

impl Mock {
    /// `respond` gets the path of a request, and returns the status and the body.
    fn new(respond: impl Fn(&str) -> (u16, String) + Send + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let config = config(&listener, Duration::from_mins(1));
        let decoder = Decoder::new(Some(config.clone().into()), None).unwrap();
        let requests = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&requests);
        std::thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let head: Vec<_> = BufReader::new(&stream)
                    .lines()
                    .map_while(Result::ok)
                    .take_while(|line| !line.is_empty())
                    .collect();
                counter.fetch_add(1, Ordering::Relaxed);
                let (status, body) = respond(head[0].split(' ').nth(1).unwrap());
                let _ = write!(stream, "HTTP/1.0 {status} X\r\nLocation: /elsewhere\r\n\r\n{body}");
            }
        });
        Self { config, decoder, requests }
    }

    /// Has this schema under every id, and under the subject of the values of the topic `t`.
    fn serving(mut response: Value) -> Self {
        response["subject"] = "t-value".into();
        Self::new(move |_| (200, response.to_string()))
    }

    fn avro(schema: Value) -> Self {
        Self::serving(json!({"schema": schema.to_string()}))
    }

    fn protobuf(text: &str) -> Self {
        Self::serving(json!({"schemaType": "PROTOBUF", "schema": format!("syntax = 'proto3'; {text}")}))
    }

    /// Returns the JSON, or the reason why there is none.
    async fn decode(&self, id: u32, payload: &[u8]) -> String {
        let bytes = [&[0][..], &id.to_be_bytes(), payload].concat();
        match self.decoder.decode("t", Field::Value, &bytes, &[]).await.unwrap() {
            Ok(decoded) => decoded.data.to_string(),
            Err(undecoded) => undecoded.error,
        }
    }

    async fn rejects(&self, payload: &[u8], reason: &str) {
        let error = self.decode(1, payload).await;
        assert!(error.contains(reason), "{error:.500}");
    }

    fn requests(&self) -> usize {
        self.requests.load(Ordering::Relaxed)
    }
}

fn config(listener: &TcpListener, timeout: Duration) -> RegistryConfig {
    let credentials = Some(Credentials { user: "reader".into(), password: "secret".into() });
    RegistryConfig {
        urls: format!("http://{}", listener.local_addr().unwrap()),
        credentials,
        ca_file: None,
        timeout,
        trusts_ids: false,
    }
}

fn varint(number: usize) -> Vec<u8> {
    let mut bytes = Vec::new();
    encode_varint(number as u64, &mut bytes);
    bytes
}

/// A length-delimited Protobuf field.
fn field(number: u8, bytes: &[u8]) -> Vec<u8> {
    [&[number << 3 | 2][..], &varint(bytes.len()), bytes].concat()
}

fn first_message(bytes: &[u8]) -> Vec<u8> {
    [&[0][..], bytes].concat()
}

fn record(name: &str, types: &[Value]) -> Value {
    let fields: Vec<_> =
        types.iter().zip(0..).map(|(one, n)| json!({"name": format!("f{n}"), "type": one})).collect();
    json!({"type": "record", "name": name, "fields": fields})
}

#[tokio::test]
async fn bytes_without_a_schema_id_cause_no_request() {
    let mock = Mock::avro(json!("int"));
    for bytes in [&b""[..], b"text", b"\0\0\0", b"\x01short", &7_u64.to_be_bytes(), b"\0\xff\xff\xff\xff"] {
        assert!(mock.decoder.decode("t", Field::Value, bytes, &[]).await.is_none());
    }
    assert_eq!(mock.requests(), 0);
}

#[tokio::test]
async fn every_avro_type_can_be_the_top_level_type() {
    let decimal = json!({"type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 2});
    for (schema, payload, expected) in [
        (json!("null"), &b""[..], "null"),
        (json!("boolean"), b"\x01", "true"),
        (json!("int"), b"\x03", "-2"),
        (json!({"type": "long"}), b"\x80\x01", "64"),
        (json!("float"), &1.5_f32.to_le_bytes(), "1.5"),
        (json!("double"), &2.5_f64.to_le_bytes(), "2.5"),
        (json!("string"), b"\x04ok", r#""ok""#),
        (json!("bytes"), b"", r#""""#),
        (json!("bytes"), b"abc", r#""YWJj""#),
        (json!({"type": "bytes"}), b"\x04ok", r#""BG9r""#),
        (decimal.clone(), b"\x02\x01", r#""5.13""#),
        (record("R", &[decimal]), b"\x02\x01", r#"{"f0":"0.01"}"#),
        (json!(["null", "bytes"]), b"\x02\x04ok", r#""b2s=""#),
        (json!({"type": "fixed", "name": "F", "size": 2}), b"ok", r#""b2s=""#),
        (json!({"type": "enum", "name": "E", "symbols": ["A", "B"]}), b"\x02", r#""B""#),
        (json!({"type": "array", "items": "bytes"}), b"\x02\x04ok\0", r#"["b2s="]"#),
        (json!({"type": "map", "values": "int"}), b"\x02\x02k\x02\0", r#"{"k":1}"#),
    ] {
        assert_eq!(Mock::avro(schema.clone()).decode(1, payload).await, expected, "{schema}");
    }
}

#[tokio::test]
async fn avro_payloads_are_limited() {
    let list = Mock::avro(record("List", &[json!(["null", "List"])]));
    assert_eq!(list.decode(1, &[2, 0]).await, r#"{"f0":{"f0":null}}"#);
    list.rejects(&vec![2; 100_000], "levels deep").await;
    list.rejects(&[2], "shorter than").await;
    list.rejects(&[0, 0], "longer than").await;
    list.rejects(&vec![0; 5 << 20], "larger than 4 MiB").await;
    Mock::avro(record("Endless", &[json!("Endless")])).rejects(&[], "levels deep").await;
    Mock::avro(json!({"type": "array", "items": "null"}))
        .rejects(&varint(1 << 40), "more than 16777216 items")
        .await;
    Mock::avro(record("Blob", &[json!("bytes")])).rejects(&varint(1 << 40), "shorter than").await;

    // Each record holds the previous one twice, so an empty payload stands for 2^30 long names.
    let leaf = json!({"type": "record", "name": "R0", "fields": [{"name": "n".repeat(256), "type": "null"}]});
    let doubled =
        (1..30).fold(leaf, |inner, n| record(&format!("R{n}"), &[inner, json!(format!("R{}", n - 1))]));
    Mock::avro(doubled).rejects(&[], "larger than 32 MiB").await;

    let decimal = |scale: u64| {
        Mock::avro(json!({"type": "bytes", "logicalType": "decimal", "precision": scale, "scale": scale}))
    };
    assert_eq!(decimal(3).decode(1, &[0xfb]).await, r#""-0.005""#);
    assert_eq!(decimal(1 << 30).decode(1, &[5]).await, r#""5E-1073741824""#);
    decimal(3).rejects(&vec![1; 100_000], "more than 8192 bits").await;
    let timestamp = Mock::avro(json!({"type": "long", "logicalType": "timestamp-millis"}));
    assert_eq!(timestamp.decode(1, &varint(usize::MAX)).await, i64::MIN.to_string());
}

#[tokio::test]
async fn avro_schemas_are_limited() {
    let nested = |depth, inner| (0..depth).fold(inner, |inner, _| json!({"type": "array", "items": inner}));
    assert_eq!(Mock::avro(nested(125, json!("int"))).decode(1, &[0]).await, "[]");
    Mock::serving(json!({"schema": "[".repeat(100_000)})).rejects(&[], "recursion limit").await;
    Mock::avro(record(&"n".repeat(1000), &[])).rejects(&[], "longer than 256").await;
    Mock::avro(json!(vec!["int"; 400_000])).rejects(&[], "more than 400000 types").await;

    let mut aliased = record("Aliased", &vec![json!("null"); 5000]);
    aliased["aliases"] = (0..50_000).map(|n| format!("a{n}")).collect();
    aliased["fields"][0]["default"] = json!("of the wrong type");
    assert!(Mock::avro(aliased).decode(1, &[]).await.starts_with(r#"{"f0":null,"#));
}

#[tokio::test]
async fn protobuf_payloads_are_limited() {
    let mock = Mock::protobuf("message M { M next = 1; google.protobuf.Any any = 2; }");
    let nested = |depth, wrap: fn(&[u8]) -> Vec<u8>| (0..depth).fold(Vec::new(), |inner, _| wrap(&inner));
    mock.rejects(&first_message(&nested(99, |inner| field(1, inner))), "levels deep").await;
    mock.rejects(&first_message(&nested(2000, |inner| field(1, inner))), "recursion limit").await;
    let packed = nested(2000, |inner| field(2, &[field(1, b"x/M"), field(2, inner)].concat()));
    mock.rejects(&first_message(&packed), "levels deep").await;
    // The start of an unknown group, again and again.
    mock.rejects(&first_message(&vec![9 << 3 | 3; 100_000]), "recursion limit").await;
    mock.rejects(&varint(1 << 40), "indexes are not valid").await;
    mock.rejects(&[2, 1], "indexes are not valid").await;
    mock.rejects(&[2, 6], "no message at index [3]").await;

    let unknown = [field(2, &[field(1, b"x/Other"), field(2, b"\xff")].concat()), field(9, b"")].concat();
    assert_eq!(
        mock.decode(1, &first_message(&unknown)).await,
        r#"{"any":{"@type":"x/Other","@error":"the schema does not have the type of an Any","value":"/w=="},"@unknown_fields":[9]}"#
    );

    let wide = Mock::protobuf(&format!("message M {{ repeated M all = 1; int32 {} = 2; }}", "n".repeat(256)));
    wide.rejects(&first_message(&field(1, b"").repeat(130_000)), "larger than 32 MiB").await;
}

#[tokio::test]
async fn protobuf_schemas_are_simplified_and_limited() {
    let option = format!("{}{}", "{ a ".repeat(20_000), "}".repeat(20_000));
    let text = format!("import 'absent.proto'; message M {{ int32 n = 1 [(absent.rule) = {option}]; }}");
    assert_eq!(Mock::protobuf(&text).decode(1, &[0, 8, 5]).await, r#"{"n":5}"#);
    Mock::protobuf(&"message M {".repeat(20_000)).rejects(&[0], "recursion limit").await;
    Mock::protobuf("message M { Absent a = 1; }").rejects(&[0], "'Absent' is not defined").await;

    let entry = |key| {
        Mock::protobuf(&format!(
            "message M {{ repeated E m = 1; message E {{ option map_entry = true; {key} int32 value = 2; }} }}"
        ))
    };
    let one = first_message(&field(1, &field(1, b"k")));
    assert_eq!(entry("string key = 1;").decode(1, &one).await, r#"{"m":{"k":0}}"#);
    for key in ["", "bytes key = 1;", "M key = 1;", "repeated string key = 1;"] {
        entry(key).rejects(&one, "not a valid map entry").await;
    }
}

#[tokio::test]
async fn message_indexes_skip_generated_map_entries() {
    let mock = Mock::protobuf(
        "message M { map<int32, int32> m = 1; message A { bool a = 1; } message B { bool b = 1; } }",
    );
    assert_eq!(mock.decode(1, &[4, 0, 2]).await, r#"{"b":false}"#);
    mock.rejects(&[4, 0, 4], "no message at index [0, 2]").await;
}

#[tokio::test]
async fn json_keeps_its_digits_and_loses_its_control_characters() {
    let mock = Mock::serving(json!({"schemaType": "JSON", "schema": "{}"}));
    let text = "{\n \"z\": 1.10000000000000000000001,\t\"a\": \"[ \\\" \u{9b}\u{202e}\"}";
    assert_eq!(
        mock.decode(1, text.as_bytes()).await,
        r#"{"z":1.10000000000000000000001,"a":"[ \" \u009b\u202e"}"#
    );
    mock.rejects(["[".repeat(100_000), "]".repeat(100_000)].concat().as_bytes(), "levels deep").await;
    mock.rejects(b"{} {}", "trailing characters").await;
}

#[tokio::test]
async fn references_are_fetched_once_and_limited() {
    let refer = |schema: Value, names: &[&str]| {
        let references: Vec<_> = names
            .iter()
            .map(|name| json!({"name": name, "subject": format!("s/{name}"), "version": 1}))
            .collect();
        json!({"subject": "t-value", "schema": schema.to_string(), "references": references}).to_string()
    };
    let responses = HashMap::from([
        ("/schemas/ids/1", refer(json!(["A", "B"]), &["A", "B"])),
        ("/schemas/ids/2", refer(json!("int"), &["\u{1b}gone"])),
        ("/subjects/s%2FA/versions/1?deleted=true", refer(record("A", &[json!("B")]), &["B", "A"])),
        ("/subjects/s%2FB/versions/1?deleted=true", refer(record("B", &[json!("int")]), &[])),
    ]);
    let mock =
        Mock::new(move |path| responses.get(path).map_or((404, String::new()), |body| (200, body.clone())));
    for _ in 0..2 {
        assert_eq!(mock.decode(1, &[0, 6]).await, r#"{"f0":{"f0":3}}"#);
        assert!(
            mock.decode(2, &[0]).await.contains("subject s/\\u001bgone, which the registry does not have")
        );
        assert_eq!(mock.decode(3, &[0]).await, "the schema registry has no schema 3");
    }
    assert_eq!(mock.requests(), 9, "each id is requested with the subject, and then without");

    let next = AtomicUsize::new(0);
    let endless =
        Mock::new(move |_| (200, refer(json!("int"), &[&next.fetch_add(1, Ordering::Relaxed).to_string()])));
    endless.rejects(&[0], "more than 256 references").await;
}

#[tokio::test]
async fn an_id_and_its_references_are_resolved_in_the_context_of_the_subject() {
    let mock = Mock::new(|path| {
        let response = match path {
            "/schemas/ids/1?subject=t-value" => {
                let references = json!([{"name": "A", "subject": "a", "version": 1}]);
                json!({"subject": ":.eu:t-value", "schema": r#"["A"]"#, "references": references})
            }
            "/subjects/:.eu:a/versions/1?deleted=true" => json!({"schema": record("A", &[]).to_string()}),
            _ => json!({"schema": r#""int""#}),
        };
        (200, response.to_string())
    });
    assert_eq!(mock.decode(1, &[0]).await, "{}");
    let other = mock.decoder.decode("other", Field::Value, &[0, 0, 0, 0, 1, 0], &[]).await;
    assert_eq!(other.unwrap().unwrap().data.get(), "0");
}

#[tokio::test]
async fn the_cache_evicts_its_oldest_schema() {
    let mock = Mock::protobuf("message M {}");
    for id in (1..=130).chain([130, 1]) {
        assert_eq!(mock.decode(id, &[0]).await, "{}");
    }
    assert_eq!(mock.requests(), 131);
}

#[tokio::test]
async fn a_failed_registry_is_not_queried_for_each_schema() {
    for (status, reason, requests) in [
        (401, "rejected the credentials", 1),
        (307, "redirects", 1),
        (503, "HTTP status 503", 1),
        (403, "denied access", 2),
        (200, "something other than a schema", 2),
    ] {
        let mock = Mock::new(move |_| (status, r#"{"message": "secret"}"#.into()));
        for id in [1, 1, 2] {
            let error = mock.decode(id, &[]).await;
            assert!(error.contains(reason) && !error.contains("secret"), "{error}");
        }
        assert_eq!(mock.requests(), requests, "{status}");
    }
    Mock::new(|_| (200, " ".repeat(5 << 20))).rejects(&[], "sent more than 4 MiB").await;

    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let config = config(&silent, Duration::from_millis(50));
    let decoder = Decoder::new(Some(config.clone().into()), None).unwrap();
    Mock { config, decoder, requests: Arc::default() }.rejects(&[], "did not respond in time").await;
}

#[test]
fn a_url_is_rejected_without_being_quoted() {
    check_url("http://a:8081/apis/ccompat/v7, https://b").unwrap();
    for url in [
        "",
        "secret:8081",
        "ftp://secret",
        "http://user:secret@host",
        "http://host?token=secret",
        "http://a,",
    ] {
        assert!(!check_url(url).unwrap_err().to_string().contains("secret"));
    }
}

#[test]
fn no_payload_makes_a_library_panic() {
    let logical = |base: &str, name: &str| json!({"type": base, "logicalType": name, "precision": 9});
    let branches = json!(["null", "string", "double", "R", logical("int", "date"), logical("long", "time-micros"),
        logical("bytes", "big-decimal"), {"type": "map", "values": logical("bytes", "decimal")}]);
    let avro = Mock::avro(record("R", &[branches]));
    let protobuf = Mock::protobuf(
        "message M { map<bool, M> a = 1; google.protobuf.Value b = 2; google.protobuf.Timestamp c = 3;
           oneof o { confluent.type.Decimal d = 4; google.protobuf.Any e = 5; } repeated google.type.Month f = 6; }",
    );
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let bytes = prop::collection::vec(
        prop_oneof![4 => (0..26_u8).prop_map(|half| half * 2), 1 => any::<u8>()],
        0..12,
    );
    proptest!(ProptestConfig::with_cases(2000), |(payload in bytes)| {
        for (mock, payload) in [(&avro, payload.clone()), (&protobuf, first_message(&payload))] {
            let outcome = runtime.block_on(mock.decode(1, &payload));
            prop_assert!(outcome.starts_with('{') || outcome.starts_with("the payload cannot be read"), "{outcome}");
        }
    });
}

#[tokio::test]
async fn names_that_other_libraries_accept_are_decoded() {
    let state = json!({"type": "enum", "name": "Outer$State", "symbols": ["in-progress"]});
    let fields = json!([{"name": "größe", "type": state}, {"name": "1", "type": "shop-db.2024.Outer$State"}]);
    let avro =
        Mock::avro(json!({"type": "error", "name": "Value", "namespace": "shop-db.2024", "fields": fields}));
    assert_eq!(avro.decode(1, &[0, 0]).await, r#"{"größe":"in-progress","1":"in-progress"}"#);
    let protobuf = Mock::protobuf("message M { int32 user_id = 1; int32 userid = 2; }");
    assert_eq!(protobuf.decode(1, &[0, 8, 1, 16, 2]).await, r#"{"user_id":1,"userid":2}"#);
}

#[tokio::test]
async fn references_are_resolved_in_a_context_that_the_schema_does_not_name() {
    let registry = |versions_status| {
        Mock::new(move |path| {
            let price = |field: &str| json!({"type": "record", "name": "Price", "fields": [{"name": field, "type": "int"}]});
            let references = json!([{"name": "Price", "subject": "price", "version": 1}]);
            let (status, body) = match path.split('?').next().unwrap() {
                "/contexts" => (200, json!([".", ".eu"])),
                "/schemas/ids/1" => (200, json!({"schema": "\"Price\"", "references": references})),
                "/schemas/ids/1/versions" => {
                    (versions_status, json!([{"subject": ":.eu:t-value", "version": 1}]))
                }
                "/subjects/:.eu:price/versions/1" => (200, json!({"schema": price("net").to_string()})),
                _ => (200, json!({"schema": price("tax").to_string()})),
            };
            (status, body.to_string())
        })
    };
    assert_eq!(registry(200).decode(1, &[2]).await, r#"{"net":1}"#);
    registry(403).rejects(&[2], "the context of its references is unknown").await;
}
