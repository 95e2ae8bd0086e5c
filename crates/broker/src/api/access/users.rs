//! The users of the cluster and their passwords, for Kafka clients and for the admin API.

use std::time::Duration;

use chronik_admin_types::ErrorCode::InvalidRequest;
use chronik_admin_types::v1::{Object, UserView};
use chronik_util::blocking::compute;
use chronik_util::now_ms;
use tokio::sync::watch;

use crate::Node;
use crate::api::problem::problem;
use chronik_admin::{ResponseFuture, UserStore, key_with_secret};
use chronik_kafka::KeyRights;
use chronik_kafka::backend::{Failure, Identity, KeyLogin, Users};
use chronik_metadata::HidingKey;
use chronik_node::base::errors::{ServiceError, failure, invalid};
use chronik_node::data::access::users::TIMEOUT;
use chronik_sasl::oauthbearer::Holder;
use chronik_sasl::{
    CredentialError, Credentials, MIN_ITERATIONS, SaslError, ScramCredential, ScramMechanism, UnknownUsers,
    UserChange, random_text,
};

impl Users for Node {
    fn credential(&self, user: &str, mechanism: ScramMechanism) -> Option<ScramCredential> {
        self.context.metadata.image().users().get(user)?.get(&mechanism).cloned()
    }

    fn unknown_users(&self) -> UnknownUsers {
        // The hiding key is created with the first user. Before that there is nothing to hide.
        let image = self.context.metadata.image();
        UnknownUsers::new(image.hiding_key().map_or(&[0; 32], HidingKey::reveal))
    }

    fn key_login(&self, id: &str, secret: &str) -> Option<KeyLogin> {
        let key = key_with_secret(self, id, secret)?;
        Some(KeyLogin { rights: KeyRights::new(key.view.role, &key.allow), expires_at_ms: key.expires_at_ms })
    }

    fn is_key_valid(&self, id: &str) -> bool {
        super::keys::stored_key(&self.context.metadata.image(), id).is_some_and(|key| !key.has_expired())
    }

    fn credential_changes(&self) -> watch::Receiver<u64> {
        self.context.metadata.changes()
    }

    async fn holder(&self, token: &str) -> Result<Holder, SaslError> {
        self.access.tokens.as_ref().ok_or(SaslError::NoKeys)?.holder(token).await
    }

    fn users(&self) -> Vec<(String, Vec<(ScramMechanism, u32)>)> {
        let mechanisms = |credentials: &Credentials| {
            credentials.values().map(|known| (known.mechanism(), known.iterations())).collect()
        };
        let image = self.context.metadata.image();
        image.users().iter().map(|(user, credentials)| (user.clone(), mechanisms(credentials))).collect()
    }

    fn alter_users(
        &self,
        by: Identity,
        changes: Vec<UserChange>,
    ) -> impl Future<Output = Result<(), Failure>> + Send + 'static {
        let access = self.access.clone();
        async move {
            let notes = changes.iter().map(|change| match change {
                UserChange::Set { user, credential } => {
                    let object = Object::Other(format!("user {user} ({})", credential.mechanism()));
                    access.audit.note(&by, "user.password", object, false)
                }
                UserChange::Remove { user, mechanism } => access.audit.note(
                    &by,
                    "user.delete",
                    Object::Other(format!("user {user} ({mechanism})")),
                    false,
                ),
            });
            let notes = notes.collect();
            let altered = access.change_users(changes).await.map_err(failure);
            access.audit.end_all(notes, &altered);
            altered
        }
    }
}

impl UserStore for Node {
    fn known_users(&self) -> Vec<UserView> {
        let (image, now_ms) = (self.context.metadata.image(), now_ms());
        let view = |(name, credentials): (&String, &Credentials)| UserView {
            name: name.clone(),
            mechanisms: credentials.keys().map(ToString::to_string).collect(),
            old_password_until_ms: old_password_until_ms(credentials.values(), now_ms),
        };
        image.users().iter().map(view).collect()
    }

    fn set_password(
        &self,
        name: String,
        password: String,
        keep_old: Duration,
    ) -> ResponseFuture<Option<i64>> {
        let access = self.access.clone();
        Box::pin(async move {
            let mut known = None;
            if !keep_old.is_zero() {
                // The password to keep is the newest one, even if another node has set it.
                access.context.metadata.catch_up(TIMEOUT).await.map_err(problem)?;
                known = access.context.metadata.image().users().get(&name).cloned();
            }
            let now_ms = now_ms();
            let until_ms = now_ms.saturating_add(i64::try_from(keep_old.as_millis()).unwrap_or(i64::MAX));
            let made = hashed(move || match known {
                Some(known) => beside(&known, &password, now_ms, until_ms),
                None => credentials(&password),
            });
            let made = made.await.map_err(problem)?;
            let old_until_ms = old_password_until_ms(&made, now_ms);
            let set = |credential| UserChange::Set { user: name.clone(), credential };
            access.change_users(made.into_iter().map(set).collect()).await.map_err(problem)?;
            Ok(old_until_ms)
        })
    }

    fn delete_user(&self, name: String) -> ResponseFuture<()> {
        let remove = |mechanism| UserChange::Remove { user: name.clone(), mechanism };
        let (access, changes) = (self.access.clone(), ScramMechanism::ALL.map(remove).to_vec());
        Box::pin(async move { access.change_users(changes).await.map_err(problem) })
    }
}

/// Derives credentials on a thread that serves no requests.
pub(in crate::api) async fn hashed(
    derive: impl FnOnce() -> Result<Vec<ScramCredential>, CredentialError> + Send + 'static,
) -> Result<Vec<ScramCredential>, ServiceError> {
    let made = compute(derive).await.map_or_else(
        || Err("the node is stopping".to_owned()),
        |(made, _)| made.map_err(|error| error.to_string()),
    );
    made.map_err(|why| invalid(InvalidRequest, why, "choose another name or password"))
}

/// The stored credentials for a new password, one for each SCRAM mechanism.
pub(in crate::api) fn credentials(password: &str) -> Result<Vec<ScramCredential>, CredentialError> {
    let credential = |mechanism| {
        let salt = random_text(rand::random()).into_bytes();
        ScramCredential::from_password(mechanism, password, salt, MIN_ITERATIONS)
    };
    ScramMechanism::ALL.into_iter().map(credential).collect()
}

/// The stored credentials for a new password, with the old password valid until `until_ms`. A user to whom Kafka clients have
/// given a single credential keeps a single one: PLAIN checks only one of them, and would not find the old password in another.
fn beside(
    known: &Credentials,
    password: &str,
    now_ms: i64,
    until_ms: i64,
) -> Result<Vec<ScramCredential>, CredentialError> {
    known.values().map(|credential| credential.replaced(password, now_ms, until_ms)).collect()
}

fn old_password_until_ms<'c>(
    credentials: impl IntoIterator<Item = &'c ScramCredential>,
    now_ms: i64,
) -> Option<i64> {
    credentials.into_iter().filter_map(|credential| credential.previous_until_ms(now_ms)).max()
}
