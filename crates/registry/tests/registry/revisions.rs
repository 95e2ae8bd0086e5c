//! Undoing changes by their revisions.

use chronik_registry::{Error, Revision};
use serde_json::json;

use crate::harness::{EVERYTHING, Registry, record, referring};

/// Makes a change of a subject. Returns its revision as the audit log would.
fn revised(registry: &mut Registry, subject: &str, change: impl FnOnce(&mut Registry)) -> Revision {
    let before = registry.state.clone();
    change(registry);
    let revision = Revision::between(&before, &registry.state, Some(&subject.into()));
    serde_json::from_str(&serde_json::to_string(&revision).unwrap()).unwrap()
}

fn undo(registry: &mut Registry, revision: &Revision) -> Result<usize, Error> {
    let changes = revision.inverse(&registry.state)?;
    for change in &changes {
        registry.append(registry.state.plan(change, EVERYTHING, usize::MAX)?.records);
    }
    Ok(changes.len())
}

#[test]
fn a_permanent_deletion_is_undone_with_the_same_ids_and_settings() {
    let mut registry = Registry::new();
    registry.ok("PUT /config/s", json!({ "compatibility": "NONE" }));
    for name in ["A", "B", "C"] {
        registry.register("s", record(name, &[]));
    }
    registry.call("DELETE /subjects/s/versions/2");
    let read =
        |registry: &mut Registry| ["GET /schemas?deleted=true", "GET /config/s"].map(|it| registry.call(it));
    let before = read(&mut registry);
    let revision = revised(&mut registry, "s", |registry| registry.purge("s"));
    registry.compact();
    assert_eq!(undo(&mut registry, &revision), Ok(4));
    assert_eq!(read(&mut registry), before);
    assert_eq!(undo(&mut registry, &revision), Ok(0));
}

#[test]
fn a_registration_is_only_soft_deleted() {
    let mut registry = Registry::new();
    let revision = revised(&mut registry, "s", |registry| _ = registry.register("s", record("R", &[])));
    assert_eq!((undo(&mut registry, &revision), undo(&mut registry, &revision)), (Ok(1), Ok(0)));
    assert_eq!(registry.call("GET /subjects"), json!([]));
    registry.call("GET /schemas/ids/1");
}

#[test]
fn a_version_whose_number_or_references_have_changed_stays_deleted() {
    let mut registry = Registry::new();
    registry.register("money", record("Money", &[("cents", "int")]));
    registry.register("order", referring("Order", "Money", "money", 1));
    let order = revised(&mut registry, "order", |registry| registry.purge("order"));
    let money = revised(&mut registry, "money", |registry| registry.purge("money"));
    assert!(matches!(undo(&mut registry, &order), Err(Error::MissingReference(_))));
    registry.register("money", record("Money", &[("euros", "double")]));
    assert!(matches!(undo(&mut registry, &money), Err(Error::ChangedSince(_))));
    assert!(matches!(undo(&mut registry, &order), Err(Error::NotPermitted(_))));
}

#[test]
fn a_read_only_mode_does_not_prevent_its_own_undo() {
    let mut registry = Registry::new();
    let revision = revised(&mut registry, "s", |registry| {
        registry.ok("PUT /config/s", json!({ "compatibility": "FULL" }));
        registry.ok("PUT /mode/s", json!({ "mode": "READONLY" }));
    });
    assert_eq!(undo(&mut registry, &revision), Ok(2));
    assert_eq!(registry.state, Registry::new().state);
}
