//! Read replicas: where they are placed, and how moves, removals and recoveries treat them.

use super::*;

fn in_rack(mut command: Command, name: &str) -> Command {
    if let Command::RegisterBroker { rack, .. } = &mut command {
        *rack = Some(name.into());
    }
    command
}

/// Brokers 1 to 3 in the rack `near`, 4 and 5 in `far`, and a topic that wants read replicas in `far`.
fn with_topic(partitions: i32, replication_factor: i16) -> MetadataImage {
    let mut image = MetadataImage::new();
    for id in 1..=5 {
        image.apply(in_rack(register(id), if id <= 3 { "near" } else { "far" })).unwrap();
    }
    image.apply(Command::RaiseLevel { level: LEVELS.newest }).unwrap();
    let mut command = create("a", 1, partitions, replication_factor);
    if let Command::CreateTopic { config, .. } = &mut command {
        config.insert(READ_REPLICA_RACKS.into(), "far, far".into());
    }
    image.apply(command).unwrap();
    image
}

fn planned(image: &MetadataImage) -> Command {
    Command::SetReadReplicas { changes: image.plan_read_replicas(&image.brokers().keys().copied().collect()) }
}

/// Does what the controller and the movers do, and returns the brokers of each partition's read replicas.
fn settle(image: &mut MetadataImage) -> Vec<Vec<BrokerId>> {
    for _ in 0..2 {
        image.apply(planned(image)).unwrap();
        for group in image.moves().collect::<Vec<_>>() {
            image.apply(finish(image, group)).unwrap();
        }
    }
    assert_eq!(planned(image), Command::SetReadReplicas { changes: Vec::new() });
    let snapshot = serde_json::to_vec(image).unwrap();
    assert_eq!(serde_json::from_slice::<MetadataImage>(&snapshot).unwrap(), *image);
    image.topic("a").unwrap().partitions.iter().map(|p| brokers_of(&p.read_replicas)).collect()
}

#[test]
fn voters_avoid_the_rack_and_read_replicas_share_its_brokers() {
    let mut image = with_topic(2, 3);
    image.apply(grow(1, 4)).unwrap();
    assert!(assignments(image.topic("a").unwrap()).iter().flatten().all(|id| *id <= 3));
    assert_eq!(settle(&mut image), [[4], [5], [4], [5]]);
    image.apply(set(1, READ_REPLICA_RACKS, None)).unwrap();
    assert_eq!(settle(&mut image), [[0; 0]; 4]);
}

#[test]
fn a_rack_that_must_hold_a_voter_gets_no_read_replica() {
    let mut image = with_topic(1, 4);
    assert_eq!(assignments(image.topic("a").unwrap()), [[1, 2, 3, 4]]);
    assert_eq!(settle(&mut image), [[0; 0]]);
}

#[test]
fn a_move_to_the_broker_of_a_read_replica_keeps_its_log() {
    let mut image = with_topic(1, 3);
    settle(&mut image);
    let replica = partition(&image, 1).read_replicas[0];
    image.apply(moves(&[move_to(1, &[1, 2, 4])])).unwrap();
    assert_eq!(partition(&image, 1).target()[2], replica);
    assert_eq!(settle(&mut image), [[0; 0]]);
    image.apply(moves(&[move_to(1, &[1, 2, 3])])).unwrap();
    assert_eq!(settle(&mut image), [[4]]);
    assert_ne!(partition(&image, 1).read_replicas, [replica], "the broker has deleted that log");
}

#[test]
fn a_read_replica_is_replaced_when_its_disk_is_lost_or_its_broker_is_removed() {
    let mut image = with_topic(1, 3);
    settle(&mut image);
    image.apply(in_rack(register_as(4, 2, Standing::Member), "far")).unwrap();
    assert_eq!(settle(&mut image), [[4]]);
    assert!(!image.is_lost(&partition(&image, 1).read_replicas[0]));

    image.apply(start(removal(4, false))).unwrap();
    image.apply(planned(&image)).unwrap();
    assert_eq!(refusal(&mut image, Command::RemoveBroker { id: 4 }), "broker_in_use");
    assert_eq!(settle(&mut image), [[5]]);
    image.apply(Command::RemoveBroker { id: 4 }).unwrap();
}

#[test]
fn repeated_proposals_change_nothing() {
    let mut image = with_topic(1, 3);
    let added = planned(&image);
    image.apply(added.clone()).unwrap();
    let finished = finish(&image, 1);
    image.apply(finished.clone()).unwrap();
    image.apply(set(1, READ_REPLICA_RACKS, None)).unwrap();
    for step in [added, planned(&image), finished] {
        let is_new = step == planned(&image);
        let before = image.clone();
        image.apply(step).unwrap();
        assert_eq!(image != before, is_new);
    }
}

#[test]
fn a_partition_can_be_recovered_from_its_read_replica() {
    let mut image = with_topic(1, 3);
    settle(&mut image);
    image.apply(recovery::planned(&image, &[1, 2, 3])).unwrap();
    assert_eq!(brokers_of(&partition(&image, 1).replicas), [4]);
    assert_eq!(settle(&mut image), [[0; 0]]);
}

#[test]
fn the_setting_needs_its_level_and_names_of_racks() {
    assert_eq!(level_of(&set(1, READ_REPLICA_RACKS, Some("far"))), 13);
    for value in [",", "far,,near", "a,b,c,d,e,f,g,h,i"] {
        let message = text(&mut with_topic(1, 3), set(1, READ_REPLICA_RACKS, Some(value)));
        assert!(message.contains("use up to 8 values of broker.rack"), "{message}");
    }
}

#[test]
fn new_partitions_are_led_in_the_preferred_racks_unless_these_are_for_read_replicas() {
    let mut image = with_topic(1, 3);
    assert_eq!(level_of(&set(1, LEADER_RACKS, Some("far"))), 15);
    image.apply(set(1, LEADER_RACKS, Some("far,nowhere"))).unwrap();
    assert_eq!(image.leader_candidates(&image.topic("a").unwrap().config), [0; 0]);
    let mut command = create("b", 2, 4, 1);
    if let Command::CreateTopic { config, .. } = &mut command {
        config.insert(LEADER_RACKS.into(), "far,nowhere".into());
    }
    image.apply(command).unwrap();
    let leaders: Vec<_> = image.topic("b").unwrap().partitions.iter().map(|p| p.replicas[0].broker).collect();
    assert_eq!(leaders, [4, 5, 4, 5]);
}
