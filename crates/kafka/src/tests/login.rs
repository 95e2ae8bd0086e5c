//! Which authentication attempts succeed, and what a client may do before it has logged in.

use std::{sync::Arc, time::Duration};

use bytes::Buf;
use chronik_sasl::{Mechanism, ScramMechanism};
use kafka_protocol::{
    error::ResponseError,
    messages::{MetadataRequest, ProduceRequest, SaslAuthenticateResponse, SaslHandshakeRequest},
};
use tokio::io::AsyncReadExt;

use super::{
    client::{Connection, Running, soon, until},
    fake::Fake,
    samples::*,
};
use crate::{Limits, login::MAX_VERSION_REQUESTS};

const SECRET: &str = "\0alice\0wonderland";

/// A listener on which every client has to log in, and a user.
async fn guarded() -> Running {
    let node = Fake::new();
    node.add_user("alice", ScramMechanism::Sha256, "wonderland");
    let scram = Mechanism::Scram(ScramMechanism::Sha256);
    Running::guarded(vec![scram, Mechanism::Plain], node, Limits::default()).await
}

async fn say(connection: &mut Connection, mechanism: &str, message: &str) -> SaslAuthenticateResponse {
    let agreed = connection.call(1, &shake_hands_for(mechanism)).await;
    assert_eq!(agreed.error_code, 0);
    connection.call(2, &authenticate(message)).await
}

#[tokio::test]
async fn a_client_that_has_logged_in_is_served() {
    let running = guarded().await;
    for message in [SECRET, "alice\0alice\0wonderland", "\0k1\0secret"] {
        let mut connection = running.connect().await;
        connection.call(3, &api_versions(3)).await;
        let response = say(&mut connection, "PLAIN", message).await;
        assert_eq!(
            (response.error_code, &*response.auth_bytes, response.session_lifetime_ms),
            (0, &[][..], 0)
        );
        let payload = vec![7; 200_000];
        connection.call::<ProduceRequest>(9, &produce_of(9, &[(0, batch(&payload))])).await;
        // There is nothing more to log in for.
        let again = connection.call(1, &sasl_handshake(1)).await;
        assert_eq!(again.error_code, ResponseError::IllegalSaslState.code());
        let again = connection.call(2, &authenticate(SECRET)).await;
        assert_eq!(again.error_code, ResponseError::IllegalSaslState.code());
    }
}

#[tokio::test]
async fn old_clients_send_the_messages_of_the_mechanism_as_they_are() {
    let running = guarded().await;
    let mut connection = running.connect().await;
    connection.call(0, &shake_hands_for("PLAIN")).await;
    connection.send_bytes(&(SECRET.len() as i32).to_be_bytes()).await;
    connection.send_bytes(SECRET.as_bytes()).await;
    assert_eq!(soon(connection.stream.read_i32()).await.unwrap(), 0);
    connection.call(12, &metadata(12)).await;
}

#[tokio::test]
async fn a_wrong_password_and_a_user_who_does_not_exist_get_the_same_response() {
    let running = guarded().await;
    for message in ["\0alice\0wrong", "\0nobody\0wonderland", "\0k1\0wrong"] {
        let mut connection = running.connect().await;
        let response = say(&mut connection, "PLAIN", message).await;
        assert_eq!(response.error_code, ResponseError::SaslAuthenticationFailed.code());
        let words = "Authentication failed: Invalid username or password";
        assert_eq!(response.error_message.as_deref(), Some(words));
        assert!(connection.is_closed().await);
    }
    let mut shapes = Vec::new();
    for user in ["alice", "nobody"] {
        let mut connection = running.connect().await;
        let response = say(&mut connection, "SCRAM-SHA-256", &format!("n,,n={user},r=abc")).await;
        assert_eq!(response.error_code, 0);
        let challenge = String::from_utf8(response.auth_bytes.to_vec()).unwrap();
        shapes.push(challenge.split(',').map(|part| part[..2].to_owned()).collect::<Vec<_>>());
        assert!(challenge.ends_with(",i=4096"), "{challenge}");
        let proof = format!("c=biws,{},p=AAAA", challenge.split(',').next().unwrap());
        let response = connection.call(2, &authenticate(&proof)).await;
        assert_eq!(response.error_code, ResponseError::SaslAuthenticationFailed.code());
    }
    assert_eq!(shapes[0], shapes[1]);
}

#[tokio::test]
async fn a_mechanism_that_the_listener_does_not_have_is_rejected_with_those_that_it_has() {
    let running = guarded().await;
    let mut connection = running.connect().await;
    let response = connection.call(1, &shake_hands_for("GSSAPI")).await;
    assert_eq!(response.error_code, ResponseError::UnsupportedSaslMechanism.code());
    assert_eq!(response.mechanisms.iter().map(|m| &**m).collect::<Vec<_>>(), ["SCRAM-SHA-256", "PLAIN"]);
    assert!(connection.is_closed().await);
}

#[tokio::test]
async fn an_unauthenticated_client_gets_nothing_else() {
    let running = guarded().await;
    let mut eager = running.connect().await;
    eager.send(12, &metadata(12)).await;
    assert!(eager.is_closed().await);

    let mut half = running.connect().await;
    half.call(1, &sasl_handshake(1)).await;
    half.send(9, &produce(9)).await;
    assert!(half.is_closed().await);

    let mut large = running.connect().await;
    large.send_bytes(&100_000_i32.to_be_bytes()).await;
    assert!(large.is_closed().await);
    assert!(running.node.produced().is_empty());
    until(|| running.server.open_connections() == 0).await;
}

#[tokio::test(start_paused = true)]
async fn a_silent_unauthenticated_client_is_disconnected_after_the_idle_timeout() {
    let running = guarded().await;
    let mut silent = running.connect().await;
    let started = tokio::time::Instant::now();
    let mut bytes = Vec::new();
    silent.stream.read_to_end(&mut bytes).await.unwrap();
    let seconds = started.elapsed().as_secs();
    assert!(bytes.is_empty() && (570..630).contains(&seconds), "{seconds}");
}

#[tokio::test]
async fn an_unauthenticated_client_cannot_send_requests_without_end() {
    let running = guarded().await;
    let mut connection = running.connect().await;
    for _ in 0..MAX_VERSION_REQUESTS {
        assert_eq!(connection.call(3, &api_versions(3)).await.error_code, 0);
    }
    connection.send(3, &api_versions(3)).await;
    assert!(connection.is_closed().await);
}

/// A listener on which a SASL session lasts this long.
async fn guarded_for(lifetime: Duration) -> Running {
    let node = Fake::new();
    node.add_user("alice", ScramMechanism::Sha256, "wonderland");
    node.add_user("bob", ScramMechanism::Sha256, "builder");
    let limits = Limits { max_reauth: Some(lifetime), ..Limits::default() };
    let scram = Mechanism::Scram(ScramMechanism::Sha256);
    Running::guarded(vec![scram, Mechanism::Plain], node, limits).await
}

#[tokio::test]
async fn a_client_logs_in_again_on_the_same_connection() {
    let running = guarded_for(Duration::from_mins(10)).await;
    let mut connection = running.connect().await;
    for _ in 0..2 {
        let response = say(&mut connection, "PLAIN", SECRET).await;
        assert_eq!((response.error_code, response.session_lifetime_ms), (0, 600_000));
        // This frame is larger than a client may send before it has logged in.
        let payload = vec![7; 200_000];
        connection.call::<ProduceRequest>(9, &produce_of(9, &[(0, batch(&payload))])).await;
    }
    // Earlier requests are answered first.
    let correlation_id = connection.send(12, &metadata(12)).await;
    let again = connection.send(1, &shake_hands_for("PLAIN")).await;
    connection.receive::<MetadataRequest>(12, correlation_id).await;
    assert_eq!(connection.receive::<SaslHandshakeRequest>(1, again).await.error_code, 0);
    assert_eq!(connection.call(0, &authenticate(SECRET)).await.error_code, 0);
    connection.call(12, &metadata(12)).await;
}

#[tokio::test]
async fn a_token_may_be_as_large_as_in_kafka() {
    let running = Running::guarded(vec![Mechanism::OAuthBearer], Fake::new(), Limits::default()).await;
    let message = format!("n,,\u{1}auth=Bearer token-of-{}\u{1}\u{1}", "x".repeat(500_000));
    assert_eq!(say(&mut running.connect().await, "OAUTHBEARER", &message).await.error_code, 0);
}

#[tokio::test]
async fn a_log_in_by_token_counts_as_long_as_the_token() {
    let node = Fake::new();
    let running = Running::guarded(vec![Mechanism::OAuthBearer], node, Limits::default()).await;
    let mut connection = running.connect().await;
    let message = |token: &str| format!("n,,\u{1}auth=Bearer {token}\u{1}\u{1}");
    for _ in 0..2 {
        let response = say(&mut connection, "OAUTHBEARER", &message("token-of-alice")).await;
        assert_eq!((response.error_code, response.session_lifetime_ms), (0, 60_000));
        connection.call(12, &metadata(12)).await;
    }
    for rejected in ["token-of-bob", "forged"] {
        let response = say(&mut connection, "OAUTHBEARER", &message(rejected)).await;
        assert_eq!(response.error_code, ResponseError::SaslAuthenticationFailed.code());
        assert!(connection.is_closed().await);
        connection = running.connect().await;
        say(&mut connection, "OAUTHBEARER", &message("token-of-alice")).await;
    }
}

#[tokio::test]
async fn a_connection_stays_with_its_user_and_its_mechanism() {
    let running = guarded_for(Duration::from_mins(10)).await;
    let mut connection = running.connect().await;
    say(&mut connection, "PLAIN", SECRET).await;
    let response = say(&mut connection, "PLAIN", "\0bob\0builder").await;
    assert_eq!(response.error_code, ResponseError::SaslAuthenticationFailed.code());
    assert_eq!(response.error_message.as_deref(), Some("this connection belongs to the user \"alice\""));
    assert!(connection.is_closed().await);

    let mut connection = running.connect().await;
    say(&mut connection, "PLAIN", SECRET).await;
    let response = connection.call(1, &shake_hands_for("SCRAM-SHA-256")).await;
    assert_eq!(response.error_code, ResponseError::UnsupportedSaslMechanism.code());
    assert_eq!(response.mechanisms.iter().map(|m| &**m).collect::<Vec<_>>(), ["PLAIN"]);
    assert!(connection.is_closed().await);
}

#[tokio::test]
async fn a_connection_whose_login_has_expired_must_log_in_again_with_a_valid_password() {
    let running = guarded_for(Duration::from_millis(1)).await;
    let mut silent = running.connect().await;
    let mut wrong = running.connect().await;
    let mut knowing = running.connect().await;
    for connection in [&mut silent, &mut wrong, &mut knowing] {
        say(connection, "PLAIN", SECRET).await;
    }
    tokio::time::sleep(Duration::from_millis(2)).await;
    silent.send(12, &metadata(12)).await;
    assert!(silent.is_closed().await);
    let rejected = say(&mut wrong, "PLAIN", "\0alice\0looking-glass").await;
    assert_eq!(rejected.error_code, ResponseError::SaslAuthenticationFailed.code());
    assert!(wrong.is_closed().await);
    assert_eq!(say(&mut knowing, "PLAIN", SECRET).await.error_code, 0);
}

#[tokio::test]
async fn credentials_are_described_and_altered_as_kafka_does_it() {
    let running = Running::with(Fake::new(), Limits::default()).await;
    running.node.add_user("alice", ScramMechanism::Sha256, "wonderland");
    let mut connection = running.connect().await;
    let request = alter_user_scram_credentials(0)
        .with_deletions(vec![delete_credential("nobody", 1), delete_credential("twice", 1)])
        .with_upsertions(vec![
            set_credential("bob", 1, 4096),
            set_credential("weak", 1, 4095),
            set_credential("slow", 2, 16385),
            set_credential("odd", 3, 4096),
            set_credential("", 1, 4096),
            set_credential("carol", 1, 4096),
            set_credential("carol", 2, 4096),
        ]);
    let altered = connection.call(0, &request).await;
    let returned: Vec<_> = altered.results.iter().map(|r| (&*r.user, r.error_code)).collect();
    assert_eq!(
        returned,
        [
            ("", 93),
            ("bob", 0),
            ("carol", 92),
            ("nobody", 91),
            ("odd", 33),
            ("slow", 93),
            ("twice", 91),
            ("weak", 93)
        ]
    );

    let all = connection.call(0, &describe_users(&[])).await;
    let returned: Vec<_> = all
        .results
        .iter()
        .map(|r| {
            (&*r.user, r.credential_infos.iter().map(|i| (i.mechanism, i.iterations)).collect::<Vec<_>>())
        })
        .collect();
    assert_eq!(returned, [("alice", vec![(1, 4096)]), ("bob", vec![(1, 4096)])]);
    let some = connection.call(0, &describe_users(&["alice", "nobody", "bob", "bob"])).await;
    let returned: Vec<_> = some.results.iter().map(|r| (&*r.user, r.error_code)).collect();
    assert_eq!(returned, [("alice", 0), ("bob", 92), ("nobody", 91)]);
    assert!(some.results[0].error_message.as_ref().is_none_or(|m| !m.as_bytes().has_remaining()));
    assert_eq!(Arc::strong_count(&running.node), 2);
}
