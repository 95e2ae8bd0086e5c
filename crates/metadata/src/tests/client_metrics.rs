//! Subscriptions to client metrics.

use super::*;

fn alter(name: usize, metrics: Option<&str>) -> Command {
    let changes = [("metrics".into(), metrics.map(Into::into))].into();
    Command::AlterClientMetrics { name: name.to_string(), changes }
}

#[test]
fn subscriptions_need_their_level_are_bounded_and_are_in_the_snapshot_only_while_they_exist() {
    let mut image = cluster(1);
    image.apply(Command::RaiseLevel { level: 13 }).unwrap();
    assert_eq!(image.apply(alter(0, Some("*"))).unwrap_err().code().as_str(), "feature_level_too_low");
    image.apply(Command::RaiseLevel { level: 14 }).unwrap();
    for name in (0..64).chain([0]) {
        image.apply(alter(name, Some("*"))).unwrap();
    }
    assert_eq!(image.apply(alter(64, Some("*"))).unwrap_err().code().as_str(), "limit_reached");
    let snapshot = serde_json::to_string(&image).unwrap();
    assert_eq!(serde_json::from_str::<MetadataImage>(&snapshot).unwrap(), image);
    for name in 0..64 {
        image.apply(alter(name, None)).unwrap();
    }
    assert!(!serde_json::to_string(&image).unwrap().contains("client_metrics"));
}
