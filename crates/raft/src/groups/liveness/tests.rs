//! The driver with a clock that the test controls.

use rand::Rng;

use super::*;

const PEER: i32 = 2;
const TIMING: Timing = Timing {
    heartbeat: Duration::from_millis(100),
    election: Duration::from_secs(1),
    sleep_after: Duration::from_secs(10),
    replica_lag_max: Duration::from_secs(10),
    catch_up_rate: 0,
};

fn liveness(seed: u64) -> Liveness {
    Liveness::new(1, TIMING, &Runtimes::current(seed))
}

#[tokio::test(start_paused = true)]
async fn time_passes_as_it_does_for_the_runtime() {
    let liveness = liveness(1);
    liveness.session_started(PEER);
    liveness.gossip(PEER, Gossip::default());
    tokio::time::advance(TIMING.election / 2).await;
    assert_eq!(liveness.alive_for(PEER), Some(TIMING.election / 2));
    tokio::time::advance(TIMING.election / 2).await;
    assert!(!liveness.is_alive(PEER));
}

#[tokio::test(start_paused = true)]
async fn clients_see_the_former_leader_while_it_is_alive_and_can_have_a_successor() {
    let liveness = liveness(1);
    let claim = |isr: &[u32]| {
        let claim = wire::Leadership { group: 7, term: 4, isr: isr.to_vec(), read_isr: Vec::new() };
        liveness.gossip(PEER, Gossip { leaderships: vec![claim], ..Gossip::default() });
    };
    let advertised = || liveness.advertised_leadership(7).map(|l| l.leader);
    claim(&[2, 3]);
    claim(&[]);
    assert_eq!(advertised(), None, "node 3 is down");
    claim(&[1, 2]);
    claim(&[]);
    assert_eq!((liveness.leadership(7), advertised()), (None, Some(PEER)));
    liveness.session_ended(PEER);
    assert_eq!(advertised(), None);
}

#[tokio::test(start_paused = true)]
async fn a_node_that_closes_its_connections_still_names_the_leaders() {
    let liveness = liveness(1);
    let claim = wire::Leadership { group: 7, term: 4, isr: vec![2, 3], read_isr: Vec::new() };
    liveness.gossip(PEER, Gossip { leaderships: vec![claim], ..Gossip::default() });
    liveness.ignore_closed_connections();
    liveness.session_ended(PEER);
    assert_eq!(liveness.advertised_leadership(7).map(|l| l.leader), Some(PEER));
}

#[tokio::test]
async fn chance_follows_from_the_seed() {
    let numbers = |seed| {
        let liveness = liveness(seed);
        let mut random = liveness.inner.random.lock();
        [(); 4].map(|()| random.next_u64())
    };
    assert_eq!(numbers(1), numbers(1));
    assert_ne!(numbers(1), numbers(2));
}

#[tokio::test(start_paused = true)]
async fn a_peer_that_hears_this_node_again_is_sent_all_its_claims() {
    let liveness = liveness(1);
    let known_after = |hears: Vec<u32>| {
        liveness.gossip(PEER, Gossip { hears, ..Gossip::default() });
        liveness.inner.contacts.lock().note_sent(PEER, 7, Instant::now())
    };
    assert_eq!([vec![1], vec![1, 3], vec![3], vec![1, 3], vec![1, 3]].map(known_after), [0, 7, 7, 0, 7]);
}
