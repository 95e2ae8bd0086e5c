//! Random requests, compactions and rollbacks, during which a client remembers the meaning of each id.

use std::collections::BTreeMap;

use proptest::collection::vec;
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::harness::{Registry, record, referring, replay, with};

#[derive(Debug, Clone)]
enum Step {
    Register { subject: u8, schema: Value },
    Import { subject: u8, schema: Value, id: i64, version: i32 },
    Delete { subject: u8, version: Option<u8>, permanent: bool },
    Compact { percent: usize, keep_tombstones: bool },
    RollBack { steps: usize },
}

fn step() -> impl Strategy<Value = Step> {
    let subject = || 0..3_u8;
    // Few texts, so that they recur. Subject 0 often holds the type that others refer to.
    let schema = || {
        prop_oneof![
            3 => (0..3).prop_map(|n| record("Base", &[(&format!("f{n}"), "int")])),
            2 => (1..3).prop_map(|version| referring("User", "Base", "s0", version)),
            1 => Just(referring("Outer", "User", "s1", 1)),
        ]
    };
    prop_oneof![
        12 => (subject(), schema()).prop_map(|(subject, schema)| Step::Register { subject, schema }),
        5 => (subject(), schema(), 1..8_i64, 0..3)
            .prop_map(|(subject, schema, id, version)| Step::Import { subject, schema, id, version }),
        14 => (subject(), proptest::option::of(1..3_u8), any::<bool>())
            .prop_map(|(subject, version, permanent)| Step::Delete { subject, version, permanent }),
        3 => (0..150_usize, any::<bool>())
            .prop_map(|(percent, keep_tombstones)| Step::Compact { percent: percent.min(100), keep_tombstones }),
        1 => (1..10_usize).prop_map(|steps| Step::RollBack { steps }),
    ]
}

/// The text of a version and of all that it refers to, unless some of them are gone.
fn meaning(all: &[Value], version: &Value) -> Option<String> {
    let mut text = version["schema"].to_string();
    for reference in version["references"].as_array().into_iter().flatten() {
        let is_target =
            |other: &&Value| ["subject", "version"].iter().all(|field| other[field] == reference[field]);
        text += &meaning(all, all.iter().find(is_target)?)?;
    }
    Some(text)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, max_shrink_time: 10_000, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn no_id_gets_a_second_meaning(steps in vec(step(), 20..60)) {
        let mut registry = Registry::new();
        registry.set_level("NONE");
        let mut snapshots = vec![registry.clone()];
        let mut meanings = BTreeMap::new();
        for (time, step) in steps.into_iter().enumerate() {
            match step {
                Step::Register { subject, schema } => {
                    let (status, body) = registry.send(&format!("POST /subjects/s{subject}/versions"), schema);
                    if status == 200 {
                        let found = registry.call(&format!("GET /schemas/ids/{}", body["id"]));
                        prop_assert_eq!(&found["schema"], &body["schema"]);
                    }
                }
                Step::Import { subject, schema, id, version } => {
                    registry.set_mode("IMPORT");
                    let body = with(schema, json!({ "id": id, "version": version }));
                    registry.send(&format!("POST /subjects/s{subject}/versions"), body);
                    registry.set_mode("READWRITE");
                }
                Step::Delete { subject, version, permanent } => {
                    let version = version.map_or_default(|version| format!("/versions/{version}"));
                    registry.send(&format!("DELETE /subjects/s{subject}{version}"), Value::Null);
                    registry.send(&format!("DELETE /subjects/s{subject}{version}?permanent={permanent}"), Value::Null);
                }
                Step::Compact { percent, keep_tombstones } => {
                    registry.compact_first(registry.log.len() * percent / 100, keep_tombstones);
                }
                Step::RollBack { steps } => {
                    registry = snapshots[snapshots.len().saturating_sub(steps + 1)].clone();
                    // The clock advances faster than ids are assigned.
                    registry.register_in(2 + time as u64, true, 100 + 3 * time as i64, &format!("After{time}"));
                }
            }
            let all = registry.call("GET /schemas?deleted=true");
            let all = all.as_array().unwrap();
            for version in all {
                if let Some(meaning) = meaning(all, version) {
                    let first = meanings.entry(version["id"].as_i64()).or_insert_with(|| meaning.clone());
                    prop_assert_eq!(first, &meaning, "id {}", version["id"]);
                }
            }
            snapshots.push(registry.clone());
        }
        prop_assert_eq!(&replay(&registry.log), &registry.state);
        registry.compact();
    }

    #[test]
    fn compaction_keeps_the_state_of_any_topic(
        records in vec((0..5_usize, 0..3_usize, 1..3, any::<bool>(), 0..6), 0..40),
        percent in 0..=100_usize,
    ) {
        let mut registry = Registry::new();
        for (kind, subject, version, spaced, value) in records {
            let keytype = ["SCHEMA", "SCHEMA", "DELETE_SUBJECT", "CLEAR_SUBJECT", "CONFIG"][kind];
            let subject = [Some("a"), Some("b"), None][subject];
            let key = json!({ "keytype": keytype, "subject": subject, "version": (kind < 2).then_some(version) });
            let value = match value {
                0 => Value::Null,
                1 => json!("malformed"),
                _ => json!({ "id": value, "version": version, "schema": "\"int\"", "deleted": value == 2 }),
            };
            registry.foreign(&if spaced { format!("{key:#}") } else { key.to_string() }, value);
        }
        registry.compact_first(registry.log.len() * percent / 100, false);
        registry.compact();
    }
}
