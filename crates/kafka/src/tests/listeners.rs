//! What clients of each listener learn of the cluster, and TLS.

use std::sync::Arc;

use chronik_config::TlsFiles;
use chronik_sasl::{Mechanism, ScramMechanism};
use chronik_tls::{
    Tls,
    testing::{Authority, DnType, Folder},
};
use kafka_protocol::{error::ResponseError, messages::FetchRequest};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use super::{
    client::{Connection, Running, frame, soon, until},
    fake::Fake,
    samples::*,
};
use crate::Limits;

const OUTSIDE: &str = "outside";

async fn over_tls(authority: &Authority) -> Running {
    let tls = Tls::open("a test", Folder::default().node(authority), &[]).unwrap();
    Running::listening(OUTSIDE, Some(Arc::new(tls)), Fake::new(), Limits::default()).await
}

#[tokio::test]
async fn clients_get_only_the_addresses_of_the_listener_that_they_use() {
    let running = Running::listening(OUTSIDE, None, Fake::new(), Limits::default()).await;
    let mut connection = running.connect().await;
    for version in 0..=13 {
        let response = connection.call(version, &metadata(version)).await;
        let hosts: Vec<_> = response.brokers.iter().map(|broker| &*broker.host).collect();
        assert_eq!(hosts, ["outside2"]);
        // Broker 1 leads it, and is not at this listener.
        let lacks =
            if version < 6 { ResponseError::LeaderNotAvailable } else { ResponseError::ListenerNotFound };
        let partition = &response.topics[0].partitions[0];
        assert_eq!((partition.error_code, partition.leader_id.0), (lacks.code(), -1));
        if version >= 5 {
            assert_eq!(partition.offline_replicas.iter().map(|id| id.0).collect::<Vec<_>>(), [1]);
        }
    }
    let found = connection.call(4, &find_coordinator(4)).await;
    assert_eq!(&*found.coordinators[0].host, "outside2");
    let cluster = connection.call(0, &describe_cluster(0)).await;
    assert_eq!(cluster.brokers.len(), 1);
}

#[tokio::test]
async fn records_pass_over_tls_in_both_directions_whatever_their_size() {
    let authority = Authority::default();
    let running = over_tls(&authority).await;
    let mut connection = running.connect().await.secured(&authority).await;
    for size in [1, 100, 16 << 10, 5 << 20] {
        let payload: Vec<u8> = (0..size).map(|n| n as u8).collect();
        connection.call(9, &produce_of(9, &[(0, batch(&payload))])).await;
        assert_eq!(running.node.produced().last().unwrap().3.slice(61..), payload);
    }
    let mut everything = fetch(12).with_max_bytes(i32::MAX);
    everything.topics[0].partitions[0].partition_max_bytes = i32::MAX;
    let response = connection.call::<FetchRequest>(12, &everything).await;
    let records = response.responses[0].partitions[0].records.as_ref().unwrap();
    assert!(records.len() > 5 << 20);
}

/// A listener that asks clients for certificates.
async fn knowing_clients(authority: &Authority, is_optional: bool, sasl: Vec<Mechanism>) -> Running {
    let folder = Folder::default();
    let client_ca_file = Some(folder.write("clients.pem", &authority.pem()));
    let files = TlsFiles { client_ca_file, client_cert_optional: is_optional, ..folder.node(authority) };
    let tls = Some(Arc::new(Tls::open("a test", files, &[]).unwrap()));
    let node = Fake::new();
    node.add_user("bob", ScramMechanism::Sha256, "builder");
    Running::start(OUTSIDE, tls, sasl, node, Limits::default()).await
}

/// Returns whether the node takes the client for this principal.
async fn is<S: AsyncRead + AsyncWrite + Unpin>(
    running: &Running,
    connection: &mut Connection<S>,
    principal: &str,
) -> bool {
    let may = |principal: &str| {
        running.node.acls().allow("WRITE TOPIC topic");
        running.node.acls().speak_only_of(principal, "*");
    };
    may("User:somebody else");
    let rejected = connection.call(12, &produce(12)).await;
    may(principal);
    let served = connection.call(12, &produce(12)).await;
    [rejected, served].map(|r| r.responses[0].partition_responses[0].error_code) == [29, 0]
}

#[tokio::test]
async fn a_certificate_says_who_the_client_is() {
    let authority = Authority::default();
    let running = knowing_clients(&authority, true, Vec::new()).await;
    let (unit, name) = (DnType::OrganizationalUnitName, DnType::CommonName);
    let alice = authority.issue_to(&[(unit.clone(), "people"), (name.clone(), "alice")]);
    let orders = authority.issue_to(&[(unit, "a, b"), (name.clone(), "orders")]);
    for (own, principal) in
        [(Some(&alice), "User:alice"), (Some(&orders), "User:CN=orders,OU=a\\, b"), (None, "User:ANONYMOUS")]
    {
        let mut connection = running.connect().await.secured_as(own, &authority).await;
        assert!(is(&running, &mut connection, principal).await, "{principal}");
    }
    // The first certificate matches no mapping rule, and the second is from another CA.
    let unmapped = authority.issue_to(&[(name.clone(), "nobody")]);
    let untrusted = Authority::default().issue_to(&[(name, "alice")]);
    for own in [unmapped, untrusted] {
        let mut connection = running.connect().await.secured_as(Some(&own), &authority).await;
        let _ = connection.stream.write_all(&frame(1, 3, &api_versions(3))).await;
        assert!(soon(connection.stream.read_i32()).await.is_err());
    }
}

#[tokio::test]
async fn a_client_with_a_certificate_and_sasl_is_the_sasl_user() {
    let authority = Authority::default();
    let running = knowing_clients(&authority, false, vec![Mechanism::Plain]).await;
    let own = authority.issue_to(&[(DnType::CommonName, "nobody")]);
    let mut connection = running.connect().await.secured_as(Some(&own), &authority).await;
    connection.call(1, &shake_hands_for("PLAIN")).await;
    assert_eq!(connection.call(2, &authenticate("\0bob\0builder")).await.error_code, 0);
    assert!(is(&running, &mut connection, "User:bob").await);

    let mut without = running.connect().await.secured(&authority).await;
    let _ = without.stream.write_all(&frame(1, 3, &api_versions(3))).await;
    assert!(soon(without.stream.read_i32()).await.is_err());
}

#[tokio::test]
async fn a_client_that_is_gone_is_noticed_over_tls_too() {
    let authority = Authority::default();
    let running = over_tls(&authority).await;
    let mut waiting = running.connect().await.secured(&authority).await;
    waiting.send(16, &fetch(16).with_max_wait_ms(i32::MAX)).await;
    until(|| running.node.waiting() == 1).await;
    drop(waiting);
    until(|| running.node.waiting() == 0 && running.server.open_connections() == 0).await;
}

#[tokio::test]
async fn the_end_of_a_connection_is_said_as_tls_wants_it() {
    let authority = Authority::default();
    let running = over_tls(&authority).await;
    let mut connection = running.connect().await.secured(&authority).await;
    connection.call(3, &api_versions(3)).await;
    running.shutdown.cancel();
    let mut rest = Vec::new();
    let read = soon(connection.stream.read_to_end(&mut rest)).await;
    assert_eq!(read.expect("no end without a farewell"), 0);
}

#[tokio::test]
async fn a_client_on_the_wrong_side_is_sent_away() {
    let authority = Authority::default();
    let secure = over_tls(&authority).await;
    let mut plain = secure.connect().await;
    plain.send(3, &api_versions(3)).await;
    // An alert, and the end.
    let _ = soon(plain.stream.read_to_end(&mut Vec::new())).await;
    until(|| secure.server.open_connections() == 0).await;

    let open = Running::new().await;
    let mut connection = open.connect().await;
    soon(connection.stream.flush()).await.unwrap();
    assert!(soon(authority.connect(connection.stream)).await.is_err());
    until(|| open.server.open_connections() == 0).await;
}
