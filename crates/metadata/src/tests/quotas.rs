//! Quotas: which there are, and what survives in the snapshot.

use chronik_quota::{Entity, Key, Limit, QuotaChange};

use super::*;

/// Sets what a user may produce, or takes it away.
pub(super) fn change(user: &str, a_second: Option<f64>) -> QuotaChange {
    let entity = Entity::new([("user".to_owned(), Some(user.to_owned()))]).unwrap();
    QuotaChange { entity, key: Key::ProducerByteRate, limit: a_second.map(|rate| Limit::new(rate).unwrap()) }
}

fn alter(changes: &[QuotaChange]) -> Command {
    Command::AlterQuotas { changes: changes.to_vec() }
}

/// A cluster at the newest level.
fn image() -> MetadataImage {
    let mut image = cluster(1);
    image.apply(Command::RaiseLevel { level: LEVELS.newest }).unwrap();
    image
}

#[test]
fn quotas_are_set_and_taken_away_and_a_repeated_proposal_does_nothing() {
    let mut image = image();
    for (changes, left) in [
        (vec![change("alice", Some(5.0)), change("bob", Some(6.0))], 2),
        (vec![change("alice", None), change("carol", None)], 1),
    ] {
        assert_eq!(image.apply(alter(&changes)), Ok(Outcome::QuotasAltered));
        assert_eq!(image.quotas().len(), left);
        let known = image.quotas().clone();
        assert_eq!(image.apply(alter(&changes)), Ok(Outcome::QuotasAltered));
        assert!(Arc::ptr_eq(&known, image.quotas()), "who keeps them can tell that nothing has changed");
    }
}

#[test]
fn a_quota_that_the_entity_cannot_have_is_rejected_with_the_whole_command() {
    let wrong = QuotaChange { key: Key::ConnectionCreationRate, ..change("alice", Some(1.0)) };
    assert_eq!(refusal(&mut image(), alter(&[change("bob", Some(1.0)), wrong])), "invalid_request");
}

#[test]
fn there_is_a_limit() {
    let mut image = image();
    let all: Vec<_> = (0..MAX_QUOTAS).map(|n| change(&n.to_string(), Some(1.0))).collect();
    image.apply(alter(&all)).unwrap();
    assert_eq!(refusal(&mut image, alter(&[change("more", Some(1.0))])), "limit_reached");
    image.apply(alter(&[change("0", None), change("more", Some(1.0))])).unwrap();
}

#[test]
fn a_cluster_with_older_brokers_has_no_quotas() {
    assert_eq!(refusal(&mut cluster(1), alter(&[change("alice", None)])), "feature_level_too_low");
}

#[test]
fn quotas_are_in_the_snapshot_if_there_are_any_and_their_commands_are_readable_json() {
    let mut image = image();
    assert!(!serde_json::to_string(&image).unwrap().contains("quotas"));
    let command = alter(&[change("alice", Some(1024.0))]);
    image.apply(command.clone()).unwrap();
    let json = serde_json::to_string(&image).unwrap();
    assert_eq!(serde_json::from_str::<MetadataImage>(&json).unwrap(), image);
    let json = serde_json::to_string(&command).unwrap();
    assert_eq!(
        json,
        r#"{"type":"alter_quotas","changes":[{"entity":{"user":"alice"},"key":"producer_byte_rate","limit":"1024"}]}"#
    );
    assert_eq!(serde_json::from_str::<Command>(&json).unwrap(), command);
}
