//! Cluster bootstrap: decides from the peers' responses whether a fresh node bootstraps a cluster, is one of
//! its initial voters, joins it, or waits.
//!
//! With static peers, the peer with the lowest id bootstraps the cluster once every peer has reported that it
//! has none. The initial voters (`founders` in stored and transmitted data) are all the peers, each with its
//! data directory at that time. Every other node joins later: one that lost its directory, was added, or is
//! configured with different peers. So a cluster is never initialised twice, and a lost disk's votes and
//! acknowledgements are never given again.
//!
//! With discovery by DNS, the peers are the nodes with the ids from 1 to `initial_voters`, however many records the
//! name has. So all nodes agree on the initial voters even if they see different records.
//!
//! Must never: do I/O.

use std::collections::{BTreeMap, BTreeSet};

use chronik_metadata::Level;
use chronik_raft::transport::hello::{Cluster, HelloError, InitialVoter, PeerStatus};
use chronik_util::VersionRange;

/// The hello response of each peer.
pub type HelloResponses = BTreeMap<i32, Result<PeerStatus, HelloError>>;

/// What a fresh node does next.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Decision {
    /// It bootstraps a cluster with these voters, itself among them, at the newest feature level that all of
    /// them know.
    Bootstrap(Vec<InitialVoter>, Level),
    /// It is an initial voter of this cluster.
    AlreadyInitialVoter(Cluster),
    /// It requests to join this cluster.
    Join(Cluster),
}

/// Why a fresh node cannot decide.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Undecided {
    /// The node should retry. Contains what it is waiting for.
    Wait(String),
    /// The responses contradict each other, so retrying does not help.
    BootstrapError(BootstrapError),
}

impl From<BootstrapError> for Undecided {
    fn from(e: BootstrapError) -> Self {
        Self::BootstrapError(e)
    }
}

/// Why a fresh node can neither bootstrap nor join a cluster.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BootstrapError {
    /// Peers belong to different clusters.
    #[error(
        "the configured nodes belong to different clusters ({first} and {second}): check their addresses"
    )]
    MixedClusters {
        /// One of these clusters.
        first: String,
        /// Another.
        second: String,
    },
}

/// Decides what a node with static peers does. `levels` are the feature levels that it knows; `responses` has an entry
/// for each other peer.
pub fn decide_among_peers(
    me: InitialVoter,
    levels: VersionRange,
    responses: &HelloResponses,
) -> Result<Decision, Undecided> {
    if let Some(cluster) = one_cluster(responses)? {
        return match cluster {
            cluster if cluster.founders.contains(&me) => Ok(Decision::AlreadyInitialVoter(cluster)),
            cluster if cluster.formed || !cluster.founders.is_empty() => Ok(Decision::Join(cluster)),
            cluster => Err(Undecided::Wait(format!(
                "cluster {} has not formed yet; an older build bootstrapped it without recording its initial voters",
                cluster.id
            ))),
        };
    }
    let missing = missing(responses);
    if !missing.is_empty() {
        return Err(Undecided::Wait(format!(
            "a first start needs every peer to answer once ({missing}): start the missing nodes, or correct [[peers]]; \
             if they run with TLS, this node needs [node_tls] too"
        )));
    }
    let others = responses.values().flatten();
    let mut founders: Vec<InitialVoter> =
        others.map(|a| InitialVoter { id: a.node_id, directory_id: a.directory_id }).chain([me]).collect();
    founders.sort_unstable_by_key(|f| f.id);
    match founders.first() {
        Some(lowest) if lowest.id != me.id => Err(Undecided::Wait(format!(
            "node {}, the peer with the lowest id, has not bootstrapped the cluster yet",
            lowest.id
        ))),
        _ => Ok(Decision::Bootstrap(founders, common_level(levels, responses)?)),
    }
}

/// The hello response at each address that DNS has returned.
pub type DiscoveredResponses = BTreeMap<String, Result<PeerStatus, HelloError>>;

/// Decides what a node that finds its peers by DNS does. It never gives up, because records may be outdated.
///
/// # Errors
/// What the node waits for.
pub fn decide_by_discovery(
    me: InitialVoter,
    levels: VersionRange,
    initial_voters: i32,
    responses: &DiscoveredResponses,
) -> Result<Decision, String> {
    let mut directories = BTreeMap::from([(me.id, me.directory_id)]);
    let (mut by_id, mut clusters) = (HelloResponses::new(), BTreeSet::new());
    for (address, response) in
        responses.iter().filter_map(|(address, response)| Some((address, response.as_ref().ok()?)))
    {
        let id = response.node_id;
        if *directories.entry(id).or_insert(response.directory_id) != response.directory_id {
            return Err(format!(
                "two nodes have the id {id}, one of them at {address}: give each its own node_id"
            ));
        }
        clusters.extend(response.cluster.as_ref().map(|cluster| &cluster.id));
        if id != me.id {
            by_id.insert(id, Ok(response.clone()));
        }
    }
    if clusters.is_empty() {
        // A node that does not respond may have a cluster.
        if let Some((address, Err(e))) = responses.iter().find(|(_, response)| response.is_err()) {
            return Err(format!("no node has a cluster yet, and the one at {address} does not respond: {e}"));
        }
        if me.id > initial_voters {
            return Err(format!(
                "no node has a cluster yet, and node {} is not an initial voter: see discovery.initial_voters",
                me.id
            ));
        }
        let has_record = |id: &i32| responses.values().flatten().any(|response| response.node_id == *id);
        if let Some(id) = (1..=initial_voters).find(|id| !has_record(id)) {
            return Err(format!(
                "a first start needs the nodes 1 to {initial_voters}, and DNS has no record of node {id}"
            ));
        }
        by_id.retain(|id, _| *id <= initial_voters);
    }
    decide_among_peers(me, levels, &by_id).map_err(|undecided| match undecided {
        Undecided::Wait(reason) => reason,
        Undecided::BootstrapError(e) => e.to_string(),
    })
}

/// Returns the newest feature level that this node and all peers that responded have in common.
fn common_level(ours: VersionRange, responses: &HelloResponses) -> Result<Level, Undecided> {
    let common =
        responses.values().flatten().try_fold(ours, |common, response| common.common(response.levels));
    common.map(|common| common.newest).ok_or_else(|| {
        Undecided::Wait(
            "the peers support no common feature level: start all of them with the same version".into(),
        )
    })
}

/// Returns the cluster that a node with seeds joins: the one that a seed belongs to.
pub fn decide_by_seeds(responses: &HelloResponses) -> Result<Cluster, Undecided> {
    match one_cluster(responses)? {
        Some(cluster) if cluster.formed => Ok(cluster),
        Some(cluster) => Err(Undecided::Wait(format!("cluster {} has not formed yet", cluster.id))),
        None => {
            let missing = missing(responses);
            let missing = if missing.is_empty() { "none of them has a cluster yet" } else { &missing };
            Err(Undecided::Wait(format!(
                "no seed node belongs to a cluster ({missing}): the first node of a cluster is started with seed_nodes = []; \
                 if the seed nodes run with TLS, this node needs [node_tls] too"
            )))
        }
    }
}

/// Returns the cluster that the peers belong to. It counts as formed if one of them says so.
fn one_cluster(responses: &HelloResponses) -> Result<Option<Cluster>, BootstrapError> {
    let mut found: Option<Cluster> = None;
    for (peer, response) in responses {
        let cluster = match response {
            Ok(response) if response.node_id == *peer => response.cluster.clone(),
            _ => None,
        };
        found = match (found, cluster) {
            (Some(first), Some(second)) if first.id != second.id => {
                return Err(BootstrapError::MixedClusters { first: first.id, second: second.id });
            }
            (Some(first), Some(second)) => Some(Cluster {
                founders: if first.founders.is_empty() { second.founders } else { first.founders },
                formed: first.formed || second.formed,
                founding_level: first.founding_level,
                id: first.id,
            }),
            (first, second) => first.or(second),
        };
    }
    Ok(found)
}

/// Describes which peers have not responded, and why.
fn missing(responses: &HelloResponses) -> String {
    let reason = |(peer, response): (&i32, &Result<PeerStatus, HelloError>)| match response {
        Ok(response) if response.node_id == *peer => None,
        Ok(response) => Some(format!("node {} answers at the address of node {peer}", response.node_id)),
        Err(e) => Some(format!("node {peer}: {e}")),
    };
    responses.iter().filter_map(reason).collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use chronik_metadata::LEVELS;
    use uuid::Uuid;

    use super::*;

    /// A node with the directory that it had when the cluster was bootstrapped.
    fn node(id: i32) -> InitialVoter {
        InitialVoter { id, directory_id: Uuid::from_u128(id as u128) }
    }

    /// The same node after it has lost that directory.
    fn wiped(id: i32) -> InitialVoter {
        InitialVoter { id, directory_id: Uuid::from_u128(100 + id as u128) }
    }

    fn cluster(id: &str, formed: bool) -> Cluster {
        Cluster { id: id.into(), founders: [1, 2, 3].map(node).into(), formed, founding_level: 1 }
    }

    fn response(
        id: i32,
        levels: VersionRange,
        cluster: Option<Cluster>,
    ) -> (i32, Result<PeerStatus, HelloError>) {
        let (directory_id, metadata) = (node(id).directory_id, (0, 0));
        (
            id,
            Ok(PeerStatus {
                node_id: id,
                directory_id,
                levels,
                cluster,
                metadata,
                awaits_renewal: false,
                is_marked: false,
                raft: String::new(),
            }),
        )
    }

    fn fresh(id: i32) -> (i32, Result<PeerStatus, HelloError>) {
        response(id, LEVELS, None)
    }

    fn member(id: i32, cluster: Cluster) -> (i32, Result<PeerStatus, HelloError>) {
        response(id, LEVELS, Some(cluster))
    }

    fn silent(id: i32) -> (i32, Result<PeerStatus, HelloError>) {
        (id, Err(HelloError::NoConnection("Connection refused".into())))
    }

    fn decide<const N: usize>(
        me: InitialVoter,
        responses: [(i32, Result<PeerStatus, HelloError>); N],
    ) -> Result<Decision, Undecided> {
        decide_among_peers(me, LEVELS, &responses.into())
    }

    fn waits_for<T: std::fmt::Debug>(decision: Result<T, Undecided>, what: &str) {
        assert!(matches!(&decision, Err(Undecided::Wait(reason)) if reason.contains(what)), "{decision:?}");
    }

    #[test]
    fn the_lowest_of_the_fresh_peers_bootstraps_when_all_have_responded() {
        let founders = [1, 2, 3].map(node).to_vec();
        assert_eq!(decide(node(1), [fresh(2), fresh(3)]), Ok(Decision::Bootstrap(founders, LEVELS.newest)));
        waits_for(decide(node(2), [fresh(1), fresh(3)]), "node 1, the peer with the lowest id");
        waits_for(decide(node(1), [fresh(2), silent(3)]), "node 3: Connection refused");
        waits_for(decide(node(4), [silent(1)]), "needs [node_tls]");
        assert_eq!(
            decide(node(1), []),
            Ok(Decision::Bootstrap(vec![node(1)], LEVELS.newest)),
            "it is the only peer"
        );
    }

    #[test]
    fn a_cluster_is_bootstrapped_at_the_newest_level_that_all_know() {
        let knows = |id, oldest, newest| response(id, VersionRange { oldest, newest }, None);
        let level = |others: [_; 2]| {
            let ours = VersionRange { oldest: 2, newest: 5 };
            decide_among_peers(node(1), ours, &others.into()).map(|decision| match decision {
                Decision::Bootstrap(_, level) => level,
                other => panic!("{other:?}"),
            })
        };
        assert_eq!(level([knows(2, 1, 4), knows(3, 3, 7)]), Ok(4));
        waits_for(level([knows(2, 1, 1), knows(3, 3, 7)]), "no common feature level");
    }

    #[test]
    fn a_node_that_responds_at_anothers_address_does_not_count() {
        let mistaken = (3, fresh(4).1);
        waits_for(decide(node(1), [fresh(2), mistaken]), "node 4 answers at the address of node 3");
    }

    #[test]
    fn an_initial_voter_takes_the_cluster_from_any_peer_that_has_it() {
        let founded = cluster("c", false);
        for responses in [[member(1, founded.clone()), silent(3)], [fresh(1), member(3, founded.clone())]] {
            assert_eq!(decide(node(2), responses), Ok(Decision::AlreadyInitialVoter(founded.clone())));
        }
    }

    #[test]
    fn an_initial_voter_that_died_before_it_stored_its_identity_remains_one() {
        let formed = cluster("c", true);
        assert_eq!(
            decide(node(3), [member(1, formed.clone()), silent(2)]),
            Ok(Decision::AlreadyInitialVoter(formed))
        );
    }

    #[test]
    fn a_wiped_initial_voter_joins_even_if_it_has_the_lowest_id() {
        let formed = cluster("c", true);
        assert_eq!(decide(wiped(1), [member(2, formed.clone()), silent(3)]), Ok(Decision::Join(formed)));
    }

    #[test]
    fn a_node_that_was_not_there_at_the_bootstrap_joins() {
        for known in [cluster("c", false), cluster("c", true)] {
            let responses = [member(1, known.clone()), member(2, known.clone()), silent(3)];
            assert_eq!(decide(node(4), responses), Ok(Decision::Join(known)));
        }
    }

    #[test]
    fn one_peer_that_has_seen_it_formed_is_enough() {
        let responses = [member(1, cluster("c", false)), member(2, cluster("c", true))];
        assert_eq!(decide(node(4), responses), Ok(Decision::Join(cluster("c", true))));
    }

    #[test]
    fn a_cluster_of_an_older_build_is_joined_once_it_is_formed() {
        let old = |formed| Cluster { founders: Vec::new(), ..cluster("c", formed) };
        waits_for(decide(node(2), [member(1, old(false)), fresh(3)]), "an older build bootstrapped it");
        assert_eq!(decide(node(2), [member(1, old(true)), fresh(3)]), Ok(Decision::Join(old(true))));
    }

    #[test]
    fn peers_of_different_clusters_are_a_mistake() {
        let responses = HelloResponses::from([member(1, cluster("a", true)), member(2, cluster("b", true))]);
        let mixed = BootstrapError::MixedClusters { first: "a".into(), second: "b".into() };
        assert_eq!(decide_among_peers(node(3), LEVELS, &responses), Err(mixed.clone().into()));
        assert_eq!(decide_by_seeds(&responses), Err(mixed.into()));
    }

    #[test]
    fn a_wrong_service_at_one_peers_address_does_not_prevent_joining_the_others() {
        let denied = || (1, Err(HelloError::NoResponse("permission denied".into())));
        waits_for(decide(node(3), [denied(), fresh(2)]), "node 1: permission denied");
        let formed = cluster("c", true);
        let responses = [denied(), member(2, formed.clone())];
        assert_eq!(decide(node(4), responses.clone()), Ok(Decision::Join(formed.clone())));
        assert_eq!(decide_by_seeds(&responses.into()), Ok(formed));
    }

    fn discover(
        me: InitialVoter,
        found: &[(i32, Result<PeerStatus, HelloError>)],
    ) -> Result<Decision, Undecided> {
        let responses =
            found.iter().enumerate().map(|(at, (_, response))| (format!("address-{at}"), response.clone()));
        decide_by_discovery(me, LEVELS, 3, &responses.collect()).map_err(Undecided::Wait)
    }

    #[test]
    fn only_node_1_bootstraps_and_only_with_the_initial_voters_whatever_dns_returns() {
        for (me, records) in (1..=6).flat_map(|me| (0..1 << 6).map(move |records| (me, records))) {
            let found: Vec<_> = (1..=6).filter(|id| records >> (id - 1) & 1 == 1).map(fresh).collect();
            let expected = (me == 1 && records & 0b111 == 0b111)
                .then(|| Decision::Bootstrap([1, 2, 3].map(node).into(), LEVELS.newest));
            assert_eq!(discover(node(me), &found).ok(), expected, "node {me} with records {records:b}");
        }
    }

    #[test]
    fn a_later_node_with_a_cluster_or_without_a_response_prevents_a_second_bootstrap() {
        let empty = |id| {
            (id, fresh(id).1.map(|response| PeerStatus { directory_id: wiped(id).directory_id, ..response }))
        };
        let with = |other| discover(wiped(1), &[empty(1), empty(2), empty(3), other]);
        assert_eq!(with(member(4, cluster("c", true))), Ok(Decision::Join(cluster("c", true))));
        waits_for(with(silent(4)), "the one at address-3 does not respond");
        waits_for(with(fresh(1)), "two nodes have the id 1");
        assert!(matches!(with(empty(2)), Ok(Decision::Bootstrap(..))), "a node may have two addresses");
    }

    #[test]
    fn records_of_two_clusters_make_a_node_wait() {
        waits_for(
            discover(node(4), &[member(1, cluster("a", true)), member(2, cluster("b", true))]),
            "different clusters",
        );
    }

    #[test]
    fn a_node_with_seeds_joins_a_formed_cluster_and_never_bootstraps_one() {
        let decide = |responses: Vec<_>| decide_by_seeds(&responses.into_iter().collect());
        let formed = cluster("c", true);
        assert_eq!(decide(vec![silent(1), member(2, formed.clone())]), Ok(formed));
        waits_for(decide(vec![member(1, cluster("c", false))]), "has not formed");
        waits_for(decide(vec![fresh(1), silent(2)]), "node 2: Connection refused");
        waits_for(decide(vec![fresh(1)]), "none of them has a cluster yet");
    }
}
