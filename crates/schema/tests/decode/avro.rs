//! Avro schemas and payloads at the edge of what is valid. `tests/cluster/test_avro.py` compares valid ones with Java.

use serde_json::{Value, json};

use crate::subjects::{Entry, registry};
use crate::{Mock, record};

fn named(name: &str, field: &str, kind: Value) -> Value {
    json!({"type": "record", "name": name, "fields": [{"name": field, "type": kind}]})
}

/// A union of two event types, each of which defines or refers to an address.
fn events(ordered: Entry, shipped: Entry) -> Mock {
    registry([
        Entry::new("t-value", json!(["Ordered", "Shipped", "int"]))
            .refer("Ordered", "ordered", 1)
            .refer("Shipped", "shipped", 1),
        ordered,
        shipped,
        Entry::new("address", named("Address", "city", json!("int"))),
        Entry::new("address", named("Address", "zip", json!("int"))),
    ])
}

#[tokio::test]
async fn a_type_may_be_defined_again_with_the_same_meaning() {
    let mut documented = named("Address", "city", json!({"type": "int"}));
    documented["doc"] = "Where it goes".into();
    let mock = events(
        Entry::new("ordered", named("Ordered", "to", named("Address", "city", json!("int")))),
        Entry::new("shipped", named("Shipped", "from", documented)),
    );
    assert_eq!(mock.decode(1, &[0, 2]).await, r#"{"to":{"city":1}}"#);
    assert_eq!(mock.decode(1, &[2, 2]).await, r#"{"from":{"city":1}}"#);
}

#[tokio::test]
async fn a_record_with_a_type_that_has_two_meanings_is_not_decoded() {
    let event = |name: &str, version| {
        Entry::new(&name.to_lowercase(), named(name, "to", json!("Address")))
            .refer("Address", "address", version)
    };
    let mock = events(event("Ordered", 1), event("Shipped", 2));
    let places = "in Address (version 1 of subject address) and in Address (version 2 of subject address)";
    mock.rejects(&[0, 2], places).await;
    mock.rejects(&[2, 2], places).await;
    assert_eq!(mock.decode(1, &[4, 2]).await, "1");

    let price = |scale| {
        named(
            "Price",
            "net",
            json!({"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": scale}),
        )
    };
    Mock::avro(record("R", &[price(2), price(3)]))
        .rejects(&[2, 1, 2, 1], "Price has different definitions")
        .await;
}

#[tokio::test]
async fn an_error_names_the_reference_that_has_it() {
    let good = || Entry::new("shipped", record("Shipped", &[]));
    let ordered = |kind| Entry::new("ordered", named("Ordered", "to", kind));
    for (faulty, reason) in [
        (ordered(json!("Absent")), ": the type Absent is not defined"),
        (ordered(json!({"type": "map"})), r#": a type "map" has no "values""#),
        (ordered(json!("int")).refer("Gone", "gone", 7), " refers to version 7 of subject gone"),
    ] {
        events(faulty, good())
            .rejects(&[2], &format!("Ordered (version 1 of subject ordered){reason}"))
            .await;
    }
}

#[tokio::test]
async fn names_are_resolved_as_in_java() {
    let bare = json!({"type": "enum", "name": "E", "namespace": "", "symbols": ["BARE"]});
    let inner = json!({"type": "enum", "name": "E", "symbols": ["INNER"]});
    for (types, expected) in [
        ([json!("E"), inner.clone(), json!("shop.E")], ["INNER", "INNER", "INNER"]),
        ([bare.clone(), json!("E"), json!({"type": "E"})], ["BARE", "BARE", "BARE"]),
        ([bare.clone(), json!("E"), inner.clone()], ["BARE", "BARE", "INNER"]),
        ([bare.clone(), inner.clone(), json!("E")], ["BARE", "INNER", "INNER"]),
        ([bare, inner, json!(".E")], ["BARE", "INNER", "BARE"]),
    ] {
        let decoded = Mock::avro(record("shop.R", &types)).decode(1, &[0, 0, 0]).await;
        assert_eq!(
            decoded,
            json!({"f0": expected[0], "f1": expected[1], "f2": expected[2]}).to_string(),
            "{types:?}"
        );
    }
}

#[tokio::test]
async fn a_name_within_its_own_record_is_decoded_unless_writers_disagree_on_it() {
    let inner = named("shop.Inner", "next", json!(["null", "Node"]));
    let around = Mock::avro(named("Node", "inner", inner));
    assert_eq!(around.decode(1, &[2, 0]).await, r#"{"inner":{"next":{"inner":{"next":null}}}}"#);

    let twins =
        Mock::avro(record("R", &[record("Node", &[]), named("shop.Node", "next", json!(["null", "Node"]))]));
    assert_eq!(twins.decode(1, &[0]).await, r#"{"f0":{},"f1":{"next":null}}"#);
    twins.rejects(&[2, 0], "a name within shop.Node can mean").await;
    Mock::avro(named("Node", "other", json!("shop.Node"))).rejects(&[], "shop.Node is not defined").await;
}

#[tokio::test]
async fn names_are_not_copied_without_limit() {
    let fixed = |n, size| json!({"type": "fixed", "name": format!("F{n}"), "size": size});
    let union = |count| (0..count).map(|n| fixed(n, 0)).collect::<Value>();
    assert_eq!(Mock::avro(union(50_000)).decode(1, &[0]).await, r#""""#);
    Mock::avro(union(50_001)).rejects(&[0], "more than 50000 named types").await;

    // A copy of the reference's name for each conflict would take 20 GB.
    let conflicts = (0..20_000).flat_map(|n| [fixed(n, 0), fixed(n, 1)]).collect();
    let root = Entry::new("t-value", json!("int")).refer(&"n".repeat(1 << 20), "conflicts", 1);
    assert_eq!(registry([root, Entry::new("conflicts", conflicts)]).decode(1, &[2]).await, "1");
}

#[tokio::test]
async fn unions_within_unions_do_not_overflow_the_stack() {
    let unions = (0..120).fold(json!("R"), |inner, _| json!([inner]));
    Mock::avro(record("R", &[unions])).rejects(&vec![0; 100_000], "levels deep").await;
}

#[tokio::test]
async fn invalid_text_hides_neither_fields_nor_entries() {
    let mock = Mock::avro(record("R", &[json!("string"), json!({"type": "map", "values": "int"})]));
    assert_eq!(
        mock.decode(1, b"\x04K\xf6\x02\x02\xf6\x02\0").await,
        "{\"f0\":\"K\u{fffd}\",\"f1\":{\"\u{fffd}F6\":1}}"
    );
    assert_eq!(
        mock.decode(1, b"\0\x08\x02\xf6\x02\x02k\x04\x02\xe4\x06\x02k\x08\0").await,
        "{\"f0\":\"\",\"f1\":{\"k\":4,\"\u{fffd}E4\":3,\"\u{fffd}F6\":1}}"
    );
}

#[tokio::test]
async fn bytes_that_no_writer_produces_are_rejected() {
    for (kind, payload, reason) in [
        (json!("boolean"), &b"\x02"[..], "neither 0 nor 1"),
        (json!("int"), b"\x80\x80\x80\x80\x10", "more than 32 bits"),
        (json!("long"), b"\x80\x80\x80\x80\x80\x80\x80\x80\x80\x02", "more than 64 bits"),
        (json!("string"), b"\x01", "negative"),
        (json!(["null"]), b"\x02", "no such branch"),
        (json!({"type": "enum", "name": "E", "symbols": ["A"]}), b"\x01", "no such symbol"),
        (json!({"type": "bytes", "logicalType": "big-decimal"}), b"\x02\x01", "big-decimal is not valid"),
    ] {
        Mock::avro(record("R", &[kind])).rejects(payload, reason).await;
    }
}

#[tokio::test]
async fn replaced_map_entries_count_towards_the_limit() {
    let long = json!({"type": "enum", "name": "E", "symbols": ["s".repeat(256)]});
    let maps = json!({"type": "array", "items": {"type": "map", "values": {"type": "array", "items": long}}});
    // Each map has a value of a megabyte, and then an empty one under the same key.
    let map = [&[4, 0][..], &crate::varint(2 * 4096), &[0; 4096], &[0, 0, 0, 0]].concat();
    Mock::avro(maps).rejects(&[&[2 * 40][..], &map.repeat(40), &[0]].concat(), "larger than 32 MiB").await;
}
