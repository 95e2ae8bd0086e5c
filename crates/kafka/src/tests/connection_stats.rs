//! The node describes each open connection.

use chronik_sasl::Mechanism;
use kafka_protocol::{messages::ApiVersionsRequest, protocol::StrBytes};

use super::{
    client::{Running, frame_of, until},
    fake::Fake,
};
use crate::Limits;

fn versions(software: &str) -> ApiVersionsRequest {
    ApiVersionsRequest::default()
        .with_client_software_name(StrBytes::from_string(software.to_owned()))
        .with_client_software_version(StrBytes::from_static_str("1.0"))
}

#[tokio::test]
async fn a_connection_is_listed_with_its_first_names_and_exact_counts_until_it_closes() {
    let running = Running::new().await;
    let mut client = running.connect().await;
    let (mut received, mut sent) = (0, 0);
    for (id, version, software) in [("", 0, ""), ("billing", 3, "first"), ("other", 3, "second")] {
        let request = if version == 0 { ApiVersionsRequest::default() } else { versions(software) };
        let frame = frame_of(id, 1, version, &request);
        client.send_bytes(&frame).await;
        received += frame.len() as u64;
        sent += 4 + client.receive_frame().await.unwrap().len() as u64;
    }
    let stats = running.traffic.connections().pop().unwrap();
    assert_eq!((stats.client_id(), stats.software()), (Some("billing"), Some(("first", "1.0"))));
    assert_eq!(stats.principal(), Some("User:ANONYMOUS"));
    assert_eq!((stats.requests(), stats.received_bytes(), stats.sent_bytes()), (3, received, sent));
    drop(client);
    until(|| running.traffic.connections().is_empty()).await;
}

#[tokio::test]
async fn an_unauthenticated_connection_has_no_principal_and_its_long_names_are_cut() {
    let running = Running::guarded(vec![Mechanism::Plain], Fake::new(), Limits::default()).await;
    let mut client = running.connect().await;
    client.send_bytes(&frame_of(&"€".repeat(5000), 1, 3, &versions(&"s".repeat(1000)))).await;
    client.receive_frame().await.unwrap();
    let stats = running.traffic.connections().pop().unwrap();
    assert_eq!((stats.principal(), stats.client_id()), (None, Some(&*"€".repeat(83))));
    assert_eq!(stats.software(), Some((&*"s".repeat(64), "1.0")));
}
