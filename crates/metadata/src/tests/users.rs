//! Users and their credentials.

use chronik_sasl::{MIN_ITERATIONS, ScramCredential, ScramMechanism, UserChange};

use super::*;

fn set_password(user: &str, mechanism: ScramMechanism, salted: &[u8]) -> UserChange {
    let salt = b"salt".to_vec();
    let credential = ScramCredential::from_salted_password(mechanism, salted, salt, MIN_ITERATIONS).unwrap();
    UserChange::Set { user: user.into(), credential }
}

/// What is kept of alice's password.
pub(super) fn credential(password: &str) -> ScramCredential {
    let salt = b"salt".to_vec();
    ScramCredential::from_password(ScramMechanism::Sha256, password, salt, MIN_ITERATIONS).unwrap()
}

/// Gives alice a new password, beside which the old one counts for a while.
pub(super) fn replace_password(old: &ScramCredential, new: &str) -> Command {
    alter(&[UserChange::Set { user: "alice".into(), credential: old.replaced(new, 0, 100).unwrap() }])
}

fn alter(changes: &[UserChange]) -> Command {
    Command::AlterUsers { changes: changes.to_vec(), hiding_key: HidingKey::new([7; 32]) }
}

fn remove(user: &str, mechanism: ScramMechanism) -> UserChange {
    UserChange::Remove { user: user.into(), mechanism }
}

fn modern() -> MetadataImage {
    let mut image = cluster(1);
    image.apply(Command::RaiseLevel { level: 3 }).unwrap();
    image
}

#[test]
fn a_user_has_a_credential_for_each_mechanism_and_goes_with_the_last() {
    let mut image = modern();
    let [sha256, sha512] = ScramMechanism::ALL;
    let both = alter(&[set_password("alice", sha256, b"one"), set_password("alice", sha512, b"one")]);
    assert_eq!(image.apply(both), Ok(Outcome::UsersAltered));
    assert_eq!(image.users()["alice"].len(), 2);
    let before = image.users()["alice"][&sha256].clone();
    image.apply(alter(&[set_password("alice", sha256, b"two")])).unwrap();
    assert_ne!(image.users()["alice"][&sha256], before, "another password");
    image.apply(alter(&[remove("alice", sha256), remove("alice", sha256), remove("bob", sha512)])).unwrap();
    image.apply(alter(&[remove("alice", sha512)])).unwrap();
    assert!(image.users().is_empty());
}

#[test]
fn an_old_password_is_kept_from_level_5_on() {
    let (mut image, one) = (modern(), credential("one"));
    let set = alter(&[UserChange::Set { user: "alice".into(), credential: one.clone() }]);
    assert_eq!(level_of(&set), 3);
    image.apply(set.clone()).unwrap();
    let replace = replace_password(&one, "two");
    assert_eq!(refusal(&mut image, replace.clone()), "feature_level_too_low");

    image.apply(Command::RaiseLevel { level: 5 }).unwrap();
    for _ in 0..2 {
        image.apply(replace.clone()).unwrap();
        assert!(image.users()["alice"][&ScramMechanism::Sha256].verifies("one", 99));
    }
    image.apply(set).unwrap();
    assert!(!image.users()["alice"][&ScramMechanism::Sha256].has_previous());
}

#[test]
fn a_password_that_somebody_has_ended_meanwhile_does_not_come_back() {
    let (mut image, leaked) = (modern(), credential("leaked"));
    image.apply(Command::RaiseLevel { level: 5 }).unwrap();
    let set = |credential| alter(&[UserChange::Set { user: "alice".into(), credential }]);
    image.apply(set(leaked.clone())).unwrap();
    image.apply(set(credential("another"))).unwrap();
    assert_eq!(refusal(&mut image, replace_password(&leaked, "new")), "stale_password");
}

#[test]
fn all_changes_are_made_or_none() {
    let mut image = modern();
    let fine = set_password("alice", ScramMechanism::Sha256, b"one");
    let nameless = set_password("", ScramMechanism::Sha256, b"one");
    assert_eq!(refusal(&mut image, alter(&[fine, nameless])), "invalid_request");
}

#[test]
fn the_key_that_hides_who_exists_is_generated_once_and_kept() {
    let mut image = modern();
    assert_eq!(image.hiding_key(), None);
    image.apply(alter(&[])).unwrap();
    image.apply(Command::AlterUsers { changes: Vec::new(), hiding_key: HidingKey::new([8; 32]) }).unwrap();
    assert_eq!(image.hiding_key(), Some(&HidingKey::new([7; 32])));
    let restored: MetadataImage = serde_json::from_slice(&serde_json::to_vec(&image).unwrap()).unwrap();
    assert_eq!(restored, image);
}
