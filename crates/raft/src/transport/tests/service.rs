//! What this node answers to other nodes, and which streams it accepts.

use std::sync::OnceLock;

use chronik_tls::Certificate;
use tokio_util::sync::CancellationToken;

use super::*;
use crate::transport::announce::{AnnounceOutcome, Announcement, Credentials};
use crate::transport::hello::{Announced, Cluster, HelloError, InitialVoter, Introduction, Verdict};
use crate::transport::server::{BoxFuture, Service};
use crate::transport::wire::{Envelope, join_reply::Outcome};

/// An admission that rejects one data directory.
struct TestAdmission;

const RETIRED: Uuid = Uuid::from_u128(9);

impl Admission for TestAdmission {
    fn join(&self, _: Bytes, cluster_id: String, _: Credentials) -> BoxFuture<Verdict> {
        Box::pin(std::future::ready(Verdict::Later(format!("no joining {cluster_id} here"))))
    }

    fn announce(self: Arc<Self>, _: Announcement, _: Credentials) -> BoxFuture<Option<AnnounceOutcome>> {
        Box::pin(std::future::ready(None))
    }

    fn check_address(&self, _: i32, stated: &str) -> Result<(), String> {
        if stated == "elsewhere:1,elsewhere:2" { Err("it is a copy".into()) } else { Ok(()) }
    }

    fn standing(&self, node: i32, directory_id: &str) -> Standing {
        if directory_id == RETIRED.to_string() {
            return Standing::Retired(format!("node {node} was removed"));
        }
        Standing::Good
    }

    fn recognise(&self, _: i32, _: &Certificate) -> Result<(), String> {
        Ok(())
    }
}

/// The service of node 1. With `has_cluster` the node belongs to cluster `c`; otherwise it would bootstrap
/// one with node 2.
pub(super) fn service(has_cluster: bool) -> Service {
    let founders = vec![InitialVoter { id: ME, directory_id: MY_DIRECTORY }];
    let cluster =
        has_cluster.then(|| Cluster { id: CLUSTER.into(), founders, formed: true, founding_level: 2 });
    Service {
        me: ME,
        announced: Announced::new(Introduction {
            directory_id: MY_DIRECTORY,
            peers: vec![PEER],
            levels: VersionRange { oldest: 1, newest: 3 },
            address: PeerAddress::default(),
            cluster,
            outdated_metadata: None,
            is_marked: false,
        }),
        admission: Arc::new(TestAdmission),
        stop: CancellationToken::new(),
        parts: Arc::new(OnceLock::new()),
    }
}

async fn serve_alone(service: Service) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(serve(listener, None, service, std::future::pending()));
    address
}

#[test]
fn a_stream_from_another_address_is_rejected_unless_its_build_states_none() {
    let service = service(true);
    assert!(service.check_address(PEER, "").is_ok());
    assert_eq!(service.check_address(PEER, "elsewhere:1,elsewhere:2").unwrap_err().message(), "it is a copy");
}

/// The metadata with which node 2 opens a stream, where one key has another value or is missing.
pub(super) fn said(key: &'static str, value: Option<&str>) -> MetadataMap {
    let (directory, newest) = (Uuid::nil().to_string(), PROTOCOLS.newest.to_string());
    let usual = [
        (handshake::CLUSTER, CLUSTER),
        (handshake::FROM, "2"),
        (handshake::TO, "1"),
        (handshake::CLASS, "control"),
        (handshake::DIRECTORY, directory.as_str()),
        (handshake::NEWEST, newest.as_str()),
    ];
    let mut said = MetadataMap::new();
    for (name, usual) in usual {
        if let Some(value) = if name == key { value } else { Some(usual) } {
            said.insert(name, value.parse().unwrap());
        }
    }
    handshake::with_checksum(said)
}

#[tokio::test]
async fn a_stream_opens_only_between_nodes_that_may_talk() {
    let service = service(true);
    let refusal = |key, value| service.check(&said(key, value)).map(drop).unwrap_err();
    service.check(&said("", None)).unwrap();

    assert!(refusal(handshake::CLUSTER, Some("other")).message().contains("belongs to cluster c"));
    assert!(refusal(handshake::TO, Some("3")).message().contains("this is node 1, not node 3"));
    assert!(refusal(handshake::FROM, Some("1")).message().contains("two nodes claim the id 1"));
    let old = refusal(handshake::NEWEST, None);
    assert!(old.message().contains("node 2 runs an older build that speaks protocol 1"), "{old}");
    let newer = (PROTOCOLS.newest + 1).to_string();
    assert!(refusal(handshake::NEWEST, Some(&newer)).message().ends_with("upgrade node 1"));

    let retired = RETIRED.to_string();
    let refused = refusal(handshake::DIRECTORY, Some(&retired));
    assert_eq!((refused.code(), refused.message()), (Code::PermissionDenied, "node 2 was removed"));
    assert_eq!(handshake::value(refused.metadata(), handshake::RETIRED), retired, "it names the directory");
}

#[tokio::test]
async fn a_directory_that_is_retired_while_it_talks_is_cut_off_at_its_next_sign_of_life() {
    let service = service(true);
    let frame = |body| Frame {
        envelopes: vec![Envelope { id: 0, group: 0, to: 0, body: Some(body), position: None }],
    };
    let (life, other) = (frame(Body::Gossip(Gossip::default())), frame(question()));
    let check = |directory: Uuid, frame| {
        service.check_standing_on_gossip(PEER, &directory.to_string(), frame).map_err(|status| status.code())
    };
    assert_eq!(check(Uuid::nil(), &life), Ok(()));
    assert_eq!(check(RETIRED, &other), Ok(()));
    assert_eq!(check(RETIRED, &life), Err(Code::PermissionDenied));
}

#[tokio::test]
async fn a_fresh_node_introduces_itself_to_its_peers_and_a_member_to_everybody() {
    let fresh = serve_alone(service(false)).await;
    let caller = |id| InitialVoter { id, directory_id: Uuid::nil() };
    let response = hello::query(&Dialer::default(), &fresh, caller(PEER)).await.unwrap();
    assert_eq!((response.node_id, response.directory_id, response.cluster), (ME, MY_DIRECTORY, None));
    assert_eq!(response.levels, VersionRange { oldest: 1, newest: 3 });
    let refused = hello::query(&Dialer::default(), &fresh, caller(3)).await.unwrap_err();
    assert!(matches!(&refused, HelloError::NoResponse(e) if e.contains("does not name node 3")), "{refused}");

    let member = serve_alone(service(true)).await;
    let cluster = hello::query(&Dialer::default(), &member, caller(3)).await.unwrap().cluster.unwrap();
    assert_eq!((cluster.formed, cluster.founding_level), (true, 2));
    assert_eq!(cluster.founders, [InitialVoter { id: ME, directory_id: MY_DIRECTORY }]);
}

#[tokio::test]
async fn builds_of_different_protocols_do_not_say_hello() {
    let (old, _streams) = Puppet::listen(Manner::Old).await;
    let me = InitialVoter { id: ME, directory_id: MY_DIRECTORY };
    let refused = hello::query(&Dialer::default(), &old, me).await.unwrap_err();
    assert!(matches!(&refused, HelloError::NoResponse(e) if e.ends_with("upgrade node 2")), "{refused}");
    assert!(matches!(
        hello::join(&Dialer::default(), &old, Bytes::new(), CLUSTER, Bytes::new()).await,
        Err(HelloError::NoResponse(_))
    ));

    let request = HelloRequest { node_id: 2, ..HelloRequest::default() };
    let refused = service(true).hello(Request::new(request)).await.unwrap_err();
    assert_eq!(refused.code(), Code::FailedPrecondition);
    let joins = JoinRequest { protocol: PROTOCOLS.oldest - 1, ..JoinRequest::default() };
    let reply = service(true).join(Request::new(joins)).await.unwrap().into_inner();
    assert!(matches!(reply.outcome, Some(Outcome::Refused(_))));
}

#[tokio::test]
async fn a_verdict_comes_over_the_wire_as_it_was_given() {
    let address = serve_alone(service(true)).await;
    let verdict =
        hello::join(&Dialer::default(), &address, Bytes::new(), CLUSTER, Bytes::new()).await.unwrap();
    assert_eq!(verdict, Verdict::Later("no joining c here".into()));

    let joined = hello::Joined {
        cluster_id: CLUSTER.into(),
        incarnation: 7,
        founders: vec![InitialVoter { id: ME, directory_id: MY_DIRECTORY }],
        members: [(3, PeerAddress { raft: "a:1".into(), wal: "b:2".into() })].into(),
    };
    assert_eq!(hello::Joined::try_from(wire::Joined::from(joined.clone())).unwrap(), joined);
}

#[tokio::test]
async fn a_peer_that_accepts_and_says_nothing_is_not_waited_for_forever() {
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = silent.local_addr().unwrap().to_string();
    let me = InitialVoter { id: ME, directory_id: MY_DIRECTORY };
    let refused = soon("an end", hello::query(&Dialer::default(), &address, me)).await.unwrap_err();
    assert!(matches!(&refused, HelloError::NoResponse(e) if e.contains("no answer within")), "{refused}");
}
