//! Tracked commands, and their reversal by compare-and-set.

use chronik_quota::{Entity, QuotaChange};

use super::settings::on;
use super::*;

fn image() -> MetadataImage {
    let mut image = cluster(3);
    image.apply(Command::RaiseLevel { level: LEVELS.newest }).unwrap();
    image.apply(create("a", 1, 1, 3)).unwrap();
    image
}

/// Applies a tracked command. Command and outcome pass through JSON, as they do between nodes.
fn track(image: &mut MetadataImage, command: Command) -> Vec<Revision> {
    let json = serde_json::to_string(&Command::Tracked { command: Box::new(command) }).unwrap();
    let outcome = image.apply(serde_json::from_str(&json).unwrap()).unwrap();
    match serde_json::from_str(&serde_json::to_string(&outcome).unwrap()).unwrap() {
        Outcome::Tracked { revisions, .. } => revisions,
        other => panic!("{other:?}"),
    }
}

fn quota(limit: f64) -> Command {
    let entity = Entity::new([("user".to_owned(), None)]).unwrap();
    Command::AlterQuotas {
        changes: vec![QuotaChange::new(entity, "request_percentage", Some(limit)).unwrap()],
    }
}

#[test]
fn a_revert_restores_the_image_and_can_be_repeated_and_reverted() {
    let mut image = image();
    for command in [
        set(1, "retention.ms", Some("604800000")),
        set(1, "retention.ms", None),
        on(None, "log.retention.ms", Some(" 5")),
        on(Some(2), "log.retention.ms", Some("6")),
        Command::AlterNodeSettings {
            node: Some(2),
            changes: [("log_level".into(), Some("warn".into()))].into(),
        },
        quota(0.1 + 0.2),
        quota(7.0),
    ] {
        let before = image.clone();
        let revision = track(&mut image, command.clone()).remove(0);
        let after = image.clone();
        assert_eq!(track(&mut image, command), [], "a repetition changes nothing");

        let reverted = track(&mut image, Command::Revert { revision: revision.clone() }).remove(0);
        assert_eq!(image, before);
        assert_eq!(track(&mut image, Command::Revert { revision }), []);
        image.apply(Command::Revert { revision: reverted }).unwrap();
        assert_eq!(image, after);
    }
}

#[test]
fn a_revert_is_rejected_if_one_of_its_values_has_changed() {
    let mut image = image();
    let revert = Command::Revert { revision: track(&mut image, set(1, "retention.ms", Some("5"))).remove(0) };
    image.apply(set(1, "retention.bytes", Some("9"))).unwrap();
    assert!(image.clone().apply(revert.clone()).is_ok(), "other settings do not matter");

    image.apply(set(1, "retention.ms", Some("6"))).unwrap();
    let before = image.clone();
    let error = image.apply(revert).unwrap_err();
    assert_eq!(error.to_string(), "retention.ms has changed since: expected 5, found 6");
    assert_eq!(image, before);
}

#[test]
fn only_commands_with_subjects_are_tracked_and_only_from_their_level_on() {
    let tracked = |command| Command::Tracked { command: Box::new(command) };
    let nested = tracked(tracked(quota(1.0)));
    assert_eq!(image().apply(nested).unwrap_err().code().as_str(), "invalid_request");
    assert_eq!(level_of(&tracked(quota(1.0))), 12);
}
