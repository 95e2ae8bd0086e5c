//! The state machine, its records and its assignor. `service/tests/shares.rs` covers the operations on partitions.

use kafka_protocol::ResponseError;
use parking_lot::Mutex;
use proptest::prelude::*;

use super::assignor::assign;
use super::*;
use crate::consumer::tests::{A, Topics, text};
use crate::consumer::{Environment, HeartbeatReply, LEAVE};
use crate::{CoordinatorConfig, GroupSettings};

struct Script {
    group: ShareGroup,
    topics: Topics,
    now_ms: u64,
}

fn environment(topics: &Topics, now_ms: u64) -> Environment<'_> {
    Environment {
        now: Now { monotonic_ms: now_ms, unix_ms: 0 },
        catalog: topics,
        settings: GroupSettings::default(),
    }
}

impl Script {
    fn new() -> Self {
        Self { group: ShareGroup::default(), topics: Topics(Mutex::new(vec![2])), now_ms: 0 }
    }

    /// Sends a heartbeat one assignment interval after the last one.
    fn beat(&mut self, member: &str, epoch: i32) -> Result<HeartbeatReply, ResponseError> {
        self.now_ms += 1_000;
        let topics = (epoch == 0).then(|| vec![text("a")]);
        let heartbeat =
            ShareHeartbeat { member_id: text(member), epoch, topics, ..ShareHeartbeat::default() };
        let limits = CoordinatorConfig { share_group_max_size: 3, ..CoordinatorConfig::default() }.limits();
        let env = environment(&self.topics, self.now_ms);
        self.group.heartbeat(heartbeat, &limits, &env, &|_| true).map_err(|rejection| rejection.error)
    }

    fn initialize(&mut self) {
        self.group.complete_initialization(&self.group.uninitialized());
    }

    fn store(&mut self, succeeds: bool) -> usize {
        let records = self.group.begin_append(&text("g"), false, &self.topics).unwrap();
        self.group.append_ended(succeeds);
        records.len()
    }

    fn reload(&mut self) {
        self.group =
            ShareGroup::restore(self.group.stored().clone(), &environment(&self.topics, self.now_ms))
                .unwrap();
    }
}

#[test]
fn partitions_are_assigned_once_they_are_initialized() {
    let mut s = Script::new();
    assert_eq!(s.beat("m", 0), Ok(HeartbeatReply { epoch: 2, interval_ms: 500, assignment: Some(vec![]) }));
    s.group.complete_initialization(&[(A, 1)]);
    assert_eq!(
        s.beat("m", 2),
        Ok(HeartbeatReply { epoch: 3, interval_ms: 5_000, assignment: Some(vec![(A, 1)]) })
    );
    s.topics.0.lock()[0] = 3;
    assert_eq!(s.beat("m", 3).unwrap().assignment, None);
    assert_eq!(s.group.uninitialized(), [(A, 0), (A, 2)]);
    s.topics.0.lock().clear();
    assert_eq!(s.beat("m", 3).unwrap().assignment, Some(vec![]));
}

#[test]
fn an_added_partition_is_read_from_its_start_by_every_attempt_and_coordinator() {
    let mut s = Script::new();
    let attempt = |s: &mut Script| {
        s.beat("m", 0).unwrap();
        let partitions = s.group.uninitialized();
        let changes = s.group.initializations(&partitions);
        s.group.begin_initialization(&partitions);
        s.store(true);
        s.reload();
        changes
    };
    assert_eq!(attempt(&mut s), [0, 1].map(|index| ((A, index), StateChange::Initialize)));
    s.group.complete_initialization(&[(A, 0)]);
    s.beat("m", LEAVE).unwrap();
    s.topics.0.lock()[0] = 3;
    assert_eq!(s.group.added(&s.topics), [(A, 2)]);
    for _ in 0..2 {
        assert_eq!(
            attempt(&mut s),
            [((A, 1), StateChange::Initialize), ((A, 2), StateChange::InitializeAtStart)]
        );
    }
    s.group.begin_deletion(&[A].into());
    assert_eq!(attempt(&mut s), [0, 1, 2].map(|index| ((A, index), StateChange::Initialize)));
}

#[test]
fn members_are_limited_fenced_and_expired() {
    let mut s = Script::new();
    let epochs = ["a", "b", "c"].map(|member| s.beat(member, 0).unwrap().epoch);
    assert_eq!(s.beat("d", 0), Err(ResponseError::GroupMaxSizeReached));
    assert_eq!(s.beat("a", epochs[2]), Err(ResponseError::FencedMemberEpoch));
    assert_eq!(s.group.wake_at(), Some(46_000));
    s.group.tick(Now { monotonic_ms: 46_000, unix_ms: 0 });
    assert_eq!(s.beat("a", epochs[0]), Err(ResponseError::UnknownMemberId));
    assert_eq!(s.group.members().len(), 2);
}

#[test]
fn a_failed_append_is_repeated_and_a_steady_heartbeat_stores_nothing() {
    let mut s = Script::new();
    let epoch = s.beat("m", 0).unwrap().epoch;
    s.group.begin_initialization(&[(A, 0)]);
    s.group.begin_deletion(&[uuid::Uuid::from_u128(7)].into());
    assert_eq!([s.store(false), s.store(true)], [4, 4]);
    let before = std::mem::take(&mut s.group.partitions);
    s.reload();
    assert_eq!(s.beat("m", epoch).unwrap().epoch, epoch);
    assert_eq!(s.group.partitions, before);
    assert!(!s.group.has_changes());
}

proptest! {
    #[test]
    fn members_converge_despite_lost_responses_and_new_coordinators(steps in prop::collection::vec((0..3usize, 0..7u8), 0..40)) {
        let (mut s, mut clients) = (Script::new(), vec![(0, Vec::new()); 3]);
        let settling = (0..3).flat_map(|_| [(0, 6), (1, 6), (2, 6), (0, 3)]);
        for (index, step) in steps.into_iter().chain(settling) {
            let (id, client) = (index.to_string(), &mut clients[index]);
            match step {
                0 => s.reload(),
                1 => s.topics.0.lock()[0] += 1,
                2 if s.beat(&id, LEAVE).is_ok() => *client = (0, Vec::new()),
                3 => s.initialize(),
                4 => drop(s.beat(&id, client.0).unwrap()),
                _ => {
                    let reply = s.beat(&id, client.0).unwrap();
                    *client = (reply.epoch, reply.assignment.unwrap_or_else(|| client.1.clone()));
                    prop_assert!(client.1.iter().eq(&s.group.members()[&text(&id)].assigned));
                }
            }
            s.store(true);
        }
        prop_assert!(clients.iter().all(|(_, partitions)| !partitions.is_empty()));
        let covered: BTreeSet<_> = clients.iter().flat_map(|(_, partitions)| partitions).collect();
        prop_assert_eq!(covered.len() as i32, s.topics.0.lock()[0]);
    }

    #[test]
    fn assignments_are_complete_balanced_and_sticky(sizes in prop::collection::vec((1..20usize, 1..20i32), 1..6)) {
        let mut current = Vec::new();
        for (members, partitions) in sizes {
            current.resize(members, BTreeSet::new());
            let partitions: Vec<_> = (0..partitions).map(|index| (A, index)).collect();
            let pools = [((0..members).collect(), partitions.clone())].into();
            current = assign(&pools, &current.iter().collect::<Vec<_>>());
            for partition in &partitions {
                let readers = current.iter().filter(|assigned| assigned.contains(partition)).count();
                prop_assert_eq!(readers, members.div_ceil(partitions.len()));
            }
            let quota = (partitions.len() / members).max(1);
            prop_assert!(current.iter().all(|assigned| assigned.len() >= quota));
            if members <= partitions.len() {
                prop_assert!(current.iter().all(|assigned| assigned.len() <= quota + 1));
                prop_assert_eq!(&assign(&pools, &current.iter().collect::<Vec<_>>()), &current);
            }
        }
    }
}

#[test]
fn only_an_idle_member_gets_an_unattended_partition_and_only_for_a_while() {
    let mut s = Script::new();
    s.beat("hung", 0).unwrap();
    s.initialize();
    let assignments = |s: &mut Script| {
        s.beat("other", 0).unwrap();
        ["hung", "other"].map(|member| s.beat(member, 0).unwrap().assignment.unwrap())
    };
    let usual = assignments(&mut s);
    let ([hung], [other]) = (&usual[0][..], &usual[1][..]) else { panic!("{usual:?}") };
    assert_eq!(s.group.partitions_to_poll().len(), 2);
    let poll = |s: &mut Script, of_hung, of_other| {
        let now = Now { monotonic_ms: s.now_ms, unix_ms: 0 };
        s.group.note_available(&[(*hung, of_hung), (*other, of_other)].into(), now);
        assignments(s)
    };
    assert_eq!(poll(&mut s, Some(5), None), usual);
    assert_eq!(poll(&mut s, Some(7), None), usual, "its member is fetching");
    assert_eq!(poll(&mut s, Some(7), Some(1)), usual, "the other member is busy");
    let extended = [vec![*hung], vec![(A, 0), (A, 1)]];
    assert_eq!(poll(&mut s, Some(7), None), extended);
    assert_eq!(poll(&mut s, None, None), extended);
    s.now_ms += 5 * 60 * 1000;
    assert_eq!(poll(&mut s, None, None), usual);
}
