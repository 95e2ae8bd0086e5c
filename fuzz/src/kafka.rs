//! What Kafka clients send: frames with requests of every API, and the messages by which they log in.

use std::sync::LazyLock;
use std::time::Duration;

use chronik_kafka::testing::send;
use chronik_sasl::oauthbearer::{self, KeySet, TokenRules};
use chronik_sasl::scram::ClientFirst;
use chronik_sasl::{MIN_ITERATIONS, RANDOM_BYTES, ScramCredential, ScramMechanism, UnknownUsers, plain};

use crate::input::Input;
use crate::simulation::{BEGIN_MS, run};

/// The credential derived from alice's password. It is precomputed because hashing takes milliseconds.
static CREDENTIAL: LazyLock<ScramCredential> = LazyLock::new(|| {
    let salt = b"1omfro7zwmumr3umxudzyj6scf".to_vec();
    ScramCredential::from_salted_password(ScramMechanism::Sha256, &[7; 32], salt, MIN_ITERATIONS)
        .expect("a sound credential")
});

/// The first byte says who sends the rest: a proxy, or a client that may do everything or little, pushes metrics,
/// or logs in.
pub fn kafka(input: &[u8]) {
    let mut input = Input::new(input);
    match input.byte() % 8 {
        0..=2 => drop(run(send(input.rest(), None))),
        3 => drop(chronik_kafka::proxy_protocol::parse(input.rest())),
        4 => drop(chronik_kafka::telemetry::decode((input.byte() % 2) as i8, input.rest())),
        5 => drop(run(send(input.rest(), Some("READ TOPIC topic, DESCRIBE GROUP group")))),
        6 => by_password(&mut input),
        _ => by_token(&mut input),
    }
}

fn by_password(input: &mut Input<'_>) {
    let (first, last) = (input.piece(), input.rest());
    if let Ok(login) = plain::Login::parse(first) {
        assert!(!login.user().is_empty() && !login.password().is_empty());
    }
    let Ok(first) = ClientFirst::parse(ScramMechanism::Sha256, first) else { return };
    let credential = (first.user() == "alice").then_some(&*CREDENTIAL);
    let challenge = first.challenge([0; RANDOM_BYTES], credential, &UnknownUsers::new(&[1; 32]));
    assert!(challenge.finish(last, BEGIN_MS).is_err(), "nobody knows the password");
}

fn by_token(input: &mut Input<'_>) {
    let (keys, message) = (KeySet::parse(input.piece()), input.rest());
    let (Ok(keys), Ok(login)) = (keys, oauthbearer::Login::parse(message)) else { return };
    let rules = TokenRules { issuer: None, audiences: Vec::new(), name_claim: "sub".into() };
    if let Ok(holder) = rules.check(login.token(), &keys, Duration::from_millis(BEGIN_MS as u64)) {
        let _ = login.acts_as(&holder.name);
    }
}
