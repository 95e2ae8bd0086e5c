//! Node settings that are changed at run time.

use super::*;

fn alter(node: Option<BrokerId>, value: Option<&str>) -> Command {
    Command::AlterNodeSettings { node, changes: [("log_level".into(), value.map(Into::into))].into() }
}

fn at_level(level: Level) -> MetadataImage {
    let mut image = cluster(3);
    image.apply(Command::RaiseLevel { level }).unwrap();
    image
}

#[test]
fn a_change_returns_the_previous_values_and_is_in_the_snapshot() {
    let mut image = at_level(12);
    for (node, value, old) in [
        (None, Some("warn"), None),
        (Some(2), Some("debug"), None),
        (Some(2), None, Some("debug")),
        (None, None, Some("warn")),
    ] {
        let previous = old.map(|old: &str| ("log_level".to_owned(), old.to_owned())).into_iter().collect();
        assert_eq!(image.apply(alter(node, value)), Ok(Outcome::NodeSettingsAltered { previous }));
        let snapshot = serde_json::to_string(&image).unwrap();
        assert_eq!(serde_json::from_str::<MetadataImage>(&snapshot).unwrap(), image);
    }
    assert!(!serde_json::to_string(&image).unwrap().contains("node_settings"));
}

#[test]
fn a_removed_node_loses_its_values() {
    let mut image = at_level(12);
    for node in [None, Some(2), Some(3)] {
        image.apply(alter(node, Some("debug"))).unwrap();
    }
    let kind = OperationKind::RemoveNode { node: 3, force: true };
    image.apply(Command::StartOperation { kind, now_ms: 1, partitions: 0, by_operator: true }).unwrap();
    assert_eq!(image.node_settings().nodes().collect::<Vec<_>>(), [2]);
    assert_eq!(image.node_settings().of(None).len(), 1);
}

#[test]
fn a_change_needs_the_level_a_member_and_a_bounded_size() {
    for (level, command, code) in [
        (11, alter(None, Some("debug")), "feature_level_too_low"),
        (12, alter(Some(9), Some("debug")), "unknown_node"),
        (12, alter(None, Some(&"x".repeat(1 << 20))), "limit_reached"),
    ] {
        let mut image = at_level(level);
        assert_eq!(image.apply(command).unwrap_err().code().as_str(), code);
        assert!(image.node_settings().is_empty());
    }
}
