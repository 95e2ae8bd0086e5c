//! The users of the cluster and their passwords, for Kafka clients.

use chronik_admin_types::v1::{DELETE_USER, Object, SET_PASSWORD};
use tokio::sync::watch;

use crate::Node;
use chronik_kafka::backend::{Failure, Identity, KeyLogin, Users};
use chronik_node::base::errors::failure;
use chronik_sasl::oauthbearer::Holder;
use chronik_sasl::{Credentials, SaslError, ScramCredential, ScramMechanism, UnknownUsers, UserChange};

impl Users for Node {
    fn credential(&self, user: &str, mechanism: ScramMechanism) -> Option<ScramCredential> {
        self.context.metadata.image().users().get(user)?.get(&mechanism).cloned()
    }

    fn unknown_users(&self) -> UnknownUsers {
        self.access.unknown_users()
    }

    fn key_login(&self, id: &str, secret: &str) -> Option<KeyLogin> {
        self.access.key_login(id, secret)
    }

    fn is_key_valid(&self, id: &str) -> bool {
        self.access.is_key_valid(id)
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
                    access.audit.note(&by, SET_PASSWORD.action(), object, false)
                }
                UserChange::Remove { user, mechanism } => access.audit.note(
                    &by,
                    DELETE_USER.action(),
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
