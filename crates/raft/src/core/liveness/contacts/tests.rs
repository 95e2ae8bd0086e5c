//! Which peers a node takes for alive or reachable, depending on what it has heard.

use super::*;

const PEER: i32 = 2;
const ELECTION: Duration = Duration::from_secs(1);
const HEARTBEAT: Duration = Duration::from_millis(100);
const MOMENT: Duration = Duration::from_millis(1);

fn no_peer_heard() -> (Contacts, Instant) {
    (Contacts::new(ELECTION, HEARTBEAT), Instant::now())
}

/// The gossip of a peer that hears `peers`, and that confirms a gossip which this node sent at `now`.
fn hears(peers: &[i32], now: Instant) -> PeerContacts {
    PeerContacts { hears: peers.to_vec(), acked_sent_at: Some(now), sent_at: 1, is_stopping: false }
}

fn peer_heard() -> (Contacts, Instant) {
    let (mut contacts, now) = no_peer_heard();
    contacts.heard(PEER, hears(&[], now), now);
    (contacts, now)
}

#[test]
fn streams_alone_do_not_show_that_a_peer_lives() {
    let (mut contacts, now) = no_peer_heard();
    assert!(!contacts.is_alive(PEER, now));
    contacts.link_changed(PEER, LinkState::Up, now);
    contacts.session_started(PEER, now);
    assert!(!contacts.is_alive(PEER, now));
}

#[test]
fn a_peer_lives_for_less_than_an_election_timeout_after_each_gossip() {
    let (mut contacts, first) = peer_heard();
    let second = first + ELECTION / 2;
    contacts.heard(PEER, hears(&[], second), second);
    assert!(contacts.is_alive(PEER, first + ELECTION));
    assert!(!contacts.is_alive(PEER, second + ELECTION));
}

#[test]
fn a_peer_whose_stream_broke_is_not_alive_until_it_is_heard_again() {
    let breaks: [fn(&mut Contacts, Instant); 3] = [
        |contacts, now| contacts.session_ended(PEER, now),
        |contacts, now| contacts.link_changed(PEER, LinkState::Broken, now),
        |contacts, now| contacts.link_changed(PEER, LinkState::Refused, now),
    ];
    for broke in breaks {
        let (mut contacts, now) = peer_heard();
        broke(&mut contacts, now);
        assert!(!contacts.is_alive(PEER, now));
        contacts.link_changed(PEER, LinkState::Up, now);
        assert!(!contacts.is_alive(PEER, now), "a stream that is up again says nothing yet");
        contacts.heard(PEER, hears(&[], now), now);
        assert!(contacts.is_alive(PEER, now));
    }
}

#[test]
fn a_peer_that_is_heard_and_hears_nothing_is_out_of_reach() {
    let (mut contacts, start) = no_peer_heard();
    contacts.session_started(PEER, start);
    let nothing = || PeerContacts { acked_sent_at: None, ..PeerContacts::default() };
    let mut now = start;
    while now < start + ELECTION + 2 * HEARTBEAT {
        contacts.heard(PEER, nothing(), now);
        assert!(contacts.is_reachable(PEER, now), "a session begins with nothing heard");
        now += HEARTBEAT;
    }
    contacts.heard(PEER, nothing(), now);
    assert!(!contacts.is_reachable(PEER, now));
    contacts.heard(PEER, hears(&[1], now.checked_sub(HEARTBEAT).unwrap()), now);
    assert!(contacts.is_reachable(PEER, now), "it hears again");
}

#[test]
fn a_peer_out_of_reach_lives_while_another_says_that_it_hears_it() {
    let (mut contacts, now) = two_of_three(&[1]);
    let now = now + MOMENT;
    contacts.heard(3, hears(&[1, 2], now), now);
    assert!(!contacts.is_reachable(2, now));
    assert!(contacts.is_alive(2, now));
    let (contacts, now) = two_of_three(&[1]);
    assert!(!contacts.is_alive(2, now));
}

#[test]
fn what_was_said_of_a_peer_before_it_was_lost_proves_nothing() {
    let (mut contacts, now) = no_peer_heard();
    contacts.heard(2, hears(&[1, 3], now), now);
    contacts.heard(3, hears(&[1, 2], now), now);
    contacts.link_changed(2, LinkState::Broken, now);
    assert!(!contacts.is_alive(2, now), "the other has not looked yet");
    contacts.heard(3, hears(&[1, 2], now + MOMENT), now + MOMENT);
    assert!(contacts.is_alive(2, now + MOMENT));
}

#[test]
fn a_node_that_stood_still_itself_has_lost_no_peer() {
    let (mut contacts, start) = peer_heard();
    let later = start + 10 * ELECTION;
    assert!(!contacts.is_reachable(PEER, later));
    contacts.discount_pause(10 * ELECTION);
    assert!(contacts.is_reachable(PEER, later));
    assert!(!contacts.is_reachable(PEER, later + ELECTION));
}

#[test]
fn whom_a_node_hears_is_news_once() {
    let (mut contacts, now) = peer_heard();
    assert_eq!(contacts.say(now), (vec![PEER], true));
    assert_eq!(contacts.say(now), (vec![PEER], false));
    assert_eq!(contacts.say(now + ELECTION), (vec![], true));
}

#[test]
fn a_peer_is_sent_the_claims_of_nodes_that_it_does_not_hear_once_for_each_change() {
    let (mut contacts, now) = no_peer_heard();
    contacts.heard(3, hears(&[1], now), now);
    assert_eq!(contacts.unheard_by(3, &[2, 3], |_| 5), [2]);
    assert_eq!(contacts.unheard_by(3, &[2, 3], |_| 5), [0; 0]);
    assert_eq!(contacts.unheard_by(3, &[2, 3], |_| 6), [2]);
    contacts.heard(3, hears(&[1, 2], now), now);
    assert_eq!(contacts.unheard_by(3, &[2, 3], |_| 7), [0; 0]);
    contacts.heard(3, hears(&[1], now), now);
    assert_eq!(contacts.unheard_by(3, &[2, 3], |_| 7), [2], "it was out of reach again");
    assert_eq!(contacts.unheard_by(4, &[2, 3], |_| 7), [0; 0], "nothing has been heard of it yet");
}

/// Of three voters, this node (1) and another one (3) are alive. This node does not hear the leader (2).
fn two_of_three(third_hears: &[i32]) -> (Contacts, Instant) {
    let (mut contacts, now) = no_peer_heard();
    contacts.heard(2, hears(&[1, 3], now), now);
    let later = now + ELECTION;
    contacts.heard(3, hears(third_hears, later), later);
    (contacts, later)
}

#[test]
fn a_leader_is_lost_when_a_majority_of_the_voters_does_not_hear_it() {
    let (contacts, now) = two_of_three(&[1]);
    assert!(contacts.is_lost(2, &[1, 2, 3], 1, now));
    assert_eq!(contacts.all_reachable(now), [3]);
}

#[test]
fn a_leader_that_others_hear_is_not_lost() {
    let (contacts, now) = two_of_three(&[1, 2]);
    assert!(!contacts.is_lost(2, &[1, 2, 3], 1, now), "only the link to it is cut");
    assert!(!contacts.is_lost(2, &[1, 2, 3, 4, 5], 1, now), "nobody knows what 4 and 5 hear");
}

#[test]
fn what_a_peer_says_counts_while_it_hears_this_node() {
    let (contacts, now) = two_of_three(&[]);
    assert!(!contacts.is_lost(2, &[1, 2, 3], 1, now));
    let (contacts, now) = two_of_three(&[1]);
    assert!(!contacts.is_lost(2, &[1, 2, 3], 1, now + ELECTION), "it has fallen silent itself");
}

#[test]
fn only_a_voter_judges_and_never_a_leader_that_lives() {
    let (contacts, now) = two_of_three(&[1]);
    assert!(!contacts.is_lost(2, &[2, 3], 1, now));
    assert!(!contacts.is_lost(3, &[1, 2, 3], 1, now));
    assert!(!contacts.is_lost(1, &[1, 2, 3], 1, now));
}

#[test]
fn one_gossip_of_every_session_is_the_first() {
    let (mut contacts, now) = no_peer_heard();
    contacts.session_started(PEER, now);
    assert_eq!(
        [contacts.heard(PEER, hears(&[], now), now), contacts.heard(PEER, hears(&[], now), now)],
        [true, false]
    );
    contacts.session_ended(PEER, now);
    contacts.session_started(PEER, now);
    assert_eq!(
        [contacts.heard(PEER, hears(&[], now), now), contacts.heard(PEER, hears(&[], now), now)],
        [true, false]
    );
}

#[test]
fn a_session_goes_on_although_the_peer_was_forgotten_meanwhile() {
    let (mut contacts, now) = no_peer_heard();
    contacts.session_started(PEER, now);
    assert!(contacts.heard(PEER, hears(&[], now), now));
    contacts.forget(PEER, now);
    assert!(!contacts.is_alive(PEER, now));
    assert!(!contacts.heard(PEER, hears(&[], now), now), "what it claimed before stands");
    assert!(contacts.is_alive(PEER, now));
}

#[test]
fn a_new_link_is_sent_everything_again() {
    let (mut contacts, now) = no_peer_heard();
    assert_eq!([contacts.note_sent(PEER, 5, now), contacts.note_sent(PEER, 7, now)], [0, 5]);
    contacts.link_changed(PEER, LinkState::Up, now);
    assert_eq!(contacts.note_sent(PEER, 7, now), 0);
}

#[test]
fn a_peer_is_reachable_once_it_is_heard_and_since_its_link_came_up() {
    let (mut contacts, now) = no_peer_heard();
    contacts.link_changed(PEER, LinkState::Up, now);
    assert_eq!(contacts.reachable_for(PEER, now), None, "not heard yet");
    contacts.heard(PEER, hears(&[], now + MOMENT), now + MOMENT);
    contacts.heard(PEER, hears(&[], now + 2 * MOMENT), now + 2 * MOMENT);
    assert_eq!(contacts.reachable_for(PEER, now + 2 * MOMENT), Some(MOMENT));
    contacts.link_changed(PEER, LinkState::Up, now + 2 * MOMENT);
    assert_eq!(contacts.reachable_for(PEER, now + 2 * MOMENT), Some(Duration::ZERO));
}

#[test]
fn a_peer_that_is_heard_again_before_the_link_to_it_is_up_has_not_been_reachable_since_before() {
    let breaks: [fn(&mut Contacts, Instant); 4] = [
        |contacts, now| contacts.session_ended(PEER, now),
        |contacts, now| contacts.link_changed(PEER, LinkState::Broken, now),
        |contacts, now| contacts.link_changed(PEER, LinkState::Refused, now),
        // The peer's machine lost power, and this node has not noticed the end of its streams yet.
        |contacts, now| contacts.session_started(PEER, now),
    ];
    for broke in breaks {
        let (mut contacts, now) = peer_heard();
        let back = now + MOMENT;
        broke(&mut contacts, now);
        contacts.heard(PEER, hears(&[], back), back);
        assert_eq!(contacts.reachable_since(PEER, back), Some(back));
    }
}

#[test]
fn a_change_is_reported_once() {
    let (mut contacts, now) = peer_heard();
    let lives = Change { peer: PEER, reachable: true, contact: Contact::Good };
    assert_eq!(contacts.changes(now), [lives]);
    assert_eq!(contacts.changes(now), []);
    assert_eq!(contacts.changes(now + ELECTION), [Change { reachable: false, ..lives }]);
    assert_eq!(contacts.changes(now + ELECTION), []);
}

#[test]
fn a_departure_is_a_stop_only_if_the_peer_has_announced_it() {
    let (mut contacts, now) = peer_heard();
    for is_stopping in [true, false] {
        contacts.heard(PEER, PeerContacts { is_stopping, ..hears(&[], now) }, now);
        contacts.changes(now);
        assert_eq!(contacts.is_stopping(PEER), is_stopping);
        contacts.session_ended(PEER, now);
        contacts.changes(now);
        assert_eq!(contacts.stopped().contains(&PEER), is_stopping);
        contacts.heard(PEER, hears(&[], now), now);
        contacts.changes(now);
        assert!(!contacts.is_stopping(PEER));
        assert_eq!(contacts.stopped().contains(&PEER), is_stopping, "until the next departure");
    }
}

#[test]
fn a_first_gossip_is_awaited_unless_the_peer_refuses_connections() {
    let (mut contacts, now) = no_peer_heard();
    assert!(contacts.awaits_first_gossip(PEER));
    contacts.link_changed(PEER, LinkState::Up, now);
    assert!(contacts.awaits_first_gossip(PEER));
    contacts.link_changed(PEER, LinkState::Refused, now);
    assert!(!contacts.awaits_first_gossip(PEER));
    assert!(!peer_heard().0.awaits_first_gossip(PEER));
}

#[test]
fn an_announcement_waits_only_for_the_reachable_peers() {
    let (mut contacts, now) = peer_heard();
    assert!(!contacts.all_confirm_after(now, now + MOMENT));
    assert!(contacts.all_confirm_after(now, now + ELECTION));
    contacts.heard(PEER, hears(&[], now + MOMENT), now + MOMENT);
    assert!(contacts.all_confirm_after(now, now + MOMENT));
}

#[test]
fn how_often_a_peer_came_and_went_is_counted_on_when_it_is_known_again() {
    let (mut contacts, now) = peer_heard();
    assert_eq!(contacts.reachability_changes(), HashMap::from([(PEER, 0)]), "nobody was told yet");
    contacts.changes(now);
    assert_eq!(contacts.reachability_changes(), HashMap::from([(PEER, 1)]));
    contacts.forget(PEER, now);
    assert_eq!(contacts.reachability_changes(), HashMap::from([(PEER, 2)]));
    contacts.heard(PEER, hears(&[], now), now);
    contacts.changes(now);
    assert_eq!(contacts.reachability_changes(), HashMap::from([(PEER, 3)]));
}
