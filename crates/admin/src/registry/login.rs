//! Authenticates the clients of the schema registry as its Kafka listener would.
//!
//! | The listener has | A client sends |
//! |---|---|
//! | `PLAIN` or SCRAM | A user's name and password, by basic authentication. With `PLAIN`, also an API key's id and secret |
//! | `OAUTHBEARER` | A bearer token |
//! | No SASL | Its certificate, if the listener asks for one. Otherwise it is `ANONYMOUS` |
//!
//! Must never: admit a client that the listener would reject, or reveal which users exist.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::http::header::AUTHORIZATION;
use axum::http::request::Parts;
use base64::prelude::{BASE64_STANDARD, Engine};
use chronik_acl::{CLUSTER_NAME, ResourceType, Who, host_text};
use chronik_config::{KafkaListener, PrincipalMapping};
use chronik_kafka::backend::Identity;
use chronik_kafka::{ClientLogin, KeyRights, LogRateLimiter, LoginSecret};
use chronik_operations::Services;
use chronik_registry::{Resource, topic_of};
use chronik_registry_service::Rights;
use chronik_sasl::{Mechanism, PasswordId, SaslError, ScramMechanism, plain};
use chronik_tls::Certificate;
use chronik_util::login_queue::LoginQueue;
use chronik_util::now_ms;
use parking_lot::Mutex;
use sha2::{Digest, Sha256};
use tokio::time::{Instant, sleep};

use super::{Reply, error, header};

/// How long a failure is delayed, as at the Kafka port.
const FAILURE_DELAY: Duration = Duration::from_millis(100);
/// The most passwords that are remembered as verified.
const MAX_VERIFIED: usize = 10_000;
/// The client id under which the use of a password or key is recorded.
const CLIENT_ID: &str = "schema registry";

pub(super) struct Logins {
    mechanisms: Vec<Mechanism>,
    mapping: PrincipalMapping,
    queue: Arc<LoginQueue>,
    /// Each request has the password, and a check takes milliseconds. The keys are salted hashes of name and password.
    verified: Mutex<HashMap<[u8; 32], PasswordId>>,
    salt: [u8; 32],
    lines: LogRateLimiter,
}

/// A client that has logged in.
pub(super) struct Client {
    identity: Identity,
    pub rights: Rights,
}

impl Client {
    pub(super) fn identity(&self) -> Identity {
        self.identity.clone()
    }
}

enum Rejection {
    /// The remedy.
    Unauthorized(String),
    /// A later attempt may succeed.
    Unavailable(SaslError),
}

impl From<SaslError> for Rejection {
    fn from(error: SaslError) -> Self {
        match error {
            SaslError::NoKeys | SaslError::KeysNotRefreshed => Self::Unavailable(error),
            _ => Self::Unauthorized(error.to_string()),
        }
    }
}

impl Logins {
    pub(super) fn new(listener: &KafkaListener) -> Self {
        Self {
            mechanisms: listener.sasl.clone(),
            mapping: listener.principal_mapping.clone(),
            queue: LoginQueue::new(1),
            verified: Mutex::default(),
            salt: rand::random(),
            lines: LogRateLimiter::default(),
        }
    }

    /// The value of `WWW-Authenticate`.
    pub(super) fn challenge(&self) -> &'static str {
        if self.accepts_passwords() { "Basic realm=\"schema registry\"" } else { "Bearer" }
    }

    fn accepts_passwords(&self) -> bool {
        self.mechanisms.iter().any(|mechanism| *mechanism != Mechanism::OAuthBearer)
    }

    pub(super) async fn authenticate(
        &self,
        services: &Services,
        head: &Parts,
        peer: IpAddr,
    ) -> Result<Client, Reply> {
        let host: Arc<str> = host_text(peer).into();
        let (user, key) = match self.identify(services, head, &host).await {
            Ok(found) => found,
            Err(Rejection::Unavailable(cause)) => return Err(error(503, 50003, &cause.to_string())),
            Err(Rejection::Unauthorized(cause)) => {
                // Some clients send their credentials only after a challenge.
                if head.headers.contains_key(AUTHORIZATION) {
                    if let Some(held_back) = self.lines.may_log(Instant::now()) {
                        tracing::warn!(%peer, cause, held_back, "the schema registry refused a login");
                    }
                    sleep(FAILURE_DELAY).await;
                }
                return Err(error(401, 401, &cause));
            }
        };
        let identity = Identity { principal: format!("User:{user}").into(), host };
        let (client, acls) = (identity.clone(), services.access.acl_authorizer());
        let rights: Rights = Arc::new(move |operation, resource| {
            let (kind, name) = match resource {
                Resource::Registry => (ResourceType::Cluster, CLUSTER_NAME),
                Resource::Subject(subject) => (ResourceType::Topic, topic_of(subject)),
            };
            let who = Who { principal: &client.principal, host: &client.host };
            key.is_none_or(|key| key.allows_in_general(operation, kind, false))
                && acls.as_ref().is_none_or(|acls| acls.may(&who, operation, kind, name))
        });
        Ok(Client { identity, rights })
    }

    /// Returns the user's name, and the limits of an API key.
    async fn identify(
        &self,
        services: &Services,
        head: &Parts,
        host: &str,
    ) -> Result<(String, Option<KeyRights>), Rejection> {
        if self.mechanisms.is_empty() {
            let Some(certificate) = head.extensions.get::<Certificate>() else {
                return Ok(("ANONYMOUS".into(), None));
            };
            let name = certificate.subject().and_then(|subject| self.mapping.name(&subject));
            let nameless = || {
                Rejection::Unauthorized("No rule in principal_mapping_rules matches the certificate".into())
            };
            return Ok((name.ok_or_else(nameless)?, None));
        }
        let (scheme, credential) =
            header(head, AUTHORIZATION).and_then(|it| it.split_once(' ')).unwrap_or_default();
        let tokens =
            services.access.tokens.as_ref().filter(|_| self.mechanisms.contains(&Mechanism::OAuthBearer));
        if let Some(tokens) = tokens.filter(|_| scheme.eq_ignore_ascii_case("bearer")) {
            return Ok((Box::pin(tokens.holder(credential.trim())).await?.name, None));
        }
        if !scheme.eq_ignore_ascii_case("basic") || !self.accepts_passwords() {
            let wanted = match (self.accepts_passwords(), tokens) {
                (true, None) => "the name and password of a Kafka user, by basic authentication",
                (true, Some(_)) => "the name and password of a Kafka user, or a bearer token",
                (false, _) => "a bearer token",
            };
            return Err(Rejection::Unauthorized(format!(
                "The schema registry requires a login: send {wanted}"
            )));
        }
        let malformed = || SaslError::Malformed("basic authentication needs NAME:PASSWORD in base64");
        let pair =
            BASE64_STANDARD.decode(credential.trim()).ok().and_then(|bytes| String::from_utf8(bytes).ok());
        let (user, password) = pair.as_ref().and_then(|pair| pair.split_once(':')).ok_or_else(malformed)?;
        let key =
            services.access.key_login(user, password).filter(|_| self.mechanisms.contains(&Mechanism::Plain));
        let secret = match key {
            Some(_) => LoginSecret::Key(user.to_owned()),
            None => LoginSecret::Password(user.to_owned(), self.verify(services, user, password).await?),
        };
        drop(services.clients.uses().open(ClientLogin {
            secret,
            client_id: CLIENT_ID.into(),
            host: host.to_owned(),
        }));
        Ok((user.to_owned(), key.map(|key| key.rights)))
    }

    async fn verify(&self, services: &Services, user: &str, password: &str) -> Result<PasswordId, SaslError> {
        let message = format!("\0{user}\0{password}");
        let login = plain::Login::parse(message.as_bytes())?;
        let is_enabled = |it: &ScramMechanism| {
            [Mechanism::Plain, Mechanism::Scram(*it)].iter().any(|it| self.mechanisms.contains(it))
        };
        let image = services.context.metadata.image();
        let credential = ScramMechanism::ALL
            .into_iter()
            .filter(is_enabled)
            .find_map(|it| image.users().get(user)?.get(&it));
        let hash = Sha256::new().chain_update(self.salt).chain_update(&message).finalize().into();
        let known = self.verified.lock().get(&hash).copied();
        if let Some(id) = known.filter(|id| credential.is_some_and(|it| it.accepts(*id, now_ms()))) {
            return Ok(id);
        }
        let (credential, unknown_users, ticket) =
            (credential.cloned(), services.access.unknown_users(), self.queue.ticket());
        let checked = ticket.run(move || login.verify(credential.as_ref(), &unknown_users, now_ms())).await;
        let id = checked.unwrap_or(Err(SaslError::InvalidCredentials(Mechanism::Plain)))?;
        let mut verified = self.verified.lock();
        if verified.len() >= MAX_VERIFIED {
            verified.clear();
        }
        verified.insert(hash, id);
        Ok(id)
    }
}
