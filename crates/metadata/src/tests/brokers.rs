//! Brokers join, come back, are replaced and leave.

use super::*;

fn incarnation(image: &mut MetadataImage, command: Command) -> u32 {
    match image.apply(command) {
        Ok(Outcome::BrokerRegistered { incarnation }) => incarnation,
        other => panic!("not registered: {other:?}"),
    }
}

fn at(id: BrokerId, host: &str, standing: Standing) -> Command {
    Command::RegisterBroker {
        id,
        directory_id: directory(id, 1),
        endpoints: endpoints(host),
        rack: Some("r".into()),
        version: "3.0.1".into(),
        levels: LEVELS,
        standing,
    }
}

#[test]
fn initial_voters_have_the_first_incarnation_and_keep_it() {
    let mut image = cluster(3);
    for id in 1..=3 {
        assert_eq!(incarnation(&mut image, register(id)), FIRST_INCARNATION);
    }
    assert_eq!(image, cluster(3), "registering again changes nothing");
}

#[test]
fn a_broker_may_move_but_an_initial_voters_id_is_not_taken_by_another_directory() {
    let mut image = cluster(2);
    assert_eq!(incarnation(&mut image, at(1, "elsewhere", Standing::InitialVoter)), FIRST_INCARNATION);
    let broker = image.broker(1).unwrap();
    assert_eq!(
        (broker.endpoints.kafka.host.as_str(), broker.rack.as_deref(), broker.version.as_str()),
        ("elsewhere", Some("r"), "3.0.1")
    );
    assert_eq!(refusal(&mut image, register_as(1, 2, Standing::InitialVoter)), "node_id_taken");
}

#[test]
fn a_newcomer_needs_an_invitation_and_uses_it_up() {
    let mut image = cluster(3);
    let join = register_as(4, 1, Standing::Member);
    assert_eq!(refusal(&mut image, join.clone()), "not_invited");
    assert_eq!(
        text(&mut image, join.clone()),
        "node 4 is not a member of this cluster (the members are 1, 2, 3) and has not been invited; \
         invite it first: chronikctl add-node 4"
    );
    assert_eq!(image.apply(invite(4)), Ok(Outcome::BrokerInvited));
    assert_eq!(image.invited().keys().collect::<Vec<_>>(), [&4]);
    assert!(!image.registered(4), "invited is not registered");
    assert_eq!(incarnation(&mut image, join.clone()), 2);
    assert!(image.registered(4) && image.invited().is_empty());
    assert_eq!(incarnation(&mut image, join), 2, "its restarts need no invitation");
    assert_eq!(image.apply(invite(4)), Ok(Outcome::BrokerInvited), "a repeated invitation is no error");
    assert!(image.invited().is_empty());
}

#[test]
fn a_broker_that_invites_itself_needs_no_operator() {
    let mut image = cluster(1);
    image.apply(invite(2)).unwrap();
    assert_eq!(incarnation(&mut image, register_as(2, 1, Standing::SelfInvited)), 2);
    assert_eq!(incarnation(&mut image, register_as(3, 1, Standing::SelfInvited)), 3);
    assert!(image.invited().is_empty());
}

#[test]
fn an_invitation_can_be_repeated_and_taken_back() {
    let mut image = cluster(1);
    for _ in 0..2 {
        assert_eq!(image.apply(invite(2)), Ok(Outcome::BrokerInvited));
    }
    for _ in 0..2 {
        let cancel = Command::CancelInvitation { id: 2 };
        assert_eq!(image.apply(cancel), Ok(Outcome::InvitationCancelled));
    }
    assert_eq!(refusal(&mut image, register_as(2, 1, Standing::Member)), "not_invited");
    assert_eq!(image, cluster(1));
}

#[test]
fn an_id_is_invited_under_one_set_of_addresses() {
    let mut image = cluster(1);
    image.apply(invite(2)).unwrap();
    let elsewhere = |id| Command::InviteBroker { id, endpoints: endpoints("elsewhere") };
    assert_eq!(refusal(&mut image, elsewhere(1)), "node_exists");
    assert_eq!(refusal(&mut image, elsewhere(2)), "node_exists");
    assert_eq!(
        text(&mut image, elsewhere(2)),
        "node 2 has been invited with other addresses (Raft at host2:5001); use an unused node id, or remove that \
         node first"
    );
    assert_eq!(
        refusal(&mut image, Command::InviteBroker { id: -1, endpoints: endpoints("x") }),
        "invalid_request"
    );
}

#[test]
fn an_address_belongs_to_one_broker_whatever_it_is_used_for() {
    let mut image = cluster(2);
    image.apply(invite(3)).unwrap();
    for owner in ["host1", "host3"] {
        let mut crossed = endpoints("new");
        crossed.admin = HostPort::new(owner, 9291);
        let command = Command::InviteBroker { id: 4, endpoints: crossed };
        assert_eq!(refusal(&mut image, command), "address_taken");
    }
    assert_eq!(refusal(&mut image, at(1, "host2", Standing::InitialVoter)), "address_taken");
    assert_eq!(refusal(&mut image, at(4, "host2", Standing::SelfInvited)), "address_taken");
    assert_eq!(
        text(&mut image, at(4, "host2", Standing::SelfInvited)),
        "node 4 cannot have the address host2:9092: node 2 uses it; give every node its own addresses"
    );
}

#[test]
fn a_relocated_member_takes_the_addresses_of_a_broker_whose_registration_stays() {
    let mut image = cluster(3);
    let relocation = at(1, "host2", Standing::Relocated);
    assert_eq!(level::level_of(&relocation), SAFEGUARD_LEVEL);
    image.apply(Command::RaiseLevel { level: SAFEGUARD_LEVEL }).unwrap();
    let absent = image.broker(2).cloned();
    // The second one is an ordinary restart.
    for command in [relocation, at(1, "host2", Standing::InitialVoter)] {
        assert_eq!(incarnation(&mut image, command), FIRST_INCARNATION);
    }
    assert_eq!(image.broker(1).unwrap().endpoints, own_endpoints(2));
    assert_eq!(image.broker(2).cloned(), absent);
    image.apply(at(2, "host1", Standing::InitialVoter)).expect("the swap is complete");
}

#[test]
fn a_relocation_takes_no_other_addresses_and_admits_no_directory() {
    let mut image = cluster(3);
    image.apply(Command::RaiseLevel { level: SAFEGUARD_LEVEL }).unwrap();
    image.apply(invite(4)).unwrap();
    let before = image.clone();
    for (raft_host, kafka_host) in [("new", "host2"), ("host2", "host3")] {
        let mut command = at(1, raft_host, Standing::Relocated);
        if let Command::RegisterBroker { endpoints, .. } = &mut command {
            endpoints.kafka = HostPort::new(kafka_host, 9092);
        }
        assert_eq!(refusal(&mut image, command), "address_taken");
    }
    let other_directory = image.apply(register_as(1, 2, Standing::Relocated));
    assert!(matches!(other_directory, Err(MetadataError::BrokerIdTaken { .. })));
    let invited = image.apply(register_as(4, 1, Standing::Relocated));
    assert!(matches!(invited, Err(MetadataError::UnknownBroker { .. })));
    assert_eq!(image, before);
}

#[test]
fn a_member_that_lost_its_disk_comes_back_as_another_raft_node() {
    let mut image = cluster(3);
    image.apply(create("a", 1, 1, 3)).unwrap();
    assert_eq!(incarnation(&mut image, register_as(2, 2, Standing::Member)), 2);
    assert!(image.is_retired(&directory(2, 1)));
    assert!(image.was_removed(2) && !image.was_removed(1));
    assert!(image.has_allocated_incarnation(2) && !image.has_allocated_incarnation(3));
    assert_eq!(image.lost_groups().collect::<Vec<_>>(), [1]);
    let lost: Vec<_> = partition(&image, 1).replicas.iter().filter(|r| image.is_lost(r)).collect();
    assert_eq!(lost, [&Replica { broker: 2, incarnation: 1 }]);

    image.apply(create("b", 2, 1, 3)).unwrap();
    let replicas: BTreeSet<_> = ids(&partition(&image, 2).replicas).into_iter().collect();
    assert_eq!(replicas, BTreeSet::from([(1, 1), (2, 2), (3, 1)]), "a new group never knew the old disk");
}

#[test]
fn a_directory_that_a_partition_needs_is_not_replaced() {
    let mut image = cluster(5);
    image.apply(explicit("single", 1, &[&[1]])).unwrap();
    image.apply(explicit("triple", 2, &[&[3, 4, 5]])).unwrap();
    let empty = |id| register_as(id, 2, Standing::Member);
    image.clone().apply(empty(1)).expect("an older log is replayed as it was applied");

    image.apply(Command::RaiseLevel { level: SAFEGUARD_LEVEL }).unwrap();
    assert_eq!(refusal(&mut image, empty(1)), "directory_needed");
    image.apply(empty(4)).unwrap();
    image.apply(empty(4)).expect("a repeated registration replaces nothing");
    assert!(text(&mut image, empty(5)).starts_with("partition triple-0 has no majority"));

    let (directory_id, renewal) = (directory(1, 1), Renewal::All);
    image.apply(Command::RenewBroker { id: 1, directory_id, replaces: 1, renewal }).unwrap();
    assert_eq!(refusal(&mut image, empty(1)), "directory_needed", "it keeps the logs of its lost replicas");
}

#[test]
fn a_replaced_directory_never_serves_again() {
    let mut image = cluster(3);
    image.apply(register_as(2, 2, Standing::Member)).unwrap();
    for standing in [Standing::InitialVoter, Standing::Member, Standing::SelfInvited] {
        assert_eq!(refusal(&mut image, register_as(2, 1, standing)), "directory_retired");
    }
    assert_eq!(
        text(&mut image, register_as(2, 1, Standing::Member)),
        format!(
            "data directory {} belonged to node 2, which has since been removed from the cluster or replaced; \
             it cannot be reused: set it aside until all partitions are available, and start node 2 with an empty data directory",
            directory(2, 1)
        )
    );
    assert_eq!(incarnation(&mut image, register_as(2, 2, Standing::InitialVoter)), 2, "the new one does");
}

#[test]
fn a_broker_that_is_replaced_while_it_is_removed_goes_on_being_removed() {
    let mut image = cluster(3);
    image.apply(start(removal(2, false))).unwrap();
    image.apply(register_as(2, 2, Standing::Member)).unwrap();
    assert!(image.broker(2).unwrap().draining);
}

#[test]
fn a_broker_is_removed_only_when_nothing_names_it() {
    let mut image = cluster(4);
    image.apply(explicit("a", 1, &[&[1, 2, 3], &[4, 2, 3], &[4, 1, 2]])).unwrap();
    assert_eq!(refusal(&mut image, Command::RemoveBroker { id: 4 }), "node_not_being_removed");
    image.apply(start(removal(4, false))).unwrap();
    assert_eq!(
        text(&mut image, Command::RemoveBroker { id: 4 }),
        "node 4 still holds replicas of 2 partition(s), a-1 among them; it can be removed once they have moved"
    );
    image.apply(moves(&[move_to(2, &[1, 2, 3]), move_to(3, &[3, 1, 2])])).unwrap();
    for group in [2, 3] {
        assert_eq!(refusal(&mut image, Command::RemoveBroker { id: 4 }), "broker_in_use");
        let finish = finish(&image, group);
        image.apply(finish).unwrap();
    }
    for _ in 0..2 {
        assert_eq!(image.apply(Command::RemoveBroker { id: 4 }), Ok(Outcome::BrokerRemoved));
    }
    assert!(!image.registered(4) && image.is_retired(&directory(4, 1)));
    assert_eq!(refusal(&mut image, Command::RemoveBroker { id: 9 }), "unknown_node");
}

#[test]
fn a_broker_that_is_leaving_a_cancelled_move_is_in_use() {
    let mut image = cluster(4);
    image.apply(explicit("a", 1, &[&[1, 2, 3]])).unwrap();
    image.apply(moves(&[move_to(1, &[1, 2, 4])])).unwrap();
    image.apply(Command::CancelMoves { groups: vec![1], by_operator: false }).unwrap();
    image.apply(start(removal(4, false))).unwrap();
    assert_eq!(refusal(&mut image, Command::RemoveBroker { id: 4 }), "broker_in_use");
    let finish = finish(&image, 1);
    image.apply(finish).unwrap();
    image.apply(Command::RemoveBroker { id: 4 }).unwrap();
}

#[test]
fn a_removed_id_can_be_used_again_but_not_its_directory_nor_its_raft_ids() {
    let mut image = cluster(2);
    image.apply(start(removal(2, true))).unwrap();
    assert_eq!(refusal(&mut image, register(2)), "directory_retired");
    assert_eq!(refusal(&mut image, register_as(2, 2, Standing::InitialVoter)), "not_invited");
    image.apply(invite(2)).unwrap();
    assert_eq!(incarnation(&mut image, register_as(2, 2, Standing::InitialVoter)), 2);
}

fn drain(id: BrokerId, drained: bool) -> Command {
    Command::SetDrained { id, drained }
}

#[test]
fn a_drained_broker_stays_drained_until_it_is_taken_back() {
    let mut image = cluster(3);
    for _ in 0..2 {
        assert_eq!(image.apply(drain(2, true)), Ok(Outcome::DrainedSet));
        assert!(image.broker(2).unwrap().drained);
    }
    image.apply(register(2)).unwrap();
    assert!(image.broker(2).unwrap().drained, "a restart changes nothing");
    image.apply(register_as(2, 2, Standing::Member)).unwrap();
    assert!(image.broker(2).unwrap().drained, "nor does another disk");
    let kept: MetadataImage = serde_json::from_str(&serde_json::to_string(&image).unwrap()).unwrap();
    assert_eq!(kept, image);
    image.apply(drain(2, false)).unwrap();
    assert!(!image.broker(2).unwrap().drained);
    assert_eq!(refusal(&mut image, drain(9, true)), "unknown_node");
}

#[test]
fn a_drained_broker_is_not_being_removed() {
    let mut image = cluster(3);
    image.apply(drain(2, true)).unwrap();
    assert!(!image.broker(2).unwrap().draining);
    image.apply(create("a", 1, 6, 3)).unwrap();
    assert_eq!(image.load(2).replicas, 6, "it may hold replicas");
}

#[test]
fn a_broker_has_further_listeners_until_another_directory_takes_its_slot() {
    let mut image = cluster(2);
    assert_eq!(refusal(&mut image, listen(1, "outside1", 9094)), "feature_level_too_low");
    image.apply(Command::RaiseLevel { level: 3 }).unwrap();
    assert_eq!(image.apply(listen(1, "outside1", 9094)), Ok(Outcome::ListenersSet));
    assert_eq!(refusal(&mut image, listen(2, "outside1", 9094)), "address_taken");
    assert_eq!(refusal(&mut image, listen(2, "host1", 9092)), "address_taken");
    assert_eq!(refusal(&mut image, listen(7, "outside7", 9094)), "unknown_node");

    let advertised = |image: &MetadataImage, listener: &str| {
        image.broker(1).unwrap().kafka(listener).map(ToString::to_string)
    };
    image.apply(register(1)).expect("it is started again");
    assert_eq!(advertised(&image, "outside").as_deref(), Some("outside1:9094"));
    assert_eq!(advertised(&image, chronik_config::DEFAULT_LISTENER).as_deref(), Some("host1:9092"));
    image.apply(register_as(1, 2, Standing::Member)).expect("its disk is replaced");
    assert_eq!(advertised(&image, "outside"), None);
}
