//! The feature level: nothing is written that a registered broker does not know.

use super::*;
use crate::level::SHARE_GROUPS_LEVEL;

const TIMESTAMPS: &str = "message.timestamp.after.max.ms";

fn range(oldest: Level, newest: Level) -> VersionRange {
    VersionRange { oldest, newest }
}

/// A cluster whose brokers, from 1 on, know these levels.
fn cluster_of(known: &[VersionRange]) -> MetadataImage {
    let mut image = MetadataImage::new();
    for (id, levels) in (1..).zip(known) {
        image.apply(knowing(id, *levels)).unwrap();
    }
    image
}

fn raise(level: Level) -> Command {
    Command::RaiseLevel { level }
}

#[test]
fn a_cluster_is_bootstrapped_at_the_level_that_its_initial_voters_agreed_on() {
    let found = |id: &str, level| Command::SetClusterId { cluster_id: id.into(), level };
    let mut image = MetadataImage::new();
    assert_eq!(image.level(), FIRST_LEVEL);
    image.apply(found("c", 2)).unwrap();
    assert_eq!(image.apply(found("other", 7)), Ok(Outcome::ClusterId { cluster_id: "c".into() }));
    assert_eq!(image.level(), 2, "the first one wins");
}

#[test]
fn the_level_goes_up_when_every_broker_knows_it_and_never_down() {
    let mut image = cluster_of(&[range(1, 3), range(1, 2), range(1, 1)]);
    assert_eq!(image.common_level(), 1);
    assert_eq!(refusal(&mut image, raise(2)), "feature_level_unknown");
    assert_eq!(
        text(&mut image, raise(3)),
        "the cluster cannot be upgraded to feature level 3; these nodes do not support it and must be upgraded first: 2, 3"
    );
    image.apply(knowing(3, range(1, 4))).unwrap();
    assert_eq!(image.common_level(), 2);
    for level in [2, 1, 2] {
        assert_eq!(image.apply(raise(level)), Ok(Outcome::LevelRaised { level: 2 }));
    }
}

#[test]
fn a_broker_that_does_not_know_the_level_in_force_is_rejected_whether_it_joins_or_comes_back() {
    let mut image = cluster_of(&[range(1, 2), range(1, 2)]);
    image.apply(knowing(2, range(1, 1))).expect("until then it can go back");
    image.apply(knowing(2, range(1, 2))).unwrap();
    image.apply(raise(2)).unwrap();
    image.apply(invite(3)).unwrap();
    for id in [2, 3] {
        assert_eq!(refusal(&mut image, knowing(id, range(1, 1))), "feature_level_unknown");
    }
    assert_eq!(
        text(&mut image, knowing(2, range(1, 1))),
        "node 2 runs version 3.0.0, which supports feature level 1, and the cluster is at feature level 2; start it with \
         the version that the other nodes run"
    );
    assert!(text(&mut image, knowing(2, range(3, 5))).ends_with("an older version, and upgrade in steps"));
}

#[test]
fn what_a_level_brought_is_rejected_before_it_and_works_from_then_on() {
    let mut image = cluster_of(&[range(1, 2), range(1, 1)]);
    image.apply(create("a", 1, 1, 1)).unwrap();
    let with_setting = |name: &str, id| {
        let Command::CreateTopic { name, id, assignment, unavailable, .. } = create(name, id, 1, 1) else {
            panic!("not a topic")
        };
        let config = BTreeMap::from([(TIMESTAMPS.to_owned(), "5".to_owned())]);
        Command::CreateTopic { name, id, assignment, config, unavailable }
    };
    let new = [set(1, TIMESTAMPS, Some("5")), alter(1, 2, TIMESTAMPS, Some("5")), with_setting("b", 2)];
    for command in &new {
        assert_eq!(level_of(command), 2);
        assert_eq!(refusal(&mut image, command.clone()), "feature_level_too_low");
    }
    assert_eq!(
        text(&mut image, new[0].clone()),
        "this needs feature level 2, and the cluster is at level 1; these nodes do not support it and must be upgraded first: 2"
    );
    image.apply(knowing(2, range(1, 2))).unwrap();
    assert!(text(&mut image, new[0].clone()).ends_with("the cluster will upgrade to it automatically"));

    image.apply(raise(2)).unwrap();
    for command in new {
        image.apply(command).unwrap();
    }
    assert!(
        ["a", "b"]
            .iter()
            .all(|name| incoming(image.topic(name).unwrap(), topics::DEFAULTS).max_ahead_ms == 5)
    );
}

#[test]
fn a_topic_that_had_the_name_of_the_share_groups_topic_stays_ordinary() {
    for (level, is_internal) in [(SHARE_GROUPS_LEVEL - 1, false), (SHARE_GROUPS_LEVEL, true)] {
        let mut image = cluster_of(&[LEVELS]);
        image.apply(raise(level)).unwrap();
        image.apply(create(SHARE_GROUP_STATE, 1, 1, 1)).unwrap();
        assert_eq!(image.topic(SHARE_GROUP_STATE).unwrap().internal, is_internal);
    }
}

#[test]
fn this_build_knows_the_level_of_everything_that_it_writes() {
    assert_eq!(level_of(&Command::AlterQuotas { changes: Vec::new() }), 4);
    assert_eq!(level_of(&create(CLUSTER_HISTORY, 1, 1, 1)), 5);
    assert_eq!(level_of(&users::replace_password(&users::credential("one"), "two")), 5);
    assert_eq!(level_of(&operations::halfway(1)), 6);
    assert_eq!(level_of(&Command::SetTopicAside { id: Uuid::nil(), now_ms: 0 }), 7);
    assert_eq!(level_of(&Command::FinishRestore { group: 1 }), 8);
    assert_eq!(level_of(&set(1, "remote.storage.enable", Some("true"))), 9);
    assert_eq!(level_of(&set(1, "cleanup.policy", Some("delete"))), FIRST_LEVEL);
    assert_eq!(level_of(&set(1, "cleanup.policy", Some("compact,delete"))), 10);
    assert_eq!(level_of(&set(1, "compression.type", Some("producer"))), FIRST_LEVEL);
    assert_eq!(level_of(&set(1, "compression.type", Some("zstd"))), 10);
    assert_eq!(level_of(&set(1, "message.timestamp.before.max.ms", Some("1"))), 10);
    assert_eq!(
        level_of(&set(1, "message.timestamp.before.max.ms", None)),
        FIRST_LEVEL,
        "any build can do that"
    );
    assert_eq!(level_of(&register(1)), FIRST_LEVEL, "a node registers before it knows the level in force");
}

#[test]
fn the_level_is_in_the_snapshot_and_can_be_read_without_the_rest() {
    let mut image = cluster_of(&[range(1, 2)]);
    image.apply(raise(2)).unwrap();
    let snapshot = serde_json::to_vec(&image).unwrap();
    assert_eq!(serde_json::from_slice::<MetadataImage>(&snapshot).unwrap(), image);
    assert_eq!(level_of_snapshot(&snapshot).unwrap(), 2);
    assert_eq!(level_of_snapshot(br#"{"level": 9, "brokers": "of another kind"}"#).unwrap(), 9);
    assert_eq!(level_of_snapshot(b"{}").unwrap(), FIRST_LEVEL, "of a build without levels");
}

#[test]
fn an_absent_broker_changes_only_its_levels_on_the_way_to_the_serving_level() {
    let mut image = cluster_of(&[LEVELS, range(1, 15), range(1, 1)]);
    image.apply(Command::SetDrained { id: 2, drained: true }).unwrap();
    let mut expected = image.brokers().clone();
    for id in [2, 3] {
        expected.get_mut(&id).unwrap().levels = range(1, MIN_SERVING_LEVEL);
    }
    // The commands are computed again after each one, as after a crash.
    while let Some(command) = image.commands_for_serving_level().into_iter().next() {
        assert_eq!(level_of(&command), FIRST_LEVEL, "every release can apply it");
        image.apply(command).unwrap();
    }
    assert_eq!((image.level(), image.brokers()), (MIN_SERVING_LEVEL, &expected));
    assert_eq!(refusal(&mut image, raise(LEVELS.newest)), "feature_level_unknown", "they may run 2.6");
    assert_eq!(refusal(&mut image, knowing(2, range(1, 15))), "feature_level_unknown");
    image.apply(knowing(2, LEVELS)).unwrap();
}
