//! The ways in which an id could get a second meaning.

use serde_json::json;

use crate::harness::{Registry, record, referring, with};

#[test]
fn a_deleted_id_returns_only_for_the_same_schema() {
    let mut registry = Registry::new();
    let id = registry.register("s", record("Old", &[]));
    registry.purge("s");
    registry.compact();
    assert_eq!(registry.register("s", record("New", &[])), id + 1);
    assert_eq!(registry.clone().register("t", record("Old", &[])), id);

    registry.set_mode("IMPORT");
    for taken in [id, id + 1] {
        registry.fails(
            "POST /subjects/t/versions?force=true",
            with(record("Other", &[]), json!({ "id": taken })),
            42205,
        );
    }
    assert_eq!(registry.register("t", with(record("Old", &[]), json!({ "id": id }))), id);
}

#[test]
fn a_version_that_a_readable_id_refers_to_is_not_given_to_another_schema() {
    let mut registry = Registry::new();
    registry.register("money", record("Money", &[("cents", "int")]));
    let order = registry.register("order", referring("Order", "Money", "money", 1));
    registry.call("DELETE /subjects/order");
    registry.purge("money");
    registry.compact();
    let (line, other) = ("POST /subjects/money/versions", record("Money", &[("euros", "double")]));
    assert_eq!(registry.clone().ok(line, other.clone())["version"], 2);
    assert_eq!(registry.clone().ok(line, record("Money", &[("cents", "int")]))["version"], 1);

    let mut importing = registry.clone();
    importing.set_mode("IMPORT");
    importing.fails(
        &format!("{line}?force=true"),
        with(other.clone(), json!({ "id": 50, "version": 1 })),
        42205,
    );

    // Without the referring schema, the number is free. The same text then means something else.
    registry.call("DELETE /subjects/order?permanent=true");
    assert_eq!(registry.ok(line, other)["version"], 1);
    assert_ne!(registry.register("order", referring("Order", "Money", "money", 1)), order);
}

#[test]
fn an_import_cannot_make_a_schema_refer_to_itself() {
    let mut registry = Registry::new();
    registry.register("s", record("R", &[]));
    registry.set_mode("IMPORT");
    registry.fails(
        "POST /subjects/s/versions",
        with(referring("S", "R", "s", 1), json!({ "id": 5, "version": 1 })),
        42201,
    );
}

#[test]
fn a_restart_from_older_disks_skips_the_lost_ids() {
    let mut registry = Registry::new();
    assert_eq!(registry.register_in(1, true, 1000, "A"), 1001);
    let mut snapshot = registry.clone();
    assert_eq!(registry.register_in(1, false, 2000, "B"), 1002);
    assert_eq!(snapshot.register_in(1, true, 3000, "C"), 3001);
    let length = snapshot.log.len();
    assert_eq!((snapshot.register_in(2, true, 4000, "C"), snapshot.log.len()), (3001, length));
}

#[test]
fn a_new_lineage_skips_a_burst_and_guards_the_lost_ids() {
    let mut registry = Registry::new();
    registry.register_in(1, true, 1000, "A");
    registry.compact();
    assert_eq!(registry.register_in(2, false, 1000, "B"), 101_001);
    assert_eq!(Registry::new().register_in(2, false, 1000, "B"), 101_001);

    registry.set_mode("IMPORT");
    let lost = with(record("Lost", &[]), json!({ "id": 1002 }));
    assert!(registry.fails("POST /subjects/t/versions", lost.clone(), 42205).contains("force=true"));
    registry.ok("POST /subjects/t/versions?force=true", lost);
}

#[test]
fn a_restart_from_older_disks_skips_the_lost_ids_also_ahead_of_the_clock() {
    let mut registry = Registry::new();
    assert_eq!(registry.register_in(2, true, 1000, "A"), 101_001);
    let mut snapshot = registry.clone();
    assert_eq!(registry.register_in(2, false, 1010, "B"), 101_002);
    assert_eq!(snapshot.register_in(2, true, 1020, "C"), 101_021);
}

#[test]
fn a_clock_that_is_wrong_again_and_again_does_not_use_up_the_ids() {
    let mut registry = Registry::new();
    let times = [0, 1 << 40].into_iter().cycle().take(20).enumerate();
    let ids: Vec<_> =
        times.map(|(n, seconds)| registry.register_in(1, true, seconds, &format!("R{n}"))).collect();
    assert!(ids.is_sorted() && ids[19] < 1_700_000_000, "{ids:?}");
}

#[test]
fn repeated_rollbacks_differ_also_above_imported_ids() {
    let mut registry = Registry::new();
    registry.set_mode("IMPORT");
    registry.register("s", with(record("R", &[]), json!({ "id": 900_000_000 })));
    registry.set_mode("READWRITE");
    let first = registry.clone().register_in(2, true, 1000, "A");
    assert_eq!((first, registry.register_in(3, true, 1060, "B")), (900_101_001, 900_101_061));
}

#[test]
fn ids_and_versions_do_not_overflow() {
    let mut registry = Registry::new();
    registry.set_mode("IMPORT");
    registry.register("s", with(record("R", &[]), json!({ "id": i32::MAX, "version": i32::MAX })));
    assert!(
        registry
            .fails("POST /subjects/s/versions", with(record("S", &[]), json!({ "id": 1 })), 42205)
            .contains("highest")
    );
    registry.set_mode("READWRITE");
    assert!(registry.fails("POST /subjects/t/versions", record("T", &[]), 42205).contains("highest"));
}

#[test]
fn two_schemas_cannot_share_a_guid() {
    let mut registry = Registry::new();
    let body = |key: &str, value: &str| {
        with(record("R", &[]), json!({ "metadata": { "properties": { key: value } } }))
    };
    registry.register("s", body("ab", "c"));
    assert!(registry.fails("POST /subjects/t/versions", body("a", "bc"), 42201).contains("GUID"));
}
