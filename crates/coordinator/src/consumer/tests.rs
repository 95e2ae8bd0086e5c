//! Cases of the state machine that depend on time, limits or exact responses. `shard/consumers/tests.rs` runs random
//! histories with members of both protocols.

use kafka_protocol::ResponseError;
use parking_lot::Mutex;

use super::*;
use crate::CoordinatorConfig;

/// The topics `a`, `b` and so on, by their sizes.
#[derive(Default)]
pub(crate) struct Topics(pub Mutex<Vec<i32>>);

pub(crate) fn text(text: &str) -> StrBytes {
    StrBytes::from_string(text.to_owned())
}

pub(crate) const A: Uuid = Uuid::from_u128(b'a' as u128);

impl Catalog for Topics {
    fn topic(&self, name: &str) -> Option<KnownTopic> {
        let [letter] = name.as_bytes() else { return None };
        let partitions = *self.0.lock().get(usize::from(letter.checked_sub(b'a')?))?;
        Some(KnownTopic { id: Uuid::from_u128(u128::from(*letter)), partitions })
    }

    fn topic_name(&self, id: Uuid) -> Option<StrBytes> {
        self.topic_names().into_iter().find(|name| self.topic(name).is_some_and(|topic| topic.id == id))
    }

    fn topic_names(&self) -> Vec<StrBytes> {
        ('a'..).take(self.0.lock().len()).map(|letter| text(&letter.to_string())).collect()
    }

    fn version(&self) -> u64 {
        self.0.lock().iter().sum::<i32>() as u64
    }

    fn group_settings(&self, _: &str) -> GroupSettings {
        GroupSettings::default()
    }
}

const FENCED: Result<(), ResponseError> = Err(ResponseError::UnknownMemberId);

struct Script {
    group: ConsumerGroup,
    topics: Topics,
    now_ms: u64,
}

fn join(member: &str) -> Heartbeat {
    Heartbeat {
        rebalance_timeout_ms: Some(20_000),
        topics: Some(vec![text("a")]),
        ..beat(member, 0, Some(&[]))
    }
}

fn beat(member: &str, epoch: i32, owned: Option<&[i32]>) -> Heartbeat {
    let owned = owned.map(|owned| owned.iter().map(|partition| (A, *partition)).collect());
    Heartbeat { member_id: text(member), epoch, owned, ..Heartbeat::default() }
}

impl Script {
    fn new() -> Self {
        let group = ConsumerGroup::new(text("g"), CoordinatorConfig::default().limits());
        Self { group, topics: Topics(Mutex::new(vec![4, 2])), now_ms: 0 }
    }

    /// A group in which `x` has been told to give up partitions 2 and 3 of its epoch 2 for `y`.
    fn revoking() -> Self {
        let mut script = Self::new();
        assert_eq!(script.send(join("x")), Ok((2, Some(vec![0, 1, 2, 3]))));
        assert_eq!(script.send(beat("x", 2, Some(&[0, 1, 2, 3]))), Ok((2, None)));
        script.wait(1_000);
        assert_eq!(script.send(join("y")), Ok((3, Some(vec![]))));
        assert_eq!(script.send(beat("x", 2, None)), Ok((2, Some(vec![0, 1]))));
        script
    }

    fn with<T>(&mut self, step: impl FnOnce(&mut ConsumerGroup, &Environment<'_>) -> T) -> T {
        let now = Now { monotonic_ms: self.now_ms, unix_ms: self.now_ms as i64 };
        step(&mut self.group, &Environment { now, catalog: &self.topics, settings: GroupSettings::default() })
    }

    /// Returns the epoch and the partition numbers of the response.
    fn send(&mut self, heartbeat: Heartbeat) -> Result<(i32, Option<Vec<i32>>), ResponseError> {
        let reply =
            self.with(|group, env| group.heartbeat(heartbeat, env, &|_| true)).map_err(|r| r.error)?;
        Ok((
            reply.epoch,
            reply.assignment.map(|all| all.into_iter().map(|(_, partition)| partition).collect()),
        ))
    }

    fn wait(&mut self, milliseconds: u64) {
        self.now_ms += milliseconds;
        if self.group.wake_at().is_some_and(|at| at <= self.now_ms) {
            self.with(|group, env| group.tick(env.now));
        }
    }

    fn commit(&self, member: &str, epoch: i32, partition: i32) -> Result<(), ResponseError> {
        let by = Committer { member_id: &text(member), epoch, in_transaction: false, knows_epochs: true };
        self.group.validate_commit(by, [(A, partition)].into_iter())?;
        if self.group.is_fenced(by, &(A, partition)) { Err(self.group.fence_error(by)) } else { Ok(()) }
    }

    fn fetch(&mut self, member: Option<&str>, client_id: &str, partition: i32) {
        let by = Fetcher { member_id: member.map(text), client_id: text(client_id) };
        self.group.note_fetch(&by, [(A, partition)].into_iter());
    }

    /// Replaces the group with the one that the next coordinator loads.
    fn fail_over(&mut self) {
        let changes = self.group.take_changes(&StoredRecords::new()).unwrap();
        let stored = changes.into_iter().filter_map(|(key, value)| Some((key, value?))).collect();
        self.group =
            self.with(|group, env| ConsumerGroup::restore(text("g"), group.limits, &stored, env)).unwrap();
    }

    /// A group in which `x` has given up the repositioned partition 1, and has got it back in epoch 3.
    fn repositioned() -> Self {
        let mut script = Self::new();
        script.send(join("x")).unwrap();
        script.send(beat("x", 2, Some(&[0, 1, 2, 3]))).unwrap();
        script.with(|group, env| group.reposition(&[(A, 1)].into(), env));
        script.fetch(Some("x"), "", 1);
        assert_eq!(script.commit("x", 2, 1), FENCED);
        assert_eq!(script.send(beat("x", 2, None)), Ok((2, Some(vec![0, 2, 3]))));
        assert_eq!(script.send(beat("x", 2, Some(&[0, 2, 3]))), Ok((3, Some(vec![0, 1, 2, 3]))));
        script
    }
}

#[test]
fn a_partition_moves_only_after_its_holder_has_given_it_up() {
    let mut script = Script::revoking();
    assert_eq!(script.send(beat("y", 3, None)), Ok((3, None)));
    assert_eq!(script.send(beat("x", 2, Some(&[0, 1, 2]))), Ok((2, Some(vec![0, 1]))));
    assert_eq!(script.send(beat("y", 3, None)), Ok((3, None)));
    assert_eq!(script.send(beat("x", 2, Some(&[0, 1]))), Ok((3, None)));
    assert_eq!(script.group.state(), State::Reconciling);
    assert_eq!(script.send(beat("y", 3, None)), Ok((3, Some(vec![2, 3]))));
    assert_eq!(script.group.state(), State::Stable);
}

#[test]
fn a_heartbeat_that_changes_nothing_writes_nothing() {
    let mut script = Script::revoking();
    script.group.take_changes(&StoredRecords::new()).unwrap();
    script.send(beat("x", 2, None)).unwrap();
    script.send(Heartbeat { epoch: 3, ..join("y") }).unwrap();
    assert!(!script.group.has_changes());
}

#[test]
fn a_member_that_keeps_its_partitions_too_long_is_removed_despite_its_heartbeats() {
    let mut script = Script::revoking();
    for _ in 0..4 {
        script.send(beat("x", 2, None)).unwrap();
        script.wait(5_000);
    }
    assert_eq!(script.send(beat("x", 2, None)), Err(ResponseError::UnknownMemberId));
    assert_eq!(script.send(beat("y", 3, None)), Ok((4, Some(vec![0, 1, 2, 3]))));
    script.wait(45_000);
    assert_eq!(script.group.empty_since_ms(), Some(66_000));
}

#[test]
fn the_previous_epoch_is_accepted_only_from_a_member_that_owns_no_more_than_it_should() {
    let mut script = Script::revoking();
    script.send(beat("x", 2, Some(&[0, 1]))).unwrap();
    for (epoch, owned) in [(2, Some(&[0, 1, 2][..])), (1, Some(&[0])), (4, Some(&[0]))] {
        assert_eq!(script.send(beat("x", epoch, owned)), Err(ResponseError::FencedMemberEpoch));
    }
    for owned in [Some(&[0, 1][..]), None] {
        assert_eq!(script.send(beat("x", 2, owned)), Ok((3, Some(vec![0, 1]))));
    }
}

#[test]
fn an_earlier_epoch_commits_only_partitions_that_were_held_since() {
    let mut script = Script::revoking();
    script.send(beat("x", 2, Some(&[0, 1]))).unwrap();
    assert_eq!(script.commit("x", 2, 0), Ok(()));
    for (epoch, partition) in [(2, 3), (1, 0), (4, 0)] {
        assert_eq!(script.commit("x", epoch, partition), Err(ResponseError::StaleMemberEpoch));
    }
    assert_eq!(script.commit("", -1, 0), Err(ResponseError::UnknownMemberId));
}

#[test]
fn a_static_member_returns_to_its_partitions_without_a_rebalance() {
    let mut script = Script::new();
    let fixed = |heartbeat| Heartbeat { instance_id: Some(text("pod")), ..heartbeat };
    script.send(fixed(join("x"))).unwrap();
    assert_eq!(script.send(fixed(join("x2"))), Err(ResponseError::UnreleasedInstanceId));
    script.send(fixed(beat("x", LEAVE_TEMPORARILY, None))).unwrap();
    script.wait(44_000);
    assert_eq!(script.send(fixed(join("x2"))), Ok((2, Some(vec![0, 1, 2, 3]))));
    assert_eq!(script.send(fixed(beat("x", 2, None))), Err(ResponseError::FencedInstanceId));
}

#[test]
fn assignments_are_a_second_apart_and_the_heartbeat_interval_stays() {
    let mut script = Script::new();
    script.send(join("x")).unwrap();
    let reply = script.with(|group, env| group.heartbeat(join("y"), env, &|_| true)).unwrap();
    assert_eq!((reply.epoch, reply.interval_ms, script.group.state()), (2, 5_000, State::Assigning));
    script.wait(1_000);
    assert_eq!(script.send(beat("y", 2, None)), Ok((3, None)));
}

#[test]
fn new_partitions_are_assigned_and_a_topic_that_was_left_is_revoked_at_once() {
    let mut script = Script::new();
    script.send(join("x")).unwrap();
    script.wait(1_000);
    script.topics.0.lock()[0] = 5;
    assert_eq!(script.send(beat("x", 2, None)), Ok((3, Some(vec![0, 1, 2, 3, 4]))));
    let elsewhere = Heartbeat { topics: Some(vec![text("b")]), ..beat("x", 3, None) };
    assert_eq!(script.send(elsewhere), Ok((3, Some(vec![]))));
}

#[test]
fn a_regular_expression_is_evaluated_again_ten_seconds_after_topics_change_and_after_ten_minutes() {
    let mut script = Script::new();
    let regex = Some(text(".*"));
    let resolution =
        Resolution { topics: vec![text("b")], version: script.topics.version(), resolved_at_ms: 0 };
    let first = Heartbeat { topics: None, regex: regex.clone(), ..join("x") };
    assert_eq!(script.with(|group, env| group.unresolved_regex(&first, env)), regex);
    assert_eq!(
        script.send(Heartbeat { resolved: Some((text(".*"), resolution)), ..first }),
        Ok((2, Some(vec![0, 1])))
    );
    script.topics.0.lock().push(1);
    let mut due = Vec::new();
    for second in 1..700 {
        script.wait(1_000);
        due.extend(
            script.with(|group, env| group.unresolved_regex(&beat("x", 2, None), env)).map(|_| second),
        );
        script.send(beat("x", 2, None)).unwrap();
    }
    assert_eq!(due, [10, 610]);
}

#[test]
fn limits_reject_a_member_and_leave_the_group_as_it_is() {
    let mut script = Script::new();
    (script.group.limits.consumer_max_size, script.group.limits.max_bytes) = (1, 10_000);
    script.send(join("x")).unwrap();
    let (before, many) = (script.group.bytes(), (0..200).map(|n| text(&n.to_string())).collect());
    assert_eq!(script.send(join("y")), Err(ResponseError::GroupMaxSizeReached));
    assert_eq!(
        script.send(Heartbeat { topics: Some(many), ..join("x") }),
        Err(ResponseError::GroupMaxSizeReached)
    );
    let larger = Heartbeat { rack_id: Some(text("r")), ..join("x") };
    let rejected = script.with(|group, env| group.heartbeat(larger, env, &|_| false));
    assert_eq!(rejected.unwrap_err().error, ResponseError::CoordinatorNotAvailable);
    assert_eq!((script.group.bytes(), script.group.epoch()), (before, 2));
}

#[test]
fn a_repositioned_partition_is_missing_from_one_assignment_and_returns_in_a_new_epoch() {
    let mut script = Script::new();
    script.send(join("x")).unwrap();
    script.with(|group, env| group.reposition(&[(A, 1)].into(), env));
    // The member has not reported the partition yet, but may be about to read it.
    assert_eq!(script.send(beat("x", 2, Some(&[]))), Ok((3, Some(vec![0, 2, 3]))));
    assert_eq!(script.send(beat("x", 2, Some(&[]))), Ok((3, Some(vec![0, 2, 3]))), "the response was lost");
    assert_eq!(script.send(beat("x", 3, None)), Ok((3, Some(vec![0, 1, 2, 3]))));
    assert_eq!(
        (script.commit("x", 2, 0), script.commit("x", 2, 1)),
        (Ok(()), Err(ResponseError::StaleMemberEpoch))
    );
}

#[test]
fn an_assignment_is_repeated_until_it_is_acknowledged() {
    let mut script = Script::revoking();
    script.send(beat("x", 2, Some(&[0, 1]))).unwrap();
    for _ in 0..2 {
        assert_eq!(script.send(beat("y", 3, None)), Ok((3, Some(vec![2, 3]))));
    }
    script.fail_over();
    assert_eq!(script.send(beat("y", 3, None)), Ok((3, Some(vec![2, 3]))));
    assert_eq!(script.send(beat("y", 3, Some(&[3, 2]))), Ok((3, None)));
    assert_eq!(script.send(beat("y", 3, None)), Ok((3, None)));
}

#[test]
fn a_member_that_may_never_have_received_a_revoked_partition_is_made_to_report() {
    let mut script = Script::revoking();
    script.send(beat("x", 2, Some(&[0, 1]))).unwrap();
    script.send(beat("y", 3, None)).unwrap();
    script.with(|group, env| group.set_paused(Paused::All, env));
    for _ in 0..3 {
        assert_eq!(script.send(beat("y", 3, None)), Ok((3, Some(vec![]))));
        script.wait(5_000);
    }
    assert_eq!(script.send(beat("y", 3, None)), Err(ResponseError::CoordinatorNotAvailable));
    assert_eq!(script.send(Heartbeat { epoch: 3, ..join("y") }), Ok((4, Some(vec![]))));
}

#[test]
fn only_a_holder_that_has_fetched_the_new_offset_commits() {
    for (member, client_id) in [(Some("x"), "any"), (None, "")] {
        let mut script = Script::repositioned();
        let (other_epoch, _) = script.send(join("y")).unwrap();
        script.fetch(Some("y"), "", 1);
        script.fetch(None, "monitor", 1);
        script.fetch(member, client_id, 0);
        script.fail_over();
        assert_eq!((script.commit("x", 3, 0), script.commit("x", 3, 1)), (Ok(()), FENCED));
        script.fetch(member, client_id, 1);
        script.fail_over();
        assert_eq!((script.commit("x", 3, 1), script.commit("y", other_epoch, 1)), (Ok(()), FENCED));
    }
}

#[test]
fn a_fence_ends_after_the_rebalance_timeout() {
    let mut script = Script::repositioned();
    script.wait(19_999);
    assert_eq!(script.commit("x", 3, 1), FENCED);
    script.wait(1);
    assert_eq!(script.commit("x", 3, 1), Ok(()));
}

#[test]
fn clients_that_cannot_be_steered_are_recognised() {
    let mut script = Script::new();
    script.send(Heartbeat { client_id: text("sink"), ..join("x") }).unwrap();
    let by = Committer { member_id: &text("x"), epoch: 2, in_transaction: true, knows_epochs: true };
    script.group.note_commit(by);
    assert_eq!(script.group.steering_obstacle(), Some(SteeringObstacle::OwnPositions("sink".into())));
    script.fetch(None, "sink", 0);
    script.group.note_commit(by);
    assert_eq!(script.group.steering_obstacle(), None);
    script.group.note_commit(Committer { member_id: &text(""), epoch: -1, ..by });
    assert_eq!(script.group.steering_obstacle(), Some(SteeringObstacle::AnonymousTransactions));
    script.send(beat("x", LEAVE, None)).unwrap();
    assert_eq!(script.group.steering_obstacle(), None);
}
