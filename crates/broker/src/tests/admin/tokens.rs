//! The tokens of an `OpenID` Connect provider.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chronik_cluster::now_ms;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair};
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use super::served::Response;
use super::{Served, texts, until};

/// A node accepts a token for this many seconds after its expiration time.
const CLOCK_SKEW: i64 = 30;
const CREATE: &str = r#"{"topic": "orders"}"#;

/// A provider whose public key is in a file.
struct Provider {
    key: EcdsaKeyPair,
    file: NamedTempFile,
}

impl Provider {
    fn new() -> Self {
        let (algorithm, random) = (&ECDSA_P256_SHA256_FIXED_SIGNING, SystemRandom::new());
        let document = EcdsaKeyPair::generate_pkcs8(algorithm, &random).unwrap();
        let key = EcdsaKeyPair::from_pkcs8(algorithm, document.as_ref(), &random).unwrap();
        let (x, y) = key.public_key().as_ref()[1..].split_at(32);
        let [x, y] = [x, y].map(|coordinate| URL_SAFE_NO_PAD.encode(coordinate));
        let keys = json!({ "keys": [{ "kty": "EC", "crv": "P-256", "x": x, "y": y }] });
        let file = NamedTempFile::new().unwrap();
        std::fs::write(&file, keys.to_string()).unwrap();
        Self { key, file }
    }

    fn settings(&self) -> String {
        let keys = format!("jwks_endpoint_url = 'file://{}'", self.file.path().display());
        format!(
            "oauthbearer = {{ {keys}, expected_issuer = 'us', expected_audience = ['kafka'] }}
            [oidc]
            issuer = 'https://login.test'
            audience = 'admin'
            {keys}
            name_claim = 'email'
            grants = [
                {{ claim = 'groups', value = 'read', role = 'read' }},
                {{ claim = 'groups', value = 'operator', role = 'operator' }},
            ]"
        )
    }

    /// Starts a node, and waits until it has read the provider's key.
    async fn start_node(&self) -> Served {
        let served = Served::start(&self.settings()).await;
        let token = self.token("s", "read", 600);
        let is_accepted = async || send(&served, &token, "GET", "/admin/status", "").await.status == 200;
        until("a token is accepted", is_accepted).await;
        served
    }

    /// A token that a node accepts for so many seconds. All subjects have the same name.
    fn token(&self, subject: &str, group: &str, seconds: i64) -> String {
        self.sign(&claims(subject, group, seconds))
    }

    fn sign(&self, claims: &Value) -> String {
        let parts = [&json!({ "alg": "ES256" }), claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string()));
        let signed = parts.join(".");
        let signature = self.key.sign(&SystemRandom::new(), signed.as_bytes()).unwrap();
        format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature))
    }
}

fn claims(subject: &str, group: &str, seconds: i64) -> Value {
    json!({
        "iss": "https://login.test", "aud": "admin", "sub": subject, "groups": [group],
        "email": "ann@example.com", "email_verified": true, "exp": now_ms() / 1000 - CLOCK_SKEW + seconds,
    })
}

async fn send(served: &Served, token: &str, method: &str, path: &str, body: &str) -> Response {
    let headers = [("Authorization", &*format!("Bearer {token}")), ("Idempotency-Key", "same")];
    served.request(method, path, &headers, body).await
}

#[tokio::test]
async fn a_token_opens_what_it_was_granted_and_a_rejection_names_its_cause() {
    let provider = Provider::new();
    let (served, reader) = (provider.start_node().await, provider.token("s", "read", 600));
    let mut for_kafka = claims("s", "operator", 600);
    for_kafka["aud"] = json!(["admin", "kafka"]);
    for (token, status, cause) in [
        (&reader, 403, "the token of \"ann@example.com\" has the role read"),
        (&provider.sign(&for_kafka), 403, "audience of the Kafka port"),
        (&provider.token("s", "operator", -1), 401, "it has expired"),
    ] {
        let problem = send(&served, token, "POST", "/admin/v1/topics", CREATE).await.problem();
        assert_eq!(problem.status, status);
        assert!(problem.detail.contains(cause), "{}", problem.detail);
    }
    assert_eq!(served.send_as(&reader, "GET", "/admin/status", "").await.status, 401, "it is no API key");
}

#[tokio::test]
async fn a_node_that_lacks_the_key_of_the_provider_is_unavailable_for_tokens() {
    let provider = Provider::new();
    std::fs::write(&provider.file, "").unwrap();
    let served = Served::start(&provider.settings()).await;
    let response = send(&served, &provider.token("s", "read", 600), "GET", "/admin/status", "").await;
    assert!(response.assert_problem(503, "token_keys_unknown").detail.contains("provider's key"));
}

#[tokio::test]
async fn people_with_one_name_have_their_own_audit_entries_and_idempotency_keys() {
    let provider = Provider::new();
    let served = provider.start_node().await;
    // A refreshed token is the same caller, and gets the first response again.
    for (subject, seconds, status) in [("s1", 600, 201), ("s1", 700, 201), ("s2", 600, 409)] {
        let token = provider.token(subject, "operator", seconds);
        assert_eq!(send(&served, &token, "POST", "/admin/v1/topics", CREATE).await.status, status);
    }
    let entries = served.audit().await;
    assert_eq!(texts(&entries, "key_id"), ["oidc:s2", "oidc:s1"]);
    assert_eq!(texts(&entries, "key_name"), ["ann@example.com"; 2]);
}

#[tokio::test]
async fn a_stream_ends_when_its_token_expires() {
    let provider = Provider::new();
    let served = provider.start_node().await;
    // On a busy machine, a token may expire before the node has checked it.
    until("a stream has begun and ended", async || {
        send(&served, &provider.token("s", "read", 2), "GET", "/admin/v1/watch", "").await.status == 200
    })
    .await;
}
