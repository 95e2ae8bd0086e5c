//! A connection ends with the password or key that it has logged in with.

use std::sync::Arc;

use chronik_sasl::{Mechanism, ScramMechanism::Sha256};
use chronik_util::now_ms;
use tokio_util::sync::CancellationToken;

use super::{
    client::{Connection, Running, until},
    fake::{Fake, Node},
    samples::*,
};
use crate::{
    Limits, LoginSecret,
    login::revocation::{ActiveLogins, Revocation},
};

const ALICE: &str = "\0alice\0old";
const KEY: &str = "\0k1\0secret";

async fn guarded() -> Running {
    let node = Fake::new();
    node.add_user("alice", Sha256, "old");
    Running::guarded(vec![Mechanism::Plain], node, Limits::default()).await
}

async fn log_in(running: &Running, message: &str) -> Connection {
    let mut connection = running.connect().await;
    connection.call(1, &shake_hands_for("PLAIN")).await;
    assert_eq!(connection.call(2, &authenticate(message)).await.error_code, 0);
    connection
}

#[tokio::test]
async fn a_revoked_secret_ends_its_idle_connections_and_waiting_fetches_and_no_others() {
    type Revoke = fn(&Fake);
    let cases: [(&str, &str, Revoke); 3] = [
        (ALICE, KEY, |node| node.change_credential("alice", Sha256, |_| None)),
        (ALICE, KEY, |node| node.add_user("alice", Sha256, "new")),
        (KEY, ALICE, |node| node.set_key(None)),
    ];
    for (revoked, other, revoke) in cases {
        let running = guarded().await;
        let mut other = log_in(&running, other).await;
        let (mut idle, mut fetching) = (log_in(&running, revoked).await, log_in(&running, revoked).await);
        fetching.send(12, &fetch(12).with_min_bytes(1).with_max_wait_ms(600_000)).await;
        until(|| running.node.waiting() == 1).await;
        revoke(&running.node);
        assert!(idle.is_closed().await && fetching.is_closed().await);
        other.call(12, &metadata(12)).await;
    }
}

#[tokio::test]
async fn a_password_that_is_kept_ends_its_connections_when_it_expires() {
    let running = guarded().await;
    let (mut old, mut witness) = (log_in(&running, ALICE).await, log_in(&running, KEY).await);
    let keep_for = |ms| {
        running
            .node
            .change_credential("alice", Sha256, |it| it.replaced("new", now_ms(), now_ms() + ms).ok());
    };
    keep_for(3_600_000);
    let mut new = log_in(&running, "\0alice\0new").await;
    // The end of this connection shows that the secrets have been checked since the change.
    running.node.set_key(None);
    assert!(witness.is_closed().await);
    old.call(12, &metadata(12)).await;
    keep_for(300);
    assert!(old.is_closed().await);
    new.call(12, &metadata(12)).await;
}

#[test]
fn a_secret_that_was_revoked_during_the_login_is_rejected() {
    let node = Node(Fake::new());
    let logins = Arc::<ActiveLogins>::default();
    let revocation = Revocation::new(CancellationToken::new());
    let secret = LoginSecret::Key("k1".into());
    assert!(logins.add(&node, &secret, &revocation).is_some());
    node.0.set_key(None);
    assert!(logins.add(&node, &secret, &revocation).is_none());
}
