//! Rebalances as transcripts. A line without an arrow is something that happens to the group; the
//! lines with arrows below it are all that the group does about it. `#n` is the n-th request that
//! may wait. Metadata is not stored until the transcript says `stored` or `failed`.

use bytes::Bytes;
use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

use super::*;
use script::Script;

mod anything;
mod script;

/// A group that does not wait for more members.
fn eager() -> Script {
    Script::new(0, 100)
}

#[test]
fn two_members_form_a_group() {
    Script::new(3_000, 100).run(
        "join new a offers=range:A
         wait 2000
         join new b offers=range:B
         state
         -> PreparingRebalance a b
         wait 1000
         wait 3000
         -> #1 joined as a, generation 1, range, leader a, sees a=A b=B
         -> #2 joined as b, generation 1, range, leader a
         sync b 1
         sync a 1 a=p0 b=p1
         -> stores generation 1: a=p0 b=p1
         heartbeat a 1
         -> ok
         commit a 1
         -> RebalanceInProgress
         stored
         -> #4 assigned p0
         -> #3 assigned p1
         state
         -> Stable a b
         commit a 1
         -> ok",
    );
}

#[test]
fn the_first_rebalance_waits_no_longer_than_the_rebalance_timeout() {
    Script::new(3_000, 100).run(
        "join new a rebalance=5000
         wait 2900
         join new b rebalance=5000
         wait 1900
         join new c rebalance=5000
         wait 100
         state
         -> PreparingRebalance a b c
         wait 100
         -> #1 joined as a, generation 1, range, leader a, sees a= b= c=
         -> #2 joined as b, generation 1, range, leader a
         -> #3 joined as c, generation 1, range, leader a",
    );
}

/// A stable group of a (leader) and b in generation 2, as the beginning of other transcripts.
const STABLE: &str = "join new a
    wait 0
    -> #1 joined as a, generation 1, range, leader a, sees a=
    join new b
    join a
    -> #3 joined as a, generation 2, range, leader a, sees a= b=
    -> #2 joined as b, generation 2, range, leader a
    sync b 2
    sync a 2 a=p0 b=p1
    -> stores generation 2: a=p0 b=p1
    stored
    -> #5 assigned p0
    -> #4 assigned p1
    ";

fn after_stable(rest: &str) {
    eager().run(&format!("{STABLE}\n{rest}"));
}

#[test]
fn a_member_that_leaves_makes_the_others_join_again() {
    after_stable(
        "leave b
         -> ok
         heartbeat a 2
         -> RebalanceInProgress
         sync a 2
         -> #6 rejected: RebalanceInProgress
         join a
         -> #7 joined as a, generation 3, range, leader a, sees a=
         heartbeat b 2
         -> UnknownMemberId",
    );
}

#[test]
fn a_leader_that_leaves_is_succeeded() {
    after_stable(
        "leave a
         -> ok
         join b
         -> #6 joined as b, generation 3, range, leader b, sees b=",
    );
}

#[test]
fn the_last_member_leaves_an_empty_group_whose_generation_goes_on() {
    after_stable(
        "leave a
         -> ok
         leave b
         -> ok
         -> stores generation 3:
         stored
         state
         -> Empty
         commit nobody -1
         -> ok
         join new c
         wait 0
         -> #6 joined as c, generation 4, range, leader c, sees c=",
    );
}

#[test]
fn a_silent_member_is_removed_when_its_session_ends() {
    after_stable(
        "wait 6000
         heartbeat a 2
         -> ok
         wait 4000
         heartbeat a 2
         -> RebalanceInProgress
         join a
         -> #6 joined as a, generation 3, range, leader a, sees a=",
    );
}

#[test]
fn a_member_that_does_not_rejoin_in_time_is_out() {
    eager().run(
        "join new a session=100000 rebalance=5000
         wait 0
         -> #1 joined as a, generation 1, range, leader a, sees a=
         join new b session=100000 rebalance=5000
         wait 4999
         wait 1
         -> #2 joined as b, generation 2, range, leader b, sees b=
         heartbeat a 1
         -> UnknownMemberId",
    );
}

#[test]
fn a_member_that_does_not_sync_in_time_is_out() {
    eager().run(
        "join new a session=100000 rebalance=5000
         join new b session=100000 rebalance=5000
         wait 0
         -> #1 joined as a, generation 1, range, leader a, sees a= b=
         -> #2 joined as b, generation 1, range, leader a
         sync b 1
         wait 5000
         -> #3 rejected: RebalanceInProgress
         state
         -> PreparingRebalance b
         join b
         -> #4 joined as b, generation 2, range, leader b, sees b=",
    );
}

#[test]
fn a_waiting_join_is_a_sign_of_life_except_for_a_newcomer() {
    eager().run(
        "join new a session=200000 rebalance=400000
         wait 0
         -> #1 joined as a, generation 1, range, leader a, sees a=
         join new b rebalance=400000
         wait 150000
         heartbeat a 1
         -> RebalanceInProgress
         wait 149999
         wait 1
         -> #2 rejected: UnknownMemberId
         state
         -> PreparingRebalance a",
    );
}

#[test]
fn since_version_4_a_newcomer_must_come_back_with_its_id() {
    eager().run(
        "join new a version=4
         -> #1 rejected: MemberIdRequired a
         state
         -> Empty
         join a version=4
         wait 0
         -> #2 joined as a, generation 1, range, leader a, sees a=
         join new b version=5
         -> #3 rejected: MemberIdRequired b
         join a version=5 offers=range:changed
         state
         -> PreparingRebalance a
         wait 10000
         -> #4 joined as a, generation 2, range, leader a, sees a=changed
         join b version=5
         -> #5 rejected: UnknownMemberId b",
    );
}

#[test]
fn a_static_member_that_restarts_keeps_its_assignment_without_a_rebalance() {
    eager().run(
        "join new a1 static=A
         join new b1 static=B
         wait 0
         -> #1 joined as a1, generation 1, range, leader a1, sees a1= b1=
         -> #2 joined as b1, generation 1, range, leader a1
         sync b1 1
         sync a1 1 a1=p0 b1=p1
         -> stores generation 1: a1=p0 b1=p1
         stored
         -> #4 assigned p0
         -> #3 assigned p1
         join new b2 static=B version=9
         -> stores generation 1: a1=p0 b2=p1
         stored
         -> #5 joined as b2, generation 1, range, leader a1
         sync b2 1
         -> #6 assigned p1
         heartbeat b1 1 static=B
         -> FencedInstanceId
         heartbeat a1 1
         -> ok
         join new a2 static=A version=9
         -> stores generation 1: a2=p0 b2=p1
         stored
         -> #7 joined as a2, generation 1, range, leader a2, sees a2= b2=, skips assignment
         join new a3 static=A version=5
         -> stores generation 1: a3=p0 b2=p1
         stored
         -> #8 joined as a3, generation 1, range, leader a2",
    );
}

#[test]
fn a_static_member_comes_back_under_its_old_id_if_the_new_one_cannot_be_stored() {
    eager().run(
        "join new a1 static=A
         wait 0
         -> #1 joined as a1, generation 1, range, leader a1, sees a1=
         sync a1 1 a1=p0
         -> stores generation 1: a1=p0
         stored
         -> #2 assigned p0
         join new a2 static=A version=9
         -> stores generation 1: a2=p0
         failed
         -> #3 rejected: CoordinatorNotAvailable
         heartbeat a1 1 static=A
         -> ok",
    );
}

#[test]
fn a_static_member_that_restarts_while_it_waits_fences_itself() {
    eager().run(
        "join new a1 static=A
         join new a2 static=A
         -> #1 rejected: FencedInstanceId a1
         wait 0
         -> #2 joined as a2, generation 1, range, leader a2, sees a2=
         leave static=A
         -> ok
         -> stores generation 2:",
    );
}

#[test]
fn absent_static_members_hold_their_place_until_their_session_ends() {
    eager().run(
        "join new a static=A session=30000 rebalance=5000
         join new b session=30000 rebalance=5000
         wait 0
         -> #1 joined as a, generation 1, range, leader a, sees a= b=
         -> #2 joined as b, generation 1, range, leader a
         join b offers=range:new rebalance=5000 session=30000
         wait 5000
         -> #3 joined as b, generation 2, range, leader b, sees a= b=new
         state
         -> CompletingRebalance a b",
    );
}

#[test]
fn unknown_and_stale_members_get_specific_errors() {
    after_stable(
        "join unknown
         -> #6 rejected: UnknownMemberId unknown
         sync unknown 2
         -> #7 rejected: UnknownMemberId
         heartbeat unknown 2
         -> UnknownMemberId
         heartbeat a 1
         -> IllegalGeneration
         sync a 1
         -> #8 rejected: IllegalGeneration
         commit a 1
         -> IllegalGeneration
         commit unknown 2
         -> UnknownMemberId
         commit nobody -1
         -> UnknownMemberId
         leave unknown
         -> UnknownMemberId
         join new c offers=other
         -> #9 rejected: InconsistentGroupProtocol
         join new c type=connect
         -> #10 rejected: InconsistentGroupProtocol
         state
         -> Stable a b",
    );
}

#[test]
fn an_empty_group_wants_a_protocol() {
    eager().run(
        "join new a offers=
         -> #1 rejected: InconsistentGroupProtocol
         join new a type=
         -> #2 rejected: InconsistentGroupProtocol
         state
         -> Empty",
    );
}

#[test]
fn a_follower_that_rejoins_unchanged_gets_the_generation_and_the_leader_starts_a_rebalance() {
    after_stable(
        "join b
         -> #6 joined as b, generation 2, range, leader a
         join a
         heartbeat b 2
         -> RebalanceInProgress
         join b
         -> #7 joined as a, generation 3, range, leader a, sees a= b=
         -> #8 joined as b, generation 3, range, leader a
         join a
         -> #9 joined as a, generation 3, range, leader a, sees a= b=",
    );
}

#[test]
fn the_protocol_is_the_one_that_most_prefer_among_those_that_all_know() {
    eager().run(
        "join new a offers=sticky:1,range:2
         join new b offers=range:3,sticky:4,roundrobin:5
         join new c offers=roundrobin:6,range:7
         wait 0
         -> #1 joined as a, generation 1, range, leader a, sees a=2 b=3 c=7
         -> #2 joined as b, generation 1, range, leader a
         -> #3 joined as c, generation 1, range, leader a",
    );
}

#[test]
fn an_assignment_that_cannot_be_stored_is_not_handed_out() {
    eager().run(
        "join new a
         wait 0
         -> #1 joined as a, generation 1, range, leader a, sees a=
         sync a 1 a=p0
         -> stores generation 1: a=p0
         failed
         -> #2 rejected: CoordinatorNotAvailable
         state
         -> PreparingRebalance a",
    );
}

#[test]
fn an_assignment_of_an_older_generation_is_not_handed_out() {
    eager().run(
        "join new a
         wait 0
         -> #1 joined as a, generation 1, range, leader a, sees a=
         sync a 1 a=p0
         -> stores generation 1: a=p0
         join new b
         -> #2 rejected: RebalanceInProgress
         stored
         state
         -> PreparingRebalance a b
         join a
         -> #4 joined as a, generation 2, range, leader a, sees a= b=
         -> #3 joined as b, generation 2, range, leader a
         state
         -> CompletingRebalance a b",
    );
}

#[test]
fn a_full_group_admits_no_member() {
    Script::new(0, 1).run(
        "join new a
         join new b
         -> #2 rejected: GroupMaxSizeReached
         wait 0
         -> #1 joined as a, generation 1, range, leader a, sees a=
         join new b
         -> #3 rejected: GroupMaxSizeReached",
    );
}

#[test]
fn another_node_takes_over_with_the_members_and_their_assignments() {
    after_stable(
        "failover
         state
         -> Stable a b
         heartbeat a 2
         -> ok
         sync b 2
         -> #6 assigned p1
         join b
         -> #7 joined as b, generation 2, range, leader a
         wait 9999
         heartbeat b 2
         -> ok
         wait 1
         heartbeat b 2
         -> RebalanceInProgress",
    );
}

#[test]
fn a_group_with_members_cannot_be_deleted_and_a_deleted_one_admits_no_member() {
    let mut script = eager();
    script.execute("join new a");
    assert_eq!(script.group.begin_delete(), Err(ResponseError::NonEmptyGroup));
    script.execute("leave a");
    script.execute("wait 0");
    assert_eq!(script.group.begin_delete(), Ok(()));
    script.execute("join new b");
    assert!(script.transcript.contains("#2 rejected: CoordinatorNotAvailable"), "{}", script.transcript);
    script.group.abort_delete();
    assert_eq!(script.group.state(), State::Empty);
}

#[test]
fn unused_ids_are_bounded_and_forgotten() {
    let mut script = eager();
    for n in 0..MAX_PENDING_JOINS {
        script.execute(&format!("join new m{n} version=5"));
    }
    script.transcript.clear();
    script.execute("join new late version=5");
    assert!(script.transcript.contains("rejected: GroupMaxSizeReached"), "{}", script.transcript);
    assert!(!script.group.is_blank());
    script.execute("wait 10000");
    assert!(script.group.is_blank());
    assert_eq!(script.group.wake_at(), None);
}

#[test]
fn members_whose_heartbeats_are_rarer_than_their_rebalance_timeout_do_not_evict_each_other_in_turn() {
    Script::new(0, 100).run(
        "join new a rebalance=1000
         wait 0
         -> #1 joined as a, generation 1, range, leader a, sees a=
         wait 200
         join new b rebalance=1000
         wait 1000
         -> #2 joined as b, generation 2, range, leader b, sees b=
         sync b 2 b=p0
         -> stores generation 2: b=p0
         stored
         -> #3 assigned p0
         wait 1800
         join new a2 rebalance=1000
         wait 1200
         state
         -> PreparingRebalance a2 b",
    );
}
