//! Protobuf schemas from local files.

use chronik_log::RecordHeader;
use chronik_schema::{Decoder, Field, MessageChoice, Prefix, ProtoFiles};
use prost::Message;
use prost_reflect::prost_types::FileDescriptorSet;

use crate::search::check;

const ORDER: &str = r#"syntax = "proto3";
package shop;
import "common/customer.proto";
import "google/protobuf/timestamp.proto";
import "validate/validate.proto";
message Order { uint64 id = 1 [(validate.rules).uint64.gt = 0]; common.Customer customer = 2; google.protobuf.Timestamp at = 3; }
"#;
const CUSTOMER: &str = "syntax = 'proto3';\npackage common;\nmessage Customer { string name = 1; }\nmessage Key { int32 n = 1; }\n";
const PAYLOAD: &[u8] = b"\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01\x12\x05\x0a\x03Ada\x1a\x02\x08\x3c";
const JSON: &str = r#"{"id":"18446744073709551615","customer":{"name":"Ada"},"at":"1970-01-01T00:01:00Z"}"#;

fn load(files: &[(&str, &[u8])], messages: &[&str]) -> anyhow::Result<Decoder> {
    load_with(files, messages, None)
}

/// Writes the files, and loads the first. `include` is an import path. A message is `[TOPIC=]NAME`, or `key:NAME`.
pub(crate) fn load_with(
    files: &[(&str, &[u8])],
    messages: &[&str],
    prefix: Option<Prefix>,
) -> anyhow::Result<Decoder> {
    let directory = tempfile::tempdir().unwrap();
    let include = directory.path().join("include");
    std::fs::create_dir(&include).unwrap();
    for (name, content) in files {
        let path = directory.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, content).unwrap();
    }
    let choice = |text: &&str| {
        let (field, text) =
            text.strip_prefix("key:").map_or((Field::Value, *text), |rest| (Field::Key, rest));
        let (topic, name) =
            text.split_once('=').map_or((None, text), |(topic, name)| (Some(topic.to_owned()), name));
        MessageChoice { topic, field, name: name.to_owned() }
    };
    let (files, messages) = (vec![directory.path().join(files[0].0)], messages.iter().map(choice).collect());
    Decoder::new(None, Some(ProtoFiles { files, import_paths: vec![include], messages, prefix }))
}

fn shop(messages: &[&str]) -> anyhow::Result<Decoder> {
    load(
        &[("order.proto", ORDER.as_bytes()), ("include/common/customer.proto", CUSTOMER.as_bytes())],
        messages,
    )
}

async fn decode(decoder: &Decoder, topic: &str, field: Field, bytes: &[u8]) -> Option<String> {
    let outcome = decoder.decode(topic, field, bytes, &[]).await?;
    Some(outcome.map_or_else(|undecoded| undecoded.error, |decoded| decoded.data.to_string()))
}

#[tokio::test]
async fn text_and_descriptor_sets_decode_values_with_and_without_framing() {
    let windows = |text: &str| format!("\u{feff}{}", text.replace('\n', "\r\n")).into_bytes();
    let parsed = |name, text| protox_parse::parse(name, text).unwrap();
    let file = vec![parsed("common/customer.proto", CUSTOMER), parsed("order.proto", ORDER)];
    let set = FileDescriptorSet { file }.encode_to_vec();
    let utf16: Vec<u8> = format!("\u{feff}{CUSTOMER}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let latin1 = [b"// gr\xf6\xdfe\n", CUSTOMER.as_bytes()].concat();
    for decoder in [
        shop(&[]),
        shop(&["Order"]),
        load(
            &[("order.proto", &windows(ORDER)), ("common/customer.proto", &windows(CUSTOMER))],
            &[".shop.Order"],
        ),
        load(&[("order.proto", ORDER.as_bytes()), ("common/customer.proto", &latin1)], &[]),
        load(&[("order.proto", ORDER.as_bytes()), ("common/customer.proto", &utf16)], &[]),
        load(&[("shop.binpb", &set)], &[]),
        load(&[("shop.binpb", &set)], &["shop.Order"]),
    ] {
        let decoder = decoder.unwrap();
        for prefix in [&b""[..], b"\0\0\0\0\x07\0", b"\0\0\0\0\x07\x02\0"] {
            let bytes = [prefix, PAYLOAD].concat();
            assert_eq!(decode(&decoder, "t", Field::Value, &bytes).await.unwrap(), JSON);
        }
        let header =
            RecordHeader { key: "__value_schema_id".into(), value: Some(b"\0\0\0\0\x07\0"[..].into()) };
        let decoded = decoder.decode("t", Field::Value, PAYLOAD, &[header]).await.unwrap().unwrap();
        assert!(decoded.local && decoded.schema_id.is_some() && decoded.data.get() == JSON);
        assert_eq!(decode(&decoder, "t", Field::Key, b"order-17").await, None);
    }
}

#[tokio::test]
async fn a_message_type_applies_to_its_topic_and_to_keys_or_values() {
    let decoder = shop(&["orders=Order", "key:Key"]).unwrap();
    assert_eq!(decode(&decoder, "orders", Field::Value, PAYLOAD).await.unwrap(), JSON);
    assert_eq!(decode(&decoder, "other", Field::Value, PAYLOAD).await, None);
    assert_eq!(decode(&decoder, "other", Field::Key, b"\x08\x05").await.unwrap(), r#"{"n":5}"#);
    let decoder = shop(&["Customer", "orders=Order"]).unwrap();
    assert_eq!(decode(&decoder, "orders", Field::Value, PAYLOAD).await.unwrap(), JSON);
    assert!(
        decode(&decoder, "t", Field::Value, PAYLOAD).await.unwrap().contains("cannot be read as Protobuf")
    );

    let two = load(&[("customer.proto", CUSTOMER.as_bytes())], &[]).unwrap();
    assert!(decode(&two, "t", Field::Value, b"\x08\x05").await.unwrap().contains("pass --proto-message"));
    assert_eq!(decode(&two, "t", Field::Value, b"\0\0\0\0\x07\x02\x02\x08\x05").await.unwrap(), r#"{"n":5}"#);
}

#[tokio::test]
async fn decoded_fields_are_searched() {
    let decoder = shop(&[]).unwrap();
    let yes =
        "id=18446744073709551615 id>18446744073709551614 customer.name>=Ada at=1970-01-01T00:01:00.000Z";
    check(Some(&decoder), PAYLOAD, &[("yes", yes), ("no", "id=18446744073709551614 at>1970-01-02")]).await;
    check(Some(&decoder), &PAYLOAD[..14], &[("cannot be read as Protobuf", "id>1")]).await;
}

#[tokio::test]
async fn deeply_nested_records_are_rejected() {
    let decoder = load(&[("a.proto", b"syntax = 'proto3'; message A { A a = 1; }")], &[]).unwrap();
    let mut payload = Vec::new();
    for _ in 0..5_000 {
        let mut outer = vec![0x0a];
        prost::encoding::encode_varint(payload.len() as u64, &mut outer);
        payload = [outer, payload].concat();
    }
    assert!(decode(&decoder, "t", Field::Value, &payload).await.unwrap().contains("recursion limit"));
}

#[test]
fn unusable_files_and_names_are_rejected_with_the_cause() {
    let one = |name, content: &[u8]| load(&[(name, content)], &[]);
    let nested = format!("{}{}", "message A {".repeat(50_000), "}".repeat(50_000));
    let twins = b"message A { message N {} } message B { message N {} }";
    let chain: Vec<_> =
        (0..600).map(|n| (format!("{n}.proto"), format!("import '{}.proto';", n + 1))).collect();
    let chain: Vec<_> = chain.iter().map(|(name, text)| (name.as_str(), text.as_bytes())).collect();
    let absent = |files, import_paths| {
        Decoder::new(None, Some(ProtoFiles { files, import_paths, ..ProtoFiles::default() }))
    };
    for (outcome, cause) in [
        (one("order.proto", ORDER.as_bytes()), "the import \"common/customer.proto\" of"),
        (one("a.proto", b"syntax = 'proto3';\r\n\r\nmessage A { int32 }"), "a.proto:3: expected"),
        (one("a.proto", b"message A { optional B b = 1; }"), "'B' is not defined"),
        (one("a.proto", b"import '../b.proto';"), "a.proto:1: an import must be a relative path"),
        (one("a.proto", b"edition = '2023';"), "not editions"),
        (one("a.proto", nested.as_bytes()), "recursion limit"),
        (one("a.proto", &vec![b' '; 17 << 20]), "exceed 16 MiB"),
        (one("a.txt", CUSTOMER.as_bytes()), "is not a descriptor set"),
        (one("a.binpb", b""), "is not a descriptor set"),
        (
            load(&[("a.proto", b"import 'b.proto';"), ("b.proto", b"import 'a.proto';")], &[]),
            "imports itself",
        ),
        (load(&chain, &[]), "more than 512 files"),
        (load(&[("a.proto", twins)], &["N"]), "use one of A.N, B.N"),
        (shop(&["Ordre"]), "no message Ordre; did you mean Order?"),
        (shop(&["Invoice\x1b"]), r"Invoice\u001b; they have common.Customer, common.Key, shop.Order"),
        (shop(&["Order", "Key"]), "write TOPIC=NAME"),
        (absent(vec!["absent.proto".into()], vec![]), "cannot read absent.proto"),
        (absent(vec!["absent.proto".into()], vec!["absent".into()]), "absent is not a directory"),
    ] {
        let error = outcome.unwrap_err().to_string();
        assert!(error.contains(cause), "{cause}: {error}");
    }
}
