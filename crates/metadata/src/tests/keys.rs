//! API keys: which are valid, and what survives in the snapshot.

use chronik_acl::Role;

use super::*;

fn key(id: &str) -> AccessKey {
    AccessKey {
        allow: [].into(),
        id: id.into(),
        name: "the dashboard".into(),
        role: Role::Read,
        hash: "0a".repeat(32),
        created_at_ms: 1_000,
        created_by: "bootstrap".into(),
        expires_at_ms: None,
        principal: None,
    }
}

fn creation(key: AccessKey) -> Command {
    Command::CreateKey { key }
}

fn revocation(id: &str) -> Command {
    Command::RevokeKey { id: id.into() }
}

#[test]
fn a_repeated_proposal_does_nothing_and_another_key_of_that_id_is_rejected() {
    let mut image = cluster(1);
    assert_eq!(image.apply(creation(key("k1"))), Ok(Outcome::KeyCreated));
    assert_eq!(image.apply(creation(key("k1"))), Ok(Outcome::KeyCreated));
    assert_eq!(refusal(&mut image, creation(AccessKey { role: Role::Admin, ..key("k1") })), "key_exists");
    assert_eq!(image.keys().values().collect::<Vec<_>>(), [&key("k1")]);
    for _ in 0..2 {
        assert_eq!(image.apply(revocation("k1")), Ok(Outcome::KeyRevoked));
        assert!(image.keys().is_empty());
    }
}

#[test]
fn what_could_never_open_anything_is_rejected() {
    let mut image = cluster(1);
    for bad in [
        key(""),
        key("a.b"),
        key(FIRST_KEY),
        key(&"k".repeat(201)),
        AccessKey { name: "n".repeat(201), ..key("k1") },
        AccessKey { hash: String::new(), ..key("k1") },
        AccessKey { hash: "0A".repeat(32), ..key("k1") },
    ] {
        assert_eq!(refusal(&mut image, creation(bad)), "invalid_request");
    }
}

#[test]
fn the_generated_key_can_be_revoked_and_no_other_is_generated() {
    let mut image = cluster(1);
    let draw = |key: &str| Command::SetAdminKey { key: AdminKey::new(key) };
    image.apply(draw("secret")).unwrap();
    assert!(!image.admin_key().unwrap().is_revoked());
    assert_eq!(image.apply(revocation(FIRST_KEY)), Ok(Outcome::KeyRevoked));
    let json = serde_json::to_string(&image).unwrap();
    assert!(!json.contains("secret"), "{json}");
    let mut restored: MetadataImage = serde_json::from_str(&json).unwrap();
    let Ok(Outcome::AdminKey { key }) = restored.apply(draw("other")) else { panic!("no key") };
    assert!(key.is_revoked() && restored.admin_key().unwrap().is_revoked());
}

#[test]
fn there_is_a_limit() {
    let mut image = cluster(1);
    for n in 0..MAX_KEYS {
        image.apply(creation(key(&format!("k{n}")))).unwrap();
    }
    assert_eq!(refusal(&mut image, creation(key("more"))), "limit_reached");
    assert_eq!(image.apply(creation(key("k0"))), Ok(Outcome::KeyCreated), "a repetition is no new key");
}

#[test]
fn keys_are_in_the_snapshot_and_their_commands_are_readable_json() {
    let mut image = cluster(1);
    image.apply(creation(key("k1"))).unwrap();
    let json = serde_json::to_string(&image).unwrap();
    assert_eq!(serde_json::from_str::<MetadataImage>(&json).unwrap(), image);
    let json = serde_json::to_string(&creation(key("k1"))).unwrap();
    assert_eq!(serde_json::from_str::<Command>(&json).unwrap(), creation(key("k1")));
    let json = serde_json::to_string(&revocation("k1")).unwrap();
    assert_eq!(json, r#"{"type":"revoke_key","id":"k1"}"#);
}

#[test]
fn only_an_expiring_key_needs_nodes_that_know_expiry() {
    assert_eq!(crate::level_of(&creation(AccessKey { expires_at_ms: Some(2_000), ..key("k1") })), 18);
    assert_eq!(crate::level_of(&creation(key("k1"))), crate::FIRST_LEVEL);
    assert!(!serde_json::to_string(&key("k1")).unwrap().contains("expires"));
}

#[test]
fn a_bound_key_needs_nodes_that_know_bindings_and_keeps_its_principal() {
    let bound = AccessKey { principal: Some("User:a".into()), expires_at_ms: Some(2_000), ..key("k1") };
    assert_eq!(crate::level_of(&creation(bound.clone())), 19);
    let mut json = serde_json::json!(bound);
    assert_eq!(serde_json::from_value::<AccessKey>(json.clone()).unwrap(), bound);
    assert!(!serde_json::to_string(&key("k1")).unwrap().contains("principal"));
    // An older version treats `principal` as this one treats any unknown field.
    json["later"] = true.into();
    assert!(serde_json::from_value::<AccessKey>(json).is_err());
}
