use chronik_metadata::{Command, LEVELS};
use chronik_vitals::{ConsumerState, Consumption, LeaveReason};
use uuid::Uuid;

use super::*;
use crate::samples::image;

const ORDERS: PartitionId = (Uuid::from_u128(100), 0);
const COMMITTED: i64 = 5;

/// The connections of the client `app` in the group `billing`, which has committed offset 5 of `orders-0` at second 0. The
/// partition gets a record every second.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent")]
struct Script {
    open: Consumption,
    closed: Vec<ConsumerState>,
    is_member: bool,
    has_no_offsets: bool,
    lacks_a_node: bool,
    /// Another node reports the connection, although a node is missing.
    is_reported_elsewhere: bool,
    /// The metadata, with the evictions that the assessments have stored.
    image: std::cell::RefCell<Option<MetadataImage>>,
    /// The client ids of further members, which have `orders-1` and `orders-2`.
    others: Vec<&'static str>,
}

impl Script {
    fn join(&mut self, second: i64) -> &mut Self {
        self.join_with(second, 300)
    }

    fn join_with(&mut self, second: i64, interval_secs: i64) -> &mut Self {
        self.open.note_member("billing", Some(interval_secs * 1000), second * 1000);
        self.open.note_offsets("billing", "orders", [(0, if self.has_no_offsets { -1 } else { COMMITTED })]);
        self.is_member = true;
        self
    }

    fn fetch(&mut self, second: i64, offset: i64) -> &mut Self {
        self.open.note_fetch(false, second * 1000);
        self.open.note_position(ORDERS, offset, 0, true, second * 1000);
        self
    }

    fn leave(&mut self, second: i64, reason: LeaveReason) -> &mut Self {
        self.open.note_departure("billing", reason, second * 1000);
        self.is_member = false;
        self
    }

    fn close(&mut self, second: i64) -> &mut Self {
        self.closed.extend(std::mem::take(&mut self.open).close(second * 1000));
        self.is_member = false;
        self
    }

    /// Another node becomes the coordinator. It has none of the connections.
    fn change_coordinator(&mut self) -> &mut Self {
        (self.open, self.closed) = Default::default();
        self
    }

    fn connections(&self, selection: &ConsumerSelection) -> Vec<ConsumerConnection> {
        let key = ClientKey { client_id: "app".into(), principal: None };
        let connection = |state| ConsumerConnection { key: key.clone(), host: [10, 0, 0, 1].into(), state };
        let closed = self.closed.iter().cloned().map(connection).filter(|it| it.is_selected(selection));
        closed.chain(self.open.report(selection, "app").map(connection)).collect()
    }

    fn at(&self, second: i64) -> String {
        let position = GroupPartition {
            member_id: self.is_member.then(|| "member".into()),
            ..position(COMMITTED, 0, 0, COMMITTED + second)
        };
        self.assess(&position, second, &mut Trends::default())
    }

    fn assess(&self, position: &GroupPartition, second: i64, trends: &mut Trends) -> String {
        let (assignment, mut image) = ([("orders".to_owned(), 0)], self.image.take().unwrap_or_else(image));
        let member = Member { id: "member", client_id: "app", host: "/10.0.0.1", assignment: &assignment };
        let assignments = [1, 2].map(|index| [("orders".to_owned(), index)]);
        let others = self.others.iter().zip(&assignments);
        let others = others.map(|(id, assignment)| Member { id, client_id: id, assignment, ..member });
        let groups = [Group {
            name: "billing",
            members: self.is_member.then_some(member).into_iter().chain(others).collect(),
            partitions: Vec::from_iter((!self.has_no_offsets).then_some(position)),
            has_offsets: !self.has_no_offsets,
            is_settled: true,
        }];
        let members = self.connections(&ConsumerSelection::Members);
        let examination = Examination::new(&groups, &members, &image, second * 1000);
        let selection = examination.readers().filter(|_| !self.lacks_a_node || self.is_reported_elsewhere);
        let readers = selection.map_or_default(|it| self.connections(&it));
        let changes = examination.eviction_changes().collect();
        let found = examination.finish(&readers, !self.lacks_a_node, trends);
        for command in [Command::RaiseLevel { level: LEVELS.newest }, Command::RecordEvictions { changes }] {
            image.apply(command).unwrap();
        }
        self.image.replace(Some(image));
        for it in &found {
            assert_eq!(it.clients.len(), 1);
            assert!(it.gravity != Gravity::Observation || !it.diagnosis.remedy.contains("skip"));
        }
        found
            .iter()
            .map(|it| format!("{:?} {}", it.gravity, it.diagnosis.code))
            .collect::<Vec<_>>()
            .join(", ")
    }
}

fn position(committed: i64, committed_second: i64, unread_second: i64, end: i64) -> GroupPartition {
    GroupPartition {
        topic: "orders".into(),
        partition: 0,
        committed,
        high_watermark: Some(end),
        lag: Some(end - committed),
        first_unread_ms: Some(unread_second * 1000),
        committed_since_ms: Some(committed_second * 1000),
        member_id: Some("member".into()),
        ..GroupPartition::default()
    }
}

#[test]
fn a_consumer_that_keeps_fetching_is_not_stuck() {
    let mut sink = Script::default();
    sink.join(0).fetch(1, 5).fetch(20, 25);
    assert_eq!(sink.at(30), "");
    assert_eq!(sink.fetch(599, 604).at(600), "Observation commit_pending");
    sink.lacks_a_node = true;
    assert_eq!(sink.at(600), "Stuck consumer_stuck", "without evidence, the committed offset decides");
}

#[test]
fn the_fetches_of_other_partitions_are_no_evidence_of_a_pause_while_a_node_is_missing() {
    let mut script = Script::default();
    script.join(0).open.note_fetch(false, 199_000);
    script.open.note_position((ORDERS.0, 1), 9, 0, true, 199_000);
    assert!(script.at(200).starts_with("Observation"));
    (script.lacks_a_node, script.is_reported_elsewhere) = (true, true);
    assert_eq!(script.at(200), "Stuck consumer_stuck");
}

#[test]
fn a_consumer_that_stops_fetching_is_stuck_after_its_deadline() {
    let at = |interval_secs, second| {
        Script::default().join_with(0, interval_secs).fetch(1, 5).fetch(2, 7).at(second)
    };
    assert_eq!(
        [at(300, 59), at(300, 290), at(300, 310)],
        ["", "Observation consumer_pausing", "Stuck consumer_stuck"]
    );
    assert_eq!([at(10, 50), at(10, 70)], ["", "Stuck consumer_stuck"]);
    assert_eq!(at(1_000_000, 1900), "Stuck consumer_stuck");
}

#[test]
fn a_consumer_that_left_for_a_deadline_stays_stuck_while_it_runs() {
    let evicted = "Stuck consumer_evicted";
    for reason in [LeaveReason::PollTimeout, LeaveReason::Unstated] {
        let mut script = Script::default();
        assert_eq!(script.join(0).fetch(1, 5).leave(301, reason).at(320), evicted);
        assert_eq!(script.close(901).at(1200), evicted, "the node has closed the idle connection");
        assert_eq!(Script::default().join(0).leave(301, reason).close(302).at(320), "");
        assert_eq!(Script::default().join(0).leave(301, reason).join(400).fetch(401, 5).at(420), evicted);
    }
    assert_eq!(Script::default().join(0).leave(301, LeaveReason::Deliberate).at(320), "");
    assert_eq!(Script::default().join(0).leave(20, LeaveReason::Unstated).at(320), "");
    let mut overdue = Script::default();
    overdue.join(0).leave(301, LeaveReason::PollTimeout).join(400).leave(701, LeaveReason::PollTimeout);
    assert_eq!(overdue.at(702), evicted, "also just after leaving");
    let mut silent = Script::default();
    silent.join(0).fetch(1, 5).is_member = false;
    assert_eq!([silent.at(40), silent.at(70)], ["Problem consumer_evicted", evicted]);
}

#[test]
fn a_consumer_that_starts_over_at_one_offset_is_crashing() {
    let (mut restarting, mut seeking) = (Script::default(), Script::default());
    seeking.join(0).fetch(1, 8);
    for second in [10, 20, 30] {
        assert_eq!([restarting.at(second), seeking.at(second)], ["", ""]);
        restarting.join(second).fetch(second, 5).close(second + 1);
        seeking.fetch(second, 8);
    }
    assert_eq!(
        [restarting.at(40), seeking.at(40)],
        ["Problem consumer_crashing", "Observation consumer_retrying"]
    );
    assert_eq!(seeking.fetch(1800, 8).at(1810), "Stuck consumer_crashing");
    assert_eq!([restarting.at(70), restarting.at(1000)], ["Stuck consumer_crashing", ""]);
    restarting.has_no_offsets = true;
    assert_eq!(restarting.at(40), "Problem consumer_crashing");
    let mut cache = Script { has_no_offsets: true, ..Script::default() };
    for second in [10, 20, 30] {
        cache.join(second).fetch(second, 0).leave(second + 6, LeaveReason::Unstated).close(second + 6);
    }
    assert_eq!(cache.at(40), "Observation never_committed");
    cache.closed.iter_mut().for_each(|it| it.memberships[0].partitions[0].1 = 1);
    assert_eq!(cache.at(40), "", "the reads are those of another group with the same client id");
}

#[test]
fn a_group_without_commits_is_an_observation_until_it_is_evicted() {
    let mut script = Script { has_no_offsets: true, ..Script::default() };
    assert_eq!(script.join(0).at(100), "", "it has read nothing");
    script.fetch(100, 0);
    assert_eq!([110, 2000].map(|it| script.at(it)), ["", "Observation never_committed"]);
    assert_eq!(script.leave(2400, LeaveReason::PollTimeout).at(2420), "Stuck consumer_evicted");
}

#[test]
fn a_consumer_is_slow_only_if_its_lag_and_its_delay_grow() {
    let after = |position: fn(i64) -> GroupPartition| {
        let (mut script, mut trends) = (Script::default(), Trends::default());
        script.join(0);
        [100, 120, 140].map(|second| script.assess(&position(second), second, &mut trends))[2].clone()
    };
    assert_eq!(after(|second| position(second / 4, second, second / 4, second)), "Problem consumer_slow");
    assert_eq!(after(|second| position(second, second, 0, 1000)), "", "it works through a burst");
    assert_eq!(
        after(|second| position(second - 70, second, second - 70, 2 * second)),
        "",
        "its delay is constant"
    );
}

#[test]
fn a_consumer_that_sends_heartbeats_may_pause_for_any_time() {
    let mut script = Script::default();
    script.join(0).fetch(1, 5).fetch(2, 7);
    assert_eq!(script.join(9_999).at(10_000), "Observation consumer_pausing");
    script.lacks_a_node = true;
    assert_eq!(script.at(10_000), "Observation consumer_pausing");
    assert_eq!(script.at(10_060), "Stuck consumer_stuck", "its heartbeats have ended");
}

#[test]
fn a_consumer_has_stopped_committing_if_it_far_exceeds_its_usual_wait_and_step() {
    const HOUR: i64 = 3600;
    // It commits 100 records after each period, and then reads `records` more within `seconds`.
    let after = |commits: i64, period: i64, seconds: i64, records: i64| {
        let (mut script, mut trends) = (Script::default(), Trends::default());
        let mut assess = |number: i64, seconds: i64, records: i64| {
            let (since, offset) = (number * period, number * 100);
            script.join(since + seconds).fetch(since + seconds, offset + records);
            script.assess(&position(offset, since, since, offset + records), since + seconds, &mut trends)
        };
        for number in 0..commits {
            assess(number, period, 100);
        }
        assess(commits, seconds, records)
    };
    let (pending, stopped) = ("Observation commit_pending", "Stuck commits_stopped");
    assert_eq!([after(3, 5, 1799, 401), after(3, 5, 1800, 401)], [pending, stopped]);
    assert_eq!(after(3, 5, 99 * HOUR, 400), pending, "a sink waits until its file is full");
    assert_eq!([after(3, HOUR, 4 * HOUR - 1, 999), after(3, HOUR, 4 * HOUR, 999)], [pending, stopped]);
    assert_eq!([after(2, 5, 25 * HOUR - 1, 999), after(2, 5, 25 * HOUR, 999)], [pending, stopped]);
    assert_eq!(after(0, 5, 99 * HOUR, 1), pending, "it commits the offset of the last record");
}

#[test]
fn an_eviction_survives_a_change_of_coordinator_until_a_consumer_returns() {
    let evicted = || {
        let mut script = Script::default();
        assert_eq!(
            script.join(0).fetch(1, 5).leave(301, LeaveReason::PollTimeout).at(320),
            "Stuck consumer_evicted"
        );
        script
    };
    let mut script = evicted();
    let unknown_lag =
        GroupPartition { first_unread_ms: None, member_id: None, ..position(COMMITTED, 0, 0, 9) };
    assert_eq!(script.change_coordinator().assess(&unknown_lag, 330, &mut Trends::default()), "");
    assert_eq!(script.at(340), "Stuck consumer_evicted");
    let reset = GroupPartition { member_id: None, ..position(COMMITTED, 350, 0, 9) };
    assert_eq!(script.assess(&reset, 500, &mut Trends::default()), "");
    assert_eq!(script.join(600).leave(601, LeaveReason::Deliberate).close(602).at(610), "");
    assert_eq!(script.change_coordinator().at(620), "");

    assert_eq!(evicted().change_coordinator().at(320 + 24 * 3600), "");
    let mut stopped = evicted();
    assert_eq!(stopped.close(330).at(340), "");
    assert_eq!(stopped.change_coordinator().at(350), "", "its process had ended");
}

#[test]
fn a_partition_with_all_records_is_no_reason_to_add_consumers() {
    let (mut script, mut trends) =
        (Script { others: vec!["app", "app"], ..Script::default() }, Trends::default());
    script.join(0);
    let assess =
        |second| script.assess(&position(second / 4, second, second / 4, second), second, &mut trends);
    assert_eq!([100, 120, 140].map(assess)[2], "Problem hot_partition");
}

#[test]
fn a_new_group_that_begins_after_the_first_record_is_mentioned() {
    for (offset, expected) in [(0, ""), (100, "Observation began_at_end")] {
        let mut script = Script { has_no_offsets: true, ..Script::default() };
        assert_eq!(script.join(0).fetch(1, offset).at(5), expected);
    }
    assert_eq!(Script::default().join(0).fetch(1, COMMITTED).at(5), "", "it has continued at its offset");
    let mut script = Script { has_no_offsets: true, ..Script::default() };
    assert_eq!(script.join(0).fetch(8, 100).at(9), "", "an earlier leader may have served it");
}

#[test]
fn members_with_unrelated_client_ids_are_mentioned() {
    for (other, expected) in [("app-7f9c5-xkqzp", ""), ("app-b", ""), ("audit", "Observation shared_group")] {
        let mut script = Script { others: vec![other], ..Script::default() };
        assert_eq!(script.join(0).fetch(1, 5).at(5), expected, "{other}");
    }
}

#[test]
fn a_consumer_that_keeps_leaving_at_its_first_records_is_crashing() {
    for (lifetime, pause, expected) in [
        (1, 3, "Problem consumer_crashing"),
        (6, 3, "Observation never_committed"),
        (1, 100, "Observation never_committed"),
    ] {
        let mut script = Script { has_no_offsets: true, ..Script::default() };
        for start in (0..3).map(|run| run * (lifetime + pause)) {
            script
                .join(start)
                .fetch(start, 0)
                .leave(start + lifetime, LeaveReason::Unstated)
                .close(start + lifetime);
        }
        assert_eq!(script.at(3 * (lifetime + pause)), expected);
    }
}
