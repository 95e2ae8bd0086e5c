//! The decisions, applied to a metadata image once a second.

use std::collections::BTreeSet;
use std::time::Duration;

use chronik_metadata::{
    Assignment, Endpoints, LEVELS, MetadataImage, MoveRequest, READ_REPLICA_RACKS, Standing, brokers_of,
};
use chronik_raft::liveness::Leadership;
use chronik_util::HostPort;
use uuid::Uuid;

use super::Contact::{Indirect, Missing, Unfit, Usable};
use super::*;
use crate::disk_usage::DiskUsage;

/// The size of a partition, on disks of 1,000 bytes.
const SIZE: u64 = 20;

const AUTOMATIC: Assignment = Assignment::Automatic { partitions: 10, replication_factor: 3 };

struct World {
    image: MetadataImage,
    policy: Policy,
    contacts: BTreeMap<BrokerId, Contact>,
    /// The bytes of other files on each disk.
    foreign: BTreeMap<BrokerId, u64>,
    moves_finish: bool,
    /// The partitions that reject writes.
    urgent: BTreeSet<u64>,
    presences: Presences,
    repairer: Repairer,
    now: Instant,
    notices: Vec<Notice>,
    records: Vec<String>,
}

impl World {
    /// One letter for the rack of each node, and ten partitions on nodes 1, 2 and 3. Rack `z` is for read replicas.
    /// Their placement is inherited from an older version.
    fn new(racks: &str) -> Self {
        let after = Duration::from_secs(100);
        let mut world = Self {
            image: MetadataImage::new(),
            policy: Policy {
                is_enabled: true,
                rebalances: true,
                after,
                disk_percent: 80,
                warning_percent: 85,
            },
            contacts: BTreeMap::new(),
            foreign: BTreeMap::new(),
            moves_finish: true,
            urgent: BTreeSet::new(),
            presences: Presences::default(),
            repairer: Repairer::default(),
            now: Instant::now(),
            notices: Vec::new(),
            records: Vec::new(),
        };
        // Below level 17, an assignment pins no partition.
        world.apply(Command::RaiseLevel { level: 16 });
        (1..).zip(racks.chars()).for_each(|(id, rack)| world.register(id, rack, "3"));
        world.apply(Command::CreateTopic {
            name: "orders".into(),
            id: Uuid::from_u128(99),
            assignment: Assignment::Explicit(vec![vec![1, 2, 3]; 10]),
            config: [(READ_REPLICA_RACKS.into(), "z".into())].into(),
            unavailable: BTreeSet::new(),
        });
        world.apply(Command::RaiseLevel { level: LEVELS.newest });
        world.apply(Command::SetReadReplicas { changes: world.image.plan_read_replicas(&[4].into()) });
        world.pass(30);
        world
    }

    fn register(&mut self, id: BrokerId, rack: char, version: &str) {
        let at = |port| HostPort::new(format!("host{id}"), port);
        self.contacts.insert(id, Usable);
        self.apply(Command::RegisterBroker {
            id,
            directory_id: Uuid::from_u128(id as u128),
            endpoints: Endpoints { kafka: at(1), wal: at(2), raft: at(3), admin: at(4) },
            rack: Some(rack.into()),
            version: version.into(),
            levels: LEVELS,
            standing: Standing::InitialVoter,
        });
    }

    fn apply(&mut self, command: Command) {
        self.image.apply(command).unwrap();
    }

    fn keep(&mut self, node: BrokerId, contact: Contact, seconds: u64) {
        self.contacts.insert(node, contact);
        self.pass(seconds);
    }

    fn pass(&mut self, seconds: u64) {
        for _ in 0..seconds {
            self.now += Duration::from_secs(1);
            self.finish_moves();
            self.presences.observe(self.contacts.clone().into_iter(), &self.policy, self.now);
            let Decision { notices, step } = self.decide();
            self.notices = notices;
            let Some(Step { commands, record, .. }) = step else { continue };
            self.records.extend(record);
            for command in commands {
                self.apply(command);
            }
        }
    }

    /// Cancelled moves always finish.
    fn finish_moves(&mut self) {
        let image = self.image.clone();
        for (_, _, p) in image.moves().filter_map(|group| image.partition(group)) {
            if self.moves_finish || p.target() == p.replicas {
                let (target, read_replicas) = (p.target().to_vec(), p.read_replicas.clone());
                self.apply(Command::FinishMove { group: p.group, target, read_replicas });
            }
        }
    }

    fn decide(&mut self) -> Decision {
        let disk = |(id, held): (BrokerId, usize)| {
            let fixed = self.foreign.get(&id).copied().unwrap_or(0);
            (id, DiskUsage { capacity: 1000, used: fixed + held as u64 * SIZE, fixed })
        };
        let disks = (1..).zip(self.held()).map(disk).collect();
        let leadership = |group| {
            let (_, _, p) = self.image.partition(group)?;
            Some(Leadership {
                leader: 3,
                term: 1,
                isr: brokers_of(&p.replicas),
                read_isr: brokers_of(&p.read_replicas),
            })
        };
        let facts = Facts {
            image: &self.image,
            policy: self.policy,
            presences: &self.presences,
            disks: &disks,
            leadership: &leadership,
            slots: 4usize.saturating_sub(self.image.moves().count()),
            spreading_slots: 4usize.saturating_sub(self.image.moves().count()),
            urgent_slots: 4usize
                .saturating_sub(self.image.moves().filter(|it| self.urgent.contains(it)).count()),
            is_urgent: &|group| self.urgent.contains(&group),
        };
        self.repairer.decide(&facts, &(1..=20).map(|group| (group, SIZE)).collect(), self.now)
    }

    fn held(&self) -> Vec<usize> {
        self.contacts.keys().map(|id| self.image.replicas_on(*id).count()).collect()
    }

    /// Creates ten more partitions, without the nodes that are missing.
    fn create(&mut self, assignment: Assignment) {
        let unavailable = self.contacts.keys().copied().filter(|id| self.contacts[id] == Missing).collect();
        let (name, id, config) = ("new".into(), Uuid::from_u128(100), BTreeMap::new());
        self.apply(Command::CreateTopic { name, id, assignment, config, unavailable });
    }

    /// How many partitions have two replicas in one rack.
    fn crowded(&self) -> usize {
        let partitions = self.image.topics().flat_map(|topic| &topic.partitions);
        let racks = partitions
            .map(|p| p.replicas.iter().map(|r| self.image.rack_of(r.broker)).collect::<BTreeSet<_>>());
        racks.filter(|racks| racks.len() < 3).count()
    }

    /// A topic was created while rack `c` was down, which has just returned.
    fn after_rack_outage(assignment: Assignment) -> Self {
        let mut world = Self::new("abcabc");
        world.contacts.extend([(3, Missing), (6, Missing)]);
        world.create(assignment);
        world.pass(60);
        world.contacts.extend([(3, Usable), (6, Usable)]);
        world
    }

    fn reason(&self) -> &str {
        let Stage::Waiting { reason, .. } = &self.notices[0].stage else { panic!("{:?}", self.notices) };
        reason
    }

    /// Node 1 is missing, and four of its replicas are being copied.
    fn rebuilding() -> Self {
        let mut world = Self { moves_finish: false, ..Self::new("aaaaa") };
        world.keep(1, Missing, 110);
        assert_eq!((world.held(), &world.notices[0].stage), (vec![10, 10, 10, 2, 2], &Stage::Running));
        world
    }
}

#[test]
fn a_missing_node_is_rebuilt_after_a_countdown_and_gets_its_share_back() {
    let mut world = World::new("aaaa");
    world.keep(1, Missing, 41);
    assert_eq!(world.notices[0].stage, Stage::Scheduled(world.now + Duration::from_mins(1)));
    world.pass(59);
    assert_eq!(world.held(), [10, 10, 10, 0]);
    world.pass(10);
    world.keep(1, Usable, 100);
    assert_eq!(world.held(), [0, 10, 10, 10]);
    world.pass(1000);
    assert_eq!((world.held(), world.image.repair_phase(1)), (vec![7, 7, 8, 8], None));
    assert_eq!(world.notices, []);
    assert_eq!(
        world.records,
        [
            "started rebuilding 10 replicas of node 1: no node has heard it for 1 min 40 s; copying 200 B to node 4",
            "finished rebuilding replicas of node 1: it has 0 replicas",
            "started returning 7 replicas to node 1: it lacks its share, and has been stable for 1 min 40 s; \
             copying 140 B to node 1",
            "finished returning replicas to node 1: it has 7 replicas",
        ]
    );
}

#[test]
fn each_guard_prevents_the_rebuild_and_is_named() {
    let check = |racks, reason: &str, cause: fn(&mut World)| {
        let mut world = World::new(racks);
        world.contacts.insert(1, Missing);
        cause(&mut world);
        world.pass(290);
        assert!(matches!(world.notices[0].stage, Stage::Waiting { is_overdue: true, .. }), "{reason}");
        assert!(world.reason().contains(reason), "{}", world.reason());
        assert_eq!((world.held()[0], world.records.len()), (10, 0), "{reason}");
    };
    check("aaaa", "auto_repair is off", |world| world.policy.is_enabled = false);
    check("aaaa", "drained", |world| world.apply(Command::SetDrained { id: 1, drained: true }));
    check("aaaa", "rolling upgrade", |world| world.register(2, 'a', "4"));
    check("aaaa", "only cut off", |world| world.keep(1, Indirect, 0));
    check("aaaaa", "nodes 1, 2 are missing", |world| world.keep(2, Missing, 0));
    check("aabcc", "all of rack \"a\"", |world| world.keep(2, Missing, 0));
    check("abcbc", "all of rack \"a\" is missing", |_| ());
    check("aaaa", "too full", |world| world.foreign.extend([(4, 790)]));
    check("aaaa", "no healthy spare node", |world| world.keep(4, Unfit, 0));
    check("aaa", "no healthy spare node", |_| ());
}

#[test]
fn a_rebuilt_node_does_not_hold_back_the_next_repair() {
    let mut world = World::new("aaaaa");
    world.keep(1, Missing, 110);
    world.keep(2, Missing, 110);
    assert_eq!(world.held(), [0, 0, 10, 10, 10]);
}

#[test]
fn the_end_of_an_outage_and_a_new_controller_each_give_notice() {
    let mut world = World::new("aaaaa");
    world.keep(1, Missing, 0);
    world.keep(2, Missing, 250);
    world.keep(2, Usable, 20);
    world.repairer = Repairer::default();
    world.pass(20);
    assert_eq!(world.held(), [10, 10, 10, 0, 0]);
    world.pass(15);
    assert_eq!(world.held(), [0, 10, 10, 5, 5]);
}

#[test]
fn a_pause_of_the_observer_does_not_count() {
    let mut world = World::new("aaaa");
    world.keep(1, Missing, 10);
    world.now += Duration::from_hours(1);
    world.pass(60);
    assert_eq!(world.held()[0], 10);
}

#[test]
fn a_flapping_node_is_rebuilt_once_if_it_is_mostly_down() {
    for (down, up, held, records) in [(40, 50, 10, 0), (60, 10, 0, 2), (150, 90, 0, 2)] {
        let mut world = World::new("aaaa");
        for _ in 0..10 {
            world.keep(1, Missing, down);
            world.keep(1, Usable, up);
        }
        assert_eq!((world.held()[0], world.records.len()), (held, records), "{:?}", world.records);
    }
}

#[test]
fn a_new_controller_cancels_unfinished_moves_when_the_node_is_back() {
    let mut world = World::rebuilding();
    (world.repairer, world.presences) = Default::default();
    world.keep(1, Usable, 20);
    assert_eq!(world.image.moves().count(), 4, "it may fail again");
    world.pass(200);
    assert_eq!((world.held(), world.image.repair_phase(1)), (vec![10, 10, 10, 0, 0], None));
    assert_eq!(world.records[1], "cancelled rebuilding 4 replicas of node 1: the node is back");
}

#[test]
fn copies_that_writes_wait_for_have_slots_of_their_own() {
    let mut world = World::rebuilding();
    let before: BTreeSet<_> = world.image.moves().collect();
    world.urgent = (1..=10).rev().filter(|group| !before.contains(group)).take(5).collect();
    world.pass(3);
    let started: BTreeSet<_> = world.image.moves().filter(|group| !before.contains(group)).collect();
    assert_eq!((before.len(), started.len()), (4, 4));
    assert!(started.is_subset(&world.urgent));
}

#[test]
fn the_switch_cancels_unfinished_moves() {
    let mut world = World::rebuilding();
    world.policy.is_enabled = false;
    world.pass(3);
    assert_eq!(world.held(), [10, 10, 10, 0, 0]);
    assert_eq!(world.records[2], "stopped rebuilding replicas of node 1: auto_repair is off");
}

#[test]
fn moves_to_a_node_that_becomes_slow_go_elsewhere() {
    let mut world = World::rebuilding();
    world.keep(4, Unfit, 30);
    assert_eq!(world.held(), [10, 10, 10, 0, 4]);
}

#[test]
fn moves_in_flight_count_against_the_disk() {
    let mut world = World { moves_finish: false, foreign: [(4, 750)].into(), ..World::new("aaaa") };
    world.keep(1, Missing, 200);
    assert_eq!(world.held()[3], 2);
}

#[test]
fn a_filling_disk_gives_away_enough_and_gets_replicas_back_only_when_much_is_free() {
    let mut world = World { moves_finish: false, foreign: [(1, 610)].into(), ..World::new("aaaa") };
    world.pass(100);
    world.moves_finish = true;
    world.pass(500);
    assert_eq!(world.held(), [7, 10, 10, 3]);
    assert!(world.records[0].contains("81 % of"), "{:?}", world.records);
    world.foreign.clear();
    world.pass(40);
    assert_eq!(world.held(), [9, 9, 9, 3]);
}

#[test]
fn read_replicas_are_balanced_relieved_and_rebuilt_within_their_rack() {
    let mut world = World::new("aaazza");
    assert_eq!(world.held()[3..], [10, 0, 0]);
    world.pass(100);
    assert_eq!(world.held()[3..], [5, 5, 0]);
    world.foreign.insert(5, 710);
    world.pass(300);
    assert_eq!(world.held()[3..], [8, 2, 0]);
    world.keep(5, Missing, 110);
    assert_eq!(world.held()[3..], [10, 0, 0]);
}

#[test]
fn a_topic_from_a_rack_outage_is_spread_once_the_rack_is_stable() {
    let mut world = World::after_rack_outage(AUTOMATIC);
    world.pass(99);
    assert_eq!(world.crowded(), 10);
    assert_eq!(world.notices[0].action, "spreading 10 partitions over the racks");
    world.pass(10);
    assert_eq!(world.crowded(), 0);
    assert!(world.records.contains(&"finished spreading partitions over the racks".to_owned()));
    world.pass(500);
    assert_eq!((world.crowded(), world.notices), (0, vec![]));
}

#[test]
fn switches_drains_pins_and_inherited_placements_prevent_spreading() {
    let check = |mut world: World, cause: fn(&mut World)| {
        cause(&mut world);
        world.pass(1000);
        assert_eq!(world.crowded(), 10, "{:?}", world.records);
    };
    check(World::after_rack_outage(AUTOMATIC), |world| world.policy.is_enabled = false);
    check(World::after_rack_outage(AUTOMATIC), |world| world.policy.rebalances = false);
    check(World::after_rack_outage(AUTOMATIC), |world| {
        for id in [1, 2, 4, 5] {
            world.apply(Command::SetDrained { id, drained: true });
        }
    });
    check(World::after_rack_outage(Assignment::Explicit(vec![vec![1, 2, 4]; 10])), |_| ());
    check(World::new("aabcc"), |_| ());
}

#[test]
fn a_node_that_has_missed_a_topic_gets_its_share() {
    let mut world = World::new("aaaa");
    world.keep(4, Missing, 10);
    world.create(AUTOMATIC);
    world.keep(4, Usable, 120);
    assert_eq!(world.held(), [20, 20, 20, 0]);
    world.pass(20);
    assert_eq!(world.held()[3], 10);
}

#[test]
fn only_the_outage_of_a_whole_rack_postpones_rebuilds_indefinitely() {
    let held_after = |racks, seconds| {
        let mut world = World::new(racks);
        world.create(Assignment::Explicit(vec![vec![4, 2, 3]; 10]));
        world.contacts.extend([(1, Missing), (4, Missing)]);
        world.pass(seconds);
        world.held()[0] + world.held()[3]
    };
    assert_eq!(held_after("abcabcabc", 115), 0);
    assert_eq!([300, 340].map(|seconds| held_after("aaaaa", seconds)), [20, 0]);
    assert_eq!(held_after("abcaddbc", 2000), 20);
}

#[test]
fn a_node_that_keeps_restarting_postpones_no_rebuild() {
    for restarting in [2, 5] {
        let mut world = World::new("aaaaa");
        world.create(Assignment::Explicit(vec![vec![5, 2, 3]; 10]));
        world.contacts.insert(1, Missing);
        for _ in 0..8 {
            world.keep(restarting, Missing, 3);
            world.keep(restarting, Usable, 12);
        }
        assert_eq!(world.held()[0], 0);
    }
}

#[test]
fn an_upgrade_postpones_a_rebuild_only_for_a_while() {
    for (upgraded, seconds) in [(&[2, 3, 4][..], 110), (&[2], 340)] {
        let mut world = World::new("aaaa");
        for id in upgraded {
            world.register(*id, 'a', "4");
        }
        world.keep(1, Missing, seconds);
        assert_eq!(world.held()[0], 0);
    }
}

#[test]
fn a_node_that_dies_while_it_is_copied_to_is_rebuilt_elsewhere() {
    let mut world = World { moves_finish: false, ..World::new("aaaa") };
    let (directory_id, renewal) = (Uuid::from_u128(1), chronik_metadata::Renewal::All);
    world.apply(Command::RenewBroker { id: 1, directory_id, replaces: 1, renewal });
    let moves = vec![MoveRequest::planned(world.image.partition(1).unwrap().2, vec![1, 2, 3])];
    world.apply(Command::MoveReplicas { moves });
    world.keep(1, Missing, 110);
    assert_eq!(brokers_of(world.image.partition(1).unwrap().2.target()), [4, 2, 3]);
}

#[test]
fn the_replicas_on_a_faulty_volume_are_rebuilt_after_the_countdown() {
    let mut world = World::new("aaaa");
    world.keep(1, Contact::FaultyVolume, 100);
    assert_eq!(world.held(), [10, 10, 10, 0]);
    world.pass(1000);
    assert_eq!(world.held(), [0, 10, 10, 10]);
    assert!(world.records[0].contains("its segment volume has not worked"), "{:?}", world.records);
}
