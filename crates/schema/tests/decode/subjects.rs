//! Which schema applies to bytes: plain numbers, windows, copied topics, ids of other registries, and contexts.

use chronik_log::RecordHeader;
use chronik_schema::{Decoder, Decoding, Field, RegistryConfig};
use serde_json::{Value, json};

use crate::{Mock, record};

/// A version of a subject.
pub(crate) struct Entry {
    subject: String,
    schema: String,
    references: Vec<Value>,
}

impl Entry {
    pub(crate) fn new(subject: &str, schema: Value) -> Self {
        Self { subject: subject.into(), schema: schema.to_string(), references: Vec::new() }
    }

    pub(crate) fn refer(mut self, name: &str, subject: &str, version: usize) -> Self {
        self.references.push(json!({"name": name, "subject": subject, "version": version}));
        self
    }
}

/// A registry before version 8.0, whose schemas do not name their subject. Ids and versions count from 1.
pub(crate) fn registry<const N: usize>(entries: [Entry; N]) -> Mock {
    Mock::new(move |path| {
        let nth = |number: &str| number.parse::<usize>().unwrap() - 1;
        let versions = |subject: String| entries.iter().filter(move |entry| entry.subject == subject);
        let schema = |entry: &Entry| json!({"schema": entry.schema, "references": entry.references});
        let body = match *path.split('?').next().unwrap().split('/').skip(1).collect::<Vec<_>>() {
            ["schemas", "ids", id] => entries.get(nth(id)).map(schema),
            ["schemas", "ids", id, "versions"] => Some(json!([{"subject": entries[nth(id)].subject}])),
            ["subjects", subject, "versions"] => versions(subject.into()).next().map(|_| json!([1])),
            ["subjects", subject, "versions", version] => {
                versions(subject.into()).nth(nth(version)).map(schema)
            }
            _ => None,
        };
        body.map_or((404, String::new()), |body| (200, body.to_string()))
    })
}

fn shop() -> Mock {
    let subjects = [
        "orders-key",
        "orders-value",
        "stock-value",
        "shop.OrderKey",
        "shop.Order",
        "events-shop.EventKey",
        "counts-key",
    ];
    registry(subjects.map(|subject| Entry::new(subject, json!("long"))))
}

/// The number 8192, with which a key has the eight bytes of a `Long`.
const THREE_BYTES: &[u8] = b"\x80\x80\x01";
const PLAIN: &str = "plain";
const UNKNOWN: &str = "may be a plain number";

fn framed(id: u32, payload: &[u8]) -> Vec<u8> {
    [&[0][..], &id.to_be_bytes(), payload].concat()
}

fn shown(decoding: Decoding) -> String {
    match decoding {
        Some(Ok(decoded)) => format!("{}{}", decoded.data, decoded.warning.unwrap_or_default()),
        Some(Err(undecoded)) => undecoded.error,
        None => PLAIN.into(),
    }
}

async fn key(decoder: &Decoder, topic: &str, bytes: &[u8], value_id: Option<u32>) -> String {
    let value = value_id.map(|id| framed(id, &[2]));
    shown(decoder.decode_record(topic, Some(bytes), value.as_deref(), &[]).await.0)
}

#[tokio::test]
async fn eight_bytes_have_a_schema_id_only_if_the_subjects_show_it() {
    for (topic, id, payload, value_id, expected) in [
        ("orders", 1, THREE_BYTES, None, "8192"),
        ("orders", 1, b"\0\0\0", None, "longer than its schema"),
        ("orders", 99, THREE_BYTES, None, "has no schema 99"),
        // The topic has a subject only for its values.
        ("stock", 1, THREE_BYTES, Some(3), PLAIN),
        ("stock", 1, THREE_BYTES, Some(2), PLAIN),
        ("stock", 3, THREE_BYTES, Some(3), PLAIN),
        ("stock", 1, b"\0\0\0", Some(3), PLAIN),
        ("stock", 99, THREE_BYTES, Some(3), PLAIN),
        ("stock", 4, THREE_BYTES, Some(3), UNKNOWN),
        // It has no subject.
        ("copy", 1, THREE_BYTES, Some(2), "8192"),
        ("copy", 1, THREE_BYTES, Some(3), UNKNOWN),
        ("copy", 1, THREE_BYTES, None, UNKNOWN),
        ("copy", 2, THREE_BYTES, Some(2), PLAIN),
        ("east.orders", 1, THREE_BYTES, None, "8192"),
        ("backorders", 1, THREE_BYTES, None, UNKNOWN),
        // The subjects are named after records.
        ("any", 4, THREE_BYTES, Some(5), "8192"),
        ("any", 5, THREE_BYTES, Some(5), UNKNOWN),
        ("events", 6, THREE_BYTES, None, "8192"),
    ] {
        let shown = key(&shop().decoder, topic, &framed(id, payload), value_id).await;
        assert!(shown.contains(expected), "{topic}, {id}, {payload:?}, {value_id:?}: {shown}");
    }
}

#[tokio::test]
async fn a_longer_key_a_header_or_the_user_confirms_a_schema() {
    let (mock, number) = (shop(), framed(1, THREE_BYTES));
    assert_eq!(key(&mock.decoder, "copy", &framed(1, &[2]), None).await, "1");
    let requests = mock.requests();
    assert_eq!(key(&mock.decoder, "copy", &number, None).await, "8192");
    assert_eq!(mock.requests(), requests);
    assert!(key(&mock.decoder, "other", &number, None).await.contains(UNKNOWN));

    let eight_bytes = b"\x80\x80\x80\x80\x80\x80\x80\x01";
    let header = [header("__key_schema_id", framed(1, &[]))];
    assert_eq!(
        shown(mock.decoder.decode("stock", Field::Key, eight_bytes, &header).await),
        (1_u64 << 48).to_string()
    );

    let trusting =
        Decoder::new(Some(RegistryConfig { trusts_ids: true, ..mock.config }.into()), None).unwrap();
    assert_eq!(key(&trusting, "stock", &number, None).await, "8192");
}

#[tokio::test]
async fn other_plain_keys_and_values_are_not_taken_for_schema_ids() {
    let (mock, start) = (shop(), 1_700_000_000_000_i64.to_be_bytes());
    let windowed_long = [&framed(1, THREE_BYTES)[..], &start].concat();
    let windowed_int = [&7_i32.to_be_bytes()[..], &start].concat();
    for bytes in [&windowed_long[..], &windowed_int, &start, b"\0random UUID 16b", b"\x01a hash of 20 bytes."]
    {
        assert_eq!(key(&mock.decoder, "stock", bytes, None).await, PLAIN, "{bytes:?}");
    }
    assert!(key(&mock.decoder, "stock", &framed(99, b"text"), None).await.contains("has no schema 99"));

    for (topic, expected) in [("orders", "8192"), ("counts", PLAIN), ("copy", UNKNOWN)] {
        let shown = shown(mock.decoder.decode(topic, Field::Value, &framed(2, THREE_BYTES), &[]).await);
        assert!(shown.contains(expected), "{topic}: {shown}");
    }
}

#[tokio::test]
async fn subjects_that_cannot_be_read_are_no_evidence_and_no_outage() {
    for status in [403, 500] {
        let mock = Mock::new(move |path| {
            if path.contains("/versions") {
                (status, String::new())
            } else {
                (200, json!({"schema": "\"long\""}).to_string())
            }
        });
        assert!(key(&mock.decoder, "t", &framed(1, THREE_BYTES), None).await.contains(UNKNOWN));
        assert_eq!(mock.decode(2, &[2]).await, "1");
    }
}

#[tokio::test]
async fn the_schema_of_another_topic_has_a_warning_if_the_topic_has_its_own() {
    let mock = shop();
    for (topic, id, expected) in [("orders", 2, "1"), ("copy", 3, "1"), ("orders", 5, "1")] {
        assert_eq!(shown(mock.decoder.decode(topic, Field::Value, &framed(id, &[2]), &[]).await), expected);
    }
    let foreign = shown(mock.decoder.decode("orders", Field::Value, &framed(3, &[2]), &[]).await);
    assert!(
        foreign.starts_with("1schema 3 is registered under stock-value, not under orders-value"),
        "{foreign}"
    );
}

#[tokio::test]
async fn keys_may_end_in_a_window_of_kafka_streams() {
    let (start, end) = (1_700_000_000_000_i64.to_be_bytes(), 1_700_000_060_500_i64.to_be_bytes());
    let protobuf = Mock::protobuf("message K { int32 id = 1; }");
    let json = Mock::serving(json!({"schemaType": "JSON", "schema": "{}"}));
    let avro = Mock::avro(record("K", &[json!("int")]));
    for (mock, payload, inner) in [
        (&avro, &b"\x02"[..], r#"{"f0":1}"#),
        (&protobuf, b"\0\x08\x80\x01", r#"{"id":128}"#),
        (&json, b"7", "7"),
    ] {
        for (suffix, rest) in [
            (start.to_vec(), ""),
            ([&start[..], &[0; 4]].concat(), r#","sequence":0"#),
            ([end, start].concat(), r#","end":"2023-11-14T22:14:20.5Z""#),
        ] {
            let bytes = framed(1, &[payload, &suffix].concat());
            let expected = format!(r#"{{"key":{inner},"@window":{{"start":"2023-11-14T22:13:20Z"{rest}}}}}"#);
            assert_eq!(key(&mock.decoder, "t", &bytes, None).await, expected);
        }
    }
    for rest in [&b"8 bytes!"[..], &[start, end].concat(), &start[..7]] {
        let shown = key(&avro.decoder, "t", &framed(1, &[&[2], rest].concat()), None).await;
        assert!(shown.contains("longer than its schema"), "{shown}");
    }
    avro.rejects(&[&[2][..], &start].concat(), "longer than its schema").await;
}

fn header(name: &'static str, value: Vec<u8>) -> RecordHeader {
    RecordHeader { key: name.into(), value: Some(value[..].into()) }
}

/// A registry in which these contexts have a GUID. In each, the referenced price has another field, except in `.copy`.
/// Only `.eu` has the subject `t-value`, and the subjects of `.secret` cannot be read.
fn contexts(names: &'static [&str], ids_status: u16) -> Mock {
    Mock::new(move |path| {
        let refer = |name: &str| json!([{"name": name, "subject": name.to_lowercase(), "version": 1}]);
        let price =
            |field| json!({"type": "record", "name": "Price", "fields": [{"name": field, "type": "int"}]});
        let (path, query) = path.split_once('?').unwrap_or((path, ""));
        let body = match path.trim_start_matches("/contexts/.us") {
            "/contexts" => json!([".", ".eu", ".us"]),
            path if path.ends_with("/ids") => {
                let ids: Value = names.iter().map(|name| json!({"context": name, "id": 7})).collect();
                return (ids_status, ids.to_string());
            }
            path if path.starts_with("/schemas/guids/") => {
                json!({"schema": "\"Line\"", "references": refer("Line")})
            }
            "/schemas/ids/7/versions" if query.contains(".eu") => json!([{"subject": ":.eu:t-value"}]),
            "/schemas/ids/7/versions" if query.contains(".secret") => return (403, String::new()),
            "/schemas/ids/7/versions" => json!([{"subject": "other-value"}]),
            path if path.contains("line/") => {
                json!({"schema": record("Line", &[json!("Price")]).to_string(), "references": refer("Price")})
            }
            "/subjects/:.eu:price/versions/1" => json!({"schema": price("euro").to_string()}),
            "/subjects/:.us:price/versions/1" => json!({"schema": price("dollar").to_string()}),
            _ => json!({"schema": price("default").to_string()}),
        };
        (200, body.to_string())
    })
}

#[tokio::test]
async fn a_guid_takes_the_references_of_its_context() {
    let guid = [header("__value_schema_id", vec![1; 17])];
    for (names, ids_status, suffix, expected) in [
        (&["."][..], 200, "", "default"),
        (&[".us"], 200, "", "dollar"),
        (&[".", ".eu", ".us"], 200, "", "euro"),
        (&[".", ".eu", ".us"], 200, "/contexts/.us", "dollar"),
        (&[".eu"], 200, "/contexts/.us", "euro"),
        (&[".", ".copy"], 200, "", "default"),
        (&[".", ".us"], 200, "", "several contexts have"),
        (&[".us", ".secret"], 200, "", "several contexts have"),
        (&[".eu", ".secret"], 200, "", "several contexts have"),
        (&[".eu"], 403, "", "the context of its references is unknown"),
    ] {
        let config = contexts(names, ids_status).config;
        let decoder =
            Decoder::new(Some(RegistryConfig { urls: config.urls + suffix, ..config }.into()), None).unwrap();
        let decoding = decoder.decode("t", Field::Value, &[2], &guid).await;
        assert!(!matches!(&decoding, Some(Err(undecoded)) if !undecoded.may_be_valid));
        let shown = shown(decoding);
        assert!(shown.contains(expected), "{names:?}, {suffix}: {shown}");
    }
}
