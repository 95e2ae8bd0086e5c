//! The stored state of automatic repair.

use super::*;
use crate::level::REPAIR_LEVEL;

fn created_at(level: Level) -> MetadataImage {
    let mut image = MetadataImage::new();
    for command in [Command::SetClusterId { cluster_id: "c".into(), level }, register(1), register(2)] {
        image.apply(command).unwrap();
    }
    image
}

fn reloaded(image: &MetadataImage) -> MetadataImage {
    serde_json::from_slice(&serde_json::to_vec(image).unwrap()).unwrap()
}

#[test]
fn only_a_new_cluster_repairs_by_default() {
    assert!(reloaded(&created_at(REPAIR_LEVEL)).repairs_by_default());
    let mut older = created_at(REPAIR_LEVEL - 1);
    assert!(!serde_json::to_string(&older).unwrap().contains("repairs"), "its snapshot is unchanged");
    older.apply(Command::RaiseLevel { level: REPAIR_LEVEL }).unwrap();
    older.apply(Command::SetClusterId { cluster_id: "c".into(), level: REPAIR_LEVEL }).unwrap();
    assert!(!reloaded(&older).repairs_by_default());
}

#[test]
fn only_a_new_cluster_has_strict_defaults() {
    let level = crate::SAFEGUARD_LEVEL;
    assert!(reloaded(&created_at(level)).has_strict_defaults());
    let mut older = created_at(level - 1);
    older.apply(Command::RaiseLevel { level }).unwrap();
    older.apply(Command::SetClusterId { cluster_id: "c".into(), level }).unwrap();
    assert!(!older.has_strict_defaults() && !serde_json::to_string(&older).unwrap().contains("strict"));
}

#[test]
fn a_phase_needs_its_level_and_ends_with_the_membership() {
    let set = || Command::SetRepairPhase { id: 2, phase: Some(RepairPhase::Rebuilding) };
    assert!(matches!(created_at(REPAIR_LEVEL - 1).apply(set()), Err(MetadataError::LevelTooLow { .. })));
    let mut image = created_at(REPAIR_LEVEL);
    image.apply(set()).unwrap();
    assert_eq!(reloaded(&image).repair_phase(2), Some(RepairPhase::Rebuilding));
    for command in [start(removal(2, true)), set()] {
        image.apply(command).unwrap();
        assert_eq!(image.repair_phase(2), None);
    }
}
